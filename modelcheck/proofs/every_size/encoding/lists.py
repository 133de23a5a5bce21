"""Translate operations on lists and deques, each a length and a function from indexes to items.

A list also keeps its items as families that are quantified over the positions of the lists that it
was built from.  So `x in q[1:]` is `exists k. 1 <= k < len(q) and q(k) == x`, as with a head and a
tail, and a solver finds its instances without solving `k + 1 == j`.

A length needs no bound, and nothing relates it to the size of a sort.  Index errors and `MaxLen`
are part of `evaluation`.  A count that only a cover or a constraint uses leaves `evaluation`
unproved.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import TypeAlias, cast

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations import union_members
from modelcheck.ir.types import ListType, SetType
from modelcheck.proofs.every_size.encoding import values as fo
from modelcheck.proofs.every_size.encoding.cardinality import cardinality
from modelcheck.proofs.every_size.encoding.comparisons import encode_comparison
from modelcheck.proofs.every_size.encoding.environment import FirstOrderEnv, guarded_by
from modelcheck.proofs.every_size.encoding.refusals import Unsupported
from modelcheck.proofs.every_size.encoding.signature import Signature, exists, forall
from modelcheck.proofs.every_size.encoding.values import Number, SymbolicList, Value, ite_number
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula, Term, z3
from modelcheck.results.proof import EncodingExtension

Evaluator: TypeAlias = Callable[[Expr, FirstOrderEnv], Value]


def translate(expr: Expr, env: FirstOrderEnv, evaluate: Evaluator) -> Value | None:
    """Translate `expr` if it is an operation on lists, and otherwise return `None`."""

    def items_of(operand: Expr) -> SymbolicList:
        return fo.as_list(evaluate(operand, env))

    def number_of(operand: Expr) -> Number:
        return fo.as_number(evaluate(operand, env))

    match expr:
        case ex.ListLiteral(elements):
            return fo.make_list([evaluate(element, env) for element in elements])
        case ex.Concat(left, right) if env.joins_streams:
            first, second = evaluate(left, env), evaluate(right, env)
            with suppress(EncodingError):  # if the order of one is unknown
                return _concatenate(fo.as_list(first), fo.as_list(second))
            parts = *fo.guarded_alternatives(first), *fo.guarded_alternatives(second)
            return fo.join_streams(parts, expr.span)
        case ex.Concat(left, right):
            return _concatenate(items_of(left), items_of(right))
        case ex.Index(ex.ListComprehension(), ex.Literal(value=0)):
            raise Unsupported.FIRST_MATCH.error()
        case ex.Index(
            ex.Concat(ex.Convert(ex.ListComprehension() as matches), ex.ListLiteral((default,))),
            ex.Literal(value=0),
        ) if env.joins_streams:
            return _first_match(matches, default, env, evaluate)
        case ex.Index(operand, index):
            items = items_of(operand)
            return _at_index(items, number_of(index), env, items.item_at)
        case ex.Slice(operand, start, stop):
            items = items_of(operand)
            low = 0 if start is None else _slice_bound(items, number_of(start), env)
            high = None if stop is None else _slice_bound(items, number_of(stop), env)
            return _slice(items, low, high)
        case ex.Store(operand, key, value, ListType()):
            items, index, item = items_of(operand), number_of(key), evaluate(value, env)
            return _at_index(items, index, env, lambda at: _store(items, at, item))
        case ex.Removed(operand, key, ListType()):
            items = items_of(operand)
            return _at_index(items, number_of(key), env, lambda at: _remove(items, at))
        case ex.IndexOf(operand, element):
            return _first_index(items_of(operand), evaluate(element, env), env)
        case ex.CountOf(operand, element) if isinstance(operand.type, ListType):
            if not env.joins_streams:
                raise Unsupported.LIST_COUNT.error()
            return _count(evaluate(operand, env), evaluate(element, env), env)
        case ex.Compare(op, ex.CountOf(operand, element), ex.Literal(int(limit))) if (
            _is_repetition_test(op, operand, limit, env)
            and env.signature.admit(EncodingExtension.CLAIMS)
        ):
            return _compare_count(op, evaluate(operand, env), evaluate(element, env), limit, env)
        case ex.IsInstance(operand) if (
            sum(isinstance(kind, ListType) for kind in union_members(operand.type)) > 1
        ):
            raise Unsupported.SEQUENCE_UNION.error()
        case ex.Compare(ex.Relation.EQ | ex.Relation.NE as op, ex.Size(left), ex.Size(right)) if (
            operand := _list_of_set(left, right) or _list_of_set(right, left)
        ):
            is_distinct = _has_distinct_items(items_of(operand), env.signature)
            return fo.SymbolicBool(is_distinct if op is ex.Relation.EQ else smt.neg(is_distinct))
        case _:
            return None


def _first_match(
    matches: ex.ListComprehension, default: Expr, env: FirstOrderEnv, evaluate: Evaluator
) -> Value:
    """Encode `next((v for v in (0, 1) if test(v)), default)` as a chain of conditionals.

    Only over a fixed sequence does the stream have one element for each item, in their order.
    """
    if not _is_over_fixed_sequence(matches, env):
        raise Unsupported.FIRST_MATCH.error()
    stream = cast("fo.Stream", evaluate(matches, env))
    result = evaluate(default, env)
    for element in reversed(stream.elements):
        result = fo.ite_value(element.guard, element.value, result)
    return result


def _is_over_fixed_sequence(matches: ex.ListComprehension, env: FirstOrderEnv) -> bool:
    match matches.generators:
        case [ex.Generator(iterable=ex.ListLiteral(type=ListType(ordered=True)))]:
            return True
        case [ex.Generator(iterable=ex.Constant(name, type=ListType(ordered=True)))]:
            return name not in env.constants  # those are symbolic
        case _:
            return False


def _count(items: Value, wanted: Value, env: FirstOrderEnv) -> Value:
    """Encode `list(votes.values()).count(wanted)` as the number of keys with that value."""
    if items is fo.UNDEFINED:
        return items
    if not isinstance(items, fo.Stream):
        raise Unsupported.LIST_COUNT.error()
    matches: list[fo.QuantifiedElement] = []
    for item in items.elements:
        if any(map(z3.is_int, item.bound)):  # The positions of a list have no cardinality.
            raise Unsupported.LIST_COUNT.error()
        is_match = smt.conj(item.guard, env.signature.equal(item.value, wanted))
        matches.append(replace(item, guard=is_match))
    return fo.SymbolicInt(cardinality(fo.Stream(tuple(matches), may_repeat=items.may_repeat), env))


def _is_repetition_test(op: ex.Relation, items: Expr, limit: int, env: FirstOrderEnv) -> bool:
    """Return whether `items.count(x) op limit` is in a claim, and the same for all counts >= 2."""
    if env.joins_streams:  # An action uses `_count`.
        return False
    greatest_limit = 2 if op in {ex.Relation.LT, ex.Relation.GE} else 1
    return isinstance(items.type, ListType) and limit <= greatest_limit


def _compare_count(
    op: ex.Relation, items: Value, wanted: Value, limit: int, env: FirstOrderEnv
) -> Value:
    """Encode a repetition test by cases: `wanted` is at two indexes, at one, or at none."""
    if type(items) is fo.Stream:  # It has no indexes.
        raise Unsupported.LIST_COUNT.error()
    signature, listed = env.signature, fo.as_list(items)

    def differs(at: Number) -> Formula:
        return smt.neg(signature.equal(listed.item_at(at), wanted))

    def result_for(count: int) -> Formula:
        return encode_comparison(op, fo.SymbolicInt(count), fo.SymbolicInt(limit), signature)

    is_absent = signature.forall_indexes(listed.length, differs)
    is_unrepeated = signature.forall_indexes(
        listed.length, lambda at: smt.disj(differs(at), signature.forall_indexes(at, differs))
    )
    if_unrepeated = smt.ite(is_absent, result_for(0), result_for(1))
    return fo.SymbolicBool(smt.ite(is_unrepeated, if_unrepeated, result_for(2)))


def _at_index(
    items: SymbolicList, index: Number, env: FirstOrderEnv, operation: Callable[[Number], Value]
) -> Value:
    """Apply `operation` to the position that `index` means, raising if it is out of range."""
    if _is_nonnegative(index, env.path):
        env.raise_if(index >= items.length)
        return operation(index)
    env.raise_if(smt.disj(index >= items.length, index + items.length < 0))
    return fo.ite_value(index < 0, operation(items.length + index), operation(index))


def _is_nonnegative(number: Number, path: Formula) -> bool:
    """Return whether `number` is evidently not negative, as the variable of a `range` often is."""
    if isinstance(number, int) or z3.is_int_value(number):
        return (number if isinstance(number, int) else number.as_long()) >= 0
    if z3.is_add(number):
        return all(_is_nonnegative(part, path) for part in number.children())
    facts: list[Term] = [] if isinstance(path, bool) else [path]
    while facts:
        fact = facts.pop()
        if z3.is_and(fact):
            facts += fact.children()
        elif (
            z3.is_ge(fact)
            and fact.arg(0).eq(number)
            # Using only earlier facts keeps `a >= b and b >= a` from recursing forever.
            and _is_nonnegative(fact.arg(1), smt.conj_all(facts))
        ):
            return True
    return False


def _slice_bound(items: SymbolicList, bound: Number, env: FirstOrderEnv) -> Number:
    """Return the position that a slice's bound means; it may be beyond the end."""
    if _is_nonnegative(bound, env.path):
        return bound
    from_end = items.length + bound
    return ite_number(bound < 0, ite_number(from_end < 0, 0, from_end), bound)


