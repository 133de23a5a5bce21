"""Lower the bodies of `@temporal` claims and their helpers to LTL formulas.

Python runs such a body once, before any moment is looked at.  So it reads the state in
conditions alone, and these read no variable that changes after they are made.
"""

from __future__ import annotations

import ast
from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from modelcheck.frontend.errors.calls import StarredArgument
from modelcheck.frontend.errors.temporal import (
    LateBoundLoopVariable,
    NotAFormula,
    StateReadOutsidePredicate,
)
from modelcheck.frontend.lowering.calls import helper_calls
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import signature_error
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.declarations.temporal_diagnostics import (
    boolean_operator_error,
    formula_expected_error,
    is_formula,
    is_predicate,
    method_of,
    predicate_expected_error,
)
from modelcheck.frontend.lowering.expressions.comprehensions import lower_generators
from modelcheck.frontend.lowering.resolution.annotation_evaluation import returns_formula
from modelcheck.frontend.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.ir.expr import (
    Expr,
    Literal,
    Not,
    Quantified,
    Quantifier,
)
from modelcheck.ir.free_variables import free_variables
from modelcheck.ir.stmt import Function, Parameter, Return
from modelcheck.ir.temporal import (
    Formula,
    FormulaCall,
    Implies,
    Junction,
    QuantifiedFormula,
    StatePredicate,
    TemporalOp,
)
from modelcheck.ir.types import BOOL
from modelcheck.lang import all_of, always, any_of, eventually, implies, leads_to
from modelcheck.passes.stuttering import reads_state

_TEMPORAL_OPERATORS: Final = ((always, Quantifier.ALL), (eventually, Quantifier.ANY))
_CONNECTIVES: Final = ((all_of, Quantifier.ALL), (any_of, Quantifier.ANY))


@dataclass(frozen=True)
class _Body:
    """Where a formula is written: its scope, the variables of comprehensions around it.

    `keep` takes each expression as a body of its own.
    """

    scope: Scope
    keep: Callable[[Function], None]
    rounds: frozenset[str] = frozenset()


def lower_formula(
    definition: ast.FunctionDef, scope: Scope, keep: Callable[[Function], None]
) -> Formula:
    """Give what a body returns, whose parameters the scope has; `keep` is given its expressions.

    Raises: `LoweringError` at the first thing in it that has no meaning in a formula.
    """
    return _returned(definition.body, _Body(scope, keep), definition)


def _returned(statements: list[ast.stmt], body: _Body, definition: ast.FunctionDef) -> Formula:
    """Give what the statements return."""
    scope = body.scope
    for at, statement in enumerate(statements):
        match statement:
            case ast.Expr(value=ast.Constant()) | ast.Pass():
                continue
            case ast.Return(value=value) if value is not None:
                _check_returned(value, scope)
                return _formula(value, body)
            case ast.If(test=test, body=then, orelse=otherwise):
                condition = _rigid_expression(dispatch.lower_condition(test, scope), test, body)
                rest = statements[at + 1 :]
                return _either(
                    condition,
                    _returned([*then, *rest], body, definition),
                    _returned([*otherwise, *rest], body, definition),
                )
            case _:
                raise _beside_formula(statement, scope)
    problem, instead = "returns no formula on some way", "end every way with `return`"
    span = scope.unit.source.name_span(definition)
    raise LoweringError(NotAFormula(definition.name, problem, instead, span=span))


def _check_returned(node: ast.expr, scope: Scope) -> None:
    """Refuse a condition where a formula is returned: nothing says at which moment it is true."""
    if isinstance(node, ast.IfExp):
        _check_returned(node.body, scope)
        _check_returned(node.orelse, scope)
    elif is_predicate(node, scope):
        problem = "is a condition, and nothing says at which moments it is true"
        text = ast.unparse(node)
        instead = f"write `always({text})`, or `all_of({text})` for the first moment alone"
        raise LoweringError(NotAFormula(text, problem, instead, span=scope.span(node)))


