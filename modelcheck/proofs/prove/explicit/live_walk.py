"""Seeded random walks of a live instance that never list the steps of a state.

A model may be too large for that, so arguments are guessed.  A disabled call is not rolled back:
guesses are therefore tried on a scout, and only enabled moves on the instance that is observed.

`prove/cross_check/` compares these walks with the formulas of a proof.  For each step, `_find_move`
takes the actions in a random order that favours those seldom taken, and tries up to 12 bindings of
each on the scout.  The first move that changes the state is repeated on the observed instance,
whose fields are converted to a `Step`.  If the spec is in relational form, a third instance, the
follower, makes the same move in the list form.  Work is counted by `meter`, and not by the clock,
so the same spec always gets the same walks.
"""

from __future__ import annotations

import sys
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from functools import cache, lru_cache, partial
from itertools import islice, product
from math import prod
from random import Random
from typing import Final, cast

from modelcheck.crosscheck.finite_traces import Snapshot, take_snapshot
from modelcheck.crosscheck.instance import (
    Call,
    LiveInstance,
    LiveModule,
    Move,
    SpecFile,
    Undecidable,
)
from modelcheck.crosscheck.values import OPAQUE, are_same, format_plain
from modelcheck.crosscheck.work_limit import NO_VALUE, SAMPLE_SIZE, WorkMeter
from modelcheck.engines.python.value_conversion import (
    describe_exception,
    to_declared_value,
    to_object,
    to_value,
)
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Range
from modelcheck.ir.module import Action, Claim
from modelcheck.ir.stmt import Function, Parameter
from modelcheck.ir.types import IntType, RecordType, SetType, Type, UnionType
from modelcheck.ir.values import Record, Value, format_value
from modelcheck.proofs.one_size.encoding.concrete_steps import Encoding
from modelcheck.proofs.prove.explicit.counterexamples import format_sizes
from modelcheck.results.verdict import Disagreement
from modelcheck.runner.cross_check.comparison import interpret_call, spec_file
from modelcheck.runner.cross_check.engine_views import to_plain
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter import domains
from modelcheck.semantics.interpreter.environment import Env, EvaluationError
from modelcheck.semantics.interpreter.evaluation import evaluate
from modelcheck.semantics.interpreter.transition_system import (
    DomainError,
    enumerate_bindings,
    first_ordinary_step,
    named_fields,
)
from modelcheck.semantics.saved_references import saves_references
from modelcheck.semantics.trace import Binding, State, Step

_GUESSES: Final = 12
"""The bindings that are tried for an action in a state."""
_MAX_LISTED_BINDINGS: Final = 256


