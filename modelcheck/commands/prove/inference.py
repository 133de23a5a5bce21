"""`mc prove --find`, unless `--for-all` names a sort: a table of strategies, and their budgets.

    strategy           for                                  budget
    Spacer             symbolic constants; counter systems  for the latter, 15 s a claim
    `_STRATEGIES`      the claims that are still open       15 s, or 60 s; each takes its share
    the reachable set  models of up to 100,000 states       the rest
    clause search      larger models, before the 60 s       60 s, and 90 s more for the proof

With symbolic constants, only Spacer runs.  Otherwise the first two rows are the *readable* proofs
(`_prove_readably`), since they print conditions that a user can paste into the spec.  They come
first, on the short budget.  If claims stay open, the reachable set is tried as the invariant.  If
the model is too large for that, the readable proofs get the long budget.  They also get it if the
reachable set fails without a violation, and the short budget had run out.  All budgets are
processor time, so that the load of the machine does not choose the proof.  With `--time`, the short
budget is a third of that limit and the long one is what remains; the states are then enumerated
first, to know whether there is a fallback.

No search is trusted.  Spacer's invariants are proved again by `proofs/find/spacer`, and inferred
lemmas are added to the spec and proved by `FixedSizeProver`, together with the claims.

For example, take a lock server whose state is two sets of clients and a flag.  It is no counter
system, and has no lemmas and no lists, so the last strategy applies.
IC3 proposes lemmas such as `not (self.free and c in self.holders)`, and induction proves them and
mutual exclusion.  That settles every claim, so the reachable set is not tried.

To infer a new kind of lemma, extend `proofs/find/clause_search/`, and add no strategy here.

Inferred lemmas are pasted into the class in memory, exactly as printed
(`preparation/added_lemmas.py`).  The final proof is therefore an ordinary one, over a fresh
encoding.  For sorts of every size, the cross-check also evaluates the lemmas with CPython at a
large size.  At one size, if that text is refused or raises, the lemmas become claims of the IR
instead, and are proved in the same way.

The reachable set is an untrusted candidate too: if the search lost a state, z3 finds the step to
it.  Its proof always includes `evaluation`, which justifies the bounds that were taken from the
states.  It trusts that the clauses for "in the set" and "not in the set" together admit every state
(`proofs/one_size/induction/decision_diagram.py`).
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Final

from modelcheck.engines.options import EngineOptions, Options
from modelcheck.host.interrupts import current_latch
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Typed
from modelcheck.limits import CancelledError, Deadline, stop_reason
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.parameters.symbolic_parameters import is_first_order
from modelcheck.proofs.find.all_sizes_search import search_lemmas
from modelcheck.proofs.find.clause_search.clause_lemmas import clause_lemmas_at_size
from modelcheck.proofs.find.ic3.predicate_templates import (
    unencodable_note,
)
from modelcheck.proofs.find.ic3.uniform_search import Cube, UniformSearch
from modelcheck.proofs.find.lemma_trials import LemmaTrials, Trial
from modelcheck.proofs.find.lists.search import has_lists, list_lemmas_at_size
from modelcheck.proofs.find.search_errors import untrusted_search
from modelcheck.proofs.find.spacer import invariant_inference
from modelcheck.proofs.find.spacer.formula_to_python import is_counter_system
from modelcheck.proofs.find.state_sampling import sample_fixed_instance, stopped_search_note
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.k_induction import (
    EVALUATION,
    Goal,
    Proved,
    Refuted,
    are_decided,
    cited_lemmas,
    is_decided,
    named_goals,
    no_error_goal,
    prove_by_induction,
    result_without_init,
)
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.process_queries import inference_note
from modelcheck.proofs.prove import reachable_set
from modelcheck.proofs.prove.assumptions.assumption_analysis import AssumptionAnalysis
from modelcheck.proofs.prove.attempt import TIME_SHARE_DIVISOR, Attempt, ProofTask
from modelcheck.proofs.prove.errors import InferenceUnsupported
from modelcheck.proofs.prove.explicit.counterexamples import assumptions_hold, find_counterexamples
from modelcheck.proofs.prove.induction import FixedSizeProver
from modelcheck.proofs.prove.preparation.added_lemmas import (
    InvalidLemmaError,
    add_inferred_lemmas,
    reserved_names,
)
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.prove.stored.recheck import build_reachable_set_certificate
from modelcheck.proofs.prove.verdicts import (
    keep_violations,
)
from modelcheck.proofs.smt.cancellation import (
    CANCELLATIONS,
    time_share,
    translate_z3_errors,
)
from modelcheck.proofs.smt.integers import TooWideError
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import (
    InferredLemma,
)
from modelcheck.results.verdict import Reason
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.runner.speculation import refusing_omitted_handlers
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen

_SAMPLING_TIME_FRACTION: Final = 0.3
"""The share of the inference time for collecting reachable states."""
_CLAUSES_TIME_FRACTION: Final = 0.4
"""The share of the time for the search for clauses.  Their proof may use the rest."""
_PASTING_TIME_FRACTION: Final = 0.2
"""The share of the time after a search for singling out the lemmas that cannot be pasted."""
_EDIT_NOTE: Final = "edit the lemmas before you paste them: as printed, one is rejected or raises"
_SHORT_SPACER_CLAIMS: Final = 3
"""On the short budget, Spacer gets the time of at most this many claims."""
_SHORT_TIME_FRACTION: Final = 1 / 3
"""With an overall limit, the short budget is this share of it, as processor time.

