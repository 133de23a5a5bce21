"""Generate whole specs: declarations, helpers, `@init`, actions, claims and subclasses."""

from __future__ import annotations

from dataclasses import dataclass, replace

from fuzz.source import actions, claims, declarations, expressions, helpers, temporal
from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.scope import Scope

HEADER = '''"""A generated spec."""

from __future__ import annotations

import bisect, copy, heapq, itertools
from collections import Counter, defaultdict, deque, namedtuple
from enum import Enum
from typing import Annotated, Final, Literal, NamedTuple

from annotated_types import Interval, MaxLen
from modelcheck.lang import (
    Formula, Ghost, Map, Ordered, Spec, Symmetric, action, all_of, always, any_of, assume,
    constraint, cover, each, eventually, fail, fair, final, happened, implies, init, invariant,
    leads_to, old, one, oneof, possible, require, step_invariant, subsets, temporal, the,
)

'''


@dataclass(frozen=True)
class GeneratedSpec:
    """A spec's source and the name of the class to check."""

    text: str
    name: str


_HELPERS = (
    helpers.random_query_method,
    helpers.random_query_method,
    helpers.random_choosing_method,
    helpers.random_mutating_method,
    helpers.random_mutating_method,
)


def random_spec(
    rng: RandomSource, *, with_temporal: bool = False, with_symmetry: bool = False
) -> GeneratedSpec:
    """Generate a spec, optionally with temporal claims or with interchangeable processes."""
    rng.risk = rng.pick((0, 0, 8, 4))
    world = declarations.random_declarations(rng, with_symmetry=with_symmetry)
    scope = Scope(world, world.fields)
    generated: list[helpers.GeneratedHelper] = []
    functions, methods = (rng.number(0, 2), (1, 4)) if not rng.is_brief else (0, (0, 1))
    for make in [helpers.random_function] * functions + rng.sample(_HELPERS, *methods):
        generated.append(make(rng, scope))
        scope = replace(scope, helpers=(*scope.helpers, generated[-1].helper))
    starts = actions.random_init(rng, scope)
    action_count = 2 if rng.is_brief else rng.number(3, 4)
    acts = [actions.random_action(rng, scope, index, action_count) for index in range(action_count)]
    claim_sources = claims.random_claims(rng, scope)
    if with_temporal:
        claim_sources += temporal.random_temporal_members(rng, scope, acts)
        acts = [(temporal.with_random_fairness(rng, lines), name) for lines, name in acts]
    fields = [f"{each.root}: {declarations.render_annotation(each.type)}" for each in world.fields]
    if world.ghost is not None:
        fields.append(f"ghost: Ghost[{declarations.render_annotation(world.ghost.type)}]")
    bodies = [starts, *(lines for lines, _ in acts), *claim_sources]
    called = _used_helpers(generated, bodies)
    methods = [each.lines for each in called if each.helper.text.startswith("self.")]
    functions = [each.lines for each in called if not each.helper.text.startswith("self.")]
    text = "\n\n".join("\n".join([*each, ""]) for each in functions)
    text += "\n\n" + _render_class("Made", "Spec", [fields, *methods, *bodies])
    name = "Made"
    if rng.one_in(4):
        scope = replace(scope, helpers=tuple(each.helper for each in called))
        text, name = text + _random_subclass(rng, scope, acts), "Derived"
    return GeneratedSpec(HEADER + declarations.render_declarations(world, text) + text, name)


def _used_helpers(
    generated: list[helpers.GeneratedHelper], bodies: list[Lines]
) -> list[helpers.GeneratedHelper]:
    """Return the helpers that the bodies call, transitively; unused ones would be rejected."""
    text = "\n".join(line for body in bodies for line in body)
    used: list[helpers.GeneratedHelper] = []
    for helper in reversed(generated):
        if f"{helper.helper.text.removeprefix('self.')}(" in text:
            used.insert(0, helper)
            text += "\n".join(helper.lines)
    return used


def _render_class(name: str, base: str, parts: list[Lines]) -> str:
    body = "\n\n".join("\n".join(indented(part)) for part in parts)
    return f'class {name}({base}):\n    """Generated."""\n\n{body}\n'


def _random_subclass(rng: RandomSource, scope: Scope, acts: list[tuple[Lines, str]]) -> str:
    """Generate a subclass that extends or overrides one action."""
    lines, name = rng.pick(acts)
    head = next(line for line in lines if line.startswith("def "))
    parameters = [each.split(":")[0] for each in head.split("(self")[1].split(", ") if ":" in each]
    names = [each for each in parameters if each.isidentifier()]
    rng.choices = 0
    inner = replace(scope, may_mutate=True, depth=2)
    extra = actions.ProgressGenerator(rng, inner, 0, 1, most=0).random_updates(1, 1)
    body = [f"super().{name}({', '.join(names)})", *extra]
    if rng.one_in(2):
        body = [*extra, f"if {expressions.random_expr(rng, inner, expressions.BOOL)}:"]
        body.append(f"    super().{name}({', '.join(names)})")
    leading = [line for line in lines if line.strip().startswith("require(m")][:1]
    return "\n\n" + _render_class("Derived", "Made", [["@action", head, *leading, *indented(body)]])
