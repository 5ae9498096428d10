"""Samples the kernel's events of one run with `perf`, and splits them into the harness and the nodes."""

import re
import subprocess
import time
from collections import Counter
from dataclasses import dataclass
from enum import Enum
from pathlib import Path


@dataclass(frozen=True)
class Event:
    name: str
    # The events for each sample. It is the same for all events of a run.
    period: int


TIME_NS = Event("cpu-clock", 250_000)
CALLS = Event("raw_syscalls:sys_enter", 13)
SWITCHES = Event("context-switches", CALLS.period)
EVENTS = {event.name: event for event in (TIME_NS, CALLS, SWITCHES)}


class Side(Enum):
    """A child of the harness, such as a tracer, belongs to the harness until it executes a program."""

    HARNESS = 0
    NODES = 1


def record(command: list[str], events: list[Event], data: Path) -> str:
    """Returns the output of the command.

    The samples cover the whole machine, because a timer for each thread would make context switches much slower.
    """
    perf = ["perf", "record", "--all-cpus", "--no-buildid", "--no-bpf-event", "--synth=no", "--clockid=monotonic"]
    perf += ["--mmap-pages=8M", f"--output={data}", f"--count={events[0].period}", "--no-period"]
    perf += [f"--event={event.name}" for event in events]
    shell = ["sh", "-c", 'echo $$ >"$0" && exec "$@" 2>&1', str(data.with_suffix(".pid"))]
    run = subprocess.run([*perf, "--", *shell, *command], capture_output=True, text=True, check=False)
    return run.stdout + run.stderr


def count(data: Path, begin: float, end: float) -> Counter[tuple[Event, Side]]:
    """Estimates the events between two Unix times."""
    harness = int(data.with_suffix(".pid").read_text())
    sides = {harness: Side.HARNESS}
    boot = time.time() - time.monotonic()
    counts: Counter[tuple[Event, Side]] = Counter()
    script = ["perf", "script", f"--input={data}", "--fields=pid,time,event", "--show-task-events", "--show-lost-events"]
    output = subprocess.check_output(script, text=True, errors="replace", stderr=subprocess.DEVNULL)
    for number, seconds, text in re.findall(r"^ *(-?\d+) +([\d.]+): +(.*)", output, re.MULTILINE):
        process = int(number)
        if text.startswith("PERF_RECORD_LOST"):
            raise SystemExit("error: perf has lost samples; measure on a machine with less load")
        if process not in sides:
            continue
        if child := re.match(r"PERF_RECORD_FORK\((\d+)", text):
            sides[int(child[1])] = sides[process]
        elif text.startswith("PERF_RECORD_COMM exec") and process != harness:
            sides[process] = Side.NODES
        elif (event := EVENTS.get(text.rstrip(": "))) and begin <= boot + float(seconds) < end:
            counts[event, sides[process]] += event.period
    return counts
