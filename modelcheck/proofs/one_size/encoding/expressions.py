"""Symbolic evaluation of IR expressions under path conditions, unrolling loops.

Mirrors the IR interpreter case by case.  Both branches of a conditional are evaluated, each under
its path condition, and a loop is unrolled over every element that it might visit.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from typing import TypeAlias, assert_never

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import Type
from modelcheck.passes.expr_properties import is_total
from modelcheck.proofs.one_size.encoding import operators
from modelcheck.proofs.one_size.encoding.environment import ActionOracle, GuardedChoice, SymbolicEnv
from modelcheck.proofs.one_size.values import collections, lists, types
from modelcheck.proofs.one_size.values.algebra import (
    MAX_CASES,
    MAX_COPIES,
    MAX_UNROLLED,
    EncodingError,
    check_unrollable,
)
from modelcheck.proofs.one_size.values.types import Guarded, Symbolic
from modelcheck.proofs.smt.integers import (
    SymbolicInt,
    balanced_sum,
    concrete,
    known_at_least,
    known_at_most,
)
from modelcheck.proofs.smt.terms import Formula, conj, conj_all, disj, disj_all, neg
from modelcheck.semantics.interpreter.domains import enumerate_type

Entry: TypeAlias = tuple[Formula, Symbolic, Symbolic]
"""A map entry: its presence condition, key and value."""


def evaluate(expr: Expr, env: SymbolicEnv) -> Symbolic:  # noqa: PLR0915  # a case per node
    """Evaluate `expr` symbolically, recording errors and choices in the side conditions.

    Requires: `expr` is well typed and in normal form.
    Raises: `EncodingError` if it is not encodable.
    """
    algebra = env.algebra
    algebra.check_cancelled()
    numbers = algebra.numbers
    # Hot path: cases are tried in order, so the commonest come first.  There are no closures, since
    # Python would allocate their cells on every call.
    try:
        match expr:
            case ex.Local(name):
                return env.locals[name]
            case ex.Compare(op, left, right):
                return types.SymbolicBool(
                    operators.encode_comparison(op, evaluate(left, env), evaluate(right, env), env)
                )
            case ex.Attribute(operand, name):
                record = evaluate(operand, env)
                return _unwrap_partial(collections.get_attribute(record, name, algebra), expr, env)
            case ex.Narrow(operand, type_):
                return operators.narrow(evaluate(operand, env), type_, env)
            case ex.And(operands):
                return types.SymbolicBool(_evaluate_and(operands, env))
            case ex.FieldRead(name, old):
                return ((env.before or {}) if old else env.fields)[name]
            case ex.IsInstance(operand, kinds):
                return types.SymbolicBool(operators.is_instance(evaluate(operand, env), kinds))
            case ex.Literal(value):
                return types.lift(value)
            case ex.Lookup(operand, key) | ex.Index(operand, key):
                held = evaluate(operand, env)
                if isinstance(operand, ex.Literal) and _reads_presumed_table(expr):
                    held = _with_common_strings(held, env)
                return _unwrap_partial(
                    collections.lookup(held, evaluate(key, env), algebra), expr, env
                )
            case ex.Constant(name, value):
                return env.constants[name] if name in env.constants else types.lift(value)
            case ex.Domain(domain_type):
                check_unrollable(cardinality(domain_type), "values of a type")
                return types.Stream(
                    tuple((True, types.lift(atom)) for atom in enumerate_type(domain_type))
                )
            case ex.MakeRecord(values, type_):
                names = tuple(name for name, _ in type_.fields)
                return types.SymbolicRecord(type_.name, names, _evaluate_all(values, env))
            case ex.Not(operand):
                return types.SymbolicBool(neg(evaluate_bool(operand, env)))
            case ex.Or(operands):
                return types.SymbolicBool(_evaluate_or(operands, env))
            case ex.Conditional(test, then, otherwise):
                return _evaluate_conditional(evaluate_bool(test, env), then, otherwise, env)
            case ex.Membership(element, container):
                return types.SymbolicBool(_evaluate_membership(element, container, env))
            case ex.CoverageProbe(operand):
                return evaluate(operand, env)
            case ex.Arith(op, left, right):
                return operators.encode_arithmetic(
                    op, evaluate_int(left, env), evaluate_int(right, env), env
                )
            case ex.Negate(operand):
                return numbers.minus(concrete(0), evaluate_int(operand, env))
            case ex.SetBinary(op, left, right):
                left_value, right_value = evaluate(left, env), evaluate(right, env)
                return collections.set_operation(op, left_value, right_value, algebra)
            case ex.BagBinary(op, left, right):
                left_value, right_value = evaluate(left, env), evaluate(right, env)
                return collections.bag_operation(op, left_value, right_value, algebra)
            case ex.Merge(left, right):
                left_value, right_value = evaluate(left, env), evaluate(right, env)
                return collections.merge_maps(left_value, right_value, algebra)
            case ex.Concat(left, right):
                left_value, right_value = evaluate(left, env), evaluate(right, env)
                return lists.concatenate(left_value, right_value, algebra)
            case ex.Size(operand):
                return algebra.size(evaluate(operand, env))
            case ex.Total(operand):
                bag = evaluate(operand, env)
                if not isinstance(bag, types.SymbolicBag):
                    raise EncodingError(f"the total of {types.type_tag(bag)[0]}")  # noqa: EM102, TRY003, TRY301  # short
                return balanced_sum(numbers, list(bag.counts.values()))
            case ex.GetOr(operand, key, default):
                held, key_value = evaluate(operand, env), evaluate(key, env)
                return collections.get_or_default(held, key_value, evaluate(default, env), algebra)
            case ex.Slice(operand, start, stop):
                held = evaluate(operand, env)
                low = None if start is None else evaluate_int(start, env)
                return lists.slice_list(
                    held, low, None if stop is None else evaluate_int(stop, env), algebra
                )
            case ex.CountOf(operand, element):
                held = evaluate(operand, env)
                return collections.count_occurrences(held, evaluate(element, env), algebra)
            case ex.IndexOf(operand, element):
                held = evaluate(operand, env)
                return _unwrap_partial(
                    lists.index_of(held, evaluate(element, env), algebra), expr, env
                )
            case ex.SetLiteral(elements):
                members = [(True, member) for member in _evaluate_all(elements, env)]
                return collections.make_set(members, algebra)
            case ex.ListLiteral(elements):
                return types.SymbolicList({len(elements): (True, _evaluate_all(elements, env))})
            case ex.MakeTuple(elements):
                return types.SymbolicTuple(_evaluate_all(elements, env))
            case ex.MapLiteral(items):
                return collections.make_map(_evaluate_map_items(items, env), algebra)
            case ex.SetComprehension(element, generators):
                return collections.make_set(
                    _evaluate_comprehension(element, generators, env), algebra
                )
            case ex.ListComprehension(element, generators, type_):
                evaluated = (
                    _evaluate_first(expr, env)
                    if expr.first_only
                    else _evaluate_comprehension(element, generators, env)
                )
                if isinstance(type_, ty.IterableType):
                    return types.Stream(tuple(evaluated))
                return lists.make_list(evaluated, algebra)
            case ex.MapComprehension():
                return collections.make_map(_evaluate_map_comprehension(expr, env), algebra)
            case ex.Quantified(quantifier, body, generators):
                return types.SymbolicBool(_evaluate_quantifier(quantifier, body, generators, env))
            case ex.Sum(operand):
                return operators.encode_sum(evaluate_iterable(operand, env), env)
            case ex.MinMax():
                return _evaluate_min_max(expr, env)
            case ex.UniqueElement():
                return _evaluate_unique_element(expr, env)
            case ex.Keys(operand):
                return types.Stream(algebra.elements(evaluate(operand, env)))
            case ex.MapValues(operand):
                return types.Stream(
                    tuple(collections.as_map(evaluate(operand, env)).entries.values())
                )
            case ex.Items(operand):
                return _map_items(collections.as_map(evaluate(operand, env)))
            case ex.Range(start, stop, step):
                first, last = evaluate_int(start, env), evaluate_int(stop, env)
                return operators.encode_range(first, last, evaluate_int(step, env), env)
            case ex.Sorted(operand, descending):
                unordered = list(algebra.elements(evaluate_iterable(operand, env)))
                return lists.sort_list(unordered, algebra, descending=descending)
            case ex.Reversed(operand):
                return lists.reverse_list(evaluate(operand, env))
            case ex.Convert(operand, type_):
                return collections.convert_collection(evaluate(operand, env), type_, algebra)
            case ex.Store(operand, key, value):
                held, key_value = evaluate(operand, env), evaluate(key, env)
                return _unwrap_partial(
                    collections.store(held, key_value, evaluate(value, env), algebra), expr, env
                )
            case ex.Removed(operand, key):
                held = evaluate(operand, env)
                return _unwrap_partial(
                    collections.remove_key(held, evaluate(key, env), algebra), expr, env
                )
            case ex.OneOf(options_):
                chosen = _encode_choice(options_, expr.type, env)
                env.side_conditions.chosen.append(GuardedChoice(env.path, chosen, expr.type))
                return chosen
            case ex.Subsets(operand, minimum, maximum):
                members = algebra.elements(evaluate_iterable(operand, env))
                min_size = evaluate_int(minimum, env)
                max_size = None if maximum is None else evaluate_int(maximum, env)
                return collections.enumerate_subsets(members, min_size, max_size, algebra)
            case ex.Let(name, value, body):
                return evaluate(body, env.with_local(name, evaluate(value, env)))
            case ex.Fold():
                return _evaluate_fold(expr, env)
            case ex.TupleItem(operand, index):
                return collections.unpack(evaluate(operand, env), algebra)[index]
            case ex.Happened(action, arguments):
                evaluated = tuple(evaluate(argument, env) for argument in arguments)
                return types.SymbolicBool(_action_predicates(env).happened(action, evaluated))
            case ex.Possible(action, arguments, old):
                evaluated = tuple(evaluate(argument, env) for argument in arguments)
                is_after = env.before is not None and not old
                return types.SymbolicBool(
                    _action_predicates(env).possible(action, evaluated, is_after=is_after)
                )
            case ex.Call(function):
                message = f"the helper {function.name}, which is not inlined"
                raise EncodingError(message)  # noqa: TRY301  # to be located
            case _:
                assert_never(expr)
    except EncodingError as error:
        error.locate(expr.span)
        raise


def _reads_presumed_table(expr: Expr) -> bool:
    return any(isinstance(node, ex.Lookup) and node.is_presumed for node in walk(expr))


def _with_common_strings(table: Symbolic, env: SymbolicEnv) -> Symbolic:
    """Give the values of a table one string pool, so that a lookup is linear and not quadratic.

    Other tables than the presumed ones must keep the formulas that released certificates have.
    """
    match table:
        case types.SymbolicMap(entries):
            texts = {key: x for key, (_, x) in entries.items() if isinstance(x, types.SymbolicEnum)}
            strings = tuple(sorted({string for x in texts.values() for string in x.strings}))
            common = {
                key: (
                    True,
                    types.SymbolicEnum(x.type_name, env.algebra.reindex(x, strings)[0], strings),
                )
                for key, x in texts.items()
                if x.strings
            }
            return types.SymbolicMap({**entries, **common})
        case _:
            return table


def _unwrap_partial(result: types.PartialValue, expr: Expr, env: SymbolicEnv) -> Symbolic:
    """Record the error condition of a partial operation and return its value."""
    is_table_miss = isinstance(expr, ex.Lookup) and expr.is_tabulated
    env.raise_if(result.error_condition, is_table_miss=is_table_miss)
    return types.placeholder_value(expr.type) if result.error_condition is True else result.value


def _action_predicates(env: SymbolicEnv) -> ActionOracle:
    if env.oracle is None:
        message = "`happened` or `possible` outside a claim"
        raise EncodingError(message)
    return env.oracle


def evaluate_bool(expr: Expr, env: SymbolicEnv) -> Formula:
    """Evaluate a Boolean expression to a formula."""
    return env.algebra.to_formula(evaluate(expr, env))


def evaluate_int(expr: Expr, env: SymbolicEnv) -> SymbolicInt:
    """Evaluate an integer expression."""
    return env.algebra.to_int(evaluate(expr, env))


def evaluate_iterable(expr: Expr, env: SymbolicEnv) -> Symbolic:
    """Evaluate an expression that is only iterated over, skipping `list(...)` conversions."""
    while isinstance(expr, ex.Convert) and isinstance(expr.type, ty.ListType):
        expr = expr.operand
    return evaluate(expr, env)


def _evaluate_all(exprs: tuple[Expr, ...], env: SymbolicEnv) -> tuple[Symbolic, ...]:
    return tuple(evaluate(expr, env) for expr in exprs)


def _evaluate_map_items(items: tuple[tuple[Expr, Expr], ...], env: SymbolicEnv) -> list[Entry]:
    return [(True, evaluate(key, env), evaluate(value, env)) for key, value in items]


def _map_items(table: types.SymbolicMap) -> types.Stream:
    entries = table.entries.items()
    items = ((test, types.SymbolicTuple((types.lift(key), item))) for key, (test, item) in entries)
    return types.Stream(tuple(items))


# Conditions


def _evaluate_and(operands: tuple[Expr, ...], env: SymbolicEnv) -> Formula:
    result: Formula = True
    for operand in operands:
        result = conj(result, evaluate_bool(operand, env.assuming(result)))
        if result is False:
            break
    return result


def _evaluate_or(operands: tuple[Expr, ...], env: SymbolicEnv) -> Formula:
    result: Formula = False
    for operand in operands:
        result = disj(result, evaluate_bool(operand, env.assuming(neg(result))))
        if result is True:
            break
    return result


def _evaluate_conditional(test: Formula, then: Expr, otherwise: Expr, env: SymbolicEnv) -> Symbolic:
    if isinstance(test, bool):
        return evaluate(then if test else otherwise, env)
    first = evaluate(then, env.assuming(test))
    return env.algebra.ite(test, first, evaluate(otherwise, env.assuming(neg(test))))


def _evaluate_membership(element: Expr, container: Expr, env: SymbolicEnv) -> Formula:
    wanted = evaluate(element, env)
    if isinstance(container, ex.SetLiteral | ex.ListLiteral):
        # Do not build a set: the elements may be unbounded integers.
        values = _evaluate_all(container.elements, env)
        return disj_all(env.algebra.equal(member, wanted) for member in values)
    is_long = operators.constant_length(container) > MAX_UNROLLED
    if is_long and isinstance(container, ex.Range) and isinstance(wanted, SymbolicInt):
        ends = types.SymbolicRange(
            evaluate_int(container.start, env), evaluate_int(container.stop, env)
        )
        if evaluate_int(container.step, env).concrete_value == 1:
            return env.algebra.contains(ends, wanted)
    if isinstance(container, ex.ListComprehension) and isinstance(container.type, ty.IterableType):
        continues = _ContinueFlag()
        result: Formula = False
        for guard, scope in _unroll_generators(container.generators, env, continues):
            value = evaluate(container.element, scope)
            result = disj(result, conj(guard, env.algebra.equal(value, wanted)))
            continues.condition = neg(result)
        return result
    return env.algebra.contains(evaluate(container, env), wanted)


# Iteration


@dataclass
class _ContinueFlag:
    """The condition under which the consumer of a lazy comprehension requests another element."""

    condition: Formula = True


_Iteration: TypeAlias = tuple[Formula, SymbolicEnv]
"""The condition under which an iteration of a comprehension runs, and its environment."""


def _unroll_generators(
    generators: tuple[ex.Generator, ...], env: SymbolicEnv, continues: _ContinueFlag | None = None
) -> Iterator[_Iteration]:
    """Unroll a comprehension lazily; as in Python, the first iterable is evaluated eagerly."""
    source, continues = generators[0].iterable, continues or _ContinueFlag()
    elements: Iterable[Guarded]
    if isinstance(source, ex.ListComprehension) and not is_total(source):
        elements = _loop_elements(source, env, continues)
    else:
        elements = env.algebra.elements(evaluate_iterable(source, env))
    return _unroll_elements(elements, generators, _inside_loop(source, env), continues)


def _inside_loop(iterable: Expr, env: SymbolicEnv) -> SymbolicEnv:
    """Return the environment of a loop's body; raise `EncodingError` if it is copied too often."""
    copies = env.copies * max(1, operators.constant_length(iterable))
    check_unrollable(copies, "iterations of a loop", MAX_COPIES)
    return env if copies == env.copies else replace(env, copies=copies)


