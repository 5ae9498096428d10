"""Runs rustdoc, and finds the item behind every path that a user can import, across the crates of a workspace."""

import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

Json = Any

# The version of rustdoc's JSON in Rust 1.95.
FORMAT_VERSION = 57
# A function or macro may have the name of a module or type, so its path gets a suffix.
SUFFIXES = {"function": "()", "macro": "!"}


class ApiError(Exception):
    """The API could not be read."""


class Item(NamedTuple):
    """An entry in the JSON of one crate."""

    crate: str
    id: int


def document(root: Path, packages: list[str], whole_workspace: bool) -> dict[str, Json]:
    """Returns the JSON of the packages and of the workspace crates that they depend on."""
    command = ["cargo", "metadata", "--no-deps", "--format-version=1"]
    metadata = json.loads(subprocess.run(command, cwd=root, check=True, stdout=subprocess.PIPE).stdout)
    dependencies = {package["name"]: package["dependencies"] for package in metadata["packages"]}
    needed = list(packages)
    for package in needed:
        needed += {it["name"] for it in dependencies[package] if "path" in it and not it["kind"]} - set(needed)
    crates = [package.replace("-", "_") for package in needed]
    selection = ["--workspace"] if whole_workspace else [f"--package={package}" for package in needed]
    environment = os.environ | {
        "API_CRATES": " ".join(crates),
        "RUSTDOC": str(Path(__file__).resolve().with_name("rustdoc")),
        "RUSTDOCFLAGS": "-Zunstable-options --output-format=json --document-hidden-items --cap-lints=allow",
    }
    subprocess.run(["cargo", "doc", "--quiet", "--no-deps", *selection], cwd=root, env=environment, check=True)
    output = Path(metadata["target_directory"], "doc")
    documents = {crate: json.loads((output / f"{crate}.json").read_bytes()) for crate in crates}
    if any(it["format_version"] != FORMAT_VERSION for it in documents.values()):
        raise ApiError(f"rustdoc's JSON is not version {FORMAT_VERSION}; use the rust-version of Cargo.toml")
    return documents


def variant(value: Json) -> tuple[str, Json]:
    """Splits a serialised Rust enum into the name and the content of its variant."""
    if isinstance(value, str):
        return value, None
    ((name, content),) = value.items()
    return name, content


class Crates:
    """The JSON of several crates, with the references between them resolved."""

    def __init__(self, documents: dict[str, Json]) -> None:
        self.documents = documents
        self.definitions = {
            (entry["kind"], *entry["path"]): Item(crate, int(number))
            for crate, it in documents.items()
            for number, entry in it["paths"].items()
            if entry["crate_id"] == 0 and number in it["index"]
        }

    def __getitem__(self, item: Item) -> Json:
        return self.documents[item.crate]["index"][str(item.id)]

    def summary(self, item: Item) -> Json:
        """Returns the kind of an item, and the path of its definition, which may be private."""
        return self.documents[item.crate]["paths"][str(item.id)]

    def is_ours(self, item: Item) -> bool:
        entry = self.documents[item.crate]["index"].get(str(item.id))
        return entry is not None and entry["crate_id"] == 0

    def kind(self, item: Item) -> str:
        return variant(self[item]["inner"])[0] if self.is_ours(item) else str(self.summary(item)["kind"])

    def resolve(self, crate: str, number: int) -> Item:
        """Follows a reference to the workspace crate that defines the item, if there is one."""
        item = Item(crate, number)
        if self.is_ours(item):
            return item
        summary = self.summary(item)
        return self.definitions.get((summary["kind"], *summary["path"]), item)

    def members(self, parent: Item, outer: tuple[Item, ...] = ()) -> dict[str, tuple[Item, bool]]:
        """Returns the public names in a module or enum, each with its item and whether it is `doc(hidden)`."""
        if parent in outer:
            return {}
        if not self.is_ours(parent):
            raise ApiError(f"cannot list the re-exported {'::'.join(self.summary(parent)['path'])}")
        _, content = variant(self[parent]["inner"])
        named: dict[str, tuple[Item, bool]] = {}
        globbed: dict[str, dict[Item, bool]] = {}
        for number in content.get("items", content.get("variants")):
            item = Item(parent.crate, number)
            name, is_hidden = self[item]["name"], {"other": "#[doc(hidden)]"} in self[item]["attrs"]
            if use := self[item]["inner"].get("use"):
                name, item = use["name"], self.resolve(parent.crate, use["id"])
                if use["is_glob"]:
                    for name, (member, hidden) in self.members(item, (*outer, parent)).items():
                        globbed.setdefault(name, {})[member] = is_hidden or hidden
                    continue
            named[name + SUFFIXES.get(self.kind(item), "")] = (item, is_hidden)
        # A name that two globs give to different items cannot be imported.
        return {name: items.popitem() for name, items in globbed.items() if len(items) == 1} | named

    def paths(self, crate: str) -> Iterator[tuple[str, Item, bool]]:
        """Yields every importable path of a crate, with its item and whether it is `doc(hidden)`."""
        modules: list[tuple[str, tuple[Item, ...], bool]] = [
            (crate, (Item(crate, self.documents[crate]["root"]),), False)
        ]
        for prefix, chain, is_hidden in modules:
            for name, (item, hidden) in self.members(chain[-1]).items():
                yield f"{prefix}::{name}", item, is_hidden or hidden
                if self.kind(item) == "module" and item not in chain:
                    modules.append((f"{prefix}::{name}", (*chain, item), is_hidden or hidden))
