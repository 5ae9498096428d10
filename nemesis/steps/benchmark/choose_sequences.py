#!/usr/bin/env python3
"""Improves the list of sequences for replicated logs, on planted bugs and on the mutants that are not held out."""

import argparse
import json
import random
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from mutants import HERE, find_mutation, read_list
from runners import Simulated

LIST = HERE.parent / "src/search/log/plans/sequence/list.txt"
HEADER = "# Chosen with benchmark/choose_sequences.py. Each line has the moves of a round.\n"

# A mutant has the weight 1 in the style in which it is proven harmful. It may be harmful in these styles too.
FURTHER_STYLES = {"datagrams": 0.25, "queues": 0.25, "connections": 0.25}
PLANTED_STYLES = {"ticks": 4, "multi-paxos": 4, "textbook": 2, "loop": 2, "deadlines": 1.5, "serves-late": 1}


def targets(runner: Simulated) -> Iterator[dict[str, object]]:
    for mutant in read_list():
        if mutant.set != "held-out" and mutant.protocol == "raft":
            mutation = find_mutation(mutant)[1]
            for style, weight in (FURTHER_STYLES | {mutant.style: 1}).items():
                subject = runner.subject(replace(mutant, style=style))
                yield {"subject": subject, "name": mutation.place, "weight": weight}
    for bug in runner.planted("planted"):
        kind, style, name = bug.split("/")
        if kind == "logs" and style in PLANTED_STYLES:
            yield {"subject": bug, "name": name, "weight": PLANTED_STYLES[style]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("attempts", type=int, help="the number of attempts to find a better sequence")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as work:
        runner = Simulated(Path(work))
        request = json.dumps(vars(arguments) | {"list": LIST.read_text(), "targets": list(targets(runner))})
        LIST.write_text(HEADER + subprocess.check_output([runner.program, "choose"], input=request, text=True))


if __name__ == "__main__":
    main()
