"""The base class of drivers, the decorator for guards, and the strategies of `drive(runs=...)`."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final, Generic, TypeVar

from modelcheck.lang import Spec
from modelcheck.lang.sorts import Sort

_Spec_co = TypeVar("_Spec_co", bound=Spec, covariant=True)
_Element = TypeVar("_Element", bound=Sort)
_Method = TypeVar("_Method", bound=Callable[..., object])

REFUSES: Final = "__modelcheck_refuses__"
"""The attribute in which `refuses` stores its exception classes."""
_MAX_RANDOM_STEPS: Final = 1000
"""Hypothesis limits the size of an example."""


class Drives(ABC, Generic[_Spec_co]):
    """Connects a spec to its implementation: `class Driver(Drives[Payments])`.

    Define `start`, `state` and one method for each action, with the action's name and parameters.
    The method performs the step. Its result is ignored, and an exception is a failure. Its
    arguments are instances of the classes that the test imports, and `str(o)` is an element's name,
    such as `Order1`.

    | in the spec | the driver's method |
    |---|---|
    | a component's action `links.deliver` | `links_deliver` |
    | an action named `start`, `stop`, `state`, `elements` or `parameters` | `do_start` and so on |
    | `yield "read row"` in the process `like(self, user)` | `like_read_row(self, user)` |
    | the code before that process's first `yield` | `like_start(self, user)` |
    | `yield from self.lock.acquire()` | `like_acquire(self, user)` |
    | `cancels=`, `crashes=`, `restarts=` | `like_cancel`, `like_crash`, `like_restart` |

    All places with one label share a method. The driver is not given a process's locals, and cannot
    compare its label or locals.

    Where the spec uses `oneof`, the test keeps every state of the spec that agrees with `state()`,
    and takes only steps that are enabled in all of them. To impose the outcome instead, give the
    method or `start` the keyword parameter `choices`. It receives the results of the step's `oneof`
    calls as a tuple, once for each possibility.

    Each run has a new driver. The parameters of `__init__` are pytest fixtures, which all runs
    share.

    Any method may be `async def`, with no pytest plugin. Each run then has its own event loop,
    which runs only during the driver's methods. Wait for a step's effects before you return. Tasks
    that remain after `stop` are cancelled.

    `state` returns a dict of the fields to compare. Leave out those that the code lacks, and ghost
    fields. A component's field has a key such as `"links.in_flight"`.

    | in the spec | from the implementation |
    |---|---|
    | a number, string, Boolean or `None` | an equal value; as in Python, `1` equals `True` |
    | an element of a sort | the element, or its name |
    | an enum member | a member with the same name, the name, or the value |
    | a set | any collection, in any order, without duplicates |
    | a list or tuple | a sequence in the same order |
    | a dict | a mapping with the same keys; a `Counter` may omit zeros |
    | a `Counter` | a mapping of counts, or a collection with repetitions |
    | a record | an instance of a class with the same name, a dict of its fields, or a tuple |

    A dict or plain tuple does not say which record it is. Return instances where a union has
    records of the same shape.
    """

    start: Callable[..., object]
    """Create the implementation in its initial state, at the start of each run."""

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
        """Return the elements of a sort in the model, whose size `parameters=` may have changed.

        Iterating over the sort itself gives its default size.
        """
        return self._elements(sort)


def refuses(*exceptions: type[Exception]) -> Callable[[_Method], _Method]:
    """Have a driver's method also called where its action is disabled.

    It must then leave the state unchanged, and raise one of `exceptions` or, if there are none,
    return normally. Its `choices`, if it takes them, are empty.

    The refused calls use every value of the parameters' types. If a parameter ranges over a
    collection, as in `require(m in self.network)`, they use the arguments with which the action is
    enabled in some other state.
    """
    for exception in exceptions:
        if not (isinstance(exception, type) and issubclass(exception, Exception)):  # pyright: ignore[reportUnnecessaryIsInstance]
            message = (
                f"`refuses` takes exception classes, not {exception!r}: "
                "write `@refuses(SomeError)`, or `@refuses()` if the call is ignored"
            )
            raise TypeError(message)

    def mark(method: _Method) -> _Method:
        setattr(method, REFUSES, exceptions)
        return method

    return mark


@dataclass(frozen=True)
class TourRuns:
    """The result of `transitions`."""

    depth: int | None
    limit: int
    tries: int


@dataclass(frozen=True)
class RandomRuns:
    """The result of `hypothesis`."""

    steps: int
    examples: int | None
    seed: int | None


def transitions(*, depth: int | None = None, limit: int = 100_000, tries: int = 20) -> TourRuns:
    """Take every transition of the spec, or every one within `depth` steps of an initial state.

    That includes transitions that change nothing. More than `limit` transitions are an error. Where
    the implementation chooses among several outcomes, a step is repeated up to `tries` times to see
    them all.

    The implementation is restarted when no new transition is reachable. There is no symmetry
    reduction, and a run stops at a state that a constraint excludes.
    """
    check_count("depth", 1 if depth is None else depth)
    check_count("limit", limit)
    check_count("tries", tries)
    return TourRuns(depth, limit, tries)


def hypothesis(
    *, steps: int = 30, examples: int | None = None, seed: int | None = None
) -> RandomRuns:
    """Let Hypothesis choose and shrink `examples` sequences of at most `steps` steps.

    The number of examples and the seed default to Hypothesis's own settings. Install the package
    `hypothesis`, or the checker's extra of that name.
    """
    check_count("steps", steps)
    check_count("examples", 1 if examples is None else examples)
    if steps > _MAX_RANDOM_STEPS:
        message = f"`steps` is {steps}, and must be at most {_MAX_RANDOM_STEPS}"
        raise ValueError(message)
    return RandomRuns(steps, examples, seed)


def check_count(name: str, value: object, minimum: int = 1) -> None:
    """Raise `ValueError` unless the argument `name` is an integer of at least `minimum`."""
    if type(value) is not int or value < minimum:
        message = f"`{name}` is {value!r}, and must be an integer of at least {minimum}"
        raise ValueError(message)
