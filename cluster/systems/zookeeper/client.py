"""Client program for ZooKeeper: znodes of one server, over ZooKeeper's own protocol.

docs/how-to/client-programs.md describes the protocol between the harness and this program.

Requests and responses are Jute records: big-endian fields, prefixed with the length of the record. Every
client has a session with its node. A write goes to the leader and completes when a majority has it. A node
serves reads from its local state; a `sync` before the read waits until the node has caught up with the
leader.

A watch is set by a flag on a read. When the znode changes, the node notifies the client once, without the
new value. The revision of a znode is the ID of its last transaction.
"""

from __future__ import annotations

import json
import select
import socket
import struct
import sys
import time
from collections.abc import Callable
from typing import Any

EXISTS, GET_DATA, SET_DATA, SYNC, CREATE = 3, 4, 5, 9, 15
# The xid of a watch notification, which is not a response to any request.
NOTIFICATION = -1
# Errors of requests that had no effect.
NO_NODE, BAD_VERSION, NODE_EXISTS, EXPIRED, MOVED = -101, -103, -110, -112, -118
WITHOUT_EFFECT = {NO_NODE: "the znode does not exist", BAD_VERSION: "the znode has another version",
                  NODE_EXISTS: "the znode already exists", EXPIRED: "the session has expired",
                  MOVED: "the session has moved"}
PERSISTENT, SEQUENTIAL, ANY_VERSION = 0, 2, -1
# An access control list: all permissions for everybody.
OPEN_TO_ALL = struct.pack(">ii", 1, 31) + struct.pack(">i", 5) + b"world" + struct.pack(">i", 6) + b"anyone"
# The server allows at most 20 of its ticks.
SESSION_MS = 10_000
# How long a subscriber waits for a notification before it polls the znode.
LOOK_SECONDS = 0.05


class Refused(Exception):
    """The operation had no effect and never will. `code` is ZooKeeper's error code, if any."""

    def __init__(self, reason: str, code: int | None = None) -> None:
        super().__init__(reason)
        self.code = code


def with_length(data: bytes) -> bytes:
    """Encodes a string, a buffer or a record."""
    return struct.pack(">i", len(data)) + data


class Session:
    """A session with one node, for one request at a time. Unusable after an error or timeout."""

    def __init__(self, ip: str, deadline: float) -> None:
        self.deadline, self.xid, self.is_notified = deadline, 0, False
        self.socket = socket.create_connection((ip, 2181), timeout=self.time_left())
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Protocol version, last transaction seen, timeout, session (0: new), password, read-only.
        self.send(struct.pack(">iqiq", 0, 0, SESSION_MS, 0) + with_length(bytes(16)) + b"\0")
        _, timeout_ms = struct.unpack_from(">ii", self.receive_record())
        if timeout_ms <= 0:
            raise ConnectionError("the node refused to open a session")

    def time_left(self) -> float:
        left = self.deadline - time.monotonic()
        if left <= 0:
            raise TimeoutError("no answer in time")
        return left

    def send(self, record: bytes) -> None:
        self.socket.settimeout(self.time_left())
        self.socket.sendall(with_length(record))

    def receive(self, size: int) -> bytes:
        received = b""
        while len(received) < size:
            self.socket.settimeout(self.time_left())
            part = self.socket.recv(size - len(received))
            if not part:
                raise ConnectionError("the node closed the connection")
            received += part
        return received

    def receive_record(self) -> bytes:
        return self.receive(struct.unpack(">i", self.receive(4))[0])

    def receive_answer(self) -> tuple[int, int, bytes]:
        """Returns the xid of a response, its error code, and its content."""
        answer = self.receive_record()
        xid, _, code = struct.unpack_from(">iqi", answer)
        self.is_notified |= xid == NOTIFICATION
        return xid, code, answer[16:]

    def request(self, kind: int, body: bytes) -> bytes:
        """Sends a request and returns the content of the response."""
        self.xid += 1
        self.send(struct.pack(">ii", self.xid, kind) + body)
        xid = NOTIFICATION
        while xid == NOTIFICATION:
            xid, code, answer = self.receive_answer()
        if xid != self.xid:
            raise ConnectionError(f"got the answer to request {xid} instead of {self.xid}")
        if code in WITHOUT_EFFECT:
            raise Refused(WITHOUT_EFFECT[code], code)
        if code != 0:
            raise ConnectionError(f"ZooKeeper error {code}")
        return answer


