#!/usr/bin/env python3
"""An example of a system under test: seat reservations over HTTP. Replace it with your own system.

POST /SHOW/reserve  {"seats": [0, 2], "customer": 7}: takes all these seats and returns true, or none and false
POST /SHOW/cancel   2: frees the seat, and returns its customer or null
GET  /SHOW/read     returns the customer of each seat

Arguments: the IP address, a directory for the data, and "none" or the planted bug "double-booking".
"""
from __future__ import annotations

import json
import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

ip, directory, bug = sys.argv[1:]
lock = threading.Lock()
log = open(os.path.join(directory, "log"), "a+b")  # noqa: SIM115 (open for the node's lifetime)
log.seek(0)
lines = log.read()
# A kill can cut off the last line, which was never acknowledged.
whole = lines[: lines.rfind(b"\n") + 1]
log.truncate(len(whole))
shows: dict[str, list[Any]] = dict(json.loads(line) for line in whole.splitlines())


def customers(show: str) -> list[Any]:
    return shows.get(show, [None] * 4)


def assign(show: str, seats: list[int], customer: int | None) -> None:
    changed = [customer if seat in seats else old for seat, old in enumerate(customers(show))]
    log.write(json.dumps([show, changed]).encode() + b"\n")
    log.flush()
    os.fsync(log.fileno())
    shows[show] = changed


def execute(show: str, function: str, argument: Any) -> Any:
    if function == "reserve":
        if any(customers(show)[seat] is not None for seat in argument["seats"]):
            return False
        if bug == "double-booking":
            # Takes the payment without the lock, and does not look at the seats again.
            lock.release()
            time.sleep(0.005)
            lock.acquire()
        assign(show, argument["seats"], argument["customer"])
        return True
    if function == "cancel":
        customer = customers(show)[argument]
        assign(show, [argument], None)
        return customer
    return customers(show)


class Handler(BaseHTTPRequestHandler):
    def handle_request(self) -> None:
        _, show, function = self.path.split("/")
        argument = json.loads(self.rfile.read(int(self.headers.get("Content-Length") or 0)) or "null")
        with lock:
            body = json.dumps(execute(show, function, argument)).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = handle_request

    def log_message(self, *arguments: Any) -> None:
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 128


Server((ip, 8000), Handler).serve_forever()
