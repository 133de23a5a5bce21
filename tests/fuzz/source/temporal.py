"""Generate temporal claims and fairness constraints."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, replace

from fuzz.source import expressions
from fuzz.source.declarations import Var, render_annotation
from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.scope import Scope
from modelcheck.ir.types import BOOL, Type


@dataclass(frozen=True)
class ActionSignature:
    """An action, and the type of its first parameter if that is a sort, an enum or `bool`."""

    name: str
    first: Type | None


def random_temporal_members(
    rng: RandomSource, scope: Scope, acts: list[tuple[Lines, str]]
) -> list[Lines]:
    """Generate fairness constraints, temporal claims, and sometimes a step invariant."""
    readers = tuple(each for each in scope.helpers if not (each.has_effects or each.chooses))
    claim_scope = replace(scope, helpers=readers, chooses=False, depth=2)
    signatures = [
        ActionSignature(name, _first_parameter_type(scope, lines)) for lines, name in acts
    ]
    fair = [_random_fairness(rng, claim_scope, signatures) for _ in range(rng.pick((2, 1, 3, 0)))]
    claimed = [
        _random_temporal_claim(rng, claim_scope, signatures) for _ in range(rng.number(1, 2))
    ]
    return [
        *fair,
        *claimed,
        *(_random_enabledness_claim(rng, claim_scope, signatures) if rng.one_in(2) else []),
    ]


def with_random_fairness(rng: RandomSource, lines: Lines) -> Lines:
    """Randomly add weak or strong fairness to an action."""
    kind = rng.pick(("", "", "weak", "strong"))
    return [f'@action(fair="{kind}")', *lines[1:]] if kind else lines


def _first_parameter_type(scope: Scope, lines: Lines) -> Type | None:
    head = next(line for line in lines if line.startswith("def "))
    matched = re.search(r"\(self, \w+: (\w+)[,)]", head)
    named = {render_annotation(each): each for each in (*scope.world.sorts, scope.world.enum, BOOL)}
    return named.get(matched[1]) if matched else None


def _random_fairness(rng: RandomSource, scope: Scope, acts: list[ActionSignature]) -> Lines:
    inner, parameter_text = _random_parameter(rng, scope)
    steps = _random_happened_call(rng, inner, acts)
    if rng.one_in(2):
        steps += f" and {_random_proposition(rng, inner, acts)}"
    kind = rng.pick(("weak", "strong"))
    return [
        f'@fair("{kind}")',
        f"def {rng.fresh_name('set')}(self{parameter_text}) -> bool:",
        f"    return {steps}",
    ]


def _random_temporal_claim(rng: RandomSource, scope: Scope, acts: list[ActionSignature]) -> Lines:
    inner, parameter_text = _random_parameter(rng, scope)
    body = [f"return {_random_formula(rng, inner, acts, 3)}"]
    return [
        "@temporal",
        f"def {rng.fresh_name('run')}(self{parameter_text}) -> Formula:",
        *indented(body),
    ]


def _random_enabledness_claim(
    rng: RandomSource, scope: Scope, acts: list[ActionSignature]
) -> list[Lines]:
    """Generate a helper that calls `possible`, and a step invariant that uses it."""
    helper, claim = rng.fresh_name("able"), rng.fresh_name("steps")
    able = f"return possible({_random_action_pattern(rng, replace(scope, helpers=()), acts)})"
    tests = [
        _random_happened_call(rng, scope, acts),
        f"{rng.pick(('old(self)', 'self'))}.{helper}()",
    ]
    returned = f"return {rng.pick(('', 'not '))}{rng.pick((' or ', ' and not ')).join(tests)}"
    return [
        [f"def {helper}(self) -> bool:", *indented([able])],
        ["@step_invariant", f"def {claim}(self) -> bool:", *indented([returned])],
    ]


def _random_parameter(rng: RandomSource, scope: Scope) -> tuple[Scope, str]:
    """Sometimes add a parameter; return the new scope and the parameter's source."""
    if not rng.one_in(3):
        return scope, ""
    var = Var(rng.fresh_name("c"), rng.pick((*scope.world.sorts, scope.world.enum)))
    return scope.with_vars(var), f", {var.text}: {render_annotation(var.type)}"


def _random_formula(
    rng: RandomSource, scope: Scope, acts: list[ActionSignature], depth: int
) -> str:
    def part() -> str:
        return _random_formula(rng, scope, acts, depth - 1)

    if depth == 0:
        return f"lambda: {_random_proposition(rng, scope, acts)}"
    productions: list[Callable[[], str]] = [
        lambda: f"always(eventually({part()}))",
        lambda: f"eventually({part()})",
        lambda: f"leads_to({part()}, {part()})",
        lambda: f"always({part()})",
        lambda: f"eventually(always({part()}))",
        lambda: f"implies({part()}, {part()})",
        lambda: f"{rng.pick(('all_of', 'any_of'))}({part()}, {part()})",
        lambda: _random_formula(rng, scope, acts, 0),
    ]
    return rng.pick(productions[:-1] if depth == 3 else productions)()


def _random_proposition(rng: RandomSource, scope: Scope, acts: list[ActionSignature]) -> str:
    """Generate an atomic proposition about the state, the last step or enabledness."""
    kind = rng.number(0, 5)
    if kind == 1:
        return _random_happened_call(rng, scope, acts)
    if kind == 2:
        return f"possible({_random_action_pattern(rng, scope, acts)})"
    if kind == 3:
        fields = [each for each in scope.vars if each.root]
        return f"old(self).{fields[0].root} != self.{fields[0].root}"
    return expressions.random_expr(rng, scope, BOOL)


def _random_happened_call(rng: RandomSource, scope: Scope, acts: list[ActionSignature]) -> str:
    return (
        "happened()" if rng.one_in(6) else f"happened({_random_action_pattern(rng, scope, acts)})"
    )


def _random_action_pattern(rng: RandomSource, scope: Scope, acts: list[ActionSignature]) -> str:
    act = rng.pick(acts)
    if act.first is None or rng.one_in(2):
        return f"self.{act.name}"
    return f"self.{act.name}, {expressions.random_expr(rng, replace(scope, depth=1), act.first)}"
