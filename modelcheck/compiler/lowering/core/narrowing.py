"""Flow-sensitive type narrowing from `isinstance` and `is None` tests.

Without such a test, `self.job.owner` is an evaluation error where CPython raises, as is reading an
unassigned local.  So is `None` as the argument of `remove`, `index` or `pop`.  A helper, `get` and
`discard` accept it, whatever the annotation says.  Elsewhere, an optional value is presumed not to
be `None` (`runner/speculation.py`).
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import TypeAlias

from modelcheck.compiler.lowering.core.access_paths import (
    as_place,
    key_places,
    may_change_item,
    may_rebind,
    places_read,
)
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Assign, Stmt
from modelcheck.ir.type_relations import is_assignable, make_union, union_members
from modelcheck.ir.types import NONE, Type
from modelcheck.ir.writes import object_writes, writes
from modelcheck.passes.expr_properties import strip_narrowing

TypeMap: TypeAlias = dict[Expr, Type]
"""Narrowed types, by reference expression."""


def narrowing_maps(condition: Expr) -> tuple[TypeMap, TypeMap]:
    """Return the narrowed types if `condition` is true, and if it is false."""
    match condition:
        case ex.Not(operand=operand):
            when_true, when_false = narrowing_maps(operand)
            return when_false, when_true
        case ex.And(operands=operands):
            return _merge_type_maps(narrowing_maps(operand)[0] for operand in operands), {}
        case ex.Or(operands=operands):
            return {}, _merge_type_maps(narrowing_maps(operand)[1] for operand in operands)
        case ex.IsInstance(operand=operand, options=options):
            return _partition_union(operand, options)
        case ex.Compare(op=ex.Relation.EQ, left=left, right=ex.Literal(value=None)):
            return _partition_union(left, (NONE,))
        case ex.Compare(op=ex.Relation.NE, left=left, right=ex.Literal(value=None)):
            when_none, otherwise = _partition_union(left, (NONE,))
            return otherwise, when_none
        case _:
            return {}, {}


def _merge_type_maps(maps: Iterable[TypeMap]) -> TypeMap:
    # A later operand was narrowed by the earlier ones, so its type replaces theirs.
    return {reference: type_ for type_map in maps for reference, type_ in type_map.items()}


def _partition_union(operand: Expr, options: tuple[Type, ...]) -> tuple[TypeMap, TypeMap]:
    inner = strip_narrowing(operand)
    if not is_narrowable(inner):
        return {}, {}
    members = union_members(operand.type)
    return (
        {inner: make_union(member for member in members if member in options)},
        {inner: make_union(member for member in members if member not in options)},
    )


def non_none_members(type_: Type) -> list[Type]:
    """Return the members of a type other than `None`."""
    return [member for member in union_members(type_) if member != NONE]


def is_narrowable(expr: Expr) -> bool:
    """Return whether `expr` is a reference whose value only an assignment can change."""
    match expr:
        case ex.FieldRead() | ex.Local():
            return True
        case ex.Attribute(operand=operand) | ex.Narrow(operand=operand):
            return is_narrowable(operand)
        case ex.Conditional(_, ex.Narrow(operand), ex.Index(ex.ListLiteral(()))):
            return is_narrowable(operand)  # built by `narrow_checked`
        case ex.Lookup(operand, key) | ex.Index(operand, key):
            is_fixed = is_narrowable(key) or isinstance(key, ex.Literal | ex.Constant)
            return is_narrowable(operand) and is_fixed
        case _:
            return False


def undone_by(body: Sequence[Stmt], narrowed: TypeMap) -> set[Expr]:
    """Return the references that may no longer have their narrowed types after `body`."""
    return {
        reference
        for reference, type_ in narrowed.items()
        if any(
            _may_undo(write, reference, type_) for write in (*writes(body), *object_writes(body))
        )
    }


def _may_undo(write: Assign, reference: Expr, type_: Type) -> bool:
    own, parts = as_place(reference), [reference]
    if own and own.type == write.place.type and is_assignable(write.value.type, type_):
        parts = [step.key for step in key_places(own)]  # It has the type, if it is the same place.
    places = (place for part in parts for place in places_read(part))
    is_rebound = any(may_rebind(write, place) for place in places)
    return is_rebound or any(may_change_item(write, part) for part in parts)


def referenced_variables(place: Expr) -> frozenset[tuple[str, str]]:
    """Return the variables that a reference depends on, as ("field" or "local", name)."""
    match place:
        case ex.FieldRead(name=name):
            return frozenset({("field", name)})
        case ex.Local(name=name):
            return frozenset({("local", name)})
        case ex.Attribute(operand=operand) | ex.Narrow(operand=operand):
            return referenced_variables(operand)
        case ex.Conditional(_, ex.Narrow(operand), ex.Index(ex.ListLiteral(()))):
            return referenced_variables(operand)
        case ex.Lookup(operand, key) | ex.Index(operand, key):
            return referenced_variables(operand) | referenced_variables(key)
        case _:
            return frozenset()
