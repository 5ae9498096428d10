#!/usr/bin/env python3
"""A compare-and-set register, for `harness check FILE --model docs/examples/cas_model.py`."""
import json
import sys
from typing import Any


def step(state: Any, request: Any) -> list[Any]:
    f, argument = request["f"], request["input"]
    if f == "read":
        return [state] if request.get("output", state) == state else []
    if f == "write":
        return [argument]
    if f == "cas":
        return [argument[1]] if state == argument[0] else []
    raise ValueError(f"unknown function {f}")


for line in sys.stdin:
    request = json.loads(line)
    if request["type"] == "init":
        print(json.dumps({"state": None, "read_only": ["read"]}), flush=True)
    else:
        print(json.dumps({"states": step(request["state"], request)}), flush=True)
