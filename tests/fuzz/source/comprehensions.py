"""Generate the `for` and `if` clauses of comprehensions, and the scope inside them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace

from fuzz.source import expressions, subsets
from fuzz.source.declarations import Var
from fuzz.source.draw import Pen
from fuzz.source.scope import Scope, fits, is_ordered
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
class Source:
    """An iterable and the types of its loop targets; several targets unpack each item."""

    text: Callable[[], str]
    parts: tuple[Type, ...]
    ordered: bool
    by_key: bool = False
    """The first target is distinct in every iteration."""
    domain: bool = False
    """A whole sort, which CPython iterates in index order."""
    apart: bool = False
    """The targets unpack a record."""


@dataclass(frozen=True)
class Loop:
    """The clauses of a comprehension, and the scope of its element."""

    text: str
    scope: Scope
    ordered: bool
    key: Var | None
    """A variable that is distinct in every iteration."""


def rounds(
    rng: Pen, scope: Scope, *, stops_early: bool = False, ordered: bool = False, keyed: bool = False
) -> Loop:
    """Generate the clauses of a comprehension.

    `stops_early`: the consumer may short-circuit, so nothing may raise over an unordered iterable.
    `ordered`: the order is observable. `keyed`: a single clause, with a `key`.
    """
    usable = [each for each in sources(rng, scope) if each.ordered or not ordered]
    if keyed:
        usable = [each for each in usable if each.by_key]
    source = rng.pick(usable)
    names = _names(rng, scope, len(source.parts))
    text, inner = _generator(rng, scope, source, names, stops_early=stops_early)
    in_order = source.ordered
    if not keyed and scope.depth > 1 and rng.one_in(8):
        usable = [each for each in sources(rng, inner) if each.ordered or not ordered]
        second = rng.pick(usable)
        others = [rng.fresh("x") for _ in second.parts]
        more, inner = _generator(rng, inner, second, others, stops_early=stops_early)
        text, in_order = f"{text} {more}", in_order and second.ordered
    key = Var(names[0], source.parts[0]) if source.by_key else None
    return Loop(text, inner, in_order, key)


def _names(rng: Pen, scope: Scope, count: int) -> list[str]:
    """Choose names for loop targets, occasionally shadowing locals."""
    local_names = [each.text for each in scope.vars if each.text.isidentifier()]
    if len(local_names) >= count and rng.one_in(8):
        return rng.some(local_names, count, count)
    return [rng.fresh("x") for _ in range(count)]


def _generator(
    rng: Pen, scope: Scope, source: Source, names: list[str], *, stops_early: bool
) -> tuple[str, Scope]:
    iterable = source.text()
    targets = ", ".join(names) + ("," if source.apart and len(names) == 1 else "")
    if len(names) > 1 and rng.one_in(3):
        targets = f"({targets})"
    inner = replace(
        scope.deeper(),
        chooses=scope.chooses and (source.ordered or source.domain) and rng.choices > 1,
        total=scope.total or (stops_early and not source.ordered and not source.domain),
    ).with_vars(*(Var(name, part) for name, part in zip(names, source.parts, strict=True)))
    text = f"for {targets} in {iterable}"
    if rng.one_in(3):
        test = expressions.expr(rng, inner, BOOL)
        text, inner = f"{text} if {test}", inner.after_test(test)
    return text, inner


def sources(rng: Pen, scope: Scope) -> list[Source]:
    proc, rank = scope.world.sorts
    enum, item = scope.world.enum, scope.world.item
    listed = (f"list({proc.name})", f"[x for x in {proc.name}]", f"(list({proc.name}) + [FIRST])")
    candidates = [
        Source(lambda: proc.name, (proc,), ordered=False, by_key=True, domain=True),
        Source(lambda: item.name, (item,), ordered=False, by_key=True, domain=True),
        Source(lambda: rng.pick(listed), (proc,), ordered=False, domain=True),
        Source(lambda: rank.name, (rank,), ordered=True, by_key=True),
        Source(lambda: enum.name, (enum,), ordered=True, by_key=True),
        Source(lambda: _range(rng, scope), (INT,), ordered=True, by_key=True),
        Source(lambda: "STEPS", (INT,), ordered=True),
    ]
    for var in scope.vars:
        candidates += _of(var)
    return candidates + subsets.sources(rng, scope, candidates)


def _range(rng: Pen, scope: Scope) -> str:
    if scope.depth > 0 and rng.one_in(3):
        end = expressions.expr(rng, scope.deeper(), INT)
        if not scope.total and rng.slips():
            return f"range(2, -1, min(max({end}, -1), 1))"
        return f"range(min({end}, 3))"
    return rng.pick(("range(3)", "range(1, LIMIT)", "range(2, -1, -1)", "range(0, 5, 2)"))


def _of(var: Var) -> Iterator[Source]:
    text = var.text
    match var.type:
        case SetType(element):
            yield Source(lambda: text, (element,), ordered=False, by_key=True)
            yield Source(lambda: f"list({text})", (element,), ordered=False)
            if isinstance(element, RecordType):
                yield Source(lambda: text, _parts(element), ordered=False, apart=True)
            if is_ordered(element):
                yield Source(lambda: f"sorted({text})", (element,), ordered=True, by_key=True)
        case ListType(element) if not is_mutable(element):
            yield Source(lambda: text, (element,), ordered=True)
            yield Source(lambda: f"reversed({text})", (element,), ordered=True)
            yield Source(lambda: f"enumerate({text})", (INT, element), ordered=True, by_key=True)
            yield Source(lambda: f"{text}[1:]", (element,), ordered=True)
            if isinstance(element, RecordType):
                yield Source(lambda: text, _parts(element), ordered=True, apart=True)
        case ListType(element):
            yield Source(lambda: text, (element,), ordered=True)
        case BagType(element):
            yield Source(lambda: text, (element,), ordered=False, by_key=True)
        case MapType(key, value):
            yield Source(lambda: text, (key,), ordered=False, by_key=True)
            yield Source(lambda: f"{text}.items()", (key, value), ordered=False, by_key=True)
            yield Source(lambda: f"{text}.values()", (value,), ordered=False)
            yield Source(lambda: f"{text}.keys()", (key,), ordered=False, by_key=True)
        case _:
            pass


def _parts(record: RecordType) -> tuple[Type, ...]:
    return tuple(part for _, part in record.fields)


def held(scope: Scope, wanted: Type) -> list[str]:
    """Return the collections in scope whose elements fit `wanted`."""
    candidates = ["STEPS"] if wanted == INT else []
    for var in scope.vars:
        match var.type:
            case SetType(element) | ListType(element) if fits(element, wanted):
                candidates.append(var.text)
            case MapType(key, value):
                candidates += [f"{var.text}.values()"] if fits(value, wanted) else []
                candidates += [var.text] if fits(key, wanted) else []
            case _:
                pass
    return candidates


def countable(rng: Pen, scope: Scope) -> str:
    """Generate an argument for `len`."""
    sized = [
        each.text
        for each in scope.vars
        if isinstance(each.type, SetType | MapType | ListType | BagType)
    ]
    sized += [sort.name for sort in scope.world.sorts]
    if scope.depth <= 0 or rng.mostly():
        return rng.pick(sized)
    loop = rounds(rng, scope)
    element = expressions.expr(rng, loop.scope, rng.pick(scope.world.sorts))
    if rng.one_in(2):
        return f"[{element} {loop.text}]"
    return f"{{{element} {loop.text}}}"
