"""Turn an expression that selects a mutable object into statements that name its place.

job = self.jobs.get(n)       ->    if n in self.jobs:
                                       job = self.jobs[n]
                                   else:
                                       job = None
"""

from __future__ import annotations

from dataclasses import replace

from modelcheck.frontend.lowering.core.access_paths import as_place
from modelcheck.frontend.lowering.core.effects import (
    is_mutable_inside,
    is_nondeterministic,
    may_return_alias,
)
from modelcheck.frontend.references.variables import NameSupply, is_value_of_locals
from modelcheck.ir.expr import (
    Attribute,
    Call,
    Conditional,
    Expr,
    GetOr,
    Index,
    ListLiteral,
    Literal,
    Local,
    Lookup,
    Membership,
    Narrow,
)
from modelcheck.ir.stmt import Assign, If, LocalPlace, Stmt
from modelcheck.ir.type_relations.accessors import union_members
from modelcheck.ir.types import MapType, is_mutable


def split_selection(binding: Assign, names: NameSupply) -> tuple[Stmt, ...] | None:
    """Return statements that mean `binding`, if it selects a mutable object for a local."""
    value, span = binding.value, binding.span
    is_object = any(map(is_mutable, union_members(value.type)))
    if binding.in_place or not isinstance(binding.place, LocalPlace) or not is_object:
        return None
    prelude: list[Stmt] = []

    def save(operand: Expr, hint: str) -> Local:
        place = LocalPlace(names.fresh(hint), operand.type, span=operand.span)
        prelude.append(Assign(place, operand, span=span))
        return Local(place.name, operand.type, span=operand.span)

    match value:
        case Conditional(test, then, Index(ListLiteral(())) as error) if _may_borrow(then):
            save(error, "error")  # checked narrowing
            return If(test, (), tuple(prelude), span=span), replace(binding, value=then)
        case Conditional(test, then, otherwise) if _may_borrow(value):
            branches = ((replace(binding, value=each),) for each in (then, otherwise))
            return (If(test, *branches, span=span),)
        case GetOr(table, key, default) if isinstance(table.type, MapType) and _may_borrow(table):
            item = table.type.value
            if as_place(table) is None or is_nondeterministic(value):
                table = save(table, "table")
            key = key if is_value_of_locals(key) else save(key, "key")
            default = default if isinstance(default, Literal) else save(default, "default")
            found = Lookup(table, key, item, span=value.span)
            branches = ((replace(binding, value=each),) for each in (found, default))
            return (*prelude, If(Membership(key, table, span=value.span), *branches, span=span))
        case Lookup(operand) | Index(operand) | Attribute(operand) | Narrow(operand) if (
            as_place(value) is None and _may_borrow(operand) and not isinstance(operand, Local)
        ):
            selected = replace(value, operand=save(operand, "value"))
            return (*prelude, replace(binding, value=selected))
        case _:
            return None


def _may_borrow(value: Expr) -> bool:
    """Return whether `value` may be an object that a variable holds, in a way that can be split."""
    match value:
        case Conditional(_, then, otherwise):
            return _may_borrow(then) or _may_borrow(otherwise)
        case Call(function):
            return may_return_alias(function)
        case (
            Lookup(operand) | Index(operand) | Attribute(operand) | Narrow(operand) | GetOr(operand)
        ):
            return is_mutable_inside(value.type) and _may_borrow(operand)
        case _:
            return is_mutable_inside(value.type) and as_place(value) is not None
