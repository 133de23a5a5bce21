"""Desugar a `while` loop to a bounded `for` loop.

    while len(queue) > 0:            for _ in range(len(queue) + 1):
        job = queue.pop(0)     ->        if not len(queue) > 0:
        done.add(job)                        break
                                         job = queue.pop(0)
                                         done.add(job)
                                     else:
                                         fail("... exceeds its iteration limit")

The bound comes from a ranking function (see `_RankingTerm`), a shrinking collection or a default.
It is only an estimate, since an alias or a helper may undo the progress: a loop that exhausts it
ends in a `Fail` with `is_limit`, never in the statement after it.

The default is 64. Beyond the bound, `mc check` takes the slow path, where a loop that does not end
within 1,000,000 iterations is an evaluation error.  `mc bmc` and `mc prove` report MC120, and an
exported module fails an `Assert`.  No back end continues after the `Fail`, so `mc prove` proves no
claim of such a spec without `evaluation`.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import chain
from typing import Final, NamedTuple

from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.context import Block, LoweringError
from modelcheck.compiler.lowering.core.scope import Scope, block_locals
from modelcheck.compiler.lowering.expressions.lvalues import fresh_local_name
from modelcheck.compiler.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.compiler.lowering.statements import control_flow
from modelcheck.compiler.lowering.statements.side_effect_hoisting import locate
from modelcheck.ir import collection_methods as methods
from modelcheck.ir.collection_methods import Effect, methods_with
from modelcheck.ir.stmt import Fail, For
from modelcheck.ir.types import BagType, IntType
from modelcheck.loader.errors.expressions import LoopElse
from modelcheck.loader.syntax.traversal import keyword_values, of_type, walk
from modelcheck.passes.expr_properties import is_total

_SWAPPED_RELATION: Final[dict[type[ast.cmpop], type[ast.cmpop]]] = {
    ast.Lt: ast.Gt,
    ast.LtE: ast.GtE,
    ast.Gt: ast.Lt,
    ast.GtE: ast.LtE,
    ast.NotEq: ast.NotEq,
}


# These two only choose an estimate; a loop that exceeds it fails with `is_limit`.
_GROWING_METHODS: Final = methods.INSERTING_METHODS.union(
    methods_with(Effect.ADDS_MANY) - {"extendleft"}, methods.INSERTIONS
)
_REMOVING_METHODS: Final = methods_with(Effect.REMOVES_ONE) | {"heapq.heappop"}

_DEFAULT_LIMIT: Final = 64
"""The iteration limit of a loop without an estimate.  Solvers unroll this many iterations."""

# The search for a ranking term assumes any change of length of the methods that these omit.
_SHRINKING_METHODS: Final = methods_with(Effect.REMOVES_ONE, Effect.CLEARS).difference(
    {"discard", "popitem", "popleft"}
)
"""Methods that either shrink a non-empty collection or raise."""
_NON_GROWING_METHODS: Final = methods_with(Effect.FILTERS) | {"discard", "sort"}
_LENGTHENING_METHODS: Final = methods.INSERTING_METHODS - {"add", "appendleft"}
_PURE_METHODS: Final = methods.PURE_METHODS - {"elements", "fromkeys", "most_common", "total"}


def lower_while(node: ast.While, scope: Scope) -> Block:
    """Lower a `while` as a bounded `for`.

    Raises: `LoweringError` for an `else` that leaves an enclosing loop.
    """
    if jumps := of_type(walk(*node.orelse), ast.Break, ast.Continue):
        raise LoweringError(LoopElse("while", span=scope.span(jumps[0])))
    estimate = (
        _trip_count(node, scope) or _shrinking_size(node, scope) or ast.Constant(_DEFAULT_LIMIT)
    )
    at_least_zero = ast.IfExp(
        ast.Compare(estimate, [ast.Gt()], [ast.Constant(0)]), estimate, ast.Constant(0)
    )
    is_size = isinstance(estimate, ast.Call | ast.Constant)
    # One more iteration evaluates the condition for the last time, and leaves the loop.
    limit = ast.BinOp(estimate if is_size else at_least_zero, ast.Add(), ast.Constant(1))
    loop, breaks = _lower_bounded(node, limit, scope)
    loop = replace(loop, is_while=True)
    why = f"the `while` in line {node.lineno} exceeds its iteration limit"
    exceeded = Fail(why, is_limit=True, span=scope.span(node.test))
    return control_flow.add_else(loop, node, breaks, lambda: ((exceeded,), False), scope)


def _lower_bounded(node: ast.While, limit: ast.expr, scope: Scope) -> tuple[For, list[set[str]]]:
    leave = [*node.orelse] if _always_leaves(node.orelse) else [*node.orelse, ast.Break()]
    exit_test = locate(ast.If(ast.UnaryOp(ast.Not(), node.test), leave, []), node.test)
    is_endless = isinstance(node.test, ast.Constant) and bool(node.test.value)
    iterations = locate(ast.Call(ast.Name("range", ast.Load()), [limit], []), node.test)
    target = ast.Name(fresh_local_name("round_", scope), ast.Store())
    body = node.body if is_endless else [exit_test, *node.body]
    return control_flow.lower_for(locate(ast.For(target, iterations, body, []), node), scope)


def _always_leaves(block: list[ast.stmt]) -> bool:
    return bool(block) and isinstance(block[-1], ast.Return | ast.Raise)


def _trip_count(node: ast.While, scope: Scope) -> ast.expr | None:
    try:
        return next(_trip_count_bounds(node, scope), None)
    except LoweringError:  # lowering the condition reports it again, or hoists an effect
        return None


def _shrinking_size(node: ast.While, scope: Scope) -> ast.expr | None:
    """Return the size of a collection in the condition from which each iteration removes."""
    grown = {
        ast.unparse(call.func.value)
        for call in of_type(walk(node), ast.Call)
        if isinstance(call.func, ast.Attribute) and call.func.attr in _GROWING_METHODS
    }
    first = node.test.values[0] if isinstance(node.test, ast.BoolOp) else node.test
    tested = {ast.unparse(child) for child in of_type(walk(first), ast.expr)} - grown
    simple = (statement for statement in node.body if not hasattr(statement, "body"))
    for child in chain.from_iterable(map(ast.walk, simple)):
        match child:
            case ast.Call(func=ast.Attribute(value=place, attr=name)) if name in _REMOVING_METHODS:
                pass
            case ast.Subscript(value=place, ctx=ast.Del()):
                pass
            case _:
                continue
        if ast.unparse(place) in tested and not _has_varying_key(place, node, scope):
            is_bound = not isinstance(place, ast.Name) or place.id in scope.assigned
            return ast.Call(ast.Name("len", ast.Load()), [place], []) if is_bound else None
    return None


def _trip_count_bounds(node: ast.While, scope: Scope) -> Iterator[ast.expr]:
    """Yield expressions that bound the number of iterations."""
    test = node.test
    is_conjunction = isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And)
    conditions = test.values if isinstance(test, ast.BoolOp) and is_conjunction else [test]
    for index, condition in enumerate(conditions):
        match condition:
            case ast.Name() | ast.Attribute() | ast.Subscript():
                size = locate(ast.Call(ast.Name("len", ast.Load()), [condition], []), condition)
                sides = [(size, ast.Gt, locate(ast.Constant(0), condition))]
            case ast.Compare(left=left, ops=[op], comparators=[right]) if (
                type(op) in _SWAPPED_RELATION
            ):
                sides = [(left, type(op), right), (right, _SWAPPED_RELATION[type(op)], left)]
            case _:
                continue
        for term, relation, bound in sides:
            trip_count = _ranking_function(term, relation, bound, node, scope)
            if trip_count is None:
                continue
            locate(trip_count, condition)
            # Only the first conjunct is always evaluated; a later bound must be unable to fail.
            if index == 0 or is_total(dispatch.lower_int(trip_count, scope)):
                yield trip_count


def _ranking_function(
    term: ast.expr, relation: type[ast.cmpop], bound: ast.expr, loop: ast.While, scope: Scope
) -> ast.expr | None:
    """Return the distance from `term` to `bound` if every iteration reduces it, else `None`."""
    if _has_varying_key(term, loop, scope):
        return None
    match term:
        case ast.Call(func=ast.Name(id="len"), args=[place], keywords=[]):
            is_not_empty = relation is ast.NotEq and ast.unparse(bound) == "0"
            stays_non_empty = is_not_empty or _implies_positive(relation, bound, scope)
            is_bag = isinstance(dispatch.lower_expr(place, scope).type, BagType)
            direction = _monotonic_direction(
                place, loop.body, scope, LengthFacts(stays_non_empty, is_bag)
            )
            if direction < 0 and (relation in {ast.Gt, ast.GtE} or is_not_empty):
                # A length cannot fall below 0, whatever the bound: once the collection is empty,
                # the next iteration raises.
                return term if stays_non_empty else ast.BinOp(term, ast.Add(), ast.Constant(1))
        case _:
            direction = _monotonic_direction(term, loop.body, scope)
    if direction == 0 or _may_vary_in_loop(bound, loop, scope):
        return None
    if direction > 0 and relation in {ast.Lt, ast.LtE}:
        return _distance_expr(bound, term, is_inclusive=relation is ast.LtE)
    if direction < 0 and relation in {ast.Gt, ast.GtE}:
        return _distance_expr(term, bound, is_inclusive=relation is ast.GtE)
    return None


def _has_varying_key(place: ast.expr, loop: ast.While, scope: Scope) -> bool:
    """Return whether `place` may denote another location in a later iteration."""
    keys = (node.slice for node in of_type(walk(place), ast.Subscript))
    return any(_may_vary_in_loop(key, loop, scope) for key in keys)


def _implies_positive(relation: type[ast.cmpop], bound: ast.expr, scope: Scope) -> bool:
    """Return whether `x relation bound` implies `x > 0`."""
    if relation not in {ast.Gt, ast.GtE}:
        return False
    type_ = dispatch.lower_int(bound, scope).type
    lower_bound = type_.low if isinstance(type_, IntType) else None
    return lower_bound is not None and lower_bound >= (relation is ast.GtE)


def _distance_expr(high: ast.expr, low: ast.expr, *, is_inclusive: bool) -> ast.expr:
    difference = ast.BinOp(high, ast.Sub(), low)
    return ast.BinOp(difference, ast.Add(), ast.Constant(1)) if is_inclusive else difference


def _may_vary_in_loop(value: ast.expr, loop: ast.While, scope: Scope) -> bool:
    """Return whether an expression's value may differ between iterations."""
    names = set(block_locals([loop]))
    fields, calls_helper = control_flow.guessed_writes(loop, scope)
    for node in ast.walk(value):
        match node:
            case ast.Name(id=name) if name in names or _is_mutated_in_loop(name, loop, scope):
                return True
            case ast.Attribute(value=owner, attr=name) if instance := scope.resolve_instance(owner):
                is_written = instance.qualified_name(name) in fields
                if is_written or (calls_helper and scope.is_self(owner)):
                    return True
            case ast.Call(func=ast.Name(id=name)) if name not in {"len", "min", "max"}:
                return True
            case ast.Call(func=ast.Attribute()):
                return True
            case _:
                pass
    return False


