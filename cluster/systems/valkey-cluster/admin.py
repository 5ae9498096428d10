"""Admin script for a Valkey cluster: creates the cluster, and then migrates slots or triggers failovers.

Arguments: the task, this node's address, a comma-separated list of all addresses, and the node's directory.
Only the script on the first node acts, and it requests one change at a time.
"""

from __future__ import annotations

import itertools
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

sys.dont_write_bytecode = True

from client import PORT, Connection, ErrorReply

# Valkey needs three primaries.
NODES_WITH_REPLICAS = 6
PAUSE_SECONDS = 1
TIMEOUT_SECONDS = 2


def call(ip: str, *words: object) -> Any:
    return Connection(ip, TIMEOUT_SECONDS).call(*words)


def is_synchronized(ip: str) -> bool:
    role = call(ip, "ROLE")
    return bool(role[0] == "master" or role[3] == "connected")


def create(ips: list[str]) -> None:
    """Creates the cluster, and waits until every replica has synchronized and can replace its primary."""
    if "cluster_known_nodes:1\r" in call(ips[0], "CLUSTER", "INFO"):
        replicas = int(len(ips) >= NODES_WITH_REPLICAS)
        addresses = [f"{ip}:{PORT}" for ip in ips]
        options = ["--cluster-replicas", str(replicas), "--cluster-yes"]
        subprocess.run(["valkey-cli", "--cluster", "create", *addresses, *options], check=True)
    while not all(map(is_synchronized, ips)):
        time.sleep(0.1)


def migrate(ips: list[str], turn: int) -> None:
    """Moves the first sixth of the slots to the next primary."""
    last = 16384 // 6
    ranges = call(ips[0], "CLUSTER", "SLOTS")
    primaries = sorted({(primary[0], primary[2]) for _, _, primary, *_ in ranges})
    source = next((primary[0], primary[2]) for first, _, primary, *_ in ranges if first == 0)
    target = primaries[(primaries.index(source) + 1) % len(primaries)]
    print(f"migration {turn} from {source[0]} to {target[0]}", flush=True)
    call(source[0], "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, last, "NODE", target[1])


def failover(ips: list[str], turn: int) -> None:
    """Promotes the next node in rotation, if it is a replica."""
    ip = ips[turn % len(ips)]
    if call(ip, "ROLE")[0] != "master":
        print(f"failover {turn} to {ip}", flush=True)
        call(ip, "CLUSTER", "FAILOVER")


def main() -> None:
    task, ip, ips = sys.argv[1], sys.argv[2], sys.argv[3].split(",")
    created = Path(sys.argv[4], "created")
    tasks = {"migrate": migrate, "failover": failover}
    if task == "create":
        create(ips)
        created.touch()
        return
    if task != "none" and task not in tasks:
        sys.exit(f'error: admin is "{task}"; expected none, migrate or failover')
    if task == "none" or ip != ips[0]:
        signal.pause()
    while not created.exists():
        time.sleep(0.1)
    for turn in itertools.count():
        time.sleep(PAUSE_SECONDS)
        try:
            tasks[task](ips, turn)
        except (OSError, ErrorReply, StopIteration) as error:
            print(repr(error), flush=True)


if __name__ == "__main__":
    main()
