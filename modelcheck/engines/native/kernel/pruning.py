"""Prune the candidates for a hidden deadlock to their greatest fixpoint, with a worklist.

A *hidden deadlock* (`engines/python/hidden_deadlock.py`) is a state that is not final, and whose
steps are all *idle* and lead to hidden deadlocks.  A step is idle if its action is always enabled
or, in a spec with `@final`, if it is a self-loop.  The search flags a superset of these states, the
*candidates*.  If they are many, `search/hidden_deadlock.py` prunes them with the code emitted here.

Each candidate is visited once.  If it fails the definition, it is unflagged, with all candidates
that are known to lead to it.  Otherwise its edges are recorded, in case a target is unflagged
later.  The invariant is that all steps of a visited, flagged state are idle, recorded, and lead to
flagged states.  So when all have been visited, the flags are the fixpoint.

For example, take the candidates 1, 2 and 3, with the idle steps 3 -> 3, 2 -> 1 and 1 -> 0.  State 3
stays.  State 2 stays for now, and records its edge.  State 1 leads out of the set, so it is
unflagged, and the recorded edge unflags 2 as well.

The states are taken in reverse BFS order, since most edges lead to later states, whose fate is then
usually known.

The emitted code calls the compiled spec, whose symbols the caller registers before loading it.
`expand(state, out, actions, capacity)` writes the successors and returns their count, which is
negative if they do not fit or need the Python engine.  `judge(state)` returns a bit for each claim,
and `canonical(state)` replaces a state by its representative under symmetry.

The functions here emit LLVM IR through `llvm/dsl.py`: an `if` is decided during emission, and a
`code.when` at run time.  `tests/differential/engines/test_hidden_deadlocks.py` compares the result
with that of the Python engine.
"""

from __future__ import annotations

from enum import IntEnum, auto

from modelcheck.engines.native.abi.kernel_structs import (
    ACTION_ID_BITS,
    BUFFER_FULL,
    SearchField,
    StateIdFormat,
)
from modelcheck.engines.native.kernel import hash_table
from modelcheck.engines.native.kernel.entry_points import action_bit, module_for_spec
from modelcheck.engines.native.llvm.binding import LLVMObject
from modelcheck.engines.native.llvm.dsl import U64, Array, FunctionBuilder, define_function


class PruningField(IntEnum):
    """The words of the context of `prune`.  All but `EDGE_COUNT` are the addresses of arrays.

    Each candidate has a linked list of the edges into it.  The caller zeroes the arrays, and keeps
    them from one call to the next.
    """

    SUCCESSORS = 0
    """The buffer in which `expand` writes the successors of one state."""
    ACTIONS = auto()
    """Per successor: the id of its action."""
    FIRST_EDGES = auto()
    """Per state: the head of its list.  Edges are numbered from 1, and 0 ends a list."""
    NEXT_EDGES = auto()
    """Per edge: the next edge with the same target."""
    SOURCES = auto()
    """Per edge: the id of the state that it leaves."""
    EDGE_COUNT = auto()
    STACK = auto()
    """The worklist of unflagged states.  Each state is pushed at most once."""


