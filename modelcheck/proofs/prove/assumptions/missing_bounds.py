"""Find the lower bounds on symbolic constants that a spec has forgotten to assume.

`len(Node) > 3 * F` allows F = -1, at which few protocols work, and a quorum of K may be empty.
There are two kinds of evidence that a bound is missing:

- `violations_below_bounds` searches the declared model with one constant set to 0 or -1.  No lemma
  helps a claim that is false there, so `--find` asks this first.
- `sufficient_bounds` repeats the induction with `F >= 0`, and then with `K >= 1` too.

A bound is only advice, and is never suggested if the declared value is below it.

Tests: `tests/unit/proofs/test_failure_causes.py`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import cast

from modelcheck.limits import Deadline
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.encoding.values import SymbolicInt
from modelcheck.proofs.every_size.parameters.model_sizes import integer_parameters
from modelcheck.proofs.every_size.solving.induction import InductionProver, ProvedForAllSizes
from modelcheck.proofs.one_size.induction.k_induction import Refuted
from modelcheck.proofs.prove.explicit import counterexamples
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.smt.cancellation import catch_cancellation
from modelcheck.results.proof import LowerBound
from modelcheck.results.verdict import Violated
from modelcheck.source.diagnostic import ConfigError, SpecError


def violations_below_bounds(
    prover: ParameterizedProver, claims: Collection[str]
) -> Iterator[tuple[str, Refuted, LowerBound]]:
    """Yield each of `claims` that a brief search violates just below a bound, with that bound.

    Raises: `KeyboardInterrupt`.
    """
    pending = {*claims}
    # Zero comes first, since `K >= 0` would not save a claim that is false there.
    for bound in (*_declared_bounds(prover, 1).values(), *_declared_bounds(prover, 0).values()):
        if not pending:
            return
        values = {bound.constant: bound.least - 1}
        spec = counterexamples.try_instantiate_spec(prover.spec, values)
        if spec is None or counterexamples.may_have_huge_choice(spec.loaded.module):
            continue
        search = counterexamples.NOT_SEARCHED
        with suppress(ConfigError, SpecError):  # The user has not asked to search this model.
            search = counterexamples.find_counterexamples(
                spec, sorted(pending), prover.deadline, counterexamples.PYTHON_SEARCH_STATES
            )
        for name, result in search.violations.items():
            if isinstance(violation := result.verdict, Violated):
                pending.remove(name)
                lasso = violation if violation.loop else None
                yield name, Refuted(violation.trace, values, lasso=lasso), bound


def sufficient_bounds(prover: ParameterizedProver) -> Mapping[str, tuple[LowerBound, ...]]:
    """Call `prover.prove`, and return for each failed claim the bounds that prove it, if any do."""
    induction = prover.prove().induction
    deadline = prover.deadline.with_processor_budget(budgets.MISSING_BOUNDS_S)
    natural, positive = _declared_bounds(prover, 0), _declared_bounds(prover, 1)
    choices = [natural, *(natural | {name: bound} for name, bound in positive.items())]
    found: dict[str, tuple[LowerBound, ...]] = {}
    with catch_cancellation(deadline):
        for bounds in filter(None, choices):
            claims = {*filter(induction.has_failed_query, induction.failures)} - found.keys()
            if claims and prover.stopped is None:
                found |= _prove_assuming(induction, sorted(claims), bounds.values(), deadline)
    return found


def _declared_bounds(prover: ParameterizedProver, least: int) -> dict[str, LowerBound]:
    """Return this bound for each symbolic integer whose declared value satisfies it."""
    symbolic = prover.conditions.spec.constants.keys() & prover.names
    # The module's parameters lack a constant that only the default of a field reads.
    return {
        name: LowerBound(name, least)
        for name, value in integer_parameters(prover.spec.loaded.file).items()
        if name in symbolic and value >= least
    }


def _prove_assuming(
    earlier: InductionProver,
    claims: Collection[str],
    bounds: Collection[LowerBound],
    deadline: Deadline,
) -> Mapping[str, tuple[LowerBound, ...]]:
    """Return the `claims` that are proved if `bounds` are assumed, each with those that it uses."""
    deadline.check_cancelled()
    conditions = earlier.conditions
    facts = {
        bound.condition: cast("SymbolicInt", conditions.spec.constants[bound.constant]).value
        >= bound.least
        for bound in bounds
    }
    conditions = replace(conditions, assumptions={**facts, **conditions.assumptions})
    induction = InductionProver(conditions, deadline, is_quick=True, expects_proofs=True)
    induction.continue_from(earlier)
    induction.given_up = {}
    for name in earlier.failed_queries:  # The claims that were known to be false stay failed.
        induction.failures.pop(name, None)
    results = induction.prove_all(claims)
    proved = [name for name in claims if isinstance(results[name], ProvedForAllSizes)]
    return {
        name: tuple(bound for bound in bounds if bound.condition in used)
        for name, used in induction.needed_assumptions(proved).items()
    }
