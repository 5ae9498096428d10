"""Makes each system call of the class NETWORK, and prints the results. They must not depend on the network of the harness.

The arguments are the node's name, the addresses of n1 and n2, and a port at which n2 can serve n1 before its program starts.
"""

import contextlib
import ctypes
import errno
import fcntl
import socket
import struct
import sys
import time
from collections.abc import Callable
from itertools import count, product
from pathlib import Path
from socket import AF_INET, AF_INET6, SOCK_DGRAM, SOCK_STREAM

LIBC = ctypes.CDLL(None)
NODE, OWN, PEER = sys.argv[1:4]
PEER_PORT = int(sys.argv[4])
PORTS = count(20000)
SOCKETS = contextlib.ExitStack()


def new(kind: int = SOCK_STREAM, family: int = AF_INET) -> socket.socket:
    created = SOCKETS.enter_context(socket.socket(family, kind))
    created.settimeout(30)
    return created


def address(family: int, host: str, port: int) -> tuple[str, int]:
    return (f"::ffff:{host}" if family == AF_INET6 and host else host), port


def stream(family: int, local: str, remote: str, port: int) -> object:
    """bind, listen, connect, accept4, getsockname and getpeername."""
    server, client = new(family=family), new(family=family)
    server.bind(address(family, local, port))
    server.listen()
    client.connect(address(family, remote, port))
    accepted, source = server.accept()
    with accepted:
        agree = source == accepted.getpeername() == client.getsockname()
        return server.getsockname(), accepted.getsockname(), client.getpeername(), source[0], agree


def datagram(family: int, local: str, remote: str, connects: bool) -> object:
    """sendto, sendmsg, recvfrom and recvmsg."""
    server, client, port = new(SOCK_DGRAM, family), new(SOCK_DGRAM, family), next(PORTS)
    server.bind(address(family, local, port))
    if connects:
        client.connect(address(family, remote, port))
    client.sendmsg([b"request"], [], 0, address(family, remote, port))
    source = server.recvfrom(100)[1]
    server.sendto(b"reply", source)
    return server.getsockname(), client.getsockname()[0], source[0], source[1] == client.getsockname()[1], client.recvmsg(9)


def reused_port() -> object:
    """Two senders have the same port on different addresses, one after the other."""
    server, port, shared = new(SOCK_DGRAM), next(PORTS), next(PORTS)
    server.bind(("", port))
    results = []
    for host in OWN, "127.0.0.1":
        with new(SOCK_DGRAM) as client:
            client.bind((host, shared))
            client.sendto(b"request", ("127.0.0.1", port))
            source = server.recvfrom(100)[1]
            server.sendto(b"reply", source)
            results.append((source[1], client.recv(9)))
    return results


def batch() -> object:
    server, client, port = new(SOCK_DGRAM), new(SOCK_DGRAM), next(PORTS)
    server.bind(("", port))
    server.setblocking(True)
    name = ctypes.create_string_buffer(struct.pack("H", AF_INET) + struct.pack(">H", port) + socket.inet_aton(OWN), 16)
    data = ctypes.create_string_buffer(5)
    vector = ctypes.create_string_buffer(struct.pack("PN", ctypes.addressof(data), 5))
    entries = ctypes.create_string_buffer(struct.pack("PNPN32x", ctypes.addressof(name), 16, ctypes.addressof(vector), 1) * 3)
    sent = LIBC.sendmmsg(client.fileno(), entries, 3, 0)
    return sent, entries.raw[56::64], LIBC.recvmmsg(server.fileno(), entries, sent, 0, None), name.raw[4:8]


def closed_port(kind: int, host: str, port: int) -> object:
    sent = new(SOCK_DGRAM).sendto(b"metric", (host, port))
    client = new(kind)
    client.connect((host, port))
    client.send(b"metric")
    with contextlib.suppress(ConnectionRefusedError):
        client.recv(1)
    return sent, client.getpeername(), client.getsockname()[0]


def two_binds(kind: int, hosts: tuple[str, str], option: int, port: int) -> None:
    for host in hosts:
        server = new(kind)
        if option:
            server.setsockopt(socket.SOL_SOCKET, option, 1)
        server.bind((host, port))
        port = server.getsockname()[1]


def only_ipv6() -> object:
    port = next(PORTS)
    with socket.create_server(("", port)), socket.create_server(("::", port), family=AF_INET6) as server:
        new().connect(("localhost", port))
        return server.getsockname()


