"""Decide whether a trace prefix has a fair extension that satisfies a liveness claim."""

from __future__ import annotations

from functools import cache
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.explicit.cpython.temporal_claims import PropositionError, TemporalInstance
from modelcheck.explicit.cpython.value_conversion import to_object
from modelcheck.explicit.explanation.point_of_no_return import ViabilityUnknown
from modelcheck.explicit.liveness.automata.emptiness import EmptinessCheck
from modelcheck.explicit.liveness.automata.fairness import fairness_masks
from modelcheck.explicit.liveness.automata.nnf import negate
from modelcheck.explicit.liveness.checker import _find_fair_lasso
from modelcheck.explicit.liveness.lasso_finder import (
    LabelledStateGraph,
    LassoResult,
    LivenessContext,
    ReferenceLassoFinder,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.ir.temporal import FairKind, Temporal
    from modelcheck.semantics.trace import Binding


class LivenessViability:
    """Looks for a fair run on which the claim is true, from where a run has come to.

    Requires: the machine's run is the current one, here and below.
    """

    def __init__(
        self, machine: TransitionSystem, claim: Temporal, binding: Binding, most: int
    ) -> None:
        """Prepare to look at up to so many states; `binding` has a value for each parameter."""
        classes = machine.program.classes
        pairs = zip(binding, claim.parameters, strict=True)
        self._arguments = tuple(to_object(value, each.type, classes) for (_, value), each in pairs)
        self._machine = machine
        self._claim = claim
        self._left = most
        self._fairness = FairnessEvaluator(machine, machine.ways)

    def is_open(self, states: Sequence[InternedState]) -> bool:
        """Tell whether a fair run that begins with these states can keep the claim.

        Raises: `ViabilityUnknown`.
        """
        machine, fairness = self._machine, self._fairness
        reached = _PrefixGraph(machine, states, self._left)
        looking = LivenessContext(
            machine, reached, fairness, _ExtensionFinder(machine, reached, fairness)
        )
        asked = TemporalInstance(machine, self._claim, self._arguments, states[0])
        asked.formula = negate(asked.formula)
        try:
            return _find_fair_lasso(looking, asked, [], set()) is not None
        except PropositionError:
            raise ViabilityUnknown from None
        finally:
            self._left -= len(reached) - len(states)


class _ExtensionFinder(ReferenceLassoFinder):
    """Looks for runs that go on at least as far as one has come."""

    def __init__(
        self, machine: TransitionSystem, reached: _PrefixGraph, fairness: FairnessEvaluator
    ) -> None:
        super().__init__(machine, reached, fairness)
        self._begun = reached

    def find(
        self,
        asked: TemporalInstance,
        sets: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
    ) -> LassoResult:
        begun = self._begun
        moments = LabelledStateGraph(begun, asked, fairness, sets)

        def rests(number: int) -> bool:
            return number >= begun.length and fairness.first(begun.state(number)) is None

        kinds: tuple[FairKind, ...] = tuple(each.kind for each in sets)
        run = EmptinessCheck(asked.formula, moments).fair_run(
            fairness_masks(kinds, moments), cache(rests)
        )
        return LassoResult(run, frozenset())


class _PrefixGraph:
    """The states of a run that has begun, and all that it can come to: see `looking.Reached`.

    Of the beginning, each state has a number of its own: only one step leads on from there.
    """

    def __init__(
        self, machine: TransitionSystem, states: Sequence[InternedState], most: int
    ) -> None:
        self.starts = (0,)
        self._machine = machine
        self._states = list(states)
        self.length = len(states) - 1
        self._most = most + len(states)
        self._numbers = {states[-1]: self.length}
        self._judge = ClaimEvaluator(machine, frozenset())
        self._faults = {each.name for each in machine.program.module.actions if each.fault}

    def __len__(self) -> int:
        return len(self._states)

    def state(self, number: int, /) -> InternedState:
        return self._states[number]

    def ways(self, number: int, /) -> Sequence[int]:
        if number < self.length:
            return [number + 1]
        here = self._states[number]
        steps = self._machine.ways.of(here)
        found = (end for name in steps if name not in self._faults for _, end in steps[name])
        ends = [end for end in dict.fromkeys(found) if end != here]
        return [self._number(end) for end in ends if not self._judge.leaves(here, end)]

    def path(self, at: int, /) -> list[int]:
        return [*range(min(at, self.length)), at]

    def _number(self, state: InternedState) -> int:
        number = self._numbers.setdefault(state, len(self._states))
        if number == len(self._states):
            if number == self._most:
                raise ViabilityUnknown
            self._states.append(state)
        return number