Even on a machine that is twice as busy as it has cores, that leaves time for the reachable set.
"""


def prove_with_inference(task: ProofTask) -> Attempt:
    """Prove the selected claims from Spacer's invariants, inferred lemmas or the reachable set.

    Raises: as `encode_spec` does; `ConfigError` (MC364) if Spacer is needed and cannot be used.
    """
    if task.request.for_all:  # lemmas are inferred from states, which need concrete parameters
        return _prove_with_spacer(task, task.proof_deadline)
    # Enumeration can be slow.  It comes first only to decide how an overall limit is shared.
    deadline, readable = task.proof_deadline, None
    is_timed = deadline.expires_at is not None
    if is_timed:
        deadline = _processor_share(task, _SAMPLING_TIME_FRACTION)
    elif (readable := _try_briefly(task)) and _is_settled(task, readable):
        return readable
    task.report("enumerating the states")
    try:
        space = reachable_set.enumerate_states(task.spec, deadline)
    except CancelledError:  # the next stage notices an overall limit
        readable = _prove_readably(task, budgets.LONG_LEMMAS_S)
        return _with_advice(task, readable, "its search reached a limit", lacks_time=is_timed)
    if space is None:
        why = f"it has more than {reachable_set.MAX_STATES:,} states, or a value is too large"
        return _with_advice(task, _prove_readably(task, budgets.LONG_LEMMAS_S), why)
    if not space.expanded:  # there is no initial state within the constraints
        return _prove_readably(task, budgets.LONG_LEMMAS_S)
    if is_timed and (readable := _try_briefly(task)) and _is_settled(task, readable):
        return readable
    prover = reachable_set.ReachableSetProver(task.spec, space, task.proof_deadline)
    fallback = _prove_from_reachable_set(task, prover)
    if fallback.reachable_set:
        return fallback
    if fallback.stopped:
        best = readable or fallback
        violations = {**fallback.violations, **best.violations}
        return replace(best, violations=violations, stopped=fallback.stopped)
    # The reachable set has proved nothing, so the lemmas get the long budget after all.
    if readable is None or (readable.stopped is Reason.TIME and not fallback.violations):
        try:
            readable = _prove_readably(task, budgets.LONG_LEMMAS_S)
        except ConfigError:
            if not fallback.violations:
                raise
            return fallback
    readable = replace(readable, violations={**fallback.violations, **readable.violations})
    return _with_advice(task, readable, fallback.note) if fallback.note else readable


def _try_briefly(task: ProofTask) -> Attempt | None:
    """Look for a readable proof on a short budget; return `None` if the spec is not encoded."""
    if task.proof_deadline.expires_at is not None:
        task = replace(task, proof_deadline=_processor_share(task, _SHORT_TIME_FRACTION))
    with suppress(ConfigError, CancelledError):  # the next stage notices an overall limit
        return _prove_readably(task, budgets.SHORT_LEMMAS_S)
    return None


def _processor_share(task: ProofTask, fraction: float) -> Deadline:
    """Return the deadline for this fraction of the overall limit, in processor time."""
    seconds = task.request.limits.seconds or task.proof_deadline.remaining_s
    return task.proof_deadline.with_processor_budget(0, extra_s=fraction * seconds)


def _is_settled(task: ProofTask, attempt: Attempt) -> bool:
    """Return whether every claim is decided, or no more work may be done."""
    return attempt.stopped in {Reason.INTERRUPTED, Reason.MEMORY} or (
        not attempt.is_abandoned
        and are_decided(attempt.proofs)
        and are_decided(task.limits.withdraw(attempt.proofs, attempt.formulas))
    )


def _with_advice(
    task: ProofTask, attempt: Attempt, why: str, *, lacks_time: bool = False
) -> Attempt:
    """If claims are left open, say why the reachable set was not used, and what to do."""
    if _is_settled(task, attempt):
        return attempt
    reasons = {proof.reason for _, proof in attempt.proofs if isinstance(proof, Unknown)}
    lacks_time |= Reason.TIME in {attempt.stopped, *reasons}
    more_time = " or a longer `--time`" if lacks_time else ""
    advice = f"try smaller parameters{more_time}, write lemmas, or use `mc check`"
    if EVALUATION in attempt.violations:
        advice = "fix the evaluation error first"
    elif not all(x.within for x in task.spec.loaded.module.claims_of_kind(ClaimKind.CONSTRAINT)):
        advice = "for a proof within the constraints, declare them `@constraint(within=True)`"
    notes = (attempt.note, f"no proof from the reachable set, since {why}: {advice}")
    return replace(attempt, note="; ".join(filter(None, notes)))


def _prove_from_reachable_set(task: ProofTask, prover: reachable_set.ReachableSetProver) -> Attempt:
    """Refute claims by a complete search, and prove the others; or else say why not in the note."""
    task.report("checking the reachable set")
    names, deadline = frozenset({*task.selected_names, EVALUATION}), prover.deadline
    limits = deadline.search_limits()
    with refusing_omitted_handlers(task.spec):
        options = Options(limits, keep_going=True, properties=names)
        search = search_and_cross_check(task.spec, options, EngineOptions(cross_check=0))
    found = names & {*search.violated, *search.unconfirmed}
    attempt = Attempt(violations={x.name: x for x in search.properties if x.name in found})
    keep_violations(task, attempt)
    goals = [x for x in task.placeholder_goals if x.name in names - attempt.violations.keys()]
    wanted = [goal.name for goal in goals]
    proof: Proved | Unknown = Unknown(Reason.EVALUATION, f"`{EVALUATION}` is violated")
    try:
        with translate_z3_errors(deadline.is_out_of_memory), current_latch().deferred():
            if EVALUATION in wanted:
                proof = prover.prove(wanted)
            attempt = replace(attempt, proofs=[(goal, proof) for goal in goals])
            if isinstance(proof, Unknown):
                deadline.check_cancelled()
                return replace(attempt, note=proof.message)
            attempt = replace(attempt, reachable_set=prover.summary, formulas=[prover.system])
            if task.request.wants_certificate:
                return replace(attempt, certificate=build_reachable_set_certificate(prover, wanted))
    except ConfigError:
        proof = Unknown(Reason.UNKNOWN, "it cannot be encoded")
        return replace(attempt, proofs=[(goal, proof) for goal in goals], note=proof.message)
    except CANCELLATIONS as error:
        is_open = attempt.reachable_set is None
        return replace(attempt, stopped=stop_reason(error), is_abandoned=is_open)
    return attempt


def _prove_readably(task: ProofTask, budget_s: float) -> Attempt:
    """Prove the selected claims from Spacer's invariants, or else from inferred lemmas.

    Without an overall limit, the lemmas get `budget_s`.
    """
    selected = task.selected_names
    if not is_counter_system(task.spec.loaded.module):
        return _prove_by_strengthening(task, selected, budget_s)
    deadline = task.proof_deadline
    if deadline.expires_at is not None:
        left_s = min(deadline.remaining_s, deadline.remaining_budget_s)
        deadline = task.deadline_after(left_s / TIME_SHARE_DIVISOR)
    claim_count = len(selected)
    if budget_s < budgets.LONG_LEMMAS_S:
        claim_count = min(claim_count, _SHORT_SPACER_CLAIMS)
    deadline = deadline.with_processor_budget(budgets.SHORT_SPACER_PER_CLAIM_S * claim_count)
    first = _prove_with_spacer(task, deadline)
    task.record(first)
    decided = {goal.name: (goal, proof) for goal, proof in first.proofs if is_decided(proof)}
    undecided = [name for name in selected if name not in decided]
    # Spacer has used up only its share of the time, but any other limit ends the second try too.
    if not undecided or first.stopped not in {None, Reason.TIME}:
        return first
    second = _prove_by_strengthening(task, undecided, budget_s)
    # In narrowed bounds, the second try has its own result for `evaluation`, on which it rests.
    results = decided | {goal.name: (goal, proof) for goal, proof in second.proofs}
    return replace(
        second,
        proofs=[results[name] for name in selected if name in results],
        invariants={**first.invariants, **second.invariants},
        formulas=(*first.formulas, *second.formulas),
    )


def _prove_by_strengthening(task: ProofTask, names: Sequence[str], budget_s: float) -> Attempt:
    """Refute the claims that have a short counterexample, and infer lemmas for the others."""
    violations = task.search(names, task.proof_deadline).violations
    keep_violations(task, Attempt(violations=violations))
    names = [name for name in names if name not in violations]
    task.report("inferring lemmas")
    try:
        with translate_z3_errors(task.deadline.is_out_of_memory):
            attempt = (
                _prove_with_clauses(task, names) if budget_s >= budgets.LONG_LEMMAS_S else None
            )
            deadline = _with_budget(task.proof_deadline, budget_s)
            attempt = attempt or prove_with_inferred_lemmas(task.spec, names, deadline, task)
    except CancelledError as error:
        return Attempt(violations=violations).abandon(error.reason)
    task.record(attempt)
    is_finished = are_decided(attempt.proofs)
    notes = () if is_finished else (attempt.note, inference_note(task.spec.loaded.module.fields))
    note = "; ".join(filter(None, notes)) or None
    return replace(attempt, violations=violations, note=note)


def _with_budget(deadline: Deadline, budget_s: float) -> Deadline:
    """Limit the processor time, unless there is an overall limit."""
    return deadline.with_processor_budget(budget_s) if deadline.expires_at is None else deadline


def _prove_with_clauses(task: ProofTask, names: Sequence[str]) -> Attempt | None:
    """Prove the claims from the lemmas of `clause_search`; return `None` unless all are proved."""
    deadline = _with_budget(task.proof_deadline, budgets.LONG_LEMMAS_S / _CLAUSES_TIME_FRACTION)
    search_deadline = partial(time_share, deadline, _CLAUSES_TIME_FRACTION)
    problem = _Problem(task.spec, names, deadline, search_deadline, task.recorded, task.notes)
    search = partial(clause_lemmas_at_size, seed=task.request.seed, report=task.report)
    try:
        with untrusted_search("clauses", deadline):
            return _prove_with_lemmas_of(search, problem)
    except (CancelledError, ConfigError):
        # The other strategies have their own budget, and notice if the spec has no encoding.
        task.proof_deadline.check_cancelled()
    return None


# --- Lemma strategies


def propose_lemmas(
    spec: PreparedSpec, for_all: tuple[str, ...], names: list[str], deadline: Deadline
) -> list[str]:
    """Return methods that may help to prove the claims: the `LemmaSearch` of `field_bounds`."""
    if assumptions_hold(spec):
        violations = find_counterexamples(spec, names, deadline).violations
        names = [name for name in names if name not in violations]
    if not names:
        return []
    if not is_first_order(spec.loaded.module, for_all):
        attempt = prove_with_inferred_lemmas(spec, names, deadline)
        return [lemma.method for lemma in attempt.lemmas]
    empty = Trial((*names,), (), {})
    trials = LemmaTrials(spec, for_all, empty.claims, deadline, deadline.begin_phase, best=empty)
    with suppress(CancelledError):
        search_lemmas(trials, {})
    return [lemma.method for lemma in trials.best.inductive]


def prove_with_inferred_lemmas(
    spec: PreparedSpec,
    names: Sequence[str],
    deadline: Deadline,
    task: ProofTask | None = None,
) -> Attempt:
    """Prove the named claims with inferred lemmas, and the spec's own where they help.

    `task` receives the partial proofs and the notes of strategies that give up.
    Requires: the claims have no short counterexample.
    Raises: as `encode_spec` does, if that happens before any lemma is found.
    """
    if not deadline.can_expire:
        deadline = deadline.with_processor_budget(budgets.LEMMAS_PER_CLAIM_S * len(names))
    recorded, notes = (task.recorded, task.notes) if task else (list[Attempt](), list[str]())
    for strategy in _STRATEGIES:
        if strategy.applies(spec):
            search_deadline = partial(time_share, deadline, strategy.time_fraction)
            problem = _Problem(spec, names, deadline, search_deadline, recorded, notes)
            with untrusted_search("lemmas", deadline):
                if (attempt := strategy.prove(problem)) is not None:
                    return attempt
    prover = FixedSizeProver(spec, deadline)  # the final strategy has crashed, or had no states
    return Attempt(prover.prove_claims(names), formulas=[prover.context.system])


@frozen(eq=False)
class _Problem:
    """What a strategy is given: the claims `names` of `spec`, to be proved before `deadline`."""

    spec: PreparedSpec
    names: Sequence[str]
    deadline: Deadline
    search_deadline: Callable[[], Deadline]
    """Returns the end of the strategy's share of the time that is left when it is called."""
    recorded: list[Attempt]
    notes: list[str]

    def accept(self, attempt: Attempt) -> Attempt | None:
        """Record `attempt`, and return it if it proves every claim."""
        self.recorded.append(attempt)
        is_proved = attempt.proofs and all(isinstance(proof, Proved) for _, proof in attempt.proofs)
        return attempt if is_proved else None


