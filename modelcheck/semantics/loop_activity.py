"""What the tasks and callbacks of an event loop do in one step of a trace."""

from __future__ import annotations

from typing import Literal, TypeAlias

from modelcheck.source.frozen import frozen

Line: TypeAlias = tuple[str, int]
"""The path of a file, and a line in it."""


@frozen(slots=True)
class Wait:
    """Where a task is suspended.

    `lines` has its calls in the user's code, outermost first, and then the innermost one in an
    installed package.  `within` is the function of the standard library that they have called, if
    any.  `awaits` is the task that it waits for, or the place of the future.
    """

    lines: tuple[Line, ...]
    within: str | None = None
    awaits: str | None = None


@frozen(slots=True)
class Effect:
    """What is done to a task.  A task that starts has the `call` of its coroutine."""

    verb: Literal["starts", "cancels", "wakes"]
    task: str
    call: str | None = None


@frozen(slots=True)
class Turn:
    """One callback of the loop, or what the action itself does between two of them.

    `name` is that of the task, or of the function of a callback or a timer.  A task runs from
    `start`, unless it is new, to `end`, unless it has an `outcome`.  The exception `thrown` is
    raised where it resumes, and `exception` is the one with which it ends.
    """

    kind: Literal["action", "task", "callback", "timer"]
    name: str = ""
    effects: tuple[Effect, ...] = ()
    start: Wait | None = None
    end: Wait | None = None
    thrown: str | None = None
    outcome: Literal["returned", "raised", "cancelled"] | None = None
    exception: str | None = None

    @property
    def actor(self) -> str:
        """The name under which a trace lists it; "" for the action."""
        return "timer" if self.kind == "timer" else self.name


@frozen(slots=True)
class LoopActivity:
    """The turns of a step in order, and where each unfinished task is afterwards.

    A task that has not begun has no `Wait`.
    """

    turns: tuple[Turn, ...]
    unfinished: tuple[tuple[str, Wait | None], ...]

    @property
    def actor(self) -> str:
        """The actor of all turns, or "" if there is not just one."""
        actors = {turn.actor for turn in self.turns}
        return actors.pop() if len(actors) == 1 else ""
