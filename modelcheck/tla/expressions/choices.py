r"""Translate a nondeterministic expression to the set of its possible values.

oneof(Order)                                    Order
{p: oneof(Ballot) for p in Process}             [Process -> Ballot]
sent - oneof(subsets(sent))                     {sent \ chosen : chosen \in SUBSET sent}
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import is_expr, replace_children, walk
from modelcheck.ir.types import BOOL, ListType, SetType, TupleType
from modelcheck.passes.expr_properties import (
    is_nondeterministic,
    is_partial_operator,
    used_local_names,
)
from modelcheck.passes.simplify import FALSE, TRUE, conjunction, disjunction
from modelcheck.tla import syntax
from modelcheck.tla.expressions import comprehensions
from modelcheck.tla.expressions.let_bindings import Loop, define_local, loop_operator
from modelcheck.tla.syntax import Term

if TYPE_CHECKING:
    from modelcheck.ir.traversal import Node
    from modelcheck.tla.scope import TlaScope

_Translator: TypeAlias = "Callable[[Expr, TlaScope], Term]"


def possible_values(expr: Expr, scope: TlaScope) -> Term:
    """Return the set of values that `expr` may have."""
    match expr:
        case ex.OneOf(options) if not is_nondeterministic(options):
            return comprehensions.as_set(options, scope)
        case ex.Narrow(operand) | ex.Convert(operand, SetType()) if isinstance(
            operand.type, SetType
        ):
            return possible_values(operand, scope)
        case ex.MapComprehension(ex.Local() as key, value, (generator,)) if (
            key.name,
        ) == generator.targets and not _has_nondeterministic_domain(generator):
            return _function_set(key, value, generator, scope)
        case ex.SetBinary(
            ex.SetOp.DIFFERENCE, base, ex.OneOf(ex.Subsets(taken, ex.Literal(0), None))
        ) if taken == base:
            return syntax.prefix_operation("SUBSET ", comprehensions.as_set(base, scope))
        case _ if not is_nondeterministic(expr):
            return syntax.braces(scope(expr).text)
        case _ if isinstance(expr, comprehensions.Comprehension):
            return possible_values(_comprehension_as_fold(expr, scope), scope)
        case ex.Fold() if not any(map(is_nondeterministic, (*expr.initial, expr.iterable))):
            return loop_operator(expr, scope, None, _iteration_outcomes)
        case _:
            return _split_outcomes(expr, scope, possible_values)


def _split_outcomes(expr: Expr, scope: TlaScope, outcomes: _Translator) -> Term:
    """Return the outcomes of `expr` from those of its branches, or else of its first choice.

    A choice in an operand that is skipped must not be made: it could disable the step.
    """
    match expr:
        case ex.Conditional(test, then, otherwise) if not is_nondeterministic(test):
            return syntax.if_then_else(
                scope(test), outcomes(then, scope.assuming(test)), outcomes(otherwise, scope)
            )
        case ex.Let(name, value, body) if not is_nondeterministic(value):
            definitions, inner_scope = define_local(name, value, [body], scope)
            return syntax.let_in(definitions, outcomes(body, inner_scope))
        case ex.Let(name, value, body):
            bound_name, inner_scope = scope.bind_variable(name)
            head = syntax.ranging_over(bound_name, possible_values(value, scope))
            return comprehensions.union_over(outcomes(body, inner_scope), head)
        case ex.And((first, *rest)):
            return outcomes(ex.Conditional(first, conjunction(tuple(rest)), FALSE, BOOL), scope)
        case ex.Or((first, *rest)):
            return outcomes(ex.Conditional(first, TRUE, disjunction(tuple(rest)), BOOL), scope)
        case _:
            return _map_over_first_choice(expr, scope, outcomes)


def _iteration_outcomes(loop: Loop, step: Expr, scope: TlaScope) -> Term:
    """Return the set of results that the loop may have from this iteration on."""
    if not is_nondeterministic(step):
        return loop.translate_iteration(step, scope)
    return _split_outcomes(step, scope, partial(_iteration_outcomes, loop))


def _comprehension_as_fold(expr: comprehensions.Comprehension, scope: TlaScope) -> Expr:
    """Return a comprehension as a loop over its first generator, which accumulates the result."""
    first, *rest = expr.generators
    inner = replace(expr, generators=tuple(rest)) if rest else None
    accumulator = ex.Local(syntax.unique_name("so.far", scope.names), expr.type)
    start: Expr
    added: Expr
    match expr:
        case ex.SetComprehension(element, _, type_):
            start = ex.SetLiteral((), type_)
            added = ex.SetBinary(
                ex.SetOp.UNION, accumulator, inner or ex.SetLiteral((element,), type_), type_
            )
        case ex.ListComprehension(element):
            list_type = ListType(element.type)
            start = ex.ListLiteral((), list_type)
            added = ex.Concat(
                accumulator, inner or ex.ListLiteral((element,), list_type), list_type
            )
        case ex.MapComprehension(key, value, _, type_):
            start = ex.MapLiteral((), type_)
            added = ex.Merge(accumulator, inner or ex.MapLiteral(((key, value),), type_), type_)
        case ex.Quantified(quantifier, body):
            is_all = quantifier is ex.Quantifier.ALL
            start = TRUE if is_all else FALSE
            added = (ex.And if is_all else ex.Or)((accumulator, inner or body))
    if first.conditions:
        added = ex.Conditional(conjunction(first.conditions), added, accumulator, expr.type)
    result_type = TupleType((expr.type,))
    step = ex.MakeTuple((added,), result_type)
    fold = ex.Fold(
        (accumulator.name,),
        (start,),
        first.targets,
        first.iterable,
        step,
        None,
        result_type,
        unpack=first.unpack,
        span=expr.span,
    )
    return ex.TupleItem(fold, 0, expr.type)


def _has_nondeterministic_domain(generator: ex.Generator) -> bool:
    return any(map(is_nondeterministic, (generator.iterable, *generator.conditions)))


def _function_set(key: ex.Local, value: Expr, generator: ex.Generator, scope: TlaScope) -> Term:
    """Return the set of functions whose values are chosen independently."""
    variable = comprehensions.bind_generator(generator, scope)
    inner_scope = variable.scope.assuming(*variable.conditions)
    options = possible_values(value, inner_scope)
    # `[S -> T]` evaluates T even if S is empty.
    may_raise = any(
        is_expr(node) and not isinstance(node, ex.OneOf) and is_partial_operator(node)
        for node in walk(value)
    )
    if may_raise or key.name in used_local_names(value):
        return syntax.apply_operator(
            "Product", comprehensions.function_constructor(variable.head, options)
        )
    return syntax.function_set(variable.filtered_domain, options)


def _map_over_first_choice(expr: Expr, scope: TlaScope, outcomes: _Translator) -> Term:
    """Map `expr` over the outcomes of its first nondeterministic operand."""
    choices: list[Expr] = []
    name = syntax.unique_name("chosen", scope.names, scope.aliases, set(used_local_names(expr)))

    def replace_first_choice(node: Node) -> Node:
        if not choices and is_expr(node) and is_nondeterministic(node):
            choices.append(node)
            return ex.Local(name, node.type, span=node.span)
        return node

    rest = replace_children(expr, replace_first_choice)
    bound_name, inner_scope = scope.bind_variable(name)
    head = syntax.ranging_over(bound_name, possible_values(choices[0], scope))
    if is_nondeterministic(rest) or outcomes is not possible_values:
        return comprehensions.union_over(outcomes(rest, inner_scope), head)
    return comprehensions.set_map(inner_scope(rest), head)