@frozen(eq=False)
class _Strategy:
    """One way to obtain lemmas, and to prove the claims from them."""

    applies: Callable[[PreparedSpec], bool]
    prove: Callable[[_Problem], Attempt | None]
    """Returns `None` to leave the claims to the next strategy."""
    time_fraction: float
    """The share of the remaining time for its search.  A proof that follows may use the rest."""


def _has_own_lemmas(spec: PreparedSpec) -> bool:
    return bool(spec.loaded.module.lemma_names())


def _prove_with_existing_lemmas(problem: _Problem) -> Attempt | None:
    """Prove the claims from the spec's own lemmas; return `None` unless all are proved."""
    prover = FixedSizeProver(problem.spec, problem.search_deadline())
    try:
        proofs = prover.prove_claims(problem.names)
    except CancelledError as error:
        if error.reason is not Reason.TIME:
            raise
        return None
    return problem.accept(Attempt(proofs, formulas=[prover.context.system]))


def _prove_with_lemmas_of(
    search: Callable[[PreparedSpec, Sequence[str], Deadline], Sequence[InferredLemma]],
    problem: _Problem,
) -> Attempt | None:
    """Prove the claims from the lemmas that `search` returns; return `None` unless all are."""
    spec, names, deadline = problem.spec, problem.names, problem.deadline
    try:
        lemmas = tuple(search(spec, names, problem.search_deadline()))
        extended = add_inferred_lemmas(spec, lemmas)
    except (CancelledError, ConfigError, InvalidLemmaError):
        deadline.check_cancelled()
        return None
    if not lemmas:
        return None
    prover = FixedSizeProver(extended, deadline)
    proofs = prover.prove_claims(names)
    invariants = dict.fromkeys(names, tuple(lemma.condition for lemma in lemmas))
    return problem.accept(
        Attempt(proofs, lemmas=lemmas, invariants=invariants, formulas=[prover.context.system])
    )


