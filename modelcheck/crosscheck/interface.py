"""All that the cross-check knows of an engine, and what it reports."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import dataclass
from random import Random
from typing import Any, NamedTuple, Protocol, TypeAlias

from modelcheck.crosscheck.instance import Move
from modelcheck.crosscheck.values import Plain

State: TypeAlias = Any
"""A state in the engine's own representation; it is hashable and never `None`."""

Packed: TypeAlias = Any
"""A state in the representation of compiled code; it is hashable too."""

Key: TypeAlias = Any
"""A state as the visited set has it: the hashable representative of its orbit."""

Hits: TypeAlias = Mapping[str, bool]
"""By name, whether a cover or `@final` is true, or another claim false; missing if unknown."""

Renaming: TypeAlias = Mapping[str, tuple[int, ...]]
"""A permutation of each sort: the new index of each element."""


class EngineStep(NamedTuple):
    """A step of an engine.  One that fails has a `target` only if it exceeds a bound."""

    move: Move
    target: State | None
    error: str | None = None


class Engine(Protocol):
    """A transition system whose steps are labelled with their arguments and choices."""

    def steps(self, state: State | None, /) -> tuple[Sequence[EngineStep], Collection[str | None]]:
        """Return the steps from a state, or those of `@init` for `None`.

        The second result names the actions with too many steps, of which only some are listed.
        """
        ...

    def fields(self, state: State, /) -> tuple[Plain, ...]:
        """Return the values of the fields, with monotonic values as CPython has them."""
        ...

    def hits(self, before: State | None, state: State, /) -> Hits:
        """Evaluate the claims on a state, and on the step that leads to it."""
        ...

    def domains(self, claim: str, /) -> Sequence[Sequence[Plain]] | None:
        """Return the values of each parameter of a claim, or `None` if they depend on the state."""
        ...

    def bindings(self, name: str, /) -> Sequence[tuple[Plain, ...]]:
        """Return all arguments of a temporal or recoverable claim, or of a `@fair` method."""
        ...

    def excludes(self, before: State | None, state: State, /) -> bool:
        """Return whether a constraint excludes a state, or the step that leads to it."""
        ...

    def unshifted(self, state: State, /) -> State:
        """Return the one state that stands for all shifts of this one's monotonic values."""
        ...


class Branch(Protocol):
    """An outcome of a condition in an action; it is hashable."""

    @property
    def is_taken(self) -> bool:
        """Whether it belongs to a step.  Otherwise it is compared by inspecting a state."""
        ...


class Witness(NamedTuple):
    """A state that takes `branches`, at the end of the search tree's `path` of this `length`."""

    length: int
    branches: AbstractSet[Branch]
    path: Callable[[], Sequence[Key]]


class VisitedSet(Protocol):
    """The `size` states that an exhaustive search expanded, in levels from 0 to `depth`."""

    size: int
    depth: int
    has_excluded_states: bool

    def key(self, state: State, /) -> Key: ...

    def find_missing(self, keys: Sequence[Key], /) -> Collection[Key]: ...

    def path_to_depth(self, depth: int, random: Random, /) -> Sequence[Key]:
        """Return the search tree's path to some state of this depth; none if no tree is kept."""
        ...

    def step_to(self, state: State | None, key: Key, /) -> EngineStep:
        """Return a step into an orbit.  Raises: `Undecidable` if the engine does not list one."""
        ...

    def dropped_deliveries(self, state: State, /) -> Sequence[EngineStep]:
        """Return the steps of a state that take a message which the search drops as dead."""
        ...

    @property
    def witnesses(self) -> Sequence[Witness]:
        """For each branch, the first state that took it and a few others; in search order."""
        ...

    def branches(self, state: State, /) -> Mapping[Move | None, AbstractSet[Branch]]:
        """Return the known branches of a state's steps; under `None`, those of the state itself."""
        ...


class CompiledCode(Protocol):
    """The machine code that searched an `Engine`'s states, in packed form."""

    stored: Sequence[Packed]
    """A sample of the states that the search stored and expanded."""
    symmetric: Mapping[str, Sequence[Sequence[int]]]
    """For each reduced sort, the classes of interchangeable indexes."""

    def pack(self, before: State | None, state: State, renaming: Renaming, /) -> Packed | None:
        """Pack the renamed target of a step; return `None` if it does not fit."""
        ...

    def unpack(self, packed: Packed, /) -> State:
        """Return the engine's form of a stored state.

        An engine that can only reach it by its path may return an earlier state of that path.
        """
        ...

    def fields(self, packed: Packed, /) -> tuple[Plain, ...]:
        """Return the values of the fields, also of a state that the engine cannot reach."""
        ...

    def successors(self, packed: Packed, /) -> AbstractSet[tuple[str, Packed]] | None:
        """Return each action with its target, or `None` if the code leaves the state to CPython."""
        ...

    def hits(self, before: Packed | None, packed: Packed, /) -> Hits: ...

    def representative(self, packed: Packed, /) -> Packed: ...


class Verdicts(NamedTuple):
    """The claims and covers that a search checked, and those that it found violated.

    Both may contain `deadlock` and `evaluation`.  An exhaustive search also says that those in
    `unhit` are never violated or reached, and whether each claim of `liveness` is violated.
    """

    selected: Collection[str]
    violated: Collection[str]
    unhit: Sequence[str]
    liveness: Mapping[str, bool]


@dataclass(frozen=True)
class Violation:
    """The live instance violates `claim` after `moves`.

    With `error`, that claim raises; if `claim` is `None`, the last move does.
    """

    moves: tuple[Move, ...]
    claim: str | None
    arguments: tuple[Plain, ...] = ()
    error: Exception | None = None


@dataclass(frozen=True)
class Difference:
    """After `moves`, or in the stored `state`, the engine and CPython differ on `subject`.

    `method` is the action or claim in question; `None` is `@init`.
    """

    method: str | None
    subject: str
    engine: str
    python: str
    moves: tuple[Move, ...] = ()
    state: tuple[Plain, ...] = ()


Finding: TypeAlias = Violation | Difference
