"""Configuration, result and slow-path protocol of the native BFS."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, Protocol

from modelcheck.explicit.jit.compiler import Kernel
from modelcheck.explicit.jit.options import NativeOptions
from modelcheck.explicit.jit.tiered_compilation import CompiledSpec
from modelcheck.explicit.options import Options
from modelcheck.explicit.store.array_store import ArrayStateStore
from modelcheck.explicit.store.state_store import StateStore
from modelcheck.ir.module import Module
from modelcheck.semantics.results.verdict import NO_LIMITS, Limits, Reason

NONDETERMINISTIC_STOPS: Final = frozenset({Reason.TIME, Reason.MEMORY, Reason.INTERRUPTED})
"""What may end a search at one time, and not at another."""


@dataclass(frozen=True, slots=True)
class Successors:
    """The steps from a state: the action's number and the state after, packed, of each.

    `raised` is how many of them come before the first that is an evaluation error, and gives no
    state; `None` where there is none.
    """

    steps: Sequence[tuple[int, int]]
    raised: int | None = None


class Fallback(Protocol):
    """Answers for the states that the compiled spec leaves alone.

    States are packed.  The bit `RAISED` of an answer says that some claim raised.
    """

    def expand(self, state: int) -> Successors:
        """Give the steps from a state, in order."""
        ...

    def judge(self, state: int, seen: int) -> int:
        """Give the bits of `judge`; of a cover that was `seen` there is nothing to say."""
        ...

    def keep(self) -> None:
        """Take note of what raised in the state judged last: it is one of those visited."""
        ...

    def judge_step(self, before: int, after: int, seen: int) -> int:
        """Give the bits of `judge_step`; of a cover that was `seen` there is nothing to say."""
        ...

    def judge_mapped(self, before: int, after: int) -> int:
        """Give the bits of `judge_step` for the refined specs of which this is not a step."""
        ...

    def stuck(self, state: int) -> int:
        """Give what is to be said of a state without a step: `DEADLOCK`, `RAISED`, both, none."""
        ...


@dataclass(frozen=True, slots=True)
class SearchConfig:
    """How far to go, and with what.

    `actions` is how many there are, `hiding` has a bit for each that may hide a deadlock.
    `buckets` and `room` are the sizes to begin with, `work` the generated states of a first call;
    fewer than `shared` states are not shared by workers.  After `patience` seconds of a worker's
    processor time a search is worth a better kernel, if there is one.  `every_state` is stored
    where the code would store one per orbit.
    """

    actions: int
    limits: Limits = NO_LIMITS
    keep_going: bool = False
    workers: int = 1
    hiding: int = 0
    buckets: int = 1 << 14
    room: int = 1 << 14
    work: int = 20_000
    shared: int = 2048
    patience: float = 0.0
    every_state: bool = False


def search_config(
    module: Module, options: Options, native: NativeOptions, code: CompiledSpec, hiding: int
) -> SearchConfig:
    """Return the configuration of a search of `module`; `hiding` is as in `SearchConfig`."""
    return SearchConfig(
        actions=len(module.actions),
        hiding=hiding,
        limits=options.limits,
        keep_going=options.keep_going,
        workers=native.workers,
        patience=code.patience,
    )


@dataclass(frozen=True, slots=True, eq=False)
class SearchResult:
    """What a search found; states are named by their numbers.

    `first` has for each bit of `judge` that was seen the first state, `steps` for each of
    `judge_step` the state before and, packed, the one after.  The steps from the first `expanded`
    states are all known; `levels` has the first state of each level before which all are.
    `raising` is the first state from which a step raised, `unclear` the first without a step of
    which a claim raised whether it is final.  `bytes` is what the states and
    the table take.  `kernels` are those that were called.
    """

    distinct: int
    generated: int
    depth: int
    taken: tuple[int, ...]
    stopped: Reason | None
    expanded: int
    always: int
    """A bit for each action that is enabled in every non-final state."""
    first: Mapping[int, int]
    steps: Mapping[int, tuple[int, int]]
    raising: int | None
    unclear: int | None
    bytes: int
    arrays: ArrayStateStore
    kernels: tuple[Kernel, ...]

    @property
    def store(self) -> StateStore:
        """The visited states.  Only the drivers of compiled code use `arrays` instead."""
        return self.arrays

    def path(self, index: int) -> list[int]:
        """Give a shortest run to a state, packed states, an initial one first."""
        return [self.store.state(at) for at in self.store.path(index)]

    def state(self, index: int) -> int:
        """Give a state, packed."""
        return self.store.state(index)

    def states(self) -> Iterator[int]:
        """Give the states that count, packed, in the order in which they were found."""
        return self.store.states()
