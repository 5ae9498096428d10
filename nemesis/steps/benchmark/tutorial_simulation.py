"""Proves that a mutant of a tutorial gives a wrong answer, like programs/simulation.c: with random phases, and no search."""

import ast
import io
import json
import random
import sys
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Generator
from functools import partial
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

NODES = (1, 2, 3)
HELD_MAX = 8
Link = tuple[int, int]
# What a mutant can raise. Its process would crash, so the trial proves no wrong answer.
ERRORS = (AttributeError, LookupError, NameError, TypeError, ValueError)


def ignore(*_: object) -> None:
    pass


class Simulation(ABC):
    PHASES_MAX: int

    def __init__(self, tree: ast.Module) -> None:
        self.rng = random.Random(1)
        self.events = 0
        self.is_wrong = False
        # A message is the function that handles its arrival.
        self.held: dict[Link, list[Callable[[], object]]] = defaultdict(list)
        self.disks: dict[int, str] = {}
        self.seen: list[str] = []
        self.modules: dict[int, dict[str, Any]] = {}
        code = compile(tree, "mutant", "exec")
        for node in NODES:
            self.modules[node] = {"__name__": "mutant", "print": ignore}
            with patch.object(sys, "argv", ["", str(node), str(len(NODES))]):
                exec(code, self.modules[node])  # noqa: S102 (the code is the tutorial's)

    @abstractmethod
    def start(self, node: int) -> None: ...

    @abstractmethod
    def act(self, node: int) -> None:
        """A call or a timeout."""

    def post(self, link: Link, arrival: Callable[[], object]) -> None:
        self.held[link] = [*self.held[link][-HELD_MAX:], arrival]

    def deliver(self, links: list[Link], count: int, lateness: float) -> None:
        for _ in range(count):
            if not (ready := [self.held[link] for link in links if self.held[link]]):
                return
            held = self.rng.choice(ready)
            self.events += 1
            held.pop(self.rng.randrange(len(held)) if self.rng.random() < lateness else -1)()

    def begin_trial(self) -> None:
        self.held.clear()
        self.disks.clear()
        self.seen.clear()
        for node in NODES:
            self.start(node)

    def run_trial(self) -> None:
        self.begin_trial()
        crashes = self.rng.choice([0, 0.12, 0.24])
        lateness = self.rng.choice([0.05, 0.35, 0.65])
        for _ in range(self.rng.randrange(4, self.PHASES_MAX)):
            node, peer = self.rng.sample(NODES, 2)
            links = [link for link in ((node, peer), (peer, node)) if self.rng.random() < 0.85]
            if self.rng.random() < crashes:
                self.start(self.rng.choice(NODES))
            for _ in range(self.rng.randint(1, 3)):
                self.events += 1
                self.act(node)
                self.deliver(links, self.rng.randrange(7), lateness)

    def passes_calm_trial(self) -> bool:
        self.begin_trial()
        try:
            for _ in range(20):
                self.act(1)
                self.deliver([(a, b) for a in NODES for b in NODES], 100, 1)
        except ERRORS:
            return False
        return bool(self.seen) and not self.is_wrong

    def prove(self, limit: int) -> int:
        """The events until a wrong answer. 0 if there is none, or the mutant fails without any fault."""
        if not self.passes_calm_trial():
            return 0
        while self.events < limit and not self.is_wrong:
            try:
                self.run_trial()
            except ERRORS:
                continue
        return self.events if self.is_wrong else 0


