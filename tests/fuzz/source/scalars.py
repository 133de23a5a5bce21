"""Generate sort elements, enum members, records and union values."""

from __future__ import annotations

from collections.abc import Iterable

from fuzz.source import comprehensions, expressions
from fuzz.source.access_paths import Way, reach
from fuzz.source.draw import Pen
from fuzz.source.scope import Scope
from modelcheck.ir.types import (
    BOOL,
    EnumType,
    ListType,
    MapType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
)
from modelcheck.ir.values import is_tuple


def thing(rng: Pen, scope: Scope, type_: Type) -> str:
    paths = reach(rng, scope, type_)
    match type_:
        case EnumType(name, members):
            productions: list[Way] = [lambda: f"{name}.{rng.pick(members)}", *paths]
        case SortType():
            productions = (
                [*paths, *_elements(rng, scope, type_)] if rng.one_in(4) or not paths else paths
            )
        case RecordType():
            productions = [lambda: record(rng, scope, type_), *paths[:4]]
            if scope.depth > 0 and len(type_.fields) > 1 and not is_tuple(type_.name):
                productions += [
                    lambda path=path: _replaced(rng, scope, path(), type_) for path in paths[:2]
                ]
        case UnionType(options):
            option = rng.pick(options)
            return expressions.expr(rng, scope, option)
        case _:
            message = f"{type_} has a strategy of its own"
            raise AssertionError(message)
    return rng.pick(productions)()


def _elements(rng: Pen, scope: Scope, sort: SortType) -> list[Way]:
    constant = next(each.text for each in scope.world.constants if each.type == sort)
    productions: list[Way] = [lambda: constant]
    if scope.depth <= 0:
        return productions
    inner = scope.deeper()
    if not sort.symmetric:
        extremum = rng.pick(("min", "max"))
        productions.append(lambda: f"{extremum}({sort.name})")

        def extreme() -> str:
            loop = comprehensions.rounds(rng, inner)
            element = expressions.expr(rng, loop.scope, sort)
            return f"{extremum}(({element} {loop.text}), default={constant})"

        productions.append(extreme)
    if not scope.total:

        def only() -> str:
            test = expressions.expr(rng, inner.with_vars(), BOOL)
            name = rng.fresh("only")
            condition = f"{name} == {constant} and {test}"
            only_one = f"{name} for {name} in {sort.name} if {condition}"
            return f"the(({only_one}), default={constant})"

        productions.append(only)
    return productions


def record(rng: Pen, scope: Scope, type_: RecordType) -> str:
    inner = scope.deeper()
    values = [expressions.expr(rng, inner, part) for _, part in type_.fields]
    if rng.one_in(3) and not is_tuple(type_.name):
        values[-1] = f"{type_.fields[-1][0]}={values[-1]}"
    return called(type_, values)


def called(type_: RecordType, parts: Iterable[str]) -> str:
    """Render a record's constructor call, which is also its class pattern."""
    name = "" if is_tuple(type_.name) else type_.name
    return f"{name}({', '.join(parts)})"


def _replaced(rng: Pen, scope: Scope, text: str, type_: RecordType) -> str:
    name, part = rng.pick(type_.fields)
    return f"{text}._replace({name}={expressions.expr(rng, scope.deeper(), part)})"


def held(scope: Scope, type_: Type) -> list[Way]:
    """Return thunks for the containers in scope whose elements have this type."""
    productions: list[Way] = []
    for var in scope.vars:
        match var.type:
            case SetType(element) | ListType(element) | MapType(key=element) if element == type_:
                productions.append(lambda var=var: var.text)
            case _:
                pass
    if isinstance(type_, SortType):
        productions.append(lambda: type_.name)
    return productions
