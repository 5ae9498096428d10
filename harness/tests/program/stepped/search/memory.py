"""Single-decree Paxos among three peers that keep their state in memory: memory.py INDEX STYLE DIRECTORY [VALUE].

A proposal is a line on stdin, or the last argument. It gets one attempt. The styles:

- `plain`;
- `unanimous` needs all acceptors, and counts a refusal as a vote;
- `chatty` sends a heartbeat twice a second, checks that a majority is reachable, and votes below its promise;
- `unix` talks through Unix sockets in DIRECTORY.
"""

import json
import os
import select
import socket
import sys
from typing import Any

index, style, directory = int(sys.argv[1]), sys.argv[2], sys.argv[3]
PEERS = (1, 2, 3)
QUORUM = 3 if style == "unanimous" else 2
Message = dict[str, Any]


def address(node: int) -> Any:
    return f"{directory}/{node}.socket" if style == "unix" else ("127.0.0.1", 6000 + node)


class Node:
    def __init__(self) -> None:
        self.socket = socket.socket(socket.AF_UNIX if style == "unix" else socket.AF_INET, socket.SOCK_DGRAM)
        if style == "unix" and os.path.exists(address(index)):
            os.remove(address(index))
        self.socket.bind(address(index))
        self.promised, self.vote = 0, (0, 0)
        self.ballot, self.value, self.awaited = 0, 0, ""
        self.responses: dict[int, Message] = {}

    def send(self, node: int, message: Message) -> None:
        try:
            self.socket.sendto(json.dumps({**message, "from": index}).encode(), address(node))
        except OSError as error:
            print(error, file=sys.stderr)

    def ask(self, kind: str, awaited: str, **fields: int) -> None:
        self.awaited, self.responses = awaited, {}
        for node in PEERS:
            self.send(node, {"type": kind, "ballot": self.ballot, **fields})

    def propose(self, value: int) -> None:
        self.ballot, self.value = (max(self.ballot, self.promised) // 10 + 1) * 10 + index, value
        self.ask(*(("ping", "pong") if style == "chatty" else ("prepare", "promise")))

    def on_request(self, request: Message) -> Message:
        kind, ballot = request["type"], request["ballot"]
        if kind == "ping":
            return {"type": "pong"}
        if ballot < self.promised and (kind, style) != ("accept", "chatty"):
            return {"type": "accepted" if (kind, style) == ("accept", "unanimous") else "refusal"}
        self.promised = max(self.promised, ballot)
        if kind == "prepare":
            return {"type": "promise", "vote": self.vote}
        self.vote = (ballot, request["value"])
        return {"type": "accepted"}

    def on_response(self, response: Message) -> None:
        if response["type"] == "refusal" and self.awaited:
            self.awaited = ""
            print("gave up", flush=True)
        if response["type"] != self.awaited:
            return
        self.responses[response["from"]] = response
        if len(self.responses) < QUORUM:
            return
        if self.awaited == "pong":
            self.ask("prepare", "promise")
        elif self.awaited == "promise":
            voted, value = max(promise["vote"] for promise in self.responses.values())
            self.value = value if voted else self.value
            self.ask("accept", "accepted", value=self.value)
        else:
            self.awaited = ""
            print("decided", self.value, flush=True)

    def receive(self) -> None:
        message = json.loads(self.socket.recv(1000))
        if message["type"] in ("ping", "prepare", "accept"):
            self.send(message["from"], {**self.on_request(message), "ballot": message["ballot"]})
        elif message.get("ballot") == self.ballot:
            self.on_response(message)


def main() -> None:
    node = Node()
    print("listening", flush=True)
    inputs = [node.socket.fileno(), 0]
    for value in sys.argv[4:]:
        node.propose(int(value))
    while True:
        ready = select.select(inputs, [], [], 0.5 if style == "chatty" else None)[0]
        if not ready:
            node.send(index % 3 + 1, {"type": "heartbeat"})
        if node.socket.fileno() in ready:
            node.receive()
        if 0 in ready:
            text = os.read(0, 1000)
            if not text:
                inputs.remove(0)
            for word in text.split():
                node.propose(int(word))


main()
