"""Per-type codecs between mutable Python objects and hashable frozen values.

A frozen value is canonical.  Immutable values stand for themselves, a `set` becomes a frozenset, a
`list` a tuple, and a `dict` or `Counter` the pair of its sorted keys and their values.
"""

from __future__ import annotations

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Mapping
from dataclasses import field
from functools import lru_cache, partial
from operator import call
from typing import Final, TypeAlias

from modelcheck.engines.python import value_conversion, value_interning
from modelcheck.engines.python.value_interning import Freezer, Frozen, TypeMismatch
from modelcheck.ir import types as ty
from modelcheck.ir.type_relations import string_types, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import MapValue, Record, Value, is_tuple, make_tuple_value
from modelcheck.lang import Map
from modelcheck.lang.order import class_of
from modelcheck.lang.values import VariadicTuple
from modelcheck.semantics.interpreter.domains import bounds_violation
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen
from modelcheck.tier_runtime.structure import PyObject

Thaw: TypeAlias = Callable[[PyObject], PyObject]
Decoder: TypeAlias = Callable[[Frozen], Value]

_DECODED_PER_TYPE: Final = 4096

_MAX_UNTAGGED: Final = 32
"""A dict's values are tagged with their member of a larger union.  Records with equal fields have
one hash whatever their classes, so the locations of a long process would all collide."""


def _identity(frozen: PyObject) -> PyObject:
    return frozen


@frozen(slots=True)
class Codec:
    """Freezes and thaws the values of one type.

    `freeze` raises `TypeMismatch`; `thaw` returns a new object if the type is mutable.
    """

    classes: tuple[type, ...]
    """The Python classes of the values; a union has several."""
    freeze: Freezer
    thaw: Thaw = _identity

    @property
    def is_mutable(self) -> bool:
        return self.thaw is not _identity


