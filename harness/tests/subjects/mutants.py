#!/usr/bin/env python3
"""Measures how many mechanical bugs a default run finds.

Each mutant changes one line of a subject's protocol code: it flips a comparison, drops a condition, or drops an
assignment or a write to disk. A mutant is a known bug if its default run or a much longer run shows a violation.
The others are harmless, or only stop the progress.

With --classify or --stories, a simulation decides instead whether a mutant crashes, stalls or gives wrong answers.
"""

import argparse
import hashlib
import json
import os
import random
import re
import shlex
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
CLASSES = ("crash", "stall", "read-stall", "unsafe", "harmless")
# A simulation needs about a second of processor time, unless a node spins.
SIMULATION_SECONDS_MAX = 10


@dataclass(frozen=True)
class Subject:
    # Relative to this script.
    source: str
    build: str
    # The protocol code: from each first text up to the line with the second text.
    sections: tuple[tuple[str, str], ...]
    descriptor: str = "paxos.toml"
    # Patterns of the further files that the build needs.
    other_files: tuple[str, ...] = ()
    build_simulation: str = ""

    @property
    def path(self) -> Path:
        return HERE / self.source

    def files(self) -> list[Path]:
        return sorted({self.path, *(path for pattern in self.other_files for path in self.path.parent.glob(pattern))})


SUBJECTS = {
    "c": Subject(
        "c/paxos.c",
        "cc -o paxos paxos.c",
        (
            ("static void store", "/* Network */"),
            ("static void acceptor_receive", "/* Proposer and learner */"),
            ("static void start_ballot", "static void receive_request"),
        ),
        other_files=("simulation.c",),
        build_simulation="cc -O1 -o simulation simulation.c",
    ),
    "go": Subject(
        "go/paxos.go",
        "go build -o paxos paxos.go",
        (
            ("func (n *node) persistAndReply", "// offer drops"),
            ("func (n *node) phase", 'switch *bug {'),
            ("if p.Voted != 0 &&", "func (n *node) decision"),
        ),
    ),
    "raft": Subject(
        "raft/raft.go",
        "go build -o raft .",
        (
            ("n.storage, state, n.log = openStorage", "// now reads"),
            ("// Events", "n.reads = waiting"),
        ),
        descriptor="raft.toml",
        other_files=("*.go", "go.mod"),
        build_simulation="go build -ldflags=-w -tags simulation -o simulation .",
    ),
}

FLIPS = {"<": ["<=", ">"], "<=": ["<", ">"], ">": [">=", "<"], ">=": [">", "<"], "==": ["!="], "!=": ["=="]}
COMPARISON = re.compile(r"(?<= )(<=|>=|==|!=|<|>)(?= )")
# The conditions of C and Go, with the text before and after them.
CONDITION = re.compile(r"(.*?\bif \()(.*?)(\) (?:\{|[a-z].*;))$|(.*?\b(?:if|case) )(.*)( \{|:)$")
ASSIGNMENT = r"[\w.\[\]]+(?:, [\w.]+)* [+|]?= .*[^&,{]|[\w.]+\+\+;?"
WRITE = r".*\b(?:store|Sync|Encode|pwrite|saveState|saveEntry|saveAll)\(.*"
STATEMENT = re.compile(rf"\s*(?:{ASSIGNMENT}|{WRITE})$")
# The planted bugs are switched off, so their code does not run.
PLANTED = re.compile(r'has_bug\("|\*bug [=!]= ')


@dataclass(frozen=True)
class Mutant:
    line: int
    text: str
    original: str

    def __str__(self) -> str:
        return f"{self.line + 1}: {self.text.strip() or 'without ' + self.original.strip()}"


def operands(condition: str) -> list[tuple[int, int]]:
    """The spans of the parts that && and || join, outside parentheses."""
    spans, start, depth = [], 0, 0
    for token in re.finditer(r"[()]| && | \|\| ", condition):
        depth += {"(": 1, ")": -1}.get(token[0], 0)
        if depth == 0 and token[0] not in "()":
            spans.append((start, token.start()))
            start = token.end()
    return [*spans, (start, len(condition))]


def without_conditions(line: str) -> Iterator[str]:
    """The line with each part of its condition replaced by a constant that lets the other parts decide."""
    condition = CONDITION.match(line)
    if not condition or "<-" in line or re.match(r"\s*case [\w, ]+:$", line):
        return
    before, test, after = (part for part in condition.groups() if part is not None)
    spans = [(start, end) for start, end in operands(test) if not PLANTED.search(test[start:end])]
    for start, end in spans:
        is_alternative = test[end:].startswith(" || ") or test[:start].endswith(" || ")
        constants = ["true", "false"] if len(spans) == 1 else ["false" if is_alternative else "true"]
        yield from (before + test[:start] + constant + test[end:] + after for constant in constants)


def variants(line: str) -> Iterator[str]:
    """All mutations of one line."""
    if re.match(r"\s*(//|/\*|for |static |func |if \(has_bug)", line):
        return
    for match in COMPARISON.finditer(line):
        before, after = line[: match.start()], line[match.end() :]
        is_planted = before.endswith("*bug ") or re.search(r"!\([^)]*$", before) and PLANTED.search(after)
        if not is_planted and "check(" not in before:
            yield from (before + flip + after for flip in FLIPS[match[0]])
    yield from without_conditions(line)
    if STATEMENT.match(line):
        yield ""


