"""ISIS total-order multicast between processes on loopback, with one log for each process.

Run `python group.py logs`. `--bug NAME` switches on one of three bugs.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import multiprocessing
import random
import socket
import string
from pathlib import Path
from typing import Any, TextIO

BUGS = ("stale-counter", "no-tie-break", "single-delivery")
WINDOW = 2
"""The number of its own messages that a member has in flight."""
LATE_FRACTION = 0.05
"""The share of requests that arrive late, as if they had been retransmitted."""

Priority = tuple[int, str]
"""A sequence number and the member that proposed it."""


class HoldBackQueue:
    """Proposes priorities, and delivers messages in the order of their agreed priorities."""

    def __init__(self, name: str, bug: str | None = None) -> None:
        self.name, self.bug = name, bug
        self.counter = 0
        self.held: dict[str, Priority] = {}
        self.agreed: set[str] = set()

    def propose(self, message: str) -> int:
        """Hold a message back, and return a number above all that this member has seen."""
        self.counter += 1
        self.held[message] = (self.counter, self.name)
        return self.counter

    def learn(self, message: str, priority: Priority) -> list[str]:
        """Record the agreed priority, and return the messages that are now deliverable."""
        if self.bug != "stale-counter":
            self.counter = max(self.counter, priority[0])
        self.held[message] = priority
        self.agreed.add(message)
        delivered = []
        while self.held and (head := min(self.held, key=self._position)) in self.agreed:
            del self.held[head]
            self.agreed.remove(head)
            delivered.append(head)
            if self.bug == "single-delivery":
                break
        return delivered

    def _position(self, message: str) -> tuple[object, ...]:
        priority = self.held[message]
        return priority[:1] if self.bug == "no-tie-break" else priority


class Member:
    """Sends and receives. Every event is logged before the packets that it causes are sent."""

    def __init__(self, name: str, options: argparse.Namespace, log: TextIO) -> None:
        self.name, self.options, self.log_file = name, options, log
        self.queue = HoldBackQueue(name, options.bug)
        self.random = random.Random(name)  # noqa: S311  # only delays and identifiers
        self.peers: dict[str, asyncio.StreamWriter] = {}
        self.proposals: dict[str, list[Priority]] = {}
        self.unsent = options.messages
        self.unlearned = options.messages * options.members
        self.finished = asyncio.Event()
        self.readers: list[asyncio.Task[None]] = []

    async def run(self, listener: socket.socket, ports: dict[str, int]) -> None:
        """Connect to all members, and return when every message has its agreed priority."""
        for name, port in ports.items():
            _, self.peers[name] = await asyncio.open_connection("127.0.0.1", port)
        listener.setblocking(False)
        for _ in ports:
            connection, _ = await asyncio.get_running_loop().sock_accept(listener)
            self.readers.append(asyncio.create_task(self.receive(connection)))
        for _ in range(WINDOW):
            self.multicast()
        await self.finished.wait()
        for writer in self.peers.values():
            writer.close()
        await asyncio.gather(*self.readers)

    async def receive(self, connection: socket.socket) -> None:
        """Handle each packet after a random delay, so that packets overtake one another."""
        handlers = {"request": self.propose, "proposal": self.collect, "agreement": self.learn}
        reader, writer = await asyncio.open_connection(sock=connection)
        async for line in reader:
            kind, *contents = json.loads(line)
            is_late = kind == "request" and self.random.random() < LATE_FRACTION
            delay_s = 0.03 if is_late else self.random.uniform(0, 0.002)
            asyncio.get_running_loop().call_later(delay_s, handlers[kind], *contents)
        writer.close()

    def multicast(self) -> None:
        if self.unsent > 0:
            self.unsent -= 1
            message = f"{self.random.getrandbits(48):012x}"
            self.proposals[message] = []
            self.log("multicast", id=message)
            for peer in self.peers:
                self.send(peer, "request", message, self.name)

    def propose(self, message: str, sender: str) -> None:
        number = self.queue.propose(message)
        self.log("propose", id=message, seq=number)
        self.send(sender, "proposal", message, number, self.name)

    def collect(self, message: str, number: int, proposer: str) -> None:
        self.log("collect", id=message, seq=number, proposer=proposer)
        self.proposals[message].append((number, proposer))
        if len(self.proposals[message]) == len(self.peers):
            agreed = max(self.proposals.pop(message))
            for peer in self.peers:
                self.send(peer, "agreement", message, *agreed)
            self.multicast()

    def learn(self, message: str, number: int, proposer: str) -> None:
        delivered = self.queue.learn(message, (number, proposer))
        self.log("learn", id=message, seq=number, proposer=proposer, delivered=delivered)
        self.unlearned -= 1
        if self.unlearned == 0:
            self.finished.set()

    def send(self, peer: str, *packet: object) -> None:
        self.peers[peer].write(json.dumps(packet).encode() + b"\n")

    def log(self, event: str, **fields: Any) -> None:  # noqa: ANN401  # any JSON value
        print(json.dumps({"event": event, **fields}), file=self.log_file)


def run_member(
    name: str, listener: socket.socket, ports: dict[str, int], options: argparse.Namespace
) -> None:
    with (options.logs / f"{name}.jsonl").open("w", encoding="utf-8") as log:
        asyncio.run(Member(name, options, log).run(listener, ports))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("logs", type=Path, help="the folder for the logs")
    parser.add_argument("--members", type=int, default=3, choices=range(1, 27), metavar="N")
    parser.add_argument("--messages", type=int, default=30, help="how many each member sends")
    parser.add_argument("--bug", choices=BUGS)
    options = parser.parse_args()
    if options.messages < 1:
        parser.error("--messages must be at least 1")
    options.logs.mkdir(parents=True, exist_ok=True)
    for earlier_log in options.logs.glob("node-?.jsonl"):
        earlier_log.unlink()
    names = [f"node-{letter}" for letter in string.ascii_lowercase[: options.members]]
    listeners = {name: socket.create_server(("127.0.0.1", 0)) for name in names}
    ports = {name: each.getsockname()[1] for name, each in listeners.items()}
    processes = [
        multiprocessing.Process(target=run_member, args=(name, listeners[name], ports, options))
        for name in names
    ]
    for process in processes:
        process.start()
    for process in processes:
        process.join()
    for listener in listeners.values():
        listener.close()
    raise SystemExit(any(process.exitcode for process in processes))


if __name__ == "__main__":
    main()
