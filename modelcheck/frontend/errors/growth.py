"""Diagnostics from loading a spec, and its mapping file, for a log."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class MappingFileFailed(Diagnostic):
    """A mapping file cannot be executed."""

    code: ClassVar[str] = "MC880"
    message_template: ClassVar[str] = "cannot load the mapping: {problem}"
    help_template: ClassVar[str] = "{hint}"

    problem: str
    hint: str


class SizeNotAdjustable(Diagnostic):
    """A log names more elements than a sort can be given."""

    code: ClassVar[str] = "MC881"
    message_template: ClassVar[str] = "the log names {needed:,} of `{name}`, whose size is {size:,}"
    help_template: ClassVar[str] = "{hint}"

    name: str
    size: int
    needed: int
    hint: str


GROWTH_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (MappingFileFailed, SizeNotAdjustable)