def mutants(subject: Subject, lines: list[str]) -> list[Mutant]:
    found = []
    for first, last in subject.sections:
        start = next(number for number, line in enumerate(lines) if first in line)
        end = next(number for number in range(start, len(lines)) if last in lines[number])
        depth = 0  # Inside the block of a planted bug.
        for number in range(start, end):
            line = lines[number]
            if depth > 0 or re.match(r"\s*if \*bug == .*\{$", line):
                depth += line.count("{") - line.count("}")
            else:
                found += [Mutant(number, text, line) for text in dict.fromkeys(variants(line))]
    return found


@contextmanager
def built(subject: Subject, mutant: Mutant | None, command: str) -> Iterator[Path | None]:
    """A temporary directory with the mutant's program, or None if the mutant does not compile."""
    with tempfile.TemporaryDirectory() as directory:
        work = Path(directory)
        for path in subject.files():
            shutil.copy(path, work)
        if mutant:
            lines = subject.path.read_text().splitlines()
            lines[mutant.line] = mutant.text
            (work / subject.path.name).write_text("\n".join(lines) + "\n")
        build = subprocess.run(command.split(), cwd=work, capture_output=True, check=False)
        yield work if build.returncode == 0 else None


def run(subject: Subject, work: Path, options: list[str]) -> dict[str, Any]:
    """The results.json of a run, which is empty after an error."""
    shutil.rmtree(work / "store", ignore_errors=True)
    command = [os.environ.get("HARNESS", "harness"), "test", str(subject.path.with_name(subject.descriptor))]
    command += ["--set", f"build={work}", "--store", str(work / "store"), *options]
    subprocess.run(command, capture_output=True, check=False)
    try:
        return dict(json.loads((work / "store/latest/results.json").read_text()))
    except FileNotFoundError:
        return {}


def verdict(subject: Subject, work: Path, options: list[str]) -> str:
    """`violation`, or else the verdict of a run. A crash of the mutant is no violation."""
    results = run(subject, work, ["--no-shrink", "--fail-fast", *options])
    if results.get("violations"):
        return f"violation in round {results.get('stepped_rounds')}"
    return str(results.get("verdict", "error"))


def measure_violations(subject: Subject, chosen: list[Mutant], arguments: argparse.Namespace) -> None:
    def measure(seed: int, mutant: Mutant) -> tuple[str, str]:
        with built(subject, mutant, subject.build) as work:
            if not work:
                return "does not compile", ""
            options = ["--seed", str(seed), "--time-limit", str(arguments.short)]
            result = verdict(subject, work, options + arguments.options)
            kind = "found"
            if result == "valid" and arguments.long > 0:
                options = ["--seed", str(seed + 1_000_000), "--steps", "only", "--time-limit", str(arguments.long)]
                kind, result = "missed", verdict(subject, work, options + arguments.options)
            return kind if result.startswith("violation") else "no violation", result

    counts: Counter[str] = Counter()
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for mutant, (kind, result) in zip(chosen, pool.map(measure, count(arguments.seed), chosen), strict=True):
            counts[kind] += 1
            print(f"{kind:16} {result:24} {mutant}", flush=True)
    known = counts["found"] + counts["missed"]
    print(f"{counts['found']} of {known} known bugs found; {dict(counts)}", file=sys.stderr)


# The share of the simulation's trials that showed each class.
Classes = dict[str, float]


def describe(classes: Classes) -> str:
    return ", ".join(f"{name} {100 * share:.3g}%" for name, share in classes.items()) or "does not compile"


def simulate(subject: Subject, mutant: Mutant | None) -> Classes:
    with built(subject, mutant, subject.build_simulation) as work:
        if not work:
            return {}
        command = ["sh", "-c", f"ulimit -t {SIMULATION_SECONDS_MAX}; exec ./simulation"]
        simulation = subprocess.run(command, cwd=work, capture_output=True, check=False)
    if simulation.returncode != 0:
        # A node spins, or has an error that the simulation cannot catch, such as a stack overflow.
        return {"stall" if simulation.returncode == -signal.SIGKILL else "crash": 1}
    counts = json.loads(simulation.stdout)
    return {name: counts[name] / counts["trials"] for name in CLASSES if counts.get(name)} or {"harmless": 1}


def classify(subject: Subject, chosen: list[Mutant], arguments: argparse.Namespace) -> dict[Mutant, Classes]:
    """Simulates the mutants that the cache lacks. A change of the subject's files empties the cache."""
    digest = hashlib.sha256(b"".join(path.read_bytes() for path in subject.files())).hexdigest()
    cache = json.loads(arguments.cache.read_text()) if arguments.cache and arguments.cache.exists() else {}
    known: dict[str, Classes] = cache.get(digest, {})
    missing = [mutant for mutant in chosen if str(mutant) not in known]
    if missing and "harmless" not in (classes := simulate(subject, None)):
        sys.exit(f"the simulation of the unchanged {subject.source} must be harmless, but: {describe(classes)}")
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for mutant, classes in zip(missing, pool.map(lambda mutant: simulate(subject, mutant), missing), strict=True):
            known[str(mutant)] = classes
            if arguments.cache:
                arguments.cache.write_text(json.dumps({digest: known}, indent=1) + "\n")
    return {mutant: known[str(mutant)] for mutant in chosen}


