"""Access paths: places as expressions and back, and which writes can affect which places.

The front end represents `record.name` as a `KeyPlace` whose key is a *selector*, so that its checks
treat records like other containers.  `references/record_updates.py` eliminates these places.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from dataclasses import replace

from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import Node, children, is_expr, walk
from modelcheck.ir.type_relations import erase_bounds, is_consistent, make_union, union_members
from modelcheck.ir.types import Type
from modelcheck.passes.expr_properties import strip_narrowing


def selector(name: str) -> ex.Literal:
    """Return the key that stands for a record's field."""
    return ex.Literal(name, ty.NEVER)


def selector_name(key: Expr) -> str | None:
    """Return the name of the record field that a key selects, if it is a selector."""
    match key:
        case ex.Literal(str(name), type_) if type_ == ty.NEVER:
            return name
        case _:
            return None


def selected_field(place: st.Place) -> str | None:
    """Return the name of the record field that `place` is, if it is one."""
    return selector_name(place.key) if isinstance(place, st.KeyPlace) else None


def steps(place: st.Place) -> list[st.Place]:
    """Return the prefixes of a place, from its root variable to itself."""
    return [*steps(place.base), place] if isinstance(place, st.KeyPlace) else [place]


def key_places(place: st.Place) -> list[st.KeyPlace]:
    """Return the `steps` of a place after its root."""
    return [step for step in steps(place) if isinstance(step, st.KeyPlace)]


def has_same_root(left: st.Place, right: st.Place) -> bool:
    """Return whether two places belong to one variable."""
    first, second = st.root_place(left), st.root_place(right)
    return type(first) is type(second) and first.name == second.name


def read_place(place: st.Place) -> Expr:
    """Return the expression that reads a place.

    Requires: its keys are deterministic, and a base of a union type is known to be a container.
    """
    span = place.span
    match place:
        case st.FieldPlace() | st.LocalPlace():
            return st.read_variable(place)
        case st.KeyPlace(base=base, key=key, type=type_):
            container = read_place(base)
            if isinstance(base.type, ty.UnionType) and container_type(place) != base.type:
                container = ex.Narrow(container, container_type(place), span=base.span)
            if (name := selected_field(place)) is not None:
                return ex.Attribute(container, name, type_, span=span)
            match container.type:
                case ty.ListType():
                    return ex.Index(container, key, type_, span=span)
                case ty.BagType():
                    return ex.CountOf(container, key, span=span)
                case _:
                    return ex.Lookup(container, key, type_, span=span)


def container_type(place: st.KeyPlace) -> Type:
    """Return the members of the base's type that can have `place` as an item."""
    name, item = selected_field(place), erase_bounds(place.type)

    def has_item(member: Type) -> bool:
        match member:
            case ty.RecordType() if name is not None:
                return erase_bounds(member.field_type(name) or ty.NEVER) == item
            case ty.MapType(value=value) | ty.ListType(element=value):
                return name is None and erase_bounds(value) == item
            case _:
                return name is None and isinstance(member, ty.BagType)

    members = tuple(filter(has_item, union_members(place.base.type)))
    return make_union(members) if members else place.base.type


def as_place(expr: Expr) -> st.Place | None:
    """Return the place in a mutable object, or the variable, that `expr` reads."""
    match expr:
        case ex.FieldRead(name, False, type_):
            return st.FieldPlace(name, type_, span=expr.span)
        case ex.Local(name, type_):
            return st.LocalPlace(name, type_, span=expr.span)
        case ex.Narrow(operand):
            return as_place(operand)
        case ex.Lookup(operand, key) | ex.Index(operand, key):
            pass
        case ex.Attribute(operand, name):
            key = selector(name)
        case _:
            return None
    base = as_place(operand) if all(map(ty.is_mutable, union_members(operand.type))) else None
    return None if base is None else st.KeyPlace(base, key, expr.type, span=expr.span)


def source_place(value: Expr) -> st.Place | None:
    """Return the place of the mutable object that `value` reads, unless it is a default."""
    if not is_mutable_inside(value.type):
        return None
    if isinstance(value, ex.GetOr) and not is_mutable_inside(value.default.type):
        base = as_place(value.operand)
        return base and st.KeyPlace(base, value.key, value.type)
    return as_place(value)


def is_same_place(left: st.Place, right: st.Place) -> bool:
    """Return whether two places are written alike, whatever their types."""
    if isinstance(left, st.KeyPlace) and isinstance(right, st.KeyPlace):
        is_same_key = strip_narrowing(left.key) == strip_narrowing(right.key)
        return is_same_key and is_same_place(left.base, right.base)
    is_variable = not isinstance(left, st.KeyPlace) and not isinstance(right, st.KeyPlace)
    return is_variable and has_same_root(left, right)


