"""Say in the spec's terms why a protocol terminates, or why a temporal claim is not proved.

`rule` reduces a temporal claim to queries, whose names mean little to a user.  After a proof,
`commands/prove/induction_attempts.py` calls `describe_argument` for the rows `ranking`, `assumes`
and `ignores`.  After a failure, `prove/explanation/` passes the query that failed to the
other functions.  Its `QueryKind` tells which premise of the rule is missing, and so what to repair.

For example, `work(p)` adds `p` to `done`, and the claim is `eventually(p in done)`, but the user
has forgotten to make `work` fair.

1. Termination is proved.  `describe_argument` gives "`done` gains Node, which ends work".
2. The query `HOLDS_AT_REST` fails.  `describe_failure` says that the claim may be pending (still
   waiting for its goal) in a resting state (one that no fair action can change).
3. That query is about all `p` at once, so its model would not tell which one is waiting.
   `pending_instance` restates the failure for a new constant `p`, which a model gives a value.  The
   report can then show `done = {}` with "the claim is pending for p = Node1".

Nothing here can prove or refute a claim: the formulas only select the example that is shown.  A
failed query may start in an unreachable state, so each message says that something *may* happen.

Throughout, `hints` are those that `rule.extend` was given, so `claim in hints.claims` tests whether
a claim is temporal.  If no temporal claim is to be proved, `extend` is never called.

docs/reference/proofs.md quotes the messages.
Tests: tests/unit/proofs/test_failure_explanations.py and tests/cli/test_prove_liveness.py.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple, assert_never

from modelcheck.proofs.every_size.encoding.environment import FirstOrderEnv, SideConditions
from modelcheck.proofs.every_size.encoding.expressions import evaluate_bool
from modelcheck.proofs.every_size.encoding.type_predicates import has_type
from modelcheck.proofs.every_size.encoding.values import Value
from modelcheck.proofs.every_size.encoding.verification_conditions import Query
from modelcheck.proofs.every_size.liveness.conditions import conditions_of
from modelcheck.proofs.every_size.liveness.measures import Measure, PointwiseMeasure
from modelcheck.proofs.every_size.liveness.queries import LivenessQuery, QueryKind
from modelcheck.proofs.every_size.liveness.rule import ExtendedConditions, Rule
from modelcheck.proofs.every_size.liveness.termination import RankedMeasure
from modelcheck.proofs.smt.terms import Formula, Term, conj, conj_all, disj_all, neg
from modelcheck.results.proof import LivenessArgument, LivenessHints
from modelcheck.source.quoting import quote_names

_SMALLER_STEPS_ADVICE: Final = (
    "The lemmas may suffice, but the argument is too long. State each of its steps as a lemma, "
    'with at most one counting argument in each, as in "if nothing is on its way to p and a quorum '
    'has sent, p has delivered". End the name in `_when_quiet` if it follows from other lemmas in '
    "one state"
)
_LEAST_ELEMENT_ADVICE: Final = (
    "If progress starts at the least element of a set, add a lemma that `min(...)` is in that "
    "set and `<=` every member, unless the set is empty"
)
"""For ordered sorts.  The solver does not know that a sort is finite, so it admits a set without a
least element.  The query then has only infinite models, and no example shows what is missing."""


class _Stage(NamedTuple):
    """One line of a reported ranking: a measure, and the steps that end once it is constant."""

    measure: Measure
    step_titles: list[str]

    def describe(self) -> str:
        if not self.step_titles:
            return self.measure.description
        return f"{self.measure.description}, which ends {', '.join(self.step_titles)}"


def describe_argument(extended: ExtendedConditions) -> LivenessArgument | None:
    """Return the ranking and the fairness, or `None` for a proof without temporal claims."""
    if extended.rule is None:
        return None
    titles = _step_titles(extended.rule)
    stages: list[_Stage] = []
    for entry in extended.ranking:
        if isinstance(entry, RankedMeasure):
            stages.append(_Stage(entry.measure, step_titles=[]))
        elif stages:  # A step before the first measure never changes anything.
            stages[-1].step_titles.append(titles[entry.action])
    return LivenessArgument(
        ranking=tuple(stage.describe() for stage in stages),
        fair=extended.fair_actions,
        ignored_fairness=tuple(extended.ignored_fairness.items()),
    )


def describe_failure(rule: Rule, hints: LivenessHints, claim: str, failed: Query) -> str:
    """Return what it means that a query has no proof, or "" if `claim` is not temporal."""
    if claim not in hints.claims:
        return ""
    # The rule borrows the queries that no step raises from the built-in claim `evaluation`.
    if not isinstance(failed, LivenessQuery):
        return f"it waits for `evaluation`, in the case `{failed.name}`"
    action = str(failed.step.action) if failed.step else ""
    match failed.kind:
        case QueryKind.HOLDS_AT_REST:  # This is the last query, so those of termination are proved.
            return (
                "the invariants rule out cycles, but the claim may be pending in a resting state "
                "(one that no fair action can change)"
            )
        case QueryKind.IS_DEFINED:
            return "one of its conditions may raise"
        case QueryKind.KEEPS_PREMISE:
            return f"`{action}` may withdraw its premise before the goal is reached"
        case QueryKind.LOOP_PROGRESSES:
            return f"the loop in line {failed.loop_line} may repeat without changing a field"
        case QueryKind.RESPECTS_MEASURE | QueryKind.ENDS | QueryKind.NEVER_STUTTERS:
            titles = _step_titles(rule)
            # A cycle may need several steps, so name all that the search could not rank.  If it
            # ranked them all, it may have assumed a lemma that has since failed.
            unranked = [title for name, title in titles.items() if name not in hints.ranking]
            cycling = quote_names(unranked or [titles[action]])
            return f"{cycling} may cycle: no ranking was found, for lack of a bound or lemma"
        case _:
            assert_never(failed.kind)


def describe_question(rule: Rule, hints: LivenessHints, claim: str, query: Query) -> str:
    """Return what a query of any claim asks, as in "whether `send` preserves it"."""
    if claim in hints.claims and _has_kind(query, QueryKind.HOLDS_AT_REST):
        return "whether the lemmas imply the goal once no fair action is enabled"
    # The query that a step preserves an invariant has the name of that step.
    if title := _step_titles(rule).get(query.name):
        return f"whether `{title}` preserves it"
    return f"the obligation `{query.name}`"


def resting_advice(rule: Rule) -> str:
    """Return what to do if the query about resting states has neither a proof nor a model."""
    if all(sort.symmetric for sort in rule.system.signature.open_sorts.values()):
        return _SMALLER_STEPS_ADVICE
    return f"{_SMALLER_STEPS_ADVICE}. {_LEAST_ELEMENT_ADVICE}"


def forwarding_queries(rule: Rule, query: Query) -> Iterator[Query]:
    """Yield a narrower form of a failed `ENDS` query, to be tried first; nothing for another kind.

    A model of that query may be harmless, such as a step that only consumes a message.  The likely
    cause of a cycle is a step that takes a message and adds one of the same shape, so ask for that.
    """
    if query.step is None or not _has_kind(query, QueryKind.ENDS):
        return
    # Each shape of message, such as `Ack(Node)`, has a falling and a rising measure, so these lists
    # line up.  To take a message violates the rising one, and to add one violates the falling one.
    adds_message: list[Formula] = []
    takes_message: list[Formula] = []
    for measure in rule.measures.values():
        if isinstance(measure, PointwiseMeasure) and measure.message is not None:
            moves_against = neg(measure.relate(rule.system, query.step).is_monotone)
            if measure.rises:
                takes_message.append(moves_against)
            else:
                adds_message.append(moves_against)
    yield replace(query, failure=disj_all(map(conj, adds_message, takes_message)))


def pending_instance(rule: Rule, claim: str, side: SideConditions) -> tuple[dict[str, Value], Term]:
    """Return fresh arguments of a temporal claim, and the formula that it is pending for them.

    `side.cardinalities` receives the definitions of the sizes of sets in that formula, which the
    caller must pass on to its search.  Requires: `rule.extend` has given the claim queries.
    """
    env = FirstOrderEnv(rule.system.signature, rule.system.constants, rule.system.fields, side)
    conjuncts = conditions_of(rule.form.normal, claim, "pending")
    arguments: dict[str, Value] = {}
    for parameter in conjuncts[0].parameters:  # Every conjunct has the parameters of the claim.
        value = env.signature.declare_value(parameter.type, f"{parameter.name}!shown")
        arguments[parameter.name] = value
        env = env.with_local(parameter.name, value).assuming(has_type(value, parameter.type))
    # The `condition` of a derived claim is the negation of its role: see `conditions`.
    none_is_pending = conj_all(evaluate_bool(conjunct.condition, env) for conjunct in conjuncts)
    return arguments, conj(*side.definitions, env.path, neg(none_is_pending))


def _has_kind(query: Query, kind: QueryKind) -> bool:
    return isinstance(query, LivenessQuery) and query.kind is kind


def _step_titles(rule: Rule) -> dict[str, str]:
    """Return each step's title by its name.  A part of an action is "drain (loop in line 12)"."""
    titles = {
        step.name: rule.original.action_title(step.name) for step in rule.system.normal.actions
    }
    for action, cuts in rule.form.cuts.items():
        for cut in cuts:
            for fragment in cut.fragments:
                if fragment.name in titles:  # A part without any effect need not be a step.
                    titles[fragment.name] = f"{titles[action]} (loop in line {cut.loop.span.line})"
    return titles
