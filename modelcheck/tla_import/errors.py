"""The diagnostics of `mc import`."""

from __future__ import annotations

from typing import NoReturn

from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import Span


class Untranslatable(Diagnostic):
    """A TLA+ construct has no translation that keeps TLC's meaning."""

    code = "MC650"
    message_template = "cannot import {what}"
    help_template = "{fix}"

    what: str
    fix: str


def refuse(span: Span, what: str, fix: str) -> NoReturn:
    raise SpecError(Untranslatable(what, fix, span=span))
