"""The result of rechecking a certificate with an independent solver."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.semantics.results.certificate import Certificate
from modelcheck.semantics.results.verdict import Reason


@dataclass(frozen=True, slots=True)
class UnknownObligation:
    """An obligation that the solver could not decide, with the solver's explanation."""

    claims: tuple[str, ...]
    obligation: str
    reason: Reason
    solver_message: str


@dataclass(frozen=True, slots=True)
class RecheckResult:
    """A certificate that matches its spec, and how many of its obligations were discharged.

    The first `answered` had the expected status.  `undecided` is the next one, or `None` if all
    were discharged.  `claims` are those that the discharged obligations prove.
    """

    certificate: Certificate
    claims: tuple[str, ...]
    answered: int
    undecided: UnknownObligation | None
