"""Big-step evaluation of IR expressions and statements, in CPython's evaluation order.

Iterables evaluate to tuples; an unordered one is sorted canonically, keeping duplicates.  Sets and
maps are iterated in canonical order.  A range is listed only where its value is stored.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import Enum
from itertools import islice
from typing import Final, TypeAlias, TypeVar, assert_never

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import values as val
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.type_relations import unorderable_component
from modelcheck.ir.types import IterableType, ListType, Type
from modelcheck.ir.values import Value
from modelcheck.semantics.interpreter import operations
from modelcheck.semantics.interpreter.domains import enumerate_type, is_instance
from modelcheck.semantics.interpreter.environment import (
    IS_SPECULATING,
    ActionDisabled,
    Env,
    EvaluationError,
    Misspeculation,
)
from modelcheck.source.frozen import frozen

_MAX_SHOWN_RANGE = 4096

_T = TypeVar("_T")


def evaluate(expr: Expr, env: Env) -> Value:  # noqa: PLR0915  # one case per node
    """Return the value of the well-typed `expr` in `env`.

    Raises: `EvaluationError` where CPython raises; `ActionDisabled` if a choice has no options or a
    helper's guard is false.
    """
    try:
        # Cases are tried in order, so the most frequent come first.  Nothing here may capture `env`
        # in a closure: CPython would allocate a cell for it on every call.  The first cases have no
        # subpatterns, which would cost more than their bodies.
        match expr:
            case ex.Local():
                return _read_variable(expr.name, env.locals)
            case ex.Attribute():
                return operations.attribute(evaluate(expr.operand, env), expr.name)
            case ex.FieldRead():
                return _read_variable(expr.name, (env.before or {}) if expr.old else env.fields)
            case ex.Literal() | ex.Constant():
                return expr.value
            case ex.Compare(op, left, right):
                return operations.compare(op, evaluate(left, env), evaluate(right, env))
            case ex.Lookup(operand, key) | ex.Index(operand, key):
                collection = evaluate(operand, env)
                return operations.lookup(
                    collection, evaluate(key, env), _lazy_description(operand, env)
                )
            case ex.Let(name, value, body):
                return evaluate(body, env.with_local(name, evaluate(value, env)))
            case ex.Size(operand):
                return _evaluate_size(operand, env)
            case ex.Arith(op, left, right):
                return operations.arithmetic(
                    op, _evaluate_int(left, env), _evaluate_int(right, env)
                )
            case ex.Call():
                return call_helper(expr, env)[1]
            case ex.ListComprehension():
                return _evaluate_list_comprehension(expr, env)
            case ex.MakeRecord(values, type_):
                names = tuple(name for name, _ in type_.fields)
                return val.Record(type_.name, names, _evaluate_all(values, env))
            case ex.Membership(element, container):
                return _evaluate_membership(element, container, env)
            case ex.Conditional(test, then, otherwise):
                return evaluate(then if evaluate_bool(test, env) else otherwise, env)
            case ex.And(operands):
                return _all_true(operands, env)
            case ex.GetOr(operand, key, default):
                return _evaluate_map(operand, env).get(evaluate(key, env), evaluate(default, env))
            case ex.IndexOf(operand, element):
                items = _evaluate_list(operand, env)
                return operations.index_of(
                    items, evaluate(element, env), _lazy_description(operand, env)
                )
            case ex.Domain(of):
                return enumerate_type(of)
            case ex.Convert():
                return _evaluate_conversion(expr, env)
            case ex.Not(operand):
                return not evaluate_bool(operand, env)
            case ex.Or(operands):
                return _any_true(operands, env)
            case ex.Sum(operand):
                return _evaluate_sum(operand, env)
            case ex.Happened(action, arguments):
                from modelcheck.semantics.interpreter import action_predicates  # import cycle

                return action_predicates.evaluate_happened(
                    action, _evaluate_all(arguments, env), env
                )
            case ex.Possible(action, arguments, old):
                from modelcheck.semantics.interpreter.action_predicates import evaluate_possible

                return evaluate_possible(action, _evaluate_all(arguments, env), env, old=old)
            case ex.Narrow(operand):
                return evaluate(operand, env)
            case ex.CoverageProbe(operand, number):
                if env.hit_probes is not None:
                    env.hit_probes.add(number)
                if env.probe_envs is not None:
                    env.probe_envs.append((number, env))
                return evaluate(operand, env)
            case ex.IsInstance(operand, options):
                return _is_instance_of_any(evaluate(operand, env), options)
            case ex.Negate(operand):
                return -_evaluate_int(operand, env)
            case ex.SetBinary(op, left, right):
                return operations.set_operation(
                    op, _evaluate_set(left, env), _evaluate_set(right, env)
                )
            case ex.BagBinary(op, left, right):
                return operations.bag_operation(
                    op, _evaluate_bag(left, env), _evaluate_bag(right, env)
                )
            case ex.Merge(left, right):
                return val.MapValue(
                    (*_evaluate_map(left, env).items, *_evaluate_map(right, env).items)
                )
            case ex.Concat(left, right):
                return _evaluate_list(left, env) + _evaluate_list(right, env)
            case ex.Total(operand):
                return sum(count for _, count in _evaluate_bag(operand, env).counts)
            case ex.Slice(operand, start, stop):
                items = _evaluate_list(operand, env)
                low = None if start is None else _evaluate_int(start, env)
                return items[low : None if stop is None else _evaluate_int(stop, env)]
            case ex.CountOf(operand, element):
                return operations.count(evaluate(operand, env), evaluate(element, env))
            case ex.SetLiteral(elements):
                return frozenset(_evaluate_all(elements, env))
            case ex.ListLiteral(elements) | ex.MakeTuple(elements):
                return _evaluate_all(elements, env)
            case ex.MapLiteral(items):
                return val.MapValue(_evaluate_pairs(items, env))
            case ex.SetComprehension(element, generators):
                return frozenset(_comprehension_elements(element, generators, env))
            case ex.MapComprehension():
                return _evaluate_map_comprehension(expr, env)
            case ex.Quantified():
                return _evaluate_quantifier(expr, env)
            case ex.MinMax():
                return _evaluate_min_max(expr, env)
            case ex.UniqueElement():
                return _evaluate_unique_element(expr, env)
            case ex.Keys(operand):
                return tuple(_evaluate_map(operand, env))
            case ex.MapValues(operand):
                return tuple(
                    val.sorted_canonically(value for _, value in _evaluate_map(operand, env).items)
                )
            case ex.Items(operand):
                return _evaluate_map(operand, env).items
            case ex.Range():
                return tuple(iterate(expr, env))
            case ex.Sorted(operand, descending):
                return operations.sort(
                    iterate(operand, env),
                    descending=descending,
                    is_canonical=bool(unorderable_component(expr.type)),
                )
            case ex.Reversed(operand):
                return _evaluate_list(operand, env)[::-1]
            case ex.Store(operand, key, value):
                collection, subscript = evaluate(operand, env), evaluate(key, env)
                return operations.store(
                    collection, subscript, evaluate(value, env), _lazy_description(operand, env)
                )
            case ex.Removed(operand, key):
                collection = evaluate(operand, env)
                return operations.removed(
                    collection, evaluate(key, env), _lazy_description(operand, env)
                )
            case ex.OneOf():
                return _evaluate_choice(expr, env)
            case ex.Subsets(operand, minimum, maximum):
                members = tuple(iterate(operand, env))
                min_size = _evaluate_int(minimum, env)
                max_size = None if maximum is None else _evaluate_int(maximum, env)
                subsets = operations.subsets(members, min_size, max_size)
                if env.charge is not None:
                    env.charge(len(subsets))
                return subsets
            case ex.Fold():
                return _evaluate_fold(expr, env)
            case ex.TupleItem(operand, index):
                return operations.unpack(evaluate(operand, env))[index]
            case _:
                assert_never(expr)
    except operations.OperationError as error:
        if isinstance(expr, ex.Lookup) and expr.is_presumed and IS_SPECULATING.get():
            missing = _format_value_or_ellipsis(expr.key, replace(env, choices=None))
            raise Misspeculation(missing) from None
        raise EvaluationError(str(error), expr.span, (expr, env)) from None


def evaluate_bool(expr: Expr, env: Env) -> bool:
    """Evaluate a Boolean expression; raises as `evaluate` does."""
    value = evaluate(expr, env)
    if not isinstance(value, bool):
        message = f"{val.format_value(value)} is neither True nor False"
        raise EvaluationError(message, expr.span)
    return value


def iterate(expr: Expr, env: Env) -> Iterator[Value]:
    """Iterate over the elements of `expr`.

    As in CPython, a generator expression evaluates its first iterable immediately and the rest
    lazily, and a range is lazy; any other expression is evaluated eagerly.
    """
    if (numbers := _as_range(expr, env)) is not None:
        return iter(numbers)
    if isinstance(expr, ex.ListComprehension) and isinstance(expr.type, IterableType):
        return _list_items(expr, env)
    value = evaluate(expr, env)
    try:
        return iter(operations.elements(value))
    except operations.OperationError as error:
        raise EvaluationError(str(error), expr.span) from None


def is_long_range(expr: Expr, env: Env) -> bool:
    """Return whether `expr` is a range that is too long to show; raises as `evaluate` does."""
    numbers = _as_range(expr, env)
    return numbers is not None and bool(numbers[_MAX_SHOWN_RANGE:])


def _as_range(expr: Expr, env: Env) -> range | None:
    """Evaluate `expr` if it is a range, possibly reversed or listed; else return `None`."""
    match expr:
        case ex.Range(start, stop, step):
            try:
                low, high = _evaluate_int(start, env), _evaluate_int(stop, env)
                return operations.range_values(low, high, _evaluate_int(step, env))
            except operations.OperationError as error:
                raise EvaluationError(str(error), expr.span, (expr, env)) from None
        case ex.Reversed(operand):
            numbers = _as_range(operand, env)
            return None if numbers is None else numbers[::-1]
        case ex.Convert(operand, ListType()):
            return _as_range(operand, env)
        case _:
            return None


def comprehension_envs(generators: tuple[ex.Generator, ...], env: Env) -> Iterator[Env]:
    """Yield an environment per iteration; the first iterable is evaluated immediately."""
    return _iteration_envs(iterate(generators[0].iterable, env), generators, env)


def _iteration_envs(
    elements: Iterator[Value], generators: tuple[ex.Generator, ...], env: Env
) -> Iterator[Env]:
    first, *others = generators
    for element in elements:
        inner = env.with_loop_targets(first.targets, element, unpack=first.unpack)
        if all(evaluate_bool(condition, inner) for condition in first.conditions):
            if others:
                yield from comprehension_envs(tuple(others), inner)
            else:
                yield inner


def _describe_operand(expr: Expr, env: Env) -> str:
    """Name `expr` for an error message, as in `proposed[Message1]`, or else show its value.

    Requires: `expr` has just been evaluated in `env` without error.
    """
    # The operand is evaluated again, which must not consume a choice of the step.
    choiceless_env = replace(env, choices=None)
    match expr:
        case ex.FieldRead(name, old):
            return f"old {name}" if old else name
        case ex.Local(name) | ex.Constant(name):
            return name
        case ex.Narrow(operand):
            return _describe_operand(operand, env)
        case ex.Attribute(operand, name):
            return f"{_describe_operand(operand, env)}{val.format_selector(name)}"
        case ex.Lookup(operand, key) | ex.Index(operand, key):
            index = _format_value_or_ellipsis(key, choiceless_env)
            return f"{_describe_operand(operand, env)}[{index}]"
        case _:
            return _format_value_or_ellipsis(expr, choiceless_env)


def _format_value_or_ellipsis(expr: Expr, env: Env) -> str:
    """Format the value of `expr`, or `...` if it depends on a choice."""
    try:
        return val.format_value(evaluate(expr, env))
    except EvaluationError:
        return "..."


def _lazy_description(expr: Expr, env: Env) -> Callable[[], str]:
    return lambda: _describe_operand(expr, env)


def _read_variable(name: str, values: Mapping[str, Value]) -> Value:
    if name not in values:
        message = f"{name} has no value yet"
        raise operations.OperationError(message)
    return values[name]


def _evaluate_all(exprs: Sequence[Expr], env: Env) -> tuple[Value, ...]:
    return tuple([evaluate(expr, env) for expr in exprs])


def _all_true(operands: Sequence[Expr], env: Env) -> bool:
    return all(evaluate_bool(operand, env) for operand in operands)


def _any_true(operands: Sequence[Expr], env: Env) -> bool:
    return any(evaluate_bool(operand, env) for operand in operands)


def _is_instance_of_any(value: Value, options: Sequence[Type]) -> bool:
    return any(is_instance(value, option) for option in options)


def _evaluate_pairs(items: Sequence[tuple[Expr, Expr]], env: Env) -> Iterator[tuple[Value, Value]]:
    return ((evaluate(key, env), evaluate(value, env)) for key, value in items)


def _comprehension_elements(
    element: Expr, generators: tuple[ex.Generator, ...], env: Env
) -> Iterator[Value]:
    return (evaluate(element, inner) for inner in comprehension_envs(generators, env))


def _evaluate_map_comprehension(expr: ex.MapComprehension, env: Env) -> val.MapValue:
    envs = comprehension_envs(expr.generators, env)
    return val.MapValue(
        [(evaluate(expr.key, inner), evaluate(expr.value, inner)) for inner in envs]
    )


def _evaluate_quantifier(expr: ex.Quantified, env: Env) -> bool:
    bodies = (evaluate_bool(expr.body, inner) for inner in comprehension_envs(expr.generators, env))
    return all(bodies) if expr.quantifier is ex.Quantifier.ALL else any(bodies)


def _evaluator(cls: type[_T], expected: str) -> Callable[[Expr, Env], _T]:
    """Return a function that evaluates an expression whose value must be a `cls`."""

    def evaluate_as(expr: Expr, env: Env) -> _T:
        value = evaluate(expr, env)
        if isinstance(value, cls):
            return value
        raise _type_error(value, expected)

    return evaluate_as


_evaluate_int: Final = _evaluator(int, "an integer")
_evaluate_set: Callable[[Expr, Env], frozenset[Value]] = _evaluator(frozenset, "a set")
_evaluate_map: Final = _evaluator(val.MapValue, "a dict")
_evaluate_bag: Final = _evaluator(val.BagValue, "a bag")
_evaluate_list: Callable[[Expr, Env], tuple[Value, ...]] = _evaluator(tuple, "a list")


def _type_error(value: Value, expected: str) -> operations.OperationError:
    return operations.OperationError(f"{val.format_value(value)} is not {expected}")


def _evaluate_size(operand: Expr, env: Env) -> int:
    numbers = _as_range(operand, env)
    return operations.size(evaluate(operand, env)) if numbers is None else len(numbers)


def _evaluate_conversion(expr: ex.Convert, env: Env) -> Value:
    if isinstance(expr.operand, ex.ListComprehension) and isinstance(expr.type, ListType):
        return tuple(_list_items(expr.operand, env))  # Part of its order may be defined.
    return operations.convert(evaluate(expr.operand, env), expr.type)


def _evaluate_membership(element: Expr, container: Expr, env: Env) -> bool:
    needle = evaluate(element, env)
    if isinstance(needle, int) and (numbers := _as_range(container, env)) is not None:
        return needle in numbers
    if isinstance(container.type, IterableType):
        return any(operations.equal(item, needle) for item in iterate(container, env))
    return operations.contains(evaluate(container, env), needle)


def _list_items(expr: ex.ListComprehension, env: Env) -> Iterator[Value]:
    items = _comprehension_elements(expr.element, expr.generators, env)
    return islice(items, 1) if expr.first_only else items


def _evaluate_list_comprehension(expr: ex.ListComprehension, env: Env) -> Value:
    values = _list_items(expr, env)
    unordered = isinstance(expr.type, IterableType) and not expr.type.ordered
    return tuple(val.sorted_canonically(values) if unordered else values)


def _evaluate_sum(operand: Expr, env: Env) -> int:
    total = 0
    for item in iterate(operand, env):
        if not isinstance(item, int):
            raise _type_error(item, "an integer")
        total += item
    return total


def _evaluate_min_max(expr: ex.MinMax, env: Env) -> Value:
    elements = iterate(expr.operand, env)
    # As in CPython, the default is evaluated after the first iterable and before the elements.
    default = None if expr.default is None else evaluate(expr.default, env)
    values = tuple(elements)
    if values:
        return operations.min_max(
            ex.Relation.LT if expr.extremum is ex.Extremum.MIN else ex.Relation.GT, values
        )
    if expr.default is not None:
        return default
    message = f"{expr.extremum.value}(...) of nothing, and there is no default"
    raise operations.OperationError(message)


def _evaluate_unique_element(expr: ex.UniqueElement, env: Env) -> Value:
    elements = iterate(expr.operand, env)
    default = None if expr.default is None else evaluate(expr.default, env)
    distinct = tuple(dict.fromkeys(elements))
    if len(distinct) > 1:
        message = f"the(...) found several elements: {', '.join(map(val.format_value, distinct))}"
        raise operations.OperationError(message)
    if distinct:
        return distinct[0]
    if expr.default is not None:
        return default
    message = "the(...) found no element, and there is no default"
    raise operations.OperationError(message)


def _evaluate_choice(expr: ex.OneOf, env: Env) -> Value:
    options: Sequence[Value]
    has_probes = env.hit_probes is not None or env.probe_envs is not None
    if env.choices and not has_probes and (known := env.choices.known_options(expr)):
        options = known
    elif (numbers := _as_range(expr.options, env)) is None:
        options = val.sorted_canonically(dict.fromkeys(iterate(expr.options, env)))
    else:
        options = numbers if numbers.step > 0 else numbers[::-1]
    if not options:
        raise ActionDisabled
    if env.choices is None:
        message = "oneof(...) chooses on behalf of a run, and there is none here"
        raise operations.OperationError(message)
    env.choices.choice_exprs.append(expr)
    return env.choices.choose(options)


def _evaluate_fold(expr: ex.Fold, env: Env) -> Value:
    accumulators = env.with_locals(expr.names, _evaluate_all(expr.initial, env))
    remaining = iterate(expr.iterable, env)
    # As in CPython, a loop that has exited does not fetch another element.
    while expr.until is None or not evaluate_bool(expr.until, accumulators):
        try:
            element = next(remaining)
        except StopIteration:
            break
        iteration_env = accumulators.with_loop_targets(expr.targets, element, unpack=expr.unpack)
        accumulators = env.with_locals(
            expr.names, operations.unpack(evaluate(expr.step, iteration_env))
        )
    return tuple(accumulators.locals[name] for name in expr.names)


# --- Big-step execution of IR statements over immutable environments.
#
# Values are immutable: `self.log[p].append(m)` stores a new map, with a new list, in the field.


class Jump(Enum):
    """How a statement completes when it does not return."""

    NONE = "falls through"
    BREAK = "leaves the loop"
    CONTINUE = "next iteration"


@frozen(slots=True)
class Returned:
    """Completion by `return`, with the returned value."""

    value: Value


Completion: TypeAlias = Jump | Returned


def execute(body: tuple[Stmt, ...], env: Env) -> tuple[Env, Completion]:
    """Execute the well-typed `body`; return the new environment and how it completed.

    Raises: `EvaluationError` where CPython raises; `ActionDisabled` if a guard is false.
    """
    for statement in body:
        try:
            env, completion = _execute_statement(statement, env)
        except operations.OperationError as error:
            raise EvaluationError(str(error), statement.span) from None
        if completion is not Jump.NONE:
            return env, completion
    return env, Jump.NONE


def _execute_statement(statement: Stmt, env: Env) -> tuple[Env, Completion]:
    match statement:
        case st.Assign(place, value):
            return assign(place, evaluate(value, env), env), Jump.NONE
        case st.Require(test):
            if not evaluate_bool(test, env):
                raise ActionDisabled((statement, env))
            return env, Jump.NONE
        case st.Fail(why, span=span):
            raise EvaluationError(why, span)
        case st.If(test, then, otherwise):
            return execute(then if evaluate_bool(test, env) else otherwise, env)
        case st.For():
            return _execute_loop(statement, env)
        case st.Break():
            return env, Jump.BREAK
        case st.Continue():
            return env, Jump.CONTINUE
        case st.Return(value):
            return env, Returned(None if value is None else evaluate(value, env))
        case st.CallStmt(call, place):
            after, result = call_helper(call, env)
            env = replace(env, fields=after.fields)
            return env if place is None else assign(place, result, env), Jump.NONE
        case _:
            assert_never(statement)


def _execute_loop(loop: st.For, env: Env) -> tuple[Env, Completion]:
    for element in iterate(loop.iterable, env):
        iteration_env = env.with_loop_targets(loop.targets, element, unpack=loop.unpack)
        env, completion = execute(loop.body, iteration_env)
        if completion is Jump.BREAK:
            break
        if isinstance(completion, Returned):
            return env, completion
    return env, Jump.NONE


def call_helper(call: ex.Call, env: Env) -> tuple[Env, Value]:
    """Execute a call; return the callee's final environment and its result."""
    arguments = _evaluate_all(call.arguments, env)
    if env.permute is not None and call.function.permutes:
        return env, env.permute(call, arguments[0])
    after, completion = execute(call.function.body, callee_env(call, arguments, env))
    return after, completion.value if isinstance(completion, Returned) else None


