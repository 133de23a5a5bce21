"""The native engine: compile the spec, run BFS, rebuild traces, check liveness.

The search knows states as words and claims as bits.  Whatever is shown to a person is made
from them by the reference engine: the steps between states, the bindings, the messages; and
every run is replayed before it is shown.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final

from modelcheck.explicit.abi.claim_bits import is_shared, spec_to_compile, with_claims
from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.abi.layout import Layout
from modelcheck.explicit.abi.packing import SparseSetOverflow
from modelcheck.explicit.codegen.sparse_set import CAPACITIES, sparsify_sets
from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.engines.native_counterexamples import TraceBuilder
from modelcheck.explicit.engines.native_results import ResultBuilder
from modelcheck.explicit.engines.result_cache import CachedLiveness, SearchRecord, search_config
from modelcheck.explicit.jit.options import NativeOptions
from modelcheck.explicit.jit.tiered_compilation import CompiledSpec, Source, code_from
from modelcheck.explicit.limits import STOP_EXCEPTIONS, LimitMonitor, Observer
from modelcheck.explicit.liveness.native.checker import (
    CompleteSearch,
    ReducedSearch,
    check_liveness_natively,
)
from modelcheck.explicit.liveness.native.precompilation import LivenessPrecompiler
from modelcheck.explicit.liveness.result import LivenessResult, merge_results
from modelcheck.explicit.options import Options
from modelcheck.explicit.search.bfs import search
from modelcheck.explicit.search.fallback import ReferenceFallback, SymmetryUnsound
from modelcheck.explicit.search.initial_refinement import InitialRefinementCheck
from modelcheck.explicit.search.initial_states import InitialStates, enumerate_initial_states
from modelcheck.explicit.search.interface import NONDETERMINISTIC_STOPS, SearchResult
from modelcheck.explicit.store.memory import max_budget_bytes
from modelcheck.explicit.symmetry.group import symmetry_group
from modelcheck.explicit.symmetry.permutations import TRIVIAL_GROUP, SymmetryGroup
from modelcheck.explicit.vacuity.hidden_deadlock import masking_actions
from modelcheck.explicit.vacuity.unused_ghosts import wasteful_ghosts
from modelcheck.ir.digest import digest_of
from modelcheck.ir.module import Typed
from modelcheck.semantics.results.verdict import Inconclusive, Reason, Result, Violated

EVERY_STATE: Final = (
    "every state is visited, not one per orbit: in some state a step or a claim raises, has no "
    "option for a choice inside of `any`, `all` or `in`, or leaves what compiled code can hold, "
    "and which one does may depend on names"
)

LARGE_SETS: Final = (
    "every state is visited, not one per orbit: a set has so many possible members that only those "
    "are kept that are there, in order"
)


def explore(
    program: Program, options: Options, native: NativeOptions, observer: Observer | None = None
) -> Result:
    """Visit the reachable states of `program`, as `reference.explore.explore` does.

    Raises: `Unsupported` when the spec cannot be compiled, or an initial state raises;
    `InternalError` if a run, replayed, does not show what it should.
    Cost: time in generated states, memory in distinct states.
    """
    return explore_and_record(program, options, native, observer)[0]


def explore_and_record(
    program: Program,
    options: Options,
    native: NativeOptions,
    observer: Observer | None = None,
    every_state: SearchRecord | None = None,
) -> tuple[Result, SearchRecord | None]:
    """Explore as `explore` does; give also what a search that is asked the same can begin with.

    That is `None` where the class has to be asked while states are visited.  Where `every_state`
    was visited by a search that was asked the same, whole runs are not looked for again.
    """
    program = replace(program, module=spec_to_compile(program.module, options.properties))
    watch, group = LimitMonitor(options.limits, observer), TRIVIAL_GROUP
    if native.is_symmetric:
        group = watch.bounded(lambda: symmetry_group(program.module))
    try:
        return _explore(program, options, native, group, watch, every_state=every_state)
    except SymmetryUnsound:
        found, _ = _explore(program, options, native, TRIVIAL_GROUP, watch)
        return replace(found, note=f"{program.module.name}: {EVERY_STATE}"), None
    except Unsupported:
        found = explore_with_sparse_sets(program, options, native, watch)
        if found is None:
            raise
        if group.order > 1:
            found = replace(found, note=found.note or f"{program.module.name}: {LARGE_SETS}")
        return found, None


def explore_with_sparse_sets(
    program: Program, options: Options, native: NativeOptions, watch: LimitMonitor
) -> Result | None:
    """Explore a spec of large sets as if they had few members, then more; `None` if that fails."""
    for most in CAPACITIES:
        with suppress(SparseSetOverflow):
            try:
                module = sparsify_sets(program.module, most)
                if module is program.module:
                    return None
                return _explore(program, options, native, TRIVIAL_GROUP, watch, module)[0]
            except Unsupported:
                return None
    return None


def _explore(
    program: Program,
    options: Options,
    native: NativeOptions,
    group: SymmetryGroup,
    watch: LimitMonitor,
    compiled: Typed | None = None,
    every_state: SearchRecord | None = None,
) -> tuple[Result, SearchRecord | None]:
    """Explore a spec, which may be `compiled` in another form."""
    module, names, is_symmetric = compiled or program.module, options.properties, group.order > 1
    most = max_budget_bytes(options.limits.memory_bytes)
    source = Source(digest_of(module), lambda: module)
    ahead = LivenessPrecompiler(module, options, native.cache)
    judged = _cached_liveness(every_state, source)
    beside = () if judged else (ahead.write,)
    code = watch.bounded(
        lambda: code_from(source, module, group, native.cache, most, native.care, *beside)
    )
    ahead.begin()
    machine = watch.bounded(lambda: TransitionSystem(program))
    hiding = sum(1 << at for at in masking_actions(module))
    with use_context(machine.run):
        reference = watch.bounded(
            lambda: ReferenceFallback(
                machine,
                code.layout,
                code.bits,
                names,
                is_symmetric=is_symmetric,
                canonical=code.canonical,
                compiled=module,
            )
        )
        refining = InitialRefinementCheck(reference, code) if reference.judge_of.refined else None
        initial: list[bytes] = []
        starts = watch.bounded(lambda: enumerate_initial_states(reference, native.cache))
        found = search(
            code.kernel,
            code.bits.meaning(names),
            _record_initial_states(starts, reference, refining, initial),
            reference,
            search_config(module, options, native, code, hiding),
            watch,
            code.better,
            lambda: refining is not None and refining.has_violation,
        )
        runs = TraceBuilder(program, code, reference, starts, found, refining, names)
        telling = ResultBuilder(module, names, code.bits, group, found, runs)
        if options.is_read:
            with suppress(*STOP_EXCEPTIONS):  # the runs that were found first are as short
                watch.bounded(lambda: runs.choose(telling.findings(), options, native.cache))
        result = telling.result(watch)
        if ahead.code is not None:
            steps = found.generated * group.order
            seen = (
                CompleteSearch(found, reference) if group.order == 1 else ReducedSearch(code, steps)
            )
            judged = check_liveness_natively(
                machine, options, native, watch, result.stopped, initial, seen, ahead.code
            )
    unread: tuple[str, ...] = ()
    if any(each.ghost for each in module.fields):
        unread = wasteful_ghosts(module, lambda: _fields(found, code.layout))
        result = replace(result, unread=unread)
    whole = result if judged is None else merge_results(result, judged)
    if starts.left is not None:
        note = f"{module.name}: the class makes the initial states, which takes long"
        whole = replace(whole, note=whole.note or f"{note}: {starts.left.advised}")
    if is_shared(found, code.bits) and whole.stopped not in NONDETERMINISTIC_STOPS:
        return _resolve_shared_bit(program, options, native, group, watch, code, whole), None
    is_by_chance = whole.liveness_cutoff in NONDETERMINISTIC_STOPS or any(
        isinstance(each.verdict, Inconclusive) and each.verdict.reason in NONDETERMINISTIC_STOPS
        for each in whole.properties
    )
    if (
        reference.was_asked
        or refining is not None
        or result.stopped in NONDETERMINISTIC_STOPS
        or is_by_chance
    ):
        return whole, None
    marks = len(reference.asking.marks.clauses)
    past = SearchRecord(
        source.digest,
        group,
        tuple(initial),
        result.assumptions,
        runs.taken,
        hiding,
        marks,
        runs.left,
        result.untested,
        None if judged is None else CachedLiveness(judged, result.figures, result.stopped),
        unread,
    )
    return whole, past


def _cached_liveness(past: SearchRecord | None, source: Source) -> LivenessResult | None:
    """Give what is known of whole runs, if a search has seen every state of the same spec."""
    if past is None or past.endless is None or past.digest != source.digest:
        return None
    endless = past.endless
    if endless.stopped is not None:
        return None
    return replace(endless.judged, states=endless.figures.distinct)


def _fields(found: SearchResult, layout: Layout) -> Iterator[list[int]]:
    """Give the bits of each field of the states that were found."""
    places = [(each.offset, (1 << each.width) - 1) for each in layout.slots]
    for state in found.states():
        yield [state >> offset & mask for offset, mask in places]


def _resolve_shared_bit(
    program: Program,
    options: Options,
    native: NativeOptions,
    group: SymmetryGroup,
    watch: LimitMonitor,
    code: CompiledSpec,
    whole: Result,
) -> Result:
    """Give the result with what is so of each claim that shared a bit: some of them are violated.

    The states are visited again, as far as they were, and only these are asked.
    """
    names = frozenset(each.name for each in code.bits.more_states + code.bits.more_steps)
    refinements = tuple(
        replace(each, compares_fairness=False)
        for each in program.module.refinements
        if each.name in names
    )
    claims = with_claims(program.module, names)
    bare = replace(claims, temporal=(), fair=(), refinements=refinements)
    less = replace(program, module=Typed(bare))
    limits = options.limits
    if whole.stopped is Reason.STOPPED:
        limits = replace(limits, depth=whole.figures.depth)
    asked = replace(options, limits=limits, keep_going=True, properties=names)
    found, _ = _explore(less, asked, native, group, watch)
    known = {
        each.name: each
        for each in found.properties
        if each.name in names
        and (isinstance(each.verdict, Violated) or found.stopped in NONDETERMINISTIC_STOPS)
    }
    properties = tuple(known.get(each.name, each) for each in whole.properties)
    holding = tuple(each for each in whole.untested if each.name not in known)
    return replace(whole, properties=properties, untested=holding)


def _record_initial_states(
    starts: InitialStates,
    reference: ReferenceFallback,
    refining: InitialRefinementCheck | None,
    initial: list[bytes],
) -> Iterator[bytes]:
    """Give the initial states in pieces, have each looked at, and list them as `initial`."""
    number, size = 0, reference.layout.words * 8
    for piece in starts.pieces():
        if refining is not None:
            for begin in range(0, len(piece), size):
                refining.look(number, piece[begin : begin + size])
                number += 1
        if piece:
            initial.append(piece)
        yield piece
