"""Test the stored graph of orbits for cycles, by topological sorting (Kahn, CACM 1962).

States without a predecessor are peeled off until none is left, or a cycle remains.
"""

from __future__ import annotations

from enum import IntEnum, auto
from functools import partial
from typing import Final

from modelcheck.engines.native.abi.kernel_structs import ACTION_ID_BITS, SearchField, StateIdFormat
from modelcheck.engines.native.jit.compiler import Future, load_function, load_objects
from modelcheck.engines.native.jit.tiered_compilation import compile_cached
from modelcheck.engines.native.kernel import hash_table
from modelcheck.engines.native.kernel.entry_points import module_for_spec
from modelcheck.engines.native.llvm import dsl
from modelcheck.engines.native.llvm.binding import LLVMObject, binding
from modelcheck.engines.native.search.interface import SearchResult
from modelcheck.engines.native.search.memory import Region
from modelcheck.engines.native.search.state_store import WORD_BYTES, U64Array
from modelcheck.engines.native.search.thread_pool import thread_pool
from modelcheck.engines.options import OptLevel
from modelcheck.host.cache import Cache
from modelcheck.liveness.native.kernel_struct import MAX_SUCCESSORS, OPTIMISE_THRESHOLD


class _Field(IntEnum):
    """The arrays of the graph, which is in compressed sparse row form."""

    EDGE_STARTS = 0
    EDGE_TARGETS = auto()
    IN_DEGREES = auto()
    QUEUE = auto()
    SUCCESSORS = auto()
    ACTIONS = auto()


_HAS_CYCLE: Final = 0
"""Also the answer if a state cannot be expanded, or the call is halted."""


def is_acyclic(search: SearchResult, cache: Cache) -> bool:
    """Return whether the orbits have no cycle.  A step to another state of its orbit is one.

    Requires: the search expanded every state within the constraints.
    Cost: one more expansion of the states, and an id for each step.
    """
    arrays, kernel = search.arrays, search.kernels[-1]
    words, id_format, stored = arrays.words, arrays.id_format, arrays.stored_count
    has_canonical = kernel.canonical is not None
    module = module_for_spec("peeling", has_canonical=has_canonical, has_judge_step=False)
    hash_table.define_find(module, words, id_format)
    dsl.define_function(module, "link_orbits", (64, 64), partial(_emit_link, words, id_format))
    dsl.define_function(module, "peel", (64, 64), partial(_emit_peel, id_format), is_public=True)
    level = OptLevel.NONE if search.generated < OPTIMISE_THRESHOLD else OptLevel.LIGHT
    code = compile_cached(str(module), level, cache)

    def link() -> LLVMObject:
        for name in ("expand", *(["canonical"] if has_canonical else [])):
            binding.add_symbol(name, kernel.engine.get_function_address(name))
        return load_function(load_objects([code]), "peel", 2)

    peel, graph = Future(link).result(), U64Array(len(_Field))
    regions = {
        _Field.EDGE_STARTS: Region((stored + 1) * WORD_BYTES),
        _Field.EDGE_TARGETS: Region(search.generated * id_format.bytes),
        _Field.IN_DEGREES: Region(stored * WORD_BYTES),
        _Field.QUEUE: Region(stored * id_format.bytes),
        _Field.SUCCESSORS: Region(MAX_SUCCESSORS * words * WORD_BYTES),
        _Field.ACTIONS: Region(MAX_SUCCESSORS * ACTION_ID_BITS // 8),
    }

    def run() -> int:
        for field, region in regions.items():  # the call keeps them alive, and the search too
            graph[field] = region.address
        return peel(search.arrays.context_address, graph.address)

    arrays.set_halt(is_halted=False)
    with thread_pool(1) as pool:
        return pool.run_all(partial(arrays.set_halt, is_halted=True), run) != [_HAS_CYCLE]


def _emit_link(
    words: int,
    id_format: StateIdFormat,
    code: dsl.FunctionBuilder,
    search: dsl.Array,
    graph: dsl.Array,
) -> None:
    finder = hash_table.Finder(code, words, search)
    targets = graph.load_array(_Field.EDGE_TARGETS, id_format.bits)
    degrees, out = graph.load_array(_Field.IN_DEGREES), graph.load_array(_Field.SUCCESSORS)
    actions, edges = graph.load_array(_Field.ACTIONS, ACTION_ID_BITS), code.variable(0)
    with code.for_range(0, search[SearchField.STORED_COUNT]) as source:
        with code.when(hash_table.is_included(search, source)):
            state = finder.store.offset(source * words)
            count = code.call("expand", state, out, actions, code.u64(MAX_SUCCESSORS))
            with code.when(
                (count > MAX_SUCCESSORS) | search.load_acquire(SearchField.HALT).differs(0)
            ):
                code.ret(_HAS_CYCLE)
            with code.for_range(0, count) as step:
                after = out.offset(step * words)
                # Before canonicalising: passing a token is a step, although the orbit stays.
                with code.when(hash_table.states_differ(code, words, state, after).differs(0)):
                    if dsl.has_function(code.module, "canonical"):
                        code.call("canonical", after)
                    target = finder.find(after)
                    with code.when(target.equals(hash_table.NOT_FOUND) | target.equals(source)):
                        code.ret(_HAS_CYCLE)
                    targets[edges.get()], degrees[target] = target, degrees[target] + 1
                    edges.set(edges.get() + 1)
        graph.load_array(_Field.EDGE_STARTS)[source + 1] = edges.get()
    code.ret(1)


def _emit_peel(
    id_format: StateIdFormat, code: dsl.FunctionBuilder, search: dsl.Array, graph: dsl.Array
) -> None:
    with code.when(code.call("link_orbits", search, graph).equals(_HAS_CYCLE)):
        code.ret(_HAS_CYCLE)
    starts, degrees = graph.load_array(_Field.EDGE_STARTS), graph.load_array(_Field.IN_DEGREES)
    targets = graph.load_array(_Field.EDGE_TARGETS, id_format.bits)
    queue = graph.load_array(_Field.QUEUE, id_format.bits)
    head, tail = code.variable(0), code.variable(0)

    def push_if_free(state: dsl.U64) -> None:
        with code.when(degrees[state].equals(0)):
            queue[tail.get()] = state
            tail.set(tail.get() + 1)

    with code.for_range(0, search[SearchField.STORED_COUNT]) as state:
        push_if_free(state)
    with code.loop() as loop:
        loop.break_if((head.get() >= tail.get()) | search.load_acquire(SearchField.HALT).differs(0))
        source = queue[head.get()]
        head.set(head.get() + 1)
        with code.for_range(starts[source], starts[source + 1]) as edge:
            target = targets[edge]
            degrees[target] = degrees[target] - 1
            push_if_free(target)
    code.ret(head.get().equals(search[SearchField.STORED_COUNT]).as_u64())
