"""Generate the `TypeOK`, `Init`, action and `Next` definitions."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.export.tla.actions import action, init_body
from modelcheck.export.tla.definitions import Definition, define
from modelcheck.export.tla.encoding import overlapping_alternatives
from modelcheck.export.tla.expressions.temporal import for_some_step
from modelcheck.export.tla.syntax.terms import Term, applied, junction
from modelcheck.export.tla.type_invariant import type_constraints
from modelcheck.export.tla.value_encoding import unsupported_error
from modelcheck.ir.expr import IsInstance, Local
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import UnionType, show_type
from modelcheck.source.diagnostic import SpecError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.export.tla.definitions import ExportContext
    from modelcheck.export.tla.scope import Scope
    from modelcheck.ir.stmt import Parameter


def type_ok(context: ExportContext) -> Definition:
    """Return the type invariant `TypeOK`."""
    terms: list[Term] = []
    for each in context.module.fields:
        if overlapping := overlapping_alternatives(each.type):
            what = f"the difference between {' and '.join(map(show_type, overlapping))}"
            raise SpecError(unsupported_error(what, each.span, "use one field for each of them"))
        variable = Term(context.name(each.name))
        terms += type_constraints(
            variable, each.type, context.scope.levels[each.name], context.scope
        )
    return define("TypeOK", junction("/\\", terms, always=True))


def init(context: ExportContext) -> Definition:
    body = init_body(context.normal.init, context.scope)
    return define("Init", body, context.module.init.doc)


def actions(context: ExportContext) -> Iterator[Definition]:
    fields = [each.name for each in context.module.fields]
    for declaration, step in zip(context.module.actions, context.normal.actions, strict=True):
        scope = context.within(step.parameters)
        type_guards = [guard for each in step.parameters for guard in _type_guard(each, scope)]
        body, names = action(step, fields, scope, type_guards), context.arguments(step.parameters)
        yield define(
            context.name(declaration.name),
            body,
            declaration.function.doc,
            declaration.function.span,
            names,
        )


def _type_guard(parameter: Parameter, scope: Scope) -> Iterator[Term]:
    """Yield a type test for a parameter whose domain also holds other union members."""
    if parameter.domain is not None:
        item_type = element_type(parameter.domain.type)
        if isinstance(item_type, UnionType):
            yield scope(IsInstance(Local(parameter.name, item_type), (parameter.type,)))


def next_relation(context: ExportContext) -> Definition:
    """Return `Next`, the disjunction of all actions."""
    terms: list[Term] = []
    for declaration, step in zip(context.module.actions, context.normal.actions, strict=True):
        body = applied(context.name(declaration.name), *context.arguments(step.parameters))
        terms.append(for_some_step(step.parameters, context.within(step.parameters), body))
    return define("Next", junction("\\/", terms, always=True))
