"""Safety monitor: evaluate one claim or cover after each step of a trace."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.transition_system import Outcome
from modelcheck.explicit.hits import Hit
from modelcheck.explicit.model import StepError
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.semantics.trace import Trace


class SafetyMonitor:
    """Asks the claim `name`, which is not about whole runs.

    Requires: the machine's run is the current one, here and below.
    """

    def __init__(self, machine: TransitionSystem, name: str) -> None:
        """Prepare to ask; of `evaluation`, every claim may be the one that raises."""
        self._machine = machine
        self._name = name
        self._raises = name == ClaimKind.EVALUATION.value
        self._judge = ClaimEvaluator(machine, None if self._raises else frozenset({name}))
        self._known: dict[tuple[InternedState | None, InternedState], Hit | None] = {}

    def after(self, before: InternedState | None, outcome: Outcome) -> Hit | None:
        """Give what a step shows that led here from `before`, `None` for a start."""
        if isinstance(outcome, StepError):
            kind = ClaimKind.EVALUATION
            return Hit(self._name, kind, message=outcome.message) if self._raises else None
        key = before if self._judge.looks_at_steps or self._raises else None, outcome
        if key not in self._known:
            self._known[key] = self._asked(before, outcome)
        return self._known[key]

    def _asked(self, before: InternedState | None, after: InternedState) -> Hit | None:
        judge = self._judge
        hits = judge.of_state(after) + judge.outside(after)[1]
        if before is None:
            hits += judge.of_start(after)
        elif judge.looks_at_steps:
            hits += judge.of_step(before, after)
        if self._name in IMPLICIT_CLAIMS and not any(True for _ in self._machine.steps(after)):
            hits += judge.of_stuck(after)
        return next((each for each in hits if each.name == self._name), None)

    def leaves(self, before: InternedState | None, state: InternedState) -> bool:
        """Tell whether a step leaves the constraints, so that nothing is said of what follows."""
        return self._judge.leaves(before, state)

    def along(self, trace: Trace) -> int | None:
        """Give the number of the first step that shows it, `None` if none does.

        Requires: `trace` is a run of the machine's program.
        """
        if trace.steps[-1].error is not None and self._raises:
            return trace.depth
        pack = self._machine.instances.packed
        done = [each.state for each in trace.steps if each.error is None]
        states = [None, *(pack(each) for each in done if each is not None)]
        for number, (before, after) in enumerate(pairwise(states)):
            if after is not None and self.after(before, after) is not None:
                return number
        return None