@frozen(slots=True)
class Codecs:
    """A program's codecs, one per type, so that values of a type share their intern tables."""

    classes: Mapping[str, type]
    is_speculative: bool = False
    _cache: dict[Type, Codec] = field(default_factory=dict[Type, Codec])
    _decoders: dict[Type, Decoder] = field(default_factory=dict[Type, Decoder])

    def for_type(self, type_: Type) -> Codec:
        """Return the codec of a field's type.

        Raises: `InternalError` for a type that no field can have.
        """
        if type_ not in self._cache:
            self._cache[type_] = self._build(type_)
        return self._cache[type_]

    def decoder(self, type_: Type) -> Decoder:
        """Return a function from the frozen values of a type to semantic values.

        It is memoised part by part, so a state costs only the parts that its step has changed.
        Like interning, this relies on equal frozen values of one type being the same value.
        """
        if type_ not in self._decoders:
            memoise = lru_cache(_DECODED_PER_TYPE, typed=True)
            self._decoders[type_] = memoise(self._build_decoder(type_))
        return self._decoders[type_]

    def _build_decoder(self, type_: Type) -> Decoder:
        match type_:
            case ty.RecordType(name, fields, mutable=True):
                names, parts = tuple(dict(fields)), [self.decoder(part) for _, part in fields]
                return lambda frozen: Record(name, names, tuple(map(call, parts, frozen)))  # pyright: ignore[reportArgumentType]
            case ty.SetType(element):
                member = self.decoder(element)
                return lambda frozen: frozenset(map(member, frozen))
            case ty.ListType(element, kind=ty.ListKind.LIST | ty.ListKind.DEQUE):
                member = self.decoder(element)
                return lambda frozen: tuple(map(member, frozen))
            case ty.ListType(
                ty.RecordType(_, ((_, key), (_, item))), kind=ty.ListKind.ORDERED_DICT
            ):
                keys, items = self.decoder(key), self.decoder(item)
                return lambda frozen: tuple(
                    make_tuple_value((keys(name), items(inner))) for name, inner in frozen
                )
            case ty.MapType(key, item, frozen=False) if len(union_members(item)) <= _MAX_UNTAGGED:
                keys, items = self.decoder(key), self.decoder(item)
                return lambda frozen: MapValue(
                    zip(map(keys, frozen[0]), map(items, frozen[1]), strict=True)
                )
            case _:
                convert, thaw = value_conversion.value_converter(type_), self.for_type(type_).thaw
                return lambda frozen: convert(thaw(frozen))

    def _pooled(self, freeze: Freezer, type_: Type) -> Freezer:
        """Return `freeze`, with a check that the string pool has a string or its characters."""
        if not self.is_speculative:
            return freeze
        pool = {member for part in string_types(type_) for member in part.members}
        is_text = ty.is_text(type_)

        def checked(obj: PyObject) -> Frozen:
            frozen = freeze(obj)
            if not pool.issuperset(obj if is_text else (obj,)):
                raise Misspeculation(obj)
            return frozen

        return checked

    def _build(self, type_: Type) -> Codec:
        match type_:
            case ty.BoolType():
                return Codec((bool,), value_interning.leaf_freezer(bool, type_))
            case ty.NoneType():
                return Codec((type(None),), value_interning.leaf_freezer(type(None), type_))
            case ty.IntType(low, high):
                return Codec((int,), value_interning.int_freezer(low, high, type_))
            case ty.StrType(members=members, is_literal=True):
                return Codec((str,), value_interning.literal_freezer(members, type_))
            case ty.ListType(max_length=bound, kind=ty.ListKind.STR):
                freeze = value_interning.text_freezer(bound, type_)
                return Codec((str, value_conversion.StoredText), self._pooled(freeze, type_))
            case ty.StrType():
                return Codec((str,), self._pooled(value_interning.leaf_freezer(str, type_), type_))
            case ty.EnumType(name) | ty.SortType(name):
                cls = self.classes[name]
                return Codec((cls,), value_interning.leaf_freezer(cls, type_))
            case ty.RecordType(name, fields, mutable=False):
                cls = tuple if is_tuple(name) else self.classes[name]
                field_freezers = tuple(self.for_type(part).freeze for _, part in fields)
                return Codec((cls,), value_interning.record_freezer(cls, field_freezers, type_))
            case ty.SetType(element, frozen=True):
                inner = self.for_type(element).freeze
                return Codec((frozenset,), value_interning.frozen_set_freezer(inner, type_))
            case ty.ListType(element, bound, kind=ty.ListKind.TUPLE):
                inner = self.for_type(element).freeze
                freeze = value_interning.variadic_tuple_freezer(inner, bound, type_)
                return Codec((tuple, VariadicTuple), freeze)
            case ty.MapType(key, item, frozen=True):
                keys, items = self.for_type(key).freeze, self.for_type(item).freeze
                return Codec((Map,), value_interning.frozen_map_freezer(keys, items, type_))
            case ty.SetType(element):
                is_sort = isinstance(element, ty.SortType)
                freeze = value_interning.set_freezer(
                    self.for_type(element).freeze, type_, is_sort=is_sort
                )
                return Codec((set,), freeze, set)
            case ty.ListType(
                ty.RecordType(_, ((_, key), (_, item))), kind=ty.ListKind.ORDERED_DICT
            ):
                return _ordered_dict_codec(self.for_type(key), self.for_type(item), type_)
            case ty.ListType(element, bound, kind=ty.ListKind.DEQUE, maxlen=maxlen):
                inner = self.for_type(element)
                freeze = value_interning.list_freezer(inner.freeze, bound, type_, deque)
                thaw_item = inner.thaw
                return Codec((deque,), freeze, lambda items: deque(map(thaw_item, items), maxlen))
            case ty.ListType(element, bound):
                inner = self.for_type(element)
                freeze = value_interning.list_freezer(inner.freeze, bound, type_)
                return Codec((list,), freeze, _list_thawer(inner))
            case ty.MapType(key, item, default=ty.DefaultFactory(default)):
                plain = self.for_type(ty.MapType(key, item))
                factory = partial(value_conversion.to_object, default, item, self.classes)
                return Codec(
                    (defaultdict,),
                    lambda obj: plain.freeze(dict(obj)),
                    lambda frozen: defaultdict(factory, plain.thaw(frozen)),
                )
            case ty.MapType(key, item):
                keys, items = self.for_type(key), self.for_type(item)
                if isinstance(item, ty.UnionType) and len(item.options) > _MAX_UNTAGGED:
                    items = self._build_union_codec(item, is_tagged=True)
                is_sort = isinstance(key, ty.SortType)
                freeze = value_interning.map_freezer(
                    keys.freeze, items.freeze, type_, is_sort=is_sort
                )
                return Codec((dict,), freeze, _dict_thawer(items))
            case ty.BagType(element, bound):
                freeze = value_interning.bag_freezer(self.for_type(element).freeze, bound, type_)
                return Codec((Counter,), freeze, _thaw_counter)
            case ty.RecordType():
                return self._build_record_codec(type_)
            case ty.UnionType():
                return self._build_union_codec(type_)
            case _:
                message = f"no field can have the type {ty.show_type(type_)}"
                raise InternalError(message)

    def _build_record_codec(self, type_: ty.RecordType) -> Codec:
        cls, parts = self.classes[type_.name], {key: self.for_type(t) for key, t in type_.fields}
        freezers = {key: codec.freeze for key, codec in parts.items()}
        thawers = [(key, codec.thaw) for key, codec in parts.items() if codec.is_mutable]

        def thaw(frozen: PyObject) -> PyObject:
            fields = dict(zip(parts, frozen, strict=True))  # Immutable parts stand for themselves.
            for key, thaw_part in thawers:
                fields[key] = thaw_part(fields[key])
            return value_conversion.build_record(cls, fields)

        if ty.is_dict_record(type_):
            return Codec((dict,), value_interning.dict_record_freezer(freezers, type_), thaw)
        return Codec((cls,), value_interning.mutable_record_freezer(cls, freezers, type_), thaw)

    def _build_union_codec(self, type_: ty.UnionType, *, is_tagged: bool = False) -> Codec:
        members = [*map(self.for_type, type_.options)]
        member_freezers = [(member.classes, member.freeze) for member in members]
        classes = tuple(cls for member in members for cls in member.classes)
        if not is_tagged and not any(member.is_mutable for member in members):
            freeze = value_interning.plain_union_freezer(member_freezers, type_)
            return Codec(classes, freeze)
        thawers = [member.thaw for member in members]
        freeze = value_interning.union_freezer(member_freezers, type_)

        def thaw(frozen: PyObject) -> PyObject:
            tag: int = frozen[0]
            return thawers[tag](frozen[1])

        return Codec(classes, freeze, thaw)


