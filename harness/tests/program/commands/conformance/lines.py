"""Registers over a text protocol. Arguments: address, and how a request ends: newline, crlf, close or udp."""

import socket
import sys

ADDRESS, ENDING = (sys.argv[1], 7000), sys.argv[2]
registers: dict[bytes, bytes] = {}


def respond(request: bytes) -> bytes:
    match request.split():
        case [b"SET", key, value]:
            registers[key] = value
            return b"OK\n"
        case [b"GET", key]:
            return b"VALUE " + registers[key] + b"\n" if key in registers else b"NONE\n"
    return b"ERROR\n"


def serve(connection: socket.socket) -> None:
    terminator = {"newline": b"\n", "crlf": b"\r\n"}.get(ENDING)
    request = b""
    while data := connection.recv(1000):
        request += data
        if terminator and terminator in request:
            connection.sendall(respond(request))
            return
    if not terminator:
        connection.sendall(respond(request))


if ENDING == "udp":
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(ADDRESS)
    print("ready", flush=True)
    while True:
        datagram, sender = server.recvfrom(1000)
        server.sendto(respond(datagram), sender)

server = socket.create_server(ADDRESS)
print("ready", flush=True)
while True:
    try:
        with server.accept()[0] as accepted:
            serve(accepted)
    except OSError:
        pass
