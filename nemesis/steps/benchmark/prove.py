#!/usr/bin/env python3
"""Checks by simulation that the unchanged programs do no harm, and that each listed mutant does."""

import argparse
import hashlib
import subprocess
import tempfile
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from itertools import islice
from pathlib import Path

import tutorial_simulation
import tutorials
from mutants import (
    ASSERTS,
    EVERY_STYLE,
    PROTOCOLS,
    Mutant,
    build,
    find_mutation,
    mutator,
    read_list,
    styles,
    write_list,
)
from mutate import Mutation

# For each mutant and style. A search of 100 rounds has about 15,000 steps.
EVENTS = 300_000
CONTROL_EVENTS = 10 * EVENTS
# Limits the weight of one line or field, whose mutants are often alike. The surplus helps to choose sequences.
MUTANTS_PER_PLACE = 6
# A mutant of the sets `tuning`, `held-out`, `surplus` and `stalls` has one of the first so many styles.
TRANSPORT_STYLES = 5
# For each protocol: the size of the sets `stalls` and `crashes`.
FAILING_MUTANTS = 25
FAILURE_EVENTS = 50_000
TUTORIAL_EVENTS = 30_000
HARMS = {"stalls": "stall", "crashes": "crash"}


@cache
def simulate(simulation: Path, *arguments: object) -> str:
    command = [str(simulation), *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout.strip()


def lot(*names: object) -> bytes:
    """A sort key that is random, but always the same."""
    return hashlib.sha256(repr(names).encode()).digest()


def candidates(protocol: str, simulation: Path) -> list[tuple[int, Mutation, str]]:
    """Each mutation with its number and one of its scopes, in random order."""
    mutations = mutator(protocol).mutations
    rows = [line.split() for line in simulate(simulation, TRANSPORT_STYLES).splitlines()]
    found = [(int(number), mutations[int(number) - 1], scope) for number, *scopes in rows for scope in scopes]
    return sorted(found, key=lambda it: lot(it[1].name, it[2]))


def shuffled_styles(protocol: str, *names: str) -> list[str]:
    return sorted(list(styles(protocol))[:TRANSPORT_STYLES], key=lambda style: lot(*names, style))


def proof(mutant: Mutant, simulation: Path, limit: int = EVENTS) -> int:
    """The events until the harm of the mutant's set, or 0."""
    if mutant.set == "tutorials":
        return tutorial_simulation.prove(mutant.protocol, tutorials.sources(mutant.protocol)[mutant.mutation], TUTORIAL_EVENTS)
    harm = HARMS.get(mutant.set, "answer")
    result, *events = simulate(simulation, mutant.style, find_mutation(mutant)[0], mutant.scope, limit, harm).split()
    return int(events[0]) if result == "harmful" else 0


def compared_mutants(harmful: list[Mutant], simulation: Path) -> Iterator[Mutant]:
    """The mutants that are harmful in every style, in random order and with different mutations."""
    used = set()
    for mutant in sorted(harmful, key=lambda it: lot("styles", it.mutation, it.scope)):
        compared = replace(mutant, set="styles", style=EVERY_STYLE)
        if mutant.set == "tuning" and mutant.mutation not in used and all(proof(it, simulation) for it in compared.in_styles()):
            used.add(mutant.mutation)
            yield replace(compared, events=max(proof(it, simulation) for it in compared.in_styles()))


def failing_mutants(name: str, protocol: str, simulation: Path) -> Iterator[Mutant]:
    """Mutants for `stalls` or `crashes`, at most two from each place."""
    places: Counter[str] = Counter()
    for _, mutation, scope in candidates(protocol, simulation):
        style = ASSERTS if name == "crashes" else shuffled_styles(protocol, mutation.name)[0]
        mutant = Mutant(name, protocol, style, scope, mutation.name, 0)
        broadest = simulate(simulation, style, find_mutation(mutant)[0], "always", FAILURE_EVENTS, HARMS[name])
        if places[mutation.place] < 2 and broadest != "unproven" and (events := proof(mutant, simulation, FAILURE_EVENTS)):
            places[mutation.place] += 1
            yield replace(mutant, events=events)


def tutorial_mutants(protocol: str) -> Iterator[Mutant]:
    for name, source in tutorials.sources(protocol).items():
        if events := tutorial_simulation.prove(protocol, source, TUTORIAL_EVENTS):
            yield Mutant("tutorials", protocol, "tutorial", "always", name, events)


def further_sets(harmful: list[Mutant], protocol: str, simulation: Path) -> Iterator[Mutant]:
    yield from compared_mutants(harmful, simulation)
    for name in HARMS:
        yield from islice(failing_mutants(name, protocol, simulation), FAILING_MUTANTS)


def harmful_mutants(protocol: str, simulation: Path) -> Iterator[Mutant]:
    """Tries the mutants and their styles in random order, and sets every third harmful mutant aside."""
    places: Counter[str] = Counter()
    for number, mutation, scope in candidates(protocol, simulation):
        is_surplus = places[mutation.place] == MUTANTS_PER_PLACE
        if is_surplus and protocol != "raft":
            continue
        for style in shuffled_styles(protocol, mutation.name, scope):
            # If a mutation shows no effect, then a narrower scope seldom has one.
            if simulate(simulation, style, number, "always", EVENTS, "answer") == "unproven":
                continue
            result, *events = simulate(simulation, style, number, scope, EVENTS, "answer").split()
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
            if tutorial_simulation.prove(protocol, tutorials.original(protocol), EVENTS):
                raise SystemExit(f"error: the tutorial's unchanged {protocol} fails")
            for position, style in enumerate(styles(protocol)):
                # Nodes that have not joined yet stall rightly.
                stall_events = EVENTS if position < TRANSPORT_STYLES else 0
                for harm, limit in {"answer": CONTROL_EVENTS, "stall": stall_events, "crash": EVENTS}.items():
                    if (result := simulate(simulation, style, 0, "always", limit, harm)) != "unproven":
                        raise SystemExit(f"error: the unchanged {protocol}/{style} fails ({harm}): {result}")
        if arguments.write:
            mutants = []
            for protocol, simulation in simulations.items():
                harmful = list(harmful_mutants(protocol, simulation))
                mutants += [*harmful, *further_sets(harmful, protocol, simulation), *tutorial_mutants(protocol)]
            write_list(mutants)
        for it in read_list():
            if not proof(it, simulations[it.protocol]):
                raise SystemExit(f"error: {it} is not proven harmful; run prove.py --write")
    print(f"{len(read_list())} mutants are harmful")


if __name__ == "__main__":
    main()
