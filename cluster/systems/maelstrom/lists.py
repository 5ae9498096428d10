#!/usr/bin/env python3
"""Strictly serializable transactions on lists. The first node executes all transactions serially, and the
other nodes forward their transactions to it. A node that cannot reach the first node makes no progress.

With `--bug interleaved`, the first node interleaves the steps of concurrent transactions."""

import sys
from typing import Any

from node import Journal, Message, Node

BUG = sys.argv[2] if sys.argv[1:2] == ["--bug"] else ""
node = Node()
lists: dict[str, list[Any]] = {}
journal = Journal("appends.jsonl")
for appends in journal.lines:
    for key, element in appends:
        lists.setdefault(str(key), []).append(element)


def execute(message: Message, result: list[Any], steps: list[Any]) -> None:
    while steps:
        f, key, value = steps.pop(0)
        elements = lists.setdefault(str(key), [])
        if f == "append":
            elements.append(value)
        result.append([f, key, value if f == "append" else list(elements)])
        if BUG == "interleaved" and steps:
            node.after(0.005, lambda: execute(message, result, steps))
            return
    if appended := [[key, value] for f, key, value in result if f == "append"]:
        journal.add(appended)
    node.reply(message, {"type": "txn_ok", "txn": result})


def txn(message: Message) -> None:
    first = min([node.id, *node.peers])
    if node.id == first:
        execute(message, [], list(message["body"]["txn"]))
    else:
        node.forward(message, first)


node.on("txn", txn)
node.run()
