"""Diagnostics for steps that depend on more than the state."""

from __future__ import annotations

from typing import ClassVar

from modelcheck.source.diagnostic import Diagnostic


class ExternalInput(Diagnostic):
    """A method uses randomness, a clock or I/O."""

    code: ClassVar[str] = "MC297"
    message_template: ClassVar[str] = "`{name}` {cause}, so a step cannot be repeated"
    help_template: ClassVar[str] = "{instead}"

    name: str
    cause: str
    instead: str


EFFECT_DIAGNOSTICS: tuple[type[Diagnostic], ...] = (ExternalInput,)
