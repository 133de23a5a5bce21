"""Compute the collection elements and map entries that a step depends on.

`require(m in self.sent)` reads `m`, `{m for m in self.sent if m.number == n}` each such `m`, and
`sum(1 for p in Process if self.echoed.get(p) == v)` the entries `echoed[p]` that it counts.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import children, is_expr
from modelcheck.ir.types import BOOL
from modelcheck.ir.values import Value, format_selector
from modelcheck.report.diagrams.locations import (
    StateItem,
    is_scalar,
    nested_items,
    updated_place,
)
from modelcheck.semantics.interpreter import evaluation
from modelcheck.semantics.interpreter.environment import (
    ActionDisabled,
    Env,
    EvaluationError,
    RecordedChoices,
)
from modelcheck.semantics.interpreter.evaluation import evaluate
from modelcheck.semantics.interpreter.transition_system import named_fields
from modelcheck.semantics.trace import State, Step


def step_read_set(module: Module, before: State, step: Step) -> tuple[StateItem, ...]:
    """Return the distinct items that `step` reads in `before`; tests for absence do not count."""
    if step.action is None or not module.has_bodies:
        return ()
    fields = named_fields(module, before)
    start = Env(fields, dict(step.arguments), choices=RecordedChoices(step.choices))
    items: dict[StateItem, StateItem] = {}
    with suppress(EvaluationError, ActionDisabled):
        for item in _body_reads(module.action(step.action).function.body, start):
            if item.is_counted or item.is_merged or item not in items:
                items[item] = item
    return tuple(items.values())


_Reads: TypeAlias = Generator[StateItem, None, tuple[Env, evaluation.Completion]]


def _body_reads(body: tuple[Stmt, ...], env: Env) -> _Reads:
    """Yield the items that `body` reads; return the resulting environment and completion."""
    for statement in body:
        if isinstance(statement, st.For):
            env, completion = yield from _loop_reads(statement, env)
        else:
            with suppress(EvaluationError, ActionDisabled):
                # Choices are consumed only once, by the execution below.
                yield from _statement_reads(statement, body, replace(env, choices=None))
            env, completion = evaluation.execute((statement,), env)
        if completion is not evaluation.Jump.NONE:
            return env, completion
    return env, evaluation.Jump.NONE


def _loop_reads(loop: st.For, env: Env) -> _Reads:
    """Yield the items that a loop reads, including each element whose iteration has an effect."""
    place = None if loop.unpack else _access_path(loop.iterable, env)
    for element in evaluation.iterate(loop.iterable, env):
        bound = env.with_loop_targets(loop.targets, element, unpack=loop.unpack)
        env, completion = yield from _body_reads(loop.body, bound)
        with suppress(EvaluationError, ActionDisabled):
            probe = replace(bound, choices=None)
            for statement in loop.body[:1]:  # as in `for p in Process: if self.votes[p] == v: ...`
                if isinstance(statement, st.If) and evaluation.evaluate_bool(statement.test, probe):
                    yield from _counted(_true_condition_reads(statement.test, probe))
        if place is not None and (env.fields, env.locals) != (bound.fields, bound.locals):
            yield StateItem(*place, element)
        if completion is evaluation.Jump.BREAK:
            break
        if isinstance(completion, evaluation.Returned):
            return env, completion
    return env, evaluation.Jump.NONE


def _statement_reads(statement: Stmt, body: tuple[Stmt, ...], env: Env) -> Iterator[StateItem]:
    match statement:
        case st.Require(test):
            yield from _true_condition_reads(test, env)
        case st.If(test, then, otherwise):
            is_true = evaluation.evaluate_bool(test, env)
            if is_true:
                yield from _true_condition_reads(test, env)
            yield from _body_reads(then if is_true else otherwise, env)
        case st.Assign(place, value):
            yield from _assignment_reads(updated_place(statement, body) or place, value, env)
        case st.Return(value) if value is not None:
            yield from _expression_reads(value, env)
        case st.CallStmt(call):
            yield from _call_reads(call, env)
        case _:
            pass


def _assignment_reads(place: st.Place, value: Expr, env: Env) -> Iterator[StateItem]:
    """Yield the reads of the value, except those of the old contents of an updated place."""
    key = None
    while isinstance(place, st.KeyPlace):
        place, key = place.base, place.key
    own = () if key is None else (evaluate(key, env),)
    for item in _expression_reads(value, env):
        if not (isinstance(place, st.FieldPlace) and item.is_in(place.name)):
            yield item
        elif own and item.path and item.path[0] not in own and item.path[0] in env.locals.values():
            yield replace(item, is_merged=True)
        elif item.is_counted:
            yield item


def _call_reads(call: ex.Call, env: Env) -> Iterator[StateItem]:
    arguments = tuple(evaluate(argument, env) for argument in call.arguments)
    yield from _body_reads(call.function.body, evaluation.callee_env(call, arguments, env))


def _true_condition_reads(test: Expr, env: Env) -> Iterator[StateItem]:
    """Yield the items that make the true condition `test` true."""
    match test:
        case ex.And(operands):
            for operand in operands:
                yield from _true_condition_reads(operand, env)
        case ex.Or(operands):
            for operand in operands:
                if evaluation.evaluate_bool(operand, env):
                    yield from _true_condition_reads(operand, env)
        case ex.Not() | ex.Compare(ex.Relation.NE):
            pass
        case ex.Membership(element, container):
            place = _access_path(container, env)
            yield from _expression_reads(element, env)
            if place is None:
                yield from _expression_reads(container, env)
            else:
                yield StateItem(*place, evaluate(element, env))
        case ex.Quantified(body=ex.Not() | ex.Compare(ex.Relation.NE)):
            pass
        case ex.Quantified(_, body, generators):
            for inner in evaluation.comprehension_envs(generators, env):
                if evaluation.evaluate_bool(body, inner):
                    yield from _comprehension_reads(generators, inner)
                    yield from _true_condition_reads(body, inner)
        case _:
            yield from _expression_reads(test, env)


def _expression_reads(expr: Expr, env: Env) -> Iterator[StateItem]:
    """Yield the items that the value of `expr` depends on."""
    match expr:
        case ex.And() | ex.Or() | ex.Not() | ex.Membership() | ex.Quantified():
            if evaluation.evaluate_bool(expr, env):
                yield from _true_condition_reads(expr, env)
        case ex.Conditional(test, then, otherwise):
            is_true = evaluation.evaluate_bool(test, env)
            if is_true:
                yield from _true_condition_reads(test, env)
            yield from _expression_reads(then if is_true else otherwise, env)
        case (
            ex.ListComprehension(element, generators)
            | ex.SetComprehension(element, generators)
            | ex.MapComprehension(_, element, generators)
        ):
            for inner in evaluation.comprehension_envs(generators, env):
                yield from _counted(_comprehension_reads(generators, inner))
                reads = _expression_reads(element, inner)
                is_test = element.type == BOOL or isinstance(element, ex.Conditional)
                yield from _counted(reads) if is_test else reads
        case ex.Attribute(operand) if is_scalar(evaluate(expr, env)):
            yield from _expression_reads(operand, env)
        case ex.Lookup() | ex.GetOr() | ex.Attribute():
            place, value = _access_path(expr, env), evaluate(expr, env)
            if place is not None and is_scalar(value):
                yield StateItem(*place, value)
            elif place is not None:
                field, path = place
                yield from (
                    StateItem(field, (*path, *keys), element)
                    for keys, element, _ in nested_items(value)
                )
            elif isinstance(expr, ex.Attribute):
                yield from _expression_reads(expr.operand, env)
        case ex.Call():
            yield from _call_reads(expr, env)
        case _:
            for child in children(expr):
                if is_expr(child):
                    yield from _expression_reads(child, env)


def _counted(items: Iterator[StateItem]) -> Iterator[StateItem]:
    return (replace(item, is_counted=True) for item in items)


def _comprehension_reads(generators: tuple[ex.Generator, ...], env: Env) -> Iterator[StateItem]:
    """Yield the current element of a comprehension, and the items that its filters read."""
    for generator in generators:
        place = _access_path(generator.iterable, env)
        if place is not None and not generator.unpack:
            yield StateItem(*place, env.locals[generator.targets[0]])
        for condition in generator.conditions:
            yield from _true_condition_reads(condition, env)


def _access_path(expr: Expr, env: Env) -> tuple[str, tuple[Value, ...]] | None:
    """Return the field and keys that `expr` reads, or `None` if it is not such an access."""
    match expr:
        case ex.FieldRead(name, False):
            return name, ()
        case ex.Lookup(operand, key) | ex.GetOr(operand, key):
            place = _access_path(operand, env)
            return None if place is None else (place[0], (*place[1], evaluate(key, env)))
        case ex.Attribute(operand, name) if place := _access_path(operand, env):
            return place[0] + format_selector(name), place[1]
        case _:
            return None
