"""Uses /tmp and /dev/shm in many ways, and fails unless they are private.

The file `name` names a directory that the user has in both. The link `shortcut` leads to the one in /tmp.
"""

import contextlib
import multiprocessing
import os
import shutil
import socket
import subprocess
from pathlib import Path

NAME = Path("name").read_text()
PROJECT = Path.cwd()

for top in Path("/dev/shm", NAME), Path("/tmp", NAME):
    assert not top.exists() and NAME not in os.listdir(top.parent)
    top.mkdir()
    os.removedirs(top)
    top.mkdir()
    deep = top.joinpath("a" * 200, "b" * 200)
    deep.mkdir(parents=True)
    (deep / "new").write_text("long")
    (deep / "new").rename(top / "state")
    assert (top / "state").stat().st_size == 4
    shutil.rmtree(deep.parent)

state = top / "state"
(top / "link").symlink_to(state)
for path in "shortcut/state", os.path.relpath(state), top / "link", f"//tmp/../{state}", f"/proc/self/root{state}":
    Path(path).write_text(str(path))
    assert state.read_text() == str(path)

(top / "dangling").symlink_to(f"{top}.none")
with contextlib.suppress(FileExistsError):
    (top / "dangling").touch(exist_ok=False)

os.chdir("/tmp")
assert os.getcwd() == "/tmp"
Path(NAME, "state").write_text("#!/bin/sh")
state.chmod(0o700)
subprocess.run(state, check=True)
assert Path(f"..{PROJECT}/name").read_text() == NAME

with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as unix, multiprocessing.Lock():
    unix.bind(f"{top}/socket")
    unix.sendto(b"1", f"{top}/socket")
    unix.sendmsg([b"2"], [], 0, f"{top}/socket")
    unix.connect(f"{top}/socket")
    assert unix.recv(1) + unix.recv(1) == b"12"
