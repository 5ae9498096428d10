#!/usr/bin/env python3
"""Broadcast and g-set. A node stores each new element and resends it to its neighbours until they
acknowledge it. With `--bug tell-once`, a node sends each element only once."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from typing import Any

from node import Body, Journal, Message, Node

SENDS_ONCE = sys.argv[1:] == ["--bug", "tell-once"]
node = Node()
journal = Journal("elements.jsonl")
known = dict.fromkeys(journal.lines)
unconfirmed: dict[str, dict[Any, None]] = {}  # by neighbour


def set_neighbours(nodes: Iterable[str]) -> None:
    unconfirmed.clear()
    unconfirmed.update({peer: dict(known) for peer in nodes})


def topology(message: Message) -> None:
    set_neighbours(message["body"]["topology"][node.id])
    node.reply(message, {"type": "topology_ok"})


def learn(elements: list[Any], source: str | None) -> None:
    new = [element for element in elements if element not in known]
    for element in new:
        known[element] = None
        journal.add(element)
    for peer, missing in unconfirmed.items():
        if new and peer != source:
            missing.update(dict.fromkeys(new))
            send(peer, new)


def send(peer: str, elements: list[Any]) -> None:
    def confirmed(_: Body) -> None:
        for element in elements:
            # The topology may have changed since.
            unconfirmed.get(peer, {}).pop(element, None)

    node.ask(peer, {"type": "gossip", "elements": elements}, confirmed)


def gossip(message: Message) -> None:
    learn(message["body"]["elements"], message["src"])
    node.reply(message, {"type": "gossip_ok"})


def resend() -> None:
    for peer, elements in unconfirmed.items():
        if elements and not SENDS_ONCE:
            send(peer, list(elements)[:1000])


def broadcast(message: Message) -> None:
    learn([message["body"]["message"]], None)
    node.reply(message, {"type": "broadcast_ok"})


def add(message: Message) -> None:
    learn([message["body"]["element"]], None)
    node.reply(message, {"type": "add_ok"})


def read(message: Message) -> None:
    node.reply(message, {"type": "read_ok", "messages": list(known), "value": list(known)})


node.on("topology", topology)
node.on("gossip", gossip)
node.on("broadcast", broadcast)
node.on("add", add)
node.on("read", read)
node.at_init = lambda: set_neighbours(node.peers)
node.every(0.3, resend)
node.run()
