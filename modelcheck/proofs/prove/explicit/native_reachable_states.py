"""Collect the reachable states with the native engine, without checking claims.

`state_enumeration` imports this module lazily, since it loads LLVM.
"""

from __future__ import annotations

from functools import cache, partial
from typing import Final

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.packing import unpack
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.search.interface import NONDETERMINISTIC_STOPS
from modelcheck.engines.native.search.python_fallback import SymmetryUnsound
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP, SymmetryGroup
from modelcheck.limits import CancelledError, Deadline, MemoryLimitExceeded, TimeLimitExceeded
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.native_search import NativeSearch, SafetySearch
from modelcheck.semantics.trace import State

_NO_CLAIMS: Final = frozenset[str]()


def all_native_states(
    program: Program, deadline: Deadline, max_states: int, group: SymmetryGroup = TRIVIAL_GROUP
) -> list[State] | None:
    """Return a reachable state of each orbit, or `None` if there are more than `max_states`.

    Raises: `Unsupported` if the spec cannot be compiled or an initial state raises;
    `CancelledError` at any other limit.
    """
    limits = deadline.search_limits(max_states + 1)
    safety = _search(program, limits, group)
    if safety.result.distinct > max_states:
        return None
    if safety.result.stopped in NONDETERMINISTIC_STOPS:
        raise CancelledError(safety.result.stopped)
    slots = [
        (slot.offset, (1 << slot.width) - 1, cache(partial(unpack, type_=slot.field.type)))
        for slot in safety.code.layout.slots
    ]
    return [
        tuple(decode(state >> offset & mask) for offset, mask, decode in slots)
        for state in safety.result.states()
    ]


def _search(program: Program, limits: Limits, group: SymmetryGroup) -> SafetySearch:
    options = Options(limits, keep_going=True, properties=_NO_CLAIMS)
    system = TransitionSystem(program)
    native = EngineOptions(uses_symmetry=bool(group.sorts))
    search = NativeSearch(system, group, options, native, Deadline.start(limits))
    with use_context(system.context):
        try:
            return search.run(Capacities(program, limits.depth))
        except SymmetryUnsound:
            return _search(program, limits, TRIVIAL_GROUP)
        except (TimeLimitExceeded, MemoryLimitExceeded):
            message = "a limit was reached while compiling"
            raise Unsupported(message) from None