def _unroll_elements(
    elements: Iterable[Guarded],
    generators: tuple[ex.Generator, ...],
    env: SymbolicEnv,
    continues: _ContinueFlag,
) -> Iterator[_Iteration]:
    first, *others = generators
    for present, element in elements:
        if present is False or continues.condition is False:
            continue
        inner = env.assuming(conj(present, continues.condition)).bind_targets(
            first.targets, element, unpack=first.unpack
        )
        guard = _evaluate_and(first.conditions, inner) if first.conditions else True
        if conj(present, guard) is False:
            continue
        inner = inner.assuming(guard)
        if not others:
            yield conj(present, guard), inner
            continue
        for inner_guard, scope in _unroll_generators(tuple(others), inner, continues):
            yield conj(present, guard, inner_guard), scope


def _evaluate_comprehension(
    element: Expr, generators: tuple[ex.Generator, ...], env: SymbolicEnv
) -> list[Guarded]:
    iterations = _unroll_generators(generators, env)
    return [(guard, evaluate(element, scope)) for guard, scope in iterations]


def _evaluate_map_comprehension(expr: ex.MapComprehension, env: SymbolicEnv) -> list[Entry]:
    return [
        (guard, evaluate(expr.key, scope), evaluate(expr.value, scope))
        for guard, scope in _unroll_generators(expr.generators, env)
    ]


