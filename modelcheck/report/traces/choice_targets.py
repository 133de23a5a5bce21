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
    visitor.body(function.body, _NO_TARGET)
    return visitor.targets


class _TargetVisitor:
    """Propagates assignment targets down to the `oneof` expressions."""

    def __init__(self) -> None:
        self.targets: dict[int, ChoiceTarget] = {}

    def body(self, body: Iterable[Stmt], returned: ChoiceTarget) -> None:
        """Visit statements whose return value flows to `returned`."""
        for each in body:
            match each:
                case Assign(place, value):
                    self.node(value, _target(place))
                    self.node(place, _NO_TARGET)
                case CallStmt(call, result):
                    self.node(call, _NO_TARGET if result is None else _target(result))
                case Return(value):
                    if value is not None:
                        self.node(value, returned)
                case If(test, then, otherwise):
                    self.node(test, _NO_TARGET)
                    self.body((*then, *otherwise), returned)
                case For(iterable=iterable, body=inner):
                    self.node(iterable, _NO_TARGET)
                    self.body(inner, returned)
                case _:
                    self._inside(each, _NO_TARGET)

    def node(self, node: Node, target: ChoiceTarget) -> None:
        """Visit an expression whose value flows to `target`."""
        match node:
            case OneOf(options):
                # A helper with several call sites may have conflicting targets.
                previous = self.targets.get(id(node), target)
                self.targets[id(node)] = target if previous == target else _NO_TARGET
                self.node(options, _NO_TARGET)
            case Convert(operand):
                self.node(operand, target)
            case Conditional(test, then, otherwise):
                self.node(test, _NO_TARGET)
                self.node(then, target)
                self.node(otherwise, target)
            case Call(function, arguments):
                self.body(function.body, target)
                for parameter, argument in zip(function.parameters, arguments, strict=True):
                    self.node(argument, (parameter.name, True))
            case _:
                self._inside(node, (target[0], False))

    def _inside(self, node: Node, target: ChoiceTarget) -> None:
        for each in children(node):
            self.node(each, target)


def _target(place: Place) -> ChoiceTarget:
    if isinstance(place, KeyPlace):
        return _target(place.base)[0], False
    return place.name, True
