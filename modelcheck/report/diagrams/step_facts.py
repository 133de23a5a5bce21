"""Memoised analyses of single steps, which all views of a trace share."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property, lru_cache, partial
from itertools import count
from typing import Final, TypeVar, cast

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Module, Typed
from modelcheck.ir.processes import Instance
from modelcheck.ir.stmt import Assign, FieldPlace, For, Function, If, KeyPlace, Require, Stmt
from modelcheck.ir.traversal import Node, is_expr, replace_children, walk
from modelcheck.ir.types import BOOL
from modelcheck.ir.values import Value
from modelcheck.passes.effects import block_effects
from modelcheck.report.diagrams import locations
from modelcheck.report.diagrams.read_sets import step_read_set
from modelcheck.report.traces.choice_labels import Choice, ChoiceLabeler
from modelcheck.semantics.interpreter import environment
from modelcheck.semantics.interpreter.evaluation import evaluate, execute
from modelcheck.semantics.interpreter.transition_system import named_fields
from modelcheck.semantics.threads import Threads
from modelcheck.semantics.trace import State, Step, Trace
from modelcheck.source.frozen import frozen

_CACHED_STEPS: Final = 2048


class StepAnalyser:
    """Analyses the steps of one module.  Traces with steps in common share the work."""

    def __init__(self, module: Typed) -> None:
        self.module = module
        self.threads = Threads(module)
        self.instrumenter = Instrumenter(module)
        self.labeler = ChoiceLabeler(module)
        self._facts = lru_cache(_CACHED_STEPS)(partial(StepFacts, self))

    def analyse(self, trace: Trace) -> tuple[StepFacts, ...]:
        """Return the facts about each step of `trace`; they are computed on demand."""
        states = [None, *(step.state for step in trace.steps)]
        return tuple(map(self._facts, states, trace.steps))


class StepFacts:
    """What a step reads and changes.  `before` is `None` for the initial state."""

    def __init__(self, analyser: StepAnalyser, before: State | None, step: Step) -> None:
        self._analyser, self._module = analyser, analyser.module
        self._before, self._step = before, step

    @cached_property
    def item_changes(self) -> tuple[Counter[locations.StateItem], Counter[locations.StateItem]]:
        """The elements that the step adds to collections, and those that it removes."""
        old, new = (
            locations.collection_items(self._module, state) for state in self._changed_fields
        )
        return new - old, old - new

    @cached_property
    def entry_changes(
        self,
    ) -> tuple[frozenset[locations.StateItem], frozenset[locations.StateItem]]:
        """The scalar map entries that the step writes, and those that it replaces or removes."""
        old, new = (locations.scalar_entries(self._module, state) for state in self._changed_fields)
        return new - old, old - new

    @cached_property
    def writes_several_fields(self) -> bool:
        """Whether the step's action is known to be able to write more than one field."""
        name, module = self._step.action, self._module
        body = module.action(name).function.body if name and module.has_bodies else ()
        return len(block_effects(body).fields) > 1

    @cached_property
    def thread(self) -> Value:
        """The value by which the step's thread indexes the state, or `None`."""
        name, threads = self._step.action, self._analyser.threads
        thread = name and threads.thread(self._module.action(name), self._step.arguments)
        return thread.value if thread else None

    @cached_property
    def victim(self) -> Instance | None:
        """The only instance that a fault without a declared actor moves, as with `throw`."""
        module, name = self._module, self._step.action
        action = module.action(name) if name and module.processes else None
        if action is None or not action.fault or action.by or action.actor:
            return None
        before = module.instances(self._before)
        moved = [x for x in module.instances(self._step.state) if x not in before]
        return moved[0] if len(moved) == 1 else None

    @cached_property
    def read_set(self) -> tuple[locations.StateItem, ...]:
        """The items that the step depends on: see `step_read_set`."""
        return () if self._before is None else step_read_set(self._module, self._before, self._step)

    @cached_property
    def execution(self) -> Execution:
        """The lines that the step executes, and the locations that it reads."""
        return self._analyser.instrumenter.execute(self._before, self._step)

    @cached_property
    def choices(self) -> tuple[Choice, ...]:
        """The step's choices; none for the initial state."""
        before = self._before
        return () if before is None else self._analyser.labeler.label_choices(before, self._step)

    @cached_property
    def _changed_fields(self) -> tuple[State | None, State | None]:
        """The states before and after, with `None` for each unchanged field."""
        before, after = self._before, self._step.state
        if before is None or after is None:
            return before, after
        pairs = [(None, None) if a == b else (a, b) for a, b in zip(before, after, strict=True)]
        return tuple(a for a, _ in pairs), tuple(b for _, b in pairs)


