"""Explain why a claim has no proof for every size.

The prover uses the Houdini algorithm: it assumes all invariants, and drops each that a step can
break, until the rest are inductive.  Any invariant may thus be a *lemma* for another claim.

`claim_results.py` calls `FailureExplainer.explain` for each claim that Houdini has dropped.  The
answer is the first of these that applies:

1. `Refuted`.  A first-order model is no trace of the class.  But if it has three nodes, the spec is
   loaded with three nodes and searched briefly, and a violation there refutes the claim.
2. An `InductionFailure` of the claim: a minimal counterexample to induction (`query_traces.py`).
3. The `InductionFailure` of a lemma, if the claim only *waits* for that lemma.
4. `Unknown`, with a message that says what the undecided query asks.

The state that is shown satisfies every lemma, unless a remark names it.  Otherwise users would be
asked for a lemma that they have written already.  Houdini's own model may violate the lemmas that
it had dropped, so the claim is tried again with all that are not known to be false.

For example, the claim `shipped <= ordered` needs the lemma `packed <= ordered`, which `pack` does
not preserve.  Houdini drops the lemma, and then the claim at `ship`.  With the lemma assumed, the
claim is inductive.  So it waits, and the user sees the step `pack`.

Such a second try assumes unproved lemmas, so nothing here can prove a claim.  This module decides
which query of which claim to blame, and `failed_query.py` turns that query into a trace or a text.

Tests: `tests/unit/proofs/test_failure_explanations.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import dataclass, replace
from functools import cache, partial

from modelcheck.ir.graph_search import depth_first
from modelcheck.proofs.every_size.liveness import diagnosis
from modelcheck.proofs.every_size.liveness.rule import Rule
from modelcheck.proofs.every_size.solving.induction import InductionProver, NotInductive
from modelcheck.proofs.one_size.induction.k_induction import Goal, InductionFailure, Refuted
from modelcheck.proofs.prove.assumptions.assumption_analysis import has_limit
from modelcheck.proofs.prove.explanation.failed_query import Explanation, FailedQuery, SolverFailure
from modelcheck.proofs.prove.explanation.query_traces import QueryTracer
from modelcheck.proofs.prove.explanation.refutation import Refuter
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import LivenessHints
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names


@frozen
class _Waiting:
    """A claim is inductive given these failed lemmas, in the order in which they failed."""

    lemmas: tuple[str, ...]


@dataclass(eq=False)
class FailureExplainer:
    """Explains the failures of `induction`, in which the parameters `names` are symbolic."""

    spec: PreparedSpec
    names: tuple[str, ...]
    rule: Rule
    """The encoder of temporal claims.  It is only passed on, to `diagnosis` and the tracer."""
    induction: InductionProver
    """The prover for all sizes, after its run.  It is only read, since `retry` works on a copy.

    A claim is proved by several *queries*, such as one for each action.  For a dropped claim,
    `failures` has its `SolverFailure`, and `failed_queries` the query at which that happened.
    """
    quotas: Collection[str]
    """The parameters with an integer for each element of a sort, which the proof leaves open."""
    add_note: Callable[[str], None]
    """Receives a remark if a search runs out of budget."""
    hints: LivenessHints
    """The temporal claims and their ranking."""

    def __post_init__(self) -> None:
        self.deadline = self.induction.deadline
        self._conditions = self.induction.conditions
        symbolic_sorts = self._conditions.spec.signature.open_sorts
        integers = {*self.names}.difference(symbolic_sorts)
        self._refuter = Refuter(self.spec, integers, self.quotas, self.deadline, self.add_note)
        self._false_claims: set[str] = set()
        """The lemmas that an explanation does not assume.  This only grows, so the order of the
        calls can decide which failure is shown, but each is a real one."""
        self._diagnose_once = cache(self._diagnose)
        """Several claims may wait for one lemma, and a diagnosis takes seconds.  If a lemma turns
        out false, only a `_Waiting` for it is outdated, so `_explain_waiting` tries again."""

    def explain(self, goal: Goal, result: SolverFailure) -> Explanation:
        """Return a counterexample, a counterexample to induction, or why there is neither."""
        stopped = self.induction.stopped or self.deadline.stopped
        if stopped is not None:  # an explanation would need more searches
            unknown = result if isinstance(result, Unknown) else Unknown(stopped, "")
            return self._with_open_question(goal.name, unknown)
        if isinstance(result, Unknown) and not self.induction.has_failed_query(goal.name):
            return result
        proof = self._diagnose_once(goal.name)
        if isinstance(proof, _Waiting):
            proof = self._explain_waiting(goal.name, proof)
        assumptions = self._conditions.assumptions
        # An assumption may be compiled with an unrolled loop or a finite table.  Beyond those it
        # counts as true, so the proof may have failed at a size that the user has excluded.
        limited = [name for name in assumptions if has_limit(self.spec, name)]
        if limited and isinstance(proof, Unknown) and proof.reason is Reason.UNKNOWN:
            note = f"the assumption `{limited[0]}` excludes no size beyond a limit of its encoding"
            return replace(proof, message=f"{proof.message}; {note}")
        return proof

    def _explain_waiting(self, name: str, waiting: _Waiting) -> Explanation:
        """Explain a claim by the failure of a lemma that it waits for, directly or not."""
        awaited = waiting.lemmas
        # The lemma that failed first is the likeliest cause, and each diagnosis takes seconds.
        if awaited and isinstance(cause := self._diagnose_once(awaited[0]), InductionFailure):
            return self._blame(name, awaited[0], cause)
        if false := {lemma for lemma in awaited if isinstance(self._diagnose_once(lemma), Refuted)}:
            # These are false only with other constants than the declared ones.
            self._false_claims.update(false)
            proof = self._diagnose(name)  # The cached diagnosis has assumed them.
            if not isinstance(proof, _Waiting):
                return proof
            awaited = proof.lemmas
        for lemma in depth_first(awaited, partial(self._awaited_by, excluded=name)):
            if isinstance(cause := self._diagnose_once(lemma), InductionFailure):
                return self._blame(name, lemma, cause)
        return Unknown(Reason.UNKNOWN, f"waits for {quote_names(awaited) or 'a lemma'}")

    def _awaited_by(self, name: str, *, excluded: str) -> tuple[str, ...]:
        """Return the lemmas that `name` waits for.  A cycle back to the claim `excluded` ends."""
        result = self._diagnose_once(name)
        return result.lemmas if name != excluded and isinstance(result, _Waiting) else ()

    def _blame(self, name: str, lemma: str, cause: InductionFailure) -> Explanation:
        """Return the lemma's failure, unless the claim `name` is itself false at those sizes."""
        return self._refuter.refute(name, cause.values) or replace(cause, violated_lemma=lemma)

    def tracer(self) -> QueryTracer:
        """Return the search for traces that satisfy all lemmas not yet known to be false."""
        return QueryTracer(
            self.spec.loaded.module,
            self.names,
            self.quotas,
            self._conditions,
            self.rule,
            self.hints.claims,
            frozenset(self._false_claims),
            self.deadline,
        )

    def _find_false_claims(self) -> set[str]:
        """Return the failed claims that were not even tried, or that a search refutes."""
        failed = self.induction.failures
        return {
            name
            for name in failed
            if not self.induction.has_failed_query(name) or self._refute_at_own_sizes(name)
        }

    def _diagnose(self, name: str) -> Explanation | _Waiting:
        """Try a failed claim again, with all lemmas that are not known to be false."""
        if refuted := self._refute_at_own_sizes(name):
            return refuted
        self._false_claims |= self._find_false_claims()  # Only the first call has to search.
        prover = self.induction
        # A second try is worthwhile only with a lemma that the first one lacked.
        if prover.invariants_dropped_before(name) - self._false_claims:
            prover = prover.retry(name, excluded=self._false_claims)
            if name not in prover.failures:
                cited = prover.directly_cited_by(name)
                return _Waiting(tuple(lemma for lemma in self.induction.failures if lemma in cited))
        query, result = prover.failed_queries[name], prover.failures[name]
        return FailedQuery(name, query, result, self.tracer(), self._refuter, self.hints).explain()

    def _with_open_question(self, name: str, unknown: Unknown) -> Unknown:
        """Name the query at which a claim was stuck before a limit, if it was."""
        if (query := self.induction.open_query(name)) is None:
            return unknown
        question = diagnosis.describe_question(self.rule, self.hints, name, query)
        return replace(unknown, message=f"stopped before settling {question}")

    def _refute_at_own_sizes(self, name: str) -> Refuted | None:
        """Search at the sizes at which Houdini dropped a claim, with the declared constants."""
        if not isinstance(result := self.induction.failures[name], NotInductive):
            return None
        return self._refuter.refute_at_sizes(name, result.sizes)