class LiveWalk:
    """Walks one model.  `steps` and `moves` are the current walk."""

    def __init__(self, spec: PreparedSpec, listed: PreparedSpec | None, *, is_large: bool) -> None:
        """With `is_large`, timeouts are not taken: they need every other step to be ruled out.

        `listed` is the list form of a spec in relational form.  It follows every step.
        """
        self.module, self._is_large = spec.loaded.module, is_large
        self._program = spec.program
        self.random = Random(0)  # noqa: S311  # for reproducible samples
        self.meter = WorkMeter()
        self.steps: list[Step] = []
        self.moves: list[Move] = []
        self._live = LiveModule(self._instrument(spec_file(spec)))
        self.is_expanded = self._live.is_expanded
        self._observed = self._scout = LiveInstance(self._live)
        self._list_meter = WorkMeter()  # its own, so that both forms get walks of one length
        file = None if listed is None else self._list_meter.instrument(spec_file(listed))
        self._list_form = None if file is None else LiveModule(file)
        self._follower: LiveInstance | None = None
        self.difference: tuple[str, str, str] | None = None
        """What differs, and its two values: in the relation and the list, or the IR and CPython."""
        self._values = cache(domains.enumerate_type)
        self._to_plain = lru_cache(None, typed=True)(partial(to_plain, classes=self._live.classes))
        self._taken = Counter[str]()
        self._postponed: set[str] = set()
        """Actions that this walk avoids, since one such as an abort can preclude all others."""
        self._recent: dict[Type, Value] = {}
        self._known_move: Move | None = None  # from `may_change`, in case every guess fails

    def _instrument(self, file: SpecFile) -> SpecFile:
        return self.meter.instrument(file)

    def walk(self, moves: Sequence[Move] | None = None) -> Iterator[Step]:
        """Start again, and yield random steps, or those of `moves` while they are enabled."""
        live, self._scout = LiveInstance(self._live), LiveInstance(self._live)
        self._observed, self._follower = live, None
        if self._list_form is not None:
            self._follower = LiveInstance(self._list_form)
        self.steps, self.moves, pending = list[Step](), list[Move](), iter(moves or ())
        self._postponed = {name for name in self._taken if self.random.getrandbits(1)}
        with suppress(Undecidable):
            while move := self._find_move() if moves is None else next(pending, None):
                step = self._observe(live, move)
                if step is None:
                    return
                # A disabled guess may have changed the scout before its guard failed: restore it.
                if moves is None and self._scout.fields != live.fields and step.error is None:
                    self._restore_scout(live)
                self.steps.append(step)
                self.moves.append(move)
                self._known_move = None
                yield step
                if step.error is not None:
                    return

    def _restore_scout(self, live: LiveInstance) -> None:
        if self._live.spec.layouts:  # a generator cannot be copied
            self._scout = self._live.replay(live.moves)
        else:
            self._scout.root, self._scout.fields = deepcopy(live.root), live.fields
        self.meter.work += 4 * len(live.parts)

    def may_change(self, action: Action, *, is_exact: bool) -> bool:
        """Return whether a call of `action` may change the state.  If not `is_exact`, guess."""
        live, fields = self._observed, named_fields(self.module, self._state)
        is_hidden = OPAQUE in live.fields or self._live.processes.is_partial(live.root)
        rows: list[Binding] = [()]
        for slot in action.function.parameters:
            if slot.domain is None and cardinality(slot.type) > _MAX_LISTED_BINDINGS:
                return True
            pairs = ((row, x) for row in rows for x in self._domain(slot, Env(fields, dict(row))))
            rows = [(*row, (slot.name, x)) for row, x in islice(pairs, _MAX_LISTED_BINDINGS)]
            if len(rows) == _MAX_LISTED_BINDINGS:
                return True
            rows = [row for row in rows if not domains.is_excluded_integer(row[-1][1], slot.type)]
        for row in filter(partial(self._admits, action.function), rows):
            self.meter.start_call()
            move = Move(action.name, tuple(self._to_plain(value) for _, value in row))
            exact = self._live.attempts(self.moves, move)  # lazily, a replay for each choice
            for after, call in exact if is_exact else [(self._scout, self._scout.call(move))]:
                if call.is_enabled and after.fields != live.fields:
                    self._known_move = call.move
                has_effect = is_hidden or call.error or after.fields != live.fields
                # The options of a choice may be a sample of a long range.
                if (call.is_enabled and has_effect) or SAMPLE_SIZE in map(len, call.options):
                    self._restore_scout(live)
                    return True
        return False

    def snapshot(self, name: str, binding: Binding) -> Snapshot | None:
        """Return the conditions of a temporal claim after the last step, unless one raises."""
        live = self._follower or self._observed
        self.meter.start_call()
        self._list_meter.start_call()
        with suppress(Exception, *NO_VALUE):
            arguments = [live.argument(self._to_plain(value)) for _, value in binding]
            return live.run(take_snapshot, [live.run(live.method(name), arguments)])
        return None

    def _observe(self, live: LiveInstance, move: Move, random: Random | None = None) -> Step | None:
        """Make `move` on `live`, and return it as a step of a trace; `None` if it is disabled."""
        self.meter.start_call()
        old, call, fields = live.fields, live.call(move, random), self.module.fields
        self.meter.work += 40 + 2 * len(live.parts)
        if not call.is_enabled:
            return None
        self._follow(call)
        parameters = self.module.action(move.action).function.parameters if move.action else ()
        pairs = zip(parameters, call.arguments, strict=True)
        binding = tuple((slot.name, to_declared_value(obj, slot.type)) for slot, obj in pairs)
        if call.error is not None:
            message = describe_exception(call.error, live.method(move.action))
            return Step(move.action, binding, _choices(call.chosen), None, message)
        is_partial = self._live.processes.is_partial(live.root) or saves_references(self.module)
        if self.steps and (call.uncaught or is_partial):
            return self._interpret(live, call, binding)
        state, error = [*(self._state or [None] * len(fields))], None
        for index, field in enumerate(fields):  # convert only the fields that may have changed
            if not old or old[index] != live.fields[index] or old[index] == OPAQUE:
                state[index] = to_declared_value(live.field(field.name), field.type)
                error = error or domains.bounds_violation(state[index], field.type, field.name)
                if error is None and field.name in self._program.field_hints:
                    obj = to_object(state[index], field.type, self._program.classes)
                    error = self._program.bound_violation(field.name, obj)
        return Step(move.action, binding, _choices(call.chosen), tuple(state), error)

    def _interpret(self, live: LiveInstance, call: Call, binding: Binding) -> Step:
        """Return the IR's step, compared with what the generators show.  Raises: `Undecidable`."""
        if self._is_large and call.chosen:  # the interpreter would list every option
            raise Undecidable
        step = interpret_call(self.module, self._state, binding, call, self._live.classes)
        if step is None or (step.state is None and not call.uncaught):
            outcome = "no such step" if step is None else f"fails: {step.error}"
            self.moves.append(call.move)
            self.difference = "the last step", outcome, "enabled"
            raise Undecidable
        for field, value, shown in zip(
            self.module.fields, step.state or (), live.fields, strict=False
        ):
            if not are_same([expected := self._to_plain(value)], [shown]):
                self.moves.append(call.move)
                self.difference = field.name, format_plain(expected), format_plain(shown)
                raise Undecidable
        return step

    def _follow(self, call: Call) -> None:
        """Make the same move in the list form, and compare the fields that both forms have."""
        if (follower := self._follower) is None:
            return
        self._list_meter.start_call()
        own = follower.call(call.move)
        self._compare_forms("the last step", _describe_call(call), _describe_call(own))
        if own.error or call.error or not own.is_enabled:
            self._follower = None
            return
        listed = dict(zip(follower.module.spec.fields, follower.fields, strict=True))
        for name, value in zip(self._live.spec.fields, self._observed.fields, strict=True):
            if listed.get(name, value) != value:
                self._compare_forms(name, format_plain(value), format_plain(listed[name]))

    def _compare_forms(self, subject: str, relation: str, listed: str) -> None:
        if relation != listed and self.difference is None:
            self.difference = subject, f"{relation} (`History.order=relation`)", listed

    def unknown_location(self) -> str | None:
        """Return a place where a process waits, and which the expansion does not have."""
        return self._live.processes.unknown_location(self._observed.root)

    @property
    def _state(self) -> State:
        return (self.steps[-1].state or ()) if self.steps else ()

    def _find_move(self) -> Move | None:
        """Let the scout make a move; prefer rare actions, and steps that change the state."""
        if not self.steps:
            for _ in range(_GUESSES):
                self._scout = LiveInstance(self._live)
                self.meter.start_call()
                if (call := self._scout.call(Move(None), self.random)).is_enabled:
                    return call.move
            return None
        state, scout, stutter = self._state, self._scout, None
        before, random = scout.fields, self.random.random
        for action in sorted(self.module.actions, key=lambda a: random() * self._delay(a)):
            for arguments, is_declared in self._guesses(action, state):
                self.meter.start_call()
                move = Move(action.name, tuple(map(self._to_plain, arguments)))
                call = scout.call(move, self.random)
                if not call.is_enabled or not (is_declared or call.error is None):
                    continue
                self.meter.work += len(scout.parts)
                if call.error is not None or scout.fields != before or random() < 1 / _GUESSES:
                    self._taken[action.name] += 1
                    types = (parameter.type for parameter in action.function.parameters)
                    self._recent.update(zip(types, arguments, strict=True))
                    return call.move
                stutter = call.move
        # Always taking the stutter would never end the walk.
        return self._known_move if stutter is None or random() < 1 / 2 else stutter

    def _delay(self, action: Action) -> float:
        """Return the weight that moves an action back in the order of trial."""
        is_avoided = action.fault or action.name in self._postponed
        return (1 + self._taken[action.name]) ** 0.5 * (20 if is_avoided else 1)

    def may_time_out(self, state: State) -> bool:
        fields = named_fields(self.module, state)
        return not (self._is_large or first_ordinary_step(self.module, fields))

    def _guesses(self, action: Action, state: State) -> Iterator[tuple[tuple[Value, ...], bool]]:
        """Yield distinct arguments, and whether the guards that declare parameters admit them."""
        fields, parameters = named_fields(self.module, state), action.function.parameters
        if action.timeout and not self.may_time_out(state):
            return

        @cache
        def domain(prefix: Binding) -> Sequence[Value]:
            return self._domain(parameters[len(prefix)], Env(fields, dict(prefix)))

        seen: set[Binding] = set()
        for _ in range(_GUESSES):
            row: list[tuple[str, Value]] = []
            is_declared = True
            for parameter in parameters:
                binding = tuple(row)
                # Thresholds are reached by repeating an argument, such as a ballot.
                repeats = parameter.type in self._recent and self.random.random() < 1 / 3
                if repeats:  # it may also show a value that the domain has lost
                    value = self._recent[parameter.type]
                    is_declared &= parameter.domain is None or value in domain(binding)
                elif parameter.domain is None:
                    value = self._random_value(parameter.type)
                elif values := domain(binding):
                    value = self.random.choice(values)
                else:
                    break
                if domains.is_excluded_integer(value, parameter.type):
                    break
                row.append((parameter.name, value))
            if len(row) == len(parameters) and tuple(row) not in seen:
                seen.add(tuple(row))
                if self._admits(action.function, row):
                    yield tuple(value for _, value in row), is_declared

    def _admits(self, function: Function, binding: Sequence[tuple[str, Value]]) -> bool:
        program, pairs = self._program, zip(binding, function.parameters, strict=True)
        objects = (to_object(value, slot.type, program.classes) for (_, value), slot in pairs)
        return program.admits(function.name, objects)

    def _domain(self, parameter: Parameter, env: Env) -> Sequence[Value]:
        """Return the values that the guard which declares `parameter` admits in `env`."""
        if isinstance(domain := parameter.domain, Range):  # it may be too long to list
            with suppress(EvaluationError, ValueError):
                bounds = [evaluate(end, env) for end in (domain.start, domain.stop, domain.step)]
                return range(*cast("list[int]", bounds))[: sys.maxsize]
            return ()
        rows = [*enumerate_bindings((parameter,), env)]
        self.meter.work += 10 + 4 * len(rows)
        return [row[0][1] for row in rows if not isinstance(row, DomainError)]

    def _random_value(self, type_: Type) -> Value:
        match type_:
            case RecordType(name, fields):
                parts = tuple(self._random_value(part) for _, part in fields)
                return Record(name, tuple(key for key, _ in fields), parts)
            case IntType(int(low), int(high)):
                return self.random.randint(low, high)
            case UnionType(options):
                return self._random_value(self.random.choice(options))
            case SetType(element):
                density = self.random.random()
                return frozenset(v for v in self._values(element) if self.random.random() < density)
            case _:
                return self.random.choice(self._values(type_))

    def bindings(self, claim: Function, limit: int) -> tuple[list[Binding], bool]:
        """Return up to `limit` bindings of a claim's parameters, and whether that is all."""
        names = [parameter.name for parameter in claim.parameters]
        types = [parameter.type for parameter in claim.parameters]
        is_all = prod(map(cardinality, types)) <= limit
        sample = (map(self._random_value, types) for _ in range(limit))
        rows = product(*map(self._values, types)) if is_all else sample
        bindings = (tuple(zip(names, row, strict=True)) for row in rows)
        return [binding for binding in bindings if self._admits(claim, binding)], is_all

    def evaluate(self, claim: Claim, binding: Binding) -> bool | str | None:
        """Return a claim's value after the last step, or its error; `None` if it has neither."""
        self.meter.start_call()
        value = self._evaluate(self._observed, claim, binding)
        if self._follower is None or value is None:
            return value
        self._list_meter.start_call()
        listed = self._evaluate(self._follower, claim, binding)
        if listed is not None and bool in {type(value), type(listed)}:
            self._compare_forms(format_claim(claim, binding), str(value), str(listed))
        return value if listed is None else listed

    def _evaluate(self, live: LiveInstance, claim: Claim, binding: Binding) -> bool | str | None:
        try:
            return live.evaluate(claim.name, [self._to_plain(v) for _, v in binding])
        except NO_VALUE:
            return None
        except MemoryError:
            raise
        except Exception as error:  # noqa: BLE001  # user code may raise anything
            return describe_exception(error, live.method(claim.name))

    def describe_rejection(
        self, encoding: Encoding, before: State | None, step: Step
    ) -> tuple[str, str, str]:
        """Return what differs in a step that `encoding` rejects, its value there and in CPython."""
        if step.error is not None:
            return "the last step", "no error", f"fails: {step.error}"
        other = encoding.other_value(before, step)
        if other is None or step.state is None:
            return "the last step", "no such step", "enabled"
        index, text = other
        return self.module.fields[index].name, text, format_value(step.state[index])

    def disagreement(
        self, sizes: Mapping[str, int], method: str | None, subject: str, checker: str, python: str
    ) -> Disagreement:
        """Return a difference in this action or claim, with the current walk and its last state."""
        module = self.module
        functions = [member.function for member in (*module.actions, *module.claims)]
        functions += (claim.head for claim in module.temporal)
        spans = (function.span for function in functions if function.name == method)
        fields = zip(module.fields, self._state, strict=False)
        return Disagreement(
            f"{subject} with {format_sizes(sizes)}" if sizes else subject,
            checker,
            python,
            next(spans, module.init.span),
            tuple(map(str, self.moves)),
            tuple(f"{field.name} = {format_value(value)}" for field, value in fields),
        )


def _describe_call(call: Call) -> str:
    if call.error:
        return "fails"
    return "enabled" if call.is_enabled else "disabled"


def format_claim(claim: Claim, binding: Binding) -> str:
    """Return a claim with its arguments, as a call."""
    return f"{claim.name}({', '.join(format_value(value) for _, value in binding)})"


def _choices(objects: Iterable[object]) -> tuple[Value, ...]:
    try:
        return tuple(map(to_value, objects))
    except TypeError:  # an instance of a plain class; choices are only displayed
        return ()