def rebase(place: st.Place, old: st.Place, new: st.Place) -> st.Place | None:
    """Return `place` with its prefix `old` replaced by `new`; `None` if it has no such prefix."""
    if is_same_place(place, old):
        return new
    if isinstance(place, st.KeyPlace) and (base := rebase(place.base, old, new)) is not None:
        return replace(place, base=base)
    return None


def places_read(node: Node) -> Iterator[st.Place]:
    """Yield the longest access paths in `node`, and those in their keys."""
    place = as_place(node) if is_expr(node) else None
    if place is not None:
        yield place
    for child in children(node) if place is None else (step.key for step in key_places(place)):
        yield from places_read(child)


def may_overlap(left: st.Place, right: st.Place) -> bool:
    """Return whether one of the places may be, or be a part of, the other."""
    pairs = zip(steps(left)[1:], steps(right)[1:], strict=False)
    return has_same_root(left, right) and not any(_are_distinct_items(*pair) for pair in pairs)


def _are_distinct_items(left: st.Place, right: st.Place) -> bool:
    match left, right:
        case st.KeyPlace(base, ex.Literal(first)), st.KeyPlace(_, ex.Literal(second)):
            return first != second and has_distinct_places(base.type)
        case _:
            return False


def has_distinct_places(container: Type, keys: Expr | None = None) -> bool:
    """Return whether distinct keys of a container name distinct items.

    In a list, index -1 may be index 0, and a deletion moves the later items.  Pass the iterable
    that yields the `keys` only if the container does not change meanwhile.
    """
    if not any(isinstance(member, ty.ListType) for member in union_members(container)):
        return True
    match keys:
        case ex.Range(ex.Literal(int(start)), _, ex.Literal(int(step))) if step > 0:
            return start >= 0
        case ex.Range(_, ex.Literal(int(stop)), ex.Literal(int(step))) if step < 0:
            return stop >= -1
        case _:
            return False


def mutated_place(write: st.Assign) -> st.Place | None:
    """Return the place of the object that `write` mutates; `None` if it rebinds a variable."""
    if write.in_place:  # `items.append(x)`
        return write.place
    return write.place.base if isinstance(write.place, st.KeyPlace) else None  # `items[0] = x`


def may_rebind(write: st.Assign, place: st.Place) -> bool:
    """Return whether `place` may hold another object, or none, after an assignment."""
    if not may_overlap(write.place, place):
        return False
    extra_steps = len(steps(place)) - len(steps(write.place))
    if not write.in_place:
        return extra_steps >= 0
    match write.value:
        case ex.Store(operand, key, ex.GetOr(same, same_key)) if (operand, key) == (same, same_key):
            return False  # `setdefault` keeps every entry
        case _:
            # A mutation keeps the object at its own place, and may replace only its parts.
            return extra_steps > 0


def spares_item(write: st.Assign, place: st.Place) -> bool:
    """Return whether `place` is in a list's item at a constant index that `write` leaves alone.

    This refines `may_overlap` and `may_rebind`, whose answers shape released digests.
    """
    pairs = zip(key_places(write.place), key_places(place), strict=False)
    indexes = [(_constant_index(left), _constant_index(right)) for left, right in pairs]
    match write.value, key_places(place)[len(indexes) :]:
        case ex.Concat(items, _), [item, *_] if write.in_place and as_place(items) == write.place:
            indexes.append((sys.maxsize, _constant_index(item)))  # `append` or `extend`
        case _:
            pass
    return any(left != right and min(left, right) >= 0 for left, right in indexes)


def _constant_index(place: st.KeyPlace) -> int:
    """Return the key of a place if that is a literal integer, or else a negative number."""
    match place.key:
        case ex.Literal(int(index)):
            return index
        case _:
            return -1


def may_change_item(write: st.Assign, expr: Expr) -> bool:
    """Return whether a write may change an item that `expr` reads, perhaps through an alias."""
    place = write.place
    if write.in_place:
        return may_read_item(expr, place, None)
    return isinstance(place, st.KeyPlace) and may_read_item(expr, place.base, selected_field(place))


def may_read_item(expr: Expr, container: st.Place | None, name: str | None) -> bool:
    """Return whether `expr` may read an item, or the field `name`, of the object at `container`."""
    for node in walk(expr):
        is_item = isinstance(node, ex.Lookup | ex.Index | ex.Attribute)
        if not is_item or not is_mutable_inside(node.operand.type):
            continue
        if container is None:
            return True
        holder = as_place(node.operand) or container
        # Two fields never share an object, but a local may be an alias of anything.
        is_other_field = not has_same_root(holder, container) and all(
            isinstance(st.root_place(place), st.FieldPlace) for place in (holder, container)
        )
        is_selected = name is None or (isinstance(node, ex.Attribute) and node.name == name)
        if is_selected and not is_other_field and is_consistent(node.operand.type, container.type):
            return True
    return False
