"""Collect the packed reachable states with the native engine, without checking claims."""

from __future__ import annotations

from typing import Final

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.packing import to_packed_states
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP
from modelcheck.limits import Deadline, MemoryLimitExceeded, TimeLimitExceeded
from modelcheck.runner.drivers.native_search import NativeSearch
from modelcheck.semantics.packed_states import PackedStates
from modelcheck.semantics.results.verdict import Limits

_NO_CLAIMS: Final = frozenset[str]()


def native_reachable_states(
    program: Program, limits: Limits, native: EngineOptions
) -> PackedStates:
    """Return the states reachable within the limits, without symmetry reduction.

    Raises: `Unsupported` if the spec cannot be compiled or an initial state raises.
    """
    options = Options(limits, keep_going=True, properties=_NO_CLAIMS)
    system = TransitionSystem(program)
    search = NativeSearch(system, TRIVIAL_GROUP, options, native, Deadline.start(limits))
    with use_context(system.context):
        try:
            safety = search.run(Capacities(program, limits.depth))
        except (TimeLimitExceeded, MemoryLimitExceeded):
            message = "a limit was reached while compiling"
            raise Unsupported(message) from None
    result, layout = safety.result, safety.code.layout
    return to_packed_states(result.store.to_bytes(), layout)
