"""Generic traversal and rewriting of IR nodes; binder scopes and free variables.

A node's children are the nodes in its fields, in field order.  Types and values are not nodes.  The
callee of a `Call` is not a child, or a walk would visit its body once per call.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import fields, is_dataclass, replace
from functools import cache
from operator import is_
from typing import Any, TypeAlias, TypeGuard, TypeVar, cast, get_args

from modelcheck.ir.expr import Call, Expr, Fold, Generator, Let, Local
from modelcheck.ir.module import Clause
from modelcheck.ir.stmt import (
    Assign,
    CallStmt,
    For,
    Function,
    If,
    LocalPlace,
    Place,
    Require,
    Return,
    Stmt,
)
from modelcheck.source.frozen import memoised

Node: TypeAlias = Expr | Generator | Place | Stmt | Clause

_N = TypeVar("_N", bound=Node)
_T = TypeVar("_T")
_EXPRS: frozenset[type] = frozenset(get_args(Expr))
_NODES: frozenset[type] = frozenset(get_args(Node))
_SIMPLE_STATEMENTS: frozenset[type] = frozenset({Assign, CallStmt, Require, Return})
"""They do not nest, so keeping a list of the descendants of each takes linear space."""
_LEAF_FIELDS = frozenset(
    {"type", "span", "name", "names", "targets", "function", "of", "op", "old", "unpack", "why"}
    | {"action", "asserted", "descending", "extremum", "given_in", "in_place", "quantifier"}
    | {"is_implicit"}
)
"""Names of fields that never hold nodes, in any node class."""

_CHILD_FIELDS: dict[type, tuple[str, ...]] = {
    cls: tuple(field.name for field in fields(cls) if field.name not in _LEAF_FIELDS)
    for cls in get_args(Node)
}


def is_expr(node: Node) -> TypeGuard[Expr]:
    return type(node) in _EXPRS


def children(node: Node) -> list[Node]:
    """Return the direct children of `node`."""
    nodes: list[Node] = []
    for name in _CHILD_FIELDS[type(node)]:
        value: Any = getattr(node, name)  # Any: `cast` is a call, and this loop is hot
        cls = type(value)
        if cls in _NODES:
            nodes.append(value)
        elif cls is tuple and value:
            _collect_nodes(value, nodes)
    return nodes


def walk(*roots: Node) -> Iterator[Node]:
    """Yield each root and its descendants in pre-order."""
    pending = [*roots[::-1]]
    while pending:
        current = pending.pop()
        yield current
        cls = type(current)
        if cls in _SIMPLE_STATEMENTS:
            yield from _descendants(current)
        elif _CHILD_FIELDS[cls]:
            pending += children(current)[::-1]


@memoised
def _descendants(statement: Node) -> tuple[Node, ...]:
    return tuple(walk(*children(statement)))


@memoised
def _node_classes(root: Node) -> frozenset[type]:
    return frozenset(map(type, walk(root)))


def is_statement_without(node: Any, *classes: type) -> bool:  # noqa: ANN401  # any IR class
    """Return whether `node` is a statement that has no block, and no node of these classes.

    A rewrite of those classes can skip it.  Cost: constant, after the first call for `node`.
    """
    return type(node) in _SIMPLE_STATEMENTS and _node_classes(node).isdisjoint(classes)


def find_nodes(kind: type[_N] | tuple[type[_N], ...], *roots: Node) -> Iterator[_N]:
    """Yield the nodes of a class, or of one of several, in the order of `walk`."""
    return (node for node in walk(*roots) if isinstance(node, kind))


def has_node(kind: type | tuple[type, ...], *roots: Node) -> bool:
    """Return whether `find_nodes` would find any."""
    return any(isinstance(node, kind) for node in walk(*roots))


def walk_statements(body: Sequence[Stmt]) -> Iterator[Stmt]:
    """Yield the statements that `walk` yields, without visiting their operands."""
    pending = [*body[::-1]]
    while pending:
        statement = pending.pop()
        yield statement
        if type(statement) is If:
            pending += (*statement.then, *statement.otherwise)[::-1]
        elif type(statement) is For:
            pending += statement.body[::-1]


def walk_function(function: Function) -> Iterator[Node]:
    """Yield the nodes of a function's parameter domains, then those of its body."""
    return walk(*function.domains, *function.body)