@dataclass(eq=False)
class _Inference:
    """What IC3 has found by the time that it finishes or is stopped."""

    search: UniformSearch | None = None
    """`None` if a limit was reached before the search began."""
    lemmas: Mapping[Cube, InferredLemma] = field(default_factory=dict)
    needed_by: Mapping[str, Collection[Cube | str]] = field(default_factory=dict)
    """For each claim, the keys of the lemmas that the search has used for it."""
    obstacle: InferredLemma | None = None
    """The lemma that the search failed to make inductive, if any."""
    inductive_claims: set[str] = field(default_factory=set)
    """The claims that are inductive with the lemmas, within the bounds of the samples."""
    stopped: Reason | None = None
    note: str | None = None

    def conditions_by_claim(self, proofs: k_induction.Proofs) -> dict[str, tuple[str, ...]]:
        """Return the source of the lemmas that each claim needs, if one of `proofs` cites them."""
        cited = cited_lemmas(proofs)
        conditions = {
            cube: lemma.condition for cube, lemma in self.lemmas.items() if lemma.name in cited
        }
        return {
            name: tuple(condition for cube, condition in conditions.items() if cube in needed)
            for name, needed in self.needed_by.items()
        }


def _infer_by_ic3(problem: _Problem) -> _Inference | None:
    """Search for lemmas within the bounds of samples.  Return `None` if there are no samples."""
    inference = _Inference()
    try:
        instance = sample_fixed_instance(problem.spec, problem.search_deadline())
        if not instance.samples.all_ones:  # any lemma would hold in no samples
            return None
        search = inference.search = UniformSearch([instance])
        try:
            plausible = [name for name in problem.names if name not in instance.violated_claims]
            inference.inductive_claims = {*plausible} - search.strengthen(instance, plausible)
            inference.note = unencodable_note(search.unencodable)
        except (EncodingError, TooWideError) as error:
            inference.note = stopped_search_note(error, problem.spec)
    except CANCELLATIONS as error:
        inference.stopped = stop_reason(error)
    if search := inference.search:
        inference.lemmas = search.print_cubes(reserved_names(problem.spec))
        inference.needed_by = search.needed_by
        inference.obstacle = inference.lemmas.get(search.obstacle) if search.obstacle else None
    return inference


