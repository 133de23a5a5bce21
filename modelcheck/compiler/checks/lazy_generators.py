"""Find where a generator's lazy evaluation is observable; the IR evaluates it at once.

for x in (x for x in xs if x > self.low):          self.log.extend(
    self.low = x                                       m for m in batch if m not in self.log)

A loop's generator is *stale* if an iteration writes what CPython reads for a later one.  Where it
can, `compiler/loop_fusion.py` replaces such a loop first.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from enum import Enum
from functools import partial
from itertools import takewhile
from typing import Final, NamedTuple

from modelcheck.compiler.checks.call_graph import CallGraph, format_root
from modelcheck.compiler.checks.update_patterns import key_path
from modelcheck.compiler.lowering.core.access_paths import (
    as_place,
    has_distinct_places,
    key_places,
    may_overlap,
    places_read,
    rebase,
    spares_item,
    steps,
)
from modelcheck.compiler.lowering.core.builders import has_distinct_elements
from modelcheck.compiler.lowering.primitives import iterator_builtins
from modelcheck.compiler.lowering.primitives.key_functions import KEY_VARIABLE
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import (
    Assign,
    Continue,
    FieldPlace,
    For,
    KeyPlace,
    LocalPlace,
    Place,
    root_place,
)
from modelcheck.ir.traversal import (
    Node,
    callees_in,
    children,
    find_nodes,
    free_names,
    free_variables,
    generator_targets,
    has_node,
    is_expr,
    replace_children,
    walk,
    walk_with_callees,
)
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.types import INT, NEVER, IterableType, ListType, is_mutable
from modelcheck.ir.writes import block_writes, callee_writes, repeating_statements, written_locals
from modelcheck.loader.errors.checks import ChangedWhileIterated
from modelcheck.passes.effects import never_falls_through
from modelcheck.passes.expr_properties import is_generator_expression
from modelcheck.passes.simplify import FALSE
from modelcheck.source.span import Span

_NEW_COLLECTIONS: Final = (
    *(ex.Range, ex.Domain, ex.Sorted, ex.Convert, ex.Slice, ex.Concat, ex.SetBinary),
    *(ex.SetLiteral, ex.ListComprehension, ex.SetComprehension),
)


class _Key(Enum):
    """The keys of a late read that no expression names.  Each is a local that no code can bind."""

    ANY = ex.Local("<any key>", INT)
    LATER = ex.Local("<later index>", INT)
    """Any index that exceeds the number of the loop's current iteration, which counts from 0."""
    NONZERO = ex.Local("<nonzero index>", INT)
    """Any index but the first."""
    LENGTH = ex.Local("<length>", INT)
    """Stands for the length of a list, as a part of it that is distinct from all items."""


class LateRead(NamedTuple):
    """A place that CPython reads between the iterations of a loop."""

    place: Place
    bound_steps: int = 0
    """How many `steps` of the place it has evaluated before the loop: those may be rebound."""


class _OwnKey(NamedTuple):
    """A write to `xs[target + offset]` cannot change the `xs[variable]` of a later iteration."""

    target: str
    offset: int
    variable: str
    keys: Expr


def check_lazy_loop(loop: For, call_graph: CallGraph) -> Iterator[ChangedWhileIterated]:
    """Report mutation of anything that the loop's generator reads."""
    stale = stale_writes(loop, call_graph)
    errors = [*check_assignments(loop, call_graph)]
    yield from errors or (_changed(format_root(write.place), write.span, loop) for write in stale)


def check_assignments(loop: For, call_graph: CallGraph) -> Iterator[ChangedWhileIterated]:
    """Report plain assignments to any variable that the loop's generator mentions.

    Some are harmless, but compiling those would change the engine of existing specs.
    """
    iterable = loop.iterable
    if not is_generator_expression(iterable):
        return
    read = _variable_names(walk(iterable))
    read |= {format_root(place) for place in _fields_read_by_callees(iterable, call_graph)}
    rebindable = _lists_captured_by(iterable)
    free = Counter(variable.name for variable in free_variables(iterable))
    eager = iterable.generators[0].iterable
    free -= Counter(variable.name for variable in free_variables(eager))
    for name in sorted(free.keys() & {*loop.targets} - rebindable):
        yield ChangedWhileIterated(name, loop.span.line, "rename the loop variable", span=loop.span)
    plain = {id(node) for node in walk_with_callees(*loop.body) if isinstance(node, Assign)}
    for node in find_nodes((Assign, ex.Call), *loop.body):
        for write in [node] if isinstance(node, Assign) else callee_writes(node):
            name = format_root(write.place)
            rebinds = write is node and not write.in_place and not key_path(write.place)
            if id(write) in plain and name in read and not (rebinds and name in rebindable):
                yield _changed(name, node.span, loop)


