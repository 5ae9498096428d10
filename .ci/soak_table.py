#!/usr/bin/env python3
"""Prints the table of .ci/soak. The arguments are nextest's JUnit file, and further rows as RESULT,SECONDS,NAME."""

import re
import sys
from typing import NamedTuple
from xml.etree import ElementTree


class Row(NamedTuple):
    result: str
    seconds: str
    name: str
    found: str = ""


def row_of(test: ElementTree.Element) -> Row:
    has_failed = any(child.tag in ("failure", "error") for child in test)
    hunts = re.findall(r"hunt: (\d+) of (\d+) runs", test.findtext("system-out", ""))
    found = f"{sum(int(finds) for finds, _ in hunts)} of {sum(int(runs) for _, runs in hunts)}" if hunts else ""
    name = f"{test.get('classname')} {test.get('name')}"
    return Row("FAILED" if has_failed else "passed", f"{float(test.get('time', '0')):.0f}", name, found)


def main() -> None:
    junit, *further = sys.argv[1:]
    rows = [row_of(test) for test in ElementTree.parse(junit).iter("testcase")]
    rows += [Row(*text.split(",", 2)) for text in further]
    # Often only the end of a log is shown.
    rows.sort(key=lambda row: (row.result != "passed", row.name))
    for row in [Row("result", "seconds", "test", "found"), *rows]:
        print(f"{row.result:6}  {row.seconds:>7}  {row.found:>9}  {row.name}")
    passed = sum(row.result == "passed" for row in rows)
    print(f"{passed} passed, {len(rows) - passed} failed")


if __name__ == "__main__":
    main()
