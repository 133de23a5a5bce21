"""Generate access paths to a value of a given type: `self.grid[p].get(q, 0)`, `m.source`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeAlias

from fuzz.source import expressions
from fuzz.source.declarations import Var
from fuzz.source.draw import RandomSource
from fuzz.source.scope import Scope, is_assignable_within_bounds, is_ordered
from modelcheck.ir.types import (
    BOOL,
    INT,
    NONE,
    BagType,
    EnumType,
    IntType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
    is_mutable,
)

TextThunk: TypeAlias = Callable[[], str]

BASE = "@"
"""Placeholder for the base expression in the text of a path."""


def paths_to_type(rng: RandomSource, scope: Scope, wanted: Type) -> list[TextThunk]:
    """Return thunks for the paths that are valid in `scope` and have type `wanted`."""
    paths = _paths_from_variables(rng, scope, scope.vars, wanted)
    if (not paths and wanted != BOOL) or rng.one_in(6):
        paths += _paths_from_variables(rng, scope, scope.world.constants, wanted)
    return paths


def _paths_from_variables(
    rng: RandomSource, scope: Scope, variables: tuple[Var, ...], wanted: Type
) -> list[TextThunk]:
    paths: list[TextThunk] = []
    for var in variables:
        # A narrowed `var` must not be tested again inside the path.
        unnarrowed = scope.without_vars(var.text) if isinstance(var.type, UnionType) else scope
        paths += [
            lambda path=path, var=var: path().replace(BASE, var.text)
            for path in _paths_from(rng, unnarrowed, var, wanted, 2, is_place=True)
        ]
    return paths


def _paths_from(
    rng: RandomSource, scope: Scope, var: Var, wanted: Type, depth: int, *, is_place: bool
) -> Iterator[TextThunk]:
    if is_assignable_within_bounds(var.type, wanted):
        yield lambda: BASE
    if depth == 0 or scope.depth <= 0:
        return

    def default(type_: Type) -> str:
        return expressions.random_expr(rng, scope.with_less_depth().without_choices(), type_)

    match var.type:
        case RecordType(_, fields):
            for name, type_ in fields:
                part = Var("", type_)
                for path in _paths_from(rng, scope, part, wanted, depth - 1, is_place=is_place):
                    text = f"{BASE}[{name}]" if name.isdecimal() else f"{BASE}.{name}"
                    yield _compose(path, lambda text=text: text)
        case MapType(key, value):
            yield from _paths_through_map(rng, scope, var, key, value, wanted, depth)
        case ListType(element):
            direct = _compose_all(
                _paths_from(rng, scope, Var("", element), wanted, depth - 1, is_place=False),
                lambda: _random_list_item(rng, scope, element, default(element)),
            )
            yield from () if is_mutable(element) else direct
        case SetType(element) if is_ordered(element) and is_assignable_within_bounds(
            element, wanted
        ):
            extremum = rng.pick(("min", "max"))
            if not scope.total and rng.takes_risk():
                yield lambda: rng.pick((f"{extremum}({BASE})", f"the({BASE})"))
            yield lambda: f"{extremum}({BASE}, default={default(element)})"
        case SetType(element) if (
            is_assignable_within_bounds(element, wanted) and not scope.total and rng.takes_risk()
        ):
            yield lambda: f"the({BASE}, default={default(element)})"
        case BagType(element) if isinstance(wanted, IntType) and is_assignable_within_bounds(
            IntType(0, 2), wanted
        ):
            yield (
                lambda: f"{BASE}[{expressions.random_expr(rng, scope.with_less_depth(), element)}]"
            )
        case UnionType(options) if is_place and NONE in options and wanted != var.type:
            rest = [each for each in options if each != NONE]
            if len(rest) == 1 and depth == 2:  # not below another path
                paths = _paths_from(rng, scope, Var("", rest[0]), wanted, depth - 1, is_place=True)
                for path in paths:
                    yield (
                        lambda path=path: f"({path()} if {BASE} is not None else {default(wanted)})"
                    )
        case UnionType(options) if is_place and depth == 2:  # likewise
            for option in options:
                if not isinstance(option, RecordType | SortType | EnumType):
                    continue
                for path in _paths_from(rng, scope, Var("", option), wanted, 1, is_place=True):
                    yield (
                        lambda path=path, option=option: (
                            f"({path()} if isinstance({BASE}, "
                            f"{option.name}) else {default(wanted)})"
                        )
                    )
        case _:
            pass


def _paths_through_map(
    rng: RandomSource, scope: Scope, var: Var, key: Type, value: Type, wanted: Type, depth: int
) -> Iterator[TextThunk]:
    def random_key() -> str:
        return expressions.random_expr(rng, scope.with_less_depth(), key)

    def random_value() -> str:
        return expressions.random_expr(rng, scope.with_less_depth(), value)

    if var.total or not scope.total:
        looked_up = _compose_all(
            _paths_from(rng, scope, Var("", value), wanted, depth - 1, is_place=False),
            lambda: f"{BASE}[{random_key()}]",
        )
        yield from looked_up if var.total or rng.takes_risk() else ()
    if not var.total and is_assignable_within_bounds(UnionType((value, NONE)), wanted):
        yield lambda: f"{BASE}.get({random_key()})"
    if not var.total and is_assignable_within_bounds(value, wanted):
        yield lambda: f"{BASE}.get({random_key()}, {random_value()})"


def _random_list_item(rng: RandomSource, scope: Scope, element: Type, default: str) -> str:
    if not scope.total and rng.takes_risk():
        return f"{BASE}[{expressions.random_expr(rng, scope.with_less_depth(), INT)}]"
    if rng.one_in(4):
        item = Var(rng.fresh_name("x"), element)
        key = expressions.random_expr(
            rng, scope.with_less_depth().without_choices().with_vars(item), INT
        )
        extremum = rng.pick(("min", "max"))
        return f"{extremum}({BASE}, key=lambda {item.text}: {key}, default={default})"
    index = rng.pick(("0", "-1", "1"))
    if index == "1":
        return f"({BASE}[1] if len({BASE}) > 1 else {default})"
    return f"({BASE}[{index}] if len({BASE}) > 0 else {default})"


def _compose(path: TextThunk, first: TextThunk) -> TextThunk:
    return lambda: path().replace(BASE, first())


def _compose_all(paths: Iterator[TextThunk], first: TextThunk) -> Iterator[TextThunk]:
    for path in paths:
        yield _compose(path, first)
