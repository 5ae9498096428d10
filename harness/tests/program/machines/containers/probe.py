"""Runs before a node, and fails if a system call behaves differently than on a machine of its own."""

import contextlib
import ctypes
import os
import socket
import struct
import sys
import time

LIBC = ctypes.CDLL(None)


def timeout(length: float) -> None:
    first, _second = socket.socketpair()
    first.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, int(length * 1e6)))
    start = time.monotonic()
    with contextlib.suppress(BlockingIOError):
        first.recv(1)
    assert time.monotonic() - start > length * 0.9


def change(call: str, path: str) -> None:
    file = os.open(path, os.O_RDONLY)
    if call == "setxattr":
        os.setxattr(path, "user.mark", b"new")
    elif call == "fchmod":
        os.fchmod(file, 0o600)
    elif call == "futimens":
        os.utime(file, (1, 1))
    elif call == "lchown":
        os.lchown(path, os.getuid(), -1)
    elif call == "reopen":
        os.open(f"/proc/self/fd/{file}", os.O_WRONLY | os.O_TRUNC)
    elif call == "proc":
        os.unlink(f"/proc/self/cwd/{path}")
    elif call == "dev":
        os.unlink(f"/dev/..{os.path.abspath(path)}")
    elif call == "chain":
        for number in range(20):
            os.symlink(os.path.abspath(path), path := f"/tmp/link{number}")
        os.truncate(path, 0)
    elif call == "hidden":
        LIBC.prctl(4, 0, 0, 0, 0)  # PR_SET_DUMPABLE
        os.unlink(path)


if sys.argv[1] == "calls":
    timeout(0.1)
    assert LIBC.syscall(999) == -1
    with open("/dev/urandom", "rb") as device:
        print("random", device.read(8).hex())
elif sys.argv[1] == "timerfd":
    LIBC.timerfd_settime(LIBC.timerfd_create(1, 0), 0, struct.pack("4l", 0, 0, 1, 0), None)
elif sys.argv[1] == "service":
    socket.create_connection(("127.0.0.1", int(sys.argv[2]))).close()
else:
    change(sys.argv[1], sys.argv[2])
