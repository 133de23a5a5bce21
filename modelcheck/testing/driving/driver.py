"""The base class of drivers, and the decorator for guards that the code must enforce."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, Final, Generic, TypeVar

from modelcheck.lang import Spec
from modelcheck.lang.sorts import Sort

_Spec_co = TypeVar("_Spec_co", bound=Spec, covariant=True)
_Element = TypeVar("_Element", bound=Sort)
_Method = TypeVar("_Method", bound=Callable[..., object])

REFUSES: Final = "__modelcheck_refuses__"
"""The attribute in which `refuses` stores its exception classes."""


class Drives(ABC, Generic[_Spec_co]):
    """Connects a spec to its implementation: `class Driver(Drives[Payments])`.

    Define `start`, `state` and one method per action, with the action's name and parameters.  Any
    of them may be `async`.  Each run has a new driver; the parameters of `__init__` are fixtures.
    """

    start: Callable[..., object]
    """Create the implementation in its initial state."""

    parameters: Mapping[str, Any]
    """The parameters of the model, by name; set before `start`."""

    _elements: Callable[[type[Any]], list[Any]]

    @abstractmethod
    def state(self) -> Mapping[str, object] | Awaitable[Mapping[str, object]]:
        """Return the implementation's values for those fields of the spec that are compared."""

    def stop(self) -> Awaitable[None] | None:
        """Release what `start` acquired.  This is called after every run, even a failed one."""
        return None

    def elements(self, sort: type[_Element]) -> list[_Element]:
        """Return the elements of a sort in the model, whose size `parameters=` may have changed."""
        return self._elements(sort)


def refuses(*exceptions: type[Exception]) -> Callable[[_Method], _Method]:
    """Have a driver's method also called where its action is disabled.

    It must then leave the state unchanged, and raise one of `exceptions` or, if there are none,
    return normally.
    """
    for each in exceptions:
        if not _is_exception_class(each):
            message = (
                f"`refuses` takes exception classes, not {each!r}: "
                "write `@refuses(SomeError)`, or `@refuses()` if the call is ignored"
            )
            raise TypeError(message)

    def mark(method: _Method) -> _Method:
        setattr(method, REFUSES, exceptions)
        return method

    return mark


def _is_exception_class(value: object) -> bool:
    return isinstance(value, type) and issubclass(value, Exception)
