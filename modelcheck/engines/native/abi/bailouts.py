"""The reasons for which compiled code hands a state, or a whole spec, to the Python engine.

Values never wrap: compiled code bails out if a step or claim may raise, or exceed its bits or its
arena of 512 KiB.  It also does so where CPython would go on:

- A field is outside its bounds only during a step, unless the action itself then checks or corrects
  it.  A temporary such as `self.seen | {x}` is held to the field's bounds too.
- An error occurs in a `@final` method, or after the deciding element of `any` or `all` over a
  symmetric sort.

An evaluation error is noted as a slowdown only if it costs symmetry reduction.  A bailout in
`@init` or a temporal claim is noted from 1,000 states on.

Two miscompilations of LLVM 22 are avoided instead: see NOTE(widths) in `llvm/emitter.py` and
NOTE(tables) in `llvm/module.py`.
"""

from __future__ import annotations

from enum import Enum
from typing import Final

from modelcheck.engines.native.abi.kernel_structs import MAX_CHOICES
from modelcheck.results.slowdown import Cause
from modelcheck.source.span import NO_SPAN, Span

SITE_SYMBOL: Final = "bailout.site"
"""The global in which instrumented code stores the number, from 1, of its first bailout."""

MAX_SUBSET_ELEMENTS: Final = 39
"""The largest base set of `subsets`. A larger one has too many subsets to enumerate."""

_NOT_SKIPPED: Final = "in a case that CPython skips or ignores, but compiled code does not"


class Bailout(Enum):
    """A kind of bailout.  The texts describe one where the class has no evaluation error."""

    BOUNDS = (
        "an intermediate value is outside the bounds of its type",
        "compute it in a local variable and assign the field last",
    )
    OVERFLOW = "an integer exceeds the 64 bits of compiled code", "use smaller numbers"
    ARENA = (
        "the collections that one step or claim builds exceed the memory of compiled code",
        "build each collection with one comprehension instead of a loop",
    )
    CHOICES = (
        f"a step makes more than {MAX_CHOICES} choices",
        "call `oneof` only where there are several options",
    )
    SUBSETS = (
        f"`subsets` is applied to more than {MAX_SUBSET_ELEMENTS} elements",
        "choose the members one by one, with `oneof` or with parameters",
    )
    ITERATIONS = (
        "a loop or a bitwise operation exceeds the iteration limit of compiled code",
        "write a `for` loop over a `range` that is long enough",
    )
    RECURSION = (
        "a recursion exceeds the depth limit of compiled code",
        "replace the recursion with a loop",
    )
    DISABLED = (
        "an empty `oneof` disables the step in `next` or an unordered `any`, `all` or `in`",
        "make the choice in a statement of its own, if it is evaluated in every case",
    )
    TABLE = (
        "a value is outside the range for which this line is compiled",
        "bound an integer more tightly, test `is not None`, or give `least` an `Ordered` sort",
    )
    KEY = f"a key is missing {_NOT_SKIPPED}", "test for the key first, as in `k in d and d[k]`"
    INDEX = (
        f"an index is out of range {_NOT_SKIPPED}",
        "test the length first, as in `i < len(items) and items[i]`",
    )
    DIVISION = f"a divisor is zero {_NOT_SKIPPED}", "test the divisor first"
    ERROR = f"an exception is raised {_NOT_SKIPPED}", "test first that the operation is valid"

    def at(self, span: Span) -> Cause:
        """Return the cause of a bailout of this kind."""
        reason, fix = self.value
        return Cause(reason, fix, span)


class Unsupported(Exception):  # control flow, not an error in the spec
    """The native compiler cannot represent part of the spec; the Python engine can run it.

    `span` is the source location, and `hint` suggests a fix.
    """

    def __init__(self, what: object, hint: str | None = None, span: Span = NO_SPAN) -> None:
        """Take a message, or the unsupported IR node or type."""
        super().__init__(what)
        self.reason = what if isinstance(what, str) else "cannot compile this use of a value"
        self.hint = hint
        self.span = span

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


class NeedsPythonEngine(Exception):  # control flow, not an error in the search
    """A native-only search reached a state that only the Python engine can handle."""
