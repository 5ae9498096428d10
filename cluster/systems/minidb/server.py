"""A small transactional database with a configurable isolation level and planted bugs.

Each step of a transaction takes a moment, so transactions overlap. A written key stays locked until the
transaction ends, and a transaction that tries to write a locked key fails. Reads see committed data: the
latest state at `read-committed`, and otherwise a snapshot from the start of the transaction. With a
snapshot, a transaction fails if a key that it writes has changed since its start. At `strict-serializable`,
a writing transaction also fails if a key that it read has changed.

POST /txn with [["r", key, null], ["append", key, element], ["w", key, value], ...] returns the steps
with the values read. POST /transfer with {"from": .., "to": .., "amount": ..} moves money between eight
accounts, and POST /accounts returns all balances. POST /change with {key: value, ...} writes all of these, or
deletes a key whose value is null, and returns the revision. 409 means that nothing was changed.

POST /watch with {"key": .., "from": revision} streams the changes of a key, or of all keys if the key is
null, as one JSON document per line.

The first node stores the data, and the other nodes forward requests to it.

Arguments: the node's address, the first node's address, a data directory, the isolation level, and one of
these bugs:

lost-update   a transaction overwrites changes that other transactions committed after its start
dirty-read    reads also see uncommitted writes, which may be rolled back
half-commit   the writes of a transaction become visible one after the other

These bugs are visible only to subscribers:

lost-event         one event in twenty is never delivered
repeated-event     one event in twenty is delivered twice
late-event         one event in twenty is delivered after its successor
split-transaction  the changes of a transaction are delivered separately
resume-gap         a subscription from a revision skips the first change
early-progress     a subscription starts with a progress notification for events that it has not sent yet
wrong-value        one event in twenty has a wrong value
stuck              no events are delivered after revision 200"""

from __future__ import annotations

import json
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

IP, FIRST, DIRECTORY, LEVEL, BUG = sys.argv[1:6]
STEP_S = 0.001
CONNECT_S, ANSWER_S = 0.5, 10.0  # timeouts for requests to the first node
NOTE_S = 0.5  # idle time after which subscribers get a progress notification

if LEVEL not in ("read-committed", "snapshot-isolation", "strict-serializable"):
    sys.exit(f"unknown isolation level {LEVEL}; use read-committed, snapshot-isolation or strict-serializable")
EVENT_BUGS = (
    "lost-event",
    "repeated-event",
    "late-event",
    "split-transaction",
    "resume-gap",
    "early-progress",
    "wrong-value",
    "stuck",
)
if BUG not in (known := ("none", "lost-update", "dirty-read", "half-commit", *EVENT_BUGS)):
    sys.exit(f"unknown bug {BUG}; use one of {', '.join(known)}")

Message = dict[str, Any]

lock = threading.Lock()
committed = threading.Condition(lock)
versions: dict[str, list[tuple[int, Any]]] = {}  # (commit number, value) pairs by key
commits = 0
changes: list[tuple[int, dict[str, Any]]] = []  # by commit, the old and the new value of each key
writers: dict[str, Transaction] = {}  # the locked keys


class Conflict(Exception):
    """The transaction cannot commit and has changed nothing."""


def latest(key: str, commit: int) -> tuple[int, Any]:
    """The last version of a key up to a commit, as (commit number, value)."""
    return next((version for version in reversed(versions.get(key, [])) if version[0] <= commit), (0, None))


