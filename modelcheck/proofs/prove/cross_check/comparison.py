"""Cross-check the formulas of a proof, or of a bounded check, against a live instance.

A false proof means that the encoding lost a real state or step.  So random walks of the class must
satisfy the very formulas that the solver was given.  A proof for every size is walked at the
smallest size, the declared one and a large one, where thresholds matter.  If the formulas are of a
history's relational form, each step is also taken in the list form, which judges the claims.

The class is also searched briefly at the declared size and at its nearest allowed neighbours.  An
evaluation error at any of these sizes is reported, even if `evaluation` was not selected.

`mc prove` and `mc bmc` call `cross_check_result`, and the gate calls `walk_encodings`.  After a
step of a `LiveWalk`, `_Comparison` asks whether the formulas admit that step, the new state, and
the value that CPython gives to one claim.  It also evaluates the claims themselves.  It does both
for only as many steps as its budget allows, but always compares the first step of each action.

For example, if the encoding of a guard were too strong, a walk would take a step that the formula
excludes.  That is a *disagreement*, and all proofs are withdrawn.  If a walk even violates a proved
claim, it is reported as a counterexample, after dropping the moves that it does not need if the
spec has no timeouts or constraints.  Agreement is only evidence: the walks are samples, with a
budget that is counted in work and not in seconds.

A liveness proof also assumes that an encoded step is real.  `run_to_rest` tests this converse.

The walks stay near the initial state.  If they agree with a proof, `BranchProbes` compares the
branches that they did not take, from constructed states.

A violation of a proved claim at any size withdraws all proofs.  `walk_encodings` lists the limits
of the sample.

Constructed states need not satisfy any invariant.  So an encoding must be exact in every state that
its type invariant admits, or else call the step an error.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import islice
from math import inf
from typing import Final, NamedTuple, TypeAlias, cast

from modelcheck.crosscheck.finite_traces import Snapshot, truth_values
from modelcheck.crosscheck.instance import Undecidable
from modelcheck.engines.options import ALL_TRANSITIONS
from modelcheck.host.interrupts import InterruptLatch, latch_interrupts
from modelcheck.host.watchdog import LimitExceeded
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim
from modelcheck.ir.stmt import Function
from modelcheck.ir.types import SortType
from modelcheck.ir.values import walk_value
from modelcheck.limits import STOP_EXCEPTIONS, CancelledError, Deadline, stop_reason
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.every_size.encoding.concrete_steps import FirstOrderSteps
from modelcheck.proofs.every_size.encoding.signature import sort_size_constant
from modelcheck.proofs.every_size.encoding.values import SymbolicInt
from modelcheck.proofs.every_size.encoding.verification_conditions import VerificationConditions
from modelcheck.proofs.every_size.parameters.model_sizes import integer_parameters
from modelcheck.proofs.every_size.parameters.symbolic_parameters import sorts_among
from modelcheck.proofs.every_size.proof_form.loop_elimination import Elimination
from modelcheck.proofs.every_size.proof_form.pipeline import proof_form
from modelcheck.proofs.every_size.proof_form.replay import OriginalSteps
from modelcheck.proofs.one_size.encoding.concrete_steps import ConcreteSteps, Encoding
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.one_size.induction.model_minimisation import smallest_values
from modelcheck.proofs.prove.cross_check.branch_probes import BranchProbes, WalkedStep
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.explicit.live_walk import LiveWalk, format_claim
from modelcheck.proofs.prove.preparation.relational_form import list_form
from modelcheck.proofs.smt.cancellation import translate_z3_errors
from modelcheck.proofs.smt.terms import Formula, Term, conj
from modelcheck.results.proof import ClaimProof
from modelcheck.results.verdict import (
    NO_LIMITS,
    CrossCheck,
    Holds,
    Method,
    PropertyResult,
    Reason,
    Result,
    Violated,
    withdraw,
)
from modelcheck.runner.cross_check.comparison import cross_check, silenced
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.semantics.trace import Binding, State, Step, Trace
from modelcheck.source.diagnostic import ModelcheckError
from modelcheck.source.explanation_faults import optional_explanation

Formulas: TypeAlias = SymbolicSystem | VerificationConditions
_FirstOrder: TypeAlias = FirstOrderSteps | OriginalSteps

_MAX_STEPS: Final = 100
_MAX_WORK: Final = 40_000
"""The default budget ends at either.  Claims get as much work again, and formulas twice as much."""
_FOR_ALL_FACTOR: Final = 2
_MAX_SHRINKING_WORK: Final = 200_000
_WALK_LENGTH: Final = 30
_MAX_STEPS_TO_REST: Final = 300
_MAX_WORK_TO_REST: Final = 1_000_000
_STEPS_PER_ELEMENT: Final = 5
"""A walk in a large model lets every element take this many steps, on average."""
_MAX_BINDINGS: Final = 8
_MAX_CONSTRAINT_BINDINGS: Final = 256
_MAX_PROBED_INTEGER: Final = 1000
_MAX_PROBED_PARTS: Final = 3000
"""The size of a state up to which integer parameters grow, if it grew in proportion to them."""
_SIZING_EFFORT: Final = 2_000_000
"""z3's budget for a query about sizes.  Only nonlinear assumptions can need so much."""


