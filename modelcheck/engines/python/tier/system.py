"""The `TransitionSystem` of a spec on the Python tier, through which all other code uses it.

The searches, replay and conformance are written for a spec that has an IR with bodies and types.
This module adapts the tier to their three interfaces, and has no algorithm of its own.

- `PythonTierRuntime` answers what a `Program` would look up in the IR: methods, bindings and
  values.  `runner/spec_loading.py` gets it from `python_tier`.  It owns the `StepRunner`, and so
  the heap, without which the integers in a state mean nothing.
- `PythonTierSystem` is what `TransitionSystem(program)` returns for such a program.
- `HintedValues` says which values a parameter may take, by its annotation, so that arguments from a
  log can be tested without listing the domain.

For example, a search calls `successors(state)`, which asks the runner for the transitions, mostly
from its cache.  To replay a step of a counterexample, `find_transition` has the runner compute them
again without the cache, and picks the one whose arguments and choices have the trace's values.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import AbstractContextManager
from functools import cached_property, partial
from math import lcm, prod
from typing import Final, NoReturn

from modelcheck.bounds import first_violation, is_within_bounds
from modelcheck.engines.model import INIT_ACTION, Branch, BranchRun, Transition
from modelcheck.engines.python import transition_system
from modelcheck.engines.python.choice_enumeration import (
    ChoiceEnumerator,
    InstanceFactory,
    InternedState,
)
from modelcheck.engines.python.claims import BoundClaim, ClaimProvider
from modelcheck.engines.python.loaded_spec import ParameterValues, Program
from modelcheck.engines.python.parameter_domains import Arguments
from modelcheck.engines.python.parameter_values import TooManyValues
from modelcheck.engines.python.state_proxies import component_at
from modelcheck.engines.python.tier import claims
from modelcheck.engines.python.tier.memo.bindings import Binding, Callee
from modelcheck.engines.python.tier.runs import MethodRunner
from modelcheck.engines.python.tier.steps import StepRunner
from modelcheck.engines.python.transition_system import ActionPredicates
from modelcheck.engines.python.value_conversion import format_object, to_value
from modelcheck.ir.module import Claim, Module
from modelcheck.ir.values import Atom, Value, canonical_key
from modelcheck.lang import Component, Disabled, Spec
from modelcheck.lang.intrinsics import Failure, OutsideRunError
from modelcheck.lang.sorts import Sort
from modelcheck.limits import PAYING_ADVICE
from modelcheck.logs.events import matches
from modelcheck.results.slowdown import Cause, Effect, Slowdown
from modelcheck.semantics.interpreter.environment import PRESUMES_VALUES
from modelcheck.tier_runtime.control import MAX_ITERATIONS
from modelcheck.tier_runtime.description import ParameterDomain, SpecDescription
from modelcheck.tier_runtime.structure import PyObject

_MIN_SLOW_STATES: Final = 1000


def python_tier(description: SpecDescription, module: Module) -> PythonTierRuntime:
    """Return the one runtime of a spec, so that states mean the same to all its users."""
    cache = description.engine_cache
    if PythonTierRuntime not in cache:
        cache[PythonTierRuntime] = PythonTierRuntime(description, module)
    return cache[PythonTierRuntime]


class PythonTierRuntime(ClaimProvider, transition_system.SystemProvider):
    """Implements `Runtime`: what a `Program` without bodies and types needs instead."""

    def __init__(self, description: SpecDescription, module: Module) -> None:
        self.system_class = PythonTierSystem
        # Interning makes a stutter of a step that only changes which records are shared.
        may_merge_states = not (description.is_abstract or module.stutter_observers())
        if may_merge_states:
            may_presume = description.observations.may_presume_values
            description.control.presumes_values = may_presume and PRESUMES_VALUES.get()
        self.steps = StepRunner(description, module.actions, may_merge_states=may_merge_states)
        self.runner = runner = self.steps.runner
        runner.suits_paths = not description.is_abstract and _suits_paths(module)
        self._methods, self._module = description.methods, module
        guards = (
            (module.temporal, claims.guarded_formula),
            (module.fair, claims.guarded_predicate),
            (module.recoverable_claims(None), partial(claims.guarded_predicate, if_disabled=True)),
            (module.refinements, claims.guarded_mapping),
        )
        self._guarded: dict[str, Callable[..., PyObject]] = {
            declaration.name: guard(runner, self._methods[declaration.name])
            for declarations, guard in guards
            for declaration in declarations
        }
        self._bindings: dict[str, list[Arguments]] = {}
        self._search_scope = description.search_scope()

    def search_scope(self) -> AbstractContextManager[None]:
        return self._search_scope

    def method(self, name: str) -> Callable[..., PyObject]:
        """Return a temporal claim, fairness constraint or refinement mapping, with its checks."""
        return self._guarded[name]

    def slowdowns(self, states: int) -> tuple[Slowdown, ...]:
        """Return the slow modes so far, if a search of this many states is long enough to suffer.

        A shadow (`steps.py`) costs as much as a state, and a small model may have many.
        """
        runner = self.runner
        # With object graphs nothing is memoised, so no rewrite of these helps.
        if runner.instances.is_graph or states + self.steps.shadow_count < _MIN_SLOW_STATES:
            return ()
        slowdowns: list[Slowdown] = []
        for mode, span in runner.slow_modes.items():
            reason, fix = mode.value
            cause = Cause(reason.format_map(runner.slow_mode_names), fix, span)
            slowdowns.append(Slowdown(cause, (Effect.SLOW_MODE,)))
        return tuple(slowdowns)

    def bound_claim(self, claim: Claim) -> BoundClaim:
        return claims.PythonTierClaim(claim, self._methods[claim.name], self.runner)

    def bindings(self, name: str) -> list[Arguments] | None:
        """Return all bindings of a method, or `None` if it is an action with a guard's domain."""
        if name not in self._bindings:
            callee = Callee(self._methods[name], 0, self.runner.options)
            # A method for liveness may compute its domains, but not from the state.
            if callee.fixed is None and name not in self._guarded:
                return None
            bindings = callee.bindings(self.runner.instances.stateless_instance())
            for binding in bindings:
                if binding.error is not None:
                    raise self.runner.domain_error(callee, binding.error)
            self._bindings[name] = [binding.labels for binding in bindings]
        return self._bindings[name]

    def arguments(self, name: str, instance: PyObject, values: Sequence[Value]) -> Arguments:
        """Return the objects of `instance` that are the arguments with these values."""
        callee = Callee(self._methods[name], 0, self.runner.options)
        bindings = (binding.labels for binding in callee.bindings(instance))
        labels = next((binding for binding in bindings if _are_same(binding, values)), ())
        return callee.arguments(instance, labels)

    def parameter_values(self, name: str) -> Sequence[ParameterValues]:
        method, parameters = self._methods[name], self._module.action(name).function.parameters
        pairs = zip(parameters, method.domains, strict=True)
        return [
            HintedValues(parameter.name, method.path, domain, self.runner)
            for parameter, domain in pairs
        ]

    def binding_count(self, name: str) -> int:
        """Return the number of a method's bindings; a parameter that a guard bounds counts as 1."""
        domains = self._methods[name].domains
        if not all(domain.is_listed for domain in domains):
            return sys.maxsize
        return prod(len(domain.values) for domain in domains if not callable(domain.values))

    def plain_step(self, name: str) -> Callable[..., object]:
        """Return `@init` or an action as a function of any instance, with no checks or output."""
        method, control, output = self._methods[name], self.runner.control, self.runner.output

        def run(instance: PyObject, *arguments: PyObject) -> None:
            owner = component_at(instance, method.path)
            control.fuel, was_muted, output.is_muted = MAX_ITERATIONS, output.is_muted, True
            try:
                with self.runner.import_scope, output:
                    method.function(owner, *arguments)
            finally:
                output.is_muted = was_muted

        return run

    def chosen(self, options: Sequence[PyObject], value: Value) -> PyObject:
        """Return the option that a trace shows as `value`, or else the first."""
        labels, objects, _ = self.runner.options.ordered(options)
        pairs = zip(labels, objects, strict=True)
        return next((obj for label, obj in pairs if _are_same([label], [value])), objects[0])

    def value(self, obj: PyObject) -> Value:
        """Return an object as a trace shows it."""
        return self.runner.instances.value(obj)

    def step_weight(self) -> int:
        """Return how many ordinary steps in CPython one step of this spec is worth."""
        return self.runner.instances.step_weight()


