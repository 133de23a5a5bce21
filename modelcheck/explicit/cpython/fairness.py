"""Evaluate weak and strong fairness constraints (enabled, taken) in CPython.

There is a set for each value of the parameters of a `@fair` method or of a fair action; only the
few that may object to a run are ever looked at.
"""

from __future__ import annotations

from dataclasses import dataclass
from itertools import pairwise, product
from math import prod
from typing import TYPE_CHECKING, Final

from modelcheck.explicit.cpython.error_messages import describe_exception
from modelcheck.explicit.cpython.temporal_claims import PropositionError
from modelcheck.explicit.cpython.value_conversion import to_object
from modelcheck.ir.bit_width import cardinality
from modelcheck.semantics.interpreter.domains import enumerate_type

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from collections.abc import Set as AbstractSet

    from modelcheck.explicit.cpython.action_predicates import ActionPredicates
    from modelcheck.explicit.cpython.domains import Arguments
    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.cpython.value_conversion import PyObject
    from modelcheck.ir.stmt import Function
    from modelcheck.ir.temporal import FairKind


_BATCH_SIZE: Final = 16
"""How many sets of a method or action are asked for at once."""


@dataclass(frozen=True, slots=True)
class FairnessConstraint:
    """A set of steps that runs are fair to: that of a method, or action, for these arguments."""

    name: str
    arguments: Arguments
    kind: FairKind


