"""Lower `@temporal` claims and `@fair` fairness constraints."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from modelcheck.frontend.errors.classes import ReservedMethod
from modelcheck.frontend.errors.loading import InvalidDecoratorArguments
from modelcheck.frontend.lowering.calls import functions
from modelcheck.frontend.lowering.calls.helper_calls import standalone_signature
from modelcheck.frontend.lowering.core.context import LoweringContext, LoweringError
from modelcheck.frontend.lowering.core.scope import FunctionKind
from modelcheck.frontend.lowering.declarations.decorated_methods import (
    check_return_annotation,
    create_method_scope,
)
from modelcheck.frontend.lowering.declarations.parameters import lower_signature
from modelcheck.frontend.lowering.declarations.temporal_formulas import lower_formula
from modelcheck.frontend.lowering.resolution.class_members import Method
from modelcheck.frontend.lowering.resolution.source_lookup import (
    decorator_argument_span,
    read_docstring,
)
from modelcheck.ir.claims import IMPLICIT_CLAIMS
from modelcheck.ir.stmt import Function, Parameter
from modelcheck.ir.temporal import FairnessConstraint, Temporal
from modelcheck.ir.types import BOOL
from modelcheck.lang.formulas import Formula
from modelcheck.lang.marks import Mark, Role

_FAIRNESS_KINDS: Final = ("weak", "strong")


def lower_temporal(method: Method, context: LoweringContext) -> Temporal:
    """Lower a `@temporal` claim.

    Raises: `LoweringError` if a parameter is not enumerable or it does not return a formula.
    """
    if method.qualified_name in IMPLICIT_CLAIMS:
        problem = "the name of a built-in check"
        hint = "rename the claim"
        raise LoweringError(ReservedMethod(method.name, problem, hint, span=method.span))
    scope = create_method_scope(method, context, FunctionKind.STEP_CLAIM, over_steps=True)
    check_return_annotation(method, context, Formula)
    signature = lower_signature(method, Role.TEMPORAL, scope)
    parameters = signature.parameters
    for name, type_ in parameters:
        scope.declare(name, type_)
    conditions: list[Function] = []
    formula = lower_formula(signature.definition, scope, conditions.append)
    return Temporal(
        method.qualified_name,
        tuple(Parameter(name, type_) for name, type_ in parameters),
        formula,
        tuple(conditions),
        doc=read_docstring(method.definition),
        span=method.span,
    )


def check_formula_helper(method: Method, context: LoweringContext) -> None:
    """Lower an undecorated method that returns a formula, for its diagnostics only.

    Raises: `LoweringError` at the first error.
    """
    analysed = standalone_signature(method, context)
    if analysed is not None:
        parameters, _, scope = analysed
        for name, type_ in parameters:
            scope.declare(name, type_)
        lower_formula(method.definition, scope, lambda _: None)


def lower_fairness(method: Method, mark: Mark, context: LoweringContext) -> FairnessConstraint:
    """Lower a `@fair` method, which defines one set of steps per tuple of arguments.

    Raises: `LoweringError` if a parameter is not enumerable or the fairness kind is unknown.
    """
    kind = mark.fair
    if kind is None or kind not in _FAIRNESS_KINDS:
        span = decorator_argument_span(
            method.definition.decorator_list, str(kind), method.unit.source
        )
        problem = f"unknown kind of fairness `{kind}`"
        hint = 'write `@fair("weak")` or `@fair("strong")`'
        raise LoweringError(InvalidDecoratorArguments(problem, hint, span=span or method.span))
    scope = create_method_scope(method, context, FunctionKind.STEP_CLAIM, over_steps=True)
    check_return_annotation(method, context, bool)
    signature = lower_signature(method, Role.FAIR, scope)
    function = functions.lower_function(signature.definition, signature.parameters, BOOL, scope)
    return FairnessConstraint(kind, replace(function, name=method.qualified_name))