class _Model(NamedTuple):
    """A spec with values for the symbolic parameters, and its share of the walks, if any."""

    spec: PreparedSpec
    sizes: Mapping[str, int]
    share: float
    is_large: bool = False
    parameters: Binding = ()
    """The values with which a user loads it."""


class _WalkedModel(NamedTuple):
    """A model, its formulas, and the steps on which they have agreed with CPython."""

    model: _Model
    encodings: Sequence[Encoding]
    steps: Sequence[WalkedStep]


class Finding(NamedTuple):
    """The outcome of the walks: the claims that they violate, each with its model."""

    summary: CrossCheck
    violations: Mapping[str, tuple[Violated, ClaimProof]]


def cross_check_result(
    spec: PreparedSpec,
    result: Result,
    formulas: Sequence[Formulas],
    budget: int | None,
    depth: int | None = None,
    lemmas: Collection[str] = (),
) -> Result:
    """Replay the counterexamples of a solver's result, and walk if it says that anything holds.

    `budget` is the number of steps; `None` is the default, and 0 is off.  A bounded check has the
    `depth` up to which it found no violation.  The work is bounded, so no time limit applies.
    `lemmas` are proved too, but have no verdict in `result`.
    """
    if budget == 0:
        return result
    is_bounded = result.method is Method.BOUNDED
    refuted = {*result.violated, *result.unconfirmed}
    reported = {claim.name for claim in result.properties}
    unrefuted = reported - refuted
    asserted = {claim.name for claim in result.properties if isinstance(claim.verdict, Holds)}
    if is_bounded and (asserted or not refuted):
        unrefuted |= {EVALUATION} - reported
        asserted = unrefuted
    try:
        with translate_z3_errors(), latch_interrupts() as interrupts:
            with interrupts.critical_section():
                result = _replay_counterexamples(spec, result)
            if not (asserted and formulas) or result.stopped is Reason.CROSS_CHECK:
                return result
            unrefuted, asserted = {*unrefuted, *lemmas}, {*asserted, *lemmas}
            summary, violations = walk_encodings(spec, formulas, unrefuted, asserted, budget, depth)
    except (CancelledError, *STOP_EXCEPTIONS) as error:
        return _withdraw(result, stop_reason(error))
    traces = result.cross_check.traces if result.cross_check else 0
    result = replace(result, cross_check=replace(summary, traces=traces))
    if summary.refuted or summary.disagreement:
        result = _withdraw(result, Reason.CROSS_CHECK)
    properties = {claim.name: claim for claim in result.properties}
    proofs = {proof.name: proof for proof in result.proofs}
    for name, (verdict, proof) in violations.items():
        if name in lemmas or name in refuted:
            continue
        kind = properties[name].kind if name in properties else ClaimKind.EVALUATION
        properties[name] = PropertyResult(name, kind, verdict)
        if not is_bounded:
            proofs[name] = proof
    return replace(result, properties=(*properties.values(),), proofs=(*proofs.values(),))


def _withdraw(result: Result, reason: Reason) -> Result:
    """Return a result without proofs, or anything that was derived from the same formulas."""
    violated = result.violated
    proofs = (
        proof if proof.name in violated else ClaimProof(proof.name) for proof in result.proofs
    )
    return replace(withdraw(result, reason), proofs=tuple(proofs), certificate=None, lemmas=())


