"""Exceptions that send a spec or a search back to the reference engine."""

from __future__ import annotations

from modelcheck.source.span import NO_SPAN, Span


class Unsupported(Exception):  # a fact about the spec, no error of it
    """The compiler cannot represent something of the spec: the reference engine runs it.

    `span` is the line that asks for it, `instead` what to write there.
    """

    def __init__(self, what: object, instead: str | None = None) -> None:
        """Say what it is: a sentence, or what stands in the IR."""
        super().__init__(what)
        self.why = what if isinstance(what, str) else f"{type(what).__name__} has no bits here"
        self.instead = instead
        self.span = NO_SPAN

    def at(self, span: Span) -> None:
        """Say where it is; who knows that best says it first."""
        if self.span == NO_SPAN:
            self.span = span

    @property
    def told(self) -> str:
        """Say what it is, and in which line."""
        return self.why if self.span == NO_SPAN else f"{self.why}, in line {self.span.line}"

    @property
    def advised(self) -> str:
        """Say that, and what to write instead."""
        return self.told if self.instead is None else f"{self.told}; {self.instead}"


class NeedsReferenceEngine(Exception):  # a fact about the search, no error of it
    """A search that makes do without the class would have to ask it."""
