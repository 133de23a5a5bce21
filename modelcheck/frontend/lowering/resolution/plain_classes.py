"""Recognise the plain classes that are mutable records: `__init__` assigns all their fields."""

from __future__ import annotations

import ast
import sys
from inspect import getattr_static, unwrap
from types import FunctionType, MemberDescriptorType, MethodDescriptorType, WrapperDescriptorType
from typing import Final

from modelcheck.frontend.errors.typing import UnsupportedType
from modelcheck.frontend.lowering.core.context import LoweringContext, LoweringError
from modelcheck.frontend.lowering.resolution.source_lookup import find_definition
from modelcheck.source.span import Span

SPECIAL_METHODS: Final = frozenset(
    {"__bool__", "__len__", "__contains__", "__getitem__", "__lt__", "__le__", "__gt__", "__ge__"}
)
"""The special methods of a class that compiled code calls."""

DISPLAY_METHODS: Final = ("__repr__", "__str__", "__format__")
"""Compiled code builds no text, so it displays no object whose class has its own."""


def is_standard_module(name: str) -> bool:
    """Return whether a module belongs to the standard library or to the language."""
    return name.partition(".")[0] in sys.stdlib_module_names or name.startswith("modelcheck.lang.")


def is_standard_method(member: object) -> bool:
    """Return whether a method is built in, or comes from `dataclass`, `Enum` and the like."""
    function = unwrap(member) if isinstance(member, FunctionType) else member
    if not isinstance(function, FunctionType):
        return isinstance(function, WrapperDescriptorType | MethodDescriptorType)
    is_generated = function.__code__.co_filename.startswith("<")
    return is_generated or is_standard_module(function.__globals__.get("__name__", ""))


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
    allowed = {*SPECIAL_METHODS, *DISPLAY_METHODS, "__init__", "__annotate_func__", "__annotate__"}
    return next((each for each in special if each not in allowed), None)


def own_display_method(cls: type) -> str | None:
    """Return a method that may run the user's code when an instance is displayed, if any."""
    return next(
        (x for x in DISPLAY_METHODS if not is_standard_method(getattr_static(cls, x))), None
    )


def is_plain_attribute(cls: type, name: str) -> bool:
    """Return whether assigning to `name` on an instance stores the value under that name."""
    member = vars(cls).get(name)
    if name.startswith("__"):  # mangled
        return False
    if "__slots__" in vars(cls):
        return isinstance(member, MemberDescriptorType)
    return not any(hasattr(type(member), each) for each in ("__get__", "__set__"))


def assigned_fields(cls: type, context: LoweringContext, span: Span) -> dict[str, ast.expr | None]:
    """Return the attributes that `__init__` assigns, in order, with their annotations.

    Raises: `LoweringError` if its source is missing, or it may leave an attribute unassigned.
    """
    unit, definition = find_definition(vars(cls)["__init__"], context, span, cls.__name__)
    own = next((each.arg for each in (*definition.args.posonlyargs, *definition.args.args)), "")
    nodes = list(ast.walk(definition))
    annotations = {
        each.target: each.annotation for each in nodes if isinstance(each, ast.AnnAssign)
    }
    stores, certain = _stores(definition, own), _definitely_assigned(definition.body, own)
    fields: dict[str, ast.expr | None] = {}
    for each in sorted(stores, key=lambda store: (store.lineno, store.col_offset)):
        if each.attr not in certain:
            hint = f"assign `{own}.{each.attr}` at the start of `__init__`"
            raise LoweringError(UnsupportedType(cls.__name__, hint, span=unit.span(each)))
        fields[each.attr] = fields.get(each.attr) or annotations.get(each)
    return fields


def _stores(node: ast.AST, own: str) -> list[ast.Attribute]:
    """Return the assignment targets within `node` that are attributes of the variable `own`."""
    return [
        each
        for each in ast.walk(node)
        if isinstance(each, ast.Attribute)
        and isinstance(each.ctx, ast.Store)
        and getattr(each.value, "id", None) == own
    ]


def _definitely_assigned(body: list[ast.stmt], own: str) -> set[str]:
    """Return the attributes of `own` that are assigned on every path through a block."""
    names: set[str] = set()
    for statement in body:
        match statement:
            case ast.Assign() | ast.AnnAssign(value=ast.expr()):
                names.update(each.attr for each in _stores(statement, own))
            case ast.If(_, then, otherwise):
                names |= _definitely_assigned(then, own) & _definitely_assigned(otherwise, own)
            case _:
                pass
    return names
