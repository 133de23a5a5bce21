"""Collect the packed reachable states with the native engine, without checking claims."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.scalar_fields import scalar_fields
from modelcheck.explicit.abi.state_layout import WORD_BITS, Layout
from modelcheck.explicit.cpython.choice_enumeration import use_context
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.jit.tiered_compilation import compile_spec
from modelcheck.explicit.limits import LimitMonitor
from modelcheck.explicit.options import Options
from modelcheck.explicit.search.bfs import parallel_bfs
from modelcheck.explicit.search.initial_states import enumerate_initial_states
from modelcheck.explicit.search.interface import search_config
from modelcheck.explicit.search.python_fallback import ReferenceFallback, SymmetryUnsound
from modelcheck.explicit.store.memory import max_budget_bytes
from modelcheck.explicit.symmetry.group import symmetry_group
from modelcheck.explicit.symmetry.permutations import TRIVIAL_GROUP, SymmetryGroup
from modelcheck.semantics.packed_states import PackedStates

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.loaded_spec import Program
    from modelcheck.explicit.jit.native_engine_options import NativeOptions
    from modelcheck.explicit.search.interface import SearchResult
    from modelcheck.semantics.results.verdict import Limits

_NO_CLAIMS: Final = frozenset[str]()


def native_reachable_states(
    program: Program, limits: Limits, native: NativeOptions
) -> PackedStates:
    """Return the states reachable within the limits, one per orbit under symmetry reduction.

    Raises: `Unsupported` if the spec cannot be compiled or an initial state raises.
    """
    group = symmetry_group(program.module) if native.is_symmetric else TRIVIAL_GROUP
    try:
        return _search_states(program, limits, native, group)
    except SymmetryUnsound:
        return _search_states(program, limits, native, TRIVIAL_GROUP)


def _search_states(
    program: Program, limits: Limits, native: NativeOptions, group: SymmetryGroup
) -> PackedStates:
    module, monitor = program.module, LimitMonitor(limits, None)
    max_bytes = max_budget_bytes(limits.memory_bytes)
    code = compile_spec(module, group, native.cache, max_bytes, native.opt_level)
    options = Options(limits, keep_going=True, properties=_NO_CLAIMS)
    system = TransitionSystem(program)
    with use_context(system.context):
        fallback = ReferenceFallback(
            system, code.layout, code.bits, _NO_CLAIMS, is_symmetric=group.order > 1
        )
        result = parallel_bfs(
            code.kernel,
            code.bits.masks(_NO_CLAIMS),
            enumerate_initial_states(fallback, native.cache).batches(),
            fallback,
            search_config(module, options, native, code, 0),
            monitor,
            code.compile_optimised,
        )
    return _to_packed_states(result, code.layout)


def _to_packed_states(result: SearchResult, layout: Layout) -> PackedStates:
    states, size = result.store.to_bytes(), layout.words * WORD_BITS // 8
    return PackedStates(
        len(states) // size, size, states, scalar_fields(layout), is_complete=result.stopped is None
    )
