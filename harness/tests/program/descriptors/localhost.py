"""Two nodes on fixed localhost ports. Node 1 decides; node 2 forwards to it, and prints how each attempt ends."""

import os
import socket
import sys
import threading

NUMBER, DATA = int(sys.argv[1]), sys.argv[2]


def decide(request: bytes) -> bytes:
    key, value = request.decode().split()
    if not os.path.islink(f"{DATA}/{key}"):
        os.symlink(value, f"{DATA}/{key}")
    return os.readlink(f"{DATA}/{key}").encode()


def log(name: str, outcome: object) -> None:
    """Writes a line in one piece, so that the lines of threads do not mix."""
    os.write(1, f"{name} {outcome}\n".encode())


def ask(name: str, kind: socket.SocketKind, request: bytes) -> bytes:
    with socket.socket(type=kind) as connection:
        connection.settimeout(0.2)
        try:
            connection.connect(("localhost", 6001))
            connection.send(request)
            response = connection.recv(100)
        except OSError as error:
            log(name, {ConnectionRefusedError: "refused", TimeoutError: "timeout"}.get(type(error), error))
            return b""
    log(name, "ok")
    return response


def forward(request: bytes, client: tuple[str, int]) -> None:
    udp.sendto(ask("udp", socket.SOCK_DGRAM, request) or b"lost", client)
    ask("tcp", socket.SOCK_STREAM, b"ping")


def serve_tcp() -> None:
    server = socket.create_server(("127.0.0.1", 6000 + NUMBER))
    while True:
        with server.accept()[0] as connection:
            connection.recv(100)


udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("127.0.0.1", 6000 + NUMBER))
threading.Thread(target=serve_tcp).start()
while True:
    datagram, sender = udp.recvfrom(100)
    if NUMBER == 1:
        udp.sendto(decide(datagram), sender)
    else:
        threading.Thread(target=forward, args=(datagram, sender)).start()
