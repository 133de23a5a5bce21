"""Generate set, dict, `Map`, list and `Counter` expressions."""

from __future__ import annotations

from dataclasses import replace
from typing import TypeAlias

from fuzz.source import expressions
from fuzz.source.access_paths import TextThunk, paths_to_type
from fuzz.source.declarations import Var
from fuzz.source.draw import RandomSource
from fuzz.source.scope import Scope, is_ordered
from fuzz.source.values import comprehensions, subsets
from modelcheck.ir.types import (
    BOOL,
    INT,
    BagType,
    ListType,
    MapType,
    SetType,
    SortType,
    Type,
    UnionType,
    is_mutable,
)

Collection: TypeAlias = SetType | MapType | ListType | BagType


def random_collection(
    rng: RandomSource, scope: Scope, type_: Collection, *, fresh: bool = False
) -> str:
    """Generate a collection of `type_`. If `fresh`, no part of it is aliased."""
    paths = paths_to_type(rng, scope, type_)
    if paths and rng.one_in(3):
        text = rng.pick(paths)()
        return deep_copy_expr(rng, text, type_) if fresh and is_mutable(type_) else text
    match type_:
        case SetType():
            productions = _set_productions(rng, scope, type_)
        case MapType():
            productions = _map_productions(rng, scope, type_, fresh=fresh)
        case ListType():
            productions = _list_productions(rng, scope, type_, fresh=fresh)
        case BagType():
            productions = _bag_productions(rng, scope, type_)
    if scope.depth <= 0:
        return productions[0]()
    if not isinstance(type_, SetType | ListType) or not isinstance(type_.element, UnionType):
        # A literal's element type is inferred, so the two branches could be incompatible.
        productions.append(
            lambda: expressions.random_conditional(rng, scope.with_less_depth(), type_, fresh=fresh)
        )
    for helper in scope.helpers:
        if helper.result == type_ and expressions.may_call(scope, helper):
            productions += [
                lambda helper=helper: expressions.random_call(rng, scope.with_less_depth(), helper)
            ] * 2
    return rng.pick(productions)()


def deep_copy_expr(rng: RandomSource, text: str, type_: Type) -> str:
    """Return an expression that deep-copies `text`."""
    match type_:
        case SetType():
            return rng.pick((f"{text}.copy()", f"set({text})"))
        case BagType():
            return rng.pick((f"{text}.copy()", f"Counter({text})"))
        case ListType(element) if is_mutable(element):
            name = rng.fresh_name("x")
            return f"[{deep_copy_expr(rng, name, element)} for {name} in {text}]"
        case ListType():
            return rng.pick((f"{text}.copy()", f"list({text})", f"{text}[:]"))
        case MapType(_, value) if is_mutable(value):
            key, name = rng.fresh_name("k"), rng.fresh_name("x")
            return (
                f"{{{key}: {deep_copy_expr(rng, name, value)} for {key}, {name} in {text}.items()}}"
            )
        case _:
            return rng.pick((f"{text}.copy()", f"dict({text})"))


def _random_elements(rng: RandomSource, scope: Scope, element: Type, most: int) -> list[str]:
    inner = scope.with_less_depth()
    return [
        expressions.random_expr(rng, inner, element, fresh=True) for _ in range(rng.number(0, most))
    ]


def _set_productions(rng: RandomSource, scope: Scope, type_: SetType) -> list[TextThunk]:
    inner = scope.with_less_depth()
    element = type_.element
    word = "frozenset" if type_.frozen else "set"

    def literal() -> str:
        items = ", ".join(_random_elements(rng, scope, element, 2))
        if type_.frozen:
            return f"frozenset({{{items}}})" if items else "frozenset()"
        return f"{{{items}}}" if items else "set()"

    def comprehension() -> str:
        loop = comprehensions.random_clauses(rng, inner)
        text = f"{{{expressions.random_expr(rng, loop.scope, element)} {loop.text}}}"
        return f"frozenset({text[1:-1]})" if type_.frozen else text

    def operation() -> str:
        sign = rng.pick(("|", "&", "-", "^"))
        left = expressions.random_expr(rng, inner, type_)
        right_type = replace(type_, frozen=rng.one_in(2)) if rng.one_in(4) else type_
        return f"({left} {sign} {expressions.random_expr(rng, inner, right_type)})"

    def method() -> str:
        held = [each for each in inner.vars if each.type == type_]
        if not held:
            return comprehension()
        word = rng.pick(("union", "intersection", "difference", "symmetric_difference"))
        kind: Type = type_ if rng.one_in(2) else ListType(element, 2)
        return f"{rng.pick(held).text}.{word}({expressions.random_expr(rng, inner, kind)})"

    def converted() -> str:
        if isinstance(element, SortType) and rng.one_in(2):
            return f"{word}({element.name})"
        return f"{word}({expressions.random_expr(rng, inner, ListType(element, 2))})"

    def chosen() -> str:
        if not (scope.chooses and rng.may_choose()):
            return comprehension()
        text = f"oneof({subsets.random_subsets_call(rng, inner, element)})"
        return text if type_.frozen else f"set({text})"

    def from_variable() -> str:
        held = comprehensions.collections_in_scope(inner, element)
        return f"{word}({rng.pick(held)})" if held else literal()

    return [literal, comprehension, operation, method, converted, chosen, from_variable]


