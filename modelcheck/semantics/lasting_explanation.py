"""Explain why a claim is false in a state by the parts that stay false in the later states.

`up and trusted` may be false now because of `up`, but for good only because of `trusted`.  The
claim is evaluated in all the states side by side: `envs[0]` is the state that is explained.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, TypeVar

from modelcheck.ir.expr import (
    And,
    Call,
    Expr,
    Let,
    Literal,
    Narrow,
    Not,
    Or,
    Quantified,
    Quantifier,
)
from modelcheck.ir.stmt import If, Return
from modelcheck.semantics.interpreter.expressions import evaluate, evaluate_bool, iterate
from modelcheck.semantics.interpreter.statements import Jump, callee_env, execute
from modelcheck.semantics.interpreter.transition_system import claim_env
from modelcheck.semantics.truth_explanation import (
    MAX_SHOWN_ELEMENTS,
    AllOperands,
    Branch,
    CallExplanation,
    ElementExplanation,
    Elements,
    Explanation,
    Fact,
    Witness,
    bound_values,
    explain_claim,
    explain_expr,
)

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from modelcheck.ir.module import Claim, Module
    from modelcheck.ir.stmt import Stmt
    from modelcheck.semantics.interpreter.environment import Env
    from modelcheck.semantics.trace import Binding, State

_T = TypeVar("_T")


def explain_lasting(
    module: Module, claim: Claim, binding: Binding, states: Sequence[State]
) -> tuple[Explanation, bool]:
    """Explain why `claim` is false in `states[0]`, and return whether that is so in all `states`.

    Requires: the claim is false in each of them.
    """
    explainer = _Explainer()
    envs = [claim_env(module, binding, each) for each in states]
    why = explainer.body(claim.function.body, envs, truth=False) if states[1:] else None
    if why is None:
        return explain_claim(module, claim, binding, states[0]), not states[1:]
    return why, explainer.is_lasting


def _each(function: Callable[[Env], _T], envs: Sequence[Env]) -> list[_T]:
    """Apply `function` where it has a value; return nothing if it has none in `envs[0]`."""
    results: list[_T] = []
    for env in envs:
        try:
            results.append(function(env))
        except Exception:  # noqa: BLE001  # without its guard, a part may not even be well typed
            if not results:
                break
    return results


def _stays(expr: Expr, envs: Sequence[Env], *, truth: bool) -> bool:
    return set(_each(lambda env: evaluate_bool(expr, env), envs)) == {truth}


class _Explainer:
    is_lasting = True
    """False once a part that stays as it is has been explained by what may change."""

    def first(self, parts: Sequence[Expr], envs: list[Env], *, truth: bool) -> Explanation | None:
        """Explain the first of `parts` that has the value `truth` throughout, if there is one."""
        expr = next((each for each in parts if _stays(each, envs, truth=truth)), None)
        if expr is None:
            return None
        why = self._by_parts(expr, envs, truth=truth)
        if why is None:
            why = explain_expr(expr, envs[0])
            self.is_lasting &= isinstance(why, Fact) and not isinstance(expr, And | Or)
        return why

    def _by_parts(self, expr: Expr, envs: list[Env], *, truth: bool) -> Explanation | None:
        match expr:
            case Not(operand) | Narrow(operand):
                return self.first([operand], envs, truth=truth != isinstance(expr, Not))
            case And(operands) | Or(operands) if truth == isinstance(expr, Or):
                return self.first(operands, envs, truth=truth)
            case And(operands) | Or(operands):
                parts = tuple(filter(None, (self.first([e], envs, truth=truth) for e in operands)))
                return AllOperands(expr, truth, parts) if len(parts) == len(operands) else None
            case Quantified():
                return self._quantifier(expr, envs, truth=truth)
            case Let(name, value, body):
                inner = _each(lambda env: env.with_local(name, evaluate(value, env)), envs)
                return self.first([body], inner, truth=truth)
            case Call(function=function, arguments=arguments):
                inner = _each(
                    lambda e: callee_env(expr, tuple(evaluate(x, e) for x in arguments), e), envs
                )
                why = self.body(function.body, inner, truth=truth)
                values = ((each.name, inner[0].locals[each.name]) for each in function.parameters)
                return why and CallExplanation(expr, truth, tuple(values), why)
            case _:
                return None

    def _quantifier(self, expr: Quantified, envs: list[Env], *, truth: bool) -> Explanation | None:
        loop, *others = expr.generators
        body = replace(expr, generators=tuple(others)) if others else expr.body
        scopes = _each(
            lambda env: {
                each: env.with_loop_targets(loop.targets, each, unpack=loop.unpack)
                for each in iterate(loop.iterable, env)
            },
            envs,
        )
        has_witness = truth == (expr.quantifier is Quantifier.ANY)
        elements: list[ElementExplanation] = []
        for element, env in scopes[0].items():
            inner = [each[element] for each in scopes if element in each]
            names = bound_values(loop.targets, env)
            if not has_witness:
                why = self.first(loop.conditions, inner, truth=False)
                if why := why or self.first([body], inner, truth=truth):
                    elements.append(ElementExplanation(names, why))
            elif (
                len(inner) == len(scopes)
                and all(_stays(each, inner, truth=True) for each in loop.conditions)
                and (why := self.first([body], inner, truth=truth))
            ):
                return Witness(expr, truth, names, why)
        if has_witness or len(elements) < len({element for each in scopes for element in each}):
            return None
        shown = tuple(elements[:MAX_SHOWN_ELEMENTS])
        return Elements(expr, truth, shown, len(elements) - len(shown))

    def body(self, body: Sequence[Stmt], envs: list[Env], *, truth: bool) -> Explanation | None:
        """Explain a function that has only assignments and guards before its last `return`."""
        tests: list[Explanation] = []
        for statement in body:
            match statement:
                case Return(value) if value is not None and not isinstance(value, Literal):
                    why = self.first([value], envs, truth=truth)
                    return Branch(value, truth, tuple(tests), why) if why and tests else why
                case If(test, (Return(Literal(result) as value),), ()):
                    why = self.first([test], envs, truth=result is truth)
                    tests += [why] if why else []
                    if why and result is truth:
                        return Branch(value, truth, tuple(tests), None)
                case _:
                    ends = _each(partial(execute, (statement,)), envs)
                    envs = [env for env, end in ends if end is Jump.NONE]
                    if not envs or len(envs) < len(ends):
                        break
        return None
