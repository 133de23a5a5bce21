"""Emit iterative Tarjan SCC decomposition and the acceptance and fairness test per SCC.

This is Tarjan's algorithm, without recursion: `PATH` has the nodes on the way to the one at hand,
`WAITING` all that were found and whose part is not known.
"""

from __future__ import annotations

from modelcheck.explicit.abi.search_context import SearchField
from modelcheck.explicit.abi.state_ids import StateIdFormat
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder, define
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.explicit.liveness.native.context import (
    BUCHI_STATE_BITS,
    NO_NODE,
    NODE,
    SCC_ACCEPTING,
    SCC_REJECTED,
    SCC_UNDECIDED,
    LivenessField,
)
from modelcheck.explicit.liveness.native.product import ProductEdges
from modelcheck.explicit.liveness.native.state_graph import fair_bits


def define_tarjan(module: LLVMObject, indexes: StateIdFormat) -> None:
    """Add `split(places, web, zone, from, until)`: find the parts of a zone, of two nodes or more.

    The nodes of the zone are these members or, of zone 0, the nodes of these numbers.  The parts
    are listed after the members that there are.
    Requires: the nodes of the zone have no `ORDER` yet.
    """

    def write(
        code: FunctionBuilder, places: Array, web: Array, zone: U64, start: U64, until: U64
    ) -> None:
        split = _TarjanEmitter(code, places, web, indexes, zone)
        is_all = zone.equals(0)
        with code.span(start, until) as at:
            root = code.either(is_all, at, split.members[at])
            is_new = split.zone_of[root].equals(zone) & split.order[root].equals(0)
            with code.when(is_new):
                split.push(root)
                with code.loop() as loop:
                    loop.leave_if(places.acquire(SearchField.HALT).differs(0))
                    split.look_on()
                    loop.leave_if(split.depth.get().equals(0))
            with code.when(places.acquire(SearchField.HALT).differs(0)):
                code.give(1)
        web[LivenessField.PARTS], web[LivenessField.LISTED] = split.parts.get(), split.listed.get()
        code.give(0)

    define(module, "split", (64, 64, 0, 0, 0), write, is_public=True)


