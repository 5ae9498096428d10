#!/usr/bin/env python3
"""Kafka-style logs. Each log belongs to one node, which assigns the offsets; the other nodes forward
requests to that node.

Bugs: `--bug own-offsets` (every node has separate logs), `--bug late` (a message can be polled before the
message at the previous offset), `--bug lossy` (one message in fifty is acknowledged but not stored)."""

import sys
from typing import Any

from node import Body, Message, Node

BUG = sys.argv[2] if sys.argv[1:2] == ["--bug"] else ""
BATCH = 100  # maximum number of messages per log in one response
node = Node()
logs: dict[str, dict[int, Any]] = {}  # messages by log and offset
offsets: dict[str, int] = {}  # next offset by log
committed: dict[str, int] = {}


def owner(log: str) -> str:
    nodes = sorted([node.id, *node.peers])
    return node.id if BUG == "own-offsets" else nodes[sum(log.encode()) % len(nodes)]


def send(message: Message) -> None:
    log = message["body"]["key"]
    if owner(log) != node.id:
        return node.forward(message, owner(log))
    offset = offsets.get(log, 0)
    offsets[log] = offset + 1

    def keep() -> None:
        logs.setdefault(log, {})[offset] = message["body"]["msg"]
        node.reply(message, {"type": "send_ok", "offset": offset})

    if BUG == "lossy" and message["body"]["msg"] % 50 == 0:
        node.reply(message, {"type": "send_ok", "offset": offset})
    elif BUG == "late" and offset % 10 == 0:
        node.after(0.3, keep)
    else:
        keep()


def own(wanted: dict[str, int]) -> dict[str, list[list[Any]]]:
    """Messages of this node's logs, from the given offsets."""
    result = {}
    for log, first in wanted.items():
        messages = logs.get(log, {})
        found = sorted(offset for offset in messages if offset >= first)[:BATCH]
        result[log] = [[offset, messages[offset]] for offset in found]
    return result


def ask_owners(message: Message, kind: str, part: str, wanted: dict[str, int], mine: dict[str, Any]) -> None:
    """Responds with this node's part, `mine`, merged with the parts from the owners of the other logs."""
    by_owner: dict[str, dict[str, int]] = {}
    for log, offset in wanted.items():
        if owner(log) != node.id:
            by_owner.setdefault(owner(log), {})[log] = offset
    answer, missing = dict(mine), len(by_owner)

    def finish() -> None:
        node.reply(message, {"type": f"{message['body']['type']}_ok", part: answer})

    def answered(body: Body) -> None:
        nonlocal missing
        answer.update(body[part])
        missing -= 1
        if not missing:
            finish()

    for other, logs_of_other in by_owner.items():
        node.ask(other, {"type": kind, "logs": logs_of_other}, answered)
    if not by_owner:
        finish()


def poll(message: Message) -> None:
    wanted = message["body"]["offsets"]
    ask_owners(message, "own_poll", "msgs", wanted, own(mine(wanted)))


def commit(message: Message) -> None:
    highest = message["body"]["offsets"]
    keep_committed(mine(highest))
    ask_owners(message, "own_commit", "done", highest, {})


def list_committed(message: Message) -> None:
    wanted = dict.fromkeys(message["body"]["keys"], 0)
    ask_owners(message, "own_list", "offsets", wanted, own_committed(mine(wanted)))


def mine(wanted: dict[str, int]) -> dict[str, int]:
    return {log: offset for log, offset in wanted.items() if owner(log) == node.id}


def keep_committed(highest: dict[str, int]) -> None:
    for log, offset in highest.items():
        committed[log] = max(offset, committed.get(log, 0))


def own_committed(wanted: dict[str, int]) -> dict[str, int]:
    return {log: committed[log] for log in wanted if log in committed}


def own_commit(message: Message) -> None:
    keep_committed(message["body"]["logs"])
    node.reply(message, {"type": "own_commit_ok", "done": {}})


node.on("send", send)
node.on("poll", poll)
node.on("commit_offsets", commit)
node.on("list_committed_offsets", list_committed)
node.on("own_poll", lambda it: node.reply(it, {"type": "own_poll_ok", "msgs": own(it["body"]["logs"])}))
node.on("own_commit", own_commit)
node.on("own_list", lambda it: node.reply(it, {"type": "own_list_ok", "offsets": own_committed(it["body"]["logs"])}))
node.run()
