"""Compare three semantics of a spec: the Python class, the typed IR and the normal form.

The typed IR is also run with its guards hoisted, as it is compiled. CPython is the reference; the
others must agree with it on every step (action, arguments, choices, successor, whether it fails)
and every claim.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import product
from typing import Any, TypeAlias

from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.parameter_domains import all_bindings
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Module, NormalClaim, NormalModule, Typed
from modelcheck.ir.tuple_values import with_plain_strings
from modelcheck.ir.values import format_value
from modelcheck.passes.guard_hoisting import hoist_guards
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.interpreter import evaluation
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.semantics.interpreter.environment import ActionDisabled, EvaluationError
from modelcheck.semantics.interpreter.transition_system import (
    claim_env,
    claim_holds,
    initial_states,
    normal_initial_states,
    normal_successors,
    successors,
)
from modelcheck.semantics.trace import Binding, State, Step
from support.nearby_states import (
    ExpandedState,
    LazyStateSpace,
    diverse_sample,
    restrict_to_actions,
    variant_diff,
)

ClaimValue: TypeAlias = bool | str
"""A claim's truth value, or `RAISES`."""

RAISES = "raises"


class DisagreementError(AssertionError):
    """Two semantics disagree."""


@dataclass(frozen=True)
class ComparisonStats:
    """Statistics of a comparison."""

    states: int
    complete: bool
    steps: int
    errors: int
    truths: frozenset[tuple[str, ClaimValue]]
    """The (claim, value) pairs that were observed."""


class SemanticsComparison:
    """Runs a spec under all three semantics.

    For a variant, only the actions and claims that differ from `base` are compared.
    """

    def __init__(self, spec: LazyStateSpace, base: Module | None = None) -> None:
        self.module = spec.module if base is None else variant_diff(spec.module, base)
        self.normal: NormalModule = normalise(self.module)
        self._hoisted = _with_hoisted_guards(self.module)
        self._spec = spec
        self._program = spec.program
        self._system = spec.system
        self._claims = [_BoundClaim(each, spec.program, self.normal) for each in self.module.claims]
        self.truths: set[tuple[str, ClaimValue]] = set()

    def compare_states(
        self, limit: int | None = None, pool_size: int | None = None
    ) -> ComparisonStats:
        """Compare up to `limit` reachable states, in BFS order.

        With `pool_size`, they are a diverse sample of that many states.
        Raises: `DisagreementError` at the first difference.
        """
        self._compare_assumptions()
        self._compare_initial_states()
        states = restrict_to_actions(self.module, self._spec.first_states(pool_size or limit))
        chosen = states if limit is None else diverse_sample(states, limit)
        for each in chosen:
            self._compare_state(each)
        steps = [step for each in chosen for step in each.steps]
        errors = sum(each.state is None or each.error is not None for each in steps)
        is_all = self._spec.is_exhaustive(chosen)
        return ComparisonStats(len(chosen), is_all, len(steps), errors, frozenset(self.truths))

    def _compare_initial_states(self) -> None:
        steps = self._spec.initial

        def where() -> str:
            return "  @init"

        _assert_same_steps(where, steps, "the IR", initial_states(self.module))
        _assert_same_steps(where, steps, "the normal form", normal_initial_states(self.normal))
        if self._hoisted is not None:
            _assert_same_steps(
                where, steps, "the IR with hoisted guards", initial_states(self._hoisted)
            )

    def _compare_state(self, reached: ExpandedState) -> None:
        state, steps = reached.state, reached.steps

        def where() -> str:
            return self.format_state(state)

        _assert_same_steps(where, steps, "the IR", successors(self.module, state))
        _assert_same_steps(where, steps, "the normal form", normal_successors(self.normal, state))
        if self._hoisted is not None:
            _assert_same_steps(
                where, steps, "the IR with hoisted guards", successors(self._hoisted, state)
            )
        self._compare_claims(state, reached.packed, reached.after)

    def _compare_assumptions(self) -> None:
        for bound in self._claims:
            if bound.claim.kind is ClaimKind.ASSUME:
                self._compare_claim(bound, object.__new__(self._program.spec_class), (), None)

    def _compare_claims(
        self, state: State, packed: InternedState, after: dict[State, InternedState]
    ) -> None:
        """Compare state claims in `state`, and step claims on the step to each successor."""
        system = self._system
        view = system.instances.instance_over(packed)
        over_steps = [each for each in self._claims if each.claim.over_steps]
        with use_context(system.context):
            for bound in self._claims:
                if not bound.claim.over_steps and bound.claim.kind is not ClaimKind.ASSUME:
                    self._compare_claim(bound, view, state, None)
            for other, number in after.items() if over_steps else ():
                system.context.previous = view
                later = system.instances.instance_over(number)
                for bound in over_steps:
                    self._compare_claim(bound, later, other, state)
                system.context.previous = None

    def _compare_claim(
        self, bound: _BoundClaim, view: object, state: State, old: State | None
    ) -> None:
        claim = bound.claim
        for arguments, binding in bound.bindings:
            expected = bound.evaluate_in_python(view, arguments)
            self.truths.add((claim.name, expected))
            values = {
                "the IR": self._evaluate_in_ir(bound, binding, state, old),
                "the normal form": self._evaluate_in_normal_form(bound, binding, state, old),
            }
            for semantics, answer in values.items():
                if answer != expected or type(answer) is not type(expected):
                    message = (
                        f"{claim.name}({_format_binding(binding)}) in\n{self.format_state(state)}\n"
                        f"CPython says {expected}, {semantics} says {answer}"
                    )
                    raise DisagreementError(message)

    def _evaluate_in_ir(
        self, bound: _BoundClaim, binding: Binding, state: State, old: State | None
    ) -> ClaimValue:
        try:
            return claim_holds(self.module, bound.claim, binding, state, old)
        except (EvaluationError, ActionDisabled):
            return RAISES

    def _evaluate_in_normal_form(
        self, bound: _BoundClaim, binding: Binding, state: State, old: State | None
    ) -> ClaimValue:
        try:
            return normal_claim_holds(self.normal, bound.normal, binding, state, old)
        except (EvaluationError, ActionDisabled):
            return RAISES

    def format_state(self, state: State) -> str:
        pairs = zip(self.module.fields, state, strict=bool(state))
        return "\n".join(f"  {each.name} = {format_value(value)}" for each, value in pairs)


