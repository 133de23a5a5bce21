"""Generate whole specs in plain Python, without bounds, by filling the templates of features."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from fuzz.source.draw import Lines, RandomSource, indented
from fuzz.source.plain.extra_features import EXTRA_FEATURES
from fuzz.source.plain.features import CORE, FEATURES, Feature
from fuzz.source.specs import GeneratedSpec

HEADER: Final = '''"""A generated spec."""

import bisect, copy, heapq, itertools, logging, math, operator
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass, field, replace
from enum import IntEnum, StrEnum
from typing import ClassVar, Literal, NamedTuple, TypedDict

from modelcheck import Spec, Symmetric, action, invariant, require
'''

_GUARDS: Final = ("require(0 <= k < N)", "require(k in range(N))", "require(k in [0, *STEPS])")
_BLOCKS: Final = (
    *("if <bool>:", "if <int> + <effect> > <value>:", "if <bool> and <effect> or <effect>:"),
    *("for _ in range(k):", "if [<int>, <effect>] < [<value>, <int>]:"),
)
_PARENTHESISED: Final = ("int", "bool", "effect")
_READS_PER_ACTION: Final = 3


def random_plain_spec(rng: RandomSource, *, with_extras: bool = False) -> GeneratedSpec:
    """Generate a spec with a few actions, which mix the templates of a few features."""
    extras = rng.sample(EXTRA_FEATURES, 1, 2) if with_extras else []
    features = [CORE, *extras, *rng.sample(FEATURES, 1, 3 - len(extras))]
    writer = _Writer(rng, features)
    templates = [each for feature in features for each in _templates(feature)]

    def body() -> Lines:
        lines = writer.fill(rng.pick(templates))
        if rng.one_in(2):
            lines += [*writer.fill(rng.pick(_BLOCKS)), *indented(writer.fill(rng.pick(templates)))]
        return lines

    return writer.spec([body() for _ in range(rng.number(4, 6))])


def covering_plain_specs(rng: RandomSource, count: int) -> list[GeneratedSpec]:
    """Generate `count` specs that together use every template, one per action."""
    specs: list[GeneratedSpec] = []
    for number in range(count):
        features = [CORE, *FEATURES[number::count]]
        writer = _Writer(rng, features)
        covered = features[1:] if number else features
        specs.append(writer.spec([writer.fill(x) for each in covered for x in _templates(each)]))
    return specs


def _templates(feature: Feature) -> list[str]:
    """Return the feature's statements, and statements that store the values of its expressions."""
    reads = [
        f"int({each})" if kind == "bool" else each
        for kind in _PARENTHESISED
        for each in feature.expressions.get(kind, ())
    ]
    starts = range(0, len(reads), _READS_PER_ACTION)
    groups = (", ".join(reads[start : start + _READS_PER_ACTION]) for start in starts)
    return [*feature.statements, *(f"self.out = [{each}]" for each in groups)]


class _Writer:
    def __init__(self, rng: RandomSource, features: Sequence[Feature]) -> None:
        self._rng, self._features = rng, features
        self._expressions: dict[str, list[str]] = defaultdict(list)
        for feature in features:
            for kind, templates in feature.expressions.items():
                self._expressions[kind] += templates

    def fill(self, template: str) -> Lines:
        return self._expand(template, 2).split("\n")

    def _expand(self, template: str, depth: int) -> str:
        def expression(hole: re.Match[str]) -> str:
            options = self._expressions[hole[1]]
            leaves = [each for each in options if depth > 0 or not re.search(r"<\w+>", each)]
            text = self._expand(self._rng.pick(leaves or options), depth - 1)
            return f"({text})" if hole[1] in _PARENTHESISED else text

        return re.sub(r"<(\w+)>", expression, template)

    def spec(self, bodies: Sequence[Lines]) -> GeneratedSpec:
        members = self._fields()
        for index, body in enumerate(bodies):
            members += ["", *self._action(f"act{index}", body)]
        members += ["", "@invariant", "def claim(self, slot: Slot, k: int):"]
        claim = ["if k not in range(N):", "    return True", "p = slot.owner"]
        members += indented([*claim, *self.fill("return slot.is_open or <bool> or <int> < 3")])
        declarations = "\n".join(each.declarations for each in self._features)
        body = "\n".join(indented(members))
        return GeneratedSpec(f"{HEADER}{declarations}\n\nclass Made(Spec):\n{body}\n", "Made")

    def _fields(self) -> Lines:
        """Declare the fields with defaults, or those of the features in `__init__`."""
        added = [field for each in self._features[1:] for field in each.fields]
        if self._rng.one_in(3):
            added = ["", "def __init__(self):", *indented([f"self.{each}" for each in added])]
        return [*CORE.fields, *added]

    def _action(self, name: str, body: Lines) -> Lines:
        has_process = any(re.search(r"\bp\b", line) for line in body)
        decorator = '@action(by="clock")' if self._rng.one_in(4) else "@action"
        parameters = ("p: Proc, " if has_process else "") + self._rng.pick(("k", "k: int"))
        guard = self._rng.pick(_GUARDS)
        return [decorator, f"def {name}(self, {parameters}):", *indented([guard, *body])]
