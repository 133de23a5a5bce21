"""The search of a spec that an earlier run has read: without its class, as far as that goes.

States are visited as ever, by compiled code.  What else a search takes from the class is there
from the run before, which was asked the same of the same spec: the initial states, and the runs
that the class took to what was found.  A run counts only for the very states that it led through.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NoReturn, TypeAlias

from modelcheck.explicit.abi.claim_bits import is_shared, spec_to_compile
from modelcheck.explicit.abi.errors import NeedsReferenceEngine
from modelcheck.explicit.engines.native_results import HitLocation, ResultBuilder
from modelcheck.explicit.jit.tiered_compilation import Source, code_from
from modelcheck.explicit.limits import LimitMonitor
from modelcheck.explicit.liveness.result import merge_results
from modelcheck.explicit.search.bfs import search
from modelcheck.explicit.search.interface import SearchConfig
from modelcheck.explicit.store.memory import max_budget_bytes
from modelcheck.explicit.vacuity.native_coverage import CoverageGaps, coverage_gaps

if TYPE_CHECKING:
    from modelcheck.explicit.hits import Hit, LocatedHit
    from modelcheck.explicit.jit.options import NativeOptions
    from modelcheck.explicit.jit.tiered_compilation import CompiledSpec
    from modelcheck.explicit.limits import Observer
    from modelcheck.explicit.liveness.result import LivenessResult
    from modelcheck.explicit.options import Options
    from modelcheck.explicit.search.interface import SearchResult
    from modelcheck.explicit.symmetry.permutations import SymmetryGroup
    from modelcheck.ir.claims import ClaimKind
    from modelcheck.ir.module import Module, Typed
    from modelcheck.semantics.results.vacuity import Untested
    from modelcheck.semantics.results.verdict import (
        AbstractActionCoverage,
        AssumptionResult,
        PropertyResult,
        Reason,
        Result,
        Statistics,
    )
    from modelcheck.semantics.trace import Trace

Known: TypeAlias = "Mapping[tuple[ClaimKind, str, HitLocation], tuple[Trace, Hit]]"
"""The runs to what was found: to each claim and cover, at this place."""


@dataclass(frozen=True)
class CachedLiveness:
    """What was known of whole runs, which depends on nothing but the states and the steps.

    It counts for a search that has the same `figures`, and ended for the same reason.
    """

    judged: LivenessResult
    figures: Statistics
    stopped: Reason | None


@dataclass(frozen=True)
class SearchRecord:
    """What a search has taken from the class of a spec: all that one like it will ask for."""

    digest: str
    """Of the module that the code is made from."""
    group: SymmetryGroup
    initial: tuple[bytes, ...]
    """The initial states, as enumerated: see `starts`."""
    assumptions: tuple[AssumptionResult, ...]
    runs: Known
    hiding: int
    """The actions that may hide a deadlock, as bits."""
    marks: int
    """How many clauses have a mark."""
    left: CoverageGaps | None
    """What the search left open; `None` where it did not see every state."""
    untested: tuple[Untested, ...]
    endless: CachedLiveness | None
    """What was known of whole runs, if that was asked for."""
    unread: tuple[str, ...] = ()
    """The ghosts that make states, and that no claim reads."""


def explore_again(
    past: SearchRecord,
    source: Source,
    outline: Typed,
    options: Options,
    native: NativeOptions,
    observer: Observer | None = None,
) -> Result:
    """Visit the reachable states of a spec, as `explore` did when it gave `past`.

    The `outline` is the spec's module, or that without bodies.
    Raises: `NeedsReferenceEngine` where the class must be asked after all.
    """
    outline = spec_to_compile(outline, options.properties)
    watch = LimitMonitor(options.limits, observer)
    most = max_budget_bytes(options.limits.memory_bytes)
    code = code_from(source, outline, past.group, native.cache, most, native.care)
    meaning, effort = (
        code.bits.meaning(options.properties),
        search_config(outline, options, native, code, past.hiding),
    )
    found = search(code.kernel, meaning, past.initial, _Nobody(), effort, watch, code.better)
    if found.raising is not None or found.unclear is not None or is_shared(found, code.bits):
        raise NeedsReferenceEngine
    witness = _Remembered(past, found, code, options.properties)
    telling = ResultBuilder(outline, options.properties, code.bits, past.group, found, witness)
    result, endless = replace(telling.result(watch), unread=past.unread), past.endless
    if endless is None:
        return result
    if (result.figures, result.stopped) != (endless.figures, endless.stopped):
        raise NeedsReferenceEngine
    return merge_results(result, endless.judged)


def search_config(
    module: Module, options: Options, native: NativeOptions, code: CompiledSpec, hiding: int
) -> SearchConfig:
    """Say how far a search of the spec goes, and with what; `hiding` as in `SearchConfig`."""
    return SearchConfig(
        actions=len(module.actions),
        hiding=hiding,
        limits=options.limits,
        keep_going=options.keep_going,
        workers=native.workers,
        patience=code.patience,
    )


class _Nobody:
    """Answers nothing: see `Fallback`."""

    def _refuse(self, *_: object, **__: object) -> NoReturn:
        raise NeedsReferenceEngine

    expand = judge = keep = judge_step = judge_mapped = stuck = _refuse


class _Remembered:
    """Knows the runs of the past: see `Witness`."""

    def __init__(
        self,
        past: SearchRecord,
        found: SearchResult,
        code: CompiledSpec,
        names: frozenset[str] | None,
    ) -> None:
        self._past, self._found, self._code, self._names = past, found, code, names
        self.raisers = set[str]()
        self.assumptions = past.assumptions
        self._runs = past.runs

    def others(self) -> Iterator[tuple[Hit, HitLocation]]:
        return iter(())

    def shown(self, finding: LocatedHit[HitLocation]) -> tuple[Trace, Hit]:
        hit = finding.hit
        run = self._runs.get((hit.kind, hit.name, finding.where))
        if run is None:
            raise NeedsReferenceEngine
        return run

    def matched(self) -> tuple[AbstractActionCoverage, ...]:
        return ()

    def untested(self, properties: tuple[PropertyResult, ...]) -> tuple[Untested, ...]:
        past = self._past
        if coverage_gaps(self._found, self._code, past.marks, properties, self._names) != past.left:
            raise NeedsReferenceEngine
        return past.untested
