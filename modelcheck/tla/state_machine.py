"""Generate the `TypeOK`, `Init`, action and `Next` definitions."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final

from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import cardinality, is_bounded
from modelcheck.ir.expr import IsInstance, Local, Not, Possible
from modelcheck.ir.type_relations import element_type, find_types
from modelcheck.ir.types import Type
from modelcheck.source.diagnostic import SpecError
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
from modelcheck.tla.total_maps import field_key
from modelcheck.tla.union_representation import overlapping_alternatives
from modelcheck.tla.value_encoding import unsupported_error

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.ir.stmt import Parameter
    from modelcheck.tla.definitions import ExportContext
    from modelcheck.tla.scope import TlaScope


TIMEOUT_KEY: Final = ".Timeout"
"""The key of the name of the guard that all timeouts share; no method can have it."""

_MAX_UNION_SIZE: Final = 256
"""The most values of a nested collection that `TypeOK` lets TLC enumerate."""


def type_ok_definition(context: ExportContext) -> Definition:
    """Return the type invariant `TypeOK`."""
    terms: list[Term] = []
    for field in context.module.fields:
        if overlapping := overlapping_alternatives(field.type):
            what = f"the difference between {' and '.join(map(ty.show_type, overlapping))}"
            raise unsupported_error(field.span, what, "use one field for each of them")
        variable = Term(context.name(field.name))
        terms += _type_constraints(
            variable, field.type, context.scope.total_depths[field_key(field.name)], context.scope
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
    match type_:
        case ty.MapType(key, item):
            if _is_simple_type_set(type_, total_depth):
                return [compare(value, r"\in", _total_type_set(type_, total_depth, scope))]
            if total_depth:
                keys = values.type_set(key)
                has_keys = compare(domain_of(value), "=", keys)
            else:
                keys = domain_of(value)
                has_keys = _member_constraint(keys, key, scope)
            name, scope = _key_variable_name(key, scope)
            entry = apply_function(value, Term(name))
            inner = _type_constraints(entry, item, max(total_depth - 1, 0), scope)
            return [has_keys, quantify(r"\A", name, keys, junction("/\\", inner))]
        case ty.SetType(element):
            return [_member_constraint(value, element, scope)]
        case ty.ListType(element, max_length):
            if _has_large_union(element):  # A sequence is a function on integers.
                conjuncts = _type_constraints(value, ty.MapType(ty.INT, element), 0, scope)
            else:
                sequences = apply_operator("Seq", values.type_set(element))
                conjuncts = [compare(value, r"\in", sequences)]
            if max_length is not None:
                conjuncts.append(compare(apply_operator("Len", value), "<=", Term(str(max_length))))
            return conjuncts
        case ty.BagType():
            domain = domain_of(value)
            conjuncts = [_member_constraint(domain, type_.element, scope)]
            if type_.max_count is not None:
                name, _ = _key_variable_name(type_.element, scope)
                limit = compare(apply_function(value, Term(name)), "<=", Term(str(type_.max_count)))
                conjuncts.append(quantify(r"\A", name, domain, limit))
            return conjuncts
        case ty.RecordType(fields=fields) if _has_large_union(type_):
            return [
                constraint
                for name, item in fields
                for constraint in _type_constraints(values.attribute(value, name), item, 0, scope)
            ]
        case ty.UnionType() if _has_large_union(type_):
            # TLC has no test that tells, say, a number from a dict; the set is still valid TLA+.
            with suppress(SpecError):
                return [_union_constraint(value, type_, scope)]
        case _:
            pass
    return [compare(value, r"\in", values.type_set(type_))]


def _member_constraint(members: Term, element: Type, scope: TlaScope) -> Term:
    """Return the condition that all of the set `members` have the type `element`."""
    if not _has_large_union(element):
        return compare(members, r"\subseteq", scope.values.type_set(element))
    name, scope = scope.fresh_name("e")
    inner = junction("/\\", _type_constraints(Term(name), element, 0, scope))
    return quantify(r"\A", name, members, inner)


def _union_constraint(value: Term, type_: ty.UnionType, scope: TlaScope) -> Term:
    """Return the condition that `value` has one of the alternatives.  Raises: `SpecError`."""
    local = Local(".value", type_)
    scope = scope.with_term(local.name, value)
    alternatives: list[Term] = []
    for option in type_.options:
        conjuncts = [scope(IsInstance(local, (option,)))]
        if option != ty.NONE:
            conjuncts += _type_constraints(value, option, 0, scope)
        alternatives.append(junction("/\\", conjuncts))
    return junction("\\/", alternatives)


def has_untestable_union(type_: Type, scope: TlaScope) -> bool:
    """Check whether `TypeOK` leaves TLC a large or infinite `UNION` to enumerate."""
    try:
        for union in filter(_has_large_union, find_types(ty.UnionType, type_)):
            _union_constraint(Term("value"), union, scope)
    except SpecError:
        return True
    return False


def _has_large_union(type_: Type) -> bool:
    """Return whether the set of a type's values has a large or infinite `UNION`.

    TLC enumerates a `UNION` to test membership, so `TypeOK` takes such a value apart instead.
    """
    match type_:
        case ty.SetType(element) | ty.ListType(element, None):
            return _has_large_union(element)
        case ty.MapType() | ty.BagType() | ty.ListType():
            return cardinality(type_) > _MAX_UNION_SIZE
        case ty.RecordType(fields=fields):
            return any(_has_large_union(item) for _, item in fields)
        case ty.UnionType(options):
            return any(map(_has_large_union, options))
        case _:
            return False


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
            return not _has_large_union(type_)


def _key_variable_name(key: Type, scope: TlaScope) -> tuple[str, TlaScope]:
    """Return a bound variable named after the initial of `key`, and the scope that has it."""
    first = getattr(key, "name", "k")[:1].lower()
    return scope.fresh_name(first if first.isalpha() else "k")
