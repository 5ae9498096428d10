"""Registers over HTTP, in files that all nodes share. The node that holds a file lock is the leader.

Arguments: own address, shared directory, habits separated by commas.
"""

import fcntl
import itertools
import sys
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

address, shared, habits = sys.argv[1], Path(sys.argv[2]), sys.argv[3].split(",")
shared.mkdir(exist_ok=True)
has_restarted = (shared / address).exists()
(shared / address).touch()
serves_from = time.monotonic() + (12 if "slow-recovery" in habits and has_restarted else 0)
is_leader = threading.Event()
one_at_a_time = threading.Lock()
requests = itertools.count()
requests_by_key: dict[str, Iterator[int]] = defaultdict(itertools.count)


def campaign() -> None:
    with (shared / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if "slow-election" in habits and (shared / "leader").exists():
            time.sleep(7)
        (shared / "leader").write_text(address)
        is_leader.set()
        threading.Event().wait()


def execute(method: str, key: str, body: bytes) -> tuple[int, bytes]:
    file = shared / f"key{key}"
    if method == "PUT":
        new = shared / f"new-{address}-{next(requests)}"
        new.write_bytes(body)
        new.replace(file)
        return 200, b""
    return (200, b'{"value": %s}' % file.read_bytes()) if file.exists() else (404, b"")


def respond(method: str, key: str, body: bytes) -> tuple[int, bytes]:
    if not key.isdigit():
        return 404, b"no such path"
    if time.monotonic() < serves_from:
        return 307, b""
    if not is_leader.is_set() and "leaderless" not in habits:
        if "forwards" in habits:
            execute(method, key, body)
        return 307, b""
    if "refuses-half" in habits and next(requests_by_key[key]) % 2:
        return 307, b""
    time.sleep(0.3 if "slow" in habits else 0.005)
    with one_at_a_time:
        time.sleep(0.02 if "serial" in habits else 0)
        return execute(method, key, body)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        request = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, body = respond(self.command, self.path[1:], request)
        self.send_response(status)
        self.send_header("Location", f"http://leader:7000{self.path}")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_PUT = do_GET


threading.Thread(target=campaign, daemon=True).start()
is_leader.wait(0.1)
ThreadingHTTPServer.request_queue_size = 512
ThreadingHTTPServer((address, 7000), Handler).serve_forever()
