"""Parse the checkers' output and normalise their state counts.

In modelcheck and TLC, `generated` is the initial states plus every transition.  SPIN's
`transitions` (stored + matched) is the same number, because the initial state is stored.  Rumur's
`rules fired` counts only transitions, and is one less because each model has one initial state.
"""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from decimal import Decimal
from typing import Final

from comparison.models import Counts

_TLC: Final = re.compile(
    r"^(\d+) states generated, (\d+) distinct states found, (\d+) states left on queue",
    re.MULTILINE,
)
_SPIN_STORED: Final = re.compile(r"^\s*(\S+) states, stored", re.MULTILINE)
_SPIN_TRANSITIONS: Final = re.compile(r"^\s*(\S+) transitions \(= stored\+matched\)", re.MULTILINE)
_SPIN_ERRORS: Final = re.compile(r"errors: (\d+)")
_RUMUR: Final = re.compile(r"^\s*(\d+) states, (\d+) rules fired in", re.MULTILINE)
_RUMUR_INITIAL: Final = 1
_C_BASELINE: Final = re.compile(r"^(\d+) distinct, (\d+) generated$", re.MULTILINE)


class UnreadableOutputError(Exception):
    """The output does not report a complete search without errors."""


@dataclass(frozen=True)
class SearchStatistics:
    """The statistics of a successful search.

    `rounding` is the possible error in `generated` if it was printed with limited precision.  Only
    modelcheck reports `compile_s` and `explore_s`.
    """

    distinct: int
    generated: int
    rounding: int = 0
    compile_s: float | None = None
    explore_s: float | None = None

    def agrees_with(self, counts: Counts) -> bool:
        """Return whether these are the expected counts, to the printed precision."""
        error = abs(self.generated - counts.generated)
        return self.distinct == counts.distinct and error <= self.rounding


def parse_tlc_output(text: str) -> SearchStatistics:
    """Parse TLC's final statistics.  Raises: `UnreadableOutputError`."""
    match = _TLC.search(text)
    if match is None or "No error has been found" not in text or match[3] != "0":
        raise UnreadableOutputError(_last_lines(text))
    return SearchStatistics(distinct=int(match[2]), generated=int(match[1]))


def parse_spin_output(text: str) -> SearchStatistics:
    """Parse the statistics of a SPIN verifier.  Raises: `UnreadableOutputError`."""
    stored, transitions = _SPIN_STORED.search(text), _SPIN_TRANSITIONS.search(text)
    errors = _SPIN_ERRORS.search(text)
    is_truncated = "Search not completed" in text or "max search depth too small" in text
    if stored is None or transitions is None or errors is None or errors[1] != "0" or is_truncated:
        raise UnreadableOutputError(_last_lines(text))
    generated, rounding = _parse_rounded_number(transitions[1])
    return SearchStatistics(distinct=int(stored[1]), generated=generated, rounding=rounding)


def parse_rumur_output(text: str) -> SearchStatistics:
    """Parse the statistics of a Rumur verifier.  Raises: `UnreadableOutputError`."""
    match = _RUMUR.search(text)
    if match is None or "No error found" not in text:
        raise UnreadableOutputError(_last_lines(text))
    return SearchStatistics(distinct=int(match[1]), generated=int(match[2]) + _RUMUR_INITIAL)


def parse_c_baseline_output(text: str) -> SearchStatistics:
    """Parse the counts of the C baseline.  Raises: `UnreadableOutputError`."""
    match = _C_BASELINE.search(text)
    if match is None:
        raise UnreadableOutputError(_last_lines(text))
    return SearchStatistics(distinct=int(match[1]), generated=int(match[2]))


def parse_modelcheck_output(text: str) -> SearchStatistics:
    """Parse modelcheck's JSON report.  Raises: `UnreadableOutputError`."""
    line = re.search(r"^\{.*", text, re.MULTILINE)  # The notes of standard error surround it.
    try:
        report = json.loads(line[0] if line else text)
    except json.JSONDecodeError:
        raise UnreadableOutputError(_last_lines(text)) from None
    if report["verdict"] != "holds" or not report["complete"]:
        raise UnreadableOutputError(_last_lines(text))
    if report["engine"] != "native":
        message = f"explored by the {report['engine']} engine, which is not what is measured"
        raise UnreadableOutputError(message)
    return SearchStatistics(
        distinct=report["distinct"],
        generated=report["generated"],
        compile_s=report["seconds"]["compile"],
        explore_s=report["seconds"]["explore"],
    )


def _parse_rounded_number(text: str) -> tuple[int, int]:
    """Parse `123` or `1.235584e+08` into its value and the unit of its last digit if rounded."""
    mantissa, _, exponent = text.partition("e")
    if not exponent:
        return int(mantissa), 0
    decimals = len(mantissa.partition(".")[2])
    return int(Decimal(text)), int(Decimal(10) ** max(int(exponent) - decimals, 0))


def _last_lines(text: str, lines: int = 3) -> str:
    return " / ".join(line.strip() for line in text.strip().splitlines()[-lines:])[:300]
