#!/usr/bin/env python3
"""Cuts the history of a stored run down to a few operations with the same finding.

Usage: cut.py RUN_DIRECTORY [VIOLATION] > NAME.jsonl

VIOLATION is a position in the list `violations` of results.json, 0 by default. `harness` must be on the PATH.
README.md explains why a cut cannot create a finding.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

Event = dict[str, Any]
# The invocation, the events of a subscription, and the completion if there is one.
Operation = list[Event]
# The key of an object, and a value in it. Operations depend on each other through these pairs.
Item = tuple[str, str]

ANY_VALUE = "any"
UPDATES = {"write", "w", "append", "add", "broadcast"}
READS = {"read", "r", "generate", "echo"}


def items(key: Any, value: Any) -> Iterator[Item]:
    for element in value if isinstance(value, list) else [value]:
        yield str(key), json.dumps(element)


def dependencies(operation: Operation, model: str) -> tuple[set[Item], set[Item]]:
    """Returns the items that an operation provides, and the items that it needs from other operations."""
    call, last = operation[0], operation[-1]
    f, key, argument = call["f"], call.get("key"), call["value"]
    result = last.get("value") if last["type"] == "ok" else None
    provided: set[Item] = set()
    needed: set[Item] = {(str(key), ANY_VALUE)}
    if f == "watch":
        for event in operation[1:]:
            changed = event.get("key", key)
            needed |= {(str(changed), ANY_VALUE), *items(changed, [event.get("value"), event.get("previous")])}
    elif f == "txn" and model != "kafka":
        for step, step_key, value in result or argument:
            (needed if step in READS else provided).update(items(step_key, value))
            needed.add((str(step_key), ANY_VALUE))
    elif f in READS:
        needed.update(items(key, result))
    elif f in UPDATES and "counter" not in model:
        provided.update(items(key, argument))
    elif f == "propose":
        provided.update(items(key, argument))
        needed.update(items(key, result))
    elif f == "cas":
        needed.update(items(key, argument[0]))
        provided.update(items(key, argument[1]))
    elif f == "enqueue" or f == "dequeue" and last["type"] in ("ok", "fail"):
        # An element stays or goes together with all its deliveries.
        if (element := argument if f == "enqueue" else result) is not None:
            provided.update(items(key, element))
            needed.update(provided)
    elif result != [["poll", {}]]:
        # No value identifies the effect, so every operation on the object may depend on it. Empty polls have none.
        provided.add((str(key), ANY_VALUE))
    return provided, needed


class History:
    """The lines of history.jsonl. Operations are identified by the index of their invocation."""

    def __init__(self, path: Path) -> None:
        self.header, *lines = path.read_text().splitlines(keepends=True)
        self.length = len(lines)
        self.notes: list[Event] = []
        self.operations: dict[int, Operation] = {}
        pending: dict[int, Operation] = {}
        for event in map(json.loads, lines):
            if isinstance(event["process"], str):
                self.notes.append(event)
                continue
            if event["type"] == "invoke":
                pending[event["process"]] = self.operations[event["index"]] = []
            pending[event["process"]].append(event)
        self.model: str = json.loads(self.header)["model"]

    def excerpt(self, operations: Iterable[int], notes: list[Event], end: int) -> str:
        """Returns the operations, all that they depend on, and the notes, before the index `end`."""
        visible = {
            index: [event for event in operation if event["index"] < end]
            for index, operation in self.operations.items()
            if index < end
        }
        providers: dict[Item, list[int]] = defaultdict(list)
        needs: dict[int, set[Item]] = {}
        for index, operation in visible.items():
            provided, needs[index] = dependencies(operation, self.model)
            for item in provided:
                providers[item].append(index)
        kept: set[int] = set()
        queue = [index for index in operations if index < end]
        while queue:
            kept.add(index := queue.pop())
            for item in needs[index]:
                queue += providers.pop(item, [])
        events = notes + [event for index in kept for event in visible[index]]
        events = sorted((event for event in events if event["index"] < end), key=lambda event: event["index"])
        lines = (json.dumps(event, separators=(",", ":"), ensure_ascii=False) for event in events)
        return self.header + "".join(line + "\n" for line in lines)

    def drop_read_steps(self, exceptions: list[int]) -> None:
        """Keeps only the writes of other transactions, whose reads would depend on most of the history."""
        for index, operation in self.operations.items():
            for event in operation:
                if event["f"] == "txn" and index not in exceptions and event.get("value"):
                    event["value"] = [step for step in event["value"] if step[0] not in READS]

    def samples(self) -> list[int]:
        """Returns the last success and the last failure of each node in each phase."""
        phases = [note["index"] for note in self.notes if note["f"] == "phase"]
        last = {
            (sum(start < index for start in phases), operation[0].get("node"), operation[-1]["type"] == "ok"): index
            for index, operation in self.operations.items()
        }
        return list(last.values())


def finding(results: Event, position: int = 0) -> tuple[str, str]:
    """Returns the code and sentence of a violation, or of the verdict if there is none."""
    reason = results["violations"][position] if results["violations"] else results["reason"]
    return reason["code"], reason["sentence"]


def check(text: str) -> tuple[str, str] | None:
    """Returns the finding of a history, or None if the history is refused."""
    command = ["harness", "check", "-", "--format", "json"]
    output = subprocess.run(command, input=text, capture_output=True, text=True, check=False)
    return finding(json.loads(output.stdout)) if output.returncode in (0, 1, 2) else None


def minimise(candidates: list[int], suffices: Callable[[list[int]], bool]) -> list[int]:
    """Removes ever smaller chunks of the candidates while the rest suffices."""
    size = len(candidates)
    while size > 0:
        for start in reversed(range(0, len(candidates), size)):
            rest = candidates[:start] + candidates[start + size :]
            if suffices(rest):
                candidates = rest
        size = min(size, len(candidates)) // 2
    return candidates


def cut(run: Path, position: int) -> str:
    history = History(run / "history.jsonl")
    results = json.loads((run / "results.json").read_text())
    expected = finding(results, position)
    candidates = list(history.operations)
    if results["violations"]:
        violation = results["violations"][position]
        required = [operation["index"] for operation in violation["core"]]
        history.drop_read_steps(required)
        notes = [note for note in history.notes if note["f"] == "phase"]
        calls = {index: operation[0] for index, operation in history.operations.items()}
        candidates = [i for i, call in calls.items() if call["f"] == "watch" or call.get("key") == violation["key"]]
    else:
        required, notes = history.samples(), history.notes

    def suffices(operations: list[int], end: int = history.length) -> bool:
        return check(history.excerpt(required + operations, notes, end)) == expected

    operations = minimise(candidates, suffices)
    if not suffices(operations):
        sys.exit(f"error: no excerpt of {run} has the finding {expected}; choose another violation")
    too_short, end = max(required, default=0), history.length
    while results["violations"] and end - too_short > 1:
        middle = (too_short + end) // 2
        too_short, end = (too_short, middle) if suffices(operations, middle) else (middle, end)
    return history.excerpt(required + operations, notes, end)


if __name__ == "__main__":
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    sys.stdout.write(cut(Path(sys.argv[1]), int(sys.argv[2]) if len(sys.argv) == 3 else 0))
