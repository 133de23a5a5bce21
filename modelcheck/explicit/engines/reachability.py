"""Bounded reachability query for a single state."""

from __future__ import annotations

import time
from collections import deque

from modelcheck.explicit.cpython.execution import InternedState, use_context
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.model import StepError
from modelcheck.semantics.trace import State


def is_reachable(program: Program, state: State, *, most: int, seconds: float) -> bool | None:
    """Tell whether a run reaches `state`; `None` where `most` states or the time do not tell."""
    machine = TransitionSystem(program)
    deadline = time.monotonic() + seconds
    with use_context(machine.run):
        wanted = machine.instances.packed(state)
        seen: set[InternedState] = set()
        waiting: deque[InternedState] = deque()
        for *_, outcome in machine.initial():
            if not isinstance(outcome, StepError) and outcome not in seen:
                seen.add(outcome)
                waiting.append(outcome)
        while waiting and wanted not in seen:
            if len(seen) > most or time.monotonic() > deadline:
                return None
            for *_, outcome in machine.steps(waiting.popleft()):
                if not isinstance(outcome, StepError) and outcome not in seen:
                    seen.add(outcome)
                    waiting.append(outcome)
        return wanted in seen