def _evaluate_quantifier(
    quantifier: ex.Quantifier, body: Expr, generators: tuple[ex.Generator, ...], env: SymbolicEnv
) -> Formula:
    continues = _ContinueFlag()
    decided: list[Formula] = []
    for guard, scope in _unroll_generators(generators, env, continues):
        holds = evaluate_bool(body, scope)
        ends = conj(guard, neg(holds) if quantifier is ex.Quantifier.ALL else holds)
        decided.append(ends)
        continues.condition = conj(continues.condition, neg(ends))
        if ends is True:
            break
    ended = disj_all(decided)
    return neg(ended) if quantifier is ex.Quantifier.ALL else ended


def _evaluate_first(expr: ex.ListComprehension, env: SymbolicEnv) -> list[Guarded]:
    """Return the guarded items of a comprehension that stops after its first item."""
    continues = _ContinueFlag()
    items: list[Guarded] = []
    for guard, scope in _unroll_generators(expr.generators, env, continues):
        items.append((guard, evaluate(expr.element, scope)))
        continues.condition = conj(continues.condition, neg(guard))
    return items


def _evaluate_min_max(expr: ex.MinMax, env: SymbolicEnv) -> Symbolic:
    algebra = env.algebra
    items = algebra.elements(evaluate_iterable(expr.operand, env))
    default = None if expr.default is None else evaluate(expr.default, env)
    best: Symbolic | None = None
    is_nonempty: Formula = False
    for guard, item in items:
        if guard is False:
            continue
        if best is None:
            best, is_nonempty = item, guard
            continue
        pair = (item, best) if expr.extremum is ex.Extremum.MIN else (best, item)
        is_better = algebra.less(*pair, or_equal=False)
        best = algebra.ite(conj(guard, disj(neg(is_nonempty), is_better)), item, best)
        is_nonempty = disj(is_nonempty, guard)
    # An item that is always present bounds the result, so `range(min(n, 3))` can be unrolled.
    narrow = known_at_most if expr.extremum is ex.Extremum.MIN else known_at_least
    for guard, item in items:
        if guard is True and isinstance(best, SymbolicInt) and isinstance(item, SymbolicInt):
            best = narrow(best, item)
    return operators.unwrap_or(best, is_nonempty, default, env, expr.type)


