"""Recognise the plain classes that are mutable records: `__init__` assigns all their fields."""

from __future__ import annotations

import ast
from types import FunctionType
from typing import Final

from modelcheck.frontend.lowering.core.context import LoweringContext
from modelcheck.frontend.lowering.resolution.source_lookup import find_definition
from modelcheck.source.span import Span

SPECIAL_METHODS: Final = frozenset(
    {"__bool__", "__len__", "__contains__", "__getitem__", "__lt__", "__le__", "__gt__", "__ge__"}
)
"""The special methods of a class that compiled code calls."""

_HARMLESS_METHODS: Final = frozenset({"__init__", "__repr__", "__str__"})


def is_plain_class(cls: object, context: LoweringContext) -> bool:
    """Return whether `cls` is a user's class with an `__init__`, outside any hierarchy."""
    return (
        isinstance(cls, type)
        and type(cls) is type
        and cls.__bases__ == (object,)
        and not type.__subclasses__(cls)
        and "__dataclass_fields__" not in vars(cls)
        and isinstance(vars(cls).get("__init__"), FunctionType)
        and context.loaded.local_module(cls.__module__) is not None
    )


def unsupported_method(cls: type) -> str | None:
    """Return a special method of a plain class that compiled code would not call, if any."""
    special = (
        name
        for name, member in vars(cls).items()
        if name.startswith("__") and (callable(member) or isinstance(member, classmethod))
    )
    allowed = SPECIAL_METHODS | _HARMLESS_METHODS | {"__annotate_func__", "__annotate__"}
    return next((each for each in special if each not in allowed), None)


def assigned_fields(cls: type, context: LoweringContext, span: Span) -> dict[str, ast.expr | None]:
    """Return the attributes that `__init__` assigns, in order, with their annotations.

    Raises: `LoweringError` if its source is missing.
    """
    _, definition = find_definition(vars(cls)["__init__"], context, span, cls.__name__)
    own = next((each.arg for each in (*definition.args.posonlyargs, *definition.args.args)), "")
    nodes = list(ast.walk(definition))
    annotations = {
        each.target: each.annotation for each in nodes if isinstance(each, ast.AnnAssign)
    }
    stores = [
        each
        for each in nodes
        if isinstance(each, ast.Attribute)
        and isinstance(each.ctx, ast.Store)
        and getattr(each.value, "id", None) == own
    ]
    fields: dict[str, ast.expr | None] = {}
    for each in sorted(stores, key=lambda store: (store.lineno, store.col_offset)):
        fields[each.attr] = fields.get(each.attr) or annotations.get(each)
    return fields
