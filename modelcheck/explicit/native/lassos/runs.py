"""Claims about whole runs, looked for by compiled code where that can be.

They have a search of their own wherever the one before stored one state per orbit: what is fair to
one element is not so to another, and a run through orbits may change their places.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cache
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.judged import Judged
from modelcheck.explicit.native.again import effort_of
from modelcheck.explicit.native.breadth_first import search
from modelcheck.explicit.native.code import code_of
from modelcheck.explicit.native.crew import crew_of
from modelcheck.explicit.native.fallback import Reference
from modelcheck.explicit.native.kernel.fields import Place
from modelcheck.explicit.native.lassos.finder import CompiledFinder
from modelcheck.explicit.native.memory import most_bytes
from modelcheck.explicit.native.searched import Found
from modelcheck.explicit.native.symmetry.permutations import NO_GROUP
from modelcheck.explicit.native.unsupported import Unforeseen, Unsupported
from modelcheck.explicit.reference.liveness import GOES_ON, asked_of_runs, judged_runs, unchecked
from modelcheck.explicit.reference.reached import Explored
from modelcheck.explicit.reference.watch import ENDS, reason_of
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.semantics.verdict import Reason

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from modelcheck.explicit.native.code import Code
    from modelcheck.explicit.native.lassos.code import RunsCode
    from modelcheck.explicit.native.means import Native
    from modelcheck.explicit.options import Options
    from modelcheck.explicit.reference.running import Packed
    from modelcheck.explicit.reference.steps import Machine
    from modelcheck.explicit.reference.watch import Watch


_SOON_LOOKED_AT: Final = 1000
"""Among so many states the class looks for runs as soon as compiled code would."""

_BY_CLASS: Final = "the class looks for the runs that break a claim, which takes long"
_RAISES: Final = "a step or a claim raises somewhere, or leaves what compiled code can hold"

_SOON_DONE: Final = 1 << 17
"""So many steps are judged once more in the time that it takes to compile."""


@dataclass(frozen=True)
class Visited:
    """A search that stored every reachable state, and what knows its states."""

    found: Found
    reference: Reference


@dataclass(frozen=True)
class Orbits:
    """The code of a search that stored one state per orbit, and how many steps all states have.

    That is at the most.
    """

    code: Code
    steps: int


def runs_judged(
    machine: Machine,
    options: Options,
    native: Native,
    watch: Watch,
    stopped: Reason | None,
    initial: Sequence[bytes],
    seen: Visited | Orbits,
    code: RunsCode,
) -> Judged:
    """Give the verdicts on the claims about whole runs, after a search that `stopped` for a reason.

    That has `seen` every state, or one per orbit; `initial` are the first.  They are looked for by
    `code`.
    Requires: the machine's run is the current one.
    """
    module, names = machine.program.module, options.properties
    if stopped is not None and stopped not in GOES_ON:
        return unchecked(module, names, stopped)

    def search_all(orbits: Orbits) -> Visited:
        return _searched(machine, options, native, watch, initial, orbits)

    try:
        known = seen if isinstance(seen, Visited) else watch.bounded(lambda: search_all(seen))
    except ENDS as end:
        return unchecked(module, names, reason_of(end))
    judged = _judged(machine, options, watch, known, code)
    return judged if seen is known else replace(judged, states=known.found.distinct)


def _judged(
    machine: Machine, options: Options, watch: Watch, seen: Visited, code: RunsCode
) -> Judged:
    """Give the verdicts after a search for this."""
    module, names, found = machine.program.module, options.properties, seen.found
    if found.stopped is not None and found.stopped not in GOES_ON:
        return unchecked(module, names, found.stopped)
    reached = _Stored(seen, machine)
    cut_starts = cache(reached.cut_starts)
    with crew_of(1) as crew:

        def halt() -> None:
            found.arrays.numbers[Place.HALT] = 1

        def call(function: Callable[[], int]) -> int:
            found.arrays.numbers[Place.HALT] = 0
            return crew.call(halt, function)[0]

        def judge(finder: CompiledFinder | None) -> Judged:
            return judged_runs(machine, reached, cut_starts, options, found.stopped, watch, finder)

        def finder() -> CompiledFinder:
            functions = code.functions(found)
            return CompiledFinder(module, code.judges, functions, found, reached.starts, call)

        if not asked_of_runs(module, names):
            return judge(None)
        try:
            return judge(watch.bounded(finder))
        except (Unsupported, Unforeseen) as left:
            judged = judge(None)
            if len(reached) < _SOON_LOOKED_AT:
                return judged
            why = left.advised if isinstance(left, Unsupported) else _RAISES
            return replace(judged, note=f"{module.name}: {_BY_CLASS}: {why}")
        except ENDS as end:
            return unchecked(module, names, reason_of(end))


def _searched(
    machine: Machine,
    options: Options,
    native: Native,
    watch: Watch,
    initial: Sequence[bytes],
    orbits: Orbits,
) -> Visited:
    """Visit every state, whatever is claimed of it.

    Where there are many, code without the claims is worth its time.
    """
    module, code = machine.program.module, orbits.code
    if orbits.steps > _SOON_DONE:
        bounds = module.of_kind(ClaimKind.CONSTRAINT)
        module = Typed(replace(module, claims=bounds, temporal=(), fair=(), refinements=()))
        most = most_bytes(options.limits.memory_bytes)
        code = code_of(module, NO_GROUP, native.cache, most, native.care)
    nothing = frozenset[str]()
    reference = Reference(machine, code.layout, code.bits, nothing)
    every = replace(options, keep_going=True, properties=nothing)
    effort = replace(effort_of(module, every, native, code, 0), every_state=True)
    meaning = code.bits.meaning(nothing)
    return Visited(
        search(code.kernel, meaning, initial, reference, effort, watch, code.better), reference
    )


class _Stored:
    """The states of a search by their numbers: see `Reached`."""

    def __init__(self, seen: Visited, machine: Machine) -> None:
        self._seen, self._machine = seen, machine
        expanded = seen.found.expanded
        self.starts = [at for at in seen.found.arrays.starts() if at < expanded]
        self._known: dict[int, Packed] = {}
        self._explored: Explored | None = None

    def __len__(self) -> int:
        return self._seen.found.arrays.stored

    def state(self, number: int, /) -> Packed:
        known = self._known.get(number)
        if known is None:
            known = self._seen.reference.known(self._seen.found.state(number))
            self._known[number] = known
        return known

    def cut_starts(self) -> list[Packed]:
        """Return the initial states that were not expanded."""
        expanded = set(self.starts)
        return [self.state(at) for at in self._seen.found.arrays.initial() if at not in expanded]

    def path(self, at: int, /) -> list[int]:
        return self._seen.found.arrays.path(at)

    def ways(self, number: int, /) -> tuple[int, ...]:
        """Ask the class, which has to be given all states first."""
        if self._explored is None:
            arrays = self._seen.found.arrays
            states = [self.state(each) for each in range(self._seen.found.expanded)]
            numbers = {state: at for at, state in enumerate(states) if not arrays.is_outside(at)}
            ways, cuts = self._machine.ways, self._seen.reference.judge_of.cuts
            self._explored = Explored(states, numbers, self.starts, self.path, ways, cuts)
        return self._explored.ways(number)
