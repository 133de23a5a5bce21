"""The `Model` of a spec: its class run by CPython, described by its IR, and keys of its orbits."""

from __future__ import annotations

from collections import Counter
from collections.abc import Generator, Hashable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cached_property
from typing import Final, assert_never, cast

from modelcheck.engines.claim_hits import ClaimInfo
from modelcheck.engines.model import INIT_ACTION, ActionInfo, Model, Signature, Transition
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.engines.symmetry_group import (
    SortPartition,
    permute_state,
    symmetric_sorts,
    symmetry_group,
)
from modelcheck.ir.module import Module
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value
from modelcheck.lang.order import class_of
from modelcheck.results.verdict import AssumptionResult
from modelcheck.semantics.trace import State, Step
from modelcheck.tier_runtime.structure import PyObject

_MAX_SORT_SIZE: Final = 256
"""Detecting the group takes time quadratic in the size of a sort."""

_Colours = Counter[tuple[str, int]]


def module_signature(module: Module) -> Signature:
    """Return the fields, actions, safety claims and covers of a module."""
    actions = (
        ActionInfo(
            action.name,
            tuple(parameter.name for parameter in action.function.parameters),
            action.fault,
        )
        for action in module.actions
    )
    searched = (claim for claim in module.claims if not claim.kind.spans_states)
    claims = (ClaimInfo(claim.name, claim.kind) for claim in (*searched, *module.refinements))
    return Signature(tuple(field.name for field in module.fields), tuple(actions), tuple(claims))


def spec_model(program: Program) -> SpecModel:
    """Return the model of `program`, on a new transition system."""
    return SpecModel(TransitionSystem(program))


class SpecModel(Model):
    """Adapts a `TransitionSystem` to `Model`; both have the same states and transitions."""

    def __init__(self, system: TransitionSystem) -> None:
        self.system = system
        self._signature = module_signature(system.program.module)

    @property
    def signature(self) -> Signature:
        return self._signature

    def initial_transitions(self) -> Iterator[Transition]:
        return self.system.initial_transitions()

    def successors(self, state: InternedState, /) -> Iterator[Transition]:
        """Yield the transitions ordered by action, arguments and choices."""
        return self.system.successors(state)

    def claims(self, names: frozenset[str] | None, /) -> ClaimEvaluator:
        return ClaimEvaluator(self.system, names)

    def to_step(self, transition: Transition, /) -> Step:
        return self.system.to_step(transition)

    @contextmanager
    def activate(self) -> Generator[None]:
        """Route `oneof`, `old` and the like to this model."""
        with self.system.program.search_scope(), use_context(self.system.context):
            yield

    def fresh_copy(self) -> SpecModel:
        """Return a model of the same program with empty intern tables."""
        return spec_model(self.system.program)

    def action_successors(self, action: int, state: InternedState, /) -> Iterator[Transition]:
        return self.system.action_successors(action, state)

    def matching_successors(
        self, action: int, arguments: tuple[object, ...], state: InternedState, /
    ) -> Iterator[Transition]:
        """Run the action with the known arguments; bind the others from its guards."""
        return self.system.matching_successors(action, arguments, state)

    def view(self, state: InternedState, /) -> object:
        """Return an instance of the spec."""
        return self.system.instances.instance_over(state)

    @cached_property
    def symmetric_elements(self) -> frozenset[object]:
        """The elements of the sorts that have symmetries."""
        return frozenset(element for sort in self._symmetric_sorts.values() for element in sort)

    def orbit_key(self, state: InternedState, free: frozenset[object], /) -> Hashable:
        """Return the state's values, with the free elements sorted by where they occur."""
        indexes = {
            name: frozenset(index for index, element in enumerate(sort) if element in free)
            for name, sort in self._symmetric_sorts.items()
        }
        return orbit_key(self.system.instances.to_values(state), self._partitions, indexes)

    @cached_property
    def _partitions(self) -> tuple[SortPartition, ...]:
        return _small_partitions(self.system.program.module)

    @cached_property
    def _symmetric_sorts(self) -> dict[str, Iterable[object]]:
        classes = cast("Mapping[str, Iterable[object]]", self.system.program.classes)
        return {partition.sort.name: classes[partition.sort.name] for partition in self._partitions}

    def find_transition(
        self,
        action: int,
        arguments: tuple[Value, ...],
        choices: tuple[Value, ...],
        state: InternedState | None,
        /,
    ) -> Transition | None:
        """Run the action once, with its choices forced."""
        return self.system.find_transition(action, arguments, choices, state)

    def actor(self, transition: Transition, /) -> object:
        """Return the argument that the action's `by` names, or else its fixed actor."""
        index, arguments = transition.action, transition.arguments
        if index == INIT_ACTION:
            return None
        action = self.system.program.module.actions[index]
        if action.by is None:
            return action.actor
        if self.system.program.runtime is not None:
            return action.acting_value(
                self.system.to_binding(action.function.parameters, arguments)
            )
        parameter, *fields = action.by.split(".")
        position = self._signature.actions[index].parameters.index(parameter)
        if position >= len(arguments):  # the parameter's domain raised
            return None
        actor: PyObject = arguments[position]
        for name in fields:
            actor = actor.get(name) if class_of(actor) is dict else getattr(actor, name)
        return actor if isinstance(actor, Hashable) else to_value(actor)

    def check_assumptions(self) -> tuple[AssumptionResult, ...]:
        return check_assumptions(self.system.program)