def walk_with_callees(*roots: Node) -> Iterator[Node]:
    """Like `walk`, but follow every call with the nodes of the callee's body."""
    for node in walk(*roots):
        yield node
        if type(node) is Call:
            yield from walk_with_callees(*node.function.body)


def reaches_node(kind: type | tuple[type, ...], *roots: Node) -> bool:
    """Like `has_node`, but also look into the callees."""
    return any(isinstance(node, kind) for node in walk_with_callees(*roots))


def return_in_loop(body: tuple[Stmt, ...]) -> Return | None:
    """Return the first `return` statement that is inside a loop, if there is one."""
    loops = find_nodes(For, *body)
    return next(find_nodes(Return, *loops), None)


def return_values(function: Function) -> Iterator[Expr]:
    """Yield the value of each `return` statement that has one."""
    for statement in walk_statements(function.body):
        if isinstance(statement, Return) and statement.value is not None:
            yield statement.value


def callees_in(nodes: Iterable[Node]) -> Iterator[Function]:
    """Yield the callee of each call among `nodes`."""
    return (node.function for node in nodes if type(node) is Call)


def direct_callees(function: Function) -> Iterator[Function]:
    """Yield the callee of each call in a function's body."""
    return callees_in(walk(*function.body))


def transitive_callees(bodies: Iterable[Function]) -> list[Function]:
    """Return the helpers that `bodies` call, directly or not, in order of first use."""
    callees: list[Function] = []
    for body in bodies:
        for helper in direct_callees(body):
            if helper not in callees:
                callees.append(helper)
                callees += [
                    callee for callee in transitive_callees([helper]) if callee not in callees
                ]
    return callees


def replace_children(node: _N, transform: Callable[[Node], Node]) -> _N:
    """Return `node` with `transform` applied to each child, or `node` itself if unchanged.

    Requires: `transform` maps expressions to expressions and generators to generators.
    """
    changed: dict[str, Any] = {}  # Any: field types vary by node class
    for name in _CHILD_FIELDS[type(node)]:
        before = getattr(node, name)
        is_node = type(before) in _NODES  # the common case, without a further call
        after = transform(before) if is_node else _transform_field_value(before, transform)
        if after is not before:
            changed[name] = after
    return replace(node, **changed) if changed else node


def map_parts(node: Any, visit: Callable[[object], object], *, with_types: bool = False) -> object:  # noqa: ANN401  # any IR class
    """Return a tuple or a dataclass with `visit` applied to its parts, or itself if unchanged.

    Spans are left out, and so are the fields named `type`, unless `with_types`.
    """
    if type(node) is tuple:
        items = tuple(map(visit, node))
        return node if all(map(is_, node, items)) else items
    changed: dict[str, object] = {}
    for name in part_names(type(node)):
        if with_types or name != "type":
            before = getattr(node, name)
            if (after := visit(before)) is not before:
                changed[name] = after
    return replace(node, **changed) if changed else node


@cache
def part_names(cls: type) -> tuple[str, ...]:
    """Return the constructor's fields other than `span`, if `cls` is a dataclass."""
    if not is_dataclass(cls):
        return ()
    return tuple(field.name for field in fields(cls) if field.init and field.name != "span")


def rewrite(expr: Expr, rule: Callable[[Expr], Expr]) -> Expr:
    """Apply `rule` to every subexpression of `expr`, bottom-up."""

    def visit(node: Node) -> Node:
        inner = replace_children(node, visit)
        # Generators are the only descendants of an expression that are not expressions.
        return inner if isinstance(inner, Generator) else rule(cast("Expr", inner))

    return cast("Expr", visit(expr))