def _map_productions(
    rng: RandomSource, scope: Scope, type_: MapType, *, fresh: bool
) -> list[TextThunk]:
    inner = scope.with_less_depth()
    key, value = type_.key, type_.value

    def wrapped(text: str) -> str:
        return f"Map({text})" if type_.frozen else text

    def literal() -> str:
        items = [
            f"{expressions.random_expr(rng, inner, key)}: "
            f"{expressions.random_expr(rng, inner, value, fresh=True)}"
            for _ in range(rng.number(0, 2))
        ]
        return wrapped(f"{{{', '.join(items)}}}")

    def comprehension() -> str:
        if isinstance(key, SortType) and rng.one_in(2):
            name = rng.fresh_name("k")
            from fuzz.source.declarations import Var

            around = inner.with_vars(Var(name, key))
            around = replace(around, chooses=inner.chooses and rng.choices > 1)
            item = expressions.random_expr(rng, around, value, fresh=True)
            return wrapped(f"{{{name}: {item} for {name} in {key.name}}}")
        if rng.one_in(2):
            loop = comprehensions.random_clauses(rng, inner, ordered=True)
            key_text = expressions.random_expr(rng, loop.scope, key)
        else:
            loop = comprehensions.random_clauses(rng, inner, keyed=True)
            if loop.key is None or loop.key.type != key:
                return literal()
            key_text = loop.key.text
        item = expressions.random_expr(rng, loop.scope, value, fresh=True)
        return wrapped(f"{{{key_text}: {item} {loop.text}}}")

    def merged() -> str:
        left, right = (expressions.random_expr(rng, inner, type_, fresh=fresh) for _ in range(2))
        return f"({left} | {right})"

    return [literal, comprehension, comprehension, merged]


def _list_productions(
    rng: RandomSource, scope: Scope, type_: ListType, *, fresh: bool
) -> list[TextThunk]:
    inner = scope.with_less_depth()
    element, most = type_.element, type_.max_length or 2
    unbounded = ListType(element, most)

    def literal() -> str:
        return f"[{', '.join(_random_elements(rng, scope, element, min(most, 2)))}]"

    def comprehension() -> str:
        loop = comprehensions.random_clauses(rng, inner, ordered=True)
        item = expressions.random_expr(rng, loop.scope, element, fresh=True)
        return f"[{item} {loop.text}][:{most}]"

    def joined() -> str:
        left, right = (
            expressions.random_expr(rng, inner, unbounded, fresh=fresh) for _ in range(2)
        )
        return f"({left} + {right})[{rng.pick((f':{most}', f'-{most}:', f'1:{most + 1}'))}]"

    def ordered() -> str:
        kind: Type = SetType(element) if rng.one_in(2) else unbounded
        among = expressions.random_expr(rng, inner, kind)
        reverse = rng.pick(("", ", reverse=True"))
        if rng.one_in(3):
            name = rng.fresh_name("k")
            among = expressions.random_expr(rng, inner.without_choices(), kind)
            each = inner.without_choices().with_vars(Var(name, element))
            test = expressions.random_expr(rng, each, BOOL)
            key = test if kind == unbounded and rng.one_in(2) else f"({test}, {name})"
            reverse = f", key=lambda {name}: {key}{reverse}"
        return f"sorted({among}{reverse})[:{most}]"

    def backwards() -> str:
        return f"list(reversed({expressions.random_expr(rng, inner, unbounded, fresh=fresh)}))"

    def sliced() -> str:
        start, stop = (expressions.random_expr(rng, inner, INT) for _ in range(2))
        whole = expressions.random_expr(rng, inner, unbounded, fresh=fresh)
        return f"{whole}[{rng.pick((start, ''))}:{rng.pick((stop, str(most)))}][:{most}]"

    productions: list[TextThunk] = [literal, comprehension, joined, backwards, sliced]
    if not is_mutable(element) and is_ordered(element):
        productions.append(ordered)
    return productions


def _bag_productions(rng: RandomSource, scope: Scope, type_: BagType) -> list[TextThunk]:
    inner = scope.with_less_depth()
    element = type_.element

    def literal() -> str:
        items = _random_elements(rng, scope, element, min(type_.max_count or 2, 2))
        return f"Counter([{', '.join(items)}])" if items else "Counter()"

    def comprehension() -> str:
        loop = comprehensions.random_clauses(rng, inner, keyed=True)
        if loop.key is not None and loop.key.type == element:
            return f"Counter({loop.key.text} {loop.text})"
        return literal()

    def operation() -> str:
        sign = rng.pick(("|", "&", "-")) if rng.with_high_probability() else "+"
        left, right = (expressions.random_expr(rng, inner, type_) for _ in range(2))
        return f"({left} {sign} {right})"

    if isinstance(element, UnionType):
        # A literal's element type is inferred, so two operands could be incompatible.
        return [literal]
    return [literal, comprehension, operation]
