"""Effect analysis: the write set of a body and its possible early exits."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.expr import Call, Literal
from modelcheck.ir.stmt import (
    Assign,
    Break,
    CallStmt,
    Continue,
    Fail,
    FieldPlace,
    For,
    If,
    KeyPlace,
    LocalPlace,
    Place,
    Require,
    Return,
    Stmt,
)
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations.joins import unbounded_join
from modelcheck.ir.types import NONE

if TYPE_CHECKING:
    from modelcheck.ir.stmt import Function
    from modelcheck.ir.types import Type


@dataclass(frozen=True)
class Effects:
    """What a body writes, in source order, and how it may exit early.

    `breaks` and `returns` describe the body itself, not its nested loops and helpers.
    """

    fields: Mapping[str, Type]
    locals: Mapping[str, Type]
    guards: bool = False
    fails: tuple[str, ...] = ()
    breaks: bool = False
    returns: Type | None = None
    """The type of the returned values (`NONE` for a bare `return`); `None` if it never returns."""
    returned: Literal | None = None
    """The return value, if it is always the same literal."""

    def then(self, other: Effects) -> Effects:
        """Return the effects of this body followed by `other`."""
        return Effects(
            {**self.fields, **other.fields},
            {**self.locals, **other.locals},
            guards=self.guards or other.guards,
            fails=tuple(dict.fromkeys((*self.fails, *other.fails))),
            breaks=self.breaks or other.breaks,
            returns=_join_types(self.returns, other.returns),
            returned=_common_return_literal(self, other),
        )


NO_EFFECTS = Effects({}, {})


def effects(body: Iterable[Stmt]) -> Effects:
    """Return the write set and early exits of `body`."""
    total = NO_EFFECTS
    for statement in body:
        total = total.then(_effects(statement))
    return total


def may_disable_or_fail(function: Function) -> bool:
    """Return whether the function, or a transitive callee, contains a guard or `fail`."""
    for statement in function.body:
        for node in walk(statement):
            if isinstance(node, Require | Fail):
                return True
            if isinstance(node, Call) and may_disable_or_fail(node.function):
                return True
    return False


def never_falls_through(body: tuple[Stmt, ...]) -> bool:
    """Return whether control syntactically cannot reach the end of `body`."""
    if not body:
        return False
    match body[-1]:
        case Return() | Break() | Continue() | Fail():
            return True
        case If(_, then, otherwise):
            return never_falls_through(then) and never_falls_through(otherwise)
        case _:
            return False


def _effects(statement: Stmt) -> Effects:
    match statement:
        case Assign(place, value):
            return _called(value).then(_written(place))
        case Require(test):
            return Effects({}, {}, guards=True).then(_called(test))
        case Fail(why):
            return Effects({}, {}, fails=(why,))
        case If(_, then, otherwise):
            return effects(then).then(effects(otherwise))
        case For(targets, _, iterable, body):
            inner = effects(body)
            written = {**dict.fromkeys(targets, iterable.type), **inner.locals}
            return Effects(
                inner.fields,
                written,
                guards=inner.guards,
                fails=inner.fails,
                returns=inner.returns,
                returned=inner.returned,
            )
        case Break():
            return Effects({}, {}, breaks=True)
        case Continue():
            return NO_EFFECTS
        case Return(value):
            if value is None:
                return Effects({}, {}, returns=NONE, returned=Literal(None, NONE))
            literal = value if isinstance(value, Literal) else None
            own = Effects({}, {}, returns=value.type, returned=literal)
            return _called(value).then(own)
        case CallStmt(call, place):
            callee_effects = _of_helper(call.function)
            return callee_effects if place is None else callee_effects.then(_written(place))
        case _:
            assert_never(statement)


def _called(value: object) -> Effects:
    """Return the callee's effects if `value` calls a helper that may disable or fail."""
    return (
        _of_helper(value.function)
        if isinstance(value, Call) and may_disable_or_fail(value.function)
        else NO_EFFECTS
    )


def _of_helper(function: Function) -> Effects:
    callee_effects = effects(function.body)
    return Effects(
        callee_effects.fields, {}, guards=callee_effects.guards, fails=callee_effects.fails
    )


def _common_return_literal(first: Effects, second: Effects) -> Literal | None:
    if first.returns is None or second.returns is None:
        return first.returned or second.returned
    return first.returned if first.returned == second.returned else None


def _join_types(left: Type | None, right: Type | None) -> Type | None:
    return left or right if left is None or right is None else unbounded_join(left, right)


def _written(place: Place) -> Effects:
    match place:
        case FieldPlace(name, type_):
            return Effects({name: type_}, {})
        case LocalPlace(name, type_):
            return Effects({}, {name: type_})
        case KeyPlace(base):
            return _written(base)
        case _:
            assert_never(place)
