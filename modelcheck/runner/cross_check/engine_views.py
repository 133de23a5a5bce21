"""The engines as the cross-check sees them: adapters to `crosscheck.interface`."""

from __future__ import annotations

import builtins
import ctypes
from ast import literal_eval
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Set as AbstractSet
from enum import Enum
from functools import cache, cached_property, lru_cache, partial
from itertools import islice
from math import prod
from random import Random
from typing import TYPE_CHECKING, Final, NamedTuple, cast

from modelcheck.crosscheck import values as plain
from modelcheck.crosscheck.instance import Move, Pick, Undecidable
from modelcheck.crosscheck.interface import EngineStep, Witness
from modelcheck.engines.model import INIT_ACTION, StepError
from modelcheck.engines.native.abi.packing import CapacityOverflow, unpack_state
from modelcheck.engines.native.capacities.widening import LayoutOverflow
from modelcheck.engines.python.claims import BoundClaim, bound_claims
from modelcheck.engines.python.parameter_domains import claim_bindings, enumerate_objects
from modelcheck.engines.python.refinement import RefinementChecker
from modelcheck.engines.python.value_conversion import Labelled, to_declared_value, to_value
from modelcheck.engines.symmetry_group import permute_value
from modelcheck.ir import values
from modelcheck.ir.claims import SEARCHED_KINDS, ClaimKind
from modelcheck.lang.processes import ALL_ENDED
from modelcheck.lang.sorts import Sort
from modelcheck.passes.shift_normalisation import shift_fields
from modelcheck.results.verdict import Reason, Result
from modelcheck.runner.drivers.searched import UnpackableStateError
from modelcheck.semantics.shifts import shift_value

if TYPE_CHECKING:
    from collections.abc import (
        Callable,
        Collection,
        Hashable,
        Iterable,
        Iterator,
        Mapping,
        Sequence,
    )

    from modelcheck.crosscheck.interface import Hits, Key, Packed, Renaming
    from modelcheck.engines.model import Branch, Transition
    from modelcheck.engines.native.abi.claim_bits import CheckedItem
    from modelcheck.engines.python.choice_enumeration import InternedState
    from modelcheck.ir.types import Type
    from modelcheck.ir.values import Value
    from modelcheck.runner.drivers.searched import NativeSample, Searched, Visited
    from modelcheck.semantics.trace import State

_MAX_CLAIM_BINDINGS: Final = 4096
"""The Python engine does not evaluate a claim with more."""
_CACHED_STATES: Final = 256
_CACHED_KEYS: Final = 4096
_PATH_TRIES: Final = 1000
"""The states of a level that are tried, in search of one within the constraints."""

_BAILOUT: Final = -2
"""The result of `expand` for a state that the Python engine must expand."""


class _Opaque(Exception):
    pass


def to_plain(value: Value, classes: Mapping[str, type]) -> plain.Plain:
    """Return what the cross-check reads off the object of a value, given the user's classes."""

    def is_named(name: str, base: type) -> bool:
        cls = classes.get(name) or getattr(builtins, name, None)
        return isinstance(cls, type) and issubclass(cls, base)

    def convert_record(name: str, keys: tuple[str, ...], parts: tuple[Value, ...]) -> plain.Plain:
        if values.is_tuple(name):
            return tuple(map(convert, parts))
        if values.is_dict_name(name):
            return plain.DictEntries(frozenset(zip(keys, map(convert, parts), strict=True)))
        if name.startswith("_Unassigned") and name not in classes:
            return plain.UNASSIGNED
        if is_named(name, BaseException):
            return plain.exception_value(name)
        if (cls := classes.get(name)) is None:
            raise _Opaque
        if issubclass(cls, plain.PartialFrame):
            slots = zip(keys, parts, strict=True)
            shown = ((key, convert(part)) for key, part in slots if key in cls.__annotations__)
            return plain.Record(cls.__name__, frozenset(shown))
        if issubclass(cls, tuple):
            return plain.named_items(name, map(convert, parts))
        return plain.Record(name, frozenset(zip(keys, map(convert, parts), strict=True)))

    def convert(value: Value) -> plain.Plain:
        match value:
            case values.Atom():
                name, text = value.type_name, value.name
                if name == "float" and text != "nan":
                    return float(text)
                if name == "bytes":
                    return literal_eval(text)
                if issubclass(classes.get(name, object), (Sort, Enum)):
                    return plain.Element(name, text)
                raise _Opaque
            case values.Record():
                return convert_record(value.type_name, value.names, value.values)
            case values.Text():
                return "".join(value)
            case tuple():
                return tuple(map(convert, value))
            case frozenset():
                return frozenset(map(convert, value))
            case values.MapValue(pairs) | values.BagValue(pairs):
                return plain.Entries(frozenset((convert(k), convert(v)) for k, v in pairs))
            case _:
                return value

    try:
        return convert(value)
    except _Opaque:
        return plain.OPAQUE


