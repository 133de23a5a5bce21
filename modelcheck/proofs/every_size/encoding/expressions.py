"""Translate IR expressions to first-order logic over uninterpreted sorts.

Mirrors the IR interpreter case by case, with quantifiers where the other engines iterate.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from itertools import combinations
from typing import Final, TypeAlias, cast

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import rename, walk
from modelcheck.ir.type_relations import interval_join
from modelcheck.ir.types import INT, IterableType, ListType, MapType, NeverType, SetType, Type
from modelcheck.ir.values import tuple_name
from modelcheck.passes.loop_dependence import (
    Partition,
    has_distinct_iterations,
    partition_by_iteration,
)
from modelcheck.passes.normalisation.loop_folds import abort_statuses, folds_to_comprehensions
from modelcheck.proofs.every_size.encoding import bags, cardinality, comparisons, fixed_sizes, lists
from modelcheck.proofs.every_size.encoding import values as fo
from modelcheck.proofs.every_size.encoding.boxes import box_sets
from modelcheck.proofs.every_size.encoding.environment import (
    ExtremeSubset,
    FirstOrderEnv,
    guarded_by,
)
from modelcheck.proofs.every_size.encoding.parallel_loops import apply_iterations
from modelcheck.proofs.every_size.encoding.refusals import (
    DependentLoopError,
    Unsupported,
    unsupported_expression,
)
from modelcheck.proofs.every_size.encoding.signature import (
    Signature,
    exists,
    forall,
    match_pattern,
    one_point_cases,
)
from modelcheck.proofs.every_size.encoding.type_predicates import (
    has_rival_members,
    has_type,
    widen_bounds,
)
from modelcheck.proofs.every_size.encoding.values import Value
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula, Term, z3
from modelcheck.results.proof import EncodingExtension
from modelcheck.source.frozen import frozen

_EMPTY: Final = fo.SetPredicate(NeverType(), lambda _: False)


def evaluate(expr: Expr, env: FirstOrderEnv) -> Value:
    """Translate `expr`, recording errors and choices in the side conditions of `env`.

    Requires: `expr` is well typed and in normal form.
    Raises: `EncodingError` if it is not encodable.
    """
    try:
        return (
            fixed_sizes.translate(expr, env, evaluate)
            or lists.translate(expr, env, evaluate)
            or bags.translate(expr, env, evaluate)
            or _translate(expr, env)
        )
    except EncodingError as error:
        error.locate(expr.span)
        raise


def _translate(expr: Expr, env: FirstOrderEnv) -> Value:  # noqa: PLR0915  # a case per node
    signature = env.signature
    match expr:
        case ex.Constant(name) if name in env.constants:
            return env.constants[name]
        case ex.Literal(value, type_) | ex.Constant(_, value, type_):
            return signature.lift(value, type_, partial(box_sets, env=env))
        case ex.FieldRead(name, old):
            return ((env.before or {}) if old else env.fields)[name]
        case ex.Local(name):
            return env.locals[name]
        case ex.Domain(source):
            return fo.SetPredicate(source, lambda x: has_type(x, source))
        case ex.MakeRecord(values, type_):
            names = tuple(name for name, _ in type_.fields)
            return fo.Struct(type_.name, names, _evaluate_all(values, env))
        case ex.MakeTuple(items):
            return _make_tuple(_evaluate_all(items, env))
        case ex.Attribute(operand, name):
            return project_field(evaluate(operand, env), name)
        case ex.TupleItem(operand, index):
            return project_field(evaluate(operand, env), str(index))
        case ex.Not(operand):
            return fo.SymbolicBool(smt.neg(evaluate_bool(operand, env)))
        case ex.And(operands):
            return fo.SymbolicBool(_evaluate_and(operands, env))
        case ex.Or(operands):
            return fo.SymbolicBool(_evaluate_or(operands, env))
        case ex.Conditional(test, then, otherwise):
            condition = evaluate_bool(test, env)
            if isinstance(condition, bool):
                return evaluate(then if condition else otherwise, env)
            chosen = evaluate(then, env.assuming(condition))
            other = evaluate(otherwise, env.assuming(smt.neg(condition)))
            if type(chosen) is type(other) is fo.Stream and not env.joins_streams:
                raise Unsupported.CONDITIONAL_ITERABLE.error()
            return fo.ite_value(condition, chosen, other)
        case ex.Compare(op, left, right):
            return fo.SymbolicBool(_evaluate_comparison(op, left, right, env))
        case ex.Membership(element, container):
            return fo.SymbolicBool(evaluate_membership(evaluate(element, env), container, env))
        case ex.IsInstance(operand, kinds):
            return fo.SymbolicBool(comparisons.is_instance(evaluate(operand, env), kinds))
        case ex.CoverageProbe(operand):
            return evaluate(operand, env)
        case ex.Narrow(operand, type_):
            return comparisons.narrow(evaluate(operand, env), type_)
        case ex.Arith(ex.ArithOp.MOD, left, right):
            return _encode_remainder(evaluate_int(left, env), evaluate_int(right, env), env)
        case ex.Arith(op, left, right):
            return _encode_arithmetic(op, evaluate_int(left, env), evaluate_int(right, env), env)
        case ex.Negate(operand):
            return fo.SymbolicInt(-evaluate_int(operand, env))
        case ex.SetBinary(op, left, right):
            return _encode_set_operation(op, evaluate_set(left, env), evaluate_set(right, env))
        case ex.Size(operand):
            return fo.SymbolicInt(cardinality.cardinality(evaluate_iterable(operand, env), env))
        case ex.Sum(
            ex.ListComprehension(
                ex.Literal(value=1), (ex.Generator(targets=(name,), unpack=False) as generator,)
            )
        ):
            return fo.SymbolicInt(_evaluate_count(generator, name, env))
        case ex.Sum(operand):
            summands = evaluate_iterable(operand, env)
            if _may_repeat(summands):
                raise Unsupported.COUNT.error()
            elements = quantified_elements(summands, signature)
            return fo.SymbolicInt(sum(cardinality.family_sum(x, env) for x in elements))
        case ex.Lookup(operand, key):
            collection = evaluate_map(operand, env)
            key_value = _evaluate_key(key, collection.key_type, env)
            if expr.is_tabulated:
                env.raise_if(smt.neg(collection.has_key(key_value)), is_table_miss=True)
            else:
                env.raise_if_absent(collection.has_key(key_value))
            return collection.value_at(key_value)
        case ex.GetOr(operand, key, default):
            collection = evaluate_map(operand, env)
            key_value = _evaluate_key(key, collection.key_type, env)
            has_key, found = collection.has_key(key_value), collection.value_at(key_value)
            return fo.ite_value(has_key, found, evaluate(default, env))
        case ex.SetLiteral(elements, type_):
            members = [_evaluate_key(element, type_.element, env) for element in elements]
            return signature.make_set(members, type_.element)
        case ex.MapLiteral(items, type_):
            listed = [
                (_evaluate_key(key, type_.key, env), evaluate(value, env)) for key, value in items
            ]
            return signature.make_map(listed, type_.key)
        case ex.SetComprehension(element, generators, type_):
            iterations = _evaluate_elements(element, _translate_generators(generators, env))
            return _elements_to_set(iterations, type_.element, env)
        case ex.ListComprehension(element, generators):
            is_lazy = isinstance(expr.type, IterableType)
            bodies = _translate_generators(generators, env, is_lazy=is_lazy)
            may_repeat = any(body.may_repeat for body in bodies)
            return fo.Stream(_evaluate_elements(element, bodies), may_repeat=may_repeat)
        case ex.MapComprehension(key, value, generators, type_):
            return _evaluate_map_comprehension(key, value, generators, type_, env)
        case ex.Quantified(quantifier, body, generators):
            return fo.SymbolicBool(_evaluate_quantifier(quantifier, body, generators, env))
        case ex.MinMax(extremum, operand, default):
            return _evaluate_min_max(expr, extremum, operand, default, env)
        case ex.UniqueElement(operand, default):
            source = evaluate_iterable(operand, env)
            iterations = quantified_elements(source, signature)
            is_ambiguous = smt.disj_all(
                exists((*first.bound, *second.bound), first.guard, second.guard, smt.neg(is_same))
                for first in iterations
                for second in (rename_binders(iteration, signature) for iteration in iterations)
                for is_same in [signature.equal(first.value, second.value)]
            )
            env.raise_if(is_ambiguous)
            return _definite_description(expr, source, default, env, None)
        case ex.Keys(operand):
            collection = evaluate_map(operand, env)
            return fo.SetPredicate(collection.key_type, collection.has_key)
        case ex.MapValues(operand):
            return _map_stream(evaluate_map(operand, env), lambda _, value: value, signature)
        case ex.Items(operand):
            return _map_stream(
                evaluate_map(operand, env), lambda *item: _make_tuple(item), signature
            )
        case ex.Range(start, stop, ex.Literal(value=1)):
            low, high = evaluate_int(start, env), evaluate_int(stop, env)
            term = signature.fresh_constant(z3.IntSort(), "number")
            guard = smt.conj(term >= low, term < high)
            return fo.Stream((fo.QuantifiedElement((term,), guard, fo.SymbolicInt(term)),))
        case ex.Convert(operand, SetType(element)):
            return _as_set(evaluate_iterable(operand, env), element, env)
        case ex.Convert(operand, ListType()):
            return _as_stream(evaluate_iterable(operand, env), signature)
        # With ordered keys, the compiler may lower a plain `nodes.values()` to a sort of the keys.
        case ex.Sorted(operand) if env.joins_streams or (
            isinstance(operand, ex.Keys) and signature.admit(EncodingExtension.CLAIMS)
        ):
            unsorted = _as_stream(evaluate_iterable(operand, env), signature)
            return fo.join_streams([(True, unsorted)], expr.span)
        case ex.Convert(operand, MapType()):
            collection = evaluate_map(operand, env)  # which may be a bag
            return fo.MapFunction(collection.key_type, collection.has_key, collection.value_at)
        case ex.Store(operand, key, value, MapType(key_type)):
            collection, key_value = evaluate_map(operand, env), _evaluate_key(key, key_type, env)
            stored = evaluate(value, env)
            return fo.MapFunction(
                interval_join(collection.key_type, widen_bounds(key.type, [key_value])),
                lambda k: smt.disj(collection.has_key(k), signature.equal(k, key_value)),
                lambda k: fo.ite_value(
                    signature.equal(k, key_value), stored, collection.value_at(k)
                ),
            )
        case ex.Merge(left, right):
            left_map, right_map = evaluate_map(left, env), evaluate_map(right, env)
            return fo.MapFunction(
                interval_join(left_map.key_type, right_map.key_type),
                lambda k: smt.disj(left_map.has_key(k), right_map.has_key(k)),
                lambda k: fo.ite_value(
                    right_map.has_key(k), right_map.value_at(k), left_map.value_at(k)
                ),
            )
        case ex.Removed(operand, key, SetType()):
            collection = evaluate_set(operand, env)
            removed = _evaluate_key(key, collection.element_type, env)
            env.raise_if_absent(collection.contains(removed))
            return fo.SetPredicate(
                collection.element_type,
                lambda x: smt.conj(collection.contains(x), smt.neg(signature.equal(x, removed))),
            )
        case ex.Removed(operand, key, MapType()):
            left_map = evaluate_map(operand, env)
            key_value = _evaluate_key(key, left_map.key_type, env)
            env.raise_if_absent(left_map.has_key(key_value))
            has = left_map.has_key
            return fo.MapFunction(
                left_map.key_type,
                lambda k: smt.conj(has(k), smt.neg(signature.equal(k, key_value))),
                left_map.value_at,
            )
        case ex.OneOf(options_, type_):
            return _encode_choice(options_, type_, env)
        case ex.Happened(_, arguments) | ex.Possible(_, arguments) if env.may_abstract:
            _evaluate_all(arguments, env)
            return fo.SymbolicBool(env.fresh_term(z3.BoolSort()))
        case ex.Let(name, value, body):
            return evaluate(body, env.with_local(name, evaluate(value, env)))
        case ex.Fold(until=None) if items := _independent_updates(expr):
            return _make_tuple(_evaluate_all(items, env))
        case ex.Fold():
            return _evaluate_parallel_loop(expr, env)
        case _:
            raise unsupported_expression(expr)


def is_parallel(fold: ex.Fold) -> bool:
    """Return whether a loop has a translation, since its iterations are independent."""
    if fold.until is None and _independent_updates(fold):
        return True
    return _partitions(fold) is not None


def _unsorted(iterable: Expr) -> Expr:
    return iterable.operand if isinstance(iterable, ex.Sorted) else iterable


def _partitions(fold: ex.Fold) -> tuple[Partition, ...] | None:
    aborts = abort_statuses(fold)
    if aborts is None or not has_distinct_iterations(_unsorted(fold.iterable), unpack=fold.unpack):
        return None
    return partition_by_iteration(fold, len(fold.names) - bool(aborts))


def _evaluate_parallel_loop(fold: ex.Fold, env: FirstOrderEnv) -> Value:
    """Translate a loop whose iterations are independent, and end early only to abort the step."""
    if (partitions := _partitions(fold)) is None:
        raise DependentLoopError
    iterable, aborts = _unsorted(fold.iterable), abort_statuses(fold) or ()
    starts = _evaluate_all(fold.initial, env)
    generator = ex.Generator(fold.targets, fold.unpack, iterable, ())
    result, ends = _make_tuple(starts), list[fo.QuantifiedElement]()
    for body in _translate_generators([generator], env, is_lazy=bool(aborts)):
        after = evaluate(fold.step, body.env.with_locals(fold.names, starts))
        variable = fo.QuantifiedElement(body.bound, body.guard, body.env.locals[fold.targets[0]])
        result = cast("fo.Struct", apply_iterations(result, after, variable, partitions))
        ends.append(replace(variable, value=project_field(after, result.names[-1])))
    # The order decides between two aborts.  Failures come last, and so are never hidden.
    for status in _evaluate_all(aborts, env):
        occurs = contains(fo.Stream(tuple(ends)), status, env.signature)
        result = _make_tuple((*result.parts[:-1], fo.ite_value(occurs, status, result.parts[-1])))
    return result


def _independent_updates(fold: ex.Fold) -> tuple[Expr, ...] | None:
    """Return the results of a loop that updates several collections under one shared test."""
    match fold.step:
        # Each iteration still starts with the test, so inlining it hides no error.
        case ex.Let(name, test, ex.MakeTuple((ex.Conditional(ex.Local(first)), _, *_)) as body):
            inlined = replace(fold, step=rename(body, {}, {name: test}))
            items = folds_to_comprehensions(inlined) if first == name else None
            return None if any(isinstance(x, ex.Fold) for x in walk(*items or ())) else items
        case _:
            return None


def evaluate_bool(expr: Expr, env: FirstOrderEnv) -> Formula:
    """Translate a Boolean expression to a formula."""
    value = evaluate(expr, env)
    if isinstance(value, fo.SymbolicBool):
        return value.formula
    if _is_unreached(value, env):
        return False
    raise Unsupported.MIXED_UNION.error()


def evaluate_int(expr: Expr, env: FirstOrderEnv) -> Term:
    """Translate an integer expression; a constant becomes a Python `int`."""
    value = evaluate(expr, env)
    if isinstance(value, fo.SymbolicInt):
        return value.value
    if _is_unreached(value, env):
        return 0
    raise Unsupported.BOOLEAN_AS_NUMBER.error()


def _is_unreached(value: Value, env: FirstOrderEnv) -> bool:
    """Return whether a value that is not of its expression's type comes from code that cannot run.

    In `handle(Init(...))`, the branch for another class of message is dead.  The normal form binds
    its locals to `None`, and reads them only after the test of the branch.
    """
    return value is fo.UNDEFINED or env.path is False


def evaluate_set(expr: Expr, env: FirstOrderEnv) -> fo.SetPredicate:
    """Translate a set expression to its membership predicate."""
    value = evaluate(expr, env)
    if value is fo.UNDEFINED:
        return _EMPTY
    if not isinstance(value, fo.SetPredicate):
        raise Unsupported.MIXED_UNION.error()
    return value


def evaluate_map(expr: Expr, env: FirstOrderEnv) -> fo.MapFunction:
    """Translate a dict expression to its domain predicate and value function."""
    value = evaluate(expr, env)
    if value is fo.UNDEFINED:
        return fo.MapFunction(_EMPTY.element_type, _EMPTY.contains, lambda _: fo.UNDEFINED)
    if not isinstance(value, fo.MapFunction):
        raise Unsupported.MIXED_UNION.error()
    return value


IterableValue: TypeAlias = "fo.SetPredicate | fo.Stream"


def evaluate_iterable(expr: Expr, env: FirstOrderEnv) -> IterableValue:
    """Translate an expression that is iterated over; a dict yields its keys."""
    match evaluate(expr, env):
        case fo.SetPredicate() | fo.Stream() as iterable:
            return iterable
        case fo.MapFunction(key, has):
            return fo.SetPredicate(key, has)
        case value if value is fo.UNDEFINED:
            return _EMPTY
        case fo.GuardedUnion(options) if env.joins_streams:
            return fo.join_streams(options, expr.span)
        case _:
            raise Unsupported.MIXED_UNION.error()


def quantified_elements(
    iterable: IterableValue, signature: Signature
) -> tuple[fo.QuantifiedElement, ...]:
    """Return the elements of `iterable`, each with fresh bound variables."""
    if isinstance(iterable, fo.Stream):
        return tuple(rename_binders(element, signature) for element in iterable.elements)
    return tuple(
        fo.QuantifiedElement(
            value.bound, smt.conj(value.guard, iterable.contains(value.value)), value.value
        )
        for value in signature.all_values(iterable.element_type)
    )


def rename_binders(element: fo.QuantifiedElement, signature: Signature) -> fo.QuantifiedElement:
    """Alpha-rename the bound variables of `element`."""
    if not element.bound:
        return element
    fresh = tuple(signature.fresh_constant(term.sort(), "each") for term in element.bound)
    into = smt.Substitution(tuple(zip(element.bound, fresh, strict=True)))
    return fo.QuantifiedElement(fresh, into(element.guard), fo.substitute(element.value, into))


def contains(iterable: IterableValue, wanted: Value, signature: Signature) -> Formula:
    """Encode `wanted in iterable`."""
    if isinstance(iterable, fo.SetPredicate):
        return iterable.contains(wanted)
    return smt.disj_all(
        exists(element.bound, element.guard, signature.equal(element.value, wanted))
        for element in quantified_elements(iterable, signature)
    )


def evaluate_membership(wanted: Value, container: Expr, env: FirstOrderEnv) -> Formula:
    """Translate `wanted in container`, where that may also be `subsets(...)`."""
    signature = env.signature
    if not (isinstance(container, ex.Subsets) and isinstance(wanted, fo.SetPredicate)):
        members = evaluate_iterable(container, env)
        if isinstance(members, fo.SetPredicate):
            wanted = box_sets(wanted, members.element_type, env)
        return contains(members, wanted, signature)
    superset = evaluate_iterable(container.operand, env)
    is_subset = signature.forall_values(
        (wanted.element_type,),
        lambda x: guarded_by(wanted.contains(x), contains(superset, x, signature)),
    )
    size = cardinality.cardinality(wanted, env)
    return smt.conj(
        is_subset,
        size >= evaluate_int(container.minimum, env),
        container.maximum is None or size <= evaluate_int(container.maximum, env),
    )


def _evaluate_all(expressions: Sequence[Expr], env: FirstOrderEnv) -> tuple[Value, ...]:
    return tuple(evaluate(expression, env) for expression in expressions)


def _evaluate_key(expr: Expr, key_type: Type, env: FirstOrderEnv) -> Value:
    """Translate a key or member for a collection whose keys or members have `key_type`."""
    return box_sets(evaluate(expr, env), key_type, env)


def _make_tuple(items: tuple[Value, ...]) -> fo.Struct:
    return fo.Struct(tuple_name(len(items)), tuple(map(str, range(len(items)))), items)


def project_field(value: Value, name: str) -> Value:
    """Project a record field, dropping the union members that lack it."""
    return fo.merge_cases(
        (guard, option.parts[option.names.index(name)])
        for guard, option in fo.guarded_alternatives(value)
        if isinstance(option, fo.Struct) and name in option.names
    )


def _evaluate_and(operands: Sequence[Expr], env: FirstOrderEnv) -> Formula:
    result: Formula = True
    for operand in operands:
        result = smt.conj(result, evaluate_bool(operand, env.assuming(result)))
    return result


def _evaluate_or(operands: Sequence[Expr], env: FirstOrderEnv) -> Formula:
    result: Formula = False
    for operand in operands:
        result = smt.disj(result, evaluate_bool(operand, env.assuming(smt.neg(result))))
    return result


def _evaluate_comparison(op: ex.Relation, left: Expr, right: Expr, env: FirstOrderEnv) -> Formula:
    for relation, side, other in ((op, left, right), (op.converse, right, left)):
        if (counted := _counted_collection(side, env)) is not None:
            operand = partial(evaluate_iterable, counted, env)
            encoded = cardinality.compare_cardinality(relation, operand, other, env)
            if encoded is not None:
                return encoded
    return comparisons.encode_comparison(
        op, evaluate(left, env), evaluate(right, env), env.signature
    )


def _counted_collection(expr: Expr, env: FirstOrderEnv) -> Expr | None:
    """Return the collection whose size `expr` is, also for `sum(1 for i in range(N) if ...)`."""
    match expr:
        case ex.Size(operand):
            return operand
        case ex.Sum(
            ex.ListComprehension(
                ex.Literal(value=1), (ex.Generator((name,), False, ex.Range()) as generator,)
            )
        ) if not env.may_abstract:
            return ex.SetComprehension(ex.Local(name, INT), (generator,), SetType(INT))
        case _:
            return None


def _encode_arithmetic(op: ex.ArithOp, left: Term, right: Term, env: FirstOrderEnv) -> Value:
    match op:
        case ex.ArithOp.ADD:
            return fo.SymbolicInt(left + right)
        case ex.ArithOp.SUB:
            return fo.SymbolicInt(left - right)
        case ex.ArithOp.MUL if isinstance(left, int) or isinstance(right, int):
            return fo.SymbolicInt(left * right)
        case ex.ArithOp.MUL if env.abstracts_arithmetic:
            return fo.SymbolicInt(env.fresh_term(z3.IntSort()))
        case ex.ArithOp.FLOORDIV if isinstance(right, int) and right > 0:
            return fo.SymbolicInt(left // right if isinstance(left, int) else left / right)
        case _:
            raise Unsupported.NONLINEAR.error()


def _encode_remainder(number: Term, divisor: Term, env: FirstOrderEnv) -> Value:
    """Encode `number % divisor`, in linear terms for the neighbours on a ring: `(i + 1) % N`."""
    if isinstance(divisor, int):
        if divisor <= 0:
            raise Unsupported.NONLINEAR.error()
        return fo.SymbolicInt(number % divisor)
    env.raise_if(divisor == 0)
    # Python's result has the sign of the divisor, and z3's is never negative.
    remainder = z3.If(divisor > 0, number % divisor, -(-number % -divisor))
    for nearby in (number + divisor, number - divisor, number):
        remainder = z3.If(z3.And(nearby >= 0, nearby < divisor), nearby, remainder)
    return fo.SymbolicInt(remainder)


def _encode_set_operation(op: ex.SetOp, left: fo.SetPredicate, right: fo.SetPredicate) -> Value:
    in_left, in_right = left.contains, right.contains
    type_ = left.element_type
    if op in {ex.SetOp.UNION, ex.SetOp.SYMMETRIC}:
        type_ = interval_join(type_, right.element_type)
    match op:
        case ex.SetOp.UNION:
            return fo.SetPredicate(type_, lambda x: smt.disj(in_left(x), in_right(x)))
        case ex.SetOp.INTERSECTION:
            return fo.SetPredicate(type_, lambda x: smt.conj(in_left(x), in_right(x)))
        case ex.SetOp.DIFFERENCE:
            return fo.SetPredicate(type_, lambda x: smt.conj(in_left(x), smt.neg(in_right(x))))
        case ex.SetOp.SYMMETRIC:
            return fo.SetPredicate(type_, lambda x: smt.neg(smt.iff(in_left(x), in_right(x))))


@frozen(slots=True, eq=False)
class _QuantifiedBody:
    """A comprehension body: its bound variables, guard and environment."""

    bound: tuple[Term, ...]
    guard: Formula
    env: FirstOrderEnv
    may_repeat: bool = False
    """Whether another body may stand for the same iteration."""


def _translate_generators(
    generators: Sequence[ex.Generator], env: FirstOrderEnv, *, is_lazy: bool = False
) -> list[_QuantifiedBody]:
    first, *others = generators
    # The first iterable is evaluated eagerly, as in CPython's generator expressions.
    iterable = evaluate_iterable(first.iterable, env)
    bodies = _extend_with_generator(
        _QuantifiedBody((), True, env.in_loop(is_lazy=is_lazy)), first, iterable
    )
    for generator in others:
        bodies = [
            longer
            for body in bodies
            for longer in _extend_with_generator(
                body, generator, evaluate_iterable(generator.iterable, body.env)
            )
        ]
    return bodies


def _extend_with_generator(
    body: _QuantifiedBody, generator: ex.Generator, iterable: IterableValue
) -> list[_QuantifiedBody]:
    bodies: list[_QuantifiedBody] = []
    may_repeat = body.may_repeat or _may_repeat(iterable)
    for element in quantified_elements(iterable, body.env.signature):
        env = body.env.with_binders(element.bound).assuming(element.guard)
        env = env.bind_targets(generator.targets, element.value, unpack=generator.unpack)
        guard = smt.conj(body.guard, element.guard)
        for condition in generator.conditions:
            test = evaluate_bool(condition, env)
            env, guard = env.assuming(test), smt.conj(guard, test)
        if guard is not False:
            bodies.append(_QuantifiedBody((*body.bound, *element.bound), guard, env, may_repeat))
    return bodies


def _may_repeat(iterable: IterableValue) -> bool:
    if isinstance(iterable, fo.Stream):
        return iterable.may_repeat
    return has_rival_members(iterable.element_type)


def _evaluate_elements(
    element: Expr, bodies: Sequence[_QuantifiedBody]
) -> tuple[fo.QuantifiedElement, ...]:
    return tuple(
        fo.QuantifiedElement(body.bound, body.guard, evaluate(element, body.env)) for body in bodies
    )


def _evaluate_count(generator: ex.Generator, name: str, env: FirstOrderEnv) -> Term:
    """Translate `sum(1 for p in Process if ...)` to a set cardinality."""
    iterable = evaluate_iterable(generator.iterable, env)
    bodies = _translate_generators((generator,), env)
    iterations = tuple(
        fo.QuantifiedElement(body.bound, body.guard, body.env.locals[name]) for body in bodies
    )
    if not isinstance(iterable, fo.SetPredicate):
        return cardinality.cardinality(fo.Stream(iterations, may_repeat=_may_repeat(iterable)), env)
    return cardinality.cardinality(_elements_to_set(iterations, iterable.element_type, env), env)


def _elements_to_set(
    iterations: tuple[fo.QuantifiedElement, ...], element_type: Type, env: FirstOrderEnv
) -> fo.SetPredicate:
    def boxed(member: fo.QuantifiedElement) -> fo.QuantifiedElement:
        inner = env.with_binders(member.bound)
        return replace(member, value=box_sets(member.value, element_type, inner))

    members = fo.Stream(tuple(map(boxed, iterations)))
    widened = widen_bounds(element_type, [iteration.value for iteration in iterations])
    return fo.SetPredicate(widened, lambda x: contains(members, x, env.signature))


def _as_set(iterable: IterableValue, element: Type, env: FirstOrderEnv) -> fo.SetPredicate:
    if isinstance(iterable, fo.SetPredicate):
        return iterable
    return _elements_to_set(iterable.elements, element, env)


def _as_stream(iterable: IterableValue, signature: Signature) -> fo.Stream:
    if isinstance(iterable, fo.Stream):
        return iterable
    if iterable is _EMPTY:
        return fo.make_list(())
    return fo.Stream(quantified_elements(iterable, signature), may_repeat=_may_repeat(iterable))


def _evaluate_quantifier(
    quantifier: ex.Quantifier, body: Expr, generators: Sequence[ex.Generator], env: FirstOrderEnv
) -> Formula:
    bodies = [
        (generator, evaluate_bool(body, generator.env))
        for generator in _translate_generators(generators, env, is_lazy=True)
    ]
    if env.signature.splits_guards:
        bodies = [
            (replace(scope, guard=case), test)
            for scope, test in bodies
            for case in one_point_cases(scope.bound, scope.guard)
        ]
    if quantifier is ex.Quantifier.ALL:
        return smt.conj_all(forall(scope.bound, scope.guard, test) for scope, test in bodies)
    return smt.disj_all(exists(scope.bound, scope.guard, test) for scope, test in bodies)


def _evaluate_map_comprehension(
    key: Expr, value: Expr, generators: Sequence[ex.Generator], type_: MapType, env: FirstOrderEnv
) -> fo.MapFunction:
    """Translate a dict comprehension in which each key determines its iteration."""
    iterations = [
        (generator, _evaluate_key(key, type_.key, generator.env), evaluate(value, generator.env))
        for generator in _translate_generators(generators, env)
    ]

    keys = [key_pattern for _, key_pattern, _ in iterations]
    if any(env.signature.equal(*both) is not False for both in combinations(keys, 2)):
        raise Unsupported.COMPUTED_KEYS.error()

    def lookup_cases(wanted: Value) -> list[tuple[Formula, Value]]:
        matches: list[tuple[Formula, Value]] = []
        for body, key_pattern, entry_value in iterations:
            for is_match, pairs in match_pattern(key_pattern, body.bound, wanted):
                substitution = smt.Substitution(pairs)
                guard = substitution(body.guard)
                matches.append(
                    (smt.conj(is_match, guard), fo.substitute(entry_value, substitution))
                )
        return matches

    return fo.MapFunction(
        widen_bounds(type_.key, keys),
        lambda k: smt.disj_all(guard for guard, _ in lookup_cases(k)),
        lambda k: fo.merge_cases(lookup_cases(k)),
    )


def _map_stream(
    mapping: fo.MapFunction, make: Callable[[Value, Value], Value], signature: Signature
) -> fo.Stream:
    """Return the stream of `make(key, value)` for the items of a dict."""
    elements: list[fo.QuantifiedElement] = []
    for key in signature.all_values(mapping.key_type):
        guard = smt.conj(key.guard, mapping.has_key(key.value))
        item = make(key.value, mapping.value_at(key.value))
        elements.append(fo.QuantifiedElement(key.bound, guard, item))
    return fo.Stream(tuple(elements), may_repeat=has_rival_members(mapping.key_type))


def _encode_choice(options_: Expr, type_: Type, env: FirstOrderEnv) -> Value:
    """Encode a choice as a fresh value constrained to be among the options."""
    if isinstance(options_, ex.Subsets) and isinstance(type_, SetType):
        return _encode_subset_choice(options_, type_.element, env)
    result, is_option, is_nonempty = _fresh_element(
        evaluate_iterable(options_, env), type_, "choice", env
    )
    env.constrain_choice(is_option, is_nonempty)
    return result


def _encode_subset_choice(
    subsets: ex.Subsets, element: Type, env: FirstOrderEnv
) -> fo.SetPredicate:
    """Encode the choice of a subset as the intersection of the set with a fresh predicate."""
    signature = env.signature
    superset = _as_set(evaluate_iterable(subsets.operand, env), element, env)
    fresh = signature.declare_set(superset.element_type, signature.fresh_name("choice"), env.bound)
    subset = fo.SetPredicate(
        superset.element_type, lambda x: smt.conj(superset.contains(x), fresh.contains(x))
    )
    min_size, size = evaluate_int(subsets.minimum, env), 0
    allows_empty = isinstance(min_size, int) and min_size <= 0
    is_any = allows_empty and subsets.maximum is None
    # Either set is an option whenever there is any, as `constrain_choice` requires.
    if env.extreme_subset is ExtremeSubset.EMPTY and allows_empty:
        subset = signature.make_set([], superset.element_type)
    elif env.extreme_subset is ExtremeSubset.WHOLE and subsets.maximum is None:
        subset = fo.SetPredicate(superset.element_type, superset.contains)
    if not is_any:
        size = cardinality.cardinality(subset, env)
    max_size = None if subsets.maximum is None else evaluate_int(subsets.maximum, env)
    is_large_enough = is_any or cardinality.cardinality(superset, env) >= min_size
    env.constrain_choice(
        smt.conj(size >= min_size, max_size is None or size <= max_size),
        smt.conj(
            is_large_enough, max_size is None or smt.conj(max_size >= min_size, max_size >= 0)
        ),
    )
    return subset


def _fresh_element(
    iterable: IterableValue, type_: Type, name_hint: str, env: FirstOrderEnv
) -> tuple[Value, Formula, Formula]:
    """Return a fresh value, the formula that it is an element, and that one exists.

    Some value satisfies the first formula wherever the second holds, even after an error.
    """
    signature = env.signature
    name, iterations = signature.fresh_name(name_hint), quantified_elements(iterable, signature)
    is_nonempty = smt.disj_all(exists(iteration.bound, iteration.guard) for iteration in iterations)
    if isinstance(iterable, fo.SetPredicate) and iterations:
        # This has fewer terms than `pick_element` needs.
        result = signature.declare_value(type_, name, env.bound, is_key=True)
        return result, iterable.contains(result), is_nonempty
    return (*signature.pick_element(iterations, name, env.bound), is_nonempty)


def _evaluate_min_max(
    expr: Expr, extremum: ex.Extremum, operand: Expr, default: Expr | None, env: FirstOrderEnv
) -> Value:
    signature, iterable = env.signature, evaluate_iterable(operand, env)
    iterations = quantified_elements(iterable, signature)
    is_least = extremum is ex.Extremum.MIN
    if iterations and all(
        not iteration.bound and iteration.guard is True for iteration in iterations
    ):
        if default is not None:
            evaluate(default, env)  # it may raise, although it is not used
        (best, *rest) = (iteration.value for iteration in iterations)
        for item in rest:
            is_better = signature.less(item, best) if is_least else signature.less(best, item)
            best = fo.ite_value(is_better, item, best)
        return best
    return _definite_description(expr, iterable, default, env, is_least)


def _definite_description(
    expr: Expr,
    iterable: IterableValue,
    default: Expr | None,
    env: FirstOrderEnv,
    is_least: bool | None,  # `None` for the unique element
) -> Value:
    """Encode the least, greatest or unique element as a fresh term with a defining axiom."""
    signature = env.signature
    witness, is_element, is_nonempty = _fresh_element(iterable, expr.type, "the", env)
    is_extreme: Formula = True
    if is_least is not None:

        def is_unbeaten(value: Value) -> Formula:
            pair = (value, witness) if is_least else (witness, value)
            return smt.neg(signature.less(*pair))

        is_extreme = smt.conj_all(
            forall(element.bound, element.guard, is_unbeaten(element.value))
            for element in quantified_elements(iterable, signature)
        )
    env.add_definition(guarded_by(is_nonempty, smt.conj(is_element, is_extreme)))
    if default is None:
        env.raise_if_absent(is_nonempty)
        return witness
    return fo.ite_value(is_nonempty, witness, evaluate(default, env))
