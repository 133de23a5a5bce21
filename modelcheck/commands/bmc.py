"""Implementation of `mc bmc`: bounded model checking of safety, liveness and vacuity."""

from __future__ import annotations

import time
from collections.abc import Iterable
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.tiers import require_compiled
from modelcheck.engines.claim_hits import Hit, HitLog, LocatedHit
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.engines.python.spec_model import module_signature, spec_model
from modelcheck.engines.replay import complete_by_replay
from modelcheck.host.interrupts import current_latch, latch_interrupts
from modelcheck.host.supervisor import keep
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Possible
from modelcheck.ir.module import Module, NormalModule
from modelcheck.limits import (
    RESOURCE_LIMITS,
    STOP_EXCEPTIONS,
    CancelledError,
    Deadline,
    Progress,
    ProgressObserver,
    stop_reason,
)
from modelcheck.liveness.checker import inconclusive_liveness
from modelcheck.liveness.result import LivenessResult, merge_results
from modelcheck.passes.fallible_searches import run_searches_to_end
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.bmc.liveness import check_temporal_claims
from modelcheck.proofs.bmc.safety import BmcOptions, BmcResult, Counterexample
from modelcheck.proofs.bmc.safety import run_bmc as run_safety_bmc
from modelcheck.proofs.one_size.encoding import encoder
from modelcheck.proofs.one_size.encoding.finite_fields import FiniteFields
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem, format_system
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.cross_check.comparison import cross_check_result
from modelcheck.proofs.prove.preparation.smt_encoding import (
    can_enumerate,
    encode_spec,
    reachable_bounds,
    reporting_encoding_errors,
)
from modelcheck.proofs.prove.side_conditions.encoding_limits import describe_spurious_error
from modelcheck.proofs.prove.side_conditions.iteration_order import (
    IterationOrder,
    describe_searches,
    search_loops,
)
from modelcheck.proofs.smt import cancellation
from modelcheck.proofs.smt.cancellation import memory_watchdog, time_share, translate_z3_errors
from modelcheck.proofs.smt.integers import BitVectorEncoding, TooWideError
from modelcheck.results.verdict import (
    Holds,
    Inconclusive,
    Method,
    PropertyResult,
    Reason,
    Result,
    Statistics,
)
from modelcheck.runner.iteration_limits import (
    explain_iteration_limits,
    limited_loops,
    may_raise_spuriously,
    prefetches,
    table_lookups,
)
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError

_DEFAULT_MAX_DEPTH: Final = 20
_ORDER_TIME_SHARE: Final = 0.5
"""The share of the time in which to show that no iteration order matters."""


def run_bmc(
    spec: PreparedSpec,
    options: Options,
    observer: ProgressObserver | None = None,
    cross_check: int | None = None,
) -> Result:
    """Check the traces of `spec` up to the depth limit, or `_DEFAULT_MAX_DEPTH`.

    Every reported trace has been replayed by the Python engine.  For `cross_check`, see
    `EngineOptions`.
    Raises: `ConfigError` (MC356) if the spec cannot be encoded; `InternalError` if a trace does not
    replay.
    """
    require_compiled(spec.loaded, "`mc bmc`")
    keep(Method.BOUNDED)
    with current_latch().shield():  # The searches poll for Ctrl-C.
        return _search_and_replay(spec, options, observer, cross_check)


