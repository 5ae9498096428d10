"""A client program with its own registers, which refuses all operations in the first second of the final phase."""

import json
import sys
import time
from typing import Any

sys.stdin.readline()
print('{"ready": true}', flush=True)
registers: dict[int, Any] = {}
response: dict[str, Any]
election_end: float | None = None
for line in sys.stdin:
    operation = json.loads(line)
    if operation["phase"] == "final" and election_end is None:
        election_end = time.monotonic() + 1
    if election_end is not None and time.monotonic() < election_end:
        response = {"type": "fail", "error": "no leader"}
    else:
        if operation["f"] == "write":
            registers[operation["key"]] = operation["value"]
        response = {"type": "ok", "value": registers.get(operation["key"])}
    print(json.dumps({"id": operation["id"], **response}), flush=True)
