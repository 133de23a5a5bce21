"""Generate whole specs: declarations, helpers, `@init`, actions, claims and subclasses."""

from __future__ import annotations

from dataclasses import dataclass, replace

from fuzz.source import actions, claims, declarations, expressions, helpers, temporal
from fuzz.source.draw import Lines, Pen, indented
from fuzz.source.scope import Scope

HEADER = '''"""A generated spec."""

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
    """A spec's source and the name of the class to check."""

    text: str
    name: str


_HELPERS = (
    helpers.method,
    helpers.method,
    helpers.chooser,
    helpers.procedure,
    helpers.procedure,
)


def written(rng: Pen, *, of_runs: bool = False) -> MadeUp:
    """Generate a spec, optionally with temporal claims."""
    rng.risk = rng.pick((0, 0, 8, 4))
    world = declarations.worlds(rng)
    scope = Scope(world, world.fields)
    generated: list[helpers.Written] = []
    functions, methods = (rng.number(0, 2), (1, 4)) if not rng.is_brief else (0, (0, 1))
    for make in [helpers.function] * functions + rng.some(_HELPERS, *methods):
        generated.append(make(rng, scope))
        scope = replace(scope, helpers=(*scope.helpers, generated[-1].helper))
    starts = actions.init(rng, scope)
    action_count = 2 if rng.is_brief else rng.number(3, 4)
    acts = [actions.action(rng, scope, index, action_count) for index in range(action_count)]
    claim_sources = claims.claims(rng, scope)
    if of_runs:
        claim_sources += temporal.endless(rng, scope, acts)
        acts = [(temporal.fairly(rng, lines), name) for lines, name in acts]
    fields = [f"{each.root}: {declarations.annotation(each.type)}" for each in world.fields]
    if world.ghost is not None:
        fields.append(f"ghost: Ghost[{declarations.annotation(world.ghost.type)}]")
    bodies = [starts, *(lines for lines, _ in acts), *claim_sources]
    called = _called(generated, bodies)
    methods = [each.lines for each in called if each.helper.text.startswith("self.")]
    functions = [each.lines for each in called if not each.helper.text.startswith("self.")]
    text = "\n\n".join("\n".join([*each, ""]) for each in functions)
    text += "\n\n" + _class("Made", "Spec", [fields, *methods, *bodies])
    name = "Made"
    if rng.one_in(4):
        scope = replace(scope, helpers=tuple(each.helper for each in called))
        text, name = text + _twin(rng, scope, acts), "Derived"
    return MadeUp(HEADER + declarations.declarations(world, text) + text, name)


def _called(generated: list[helpers.Written], bodies: list[Lines]) -> list[helpers.Written]:
    """Return the helpers that the bodies call, transitively; unused ones would be rejected."""
    text = "\n".join(line for body in bodies for line in body)
    used: list[helpers.Written] = []
    for helper in reversed(generated):
        if f"{helper.helper.text.removeprefix('self.')}(" in text:
            used.insert(0, helper)
            text += "\n".join(helper.lines)
    return used


def _class(name: str, base: str, parts: list[Lines]) -> str:
    body = "\n\n".join("\n".join(indented(part)) for part in parts)
    return f'class {name}({base}):\n    """Generated."""\n\n{body}\n'


def _twin(rng: Pen, scope: Scope, acts: list[tuple[Lines, str]]) -> str:
    """Generate a subclass that extends or overrides one action."""
    lines, name = rng.pick(acts)
    head = next(line for line in lines if line.startswith("def "))
    parameters = [each.split(":")[0] for each in head.split("(self")[1].split(", ") if ":" in each]
    names = [each for each in parameters if each.isidentifier()]
    rng.choices = 0
    inner = replace(scope, steps=True, depth=2)
    extra = actions.Stir(rng, inner, 0, 1, most=0).lines(1, 1)
    body = [f"super().{name}({', '.join(names)})", *extra]
    if rng.one_in(2):
        body = [*extra, f"if {expressions.expr(rng, inner, expressions.BOOL)}:"]
        body.append(f"    super().{name}({', '.join(names)})")
    leading = [line for line in lines if line.strip().startswith("require(m")][:1]
    return "\n\n" + _class("Derived", "Made", [["@action", head, *leading, *indented(body)]])
