"""Taint tracking: which parts of a spec rest on a form that an earlier release did not compile.

The compiler rejects a spec for a likely mistake, such as an unknown attribute, because a misspelt
claim may hold vacuously.  But compiling more Python must not reject a spec that used to pass.  A
*new form* is a construct that an earlier release skipped, before it ran the spec on CPython.  That
release saw no mistake in code whose types come from the construct, so a likely mistake there is
only a note.  Anywhere else it is still an error.

Suppose that the class of the field `node` is a new form.  Its analysis runs `within(cls)` and calls
`mark`.  The field's declaration calls `depend_on(cls)`, and a statement that reads `self.node`
calls `depend_on("node")`, so both are tainted too.  When that statement reports a mistake,
`Inference.observe_diagnostic` finds `is_in_clean_part` false, and `attempts.py` makes it a
note.  A mistake in a claim that reads only other fields rejects the spec.

Invariant: code that takes a type from another part calls `depend_on`.  Too little taint rejects a
spec that used to pass; too much turns an error into a note.

When you make a construct compile, call `Inference.note_newly_compiled` where it is lowered, which
calls `mark`.  `Inference.note_new_form` does the same, but also selects `Fallback.OBJECTS`.

Tests: `tests/unit/compiler/test_attempts.py`.
"""

from __future__ import annotations

from collections.abc import Generator, Hashable
from contextlib import contextmanager


class NewFormTaint:
    """The taint of one attempt at lowering.  `Inference.taint` keeps it across all its rounds.

    A *part* is a statement (its AST node), a function (its span), a record class or a field (its
    name).
    """

    def __init__(self) -> None:
        self.parts: set[Hashable] = set()
        """The tainted parts.  The set only grows."""
        self._stack: list[Hashable] = []
        """The parts that are being lowered, innermost last."""

    @contextmanager
    def within(self, part: Hashable) -> Generator[None]:
        """Attribute the new forms of the block to `part`."""
        self._stack.append(part)
        try:
            yield
        finally:
            self._stack.pop()

    def mark(self) -> None:
        """Taint the innermost part that is being lowered, if any, but not those around it.

        `statement_visitor._tracking_new_forms` passes a statement's taint outwards if the statement
        may give a type to a local or to the function's result.
        """
        if self._stack:
            self.parts.add(self._stack[-1])

    def depend_on(self, part: Hashable) -> None:
        """Taint the current part, which takes a type from `part`, if `part` is tainted by now.

        No dependency is stored, so call this after `part` has been analysed, with the key that
        `within` was given.
        """
        if part in self.parts:
            self.mark()

    @property
    def is_in_clean_part(self) -> bool:
        """Whether a part is being lowered, and neither it nor a caller is tainted so far."""
        return bool(self._stack) and self.parts.isdisjoint(self._stack)
