"""One log without keys on the tutorial's Raft: `python3 log.py NUMBER COUNT BUG`.

`APPEND 7` may end with the name of its request, for retries. `LIST` returns one entry in each line, and nothing for an
empty log. Every save rewrites the Raft log and the snapshot. Only `log-before-snapshot` would also show in a register.

| bug | mistake |
|---|---|
| `retry-at-new-leader` | A node remembers only the requests that it has served itself. |
| `retry-after-restart` | The snapshot lacks the requests. |
| `replay-after-restart` | A restart applies the last entry of the snapshot again. |
| `resubmit` | A leader appends the open requests of its former term again. |
| `reversed-batch` | A follower applies the entries of one commit from the last to the first. |
| `snapshot-before-log` | The index of the snapshot is in the other file, which is saved later. |
| `log-before-snapshot` | The same, but that file is saved earlier. |
| `local-read` | Each node responds to `LIST` from its own state. |
"""

import contextlib
import json
import os
import socket
import sys
from pathlib import Path

import raft  # type: ignore[import-not-found]

BUG = sys.argv[3]
SNAPSHOT_EVERY = 10


def respond(client: socket.socket, response: str) -> None:
    with client, contextlib.suppress(OSError):
        for line in response.splitlines():
            client.sendall(f"{line}\n".encode())


class Log(raft.Node):  # type: ignore[misc]
    def __init__(self) -> None:
        self.base, self.snapshot = 0, json.dumps([0, [], []])
        with contextlib.suppress(FileNotFoundError):
            self.base = json.loads(Path("log.json").read_text())[3]
        with contextlib.suppress(FileNotFoundError):
            self.snapshot = Path("snapshot.json").read_text()
        self.is_loaded = False
        super().__init__()
        with contextlib.suppress(FileNotFoundError):
            self.term, self.voted_for, self.log, _ = json.loads(Path("log.json").read_text())
        self.is_loaded = True
        index, self.entries, self.requests = json.loads(self.snapshot)
        self.commit_index = self.base if "-before-" in BUG else index
        self.commit_index -= BUG == "replay-after-restart" and index > 0
        self.open_requests: list[str] = []

    def save(self) -> None:
        files = [("log", json.dumps([self.term, self.voted_for, self.log, self.base])), ("snapshot", self.snapshot)]
        for name, text in files[:: -1 if BUG == "snapshot-before-log" else 1] if self.is_loaded else []:
            Path(f"{name}.new").write_text(text)
            os.replace(f"{name}.new", f"{name}.json")

    def become_follower(self) -> None:
        if BUG == "resubmit":
            self.open_requests += [self.log[index][1] for index in self.waiting]
        super().become_follower()

    def become_leader(self) -> None:
        super().become_leader()
        while self.open_requests:
            self.log.append((self.term, self.open_requests.pop()))
            self.save()

    def on_request(self, client: socket.socket, command: str) -> None:
        if BUG == "local-read" and command == "LIST":
            respond(client, self.apply(command, True))
        else:
            super().on_request(client, command)

    def commit(self, last: int) -> None:
        indexes = range(self.commit_index + 1, last + 1)
        for index in indexes[:: -1 if BUG == "reversed-batch" and self.role != "leader" else 1]:
            client = self.waiting.pop(index, None)
            response = self.apply(self.log[index][1], client is not None)
            if client:
                respond(client, response)
        self.commit_index = max(self.commit_index, last)
        if self.commit_index >= self.base + SNAPSHOT_EVERY:
            requests = [] if BUG == "retry-after-restart" else self.requests
            self.base, self.snapshot = last, json.dumps([last, self.entries, requests])
            self.save()

    def apply(self, command: str, is_own: bool) -> str:
        if command == "LIST":
            return "\n".join(self.entries)
        _, entry, *request = command.split()
        if not request or request not in self.requests:
            self.entries.append(entry)
            self.requests += [request] if request and (is_own or BUG != "retry-at-new-leader") else []
        return "OK"


raft.Node, raft.respond = Log, respond
raft.main()
