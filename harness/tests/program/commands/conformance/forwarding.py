"""Registers over a text protocol, HTTP or gRPC. The first node keeps them in a file, and the others forward requests to it.

Arguments: the node's number, its directory, the first node's host, and any of the habits that the code looks up.
Clients use the ports from 5001, and nodes the ports from 6001.
"""

import base64
import importlib
import json
import os
import signal
import socket
import socketserver
import sys
import threading
import time
from pathlib import Path
from typing import Any

INDEX, FILE, HOST, HABITS = int(sys.argv[1]), Path(sys.argv[2], "registers"), sys.argv[3], sys.argv[4:]
if "counts-from-0" in HABITS:
    INDEX = [1, 2][INDEX]
ADDRESS = "127.0.0.1" if "loopback" in HABITS else "0.0.0.0"
PEER_TYPE = socket.SOCK_DGRAM if "udp-peers" in HABITS else socket.SOCK_STREAM
registers: dict[str, str] = json.loads(FILE.read_text()) if FILE.exists() else {}
# For each key, its previous value and the time of its last write.
previous: dict[str, tuple[str | None, float]] = {}
lock = threading.Lock()
# The times at which the first node has refused a connection.
refusals: list[float] = []


def execute(request: str) -> str:
    verb, key, *rest = request.split()
    with lock:
        value = registers.get(key)
        if verb in ("SET", "ADD"):
            kept = f"{value}," if verb == "ADD" and value else ""
            previous[key], registers[key] = (value, time.monotonic()), kept + rest[0]
            FILE.with_suffix(".new").write_text(json.dumps(registers))
            FILE.with_suffix(".new").replace(FILE)
            return "OK"
        if "lags" in HABITS and key in previous and time.monotonic() < previous[key][1] + 0.3:
            value = previous[key][0]
    if "json" in HABITS and value:
        return f'{{"VALUE": {value}}}'
    return "NONE" if value is None else f"VALUE {value}"


def call(host: str, port: int, request: str) -> str:
    if "grpc-peers" in HABITS:
        return call_grpc(f"{host}:{port}", request)
    try:
        with socket.socket(type=PEER_TYPE) as peer:
            peer.settimeout(5)
            peer.connect((host, port))
            peer.sendall(request.encode())
            return peer.recv(1000).decode().strip()
    except OSError as error:
        if "takes-over" in HABITS and isinstance(error, ConnectionRefusedError):
            refusals.append(time.monotonic())
            return execute(request) if refusals[-1] > refusals[0] + 4 else "ERROR not the leader"
        return f"ERROR {error}"


def respond(request: str, port: int) -> bytes:
    if "slow" in HABITS and port < 6000:
        time.sleep(0.2)
    if INDEX == 1:
        return f"{execute(request)}\n".encode()
    if "refuses" in HABITS and port < 6000:
        return b"ERROR not the leader\n"
    return f"{call(HOST, 6001, request)}\n".encode()


def respond_to_http(method: str, path: str, body: str, port: int) -> tuple[int, object]:
    if path == "/ready":
        time.sleep(0.2 if "slow-probe" in HABITS else 0)
        return 404 if "no-probe" in HABITS else 200, {}
    verb = {"GET": "GET", "PUT": "SET", "POST": "ADD"}.get(method)
    if verb is None:
        return 405, {}
    match respond(f"{verb} {path} {body}\n", port).split():
        case [b"OK"]:
            return 200, {}
        case [b"NONE"]:
            return 200 if "omits" in HABITS else 404, {}
        case [b"VALUE", elements] if path.startswith("/sets/"):
            return 200, {"value": [{"id": int(it)} for it in elements.split(b",")]}
        case [b"VALUE", value]:
            return 200, {"value": base64.b64encode(value).decode() if "base64" in HABITS else int(value)}
    return 504, {}


def encode(*fields: str) -> bytes:
    """Return a protobuf message with these short strings as its fields."""
    return b"".join(bytes([8 * number + 2, len(it)]) + it.encode() for number, it in enumerate(fields, 1))


