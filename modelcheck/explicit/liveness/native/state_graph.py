"""Emit code that builds the state graph in CSR form and labels it with propositions."""

from __future__ import annotations

from typing import Final

from modelcheck.explicit.abi.search_context import ACTION, RAISED, SearchField
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder, define
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hash_table import NOT_FOUND
from modelcheck.explicit.kernel.state_vector import hash_state
from modelcheck.explicit.liveness.native.context import LETTER, LivenessField

_LARGEST: Final = (1 << 63) - 1
"""More than this is below 0: what `expand` gives where a state is left to the class."""


def define_build_edges(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `link(places, web, from, until)`: write the ways from these states.

    It gives the state at which it ended; before `until`, that one is left to the class.
    """

    def write(code: FunctionBuilder, places: Array, web: Array, start: U64, until: U64) -> None:
        store, parents = (
            places.array(SearchField.STORE),
            places.array(SearchField.PARENTS, indexes.bits),
        )
        table, buckets = places.array(SearchField.TABLE, 8), places[SearchField.BUCKETS]
        heads, ways = web.array(LivenessField.HEADS), web.array(LivenessField.WAYS, indexes.bits)
        out, actions = web.array(LivenessField.OUT), web.array(LivenessField.ACTIONS, ACTION)
        expanded = web[LivenessField.EXPANDED]
        at, count = code.variable(start), code.variable(heads[start])
        where = code.scratch(1)
        with code.loop() as loop:
            state = at.get()
            loop.leave_if((state >= until) | places.acquire(SearchField.HALT).differs(0))
            with code.when((parents[state] < indexes.outside) & (state < expanded)):
                here = store.from_(state * words)
                found = code.call("expand", here, out, actions, web[LivenessField.ROOM])
                loop.leave_if(found > _LARGEST)
                with code.span(0, found) as number:
                    after = out.from_(number * words)
                    hash_ = hash_state(code, words, after)
                    target = code.call("kernel.find", table, buckets, store, hash_, after, where)
                    loop.leave_if(target.equals(NOT_FOUND))
                    with code.when(target.differs(state)):
                        ways[count.get()] = target
                        with code.when(web[LivenessField.FAULT_EDGES].differs(0)):
                            is_fault = web.array(LivenessField.IS_FAULT, 8)[actions[number]]
                            web.array(LivenessField.FAULT_EDGES, 8)[count.get()] = is_fault
                        count.set(count.get() + 1)
            heads[state + 1] = count.get()
            at.set(state + 1)
        code.give(at.get())

    define(module, "link", (64, 64, 0, 0), write, is_public=True)


def define_label(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `label(places, web, from, until)`: write the letters of these states, and of their ways.

    It gives the state at which it ended; before `until`, that one is left to the class.
    """

    def write(code: FunctionBuilder, places: Array, web: Array, start: U64, until: U64) -> None:
        store, heads = places.array(SearchField.STORE), web.array(LivenessField.HEADS)
        ways = web.array(LivenessField.WAYS, indexes.bits)
        still, moved = (
            web.array(LivenessField.STILL, LETTER),
            web.array(LivenessField.MOVED, LETTER),
        )
        at = code.variable(start)
        with code.loop() as loop:
            state = at.get()
            loop.leave_if((state >= until) | places.acquire(SearchField.HALT).differs(0))
            here = store.from_(state * words)
            letter = code.call("still", web, here)
            loop.leave_if((letter >> RAISED).differs(0))
            still[state] = letter
            end = code.either(
                web[LivenessField.LOOKS_BACK].differs(0), heads[state + 1], heads[state]
            )
            with code.span(heads[state], end) as way:
                after = code.call("moved", web, here, store.from_(ways[way] * words))
                loop.leave_if((after >> RAISED).differs(0))
                moved[way] = after
            at.set(state + 1)
        code.give(at.get())

    define(module, "label", (64, 64, 0, 0), write, is_public=True)


def define_check_bailout(module: LLVMObject) -> None:
    """Add `lassos.noted(web, bits)`: give a spec's bits, and note if they are left to the class."""

    def write(code: FunctionBuilder, web: Array, bits: U64) -> None:
        with code.when((bits >> RAISED).differs(0)):
            web[LivenessField.RAISED] = 1
        code.give(bits)

    define(module, "lassos.noted", (64, 0), write)


def check_bailout(code: FunctionBuilder, web: Array, bits: U64) -> U64:
    """Write a call of `lassos.noted`."""
    return code.call("lassos.noted", web, bits)


def fair_bits(code: FunctionBuilder, web: Array, way: U64, bits: U64) -> U64:
    """Emit the fairness bits of an edge: `bits`, or 0 for a fault while faults are excluded."""
    result = code.variable(check_bailout(code, web, bits))
    with code.when(web[LivenessField.FAULT_EDGES].differs(0)):
        result.set(
            code.either(web.array(LivenessField.FAULT_EDGES, 8)[way].differs(0), 0, result.get())
        )
    return result.get()


def define_enabled_sets(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `possible(places, web, state)`: the heeded sets of which a step begins there."""

    def write(code: FunctionBuilder, places: Array, web: Array, state: U64) -> None:
        store, heads = places.array(SearchField.STORE), web.array(LivenessField.HEADS)
        ways, sets = web.array(LivenessField.WAYS, indexes.bits), web[LivenessField.SETS]
        found, at, end = code.variable(0), code.variable(heads[state]), heads[state + 1]
        here = store.from_(state * words)
        with code.loop() as loop:
            way = at.get()
            loop.leave_if((way >= end) | found.get().equals(sets))
            after = store.from_(ways[way] * words)
            taken = fair_bits(code, web, way, code.call("taken", web, here, after))
            found.set(found.get() | taken & sets)
            at.set(way + 1)
        code.give(found.get())

    define(module, "possible", (64, 64, 0), write, is_public=True)


def define_enabled_actions(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `lassos.rouses(places, web, state)`: what runs are fair to of which a step begins there.

    It gives a bit for each of the `NAMES`: all for actions, and for methods up to the first.
    """

    def write(code: FunctionBuilder, places: Array, web: Array, state: U64) -> None:
        store, heads = places.array(SearchField.STORE), web.array(LivenessField.HEADS)
        ways, names = web.array(LivenessField.WAYS, indexes.bits), web[LivenessField.NAMES]
        here = store.from_(state * words)
        found = code.variable(check_bailout(code, web, code.call("rouses", here)) & names)
        at, end = code.variable(heads[state]), heads[state + 1]
        with code.loop() as loop:
            way = at.get()
            loop.leave_if((way >= end) | found.get().differs(0))
            after = store.from_(ways[way] * words)
            stirred = fair_bits(code, web, way, code.call("stirred", here, after))
            found.set(found.get() | stirred & names)
            at.set(way + 1)
        code.give(found.get())

    define(module, "lassos.rouses", (64, 64, 0), write)


def define_label_summary(module: LLVMObject) -> None:
    """Add `survey(places, web, from, until)`: see what is true, and which sets have steps.

    `SEEN` has a bit for each condition that is true at some moment of these states, and `EVER` for
    each heeded set that some step from them is in.
    """

    def write(code: FunctionBuilder, places: Array, web: Array, start: U64, until: U64) -> None:
        heads, sets = web.array(LivenessField.HEADS), web[LivenessField.SETS]
        still, moved = (
            web.array(LivenessField.STILL, LETTER),
            web.array(LivenessField.MOVED, LETTER),
        )
        looks_back = web[LivenessField.LOOKS_BACK].differs(0)
        seen, ever = code.variable(web[LivenessField.SEEN]), code.variable(web[LivenessField.EVER])
        with code.span(start, until) as state:
            seen.set(seen.get() | still[state])
            end = code.either(looks_back, heads[state + 1], heads[state])
            with code.span(heads[state], end) as way:
                seen.set(seen.get() | moved[way])
            with code.when((ever.get() & sets).differs(sets)):
                ever.set(ever.get() | code.call("possible", places, web, state))
        web[LivenessField.SEEN], web[LivenessField.EVER] = seen.get(), ever.get()
        code.give(until)

    define(module, "survey", (64, 64, 0, 0), write, is_public=True)
