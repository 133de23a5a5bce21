"""Emit iterative Tarjan SCC decomposition and the acceptance and fairness test per SCC.

`DFS_PATH` replaces the call stack; `TARJAN_STACK` has the visited nodes whose SCC is not complete.
"""

from __future__ import annotations

from modelcheck.engines.native.abi.kernel_structs import SearchField, StateIdFormat
from modelcheck.engines.native.llvm.dsl import U64, Array, FunctionBuilder, define_function
from modelcheck.engines.native.llvm.emitter import LLVMObject
from modelcheck.liveness.native.kernel_struct import (
    NO_NODE,
    NODE_BITS,
    SCC_ACCEPTING,
    SCC_REJECTED,
    SCC_UNDECIDED,
    LivenessField,
)
from modelcheck.liveness.native.product import ProductEdges
from modelcheck.liveness.native.state_graph import taken_bits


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
        with code.for_range(start, until) as index:
            root = code.select(is_all, index, tarjan.members[index])
            is_new = tarjan.subgraphs[root].equals(subgraph) & tarjan.dfs_indexes[root].equals(0)
            with code.when(is_new):
                tarjan.push(root)
                with code.loop() as loop:
                    loop.break_if(search.load_acquire(SearchField.HALT).differs(0))
                    tarjan.advance()
                    loop.break_if(tarjan.depth.get().equals(0))
            with code.when(search.load_acquire(SearchField.HALT).differs(0)):
                code.ret(1)
        context[LivenessField.SCC_COUNT] = tarjan.scc_count.get()
        context[LivenessField.MEMBER_COUNT] = tarjan.member_count.get()
        code.ret(0)

    define_function(module, "split", (64, 64, 0, 0, 0), emit_body, is_public=True)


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
        self.code, self.subgraph = code, subgraph
        self.edges = ProductEdges(code, search, context, id_format)
        self.subgraphs = context.load_array(LivenessField.NODE_SUBGRAPHS, NODE_BITS)
        self.dfs_indexes = context.load_array(LivenessField.DFS_INDEXES, NODE_BITS)
        self.lowlinks = context.load_array(LivenessField.LOWLINKS, NODE_BITS)
        self.path = context.load_array(LivenessField.DFS_PATH, NODE_BITS)
        self.stack = context.load_array(LivenessField.TARJAN_STACK, NODE_BITS)
        self.members = context.load_array(LivenessField.SCC_MEMBERS, NODE_BITS)
        self.scc_starts = context.load_array(LivenessField.SCC_STARTS, NODE_BITS)
        self.scc_ends = context.load_array(LivenessField.SCC_ENDS, NODE_BITS)
        self.nearest = context.load_array(LivenessField.SCC_NEAREST, NODE_BITS)
        self.dfs_edges = context.load_array(LivenessField.DFS_EDGES)
        self.dfs_transitions = context.load_array(LivenessField.DFS_TRANSITIONS, NODE_BITS)
        self.depth, self.visited_count = code.variable(0), code.variable(0)
        self.stack_size = code.variable(0)
        self.scc_count = code.variable(context[LivenessField.SCC_COUNT])
        self.member_count = code.variable(context[LivenessField.MEMBER_COUNT])

    def push(self, node: U64) -> None:
        depth = self.depth.get()
        stack_size = self.stack_size.get()
        dfs_index = self.visited_count.get() + 1
        self.visited_count.set(dfs_index)
        self.dfs_indexes[node] = dfs_index
        self.lowlinks[depth] = dfs_index
        self.path[depth] = node
        self.dfs_edges[depth] = self.edges.edge_starts[self.edges.node_states[node]]
        self.dfs_transitions[depth] = 0
        self.stack[stack_size] = node
        self.depth.set(depth + 1)
        self.stack_size.set(stack_size + 1)

    def advance(self) -> None:
        """Scan the current node's edges, and push the first unvisited target.

        If there is none, pop the node.
        """
        code, top = self.code, self.depth.get() - 1
        node = self.path[top]
        buchi_state = self.edges.buchi_states[node]
        end = self.edges.edge_starts[self.edges.node_states[node] + 1]
        # A product edge is a state edge with a Büchi transition, so the frame keeps two cursors.
        edge, lowlink = code.variable(self.dfs_edges[top]), code.variable(self.lowlinks[top])
        transition, new = code.variable(self.dfs_transitions[top]), code.variable(NO_NODE)
        with code.loop() as edge_loop:
            edge_loop.break_if(edge.get() >= end)
            after = self.edges.edge_targets[edge.get()]
            with code.when(self.edges.is_explored(after)):
                row = self.edges.buchi_row(buchi_state, edge.get(), after)
                first = self.edges.row_starts[row]
                count = self.edges.row_starts[row + 1] - self.edges.row_starts[row]
                with code.loop() as transitions:
                    transitions.break_if(transition.get() >= count)
                    target = self.edges.target(first + transition.get(), after)
                    transition.set(transition.get() + 1)
                    # Nodes of other SCCs, and those removed for fairness, have another subgraph.
                    with code.when(self.subgraphs[target].equals(self.subgraph)):
                        dfs_index = self.dfs_indexes[target]
                        with code.when(dfs_index.equals(0)):
                            new.set(target)
                        edge_loop.break_if(dfs_index.equals(0))
                        lowlink.set(
                            code.select(dfs_index < lowlink.get(), dfs_index, lowlink.get())
                        )
            transition.set(0)
            edge.set(edge.get() + 1)
        self.lowlinks[top] = lowlink.get()
        is_new = new.get().differs(NO_NODE)
        with code.when(is_new):
            self.dfs_edges[top] = edge.get()
            self.dfs_transitions[top] = transition.get()
            self.push(new.get())
        with code.when(new.get().equals(NO_NODE)):
            self._pop(node, lowlink.get())

    def _pop(self, node: U64, lowlink: U64) -> None:
        """Pop a node from the DFS path, and complete its SCC if it is the root."""
        code, depth = self.code, self.depth.get() - 1
        self.depth.set(depth)
        with code.when(depth.differs(0)):
            before = self.lowlinks[depth - 1]
            self.lowlinks[depth - 1] = code.select(lowlink < before, lowlink, before)
        with code.when(self.dfs_indexes[node].equals(lowlink)):
            begin, nearest = self.member_count.get(), code.variable(NO_NODE)
            with code.loop() as loop:
                top = self.stack_size.get() - 1
                self.stack_size.set(top)
                member = self.stack[top]
                # The greatest index lowers no lowlink, so no "on the stack" flag is needed.
                self.dfs_indexes[member] = NO_NODE
                nearest.set(code.select(member < nearest.get(), member, nearest.get()))
                self.members[self.member_count.get()] = member
                self.member_count.set(self.member_count.get() + 1)
                loop.break_if(member.equals(node))
            # The graph has no self-loops, so a single node has no cycle.
            is_single = (self.member_count.get() - begin).equals(1)
            with code.when(is_single):
                self.member_count.set(begin)
            with code.when((self.member_count.get() - begin) > 1):
                self.nearest[self.scc_count.get()] = nearest.get()
                self.scc_starts[self.scc_count.get()] = begin
                self.scc_ends[self.scc_count.get()] = self.member_count.get()
                self.scc_count.set(self.scc_count.get() + 1)


