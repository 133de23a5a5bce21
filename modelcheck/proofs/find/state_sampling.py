"""Sample reachable states by seeded random walks, as guidance for lemma inference.

A candidate that is false in a sample needs no solver.  So the samples should be varied, and need
not be complete.  `walk_states` draws new random action weights for each walk: one that seldom
delivers reaches the states with many messages in flight.  At each step it also keeps one successor
of every other action, which are the states *beside* the walk.  If the search asks for more,
`_skewed_states` weights the arguments too.  Seeds are fixed, so the same spec gets the same
samples.  A search at one size takes all reachable states instead, if there are few enough.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from math import prod
from random import Random
from typing import Final

from modelcheck.engines.model import StepError
from modelcheck.engines.python.choice_enumeration import (
    ChoiceEnumerator,
    InternedState,
    use_context,
)
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.claims import ClaimKind
from modelcheck.lang.order import place_of
from modelcheck.limits import Deadline
from modelcheck.proofs.find.ic3.instances import Instance
from modelcheck.proofs.find.ic3.liveness_goals import LivenessGoals
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.explicit.state_enumeration import (
    reachable_orbits,
    reachable_states,
    states_within_constraints,
)
from modelcheck.proofs.prove.preparation.smt_encoding import can_enumerate, not_encodable
from modelcheck.proofs.smt.cancellation import CancellationCheck
from modelcheck.proofs.smt.integers import TooWideError
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.semantics.trace import State
from modelcheck.tier_runtime.structure import PyObject

_MAX_LISTED_STATES: Final = 500
_MAX_LISTED_ORBITS: Final = 8000
"""The largest models that are enumerated instead, by the Python engine and by the native one."""
_MAX_RESAMPLED_ORBITS: Final = 40_000
"""The same once the walks have led to a wrong guess."""
_WALK_STEPS: Final = 700
_SKEWED_STEPS: Final = 6000
_REWEIGHT_PROBABILITY: Final = 0.1
_ARGUMENT_WEIGHTS: Final = (0.02, 1.0, 1.0)
_MAX_INITIAL_STATES: Final = 256
_MAX_INIT_RUNS: Final = 2000
_WALK_LENGTHS: Final = (10, 25, 60)
_RUNS_PER_ACTION: Final = 12
_ACTION_WEIGHTS: Final = (0.05, 0.3, 1.0, 1.0)
"""Each walk favours other actions (swarm testing), so that sets stay sparse in some of them."""


def sample_instance(
    program: Program, deadline: Deadline, *, liveness: LivenessGoals | None = None
) -> Instance:
    """Return a model with samples, as one of several sizes."""
    states = walk_states(program, _WALK_STEPS, deadline.check_cancelled)
    instance = partial(
        Instance, program.module, deadline=deadline, is_fixed=False, liveness=liveness
    )
    return instance(states, resample=lambda: instance(_skewed_states(program, deadline)))


def sample_fixed_instance(spec: PreparedSpec, deadline: Deadline) -> Instance:
    """Return the only size of a search, with all its reachable states if they are few."""
    program = spec.program
    instance = partial(Instance, program.module, deadline=deadline, is_fixed=True)
    has_bounds = all(is_bounded(field.type) for field in program.module.fields)
    if can_enumerate(spec):
        if program.module.claims_of_kind(ClaimKind.CONSTRAINT):
            with suppress(Misspeculation):
                space = states_within_constraints(program, deadline, _MAX_INITIAL_STATES)
                if space and not space.expanded:  # the constraints exclude every initial state
                    return instance([])
        every = reachable_states(spec, deadline, _MAX_LISTED_STATES)
        if every is None and has_bounds:
            # A lemma is about all elements, so one state of each orbit is enough.
            every = reachable_orbits(program, deadline, _MAX_LISTED_ORBITS)
        if every is not None:
            return instance(every, is_complete=True)
    states = walk_states(program, 2 * _WALK_STEPS, deadline.check_cancelled)

    def resample() -> Instance:
        orbits = can_enumerate(spec) and reachable_orbits(program, deadline, _MAX_RESAMPLED_ORBITS)
        return instance(orbits or _skewed_states(program, deadline))

    return instance(states, resample=resample if has_bounds else None)


def walk_states(program: Program, steps: int, check_cancelled: CancellationCheck) -> list[State]:
    """Return the distinct states on and beside seeded random walks of `steps` steps in all."""
    system, random = TransitionSystem(program), Random(0)  # noqa: S311  # reproducible
    with use_context(system.context):
        initial = _initial_states(system, random)
        seen = dict.fromkeys(initial)
        while steps > 0 and initial:
            # Half of the walks start again, and half go on from any state that has been seen.
            state = random.choice(random.choice((initial, [*seen])))
            weights = random.choices(_ACTION_WEIGHTS, k=len(program.module.actions))
            for _ in range(random.choice(_WALK_LENGTHS)):
                check_cancelled()
                steps -= 1
                try:
                    transitions, incomplete = system.sample_successors(
                        state, _RUNS_PER_ACTION, random
                    )
                except Misspeculation:  # beyond a constraint, the tables could grow for ever
                    break
                # One successor for each action: the last in a random order.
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
                elif not incomplete:
                    break
        return [*map(system.instances.to_values, seen)]


def _skewed_states(program: Program, deadline: Deadline) -> list[State]:
    """Return many more samples, from walks that also neglect some arguments.

    They reach the states in which one node lags far behind, which uniform walks hardly do.
    """
    system, random = TransitionSystem(program), Random(1)  # noqa: S311  # reproducible
    initial = _initial_states(system, random)
    seen, path = dict.fromkeys(initial), list[InternedState]()
    # Each action and argument draws a weight when it is first met, and keeps it until `clear`.
    weights = defaultdict[object, float](partial(random.choice, _ARGUMENT_WEIGHTS))
    with use_context(_RandomChoices(system, random)):
        for _ in range(_SKEWED_STEPS if initial else 0):
            deadline.check_cancelled()
            path = path or [random.choice(initial)]
            transitions, _ = system.sample_successors(path[-1], _RUNS_PER_ACTION, random)
            steps = [
                step
                for step in transitions
                if not isinstance(step.target, StepError) and step.target not in path
            ]
            if not steps or len(path) > max(_WALK_LENGTHS):
                # Go back to the start, or to a random point of the path.
                del path[random.choice((0, random.randrange(len(path)))) :]
                weights.clear()
                continue
            # An action with many steps must not be likelier than one with few.
            counts = Counter(step.action for step in steps)
            odds = [
                prod(weights[key] for key in (x.action, *map(repr, x.arguments))) / counts[x.action]
                for x in steps
            ]
            path += (x.target for x in random.choices(steps, odds))
            seen[path[-1]] = seen[random.choice(steps).target] = None
            if random.random() < _REWEIGHT_PROBABILITY:
                weights.clear()
        return [*map(system.instances.to_values, seen)]


def _initial_states(system: TransitionSystem, random: Random) -> list[InternedState]:
    """Return the initial states, or random ones: the first of many share their first choices."""
    with use_context(system.context):
        starts = system.initial_transitions_if_few(_MAX_INITIAL_STATES)
        if starts is None:
            starts = [next(system.initial_transitions())]
            with use_context(_RandomChoices(system, random)):
                runs = (system.initial_transition_for(()) for _ in range(_MAX_INIT_RUNS))
                starts += islice(filter(None, runs), _MAX_INITIAL_STATES)
    return [step.target for step in starts if not isinstance(step.target, StepError)]


class _RandomChoices(ChoiceEnumerator):
    """Chooses at random; among sets, each size is equally likely."""

    def __init__(self, system: TransitionSystem, random: Random) -> None:
        super().__init__(system.predicates)
        self.searches = system.context.searches
        self.omitted_handlers = system.context.omitted_handlers
        self._random = random

    def choose(self, options: Sequence[PyObject]) -> PyObject:
        if all(isinstance(option, frozenset) for option in options):
            size = self._random.choice(sorted({*map(len, options)}))
            options = [option for option in options if len(option) == size]
        return self._random.choice(sorted(options, key=place_of))


def stopped_search_note(error: EncodingError | TooWideError, spec: PreparedSpec) -> str:
    """Say that the search for lemmas has ended because a small model has no encoding."""
    why = not_encodable(error, spec).why
    return f"the search for lemmas stopped: at a small size, the spec uses {why}"
