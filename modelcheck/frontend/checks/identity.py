"""Report comparisons of objects that CPython compares by identity, which values do not have."""

from __future__ import annotations

from collections.abc import Iterator

from modelcheck.frontend.checks.call_graph import CallGraph
from modelcheck.frontend.errors.typing import UnsupportedType
from modelcheck.ir.expr import Compare, CountOf, IndexOf, Literal, Membership, UniqueElement
from modelcheck.ir.module import Module
from modelcheck.ir.types import (
    IterableType,
    ListType,
    MapType,
    RecordType,
    TupleType,
    Type,
    UnionType,
)
from modelcheck.source.diagnostic import Diagnostic

_HINT = "its instances are compared by identity here: make it a `@dataclass`, or compare a field"


def check_identity(module: Module, call_graph: CallGraph) -> Iterator[Diagnostic]:
    """Yield a diagnostic (MC203) for each operation that compares instances of a plain class."""
    if not any(_plain_class(each.type) for each in module.named):
        return
    for function in call_graph.all_functions(module):
        for node in call_graph.nodes(function):
            match node:
                case Compare(left=Literal(value=None)) | Compare(right=Literal(value=None)):
                    continue
                case (
                    Compare(left=value)
                    | Membership(element=value)
                    | CountOf(element=value)
                    | IndexOf(element=value)
                    | UniqueElement(operand=value)
                ):
                    if (name := _plain_class(value.type)) is not None:
                        yield UnsupportedType(name, _HINT, span=node.span)
                case _:
                    pass


def _plain_class(type_: Type) -> str | None:
    """Return the name of a class within the type that has no `__eq__`."""
    match type_:
        case RecordType(name, by_identity=True):
            return name
        case RecordType(fields=fields):
            parts = tuple(each for _, each in fields)
        case UnionType(parts) | TupleType(parts):
            pass
        case ListType(element) | IterableType(element) | MapType(value=element):
            parts = (element,)
        case _:
            return None
    return next(filter(None, map(_plain_class, parts)), None)