def _prove_with_uniform_search(problem: _Problem) -> Attempt | None:
    """Infer lemmas by IC3, within the bounds of samples; prove the claims without these bounds.

    A printed lemma may need editing, for example if it builds a record whose constructor takes only
    keywords or checks its arguments.  It still counts for the proof, with a note, but there is no
    certificate until the user pastes it.
    """
    spec, names, deadline = problem.spec, problem.names, problem.deadline
    prover = FixedSizeProver(spec, deadline)
    system = prover.context.system  # a spec that has no encoding is rejected before the search
    if (inference := _infer_by_ic3(problem)) is None:
        return None
    inferred, stopped = tuple(inference.lemmas.values()), inference.stopped
    if stopped in {Reason.INTERRUPTED, Reason.MEMORY}:
        return _cut_short(named_goals(system, names), inferred, stopped)

    # Prove the lemmas as the user would paste them into the spec.
    refusals: list[str] = []
    pasting = time_share(deadline, _PASTING_TIME_FRACTION)
    extended, lemmas = _add_valid_lemmas(spec, inferred, pasting, refusals)
    if lemmas:
        prover = FixedSizeProver(extended, deadline)
    obstacle = inference.obstacle
    open_goal = obstacle.name if obstacle and obstacle in lemmas else None
    try:
        proofs = prover.prove_claims(names, open_goal, stopped)
    except CANCELLATIONS as error:
        return _cut_short(named_goals(system, names), lemmas, stop_reason(error))

    # A true lemma may have a text that is refused, or that raises in a record's constructor.  So if
    # the proof falls short of the search, try again with the lemmas as IR.
    failures = _count_failures(proofs, inference.inductive_claims)
    if failures and inferred and (search := inference.search):
        claims = [search.as_claim(cube, lemma.name) for cube, lemma in inference.lemmas.items()]
        direct = FixedSizeProver(_with_claims(spec, claims), deadline)
        try:
            again = direct.prove_claims(names, open_goal, stopped)
        except ConfigError:
            again = proofs
        except CANCELLATIONS as error:
            again, stopped = proofs, stop_reason(error)
        if _count_failures(again, inference.inductive_claims) < failures:
            prover, proofs, lemmas = direct, again, inferred
            refusals = [_EDIT_NOTE]
    problem.notes.extend(refusals)
    if are_decided(proofs):
        stopped = None  # the lemmas so far were enough
    return Attempt(
        proofs,
        stopped=stopped,
        lemmas=lemmas,
        invariants=inference.conditions_by_claim(proofs),
        formulas=[prover.context.system],
        note=inference.note,
    )


