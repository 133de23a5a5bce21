"""Pairs of a state and of what an automaton owes there, found breadth first."""

from __future__ import annotations

from modelcheck.explicit.native.emitter import Native
from modelcheck.explicit.native.kernel.code import Array, Code, Number, Truth, define
from modelcheck.explicit.native.kernel.fields import Place
from modelcheck.explicit.native.kernel.indexes import Indexes
from modelcheck.explicit.native.kernel.table import NOWHERE
from modelcheck.explicit.native.lassos.fields import LETTER, NO_NODE, NODE, OWED, Web


class Ways:
    """The ways on from a node, as code that is being written.

    Arrays are looked up once, where this is made: what the code writes could otherwise have
    changed where they are.
    """

    def __init__(self, code: Code, places: Array, web: Array, indexes: Indexes) -> None:
        """Look up the arrays."""
        self._code = code
        self.heads, self.ways = web.array(Web.HEADS), web.array(Web.WAYS, indexes.bits)
        self.first, self.owes = web.array(Web.FIRST, NODE), web.array(Web.OWES, OWED)
        self._still, self._moved = web.array(Web.STILL, LETTER), web.array(Web.MOVED, LETTER)
        self._looks_back, self._conditions = web[Web.LOOKS_BACK].differs(0), web[Web.CONDITIONS]
        self._parents, self._outside = places.array(Place.PARENTS, indexes.bits), indexes.outside
        self._expanded = web[Web.EXPANDED]

    def is_within(self, state: Number) -> Truth:
        """Tell whether a state is within the constraints, and its steps are known."""
        return (self._parents[state] < self._outside) & (state < self._expanded)

    def row(self, owed: Number, way: Number, after: Number) -> Number:
        """Give the row of the transitions by the moment after a way, which leads to `after`."""
        letter = self._code.variable(self._still[after])
        with self._code.when(self._looks_back):
            letter.set(self._moved[way])
        return (owed << self._conditions) | letter.get()


def define_enter(module: Native) -> None:
    """Add `enter(web, state, owed, parent)`: give a pair a number, unless it has one."""

    def write(code: Code, web: Array, state: Number, owed: Number, parent: Number) -> None:
        numbers = web.array(Web.NUMBERS, NODE)
        place = owed * web[Web.STATES] + state
        with code.when(numbers[place].equals(0)):
            node = web[Web.NODES]
            web[Web.NODES] = node + 1
            numbers[place] = node + 1
            web.array(Web.STATE, NODE)[node] = state
            web.array(Web.OWING, OWED)[node] = owed
            web.array(Web.PARENT, NODE)[node] = parent
        code.give(0)

    define(module, "enter", (64, 0, 0, 0), write, is_public=True)


def define_roam(module: Native, indexes: Indexes) -> None:
    """Add `roam(places, web)`: explore nodes from `NEXT` on, at most up to `PAUSE_AT`."""

    def write(code: Code, places: Array, web: Array) -> None:
        state_of, owing = web.array(Web.STATE, NODE), web.array(Web.OWING, OWED)
        on, next_ = Ways(code, places, web, indexes), code.variable(web[Web.NEXT])
        with code.loop() as loop:
            node = next_.get()
            is_over = (node >= web[Web.NODES]) | (node >= web[Web.PAUSE_AT])
            loop.leave_if(is_over | places.acquire(Place.HALT).differs(0))
            state, owed = state_of[node], owing[node]
            with code.span(on.heads[state], on.heads[state + 1]) as way:
                after = on.ways[way]
                with code.when(on.is_within(after)):
                    row = on.row(owed, way, after)
                    with code.span(on.first[row], on.first[row + 1]) as transition:
                        code.call("enter", web, after, on.owes[transition], node)
            next_.set(node + 1)
        web[Web.NEXT] = next_.get()
        code.give(0)

    define(module, "roam", (64, 64), write, is_public=True)


def define_predecessor(module: Native, indexes: Indexes) -> None:
    """Add `predecessor(places, web, target)`: the first node with an edge to that Büchi state.

    Edges that leave the explored graph count.  The result is `NOWHERE` if there is none.
    """

    def write(code: Code, places: Array, web: Array, target: Number) -> None:
        state_of, owing = web.array(Web.STATE, NODE), web.array(Web.OWING, OWED)
        on = Ways(code, places, web, indexes)
        with code.span(0, web[Web.NODES]) as node:
            with code.when(places.acquire(Place.HALT).differs(0)):
                code.give(NOWHERE)
            state = state_of[node]
            with code.span(on.heads[state], on.heads[state + 1]) as way:
                row = on.row(owing[node], way, on.ways[way])
                with (
                    code.span(on.first[row], on.first[row + 1]) as transition,
                    code.when(on.owes[transition].equals(target)),
                ):
                    code.give(node)
        code.give(NOWHERE)

    define(module, "predecessor", (64, 64, 0), write, is_public=True)


def define_begin(module: Native) -> None:
    """Add `begin(web)`: put every node back into zone 0, or none if there is no hope for it."""

    def write(code: Code, web: Array) -> None:
        owing, hopes = web.array(Web.OWING, OWED), web.array(Web.HOPES, 8)
        zones, order = web.array(Web.ZONE, NODE), web.array(Web.ORDER, NODE)
        with code.span(0, web[Web.NODES]) as node:
            zones[node] = code.either(hopes[owing[node]].differs(0), 0, NO_NODE)
            order[node] = 0
        code.give(0)

    define(module, "begin", (64,), write, is_public=True)


def define_end(module: Native) -> None:
    """Add `end(places, web, from)`: give the first node in which a run may end, or `NOWHERE`.

    The automaton accepts that, and nothing that runs are fair to begins there; what does is noted
    in `BLOCKING`, the first of each such node.
    """

    def write(code: Code, places: Array, web: Array, start: Number) -> None:
        state_of, owing = web.array(Web.STATE, NODE), web.array(Web.OWING, OWED)
        still, rests = web.array(Web.STILL, LETTER), web.array(Web.RESTS, 8)
        names, conditions, count = web[Web.NAMES], web[Web.CONDITIONS], web[Web.NODES]
        at, blocking = code.variable(start), code.variable(0)
        with code.loop() as loop:
            node = at.get()
            loop.leave_if((node >= count) | places.acquire(Place.HALT).differs(0))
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
        web[Web.BLOCKING] = blocking.get()
        code.give(NOWHERE)

    define(module, "end", (64, 64, 0), write, is_public=True)
