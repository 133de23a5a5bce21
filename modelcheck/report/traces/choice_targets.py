"""Static analysis: find the assignment target of each `oneof` in a function.

In `value = oneof(range(5))` the choice is the whole of `value`; in `votes = {p: oneof(Vote) for p
in P}` each choice is a part of `votes`.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.ir.expr import Call, Conditional, Convert, OneOf
from modelcheck.ir.stmt import Assign, CallStmt, For, If, KeyPlace, Return
from modelcheck.ir.traversal import Node, children

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from modelcheck.ir.stmt import Function, Place, Stmt

ChoiceTarget: TypeAlias = tuple[str | None, bool]
"""The field, local or parameter that receives a choice, and whether that is its whole value."""

_NO_TARGET: Final[ChoiceTarget] = (None, False)


def choice_targets(function: Function) -> Mapping[int, ChoiceTarget]:
    """Map the `id` of each `oneof` in `function` and its helpers to its target."""
    visitor = _TargetVisitor()
    visitor.visit_body(function.body, _NO_TARGET)
    return visitor.targets


class _TargetVisitor:
    """Propagates assignment targets down to the `oneof` expressions."""

    def __init__(self) -> None:
        self.targets: dict[int, ChoiceTarget] = {}

    def visit_body(self, body: Iterable[Stmt], returned: ChoiceTarget) -> None:
        """Visit statements whose return value flows to `returned`."""
        for each in body:
            match each:
                case Assign(place, value):
                    self.visit_expr(value, _assignment_target(place))
                    self.visit_expr(place, _NO_TARGET)
                case CallStmt(call, result):
                    self.visit_expr(
                        call, _NO_TARGET if result is None else _assignment_target(result)
                    )
                case Return(value):
                    if value is not None:
                        self.visit_expr(value, returned)
                case If(test, then, otherwise):
                    self.visit_expr(test, _NO_TARGET)
                    self.visit_body((*then, *otherwise), returned)
                case For(iterable=iterable, body=inner):
                    self.visit_expr(iterable, _NO_TARGET)
                    self.visit_body(inner, returned)
                case _:
                    self._visit_children(each, _NO_TARGET)

    def visit_expr(self, node: Node, target: ChoiceTarget) -> None:
        """Visit an expression whose value flows to `target`."""
        match node:
            case OneOf(options):
                # A helper with several call sites may have conflicting targets.
                previous = self.targets.get(id(node), target)
                self.targets[id(node)] = target if previous == target else _NO_TARGET
                self.visit_expr(options, _NO_TARGET)
            case Convert(operand):
                self.visit_expr(operand, target)
            case Conditional(test, then, otherwise):
                self.visit_expr(test, _NO_TARGET)
                self.visit_expr(then, target)
                self.visit_expr(otherwise, target)
            case Call(function, arguments):
                self.visit_body(function.body, target)
                for parameter, argument in zip(function.parameters, arguments, strict=True):
                    self.visit_expr(argument, (parameter.name, True))
            case _:
                self._visit_children(node, (target[0], False))

    def _visit_children(self, node: Node, target: ChoiceTarget) -> None:
        for each in children(node):
            self.visit_expr(each, target)


def _assignment_target(place: Place) -> ChoiceTarget:
    if isinstance(place, KeyPlace):
        return _assignment_target(place.base)[0], False
    return place.name, True