def pruning_module(  # noqa: PLR0915  # Its inner functions share the variables of `prune`.
    words: int, id_format: StateIdFormat, max_successors: int, *, has_canonical: bool
) -> LLVMObject:
    """Return a module with `prune(search, context, final, start, until)`, for a range of state ids.

    `prune` returns the number of steps that it has generated.  `final` masks the bits of the
    `@final` claims in the result of `judge`.  A packed state has `words` words, and `has_canonical`
    says whether successors must be canonicalised under symmetry before they are looked up.

    `search` is indexed by `SearchField`, and `context` by `PruningField`.  The ranges, which
    exclude `until`, must cover each stored state once.  Nothing is atomic, so calls must not
    overlap each other or the search.
    Requires: there is room for `max_successors` successors, and for each edge of the search.
    """
    # `_first_hidden_deadlock_in_python` in the caller applies the same definition to few
    # candidates, so change the two together.
    module = module_for_spec("pruning", has_canonical=has_canonical, has_judge_step=False)
    hash_table.define_find(module, words, id_format)

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, final: U64, start: U64, until: U64
    ) -> None:
        finder = hash_table.Finder(code, words, search)
        candidates = _Candidates(code, search, context, id_format)
        # A mask of actions.  It only shrinks during the search, so a step that was idle when its
        # state was flagged may not be so now.  An action beyond the mask has the `action_bit` 0.
        always_enabled = search[SearchField.ALWAYS_ENABLED]
        successors = context.load_array(PruningField.SUCCESSORS)
        actions = context.load_array(PruningField.ACTIONS, ACTION_ID_BITS)
        # `cursor` is the state being visited, and `is_removed` is 1 once it fails the definition.
        cursor, step_count, is_removed = code.variable(until), code.variable(0), code.variable(0)

        def check_step(state: Array, position: U64) -> None:
            """Set `is_removed` if the step makes progress or leads to a non-candidate."""
            after = successors.offset(position * words)
            bit = action_bit(code, actions[position])
            # Compare before canonicalising: a step to a symmetric state is not a self-loop.
            difference = hash_table.states_differ(code, words, after, state)
            is_self_loop = difference.equals(0) & final.differs(0)
            is_idle = (always_enabled & bit).differs(0) | is_self_loop
            if has_canonical:
                code.call("canonical", after)
            target = finder.find(after)
            is_removed.set(1)
            with (
                code.when(is_idle & target.differs(hash_table.NOT_FOUND)),
                code.when(candidates.flags[target].differs(0)),
            ):
                is_removed.set(0)
                candidates.add_edge(cursor.get(), target)

        def try_first_step() -> None:
            """Remove the candidate if its first step leaves the set, which is the usual case.

            This only saves time: `try_all_steps` would remove it for the same step.
            """
            with code.when(candidates.flags[cursor.get()].differs(0)):
                first = _first_successor(
                    code, finder, cursor.get(), context, words, has_canonical=has_canonical
                )
                with (
                    code.when(first.differs(hash_table.NOT_FOUND)),
                    code.when(candidates.flags[first].equals(0)),
                ):
                    step_count.set(step_count.get() + 1)
                    candidates.remove_with_ancestors(cursor.get())

        def try_all_steps() -> None:
            """Test a remaining candidate against the whole definition."""
            with code.when(candidates.flags[cursor.get()].differs(0)):
                state = finder.store.offset(cursor.get() * words)
                count = code.call("expand", state, successors, actions, code.u64(max_successors))
                # Remove a state that has no successor, or whose expansion fails.  The comparison is
                # unsigned, so it covers both zero and the negative error codes.
                is_removed.set(((count - 1) >= max_successors).as_u64())
                position = code.variable(0)
                with code.loop() as steps:
                    steps.break_if((position.get() >= count) | is_removed.get().differs(0))
                    check_step(state, position.get())
                    position.set(position.get() + 1)
                step_count.set(step_count.get() + code.select(count > max_successors, 0, count))
                # A final state is no deadlock.
                with code.when(is_removed.get().equals(0)):
                    is_removed.set((code.call("judge", state) & final).differs(0).as_u64())
                with code.when(is_removed.get().differs(0)):
                    candidates.remove_with_ancestors(cursor.get())

        with code.loop() as states:
            states.break_if(cursor.get() <= start)
            cursor.set(cursor.get() - 1)
            try_first_step()
            try_all_steps()
        code.ret(step_count.get())

    # The parameters are two arrays of 64-bit words, and three integers.
    define_function(module, "prune", (64, 64, 0, 0, 0), emit_body, is_public=True)
    return module


def _first_successor(
    code: FunctionBuilder,
    finder: hash_table.Finder,
    source: U64,
    context: Array,
    words: int,
    *,
    has_canonical: bool,
) -> U64:
    """Emit the id of a state's first successor, or `NOT_FOUND`, without generating the others."""
    out = context.load_array(PruningField.SUCCESSORS)
    actions = context.load_array(PruningField.ACTIONS, ACTION_ID_BITS)
    target = code.variable(hash_table.NOT_FOUND)
    count = code.call("expand", finder.store.offset(source * words), out, actions, code.u64(1))
    # `expand` fills the buffer before it reports that it is full.
    with code.when(count.equals(1) | count.equals(BUFFER_FULL)):
        if has_canonical:
            code.call("canonical", out)
        target.set(finder.find(out))
    return target.get()


class _Candidates:
    """Emits the operations on the flags, and on the reversed edges between the candidates."""

    def __init__(
        self, code: FunctionBuilder, search: Array, context: Array, id_format: StateIdFormat
    ) -> None:
        self._code, self._context = code, context
        self.flags = search.load_array(SearchField.DEADLOCK_CANDIDATES, 8)
        """One byte for each state, which is not zero while the state is a candidate."""
        self._first_edges = context.load_array(PruningField.FIRST_EDGES)
        self._next_edges = context.load_array(PruningField.NEXT_EDGES)
        self._sources = context.load_array(PruningField.SOURCES, id_format.bits)
        self._stack = context.load_array(PruningField.STACK, id_format.bits)

    def add_edge(self, source: U64, target: U64) -> None:
        """Prepend an edge to the list of its target.  A self-loop can remove nothing."""
        with self._code.when(source.differs(target)):
            edge = self._context[PruningField.EDGE_COUNT] + 1
            self._sources[edge], self._next_edges[edge] = source, self._first_edges[target]
            self._first_edges[target] = self._context[PruningField.EDGE_COUNT] = edge

    def remove_with_ancestors(self, first: U64) -> None:
        """Unflag a state, and every candidate that reaches it along the recorded edges."""
        code = self._code
        height, edge = code.variable(0), code.variable(0)

        def remove(state_id: U64) -> None:
            with code.when(self.flags[state_id].differs(0)):
                self.flags[state_id], self._stack[height.get()] = 0, state_id
                height.set(height.get() + 1)

        remove(first)
        with code.loop() as worklist:
            worklist.break_if(height.get().equals(0))
            height.set(height.get() - 1)
            edge.set(self._first_edges[self._stack[height.get()]])
            with code.loop() as edges:
                edges.break_if(edge.get().equals(0))
                remove(self._sources[edge.get()])
                edge.set(self._next_edges[edge.get()])
