"""Detect component calls that violate the callee's precondition in every state.

    def send(self, source: P, target: P, message: M) -> None:
        if source == target:
            fail("a process sends to itself")

Leading statements of this form are a request's precondition. Violating it is normally an evaluation
error found by the search; a call that always violates it is reported statically.
"""

from __future__ import annotations

from collections.abc import Mapping

from modelcheck.ir.expr import Compare, Expr, Local, Membership, Relation, SetLiteral
from modelcheck.ir.stmt import Fail, Function, If
from modelcheck.passes.expr_properties import is_nondeterministic


def violated_precondition(request: Function, arguments: tuple[Expr, ...]) -> str | None:
    """Return the failure message if this call provably always fails, else `None`.

    Requires: one argument per parameter.
    """
    names = (each.name for each in request.parameters)
    values = dict(zip(names, arguments, strict=True))
    for statement in request.body:
        match statement:
            case If(test, (Fail(message),), ()):
                if _is_always_true(test, values):
                    return message
            case _:
                break
    return None


def _is_always_true(test: Expr, values: Mapping[str, Expr]) -> bool:
    match test:
        case Compare(Relation.EQ, Local(name), Local(other)):
            return _is_same_value(values[name], values[other])
        case Membership(Local(name), Local(container)):
            literal = values[container]
            return isinstance(literal, SetLiteral) and any(
                _is_same_value(values[name], each) for each in literal.elements
            )
        case _:
            return False


def _is_same_value(left: Expr, right: Expr) -> bool:
    """Return whether two expressions are structurally equal and deterministic."""
    return left == right and not is_nondeterministic(left)
