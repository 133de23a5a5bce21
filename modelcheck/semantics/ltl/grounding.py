"""Ground a parameterised temporal claim to a propositional LTL formula.

`all_of(*(self.served(c) for c in Client))` becomes a formula with two conditions for each client.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise
from typing import TYPE_CHECKING, assert_never

from modelcheck.ir import temporal as written
from modelcheck.ir.expr import Quantifier
from modelcheck.semantics.interpreter.environment import Env
from modelcheck.semantics.interpreter.expressions import evaluate, evaluate_bool, iterate
from modelcheck.semantics.interpreter.transition_system import named_fields
from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)
from modelcheck.semantics.ltl.lasso import Lasso, Position

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.expr import Expr, Generator
    from modelcheck.ir.module import Module
    from modelcheck.semantics.trace import Binding, State, Trace


@dataclass(frozen=True, slots=True)
class GroundAtom:
    """A condition on a moment, and the values of the names that it may read."""

    condition: Expr
    names: Binding


@dataclass(frozen=True, slots=True)
class GroundFormula:
    """A formula about `conditions`, by their numbers."""

    formula: Formula
    conditions: tuple[GroundAtom, ...]


def ground(claim: written.Temporal, binding: Binding) -> GroundFormula:
    """Give what a claim says for these values of its parameters."""
    conditions: dict[GroundAtom, int] = {}
    formula = _grounded(claim.formula, Env({}, dict(binding)), conditions)
    return GroundFormula(formula, tuple(conditions))


def _grounded(formula: written.Formula, env: Env, conditions: dict[GroundAtom, int]) -> Formula:
    match formula:
        case written.StatePredicate(condition=condition):
            asked = GroundAtom(condition, tuple(env.locals.items()))
            return Proposition(conditions.setdefault(asked, len(conditions)))
        case written.TemporalOp(quantifier=quantifier, of=of):
            inner = _grounded(of, env, conditions)
            return Always(inner) if quantifier is Quantifier.ALL else Eventually(inner)
        case written.Implies(first=first, then=then):
            return Implies(_grounded(first, env, conditions), _grounded(then, env, conditions))
        case written.Junction(quantifier=quantifier, of=parts):
            return _joined(quantifier, tuple(_grounded(each, env, conditions) for each in parts))
        case written.QuantifiedFormula(quantifier=quantifier, generators=generators, of=of):
            rounds = _comprehension_envs(generators, env)
            return _joined(quantifier, tuple(_grounded(of, each, conditions) for each in rounds))
        case written.FormulaCall(parameters=parameters, arguments=arguments, of=of):
            names = [each.name for each in parameters]
            inner = env.for_call(names, [evaluate(each, env) for each in arguments], old=False)
            return _grounded(of, inner, conditions)
        case _:
            assert_never(formula)


def _joined(quantifier: Quantifier, parts: tuple[Formula, ...]) -> Formula:
    return Conjunction(parts) if quantifier is Quantifier.ALL else Disjunction(parts)


def _comprehension_envs(generators: tuple[Generator, ...], env: Env) -> Iterator[Env]:
    """Give the moments of the rounds of a comprehension, whose conditions let them through."""
    if not generators:
        yield env
        return
    first, *others = generators
    for element in iterate(first.iterable, env):
        inner = env.bound(first.targets, element, unpack=first.unpack)
        if all(evaluate_bool(each, inner) for each in first.conditions):
            yield from _comprehension_envs(tuple(others), inner)


def holds_at(module: Module, asked: GroundAtom, before: State | None, state: State) -> bool:
    """Tell whether a condition is true at the moment of `state`, to which a step from `before` led.

    Where a run begins, and after its end, there is none: `None`.
    Raises: `EvaluationError` where CPython raises.
    """
    here = named_fields(module, state)
    old = here if before is None else named_fields(module, before)
    return evaluate_bool(asked.condition, Env(here, dict(asked.names), old, module=module))


def lasso_of(module: Module, ground: GroundFormula, trace: Trace, loop: int) -> Lasso:
    """Give the moments of a run that repeats what comes after step `loop`, for its conditions.

    A run whose last step that is has ended.  Requires: every step of the trace completes.
    """
    states = [each.state or () for each in trace.steps]
    pairs: list[tuple[State | None, State]] = [(None, states[0])]
    pairs += pairwise(states)
    if loop == trace.depth:
        pairs.append((None, states[-1]))
    moments = (
        sum(1 << n for n, each in enumerate(ground.conditions) if holds_at(module, each, *pair))
        for pair in pairs
    )
    return Lasso(tuple(map(Position, moments)), loop + 1)