def _suits_paths(module: Module) -> bool:
    """Return whether a search by paths would check an invariant, or else all that is claimed."""
    if any(claim.kind.is_state_invariant and not claim.over_steps for claim in module.claims):
        return True
    is_beyond_paths = (claim.over_steps or claim.kind.spans_states for claim in module.claims)
    return not (module.temporal or module.refinements or any(is_beyond_paths))


def _are_same(labels: Sequence[PyObject], values: Sequence[Value]) -> bool:
    """Compare with the values of a trace, telling `True` from `1`."""
    return len(labels) == len(values) and all(
        (own := to_value(label)) == value
        and (isinstance(value, Atom) or canonical_key(own) == canonical_key(value))
        for label, value in zip(labels, values, strict=True)
    )


class _ClaimContext(ChoiceEnumerator):
    """The context of a running claim.  It counts the calls that `claims.py` cannot memoise."""

    queries = 0
    """The number of calls whose result depends on more than the fields that the claim reads."""

    def before(self, state: PyObject) -> PyObject:
        if not isinstance(state, (Spec, Component)):
            message = "the argument of `old` must be `self`: write `old(self).field`"
            raise OutsideRunError(message)
        self.queries += 1
        return super().before(state)

    def happened(self, action: PyObject, first: tuple[PyObject, ...]) -> bool:
        self.queries += 1
        return super().happened(action, first)

    def possible(self, action: PyObject, first: tuple[PyObject, ...]) -> bool:
        self.queries += 1
        return super().possible(action, first)

    def choose(self, options: Sequence[PyObject]) -> NoReturn:
        message = "a claim cannot use oneof(...): use all(...) or any(...)"
        raise OutsideRunError(message)


