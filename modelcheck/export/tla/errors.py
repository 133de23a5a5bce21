"""Diagnostics for constructs that cannot be translated to TLA+."""

from __future__ import annotations

from typing import ClassVar, Final

from modelcheck.source.diagnostic import Diagnostic


class UnsupportedInTla(Diagnostic):
    """The spec uses a construct that TLA+ or TLC cannot express."""

    code: ClassVar[str] = "MC610"
    says: ClassVar[str] = "TLA+ cannot say {what}"
    advises: ClassVar[str] = "{advice}"

    what: str
    advice: str


EXPORT_DIAGNOSTICS: Final = (UnsupportedInTla,)
