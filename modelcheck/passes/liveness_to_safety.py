"""Reduce temporal claims to symmetric safety checks, which decide them on an acyclic graph.

    leads_to(p, q)            pending: p and not q       no step leads to: not p and not q
    leads_to(p, always(q))    pending: p and not q       no step leads from p to: not p
    eventually(q)             pending: not q             no step leads from q to: not q
    always(eventually(q))     pending: not q
    eventually(always(q))     pending: not q

Without a cycle, a fair behaviour ends by stuttering in a state that enables no fair step.  The
claim holds if no such state is pending, and no step escapes.
The header of `liveness/acyclic/` has the argument.

In `implies(premise, formula)`, a state is pending only if it also satisfies the premise's `p`.  The
last state decides the premise, provided that:

    always(p)                 no step leads from not p to: p
    eventually(p)             no step leads from p to: not p
    always(eventually(p))
    eventually(always(p))

A step that regains the `p` of `always(p)` could not cause a false `holds`.  But after one, the last
state shows neither a counterexample nor that the claim is more than vacuous.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial, reduce
from typing import Final, cast

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Expr, Quantifier
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.stmt import Function, Parameter, Return
from modelcheck.ir.temporal import (
    Formula,
    FormulaCall,
    Implies,
    Junction,
    QuantifiedFormula,
    StatePredicate,
    Temporal,
    TemporalOp,
    state_conditions,
)
from modelcheck.ir.traversal import free_names, map_parts
from modelcheck.passes.temporal_analysis import (
    abstract_free_variables,
    is_step_dependent,
    reads_state,
)
from modelcheck.source.frozen import frozen

_TRUE: Final = ex.Literal(True, ty.BOOL)
_FALSE: Final = ex.Literal(False, ty.BOOL)


@frozen
class Obligation:
    """One conjunct of a temporal claim, as conditions over the claim's parameters.

    `escapes` is about a step.  `antecedent` is the `p` of `leads_to` as written, and `triggered` is
    that condition with the quantifiers, guards and premises around it.
    """

    claim: Temporal
    antecedent: Expr
    triggered: Expr
    pending: Expr
    escapes: Expr
    lapses: Expr
    """Like `escapes`, for the parts of a step: if none lapses, the step keeps the premise."""
    has_premise: bool = False
    """Whether it has a temporal premise, which only a triggered terminal state shows to be met."""

    @property
    def is_unconditional(self) -> bool:
        """Whether it holds if the last state is not pending, even if a step escapes."""
        return self.antecedent is _TRUE and not self.has_premise

    def as_cover(self, condition: Expr) -> Claim:
        """Return the claim that one of the conditions is true for some binding."""
        name = f"{self.claim.name}.obligation"
        function = _predicate(name, self.claim.parameters, condition)
        return Claim(ClaimKind.COVER, function, over_steps=is_step_dependent(function))


class _NoRuleError(Exception):
    """A formula is not a conjunction of the forms that have a rule."""


def obligations(module: Module, names: Collection[str]) -> list[Obligation]:
    """Return the obligations of the named claims, in order.  A claim without a rule has none."""
    found: list[Obligation] = []
    for claim in module.temporal:
        if claim.name not in names or module.tracked is not None:
            continue
        conditions = (_predicate("", (), part) for part in state_conditions(claim.formula))
        if not any(map(is_step_dependent, conditions)):
            try:
                found += [*_split(claim, claim.formula, is_always=False)]
            except _NoRuleError:
                continue
    return found


def _split(claim: Temporal, formula: Formula, *, is_always: bool) -> Iterator[Obligation]:
    """Yield the conjuncts of a formula, which with `is_always` must hold at every position."""

    def within(inner: Formula, wrap: Callable[[Expr], Expr]) -> Iterator[Obligation]:
        for part in _split(claim, inner, is_always=is_always):
            triggered, pending, escapes = map(wrap, (part.triggered, part.pending, part.escapes))
            yield replace(
                part,
                triggered=triggered,
                pending=pending,
                escapes=escapes,
                lapses=wrap(part.lapses),
            )

    match formula:
        case Junction(Quantifier.ALL, parts) if parts:
            for part in parts:
                yield from _split(claim, part, is_always=is_always)
        case QuantifiedFormula(Quantifier.ALL, generators, inner):
            yield from within(inner, lambda condition: _for_some(condition, generators))
        case FormulaCall(of=inner):
            yield from within(inner, partial(_call, formula))
        case Implies(StatePredicate(guard), inner) if not reads_state(guard):
            yield from within(inner, lambda condition: _both(guard, condition))
        case TemporalOp(Quantifier.ALL, inner):
            yield from _split(claim, inner, is_always=True)
        case Implies(StatePredicate(antecedent), inner) if is_always:
            yield _response(claim, antecedent, inner)
        case Implies(premise, inner):
            is_met, escapes = _reduce_premise(premise)
            for part in _split(claim, inner, is_always=is_always):
                yield replace(
                    part,
                    triggered=_both(is_met, part.triggered),
                    pending=_both(is_met, part.pending),
                    escapes=ex.Or((escapes, part.escapes)),
                    lapses=ex.Or((escapes, part.lapses)),
                    has_premise=True,
                )
        case TemporalOp(Quantifier.ANY, StatePredicate(goal)) if not is_always:
            # If the goal could be lost again, a pending state would not be a counterexample.
            yield replace(_response(claim, _TRUE, formula), escapes=_step(goal, ex.Not(goal)))
        case _:
            yield replace(_response(claim, _TRUE, formula), escapes=_FALSE)


def _response(claim: Temporal, antecedent: Expr, consequent: Formula) -> Obligation:
    match consequent:
        case TemporalOp(Quantifier.ANY, StatePredicate(goal)):
            pending = _both(antecedent, ex.Not(goal))
            neither = ex.And((ex.Not(antecedent), ex.Not(goal)))
            escapes, lapses = _step(pending, neither), _step(ex.Not(neither), neither)
        case TemporalOp(Quantifier.ANY, TemporalOp(Quantifier.ALL, StatePredicate(goal))):
            pending = _both(antecedent, ex.Not(goal))
            escapes = lapses = _step(antecedent, ex.Not(antecedent))
        case _:
            raise _NoRuleError
    return Obligation(claim, antecedent, antecedent, pending, escapes, lapses)


def _reduce_premise(premise: Formula) -> tuple[Expr, Expr]:
    """Return the condition on the last state that decides a premise, and the steps that escape."""
    match premise:
        case TemporalOp(Quantifier.ALL, StatePredicate(condition)):
            return condition, _step(ex.Not(condition), condition)
        case TemporalOp(Quantifier.ANY, StatePredicate(condition)):
            return condition, _step(condition, ex.Not(condition))
        case TemporalOp(outer, TemporalOp(inner, StatePredicate(condition))) if outer is not inner:
            return condition, _FALSE
        case Junction(Quantifier.ALL, parts) if parts:
            conditions, steps = zip(*map(_reduce_premise, parts), strict=True)
            return reduce(_both, conditions), ex.Or((*steps, _FALSE))
        case FormulaCall(of=inner):
            condition, escapes = _reduce_premise(inner)
            return _call(premise, condition), _call(premise, escapes)
        case _:
            raise _NoRuleError


def _call(helper: FormulaCall, body: Expr) -> Expr:
    function = _predicate(helper.name, helper.parameters, body)
    return ex.Call(function, helper.arguments, False, ty.BOOL)


def _step(before: Expr, after: Expr) -> Expr:
    function = abstract_free_variables(before, free_names(before))
    arguments = tuple(ex.Local(parameter.name, parameter.type) for parameter in function.parameters)
    return ex.And((ex.Call(function, arguments, True, ty.BOOL), after))  # `old`


def _predicate(name: str, parameters: tuple[Parameter, ...], condition: Expr) -> Function:
    return Function(name, parameters, (Return(condition),), ty.BOOL)


# --- Connectives that do not short-circuit: a proposition that raises anywhere must be noticed.


def _both(one: Expr, other: Expr) -> Expr:
    return ex.Compare(ex.Relation.GT, _as_int(one), _as_int(ex.Not(other)))


def _for_some(condition: Expr, generators: tuple[ex.Generator, ...]) -> Expr:
    counts = ex.ListComprehension(
        _as_int(condition), generators, ty.IterableType(ty.INT, ordered=False)
    )
    return ex.Compare(ex.Relation.GT, ex.Sum(counts), ex.Literal(0, ty.INT))


def without_counting(condition: Expr) -> Expr:
    """Return a condition with these connectives in Boolean form, which a solver needs."""

    def visit(part: object) -> object:
        match part:
            case ex.Compare(
                ex.Relation.GT, ex.Conditional(one) as left, ex.Conditional(other) as right
            ) if (left, right) == (_as_int(one), _as_int(other)):
                part = ex.Compare(ex.Relation.GT, one, other)
            case ex.Compare(
                left=ex.Sum(ex.ListComprehension(ex.Conditional(body), generators))
            ) if part == _for_some(body, generators):
                part = ex.Quantified(Quantifier.ANY, body, generators)
            case _:
                pass
        return map_parts(part, visit)

    return cast("Expr", visit(condition))


def _as_int(condition: Expr) -> Expr:
    return ex.Conditional(condition, ex.Literal(1, ty.INT), ex.Literal(0, ty.INT), ty.INT)
