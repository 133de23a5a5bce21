"""Shared driver: load each requested spec, and turn an engine's result into an outcome."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Generator, Iterable, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import count
from typing import TypeAlias, TypeVar

from modelcheck.compiler.options import DEFAULT_OPTIONS, CompileOptions
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.host.overrun import SUPERVISION, enforced
from modelcheck.host.supervisor import ProgressCallback, keep
from modelcheck.ir.claims import IMPLICIT_CLAIMS, STUCK, ClaimKind
from modelcheck.ir.module import Module
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, TimeLimitExceeded
from modelcheck.loader.errors.typing import ConstantComparison
from modelcheck.loader.spec_file import LoadedFile, SpecClass
from modelcheck.loader.syntax.line_probes import restoring_probes
from modelcheck.loader.syntax.parser import reporting_deep_nesting
from modelcheck.manifests.parameters import RawParameters
from modelcheck.results import verdict as verdicts
from modelcheck.results.outcome import Outcome, Timings
from modelcheck.results.vacuity import AtomicCalls, MistypedComparison, VacuousPass
from modelcheck.results.verdict import Result
from modelcheck.runner import spec_loading
from modelcheck.runner.errors import TimeoutBeforeLoad, UnknownConstraint, UnknownProperty
from modelcheck.runner.exit_status import InconclusiveError, spec_status
from modelcheck.runner.histories import EXPLANATION_LIMITS, explain_result, promise_hint
from modelcheck.runner.isolation import keeps_outcome, stream_all_outcomes
from modelcheck.runner.request import SpecRequest
from modelcheck.runner.side_by_side import in_order
from modelcheck.runner.spec_loading import PreparedSpec, RejectedSpec, prepare_spec
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.explanation_faults import collecting_internal_errors, optional_explanation
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import did_you_mean, quote_names

_T = TypeVar("_T")
_Request = TypeVar("_Request", bound=SpecRequest)

SpecResult: TypeAlias = Outcome | RejectedSpec


@frozen
class SpecContext:
    """A spec class in a loaded file, with its limits and the time when work on it started."""

    target: spec_loading.Target
    parameters: RawParameters
    file: LoadedFile
    spec: SpecClass
    limits: verdicts.Limits
    start: float
    on_progress: ProgressCallback | None
    show: str | None = None
    refunded_s: float = 0.0
    """The time since `start` that does not count against the limit."""
    options: CompileOptions = DEFAULT_OPTIONS
    processes: int = 1
    """How many of the spec and its variants may run at a time."""

    def remaining(self, limits: verdicts.Limits) -> verdicts.Limits:
        """Return `limits` less the time already spent on this spec."""
        return limits.remaining_after(time.perf_counter() - self.start - self.refunded_s)

    def for_variant(self, variant: SpecClass) -> SpecContext:
        """Return the context of a variant of this spec, which has the whole time limit."""
        parameters = spec_loading.applicable_parameters(self.parameters, variant)
        return replace(self, parameters=parameters, spec=variant, start=time.perf_counter())


def for_each_spec(
    request: _Request,
    work: Callable[[_Request, SpecContext], Iterator[SpecResult]],
    on_progress: ProgressCallback | None = None,
    *,
    isolates: bool = False,
    selects_each: bool = False,
    processes: int = 1,
) -> Iterator[SpecResult]:
    """Yield the results of `work(request, context)` for each requested spec, until Ctrl-C.

    This is the process boundary, and the reason why a command passes its next step as a function.
    Each file of a folder gets a child process, so `request` and `work` must be picklable.  A single
    file runs in this process, which the caller has set aside for it.  With `isolates`, it gets a
    child too if this process may be killed, so that an outcome is left to report.  With
    `selects_each`, a single file may have several specs.

    Up to `processes` files run side by side.  A single file passes them on to its specs, and a
    single spec to `work`, so that they are never multiplied.
    """
    isolates = isolates and SUPERVISION.get() is not None and not keeps_outcome()
    targets = spec_loading.resolve_targets(request.spec, request.on_note)
    if selects_each and not targets[0].is_from_folder and targets[0].class_name is None:
        targets = [replace(targets[0], selects_each=True)]
    share = processes if len(targets) == 1 else 1
    runs = {
        target.name: partial(run_on_target, target, request, work, processes=share)
        for target in targets
    }
    if targets[0].is_from_folder or isolates:
        results = stream_all_outcomes(runs, request.properties, on_progress, processes)
    else:
        results = runs[targets[0].name](on_progress)
    with closing(results):
        for result in results:
            yield result
            if isinstance(result, Outcome) and result.result.stopped is verdicts.Reason.INTERRUPTED:
                return


def run_on_target(
    target: spec_loading.Target,
    request: _Request,
    work: Callable[[_Request, SpecContext], Iterator[_T]],
    on_progress: ProgressCallback | None,
    processes: int = 1,
) -> Generator[_T | RejectedSpec]:
    """Run `work` on each spec class of `target`; an error in one does not stop the others."""
    start, limits = time.perf_counter(), request.runner_limits
    try:
        parameters = spec_loading.merge_model_parameters(target, request.parameters, request.model)
        load = partial(spec_loading.load_target, target, parameters, request.parameters)
        file, specs = _load_within_time_limit(limits, TimeoutBeforeLoad(target.name), load)
    except (SpecError, ConfigError) as error:
        yield RejectedSpec(target.name, error)
        return
    namespaces = [module.namespace for module in file.local_modules()]
    share = processes if len(specs) == 1 else 1

    def run(spec: SpecClass, observer: ProgressCallback | None) -> Iterator[_T | RejectedSpec]:
        began = start if spec is specs[0] else time.perf_counter()
        try:
            applicable = spec_loading.applicable_parameters(parameters, spec, request.parameters)
            context = SpecContext(target, applicable, file, spec, limits, began, observer)
            with reporting_deep_nesting(file.source), restoring_probes(namespaces):
                yield from work(request, replace(context, show=request.show, processes=share))
        except (SpecError, ConfigError) as error:
            yield RejectedSpec(f"{target.path}::{spec.name}", error)

    yield from in_order([partial(run, spec) for spec in specs], on_progress, processes)


def _load_within_time_limit(
    limits: verdicts.Limits, timeout: Diagnostic, work: Callable[[], _T]
) -> _T:
    """Run a loading step under the time limit.

    Raises: `InconclusiveError` (MC385) on timeout; whatever `work` raises.
    """
    try:
        with enforced(limits.seconds, limits.memory_bytes):
            return Deadline.start(limits).run_with_time_limit(work)
    except TimeLimitExceeded:
        raise InconclusiveError(timeout) from None


def resolve_claim_names(
    spec: PreparedSpec, names: tuple[str, ...], *, allows_stuck: bool = False
) -> tuple[str, ...]:
    """Return the full names of the claims and covers that `names` select, without duplicates.

    Raises: `ConfigError` (MC301) for a name that is unknown or ambiguous.
    """
    module = spec.loaded.module
    names = module.claim_names().resolve_all(names)
    known = selectable_claims(module, allows_stuck=allows_stuck)
    _validate_names(UnknownProperty, module, names, known)
    return names


def selectable_claims(module: Module, *, allows_stuck: bool) -> list[str]:
    """Return the full names that `--property` accepts."""
    kinds = module.claim_kinds() | IMPLICIT_CLAIMS
    known = [name for name, kind in kinds.items() if kind.is_selectable]
    return [*known, STUCK] if allows_stuck and module.has_stuck_check(None) else known


def validate_constraint_names(spec: PreparedSpec, names: tuple[str, ...]) -> None:
    """Check that `names` are constraints of `spec`.

    Raises: `ConfigError` (MC386) for those that are not.
    """
    module = spec.loaded.module
    known = module.names_of_kind(ClaimKind.CONSTRAINT)
    _validate_names(UnknownConstraint, module, names, known)


def validate_show(spec: PreparedSpec, show: str | None) -> None:
    """Check that `show` has parts of the state and expressions.  Raises: `ConfigError` (MC921)."""
    if show is not None:
        from modelcheck.compiler.libraries import names_all_attributes  # seldom needed
        from modelcheck.report.traces.projection import check_names, parse_projection, split_show
        from modelcheck.runner.shown_expressions import check_expression

        for text in split_show(show).expressions:
            check_expression(spec, text)
        if names_all_attributes(spec.loaded.file):
            check_names(spec.loaded.module.fields, spec.loaded.sources, show)
        else:
            parse_projection(spec.loaded.module.fields, show)


def _validate_names(
    error: Callable[..., Diagnostic], module: Module, names: tuple[str, ...], known: list[str]
) -> None:
    def hint(name: str) -> str:
        if error is UnknownProperty and module.has_stuck_check({name}):
            return "use `mc check --property stuck`, which has the state graph"
        promise = promise_hint(module, name) if error is UnknownProperty else None
        # The implicit claims always exist, so only the list of constraints can be empty.
        advice = "name one of these" if known else "remove `--within`: the spec has no constraint"
        return promise or did_you_mean(name, known) or advice

    present = quote_names(known) or "none"
    if unknown := [name for name in names if name not in known]:
        raise ConfigError(*(error(module.name, name, present, hint(name)) for name in unknown))


class SpecRun:
    """A lowered spec, on its way to an outcome.

    The caller searches `spec` in a `searching` block and passes the result to `outcome`, or gives
    up with `skipped_outcome` because an assumption is false.
    """

    def __init__(self, context: SpecContext, lemmas: Collection[str] | None = None) -> None:
        """Lower the spec and evaluate its assumptions.  If given, only these `lemmas` are kept."""
        self.context = context
        self._internal_errors: list[str] = []
        self._load_s = time.perf_counter() - context.start

        def prepare() -> tuple[PreparedSpec, tuple[verdicts.AssumptionResult, ...]]:
            spec = prepare_spec(
                context.target, context.parameters, context.file, context.spec, context.options
            )
            return spec, check_assumptions(spec.program)

        name = f"{context.target.path}::{context.spec.name}"
        timeout = TimeoutBeforeLoad(name, "compiled", "check a smaller spec")
        self.with_all_lemmas, self._assumptions = _load_within_time_limit(
            context.remaining(context.limits), timeout, prepare
        )
        whole = self.with_all_lemmas
        validate_show(whole, context.show)
        self.spec = whole if lemmas is None else whole.with_lemmas(lemmas)
        self._search_start = time.perf_counter()

    @property
    def should_search(self) -> bool:
        """Whether the assumptions hold, or the spec is a variant, which need not satisfy them."""
        return self.spec.is_variant or all(assumption.holds for assumption in self._assumptions)

    @contextmanager
    def searching(self) -> Generator[None]:
        """Have this process killed if the block overruns the limits, leaving an outcome behind."""
        # For a variant, the violations that were found do not make a verdict.
        if keeps_outcome() and not self.spec.is_variant:
            keep(self.skipped_outcome())
        limits = self.context.remaining(self.context.limits)
        with (
            enforced(limits.seconds, limits.memory_bytes),
            collecting_internal_errors(self._internal_errors),
        ):
            yield

    def outcome(
        self,
        result: Result,
        with_all_lemmas: Result | None = None,
        *,
        hides_witnesses: bool = False,
    ) -> Outcome:
        """Explain `result` and return its outcome.

        `with_all_lemmas` is the result of a second search, for the lemmas that `spec` omits.  With
        more claims to violate, that search ends no later than the first.  With `hides_witnesses`,
        the traces to covers get no events.

        Raises: `SpecError` (MC291) if all that has failed is a history, for lack of an argument.
        """
        spec, module = self.spec, self.spec.loaded.module
        _check_history_arguments(spec, result)
        with optional_explanation("the explanations of the traces"):
            result = explain_result(spec, result, hides_witnesses=hides_witnesses)
        result = _with_constant_comparisons(result, spec.loaded.warnings)
        result = _with_atomic_calls(result, spec)
        if not result.is_refuted:
            # A proof's counterexample may be of another size, whose states this model cannot hold.
            sizes = {
                x.name: (x.module.parameters, x.module.named) for x in result.proofs if x.module
            }
            own = module.parameters, module.named
            with optional_explanation("the false guards and assertions"):
                properties = tuple(
                    with_blocked_actions(spec, claim)
                    if sizes.get(claim.name, own) == own
                    else claim
                    for claim in result.properties
                )
                result = replace(result, properties=properties)
        note = result.note or _abstract_assumptions_note(spec, result)
        result = replace(result, note=note or _unused_ghost_warning(spec.spec, module, result))
        if result.cutoff is verdicts.Reason.MEMORY and self.context.limits.memory_bytes:
            result = _with_compiler_memory_note(result)
        if self.context.show is not None:
            from modelcheck.runner.shown_expressions import ShownExpressions  # seldom needed

            result = ShownExpressions(spec, self.context.show).in_result(result)
        if with_all_lemmas is None:
            return self._outcome(result)
        omitted = {claim.name for claim in self.with_all_lemmas.loaded.module.claims}
        omitted -= {claim.name for claim in module.claims}
        lemmas = tuple(claim for claim in with_all_lemmas.properties if claim.name in omitted)
        return replace(self._outcome(result), skipped_lemmas=lemmas)

    def skipped_outcome(self) -> Outcome:
        """Return the outcome of a search that has not started."""
        return self._outcome(_skipped_result(self.spec.loaded.module, self._assumptions))

    def _outcome(self, result: Result) -> Outcome:
        spec, end = self.spec, time.perf_counter()
        verdict, reason, exit_code = spec_status(result)
        compile_s = self._load_s + spec.seconds
        reasons = (*result.obstacles, *spec.loaded.reasons)
        is_compiled = result.engine == "native" or result.is_accelerated
        distinct = {(x.span.path, x.span.line, x.span.column, x.message): x for x in reasons}
        return Outcome(
            spec=spec.spec,
            spec_hash=spec.loaded.hash,
            module=spec.loaded.module,
            sources=spec.loaded.sources,
            result=result,
            verdict=verdict,
            reason=reason,
            exit_code=exit_code,
            seconds=Timings(compile_s, end - self._search_start, end - self.context.start),
            engine=result.engine,
            parameters=spec.parameters,
            libraries=spec.loaded.libraries,
            warnings=spec.warnings,
            internal_errors=tuple(dict.fromkeys(self._internal_errors)),
            not_compiled=() if is_compiled else tuple(distinct.values()),
        )


def _check_history_arguments(spec: PreparedSpec, result: Result) -> None:
    """Blame a missing argument, and not the protocol, for the evaluation error that it causes."""
    if spec.is_variant or [*result.violated] != [ClaimKind.EVALUATION.value]:
        return
    (verdict,) = result.violated.values()
    error = spec_loading.inferred_arguments(spec.loaded).errors.get(verdict.raising_claim)
    if error is not None and (verdict.raising_claim or not verdict.trace.states):
        raise SpecError(error)


def _with_constant_comparisons(result: Result, warnings: Iterable[Diagnostic]) -> Result:
    """List each selected claim or cover that has a constant comparison, unless it is violated."""
    selected = {claim.name for claim in (*result.properties, *result.covers)}
    listed = selected.difference(result.violated)
    untested = [
        VacuousPass(name, MistypedComparison(warning.message, warning.span))
        for warning in warnings
        if isinstance(warning, ConstantComparison)
        for name in warning.claims
        if name in listed
    ]
    return replace(result, untested=(*result.untested, *untested))


def _with_atomic_calls(result: Result, spec: PreparedSpec) -> Result:
    """List real threads as untested, if the code is written for them and nothing is violated."""
    description = spec.loaded.description
    if description is None or description.control.thread_use is None or result.violations:
        return result
    use, span = description.control.thread_use
    cause = AtomicCalls(use, span if span.line else spec.loaded.module.span)
    return replace(result, untested=(*result.untested, VacuousPass("real threads", cause)))


def _with_compiler_memory_note(result: Result) -> Result:
    """Note that compiling took part of the memory limit, if this process has compiled."""
    if result.engine != "native":  # LLVM may be missing.
        return result
    from modelcheck.engines.native.jit.compiler import HAS_COMPILED  # slow to load

    if not HAS_COMPILED.is_set():
        return result
    note = "compiling took part of the memory limit; a run with cached code may get further"
    return replace(result, note="; ".join(filter(None, (result.note, note))))


def violation_keeper(spec: PreparedSpec, budget: int | None) -> Callable[[Result], None] | None:
    """Return a function that leaves the violations so far with a supervisor that wants them.

    They are replayed on a live instance first, unless the cross-check's `budget` is 0.
    """

    def send_to_supervisor(result: Result) -> None:
        from modelcheck.runner.cross_check.comparison import cross_check  # not needed before

        if budget != 0 and result.violations:
            result = cross_check(spec, result, verdicts.NO_LIMITS, is_provisional=True)
        keep(result)

    return send_to_supervisor if keeps_outcome() and not spec.is_variant else None


def _abstract_assumptions_note(spec: PreparedSpec, result: Result) -> str | None:
    """Return a note on the assumptions of abstract specs that are false in this model."""
    if not all(assumption.holds for assumption in result.assumptions):
        return None
    notes: list[str] = []
    for coverage in result.refinement_coverage:
        assumptions = check_assumptions(spec.program.abstract[coverage.name])
        false = [assumption.name for assumption in assumptions if not assumption.holds]
        if false:
            claimed = f"what is claimed of {coverage.abstract} may be false here"
            notes.append(f"{claimed}: it assumes {', '.join(false)}")
    return "; ".join(notes) or None


def _skipped_result(module: Module, assumptions: tuple[verdicts.AssumptionResult, ...]) -> Result:
    """Return the result of a search that has not started, as after a false assumption."""
    reason = verdicts.Reason.ASSUMPTION
    unknown = verdicts.Inconclusive(reason)
    claims = [item for item in module.claim_kinds().items() if item[1].has_counterexamples]
    covers = module.claims_of_kind(ClaimKind.COVER)
    return Result(
        method=verdicts.Method.EXHAUSTIVE,
        statistics=verdicts.Statistics(0, 0, 0),
        complete=False,
        stopped=reason,
        properties=tuple(verdicts.PropertyResult(name, kind, unknown) for name, kind in claims),
        covers=tuple(verdicts.CoverResult(cover.name, None, ()) for cover in covers),
        actions=(),
        assumptions=assumptions,
    )


def with_blocked_actions(
    spec: PreparedSpec, result: verdicts.PropertyResult, numbers: Sequence[int] | None = None
) -> verdicts.PropertyResult:
    """Add a step's false `assert`, a lasso's neglected actions, and the guards that block a run.

    For a claim without IR, add the attributes that it reads and the element that fails it.
    `numbers` renumbers the steps.
    """
    verdict, module = result.verdict, spec.loaded.module
    if not isinstance(verdict, verdicts.Violated):
        return result
    if verdict.trace.steps[-1].error is not None:
        from modelcheck.traces.disabled_actions import failed_assertion  # seldom needed

        with suppress(SpecError, *STOP_EXCEPTIONS):
            explain = partial(failed_assertion, spec.program, verdict.trace)
            assertion = Deadline.start(EXPLANATION_LIMITS).run_with_limits(explain)
            return replace(result, verdict=replace(verdict, assertion=assertion))
    if not module.has_bodies:
        from modelcheck.traces.claim_reads import names_read  # seldom needed

        with suppress(SpecError, *STOP_EXCEPTIONS):
            find_names = partial(names_read, spec.program, result, verdict)
            read = Deadline.start(EXPLANATION_LIMITS).run_with_limits(find_names)
            verdict = replace(verdict, names_read=read)
            result = replace(result, verdict=verdict)
    if not module.has_bodies and result.kind.is_invariant:
        from modelcheck.runner.trace_probes import failing_clauses  # seldom needed

        with suppress(Exception, *STOP_EXCEPTIONS):  # The verdict stands without it.
            explain = partial(failing_clauses, spec, result.name, verdict)
            clauses = Deadline.start(EXPLANATION_LIMITS).run_with_limits(explain)
            return replace(result, verdict=replace(verdict, clauses=clauses))
    steps = [*zip(numbers or count(), verdict.trace.steps, strict=False)]
    if (loop := verdict.loop) is not None:
        from modelcheck.traces.disabled_actions import explain_loop, neglected_actions  # rare

        with suppress(Exception, *STOP_EXCEPTIONS):  # The verdict stands without it.
            find = partial(neglected_actions, spec.program, verdict.trace.steps[loop.start :])
            neglected = Deadline.start(EXPLANATION_LIMITS).run_with_limits(find)
            loop = replace(loop, neglected=neglected)
            verdict = replace(verdict, loop=loop)
            probe = partial(explain_loop, spec.program, loop, steps)
            loop, blocked = Deadline.start(EXPLANATION_LIMITS).run_with_limits(probe)
            verdict = replace(verdict, loop=loop, blocked=blocked)
        result = replace(result, verdict=verdict)
    names = {action.name for action in module.actions if result.kind is ClaimKind.DEADLOCK}
    if result.kind is ClaimKind.STUCK:
        names = {action.name for action in module.actions if module.resumed(action.name)}
    if verdict.loop_start == verdict.trace.depth:
        # Only fair steps would prevent stuttering; a `@fair` method may select any action's.
        names = {
            action.name
            for action in module.actions
            if action.fair or (module.fair and not action.fault)
        }
    if not names or (state := verdict.trace.steps[-1].state) is None:
        return result
    from modelcheck.traces.disabled_actions import disabled_actions  # seldom needed

    try:
        deadline = Deadline.start(EXPLANATION_LIMITS)
        blocked = deadline.run_with_limits(lambda: disabled_actions(spec.program, state, steps))
    except (SpecError, *STOP_EXCEPTIONS):
        return result
    blocked = tuple(entry for entry in blocked if entry.action in names)
    return replace(result, verdict=replace(verdict, blocked=blocked))


def _unused_ghost_warning(spec: str, module: Module, result: Result) -> str | None:
    """Return a warning that names the ghost fields that add states but are never read."""
    if not result.unused_ghosts:
        return None
    lines = {field.name: field.span.line for field in module.fields}
    names = " and ".join(f"`{name}` (line {lines[name]})" for name in result.unused_ghosts)
    verb, pronoun = ("makes", "it") if len(result.unused_ghosts) == 1 else ("make", "them")
    return f"{spec}: {names} {verb} states, and no claim reads {pronoun}"
