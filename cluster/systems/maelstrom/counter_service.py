#!/usr/bin/env python3
"""A counter in the `seq-kv` service. A node that only reads may see a stale state forever. Nodes therefore
write a new value before each read, which moves them to the newest state. With `--bug plain-read`, they skip
that write."""

import sys
from collections.abc import Callable

from node import Body, Message, Node

ONLY_READS = sys.argv[1:] == ["--bug", "plain-read"]
node = Node()
writes = 0


def get(then: Callable[[int], None]) -> None:
    def answered(body: Body) -> None:
        then(body.get("value", 0))

    node.ask("seq-kv", {"type": "read", "key": "sum"}, answered)


def add(message: Message) -> None:
    delta = message["body"]["delta"]

    def change(total: int) -> None:
        request = {"type": "cas", "key": "sum", "from": total, "to": total + delta, "create_if_not_exists": True}
        node.ask("seq-kv", request, changed)

    def changed(body: Body) -> None:
        if body["type"] == "cas_ok":
            node.reply(message, {"type": "add_ok"})
        else:
            refresh(lambda: get(change))

    if delta == 0:
        node.reply(message, {"type": "add_ok"})
    else:
        get(change)


def refresh(then: Callable[[], None]) -> None:
    global writes
    writes += 1
    request = {"type": "write", "key": f"writes of {node.id}", "value": writes}
    node.ask("seq-kv", request, lambda _: then())


def read(message: Message) -> None:
    def answer(total: int) -> None:
        node.reply(message, {"type": "read_ok", "value": total})

    if ONLY_READS:
        get(answer)
    else:
        refresh(lambda: get(answer))


node.on("add", add)
node.on("read", read)
node.run()
