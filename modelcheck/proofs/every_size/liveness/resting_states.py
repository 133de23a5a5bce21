"""Check a temporal claim of a protocol that terminates: premises 3 and 4 of `rule`.

`leads_to(p, q)` is *pending* in a state with `p and not q`.  It gets three kinds of query:

    is defined                 evaluating `p` and `q` does not raise
    STEP keeps the premise     the step does not lead from `p and not q` to `not p and not q`
    follows from the lemmas    the claim is not pending if no fair action can change the state

By the second, a pending claim stays pending until `q` is true.  By the third, it is not pending in
the last state of a fair behaviour.  So `q` has become true on the way.

An action with a loop may have been split into several steps, its *fragments*.  The spec does not
have the states between those, so a `q` that is true only there must not count.  Fragments therefore
get a stronger second query: they must not lead from `p or q` to `not p and not q`.

This module is trusted.  `conditions` supplies these formulas over `p` and `q`, and `enabledness`
those about fair actions.  Tests: `test_a_trap_is_not_proved` in tests/cli/test_prove_liveness.py,
with the cases `withdrawn`, `no_fairness` and `goal_inside_step`.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from modelcheck.ir import module as ir
from modelcheck.proofs.every_size.encoding import expressions
from modelcheck.proofs.every_size.encoding.environment import SideConditions
from modelcheck.proofs.every_size.encoding.transition_system import (
    EncodedClaim,
    SymbolicState,
    Transition,
)
from modelcheck.proofs.every_size.encoding.verification_conditions import DERIVATION
from modelcheck.proofs.every_size.liveness.conditions import conditions_of
from modelcheck.proofs.every_size.liveness.enabledness import ActionEncoder
from modelcheck.proofs.every_size.liveness.queries import (
    AuxiliaryTerms,
    LivenessQuery,
    QueryKind,
    make_query,
)
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula
from modelcheck.results.proof import LivenessHints
from modelcheck.source.frozen import frozen

_NO_RULE: Final = "a formula other than `leads_to` or `eventually` of conditions on one state"


@frozen(eq=False)
class RestingStates:
    """The states that no fair action can change, in which a fair behaviour may stay forever."""

    formulas: Sequence[Formula]
    """Every reachable resting state satisfies all of these.  Other states may do so too."""
    is_disabled: Mapping[str, Formula]
    """For each action whose fairness is assumed, the formula that it cannot change the state."""
    ignored_fairness: Mapping[str, str]
    """For each action or `@fair` method whose fairness is not assumed, the reason."""


def encode_resting_states(
    actions: ActionEncoder, hints: LivenessHints, auxiliary: AuxiliaryTerms
) -> RestingStates:
    """Encode that no fair action is enabled.

    An action is fair for each tuple of arguments, so at rest it is disabled for all of them.
    Fairness must be the same at every size, which `analyse_unbounded_sorts` checks.

    It is sound to assume less than the spec declares, since the claim must then hold in more
    behaviours.  So strong fairness counts as weak, and fairness without an encoding is ignored, as
    are constraints and the bounds that the proof has dropped.
    """
    formulas: list[Formula] = []
    is_disabled: dict[str, Formula] = {}
    ignored = {method.name: "it is a `@fair` method" for method in actions.original.fair}
    for action in actions.original.actions:
        if not action.fair:
            continue
        try:
            axioms, is_enabled = actions.enabledness(action.name, hints, auxiliary.cardinalities)
        except EncodingError as error:
            ignored[action.name] = f"it has {error.why}"
        else:
            auxiliary.axioms.append(axioms)
            formulas += axioms, smt.neg(is_enabled)
            is_disabled[action.name] = smt.conj(axioms, smt.neg(is_enabled))
    return RestingStates(formulas, is_disabled, ignored)


@frozen(eq=False)
class EncodedTemporalClaim:
    """The queries of one claim, and two formulas that only the cross-check uses."""

    queries: Sequence[LivenessQuery]
    is_pending: Formula
    """The claim is false of a behaviour that stays in the pre-state forever."""
    is_satisfied: Formula
    """It is true of that behaviour.  Both formulas include the side axioms."""


def encode_temporal_claim(
    actions: ActionEncoder, name: str, resting: RestingStates, auxiliary: AuxiliaryTerms
) -> EncodedTemporalClaim:
    """Encode the three kinds of query for the claim `name`.

    Raises: `EncodingError` if the claim has no conditions, or one has no encoding.
    """
    system, form = actions.system, actions.form

    def encode_negation(role: ir.ConditionRole, state: SymbolicState) -> list[EncodedClaim]:
        """Encode for each conjunct of the claim that its condition `role` is false in `state`."""
        claims = conditions_of(form.normal, name, role)
        parts = [system.encode_condition(claim, state) for claim in claims]
        for part in parts:
            auxiliary.add(part.side_axioms, part.cardinalities)
        return parts

    not_pending = encode_negation("pending", system.pre_state)
    if not not_pending:
        raise EncodingError(_NO_RULE)
    # The claim is not evaluated in the states between the fragments of an action.  This test only
    # compares a ghost field with a literal, so it has no auxiliary terms.
    is_between_actions = expressions.evaluate_bool(
        form.between_steps, actions.environment(SideConditions())
    )

    defined = [replace(part, holds=smt.neg(part.raises)) for part in not_pending]
    queries = [
        _implication(QueryKind.IS_DEFINED, None, "is defined", [is_between_actions], defined)
    ]

    for step in system.transitions:
        role = "lapses" if step in system.fragments else "escapes"
        # There are no parts for `eventually(q)`, which has no premise to keep.
        if parts := encode_negation(role, step.after):
            kind = QueryKind.KEEPS_PREMISE
            queries.append(_implication(kind, step, "keeps the premise", [step.enabled], parts))

    # These leave out `resting`, which the cross-check tests separately.
    given = (is_between_actions, *(part.side_axioms for part in not_pending))
    some_part_is_pending = _any_is_false(not_pending)
    is_pending = smt.conj(*given, some_part_is_pending)
    is_satisfied = smt.conj(*given, smt.neg(some_part_is_pending))

    # This query comes last, so that if it fails, `diagnosis` can report that termination is proved.
    # The name `DERIVATION` tells the prover that it follows from lemmas in one state.
    at_rest = [is_between_actions, *resting.formulas]
    queries.append(_implication(QueryKind.HOLDS_AT_REST, None, DERIVATION, at_rest, not_pending))
    return EncodedTemporalClaim(queries, is_pending, is_satisfied)


def _implication(
    kind: QueryKind,
    step: Transition | None,
    label: str,
    premise: Sequence[Formula],
    parts: Sequence[EncodedClaim],
) -> LivenessQuery:
    """Return the query that `premise` implies all `parts`."""
    axioms = (part.side_axioms for part in parts)
    return make_query(kind, step, label, (*premise, *axioms), _any_is_false(parts))


def _any_is_false(parts: Sequence[EncodedClaim]) -> Formula:
    return smt.neg(smt.conj_all(part.holds for part in parts))
