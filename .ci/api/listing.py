"""Describes an API as facts about paths, such that a compatible change only adds facts.

A closed list is therefore one fact: the variants of an exhaustive enum, the fields of an exhaustive struct, the
required items of a trait.
"""

from collections.abc import Iterator
from dataclasses import replace

from crates import ApiError, Crates, Item, Json, variant
from syntax import Printer, enclosed

Listing = dict[str, set[str]]

# The compiler implements these traits, and stable Rust cannot name them.
UNSTABLE_TRAITS = {"Freeze", "TrivialClone", "UnsafeUnpin"}
# Names of the standard library that need their module.
AMBIGUOUS_NAMES = {"Error", "Result", "Write", "Iter", "IntoIter", "Ordering", "Entry", "Range", "Sender", "Receiver"}
# In the file, the traits without parameters or conditions share one line.
IMPLEMENTS = "implements "


def parse(text: str) -> Listing:
    listing: Listing = {}
    facts: set[str] = set()
    for line in text.splitlines():
        if line.startswith(f"    {IMPLEMENTS}"):
            facts |= {IMPLEMENTS + name for name in line.strip().removeprefix(IMPLEMENTS).split(", ")}
        elif line.startswith(" "):
            facts.add(line.strip())
        elif line and not line.startswith("#"):
            path, _, fact = line.partition(" ")
            facts = listing.setdefault(path, set())
            facts |= {fact} - {""}
    return listing


def unparse(listing: Listing) -> str:
    lines = []
    for path, facts in sorted(listing.items()):
        traits = sorted(fact.removeprefix(IMPLEMENTS) for fact in facts if fact.startswith(IMPLEMENTS))
        others = [fact for fact in facts if not fact.startswith(IMPLEMENTS)]
        others.sort(key=lambda fact: (not fact.startswith(("enum", "struct", "trait")), fact))
        first, *rest = filter(None, [*others, enclosed(IMPLEMENTS, traits)])
        lines += [f"{path} {first}", *(f"    {fact}" for fact in rest)]
    return "\n".join(lines) + "\n"