def _is_mutated_in_loop(name: str, loop: ast.While, scope: Scope) -> bool:
    """Return whether a loop may mutate the collection in the local `name`."""
    term = _RankingTerm(name, name, scope, LengthFacts(is_non_empty=False, is_bag=False))
    return not isinstance(scope.locals.get(name), IntType | None) and term.is_written_by(loop)


# --- Syntactic termination analysis: find a ranking term that is strictly monotonic.
#
# The term is a counter, or the length of a list, set or dict.


class _Delta(NamedTuple):
    """The effect of a statement on the ranking term."""

    may_increase: bool
    may_decrease: bool
    is_strict: bool


_INCREASES: Final = _Delta(may_increase=True, may_decrease=False, is_strict=True)
_DECREASES: Final = _Delta(may_increase=False, may_decrease=True, is_strict=True)
_MAY_DECREASE: Final = _Delta(may_increase=False, may_decrease=True, is_strict=False)
_UNKNOWN_CHANGE: Final = _Delta(may_increase=True, may_decrease=True, is_strict=False)


class LengthFacts(NamedTuple):
    """What is known in a loop about a collection whose length is the ranking term."""

    is_non_empty: bool
    """It is non-empty at the start of each iteration."""
    is_bag: bool
    """It is a `Counter`, where `del` of a missing element does nothing."""


