"""Lower `copy.copy` and `copy.deepcopy` to conversions, comprehensions and constructors."""

from __future__ import annotations

import ast
from typing import Final

from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import (
    match_arguments,
    signature_error,
)
from modelcheck.frontend.lowering.core.builders import bind
from modelcheck.frontend.lowering.core.effects import is_mutable_inside
from modelcheck.frontend.lowering.core.library_methods import DEEP_COPY
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.ir.expr import (
    Attribute,
    Call,
    Convert,
    Expr,
    Keys,
    ListComprehension,
    Local,
    Lookup,
    MakeRecord,
    MapComprehension,
)
from modelcheck.ir.stmt import Function, Parameter, Return
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.types import BagType, IterableType, ListType, MapType, RecordType, SetType

_COPY_HOOKS: Final = ("__copy__", "__deepcopy__", "__reduce", "__getstate__", "__setstate__")


def lower_copy(node: ast.Call, scope: Scope, *, is_deep: bool) -> Expr:
    """Lower a copy of a collection, a record or an immutable value.

    Raises: `LoweringError` (MC159) for other values, and if a class may customise copying.
    """
    usage = f"{ast.unparse(node.func)}(x), with a collection or a dataclass"
    (operand,), _ = match_arguments(node, scope, usage, min_args=1)
    value = dispatch.lower_expr(operand, scope)
    loaded = scope.context.loaded
    sources = (loaded.source, *(each.source for each in loaded.imported.values()))
    has_hooks = any(hook in each.text for each in sources for hook in _COPY_HOOKS)
    span, type_ = value.span, erase_bounds(value.type)
    original = Local("original", type_, span=span)
    copied = None if has_hooks else _copy(original, 0, is_deep=is_deep)
    if copied is None:
        raise signature_error(node, scope, usage)
    parameters = (Parameter(original.name, type_, span=span),)
    body = (Return(copied, span=span),)
    function = Function(DEEP_COPY if is_deep else "copy.copy", parameters, body, type_, span=span)
    return Call(function, (value,), False, type_, span=scope.span(node))


def _copy(value: Expr, depth: int, *, is_deep: bool) -> Expr | None:
    def part(item: Expr) -> Expr | None:
        return _copy(item, depth + 1, is_deep=True) if is_deep else item

    span, name = value.span, f"the copied item {depth}"
    match value.type:
        case type_ if not is_mutable_inside(type_):
            return value
        case ListType(element) as type_ if is_deep and is_mutable_inside(element):
            item, generator = bind(name, value)
            copied = part(item)
            return copied and ListComprehension(copied, (generator,), type_, span=span)
        case MapType(key_type, item_type) as type_ if is_deep and is_mutable_inside(item_type):
            keys = Keys(value, IterableType(key_type, ordered=False), span=span)
            key, generator = bind(name, keys)
            copied = part(Lookup(value, key, item_type, span=span))
            is_plain = type_ == MapType(key_type, item_type)
            if copied is None or not is_plain:
                return None
            return MapComprehension(key, copied, (generator,), type_, span=span)
        case SetType() | ListType() | MapType() | BagType() as type_:
            return Convert(value, type_, span=span)
        case RecordType(fields=fields, by_class=True) as type_:
            parts = [part(Attribute(value, each, item, span=span)) for each, item in fields]
            copies = tuple(each for each in parts if each is not None)
            return MakeRecord(copies, type_, span=span) if len(copies) == len(parts) else None
        case _:
            return None