def describe_type_error(error: TypeMismatch, obj: PyObject, type_: Type, place: str) -> str:
    """Describe the part of `obj`, named `place`, for which `freeze` raised `error`."""
    try:
        violation = bounds_violation(value_conversion.to_declared_value(obj, type_), type_, place)
    except TypeError:
        violation = None
    class_name, text = type(error.obj).__name__, value_conversion.format_object(error.obj)
    described = text if text == f"a {class_name}" else f"the {class_name} {text}"
    # Values do not distinguish `set` from `frozenset`, so fall back to the object.
    return violation or f"{place} holds {described}, not of type {ty.show_type(error.type)}"


def _ordered_dict_codec(keys: Codec, items: Codec, type_: Type) -> Codec:
    def freeze(obj: PyObject) -> Frozen:
        if class_of(obj) is not OrderedDict:
            raise TypeMismatch(obj, type_)
        return tuple((keys.freeze(key), items.freeze(item)) for key, item in obj.items())

    def thaw(frozen: PyObject) -> PyObject:
        return OrderedDict((key, items.thaw(item)) for key, item in frozen)

    return Codec((OrderedDict,), freeze, thaw)


def _thaw_counter(frozen: PyObject) -> PyObject:
    counter: Counter[Frozen] = Counter()
    # `Counter.update` would add, one by one.
    super(Counter, counter).update(zip(*frozen, strict=True))
    return counter


def _list_thawer(inner: Codec) -> Thaw:
    if not inner.is_mutable:
        return list
    thaw = inner.thaw

    return lambda frozen: list(map(thaw, frozen))


def _dict_thawer(items: Codec) -> Thaw:
    thaw = items.thaw

    def thaw_flat(frozen: PyObject) -> PyObject:
        return dict(zip(*frozen))  # noqa: B905  # equal lengths, and faster without the check

    def thaw_nested(frozen: PyObject) -> PyObject:
        return dict(zip(frozen[0], map(thaw, frozen[1]), strict=True))

    return thaw_nested if items.is_mutable else thaw_flat
