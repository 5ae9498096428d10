"""Ways to store the state of the tutorials' programs. The variable STORAGE chooses one.

| correct | |
|---|---|
| `renamed` | renames a new file into place |
| `checksummed` | appends records with checksums, each in two writes |
| `sqlite`, `sqlite-wal` | SQLite with either journal |
| `mapped` | appends to a file that it has also mapped |
| `log-batch` | appends one unsynced record to a log that has a new name after each start |
| `leveldb-batch` | LevelDB with one batch |

| wrong | |
|---|---|
| `in-place` | overwrites its file, and cannot read an empty file |
| `forgetful` | overwrites its file, and takes an empty file for a new node |
| `both` | is forgetful, and has a second file that it overwrites like `in-place` |
| `write-behind` | returns before another thread has renamed the new file |
| `removed` | removes its file before it renames the new file |
| `log-puts`, `leveldb-puts` | like `log-batch` and `leveldb-batch`, with one write for each changed key |
| `one-log-puts` | like `log-puts`, but reads and appends to `state.log` through one descriptor |
| `file-puts` | replaces one file for each changed key, through a file with a random name |
| `term-in-place` | renames the log of a Raft into place, but is forgetful about its term and its vote |

The kinds with keys store a dictionary, and also write a diagnostic log.
"""

import ctypes
import glob
import json
import mmap
import os
import queue
import tempfile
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


class KeyStore:
    """Stores the changed keys of a dictionary."""

    def __init__(self) -> None:
        self.stored: dict[str, int] = {}
        self.diagnostics = os.open("debug.log", os.O_RDWR | os.O_CREAT | os.O_APPEND)

    def save(self, state: dict[str, int]) -> None:
        changes = {key: value for key, value in state.items() if self.stored.get(key, 0) != value}
        for batch in [changes] if KIND.endswith("batch") else [{key: changes[key]} for key in changes]:
            os.write(self.diagnostics, f"storing {batch}\n".encode())
            self.put(batch)
        self.stored.update(changes)

    def put(self, batch: dict[str, int]) -> None:
        raise NotImplementedError


class Log(KeyStore):
    def __init__(self) -> None:
        super().__init__()
        if KIND == "one-log-puts":
            self.log = os.open("state.log", os.O_RDWR | os.O_CREAT | os.O_APPEND)
            records = os.read(self.log, 1 << 20).decode().splitlines()
        else:
            names, records = sorted(glob.glob("0*.log")), []
            for name in names:
                with open(name) as file:
                    records += file
            self.log = os.open(f"{len(names):06}.log", os.O_WRONLY | os.O_CREAT)
        for record in records:
            self.stored.update(json.loads(record))

    def put(self, batch: dict[str, int]) -> None:
        os.write(self.log, f"{json.dumps(batch)}\n".encode())


class FileForEachKey(KeyStore):
    def __init__(self) -> None:
        super().__init__()
        for name in glob.glob("*.json"):
            with open(name) as file:
                self.stored.update(json.load(file))

    def put(self, batch: dict[str, int]) -> None:
        [key] = batch
        descriptor, path = tempfile.mkstemp(prefix=f"{key}.", suffix=".tmp", dir=".")
        os.write(descriptor, json.dumps(batch).encode())
        os.close(descriptor)
        os.replace(path, f"{key}.json")


class LevelDb(KeyStore):
    """Uses the default options, and so syncs no write."""

    def __init__(self) -> None:
        super().__init__()
        self.library = ctypes.CDLL("libleveldb.so")
        self.error = ctypes.c_char_p()
        options, size = self.call("options_create"), ctypes.c_size_t()
        self.call("options_set_create_if_missing", options, 1)
        self.database = self.call("open", options, b"db", ctypes.byref(self.error))
        for key in ("round", "promised", "accepted_ballot", "accepted_value"):
            query = (self.database, self.call("readoptions_create"), *self.sized(key))
            if value := self.call("get", *query, ctypes.byref(size), ctypes.byref(self.error)):
                self.stored[key] = int(ctypes.string_at(value, size.value))

    @staticmethod
    def sized(text: str) -> tuple[bytes, ctypes.c_size_t]:
        return text.encode(), ctypes.c_size_t(len(text))

    def call(self, name: str, *arguments: object) -> ctypes.c_void_p:
        function = self.library[f"leveldb_{name}"]
        function.restype = ctypes.c_void_p
        result = ctypes.c_void_p(function(*arguments))
        if self.error.value:
            raise OSError(self.error.value)
        return result

    def put(self, batch: dict[str, int]) -> None:
        puts = self.call("writebatch_create")
        for key, value in batch.items():
            self.call("writebatch_put", puts, *self.sized(key), *self.sized(str(value)))
        self.call("write", self.database, self.call("writeoptions_create"), puts, ctypes.byref(self.error))


KEY_STORES = {"log": Log, "one-log": Log, "file": FileForEachKey, "leveldb": LevelDb}
key_store = KEY_STORES[KIND.rpartition("-")[0]]() if KIND.endswith(("-puts", "-batch")) else None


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
    if KIND == "removed" and os.path.exists("state.json"):
        os.remove("state.json")
    os.replace("state.new", "state.json")
    sync_directory()


def write_behind() -> None:
    while True:
        replace(pending.get())


def save(state: Any) -> None:
    text = json.dumps(state)
    if key_store:
        key_store.save(state)
    elif KIND in ("renamed", "removed"):
        replace(text)
    elif KIND == "term-in-place":
        if load_term() != state[:2]:
            write("term.json", "w", json.dumps(state[:2]))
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


def load_term() -> Any:
    with open("term.json", "a+") as file:
        file.seek(0)
        return json.loads(file.read() or "[0, null]")


def load(default: Any) -> Any:
    if key_store:
        return key_store.stored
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
    if KIND == "term-in-place":
        return load_term() + json.loads(text)[2:]
    if KIND in ("checksummed", "mapped"):
        records = [line.partition(" ") for line in text.splitlines()]
        intact = [body for checksum, _, body in records if checksum == str(zlib.crc32(body.encode()))]
        return json.loads(intact[-1]) if intact else default
    return json.loads(text) if text or KIND == "in-place" else default


if KIND == "write-behind":
    threading.Thread(target=write_behind, daemon=True).start()