class _State(NamedTuple):
    """A state of the Python engine, with the real value of 0 for each monotonic sort.

    A state that exceeds a bound cannot be interned, and has `unchecked` values instead.
    """

    interned: InternedState
    base: tuple[int, ...]
    unchecked: State | None = None


class EngineView:
    """The `Engine` of the transition system that was searched.  Requires: its context is active."""

    def __init__(
        self,
        searched: Searched,
        field_count: int,
        names: frozenset[str],
        classes: Mapping[str, type],
        max_steps: int,
    ) -> None:
        """Show the first `field_count` fields, which are the user's, and the claims in `names`.

        About `max_steps` steps of one action, or of `@init`, are listed in each state.
        """
        self._max_steps = max_steps
        self.system = system = searched.system
        self._program, self._module = system.program, system.program.module
        self._names, self._classes = names, classes
        self._fields = self._module.fields[:field_count]
        indexes = {field.name: index for index, field in enumerate(self._module.fields)}
        self._shifts = [indexes[shift_fields(sort)[0].name] for sort in self._module.normalised]
        self.zero_base = (0,) * len(self._shifts)
        # The Python tier lists all steps at once, whether or not an accelerator has searched.
        self._native = searched.native if self._module.has_bodies else None
        self._field = cache(self._plain_field)
        self._arguments = cache(self._plain_argument)
        self._domains = cache(self._list_domains)
        self._steps = lru_cache(_CACHED_STATES)(self._list_steps)

    def steps(self, state: _State | None, /) -> tuple[Sequence[EngineStep], Collection[str | None]]:
        return self._steps(state)

    def steps_of(self, state: _State, action: str) -> list[EngineStep]:
        """Return some steps of one action."""
        if self._native is None:
            return [step for step in self.steps(state)[0] if step.move.action == action]
        index = [own.name for own in self._module.actions].index(action)
        random = Random(0)  # noqa: S311  # for a reproducible sample
        transitions, _ = self.system.sample_successors(
            state.interned, self._max_steps, random, only=index
        )
        return [self._to_step(state, transition) for transition in transitions]

    def _list_steps(
        self, state: _State | None
    ) -> tuple[Sequence[EngineStep], Collection[str | None]]:
        system, native, limit = self.system, self._native, self._max_steps
        incomplete: list[str | None] = []
        if state is None:
            initial = (
                system.initial_transitions()
                if native is None
                else native.initial_states.transitions_at(range(native.initial_count(limit)))
            )
            transitions = [*islice(initial, limit)]
            incomplete += [None] if len(transitions) == limit else []
        elif native is None:
            transitions = [*system.successors(state.interned)]
        else:
            random = Random(0)  # noqa: S311  # for a reproducible sample
            transitions, indexes = system.sample_successors(state.interned, limit, random)
            incomplete += (self._module.actions[index].name for index in indexes)
        return [self._to_step(state, transition) for transition in transitions], incomplete

    def _to_step(self, before: _State | None, transition: Transition) -> EngineStep:
        index, arguments, choices, outcome = transition
        action = None if index == INIT_ACTION else self._module.actions[index]
        base = self.zero_base if before is None else before.base
        parameters = () if action is None else action.function.parameters
        move = Move(
            None if action is None else action.name,
            tuple(
                self._arguments(to_declared_value(obj, parameter.type), parameter.type, base)
                for obj, parameter in zip(arguments, parameters, strict=False)
            ),
            tuple(map(self._to_pick, choices)),
        )
        if isinstance(outcome, StepError):
            target = None if outcome.state is None else _State((), base, outcome.state)
            return EngineStep(move, target, outcome.message)
        if self._shifts and (before is None or before.interned != outcome):
            read = self.system.instances.field_value
            shifts = (cast("int", read(field, outcome[field])) for field in self._shifts)
            base = tuple(map(sum, zip(base, shifts, strict=True)))
        return EngineStep(move, _State(outcome, base))

    def _to_pick(self, choice: object) -> Pick:
        if isinstance(choice, Labelled):
            return Pick(to_plain(choice.contents, self._classes), choice.occurrence)
        return Pick(to_plain(to_value(choice), self._classes))

    def fields(self, state: _State, /) -> tuple[plain.Plain, ...]:
        if state.unchecked is not None:
            pairs = zip(state.unchecked, self._fields, strict=False)
            return tuple(self._plain_argument(v, field.type, state.base) for v, field in pairs)
        return tuple(
            self._field(n, state.interned[n], state.base) for n in range(len(self._fields))
        )

    def plain_fields(self, state: State) -> tuple[plain.Plain, ...]:
        """Return the user's fields among the values of a state."""
        return tuple(to_plain(value, self._classes) for value in state[: len(self._fields)])

    def _plain_field(self, index: int, value_id: int, base: tuple[int, ...]) -> plain.Plain:
        value = self.system.instances.field_value(index, value_id)
        return self._plain_argument(value, self._fields[index].type, base)

    def _plain_argument(self, value: Value, type_: Type, base: tuple[int, ...]) -> plain.Plain:
        if any(base):
            value = shift_value(value, type_, dict(zip(self._module.normalised, base, strict=True)))
        return to_plain(value, self._classes)

    def hits(self, before: _State | None, state: _State, /) -> Hits:
        hits = self._evaluate(self._claims, before, state)
        if before is not None:
            for checker in self._refinements:
                hits[checker.name] = bool(checker.check_step(before.interned, state.interned))
        return hits

    def excludes(self, before: _State | None, state: _State, /) -> bool:
        constraints = (bound for bound in self._claims if bound.claim.kind is ClaimKind.CONSTRAINT)
        return any(self._evaluate(constraints, before, state).values())

    def _evaluate(
        self, claims: Iterable[BoundClaim], before: _State | None, state: _State
    ) -> dict[str, bool]:
        over, context = self.system.instances.instance_over, self.system.context
        hits: dict[str, bool] = {}
        for bound in claims:
            claim = bound.claim
            if not claim.over_steps or (before is not None and _applies(claim, before, state)):
                context.previous = over(before.interned) if before and claim.over_steps else None
                truth = claim.kind.is_reachability_goal
                found = bound.find_bindings(over(state.interned), truth=truth)
                if all(outcome.raised is None for outcome in found):
                    hits[claim.name] = bool(found)
        context.previous = None
        return hits

    def unshifted(self, state: _State, /) -> _State:
        return state._replace(base=self.zero_base) if self._shifts else state

    def bindings(self, name: str, /) -> Sequence[tuple[plain.Plain, ...]]:
        function = self._module.evaluated_claims().get(name)
        if function is None:  # another search has checked it, for every monotonic value
            raise Undecidable
        rows = claim_bindings(function, self._program)
        rows = [row for row in rows if self._program.admits(name, row)]
        return [tuple(to_plain(to_value(obj), self._classes) for obj in row) for row in rows]

    @cached_property
    def _claims(self) -> list[BoundClaim]:
        # The Python tier rejects a spec for what a cover does even after it has been reached.
        kinds = [k for k in SEARCHED_KINDS if self._module.has_bodies or k is not ClaimKind.COVER]
        names = frozenset(
            claim.name
            for claim in self._module.claims
            if claim.kind is ClaimKind.CONSTRAINT
            or (
                (claim.name in self._names or not claim.kind.is_selectable)
                and prod(map(len, self.domains(claim.name) or ())) <= _MAX_CLAIM_BINDINGS
            )
        )
        return bound_claims(self._program, *kinds, names=names)

    @cached_property
    def _refinements(self) -> list[RefinementChecker]:
        return [
            RefinementChecker(refinement, self._program, self.system.instances)
            for refinement in self._module.refinements
            if refinement.name in self._names and self._module.has_bodies
        ]

    def domains(self, claim: str, /) -> Sequence[Sequence[plain.Plain]] | None:
        return self._domains(claim)

    def _list_domains(self, name: str) -> Sequence[Sequence[plain.Plain]] | None:
        program = self._program
        if name == ALL_ENDED:  # the live instance has it even where the expansion does not
            return []
        if program.runtime is None:
            if (declared := self._module.find_claim(name)) is None:
                # A search that drops messages compiles only the claims that it decides.
                return None
            parameters = declared.function.parameters
            columns = [enumerate_objects(p.type, program.classes) for p in parameters]
            for position, hint in program.argument_hints.get(name, {}).items():
                from modelcheck.bounds import is_within_bounds  # start-up time

                columns[position] = [
                    obj for obj in columns[position] if is_within_bounds(obj, hint)
                ]
        elif rows := program.runtime.bindings(name):
            columns = [[*dict.fromkeys(column)] for column in zip(*rows, strict=True)]
            if prod(map(len, columns)) != len(rows):  # a guard relates the parameters
                return None
        else:
            return None
        return [[to_plain(to_value(obj), self._classes) for obj in column] for column in columns]


