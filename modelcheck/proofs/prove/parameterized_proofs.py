"""Parameterized verification: prove claims for sorts of every size.

`ParameterizedProver` runs the induction of `proofs/first_order` for `all_sizes`, the gate and
`--recheck`.  The queries about safety come from `preparation/parameterized_encoding.py`, and
`proofs/liveness` adds those about temporal claims.  For FIFO broadcast, a caller would write:

    prover = choose_loop_form(ParameterizedProver(spec, ("Process",), deadline))
    run = prover.prove()            # `run.results["fifo_order"]` names the lemmas of its proof
    prover.prove_claims()           # the same for the report, with the failures explained

The outcome of an induction is an `InductionRun`.  A prover keeps up to two, so a second call of any
of these methods repeats no induction:

    prove_safety_in_share   the safety claims, in a share of the time
    prove                   all claims; goes on from that run, which temporal claims always need
    prove_safety            the first run if there is or will be one, and otherwise `prove`

A *ranking* (`LivenessHints`) is the argument for progress on which temporal proofs rest.  *Side
axioms* define the auxiliary symbols of an encoded step.  A loop that has no direct encoding is
either *eliminated*, so that its action stays one step, or *split* into a step for each iteration.

Soundness needs three things besides the induction:

1. The spec's code is the same at every size.  The encoding checks that, unless `is_trial`.
2. The axioms and assumptions are not contradictory, or anything would follow.  `_run_checked`
   checks that, and nothing else may create an `InductionRun`.
3. The encoding lacks no step of CPython.  Callers leave that to `EncodingLimits`, as
   `tests/verdicts/test_bounds_in_proofs.py` checks for a proof, the gate and a recheck.

Tests: `test_unbounded_proofs.py` and `test_handler_results.py` in `tests/unit/proofs`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import Final, TypeAlias

from modelcheck.limits import Deadline
from modelcheck.proofs.first_order.induction import InductionProver as FirstOrderProver
from modelcheck.proofs.first_order.induction import InductionResult, NotInductive, ProvedForAllSizes
from modelcheck.proofs.first_order.verification_conditions import (
    VerificationConditions,
)
from modelcheck.proofs.induction.k_induction import (
    Goal,
    ProofResult,
    Proofs,
    Proved,
    Refuted,
)
from modelcheck.proofs.liveness.ranking_search import RankingSearch
from modelcheck.proofs.liveness.rule import ExtendedConditions, Rule
from modelcheck.proofs.prove.assumptions.assumption_witnesses import WitnessSearch
from modelcheck.proofs.prove.errors import ContradictoryAssumptions
from modelcheck.proofs.prove.explanation.failures import FailureExplainer
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.preparation.parameterized_encoding import (
    EncodingChoices,
    GeneralisedSpec,
    SafetyEncoding,
)
from modelcheck.proofs.prove.preparation.relational_form import global_order_errors
from modelcheck.proofs.prove.preparation.smt_encoding import (
    not_encodable,
    reporting_encoding_errors,
)
from modelcheck.proofs.smt.cancellation import catch_cancellation, time_share
from modelcheck.proofs.smt.solver import Unknown, Unsat
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.results.proof import AssumptionNecessity, LivenessHints
from modelcheck.semantics.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names

_SAFETY_TIME_FRACTION: Final = 0.75
"""The rest of `--time` is for the temporal claims, which may not need a hard invariant."""

_Results: TypeAlias = Mapping[str, InductionResult]


@frozen(eq=False)
class InductionRun:
    """The outcome of one induction, with the formulas on which it rests."""

    results: _Results
    """The results of the selected claims, and of those that were tried for their sake."""
    unchecked_axioms: tuple[str, ...]
    """The steps whose side axioms were shown neither consistent nor contradictory."""
    encoding: SafetyEncoding
    extended: ExtendedConditions
    """The queries of this run, with the ranking and the fairness if it has temporal claims."""
    induction: FirstOrderProver
    """Has the queries, their unsat cores and the failures."""

    @property
    def proved(self) -> frozenset[str]:
        """The names of the proved claims."""
        results = self.results.items()
        return frozenset(name for name, result in results if isinstance(result, ProvedForAllSizes))

    @property
    def stopped(self) -> Reason | None:
        """The limit that has cut the induction or its explanation short, if one has."""
        return self.induction.stopped or self.induction.deadline.stopped


@dataclass(eq=False)
class ParameterizedProver:
    """Proves a spec's claims with some of its sorts left at arbitrary size.

    Whatever encodes or proves may raise `ConfigError` for an unsupported dependence on a size
    (MC340 to MC343, MC347) or an unencodable construct (MC356); `CancelledError`; and
    `InternalError` if the encoding is inconsistent.

    `encoding` is built from the fields at once, so change one by `replace`, never by assignment.
    The caches hold z3 terms, so use a prover within one `using_context` block.
    """

    spec: PreparedSpec
    names: tuple[str, ...]
    """The symbolic parameters, as `--for-all` gives them: sorts and integer constants."""
    deadline: Deadline
    for_certificate: bool = True
    """Whether `conditions` must be exactly those that a recheck regenerates."""
    is_trial: bool = False
    """Whether to skip check 1 above.  Results then count only after another prover's `confirm`."""
    refuted: Mapping[str, Refuted] = field(default_factory=dict[str, Refuted])
    """The claims that are known to be false, which are neither tried nor assumed."""
    selected: tuple[str, ...] = ()
    """The claims to prove, or none for all.  Others are tried only if a proof cites them."""
    proves_liveness: bool = False
    """Whether an empty `selected` includes the temporal claims."""
    liveness: LivenessHints | None = None
    """The temporal claims and their ranking, if these are known and need no search."""
    choices: EncodingChoices = field(default_factory=EncodingChoices)
    """How to encode loops.  Any choice is sound."""

    def __post_init__(self) -> None:
        source = GeneralisedSpec(
            self.spec,
            self.names,
            self.temporal_names,
            is_trial=self.is_trial,
            extends_claims=self.choices.extends_claims,
        )
        self.encoding = SafetyEncoding(
            source, self.choices, self.refuted, self.deadline, self.for_certificate
        )
        self._safety_run: InductionRun | None = None
        """The outcome of `prove_safety_in_share`, once it has returned."""
        self._full_run: InductionRun | None = None
        """The outcome of `prove`, once it has returned."""

    def new_prover_for(
        self, spec: PreparedSpec, ranking: LivenessHints | None
    ) -> ParameterizedProver:
        """Return a prover with the same options, which has encoded and proved nothing yet."""
        return replace(self, spec=spec, liveness=ranking)

    def with_split_loops(self) -> ParameterizedProver:
        """Return a new prover that splits all loops that have no direct encoding."""
        split = replace(self, choices=replace(self.choices, eliminates_loops=False))
        # `source` does not depend on the loops, and a new one would load the spec at several sizes.
        split.encoding = replace(split.encoding, source=self.encoding.source)
        return split

    # --- The queries

    @cached_property
    def temporal_names(self) -> tuple[str, ...]:
        """The temporal claims to prove: by `liveness`, else `selected`, else `proves_liveness`."""
        names = [claim.name for claim in self.spec.loaded.module.temporal]
        if self.liveness:
            wanted = self.liveness.claims
        elif self.selected:
            wanted = self.selected
        else:
            wanted = names if self.proves_liveness else ()
        return tuple(name for name in names if name in wanted)

    @cached_property
    def rule(self) -> Rule:
        """The encoder of temporal claims.  Nothing may be encoded with it before `extended`."""
        widened = self.encoding.source.widened_parameters()
        system = self.encoding.conditions.spec
        return Rule(system, self.encoding.form, self.spec.loaded.module, widened)

    @cached_property
    def liveness_hints(self) -> LivenessHints | None:
        """The ranking for `temporal_names`, if any.  Unless it is given, z3 searches for it."""
        if self.liveness:
            return self.liveness._replace(claims=self.temporal_names)
        if not self.temporal_names:
            return None
        return self.find_ranking(self.encoding.conditions.lemmas.keys() - self.refuted.keys())

    def find_ranking(self, citable: Collection[str]) -> LivenessHints:
        """Return a ranking that assumes only these invariants.  It lacks steps that may cycle."""
        # The search has its own encoding, so that a recheck, which skips it, has the same symbols.
        scratch = replace(self.rule, system=self.encoding.new_system())
        safety = self.encoding.conditions
        lemmas = tuple(name for name in safety.lemmas if name in citable)
        return RankingSearch(scratch, safety, self.deadline).run(self.temporal_names, lemmas)

    @cached_property
    def extended(self) -> ExtendedConditions:
        """All queries.  Those about temporal claims need `liveness_hints`, and so may take long.

        A recheck compares their text, so symbols must be declared in one order: safety, temporal
        claims, explanations.  Each of those takes the one before as an argument.  Another order
        makes a recheck reject the certificate, as in `tests/golden/test_released_proofs.py`.
        """
        with reporting_encoding_errors(self.spec):
            hints = self.liveness_hints
            safety = self.encoding.conditions
            return self.rule.extend(safety, hints) if hints else ExtendedConditions(safety)

    @property
    def conditions(self) -> VerificationConditions:
        """The queries of `extended`."""
        return self.extended.conditions

    def claims_that_no_lemma_helps(self) -> set[str]:
        """Return the claims that have no encoding, or are known to be false in it."""
        unencoded_safety, unencoded_temporal = self.conditions.left_out, self.extended.unsupported
        return {*unencoded_safety, *unencoded_temporal, *self.encoding.unprovable}

    # --- The induction

    def prove(self) -> InductionRun:
        """Prove the selected claims, temporal ones included."""
        if self._full_run is None:
            self._full_run = self._run_checked(self.extended, self.deadline, self._solve_all)
        return self._full_run

    def prove_safety(self) -> InductionRun:
        """Prove the selected safety claims, without a search for a ranking."""
        return self._separate_safety_run() or self.prove()

    def prove_safety_in_share(self) -> InductionRun:
        """Prove the selected safety claims in a share of the time.  `prove` goes on from there."""
        if self._safety_run is None:
            share = time_share(self.deadline, _SAFETY_TIME_FRACTION)
            self._safety_run = self._run_checked(
                ExtendedConditions(self.encoding.conditions),
                share,
                lambda induction: induction.prove_all(self.selected),
            )
        return self._safety_run

    def confirm(self, trial_results: _Results) -> InductionRun:
        """Make the checks of `prove`, but take the results from a trial on this very spec.

        Requires: this prover is not `is_trial`.  The only caller, `TrialProof`, is held to that by
        `test_a_trial_does_not_count_if_its_lemmas_differ_at_other_sizes`.  The trial has solved the
        queries, so they are not solved again.  The run is not kept for `prove`.
        """
        return self._run_checked(self.extended, self.deadline, lambda _: trial_results)

    def proved_names(self) -> frozenset[str]:
        """Call `prove`, and return the names of the proved claims."""
        return self.prove().proved

    def check_axioms(self) -> tuple[str, ...]:
        """Return the `unchecked_axioms` of `prove` without an induction, for a recheck."""
        if self._full_run is not None:
            return self._full_run.unchecked_axioms
        return self._new_induction(self.conditions, self.deadline).check_consistency()

    @property
    def stopped(self) -> Reason | None:
        """The limit that has cut `prove` or other work on the whole deadline short, if any."""
        return self._full_run.stopped if self._full_run else self.deadline.stopped

    def _separate_safety_run(self) -> InductionRun | None:
        """Return the run for safety alone, if temporal claims need one or a caller has made one."""
        return self.prove_safety_in_share() if self.temporal_names else self._safety_run

    def _solve_all(self, induction: FirstOrderProver) -> _Results:
        if earlier := self._separate_safety_run():
            # Proofs are stored by the identity of their queries, and `extended` has the very
            # objects of `encoding.conditions`.
            induction.continue_from(earlier.induction)
        return induction.prove_all(self.selected)

    def _run_checked(
        self,
        extended: ExtendedConditions,
        deadline: Deadline,
        solve: Callable[[FirstOrderProver], _Results],
    ) -> InductionRun:
        """Check that proofs of `extended` would not be vacuous, and only then call `solve`."""
        conditions = extended.conditions
        induction = self._new_induction(conditions, deadline)
        left_out = self._left_out_results(extended)
        unchecked_axioms = induction.check_consistency()
        doubt = self._check_assumptions(induction)
        results = solve(induction) if doubt is None else dict.fromkeys(conditions.queries, doubt)
        return InductionRun(
            {**results, **left_out}, unchecked_axioms, self.encoding, extended, induction
        )

    def _new_induction(
        self, conditions: VerificationConditions, deadline: Deadline
    ) -> FirstOrderProver:
        induction = FirstOrderProver(conditions, deadline, expects_proofs=not self.is_trial)
        # A claim that starts out as failed is neither tried nor assumed.
        hopeless = (*self.refuted, *self.encoding.unprovable)
        induction.failures |= dict.fromkeys(hopeless, NotInductive(sizes={}))
        return induction

    def _check_assumptions(self, induction: FirstOrderProver) -> Unknown | None:
        """Raise `ConfigError` if no size satisfies the assumptions; say if that is unknown."""
        if counterexamples.assumptions_hold(self.spec):  # at the declared size
            return None
        answer = induction.check_assumptions()
        if isinstance(answer, Unsat):
            named = quote_names(induction.conditions.assumptions)
            raise ConfigError(
                ContradictoryAssumptions(", ".join(self.names), self.spec.spec, named)
            )
        if isinstance(answer, Unknown):
            return Unknown(answer.reason, "whether any size satisfies the assumptions")
        return None

    def _left_out_results(self, extended: ExtendedConditions) -> Mapping[str, Unknown]:
        """Say where and why each claim without an encoding is left out.

        Raises: `ConfigError` (MC356) if none of the selected claims remains.
        """
        promises = global_order_errors(self.spec)
        errors = {
            name: promises.get(name) or not_encodable(error, self.spec)
            for name, error in extended.conditions.left_out.items()
        }
        claims = self.spec.loaded.module.claims
        main_claims = [claim.name for claim in claims if claim.kind.is_safety and not claim.lemma]
        wanted = [*(self.selected or main_claims), *self.temporal_names]
        are_all_left_out = errors.keys() >= {*wanted}
        # Refuted claims need no encoding.  This is also true if no claim is wanted.
        are_all_refuted = self.refuted.keys() >= {*wanted}
        if are_all_left_out and not are_all_refuted:
            raise ConfigError(*dict.fromkeys(errors[name] for name in wanted))
        results = {
            name: Unknown(Reason.NOT_ENCODABLE, why) for name, why in extended.unsupported.items()
        }
        for name, error in errors.items():
            place = f"{Path(error.span.path).name}:{error.span.line}"
            message = f"{place} uses {error.why}; {error.advice}"
            results[name] = Unknown(Reason.NOT_ENCODABLE, message)
        return results

    # --- The report

    def prove_claims(
        self, omitted: Collection[str] = (), add_note: Callable[[str], None] = lambda _: None
    ) -> tuple[Proofs, Mapping[str, tuple[AssumptionNecessity, ...]]]:
        """Prove the claims; report those that are not `omitted`, and the assumptions they need.

        `add_note` receives a remark if the search for a counterexample runs out of budget.
        The goals in the result only name the claims: their formulas are placeholders.
        """
        run = self.prove()
        explainer = self.make_explainer(run, add_note)
        wanted = {*(self.selected or run.results)}.difference(omitted)
        results = {name: result for name, result in run.results.items() if name in wanted}
        claims = {claim.name: claim for claim in self.spec.loaded.module.claims}
        goals = [
            Goal(name, formula=True, over_steps=name in claims and claims[name].over_steps)
            for name in results
        ]
        proofs = tuple((goal, self._explain(goal, results[goal.name], explainer)) for goal in goals)
        main_claims = [name for name in results if name in claims and not claims[name].lemma]
        main_claims += filter(results.__contains__, self.temporal_names)
        proved = [name for name in main_claims if isinstance(results[name], ProvedForAllSizes)]
        used = run.induction.needed_assumptions(proved)
        unbounded = self.encoding.source.unbounded
        search = WitnessSearch(self.spec, self.conditions, unbounded, self.deadline)
        return proofs, search.report(used)

    def make_explainer(
        self, run: InductionRun, add_note: Callable[[str], None]
    ) -> FailureExplainer:
        """Return what turns a failure in `run`, the outcome of `prove`, into a counterexample."""
        quotas = self.encoding.source.quotas
        hints = self.liveness_hints or LivenessHints()
        return FailureExplainer(
            self.spec, self.names, self.rule, run.induction, quotas, add_note, hints
        )

    def _explain(
        self, goal: Goal, result: InductionResult, explainer: FailureExplainer
    ) -> ProofResult:
        """Convert a first-order result, and explain a failure at the sizes of its model."""
        if known := self.refuted.get(goal.name) or self.encoding.unprovable.get(goal.name):
            return known
        if isinstance(result, ProvedForAllSizes):
            return Proved(k=1, lemmas=tuple(sorted(result.lemmas)))
        with catch_cancellation(self.deadline):
            return explainer.explain(goal, result)
        # A limit has cancelled the explanation.  With `deadline.stopped` set, this does no search.
        return explainer.explain(goal, result)
