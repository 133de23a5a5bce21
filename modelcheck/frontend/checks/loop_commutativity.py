"""Check that the iterations of a loop over an unordered collection commute.

    for p in Process:                    # or over a set, or the keys or items of a dict
        self.view[p] = set()             # each iteration has its own key
        self.network.add(Message(p))     # insertions commute
        if len(self.network) < 3: ...    # reads other iterations' writes: rejected

If they commute, the iteration order is unobservable and symmetry is preserved.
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
    """A field (`self.view`), or a local in the call stack `frame`."""

    name: str
    frame: tuple[int, ...] = ()


@dataclass(frozen=True, slots=True)
class Adding:
    """Iterations insert into a set or bag, which commutes."""


@dataclass(frozen=True, slots=True)
class Removing:
    """Iterations remove members from a set, which commutes."""


Position: TypeAlias = tuple[tuple[int, ...], ...]
"""The index path of the loop element, or of each of its items, in a key: `b` is at 1 in `(a, b)`.
"""


@dataclass(frozen=True, slots=True)
class DisjointWrite:
    """Iterations write under distinct keys: the key at `depth` contains the loop element."""

    depth: int
    at: Position


WritePattern: TypeAlias = Adding | Removing | DisjointWrite


@dataclass(frozen=True, slots=True)
class WriteSummary:
    """The commutative patterns that all of a loop's writes to one root follow.

    If there are none, the last iteration wins; for a local this is reported only when it is read.
    `carried` means that an earlier iteration may have written it (a loop-carried dependence).
    """

    ways: frozenset[WritePattern]
    carried: bool = False


Known: TypeAlias = Mapping[tuple[int, Root], WriteSummary]
"""The write summaries so far, by loop identity and root."""


def find_symmetry_breaks(module: Module, call_graph: CallGraph) -> tuple[Diagnostic, ...]:
    """Report unordered loops whose iteration order is observable (MC187, MC188, MC189)."""
    diagnostics: list[Diagnostic] = []
    for function in call_graph.all_functions(module):
        loops = [each for each in call_graph.nodes(function) if isinstance(each, For)]
        loops = [each for each in loops if is_unordered(each)]
        if loops:
            analysis = _CommutativityAnalysis()
            analysis.run(function.body, {})
            diagnostics += analysis.diagnostics
            for loop in loops:
                diagnostics += _left(loop)
    return tuple(dict.fromkeys(diagnostics))


def is_unordered(loop: For) -> bool:
    """Return whether `loop` has no defined iteration order."""
    match loop.iterable:
        case Domain(SortType(symmetric=symmetric)):
            return symmetric
        case Domain():
            return False
        case iterable:
            return not has_iteration_order(iterable.type)


def distinct_loop_variables(loop: For) -> tuple[str, ...]:
    """Return the targets that differ in every iteration and are never reassigned."""
    candidates = loop.targets[:1] if isinstance(loop.iterable, Items) else loop.targets
    binds_whole_element = loop.unpack == isinstance(loop.iterable, Items)
    return tuple(name for name in candidates if binds_whole_element and not _assigns(loop, name))


def _own_parts(loop: For) -> tuple[str, ...]:
    """Return unpacked names that together identify an iteration and are never reassigned."""
    if loop.unpack and not isinstance(loop.iterable, Items):
        return () if any(_assigns(loop, name) for name in loop.targets) else loop.targets
    return _taken_apart(loop)


def _taken_apart(loop: For) -> tuple[str, ...]:
    """Return the names into which the body's first statements unpack the loop element.

    In `for (a, b), n in table.items()`, these are `a` and `b`.
    """
    element_aliases, parts = {*distinct_loop_variables(loop)}, dict[str, str]()
    for statement in loop.body:
        match statement:
            case Assign(LocalPlace(name), Local(source)) if source in element_aliases:
                if _assignments(loop, name) == 1:
                    element_aliases.add(name)
            case Assign(
                LocalPlace(name), Attribute(Local(source, RecordType(fields=fields)), part)
            ) if source in element_aliases:
                if _assignments(loop, name) == 1:
                    parts[part] = name
                if len(parts) == len(fields):
                    return tuple(parts[each] for each, _ in fields)
            case _:
                break
    return ()


def _under(loop: For) -> str:
    """Format the key that identifies an iteration, as the user would write it."""
    if parts := _taken_apart(loop):
        return ", ".join(parts)
    return loop.targets[0] if isinstance(loop.iterable, Items) else ", ".join(loop.targets)


def _locals_in(key: Expr, place: tuple[int, ...] = ()) -> Iterator[tuple[str, tuple[int, ...]]]:
    """Yield the locals of which a key is built, each with its index path."""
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
    """Format the loop's iterable as in the source."""
    match loop.iterable:
        case FieldRead(name) | Keys(FieldRead(name)):
            return f"self.{name}"
        case Items(FieldRead(name)):
            return f"self.{name}.items()"
        case iterable:
            return show_expr(iterable)


