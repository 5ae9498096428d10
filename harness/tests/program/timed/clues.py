"""Two small faulty servers. Usage: clues.py drop ADDRESS, or clues.py pair INDEX."""

import json
import socket
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Dropping(BaseHTTPRequestHandler):
    """Acknowledges writes that it drops, and says so without naming the key."""

    def reply(self, document: object) -> None:
        body = json.dumps(document).encode()
        self.send_response(200)
        self.send_header("Cache-Control", "no-store, no-cache, must-revalidate")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        print("serving a read", flush=True)
        self.reply({"value": None})

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        print("replication refused, answering anyway", flush=True)
        self.reply({"replicated": "too-few-copies"})


def pair(number: int) -> None:
    """Decides its own first proposal, and tells the other node without listening to it."""
    decided = ""
    server = socket.create_server(("127.0.0.1", 6100 + number))
    while True:
        with server.accept()[0] as connection:
            try:
                words = connection.makefile().readline().split()
                if words[:1] == ["PROPOSE"]:
                    decided = decided or words[1]
                    with socket.create_connection(("127.0.0.1", 6103 - number), timeout=0.2) as peer:
                        peer.sendall(f"TELL {decided}\n".encode())
                    connection.sendall(f"CHOSEN {decided}\n".encode())
            except OSError:
                pass


if sys.argv[1] == "pair":
    pair(int(sys.argv[2]))
else:
    ThreadingHTTPServer.request_queue_size = 128
    ThreadingHTTPServer((sys.argv[2], 7000), Dropping).serve_forever()
