"""Emit the BFS that builds the product of the state graph and the Büchi automaton."""

from __future__ import annotations

from modelcheck.explicit.abi.search_context import SearchField
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, Bool, FunctionBuilder, define
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.kernel.hash_table import NOT_FOUND
from modelcheck.explicit.liveness.native.context import (
    BUCHI_STATE_BITS,
    LETTER,
    NO_NODE,
    NODE,
    LivenessField,
)


class ProductEdges:
    """The ways on from a node, as code that is being written.

    Arrays are looked up once, where this is made: what the code writes could otherwise have
    changed where they are.
    """

    def __init__(
        self, code: FunctionBuilder, places: Array, web: Array, indexes: StateIdFormat
    ) -> None:
        """Look up the arrays."""
        self._code = code
        self.heads, self.ways = (
            web.array(LivenessField.HEADS),
            web.array(LivenessField.WAYS, indexes.bits),
        )
        self.first, self.owes = (
            web.array(LivenessField.FIRST, NODE),
            web.array(LivenessField.OWES, BUCHI_STATE_BITS),
        )
        self._still, self._moved = (
            web.array(LivenessField.STILL, LETTER),
            web.array(LivenessField.MOVED, LETTER),
        )
        self._looks_back, self._conditions = (
            web[LivenessField.LOOKS_BACK].differs(0),
            web[LivenessField.CONDITIONS],
        )
        self._parents, self._outside = (
            places.array(SearchField.PARENTS, indexes.bits),
            indexes.outside,
        )
        self._expanded = web[LivenessField.EXPANDED]

    def is_within(self, state: U64) -> Bool:
        """Tell whether a state is within the constraints, and its steps are known."""
        return (self._parents[state] < self._outside) & (state < self._expanded)

    def row(self, owed: U64, way: U64, after: U64) -> U64:
        """Give the row of the transitions by the moment after a way, which leads to `after`."""
        letter = self._code.variable(self._still[after])
        with self._code.when(self._looks_back):
            letter.set(self._moved[way])
        return (owed << self._conditions) | letter.get()


def define_add_node(module: LLVMObject) -> None:
    """Add `enter(web, state, owed, parent)`: give a pair a number, unless it has one."""

    def write(code: FunctionBuilder, web: Array, state: U64, owed: U64, parent: U64) -> None:
        numbers = web.array(LivenessField.NUMBERS, NODE)
        place = owed * web[LivenessField.STATES] + state
        with code.when(numbers[place].equals(0)):
            node = web[LivenessField.NODES]
            web[LivenessField.NODES] = node + 1
            numbers[place] = node + 1
            web.array(LivenessField.STATE, NODE)[node] = state
            web.array(LivenessField.OWING, BUCHI_STATE_BITS)[node] = owed
            web.array(LivenessField.PARENT, NODE)[node] = parent
        code.give(0)

    define(module, "enter", (64, 0, 0, 0), write, is_public=True)


def define_product_bfs(module: LLVMObject, indexes: StateIdFormat) -> None:
    """Add `roam(places, web)`: explore nodes from `NEXT` on, at most up to `PAUSE_AT`."""

    def write(code: FunctionBuilder, places: Array, web: Array) -> None:
        state_of, owing = (
            web.array(LivenessField.STATE, NODE),
            web.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        on, next_ = ProductEdges(code, places, web, indexes), code.variable(web[LivenessField.NEXT])
        with code.loop() as loop:
            node = next_.get()
            is_over = (node >= web[LivenessField.NODES]) | (node >= web[LivenessField.PAUSE_AT])
            loop.leave_if(is_over | places.acquire(SearchField.HALT).differs(0))
            state, owed = state_of[node], owing[node]
            with code.span(on.heads[state], on.heads[state + 1]) as way:
                after = on.ways[way]
                with code.when(on.is_within(after)):
                    row = on.row(owed, way, after)
                    with code.span(on.first[row], on.first[row + 1]) as transition:
                        code.call("enter", web, after, on.owes[transition], node)
            next_.set(node + 1)
        web[LivenessField.NEXT] = next_.get()
        code.give(0)

    define(module, "roam", (64, 64), write, is_public=True)


def define_predecessor(module: LLVMObject, indexes: StateIdFormat) -> None:
    """Add `predecessor(places, web, target)`: the first node with an edge to that Büchi state.

    Edges that leave the explored graph count.  The result is `NOT_FOUND` if there is none.
    """

    def write(code: FunctionBuilder, places: Array, web: Array, target: U64) -> None:
        state_of, owing = (
            web.array(LivenessField.STATE, NODE),
            web.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        on = ProductEdges(code, places, web, indexes)
        with code.span(0, web[LivenessField.NODES]) as node:
            with code.when(places.acquire(SearchField.HALT).differs(0)):
                code.give(NOT_FOUND)
            state = state_of[node]
            with code.span(on.heads[state], on.heads[state + 1]) as way:
                row = on.row(owing[node], way, on.ways[way])
                with (
                    code.span(on.first[row], on.first[row + 1]) as transition,
                    code.when(on.owes[transition].equals(target)),
                ):
                    code.give(node)
        code.give(NOT_FOUND)

    define(module, "predecessor", (64, 64, 0), write, is_public=True)


def define_reset_sccs(module: LLVMObject) -> None:
    """Add `begin(web)`: put every node back into zone 0, or none if there is no hope for it."""

    def write(code: FunctionBuilder, web: Array) -> None:
        owing, hopes = (
            web.array(LivenessField.OWING, BUCHI_STATE_BITS),
            web.array(LivenessField.HOPES, 8),
        )
        zones, order = web.array(LivenessField.ZONE, NODE), web.array(LivenessField.ORDER, NODE)
        with code.span(0, web[LivenessField.NODES]) as node:
            zones[node] = code.either(hopes[owing[node]].differs(0), 0, NO_NODE)
            order[node] = 0
        code.give(0)

    define(module, "begin", (64,), write, is_public=True)


def define_find_terminal_node(module: LLVMObject) -> None:
    """Add `end(places, web, from)`: give the first node in which a run may end, or `NOT_FOUND`.

    The automaton accepts that, and nothing that runs are fair to begins there; what does is noted
    in `BLOCKING`, the first of each such node.
    """

    def write(code: FunctionBuilder, places: Array, web: Array, start: U64) -> None:
        state_of, owing = (
            web.array(LivenessField.STATE, NODE),
            web.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        still, rests = web.array(LivenessField.STILL, LETTER), web.array(LivenessField.RESTS, 8)
        names, conditions, count = (
            web[LivenessField.NAMES],
            web[LivenessField.CONDITIONS],
            web[LivenessField.NODES],
        )
        at, blocking = code.variable(start), code.variable(0)
        with code.loop() as loop:
            node = at.get()
            loop.leave_if((node >= count) | places.acquire(SearchField.HALT).differs(0))
            state = state_of[node]
            with code.when(rests[(owing[node] << conditions) | still[state]].differs(0)):
                possible = code.variable(0)
                with code.when(names.differs(0)):
                    possible.set(code.call("lassos.rouses", places, web, state))
                with code.when(possible.get().equals(0)):
                    code.give(node)
                first = possible.get() & (code.number(0) - possible.get())
                blocking.set(blocking.get() | first)
            at.set(node + 1)
        web[LivenessField.BLOCKING] = blocking.get()
        code.give(NOT_FOUND)

    define(module, "end", (64, 64, 0), write, is_public=True)
