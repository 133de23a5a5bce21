"""Save the keys of an object's place across a `yield`, instead of the object.

A process keeps its locals between steps in a *frame*: a record with one class for each `yield`.  A
*slot* is an attribute of a frame.  Compiled states are trees of values, so a slot cannot share an
object with a field.  If the alias analysis finds sharing, `compiler/value_semantics.py` tries this
rewrite, which stores a *reference* in the slot: a record of the keys that lead to the object.

    cart = self.carts[name]                   cart = self.carts[name]
    self.p[me] = at_pay(cart)         ->      self.p[me] = at_pay(ref__carts(name))
    ...                                       ...
    cart = frame.cart                         cart = self.carts[frame.cart.key]

Each class of references stands for one `AccessPath`, which is a place without its keys, such as
`carts[_]`.  The paths of each slot are found by iterating to a fixpoint.  In the first round, copy
propagation shows that `at_pay.cart` is stored from `carts[_]`.  The second round loads the slot
from there, which shows what the step after `pay` stores, and so on until nothing changes.

A *local* path names an earlier slot of the same frame, and has no keys.  It arises if two locals
share an object that is in no field: the first slot keeps the object, and the second refers to it.

Invariant: in the result, the loads of a slot handle exactly the paths that its stores produce.  A
slot that may also get an object without a path, such as a new `Cart()`, keeps all its objects.  Two
later passes complete the argument: the alias analysis checks that each object has one place, and
`validity_checks.py` tests that it stays there.

Tests: `tests/differential/constructs/test_saved_references.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import make_dataclass, replace
from functools import partial
from typing import Final, NamedTuple, cast

from modelcheck.compiler.lowering.core import access_paths, builders
from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.compiler.lowering.core.narrowing import non_none_members
from modelcheck.compiler.references.propagation import resolve_references
from modelcheck.compiler.rewrites.function_map import map_functions
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.module import Typed
from modelcheck.ir.traversal import expand_statements, rewrite_with_types
from modelcheck.ir.type_relations import frame_types, is_consistent, make_union, union_members
from modelcheck.ir.values import reference_name, written_name
from modelcheck.passes.simplify import FALSE, TRUE
from modelcheck.semantics.saved_references import AccessPath, SavedReference


class Slot(NamedTuple):
    """An attribute of one class of frames."""

    frame: str
    name: str


_MAX_ROUNDS: Final = 40
"""A round follows an object across one more `yield`.  After this many, the rewrite gives up."""
_MARKER: Final = st.Assign(st.LocalPlace("<saving>", ty.BOOL), TRUE, in_place=True)
"""A dummy mutation, since propagation follows an object only where a mutation comes later.

