"""Lower `@init`, actions and claims, and infer the domains of their parameters."""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Iterator
from copy import deepcopy
from dataclasses import dataclass, replace
from functools import wraps
from operator import attrgetter
from types import CodeType
from typing import Final, cast

from modelcheck.frontend.errors.classes import (
    ReservedMethod,
    UnboundedParameter,
    UnknownActor,
    WrongSignature,
)
from modelcheck.frontend.errors.loading import InvalidDecoratorArguments
from modelcheck.frontend.errors.typing import UnsupportedParameter
from modelcheck.frontend.lowering.calls import functions
from modelcheck.frontend.lowering.core.context import LoweringContext, LoweringError
from modelcheck.frontend.lowering.core.effects import is_nondeterministic
from modelcheck.frontend.lowering.core.scope import FunctionKind, Scope
from modelcheck.frontend.lowering.core.type_error_messages import format_type, type_mismatch_error
from modelcheck.frontend.lowering.expressions.comprehensions import lower_iterable
from modelcheck.frontend.lowering.resolution.annotation_evaluation import evaluated_annotations
from modelcheck.frontend.lowering.resolution.class_members import Method
from modelcheck.frontend.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.frontend.lowering.resolution.source_lookup import (
    check_positional_parameters,
    decorator_argument_span,
    qualified_name,
)
from modelcheck.frontend.lowering.resolution.type_analysis import analyse_annotation
from modelcheck.frontend.syntax.canonical_iteration import canonicalise_iteration
from modelcheck.ir.bit_width import cardinality, is_bounded
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Action, Claim
from modelcheck.ir.stmt import Function
from modelcheck.ir.type_relations.accessors import try_element_type, union_members
from modelcheck.ir.types import (
    BOOL,
    NEVER,
    BoolType,
    EnumType,
    IntType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    StrType,
    Type,
)
from modelcheck.lang import require
from modelcheck.lang.marks import Mark
from modelcheck.passes.stuttering_specialisation import is_step_dependent

PyDomain = Callable[..., Iterable[object]]
"""Computes a record parameter's domain from the spec instance and the preceding arguments."""

_MAX_POWERSET_BASE: Final = 12
"""Maximum size of a set whose subsets are enumerated as the values of a parameter."""

_PARAMETERLESS_KINDS: Final = {ClaimKind.FINAL, ClaimKind.ASSUME, ClaimKind.CONSTRAINT}


@dataclass(frozen=True)
class LoweredAction:
    """An action, and the domains of its record parameters as Python callables."""

    action: Action
    domains: dict[tuple[str, str], PyDomain]


def create_method_scope(
    method: Method, context: LoweringContext, kind: FunctionKind, *, over_steps: bool = False
) -> Scope:
    """Create the scope for the body of a decorated method.

    Raises: `LoweringError` unless it takes `self` and plain parameters without defaults.
    """
    parameters = check_positional_parameters(method.definition, method.unit, is_method=True)
    if parameters.defaults:
        problem = f"`{method.name}` has a parameter with a default"
        hint = "leave the default out: every value of the parameter is tried"
        raise LoweringError(
            WrongSignature(problem, hint, span=method.unit.span(parameters.defaults[0]))
        )
    return Scope(
        context,
        method.instance,
        method.unit,
        kind,
        method.owner,
        parameters.args[0].arg,
        allows_old=over_steps,
        call_stack=(method.instance.qualified_name(qualified_name(method.function)),),
    )


def lower_init(method: Method, context: LoweringContext) -> Function:
    """Lower the `@init` method.

    Raises: `LoweringError` if it takes parameters.
    """
    scope = create_method_scope(method, context, FunctionKind.INIT)
    parameters = typed_parameters(method, context, None)
    if parameters:
        problem = f"`{method.name}` is marked @init and takes parameters"
        hint = "choose inside of it: `x = oneof(...)`"
        raise LoweringError(WrongSignature(problem, hint, span=method.span))
    return functions.lower_function(method.definition, (), None, scope)


def lower_action(method: Method, mark: Mark, context: LoweringContext) -> LoweredAction:
    """Lower an `@action` method.

    Raises: `LoweringError` if a parameter is unbounded.
    """
    scope = create_method_scope(method, context, FunctionKind.STEP)
    parameters = typed_parameters(method, context, None)
    guard_domains = _domains_from_guards(method, dict(parameters), scope)
    for name, type_ in parameters:
        if name not in guard_domains:
            check_enumerable(name, type_, method, allows_records=True)
    domains = {name: expr for name, (_, expr) in guard_domains.items()}
    function = functions.lower_function(method.definition, parameters, None, scope, domains)
    sorts = [name for name, type_ in parameters if isinstance(type_, SortType)]
    by = mark.by
    actor = by if by is not None and " " in by else None
    if by is not None and actor is None and not _is_parameter_path(by, dict(parameters)):
        decorators = method.definition.decorator_list
        span = decorator_argument_span(decorators, by, method.unit.source) or method.span
        context.report(UnknownActor(by, method.name, span=span))
    _check_fairness(mark.fair, method, context)
    qualified = replace(function, name=method.qualified_name)
    actor_parameter = None if actor else by or (sorts[0] if sorts else None)
    action = Action(qualified, mark.fair, actor_parameter, mark.fault, actor, mark.hears)
    return LoweredAction(action, _compile_domains(method, guard_domains))


