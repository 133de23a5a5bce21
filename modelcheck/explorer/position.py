"""A position in a model: a trace from an initial state, as an immutable linked list."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import cached_property
from operator import attrgetter
from random import Random
from typing import Final
from weakref import WeakSet

from modelcheck.compiler.histories import event_methods
from modelcheck.engines.claim_hits import Hit
from modelcheck.engines.model import INIT_ACTION, ModelState, StepError, Transition
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claims import BoundClaim, bound_claims
from modelcheck.engines.python.refinement import RefinementChecker
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.ir.claims import INVARIANT_KINDS, ClaimKind
from modelcheck.ir.values import Value, format_value
from modelcheck.report.diagrams.evidence import fixed_actor
from modelcheck.results.state_analysis import (
    ClaimValue,
    DisabledAction,
    EnabledStep,
    TraceStatus,
)
from modelcheck.runner.histories import may_handle_exceptions
from modelcheck.runner.spec_loading import PreparedSpec, prepare_again, restarted
from modelcheck.semantics.threads import Threads
from modelcheck.semantics.trace import Event, Raised, State, Step, Trace
from modelcheck.source.diagnostic import SpecError
from modelcheck.traces import disabled_actions
from modelcheck.traces.debugger_setup import DebugCall, prepare_steps
from modelcheck.traces.event_recorder import EventRecorder
from modelcheck.traces.exception_recorder import record_exceptions

INIT_KEY: Final = "init"
_KINDS: Final = (*INVARIANT_KINDS, ClaimKind.COVER, ClaimKind.CONSTRAINT)


def format_call(action: str, arguments: Iterable[Value]) -> str:
    """Return `send(Node1, 2)`."""
    return f"{action}({', '.join(map(format_value, arguments))})"


def step_key(step: Step) -> str:
    """Return `send(Node1, 2)`, or with choices `send(Node1)[YES]`, or `init` or `init[2]`."""
    arguments = (value for _, value in step.arguments)
    call = INIT_KEY if step.action is None else format_call(step.action, arguments)
    return f"{call}[{', '.join(map(format_value, step.choices))}]" if step.choices else call


class SteppedModel:
    """What all positions of one model share."""

    def __init__(self, spec: PreparedSpec, skipped: frozenset[str] = frozenset()) -> None:
        """Prepare the spec without running it.

        The `skipped` actions are listed neither as enabled nor as disabled, and run only by name.
        """
        self.skipped = skipped
        self.spec, self.module = spec, spec.loaded.module
        self.model = spec_model(spec.program)
        self.threads = Threads(self.module)
        self.action_indexes = {action.name: n for n, action in enumerate(self.module.actions)}
        self.positions = WeakSet[Position]()

    def switch_to_graphs(self, error: SpecError) -> None:
        """Store states as `restarted` decides, and take the steps to each position in use again.

        Raises: `error` if that would not help.
        """
        spec = prepare_again(self.spec, restarted(self.spec.loaded.options, error))
        model = spec_model(spec.program)
        with model.activate():
            [*model.initial_transitions()]  # pyright: ignore[reportUnusedExpression]  # If this rejects the spec, the positions stay valid.
        self.spec, self.model = spec, model
        for name in ("valuator", "recorder"):
            vars(self).pop(name, None)
        for position in sorted(self.positions, key=attrgetter("depth")):
            position.recompute()

    @cached_property
    def valuator(self) -> ClaimValuator:
        return ClaimValuator(self.model.system)

    @cached_property
    def recorder(self) -> EventRecorder:
        return EventRecorder(self.model.system.program, event_methods(self.spec.loaded))

    @cached_property
    def fixed_processes(self) -> dict[str, str]:
        """The process that takes every step of an action, where there is one."""
        actors = {action: fixed_actor(self.module, action) for action in self.action_indexes}
        declared = {x.name: x.actor for x in self.module.actions if x.actor is not None}
        return declared | {name: actor.name for name, actor in actors.items() if actor is not None}

    def process(self, step: Step) -> str | None:
        """Return the name of the process that takes a step, as a diagram shows it."""
        if step.action is None:
            return None
        action = self.module.actions[self.action_indexes[step.action]]
        named = disabled_actions.acting_process(self.threads, action, step.arguments)
        return named or self.fixed_processes.get(step.action)


class Position:
    """A trace and the state at its end.  The root has an empty trace, and no state.

    Everything is computed on first use.  On the Python tier that raises `SpecError` if the spec
    must be rejected, as for nondeterminism.
    """

    def __init__(
        self,
        shared: SteppedModel,
        parent: Position | None = None,
        last: EnabledStep | None = None,
        model_state: ModelState = None,
    ) -> None:
        """Create the root; `take` creates the others."""
        self.shared: Final = shared
        self.parent: Final = parent
        self.last = last
        self.model_state = model_state
        """The state of `shared.model`, or a `StepError`, or `None` at the root."""
        self.depth: Final[int] = -1 if parent is None else parent.depth + 1
        self._outcomes: dict[int, dict[str, tuple[EnabledStep, Transition]]] = {}
        """The steps by the index of their action and by key."""
        shared.positions.add(self)

    def recompute(self) -> None:
        """Take the last step again on a new model.  Requires: the parent has done so."""
        self._outcomes = {}
        vars(self).pop("steps", None)
        if self.parent is not None and self.last is not None:
            again = self.parent.take(self.last)
            self.last, self.model_state = again.last, again.model_state

    # The trace

    @property
    def state(self) -> State | None:
        """The values of the fields; `None` at the root and after a step that raised."""
        return None if self.last is None else self.last.step.state

    @property
    def path(self) -> tuple[Position, ...]:
        """The positions from the initial state to this one."""
        positions, position = list[Position](), self
        while position.parent is not None:
            positions.append(position)
            position = position.parent
        return tuple(reversed(positions))

    @property
    def keys(self) -> tuple[str, ...]:
        """The keys of the steps that lead here, starting with that of the initial state."""
        return tuple(position.last.key for position in self.path if position.last is not None)

    @property
    def trace(self) -> Trace:
        """The steps that lead here."""
        return Trace(
            tuple(position.last.step for position in self.path if position.last is not None)
        )

    @property
    def trace_with_events(self) -> Trace:
        """The trace, with its exceptions, and the events of histories if they can be recorded."""
        trace = Trace(tuple(replace(x.last.step, raised=x.raised) for x in self.path if x.last))
        events = (
            [position.events for position in self.path] if self.shared.module.histories else [None]
        )
        if None in events:
            return trace
        pairs = zip(trace.steps, events, strict=True)
        return Trace(tuple(replace(step, events=recorded) for step, recorded in pairs))

    @cached_property
    def events(self) -> tuple[Event, ...] | None:
        """The calls on histories during the last step, or `None` if they cannot be recorded."""
        if self.parent is None or self.last is None:
            return ()
        return self.shared.recorder.record(self.last.step, self._last_call(), self.depth)

    @cached_property
    def raised(self) -> tuple[Raised, ...]:
        """The exceptions of the last step; one that fails is not run again, as it may not end."""
        if self.last is None or self.state is None or not may_handle_exceptions(self.shared.spec):
            return ()
        return record_exceptions(self.shared.spec.program, self.last.step, self._last_call())

    def _last_call(self) -> DebugCall:
        system = self.shared.model.system
        steps = tuple(x.last.step for x in (self.parent, self) if x and x.last)
        return next(prepare_steps(system.program, Trace(steps), len(steps) - 1, system.instances))

    # Steps

    @cached_property
    def steps(self) -> tuple[EnabledStep, ...]:
        """The enabled steps, by action, arguments and choices; at the root, the initial states."""
        return tuple(step for step, _ in self._all_outcomes())

    def steps_of(self, action: str | None) -> tuple[EnabledStep, ...]:
        """Return the enabled steps of one action, or of `@init` for `None`, running no other."""
        return tuple(step for step, _ in self._outcomes_of(action).values())

    def find(self, key: str) -> EnabledStep | None:
        """Return the enabled step with this key, if there is one."""
        action = None if self.parent is None else key.partition("(")[0]
        return self._outcomes_of(action).get(key, (None,))[0]

    def take(self, step: EnabledStep) -> Position:
        """Return the position after one of `steps`.  Raises: `KeyError` for any other step."""
        own, transition = self._outcomes_of(step.step.action)[step.key]
        return Position(self.shared, self, own, transition.target)

    def random_step(self, rng: Random) -> EnabledStep | None:
        """Return a step of a uniformly chosen action, preferring steps that change the state."""
        steps = [step for step in self.steps if not step.is_stuttering] or self.steps
        if not steps:
            return None
        action = rng.choice([*dict.fromkeys(step.step.action for step in steps)])
        return rng.choice([step for step in steps if step.step.action == action])

    def _all_outcomes(self) -> Iterator[tuple[EnabledStep, Transition]]:
        for action in [None] if self.parent is None else self.shared.action_indexes:
            if action not in self.shared.skipped:
                yield from self._outcomes_of(action).values()

    def _outcomes_of(self, action: str | None) -> dict[str, tuple[EnabledStep, Transition]]:
        index = INIT_ACTION if action is None else self.shared.action_indexes.get(action)
        if index is None or self.has_failed or (action is None) != (self.parent is None):
            return {}
        if index not in self._outcomes:
            try:
                outcomes = self._run(index)
            except SpecError as error:
                self.shared.switch_to_graphs(error)
                outcomes = self._run(index)
            self._outcomes[index] = outcomes
        return self._outcomes[index]

    def _run(self, index: int) -> dict[str, tuple[EnabledStep, Transition]]:
        model = self.shared.model
        with model.activate():
            if index == INIT_ACTION:
                transitions = model.initial_transitions()
            elif self.shared.skipped:  # Otherwise the Python tier runs every action.
                transitions = model.matching_successors(index, (), self.model_state)
            else:
                transitions = model.action_successors(index, self.model_state)
            return {pair[0].key: pair for pair in self._labelled(transitions)}

    def _labelled(
        self, transitions: Iterable[Transition]
    ) -> Iterator[tuple[EnabledStep, Transition]]:
        model, counts = self.shared.model, Counter[str]()
        for transition in transitions:
            step = model.to_step(transition)
            key = step_key(step)
            counts[key] += 1
            if counts[key] > 1:  # Members of different enums may have the same name.
                key = f"{key}#{counts[key]}"
            is_stuttering = step.error is None and step.state == self.state
            process = self.shared.process(step)
            enabled = EnabledStep(key, step, process, model.is_fault(transition), is_stuttering)
            yield enabled, transition

    @property
    def has_failed(self) -> bool:
        """Whether the last step raised or left a bound."""
        return isinstance(self.model_state, StepError)

    # What is true here

    @cached_property
    def disabled(self) -> tuple[DisabledAction, ...]:
        """Each action of which some process has no step, with the guard that is false."""
        if self.parent is None or self.has_failed:
            return ()
        transitions = [transition for _, transition in self._all_outcomes()]
        shared = self.shared
        found = disabled_actions.explain_missing_steps(
            shared.model.system, shared.threads, self.model_state, transitions, shared.skipped
        )
        fixed = shared.fixed_processes
        return tuple(
            replace(entry, process=entry.process or fixed.get(entry.action)) for entry in found
        )

    def why_disabled(
        self, action: str, matches: disabled_actions.ArgumentTest
    ) -> DisabledAction | None:
        """Explain the calls of an action whose arguments `matches` accepts, if any.

        Requires: none of them is enabled.
        """
        index = self.shared.action_indexes.get(action)
        if index is None or self.parent is None or self.has_failed:
            return None
        return disabled_actions.explain_missing_step(
            self.shared.model.system, self.model_state, index, matches
        )

    @cached_property
    def claims(self) -> tuple[ClaimValue, ...]:
        """The values of the safety claims, covers and constraints; none without a valid state."""
        if self.parent is None or self.has_failed:
            return ()
        try:
            return self._claim_values(self.parent)
        except SpecError as error:
            self.shared.switch_to_graphs(error)
        return self._claim_values(self.parent)

    def _claim_values(self, parent: Position) -> tuple[ClaimValue, ...]:
        with self.shared.model.activate():
            return self.shared.valuator.values(parent.model_state, self.model_state)

    @property
    def status(self) -> TraceStatus:
        """Whether the trace can go on.  A violated claim does not end it."""
        if self.parent is None:
            return TraceStatus.START
        if self.error is not None:
            return TraceStatus.ERROR
        if self._may_go_on:
            return TraceStatus.RUNNING
        return TraceStatus.DEADLOCK if self._terminal_hits else TraceStatus.FINAL

    @property
    def error(self) -> str | None:
        """The error of the last step, or of a `@final` method in a state without steps."""
        if self.last is None or self.has_failed:
            return None if self.last is None else self.last.step.error
        hits = () if self._may_go_on else self._terminal_hits
        return next((hit.message for hit in hits if hit.kind is ClaimKind.EVALUATION), None)

    @property
    def _may_go_on(self) -> bool:
        return bool(self.steps or self.shared.skipped)

    @cached_property
    def _terminal_hits(self) -> list[Hit]:
        model = self.shared.model
        with model.activate():
            return model.claims(frozenset({"deadlock"})).check_deadlock(self.model_state)


class ClaimValuator:
    """Unlike `ClaimEvaluator`, which finds what ends a search, gives every claim a value."""

    def __init__(self, system: TransitionSystem) -> None:
        program = system.program
        self._system = system
        self._claims = [claim for kind in _KINDS for claim in bound_claims(program, kind)]
        self._refinements = {
            refinement.name: RefinementChecker(refinement, program, system.instances)
            for refinement in program.module.refinements
        }

    def values(self, before: InternedState | None, after: InternedState) -> tuple[ClaimValue, ...]:
        """Return the values after a step; `before` is `None` in an initial state.

        Requires: the system's context is active.
        """
        return (
            *(self._claim_value(claim, before, after) for claim in self._claims),
            *(self._refinement_value(name, before, after) for name in self._refinements),
        )

    def _claim_value(
        self, bound: BoundClaim, before: InternedState | None, after: InternedState
    ) -> ClaimValue:
        claim, system = bound.claim, self._system
        if claim.over_steps and before is None:
            return ClaimValue(claim.name, claim.kind, None)
        if claim.over_steps and claim.kind is ClaimKind.CONSTRAINT and before == after:
            return ClaimValue(claim.name, claim.kind, value=True)  # Stuttering is never excluded.
        over, sought = system.instances.instance_over, claim.kind.is_reachability_goal
        system.context.previous = over(before) if claim.over_steps and before is not None else None
        try:
            outcomes = bound.find_bindings(over(after), truth=sought)
        finally:
            system.context.previous = None
        if not outcomes:
            return ClaimValue(claim.name, claim.kind, not sought)
        last = outcomes[-1]
        binding = system.to_binding(claim.function.parameters, last.arguments)
        value = sought if last.raised is None else None
        return ClaimValue(claim.name, claim.kind, value, binding, outcomes[0].raised)

    def _refinement_value(
        self, name: str, before: InternedState | None, after: InternedState
    ) -> ClaimValue:
        checker = self._refinements[name]
        hits = (
            checker.check_initial_state(after)
            if before is None
            else checker.check_step(before, after)
        )
        error = next((hit.message for hit in hits if hit.kind is ClaimKind.EVALUATION), None)
        return ClaimValue(name, ClaimKind.REFINEMENT, None if error else not hits, error=error)