class _TarjanEmitter:
    """The search for parts, as code that is being written."""

    def __init__(
        self, code: FunctionBuilder, places: Array, web: Array, indexes: StateIdFormat, zone: U64
    ) -> None:
        self.code, self.zone = code, zone
        self.on = ProductEdges(code, places, web, indexes)
        self.state_of, self.owing = (
            web.array(LivenessField.STATE, NODE),
            web.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        self.numbers, self.states = (
            web.array(LivenessField.NUMBERS, NODE),
            web[LivenessField.STATES],
        )
        self.zone_of, self.order = (
            web.array(LivenessField.ZONE, NODE),
            web.array(LivenessField.ORDER, NODE),
        )
        self.low, self.path = (
            web.array(LivenessField.LOW, NODE),
            web.array(LivenessField.PATH, NODE),
        )
        self.waiting, self.members = (
            web.array(LivenessField.WAITING, NODE),
            web.array(LivenessField.MEMBERS, NODE),
        )
        self.begins, self.bounds = (
            web.array(LivenessField.BEGINS, NODE),
            web.array(LivenessField.BOUNDS, NODE),
        )
        self.nearest = web.array(LivenessField.NEAREST, NODE)
        self.at_way, self.at_transition = (
            web.array(LivenessField.AT_WAY),
            web.array(LivenessField.AT_TRANSITION, NODE),
        )
        self.depth, self.found = code.variable(0), code.variable(0)
        self.left, self.parts = code.variable(0), code.variable(web[LivenessField.PARTS])
        self.listed = code.variable(web[LivenessField.LISTED])

    def push(self, node: U64) -> None:
        """Go on to a node that is new."""
        depth, left, found = self.depth.get(), self.left.get(), self.found.get() + 1
        self.found.set(found)
        self.order[node] = found
        self.low[depth] = found
        self.path[depth] = node
        self.at_way[depth] = self.on.heads[self.state_of[node]]
        self.at_transition[depth] = 0
        self.waiting[left] = node
        self.depth.set(depth + 1)
        self.left.set(left + 1)

    def look_on(self) -> None:
        """Look at the next ways of the last node on the path, up to one that leads to a new node.

        Where there are no more, the node is left.
        """
        code, top = self.code, self.depth.get() - 1
        node = self.path[top]
        owed, end = self.owing[node], self.on.heads[self.state_of[node] + 1]
        way, low = code.variable(self.at_way[top]), code.variable(self.low[top])
        transition, new = code.variable(self.at_transition[top]), code.variable(NO_NODE)
        with code.loop() as ways:
            ways.leave_if(way.get() >= end)
            after = self.on.ways[way.get()]
            with code.when(self.on.is_within(after)):
                row = self.on.row(owed, way.get(), after)
                first, count = self.on.first[row], self.on.first[row + 1] - self.on.first[row]
                with code.loop() as transitions:
                    transitions.leave_if(transition.get() >= count)
                    then = self.on.owes[first + transition.get()]
                    transition.set(transition.get() + 1)
                    target = self.numbers[then * self.states + after] - 1
                    with code.when(self.zone_of[target].equals(self.zone)):
                        order = self.order[target]
                        with code.when(order.equals(0)):
                            new.set(target)
                        ways.leave_if(order.equals(0))
                        low.set(code.either(order < low.get(), order, low.get()))
            transition.set(0)
            way.set(way.get() + 1)
        self.low[top] = low.get()
        is_new = new.get().differs(NO_NODE)
        with code.when(is_new):
            self.at_way[top] = way.get()
            self.at_transition[top] = transition.get()
            self.push(new.get())
        with code.when(new.get().equals(NO_NODE)):
            self._leave(node, low.get())

    def _leave(self, node: U64, low: U64) -> None:
        """Leave a node: it closes its part, unless it leads back to one before it."""
        code, depth = self.code, self.depth.get() - 1
        self.depth.set(depth)
        with code.when(depth.differs(0)):
            before = self.low[depth - 1]
            self.low[depth - 1] = code.either(low < before, low, before)
        with code.when(self.order[node].equals(low)):
            begin, nearest = self.listed.get(), code.variable(NO_NODE)
            with code.loop() as loop:
                left = self.left.get() - 1
                self.left.set(left)
                member = self.waiting[left]
                self.order[member] = NO_NODE
                nearest.set(code.either(member < nearest.get(), member, nearest.get()))
                self.members[self.listed.get()] = member
                self.listed.set(self.listed.get() + 1)
                loop.leave_if(member.equals(node))
            is_single = (self.listed.get() - begin).equals(1)
            with code.when(is_single):
                self.listed.set(begin)
            with code.when((self.listed.get() - begin) > 1):
                self.nearest[self.parts.get()] = nearest.get()
                self.begins[self.parts.get()] = begin
                self.bounds[self.parts.get()] = self.listed.get()
                self.parts.set(self.parts.get() + 1)


def define_classify_sccs(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `weigh(places, web, from, until)`: see in which parts a loop is accepted and fair.

    Each part becomes a zone of its own, and gets a verdict: `SCC_REJECTED`, `SCC_ACCEPTING` or
    `SCC_UNDECIDED`.
    """
    _define_summarise_scc(module, words, indexes)

    def write(code: FunctionBuilder, places: Array, web: Array, start: U64, until: U64) -> None:
        begins, bounds = (
            web.array(LivenessField.BEGINS, NODE),
            web.array(LivenessField.BOUNDS, NODE),
        )
        verdicts, zones = web.array(LivenessField.VERDICTS, 8), web.array(LivenessField.ZONES, NODE)
        asking = web.array(LivenessField.ASKING)
        wanted, weak, strong = (
            web[LivenessField.WANTED],
            web[LivenessField.WEAK],
            web[LivenessField.SETS] ^ web[LivenessField.WEAK],
        )
        with code.span(start, until) as part:
            zone = web[LivenessField.LAST_ZONE] + 1
            web[LivenessField.LAST_ZONE] = zone
            zones[part] = zone
            code.call("lassos.look", places, web, begins[part], bounds[part], zone)
            missing = web[LivenessField.TAKEN].inverted()
            is_lost = (web[LivenessField.MARKS] & wanted).differs(wanted) | (
                missing & weak & web[LivenessField.ALWAYS]
            ).differs(0)
            is_open = (missing & strong & web[LivenessField.EVER]).differs(0)
            verdict = code.either(is_open, SCC_UNDECIDED, SCC_ACCEPTING)
            verdicts[part] = code.either(is_lost, SCC_REJECTED, verdict)
            asking[part] = missing & strong & web[LivenessField.EVER]
            with code.when(places.acquire(SearchField.HALT).differs(0)):
                code.give(1)
        code.give(0)

    define(module, "weigh", (64, 64, 0, 0), write, is_public=True)


def _define_summarise_scc(module: LLVMObject, words: int, indexes: StateIdFormat) -> None:
    """Add `lassos.look(places, web, from, until, zone)`: see what the part of these members has."""

    def write(
        code: FunctionBuilder, places: Array, web: Array, start: U64, until: U64, zone: U64
    ) -> None:
        on, members = (
            ProductEdges(code, places, web, indexes),
            web.array(LivenessField.MEMBERS, NODE),
        )
        state_of, owing = (
            web.array(LivenessField.STATE, NODE),
            web.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        zone_of, numbers = (
            web.array(LivenessField.ZONE, NODE),
            web.array(LivenessField.NUMBERS, NODE),
        )
        bears, store = web.array(LivenessField.BEARS), places.array(SearchField.STORE)
        states, sets = web[LivenessField.STATES], web[LivenessField.SETS]
        with code.span(start, until) as at:
            zone_of[members[at]] = zone
        marks, taken = code.variable(0), code.variable(0)
        always, ever = code.variable(sets), code.variable(0)
        with code.span(start, until) as at:
            node = members[at]
            state, owed = state_of[node], owing[node]
            possible = code.variable(0)
            here = store.from_(state * words)
            with code.span(on.heads[state], on.heads[state + 1]) as way:
                after = on.ways[way]
                given = code.variable(0)
                with code.when(sets.differs(0)):
                    taken_here = code.call("taken", web, here, store.from_(after * words))
                    given.set(fair_bits(code, web, way, taken_here) & sets)
                possible.set(possible.get() | given.get())
                with code.when(on.is_within(after)):
                    row = on.row(owed, way, after)
                    with code.span(on.first[row], on.first[row + 1]) as transition:
                        target = numbers[on.owes[transition] * states + after] - 1
                        with code.when(zone_of[target].equals(zone)):
                            marks.set(marks.get() | bears[transition])
                            taken.set(taken.get() | given.get())
            always.set(always.get() & possible.get())
            ever.set(ever.get() | possible.get())
        web[LivenessField.MARKS], web[LivenessField.TAKEN] = marks.get(), taken.get()
        web[LivenessField.ALWAYS], web[LivenessField.EVER] = always.get(), ever.get()
        code.give(0)

    define(module, "lassos.look", (64, 64, 0, 0, 0), write)


def define_remove_enabled_nodes(module: LLVMObject) -> None:
    """Add `strike(places, web, from, until, sets)`: leave out members in which these are possible.

    Those that stay have no order any more, so that their zone can be split again.  It gives how
    many are left out.
    """

    def write(
        code: FunctionBuilder, places: Array, web: Array, start: U64, until: U64, sets: U64
    ) -> None:
        members, state_of = (
            web.array(LivenessField.MEMBERS, NODE),
            web.array(LivenessField.STATE, NODE),
        )
        zone_of, order = web.array(LivenessField.ZONE, NODE), web.array(LivenessField.ORDER, NODE)
        struck = code.variable(0)
        with code.span(start, until) as at:
            node = members[at]
            order[node] = 0
            possible = code.call("possible", places, web, state_of[node])
            with code.when((possible & sets).differs(0)):
                zone_of[node] = NO_NODE
                struck.set(struck.get() + 1)
        code.give(struck.get())

    define(module, "strike", (64, 64, 0, 0, 0), write, is_public=True)
