"""Choose the most readable counterexample among the lassos with a shortest stem.

The states of the cycle are fixed. Its transitions and the stem are chosen as for any other trace;
see `engines.shortest_trace`.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice

from modelcheck.engines.model import StepError, target_states
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.spec_model import SpecModel
from modelcheck.engines.python.temporal_claims import TemporalInstance
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.shortest_trace import BEAM_WIDTH, NextStep, best_trace
from modelcheck.liveness.automata.graph import StateLasso
from modelcheck.liveness.automata.lasso import StemDag
from modelcheck.liveness.lasso_finder import LivenessContext, StateGraph, lasso_counterexample
from modelcheck.liveness.lasso_validation import lasso_violates
from modelcheck.results.verdict import Violated
from modelcheck.semantics.trace import Binding
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject


@frozen
class LivenessViolation:
    """A fair lasso that violates one binding of a claim."""

    instance: TemporalInstance
    lasso: StateLasso
    binding: Binding

    def counterexample(self, context: LivenessContext) -> Violated:
        """Return the counterexample for the lasso as it was found."""
        states = [context.graph.state(state) for state in self.lasso.states]
        return lasso_counterexample(
            context.system, context.fairness, states, self.lasso.loop, self.binding
        )

    def best_counterexample(self, context: LivenessContext) -> Violated:
        """Return the best counterexample with an equally short stem and the same cycle.

        A lasso that stutters may end in another state of the same depth.

        Raises: `InternalError` if the reference semantics rejects it.
        """
        system, fairness, loop = context.system, context.fairness, self.lasso.loop
        oracle = _LassoPathOracle(
            system, context.graph, self.lasso, context.finder.stem_dag(self.lasso)
        )
        steps = best_trace(SpecModel(system), self.lasso.length, oracle, context.budget)
        if steps is None:  # its initial state is beyond the beam
            return self.counterexample(context)
        taken = steps[: len(self.lasso.states)]  # without the step that closes the cycle
        states = target_states(taken)
        is_violation = lasso_violates(self.instance, states, loop)
        if not is_violation or fairness.violated_constraints(states, loop):
            message = f"the best lasso is not a fair counterexample to {self.instance.name}"
            raise InternalError(message)
        return lasso_counterexample(system, fairness, states, loop, self.binding, steps)


class _LassoPathOracle:
    """The path oracle of `best_trace` for a shortest stem and one pass of the cycle.

    A position is a product node on the stem, and a step number in the cycle.
    """

    def __init__(
        self, system: TransitionSystem, graph: StateGraph, lasso: StateLasso, stems: StemDag
    ) -> None:
        self._system, self._graph, self._stems = system, graph, stems
        self._loop = lasso.loop
        self._states = [graph.state(id_) for id_ in (*lasso.states, lasso.states[lasso.loop])]

    def next_steps(self, number: int, at: PyObject) -> Sequence[NextStep]:
        if number > self._loop:
            before, after = self._states[number - 1 : number + 1]
            steps = enumerate(list(self._system.successors(before)))
            return [
                NextStep(index, taken, number, 0) for index, taken in steps if taken.target == after
            ]
        nodes: dict[InternedState, list[int]] = {}
        for node in self._stems.next_nodes(number, at):
            nodes.setdefault(self._node_state(node), []).append(node)
        transitions = (
            self._system.initial_transitions()
            if at is None
            else self._system.successors(self._node_state(at))
        )
        return [
            NextStep(index, taken, node, self._stems.remaining_faults(number, node) or 0)
            for index, taken in enumerate(list(islice(transitions, None if number else BEAM_WIDTH)))
            if not isinstance(taken.target, StepError)
            for node in nodes.get(taken.target, ())
        ]

    def _node_state(self, node: int) -> InternedState:
        return self._graph.state(self._stems.nodes.state(node))
