"""Generate expressions of any type from the variables and helpers in scope."""

from __future__ import annotations

from fuzz.source import collections, comprehensions, conditions, integers, scalars, subsets
from fuzz.source.access_paths import Way, reach
from fuzz.source.draw import Pen
from fuzz.source.scope import Helper, Scope, fits
from modelcheck.ir.types import (
    BOOL,
    INT,
    BagType,
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NoneType,
    SetType,
    SortType,
    Type,
    UnionType,
    is_mutable,
)


def expr(rng: Pen, scope: Scope, type_: Type, *, fresh: bool = False) -> str:
    """Generate an expression of `type_`. If `fresh`, no mutable part of its value is aliased."""
    match type_:
        case NoneType():
            return "None"
        case SetType() | MapType() | ListType() | BagType():
            return collections.collection(rng, scope, type_, fresh=fresh)
        case UnionType(options) if any(map(is_mutable, options)):
            return expr(rng, scope, rng.pick(options), fresh=fresh)
        case _:
            return _of_any(rng, scope, type_)


def _of_any(rng: Pen, scope: Scope, type_: Type) -> str:
    if scope.depth > 0 and scope.chooses and rng.may_choose():
        return choice(rng, scope.deeper(), type_)
    paths = reach(rng, scope, type_)
    if paths and (scope.depth <= 0 or rng.one_in(2)):
        return rng.pick(paths)()
    if scope.depth > 0 and rng.one_in(7):
        return rng.pick(_of_every_type(rng, scope.deeper(), type_))()
    match type_:
        case IntType(low, high):
            return integers.number(rng, scope, low, high)
        case BoolType():
            return conditions.condition(rng, scope)
        case _:
            return scalars.thing(rng, scope, type_)


def _of_every_type(rng: Pen, scope: Scope, type_: Type) -> list[Way]:
    def call_helper(helper: Helper) -> str:
        return call(rng, scope, helper)

    productions: list[Way] = [lambda: either(rng, scope, type_)]
    for helper in scope.helpers:
        if helper.result is None or not may_call(scope, helper):
            continue
        if fits(helper.result, type_):
            productions += [lambda helper=helper: call_helper(helper)] * 3
        elif helper.result == INT and isinstance(type_, IntType):
            productions.append(
                lambda helper=helper: integers.bounded(rng, call_helper(helper), type_)
            )
    return productions


def may_call(scope: Scope, helper: Helper) -> bool:
    """Return whether `helper` may be called inside an expression."""
    if helper.has_effects or (scope.total and helper.may_raise):
        return False
    return scope.chooses or not helper.chooses


def either(rng: Pen, scope: Scope, type_: Type, *, fresh: bool = False) -> str:
    test = expr(rng, scope, BOOL)
    inner = scope.after_test(test)
    then, otherwise = (expr(rng, inner, type_, fresh=fresh) for _ in range(2))
    return f"({then} if {test} else {otherwise})"


def call(rng: Pen, scope: Scope, helper: Helper) -> str:
    arguments = ", ".join(expr(rng, scope, each) for each in helper.parameters)
    return f"{helper.text}({arguments})"


def choice(rng: Pen, scope: Scope, type_: Type) -> str:
    """Generate a `oneof` over a few values of an immutable type."""
    deterministic = scope.without_choices()
    match type_:
        case BoolType() if rng.one_in(2):
            return "oneof([False, True])"
        case IntType(int(low), int(high)) if rng.one_in(2):
            return f"oneof(range({low}, {high + 1}))"
        case IntType(None, None):
            options = [
                integers.number(rng, deterministic, 0, 3),
                integers.number(rng, deterministic, 0, 3),
            ]
        case SetType(element, frozen=True) if rng.mostly():
            return f"oneof({subsets.subsets(rng, deterministic, element)})"
        case _:
            if rng.one_in(4):
                loop = comprehensions.rounds(rng, deterministic)
                return f"oneof({{{expr(rng, loop.scope, type_)} {loop.text}}})"
            options = [expr(rng, deterministic, type_) for _ in range(2)]
            held = scalars.held(deterministic, type_)
            if held:
                return f"oneof({rng.pick(held)()})"
    return f"oneof([{', '.join(options)}])"


def expr_domain(type_: Type) -> str:
    """Return the name of a sort's or enum's class."""
    assert isinstance(type_, SortType | EnumType)
    return type_.name