class PythonTierSystem(transition_system.TransitionSystem):
    """Computes all transitions of a state at once, so enumerations may be interleaved.

    Raises: `SpecError`, from any method that runs spec code, if the spec must be rejected.
    """

    def __init__(self, program: Program, instances: InstanceFactory | None = None) -> None:  # pyright: ignore[reportInconsistentConstructor]
        runtime = program.runtime
        if not isinstance(runtime, PythonTierRuntime):
            raise TypeError(runtime)
        self.program, self._runner, self._steps = program, runtime.runner, runtime.steps
        self.instances = runtime.runner.instances
        self.predicates = ActionPredicates(program, self.instances)
        self.context = _ClaimContext(self.predicates)

    def initial_transitions(self) -> Iterator[Transition]:
        if (start := self.program.start) is not None:
            return iter([Transition(INIT_ACTION, (), (), self.instances.intern_values(start))])
        return iter(self._steps.transitions(None) or [transition_system.NO_INITIAL_TRANSITION])

    def successors(self, state: InternedState) -> Iterator[Transition]:
        transitions = self._steps.transitions(state)
        # Runs are not counted, since their number depends on what is memoised.
        if (budget := PAYING_ADVICE.get()) is not None:
            budget.charge_runs(len(transitions))
        return iter(transitions)

    def action_successors(self, index: int, state: InternedState) -> Iterator[Transition]:
        return (step for step in self._steps.transitions(state) if step.action == index)

    def branch_witnesses(self) -> Mapping[InternedState, AbstractSet[Branch]]:
        return self._runner.branches.witnesses

    def branch_runs(self, state: InternedState) -> list[BranchRun]:
        return self._steps.branch_runs(state)

    def is_same_state(self, first: InternedState, second: InternedState) -> bool:
        """Return whether two states are equal apart from their mirrors (see `comparison.py`)."""
        split = self._runner.instances.split_mirror
        return split(first)[0] == split(second)[0]

    def run_matching(
        self, index: int, patterns: Arguments, state: InternedState
    ) -> list[Transition]:
        """Return the transitions of the action `index` whose arguments match `patterns`."""

        def select(callee: Callee, instance: PyObject) -> list[Binding]:
            rows = self.binder.bindings(index, patterns, instance)
            bindings = [*map(callee.binding_of, rows)]
            if None not in bindings:
                return [*filter(None, bindings)]
            # The label of a mutable object depends on the other members of its collection.
            name = self.program.module.actions[index].name
            if (runtime := self.program.runtime) and runtime.binding_count(name) == sys.maxsize:
                why = f"`{name}` takes a mutable object, so its other parameters need domains too"
                return [Binding((), (), is_reusable=False, error=Failure(why))]
            return [
                binding
                for binding in callee.bindings(instance)
                if all(map(matches, patterns, binding.objects))
            ]

        return self._steps.selected_transitions(state, index, select)

    def find_transition(
        self,
        index: int,
        argument_values: tuple[Value, ...],
        choices: tuple[Value, ...],
        state: InternedState | None,
    ) -> Transition | None:
        if state is None and self.program.start is not None:
            return next(self.initial_transitions())
        matches = (
            transition
            for transition in self._steps.transitions(state, is_replay=True)
            if transition.action == index
            and _are_same(transition.arguments, argument_values)
            and _are_same(transition.choices[: len(choices)], choices)
        )
        return next(matches, None)