def _beside_formula(statement: ast.stmt, scope: Scope) -> LoweringError:
    """Give the finding that a statement has no place in a body that returns a formula."""
    text = ast.unparse(statement).split("\n")[0]
    match statement:
        case ast.Expr(value=value) if is_formula(value, scope):
            problem, instead = "is a formula, and is not returned", f"write `return {text}`"
            return LoweringError(NotAFormula(text, problem, instead, span=scope.span(statement)))
        case ast.Assign(value=value) | ast.AnnAssign(value=value) if value is not None:
            if not is_formula(value, scope) and not is_predicate(value, scope):
                _check_rigid(dispatch.lower_expr(value, scope), value, scope)
        case _:
            pass
    problem = "has no place beside a formula"
    instead = "a formula is returned at once: write the rest in a condition or a helper"
    return LoweringError(NotAFormula(text, problem, instead, span=scope.span(statement)))


def _either(condition: Expr, then: Formula, otherwise: Formula) -> Formula:
    negated = Not(condition, span=condition.span)
    parts = (Implies(StatePredicate(condition), then), Implies(StatePredicate(negated), otherwise))
    return Junction(Quantifier.ALL, parts)


def _formula(node: ast.expr, body: _Body) -> Formula:
    scope = body.scope
    match node:
        case ast.Lambda(args=arguments, body=condition):
            if ast.unparse(arguments):
                text, problem = ast.unparse(node), "has parameters, and is given none"
                instead = (
                    "write `lambda: ...`; a formula with parameters is a method that returns it"
                )
                raise LoweringError(NotAFormula(text, problem, instead, span=scope.span(node)))
            return _atomic_proposition(dispatch.lower_condition(condition, scope), body)
        case ast.IfExp(test=test, body=then, orelse=otherwise):
            condition = _rigid_expression(dispatch.lower_condition(test, scope), test, body)
            return _either(condition, _formula(then, body), _formula(otherwise, body))
        case ast.Attribute() if method_of(node, scope) is not None:
            wrong_method = predicate_expected_error(node, scope)
            if wrong_method is not None:
                raise LoweringError(wrong_method)
            call = ast.copy_location(ast.Call(node, [], []), node)
            return _atomic_proposition(dispatch.lower_condition(call, scope), body)
        case ast.Call():
            return _call(node, body)
        case ast.BoolOp() | ast.UnaryOp(op=ast.Not()):
            raise LoweringError(boolean_operator_error(node, scope))
        case _:
            raise LoweringError(formula_expected_error(node, scope))


def _call(node: ast.Call, body: _Body) -> Formula:
    scope = body.scope
    thing = lookup_qualified(node.func, scope)
    for word, quantifier in _TEMPORAL_OPERATORS:
        if thing is word:
            (of,) = _claims(node, body, 1)
            return TemporalOp(quantifier, of)
    for word, quantifier in _CONNECTIVES:
        if thing is word:
            return _joined(node, quantifier, body)
    if thing is implies:
        first, then = _claims(node, body, 2)
        return Implies(first, then)
    if thing is leads_to:
        first, then = _claims(node, body, 2)
        return TemporalOp(Quantifier.ALL, Implies(first, TemporalOp(Quantifier.ANY, then)))
    helper = helper_calls.resolve_helper(node, scope)
    if helper is None or not returns_formula(helper.function, scope.context):
        raise LoweringError(formula_expected_error(node, scope))
    return _applied(helper, node, body)


def _claims(node: ast.Call, body: _Body, count: int) -> list[Formula]:
    takes = f"{ast.unparse(node.func)}({', '.join(['claim', 'claim'][:count])})"
    if node.keywords or len(node.args) != count:
        raise signature_error(node, body.scope, takes)
    return [_formula(each, body) for each in node.args]