`_prepare_store` puts it before each store of a frame, and `_store` removes it in the same round.
It is unrelated to the marks that `without_marks` removes.
"""


def keyed_steps(place: st.Place) -> list[st.KeyPlace]:
    """Return the prefixes of a place that are items of a list or a dict."""
    return [
        step for step in access_paths.key_places(place) if not access_paths.selected_field(step)
    ]


def is_list_item(place: st.KeyPlace) -> bool:
    return isinstance(access_paths.container_type(place), ty.ListType)


def _is_object_type(type_: ty.Type) -> bool:
    """Return whether a type is that of a mutable object, or of an optional one."""
    members = non_none_members(type_)
    return bool(members) and all(map(ty.is_mutable, members))


class KeyedFrames(NamedTuple):
    """Which slots hold references, and what those refer to."""

    paths: dict[Slot, set[AccessPath]]
    """The paths that each slot with references may hold."""
    places: dict[AccessPath, st.Place]
    """A place on each path, with arbitrary keys."""
    records: dict[AccessPath, ty.RecordType]
    """The type of the references on each path of any round, in order of discovery."""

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


class _Stores(NamedTuple):
    """What one round finds to be stored in the slots."""

    paths: dict[Slot, set[AccessPath]]
    owners: set[Slot]
    """The slots that get an object without a path."""


def with_references(module: Typed) -> tuple[Typed, KeyedFrames] | None:
    """Return `module` with references in its frames, and their description; `None` if it gets none.

    The result has a *mark*, an in-place assignment of a place to itself, for each place that it
    saves.  The caller must run the alias analysis on it, then `without_marks`, and then
    `validity_checks.with_presumptions`.
    """
    return _Rewriter(module).run()


class _Rewriter:
    """The fixpoint iteration.  Each round rewrites the original module afresh."""

    def __init__(self, module: Typed) -> None:
        self._original = module
        self._candidates = {
            Slot(frame.name, name): type_
            for field in module.fields
            for frame in frame_types(field.type)
            for name, type_ in frame.fields
            if _is_object_type(type_)
        }
        """The original type of each slot that may get references."""
        self._keyed = KeyedFrames(paths={}, places={}, records={})
        """Its `paths` are what this round's loads assume.  `_reference` adds to the other two."""

    def run(self) -> tuple[Typed, KeyedFrames] | None:
        for _ in range(_MAX_ROUNDS if self._candidates else 0):
            keyed, stores = self._keyed, _Stores(paths={}, owners=set())
            loading = expand_module(self._with_loads(), self._prepare_store)
            resolved = resolve_references(loading, by_keys=True)
            module = expand_module(resolved, partial(self._store, stores))
            if stores.paths != keyed.paths:
                self._keyed = keyed._replace(paths=stores.paths)
            elif mixed := stores.owners.intersection(stores.paths):
                # These slots would hold both objects and references.  Start again without them.
                for slot in mixed:
                    del self._candidates[slot]
                self._keyed = keyed._replace(paths={})
            else:
                added = (ty.TypeDeclaration(keyed.records[path]) for path in keyed.used_paths())
                module = Typed(replace(module, named=(*added, *module.named)))
                return (module, keyed) if keyed.paths else None
        return None

    def _slot_type(self, slot: Slot, old: ty.Type) -> ty.Type:
        if slot not in self._keyed.paths:
            return old
        none = [ty.NONE] if ty.NONE in union_members(old) else []
        return make_union(
            [*(self._keyed.records[path] for path in self._keyed.paths_of(slot)), *none]
        )

    def _with_loads(self) -> Typed:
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

        return rewrite_with_types(self._original, rule)

    def _load(self, frame: ex.Expr, name: str) -> ex.Expr:
        """Build the read of a slot's object: a conditional with a branch for each of its paths."""
        record, span = cast("ty.RecordType", frame.type), frame.span
        saved = ex.Attribute(frame, name, dict(record.fields)[name], span=span)
        slot = Slot(record.name, name)
        if slot not in self._keyed.paths:
            return saved
        type_ = self._candidates[slot]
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

    def _stored(self, statement: st.Stmt) -> dict[Slot, ex.Expr]:
        """Return the value of each slot, if `statement` stores a frame that may get references."""
        match statement:
            case st.Assign(_, ex.MakeRecord(values, frame)):
                slots = [Slot(frame.name, name) for name, _ in frame.fields]
                return (
                    dict(zip(slots, values, strict=True)) if self._candidates.keys() & slots else {}
                )
            case _:
                return {}

    def _prepare_store(self, statement: st.Stmt) -> list[st.Stmt]:
        """Write each object as `None if x is None else x`, whose test propagation may decide."""
        values = self._stored(statement)
        for slot in values.keys() & self._candidates:
            value, none = values[slot], builders.none(statement.span)
            is_optional = ty.NONE in union_members(value.type)
            test = (
                ex.Compare(ex.Relation.EQ, value, none, span=value.span) if is_optional else FALSE
            )
            values[slot] = ex.Conditional(test, none, value, value.type, span=value.span)
        return [_MARKER, _with_values(statement, values)] if values else [statement]

    def _store(self, stores: _Stores, statement: st.Stmt) -> list[st.Stmt]:
        """Return `statement` with references for the objects that it stores, and add to `stores`.

        Each candidate slot has the conditional of `_prepare_store` as its value.  Propagation has
        replaced the object in it by its place, if that is known.
        """
        values = self._stored(statement)
        result: list[st.Stmt] = []
        owned: dict[str, st.Place] = {}  # the objects that earlier slots of this frame keep
        for slot in filter(self._candidates.__contains__, values):
            choice = cast("ex.Conditional", values[slot])
            is_always_none = choice.test == TRUE or choice.otherwise.type == ty.NONE
            if is_always_none:
                values[slot] = choice.then
                continue
            place = access_paths.as_place(choice.otherwise)
            if place is None or (path := _path_of(place, owned)) is None:
                values[slot] = choice.otherwise
                stores.owners.add(slot)
                if place is not None:
                    owned[slot.name] = place
                continue
            stores.paths.setdefault(slot, set()).add(path)
            values[slot] = reference = self._reference(path, place)
            if choice.test != FALSE:
                optional = make_union([reference.type, ty.NONE])
                values[slot] = replace(choice, otherwise=reference, type=optional)
            if not path.is_local:
                # The alias analysis objects to sharing only if the object is mutated.  This mark
                # counts as a mutation, and so makes it check that the object has just one place.
                value = access_paths.read_place(place)
                result.append(st.Assign(place, value, in_place=True, span=statement.span))
        if statement != _MARKER:
            result.append(_with_values(statement, values) if values else statement)
        return result

    def _reference(self, path: AccessPath, place: st.Place) -> ex.Expr:
        """Build the reference to `place`, and declare its type if it is the first on `path`."""
        keys: list[ex.Expr] = []
        fields: list[tuple[str, ty.Type]] = []
        for number, step in enumerate([] if path.is_local else keyed_steps(place), 1):
            container = access_paths.container_type(step)
            if isinstance(container, ty.MapType):
                key, type_ = step.key, container.key
                if ty.NONE not in union_members(type_):  # as after `table.get(optional)`
                    key = narrowed(key, make_union(non_none_members(key.type)))
            else:  # a negative index would give one place two keys
                items = narrowed(access_paths.read_place(step.base), container)
                key = builders.arith(step.key, "%", builders.size(items))
                type_ = ty.IntType(0, getattr(container, "max_length", None))
            keys.append(key)
            fields.append((f"key{number}" if number > 1 else "key", type_))
        if path not in self._keyed.records:
            root = written_name(path.root) if path.is_local else path.root
            taken = {record.name for record in self._keyed.records.values()}
            name = reference_name((*root.split("."), *path.steps), taken)
            self._keyed.records[path] = ty.RecordType(
                name, (*fields,), by_class=True, ordered=False
            )
            self._keyed.places[path] = place
        return ex.MakeRecord((*keys,), self._keyed.records[path], span=place.span)


