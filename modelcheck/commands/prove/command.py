"""Implementation of `mc prove`: choose a method of proof, and report what it has found.

The CLI calls `prove_all`.  For each spec, `_prove_spec` takes these steps:

1. Search the declared size briefly, which refutes most false claims far sooner than z3.  This is
   skipped if an assumption is false there, a choice may be huge, or the spec will be refused.
2. Select `evaluation` too, if the other proofs are void without it (see `side_conditions`).
3. Run one method, which returns an `Attempt`: `prove_for_all_sizes` if `--for-all` names a sort,
   `prove_with_inference` for any other `--find`, and otherwise `prove_at_fixed_size`.
4. Turn the attempt into verdicts.  Every reported violation has been replayed by the Python engine.
5. Cross-check the formulas against a live instance, which may withdraw the proofs.
6. With `--find`, look for a counterexample to induction that explains the claims left open.

The limits and Ctrl-C arrive as one of `CANCELLATIONS`.  A method that catches it returns its proofs
so far.  If one escapes, the attempt is abandoned.  Either way, step 4 adds what earlier phases have
recorded in the task, and step 5 still runs.

The search of step 1 stays within the constraints.  It ends at 20,000 states, at 200,000 with lemmas
or `--find`, and at 300 if `--memory` is below 1G.  A claim that it violates gets a shortest trace,
and is never assumed.  A process that ignores a limit is killed, and then no claim is proved.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Final

from modelcheck.commands.prove.all_sizes import prove_for_all_sizes
from modelcheck.commands.prove.fixed_size import prove_at_fixed_size
from modelcheck.commands.prove.inference import (
    propose_lemmas,
    prove_with_inference,
)
from modelcheck.compiler.tiers import require_compiled
from modelcheck.host.interrupts import current_latch, latch_interrupts
from modelcheck.host.overrun import enforced
from modelcheck.host.supervisor import ProgressCallback, keep
from modelcheck.ir.module import Module
from modelcheck.ir.types import SortType
from modelcheck.limits import Deadline, stop_reason
from modelcheck.proofs.every_size.parameters.model_sizes import ModelSizes
from modelcheck.proofs.every_size.parameters.symbolic_parameters import (
    analyse_symbolic_parameters,
    analyse_unbounded_sorts,
    is_first_order,
)
from modelcheck.proofs.find.failed_inference import explain_failure
from modelcheck.proofs.find.ic3.lemma_printer import print_conjuncts
from modelcheck.proofs.one_size.induction.k_induction import (
    EVALUATION,
    proved_goals,
)
from modelcheck.proofs.prove import errors
from modelcheck.proofs.prove.attempt import TIME_SHARE_DIVISOR, Attempt, ProofTask
from modelcheck.proofs.prove.cross_check.comparison import cross_check_result
from modelcheck.proofs.prove.explicit.counterexamples import (
    PYTHON_SEARCH_STATES,
    assumptions_hold,
    find_counterexamples,
    may_have_huge_choice,
)
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.added_lemmas import InvalidLemmaError, add_lemmas
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.preparation.relational_form import (
    confirm_on_ordinary_form,
    form_for_proof,
    selects_liveness,
)
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.scope import proved_scope, scope_notes
from modelcheck.proofs.prove.stored.recheck import (
    with_inferred_lemmas,
)
from modelcheck.proofs.prove.verdicts import (
    build_result,
    keep_violations,
    proved_names,
    restore_verdicts,
)
from modelcheck.proofs.smt import cancellation
from modelcheck.proofs.smt.cancellation import time_share
from modelcheck.proofs.smt.context import using_context
from modelcheck.results.verdict import Limits, Reason, Result
from modelcheck.runner import spec_runner
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.runner.spec_runner import for_each_spec
from modelcheck.runner.speculation import check_presumptions, with_presumptions
from modelcheck.semantics.interpreter.environment import UntestedOrder
from modelcheck.source.diagnostic import ConfigError, InternalError, SpecError
from modelcheck.source.quoting import quote_names

_BRIEF_SEARCH_STATES: Final = 20_000
_MIN_NATIVE_SEARCH_BYTES: Final = 1 << 30
"""Under a lower memory limit, LLVM and a native search could use up what the proof needs."""


def prove_all(
    request: ProveRequest, on_progress: ProgressCallback | None = None
) -> Iterator[spec_runner.SpecResult]:
    """Prove the claims of each spec that `request` names.

    Raises: `ConfigError` if the request is invalid, before any spec is loaded.
    """
    isolates = request.limits.bounds_resources
    return for_each_spec(request, _prove_speculatively, on_progress, isolates=isolates)


def _prove_speculatively(
    request: ProveRequest, context: spec_runner.SpecContext
) -> Iterator[spec_runner.SpecResult]:
    """Prove one spec, and start again if a state breaks a presumption of the compiler."""
    yield with_presumptions(
        context.options,
        lambda options: _prove_if_assumed(request, replace(context, options=options)),
    )


@using_context()
def _prove_if_assumed(
    request: ProveRequest, context: spec_runner.SpecContext
) -> spec_runner.SpecResult:
    """Prove the spec in the form that its proof needs; skip it if an assumption is false."""
    run = spec_runner.SpecRun(context)
    if request.for_all:
        request = replace(request, for_all=ModelSizes(run.spec).close(request.for_all))
    # With symbolic parameters, the assumptions need not hold for the default values.
    if request.for_all or run.should_search:
        ordinary = run.spec
        liveness = request.liveness or selects_liveness(ordinary, request.properties)
        run.spec = form_for_proof(ordinary, request.for_all, find=request.find, liveness=liveness)
        with run.searching():
            try:
                result = _prove_spec(request, run.spec, context)
                if result.stopped is Reason.CROSS_CHECK:
                    _refuse_presumed_ties(run.spec, ordinary)
                if run.spec is not ordinary:
                    with current_latch().shield():
                        confirm_on_ordinary_form(ordinary, result)
            except InternalError:  # This is how a trace that does not replay is reported.
                _refuse_presumed_ties(run.spec, ordinary)
                raise
        with current_latch().shield():
            outcome = run.outcome(result)
    else:
        outcome = run.skipped_outcome()
    return replace(outcome, model=request.model)


def _refuse_presumed_ties(spec: PreparedSpec, ordinary: PreparedSpec) -> None:
    """Refuse a spec for its dependence on an order, if it was compiled as not having one.

    A replay or the cross-check may have another order than the counterexample has, so
    their disagreement with it is no bug of ours.  Any other `InternalError` on such a spec is
    taken for one too.
    """
    if ordinary.loaded.module.has_order_sites:
        raise UntestedOrder
    if spec.loaded.options.presumes_no_ties:
        require_compiled(ordinary.loaded, "`mc prove`")


def _prove_spec(
    request: ProveRequest, spec: PreparedSpec, context: spec_runner.SpecContext
) -> Result:
    """Take the steps in the module's docstring, within the limits of `request`."""
    require_compiled(spec.loaded, "`mc prove`")
    request = replace(request, properties=spec_runner.resolve_claim_names(spec, request.properties))
    if request.liveness and request.properties:
        temporal = (claim.name for claim in spec.loaded.module.temporal)
        request = replace(request, properties=(*dict.fromkeys((*request.properties, *temporal)),))
    keep(request.method)
    _check_selected_claims(spec.loaded.module, request)
    _check_symbolic_parameters(spec, request)
    if spec.loaded.has_presumptions and assumptions_hold(spec):
        check_presumptions(spec, request.limits.seconds)
        request = replace(request, limits=context.remaining(request.limits))
    with latch_interrupts() as interrupts:
        deadline = Deadline.after(request.limits.seconds, interrupts.was_interrupted)
        deadline.observer = context.on_progress
        with enforced(request.limits.seconds), _watching(deadline, request.limits):
            task = ProofTask.start(spec, request, deadline, propose_lemmas)
            task, result, attempts = _decide_claims(task)
        # The watchdog must have ended: once it has fired, it interrupts every call of z3.
        deadline.allow_overtime()
        with interrupts.shield():
            result, earlier = restore_verdicts(task, _with_omission_note(result))
            result = _cross_check(task, result, [*attempts, *earlier])
        if deadline.is_interrupted() and result.stopped is not Reason.CROSS_CHECK:
            result = replace(result, stopped=Reason.INTERRUPTED)
        if request.find:
            with _watching(deadline, request.limits):
                result = explain_failure(task, result)
    notes = dict.fromkeys(filter(None, (result.note, *task.notes)))
    return replace(result, note="; ".join(notes) or None)


