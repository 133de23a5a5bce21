"""Extract the atomic propositions and fairness predicates of temporal claims as claims."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Call, Happened, Literal, Local, Possible
from modelcheck.ir.free_variables import free_variables
from modelcheck.ir.module import Claim
from modelcheck.ir.stmt import Function, Parameter, Return
from modelcheck.ir.temporal import (
    FormulaCall,
    Implies,
    Junction,
    QuantifiedFormula,
    StatePredicate,
    TemporalOp,
)
from modelcheck.ir.types import BOOL
from modelcheck.passes.stuttering import is_step_dependent, specialise_to_stutter

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from modelcheck.ir.expr import Expr
    from modelcheck.ir.module import Module
    from modelcheck.ir.temporal import Formula, Temporal
    from modelcheck.ir.values import Value
    from modelcheck.semantics.ltl.grounding import GroundAtom


@dataclass(frozen=True)
class AtomicProposition:
    """A condition of claims about whole runs, as claims about the names that it reads."""

    still: Claim
    """What it says where no step led to a state."""
    moved: Claim
    """What it says after a step."""
    looks_back: bool
    """Whether it asks about the step to a moment, or the state before."""


def conditions(asked: Sequence[GroundAtom]) -> tuple[tuple[Claim, ...], tuple[Claim, ...]]:
    """Give the conditions as they are where no step led to a state, and after one.

    If none of them asks about steps, there are none of the second kind.
    """
    functions = [
        _bind_free_variables(n, each.condition, dict(each.names)) for n, each in enumerate(asked)
    ]
    at_rest = tuple(_claim(specialise_to_stutter(each), over_steps=False) for each in functions)
    if not any(map(is_step_dependent, functions)):
        return at_rest, ()
    return at_rest, tuple(_claim(each, over_steps=True) for each in functions)


def parametric_propositions(claims: Iterable[Temporal]) -> dict[Function, AtomicProposition]:
    """Give the conditions that these claims are made of, by what `opened` gives for each."""
    found: dict[Function, AtomicProposition] = {}
    for claim in claims:
        names = {each.name for each in claim.parameters}
        for each in _conditions_in(claim.formula, names):
            if each not in found:
                title = f"condition.{len(found)}"
                found[each] = _condition(replace(each, name=title))
    return found


def abstract_free_variables(condition: Expr, names: Collection[str]) -> Function:
    """Give a condition as a function of those of these names that it reads."""
    read = {each.name: each.type for each in free_variables(condition)}
    parameters = (Parameter(name, type_) for name, type_ in read.items() if name in names)
    return replace(_returning("condition", condition), parameters=tuple(parameters))


def taken_predicates(module: Module, actions: Sequence[str]) -> tuple[Claim, ...]:
    """Give what is true of the steps of these actions, and of the `@fair` methods."""
    functions = [module.action(each).function for each in actions]
    happened = [
        replace(
            _returning(each.name, Happened(each.name, _locals(each.parameters))),
            parameters=_bare(each.parameters),
        )
        for each in functions
    ]
    every = (*happened, *(each.function for each in module.fair))
    return tuple(_claim(each, over_steps=True) for each in every)


def enabled_predicates(actions: Sequence[str]) -> tuple[Claim, ...]:
    """Give for each of these actions whether a step of it begins in a state."""
    possible = (_returning(each, Possible(each, ())) for each in actions)
    return tuple(_claim(each, over_steps=False) for each in possible)


def _conditions_in(formula: Formula, names: Collection[str]) -> Iterator[Function]:
    match formula:
        case StatePredicate(condition=condition):
            yield abstract_free_variables(condition, names)
        case TemporalOp(of=of):
            yield from _conditions_in(of, names)
        case Implies(first=first, then=then):
            yield from _conditions_in(first, names)
            yield from _conditions_in(then, names)
        case Junction(of=parts):
            for each in parts:
                yield from _conditions_in(each, names)
        case QuantifiedFormula(generators=generators, of=of):
            targets = (name for each in generators for name in each.targets)
            yield from _conditions_in(of, {*names, *targets})
        case FormulaCall(parameters=parameters, of=of):
            yield from _conditions_in(of, {each.name for each in parameters})
        case _:
            assert_never(formula)


def _condition(function: Function) -> AtomicProposition:
    return AtomicProposition(
        _claim(specialise_to_stutter(function), over_steps=False),
        _claim(function, over_steps=True),
        is_step_dependent(function),
    )


def _bare(parameters: tuple[Parameter, ...]) -> tuple[Parameter, ...]:
    """Give the parameters without the containers that bound them."""
    return tuple(replace(each, domain=None) for each in parameters)


def _locals(parameters: tuple[Parameter, ...]) -> tuple[Local, ...]:
    return tuple(Local(each.name, each.type) for each in parameters)


def _bind_free_variables(number: int, condition: Expr, names: Mapping[str, Value]) -> Function:
    """Give the condition with the values of the names that it reads."""
    inner = replace(abstract_free_variables(condition, names), name=f"condition.{number}")
    if not inner.parameters:
        return inner
    given = tuple(Literal(names[each.name], each.type) for each in inner.parameters)
    return _returning(inner.name, Call(inner, given, False, BOOL))  # `old`


def _returning(title: str, value: Expr) -> Function:
    return Function(title, (), (Return(value),), BOOL)


def _claim(function: Function, *, over_steps: bool) -> Claim:
    return Claim(ClaimKind.COVER, function, over_steps)  # which is told where it is true
