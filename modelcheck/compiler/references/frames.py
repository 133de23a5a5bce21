"""Save the keys of an object's place across a `yield`, instead of the object.

A process keeps its locals between steps in a *frame*: a record with one class for each `yield`.  A
*slot* is an attribute of a frame.  Compiled states are trees of values, so a slot cannot share an
object with a field.  If the alias analysis finds sharing, `compiler/value_semantics.py` tries this
rewrite, which stores a *reference* in the slot: a record of the keys that lead to the object.

    cart = self.carts[name]                   cart = self.carts[name]
    self.p[me] = at_pay(cart)         ->      self.p[me] = at_pay(ref__carts(name))
    ...                                       ...
    cart = frame.cart                         cart = self.carts[frame.cart.key]

A *place* is a variable, or an attribute or item of a place.  Each class of references stands for
one `AccessPath`, which is a place without its keys, such as `carts[_]`.  The paths of each slot are
found by iterating to a fixpoint.  In the first round, copy propagation shows that `at_pay.cart` is
stored from `carts[_]`.  The second round loads the slot from there, which shows what the step after
`pay` stores, and so on until nothing changes.

A *local* path names an earlier slot of the same frame, and has no keys.  It arises if two locals
share an object that is in no field: the first slot keeps the object, and the second refers to it.

Invariant: in the result, the loads of a slot handle exactly the paths that its stores produce.  A
slot that may also get an object without a path, such as a new `Cart()`, keeps all its objects.  Two
later passes complete the argument: the alias analysis checks that each object has one place, and
`validity_checks.py` tests that it stays there.

Tests: `tests/differential/constructs/test_saved_references.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace
from typing import Final, NamedTuple, cast

from modelcheck.compiler.lowering.core import access_paths, builders
from modelcheck.compiler.lowering.core.narrowing import non_none_members
from modelcheck.compiler.references.frame_slots import (
    KeyedFrames,
    Slot,
    SlotLoader,
    keyed_steps,
    narrowed,
)
from modelcheck.compiler.references.key_propagation import resolve_references_by_keys
from modelcheck.compiler.rewrites.function_map import map_functions
from modelcheck.ir import expr as ex
from modelcheck.ir import stmt as st
from modelcheck.ir import types as ty
from modelcheck.ir.module import Typed
from modelcheck.ir.traversal import expand_statements
from modelcheck.ir.type_relations import frame_types, make_union, union_members
from modelcheck.ir.values import reference_name, written_name
from modelcheck.passes.simplify import FALSE, TRUE
from modelcheck.semantics.saved_references import AccessPath
from modelcheck.source.span import Span

_MAX_ROUNDS: Final = 40
"""A round follows an object across one more `yield`.  After this many, the rewrite gives up."""
_DUMMY_MUTATION: Final = st.Assign(st.LocalPlace("<saving>", ty.BOOL), TRUE, in_place=True)
"""Propagation follows an object only where a mutation (an `in_place` assignment) comes later.

