"""The three meanings of a spec, side by side: its class, its typed IR and its normal form.

The typed IR also as it is compiled, with guards as soon as they can decide.

CPython, which runs the class, is right by definition; the others must agree with it in every
step (action, arguments, choices, state, whether it is an error) and in every claim.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import product
from typing import Any, TypeAlias

from modelcheck.explicit.cpython.domains import all_bindings
from modelcheck.explicit.cpython.execution import InternedState, use_context
from modelcheck.explicit.cpython.program import Program
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Module, NormalModule, Typed
from modelcheck.ir.values import format_value
from modelcheck.passes.guard_hoisting import hoist_guards
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.interpreter.environment import ActionDisabled, EvaluationError
from modelcheck.semantics.interpreter.guarded_commands import (
    normal_claim_holds,
    normal_initial_states,
    normal_successors,
)
from modelcheck.semantics.interpreter.transition_system import (
    claim_holds,
    initial_states,
    successors,
)
from modelcheck.semantics.trace import Binding, State, Step
from support.nearby_states import Reachable, Reached, different, of_actions, otherwise

Answer: TypeAlias = bool | str
"""What a claim says: its truth, or that it raises."""

RAISES = "raises"


class DisagreementError(AssertionError):
    """Two of the meanings differ."""


@dataclass(frozen=True)
class Explored:
    """The states that were looked at, whether all there are, and how many steps left them."""

    states: int
    complete: bool
    steps: int
    errors: int
    truths: frozenset[tuple[str, Answer]]
    """What claims said somewhere."""


class Comparison:
    """A spec, ready to be run in its three meanings.

    Of a twin of a spec that is `known` to agree, only what it does otherwise is compared.
    """

    def __init__(self, spec: Reachable, known: Module | None = None) -> None:
        self.module = spec.module if known is None else otherwise(spec.module, known)
        self.normal: NormalModule = normalise(self.module)
        self._sooner = _sooner(self.module)
        self._spec = spec
        self._program = spec.program
        self._machine = spec.machine
        self._claims = [_Asked(each, spec.program, self.normal) for each in self.module.claims]
        self.truths: set[tuple[str, Answer]] = set()

    def explore(self, most: int | None = None, among: int | None = None) -> Explored:
        """Look at the reachable states that are nearest to the start, at `most` so many of them.

        With `among`, they are those of so many that differ most.
        Raises: `DisagreementError` in the first state, step or claim in which the meanings differ.
        """
        self._agree_on_assumptions()
        self._agree_at_start()
        found = of_actions(self.module, self._spec.nearest(among or most))
        chosen = found if most is None else different(found, most)
        for each in chosen:
            self._agree_at(each)
        steps = [step for each in chosen for step in each.steps]
        errors = sum(each.state is None or each.error is not None for each in steps)
        is_all = self._spec.are_all(chosen)
        return Explored(len(chosen), is_all, len(steps), errors, frozenset(self.truths))

    def _agree_at_start(self) -> None:
        steps = self._spec.initial

        def where() -> str:
            return "  @init"

        _same_steps(where, steps, "the IR", initial_states(self.module))
        _same_steps(where, steps, "the normal form", normal_initial_states(self.normal))
        if self._sooner is not None:
            _same_steps(where, steps, "the IR, guarded sooner", initial_states(self._sooner))

    def _agree_at(self, reached: Reached) -> None:
        state, steps = reached.state, reached.steps

        def where() -> str:
            return self.shown(state)

        _same_steps(where, steps, "the IR", successors(self.module, state))
        _same_steps(where, steps, "the normal form", normal_successors(self.normal, state))
        if self._sooner is not None:
            _same_steps(where, steps, "the IR, guarded sooner", successors(self._sooner, state))
        self._agree_on_claims(state, reached.packed, reached.after)

    def _agree_on_assumptions(self) -> None:
        for asked in self._claims:
            if asked.claim.kind is ClaimKind.ASSUME:
                self._agree_on(asked, object.__new__(self._program.spec_class), (), None)

    def _agree_on_claims(
        self, state: State, packed: InternedState, after: dict[State, InternedState]
    ) -> None:
        """Ask the claims in a state, and those over steps in each state `after` it."""
        machine = self._machine
        view = machine.instances.over(packed)
        over_steps = [each for each in self._claims if each.claim.over_steps]
        with use_context(machine.run):
            for asked in self._claims:
                if not asked.claim.over_steps and asked.claim.kind is not ClaimKind.ASSUME:
                    self._agree_on(asked, view, state, None)
            for other, number in after.items() if over_steps else ():
                machine.run.previous = view
                later = machine.instances.over(number)
                for asked in over_steps:
                    self._agree_on(asked, later, other, state)
                machine.run.previous = None

    def _agree_on(self, asked: _Asked, view: object, state: State, old: State | None) -> None:
        claim = asked.claim
        for given, binding in asked.bindings:
            said = asked.of_class(view, given)
            self.truths.add((claim.name, said))
            found = {
                "the IR": self._of_ir(asked, binding, state, old),
                "the normal form": self._of_normal(asked, binding, state, old),
            }
            for who, answer in found.items():
                if answer != said or type(answer) is not type(said):
                    message = (
                        f"{claim.name}({_named(binding)}) in\n{self.shown(state)}\n"
                        f"the class says {said}, {who} says {answer}"
                    )
                    raise DisagreementError(message)

    def _of_ir(self, asked: _Asked, binding: Binding, state: State, old: State | None) -> Answer:
        try:
            return claim_holds(self.module, asked.claim, binding, state, old)
        except (EvaluationError, ActionDisabled):
            return RAISES

    def _of_normal(
        self, asked: _Asked, binding: Binding, state: State, old: State | None
    ) -> Answer:
        try:
            return normal_claim_holds(self.normal, asked.normal, binding, state, old)
        except (EvaluationError, ActionDisabled):
            return RAISES

    def shown(self, state: State) -> str:
        """Give the state as a person reads it."""
        pairs = zip(self.module.fields, state, strict=bool(state))
        return "\n".join(f"  {each.name} = {format_value(value)}" for each, value in pairs)


def _sooner(module: Typed) -> Typed | None:
    """Give the spec with its guards where they can decide, if any is elsewhere."""
    bodies = [module.init, *(each.function for each in module.actions)]
    init, *others = map(hoist_guards, bodies)
    if [init, *others] == bodies:
        return None
    pairs = zip(module.actions, others, strict=True)
    actions = tuple(replace(action, function=body) for action, body in pairs)
    return Typed(replace(module, init=init, actions=actions))


class _Asked:
    """A claim with all of its bindings, as CPython's objects and as values."""

    def __init__(self, claim: Claim, program: Program, normal: NormalModule) -> None:
        self.claim = claim
        self.method: Any = program.method(claim.name)  # Any: the author's method
        self.normal = next(each for each in normal.claims if each.name == claim.name)
        names = [each.name for each in claim.function.parameters]
        values = product(*(enumerate_type(each.type) for each in claim.function.parameters))
        found = [tuple(zip(names, each, strict=True)) for each in values]
        self.bindings = list(zip(all_bindings(claim.function, program.classes), found, strict=True))

    def of_class(self, view: object, given: Iterable[object]) -> Answer:
        """Give what the author's method says, asked of an instance over a state."""
        try:
            return bool(self.method(view, *given))
        except Exception:  # noqa: BLE001  # whatever the author's code raises
            return RAISES


