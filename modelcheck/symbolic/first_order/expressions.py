"""Translate IR expressions to first-order logic over uninterpreted sorts.

Follows `semantics.evaluate` case by case.  What the other engines do for one element after the
other is said here of all of them at once.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import combinations
from typing import Final, TypeAlias

from modelcheck.ir.expr import (
    And,
    Arith,
    ArithOp,
    Attribute,
    Compare,
    Conditional,
    Constant,
    Convert,
    CoverageProbe,
    Domain,
    Expr,
    Extremum,
    FieldRead,
    Generator,
    GetOr,
    Happened,
    IsInstance,
    Items,
    Keys,
    Let,
    ListComprehension,
    ListLiteral,
    Literal,
    Local,
    Lookup,
    MakeRecord,
    MakeTuple,
    MapComprehension,
    MapLiteral,
    MapValues,
    Membership,
    Merge,
    MinMax,
    Narrow,
    Negate,
    Not,
    OneOf,
    Or,
    Possible,
    Quantified,
    Quantifier,
    Range,
    Relation,
    Removed,
    SetBinary,
    SetComprehension,
    SetLiteral,
    SetOp,
    Size,
    Store,
    Subsets,
    Sum,
    TupleItem,
    UniqueElement,
)
from modelcheck.ir.printer.expressions import show_expr
from modelcheck.ir.type_relations.joins import interval_join
from modelcheck.ir.types import IterableType, MapType, NeverType, SetType, Type
from modelcheck.ir.values import tuple_name
from modelcheck.symbolic.first_order import cardinality, comparisons
from modelcheck.symbolic.first_order.environment import FirstOrderEnv, guarded_by
from modelcheck.symbolic.first_order.signature import Signature, exists, forall, match_pattern
from modelcheck.symbolic.first_order.type_predicates import has_type, widen_bounds
from modelcheck.symbolic.first_order.values import (
    UNDEFINED,
    MapFunction,
    Number,
    QuantifiedElement,
    SetPredicate,
    Stream,
    Struct,
    Truth,
    Value,
    cases,
    ite_value,
    options,
    substitute,
)
from modelcheck.symbolic.smt.terms import (
    Formula,
    Substitution,
    Term,
    conj,
    conj_all,
    disj,
    disj_all,
    iff,
    neg,
    z3,
)
from modelcheck.symbolic.values.algebra import EncodingError

_EMPTY: Final = SetPredicate(NeverType(), lambda _: False)


def evaluate(expr: Expr, scope: FirstOrderEnv) -> Value:  # noqa: PLR0915  # a case per node
    """Give the value of `expr` in `scope`; what raises and is chosen goes to its notes.

    Requires: `expr` is well typed, and of a normal form.
    Raises: `EncodingError` for what no formula is made of.
    """
    world = scope.world
    match expr:
        case Literal(value, type_):
            return world.lift(value, type_)
        case Constant(name, value, type_):
            return scope.constants[name] if name in scope.constants else world.lift(value, type_)
        case FieldRead(name, old):
            return ((scope.before or {}) if old else scope.fields)[name]
        case Local(name):
            return scope.locals[name]
        case Domain(of):
            return SetPredicate(of, lambda e: has_type(e, of))
        case MakeRecord(values, type_):
            names = tuple(name for name, _ in type_.fields)
            return Struct(type_.name, names, _all(values, scope))
        case MakeTuple(items):
            return _tuple(_all(items, scope))
        case Attribute(operand, name):
            return _part(evaluate(operand, scope), name)
        case TupleItem(operand, index):
            return _part(evaluate(operand, scope), str(index))
        case Not(operand):
            return Truth(neg(evaluate_bool(operand, scope)))
        case And(operands):
            return Truth(_and(operands, scope))
        case Or(operands):
            return Truth(_or(operands, scope))
        case Conditional(test, then, otherwise):
            decided = evaluate_bool(test, scope)
            if isinstance(decided, bool):
                return evaluate(then if decided else otherwise, scope)
            chosen = evaluate(then, scope.assuming(decided))
            return ite_value(decided, chosen, evaluate(otherwise, scope.assuming(neg(decided))))
        case Compare(op, left, right):
            return Truth(_compare(op, left, right, scope))
        case Membership(element, container):
            wanted = evaluate(element, scope)
            return Truth(contains(iterated(container, scope), wanted, world))
        case IsInstance(operand, kinds):
            return Truth(comparisons.is_instance(evaluate(operand, scope), kinds))
        case CoverageProbe(operand):
            return evaluate(operand, scope)
        case Narrow(operand, type_):
            return comparisons.narrow(evaluate(operand, scope), type_)
        case Arith(op, left, right):
            return _arith(op, number(left, scope), number(right, scope))
        case Negate(operand):
            return Number(-number(operand, scope))
        case SetBinary(op, left, right):
            return _set_operation(op, evaluate_set(left, scope), evaluate_set(right, scope))
        case Size(operand):
            return Number(cardinality.cardinality(iterated(operand, scope), scope))
        case Sum(
            ListComprehension(Literal(value=1), (Generator(targets=(name,), unpack=False) as each,))
        ):
            return Number(_number_of(each, name, scope))
        case Lookup(operand, key):
            held, under = evaluate_map(operand, scope), evaluate(key, scope)
            scope.raises(neg(held.has(under)))
            return held.at(under)
        case GetOr(operand, key, default):
            held, under = evaluate_map(operand, scope), evaluate(key, scope)
            return ite_value(held.has(under), held.at(under), evaluate(default, scope))
        case SetLiteral(elements, type_):
            return world.set_of(_all(elements, scope), type_.element)
        case ListLiteral(elements):
            return Stream(
                tuple(QuantifiedElement((), True, each) for each in _all(elements, scope))
            )
        case MapLiteral(items, type_):
            listed = [(evaluate(key, scope), evaluate(value, scope)) for key, value in items]
            return world.table_of(listed, type_.key)
        case SetComprehension(element, generators, type_):
            rounds = _elements(element, _turns(generators, scope))
            return _gathered(rounds, type_.element, world)
        case ListComprehension(element, generators):
            is_lazy = isinstance(expr.type, IterableType)
            return Stream(_elements(element, _turns(generators, scope, is_lazy=is_lazy)))
        case MapComprehension(key, value, generators, type_):
            return _map_of(key, value, generators, type_, scope)
        case Quantified(quantifier, body, generators):
            return Truth(_quantified(quantifier, body, generators, scope))
        case MinMax(extremum, operand, default):
            return _extreme(expr, extremum, operand, default, scope)
        case UniqueElement(operand, default):
            of = iterated(operand, scope)
            rounds = each_of(of, world)
            several = disj_all(
                exists((*one.bound, *other.bound), one.given, other.given, neg(is_same))
                for one in rounds
                for other in (renamed(each, world) for each in rounds)
                for is_same in [world.equal(one.value, other.value)]
            )
            scope.raises(several)
            return _definite_description(expr, of, default, scope, None)
        case Keys(operand):
            held = evaluate_map(operand, scope)
            return SetPredicate(held.key, held.has)
        case MapValues(operand):
            held = evaluate_map(operand, scope)
            return Stream(
                tuple(
                    QuantifiedElement(
                        each.bound, conj(each.given, held.has(each.value)), held.at(each.value)
                    )
                    for each in world.each(held.key)
                )
            )
        case Items(operand):
            held = evaluate_map(operand, scope)
            return Stream(
                tuple(
                    QuantifiedElement(
                        each.bound,
                        conj(each.given, held.has(each.value)),
                        _tuple((each.value, held.at(each.value))),
                    )
                    for each in world.each(held.key)
                )
            )
        case Range(start, stop, Literal(value=1)):
            low, high = number(start, scope), number(stop, scope)
            term = world.fresh(z3.IntSort(), "number")
            return Stream(
                (QuantifiedElement((term,), conj(term >= low, term < high), Number(term)),)
            )
        case Convert(operand, SetType(element)):
            return _as_set(iterated(operand, scope), element, world)
        case Convert(operand, MapType()):
            return evaluate_map(operand, scope)
        case Store(operand, key, value, MapType()):
            held, under = evaluate_map(operand, scope), evaluate(key, scope)
            return _updated(
                held,
                under,
                evaluate(value, scope),
                interval_join(held.key, widen_bounds(key.type, [under])),
                world,
            )
        case Merge(left, right):
            mine, theirs = evaluate_map(left, scope), evaluate_map(right, scope)
            return MapFunction(
                interval_join(mine.key, theirs.key),
                lambda k: disj(mine.has(k), theirs.has(k)),
                lambda k: ite_value(theirs.has(k), theirs.at(k), mine.at(k)),
            )
        case Removed(operand, key, SetType()):
            held, gone = evaluate_set(operand, scope), evaluate(key, scope)
            scope.raises(neg(held.has(gone)))
            return SetPredicate(held.of, lambda e: conj(held.has(e), neg(world.equal(e, gone))))
        case Removed(operand, key, MapType()):
            mine, under = evaluate_map(operand, scope), evaluate(key, scope)
            scope.raises(neg(mine.has(under)))
            has = mine.has
            return MapFunction(
                mine.key, lambda k: conj(has(k), neg(world.equal(k, under))), mine.at
            )
        case OneOf(options_, type_):
            return _one_of(options_, type_, scope)
        case Happened(_, arguments) | Possible(_, arguments) if scope.guesses:
            _all(arguments, scope)
            return Truth(scope.fresh_term(z3.BoolSort()))
        case Let(name, value, body):
            return evaluate(body, scope.with_local(name, evaluate(value, scope)))
        case _:
            raise EncodingError(f"`{show_expr(expr)}`")  # noqa: EM102  # short


def evaluate_bool(expr: Expr, scope: FirstOrderEnv) -> Formula:
    """Give what a Boolean expression says."""
    value = evaluate(expr, scope)
    if value is UNDEFINED:
        return False
    if not isinstance(value, Truth):
        raise EncodingError(f"`{show_expr(expr)}` as a condition")  # noqa: EM102, TRY003  # short
    return value.formula


def number(expr: Expr, scope: FirstOrderEnv) -> Term:
    """Give the integer that an expression is: Python's where it is known."""
    value = evaluate(expr, scope)
    if value is UNDEFINED:
        return 0
    if not isinstance(value, Number):
        raise EncodingError(f"`{show_expr(expr)}` as a number")  # noqa: EM102, TRY003  # short
    return value.value


