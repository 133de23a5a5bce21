"""Check the arity, keywords and evaluation order of arguments to builtins."""

from __future__ import annotations

import ast
from collections.abc import Mapping

from modelcheck.frontend.errors.calls import InvalidBuiltinArguments
from modelcheck.frontend.errors.typing import WrongArguments
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import is_nondeterministic
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.ir.expr import Expr


def match_arguments(
    node: ast.Call,
    scope: Scope,
    takes: str,
    *,
    least: int,
    most: int | None = None,
    named: tuple[str, ...] = (),
) -> tuple[list[ast.expr], dict[str, ast.expr]]:
    """Give the positional and the named arguments of a call.

    `takes` is how a right call reads, such as `len(x)`; `most` is `least` unless given.
    Raises: `LoweringError` with MC159 when there are too few, too many, or ones of other names.
    """
    names = {each.arg: each.value for each in node.keywords if each.arg is not None}
    count = len(node.args)
    if not least <= count <= (least if most is None else most) or not names.keys() <= set(named):
        raise signature_error(node, scope, takes)
    return node.args, names


def check_evaluation_order(
    node: ast.Call, scope: Scope, written: Mapping[str, ast.expr], lowered: Mapping[str, Expr]
) -> None:
    """Make sure that choices are made in the order in which CPython makes them: as written.

    `written` has the arguments as they are given, `lowered` those and others as they are taken.
    Raises: `LoweringError` with MC219 when one of them chooses, and the two orders differ.
    """
    taken = [name for name in lowered if name in written]
    if list(written) != taken and any(is_nondeterministic(lowered[name]) for name in taken):
        problem = "`oneof` stands in arguments that are not in their order"
        raise LoweringError(WrongArguments(problem, ", ".join(lowered), span=scope.span(node)))


def signature_error(node: ast.Call, scope: Scope, takes: str) -> LoweringError:
    """Give the finding that a call is not of the form `takes`.

    `takes` may have several forms, `a or b`, and say more after a comma: `a, with a list`.
    """
    forms, comma, more = takes.partition(", with")
    quoted = " or ".join(f"`{form}`" for form in forms.split(" or "))
    text = f"{quoted}{comma}{more}"
    return LoweringError(
        InvalidBuiltinArguments(ast.unparse(node.func), text, span=scope.span(node))
    )


def require_deterministic(operand: Expr, node: ast.Call, scope: Scope) -> Expr:
    """Give an operand that is looked at more than once.

    Raises: `LoweringError` with MC159 if there is a choice in it, which is made once.
    """
    if is_nondeterministic(operand):
        takes = f"{ast.unparse(node.func)}(...), with what was chosen in a line before"
        raise signature_error(node, scope, takes)
    return operand


def has_one_parameter(given: ast.arguments) -> bool:
    """Tell whether a lambda has one plain parameter."""
    others = given.posonlyargs or given.kwonlyargs or given.vararg or given.kwarg or given.defaults
    return len(given.args) == 1 and not others
