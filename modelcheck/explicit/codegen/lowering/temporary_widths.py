"""Choose the types of temporaries from the results of range analysis."""

from __future__ import annotations

from modelcheck.explicit.codegen.lowering.context import Scope
from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations.accessors import string_types
from modelcheck.ir.type_relations.joins import interval_join
from modelcheck.ir.types import (
    Type,
)
from modelcheck.passes.range_analysis import infer_bounds


def inferred_type(expr: Expr, scope: Scope) -> Type:
    """Return a type that contains every value of `expr`, according to range analysis."""
    return infer_bounds(expr, scope.types())


def storage_type(expr: Expr, scope: Scope) -> Type:
    """Return the type of a new collection: its static type if bounded, else the inferred one."""
    is_tight = is_bounded(expr.type) and all(each.is_literal for each in string_types(expr.type))
    return expr.type if is_tight else inferred_type(expr, scope)


def join_types(types: list[Type]) -> Type:
    """Return a type that contains the values of all `types`."""
    joined, *others = types
    for other in others:
        joined = interval_join(joined, other)
    return joined
