"""Find the arithmetic that makes compiled code bail out because it may exceed 64 bits."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.ir.expr import Arith
from modelcheck.ir.printer.statements import transitive_callees
from modelcheck.ir.traversal import walk
from modelcheck.ir.types import IntType
from modelcheck.passes.range_analysis import infer_bounds, infer_local_bounds

if TYPE_CHECKING:
    from modelcheck.ir.module import Module
    from modelcheck.source.span import Span

_MAX_INT64: Final = (1 << 63) - 1


def find_wide_arithmetic(module: Module) -> Span | None:
    """Return the first operation whose bounds, by range analysis, are finite but exceed 64 bits."""
    functions = [each.function for each in (*module.actions, *module.claims)]
    for function in (*functions, *transitive_callees(functions)):
        env = infer_local_bounds(function, {p.name: p.type for p in function.parameters})
        for node in (node for each in function.body for node in walk(each)):
            match infer_bounds(node, env) if isinstance(node, Arith) else None:
                case IntType(int() as low, int() as high) if max(~low, high) > _MAX_INT64:
                    return node.span
                case _:
                    pass
    return None
