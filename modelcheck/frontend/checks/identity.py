"""Report comparisons that the IR's equality of values does not express.

CPython compares the instances of a plain class by identity, and the views of dicts as sets.
"""

from __future__ import annotations

from collections.abc import Iterator

from modelcheck.frontend.checks.call_graph import CallGraph
from modelcheck.frontend.errors.typing import UnsupportedType
from modelcheck.ir.expr import (
    Compare,
    CountOf,
    IndexOf,
    ListLiteral,
    Literal,
    Membership,
    UniqueElement,
)
from modelcheck.ir.module import Module
from modelcheck.ir.types import (
    IterableType,
    ListType,
    MapType,
    RecordType,
    TupleType,
    Type,
    UnionType,
    show_type,
)
from modelcheck.source.diagnostic import Diagnostic

_IDENTITY_HINT = "its instances are compared by identity here"
_VIEW_HINT = "views and ranges are not compared like sets or lists"


def check_identity(module: Module, call_graph: CallGraph) -> Iterator[Diagnostic]:
    """Yield a diagnostic (MC203) for each comparison of plain objects, views or ranges."""
    for function in call_graph.all_functions(module):
        for node in call_graph.nodes(function):
            match node:
                case Compare(left=Literal(value=None)) | Compare(right=Literal(value=None)):
                    continue
                case Compare(right=ListLiteral(())):  # a test for emptiness
                    continue
                case (
                    Compare(left=value)
                    | Membership(element=value)
                    | CountOf(element=value)
                    | IndexOf(element=value)
                ):
                    type_ = value.type
                case UniqueElement():
                    type_ = node.type
                case _:
                    continue
            if (part := _incomparable_part(type_)) is not None:
                hint = _VIEW_HINT if isinstance(part, IterableType) else _IDENTITY_HINT
                yield UnsupportedType(show_type(part), hint, span=node.span)


def _incomparable_part(type_: Type) -> Type | None:
    """Return a class without `__eq__`, or the type of a view or range, within the type."""
    match type_:
        case RecordType(by_identity=True) | IterableType():
            return type_
        case RecordType(fields=fields):
            parts = tuple(each for _, each in fields)
        case UnionType(parts) | TupleType(parts):
            pass
        case ListType(element) | MapType(value=element):
            parts = (element,)
        case _:
            return None
    return next(filter(None, map(_incomparable_part, parts)), None)
