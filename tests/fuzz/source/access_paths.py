"""Generate access paths to a value of a given type: `self.grid[p].get(q, 0)`, `m.source`."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import TypeAlias

from fuzz.source import expressions
from fuzz.source.declarations import Var
from fuzz.source.draw import Pen
from fuzz.source.scope import Scope, fits, is_ordered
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

Way: TypeAlias = Callable[[], str]

HERE = "@"
"""Placeholder for the base expression in the text of a path."""


def reach(rng: Pen, scope: Scope, wanted: Type) -> list[Way]:
    """Return thunks for the paths that are valid in `scope` and have type `wanted`."""
    paths = _from_all(rng, scope, scope.vars, wanted)
    if (not paths and wanted != BOOL) or rng.one_in(6):
        paths += _from_all(rng, scope, scope.world.constants, wanted)
    return paths


def _from_all(rng: Pen, scope: Scope, variables: tuple[Var, ...], wanted: Type) -> list[Way]:
    paths: list[Way] = []
    for var in variables:
        # A narrowed `var` must not be tested again inside the path.
        unnarrowed = scope.dropping(var.text) if isinstance(var.type, UnionType) else scope
        paths += [
            lambda path=path, var=var: path().replace(HERE, var.text)
            for path in _from(rng, unnarrowed, var, wanted, 2, is_place=True)
        ]
    return paths


def _from(
    rng: Pen, scope: Scope, var: Var, wanted: Type, depth: int, *, is_place: bool
) -> Iterator[Way]:
    if fits(var.type, wanted):
        yield lambda: HERE
    if depth == 0 or scope.depth <= 0:
        return

    def default(type_: Type) -> str:
        return expressions.expr(rng, scope.deeper().without_choices(), type_)

    match var.type:
        case RecordType(_, fields):
            for name, type_ in fields:
                part = Var("", type_)
                for path in _from(rng, scope, part, wanted, depth - 1, is_place=is_place):
                    text = f"{HERE}[{name}]" if name.isdecimal() else f"{HERE}.{name}"
                    yield _after(path, lambda text=text: text)
        case MapType(key, value):
            yield from _of_map(rng, scope, var, key, value, wanted, depth)
        case ListType(element):
            direct = _after_all(
                _from(rng, scope, Var("", element), wanted, depth - 1, is_place=False),
                lambda: _item(rng, scope, element, default(element)),
            )
            yield from () if is_mutable(element) else direct
        case SetType(element) if is_ordered(element) and fits(element, wanted):
            extremum = rng.pick(("min", "max"))
            if not scope.total and rng.slips():
                yield lambda: rng.pick((f"{extremum}({HERE})", f"the({HERE})"))
            yield lambda: f"{extremum}({HERE}, default={default(element)})"
        case SetType(element) if fits(element, wanted) and not scope.total and rng.slips():
            yield lambda: f"the({HERE}, default={default(element)})"
        case BagType(element) if isinstance(wanted, IntType) and fits(IntType(0, 2), wanted):
            yield lambda: f"{HERE}[{expressions.expr(rng, scope.deeper(), element)}]"
        case UnionType(options) if is_place and NONE in options and wanted != var.type:
            rest = [each for each in options if each != NONE]
            if len(rest) == 1 and depth == 2:  # not below another path
                paths = _from(rng, scope, Var("", rest[0]), wanted, depth - 1, is_place=True)
                for path in paths:
                    yield (
                        lambda path=path: f"({path()} if {HERE} is not None else {default(wanted)})"
                    )
        case UnionType(options) if is_place and depth == 2:  # likewise
            for option in options:
                if not isinstance(option, RecordType | SortType | EnumType):
                    continue
                for path in _from(rng, scope, Var("", option), wanted, 1, is_place=True):
                    yield (
                        lambda path=path, option=option: (
                            f"({path()} if isinstance({HERE}, "
                            f"{option.name}) else {default(wanted)})"
                        )
                    )
        case _:
            pass


def _of_map(
    rng: Pen, scope: Scope, var: Var, key: Type, value: Type, wanted: Type, depth: int
) -> Iterator[Way]:
    def random_key() -> str:
        return expressions.expr(rng, scope.deeper(), key)

    def random_value() -> str:
        return expressions.expr(rng, scope.deeper(), value)

    if var.total or not scope.total:
        looked_up = _after_all(
            _from(rng, scope, Var("", value), wanted, depth - 1, is_place=False),
            lambda: f"{HERE}[{random_key()}]",
        )
        yield from looked_up if var.total or rng.slips() else ()
    if not var.total and fits(UnionType((value, NONE)), wanted):
        yield lambda: f"{HERE}.get({random_key()})"
    if not var.total and fits(value, wanted):
        yield lambda: f"{HERE}.get({random_key()}, {random_value()})"


def _item(rng: Pen, scope: Scope, element: Type, default: str) -> str:
    if not scope.total and rng.slips():
        return f"{HERE}[{expressions.expr(rng, scope.deeper(), INT)}]"
    if rng.one_in(4):
        item = Var(rng.fresh("x"), element)
        key = expressions.expr(rng, scope.deeper().without_choices().with_vars(item), INT)
        extremum = rng.pick(("min", "max"))
        return f"{extremum}({HERE}, key=lambda {item.text}: {key}, default={default})"
    index = rng.pick(("0", "-1", "1"))
    if index == "1":
        return f"({HERE}[1] if len({HERE}) > 1 else {default})"
    return f"({HERE}[{index}] if len({HERE}) > 0 else {default})"


def _after(path: Way, first: Way) -> Way:
    return lambda: path().replace(HERE, first())


def _after_all(paths: Iterator[Way], first: Way) -> Iterator[Way]:
    for path in paths:
        yield _after(path, first)
