"""Choose TLA+ representations under which different Python values stay different.

TLA+ is untyped, so the alternatives of a union must not share a representation. TLC also refuses
to compare a number or a string with a value of another kind; only model values compare with all.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping

from modelcheck.ir import types as ty
from modelcheck.ir.expr import Call
from modelcheck.ir.module import Module
from modelcheck.ir.string_pool import string_pool
from modelcheck.ir.traversal import is_expr, walk
from modelcheck.ir.type_relations import is_unassigned, union_members
from modelcheck.ir.types import Type
from modelcheck.ir.values import is_tuple
from modelcheck.passes.expr_properties import compared_types
from modelcheck.source.frozen import frozen
from modelcheck.tla.prelude import KEYWORDS, RESERVED
from modelcheck.tla.syntax import escape_non_ascii, is_verbatim_string, to_identifier, unique_name


@frozen(slots=True)
class Encoding:
    """The representation of values, shared by a spec and the specs that it refines."""

    types: Mapping[str, ty.SortType | ty.EnumType | ty.RecordType]
    tagged: frozenset[str]
    """The records that need a field with the name of their class."""
    tag: str
    """The name of that field."""
    model_values: frozenset[str]
    """The sorts and enums whose elements are model values, rather than numbers or strings."""
    qualified: frozenset[str]
    """The enums that share the name of a member with another alternative of a union."""
    atoms: Mapping[tuple[str, str], str]
    """The spelling of each element that is not a number, by its type's name and its own."""
    fields: Mapping[str, str]
    """The spelling of each record field."""

    def original_names(self) -> dict[str, str]:
        """Return the spec's names for those that values spell differently in TLA+.

        A member that shares its name with another element is written as `Enum.member`.
        """
        spellings = {escape_non_ascii(name): name for name in self.tagged}
        spellings |= {spelling: name for name, spelling in self.fields.items()}
        for (type_name, name), spelling in self.atoms.items():
            spellings[spelling] = f"{type_name}.{name}" if type_name in self.qualified else name
        return {spelling: name for spelling, name in spellings.items() if spelling != name}


def choose_encoding(module: Module) -> Encoding:
    """Return the encoding for `module` and the specs that it refines."""
    types: dict[str, ty.SortType | ty.EnumType | ty.RecordType] = {}
    tagged: set[str] = set()
    model_values: set[str] = set()
    qualified: set[str] = set()
    modules = (module, *(refinement.abstract for refinement in module.refinements))
    strings = ty.StrType(members=string_pool(modules))
    for group in _comparable_type_sets(_type_groups(module)):
        options = tuple(strings if isinstance(member, ty.StrType) else member for member in group)
        named = {
            option.name: option
            for option in options
            if isinstance(option, ty.SortType | ty.EnumType | ty.RecordType)
        }
        types = named | types
        records = [name for name, type_ in named.items() if isinstance(type_, ty.RecordType)]
        if len(records) > 1:
            tagged.update(records)
        model_values.update(
            name for name, type_ in named.items() if _needs_model_values(type_, options)
        )
        counts = Counter(name for type_ in named.values() for name in element_names(type_))
        qualified.update(
            name
            for name, type_ in named.items()
            if isinstance(type_, ty.EnumType)
            and any(counts[member] > 1 for member in type_.members)
        )
    fields = _field_spellings(types.values())
    return Encoding(
        types,
        frozenset(tagged),
        next(tag for tag in ("type", "kind", "class", "record") if tag not in fields),
        frozenset(model_values),
        frozenset(qualified),
        _atom_spellings(types, model_values, qualified),
        fields,
    )


def overlapping_alternatives(type_: Type) -> list[Type]:
    """Return alternatives of a union inside `type_` that no encoding keeps apart, if there are any.

    Lists, tuples, dicts and bags are all functions in TLA+: `[]` and `{}` are both `<<>>`.
    """
    for options in _comparable_type_sets([(type_,)]):
        functions = {
            type(option): option
            for option in options
            if isinstance(option, ty.ListType | ty.MapType | ty.BagType)
            or (isinstance(option, ty.RecordType) and is_tuple(option.name))
        }
        if len(functions) > 1:
            return list(functions.values())
    return []


def element_names(type_: Type) -> tuple[str, ...]:
    """Return the names of the elements of a sort or enum, in order; none for other types."""
    match type_:
        case ty.SortType(name=name, size=size):
            return tuple(f"{name}{number + 1}" for number in range(size))
        case ty.EnumType(members=members):
            return members
        case _ if is_unassigned(type_):
            return ("Unassigned",)
        case _:
            return ()


