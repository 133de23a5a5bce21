"""Run-time intrinsics: guards, nondeterministic choice, and access to the current step."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from contextvars import ContextVar
from itertools import combinations
from math import comb
from typing import TYPE_CHECKING, Concatenate, Final, Literal, NoReturn, Protocol, TypeVar, overload

from modelcheck.lang.order import in_order

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

_T = TypeVar("_T")
_A = TypeVar("_A")
_B = TypeVar("_B")
_C = TypeVar("_C")


class Disabled(Exception):  # control flow, not an error
    """Raised when a guard is false: the action is disabled for these arguments and choices."""


class Failure(Exception):  # named after `fail`
    """Raised by `fail`: the spec reached a point that it declares unreachable."""


class OutsideRunError(RuntimeError):
    """An intrinsic that needs a checker was called outside a check."""


class Run(Protocol):
    """The engine callbacks that implement the intrinsics while a method executes."""

    def choose(self, options: Sequence[object]) -> object:
        """Return the option to take in this execution; `options` is not empty, but may repeat."""
        ...

    def before(self, state: object) -> object:
        """Return the spec as it was before the step that produced `state`."""
        ...

    def happened(self, action: object, first: tuple[object, ...]) -> bool:
        """Return whether the current step is one of `action`, or any step if it is `None`."""
        ...

    def possible(self, action: object, first: tuple[object, ...]) -> bool:
        """Return whether `action` is enabled and would change the current state."""
        ...


current_run: ContextVar[Run | None] = ContextVar("current_run", default=None)
handle_observer: ContextVar[Callable[[object], AbstractContextManager[object]]] = ContextVar(
    "handle_observer", default=nullcontext
)
"""Gives the context in which an `EventLoop` runs a handle.  Only the run of a trace sets it."""


@overload
def require(condition: Literal[False]) -> NoReturn: ...
@overload
def require(condition: bool) -> None: ...  # the argument is a condition
def require(condition: bool) -> None:
    """Guard the action: it is disabled if `condition` is false.

    `require(False)` never returns, so `if x is None: require(False)` narrows the type of `x`.
    Raises: `Disabled` if `condition` is false.
    """
    if not condition:
        raise Disabled


def fail(why: str) -> NoReturn:
    """Assert that this point is unreachable; `why` is shown with the trace that reaches it.

    Raises: `Failure` always.
    """
    raise Failure(why)


class SetMembers(list[object]):
    """The options of a choice from a set, whose order may depend on their addresses."""


@overload
def oneof(options: Iterable[_T]) -> _T: ...


@overload
def oneof(options: type[bool]) -> bool: ...


def oneof(options: Iterable[object] | type[bool]) -> object:
    """Choose one of `options` nondeterministically; the checker explores every choice.

    `oneof(bool)` is `False` or `True`. If there are no options, the action is disabled.
    Raises: `Disabled` if `options` is empty, `OutsideRunError` outside a check.
    """
    run = current_run.get()
    if run is None:
        message = "oneof(...) chooses on behalf of a run: `mc check` explores every choice"
        raise OutsideRunError(message)
    candidates = (False, True) if options is bool else options
    # A copy would take time in each run of the method, of which there is one for each option.
    if not (isinstance(candidates, Sequence) and type(candidates) in _UNCOPIED):
        copy = SetMembers if isinstance(candidates, (set, frozenset)) else list
        candidates = copy(candidates)  # pyrefly: ignore[bad-argument-type]  # `bool` has no subclass
    if not candidates:
        raise Disabled
    return run.choose(candidates)


def subsets(
    elements: Iterable[_T],
    *,
    size: int | None = None,
    min: int = 0,  # noqa: A002  # part of the public API
    max: int | None = None,  # noqa: A002
) -> list[frozenset[_T]]:
    """Return the subsets of `elements` with exactly `size`, or `min` to `max`, members.

    Smaller subsets come first. Cost: exponential in the number of elements.
    """
    # Without `iter`, Python asks for the length, which may overflow.
    return [*iter(LazySubsets(elements, size=size, min=min, max=max))]


class LazySubsets(Sequence[frozenset[_T]]):
    """The result of `subsets`, which builds only those that are read; see `lazy_choices`."""

    def __init__(
        self,
        elements: Iterable[_T],
        *,
        size: int | None = None,
        min: int = 0,  # noqa: A002  # as in `subsets`
        max: int | None = None,  # noqa: A002
    ) -> None:
        self.members = list(dict.fromkeys(in_order(elements)))
        min_size = min if size is None else size
        max_size = size if size is not None else len(self.members) if max is None else max
        counts = range(len(self.members) + 1)  # not `max_size`, which may be huge
        self.sizes = tuple(count for count in counts if min_size <= count <= max_size)

    def __bool__(self) -> bool:
        return bool(self.sizes)

    def __len__(self) -> int:
        return sum(comb(len(self.members), size) for size in self.sizes)

    def __iter__(self) -> Iterator[frozenset[_T]]:
        return (frozenset(each) for size in self.sizes for each in combinations(self.members, size))

    def __getitem__(self, index: int) -> frozenset[_T]:  # pyrefly: ignore[bad-override]  # no slices
        for size in self.sizes:
            count = comb(len(self.members), size)
            if 0 <= index < count:
                return frozenset(_nth_combination(self.members, size, index))
            index -= count
        raise IndexError


def _nth_combination(members: Sequence[_T], size: int, index: int) -> list[_T]:
    """Return the item at `index` of `combinations(members, size)`."""
    chosen: list[_T] = []
    for position, member in enumerate(members):
        if len(chosen) == size:
            break
        with_member = comb(len(members) - position - 1, size - len(chosen) - 1)
        if index < with_member:
            chosen.append(member)
        else:
            index -= with_member
    return chosen


_UNCOPIED: Final = frozenset({list, tuple, range, LazySubsets})


def old(state: _T) -> _T:
    """Return the state before the current step, as in `old(self).view`.

    Use it in a step invariant or a cover.
    Raises: `OutsideRunError` if no step is being checked.
    """
    run = current_run.get()
    if run is None:
        message = "old(...) speaks of the step that is being checked: there is none"
        raise OutsideRunError(message)
    return run.before(state)  # type: ignore[return-value]  # the same spec, one step earlier


@overload
def happened() -> bool: ...
@overload
def happened(action: Callable[..., None], /) -> bool: ...
@overload
def happened(action: Callable[Concatenate[_A, ...], None], a: _A, /) -> bool: ...
@overload
def happened(action: Callable[Concatenate[_A, _B, ...], None], a: _A, b: _B, /) -> bool: ...
@overload
def happened(
    action: Callable[Concatenate[_A, _B, _C, ...], None], a: _A, b: _B, c: _C, /
) -> bool: ...
def happened(action: Callable[..., None] | None = None, /, *first: object) -> bool:
    """Return whether the last step was `action`, with these leading arguments.

    `happened()` is true after any step. Both forms are false in an initial state and when the
    behaviour stutters after its last step.
    Raises: `OutsideRunError` if no step is being checked.
    """
    run = current_run.get()
    if run is None:
        message = "happened(...) speaks of the step that is being checked: there is none"
        raise OutsideRunError(message)
    return run.happened(action, first)


@overload
def possible(action: Callable[..., None], /) -> bool: ...
@overload
def possible(action: Callable[Concatenate[_A, ...], None], a: _A, /) -> bool: ...
@overload
def possible(action: Callable[Concatenate[_A, _B, ...], None], a: _A, b: _B, /) -> bool: ...
@overload
def possible(
    action: Callable[Concatenate[_A, _B, _C, ...], None], a: _A, b: _B, c: _C, /
) -> bool: ...
def possible(action: Callable[..., None], /, *first: object) -> bool:
    """Return whether `action`, with these leading arguments, is enabled in this state.

    An action that would leave the state unchanged does not count as enabled.
    Raises: `OutsideRunError` if no state is being checked.
    """
    run = current_run.get()
    if run is None:
        message = "possible(...) speaks of a state of a run: there is none"
        raise OutsideRunError(message)
    return run.possible(action, first)