class Znodes:
    """The operations of the workloads. Each makes at most one change."""

    def __init__(self, ip: str, is_synced: bool) -> None:
        self.ip, self.is_synced = ip, is_synced
        self.session: Session | None = None
        self.may_have_happened = False
        self.revision = 0

    def open(self, deadline: float) -> None:
        """Starts a session if necessary."""
        # The server sends no unsolicited data, so a readable socket means that it closed an idle session.
        if self.session and select.select([self.session.socket], [], [], 0)[0]:
            self.session = None
        if self.session is None:
            self.session = Session(self.ip, deadline)
        self.session.deadline = deadline

    def request(self, kind: int, body: bytes) -> bytes:
        assert self.session is not None, "open() comes first"
        return self.session.request(kind, body)

    def get(self, path: bytes, watches: bool = False) -> tuple[Any, int | None, int]:
        """Returns the value of a znode, its version and its revision, or None, None and 0."""
        try:
            data = self.request(GET_DATA, with_length(path) + bytes([watches]))
        except Refused as error:
            if error.code != NO_NODE:
                raise
            return None, None, 0
        size = struct.unpack_from(">i", data)[0]
        # After the value: the IDs of the creating and last modifying transactions, two timestamps, and the
        # version.
        _, revision, _, _, version = struct.unpack_from(">qqqqi", data, 4 + size)
        return json.loads(data[4:4 + size]), version, revision

    def get_and_watch(self, path: bytes) -> tuple[Any, int]:
        """Returns the value of a znode and its revision. The session is notified of the next change."""
        while True:
            value, version, revision = self.get(path, watches=True)
            if version is not None:
                return value, revision
            try:
                self.request(EXISTS, with_length(path) + b"\1")
            except Refused as error:
                if error.code != NO_NODE:
                    raise
                return None, 0

    def set(self, path: bytes, value: Any, version: int = ANY_VERSION) -> None:
        self.may_have_happened = True
        data = json.dumps(value).encode()
        answer = self.request(SET_DATA, with_length(path) + with_length(data) + struct.pack(">i", version))
        self.revision = struct.unpack_from(">qq", answer)[1]

    def create(self, path: bytes, value: Any, flags: int = PERSISTENT) -> bytes:
        """Creates a znode and returns its path."""
        self.may_have_happened = True
        data = json.dumps(value).encode()
        answer = self.request(CREATE, with_length(path) + with_length(data) + OPEN_TO_ALL + struct.pack(">i", flags))
        size = struct.unpack_from(">i", answer)[0]
        self.revision = struct.unpack_from(">qq", answer, 4 + size)[1]
        return answer[4:4 + size]

    def write(self, path: bytes, value: Any) -> None:
        """Sets a znode, or creates it. A rejected attempt had no effect, so a retry is safe."""
        attempts: list[Callable[[bytes, Any], object]] = [self.set, self.create, self.set]
        for attempt in attempts:
            try:
                attempt(path, value)
                return
            except Refused as error:
                if error.code not in (NO_NODE, NODE_EXISTS):
                    raise
        raise Refused("other clients kept creating and deleting the znode")

    def invoke(self, f: str, key: int, value: Any) -> Any:
        path = b"/%d" % key
        if f == "read":
            if self.is_synced:
                self.request(SYNC, with_length(path))
            return self.get(path)[0]
        if f == "write":
            self.write(path, value)
            return value
        if f == "cas":
            found, version, _ = self.get(path)
            if found != value[0]:
                raise Refused("the znode has another value")
            if version is None:
                self.create(path, value[1])
            else:
                self.set(path, value[1], version)
            return value
        if f == "generate":
            # ZooKeeper appends a counter of the parent znode to the name of a sequential znode.
            return self.create(b"/id-", None, SEQUENTIAL)[len("/id-"):].decode()
        raise Refused(f"unsupported function {f}")

    def outcome(self, operation: dict[str, Any], deadline: float) -> dict[str, Any]:
        self.may_have_happened, self.revision = False, 0
        try:
            self.open(deadline)
            value = self.invoke(operation["f"], operation["key"], operation["value"])
            return {"type": "ok", "value": value, **({"revision": self.revision} if self.revision else {})}
        except Refused as error:
            if error.code in (EXPIRED, MOVED):
                self.session = None
            return {"type": "fail", "error": str(error)}
        except Exception as error:  # noqa: BLE001 (after any error, the request may take effect)
            self.session = None
            return {"type": "info" if self.may_have_happened else "fail", "error": repr(error)}


    def subscribe(self, id_: int, path: bytes, first: int, seconds: float) -> None:
        """Writes events until the harness terminates this program, like a cache that follows a znode.

        The subscriber reads the znode again after each notification, so it may miss intermediate values.
        ZooKeeper guarantees that a client is notified of a change before it can read the change. To test
        that, the subscriber also reads without a notification, and reports the revision as progress.
        """
        try:
            self.open(time.monotonic() + seconds)
            assert self.session is not None, "it is open"
            value, seen = self.get_and_watch(path)
            if first == 0:
                write_line(id=id_, type="event", f="subscribed", revision=seen)
            elif seen >= first:
                write_line(id=id_, type="event", f="write", value=value, revision=seen)
            while True:
                self.session.deadline = time.monotonic() + seconds
                if self.session.is_notified:
                    self.session.is_notified = False
                    value, revision = self.get_and_watch(path)
                    if revision > seen and revision >= first:
                        write_line(id=id_, type="event", f="write", value=value, revision=revision)
                    seen = max(seen, revision)
                elif select.select([self.session.socket], [], [], LOOK_SECONDS)[0]:
                    self.session.receive_answer()
                else:
                    _, _, revision = self.get(path)
                    if not self.session.is_notified and revision >= max(first, 1):
                        write_line(id=id_, type="event", f="progress", revision=revision)
        except Refused as error:
            write_line(id=id_, type="fail", error=str(error))
        except Exception as error:  # noqa: BLE001 (after any error, the subscription is over)
            write_line(id=id_, type="info", error=repr(error))


def write_line(**fields: Any) -> None:
    print(json.dumps(fields), flush=True)


def main() -> None:
    start = json.loads(sys.stdin.readline())
    znodes = Znodes(start["ip"], not start["workload"].endswith("/local"))
    write_line(ready=True)
    for line in sys.stdin:
        operation, seconds = json.loads(line), start["deadline_ms"] / 1000
        if operation["f"] == "watch":
            znodes.subscribe(operation["id"], b"/%d" % operation["key"], operation["value"]["from"], seconds)
        else:
            write_line(id=operation["id"], **znodes.outcome(operation, time.monotonic() + seconds))


if __name__ == "__main__":
    main()
