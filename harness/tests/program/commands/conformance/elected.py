"""Registers over HTTP. The leader is the node at the given address and keeps them in a file; the others forward
requests to it. The first election takes two seconds, and the others learn of it a little later. Until then, all
nodes refuse requests with status 503.
Arguments: own address, that of the leader, directory."""
import json
import os
import sys
import time
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

ip, leader, directory = sys.argv[1:4]
path = os.path.join(directory, "registers")
registers = json.loads(Path(path).read_text()) if os.path.exists(path) else {}
elected_at = time.monotonic() + (2 if ip == leader else 2.4)

class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def answer(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
    def forward(self, body: bytes) -> None:
        request = urllib.request.Request(f"http://{leader}:8000{self.path}", body or None, method=self.command)
        try:
            with urllib.request.urlopen(request, timeout=0.7) as answer: self.answer(answer.status, answer.read())
        except urllib.error.HTTPError as error: self.answer(error.code, error.read())
        except OSError: self.answer(504, b"{}")
    def handle_any(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path == "/ready": return self.answer(200, b"")
        if time.monotonic() < elected_at: return self.answer(503, b'{"error": "election in progress"}')
        if ip != leader: return self.forward(body)
        if self.command == "PUT":
            registers[self.path] = json.loads(body)
            with open(path + ".new", "w") as file: json.dump(registers, file)
            os.replace(path + ".new", path)
        self.answer(200, json.dumps({"value": registers.get(self.path)}).encode())
    do_GET = do_PUT = handle_any
    def log_message(self, format: str, *arguments: object) -> None: pass

class Server(ThreadingHTTPServer):
    request_queue_size = 128
Server((ip, 8000), Handler).serve_forever()
