"""Check that the iterations of a loop over an unordered collection commute.

    for p in Process:                    # or over a set, or the keys or items of a dict
        self.view[p] = set()             # each iteration has its own key
        self.network.add(Message(p))     # insertions commute
        if len(self.network) < 3: ...    # reads other iterations' writes: rejected

If they commute, the iteration order is unobservable and symmetry is preserved.  With the facts of
`list_orders`, only those iterations have to commute that may change places.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.compiler.checks import update_patterns
from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.compiler.checks.dataflow import Exits, ForwardAnalysis
from modelcheck.compiler.lowering.core import access_paths
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import Node, children_with_binders, has_node, walk
from modelcheck.ir.types import ListType, RecordType
from modelcheck.ir.writes import block_writes, written_fields
from modelcheck.loader.errors import checks
from modelcheck.passes.expr_properties import may_choose, uses_any_local
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span

if TYPE_CHECKING:
    from modelcheck.compiler.checks.list_orders import ListOrders


@frozen(slots=True)
class Root:
    """A field (`self.view`), or a local in the call stack `frame`."""

    name: str
    frame: tuple[int, ...] = ()


@frozen(slots=True)
class Insertion:
    """Iterations insert into a set or bag, or add to a number, which commutes."""


@frozen(slots=True)
class Removal:
    """Iterations remove members from a set, which commutes."""


@frozen(slots=True)
class Grouping:
    """Iterations add to the sets in a dict, creating those that are missing, which commutes."""


KeyPosition: TypeAlias = Hashable
"""The index path of the loop element, or of each of its items, in a key: `b` is at 1 in `(a, b)`.

