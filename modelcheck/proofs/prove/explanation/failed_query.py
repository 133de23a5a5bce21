"""Explain one first-order query that the solver could not show to be unsatisfiable.

`failures.py` chooses the query, and the lemmas that its pre-state must satisfy.  If the query has a
small model, the spec is first searched with that model's parameters, since a real counterexample is
the best explanation.  Otherwise the model is shown as a counterexample to induction.  Without a
small model, a message says what the query asks.

Nothing here can prove a claim, and only `Refuter` can refute one.  The wording about temporal
claims comes from `liveness/diagnosis.py`.

Tests: `tests/unit/proofs/test_failure_explanations.py`.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TypeAlias

from modelcheck.ir.types import SetType
from modelcheck.proofs.every_size.encoding.verification_conditions import DERIVATION, Query
from modelcheck.proofs.every_size.liveness import diagnosis
from modelcheck.proofs.every_size.solving.induction import NotInductive
from modelcheck.proofs.one_size.induction.k_induction import InductionFailure, Refuted
from modelcheck.proofs.prove.explanation.query_traces import SIZE_BOUNDS, QueryTracer
from modelcheck.proofs.prove.explanation.refutation import Refuter
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import LivenessHints
from modelcheck.results.verdict import Reason
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names

Explanation: TypeAlias = Refuted | InductionFailure | Unknown
"""What the user sees: a trace from an initial state, a step from any state, or only a message."""
SolverFailure: TypeAlias = NotInductive | Unknown
"""Why Houdini dropped a claim: the sizes of a model, without a trace, or that z3 gave up."""


@frozen(eq=False)
class FailedQuery:
    """The query at which `claim` fails, even with all lemmas that are not known to be false."""

    claim: str
    query: Query
    result: SolverFailure
    tracer: QueryTracer
    """Finds models of the query.  It also has the encoding, and the lemmas that are not assumed."""
    refuter: Refuter
    hints: LivenessHints
    """The temporal claims and their ranking."""

    def explain(self) -> Explanation:
        """Return a trace if the query has a small model that is worth showing, or else a text."""
        failure = self._find_small_failure()
        if failure and (explanation := self._explain_with_trace(failure)):
            return explanation
        return self._explain_without_trace()

    def _find_small_failure(self) -> InductionFailure | None:
        """Return a model of `query` as states of the spec, if there is one with small sorts."""
        known = self.result if isinstance(self.result, NotInductive) else NotInductive(sizes={})
        # If a temporal claim may never end, a step that passes a message on is the best example.
        cases = *diagnosis.forwarding_queries(self.tracer.rule, self.query), self.query
        models = (
            self.tracer.find_model(case, known.sizes, self.claim, known.expansion) for case in cases
        )
        return next(filter(None, models), None)

    def _explain_with_trace(self, failure: InductionFailure) -> Explanation | None:
        """Explain by `failure`; return `None` if it is an initial state of a temporal claim."""
        if refuted := self.refuter.refute(self.claim, failure.values):
            return refuted
        meaning = self._temporal_meaning()
        if self.query.has_pre_state:
            remarks = (*failure.remarks, *self._describe_unassumed())
            return replace(failure, meaning=meaning, remarks=remarks)
        # A query without a pre-state is about an initial state.
        return None if meaning else self.refuter.refute_initially(self.claim, failure)

    def _explain_without_trace(self) -> Refuted | Unknown:
        """Describe the query in words, unless a search at the solver's sizes refutes the claim."""
        result = self.result
        unassumed = tuple(self._describe_unassumed()) if self.query.has_pre_state else ()
        if isinstance(result, Unknown):
            undecided = self._describe_undecided(result)
            return replace(result, message="; ".join((undecided, *unassumed)))
        if meaning := self._temporal_meaning():
            return Unknown(Reason.UNKNOWN, "; ".join((meaning, *unassumed)))
        constants = {
            key: value for key, value in result.constants.items() if key in self.tracer.names
        }
        values = {**result.sizes, **constants}
        where = f"with {counterexamples.format_sizes(values)}" if values else "for some size"
        message = "; ".join((f"not inductive {where}, at `{self.query.name}`", *unassumed))
        return self.refuter.refute(self.claim, values) or Unknown(Reason.UNKNOWN, message)

    def _temporal_meaning(self) -> str:
        """Return what a failed query means for a temporal claim, or "" for any other claim."""
        return diagnosis.describe_failure(self.tracer.rule, self.hints, self.claim, self.query)

    def _describe_undecided(self, unknown: Unknown) -> str:
        """Say which query has neither a proof nor a small model, and what may help."""
        question = diagnosis.describe_question(self.tracer.rule, self.hints, self.claim, self.query)
        text = (
            f"the solver could not decide {question}, and found no counterexample with up to "
            f"{SIZE_BOUNDS[-1]} elements in a sort"
        )
        if self.query.name == DERIVATION:
            # This query asks whether the lemmas imply the claim in one state.
            return f"{text}. {diagnosis.resting_advice(self.tracer.rule)}"
        meaning = self._temporal_meaning()
        return "; ".join(filter(None, (meaning, text, unknown.message)))

    def _describe_unassumed(self) -> Iterator[str]:
        """Yield a remark for each invariant that the pre-state of a failed query may violate."""
        for claim in self.tracer.conditions.spec.normal.claims:
            if not claim.kind.is_state_invariant:
                continue
            name = claim.name
            lacks_encoding = name in self.tracer.conditions.left_out
            if lacks_encoding or name in self.tracer.false_claims:
                yield f"`{name}` is not assumed: `--property {name}` says why"
            elif sets := [each.name for each in claim.parameters if isinstance(each.type, SetType)]:
                yield (
                    f"`{name}` is assumed for only one arbitrary {quote_names(sets)}, "
                    "not for every set"
                )
