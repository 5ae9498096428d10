"""Compares the rounds that a run counts for a rule with the fate of the bugs against that rule."""

import math
from collections import defaultdict

from mutants import Mutant, find_mutation
from runners import Bug, Job, Result, RuleRounds

# A rule's threshold is the number of its rounds that have sufficed for this share of the finds, in multiples of STEP.
SHARE = 0.95
STEP = 5
# Fewer finds say too little.
FINDS_MIN = 5

# The planted bugs against rules that have no mutants, or only easy ones.
PLANTED_RULES = {
    "figure-8": "figure-8",
    "commit-old-term": "figure-8",
    "keep-old-ballot": "figure-8",
    "stale-match": "comeback",
    "stale-append-response": "comeback",
    "stale-accepted": "comeback",
    "stale-vote": "late-votes",
    "vote-at-follower": "late-votes",
    "vote-not-stored": "tie-with-restart",
    "reply-before-sync": "forgotten-write",
    "lease-forgotten": "forgotten-lease",
    "snapshot-not-applied": "snapshot",
    "snapshot-not-stored": "snapshot",
    "snapshot-clears-log": "needless-snapshot",
    "snapshot-without-term": "fresh-snapshot",
}


def rule_of(bug: Bug) -> str | None:
    if isinstance(bug, Mutant) and bug.set in ("tutorials", "stalls", "crashes"):
        return None
    return find_mutation(bug)[1].rule if isinstance(bug, Mutant) else PLANTED_RULES.get(bug.split("/")[-1])


def own_rounds(runs: list[tuple[Job, Result]], is_found: bool) -> list[tuple[str, RuleRounds]]:
    """For each run with this outcome, the rule of its bug with the rounds at the end of the run."""
    rules = ((rule_of(job.bug), result) for job, result in runs if result.is_found == is_found)
    return [(rule, result.rules[rule]) for rule, result in rules if rule and rule in result.rules]


def print_thresholds(runs: list[tuple[Job, Result]]) -> None:
    finds = defaultdict(list)
    for rule, rounds in own_rounds(runs, is_found=True):
        finds[rule].append(rounds)
    if finds:
        print(f"{'rule':24} finds  without a round  enough  measured")
    for rule, rows in sorted(finds.items()):
        counts = sorted(it.exercised for it in rows if it.exercised)
        measured = ""
        if len(counts) >= FINDS_MIN:
            measured = str(STEP * math.ceil(counts[math.ceil(SHARE * len(counts)) - 1] / STEP))
        print(f"{rule:24} {len(rows):5} {len(rows) - len(counts):16} {rows[0].enough:7} {measured:>9}")


def print_errors(runs: list[tuple[Job, Result]]) -> None:
    missed = [rounds for _, rounds in own_rounds(runs, is_found=False)]
    found = [rounds for _, rounds in own_rounds(runs, is_found=True)]
    if missed:
        print(f"{sum(it.exercised >= it.enough for it in missed)} of {len(missed)} misses: the rule had enough rounds")
    if found:
        print(f"{sum(it.exercised == 0 for it in found)} of {len(found)} finds: the rule had no round")
        print(f"{sum(it.exercised > it.enough for it in found)} of {len(found)} finds: it took more than enough rounds")
