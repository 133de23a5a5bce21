"""Generate statements, threading the scope from each to the next."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TypeAlias

from fuzz.source import expressions, loops
from fuzz.source.collections import copied
from fuzz.source.declarations import Var, annotation
from fuzz.source.draw import Lines, Pen, indented
from fuzz.source.match_statements import matched
from fuzz.source.scope import Helper, Scope
from fuzz.source.updates import change, guarded, whole
from modelcheck.ir.types import (
    BOOL,
    INT,
    NONE,
    IntType,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    UnionType,
    is_mutable,
)

Block: TypeAlias = tuple[Lines, Scope]
"""Source lines, and the scope after them."""


def block(rng: Pen, scope: Scope, count: int) -> Block:
    lines: Lines = []
    for _ in range(count):
        more, scope = statement(rng, scope)
        lines += more
    return lines, scope


def statement(rng: Pen, scope: Scope) -> Block:
    if scope.depth <= 0 or rng.one_in(3):
        return _simple(rng, scope)
    inner = scope.deeper()
    productions: list[Callable[[], Block]] = [
        lambda: branch(rng, inner),
        lambda: narrowed(rng, inner),
        lambda: loops.counted_loop(rng, inner) if rng.one_in(4) else loops.ordered_loop(rng, inner),
        lambda: matched(rng, inner),
        lambda: _simple(rng, inner),
    ]
    if scope.steps and not scope.in_loop:
        productions += [lambda: loops.symmetric_loop(rng, inner), lambda: _parallel(rng, inner)]
    lines, after = rng.pick(productions)()
    return lines, replace(after, depth=scope.depth)


def _simple(rng: Pen, scope: Scope) -> Block:
    productions: list[Callable[[], Block]] = [
        lambda: _local(rng, scope),
        lambda: _changed_local(rng, scope),
        lambda: _set_again(rng, scope),
    ]
    if scope.steps:
        productions += [lambda: changed_field(rng, scope)] * 3
        productions += [lambda: _assigned(rng, scope)] * 2
        productions += [lambda: _popped(rng, scope), lambda: _performed(rng, scope)]
        if not scope.in_loop:
            productions += [lambda: _required(rng, scope), lambda: _given_away(rng, scope)]
    return rng.pick(productions)()


def writable(scope: Scope) -> list[Var]:
    """Return the fields that may be mutated in this scope."""
    fields = [each for each in scope.world.fields if each.root not in scope.locked]
    seen = {each.text for each in scope.vars}
    return [each for each in fields if each.text in seen]


def changed_field(rng: Pen, scope: Scope) -> Block:
    """Generate an in-place or read-modify-write update of a field."""
    options = writable(scope)
    if not options:
        return _local(rng, scope)
    var = rng.pick(options)
    update = change(rng, scope, var)
    after = scope.without([var.root]) if isinstance(var.type, UnionType) else scope
    return guarded(rng, scope, update), after.unread(var.root, "") if update.lowers else after


def _assigned(rng: Pen, scope: Scope) -> Block:
    options = writable(scope)
    if not options:
        return _local(rng, scope)
    var = rng.pick(options)
    line = f"{var.text} = {whole(rng, scope, var)}"
    return [line], scope.without([var.root]) if isinstance(var.type, UnionType) else scope


def _required(rng: Pen, scope: Scope) -> Block:
    test = expressions.expr(rng, scope, BOOL)
    if rng.mostly():
        test = f"{test} or {expressions.expr(rng, scope, BOOL)}"
    return [f"require({test})"], scope.after_test(test)


def local_types(rng: Pen, scope: Scope) -> Type:
    world = scope.world
    held = [each.type for each in world.fields if not isinstance(each.type, IntType)]
    return rng.pick([INT, INT, BOOL, *world.sorts, world.enum, *world.records[:3], *held])


def _local(rng: Pen, scope: Scope) -> Block:
    """Declare a local with an unaliased value."""
    name = rng.fresh("v")
    type_ = unbounded(local_types(rng, scope))
    value = expressions.expr(rng, scope, type_, fresh=True)
    if isinstance(type_, UnionType):
        # Use both members, so that the front end cannot narrow the local.
        test = expressions.expr(rng, scope, BOOL)
        inner = scope.after_test(test)
        first, other = (expressions.expr(rng, inner, each, fresh=True) for each in type_.options)
        value = f"({first} if {test} else {other})"
    line = f"{name}: {annotation(type_, bounded=False)} = {value}"
    if type_ == INT and rng.one_in(2):
        line = f"{name} = {value}"
    return [line], scope.with_vars(Var(name, type_, is_set=True))


def unbounded(type_: Type) -> Type:
    """Return the type for a local: integers lose their bounds, and lists keep theirs."""
    match type_:
        case IntType():
            return INT
        case _:
            return type_


def _changed_local(rng: Pen, scope: Scope) -> Block:
    options = [
        each
        for each in scope.vars
        if each.is_set and not isinstance(each.type, UnionType | RecordType)
    ]
    if not options:
        return _local(rng, scope)
    var = rng.pick(options)
    update = change(rng, scope, var)
    after = scope.unread("", var.text) if update.lowers else scope
    return guarded(rng, replace(scope, steps=False), update), after


def _set_again(rng: Pen, scope: Scope) -> Block:
    """Reassign a local, or declare one on both branches of an `if`."""
    options = [each for each in scope.vars if each.is_set and not isinstance(each.type, UnionType)]
    if not options:
        return _declared_on_all_paths(rng, scope)
    var = rng.pick(options)
    return [f"{var.text} = {expressions.expr(rng, scope, var.type, fresh=True)}"], scope


def _declared_on_all_paths(rng: Pen, scope: Scope) -> Block:
    name, test = rng.fresh("v"), expressions.expr(rng, scope, BOOL)
    type_ = rng.pick([INT, BOOL, *scope.world.sorts, SetType(scope.world.sorts[0])])
    inner = scope.after_test(test)
    values = [expressions.expr(rng, inner, type_, fresh=True) for _ in range(2)]
    head = f"{name}: {annotation(type_)} = "
    lines = [f"if {test}:", f"    {head}{values[0]}", "else:", f"    {name} = {values[1]}"]
    return lines, inner.with_vars(Var(name, type_, is_set=True))


def _given_away(rng: Pen, scope: Scope) -> Block:
    """Move or copy a local into a field."""
    pairs = [
        (field, local)
        for field in writable(scope)
        for local in scope.vars
        if local.is_set and local.type == field.type and not field.total
    ]
    if not pairs:
        return changed_field(rng, scope)
    field, local = rng.pick(pairs)
    if rng.one_in(2) and is_mutable(local.type):
        return [f"{field.text} = {copied(rng, local.text, local.type)}"], scope
    after = scope.dropping(local.text)
    after = after.without([field.root]) if isinstance(field.type, UnionType) else after
    return [f"{field.text} = {local.text}"], after


def _popped(rng: Pen, scope: Scope) -> Block:
    """Pop from a list or dict into a local or a field."""
    options: list[tuple[str, str, Type]] = []
    for var in writable(scope):
        match var.type:
            case ListType(element) if not is_mutable(element):
                options.append((f"{var.text}.pop({rng.pick(('', '0'))})", var.text, element))
            case MapType(key, value, frozen=False) if not var.total and not is_mutable(value):
                key_text = expressions.expr(rng, scope, key)
                default = expressions.expr(rng, scope.without_choices(), value)
                options.append((f"{var.text}.pop({key_text}, {default})", "", value))
            case _:
                pass
    if not options:
        return changed_field(rng, scope)
    text, container, type_ = rng.pick(options)
    if isinstance(type_, UnionType):
        return ([f"if len({container}) > 0:", f"    {text}"] if container else [text]), scope
    targets = [each for each in writable(scope) if each.type == type_]
    name = rng.fresh("v")
    target = rng.pick([name, *(each.text for each in targets)])
    line = f"{target} = {text}"
    if container:
        return [f"if len({container}) > 0:", f"    {line}"], scope
    after = scope.with_vars(Var(name, unbounded(type_), is_set=True)) if target == name else scope
    return [line], after


def _performed(rng: Pen, scope: Scope) -> Block:
    """Call a mutating helper."""
    options = [each for each in scope.helpers if each.has_effects and _is_free(each, scope)]
    if not options:
        return changed_field(rng, scope)
    helper = rng.pick(options)
    call = expressions.call(rng, scope, helper)
    unions = [each.root for each in scope.vars if isinstance(each.type, UnionType) and each.root]
    after = scope.without(unions)
    if helper.result is None or rng.one_in(4):
        return [call], after
    targets = [each.text for each in writable(scope) if each.type == helper.result]
    if targets and rng.one_in(2):
        return [f"{rng.pick(targets)} = {call}"], after
    name = rng.fresh("v")
    return [f"{name} = {call}"], after.with_vars(Var(name, unbounded(helper.result), is_set=True))


def _is_free(helper: Helper, scope: Scope) -> bool:
    return not scope.locked & helper.roots and (not scope.in_loop or not helper.chooses)


def _parallel(rng: Pen, scope: Scope) -> Block:
    """Generate a tuple assignment, or unpack a record."""
    fields = [each for each in writable(scope) if not is_mutable(each.type)]
    fields = [each for each in fields if not isinstance(each.type, UnionType)]
    records = [each for each in scope.vars if isinstance(each.type, RecordType)]
    if records and rng.one_in(2):
        var = rng.pick(records)
        assert isinstance(var.type, RecordType)
        names = [rng.fresh("v") for _ in var.type.fields]
        parts = zip(names, var.type.fields, strict=True)
        new = [Var(name, unbounded(type_)) for name, (_, type_) in parts]
        return [
            f"{', '.join(names)}{',' if len(names) == 1 else ''} = {var.text}"
        ], scope.with_vars(*new)
    if len(fields) < 2:  # a pair
        return changed_field(rng, scope)
    first, other = rng.some(fields, 2, 2)
    values = [expressions.expr(rng, scope, each.type) for each in (first, other)]
    return [f"{first.text}, {other.text} = {values[0]}, {values[1]}"], scope


def _test(rng: Pen, scope: Scope) -> str:
    """Generate a condition, or a collection or integer used for its truthiness."""
    usable = [each.text for each in scope.vars if _is_asked(each.type)]
    if not usable or not rng.one_in(5):
        return expressions.expr(rng, scope, BOOL)
    text = rng.pick(usable)
    if rng.one_in(2):
        return text
    return f"{rng.pick(('', 'not '))}{text} {rng.pick(('and', 'or'))} {rng.pick(usable)}"


def _is_asked(type_: Type) -> bool:
    return isinstance(type_, SetType | MapType | ListType | IntType)


def branch(rng: Pen, scope: Scope) -> Block:
    """Generate an `if`, with optional `elif` and `else`."""
    test = _test(rng, scope)
    lines: Lines = [f"if {test}:"]
    scope = scope.after_test(test)
    afters: list[Scope] = []

    def body() -> None:
        inner, after = block(rng, scope, rng.number(1, 2))
        lines.extend(indented(inner))
        afters.append(after)

    body()
    if scope.steps and rng.one_in(12):
        rare = f"{expressions.expr(rng, scope, BOOL)} and {expressions.expr(rng, scope, BOOL)}"
        failing = [f"if {rare}:", '    fail("this must not happen")']
        lines += indented(failing if rng.one_in(2) else [f"assert not ({rare})"])
        scope = scope.after_test(rare)
    if rng.one_in(4):
        other = expressions.expr(rng, scope, BOOL)
        lines.append(f"elif {other}:")
        scope = scope.after_test(other)
        body()
    if rng.one_in(2):
        lines.append("else:")
        body()
    return lines, kept(scope, afters)


def narrowed(rng: Pen, scope: Scope) -> Block:
    """Generate an `if` or `require` that narrows a union to one member."""
    options = [each for each in scope.vars if isinstance(each.type, UnionType) and not each.is_set]
    if not options:
        return branch(rng, scope)
    var = rng.pick(options)
    assert isinstance(var.type, UnionType)
    option = rng.pick([each for each in var.type.options if each != NONE])
    rest = tuple(each for each in var.type.options if each != option)
    if NONE in rest:
        test, opposite = f"{var.text} is not None", f"{var.text} is None"
    else:
        test = f"isinstance({var.text}, {annotation(option)})"
        opposite = f"not {test}"
    outside = replace(scope.dropping(var.text), locked=scope.locked | {var.root})
    narrowed_scope = outside.with_vars(replace(var, type=option, is_narrowed=True))
    narrowed_scope = replace(narrowed_scope, locked=scope.locked | {var.root})
    if scope.steps and not scope.in_loop and rng.one_in(3):
        body, after = block(rng, narrowed_scope, rng.number(1, 2))
        lines = [f"require({test})", *body]
    elif rng.one_in(3):
        lines = [f"if {opposite}:"]
        body, other = block(rng, outside, 1)
        lines += indented(body)
        body, after = block(rng, narrowed_scope, 1)
        lines += ["else:", *indented(body)]
        after = kept(after, [other])
    else:
        body, after = block(rng, narrowed_scope, rng.number(1, 2))
        lines = [f"if {test}:", *indented(body)]
    return lines, kept(replace(outside, locked=scope.locked), [after])


def kept(scope: Scope, afters: list[Scope]) -> Scope:
    """Return the scope after branches: what is still visible at the end of each."""
    seen = [{each.text for each in after.vars} for after in afters]
    helpers = (each for each in scope.helpers if all(each in after.helpers for after in afters))
    return replace(
        scope,
        vars=tuple(each for each in scope.vars if all(each.text in texts for texts in seen)),
        helpers=tuple(helpers),
    )
