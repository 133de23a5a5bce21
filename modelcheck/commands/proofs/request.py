"""The arguments of `mc prove`, as a frozen request."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.commands.common.loader import NoteCallback, ignore_note
from modelcheck.semantics.results.verdict import (
    Method,
)


@dataclass(frozen=True)
class ProveRequest:
    """What `mc prove` is asked for; `for_all` names the constants that stand for any integer.

    Without `properties`, all claims are to be proved, each by an induction over up to `k` steps;
    with `find`, from invariants that are found, and not from the lemmas of the spec.
    """

    spec: str
    given: tuple[tuple[str, str], ...] = ()
    properties: tuple[str, ...] = ()
    k: int = 3
    for_all: tuple[str, ...] = ()
    seconds: float | None = None
    model: str | None = None
    certified: bool = False
    """Whether results have certificates."""
    find: bool = False
    memory_bytes: int | None = None
    tell: NoteCallback = ignore_note

    @property
    def method(self) -> Method:
        """How the claims are proved."""
        return Method.FOR_ALL if self.for_all else Method.INDUCTION
