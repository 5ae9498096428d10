"""Builds the programs, and reads and writes the list of harmful mutants."""

import csv
import subprocess
from dataclasses import astuple, dataclass, fields, replace
from functools import cache
from pathlib import Path

from mutate import Mutation, Mutator

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
PROGRAMS = HERE / "programs"
LIST = HERE / "mutants.tsv"
PROTOCOLS = ("raft", "paxos")
# The style of the set `crashes`, and the name for all other styles together.
ASSERTS = "asserts"
EVERY_STYLE = "*"


@dataclass(frozen=True)
class Mutant:
    # README.md lists the sets.
    set: str
    protocol: str
    style: str
    # The role or the kind of input to which the mutation applies, or `always`.
    scope: str
    mutation: str
    # The simulation's events until the first harm.
    events: int

    def __str__(self) -> str:
        return f"{self.protocol}/{self.style}/{self.mutation} ({self.scope})"

    def in_styles(self) -> "list[Mutant]":
        if self.style != EVERY_STYLE:
            return [self]
        return [replace(self, style=style) for style in styles(self.protocol) if style != ASSERTS]


def read_list() -> list[Mutant]:
    with LIST.open(newline="") as file:
        rows = list(csv.reader(file, delimiter="\t"))[1:]
    return [it for row in rows for it in Mutant(row[0], row[1], row[2], row[3], row[4], int(row[5])).in_styles()]


def write_list(mutants: list[Mutant]) -> None:
    with LIST.open("w", newline="") as file:
        writer = csv.writer(file, delimiter="\t", lineterminator="\n")
        writer.writerows([[field.name for field in fields(Mutant)], *sorted(map(astuple, mutants))])


@cache
def mutator(protocol: str) -> Mutator:
    return Mutator((PROGRAMS / f"{protocol}.c").read_text())


def find_mutation(mutant: Mutant) -> tuple[int, Mutation]:
    for number, mutation in enumerate(mutator(mutant.protocol).mutations, 1):
        if mutation.name == mutant.mutation:
            return number, mutation
    raise SystemExit(f"error: {LIST.name} has {mutant}, but the program does not; run prove.py --write")


def build(protocol: str, main: str, output: Path, *flags: str) -> Path:
    """Compiles a file that includes the protocol."""
    source = output.with_name(f"{protocol}-mutations.c")
    source.write_text(mutator(protocol).source)
    command = ["cc", *flags, f"-I{PROGRAMS}", f'-DPROTOCOL="{source}"', "-o", str(output), str(PROGRAMS / main)]
    subprocess.run(command, check=True)
    return output


def styles(protocol: str) -> dict[str, int]:
    """The number of nodes of each style."""
    rows = (line.split(",") for line in mutator(protocol).source.splitlines() if line.startswith('    {"'))
    return {row[0].strip(' {"'): int(row[1]) for row in rows}