def _slice(items: SymbolicList, low: Number, high: Number | None) -> SymbolicList:
    end = items.length if high is None else ite_number(high < items.length, high, items.length)
    kept = items.where(lambda at: smt.conj(at >= low, high is None or at < high))
    return SymbolicList(
        kept.elements,
        tuple(_shift(at, -low) for at in kept.positions),
        ite_number(end > low, _shift(end, -low), 0),
        lambda at: items.item_at(_shift(at, low)),
    )


def _concatenate(left: SymbolicList, right: SymbolicList) -> SymbolicList:
    return SymbolicList(
        (*left.elements, *right.elements),
        (*left.positions, *(_shift(at, left.length) for at in right.positions)),
        _shift(left.length, right.length),
        lambda at: fo.ite_value(
            at < left.length, left.item_at(at), right.item_at(_shift(at, -left.length))
        ),
    )


def _store(items: SymbolicList, position: Number, item: Value) -> SymbolicList:
    others = items.where(lambda at: at != position)
    return SymbolicList(
        (*others.elements, fo.QuantifiedElement((), _is_index(items, position), item)),
        (*others.positions, position),
        items.length,
        lambda at: fo.ite_value(at == position, item, items.item_at(at)),
    )


def _remove(items: SymbolicList, position: Number) -> SymbolicList:
    if isinstance(position, int) and position == 0:
        return _slice(items, 1, None)
    others = items.where(lambda at: at != position)
    rest = replace(
        others,
        positions=tuple(ite_number(at < position, at, at - 1) for at in others.positions),
        length=items.length - 1,
        item_at=lambda at: fo.ite_value(at < position, items.item_at(at), items.item_at(at + 1)),
    )
    return rest.where(lambda at: _is_index(rest, at))  # even if `position` is out of range


