"""Collect the packed reachable states by BFS in CPython, without checking claims."""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Iterable

from modelcheck.explicit.abi.packing import pack_state
from modelcheck.explicit.abi.scalar_fields import scalar_fields
from modelcheck.explicit.abi.state_layout import WORD_BITS, layout_fields
from modelcheck.explicit.cpython.choice_enumeration import InternedState, use_context
from modelcheck.explicit.cpython.loaded_spec import Program
from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem
from modelcheck.explicit.model import StepError
from modelcheck.semantics.packed_states import PackedStates
from modelcheck.semantics.results.verdict import Limits


def reference_reachable_states(program: Program, limits: Limits) -> PackedStates:
    """Return the states that are reachable within the limits, in BFS order."""
    system, layout = TransitionSystem(program), layout_fields(program.module.fields)
    seen: dict[InternedState, None] = {}
    queue: deque[InternedState] = deque()
    deadline = time.monotonic() + (math.inf if limits.seconds is None else limits.seconds)
    max_states = math.inf if limits.states is None else limits.states

    def enqueue(steps: Iterable[Transition]) -> None:
        for *_, state in steps:
            if not isinstance(state, StepError) and state not in seen:
                seen[state] = None
                queue.append(state)

    with use_context(system.context):
        enqueue(system.initial_transitions())
        while queue and len(seen) < max_states and time.monotonic() < deadline:
            enqueue(system.successors(queue.popleft()))
        states = [pack_state(system.instances.to_values(each), layout) for each in seen]
    size = layout.words * WORD_BITS // 8
    packed = b"".join(each.to_bytes(size, "little") for each in states)
    return PackedStates(len(states), size, packed, scalar_fields(layout), is_complete=not queue)
