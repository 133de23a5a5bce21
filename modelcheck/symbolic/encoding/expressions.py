"""Symbolic evaluation of IR expressions under path conditions, unrolling loops.

Follows `semantics.evaluate` case by case.  Both branches of a condition are evaluated, each
under its path; a loop is unrolled over all that it might run over.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TypeAlias, assert_never

from modelcheck.ir.expr import (
    And,
    Arith,
    Attribute,
    BagBinary,
    Call,
    Compare,
    Concat,
    Conditional,
    Constant,
    Convert,
    CountOf,
    CoverageProbe,
    Domain,
    Expr,
    Extremum,
    FieldRead,
    Fold,
    Generator,
    GetOr,
    Happened,
    Index,
    IndexOf,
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
    Removed,
    Reversed,
    SetBinary,
    SetComprehension,
    SetLiteral,
    Size,
    Slice,
    Sorted,
    Store,
    Subsets,
    Sum,
    Total,
    TupleItem,
    UniqueElement,
)
from modelcheck.ir.types import (
    IterableType,
    ListType,
    Type,
)
from modelcheck.semantics.interpreter.domains import enumerate_type
from modelcheck.symbolic.encoding import operators
from modelcheck.symbolic.encoding.environment import ActionOracle, GuardedChoice, SymbolicEnv
from modelcheck.symbolic.smt.integers import SymbolicInt, concrete, total
from modelcheck.symbolic.smt.terms import Formula, conj, conj_all, disj, disj_all, neg
from modelcheck.symbolic.values import collections, lists
from modelcheck.symbolic.values.algebra import EncodingError
from modelcheck.symbolic.values.types import (
    Counts,
    Interval,
    PartialValue,
    Parts,
    Stream,
    Struct,
    Symbolic,
    SymbolicList,
    SymbolicSet,
    Truth,
    kind,
    lift,
    some_value,
)

Entry: TypeAlias = tuple[Formula, Symbolic, Symbolic]
"""Whether there is something in a map, its key, and what is under that."""


def evaluate(expr: Expr, scope: SymbolicEnv) -> Symbolic:  # noqa: PLR0915  # a case per node
    """Give the value of `expr` in `scope`; what raises and is chosen goes to its notes.

    Requires: `expr` is well typed, and of a normal form.
    Raises: `EncodingError` for what no formula is made of.
    """
    algebra = scope.algebra
    algebra.tick()
    numbers = algebra.numbers
    # Python tries one case after the other: those of most expressions come first.  What a nested
    # function shares, Python makes anew in every call: there is none here.
    match expr:
        case Local(name):
            return scope.locals[name]
        case Compare(op, left, right):
            return Truth(
                operators.compare(op, evaluate(left, scope), evaluate(right, scope), scope)
            )
        case Attribute(operand, name):
            return _unwrap_partial(
                collections.attribute(evaluate(operand, scope), name, algebra), expr, scope
            )
        case Narrow(operand, type_):
            return operators.narrow(evaluate(operand, scope), type_, scope)
        case And(operands):
            return Truth(_and(operands, scope))
        case FieldRead(name, old):
            return ((scope.before or {}) if old else scope.fields)[name]
        case IsInstance(operand, kinds):
            return Truth(operators.is_instance(evaluate(operand, scope), kinds))
        case Literal(value):
            return lift(value)
        case Lookup(operand, key) | Index(operand, key):
            held = evaluate(operand, scope)
            return _unwrap_partial(
                collections.lookup(held, evaluate(key, scope), algebra), expr, scope
            )
        case Constant(name, value):
            return scope.constants[name] if name in scope.constants else lift(value)
        case Domain(of):
            return Stream(tuple((True, lift(each)) for each in enumerate_type(of)))
        case MakeRecord(values, type_):
            names = tuple(name for name, _ in type_.fields)
            return Struct(type_.name, names, _all(values, scope))
        case Not(operand):
            return Truth(neg(evaluate_bool(operand, scope)))
        case Or(operands):
            return Truth(_or(operands, scope))
        case Conditional(test, then, otherwise):
            return _conditional(evaluate_bool(test, scope), then, otherwise, scope)
        case Membership(element, container):
            return Truth(_membership(element, container, scope))
        case CoverageProbe(operand):
            return evaluate(operand, scope)
        case Arith(op, left, right):
            return operators.arith(op, evaluate_int(left, scope), evaluate_int(right, scope), scope)
        case Negate(operand):
            return numbers.minus(concrete(0), evaluate_int(operand, scope))
        case SetBinary(op, left, right):
            return collections.set_operation(op, evaluate(left, scope), evaluate(right, scope))
        case BagBinary(op, left, right):
            mine, theirs = evaluate(left, scope), evaluate(right, scope)
            return collections.bag_operation(op, mine, theirs, algebra)
        case Merge(left, right):
            mine, theirs = evaluate(left, scope), evaluate(right, scope)
            return collections.merge_maps(mine, theirs, algebra)
        case Concat(left, right):
            mine, theirs = evaluate(left, scope), evaluate(right, scope)
            return lists.concatenated(mine, theirs, algebra)
        case Size(operand):
            return algebra.size(evaluate(operand, scope))
        case Total(operand):
            bag = evaluate(operand, scope)
            if not isinstance(bag, Counts):
                raise EncodingError(f"the total of {kind(bag)[0]}")  # noqa: EM102, TRY003  # short
            return total(numbers, list(bag.of.values()))
        case GetOr(operand, key, default):
            held, under = evaluate(operand, scope), evaluate(key, scope)
            return collections.get(held, under, evaluate(default, scope), algebra)
        case Slice(operand, start, stop):
            held = evaluate(operand, scope)
            low = None if start is None else evaluate_int(start, scope)
            return lists.sliced(
                held, low, None if stop is None else evaluate_int(stop, scope), algebra
            )
        case CountOf(operand, element):
            held = evaluate(operand, scope)
            return collections.count_of(held, evaluate(element, scope), algebra)
        case IndexOf(operand, element):
            held = evaluate(operand, scope)
            return _unwrap_partial(
                lists.index_of(held, evaluate(element, scope), algebra), expr, scope
            )
        case SetLiteral(elements):
            return collections.set_of([(True, each) for each in _all(elements, scope)], algebra)
        case ListLiteral(elements):
            return SymbolicList({len(elements): (True, _all(elements, scope))})
        case MakeTuple(elements):
            return Parts(_all(elements, scope))
        case MapLiteral(items):
            return collections.make_map(_pairs(items, scope), algebra)
        case SetComprehension(element, generators):
            return collections.set_of(_collected(element, generators, scope), algebra)
        case ListComprehension(element, generators, type_):
            given = _collected(element, generators, scope)
            return (
                Stream(tuple(given))
                if isinstance(type_, IterableType)
                else lists.make_list(given, algebra)
            )
        case MapComprehension():
            return collections.make_map(_entries(expr, scope), algebra)
        case Quantified(quantifier, body, generators):
            return Truth(_quantified(quantifier, body, generators, scope))
        case Sum(operand):
            return operators.sum_of(iterated(operand, scope), scope)
        case MinMax():
            return _extreme(expr, scope)
        case UniqueElement():
            return _the(expr, scope)
        case Keys(operand):
            return Stream(algebra.elements(evaluate(operand, scope)))
        case MapValues(operand):
            return Stream(tuple(collections.as_map(evaluate(operand, scope)).of.values()))
        case Items(operand):
            entered = collections.as_map(evaluate(operand, scope)).of.items()
            return Stream(tuple((there, Parts((lift(k), held))) for k, (there, held) in entered))
        case Range(start, stop, step):
            return operators.range_of(
                evaluate_int(start, scope),
                evaluate_int(stop, scope),
                evaluate_int(step, scope),
                scope,
            )
        case Sorted(operand, descending):
            unordered = list(algebra.elements(iterated(operand, scope)))
            return lists.sort_list(unordered, algebra, descending=descending)
        case Reversed(operand):
            return lists.reverse_list(evaluate(operand, scope))
        case Convert(operand, type_):
            return collections.converted(evaluate(operand, scope), type_, algebra)
        case Store(operand, key, value):
            held, under = evaluate(operand, scope), evaluate(key, scope)
            return _unwrap_partial(
                collections.store(held, under, evaluate(value, scope), algebra), expr, scope
            )
        case Removed(operand, key):
            held = evaluate(operand, scope)
            return _unwrap_partial(
                collections.removed(held, evaluate(key, scope), algebra), expr, scope
            )
        case OneOf(options_):
            chosen = _choose(options_, expr.type, scope)
            scope.notes.chosen.append(GuardedChoice(scope.path, chosen))
            return chosen
        case Subsets(operand, minimum, maximum):
            members = algebra.elements(iterated(operand, scope))
            least = evaluate_int(minimum, scope)
            most = None if maximum is None else evaluate_int(maximum, scope)
            return collections.subsets(members, least, most, algebra)
        case Let(name, value, body):
            return evaluate(body, scope.with_local(name, evaluate(value, scope)))
        case Fold():
            return _fold(expr, scope)
        case TupleItem(operand, index):
            return collections.unpack(evaluate(operand, scope), algebra)[index]
        case Happened(action, arguments):
            given = tuple(evaluate(each, scope) for each in arguments)
            return Truth(_action_predicates(scope).happened(action, given))
        case Possible(action, arguments, old):
            given = tuple(evaluate(each, scope) for each in arguments)
            is_after = scope.before is not None and not old
            return Truth(_action_predicates(scope).possible(action, given, is_after=is_after))
        case Call(function):
            message = f"the helper {function.name}, which is not unfolded"
            raise EncodingError(message)
        case _:
            assert_never(expr)


def _unwrap_partial(result: PartialValue, expr: Expr, scope: SymbolicEnv) -> Symbolic:
    """Give the value of `expr`, and note where there is none."""
    scope.raises(result.fault)
    return some_value(expr.type) if result.fault is True else result.value


def _action_predicates(scope: SymbolicEnv) -> ActionOracle:
    if scope.asking is None:
        message = "a question about steps where there are none"
        raise EncodingError(message)
    return scope.asking


def evaluate_bool(expr: Expr, scope: SymbolicEnv) -> Formula:
    """Give the value of a boolean `expr`."""
    return scope.algebra.truth(evaluate(expr, scope))


def evaluate_int(expr: Expr, scope: SymbolicEnv) -> SymbolicInt:
    """Give the value of an integer `expr`."""
    return scope.algebra.number(evaluate(expr, scope))


def iterated(expr: Expr, scope: SymbolicEnv) -> Symbolic:
    """Give a value that has the elements of `expr`, in order: of `list(messages)`, `messages`."""
    while isinstance(expr, Convert) and isinstance(expr.type, ListType):
        expr = expr.operand
    return evaluate(expr, scope)


def _all(exprs: tuple[Expr, ...], scope: SymbolicEnv) -> tuple[Symbolic, ...]:
    return tuple(evaluate(each, scope) for each in exprs)


def _pairs(items: tuple[tuple[Expr, Expr], ...], scope: SymbolicEnv) -> list[Entry]:
    return [(True, evaluate(key, scope), evaluate(value, scope)) for key, value in items]


# Conditions


def _and(operands: tuple[Expr, ...], scope: SymbolicEnv) -> Formula:
    result: Formula = True
    for each in operands:
        result = conj(result, evaluate_bool(each, scope.assuming(result)))
        if result is False:
            break
    return result


def _or(operands: tuple[Expr, ...], scope: SymbolicEnv) -> Formula:
    result: Formula = False
    for each in operands:
        result = disj(result, evaluate_bool(each, scope.assuming(neg(result))))
        if result is True:
            break
    return result


def _conditional(test: Formula, then: Expr, otherwise: Expr, scope: SymbolicEnv) -> Symbolic:
    if isinstance(test, bool):
        return evaluate(then if test else otherwise, scope)
    first = evaluate(then, scope.assuming(test))
    return scope.algebra.ite(test, first, evaluate(otherwise, scope.assuming(neg(test))))


def _membership(element: Expr, container: Expr, scope: SymbolicEnv) -> Formula:
    wanted = evaluate(element, scope)
    if isinstance(container, SetLiteral | ListLiteral):
        # Not made a set of: its elements may be numbers without bounds.
        values = _all(container.elements, scope)
        return disj_all(scope.algebra.equal(each, wanted) for each in values)
    if isinstance(container, ListComprehension) and isinstance(container.type, IterableType):
        going = _ContinueFlag()
        result: Formula = False
        for each in _rounds(container.generators, scope, going):
            value = evaluate(container.element, each.scope)
            result = disj(result, conj(each.given, scope.algebra.equal(value, wanted)))
            going.on = neg(result)
        return result
    return scope.algebra.contains(evaluate(container, scope), wanted)


# Iteration


@dataclass
class _ContinueFlag:
    """Whether whoever asks for the rounds of a comprehension asks for another one."""

    on: Formula = True


@dataclass(frozen=True, slots=True)
class _Iteration:
    """A round of a comprehension, and whether there is one."""

    given: Formula
    scope: SymbolicEnv


def _rounds(
    generators: tuple[Generator, ...], scope: SymbolicEnv, going: _ContinueFlag | None = None
) -> Iterator[_Iteration]:
    """Give the rounds of a comprehension; the first iterable is evaluated at once."""
    elements = scope.algebra.elements(iterated(generators[0].iterable, scope))
    return _of_elements(elements, generators, scope, going or _ContinueFlag())


def _of_elements(
    elements: tuple[tuple[Formula, Symbolic], ...],
    generators: tuple[Generator, ...],
    scope: SymbolicEnv,
    going: _ContinueFlag,
) -> Iterator[_Iteration]:
    first, *others = generators
    for there, element in elements:
        if there is False or going.on is False:
            continue
        inner = scope.assuming(conj(there, going.on)).bound(
            first.targets, element, unpack=first.unpack
        )
        given = _and(first.conditions, inner) if first.conditions else True
        if conj(there, given) is False:
            continue
        inner = inner.assuming(given)
        if not others:
            yield _Iteration(conj(there, given), inner)
            continue
        for each in _rounds(tuple(others), inner, going):
            yield _Iteration(conj(there, given, each.given), each.scope)


def _collected(
    element: Expr, generators: tuple[Generator, ...], scope: SymbolicEnv
) -> list[tuple[Formula, Symbolic]]:
    rounds = _rounds(generators, scope)
    return [(each.given, evaluate(element, each.scope)) for each in rounds]


def _entries(expr: MapComprehension, scope: SymbolicEnv) -> list[Entry]:
    rounds = _rounds(expr.generators, scope)
    return [
        (each.given, evaluate(expr.key, each.scope), evaluate(expr.value, each.scope))
        for each in rounds
    ]


def _quantified(
    quantifier: Quantifier, body: Expr, generators: tuple[Generator, ...], scope: SymbolicEnv
) -> Formula:
    going = _ContinueFlag()
    decided: list[Formula] = []
    for each in _rounds(generators, scope, going):
        holds = evaluate_bool(body, each.scope)
        ends = conj(each.given, neg(holds) if quantifier is Quantifier.ALL else holds)
        decided.append(ends)
        going.on = conj(going.on, neg(ends))
        if ends is True:
            break
    ended = disj_all(decided)
    return neg(ended) if quantifier is Quantifier.ALL else ended


def _extreme(expr: MinMax, scope: SymbolicEnv) -> Symbolic:
    algebra = scope.algebra
    items = algebra.elements(iterated(expr.operand, scope))
    default = None if expr.default is None else evaluate(expr.default, scope)
    best: Symbolic | None = None
    any_: Formula = False
    for given, each in items:
        if given is False:
            continue
        if best is None:
            best, any_ = each, given
            continue
        pair = (each, best) if expr.extremum is Extremum.MIN else (best, each)
        ahead = algebra.less(*pair, or_equal=False)
        best = algebra.ite(conj(given, disj(neg(any_), ahead)), each, best)
        any_ = disj(any_, given)
    return operators.unwrap_or(best, any_, default, scope, expr.type)


def _the(expr: UniqueElement, scope: SymbolicEnv) -> Symbolic:
    algebra = scope.algebra
    items = [
        each for each in algebra.elements(iterated(expr.operand, scope)) if each[0] is not False
    ]
    default = None if expr.default is None else evaluate(expr.default, scope)
    several = disj_all(
        conj(one, other, neg(algebra.equal(mine, theirs)))
        for at, (one, mine) in enumerate(items)
        for other, theirs in items[at + 1 :]
    )
    scope.raises(several)
    there = disj_all(given for given, _ in items)
    value = algebra.first(items[:-1], items[-1][1]) if items else None
    return operators.unwrap_or(value, there, default, scope.assuming(neg(several)), expr.type)


def _fold(expr: Fold, scope: SymbolicEnv) -> Symbolic:
    algebra = scope.algebra
    reached = _all(expr.initial, scope)
    asked = _ContinueFlag(_goes_on(expr, reached, going=True, scope=scope))
    for given, element in _fold_elements(expr.iterable, scope, asked):
        turns = conj(asked.on, given)
        if turns is False:
            continue
        turn = scope.assuming(turns).with_locals(expr.names, reached)
        after = evaluate(expr.step, turn.bound(expr.targets, element, unpack=expr.unpack))
        reached = collections.unpack(algebra.ite(turns, after, Parts(reached)), algebra)
        asked.on = _goes_on(expr, reached, going=asked.on, scope=scope)
    return Parts(reached)


def _goes_on(
    expr: Fold, reached: tuple[Symbolic, ...], *, going: Formula, scope: SymbolicEnv
) -> Formula:
    """Give whether the loop asks for another element."""
    if expr.until is None:
        return going
    moment = scope.assuming(going).with_locals(expr.names, reached)
    return conj(going, neg(evaluate_bool(expr.until, moment)))


def _fold_elements(
    iterable: Expr, scope: SymbolicEnv, asked: _ContinueFlag
) -> Iterator[tuple[Formula, Symbolic]]:
    """Give the elements of a loop; those of a generator are evaluated as they are asked for."""
    if isinstance(iterable, ListComprehension) and isinstance(iterable.type, IterableType):
        for each in _rounds(iterable.generators, scope, asked):
            yield each.given, evaluate(iterable.element, each.scope)
        return
    yield from scope.algebra.elements(iterated(iterable, scope))


# Choices


def _choose(expr: Expr, type_: Type, scope: SymbolicEnv) -> Symbolic:
    """Give one of the options, which are of this type, free within them."""
    if isinstance(expr, Subsets):
        return _choose_subset(expr, scope)
    algebra = scope.algebra
    value = iterated(expr, scope)
    if isinstance(value, Interval):
        chosen = scope.fresh_int("choice", value.start.low, _below(value.stop.high))
        scope.limit(algebra.contains(value, chosen))
        return chosen
    items = [(given, each) for given, each in algebra.elements(value) if given is not False]
    if not items:
        scope.limit(test=False)
        return some_value(type_)
    if len(items) == 1:
        scope.limit(items[0][0])
        return items[0][1]
    place = scope.fresh_int("choice", 0, len(items) - 1)
    tests = [algebra.numbers.equal(place, concrete(at)) for at in range(len(items))]
    pairs = zip(tests, items, strict=True)
    scope.limit(disj_all(conj(test, given) for test, (given, _) in pairs))
    cases = [(test, each) for test, (_, each) in zip(tests, items, strict=True)]
    return algebra.first(cases[:-1], cases[-1][1])


def _below(high: int | None) -> int | None:
    return None if high is None else high - 1


def _choose_subset(expr: Subsets, scope: SymbolicEnv) -> Symbolic:
    """Give a subset: whether each member is in it is free."""
    algebra = scope.algebra
    operand = evaluate(expr.operand, scope)
    least = evaluate_int(expr.minimum, scope)
    most = None if expr.maximum is None else evaluate_int(expr.maximum, scope)
    members = collections.set_of(list(algebra.elements(operand)), algebra)
    chosen = {key: scope.notes.bit("member") for key in members.of}
    scope.limit(conj_all(disj(neg(bit), members.of[key]) for key, bit in chosen.items()))
    size = algebra.size(SymbolicSet(chosen))
    scope.limit(neg(algebra.numbers.less(size, least)))
    if most is not None:
        scope.limit(neg(algebra.numbers.less(most, size)))
    return SymbolicSet(chosen)
