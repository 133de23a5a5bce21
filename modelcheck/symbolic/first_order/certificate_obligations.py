"""Certificate obligations for sorts of unbounded size: one quantified script for each query.

A script has the query, the lemmas that its hints name, and the cardinality axioms that they name.
Hints need no trust: a lemma must be proved no later than the claim, and every axiom that
`cardinality_axiom` builds is true of all finite sets.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace

from modelcheck.semantics.results.certificate import (
    ExpectedStatus,
    Hints,
    InductionProof,
    Obligation,
)
from modelcheck.symbolic.first_order.induction import Outcome, ProvedForAllSizes
from modelcheck.symbolic.first_order.quantified_axioms import cardinality_axiom
from modelcheck.symbolic.first_order.verification_conditions import Query, VerificationConditions
from modelcheck.symbolic.induction.certificate_obligations import InvalidCertificateError
from modelcheck.symbolic.induction.k_induction import EVALUATION
from modelcheck.symbolic.smt.cancellation import CancellationCheck
from modelcheck.symbolic.smt.quantified_smtlib import to_quantified_smtlib


def proof_outline(
    conditions: VerificationConditions, outcomes: Mapping[str, Outcome]
) -> list[InductionProof]:
    """Return the inductions of the claims that are proved, with hints and without scripts."""
    proved = {name: each for name, each in outcomes.items() if isinstance(each, ProvedForAllSizes)}
    groups = [
        tuple(name for name in proved if name in conditions.invariants),
        *((name,) for name in proved if name not in conditions.invariants),
    ]
    return [
        InductionProof(
            claims,
            1,
            tuple(
                Obligation(_obligation_name(claim, query), ExpectedStatus.UNSATISFIABLE, "", hints)
                for claim in claims
                for query, hints in proved[claim].hints.items()
            ),
        )
        for claims in groups
        if claims
    ]


def sizes_obligation(conditions: VerificationConditions) -> Obligation:
    """Return the obligation that the assumptions are satisfiable."""
    script = to_quantified_smtlib(
        [conditions.size_constraints], "some sizes satisfy all assumptions"
    )
    return Obligation("sizes", ExpectedStatus.SATISFIABLE, script)


def generate_scripts(
    conditions: VerificationConditions,
    outline: Iterable[InductionProof],
    check_cancelled: CancellationCheck,
) -> tuple[InductionProof, ...]:
    """Return the inductions with every obligation that they need, whichever the outline lists.

    Raises: `InvalidCertificateError` for an unknown claim or an invalid hint; whatever
    `check_cancelled` raises.
    """
    provable = {*conditions.queries} - ({EVALUATION} if conditions.unencoded else set[str]())
    proved: set[str] = set()
    inductions: list[InductionProof] = []
    for induction in outline:
        if not induction.claims or not provable.issuperset(induction.claims):
            raise InvalidCertificateError(", ".join(induction.claims) or "nothing")
        proved.update(induction.claims)
        lemmas = proved & conditions.invariants.keys()
        hints = {each.name: each.hints for each in induction.obligations}
        obligations: list[Obligation] = []
        for claim in induction.claims:
            for query in conditions.queries[claim]:
                if query.raiser in proved:
                    continue
                check_cancelled()
                used = hints.get(_obligation_name(claim, query.name), Hints())
                if used.lemmas and not (query.has_pre_state and lemmas.issuperset(used.lemmas)):
                    raise InvalidCertificateError(claim)
                obligations.append(_build_obligation(conditions, claim, query, used))
        inductions.append(replace(induction, k=1, obligations=tuple(obligations)))
    return tuple(inductions)


def _build_obligation(
    conditions: VerificationConditions, claim: str, query: Query, hints: Hints
) -> Obligation:
    try:
        axioms = [cardinality_axiom(each, conditions.cardinalities) for each in hints.axioms]
    except ValueError as error:
        raise InvalidCertificateError(claim) from error
    formulas = (
        *conditions.sort_axioms,
        *conditions.assumptions.values(),
        conditions.domain if query.has_pre_state else True,
        *(conditions.invariants[name] for name in hints.lemmas),
        *axioms,
        *query.premise,
        query.failure,
    )
    name = _obligation_name(claim, query.name)
    script = to_quantified_smtlib([False] if query.failure is False else formulas, name)
    return Obligation(name, ExpectedStatus.UNSATISFIABLE, script, hints)


def _obligation_name(claim: str, query: str) -> str:
    return f"{claim}: {query}"
