"""Searches for one bug, on real processes or on simulated nodes."""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import tutorials
from mutants import (
    HERE,
    PROGRAMS,
    PROTOCOLS,
    ROOT,
    Mutant,
    build,
    find_mutation,
    styles,
)

# A mutant, or the name of a planted bug.
Bug = Mutant | str

SUBJECTS = ROOT / "harness/tests/subjects"
PLANTED = tomllib.loads((HERE / "planted.toml").read_text())


def planted_groups(name: str) -> dict[str, dict[str, Any]]:
    """The table of planted.toml for each bug of a set."""
    return {f"{it['descriptor'].split('/')[0]}/{bug}": it for it in PLANTED[name] for bug in it["bugs"].split()}


DEEP_SETS = ("deep", "deep-held-out", "deep-reported")
DEEP = {bug: group for name in DEEP_SETS for bug, group in planted_groups(name).items()}


@dataclass(frozen=True)
class Shrinking:
    # The numbers of replays at which the length is noted.
    marks: tuple[int, ...]
    # A shorter finding is not shrunk.
    least: int


@dataclass(frozen=True)
class Shrunk:
    found: int
    lengths: list[int]
    replays: bool
    has_larger_fills: bool


@dataclass(frozen=True)
class Job:
    bug: Bug
    seed: int
    rounds: int
    # Only for deep bugs.
    compares_replicas: bool = False
    # Only for simulated nodes.
    steps: int = sys.maxsize
    left_out: tuple[str, ...] = ()
    shrinking: Shrinking | None = None
    explains: bool = False
    # The rounds and the trace of an earlier result, in place of a search.
    kept: dict[str, Any] | None = None


@dataclass(frozen=True)
class RuleRounds:
    occurred: int
    exercised: int
    enough: int


@dataclass(frozen=True)
class Result:
    is_found: bool
    rounds: int
    # By the name of the rule. A real run with a finding has none.
    rules: dict[str, RuleRounds]
    shrunk: Shrunk | None = None
    # For a find on real processes: a wrong answer, a crash or a stall.
    finding: str = ""
    # For a job that explains: the shrunk round.
    trace: dict[str, Any] | None = None


def counts_failures(bug: Bug) -> bool:
    """Whether a stall or a crash is a find. Any other bug has to show as a wrong answer."""
    return bug.set in ("stalls", "crashes", "tutorials") if isinstance(bug, Mutant) else bug in DEEP


def rule_rounds(rules: list[dict[str, Any]]) -> dict[str, RuleRounds]:
    return {rule["plan"]: RuleRounds(**rule["rounds"]) for rule in rules if rule["plan"] and "rounds" in rule}


