"""Registers over HTTP on a node that knows no other node.

Arguments: the node's number, its directory, and any of the habits that the code looks up.
"""

import json
import socket
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

INDEX, DATA, HABITS = int(sys.argv[1]), Path(sys.argv[2]), sys.argv[3:]
unrecovered = {path.name for path in DATA.iterdir()} if "recovers-late" in HABITS else set()


class Handler(BaseHTTPRequestHandler):
    def respond(self, status: int, value: object) -> None:
        body = json.dumps({"data": value}).encode()
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        file = DATA / self.path[1:]
        if file.exists() and file.name not in unrecovered:
            self.respond(200, int(file.read_text()))
        else:
            unrecovered.discard(file.name)
            self.respond(200 if "blank" in HABITS else 404, "")

    def do_PUT(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        if "hangs" in HABITS and INDEX == 2:
            time.sleep(60)
        if "refuses" in HABITS:
            if "calls" in HABITS:
                socket.socket().connect_ex(("127.0.0.1", 6002))
            self.respond(503, "not the leader")
        else:
            (DATA / self.path[1:]).write_bytes(body)
            self.respond(200, "")


if "three" in HABITS and INDEX > 3:
    sys.exit("unknown node")
if "configured" in HABITS:
    Path("settings.txt").read_text()
if "ports" in HABITS:
    listeners = [socket.create_server(("", port)) for port in (6000 + INDEX, 7000 + INDEX, 0)]
server = ThreadingHTTPServer(("127.0.0.1" if "loopback" in HABITS else "", 5000 + INDEX), Handler)
print("ready", flush=True)
if "configured-late" in HABITS:
    server.handle_request()
    Path("settings.txt").read_text()
server.serve_forever()
