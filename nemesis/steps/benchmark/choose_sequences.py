#!/usr/bin/env python3
"""Prints the list of sequences for replicated logs: the starting sequences, and variants that expose further bugs."""

import argparse
import json
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from mutants import HERE, find_mutation, read_list
from runners import Simulated

STARTS = HERE / "starting_sequences.txt"

# A mutant has the weight 1.
PLANTED_STYLES = {"ticks": 4, "multi-paxos": 4, "textbook": 2, "loop": 2, "deadlines": 1.5, "serves-late": 1}


def targets(runner: Simulated) -> Iterator[dict[str, object]]:
    for mutant in read_list():
        if mutant.set in ("tuning", "surplus") and mutant.protocol == "raft":
            yield {"subject": runner.subject(mutant), "name": find_mutation(mutant)[1].place, "weight": 1}
    for bug in runner.planted("planted"):
        kind, style, name = bug.split("/", 2)
        if kind == "logs" and style in PLANTED_STYLES:
            yield {"subject": bug, "name": name, "weight": PLANTED_STYLES[style]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("attempts", type=int, help="the number of attempts to find a better sequence")
    parser.add_argument("--seed", type=int, required=True)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as work:
        runner = Simulated(Path(work))
        request = json.dumps(vars(arguments) | {"list": STARTS.read_text(), "targets": list(targets(runner))})
        sequences = subprocess.check_output([runner.program, "choose"], input=request, text=True)
    print(f"# Generated from {STARTS.name}; do not edit. Command: choose_sequences.py {arguments.attempts} --seed {arguments.seed}")
    print(sequences, end="")


if __name__ == "__main__":
    main()