def stale_writes(loop: For, call_graph: CallGraph) -> Iterator[Assign]:
    """Yield the writes that may change what the loop's generator yields afterwards."""
    reads = late_reads(loop, call_graph)
    if not reads:
        return
    body = [*repeating_statements(loop.body)]
    # The keys of a callee's write name its own locals, whatever they are called.
    for group, own in ((block_writes(body), _own_key(loop)), (callee_writes(*body), None)):
        yield from (write for write in group if any(_is_seen(write, read, own) for read in reads))


def rebinds_late_read(loop: For, call_graph: CallGraph) -> bool:
    """Return whether the loop may rebind a local that its generator reads afterwards."""
    reads = late_reads(loop, call_graph)
    roots = (root_place(read.place) for read in reads if read.bound_steps == 0)
    names = {root.name for root in roots if isinstance(root, LocalPlace)}
    runs_once = never_falls_through(loop.body) and not has_node(Continue, *loop.body)
    return (not runs_once and not names.isdisjoint(loop.targets)) or any(
        isinstance(write.place, LocalPlace) and not write.in_place
        for write in stale_writes(loop, call_graph)
    )


def late_reads(loop: For, call_graph: CallGraph) -> list[LateRead]:
    """Return what CPython reads between the iterations, if the loop is over a generator."""
    items = _without_implicit_copy(loop.iterable)
    if not is_generator_expression(items):
        return []
    return [*_late_reads(items, _Key.LATER.value, call_graph)]


def _changed(name: str, span: Span, loop: For) -> ChangedWhileIterated:
    hint = "if the loop ends right after this change, wrap its iterable in `list(...)`"
    return ChangedWhileIterated(name, loop.span.line, hint, span=span)


def _late_reads(
    items: Expr, key: Expr, call_graph: CallGraph, *, reads_items: bool = False
) -> Iterator[LateRead]:
    """Yield what an iterator over `items` reads as it goes; `key` is its position or dict key.

    With `reads_items`, a generator looks into each item.  If only the loop's body does, that is a
    matter for the alias analysis.
    """
    visit = partial(_late_reads, call_graph=call_graph, reads_items=reads_items)
    match items := _without_implicit_copy(items):
        case ex.ListComprehension(_, (clause,), operands=ex.OperandUse.BY_INDEX):
            for operand in _measured(clause.iterable):
                yield from visit(operand, key)
        case ex.ListComprehension(_, clauses, IterableType(), operands=None):
            # A generator function's arguments are leading clauses over one item, evaluated once.
            count = len([*takewhile(_has_one_item, clauses[:-1])]) + 1
            started = (replace(clause, iterable=FALSE) for clause in clauses[:count])
            rest = replace(items, generators=(*started, *clauses[count:]))
            # One clause yields at most once for each item, so it is never behind the loop.
            # Several may be, but they have taken the first item before they yield.
            if len(clauses) > 1:
                key = _Key.NONZERO.value if key is _Key.LATER.value else _Key.ANY.value
            for clause in clauses[:count]:
                if isinstance(clause.iterable, ex.Keys | ex.Items):
                    key = ex.Local(clause.targets[0], INT)
                for operand in _chained(clause.iterable, items.span):
                    for read in visit(operand, key, reads_items=True):
                        yield from _parts_read(read, clause, rest)
                    key = _Key.ANY.value
            yield from map(LateRead, _free_places(_with_length_keys(rest), call_graph))
        case ex.Keys(operand) | ex.Items(operand):
            yield from visit(operand, key)
        case ex.Conditional(_, then, otherwise):
            yield from (*visit(then, key), *visit(otherwise, key))
        case ex.Reversed() | ex.MapValues() | ex.ListLiteral():
            for operand in filter(is_expr, children(items)):
                yield from visit(operand, _Key.ANY.value)
        case _ if place := as_place(items):
            yield LateRead(KeyPlace(place, key, NEVER), len(steps(place)))
        case _ if not isinstance(items, _NEW_COLLECTIONS) or (
            reads_items and any(map(is_mutable, nested_types(items.type)[1:]))
        ):
            # It may be, or hold, an object in any of the places that it mentions.
            for place in _free_places(items, call_graph):
                yield LateRead(place, len(steps(place)))
        case _:
            pass


def _without_implicit_copy(items: Expr) -> Expr:
    """Strip the lists that lowering has made.  A call such as `list(...)` stays."""
    while isinstance(items, ex.Convert | ex.Slice) and items.is_implicit:
        items = items.operand
    return items


