"""Serialize diagnostics as JSON, and objects as JSON Lines."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.report.json_values import Json
    from modelcheck.source.diagnostic import Diagnostic

_SURROGATES: Final = re.compile("[\ud800-\udfff]")
"""Halves of pairs of UTF-16: Python has one for each byte of a file's name that is not text."""


def json_line(report: dict[str, Json]) -> str:
    r"""Give an object as one line of JSON, without an end of line.

    A half of a pair, which many programs do not read, stands there as text: `\udce9`.
    """
    text = json.dumps(report, ensure_ascii=False)
    return _SURROGATES.sub(lambda half: f"\\\\u{ord(half[0]):04x}", text)


def diagnostic_json(found: Diagnostic) -> dict[str, Json]:
    """Give a finding with its code, what it says, and its place, where it has one."""
    span = found.span
    return {
        "code": found.code,
        "message": found.message,
        "help": found.help,
        "path": span.path or None,
        "line": span.line or None,
        "column": span.column or None,
    }