@contextmanager
def _watching(deadline: Deadline, limits: Limits) -> Generator[None]:
    """Have `deadline` notice the memory limit during the block."""
    with cancellation.memory_watchdog(limits.memory_bytes) as is_out_of_memory:
        deadline.is_out_of_memory = is_out_of_memory
        yield


def _decide_claims(task: ProofTask) -> tuple[ProofTask, Result, list[Attempt]]:
    """Return the task as it was widened, its verdicts, and the attempt if that proves any."""
    attempt = Attempt()
    try:
        with cancellation.translate_z3_errors(task.deadline.is_out_of_memory):
            task = _search_first(task)
            attempt = Attempt(task.with_goals(task.refuted))
            keep_violations(task, attempt)
            if _needs_prover(task):
                task = _with_evaluation(task)
                attempt = _attempt_proof(task)
                task.record(attempt)
                if not task.request.find and (wider := _with_evaluation(task)) is not task:
                    task, attempt = wider, _attempt_proof(wider)  # the encoding was narrowed
                    task.record(attempt)
            result = build_result(task, attempt)
    except cancellation.CANCELLATIONS as error:  # usually during encoding
        result = build_result(task, attempt.abandon(stop_reason(error)))
    return task, result, [attempt] if proved_names(result) else []


def _cross_check(task: ProofTask, result: Result, attempts: Sequence[Attempt]) -> Result:
    """Replay the violations, test the formulas of `attempts`, and say what their proofs cover."""
    task.report("cross-checking")
    extended = next((attempt for attempt in attempts if attempt.limits), Attempt())
    spec, budget = (extended.limits or task.limits).spec, task.request.cross_check
    formulas = [formula for attempt in attempts for formula in attempt.formulas]
    result = cross_check_result(spec, result, formulas, budget, lemmas=extended.proved_lemmas)
    scope = proved_scope(task.spec, task.request.for_all, formulas, proved_names(result))
    return replace(result, scope=scope, abstractions=(*result.abstractions, *scope_notes(scope)))