`_prepare_store` puts this before each store of a frame, and `_finish_store` removes it again.
"""


def _is_object_type(type_: ty.Type) -> bool:
    """Return whether a type is that of a mutable object, or of an optional one."""
    members = non_none_members(type_)
    return bool(members) and all(map(ty.is_mutable, members))


class _RoundResult(NamedTuple):
    """A rewritten module, and what it stores in the slots."""

    module: Typed
    stored_paths: dict[Slot, set[AccessPath]]
    owning_slots: set[Slot]
    """The slots that get an object without a path, and so must hold the object itself."""


def with_references(module: Typed) -> tuple[Typed, KeyedFrames] | None:
    """Return `module` with references in its frames, and their description; `None` if it gets none.

    The result has a `_sharing_mark` for each place that it saves.  The caller must run the alias
    analysis on it, then `without_marks`, and then `validity_checks.with_presumptions`.
    """
    candidates = _object_slots(module)
    if not candidates:
        return None
    keyed = KeyedFrames(paths={}, places={}, records={})
    for _ in range(_MAX_ROUNDS):
        result = _Round(candidates, keyed).rewrite(module)
        if result.stored_paths != keyed.paths:
            keyed = keyed._replace(paths=result.stored_paths)
        elif mixed := result.owning_slots.intersection(result.stored_paths):
            # These slots would hold both objects and references.  Start again without them.
            for slot in mixed:
                del candidates[slot]
            keyed = keyed._replace(paths={})
        else:  # The fixpoint: the stores produce exactly the paths that the loads have assumed.
            return (_with_declarations(result.module, keyed), keyed) if keyed.paths else None
    return None


def _object_slots(module: Typed) -> dict[Slot, ty.Type]:
    """Return the slots that hold mutable objects, with their types."""
    return {
        Slot(frame.name, name): type_
        for field in module.fields
        for frame in frame_types(field.type)
        for name, type_ in frame.fields
        if _is_object_type(type_)
    }


def _with_declarations(module: Typed, keyed: KeyedFrames) -> Typed:
    """Return `module` with a declaration of each type of reference that it uses."""
    added = (ty.TypeDeclaration(keyed.records[path]) for path in keyed.used_paths())
    return Typed(replace(module, named=(*added, *module.named)))


class _Round:
    """One rewrite of the original module, whose loads assume that the slots hold `keyed.paths`.

    `candidates` has the original type of each slot that may get references.  A round adds each new
    path to `keyed.records` and `keyed.places`.  All rounds share those, so a path keeps its type.
    """

    def __init__(self, candidates: Mapping[Slot, ty.Type], keyed: KeyedFrames) -> None:
        self._candidates = candidates
        self._keyed = keyed
        self._stored_paths: dict[Slot, set[AccessPath]] = {}
        self._owning_slots: set[Slot] = set()

    def rewrite(self, original: Typed) -> _RoundResult:
        """Run the four passes.  The comments show what each makes of an optional `cart`."""
        # cart = self.carts[frame.cart.key]
        loading = SlotLoader(self._keyed, self._candidates).rewrite(original)
        # at_pay(None if cart is None else cart)
        prepared = _expand_module(loading, self._prepare_store)
        # at_pay(None if False else self.carts[name])
        resolved = resolve_references_by_keys(prepared)
        # at_pay(ref__carts(name))
        finished = _expand_module(resolved, self._finish_store)
        return _RoundResult(finished, self._stored_paths, self._owning_slots)

    def _slot_values(self, statement: st.Stmt) -> dict[Slot, ex.Expr]:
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
        """Write each object as `None if x is None else x`, whose test propagation may decide.

        This means the same as `x`.  It lets `_finish_store` replace the object by a reference,
        while `None` stays `None`.
        """
        values = self._slot_values(statement)
        for slot in values.keys() & self._candidates:
            value, none = values[slot], builders.none(statement.span)
            is_optional = ty.NONE in union_members(value.type)
            test = (
                ex.Compare(ex.Relation.EQ, value, none, span=value.span) if is_optional else FALSE
            )
            values[slot] = ex.Conditional(test, none, value, value.type, span=value.span)
        return [_DUMMY_MUTATION, _with_values(statement, values)] if values else [statement]

    def _finish_store(self, statement: st.Stmt) -> list[st.Stmt]:
        """Return `statement` with references for the objects that it stores, and record them.

        Each candidate slot has the conditional of `_prepare_store` as its value.  Propagation has
        replaced the object in it by its place, if that is known.
        """
        if statement == _DUMMY_MUTATION:
            return []
        values = self._slot_values(statement)
        marks: list[st.Stmt] = []
        owned: dict[str, st.Place] = {}  # the objects that earlier slots of this frame keep
        for slot in filter(self._candidates.__contains__, values):
            choice = values[slot]
            # Propagation folds only Boolean expressions, so at most the test has been decided.
            assert isinstance(choice, ex.Conditional)  # noqa: S101
            is_always_none = choice.test == TRUE or choice.otherwise.type == ty.NONE
            if is_always_none:
                values[slot] = choice.then
                continue
            place = access_paths.as_place(choice.otherwise)
            if place is None or (path := _path_of(place, owned)) is None:
                self._owning_slots.add(slot)
                values[slot] = choice.otherwise
                if place is not None:  # A later slot with the same object gets a local path.
                    owned[slot.name] = place
                continue
            self._stored_paths.setdefault(slot, set()).add(path)
            values[slot] = _with_reference(choice, self._reference(path, place))
            if not path.is_local:
                marks.append(_sharing_mark(place, statement.span))
        return [*marks, _with_values(statement, values)] if values else [statement]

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
            self._declare_path(path, place, fields)
        return ex.MakeRecord((*keys,), self._keyed.records[path], span=place.span)

    def _declare_path(
        self, path: AccessPath, example: st.Place, fields: list[tuple[str, ty.Type]]
    ) -> None:
        root = written_name(path.root) if path.is_local else path.root
        taken = {record.name for record in self._keyed.records.values()}
        name = reference_name((*root.split("."), *path.steps), taken)
        # With `by_class`, references on two paths differ even if their keys are equal.
        self._keyed.records[path] = ty.RecordType(name, (*fields,), by_class=True, ordered=False)
        self._keyed.places[path] = example


def _with_reference(choice: ex.Conditional, reference: ex.Expr) -> ex.Expr:
    """Turn `None if test else object` into `None if test else reference`."""
    if choice.test == FALSE:
        return reference
    return replace(choice, otherwise=reference, type=make_union([reference.type, ty.NONE]))


def _sharing_mark(place: st.Place, span: Span) -> st.Assign:
    """Build a mutation of the object at `place` that changes nothing.

    The alias analysis objects to sharing only if the object is mutated.  So this makes it check
    that the object has just one place.
    """
    return st.Assign(place, access_paths.read_place(place), in_place=True, span=span)


def _is_sharing_mark(statement: st.Stmt) -> bool:
    """Recognise a mark by its shape.  Any statement of that shape does nothing, and can go too."""
    if not isinstance(statement, st.Assign):
        return False
    return statement.in_place and statement.value == access_paths.read_place(statement.place)


def without_marks(module: Typed) -> Typed:
    """Return `module` without the marks of `with_references`."""
    return _expand_module(
        module, lambda statement: [] if _is_sharing_mark(statement) else [statement]
    )


def _expand_module(module: Typed, expand: Callable[[st.Stmt], Iterable[st.Stmt]]) -> Typed:
    """Apply `expand_statements` to every function of a module."""
    return map_functions(
        module, lambda function: replace(function, body=expand_statements(function.body, expand))
    )


def _path_of(place: st.Place, owned: Mapping[str, st.Place]) -> AccessPath | None:
    """Return the path of a place in an ordinary field, or of one `owned` by an earlier slot."""
    root, steps = st.root_place(place), access_paths.steps(place)[1:]
    if isinstance(root, st.FieldPlace) and not frame_types(root.type):
        # A step of a path is the name of an attribute, or `None` for any key or index.
        return AccessPath(root.name, tuple(map(access_paths.selected_field, steps)))
    same = (name for name, other in owned.items() if access_paths.is_same_place(place, other))
    return next((AccessPath(name, is_local=True) for name in same), None)


def _with_values(store: st.Stmt, values: Mapping[Slot, ex.Expr]) -> st.Stmt:
    """Return the store of a frame with `values`, which has every slot, in field order."""
    store = cast("st.Assign", store)
    return replace(
        store, value=replace(cast("ex.MakeRecord", store.value), values=(*values.values(),))
    )
