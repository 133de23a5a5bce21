"""Clause coverage is exact, although claims are evaluated in only a few states."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest
from support.oracles.smt_comparison import visited
from support.spec_library import SPECS, main, spec_of

from modelcheck.explicit.cpython.clause_coverage import ClauseCoverage
from modelcheck.ir.module import Module
from modelcheck.passes.coverage_instrumentation import InstrumentedClaims, instrument_claims
from modelcheck.semantics.interpreter.environment import Env, EvaluationError
from modelcheck.semantics.interpreter.statements import execute
from modelcheck.semantics.interpreter.transition_system import DomainError, bindings, claim_env
from modelcheck.semantics.trace import State

SOME = [each for each in SPECS if each.stem in {"two_phase_commit", "isis", "g_set"}]


def asked_by(
    module: Module, instrumented: InstrumentedClaims, now: State, old: State | None = None
) -> set[int]:
    """Return the clauses that evaluating every claim and binding hits in a state or step."""
    evaluated: set[int] = set()
    for claim in instrumented.claims:
        if claim.over_steps is (old is not None):
            for binding in bindings(claim.function.parameters, Env({}, {})):
                assert not isinstance(binding, DomainError)
                with suppress(EvaluationError):
                    env = claim_env(module, binding, now, old)
                    execute(claim.function.body, replace(env, marks=evaluated))
    return evaluated


def left(
    module: Module, instrumented: InstrumentedClaims, seen: Sequence[State], *, incremental: bool
) -> set[int]:
    """Return the clauses still uncovered after `seen`, fed one by one or all at the end."""
    coverage: ClauseCoverage[State] = ClauseCoverage(
        module, instrumented, None, lambda state: state
    )
    for each in seen if incremental else ():
        coverage.look(each)
    coverage.finish(() if incremental else seen)
    return coverage.unasked


@pytest.mark.parametrize("path", SOME, ids=[each.stem for each in SOME])
def test_a_clause_is_uncovered_if_no_state_evaluates_it(path: Path) -> None:
    module = spec_of(path, main(path)).module
    instrumented = instrument_claims(module)
    uncovered = set(range(len(instrumented.clauses)))
    seen: list[State] = []
    for state, _ in visited(module, 60):
        evaluated = uncovered & asked_by(module, instrumented, state)
        if evaluated:  # otherwise the answer is unchanged
            for incremental in (False, True):
                assert left(module, instrumented, seen, incremental=incremental) == uncovered
                assert (
                    left(module, instrumented, [*seen, state], incremental=incremental)
                    == uncovered - evaluated
                )
        uncovered -= evaluated
        seen.append(state)
    for incremental in (False, True):
        assert left(module, instrumented, seen, incremental=incremental) == uncovered


@pytest.mark.parametrize("path", SOME, ids=[each.stem for each in SOME])
def test_a_clause_is_uncovered_if_no_step_evaluates_it(path: Path) -> None:
    module = spec_of(path, main(path)).module
    instrumented = instrument_claims(module)
    uncovered = set(range(len(instrumented.clauses)))
    coverage: ClauseCoverage[State] = ClauseCoverage(
        module, instrumented, None, lambda state: state
    )
    for state, steps in visited(module, 60):
        for step in steps:
            if step.state is not None and step.error is None:
                uncovered -= asked_by(module, instrumented, step.state, state)
                coverage.look(step.state, state)
    coverage.finish()
    assert coverage.unasked == uncovered
