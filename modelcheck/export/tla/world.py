"""What the values of a spec are in TLA+, and what its names are there.

a symmetric sort     a set of model values, which the configuration gives
an ordered sort      the numbers from 1; model values where other kinds of values stand beside them
an enum              strings; model values where other kinds of values stand beside them
None                 a model value
a record             a record, with a `type` where another kind of record stands beside it
set, dict, list      a set, a function, a sequence
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.export.tla.encoding import Encoding, encoding_of
from modelcheck.export.tla.errors import Unsayable
from modelcheck.export.tla.identifiers import identifier, string, unique
from modelcheck.export.tla.layout import beside, listed
from modelcheck.export.tla.library import RESERVED
from modelcheck.export.tla.pieces import NOTHING, Level, Piece, applied, indexed, infix, prefixed
from modelcheck.ir.type_relations.order import unordered_part
from modelcheck.ir.types import (
    BoolType,
    EnumType,
    IntType,
    ListType,
    MapType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    Type,
    UnionType,
    show_type,
)
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, Value, is_tuple, ordered
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import NOWHERE, Span

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from modelcheck.ir.module import Module

NONE = applied("None")


@dataclass(frozen=True, slots=True)
class World:
    """The names and kinds of values of one spec."""

    names: Mapping[str, str]
    """What the names of the whole spec are in TLA+: types, constants, fields, methods."""
    orders: Mapping[str, str]
    """The name of the `<` operator of each totally ordered record or sort."""
    taken: frozenset[str]
    """All names that are reserved or in use at the top level of the module."""
    encoding: Encoding

    def reference(self, name: str) -> Piece:
        """Return a reference to a type, constant, field or method of the spec."""
        return applied(self.names[name])

    def local(self, name: str) -> str:
        """Give the name of a parameter or bound variable: no other one of the module's."""
        plain = identifier(name)
        return unique(f"the_{plain}", self.taken) if plain in self.taken else plain

    def member(self, type_name: str, name: str) -> Piece:
        """Return a member of an enum, or an element of a sort of model values."""
        spelling = self.encoding.atoms.get((type_name, name), name)
        is_model_value = type_name in self.encoding.model_values
        return applied(spelling) if is_model_value else Piece(string(spelling))

    def attribute(self, value: Piece, name: str) -> Piece:
        """Return the field `name` of a record or tuple."""
        if name.isdecimal():
            return indexed(value, Piece(str(int(name) + 1)))
        return Piece(beside(value.at(Level.APPLIED), f".{self.encoding.fields[name]}"))

    def literal(self, value: Value, span: Span = NOWHERE) -> Piece:
        """Give a value that is written out."""
        match value:
            case None:
                return NONE
            case bool():
                return Piece("TRUE" if value else "FALSE")
            case int():
                return Piece(str(value), Level.ATOM if value >= 0 else Level.SUM)
            case Atom(type_name, name, index):
                is_sort = isinstance(self.encoding.types.get(type_name), SortType)
                if is_sort and type_name not in self.encoding.model_values:
                    return Piece(str(index + 1))
                return self.member(type_name, name)
            case Record(type_name, names, values):
                parts = [self.literal(each, span) for each in values]
                return self.record(type_name, names, parts)
            case frozenset():
                return _braced([self.literal(each, span) for each in ordered(value)])
            case tuple():
                return sequence([self.literal(each, span) for each in value])
            case MapValue(items):
                pairs = [(self.literal(k, span), self.literal(v, span)) for k, v in items]
                return pairs_of(pairs)
            case BagValue(counts):
                pairs = [(self.literal(k, span), Piece(str(n))) for k, n in counts]
                return pairs_of(pairs)

    def record(self, type_name: str, names: Iterable[str], values: Iterable[Piece]) -> Piece:
        """Give a record, or a tuple, of these parts."""
        if is_tuple(type_name):
            return sequence(list(values))
        encoding = self.encoding
        parts = [f"{encoding.tag} |-> {string(type_name)}"] if type_name in encoding.tagged else []
        pairs = zip(names, values, strict=True)
        rows = [beside(f"{encoding.fields[name]} |-> ", value.text) for name, value in pairs]
        return Piece(listed("[", [*parts, *rows], "]"))

    # Types as sets

    def set_of(self, type_: Type, span: Span = NOWHERE) -> Piece:
        """Give the set of all values of a type."""
        match type_:
            case BoolType():
                return Piece("BOOLEAN")
            case NoneType():
                return Piece(beside("{", NONE.text, "}"))
            case IntType(low=int() as low, high=int() as high):
                return infix(self.literal(low), "..", self.literal(high), Level.RANGE)
            case IntType(low):
                return Piece("Int" if low is None or low < 0 else "Nat")
            case EnumType(name) | SortType(name):
                return self.reference(name)
            case RecordType(name) if not is_tuple(name):
                return self.reference(name)
            case RecordType(fields=fields):
                sets = [self.set_of(each, span) for _, each in fields]
                texts = [
                    beside(r"\X " if n else "", each.at(Level.ATOM)) for n, each in enumerate(sets)
                ]
                return Piece(
                    beside(*(beside(" " if n else "", t) for n, t in enumerate(texts))),
                    Level.PRODUCT,
                )
            case UnionType(options):
                return union([self.set_of(each, span) for each in options])
            case SetType(element):
                return prefixed("SUBSET ", self.set_of(element, span), Level.APPLIED)
            case MapType(key, value):
                keys, values = self.set_of(key, span), self.set_of(value, span)
                d = self.local("d" * _nesting(type_))
                inner = beside(f"[{d} -> ", values.text, "]")
                return Piece(
                    beside("UNION {", inner, rf" : {d} \in SUBSET ", keys.at(Level.APPLIED), "}"),
                    Level.APPLIED,
                )
            case ListType(element, max_length):
                if max_length is None:
                    return applied("Seq", self.set_of(element, span))
                n = self.local("n" * _nesting(type_))
                inner = beside(f"[1..{n} -> ", self.set_of(element, span).text, "]")
                return Piece(
                    beside("UNION {", inner, rf" : {n} \in 0..{max_length}", "}"), Level.APPLIED
                )
            case _:
                raise SpecError(unsayable(f"the set of all values of {show_type(type_)}", span))

    def fields_of(self, type_: RecordType) -> Piece:
        """Give the set of all records of a type, by their fields."""
        encoding, name = self.encoding, type_.name
        parts = [f"{encoding.tag} : {{{string(name)}}}"] if name in encoding.tagged else []
        rows = [
            beside(f"{encoding.fields[field]} : ", self.set_of(each).text)
            for field, each in type_.fields
        ]
        return Piece(listed("[", [*parts, *rows], "]"))


