"""Generate the BFS kernel: workers expand chunks in parallel and commit in ticket order.

    i64 @explore(i64* places, i64* desk)      expand the states from BASE up to UNTIL
    i64 @follow(i64* places, i64* desk)       add the successors on the desk
    i64 @admit(i64* places, i64* desk)        the same, with bits that the fallback gave
    i64 @refill(i64* places, i64 from, i64 until)

The first three give a `Status`.  Workers call `explore` at the same time, a desk each.  They
draw chunks of the states, and add what they found in the order of the chunks: whatever the
number of workers, states are numbered as one worker alone would number them.  What is out of
the ordinary is done in turn as well, by ending the call: the others drop what they have.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from modelcheck.explicit.abi.search_context import (
    ACTION,
    DEADLOCK,
    POSITION,
    RAISED,
    SearchField,
    Status,
    WorkerField,
)
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.dsl import (
    U64,
    Array,
    FunctionBuilder,
    Variable,
    declare,
    define,
)
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.commit import define_commit, record_first_hits
from modelcheck.explicit.kernel.config import KernelConfig
from modelcheck.explicit.kernel.expansion import define_expand_batch, define_filter_visited
from modelcheck.explicit.kernel.hash_table import define_find, define_rehash
from modelcheck.explicit.kernel.state_vector import hash_state

_NONE: Final = 0
_NO_ROOM: Final = (1 << 64) - 1
_SLOW: Final = (1 << 64) - 2
_SPIN_LIMIT: Final = 63
"""How often a worker looks whether it is its turn before it offers its processor."""


def kernel_module(shape: KernelConfig) -> LLVMObject:
    """Give a module with the kernel, and without what it calls: `expand`, `judge` and so on."""
    module = llvm.Module("kernel")
    declare(module, "expand", (64, 64, ACTION, 0))
    declare(module, "judge", (64,))
    if shape.has_judge_step:
        declare(module, "judge_step", (64, 64))
    if shape.has_canonical:
        declare(module, "canonical", (64,))
    add_kernel(module, shape.words, shape.indexes)
    return module


def add_kernel(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add the kernel for states of so many words, and their indexes, to a module.

    Requires: the module has `expand` and `judge`; what else there is to call is called.
    """
    define_find(module, words, indexes)
    define_rehash(module, words, indexes)
    define_expand_batch(module, words, indexes)
    define_filter_visited(module, words, indexes)
    define_commit(module, words, indexes)
    define(module, "follow", (64, 64), _define_insert, is_public=True)
    define(
        module,
        "admit",
        (64, 64),
        partial(_define_insert_evaluated, words),
        is_public=True,
    )
    define(
        module,
        "explore",
        (64, 64),
        partial(_explore, words),
        is_public=True,
    )


def _define_insert(code: FunctionBuilder, places: Array, desk: Array) -> None:
    desk[WorkerField.IS_JUDGED] = 0
    code.call("kernel.sift", places, desk)
    with code.when(places.acquire(SearchField.HALT).differs(0)):
        code.give(Status.DONE)
    code.give(code.call("kernel.commit", places, desk))


def _define_insert_evaluated(words: int, code: FunctionBuilder, places: Array, desk: Array) -> None:
    hashes, kept = desk.array(WorkerField.HASHES), desk.array(WorkerField.KEPT, POSITION)
    hashes[0] = hash_state(code, words, desk.array(WorkerField.OUT))
    kept[0] = 0
    desk[WorkerField.KEPT_COUNT] = 1
    desk[WorkerField.IS_JUDGED] = 1
    code.give(code.call("kernel.commit", places, desk))


def _explore(words: int, code: FunctionBuilder, places: Array, desk: Array) -> None:
    base, until = places[SearchField.BASE], places[SearchField.UNTIL]
    chunk = places[SearchField.CHUNK]
    desk[WorkerField.IS_JUDGED] = 0
    with code.loop() as chunks:
        ticket = places.draw(SearchField.TICKET)
        start = base + ticket * chunk
        chunks.leave_if(start >= until)
        left = until - start
        stop = start + code.either(left < chunk, left, chunk)
        at = code.variable(start)
        with code.loop() as parts:
            _process_chunk(code, words, places, desk, at, stop, ticket)
            with code.when(places[SearchField.GENERATED] >= places[SearchField.PAUSE_AT]):
                _halt_workers(code, places, desk, Status.PAUSE, at.get())
            parts.leave_if(at.get() >= stop)
        places.release(SearchField.TURN, ticket + 1)
    code.give(Status.DONE)


def _process_chunk(
    code: FunctionBuilder,
    words: int,
    places: Array,
    desk: Array,
    at: Variable,
    stop: U64,
    ticket: U64,
) -> None:
    """Expand the states from `at` on, as many as there is room for; wait for the turn; add."""
    first, ends = at.get(), code.scratch(1)
    next_ = code.call("kernel.gather", places, desk, first, stop, ends)
    is_first = first.equals(places[SearchField.BASE])
    desk[WorkerField.START] = code.either(is_first, places[SearchField.SKIP], 0)
    code.call("kernel.sift", places, desk)
    _wait_for_turn(code, places, ticket)
    status = code.call("kernel.commit", places, desk)
    with code.when(status.differs(Status.DONE)):
        _halt_workers(code, places, desk, status, first)
    at.set(next_)
    said = ends[0]
    with code.when(said.equals(_SLOW)):
        _halt_workers(code, places, desk, Status.SLOW, next_)
    with code.when(said.equals(_NO_ROOM) & desk[WorkerField.COUNT].equals(0)):
        _halt_workers(code, places, desk, Status.ROOM, next_)
    with code.when(said.equals(_NONE)):
        state = places.array(SearchField.STORE).from_(next_ * words)
        bits = code.call("judge", state)
        with code.when((bits & (1 << RAISED)).differs(0)):
            _halt_workers(code, places, desk, Status.STUCK, next_)
        with code.when((bits & places[SearchField.FINAL_MASK]).equals(0)):
            record_first_hits(code, places, code.number(1 << DEADLOCK), next_)
        at.set(next_ + 1)


def _wait_for_turn(code: FunctionBuilder, places: Array, ticket: U64) -> None:
    """Wait until all chunks before are done; end the call if they will not be."""
    looks = code.variable(0)
    with code.loop() as loop:
        with code.when(places.acquire(SearchField.HALT).differs(0)):
            code.give(Status.DONE)
        loop.leave_if(places.acquire(SearchField.TURN).equals(ticket))
        looks.set(looks.get() + 1)
        with code.when((looks.get() & _SPIN_LIMIT).equals(0)):
            code.let_others_run()


def _halt_workers(
    code: FunctionBuilder, places: Array, desk: Array, status: Status | U64, state: U64
) -> None:
    """Leave it to the driver, and have the other workers end."""
    places[SearchField.STATUS] = status
    places[SearchField.AT] = state
    places[SearchField.WORKER] = desk[WorkerField.NUMBER]
    places.release(SearchField.HALT, 1)
    code.give(status)
