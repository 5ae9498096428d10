"""Client program for RabbitMQ: durable queues, with publisher confirms, through pika.

docs/how-to/client-programs.md describes the protocol between the harness and this program. Its argument is
the type of the queues: quorum or classic.

The broker confirms a message once the queue has stored it safely. A consumer acknowledges each message that
it receives. If the acknowledgement is lost, the broker delivers the message again, marked as redelivered.
"""

from __future__ import annotations

import contextlib
import gc
import json
import os
import signal
import sys
from typing import Any

import pika  # type: ignore

NOT_FOUND = 404


class Late(Exception):
    """An operation has timed out."""


class Refused(Exception):
    """The operation had no effect and never will."""


class Queues:
    """The queues of one node. Each operation makes at most one change."""

    def __init__(self, ip: str, queue_type: str) -> None:
        # pika sends heartbeats only during operations.
        self.parameters = pika.ConnectionParameters(ip, heartbeat=0)
        self.arguments = {"x-queue-type": queue_type}
        self.connection: Any = None
        self.channel: Any = None
        self.declared: set[str] = set()
        self.may_have_happened, self.is_stuck = False, False
        self.abandoned: list[Any] = []

    def open(self) -> None:
        """Connects, unless the connection is still good."""
        if self.connection and self.connection.is_open:
            with contextlib.suppress(pika.exceptions.AMQPError):
                # Detect whether the node has closed the connection in the meantime.
                self.connection.process_data_events(0)
        if not self.connection or not self.connection.is_open:
            self.connection, self.channel = pika.BlockingConnection(self.parameters), None
        if not self.channel or not self.channel.is_open:
            self.channel = self.connection.channel()
            self.channel.confirm_delivery()
            self.declared.clear()

    def abandon(self) -> None:
        """Abandons a connection with a stuck request, because pika cannot abort a request. The broker
        redelivers unacknowledged messages."""
        # Keep these objects alive. Otherwise Python would later close their file descriptors a second time.
        self.abandoned.append((self.connection, self.channel))
        self.connection, self.channel, self.is_stuck = None, None, False
        gc.collect()
        os.closerange(3, 1000)

    def enqueue(self, queue: str, value: Any) -> None:
        self.may_have_happened = True
        persistent = pika.BasicProperties(delivery_mode=2)
        try:
            # Without `mandatory`, RabbitMQ would confirm messages to queues that do not exist.
            self.channel.basic_publish("", queue, json.dumps(value).encode(), persistent, mandatory=True)
        except pika.exceptions.UnroutableError as error:
            self.declared.discard(queue)
            raise Refused("the queue does not exist") from error

    def dequeue(self, queue: str) -> dict[str, Any]:
        self.may_have_happened = True
        try:
            method, _, body = self.channel.basic_get(queue)
        except pika.exceptions.ChannelClosedByBroker as error:
            if error.reply_code == NOT_FOUND:
                raise Refused(error.reply_text) from error
            raise
        if method is None:
            return {"value": None}
        try:
            self.channel.basic_ack(method.delivery_tag)
        except (Late, pika.exceptions.AMQPError) as error:
            print(f"the acknowledgement of {body!r} may be lost: {error!r}", file=sys.stderr)
            self.is_stuck = isinstance(error, Late)
        return {"value": json.loads(body), "redelivered": method.redelivered}

    def invoke(self, f: str, key: int, value: Any) -> dict[str, Any]:
        queue = f"queue-{key}"
        self.open()
        if queue not in self.declared:
            # Does nothing if the queue exists.
            self.channel.queue_declare(queue, durable=True, arguments=self.arguments)
            self.declared.add(queue)
        if f == "enqueue":
            self.enqueue(queue, value)
            return {}
        if f == "dequeue":
            return self.dequeue(queue)
        raise Refused(f"unsupported function {f}")

    def outcome(self, operation: dict[str, Any], seconds: float) -> dict[str, Any]:
        self.may_have_happened = False
        signal.setitimer(signal.ITIMER_REAL, seconds)
        try:
            return {"type": "ok", **self.invoke(operation["f"], operation["key"], operation["value"])}
        except Refused as error:
            return {"type": "fail", "error": str(error)}
        except Exception as error:  # noqa: BLE001 (after any error, the request may take effect)
            self.is_stuck = not isinstance(error, pika.exceptions.AMQPError)
            reason = str(error) if isinstance(error, Late) else repr(error)
            return {"type": "info" if self.may_have_happened else "fail", "error": reason}
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)


def stop_waiting(*_: object) -> None:
    raise Late("no answer in time")


def write_line(**fields: Any) -> None:
    print(json.dumps(fields), flush=True)


start = json.loads(sys.stdin.readline())
queues = Queues(start["ip"], sys.argv[1])
signal.signal(signal.SIGALRM, stop_waiting)
write_line(ready=True)
for line in sys.stdin:
    operation = json.loads(line)
    write_line(id=operation["id"], **queues.outcome(operation, start["deadline_ms"] / 1000))
    if queues.is_stuck:
        queues.abandon()
