"""Generate non-temporal claims of every kind, with parameters."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from fuzz.source import expressions, statements
from fuzz.source.declarations import Var, random_colliding_union, render_annotation
from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.helpers import GeneratedHelper
from fuzz.source.scope import Helper, Scope
from modelcheck.ir.types import BOOL, NONE, IntType, Type, UnionType


def random_claims(rng: RandomSource, scope: Scope) -> list[Lines]:
    ghost = scope.world.ghost
    readers = tuple(each for each in scope.helpers if not (each.has_effects or each.chooses))
    state_scope = replace(scope, helpers=readers, chooses=False, depth=rng.max_depth(4))
    state_scope = state_scope.with_vars(*([ghost] if ghost is not None else []))
    before = tuple(
        Var(each.text.replace("self", "old(self)", 1), each.type, total=each.total)
        for each in state_scope.vars
    )
    old_helpers = tuple(
        replace(each, text=each.text.replace("self", "old(self)", 1))
        for each in readers
        if each.text.startswith("self.")
    )
    step_scope = replace(state_scope, helpers=(*readers, *old_helpers)).with_vars(*before)
    constant_scope = replace(state_scope, vars=(), helpers=_stateless_helpers(readers))
    generated = [_random_claim(rng, state_scope, "invariant", parameters=2)]
    if rng.one_in(4 if rng.is_brief else 2):
        knowing = replace(state_scope, helpers=(*readers, generated[0].helper))
        generated.append(_random_claim(rng, knowing, "invariant", parameters=2))
    if not rng.is_brief or rng.one_in(2):
        generated.append(_random_claim(rng, step_scope, "step_invariant", parameters=1))
    others: list[Callable[[], GeneratedHelper]] = [
        lambda: _random_claim(rng, state_scope, "cover", parameters=1),
        lambda: _random_claim(rng, step_scope, "cover", parameters=1),
        lambda: _random_claim(rng, state_scope, "final", parameters=0),
        lambda: _random_claim(rng, state_scope, "constraint", parameters=0),
        lambda: _random_claim(rng, step_scope, "constraint", parameters=0),
        lambda: _random_claim(rng, constant_scope, "assume", parameters=0),
    ]
    return [
        each.lines
        for each in (
            *generated,
            *(each() for each in rng.sample(others, *((0, 1) if rng.is_brief else (1, 2)))),
        )
    ]


def _stateless_helpers(helpers: tuple[Helper, ...]) -> tuple[Helper, ...]:
    return tuple(each for each in helpers if not each.text.startswith("self."))


def _random_claim(
    rng: RandomSource, scope: Scope, kind: str, *, parameters: int
) -> GeneratedHelper:
    """Generate a claim that later claims may call as a helper."""
    name = rng.fresh_name(kind)
    world = scope.world
    kinds: list[Type] = [
        *world.sorts,
        world.enum,
        BOOL,
        IntType(0, 2),
        UnionType((world.sorts[0], NONE)),
        random_colliding_union(rng, world),
    ]
    claim_parameters = [
        Var(rng.fresh_name("c"), rng.pick(kinds)) for _ in range(rng.number(0, parameters))
    ]
    inner = scope.with_vars(*claim_parameters)
    body, after = statements.random_block(rng, inner, rng.number(0, 1 if rng.is_brief else 2))
    if rng.one_in(4):
        test = expressions.random_expr(rng, after, BOOL)
        after = after.after_test(test)
        body += [f"if {test}:", f"    return {expressions.random_expr(rng, after, BOOL)}"]
    body.append(f"return {expressions.random_expr(rng, after, BOOL)}")
    parameter_text = "".join(
        f", {each.text}: {render_annotation(each.type)}" for each in claim_parameters
    )
    lines = [f"@{kind}", f"def {name}(self{parameter_text}) -> bool:", *indented(body)]
    types = tuple(each.type for each in claim_parameters)
    return GeneratedHelper(lines, Helper(f"self.{name}", types, BOOL, may_raise=True))
