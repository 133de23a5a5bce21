"""Compute the collection elements and map entries that a step depends on.

`require(m in self.sent)` goes by `m`, `{m for m in self.sent if m.number == n}` by each such `m`,
and `sum(1 for p in Process if self.echoed.get(p) == v)` by `echoed[p]` of those that it counts.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.ir.expr import (
    And,
    Call,
    Compare,
    Conditional,
    Expr,
    FieldRead,
    Generator,
    GetOr,
    ListComprehension,
    Lookup,
    MapComprehension,
    Membership,
    Not,
    Or,
    Quantified,
    Relation,
    SetComprehension,
)
from modelcheck.ir.stmt import Assign, CallStmt, For, If, Require, Return, Stmt
from modelcheck.ir.traversal import children, is_expr
from modelcheck.report.processes.line_coverage import RecordedChoices
from modelcheck.report.processes.state_items import StateItem, is_scalar, nested_items
from modelcheck.semantics.interpreter.environment import ActionDisabled, Env, EvaluationError
from modelcheck.semantics.interpreter.expressions import (
    comprehension_envs,
    evaluate,
    evaluate_bool,
    iterate,
)
from modelcheck.semantics.interpreter.statements import (
    Completion,
    Jump,
    Returned,
    callee_env,
    execute,
)
from modelcheck.semantics.interpreter.transition_system import named_fields

if TYPE_CHECKING:
    import collections.abc
    from collections.abc import Iterator

    from modelcheck.ir.module import Module
    from modelcheck.ir.values import Value
    from modelcheck.semantics.trace import State, Step


def step_read_set(module: Module, before: State, step: Step) -> tuple[StateItem, ...]:
    """Give what `step` goes by in the state `before`, each once; what is not there is not heard."""
    if step.action is None:
        return ()
    fields = named_fields(module, before)
    start = Env(fields, dict(step.arguments), choices=RecordedChoices(step.choices))
    found: dict[StateItem, None] = {}
    with suppress(EvaluationError, ActionDisabled):
        for item in _in_body(module.action(step.action).function.body, start):
            found[item] = None
    return tuple(found)


def _in_body(
    body: tuple[Stmt, ...], env: Env
) -> collections.abc.Generator[StateItem, None, tuple[Env, Completion]]:
    """Give what a body goes by, and then the moment after it, and how it ended."""
    for statement in body:
        if isinstance(statement, For):
            env, ending = yield from _in_loop(statement, env)
        else:
            with suppress(EvaluationError, ActionDisabled):
                # A choice is made once, where the statement is executed.
                yield from _in_statement(statement, replace(env, choices=None))
            env, ending = execute((statement,), env)
        if ending is not Jump.NONE:
            return env, ending
    return env, Jump.NONE


def _in_loop(
    loop: For, env: Env
) -> collections.abc.Generator[StateItem, None, tuple[Env, Completion]]:
    """Give what the rounds of a loop go by: their elements too, where a round changes anything."""
    place = None if loop.unpack else _access_path(loop.iterable, env)
    for element in iterate(loop.iterable, env):
        bound = env.bound(loop.targets, element, unpack=loop.unpack)
        env, ending = yield from _in_body(loop.body, bound)
        if place is not None and (env.fields, env.locals) != (bound.fields, bound.locals):
            yield StateItem(*place, element)
        if ending is Jump.BREAK:
            break
        if isinstance(ending, Returned):
            return env, ending
    return env, Jump.NONE


def _in_statement(statement: Stmt, env: Env) -> Iterator[StateItem]:
    match statement:
        case Require(test):
            yield from _in_condition(test, env)
        case If(test, then, otherwise):
            is_so = evaluate_bool(test, env)
            if is_so:
                yield from _in_condition(test, env)
            yield from _in_body(then if is_so else otherwise, env)
        case Assign(value=value):
            yield from _in_value(value, env)
        case Return(value) if value is not None:
            yield from _in_value(value, env)
        case CallStmt(call):
            yield from _in_call(call, env)
        case _:
            pass


def _in_call(call: Call, env: Env) -> Iterator[StateItem]:
    arguments = tuple(evaluate(each, env) for each in call.arguments)
    yield from _in_body(call.function.body, callee_env(call, arguments, env))


def _in_condition(test: Expr, env: Env) -> Iterator[StateItem]:
    """Give what a condition goes by that is true."""
    match test:
        case And(operands):
            for each in operands:
                yield from _in_condition(each, env)
        case Or(operands):
            for each in operands:
                if evaluate_bool(each, env):
                    yield from _in_condition(each, env)
        case Not() | Compare(Relation.NE):
            pass
        case Membership(element, container):
            place = _access_path(container, env)
            yield from _in_value(element, env)
            if place is None:
                yield from _in_value(container, env)
            else:
                yield StateItem(*place, evaluate(element, env))
        case Quantified(body=Not() | Compare(Relation.NE)):
            pass
        case Quantified(_, body, generators):
            for inner in comprehension_envs(generators, env):
                if evaluate_bool(body, inner):
                    yield from _in_comprehension(generators, inner)
                    yield from _in_condition(body, inner)
        case _:
            yield from _in_value(test, env)


def _in_value(expr: Expr, env: Env) -> Iterator[StateItem]:
    """Give what the value of `expr` goes by."""
    match expr:
        case And() | Or() | Not() | Membership() | Quantified():
            if evaluate_bool(expr, env):
                yield from _in_condition(expr, env)
        case Conditional(test, then, otherwise):
            is_so = evaluate_bool(test, env)
            if is_so:
                yield from _in_condition(test, env)
            yield from _in_value(then if is_so else otherwise, env)
        case ListComprehension(element, generators) | SetComprehension(element, generators):
            for inner in comprehension_envs(generators, env):
                yield from _in_comprehension(generators, inner)
                yield from _in_value(element, inner)
        case MapComprehension(_, value, generators):
            for inner in comprehension_envs(generators, env):
                yield from _in_comprehension(generators, inner)
                yield from _in_value(value, inner)
        case Lookup() | GetOr():
            place, value = _access_path(expr, env), evaluate(expr, env)
            if place is not None and is_scalar(value):
                yield StateItem(*place, value)
            elif place is not None:
                field, path = place
                yield from (
                    StateItem(field, (*path, *keys), each) for keys, each, _ in nested_items(value)
                )
        case Call():
            yield from _in_call(expr, env)
        case _:
            for each in children(expr):
                if is_expr(each):
                    yield from _in_value(each, env)


def _in_comprehension(generators: tuple[Generator, ...], env: Env) -> Iterator[StateItem]:
    """Give what a round of a comprehension goes by: its element, and why that is let through."""
    for each in generators:
        place = _access_path(each.iterable, env)
        if place is not None and not each.unpack:
            yield StateItem(*place, env.locals[each.targets[0]])
        for condition in each.conditions:
            yield from _in_condition(condition, env)


def _access_path(expr: Expr, env: Env) -> tuple[str, tuple[Value, ...]] | None:
    """Give the field and the keys that an expression reads; `None` if it is anything else."""
    match expr:
        case FieldRead(name, False):
            return name, ()
        case Lookup(operand, key) | GetOr(operand, key):
            place = _access_path(operand, env)
            return None if place is None else (place[0], (*place[1], evaluate(key, env)))
        case _:
            return None
