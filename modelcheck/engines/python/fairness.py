"""Evaluate weak and strong fairness constraints (enabled, taken) in CPython.

A `@fair` method or fair action has one constraint per binding of its parameters.  Only the few
that a lasso may violate are ever instantiated.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from itertools import pairwise
from math import prod
from typing import Final

from modelcheck.engines.python.call_stack import call_stack
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.parameter_domains import Arguments, claim_bindings
from modelcheck.engines.python.temporal_claims import PropositionError
from modelcheck.engines.python.transition_system import ActionPredicates, TransitionSystem
from modelcheck.engines.python.value_conversion import describe_exception, to_value
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.stmt import Function
from modelcheck.ir.temporal import FairKind
from modelcheck.semantics.shifts import binding_sorts
from modelcheck.semantics.trace import Binding
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject

_BATCH_SIZE: Final = 16
"""A method or action with at most this many constraints has them all activated together."""


@frozen(slots=True)
class FairnessConstraint:
    """Weak or strong fairness for the steps of a method or action with these arguments."""

    name: str
    arguments: Arguments
    kind: FairKind

    def __hash__(self) -> int:
        try:
            return hash((self.name, self.arguments))
        except TypeError:  # a guard may offer a dict or a mutable record
            return hash(self.name)


class FairnessEvaluator:
    """Evaluates a spec's fairness constraints.

    Requires: the transition system's context is active.
    """

    def __init__(
        self,
        system: TransitionSystem,
        predicates: ActionPredicates,
        kinds: Mapping[str, FairKind] | None = None,
        *,
        excludes_faults: bool = False,
    ) -> None:
        """`kinds` maps the fair methods and actions to their kinds; the default is the spec's.

        With `excludes_faults`, a step that only faults can take is in no `@fair` set.
        """
        self._system, self._predicates = system, predicates
        module = system.program.module
        self._listed: dict[str, list[FairnessConstraint]] = {}
        self.excludes_faults = excludes_faults
        self._faults = {action.name for action in module.actions if action.fault}
        self.kinds = module.fairness() if kinds is None else kinds
        self._actions = [action.name for action in module.actions if action.name in self.kinds]
        self._spinners = [x.name for x in module.actions if x.may_spin and x.name in self.kinds]
        self._methods: dict[str, tuple[Function, PyObject]] = {
            method.name: (method.function, system.program.method(method.name))
            for method in module.fair
            if method.name in self.kinds
        }

    def restricted_to(self, kinds: Mapping[str, FairKind]) -> FairnessEvaluator:
        """Return an evaluator for only these methods and actions."""
        return FairnessEvaluator(self._system, self._predicates, kinds)

    def without_faults(self) -> FairnessEvaluator:
        """Return the same fairness with the fault steps taken out of every set."""
        kinds: dict[str, FairKind] = {
            name: kind for name, kind in self.kinds.items() if name not in self._faults
        }
        return FairnessEvaluator(self._system, self._predicates, kinds, excludes_faults=True)

    def with_siblings(self, violated: Iterable[FairnessConstraint]) -> list[FairnessConstraint]:
        """Return each constraint with its siblings if they are few; they are often violated too."""
        return [
            sibling
            for constraint in violated
            for sibling in self.constraints_if_few(constraint.name) or [constraint]
        ]

    def binding(self, constraint: FairnessConstraint) -> Binding:
        """Return a constraint's arguments as a trace shows them."""
        parameters = self._function(constraint.name).parameters
        return self._system.to_binding(parameters, constraint.arguments)

    def _function(self, name: str) -> Function:
        method = self._methods.get(name)
        return method[0] if method else self._system.program.module.action(name).function

    def constraints_if_few(self, name: str, limit: int = _BATCH_SIZE) -> list[FairnessConstraint]:
        """Return all sets of a method or action if they are at most `limit`, otherwise none."""
        function, runtime = self._function(name), self._system.program.runtime
        if runtime is None:
            count = prod(cardinality(parameter.type) for parameter in function.parameters)
        else:
            listed = runtime.bindings(name)
            count = limit + 1 if listed is None else len(listed)
        if count > limit or any(parameter.domain is not None for parameter in function.parameters):
            return []
        return self.method_constraints(name)

    def method_constraints(self, name: str) -> list[FairnessConstraint]:
        """Return all constraints of a `@fair` method or action, or none if it is not selected.

        The list is cached, so it must not be changed.
        """
        if name in self.kinds and name not in self._listed:
            bindings = claim_bindings(self._function(name), self._system.program)
            kind = self.kinds[name]
            self._listed[name] = [FairnessConstraint(name, binding, kind) for binding in bindings]
        return self._listed.get(name, [])

    def kinds_by_name(self, names: AbstractSet[str]) -> tuple[tuple[str, FairKind], ...]:
        """Return the fairness kind of each of these methods and actions."""
        return tuple((name, kind) for name, kind in self.kinds.items() if name in names)

    def contains_step(
        self, constraint: FairnessConstraint, before: InternedState, after: InternedState
    ) -> bool:
        """Return whether a step between two different states meets the constraint.

        Raises: `PropositionError` if its method raises.
        """
        return self.can_spin(constraint, before) or self.is_taken(constraint, before, after)

    def is_taken(
        self, constraint: FairnessConstraint, before: InternedState, after: InternedState
    ) -> bool:
        """Return `contains_step`, without counting a spin in the state `before`."""
        return self._expires(constraint, before) or self._selects(constraint, before, after)

    def can_spin(self, constraint: FairnessConstraint, state: InternedState) -> bool:
        """Return whether a resumption meets the constraint without leaving the state."""
        return constraint.name in self._spinners and self._selects(constraint, state, state)

    def spinning_constraints(self, state: InternedState) -> Iterator[FairnessConstraint]:
        """Yield the constraint of each spin in the state; see `Action.may_spin`."""
        for name in self._spinners:
            for arguments, target in self._predicates.steps_by_action(state).get(name, ()):
                if target == state:
                    yield FairnessConstraint(name, arguments, self.kinds[name])

    def _expires(self, constraint: FairnessConstraint, before: InternedState) -> bool:
        """Evaluate `Action.expiry`."""
        shifts = self._system.instances.shifts
        if shifts is None or constraint.name in self._methods:
            return False
        parameters = self._function(constraint.name).parameters
        sorts = binding_sorts(parameters, map(to_value, constraint.arguments))
        return any(shifts.was_shifted(before, sort) for sort in sorts)

    def _selects(
        self, constraint: FairnessConstraint, before: InternedState, after: InternedState
    ) -> bool:
        method = self._methods.get(constraint.name)
        if method is None:
            steps = self._predicates.steps_by_action(before).get(constraint.name, ())
            return (constraint.arguments, after) in steps
        if self.excludes_faults and self._is_fault_only_step(before, after):
            return False
        context, over = self._system.context, self._system.instances.instance_over
        context.previous = over(before)
        try:
            return bool(method[1](over(after), *constraint.arguments))
        except (MemoryError, SpecError):
            raise
        except Exception as error:  # noqa: BLE001  # any exception is an evaluation error
            message = f"{constraint.name} raises {describe_exception(error, method[1])}"
            raise PropositionError(
                constraint.name, before, after, message, call_stack(error)
            ) from None
        finally:
            context.previous = None

    def _is_fault_only_step(self, before: InternedState, after: InternedState) -> bool:
        by_action = self._predicates.steps_by_action(before).items()
        others = (steps for name, steps in by_action if name not in self._faults)
        return not any(target == after for steps in others for _, target in steps)

    def is_enabled(self, constraint: FairnessConstraint, state: InternedState) -> bool:
        """Return whether some step of the constraint is enabled in the state, and no spin."""
        return not self.can_spin(constraint, state) and any(
            self._selects(constraint, state, target) for target in self.proper_successors(state)
        )

    def first_enabled_name(self, state: InternedState) -> str | None:
        """Return the first fair action or method that is enabled in the state.

        If there is none, a fair behaviour may stutter there forever.
        """
        return next((constraint.name for constraint in self._enabled_in_state(state)), None)

    def proper_successors(self, state: InternedState) -> list[InternedState]:
        """Return the distinct successors other than `state`, including excluded ones."""
        return [target for target in self._predicates.targets(state) if target != state]

    def violated_constraints(
        self, lasso: Sequence[InternedState], loop: int
    ) -> list[FairnessConstraint]:
        """Return the constraints violated by the lasso whose cycle starts at index `loop`.

        A behaviour that ends in stuttering has its last state as the cycle.
        """
        states = lasso[loop:]
        cycle_steps = [*pairwise(states)]
        if len(states) > 1:
            cycle_steps.append((states[-1], states[0]))
        return [
            constraint
            for constraint in self.enabled_constraints(states)
            if not any(self.contains_step(constraint, *step) for step in cycle_steps)
            and self.is_obligatory(constraint, states)
        ]

    def is_obligatory(
        self, constraint: FairnessConstraint, states: Iterable[InternedState]
    ) -> bool:
        """Return whether a cycle must take a constraint that some of its `states` enable."""
        is_strong = constraint.kind == "strong"
        return is_strong or all(self.is_enabled(constraint, state) for state in states)

    def enabled_constraints(self, states: Iterable[InternedState]) -> Iterator[FairnessConstraint]:
        """Yield each constraint that is enabled in one of the states, once."""
        seen: set[FairnessConstraint] = set()
        for state in states:
            for constraint in self._enabled_in_state(state):
                if constraint not in seen:
                    seen.add(constraint)
                    yield constraint

    def _enabled_in_state(self, state: InternedState) -> Iterator[FairnessConstraint]:
        for name in self._actions:
            for arguments, target in self._predicates.steps_by_action(state).get(name, ()):
                constraint = FairnessConstraint(name, arguments, self.kinds[name])
                if target != state and not self.can_spin(constraint, state):
                    yield constraint
        for target in self.proper_successors(state):
            for name in self._methods:
                for constraint in self.method_constraints(name):
                    if self.contains_step(constraint, state, target):
                        yield constraint
