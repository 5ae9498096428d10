#!/usr/bin/env python3
"""Prints the licences of all third-party code in a static `harness` program: crates, and the GNU C library.

Fails if a crate has no licence text. Needs Debian or Ubuntu, for the copyright file of the C library.
"""

import argparse
import json
import platform
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
LICENSE_FILE = re.compile(r"(un)?licen[cs]e|copying|copyright|notice", re.IGNORECASE)
GLIBC_FILES = [Path("/usr/share/doc/libc6/copyright"), Path("/usr/share/common-licenses/LGPL-2.1")]
# Apache's text names no copyright holder, so it also serves a crate that offers this licence but omits the file.
OFFERS_APACHE = {"Apache-2.0", "MIT OR Apache-2.0", "Apache-2.0 OR MIT"}
RULE = "=" * 100
HEADER = """\
The program `harness` contains the third-party code below. Each licence text follows the components that it applies to.
The source code of a crate is published in Rust's package registry: `cargo info NAME@VERSION` downloads it.
RUST-STD-LICENSES.html has the licences of Rust's standard library.
"""
GLIBC_NOTICE = """\
The program is statically linked with the GNU C Library (glibc), version {version} of {distribution}.
The library and its use are covered by the GNU Lesser General Public License, version 2.1 or later, which is below.
Its source code, with the distribution's patches, is in glibc-{version}-source.tar beside this archive.

You may modify the library, link the program with your version, and reverse engineer the program to debug such changes.
Take the source code of the harness from the same release, and build it on a machine that has your glibc installed:

    RUSTFLAGS="-C target-feature=+crt-static" cargo build --release --locked -p harness --target {target}

Without RUSTFLAGS, the program uses the machine's shared glibc instead.
"""
DEBIAN_ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}


@dataclass
class Crate:
    name: str
    version: str
    license: str
    directory: Path


def cargo(*arguments: str) -> str:
    return subprocess.run(["cargo", *arguments, "--locked"], cwd=ROOT, stdout=subprocess.PIPE, text=True, check=True).stdout


def linked_crates(target: str) -> Iterator[Crate]:
    """The third-party crates in the program, without macros and the dependencies of tests and build scripts."""
    tree = cargo("tree", "--package=harness", f"--target={target}", "--edges=normal,no-proc-macro", "--prefix=none")
    linked = {tuple(line.split()[:2]) for line in tree.splitlines()}
    metadata = json.loads(cargo("metadata", "--format-version=1", f"--filter-platform={target}"))
    for package in metadata["packages"]:
        if package["source"] is not None and (package["name"], f"v{package['version']}") in linked:
            directory = Path(package["manifest_path"]).parent
            yield Crate(package["name"], package["version"], package["license"] or "see the text", directory)


def license_files(crate: Crate) -> list[Path]:
    """Searches subdirectories too, because code that a crate has copied keeps its licence there."""
    files = [
        path
        for path in sorted(crate.directory.rglob("*"))
        if path.is_file()
        and path.suffix != ".rs"
        and any(LICENSE_FILE.match(part) for part in path.relative_to(crate.directory).parts)
    ]
    if files:
        return files
    if crate.license in OFFERS_APACHE:
        return [ROOT / "LICENSE-APACHE"]
    sys.exit(f"error: the crate {crate.name} {crate.version} ({crate.license}) has no licence file in {crate.directory}")


def glibc_version(target: str) -> str:
    """The version of the source package from which this machine's static C library for the target was built."""
    processor = target.split("-")[0]
    architecture = DEBIAN_ARCHITECTURES[processor]
    package = f"libc6-dev:{architecture}" if processor == platform.machine() else f"libc6-dev-{architecture}-cross"
    command = ["dpkg-query", "--show", "--showformat=${Version}", package]
    version = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False).stdout
    if not version:
        sys.exit(f"error: the version of glibc for {target} is unknown; run: apt-get install {package}")
    # Packages for cross compilers and rebuilt packages append a suffix to the version of their source.
    return re.sub(r"(cross|\+b)\d.*", "", version)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("target", help="target triple, such as x86_64-unknown-linux-gnu")
    parser.add_argument("--glibc-version", action="store_true", help="print only the version of glibc's source package")
    options = parser.parse_args()
    version = glibc_version(options.target)
    if options.glibc_version:
        print(version)
        return
    distribution = platform.freedesktop_os_release()["PRETTY_NAME"]
    notice = GLIBC_NOTICE.format(version=version, distribution=distribution, target=options.target)
    crates = linked_crates(options.target)
    components = {f"{crate.name} {crate.version} ({crate.license})": license_files(crate) for crate in crates}
    components[f"GNU C Library {version} (LGPL-2.1-or-later)"] = GLIBC_FILES

    # Many crates have the same text, which is printed only once.
    components_by_text: dict[str, set[str]] = {}
    for component, files in components.items():
        for file in files:
            text = file.read_text(encoding="utf-8", errors="replace").strip("\n")
            components_by_text.setdefault(text, set()).add(component)
    sections = [[RULE, *sorted(names), RULE, "", text, ""] for text, names in components_by_text.items()]
    sys.stdout.buffer.write("\n".join([HEADER, notice, *map("\n".join, sections)]).encode())


if __name__ == "__main__":
    main()
