"""Instantiate a temporal claim as an LTL formula and evaluate its atomic propositions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.explicit.cpython.error_messages import describe_exception
from modelcheck.lang.formulas import Formula as Word
from modelcheck.passes.premises import witness_claim
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Formula,
    Implies,
    Proposition,
)
from modelcheck.semantics.ltl.grounding import ground, holds_at

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.explicit.cpython.domains import Arguments
    from modelcheck.explicit.cpython.execution import InternedState
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.cpython.value_conversion import PyObject
    from modelcheck.ir.temporal import Temporal

_JOINED: Final = {"all_of": Conjunction, "any_of": Disjunction}


class PropositionError(Exception):  # a finding about the spec, no error of the checker
    """What `name` asks raises at the moment that the step from `before` leads to."""

    def __init__(
        self, name: str, before: InternedState, after: InternedState, message: str
    ) -> None:
        """Say where, and what."""
        super().__init__(message)
        self.name = name
        self.before = before
        self.after = after
        self.message = message


class TemporalInstance:
    """A claim for one binding of its parameters: `formula` is about its numbered conditions.

    Requires: the machine's run is the current one, here and below.
    """

    premise: int | None = None
    """Which premise of the claim is negated instead, as for `witness_claim`."""

    def __init__(
        self, machine: TransitionSystem, claim: Temporal, arguments: Arguments, start: InternedState
    ) -> None:
        """Make the formula, which is the same in all states: in `start`, say."""
        self.name = claim.name
        self.arguments = arguments
        self._machine = machine
        self._method: PyObject = machine.program.method(claim.name)
        made = self._method(machine.instances.over(start), *arguments)
        self.formula = _number_propositions(made, [])

    def truths(self, before: InternedState, after: InternedState) -> int:
        """Give a bit for each condition that is true at a moment; of no step, both are the same.

        Raises: `PropositionError`.
        """
        over, run = self._machine.instances.over, self._machine.run
        run.previous, run.is_still = over(before), before == after
        conditions: list[PyObject] = []
        try:
            _number_propositions(self._method(over(after), *self.arguments), conditions)
            return sum(1 << number for number, each in enumerate(conditions) if each())
        except MemoryError:
            raise
        except Exception as error:  # noqa: BLE001  # whatever a condition raises is a finding
            message = f"{self.name} raises {describe_exception(error, self._method)}"
            raise PropositionError(self.name, before, after, message) from None
        finally:
            run.previous, run.is_still = None, False


class WitnessQuery(TemporalInstance):
    """A `witness_claim` for one binding.  The class has no method for it, so it is interpreted."""

    def __init__(
        self, machine: TransitionSystem, claim: Temporal, premise: int | None, arguments: Arguments
    ) -> None:
        """Ground the negated premise."""
        self.name, self.premise, self.arguments = claim.name, premise, arguments
        self._machine = machine
        binding = machine.binding(claim.parameters, arguments)
        self._ground = ground(witness_claim(claim, premise), binding)
        self.formula = self._ground.formula

    def truths(self, before: InternedState, after: InternedState) -> int:
        """Return a bit for each condition that is true after a step.  Raises: `ConditionRaises`."""
        conditions = self._ground.conditions
        if not conditions:
            return 0
        module, state = self._machine.program.module, self._machine.instances.state
        step = None if before == after else state(before), state(after)
        try:
            return sum(holds_at(module, each, *step) << n for n, each in enumerate(conditions))
        except EvaluationError as error:
            raise PropositionError(self.name, before, after, str(error)) from None


def _number_propositions(claim: PyObject, conditions: list[Callable[[], bool]]) -> Formula:
    """Give what a claim says about its conditions, which are listed in their order."""
    if not isinstance(claim, Word):
        conditions.append(claim)
        return Proposition(len(conditions) - 1)
    parts = [_number_propositions(each, conditions) for each in claim.claims]
    match claim.word:
        case "always":
            return Always(parts[0])
        case "eventually":
            return Eventually(parts[0])
        case "implies":
            return Implies(parts[0], parts[1])
        case "all_of" | "any_of":
            return _JOINED[claim.word](tuple(parts))
