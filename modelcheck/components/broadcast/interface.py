"""The interface that all broadcast components share."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Generic, TypeAlias, TypeVar

from modelcheck.lang import Component, Elements, fail

P = TypeVar("P")
M = TypeVar("M")


class Broadcast(Component, Generic[P, M]):
    """Broadcast of immutable messages of type `M` among crash-stop processes of type `P`.

    A constructor starts with `processes` and the indication `deliver(process, sender, message)`.

    `processes` is a sort, or a constant such as `range(3)`.  `deliver` may call `broadcast`.  Pass
    `crash` to `CrashStopFaults`, and return `is_quiet()` from the spec's `@final`.
    """

    processes: Elements[P]
    deliver: Callable[[P, P, M], None]

    def broadcast(self, sender: P, message: M) -> None:
        """Broadcast to all processes, including the sender; disabled if the sender has crashed."""
        fail("this broadcast component does not define `broadcast`")

    def crash(self, process: P) -> None:
        """Stop a process, and lose any subset of its messages in transit."""
        fail("this broadcast component does not define `crash`")

    def is_up(self, process: P) -> bool:
        """Return whether a process has not crashed."""
        fail("this broadcast component does not define `is_up`")

    def is_quiet(self) -> bool:
        """Return whether no action of this component, or of one below it, is enabled."""
        fail("this broadcast component does not define `is_quiet`")


BroadcastFactory: TypeAlias = Callable[..., Broadcast[Any, Any]]
"""A subclass of `Broadcast`, or a `functools.partial` that gives one its further arguments."""


class Layer(Broadcast[P, M]):
    """A broadcast that is built on another, `lower`, to which it leaves crashes and quiescence.

    A subclass redeclares `lower` with the type of its packets, and constructs it in `__init__`.

    If it has actions or links of its own, it overrides `crash`, `is_up` and `is_quiet` as needed.
    Keep it generic, because the layer above chooses the type of the messages.
    """

    lower: Broadcast[P, Any]

    def crash(self, process: P) -> None:
        """Stop a process, and lose any subset of its messages in transit."""
        self.lower.crash(process)

    def is_up(self, process: P) -> bool:
        """Return whether a process has not crashed."""
        return self.lower.is_up(process)

    def is_quiet(self) -> bool:
        """Return whether the layers below are quiescent."""
        return self.lower.is_quiet()
