"""Generate expressions of any type from the variables and helpers in scope."""

from __future__ import annotations

from fuzz.source.access_paths import TextThunk, paths_to_type
from fuzz.source.draw import RandomSource
from fuzz.source.scope import Helper, Scope, is_assignable_within_bounds
from fuzz.source.values import collections, comprehensions, conditions, integers, scalars, subsets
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


def random_expr(rng: RandomSource, scope: Scope, type_: Type, *, fresh: bool = False) -> str:
    """Generate an expression of `type_`. If `fresh`, no mutable part of its value is aliased."""
    match type_:
        case NoneType():
            return "None"
        case SetType() | MapType() | ListType() | BagType():
            return collections.random_collection(rng, scope, type_, fresh=fresh)
        case UnionType(options) if any(map(is_mutable, options)):
            return random_expr(rng, scope, rng.pick(options), fresh=fresh)
        case _:
            return _random_immutable_expr(rng, scope, type_)


def _random_immutable_expr(rng: RandomSource, scope: Scope, type_: Type) -> str:
    if scope.depth > 0 and scope.chooses and rng.may_choose():
        return random_oneof(rng, scope.with_less_depth(), type_)
    paths = paths_to_type(rng, scope, type_)
    if paths and (scope.depth <= 0 or rng.one_in(2)):
        return rng.pick(paths)()
    if scope.depth > 0 and rng.one_in(7):
        return rng.pick(_generic_productions(rng, scope.with_less_depth(), type_))()
    match type_:
        case IntType(low, high):
            return integers.random_int_expr(rng, scope, low, high)
        case BoolType():
            return conditions.random_condition(rng, scope)
        case _:
            return scalars.random_scalar(rng, scope, type_)


def _generic_productions(rng: RandomSource, scope: Scope, type_: Type) -> list[TextThunk]:
    def call_helper(helper: Helper) -> str:
        return random_call(rng, scope, helper)

    productions: list[TextThunk] = [lambda: random_conditional(rng, scope, type_)]
    for helper in scope.helpers:
        if helper.result is None or not may_call(scope, helper):
            continue
        if is_assignable_within_bounds(helper.result, type_):
            productions += [lambda helper=helper: call_helper(helper)] * 3
        elif helper.result == INT and isinstance(type_, IntType):
            productions.append(
                lambda helper=helper: integers.force_into_bounds(rng, call_helper(helper), type_)
            )
    return productions


def may_call(scope: Scope, helper: Helper) -> bool:
    """Return whether `helper` may be called inside an expression."""
    if helper.has_effects or (scope.total and helper.may_raise):
        return False
    return scope.chooses or not helper.chooses


def random_conditional(rng: RandomSource, scope: Scope, type_: Type, *, fresh: bool = False) -> str:
    test = random_expr(rng, scope, BOOL)
    inner = scope.after_test(test)
    then, otherwise = (random_expr(rng, inner, type_, fresh=fresh) for _ in range(2))
    return f"({then} if {test} else {otherwise})"


def random_call(rng: RandomSource, scope: Scope, helper: Helper) -> str:
    arguments = ", ".join(random_expr(rng, scope, each) for each in helper.parameters)
    return f"{helper.text}({arguments})"


def random_oneof(rng: RandomSource, scope: Scope, type_: Type) -> str:
    """Generate a `oneof` over a few values of an immutable type."""
    deterministic = scope.without_choices()
    match type_:
        case BoolType() if rng.one_in(2):
            return "oneof([False, True])"
        case IntType(int(low), int(high)) if rng.one_in(2):
            return f"oneof(range({low}, {high + 1}))"
        case IntType(None, None):
            options = [
                integers.random_int_expr(rng, deterministic, 0, 3),
                integers.random_int_expr(rng, deterministic, 0, 3),
            ]
        case SetType(element, frozen=True) if rng.with_high_probability():
            return f"oneof({subsets.random_subsets_call(rng, deterministic, element)})"
        case _:
            if rng.one_in(4):
                loop = comprehensions.random_clauses(rng, deterministic)
                return f"oneof({{{random_expr(rng, loop.scope, type_)} {loop.text}}})"
            options = [random_expr(rng, deterministic, type_) for _ in range(2)]
            held = scalars.container_productions(deterministic, type_)
            if held:
                return f"oneof({rng.pick(held)()})"
    return f"oneof([{', '.join(options)}])"


def domain_name(type_: Type) -> str:
    """Return the name of a sort's or enum's class."""
    assert isinstance(type_, SortType | EnumType)
    return type_.name
