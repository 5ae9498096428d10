"""A correct server with one object of each kind, and no keys. Usage: keyless.py IP [STATE_FILE]

A request is GET /OBJECT/FUNCTION/JSON. Without a state file, a restart loses everything.
"""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any
from urllib.parse import unquote

FILE = sys.argv[2] if len(sys.argv) > 2 else None
state: dict[str, Any] = {"decree": None, "cas-register": None, "lock": None, "counter": 0, "append": [], "queue": []}


def execute(name: str, function: str, argument: Any) -> tuple[int, Any]:
    """Returns the status and the result."""
    value = state[name]
    if function in ("propose", "acquire") and value is None or function == "write":
        state[name] = argument
    elif function == "cas" and value == argument[0]:
        state[name] = argument[1]
    elif function == "release" and value == argument:
        state[name] = None
    elif function in ("cas", "acquire", "release"):
        return 409, None
    elif function == "add":
        state[name] += argument
    elif function in ("append", "enqueue"):
        value.append(argument)
    elif function == "dequeue":
        return 200, value.pop(0) if value else None
    return 200, state[name]


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        _, name, function, argument = self.path.split("/")
        status, result = execute(name, function, json.loads(unquote(argument)))
        if FILE:
            with open(FILE + ".new", "w") as new:
                json.dump(state, new)
            os.replace(FILE + ".new", FILE)
        body = json.dumps({"value": result}).encode()
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if FILE and os.path.exists(FILE):
    with open(FILE) as saved:
        state = json.load(saved)
HTTPServer((sys.argv[1], 7000), Handler).serve_forever()