Or else one of `ListOrders.key_positions`.
"""


@frozen(slots=True)
class DisjointWrite:
    """Iterations write under distinct keys: the key at `depth` contains the loop element."""

    depth: int
    position: KeyPosition


@frozen(slots=True)
class ConstantWrite:
    """Iterations store the same literal under `depth` keys, as in `found = True`."""

    depth: int
    value: ex.Literal


WritePattern: TypeAlias = Insertion | Removal | Grouping | DisjointWrite | ConstantWrite


@frozen(slots=True)
class WriteSummary:
    """The commutative patterns that all of a loop's writes to one root follow.

    If there are none, the last iteration wins; for a local this is reported only when it is read.
    `carried` means that an earlier iteration may have written it (a loop-carried dependence).
    """

    patterns: frozenset[WritePattern]
    carried: bool = False
    selectors: frozenset[tuple[str | None, ...]] = frozenset({()})
    """For each write, the record field that each of its keys selects, if it does."""


WriteSummaries: TypeAlias = Mapping[tuple[int, Root], WriteSummary]
"""The write summaries so far, by loop identity and root."""


def find_symmetry_breaks(
    module: Module, call_graph: CallGraph, orders: ListOrders | None = None
) -> tuple[Diagnostic, ...]:
    """Report unordered loops whose iteration order is observable (MC187, MC188, MC189)."""
    diagnostics: list[Diagnostic] = []
    for function in call_graph.all_functions(module):
        loops = [node for node in call_graph.nodes(function) if isinstance(node, st.For)]
        loops = [candidate for candidate in loops if is_unordered_loop(candidate)]
        if loops:
            analysis = _CommutativityAnalysis(function, orders)
            analysis.analyse_block(function.body, {})
            diagnostics += analysis.diagnostics
            # Whatever `orders` knows, the engines may run these loops past a `return`.
            for loop in loops:
                diagnostics += _check_early_exits(loop)
    return tuple(dict.fromkeys(diagnostics))


def is_unordered_loop(loop: st.For) -> bool:
    """Return whether `loop` has no defined iteration order."""
    return not has_defined_order(loop.iterable)


def distinct_loop_variables(loop: st.For) -> tuple[str, ...]:
    """Return the targets that identify an iteration and are never reassigned.

    An element may repeat: two iterations with the same element are the same operation.
    """
    candidates = loop.targets[:1] if isinstance(loop.iterable, ex.Items) else loop.targets
    binds_whole_element = loop.unpack == isinstance(loop.iterable, ex.Items)
    return tuple(
        name for name in candidates if binds_whole_element and not _count_assignments(loop, name)
    )


def _unpacked_element_names(loop: st.For) -> tuple[str, ...]:
    """Return unpacked names that together identify an iteration and are never reassigned."""
    if loop.unpack and not isinstance(loop.iterable, ex.Items):
        return () if any(_count_assignments(loop, name) for name in loop.targets) else loop.targets
    return _names_unpacked_in_body(loop)


def _names_unpacked_in_body(loop: st.For) -> tuple[str, ...]:
    """Return the names into which the body's first statements unpack the loop element.

    In `for (a, b), n in table.items()`, these are `a` and `b`.
    """
    element_aliases, parts = {*distinct_loop_variables(loop)}, dict[str, str]()
    for statement in loop.body:
        match statement:
            case st.Assign(st.LocalPlace(name), ex.Local(source)) if source in element_aliases:
                if _count_assignments(loop, name) == 1:
                    element_aliases.add(name)
            case st.Assign(
                st.LocalPlace(name), ex.Attribute(ex.Local(source, RecordType(fields=fields)), part)
            ) if source in element_aliases:
                if _count_assignments(loop, name) == 1:
                    parts[part] = name
                if len(parts) == len(fields):
                    return tuple(parts[field] for field, _ in fields)
            case _:
                break
    return ()


def _locals_in_key(key: Expr, place: tuple[int, ...] = ()) -> Iterator[tuple[str, tuple[int, ...]]]:
    """Yield the locals of which a key is built, each with its index path."""
    match key:
        case ex.Local(name):
            yield name, place
        case ex.Narrow(operand):
            yield from _locals_in_key(operand, place)
        case ex.MakeRecord(values):
            for index, value in enumerate(values):
                yield from _locals_in_key(value, (*place, index))
        case _:
            pass


def _format_iterable(loop: st.For) -> str:
    """Format the loop's iterable as in the source."""
    match loop.iterable:
        case ex.FieldRead(name) | ex.Keys(ex.FieldRead(name)):
            return f"self.{name}"
        case ex.Items(ex.FieldRead(name)):
            return f"self.{name}.items()"
        case ex.Convert(operand, ListType()):
            return _format_iterable(replace(loop, iterable=operand))
        case ex.ListComprehension(generators=[generator]):
            return _format_iterable(replace(loop, iterable=generator.iterable))
        case iterable:
            from modelcheck.ir.printer.expressions import show_expr  # only a diagnostic needs it

            return show_expr(iterable)


def _iterated_collection(loop: st.For) -> checks.Unordered:
    from modelcheck.compiler.checks import order_diagnostics  # start-up time

    return order_diagnostics.as_unordered(loop.iterable, loop.span)


def _check_early_exits(loop: st.For) -> Iterator[Diagnostic]:
    """Report `break` and `return`, except a side-effect-free return of one literal."""
    name = _format_iterable(loop)
    for break_statement in _find_breaks(loop.body):
        yield checks.UnorderedLoopEarlyExit(
            "break",
            name,
            span=break_statement.span,
            collection=_iterated_collection(loop),
        )
    inner = [*walk(*loop.body)]
    returns = [node for node in inner if isinstance(node, st.Return)]
    values = {node.value for node in returns}
    writes = has_node(st.CallStmt, loop) or bool(written_fields(loop.body))
    has_one_result = len(values) == 1 and all(isinstance(value, ex.Literal) for value in values)
    # It must not matter whether a returning or a disabling iteration comes first.
    may_disable = any(isinstance(node, st.Require) for node in inner)
    if not has_one_result or writes or may_disable or any(map(may_choose, loop.body)):
        for return_ in returns:
            yield checks.UnorderedLoopEarlyExit(
                "return", name, span=return_.span, collection=_iterated_collection(loop)
            )


