"""Insert a worker's new states into the store in sequential BFS order."""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.explicit.abi.search_context import (
    ACTION,
    POSITION,
    RAISED,
    SearchField,
    Status,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import (
    U64,
    Array,
    Bool,
    FunctionBuilder,
    define,
    has_function,
)
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hash_table import NOT_FOUND, bucket_at, insert_into_bucket
from modelcheck.explicit.kernel.state_vector import copy_state

_RAISED_BIT = 1 << RAISED


def define_commit(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `commit(places, desk)`, which gives the status: `DONE`, or why not all was added.

    What stands before `POSITION` is then counted and added, what is there and after it is not.
    Past the limit, the step at `POSITION` is counted, and the state that it leads to is not.
    """

    def write(code: FunctionBuilder, places: Array, desk: Array) -> None:
        start, count = desk[WorkerField.START], desk[WorkerField.COUNT]
        wanted = places[SearchField.STORED] + desk[WorkerField.KEPT_COUNT]
        with code.when(wanted > places[SearchField.CAPACITY]):
            places[SearchField.WANTED] = wanted
            _stop(code, places, Status.FULL, start)
        kept = desk.array(WorkerField.KEPT, POSITION)
        with code.span(0, desk[WorkerField.KEPT_COUNT]) as at:
            _insert_state(code, words, indexes, places, desk, kept[at])
        _count_transitions(code, places, desk, count)
        code.give(Status.DONE)

    define(module, "kernel.commit", (64, 64), write)


def _stop(code: FunctionBuilder, places: Array, status: Status, position: U64) -> None:
    places[SearchField.POSITION] = position
    code.give(status)


def _count_transitions(code: FunctionBuilder, places: Array, desk: Array, stop: U64) -> None:
    """Count the steps up to a position."""
    start, actions = desk[WorkerField.START], desk.array(WorkerField.ACTIONS, ACTION)
    taken = places.array(SearchField.TAKEN)
    places[SearchField.GENERATED] = places[SearchField.GENERATED] + (stop - start)
    with code.span(start, stop) as at:
        action = actions[at]
        taken[action] = taken[action] + 1


def _insert_state(
    code: FunctionBuilder, words: int, indexes: StateIdFormat, places: Array, desk: Array, at: U64
) -> None:
    table, buckets = places.array(SearchField.TABLE, 8), places[SearchField.BUCKETS]
    store, state = places.array(SearchField.STORE), desk.array(WorkerField.OUT).from_(at * words)
    hash_, is_judged = desk.array(WorkerField.HASHES)[at], desk[WorkerField.IS_JUDGED].differs(0)
    where = code.scratch(1)
    if has_function(code.module, "judge_step"):
        _record_step_hits(code, words, indexes, places, desk, at, is_judged)
    found = code.call("kernel.find", table, buckets, store, hash_, state, where)
    with code.when(found.equals(NOT_FOUND)):
        bits = desk.array(WorkerField.BITS)[at]
        _bail_out_if(code, places, desk, at, bits, is_judged)
        is_outside = (bits & places[SearchField.OUTSIDE_MASK]).differs(0).number()
        index, outside = places[SearchField.STORED], places[SearchField.OUTSIDE]
        distinct = index - outside
        with code.when(is_outside.equals(0) & distinct.equals(places[SearchField.LIMIT])):
            _count_transitions(code, places, desk, at + 1)
            _stop(code, places, Status.LIMIT, at)
        copy_state(code, words, state, store.from_(index * words))
        parent = desk.array(WorkerField.PARENTS, indexes.bits)[at] | (is_outside * indexes.outside)
        places.array(SearchField.PARENTS, indexes.bits)[index] = parent
        insert_into_bucket(bucket_at(table, where[0]), indexes, hash_, index)
        places[SearchField.STORED] = index + 1
        places[SearchField.OUTSIDE] = outside + is_outside
        record_first_hits(code, places, bits, index)


def _bail_out_if(
    code: FunctionBuilder, places: Array, desk: Array, at: U64, bits: U64, is_judged: Bool
) -> None:
    """Stop before the step at a position where its bits leave it to the fallback."""
    is_hard = code.either(is_judged, 0, bits & _RAISED_BIT)
    with code.when(is_hard.differs(0)):
        _count_transitions(code, places, desk, at)
        _stop(code, places, Status.HARD, at)


def record_first_hits(code: FunctionBuilder, places: Array, bits: U64, index: U64) -> None:
    """Write down the state for each bit that is seen for the first time."""
    seen = places[SearchField.SEEN]
    new = bits & seen.inverted()
    with code.when(new.differs(0)):
        places[SearchField.SEEN] = seen | new
        first = places.array(SearchField.FIRST)

        def write(bit: U64) -> None:
            first[bit] = index

        _each_bit(code, new, write)


def _record_step_hits(
    code: FunctionBuilder,
    words: int,
    indexes: StateIdFormat,
    places: Array,
    desk: Array,
    at: U64,
    is_judged: Bool,
) -> None:
    bits, seen = desk.array(WorkerField.STEP_BITS)[at], places[SearchField.STEPS_SEEN]
    _bail_out_if(code, places, desk, at, bits, is_judged)
    new = bits & seen.inverted()
    with code.when(new.differs(0)):
        places[SearchField.STEPS_SEEN] = seen | new
        before, after = places.array(SearchField.STEP_BEFORE), places.array(SearchField.STEP_AFTER)
        parent = desk.array(WorkerField.PARENTS, indexes.bits)[at]
        state = desk.array(WorkerField.OUT).from_(at * words)

        def write(bit: U64) -> None:
            before[bit] = parent
            copy_state(code, words, state, after.from_(bit * words))

        _each_bit(code, new, write)


def _each_bit(code: FunctionBuilder, bits: U64, write: Callable[[U64], None]) -> None:
    left = code.variable(bits)
    with code.loop() as loop:
        loop.leave_if(left.get().equals(0))
        write(left.get().lowest())
        left.set(left.get() & (left.get() - 1))
