"""Collect the packed reachable states by BFS in CPython, without checking claims."""

from __future__ import annotations

import math
import time
from collections import deque
from collections.abc import Iterable

from modelcheck.explicit.abi.layout import WORD_BITS, layout_fields
from modelcheck.explicit.abi.packing import pack_state
from modelcheck.explicit.abi.scalar_fields import scalar_fields
from modelcheck.explicit.cpython.execution import InternedState, use_context
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem
from modelcheck.explicit.model import StepError
from modelcheck.semantics.packed_states import PackedStates
from modelcheck.semantics.results.verdict import Limits


def reference_reachable_states(program: Program, limits: Limits) -> PackedStates:
    """Give the states that runs reach, those that are nearest to the start first."""
    machine, layout = TransitionSystem(program), layout_fields(program.module.fields)
    seen: dict[InternedState, None] = {}
    waiting: deque[InternedState] = deque()
    end = time.monotonic() + (math.inf if limits.seconds is None else limits.seconds)
    most = math.inf if limits.states is None else limits.states

    def note(steps: Iterable[Transition]) -> None:
        for *_, state in steps:
            if not isinstance(state, StepError) and state not in seen:
                seen[state] = None
                waiting.append(state)

    with use_context(machine.run):
        note(machine.initial())
        while waiting and len(seen) < most and time.monotonic() < end:
            note(machine.steps(waiting.popleft()))
        states = [pack_state(machine.instances.state(each), layout) for each in seen]
    size = layout.words * WORD_BITS // 8
    packed = b"".join(each.to_bytes(size, "little") for each in states)
    return PackedStates(len(states), size, packed, scalar_fields(layout), is_complete=not waiting)
