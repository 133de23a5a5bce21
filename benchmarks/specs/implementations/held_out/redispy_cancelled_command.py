"""The asyncio connection pool of redis-py, where cancellation leaves a reply unread.

Sources: https://github.com/redis/redis-py/issues/2624
         https://github.com/redis/redis-py/issues/2665

A task is cancelled between writing a command and reading its reply. The connection returns to the
pool, and its next user receives that reply. The fix modelled here closes the socket whenever a
read is interrupted. Each task fetches its own session and retries after a connection error.
"""

from collections import deque
from dataclasses import dataclass, field
from typing import NamedTuple

from modelcheck import Spec, Steps, action, final, invariant, process, require

USERS = ("ann", "bob", "eve")
POOL_SIZE = 2
ATTEMPTS = 2
MAX_RESETS = 1

SESSIONS = {user: 100 + index for index, user in enumerate(USERS)}


class Command(NamedTuple):
    name: str
    key: str


@dataclass
class Connection:
    is_open: bool = False
    requests: deque[Command] = field(default_factory=deque)
    replies: deque[int] = field(default_factory=deque)

    def connect(self) -> None:
        # This check misses a reply that the server has yet to send.
        if self.replies:
            self.disconnect()
        self.is_open = True

    def disconnect(self) -> None:
        self.is_open = False
        self.requests.clear()
        self.replies.clear()

    def send(self, command: Command) -> None:
        if not self.is_open:
            raise ConnectionError("write to a closed socket")
        self.requests.append(command)

    def receive(self):
        """Return the next reply, or raise ConnectionError if the socket closes first."""
        yield "read"
        require(len(self.replies) > 0 or not self.is_open)
        if not self.is_open:
            raise ConnectionError("connection reset")
        return self.replies.popleft()


@dataclass
class Pool:
    connections: list[Connection]
    available: list[int]
    in_use: set[int] = field(default_factory=set)

    @classmethod
    def of_size(cls, size: int) -> "Pool":
        return cls([Connection() for _ in range(size)], list(range(size)))

    def acquire(self) -> int:
        """Return the most recently released slot, blocking while there is none."""
        require(len(self.available) > 0)
        slot = self.available.pop()
        self.in_use.add(slot)
        return slot

    def release(self, slot: int) -> None:
        self.in_use.remove(slot)
        self.available.append(slot)


class X(Spec):
    """Only a connection error closes the socket."""

    pool: Pool = Pool.of_size(POOL_SIZE)
    results: dict[str, int] = {}
    failed: set[str] = set()
    resets: int = 0

    def read_response(self, connection: Connection):
        return (yield from connection.receive())

    def execute(self, command: Command):
        """Return the reply to a command, or raise the error of the last attempt."""
        slot = self.pool.acquire()
        connection = self.pool.connections[slot]
        try:
            for attempt in range(1, ATTEMPTS + 1):
                try:
                    connection.connect()
                    yield "write"
                    connection.send(command)
                    return (yield from self.read_response(connection))
                except ConnectionError:
                    connection.disconnect()
                    if attempt == ATTEMPTS:
                        raise
        finally:
            self.pool.release(slot)

    @process(USERS, cancels=1)
    def request(self, user: str) -> Steps:
        try:
            self.results[user] = yield from self.execute(Command("GET", user))
        except ConnectionError:
            self.failed.add(user)

    @action(by="server")
    def serve(self, slot: int) -> None:
        require(slot in range(POOL_SIZE))
        connection = self.pool.connections[slot]
        require(len(connection.requests) > 0)
        command = connection.requests.popleft()
        connection.replies.append(SESSIONS[command.key])

    @action(by="network")
    def reset(self, slot: int) -> None:
        require(slot in self.pool.in_use)
        require(self.resets < MAX_RESETS)
        self.resets += 1
        self.pool.connections[slot].disconnect()

    @invariant
    def users_get_their_own_session(self) -> bool:
        return all(session == SESSIONS[user] for user, session in self.results.items())

    @invariant
    def no_connection_leaks(self) -> bool:
        return sorted([*self.pool.available, *self.pool.in_use]) == list(range(POOL_SIZE))

    @final
    def idle(self) -> bool:
        return not self.pool.in_use


class XFixed(X):
    """Any interrupted read closes the socket."""

    def read_response(self, connection: Connection):
        has_reply = False
        try:
            reply = yield from connection.receive()
            has_reply = True
            return reply
        finally:
            if not has_reply:
                connection.disconnect()
