"""The request of `mc gate`, and its jobs: one spec or variant, one model, one expected result."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from modelcheck.manifests.manifest import NO_RESOURCES, Expectation, Resources
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.phrases import with_regardless
from modelcheck.results.gate import GateRow
from modelcheck.results.verdict import NO_LIMITS, Limits, Result
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import shell_quote

HUNT_MODEL: Final = "hunt"
"""Stands for the model of a hunt in reports."""


@frozen
class Job:
    """One check for the gate to run: a spec or variant, parameter values and the expected result.

    `diagnostics` holds the mismatches detected during collection. `claim_digest` is the manifest's,
    and `source_hash` is the hash of the sources, or `None` if the spec is not hermetic.
    """

    path: Path
    class_name: str
    model: str
    parameters: RawParameters
    expected: Expectation
    claim_digest: str | None = None
    diagnostics: tuple[Diagnostic, ...] = ()
    source_hash: str | None = None
    is_slow: bool = False
    resources: Resources = NO_RESOURCES
    drops_dead_messages: bool = False
    cross_check: int | None = None
    hunt_seed: int | None = None
    """Set if the job is a hunt, whose `model` is `HUNT_MODEL`."""
    recorded_states: int = 0
    """The manifest's `distinctStates`, if it has any and the job `may_give_up`."""
    may_give_up: bool = False
    """Whether `search_with_budgets` may leave the search unfinished."""
    presumes_any_order: bool = True
    """Whether the spec may be compiled with order sites, as it was not up to release 0.6.0."""

    counts_states: bool = True
    """Whether a manifest or a page wants the counts of a search without symmetry reduction."""
    is_for_writing: bool = False
    """Whether `--write` is to record the result."""

    @property
    def needs_released_budgets(self) -> bool:
        """Whether a search that is given up must have seen the states that a manifest assumes.

        A table with only violations lists those of a search that merges no states.
        """
        return self.is_for_writing or self.expected.is_partial

    @property
    def is_variant(self) -> bool:
        return self.expected.holds is None

    @property
    def spec(self) -> str:
        """The target in command-line syntax, `path::Class`."""
        return f"{self.path}::{self.class_name}"

    @property
    def command(self) -> str:
        """The command line that reproduces this job."""
        if self.hunt_seed is not None:
            values = (f" -p {shell_quote(f'{name}={text}')}" for name, text in self.parameters)
            hunt = f"--hunt --seed {self.hunt_seed} --keep-going"
            return f"mc check {shell_quote(self.spec)}{''.join(values)} {hunt}"
        model = f" --model {self.model}" if self.parameters else ""  # there may be no manifest
        drop = " --drop-dead-messages" if self.drops_dead_messages else ""
        return f"mc check {shell_quote(self.spec)}{model}{drop} --keep-going"

    def command_for(self, result: Result) -> str:
        """Return the command line that reproduces `result`, even if an assumption is false."""
        if self.is_variant:  # `mc check` never skips a variant.
            return self.command
        return with_regardless(self.command, result)


@frozen
class GateRequest:
    """The arguments of `mc gate`. `path` is a folder or a spec.

    `slow` includes the slow models, `processes` defaults to the number of CPUs, and `fresh` ignores
    cached results.  For `cross_check`, see `EngineOptions`.
    """

    path: Path
    slow: bool = False
    limits: Limits = NO_LIMITS
    processes: int | None = None
    fresh: bool = False
    cross_check: int | None = None


def failed_row(
    spec: str, model: str | None, findings: tuple[Diagnostic, ...], code: int = ExitCode.UNREACHED
) -> GateRow:
    """Return a row that has diagnostics in place of a result."""
    return GateRow(spec, model, None, None, None, 0.0, findings, code)