def _with_omission_note(result: Result) -> Result:
    """Name the proved claims that `EncodingLimits.admissible` has kept out of the certificate."""
    if result.certificate is None:
        return result
    proved = proved_names(result)
    omitted = [name for name in result.certificate.not_proved if name in proved]
    if not omitted:
        return result
    note = (
        f"the certificate omits {quote_names(omitted)}, whose induction may assume a claim that is"
        f" not proved: it is complete once `{EVALUATION}` is proved"
    )
    return replace(result, note="; ".join(filter(None, (result.note, note))))


def _check_selected_claims(module: Module, request: ProveRequest) -> None:
    """Check that each selected claim has a method of proof (MC366)."""
    temporal = {claim.name for claim in module.temporal}
    asking = ["--liveness"] if request.liveness else sorted(temporal & {*request.properties})
    if asking and not is_first_order(module, request.for_all):
        sorts = ",".join(x.type.name for x in module.named if isinstance(x.type, SortType))
        advice = f"add `--for-all {sorts}`" if sorts else "make the processes a sort"
        raise ConfigError(errors.LivenessWithoutSort(asking[0], advice))
    provable = {EVALUATION, *(claim.name for claim in module.claims if claim.kind.is_safety)}
    if names := [name for name in request.properties if name not in provable | temporal]:
        raise ConfigError(*(errors.NotAnInvariant(module.name, name) for name in names))


def _check_symbolic_parameters(spec: PreparedSpec, request: ProveRequest) -> None:
    """Check that nothing sets a symbolic parameter (MC363, MC367)."""
    variant = spec.loaded.file.get_spec(spec.loaded.module.name).variant
    own = {} if variant is None else dict(variant.parameters)
    parameters, names = dict(request.parameters), request.for_all
    fixed = [errors.SymbolicConstantFixed(spec.spec, n, str(own[n])) for n in names if n in own]
    both = [errors.SymbolicConstantGiven(n, parameters[n]) for n in names if n in parameters]
    if fixed or both:
        raise ConfigError(*fixed, *both)


def _search_first(task: ProofTask) -> ProofTask:
    """Search for counterexamples at the declared size, if the assumptions allow that size.

    Raises: `KeyboardInterrupt`.
    """
    if not assumptions_hold(task.spec) or may_have_huge_choice(task.spec.loaded.module):
        return task
    if _will_be_refused(task):
        return task
    names = [*dict.fromkeys((*task.lemma_names, *task.selected_names))]
    # Lemmas and inference need a search of full length anyway, which this one then replaces.
    max_states = None if task.request.find or task.lemma_names else _BRIEF_SEARCH_STATES
    max_bytes = task.request.limits.memory_bytes
    if max_bytes is not None and max_bytes < _MIN_NATIVE_SEARCH_BYTES:
        max_states = PYTHON_SEARCH_STATES
    deadline = time_share(task.proof_deadline, 1 / TIME_SHARE_DIVISOR)
    task.report("searching for counterexamples")
    try:
        search = find_counterexamples(task.spec, names, deadline, max_states)
    except (ConfigError, SpecError):  # a spec that cannot be searched may still have a proof
        return task
    task.record(Attempt(violations=search.violations))
    is_final = search.is_complete or (max_states is None and not deadline.has_expired)
    return replace(task, first_search=search, searched_names=frozenset(names if is_final else ()))


