#!/usr/bin/env python3
"""Prints the cost of a step for fixed step files, and compares builds of the harness.

The cost includes the start of the nodes in each round. Needs Go, Java, and `perf` with the right to watch all processes.
"""

import argparse
import os
import re
import shutil
import subprocess
import tempfile
import tomllib
from collections import Counter
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

import perf_events
from mutants import HERE, ROOT

NETWORKS = ("switch", "proxy")
TEST_SUBJECTS = ROOT / "harness/tests/subjects"


@dataclass(frozen=True)
class Subject:
    system: str | Path
    # A file in `cost/`. Its `reliability` sets the number of rounds.
    steps: str
    # A key of the table `build` in `planted.toml`.
    build: str | None = None


SUBJECTS = {
    "paxos": Subject("paxos", "decree.json"),
    "go-raft": Subject(TEST_SUBJECTS / "raft/raft.toml", "log.json", "raft"),
    "python-raft": Subject(ROOT / "docs/examples/raft.toml", "log.json"),
    "java-paxos": Subject(TEST_SUBJECTS / "java/paxos.toml", "roles.json", "java"),
}


@dataclass
class Cost:
    """The sums of several runs."""

    rounds: int = 0
    steps: int = 0
    elapsed_s: float = 0
    events: Counter[tuple[perf_events.Event, perf_events.Side]] = field(default_factory=Counter)

    def per_step(self, event: perf_events.Event) -> list[float]:
        return [self.events[event, side] / self.steps for side in perf_events.Side]


def prepare(subject: Subject, work: Path) -> list[str]:
    """Builds the subject, and returns its arguments for `harness test`."""
    if not subject.build:
        return [str(subject.system)]
    command = tomllib.loads((HERE / "planted.toml").read_text())["build"][subject.build]
    subprocess.run([word.format(build=work) for word in command.split()], cwd=Path(subject.system).parent, check=True)
    return [str(subject.system), f"--set=build={work}"]


def measure(command: list[str], events: list[perf_events.Event], cost: Cost) -> None:
    """Adds the rounds of one run, except the first and the last, which also have the work that a run does once."""
    with tempfile.TemporaryDirectory() as store:
        data = Path(store, "perf.data")
        output = perf_events.record([*command, "-vv", f"--store={store}"], events, data)
        log = Path(store, "latest/harness.log")
        lines = log.read_text().splitlines() if log.exists() else []
        starts = [index for index, line in enumerate(lines) if re.search(r": round \d+ had \d+ steps$", line)][1:]
        if len(starts) < 2:
            raise SystemExit(f"error: `{' '.join(command)}` has not played three rounds:\n{output}")
        begin, end = (datetime.fromisoformat(lines[starts[it]].split()[0]).timestamp() for it in (0, -1))
        cost.rounds += len(starts) - 1
        cost.steps += sum("::record: step " in line for line in lines[starts[0] : starts[-1]])
        cost.elapsed_s += end - begin
        cost.events += perf_events.count(data, begin, end)


def compare(name: str, commands: list[list[str]], runs: int) -> None:
    """The programs take turns, so that other load affects them alike. Counting slows a run, so it has a separate run."""
    times = [Cost() for _ in commands]
    for _ in range(runs):
        for command, time in zip(commands, times, strict=True):
            measure(command, [perf_events.TIME_NS], time)
    for number, (command, time) in enumerate(zip(commands, times, strict=True), 1):
        counts = Cost()
        measure(command, [perf_events.CALLS, perf_events.SWITCHES], counts)
        time_ns = time.per_step(perf_events.TIME_NS)
        print(
            f"{name:19}{number:8}{time.steps / time.rounds:8.0f}",
            *(f"{ns / 1000:7.0f}" for ns in time_ns),
            *(f"{calls:7.0f}" for calls in counts.per_step(perf_events.CALLS)),
            f"{sum(counts.per_step(perf_events.SWITCHES)):9.0f}{time.elapsed_s / time.steps * 1e6:9.0f}",
            f"{1e9 / sum(time_ns):11.0f}{sum(times[0].per_step(perf_events.TIME_NS)) / sum(time_ns):8.2f}",
            flush=True,
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="+", metavar="HARNESS", help="optimised builds; the first is the baseline")
    parser.add_argument("--filter", default="", help="a regular expression for rows, such as go-raft/switch")
    parser.add_argument("--runs", type=int, default=1, help="the number of timed runs for each row")
    parser.add_argument("--search", type=int, metavar="ROUNDS", help="measure a search instead of the step files")
    parser.add_argument("--unpinned", action="store_true", help="use all processors, unlike the clusters of a search")
    arguments = parser.parse_args()
    for program in ["perf", *arguments.programs]:
        if not shutil.which(program):
            parser.error(f"cannot find the program {program}")
    rows = [(name, net) for name in SUBJECTS for net in NETWORKS if re.search(arguments.filter, f"{name}/{net}")]
    if not rows or arguments.runs < 1:
        parser.error(f"nothing to measure; --runs must be positive, and the subjects are {', '.join(SUBJECTS)}")
    if not arguments.unpinned:
        os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    print("                             steps/    processor µs    system calls   context  elapsed      steps/")
    print("subject             program   round harness   nodes harness   nodes  switches       µs processor s  factor")
    with tempfile.TemporaryDirectory() as work:
        systems = {name: prepare(SUBJECTS[name], Path(work)) for name in dict(rows)}
        for name, network in rows:
            options = ["test", *systems[name], f"--network={network}", "--jobs=1", "--seed=1", "--no-shrink"]
            if arguments.search:
                options += ["--steps=only", "--time-limit=1h", f"--round-limit={arguments.search + 2}"]
            else:
                options += [f"--schedule={HERE / 'cost' / SUBJECTS[name].steps}"]
            compare(f"{name}/{network}", [[program, *options] for program in arguments.programs], arguments.runs)


if __name__ == "__main__":
    main()
