#!/usr/bin/env python3
"""Transactions on registers. Each node executes transactions locally, so they succeed even during a
partition. The node then sends all writes of a transaction to the other nodes in one message. If two writes
to a register conflict, the later timestamp wins.

Bugs: `--bug dirty` (nodes also replicate writes that the same transaction overwrites), `--bug aborted`
(some transactions fail, but their writes remain visible)."""

import sys
from typing import Any

from node import Body, Message, Node

BUG = sys.argv[2] if sys.argv[1:2] == ["--bug"] else ""
TRANSACTION_CONFLICT = 30
node = Node()
registers: dict[str, tuple[int, str, Any]] = {}  # timestamp, node, value
clock = 0
unconfirmed: dict[int, tuple[str, dict[str, Any]]] = {}  # by message id: receiver and writes
number = 0


def apply(writes: dict[str, Any]) -> None:
    global clock
    for register, write in writes.items():
        clock = max(clock, write[0])
        registers[register] = max(registers.get(register, (0, "", None)), tuple(write), key=lambda it: it[:2])


def txn(message: Message) -> None:
    global clock
    writes: dict[str, Any] = {}
    result = []
    for f, register, value in message["body"]["txn"]:
        if f == "r":
            own = writes.get(str(register)) or registers.get(str(register))
            result.append([f, register, own[2] if own else None])
            continue
        clock += 1
        if BUG == "dirty" and str(register) in writes:
            replicate(dict(writes))
        writes[str(register)] = (clock, node.id, value)
        result.append([f, register, value])
    apply(writes)
    if writes and BUG == "dirty":
        node.after(0.05, lambda: replicate(writes))
    elif writes:
        replicate(writes)
    if BUG == "aborted" and clock % 20 == 0:
        node.error(message, TRANSACTION_CONFLICT, "try again")
    else:
        node.reply(message, {"type": "txn_ok", "txn": result})


def replicate(writes: dict[str, Any]) -> None:
    global number
    for peer in node.peers:
        number += 1
        unconfirmed[number] = (peer, writes)
        send(number)


def send(message_id: int) -> None:
    peer, writes = unconfirmed[message_id]

    def confirmed(_: Body) -> None:
        unconfirmed.pop(message_id, None)

    node.ask(peer, {"type": "writes", "writes": writes}, confirmed)


def receive(message: Message) -> None:
    apply(message["body"]["writes"])
    node.reply(message, {"type": "writes_ok"})


def resend() -> None:
    for message_id in list(unconfirmed)[:200]:
        send(message_id)


node.on("txn", txn)
node.on("writes", receive)
node.every(1.0, resend)
node.run()
