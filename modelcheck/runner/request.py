"""The frozen request that goes from the command line or the API to an engine."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import asdict, field, replace
from typing import Final, TypeAlias

from modelcheck.engines.options import DEFAULT_ENGINE_OPTIONS, EngineOptions, Options, SearchFlags
from modelcheck.manifests.parameters import RawParameters
from modelcheck.results.verdict import NO_LIMITS, Limits
from modelcheck.source.frozen import frozen

HUNT_SECONDS: Final = 60.0

NoteCallback: TypeAlias = Callable[[str], None]
"""Receives notes for the user, such as which files of a folder were skipped."""


def ignore_note(note: str) -> None:
    """Drop the note."""


def with_hunt_time(limits: Limits) -> Limits:
    """Return the limits of a hunt, which would not end without a time limit."""
    return limits if limits.seconds is not None else replace(limits, seconds=HUNT_SECONDS)


@frozen
class SpecRequest:
    """What every command that runs specs is given."""

    spec: str
    """A file, `file::Class` or a folder."""
    parameters: RawParameters = ()
    limits: Limits = NO_LIMITS
    """The limits for each spec.  A search gets what is left of them."""
    properties: tuple[str, ...] = ()
    """The claims and covers to check; empty means all."""
    model: str | None = None
    """The manifest's model that supplies the values that are not in `parameters`."""
    on_note: NoteCallback = ignore_note
    show: str | None = field(default=None, kw_only=True)
    """The parts of the state that text traces and the graph show."""

    @property
    def runner_limits(self) -> Limits:
        """The limits that the runner enforces on each spec, from the moment it starts to load."""
        return self.limits


@frozen(kw_only=True)
class Presentation:
    """What the reports of a check will show.  Analyses that none of them shows are skipped."""

    has_diagrams: bool = False
    """Whether to run the extra trace analysis that diagrams need."""
    lists_lemmas: bool = True
    """Whether a second search checks the lemmas that a variant's search skips."""
    is_text: bool = False
    """Whether every report is text, which shows only the witnesses of selected covers."""
    has_graph: bool = False
    """Whether to build the state graph."""
    has_profile: bool = False
    """Whether to compute the full profile of the state space."""
    has_short_profile: bool = False
    """Whether to compute a short one otherwise, if a limit ends the search."""
    has_dot_report: bool = False
    """Whether to build a small state graph in place of a missing trace."""


@frozen(kw_only=True)
class CheckRequest(SpecRequest):
    """The arguments of `mc check`, `check()` and `mc bmc`."""

    flags: SearchFlags = field(default_factory=SearchFlags)
    engine_options: EngineOptions = DEFAULT_ENGINE_OPTIONS
    presentation: Presentation = field(default_factory=Presentation)
    is_bounded: bool = False
    """Whether this is `mc bmc`."""
    selects_each: bool = False
    """Whether to check each spec of a file that has several, instead of rejecting it."""
    has_siblings: bool = False
    """Whether this request is for one of those several specs."""
    variant: str | None = None
    """A variant, or `all`, to check against its `breaks` in addition to the spec."""
    variants_only: bool = False
    """Whether to check the variants instead of the spec."""
    within: tuple[str, ...] = ()
    """The constraints that are accepted as bounds."""
    regardless: bool = False
    """Whether to check the spec even if an assumption is false, as is always done for variants."""
    all_advice: bool = False
    """Whether advice may take any number of steps."""
    hunt: bool | None = None
    """Whether to hunt instead of searching.  With `None`, a long search also hunts."""
    seed: int = 0
    """The seed of the hunt."""
    restart: bool = False
    """Whether a search that fills the memory starts again with compressed states."""

    def search_options(self) -> Options:
        """Return the options of a search that has all of the request's limits."""
        names = frozenset(self.properties) or None
        return Options(self.limits, names, limits_advice=not self.all_advice, **asdict(self.flags))

    @property
    def may_have_store(self) -> bool:
        """Whether a search may have checkpoints to commit when it is interrupted."""
        return self.engine_options.store is not None or self.model is not None
