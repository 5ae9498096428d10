"""Rewrites a protocol so that it contains all its mutations, each behind `is_mutated(NUMBER)`."""

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass

RULE = re.compile(r"\s*/\* Rule: ([\w-]+) \*/")
STRUCT = re.compile(r"static struct (\w+) \{")
FIELD = re.compile(r"\s*int (\w+); +/\* Reset: ([\w-]+) \*/")
FUNCTION = re.compile(r"static \w+ (\w+)\(.*\{")
# Each has the text before an expression, the expression, and the text after it.
CONDITION = re.compile(r"(\s*if \()(.*)(\)(?: \{)?)|(\s*bool \w+ = )(.*)(;)")
NUMBER = re.compile(r"(\s*int \w+ = )(.*)(;)")
STATEMENT = re.compile(r"\s+(?:return|break|[a-z_]+\(.*\)|\w+->\S+(?:\+\+| [+|]?= .*));")

COMPARISONS = {
    "<": ["<=", "!=", ">"],
    "<=": ["<", "=="],
    ">": [">=", "!=", "<"],
    ">=": [">", "==", "<="],
    "==": [">=", "<="],
    "!=": ["<", ">"],
}


@dataclass(frozen=True)
class Mutation:
    # The function and the change. The name stays the same if other lines change.
    name: str
    # The line that is changed, or the field that is reset.
    place: str
    rule: str


def changed_numbers(text: str) -> Iterator[str]:
    """A minimum or maximum loses one of its bounds, or a majority is too small."""
    for match in re.finditer(r"\b(?:min|max)\(([^(),]+), ([^(),]+)\)", text):
        yield from (f"{text[: match.start()]}({bound}){text[match.end() :]}" for bound in match.groups())
    if "majority()" in text:
        yield text.replace("majority()", "majority() - 1")


def changed_conditions(condition: str) -> Iterator[str]:
    """A condition loses one operand, or has another comparison."""
    operator = " || " if " || " in condition else " && "
    operands = condition.split(operator)
    for index, operand in enumerate(operands):
        if "has(" not in operand:
            rest = operator.join(operands[:index] + operands[index + 1 :])
            yield from [rest] if rest else ["true", "false"]
    # Roles have no order.
    for match in re.finditer(r"(?<!role) ([<>]=?|[=!]=) ", condition):
        yield from (f"{condition[: match.start()]} {it} {condition[match.end() :]}" for it in COMPARISONS[match[1]])
    yield from changed_numbers(condition)


class Mutator:
    def __init__(self, source: str) -> None:
        # The number of a mutation is its index plus one.
        self.mutations: list[Mutation] = []
        self.names: Counter[str] = Counter()
        self.fields: dict[str, str] = {}
        self.struct = self.function = self.rule = ""
        self.source = "".join(f"{self.rewrite(line)}\n" for line in source.splitlines())

    def add(self, change: str, place: str, rule: str) -> str:
        name = f"{self.function}: {change}"
        self.names[name] += 1
        self.mutations.append(Mutation(name + "'" * (self.names[name] - 1), place, rule))
        return f"is_mutated({len(self.mutations)})"

    def replace(self, old: str, new: str) -> str:
        return self.add(f"{old} => {new}" if new else f"drop {old}", f"{self.function}: {old}", self.rule)

    def rewrite(self, line: str) -> str:
        if match := STRUCT.fullmatch(line):
            self.struct = match[1]
        elif match := FIELD.fullmatch(line):
            self.fields[f"{self.struct}->{match[1]}"] = match[2]
        elif match := RULE.fullmatch(line):
            self.rule = match[1]
        elif not self.rule:
            pass
        elif match := FUNCTION.fullmatch(line):
            self.function = match[1]
            for field, rule in self.fields.items():
                line += f" if ({self.add(f'reset {field}', field, rule)}) {field} = 0;"
        elif match := CONDITION.fullmatch(line) or NUMBER.fullmatch(line):
            before, old, after = (part for part in match.groups() if part is not None)
            changes = changed_conditions(old) if match.re is CONDITION else changed_numbers(old)
            return before + "".join(f"{self.replace(old, new)} ? ({new}) : " for new in changes) + f"({old}){after}"
        elif STATEMENT.fullmatch(line):
            old = line.strip(" ;")
            branches = "".join(f"if ({self.replace(old, new)}) {{ {new}; }} else " for new in ["", *changed_numbers(old)])
            return f"{{ {branches}{old}; }}"
        return line