def _is_index(items: SymbolicList, number: Number) -> Formula:
    return smt.conj(number >= 0, number < items.length)


def _shift(number: Number, offset: Number) -> Number:
    """Return the sum, without a summand of 0, which would hide an index from pattern matching."""
    if isinstance(number, int) and number == 0:
        return offset
    return number if isinstance(offset, int) and offset == 0 else number + offset


def _first_index(items: SymbolicList, wanted: Value, env: FirstOrderEnv) -> Value:
    """Encode `items.index(wanted)` as a fresh term with a defining axiom."""

    def is_match(at: Number) -> Formula:
        return smt.conj(_is_index(items, at), env.signature.equal(items.item_at(at), wanted))

    first, other = env.fresh_term(z3.IntSort()), env.signature.fresh_constant(z3.IntSort(), "index")
    is_present = exists((other,), is_match(other))
    is_first = smt.conj(is_match(first), forall((other,), is_match(other), other >= first))
    env.add_definition(guarded_by(is_present, is_first))
    env.raise_if(smt.neg(is_present))
    return fo.SymbolicInt(first)


def _list_of_set(members: Expr, items: Expr) -> Expr | None:
    """Return the list `items` if `members` is `set(items)`."""
    match members:
        case ex.Convert(operand, SetType()) if operand == items:
            is_chosen = any(isinstance(node, ex.OneOf) for node in walk(items))
            return items if isinstance(items.type, ListType) and not is_chosen else None
        case _:
            return None


def _has_distinct_items(items: SymbolicList, signature: Signature) -> Formula:
    return signature.forall_indexes(
        items.length,
        lambda later: signature.forall_indexes(
            later, lambda at: smt.neg(signature.equal(items.item_at(at), items.item_at(later)))
        ),
    )
