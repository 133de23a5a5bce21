"""Check liveness natively, searching again without symmetry reduction if it was used.

They have a search of their own wherever the one before stored one state per orbit: what is fair to
one element is not so to another, and a run through orbits may change their places.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.errors import NeedsReferenceEngine, Unsupported
from modelcheck.explicit.jit.tiered_compilation import compile_spec
from modelcheck.explicit.limits import STOP_EXCEPTIONS, reason_of
from modelcheck.explicit.liveness.checker import (
    PARTIAL_GRAPH_REASONS,
    check_liveness,
    liveness_claims,
    unchecked,
)
from modelcheck.explicit.liveness.native.lasso_finder import NativeLassoFinder
from modelcheck.explicit.liveness.result import LivenessResult
from modelcheck.explicit.liveness.state_graph import ReferenceStateGraph
from modelcheck.explicit.search.bfs import search
from modelcheck.explicit.search.fallback import ReferenceFallback
from modelcheck.explicit.search.interface import SearchResult, search_config
from modelcheck.explicit.search.thread_pool import thread_pool
from modelcheck.explicit.store.memory import max_budget_bytes
from modelcheck.explicit.symmetry.permutations import TRIVIAL_GROUP
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.semantics.results.verdict import Reason

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.jit.options import NativeOptions
    from modelcheck.explicit.jit.tiered_compilation import CompiledSpec
    from modelcheck.explicit.limits import LimitMonitor
    from modelcheck.explicit.liveness.native.compilation import LivenessCode
    from modelcheck.explicit.options import Options


_NATIVE_THRESHOLD: Final = 1000
"""Among so many states the class looks for runs as soon as compiled code would."""

_BY_CLASS: Final = "the class looks for the runs that break a claim, which takes long"
_RAISES: Final = "a step or a claim raises somewhere, or leaves what compiled code can hold"

_SOON_DONE: Final = 1 << 17
"""So many steps are judged once more in the time that it takes to compile."""


@dataclass(frozen=True)
class CompleteSearch:
    """A search that stored every reachable state, and what knows its states."""

    found: SearchResult
    reference: ReferenceFallback


@dataclass(frozen=True)
class ReducedSearch:
    """The code of a search that stored one state per orbit, and how many steps all states have.

    That is at the most.
    """

    code: CompiledSpec
    steps: int


def check_liveness_natively(
    machine: TransitionSystem,
    options: Options,
    native: NativeOptions,
    watch: LimitMonitor,
    stopped: Reason | None,
    initial: Sequence[bytes],
    seen: CompleteSearch | ReducedSearch,
    code: LivenessCode,
) -> LivenessResult:
    """Give the verdicts on the claims about whole runs, after a search that `stopped` for a reason.

    That has `seen` every state, or one per orbit; `initial` are the first.  They are looked for by
    `code`.
    Requires: the machine's run is the current one.
    """
    module, names = machine.program.module, options.properties
    if stopped is not None and stopped not in PARTIAL_GRAPH_REASONS:
        return unchecked(module, names, stopped)

    def search_all(orbits: ReducedSearch) -> CompleteSearch:
        return _search_all_states(machine, options, native, watch, initial, orbits)

    try:
        known = (
            seen if isinstance(seen, CompleteSearch) else watch.bounded(lambda: search_all(seen))
        )
    except STOP_EXCEPTIONS as end:
        return unchecked(module, names, reason_of(end))
    judged = _judged(machine, options, watch, known, code)
    return judged if seen is known else replace(judged, states=known.found.distinct)


def _judged(
    machine: TransitionSystem,
    options: Options,
    watch: LimitMonitor,
    seen: CompleteSearch,
    code: LivenessCode,
) -> LivenessResult:
    """Give the verdicts after a search for this."""
    module, names, found = machine.program.module, options.properties, seen.found
    if found.stopped is not None and found.stopped not in PARTIAL_GRAPH_REASONS:
        return unchecked(module, names, found.stopped)
    reached = _StoredGraph(seen, machine)
    cut_starts = cache(reached.cut_starts)
    with thread_pool(1) as crew:

        def halt() -> None:
            found.arrays.set_halt(is_halted=True)

        def call(function: Callable[[], int]) -> int:
            found.arrays.set_halt(is_halted=False)
            return crew.call(halt, function)[0]

        def judge(finder: NativeLassoFinder | None) -> LivenessResult:
            return check_liveness(
                machine, reached, cut_starts, options, found.stopped, watch, finder
            )

        def finder() -> NativeLassoFinder:
            functions = code.functions(found)
            return NativeLassoFinder(module, code.judges, functions, found, reached.starts, call)

        if not liveness_claims(module, names):
            return judge(None)
        try:
            return judge(watch.bounded(finder))
        except (Unsupported, NeedsReferenceEngine) as left:
            judged = judge(None)
            if len(reached) < _NATIVE_THRESHOLD:
                return judged
            why = left.advised if isinstance(left, Unsupported) else _RAISES
            return replace(judged, note=f"{module.name}: {_BY_CLASS}: {why}")
        except STOP_EXCEPTIONS as end:
            return unchecked(module, names, reason_of(end))


def _search_all_states(
    machine: TransitionSystem,
    options: Options,
    native: NativeOptions,
    watch: LimitMonitor,
    initial: Sequence[bytes],
    orbits: ReducedSearch,
) -> CompleteSearch:
    """Visit every state, whatever is claimed of it.

    Where there are many, code without the claims is worth its time.
    """
    module, code = machine.program.module, orbits.code
    if orbits.steps > _SOON_DONE:
        bounds = module.of_kind(ClaimKind.CONSTRAINT)
        module = Typed(replace(module, claims=bounds, temporal=(), fair=(), refinements=()))
        most = max_budget_bytes(options.limits.memory_bytes)
        code = compile_spec(module, TRIVIAL_GROUP, native.cache, most, native.care)
    nothing = frozenset[str]()
    reference = ReferenceFallback(machine, code.layout, code.bits, nothing)
    every = replace(options, keep_going=True, properties=nothing)
    effort = replace(search_config(module, every, native, code, 0), every_state=True)
    meaning = code.bits.meaning(nothing)
    return CompleteSearch(
        search(code.kernel, meaning, initial, reference, effort, watch, code.better), reference
    )


class _StoredGraph:
    """The states of a search by their numbers: see `Reached`."""

    def __init__(self, seen: CompleteSearch, machine: TransitionSystem) -> None:
        self._seen, self._machine = seen, machine
        expanded = seen.found.expanded
        self.starts = [at for at in seen.found.store.starts() if at < expanded]
        self._known: dict[int, InternedState] = {}
        self._explored: ReferenceStateGraph | None = None

    def __len__(self) -> int:
        return self._seen.found.store.stored

    def state(self, number: int, /) -> InternedState:
        known = self._known.get(number)
        if known is None:
            known = self._seen.reference.known(self._seen.found.state(number))
            self._known[number] = known
        return known

    def cut_starts(self) -> list[InternedState]:
        """Return the initial states that were not expanded."""
        expanded = set(self.starts)
        return [self.state(at) for at in self._seen.found.store.initial() if at not in expanded]

    def path(self, at: int, /) -> list[int]:
        return self._seen.found.store.path(at)

    def ways(self, number: int, /) -> tuple[int, ...]:
        """Ask the class, which has to be given all states first."""
        if self._explored is None:
            store = self._seen.found.store
            states = [self.state(each) for each in range(self._seen.found.expanded)]
            numbers = {state: at for at, state in enumerate(states) if not store.is_outside(at)}
            ways, cuts = self._machine.ways, self._seen.reference.judge_of.cuts
            self._explored = ReferenceStateGraph(
                states, numbers, self.starts, self.path, ways, cuts
            )
        return self._explored.ways(number)