def _replay_counterexamples(spec: PreparedSpec, result: Result) -> Result:
    """Replay each trace on a live instance of its own model."""
    models = {proof.name: proof.values for proof in result.proofs}
    violated = [claim for claim, _ in result.violations]
    traces = 0
    for values in dict.fromkeys([(), *(models.get(claim.name, ()) for claim in violated)]):
        own = tuple(claim for claim in violated if models.get(claim.name, ()) == values)
        part = replace(result, properties=own, covers=() if values else result.covers)
        model = counterexamples.instantiate_spec(spec, cast("dict[str, int]", dict(values)))
        replayed = cross_check(model, part, NO_LIMITS)
        summary = replayed.cross_check or CrossCheck()
        traces += summary.traces
        if summary.disagreement is not None:
            verdicts = {claim.name: claim for claim in (*result.properties, *replayed.properties)}
            failed = replace(replayed, properties=tuple(verdicts.values()))
            return _withdraw(failed, Reason.CROSS_CHECK)
    return replace(result, cross_check=CrossCheck(traces=traces)) if traces else result


def walk_encodings(
    spec: PreparedSpec,
    formulas: Sequence[Formulas],
    selected: Collection[str],
    asserted: Collection[str],
    budget: int | None = None,
    depth: int | None = None,
) -> Finding:
    """Compare walks with `formulas`, and look for violations of the `selected` claims.

    The formulas have shown that those in `asserted` hold, in traces of up to `depth` steps.

    The gate prints an evaluation error as a note, and fails if `evaluation` is listed as `proved`.

    The sample has these limits, which neither `--time` nor `mc gate --cross-check all` lifts:

    - A step on which z3 returns unknown is not counted.
    - At the large size, timeouts are not taken.
    - Constructed states may not reach a branch behind a threshold above 1,000 (less in a large
      state), a large sort or a process.
    - Where a claim is proved again without a declared bound, only the encoding that has the bound
      is tested.
    """
    if budget == ALL_TRANSITIONS:  # random walks cannot tell when they have taken them all
        budget = None
    # A `KeyboardInterrupt` raised in a z3 destructor is lost, so latch it and poll.
    with latch_interrupts() as interrupts, interrupts.critical_section(), silenced():
        has_dropped_bounds = any(
            isinstance(formula, VerificationConditions) and formula.spec.has_dropped_bounds
            for formula in formulas
        )
        check = _Comparison(selected, asserted, interrupts, has_dropped_bounds=has_dropped_bounds)
        walked: list[_WalkedModel] = []
        for model in _models(spec, formulas[0]):
            if model.sizes and not model.is_large:
                check.search(model)
            if not model.share:
                continue
            encodings = _encodings(formulas, model, asserted)
            check.run(model, encodings, budget, depth)
            walked.append(_WalkedModel(model, encodings, check.compared))
            for encoding in encodings:
                if isinstance(encoding, _FirstOrder) and not model.is_large:
                    check.run_to_rest(encoding, budget)
            if check.summary.refuted:
                break
        summary = check.summary
        # A bounded check says nothing about other states than those that it reaches.
        if depth is None and summary.refuted is None and summary.disagreement is None:
            scale = (budget or _MAX_STEPS) / _MAX_STEPS
            probes = BranchProbes(asserted, scale * _MAX_WORK, check.check_interrupted)
            # Constructed states may break what our own code assumes.  That is no fault of a proof.
            with (
                optional_explanation("a part of the cross-check from constructed states"),
                suppress(
                    ModelcheckError, CancelledError, MemoryError, Misspeculation, LimitExceeded
                ),
                translate_z3_errors(),
            ):
                _probe_branches(probes, spec, formulas, walked)
            summary = probes.add_findings(summary)
    return Finding(summary, check.violations)


def _probe_branches(
    probes: BranchProbes,
    spec: PreparedSpec,
    formulas: Sequence[Formulas],
    walked: Sequence[_WalkedModel],
) -> None:
    """Probe the models that were walked, and then one with larger integers if that may help."""
    for number, (model, encodings, steps) in enumerate(walked):
        if number == 0 or model.is_large:  # the smallest model seldom adds a branch
            probes.run(model.spec, model.sizes, encodings, steps)
    assumed, terms = _symbolic_parameters(formulas[0])
    sorts = sorts_among(spec.loaded.module, tuple(terms))
    reached = {name: max(each.model.sizes[name] for each in walked) for name in terms}
    size = min(2 * probes.unreached_constant(), _integer_limit(walked[-1]))
    larger = {name: size for name in terms if name not in sorts and reached[name] < size}
    if not larger:
        return
    # The sorts do not grow, since merely to load a spec may list all their subsets.
    allowed = conj(assumed, *(terms[name] <= reached[name] for name in sorts))
    sizes = _nearest_sizes(terms, _loaded_sizes(spec, terms) | larger, allowed)
    is_larger = any(sizes[name] > reached[name] for name in larger)
    if is_larger and (model := _load_model(spec, sizes, 0, is_large=True)):
        probes.run(model.spec, model.sizes, _encodings(formulas, model, ()), ())


