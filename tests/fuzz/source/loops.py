"""Generate loops: ordered ones with jumps, and order-independent ones over symmetric sorts."""

from __future__ import annotations

from dataclasses import replace

from fuzz.source import expressions, statements
from fuzz.source.declarations import Var
from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.scope import Scope
from fuzz.source.values.comprehensions import IterableSource, iterables_in_scope
from modelcheck.ir.types import (
    BOOL,
    BagType,
    MapType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
    is_mutable,
)


def random_ordered_loop(rng: RandomSource, scope: Scope) -> tuple[Lines, Scope]:
    """Generate a `for` loop whose body may do anything except mutate its iterable."""
    usable = [each for each in iterables_in_scope(rng, scope) if each.ordered]
    usable = [each for each in usable if not any(map(is_mutable, each.parts))]
    source = rng.pick(usable)
    iterable = source.text()
    names = [rng.fresh_name("y") for _ in source.parts]
    locked = scope.locked | {
        each.root for each in scope.vars if each.root and each.text in iterable
    }
    hidden = [
        each.text
        for each in scope.vars
        if ("self" in each.text and each.is_narrowed) or (not each.root and each.text in iterable)
    ]
    inner = replace(
        scope.without_vars(*hidden),
        locked=locked,
        in_loop=True,
        chooses=_allow_choices_in_loop(rng, scope),
    )
    body = _random_loop_body(rng, inner.with_vars(*_target_variables(names, source)))
    targets = ", ".join(names)
    if len(names) == 1 and source.unpacks_record:
        targets = f"{names[0]},"
    lines = [f"for {targets} in {iterable}:", *indented(body)]
    return lines, statements.join_scopes(scope, [scope.without_vars(*union_fields(scope))])


def random_while_loop(rng: RandomSource, scope: Scope) -> tuple[Lines, Scope]:
    """Generate a `while` loop that is bounded by a counter."""
    name = rng.fresh_name("w")
    hidden = [each.text for each in scope.vars if "self" in each.text and each.is_narrowed]
    inner = replace(
        scope.without_vars(*hidden), in_loop=True, chooses=_allow_choices_in_loop(rng, scope)
    )
    test = f"{name} < {rng.number(0, 2)}"
    if rng.one_in(2):
        test += f" and {expressions.random_expr(rng, inner.without_choices(), BOOL)}"
    lines = [f"{name} = 0", f"while {test}:", f"    {name} += 1"]
    lines += indented(_random_loop_body(rng, inner))
    return lines, statements.join_scopes(scope, [scope.without_vars(*union_fields(scope))])


def _random_loop_body(rng: RandomSource, inner: Scope) -> Lines:
    """Generate a loop body with `break` and `continue`."""
    body: Lines = []
    count = rng.number(1, 2)
    for index in range(count + 1):
        if rng.one_in(4):
            jump = rng.pick(("break", "continue"))
            test = expressions.random_expr(rng, inner, BOOL)
            body += [f"if {test}:", f"    {jump}"]
            inner = inner.after_test(test)
        if index < count:
            more, inner = statements.random_statement(rng, inner)
            body += more
    return body


def union_fields(scope: Scope) -> list[str]:
    """Return the fields that a loop may have narrowed."""
    return [each.text for each in scope.vars if each.root and isinstance(each.type, UnionType)]


def _allow_choices_in_loop(rng: RandomSource, scope: Scope) -> bool:
    return scope.chooses and rng.choices > 1 and rng.one_in(3)


def _target_variables(names: list[str], source: IterableSource) -> list[Var]:
    pairs = zip(names, source.parts, strict=True)
    return [Var(name, statements.without_int_bounds(part)) for name, part in pairs]


def random_symmetric_loop(rng: RandomSource, scope: Scope) -> tuple[Lines, Scope]:
    """Generate a loop over a symmetric sort that writes under its own key or adds to a set."""
    proc = rng.pick((scope.world.sorts[0], scope.world.sorts[0], scope.world.item))
    name = rng.fresh_name("p")
    options = [
        each
        for each in statements.writable_fields(scope)
        if _allows_independent_writes(each.type, proc)
    ]
    if not options:
        return statements.random_if(rng, scope)
    var = rng.pick(options)
    narrowed = [each.text for each in scope.vars if "self" in each.text and each.is_narrowed]
    inner = scope.without_readers(var.root, "").without_vars(*narrowed).without_choices()
    inner = inner.with_vars(*_own_entry(var, name), Var(name, proc))
    line = _random_independent_write(rng, inner, var, name)
    body = [line]
    if rng.one_in(2):
        test = expressions.random_expr(rng, inner, BOOL)
        inner = inner.after_test(test)
        body = [f"if {test}:", f"    {_random_independent_write(rng, inner, var, name)}"]
    if rng.one_in(4):
        plain = inner.without_vars(*(e.text for e in inner.vars if isinstance(e.type, UnionType)))
        body = [f"if {expressions.random_expr(rng, plain, BOOL)}:", "    continue", *body]
    if rng.one_in(6):
        plain = inner.without_vars(*(e.text for e in inner.vars if isinstance(e.type, UnionType)))
        test = (
            f"{expressions.random_expr(rng, plain, BOOL)} "
            f"or {expressions.random_expr(rng, plain, BOOL)}"
        )
        body = [f"require({test})", *body]
    iterable = proc.name
    if rng.one_in(2):
        iterable = rng.pick([iterable, *_collections_over_sort(scope, proc, var.root)])
    return [f"for {name} in {iterable}:", *indented(body)], scope


def _collections_over_sort(scope: Scope, proc: SortType, written: str) -> list[str]:
    """Return the sets and dicts over `proc`, except in the field `written`."""
    usable = [each for each in scope.vars if each.root != written and "self" in each.text]
    return [each.text for each in usable if _iteration_type(each.type) == proc]


def _iteration_type(type_: Type) -> Type | None:
    match type_:
        case MapType(of) | SetType(of):
            return of
        case _:
            return None


def _own_entry(var: Var, name: str) -> list[Var]:
    """Return the part of `var` that an iteration may read: the entry under its own key."""
    match var.type:
        case MapType(value=value) if var.total and not isinstance(value, UnionType):
            return [Var(f"{var.text}[{name}]", value)]
        case _:
            return []


def _allows_independent_writes(type_: Type, proc: SortType) -> bool:
    match type_:
        case MapType(key, frozen=False):
            return key == proc
        case SetType(element, frozen=False) | BagType(element):
            if isinstance(element, RecordType):
                return element.name == "Msg" and proc.name == "Proc"
            return element == proc
        case _:
            return False


def _random_independent_write(rng: RandomSource, scope: Scope, var: Var, name: str) -> str:
    match var.type:
        case MapType(_, value):
            return f"{var.text}[{name}] = {expressions.random_expr(rng, scope, value, fresh=True)}"
        case SetType(RecordType(fields=(_, (_, body)))):
            return f"{var.text}.add(Msg({name}, {expressions.random_expr(rng, scope, body)}))"
        case SetType():
            return f"{var.text}.add({name})"
        case BagType(RecordType(fields=(_, (_, body)))):
            return f"{var.text}[Msg({name}, {expressions.random_expr(rng, scope, body)})] += 1"
        case _:
            return f"{var.text}[{name}] += 1"