def _same_steps(
    where: Callable[[], str], expected: Sequence[Step], who: str, found: Iterable[Step]
) -> None:
    steps = list(found)
    if list(map(_said, expected)) == list(map(_said, steps)):
        return
    for one, other in zip(expected, steps, strict=False):
        if _said(one) != _said(other):
            message = f"out of\n{where()}\nthe class: {_shown(one)}\n{who}: {_shown(other)}"
            raise DisagreementError(message)
    longer, whose = (expected, "the class") if len(expected) > len(steps) else (steps, who)
    extra = _shown(longer[min(len(steps), len(expected))])
    message = f"out of\n{where()}\nonly {whose} has: {extra}"
    raise DisagreementError(message)


def _said(step: Step) -> tuple[object, ...]:
    """Give what must agree; of an error not its words, but the state that left a bound."""
    return (step.action, step.arguments, step.choices, step.state, step.error is None)


def _shown(step: Step) -> str:
    state = "no state" if step.state is None else ", ".join(map(format_value, step.state))
    choices = ", ".join(map(format_value, step.choices))
    error = "" if step.error is None else f" error: {step.error}"
    return f"{step.action}({_named(step.arguments)}) [{choices}] -> {state}{error}"


def _named(binding: Binding) -> str:
    return ", ".join(f"{name}={format_value(value)}" for name, value in binding)
