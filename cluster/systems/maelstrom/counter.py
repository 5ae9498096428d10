#!/usr/bin/env python3
"""G-counter and pn-counter. A node stores the sum of its own additions. Nodes gossip all the sums that they
know, and keep the newest sum for each node. With `--bug forget`, a node persists nothing."""

import sys

from node import Journal, Message, Node

FORGETS = sys.argv[1:] == ["--bug", "forget"]
node = Node()
journal = Journal("own.jsonl")
counts: dict[str, list[int]] = {}  # by node: number of additions, and their sum


def begin() -> None:
    counts[node.id] = journal.lines[-1] if journal.lines else [0, 0]


def add(message: Message) -> None:
    times, total = counts[node.id]
    counts[node.id] = [times + 1, total + message["body"]["delta"]]
    if not FORGETS:
        journal.add(counts[node.id])
    node.reply(message, {"type": "add_ok"})


def send_counts() -> None:
    for peer in node.peers:
        node.send(peer, {"type": "counts", "counts": counts})


def receive_counts(message: Message) -> None:
    for other, count in message["body"]["counts"].items():
        if other != node.id and count[0] > counts.get(other, [0, 0])[0]:
            counts[other] = count


def read(message: Message) -> None:
    node.reply(message, {"type": "read_ok", "value": sum(total for _, total in counts.values())})


node.on("add", add)
node.on("counts", receive_counts)
node.on("read", read)
node.at_init = begin
node.every(0.2, send_counts)
node.run()
