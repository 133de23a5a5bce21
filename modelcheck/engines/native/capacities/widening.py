"""Detect values that exceed the capacities of a layout, and widen the layout for them.

Any capacities are sound, because compiled code treats them as bounds, and bails out before a value
exceeds one.  The Python engine then runs the declared spec.  If a value does not fit, the layout
widens before any successor of that state is stored, and the state's steps are counted afresh.

Re-encoding is injective and commutes with permutations, so distinct orbits stay distinct.  Each
state keeps its id, parent and level.  It is canonicalised again, because the representative depends
on the layout.  A parameter with a domain gets the bounds of the domain's members, so no binding is
lost.

Tests: `tests/differential/engines/test_widening.py` starts generated specs with the least
capacities.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from copy import deepcopy
from dataclasses import replace
from functools import cache, lru_cache, partial
from itertools import cycle, islice
from random import Random
from typing import Final

from modelcheck.engines.model import target_states
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.packing import CapacityOverflow, Packer
from modelcheck.engines.native.capacities import bounded_module
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.claim_evaluator import ClaimEvaluator
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.refinement import MappingError, RefinementChecker
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.host.work_budget import run_within_budget
from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.graph_search import random_walk
from modelcheck.ir.module import Field, Module, Typed
from modelcheck.ir.stmt import Assign, FieldPlace, Function, KeyPlace, Place
from modelcheck.ir.traversal import transitive_callees, walk
from modelcheck.ir.types import IntType, ListType, MapType, RecordType, SetType, Type, UnionType
from modelcheck.ir.values import Value
from modelcheck.passes.range_analysis import infer_bounds, infer_local_bounds
from modelcheck.semantics.interpreter.domains import bounds_violation
from modelcheck.semantics.interpreter.environment import Env
from modelcheck.semantics.interpreter.evaluation import execute
from modelcheck.semantics.interpreter.transition_system import (
    action_successors,
    enumerate_choices,
    named_fields,
)
from modelcheck.semantics.trace import State

_MAX_ELEMENTS: Final = 1 << 12
"""A few copies of a larger collection would fill the arena of compiled code."""

_MAX_INTERPRETED: Final = 30_000
"""The work (see `Env.charge`) of searching one method for intermediate values that do not fit."""
_STATES_PER_BUDGET: Final = 32
"""So many states on the slow path earn the interpreter a further budget."""
_MAX_WALK_WORK: Final = 3_000_000
"""The walks end after so many calls and iterations, even in the middle of a method."""
_STEPS: Final = 240
"""The steps of all walks together; they take a small part of the time of a compilation."""
_MAX_BACKTRACKS: Final = 10_000
"""The walks also end after this many choices: a guard may reject thousands for each outcome."""
_WALK_LENGTH: Final = 48
_MAX_OPTIONS: Final = 32
"""A walk chooses among this many initial states, and outcomes of an action."""
_EXPLOSIVE_INT: Final = 1 << 32
_EXPLOSIVE_SIZE: Final = 64
"""A walk ends at such values: repeated squaring or doubling would exhaust memory."""
_MAX_INFERRED: Final = 1 << 10
"""A larger inferred bound is probably far from the reachable values."""


class LayoutOverflow(Exception):  # control flow, not an error
    """Values that are within their declared bounds do not fit the layout."""

    def __init__(self, values: Sequence[bounded_module.FieldValue]) -> None:
        super().__init__(values)
        self.values = values


class _OutOfWork(Exception):  # control flow, not an error
    """A sample has used up its budget."""


class Capacities:
    """The layout of a spec as a search widens it; `module` is the form to compile.

    It depends only on the arguments of its constructor and of `widen`.
    """

    def __init__(
        self,
        program: Program,
        max_depth: int | None = None,
        estimate: bounded_module.Extents | None = None,
    ) -> None:
        """Estimate the first capacities, for the states up to `max_depth`, unless that is done."""
        self._program, self._extents = program, deepcopy(estimate) or bounded_module.Extents()
        if estimate is None and not bounded_module.has_fixed_layout(program.module):
            add_assigned_bounds(program.module, self._extents)
            sample_walks(TransitionSystem(program), self._extents, max_depth=max_depth)
        self.module: Typed = bounded_module.with_capacities(program.module, self._extents)

    @property
    def extents(self) -> bounded_module.Extents:
        """A copy of the extents that `module` has room for."""
        return deepcopy(self._extents)

    def restore(self, extents: bounded_module.Extents) -> None:
        """Continue from the `extents` of an earlier search of the same program."""
        self._extents = deepcopy(extents)
        self.module = bounded_module.with_capacities(self._program.module, self._extents)

    def widen(self, overflow: LayoutOverflow, states: Sequence[State] = ()) -> None:
        """Make room for the values that did not fit, for `states`, and for what may follow them.

        Raises: `Unsupported` if no layout holds the values.
        """
        for field, value in overflow.values:
            excess = _describe_excess(bounded_module.extents_of([(field, value)]))
            if excess is not None:
                message = f"`{field.name}` holds {excess}"
                hint = "limit it with a `@constraint` or smaller parameters"
                raise Unsupported(message, hint, field.span)
        self._extents.add_values(overflow.values)
        if states:
            system = TransitionSystem(self._program)
            starts = [system.instances.intern_values(state) for state in states]
            sample_walks(system, self._extents, starts)
        self.module = bounded_module.with_capacities(self._program.module, self._extents)


def _describe_excess(extents: bounded_module.Extents) -> str | None:
    if extents.exceeds(bounded_module.MAX_MAGNITUDE):
        return f"an integer of more than {bounded_module.MAX_MAGNITUDE.bit_length()} bits"
    if extents.exceeds(bounded_module.MAX_MAGNITUDE, _MAX_ELEMENTS):
        return f"a collection of more than {_MAX_ELEMENTS:,} elements"
    return None


def _exceeds_bounds(declared: Field, compiled: Field, value: Value, packer: Packer) -> bool:
    """Return whether a value is within the declared bounds but not within the compiled ones."""
    return (
        not is_bounded(declared.type)
        and not packer.is_within_bounds(value, compiled.type)
        and bounds_violation(value, declared.type, "") is None
    )


def require_capacity(
    compiled: Module, values: Iterable[bounded_module.FieldValue], packer: Packer | None = None
) -> None:
    """Check that the fields of `compiled` can store the values.  Raises: `LayoutOverflow`."""
    packer = packer or Packer()
    fields = {field.name: field for field in compiled.fields}
    if excess := [
        value for value in values if not _fits(value[0], fields[value[0].name], value[1], packer)
    ]:
        raise LayoutOverflow(excess)


def _fits(declared: Field, compiled: Field, value: Value, packer: Packer) -> bool:
    if _exceeds_bounds(declared, compiled, value, packer):
        return False
    try:
        packer.pack_field(value, compiled)
    except CapacityOverflow:
        return False
    return True


class IntermediateValues:
    """Samples the values that steps assign before they end, in the states of one search.

    Compiled code bails out at such a value even if it is overwritten or the step is disabled.  The
    IR interpreter runs the steps, because CPython shows only their results.  It is far slower, so
    each method has a budget.  A value that it misses leaves its step on the slow path.

    With `skips_states`, once one budget is spent in all, ever fewer states get ever larger budgets.
    The answers then depend on the order of the calls, which shards and hunts do not fix.
    """

    def __init__(self, *, skips_states: bool = False, has_budget: bool = True) -> None:
        self._skips_states, self._has_budget = skips_states, has_budget
        self._states = self._work = self._max_work = 0

    def require_capacity(self, declared: Module, compiled: Module, state: State | None) -> None:
        """Check the steps from `state`, or `@init`.  Raises: `LayoutOverflow`."""
        if all(is_bounded(field.type) for field in declared.fields):
            return
        if self._skips_states:
            self._states += 1
            is_power_of_two = self._states.bit_count() == 1
            if self._work > _MAX_INTERPRETED and not is_power_of_two:
                return
        fields = zip(declared.fields, compiled.fields, strict=True)
        pairs = {one.name: (one, other) for one, other in fields}
        packer = Packer()
        excess = [
            (pairs[name][0], value)
            for name, value in dict.fromkeys(self._assignments(declared, state))
            if _exceeds_bounds(*pairs[name], value, packer)
        ]
        if excess:
            raise LayoutOverflow(excess)

    def _assignments(self, module: Module, state: State | None) -> list[tuple[str, Value]]:
        log: list[tuple[str, Value]] = []

        def run(function: Function, start: Env) -> Env:
            self._charge(1)
            return execute(function.body, replace(start, assignments=log, charge=self._charge))[0]

        if state is None:
            self._exhaust(
                enumerate_choices(module, None, (), Env({}, {}), partial(run, module.init))
            )
            return log
        fields, is_complete = named_fields(module, state), True
        for action in sorted(module.actions, key=lambda action: action.timeout):
            if action.timeout and not is_complete:
                break  # Its guard would run the other actions without a budget.
            parameters, body = action.function.parameters, partial(run, action.function)
            steps = action_successors(module, action.name, parameters, fields, body)
            is_complete &= self._exhaust(steps)
        return log

    def _exhaust(self, steps: Iterable[object]) -> bool:
        """Run the steps of one method; return whether its budget was enough."""
        self._max_work = self._work + _MAX_INTERPRETED * (1 + self._states // _STATES_PER_BUDGET)
        with suppress(_OutOfWork):
            list(steps)
            return True
        return False

    def _charge(self, work: int) -> None:
        self._work += work
        if self._has_budget and self._work > self._max_work:
            raise _OutOfWork


# --- Estimate the values that fields take, from seeded random walks and from range analysis.
#
# An estimate that is too low costs a recompilation, and one that is too high costs memory.  Neither
# affects a result.


def sample_walks(
    system: TransitionSystem,
    extents: bounded_module.Extents,
    starts: Sequence[InternedState] = (),
    max_depth: int | None = None,
) -> None:
    """Add the values on random walks within the constraints, from `starts` or initial states.

    Like a search, this runs an action of the class at most once in a state.  `system` must not be
    used again.
    """
    claims, random = ClaimEvaluator(system, None), Random(0)  # noqa: S311  # not for security
    length = _WALK_LENGTH if max_depth is None else min(_WALK_LENGTH, max_depth)
    seen: set[tuple[int, int]] = set()
    failing: set[int] = set()
    excludes = cache(claims.excludes_step_or_state)
    # The interpreter is too slow to run all bindings for the sake of one.
    is_sampled = system.program.is_interpreted
    successors = (
        partial(system.random_successors, random=random) if is_sampled else system.action_successors
    )

    @lru_cache(0 if is_sampled else None)
    def targets_of(action: int, state: InternedState) -> list[InternedState]:
        """Return some successors other than `state`."""
        if action in failing:
            return []
        outcomes = [*islice(successors(action, state), _MAX_OPTIONS)]
        targets = target_states(outcomes)
        if outcomes and not targets:
            failing.add(action)  # It is skipped from now on: an endless loop is slow to stop.
        return [target for target in targets if target != state]

    @cache
    def observe(state: InternedState) -> bool:
        """Record a state; return whether the walk may go on."""
        fields, value = system.program.module.fields, system.instances.field_value
        new = [entry for entry in enumerate(state) if entry not in seen]
        values = [
            (fields[n], value(n, id_)) for n, id_ in new if bounded_module.needs_capacity(fields[n])
        ]
        measured = bounded_module.extents_of(values)
        extents.merge(measured)
        for checker in claims.refinements:
            extents.add_values(image_values(checker, state))
        if measured.exceeds(_EXPLOSIVE_INT, _EXPLOSIVE_SIZE):
            return False
        seen.update(new)
        return True

    def take_walks(starts: Sequence[InternedState]) -> None:
        if not starts:
            starts = []
            for transition in islice(system.initial_transitions(), _MAX_OPTIONS):
                # Record each at once, since the work may run out before the next.
                starts += [start for start in target_states([transition]) if observe(start)]
        live = [start for start in starts if observe(start) and not excludes(None, start)]
        actions = [partial(targets_of, i) for i in range(len(system.program.module.actions))]
        steps = 0
        for start in cycle(random.sample(live, len(live))):
            walk = islice(random_walk(start, actions, random), 1 + length)
            state = next(walk)
            for _ in range(max(1, length)):
                if steps == _STEPS or system.context.backtracks > _MAX_BACKTRACKS:
                    return
                steps += 1
                after = next(walk, None)
                if after is None or not observe(after) or excludes(state, after):
                    break
                state = after

    with use_context(system.context):
        run_within_budget(partial(take_walks, starts), _MAX_WALK_WORK)


def image_values(
    checker: RefinementChecker, state: InternedState
) -> list[bounded_module.FieldValue]:
    """Return the fields of the abstract state that a state maps to, unless the mapping fails."""
    image, abstract = checker.abstract_state(state), checker.abstract
    if isinstance(image, MappingError):
        return []
    pairs = zip(abstract.program.module.fields, abstract.instances.to_values(image), strict=True)
    return [pair for pair in pairs if bounded_module.needs_capacity(pair[0])]


def add_assigned_bounds(module: Module, extents: bounded_module.Extents) -> None:
    """Add the bounds that range analysis finds for integers that are assigned to fields.

    This covers constants in branches that a walk is unlikely to take.
    """
    declared = {field.name: field.type for field in module.fields}
    steps = [*module.transition_functions()]
    for function in (*steps, *transitive_callees(steps)):
        assignments = [n for n in walk(*function.body) if isinstance(n, Assign)]
        targets = [
            (assign, at) for assign in assignments if (at := _resolve(assign.place, declared))
        ]
        if targets:
            env = infer_local_bounds(function, {p.name: p.type for p in function.parameters})
            for assignment, (place, type_) in targets:
                for at, bound in _int_bounds(infer_bounds(assignment.value, env), type_, place):
                    extents.add_number(at, bound)


def _resolve(place: Place, declared: dict[str, Type]) -> tuple[str, Type] | None:
    """Return the place and declared type of an assignment's target in the state."""
    if isinstance(place, FieldPlace):
        return place.name, declared[place.name]
    match _resolve(place.base, declared) if isinstance(place, KeyPlace) else None:
        case base, MapType(value=value):
            return f"{base}/value", value
        case base, ListType(element=element):
            return f"{base}/element", element
        case _:
            return None


def _int_bounds(inferred: Type, declared: Type, place: str) -> Iterator[tuple[str, int]]:
    match [inferred, declared]:
        case IntType(low=int() as low, high=int() as high), IntType(low=None, high=None):
            if low == high or max(-low, high) <= _MAX_INFERRED:
                yield from ((place, low), (place, high))
        case UnionType(options=options), _:
            for option in options:
                yield from _int_bounds(option, declared, place)
        case _, UnionType(options=options):
            for index, option in enumerate(options):
                yield from _int_bounds(inferred, option, f"{place}/{index}")
        case RecordType() as one, RecordType() as other if one.name == other.name:
            for (name, part), (_, target) in zip(one.fields, other.fields, strict=True):
                yield from _int_bounds(
                    part, target, bounded_module.record_place(place, other, name)
                )
        case ListType(element=element), ListType(element=target):
            yield from _int_bounds(element, target, f"{place}/element")
        case SetType(element=element), SetType(element=target):
            yield from _int_bounds(element, target, f"{place}/key")
        case _:
            return
