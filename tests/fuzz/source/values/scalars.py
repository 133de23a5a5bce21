"""Generate sort elements, enum members, records and union values."""

from __future__ import annotations

from collections.abc import Iterable

from fuzz.source import expressions
from fuzz.source.access_paths import TextThunk, paths_to_type
from fuzz.source.draw import RandomSource
from fuzz.source.scope import Scope
from fuzz.source.values import comprehensions
from fuzz.source.values.strings import random_round_trip, render_member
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


def random_scalar(rng: RandomSource, scope: Scope, type_: Type) -> str:
    paths = paths_to_type(rng, scope, type_)
    match type_:
        case EnumType(members=members):
            productions: list[TextThunk] = [lambda: render_member(type_, rng.pick(members)), *paths]
            productions += [lambda: random_round_trip(rng, paths[0](), type_)] if paths else []
        case SortType():
            productions = (
                [*paths, *_sort_element_productions(rng, scope, type_)]
                if rng.one_in(4) or not paths
                else paths
            )
        case RecordType():
            productions = [lambda: random_record(rng, scope, type_), *paths[:4]]
            if scope.depth > 0 and len(type_.fields) > 1 and not is_tuple(type_.name):
                productions += [
                    lambda path=path: _random_replace_call(rng, scope, path(), type_)
                    for path in paths[:2]
                ]
        case UnionType(options):
            option = rng.pick(options)
            return expressions.random_expr(rng, scope, option)
        case _:
            message = f"{type_} has a strategy of its own"
            raise AssertionError(message)
    return rng.pick(productions)()


def _sort_element_productions(rng: RandomSource, scope: Scope, sort: SortType) -> list[TextThunk]:
    constant = next(each.text for each in scope.world.constants if each.type == sort)
    productions: list[TextThunk] = [lambda: constant]
    if scope.depth <= 0:
        return productions
    inner = scope.with_less_depth()
    if not sort.symmetric:
        extremum = rng.pick(("min", "max"))
        productions.append(lambda: f"{extremum}({sort.name})")

        def extreme() -> str:
            loop = comprehensions.random_clauses(rng, inner)
            element = expressions.random_expr(rng, loop.scope, sort)
            return f"{extremum}(({element} {loop.text}), default={constant})"

        productions.append(extreme)
    if not scope.total:

        def only() -> str:
            test = expressions.random_expr(rng, inner.with_vars(), BOOL)
            name = rng.fresh_name("only")
            condition = f"{name} == {constant} and {test}"
            only_one = f"{name} for {name} in {sort.name} if {condition}"
            return f"the(({only_one}), default={constant})"

        productions.append(only)
    return productions


def random_record(rng: RandomSource, scope: Scope, type_: RecordType) -> str:
    inner = scope.with_less_depth()
    values = [expressions.random_expr(rng, inner, part) for _, part in type_.fields]
    if rng.one_in(3) and not is_tuple(type_.name):
        values[-1] = f"{type_.fields[-1][0]}={values[-1]}"
    return render_record(type_, values)


def render_record(type_: RecordType, parts: Iterable[str]) -> str:
    """Render a record's constructor call, which is also its class pattern."""
    name = "" if is_tuple(type_.name) else type_.name
    return f"{name}({', '.join(parts)})"


def _random_replace_call(rng: RandomSource, scope: Scope, text: str, type_: RecordType) -> str:
    name, part = rng.pick(type_.fields)
    return f"{text}._replace({name}={expressions.random_expr(rng, scope.with_less_depth(), part)})"


def container_productions(scope: Scope, type_: Type) -> list[TextThunk]:
    """Return thunks for the containers in scope whose elements have this type."""
    productions: list[TextThunk] = []
    for var in scope.vars:
        match var.type:
            case SetType(element) | ListType(element) | MapType(key=element) if element == type_:
                productions.append(lambda var=var: var.text)
            case _:
                pass
    if isinstance(type_, SortType):
        productions.append(lambda: type_.name)
    return productions
