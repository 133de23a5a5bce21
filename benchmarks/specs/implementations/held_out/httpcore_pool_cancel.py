"""Connection pool of httpcore (https://github.com/encode/httpcore/issues/1093).

The pool creates a connection for a queued request. If the request is cancelled
before it wakes up, the connection is neither idle nor closed, and keeps its slot.
The fix proposed in pull request 1094 discards busy connections without an owner.
"""

from __future__ import annotations

import enum

from modelcheck import Spec, Steps, action, invariant, leads_to, oneof, process, require, temporal

ORIGINS = {"search": "api", "profile": "api", "avatar": "cdn"}
TASKS = tuple(ORIGINS)


class ConnectError(Exception):
    """The TCP handshake failed."""


class State(enum.Enum):
    NEW = "new"
    ACTIVE = "active"
    IDLE = "idle"
    CLOSED = "closed"


class Connection:
    def __init__(self, origin: str) -> None:
        self.origin = origin
        self.state = State.NEW

    def is_idle(self) -> bool:
        return self.state is State.IDLE

    def close(self) -> None:
        self.state = State.CLOSED

    def round_trip(self) -> Steps:
        try:
            if self.state is State.NEW:
                yield "connect"
                if oneof([False, True]):
                    raise ConnectError(self.origin)
            self.state = State.ACTIVE
            yield "read response"
        except BaseException:
            self.close()
            raise
        else:
            self.state = State.IDLE


class PoolRequest:
    def __init__(self, task: str, origin: str) -> None:
        self.task = task
        self.origin = origin
        self.connection: Connection | None = None

    def wait_for_connection(self):
        if self.connection is None:
            yield "wait for connection"
            require(self.connection is not None)
        return self.connection


class Pool:
    def __init__(self, max_connections: int = 1, *, reclaim: bool = False) -> None:
        self._max_connections = max_connections
        self._reclaim = reclaim
        self.connections: list[Connection] = []
        self.requests: list[PoolRequest] = []

    def owners(self, connection: Connection) -> list[str]:
        return [request.task for request in self.requests if request.connection is connection]

    def available(self) -> list[Connection]:
        return [conn for conn in self.connections if conn.is_idle() and not self.owners(conn)]

    def is_orphan(self, connection: Connection) -> bool:
        return connection.state in (State.NEW, State.ACTIVE) and not self.owners(connection)

    def _prune(self) -> None:
        for connection in list(self.connections):
            if self._reclaim and self.is_orphan(connection):
                connection.close()
            if connection.state is State.CLOSED:
                self.connections.remove(connection)

    def _checkout(self, origin: str) -> Connection | None:
        available = self.available()
        for connection in available:
            if connection.origin == origin:
                return connection
        if len(self.connections) >= self._max_connections:
            if not available:
                return None
            self.connections.remove(available[0])
        connection = Connection(origin)
        self.connections.append(connection)
        return connection

    def assign(self) -> None:
        self._prune()
        for request in self.requests:
            if request.connection is None:
                request.connection = self._checkout(request.origin)

    def request(self, task: str, origin: str) -> Steps:
        request = PoolRequest(task, origin)
        self.requests.append(request)
        try:
            self.assign()
            connection = yield from request.wait_for_connection()
            yield from connection.round_trip()
        finally:
            self.requests.remove(request)
            self.assign()


class PoolCancel(Spec):
    pool: Pool = Pool()
    failures: int = 0

    @process(TASKS, cancels=1, fair="weak")
    def task(self, name: str) -> Steps:
        try:
            yield from self.pool.request(name, ORIGINS[name])
        except ConnectError:
            self.failures += 1

    @action(by="server")
    def keepalive_timeout(self) -> None:
        idle = self.pool.available()
        require(len(idle) > 0)
        idle[0].close()

    @invariant
    def no_leaked_slot(self) -> bool:
        return not any(map(self.pool.is_orphan, self.pool.connections))

    @invariant
    def exclusive_use(self) -> bool:
        return all(len(self.pool.owners(conn)) <= 1 for conn in self.pool.connections)

    @temporal
    def queue_drains(self):
        return leads_to(lambda: bool(self.pool.requests), lambda: not self.pool.requests)


class PoolCancelFixed(PoolCancel):
    pool: Pool = Pool(reclaim=True)
