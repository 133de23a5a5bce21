"""Psycopg's asynchronous connection pool: cancelling a task leaks its connection.

Report: psycopg/psycopg#1208.

Bug: the pool runs a health check on a connection before handing it to the caller, and takes the
connection back if the check raises `Exception`. Cancellation is a `BaseException`, so a task that
is cancelled during the check skips that cleanup. The pool still counts the connection, nobody
returns it, and in the end there are none left to hand out.

Fix: take the connection back on cancellation too, and then let the cancellation propagate.

`CatchException` has the bug and `CatchCancellation` has the fix. Both handle cancellation in the
waiting queue correctly.

This spec was written by a model from the README alone.
"""

from asyncio import CancelledError
from collections import deque
from dataclasses import dataclass, field

from modelcheck import Spec, Steps, Symmetric, action, final, invariant, oneof, process, require

POOL_SIZE = 2
MAX_CANCELLATIONS = 2
MAX_DISCONNECTS = 1


class Task(Symmetric, size=3): ...


class OperationalError(Exception):
    """The server has closed the connection."""


@dataclass(frozen=True)
class Connection:
    backend_pid: int


@dataclass
class ConnectionPool:
    idle: deque[Connection] = field(default_factory=deque)
    waiting: deque[Task] = field(default_factory=deque)
    handed_over: dict[Task, Connection] = field(default_factory=dict)
    nconns: int = 0
    opened: int = 0

    def add(self, conn: Connection) -> None:
        """Give the connection to the first waiting task, or else keep it."""
        if self.waiting:
            self.handed_over[self.waiting.popleft()] = conn
        else:
            self.idle.append(conn)

    def open_connection(self) -> None:
        self.opened += 1
        self.nconns += 1
        self.add(Connection(backend_pid=self.opened))

    def abandon_wait(self, task: Task) -> None:
        if task in self.handed_over:
            self.add(self.handed_over.pop(task))
        else:
            self.waiting.remove(task)


class CatchException(Spec):
    pool: ConnectionPool = ConnectionPool()
    borrowed: dict[Task, Connection] = {}
    broken: set[Connection] = set()
    cancelled: set[Task] = set()
    finished: set[Task] = set()

    def check_failures(self) -> tuple[type[BaseException], ...]:
        """Return the exceptions after which the pool takes back a connection under check."""
        return (Exception,)

    def raise_if_cancelled(self, task: Task) -> None:
        if task in self.cancelled:
            raise CancelledError

    def putconn(self, task: Task) -> None:
        conn = self.borrowed.pop(task)
        if conn in self.broken:
            self.pool.nconns -= 1  # the maintenance worker will replace it
        else:
            self.pool.add(conn)

    def getconn_unchecked(self, task: Task) -> Steps:
        if self.pool.idle:
            self.borrowed[task] = self.pool.idle.popleft()
            return
        self.pool.waiting.append(task)
        try:
            yield "wait_in_queue"
            require(task in self.pool.handed_over or task in self.cancelled)
            self.raise_if_cancelled(task)
        except CancelledError:
            self.pool.abandon_wait(task)
            raise
        self.borrowed[task] = self.pool.handed_over.pop(task)

    def execute(self, task: Task) -> Steps:
        yield "round_trip"
        self.raise_if_cancelled(task)
        if self.borrowed[task] in self.broken:
            raise OperationalError

    def getconn(self, task: Task) -> Steps:
        while True:
            yield from self.getconn_unchecked(task)
            try:
                yield from self.execute(task)  # the health check
            except self.check_failures() as error:
                self.putconn(task)
                if isinstance(error, CancelledError):
                    raise
            else:
                return

    @process(Task)
    def handle_request(self, me: Task) -> Steps:
        try:
            yield from self.getconn(me)
            try:
                yield from self.execute(me)
            finally:
                self.putconn(me)
        except (CancelledError, OperationalError):
            pass  # the RPC server reports the failure to its caller
        self.finished.add(me)

    @action(by="pool worker")
    def replenish(self) -> None:
        require(self.pool.nconns < POOL_SIZE)
        self.pool.open_connection()

    @action(by="rpc server")
    def cancel(self) -> None:
        task = oneof(Task)
        require(task not in self.finished | self.cancelled)
        require(len(self.cancelled) < MAX_CANCELLATIONS)
        self.cancelled.add(task)

    @action(by="database")
    def terminate_backend(self) -> None:
        require(len(self.broken) < MAX_DISCONNECTS and self.pool.opened > 0)
        self.broken.add(Connection(oneof(range(1, self.pool.opened + 1))))

    def reachable_connections(self) -> list[Connection]:
        in_use = [conn for task, conn in self.borrowed.items() if task not in self.finished]
        return [*self.pool.idle, *self.pool.handed_over.values(), *in_use]

    @invariant
    def no_connection_is_leaked(self) -> bool:
        return len(self.reachable_connections()) == self.pool.nconns

    @invariant
    def no_connection_is_shared(self) -> bool:
        connections = self.reachable_connections()
        return len(set(connections)) == len(connections)

    @final
    def all_requests_finished(self) -> bool:
        return self.finished == set(Task)


class CatchCancellation(CatchException):
    def check_failures(self) -> tuple[type[BaseException], ...]:
        return (Exception, CancelledError)
