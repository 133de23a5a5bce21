"""Interpret specs in normal form: guarded commands with parallel assignment.

The steps are the same as those that `transition_system` produces for the typed module.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.module import Bind, Clause, FailIf, Guard
from modelcheck.semantics.interpreter.environment import ActionDisabled, Env, EvaluationError
from modelcheck.semantics.interpreter.expressions import evaluate, evaluate_bool
from modelcheck.semantics.interpreter.transition_system import (
    action_successors,
    claim_env,
    enumerate_choices,
    named_fields,
    require_initial_state,
)

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.module import GuardedCommand, NormalClaim, NormalModule
    from modelcheck.semantics.trace import Binding, State, Step


def normal_initial_states(normal: NormalModule) -> Iterator[Step]:
    """Yield the outcomes of `@init`, like `transition_system.initial_states`."""
    initial = enumerate_choices(
        normal.module, None, (), Env({}, {}), lambda start: apply_command(normal.init, start)
    )
    return require_initial_state(initial)


def normal_successors(normal: NormalModule, state: State) -> Iterator[Step]:
    """Yield the steps from `state`, like `transition_system.successors`."""
    fields = named_fields(normal.module, state)
    for action in normal.actions:

        def run_action(start: Env, action: GuardedCommand = action) -> Env:
            return apply_command(action, start)

        yield from action_successors(
            normal.module, action.name, action.parameters, fields, run_action
        )


def apply_command(step: GuardedCommand, env: Env) -> Env:
    """Return the environment after `step`.

    Raises: `ActionDisabled` if a guard is false or a choice has no options; `EvaluationError` if a
    `FailIf` is true or CPython would raise.
    """
    for clause in step.clauses:
        env = _apply_clause(clause, env)
    values = {name: evaluate(value, env) for name, value in step.updates}
    return replace(env, fields={**env.fields, **values})


def _apply_clause(clause: Clause, env: Env) -> Env:
    match clause:
        case Bind(name, value):
            return env.with_local(name, evaluate(value, env))
        case Guard(test):
            if not evaluate_bool(test, env):
                raise ActionDisabled
            return env
        case FailIf(test, why):
            if evaluate_bool(test, env):
                raise EvaluationError(why, clause.span)
            return env
        case _:
            assert_never(clause)


def normal_claim_holds(
    normal: NormalModule,
    claim: NormalClaim,
    binding: Binding,
    state: State,
    old: State | None = None,
) -> bool:
    """Return whether `claim` holds in `state`, like `transition_system.claim_holds`."""
    return evaluate_bool(claim.condition, claim_env(normal.module, binding, state, old))
