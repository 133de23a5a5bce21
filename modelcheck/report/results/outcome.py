"""The result of checking one spec: the input to every report format."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum

from modelcheck.ir.module import Typed
from modelcheck.semantics.results.verdict import PropertyResult, Result
from modelcheck.source.span import SourceFile


class OverallVerdict(Enum):
    """The verdict of a whole run: the worst of its claims'."""

    HOLDS = "holds"
    WITHIN = "holds within"
    """Of the states within constraints that are part of the question."""
    VIOLATED = "violated"
    INCONCLUSIVE = "inconclusive"


@dataclass(frozen=True)
class Timings:
    """How long the parts of a run took; the only part of a report that differs between runs."""

    compile: float
    explore: float
    total: float


@dataclass(frozen=True)
class ExpectedViolations:
    """What a broken twin must break, and what it was found to break, but what it may break.

    It may break lemmas, and a mapping.
    """

    breaks: tuple[str, ...]
    found: tuple[str, ...]

    @property
    def as_declared(self) -> bool:
        """Whether it breaks exactly the claims it names."""
        return set(self.breaks) == set(self.found)

    @property
    def undeclared(self) -> tuple[str, ...]:
        """What it breaks besides."""
        return tuple(each for each in self.found if each not in self.breaks)

    @property
    def missing(self) -> tuple[str, ...]:
        """What it was not found to break."""
        return tuple(each for each in self.breaks if each not in self.found)


@dataclass(frozen=True)
class Outcome:
    """One spec, checked: everything that the reports show.

    `spec` is the way to the class as a person types it, `specs/isis.py::Isis`; `sources` maps
    the paths of spans to their files; `reason` says why the verdict is inconclusive, or why
    `holds` is not enough; `given` has the parameters of the call, as they were typed.
    `declared` is there for a twin that is checked as declared; `model` is that of the spec's
    manifest that was asked for.
    """

    spec: str
    spec_hash: str
    module: Typed
    sources: Mapping[str, SourceFile] = field(repr=False)
    result: Result
    verdict: OverallVerdict
    reason: str | None
    exit_code: int
    seconds: Timings
    engine: str = "python"
    given: tuple[tuple[str, str], ...] = ()
    declared: ExpectedViolations | None = None
    model: str | None = None
    skipped_lemmas: tuple[PropertyResult, ...] = ()
    """Verdicts on a variant's lemmas, which are listed in JSON and affect nothing else."""

    @property
    def differs(self) -> bool:
        """Whether it is a twin that was found to break other claims than it declares.

        What it does not break is known only if every state was seen.
        """
        if self.declared is None or self.declared.as_declared:
            return False
        return bool(self.declared.undeclared) or self.result.is_answered

    @property
    def not_proved(self) -> tuple[str, ...]:
        """The claims that a proof leaves to `mc check`: about whole runs, and refinements."""
        left = (*self.module.temporal, *self.module.refinements)
        return tuple(each.name for each in left) if self.result.method.is_proof else ()

    def module_of(self, name: str) -> Typed:
        """Give the spec whose run breaks the claim `name`.

        A proof for all parameters finds some for which the claim is false: the run is of these.
        """
        found = (each.module for each in self.result.proofs if each.name == name)
        return next(found, None) or self.module


def filter_outcome(outcome: Outcome, names: Collection[str]) -> Outcome:
    """Give what is known of the claims and covers of these names, and nothing of others."""
    found = outcome.result
    kept = replace(
        found,
        properties=tuple(each for each in found.properties if each.name in names),
        covers=tuple(each for each in found.covers if each.name in names),
        untested=(),
    )
    return replace(outcome, result=kept)
