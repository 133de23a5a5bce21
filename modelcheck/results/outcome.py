"""The result of checking one spec: the input to every report format."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import field, replace
from enum import Enum
from typing import TYPE_CHECKING, Literal

from modelcheck.ir.module import Typed
from modelcheck.results.verdict import PropertyResult, Result
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.span import SourceFile

if TYPE_CHECKING:
    from modelcheck.results.analyses import StateGraph


class OverallVerdict(Enum):
    """The verdict of a whole check: the worst of the claims' verdicts."""

    HOLDS = "holds"
    WITHIN = "holds within"
    """Holds in the states within the constraints that `--within` accepts."""
    VIOLATED = "violated"
    INCONCLUSIVE = "inconclusive"


@frozen
class Timings:
    """Phase durations in seconds: the only nondeterministic part of a report."""

    compile: float
    explore: float
    total: float


@frozen
class ExpectedViolations:
    """The claims that a variant declares to violate, and those that it was found to violate.

    `found` excludes lemmas and refinement mappings, which a variant may violate freely.
    """

    breaks: tuple[str, ...]
    found: tuple[str, ...]

    @property
    def as_declared(self) -> bool:
        """Whether exactly the declared claims are violated."""
        return set(self.breaks) == set(self.found)

    @property
    def undeclared(self) -> tuple[str, ...]:
        """The violated claims that are not declared."""
        return tuple(name for name in self.found if name not in self.breaks)

    @property
    def missing(self) -> tuple[str, ...]:
        """The declared claims for which no violation was found."""
        return tuple(name for name in self.breaks if name not in self.found)


@frozen
class HistoryNote:
    """A caveat on the `guarantees`, which hold: they are `trivial`, or ignore a `recovery`."""

    kind: Literal["trivial", "recovery"]
    guarantees: tuple[str, ...]
    text: str


@frozen
class Outcome:
    """One checked spec: everything that the reports show.

    `spec` names the class as a user types it, `specs/isis.py::Isis`. `sources` maps the paths of
    spans to their files. `reason` says why the verdict is inconclusive, or why `holds` is not a
    success. `parameters` has the `-p` values as typed. `declared` is set for a variant that
    is checked against its declaration. `model` names the selected model of the spec's manifest.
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
    parameters: tuple[tuple[str, str], ...] = ()
    declared: ExpectedViolations | None = None
    model: str | None = None
    skipped_lemmas: tuple[PropertyResult, ...] = ()
    """Verdicts on a variant's lemmas, which are listed in JSON and affect nothing else."""
    libraries: tuple[str, ...] = ()
    """The libraries whose objects keep the spec from compiling."""
    not_compiled: tuple[Diagnostic, ...] = ()
    """Why the spec is outside the compiled subset, in source order; empty if it is not."""
    graph: StateGraph | None = field(default=None, repr=False)
    """The state graph, if it was requested."""
    history_notes: tuple[HistoryNote, ...] = ()
    warnings: tuple[Diagnostic, ...] = ()
    """The warnings about its declarations."""
    internal_errors: tuple[str, ...] = ()
    """The errors of the checker that the run has survived, each with what it has cost."""
    has_siblings: bool = False
    """Whether the command checks other specs of the same file, so that a report needs a title."""
    is_drawing_cut_short: bool = False
    """Whether the time limit has ended the full report, so that the plain one stands in."""

    @property
    def differs_from_declaration(self) -> bool:
        """Whether this is a variant whose violations are known to differ from its declaration.

        A missing violation counts only after a complete search.
        """
        if self.declared is None or self.declared.as_declared:
            return False
        is_complete = self.result.is_exhaustive_within_constraints and not self.result.has_undecided
        return bool(self.declared.undeclared) or is_complete

    @property
    def not_proved(self) -> tuple[str, ...]:
        """The liveness claims and refinements, which a proof leaves to `mc check`."""
        module = self.module
        left = (*module.temporal, *module.recoverable_claims(None), *module.refinements)
        return tuple(claim.name for claim in left) if self.result.method.is_proof else ()

    def module_for_claim(self, name: str) -> Typed:
        """Return the module that the counterexample to `name` belongs to.

        A parameterized proof instantiates the spec with the parameter values that refute the claim.
        """
        proof = self.result.proof(name)
        return (proof and proof.module) or self.module


def filter_outcome(outcome: Outcome, names: Collection[str]) -> Outcome:
    """Return `outcome` restricted to the claims and covers `names`, without vacuity warnings."""
    result, names = outcome.result, outcome.module.claim_names().resolve_all(names)
    filtered = replace(
        result,
        properties=tuple(claim for claim in result.properties if claim.name in names),
        covers=tuple(cover for cover in result.covers if cover.name in names),
        untested=(),
    )
    return replace(outcome, result=filtered, history_notes=())