def _applies(claim: CheckedItem, before: Hashable, after: Hashable) -> bool:
    """Return whether a claim on steps applies to this one: no constraint excludes stuttering."""
    return before != after or claim.kind is not ClaimKind.CONSTRAINT


class CodeView:
    """The `CompiledCode` of a native search."""

    def __init__(
        self, engine: EngineView, native: NativeSample, names: frozenset[str], size: int
    ) -> None:
        """Show up to `size` stored states, and the claims in `names`."""
        self._engine, self._native, self._names = engine, native, names
        self._fallback, self._kernel = native.fallback, native.kernel
        self._codec = native.tier_codec or native.fallback
        self._words = self._fallback.layout.words
        self._actions = [action.name for action in self._fallback.system.program.module.actions]
        self._capacity = 64
        self.stored: Sequence[Packed] = native.sample(size)
        self.symmetric: Mapping[str, Sequence[Sequence[int]]] = {
            sort.sort.name: sort.classes for sort in native.group.sorts
        }
        self._kernel.skip_claims(self._fallback.bits.masks(names).unselected)
        self._renamed = cache(self._rename_field)

    def pack(self, before: _State | None, state: _State, renaming: Renaming, /) -> int | None:
        fallback, interned = self._fallback, state.interned
        is_excluded = (
            before is not None
            and fallback.layout.has_excluded_bit
            and self._codec.claims.excludes_step(before.interned, interned)
        )
        if renaming:
            key = tuple(renaming.items())
            interned = tuple(self._renamed(key, *field) for field in enumerate(interned))
        try:
            packed = self._codec.to_packed(interned)
        except (LayoutOverflow, CapacityOverflow, UnpackableStateError):
            return None
        return packed | (fallback.layout.excluded_mask if is_excluded else 0)

    def _rename_field(
        self, renaming: tuple[tuple[str, tuple[int, ...]], ...], field: int, value_id: int
    ) -> int:
        instances = self._engine.system.instances
        value = permute_value(instances.field_value(field, value_id), dict(renaming))
        return instances.intern_field(field, value)

    def unpack(self, packed: int, /) -> _State:
        return _State(self._codec.to_interned(packed), self._engine.zero_base)

    def fields(self, packed: int, /) -> tuple[plain.Plain, ...]:
        return self._engine.plain_fields(unpack_state(packed, self._fallback.layout))

    def successors(self, packed: int, /) -> set[tuple[str, int]] | None:
        size, source = self._words * 8, self._buffer(packed)
        while True:
            targets = (ctypes.c_uint64 * (self._words * self._capacity))()
            actions = (ctypes.c_uint16 * self._capacity)()
            count = self._kernel.expand(source, targets, actions, self._capacity)
            if count == _BAILOUT:
                return None
            if count >= 0:
                break
            # Any other negative count means that the buffers are too small.
            self._capacity *= 4
        data = ctypes.string_at(targets, count * size)
        return {
            (self._actions[actions[n]], int.from_bytes(data[n * size : (n + 1) * size], "little"))
            for n in range(count)
        }

    def hits(self, before: int | None, packed: int, /) -> Hits:
        bits, kernel, target = self._fallback.bits, self._kernel, self._buffer(packed)
        state_mask = kernel.judge(target)
        step_mask = 0
        if before is not None and kernel.judge_step is not None:
            step_mask = kernel.judge_step(self._buffer(before), target)
        if min(state_mask, step_mask) < 0:  # the code leaves them to the Python engine
            return {}
        rows = [(n, c, state_mask) for n, c in enumerate(bits.states) if not c.over_steps]
        if before is not None:
            steps = enumerate(bits.steps)
            rows += [(n, c, step_mask) for n, c in steps if _applies(c, before, packed)]
        return {
            claim.name: bool(mask >> bit & 1)
            for bit, claim, mask in rows
            if claim.name in self._names or not claim.kind.is_selectable
        }

    def representative(self, packed: int, /) -> int:
        words = self._buffer(packed)
        if self._kernel.canonical is not None:
            self._kernel.canonical(ctypes.addressof(words))
        return int.from_bytes(words, "little")

    def _buffer(self, packed: int) -> ctypes.Array[ctypes.c_uint64]:
        data = packed.to_bytes(self._words * 8, "little")
        return (ctypes.c_uint64 * self._words).from_buffer_copy(data)


