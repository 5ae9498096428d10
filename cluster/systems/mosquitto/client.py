"""Client program for Mosquitto: implements queues as MQTT 3.1.1 topics.

docs/how-to/client-programs.md describes the protocol between the harness and this program. Its argument is
the QoS, 1 or 2.

An enqueue publishes to the client's own broker and is never retried. One persistent session on the central
broker subscribes to all queues. A session can have only one connection at a time, so the clients take
turns: a dequeue resumes the session, moves the session's messages to a file that all clients share, and
takes the oldest message of its queue from that file. No message is acknowledged before it is in the file.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import signal
import socket
import struct
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

CONNECT, CONNACK, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBSCRIBE, SUBACK = range(1, 10)
PINGREQ, PINGRESP, DISCONNECT = 12, 13, 14
# These files are in the run's client directory.
STATE, LOCK, CENTRAL = Path("subscriber.json"), Path("subscriber.lock"), Path("central.txt")


def text(value: str) -> bytes:
    return struct.pack(">H", len(value.encode())) + value.encode()


class Connection:
    """A connection to a broker. Any failure is an OSError."""

    def __init__(self, ip: str) -> None:
        self.socket = socket.create_connection((ip, 1883))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")

    def close(self) -> None:
        self.input.close()
        self.socket.close()

    def begin(self, name: str, *, clean: bool) -> bool:
        """Starts a session without keep-alive. Returns whether the broker still had the session."""
        self.send(CONNECT, text("MQTT") + struct.pack(">BBH", 4, 2 if clean else 0, 0) + text(name))
        is_present, code = self.expect(CONNACK)
        if code:
            raise ConnectionError(f"the broker refused the session with code {code}")
        return bool(is_present)

    def send(self, kind: int, body: bytes = b"", flags: int = 0) -> None:
        # All packets of this program are short enough for a length of one byte.
        flags = 2 if kind in (PUBREL, SUBSCRIBE) else flags
        self.socket.sendall(struct.pack(">Bb", kind << 4 | flags, len(body)) + body)

    def read(self, count: int) -> bytes:
        data = self.input.read(count)
        if len(data) < count:
            raise ConnectionError("the broker closed the connection")
        return data

    def receive(self) -> tuple[int, int, bytes]:
        """Returns the type, the flags and the body of the next packet."""
        first, length = self.read(2)
        if length > 127:
            raise ConnectionError("the broker sent a packet that is longer than any message")
        return first >> 4, first & 15, self.read(length)

    def expect(self, expected: int) -> bytes:
        kind, _, body = self.receive()
        if kind != expected:
            raise ConnectionError(f"the broker sent a packet of type {kind} instead of {expected}")
        return body


class Subscriber:
    """The client's side of the persistent session. Only the holder of LOCK may create an instance."""

    def __init__(self) -> None:
        state = json.loads(STATE.read_text()) if STATE.exists() else {}
        self.is_subscribed: bool = state.get("is_subscribed", False)
        # The payloads that no dequeue has returned yet, by topic.
        self.inbox: dict[str, list[str]] = state.get("inbox", {})
        # The QoS 2 messages that the broker may resend until it releases them, by packet ID.
        self.unreleased: dict[str, str] = state.get("unreleased", {})

    def save(self) -> None:
        new = STATE.with_suffix(".new")
        new.write_text(json.dumps(vars(self)))
        new.replace(STATE)

    def accept(self, flags: int, body: bytes) -> tuple[int, bytes]:
        """Puts a message into the inbox. Returns its acknowledgement."""
        end = 2 + int.from_bytes(body[:2], "big")
        topic, packet, payload = body[2:end].decode(), body[end : end + 2], body[end + 2 :].decode()
        is_exactly_once = flags >> 1 & 3 == 2
        # A broker that has lost its state may reuse the ID for another message.
        if self.unreleased.get(packet.hex()) != payload:
            self.inbox.setdefault(topic, []).append(payload)
        if is_exactly_once:
            self.unreleased[packet.hex()] = payload
        return PUBREC if is_exactly_once else PUBACK, packet

    def fetch(self, ip: str, qos: int) -> None:
        """Resumes the session, and receives until the broker has nothing more to send."""
        with contextlib.closing(Connection(ip)) as connection:
            if not connection.begin("subscriber", clean=False):
                self.is_subscribed, self.unreleased = False, {}
                self.save()
            if not self.is_subscribed:
                connection.send(SUBSCRIBE, b"\0\1" + text("queues/#") + bytes([qos]))
            while True:
                # The broker responds in order, so the PINGRESP follows all messages that are pending now.
                connection.send(PINGREQ)
                replies = []
                while (packet := connection.receive())[0] != PINGRESP:
                    kind, flags, body = packet
                    if kind == PUBLISH:
                        replies.append(self.accept(flags, body))
                    elif kind == PUBREL:
                        self.unreleased.pop(body.hex(), None)
                        replies.append((PUBCOMP, body))
                    elif kind == SUBACK:
                        self.is_subscribed = body[2] == qos
                self.save()
                if not replies:
                    connection.send(DISCONNECT)
                    return
                for kind, body in replies:
                    connection.send(kind, body)