class Lister:
    """Lists each item under one path. Its other paths get the fact `= PATH`."""

    def __init__(self, crates: Crates, public: list[str], released: Listing) -> None:
        self.crates = crates
        self.released = {path for path, facts in released.items() if not any(it.startswith("= ") for it in facts)}
        self.paths = [entry for crate in public for entry in crates.paths(crate)]
        # An item keeps its released path, so that new paths and moves do not change the signatures that mention it.
        self.paths.sort(
            key=lambda it: (
                it[0] not in self.released,
                it[2],
                not it[0].startswith(f"{it[1].crate}::"),
                it[0].count("::"),
                it[0],
            )
        )
        self.names: dict[Item, str] = {}
        self.pending: list[Item] = []

    def listing(self) -> Listing:
        listing: Listing = {}
        for path, item, _ in self.paths:
            fact = "mod" if self.crates.kind(item) == "module" else f"= {self.name(item)}"
            listing[path] = {fact} - {f"= {path}"}
        # Signatures can add items that have no path.
        for item in self.pending:
            listing.setdefault(self.names[item], set()).update(self.facts(item))
        return listing

    def name(self, item: Item) -> str:
        if item in self.names:
            return self.names[item]
        crate, *modules, name = self.crates.summary(item)["path"]
        if self.crates.kind(item) == "variant":
            return f"{modules[-1]}::{name}"
        if not self.crates.is_ours(item):
            if crate not in ("core", "alloc", "std"):
                return f"{crate}::{name}"
            return f"{modules[0]}::{name}" if name in AMBIGUOUS_NAMES and modules[0] != name.lower() else str(name)
        path = next((path for path, other, _ in self.paths if other == item), f"{crate}::_::{name}")
        if path in self.names.values():
            raise ApiError(f"two types in the API of {crate} are named {name} and have no path; export one")
        self.names[item] = path
        self.pending.append(item)
        return self.names[item]

    def children(self, printer: Printer, numbers: list[int | None]) -> list[Json]:
        return [self.crates[Item(printer.crate, number)] for number in numbers if number is not None]

    def facts(self, item: Item) -> Iterator[str]:
        entry, printer = self.crates[item], Printer(self.crates, item.crate, self.name)
        kind, it = variant(entry["inner"])
        if kind not in ("struct", "enum", "trait"):
            yield from self.member(printer, entry | {"name": ""})
            return
        for attribute in entry["attrs"]:
            if isinstance(attribute, dict) and "repr" in attribute:
                yield f"repr({', '.join(str(value) for value in attribute['repr'].values() if value)})"
        if kind == "trait":
            yield from self.trait(printer, it)
            return
        yield from self.data_type(printer, item, {})
        # A new parameter with a default is compatible, so the type is also listed with its defaults filled in.
        if defaults := printer.defaults(item):
            yield from self.data_type(printer, item, defaults)

    def data_type(self, printer: Printer, item: Item, defaults: dict[int, str]) -> Iterator[str]:
        entry = self.crates[item]
        kind, it = variant(entry["inner"])
        names = [parameter["name"] for parameter in it["generics"]["params"]]
        known = {names[position]: default for position, default in defaults.items()}
        own_type = self.name(item) + enclosed("<", (name for name in names if name not in known), ">")
        printer = replace(printer, substitutions=known | {"Self": own_type})
        parameters, clause = printer.generics(it["generics"])
        if kind == "struct":
            shape, fields = self.fields(printer, entry, it["kind"])
            yield f"struct{parameters}{clause}{shape}"
            yield from (f"field {field}" for field in fields)
        else:
            is_open, names = "non_exhaustive" in entry["attrs"], []
            for each in self.children(printer, it["variants"]):
                content = each["inner"]["variant"]
                shape, fields = self.fields(printer, each, content["kind"])
                value = f" = {content['discriminant']['value']}" if content["discriminant"] else ""
                names.append(each["name"] + shape + value)
                yield from (f"field {each['name']}.{field}" for field in fields)
            yield f"enum{parameters}{clause} {{ {'..' if is_open else ', '.join(names)} }}"
            yield from (f"variant {name}" for name in names if is_open)
        for block in self.children(printer, it["impls"]):
            content = block["inner"]["impl"]
            path = content["for"].get("resolved_path")
            is_own = path and path["args"] and self.crates.resolve(item.crate, path["id"]) == item
            given = [it.get("type", {}).get("generic") for it in path["args"]["angle_bracketed"]["args"]] if is_own else []
            known = {name: defaults[position] for position, name in enumerate(given) if name and position in defaults}
            yield from self.implementation(replace(printer, substitutions=known), content, self.name(item))

    def fields(self, printer: Printer, entry: Json, layout: Json) -> tuple[str, list[str]]:
        """Returns the shape of a struct or variant, which is `{ .. }` if it can grow, and its public fields."""
        kind, it = variant(layout)
        if it is None:
            numbers, has_private = [], False
        elif kind == "tuple":
            numbers, has_private = it, None in it
        else:
            numbers, has_private = it["fields"], it["has_stripped_fields"]
        types = {it["name"]: printer.type(it["inner"]["struct_field"]) for it in self.children(printer, numbers)}
        fields = [f"{name}: {text}" for name, text in types.items()]
        if has_private or "non_exhaustive" in entry["attrs"]:
            return " { .. }", fields
        if kind == "tuple":
            return f"({', '.join(types.values())})", []
        return "" if it is None else f" {{ {', '.join(sorted(types))} }}", fields

    def trait(self, printer: Printer, trait: Json) -> Iterator[str]:
        parameters, clause = printer.generics(trait["generics"])
        header = parameters + enclosed(": ", [printer.bounds(trait["bounds"])]) + clause
        required = []
        for entry in self.children(printer, trait["items"]):
            yield from self.member(printer, entry)
            kind, it = variant(entry["inner"])
            if not it[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[kind]]:
                required.append(entry["name"])
        yield f"trait{header} {'is unsafe and ' * trait['is_unsafe']}requires {{ {', '.join(sorted(required))} }}"
        if trait["is_dyn_compatible"]:
            yield "is dyn compatible"
        for block in self.children(printer, trait["implementations"]):
            it = block["inner"]["impl"]
            # Our own types list their implementations.
            path = it["for"].get("resolved_path")
            if not path or not self.crates.is_ours(self.crates.resolve(printer.crate, path["id"])):
                yield from self.implementation(printer, it, "")

    def implementation(self, printer: Printer, block: Json, owner: str) -> Iterator[str]:
        # A blanket implementation follows from the other facts.
        if block["blanket_impl"] or block["is_negative"]:
            return
        target = printer.type(block["for"])
        printer = replace(printer, substitutions=printer.substitutions | {"Self": target})
        parameters, clause = printer.generics(block["generics"])
        entries = self.children(printer, block["items"])
        if not block["trait"]:
            context = "" if target == owner else f" in impl{parameters} {target}{clause}"
            yield from (fact + context for entry in entries for fact in self.member(printer, entry))
            return
        trait = printer.path(block["trait"])
        types = sorted(
            f"{entry['name']} = {printer.type(entry['inner']['assoc_type']['type'])}"
            for entry in entries
            if "assoc_type" in entry["inner"]
        )
        if trait in UNSTABLE_TRAITS:
            return
        if target == owner and not clause and not types and "," not in trait:
            yield IMPLEMENTS + trait
        else:
            yield f"impl{parameters} {trait} for {target}{clause}{enclosed(' { ', types, ' }')}"

    def member(self, printer: Printer, entry: Json) -> Iterator[str]:
        """Describes an item that has no members itself."""
        name, (kind, it) = enclosed(" ", [entry["name"]]), variant(entry["inner"])
        if kind == "function":
            parameters, clause = printer.generics(it["generics"])
            yield f"{printer.qualifiers(it['header'])}fn{name}{parameters}{printer.signature(it['sig'])}{clause}"
            if it["header"]["is_const"]:
                yield f"const fn{name}"
        elif kind in ("constant", "assoc_const"):
            yield f"const{name}: {printer.type(it['type'])}"
        elif kind == "static":
            yield f"static{' mut' * it['is_mutable']}: {printer.type(it['type'])}"
        elif kind == "type_alias":
            yield f"type{printer.generics(it['generics'])[0]} = {printer.type(it['type'])}"
        elif kind == "assoc_type":
            parameters, clause = printer.generics(it["generics"])
            yield f"type{name}{parameters}{enclosed(': ', [printer.bounds(it['bounds'])])}{clause}"
        elif kind == "macro":
            rules = " ".join(it.partition("{")[2].split()).split("=> { ... };")[:-1]
            yield from (f"macro {rule.strip()}" for rule in rules)
        else:
            raise ApiError(f"unknown kind of item: {kind}")
