"""Generate the `for` and `if` clauses of comprehensions, and the scope inside them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from fuzz.source import expressions
from fuzz.source.declarations import Var
from fuzz.source.draw import RandomSource
from fuzz.source.scope import Scope, is_assignable_within_bounds, is_ordered
from fuzz.source.values import subsets
from modelcheck.ir.types import (
    BOOL,
    INT,
    BagType,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    is_mutable,
)


@dataclass(frozen=True)
class IterableSource:
    """An iterable and the types of its loop targets; several targets unpack each item."""

    text: Callable[[], str]
    parts: tuple[Type, ...]
    ordered: bool
    by_key: bool = False
    """The first target is distinct in every iteration."""
    domain: bool = False
    """A whole sort, which CPython iterates in index order."""
    unpacks_record: bool = False
    """The targets unpack a record."""


@dataclass(frozen=True)
class ComprehensionClauses:
    """The clauses of a comprehension, and the scope of its element."""

    text: str
    scope: Scope
    ordered: bool
    key: Var | None
    """A variable that is distinct in every iteration."""


def random_clauses(
    rng: RandomSource,
    scope: Scope,
    *,
    stops_early: bool = False,
    ordered: bool = False,
    keyed: bool = False,
) -> ComprehensionClauses:
    """Generate the clauses of a comprehension.

    `stops_early`: the consumer may short-circuit, so nothing may raise over an unordered iterable.
    `ordered`: the order is observable. `keyed`: a single clause, with a `key`.
    """
    usable = [each for each in iterables_in_scope(rng, scope) if each.ordered or not ordered]
    if keyed:
        usable = [each for each in usable if each.by_key]
    source = rng.pick(usable)
    names = _random_target_names(rng, scope, len(source.parts))
    text, inner = _random_for_clause(rng, scope, source, names, stops_early=stops_early)
    in_order = source.ordered
    if not keyed and scope.depth > 1 and rng.one_in(8):
        usable = [each for each in iterables_in_scope(rng, inner) if each.ordered or not ordered]
        second = rng.pick(usable)
        others = [rng.fresh_name("x") for _ in second.parts]
        more, inner = _random_for_clause(rng, inner, second, others, stops_early=stops_early)
        text, in_order = f"{text} {more}", in_order and second.ordered
    key = Var(names[0], source.parts[0]) if source.by_key else None
    return ComprehensionClauses(text, inner, in_order, key)


def _random_target_names(rng: RandomSource, scope: Scope, count: int) -> list[str]:
    """Choose names for loop targets, occasionally shadowing locals."""
    local_names = [each.text for each in scope.vars if each.text.isidentifier()]
    if len(local_names) >= count and rng.one_in(8):
        return rng.sample(local_names, count, count)
    return [rng.fresh_name("x") for _ in range(count)]


def _random_for_clause(
    rng: RandomSource, scope: Scope, source: IterableSource, names: list[str], *, stops_early: bool
) -> tuple[str, Scope]:
    iterable = source.text()
    targets = ", ".join(names) + ("," if source.unpacks_record and len(names) == 1 else "")
    if len(names) > 1 and rng.one_in(3):
        targets = f"({targets})"
    inner = replace(
        scope.with_less_depth(),
        chooses=scope.chooses and (source.ordered or source.domain) and rng.choices > 1,
        total=scope.total or (stops_early and not source.ordered and not source.domain),
    ).with_vars(*(Var(name, part) for name, part in zip(names, source.parts, strict=True)))
    text = f"for {targets} in {iterable}"
    if rng.one_in(3):
        test = expressions.random_expr(rng, inner, BOOL)
        text, inner = f"{text} if {test}", inner.after_test(test)
    return text, inner


def iterables_in_scope(rng: RandomSource, scope: Scope) -> list[IterableSource]:
    proc, rank = scope.world.sorts
    enum, item = scope.world.enum, scope.world.item
    listed = (f"list({proc.name})", f"[x for x in {proc.name}]", f"(list({proc.name}) + [FIRST])")
    candidates = [
        IterableSource(lambda: proc.name, (proc,), ordered=False, by_key=True, domain=True),
        IterableSource(lambda: item.name, (item,), ordered=False, by_key=True, domain=True),
        IterableSource(lambda: rng.pick(listed), (proc,), ordered=False, domain=True),
        IterableSource(lambda: rank.name, (rank,), ordered=True, by_key=True),
        IterableSource(lambda: enum.name, (enum,), ordered=True, by_key=True),
        IterableSource(lambda: _random_range(rng, scope), (INT,), ordered=True, by_key=True),
        IterableSource(lambda: "STEPS", (INT,), ordered=True),
    ]
    for var in scope.vars:
        candidates += _iterables_from_variable(var)
    return candidates + subsets.subset_iterables(rng, scope, candidates)


def _random_range(rng: RandomSource, scope: Scope) -> str:
    if scope.depth > 0 and rng.one_in(3):
        end = expressions.random_expr(rng, scope.with_less_depth(), INT)
        if not scope.total and rng.takes_risk():
            return f"range(2, -1, min(max({end}, -1), 1))"
        return f"range(min({end}, 3))"
    return rng.pick(("range(3)", "range(1, LIMIT)", "range(2, -1, -1)", "range(0, 5, 2)"))


def _iterables_from_variable(var: Var) -> Iterator[IterableSource]:
    text = var.text
    match var.type:
        case SetType(element):
            yield IterableSource(lambda: text, (element,), ordered=False, by_key=True)
            yield IterableSource(lambda: f"list({text})", (element,), ordered=False)
            if isinstance(element, RecordType):
                yield IterableSource(
                    lambda: text, _field_types(element), ordered=False, unpacks_record=True
                )
            if is_ordered(element):
                yield IterableSource(
                    lambda: f"sorted({text})", (element,), ordered=True, by_key=True
                )
        case ListType(element) if not is_mutable(element):
            yield IterableSource(lambda: text, (element,), ordered=True)
            yield IterableSource(lambda: f"reversed({text})", (element,), ordered=True)
            yield IterableSource(
                lambda: f"enumerate({text})", (INT, element), ordered=True, by_key=True
            )
            yield IterableSource(lambda: f"{text}[1:]", (element,), ordered=True)
            if isinstance(element, RecordType):
                yield IterableSource(
                    lambda: text, _field_types(element), ordered=True, unpacks_record=True
                )
        case ListType(element):
            yield IterableSource(lambda: text, (element,), ordered=True)
        case BagType(element):
            yield IterableSource(lambda: text, (element,), ordered=False, by_key=True)
        case MapType(key, value):
            yield IterableSource(lambda: text, (key,), ordered=False, by_key=True)
            yield IterableSource(
                lambda: f"{text}.items()", (key, value), ordered=False, by_key=True
            )
            yield IterableSource(lambda: f"{text}.values()", (value,), ordered=False)
            yield IterableSource(lambda: f"{text}.keys()", (key,), ordered=False, by_key=True)
        case _:
            pass


def _field_types(record: RecordType) -> tuple[Type, ...]:
    return tuple(part for _, part in record.fields)


def collections_in_scope(scope: Scope, wanted: Type) -> list[str]:
    """Return the collections in scope whose elements fit `wanted`."""
    candidates = ["STEPS"] if wanted == INT else []
    for var in scope.vars:
        match var.type:
            case SetType(element) | ListType(element) if is_assignable_within_bounds(
                element, wanted
            ):
                candidates.append(var.text)
            case MapType(key, value):
                candidates += (
                    [f"{var.text}.values()"] if is_assignable_within_bounds(value, wanted) else []
                )
                candidates += [var.text] if is_assignable_within_bounds(key, wanted) else []
            case _:
                pass
    return candidates


def random_sized_expr(rng: RandomSource, scope: Scope) -> str:
    """Generate an argument for `len`."""
    sized = [
        each.text
        for each in scope.vars
        if isinstance(each.type, SetType | MapType | ListType | BagType)
    ]
    sized += [sort.name for sort in scope.world.sorts]
    if scope.depth <= 0 or rng.with_high_probability():
        return rng.pick(sized)
    loop = random_clauses(rng, scope)
    element = expressions.random_expr(rng, loop.scope, rng.pick(scope.world.sorts))
    if rng.one_in(2):
        return f"[{element} {loop.text}]"
    return f"{{{element} {loop.text}}}"