# --- Find the lines that a step executed and the locations that it read, by instrumented replay.
#
# `n = self.count[p]` becomes `require(<probe 3> True); n = <probe 4> self.count[p]`, in helpers
# too.

_N = TypeVar("_N", bound=Node)


@frozen(slots=True)
class Execution:
    """The functions that a step called, the lines that it executed and the locations it read.

    Functions without a source file are omitted, as are ghost fields and the values that the step
    itself wrote before it read them.
    """

    functions: tuple[Function, ...]
    reads: tuple[locations.Location, ...]
    lines: tuple[tuple[str, int], ...] = ()
    """The paths and lines that ran, also in helpers that are inlined, and so not in `functions`."""


def _written_lines(statement: Stmt) -> Iterator[tuple[str, int]]:
    """Yield the user's lines in a statement, or in its header, and the calls inlined to it.

    After inlining, the operands and the blocks of a statement may be in any function.
    """
    head = statement.test if isinstance(statement, If) else statement
    head = statement.iterable if isinstance(statement, For) else head
    for span in (*statement.span.inlined_at, *(node.span for node in walk(head))):
        if span.line and not span.is_generated:
            yield from ((span.path, line) for line in range(span.line, span.end_line + 1))


class Instrumenter:
    """Executes the steps of a module with probes, which it inserts once per function."""

    def __init__(self, module: Module) -> None:
        self._module = module
        self._statements: dict[int, tuple[Function, Stmt]] = {}
        self._accesses: dict[int, Expr] = {}
        self._numbers = count()
        self._instrumented: dict[int, Function] = {}
        self._ghosts = {field.name for field in module.fields if field.ghost}

    def execute(self, before: State | None, step: Step) -> Execution:
        """Replay `step` from the state `before`.  It may be a step that failed."""
        module = self._module
        function = module.init if step.action is None else module.action(step.action).function
        resumed = module.acting_instance(step.action, step.arguments, before)
        lines = [*resumed.place.sites[-1:]] if resumed else []
        if not module.has_bodies:
            return Execution(() if resumed else (function,), (), (*lines,))
        fields = {} if before is None else named_fields(module, before)
        hits: list[tuple[int, environment.Env]] = []
        choices = environment.RecordedChoices(step.choices)
        start = environment.Env(fields, dict(step.arguments), choices=choices, probe_envs=hits)
        with suppress(environment.ActionDisabled, environment.EvaluationError):
            execute(self._instrument_function(function).body, start)
        functions: dict[int, Function] = {}
        for number in dict.fromkeys(number for number, _ in hits if number in self._statements):
            owner, statement = self._statements[number]
            lines += _written_lines(statement)
            is_process = owner.span.is_generated or (resumed and owner is function)
            if not is_process and owner.span.line and not statement.span.is_generated:
                functions[id(owner)] = owner
        return Execution(
            tuple(functions.values()),
            () if before is None else tuple(dict.fromkeys(self._locations_read(fields, hits))),
            tuple(dict.fromkeys(lines)),
        )

    def _locations_read(
        self, fields: Mapping[str, Value], hits: Sequence[tuple[int, environment.Env]]
    ) -> Iterator[locations.Location]:
        for number, env in hits:
            if number not in self._accesses:
                continue
            try:
                location = _resolve(self._accesses[number], environment.Env(env.fields, env.locals))
            # A key fails, or makes a choice.
            except (environment.ActionDisabled, environment.EvaluationError):
                continue
            old, now = fields[location.field], env.fields[location.field]
            if old is now or location.value_in(old) == location.value_in(now):
                yield location

    def _instrument_function(self, function: Function) -> Function:
        result = self._instrumented.get(id(function))
        if result is None:
            result = replace(function, body=self._instrument_body(function, function.body))
            self._instrumented[id(function)] = result
        return result

    def _instrument_body(self, owner: Function, body: tuple[Stmt, ...]) -> tuple[Stmt, ...]:
        instrumented: list[Stmt] = []
        for statement in body:
            number = next(self._numbers)
            self._statements[number] = owner, statement
            instrumented += [
                Require(ex.CoverageProbe(ex.Literal(True, BOOL), number)),
                self._instrument_statement(owner, statement, body),
            ]
        return tuple(instrumented)

    def _instrument_statement(
        self, owner: Function, statement: Stmt, block: tuple[Stmt, ...]
    ) -> Stmt:
        record = (
            locations.updated_place(statement, block) if isinstance(statement, Assign) else None
        )
        match statement:
            case If(test, then, otherwise):
                return replace(
                    statement,
                    test=self._instrument_node(test),
                    then=self._instrument_body(owner, then),
                    otherwise=self._instrument_body(owner, otherwise),
                )
            case For(iterable=iterable, body=body):
                return replace(
                    statement,
                    iterable=self._instrument_node(iterable),
                    body=self._instrument_body(owner, body),
                )
            case Assign(place, value) if record or statement.in_place:
                place = record or place  # `self.items.add(x)` only writes `items`.
                while isinstance(place, KeyPlace):
                    place = place.base
                written = place.name if isinstance(place, FieldPlace) else None
                return replace(
                    statement,
                    place=self._instrument_node(statement.place),
                    value=self._instrument_node(value, written),
                )
            case _:
                return self._instrument_node(statement)

    def _instrument_node(self, node: _N, ignored: str | None = None) -> _N:
        """Probe the calls in `node`, and the longest access paths except to the field `ignored`."""
        field = _accessed_field(node)
        is_probed = field is not None and field != ignored and field not in self._ghosts
        base = _base(node) if is_probed else None
        inner = replace_children(
            node, lambda child: self._instrument_node(child, field if child is base else ignored)
        )
        if isinstance(inner, ex.Call):
            return replace(inner, function=self._instrument_function(inner.function))
        if not is_probed or not is_expr(node):
            return inner
        number = next(self._numbers)
        self._accesses[number] = node
        return cast("_N", ex.CoverageProbe(cast("Expr", inner), number))  # both are expressions


def _base(node: Node) -> Expr | None:
    """Return the container or record of which `node` reads a part."""
    match node:
        case (
            ex.Lookup(base) | ex.Index(base) | ex.GetOr(base) | ex.Attribute(base) | ex.Narrow(base)
        ):
            return base
        case ex.Membership(_, base):
            return base
        case _:
            return None


def _accessed_field(node: Node) -> str | None:
    """Return the field at the root of the access path `node`, or `None` if it is not one."""
    while (base := _base(node)) is not None:
        node = base
    return node.name if isinstance(node, ex.FieldRead) else None


def _resolve(access: Expr, env: environment.Env) -> locations.Location:
    """Return the location that an access path names in `env`."""
    base = _base(access)
    if base is None:
        return locations.Location(_accessed_field(access) or "")
    location = _resolve(base, env)
    match access:
        case ex.Membership(element):
            return replace(location, member=locations.Member(evaluate(element, env)))
        case ex.Attribute(_, name):
            return replace(location, path=(*location.path, locations.Selector(name)))
        case ex.Lookup(_, key) | ex.Index(_, key) | ex.GetOr(_, key):
            return replace(location, path=(*location.path, evaluate(key, env)))
        case _:
            return location