@contextlib.contextmanager
def time_limit(seconds: float) -> Iterator[None]:
    signal.setitimer(signal.ITIMER_REAL, seconds)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_REAL, 0)


def stop_waiting(*_: object) -> None:
    raise TimeoutError("no answer in time")


class Queues:
    def __init__(self, ip: str, name: str, central: str, qos: int) -> None:
        self.ip, self.name, self.central, self.qos = ip, name, central, qos
        self.publisher: Connection | None = None
        self.packet = 0

    def subscribe(self) -> None:
        """Creates the session if it does not exist, because a broker drops messages without a
        subscriber."""
        with LOCK.open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if not STATE.exists():
                Subscriber().fetch(self.central, self.qos)

    def enqueue(self, topic: str, value: Any, seconds: float) -> dict[str, Any]:
        is_sent = False
        self.packet = self.packet % 65535 + 1
        packet = struct.pack(">H", self.packet)
        try:
            with time_limit(seconds):
                if not self.publisher:
                    self.publisher = Connection(self.ip)
                    self.publisher.begin(self.name, clean=True)
                is_sent = True
                self.publisher.send(PUBLISH, text(topic) + packet + json.dumps(value).encode(), self.qos << 1)
                if self.qos == 2:
                    self.publisher.expect(PUBREC)
                    self.publisher.send(PUBREL, packet)
                self.publisher.expect(PUBCOMP if self.qos == 2 else PUBACK)
        except OSError as error:
            if self.publisher:
                self.publisher.close()
            self.publisher = None
            return {"type": "info" if is_sent else "fail", "error": str(error)}
        return {"type": "ok"}

    def dequeue(self, topic: str, seconds: float) -> dict[str, Any]:
        with LOCK.open("w") as lock:
            try:
                # Reserve the remaining time for updating the file, so that the outcome is always known.
                with time_limit(seconds * 0.7):
                    fcntl.flock(lock, fcntl.LOCK_EX)
                    subscriber = Subscriber()
                    if topic not in subscriber.inbox:
                        subscriber.fetch(self.central, self.qos)
            except OSError as error:
                return {"type": "fail", "error": str(error)}
            if topic not in subscriber.inbox:
                return {"type": "ok", "value": None}
            payload = subscriber.inbox[topic].pop(0)
            if not subscriber.inbox[topic]:
                del subscriber.inbox[topic]
            subscriber.save()
            return {"type": "ok", "value": json.loads(payload)}


def find_central(client: int, ip: str) -> str:
    """Returns the address of the first node. The harness passes it only to that node's clients."""
    if client == 0 and not CENTRAL.exists():
        new = CENTRAL.with_suffix(".new")
        new.write_text(ip)
        new.replace(CENTRAL)
    while not CENTRAL.exists():
        time.sleep(0.05)
    return CENTRAL.read_text()


def main() -> None:
    start = json.loads(sys.stdin.readline())
    seconds = start["deadline_ms"] / 1000
    central = find_central(start["client"], start["ip"])
    queues = Queues(start["ip"], f"publisher-{start['client']}", central, int(sys.argv[1]))
    signal.signal(signal.SIGALRM, stop_waiting)
    queues.subscribe()
    print(json.dumps({"ready": True}), flush=True)
    for line in sys.stdin:
        operation = json.loads(line)
        topic = f"queues/{operation['key']}"
        if operation["f"] == "enqueue":
            outcome = queues.enqueue(topic, operation["value"], seconds)
        else:
            outcome = queues.dequeue(topic, seconds)
        print(json.dumps({"id": operation["id"], **outcome}), flush=True)


main()