class Transaction:
    def __init__(self) -> None:
        self.start = commits
        self.writes: dict[str, Any] = {}
        self.reads: set[str] = set()

    def read(self, key: str) -> Any:
        time.sleep(STEP_S)
        with lock:
            if key in self.writes:
                return self.writes[key]
            if BUG == "dirty-read" and key in writers:
                return writers[key].writes[key]
            self.reads.add(key)
            return latest(key, commits if LEVEL == "read-committed" else self.start)[1]

    def write(self, key: str, value: Any) -> None:
        time.sleep(STEP_S)
        with lock:
            self.lock_key(key)
            self.writes[key] = value

    def append(self, key: str, element: Any) -> None:
        time.sleep(STEP_S)
        with lock:
            self.lock_key(key)
            seen = commits if LEVEL == "read-committed" else self.start
            self.writes[key] = [*(self.writes.get(key) or latest(key, seen)[1] or []), element]

    def lock_key(self, key: str) -> None:
        is_replaced = LEVEL != "read-committed" and latest(key, commits)[0] > self.start
        if is_replaced and BUG != "lost-update" or writers.setdefault(key, self) is not self:
            raise Conflict(f"{key} is being written, or has changed")

    def commit(self) -> int:
        """Returns the revision of the store, which counts the commits that changed something."""
        with lock:
            is_stale = any(latest(key, commits)[0] > self.start for key in self.reads)
            if self.writes and is_stale and LEVEL == "strict-serializable" and BUG != "lost-update":
                raise Conflict("a key that was read has changed")
            if self.writes:
                try:
                    log.write(json.dumps(self.writes).encode() + b"\n")
                    log.flush()
                    os.fsync(log.fileno())
                except OSError as error:
                    # The transaction may or may not be in the log. Only a restart can tell.
                    print(f"cannot write the log: {error}", file=sys.stderr, flush=True)
                    os._exit(1)
            if BUG != "half-commit":
                publish(self.writes)
                committed.notify_all()
                return commits
        for key, value in self.writes.items():
            with lock:
                publish({key: value})
                committed.notify_all()
            time.sleep(10 * STEP_S)
        return commits

    def unlock(self) -> None:
        with lock:
            for key in self.writes:
                del writers[key]


def publish(writes: dict[str, Any]) -> None:
    global commits
    if not writes:
        return
    changes.append((commits + 1, {key: (latest(key, commits)[1], value) for key, value in writes.items()}))
    commits += 1
    for key, value in writes.items():
        versions.setdefault(key, []).append((commits, value))


def txn(transaction: Transaction, steps: list[Any]) -> list[Any]:
    result = []
    for f, key, value in steps:
        if f == "r":
            result.append([f, key, transaction.read(str(key))])
            continue
        (transaction.append if f == "append" else transaction.write)(str(key), value)
        result.append([f, key, value])
    return result


def balance(transaction: Transaction, account: int) -> int:
    """Every account begins with 100."""
    found: int | None = transaction.read(f"account {account}")
    return 100 if found is None else found


def transfer(transaction: Transaction, order: dict[str, int]) -> None:
    source, target = balance(transaction, order["from"]), balance(transaction, order["to"])
    if source < order["amount"]:
        raise Conflict("not enough money")
    transaction.write(f"account {order['from']}", source - order["amount"])
    transaction.write(f"account {order['to']}", target + order["amount"])


def accounts(transaction: Transaction, _: None) -> dict[int, int]:
    return {account: balance(transaction, account) for account in range(1, 9)}


def change(transaction: Transaction, values: dict[str, Any]) -> None:
    for key, value in values.items():
        transaction.write(key, value)


OPERATIONS: dict[str, Callable[[Transaction, Any], Any]] = {
    "/txn": txn,
    "/transfer": transfer,
    "/accounts": accounts,
    "/change": change,
}


def execute(path: str, argument: Any) -> Any:
    transaction = Transaction()
    try:
        result = OPERATIONS[path](transaction, argument)
        revision = transaction.commit()
        return revision if path == "/change" else result
    finally:
        transaction.unlock()


def note(kind: str, revision: int) -> Message:
    """A message without a change: `subscribed` or `progress`."""
    return {"type": kind, "revision": revision}