def _is_parameter_path(path: str, parameters: dict[str, Type]) -> bool:
    """Return whether `path` is a parameter, or a field of all its union members: `m.node`."""
    parameter, *fields = path.split(".")
    types = [parameters.get(parameter)]
    for name in fields:
        types = [
            member.field_type(name) if isinstance(member, RecordType) else None
            for type_ in types
            for member in union_members(type_ or NEVER)
        ]
    return None not in types and all(name.isidentifier() for name in fields)


def _check_fairness(fair: object, method: Method, context: LoweringContext) -> None:
    """Report an invalid `fair` argument, since the user may not run a type checker."""
    if fair not in {None, "weak", "strong"}:
        span = decorator_argument_span(
            method.definition.decorator_list, str(fair), method.unit.source
        )
        problem = f"`fair` is `{fair}`, and an action is fair in no such way"
        hint = 'write `fair="weak"` or `fair="strong"`, or leave it out'
        context.report(InvalidDecoratorArguments(problem, hint, span=span or method.span))


def lower_claim(method: Method, kind: ClaimKind, context: LoweringContext) -> Claim:
    """Lower a claim.

    Raises: `LoweringError` if a parameter is not enumerable, or if the claim has the name of an
    implicit claim (MC165): results identify claims by name.
    """
    if method.qualified_name in IMPLICIT_CLAIMS:
        problem = "what results call something that every spec is asked"
        hint = "give the claim another name: `mc` tells claims by theirs"
        raise LoweringError(ReservedMethod(method.name, problem, hint, span=method.span))
    allows_old = kind in {ClaimKind.STEP_INVARIANT, ClaimKind.COVER, ClaimKind.CONSTRAINT}
    function_kind = (
        FunctionKind.STEP_CLAIM if kind is ClaimKind.STEP_INVARIANT else FunctionKind.CLAIM
    )
    scope = create_method_scope(method, context, function_kind, over_steps=allows_old)
    parameters = typed_parameters(method, context, bool)
    if parameters and kind in _PARAMETERLESS_KINDS:
        problem = f"`{method.name}` is marked @{kind.value} and takes parameters"
        hint = "quantify inside of it: `all(... for p in Process)`"
        raise LoweringError(WrongSignature(problem, hint, span=method.span))
    for name, type_ in parameters:
        check_enumerable(name, type_, method, allows_records=False)
    function = functions.lower_function(method.definition, parameters, BOOL, scope)
    over_steps = kind is ClaimKind.STEP_INVARIANT or is_step_dependent(function)
    lemma = method.mark is not None and method.mark.lemma
    within = method.mark is not None and method.mark.within
    return Claim(kind, replace(function, name=method.qualified_name), over_steps, lemma, within)


def typed_parameters(
    method: Method, context: LoweringContext, returns: type | None
) -> tuple[tuple[str, Type], ...]:
    """Return the typed parameters of a decorated method.

    Raises: `LoweringError` unless all are annotated and the return annotation is `returns`.
    """
    annotations = evaluated_annotations(method.function, context)
    if annotations.get("return", ...) is not returns:
        result = "None" if returns is None else returns.__name__
        problem = f"`{method.name}` must be annotated to return `{result}`"
        hint = f"write `def {method.name}(self, ...) -> {result}:`"
        raise LoweringError(WrongSignature(problem, hint, span=method.span, is_mistake=False))
    parameters: list[tuple[str, Type]] = []
    for parameter in method.definition.args.args[1:]:
        span = method.unit.span(parameter)
        if parameter.annotation is None:
            problem = f"the parameter `{parameter.arg}` of `{method.name}` has no type"
            hint = f"write `{parameter.arg}: Type`: its values are all that the type has"
            raise LoweringError(WrongSignature(problem, hint, span=span, is_mistake=False))
        annotation_span = method.unit.span(parameter.annotation)
        annotation, type_arguments = annotations[parameter.arg], method.instance.type_arguments
        type_ = analyse_annotation(
            annotation, context, annotation_span, bounded=True, variables=type_arguments
        )
        parameters.append((parameter.arg, type_))
    return tuple(parameters)


