"""A durable store of registers, with a journal and checkpoints. The setting `bug` plants one of five
crash-consistency bugs; docs/reference/power-failures.md describes them.

Each write is appended to `journal` and synced. Every 25 writes, `checkpoint` receives all registers and the
journal is emptied. After a disk error the server exits, because it no longer knows what is durable.
"""

import os
import socket
import sys
import zlib
from _thread import allocate_lock, start_new_thread

IP, BUG, STYLE = sys.argv[1:4]
BUGS = ["truncate-first", "header-first", "no-directory-sync", "overwrite", "recovery-twice"]
CHECKPOINT_EVERY = 25
# One sector, which a disk writes atomically.
RECORD_BYTES = 512

registers: dict[str, str] = {}
sequence = 0
lock = allocate_lock()


def record(*fields: object) -> bytes:
    text = " ".join(map(str, fields)).ljust(RECORD_BYTES - 8).encode()
    return b"%08x%s" % (zlib.crc32(text), text)


def parse(data: bytes) -> list[list[str]]:
    """Returns the fields of all records before the first damaged one."""
    records = []
    for start in range(0, len(data), RECORD_BYTES):
        checksum, text = data[start : start + 8], data[start + 8 : start + RECORD_BYTES]
        if checksum != b"%08x" % zlib.crc32(text) or len(text) != RECORD_BYTES - 8:
            break
        records.append(text.decode().split())
    return records


def read(name: str) -> bytes:
    try:
        with open(name, "rb") as file:
            return file.read()
    except FileNotFoundError:
        return b""


def write(name: str, offset: int, data: bytes, flags: int = 0) -> None:
    """Writes to a file and syncs it."""
    fd = os.open(name, os.O_WRONLY | os.O_CREAT | flags)
    if data and os.pwrite(fd, data, offset) < len(data):
        raise OSError("short write")
    os.fsync(fd)
    os.close(fd)


def sync_directory() -> None:
    fd = os.open(".", os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


def empty_journal() -> None:
    write("journal", 0, b"", os.O_TRUNC)


def snapshot(offset: int) -> tuple[bytes, bytes]:
    """Returns the header and the body of a checkpoint whose body starts at `offset`."""
    body = b"".join(record(key, value) for key, value in registers.items())
    return record(sequence, offset, len(body), zlib.crc32(body)), body


def replace_checkpoint() -> None:
    write("checkpoint.new", 0, b"".join(snapshot(RECORD_BYTES)), os.O_TRUNC)
    os.rename("checkpoint.new", "checkpoint")


def take_checkpoint() -> None:
    if BUG == "truncate-first":
        empty_journal()
    if BUG == "overwrite":
        write("checkpoint", 0, b"".join(snapshot(RECORD_BYTES)))
    elif BUG == "header-first" or STYLE == "append":
        end = os.path.getsize("checkpoint")
        header, body = snapshot(end)
        parts = [(end, body), (0, header)]
        for offset, data in reversed(parts) if BUG == "header-first" else parts:
            write("checkpoint", offset, data)
    else:
        replace_checkpoint()
        if BUG != "no-directory-sync":
            sync_directory()
    if BUG != "truncate-first":
        empty_journal()


def recover() -> None:
    global sequence
    checkpoint = read("checkpoint")
    for header in parse(checkpoint[:RECORD_BYTES]):
        number, offset, length, checksum = map(int, header)
        body = checkpoint[offset : offset + length]
        if zlib.crc32(body) == checksum:
            sequence = number
            registers.update((key, value) for key, value in parse(body))
    journal = "journal"
    if BUG == "recovery-twice" and os.path.exists("journal"):
        # A second recovery replaces the old journal with the empty one that the first recovery created.
        journal = "journal.old"
        os.rename("journal", journal)
        empty_journal()
        sync_directory()
    for position, key, value in parse(read(journal)):
        if int(position) > sequence:
            sequence, registers[key] = int(position), value
    replace_checkpoint()
    sync_directory()
    empty_journal()
    sync_directory()


def execute(words: list[str]) -> str:
    global sequence
    if words[0] == "READ":
        return f"VALUE {registers[words[1]]}" if words[1] in registers else "NOTHING"
    sequence += 1
    write("journal", os.path.getsize("journal"), record(sequence, words[1], words[2]))
    registers[words[1]] = words[2]
    if os.path.getsize("journal") >= CHECKPOINT_EVERY * RECORD_BYTES:
        take_checkpoint()
    return "OK"


def serve(connection: socket.socket) -> None:
    with connection:
        try:
            for line in connection.makefile():
                with lock:
                    try:
                        response = execute(line.split())
                    except OSError as error:
                        print(error, file=sys.stderr, flush=True)
                        os._exit(1)
                connection.sendall(response.encode() + b"\n")
        except ConnectionError:
            pass


if BUG not in ["none", *BUGS] or STYLE not in ["rename", "append"]:
    sys.exit(f"`bug` must be none or one of {', '.join(BUGS)}; `checkpoint` must be rename or append")
recover()
listener = socket.create_server((IP, 7000))
while True:
    start_new_thread(serve, (listener.accept()[0],))
