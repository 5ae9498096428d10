"""Runs a command twice at once, beside another cluster on the tutorials' ports. Fails if anything reaches that cluster."""

import select
import socket
import subprocess
import sys

sockets = []
for port in 5001, 5002, 5003:
    sockets += [socket.create_server(("", port)), socket.socket(type=socket.SOCK_DGRAM)]
    sockets[-1].bind(("", port))
runs = [subprocess.Popen([*sys.argv[1:], "--store", store]) for store in ("first", "second")]
assert [run.wait() for run in runs] == [0, 0]
assert not select.select(sockets, [], [], 0)[0]
