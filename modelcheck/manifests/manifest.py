"""Manifest data model: a spec's models and their expected results."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import field, replace
from enum import Enum
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, TypeAlias

from modelcheck.source.frozen import frozen
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from pathlib import Path

    from modelcheck.manifests.parameters import RawParameters


class TimeClass(Enum):
    """Every gate checks `fast` models; `slow` ones need `--all`."""

    FAST = "fast"
    SLOW = "slow"


class ResultKind(Enum):
    """The overall result of checking a model."""

    SUCCESS = "success"
    SAFETY = "safety failure"
    DEADLOCK = "deadlock failure"
    LIVENESS = "liveness failure"
    ASSUMPTION = "assumption failure"
    EVALUATION = "evaluation failure"
    NO_VIOLATION_FOUND = "no violation found"
    """The best result of a search by paths, which is never exhaustive."""


class Mode(Enum):
    """How a model is checked."""

    EXHAUSTIVE = "exhaustive search"


CoverDepths: TypeAlias = tuple[tuple[str, int], ...]
"""Cover names with the length of the shortest trace that reaches each."""

LOOP: Final = "loop"

TraceLength: TypeAlias = int | Literal["loop"]
"""The number of steps in a shortest trace, or `LOOP` for a liveness counterexample."""

ViolationLengths: TypeAlias = tuple[tuple[str, TraceLength | None], ...]
"""Claim names with the length of their counterexample; `None` accepts any length."""


@frozen
class Expectation:
    """The expected result of checking one model of a spec or variant.

    `distinct`, `generated` and `depth` are measured without symmetry reduction. `orbits` is the
    number of distinct states with it, or `None` if no sort is symmetric. A brief model has none of
    these counts.

    `holds` lists the claims that hold, and is `None` for a variant. `untested` lists the vacuous
    claims, and is `None` if the manifest omits the key. `within` lists the constraints that exclude
    states. `spans` maps each key to its source span, and "" to that of the table.
    """

    result: ResultKind
    distinct: int | None
    generated: int | None
    depth: int | None
    orbits: int | None
    holds: tuple[str, ...] | None
    violated: ViolationLengths
    covers: CoverDepths
    unreachable: tuple[str, ...]
    dead: tuple[str, ...]
    untested: tuple[str, ...] | None
    within: tuple[str, ...]
    spans: Mapping[str, Span] = field(compare=False, repr=False)
    exempt: frozenset[str] = frozenset()
    """Claims that a variant may violate without declaring them."""
    proved: tuple[str, ...] = ()
    """Claims that are inductive given the spec's lemmas."""
    for_all: tuple[str, ...] = ()
    """Constants for all of whose values the `proved` claims are inductive."""
    vacuous: tuple[str, ...] | None = None
    """The liveness claims that hold vacuously; `None` where the manifest does not opt in."""
    is_partial: bool = False
    """Whether only `violated` is recorded, so that the search need not finish."""
    is_vacuity_checked: bool = False
    """Whether `untested` and `vacuous` come from all the vacuity checks, which must run again."""
    has_only_orbits: bool = False
    """Whether the model is full, but too large for the counts without symmetry reduction."""
    checked: tuple[str, ...] | None = None
    """The claims of which no violation is to be found, if the model lists them."""

    @property
    def is_brief(self) -> bool:
        """Whether the model lists only claims and no state counts."""
        return self.distinct is None and not (self.has_only_orbits or self.is_partial)

    @property
    def has_covers(self) -> bool:
        """Whether the depths of covers are to be compared."""
        return not self.is_brief or "covers" in self.spans

    def allows_violation(self, name: str) -> bool:
        """Return whether the claim is expected to be violated, or exempt."""
        is_listed = name in self.exempt or name in dict(self.violated)
        return is_listed and name not in (self.holds or ())

    def with_full_names(self, resolve: Callable[[str], str]) -> Expectation:
        """Return the expectation with `resolve` applied to the names of claims and covers."""
        lists = {
            key: tuple(dict.fromkeys(map(resolve, names)))
            for key in ("holds", "unreachable", "untested", "vacuous", "proved", "checked")
            if (names := getattr(self, key))
        }
        return replace(
            self,
            violated=tuple(dict.fromkeys((resolve(name), steps) for name, steps in self.violated)),
            covers=tuple((resolve(name), steps) for name, steps in self.covers),
            **lists,
        )

    def key_span(self, key: str, name: str | None = None) -> Span:
        """Return the span of `name` under `key`, falling back to the key and then the table."""
        inside = self.spans.get(f"{key}.{name}")
        return inside or self.spans.get(key) or self.spans[""]


def expect_violations(breaks: tuple[str, ...], exempt: frozenset[str], span: Span) -> Expectation:
    """Return the expectation for a variant given only the claims that it must violate."""
    violated = tuple((name, None) for name in breaks)
    return Expectation(
        *(ResultKind.SAFETY, None, None, None, None, None, violated, (), (), (), None, ()),
        {"": span},
        exempt,
    )


class Resources(NamedTuple):
    """The values of `--store`, `--cluster` and `--memory` for a model."""

    store: Path | None = None
    cluster: str | None = None
    memory_bytes: int | None = None

    @property
    def is_sharded(self) -> bool:
        """Whether the model asks for the sharded search."""
        return self.store is not None or self.cluster is not None


NO_RESOURCES: Final = Resources()


@frozen
class Model:
    """A named set of parameter values, with the expected results of the spec and its variants."""

    name: str
    time: TimeClass
    mode: Mode
    parameters: RawParameters
    expected: Expectation
    variants: tuple[tuple[str, Expectation], ...]
    resources: Resources = NO_RESOURCES
    siblings: tuple[tuple[str, Expectation], ...] = ()
    """The other specs of a file that has several; `expected` is that of the first."""
    drops_dead_messages: bool = False


@frozen
class HuntedVariant:
    """A variant whose violations a hunt must find, with these parameters and this seed."""

    name: str
    parameters: RawParameters
    seed: int
    time: TimeClass
    span: Span = field(compare=False, repr=False)


@frozen
class ClassifyModel:
    """The model for `mc classify`.  `parameters` and `within` include those of the model `name`."""

    name: str | None = None
    parameters: RawParameters = ()
    within: tuple[str, ...] = ()
    span: Span = field(default=NO_SPAN, compare=False, repr=False)


@frozen
class Manifest:
    """The models of a spec, one of which is named `default`.

    `claims` is the digest of the spec's claims, if recorded, and `claims_span` its span.
    `min_mutation_score` is the minimum mutation score in percent.
    """

    path: str
    models: tuple[Model, ...]
    claims: str | None
    claims_span: Span = field(compare=False, repr=False)
    min_mutation_score: int | None = None
    min_score_span: Span = field(default=NO_SPAN, compare=False, repr=False)
    is_short: bool = False
    """Whether the only model is written at the top level, without a `[models]` table."""
    classify: ClassifyModel = ClassifyModel()
    hunts: tuple[HuntedVariant, ...] = ()

    def is_hunted(self, variant: str) -> bool:
        """Return whether a variant has a hunt, so that the default model need not list it."""
        return any(hunt.name == variant for hunt in self.hunts)
