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
from typing import NamedTuple

from modelcheck.engines.native.abi.kernel_structs import (
    ACTION_ID_BITS,
    BUFFER_FULL,
    SearchField,
    StateIdFormat,
)
from modelcheck.engines.native.kernel import hash_table
from modelcheck.engines.native.kernel.entry_points import action_bit, module_for_spec
from modelcheck.engines.native.llvm.binding import LLVMObject
from modelcheck.engines.native.llvm.dsl import U64, Array, Bool, FunctionBuilder, define_function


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


class _Configuration(NamedTuple):
    """The arguments of `pruning_module`, which are constants in the emitted code."""

    words: int
    id_format: StateIdFormat
    max_successors: int
    has_canonical: bool


def pruning_module(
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
    config = _Configuration(words, id_format, max_successors, has_canonical)

    def emit_body(
        code: FunctionBuilder, search: Array, context: Array, final: U64, start: U64, until: U64
    ) -> None:
        code.ret(_PruningLoop(code, config, search, context, final, until).emit(start))

    # The parameters are two arrays of 64-bit words, and three integers.
    define_function(module, "prune", (64, 64, 0, 0, 0), emit_body, is_public=True)
    return module


class _PruningLoop:
    """Emits the body of `prune`.  The constructor emits the loads that precede the loop."""

    def __init__(
        self,
        code: FunctionBuilder,
        config: _Configuration,
        search: Array,
        context: Array,
        final_mask: U64,
        until: U64,
    ) -> None:
        self._code = code
        self._config = config
        self._context = context
        self._final_mask = final_mask
        self._finder = hash_table.Finder(code, config.words, search)
        self._candidates = _Candidates(code, search, context, config.id_format)
        # A mask of actions.  It only shrinks during the search, so a step that was idle when its
        # state was flagged may not be so now.  An action beyond the mask has the `action_bit` 0.
        self._always_enabled = search[SearchField.ALWAYS_ENABLED]
        self._successors = context.load_array(PruningField.SUCCESSORS)
        self._actions = context.load_array(PruningField.ACTIONS, ACTION_ID_BITS)

        # The variables of the emitted function.
        self._state_id = code.variable(until)
        """The state that is being visited."""
        self._step_count = code.variable(0)
        self._is_refuted = code.variable(0)
        """1 if that state is known to be no hidden deadlock.  `_check_all_steps` resets it."""

    def emit(self, start: U64) -> U64:
        """Emit the visits from `until - 1` down to `start`; return the number of their steps."""
        code, state_id = self._code, self._state_id
        with code.loop() as states:
            states.break_if(state_id.get() <= start)
            state_id.set(state_id.get() - 1)
            with code.when(self._candidates.contains(state_id.get())):
                self._check_first_step()
            with code.when(self._candidates.contains(state_id.get())):
                self._check_all_steps()
        return self._step_count.get()

    def _check_first_step(self) -> None:
        """Remove the candidate if its first step leaves the set, which is the usual case.

        This only saves time: `_check_all_steps` would remove it for the same step.
        """
        target = self._first_successor(self._state_id.get())
        with (
            self._code.when(target.differs(hash_table.NOT_FOUND)),
            self._code.when(self._candidates.excludes(target)),
        ):
            self._step_count.set(self._step_count.get() + 1)
            self._candidates.remove_with_ancestors(self._state_id.get())

    def _first_successor(self, source: U64) -> U64:
        """Emit the id of a state's first successor, or `NOT_FOUND`, without generating the rest."""
        code = self._code
        out = self._context.load_array(PruningField.SUCCESSORS)
        actions = self._context.load_array(PruningField.ACTIONS, ACTION_ID_BITS)
        target = code.variable(hash_table.NOT_FOUND)
        count = code.call("expand", self._stored_state(source), out, actions, code.u64(1))
        # `expand` fills the buffer before it reports that it is full.
        with code.when(count.equals(1) | count.equals(BUFFER_FULL)):
            target.set(self._canonicalise_and_find(out))
        return target.get()

    def _check_all_steps(self) -> None:
        """Remove the candidate unless it meets the whole definition, given the present flags."""
        code, is_refuted = self._code, self._is_refuted
        capacity = self._config.max_successors
        state = self._stored_state(self._state_id.get())
        count = code.call("expand", state, self._successors, self._actions, code.u64(capacity))

        # 1. It must have a successor, and its expansion must succeed.  The comparison is unsigned,
        # so it covers both zero and the negative error codes.
        is_refuted.set(((count - 1) >= capacity).as_u64())

        # 2. Each step must be idle, and lead to a candidate.
        position = code.variable(0)
        with code.loop() as steps:
            steps.break_if((position.get() >= count) | is_refuted.get().differs(0))
            self._check_step(state, position.get())
            position.set(position.get() + 1)
        self._step_count.set(self._step_count.get() + code.select(count > capacity, 0, count))

        # 3. It must not be final.
        with code.when(is_refuted.get().equals(0)):
            is_refuted.set((code.call("judge", state) & self._final_mask).differs(0).as_u64())

        with code.when(is_refuted.get().differs(0)):
            self._candidates.remove_with_ancestors(self._state_id.get())

    def _check_step(self, state: Array, position: U64) -> None:
        """Record the edge of an idle step to a candidate; for any other step, set `_is_refuted`."""
        code, words = self._code, self._config.words
        successor = self._successors.offset(position * words)
        bit = action_bit(code, self._actions[position])
        # Compare before canonicalising: a step to a symmetric state is not a self-loop.
        difference = hash_table.states_differ(code, words, successor, state)
        is_idle_self_loop = difference.equals(0) & self._final_mask.differs(0)
        is_idle = (self._always_enabled & bit).differs(0) | is_idle_self_loop
        target = self._canonicalise_and_find(successor)
        self._is_refuted.set(1)
        with (
            code.when(is_idle & target.differs(hash_table.NOT_FOUND)),
            code.when(self._candidates.contains(target)),
        ):
            self._is_refuted.set(0)
            self._candidates.add_edge(self._state_id.get(), target)

    def _stored_state(self, state_id: U64) -> Array:
        return self._finder.store.offset(state_id * self._config.words)

    def _canonicalise_and_find(self, state: Array) -> U64:
        """Overwrite `state` with its representative, and emit the id of that, or `NOT_FOUND`."""
        if self._config.has_canonical:
            self._code.call("canonical", state)
        return self._finder.find(state)


class _Candidates:
    """Emits the operations on the flags, and on the reversed edges between the candidates."""

    def __init__(
        self, code: FunctionBuilder, search: Array, context: Array, id_format: StateIdFormat
    ) -> None:
        self._code, self._context = code, context
        self._flags = search.load_array(SearchField.DEADLOCK_CANDIDATES, 8)
        """One byte for each state, which is not zero while the state is a candidate."""
        self._first_edges = context.load_array(PruningField.FIRST_EDGES)
        self._next_edges = context.load_array(PruningField.NEXT_EDGES)
        self._sources = context.load_array(PruningField.SOURCES, id_format.bits)
        self._stack = context.load_array(PruningField.STACK, id_format.bits)

    def contains(self, state_id: U64) -> Bool:
        return self._flags[state_id].differs(0)

    def excludes(self, state_id: U64) -> Bool:
        return self._flags[state_id].equals(0)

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
            with code.when(self.contains(state_id)):
                self._flags[state_id], self._stack[height.get()] = 0, state_id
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