def evaluate_set(expr: Expr, scope: FirstOrderEnv) -> SetPredicate:
    """Give the set that an expression is."""
    value = evaluate(expr, scope)
    if value is UNDEFINED:
        return _EMPTY
    if not isinstance(value, SetPredicate):
        raise EncodingError(f"`{show_expr(expr)}` as a set")  # noqa: EM102, TRY003  # short
    return value


def evaluate_map(expr: Expr, scope: FirstOrderEnv) -> MapFunction:
    """Give the dict that an expression is."""
    value = evaluate(expr, scope)
    if value is UNDEFINED:
        return MapFunction(_EMPTY.of, _EMPTY.has, lambda _: UNDEFINED)
    if not isinstance(value, MapFunction):
        raise EncodingError(f"`{show_expr(expr)}` as a dict")  # noqa: EM102, TRY003  # short
    return value


Iterated: TypeAlias = "SetPredicate | Stream"


def iterated(expr: Expr, scope: FirstOrderEnv) -> Iterated:
    """Give what an expression gives when it is iterated."""
    match evaluate(expr, scope):
        case SetPredicate() | Stream() as found:
            return found
        case MapFunction(key, has):
            return SetPredicate(key, has)
        case value if value is UNDEFINED:
            return _EMPTY
        case _:
            raise EncodingError(f"the elements of `{show_expr(expr)}`")  # noqa: EM102, TRY003  # short


