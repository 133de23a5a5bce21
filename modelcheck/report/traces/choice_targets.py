"""Static analysis: find the assignment target of each `oneof` in a function.

`value = oneof(range(5))` is all of `value`; in `votes = {p: oneof(Vote) for p in P}` there are
several for `votes`.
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
"""The field, local or parameter that a choice is given to, and whether it is all that this gets."""

_NO_TARGET: Final[ChoiceTarget] = (None, False)


def choice_targets(function: Function) -> Mapping[int, ChoiceTarget]:
    """Give what each choice in a body and its helpers is given to, by the `id` of the choice."""
    read = _TargetVisitor()
    read.body(function.body, _NO_TARGET)
    return read.targets


class _TargetVisitor:
    """Goes through bodies, and notes where the values of expressions go."""

    def __init__(self) -> None:
        self.targets: dict[int, ChoiceTarget] = {}

    def body(self, body: Iterable[Stmt], returned: ChoiceTarget) -> None:
        """Read statements; what they return goes to `returned`."""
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
        """Read an expression whose value goes to `target`."""
        match node:
            case OneOf(options):
                # A helper that several statements call gives to several names.
                known = self.targets.get(id(node), target)
                self.targets[id(node)] = target if known == target else _NO_TARGET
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
