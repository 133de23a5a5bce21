"""Describe the references in the frames of processes, and load the objects that they name.

A *frame* is the record that holds the locals of a suspended process, and a *slot* is an attribute
of it.  For an object of the state, `frames.py` has the slot store a *reference*: a record of the
keys that lead to the object's *place*, such as `name` for `self.carts[name]`.  There is a class of
references for each `AccessPath`, which is a place without its keys.

If the slot `cart` may hold the paths `carts[_]` and `spare`, then the read `frame.cart` becomes:

    self.spare if isinstance(frame.cart, ref__spare) else self.carts[frame.cart.key]

A *local* path names an earlier slot of the same frame, so its load is that of the other slot.

Invariant: a reference has one field for each of the `keyed_steps` of its place, in that order,
except that one on a local path has none.

Tests: `tests/differential/constructs/test_saved_references.py`.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import make_dataclass, replace
from typing import NamedTuple, cast

from modelcheck.compiler.lowering.core import access_paths, builders
from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.compiler.lowering.core.narrowing import non_none_members
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.module import Typed
from modelcheck.ir.traversal import rewrite_with_types
from modelcheck.ir.type_relations import is_consistent, make_union, union_members
from modelcheck.semantics.saved_references import AccessPath, SavedReference


class Slot(NamedTuple):
    """An attribute of one class of frames."""

    frame: str
    name: str


class KeyedFrames(NamedTuple):
    """Which slots hold references, and what those refer to."""

    paths: dict[Slot, set[AccessPath]]
    """The paths that each slot with references may hold."""
    places: dict[AccessPath, st.Place]
    """A place on each path, with arbitrary keys."""
    records: dict[AccessPath, ty.RecordType]
    """The type of the references on each path that was ever found, in order of discovery."""

    def used_paths(self) -> list[AccessPath]:
        """Return the paths that some slot holds, in a deterministic order."""
        used = set[AccessPath]().union(*self.paths.values())
        return [path for path in self.records if path in used]

    def classes(self) -> Iterator[tuple[str, type]]:
        """Yield the Python class of each reference, with its name."""
        for path in self.used_paths():
            name, keys = self.records[path].name, dict(self.records[path].fields)
            bases, namespace = (SavedReference,), {"path": path}
            yield name, make_dataclass(name, keys, bases=bases, namespace=namespace, frozen=True)

    def paths_of(self, slot: Slot) -> list[AccessPath]:
        """Return the paths that `slot` may hold, in a deterministic order."""
        return [path for path in self.records if path in self.paths.get(slot, ())]

    def place_in(self, saved: ex.Expr, path: AccessPath) -> st.Place:
        """Return the place that the value of a slot names, given that it is on `path`."""
        return _with_keys(self.places[path], saved_keys(saved, self.records[path]), saved)


class SlotLoader:
    """Rewrites the reads of the slots that hold references, given the slots' original types."""

    def __init__(self, keyed: KeyedFrames, object_types: Mapping[Slot, ty.Type]) -> None:
        self._keyed = keyed
        self._object_types = object_types

    def rewrite(self, module: Typed) -> Typed:
        """Return the module with the new types of the frames, and places for reads of slots."""
        frames = {slot.frame for slot in self._keyed.paths}

        def rule(node: object) -> object:
            match node:
                case ty.RecordType(frame, fields) if frame in frames:
                    fields = tuple(
                        (name, self._slot_type(Slot(frame, name), old)) for name, old in fields
                    )
                    is_mutable = any(is_mutable_inside(type_) for _, type_ in fields)
                    return replace(node, fields=fields, mutable=is_mutable)
                case ex.Attribute(frame, name) if slot_read(node) in self._keyed.paths:
                    return self._load(frame, name)
                case _:
                    return node

        # The rule is applied bottom-up, so `_load` gets a frame that already has its new type.
        return rewrite_with_types(module, rule)

    def _slot_type(self, slot: Slot, old: ty.Type) -> ty.Type:
        if slot not in self._keyed.paths:
            return old
        none = [ty.NONE] if ty.NONE in union_members(old) else []
        return make_union(
            [*(self._keyed.records[path] for path in self._keyed.paths_of(slot)), *none]
        )

    def _load(self, frame: ex.Expr, name: str) -> ex.Expr:
        """Build the read of a slot's object: a conditional with a branch for each of its paths."""
        record, span = cast("ty.RecordType", frame.type), frame.span
        saved = ex.Attribute(frame, name, dict(record.fields)[name], span=span)
        slot = Slot(record.name, name)
        if slot not in self._keyed.paths:
            return saved
        type_ = self._object_types[slot]
        result: ex.Expr | None = builders.none(span) if ty.NONE in union_members(type_) else None
        for path in self._keyed.paths_of(slot):
            if path.is_local:
                value = self._load(frame, path.root)
            else:
                value = access_paths.read_place(self._keyed.place_in(saved, path))
            # The place may have a wider union type than the slot.
            members = (
                member
                for member in non_none_members(value.type)
                if any(is_consistent(member, expected) for expected in non_none_members(type_))
            )
            value = narrowed(value, make_union([*members] or non_none_members(value.type)))
            test = ex.IsInstance(saved, (self._keyed.records[path],), span=span)
            result = ex.Conditional(test, value, result, type_, span=span) if result else value
        return cast("ex.Expr", result)


def slot_read(node: object) -> Slot | None:
    """Return the class and name of the attribute that `node` reads, if it reads one of a record.

    The record need not be a frame, so look the result up in `KeyedFrames.paths`.
    """
    if isinstance(node, ex.Attribute) and isinstance(node.operand.type, ty.RecordType):
        return Slot(node.operand.type.name, node.name)
    return None


def saved_keys(saved: ex.Expr, record: ty.RecordType) -> list[ex.Expr]:
    """Return the keys in the value of a slot, given that it is a reference of this type."""
    return [
        ex.Attribute(narrowed(saved, record), *field, span=saved.span) for field in record.fields
    ]


def narrowed(value: ex.Expr, type_: ty.Type) -> ex.Expr:
    """Cast `value` to `type_`, the part of its union that it is known to be in."""
    return value if value.type == type_ else ex.Narrow(value, type_, span=value.span)


def keyed_steps(place: st.Place) -> list[st.KeyPlace]:
    """Return the prefixes of a place that are items of a list or a dict, and not attributes."""
    return [
        step for step in access_paths.key_places(place) if not access_paths.selected_field(step)
    ]


def is_list_item(place: st.KeyPlace) -> bool:
    return isinstance(access_paths.container_type(place), ty.ListType)


def _with_keys(place: st.Place, keys: list[ex.Expr], at: ex.Expr) -> st.Place:
    """Return `place` with the span of `at`, and with `keys` for its `keyed_steps`."""
    if not isinstance(place, st.KeyPlace):
        return replace(place, span=at.span)
    key = place.key
    if not access_paths.selected_field(place):
        *keys, key = keys
    return st.KeyPlace(_with_keys(place.base, keys, at), key, place.type, span=at.span)