def rewrite_with_types(root: _T, rule: Callable[[object], object]) -> _T:
    """Apply `rule` bottom-up to every part of `root`, including its types and callees.

    A part that several others share is rewritten once, so the result shares it too.
    """
    results: dict[int, object] = {}

    def visit(part: object) -> object:
        if id(part) not in results:
            results[id(part)] = rule(map_parts(part, visit, with_types=True))
        return results[id(part)]

    return cast("_T", visit(root))


def expand_statements(
    body: Iterable[Stmt], expand: Callable[[Stmt], Iterable[Stmt]]
) -> tuple[Stmt, ...]:
    """Replace each statement other than an `if` or a loop, at any depth, by its expansion."""
    result: list[Stmt] = []
    for statement in body:
        match statement:
            case If(test, then, otherwise):
                branches = (expand_statements(branch, expand) for branch in (then, otherwise))
                result.append(If(test, *branches, span=statement.span))
            case For():
                result.append(replace(statement, body=expand_statements(statement.body, expand)))
            case _:
                result += expand(statement)
    return tuple(result)


def _collect_nodes(items: tuple[Any, ...], nodes: list[Node]) -> None:
    for item in items:
        cls = type(item)
        if cls in _NODES:
            nodes.append(item)
        elif cls is tuple:
            _collect_nodes(item, nodes)


def _transform_field_value(value: object, transform: Callable[[Node], Node]) -> object:
    if type(value) in _NODES:
        return transform(cast("Node", value))
    if type(value) is not tuple:
        return value
    before = cast("tuple[object, ...]", value)
    after = tuple(_transform_field_value(item, transform) for item in before)
    return before if all(map(is_, before, after)) else after


# --- Binder scopes and free variables of IR expressions.
#
# A comprehension may shadow an outer name: in `{c for c in others(c)}` the last `c` is free.


def children_with_binders(
    node: Node, bound: frozenset[str]
) -> Iterator[tuple[Node, frozenset[str]]]:
    """Yield the direct children of `node`, each with the names bound at that child.

    `bound` holds the names bound around `node`.  For a comprehension, the iterables and conditions
    of its generators are yielded, not the `Generator` nodes.
    """
    match node:
        case Let(name, value, body):
            yield value, bound
            yield body, bound | {name}
        case Fold(names, initial, targets, iterable, step, until):
            yield from ((child, bound) for child in (*initial, iterable))
            inner = bound.union(names, targets)
            yield from ((child, inner) for child in (until, step) if child is not None)
        case _:
            generator_children: list[tuple[Node, frozenset[str]]] = []
            child_nodes = children(node)
            for child in child_nodes:
                if isinstance(child, Generator):
                    generator_children.append((child.iterable, bound))
                    bound = bound.union(child.targets)
                    generator_children += [(condition, bound) for condition in child.conditions]
            yield from ((child, bound) for child in child_nodes if not isinstance(child, Generator))
            yield from generator_children


def rename(node: _N, names: Mapping[str, str], values: Mapping[str, Expr] | None = None) -> _N:
    """Return `node` with locals renamed everywhere, and the reads of those in `values` replaced."""

    def visit(child: Node) -> Node:
        if isinstance(child, Local) and values and child.name in values:
            return replace(values[child.name], span=child.span)
        child = replace_children(child, visit)
        if isinstance(child, Local | LocalPlace | Let):
            return replace(child, name=names.get(child.name, child.name))
        if isinstance(child, For | Generator):
            return replace(child, targets=tuple(names.get(name, name) for name in child.targets))
        return child

    return cast("_N", visit(node))


def generator_targets(generators: Iterable[Generator]) -> set[str]:
    """Return the names that the `for` clauses of a comprehension bind."""
    return {name for generator in generators for name in generator.targets}


def free_names(*nodes: Node) -> set[str]:
    """Return the names of the nodes' free variables, with those that a called closure captures."""
    return {local.name for node in nodes for local in free_variables(node)}


def free_variables(node: Node) -> Iterator[Local]:
    """Yield every occurrence of a free variable in `node`."""
    stack = [(node, frozenset[str]())]
    while stack:
        current, bound = stack.pop()
        if isinstance(current, Local) and current.name not in bound:
            yield current
        stack += [*children_with_binders(current, bound)][::-1]
