#!/usr/bin/env python3
"""Fails if the API of a public library breaks a promise in released.txt, or has a new type that cannot grow.

The check does not see behaviour, the values of constants, the auto traits of a returned `impl Trait` or
future, or new major versions of dependencies. If a type gains a parameter with a default, the check assumes
that the default meets the bounds of every `impl`. It refuses a few harmless changes, such as a renamed type
parameter or a weaker bound; correct their lines in the list.
"""

import argparse
import difflib
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from crates import ApiError, Crates, document
from listing import Lister, Listing, parse, unparse

PACKAGES = ["checker", "history", "isolation", "linearizable", "harness-client"]
HEADER = """\
# The released APIs. `.ci/api/check.py` fails if one of these facts no longer holds, and adds new ones with --release.
# `{ .. }` marks a type that can grow, `= PATH` another path of an item, and `::_::` a type that users cannot name.
"""


def problems(released: Listing, current: Listing) -> Iterator[str]:
    for path, facts in sorted(released.items()):
        if path not in current:
            yield f"{path} was removed; keep the path with `pub use`"
            continue
        for fact in sorted(facts - current[path]):
            similar = difflib.get_close_matches(fact, sorted(current[path] - facts), n=1)
            yield f"{path} changed\n    released: {fact}\n    now:      {similar[0] if similar else 'missing'}"
    for path in sorted(current.keys() - released.keys()):
        if any(fact.startswith(("enum", "struct")) and not fact.endswith("{ .. }") for fact in current[path]):
            yield f"{path} is new and cannot grow; add #[non_exhaustive] or a private field"


def check(root: Path, packages: list[str], file: Path, *, release: bool = False, workspace: bool = False) -> list[str]:
    """Returns the problems. If there are none, a release adds the new facts to the file."""
    released = parse(file.read_text())
    crates = Crates(document(root, packages, workspace))
    current = Lister(crates, [package.replace("-", "_") for package in packages], released).listing()
    # The first release may have types that cannot grow.
    found = list(problems(released, current)) if released or not release else []
    if release and not found:
        file.write_text(HEADER + unparse(current))
    if release or found:
        return found
    # An addition that is missing from the file could later be removed unnoticed.
    added = sorted(path for path, facts in current.items() if path not in released or facts - released[path])
    return [f"{path} is new or has grown; record it with --release" for path in added]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--release", action="store_true", help="add the present API to released.txt")
    parser.add_argument("--workspace", action="store_true", help="reuse the output of `cargo check --workspace`")
    options = parser.parse_args()
    here = Path(__file__).resolve().parent
    try:
        found = check(here.parents[1], PACKAGES, here / "released.txt", **vars(options))
    except (ApiError, subprocess.CalledProcessError) as error:
        found = [str(error)]
    for problem in found:
        print(f"error: {problem}", file=sys.stderr)
    if not found:
        print(f"the APIs of {', '.join(PACKAGES)} are compatible with their release")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
