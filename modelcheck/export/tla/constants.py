"""Generate `CONSTANTS`, type sets and the symmetry set.

CONSTANTS Message, BASE          Message = {Message1, Message2}, BASE = 0 in the configuration
K == <<2, 1, 0>>                 a value for each element of an ordered sort
Phase == {"IDLE", "ASKED"}       an enum
Symmetry == Permutations(...)    of the elements that nothing tells apart
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.export.tla.definitions import Definition, define
from modelcheck.export.tla.encoding import element_names
from modelcheck.export.tla.expressions.comprehensions import function, subset
from modelcheck.export.tla.expressions.ordering import is_numeric, lexicographic
from modelcheck.export.tla.syntax.pretty_printer import concat, listed, one_line
from modelcheck.export.tla.syntax.terms import Precedence, Term, applied, indexed, infix, junction
from modelcheck.export.tla.value_encoding import sequence, union
from modelcheck.ir.types import EnumType, RecordType, SortType
from modelcheck.ir.values import Atom, MapValue, Value
from modelcheck.source.span import NO_SPAN

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.export.tla.definitions import ExportContext


@dataclass(frozen=True, slots=True)
class Constant:
    """A constant that the configuration gives a value."""

    name: str
    value: Value
    text: str
    """The value in the syntax of configurations."""
    doc: str = ""


def type_definitions(source: ExportContext) -> Iterator[Definition]:
    """Give the sets of records and of the members of enums, and the orders of records."""
    world = source.scope.world
    for each in source.module.named:
        name, type_ = world.names[each.type.name], each.type
        if isinstance(type_, RecordType):
            yield define(name, world.fields_of(type_), each.doc)
        elif isinstance(type_, EnumType):
            members = [world.member(type_.name, member).text for member in type_.members]
            yield define(name, Term(one_line(listed("{", members, "}"))), each.doc)
        if type_.name in world.orders and not is_numeric(type_, source.scope):
            yield _order(type_, source)


def _order(type_: SortType | EnumType | RecordType, source: ExportContext) -> Definition:
    """Return the `<` operator of a record, or of an ordered sort of model values."""
    world = source.scope.world
    a, scope = source.scope.free("a")
    b, scope = scope.free("b")
    first, second = Term(a), Term(b)
    if isinstance(type_, RecordType):
        body = lexicographic(type_, first, second, scope, NO_SPAN)
    else:
        order = sequence([world.member(type_.name, each) for each in element_names(type_)])
        left, right = (applied("Position", order, each) for each in (first, second))
        body = infix(left, "<", right, Precedence.COMPARE)
    return define(world.orders[type_.name], body, parameters=(first, second))


def constant_tables(source: ExportContext) -> Iterator[Definition]:
    """Give the constants whose values no configuration can say."""
    for each in source.module.constants:
        if not _fits_configuration(each.value):
            doc = source.texts.get(each.name, "")
            yield define(source.name(each.name), _table(each.value, source), doc)


def _fits_configuration(value: Value) -> bool:
    """Check whether TLC's configuration syntax has `value`. It lacks negative numbers."""
    if isinstance(value, frozenset):
        return all(map(_fits_configuration, value))
    return value >= 0 if isinstance(value, int) else value is None or isinstance(value, Atom)


def _table(value: Value, source: ExportContext) -> Term:
    world = source.scope.world
    if not isinstance(value, MapValue):
        return world.literal(value)
    atoms = [(key, held) for key, held in value.items if isinstance(key, Atom)]
    sort = world.encoding.types.get(atoms[0][0].type_name) if atoms else None
    if not isinstance(sort, SortType) or len(atoms) != sort.size:
        return world.literal(value)
    if len({held for _, held in atoms}) == 1:
        head = concat(rf"{world.local('x')} \in ", world.reference(sort.name).text)
        return Term(one_line(function(head, world.literal(atoms[0][1])).text))
    if is_numeric(sort, source.scope):
        return world.literal(tuple(held for _, held in atoms))
    return world.literal(value)


def constants(source: ExportContext, symbols: frozenset[str]) -> list[Constant]:
    """Return the constants that are among `symbols`."""
    return [each for each in _constants(source) if each.name in symbols]


def _constants(source: ExportContext) -> Iterator[Constant]:
    world, module = source.scope.world, source.module
    for each in module.named:
        if isinstance(each.type, SortType):
            names = enumerate(element_names(each.type))
            atoms = frozenset(Atom(each.type.name, name, index) for index, name in names)
            yield Constant(source.name(each.type.name), atoms, world.literal(atoms).shown, each.doc)
    for each in module.constants:
        if each.name not in world.encoding.types and _fits_configuration(each.value):
            doc = source.texts.get(each.name, "")
            yield Constant(source.name(each.name), each.value, world.literal(each.value).shown, doc)
    for type_name, type_ in world.encoding.types.items():
        if type_name in world.encoding.model_values:
            for index, name in enumerate(element_names(type_)):
                spelling = world.encoding.atoms[type_name, name]
                yield Constant(spelling, Atom(type_name, name, index), spelling)
    yield Constant("None", None, "None", "no value")


def symmetry(source: ExportContext) -> Definition | None:
    """Give the permutations of elements that nothing tells apart, if there are any."""
    sorts = [each.type for each in source.module.named if isinstance(each.type, SortType)]
    found = [_permutations(each, source) for each in sorts if each.symmetric and each.size > 1]
    if not found:
        return None
    doc = "No claim can tell these elements apart: TLC need not visit what is equal up to them."
    return define("Symmetry", union(found), doc)


def _permutations(sort: SortType, source: ExportContext) -> Term:
    """Give those permutations of a sort that leave every constant as it is."""
    world = source.scope.world
    elements = world.reference(sort.name)
    every = applied("Permutations", elements)
    p, x = Term(world.local("p")), Term(world.local("x"))
    tests: list[Term] = []
    for each in source.module.constants:
        constant = world.reference(each.name)
        match each.value:
            case Atom(type_name) if type_name == sort.name:
                tests.append(infix(indexed(p, constant), "=", constant, Precedence.COMPARE))
            case MapValue(items) if any(
                isinstance(key, Atom) and key.type_name == sort.name for key, _ in items
            ):
                if len({value for _, value in items}) > 1:
                    moved, kept = indexed(constant, indexed(p, x)), indexed(constant, x)
                    head = concat(r"\A ", x.text, r" \in ", elements.text, " : ")
                    tests.append(Term(concat(head, moved.text, " = ", kept.text), Precedence.OPEN))
            case _:
                pass
    return subset(p.shown, every, junction("/\\", tests)) if tests else every
