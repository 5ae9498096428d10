"""A key-value store over HTTP. The first node stores the values, and the other nodes forward requests to it.

Usage: mydb.py OWN_ADDRESS FIRST_NODE_ADDRESS DATA_DIRECTORY disk|memory
"""

import http.client
import json
import sqlite3
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

address, first, data, storage = sys.argv[1:]
db = sqlite3.connect(f"{data}/db" if storage == "disk" else ":memory:", check_same_thread=False)
db.executescript("PRAGMA journal_mode = WAL; CREATE TABLE IF NOT EXISTS kv (key PRIMARY KEY, value)")
lock = threading.Lock()


def execute(method: str, key: str, body: bytes) -> tuple[int, object]:
    with lock, db:
        if method == "PUT":
            db.execute("REPLACE INTO kv VALUES (?, ?)", (key, json.loads(body)["value"]))
        row = db.execute("SELECT value FROM kv WHERE key = ?", (key,)).fetchone()
    return (200, {"value": row[0]}) if row else (404, {"error": "no such key"})


def forward(method: str, key: str, body: bytes) -> tuple[int, object]:
    try:
        connection = http.client.HTTPConnection(first, 7000, timeout=0.5)
        connection.request(method, key, body)
        response = connection.getresponse()
        return response.status, json.load(response)
    except (OSError, ValueError, http.client.HTTPException) as error:
        return 504, {"error": str(error)}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, result = (execute if address == first else forward)(self.command, self.path, body)
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(result).encode())

    do_PUT = do_GET


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer((address, 7000), Handler).serve_forever()
