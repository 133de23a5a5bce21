"""Check step simulation under a refinement mapping, in CPython.

A state is mapped by running the user's mapping method on it.  Abstract states are usually few, so
their successors are memoised.

The mapping assigns every field of the abstract state, as `@init` does.  Since it is a typed method,
mypy and pyright catch misspelt fields and wrong types, and CPython defines its meaning.  It is
lowered as a claim whose locals are the abstract fields, so the checks of types, definite
assignment, aliasing and symmetry all apply.  Compiled code checks each step, which slows the
search.  This module defines the result and handles the slow path.

Rejected: type checkers cannot check a dict of lambdas.  A function cannot return a spec's state,
which is not a value.
"""

from __future__ import annotations

from collections.abc import Container
from typing import Final, TypeAlias

from modelcheck.engines.claim_hits import Hit
from modelcheck.engines.model import INIT_ACTION, StepError
from modelcheck.engines.python.call_stack import call_stack
from modelcheck.engines.python.choice_enumeration import (
    InstanceFactory,
    InternedState,
    OutOfBounds,
    use_context,
)
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import describe_exception
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Refinement
from modelcheck.results.verdict import AbstractActionCoverage, RefinementViolation
from modelcheck.semantics.trace import CallStack
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject

_IMAGE_CACHE_SIZE: Final = 1 << 17
"""The number of states whose images are cached; most are needed again soon."""


@frozen(slots=True)
class MappingError:
    """The refinement mapping raised, or produced an invalid abstract state."""

    message: str
    stack: CallStack = ()


_AbstractSuccessors: TypeAlias = dict[InternedState, list[int]]
"""Maps each abstract successor to the indexes of the actions that lead to it."""


class RefinementChecker:
    """Checks one refinement, and records which abstract actions are exercised.

    The abstract spec's constraints, claims and fairness are ignored, as are its steps that are
    evaluation errors.
    """

    def __init__(
        self, refinement: Refinement, program: Program, instances: InstanceFactory
    ) -> None:
        """Prepare to map the states of `instances`.

        Requires: `refinement` and `instances` belong to `program`.
        """
        abstract = program.abstract[refinement.name]
        self.name = refinement.name
        self._method: PyObject = program.method(refinement.name)
        self._instance_over = instances.instance_over
        self._shifts = None if refinement.restoring is None else instances.shifts
        self.abstract = TransitionSystem(abstract)
        self._images: dict[InternedState, InternedState | MappingError] = {}
        self._successors: dict[InternedState | None, _AbstractSuccessors] = {}
        self._actions = {index: action.name for index, action in enumerate(abstract.module.actions)}
        self._taken: set[int] = set()
        self._starts_at_init = program.start is None

    def check_initial_state(self, after: InternedState) -> list[Hit]:
        """Return a hit unless the state maps to an abstract initial state."""
        return self._check_from_image(None, self.restored(after)) if self._starts_at_init else []

    def check_step(self, before: InternedState, after: InternedState) -> list[Hit]:
        """Return a hit unless the step maps to an abstract step or to stuttering.

        An error in mapping `before` was reported when that state was reached.
        """
        image = self.abstract_state(before)
        after = after if after == before else self.restored(after)
        return [] if isinstance(image, MappingError) else self._check_from_image(image, after)

    def restored(self, state: InternedState) -> InternedState:
        """Return a state as it was before it was normalised, if the mapping can tell."""
        return state if self._shifts is None else self._shifts.restored(state)

    def _check_from_image(self, image: InternedState | None, after: InternedState) -> list[Hit]:
        target = self.abstract_state(after)
        if isinstance(target, MappingError):
            message, stack = target.message, target.stack
            return [Hit("evaluation", ClaimKind.EVALUATION, (), message, self.name, stack=stack)]
        if self.allows_abstract_step(image, target):
            return []
        violation = self.describe_violation(image, target)
        return [Hit(self.name, ClaimKind.REFINEMENT, unmatched=violation)]

    def abstract_state(self, state: InternedState) -> InternedState | MappingError:
        """Return the abstract state that a state maps to."""
        image = self._images.get(state)
        if image is None:
            if len(self._images) == _IMAGE_CACHE_SIZE:
                self._images.clear()
            image = self._images[state] = self._run_mapping(state)
        return image

    def _run_mapping(self, state: InternedState) -> InternedState | MappingError:
        instances = self.abstract.instances
        blank = instances.blank_instance()
        try:
            self._method(self._instance_over(state), blank)
            return instances.state_after_init(blank)
        except (MemoryError, SpecError):
            raise
        except OutOfBounds as error:
            return MappingError(f"{self.name} gives no abstract state: {error}")
        except Exception as error:  # noqa: BLE001  # any exception is an evaluation error
            message = f"{self.name} raises {describe_exception(error, self._method)}"
            return MappingError(message, call_stack(error))

    def allows_abstract_step(self, before: InternedState | None, after: InternedState) -> bool:
        """Return whether the abstract spec has this step; `before` is `None` for an initial state.

        Records the actions that take it.
        """
        if before == after:
            return True
        actions = self._abstract_successors(before).get(after)
        if actions is None:
            return False
        self._taken.update(actions)
        return True

    def _abstract_successors(self, before: InternedState | None) -> _AbstractSuccessors:
        cached = self._successors.get(before)
        if cached is not None:
            return cached
        successors: _AbstractSuccessors = {}
        system = self.abstract
        with use_context(system.context):
            steps = system.initial_transitions() if before is None else system.successors(before)
            for index, _, _, after in steps:
                if not isinstance(after, StepError):
                    actions = successors.setdefault(after, [])
                    if index not in actions:
                        actions.append(index)
        self._successors[before] = successors  # stored only when complete, in case of Ctrl-C
        return successors

    def describe_violation(
        self, before: InternedState | None, after: InternedState
    ) -> RefinementViolation:
        """Return the violation, with the steps that the abstract spec can take instead."""
        state = self.abstract.instances.to_values
        module = self.abstract.program.module
        names = {INIT_ACTION: module.init.name} if before is None else self._actions
        successors = self._abstract_successors(before).items()
        allowed = tuple(
            (name, tuple(state(target) for target, actions in successors if index in actions))
            for index, name in names.items()
        )
        return RefinementViolation(None if before is None else state(before), state(after), allowed)

    def abstract_action_coverage(
        self, seen: Container[tuple[str, str]] = ()
    ) -> AbstractActionCoverage:
        """Return which abstract actions were exercised, in source order.

        `seen` adds the (mapping, action) pairs that another engine has observed.
        """
        taken, missed = list[str](), list[str]()
        for index, name in self._actions.items():
            is_taken = index in self._taken or (self.name, name) in seen
            (taken if is_taken else missed).append(name)
        return AbstractActionCoverage(
            self.name, self.abstract.program.module.name, tuple(taken), tuple(missed)
        )