def _integer_limit(largest: _WalkedModel) -> int:
    """Return how far parameters may grow: a state may have an entry for each pair in `range(N)`."""
    if not largest.steps:
        return 0
    parts = len([*walk_value(largest.steps[0].before)])
    size = max(largest.model.sizes.values(), default=0)
    return min(_MAX_PROBED_INTEGER, size * _MAX_PROBED_PARTS // parts)


def _encodings(
    formulas: Sequence[Formulas], model: _Model, asserted: Collection[str]
) -> list[Encoding]:
    return [
        ConcreteSteps(formula, model.sizes)
        if isinstance(formula, SymbolicSystem)
        else _first_order_steps(formula, model, asserted)
        for formula in formulas
    ]


def _first_order_steps(
    conditions: VerificationConditions, model: _Model, asserted: Collection[str]
) -> _FirstOrder:
    module, system = model.spec.loaded.module, conditions.spec
    proved = () if model.is_large else asserted
    steps = FirstOrderSteps(conditions, model.sizes, proved, module.constants)
    if not system.fragments and len(system.fields) == len(module.fields):
        return steps
    form = proof_form(
        normalise(module),
        conditions.exemptions,
        splits_loops=bool(system.fragments),
        elimination=Elimination(conditions.loop_form, system.constants.keys()),
    )
    return OriginalSteps(steps, form)


def _symbolic_parameters(formulas: Formulas) -> tuple[Formula, Mapping[str, Term]]:
    """Return what is assumed of the symbolic parameters, and the term for each."""
    if isinstance(formulas, SymbolicSystem):
        return formulas.strict_assumption, formulas.parameters
    system = formulas.spec
    terms = {name: sort_size_constant(name) for name in system.signature.open_sorts}
    for name, value in system.constants.items():
        if isinstance(value, SymbolicInt) and str(value.value) == f"the constant {name}":
            terms[name] = value.value
    return formulas.size_constraints, terms


def _models(spec: PreparedSpec, formulas: Formulas) -> Iterator[_Model]:
    """Yield the models to walk, which satisfy the assumptions if there are symbolic parameters.

    The large size is the nearest allowed one to three times the declared size, plus seven.
    """
    assumed, terms = _symbolic_parameters(formulas)
    if not terms:
        yield _Model(spec, {}, 1)
        return
    declared = _loaded_sizes(spec, terms)
    seen: list[dict[str, int]] = []
    if counterexamples.assumptions_hold(spec):
        seen.append(declared)
        yield _Model(spec, declared, 0.25, False, counterexamples.model_parameters(spec, declared))
    distant = {name: 3 * abs(size) + 7 for name, size in declared.items()}
    goals = [(dict.fromkeys(terms, 0), assumed, 0.05), (distant, assumed, 0.7)]
    for name, term in terms.items():
        sides = term > declared[name], term < declared[name]
        goals += ((declared, conj(assumed, side), 0.0) for side in sides)
    for goal, allowed, share in goals:
        sizes = _nearest_sizes(terms, goal, allowed)
        model = None if sizes in seen else _load_model(spec, sizes, share, is_large=goal is distant)
        if model is not None:
            seen.append(sizes)
            yield model


def _nearest_sizes(
    terms: Mapping[str, Term], goal: Mapping[str, int], allowed: Formula
) -> dict[str, int]:
    """Ask z3 for the allowed sizes that are nearest to `goal`; without an answer, return that."""
    excess = {name: term - goal[name] for name, term in terms.items()}
    nearest = smallest_values(allowed, excess, dict.fromkeys(terms, 0), _SIZING_EFFORT) or {}
    return {name: goal[name] + nearest.get(name, 0) for name in terms}


def _load_model(
    spec: PreparedSpec, sizes: Mapping[str, int], share: float, *, is_large: bool
) -> _Model | None:
    model = counterexamples.try_instantiate_spec(spec, sizes)
    if model is None or not model.loaded.module.has_bodies:
        return None
    parameters = counterexamples.model_parameters(spec, sizes)
    # Without an answer from z3, a computed sort may not have the size that was asked for.
    return _Model(model, _loaded_sizes(model, sizes), share, is_large, parameters)


def _loaded_sizes(spec: PreparedSpec, names: Collection[str]) -> dict[str, int]:
    sorts = sorts_among(spec.loaded.module, tuple(names))
    values = integer_parameters(spec.loaded.file)
    return {name: sorts[name].size if name in sorts else values[name] for name in names}


class _Comparison:
    """The findings so far.  After a disagreement the walks go on, in search of a violation."""

    def __init__(
        self,
        selected: Collection[str],
        asserted: Collection[str],
        interrupts: InterruptLatch,
        *,
        has_dropped_bounds: bool,
    ) -> None:
        self._has_dropped_bounds = has_dropped_bounds
        self._selected, self._asserted = selected, asserted
        self._interrupts, self._earlier_interrupts = interrupts, interrupts.count
        self.summary = CrossCheck()
        self.violations: dict[str, tuple[Violated, ClaimProof]] = {}
        self._failed: set[tuple[str, bool]] = set()
        self.compared: list[WalkedStep] = []
        """The steps of the last `run` on which the formulas agreed."""

    def search(self, model: _Model) -> None:
        """Search one model briefly, and record its violations."""
        self.check_interrupted()
        found = counterexamples.brief_violations(model.spec, self._selected, Deadline(None))
        for name, verdict in found.items():
            if replayed := counterexamples.confirm_violation(model.spec, name, verdict.trace):
                self._record_violation(model, name, replayed)

    def check_interrupted(self) -> None:
        """Raise `KeyboardInterrupt` after Ctrl-C."""
        if self._interrupts.count > self._earlier_interrupts:
            raise KeyboardInterrupt

    def _record_violation(self, model: _Model, name: str, verdict: Violated) -> None:
        proof = ClaimProof(name, values=model.parameters, module=model.spec.loaded.module)
        self.violations.setdefault(name, (verdict, proof))
        # To a proof, a claim that raises is false.
        is_asserted = name in self._asserted or verdict.raising_claim in self._asserted
        if is_asserted and self._is_covered(verdict.trace.steps[-1]):
            self.violations[name] = verdict, proof
            self.summary = replace(self.summary, refuted=name, disagreement=None)

    def _is_covered(self, step: Step) -> bool:
        # An error with a post-state is a value out of bounds, which such a proof does not exclude.
        return not (self._has_dropped_bounds and step.error and step.state is not None)

    def run(
        self, model: _Model, encodings: Sequence[Encoding], budget: int | None, depth: int | None
    ) -> None:
        """Walk one model.  Formulas and claims are skipped while they are over their budget."""
        self._model, self._encodings = model, encodings
        self.compared = []
        self._listed = list_form(model.spec)
        try:
            walk = LiveWalk(model.spec, self._listed, is_large=model.is_large)
        except Undecidable:  # a constant lists the subsets of a large set
            return
        self._walk: LiveWalk = walk
        if walk.is_expanded:
            self.summary = replace(self.summary, is_expanded=True)
        share = model.share * (_FOR_ALL_FACTOR if model.sizes and budget is None else 1)
        max_steps, max_work = max(1, round(share * (budget or _MAX_STEPS))), share * _MAX_WORK
        largest = max([0, *model.sizes.values()])
        length = _WALK_LENGTH
        if model.is_large:
            length += _STEPS_PER_ELEMENT * largest
        min_steps = length // 4
        taken, claim_work, compared = 0, 0, set[tuple[str | None, bool]]()
        while taken < max_steps:
            for step in islice(walk.walk(), 1 + (length if depth is None else depth)):
                self.check_interrupted()
                taken, start = taken + 1, walk.meter.work
                spent = (start - claim_work) / max_work
                is_spent = budget is None and spent > 1 and taken > min_steps
                # The work that is due grows with the walk, so that its late steps are checked too.
                due = inf if budget else max_work * min(1, max(taken / max_steps, spent))
                # The first step of each action, and its first error, are always compared.
                is_new = (step.action, step.error is None) not in compared
                compared.add((step.action, step.error is None))
                compares_formulas = (
                    is_new or sum(encoding.work for encoding in encodings) <= 2 * due
                )
                checks_claims = claim_work <= due or is_spent or taken == max_steps
                may_continue = self._check_step(
                    step, compares_formulas=compares_formulas, checks_claims=checks_claims
                )
                claim_work += walk.meter.work - start
                if walk.difference is not None:
                    self._record(step.action, *walk.difference)
                if self.summary.refuted or is_spent:
                    return
                if not may_continue or taken == max_steps:
                    break
            if walk.difference is not None and walk.steps:  # it has ended the walk
                self._record(walk.moves[-1].action, *walk.difference)
            if not walk.steps:  # an empty walk counts as a step, so that the loop ends
                taken += 1

    def run_to_rest(self, encoding: _FirstOrder, budget: int | None) -> None:
        """Compare the proved temporal claims and the fair guards on whole walks.  Follows `run`.

        It walks at the declared and the smallest size, and tests only the fair actions with fewer
        than 256 bindings.
        """
        temporal = self._model.spec.loaded.module.temporal
        claims = [claim.head for claim in temporal if claim.name in self._asserted]
        if not claims:
            return
        self._earlier_work = encoding.work
        steps_left = self._model.share * _FOR_ALL_FACTOR * (budget or _MAX_STEPS)
        with suppress(Undecidable):
            self._walk = LiveWalk(self._model.spec, self._listed, is_large=False)
            while steps_left > 0 and self.summary.disagreement is None:
                self._walk_to_rest(encoding, claims)
                steps_left -= max(1, len(self._walk.steps))

    def _walk_to_rest(self, encoding: _FirstOrder, claims: Sequence[Function]) -> None:
        walk, traces = self._walk, dict[tuple[str, Binding], list[Snapshot]]()
        samples = [(claim, *walk.bindings(claim, _MAX_BINDINGS**2)) for claim in claims]
        for step in islice(walk.walk(), _MAX_STEPS_TO_REST):
            self.check_interrupted()
            if step.error is not None or step.state is None or self.summary.disagreement:
                return
            if walk.meter.work + encoding.work - self._earlier_work > _MAX_WORK_TO_REST:
                raise Undecidable
            self._compare_guards(encoding, step.state)
            admits = partial(encoding.admits_at_rest, step.state)
            for claim, bindings, is_all in samples:
                values: list[bool] = []  # if the behaviour were to stay in this state
                for binding in bindings:
                    if (snapshot := walk.snapshot(claim.name, binding)) is not None:
                        traces.setdefault((claim.name, binding), []).append(snapshot)
                        values += truth_values([snapshot])
                # The proof may give a parameter more values, unless it ranges over a sort.
                is_exact = is_all and all(isinstance(x.type, SortType) for x in claim.parameters)
                value, is_complete = all(values), is_exact and len(values) == len(bindings)
                if (is_complete or not value) and admits(claim.name, value=value) is False:
                    self._record(claim.name, f"{claim.name} at rest", str(not value), str(value))
        for (name, _), trace in traces.items():
            truths = truth_values(trace)
            if len(trace) == len(walk.steps) and truths[-1] and not truths[0]:
                self._record(name, f"the premise of {name}", "kept", "withdrawn before the goal")

    def _compare_guards(self, encoding: _FirstOrder, state: State) -> None:
        for action in self._walk.module.actions:
            if action.fair and not self._walk.may_change(action, is_exact=False):
                is_enabled = encoding.admits_at_rest(state, action.name, value=False) is False
                if is_enabled and not self._walk.may_change(action, is_exact=True):
                    self._record(action.name, action.name, "enabled", "cannot change the state")

    def _check_step(self, step: Step, *, compares_formulas: bool, checks_claims: bool) -> bool:
        """Check the last step and the claims after it; return whether the walk may go on."""
        walk = self._walk
        before = walk.steps[-2].state if step.action is not None else None
        if location := walk.unknown_location():
            self._record(step.action, "the last state", "no such location", location)
            return False
        if step.error is not None:
            self._refute(
                EVALUATION, lambda last: last.error and Violated(Trace(()), (), last.error)
            )
        if compares_formulas and self._is_covered(step):
            self._compare_step(before, step)
        if step.error is not None:
            return False
        values: list[tuple[Claim, Binding, bool]] = []
        may_continue = True
        for claim in walk.module.claims:
            is_constraint = claim.kind is ClaimKind.CONSTRAINT
            is_needed = is_constraint or (checks_claims and claim.kind.is_searched)
            if not is_needed or (claim.over_steps and before is None):
                continue
            limit = _MAX_CONSTRAINT_BINDINGS if is_constraint else _MAX_BINDINGS
            bindings, is_all = walk.bindings(claim.function, limit)
            for binding in bindings:
                value = walk.evaluate(claim, binding)
                if claim.kind.is_safety and value not in {True, None}:
                    self._check_failure(before, step, claim, binding, raises=value is not False)
                    break
                if isinstance(value, bool):
                    values.append((claim, binding, value))
                is_all &= value is True
            is_exempt = claim.over_steps and before == step.state
            may_continue &= is_all or is_exempt or not is_constraint
        if compares_formulas and values:  # one is enough, over many steps
            claim, binding, truth = walk.random.choice(values)
            self._compare_value(before, step, claim, binding, value=truth)
        return may_continue

    def _check_failure(
        self, before: State | None, step: Step, claim: Claim, binding: Binding, *, raises: bool
    ) -> None:
        def violation(last: Step) -> Violated | None:
            is_defined = last.error is None and not (claim.over_steps and last.action is None)
            value = self._walk.evaluate(claim, binding) if is_defined else None
            if raises and isinstance(value, str):
                return Violated(Trace(()), binding, f"{claim.name} raises {value}", claim.name)
            return Violated(Trace(()), binding) if value is False and not raises else None

        if (claim.name, raises) in self._failed:
            return
        self._failed.add((claim.name, raises))
        if claim.name in self._selected:
            self._refute(EVALUATION if raises else claim.name, violation)
        self._compare_value(before, step, claim, binding, value=False)

    def _refute(self, name: str, violation: Callable[[Step], Violated | str | None]) -> None:
        """Record the walk as a counterexample, without the moves that it does not need."""
        is_wanted = name in self._selected or (name == EVALUATION and self._model.sizes)
        if not is_wanted or name in self.violations:
            return
        walk = LiveWalk(self._model.spec, self._listed, is_large=self._model.is_large)
        own, self._walk = self._walk, walk
        moves, found = own.moves, None
        # Dropping a move could enable an ordinary action, or leave the constraints.
        module = walk.module
        keeps_all_moves = module.timeouts() or module.claims_of_kind(ClaimKind.CONSTRAINT)
        # The first index is past the end, and so replays the whole walk.  Move 0 is `@init`.
        for index in reversed(range(len(moves) if keeps_all_moves else 1, len(moves) + 1)):
            fewer = [*moves[:index], *moves[index + 1 :]]
            steps = [*walk.walk(fewer)]
            if len(steps) == len(fewer) and isinstance(verdict := violation(steps[-1]), Violated):
                moves, found = fewer, replace(verdict, trace=Trace(tuple(steps)))
            if walk.meter.work > _MAX_SHRINKING_WORK:
                break
        self._walk = own
        if found is not None:
            self._record_violation(self._model, name, found)

    def _compare_step(self, before: State | None, step: Step) -> None:
        if self.summary.disagreement is not None:
            return
        answers: list[bool | None] = []
        for encoding in self._encodings:
            answers.append(encoding.admits_step(before, step))
            if answers[-1] is False:
                self._record(step.action, *self._walk.describe_rejection(encoding, before, step))
            elif step.error is None and step.state is not None:
                answers.append(encoding.admits_state(step.state))
                if answers[-1] is False:  # pyright: ignore[reportUnnecessaryComparison]
                    self._record(step.action, "the last state", "no such state", "reached")
        if answers and all(answers):
            self.summary = replace(self.summary, steps=self.summary.steps + 1)
            if before is not None:
                self.compared.append(WalkedStep(before, self._walk.moves[-1], step))

    def _compare_value(
        self, before: State | None, step: Step, claim: Claim, binding: Binding, *, value: bool
    ) -> None:
        if self.summary.disagreement is not None:
            return
        for encoding in self._encodings:
            if encoding.admits_value(before, step, claim, binding, value=value) is False:
                self._record(claim.name, format_claim(claim, binding), str(not value), str(value))

    def _record(self, method: str | None, subject: str, checker: str, python: str) -> None:
        if self.summary.refuted is None and self.summary.disagreement is None:
            found = self._walk.disagreement(self._model.sizes, method, subject, checker, python)
            self.summary = replace(self.summary, disagreement=found)
