"""Generate temporal claims and fairness constraints."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import dataclass, replace

from fuzz.source import expressions
from fuzz.source.declarations import Var, annotation
from fuzz.source.draw import Lines, Pen, indented
from fuzz.source.scope import Scope
from modelcheck.ir.types import BOOL, Type


@dataclass(frozen=True)
class Act:
    """An action, and the type of its first parameter if that is a sort, an enum or `bool`."""

    name: str
    first: Type | None


def endless(rng: Pen, scope: Scope, acts: list[tuple[Lines, str]]) -> list[Lines]:
    """Generate fairness constraints, temporal claims, and sometimes a step invariant."""
    readers = tuple(each for each in scope.helpers if not (each.has_effects or each.chooses))
    claim_scope = replace(scope, helpers=readers, chooses=False, depth=2)
    signatures = [Act(name, _first(scope, lines)) for lines, name in acts]
    fair = [_fair(rng, claim_scope, signatures) for _ in range(rng.pick((2, 1, 3, 0)))]
    claimed = [_claim(rng, claim_scope, signatures) for _ in range(rng.number(1, 2))]
    return [*fair, *claimed, *(_of_steps(rng, claim_scope, signatures) if rng.one_in(2) else [])]


def fairly(rng: Pen, lines: Lines) -> Lines:
    """Randomly add weak or strong fairness to an action."""
    kind = rng.pick(("", "", "weak", "strong"))
    return [f'@action(fair="{kind}")', *lines[1:]] if kind else lines


def _first(scope: Scope, lines: Lines) -> Type | None:
    head = next(line for line in lines if line.startswith("def "))
    matched = re.search(r"\(self, \w+: (\w+)[,)]", head)
    named = {annotation(each): each for each in (*scope.world.sorts, scope.world.enum, BOOL)}
    return named.get(matched[1]) if matched else None


def _fair(rng: Pen, scope: Scope, acts: list[Act]) -> Lines:
    inner, parameter_text = _given(rng, scope)
    steps = _happened(rng, inner, acts)
    if rng.one_in(2):
        steps += f" and {_moment(rng, inner, acts)}"
    kind = rng.pick(("weak", "strong"))
    return [
        f'@fair("{kind}")',
        f"def {rng.fresh('set')}(self{parameter_text}) -> bool:",
        f"    return {steps}",
    ]


def _claim(rng: Pen, scope: Scope, acts: list[Act]) -> Lines:
    inner, parameter_text = _given(rng, scope)
    body = [f"return {_formula(rng, inner, acts, 3)}"]
    return [
        "@temporal",
        f"def {rng.fresh('run')}(self{parameter_text}) -> Formula:",
        *indented(body),
    ]


def _of_steps(rng: Pen, scope: Scope, acts: list[Act]) -> list[Lines]:
    """Generate a helper that calls `possible`, and a step invariant that uses it."""
    helper, claim = rng.fresh("able"), rng.fresh("steps")
    able = f"return possible({_step(rng, replace(scope, helpers=()), acts)})"
    tests = [_happened(rng, scope, acts), f"{rng.pick(('old(self)', 'self'))}.{helper}()"]
    returned = f"return {rng.pick(('', 'not '))}{rng.pick((' or ', ' and not ')).join(tests)}"
    return [
        [f"def {helper}(self) -> bool:", *indented([able])],
        ["@step_invariant", f"def {claim}(self) -> bool:", *indented([returned])],
    ]


def _given(rng: Pen, scope: Scope) -> tuple[Scope, str]:
    """Sometimes add a parameter; return the new scope and the parameter's source."""
    if not rng.one_in(3):
        return scope, ""
    var = Var(rng.fresh("c"), rng.pick((*scope.world.sorts, scope.world.enum)))
    return scope.with_vars(var), f", {var.text}: {annotation(var.type)}"


def _formula(rng: Pen, scope: Scope, acts: list[Act], depth: int) -> str:
    def part() -> str:
        return _formula(rng, scope, acts, depth - 1)

    if depth == 0:
        return f"lambda: {_moment(rng, scope, acts)}"
    productions: list[Callable[[], str]] = [
        lambda: f"always(eventually({part()}))",
        lambda: f"eventually({part()})",
        lambda: f"leads_to({part()}, {part()})",
        lambda: f"always({part()})",
        lambda: f"eventually(always({part()}))",
        lambda: f"implies({part()}, {part()})",
        lambda: f"{rng.pick(('all_of', 'any_of'))}({part()}, {part()})",
        lambda: _formula(rng, scope, acts, 0),
    ]
    return rng.pick(productions[:-1] if depth == 3 else productions)()


def _moment(rng: Pen, scope: Scope, acts: list[Act]) -> str:
    """Generate an atomic proposition about the state, the last step or enabledness."""
    kind = rng.number(0, 5)
    if kind == 1:
        return _happened(rng, scope, acts)
    if kind == 2:
        return f"possible({_step(rng, scope, acts)})"
    if kind == 3:
        fields = [each for each in scope.vars if each.root]
        return f"old(self).{fields[0].root} != self.{fields[0].root}"
    return expressions.expr(rng, scope, BOOL)


def _happened(rng: Pen, scope: Scope, acts: list[Act]) -> str:
    return "happened()" if rng.one_in(6) else f"happened({_step(rng, scope, acts)})"


def _step(rng: Pen, scope: Scope, acts: list[Act]) -> str:
    act = rng.pick(acts)
    if act.first is None or rng.one_in(2):
        return f"self.{act.name}"
    return f"self.{act.name}, {expressions.expr(rng, replace(scope, depth=1), act.first)}"
