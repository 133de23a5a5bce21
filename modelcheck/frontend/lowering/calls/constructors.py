"""Lower the construction of a plain class, as a function whose locals are the new fields.

def __init__(self, name):       ->    def Replica(name):
    self.name = name                      return <Replica>(name=name, adds=set())
    self.adds = set()
"""

from __future__ import annotations

import ast
from copy import deepcopy

from modelcheck.frontend.errors.typing import UnsupportedType
from modelcheck.frontend.lowering.calls.helper_calls import Helper, lower_helper_call
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.records import RecordDisplay
from modelcheck.frontend.lowering.resolution.source_lookup import (
    find_definition,
    with_plain_parameters,
)
from modelcheck.frontend.lowering.resolution.type_analysis import analyse_record_class
from modelcheck.ir.expr import Expr


def lower_plain_constructor(cls: type, node: ast.Call, scope: Scope) -> Expr:
    """Lower a call of a plain class.

    Raises: `LoweringError` if `__init__` returns early, or uses `self` other than for its fields.
    """
    span = scope.span(node)
    fields = [name for name, _ in analyse_record_class(cls, scope.context, span).fields]
    function = vars(cls)["__init__"]
    unit, original = find_definition(function, scope.context, span, cls.__name__)
    definition = deepcopy(with_plain_parameters(original))
    own = definition.args.args.pop(0).arg
    definition = _FieldsAsLocals(own, fields).visit(definition)
    for each in ast.walk(definition):
        if isinstance(each, ast.Return) or (isinstance(each, ast.Name) and each.id == own):
            hint = f"in `__init__`, use `{own}` only to assign and read fields, and do not `return`"
            raise LoweringError(UnsupportedType(cls.__name__, hint, span=unit.span(each)))
    values = {name: _take_value(f"{own}.{name}", definition) for name in fields}
    display = RecordDisplay(
        ast.Constant(cls.__name__), [], [ast.keyword(*each) for each in values.items()]
    )
    definition.body.append(ast.copy_location(ast.Return(display), original.body[-1]))
    definition.name, definition.returns = f"new_{cls.__name__}", None
    helper = Helper(
        function, None, scope.instance, definition=ast.fix_missing_locations(definition)
    )
    return lower_helper_call(helper, node, scope)


def _take_value(local: str, definition: ast.FunctionDef) -> ast.expr:
    """Return a field's final value, removing its only assignment if that can move to the end.

    In the record, a value such as `[]` or `None` takes its type from the field.
    """
    names = [each for each in ast.walk(definition) if isinstance(each, ast.Name)]
    assigned = {each.id for each in names if not isinstance(each.ctx, ast.Load)}
    is_straight = all(map(_is_field_assignment, definition.body[1:]))
    for statement in definition.body if sum(each.id == local for each in names) == 1 else ():
        match statement:
            case ast.Assign(targets=[ast.Name(id=name)], value=value) if name == local:
                is_copy = isinstance(value, ast.Name) and value.id not in assigned
                if _is_constant(value) or (is_copy and is_straight):
                    definition.body.remove(statement)
                    return value
            case _:
                pass
    return ast.Name(local, ast.Load())


def _is_field_assignment(statement: ast.stmt) -> bool:
    return isinstance(statement, ast.Assign) and "." in getattr(statement.targets[0], "id", "")


def _is_constant(value: ast.expr) -> bool:
    empty = {"[]", "{}", "()", "set()", "list()", "dict()", "deque()", "Counter()", "frozenset()"}
    return isinstance(value, ast.Constant) or ast.unparse(value) in empty


class _FieldsAsLocals(ast.NodeTransformer):
    """Replaces each `self.field` by a local of that name, which no source can mention."""

    def __init__(self, own: str, fields: list[str]) -> None:
        self.own = own
        self.fields = fields

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        if getattr(node.value, "id", None) == self.own and node.attr in self.fields:
            return ast.copy_location(ast.Name(f"{self.own}.{node.attr}", node.ctx), node)
        return self.generic_visit(node)

    def visit_AnnAssign(self, node: ast.AnnAssign) -> ast.AST:
        if isinstance(node.target, ast.Attribute) and node.value is not None:
            return self.visit(ast.copy_location(ast.Assign([node.target], node.value), node))
        return self.generic_visit(node)