def _with_hoisted_guards(module: Typed) -> Typed | None:
    """Return the module with its guards hoisted, or `None` if that changes nothing."""
    bodies = [module.init, *(each.function for each in module.actions)]
    init, *others = map(hoist_guards, bodies)
    if [init, *others] == bodies:
        return None
    pairs = zip(module.actions, others, strict=True)
    actions = tuple(replace(action, function=body) for action, body in pairs)
    return Typed(replace(module, init=init, actions=actions))


class _BoundClaim:
    """A claim with all its argument bindings, as Python objects and as IR values."""

    def __init__(self, claim: Claim, program: Program, normal: NormalModule) -> None:
        self.claim = claim
        self.method: Any = program.method(claim.name)  # Any: the user's method
        self.normal = next(each for each in normal.claims if each.name == claim.name)
        names = [each.name for each in claim.function.parameters]
        values = product(*(enumerate_type(each.type) for each in claim.function.parameters))
        ir_bindings = [tuple(zip(names, each, strict=True)) for each in values]
        self.bindings = list(
            zip(all_bindings(claim.function, program.classes), ir_bindings, strict=True)
        )

    def evaluate_in_python(self, view: object, arguments: Iterable[object]) -> ClaimValue:
        try:
            return bool(self.method(view, *arguments))
        except Exception:  # noqa: BLE001  # user code may raise anything
            return RAISES


def _assert_same_steps(
    where: Callable[[], str], expected: Sequence[Step], semantics: str, actual: Iterable[Step]
) -> None:
    steps = list(actual)
    if list(map(_step_key, expected)) == list(map(_step_key, steps)):
        return
    for expected_step, actual_step in zip(expected, steps, strict=False):
        if _step_key(expected_step) != _step_key(actual_step):
            message = (
                f"from state\n{where()}\nCPython: "
                f"{_format_step(expected_step)}\n{semantics}: {_format_step(actual_step)}"
            )
            raise DisagreementError(message)
    longer, whose = (expected, "CPython") if len(expected) > len(steps) else (steps, semantics)
    extra = _format_step(longer[min(len(steps), len(expected))])
    message = f"from state\n{where()}\nonly {whose} has: {extra}"
    raise DisagreementError(message)


def _step_key(step: Step) -> tuple[object, ...]:
    """Return what must agree: whether the step fails, but not the error message."""
    choices = with_plain_strings(step.choices)  # CPython has no type for a choice
    return (step.action, step.arguments, choices, step.state, step.error is None)


def _format_step(step: Step) -> str:
    state = "no state" if step.state is None else ", ".join(map(format_value, step.state))
    choices = ", ".join(map(format_value, step.choices))
    error = "" if step.error is None else f" error: {step.error}"
    return f"{step.action}({_format_binding(step.arguments)}) [{choices}] -> {state}{error}"


def _format_binding(binding: Binding) -> str:
    return ", ".join(f"{name}={format_value(value)}" for name, value in binding)


def normal_claim_holds(
    normal: NormalModule,
    claim: NormalClaim,
    binding: Binding,
    state: State,
    old: State | None = None,
) -> bool:
    """Return whether `claim` holds in `state`, like `claim_holds`."""
    return evaluation.evaluate_bool(claim.condition, claim_env(normal.module, binding, state, old))