class Simulated:
    def __init__(self, work: Path) -> None:
        self.go_raft = work / "go-raft"
        self.program = os.environ.get("SIMULATED") or self.compile()
        self.libraries = {it: str(build(it, "node.c", work / it, "-O1", "-shared", "-fPIC")) for it in PROTOCOLS}

    @staticmethod
    def compile() -> str:
        command = ["cargo", "build", "-q", "-p", "steps", "--example", "simulated"]
        lines = subprocess.check_output([*command, "--message-format=json-render-diagnostics"], cwd=ROOT).splitlines()
        return next(str(it["executable"]) for it in map(json.loads, lines) if it.get("executable"))

    def planted(self, name: str) -> list[str]:
        if name != "planted":
            return list(planted_groups(name))
        return subprocess.check_output([self.program, "list"], text=True).splitlines()

    def deep_subject(self, bug: str, compares_replicas: bool) -> object:
        if not self.go_raft.exists():
            command = ["go", "build", "-tags=library", "-buildmode=c-shared", f"-o={self.go_raft}", "."]
            subprocess.run(command, cwd=SUBJECTS / "raft", check=True)
        options = DEEP[bug].get("options", "")
        nodes = re.search(r"--node-count (\d)", options)
        return {
            "library": str(self.go_raft),
            "bug": bug.split("/")[1],
            "nodes": int(nodes[1]) if nodes else 3,
            "changes_members": "member" in options,
            "compares_replicas": compares_replicas,
        }

    def subject(self, bug: Bug, compares_replicas: bool = False) -> object:
        if isinstance(bug, str):
            return self.deep_subject(bug, compares_replicas) if bug in DEEP else bug
        return vars(bug) | {"library": self.libraries[bug.protocol], "mutation": find_mutation(bug)[0]}

    def run(self, jobs: list[Job]) -> Iterator[Result]:
        with subprocess.Popen([self.program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout
            for job in jobs:
                subject = self.subject(job.bug, job.compares_replicas)
                request = {"subject": subject, "seed": job.seed, "rounds": job.rounds, "work": job.steps}
                request |= {"left_out": job.left_out, "counts_failures": counts_failures(job.bug)}
                request |= {"shrinking": job.shrinking and vars(job.shrinking)}
                request |= {"explains": job.explains, "kept": job.kept}
                print(json.dumps(request), file=process.stdin, flush=True)
                if not (line := process.stdout.readline()):
                    raise SystemExit(f"error: the search failed on {job.bug}, with seed {job.seed}")
                result = json.loads(line)
                shrunk = Shrunk(**result["shrinking"]) if result.get("shrinking") else None
                rules = rule_rounds(result["rules"])
                yield Result(result["is_found"], result["rounds"], rules, shrunk, trace=result.get("trace"))


class Real:
    def __init__(self, work: Path) -> None:
        self.work = work
        for protocol in PROTOCOLS:
            build(protocol, "process.c", work / protocol, "-pthread")

    def planted(self, name: str) -> list[str]:
        return list(planted_groups(name))

    def mutant_options(self, bug: Mutant) -> list[str]:
        if bug.set == "tutorials":
            directory = Path(tempfile.mkdtemp(dir=self.work))
            (directory / f"{bug.protocol}.py").write_text(tutorials.sources(bug.protocol)[bug.mutation])
            return [str(shutil.copy(tutorials.EXAMPLES / f"{bug.protocol}.toml", directory))]
        settings = {"build": self.work, "style": bug.style, "mutation": find_mutation(bug)[0], "scope": bug.scope}
        descriptor = "paxos-timers.toml" if bug.style == "timers" else f"{bug.protocol}.toml"
        options = [str(PROGRAMS / descriptor), f"--node-count={styles(bug.protocol)[bug.style]}"]
        return options + [f"--set={key}={value}" for key, value in settings.items()]

    def planted_options(self, bug: str, compares_replicas: bool) -> list[str]:
        group, (subject, name) = (planted_groups("planted") | DEEP)[bug], bug.split("/")
        descriptor, built = SUBJECTS / group["descriptor"], self.work / "planted" / subject
        is_compiled = subject in PLANTED["build"]
        if is_compiled and not built.exists():
            built.mkdir(parents=True)
            command = [word.format(build=built) for word in PLANTED["build"][subject].split()]
            subprocess.run(command, cwd=descriptor.parent, check=True)
        options = [*[f"--set=build={built}"] * is_compiled, f"--set=bug={name}", *group.get("options", "").split()]
        if not compares_replicas:
            return [str(descriptor), *options]
        (built / descriptor.name).write_text(descriptor.read_text() + descriptor.with_name("agreement.toml").read_text())
        return [str(built / descriptor.name), "--set=print_state=true", *options]

    def run(self, jobs: list[Job]) -> Iterator[Result]:
        for job in jobs:
            if isinstance(job.bug, str):
                options = self.planted_options(job.bug, job.compares_replicas)
            else:
                options = self.mutant_options(job.bug)
            fails_fast = counts_failures(job.bug)
            options += ["--steps=only", "--jobs=1", "--no-shrink", "--time-limit=1h", *["--fail-fast"] * fails_fast]
            with tempfile.TemporaryDirectory() as store:
                options += [f"--seed={job.seed}", f"--round-limit={job.rounds}", f"--store={store}"]
                command = [os.environ.get("HARNESS", "harness"), "test", *options]
                run = subprocess.run(command, capture_output=True, text=True, check=False)
                if not (path := Path(store, "latest/results.json")).exists():
                    raise SystemExit(f"error: the run on {job.bug} has no results:\n{run.stderr}")
                results = json.loads(path.read_text())
            trace = results.get("steps") or {}
            shown = {
                "wrong answer": results["violations"] or trace.get("is_violation"),
                "crash": fails_fast and trace.get("exit"),
                "stall": fails_fast and (trace.get("progress_check") or {}).get("is_stall"),
            }
            finding = next((name for name, is_shown in shown.items() if is_shown), "")
            rounds = (results.get("search") or {}).get("rounds", 0)
            yield Result(bool(finding), rounds, rule_rounds(results.get("protocol_rules") or []), finding=finding)
