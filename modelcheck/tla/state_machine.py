"""Generate the `TypeOK`, `Init`, action and `Next` definitions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import SATURATION_LIMIT, cardinality, is_bounded
from modelcheck.ir.expr import IsInstance, Local, Not, Possible
from modelcheck.ir.type_relations import element_type, item_types
from modelcheck.ir.types import Type
from modelcheck.ir.values import is_tuple
from modelcheck.tla.actions import translate_action, translate_init
from modelcheck.tla.definitions import Definition, define_operator
from modelcheck.tla.expressions.temporal import exists_action_parameters
from modelcheck.tla.syntax import (
    Term,
    apply_function,
    apply_operator,
    compare,
    domain_of,
    function_set,
    junction,
    quantify,
)
from modelcheck.tla.union_representation import overlapping_alternatives
from modelcheck.tla.value_encoding import unsupported_error

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.stmt import Parameter
    from modelcheck.tla.definitions import ExportContext
    from modelcheck.tla.scope import TlaScope


TIMEOUT_KEY: Final = ".Timeout"
"""The key of the name of the guard that all timeouts share; no method can have it."""


def type_ok_definition(context: ExportContext) -> Definition:
    """Return the type invariant `TypeOK`."""
    terms: list[Term] = []
    for field in context.module.fields:
        if overlapping := overlapping_alternatives(field.type):
            what = f"the difference between {' and '.join(map(ty.show_type, overlapping))}"
            raise unsupported_error(field.span, what, "use one field for each of them")
        variable = Term(context.name(field.name))
        terms += _type_constraints(
            variable, field.type, context.scope.total_depths[field.name], context.scope
        )
    return define_operator("TypeOK", junction("/\\", terms, always=True))


def init_definition(context: ExportContext) -> Definition:
    body = translate_init(context.normal.init, context.scope)
    return define_operator("Init", body, context.module.init.doc)


def action_definitions(context: ExportContext) -> Iterator[Definition]:
    fields = [field.name for field in context.module.fields]
    if context.module.timeouts():
        yield _timeout_definition(context)
    for declaration, step in zip(context.module.actions, context.normal.actions, strict=True):
        scope = context.scope_with(step.parameters)
        guards = [apply_operator(context.name(TIMEOUT_KEY))] if declaration.timeout else []
        guards += [
            guard for parameter in step.parameters for guard in _type_guard(parameter, scope)
        ]
        body, function = translate_action(step, fields, scope, guards), declaration.function
        for parameter in step.parameters:
            if members := context.fair_ranges.get((step.name, parameter.name)):
                test = compare(scope.names[parameter.name], r"\in", members)
                why = Term('"Fairness omits this argument: export again with these constants"')
                body = junction("/\\", [body, apply_operator("Assert", test, why)], always=True)
        name, parameters = context.name(declaration.name), context.parameter_terms(step.parameters)
        yield define_operator(name, body, function.doc, function.span, parameters)


def _timeout_definition(context: ExportContext) -> Definition:
    ordinary = (action for action in context.module.actions if action.is_ordinary)
    disabled = [context.scope(Not(Possible(action.name, ()))) for action in ordinary]
    body = junction("/\\", disabled, always=True) if disabled else Term("TRUE")
    doc = "No action but a fault or a timeout can change the state."
    return define_operator(context.name(TIMEOUT_KEY), body, doc)


def _type_guard(parameter: Parameter, scope: TlaScope) -> Iterator[Term]:
    """Yield a type test for a parameter whose domain also holds other classes or integers."""
    if parameter.domain is not None:
        item_type = element_type(parameter.domain.type)
        if isinstance(item_type, ty.UnionType):
            yield scope(IsInstance(Local(parameter.name, item_type), (parameter.type,)))
        if isinstance(own := parameter.type, ty.IntType) and not is_bounded(own):
            for relation, bound in ((">=", own.low), ("<=", own.high)):
                if bound is not None:
                    yield compare(scope.names[parameter.name], relation, Term(str(bound)))


def next_relation(context: ExportContext) -> Definition:
    """Return `Next`, the disjunction of all actions."""
    terms: list[Term] = []
    for declaration, step in zip(context.module.actions, context.normal.actions, strict=True):
        parameters, scope = step.parameters, context.scope_with(step.parameters)
        body = apply_operator(context.name(declaration.name), *context.parameter_terms(parameters))
        terms.append(exists_action_parameters(parameters, scope, body))
    return define_operator("Next", junction("\\/", terms, always=True))


def _type_constraints(value: Term, type_: Type, total_depth: int, scope: TlaScope) -> list[Term]:
    """Return the conjuncts that `value` has `type_`, with `total_depth` levels of total dicts."""
    values = scope.values
    if isinstance(type_, ty.MapType):
        keys = values.type_set(type_.key)
        if total_depth and _is_simple_type_set(type_.value, total_depth - 1):
            return [compare(value, r"\in", _total_type_set(type_, total_depth, scope))]
        domain = domain_of(value)
        name, scope = _key_variable_name(type_.key, scope)
        entry = apply_function(value, Term(name))
        inner = _type_constraints(entry, type_.value, max(total_depth - 1, 0), scope)
        return [
            compare(domain, "=" if total_depth else r"\subseteq", keys),
            quantify(r"\A", name, keys if total_depth else domain, junction("/\\", inner)),
        ]
    if _has_infinite_map(type_):
        return _constraints_by_part(value, type_, scope)
    if isinstance(type_, ty.SetType):
        return [compare(value, r"\subseteq", values.type_set(type_.element))]
    if isinstance(type_, ty.ListType):
        elements = apply_operator("Seq", values.type_set(type_.element))
        conjuncts = [compare(value, r"\in", elements)]
        if type_.max_length is not None:
            limit = Term(str(type_.max_length))
            conjuncts.append(compare(apply_operator("Len", value), "<=", limit))
        return conjuncts
    if isinstance(type_, ty.BagType):
        domain = domain_of(value)
        conjuncts = [compare(domain, r"\subseteq", values.type_set(type_.element))]
        if type_.max_count is not None:
            name, _ = _key_variable_name(type_.element, scope)
            limit = compare(apply_function(value, Term(name)), "<=", Term(str(type_.max_count)))
            conjuncts.append(quantify(r"\A", name, domain, limit))
        return conjuncts
    return [compare(value, r"\in", values.type_set(type_))]


def _has_infinite_map(type_: Type) -> bool:
    """Return whether a set or tuple holds a map whose `UNION` of values TLC cannot enumerate."""
    match type_:
        case ty.MapType(_, value):
            return cardinality(value) == SATURATION_LIMIT
        case ty.SetType(element):
            return _has_infinite_map(element)
        case ty.RecordType(name, fields) if is_tuple(name):
            return any(_has_infinite_map(item) for _, item in fields)
        case _:
            return False


def _constraints_by_part(value: Term, type_: Type, scope: TlaScope) -> list[Term]:
    """Return the constraints on each member of a set, or on each item of a tuple."""
    if isinstance(type_, ty.SetType):
        name, scope = scope.fresh_name("e")
        inner = junction("/\\", _type_constraints(Term(name), type_.element, 0, scope))
        return [quantify(r"\A", name, value, inner)]
    return [
        constraint
        for index, item in enumerate(item_types(type_) or (), start=1)
        for constraint in _type_constraints(apply_function(value, Term(str(index))), item, 0, scope)
    ]


def _total_type_set(type_: Type, total_depth: int, scope: TlaScope) -> Term:
    """Return the set of all values of a type, with `total_depth` levels of total dicts."""
    if isinstance(type_, ty.MapType) and total_depth:
        inner = _total_type_set(type_.value, total_depth - 1, scope)
        return function_set(scope.values.type_set(type_.key), inner)
    return scope.values.type_set(type_)


def _is_simple_type_set(type_: Type, total_depth: int) -> bool:
    """Return whether the type's set of values has a concise TLA+ expression."""
    match type_:
        case ty.MapType(_, value):
            return total_depth > 0 and _is_simple_type_set(value, total_depth - 1)
        case ty.ListType() | ty.BagType():
            return False
        case ty.UnionType(options):
            return all(_is_simple_type_set(option, 0) for option in options)
        case _:
            return True


def _key_variable_name(key: Type, scope: TlaScope) -> tuple[str, TlaScope]:
    """Return a bound variable named after the initial of `key`, and the scope that has it."""
    first = getattr(key, "name", "k")[:1].lower()
    return scope.fresh_name(first if first.isalpha() else "k")
