"""Bound the number of options of a `oneof` from below.  A choice without any disables its step."""

from __future__ import annotations

import math
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import FieldPlace, Function, root_place
from modelcheck.ir.traversal import Node, walk_with_callees
from modelcheck.ir.writes import writes


@dataclass(frozen=True)
class OptionCounts:
    """The analysis, with what is known about the values of fields and constants."""

    steps: Sequence[Function] = ()
    """`@init` and all actions.  Without them, a field may have any value."""
    symbolic: Collection[str] = ()
    """The constants that may have any value, as in a proof for every size."""

    def may_disable(self, *code: Node) -> bool:
        """Return whether the code, or a helper that it calls, has a choice that may be empty."""
        return any(
            isinstance(node, ex.OneOf) and self.lower_bound(node.options) < 1
            for node in walk_with_callees(*code)
        )

    def lower_bound(self, expr: Expr) -> float:
        """Return a lower bound of an integer, or of the size of a collection."""
        match expr:
            case ex.Constant(name) if name in self.symbolic:
                return -math.inf
            case ex.Literal(int(value)) | ex.Constant(value=int(value)):
                return value
            case (
                ex.Domain()
                | ex.Subsets(minimum=ex.Literal(0), maximum=None)
                | ex.ListLiteral((_, *_))
                | ex.SetLiteral((_, *_))
            ):
                return 1
            case ex.Constant(value=tuple(items) | frozenset(items)):
                return len(items)
            case ex.Range(ex.Literal(int(start)), stop, ex.Literal(1)):
                return self.lower_bound(stop) - start
            case ex.Arith(ex.ArithOp.ADD, left, right):
                return self.lower_bound(left) + self.lower_bound(right)
            case ex.Size(operand):
                return max(0, self.lower_bound(operand))
            case ex.Convert(operand, ty.SetType() | ty.ListType()) | ex.Sorted(operand):
                return min(1, self.lower_bound(operand))  # A set drops duplicates.
            case ex.FieldRead(name):
                return self._field_lower_bound(name)
            case _:
                return -math.inf

    def _field_lower_bound(self, name: str) -> float:
        """Return the least bound of all that a field is assigned.

        Its declared bounds do not count, since a step may leave them for a while.
        """
        without_fields = replace(self, steps=())
        bounds = (
            without_fields.lower_bound(write.value)
            if isinstance(write.place, FieldPlace)
            else -math.inf
            for step in self.steps
            for write in writes(step.body)
            if isinstance(root := root_place(write.place), FieldPlace) and root.name == name
        )
        return min(bounds, default=-math.inf)
