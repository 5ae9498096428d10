"""Runs before a node, and fails if a system call behaves differently than on a machine of its own."""

import contextlib
import ctypes
import os
import socket
import struct
import sys
import time

LIBC = ctypes.CDLL(None)


def addresses(own: str) -> None:
    for family, prefix in (socket.AF_INET, ""), (socket.AF_INET6, "::ffff:"):
        address = (prefix + own, 4321)
        with socket.socket(family) as refused:
            assert refused.connect_ex(address) != 0
        # The second pass binds a port that has a closed connection, without SO_REUSEADDR.
        with socket.socket(family) as server, socket.socket(family) as client:
            server.bind(("", 4321))
            server.listen()
            client.connect(address)
            with server.accept()[0] as accepted:
                assert accepted.getsockname()[:2] == client.getpeername()[:2] == address
                assert client.getsockname()[0] == address[0]
        with socket.socket(family, socket.SOCK_DGRAM) as server, socket.socket(family, socket.SOCK_DGRAM) as client:
            server.bind(address)
            client.sendmsg([b"request"], [], 0, address)
            data, sender = server.recvfrom(100)
            assert (data, sender[:2]) == (b"request", (address[0], client.getsockname()[1]))
            server.sendto(b"reply", sender)
            assert client.recvmsg(100)[3][:2] == address
    with socket.create_server(("", 4322)), socket.create_server(("::", 4322), family=socket.AF_INET6):
        socket.create_connection(("localhost", 4322)).close()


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
    elif call == "hidden":
        LIBC.prctl(4, 0, 0, 0, 0)  # PR_SET_DUMPABLE
        os.unlink(path)


if sys.argv[1] == "calls":
    addresses(sys.argv[2])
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
