"""Single-decree Paxos as a course would have it: three nodes on localhost, ports 5001 to 5003.

    python3 paxos.py NUMBER [BUG]

A client sends one line over TCP, and gets one line:

    PROPOSE 7  ->  CHOSEN 3, or TIMEOUT
    READ       ->  CHOSEN 3, or NOTHING if this node has not learned a value

BUG plants one of the classic mistakes in BUGS.
"""

import json
import os
import queue
import random
import socket
import sys
import threading
import time

PORTS = [5001, 5002, 5003]
BUGS = ["none", "accept-below-promise", "first-promise", "forget-state", "reuse-ballots", "minority"]
NUMBER = int(sys.argv[1])
BUG = sys.argv[2] if len(sys.argv) > 2 else "none"
QUORUM = len(PORTS) // 2 if BUG == "minority" else len(PORTS) // 2 + 1

# What a node must remember after a restart: its last round as a proposer, and its promise and vote as an acceptor.
state = {"round": 0, "promised": 0, "accepted_ballot": 0, "accepted_value": 0}
lock = threading.Lock()
learned: int | None = None


def save() -> None:
    """Survives kill -9. To survive a power failure, it would need fsync."""
    with open("state.new", "w") as file:
        json.dump(state, file)
    os.replace("state.new", "state.json")


def on_prepare(ballot: int) -> str:
    with lock:
        if ballot < state["promised"]:
            return f"REJECT {state['promised']}"
        state["promised"] = ballot
        save()
        print("promised", ballot)
        return f"PROMISE {state['accepted_ballot']} {state['accepted_value']}"


def on_accept(ballot: int, value: int) -> str:
    with lock:
        if ballot < state["promised"] and BUG != "accept-below-promise":
            return f"REJECT {state['promised']}"
        state.update(promised=max(ballot, state["promised"]), accepted_ballot=ballot, accepted_value=value)
        save()
        print("accepted", value, "in ballot", ballot)
        return "ACCEPTED"


def next_ballot() -> int:
    """Returns a ballot above all that this node knows. Its last digit is the node's number, so it is unique."""
    with lock:
        state["round"] = max(state["round"], state["promised"] // 10) + 1
        save()
        return state["round"] * 10 + (0 if BUG == "reuse-ballots" else NUMBER)


def ask(port: int, request: str, replies: queue.Queue[list[str]]) -> None:
    try:
        with socket.create_connection(("localhost", port), timeout=0.2) as connection:
            connection.sendall(f"{request}\n".encode())
            line = connection.makefile().readline()
    except OSError:
        line = ""
    replies.put(line.split() if line.endswith("\n") else ["LOST"])


def ask_all(request: str, wanted: str) -> list[list[str]]:
    """Sends a request to all nodes. Returns the first replies of the wanted kind if they are a quorum, else none."""
    replies: queue.Queue[list[str]] = queue.Queue()
    for port in PORTS:
        threading.Thread(target=ask, args=(port, request, replies), daemon=True).start()
    votes = []
    for _ in PORTS:
        reply = replies.get()
        if reply[0] == "REJECT":
            with lock:
                state["round"] = max(state["round"], int(reply[1]) // 10)
            break
        if reply[0] == wanted:
            votes.append(reply)
        if len(votes) == QUORUM:
            return votes
    return []


def propose(own_value: int) -> str:
    deadline = time.monotonic() + 0.8
    while time.monotonic() < deadline:
        ballot = next_ballot()
        if promises := ask_all(f"PREPARE {ballot}", "PROMISE"):
            votes = [(int(in_ballot), int(value)) for _, in_ballot, value in promises if in_ballot != "0"]
            value = own_value
            if votes:
                _, value = votes[0] if BUG == "first-promise" else max(votes)
            if ask_all(f"ACCEPT {ballot} {value}", "ACCEPTED"):
                print("chose", value, "in ballot", ballot)
                ask_all(f"LEARN {value}", "LEARNED")
                return f"CHOSEN {value}"
        time.sleep(random.uniform(0.001, 0.03))
    return "TIMEOUT"


def respond(request: list[str]) -> str:
    global learned
    match request:
        case ["PROPOSE", value]:
            return propose(int(value))
        case ["READ"]:
            return "NOTHING" if learned is None else f"CHOSEN {learned}"
        case ["PREPARE", ballot]:
            return on_prepare(int(ballot))
        case ["ACCEPT", ballot, value]:
            return on_accept(int(ballot), int(value))
        case ["LEARN", value]:
            learned = int(value)
            return "LEARNED"
    return "ERROR"


def serve(connection: socket.socket) -> None:
    with connection:
        try:
            line = connection.makefile().readline()
            if line.endswith("\n"):
                connection.sendall(f"{respond(line.split())}\n".encode())
        except OSError:
            pass  # The other side has given up.


def main() -> None:
    if BUG not in BUGS:
        sys.exit(f"unknown bug {BUG}; expected one of {', '.join(BUGS)}")
    if os.path.exists("state.json") and BUG != "forget-state":
        with open("state.json") as file:
            state.update(json.load(file))
    server = socket.create_server(("127.0.0.1", PORTS[NUMBER - 1]))
    while True:
        connection, _ = server.accept()
        threading.Thread(target=serve, args=(connection,), daemon=True).start()


main()
