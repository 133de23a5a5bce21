"""Which clauses were asked is known exactly, though claims are asked in few of the states."""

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
    module: Module, marks: InstrumentedClaims, now: State, old: State | None = None
) -> set[int]:
    """Give the clauses that a state asks, or a step: each claim is asked for each binding."""
    asked: set[int] = set()
    for claim in marks.claims:
        if claim.over_steps is (old is not None):
            for binding in bindings(claim.function.parameters, Env({}, {})):
                assert not isinstance(binding, DomainError)
                with suppress(EvaluationError):
                    moment = claim_env(module, binding, now, old)
                    execute(claim.function.body, replace(moment, marks=asked))
    return asked


def left(
    module: Module, marks: InstrumentedClaims, seen: Sequence[State], *, by_look: bool
) -> set[int]:
    """Give what is left after these states, told one by one or at the end."""
    asking: ClauseCoverage[State] = ClauseCoverage(module, marks, None, lambda state: state)
    for each in seen if by_look else ():
        asking.look(each)
    asking.finish(() if by_look else seen)
    return asking.unasked


@pytest.mark.parametrize("path", SOME, ids=[each.stem for each in SOME])
def test_a_clause_is_unasked_if_no_state_asks_it(path: Path) -> None:
    module = spec_of(path, main(path)).module
    marks = instrument_claims(module)
    unasked = set(range(len(marks.clauses)))
    seen: list[State] = []
    for state, _ in visited(module, 60):
        asked = unasked & asked_by(module, marks, state)
        if asked:  # as long as nothing is, the answer stays the same
            for by_look in (False, True):
                assert left(module, marks, seen, by_look=by_look) == unasked
                assert left(module, marks, [*seen, state], by_look=by_look) == unasked - asked
        unasked -= asked
        seen.append(state)
    for by_look in (False, True):
        assert left(module, marks, seen, by_look=by_look) == unasked


@pytest.mark.parametrize("path", SOME, ids=[each.stem for each in SOME])
def test_a_clause_is_unasked_if_no_step_asks_it(path: Path) -> None:
    module = spec_of(path, main(path)).module
    marks = instrument_claims(module)
    unasked = set(range(len(marks.clauses)))
    asking: ClauseCoverage[State] = ClauseCoverage(module, marks, None, lambda state: state)
    for state, steps in visited(module, 60):
        for step in steps:
            if step.state is not None and step.error is None:
                unasked -= asked_by(module, marks, step.state, state)
                asking.look(step.state, state)
    asking.finish()
    assert asking.unasked == unasked