def _search_and_replay(
    spec: PreparedSpec, options: Options, observer: ProgressObserver | None, cross_check: int | None
) -> Result:
    if _presumes_in_liveness(spec, options.properties):
        why = "a temporal claim or a `@fair` method is compiled only for the usual case"
        return _search_without_solver(spec, options, options.limits.seconds, cross_check, why)
    if spec.loaded.module.has_order_sites:
        start, deadline = time.monotonic(), Deadline.after(options.limits.seconds)
        untested = IterationOrder(spec, (), time_share(deadline, _ORDER_TIME_SHARE)).untested_order
        options = replace(options, limits=options.limits.remaining_after(time.monotonic() - start))
        if untested is not None:
            seconds = options.limits.seconds
            return _search_without_solver(spec, options, seconds, cross_check, untested.message)
    memory_limit = options.limits.memory_bytes
    with (
        reporting_encoding_errors(spec),
        latch_interrupts() as interrupts,
        memory_watchdog(memory_limit) as is_full,
    ):
        # The watchdog covers memory, which is too expensive to poll on every tick.
        deadline = Deadline.after(options.limits.seconds, interrupts.was_interrupted)
        deadline.is_out_of_memory = is_full
        deadline.observer = observer
        progress = _BmcProgress(deadline)
        safety, steps, system = _check_safety(spec, options, progress)
        liveness = _check_liveness(spec, options, progress, safety, steps)
    deadline.allow_overtime()
    # An error may be a table's missing entry, a prefetch, or a search's choice without options.
    has_error = bool(safety.errors)
    may_miss = has_error and may_raise_spuriously(spec.loaded.module)
    loops = search_loops(spec)
    result = None
    with suppress(InternalError) if may_miss or (has_error and loops) else nullcontext():
        result = _replay(spec, options, safety, liveness, deadline)
    why = _describe_missing_step(spec, safety)
    if result is None:  # pyright: ignore[reportUnnecessaryComparison]
        why = describe_spurious_error(spec) if may_miss else describe_searches(loops)
    if result is None or why:  # pyright: ignore[reportUnnecessaryComparison]
        seconds = None if options.limits.seconds is None else deadline.remaining_s
        result = _search_without_solver(spec, options, seconds, cross_check, why)
        restored = _restore_violations(spec, options, progress, result)
        return result if restored is result else cross_check_result(spec, restored, [], cross_check)
    result = _restore_violations(spec, options, progress, result)
    for advice, reason in deadline.advice.cut_short.items():
        result = result.without_advice(advice, reason)
    # A search that ended by itself has covered every trace, up to its last step.
    depth = safety.depth + (safety.stopped in {None, Reason.CONSTRAINT})
    has_searched = system is not None and (depth > 0 or safety.stopped is Reason.DEPTH)
    has_proof = any(isinstance(claim.verdict, Holds) for claim in result.properties)
    needs_walk = has_proof or result.stopped is not Reason.INTERRUPTED
    formulas = [system] if has_searched and needs_walk else []
    deadline.begin_phase("cross-checking")
    return cross_check_result(spec, result, formulas, cross_check, depth)  # pyright: ignore[reportArgumentType]


def _replay(
    spec: PreparedSpec,
    options: Options,
    safety: BmcResult,
    liveness: LivenessResult,
    deadline: Deadline,
) -> Result:
    """Return the result with its traces replayed; if the overtime ends, only name their claims."""
    try:
        deadline.begin_phase("replaying the traces")
        return deadline.run_past_limit(partial(_build_result, spec, options, safety, liveness))
    except STOP_EXCEPTIONS as error:
        reason = stop_reason(error)
    unconfirmed = (
        PropertyResult(
            found.name, found.kind, Inconclusive(reason, unconfirmed_depth=found.trace.depth)
        )
        for found in reversed(safety.counterexamples)
    )
    return _with_claims(_build_result(spec, options, BmcResult(reason), liveness), unconfirmed)


def _restore_violations(
    spec: PreparedSpec, options: Options, progress: _BmcProgress, result: Result
) -> Result:
    """If a limit has ended the last search, add the real violations of the earlier ones."""
    if result.stopped not in RESOURCE_LIMITS:
        return result
    for found in progress.found:
        if found.name not in result.violated:
            safety = BmcResult(result.stopped, counterexamples=(found,))
            with suppress(InternalError):  # It only shows that a bound or a table was too small.
                own = _replay(spec, options, safety, LivenessResult(()), progress.deadline)
                result = _with_claims(result, (x for x in own.properties if x.name == found.name))
    return result


def _with_claims(result: Result, claims: Iterable[PropertyResult]) -> Result:
    by_name = {claim.name: claim for claim in (*result.properties, *claims)}
    return replace(result, properties=tuple(by_name.values()))


def _describe_missing_step(spec: PreparedSpec, safety: BmcResult) -> str:
    """Return why a search that ran out of traces may lack a step of CPython's, or else ""."""
    loaded = spec.loaded
    if safety.stopped not in {None, Reason.CONSTRAINT}:
        return ""
    if safety.raises_outside:
        return "`possible` may ask about a step that the encoding lacks outside the constraints"
    # Only the first error is replayed.  Even if it is real, a later one may be a limit.
    if safety.errors and may_raise_spuriously(loaded.module):
        return describe_spurious_error(spec)
    if safety.errors and (limited_loops(loaded.module) or loaded.omitted_handlers):
        return "an evaluation error may hide a limit of the encoding"
    return ""


def _presumes_in_liveness(spec: PreparedSpec, names: frozenset[str] | None) -> bool:
    """Return whether the lasso search would read a presumed table or prefetch, which may raise."""
    module = spec.loaded.module
    claims = [claim for claim in module.temporal if names is None or claim.name in names]
    roots = [body for claim in claims for body in claim.bodies]
    roots += [constraint.function for constraint in module.fair if claims]
    tables = table_lookups(module, roots, only_limits=not spec.loaded.is_speculative)
    return bool(tables or prefetches(module, roots))


def _search_without_solver(
    spec: PreparedSpec, options: Options, seconds: float | None, cross_check: int | None, why: str
) -> Result:
    limits = replace(options.limits, depth=_max_depth(options), seconds=seconds)
    result = search_and_cross_check(
        spec, replace(options, limits=limits), EngineOptions(cross_check=cross_check)
    )
    return replace(result, note=f"{why}, so the states were searched without z3")


