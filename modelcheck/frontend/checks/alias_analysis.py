"""Alias analysis: reject mutation where reference and value semantics would differ.

    head = self.holdback[r]        # a name for the dict in the field
    self.holdback[r][m] = entry    # changes that dict
    self.count[r] = len(head)      # CPython: counts the new entry; values: does not

Names may share an object as long as nobody changes it.  When it is changed, the other names
must be dropped, or bound anew, before they are read; and fields, which are always read again,
must not share it.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import combinations
from typing import TypeAlias

from modelcheck.frontend.checks.abstract_heap import (
    NOTHING,
    Level,
    Region,
    Shape,
    age_allocations,
    depth,
    element_shape,
    entry_shape,
    join,
    repeated_above,
    shared_level,
    with_change,
    with_part,
)
from modelcheck.frontend.checks.call_graph import CallGraph, format_root, transition_functions
from modelcheck.frontend.checks.dataflow import ForwardAnalysis
from modelcheck.frontend.checks.loop_commutativity import distinct_loop_variables
from modelcheck.frontend.checks.points_to import ShapeEnv, shape_of
from modelcheck.frontend.checks.update_patterns import key_path
from modelcheck.frontend.errors.checks import (
    ChangedWhileIterated,
    SharedEntries,
    SharedFields,
    SharedObjectChanged,
    StaleAlias,
)
from modelcheck.frontend.lowering.core.effects import root_of
from modelcheck.ir.expr import Call, Expr, FieldRead, Index, Items, Keys, ListComprehension, Local
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import (
    Assign,
    CallStmt,
    FieldPlace,
    For,
    LocalPlace,
    Place,
    Return,
)
from modelcheck.ir.traversal import Node, walk
from modelcheck.ir.types import BagType, IterableType
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import NO_SPAN, Span


@dataclass(frozen=True, slots=True)
class Root:
    """What holds objects: a field, a local of the body that `frame` leads to, or a loop."""

    kind: str
    """`field`, `local` or `loop`."""
    name: str
    """As the author writes it: `self.log`, `seen`."""
    frame: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Mutation:
    """What was changed in place, where, and at which level of what shares it."""

    name: str
    span: Span
    level: int = 0


@dataclass(frozen=True, slots=True)
class PointsTo:
    """What a root holds since when, and whether that was changed through another name."""

    shape: Shape
    since: Span
    stale: Mutation | None = None


AliasState: TypeAlias = Mapping[Root, PointsTo]

_RESULT = Root("result", "return")
"""Holds what the helper at hand has returned on the paths that have ended."""


def check_aliasing(module: Module, bodies: CallGraph) -> tuple[Diagnostic, ...]:
    """Find where an object is changed that two names share (MC180 to MC184).

    Cost: every body once per call that reaches it, some times more in loops.
    """
    aliasing = _Aliasing(bodies)
    ends: list[AliasState] = []
    before = {
        Root("field", f"self.{each.name}"): PointsTo(
            entry_shape(each.type, f"self.{each.name}"), NO_SPAN
        )
        for each in module.fields
    }
    for function in transition_functions(module):
        end = aliasing.outcome(function.body, {} if function is module.init else before)
        if end is not None:
            ends.append(end)
    for claim in module.claims:
        aliasing.outcome(claim.function.body, before)
    known = {_pair(each) for each in aliasing.findings}
    for end in ends:
        late = _shared_at_end(end, aliasing.changes)
        aliasing.findings.extend(each for each in late if _pair(each) not in known)
    return tuple(dict.fromkeys(aliasing.findings))


def _pair(finding: Diagnostic) -> frozenset[str]:
    """Give the names that a finding says to share an object."""
    match finding:
        case SharedObjectChanged(name, other) | SharedFields(name, other):
            return frozenset({name, other})
        case SharedEntries(name):
            return frozenset({name})
        case _:
            return frozenset()


_Changes: TypeAlias = dict[str, dict[int, Span]]
"""The levels of each field that any body changes in place, and where."""


class _Aliasing(ForwardAnalysis[AliasState]):
    def __init__(self, bodies: CallGraph) -> None:
        self.bodies = bodies
        self.findings: list[Diagnostic] = []
        self.changes: _Changes = {}
        self.frame: tuple[int, ...] = ()
        self.keys: dict[Root, tuple[str, ...]] = {}
        """The names of the key that each loop over a dict or bag is at."""

    def join(self, left: AliasState, right: AliasState) -> AliasState:
        joined = dict(left)
        for root, held in right.items():
            joined[root] = _join(left[root], held) if root in left else held
        return joined

    def assign(self, statement: Assign, known: AliasState) -> AliasState:
        shape = self._shape(statement.value, known)
        return self._put(statement, statement.place, shape, known)

    def visit_expr(self, expr: Expr, known: AliasState) -> AliasState:
        self._shape(expr, known)
        return known

    def perform(self, statement: CallStmt, known: AliasState) -> AliasState | None:
        arguments = tuple(self._shape(each, known) for each in statement.call.arguments)
        after, result = self._run(statement.call, arguments, known)
        if after is None or statement.result is None:
            return after
        return self._put(statement, statement.result, result, after)

    def visit_return(self, statement: Return, known: AliasState) -> AliasState:
        if statement.value is None:
            return known
        shape = self._shape(statement.value, known)
        return {**known, _RESULT: PointsTo(shape, statement.span)}

    def enter_loop(self, loop: For, known: AliasState) -> AliasState:
        self._lazy(loop)
        if isinstance(loop.iterable, Keys | Items) or isinstance(loop.iterable.type, BagType):
            self.keys[self._iteration(loop)] = distinct_loop_variables(loop)
        return {
            **known,
            self._iteration(loop): PointsTo(self._shape(loop.iterable, known), loop.span),
        }

    def enter_iteration(self, loop: For, known: AliasState) -> AliasState:
        held = known[self._iteration(loop)]
        change = held.stale
        if change is not None and change.level == 0:
            found = ChangedWhileIterated(change.name, loop.span.line, span=change.span)
            self.findings.append(found)
            change = None
        element = PointsTo(element_shape(held.shape), loop.span, change)
        targets = {self._local(name): element for name in loop.targets}
        return {
            root: replace(each, shape=age_allocations(each.shape))
            for root, each in {**known, **targets}.items()
        }

    def exit_loop(self, loop: For, known: AliasState) -> AliasState:
        return {root: held for root, held in known.items() if root != self._iteration(loop)}

    def _local(self, name: str) -> Root:
        return Root("local", name, self.frame)

    def _iteration(self, loop: For) -> Root:
        return Root("loop", str(id(loop)), self.frame)

    def _root(self, place: Place) -> Root:
        root = root_of(place)
        if isinstance(root, FieldPlace):
            return Root("field", f"self.{root.name}")
        return self._local(root.name)

    def _put(
        self, statement: Assign | CallStmt, place: Place, shape: Shape, known: AliasState
    ) -> AliasState:
        """Give what is known after a value of this shape was put at `place`."""
        root, keys = self._root(place), key_path(place)
        for key in keys:
            self._shape(key, known)
        held = known.get(root, PointsTo(NOTHING, statement.span))
        at = len(keys)
        if isinstance(statement, Assign) and statement.in_place and depth(place.type):
            known = self._change(root, at, statement.span, known)
            shape = element_shape(shape)
            after = with_change(held.shape, at + 1, shape)
        elif keys:
            if held.stale is not None:
                self._report_stale(root.name, held, held.stale, root_of(place).span)
            known = self._change(root, at - 1, statement.span, known, keys[-1])
            after = with_part(held.shape, at, shape)
        else:
            return {**known, root: PointsTo(shape, statement.span)}
        shared = any(
            shared_level(other.shape, _objects(shape) - _objects(held.shape)) is not None
            for each, other in known.items()
            if each != root
        )
        again = any(each.repeated for each in after) and not any(
            each.repeated for each in held.shape
        )
        since = statement.span if shared or again else held.since
        return {**known, root: PointsTo(after, since, held.stale)}

    def _change(
        self, root: Root, level: int, span: Span, known: AliasState, key: Expr | None = None
    ) -> AliasState:
        """Give what is known after a change of an object that `root` has at `level`.

        `key` is the only one that has another value.  A loop that is at this key goes on as before.
        """
        if root.kind == "field":
            self.changes.setdefault(root.name, {}).setdefault(level, span)
        if root not in known or level >= len(known[root].shape):
            return known
        held = known[root]
        if repeated_above(held.shape, level):
            self.findings.append(SharedEntries(root.name, span=span))
        objects = held.shape[level].objects
        sharing = {
            other: at
            for other, each in known.items()
            if other != root
            and (at := shared_level(each.shape, objects)) is not None
            and not (at == 0 and self._is_at(other, key))
        }
        others = [(owner, held.since) for owner in sorted(_read_only_roots(objects))]
        for other in sharing:
            if other.kind == "field":
                late = held.since if root.kind == "local" else known[other].since
                others.append((other.name, max(late, held.since)))
        for name, since in others:
            found = SharedObjectChanged(root.name, name, since.line, _copy(level), span=span)
            self.findings.append(found)
        if others:  # one finding is enough
            return known
        changed = {
            other: replace(known[other], stale=known[other].stale or Mutation(root.name, span, at))
            for other, at in sharing.items()
        }
        return {**known, **changed}

    def _is_at(self, loop: Root, key: Expr | None) -> bool:
        same_frame = loop.frame == self.frame
        return same_frame and isinstance(key, Local) and key.name in self.keys.get(loop, ())

    def _report_stale(self, name: str, held: PointsTo, stale: Mutation, span: Span) -> None:
        copy = _copy(stale.level)
        found = StaleAlias(name, stale.name, stale.span.line, held.since.line, copy, span=span)
        self.findings.append(found)

    def _shape(self, expr: Expr, known: AliasState) -> Shape:
        """Give the objects of `expr`; find the names in it that were changed through others."""

        def local(read: Local) -> Shape:
            held = known.get(self._local(read.name))
            if held is None:
                return NOTHING
            if held.stale is not None:
                self._report_stale(read.name, held, held.stale, read.span)
            return held.shape

        def state(read: FieldRead) -> Shape:
            if read.old:
                return entry_shape(read.type, f"old(self).{read.name}")
            root = Root("field", f"self.{read.name}")
            return known[root].shape if root in known else NOTHING

        def call(call: Call, arguments: tuple[Shape, ...]) -> Shape:
            return self._run(call, arguments, known, in_expression=True)[1]

        return shape_of(expr, ShapeEnv(self.frame, state, local, call, {}))

    def _run(
        self,
        call: Call,
        arguments: tuple[Shape, ...],
        known: AliasState,
        *,
        in_expression: bool = False,
    ) -> tuple[AliasState | None, Shape]:
        """Give what is known after a helper, and the shape of its result.

        One that changes an argument through another name is not an expression: that is found.
        """
        outer = self.frame
        self.frame = (*outer, id(call))
        names = (self._local(parameter.name) for parameter in call.function.parameters)
        own = {
            root: PointsTo(shape, call.span) for root, shape in zip(names, arguments, strict=True)
        }
        start = _before_step(known) if call.old else known
        end = self.outcome(call.function.body, {**start, **own})
        self.frame = outer
        if end is None:
            return None, NOTHING
        for root in own if in_expression else ():
            change = end[root].stale
            if change is not None:
                since = end.get(replace(root, name=change.name), end[root]).since
                found = SharedObjectChanged(
                    change.name, root.name, since.line, _copy(change.level), span=change.span
                )
                self.findings.append(found)
        result = end[_RESULT].shape if _RESULT in end else NOTHING
        inner = len(outer) + 1
        left = {
            root: held
            for root, held in end.items()
            if root != _RESULT and root.frame[:inner] != (*outer, id(call))
        }
        return left, result

    def _lazy(self, loop: For) -> None:
        """Find changes of what a generator reads, which CPython evaluates round by round."""
        iterable = loop.iterable
        if not (
            isinstance(iterable, ListComprehension) and isinstance(iterable.type, IterableType)
        ):
            return
        read = {
            f"self.{each.name}" if isinstance(each, FieldRead) else each.name
            for each in walk(iterable)
            if isinstance(each, FieldRead | Local)
        }
        held = _held_by(iterable)
        for statement in loop.body:
            for node in walk(statement):
                for name, span in _written(node, held, self.bodies):
                    if name in read:
                        found = ChangedWhileIterated(name, loop.span.line, span=span)
                        self.findings.append(found)


def _held_by(iterable: ListComprehension) -> frozenset[str]:
    """Give the places whose lists `enumerate` and `zip` hold: another list there changes nothing.

    These go over numbers, by a name that no author's has: there is a blank in it.
    """
    if not any(" " in name for each in iterable.generators for name in each.targets):
        return frozenset()
    lists = (each.operand for each in walk(iterable.element) if isinstance(each, Index))
    return frozenset(
        f"self.{each.name}" if isinstance(each, FieldRead) else each.name
        for each in lists
        if isinstance(each, FieldRead | Local)
    )


def _written(node: Node, but_for: frozenset[str], bodies: CallGraph) -> Iterator[tuple[str, Span]]:
    """Give the places that a node changes; `but_for` are those that may have another value."""
    match node:
        case Assign(FieldPlace() | LocalPlace() as place, in_place=False) if (
            format_root(place) in but_for
        ):
            pass
        case Assign(place):
            yield format_root(place), node.span
        case Call(function):
            for each in bodies.reachable(function):
                for inner in bodies.nodes(each):
                    if isinstance(inner, Assign) and isinstance(root_of(inner.place), FieldPlace):
                        yield format_root(inner.place), node.span
        case _:
            pass


def _join(left: PointsTo, right: PointsTo) -> PointsTo:
    stale = [each for each in (left.stale, right.stale) if each is not None]
    return PointsTo(
        join(left.shape, right.shape),
        max(left.since, right.since),
        min(stale, key=lambda each: (each.span, each.name), default=None),
    )


def _objects(shape: Shape) -> frozenset[Region]:
    return frozenset(each for level in shape for each in level.objects)


def _read_only_roots(objects: frozenset[Region]) -> set[str]:
    """Give the constants, and the fields of the state before the step, that have an object."""
    return {each.owner for each in objects if each.owner and not each.owner.startswith("self.")}


def _before_step(known: AliasState) -> AliasState:
    """Give what a helper knows that looks at the state before the step."""
    return {
        replace(root): replace(held, shape=_renamed(root.name, held.shape))
        if root.kind == "field"
        else held
        for root, held in known.items()
    }


def _renamed(name: str, shape: Shape) -> Shape:
    owner = f"old({name.split('.', maxsplit=1)[0]}).{name.split('.')[1]}"
    return tuple(Level(frozenset({Region(owner, level)})) for level in range(len(shape)))


def _copy(level: int) -> str:
    """Say how to copy a container so that the objects at `level` below it are copied too."""
    if level == 0:
        return "`.copy()`"
    return "of a dict, `{k: v.copy() for k, v in ....items()}`"


def _shared_at_end(end: AliasState, changes: _Changes) -> Iterator[Diagnostic]:
    """Find fields that share an object after a step, where some body changes it in place."""
    fields = {root: held for root, held in end.items() if root.kind == "field"}
    for root, held in fields.items():
        changed = changes.get(root.name, {})
        for level, each in enumerate(held.shape):
            where = _changed_at(changed, level)
            if each.repeated and where is not None:
                yield SharedEntries(root.name, span=held.since)
            for owner in sorted(_read_only_roots(each.objects)):
                if where is not None:
                    copy = _copy(level)
                    yield SharedFields(root.name, owner, where.line, copy, span=held.since)
    for (one, mine), (other, theirs) in combinations(fields.items(), 2):
        for level, each in enumerate(mine.shape):
            at = shared_level(theirs.shape, each.objects)
            if at is None:
                continue
            where = _changed_at(changes.get(one.name, {}), level)
            where = where or _changed_at(changes.get(other.name, {}), at)
            if where is not None:
                late, early = (one, other) if mine.since > theirs.since else (other, one)
                span = max(mine.since, theirs.since)
                yield SharedFields(late.name, early.name, where.line, _copy(level), span=span)
                break


def _changed_at(changed: Mapping[int, Span], level: int) -> Span | None:
    """Give where something at `level` or below is changed in place."""
    return next((span for each, span in sorted(changed.items()) if each >= level), None)
