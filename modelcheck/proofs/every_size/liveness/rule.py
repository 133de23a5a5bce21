"""The proof rule for liveness: the protocol terminates, and the claim holds where it stops.

`ClaimQueries` calls `Rule.extend`, which turns each temporal claim into first-order queries.
They are solved like those of an invariant, and may cite proved lemmas.  The rule concludes
`leads_to(p, q)` from four premises.  `termination` encodes the first two.

1. Every behaviour changes the state only finitely often, as a lexicographic ranking shows.
2. Every loop within an action ends.

So every behaviour stays in some state forever.  If the behaviour is fair, that is a *resting
state*: one that no fair action can change.  `resting_states` encodes what remains for each claim.

3. The claim does not raise.  Nor does a step raise or reach a limit of the encoding, for which the
   queries of the safety proof are reused.
4. Once `p` is true, it stays true until `q` is; and no resting state has `p and not q`.

For example, the fair action `work(p)` requires `p not in done` and adds `p` to `done`.  The claim
is `eventually(p in done)`, and the ranking is ["`done` gains Node", "work"].  The main queries are:

    work respects `done` gains Node    `work` removes no node from `done`
    work ends                          if `work` keeps `done`, it changes nothing
    follows from the lemmas            if `work(q)` is disabled for every `q`, then `p in done`

An action that removes a node from `done` would fail its `respects` query.  If `work` were not fair,
every state would be a resting state, and the last query would fail.

This module is trusted, but its `LivenessHints` are not: a wrong hint makes a query fail, or is
ignored.  It relies on the following guarantees, and `test_a_trap_is_not_proved` in
tests/cli/test_prove_liveness.py has false claims that depend on each:

    module             guarantee                                          such a case
    measures           monotone steps make progress only finitely often   `counter_rises`
    enabledness        an action that is encoded as enabled really is     `guard_after_loop`
    conditions         no violation of premise 4 is left out              `withdrawn`

tests/differential/proofs/test_liveness_proofs_agree.py compares the rule with explicit search.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import field, replace
from functools import cached_property

from modelcheck.ir import module as ir
from modelcheck.proofs.every_size.encoding import values as fo
from modelcheck.proofs.every_size.encoding.transition_system import FirstOrderSystem
from modelcheck.proofs.every_size.encoding.verification_conditions import (
    Query,
    VerificationConditions,
)
from modelcheck.proofs.every_size.liveness import resting_states, termination
from modelcheck.proofs.every_size.liveness.enabledness import ActionEncoder
from modelcheck.proofs.every_size.liveness.field_measures import state_measures
from modelcheck.proofs.every_size.liveness.measures import Measure
from modelcheck.proofs.every_size.liveness.queries import AuxiliaryTerms
from modelcheck.proofs.every_size.parameters.dropped_bounds import WidenedParameters
from modelcheck.proofs.every_size.proof_form.pipeline import ProofForm
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt.terms import Formula
from modelcheck.results.proof import LivenessHints
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class ExtendedConditions:
    """The result of `Rule.extend`.  The defaults describe a proof without temporal claims."""

    conditions: VerificationConditions
    """The queries of all claims, those about safety included."""
    rule: Rule | None = None
    ranking: Sequence[termination.RankingEntry] = ()
    fair_actions: tuple[str, ...] = ()
    """The actions whose fairness the queries assume."""
    ignored_fairness: Mapping[str, str] = field(default_factory=dict[str, str])
    """For each action or `@fair` method whose fairness is not assumed, the reason."""
    unsupported: Mapping[str, str] = field(default_factory=dict[str, str])
    """For each temporal claim that has no queries, the reason."""


@frozen(eq=False)
class Rule:
    """Encodes the queries of one proof."""

    system: FirstOrderSystem
    """The encoding of `form`."""
    form: ProofForm
    original: ir.Module
    """The spec with all its bounds, and with its loops whole."""
    widened: WidenedParameters
    """The parameters of fair actions that have more values in `system` than in `original`."""

    def extend(self, safety: VerificationConditions, hints: LivenessHints) -> ExtendedConditions:
        """Return `safety`, which was encoded from `system`, plus the queries of `hints.claims`.

        A recheck compares the name and text of each query with the certificate, and symbols are
        numbered as they are encoded.  So it needs a `system` that has encoded only `safety`, and
        the steps below in their order: encode a new kind of query after them all.
        tests/golden/test_released_proofs.py fails if a stored query changes.
        """
        actions, auxiliary = self._actions, AuxiliaryTerms()

        # Encode what all claims share.  They get the same query objects, so each is solved once.
        measures = self.measures  # The first use declares their variables.
        ranking = tuple(
            termination.resolve_ranking(hints.ranking, self.system.transitions, measures)
        )
        shared_queries = (
            *termination.ranking_queries(actions, ranking, hints.never_stutter),
            *termination.loop_queries(actions, auxiliary),
            *_step_error_queries(safety),
        )
        resting = resting_states.encode_resting_states(actions, hints, auxiliary)

        # The cross-check compares these formulas with the Python class.  A key is a name and what
        # the class answers: whether that action can change the state, or whether that claim holds.
        for_cross_check = {
            (action, False): formula for action, formula in resting.is_disabled.items()
        }
        queries = dict(safety.queries)
        unsupported: dict[str, str] = {}
        for name in hints.claims:
            try:
                claim = resting_states.encode_temporal_claim(actions, name, resting, auxiliary)
            except EncodingError as error:
                unsupported[name] = f"it uses {error.why}"
            else:
                queries[name] = (*shared_queries, *claim.queries)
                for_cross_check[name, False] = claim.is_pending
                for_cross_check[name, True] = claim.is_satisfied

        conditions = replace(
            safety,
            queries=queries,
            at_rest=for_cross_check,
            # The new queries may name elements of a sort that the safety claims do not.
            sort_axioms=tuple(self.system.signature.sort_axioms()),
            definitions={**safety.definitions, "liveness": tuple(auxiliary.axioms)},
            cardinalities={**safety.cardinalities, **auxiliary.cardinalities},
        )
        return ExtendedConditions(
            conditions,
            rule=self,
            ranking=ranking,
            fair_actions=tuple(resting.is_disabled),
            ignored_fairness=resting.ignored_fairness,
            unsupported=unsupported,
        )

    @cached_property
    def measures(self) -> Mapping[str, Measure]:
        """The measures by name.  The *ghosts*, fields that say which loop is running, have none."""
        return state_measures(self.system, omitted=self.form.ghosts)

    def is_unchanged(self, after: Mapping[str, fo.Value]) -> Formula:
        """Encode that these fields, apart from the ghosts, are as in the pre-state."""
        return self._actions.is_unchanged(after)

    @property
    def _actions(self) -> ActionEncoder:
        return ActionEncoder(self.system, self.form, self.original, self.widened)


def _step_error_queries(safety: VerificationConditions) -> list[Query]:
    """Return premise 3 for the steps, from the built-in claim that nothing raises or overflows."""
    # A query with a `raiser` asks whether another claim raises, which does not matter here.
    return [query for query in safety.queries[EVALUATION] if query.raiser is None]
