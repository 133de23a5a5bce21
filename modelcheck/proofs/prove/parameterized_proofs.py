"""Parameterized verification: prove claims by induction, for sorts of every size.

`mc prove --for-all`, the gate and `--recheck` all use `ParameterizedProver`.  It takes its queries
from `preparation/claim_queries.py`, checks that a proof would not be vacuous, and has
`every_size/solving/induction.py` solve them.  For FIFO broadcast, a caller would write:

    prover = choose_loop_form(ParameterizedProver(spec, ("Process",), deadline))
    run = prover.prove()    # `run.results["fifo_order"]` names the lemmas that its proof uses.

`explanation/claim_results.py` then converts the results for the report.

Without temporal claims, `prove` is a single induction.  With them, it is two.  The first proves the
safety claims in a share of the time, so that one hard invariant cannot use it all.  The second
keeps those proofs and adds the temporal claims.  Each gives an `InductionRun`, which the prover
caches.  So a caller can ask for the first one early, and `prove` does not repeat it.

Soundness needs three things besides the induction:

1. The spec's code is the same at every size.  `GeneralisedSpec.normal` checks that, unless
   `is_trial` is set.
2. Nothing that the queries assume is contradictory, or every claim would follow.  That concerns the
   spec's assumptions, and the *side axioms*, which define the auxiliary symbols of an encoded step.
   `_run_checked` checks both, and no other code may create an `InductionRun`.
3. The encoding has every step that CPython can take.  This is not checked here: the caller must ask
   `EncodingLimits`.  `tests/verdicts/test_bounds_in_proofs.py` tests that a proof, the gate and a
   recheck all do so.

Tests: `test_unbounded_proofs.py` and `test_handler_results.py` in `tests/unit/proofs`.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Final, TypeAlias

from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.verification_conditions import VerificationConditions
from modelcheck.proofs.every_size.liveness.rule import ExtendedConditions
from modelcheck.proofs.every_size.solving.induction import (
    InductionProver,
    InductionResult,
    NotInductive,
    ProvedForAllSizes,
)
from modelcheck.proofs.one_size.induction.k_induction import Refuted
from modelcheck.proofs.prove.errors import ContradictoryAssumptions
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.preparation.claim_queries import ClaimQueries
from modelcheck.proofs.prove.preparation.generalised_spec import GeneralisedSpec
from modelcheck.proofs.prove.preparation.parameterized_encoding import (
    EncodingChoices,
    SafetyEncoding,
)
from modelcheck.proofs.smt.cancellation import time_share
from modelcheck.proofs.smt.solver import Unknown, Unsat
from modelcheck.results.proof import LivenessHints, LoopForm
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names

_SAFETY_TIME_FRACTION: Final = 0.75
"""The rest of `--time` is for the temporal claims, which may not need a hard invariant."""
_BRIEF_TIME_FRACTION: Final = 0.5
"""The rest of `--time` is for the other forms of the loops."""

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
    induction: InductionProver
    """The solver's state after the run: the queries, their unsat cores and the failures."""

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

    Encoding and proving may raise `ConfigError` for an unsupported dependence on a size
    (MC340 to MC343, MC347) or an unencodable construct (MC356); `CancelledError`; and
    `InternalError` if the encoding is inconsistent.

    The constructor passes the fields on to `queries`, so change one by `replace`, not assignment.
    The caches hold z3 terms, so use a prover within one `using_context` block.
    """

    spec: PreparedSpec
    names: tuple[str, ...]
    """The symbolic parameters, as `--for-all` gives them: sorts and integer constants."""
    deadline: Deadline
    for_certificate: bool = True
    """Whether `conditions` must be exactly those that a recheck regenerates."""
    is_trial: bool = False
    """Whether to skip the check that the spec is the same at every size, as lemma searches do.

    No verdict may rest on the results until a prover that is not a trial has called `confirm`.
    """
    refuted: Mapping[str, Refuted] = field(default_factory=dict[str, Refuted])
    """The claims that are known to be false, which are neither tried nor assumed."""
    selected: tuple[str, ...] = ()
    """The claims to prove, or none for all.  Others are tried only if a proof cites them."""
    proves_liveness: bool = False
    """Whether an empty `selected` includes the temporal claims."""
    liveness: LivenessHints | None = None
    """The temporal claims and their ranking (see `ClaimQueries`), if no search for it is needed."""
    choices: EncodingChoices = field(default_factory=EncodingChoices)
    """How to encode loops.  Any choice is sound."""

    def __post_init__(self) -> None:
        source = GeneralisedSpec(
            self.spec,
            self.names,
            self.temporal_names,
            is_trial=self.is_trial,
            extensions=self.choices.extensions,
        )
        safety = SafetyEncoding(
            source, self.choices, self.refuted, self.deadline, self.for_certificate
        )
        self.queries = ClaimQueries(safety, self.liveness)
        self._safety_run: InductionRun | None = None
        """The outcome of `prove_safety_in_share`, once it has returned."""
        self._full_run: InductionRun | None = None
        """The outcome of `prove`, once it has returned."""

    def new_prover_for(
        self, spec: PreparedSpec, ranking: LivenessHints | None
    ) -> ParameterizedProver:
        """Return a prover with the same options, which has encoded and proved nothing yet."""
        return replace(self, spec=spec, liveness=ranking)

    def with_loop_form(self, form: LoopForm) -> ParameterizedProver:
        """Return a new prover that has its loops in another form: see `loop_form`."""
        other = replace(self, choices=replace(self.choices, loop_form=form))
        # `source` does not depend on the loops, and a new one would load the spec at several sizes.
        safety = replace(other.encoding, source=self.encoding.source)
        other.queries = replace(other.queries, safety=safety)
        return other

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

    @property
    def encoding(self) -> SafetyEncoding:
        """The encoding of the steps and of the safety claims."""
        return self.queries.safety

    @property
    def conditions(self) -> VerificationConditions:
        """The queries of all claims.  The first use may search for a ranking."""
        return self.queries.extended.conditions

    def prove(self) -> InductionRun:
        """Prove the selected claims, temporal ones included."""
        if self._full_run is None:
            self._full_run = self._run_checked(
                self.queries.extended, self.deadline, self._solve_all
            )
        return self._full_run

    def prove_safety(self) -> InductionRun:
        """Prove the selected safety claims, without a search for a ranking.

        If there are no temporal claims and no earlier run, this is `prove`, and has all the time.
        """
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

    def prove_safety_briefly(self) -> InductionRun:
        """Run as `prove_safety_in_share`, but stop at the first claim that defeats the solver.

        A run that has not stopped is what that method would give, and is kept as its result.
        """

        def solve(induction: InductionProver) -> _Results:
            induction.stops_if_undecided = True
            return induction.prove_all(self.selected)

        share = time_share(self.deadline, _BRIEF_TIME_FRACTION)
        run = self._run_checked(ExtendedConditions(self.encoding.conditions), share, solve)
        if run.stopped is None:
            self._safety_run = run
        return run

    def confirm(self, trial_results: _Results) -> InductionRun:
        """Make the soundness checks of `prove`, but reuse a trial's results instead of solving.

        Requires: the trial was made on this spec, and this prover is not a trial itself.
        `test_a_trial_does_not_count_if_its_lemmas_differ_at_other_sizes` tests the latter for the
        only caller, `TrialProof`.  The run is not cached, so a later `prove` solves the queries.
        """
        return self._run_checked(self.queries.extended, self.deadline, lambda _: trial_results)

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

    def _solve_all(self, induction: InductionProver) -> _Results:
        if earlier := self._separate_safety_run():
            # Proofs are looked up by the identity of their queries.  That works across the runs,
            # since `Rule.extend` reuses the `Query` objects of the safety claims.
            induction.continue_from(earlier.induction)
        return induction.prove_all(self.selected)

    def _run_checked(
        self,
        extended: ExtendedConditions,
        deadline: Deadline,
        solve: Callable[[InductionProver], _Results],
    ) -> InductionRun:
        """Check that proofs of `extended` would not be vacuous, and only then call `solve`."""
        conditions = extended.conditions
        induction = self._new_induction(conditions, deadline)
        unencoded = self.queries.unencoded_results(extended, self.selected)
        unchecked_axioms = induction.check_consistency()
        unknown = self._check_assumptions(induction)
        if unknown is None:
            results = solve(induction)
        else:  # The assumptions may be contradictory, so no claim is tried.
            results = dict.fromkeys(conditions.queries, unknown)
        return InductionRun(
            {**results, **unencoded}, unchecked_axioms, self.encoding, extended, induction
        )

    def _new_induction(
        self, conditions: VerificationConditions, deadline: Deadline
    ) -> InductionProver:
        induction = InductionProver(conditions, deadline, expects_proofs=not self.is_trial)
        # A claim that starts out as failed is neither tried nor assumed.
        hopeless = (*self.refuted, *self.encoding.unprovable)
        induction.failures |= dict.fromkeys(hopeless, NotInductive(sizes={}))
        return induction

    def _check_assumptions(self, induction: InductionProver) -> Unknown | None:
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
