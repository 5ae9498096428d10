#!/usr/bin/env python3
"""Checks by simulation that the unchanged programs give no wrong answer, and that each listed mutant gives one."""

import argparse
import hashlib
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator
from functools import cache
from pathlib import Path

from mutants import (
    PROTOCOLS,
    Mutant,
    build,
    find_mutation,
    mutator,
    read_list,
    styles,
    write_list,
)

# For each mutant and style. A search of 100 rounds has about 15,000 steps.
EVENTS = 300_000
CONTROL_EVENTS = 10 * EVENTS
# Limits the weight of one line or field, whose mutants are often alike. The surplus helps to choose sequences.
MUTANTS_PER_PLACE = 6


@cache
def simulate(simulation: Path, *arguments: object) -> str:
    command = [str(simulation), *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout.strip()


def lot(*names: object) -> bytes:
    """A sort key that is random, but always the same."""
    return hashlib.sha256(repr(names).encode()).digest()


def harmful_mutants(protocol: str, simulation: Path) -> Iterator[Mutant]:
    """Tries the mutants and their styles in random order, and sets every third harmful mutant aside."""
    mutations = dict(enumerate(mutator(protocol).mutations, 1))
    rows = [line.split() for line in simulate(simulation).splitlines()]
    candidates = [(int(number), scope) for number, *scopes in rows for scope in scopes]
    places: Counter[str] = Counter()
    for number, scope in sorted(candidates, key=lambda it: lot(mutations[it[0]].name, it[1])):
        mutation = mutations[number]
        is_surplus = places[mutation.place] == MUTANTS_PER_PLACE
        if is_surplus and protocol != "raft":
            continue
        for _, style in sorted((lot(mutation.name, scope, style), style) for style in styles(protocol)):
            # If a mutation shows no effect, then a narrower scope seldom has one.
            if simulate(simulation, style, number, "always", EVENTS) == "unproven":
                continue
            result, *events = simulate(simulation, style, number, scope, EVENTS).split()
            if result == "harmful":
                places[mutation.place] += not is_surplus
                name = "surplus" if is_surplus else "tuning" if places.total() % 3 else "held-out"
                yield Mutant(name, protocol, style, scope, mutation.name, int(events[0]))
                break


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--write", action="store_true", help="try all mutants first, and replace the list")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as work:
        simulations = {it: build(it, "simulation.c", Path(work, it), "-O2") for it in PROTOCOLS}
        for protocol, simulation in simulations.items():
            for style in styles(protocol):
                if (result := simulate(simulation, style, 0, "always", CONTROL_EVENTS)) != "unproven":
                    raise SystemExit(f"error: the unchanged {protocol}/{style} fails: {result}")
        if arguments.write:
            write_list([mutant for it in simulations.items() for mutant in harmful_mutants(*it)])
        for it in read_list():
            result = simulate(simulations[it.protocol], it.style, find_mutation(it)[0], it.scope, EVENTS)
            if not result.startswith("harmful"):
                raise SystemExit(f"error: {it} is {result}; run prove.py --write")
    print(f"{len(read_list())} mutants are harmful")


if __name__ == "__main__":
    main()
