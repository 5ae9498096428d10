"""The Paxos of the tutorial, with proposals that return nothing.

    python3 paxos.py NUMBER BUG [VALUE]

Nodes 1 to 3 are acceptors. Any node proposes the VALUE of its command line, a value on its stdin, and the value of
the request `START 7`, in the background. It prints `decided 7`, and responds to `READ` like the tutorial's node.
"""

import os
import queue
import sys
import threading
import time
from importlib import import_module
from typing import Any

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../../../../docs/examples"))
paxos: Any = import_module("paxos")
usual_response = paxos.respond
OTHER_LEARNERS = [int(port) for port in os.environ.get("LEARNERS", "").split()]


def decide(value: int) -> None:
    while (response := paxos.propose(value)) == "TIMEOUT":
        pass
    message = response.replace("CHOSEN", "LEARN")
    respond(message.split())
    for port in OTHER_LEARNERS:
        threading.Thread(target=paxos.ask, args=(port, message, queue.Queue()), daemon=True).start()


def start(value: str) -> None:
    threading.Thread(target=decide, args=(int(value),), daemon=True).start()


def respond(request: list[str]) -> str:
    if request[0] == "START":
        start(request[1])
        return "STARTED"
    if request[0] == "LEARN":
        sys.stdout.write(f"decided {request[1]}\n")
    return str(usual_response(request))


def main() -> None:
    paxos.respond = respond
    if os.path.exists("state.json") and paxos.BUG != "forget-state":
        with open("state.json") as file:
            paxos.state.update(paxos.json.load(file))
    if len(sys.argv) > 3 and paxos.NUMBER > len(paxos.PORTS):
        decide(int(sys.argv[3]))
        return
    server = paxos.socket.create_server(("127.0.0.1", 5000 + paxos.NUMBER))

    def accept() -> None:
        while True:
            threading.Thread(target=paxos.serve, args=(server.accept()[0],), daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    for value in sys.argv[3:] or sys.stdin:
        start(value)
    time.sleep(3600)


main()
