#!/usr/bin/env python3
"""Echoes each message. With `--bug shout`, it converts the text to upper case."""

import sys

from node import Message, Node

SHOUTS = sys.argv[1:] == ["--bug", "shout"]
node = Node()


def echo(message: Message) -> None:
    text = message["body"]["echo"]
    node.reply(message, {"type": "echo_ok", "echo": text.upper() if SHOUTS else text})


node.on("echo", echo)
node.run()
