"""Map a spec's names, types and values to their TLA+ representation.

a symmetric sort     a set of model values, defined in the configuration
an ordered sort      the numbers from 1; model values if mixed with other kinds of values
an enum              strings; model values if mixed with other kinds of values
a string             likewise; spelled as an identifier unless it is printable ASCII
None                 a model value, as is an unassigned local of a process
a record             a record, with a `type` field if mixed with other record types
set, dict, list      a set, a function, a sequence

A `Counter` is a bag, and a string that grows is a sequence of characters.  The tuples of a union
differ by `Len`.  An ordered sort of model values gets an operator `LessSort`.  If two enums in a
union share a member's name, it becomes `Enum_member`.

A name that TLA+ reserves gets a suffix, as in `Len_2` and `Naturals_2.tla`.  A non-ASCII letter
becomes its code point, as in `zu00E4hler`.  The module's header lists the renamed identifiers, and
`mc replay` maps them back.  A comment bracket in a docstring gets a space.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from typing import Final

from modelcheck.ir import types as ty
from modelcheck.ir import values as val
from modelcheck.ir.module import Module
from modelcheck.ir.type_relations import unorderable_component
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.frozen import frozen
from modelcheck.source.span import NO_SPAN, Span
from modelcheck.tla.prelude import RESERVED
from modelcheck.tla.syntax import (
    Precedence,
    Term,
    apply_function,
    apply_operator,
    bracketed_list,
    concat,
    infix_operation,
    prefix_operation,
    sequence_literal,
    set_literal,
    string_literal,
    to_identifier,
    unique_name,
)
from modelcheck.tla.union_representation import Encoding, choose_encoding, element_names

NONE = apply_operator("None")

_MAX_CHAIN_LENGTH: Final = 32
"""Longer `@@` chains become balanced trees, since printing and parsing them is recursive."""


@frozen(slots=True)
class ValueEncoding:
    """The TLA+ names and value representations of one spec."""

    names: Mapping[str, str]
    """The TLA+ identifier of each type, constant, field and method."""
    orders: Mapping[str, str]
    """The name of the `<` operator of each totally ordered record or sort."""
    taken: frozenset[str]
    """All names that are reserved or in use at the top level of the module."""
    encoding: Encoding
    constants: Mapping[str, Value]
    """The constants that have a TLA+ identifier of their own; the others are inlined."""
    integers: frozenset[int] | None = None
    """If given, the only values that `type_set` has for an integer without bounds."""

    def reference(self, name: str) -> Term:
        """Return a reference to a type, constant, field or method of the spec."""
        return apply_operator(self.names[name])

    def local_name(self, name: str) -> str:
        """Return an identifier for a local that does not clash with a top-level name."""
        plain = to_identifier(name)
        return unique_name(f"the_{plain}", self.taken) if plain in self.taken else plain

    def member(self, type_name: str, name: str) -> Term:
        """Return a member of an enum, or an element of a sort of model values."""
        spelling = self.encoding.atoms.get((type_name, name), name)
        is_model_value = type_name in self.encoding.model_values
        return apply_operator(spelling) if is_model_value else Term(string_literal(spelling))

    def attribute(self, value: Term, name: str) -> Term:
        """Return the field `name` of a record or tuple."""
        if name.isdecimal():
            return apply_function(value, Term(str(int(name) + 1)))
        return Term(
            concat(value.parenthesized_for(Precedence.APPLIED), f".{self.encoding.fields[name]}")
        )

    def literal(self, value: Value, span: Span = NO_SPAN) -> Term:
        """Translate a constant value."""
        match value:
            case None:
                return NONE
            case bool():
                return Term("TRUE" if value else "FALSE")
            case int():
                return Term(str(value), Precedence.ATOM if value >= 0 else Precedence.SUM)
            case str():
                return self.member(ty.STR.name, value)
            case val.Atom(type_name, name, index):
                is_sort = isinstance(self.encoding.types.get(type_name), ty.SortType)
                if is_sort and type_name not in self.encoding.model_values:
                    return Term(str(index + 1))
                return self.member(type_name, name)
            case val.Record(type_name, names, values):
                parts = [self.literal(item, span) for item in values]
                return self.record(type_name, names, parts)
            case frozenset():
                return set_literal(
                    [self.literal(item, span) for item in val.sorted_canonically(value)]
                )
            case tuple():
                return sequence_literal([self.literal(item, span) for item in value])
            case val.MapValue(items):
                pairs = [(self.literal(k, span), self.literal(v, span)) for k, v in items]
                return function_literal(pairs)
            case val.BagValue(counts):
                pairs = [(self.literal(k, span), Term(str(n))) for k, n in counts]
                return function_literal(pairs)

    def record(self, type_name: str, names: Iterable[str], values: Iterable[Term]) -> Term:
        """Return a record or tuple constructor."""
        if val.is_tuple(type_name):
            return sequence_literal(list(values))
        encoding = self.encoding
        if type_name in encoding.model_values:
            return self.member(type_name, *element_names(encoding.types[type_name]))
        tags = [f"{encoding.tag} |-> {string_literal(type_name)}"]
        parts = tags if type_name in encoding.tagged else []
        pairs = zip(names, values, strict=True)
        rows = [concat(f"{encoding.fields[name]} |-> ", value.text) for name, value in pairs]
        return Term(bracketed_list("[", [*parts, *rows], "]"))

    # Types as sets

    def type_set(self, type_: Type, span: Span = NO_SPAN) -> Term:
        """Return the set of all values of a type."""
        match type_:
            case ty.BoolType():
                return Term("BOOLEAN")
            case ty.NoneType():
                return Term(concat("{", NONE.text, "}"))
            case ty.IntType(low=int() as low, high=int() as high):
                return infix_operation(
                    self.literal(low), "..", self.literal(high), Precedence.RANGE
                )
            case ty.IntType() if self.integers is not None:
                return self.literal(self.integers)
            case ty.IntType(None, None):
                return Term("Int")
            case ty.IntType(0, None):
                return Term("Nat")
            case ty.IntType(low, high):
                n = self.local_name("i")
                relation, bound = ("<=", high) if low is None else (">=", low)
                return Term(
                    concat(rf"{{{n} \in Int : {n} {relation} ", self.literal(bound).text, "}")
                )
            case ty.StrType(members=members):
                return self.literal(frozenset(members))
            case ty.EnumType(name) | ty.SortType(name):
                return self.reference(name)
            case ty.RecordType(name) if not val.is_tuple(name):
                return self.reference(name) if self.integers is None else self.record_set(type_)
            case ty.RecordType(fields=[(_, only)]):
                return Term(concat("[1..1 -> ", self.type_set(only, span).text, "]"))
            case ty.RecordType(fields=fields):
                sets = [self.type_set(item, span) for _, item in fields]
                texts = [
                    concat(r"\X " if n else "", set_.parenthesized_for(Precedence.ATOM))
                    for n, set_ in enumerate(sets)
                ]
                return Term(
                    concat(*(concat(" " if n else "", t) for n, t in enumerate(texts))),
                    Precedence.PRODUCT,
                )
            case ty.UnionType(options):
                return set_union([self.type_set(option, span) for option in options])
            case ty.SetType(element):
                return prefix_operation("SUBSET ", self.type_set(element, span))
            case ty.MapType(key, value):
                keys, values = self.type_set(key, span), self.type_set(value, span)
                d = self.local_name("d" * _nesting_depth(type_))
                inner = concat(f"[{d} -> ", values.text, "]")
                domains = keys.parenthesized_for(Precedence.APPLIED)
                text = concat("UNION {", inner, rf" : {d} \in SUBSET ", domains, "}")
                return Term(text, Precedence.APPLIED)
            case ty.BagType(element):
                return self.type_set(ty.MapType(element, ty.IntType(1, type_.max_count)), span)
            case ty.ListType(element, max_length):
                if max_length is None:
                    return apply_operator("Seq", self.type_set(element, span))
                n = self.local_name("n" * _nesting_depth(type_))
                inner = concat(f"[1..{n} -> ", self.type_set(element, span).text, "]")
                text = concat("UNION {", inner, rf" : {n} \in 0..{max_length}", "}")
                return Term(text, Precedence.APPLIED)
            case _:
                raise unsupported_error(span, f"the set of all values of {ty.show_type(type_)}")

    def record_set(self, type_: ty.RecordType) -> Term:
        """Return the set of all records of a type: `[field : Set, ...]`."""
        encoding, name = self.encoding, type_.name
        if name in encoding.model_values:
            return set_literal([self.record(name, (), ())])
        parts = [f"{encoding.tag} : {{{string_literal(name)}}}"] if name in encoding.tagged else []
        rows = [
            concat(f"{encoding.fields[field]} : ", self.type_set(item).text)
            for field, item in type_.fields
        ]
        return Term(bracketed_list("[", [*parts, *rows], "]"))


def build_value_encoding(
    module: Module, other_names: Collection[str], encoding: Encoding
) -> ValueEncoding:
    """Assign TLA+ names to a module's types, constants and fields, and to `other_names`."""
    atoms = encoding.atoms.items()
    taken = {
        *RESERVED,
        *(atom for (type_name, _), atom in atoms if type_name in encoding.model_values),
    }

    def fresh(name: str) -> str:
        spelling = unique_name(to_identifier(name), taken)
        taken.add(spelling)
        return spelling

    named = [declared.type.name for declared in module.named]
    named += [declared.name for declared in (*module.constants, *module.fields)]
    names = {name: fresh(name) for name in dict.fromkeys([*named, *other_names])}
    ordered_types = (
        declared.type for declared in module.named if unorderable_component(declared.type) is None
    )
    orders = {type_.name: fresh(f"Less{names[type_.name]}") for type_ in ordered_types}
    members = {*(field.name for field in module.fields), *other_names}
    constants = {
        constant.name: constant.value
        for constant in module.constants
        if constant.name not in members
    }
    return ValueEncoding(names, orders, frozenset(taken), encoding, constants)


