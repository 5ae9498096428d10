#!/usr/bin/env python3
"""Unique IDs, made of the node's name, a random string for each start of the node, and a counter. With
`--bug no-life`, a restarted node repeats its IDs; with `--bug no-node`, all nodes return the same IDs."""

import os
import sys

from node import Message, Node

BUG = sys.argv[2:] if sys.argv[1:2] == ["--bug"] else []
node = Node()
life = "" if BUG else os.urandom(8).hex()
count = 0


def generate(message: Message) -> None:
    global count
    count += 1
    name = "" if BUG == ["no-node"] else node.id
    node.reply(message, {"type": "generate_ok", "id": f"{name}-{life}-{count}"})


node.on("generate", generate)
node.run()