def each_of(of: Iterated, world: Signature) -> tuple[QuantifiedElement, ...]:
    """Give the elements of what is iterated."""
    if isinstance(of, Stream):
        return tuple(renamed(each, world) for each in of.rounds)
    return tuple(
        QuantifiedElement(each.bound, conj(each.given, of.has(each.value)), each.value)
        for each in world.each(of.of)
    )


def renamed(round_: QuantifiedElement, world: Signature) -> QuantifiedElement:
    """Give the round with constants that nothing else has."""
    if not round_.bound:
        return round_
    fresh = tuple(world.fresh(each.sort(), "each") for each in round_.bound)
    into = Substitution(tuple(zip(round_.bound, fresh, strict=True)))
    given = round_.given
    return QuantifiedElement(
        fresh, given if isinstance(given, bool) else into(given), substitute(round_.value, into)
    )


def contains(of: Iterated, wanted: Value, world: Signature) -> Formula:
    """Give whether a value is among the elements."""
    if isinstance(of, SetPredicate):
        return of.has(wanted)
    return disj_all(
        exists(each.bound, each.given, world.equal(each.value, wanted))
        for each in each_of(of, world)
    )


def _all(expressions: Sequence[Expr], scope: FirstOrderEnv) -> tuple[Value, ...]:
    return tuple(evaluate(each, scope) for each in expressions)


