"""The arguments of `mc check`, as a frozen request."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TypeAlias

from modelcheck.commands.common.engine_options import DEFAULT_ENGINE_OPTIONS, EngineOptions
from modelcheck.manifests.parameters import RawParameters
from modelcheck.semantics.results.verdict import NO_LIMITS, Limits

NoteCallback: TypeAlias = Callable[[str], None]
"""Told what of a folder is passed over, a sentence at a time."""


def ignore_note(note: str) -> None:
    """Drop the note."""


@dataclass(frozen=True)
class CheckRequest:
    """What `mc check` is asked for.

    `properties` names claims and covers, none of them means all; `variant` names a broken
    twin to check as declared beside the spec, or is `all`.  `model` names a model of the spec's
    manifest: its parameters stand behind those that are given.  `regardless` explores a spec
    under a false assumption too, as twins always are.  `needs_fairness` is as in `Options`.
    `tell` hears what of a folder is passed over.  `within` names constraints that are part of the
    question.  Where the report `has_pictures` of runs, more is found out about these.  Where the
    request `is_alone`, the spec beside which a variant stands is not checked.  With
    `lists_lemmas`, the lemmas that a variant's search skips are checked in a second search.
    """

    spec: str
    given: RawParameters = ()
    limits: Limits = NO_LIMITS
    keep_going: bool = False
    properties: tuple[str, ...] = ()
    variant: str | None = None
    means: EngineOptions = DEFAULT_ENGINE_OPTIONS
    model: str | None = None
    regardless: bool = False
    tell: NoteCallback = ignore_note
    needs_fairness: bool = False
    within: tuple[str, ...] = ()
    has_pictures: bool = False
    is_alone: bool = False
    lists_lemmas: bool = True
