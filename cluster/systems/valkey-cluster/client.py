"""Client program for Valkey Cluster.

docs/how-to/client-programs.md describes the protocol between the harness and this program.

Each command goes to the client's own node first. A node that responds with MOVED has not executed the
command, so following the redirection does not repeat an operation.
"""

from __future__ import annotations

import json
import socket
import sys
from typing import Any

PORT = 6379
REDIRECTIONS_MAX = 3
# Errors with which a node rejects a command without executing it.
REFUSALS = ("MOVED", "ASK", "CLUSTERDOWN", "TRYAGAIN", "LOADING", "READONLY", "MASTERDOWN")


class ErrorReply(Exception):
    """An error that a node returned."""


class Connection:
    def __init__(self, ip: str, seconds: float) -> None:
        self.socket = socket.create_connection((ip, PORT), timeout=seconds)
        self.file = self.socket.makefile("rb")

    def call(self, *words: object) -> Any:
        parts = [str(word).encode() for word in words]
        strings = b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)
        self.socket.sendall(b"*%d\r\n%s" % (len(parts), strings))
        return self.reply()

    def reply(self) -> Any:
        line = self.file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the node closed the connection")
        kind, text = line[:1], line[1:-2].decode()
        if kind == b"-":
            raise ErrorReply(text)
        if kind == b"+":
            return text
        number = int(text)
        if kind == b":":
            return number
        if number < 0:
            return None
        if kind == b"*":
            return [self.reply() for _ in range(number)]
        data = self.file.read(number + 2)
        if len(data) < number + 2:
            raise ConnectionError("the node closed the connection")
        return data[:-2].decode()


def command(workload: str, f: str, key: int, value: Any) -> list[object]:
    if f == "read" and workload == "set":
        return ["SMEMBERS", key]
    if f == "read" and workload == "append":
        return ["LRANGE", key, 0, -1]
    if f == "read":
        return ["GET", key]
    if f == "cas":
        return ["SET", key, value[1], "IFEQ", value[0]]
    return [{"write": "SET", "add": "SADD", "append": "RPUSH"}[f], key, value]


def outcome(f: str, reply: Any) -> dict[str, Any]:
    if f == "read" and isinstance(reply, list):
        return {"type": "ok", "value": [int(element) for element in reply]}
    if f == "read":
        return {"type": "ok", "value": None if reply is None else int(reply)}
    if f == "cas" and reply is None:
        return {"type": "mismatch", "error": "another value was there"}
    return {"type": "ok"}


class Client:
    def __init__(self, ip: str, workload: str, seconds: float) -> None:
        self.ip, self.workload, self.seconds = ip, workload, seconds
        self.connections: dict[str, Connection] = {}

    def execute(self, f: str, key: int, value: Any) -> dict[str, Any]:
        ip = self.ip
        for _ in range(1 + REDIRECTIONS_MAX):
            try:
                if ip not in self.connections:
                    self.connections[ip] = Connection(ip, self.seconds)
            except OSError as error:
                return {"type": "fail", "error": repr(error)}
            try:
                return outcome(f, self.connections[ip].call(*command(self.workload, f, key, value)))
            except ErrorReply as error:
                code, *rest = str(error).split()
                if code != "MOVED":
                    return {"type": "fail" if f == "read" or code in REFUSALS else "info", "error": str(error)}
                # The host is empty if the node does not know it.
                ip = rest[1].rpartition(":")[0] or ip
            except OSError as error:
                del self.connections[ip]
                return {"type": "fail" if f == "read" else "info", "error": repr(error)}
        return {"type": "fail", "error": "too many redirections"}


def main() -> None:
    greeting = json.loads(sys.stdin.readline())
    client = Client(greeting["ip"], greeting["workload"], greeting["deadline_ms"] / 1000)
    print(json.dumps({"ready": True}), flush=True)
    for line in sys.stdin:
        operation = json.loads(line)
        result = client.execute(operation["f"], operation["key"], operation["value"])
        print(json.dumps({"id": operation["id"], **result}), flush=True)


if __name__ == "__main__":
    main()
