"""The constants that the spec's file declares, and other values that have names."""

from __future__ import annotations

import ast
from collections.abc import Iterable

from modelcheck.frontend.lowering.constants import to_ir_constant
from modelcheck.frontend.lowering.context import LoweringContext
from modelcheck.ir.module import NamedConstant
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value


def declared_constants(context: LoweringContext) -> tuple[NamedConstant, ...]:
    """Give the constants of the spec's file, in the order of the source."""
    parameters = {each.name: each for each in context.loaded.parameters if each.of != "sort"}
    found: list[NamedConstant] = []
    for statement in context.loaded.tree.body:
        match statement:
            case ast.AnnAssign(target=ast.Name(id=name), annotation=annotation):
                if "Final" not in ast.unparse(annotation):
                    continue
                span = context.loaded.source.span(statement.target)
                value = to_ir_constant(context.loaded.namespace.get(name), context, span)
                if value is not None:
                    found.append(NamedConstant(name, value[0], name in parameters, span=span))
            case _:
                pass
    return tuple(found)


def named_constants(
    named: Iterable[tuple[str, object]], context: LoweringContext
) -> tuple[tuple[str, Value], ...]:
    """Give those of the `named` things that are values of the language."""
    found = ((name, _value(thing, context)) for name, thing in named)
    return tuple((name, value[0]) for name, value in found if value is not None)


def _value(thing: object, context: LoweringContext) -> tuple[Value, Type] | None:
    return to_ir_constant(thing, context, context.loaded.source.span(context.loaded.tree.body[0]))
