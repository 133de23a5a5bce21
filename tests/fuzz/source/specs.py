"""Whole specs: declarations, helpers, `@init`, actions, claims, and sometimes a subclass."""

from __future__ import annotations

from dataclasses import dataclass, replace

from fuzz.source import actions, claims, declarations, expressions, helpers, temporal
from fuzz.source.draw import Lines, Pen, indented
from fuzz.source.scope import Scope

HEADER = '''"""A made-up spec."""

from __future__ import annotations

from collections import Counter
from enum import Enum
from typing import Annotated, Final, NamedTuple

from annotated_types import Interval, MaxLen
from modelcheck.lang import (
    Formula, Ghost, Map, Ordered, Spec, Symmetric, action, all_of, always, any_of, assume,
    constraint, cover, each, eventually, fail, fair, final, happened, implies, init, invariant,
    leads_to, old, one, oneof, possible, require, step_invariant, subsets, temporal, the,
)

'''


@dataclass(frozen=True)
class MadeUp:
    """The source of a spec, and the class in it that is meant."""

    text: str
    name: str


_HELPERS = (
    helpers.method,
    helpers.method,
    helpers.chooser,
    helpers.procedure,
    helpers.procedure,
)


def written(pen: Pen, *, of_runs: bool = False) -> MadeUp:
    """Make a spec up with this pen, which claims something `of_runs` too."""
    pen.risk = pen.pick((0, 0, 8, 4))
    about = declarations.worlds(pen)
    scope = Scope(about, about.fields)
    made: list[helpers.Written] = []
    functions, methods = (pen.number(0, 2), (1, 4)) if not pen.is_brief else (0, (0, 1))
    for make in [helpers.function] * functions + pen.some(_HELPERS, *methods):
        made.append(make(pen, scope))
        scope = replace(scope, helpers=(*scope.helpers, made[-1].helper))
    starts = actions.init(pen, scope)
    turns = 2 if pen.is_brief else pen.number(3, 4)
    acts = [actions.action(pen, scope, turn, turns) for turn in range(turns)]
    stated = claims.claims(pen, scope)
    if of_runs:
        stated += temporal.endless(pen, scope, acts)
        acts = [(temporal.fairly(pen, lines), name) for lines, name in acts]
    fields = [f"{each.root}: {declarations.annotation(each.type)}" for each in about.fields]
    if about.ghost is not None:
        fields.append(f"ghost: Ghost[{declarations.annotation(about.ghost.type)}]")
    bodies = [starts, *(lines for lines, _ in acts), *stated]
    called = _called(made, bodies)
    methods = [each.lines for each in called if each.helper.text.startswith("self.")]
    functions = [each.lines for each in called if not each.helper.text.startswith("self.")]
    text = "\n\n".join("\n".join([*each, ""]) for each in functions)
    text += "\n\n" + _class("Made", "Spec", [fields, *methods, *bodies])
    name = "Made"
    if pen.one_in(4):
        scope = replace(scope, helpers=tuple(each.helper for each in called))
        text, name = text + _twin(pen, scope, acts), "Twin"
    return MadeUp(HEADER + declarations.declarations(about, text) + text, name)


def _called(made: list[helpers.Written], bodies: list[Lines]) -> list[helpers.Written]:
    """Give the helpers that the bodies call, or that those call: others are refused."""
    text = "\n".join(line for body in bodies for line in body)
    kept: list[helpers.Written] = []
    for one in reversed(made):
        if f"{one.helper.text.removeprefix('self.')}(" in text:
            kept.insert(0, one)
            text += "\n".join(one.lines)
    return kept


def _class(name: str, base: str, parts: list[Lines]) -> str:
    body = "\n\n".join("\n".join(indented(part)) for part in parts)
    return f'class {name}({base}):\n    """Made up."""\n\n{body}\n'


def _twin(pen: Pen, scope: Scope, acts: list[tuple[Lines, str]]) -> str:
    """Give a subclass that does more in an action, or something else."""
    lines, name = pen.pick(acts)
    head = next(line for line in lines if line.startswith("def "))
    given = [each.split(":")[0] for each in head.split("(self")[1].split(", ") if ":" in each]
    names = [each for each in given if each.isidentifier()]
    pen.choices = 0
    inner = replace(scope, steps=True, depth=2)
    extra = actions.Stir(pen, inner, 0, 1, most=0).lines(1, 1)
    body = [f"super().{name}({', '.join(names)})", *extra]
    if pen.one_in(2):
        body = [*extra, f"if {expressions.expr(pen, inner, expressions.BOOL)}:"]
        body.append(f"    super().{name}({', '.join(names)})")
    leading = [line for line in lines if line.strip().startswith("require(m")][:1]
    return "\n\n" + _class("Twin", "Made", [["@action", head, *leading, *indented(body)]])