def listen_without_bind(family: int, host: str) -> object:
    server, name = new(family=family), ctypes.create_string_buffer(28)
    server.listen()
    server.setblocking(True)
    new().connect((host, server.getsockname()[1]))
    LIBC.close(LIBC.accept(server.fileno(), name, ctypes.byref(ctypes.c_int(28))))
    return server.getsockname()[0], name.raw[4:]


def disconnect() -> object:
    client = new(SOCK_DGRAM, AF_INET6)
    client.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_RECVPKTINFO, 0)
    client.bind(("", next(PORTS)))
    client.connect(address(AF_INET6, OWN, 9))
    return LIBC.connect(client.fileno(), bytes(28), 28), client.getsockname()


def fast_open() -> object:
    client, port = new(), next(PORTS)
    client.setblocking(True)
    with socket.create_server(("", port)) as server:
        return client.sendto(b"early", socket.MSG_FASTOPEN, (OWN, port)), server.accept()[0].recv(9)


def foreign_address(family: int, host: str) -> None:
    new(family=family).bind((host, next(PORTS)))


def names() -> object:
    """uname, and the files about names."""
    own = socket.gethostname()
    hosts = [{entry[4][0] for entry in socket.getaddrinfo(host, 1)} for host in (own, "n2", "localhost")]
    return own, Path("/proc/sys/kernel/hostname").read_text(), hosts


def interfaces() -> object:
    found, entry = [], ctypes.c_void_p()
    LIBC.getifaddrs(ctypes.byref(entry))
    while entry.value:
        entry.value, name, flags, own = struct.unpack("PPIP", ctypes.string_at(entry.value, 32))
        if own and ctypes.string_at(own, 1)[0] == AF_INET:
            text = ctypes.string_at(name)
            replies = [fcntl.ioctl(new(), request, text.ljust(40, b"\0"))[16:24] for request in (0x8913, 0x8915, 0x891B)]
            found.append((text, flags, ctypes.string_at(own + 4, 4), replies))
    return found


def peer() -> object:
    while (client := new()).connect_ex((PEER, PEER_PORT)):
        time.sleep(0.1)
    client.send(b"?")
    return client.getsockname()[0], client.getpeername(), client.recv(100) == str(client.getsockname()).encode()


def serve() -> None:
    with socket.create_server(("", PEER_PORT)) as server:
        while True:
            accepted, source = server.accept()
            with accepted, contextlib.suppress(OSError):
                if accepted.recv(1) == b"?":
                    accepted.send(str(source).encode())
                    return


def show(probe: Callable[..., object], *arguments: object) -> None:
    with SOCKETS:
        try:
            result = probe(*arguments)
        except OSError as error:
            result = errno.errorcode.get(error.errno or 0, error)
    print("probe", probe.__name__, *arguments, "->", result)


def main() -> None:
    local = "127.0.0.1"
    for family, hosts in product((AF_INET, AF_INET6), (("", OWN), ("", local), (OWN, OWN), (local, local))):
        # The port has closed connections, and no socket has SO_REUSEADDR. On a shared localhost, closing takes a moment.
        show(stream, family, *hosts, next(PORTS) if local == OWN else 4321)
        show(datagram, family, *hosts, False)
        show(datagram, family, *hosts, True)
        show(listen_without_bind, family, hosts[1])
    show(stream, AF_INET, "", OWN, 80)
    show(stream, AF_INET, local, OWN, next(PORTS))
    show(stream, AF_INET, OWN, local, next(PORTS))
    for kind in SOCK_STREAM, SOCK_DGRAM:
        for host, port in product((local, OWN), (8125, 514)):
            show(closed_port, kind, host, port)
        for hosts in ("", ""), ("", local), (local, ""), (OWN, local), (OWN, ""):
            show(two_binds, kind, hosts, 0, 0)
        for option in 0, socket.SO_REUSEADDR, socket.SO_REUSEPORT:
            show(two_binds, kind, (OWN, OWN), option, next(PORTS))
    show(foreign_address, AF_INET, "10.0.0.2")
    show(foreign_address, AF_INET6, "::1")
    for probe in reused_port, batch, only_ipv6, disconnect, fast_open, names, interfaces, peer:
        show(probe)


if NODE == "n1":
    main()
elif NODE == "n2":
    serve()
