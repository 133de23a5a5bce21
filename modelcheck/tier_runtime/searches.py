"""Run a search of a dict or set to its end, to see whether its outcome depends on the order.

A search is a loop that may stop early: `any`, `all`, `in` over a generator, or a `for` that returns
or disables the step.  A stored state does not keep the order that CPython would use, so no element
may raise while another one stops the search.  `loader/syntax/canonical_iteration.py` inserts the
calls.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final, TypeAlias

from modelcheck.lang import Disabled
from modelcheck.lang.order import is_a
from modelcheck.source.diagnostic import SpecError

_Any: TypeAlias = Any  # an object of the user's program, known only at run time

Site: TypeAlias = tuple[str, int, int]
"""The module, line and column offset of a `for` statement or of a comprehension's target."""

Rejection: TypeAlias = Callable[[str, BaseException], BaseException]
"""Returns what to raise, given a description of the collection and the error of an element."""

_RETURN, _DISABLED, _ERROR = range(3)


def _with_views(mapping: dict[object, object]) -> tuple[type, ...]:
    return type(mapping), type(mapping.keys()), type(mapping.values()), type(mapping.items())


_DICTS, _ORDERED_DICTS = _with_views({}), _with_views(OrderedDict[object, object]())
_SETS: Final = (set, frozenset)


def is_unordered(iterable: object) -> bool:
    """Return whether `iterable` is a set, or a dict or view whose order a state need not keep."""
    return is_a(iterable, (_SETS, _DICTS)) and not is_a(iterable, _ORDERED_DICTS)


class _Return(BaseException):
    """Ends an iteration in place of a `return`."""


class Search:
    """One execution of one loop.  Without `reject`, the loop runs as it is written."""

    caught: tuple[type[BaseException], ...] = ()
    """The exceptions that end an iteration but not the loop; none if the order is CPython's."""
    value: object = None
    """What an iteration has returned."""
    _exit: BaseException | None = None
    """How the first iteration that would have ended the loop did so."""

    def __init__(self, source: object, elements: Iterable[_Any], reject: Rejection | None) -> None:
        """Take the loop's iterable, and its elements in the order in which to visit them."""
        self._source, self._elements, self._reject = source, elements, reject
        if reject is not None:
            try:
                self._elements = [*elements]
            except (MemoryError, RecursionError, SpecError):
                raise
            except Exception as error:  # a generator cannot go on to its other elements
                raise reject(self._describe(), error) from error
            if len(self._elements) > 1:
                self.caught = Exception, _Return

    def __iter__(self) -> Iterator[_Any]:
        return iter(self._elements)

    def returning(self, value: object) -> object:
        """Return the value of a `return`, or end the iteration if the loop has to go on."""
        if self.caught:
            self.value = value
            raise _Return
        return value

    def record(self, exit_: BaseException) -> None:
        """Record that an iteration ended with one of `caught`; reject a mixture of outcomes."""
        if isinstance(exit_, MemoryError | RecursionError | SpecError):
            raise exit_
        if self._exit is None:
            # Any order of a set is possible, so an error in the canonical one is real.
            if _severity(exit_) == _ERROR and is_a(self._source, _SETS):
                raise exit_
            self._exit = exit_
        elif self._reject is not None and _severity(exit_) != _severity(self._exit):
            error = max(exit_, self._exit, key=_severity)
            raise self._reject(self._describe(), error) from error

    def has_returned(self) -> bool:
        """Return whether an iteration returned, after the last one; raise what one raised."""
        if isinstance(self._exit, Exception):
            raise self._exit
        return self._exit is not None

    def results(self, generate: Callable[[_Any], Iterable[_Any]], deciding: bool) -> Iterable[_Any]:
        """Return the items for a consumer that stops at one whose truth value is `deciding`."""
        if not self.caught:
            return generate(self._elements)
        remaining = iter(self._elements)  # Each generator goes on where the last one has stopped.
        while True:
            try:
                if deciding not in map(bool, generate(remaining)):
                    break
                self.record(_Return())
            except Exception as error:  # noqa: BLE001  # raised again, unless it is rejected
                self.record(error)
        return [deciding] if self._exit is not None and self.has_returned() else []

    def _describe(self) -> str:
        if is_a(self._source, _SETS):
            return "a set"
        return "a dict" if is_a(self._source, _DICTS) else "a dict or set"


def _severity(exit_: BaseException) -> int:
    if isinstance(exit_, _Return):
        return _RETURN
    return _DISABLED if isinstance(exit_, Disabled) else _ERROR
