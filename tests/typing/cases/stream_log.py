"""A log mapping.  Both type checkers reject exactly the lines with an `error` comment."""

from __future__ import annotations

from modelcheck.lang import Spec, Symmetric, action
from modelcheck.logs import ANY, Log, Step, sees, step


class Node(Symmetric, size=2):
    """A process."""


class Message(Symmetric, size=2):
    """A message."""


class Stream(Spec):
    """Nodes deliver messages."""

    count: int
    log: dict[Node, list[Message]]

    @action
    def deliver(self, n: Node, m: Message) -> None:
        self.log[n].append(m)

    @action
    def tick(self) -> None:
        self.count += 1


log = Log(Stream, hidden=[Stream.tick], ignore=["ping"], order={Node: ["b", "a"]}, split="topic")


@log.parser
def parse(line: str) -> dict[str, object] | None:
    return {"event": line} if line else None


@log.event
def deliver(who: Node, m: Message = ANY) -> Step[Stream]:
    return step(Stream.deliver, who, m).appends(lambda s: s.log[who], [m])


@log.event("+", "tick")
def tick(count: int) -> list[Step[Stream]]:
    either = step(Stream.tick) | step("tick")
    return [either.gives(lambda s: s.count, count), sees(lambda s: s.count, count)]


@log.call
def read(result: int) -> Step[Stream]:
    return sees(lambda s: s.count, result)


def mistakes(n: Node, m: Message) -> None:
    step(Stream.deliver, m, n)  # error: mypy call-overload, pyright reportCallIssue
    step(Stream.deliver, n)  # error: mypy call-overload, pyright reportCallIssue
