"""Choose the most readable counterexample among the lassos with a shortest stem.

The loop goes through the states that were found.  By which steps it does, and the way to it, are
chosen as those of any other run: see `shortest`.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import islice
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.spec_model import SpecModel
from modelcheck.explicit.liveness.lasso_trace import lasso_counterexample
from modelcheck.explicit.liveness.lasso_validation import violates
from modelcheck.explicit.model import StepError
from modelcheck.explicit.traces.shortest import BEAM_WIDTH, NextStep, best_trace
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.temporal_claims import TemporalInstance
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.cpython.value_conversion import PyObject
    from modelcheck.explicit.liveness.automata.graph import StateLasso
    from modelcheck.explicit.liveness.automata.stems import StemDag
    from modelcheck.explicit.liveness.lasso_finder import LivenessContext, StateGraph
    from modelcheck.semantics.results.verdict import Violated
    from modelcheck.semantics.trace import Binding


@dataclass(frozen=True)
class LivenessViolation:
    """A fair run that breaks what is asked, for this binding."""

    asked: TemporalInstance
    run: StateLasso
    binding: Binding

    def told(self, looking: LivenessContext) -> Violated:
        """Give it as it was found."""
        states = [looking.reached.state(each) for each in self.run.states]
        return lasso_counterexample(
            looking.machine, looking.fairness, states, self.run.loop, self.binding
        )

    def best(self, looking: LivenessContext) -> Violated:
        """Give the best of the runs that go as short a way to the same loop, or to an end.

        Raises: `InternalError` if the definition says that it does not break the claim.
        """
        machine, fairness, loop = looking.machine, looking.fairness, self.run.loop
        nearing = _LassoPathOracle(
            machine, looking.reached, self.run, looking.finder.way_in(self.run)
        )
        steps = best_trace(SpecModel(machine), len(self.run.states) - self.run.has_ended, nearing)
        if steps is None:  # such runs begin after many others only
            return self.told(looking)
        taken = steps[: len(self.run.states)]  # without the return
        states = [each[3] for each in taken if not isinstance(each[3], StepError)]
        is_shown = violates(self.asked, states, loop, fairness)
        if not is_shown or fairness.objections(states, loop):
            message = f"the best run for {self.asked.name} does not show it when it is judged"
            raise InternalError(message)
        return lasso_counterexample(machine, fairness, states, loop, self.binding, steps)


class _LassoPathOracle:
    """Knows the ways into a loop, and once around it: see `Nearing`.

    On the way, a run stands at a node; then at the number of its last step.
    """

    def __init__(
        self, machine: TransitionSystem, reached: StateGraph, run: StateLasso, way_in: StemDag
    ) -> None:
        self._machine, self._reached, self._way_in = machine, reached, way_in
        self._loop = run.loop
        self._states = [reached.state(each) for each in (*run.states, run.states[run.loop])]

    def on(self, number: int, at: PyObject) -> Sequence[NextStep]:
        if number > self._loop:
            before, after = self._states[number - 1 : number + 1]
            steps = enumerate(list(self._machine.steps(before)))
            return [
                NextStep(place, taken, number, 0) for place, taken in steps if taken[3] == after
            ]
        nodes: dict[InternedState, list[int]] = {}
        for node in self._way_in.on(number, at):
            nodes.setdefault(self._state(node), []).append(node)
        ways = self._machine.initial() if at is None else self._machine.steps(self._state(at))
        return [
            NextStep(place, taken, node, self._way_in.left(number, node) or 0)
            for place, taken in enumerate(list(islice(ways, None if number else BEAM_WIDTH)))
            if not isinstance(taken[3], StepError)
            for node in nodes.get(taken[3], ())
        ]

    def _state(self, node: int) -> InternedState:
        return self._reached.state(self._way_in.nodes.state(node))
