"""Check that the iterations of a loop over an unordered collection commute.

    for p in Process:                    # or over a set, or the keys or items of a dict
        self.view[p] = set()             # under its own key
        self.network.add(Message(p))     # adding commutes
        if len(self.network) < 3: ...    # reads what other rounds added: refused

Then the rounds may run in any order, and elements stay interchangeable.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import chain
from typing import TypeAlias

from modelcheck.frontend.checks.call_graph import CallGraph
from modelcheck.frontend.checks.dataflow import ForwardAnalysis
from modelcheck.frontend.checks.update_patterns import (
    changed_key,
    is_increment,
    is_incremental_update,
    is_insertion,
    is_removal,
    key_path,
    other_operands,
)
from modelcheck.frontend.errors.checks import (
    SymmetricLoopRead,
    SymmetricLoopWrite,
    UnorderedLoopEarlyExit,
)
from modelcheck.frontend.lowering.core.effects import is_nondeterministic, root_of
from modelcheck.ir.expr import (
    Attribute,
    Call,
    CountOf,
    Domain,
    Expr,
    FieldRead,
    GetOr,
    Index,
    Items,
    Keys,
    Literal,
    Local,
    Lookup,
    MakeRecord,
    Membership,
    Narrow,
)
from modelcheck.ir.free_variables import children_with_binders
from modelcheck.ir.module import Module
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.ir.stmt import (
    Assign,
    Break,
    CallStmt,
    FieldPlace,
    For,
    If,
    LocalPlace,
    Place,
    Require,
    Return,
    Stmt,
)
from modelcheck.ir.traversal import Node, walk
from modelcheck.ir.type_relations.ordering import has_iteration_order
from modelcheck.ir.types import RecordType, SortType
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span


@dataclass(frozen=True, slots=True)
class Root:
    """A field (`self.view`), or a local of the body that the path of calls `frame` leads to."""

    name: str
    frame: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Adding:
    """Rounds add to a set or a bag: in any order they add up to the same."""


@dataclass(frozen=True, slots=True)
class Removing:
    """Rounds take members out of a set: in any order the same are left."""


Position: TypeAlias = tuple[tuple[int, ...], ...]
"""Where an element is in a key, or each of its parts: `b` is at 1 in `(a, b)`."""


@dataclass(frozen=True, slots=True)
class DisjointWrite:
    """Rounds write under their own element, which is in the key `depth` levels down."""

    depth: int
    at: Position


WritePattern: TypeAlias = Adding | Removing | DisjointWrite


@dataclass(frozen=True, slots=True)
class WriteSummary:
    """In which ways, all of them order-blind, the rounds of a loop have written a root.

    With no way left, the last round decides; for locals that is found when they are read.
    `carried`: another round may have written it, not only the one at hand.
    """

    ways: frozenset[WritePattern]
    carried: bool = False


Known: TypeAlias = Mapping[tuple[int, Root], WriteSummary]
"""The marks that each loop, by its identity, has made so far."""


def find_symmetry_breaks(module: Module, bodies: CallGraph) -> tuple[Diagnostic, ...]:
    """Find what lets the order of a loop show that has none (MC187, MC188, MC189)."""
    findings: list[Diagnostic] = []
    for function in bodies.all_functions(module):
        loops = [each for each in bodies.nodes(function) if isinstance(each, For)]
        loops = [each for each in loops if is_unordered(each)]
        if loops:
            rounds = _CommutativityAnalysis()
            rounds.run(function.body, {})
            findings += rounds.findings
            for loop in loops:
                findings += _left(loop)
    return tuple(dict.fromkeys(findings))


def is_unordered(loop: For) -> bool:
    """Tell whether the rounds of `loop` come in an order that means nothing."""
    match loop.iterable:
        case Domain(SortType(symmetric=symmetric)):
            return symmetric
        case Domain():
            return False
        case iterable:
            return not has_iteration_order(iterable.type)


def distinct_loop_variables(loop: For) -> tuple[str, ...]:
    """Give the targets that have another value in each round, and keep it."""
    own = loop.targets[:1] if isinstance(loop.iterable, Items) else loop.targets
    is_whole = loop.unpack == isinstance(loop.iterable, Items)
    return tuple(name for name in own if is_whole and not _assigns(loop, name))


def _own_parts(loop: For) -> tuple[str, ...]:
    """Give the names that are another element together in each round, and keep it."""
    if loop.unpack and not isinstance(loop.iterable, Items):
        return () if any(_assigns(loop, name) for name in loop.targets) else loop.targets
    return _taken_apart(loop)


def _taken_apart(loop: For) -> tuple[str, ...]:
    """Give the names that the body begins with giving to the parts of its own element.

    In `for (a, b), n in table.items()`, these are `a` and `b`.
    """
    wholes, parts = {*distinct_loop_variables(loop)}, dict[str, str]()
    for statement in loop.body:
        match statement:
            case Assign(LocalPlace(name), Local(whole)) if whole in wholes:
                if _assignments(loop, name) == 1:
                    wholes.add(name)
            case Assign(LocalPlace(name), Attribute(Local(whole, RecordType(fields=of)), part)) if (
                whole in wholes
            ):
                if _assignments(loop, name) == 1:
                    parts[part] = name
                if len(parts) == len(of):
                    return tuple(parts[each] for each, _ in of)
            case _:
                break
    return ()


def _under(loop: For) -> str:
    """Give the key that a round has for itself, as the author would write it."""
    if parts := _taken_apart(loop):
        return ", ".join(parts)
    return loop.targets[0] if isinstance(loop.iterable, Items) else ", ".join(loop.targets)


def _locals_in(key: Expr, place: tuple[int, ...] = ()) -> Iterator[tuple[str, tuple[int, ...]]]:
    """Give the locals that a key is, or is made of, and where each is in it."""
    match key:
        case Local(name):
            yield name, place
        case Narrow(operand):
            yield from _locals_in(operand, place)
        case MakeRecord(values):
            for index, value in enumerate(values):
                yield from _locals_in(value, (*place, index))
        case _:
            pass


def _what(loop: For) -> str:
    """Give what the loop runs over, as the author names it."""
    match loop.iterable:
        case FieldRead(name) | Keys(FieldRead(name)):
            return f"self.{name}"
        case Items(FieldRead(name)):
            return f"self.{name}.items()"
        case iterable:
            return show_expr(iterable)


def _left(loop: For) -> Iterator[Diagnostic]:
    """Find how the loop is left early, unless only the fact of leaving is told."""
    name = _what(loop)
    for broken in _breaks(loop.body):
        yield UnorderedLoopEarlyExit("break", name, span=broken.span)
    inner = [node for each in loop.body for node in walk(each)]
    returns = [node for node in inner if isinstance(node, Return)]
    values = {node.value for node in returns}
    writes = any(
        isinstance(node, CallStmt)
        or (isinstance(node, Assign) and isinstance(root_of(node.place), FieldPlace))
        for node in inner
    )
    told = len(values) == 1 and all(isinstance(each, Literal) for each in values) and not writes
    # Which round comes first, one that returns or one that disables the step, must not show.
    told = told and not any(isinstance(node, Require) for node in inner)
    told = told and not any(map(is_nondeterministic, loop.body))
    if not told:
        for each in returns:
            yield UnorderedLoopEarlyExit("return", name, span=each.span)


def _breaks(body: tuple[Stmt, ...]) -> Iterator[Break]:
    for statement in body:
        match statement:
            case Break():
                yield statement
            case If(_, then, otherwise):
                yield from _breaks(then)
                yield from _breaks(otherwise)
            case _:
                pass


class _CommutativityAnalysis(ForwardAnalysis[Known]):
    def __init__(self) -> None:
        self.findings: list[Diagnostic] = []
        self.loops: list[For] = []
        """The loops around without an order, in helpers too."""
        self.known_loops: dict[int, For] = {}
        self.variables: dict[Root, For] = {}
        """Whose own element a local is."""
        self.parts: dict[Root, For] = {}
        """Of whose own element a local is a part, as in `for a, b in self.edges`."""
        self.frame: tuple[int, ...] = ()
        self.counting: Root | None = None
        """The local that the assignment at hand counts up, as in `n += 1`."""
        self.counters: set[tuple[int, Root]] = set()
        """The locals that rounds count up: found once, wherever else they are read."""

    def join(self, left: Known, right: Known) -> Known:
        joined = dict(left)
        for key, mark in right.items():
            mine = joined.get(key, mark)
            joined[key] = WriteSummary(mine.ways & mark.ways, mine.carried or mark.carried)
        return joined

    def assign(self, statement: Assign, known: Known) -> Known:
        if not self.loops and not known:
            return known
        place, value = statement.place, statement.value
        self.counting = self._root(place) if is_increment(place, value) else None
        for part in other_operands(place, value):
            self._read(part, known)
        self.counting = None
        return self._write(place, value, statement.span, known)

    def visit_expr(self, expr: Expr, known: Known) -> Known:
        self._read(expr, known)
        return known

    def perform(self, statement: CallStmt, known: Known) -> Known | None:
        for argument in statement.call.arguments:
            self._read(argument, known)
        after = self._inside(statement.call, known) if self.loops else known
        if after is None or statement.result is None:
            return after
        for key in key_path(statement.result):
            self._read(key, after)
        return self._write(statement.result, None, statement.span, after)

    def visit_return(self, statement: Return, known: Known) -> Known:
        if statement.value is not None:
            self._read(statement.value, known)
        return known

    def enter_loop(self, loop: For, known: Known) -> Known:
        self._read(loop.iterable, known)
        if is_unordered(loop):
            self.loops.append(loop)
            self.known_loops[id(loop)] = loop
        return known

    def enter_iteration(self, loop: For, known: Known) -> Known:
        after = {
            key: replace(mark, carried=True) if key[0] == id(loop) else mark
            for key, mark in known.items()
        }
        own = distinct_loop_variables(loop) if is_unordered(loop) else ()
        parts = _own_parts(loop) if is_unordered(loop) else ()
        for name in dict.fromkeys((*loop.targets, *parts)):
            root = Root(name, self.frame)
            self.variables.pop(root, None)
            self.parts.pop(root, None)
            if name in own:
                self.variables[root] = loop
            if name in parts:
                self.parts[root] = loop
            after = self._renewed(root, after)
        return after

    def exit_loop(self, loop: For, known: Known) -> Known:
        if not is_unordered(loop):
            return known
        self.loops.pop()
        return {
            (number, root): replace(mark, carried=True) if number == id(loop) else mark
            for (number, root), mark in known.items()
            if number != id(loop) or not (mark.ways or root.name.startswith("self."))
        }

    def _write(self, place: Place, value: Expr | None, span: Span, known: Known) -> Known:
        """Give what is known after a write, having found one that shows an order."""
        root = self._root(place)
        is_field = isinstance(root_of(place), FieldPlace)
        if isinstance(place, LocalPlace) and not is_incremental_update(place, value):
            return self._renewed(root, known)
        after = dict(known)
        for loop in self.loops:
            key = (id(loop), root)
            before = known.get(key)
            if not is_field and before is not None and not before.ways and not before.carried:
                continue
            ways = frozenset(self._ways(place, value, loop))
            if before is not None:
                ways &= before.ways
            if is_field and not ways:
                written = SymmetricLoopWrite(root.name, _what(loop), _under(loop), span=span)
                self.findings.append(written)
                after.pop(key, None)
                continue
            after[key] = WriteSummary(ways, before is not None and before.carried)
        return after

    def _renewed(self, root: Root, known: Known) -> dict[tuple[int, Root], WriteSummary]:
        """Give what is known once a local has a new value, of the rounds at hand."""
        others = {key: mark for key, mark in known.items() if key[1] != root}
        return {**others, **{(id(each), root): WriteSummary(frozenset()) for each in self.loops}}

    def _ways(self, place: Place, value: Expr | None, loop: For) -> Iterator[WritePattern]:
        keys = key_path(place)
        for depth, key in enumerate(keys):
            for at in self._own_in(key, loop):
                yield DisjointWrite(depth, at)
        if value is None:
            return
        if is_insertion(place, value):
            yield Adding()
        if is_removal(place, value):
            yield Removing()
        changed = changed_key(place, value)
        if changed is not None:
            for at in self._own_in(changed, loop):
                yield DisjointWrite(len(keys), at)

    def _own_in(self, key: Expr, loop: For) -> Iterator[Position]:
        """Give where `key` has the element of the round at hand, or all of its parts.

        Two rounds with a key that has it at one position have different keys.
        """
        places: dict[str, tuple[int, ...]] = {}
        for name, place in _locals_in(key):
            places.setdefault(name, place)
            if self.variables.get(Root(name, self.frame)) is loop:
                yield (place,)
        parts = _own_parts(loop)
        if parts and all(
            name in places and self.parts.get(Root(name, self.frame)) is loop for name in parts
        ):
            yield tuple(places[name] for name in parts)

    def _read(self, node: Node, known: Known) -> None:
        """Find what `node` reads that other rounds may have written."""
        if self.loops or any(mark.carried for mark in known.values()):
            self._visit(node, (), frozenset(), known)

    def _visit(
        self, node: Node, keys: tuple[Expr, ...], hidden: frozenset[str], known: Known
    ) -> None:
        """Look at a node that is then asked for `keys`; comprehensions hide names."""
        match node:
            case Lookup(operand, key) | Index(operand, key) | CountOf(operand, key):
                self._visit(key, (), hidden, known)
                self._visit(operand, (key, *keys), hidden, known)
            case GetOr(operand, key, default):
                self._visit(key, (), hidden, known)
                self._visit(default, (), hidden, known)
                self._visit(operand, (key, *keys), hidden, known)
            case Membership(element, container):
                self._visit(element, (), hidden, known)
                self._visit(container, (element,), hidden, known)
            case Narrow(operand):
                self._visit(operand, keys, hidden, known)
            case FieldRead(name):
                self._look_up(Root(f"self.{name}"), keys, hidden, node.span, known)
            case Local(name):
                if name not in hidden:
                    self._look_up(Root(name, self.frame), keys, hidden, node.span, known)
            case _:
                if isinstance(node, Call) and self.loops:
                    self._inside(node, known, hidden)
                for each, inner in children_with_binders(node, hidden):
                    self._visit(each, (), inner, known)

    def _look_up(
        self, root: Root, keys: tuple[Expr, ...], hidden: frozenset[str], span: Span, known: Known
    ) -> None:
        for (number, written), mark in known.items():
            if written != root or not mark.carried:
                continue
            loop = self.known_loops[number]
            own = any(
                isinstance(way, DisjointWrite)
                and way.depth < len(keys)
                and way.at in self._own_in(keys[way.depth], loop)
                and not _mentions(keys[way.depth], hidden)
                for way in mark.ways
            )
            if not own and (number, root) not in self.counters:
                self._report_read(root, loop, span)

    def _report_read(self, root: Root, loop: For, span: Span) -> None:
        sort, variable = _what(loop), loop.targets[0]
        instead = f"read it before the loop, or only under `[{_under(loop)}]`"
        if root == self.counting:
            self.counters.add((id(loop), root))
            instead = (
                f"write `{root.name} = sum(1 for {variable} in {sort} if ...)`, without a loop"
            )
        self.findings.append(SymmetricLoopRead(root.name, sort, instead, span=span))

    def _inside(
        self, call: Call, known: Known, hidden: frozenset[str] = frozenset()
    ) -> Known | None:
        """Give what is known after a helper was run; comprehensions hide names from its call."""
        outer = self.frame
        self.frame = (*outer, id(call))
        for parameter, argument in zip(call.function.parameters, call.arguments, strict=True):
            if isinstance(argument, Local) and argument.name not in hidden:
                loop = self.variables.get(Root(argument.name, outer))
                if loop is not None:
                    self.variables[Root(parameter.name, self.frame)] = loop
        after = self.outcome(call.function.body, known)
        self.frame = outer
        return after

    def _root(self, place: Place) -> Root:
        root = root_of(place)
        if isinstance(root, FieldPlace):
            return Root(f"self.{root.name}")
        return Root(root.name, self.frame)


def _assigns(loop: For, name: str) -> bool:
    """Tell whether the rounds of `loop` give a local another value."""
    return _assignments(loop, name) > 0


def _assignments(loop: For, name: str) -> int:
    """Count the statements in the rounds of `loop` that give a local a value."""
    count = 0
    for node in chain.from_iterable(map(walk, loop.body)):
        match node:
            case Assign(LocalPlace(other)) | CallStmt(result=LocalPlace(other)) if other == name:
                count += 1
            case For(targets=targets) if name in targets:
                count += 1
            case _:
                pass
    return count


def _mentions(expr: Expr, names: frozenset[str]) -> bool:
    return any(isinstance(each, Local) and each.name in names for each in walk(expr))