class Raft(Simulation):
    """Each key gets one write. `seen` has the keys whose write was acknowledged."""

    PHASES_MAX = 40

    def __init__(self, source: str) -> None:
        super().__init__(ast.parse(source))
        self.nodes: dict[int, Any] = {}
        for node, module in self.modules.items():
            udp = SimpleNamespace(bind=ignore, sendto=partial(self.send, node))
            module["socket"] = SimpleNamespace(socket=lambda udp=udp, **_: udp, SOCK_DGRAM=0)
            module["open"] = lambda _, node=node: io.StringIO(self.disks.get(node, '[0, null, [[0, ""]]]'))
            module["respond"] = self.judge
            module["Node"].save = lambda it, node=node: self.disks.update({node: json.dumps([it.term, it.voted_for, it.log])})

    def send(self, sender: int, datagram: bytes, address: tuple[str, int]) -> None:
        receiver = address[1] % 10
        self.post((sender, receiver), lambda: self.nodes[receiver].on_message(datagram))

    def judge(self, command: str, response: str) -> None:
        function, key, *_ = command.split()
        if function == "WRITE" and response == "OK":
            self.seen.append(key)
        elif function == "READ" and response.startswith(("VALUE", "NOTHING")):
            self.is_wrong |= response != f"VALUE {key}"

    def start(self, node: int) -> None:
        self.nodes[node] = self.modules[node]["Node"]()

    def act(self, node: int) -> None:
        it = self.nodes[node]
        if self.rng.random() < (0.75 if it.role == "leader" else 0.05):
            reads = self.seen and self.rng.random() < 0.5
            command = f"READ {self.rng.choice(self.seen[-3:])}" if reads else f"WRITE {self.events} {self.events}"
            it.on_request(command, command)
        elif it.role == "leader":
            it.replicate()
        elif self.rng.random() < 0.75:
            it.become_candidate()


class Unblock(ast.NodeTransformer):
    """Turns a proposal into a generator, which yields its list of replies when it waits for one."""

    def visit_Call(self, node: ast.Call) -> ast.expr:
        name = ast.unparse(node.func)
        if name == "replies.get":
            return ast.Yield(ast.Name("replies", ast.Load()))
        return ast.YieldFrom(node) if name == "ask_all" else node


Replies = list[list[str]]
Proposal = Generator[Replies, list[str], str]


class Paxos(Simulation):
    """`seen` has the results of the proposals. A node's requests to itself arrive at once."""

    PHASES_MAX = 14

    def __init__(self, source: str) -> None:
        super().__init__(ast.fix_missing_locations(Unblock().visit(ast.parse(source))))
        self.waiting: dict[int, dict[Proposal, Replies]] = {}
        self.first_state = json.dumps(self.modules[1]["state"])
        for node, module in self.modules.items():
            module["save"] = lambda node=node: self.disks.update({node: json.dumps(self.modules[node]["state"])})
            module["queue"] = SimpleNamespace(Queue=list)
            module["time"] = SimpleNamespace(monotonic=self.clock, sleep=ignore)
            module["threading"] = SimpleNamespace(Thread=partial(self.thread, node))

    def clock(self) -> float:
        self.events += 1
        return self.events / 50

    def thread(self, node: int, args: tuple[int, str, Replies], **_: object) -> SimpleNamespace:
        port, request, replies = args
        peer = port % 10

        def arrive() -> None:
            reply = self.modules[peer]["respond"](request.split()).split()
            if peer == node:
                replies.append(reply)
            else:
                self.post((peer, node), partial(self.resume, node, replies, [reply]))

        return SimpleNamespace(start=arrive if peer == node else partial(self.post, (node, peer), arrive))

    def resume(self, node: int, replies: Replies, new: Replies) -> None:
        replies += new
        waiting = self.waiting[node]
        for proposal in list(waiting):
            try:
                while waiting[proposal]:
                    waiting[proposal] = proposal.send(waiting[proposal].pop(0))
            except StopIteration as end:
                del waiting[proposal]
                self.seen += end.value.split()[1:]
                self.is_wrong |= len(set(self.seen)) > 1

    def start(self, node: int) -> None:
        self.modules[node]["state"] = json.loads(self.disks.get(node, self.first_state))
        self.waiting[node] = {}
        for peer in NODES:
            self.held[peer, node].clear()

    def act(self, node: int) -> None:
        waiting = self.waiting[node]
        if not waiting or self.rng.random() < 0.1:
            proposal = self.modules[node]["propose"](self.events + 1)
            if (replies := next(proposal, None)) is not None:
                waiting[proposal] = replies
                self.resume(node, replies, [])
        elif self.rng.random() < 0.3:
            self.resume(node, self.rng.choice(list(waiting.values())), [["LOST"]] * len(NODES))


def prove(protocol: str, source: str, limit: int) -> int:
    return (Raft(source) if protocol == "raft" else Paxos(source)).prove(limit)
