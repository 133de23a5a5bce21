"""The memory of `kernel.py` for one layout, and the calls into it."""

from __future__ import annotations

import ctypes
import weakref
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, Final

from modelcheck.engines.native.abi.state_layout import WORD_BITS, Layout
from modelcheck.engines.native.jit.compiler import Future, Kernel, load_function, load_objects
from modelcheck.engines.native.jit.tiered_compilation import compile_cached
from modelcheck.engines.native.search.state_store import WORD_BYTES, U64Array
from modelcheck.engines.options import OptLevel
from modelcheck.host.cache import Cache
from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import (
    SparseListType,
    SparseSetType,
    SparseType,
    as_entry_list,
    bit_width,
    cardinality,
)
from modelcheck.runner.dead_messages import kernel
from modelcheck.runner.dead_messages.kernel import Context, Fact, Table
from modelcheck.runner.dead_messages.networks import Unfit
from modelcheck.runner.dead_messages.sampling import Networks

_FIRST_ROOM: Final = 256
_CORES_PER_CALL: Final = 4096
_ARITIES: Final = {
    "grow": 2,
    "drop": 2,
    "reduce": 4,
    "propagate": 3,
    "test_watched": 3,
    "begin_round": 1,
}


class TooManyMessages(Exception):  # control flow, not an error
    """The bitsets of the cores are too short for the different messages."""


