"""Infer what steps read, and the types of fields, for a spec that has no IR.

Only what the method itself always evaluates counts: no branch, loop body or helper.
"""

from __future__ import annotations

import ast
from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.ir.module import OPAQUE, Module, Typed
from modelcheck.ir.types import BagType, ListType, MapType, SetType, Type
from modelcheck.ir.values import Atom, BagValue, MapValue, Value
from modelcheck.report.diagrams.locations import ABSENT, Absent, Location, Member, Selector
from modelcheck.report.explanations.source_text import method_definition

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from modelcheck.ir.stmt import Function
    from modelcheck.semantics.trace import Step, Trace
    from modelcheck.source.span import SourceFile


def source_reads(module: Module, sources: Mapping[str, SourceFile], step: Step) -> list[Location]:
    """Return the locations that a completed step reads before it may have changed them."""
    if step.action is None or step.state is None:
        return []
    method = method_definition(module.action(step.action).function, sources)
    if (
        method is None
        or not method.args.args
        or "." in step.action
        or module.acting_instance(step.action)
    ):
        return []
    fields = set(module.field_names())
    reader = _Reader(method.args.args[0].arg, fields, dict(step.arguments))
    for node in ast.walk(method):
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            reader.arguments.pop(node.id, None)
    locations: list[Location] = []
    for statement in method.body:
        match statement:
            case ast.Expr(ast.Constant()):
                pass
            case ast.Expr(ast.Call(ast.Name("require"), [test, *_])):
                for conjunct in _conjuncts(test):
                    locations += reader.reads(conjunct)
            case ast.Assign([target], value) | ast.AugAssign(target, _, value):
                updated = [target] if isinstance(statement, ast.AugAssign) else []
                locations += (x for operand in (*updated, value) for x in reader.reads(operand))
                written = reader.location(target)
                if any(isinstance(part, ast.Call) for part in ast.walk(statement)):
                    break  # It may change anything.
                if written is not None:
                    fields.remove(written.field)
                elif not isinstance(target, ast.Name):
                    break
            case ast.If(test):
                locations += reader.reads(test)
                break
            case _:
                break
    return locations


def accessible_fields(
    module: Module, sources: Mapping[str, SourceFile], function: Function
) -> set[str]:
    """Return the fields that a method may read: all, unless it uses `self` only to name fields."""
    fields, method = set(module.field_names()), method_definition(function, sources)
    if method is None or method.name != function.name or len(method.decorator_list) != 1:
        return fields
    nodes = [*ast.walk(method)]
    attributes = {node.value: node.attr for node in nodes if isinstance(node, ast.Attribute)}
    uses = (node for node in nodes if isinstance(node, ast.Name) and node.id in {"self", "super"})
    named = {attributes.get(use, "") for use in uses}
    return named if named and named <= fields else fields


def _conjuncts(test: ast.expr) -> list[ast.expr]:
    return test.values if isinstance(test, ast.BoolOp) and isinstance(test.op, ast.And) else [test]


class _Reader:
    """Resolves expressions to locations, given the arguments of a step."""

    def __init__(self, receiver: str, fields: set[str], arguments: dict[str, Value]) -> None:
        self._receiver, self._fields, self.arguments = receiver, fields, arguments

    def reads(self, node: ast.expr) -> Iterator[Location]:
        """Yield the locations that evaluating `node` always reads."""
        location = self.location(node)
        if location is not None:
            yield location
            return
        match node:
            case ast.Compare(left, [ast.In() | ast.NotIn()], [right]) if (
                base := self.location(right)
            ) and not isinstance(element := self._value(left), Absent):
                yield Location(base.field, base.path, Member(element))
            case ast.BinOp(left, _, right) | ast.Compare(left, _, [right, *_]):
                yield from (*self.reads(left), *self.reads(right))
            case ast.UnaryOp(_, first) | ast.BoolOp(_, [first, *_]) | ast.IfExp(first):
                yield from self.reads(first)
            case ast.Call(ast.Name(), arguments):
                yield from (x for argument in arguments for x in self.reads(argument))
            case _:
                pass

    def location(self, node: ast.expr) -> Location | None:
        """Return the location that `node` names, if its keys are arguments or constants."""
        match node:
            case ast.Attribute(ast.Name(name), field) if name == self._receiver:
                return Location(field) if field in self._fields else None
            case ast.Attribute(operand, name) if base := self.location(operand):
                return Location(base.field, (*base.path, Selector(name)))
            case ast.Subscript(operand, index) if base := self.location(operand):
                key = self._value(index)
                return None if isinstance(key, Absent) else Location(base.field, (*base.path, key))
            case _:
                return None

    def _value(self, node: ast.expr) -> Value | Absent:
        match node:
            case ast.Name(name):
                return self.arguments.get(name, ABSENT)
            case ast.Constant(int() | str() as value):
                return value
            case _:
                return ABSENT


def with_observed_types(module: Typed, trace: Trace) -> Typed:
    """Return `module` with the shape that each field has in `trace`; a compiled one is kept."""
    if module.has_bodies:
        return module
    states = trace.states
    named = {declaration.type.name: declaration.type for declaration in module.named}
    fields = tuple(
        replace(field, type=_common_type([state[index] for state in states], named))
        for index, field in enumerate(module.fields)
    )
    return Typed(replace(module, fields=fields))


def _common_type(values: Sequence[Value], named: Mapping[str, Type]) -> Type:
    if len({type(value) for value in values}) != 1:
        return OPAQUE
    match values[0]:
        case Atom(name) if all(isinstance(x, Atom) and x.type_name == name for x in values):
            return named.get(name, OPAQUE)
        case MapValue():
            items = [
                item for value in values if isinstance(value, MapValue) for item in value.items
            ]
            keys, entries = [key for key, _ in items], [entry for _, entry in items]
            return MapType(_common_type(keys, named), _common_type(entries, named))
        case frozenset():
            members = [x for value in values if isinstance(value, frozenset) for x in value]
            return SetType(_common_type(members, named))
        case tuple():
            return ListType(OPAQUE)
        case BagValue():
            return BagType(OPAQUE)
        case _:
            return OPAQUE