def _chained(items: Expr, call: Span) -> list[Expr]:
    """Return the operands of `chain`, or else `items`.  A `+` has a span of its own, and copies.

    The `+` in `chain.from_iterable(xs + ys)` has the generator's span too.  That is safe, and
    decides which engine such a spec gets, so `is_implicit` does not replace this test.
    """
    if isinstance(items, ex.Concat) and items.span == call:
        return [*_chained(items.left, call), items.right]
    return [items]


def _parts_read(item: LateRead, clause: ex.Generator, code: Expr) -> list[LateRead]:
    """Return the parts of a clause's item that `code` reads, such as `jobs[i].n` for `job.n`."""
    match clause:
        case ex.Generator((name,), False, ex.MapValues(source) | source) | ex.Generator(
            (_, name), True, ex.Items(source)
        ) if as_place(source):
            parts = (rebase(x, LocalPlace(name, NEVER), item.place) for x in places_read(code))
            return [LateRead(part, item.bound_steps) for part in filter(None, parts)] or [item]
        case _:
            return [item]


def _has_one_item(clause: ex.Generator) -> bool:
    return isinstance(clause.iterable, ex.ListLiteral) and len(clause.iterable.elements) == 1


def _measured(node: Node) -> list[Expr]:
    """Return the operands of the outermost calls of `len`."""
    if isinstance(node, ex.Size):
        return [node.operand]
    return [operand for child in children(node) for operand in _measured(child)]


def _with_length_keys(node: Node) -> Node:
    """Replace each `len(xs)` of a list by `xs[<length>]`."""
    if isinstance(node, ex.Size) and isinstance(node.operand.type, ListType):
        node = ex.Index(node.operand, _Key.LENGTH.value, INT)
    return replace_children(node, _with_length_keys)


def _free_places(node: Node, call_graph: CallGraph) -> Iterator[Place]:
    free = free_names(node)
    for place in places_read(node):
        root = root_place(place)
        if isinstance(root, FieldPlace) or root.name in free:
            yield place
    yield from map(root_place, _fields_read_by_callees(node, call_graph))


def _own_key(loop: For) -> _OwnKey | None:
    """Return the target that copies the generator's variable, if no two iterations share that."""
    match loop.iterable:
        case ex.ListComprehension(element, (ex.Generator((name, *_), unpack, source) as clause,)):
            inner = generator_targets(find_nodes(ex.Generator, element, *clause.conditions))
        case _:
            return None
    is_distinct = isinstance(source, ex.Range) or has_distinct_elements(source)
    # In `enumerate(zip(xs, ys))`, the two variables have one name, and the same value.
    is_shadowed = name in inner and loop.iterable.operands is None
    if not is_distinct or is_shadowed or unpack != isinstance(source, ex.Items):
        return None
    for target, value in target_values(loop, element):
        variable, offset = _as_sum(value)
        if variable == name and target not in written_locals(loop.body):
            return _OwnKey(target, -offset, name, source)
    return None


def _as_sum(value: Expr) -> tuple[str | None, int]:
    """Return the local and the constant whose sum is `value`; no local if it is something else."""
    match value:
        case ex.Local(name) | ex.Index(
            ex.Convert(ex.Range(ex.Literal(0), _, ex.Literal(1))),
            ex.Local(iterator_builtins.INDEX_VARIABLE as name),
        ):  # The second is the item of `range(n)` in `zip`.
            return name, 0
        case ex.Arith(ex.ArithOp.ADD, ex.Literal(int(offset)), ex.Local(name)) | ex.Arith(
            ex.ArithOp.ADD, ex.Local(name), ex.Literal(int(offset))
        ):
            return name, offset
        case ex.Arith(ex.ArithOp.SUB, ex.Local(name), ex.Literal(int(offset))):
            return name, -offset
        case _:
            return None, 0


def target_values(loop: For, element: Expr) -> list[tuple[str, Expr]]:
    """Return each target of a loop with its part of `element`; none if the parts are not known."""
    match element:
        case _ if not loop.unpack:
            return [(loop.targets[0], element)]
        case ex.MakeTuple(parts) | ex.MakeRecord(parts):
            return [*zip(loop.targets, parts, strict=True)]
        case _:
            return []


def _is_seen(write: Assign, read: LateRead, own: _OwnKey | None) -> bool:
    if not write.in_place and len(steps(write.place)) <= read.bound_steps:
        return False
    pairs = zip(key_places(write.place), key_places(read.place), strict=False)
    is_behind = any(_is_behind(write, written, later.key, own) for written, later in pairs)
    is_spared = not write.in_place and spares_item(write, read.place)  # `append` may add the item
    return may_overlap(write.place, read.place) and not (is_behind or is_spared)