def _max_depth(options: Options) -> int:
    return _DEFAULT_MAX_DEPTH if options.limits.depth is None else options.limits.depth


@translate_z3_errors()
def smt_text(spec: PreparedSpec) -> str:
    """Return the SMT-LIB encoding of `spec`, with one formula per action.

    Raises: `ConfigError` (MC356) if the spec cannot be encoded.
    """
    with reporting_encoding_errors(spec):
        return format_system(encode_spec(spec, (), Deadline(None)).system)


@dataclass(eq=False)
class _BmcProgress:
    """Reports the length of the traces that are being checked, and polls the deadline."""

    deadline: Deadline
    length: int = 0
    found: list[Counterexample] = field(default_factory=list[Counterexample])
    """The counterexamples of all searches so far, which have not been replayed."""

    def tick(self) -> None:
        """Report progress periodically, and raise `CancelledError` at a limit."""
        self.deadline.check_cancelled()
        if (reason := self.deadline.poll(self._progress)) is not None:
            raise CancelledError(reason)

    def start_length(self, length: int) -> None:
        """Record that the search has reached traces of `length` steps."""
        self.length = length
        self.deadline.report(self._progress)
        self.tick()

    def _progress(self, seconds: float) -> Progress:
        return Progress(0, 0, 0, self.length, seconds)


def _check_safety(
    spec: PreparedSpec, options: Options, progress: _BmcProgress
) -> tuple[BmcResult, encoder.SpecialisedTransitions | None, SymbolicSystem | None]:
    """Run the safety search; also return its formulas, if encoding finished."""

    def report(found: Counterexample) -> None:
        if options.keep_going and options.on_violation is not None:
            safety = BmcResult(Reason.STOPPED, counterexamples=(found,))
            with suppress(InternalError):  # A false deadlock at an inferred bound does not replay.
                options.on_violation(_build_result(spec, options, safety, LivenessResult(())))

    uses_possible = _uses_possible(spec.loaded.module)
    bounds = BmcOptions(
        _max_depth(options), options.properties, options.keep_going, report, uses_possible
    )
    try:
        # A `KeyboardInterrupt` raised in a z3 destructor is lost, so latch it and poll.
        with translate_z3_errors(progress.deadline.is_out_of_memory), current_latch().deferred():
            normal = run_searches_to_end(normalise(spec.loaded.module), search_loops(spec))
            fields = FiniteFields(normal, bounds_integers=True)
            try:
                found = _search_with_growing_bounds(fields, bounds, progress)
                if not _may_decide_deadlock(found[0], normal) or not can_enumerate(spec):
                    return found
            except (EncodingError, TooWideError):
                if not can_enumerate(spec):
                    raise
            fields = replace(reachable_bounds(spec, progress.deadline), declared=normal)
            return _search_with_growing_bounds(fields, bounds, progress)
    except cancellation.CANCELLATIONS as error:
        return BmcResult(stop_reason(error)), None, None


def _may_decide_deadlock(result: BmcResult, normal: NormalModule) -> bool:
    """Return whether only `deadlock` is open, and exact bounds may shrink a parameter's domain."""
    has_domain = any(x.domain is not None for step in normal.actions for x in step.parameters)
    is_finished = result.stopped in {None, Reason.DEPTH, Reason.CONSTRAINT}
    return bool(result.unchecked) and has_domain and is_finished and not result.counterexamples


def _search_with_growing_bounds(
    fields: FiniteFields, options: BmcOptions, progress: _BmcProgress
) -> tuple[BmcResult, encoder.SpecialisedTransitions, SymbolicSystem]:
    """Run the safety search, and start again whenever a step exceeds an inferred bound."""
    fields = fields.with_initial_states(progress.tick)
    looks_ahead = bool(fields.inferred) and _tests_enabledness(fields.declared.module)
    while True:
        steps = encoder.encode_for_reachable_states(
            fields.normal, BitVectorEncoding(), encoder.MAX_EXPANDED_BINDINGS, progress.tick
        )
        system = steps.build_system(fields.normal)
        result = run_safety_bmc(
            system, options, progress.deadline, progress.start_length, progress.tick
        )
        progress.found += result.counterexamples
        if not fields.inferred:
            return result, steps, system
        traces = [error.trace for error in result.errors]
        if looks_ahead:  # an action whose step exceeds a bound seems to be disabled
            traces = [found.trace for found in (*result.counterexamples, *result.witnesses)]
        grown = _grow_after(traces, fields, progress)
        if grown is None and looks_ahead and result.stopped is Reason.DEPTH:
            deeper = BmcOptions(options.depth + 1, frozenset())
            beyond = run_safety_bmc(
                system, deeper, progress.deadline, check_cancelled=progress.tick
            )
            grown = _grow_after([found.trace for found in beyond.counterexamples], fields, progress)
            if beyond.stopped not in {None, Reason.DEPTH, Reason.CONSTRAINT, Reason.STOPPED}:
                result = replace(result, stopped=beyond.stopped)
        if grown is not None:
            fields = grown
        elif result.errors and options.keep_going:
            # After a real error the search no longer looks for steps that exceed a bound.
            options = replace(options, keep_going=False)
        else:
            return result, steps, system