class FairnessEvaluator:
    """All that a spec says about fairness.

    Requires: the machine's run is the current one, here and below.
    """

    def __init__(
        self,
        machine: TransitionSystem,
        ways: ActionPredicates,
        kinds: Mapping[str, FairKind] | None = None,
        *,
        excludes_faults: bool = False,
    ) -> None:
        """Prepare to ask the class; `ways` tell the steps from a state.

        `kinds` has the methods and actions to whose steps runs are fair: without it, what the spec
        says.  With `excludes_faults`, a step that only faults can take is in no `@fair` set.
        """
        self._machine = machine
        self._ways = ways
        self.excludes_faults = excludes_faults
        self._faults = {each.name for each in machine.program.module.actions if each.fault}
        self.kinds = machine.program.module.fairness() if kinds is None else kinds
        self._actions = [
            each.name for each in machine.program.module.actions if each.name in self.kinds
        ]
        self._methods: dict[str, tuple[Function, PyObject]] = {
            each.name: (each.function, machine.program.method(each.name))
            for each in machine.program.module.fair
            if each.name in self.kinds
        }

    def only(self, kinds: Mapping[str, FairKind]) -> FairnessEvaluator:
        """Give the fairness of these methods and actions."""
        return FairnessEvaluator(self._machine, self._ways, kinds)

    def without_faults(self) -> FairnessEvaluator:
        """Return the same fairness with the fault steps taken out of every set."""
        kinds = {name: kind for name, kind in self.kinds.items() if name not in self._faults}
        return FairnessEvaluator(self._machine, self._ways, kinds, excludes_faults=True)

    def like(self, steps: FairnessConstraint) -> list[FairnessConstraint]:
        """Give the sets of the same method or action, if they are few, which mostly object too."""
        return self.few(steps.name) or [steps]

    def few(self, name: str) -> list[FairnessConstraint]:
        """Return all sets of a method or action if they are few, otherwise none."""
        of = self._methods.get(name)
        function = of[0] if of else self._machine.program.module.action(name).function
        many = prod(cardinality(each.type) for each in function.parameters)
        if many > _BATCH_SIZE or any(each.domain is not None for each in function.parameters):
            return []
        return [
            FairnessConstraint(name, each, self.kinds[name]) for each in self._bindings(function)
        ]

    def of(self, name: str) -> list[FairnessConstraint]:
        """Give the sets of a method, if runs are fair to them."""
        if name not in self.kinds:
            return []
        bindings = self._bindings(self._methods[name][0])
        return [FairnessConstraint(name, each, self.kinds[name]) for each in bindings]

    def named(self, names: AbstractSet[str]) -> tuple[tuple[str, FairKind], ...]:
        """Give these methods and actions, each with its kind."""
        return tuple((name, kind) for name, kind in self.kinds.items() if name in names)

    def has(self, steps: FairnessConstraint, before: InternedState, after: InternedState) -> bool:
        """Tell whether the step is in the set; the two states differ.

        Raises: `PropositionError`.
        """
        found = self._methods.get(steps.name)
        if found is None:
            return (steps.arguments, after) in self._ways.of(before).get(steps.name, ())
        if self.excludes_faults and self._is_fault(before, after):
            return False
        run, over = self._machine.run, self._machine.instances.over
        run.previous = over(before)
        try:
            return bool(found[1](over(after), *steps.arguments))
        except MemoryError:
            raise
        except Exception as error:  # noqa: BLE001  # whatever the method raises is a finding
            message = f"{steps.name} raises {describe_exception(error, found[1])}"
            raise PropositionError(steps.name, before, after, message) from None
        finally:
            run.previous = None

    def _is_fault(self, before: InternedState, after: InternedState) -> bool:
        others = (each for name, each in self._ways.of(before).items() if name not in self._faults)
        return not any(end == after for steps in others for _, end in steps)

    def is_possible(self, steps: FairnessConstraint, state: InternedState) -> bool:
        """Tell whether a step of the set begins in the state."""
        return any(self.has(steps, state, end) for end in self.ends(state))

    def first(self, state: InternedState) -> str | None:
        """Name the first method or action of which a step begins in the state.

        Without one, a run may end there.
        """
        for name in self._actions:
            if any(end != state for _, end in self._ways.of(state).get(name, ())):
                return name
        return next((each.name for each in self._in_methods(state, self.ends(state))), None)

    def ends(self, state: InternedState) -> list[InternedState]:
        """Give the other states that a step leads to, also out of a constraint, each once."""
        found = (end for steps in self._ways.of(state).values() for _, end in steps)
        return [end for end in dict.fromkeys(found) if end != state]

    def objections(self, run: Sequence[InternedState], loop: int) -> list[FairnessConstraint]:
        """Give the sets to which a run is not fair that repeats its states from number `loop` on.

        Of a run that has ended, that is the last state.
        """
        states = run[loop:]
        taken = [*pairwise(states)]
        if len(states) > 1:
            taken.append((states[-1], states[0]))
        return [each for each in self.beginning(states) if self._objects(each, states, taken)]

    def _objects(
        self,
        steps: FairnessConstraint,
        states: Sequence[InternedState],
        taken: list[tuple[InternedState, InternedState]],
    ) -> bool:
        if any(self.has(steps, *each) for each in taken):
            return False
        # One that is possible nowhere was not given.
        return steps.kind == "strong" or all(self.is_possible(steps, each) for each in states)

    def beginning(self, states: Iterable[InternedState]) -> Iterator[FairnessConstraint]:
        """Give the sets of which a step begins in one of the states, each once."""
        seen: set[FairnessConstraint] = set()
        for state in states:
            for steps in self._beginning(state):
                if steps not in seen:
                    seen.add(steps)
                    yield steps

    def _beginning(self, state: InternedState) -> Iterator[FairnessConstraint]:
        for name in self._actions:
            for arguments, end in self._ways.of(state).get(name, ()):
                if end != state:
                    yield FairnessConstraint(name, arguments, self.kinds[name])
        yield from dict.fromkeys(self._in_methods(state, self.ends(state)))

    def _in_methods(
        self, state: InternedState, ends: list[InternedState]
    ) -> Iterator[FairnessConstraint]:
        """Give the sets of methods that these steps are in, step by step."""
        for end in ends:
            for name, (function, _) in self._methods.items():
                for arguments in self._bindings(function):
                    steps = FairnessConstraint(name, arguments, self.kinds[name])
                    if self.has(steps, state, end):
                        yield steps

    def _bindings(self, function: Function) -> Iterator[Arguments]:
        classes = self._machine.program.classes
        lists = [
            [to_object(value, each.type, classes) for value in enumerate_type(each.type)]
            for each in function.parameters
        ]
        return product(*lists)