# --- Inexact canonicalisation in Python, by one round of colour refinement.
#
# Elements are sorted by the places in which they occur, with ties broken by index.  The key is a
# permuted state, so equal keys prove two states symmetric; symmetric states can have different
# keys.


def _small_partitions(module: Module) -> tuple[SortPartition, ...]:
    """Return the classes of interchangeable elements; none if the spec has a large sort."""
    if not module.has_bodies:
        return ()
    if any(sort.size > _MAX_SORT_SIZE for sort in symmetric_sorts(module)):
        return ()
    return symmetry_group(module).sorts


def orbit_key(
    state: State, partitions: Sequence[SortPartition], free: Mapping[str, frozenset[int]]
) -> State:
    """Return an image of `state` under a symmetry that moves only the `free` indexes of sorts."""
    colouring = _Colouring(free)
    _, colours = colouring.of_items(enumerate(state))
    renaming: dict[str, tuple[int, ...]] = {}
    for partition in partitions:
        name = partition.sort.name
        images = list(range(partition.sort.size))
        for members in partition.classes:
            movable = [member for member in members if member in free[name]]
            ranked = sorted((colours[name, member], member) for member in movable)
            for image, (_, element) in zip(movable, ranked, strict=True):
                images[element] = image
        renaming[name] = tuple(images)
    return permute_state(state, renaming)


class _Colouring:
    """Hashes a value without the identities of free elements, and each element by its places."""

    def __init__(self, free: Mapping[str, frozenset[int]]) -> None:
        self._free = free

    def of_value(self, value: Value) -> tuple[int, Mapping[tuple[str, int], int]]:
        match value:
            case Atom(type_name=name, index=index):
                if index in self._free.get(name, ()):
                    return hash(name), {(name, index): 1}
                return hash((name, index)), {}
            case None | bool() | int() | str():
                return hash(value), {}
            case Record(type_name=name, values=values):
                return self.of_items(enumerate((name, *values)))
            case tuple():
                return self.of_items(enumerate(value))
            case frozenset():
                return self.of_items((0, member) for member in value)
            case MapValue(items=pairs) | BagValue(counts=pairs):
                return self.of_items((0, pair) for pair in pairs)
            case _:
                assert_never(value)

    def of_items(self, items: Iterable[tuple[int, Value]]) -> tuple[int, _Colours]:
        shape, colours = 0, _Colours()
        for label, item in items:
            inner_shape, inner_colours = self.of_value(item)
            shape += hash((label, inner_shape))
            for element, colour in inner_colours.items():
                colours[element] += hash((label, inner_shape, colour))
        return shape, colours
