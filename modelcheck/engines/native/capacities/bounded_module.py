"""IR pass that gives every unbounded integer and list in the state a capacity.

    count: int                    count: 0..255
    log: list[int]                log: list[0..255, at most 5]
    seen: set[int]                seen: set[0..7]

Compiled code bails out if a value does not fit, so any capacities are sound.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, fields, is_dataclass, replace
from typing import Any, Final, TypeAlias, TypeVar, cast, get_args

from modelcheck.engines.native.abi.state_layout import state_layout
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.expr import Expr
from modelcheck.ir.module import Action, Field, Module, Typed
from modelcheck.ir.sparse import collection_sizes, has_boxed_part, sparsify
from modelcheck.ir.stmt import Assign, FieldPlace, KeyPlace, Parameter, Place
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations import element_type, same_erased_type, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import BagValue, MapValue, Record, Value, is_tuple
from modelcheck.passes.range_analysis import infer_bounds
from modelcheck.semantics.interpreter.domains import bounds_violation, is_instance
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span

MAX_MAGNITUDE: Final = (1 << 60) - 1
"""Compiled code stores an integer as its rank in a range of fewer than 2**62 values."""

_SPARE_BITS: Final = (8, 6, 4)
"""The widths to try for small integers; bits that would be padding postpone an overflow."""

_MAX_TIGHT_KEY: Final = 31
"""Keys up to this one get little headroom, because a dense collection has room for every key."""

_MIN_LENGTH: Final = 3
_DOUBLING_LENGTH: Final = 16
"""A list of this length is probably infinite, so its capacity grows faster."""
_CODE_FIELDS: Final = ("init", "actions", "claims", "refinements", "temporal", "fair")
_LEAVES: Final = (*get_args(Type), Span, Module, ex.Literal, ex.Constant)
_T = TypeVar("_T")


def needs_capacity(field: Field) -> bool:
    """Return whether the layout of a field depends on the values that it takes."""
    return not is_bounded(field.type) or has_boxed_part(field.type)


def has_fixed_layout(module: Module) -> bool:
    """Return whether the declared types decide the layouts of a spec and of those it refines."""
    modules = (module, *(refinement.abstract for refinement in module.refinements))
    return not any(needs_capacity(field) for spec in modules for field in spec.fields)


def with_capacities(module: Typed, extents: Extents) -> Typed:
    """Return the module to compile: its fields hold `extents`, with headroom.

    Integers beyond `MAX_MAGNITUDE` do not fit.  A module with a fixed layout is returned unchanged.
    """
    if has_fixed_layout(module):
        return module

    def words(min_bits: int) -> int:
        bounded = replace(module, fields=_Bounds(extents, min_bits).fields(module))
        return state_layout(sparsify(bounded, extents.sizes)).words

    fewest = words(0)
    bounds = _Bounds(extents, next((bits for bits in _SPARE_BITS if words(bits) <= fewest), 0))
    generous = _Bounds(extents, max(_SPARE_BITS))  # abstract states are not stored
    refinements = tuple(
        replace(
            refinement,
            abstract=_with_field_types(refinement.abstract, generous.fields(refinement.abstract)),
        )
        for refinement in module.refinements
    )
    bounded = _with_field_types(replace(module, refinements=refinements), bounds.fields(module))
    return sparsify(bounded, extents.sizes)


@frozen(slots=True)
class _Bounds:
    """Chooses bounds for `extents`; an integer that is not part of a key gets `min_bits`."""

    extents: Extents
    min_bits: int

    def fields(self, module: Module) -> tuple[Field, ...]:
        keys = {
            place
            for declared in module.fields
            for place in _key_records(declared.type, is_key=False)
        }
        return tuple(
            replace(declared, type=self._bound(declared.type, declared.name, keys, is_key=False))
            for declared in module.fields
        )

    def _bound(self, type_: Type, place: str, key_records: set[str], *, is_key: bool) -> Type:
        def inner(part: Type, at: str, *, is_key: bool = is_key) -> Type:
            return self._bound(part, at, key_records, is_key=is_key)

        match type_:
            case _ if is_bounded(type_):
                return type_
            case ty.IntType():
                return self._bound_int(type_, place, is_key=is_key)
            case ty.RecordType(name=record, fields=parts):
                is_key = is_key or record in key_records
                bounded = (
                    (name, inner(part, record_place(place, type_, name), is_key=is_key))
                    for name, part in parts
                )
                return replace(type_, fields=tuple(bounded))
            case ty.UnionType(options=options):
                numbered = enumerate(options)
                return ty.UnionType(tuple(inner(option, f"{place}/{n}") for n, option in numbered))
            case ty.ListType(element=element, max_length=length):
                length = self._list_capacity(place) if length is None else length
                return replace(type_, element=inner(element, f"{place}/element"), max_length=length)
            case ty.SetType(element=element) | ty.BagType(element=element):
                return replace(type_, element=inner(element, f"{place}/key", is_key=True))
            case ty.MapType(key=key, value=value):
                key = inner(key, f"{place}/key", is_key=True)
                return replace(type_, key=key, value=inner(value, f"{place}/value"))
            case _:
                return type_

    def _bound_int(self, type_: ty.IntType, place: str, *, is_key: bool) -> ty.IntType:
        """Grow the range outwards from the declared value that is nearest to zero."""
        low, high = type_.low, type_.high
        origin = low if low is not None else min(0, 0 if high is None else high)
        least, greatest = self.extents.ranges.get(place, (origin, origin))
        if low is None:
            below = _with_headroom(origin - least, 0, is_key=is_key) if least < origin else 0
            low = min(origin, max(origin - below, -MAX_MAGNITUDE - 1))
        if high is None:
            above = _with_headroom(max(0, greatest - origin), self.min_bits, is_key=is_key)
            high = max(origin, min(origin + above, MAX_MAGNITUDE))
        return ty.IntType(low, high)

    def _list_capacity(self, place: str) -> int:
        length = self.extents.lengths.get(place, 0)
        spare = length if length >= _DOUBLING_LENGTH else (length + 1) // 2
        return max(_MIN_LENGTH, length + spare)


def _with_headroom(magnitude: int, min_bits: int, *, is_key: bool) -> int:
    """Return a larger magnitude.  Its bits grow geometrically, so widenings are few."""
    if is_key and magnitude < _MAX_TIGHT_KEY:
        return (1 << max(2, (magnitude + 1).bit_length())) - 1
    bits = max(1, magnitude.bit_length())
    return (1 << max(min_bits, bits + max(1, bits // 2))) - 1


def _key_records(type_: Type, *, is_key: bool) -> set[str]:
    """Return the names of the records that are part of a key or a set member."""
    match type_:
        case ty.RecordType(name=name, fields=parts):
            inner = (_key_records(part, is_key=is_key) for _, part in parts)
            return ({name} if is_key else set[str]()).union(*inner)
        case ty.UnionType(options=options):
            return set[str]().union(*(_key_records(option, is_key=is_key) for option in options))
        case ty.ListType(element=element):
            return _key_records(element, is_key=is_key)
        case ty.SetType(element=element) | ty.BagType(element=element):
            return _key_records(element, is_key=True)
        case ty.MapType(key=key, value=value):
            return _key_records(key, is_key=True) | _key_records(value, is_key=is_key)
        case _:
            return set()


# --- Propagate the capacities of the fields into the code, so that it needs few conversions.
#
#     self.seen.add(n + 1)          the union is built as a `set[0..7]`, the type of `seen`
#     require(m in self.wire)       `m` has the type of a member of `wire`
#
# Range analysis derives all other temporaries from the types of the field reads.


def _with_field_types(module: Typed, bounded: tuple[Field, ...]) -> Typed:
    """Return the module with these fields, which have bounds where its own have none."""
    pairs = zip(module.fields, bounded, strict=True)
    changed = {new.name: new.type for old, new in pairs if new != old}
    if not changed:
        return module
    retyper = _Retyper(changed)
    code = {name: retyper.rewrite(getattr(module, name)) for name in _CODE_FIELDS}
    return replace(module, fields=bounded, **code)


class _Retyper:
    """A bottom-up rewriter of any part of a module.  A shared helper stays shared."""

    def __init__(self, types: Mapping[str, Type]) -> None:
        self._types = types
        self._cache: dict[int, tuple[object, object]] = {}

    def rewrite(self, node: _T) -> _T:
        cached = self._cache.get(id(node))
        if cached is None:
            cached = self._cache[id(node)] = node, self._retype(self._rewrite_children(node))
        return cast("_T", cached[1])

    def _rewrite_children(self, node: object) -> object:
        if type(node) is tuple:
            parts = cast("tuple[object, ...]", node)
            rewritten = tuple(map(self.rewrite, parts))
            is_same = all(a is b for a, b in zip(parts, rewritten, strict=True))
            return parts if is_same else rewritten
        if not is_dataclass(node) or isinstance(node, _LEAVES):
            return node
        changed: dict[str, Any] = {}  # Any: the type of a field depends on the node
        for attribute in fields(node):
            before = getattr(node, attribute.name)
            if (after := self.rewrite(before)) is not before:
                changed[attribute.name] = after
        return replace(cast("Any", node), **changed) if changed else node

    def _retype(self, node: object) -> object:
        if isinstance(node, ex.FieldRead | FieldPlace) and node.name in self._types:
            return replace(node, type=self._types[node.name])
        if isinstance(node, Assign) and (target := self._stored_type(node.place)) is not None:
            return replace(node, value=_built_as(node.value, target))
        if isinstance(node, Action):
            parameters = _narrow_parameters(node.function.parameters)
            return replace(node, function=replace(node.function, parameters=parameters))
        return node

    def _stored_type(self, place: Place) -> Type | None:
        """Return the type of a place inside a field that has capacities."""
        if isinstance(place, FieldPlace):
            return self._types.get(place.name)
        match self._stored_type(place.base) if isinstance(place, KeyPlace) else None:
            case ty.MapType(value=item) | ty.ListType(element=item):
                return item
            case _:
                return None


def _built_as(expr: Expr, target: Type) -> Expr:
    """Return a collection with the type of the place that receives all its elements."""
    if isinstance(target, ty.SetType):
        if isinstance(expr, ex.SetBinary) and expr.op is ex.SetOp.UNION:
            left, right = _built_as(expr.left, target), _built_as(expr.right, target)
            return replace(expr, left=left, right=right, type=target)
        if isinstance(expr, ex.SetLiteral):
            return replace(expr, type=target)
    if isinstance(target, ty.ListType) and isinstance(expr, ex.Concat | ex.ListLiteral):
        return replace(expr, type=target)
    return expr


def _narrow_parameters(parameters: tuple[Parameter, ...]) -> tuple[Parameter, ...]:
    """Bound the parameters by their domains.

    A member that does not fit its parameter is skipped, so the bounds must be sound.  Those of a
    helper's result need not be: its fixpoint iteration may end early.
    """
    types: dict[str, Type] = {}
    for parameter in parameters:
        types[parameter.name] = (
            parameter.type
            if parameter.domain is None
            or any(isinstance(node, ex.Call) for node in walk(parameter.domain))
            else _narrow(parameter.type, element_type(infer_bounds(parameter.domain, types)))
        )
    return tuple(replace(parameter, type=types[parameter.name]) for parameter in parameters)


def _narrow(declared: Type, inferred: Type) -> Type:
    """Return `declared` with the bounds of `inferred` where it has none."""
    if is_bounded(declared):
        return declared
    if isinstance(declared, ty.UnionType):
        return ty.UnionType(tuple(_narrow(option, inferred) for option in declared.options))
    match [
        declared,
        *(member for member in union_members(inferred) if same_erased_type(member, declared)),
    ]:
        case [ty.IntType() as own, ty.IntType() as other]:
            low = other.low if own.low is None else own.low
            high = other.high if own.high is None else own.high
            return (
                own
                if low is not None and high is not None and low > high
                else ty.IntType(low, high)
            )
        case [ty.RecordType() as own, ty.RecordType() as other]:
            pairs = zip(own.fields, other.fields, strict=True)
            return replace(own, fields=tuple((n, _narrow(a, b)) for (n, a), (_, b) in pairs))
        case [ty.ListType() as own, ty.ListType() as other]:
            length = other.max_length if own.max_length is None else own.max_length
            return replace(own, element=_narrow(own.element, other.element), max_length=length)
        case [ty.SetType() as own, ty.SetType() as other]:
            return replace(own, element=_narrow(own.element, other.element))
        case [ty.MapType() as own, ty.MapType() as other]:
            return replace(
                own, key=_narrow(own.key, other.key), value=_narrow(own.value, other.value)
            )
        case _:
            return declared


# --- The ranges of the integers and the sizes of the collections that have been seen, by place.
#
# A place is a position in the type of a field, such as `log/value/element`.  The field of a named
# record is one place wherever the record occurs, so that its values need no conversion.

FieldValue: TypeAlias = tuple[Field, Value]
"""A field as it is declared, and a value of it."""


@dataclass(slots=True)
class Extents:
    """What a layout must hold.  It only grows."""

    ranges: dict[str, tuple[int, int]] = field(default_factory=dict[str, tuple[int, int]])
    """The least and greatest value of each unbounded integer."""
    lengths: dict[str, int] = field(default_factory=dict[str, int])
    """The greatest length of each list that has an unbounded part."""
    sizes: dict[str, int] = field(default_factory=dict[str, int])
    """The most entries of each set, map and bag, by the places of `ir.sparse`."""

    def add_values(self, values: Iterable[FieldValue]) -> None:
        for declared, value in values:
            self._measure(value, declared.type, declared.name)
            for place, size in collection_sizes(declared, value).items():
                self.sizes[place] = max(size, self.sizes.get(place, 0))

    def merge(self, other: Extents) -> None:
        for place, bounds in other.ranges.items():
            for bound in bounds:
                self.add_number(place, bound)
        for own, theirs in ((self.lengths, other.lengths), (self.sizes, other.sizes)):
            own.update({place: max(size, own.get(place, 0)) for place, size in theirs.items()})

    def add_number(self, place: str, number: int) -> None:
        low, high = self.ranges.get(place, (number, number))
        self.ranges[place] = min(low, number), max(high, number)

    def exceeds(self, magnitude: int, size: float = math.inf) -> bool:
        """Return whether an integer is beyond `magnitude`, or a collection larger than `size`."""
        sizes = (*self.lengths.values(), *self.sizes.values())
        return any(length > size for length in sizes) or any(
            max(~low, high) > magnitude for low, high in self.ranges.values()
        )

    def _measure(self, value: Value, type_: Type, place: str) -> None:
        if is_bounded(type_):
            return
        match [type_, value]:
            case ty.IntType(), int() as number:
                self.add_number(place, number)
            case ty.RecordType() as record, Record(values=values):
                for (name, part), inner in zip(record.fields, values, strict=True):
                    self._measure(inner, part, record_place(place, record, name))
            case ty.UnionType(options=options), _:
                for index, option in enumerate(options):
                    is_other_range = isinstance(option, ty.IntType) and bounds_violation(
                        value, option, ""
                    )
                    if is_instance(value, option) and not is_other_range:
                        self._measure(value, option, f"{place}/{index}")
            case ty.ListType(element=element), tuple() as items:
                self.lengths[place] = max(len(items), self.lengths.get(place, 0))
                for item in items:
                    self._measure(item, element, f"{place}/element")
            case ty.SetType(element=element), frozenset() as members:
                for member in members:
                    self._measure(member, element, f"{place}/key")
            case ty.MapType(key=key, value=item), MapValue(items=entries):
                for name, inner in entries:
                    self._measure(name, key, f"{place}/key")
                    self._measure(inner, item, f"{place}/value")
            case ty.BagType(element=element), BagValue(counts=counts):
                for member, _ in counts:
                    self._measure(member, element, f"{place}/key")
            case _:
                return


def record_place(place: str, record: ty.RecordType, name: str) -> str:
    """Return the place of the field `name` of the record at `place`."""
    return f"{place}/{name}" if is_tuple(record.name) else f"{record.name}:{name}"


def extents_of(values: Iterable[FieldValue]) -> Extents:
    extents = Extents()
    extents.add_values(values)
    return extents