def _tuple(items: tuple[Value, ...]) -> Struct:
    return Struct(tuple_name(len(items)), tuple(map(str, range(len(items)))), items)


def _part(value: Value, name: str) -> Value:
    """Give a part of a record; cases that are not records are left out."""
    return cases(
        (guard, each.parts[each.names.index(name)])
        for guard, each in options(value)
        if isinstance(each, Struct) and name in each.names
    )


def _and(operands: Sequence[Expr], scope: FirstOrderEnv) -> Formula:
    found: Formula = True
    for each in operands:
        found = conj(found, evaluate_bool(each, scope.assuming(found)))
    return found


def _or(operands: Sequence[Expr], scope: FirstOrderEnv) -> Formula:
    found: Formula = False
    for each in operands:
        found = disj(found, evaluate_bool(each, scope.assuming(neg(found))))
    return found


def _compare(op: Relation, left: Expr, right: Expr, scope: FirstOrderEnv) -> Formula:
    for relation, one, other in ((op, left, right), (comparisons.swap_relation(op), right, left)):
        if isinstance(one, Size):
            operand = one.operand
            told = cardinality.compare_cardinality(
                relation, lambda of=operand: iterated(of, scope), other, scope.world
            )
            if told is not None:
                return told
    return comparisons.compare(op, evaluate(left, scope), evaluate(right, scope), scope.world)


