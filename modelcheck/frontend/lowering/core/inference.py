"""Whole-spec facts that lowering finds by fixpoint iteration.

Lowering uses the facts of the previous round.  If it learns more, the spec is lowered again.
"""

from __future__ import annotations

import ast
from dataclasses import dataclass, field, replace
from typing import Final

from modelcheck.frontend.errors.expressions import StringValue
from modelcheck.frontend.errors.typing import RecursiveType
from modelcheck.frontend.lowering.core.dict_shapes import DictShapes
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.joins import assignable_join
from modelcheck.ir.types import (
    NEVER,
    STR,
    TEXT,
    BagType,
    ListType,
    MapType,
    RecordType,
    SetType,
    Type,
    UnionType,
)
from modelcheck.ir.values import is_tuple
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import Span

_MAX_ROUNDS: Final = 16


@dataclass
class LocalFacts:
    """What earlier rounds found about the locals of one specialisation of a function."""

    definition: ast.FunctionDef | None = None
    """The function, after locals that are reused at another type have been renamed."""
    types: dict[str, Type] = field(default_factory=dict[str, Type])
    """The locals whose first value does not determine their type."""
    unbound: set[str] = field(default_factory=set[str])
    """The locals that may be read before they are assigned.  `None` stands for unbound."""


@dataclass
class Inference:
    """The facts found so far; they only grow."""

    pool: tuple[str, ...] = ()
    """The strings that a `str` can hold."""
    pool_reader: Span | None = None
    """An operation whose table has an entry for each string of the pool."""
    growing_fields: set[str] = field(default_factory=set[str])
    """The `str` fields that are concatenated, and so are stored as lists of characters."""
    record_fields: dict[tuple[type, str], Type] = field(
        default_factory=dict[tuple[type, str], Type]
    )
    """The join of the values passed for each field of a `collections.namedtuple`."""
    fields: dict[str, Type] = field(default_factory=dict[str, Type])
    """The types of the fields whose annotations are open or missing."""
    functions: dict[object, LocalFacts] = field(default_factory=dict[object, LocalFacts])
    folded: dict[str, Span] = field(default_factory=dict[str, Span])
    """The constants whose values were used at compile time, each with such a place."""
    shapes: DictShapes = field(default_factory=DictShapes)
    compiles_undeclared_components: bool = True
    """Whether a component without an annotation is compiled; one that selects claims always is."""
    has_undeclared_components: bool = False
    unsettled: Diagnostic | None = None
    """Set if this round changed a fact: the error to report if the rounds run out."""
    rounds: int = 0

    def finish_round(self) -> bool:
        """Return whether the facts are final.  Raises: `SpecError` if they keep changing."""
        unsettled, self.unsettled = self.unsettled, None
        self.rounds += 1
        if unsettled is not None and self.rounds == _MAX_ROUNDS:
            raise SpecError(unsettled)
        if self.record_fields:
            self._refresh_records()
        return unsettled is None

    def _refresh_records(self) -> None:
        """Update the records inside every inferred type with the latest field types."""
        latest = {(cls.__name__, name): each for (cls, name), each in self.record_fields.items()}

        def refresh(type_: Type, enclosing: tuple[str, ...] = ()) -> Type:
            match type_:
                case RecordType(name, fields) if name not in enclosing or is_tuple(name):
                    inner = (*enclosing, name)
                    parts = ((k, refresh(latest.get((name, k), old), inner)) for k, old in fields)
                    return replace(type_, fields=tuple(parts))
                case UnionType(options):
                    members = tuple(dict.fromkeys(refresh(each, enclosing) for each in options))
                    return UnionType(members) if len(members) > 1 else members[0]
                case ListType(element) | SetType(element) | BagType(element):
                    return replace(type_, element=refresh(element, enclosing))
                case MapType(key, item):
                    return replace(
                        type_, key=refresh(key, enclosing), value=refresh(item, enclosing)
                    )
                case _:
                    return type_

        for key, type_ in self.record_fields.items():
            self.record_fields[key] = refresh(type_, (key[0].__name__,))
        for types in (self.fields, *(each.types for each in self.functions.values())):
            types.update({name: refresh(each) for name, each in types.items()})

    def observe_pool(self, pool: tuple[str, ...]) -> None:
        if self.pool_reader is not None and not {*pool} <= {*self.pool}:
            self.pool = tuple(sorted({*self.pool, *pool}))
            self.unsettled = StringValue("this operation", span=self.pool_reader)

    def observe_growth(self, field_name: str, span: Span) -> None:
        if field_name not in self.growing_fields:
            self.growing_fields.add(field_name)
            self.unsettled = StringValue("this concatenation", span=span)

    def field_type(self, field_name: str, declared: Type) -> Type:
        """Return a field's type, with a growing string, or a dict's, as a list of characters."""
        if field_name not in self.growing_fields:
            return declared
        if isinstance(declared, MapType):
            return replace(declared, value=self.field_type(field_name, declared.value))
        return TEXT if declared == STR else declared

    def observe_record_field(self, cls: type, name: str, type_: Type, span: Span) -> None:
        before = self.record_fields.get((cls, name), NEVER)
        joined = assignable_join(erase_bounds(type_), before)
        if joined != before:
            self.record_fields[cls, name] = joined
            self.unsettled = RecursiveType(cls.__name__, span=span)
