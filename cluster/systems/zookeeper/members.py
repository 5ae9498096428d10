"""Prints the members that a ZooKeeper server knows, as JSON, or changes them.

Usage: members.py IP [JOINING LEAVING], where JOINING is a server's line in the configuration, and LEAVING is an ID.
One of the two is empty.
"""

import json
import re
import socket
import struct
import sys
import time

from client import Session, with_length

RECONFIG, NULL, ANY_VERSION = 16, struct.pack(">i", -1), struct.pack(">q", -1)
# The harness ends this program earlier.
DEADLINE_S = 3600


def print_members(ip: str) -> None:
    with socket.create_connection((ip, 2181)) as connection:
        connection.sendall(b"conf")
        settings = connection.makefile().read()
    if not (ids := re.findall(r"^server\.(\d+)=.*:participant", settings, re.MULTILINE)):
        sys.exit("the server does not serve clients")
    print(json.dumps([{"id": id_} for id_ in ids]))


def change_members(ip: str, joining: str, leaving: str) -> None:
    lists = b"".join(with_length(text.encode()) if text else NULL for text in (joining, leaving))
    Session(ip, time.monotonic() + DEADLINE_S).request(RECONFIG, lists + NULL + ANY_VERSION)


if len(sys.argv) == 2:
    print_members(sys.argv[1])
else:
    change_members(*sys.argv[1:])