def _evaluate_unique_element(expr: ex.UniqueElement, env: SymbolicEnv) -> Symbolic:
    algebra = env.algebra
    elements = algebra.elements(evaluate_iterable(expr.operand, env))
    items = types.possible_cases(elements)
    default = None if expr.default is None else evaluate(expr.default, env)
    check_unrollable(len(items), "candidates in `the(...)`", MAX_CASES)
    is_ambiguous = disj_all(
        conj(guard, other_guard, neg(algebra.equal(first, second)))
        for index, (guard, first) in enumerate(items)
        for other_guard, second in items[index + 1 :]
    )
    env.raise_if(is_ambiguous)
    exists = disj_all(present for present, _ in items)
    value = algebra.select(items) if items else None
    return operators.unwrap_or(value, exists, default, env.assuming(neg(is_ambiguous)), expr.type)


def _evaluate_fold(expr: ex.Fold, env: SymbolicEnv) -> Symbolic:
    algebra = env.algebra
    accumulators = _evaluate_all(expr.initial, env)
    continues = _ContinueFlag(_continue_condition(expr, accumulators, continues=True, env=env))
    # A loop that can exit, such as a `while`, may run far less often than its range allows.
    inner = _inside_loop(expr.iterable, env) if expr.until is None else env
    for guard, element in _loop_elements(expr.iterable, env, continues):
        runs = conj(continues.condition, guard)
        if runs is False:
            continue
        body_env = inner.assuming(runs).with_locals(expr.names, accumulators)
        after = evaluate(
            expr.step, body_env.bind_targets(expr.targets, element, unpack=expr.unpack)
        )
        accumulators = collections.unpack(
            algebra.ite(runs, after, types.SymbolicTuple(accumulators)), algebra
        )
        continues.condition = _continue_condition(
            expr, accumulators, continues=continues.condition, env=env
        )
    return types.SymbolicTuple(accumulators)