@dataclass(frozen=True)
class Outcome:
    reason: str
    # The length of the story, if the run has one.
    steps: int | None = None
    same_replays: int = 0


def reason(results: dict[str, Any]) -> str:
    return str((results.get("reason") or {}).get("code") or results.get("verdict", "error"))


def find_story(subject: Subject, mutant: Mutant, seed: int, arguments: argparse.Namespace) -> Outcome:
    with built(subject, mutant, subject.build) as work:
        if not work:
            return Outcome("does not compile")
        results = run(subject, work, ["--seed", str(seed), "--time-limit", str(arguments.short), *arguments.options])
        story = results.get("steps") or {}
        if not (story.get("is_violation") or story.get("exit") or (story.get("progress_check") or {}).get("is_stall")):
            return Outcome(reason(results))
        file = shutil.copy(work / "store/latest/steps.json", work)
        replays = [reason(run(subject, work, ["--schedule", str(file)])) for _ in range(arguments.replays)]
        return Outcome(reason(results), len(story["steps"]), replays.count(reason(results)))


def measure_stories(subject: Subject, classes: dict[Mutant, Classes], arguments: argparse.Namespace) -> None:
    chosen = [mutant for mutant in classes if classes[mutant].keys() & arguments.stories]
    outcomes = {}
    with ThreadPoolExecutor(arguments.jobs) as pool:
        runs = pool.map(lambda mutant: find_story(subject, mutant, arguments.seed + mutant.line, arguments), chosen)
        for mutant, outcome in zip(chosen, runs, strict=True):
            outcomes[mutant] = outcome
            story = "no story" if outcome.steps is None else f"{outcome.steps} steps"
            if outcome.steps is not None and arguments.replays:
                story += f", {outcome.same_replays} replays"
            print(f"{story:22} {outcome.reason:28} {describe(classes[mutant]):40} {mutant}", flush=True)
    for name in arguments.stories:
        members = [outcome for mutant, outcome in outcomes.items() if name in classes[mutant]]
        lengths = [outcome.steps for outcome in members if outcome.steps is not None]
        summary = f"{name}: {len(lengths)} of {len(members)} with a story"
        if lengths:
            summary += f"; median {statistics.median(lengths):g} steps, at most {max(lengths)}"
        if replays := len(lengths) * arguments.replays:
            summary += f"; {sum(outcome.same_replays for outcome in members)} of {replays} replays with the same reason"
        print(summary, file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, epilog="HARNESS names the program.")
    parser.add_argument("subject", choices=SUBJECTS)
    parser.add_argument("--seed", type=int, default=1, help="seed of the sample, and base of the runs' seeds")
    parser.add_argument("--sample", type=int, help="test only this many mutants, drawn at random")
    parser.add_argument("--lines", type=int, nargs="+", help="test only the mutants of these lines")
    parser.add_argument("--short", type=int, default=60, help="seconds of the default run")
    parser.add_argument("--long", type=int, default=600, help="seconds of the long run, which has only stepped rounds")
    parser.add_argument("--jobs", type=int, default=1, help="mutants to test at the same time")
    parser.add_argument("--options", type=shlex.split, default=[], help="more options, as in --options='--rate 50'")
    parser.add_argument("--cache", type=Path, help="file that keeps the classes of the mutants")
    parser.add_argument("--replays", type=int, default=0, help="replays of each story")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--list", action="store_true", help="print the mutants, and run nothing")
    mode.add_argument("--classify", action="store_true", help="print the classes, and run only the simulation")
    mode.add_argument("--stories", nargs="+", choices=CLASSES, help="count the stories of the mutants in these classes")
    arguments = parser.parse_args()
    subject = SUBJECTS[arguments.subject]
    chosen = mutants(subject, subject.path.read_text().splitlines())
    if arguments.lines:
        chosen = [mutant for mutant in chosen if mutant.line + 1 in arguments.lines]
    if arguments.sample is not None:
        chosen = random.Random(arguments.seed).sample(chosen, min(arguments.sample, len(chosen)))
    if arguments.list:
        print(*chosen, sep="\n")
    elif not arguments.classify and not arguments.stories:
        measure_violations(subject, chosen, arguments)
    elif not subject.build_simulation:
        parser.error(f"the subject {arguments.subject} has no simulation")
    elif arguments.stories:
        measure_stories(subject, classify(subject, chosen, arguments), arguments)
    else:
        classes = classify(subject, chosen, arguments)
        for mutant in chosen:
            print(f"{describe(classes[mutant]):40} {mutant}")
        print(dict(Counter(name for names in classes.values() for name in names)), file=sys.stderr)


if __name__ == "__main__":
    main()