def _find_breaks(body: tuple[Stmt, ...]) -> Iterator[st.Break]:
    for statement in body:
        match statement:
            case st.Break():
                yield statement
            case st.If(_, then, otherwise):
                yield from _find_breaks(then)
                yield from _find_breaks(otherwise)
            case _:
                pass


class _CommutativityAnalysis(ForwardAnalysis[WriteSummaries]):
    def __init__(self, function: st.Function, orders: ListOrders | None) -> None:
        self.function = function
        self.orders = orders
        self.diagnostics: list[Diagnostic] = []
        self.loops: list[st.For] = []
        """The enclosing unordered loops, including those in callers."""
        self.loops_by_id: dict[int, st.For] = {}
        self.element_variables: dict[Root, st.For] = {}
        """For each local that holds a loop's element, that loop."""
        self.item_variables: dict[Root, st.For] = {}
        """For each local unpacked from a loop's element, as in `for a, b in self.edges`, that loop.
        """
        self.frame: tuple[int, ...] = ()

    def join(self, left: WriteSummaries, right: WriteSummaries) -> WriteSummaries:
        joined = dict(left)
        for key, summary in right.items():
            existing = joined.get(key, summary)
            joined[key] = WriteSummary(
                existing.patterns & summary.patterns,
                existing.carried or summary.carried,
                existing.selectors | summary.selectors,
            )
        return joined

    def analyse_block(self, body: tuple[Stmt, ...], state: WriteSummaries) -> Exits[WriteSummaries]:
        return super().analyse_block(update_patterns.fuse_groupings(body, self.function), state)

    def visit_assign(self, statement: st.Assign, state: WriteSummaries) -> WriteSummaries:
        if not self.loops and not state:
            return state
        place, value = statement.place, statement.value
        for part in update_patterns.operands_besides_target(place, value):
            self._check_reads(part, state)
        return self._record_write(place, value, statement.span, state)

    def visit_expr(self, expr: Expr, state: WriteSummaries) -> WriteSummaries:
        self._check_reads(expr, state)
        return state

    def visit_call(self, statement: st.CallStmt, state: WriteSummaries) -> WriteSummaries | None:
        for argument in statement.call.arguments:
            self._check_reads(argument, state)
        after = self._analyse_callee(statement.call, state) if self.loops else state
        if after is None or statement.result is None:
            return after
        for key in update_patterns.key_path(statement.result):
            self._check_reads(key, after)
        return self._record_write(statement.result, None, statement.span, after)

    def enter_loop(self, loop: st.For, state: WriteSummaries) -> WriteSummaries:
        self._check_reads(loop.iterable, state)
        if self._is_unordered(loop):
            self.loops.append(loop)
            self.loops_by_id[id(loop)] = loop
        return state

    def enter_iteration(self, loop: st.For, state: WriteSummaries) -> WriteSummaries:
        after = {
            key: replace(summary, carried=True) if key[0] == id(loop) else summary
            for key, summary in state.items()
        }
        distinct = distinct_loop_variables(loop) if is_unordered_loop(loop) else ()
        parts = _unpacked_element_names(loop) if is_unordered_loop(loop) else ()
        for name in dict.fromkeys((*loop.targets, *parts)):
            root = Root(name, self.frame)
            self.element_variables.pop(root, None)
            self.item_variables.pop(root, None)
            if name in distinct:
                self.element_variables[root] = loop
            if name in parts:
                self.item_variables[root] = loop
            after = self._record_overwrite(root, after)
        return after

    def exit_loop(self, loop: st.For, state: WriteSummaries) -> WriteSummaries:
        if not self._is_unordered(loop):
            return state
        self.loops.pop()
        # A local that the last iteration decides stays marked, so that a later read is reported.
        return {
            (loop_id, root): replace(summary, carried=True) if loop_id == id(loop) else summary
            for (loop_id, root), summary in state.items()
            if loop_id != id(loop) or not (summary.patterns or root.name.startswith("self."))
        }

    def _is_unordered(self, loop: st.For) -> bool:
        if self.orders and self.orders.is_ordered(loop.iterable):
            return False
        return is_unordered_loop(loop)

    def _is_exempt(self, access: Node, root: Root, loop: st.For) -> bool:
        """Return whether an access to a field is only in iterations that keep their place.

        A local is never exempt, since conflicting writes to it are reported only at a read.
        """
        if self.orders is None or not root.name.startswith("self."):
            return False
        return self.orders.is_never_reordered(access, loop)

    def _record_write(
        self, place: st.Place, value: Expr | None, span: Span, state: WriteSummaries
    ) -> WriteSummaries:
        """Return the state after a write, and report it if it does not commute."""
        root = self._place_root(place)
        is_field = isinstance(st.root_place(place), st.FieldPlace)
        if isinstance(place, st.LocalPlace) and not update_patterns.is_incremental_update(
            place, value
        ):
            return self._record_overwrite(root, state, value)
        after = dict(state)
        for loop in self.loops:
            if self._is_exempt(place, root, loop):
                continue
            key = (id(loop), root)
            before = state.get(key)
            # This iteration has overwritten the local, so updating it depends on no other one.
            if not is_field and before is not None and not before.patterns and not before.carried:
                continue
            patterns = frozenset(self._write_patterns(place, value, loop))
            if before is not None:
                patterns &= before.patterns
            if is_field and not patterns:
                written = checks.SymmetricLoopWrite(
                    root.name,
                    _format_iterable(loop),
                    span=span,
                    collection=_iterated_collection(loop),
                )
                self.diagnostics.append(written)
                after.pop(key, None)
                continue
            selectors = {
                tuple(map(access_paths.selector_name, update_patterns.key_path(place))),
                *(before.selectors if before else ()),
            }
            is_carried = before is not None and before.carried
            after[key] = WriteSummary(patterns, is_carried, frozenset(selectors))
        return after

    def _record_overwrite(
        self, root: Root, state: WriteSummaries, value: Expr | None = None
    ) -> dict[tuple[int, Root], WriteSummary]:
        """Return the state after the current iteration overwrites a local."""
        others = {key: summary for key, summary in state.items() if key[1] != root}
        summary = WriteSummary(
            frozenset({ConstantWrite(0, value)} if isinstance(value, ex.Literal) else ())
        )
        return {**others, **{(id(loop), root): summary for loop in self.loops}}

    def _write_patterns(
        self, place: st.Place, value: Expr | None, loop: st.For
    ) -> Iterator[WritePattern]:
        keys = update_patterns.key_path(place)
        for depth, (container, key) in enumerate(
            zip(access_paths.steps(place), keys, strict=False)
        ):
            if access_paths.has_distinct_places(container.type):
                for position in self._element_positions_in_key(key, loop):
                    yield DisjointWrite(depth, position)
        if value is None:
            return
        if update_patterns.is_insertion(place, value):
            yield Insertion()
        if isinstance(value, ex.Literal):
            yield ConstantWrite(len(keys), value)
        if update_patterns.is_removal(place, value):
            yield Removal()
        if update_patterns.grouped_members(place, value) is not None:
            yield Grouping()
        changed = update_patterns.changed_key(place, value)
        if changed is not None and access_paths.has_distinct_places(place.type):
            for position in self._element_positions_in_key(changed, loop):
                yield DisjointWrite(len(keys), position)

    def _element_positions_in_key(self, key: Expr, loop: st.For) -> Iterator[KeyPosition]:
        """Yield the positions in `key` of the current loop element, or of all its items.

        Keys with the element at the same position differ between iterations.
        """
        if self.orders:
            yield from self.orders.key_positions(key, loop)
        places: dict[str, tuple[int, ...]] = {}
        for name, place in _locals_in_key(key):
            places.setdefault(name, place)
            if self.element_variables.get(Root(name, self.frame)) is loop:
                yield (place,)
        parts = _unpacked_element_names(loop)
        if parts and all(
            name in places and self.item_variables.get(Root(name, self.frame)) is loop
            for name in parts
        ):
            yield tuple(places[name] for name in parts)

    def _check_reads(self, node: Node, state: WriteSummaries) -> None:
        """Report reads in `node` of what other iterations may have written."""
        if self.loops or any(summary.carried for summary in state.values()):
            self._check_subscripted_read(node, (), frozenset(), state)

    def _check_subscripted_read(
        self, node: Node, keys: tuple[Expr, ...], shadowed: frozenset[str], state: WriteSummaries
    ) -> None:
        """Check the reads in a node subscripted by `keys`; `shadowed` are comprehension names."""

        def check(part: Node, *subscripts: Expr) -> None:
            self._check_subscripted_read(part, subscripts, shadowed, state)

        match node:
            case ex.Lookup(operand, key) | ex.Index(operand, key) | ex.CountOf(operand, key):
                check(key)
                check(operand, key, *keys)
            case ex.GetOr(operand, key, default):
                check(key)
                check(default)
                check(operand, key, *keys)
            case ex.Membership(element, container):
                check(element)
                check(container, element)
            case ex.Attribute(operand, name):
                check(operand, access_paths.selector(name), *keys)
            case ex.Narrow(operand):
                check(operand, *keys)
            case ex.FieldRead(name):
                root = Root(f"self.{name}")
                self._check_carried_dependence(root, keys, shadowed, node, state)
            case ex.Local(name) if name not in shadowed:
                root = Root(name, self.frame)
                self._check_carried_dependence(root, keys, shadowed, node, state)
            case _:
                if isinstance(node, ex.Call) and self.loops:
                    self._analyse_callee(node, state, shadowed)
                for child, inner in children_with_binders(node, shadowed):
                    self._check_subscripted_read(child, (), inner, state)

    def _check_carried_dependence(
        self,
        root: Root,
        keys: tuple[Expr, ...],
        shadowed: frozenset[str],
        access: Expr,
        state: WriteSummaries,
    ) -> None:
        for (loop_id, written), summary in state.items():
            if written != root or not summary.carried:
                continue
            loop = self.loops_by_id[loop_id]
            reads_own_key = any(
                isinstance(pattern, DisjointWrite)
                and pattern.depth < len(keys)
                and pattern.position in self._element_positions_in_key(keys[pattern.depth], loop)
                and not uses_any_local(keys[pattern.depth], shadowed)
                for pattern in summary.patterns
            )
            read = [*map(access_paths.selector_name, keys)]
            reads_other_field = all(
                any(x and y and x != y for x, y in zip(selector, read, strict=False))
                for selector in summary.selectors
            )
            if not (reads_own_key or reads_other_field or self._is_exempt(access, root, loop)):
                iterable, span = _format_iterable(loop), access.span
                self.diagnostics.append(
                    checks.SymmetricLoopRead(
                        root.name,
                        iterable,
                        span=span,
                        collection=_iterated_collection(loop),
                    )
                )

    def _analyse_callee(
        self, call: ex.Call, state: WriteSummaries, shadowed: frozenset[str] = frozenset()
    ) -> WriteSummaries | None:
        """Return the state after a call; `shadowed` are comprehension names at the call site."""
        outer, caller = self.frame, self.function
        self.frame, self.function = (*outer, id(call)), call.function
        for parameter, argument in zip(call.function.parameters, call.arguments, strict=True):
            if isinstance(argument, ex.Local) and argument.name not in shadowed:
                loop = self.element_variables.get(Root(argument.name, outer))
                if loop is not None:
                    self.element_variables[Root(parameter.name, self.frame)] = loop
        after = self.analyse_function_body(call.function.body, state)
        self.frame, self.function = outer, caller
        return after

    def _place_root(self, place: st.Place) -> Root:
        root = st.root_place(place)
        if isinstance(root, st.FieldPlace):
            return Root(f"self.{root.name}")
        return Root(root.name, self.frame)


def _count_assignments(loop: st.For, name: str) -> int:
    places = (write.place for write in block_writes(loop.body))
    return sum(isinstance(place, st.LocalPlace) and place.name == name for place in places)
