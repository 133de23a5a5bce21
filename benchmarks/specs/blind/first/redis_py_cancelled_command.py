"""redis-py: a cancelled command leaves its reply for the next caller (redis/redis-py#2624).

The Redis protocol pairs replies with commands only by their order on a connection. If an asyncio
task is cancelled between sending a command and reading the reply, the connection goes back to
the pool with that reply still to come. The next task that uses it reads somebody else's data.

The fix modelled here closes the socket whenever a command is interrupted, so the next user of
the connection starts on a new one.

The pool also checks for unread data when it hands out a connection. That does not help if the
reply is still on its way.

This spec was written by a model from the README alone.
"""

from dataclasses import dataclass, field
from enum import Enum, auto

from modelcheck import Spec, Steps, Symmetric, action, invariant, oneof, process, require

POOL_SIZE = 2
MAX_RESETS = 1
ATTEMPTS = 2


class Task(Symmetric, size=3): ...


class Outcome(Enum):
    RUNNING = auto()
    RETURNED = auto()
    CANCELLED = auto()
    CONNECTION_ERROR = auto()


@dataclass
class Connection:
    """A socket. Each task gets its own key, so a command or a reply is named by its task."""

    connected: bool = False
    commands: list[Task] = field(default_factory=list)
    replies: list[Task] = field(default_factory=list)

    def disconnect(self) -> None:
        self.connected = False
        self.commands.clear()
        self.replies.clear()


class AsyncClient(Spec):
    connections: list[Connection] = [Connection() for _ in range(POOL_SIZE)]
    available: list[int] = list(range(POOL_SIZE))
    in_use: dict[Task, int] = {}
    cancel_requested: set[Task] = set()
    outcome: dict[Task, Outcome] = {task: Outcome.RUNNING for task in Task}
    result: dict[Task, Task] = {}
    resets: int = 0

    def get_connection(self, task: Task) -> int:
        require(len(self.available) > 0)
        index = self.available.pop()
        self.in_use[task] = index
        if self.connections[index].replies:
            self.connections[index].disconnect()
        return index

    def finish(self, task: Task, outcome: Outcome) -> None:
        self.available.append(self.in_use.pop(task))
        self.cancel_requested.discard(task)
        self.outcome[task] = outcome

    def on_cancelled(self, connection: Connection) -> None:
        connection.disconnect()

    @process(Task)
    def execute_command(self, me: Task) -> Steps:
        index = self.get_connection(me)
        for _ in range(ATTEMPTS):
            yield "send_command"
            if me in self.cancel_requested:
                self.finish(me, Outcome.CANCELLED)
                return
            self.connections[index].connected = True
            self.connections[index].commands.append(me)

            yield "read_response"
            if me in self.cancel_requested:
                self.on_cancelled(self.connections[index])
                self.finish(me, Outcome.CANCELLED)
                return
            if not self.connections[index].connected:
                continue
            require(len(self.connections[index].replies) > 0)
            self.result[me] = self.connections[index].replies.pop(0)
            self.finish(me, Outcome.RETURNED)
            return
        self.finish(me, Outcome.CONNECTION_ERROR)

    @action(by="event loop")
    def cancel(self, task: Task) -> None:
        require(task in self.in_use and task not in self.cancel_requested)
        self.cancel_requested.add(task)

    @action(by="server")
    def reply(self) -> None:
        connection = self.connections[oneof(range(POOL_SIZE))]
        require(len(connection.commands) > 0)
        connection.replies.append(connection.commands.pop(0))

    @action(by="network")
    def reset_connection(self) -> None:
        require(self.resets < MAX_RESETS)
        connection = self.connections[oneof(range(POOL_SIZE))]
        require(connection.connected)
        connection.disconnect()
        self.resets += 1

    @invariant
    def tasks_get_their_own_reply(self) -> bool:
        return all(task == reply for task, reply in self.result.items())

    @invariant
    def no_connection_is_lost_or_shared(self) -> bool:
        return sorted([*self.available, *self.in_use.values()]) == list(range(POOL_SIZE))

    @invariant
    def only_running_tasks_hold_connections(self) -> bool:
        return all(self.outcome[task] is Outcome.RUNNING for task in self.in_use)

    @invariant
    def only_successful_tasks_have_a_result(self) -> bool:
        return all(
            (task in self.result) == (outcome is Outcome.RETURNED)
            for task, outcome in self.outcome.items()
        )

    @invariant
    def closed_sockets_are_empty(self) -> bool:
        return not any(
            connection.commands or connection.replies
            for connection in self.connections
            if not connection.connected
        )


class KeepSocketAfterCancel(AsyncClient):
    """The reported bug. It should violate tasks_get_their_own_reply."""

    def on_cancelled(self, connection: Connection) -> None:
        pass  # CancelledError passes through, and the socket stays open
