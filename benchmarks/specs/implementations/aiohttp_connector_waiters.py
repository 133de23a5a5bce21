"""The connection limit of aiohttp's connector, with a queue of waiting futures for each host.

Bug (aio-libs/aiohttp#9670): a request times out after its future was resolved but before it
resumes. The wakeup is lost, and the other requests wait although a slot is free.
Fix (as proposed in the report): such a request wakes the next waiter.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from typing import NamedTuple

from modelcheck import Cancelled, Spec, Steps, invariant, oneof, process, require


class ConnectionKey(NamedTuple):
    host: str
    port: int = 443


TARGETS = {
    "login": ConnectionKey("api"),
    "search": ConnectionKey("api"),
    "image": ConnectionKey("cdn"),
}
REQUESTS = tuple(TARGETS)


class ClientConnectorError(OSError):
    pass


@dataclass
class Future:
    request: str
    done: bool = False

    def set_result(self) -> None:
        assert not self.done
        self.done = True


@dataclass
class Connection:
    key: ConnectionKey
    should_close: bool = False


@dataclass
class Connector:
    limit: int = 1
    forward_wakeup: bool = False
    acquired: set[str] = field(default_factory=set)
    idle: dict[ConnectionKey, list[Connection]] = field(default_factory=dict)
    waiters: dict[ConnectionKey, deque[Future]] = field(default_factory=dict)

    @property
    def available(self) -> int:
        return self.limit - len(self.acquired)

    def connect(self, request: str, key: ConnectionKey):
        """Return a pooled or new connection, once there is a free slot."""
        while self.available <= 0:
            yield from self._wait_for_slot(request, key)

        # The slot is reserved before the handshake, during which other requests run.
        self.acquired.add(request)
        if (connection := self._get_idle(key)) is not None:
            return connection
        try:
            yield "handshake"
            if oneof(["accepted", "refused"]) == "refused":
                raise ClientConnectorError(key.host)
        except BaseException:
            self._release_slot(request)
            raise
        return Connection(key)

    def release(self, request: str, connection: Connection) -> None:
        if not connection.should_close:
            self.idle.setdefault(connection.key, []).append(connection)
        self._release_slot(request)

    def _wait_for_slot(self, request: str, key: ConnectionKey) -> Steps:
        future = Future(request)
        self.waiters.setdefault(key, deque()).append(future)
        try:
            yield "queued"
            require(future.done)
        except Cancelled:
            try:
                self.waiters[key].remove(future)
            except (KeyError, ValueError):
                if self.forward_wakeup:
                    self._wake_next()
            raise
        finally:
            if key in self.waiters and not self.waiters[key]:
                del self.waiters[key]

    def _get_idle(self, key: ConnectionKey) -> Connection | None:
        connections = self.idle.get(key)
        if not connections:
            return None
        connection = connections.pop()
        if not connections:
            del self.idle[key]
        return connection

    def _release_slot(self, request: str) -> None:
        self.acquired.discard(request)
        self._wake_next()

    def _wake_next(self) -> None:
        hosts = [key for key, queue in self.waiters.items() if queue]
        if hosts and self.available > 0:
            # aiohttp shuffles the hosts so that none starves.
            self.waiters[oneof(hosts)].popleft().set_result()


class ConnectorWaiters(Spec):
    connector: Connector = Connector()
    active: set[str] = set()

    @process(REQUESTS, fair="weak", cancels=1)
    def request(self, name: str) -> Steps:
        self.active.add(name)
        try:
            connection = yield from self.connector.connect(name, TARGETS[name])
            try:
                yield "read response"
            except Cancelled:
                connection.should_close = True
                raise
            finally:
                self.connector.release(name, connection)
        except ClientConnectorError:
            pass
        finally:
            self.active.discard(name)

    @invariant
    def within_limit(self) -> bool:
        return self.connector.available >= 0

    @invariant
    def no_leaked_slot(self) -> bool:
        return self.connector.acquired <= self.active

    @invariant
    def no_lost_wakeup(self) -> bool:
        asleep = {f.request for queue in self.connector.waiters.values() for f in queue}
        return not asleep or bool(self.active - asleep)


class ConnectorWaitersFixed(ConnectorWaiters):
    connector: Connector = Connector(forward_wakeup=True)
