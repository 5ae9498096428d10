"""Mechanical mutants of the tutorials' Raft and Paxos. They are only measured, and must guide no change of the search."""

import ast
from collections.abc import Iterator
from functools import cache

from mutants import ROOT

EXAMPLES = ROOT / "docs/examples"
# The Raft has a bug on purpose.
REPAIR = ("= last_index >= self.last_index", "= (last_term, last_index) >= (self.term_at(-1), self.last_index)")
# The simulation replaces the input and output of these functions.
UNCHANGED = {"__init__", "ask", "main", "respond", "save", "send", "serve"}
COMPARISONS: dict[type[ast.cmpop], list[ast.cmpop]] = {
    ast.Lt: [ast.LtE(), ast.NotEq(), ast.Gt()],
    ast.LtE: [ast.Lt(), ast.Eq()],
    ast.Gt: [ast.GtE(), ast.NotEq(), ast.Lt()],
    ast.GtE: [ast.Gt(), ast.Eq(), ast.LtE()],
    ast.Eq: [ast.GtE(), ast.LtE()],
    ast.NotEq: [ast.Lt(), ast.Gt()],
}


def original(protocol: str) -> str:
    return (EXAMPLES / f"{protocol}.py").read_text().replace(*REPAIR)


def changes(node: ast.AST) -> Iterator[tuple[ast.expr | ast.stmt, str]]:
    """Parts of the code, each with a replacement."""
    match node:
        case ast.If(test=test):
            yield from ((test, "True"), (test, "False"))
        case ast.BoolOp(op=operator, values=operands):
            yield from ((it, str(isinstance(operator, ast.And))) for it in operands)
        case ast.Compare(left=left, ops=[comparison], comparators=right):
            yield from ((node, ast.unparse(ast.Compare(left, [it], right))) for it in COMPARISONS.get(type(comparison), []))
        case ast.Call(func=ast.Name(id="min" | "max" as name), args=bounds):
            yield node.func, "max" if name == "min" else "min"
            yield from ((node, f"({ast.unparse(it)})") for it in bounds if len(bounds) > 1)
        case ast.Name(id="MAJORITY" | "QUORUM" as name):
            yield node, f"({name} - 1)"
        case ast.Assign(targets=[ast.Tuple(elts=targets)], value=ast.Tuple()):
            yield from ((it, "_") for it in targets)
        case ast.Assign(targets=[ast.Attribute() | ast.Subscript()]) | ast.Return(value=None) | ast.Break():
            yield node, "pass"
        case ast.Expr(value=ast.Call()) if not ast.unparse(node).startswith("print"):
            yield node, "pass"


@cache
def sources(protocol: str) -> dict[str, str]:
    """The program with each mutation, by the name of the mutation."""
    source = original(protocol)
    found: dict[str, str] = {}
    functions = [it for it in ast.walk(ast.parse(source)) if isinstance(it, ast.FunctionDef) and it.name not in UNCHANGED]
    for function in functions:
        # Without its only statement, a loop would never end.
        needed = [it.body[0] for it in ast.walk(function) if isinstance(it, ast.While) and len(it.body) == 1]
        for old, new in (change for node in ast.walk(function) for change in changes(node)):
            # The switches of the planted bugs are no mutations.
            if old in needed or old.lineno != old.end_lineno or ast.unparse(old).startswith("BUG"):
                continue
            lines = source.splitlines(keepends=True)
            line = lines[old.lineno - 1]
            lines[old.lineno - 1] = line[: old.col_offset] + new + line[old.end_col_offset :]
            name = f"{function.name}: {ast.unparse(old)} => {new}"
            while name in found:
                name += "'"
            found[name] = "".join(lines)
    return found
