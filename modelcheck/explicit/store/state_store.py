"""The `StateStore` interface: insert a batch, read a level, find a predecessor.

Only the drivers of compiled code may rely on how an implementation lays out its states.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from bisect import bisect_left
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.explicit.abi.kernel_structs import Status
    from modelcheck.explicit.jit.compiler import Kernel
    from modelcheck.explicit.store.worker_buffers import WorkerBuffers


class StoredStates(ABC):
    """What traces and results need of the states of a search, in memory or in shards."""

    @property
    @abstractmethod
    def stored_count(self) -> int:
        """The number of states, including the excluded ones."""

    @property
    @abstractmethod
    def distinct_count(self) -> int:
        """The number of states within the constraints."""

    @abstractmethod
    def state(self, state_id: int, /) -> int:
        """Return a packed state."""

    @abstractmethod
    def predecessor(self, state_id: int, /) -> int | None:
        """Return the id of the state's parent in the BFS tree, or `None` for an initial state."""

    @abstractmethod
    def states(self) -> Iterator[int]:
        """Yield packed states within the constraints, level by level from the first."""

    def path_to(self, state_id: int, /) -> list[int]:
        """Return the ids on a shortest path from an initial state to this one, both included."""
        path = [state_id]
        while (parent := self.predecessor(path[-1])) is not None:
            path.append(parent)
        return path[::-1]


class StateStore(StoredStates, ABC):
    """The visited set and search tree of a native BFS in memory.

    States are packed, and have consecutive ids in discovery order.  Those that a constraint
    excludes are stored and have ids, but are neither expanded nor counted as distinct.
    """

    # Writing

    @abstractmethod
    def insert_batch(
        self, kernel: Kernel, batch: WorkerBuffers, start: int, end: int
    ) -> tuple[Status, int]:
        """Insert the new states among `batch[start:end]`, in order, and evaluate their claims.

        Returns `DONE` and `end`, or why the state at the returned position needs the caller:
        `STORE_FULL`, `STATE_LIMIT_REACHED` or `CLAIM_BAILOUT`.
        """

    @abstractmethod
    def begin_level(self, first_id: int) -> None:
        """Record that every state before `first_id` is expanded, and a BFS level starts there."""

    # Reading

    @property
    @abstractmethod
    def level_starts(self) -> tuple[int, ...]:
        """The first id of each level that `begin_level` has recorded."""

    @abstractmethod
    def is_excluded(self, state_id: int, /) -> bool:
        """Return whether a constraint excludes the state."""

    @abstractmethod
    def to_bytes(self) -> bytes:
        """Return the concatenated states that are within the constraints, in discovery order."""

    @abstractmethod
    def hidden_deadlock_candidates(self) -> Iterator[int]:
        """Yield the ids of the states flagged as candidates for a hidden deadlock, in order."""

    # Derived operations

    def level(self, depth: int) -> range:
        """Return the ids of the states at `depth`.  Requires: `depth < len(level_starts)`."""
        starts = self.level_starts
        return range(
            starts[depth], starts[depth + 1] if depth + 1 < len(starts) else self.stored_count
        )

    def initial_ids(self) -> Iterator[int]:
        """Yield the ids of all initial states, including the excluded ones."""
        ids = range(self.stored_count)  # they come first
        yield from range(bisect_left(ids, 1, key=lambda each: self.predecessor(each) is not None))

    def included_initial_ids(self) -> list[int]:
        """Return the ids of the initial states that are within the constraints."""
        return [state_id for state_id in self.initial_ids() if not self.is_excluded(state_id)]

    def states(self) -> Iterator[int]:
        """Yield the packed states that are within the constraints, in discovery order."""
        return (self.state(each) for each in range(self.stored_count) if not self.is_excluded(each))


def evenly_spaced(count: int, size: int) -> list[int]:
    """Return up to `size` indexes below `count`, in ascending order and including the last."""
    return sorted({count - 1 - n * count // size for n in range(size if count else 0)})