def callee_env(call: ex.Call, arguments: tuple[Value, ...], env: Env) -> Env:
    """Return the callee's initial environment for these argument values."""
    names = tuple(parameter.name for parameter in call.function.parameters)
    return env.for_call(names, arguments, old=call.old)


def assign(place: st.Place, value: Value, env: Env) -> Env:
    """Return the environment after `place = value`.

    As in CPython, the containers and keys of the place are evaluated from left to right.
    Raises: `EvaluationError` if an intermediate container lacks the key or index.
    """
    match place:
        case st.FieldPlace(name):
            return env.with_field(name, value)
        case st.LocalPlace(name):
            return env.with_local(name, value)
        case st.KeyPlace():
            return _assign_key(place, value, env)
        case _:
            assert_never(place)


def _assign_key(place: st.KeyPlace, value: Value, env: Env) -> Env:
    root, key_exprs = _split_place(place)
    containers = [evaluate(st.read_variable(root), env)]
    keys: list[Value] = []

    def describe_container() -> str:
        return root.name + "".join(f"[{val.format_value(key)}]" for key in keys[:-1])

    for key_expr in key_exprs:
        keys.append(evaluate(key_expr, env))
        if len(keys) < len(key_exprs):
            containers.append(operations.lookup(containers[-1], keys[-1], describe_container))
    for container, key in zip(reversed(containers), reversed(keys), strict=True):
        value = operations.store(container, key, value, describe_container)
    return assign(root, value, env)


def _split_place(place: st.KeyPlace) -> tuple[st.FieldPlace | st.LocalPlace, tuple[Expr, ...]]:
    """Split `place` into its root variable and its keys, outermost first."""
    if isinstance(place.base, st.KeyPlace):
        root, keys = _split_place(place.base)
        return root, (*keys, place.key)
    return place.base, (place.key,)
