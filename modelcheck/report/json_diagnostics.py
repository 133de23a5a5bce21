"""Serialize diagnostics as JSON, and objects as JSON Lines."""

from __future__ import annotations

import json
import re
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from modelcheck.report.json_values import Json
    from modelcheck.source.diagnostic import Diagnostic

_SURROGATES: Final = re.compile("[\ud800-\udfff]")
"""Lone surrogates, which Python uses for the undecodable bytes of a file name."""


def json_line(report: dict[str, Json]) -> str:
    r"""Serialize an object as one line of JSON, without a trailing newline.

    Many parsers reject lone surrogates, so they are written as literal text: `\udce9`.
    """
    text = json.dumps(report, ensure_ascii=False)
    return _SURROGATES.sub(lambda surrogate: f"\\\\u{ord(surrogate[0]):04x}", text)


def diagnostic_json(diagnostic: Diagnostic) -> dict[str, Json]:
    """Return the JSON object of a diagnostic; an unknown location is `null`."""
    span = diagnostic.span
    return {
        "code": diagnostic.code,
        "message": diagnostic.message,
        "help": "\n".join([diagnostic.help, *diagnostic.help_lines]),
        "path": span.path or None,
        "line": span.line or None,
        "column": span.column or None,
    }
