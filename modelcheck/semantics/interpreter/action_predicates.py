"""Evaluate `happened` and `possible` (ENABLED in TLA+) by running the action."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.semantics.interpreter.environment import Env, EvaluationError
from modelcheck.semantics.interpreter.statements import execute
from modelcheck.semantics.interpreter.transition_system import action_successors
from modelcheck.source.span import NO_SPAN

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import State


def happened(action: str | None, first: Sequence[Value], env: Env) -> bool:
    """Tell whether `action`, with these first arguments, leads from the state before to this one.

    Without an action, any step does.  There is one wherever there is a state before, unless that
    is this very state: so it is where a run begins, or has ended.
    """
    if env.before is None:
        message = "happened(...) speaks of a step: there is none"
        raise EvaluationError(message, NO_SPAN)
    if action is None or env.before is env.fields:
        return env.before is not env.fields
    return _state(env.fields) in _successor_states(action, first, env.before, env)


def possible(action: str | None, first: Sequence[Value], env: Env, *, old: bool) -> bool:
    """Tell whether `action`, with these first arguments, leads from here to another state.

    With `old`, from the state before.
    """
    fields = (env.before or {}) if old else env.fields
    here = _state(fields)
    return any(after != here for after in _successor_states(action, first, fields, env))


def _successor_states(
    action: str | None, first: Sequence[Value], fields: Mapping[str, Value], env: Env
) -> Iterator[State]:
    """Give the states that the action leads to; an evaluation error leads to none."""
    if env.module is None or action is None:
        message = "no actions are known where this is asked"
        raise EvaluationError(message, NO_SPAN)
    function = env.module.action(action).function
    taken = action_successors(
        env.module,
        action,
        function.parameters,
        fields,
        lambda start: execute(function.body, start)[0],
    )
    for step in taken:
        given = tuple(value for _, value in step.arguments[: len(first)])
        if step.error is None and step.state is not None and given == tuple(first):
            yield step.state


def _state(fields: Mapping[str, Value]) -> State:
    return tuple(fields.values())
