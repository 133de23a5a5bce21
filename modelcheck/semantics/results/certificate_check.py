"""The result of rechecking a certificate with an independent solver."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.semantics.results.certificate import Certificate
from modelcheck.semantics.results.verdict import Reason


@dataclass(frozen=True, slots=True)
class UnknownObligation:
    """An obligation that a solver cannot tell of, and what it says of why."""

    claims: tuple[str, ...]
    obligation: str
    reason: Reason
    says: str


@dataclass(frozen=True, slots=True)
class RecheckResult:
    """A certificate that is one of its spec, and how far its obligations were answered.

    The first `answered` ones are as the proof needs them; then comes the one that is `open`,
    `None` when there is none.  `claims` are those proved by what was answered.
    """

    certificate: Certificate
    claims: tuple[str, ...]
    answered: int
    open: UnknownObligation | None
