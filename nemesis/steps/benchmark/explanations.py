#!/usr/bin/env python3
"""Prints the explanation of each bug's finding on simulated nodes, for a reader to compare with the bug."""

import argparse
import json
import random
import re
import tempfile
from collections import Counter
from pathlib import Path

from mutants import PROTOCOLS, read_list
from runners import DEEP_SETS, Bug, Job, Simulated

MUTANT_SETS = ("held-out", "tuning", "surplus", "styles")


def choose(runner: Simulated, name: str, sample: int | None, seed: int) -> list[Bug]:
    """A sample of mutants has equally many of each protocol."""
    groups: list[list[Bug]]
    if name in MUTANT_SETS:
        groups = [[it for it in read_list() if (it.set, it.protocol) == (name, own)] for own in sorted(PROTOCOLS)]
    else:
        groups = [list(runner.planted(name))]
    draw = random.Random(seed).sample
    return [bug for it in groups for bug in (draw(it, min(len(it), sample // len(groups))) if sample else it)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("set", choices=(*MUTANT_SETS, "planted", *DEEP_SETS), help="the set of bugs")
    parser.add_argument("filter", nargs="?", default="", help="a regular expression for the names of the bugs")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="the seed of the sample and the runs")
    parser.add_argument("--sample", type=int, help="draw this many bugs, before the filter")
    parser.add_argument("--rounds", type=int, default=300, help="the limit of each search")
    parser.add_argument("--keep", type=Path, help="a file that keeps the findings, so that a later run need not search")
    arguments = parser.parse_args()
    kept = json.loads(arguments.keep.read_text()) if arguments.keep and arguments.keep.exists() else {}
    rules: Counter[str] = Counter()
    with tempfile.TemporaryDirectory() as work:
        runner = Simulated(Path(work))
        bugs = choose(runner, arguments.set, arguments.sample, arguments.seed)
        bugs = [it for it in bugs if re.search(arguments.filter, str(it)) and kept.get(str(it), True)]
        print(f"seed {arguments.seed}")
        jobs = [Job(it, arguments.seed, arguments.rounds, explains=True, kept=kept.get(str(it))) for it in bugs]
        for bug, result in zip(bugs, runner.run(jobs), strict=True):
            kept[str(bug)] = result.trace and (kept.get(str(bug)) or {"rounds": result.rounds, "trace": result.trace})
            explanation = (result.trace or {}).get("explanation") or {}
            rule = explanation.get("rule", "silent" if result.trace else "not found")
            rules[rule] += 1
            print(f"{bug}\n    {rule}: {explanation.get('text', '')}", flush=True)
    if arguments.keep:
        arguments.keep.write_text(json.dumps(kept))
    print(*(f"{count} {rule}" for rule, count in rules.most_common()), sep=", ")


if __name__ == "__main__":
    main()