def _monotonic_direction(
    place: ast.expr, body: list[ast.stmt], scope: Scope, length: LengthFacts | None = None
) -> int:
    """Return 1 if every iteration provably increases the term, -1 if it decreases it, else 0.

    The term is the value of `place`, or its length if `length` is given.
    Requires: `place` denotes the same location in every iteration.
    """
    root = _root_variable(place, scope)
    if root is None:
        return 0
    term = _RankingTerm(ast.unparse(place), root, scope, length)
    deltas = list(term.deltas(body))
    for is_increasing in (True, False):
        is_monotonic = not any(
            delta.may_decrease if is_increasing else delta.may_increase for delta in deltas
        )
        if is_monotonic and any(term.definite_changes(body)):
            return 1 if is_increasing else -1
    return 0


def _root_variable(place: ast.expr, scope: Scope) -> str | None:
    """Return the local, or the field as `self.name`, at the base of `place`, or `None`."""
    match place:
        case ast.Name(id=name):
            return name
        case ast.Attribute(value=value, attr=name) if scope.is_self(value):
            return f"self.{name}"
        case ast.Subscript(value=value):
            return _root_variable(value, scope)
        case _:
            return None


class _RankingTerm(NamedTuple):
    text: str
    root: str
    scope: Scope
    length: LengthFacts | None

    def deltas(self, statements: Iterable[ast.stmt]) -> Iterator[_Delta]:
        """Yield the effect of each statement that writes the root, including nested ones."""
        for statement in statements:
            children = [*ast.iter_child_nodes(statement)]
            heads = [node for node in children if not isinstance(node, ast.stmt)]
            blocks = [node for node in children if isinstance(node, ast.stmt)]
            if isinstance(statement, ast.Match):
                heads = [statement.subject, *(case.pattern for case in statement.cases)]
                heads += [case.guard for case in statement.cases if case.guard is not None]
                blocks = [inner for case in statement.cases for inner in case.body]
            if blocks:
                if any(map(self.is_written_by, heads)):
                    yield _UNKNOWN_CHANGE
                yield from self.deltas(blocks)
            elif self.is_written_by(statement):
                yield self._statement_delta(statement)

    def definite_changes(self, body: Iterable[ast.stmt]) -> Iterator[bool]:
        """Yield whether each statement that `continue` cannot skip always changes the term."""
        for statement in body:
            has_blocks = isinstance(statement, ast.If | ast.For | ast.While | ast.Match)
            yield any(change.is_strict for change in self.deltas([statement])) and not has_blocks
            if of_type(walk(statement), ast.Continue):
                return

    def is_written_by(self, node: ast.AST) -> bool:
        """Return whether anything in `node` may write the root variable."""
        return any(self._writes(node))

    def _writes(self, node: ast.AST) -> Iterator[ast.expr]:
        for child in ast.walk(node):
            match child:
                case ast.Name() | ast.Attribute() | ast.Subscript():
                    is_write = isinstance(getattr(child, "ctx", None), ast.Store | ast.Del)
                    if is_write and _root_variable(child, self.scope) == self.root:
                        yield child
                case ast.MatchAs(name=name) | ast.MatchStar(name=name) if name == self.root:
                    yield ast.Name(self.root, ast.Store())
                case ast.Call() if self._is_mutated_by_call(child):
                    yield child
                case _:
                    pass

    def _is_mutated_by_call(self, call: ast.Call) -> bool:
        arguments = [*call.args, *keyword_values(call)]
        is_argument = self.length is not None and any(
            _root_variable(node, self.scope) == self.root
            for node in chain.from_iterable(map(ast.walk, arguments))
            if isinstance(node, ast.expr)
        )
        match call.func:
            case ast.Attribute(value=value, attr=name):
                is_helper = self.scope.is_helper_receiver(value)
                is_mutation = (
                    _root_variable(value, self.scope) == self.root and name not in _PURE_METHODS
                )
                return is_mutation or (is_helper and (is_argument or self.root.startswith("self.")))
            case ast.Name() as function:
                return is_argument and self._is_user_function(function)
            case _:
                return True

    def _is_user_function(self, function: ast.Name) -> bool:
        """Return whether a function is user code; others have no side effects."""
        module = getattr(lookup_qualified(function, self.scope), "__module__", None)
        return module is not None and self.scope.context.loaded.local_module(module) is not None

    def _statement_delta(self, statement: ast.stmt) -> _Delta:
        """Return the effect of a simple statement that writes the root."""
        first, *others = self._writes(statement)
        if others:
            return _UNKNOWN_CHANGE
        match first, statement:
            case ast.Call(func=ast.Attribute(value=receiver, attr=name), args=arguments), _ if (
                self.length is not None and self._is_same_place(receiver)
            ):
                return _method_length_delta(name, len(arguments), self.length)
            case ast.Subscript(value=receiver, slice=key), ast.Delete() if (
                self.length is not None and self._is_same_place(receiver)
            ):
                may_do_nothing = isinstance(key, ast.Slice) or self.length.is_bag
                return _MAY_DECREASE if may_do_nothing else _DECREASES
            case _, ast.AugAssign(target=target, op=op, value=value) if self._is_same_place(target):
                if self.length is None:
                    return _counter_delta(op, value)
                return _MAY_DECREASE if isinstance(op, ast.Sub | ast.BitAnd) else _UNKNOWN_CHANGE
            case _, ast.Assign(
                targets=[target], value=ast.BinOp(left=left, op=op, right=right)
            ) if self._is_same_place(target) and self._is_same_place(left) and self.length is None:
                return _counter_delta(op, right)
            case _:
                return _UNKNOWN_CHANGE

    def _is_same_place(self, node: ast.expr) -> bool:
        return ast.unparse(node) == self.text


def _counter_delta(op: ast.operator, value: ast.expr) -> _Delta:
    match op, value:
        case ast.Add(), ast.Constant(value=int(step)) if step > 0:
            return _INCREASES
        case ast.Sub(), ast.Constant(value=int(step)) if step > 0:
            return _DECREASES
        case _:
            return _UNKNOWN_CHANGE


def _method_length_delta(name: str, argument_count: int, length: LengthFacts) -> _Delta:
    if name in _SHRINKING_METHODS:
        may_do_nothing = argument_count > 1 or (name == "clear" and not length.is_non_empty)
        return _MAY_DECREASE if may_do_nothing else _DECREASES  # `pop` may have a default
    if name in _LENGTHENING_METHODS:
        return _INCREASES
    return _MAY_DECREASE if name in _NON_GROWING_METHODS else _UNKNOWN_CHANGE
