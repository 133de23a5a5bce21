"""Normalisation preserves the semantics of generated IR bodies."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, ParamSpec

import pytest
from fuzz.ir_bodies import ELEMENTS, action_strategy, claim_strategy, state_strategy
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from support.fuzzing import example_count
from support.ir_builder import module
from support.ir_verifier import verify_module
from support.oracles.semantics_comparison import normal_claim_holds

from modelcheck.ir.printer.modules import show_normal, show_typed
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.interpreter.environment import ActionDisabled, EvaluationError
from modelcheck.semantics.interpreter.transition_system import (
    claim_holds,
    normal_successors,
    successors,
)

if TYPE_CHECKING:
    from modelcheck.ir.stmt import Function
    from modelcheck.semantics.trace import Binding, State, Step

pytestmark = [
    pytest.mark.thorough_except("test_a_normalised_action_has_the_outcomes_of_its_body"),
    pytest.mark.no_cover,  # coverage nearly doubles the time
]

P = ParamSpec("P")

_SETTINGS = settings(
    deadline=None,
    max_examples=example_count(25, 100),
    suppress_health_check=[
        HealthCheck.too_slow,
        HealthCheck.data_too_large,
        HealthCheck.filter_too_much,
    ],
)


def step_outcomes(steps: Iterable[Step]) -> list[tuple[object, ...]]:
    return [(each.arguments, each.choices, each.state, each.error is None) for each in steps]


@_SETTINGS
@given(action_strategy(), st.lists(state_strategy(), min_size=3, max_size=6))
def test_a_normalised_action_has_the_outcomes_of_its_body(
    action: Function, tried: list[State]
) -> None:
    spec = module(action)
    normal = normalise(spec)
    for state in tried:
        expected = step_outcomes(successors(spec, state))
        actual = step_outcomes(normal_successors(normal, state))
        assert actual == expected, f"{show_typed(spec)}\n{show_normal(normal)}\n{state}"


@_SETTINGS
@given(claim_strategy(), st.lists(state_strategy(), min_size=2, max_size=4))
def test_a_normalised_claim_has_the_value_of_its_body(claim: Function, tried: list[State]) -> None:
    spec = module(claims=(claim,))
    normal = normalise(spec)
    for state in tried:
        for first in ELEMENTS:
            binding: Binding = (("p", first), ("e", ELEMENTS[0]))
            expected = value_or_error_type(claim_holds, spec, spec.claims[0], binding, state)
            actual = value_or_error_type(
                normal_claim_holds, normal, normal.claims[0], binding, state
            )
            assert actual == expected, f"{show_typed(spec)}\n{show_normal(normal)}\n{state}"


def value_or_error_type(
    holds: Callable[P, bool], /, *args: P.args, **kwargs: P.kwargs
) -> bool | type[Exception]:
    try:
        return holds(*args, **kwargs)
    except (EvaluationError, ActionDisabled) as error:
        return type(error)


@_SETTINGS
@given(action_strategy(), claim_strategy())
def test_normal_forms_pass_the_ir_verifier(action: Function, claim: Function) -> None:
    spec = module(action, claims=(claim,))
    assert verify_module(spec) == ()
    normal = normalise(spec)
    assert verify_module(normal) == (), f"{show_typed(spec)}\n{show_normal(normal)}"
