"""Certificate obligations for sorts of unbounded size: one quantified script for each query.

A script has the query, the lemmas that its hints name, and the cardinality axioms that they name.
Hints need no trust: a lemma must be proved no later than the claim, and by steps if the claim is
derived from it, and every axiom that `cardinality_axiom` builds is true of all finite sets.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import combinations

from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.encoding import signature
from modelcheck.proofs.every_size.encoding.cardinality import encode_membership
from modelcheck.proofs.every_size.encoding.environment import CardinalityDefinition
from modelcheck.proofs.every_size.encoding.verification_conditions import (
    DERIVATION,
    Query,
    VerificationConditions,
)
from modelcheck.proofs.every_size.solving.counting_solver import Normaliser, refute_at_witnesses
from modelcheck.proofs.every_size.solving.counting_tactic import refute_by_counting
from modelcheck.proofs.every_size.solving.induction import InductionResult, ProvedForAllSizes
from modelcheck.proofs.one_size.induction.certificate_obligations import InvalidCertificateError
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.smt.cancellation import CancellationCheck
from modelcheck.proofs.smt.smtlib import check_quantified_script, check_script, to_quantified_smtlib
from modelcheck.proofs.smt.solver import SolverAnswer, Unknown, Unsat
from modelcheck.proofs.smt.terms import Formula, Term, conj, fresh_constant, implies, neg, z3
from modelcheck.results import proof
from modelcheck.source.frozen import frozen

_UNSAT = proof.ExpectedStatus.UNSATISFIABLE


def proof_outline(
    conditions: VerificationConditions, results: Mapping[str, InductionResult]
) -> list[proof.InductionProof]:
    """Return the inductions of the claims that are proved, with hints and without scripts."""
    proved = {
        name: result for name, result in results.items() if isinstance(result, ProvedForAllSizes)
    }
    groups = [
        tuple(name for name in proved if name in conditions.invariants),
        *((name,) for name in proved if name not in conditions.invariants),
    ]
    inductions: list[proof.InductionProof] = []
    for claims in filter(None, groups):
        obligations = (
            proof.Obligation(_obligation_name(claim, query), _UNSAT, "", hints)
            for claim in claims
            for query, hints in proved[claim].hints.items()
        )
        inductions.append(proof.InductionProof(claims, 1, tuple(obligations)))
    return inductions


def sizes_obligation(conditions: VerificationConditions) -> proof.Obligation:
    """Return the obligation that the assumptions are satisfiable."""
    script = to_quantified_smtlib(
        [conditions.size_constraints], "some sizes satisfy all assumptions"
    )
    return proof.Obligation("sizes", proof.ExpectedStatus.SATISFIABLE, script)


def generate_scripts(
    conditions: VerificationConditions,
    outline: Iterable[proof.InductionProof],
    check_cancelled: CancellationCheck,
) -> tuple[proof.InductionProof, ...]:
    """Return the inductions with every obligation that they need, whichever the outline lists.

    If `--for-all` names a sort, every induction is over one step.  The first proves all invariants
    together, and each other claim has its own: the step invariants, `evaluation` and the temporal
    claims.  The obligation `sizes` must be `sat`: it asks for sizes and constants at which no
    assumption is false.  All others must be `unsat`:

    - `CLAIM: @init`: an initial state that violates the claim.
    - `CLAIM: ACTION`: a step of the action that violates the claim, from a state in which the
      obligation's `lemmas` hold.
    - `CLAIM: follows from the lemmas`, instead of those two: a state in which the `lemmas` hold and
      the claim does not.  Such a claim is *derived*, and none of its `lemmas` may be derived
      itself.
    - `evaluation: ACTION raises`: a step that raises or exceeds a bound.  The action may be
      `@init`.
    - `evaluation: CLAIM raises after ACTION`: a step after which a cover, a constraint, a final
      condition or an unproved claim raises.
    - `evaluation: every size starts`: a size at which `@init` chooses from an empty collection, or
      no choice passes its `require`.
    - `evaluation: ACTION stores a string outside its Literal`: such a step, unless the types
      exclude it.  A recheck adds this obligation to a certificate that lacks it.

    A temporal claim repeats the obligations that no step raises and that every size starts.  Its
    own obligations must be `unsat` too:

    - `CLAIM: ACTION respects MEASURE`: a step that keeps the earlier measures of the ranking, and
      moves this one the wrong way.
    - `CLAIM: ACTION ends`: a step that keeps all measures before the action, and changes the state.
    - `CLAIM: ACTION progresses`: an iteration of a `while` that changes nothing, and is repeated.
    - `CLAIM: ACTION never stutters`: an enabled step that changes nothing.
    - `CLAIM: is defined`: a state in which the claim raises.
    - `CLAIM: ACTION keeps the premise`: a step that withdraws the premise before the goal holds.
    - `CLAIM: follows from the lemmas`: a state that no fair action can change, in which the claim
      is pending.

    Raises: `InvalidCertificateError` for an unknown claim or an invalid hint; whatever
    `check_cancelled` raises.
    """
    provable = {*conditions.queries} - ({EVALUATION} if conditions.unencoded else set[str]())
    proved: set[str] = set()
    derived: set[str] = set()
    inductions: list[proof.InductionProof] = []
    for induction in outline:
        if not induction.claims or not provable.issuperset(induction.claims):
            raise InvalidCertificateError(", ".join(induction.claims) or "nothing")
        # The claims of one induction may assume each other, but only in the pre-state of a step.
        proved.update(induction.claims)
        lemmas = (proved & conditions.invariants.keys()).union(conditions.built_in)
        hints = {obligation.name: obligation.hints for obligation in induction.obligations}
        derivable = conditions.derivations.keys() & induction.claims
        derived.update(name for name in derivable if _obligation_name(name, DERIVATION) in hints)
        obligations: list[proof.Obligation] = []
        for claim in induction.claims:
            queries, allowed = conditions.queries[claim], lemmas
            if claim in derived:
                queries, allowed = (conditions.derivations[claim],), lemmas - derived
            for query in queries:
                if query.raiser in proved:
                    continue
                check_cancelled()
                used = hints.get(_obligation_name(claim, query.name), proof.Hints())
                if used.lemmas and not (query.has_pre_state and allowed.issuperset(used.lemmas)):
                    raise InvalidCertificateError(claim)
                obligations.append(_build_obligation(conditions, claim, query, used))
        inductions.append(replace(induction, k=1, obligations=tuple(obligations)))
    return tuple(inductions)


def check_obligation(
    conditions: VerificationConditions,
    obligation: proof.Obligation,
    deadline: Deadline,
    context: Term,
) -> SolverAnswer:
    """Answer an obligation that was generated from `conditions`, as `check_quantified_script` does.

    Whether z3 finds the instances of nested counts, or those that a derivation needs, is luck.  So
    if it does not at once, the counting tactic looks for them.  It has only the script's formulas,
    lemmas and axioms, so `Unsat` still means that the script is unsatisfiable.
    """
    if obligation.hints.axioms or obligation.name.endswith(DERIVATION):
        first_attempt = deadline.with_processor_budget(budgets.RESTARTS_S[0])
        answer = check_script(obligation.smtlib, first_attempt, context)
        if not isinstance(answer, Unknown):
            return answer
        with suppress(CancelledError):  # z3 reports the same limit
            if _is_refuted_by_counting(conditions, obligation, deadline):
                return Unsat()
    return check_quantified_script(obligation.smtlib, deadline, context)


def _is_refuted_by_counting(
    conditions: VerificationConditions, obligation: proof.Obligation, deadline: Deadline
) -> bool:
    if (query := _find_query(conditions, obligation)) is None:
        return False
    formulas = _query_formulas(conditions, query, (), ())
    lemmas = {name: conditions.lemmas[name] for name in obligation.hints.lemmas}
    if not obligation.hints.axioms:
        return refute_at_witnesses(formulas, lemmas, Normaliser(), deadline) is not None
    core = refute_by_counting(
        formulas, lemmas, conditions.cardinalities, Normaliser(), deadline, obligation.hints.axioms
    )
    return core is not None


def _find_query(conditions: VerificationConditions, obligation: proof.Obligation) -> Query | None:
    """Return the query whose script is that of `obligation`.  Queries may share a name."""
    steps = [(claim, query) for claim, queries in conditions.queries.items() for query in queries]
    for claim, query in (*steps, *conditions.derivations.items()):
        has_name = _obligation_name(claim, query.name) == obligation.name
        if has_name and _build_obligation(conditions, claim, query, obligation.hints) == obligation:
            return query
    return None


def _query_formulas(
    conditions: VerificationConditions,
    query: Query,
    lemmas: Sequence[str],
    axioms: Sequence[Formula],
) -> tuple[Formula, ...]:
    return (
        *conditions.sort_axioms,
        *conditions.assumptions.values(),
        conditions.domain if query.has_pre_state else True,
        *(conditions.lemmas[name] for name in lemmas),
        *axioms,
        *query.premise,
        query.failure,
    )


def _build_obligation(
    conditions: VerificationConditions, claim: str, query: Query, hints: proof.Hints
) -> proof.Obligation:
    try:
        axioms = [cardinality_axiom(axiom, conditions.cardinalities) for axiom in hints.axioms]
    except ValueError as error:
        raise InvalidCertificateError(claim) from error
    formulas = _query_formulas(conditions, query, hints.lemmas, axioms)
    name = _obligation_name(claim, query.name)
    script = to_quantified_smtlib([False] if query.failure is False else formulas, name)
    return proof.Obligation(name, _UNSAT, script, hints)


def _obligation_name(claim: str, query: str) -> str:
    return f"{claim}: {query}"


# --- Quantified cardinality axioms, from which the instances in `cardinality.py` follow.


@frozen(slots=True, eq=False)
class _ParameterisedSet:
    """A counted set, with variables for its parameters."""

    definition: CardinalityDefinition
    arguments: tuple[Term, ...]

    @property
    def size(self) -> Term:
        return signature.apply_uninterpreted(self.definition.name, self.arguments, z3.IntSort())

    def contains(self, element: Term) -> Formula:
        return encode_membership(self.definition, self.arguments, element)


def cardinality_axiom(
    axiom: proof.CardinalityAxiom, definitions: Mapping[str, CardinalityDefinition]
) -> Formula:
    """Return an axiom, quantified over the parameters of its sets.

    A sort is encoded as an uninterpreted sort, and a set as a predicate.  The cardinality of a set
    is an uninterpreted function, such as `|how many!3@|`, which the obligation's `axioms`
    constrain.  Each axiom has a `schema`, a `sort` S, the sets that the elements are `inside` and
    `outside` of, and a number n of `elements`.  All three schemas are valid for finite sets:

    - `bonferroni`: take len(S), and subtract the size of the complement of each `inside` set and
      the size of each `outside` set.  If the result is at least n, then n such elements exist.
    - `distinct`: if S, a set or its complement has n distinct elements, its size is at least n.
    - `exchange`: if len(A) >= len(B) and B - A has n elements, then A - B has n elements.

    If z3 does not answer at once an obligation that has `axioms` or is about one state, a recheck
    uses modelcheck's own counting tactic.  That instantiates the listed `lemmas` and `axioms`, and
    no others.  For a check that is independent of the tactic, give the scripts to another solver.

    Raises: `ValueError` if it is not an instance of one of the three schemas.
    """
    inside = [_instantiate_set(name, axiom.sort, definitions) for name in axiom.inside]
    outside = [_instantiate_set(name, axiom.sort, definitions) for name in axiom.outside]
    universe_size = signature.sort_size_constant(axiom.sort)
    bound = (
        universe_size
        - sum(universe_size - set_.size for set_ in inside)
        - sum(set_.size for set_ in outside)
    )
    has_enough = _encode_at_least_n_elements(axiom, inside, outside)
    match axiom.schema, inside, outside:
        case "bonferroni", _, _:
            body = implies(bound >= axiom.elements, has_enough)
        case "distinct", _, _ if len(inside) + len(outside) <= 1:  # then the bound is exact
            body = implies(has_enough, bound >= axiom.elements)
        case "exchange", [left], [right]:
            premise = conj(
                left.size >= right.size, _encode_at_least_n_elements(axiom, outside, inside)
            )
            body = implies(premise, has_enough)
        case _:
            raise ValueError(axiom)
    return signature.forall(
        [term for set_ in (*inside, *outside) for term in set_.arguments], True, body
    )


def _instantiate_set(
    name: str, sort: str, definitions: Mapping[str, CardinalityDefinition]
) -> _ParameterisedSet:
    if name not in definitions or str(definitions[name].element.sort()) != sort:
        raise ValueError(name)
    arguments = tuple(fresh_constant(formal.sort()) for formal in definitions[name].formals)
    return _ParameterisedSet(definitions[name], arguments)


def _encode_at_least_n_elements(
    axiom: proof.CardinalityAxiom,
    inside: Sequence[_ParameterisedSet],
    outside: Sequence[_ParameterisedSet],
) -> Formula:
    elements = [fresh_constant(z3.DeclareSort(axiom.sort)) for _ in range(axiom.elements)]
    return signature.exists(
        elements,
        *(left != right for left, right in combinations(elements, 2)),
        *(set_.contains(element) for element in elements for set_ in inside),
        *(neg(set_.contains(element)) for element in elements for set_ in outside),
    )