def without_marks(module: Typed) -> Typed:
    """Return `module` without the marks of `with_references`, which assign a place to itself."""

    def is_mark(write: st.Stmt) -> bool:
        if not isinstance(write, st.Assign):
            return False
        return write.in_place and write.value == access_paths.read_place(write.place)

    return expand_module(module, lambda statement: [] if is_mark(statement) else [statement])


def expand_module(module: Typed, expand: Callable[[st.Stmt], Iterable[st.Stmt]]) -> Typed:
    """Apply `expand_statements` to every function of a module."""
    return map_functions(
        module, lambda function: replace(function, body=expand_statements(function.body, expand))
    )


def slot_read(node: object) -> Slot | None:
    """Return the class and name of the attribute that `node` reads, if it reads one of a record.

    The record need not be a frame, so look the result up in `KeyedFrames.paths`.
    """
    if isinstance(node, ex.Attribute) and isinstance(node.operand.type, ty.RecordType):
        return Slot(node.operand.type.name, node.name)
    return None


def narrowed(value: ex.Expr, type_: ty.Type) -> ex.Expr:
    return value if value.type == type_ else ex.Narrow(value, type_, span=value.span)


def saved_keys(saved: ex.Expr, record: ty.RecordType) -> list[ex.Expr]:
    """Return the keys in the value of a slot, given that it is a reference of this type."""
    return [
        ex.Attribute(narrowed(saved, record), *field, span=saved.span) for field in record.fields
    ]


def _path_of(place: st.Place, owned: Mapping[str, st.Place]) -> AccessPath | None:
    """Return the path of a place in an ordinary field, or of one `owned` by an earlier slot."""
    root, steps = st.root_place(place), access_paths.steps(place)[1:]
    if isinstance(root, st.FieldPlace) and not frame_types(root.type):
        return AccessPath(root.name, tuple(map(access_paths.selected_field, steps)))
    same = (name for name, other in owned.items() if access_paths.is_same_place(place, other))
    return next((AccessPath(name, is_local=True) for name in same), None)


def _with_keys(place: st.Place, keys: list[ex.Expr], at: ex.Expr) -> st.Place:
    """Return `place` with the span of `at`, and with `keys` for its `keyed_steps`."""
    if not isinstance(place, st.KeyPlace):
        return replace(place, span=at.span)
    key = place.key
    if not access_paths.selected_field(place):
        *keys, key = keys
    return st.KeyPlace(_with_keys(place.base, keys, at), key, place.type, span=at.span)


def _with_values(store: st.Stmt, values: Mapping[Slot, ex.Expr]) -> st.Stmt:
    """Return the store of a frame with `values`, which has every slot, in field order."""
    store = cast("st.Assign", store)
    return replace(
        store, value=replace(cast("ex.MakeRecord", store.value), values=(*values.values(),))
    )
