"""Generate helpers: module-level functions, read-only methods and mutating methods."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, replace

from fuzz.source import expressions, statements
from fuzz.source.declarations import Var, render_annotation
from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.scope import Helper, Scope
from modelcheck.ir.types import BOOL, INT, ListType, SetType, Type, is_mutable


@dataclass(frozen=True)
class GeneratedHelper:
    """A helper's source and signature."""

    lines: Lines
    helper: Helper


def random_parameters(rng: RandomSource, scope: Scope, most: int, *, mutable: bool) -> list[Var]:
    """Generate parameters. With `mutable`, some are collections that the helper only reads."""
    world = scope.world
    kinds: list[Type] = [*world.sorts, world.enum, INT, BOOL, world.records[0], world.records[2]]
    if mutable:
        kinds += [SetType(world.sorts[0]), ListType(world.sorts[1], 2)]
    return [Var(rng.fresh_name("a"), rng.pick(kinds)) for _ in range(rng.number(0, most))]


def render_parameters(params: Sequence[Var]) -> str:
    return "".join(
        f", {each.text}: {render_annotation(each.type, bounded=False)}" for each in params
    )


def random_function(rng: RandomSource, scope: Scope) -> GeneratedHelper:
    name = rng.fresh_name("compute")
    params = random_parameters(rng, scope, 2, mutable=True)
    inner = replace(
        scope, vars=tuple(params), total=rng.one_in(2), helpers=_module_level_helpers(scope)
    )
    return _random_read_only_helper(
        rng, inner, name, name, render_parameters(params).removeprefix(", "), params
    )


def _module_level_helpers(scope: Scope) -> tuple[Helper, ...]:
    return tuple(each for each in scope.helpers if not each.text.startswith("self."))


def random_query_method(rng: RandomSource, scope: Scope) -> GeneratedHelper:
    name = rng.fresh_name("know")
    params = random_parameters(rng, scope, 2, mutable=True)
    inner = replace(scope.with_vars(*params), total=rng.one_in(2))
    return _random_read_only_helper(
        rng, inner, name, f"self.{name}", f"self{render_parameters(params)}", params
    )


def random_choosing_method(rng: RandomSource, scope: Scope) -> GeneratedHelper:
    """Generate a read-only method that may call `oneof`."""
    name = rng.fresh_name("choose")
    params = random_parameters(rng, scope, 1, mutable=False)
    return _random_read_only_helper(
        rng,
        scope.with_vars(*params),
        name,
        f"self.{name}",
        f"self{render_parameters(params)}",
        params,
    )


def _random_read_only_helper(
    rng: RandomSource,
    scope: Scope,
    name: str,
    text: str,
    parameter_text: str,
    params: Sequence[Var],
) -> GeneratedHelper:
    world = scope.world
    readers = tuple(each for each in scope.helpers if not (each.has_effects or each.chooses))
    if scope.total:
        readers = tuple(each for each in readers if not each.may_raise)
    rng.choices = 1
    scope = replace(
        scope, helpers=readers, chooses=text.startswith("self.choose"), depth=rng.max_depth(3)
    )
    result = rng.pick([INT, BOOL, *world.sorts, SetType(world.sorts[0]), world.records[2]])
    body, after = statements.random_block(rng, scope, rng.number(0, 2))

    def value(current: Scope) -> str:
        return expressions.random_expr(rng, replace(current, depth=2), result, fresh=True)

    if rng.one_in(2):
        test = expressions.random_expr(rng, after, BOOL)
        after = after.after_test(test)
        body += [f"if {test}:", f"    return {value(after)}"]
        if rng.one_in(3):
            body += ["else:", f"    return {value(after)}"]
            return _assemble_helper(name, text, parameter_text, body, params, result, scope)
    if rng.one_in(3):
        sort = world.sorts[0 if result in (BOOL, INT) and rng.one_in(2) else 1]
        target = rng.fresh_name("y")
        inner = after.with_vars(Var(target, sort))
        inner = inner.without_choices() if sort.symmetric else inner
        test = expressions.random_expr(rng, replace(inner, depth=2), BOOL)
        inner = inner.after_test(test)
        literal = rng.pick(("True", "False")) if result == BOOL else "1"
        returned = literal if sort.symmetric else value(inner)
        body += [f"for {target} in {sort.name}:", f"    if {test}:", f"        return {returned}"]
    body += [f"return {value(after)}"]
    return _assemble_helper(name, text, parameter_text, body, params, result, scope)


def _assemble_helper(
    name: str,
    text: str,
    parameter_text: str,
    body: Lines,
    params: Sequence[Var],
    result: Type,
    scope: Scope,
) -> GeneratedHelper:
    lines = [
        f"def {name}({parameter_text}) -> {render_annotation(result, bounded=False)}:",
        *indented(body),
    ]
    types = tuple(each.type for each in params)
    roots = fields_reached(lines, scope)
    helper = Helper(
        text,
        types,
        result,
        may_raise=not scope.total,
        roots=roots,
        chooses=scope.chooses,
    )
    return GeneratedHelper(lines, helper)


def fields_reached(lines: Lines, scope: Scope) -> frozenset[str]:
    """Return the fields that the code mentions, directly or through helpers."""
    named = self_attributes(lines)
    called = [each for each in scope.helpers if each.text.removeprefix("self.") in named]
    return named.union(*(each.roots for each in called))


def self_attributes(lines: Lines) -> frozenset[str]:
    """Return the attributes of `self` that the code mentions."""
    return frozenset(re.findall(r"self\.(\w+)", "\n".join(lines)))


def random_mutating_method(rng: RandomSource, scope: Scope) -> GeneratedHelper:
    """Generate a mutating method, which may return early and may return a value."""
    world = scope.world
    name = rng.fresh_name("perform")
    params = random_parameters(rng, scope, 2, mutable=False)
    result = rng.pick([None, None, INT, BOOL, world.enum, world.sorts[1]])
    chooses = rng.one_in(3)
    rng.choices = 1 if chooses else 0
    inner = replace(
        scope.with_vars(*params), may_mutate=True, chooses=chooses, depth=rng.max_depth(3)
    )
    body, after = statements.random_field_update(rng, inner)

    def returned(current: Scope) -> str:
        if result is None:
            return "return"
        return f"return {expressions.random_expr(rng, replace(current, depth=2), result)}"

    if rng.one_in(2):
        test = expressions.random_expr(rng, after, BOOL)
        after = after.after_test(test)
        body += [f"if {test}:", f"    {returned(after)}"]
    more, after = statements.random_block(rng, after, rng.number(0, 2))
    body += more
    if rng.one_in(4):
        rank = world.sorts[1]
        target = rng.fresh_name("y")
        looped = replace(after, in_loop=True, chooses=False).with_vars(Var(target, rank))
        test = expressions.random_expr(rng, replace(looped, depth=2), BOOL)
        looped = looped.after_test(test)
        changed, looped = statements.random_field_update(rng, looped)
        body += [f"for {target} in {rank.name}:", f"    if {test}:"]
        body += [f"        {returned(looped)}", *indented(changed)]
    if result is not None:
        body.append(returned(after))
    return_type = "None" if result is None else render_annotation(result, bounded=False)
    lines = [f"def {name}(self{render_parameters(params)}) -> {return_type}:", *indented(body)]
    helper = Helper(
        f"self.{name}",
        tuple(each.type for each in params),
        result,
        has_effects=True,
        may_raise=True,
        roots=fields_reached(lines, scope),
        chooses="oneof" in "\n".join(lines),
    )
    assert not any(is_mutable(each) for each in helper.parameters)
    return GeneratedHelper(lines, helper)
