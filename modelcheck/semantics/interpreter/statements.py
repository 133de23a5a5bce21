"""Big-step execution of IR statements over immutable environments.

Values are immutable: `self.log[p].append(m)` stores a new map, with a new list, in the field.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from enum import Enum
from typing import TYPE_CHECKING, TypeAlias, assert_never

from modelcheck.ir.expr import FieldRead, Local
from modelcheck.ir.stmt import (
    Assign,
    Break,
    CallStmt,
    Continue,
    Fail,
    FieldPlace,
    For,
    If,
    KeyPlace,
    LocalPlace,
    Place,
    Require,
    Return,
    Stmt,
)
from modelcheck.ir.values import format_value
from modelcheck.semantics.interpreter import operations
from modelcheck.semantics.interpreter.comparison import OperationError
from modelcheck.semantics.interpreter.environment import ActionDisabled, Env, EvaluationError
from modelcheck.semantics.interpreter.expressions import evaluate, evaluate_bool, iterate

if TYPE_CHECKING:
    from modelcheck.ir.expr import Call, Expr
    from modelcheck.ir.values import Value


class Jump(Enum):
    """How a statement completes when it does not return."""

    NONE = "falls through"
    BREAK = "leaves the loop"
    CONTINUE = "next iteration"


@dataclass(frozen=True, slots=True)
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
        except OperationError as error:
            raise EvaluationError(str(error), statement.span) from None
        if completion is not Jump.NONE:
            return env, completion
    return env, Jump.NONE


def _execute_statement(statement: Stmt, env: Env) -> tuple[Env, Completion]:
    match statement:
        case Assign(place, value):
            return assign(place, evaluate(value, env), env), Jump.NONE
        case Require(test):
            if not evaluate_bool(test, env):
                raise ActionDisabled((statement, env))
            return env, Jump.NONE
        case Fail(why, span=span):
            raise EvaluationError(why, span)
        case If(test, then, otherwise):
            return execute(then if evaluate_bool(test, env) else otherwise, env)
        case For():
            return _execute_loop(statement, env)
        case Break():
            return env, Jump.BREAK
        case Continue():
            return env, Jump.CONTINUE
        case Return(value):
            return env, Returned(None if value is None else evaluate(value, env))
        case CallStmt(call, place):
            after, result = call_helper(call, env)
            env = replace(env, fields=after.fields)
            return env if place is None else assign(place, result, env), Jump.NONE
        case _:
            assert_never(statement)


def _execute_loop(loop: For, env: Env) -> tuple[Env, Completion]:
    for element in iterate(loop.iterable, env):
        iteration_env = env.with_loop_targets(loop.targets, element, unpack=loop.unpack)
        env, completion = execute(loop.body, iteration_env)
        match completion:
            case Jump.BREAK:
                break
            case Returned():
                return env, completion
            case Jump.CONTINUE | Jump.NONE:
                pass
            case _:
                assert_never(completion)
    return env, Jump.NONE


def call_helper(call: Call, env: Env) -> tuple[Env, Value]:
    """Execute a call; return the callee's final environment and its result."""
    arguments = tuple(evaluate(argument, env) for argument in call.arguments)
    after, completion = execute(call.function.body, callee_env(call, arguments, env))
    return after, completion.value if isinstance(completion, Returned) else None


def callee_env(call: Call, arguments: tuple[Value, ...], env: Env) -> Env:
    """Return the callee's initial environment for these argument values."""
    names = tuple(parameter.name for parameter in call.function.parameters)
    return env.for_call(names, arguments, old=call.old)


def assign(place: Place, value: Value, env: Env) -> Env:
    """Return the environment after `place = value`.

    As in CPython, the containers and keys of the place are evaluated from left to right.
    Raises: `EvaluationError` if an intermediate container lacks the key or index.
    """
    match place:
        case FieldPlace(name):
            return env.with_field(name, value)
        case LocalPlace(name):
            return env.with_local(name, value)
        case KeyPlace():
            return _assign_key(place, value, env)
        case _:
            assert_never(place)


def _assign_key(place: KeyPlace, value: Value, env: Env) -> Env:
    root, key_exprs = _split_place(place)
    containers = [_read_place(root, env)]
    keys: list[Value] = []

    def describe_container() -> str:
        return root.name + "".join(f"[{format_value(key)}]" for key in keys[:-1])

    for key_expr in key_exprs:
        keys.append(evaluate(key_expr, env))
        if len(keys) < len(key_exprs):
            containers.append(operations.lookup(containers[-1], keys[-1], describe_container))
    for container, key in zip(reversed(containers), reversed(keys), strict=True):
        value = operations.store(container, key, value, describe_container)
    return assign(root, value, env)


def _split_place(place: KeyPlace) -> tuple[FieldPlace | LocalPlace, tuple[Expr, ...]]:
    """Split `place` into its root variable and its keys, outermost first."""
    if isinstance(place.base, KeyPlace):
        root, keys = _split_place(place.base)
        return root, (*keys, place.key)
    return place.base, (place.key,)


def _read_place(place: FieldPlace | LocalPlace, env: Env) -> Value:
    match place:
        case FieldPlace(name, type_):
            return evaluate(FieldRead(name, old=False, type=type_, span=place.span), env)
        case LocalPlace(name, type_):
            return evaluate(Local(name, type_, span=place.span), env)
        case _:
            assert_never(place)
