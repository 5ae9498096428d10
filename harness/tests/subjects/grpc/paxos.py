"""Single-decree Paxos in memory, with blocking gRPC calls on fixed ports. Usage: paxos.py INDEX BUG"""

import json
import socketserver
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import grpc  # type: ignore[import-untyped]

Message = dict[str, Any]
INDEX, BUG = int(sys.argv[1]), sys.argv[2]
PEERS = [grpc.insecure_channel(f"localhost:{50050 + index}").unary_unary("/Paxos/Call") for index in (1, 2, 3)]
lock = threading.Lock()
state: Message = {"promised": 0, "vote": [0, 0], "round": 0}


def serve(data: bytes, _context: object) -> bytes:
    request = json.loads(data)
    is_accept = request["type"] == "accept"
    with lock:
        is_granted = request["ballot"] >= state["promised"] or (is_accept and BUG == "accept-below-promise")
        if is_granted:
            state["promised"] = max(state["promised"], request["ballot"])
            if is_accept:
                state["vote"] = [request["ballot"], request["value"]]
        kind = "refusal" if not is_granted else "accepted" if is_accept else "promise"
        return json.dumps({"type": kind, "promised": state["promised"], "vote": state["vote"]}).encode()


def ask_all(request: Message) -> list[Message]:
    """Returns the replies that grant the request."""
    calls = [peer.future(json.dumps(request).encode(), timeout=1) for peer in PEERS]
    replies = [json.loads(call.result()) for call in calls if not call.exception()]
    with lock:
        state["round"] = max([state["round"], *(reply["promised"] // 10 for reply in replies)])
    return [reply for reply in replies if reply["type"] != "refusal"]


def propose(own: int) -> str:
    for _ in range(3):
        with lock:
            state["round"] += 1
            ballot = 10 * state["round"] + INDEX
        promises = ask_all({"type": "prepare", "ballot": ballot})
        if len(promises) >= 2:
            voted, value = max(promise["vote"] for promise in promises)
            value = value if voted else own
            if len(ask_all({"type": "accept", "ballot": ballot, "value": value})) >= 2:
                return f"chosen {value}"
    return "timeout"


class Client(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        if line := self.rfile.readline():
            self.wfile.write(f"{propose(int(line))}\n".encode())


methods = grpc.method_handlers_generic_handler("Paxos", {"Call": grpc.unary_unary_rpc_method_handler(serve)})
server = grpc.server(ThreadPoolExecutor(2), [methods])
server.add_insecure_port(f"[::]:{50050 + INDEX}")
server.start()
socketserver.ThreadingTCPServer(("", 6000 + INDEX), Client).serve_forever()
