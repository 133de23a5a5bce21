"""Generate statements, threading the scope from each to the next."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import TypeAlias

from fuzz.source import expressions, loops
from fuzz.source.declarations import Var, render_annotation
from fuzz.source.desugared_forms import random_desugared_block
from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.match_statements import random_match
from fuzz.source.scope import Helper, Scope
from fuzz.source.updates import random_replacement, random_update, render_guarded
from fuzz.source.values.collections import deep_copy_expr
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


def random_block(rng: RandomSource, scope: Scope, count: int) -> Block:
    lines: Lines = []
    for _ in range(count):
        more, scope = random_statement(rng, scope)
        lines += more
    return lines, scope


def random_statement(rng: RandomSource, scope: Scope) -> Block:
    if scope.depth <= 0 or rng.one_in(3):
        return _random_simple_statement(rng, scope)
    inner = scope.with_less_depth()
    productions: list[Callable[[], Block]] = [
        lambda: random_if(rng, inner),
        lambda: random_narrowing_block(rng, inner),
        lambda: (
            loops.random_while_loop(rng, inner)
            if rng.one_in(4)
            else loops.random_ordered_loop(rng, inner)
        ),
        lambda: random_match(rng, inner),
        lambda: _random_simple_statement(rng, inner),
    ]
    if scope.may_mutate and not scope.in_loop:
        productions += [
            lambda: loops.random_symmetric_loop(rng, inner),
            lambda: _random_tuple_assignment(rng, inner),
        ]
    lines, after = rng.pick(productions)()
    return lines, replace(after, depth=scope.depth)


def _random_simple_statement(rng: RandomSource, scope: Scope) -> Block:
    productions: list[Callable[[], Block]] = [
        lambda: _random_local_declaration(rng, scope),
        lambda: _random_local_update(rng, scope),
        lambda: _random_reassignment(rng, scope),
        lambda: random_desugared_block(rng, scope),
    ]
    if scope.may_mutate:
        productions += [lambda: random_field_update(rng, scope)] * 3
        productions += [lambda: _random_field_assignment(rng, scope)] * 2
        productions += [lambda: _random_pop(rng, scope), lambda: _random_helper_call(rng, scope)]
        if not scope.in_loop:
            productions += [
                lambda: _random_require(rng, scope),
                lambda: _random_move_to_field(rng, scope),
                lambda: _random_message(rng, scope),
            ]
    return rng.pick(productions)()


def writable_fields(scope: Scope) -> list[Var]:
    """Return the fields that may be mutated in this scope."""
    fields = [each for each in scope.world.fields if each.root not in scope.locked]
    seen = {each.text for each in scope.vars}
    return [each for each in fields if each.text in seen]


def random_field_update(rng: RandomSource, scope: Scope) -> Block:
    """Generate an in-place or read-modify-write update of a field."""
    options = writable_fields(scope)
    if not options:
        return _random_local_declaration(rng, scope)
    var = rng.pick(options)
    update = random_update(rng, scope, var)
    after = scope.without_fields([var.root]) if isinstance(var.type, UnionType) else scope
    return render_guarded(rng, scope, update), after.without_readers(
        var.root, ""
    ) if update.lowers else after


def _random_field_assignment(rng: RandomSource, scope: Scope) -> Block:
    options = writable_fields(scope)
    if not options:
        return _random_local_declaration(rng, scope)
    var = rng.pick(options)
    line = f"{var.text} = {random_replacement(rng, scope, var)}"
    return [line], scope.without_fields([var.root]) if isinstance(var.type, UnionType) else scope


def _random_require(rng: RandomSource, scope: Scope) -> Block:
    test = expressions.random_expr(rng, scope, BOOL)
    if rng.with_high_probability():
        test = f"{test} or {expressions.random_expr(rng, scope, BOOL)}"
    return [f"require({test})"], scope.after_test(test)


def _random_message(rng: RandomSource, scope: Scope) -> Block:
    """Generate a `print`, or rarely a conditional `raise`, that shows a variable."""
    message = f'f"{{{rng.pick(scope.vars).text}!r}} here"' if scope.vars else '"here"'
    if scope.total or not rng.one_in(4):
        return [f"print({message}, end='')"], scope
    test = expressions.random_expr(rng, scope.without_choices(), BOOL)
    return [f"if {test} and FAST:", f"    raise ValueError({message})"], scope


def random_local_type(rng: RandomSource, scope: Scope) -> Type:
    world = scope.world
    held = [each.type for each in world.fields if not isinstance(each.type, IntType)]
    return rng.pick([INT, INT, BOOL, *world.sorts, world.enum, *world.records[:3], *held])


def _random_local_declaration(rng: RandomSource, scope: Scope) -> Block:
    """Declare a local with an unaliased value."""
    name = rng.fresh_name("v")
    type_ = without_int_bounds(random_local_type(rng, scope))
    value = expressions.random_expr(rng, scope, type_, fresh=True)
    if isinstance(type_, UnionType):
        # Use both members, so that the front end cannot narrow the local.
        test = expressions.random_expr(rng, scope, BOOL)
        inner = scope.after_test(test)
        first, other = (
            expressions.random_expr(rng, inner, each, fresh=True) for each in type_.options
        )
        value = f"({first} if {test} else {other})"
    line = f"{name}: {render_annotation(type_, bounded=False)} = {value}"
    if type_ == INT and rng.one_in(2):
        line = f"{name} = {value}"
    return [line], scope.with_vars(Var(name, type_, is_assignable=True))


def without_int_bounds(type_: Type) -> Type:
    """Return the type for a local: integers lose their bounds, and lists keep theirs."""
    match type_:
        case IntType():
            return INT
        case _:
            return type_


def _random_local_update(rng: RandomSource, scope: Scope) -> Block:
    options = [
        each
        for each in scope.vars
        if each.is_assignable and not isinstance(each.type, UnionType | RecordType)
    ]
    if not options:
        return _random_local_declaration(rng, scope)
    var = rng.pick(options)
    update = random_update(rng, scope, var)
    after = scope.without_readers("", var.text) if update.lowers else scope
    return render_guarded(rng, replace(scope, may_mutate=False), update), after


def _random_reassignment(rng: RandomSource, scope: Scope) -> Block:
    """Reassign a local, or declare one on both branches of an `if`."""
    options = [
        each for each in scope.vars if each.is_assignable and not isinstance(each.type, UnionType)
    ]
    if not options:
        return _random_branching_declaration(rng, scope)
    var = rng.pick(options)
    return [f"{var.text} = {expressions.random_expr(rng, scope, var.type, fresh=True)}"], scope


def _random_branching_declaration(rng: RandomSource, scope: Scope) -> Block:
    name, test = rng.fresh_name("v"), expressions.random_expr(rng, scope, BOOL)
    type_ = rng.pick([INT, BOOL, *scope.world.sorts, SetType(scope.world.sorts[0])])
    inner = scope.after_test(test)
    values = [expressions.random_expr(rng, inner, type_, fresh=True) for _ in range(2)]
    head = f"{name}: {render_annotation(type_)} = "
    lines = [f"if {test}:", f"    {head}{values[0]}", "else:", f"    {name} = {values[1]}"]
    return lines, inner.with_vars(Var(name, type_, is_assignable=True))


def _random_move_to_field(rng: RandomSource, scope: Scope) -> Block:
    """Move or copy a local into a field."""
    pairs = [
        (field, local)
        for field in writable_fields(scope)
        for local in scope.vars
        if local.is_assignable and local.type == field.type and not field.total
    ]
    if not pairs:
        return random_field_update(rng, scope)
    field, local = rng.pick(pairs)
    if rng.one_in(2) and is_mutable(local.type):
        return [f"{field.text} = {deep_copy_expr(rng, local.text, local.type)}"], scope
    after = scope.without_vars(local.text)
    after = after.without_fields([field.root]) if isinstance(field.type, UnionType) else after
    return [f"{field.text} = {local.text}"], after


def _random_pop(rng: RandomSource, scope: Scope) -> Block:
    """Pop from a list or dict into a local or a field."""
    options: list[tuple[str, str, Type]] = []
    for var in writable_fields(scope):
        match var.type:
            case ListType(element) if not is_mutable(element):
                options.append((f"{var.text}.pop({rng.pick(('', '0'))})", var.text, element))
            case MapType(key, value, frozen=False) if not var.total and not is_mutable(value):
                key_text = expressions.random_expr(rng, scope, key)
                default = expressions.random_expr(rng, scope.without_choices(), value)
                options.append((f"{var.text}.pop({key_text}, {default})", "", value))
            case _:
                pass
    if not options:
        return random_field_update(rng, scope)
    text, container, type_ = rng.pick(options)
    if isinstance(type_, UnionType):
        return ([f"if len({container}) > 0:", f"    {text}"] if container else [text]), scope
    targets = [each for each in writable_fields(scope) if each.type == type_]
    name = rng.fresh_name("v")
    target = rng.pick([name, *(each.text for each in targets)])
    line = f"{target} = {text}"
    if container:
        return [f"if len({container}) > 0:", f"    {line}"], scope
    after = (
        scope.with_vars(Var(name, without_int_bounds(type_), is_assignable=True))
        if target == name
        else scope
    )
    return [line], after


def _random_helper_call(rng: RandomSource, scope: Scope) -> Block:
    """Call a mutating helper."""
    options = [
        each for each in scope.helpers if each.has_effects and _is_callable_here(each, scope)
    ]
    if not options:
        return random_field_update(rng, scope)
    helper = rng.pick(options)
    call = expressions.random_call(rng, scope, helper)
    unions = [each.root for each in scope.vars if isinstance(each.type, UnionType) and each.root]
    after = scope.without_fields(unions)
    if helper.result is None or rng.one_in(4):
        return [call], after
    targets = [each.text for each in writable_fields(scope) if each.type == helper.result]
    if targets and rng.one_in(2):
        return [f"{rng.pick(targets)} = {call}"], after
    name = rng.fresh_name("v")
    return [f"{name} = {call}"], after.with_vars(
        Var(name, without_int_bounds(helper.result), is_assignable=True)
    )


def _is_callable_here(helper: Helper, scope: Scope) -> bool:
    return not scope.locked & helper.roots and (not scope.in_loop or not helper.chooses)


def _random_tuple_assignment(rng: RandomSource, scope: Scope) -> Block:
    """Generate a tuple assignment, or unpack a record."""
    fields = [each for each in writable_fields(scope) if not is_mutable(each.type)]
    fields = [each for each in fields if not isinstance(each.type, UnionType)]
    records = [each for each in scope.vars if isinstance(each.type, RecordType)]
    if records and rng.one_in(2):
        var = rng.pick(records)
        assert isinstance(var.type, RecordType)
        names = [rng.fresh_name("v") for _ in var.type.fields]
        parts = zip(names, var.type.fields, strict=True)
        new = [Var(name, without_int_bounds(type_)) for name, (_, type_) in parts]
        return [
            f"{', '.join(names)}{',' if len(names) == 1 else ''} = {var.text}"
        ], scope.with_vars(*new)
    if len(fields) < 2:  # a pair
        return random_field_update(rng, scope)
    first, other = rng.sample(fields, 2, 2)
    values = [expressions.random_expr(rng, scope, each.type) for each in (first, other)]
    return [f"{first.text}, {other.text} = {values[0]}, {values[1]}"], scope


def _random_if_test(rng: RandomSource, scope: Scope) -> str:
    """Generate a condition, or a collection or integer used for its truthiness."""
    usable = [each.text for each in scope.vars if _has_truthiness(each.type)]
    if not usable or not rng.one_in(5):
        return expressions.random_expr(rng, scope, BOOL)
    text = rng.pick(usable)
    if rng.one_in(2):
        return text
    return f"{rng.pick(('', 'not '))}{text} {rng.pick(('and', 'or'))} {rng.pick(usable)}"


def _has_truthiness(type_: Type) -> bool:
    return isinstance(type_, SetType | MapType | ListType | IntType)


def random_if(rng: RandomSource, scope: Scope) -> Block:
    """Generate an `if`, with optional `elif` and `else`."""
    test = _random_if_test(rng, scope)
    lines: Lines = [f"if {test}:"]
    scope = scope.after_test(test)
    afters: list[Scope] = []

    def body() -> None:
        inner, after = random_block(rng, scope, rng.number(1, 2))
        lines.extend(indented(inner))
        afters.append(after)

    body()
    if scope.may_mutate and rng.one_in(12):
        rare = (
            f"{expressions.random_expr(rng, scope, BOOL)} "
            f"and {expressions.random_expr(rng, scope, BOOL)}"
        )
        failing = [f"if {rare}:", '    fail("this must not happen")']
        lines += indented(failing if rng.one_in(2) else [f"assert not ({rare})"])
        scope = scope.after_test(rare)
    if rng.one_in(4):
        other = expressions.random_expr(rng, scope, BOOL)
        lines.append(f"elif {other}:")
        scope = scope.after_test(other)
        body()
    if rng.one_in(2):
        lines.append("else:")
        body()
    return lines, join_scopes(scope, afters)


def random_narrowing_block(rng: RandomSource, scope: Scope) -> Block:
    """Generate an `if` or `require` that narrows a union to one member."""
    options = [
        each for each in scope.vars if isinstance(each.type, UnionType) and not each.is_assignable
    ]
    if not options:
        return random_if(rng, scope)
    var = rng.pick(options)
    assert isinstance(var.type, UnionType)
    option = rng.pick([each for each in var.type.options if each != NONE])
    rest = tuple(each for each in var.type.options if each != option)
    if NONE in rest:
        test, opposite = f"{var.text} is not None", f"{var.text} is None"
    else:
        test = (
            f"isinstance({var.text}, {getattr(option, 'name', None) or render_annotation(option)})"
        )
        opposite = f"not {test}"
    outside = replace(scope.without_vars(var.text), locked=scope.locked | {var.root})
    narrowed_scope = outside.with_vars(replace(var, type=option, is_narrowed=True))
    narrowed_scope = replace(narrowed_scope, locked=scope.locked | {var.root})
    if scope.may_mutate and not scope.in_loop and rng.one_in(3):
        body, after = random_block(rng, narrowed_scope, rng.number(1, 2))
        lines = [f"require({test})", *body]
    elif rng.one_in(3):
        lines = [f"if {opposite}:"]
        body, other = random_block(rng, outside, 1)
        lines += indented(body)
        body, after = random_block(rng, narrowed_scope, 1)
        lines += ["else:", *indented(body)]
        after = join_scopes(after, [other])
    else:
        body, after = random_block(rng, narrowed_scope, rng.number(1, 2))
        lines = [f"if {test}:", *indented(body)]
    return lines, join_scopes(replace(outside, locked=scope.locked), [after])


def join_scopes(scope: Scope, afters: list[Scope]) -> Scope:
    """Return the scope after branches: what is still visible at the end of each."""
    seen = [{each.text for each in after.vars} for after in afters]
    helpers = (each for each in scope.helpers if all(each in after.helpers for after in afters))
    return replace(
        scope,
        vars=tuple(each for each in scope.vars if all(each.text in texts for texts in seen)),
        helpers=tuple(helpers),
    )
