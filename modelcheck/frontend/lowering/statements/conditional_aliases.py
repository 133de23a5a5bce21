"""Tail duplication for a local that names one of two collections of different types.

queue = self.data if c else self.acks    ->    if c: queue = self.data; queue.pop()
queue.pop()                                    else: queue = self.acks; queue.pop()
"""

from __future__ import annotations

import ast
from copy import deepcopy

from modelcheck.frontend.errors.typing import NotNarrowed
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.types.type_error_messages import format_type
from modelcheck.ir.type_relations.accessors import is_partial_type
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import ListType, MapType, SetType, UnionType


def split_conditional_alias(node: ast.Assign, scope: Scope) -> None:
    """Duplicate the rest of the function's body for the next round, if `node` needs that.

    Raises: `LoweringError` if so, which ends this round.
    """
    match node:
        case ast.Assign(
            [ast.Name()], ast.IfExp(test, ast.Attribute() as first, ast.Attribute() as second)
        ) if scope.is_self(first.value) and scope.is_self(second.value):
            left, right = (scope.instance.fields.get(each.attr) for each in (first, second))
        case _:
            return
    collection, definition = ListType | SetType | MapType, scope.facts.definition
    if not (isinstance(left, collection) and isinstance(right, collection)):
        return
    joined = assignable_join(left, right)
    if definition is None or node not in definition.body:
        return
    if not isinstance(joined, UnionType) or is_partial_type(joined):
        return
    index = definition.body.index(node)
    then, otherwise = (
        deepcopy(
            [ast.copy_location(ast.Assign(node.targets, each), node), *definition.body[index + 1 :]]
        )
        for each in (first, second)
    )
    scope.facts.definition = result = deepcopy(definition)
    result.body[index:] = [ast.copy_location(ast.If(test, then, otherwise), node)]
    error = NotNarrowed(format_type(joined), "elements", span=scope.span(node))
    scope.context.inference.unsettled = error
    raise LoweringError(error)
