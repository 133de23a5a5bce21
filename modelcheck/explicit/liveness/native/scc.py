"""Emit iterative Tarjan SCC decomposition and the acceptance and fairness test per SCC.

`DFS_PATH` replaces the call stack; `TARJAN_STACK` has the visited nodes whose SCC is not complete.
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


def define_tarjan(module: LLVMObject, id_format: StateIdFormat) -> None:
    """Define `split(search, ctx, subgraph, from, until)`: find the non-trivial SCCs.

    The range indexes `SCC_MEMBERS` or, for subgraph 0, the nodes themselves. The SCCs are appended
    to `SCC_MEMBERS`.

    Requires: the subgraph's nodes have DFS index 0.
    """

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, subgraph: U64, start: U64, until: U64
    ) -> None:
        tarjan = _TarjanEmitter(code, search, context, id_format, subgraph)
        is_all = subgraph.equals(0)
        with code.span(start, until) as index:
            root = code.either(is_all, index, tarjan.members[index])
            is_new = tarjan.zone_of[root].equals(subgraph) & tarjan.order[root].equals(0)
            with code.when(is_new):
                tarjan.push(root)
                with code.loop() as loop:
                    loop.leave_if(search.acquire(SearchField.HALT).differs(0))
                    tarjan.look_on()
                    loop.leave_if(tarjan.depth.get().equals(0))
            with code.when(search.acquire(SearchField.HALT).differs(0)):
                code.give(1)
        context[LivenessField.PARTS], context[LivenessField.LISTED] = (
            tarjan.parts.get(),
            tarjan.listed.get(),
        )
        code.give(0)

    define(module, "split", (64, 64, 0, 0, 0), emit_body, is_public=True)


class _TarjanEmitter:
    """Emits the steps of Tarjan's algorithm on one subgraph."""

    def __init__(
        self,
        code: FunctionBuilder,
        search: Array,
        context: Array,
        id_format: StateIdFormat,
        subgraph: U64,
    ) -> None:
        self.code, self.zone = code, subgraph
        self.on = ProductEdges(code, search, context, id_format)
        self.state_of, self.owing = (
            context.array(LivenessField.STATE, NODE),
            context.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        self.numbers, self.states = (
            context.array(LivenessField.NUMBERS, NODE),
            context[LivenessField.STATES],
        )
        self.zone_of, self.order = (
            context.array(LivenessField.ZONE, NODE),
            context.array(LivenessField.ORDER, NODE),
        )
        self.low, self.path = (
            context.array(LivenessField.LOW, NODE),
            context.array(LivenessField.PATH, NODE),
        )
        self.waiting, self.members = (
            context.array(LivenessField.WAITING, NODE),
            context.array(LivenessField.MEMBERS, NODE),
        )
        self.begins, self.bounds = (
            context.array(LivenessField.BEGINS, NODE),
            context.array(LivenessField.BOUNDS, NODE),
        )
        self.nearest = context.array(LivenessField.NEAREST, NODE)
        self.at_way, self.at_transition = (
            context.array(LivenessField.AT_WAY),
            context.array(LivenessField.AT_TRANSITION, NODE),
        )
        self.depth, self.found = code.variable(0), code.variable(0)
        self.left, self.parts = code.variable(0), code.variable(context[LivenessField.PARTS])
        self.listed = code.variable(context[LivenessField.LISTED])

    def push(self, node: U64) -> None:
        """Emit the visit of a new node."""
        depth, stack_size, dfs_index = self.depth.get(), self.left.get(), self.found.get() + 1
        self.found.set(dfs_index)
        self.order[node] = dfs_index
        self.low[depth] = dfs_index
        self.path[depth] = node
        self.at_way[depth] = self.on.heads[self.state_of[node]]
        self.at_transition[depth] = 0
        self.waiting[stack_size] = node
        self.depth.set(depth + 1)
        self.left.set(stack_size + 1)

    def look_on(self) -> None:
        """Scan the current node's edges, and push the first unvisited target.

        If there is none, pop the node.
        """
        code, top = self.code, self.depth.get() - 1
        node = self.path[top]
        buchi_state, end = self.owing[node], self.on.heads[self.state_of[node] + 1]
        edge, lowlink = code.variable(self.at_way[top]), code.variable(self.low[top])
        transition, new = code.variable(self.at_transition[top]), code.variable(NO_NODE)
        with code.loop() as edge_loop:
            edge_loop.leave_if(edge.get() >= end)
            after = self.on.ways[edge.get()]
            with code.when(self.on.is_within(after)):
                row = self.on.row(buchi_state, edge.get(), after)
                first, count = self.on.first[row], self.on.first[row + 1] - self.on.first[row]
                with code.loop() as transitions:
                    transitions.leave_if(transition.get() >= count)
                    buchi_target = self.on.owes[first + transition.get()]
                    transition.set(transition.get() + 1)
                    target = self.numbers[buchi_target * self.states + after] - 1
                    with code.when(self.zone_of[target].equals(self.zone)):
                        dfs_index = self.order[target]
                        with code.when(dfs_index.equals(0)):
                            new.set(target)
                        edge_loop.leave_if(dfs_index.equals(0))
                        lowlink.set(
                            code.either(dfs_index < lowlink.get(), dfs_index, lowlink.get())
                        )
            transition.set(0)
            edge.set(edge.get() + 1)
        self.low[top] = lowlink.get()
        is_new = new.get().differs(NO_NODE)
        with code.when(is_new):
            self.at_way[top] = edge.get()
            self.at_transition[top] = transition.get()
            self.push(new.get())
        with code.when(new.get().equals(NO_NODE)):
            self._leave(node, lowlink.get())

    def _leave(self, node: U64, lowlink: U64) -> None:
        """Pop a node from the DFS path, and complete its SCC if it is the root."""
        code, depth = self.code, self.depth.get() - 1
        self.depth.set(depth)
        with code.when(depth.differs(0)):
            before = self.low[depth - 1]
            self.low[depth - 1] = code.either(lowlink < before, lowlink, before)
        with code.when(self.order[node].equals(lowlink)):
            begin, nearest = self.listed.get(), code.variable(NO_NODE)
            with code.loop() as loop:
                top = self.left.get() - 1
                self.left.set(top)
                member = self.waiting[top]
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


def define_classify_sccs(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `weigh(search, ctx, from, until)`, which classifies these SCCs.

    Each becomes a subgraph of its own, and is marked `SCC_REJECTED`, `SCC_ACCEPTING` or
    `SCC_UNDECIDED`.
    """
    _define_summarise_scc(module, words, id_format)

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, start: U64, until: U64
    ) -> None:
        scc_starts, scc_ends = (
            context.array(LivenessField.BEGINS, NODE),
            context.array(LivenessField.BOUNDS, NODE),
        )
        verdicts, subgraphs = (
            context.array(LivenessField.VERDICTS, 8),
            context.array(LivenessField.ZONES, NODE),
        )
        unsatisfied = context.array(LivenessField.ASKING)
        acceptance_mask, weak, strong = (
            context[LivenessField.WANTED],
            context[LivenessField.WEAK],
            context[LivenessField.SETS] ^ context[LivenessField.WEAK],
        )
        with code.span(start, until) as scc:
            subgraph = context[LivenessField.LAST_ZONE] + 1
            context[LivenessField.LAST_ZONE] = subgraph
            subgraphs[scc] = subgraph
            code.call("lassos.look", search, context, scc_starts[scc], scc_ends[scc], subgraph)
            missing = context[LivenessField.TAKEN].inverted()
            is_rejected = (context[LivenessField.MARKS] & acceptance_mask).differs(
                acceptance_mask
            ) | (missing & weak & context[LivenessField.ALWAYS]).differs(0)
            is_undecided = (missing & strong & context[LivenessField.EVER]).differs(0)
            verdict = code.either(is_undecided, SCC_UNDECIDED, SCC_ACCEPTING)
            verdicts[scc] = code.either(is_rejected, SCC_REJECTED, verdict)
            unsatisfied[scc] = missing & strong & context[LivenessField.EVER]
            with code.when(search.acquire(SearchField.HALT).differs(0)):
                code.give(1)
        code.give(0)

    define(module, "weigh", (64, 64, 0, 0), emit_body, is_public=True)


def _define_summarise_scc(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `lassos.look(search, ctx, from, until, subgraph)`, which summarises an SCC."""

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, start: U64, until: U64, subgraph: U64
    ) -> None:
        edges, members = (
            ProductEdges(code, search, context, id_format),
            context.array(LivenessField.MEMBERS, NODE),
        )
        node_states, buchi_states = (
            context.array(LivenessField.STATE, NODE),
            context.array(LivenessField.OWING, BUCHI_STATE_BITS),
        )
        subgraphs, node_ids = (
            context.array(LivenessField.ZONE, NODE),
            context.array(LivenessField.NUMBERS, NODE),
        )
        acceptance, store = context.array(LivenessField.BEARS), search.array(SearchField.STORE)
        state_count, active = context[LivenessField.STATES], context[LivenessField.SETS]
        with code.span(start, until) as index:
            subgraphs[members[index]] = subgraph
        covered, taken = code.variable(0), code.variable(0)
        always, ever = code.variable(active), code.variable(0)
        with code.span(start, until) as index:
            node = members[index]
            state, buchi_state = node_states[node], buchi_states[node]
            enabled = code.variable(0)
            here = store.from_(state * words)
            with code.span(edges.heads[state], edges.heads[state + 1]) as edge:
                after = edges.ways[edge]
                edge_constraints = code.variable(0)
                with code.when(active.differs(0)):
                    taken_here = code.call("taken", context, here, store.from_(after * words))
                    edge_constraints.set(fair_bits(code, context, edge, taken_here) & active)
                enabled.set(enabled.get() | edge_constraints.get())
                with code.when(edges.is_within(after)):
                    row = edges.row(buchi_state, edge, after)
                    with code.span(edges.first[row], edges.first[row + 1]) as transition:
                        target = node_ids[edges.owes[transition] * state_count + after] - 1
                        with code.when(subgraphs[target].equals(subgraph)):
                            covered.set(covered.get() | acceptance[transition])
                            taken.set(taken.get() | edge_constraints.get())
            always.set(always.get() & enabled.get())
            ever.set(ever.get() | enabled.get())
        context[LivenessField.MARKS], context[LivenessField.TAKEN] = covered.get(), taken.get()
        context[LivenessField.ALWAYS], context[LivenessField.EVER] = always.get(), ever.get()
        code.give(0)

    define(module, "lassos.look", (64, 64, 0, 0, 0), emit_body)


def define_remove_enabled_nodes(module: LLVMObject) -> None:
    """Define `strike(search, ctx, from, until, mask)`: drop the nodes that enable `mask`.

    The DFS indexes are reset, so that the subgraph can be decomposed again. It returns the number
    of dropped nodes.
    """

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, start: U64, until: U64, mask: U64
    ) -> None:
        members, node_states = (
            context.array(LivenessField.MEMBERS, NODE),
            context.array(LivenessField.STATE, NODE),
        )
        subgraphs, dfs_indexes = (
            context.array(LivenessField.ZONE, NODE),
            context.array(LivenessField.ORDER, NODE),
        )
        removed = code.variable(0)
        with code.span(start, until) as index:
            node = members[index]
            dfs_indexes[node] = 0
            enabled = code.call("possible", search, context, node_states[node])
            with code.when((enabled & mask).differs(0)):
                subgraphs[node] = NO_NODE
                removed.set(removed.get() + 1)
        code.give(removed.get())

    define(module, "strike", (64, 64, 0, 0, 0), emit_body, is_public=True)