def define_classify_sccs(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `weigh(search, ctx, from, until)`, which classifies these SCCs.

    Each becomes a subgraph of its own, and is marked `SCC_REJECTED`, `SCC_ACCEPTING` or
    `SCC_UNDECIDED`.
    """
    _define_summarise_scc(module, words, id_format)

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, start: U64, until: U64
    ) -> None:
        scc_starts = context.load_array(LivenessField.SCC_STARTS, NODE_BITS)
        scc_ends = context.load_array(LivenessField.SCC_ENDS, NODE_BITS)
        verdicts = context.load_array(LivenessField.SCC_VERDICTS, 8)
        subgraphs = context.load_array(LivenessField.SCC_SUBGRAPHS, NODE_BITS)
        unsatisfied = context.load_array(LivenessField.SCC_UNSATISFIED)
        acceptance_mask = context[LivenessField.ACCEPTANCE_MASK]
        weak = context[LivenessField.WEAK_MASK]
        strong = context[LivenessField.ACTIVE_MASK] ^ context[LivenessField.WEAK_MASK]
        with code.for_range(start, until) as scc:
            subgraph = context[LivenessField.LAST_SUBGRAPH] + 1
            context[LivenessField.LAST_SUBGRAPH] = subgraph
            subgraphs[scc] = subgraph
            code.call("lassos.look", search, context, scc_starts[scc], scc_ends[scc], subgraph)
            missing = context[LivenessField.TAKEN].inverted()
            # No smaller cycle can help if an acceptance set is missing, or if a weak constraint is
            # enabled throughout and never taken.
            is_rejected = (context[LivenessField.COVERED_ACCEPTANCE] & acceptance_mask).differs(
                acceptance_mask
            ) | (missing & weak & context[LivenessField.ALWAYS_ENABLED]).differs(0)
            # A strong constraint that is never taken rules out only the nodes that enable it.
            is_undecided = (missing & strong & context[LivenessField.EVER_ENABLED]).differs(0)
            verdict = code.select(is_undecided, SCC_UNDECIDED, SCC_ACCEPTING)
            verdicts[scc] = code.select(is_rejected, SCC_REJECTED, verdict)
            unsatisfied[scc] = missing & strong & context[LivenessField.EVER_ENABLED]
            with code.when(search.load_acquire(SearchField.HALT).differs(0)):
                code.ret(1)
        code.ret(0)

    define_function(module, "weigh", (64, 64, 0, 0), emit_body, is_public=True)


def _define_summarise_scc(module: LLVMObject, words: int, id_format: StateIdFormat) -> None:
    """Define `lassos.look(search, ctx, from, until, subgraph)`, which summarises an SCC."""

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, start: U64, until: U64, subgraph: U64
    ) -> None:
        edges = ProductEdges(code, search, context, id_format)
        members = context.load_array(LivenessField.SCC_MEMBERS, NODE_BITS)
        subgraphs = context.load_array(LivenessField.NODE_SUBGRAPHS, NODE_BITS)
        acceptance = context.load_array(LivenessField.BUCHI_ACCEPTANCE)
        store = search.load_array(SearchField.STORE)
        active = context[LivenessField.ACTIVE_MASK]
        # Mark all members first, so that the scan can tell which edges stay inside the SCC.
        with code.for_range(start, until) as index:
            subgraphs[members[index]] = subgraph
        covered, taken = code.variable(0), code.variable(0)
        always, ever = code.variable(active), code.variable(0)
        with code.for_range(start, until) as index:
            node = members[index]
            state, buchi_state = edges.node_states[node], edges.buchi_states[node]
            enabled = code.variable(0)
            here = store.offset(state * words)
            with code.for_range(edges.edge_starts[state], edges.edge_starts[state + 1]) as edge:
                after = edges.edge_targets[edge]
                edge_constraints = code.variable(0)
                with code.when(active.differs(0)):
                    taken_here = taken_bits(code, context, edge, here, store.offset(after * words))
                    edge_constraints.set(taken_here & active)
                # An edge that leaves the explored graph still enables its constraints.
                enabled.set(enabled.get() | edge_constraints.get())
                with (
                    code.when(edges.is_explored(after)),
                    edges.transitions(buchi_state, edge, after) as transition,
                ):
                    target = edges.target(transition, after)
                    with code.when(subgraphs[target].equals(subgraph)):
                        covered.set(covered.get() | acceptance[transition])
                        taken.set(taken.get() | edge_constraints.get())
            always.set(always.get() & enabled.get())
            ever.set(ever.get() | enabled.get())
        context[LivenessField.COVERED_ACCEPTANCE] = covered.get()
        context[LivenessField.TAKEN] = taken.get()
        context[LivenessField.ALWAYS_ENABLED] = always.get()
        context[LivenessField.EVER_ENABLED] = ever.get()
        code.ret(0)

    define_function(module, "lassos.look", (64, 64, 0, 0, 0), emit_body)


def define_remove_enabled_nodes(module: LLVMObject) -> None:
    """Define `strike(search, ctx, from, until, mask)`: drop the nodes that enable `mask`.

    The DFS indexes are reset, so that the subgraph can be decomposed again. It returns the number
    of dropped nodes.
    """

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, start: U64, until: U64, mask: U64
    ) -> None:
        members = context.load_array(LivenessField.SCC_MEMBERS, NODE_BITS)
        node_states = context.load_array(LivenessField.NODE_STATES, NODE_BITS)
        subgraphs = context.load_array(LivenessField.NODE_SUBGRAPHS, NODE_BITS)
        dfs_indexes = context.load_array(LivenessField.DFS_INDEXES, NODE_BITS)
        removed = code.variable(0)
        with code.for_range(start, until) as index:
            node = members[index]
            dfs_indexes[node] = 0
            enabled = code.call("possible", search, context, node_states[node])
            with code.when((enabled & mask).differs(0)):
                subgraphs[node] = NO_NODE
                removed.set(removed.get() + 1)
        code.ret(removed.get())

    define_function(module, "strike", (64, 64, 0, 0, 0), emit_body, is_public=True)
