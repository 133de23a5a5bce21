"""Diagnostics about the choice between compiled code and the Python engine."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic, Rewritable


class CompilerFailure(Rewritable):
    """The compiler ran out of stack, or failed with an internal error."""

    code: ClassVar[str] = "MC298"
    message_template: ClassVar[str] = "`{name}` cannot be compiled: {cause}"
    help_template: ClassVar[str] = "{instead}"

    name: str
    cause: str = "it is nested too deeply"
    instead: str = "split it into helpers, or replace a long `elif` chain with a dict lookup"


class CompiledSpecRequired(Diagnostic):
    """A command needs the IR of a spec that is outside the compiled subset."""

    code: ClassVar[str] = "MC299"
    message_template: ClassVar[str] = "{what} requires `{spec}` to be within the compiled subset"
    help_template: ClassVar[str] = (
        "rewrite {lines}, or use plain `mc check`, which falls back to the Python engine"
    )

    what: str
    spec: str
    lines: str


TIER_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (CompilerFailure, CompiledSpecRequired)