class HintedValues(ParameterValues):
    """A parameter of the method of the object at `path`, described by its hint."""

    def __init__(self, name: str, path: str, domain: ParameterDomain, runner: MethodRunner) -> None:
        self._name, self._path, self._domain, self._runner = name, path, domain, runner
        self._hint = hint = domain.hint
        self.has_guard_domain = callable(domain.values)
        self.scalars = hint.cls if issubclass(hint.cls, Sort) else None
        if (bounds := hint.integer_bounds) is not None and hint.literals is None:
            step = lcm(*(int(limit) for name, limit in hint.limits if name == "multiple_of"))
            self.scalars = range(bounds[0] + -bounds[0] % step, bounds[1] + 1, step)
        self.recognises = self._is_scalar

    def _is_scalar(self, value: PyObject) -> bool:
        if isinstance(self.scalars, range):
            return type(value) is int and value in self.scalars
        return type(value) is self.scalars

    def admit(self, value: PyObject, /) -> Sequence[PyObject]:
        value = self._hint.as_argument(value) if type(value) is tuple else value
        if self._is_listed and self.scalars is None:
            if equal := [member for member in self._listed if member == value]:
                return equal[:1]  # the domain's own object, such as `2` for `2.0`
            # Any other value may pass only if it is out of bounds, so that this is reported.
            if self.bound_violation(value) is None:
                return ()
        is_member = self.has_guard_domain and self.scalars is None
        if is_member and not is_within_bounds(value, self._hint.outermost):
            return ()
        admits = self._hint.matches_shape if self.has_guard_domain else self._hint.admits_argument
        return [value] if admits(value) else ()

    def bound_violation(self, value: PyObject, /) -> str | None:
        if self.has_guard_domain and self.scalars is None:
            return None
        return first_violation(value, self._hint, f"the argument {self._name}", format_object)

    def select(self, members: Iterable[PyObject], /) -> Sequence[PyObject]:
        return self._runner.options.ordered(members, self._hint).objects

    def candidates(
        self, pattern: object, instance: PyObject, earlier: Arguments, /
    ) -> Sequence[PyObject]:
        values = self._domain.values
        if not self._domain.is_listed:
            raise TooManyValues(self._name)
        if not callable(values):
            return self._listed
        self._runner.control.fuel = MAX_ITERATIONS
        owner = component_at(instance, self._path)
        try:
            return self.select(values(owner, *earlier))
        except Disabled:
            return ()

    def sort_key(self, value: PyObject, /) -> PyObject:
        return self._runner.control.key(value)

    @property
    def _is_listed(self) -> bool:
        return self._domain.is_listed and not self.has_guard_domain

    @cached_property
    def _listed(self) -> Sequence[PyObject]:
        values = self._domain.values
        return () if callable(values) else self._runner.options.ordered(values).objects