class VisitedView:
    """The `VisitedSet` of the exhaustive search with this result."""

    def __init__(
        self, visited: Visited, engine: EngineView, code: CodeView | None, result: Result
    ) -> None:
        self._visited, self._engine, self._code, self._tree = visited, engine, code, visited.tree
        self._branches = lru_cache(_CACHED_STATES)(self._trace)
        self._step_to = lru_cache(_CACHED_KEYS)(self._find_step)  # Paths share their prefixes.
        self._actions = [action.name for action in result.actions]
        self._drops_messages = result.dead_messages is not None
        self.size = visited.size
        self.depth = 0 if self._tree is None else len(self._tree.level_starts) - 2
        self.has_excluded_states = result.stopped is Reason.CONSTRAINT
        self.key: Callable[[_State], Key] = lru_cache(_CACHED_KEYS)(self._representative)

    def _representative(self, state: _State) -> Key:
        if self._code is None:
            return state.interned
        packed = self._code.pack(None, state, {})
        return None if packed is None else self._code.representative(packed)

    def find_missing(self, keys: Sequence[Key], /) -> Collection[Key]:
        # A state without a key does not fit the layout, so it cannot have been stored.
        return {None} if None in keys else self._visited.find_missing(keys)

    def path_to_depth(self, depth: int, random: Random, /) -> Sequence[Key]:
        if self._tree is None:
            return []
        level = range(*self._tree.level_starts[depth : depth + 2])
        tries = random.sample(level, min(len(level), _PATH_TRIES))
        return next(filter(None, map(self._tree.path_to, tries)), [])

    def step_to(self, state: _State | None, key: Key, /) -> EngineStep:
        return self._step_to(state, key)

    def _find_step(self, state: _State | None, key: Key) -> EngineStep:
        for step in self._candidate_steps(state, key):
            if step.error is None and step.target and self.key(step.target) == key:
                return step
        raise Undecidable

    def _candidate_steps(self, state: _State | None, key: Key) -> Iterator[EngineStep]:
        """Yield the steps of a state, beginning with the action that compiled code suggests."""
        code = self._code
        if state is not None and code is not None:
            packed = code.pack(None, state, {})
            successors = None if packed is None else code.successors(packed)
            for action, target in sorted(successors or ()):
                if code.representative(target) == key:
                    yield from self._engine.steps_of(state, action)
                    break
        yield from self._engine.steps(state)[0]

    def dropped_deliveries(self, state: _State, /) -> Sequence[EngineStep]:
        """Return the steps that a state has only for the messages that its stored form lacks."""
        if not self._drops_messages or self._code is None or (key := self.key(state)) is None:
            return []
        stored_steps, partial = self._engine.steps(self._code.unpack(key))
        # A step that loses any subset of the messages also has further choices.
        enabled = {(step.move.action, step.move.arguments) for step in stored_steps}
        return [
            step
            for step in self._engine.steps(state)[0]
            if step.move.action not in partial
            and (step.move.action, step.move.arguments) not in enabled
        ]

    @cached_property
    def witnesses(self) -> Sequence[Witness]:
        if (tree := self._tree) is None:
            return []
        return [
            Witness(bisect_right(tree.level_starts, end), branches, partial(tree.path_to, end))
            for end, branches in sorted(tree.witnesses().items())
        ]

    def branches(self, state: _State, /) -> Mapping[Move | None, AbstractSet[Branch]]:
        return self._branches(state)

    def _trace(self, state: _State) -> dict[Move | None, AbstractSet[Branch]]:
        """Pair the steps of a state with the runs that show their branches."""
        source = self._as_searched(None, state)
        if self._tree is None or source is None:
            return {}
        runs = defaultdict[object, list[AbstractSet["Branch"]]](list)
        for action, target, branches in self._tree.branch_runs(source):
            runs[None if action is None else (self._actions[action], target)].append(branches)
        moves = defaultdict[object, list[Move]](list)
        for step in self._engine.steps(state)[0]:
            if step.error is None and step.target is not None:
                moves[step.move.action, self._as_searched(state, step.target)].append(step.move)
        found: dict[Move | None, AbstractSet[Branch]] = {None: set().union(*runs[None])}
        # Several steps of an action may have one target.  Both sides have them in the same order.
        for key, parallel in moves.items():
            if len(parallel) == len(runs[key]):
                found.update(zip(parallel, runs[key], strict=True))
            elif runs[key]:  # The engine has listed only some.
                common = set(runs[key][0]).intersection(*runs[key])
                found.update((move, common) for move in parallel)
        return found

    def _as_searched(self, before: _State | None, state: _State) -> Hashable:
        """Return the target of a step in the form of the search, but not as a representative."""
        return state.interned if self._code is None else self._code.pack(before, state, {})
