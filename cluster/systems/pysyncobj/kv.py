"""A key-value service on PySyncObj, with one request on each HTTP connection. Reads go through the log.

The arguments have the form name=value. ../pysyncobj.toml describes them.
"""

from __future__ import annotations

import json
import os
import socket
import sys
import threading
import zlib

try:
    from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated  # type: ignore
except ImportError:
    sys.exit("PySyncObj is missing; install it: pip install pysyncobj==0.3.17")

OPTIONS = dict(word.split("=", 1) for word in sys.argv[1:])
HTTP_PORT = 8080
LEADER_STATE = 2
# LEADER_CHANGED is documented as "without command commit", but the old leader may have appended the command.
NO_EFFECT = {
    FAIL_REASON.QUEUE_FULL,
    FAIL_REASON.MISSING_LEADER,
    FAIL_REASON.DISCARDED,
    FAIL_REASON.NOT_LEADER,
    FAIL_REASON.REQUEST_DENIED,
}


def log(line: str) -> None:
    """Prints with one write, so that the lines of several threads do not mix."""
    os.write(1, f"{line}\n".encode())


class Store(SyncObj):  # type: ignore[misc]
    def __init__(self) -> None:
        conf = SyncObjConf(
            journalFile=OPTIONS["data"] + "/journal",
            fullDumpFile=OPTIONS["data"] + "/dump",
            logCompactionMinEntries=int(OPTIONS["snapshot_entries"]),
            appendEntriesUseBatch=OPTIONS["batch"] == "true",
            appendEntriesBatchSizeBytes=int(OPTIONS["batch_bytes"]),
            useFork=OPTIONS["fork"] == "true",
            dynamicMembershipChange=True,
            onStateChanged=self.log_state,
        )
        super().__init__(OPTIONS["self"], [it for it in OPTIONS["others"].split(",") if it], conf)
        # A dump contains the attributes that are set after the library's constructor.
        self.values: dict[str, int] = {}

    def log_state(self, _old: int, new: int) -> None:
        if new == LEADER_STATE:
            log(f"leader in term {self._getTerm()}")

    def log_entry(self, entry: str) -> None:
        digest = zlib.crc32(repr(sorted(self.values.items())).encode())
        log(f"applied {self.raftLastApplied + 1}: {entry}, state {digest:08x}")

    @replicated  # type: ignore
    def write(self, key: str, value: int) -> None:
        self.values[key] = value
        self.log_entry(f"write {key} {value}")

    @replicated  # type: ignore
    def read(self, key: str) -> int | None:
        self.log_entry(f"read {key}")
        return self.values.get(key)


def serve(store: Store, client: socket.socket) -> None:
    def respond(value: object, error: int) -> None:
        status = 200 if error == FAIL_REASON.SUCCESS else 503 if error in NO_EFFECT else 504
        body = json.dumps({"value": value, "error": error})
        head = f"HTTP/1.1 {status} -\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n"
        with client:
            try:
                client.sendall((head + body).encode())
            except OSError:
                return  # The client has given up.

    request = client.recv(4096).decode().split()
    if len(request) < 2:
        client.close()
        return
    name, *args = request[1].replace("%3A", ":").split("/")[1:]
    if name == "members":
        members = store.otherNodes | {store.selfNode}
        respond([{"address": node.id, "port": node.port} for node in members], FAIL_REASON.SUCCESS)
    elif name == "snapshot":
        store.forceLogCompaction()
        respond(None, FAIL_REASON.SUCCESS)
    elif OPTIONS["forward"] != "true" and not store._isLeader():
        respond(None, FAIL_REASON.NOT_LEADER)
    elif name == "write":
        store.write(args[0], int(args[1]), callback=respond)
    elif name == "read":
        store.read(args[0], callback=respond)
    elif name == "add":
        store.addNodeToCluster(args[0], respond)
    # Like the library's own tool, the service does not let a node request its own removal.
    elif name == "remove" and args[0] != OPTIONS["self"]:
        store.removeNodeFromCluster(args[0], respond)
    elif name == "transfer" and hasattr(store, "transferLeadership"):
        store.transferLeadership(args[0], respond)
    else:
        respond(None, FAIL_REASON.REQUEST_DENIED)


def main() -> None:
    store = Store()
    listener = socket.create_server((OPTIONS["self"].split(":")[0], HTTP_PORT))
    log("listening")
    while True:
        threading.Thread(target=serve, args=(store, listener.accept()[0]), daemon=True).start()


if __name__ == "__main__":
    main()
