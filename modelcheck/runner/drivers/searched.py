"""What a search hands to the cross-check and the profile: its system, code and states.

A `Result` has only verdicts, traces and counts, but some later stages need the states themselves.
Each driver in this folder stores them differently, so it wraps its store in the records below, and
passes them to two callbacks of `Options`.  `runner/search.py` collects them in a `Search`:

- `on_searched` gets a `Searched`, for `runner/cross_check/` and `runner/dead_code/`.
- `on_stored` gets a `StoredSearch`, for the profile and the restart in `commands/check/`.

A state has three forms. It is *interned* in the Python engine (a tuple of value ids), *packed* in
compiled code (an integer), and a `State` of plain values in reports. A stored state also has an
*id*, its position in breadth-first order. A *witness* of a branch in the spec's code is a state in
which some step takes that branch.

A *sharded* search divides its states among processes, its *nodes* (`sharded.py`). A *restart* is
the sharded search with compressed states that follows when a native search has filled the memory.

For example, to run every branch in CPython, `Searched.expand_witnesses` takes ids from
`SearchTree.covering_witnesses`, finds their states, and has the class compute the successors.

The callables close over the engine's store, so holding a record keeps all states in memory. Drop it
before another search starts. Engines are imported for type checking only, so that this module does
not load LLVM.

Tests: `tests/crosscheck/test_witnesses.py`, and `tests/cli/reports/test_profile.py`.
"""

from __future__ import annotations

from heapq import heappop, heappush
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
    from collections.abc import Set as AbstractSet

    from modelcheck.engines.model import Branch, BranchRun, Claims
    from modelcheck.engines.native.abi.state_layout import Layout
    from modelcheck.engines.native.jit.compiler import Kernel
    from modelcheck.engines.native.search.initial_states import InitialStates
    from modelcheck.engines.native.search.python_fallback import PythonFallback
    from modelcheck.engines.python.choice_enumeration import InternedState
    from modelcheck.engines.python.transition_system import TransitionSystem
    from modelcheck.engines.symmetry_group import SymmetryGroup
    from modelcheck.ir.module import Module
    from modelcheck.semantics.trace import State


class StateCodec(Protocol):
    """Converts between the states of the class, as the Python engine has them, and packed ones."""

    @property
    def claims(self) -> Claims:
        """The class's constraints, since a packed state records whether its step is excluded."""
        ...

    def to_packed(self, state: InternedState, /) -> int:
        """Pack a state.  Raises: `LayoutOverflow`; `CapacityOverflow`; `UnpackableStateError`."""
        ...

    def to_interned(self, state: int, /) -> InternedState: ...


class UnpackableStateError(Exception):
    """A state does not have the types of compiled code, so that code cannot have reached it."""


@frozen
class NativeSample:
    """The compiled code of a native search, and states on which to compare it with the class."""

    kernel: Kernel
    fallback: PythonFallback
    group: SymmetryGroup
    initial_states: InitialStates
    sample: Callable[[int], Sequence[int]]
    """Returns up to the given number of stored states, packed, from all depths."""
    tier_codec: StateCodec | None = None
    """For an accelerator, whose `fallback` interprets the IR and does not run the class."""

    def initial_count(self, limit: int) -> int:
        """Return the number of initial states, or `limit` if that is less."""
        count, state_bytes = 0, self.fallback.layout.words * 8
        for batch in self.initial_states.batches():
            count += len(batch) // state_bytes
            if count >= limit:
                return limit
        return count


class SearchTree(NamedTuple):
    """The breadth-first tree of a search.  Its states are interned or packed, as in `Visited`."""

    level_starts: Sequence[int]
    """The first id at each depth.  The last entry ends the deepest level."""
    path_to: Callable[[int], Sequence[Any]]
    """Returns the states from an initial one to an id, or none if a constraint excludes that."""
    witnesses: Callable[[], Mapping[int, AbstractSet[Branch]]]
    """Returns branches by the id of a witness, including the first witness of each taken branch."""
    branch_runs: Callable[[Any], Sequence[BranchRun]]
    """Returns which steps from a state take which branches."""

    def covering_witnesses(self) -> Iterator[tuple[int, AbstractSet[Branch]]]:
        """Yield a greedy set cover of the branches: a few witnesses, each with those it adds."""
        # A sorted list is a heap. Its top is the witness that would add the most branches.
        heap = sorted(
            (-len(branches), state_id, branches) for state_id, branches in self.witnesses().items()
        )
        covered: set[Branch] = set()
        while heap:
            _, state_id, branches = heappop(heap)
            # Gains only shrink, so the top is the best if its gain is up to date (lazy greedy).
            if covered.isdisjoint(branches):
                covered.update(branches)
                yield state_id, branches
            elif uncovered := branches - covered:
                heappush(heap, (-len(uncovered), state_id, uncovered))


class Visited(NamedTuple):
    """The states that a search expanded: interned, or else packed and canonical."""

    size: int
    find_missing: Callable[[Sequence[Any]], Collection[Any]]
    """Returns those of the given states that the search has not visited."""
    tree: SearchTree | None = None
    """A sharded search has none, unless it is a restart and builds one from the `Remains`."""


class Searched(NamedTuple):
    """The transition system of a search, and its compiled form if that is what ran.

    Only an exhaustive search has `visited`.  The receiver must `close` the search, which stops any
    nodes that hold those states.
    """

    system: TransitionSystem
    visited: Visited | None
    native: NativeSample | None = None
    close: Callable[[], None] = lambda: None
    expand_witnesses: Callable[[Callable[[], bool]], bool] = lambda _: False
    """Runs the class in a witness of each branch of compiled code; returns whether it could.

    It may stop early, once its argument returns true.
    """


class StateReader(NamedTuple):
    """Random access to `size` stored states by their ids."""

    module: Module
    size: int
    expanded: int
    """The number of states whose successors were generated; they have the lowest ids."""
    values: Callable[[int], State]
    parent: Callable[[int], int]
    """Returns the id from which a state was first reached; negative for an initial state."""
    step: Callable[[int, int], tuple[int, State] | None]
    """Takes the ids of a parent and its child, and returns the first step between them, if known.

    That is the index of its action, and its target before symmetry reduction.
    """
    is_excluded: Callable[[int], bool] = lambda _: False
    """Returns whether a constraint excludes a state."""


class Remains(NamedTuple):
    """What a native search that has filled the memory passes on to its restart."""

    layout: Layout
    paths: Sequence[Sequence[int]]
    """The packed states, in `layout`, on the way to each witness; the shortest path first."""
    monitored: tuple[str, ...]
    """The temporal claims that have needed no state graph so far."""


class StoredSearch(NamedTuple):
    """What any search leaves for its profile.  Shards have no `reader`."""

    level_starts: Sequence[int]
    reader: StateReader | None = None
    remains: Remains | None = None
