#!/usr/bin/env python3
"""Packs the static program and the licences of an unpacked release archive into a wheel, and prints its path."""

import argparse
import base64
import hashlib
import stat
import zipfile
from pathlib import Path

# Another project has the name `harness`.
PACKAGE = "consensus_harness"


def record(path: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{path},sha256={digest},{len(content)}\n"


def pack(archive: Path, version: str, architecture: str, output: Path) -> Path:
    name = f"{PACKAGE}-{version}"
    info, program = f"{name}.dist-info", f"{name}.data/scripts/harness"
    # A static program needs no C library.
    platforms = [f"{family}_{architecture}" for family in ("manylinux_2_17", "musllinux_1_1")]
    licences = sorted(archive.glob("*LICENSE*"))
    metadata = [
        "Metadata-Version: 2.4",
        f"Name: {PACKAGE.replace('_', '-')}",
        f"Version: {version}",
        "Summary: Finds bugs in your Paxos, Raft or database, without changes to its code",
        *(f"License-File: {licence.name}" for licence in licences),
    ]
    wheel = ["Wheel-Version: 1.0", "Generator: harness", "Root-Is-Purelib: false"]
    wheel += [f"Tag: py3-none-{platform}" for platform in platforms]
    files = {
        program: (archive / "harness").read_bytes(),
        f"{info}/METADATA": "\n".join([*metadata, ""]).encode(),
        f"{info}/WHEEL": "\n".join([*wheel, ""]).encode(),
        **{f"{info}/licenses/{licence.name}": licence.read_bytes() for licence in licences},
    }
    files[f"{info}/RECORD"] = "".join([*(record(*file) for file in files.items()), f"{info}/RECORD,,\n"]).encode()

    result = output / f"{name}-py3-none-{'.'.join(platforms)}.whl"
    with zipfile.ZipFile(result, "w") as packed:
        for path, content in files.items():
            entry = zipfile.ZipInfo(path)
            entry.external_attr = (stat.S_IFREG | (0o755 if path == program else 0o644)) << 16
            packed.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return result


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("archive", type=Path)
    parser.add_argument("version")
    parser.add_argument("architecture")
    parser.add_argument("output", type=Path)
    print(pack(**vars(parser.parse_args())))