def _is_behind(write: Assign, written: KeyPlace, later: Expr, own: _OwnKey | None) -> bool:
    """Return whether the loop has passed an item on the path of `write`, so is not at `later`."""
    container = written.base.type
    is_own = own is not None and _as_sum(written.key) == (own.target, own.offset)
    is_first = isinstance(written.key, ex.Literal) and written.key.value == 0
    replaces_item = written is write.place and not write.in_place
    is_passed = {
        _Key.LATER.value: is_own or is_first,
        # Inner clauses may still read the old item.
        _Key.NONZERO.value: is_first and replaces_item,
        _Key.LENGTH.value: True,
    }
    if later in is_passed:  # These say nothing about the keys of a dict.
        return is_passed[later] and not has_distinct_places(container)
    return (
        is_own and _as_sum(later) == (own.variable, 0) and has_distinct_places(container, own.keys)  # pyright: ignore[reportOptionalMemberAccess]
    )


def lazy_reads(update: Assign, call_graph: CallGraph) -> Iterator[Place]:
    """Yield the places that a generator reads while `extend` or `update` consumes it."""
    value = update.value
    if _is_slice_assignment(value):  # exhausts the generator before it changes the list
        return
    is_union = isinstance(value, ex.SetBinary) and value.op is ex.SetOp.UNION
    for generator in _consumed_generators(value):
        for part in _set_sources(generator) if is_union else [generator]:
            yield from places_read(part)
            yield from _fields_read_by_callees(part, call_graph)


def sort_key_reads(update: Assign, call_graph: CallGraph) -> Iterator[Place]:
    """Yield the places that the key of `list.sort` reads; CPython empties the list meanwhile."""
    match update.value:
        case ex.ListComprehension(
            _, (ex.Generator((name,), _, ex.Sorted(ex.SetComprehension() as keys)), _)
        ) if name == KEY_VARIABLE:
            items = generator_targets(keys.generators)
            yield from (
                place for place in places_read(keys.element) if format_root(place) not in items
            )
            yield from _fields_read_by_callees(keys.element, call_graph)
        case _:
            pass


def _is_slice_assignment(value: Expr) -> bool:
    match value:
        case ex.Concat(ex.Concat(ex.Slice(items, None, _), _), ex.Slice(same, _, None)):
            return items == same
        case _:
            return False


def _consumed_generators(value: Expr) -> Iterator[ex.ListComprehension]:
    match value:
        case ex.ListComprehension(type=IterableType()):
            yield value
        case ex.Concat(left, right) | ex.BagBinary(_, left, right):
            yield from _consumed_generators(left)
            yield from _consumed_generators(right)
        case ex.SetBinary(ex.SetOp.UNION | ex.SetOp.DIFFERENCE, _, operand) | ex.Slice(operand):
            yield from _consumed_generators(operand)
        # An explicit call such as `list(...)` exhausts its argument.
        case ex.Convert(operand, is_implicit=True) | ex.Reversed(operand, is_implicit=True):
            yield from _consumed_generators(operand)
        case ex.Merge(
            _, ex.MapComprehension(generators=(ex.Generator(iterable=pairs),), is_implicit=True)
        ):
            yield from _consumed_generators(pairs)
        case _:
            pass


def _set_sources(generator: ex.ListComprehension) -> Iterator[Node]:
    """Yield the parts of a generator, except those that only decide on adding a member again."""
    yield generator.element
    for clause in generator.generators:
        match generator.element:
            case ex.Local(name) if clause.targets == (name,) and (
                place := as_place(clause.iterable)
            ):
                yield from key_path(place)
            case _:
                yield clause.iterable
        for condition in clause.conditions:
            for test in condition.operands if isinstance(condition, ex.And) else [condition]:
                match test:
                    case ex.Not(ex.Membership(member, container)) if (
                        member == generator.element and (place := as_place(container))
                    ):
                        yield from key_path(place)
                    case _:
                        yield test


def _fields_read_by_callees(node: Node, call_graph: CallGraph) -> Iterator[Place]:
    callees = callees_in(walk(node))
    for function in call_graph.reachable(*callees):
        for place in (read for statement in function.body for read in places_read(statement)):
            if isinstance(root_place(place), FieldPlace):
                yield place


def _lists_captured_by(iterable: ex.ListComprehension) -> frozenset[str]:
    """Return the variables whose lists `enumerate` or `zip` captured; rebinding them is safe.

    These calls are lowered to index loops whose variable has a space in its name.
    """
    if not any(" " in name for name in generator_targets(iterable.generators)):
        return frozenset()
    lists = (node.operand for node in walk(iterable.element) if isinstance(node, ex.Index))
    return frozenset(_variable_names(lists))


def _variable_names(nodes: Iterable[Node]) -> set[str]:
    variables = (node for node in nodes if isinstance(node, ex.FieldRead | ex.Local))
    return {f"self.{x.name}" if isinstance(x, ex.FieldRead) else x.name for x in variables}
