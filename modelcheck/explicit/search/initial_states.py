"""Enumerate initial states in batches, in CPython or, if there are many, natively.

A few are made by the class.  Where its body runs often, since it chooses, it is compiled, as an
action is, if that can be; the class then makes only those that are shown.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Final, Protocol

from modelcheck.explicit.abi.choice_vector import (
    CHOICE_COUNT,
    EXHAUSTED,
    LENGTH,
    PROGRESS_OFFSET,
    SELECTED_OFFSET,
)
from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.model import StepError
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
    from modelcheck.explicit.cpython.transition_system import Transition
    from modelcheck.explicit.jit.cache import Cache
    from modelcheck.explicit.search.fallback import ReferenceFallback
    from modelcheck.ir.module import Module

BAD_START: Final = "an initial state is missing, or an evaluation error"
"""Why a spec is left to the reference engine that compiled code could take."""

_TOO_MUCH: Final = "a run of it makes more than 62 choices, or what compiled code cannot hold"

JIT_THRESHOLD: Final = 1000
"""How often the class runs `@init` in less time than it takes to compile it."""

_BATCH_SIZE: Final = 1024
"""How many states are given at once."""

_TRIES: Final = 1 << 16
"""How many choices are tried in a call, which nothing interrupts."""


class InitialStates(Protocol):
    """The initial states of a spec, as enumerated: one for each sequence of choices."""

    @property
    def left(self) -> Unsupported | None:
        """Why the class makes them, where there are many."""
        ...

    def pieces(self) -> Iterator[bytes]:
        """Give the states, packed one behind the other, some at a time, which may be none.

        Raises: `Unsupported` where one is missing, or an error.
        """
        ...

    def taken(self, numbers: Iterable[int]) -> Iterator[Transition]:
        """Give the states of these numbers, in order, as the class makes them."""
        ...


def enumerate_initial_states(reference: ReferenceFallback, cache: Cache) -> InitialStates:
    """Give the initial states of a spec.

    Requires: the run of the machine that `reference` asks is the current one.
    """
    machine = reference.machine
    few = machine.initial_within(JIT_THRESHOLD)
    if few is not None:
        return _Interpreted(reference, lambda: few)
    try:
        return _Compiled(reference, _begin(reference.compiled, cache))
    except Unsupported as left:
        return _Interpreted(reference, machine.initial, left)


def each_state(starts: InitialStates, size: int) -> Iterator[bytes]:
    """Give the states one by one; each has so many bytes."""
    for piece in starts.pieces():
        for begin in range(0, len(piece), size):
            yield piece[begin : begin + size]


class _Interpreted:
    """Initial states that the class makes: see `InitialStates`."""

    def __init__(
        self,
        reference: ReferenceFallback,
        each: Callable[[], Iterable[Transition]],
        left: Unsupported | None = None,
    ) -> None:
        """Prepare to ask for `each` of them, as often as they are looked at."""
        self._reference, self._each, self.left = reference, each, left

    def pieces(self, first: int = 0) -> Iterator[bytes]:
        """Give the states from the `first` on."""
        each = islice(self._each(), first, None)
        while piece := b"".join(map(self._packed, islice(each, _BATCH_SIZE))):
            yield piece

    def _packed(self, taken: Transition) -> bytes:
        if isinstance(taken[3], StepError):
            raise Unsupported(BAD_START)
        return self._reference.packed(taken[3]).to_bytes(self._reference.layout.words * 8, "little")

    def taken(self, numbers: Iterable[int]) -> Iterator[Transition]:
        each, at = iter(self._each()), 0
        for number in numbers:
            yield from islice(each, number - at, number - at + 1)
            at = number + 1


class _Compiled:
    """Initial states that compiled code makes, until it leaves one to the class: see `Starts`."""

    def __init__(self, reference: ReferenceFallback, begin: _Begin) -> None:
        self._machine, self._begin, self._words = reference.machine, begin, reference.layout.words
        self._by_class = _Interpreted(reference, reference.machine.initial)
        self.left: Unsupported | None = None

    def pieces(self) -> Iterator[bytes]:
        runs, given = _InitCursor(self._begin, self._words), 0
        while not runs.are_over:
            piece = runs.next(_BATCH_SIZE)
            if piece is None:
                self.left = Unsupported(_TOO_MUCH)
                yield from self._by_class.pieces(given)
                return
            given += len(piece) // (self._words * 8)
            yield piece
        if not given:
            raise Unsupported(BAD_START)

    def taken(self, numbers: Iterable[int]) -> Iterator[Transition]:
        if self.left is not None:
            yield from self._by_class.taken(numbers)
            return
        runs, at = _InitCursor(self._begin, self._words), 0
        for number in numbers:
            while at <= number:
                piece = runs.next(min(number + 1 - at, _BATCH_SIZE)) or b""
                at += len(piece) // (self._words * 8)
            taken = self._machine.start_by(runs.choices)
            if taken is None:
                message = "an initial state is not made by the choices that led to it"
                raise InternalError(message)
            yield taken


class _Begin(Protocol):
    """The function `begin`, over addresses and numbers; see `steps.compile_starts`."""

    def __call__(self, choices: int, out: int, room: int, tries: int, /) -> int: ...


class _InitCursor:
    """The runs of `@init`, one after the other."""

    def __init__(self, begin: _Begin, words: int) -> None:
        self._begin, self._size = begin, words * 8
        self._choices = (ctypes.c_uint64 * (LENGTH + 1))()
        self._out = (ctypes.c_uint64 * (words * _BATCH_SIZE))()

    @property
    def are_over(self) -> bool:
        return self._choices[PROGRESS_OFFSET] == EXHAUSTED

    @property
    def choices(self) -> list[int]:
        """Which options the last run took."""
        return self._choices[SELECTED_OFFSET : SELECTED_OFFSET + self._choices[CHOICE_COUNT]]

    def next(self, most: int) -> bytes | None:
        """Give the next states, `most` at most; `None` where one is left to the class.

        If there are so many, the last run is that of the last of them.
        """
        out = ctypes.addressof(self._out)
        count = self._begin(ctypes.addressof(self._choices), out, most, _TRIES)
        if count < 0:
            return None
        return ctypes.string_at(out, count * self._size)


def _begin(module: Module, cache: Cache) -> _Begin:
    """Compile `@init`.  Raises: `Unsupported` where something of it has no bits."""
    from modelcheck.explicit.codegen.entry_points import compile_init
    from modelcheck.explicit.jit.compiler import OptLevel, load_objects
    from modelcheck.explicit.jit.tiered_compilation import object_code

    text = str(compile_init(module))
    engine: LLVMObject = load_objects([object_code(text, OptLevel.FULL, cache)])
    kind = ctypes.CFUNCTYPE(ctypes.c_int64, *[ctypes.c_void_p] * 2, *[ctypes.c_uint64] * 2)
    function = kind(engine.get_function_address("begin"))

    def begin(choices: int, out: int, room: int, tries: int, /) -> int:
        return function(choices, out, room, tries) if engine else 0  # which owns the code

    return begin