def _continue_condition(
    expr: ex.Fold, accumulators: tuple[Symbolic, ...], *, continues: Formula, env: SymbolicEnv
) -> Formula:
    """Encode that the loop requests another element."""
    if expr.until is None:
        return continues
    loop_env = env.assuming(continues).with_locals(expr.names, accumulators)
    return conj(continues, neg(evaluate_bool(expr.until, loop_env)))


def _loop_elements(iterable: Expr, env: SymbolicEnv, continues: _ContinueFlag) -> Iterator[Guarded]:
    """Yield a loop's guarded elements; a generator expression is evaluated lazily."""
    if isinstance(iterable, ex.ListComprehension) and isinstance(iterable.type, ty.IterableType):
        for guard, scope in _unroll_generators(iterable.generators, env, continues):
            yield guard, evaluate(iterable.element, scope)
        return
    yield from env.algebra.elements(evaluate_iterable(iterable, env))


# Choices


def _encode_choice(expr: Expr, type_: Type, env: SymbolicEnv) -> Symbolic:
    """Encode a nondeterministic choice among the elements of `expr`, which have type `type_`."""
    if isinstance(expr, ex.Subsets):
        return _encode_subset_choice(expr, env)
    algebra = env.algebra
    value = evaluate_iterable(expr, env)
    if isinstance(value, types.SymbolicRange):
        low, high = value.start.low, None if value.stop.high is None else value.stop.high - 1
        if low is not None and high is not None:
            high = max(low, high)  # An empty range must disable only this path.
        chosen = env.fresh_int("choice", low, high)
        env.constrain_choice(algebra.contains(value, chosen))
        return chosen
    items = types.possible_cases(algebra.elements(value))
    if not items:
        env.constrain_choice(test=False)
        return types.placeholder_value(type_)
    if len(items) == 1:
        env.constrain_choice(items[0][0])
        return items[0][1]
    selector = env.fresh_int("choice", 0, len(items) - 1)
    tests = [algebra.numbers.equal(selector, concrete(index)) for index in range(len(items))]
    pairs = zip(tests, items, strict=True)
    env.constrain_choice(disj_all(conj(test, guard) for test, (guard, _) in pairs))
    return algebra.select([(test, item) for test, (_, item) in zip(tests, items, strict=True)])


def _encode_subset_choice(expr: ex.Subsets, env: SymbolicEnv) -> Symbolic:
    """Encode the choice of a subset, with one fresh Boolean per member."""
    algebra = env.algebra
    operand = evaluate(expr.operand, env)
    min_size = evaluate_int(expr.minimum, env)
    max_size = None if expr.maximum is None else evaluate_int(expr.maximum, env)
    members = collections.make_set(algebra.elements(operand), algebra)
    chosen = {key: env.side_conditions.fresh_bool("member") for key in members.members}
    env.constrain_choice(
        conj_all(disj(neg(bit), members.members[key]) for key, bit in chosen.items())
    )
    size = algebra.size(types.SymbolicSet(chosen))
    env.constrain_choice(neg(algebra.numbers.less(size, min_size)))
    if max_size is not None:
        env.constrain_choice(neg(algebra.numbers.less(max_size, size)))
    return types.SymbolicSet(chosen)
