"""Client program for the changes in a Redis stream, over Redis's protocol.

docs/how-to/client-programs.md describes the protocol between the harness and this program.

A script atomically writes a value to the hash `state` and appends an entry with that value to the stream
`changes`. A subscriber reads the stream with XREAD, through any node. An entry's ID, such as
1770000000000-3, is packed into a single number to form its revision.
"""

from __future__ import annotations

import json
import socket
import sys
from typing import Any

SEQUENCE_BITS = 16
# An entry without a value is a deletion.
CHANGE = """
local id = redis.call('XADD', 'changes', '*', 'key', ARGV[1], 'value', ARGV[2])
if ARGV[2] == '' then redis.call('HDEL', 'state', ARGV[1]) else redis.call('HSET', 'state', ARGV[1], ARGV[2]) end
return id
"""
# Only a master executes scripts that may write, so replicas cannot return stale values.
READ = "redis.call('PERSIST', 'state') return redis.call('HGET', 'state', ARGV[1])"


class Refused(Exception):
    """The node refused the command, which had no effect."""


class Connection:
    def __init__(self, ip: str, seconds: float) -> None:
        self.socket = socket.create_connection((ip, 6379), timeout=seconds)
        self.file = self.socket.makefile("rb")

    def call(self, *words: str) -> Any:
        parts = [word.encode() for word in words]
        request = b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)
        self.socket.sendall(request)
        return self.reply()

    def reply(self) -> Any:
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the node closed the connection")
        kind, text = line[:1], line[1:-2].decode(errors="replace")
        if kind == b"-":
            raise Refused(text)
        if kind in b"$*" and text == "-1":
            return None
        if kind == b"$":
            return self.file.read(int(text) + 2)[:-2].decode(errors="replace")
        if kind == b"*":
            return [self.reply() for _ in range(int(text))]
        return text


def revision(entry: str) -> int:
    milliseconds, sequence = entry.split("-")
    return int(milliseconds) << SEQUENCE_BITS | int(sequence)


def entry_before(number: int) -> str:
    return f"{(number - 1) >> SEQUENCE_BITS}-{(number - 1) & (1 << SEQUENCE_BITS) - 1}"


def write_line(**fields: Any) -> None:
    print(json.dumps(fields), flush=True)


class Client:
    def __init__(self, ip: str, seconds: float) -> None:
        self.ip, self.seconds = ip, seconds
        self.connection: Connection | None = None

    def outcome(self, f: str, key: str, value: Any) -> dict[str, Any]:
        is_sent = False
        try:
            if self.connection is None:
                self.connection = Connection(self.ip, self.seconds)
            is_sent = True
            if f == "read":
                found = self.connection.call("EVAL", READ, "0", key)
                return {"type": "ok", "value": None if found is None else json.loads(found)}
            written = "" if f == "delete" else json.dumps(value)
            entry = self.connection.call("EVAL", CHANGE, "0", key, written)
            return {"type": "ok", "value": value, "revision": revision(entry)}
        except Refused as error:
            return {"type": "fail", "error": str(error)}
        except (OSError, ValueError) as error:
            self.connection = None
            return {"type": "info" if is_sent else "fail", "error": repr(error)}

    def subscribe(self, id_: int, key: str | None, start: int) -> None:
        """Writes events until the harness terminates this program."""
        try:
            connection = Connection(self.ip, self.seconds)
            newest = connection.call("XREVRANGE", "changes", "+", "-", "COUNT", "1")
            last = entry_before(start) if start else newest[0][0] if newest else "0-0"
            connection.socket.settimeout(self.seconds + 5)
            while True:
                found = connection.call("XREAD", "BLOCK", "1000", "STREAMS", "changes", last)
                for entry, (_, changed, _, value) in found[0][1] if found else []:
                    last = entry
                    if key in (None, changed):
                        event = {"f": "write", "value": json.loads(value)} if value else {"f": "delete"}
                        write_line(id=id_, type="event", key=int(changed), revision=revision(entry), **event)
        except Refused as error:
            write_line(id=id_, type="fail", error=str(error))
        except (OSError, ValueError) as error:
            write_line(id=id_, type="info", error=repr(error))


greeting = json.loads(sys.stdin.readline())
client = Client(greeting["ip"], greeting["deadline_ms"] / 1000)
write_line(ready=True)
for line in sys.stdin:
    operation = json.loads(line)
    name = None if operation["key"] is None else str(operation["key"])
    if operation["f"] == "watch":
        client.subscribe(operation["id"], name, operation["value"]["from"])
    else:
        write_line(id=operation["id"], **client.outcome(operation["f"], str(name), operation["value"]))
