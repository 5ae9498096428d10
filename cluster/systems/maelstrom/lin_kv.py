#!/usr/bin/env python3
"""A linearizable key-value store: each key is a register of CASPaxos (Rystsov, 2018).

A node runs one round for each request. First a majority promises to ignore lower ballots and returns the
values it has accepted; the value with the highest ballot is the current value. Then a majority accepts the
new value. Reads run the same round. All requests for a key go to one node while that node seems to be
alive, because concurrent rounds make each other fail. Correctness does not depend on this routing.

With `--bug local-reads`, a node serves reads from its locally accepted value."""

import sys
import time
from collections.abc import Callable
from typing import Any

from node import Body, Journal, Message, Node

SILENCE = 0.5  # seconds until a silent node counts as dead, and a round as failed
BUG = sys.argv[2:] if sys.argv[1:2] == ["--bug"] else []

node = Node()
promised: dict[Any, Any] = {}  # by key, a ballot
accepted: dict[Any, Any] = {}  # by key, a ballot and a value
heard: dict[str, float] = {}  # by node, the time of its last heartbeat
waiting: dict[Any, list[Message]] = {}
counter = [0]
journal = Journal("acceptor.jsonl")
for key, ballot, last in journal.lines:
    promised[key], accepted[key] = ballot, last


def keep(key: Any) -> None:
    journal.add([key, promised.get(key), accepted.get(key)])


def prepare(message: Message) -> None:
    key, ballot = message["body"]["key"], message["body"]["ballot"]
    is_newer = key not in promised or promised[key] < ballot
    if is_newer:
        promised[key] = ballot
        keep(key)
    node.reply(message, {"type": "promise", "yes": is_newer, "seen": promised[key], "accepted": accepted.get(key)})


def accept(message: Message) -> None:
    key, ballot = message["body"]["key"], message["body"]["ballot"]
    is_newest = key not in promised or promised[key] <= ballot
    if is_newest:
        promised[key], accepted[key] = ballot, [ballot, message["body"]["value"]]
        keep(key)
    node.reply(message, {"type": "accepted", "yes": is_newest, "seen": promised[key]})


def majority(body: Body, then: Callable[[list[Body]], None], otherwise: Callable[[], None]) -> None:
    """Sends a request to all nodes. Calls `then` once a majority agrees, or `otherwise` once that is
    impossible."""
    yes: list[Body] = []
    no: list[Body] = []
    everybody = [node.id, *node.peers]

    def answered(answer: Body) -> None:
        counter[0] = max(counter[0], answer["seen"][0])
        (yes if answer["yes"] else no).append(answer)
        if len(yes) * 2 > len(everybody) or len(no) * 2 >= len(everybody):
            node.forget(numbers)
            then(yes) if len(yes) * 2 > len(everybody) else otherwise()

    numbers = [node.ask(peer, body, answered) for peer in everybody]


def run(message: Message) -> None:
    """Runs one round for a request. The next round for the key starts after this round ends or times
    out."""
    body = message["body"]
    over: list[bool] = []
    key = body["key"]
    counter[0] += 1
    ballot = [counter[0], node.id]

    def end() -> None:
        if not over:
            over.append(True)
            waiting[key].pop(0)
            run(waiting[key][0]) if waiting[key] else waiting.pop(key)

    def finish(answer: Body) -> None:
        if not over:
            node.reply(message, answer)
        end()

    def decided(promises: list[Body]) -> None:
        if over:
            return
        newest = max((it["accepted"] for it in promises if it["accepted"]), key=lambda it: it[0], default=[None, None])
        value, answer = newest[1], {"type": body["type"] + "_ok"}
        if body["type"] == "write":
            value = body["value"]
        elif value is None:
            answer = error(20, "the key does not exist")
        elif body["type"] == "read":
            answer["value"] = value
        elif value == body["from"]:
            value = body["to"]
        else:
            answer = error(22, "the key has another value")
        # From here on the value may take effect even if the round fails: error 0 is indefinite.
        majority({"type": "accept", "key": key, "ballot": ballot, "value": value},
                 lambda _: finish(answer), lambda: finish(error(0, "overtaken")))

    node.after(SILENCE, end)
    majority({"type": "prepare", "key": key, "ballot": ballot}, decided, lambda: finish(error(11, "overtaken")))


def error(code: int, text: str) -> Body:
    return {"type": "error", "code": code, "text": text}


def request(message: Message) -> None:
    key = message["body"]["key"]
    if BUG == ["local-reads"] and message["body"]["type"] == "read":
        own = (accepted.get(key) or [None, None])[1]
        if own is None:
            return node.error(message, 20, "the key does not exist")
        return node.reply(message, {"type": "read_ok", "value": own})
    everybody = sorted([node.id] + node.peers)
    first = int(key) % len(everybody)
    now = time.monotonic()
    for owner in everybody[first:] + everybody[:first]:
        if owner == node.id:
            break
        if now - heard.get(owner, now) < SILENCE:
            return node.forward(message, owner)
    waiting.setdefault(key, []).append(message)
    if len(waiting[key]) == 1:
        run(message)


def heartbeat() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "alive"})


def alive(message: Message) -> None:
    heard[message["src"]] = time.monotonic()


for kind in ["read", "write", "cas"]:
    node.on(kind, request)
node.on("prepare", prepare)
node.on("accept", accept)
node.on("alive", alive)
node.at_init = lambda: heard.update({peer: time.monotonic() for peer in node.peers})
node.every(0.1, heartbeat)
node.run()