def messages(commits: list[tuple[int, dict[str, Any]]], key: str | None, bug: str) -> Iterator[Message]:
    """The messages about these commits for a subscriber to `key`, or to all keys if `key` is None.

    A commit is its revision, and the old and the new value of each key."""
    late: Message | None = None
    for revision, changes in commits:
        events = [event(revision, *change) for change in changes.items() if key in (None, change[0])]
        if not events or bug == "stuck" and revision > 200:
            continue
        is_hit = revision % 20 == 7
        if bug == "lost-event" and is_hit:
            continue
        if bug == "wrong-value" and is_hit:
            events[0] |= {"value": -1, "deleted": False}
        message = {"type": "changes", "changes": events}
        if bug == "late-event" and is_hit:
            late = message
            continue
        if bug == "split-transaction":
            yield from ({"type": "changes", "changes": [each]} for each in events)
        else:
            yield message
        if bug == "repeated-event" and is_hit:
            yield message
        if late:
            yield late
            late = None
    if late:
        yield late


def event(revision: int, key: str, values: tuple[Any, Any]) -> Message:
    old, new = values
    return {"key": key, "value": new, "previous": old, "deleted": new is None, "revision": revision}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1  # one packet for each response

    def do_GET(self) -> None:
        self.answer(200, None)

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if IP != FIRST:
            return self.pass_on(body)
        if self.path == "/watch":
            return self.watch(json.loads(body))
        try:
            self.answer(200, execute(self.path, json.loads(body)))
        except Conflict as conflict:
            self.answer(409, str(conflict))

    def pass_on(self, body: bytes) -> None:
        first = HTTPConnection(FIRST, 8000, timeout=CONNECT_S)
        try:
            first.connect()
        except OSError:
            # Nothing was sent, so the request definitely failed.
            return self.answer(421, "the first node cannot be reached")
        try:
            first.sock.settimeout(ANSWER_S)
            first.request("POST", self.path, body)
            response = first.getresponse()
            if self.path == "/watch":
                self.begin_stream()
                while line := response.readline():
                    self.wfile.write(line)
                    self.wfile.flush()
                return None
            self.answer(response.status, json.loads(response.read()))
        except (OSError, HTTPException):
            # The first node may still have executed the request, so send the client no response.
            self.close_connection = True
        finally:
            first.close()

    def begin_stream(self) -> None:
        """Starts a response that lasts until the connection closes."""
        self.close_connection = True
        self.send_response(200)
        self.send_header("Connection", "close")
        self.end_headers()

    def watch(self, order: dict[str, Any]) -> None:
        with lock:
            revision = commits
            sent = order["from"] - 1 if order["from"] else revision
        self.begin_stream()
        self.send(note("subscribed", revision))
        if BUG == "early-progress":
            self.send(note("progress", revision))
        if BUG == "resume-gap" and order["from"]:
            sent += 1
        while True:
            with lock:
                is_idle = commits <= sent and not committed.wait(NOTE_S)
                news, revision = changes[sent:], commits
                sent = max(sent, commits)
            try:
                for message in messages(news, order["key"], BUG):
                    self.send(message)
                if is_idle and BUG != "stuck":
                    self.send(note("progress", revision))
            except OSError:
                return  # The subscriber has disconnected.

    def send(self, message: Message) -> None:
        self.wfile.write(json.dumps(message).encode() + b"\n")
        self.wfile.flush()

    def answer(self, status: int, value: Any) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: Any) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, request: Any, client_address: Any) -> None:
        """Ignores connection errors, because subscribers disconnect when they are done."""
        if not isinstance(sys.exc_info()[1], ConnectionError):
            super().handle_error(request, client_address)


log = open(os.path.join(DIRECTORY, "log"), "a+b")  # noqa: SIM115 (open for the node's lifetime)
log.seek(0)
lines = log.read()
# A kill can cut off the last line, which was never acknowledged.
whole = lines[: lines.rfind(b"\n") + 1]
log.truncate(len(whole))
for line in whole.splitlines():
    publish(json.loads(line))
Server((IP, 8000), Handler).serve_forever()