def world_of(module: Module, others: Iterable[str], encoding: Encoding) -> World:
    """Give the world of a module, which has `others`, names that no type or field has."""
    atoms = encoding.atoms.items()
    taken = {*RESERVED, *(each for (of, _), each in atoms if of in encoding.model_values)}

    def fresh(name: str) -> str:
        found = unique(identifier(name), taken)
        taken.add(found)
        return found

    named = [each.type.name for each in module.named]
    named += [each.name for each in (*module.constants, *module.fields)]
    names = {name: fresh(name) for name in dict.fromkeys([*named, *others])}
    ordered_types = (each.type for each in module.named if unordered_part(each.type) is None)
    orders = {each.name: fresh(f"Less{names[each.name]}") for each in ordered_types}
    return World(names, orders, frozenset(taken), encoding)


def fields_by_variable(module: Module) -> dict[str, str]:
    """Give the fields of a spec by the names of their variables in its module."""
    names = world_of(module, (), encoding_of(module)).names
    return {names[each.name]: each.name for each in module.fields}


def _nesting(type_: Type) -> int:
    """Return how deeply dicts and lists nest in `type_`: each level binds its own name."""
    match type_:
        case MapType(key, value):
            return 1 + max(_nesting(key), _nesting(value))
        case ListType(element):
            return 1 + _nesting(element)
        case SetType(element):
            return _nesting(element)
        case UnionType(options):
            return max(map(_nesting, options))
        case RecordType(name, fields) if is_tuple(name):
            return max(_nesting(each) for _, each in fields)
        case _:
            return 0


def union(sets: list[Piece]) -> Piece:
    """Give the union of sets."""
    found = sets[0]
    for each in sets[1:]:
        found = infix(found, r"\union", each, Level.SET, chains=True)
    return found


def sequence(items: list[Piece]) -> Piece:
    """Give a sequence or tuple of these items."""
    return Piece(listed("<<", [each.text for each in items], ">>")) if items else Piece("<<>>")


def pairs_of(pairs: list[tuple[Piece, Piece]]) -> Piece:
    """Give the function that has these values; without any it is the empty sequence."""
    found: Piece | None = None
    for key, value in reversed(pairs):
        one = infix(key, ":>", value, Level.SET)
        found = one if found is None else infix(one, "@@", found, Level.MERGE, chains=True)
    return found or Piece("<<>>")


def _braced(items: list[Piece]) -> Piece:
    return Piece(listed("{", [each.text for each in items], "}")) if items else NOTHING


def unsayable(
    what: str, span: Span, advice: str = "write it another way, or keep it out"
) -> Unsayable:
    """Give the finding of a construct that TLA+ cannot say."""
    return Unsayable(what, advice, span=span)
