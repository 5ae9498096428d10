#!/usr/bin/env python3
"""Prints the length of long findings on simulated nodes, after 20, 60 and 200 replays."""

import argparse
import random
import re
import statistics
import tempfile
from dataclasses import replace
from pathlib import Path

from runners import DEEP_SETS, Job, Shrinking, Shrunk, Simulated

MARKS = (20, 60, 200)
TARGET_MARK = MARKS.index(60)
# Without these plans, which aim at one bug each, the findings are long.
AIMED_PLANS = ("sequence", "script", "crossing")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("set", choices=("planted", *DEEP_SETS), help="the set of bugs")
    parser.add_argument("filter", nargs="?", default="", help="a regular expression for the names of the bugs")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="the seed of the first run")
    parser.add_argument("--sample", type=int, help="draw this many bugs")
    parser.add_argument("--rounds", type=int, default=60, help="the limit of each search")
    parser.add_argument("--least", type=int, default=100, help="the fewest steps of a finding that is measured")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as work:
        runner = Simulated(Path(work))
        logs = [bug for bug in runner.planted(arguments.set) if bug.startswith(("logs/", "raft/"))]
        bugs = [bug for bug in logs if re.search(arguments.filter, bug)]
        if arguments.sample:
            bugs = sorted(random.Random(arguments.seed).sample(bugs, min(arguments.sample, len(bugs))))
        print(f"seeds from {arguments.seed}")
        shrinking = Shrinking(MARKS, arguments.least)
        jobs = [
            Job(bug, seed, arguments.rounds, left_out=AIMED_PLANS, shrinking=shrinking)
            for seed, bug in enumerate(bugs, arguments.seed)
        ]
        found = [(job, it.shrunk) for job, it in zip(jobs, runner.run(jobs), strict=True) if it.shrunk]
        aimed = [replace(job, left_out=(), shrinking=Shrinking(MARKS, 0)) for job, _ in found]
        rows = [
            (str(job.bug), shrunk, min(it.lengths[-1] for it in (shrunk, other.shrunk) if it))
            for (job, shrunk), other in zip(found, runner.run(aimed), strict=True)
        ]
    if not rows:
        parser.error("no finding is long enough; choose more bugs, or lower --least")
    print_rows(rows)


def print_rows(rows: list[tuple[str, Shrunk, int]]) -> None:
    """Each row has a bug, its long finding, and its proof: the shorter result of that finding and of an aimed search."""
    print(f"{'bug':52} found", *(f"{mark:5}" for mark in MARKS), "proof")
    for bug, shrunk, proof in rows:
        flaws = ["does not replay"] * (not shrunk.replays) + ["has larger fills"] * shrunk.has_larger_fills
        print(f"{bug:52}", *(f"{it:5}" for it in (shrunk.found, *shrunk.lengths, proof)), *flaws)
    columns = zip(*((shrunk.found, *shrunk.lengths, proof) for _, shrunk, proof in rows), strict=True)
    print(f"{'median':52}", *(f"{statistics.median(column):5.0f}" for column in columns))
    reached = sum(shrunk.replays and shrunk.lengths[TARGET_MARK] <= 2 * proof for _, shrunk, proof in rows)
    print(f"{reached} of {len(rows)} have at most twice the steps of their proof after {MARKS[TARGET_MARK]} replays")


if __name__ == "__main__":
    main()