def decode(message: bytes) -> list[str]:
    return [message[2 : 2 + message[1]].decode(), *decode(message[2 + message[1] :])] if message else []


def call_grpc(address: str, request: str) -> str:
    grpc = importlib.import_module("grpc")
    try:
        with grpc.insecure_channel(address) as channel:
            return decode(channel.unary_unary("/Store/Forward")(encode(request), timeout=5))[0]
    except grpc.RpcError:
        return "ERROR"


def serve_grpc(port: int) -> Any:
    grpc = importlib.import_module("grpc")

    def forward(request: bytes, _: Any) -> bytes:
        return encode(execute(decode(request)[0]))

    def access(request: bytes, context: Any) -> bytes:
        fields = decode(request)
        word, *value = respond(f"{'SET' if fields[1:] else 'GET'} {' '.join(fields)}\n", port).decode().split()
        if word == "ERROR" or word == "NONE" and "omits" not in HABITS:
            context.abort(grpc.StatusCode.UNAVAILABLE if word == "ERROR" else grpc.StatusCode.NOT_FOUND, word)
        return encode(*value)

    methods = {it.__name__.title(): grpc.unary_unary_rpc_method_handler(it) for it in (forward, access)}
    pool = importlib.import_module("concurrent.futures").ThreadPoolExecutor(8)
    server = grpc.server(pool, handlers=[grpc.method_handlers_generic_handler("Store", methods)])
    server.add_insecure_port(f"{ADDRESS}:{port}")
    server.start()
    return server


class Stream(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        port = self.connection.getsockname()[1]
        request = self.rfile.read() if "reads-to-end" in HABITS and port < 6000 else self.rfile.readline()
        if request.endswith(b" HTTP/1.1\r\n"):
            headers = dict(line.lower().split(b":", 1) for line in iter(lambda: self.rfile.readline().strip(), b""))
            method, path, _ = request.decode().split()
            body = self.rfile.read(int(headers.get(b"content-length", 0))).decode()
            status, document = respond_to_http(method, path, body, port)
            text = json.dumps(document)
            head = f"HTTP/1.1 {status} Status\r\nconnection: close\r\ncontent-length: {len(text)}"
            self.wfile.write(f"{head}\r\n\r\n{text}".encode())
        elif request:
            self.wfile.write(respond(request.decode(), port))


class Datagram(socketserver.DatagramRequestHandler):
    def handle(self) -> None:
        self.wfile.write(respond(self.rfile.read().decode(), self.request[1].getsockname()[1]))


def serve(port: int, is_udp: bool) -> None:
    socketserver.ThreadingTCPServer.allow_reuse_address = True
    if is_udp:
        server: socketserver.BaseServer = socketserver.ThreadingUDPServer((ADDRESS, port), Datagram)
    else:
        server = socketserver.ThreadingTCPServer((ADDRESS, port), Stream)
    threading.Thread(target=server.serve_forever, args=[60]).start()


if "not-root" in HABITS and os.geteuid() == 0:
    sys.exit("cannot be run as root")
if "ignores-sigterm" in HABITS:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    signal.signal(signal.SIGINT, signal.SIG_DFL)
if "forgets" in HABITS:
    registers.clear()
if "slow-start" in HABITS:
    time.sleep(1.5)
if "probes" in HABITS:
    # The node's own ports, which are still closed, and a service that no node has.
    for closed in 5000 + INDEX, 6000 + INDEX, 8125:
        call("localhost", closed, "PING\n")
if "needs-first" in HABITS and INDEX > 1:
    while call(HOST, 6001, "GET 0\n").startswith("ERROR"):
        time.sleep(0.1)
# A gRPC server ends with its last reference.
grpc_servers = []
for base, users in (6000, "peers"), (5000, "clients"):
    if f"grpc-{users}" in HABITS:
        grpc_servers.append(serve_grpc(base + INDEX))
    else:
        serve(base + INDEX, f"udp-{users}" in HABITS)
print("ready", flush=True)
threading.Event().wait()