def fields_by_variable(module: Module) -> dict[str, str]:
    """Map each TLA+ variable name to the spec's field name."""
    names = build_value_encoding(module, (), choose_encoding(module)).names
    return {names[field.name]: field.name for field in module.fields}


def _nesting_depth(type_: Type) -> int:
    """Return how deeply dicts and lists nest in `type_`: each level binds its own name."""
    match type_:
        case ty.MapType(key, value):
            return 1 + max(_nesting_depth(key), _nesting_depth(value))
        case ty.ListType(element) | ty.BagType(element):
            return 1 + _nesting_depth(element)
        case ty.SetType(element):
            return _nesting_depth(element)
        case ty.UnionType(options):
            return max(map(_nesting_depth, options))
        case ty.RecordType(name, fields) if val.is_tuple(name):
            return max(_nesting_depth(item) for _, item in fields)
        case _:
            return 0


def set_union(sets: list[Term]) -> Term:
    result = sets[0]
    for set_ in sets[1:]:
        result = infix_operation(result, r"\union", set_, Precedence.SET, chains=True)
    return result


def function_literal(pairs: list[tuple[Term, Term]]) -> Term:
    """Return `k :> v @@ ...`, or the empty sequence if there are no pairs."""
    if len(pairs) > _MAX_CHAIN_LENGTH:
        half = len(pairs) // 2
        left, right = function_literal(pairs[:half]), function_literal(pairs[half:])
        return infix_operation(left, "@@", right, Precedence.MERGE)
    result: Term | None = None
    for key, value in reversed(pairs):
        singleton = infix_operation(key, ":>", value, Precedence.SET)
        result = (
            singleton
            if result is None
            else infix_operation(singleton, "@@", result, Precedence.MERGE, chains=True)
        )
    return result or Term("<<>>")


def unsupported_error(
    span: Span, what: str, advice: str = "write it another way, or keep it out"
) -> SpecError:
    """Return the error for a construct that TLA+ cannot express."""
    return SpecError(UnsupportedInTla(what, advice, span=span))


class UnsupportedInTla(Diagnostic):
    """The spec uses a construct that TLA+ or TLC cannot express."""

    code = "MC610"
    message_template = "TLA+ cannot say {what}"
    help_template = "{advice} (the spec compiles; only `mc export` lacks this form)"

    what: str
    advice: str