def _needs_model_values(type_: Type, options: tuple[Type, ...]) -> bool:
    """Check whether the elements of `type_` must be model values to stand beside `options`."""
    others = [
        option
        for option in options
        if option != type_
        and not isinstance(option, ty.NoneType | ty.NeverType)
        and not (isinstance(option, ty.SortType) and option.symmetric)
    ]
    is_mixed = any(not isinstance(other, ty.EnumType) for other in others)
    if isinstance(type_, ty.SortType):
        return type_.symmetric or is_mixed
    return is_unassigned(type_) or (isinstance(type_, ty.EnumType) and is_mixed)


def _atom_spellings(
    types: Mapping[str, Type], model_values: set[str], qualified: set[str]
) -> dict[tuple[str, str], str]:
    """Spell all elements. Only strings that never meet in a union may be spelled alike."""
    spellings: dict[tuple[str, str], str] = {}
    taken = {*RESERVED, *types, *element_names(types.get(ty.STR.name, ty.STR))}
    for type_name, type_ in sorted(
        types.items(), key=lambda item: isinstance(item[1], ty.EnumType)
    ):
        is_model_value = type_name in model_values
        if isinstance(type_, ty.SortType) and not is_model_value:
            continue
        for name in element_names(type_):
            spelling = f"{type_name}_{name}" if type_name in qualified else name
            if is_model_value or spelling != name or not is_verbatim_string(name):
                spelling = unique_name(to_identifier(spelling), taken)
                if is_model_value and spelling[1:2] == "_":  # TLC would read `a_2` as of type `a`
                    spelling = unique_name(f"value_{to_identifier(name)}", taken)
                taken.add(spelling)
            spellings[type_name, name] = spelling
    return spellings


def _field_spellings(types: Iterable[Type]) -> dict[str, str]:
    records = (
        type_ for type_ in types if isinstance(type_, ty.RecordType) and not is_tuple(type_.name)
    )
    spellings = {name: name for record in records for name, _ in record.fields}
    for name in spellings:
        if name in KEYWORDS or to_identifier(name) != name:
            spellings[name] = unique_name(to_identifier(name), KEYWORDS, spellings.values())
    return spellings


def _type_groups(module: Module) -> Iterator[tuple[Type, ...]]:
    """Yield each type that the spec uses alone, and the types of compared operands together."""
    yield from ((declared.type,) for declared in (*module.named, *module.fields))
    pending = [*module.transition_functions(), *module.evaluated_claims().values()]
    pending += [body for claim in module.temporal for body in claim.bodies]
    seen: set[int] = set()
    while pending:
        function = pending.pop()
        yield from ((parameter.type,) for parameter in function.parameters)
        for node in walk(*function.body):
            yield compared_types(node)
            if is_expr(node):
                yield (node.type,)
            if isinstance(node, Call) and id(node.function) not in seen:
                seen.add(id(node.function))
                pending.append(node.function)
    for refinement in module.refinements:
        yield from _type_groups(refinement.abstract)


def _comparable_type_sets(groups: Iterable[tuple[Type, ...]]) -> Iterator[tuple[Type, ...]]:
    """Yield the sets of non-union types whose values TLC may compare with each other."""
    pending = list(dict.fromkeys(groups))
    seen = set(pending)
    for group in pending:
        options = tuple(dict.fromkeys(member for type_ in group for member in union_members(type_)))
        yield options
        by_position: dict[str, list[Type]] = {}
        for position, part in (part for option in options for part in _component_types(option)):
            by_position.setdefault(position, []).append(part)
        for parts in map(tuple, by_position.values()):
            if parts not in seen:
                seen.add(parts)
                pending.append(parts)


def _component_types(type_: Type) -> Iterable[tuple[str, Type]]:
    """Return the component types with their positions: TLC compares those in equal positions."""
    match type_:
        case ty.RecordType(fields=fields):
            return fields
        case (
            ty.SetType(element)
            | ty.ListType(element)
            | ty.BagType(element)
            | ty.IterableType(element)
        ):
            return [("[element]", element)]
        case ty.MapType(key, value):
            return [("[element]", key), ("[value]", value)]
        case ty.TupleType(items):
            return [(str(number), item) for number, item in enumerate(items)]
        case _:
            return []