class Tables:
    """The cores that a search has met, with room for `64 * fact_words` different messages.

    Any method may raise `MemoryError` or `TooManyMessages`, after which none may be used.
    """

    def __init__(
        self, layout: Layout, networks: Networks, actions: int, fact_words: int, cache: Cache
    ) -> None:
        """Load the kernel.  Raises: `Unfit` if a network has no fixed place for each set."""
        fields = map(layout.slot, networks.fields)
        slots = [slot for each in fields for slot in _slots(each.field.type, each.offset)]
        code = compile_cached(kernel.kernel_ir(), OptLevel.FULL, cache)

        def load() -> dict[str, Callable[..., int]]:
            engine = load_objects([code])
            return {name: load_function(engine, name, count) for name, count in _ARITIES.items()}

        self.layout, self._functions = layout, Future(load).result()
        words = layout.words
        message_words = 1 + max(1, *(-(-entry_bits // WORD_BITS) for *_, entry_bits in slots))
        mask = ~sum(((1 << width) - 1) << offset for offset, width, *_ in slots)
        self._arrays = {
            Context.CORE_MASK: _array([mask >> WORD_BITS * word for word in range(words)]),
            Context.SLOTS: _array([word for slot in slots for word in slot]),
            Context.ACTION_FLAGS: _array(
                [kernel.CONSUMES if n in networks.consumers else 0 for n in range(actions)]
            ),
            Context.CORES: self._new_table(words, words + len(Fact) * fact_words),
            Context.MESSAGES: self._new_table(message_words, message_words),
            Context.EDGES: self._new_table(1, 1),
            Context.RESULT: U64Array(words),
            Context.MESSAGE: U64Array(message_words),
            Context.ALONE: U64Array(words),
            Context.TARGETS: U64Array(words * kernel.MAX_TESTED_STEPS),
            Context.ACTIONS: U64Array(kernel.MAX_TESTED_STEPS),
        }
        self._context = _array([words, fact_words, len(slots), *[0] * len(Context)])
        for field, array in self._arrays.items():
            self._context[field] = array.address
        self._kernel: Kernel | None = None
        self.raise_if_failed()

    def _new_table(self, key_words: int, row_words: int) -> U64Array:
        table = U64Array(len(Table))
        table[Table.KEY_WORDS], table[Table.ROW_WORDS] = key_words, row_words
        table[Table.REALLOC] = _address(ctypes.pythonapi.PyMem_RawRealloc)  # It needs no GIL.
        self._functions["grow"](table.address, _FIRST_ROOM)
        # At exit, a search thread may still be running.
        weakref.finalize(self, _free, table).atexit = False
        return table

    @property
    def hook(self) -> tuple[int, int]:
        """The addresses of `reduce` and of its context, for the search kernel."""
        return _address(self._functions["reduce"]), self._context.address

    def use_kernel(self, code: Kernel) -> None:
        """Test messages with the successor function of this kernel.  Call it before any other."""
        self._kernel, self._context[Context.EXPAND] = code, _address(code.expand)

    def _call(self, name: str, *arguments: object) -> int:
        result = self._functions[name](self._context.address, *arguments)
        self.raise_if_failed()
        return result

    def raise_if_failed(self) -> None:
        """Raise the exception for a failure in machine code, if there was one."""
        tables = (self._arrays[name] for name in (Context.CORES, Context.MESSAGES, Context.EDGES))
        if any(table[Table.IS_OUT_OF_MEMORY] for table in tables):
            raise MemoryError
        if self._context[Context.HAS_TOO_MANY_MESSAGES]:
            raise TooManyMessages

    def drop(self, address: int) -> None:
        """Drop the dead messages of the packed state at an address."""
        self._call("drop", address)

    def successor(self, source: int, target: int) -> int:
        """Record a step between packed states, and return its target without dead messages."""
        size = self.layout.words * WORD_BYTES
        buffer = ctypes.create_string_buffer(target.to_bytes(size, "little"), size)
        self._call("reduce", source.to_bytes(size, "little"), buffer, 1)
        return int.from_bytes(buffer.raw, "little")

    def has_removed(self, action: int) -> bool:
        """Return whether an action has been seen to remove an ignored message."""
        return bool(self._arrays[Context.ACTION_FLAGS][action] & kernel.HAS_REMOVED)

    def find_revivals(self) -> bool:
        """Return whether a dropped message is not ignored later.  If so, prepare another round.

        Requires: the round has expanded all its states.
        """
        self._propagate(Fact.WATCHED, is_backward=False)
        cores, test = self._arrays[Context.CORES][Table.COUNT], partial(self._call, "test_watched")
        starts = range(0, cores, _CORES_PER_CALL)
        # All are tested, so that the next round knows as much as it can.
        if not sum(test(start, min(start + _CORES_PER_CALL, cores)) for start in starts):
            return False
        self._call("begin_round")
        self._propagate(Fact.REVIVES, is_backward=True)
        return True

    def _propagate(self, fact: Fact, *, is_backward: bool) -> None:
        while self._call("propagate", int(fact), int(is_backward)):
            pass


def _slots(type_: ty.Type, offset: int) -> Iterator[tuple[int, int, int, int]]:
    """Yield the `kernel.Slot` of each set in a value; see `abi/state_layout.py`."""
    match type_:
        case SparseSetType(element=element, capacity=capacity):
            yield offset, bit_width(type_), capacity.bit_length(), bit_width(element)
        case SparseListType():
            yield from _slots(as_entry_list(type_), offset)
        case ty.SetType():
            yield offset, bit_width(type_), 0, 0
        case ty.ListType(element=part):
            start = offset + type_.length_bound.bit_length()
            for position in range(type_.length_bound):
                yield from _slots(part, start + position * bit_width(part))
        case ty.MapType(key=key, value=part) if not isinstance(type_, SparseType):
            for position in range(cardinality(key)):
                yield from _slots(part, offset + cardinality(key) + position * bit_width(part))
        case _:  # A new key would move the sets, and so change the numbers of their messages.
            reason = "the keys of its network have too many possible values"
            raise Unfit(reason)


def _array(words: Sequence[int]) -> U64Array:
    array = U64Array(len(words))
    for index, word in enumerate(words):
        array[index] = word & ((1 << WORD_BITS) - 1)
    return array


def _address(function: Any) -> int:  # noqa: ANN401  # a ctypes function
    return ctypes.cast(function, ctypes.c_void_p).value or 0


def _free(table: U64Array) -> None:
    for field in Table.ROWS, Table.INDEX:
        ctypes.pythonapi.PyMem_RawFree(ctypes.c_void_p(table[field]))
