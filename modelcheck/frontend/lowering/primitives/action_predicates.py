"""Lower the action predicates `happened` and `possible` (ENABLED in TLA+)."""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.frontend.errors.calls import UnsupportedCall
from modelcheck.frontend.errors.temporal import MisplacedActionPredicate, NotAnAction
from modelcheck.frontend.errors.typing import WrongArguments
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import signature_error
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.scope import FunctionKind, Scope
from modelcheck.frontend.lowering.resolution.annotation_evaluation import annotations_of
from modelcheck.frontend.lowering.resolution.source_lookup import annotation_spans, definition_of
from modelcheck.frontend.lowering.resolution.type_analysis import analyse_annotation
from modelcheck.ir.expr import Expr, Happened, Possible
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.types import Type
from modelcheck.lang.marks import MARK, Mark, Role
from modelcheck.source.spelling import did_you_mean

_MAX_ARGUMENTS: Final = 3
"""How many of an action's arguments the types of the words have."""


def lower_happened(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Give `happened()`, or `happened(self.action, first, ...)`.

    Raises: `LoweringError` where no step is looked at, or it is asked of something else.
    """
    del expected
    span = scope.span(node)
    if scope.old:
        where = f"`{scope.calls[-1].rpartition('.')[2]}`, called on `old(self)`"
        instead = "nothing is known of how that state came about: call it on `self`"
        raise LoweringError(MisplacedActionPredicate("happened", where, instead, span=span))
    if not scope.over_steps:
        where = scope.body.value
        instead = "ask it in a @step_invariant, a @cover, a @constraint, a @fair method, or a "
        instead += "condition of a @temporal claim, or in a helper of theirs"
        if scope.body is FunctionKind.HELPER:
            where = f"a helper that `{scope.calls[0].rpartition('.')[2]}` calls"
        elif scope.body in {FunctionKind.INIT, FunctionKind.STEP}:
            instead = "an action cannot tell what led to its state: keep that in a field"
        raise LoweringError(MisplacedActionPredicate("happened", where, instead, span=span))
    if not node.args and not node.keywords:
        return Happened(None, (), span=span)
    action, arguments = _resolve_action(node, "happened", scope)
    return Happened(action, arguments, span=span)


def lower_possible(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    """Give `possible(self.action, first, ...)`.

    Raises: `LoweringError` where it is asked of something else, or by an action.
    """
    del expected
    if scope.body in {FunctionKind.INIT, FunctionKind.STEP}:
        instead = "only claims may ask it: write what the other action requires"
        raise LoweringError(
            MisplacedActionPredicate("possible", scope.body.value, instead, span=scope.span(node))
        )
    action, arguments = _resolve_action(node, "possible", scope)
    return Possible(action, arguments, span=scope.span(node))


def _resolve_action(node: ast.Call, word: str, scope: Scope) -> tuple[str, tuple[Expr, ...]]:
    """Give the action by its name in the module, and its first arguments."""
    takes = f"{word}(self.action, ...)"
    if node.keywords or not 1 <= len(node.args) <= 1 + _MAX_ARGUMENTS:
        raise signature_error(node, scope, f"{takes}, with up to {_MAX_ARGUMENTS} of its arguments")
    named, *given = node.args
    span = scope.span(named)
    part = scope.instance_of(named.value) if isinstance(named, ast.Attribute) else None
    if part is None or not isinstance(named, ast.Attribute):
        advice = f"name it as `{takes}`, without calling it"
        raise LoweringError(NotAnAction(word, ast.unparse(named), advice, span=span))
    function = getattr(part.cls, named.attr, None)
    mark = getattr(function, MARK, None)
    if function is None or not isinstance(mark, Mark) or mark.role is not Role.ACTION:
        marks = {name: getattr(getattr(part.cls, name), MARK, None) for name in dir(part.cls)}
        known = [n for n, each in marks.items() if getattr(each, "role", None) is Role.ACTION]
        listed = ", ".join(f"`{each}`" for each in known) or "none"
        advice = did_you_mean(named.attr, known) or f"the actions are {listed}"
        raise LoweringError(NotAnAction(word, ast.unparse(named), advice, span=span))
    unit, definition = definition_of(function, scope.context, span, ast.unparse(named))
    names = [each.arg for each in definition.args.args[1:]]
    if len(given) > len(names):
        problem = f"`{ast.unparse(named)}` takes {len(names)} arguments, and is given {len(given)}"
        raise LoweringError(WrongArguments(problem, ", ".join(names), span=scope.span(node)))
    hints, spans = annotations_of(function, scope.context), annotation_spans(definition, unit)
    found: list[Expr] = []
    for name, each in zip(names, given, strict=False):
        if isinstance(each, ast.Starred) or name not in spans:
            raise LoweringError(UnsupportedCall(ast.unparse(node), span=scope.span(each)))
        type_ = analyse_annotation(
            hints[name], scope.context, spans[name], bounded=False, variables=part.variables
        )
        found.append(dispatch.lower_as(each, scope, erase_bounds(type_)))
    return part.path(named.attr), tuple(found)
