"""Diagnostics for constructs that cannot be translated to TLA+."""

from __future__ import annotations

from typing import ClassVar, Final

from modelcheck.source.diagnostic import Diagnostic


class UnsupportedInTla(Diagnostic):
    """The spec uses a construct that TLA+ or TLC cannot express."""

    code: ClassVar[str] = "MC610"
    message_template: ClassVar[str] = "TLA+ cannot say {what}"
    help_template: ClassVar[str] = "{advice}"

    what: str
    advice: str


EXPORT_DIAGNOSTICS: Final = (UnsupportedInTla,)
