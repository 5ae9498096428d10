"""Ways to store the state of the tutorials' programs. The variable STORAGE chooses one.

| correct | |
|---|---|
| `renamed` | renames a new file into place |
| `checksummed` | appends records with checksums, each in two writes |
| `sqlite`, `sqlite-wal` | SQLite with either journal |
| `mapped` | appends to a file that it has also mapped |

| wrong | |
|---|---|
| `in-place` | overwrites its file, and cannot read an empty file |
| `forgetful` | overwrites its file, and takes an empty file for a new node |
| `both` | is forgetful, and has a second file that it overwrites like `in-place` |
| `write-behind` | returns before another thread has renamed the new file |
"""

import json
import mmap
import os
import queue
import threading
import zlib
from typing import Any

KIND = os.environ["STORAGE"]
pending: queue.Queue[str] = queue.Queue()

if KIND.startswith("sqlite"):
    import sqlite3

    database = sqlite3.connect("state.db", isolation_level=None, check_same_thread=False)
    database.execute(f"PRAGMA journal_mode = {'WAL' if KIND == 'sqlite-wal' else 'DELETE'}")
    database.execute("PRAGMA wal_autocheckpoint = 8")
    database.execute("CREATE TABLE IF NOT EXISTS state (id INTEGER PRIMARY KEY, text)")


def write(name: str, mode: str, *parts: str) -> None:
    with open(name, mode) as file:
        for part in parts:
            file.write(part)
            file.flush()
        os.fsync(file.fileno())
        if KIND == "mapped":
            mmap.mmap(file.fileno(), 0).close()


def sync_directory() -> None:
    directory = os.open(".", os.O_RDONLY)
    os.fsync(directory)
    os.close(directory)


def replace(text: str) -> None:
    write("state.new", "w", text)
    os.replace("state.new", "state.json")
    sync_directory()


def write_behind() -> None:
    while True:
        replace(pending.get())


def save(state: Any) -> None:
    text = json.dumps(state)
    if KIND == "renamed":
        replace(text)
    elif KIND == "write-behind":
        pending.put(text)
    elif KIND.startswith("sqlite"):
        database.execute("REPLACE INTO state VALUES (1, ?)", (text,))
    elif KIND in ("checksummed", "mapped"):
        write("state.json", "a+", f"\n{zlib.crc32(text.encode())} ", text)
        sync_directory()
    else:
        if KIND == "both":
            write("format.json", "w", "1")
        write("state.json", "w", text)


def load(default: Any) -> Any:
    if KIND.startswith("sqlite"):
        row = database.execute("SELECT text FROM state").fetchone()
        return json.loads(row[0]) if row else default
    if not os.path.exists("state.json"):
        return default
    if KIND == "both":
        with open("format.json") as file:
            json.load(file)
    with open("state.json") as file:
        text = file.read()
    if KIND in ("checksummed", "mapped"):
        records = [line.partition(" ") for line in text.splitlines()]
        intact = [body for checksum, _, body in records if checksum == str(zlib.crc32(body.encode()))]
        return json.loads(intact[-1]) if intact else default
    return json.loads(text) if text or KIND == "in-place" else default


if KIND == "write-behind":
    threading.Thread(target=write_behind, daemon=True).start()