def _left(loop: For) -> Iterator[Diagnostic]:
    """Report `break` and `return`, except a side-effect-free return of one literal."""
    name = _what(loop)
    for break_statement in _breaks(loop.body):
        yield UnorderedLoopEarlyExit("break", name, span=break_statement.span)
    inner = [node for each in loop.body for node in walk(each)]
    returns = [node for node in inner if isinstance(node, Return)]
    values = {node.value for node in returns}
    writes = any(
        isinstance(node, CallStmt)
        or (isinstance(node, Assign) and isinstance(root_of(node.place), FieldPlace))
        for node in inner
    )
    is_order_independent = (
        len(values) == 1 and all(isinstance(each, Literal) for each in values) and not writes
    )
    # It must not matter whether a returning or a disabling iteration comes first.
    is_order_independent = is_order_independent and not any(
        isinstance(node, Require) for node in inner
    )
    is_order_independent = is_order_independent and not any(map(is_nondeterministic, loop.body))
    if not is_order_independent:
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
        self.diagnostics: list[Diagnostic] = []
        self.loops: list[For] = []
        """The enclosing unordered loops, including those in callers."""
        self.loops_by_id: dict[int, For] = {}
        self.element_variables: dict[Root, For] = {}
        """For each local that holds a loop's element, that loop."""
        self.item_variables: dict[Root, For] = {}
        """For each local unpacked from a loop's element, as in `for a, b in self.edges`, that loop.
        """
        self.frame: tuple[int, ...] = ()
        self.incremented: Root | None = None
        """The local that the current assignment increments, as in `n += 1`."""
        self.counters: set[tuple[int, Root]] = set()
        """The counters already reported, so that further reads of them are not."""

    def join(self, left: Known, right: Known) -> Known:
        joined = dict(left)
        for key, summary in right.items():
            existing = joined.get(key, summary)
            joined[key] = WriteSummary(
                existing.ways & summary.ways, existing.carried or summary.carried
            )
        return joined

    def assign(self, statement: Assign, state: Known) -> Known:
        if not self.loops and not state:
            return state
        place, value = statement.place, statement.value
        self.incremented = self._root(place) if is_increment(place, value) else None
        for part in other_operands(place, value):
            self._read(part, state)
        self.incremented = None
        return self._write(place, value, statement.span, state)

    def visit_expr(self, expr: Expr, state: Known) -> Known:
        self._read(expr, state)
        return state

    def perform(self, statement: CallStmt, state: Known) -> Known | None:
        for argument in statement.call.arguments:
            self._read(argument, state)
        after = self._inside(statement.call, state) if self.loops else state
        if after is None or statement.result is None:
            return after
        for key in key_path(statement.result):
            self._read(key, after)
        return self._write(statement.result, None, statement.span, after)

    def visit_return(self, statement: Return, state: Known) -> Known:
        if statement.value is not None:
            self._read(statement.value, state)
        return state

    def enter_loop(self, loop: For, state: Known) -> Known:
        self._read(loop.iterable, state)
        if is_unordered(loop):
            self.loops.append(loop)
            self.loops_by_id[id(loop)] = loop
        return state

    def enter_iteration(self, loop: For, state: Known) -> Known:
        after = {
            key: replace(summary, carried=True) if key[0] == id(loop) else summary
            for key, summary in state.items()
        }
        distinct = distinct_loop_variables(loop) if is_unordered(loop) else ()
        parts = _own_parts(loop) if is_unordered(loop) else ()
        for name in dict.fromkeys((*loop.targets, *parts)):
            root = Root(name, self.frame)
            self.element_variables.pop(root, None)
            self.item_variables.pop(root, None)
            if name in distinct:
                self.element_variables[root] = loop
            if name in parts:
                self.item_variables[root] = loop
            after = self._renewed(root, after)
        return after

    def exit_loop(self, loop: For, state: Known) -> Known:
        if not is_unordered(loop):
            return state
        self.loops.pop()
        return {
            (loop_id, root): replace(summary, carried=True) if loop_id == id(loop) else summary
            for (loop_id, root), summary in state.items()
            if loop_id != id(loop) or not (summary.ways or root.name.startswith("self."))
        }

    def _write(self, place: Place, value: Expr | None, span: Span, state: Known) -> Known:
        """Return the state after a write, and report it if it does not commute."""
        root = self._root(place)
        is_field = isinstance(root_of(place), FieldPlace)
        if isinstance(place, LocalPlace) and not is_incremental_update(place, value):
            return self._renewed(root, state)
        after = dict(state)
        for loop in self.loops:
            key = (id(loop), root)
            before = state.get(key)
            if not is_field and before is not None and not before.ways and not before.carried:
                continue
            patterns = frozenset(self._ways(place, value, loop))
            if before is not None:
                patterns &= before.ways
            if is_field and not patterns:
                written = SymmetricLoopWrite(root.name, _what(loop), _under(loop), span=span)
                self.diagnostics.append(written)
                after.pop(key, None)
                continue
            after[key] = WriteSummary(patterns, before is not None and before.carried)
        return after

    def _renewed(self, root: Root, state: Known) -> dict[tuple[int, Root], WriteSummary]:
        """Return the state after the current iteration overwrites a local."""
        others = {key: summary for key, summary in state.items() if key[1] != root}
        return {**others, **{(id(each), root): WriteSummary(frozenset()) for each in self.loops}}

    def _ways(self, place: Place, value: Expr | None, loop: For) -> Iterator[WritePattern]:
        keys = key_path(place)
        for depth, key in enumerate(keys):
            for position in self._own_in(key, loop):
                yield DisjointWrite(depth, position)
        if value is None:
            return
        if is_insertion(place, value):
            yield Adding()
        if is_removal(place, value):
            yield Removing()
        changed = changed_key(place, value)
        if changed is not None:
            for position in self._own_in(changed, loop):
                yield DisjointWrite(len(keys), position)

    def _own_in(self, key: Expr, loop: For) -> Iterator[Position]:
        """Yield the positions in `key` of the current loop element, or of all its items.

        Keys with the element at the same position differ between iterations.
        """
        places: dict[str, tuple[int, ...]] = {}
        for name, place in _locals_in(key):
            places.setdefault(name, place)
            if self.element_variables.get(Root(name, self.frame)) is loop:
                yield (place,)
        parts = _own_parts(loop)
        if parts and all(
            name in places and self.item_variables.get(Root(name, self.frame)) is loop
            for name in parts
        ):
            yield tuple(places[name] for name in parts)

    def _read(self, node: Node, state: Known) -> None:
        """Report reads in `node` of what other iterations may have written."""
        if self.loops or any(summary.carried for summary in state.values()):
            self._visit(node, (), frozenset(), state)

    def _visit(
        self, node: Node, keys: tuple[Expr, ...], shadowed: frozenset[str], state: Known
    ) -> None:
        """Check the reads in a node subscripted by `keys`; `shadowed` are comprehension names."""
        match node:
            case Lookup(operand, key) | Index(operand, key) | CountOf(operand, key):
                self._visit(key, (), shadowed, state)
                self._visit(operand, (key, *keys), shadowed, state)
            case GetOr(operand, key, default):
                self._visit(key, (), shadowed, state)
                self._visit(default, (), shadowed, state)
                self._visit(operand, (key, *keys), shadowed, state)
            case Membership(element, container):
                self._visit(element, (), shadowed, state)
                self._visit(container, (element,), shadowed, state)
            case Narrow(operand):
                self._visit(operand, keys, shadowed, state)
            case FieldRead(name):
                self._look_up(Root(f"self.{name}"), keys, shadowed, node.span, state)
            case Local(name):
                if name not in shadowed:
                    self._look_up(Root(name, self.frame), keys, shadowed, node.span, state)
            case _:
                if isinstance(node, Call) and self.loops:
                    self._inside(node, state, shadowed)
                for each, inner in children_with_binders(node, shadowed):
                    self._visit(each, (), inner, state)

    def _look_up(
        self, root: Root, keys: tuple[Expr, ...], shadowed: frozenset[str], span: Span, state: Known
    ) -> None:
        for (loop_id, written), summary in state.items():
            if written != root or not summary.carried:
                continue
            loop = self.loops_by_id[loop_id]
            reads_own_key = any(
                isinstance(pattern, DisjointWrite)
                and pattern.depth < len(keys)
                and pattern.at in self._own_in(keys[pattern.depth], loop)
                and not _mentions(keys[pattern.depth], shadowed)
                for pattern in summary.ways
            )
            if not reads_own_key and (loop_id, root) not in self.counters:
                self._report_read(root, loop, span)

    def _report_read(self, root: Root, loop: For, span: Span) -> None:
        iterable, variable = _what(loop), loop.targets[0]
        hint = f"read it before the loop, or only under `[{_under(loop)}]`"
        if root == self.incremented:
            self.counters.add((id(loop), root))
            hint = (
                f"write `{root.name} = sum(1 for {variable} in {iterable} if ...)`, without a loop"
            )
        self.diagnostics.append(SymmetricLoopRead(root.name, iterable, hint, span=span))

    def _inside(
        self, call: Call, state: Known, shadowed: frozenset[str] = frozenset()
    ) -> Known | None:
        """Return the state after a call; `shadowed` are comprehension names at the call site."""
        outer = self.frame
        self.frame = (*outer, id(call))
        for parameter, argument in zip(call.function.parameters, call.arguments, strict=True):
            if isinstance(argument, Local) and argument.name not in shadowed:
                loop = self.element_variables.get(Root(argument.name, outer))
                if loop is not None:
                    self.element_variables[Root(parameter.name, self.frame)] = loop
        after = self.outcome(call.function.body, state)
        self.frame = outer
        return after

    def _root(self, place: Place) -> Root:
        root = root_of(place)
        if isinstance(root, FieldPlace):
            return Root(f"self.{root.name}")
        return Root(root.name, self.frame)


def _assigns(loop: For, name: str) -> bool:
    return _assignments(loop, name) > 0


def _assignments(loop: For, name: str) -> int:
    """Count the statements in the loop's body that assign the local."""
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