def _count_failures(proofs: k_induction.Proofs, expected: set[str]) -> int:
    """Count the claims that are refuted, or unproved although the search found them inductive."""
    return sum(
        isinstance(proof, Refuted) or (goal.name in expected and not is_decided(proof))
        for goal, proof in proofs
    )


def _with_claims(spec: PreparedSpec, claims: Sequence[Claim]) -> PreparedSpec:
    """Return the spec with `claims` added to its IR; the Python class is unchanged."""
    module = spec.loaded.module
    extended = Typed(replace(module, claims=(*module.claims, *claims)))
    return replace(spec, loaded=replace(spec.loaded, module=extended))


def _add_valid_lemmas(
    spec: PreparedSpec, lemmas: tuple[InferredLemma, ...], deadline: Deadline, notes: list[str]
) -> tuple[PreparedSpec, tuple[InferredLemma, ...]]:
    """Return the spec with the lemmas that it accepts, and those; the others get a note."""
    try:
        return add_inferred_lemmas(spec, lemmas), lemmas
    except InvalidLemmaError as error:
        if len(lemmas) == 1 or deadline.has_expired:
            subject = "an inferred lemma was" if len(lemmas) == 1 else "inferred lemmas were"
            if (note := f"{subject} left out: {error}") not in notes:
                notes.append(note)
            return spec, ()
    middle = len(lemmas) // 2
    spec, first = _add_valid_lemmas(spec, lemmas[:middle], deadline, notes)
    spec, second = _add_valid_lemmas(spec, lemmas[middle:], deadline, notes)
    return spec, first + second