def _tests_enabledness(module: Module) -> bool:
    """Return whether a claim may depend on the steps from the last state of a trace."""
    return bool(module.temporal) or _uses_possible(module)


def _uses_possible(module: Module) -> bool:
    graph = CallGraph()
    nodes = (node for function in graph.all_functions(module) for node in graph.nodes(function))
    return any(isinstance(node, Possible) for node in nodes)


def _grow_after(
    traces: Iterable[Trace], fields: FiniteFields, progress: _BmcProgress
) -> FiniteFields | None:
    """Return larger bounds if a step from the last state of some trace exceeds these."""
    for trace in traces:
        states = trace.states
        if states and (grown := fields.with_successors(states[-1], progress.tick)) is not None:
            return grown
    return None


def _check_liveness(
    spec: PreparedSpec,
    options: Options,
    progress: _BmcProgress,
    safety: BmcResult,
    steps: encoder.SpecialisedTransitions | None,
) -> LivenessResult:
    """Search for lassos, unless the safety search was cut short."""
    if (
        steps is None
        or safety.is_empty
        or safety.stopped not in {None, Reason.DEPTH, Reason.CONSTRAINT}
    ):
        reason = Reason.EVALUATION if safety.is_empty else safety.stopped or Reason.STOPPED
        return LivenessResult(inconclusive_liveness(spec.loaded.module, options.properties, reason))
    bounds = BmcOptions(_max_depth(options), options.properties, options.keep_going)
    if spec.loaded.module.temporal:
        progress.deadline.allow_overtime()  # to replay a lasso
    with current_latch().deferred():
        return check_temporal_claims(spec, steps, bounds, progress.deadline, progress.start_length)


def _build_result(
    spec: PreparedSpec, options: Options, safety: BmcResult, liveness: LivenessResult
) -> Result:
    program, module, names = spec.program, spec.loaded.module, options.properties
    hits: HitLog[Trace] = HitLog()
    for found in (*safety.counterexamples, *safety.witnesses):
        hit = Hit(found.name, found.kind, found.binding, raiser=found.raiser)
        hits.add(hit, found.trace.depth, found.trace)

    def replay_hit(located: LocatedHit[Trace]) -> tuple[Trace, Hit]:
        is_error = located.hit.kind is ClaimKind.EVALUATION
        with explain_iteration_limits(module, None if is_error else ()):
            return complete_by_replay(spec_model(program), located.where, located.hit)

    # Without an initial state nothing holds; the `evaluation` claim shows why.
    otherwise = Reason.EVALUATION if safety.is_empty else safety.stopped
    properties = hits.claim_results(
        module_signature(module).claims, names, otherwise, replay_hit, Method.BOUNDED
    )
    explored = Result(
        method=Method.BOUNDED,
        statistics=Statistics(0, 0, safety.depth),
        complete=safety.complete,
        stopped=safety.stopped,
        properties=tuple(map(_mark_refinement_inconclusive, properties)),
        covers=hits.cover_results(module_signature(module).claims, names, replay_hit),
        actions=(),
        assumptions=check_assumptions(program),
        engine="z3",
        note=_solver_note(spec, safety),
    )
    unchecked = tuple(
        PropertyResult(claim.name, claim.kind, Inconclusive(Reason.NOT_ENCODABLE))
        for claim in module.recoverable_claims(names)
    )
    return merge_results(merge_results(explored, LivenessResult(unchecked)), liveness)


def _mark_refinement_inconclusive(result: PropertyResult) -> PropertyResult:
    """Make a refinement inconclusive, since BMC does not check refinements."""
    if result.kind is not ClaimKind.REFINEMENT:
        return result
    return replace(result, verdict=Inconclusive(Reason.NOT_ENCODABLE))


def _solver_note(spec: PreparedSpec, result: BmcResult) -> str | None:
    """Return a note on why z3 gave up and on what could not be encoded, if anything."""
    is_unknown = result.stopped is Reason.UNKNOWN
    notes = [f"z3 gave up on {spec.spec}: {result.solver_message}"] if is_unknown else []
    notes += [
        f"{name} cannot be encoded, so it was not checked in {spec.spec}"
        for name in result.unchecked
    ]
    return "; ".join(notes) or None
