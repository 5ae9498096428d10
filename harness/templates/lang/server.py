#!/usr/bin/env python3
"""An example of a system under test: registers over HTTP. Replace it with your own system.

GET  /keys/K   returns 200 and the value, which is null before the first write
PUT  /keys/K   writes the value in the body and returns 200
POST /keys/K   with {"old": .., "new": ..}: returns 200 if it replaced old by new, otherwise 409

Arguments: the node's IP address; that of the first node, which stores the values and answers the
requests that the others forward; a directory for the values. Without one, a killed node loses them.
"""
from __future__ import annotations

import http.client
import json
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

ip = sys.argv[1]
first = sys.argv[2] if len(sys.argv) > 2 else ip
directory = sys.argv[3] if len(sys.argv) > 3 else None
registers: dict[str, Any] = {}
lock = threading.Lock()
log = None
if directory and first == ip:
    log = open(os.path.join(directory, "log"), "a+b")  # noqa: SIM115 (open for the node's lifetime)
    log.seek(0)
    lines = log.read()
    # A kill can cut off the last line, which was never acknowledged.
    whole = lines[: lines.rfind(b"\n") + 1]
    log.truncate(len(whole))
    registers.update(json.loads(line) for line in whole.splitlines())


def put(key: str, value: Any) -> None:
    """Stores a value: on disk first, so that nobody reads a value that a kill could undo."""
    if log:
        log.write(json.dumps([key, value]).encode() + b"\n")
        log.flush()
        os.fsync(log.fileno())
    registers[key] = value


class Handler(BaseHTTPRequestHandler):
    def answer(self, status: int, value: Any = None) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def body(self) -> Any:
        return json.loads(self.rfile.read(int(self.headers.get("Content-Length") or 0)) or "null")

    def handle_request(self) -> None:
        body = self.body()
        if self.path == "/ready":
            self.answer(200)
        elif first != ip:
            self.forward(body)
        else:
            with lock:
                status, value = self.execute(body)
            self.answer(status, value)

    do_GET = do_PUT = do_POST = handle_request

    def execute(self, body: Any) -> tuple[int, Any]:
        current = registers.get(self.path)
        if self.command == "GET":
            return 200, current
        if self.command == "POST" and current != body["old"]:
            return 409, None
        put(self.path, body["new"] if self.command == "POST" else body)
        return 200, None

    def forward(self, body: Any) -> None:
        connection = http.client.HTTPConnection(first, 8000, timeout=5)
        try:
            connection.request(self.command, self.path, json.dumps(body))
            response = connection.getresponse()
            self.answer(response.status, json.load(response))
        except (OSError, http.client.HTTPException, ValueError) as error:
            # The request may have taken effect.
            self.answer(504, str(error))
        finally:
            connection.close()

    def log_message(self, *arguments: Any) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128


Server((ip, 8000), Handler).serve_forever()