def _will_be_refused(task: ProofTask) -> bool:
    """Return whether `--find` will end in a refusal, whatever its long first search finds.

    This is only a forecast: the prover reports the refusal.  Selected claims get their search,
    since nothing is encoded if it refutes them all.
    """
    request, spec = task.request, task.spec
    is_long_search = request.find and not request.properties
    if not (is_long_search and is_first_order(spec.loaded.module, request.for_all)):
        return False
    prover = ParameterizedProver(
        spec, request.for_all, task.deadline, is_trial=True, choices=EncodingChoices(exemptions=())
    )
    with using_context():  # Terms left in the proof's context would change the solver's order.
        return not prover.encoding.can_encode_steps()


def _needs_prover(task: ProofTask) -> bool:
    """Return whether anything is left to prove.  Raises: `ConfigError` for a wrong `--for-all`."""
    request, loaded = task.request, task.spec.loaded
    is_refuted = bool(request.properties) and task.refuted.keys() >= {*request.properties}
    if request.wants_certificate or not is_refuted:
        return True
    if is_first_order(loaded.module, request.for_all):
        analyse_unbounded_sorts(loaded, request.for_all)
    elif request.for_all:
        analyse_symbolic_parameters(loaded, request.for_all)
    return False


def _with_evaluation(task: ProofTask) -> ProofTask:
    """Select `evaluation` too, if the proofs of the selected claims are void without it."""
    selected = task.request.properties
    if task.request.find and not (selected or task.request.for_all or task.deadline.expires_at):
        return task  # the question can take long, and the reachable set does not need its answer
    task.report("checking side conditions")
    # `limits` caches its answers.  Ask in any case now: the proofs may use up the time.
    if task.limits.needing_evaluation(selected) and EVALUATION not in selected:
        return replace(task, request=replace(task.request, properties=(*selected, EVALUATION)))
    return task


def _attempt_proof(task: ProofTask) -> Attempt:
    if is_first_order(task.spec.loaded.module, task.request.for_all):
        return prove_for_all_sizes(task)
    if task.request.find:
        return _certify_inference(task, prove_with_inference(task))
    return prove_at_fixed_size(task)


def _certify_inference(task: ProofTask, attempt: Attempt) -> Attempt:
    """Add the certificate of an ordinary proof from the printed lemmas, if it was requested."""
    # The search proved the claims from formulas; a recheck will have only their source text.
    is_over = attempt.is_abandoned or attempt.stopped is Reason.INTERRUPTED
    if is_over or attempt.reachable_set or not task.request.wants_certificate:
        return attempt
    task.record(attempt)
    task.report("writing the certificate")
    proved = tuple(proved_goals(attempt.proofs))
    conjuncts = dict.fromkeys(x for name in proved for x in attempt.invariants.get(name, ()))
    unnamed = [x for x in conjuncts if all(x != lemma.condition for lemma in attempt.lemmas)]
    methods = [lemma.method for lemma in attempt.lemmas]
    methods += print_conjuncts(unnamed, task.spec.loaded.module)
    request = replace(task.request, find=False, k=1, properties=proved)
    try:
        with cancellation.translate_z3_errors(task.deadline.is_out_of_memory):
            extended = add_lemmas(task.spec, methods)
            ordinary = ProofTask.start(extended, request, task.deadline, propose_lemmas)
            again = prove_at_fixed_size(_with_evaluation(ordinary))
    except InvalidLemmaError as error:
        return replace(attempt, note=f"no certificate: {error}")
    except cancellation.CANCELLATIONS as error:
        return replace(attempt, stopped=stop_reason(error))
    # The certificate may omit some of these, like that of an ordinary proof.
    proved_again = {*proved_goals(again.proofs)}
    if again.certificate is not None and proved_again.issuperset(proved):
        certificate = with_inferred_lemmas(again.certificate, task.spec, methods)
        return replace(attempt, certificate=certificate)
    if again.stopped is not None:
        return replace(attempt, stopped=again.stopped)
    note = "no certificate: the claims were not proved again from the printed lemmas"
    return replace(attempt, stopped=None, note=note)
