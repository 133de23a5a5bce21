"""Exceptions that hand a spec or a search to the Python engine."""

from __future__ import annotations

from modelcheck.semantics.results.slowdown import Cause
from modelcheck.source.span import NO_SPAN, Span


class Unsupported(Exception):  # control flow, not an error in the spec
    """The native compiler cannot represent part of the spec; the Python engine can run it.

    `span` is the source location, and `hint` suggests a fix.
    """

    def __init__(self, what: object, hint: str | None = None) -> None:
        """Take a message, or the unsupported IR node or type."""
        super().__init__(what)
        self.reason = (
            what
            if isinstance(what, str)
            else f"{type(what).__name__} has no native representation here"
        )
        self.hint = hint
        self.span = NO_SPAN

    def set_span(self, span: Span) -> None:
        """Set the source location, unless a more precise one is already set."""
        if self.span == NO_SPAN:
            self.span = span

    @property
    def message(self) -> str:
        """The reason and its line number."""
        return self.reason if self.span == NO_SPAN else f"{self.reason}, in line {self.span.line}"

    @property
    def cause(self) -> Cause:
        """The reason, the hint and the location, for a result."""
        return Cause(self.reason, self.hint, self.span)


class NeedsReferenceEngine(Exception):  # control flow, not an error in the search
    """A native-only search reached a state that only the Python engine can handle."""
