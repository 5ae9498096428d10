#!/usr/bin/env python3
"""Prints the share of a set of bugs that the search finds after 30, 100 and 300 rounds."""

import argparse
import random
import re
import sys
import tempfile
from collections import Counter, defaultdict
from dataclasses import replace
from pathlib import Path

from mutants import Mutant, read_list
from runners import DEEP_SETS, Bug, Job, Real, Result, Simulated
from thresholds import print_errors, print_thresholds

SETS = ("tuning", "held-out", "surplus", "styles", "stalls", "crashes", "tutorials", "planted", *DEEP_SETS)
MARKS = (30, 100, 300)
# The work of each run in a comparison of parts: about 100 rounds of a log.
COMPARED_STEPS = 15_000

Runs = list[tuple[Job, Result]]


def run(runner: Real | Simulated, jobs: list[Job]) -> Runs:
    runs = []
    for job, result in zip(jobs, runner.run(jobs), strict=True):
        runs.append((job, result))
        if isinstance(runner, Real):
            word = "found" if result.is_found else "MISSED"
            print(f"{word:6} in {result.rounds:3} rounds, seed {job.seed}: {job.bug}", file=sys.stderr, flush=True)
    return runs


def sample(bugs: list[Bug], size: int, rng: random.Random) -> list[Bug]:
    names = {bug: str(replace(bug, style="") if isinstance(bug, Mutant) else bug) for bug in bugs}
    programs = defaultdict(list)
    for name in sorted(set(names.values())):
        programs[name.split("/")[0]].append(name)
    drawn = {name for own in programs.values() for name in rng.sample(own, min(size, len(own)))}
    return [bug for bug in bugs if names[bug] in drawn]


def count_finds(runs: Runs, rounds: int = sys.maxsize) -> int:
    return sum(result.is_found and result.rounds <= rounds for _, result in runs)


def group(runs: Runs, depth: int) -> dict[str, Runs]:
    """Groups by the first parts of the bugs' names."""
    groups = defaultdict(list)
    for job, result in runs:
        groups["/".join(str(job.bug).split("/")[:depth])].append((job, result))
    return groups


def print_shares(runs: Runs, limit: int) -> None:
    marks = sorted({limit, *(mark for mark in MARKS if mark < limit)})
    print(f"{'subject':28} runs", *(f"{mark:6} rounds" for mark in marks))
    has_styles = str(runs[0][0].bug).count("/") > 1
    for name, rows in (group(runs, 1 + has_styles) | group(runs, 1) | {"all": runs}).items():
        counts = (count_finds(rows, mark) for mark in marks)
        print(f"{name:28} {len(rows):4}", *(f"{count:6} {count / len(rows):6.1%}" for count in counts))


def print_findings(runs: Runs) -> None:
    for finding, count in Counter(result.finding for _, result in runs if result.finding).items():
        print(f"{count} found by a {finding}")


def print_misses(runs: Runs) -> None:
    for name, rows in group(runs, sys.maxsize).items():
        if count_finds(rows) < len(rows):
            print(f"found in {count_finds(rows)} of {len(rows)} runs: {name}")


def compare_parts(runner: Simulated, jobs: list[Job], parts: list[str]) -> None:
    """Leaves out one part after another, at equal work. Also names the bugs that lose half of their runs."""
    jobs = [replace(job, rounds=sys.maxsize, steps=COMPARED_STEPS) for job in jobs]
    whole = run(runner, jobs)
    print(f"{'with all parts':36} {count_finds(whole):5} of {len(whole)}")
    finds = {name: count_finds(rows) for name, rows in group(whole, sys.maxsize).items()}
    for part in parts:
        runs = run(runner, [replace(job, left_out=tuple(part.split("+"))) for job in jobs])
        print(f"without {part:28} {count_finds(runs) - count_finds(whole):+5}", flush=True)
        for name, rows in group(runs, sys.maxsize).items():
            if 2 * (finds[name] - count_finds(rows)) > len(rows) > 1:
                print(f"    {count_finds(rows)} instead of {finds[name]}: {name}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="The variable HARNESS names the program.")
    parser.add_argument("set", choices=SETS, help="the set of bugs")
    parser.add_argument("filter", nargs="?", default="", help="a regular expression for the names of the bugs")
    parser.add_argument("--rounds", type=int, default=MARKS[-1], help="the limit of each run")
    parser.add_argument("--runs", type=int, default=1, help="the number of runs for each bug")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="the seed of the first run")
    parser.add_argument("--sample", type=int, help="draw this many bugs of each program, the same in all styles")
    parser.add_argument("--agreement", action="store_true", help="compare the replicas of a deep bug")
    parser.add_argument("--simulated", action="store_true", help="simulate the nodes, which is much faster")
    parser.add_argument("--without", nargs="+", metavar="PART", help="simulate the search without each of these parts")
    arguments = parser.parse_args()
    if arguments.set == "tutorials" and (arguments.simulated or arguments.without):
        parser.error("the set tutorials runs only on real processes; leave out --simulated and --without")
    if arguments.agreement and not arguments.set.startswith("deep"):
        parser.error("only the program of the deep bugs prints its state; leave out --agreement")
    with tempfile.TemporaryDirectory() as work:
        runner = Simulated(Path(work)) if arguments.simulated or arguments.without else Real(Path(work))
        bugs: list[Bug] = [mutant for mutant in read_list() if mutant.set == arguments.set]
        bugs = [bug for bug in bugs or runner.planted(arguments.set) if re.search(arguments.filter, str(bug))]
        if arguments.sample:
            bugs = sample(bugs, arguments.sample, random.Random(arguments.seed))
        seeded = enumerate(bugs * arguments.runs, arguments.seed)
        jobs = [Job(bug, seed, arguments.rounds, arguments.agreement) for seed, bug in seeded]
        if not jobs:
            parser.error(f"no bug in the set {arguments.set} matches the filter")
        print(f"seeds from {arguments.seed}")
        if isinstance(runner, Simulated) and arguments.without:
            compare_parts(runner, jobs, arguments.without)
        else:
            runs = run(runner, jobs)
            print_shares(runs, arguments.rounds)
            print_findings(runs)
            print_misses(runs)
            print_thresholds(runs)
            print_errors(runs)


if __name__ == "__main__":
    main()