def check_enumerable(name: str, type_: Type, method: Method, *, allows_records: bool) -> None:
    """Check that a parameter's values can be enumerated.

    `allows_records` selects the diagnostic for a record: unbounded rather than unsupported.
    Raises: `LoweringError` if they cannot.
    """
    span = next(method.unit.span(each) for each in method.definition.args.args if each.arg == name)
    for member in union_members(type_):
        match member:
            case IntType() | StrType() if not is_bounded(member):
                raise LoweringError(UnboundedParameter(name, format_type(type_), span=span))
            case BoolType() | EnumType() | SortType() | IntType() | NoneType():
                pass
            case SetType(element, frozen=True) if _is_powerset_enumerable(element):
                pass
            case RecordType() if allows_records:
                raise LoweringError(UnboundedParameter(name, format_type(type_), span=span))
            case RecordType():
                hint = (
                    "only actions have records as parameters: in a claim, write "
                    f"`all(... for {name} in ... if ...)`, or `any(...)`"
                )
                raise LoweringError(UnsupportedParameter(name, format_type(type_), hint, span=span))
            case SetType(element=element, frozen=False) if _is_powerset_enumerable(element):
                hint = f"write `{name}: frozenset[{format_type(element)}]`: every subset is tried"
                raise LoweringError(UnsupportedParameter(name, format_type(type_), hint, span=span))
            case _:
                hint = (
                    "parameters are sorts, enums, `bool`, bounded integers, unions of these, "
                    f"sets of up to {_MAX_POWERSET_BASE} of them, and, in actions, records"
                )
                raise LoweringError(UnsupportedParameter(name, format_type(type_), hint, span=span))


def _is_powerset_enumerable(element: Type) -> bool:
    kinds = BoolType, EnumType, SortType, IntType, NoneType
    is_scalar = all(isinstance(each, kinds) for each in union_members(element))
    return is_scalar and cardinality(element) <= _MAX_POWERSET_BASE


def _domains_from_guards(
    method: Method, parameters: dict[str, Type], scope: Scope
) -> dict[str, tuple[ast.expr, Expr]]:
    """Infer the domains of record parameters from leading `require(m in ...)` guards."""
    with scope.nested_bindings({}):
        domains: dict[str, tuple[ast.expr, Expr]] = {}
        names = list(parameters)
        for member, container in _membership_guards(method.definition.body, scope):
            name = member.id
            if name not in parameters or name in domains:
                continue
            if not any(
                isinstance(member, RecordType) for member in union_members(parameters[name])
            ):
                continue
            earlier = {each: parameters[each] for each in names[: names.index(name)]}
            scope.locals = dict(earlier)
            scope.assigned = set(earlier)
            lowered = lower_iterable(container, scope)
            element = try_element_type(lowered.type) or NEVER
            if not set(union_members(parameters[name])) <= set(union_members(element)):
                span = scope.span(member)
                raise LoweringError(type_mismatch_error(element, parameters[name], span))
            # A choice made during the step cannot bound a parameter of the step.
            if not is_nondeterministic(lowered):
                domains[name] = (container, lowered)
        return domains


def _membership_guards(body: list[ast.stmt], scope: Scope) -> Iterator[tuple[ast.Name, ast.expr]]:
    """Yield the `name in container` conjuncts of a body's leading guards."""
    for statement in body:
        match statement:
            case ast.Expr(value=ast.Constant()):
                continue
            case ast.Expr(value=ast.Call(func=function, args=[condition])):
                if lookup_qualified(function, scope) is not require:
                    return
                tests = condition.values if isinstance(condition, ast.BoolOp) else [condition]
                if isinstance(condition, ast.BoolOp) and isinstance(condition.op, ast.Or):
                    return
                for test in tests:
                    match test:
                        case ast.Compare(
                            left=ast.Name() as member, ops=[ast.In()], comparators=[container]
                        ):
                            yield member, container
                        case _:
                            pass
            case _:
                return


def _compile_domains(
    method: Method, guard_domains: dict[str, tuple[ast.expr, Expr]]
) -> dict[tuple[str, str], PyDomain]:
    names = [each.arg for each in method.definition.args.args]
    domains: dict[tuple[str, str], PyDomain] = {}
    for name, (container, _) in guard_domains.items():
        earlier = [ast.arg(each) for each in names[: names.index(name)]]
        arguments = ast.arguments([], earlier, None, [], [], None, [])
        function = canonicalise_iteration(
            ast.Expression(ast.Lambda(arguments, deepcopy(container)))
        )
        code = compile(ast.fix_missing_locations(function), f"<domain of {name}>", "eval")
        domains[method.qualified_name, name] = _evaluate_domain_lambda(code, method)
    return domains


def _evaluate_domain_lambda(code: CodeType, method: Method) -> PyDomain:
    namespace = dict(method.unit.namespace)
    function = cast("PyDomain", eval(code, namespace))  # noqa: S307  # the user's own expression
    wiring = method.instance.wiring
    return function if wiring is None else _lift_to_spec_instance(wiring.path, function)


def _lift_to_spec_instance(path: str, function: PyDomain) -> PyDomain:
    """Adapt a domain function that takes a component to take the spec instance."""
    component = attrgetter(path)

    @wraps(function)
    def domain(instance: object, *arguments: object) -> Iterable[object]:
        return function(component(instance), *arguments)

    return domain
