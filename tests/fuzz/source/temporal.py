"""Claims about whole runs, with parameters, and sets of steps that runs are fair to."""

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
    """An action, and the type of its first parameter if a spec has a word for its values."""

    name: str
    first: Type | None


def endless(pen: Pen, scope: Scope, acts: list[tuple[Lines, str]]) -> list[Lines]:
    """Give some claims about whole runs, and fair sets of steps."""
    readers = tuple(each for each in scope.helpers if not (each.has_effects or each.chooses))
    around = replace(scope, helpers=readers, chooses=False, depth=2)
    known = [Act(name, _first(scope, lines)) for lines, name in acts]
    fair = [_fair(pen, around, known) for _ in range(pen.pick((2, 1, 3, 0)))]
    claimed = [_claim(pen, around, known) for _ in range(pen.number(1, 2))]
    return [*fair, *claimed, *(_of_steps(pen, around, known) if pen.one_in(2) else [])]


def fairly(pen: Pen, lines: Lines) -> Lines:
    """Give an action as it is, or with a fair set for each value of its parameters."""
    kind = pen.pick(("", "", "weak", "strong"))
    return [f'@action(fair="{kind}")', *lines[1:]] if kind else lines


def _first(scope: Scope, lines: Lines) -> Type | None:
    head = next(line for line in lines if line.startswith("def "))
    found = re.search(r"\(self, \w+: (\w+)[,)]", head)
    named = {annotation(each): each for each in (*scope.world.sorts, scope.world.enum, BOOL)}
    return named.get(found[1]) if found else None


def _fair(pen: Pen, scope: Scope, acts: list[Act]) -> Lines:
    inner, takes = _given(pen, scope)
    steps = _happened(pen, inner, acts)
    if pen.one_in(2):
        steps += f" and {_moment(pen, inner, acts)}"
    kind = pen.pick(("weak", "strong"))
    return [
        f'@fair("{kind}")',
        f"def {pen.fresh('set')}(self{takes}) -> bool:",
        f"    return {steps}",
    ]


def _claim(pen: Pen, scope: Scope, acts: list[Act]) -> Lines:
    inner, takes = _given(pen, scope)
    body = [f"return {_formula(pen, inner, acts, 3)}"]
    return ["@temporal", f"def {pen.fresh('run')}(self{takes}) -> Formula:", *indented(body)]


def _of_steps(pen: Pen, scope: Scope, acts: list[Act]) -> list[Lines]:
    """Give a claim about steps that asks what is possible, before them too, by a helper."""
    helper, claim = pen.fresh("able"), pen.fresh("steps")
    able = f"return possible({_step(pen, replace(scope, helpers=()), acts)})"
    tests = [_happened(pen, scope, acts), f"{pen.pick(('old(self)', 'self'))}.{helper}()"]
    said = f"return {pen.pick(('', 'not '))}{pen.pick((' or ', ' and not ')).join(tests)}"
    return [
        [f"def {helper}(self) -> bool:", *indented([able])],
        ["@step_invariant", f"def {claim}(self) -> bool:", *indented([said])],
    ]


def _given(pen: Pen, scope: Scope) -> tuple[Scope, str]:
    """Give the scope with the parameters of a method, mostly none, and their text."""
    if not pen.one_in(3):
        return scope, ""
    var = Var(pen.fresh("c"), pen.pick((*scope.world.sorts, scope.world.enum)))
    return scope.with_vars(var), f", {var.text}: {annotation(var.type)}"


def _formula(pen: Pen, scope: Scope, acts: list[Act], depth: int) -> str:
    def part() -> str:
        return _formula(pen, scope, acts, depth - 1)

    if depth == 0:
        return f"lambda: {_moment(pen, scope, acts)}"
    ways: list[Callable[[], str]] = [
        lambda: f"always(eventually({part()}))",
        lambda: f"eventually({part()})",
        lambda: f"leads_to({part()}, {part()})",
        lambda: f"always({part()})",
        lambda: f"eventually(always({part()}))",
        lambda: f"implies({part()}, {part()})",
        lambda: f"{pen.pick(('all_of', 'any_of'))}({part()}, {part()})",
        lambda: _formula(pen, scope, acts, 0),
    ]
    return pen.pick(ways[:-1] if depth == 3 else ways)()


def _moment(pen: Pen, scope: Scope, acts: list[Act]) -> str:
    """Give a condition on a moment: on the state, the step that led to it, or what is possible."""
    way = pen.number(0, 5)
    if way == 1:
        return _happened(pen, scope, acts)
    if way == 2:
        return f"possible({_step(pen, scope, acts)})"
    if way == 3:
        fields = [each for each in scope.vars if each.root]
        return f"old(self).{fields[0].root} != self.{fields[0].root}"
    return expressions.expr(pen, scope, BOOL)


def _happened(pen: Pen, scope: Scope, acts: list[Act]) -> str:
    return "happened()" if pen.one_in(6) else f"happened({_step(pen, scope, acts)})"


def _step(pen: Pen, scope: Scope, acts: list[Act]) -> str:
    act = pen.pick(acts)
    if act.first is None or pen.one_in(2):
        return f"self.{act.name}"
    return f"self.{act.name}, {expressions.expr(pen, replace(scope, depth=1), act.first)}"
