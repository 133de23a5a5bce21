"""Hoist guards above nondeterministic choices to prune the enumeration early.

a = oneof(S)                                    a = oneof(S)
b = oneof(T)                                    require(a > 1)
require(a > 1 and a < b)                        b = oneof(T)
                                                require(a < b)

n = {p: oneof(S) for p in P}                    n = {}
require(all(n[p] > p for p in P))               for p in P:
                                                    n[p] = oneof(S)
                                                    require(all(n[p] > p for p in P if p in n))
                                                require(all(n[p] > p for p in P))

A guard moves only if neither it nor the code that it passes can raise, so behaviour is preserved.
Suppose that a guard chooses but can neither raise nor assign, and the step is then disabled without
a further choice.  Compiled code skips that guard's other choices, since each of them would disable
the step too.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final, TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import (
    Node,
    find_nodes,
    generator_targets,
    has_node,
    is_expr,
    walk,
    walk_with_callees,
)
from modelcheck.ir.types import MapType, SetType, Type
from modelcheck.passes.expr_properties import (
    is_nondeterministic,
    is_partial_operator,
    is_small,
    may_choose,
    used_local_names,
)
from modelcheck.passes.simplify import substitute
from modelcheck.source.frozen import frozen

_Variable: TypeAlias = tuple[bool, str]
"""A field or local, as `(is_field, name)`."""

_TotalMaps: TypeAlias = Mapping[_Variable, tuple[Type, ...]]
"""The maps known to be total, with the key type at each level of nesting that is total."""

_HARMLESS_NODES: Final = (
    ex.Generator,
    st.Assign,
    st.LocalPlace,
    st.Require,
    st.If,
    st.For,
    st.Break,
    st.Continue,
    st.Return,
    st.CallStmt,
)
"""An assignment is as harmless as its place, which is a node of its own."""


@frozen
class _AnnotatedStmt:
    """A statement with the maps that are known to be total before it."""

    statement: Stmt
    total_maps: _TotalMaps


def hoist_guards(function: st.Function) -> st.Function:
    """Return an equivalent function (same steps and errors) whose guards prune earlier."""
    generator_names = generator_targets(find_nodes(ex.Generator, *function.body))
    annotated: list[_AnnotatedStmt] = []
    total_maps: _TotalMaps = {}
    for statement in function.body:
        for conjunct in _split_conjuncts(statement):
            if isinstance(conjunct, st.Require):
                _insert_guard(annotated, conjunct, total_maps)
            else:
                annotated.append(_AnnotatedStmt(conjunct, total_maps))
                total_maps = _total_maps_after(conjunct, total_maps, generator_names)
    return replace(function, body=tuple(_expand_map_choices(annotated, generator_names)))


def binding_invariant_guards(function: st.Function) -> Iterator[Expr]:
    """Yield the first conjuncts of an action's guards, while they are cheap and use no parameter.

    If one is false, every binding is disabled without an error.  A parameter's domain is evaluated
    before the guards and may raise, so an action that has one yields nothing.
    """
    parameters = function.parameters
    if not parameters or any(parameter.domain is not None for parameter in parameters):
        return
    for statement in function.body:
        for conjunct in _split_conjuncts(statement):
            if not isinstance(conjunct, st.Require):
                return
            if not is_small(conjunct.test) or any(used_local_names(conjunct.test)):
                return
            yield conjunct.test


def drop_domain_guards(function: st.Function) -> st.Function:
    """Return an action without the leading guards `m in domain`; itself if it has none.

    The result is equivalent only for arguments that were taken from their parameters' domains.
    """
    domains = {parameter.name: parameter.domain for parameter in function.parameters}
    body = [conjunct for statement in function.body for conjunct in _split_conjuncts(statement)]
    redundant: set[int] = set()
    for index, guard in enumerate(body):
        # An assignment or a helper may change the domain, and a choice may select another.
        if not isinstance(guard, st.Require) or has_node((ex.Call, ex.OneOf), guard):
            break
        match guard.test:
            case ex.Membership(ex.Local(name), container) if container == domains.get(name):
                redundant.add(index)
            case _:
                pass
    kept = tuple(statement for index, statement in enumerate(body) if index not in redundant)
    return replace(function, body=kept) if redundant else function


def is_closed_guard(node: Node) -> bool:
    """Return whether `node` is a guard whose choices can decide nothing but whether it passes.

    It neither raises nor assigns a field, so the rest of the step is the same for all choices that
    pass. If that rest is disabled, the guard's other choices need not be tried.
    """
    if not isinstance(node, st.Require) or not may_choose(node):
        return False
    return all(map(_is_harmless, walk_with_callees(node)))


def _is_harmless(node: Node) -> bool:
    """Return whether `node`, without its parts and callee, can neither raise nor assign a field."""
    if is_expr(node):
        return isinstance(node, ex.Call | ex.OneOf) or not is_partial_operator(node)
    return isinstance(node, _HARMLESS_NODES)


def _split_conjuncts(statement: Stmt) -> tuple[Stmt, ...]:
    """Split `require(a and b)` into one guard per conjunct."""
    match statement:
        case st.Require(ex.And(operands)):
            return tuple(replace(statement, test=operand) for operand in operands)
        case _:
            return (statement,)


def _insert_guard(
    annotated: list[_AnnotatedStmt], guard: st.Require, total_maps: _TotalMaps
) -> None:
    """Insert a guard after the last assignment that it depends on."""
    best = index = len(annotated)
    if not _may_raise(guard.test, total_maps) and not is_nondeterministic(guard.test):
        reads = frozenset(_variables_read(guard.test))
        while index and _can_hoist_past(annotated[index - 1], reads):
            index -= 1
            # Passing only other guards would gain nothing, and would reorder them.
            if isinstance(annotated[index].statement, st.Assign):
                best = index
    if best < len(annotated):
        total_maps = annotated[best].total_maps
    annotated.insert(best, _AnnotatedStmt(guard, total_maps))


def _can_hoist_past(annotated: _AnnotatedStmt, reads: frozenset[_Variable]) -> bool:
    """Return whether a guard with these reads may move above a statement."""
    match annotated.statement:
        case st.Assign(st.FieldPlace() | st.LocalPlace() as place, value):
            is_read = _place_variable(place) in reads
            return not is_read and not _may_raise(value, annotated.total_maps)
        case st.Require(test):
            return not _may_raise(test, annotated.total_maps)
        case _:
            return False


def _expand_map_choices(
    annotated: list[_AnnotatedStmt], generator_names: set[str]
) -> Iterator[Stmt]:
    """Yield the statements, filling maps key by key where a guard can prune a partial map."""
    for index, item in enumerate(annotated):
        statement = item.statement
        fill_loop = None
        if isinstance(statement, st.Assign) and is_nondeterministic(statement.value):
            guards = _leading_guards(annotated[index + 1 :])
            fill_loop = _make_pruning_fill_loop(statement, item.total_maps, guards, generator_names)
        yield from fill_loop or (statement,)


def _leading_guards(annotated: list[_AnnotatedStmt]) -> Iterator[tuple[Expr, _TotalMaps]]:
    """Yield the tests of the leading guards, each with its total maps."""
    for stmt in annotated:
        if not isinstance(stmt.statement, st.Require):
            return
        yield stmt.statement.test, stmt.total_maps


def _make_pruning_fill_loop(
    statement: st.Assign,
    total_maps: _TotalMaps,
    guards: Iterator[tuple[Expr, _TotalMaps]],
    generator_names: set[str],
) -> tuple[Stmt, ...] | None:
    """Return a loop that fills the map and checks weakened guards per key, or `None`."""
    match statement:
        case st.Assign(
            st.FieldPlace() | st.LocalPlace() as place,
            ex.MapComprehension(
                ex.Local(key), value, (ex.Generator((name,), False, ex.Domain() as domain, ()),)
            ),
        ) if key == name and isinstance(place.type, MapType) and place.name not in generator_names:
            pass
        case _:
            return None
    if _place_variable(place) in _variables_read(value) or _may_raise(value, total_maps):
        return None
    span, map_expr = statement.span, st.read_variable(place)
    weakened_guards = [
        st.Require(weakened, span=test.span)
        for test, guard_total_maps in guards
        if not is_nondeterministic(test) and not _may_raise(test, guard_total_maps)
        if (weakened := _weaken_to_partial_map(test, map_expr)) is not None
    ]
    if not weakened_guards:
        return None
    variable = ex.Local(f"{name} of {place.name}", domain.of, span=span)
    entry = st.KeyPlace(place, variable, place.type.value, span=span)
    fill = st.Assign(entry, substitute(value, {name: variable}), span=span)
    return (
        replace(statement, value=ex.MapLiteral((), place.type, span=span)),
        st.For((variable.name,), False, domain, (fill, *weakened_guards), span=span),
    )


# Tracking of total maps


def _total_maps_after(
    statement: Stmt, total_maps: _TotalMaps, generator_names: set[str]
) -> _TotalMaps:
    """Return the maps that are total after a statement other than a guard."""
    match statement:
        case st.Assign(st.FieldPlace() | st.LocalPlace() as place, value):
            assigned = _place_variable(place)
            rest = {root: keys for root, keys in total_maps.items() if root != assigned}
            keys = () if place.name in generator_names else _total_key_types(value)
            return {**rest, assigned: keys} if keys else rest
        case _:
            return {}


def _total_key_types(value: Expr) -> tuple[Type, ...]:
    """Return the key types of a total map comprehension and of those nested in it."""
    match value:
        case ex.MapComprehension(
            ex.Local(key), inner, (ex.Generator((name,), False, ex.Domain(of), ()),)
        ) if key == name:
            return of, *_total_key_types(inner)
        case _:
            return ()


def _may_raise(expr: Expr, total_maps: _TotalMaps) -> bool:
    """Return whether `expr` may raise an evaluation error; an empty choice is not one."""
    return any(
        is_partial_operator(node)
        and not isinstance(node, ex.OneOf)
        and not _is_lookup_in_total_map(node, total_maps)
        for node in walk(expr)
        if is_expr(node)
    )


def _is_lookup_in_total_map(expr: Expr, total_maps: _TotalMaps) -> bool:
    keys: list[Type] = []
    while isinstance(expr, ex.Lookup):
        keys.append(expr.key.type)
        expr = expr.operand
    match expr:
        case ex.FieldRead(name, False):
            total_keys = total_maps.get((True, name), ())
        case ex.Local(name):
            total_keys = total_maps.get((False, name), ())
        case _:
            return False
    return bool(keys) and tuple(reversed(keys)) == total_keys[: len(keys)]


def _place_variable(place: st.FieldPlace | st.LocalPlace) -> _Variable:
    return isinstance(place, st.FieldPlace), place.name


def _variables_read(*code: Node) -> Iterator[_Variable]:
    """Yield the fields and locals that `code` reads, including fields read by helpers."""
    for expr in walk(*code):
        match expr:
            case ex.FieldRead(name):
                yield True, name
            case ex.Local(name):
                yield False, name
            case ex.Call(function):
                yield from (root for root in _variables_read(*function.body) if root[0])
            case _:
                pass


# --- Weaken a guard on a total map to a necessary condition on a partial one, for pruning.
#
# all(n[p] != n[q] for p in P for q in P if p != q)
#     all(n[p] != n[q] for p in P if p in n for q in P if q in n if p != q)
# len(set(n.values())) == len(P)
#     len(set(n.values())) == len(n)


def _weaken_to_partial_map(test: Expr, map_expr: Expr) -> Expr | None:
    """Return a condition on a partial map that holds if some completion satisfies `test`.

    `map_expr` reads the map, which is total when `test` is evaluated; the result reads it through
    the same expression.  Returns `None` if no such condition is found.
    """
    match test:
        case ex.Quantified(ex.Quantifier.ALL):
            return _restrict_to_present_keys(test, map_expr)
        case ex.Compare(ex.Relation.EQ, left, right):
            for one, other in ((left, right), (right, left)):
                if _is_distinct_value_count(one, map_expr) and _is_total_map_size(other, map_expr):
                    return replace(test, left=one, right=ex.Size(map_expr, span=test.span))
            return None
        case _:
            return None


def _restrict_to_present_keys(test: ex.Quantified, map_expr: Expr) -> Expr | None:
    """Restrict the quantifier to the keys that are already in the map."""
    nodes = list(walk(test))
    entries = [
        node.key for node in nodes if isinstance(node, ex.Lookup) and node.operand == map_expr
    ]
    names = [name for node in nodes if isinstance(node, ex.Generator) for name in node.targets]
    reads = sum(_reads_same_map(node, map_expr) for node in nodes)
    # Any use of the map other than a lookup would see that it is partial.
    if not entries or len(entries) != reads or len(set(names)) != len(names):
        return None
    keys = set(entries)
    restricted: list[ex.Generator] = []
    for generator in test.generators:
        element = _domain_variable(generator)
        if element is not None and element in keys:
            keys.discard(element)
            is_present = ex.Membership(element, map_expr, span=generator.span)
            restricted.append(replace(generator, conditions=(is_present, *generator.conditions)))
        else:
            restricted.append(generator)
    return None if keys else replace(test, generators=tuple(restricted))


def _reads_same_map(node: Node, map_expr: Expr) -> bool:
    match [node, map_expr]:
        case (ex.FieldRead(name), ex.FieldRead(other)) | (ex.Local(name), ex.Local(other)):
            return name == other
        case _:
            return False


def _domain_variable(generator: ex.Generator) -> ex.Local | None:
    """Return the generator's variable if it ranges over a whole sort or enum."""
    match generator:
        case ex.Generator((name,), False, ex.Domain(of)):
            return ex.Local(name, of, span=generator.span)
        case _:
            return None


def _is_distinct_value_count(expr: Expr, map_expr: Expr) -> bool:
    """Return whether `expr` is `len(set(map_expr.values()))`."""
    match expr:
        case ex.Size(ex.Convert(ex.MapValues(operand), SetType())):
            return operand == map_expr
        case _:
            return False


def _is_total_map_size(expr: Expr, map_expr: Expr) -> bool:
    """Return whether `expr` equals the size of the map once it is total."""
    match [expr, map_expr.type]:
        case ex.Size(ex.Domain(of)), MapType(key):
            return of == key
        case ex.Literal(value) | ex.Constant(_, value), MapType(key):
            return value == cardinality(key)
        case ex.Size(operand), _:
            return operand == map_expr
        case _:
            return False