def _cut_short(goals: Sequence[Goal], lemmas: tuple[InferredLemma, ...], reason: Reason) -> Attempt:
    return Attempt([(goal, Unknown(reason, "")) for goal in goals], stopped=reason, lemmas=lemmas)


_STRATEGIES: Final = (
    _Strategy(_has_own_lemmas, _prove_with_existing_lemmas, time_fraction=0.2),
    _Strategy(has_lists, partial(_prove_with_lemmas_of, list_lemmas_at_size), time_fraction=0.4),
    _Strategy(lambda _: True, _prove_with_uniform_search, time_fraction=0.7),
)
"""In the order in which they are tried.  The last is final, even if it fails."""


# --- Spacer


def _prove_with_spacer(task: ProofTask, deadline: Deadline) -> Attempt:
    """Infer an invariant for each selected claim; at a limit or Ctrl-C, return those so far."""
    task.report("inferring invariants")
    spec = task.spec
    context = encode_spec(spec, task.request.for_all, deadline, as_counters=True)
    for process in spec.loaded.module.processes:
        why = f"it has the process `{process.name}`, and `--for-all` names no sort"
        span = spec.loaded.sources[process.path].line_span(process.line)
        raise ConfigError(InferenceUnsupported(spec.spec, why, span=span))
    wanted = named_goals(context.system, task.selected_names)
    proofs: dict[str, k_induction.ProofResult] = {**task.refuted}
    invariants: dict[str, tuple[str, ...]] = {}
    conjuncts: dict[str, Goal] = {}
    stopped: Reason | None = None
    try:
        with untrusted_search("invariants", deadline, expected=(EncodingError,)):
            if vacuous := result_without_init(context):
                # Every claim would hold vacuously; the proof of `evaluation` reports why.
                proofs = {goal.name: vacuous for goal in wanted}
                proofs[EVALUATION] = prove_by_induction(context, no_error_goal(context.system), 1)
            else:
                inference = invariant_inference.prepare_inference(context)
                pending = [goal for goal in wanted if goal.name not in proofs]
                for index, goal in enumerate(pending):
                    # Time that one claim does not use goes to the later ones.
                    time_slice = _time_slice(deadline, len(pending) - index)
                    result = invariant_inference.infer_invariant(inference, goal, time_slice)
                    if isinstance(result, invariant_inference.InferredInvariant):
                        lines = (line.name for line in result.conjuncts if line.formula is not True)
                        invariants[goal.name] = tuple(lines)
                        conjuncts |= {x.name: x for x in (*result.implied, *result.conjuncts)}
                        result = Proved(1, tuple(implied.name for implied in result.implied))
                    proofs[goal.name] = result
    except EncodingError as error:
        raise ConfigError(InferenceUnsupported(spec.spec, str(error))) from None
    except CANCELLATIONS as error:
        stopped = stop_reason(error)
    unfinished = Unknown(stopped or Reason.UNKNOWN, "")
    return Attempt(
        [(goal, proofs.get(goal.name, unfinished)) for goal in wanted],
        stopped=stopped,
        invariants=invariants,
        assumption_analysis=AssumptionAnalysis(spec, context, tuple(conjuncts.values()), 1),
        formulas=[context.system],
    )


def _time_slice(deadline: Deadline, claims: int) -> Deadline:
    """Return an equal share of the remaining time for one of `claims` claims."""
    if deadline.can_expire:
        return time_share(deadline, 1 / claims)
    return deadline.with_processor_budget(budgets.LONG_SPACER_PER_CLAIM_S)
