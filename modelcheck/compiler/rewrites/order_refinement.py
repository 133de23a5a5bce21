"""Show the order analysis where an order is defined after all, or cannot be observed."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final, TypeAlias, TypeVar, cast

from modelcheck.compiler.lowering.primitives.itertools_functions import combined_items, selections
from modelcheck.compiler.rewrites.function_map import map_body, map_functions
from modelcheck.compiler.rewrites.insertion_order import fixed_order_fields, order_views
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.iteration_order import has_defined_order, holds_unordered_list, is_marked
from modelcheck.ir.module import Typed
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import (
    Node,
    children,
    find_nodes,
    has_node,
    is_expr,
    is_statement_without,
    replace_children,
    return_values,
    walk,
)
from modelcheck.ir.types import NONE, ListType, RecordType, SetType, Type, UnionType, tuple_name
from modelcheck.ir.writes import block_writes
from modelcheck.passes.expr_properties import may_choose, uses_any_local
from modelcheck.source.frozen import frozen

_T = TypeVar("_T")
_AT_MOST_ONE: Final = {
    True: {("==", 1), ("<=", 1), ("<", 2)},
    False: {("!=", 1), (">", 1), (">=", 2)},
}
"""The comparisons of a length that bound it by 1, by their outcome."""
_MAX_LENGTH: Final = 4
"""Longer combinations have too many arrangements."""


def refine_order(module: Typed, *, follows_calls: bool = True) -> Typed:
    """Return an equivalent module of which the order analysis accepts more."""
    return refine_function_order(module, follows_calls=follows_calls)(module)


def refine_function_order(module: Typed, *, follows_calls: bool = True) -> Callable[[_T], _T]:
    """Return `refine_order` for any part of `module`, such as a function."""
    fields = fixed_order_fields(module)

    def refine(function: st.Function) -> st.Function:
        function = order_views(_use_singleton_guards(function), fields)
        function = _mark_unordered_lists(function, follows_calls=follows_calls)
        return map_body(function, _permute_symmetric_combinations)

    return lambda root: map_functions(root, refine)


# --- Replace the first element of a collection by its only one, where a guard allows it.
#
# if len(values) == 1:
#     self.decided = next(iter(values))    # the(values); likewise `values.pop()`

_Facts: TypeAlias = frozenset[Expr]
"""The collections that are known to have at most one element."""


def _use_singleton_guards(function: st.Function) -> st.Function:
    """Return `function` with `list(xs)[0]` as `the(xs)` wherever `len(xs) <= 1` is known."""
    return replace(function, body=_rewrite_block(function.body, frozenset())[0])


def _rewrite_block(body: tuple[Stmt, ...], facts: _Facts) -> tuple[tuple[Stmt, ...], _Facts | None]:
    """Return the new block, and the facts at its end; `None` if it does not fall through."""
    result: list[Stmt] = []
    falls_through = True
    for statement in body:
        match statement:
            case st.If(test, then, otherwise):
                new_then, left = _rewrite_block(then, facts | _implied(test, outcome=True))
                new_else, right = _rewrite_block(otherwise, facts | _implied(test, outcome=False))
                result.append(
                    replace(
                        statement, test=_rewrite(test, facts), then=new_then, otherwise=new_else
                    )
                )
                ends = [end for end in (left, right) if end is not None]
                facts = ends[0] & ends[-1] if ends else frozenset()
                falls_through = falls_through and bool(ends)
            case st.For(body=inner):
                facts = _surviving(facts, statement)
                result.append(replace(statement, body=_rewrite_block(inner, facts)[0]))
            case _:
                result.append(cast("Stmt", _rewrite_node(statement, facts)))
                facts = _surviving(facts, statement)
                if isinstance(statement, st.Require):
                    facts |= _implied(statement.test, outcome=True)
                if isinstance(statement, st.Return | st.Fail | st.Break | st.Continue):
                    falls_through = False
    return tuple(result), facts if falls_through else None


def _surviving(facts: _Facts, statement: Stmt) -> _Facts:
    """Return the facts about variables that `statement` does not write."""
    if has_node(st.CallStmt, statement):
        return frozenset()
    written = {st.root_place(write.place).name for write in block_writes([statement])}
    return frozenset(
        fact
        for fact in facts
        if not any(read.name in written for read in find_nodes((ex.Local, ex.FieldRead), fact))
    )


def _implied(test: Expr, *, outcome: bool) -> _Facts:
    match test:
        case ex.Not(operand):
            return _implied(operand, outcome=not outcome)
        case ex.And(operands) | ex.Or(operands) if isinstance(test, ex.And) == outcome:
            return frozenset[Expr]().union(*(_implied(part, outcome=outcome) for part in operands))
        case ex.Compare(op, ex.Size(items), ex.Literal(int() as n)):
            if (op.value, n) not in _AT_MOST_ONE[outcome]:
                return frozenset()
            is_stable = not has_node((ex.Call, ex.OneOf), items)
            return frozenset({items} if is_stable else ())
        case _:
            return frozenset()


def _rewrite(expr: Expr, facts: _Facts) -> Expr:
    return cast("Expr", _rewrite_node(expr, facts))


def _rewrite_node(node: Node, facts: _Facts) -> Node:
    if is_statement_without(node, ex.Convert, ex.Conditional):
        return node
    match node:
        case ex.Index(ex.Convert(items, ListType()), ex.Literal(0 | -1)) if items in facts:
            return ex.UniqueElement(items, None, node.type, span=node.span)
        case ex.And(operands) | ex.Or(operands):
            rewritten: list[Expr] = []
            for operand in operands:
                rewritten.append(_rewrite(operand, facts))
                facts |= _implied(operand, outcome=isinstance(node, ex.And))
            return replace(node, operands=tuple(rewritten))
        case ex.Conditional(test, then, otherwise):
            return replace(
                node,
                test=_rewrite(test, facts),
                then=_rewrite(then, facts | _implied(test, outcome=True)),
                otherwise=_rewrite(otherwise, facts | _implied(test, outcome=False)),
            )
        case _:
            binds_names = is_expr(node) and any(
                isinstance(child, ex.Generator) for child in children(node)
            )
            inner: _Facts = frozenset() if binds_names or isinstance(node, ex.Let) else facts
            return replace_children(node, lambda child: _rewrite_node(child, inner))


# --- Replace combinations of an unordered collection by permutations, if the body is symmetric.
#
#     all(a <= b or b <= a for a, b in combinations(self.logs.values(), 2))
#
# `combinations` yields one arrangement of each subset, and which one depends on the order.  If
# every arrangement gives the same result, a quantifier or a set may as well range over all of them.

_Env: TypeAlias = Mapping[str, Hashable]
"""The normal forms of variables."""


@frozen
class _Tuple:
    """The normal form of the tuple that is being permuted."""

    items: tuple[Hashable, ...]


def _permute_symmetric_combinations(node: Node) -> Node:
    """Return `node` with permutations wherever they are equivalent to combinations."""
    if is_statement_without(node, ex.Generator):
        return node
    node = replace_children(node, _permute_symmetric_combinations)
    match node:
        case ex.Quantified(_, result, generators) | ex.SetComprehension(result, generators):
            clauses = list(generators)
            for index, clause in enumerate(generators):
                iterable = _permutations(clause, generators[index + 1 :], [result])
                clauses[index] = replace(clause, iterable=iterable)
            return replace(node, generators=tuple(clauses))
        case st.For(targets, unpack, iterable, body) if all(
            _is_repeatable(x, node) for x in walk(*body)
        ):
            return replace(
                node, iterable=_permutations(ex.Generator(targets, unpack, iterable, ()), (), body)
            )
        case _:
            return node


def _is_repeatable(node: Node, loop: st.For) -> bool:
    match node:
        case st.Assign(st.LocalPlace(name), value):
            # The order analysis reports a read of it in a later iteration, or after the loop.
            return name not in loop.targets and not uses_any_local(value, {name})
        case _:
            return not isinstance(node, st.Assign | st.CallStmt | st.Break | st.For)


def _permutations(
    clause: ex.Generator, later: Sequence[ex.Generator], body: Sequence[Node]
) -> Expr:
    """Return the iterable of `clause`, as permutations if swapping two items changes nothing."""
    found = combined_items(clause.iterable)
    if found is None or has_defined_order(found[0]) or found[1] > _MAX_LENGTH:
        return clause.iterable
    items, count, guards = found
    parts = [*later, *clause.conditions, *body]
    if any(is_expr(node) and may_choose(node) for node in walk(*parts)):
        return clause.iterable

    def normal_form(order: Sequence[int]) -> Hashable:
        labels = tuple(("item", index) for index in order)
        values = labels if clause.unpack else [_Tuple(labels)]
        env = dict(zip(clause.targets, values, strict=True))
        return _Normaliser().clauses(clause.conditions, later, body, env, is_unordered=True)

    identity = range(count)
    # Swaps of neighbours generate all permutations.
    swaps = ([*identity[:n], n + 1, n, *identity[n + 2 :]] for n in range(count - 1))
    if any(normal_form(swap) != normal_form(identity) for swap in swaps):
        return clause.iterable
    return selections(items, count, "!=", guards, clause.iterable.span)


class _Normaliser:
    """Computes keys that ignore the order of commuting operands."""

    def __init__(self) -> None:
        self._depth = 0
        """The number of bound variables in scope, which names the next one (de Bruijn levels)."""

    def key(self, node: Node, env: _Env) -> Hashable:
        match node:
            case ex.Local(name):
                return env.get(name, name)
            case ex.Narrow(operand):
                return self.key(operand, env)
            case ex.Attribute(operand, name) if isinstance(operand.type, RecordType):
                return _item(self.key(operand, env), operand.type.field_names.index(name))
            case ex.And(operands) | ex.Or(operands) | ex.SetLiteral(operands):
                return type(node), self._bag(operands, env)
            case ex.Compare(ex.Relation.GT | ex.Relation.GE as op, left, right):
                return self.key(ex.Compare(op.converse, right, left), env)
            case (
                ex.Compare(ex.Relation.EQ | ex.Relation.NE as op, left, right)
                | ex.Arith(ex.ArithOp.ADD | ex.ArithOp.MUL as op, left, right)
                | ex.SetBinary(
                    ex.SetOp.UNION | ex.SetOp.INTERSECTION | ex.SetOp.SYMMETRIC as op, left, right
                )
            ):
                return op, self._bag((left, right), env)
            case ex.Call(st.Function(body=(st.Return(value),)) as callee, arguments, old) if (
                value is not None
            ):
                names = callee.parameter_names
                inner = {
                    name: self.key(argument, env)
                    for name, argument in zip(names, arguments, strict=True)
                }
                return old, self.key(value, inner)
            case ex.Let(name, value, body):
                return self.key(body, {**env, name: self.key(value, env)})
            case (
                ex.Quantified()
                | ex.SetComprehension()
                | ex.ListComprehension()
                | ex.MapComprehension()
            ):
                is_unordered = isinstance(node, ex.Quantified | ex.SetComprehension)
                return self._comprehension(node, env, is_unordered=is_unordered)
            case _:
                return self._generic_key(node, env)

    def _generic_key(self, node: Node, env: _Env) -> Hashable:
        match node:
            case (
                ex.Size(items)
                | ex.Sum(items)
                | ex.MinMax(_, items)
                | ex.Sorted(items)
                | ex.Membership(_, items)
                | ex.Convert(items, SetType())
            ):
                unordered = items
            case _:
                unordered = None
        operands = (
            self._elements(child, env) if child is unordered else self.key(child, env)
            for child in children(node)
        )
        blank = replace_children(node, lambda _: ex.Literal(None, NONE))
        return blank, *operands

    def _elements(self, items: Node, env: _Env) -> Hashable:
        """Return the key of a collection whose order its consumer ignores."""
        match items:
            case ex.ListLiteral(elements):
                return ex.ListLiteral, self._bag(elements, env)
            case ex.ListComprehension():
                return self._comprehension(items, env, is_unordered=True)
            case _:
                return self.key(items, env)

    def _comprehension(
        self,
        node: ex.Quantified | ex.SetComprehension | ex.ListComprehension | ex.MapComprehension,
        env: _Env,
        *,
        is_unordered: bool,
    ) -> Hashable:
        kind = node.quantifier if isinstance(node, ex.Quantified) else type(node)
        results = list(filter(is_expr, children(node)))
        return kind, self.clauses((), node.generators, results, env, is_unordered=is_unordered)

    def clauses(
        self,
        conditions: Sequence[Expr],
        generators: Sequence[ex.Generator],
        body: Sequence[Node],
        env: _Env,
        *,
        is_unordered: bool,
    ) -> Hashable:
        """Return the key of the rest of a comprehension."""
        outer, inner = self._depth, dict(env)
        keys: list[Hashable] = [self._bag(conditions, env)]
        for generator in generators:
            match generator.iterable:
                case ex.ListLiteral((only,)):
                    value = self.key(only, inner)
                case iterable:
                    keys.append((self._elements if is_unordered else self.key)(iterable, inner))
                    self._depth += 1
                    value = ("bound", self._depth)
            for index, name in enumerate(generator.targets):
                inner[name] = _item(value, index) if generator.unpack else value
            keys.append(self._bag(generator.conditions, inner))
        keys += (self.key(statement, inner) for statement in body)
        self._depth = outer
        return tuple(keys)

    def _bag(self, operands: Sequence[Expr], env: _Env) -> Hashable:
        return frozenset(Counter(self.key(operand, env) for operand in operands).items())


def _item(whole: Hashable, index: int) -> Hashable:
    return whole.items[index] if isinstance(whole, _Tuple) else ("part", whole, index)


# --- Mark the local lists whose order comes from an unordered collection.
#
#     down = [n for n in Node if n not in self.up]
#     if down:
#         self.up.add(oneof(down))
#
# The order analysis treats a marked list as a bag: it may be tested, counted and chosen from.
# The mark follows it through results, and into a copy of each helper that it is passed to.
# On the way, the list may be optional or in a tuple, as in `return state, out`.  Then all lists of
# that union or tuple are marked, and so is each list that is taken out of it.


def _mark_unordered_lists(function: st.Function, *, follows_calls: bool) -> st.Function:
    """Return `function` with `ordered=False` in the types of such lists."""
    excluded = set(function.parameter_names)
    if follows_calls:
        function = _mark(function, set(), follows_calls=True)
    while (
        names := set(
            _unordered_locals(function.body, in_unordered_loop=False, follows_calls=follows_calls)
        )
        - excluded
    ):
        function = _mark(function, names, follows_calls=follows_calls)
        excluded |= names
    results = return_values(function)
    if follows_calls and function.result and any(map(holds_unordered_list, results)):
        return replace(function, result=_marked(function.result))
    return function


def _marked(type_: Type) -> Type:
    """Return the type with a mark wherever `is_marked` looks for one, except in a class."""

    def mark_list(part: Type) -> Type:
        return replace(part, ordered=False) if isinstance(part, ListType) else part

    match type_:
        case UnionType(options):
            return UnionType(tuple(map(mark_list, options)))
        case RecordType(name, fields) if name == tuple_name(len(fields)):
            return replace(type_, fields=tuple((field, mark_list(part)) for field, part in fields))
        case _:
            return mark_list(type_)


def _mark_call(call: ex.Call) -> ex.Call:
    callee = call.function
    marked = {
        parameter.name: replace(parameter, type=_marked(parameter.type))
        for parameter, argument in zip(callee.parameters, call.arguments, strict=True)
        if holds_unordered_list(argument) and _marked(parameter.type) != parameter.type
    }
    if marked:
        parameters = tuple(marked.get(parameter.name, parameter) for parameter in callee.parameters)
        callee = _mark(replace(callee, parameters=parameters), {*marked}, follows_calls=True)
        callee = _mark_unordered_lists(callee, follows_calls=True)
    if callee.result and is_marked(callee.result):
        return replace(call, function=callee, type=callee.result)
    return replace(call, function=callee)


def _unordered_locals(
    body: tuple[Stmt, ...], *, in_unordered_loop: bool, follows_calls: bool
) -> Iterator[str]:
    for statement in body:
        match statement:
            case st.Assign(st.LocalPlace(name, ListType()), ex.Concat(ex.Local(extended))) if (
                in_unordered_loop and name == extended
            ):
                yield name
            case st.Assign(st.LocalPlace() as place, value) | st.CallStmt(
                value, st.LocalPlace() as place
            ):
                if isinstance(place.type, ListType):
                    is_unordered = not has_defined_order(value)
                else:
                    is_unordered = follows_calls and holds_unordered_list(value)
                if is_unordered:
                    yield place.name
            case st.If(_, then, otherwise):
                yield from _unordered_locals(
                    then + otherwise,
                    in_unordered_loop=in_unordered_loop,
                    follows_calls=follows_calls,
                )
            case st.For(iterable=iterable, body=inner):
                is_unordered = in_unordered_loop or not has_defined_order(iterable)
                yield from _unordered_locals(
                    inner, in_unordered_loop=is_unordered, follows_calls=follows_calls
                )
            case _:
                pass


def _mark(function: st.Function, names: set[str], *, follows_calls: bool) -> st.Function:
    def visit(node: Node) -> Node:
        node = replace_children(node, visit)
        match node:
            case ex.Local(name, type_) | st.LocalPlace(name, type_) if name in names:
                return replace(node, type=_marked(type_))
            case ex.Call() if follows_calls:
                return _mark_call(node)
            case (
                ex.MakeRecord()
                | ex.Attribute()
                | ex.Narrow(object(type=UnionType()))
                | ex.Conditional(type=UnionType() | RecordType())
            ) if follows_calls and any(map(holds_unordered_list, filter(is_expr, children(node)))):
                return replace(node, type=_marked(node.type))  # pyrefly: ignore
            case _:
                return node

    return map_body(function, visit)
