"""A one-node store over HTTP. Usage: store.py ADDRESS MODE

In the mode `keyed`, the response to a read names the key. In the mode `async`, the first value of a key stays.
"""

import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

address, mode = sys.argv[1:]
cells: dict[str, int] = {}


class Handler(BaseHTTPRequestHandler):
    def reply(self, document: object) -> None:
        body = json.dumps(document).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, format: str, *args: object) -> None:
        pass

    def do_GET(self) -> None:
        key = self.path[1:]
        self.reply({key if mode == "keyed" else "value": cells.get(key)})

    def do_POST(self) -> None:
        key, value = self.path[1:], json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if mode == "async":
            cells.setdefault(key, value)
        else:
            cells[key] = value
        self.reply({"started": True})


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer((address, 7000), Handler).serve_forever()
