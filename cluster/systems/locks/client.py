"""Client program for lease-based locks: redis-py's Lock, kazoo's Lock, and etcd's lock API.

docs/how-to/client-programs.md describes the protocol between the harness and this program. The argument
selects the class. To test another library, copy this file and replace the classes.

A client that pauses for longer than its lease loses the lock without noticing. Fencing tokens protect the
locked resource, because they increase from one owner to the next.
"""

from __future__ import annotations

import base64
import json
import sys
import threading
import urllib.request
from typing import Any

# Seconds until a lock expires. Must match `lease_ms` in the descriptors.
LEASE = 3


class Redis:
    """redis-py's Lock, on the master that Sentinel reports."""

    def __init__(self, ip: str, seconds: float) -> None:
        import redis.sentinel  # type: ignore

        self.is_lost = redis.exceptions.LockNotOwnedError
        sentinel = redis.sentinel.Sentinel([(ip, 26379)], socket_timeout=seconds)
        self.redis = sentinel.master_for("main", socket_timeout=seconds)

    def acquire(self, name: str, seconds: float) -> Any:
        """Returns the lock, or None if another client holds it."""
        lock = self.redis.lock(name, timeout=LEASE)
        return lock if lock.acquire(blocking_timeout=seconds) else None

    def token(self, lock: Any) -> int:
        return int(self.redis.incr(f"{lock.name}-token"))

    def release(self, lock: Any) -> bool:
        """Returns whether the client still held the lock."""
        try:
            lock.release()
        except self.is_lost:
            return False
        return True


class Kazoo:
    """kazoo's Lock. ZooKeeper releases it when the client's session ends."""

    def __init__(self, ip: str, seconds: float) -> None:
        import kazoo.client  # type: ignore

        self.is_late = (kazoo.exceptions.LockTimeout, kazoo.exceptions.CancelledError)
        self.zookeeper = kazoo.client.KazooClient(f"{ip}:2181", timeout=LEASE)
        self.zookeeper.start()

    def acquire(self, name: str, seconds: float) -> Any:
        lock = self.zookeeper.Lock(f"/{name}")
        # kazoo restarts its timeout whenever the client moves up in the queue.
        timer = threading.Timer(seconds, lock.cancel)
        timer.start()
        try:
            return lock if lock.acquire(timeout=seconds) else None
        except self.is_late:
            return None
        finally:
            timer.cancel()

    def token(self, lock: Any) -> int:
        _, status = self.zookeeper.get(f"{lock.path}/{lock.node}")
        return int(status.czxid)

    def release(self, lock: Any) -> bool:
        # kazoo does not report whether the session had expired.
        return bool(lock.release())


class Etcd:
    """etcd's lock API, over its JSON gateway. A lock expires with its lease."""

    def __init__(self, ip: str, seconds: float) -> None:
        self.url, self.seconds = f"http://{ip}:2379/v3/", seconds

    def call(self, function: str, arguments: dict[str, Any], seconds: float) -> Any:
        with urllib.request.urlopen(self.url + function, json.dumps(arguments).encode(), seconds) as answer:
            return json.load(answer)

    def acquire(self, name: str, seconds: float) -> Any:
        lease = self.call("lease/grant", {"TTL": LEASE}, self.seconds)["ID"]
        arguments = {"name": base64.b64encode(name.encode()).decode(), "lease": lease}
        try:
            answer = self.call("lock/lock", arguments, min(seconds, LEASE))
        except TimeoutError:
            # This also gives up the place in the queue.
            self.call("lease/revoke", {"ID": lease}, self.seconds)
            return None
        # The lease started before the wait, so it may have expired. Otherwise, renew it.
        renewed = self.call("lease/keepalive", {"ID": lease}, self.seconds)["result"]
        if "TTL" not in renewed:
            return None
        return {"lease": lease, "revision": int(answer["header"]["revision"])}

    def token(self, lock: Any) -> int:
        return int(lock["revision"])

    def release(self, lock: Any) -> bool:
        try:
            self.call("lease/revoke", {"ID": lock["lease"]}, self.seconds)
        except urllib.error.HTTPError as error:
            if error.code == 404:
                return False
            raise
        return True


def outcome(f: str, key: int, owner: Any) -> dict[str, Any]:
    """Executes an operation. `held` maps (key, owner) to the lock."""
    if f == "acquire":
        lock = locks.acquire(f"lock-{key}", seconds / 2)
        if lock is None:
            return {"type": "fail", "error": "another client holds the lock"}
        held[key, owner] = lock
        return {"type": "ok", "value": locks.token(lock)} if is_fenced else {"type": "ok"}
    lock = held.pop((key, owner), None)
    if lock is None:
        return {"type": "fail", "error": "this client does not hold the lock"}
    return {"type": "ok" if locks.release(lock) else "expired"}


def write_line(**fields: Any) -> None:
    print(json.dumps(fields), flush=True)


LIBRARIES: dict[str, type[Redis | Kazoo | Etcd]] = {"redis": Redis, "kazoo": Kazoo, "etcd": Etcd}
start = json.loads(sys.stdin.readline())
seconds = start["deadline_ms"] / 1000
is_fenced = start["workload"].startswith("fenced-")
locks = LIBRARIES[sys.argv[1]](start["ip"], seconds)
held: dict[tuple[int, Any], Any] = {}
write_line(ready=True)
for line in sys.stdin:
    operation = json.loads(line)
    try:
        answer = outcome(operation["f"], operation["key"], operation["value"])
    except Exception as error:  # noqa: BLE001 (after any error, the request may take effect)
        answer = {"type": "info", "error": repr(error)}
    write_line(id=operation["id"], **answer)
