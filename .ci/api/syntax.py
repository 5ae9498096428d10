"""Prints the types and signatures of rustdoc's JSON as Rust, with type aliases and `Self` expanded."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace

from crates import ApiError, Crates, Item, Json, variant


def enclosed(opening: str, parts: Iterable[str], closing: str = "") -> str:
    """Returns a list with commas, or nothing if it is empty."""
    text = ", ".join(parts)
    return opening + text + closing if text else ""


@dataclass(frozen=True)
class Printer:
    """Prints JSON from one crate."""

    crates: Crates
    crate: str
    name: Callable[[Item], str]
    # The text for `Self`, and for parameters whose argument is known.
    substitutions: dict[str, str] = field(default_factory=dict)

    def type(self, value: Json) -> str:
        kind, it = variant(value)
        match kind:
            case "resolved_path":
                return self.path(it)
            case "generic":
                return self.substitutions.get(it, str(it))
            case "primitive":
                return str(it)
            case "tuple":
                return f"({', '.join(map(self.type, it))}{',' * (len(it) == 1)})"
            case "slice":
                return f"[{self.type(it)}]"
            case "array":
                return f"[{self.type(it['type'])}; {self.substitutions.get(it['len'], it['len'])}]"
            case "borrowed_ref":
                lifetime = self.lifetime(it["lifetime"])
                return f"&{lifetime and lifetime + ' '}{'mut ' * it['is_mutable']}{self.type(it['type'])}"
            case "raw_pointer":
                return f"*{'mut' if it['is_mutable'] else 'const'} {self.type(it['type'])}"
            case "impl_trait":
                return f"impl {self.bounds(it)}"
            case "dyn_trait":
                traits = sorted(self.binder(each) + self.path(each["trait"]) for each in it["traits"])
                return f"(dyn {' + '.join(filter(None, [*traits, self.lifetime(it['lifetime'])]))})"
            case "function_pointer":
                return f"{self.binder(it)}{self.qualifiers(it['header'])}fn{self.signature(it['sig'])}"
            case "qualified_path":
                return f"{self.type(it['self_type'])}::{it['name']}{self.arguments(it['args'])}"
        raise ApiError(f"unknown kind of type: {value}")

    def lifetime(self, name: str | None) -> str:
        """Returns nothing for an elided lifetime."""
        return "" if name is None or name == "'_" else self.substitutions.get(name, name)

    def path(self, path: Json) -> str:
        item = self.crates.resolve(self.crate, path["id"])
        kind = self.crates.kind(item) if self.crates.is_ours(item) else "foreign"
        if kind in ("struct", "enum") and path["args"]:
            # Arguments that repeat their default are omitted.
            given = [self.argument(it) for it in path["args"]["angle_bracketed"]["args"]]
            defaults = self.defaults(item)
            while given and given[-1] == defaults.get(len(given) - 1):
                given.pop()
            return self.name(item) + enclosed("<", filter(None, given), ">")
        if kind != "type_alias":
            return self.name(item) + self.arguments(path["args"])
        alias = self.crates[item]["inner"]["type_alias"]
        given = path["args"]["angle_bracketed"]["args"] if path["args"] else []
        lifetimes = (self.argument(it) for it in given if "lifetime" in it)
        others = (self.argument(it) for it in given if "lifetime" not in it)
        inner = replace(self, crate=item.crate, substitutions={})
        for parameter in alias["generics"]["params"]:
            kind, it = variant(parameter["kind"])
            default = inner.type(it["default"]) if kind == "type" and it["default"] else it.get("default") or ""
            inner.substitutions[parameter["name"]] = next(lifetimes if kind == "lifetime" else others, default)
        return inner.type(alias["type"])

    def defaults(self, item: Item) -> dict[int, str]:
        """Returns the defaults of a type's type parameters, by position."""
        parameters = variant(self.crates[item]["inner"])[1]["generics"]["params"]
        printer = replace(self, crate=item.crate, substitutions={})
        types = (parameter["kind"].get("type", {}).get("default") for parameter in parameters)
        return {position: printer.type(it) for position, it in enumerate(types) if it}

    def argument(self, value: Json) -> str:
        kind, it = variant(value)
        if kind == "lifetime":
            return self.lifetime(it)
        if kind == "type":
            return self.type(it)
        # rustdoc does not evaluate a constant here, so a change of its value would go unnoticed.
        if not it["is_literal"] and len(it["expr"]) > 1:
            raise ApiError(f"cannot evaluate the generic argument {it['expr']}; write a literal")
        return self.substitutions.get(it["expr"], str(it["expr"]))

    def arguments(self, value: Json) -> str:
        if value is None:
            return ""
        kind, it = variant(value)
        if kind == "parenthesized":
            return f"({', '.join(map(self.type, it['inputs']))}){self.output(it)}"
        parts = [self.argument(argument) for argument in it["args"]]
        for constraint in it["constraints"]:
            relation, term = variant(constraint["binding"])
            text = f" = {self.argument(term)}" if relation == "equality" else f": {self.bounds(term)}"
            parts.append(constraint["name"] + text)
        return enclosed("<", filter(None, parts), ">")

    def bound(self, value: Json) -> str:
        kind, it = variant(value)
        if kind == "trait_bound":
            return str(self.binder(it) + "?" * (it["modifier"] == "maybe") + self.path(it["trait"]))
        if kind == "outlives":
            return str(it)
        return f"use<{', '.join(variant(captured)[1] for captured in it)}>"

    def bounds(self, values: Json) -> str:
        return " + ".join(sorted(map(self.bound, values)))

    def binder(self, value: Json) -> str:
        return enclosed("for<", (parameter["name"] for parameter in value["generic_params"]), "> ")

    def generics(self, generics: Json) -> tuple[str, str]:
        """Returns the parameters and the `where` clause. The clause has all bounds, wherever they were written.

        A parameter that has a substitution is omitted with its bounds.
        """
        parameters, clauses = [], set()
        for parameter in generics["params"]:
            name, (kind, it) = parameter["name"], variant(parameter["kind"])
            if kind == "lifetime":
                parameters.append(name)
                clauses |= {f"{name}: {other}" for other in it["outlives"]}
            elif kind == "const":
                parameters.append(f"const {name}: {self.type(it['type'])}" + enclosed(" = ", [it["default"] or ""]))
            elif not it["is_synthetic"] and name not in self.substitutions:
                parameters.append(f"{name} = {self.type(it['default'])}" if it["default"] else name)
                clauses |= {f"{name}: {self.bound(bound)}" for bound in it["bounds"]}
        for kind, it in map(variant, generics["where_predicates"]):
            if kind == "bound_predicate":
                if it["type"].get("generic") in self.substitutions.keys() - {"Self"}:
                    continue
                clauses |= {f"{self.binder(it)}{self.type(it['type'])}: {self.bound(bound)}" for bound in it["bounds"]}
            elif kind == "lifetime_predicate":
                clauses |= {f"{it['lifetime']}: {other}" for other in it["outlives"]}
            else:
                clauses.add(f"{self.type(it['lhs'])} = {self.argument(it['rhs'])}")
        return enclosed("<", parameters, ">"), enclosed(" where ", sorted(clauses))

    def output(self, signature: Json) -> str:
        return f" -> {self.type(signature['output'])}" if signature["output"] else ""

    def signature(self, signature: Json) -> str:
        """Omits the names of the arguments, which callers do not see."""
        receiver = replace(self, substitutions=self.substitutions | {"Self": "self"})
        inputs = ((receiver if name == "self" else self).type(it) for name, it in signature["inputs"])
        return f"({', '.join(inputs)}){self.output(signature)}"

    def qualifiers(self, header: Json) -> str:
        abi = "" if header["abi"] == "Rust" else f'extern "{variant(header["abi"])[0]}" '
        return f"{'async ' * header['is_async']}{'unsafe ' * header['is_unsafe']}{abi}"
