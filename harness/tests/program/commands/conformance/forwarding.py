"""Registers over a text protocol. The first node keeps them in a file, and the others forward requests to it.

Arguments: the node's number, its directory, the first node's host, and any of the habits that the code looks up.
Clients use the ports from 5001, and nodes the ports from 6001.
"""

import json
import socket
import socketserver
import sys
import threading
import time
from pathlib import Path

INDEX, FILE, HOST, HABITS = int(sys.argv[1]), Path(sys.argv[2], "registers"), sys.argv[3], sys.argv[4:]
PEER_TYPE = socket.SOCK_DGRAM if "udp-peers" in HABITS else socket.SOCK_STREAM
registers: dict[str, str] = json.loads(FILE.read_text()) if FILE.exists() else {}
# For each key, its previous value and the time of its last write.
previous: dict[str, tuple[str | None, float]] = {}
lock = threading.Lock()


def execute(request: str) -> str:
    verb, key, *rest = request.split()
    with lock:
        value = registers.get(key)
        if verb == "SET":
            previous[key], registers[key] = (value, time.monotonic()), rest[0]
            FILE.with_suffix(".new").write_text(json.dumps(registers))
            FILE.with_suffix(".new").replace(FILE)
            return "OK"
        if "lags" in HABITS and key in previous and time.monotonic() < previous[key][1] + 0.3:
            value = previous[key][0]
    return "NONE" if value is None else f"VALUE {value}"


def call(host: str, port: int, request: str) -> str:
    try:
        with socket.socket(type=PEER_TYPE) as peer:
            peer.settimeout(5)
            peer.connect((host, port))
            peer.sendall(request.encode())
            return peer.recv(1000).decode().strip()
    except OSError as error:
        return f"ERROR {error}"


def respond(request: str, port: int) -> bytes:
    if INDEX == 1:
        return f"{execute(request)}\n".encode()
    if "refuses" in HABITS and port < 6000:
        return b"ERROR not the leader\n"
    return f"{call(HOST, 6001, request)}\n".encode()


class Stream(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        port = self.connection.getsockname()[1]
        request = self.rfile.read() if "reads-to-end" in HABITS and port < 6000 else self.rfile.readline()
        if request:
            self.wfile.write(respond(request.decode(), port))


class Datagram(socketserver.DatagramRequestHandler):
    def handle(self) -> None:
        self.wfile.write(respond(self.rfile.read().decode(), self.request[1].getsockname()[1]))


def serve(port: int, is_udp: bool) -> None:
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    if is_udp:
        server: socketserver.BaseServer = socketserver.ThreadingUDPServer(("", port), Datagram)
    else:
        server = socketserver.ThreadingTCPServer(("", port), Stream)
    threading.Thread(target=server.serve_forever, args=[60]).start()


if "probes" in HABITS:
    # The node's own ports, which are still closed, and a service that no node has.
    for closed in 5000 + INDEX, 6000 + INDEX, 8125:
        call("localhost", closed, "PING\n")
if "needs-first" in HABITS and INDEX > 1:
    while call(HOST, 6001, "GET 0\n").startswith("ERROR"):
        time.sleep(0.1)
serve(6000 + INDEX, "udp-peers" in HABITS)
serve(5000 + INDEX, "udp-clients" in HABITS)
print("ready", flush=True)
threading.Event().wait()
