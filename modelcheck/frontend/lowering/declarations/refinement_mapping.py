"""Lower the refinement mapping declared by `@refines`."""

from __future__ import annotations

import ast
from dataclasses import replace

from modelcheck.frontend.errors.classes import WrongSignature
from modelcheck.frontend.errors.refinements import AbstractFieldsUnset, InvalidRefinementTarget
from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.lowering.calls import functions
from modelcheck.frontend.lowering.core.context import LoweringContext, LoweringError
from modelcheck.frontend.lowering.core.scope import FunctionKind, RefinementTarget, Scope
from modelcheck.frontend.lowering.declarations.decorated_methods import scope_of
from modelcheck.frontend.lowering.resolution.annotation_evaluation import annotations_of
from modelcheck.frontend.lowering.resolution.class_members import Method
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Local
from modelcheck.ir.module import Claim, Refinement, Typed
from modelcheck.ir.stmt import Assign, LocalPlace, Stmt
from modelcheck.lang import Spec
from modelcheck.lang.marks import Mark
from modelcheck.source.span import Span


def decorator_span(method: Method) -> Span:
    """Give the span of what `@refines` is given."""
    match method.definition.decorator_list:
        case [ast.Call(args=[named])]:
            return method.unit.span(named)
        case _:
            return method.span


def resolve_abstract_spec(
    method: Method, mark: Mark, context: LoweringContext
) -> tuple[type[Spec], UserModule]:
    """Give the spec that `@refines` names, and the module that defines it.

    Raises: `LoweringError` with MC270 when it is none, or cannot be refined by the spec at hand.
    """
    named, span = mark.abstract, decorator_span(method)
    if not isinstance(named, type) or not issubclass(named, Spec) or named is Spec:
        line = method.unit.source.line(span.line)
        name = line[span.column - 1 : span.end_column - 1]
        raise LoweringError(
            InvalidRefinementTarget(name, "not a class that derives from `Spec`", span=span)
        )
    module = context.loaded.source_of(named.__module__)
    if module is None:
        what, instead = "defined outside of the spec's folder", "put its file beside this one"
        raise LoweringError(InvalidRefinementTarget(named.__name__, what, instead, span=span))
    return named, module


def lower_refinement_mapping(
    method: Method, mark: Mark, named: type[Spec], abstract: Typed, context: LoweringContext
) -> Refinement:
    """Give the mapping to the states of `abstract`, the typed spec `named`.

    Raises: `LoweringError` when the method does not take `self` and such a state, or gives
    something.
    """
    if any("." in each.name for each in abstract.fields):
        instead = "refine a spec whose fields are all its own"
        span = decorator_span(method)
        raise LoweringError(
            InvalidRefinementTarget(named.__name__, "made of components", instead, span=span)
        )
    scope = scope_of(method, context, FunctionKind.CLAIM)
    fields = {each.name: each.type for each in abstract.fields}
    scope.mapped = RefinementTarget(_parameter(method, named, context), named.__name__, fields)
    function = functions.lower_function(method.definition, (), None, scope)
    _check_all_set(method, scope.mapped, scope)
    return Refinement(function, abstract, scope.mapped.name, mark.compares_fairness)


def _parameter(method: Method, named: type[Spec], context: LoweringContext) -> str:
    annotations = annotations_of(method.function, context)
    parameters = method.definition.args.args[1:]
    fits = len(parameters) == 1 and annotations.get(parameters[0].arg) is named
    if not fits or annotations.get("return", ...) is not None:
        problem = f"`{method.name}` must take `self` and a state of `{named.__name__}`"
        written = f"def {method.name}(self, abstract: {named.__name__}) -> None:"
        raise LoweringError(WrongSignature(problem, f"write `{written}`", span=method.span))
    return parameters[0].arg


def _check_all_set(method: Method, mapped: RefinementTarget, scope: Scope) -> None:
    unset = [each for each in mapped.fields if mapped.local(each) not in scope.assigned]
    if unset and not _has_diagnostic(method, scope.context):
        names = ", ".join(f"`{mapped.local(each)}`" for each in unset)
        scope.report(AbstractFieldsUnset(method.name, names, mapped.spec, span=method.span))


def _has_diagnostic(method: Method, context: LoweringContext) -> bool:
    """Tell whether a statement of the mapping is wrong: it may be the one that sets a field."""
    first, last = method.definition.lineno, method.definition.end_lineno or 0
    path = method.span.path
    spans = [each.span for each in context.findings]
    return any(span.path == path and first <= span.line <= last for span in spans)


def as_claim(refinement: Refinement) -> Claim:
    """Give the mapping as the claim whose rules it keeps; at its end, what it has set is read."""
    function = refinement.function
    reads: list[Stmt] = []
    for each in refinement.abstract.fields:
        name = f"{refinement.mapped}.{each.name}"
        read = Local(name, each.type, span=function.span)
        reads.append(Assign(LocalPlace(f"{name} at the end", each.type), read, span=function.span))
    body = replace(function, body=(*function.body, *reads))
    return Claim(ClaimKind.INVARIANT, body, over_steps=False)