def _arith(op: ArithOp, left: Term, right: Term) -> Value:
    match op:
        case ArithOp.ADD:
            return Number(left + right)
        case ArithOp.SUB:
            return Number(left - right)
        case ArithOp.MUL if isinstance(left, int) or isinstance(right, int):
            return Number(left * right)
        case ArithOp.FLOORDIV | ArithOp.MOD if isinstance(right, int) and right > 0:
            if isinstance(left, int):
                return Number(left // right if op is ArithOp.FLOORDIV else left % right)
            return Number(left / right if op is ArithOp.FLOORDIV else left % right)
        case _:
            raise EncodingError("a product or quotient of unknown numbers")  # noqa: EM101, TRY003  # short


def _set_operation(op: SetOp, left: SetPredicate, right: SetPredicate) -> Value:
    mine, theirs = left.has, right.has
    match op:
        case SetOp.UNION:
            return SetPredicate(
                interval_join(left.of, right.of), lambda e: disj(mine(e), theirs(e))
            )
        case SetOp.INTERSECTION:
            return SetPredicate(left.of, lambda e: conj(mine(e), theirs(e)))
        case SetOp.DIFFERENCE:
            return SetPredicate(left.of, lambda e: conj(mine(e), neg(theirs(e))))
        case SetOp.SYMMETRIC:
            return SetPredicate(
                interval_join(left.of, right.of), lambda e: neg(iff(mine(e), theirs(e)))
            )


@dataclass(frozen=True, slots=True, eq=False)
class _QuantifiedBody:
    """The body of a comprehension, for all values of the constants `bound` where it is `given`."""

    bound: tuple[Term, ...]
    given: Formula
    scope: FirstOrderEnv


def _turns(
    generators: Sequence[Generator], scope: FirstOrderEnv, *, is_lazy: bool = False
) -> list[_QuantifiedBody]:
    first, *others = generators
    of = iterated(first.iterable, scope)  # as in CPython, at once even in a generator expression
    turns = _longer(_QuantifiedBody((), True, scope.in_loop(is_lazy=is_lazy)), first, of)
    for each in others:
        turns = [
            longer
            for turn in turns
            for longer in _longer(turn, each, iterated(each.iterable, turn.scope))
        ]
    return turns


def _longer(turn: _QuantifiedBody, generator: Generator, of: Iterated) -> list[_QuantifiedBody]:
    found: list[_QuantifiedBody] = []
    for each in each_of(of, turn.scope.world):
        scope = turn.scope.within(each.bound).assuming(each.given)
        scope = scope.assigned(generator.targets, each.value, unpack=generator.unpack)
        given = conj(turn.given, each.given)
        for condition in generator.conditions:
            test = evaluate_bool(condition, scope)
            scope, given = scope.assuming(test), conj(given, test)
        if given is not False:
            found.append(_QuantifiedBody((*turn.bound, *each.bound), given, scope))
    return found


def _elements(element: Expr, turns: Sequence[_QuantifiedBody]) -> tuple[QuantifiedElement, ...]:
    return tuple(
        QuantifiedElement(each.bound, each.given, evaluate(element, each.scope)) for each in turns
    )


def _number_of(generator: Generator, name: str, scope: FirstOrderEnv) -> Term:
    """Give how often a generator of elements goes round: `sum(1 for p in Process if ...)`."""
    of = iterated(generator.iterable, scope)
    if not isinstance(of, SetPredicate):
        raise EncodingError("how many there are of what is not a set")  # noqa: EM101, TRY003  # short
    turns = _turns((generator,), scope)
    rounds = tuple(
        QuantifiedElement(each.bound, each.given, each.scope.locals[name]) for each in turns
    )
    return cardinality.cardinality(_gathered(rounds, of.of, scope.world), scope)


def _gathered(rounds: tuple[QuantifiedElement, ...], of: Type, world: Signature) -> SetPredicate:
    of = widen_bounds(of, [each.value for each in rounds])
    return SetPredicate(of, lambda e: contains(Stream(rounds), e, world))


def _as_set(of: Iterated, element: Type, world: Signature) -> SetPredicate:
    return of if isinstance(of, SetPredicate) else _gathered(of.rounds, element, world)


def _quantified(
    quantifier: Quantifier, body: Expr, generators: Sequence[Generator], scope: FirstOrderEnv
) -> Formula:
    found = [
        (each, evaluate_bool(body, each.scope)) for each in _turns(generators, scope, is_lazy=True)
    ]
    if quantifier is Quantifier.ALL:
        return conj_all(forall(each.bound, each.given, test) for each, test in found)
    return disj_all(exists(each.bound, each.given, test) for each, test in found)


def _map_of(
    key: Expr, value: Expr, generators: Sequence[Generator], type_: MapType, scope: FirstOrderEnv
) -> MapFunction:
    """Give a dict comprehension whose keys tell which round each is of."""
    rounds = [
        (each, evaluate(key, each.scope), evaluate(value, each.scope))
        for each in _turns(generators, scope)
    ]

    keys = [named for _, named, _ in rounds]
    if any(scope.world.equal(*both) is not False for both in combinations(keys, 2)):
        raise EncodingError("a dict one of whose keys may come twice")  # noqa: EM101, TRY003  # short

    def under(wanted: Value) -> list[tuple[Formula, Value]]:
        found: list[tuple[Formula, Value]] = []
        for turn, named, held in rounds:
            for is_it, into in match_pattern(named, turn.bound, wanted):
                instead = Substitution(into)
                given = turn.given if isinstance(turn.given, bool) else instead(turn.given)
                found.append((conj(is_it, given), substitute(held, instead)))
        return found

    return MapFunction(
        widen_bounds(type_.key, keys),
        lambda k: disj_all(guard for guard, _ in under(k)),
        lambda k: cases(under(k)),
    )


def _updated(
    held: MapFunction, under: Value, value: Value, key: Type, world: Signature
) -> MapFunction:
    return MapFunction(
        key,
        lambda k: disj(held.has(k), world.equal(k, under)),
        lambda k: ite_value(world.equal(k, under), value, held.at(k)),
    )


def _one_of(options_: Expr, type_: Type, scope: FirstOrderEnv) -> Value:
    """Give a choice: a value of which no more is known than that it is among the options."""
    if isinstance(options_, Subsets) and isinstance(type_, SetType):
        return _subset(options_, type_.element, scope)
    found, is_option, there = _arbitrary(iterated(options_, scope), type_, "choice", scope)
    scope.chooses(is_option, there)
    return found


def _subset(subsets: Subsets, element: Type, scope: FirstOrderEnv) -> SetPredicate:
    """Return a choice among subsets: the intersection of the set with a fresh predicate."""
    world = scope.world
    of = _as_set(iterated(subsets.operand, scope), element, world)
    fresh = world.predicate(of.of, world.unique("choice"), scope.bound)
    found = SetPredicate(of.of, lambda e: conj(of.has(e), fresh.has(e)))
    least, size = number(subsets.minimum, scope), 0
    is_any = isinstance(least, int) and least <= 0 and subsets.maximum is None
    if not is_any:
        size = cardinality.cardinality(found, scope)
    most = None if subsets.maximum is None else number(subsets.maximum, scope)
    enough = is_any or cardinality.cardinality(of, scope) >= least
    scope.chooses(
        conj(size >= least, most is None or size <= most),
        conj(enough, most is None or conj(most >= least, most >= 0)),
    )
    return found


def _arbitrary(
    of: Iterated, type_: Type, wish: str, scope: FirstOrderEnv
) -> tuple[Value, Formula, Formula]:
    """Return a fresh value, that it is an element, and that any element exists.

    Some value satisfies the first formula wherever the second holds, also after a fault.
    """
    world = scope.world
    name, rounds = world.unique(wish), each_of(of, world)
    there = disj_all(exists(each.bound, each.given) for each in rounds)
    if isinstance(of, SetPredicate) and rounds:
        found = world.symbol(type_, name, scope.bound)  # fewer terms than `pick` needs
        return found, of.has(found), there
    return (*world.pick(rounds, name, scope.bound), there)


def _extreme(
    expr: Expr, extremum: Extremum, operand: Expr, default: Expr | None, scope: FirstOrderEnv
) -> Value:
    world, of = scope.world, iterated(operand, scope)
    rounds = each_of(of, world)
    is_least = extremum is Extremum.MIN
    if rounds and all(not each.bound and each.given is True for each in rounds):
        if default is not None:
            evaluate(default, scope)  # it may raise, although it is not used
        (best, *rest) = (each.value for each in rounds)
        for each in rest:
            ahead = world.less(each, best) if is_least else world.less(best, each)
            best = ite_value(ahead, each, best)
        return best
    return _definite_description(expr, of, default, scope, is_least)


def _definite_description(
    expr: Expr,
    of: Iterated,
    default: Expr | None,
    scope: FirstOrderEnv,
    is_least: bool | None,  # `None`: it is the only one
) -> Value:
    """Give one of the elements: the least, the greatest, or the only one."""
    world = scope.world
    found, among, there = _arbitrary(of, expr.type, "the", scope)
    first: Formula = True
    if is_least is not None:
        first = conj_all(
            forall(
                each.bound,
                each.given,
                neg(world.less(each.value, found) if is_least else world.less(found, each.value)),
            )
            for each in each_of(of, world)
        )
    scope.define(guarded_by(there, conj(among, first)))
    if default is None:
        scope.raises(neg(there))
        return found
    return ite_value(there, found, evaluate(default, scope))
