"""Map z3 state variables to source expressions, such as `self.ready[Value.ONE]`."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace

from modelcheck.ir.module import Module
from modelcheck.ir.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    StrType,
    Type,
    show_type,
)
from modelcheck.ir.values import Atom, Value, format_value
from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.smt.terms import Term
from modelcheck.symbolic.values.algebra import EncodingError
from modelcheck.symbolic.values.flattening import key_domain


@dataclass(frozen=True, slots=True, eq=False)
class SourceName:
    """The Python expression for a z3 variable.

    The expression raises unless all of `presence_bits` are true.
    """

    term: Term
    text: str
    presence_bits: tuple[Term, ...] = ()
    members: tuple[str, ...] | None = None
    """For an enum: the source of each member, by index."""
    all_values_of: str | None = None
    """For an integer dict value: the source of the dict, for printing `sum(...)`."""
    negation: str | None = None
    """For a Boolean: the source of its negation, if that is not `not <text>`."""


SourceNames = Mapping[int, SourceName]
"""Source names by z3 term id."""


def source_names(system: TransitionSystem) -> SourceNames:
    """Return the source names of the state variables and symbolic parameters.

    Raises: `EncodingError` unless every field consists of integers, Booleans and enums.
    """
    sources = [SourceName(term, name) for name, term in system.parameters.items()]
    terms = iter(system.current)
    for each, type_ in zip(system.normal.module.fields, system.types, strict=True):
        sources += _AccessPath(each.name, f"self.{each.name}", terms).leaf_names(type_)
    return {each.term.get_id(): each for each in sources}


def is_counter_system(module: Module) -> bool:
    """Return whether the state consists only of nameable integers, Booleans and enums."""
    return all(_has_source_name(each.type) for each in module.fields)


def _has_source_name(type_: Type) -> bool:
    match type_:
        case BoolType() | IntType() | NoneType() | EnumType():
            return True
        case RecordType(fields=fields):
            return all(_has_source_name(inner_type) for _, inner_type in fields)
        case SetType(element):
            return _is_nameable_key(element)
        case MapType(key, value_type):
            return _is_nameable_key(key) and _has_source_name(value_type)
        case _:
            return False


def _is_nameable_key(type_: Type) -> bool:
    return isinstance(type_, BoolType | IntType | NoneType | EnumType)


@dataclass(frozen=True, slots=True, eq=False)
class _AccessPath:
    """The source expression for part of a field, and an iterator over the remaining variables."""

    field: str
    text: str
    terms: Iterator[Term]
    presence_bits: tuple[Term, ...] = ()
    parent_dict: str | None = None

    def leaf_names(self, type_: Type) -> Iterator[SourceName]:
        """Yield the source names of the leaves of `type_`, in flattening order."""
        match type_:
            case BoolType():
                yield SourceName(next(self.terms), self.text, self.presence_bits)
            case IntType():
                term = next(self.terms)
                yield SourceName(
                    term, self.text, self.presence_bits, all_values_of=self.parent_dict
                )
            case NoneType():
                return
            case StrType(members=members):
                texts = tuple(map(format_value, members))
                yield SourceName(next(self.terms), self.text, self.presence_bits, texts)
            case EnumType(name, members):
                texts = tuple(f"{name}.{each}" for each in members)
                yield SourceName(next(self.terms), self.text, self.presence_bits, texts)
            case RecordType(fields=fields):
                for part, inner_type in fields:
                    yield from replace(
                        self, text=f"{self.text}.{part}", parent_dict=None
                    ).leaf_names(inner_type)
            case SetType(element):
                for key in key_domain(element):
                    yield self._membership_name(self._format_key(key, element))
            case MapType(inner_type, value_type):
                for key in key_domain(inner_type):
                    yield from self._entry_names(self._format_key(key, inner_type), value_type)
            case _:
                reason = f"values of {show_type(type_)}, which are not integers, Booleans and enums"
                raise self._encoding_error(reason)

    def _entry_names(self, key: str, value_type: Type) -> Iterator[SourceName]:
        presence = self._membership_name(key)
        yield presence
        presence_bits = (*self.presence_bits, presence.term)
        text = f"{self.text}[{key}]"
        yield from replace(
            self, text=text, presence_bits=presence_bits, parent_dict=self.text
        ).leaf_names(value_type)

    def _membership_name(self, key: str) -> SourceName:
        text, negation = f"{key} in {self.text}", f"{key} not in {self.text}"
        return SourceName(next(self.terms), text, self.presence_bits, negation=negation)

    def _format_key(self, key: Value, inner_type: Type) -> str:
        match key:
            case Atom(type_name, name) if isinstance(inner_type, EnumType):
                return f"{type_name}.{name}"
            case bool() | int() | str() | None:
                return format_value(key)
            case _:
                reason = f"keys of {show_type(inner_type)}, which have no names in the source"
                raise self._encoding_error(reason)

    def _encoding_error(self, reason: str) -> EncodingError:
        return EncodingError(f"the field `{self.field}` has {reason}")
