"""Sample reachable states by seeded random walks, as guidance for lemma inference."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice
from random import Random
from typing import Final

from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.python.choice_enumeration import (
    ChoiceEnumerator,
    InternedState,
    use_context,
)
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.lang.order import place_of
from modelcheck.limits import Deadline
from modelcheck.proofs.smt.cancellation import CancellationCheck
from modelcheck.proofs.strengthening.instances import Instance
from modelcheck.runtime.structure import PyObject
from modelcheck.semantics.trace import State

_WALK_STEPS: Final = 700
_MAX_INITIAL_STATES: Final = 256
_MAX_INIT_RUNS: Final = 2000
_WALK_LENGTHS: Final = (10, 25, 60)
_RUNS_PER_ACTION: Final = 12
_ACTION_WEIGHTS: Final = (0.05, 0.3, 1.0, 1.0)
"""Each walk favours other actions (swarm testing), so that sets stay sparse in some of them."""


def sample_instance(program: Program, deadline: Deadline, *, is_fixed: bool = False) -> Instance:
    """Return a model with samples; twice as many if no other size will be sampled."""
    states = walk_states(program, _WALK_STEPS * (1 + is_fixed), deadline.check_cancelled)
    return Instance(program.module, states, deadline, is_fixed=is_fixed)


def walk_states(program: Program, steps: int, check_cancelled: CancellationCheck) -> list[State]:
    """Return the distinct states on and beside seeded random walks of `steps` steps in all."""
    system, random = TransitionSystem(program), Random(0)  # noqa: S311  # reproducible
    with use_context(system.context):
        starts = system.initial_transitions_if_few(_MAX_INITIAL_STATES) or _random_starts(
            system, random
        )
        initial = [state for *_, state in starts if not isinstance(state, StepError)]
        seen = dict.fromkeys(initial)
        while steps > 0 and initial:
            state = random.choice(random.choice((initial, [*seen])))
            weights = random.choices(_ACTION_WEIGHTS, k=len(program.module.actions))
            for _ in range(random.choice(_WALK_LENGTHS)):
                check_cancelled()
                steps -= 1
                transitions, partial = system.sample_successors(state, _RUNS_PER_ACTION, random)
                random.shuffle(transitions)
                targets: dict[int, InternedState] = {
                    action: target
                    for action, *_, target in transitions
                    if not isinstance(target, StepError) and target != state
                }
                seen |= dict.fromkeys(targets.values())
                if targets:
                    odds = [weights[action] for action in targets]
                    (state,) = random.choices([*targets.values()], odds)
                elif not partial:
                    break
        return [*map(system.instances.to_values, seen)]


def _random_starts(system: TransitionSystem, random: Random) -> list[Transition]:
    """Return some of many initial transitions.  The first few would all share their first choices."""
    first = next(system.initial_transitions())
    with use_context(_RandomChoices(system, random)):
        runs = (system.initial_transition_for(()) for _ in range(_MAX_INIT_RUNS))
        return [first, *islice(filter(None, runs), _MAX_INITIAL_STATES)]


class _RandomChoices(ChoiceEnumerator):
    """Chooses at random; among sets, each size is equally likely."""

    def __init__(self, system: TransitionSystem, random: Random) -> None:
        super().__init__(system.predicates)
        self.searches = system.context.searches
        self.omitted_handlers = system.context.omitted_handlers
        self._random = random

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        if all(isinstance(x, frozenset) for x in options):
            size = self._random.choice(sorted({*map(len, options)}))
            options = [x for x in options if len(x) == size]
        return self._random.choice(sorted(options, key=place_of))
