"""Single-decree Paxos among peers, with several ways to read. README.md in the parent directory lists them.

    python3 paxos.py NUMBER COUNT READ ENDING
"""

import json
import os
import queue
import random
import socket
import socketserver
import sys
import threading
import time
from collections import Counter
from pathlib import Path
from typing import Any

Message = dict[str, Any]

NUMBER, COUNT, READ, ENDING = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], sys.argv[4]
MAJORITY = COUNT // 2 + 1
TIMEOUT_S = 0.3
ATTEMPTS = 4
FILE = Path("state.json")

lock = threading.Lock()
state: Message = json.loads(FILE.read_text()) if FILE.exists() else {"round": 0, "promised": 0, "voted": 0, "value": None}
inboxes: dict[int, queue.Queue[Message]] = {}
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("127.0.0.1", 6000 + NUMBER))


def save() -> None:
    FILE.with_suffix(".new").write_text(json.dumps(state))
    FILE.with_suffix(".new").replace(FILE)


def send(node: int, message: Message) -> None:
    udp.sendto(json.dumps(message | {"from": NUMBER}).encode(), ("127.0.0.1", 6000 + node))


def as_acceptor(request: Message) -> Message:
    with lock:
        if request["type"] == "status":
            return {"type": "state", "voted": state["voted"], "value": state["value"]}
        if request["ballot"] < state["promised"]:
            return {"type": "nack", "promised": state["promised"]}
        state["promised"] = request["ballot"]
        if request["type"] == "accept":
            state.update(voted=request["ballot"], value=request["value"])
        save()
        return {"type": "promise" if request["type"] == "prepare" else "accepted", "voted": state["voted"], "value": state["value"]}


def serve_peers() -> None:
    while True:
        message = json.loads(udp.recv(1000))
        if message["type"] == "decide":
            finish(message["value"])
        elif message["type"] in ("status", "prepare", "accept"):
            send(message["from"], as_acceptor(message) | {"id": message["id"]})
            if ENDING == "quits":
                os._exit(0)
        elif inbox := inboxes.get(message["id"]):
            inbox.put(message)


def finish(value: int) -> None:
    print("decided", value, flush=True)
    os._exit(0)


def gather(request: Message, wanted: int = MAJORITY) -> list[Message]:
    """The consents, in the order of their arrival. A timeout or a refusal leaves fewer than wanted."""
    identity = random.randrange(1000, 10**9)
    inbox = inboxes[identity] = queue.Queue()
    inbox.put(as_acceptor(request) | {"from": NUMBER})
    for node in range(1, COUNT + 1):
        if node != NUMBER:
            send(node, request | {"id": identity})
    replies: dict[int, Message] = {}
    deadline = time.monotonic() + TIMEOUT_S
    while len(replies) < wanted:
        try:
            reply = inbox.get(timeout=max(0, deadline - time.monotonic()))
        except queue.Empty:
            break
        if reply["type"] == "nack":
            with lock:
                state["round"] = max(state["round"], reply["promised"] // 10)
            break
        replies[reply["from"]] = reply
    del inboxes[identity]
    return list(replies.values())


def run_ballots(wish: int | None) -> int | None:
    """Returns the decision. Without a wish, that is None if no value is chosen."""
    for _ in range(ATTEMPTS):
        with lock:
            state["round"] = max(state["round"], state["promised"] // 10) + 1
            ballot = state["round"] * 10 + NUMBER
            save()
        promises = gather({"type": "prepare", "ballot": ballot})
        if len(promises) >= MAJORITY:
            value: int | None = max(promises, key=lambda it: it["voted"])["value"] or wish
            if value is None or (wish is None and READ == "no-write-back"):
                return value
            if len(gather({"type": "accept", "ballot": ballot, "value": value})) >= MAJORITY:
                return value
        time.sleep(random.uniform(0.01, 0.05))
    raise TimeoutError


def read() -> int | None:
    if READ in ("ballot", "no-write-back"):
        return run_ballots(None)
    votes = gather({"type": "status"}, COUNT if READ == "count-all" else MAJORITY)
    if len(votes) < (1 if READ == "partial" else MAJORITY):
        raise TimeoutError
    values: list[int | None] = [it["value"] for it in votes]
    cast = [it for it in values if it is not None]
    if not cast:
        return None
    commonest, count = Counter(cast).most_common(1)[0]
    wrong_results: dict[str, int | None] = {
        "unanimous": commonest if count == len(votes) else None,
        "count-all": commonest if count >= MAJORITY else None,
        "highest-ballot": max(votes, key=lambda it: it["voted"])["value"],
        "commonest": commonest,
        "last-reply": values[-1],
    }
    if READ in wrong_results:
        return wrong_results[READ]
    if count >= MAJORITY and (READ == "same-value" or len({it["voted"] for it in votes}) == 1):
        return commonest
    return run_ballots(None)


class Handler(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for line in self.rfile:
            words = line.split()
            try:
                value = run_ballots(int(words[1])) if words[0] == b"PROPOSE" else read()
            except TimeoutError:
                self.wfile.write(b"TIMEOUT\n")
                continue
            self.wfile.write(f"VALUE {value}\n".encode())
            if value and ENDING == "exits":
                for node in range(1, COUNT + 1):
                    send(node, {"type": "decide", "value": value})


threading.Thread(target=serve_peers, daemon=True).start()
socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer(("127.0.0.1", 5000 + NUMBER), Handler).serve_forever()
