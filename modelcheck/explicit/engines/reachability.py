"""Bounded reachability query for a single state."""

from __future__ import annotations

import time
from collections import deque

from modelcheck.explicit.cpython.choice_enumeration import InternedState, use_context
from modelcheck.explicit.cpython.loaded_spec import Program
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.model import StepError
from modelcheck.semantics.trace import State


def is_reachable(program: Program, state: State, *, max_states: int, seconds: float) -> bool | None:
    """Return whether BFS reaches `state`; `None` if it runs out of states or time first."""
    system = TransitionSystem(program)
    deadline = time.monotonic() + seconds
    with use_context(system.context):
        goal = system.instances.intern_values(state)
        seen: set[InternedState] = set()
        queue: deque[InternedState] = deque()
        for *_, outcome in system.initial_transitions():
            if not isinstance(outcome, StepError) and outcome not in seen:
                seen.add(outcome)
                queue.append(outcome)
        while queue and goal not in seen:
            if len(seen) > max_states or time.monotonic() > deadline:
                return None
            for *_, outcome in system.successors(queue.popleft()):
                if not isinstance(outcome, StepError) and outcome not in seen:
                    seen.add(outcome)
                    queue.append(outcome)
        return goal in seen
