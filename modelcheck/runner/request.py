"""The frozen request that goes from the command line or the API to an engine."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from typing import TypeAlias

from modelcheck.engines.options import DEFAULT_ENGINE_OPTIONS, EngineOptions, Options
from modelcheck.manifests.parameters import RawParameters
from modelcheck.semantics.results.verdict import NO_LIMITS, Limits

NoteCallback: TypeAlias = Callable[[str], None]
"""Receives notes for the user, such as which files of a folder were skipped."""


def ignore_note(note: str) -> None:
    """Drop the note."""


@dataclass(frozen=True)
class SpecRequest:
    """What every command that runs specs is given.  `spec` is a file, `file::Class` or folder.

    `properties` selects claims and covers; empty means all.  The manifest's `model` supplies the
    values that are not in `parameters`.
    """

    spec: str
    parameters: RawParameters = ()
    limits: Limits = NO_LIMITS
    properties: tuple[str, ...] = ()
    model: str | None = None
    on_note: NoteCallback = ignore_note

    @property
    def runner_limits(self) -> Limits:
        """The limits that the runner enforces on each spec, from the moment it starts to load."""
        return self.limits


@dataclass(frozen=True, kw_only=True)
class CheckRequest(SpecRequest):
    """The arguments of `mc check` and `check()`; with `is_bounded`, of `mc bmc`.

    `options` and `engine_options` go to the engine.  Each search replaces the `limits` in `options`
    with what remains of the request's, and the `properties` with the request's.

    `variant` names a variant, or `all`, to check against its `breaks` in addition to the spec, or
    instead of it with `variants_only`.  `within` names the constraints that are accepted as bounds.
    `regardless` checks the spec even if an assumption is false, as is always done for variants.
    `has_diagrams` enables the extra trace analysis that diagrams need.  With `lists_lemmas`, the
    lemmas that a variant's search skips are checked in a second search.
    """

    options: Options = field(default_factory=Options)
    engine_options: EngineOptions = DEFAULT_ENGINE_OPTIONS
    is_bounded: bool = False
    variant: str | None = None
    variants_only: bool = False
    within: tuple[str, ...] = ()
    regardless: bool = False
    has_diagrams: bool = False
    lists_lemmas: bool = True
    is_text_report: bool = False
    """Whether every report is text, which shows only the witnesses of selected covers."""
    has_graph: bool = False
    """Whether to build the state graph, projected onto `show` if that is given."""
    show: str | None = None
    has_dot_report: bool = False
    """Whether to build a small state graph in place of a missing trace."""

    @property
    def may_have_store(self) -> bool:
        """Whether a search may have checkpoints to commit when it is interrupted."""
        return self.engine_options.store is not None or self.model is not None
