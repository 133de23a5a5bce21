"""The proof rule for liveness: termination by a lexicographic ranking, then a check of the end.

`ParameterizedProver` calls `Rule.extend`, which turns each temporal claim into first-order queries.
They are solved like those of an invariant, and may cite proved lemmas.  The idea is to show that
every behaviour stops changing the state.  A fair behaviour can stop only in a *resting state*: one
that no fair action can change.  So it is enough to check the claim in those states.

The rule has four premises; `QueryKind` lists the queries of each.

1. Every behaviour changes the state finitely often.  A *ranking* is a list of steps and measures
   (see `measures`).  A step must be monotone in each measure that precedes it, provided that it
   keeps the earlier ones.  If it keeps all that precede it, it must change nothing.  By induction
   on the list, each measure is eventually constant, and so is the state.  Unfair steps are ranked
   too, since they could keep disabling a fair one.
2. Every action ends.  `proof_form` may have split it at its loops into *fragments*, which are steps
   here.  An iteration after which a `while` goes on must change the state, so 1 limits them.
   For `while queue: queue.pop()` in `drain`, that is the query "drain.loop1 progresses".
3. No step raises or reaches a limit of the encoding, and the claim does not raise.
4. The claim is not *pending* in a resting state, and no step *escapes* it.  `leads_to(p, q)` is
   pending where `p and not q`, and a step from there escapes if it leads to neither (`conditions`).
   A `q` that is true only between two fragments has not been reached.  So a fragment must not even
   *lapse*, which is to lead from `p or q` to neither.

For example, the fair action `work(p)` requires `p not in done` and adds `p` to `done`.  The claim
is `eventually(p in done)`, and the ranking is ["`done` gains Node", "work"].  The main queries are:

    work respects `done` gains Node    `work` removes no node from `done`
    work ends                          if `work` keeps `done`, it changes nothing
    follows from the lemmas            if `work(q)` is disabled for every `q`, then `p in done`

An action that removes a node from `done` would fail its `respects` query.  If `work` were not fair,
every state would be a resting state, and the last query would fail.

This module is trusted, but its `LivenessHints` are not: a wrong hint makes a query fail, or is
ignored.  It needs one thing from each of its neighbours, and `test_a_trap_is_not_proved` in
tests/cli/test_prove_liveness.py has false claims that depend on it:

    module             guarantee                                          such a case
    measures           monotone steps make progress only finitely often   `counter_rises`
    loop_iterations    no path after which a loop repeats is left out     `endless_outer_loop`
    enabledness        an action that is encoded as enabled really is     `guard_after_loop`
    conditions         no pending state or escaping step is left out      `withdrawn`

tests/differential/proofs/test_liveness_proofs_agree.py compares the rule with explicit search.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from functools import cached_property, partial
from typing import Final, TypeAlias

from modelcheck.ir import module as ir
from modelcheck.proofs.first_order import expressions
from modelcheck.proofs.first_order import values as fo
from modelcheck.proofs.first_order.environment import CardinalityDefinition, SideConditions
from modelcheck.proofs.first_order.transition_system import (
    EncodedClaim,
    FirstOrderSystem,
    SymbolicState,
    Transition,
)
from modelcheck.proofs.first_order.verification_conditions import (
    DERIVATION,
    Query,
    VerificationConditions,
)
from modelcheck.proofs.induction.k_induction import EVALUATION
from modelcheck.proofs.liveness.conditions import conditions_of
from modelcheck.proofs.liveness.enabledness import ActionEncoder
from modelcheck.proofs.liveness.field_measures import state_measures
from modelcheck.proofs.liveness.loop_iterations import encode_repeating_iteration
from modelcheck.proofs.liveness.measures import Measure, limit_axiom
from modelcheck.proofs.parametric.dropped_bounds import WidenedParameters
from modelcheck.proofs.proof_form.pipeline import ProofForm
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula
from modelcheck.proofs.values.algebra import EncodingError
from modelcheck.semantics.results.proof import LivenessHints
from modelcheck.source.frozen import frozen

_NO_RULE: Final = "a formula other than `leads_to` or `eventually` of conditions on one state"


class QueryKind(Enum):
    """What a query of the rule shows if it is unsatisfiable."""

    RESPECTS_MEASURE = auto()
    """Premise 1: a step that keeps the earlier measures is monotone in this one."""
    ENDS = auto()
    """Premise 1: a step that keeps all measures before it changes nothing."""
    LOOP_PROGRESSES = auto()
    """Premise 2: an iteration after which a `while` goes on changes the state."""
    IS_DEFINED = auto()
    """Premise 3: the claim does not raise.  For steps, the queries of `evaluation` are reused."""
    NEVER_STUTTERS = auto()
    """Premise 4: the hint is right that a fair action changes the state if its guards pass."""
    KEEPS_PREMISE = auto()
    """Premise 4: a step does not escape the claim."""
    HOLDS_AT_REST = auto()
    """Premise 4: the claim is not pending in a resting state."""


@frozen(slots=True, eq=False, kw_only=True)
class LivenessQuery(Query):
    """A query of the rule.  Its `name` identifies it in certificates; `kind` says what it asks."""

    kind: QueryKind
    loop_line: int | None = None
    """The line of the `while`, for `LOOP_PROGRESSES`."""


@frozen
class RankedStep:
    """The place of a step in a ranking: the measures before it put an end to it."""

    action: str


RankingEntry: TypeAlias = Measure | RankedStep
_Ranking: TypeAlias = Sequence[tuple[str, RankingEntry]]
"""Each entry of a ranking, after its name in the hints."""


def _query(
    kind: QueryKind,
    step: Transition | None,
    label: str,
    premise: Sequence[Formula],
    failure: Formula,
) -> LivenessQuery:
    """Return the query that `premise` excludes `failure`, in a step or else in one state."""
    return LivenessQuery(
        name=f"{step.action} {label}" if step else label,
        has_pre_state=True,
        premise=tuple(premise),
        failure=failure,
        is_local=True,  # The prover first gives it to z3 alone, without any lemma.
        step=step,
        kind=kind,
    )


@dataclass(eq=False)
class _Collected:
    """What one call of `Rule.extend` gathers beside the queries.  Its helpers add to it."""

    axioms: list[Formula] = field(default_factory=list)
    """The *side axioms*, which define auxiliary terms, such as the minimum of a set.

    The prover checks that they are consistent, since a contradiction would prove anything.
    """
    cardinalities: dict[str, CardinalityDefinition] = field(default_factory=dict)
    """The definitions of the sizes of sets that occur in the queries."""
    for_cross_check: dict[tuple[str, bool], Formula] = field(default_factory=dict)
    """Formulas that the cross-check compares with states of the Python class."""

    def register(self, axioms: Formula, cardinalities: Mapping[str, CardinalityDefinition]) -> None:
        """Note what a newly encoded formula rests on.  Its query must still assume the `axioms`."""
        self.axioms.append(axioms)
        self.cardinalities.update(cardinalities)

    def note_claim(self, claim: str, *, is_pending: Formula, is_satisfied: Formula) -> None:
        """Tell the cross-check when a claim is false, and when true, if the state stays forever."""
        self.for_cross_check[claim, False] = is_pending
        self.for_cross_check[claim, True] = is_satisfied

    def note_fair_action(self, action: str, *, is_disabled: Formula) -> None:
        """Tell the cross-check when it is false that an action can change the state."""
        self.for_cross_check[action, False] = is_disabled


@frozen(eq=False)
class ExtendedConditions:
    """The result of `Rule.extend`.  The defaults describe a proof without temporal claims."""

    conditions: VerificationConditions
    """The queries of all claims, those about safety included."""
    rule: Rule | None = None
    ranking: _Ranking = ()
    fair_actions: tuple[str, ...] = ()
    """The actions whose fairness the queries assume."""
    ignored_fairness: Mapping[str, str] = field(default_factory=dict[str, str])
    """For each action or `@fair` method whose fairness is not assumed, the reason."""
    unsupported: Mapping[str, str] = field(default_factory=dict[str, str])
    """For each temporal claim that has no queries, the reason."""


@frozen(eq=False)
class _RestingStates:
    """Formulas that every reachable resting state satisfies, and the fairness that they reflect."""

    formulas: Sequence[Formula]
    fair_actions: tuple[str, ...]
    ignored_fairness: Mapping[str, str]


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
        collected = _Collected()
        measures = self.measures  # The first use declares their variables.
        ranking = tuple(self._resolve_ranking(hints.ranking, measures))
        ranking_queries = self._ranking_queries(ranking, hints)
        loop_queries = self._loop_queries(collected)
        resting = self._resting_states(hints, collected)
        # All claims get the same objects, so that the prover solves each only once.
        shared = (*ranking_queries, *loop_queries, *_step_error_queries(safety))
        unsupported: dict[str, str] = {}
        queries = dict(safety.queries)
        for name in hints.claims:
            try:
                queries[name] = (*shared, *self._claim_queries(name, resting.formulas, collected))
            except EncodingError as error:
                unsupported[name] = f"it uses {error.why}"
        conditions = replace(
            safety,
            queries=queries,
            at_rest=collected.for_cross_check,
            # The new queries may name elements of a sort that the safety claims do not.
            sort_axioms=tuple(self.system.signature.sort_axioms()),
            definitions={**safety.definitions, "liveness": tuple(collected.axioms)},
            cardinalities={**safety.cardinalities, **collected.cardinalities},
        )
        return ExtendedConditions(
            conditions, self, ranking, resting.fair_actions, resting.ignored_fairness, unsupported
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

    # --- Premises 1 and 2: termination

    def _resolve_ranking(
        self, names: Sequence[str], measures: Mapping[str, Measure]
    ) -> Iterator[tuple[str, RankingEntry]]:
        """Look up the names of a stored ranking, and skip the unknown ones.  Encodes nothing."""
        actions = {step.action for step in self.system.transitions}
        for name in names:
            if name in actions:
                yield name, RankedStep(name)
            elif name in measures:
                yield name, measures[name]

    def _ranking_queries(self, ranking: _Ranking, hints: LivenessHints) -> list[Query]:
        """Return the queries of each step.  One that the ranking omits comes after all measures."""
        # A number may rise only up to the *limit*, a symbol that exceeds the model's constants.
        has_large_limit = limit_axiom(self.system)
        queries: list[Query] = []
        for step in self.system.transitions:
            premise = [has_large_limit, step.enabled]
            for name, entry in ranking:
                if isinstance(entry, Measure):
                    shows_no_progress, is_monotone = entry.relate(self.system, step)
                    if is_monotone is not True:
                        kind, failure = QueryKind.RESPECTS_MEASURE, smt.neg(is_monotone)
                        queries.append(_query(kind, step, f"respects {name}", premise, failure))
                    premise.append(shows_no_progress)  # Progress here excuses all that follows.
                elif entry.action == step.action:
                    break
            stutters = self.is_unchanged(step.after.fields)
            queries.append(_query(QueryKind.ENDS, step, "ends", premise, smt.neg(stutters)))
            if step.action in hints.never_stutter:
                kind = QueryKind.NEVER_STUTTERS
                queries.append(_query(kind, step, "never stutters", [step.enabled], stutters))
        return queries

    def _loop_queries(self, collected: _Collected) -> list[Query]:
        """Return a query for each split `while`.  A `for` ends, since its items are fixed."""
        queries: list[Query] = []
        for name, cuts in self.form.cuts.items():
            for index, cut in enumerate(cuts):
                if not cut.loop.is_while:
                    continue
                step = encode_repeating_iteration(self.system, self.form, name, index)
                collected.register(step.axioms, step.cardinalities)  # `enabled` implies the axioms.
                stutters = self.is_unchanged(step.after.fields)
                query = _query(
                    QueryKind.LOOP_PROGRESSES, step, "progresses", [step.enabled], stutters
                )
                queries.append(replace(query, loop_line=cut.loop.span.line))
        return queries

    # --- Premises 3 and 4: the claim

    def _claim_queries(
        self, name: str, at_rest: Sequence[Formula], collected: _Collected
    ) -> list[LivenessQuery]:
        """Return that the claim does not raise, is never escaped, and is not pending at rest.

        Raises: `EncodingError` if the claim has no conditions, or one has no encoding.
        """
        not_pending = self._encode_conditions(name, "pending", self.system.pre_state, collected)
        if not not_pending:
            raise EncodingError(_NO_RULE)
        # The claim is not evaluated in the states between the fragments of an action.  This test
        # only compares a ghost with a literal, so it has nothing to register.
        is_visible = expressions.evaluate_bool(
            self.form.between_steps, self._actions.environment(SideConditions())
        )
        defined = [replace(part, holds=smt.neg(part.raises)) for part in not_pending]
        queries = [_claim_query(QueryKind.IS_DEFINED, None, "is defined", [is_visible], defined)]

        for step in self.system.transitions:
            role = "lapses" if step in self.system.fragments else "escapes"
            if parts := self._encode_conditions(name, role, step.after, collected):
                query = _claim_query(
                    QueryKind.KEEPS_PREMISE, step, "keeps the premise", [step.enabled], parts
                )
                queries.append(query)

        # By the name `DERIVATION`, the prover knows a query that follows from lemmas in one state.
        pending_query = partial(_claim_query, QueryKind.HOLDS_AT_REST, None, DERIVATION)
        # This query is never solved.  It lacks `at_rest`, which the cross-check tests separately.
        anywhere = pending_query([is_visible], not_pending)
        collected.note_claim(
            name,
            is_pending=smt.conj(*anywhere.premise, anywhere.failure),
            is_satisfied=smt.conj(*anywhere.premise, smt.neg(anywhere.failure)),
        )
        # This comes last, so that if it fails, `diagnosis` can report that termination is proved.
        holds_at_rest = pending_query([is_visible, *at_rest], not_pending)
        return [*queries, holds_at_rest]

    def _encode_conditions(
        self, name: str, role: ir.ConditionRole, state: SymbolicState, collected: _Collected
    ) -> list[EncodedClaim]:
        """Encode for each conjunct of a claim that its condition `role` is false in `state`."""
        claims = conditions_of(self.form.normal, name, role)
        parts = [self.system.encode_condition(claim, state) for claim in claims]
        for part in parts:
            collected.register(part.side_axioms, part.cardinalities)
        return parts

    # --- Premise 4: resting states

    def _resting_states(self, hints: LivenessHints, collected: _Collected) -> _RestingStates:
        """Encode that no fair action is enabled.

        Fairness is for each tuple of arguments, so at rest an action is disabled for all of them.
        Fairness must be the same at every size, which `analyse_unbounded_sorts` checks.

        To assume less only adds behaviours.  So fairness without an encoding is ignored, as are
        constraints and the bounds that the proof has dropped, and strong fairness counts as weak.
        """
        formulas: list[Formula] = []
        assumed: list[str] = []
        ignored = {method.name: "it is a `@fair` method" for method in self.original.fair}
        for action in self.original.actions:
            if not action.fair:
                continue
            try:
                axioms, is_enabled = self._actions.enabledness(
                    action.name, hints, collected.cardinalities
                )
            except EncodingError as error:
                ignored[action.name] = f"it has {error.why}"
            else:
                collected.register(axioms, cardinalities={})  # `enabledness` has added these.
                assumed.append(action.name)
                formulas += axioms, smt.neg(is_enabled)
                is_disabled = smt.conj(axioms, smt.neg(is_enabled))
                collected.note_fair_action(action.name, is_disabled=is_disabled)
        return _RestingStates(formulas, tuple(assumed), ignored)


def _step_error_queries(safety: VerificationConditions) -> list[Query]:
    """Return premise 3 for the steps, from the built-in claim that nothing raises or overflows."""
    # A query with a `raiser` asks whether another claim raises, which does not matter here.
    return [query for query in safety.queries[EVALUATION] if query.raiser is None]


def _claim_query(
    kind: QueryKind,
    step: Transition | None,
    label: str,
    premise: Sequence[Formula],
    parts: Sequence[EncodedClaim],
) -> LivenessQuery:
    """Return the query that `premise` implies all `parts`."""
    axioms = (part.side_axioms for part in parts)
    failure = smt.neg(smt.conj_all(part.holds for part in parts))
    return _query(kind, step, label, (*premise, *axioms), failure)