def _joined(node: ast.Call, quantifier: Quantifier, body: _Body) -> Formula:
    """Give `all_of` or `any_of`, of claims or of what a comprehension gives."""
    if node.keywords:
        raise signature_error(node, body.scope, f"{ast.unparse(node.func)}(claim, claim, ...)")
    parts: list[Formula] = []
    for each in node.args:
        match each:
            case ast.Starred(value=ast.GeneratorExp() | ast.ListComp() as spread):
                parts.append(_each(spread, quantifier, body))
            case ast.Starred(value=ast.List(elts=items) | ast.Tuple(elts=items)):
                parts += [_formula(item, body) for item in items]
            case ast.Starred():
                raise LoweringError(StarredArgument(span=body.scope.span(each)))
            case _:
                parts.append(_formula(each, body))
    return parts[0] if len(parts) == 1 else Junction(quantifier, tuple(parts))


def _each(spread: ast.GeneratorExp | ast.ListComp, quantifier: Quantifier, body: _Body) -> Formula:
    scope = body.scope
    stored = (each for node in spread.generators for each in ast.walk(node.target))
    names = {each.id for each in stored if isinstance(each, ast.Name)}
    inner = _Body(scope, body.keep, body.rounds | names)
    generators, of = lower_generators(spread.generators, scope, lambda: _formula(spread.elt, inner))
    for each, node in zip(generators, spread.generators, strict=True):
        _check_rigid(each.iterable, node.iter, scope, f"{ast.unparse(node.target)} in {{}}")
        for condition, test in zip(each.conditions, node.ifs, strict=True):
            _check_rigid(condition, test, scope)
    every = Literal(True, BOOL, span=scope.span(spread))  # a value
    _record_function(Quantified(Quantifier.ALL, every, generators, span=every.span), body)
    return QuantifiedFormula(quantifier, generators, of)


def _applied(helper: helper_calls.Helper, node: ast.Call, body: _Body) -> Formula:
    """Give what a helper returns, for these arguments."""
    scope = body.scope
    entered = helper_calls.enter_call(helper, node, scope)
    for argument, written in zip(entered.arguments, node.args, strict=False):
        _rigid_expression(argument, written, body)
    of = lower_formula(entered.definition, entered.scope, body.keep)
    parameters = tuple(Parameter(name, type_) for name, type_ in entered.parameters)
    return FormulaCall(entered.definition.name, parameters, entered.arguments, of)


def _atomic_proposition(condition: Expr, body: _Body) -> StatePredicate:
    """Give a condition, which is asked once all names have their last values.

    Raises: `LoweringError` when it reads the variable of a comprehension.
    """
    for each in free_variables(condition):
        if each.name in body.rounds:
            raise LoweringError(LateBoundLoopVariable(each.name, span=each.span))
    _record_function(condition, body)
    return StatePredicate(condition)


def _record_function(expr: Expr, body: _Body) -> None:
    """Keep an expression as a body whose parameters are the names around it."""
    scope = body.scope
    parameters = tuple(Parameter(name, type_) for name, type_ in scope.locals.items())
    name = f"a part of {scope.calls[0].rpartition('.')[2]}"
    returned = Return(expr, span=expr.span)
    body.keep(Function(name, parameters, (returned,), expr.type, span=expr.span))


def _rigid_expression(expr: Expr, node: ast.expr, body: _Body) -> Expr:
    """Give an expression that is evaluated before there is a moment.

    Raises: `LoweringError` when it reads the state.
    """
    _check_rigid(expr, node, body.scope)
    _record_function(expr, body)
    return expr


def _check_rigid(expr: Expr, node: ast.expr, scope: Scope, example: str = "{}") -> None:
    """Make sure that an expression reads no state, which a condition as `example` may."""
    if reads_state(expr):
        text = ast.unparse(node)
        raise LoweringError(
            StateReadOutsidePredicate(text, example.format(text), span=scope.span(node))
        )
