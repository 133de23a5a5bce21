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


def type_ok(source: ExportContext) -> Definition:
    """Give what every value of a variable is like."""
    rows: list[Term] = []
    for each in source.module.fields:
        if overlapping := overlapping_alternatives(each.type):
            what = f"the difference between {' and '.join(map(show_type, overlapping))}"
            raise SpecError(unsupported_error(what, each.span, "use one field for each of them"))
        variable = Term(source.name(each.name))
        rows += type_constraints(variable, each.type, source.scope.levels[each.name], source.scope)
    return define("TypeOK", junction("/\\", rows, always=True))


def init(source: ExportContext) -> Definition:
    """Give the initial states."""
    body = init_body(source.normal.init, source.scope)
    return define("Init", body, source.module.init.doc)


def actions(source: ExportContext) -> Iterator[Definition]:
    """Give the actions."""
    fields = [each.name for each in source.module.fields]
    for one, step in zip(source.module.actions, source.normal.actions, strict=True):
        scope = source.within(step.parameters)
        kinds = [kind for each in step.parameters for kind in _type_guard(each, scope)]
        body, names = action(step, fields, scope, kinds), source.arguments(step.parameters)
        yield define(source.name(one.name), body, one.function.doc, one.function.span, names)


def _type_guard(parameter: Parameter, scope: Scope) -> Iterator[Term]:
    """Give the condition that a parameter is of its type, where its container has others."""
    if parameter.domain is not None:
        held = element_type(parameter.domain.type)
        if isinstance(held, UnionType):
            yield scope(IsInstance(Local(parameter.name, held), (parameter.type,)))


def next_relation(source: ExportContext) -> Definition:
    """Give what may happen in a state."""
    rows: list[Term] = []
    for one, step in zip(source.module.actions, source.normal.actions, strict=True):
        body = applied(source.name(one.name), *source.arguments(step.parameters))
        rows.append(for_some_step(step.parameters, source.within(step.parameters), body))
    return define("Next", junction("\\/", rows, always=True))
