"""Whole-spec facts that lowering finds by fixpoint iteration.

Lowering uses the facts of the previous round.  If it learns more, the spec is lowered again.

One such fact is which dicts are records.  A dict's *shape* is its sorted string keys.  Each shape
is one record type, whose field types come from the `TypedDict`s with those keys or else from
inference.  Dicts of several shapes in one place are a union.
"""

from __future__ import annotations

import ast
from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from itertools import combinations, count
from types import FunctionType
from typing import Any, Final, TypeAlias, TypeVar, is_typeddict

from modelcheck.compiler.options import DictRecords
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import (
    assignable_join,
    erase_bounds,
    is_assignable,
    make_union,
    nested_types,
    overlapping_operands,
    with_options,
)
from modelcheck.ir.types import Type
from modelcheck.ir.values import dict_record_name, frame_label, is_tuple
from modelcheck.loader.errors.expressions import IdentityTest, StringValue
from modelcheck.loader.errors.typing import UnboundedType, UnsettledField
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.traversal import CACHED_MODULES, of_type, walk
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import Span

_T = TypeVar("_T")

Shape: TypeAlias = tuple[str, ...]

_MAX_OPTIONAL_KEYS: Final = 4

_MAX_ROUNDS: Final = 16
_ROUNDS_AFTER_NEW_SLOT: Final = 4
_LONG_LIVE_RANGE: Final = 32
"""The number of frames beyond which a local is not passed on by one frame a round."""
_MAX_GROWTH: Final = 500
"""An inferred type counts as unbounded if it has more parts than this, and gains as many again."""
_MAX_CYCLES: Final = 5_000
"""How often a round may meet a record within itself.  `n` classes can form `n!` such paths."""


@dataclass
class DictShapes:
    """What a spec's files say about dicts with string keys."""

    declared: dict[Shape, list[type]] = field(default_factory=dict[Shape, list[type]])
    """The `TypedDict`s that admit each shape."""
    selected: frozenset[str] = frozenset()
    """The keys that are written as literals in a lookup."""
    stored: frozenset[str] = frozenset()
    """Those of `selected` that are assigned to."""
    choice: DictRecords = field(default_factory=DictRecords)
    has_candidates: bool = False
    """Set when lowering meets a dict that a later `choice` would make a record."""
    classes: dict[Shape, type] = field(default_factory=dict[Shape, type])
    """A class for each shape in use, which identifies it as a record's class does."""

    def is_record(self, keys: Iterable[object]) -> bool:
        """Return whether a dict that is written with these keys is a record."""
        shape = as_shape(keys)
        if shape is None or shape in self.declared:
            return shape is not None
        is_candidate = not self.selected.isdisjoint(shape) and shape not in self.choice.excluded
        self.has_candidates |= is_candidate
        return is_candidate and self.choice.is_inferred

    def next_choice(self, field_types: Mapping[tuple[type, str], Type]) -> DictRecords | None:
        """Return the choice of records to try after lowering has failed with this one, if any.

        The first has only `TypedDict`s, the second every candidate, and the third leaves out those
        that look like tables: values of one type, and no key in common with a record.
        """
        if not self.choice.is_inferred:
            return DictRecords(is_inferred=True) if self.has_candidates else None
        records = {
            shape
            for shape, cls in self.classes.items()
            if len({field_types.get((cls, key), ty.NEVER) for key in shape} - {ty.NEVER}) != 1
        }
        keys = {key for shape in records for key in shape}
        tables = frozenset(shape for shape in self.classes if keys.isdisjoint(shape))
        if self.choice.excluded or not tables or not records:
            return None
        return DictRecords(is_inferred=True, excluded=tables)

    def class_of(self, shape: Shape) -> type:
        """Return the class that stands for a shape."""
        if shape not in self.classes:
            self.classes[shape] = type(dict_record_name(shape), (dict,), {})
        return self.classes[shape]


def as_shape(keys: Iterable[object]) -> Shape | None:
    """Return the shape of a dict; `None` unless it has keys, all distinct ASCII identifiers."""
    listed = list(keys)
    names = {key for key in listed if type(key) is str and key.isidentifier() and key.isascii()}
    return tuple(sorted(names)) if names and len(names) == len(listed) else None


def typed_dict_shapes(cls: type) -> list[Shape]:
    """Return the shapes that a `TypedDict` admits; none if they cannot all be records."""
    declaration: Any = cls
    required, optional = declaration.__required_keys__, sorted(declaration.__optional_keys__)
    if len(optional) > _MAX_OPTIONAL_KEYS or as_shape(required) is None:
        return []
    subsets = (subset for n in range(len(optional) + 1) for subset in combinations(optional, n))
    shapes = [as_shape([*required, *subset]) for subset in subsets]
    return [] if None in shapes else [shape for shape in shapes if shape]


def find_dict_shapes(loaded: LoadedFile, choice: DictRecords) -> DictShapes:
    """Collect the `TypedDict`s and the literal keys of a spec's files."""
    files = [loaded, *loaded.imported.values()]
    declared: dict[Shape, list[type]] = {}
    objects = (obj for file in files for obj in file.namespace.values())
    for cls in dict.fromkeys(obj for obj in objects if isinstance(obj, type) and is_typeddict(obj)):
        for shape in typed_dict_shapes(cls):
            declared.setdefault(shape, []).append(cls)
    selected, stored = zip(*(_used_keys(file.tree) for file in files), strict=True)
    return DictShapes(
        declared,
        frozenset[str]().union(*selected),
        frozenset[str]().union(*stored),
        choice,
        has_candidates=choice.is_inferred,
    )


@lru_cache(maxsize=CACHED_MODULES)
def _used_keys(tree: ast.Module) -> tuple[frozenset[str], frozenset[str]]:
    """Return the literal keys that a module looks up, and those that it assigns to."""
    nodes = of_type(walk(tree), ast.Subscript, ast.Call, ast.MatchMapping)
    uses = [key for node in nodes for key in _literal_keys(node)]
    stored = frozenset(key for key, is_store in uses if is_store)
    selected = frozenset(key for key, _ in uses).union(_unpacked_keys(tree, nodes))
    return selected, stored.union(*map(updated_entries, nodes))


def _unpacked_keys(tree: ast.Module, nodes: Iterable[ast.AST]) -> Iterator[str]:
    """Yield the keys of each `name = {...}` that a call among `nodes` takes as `**name`."""
    keywords = (x for node in nodes if isinstance(node, ast.Call) for x in node.keywords)
    names = {x.value.id for x in keywords if x.arg is None and isinstance(x.value, ast.Name)}
    for node in walk(tree) if names else ():
        match node:
            case ast.Assign([ast.Name(name)], ast.Dict(keys)) if name in names:
                yield from (str(key.value) for key in keys if isinstance(key, ast.Constant))
            case _:
                pass


def updated_entries(node: ast.AST) -> dict[str, ast.expr]:
    """Return the entries of `d.update(key=value)` or `d.update({"key": value})`, if it is one."""
    keys: Sequence[object]
    match node:
        case ast.Call(ast.Attribute(attr="update"), [], keywords):
            keys = [keyword.arg for keyword in keywords]
            values = [keyword.value for keyword in keywords]
        case ast.Call(ast.Attribute(attr="update"), [ast.Dict(written, values)], []):
            keys = [key.value if isinstance(key, ast.Constant) else None for key in written]
        case _:
            return {}
    return dict(zip(map(str, keys), values, strict=True)) if as_shape(keys) else {}


def _literal_keys(node: ast.AST) -> Iterator[tuple[str, bool]]:
    """Yield the literal keys that a node looks up, and whether it assigns to them."""
    keys: list[ast.expr] = []
    match node:
        case ast.Subscript(slice=ast.IfExp(body=first, orelse=second)):
            keys = [first, second]
        case ast.Subscript(slice=key) | ast.Call(func=ast.Attribute(attr="get"), args=[key, *_]):
            keys = [key]
        case ast.MatchMapping():
            keys = node.keys
        case _:
            pass
    for key in keys:
        if isinstance(key, ast.Constant) and isinstance(key.value, str):
            yield key.value, isinstance(getattr(node, "ctx", None), ast.Store)


@dataclass
class LocalFacts:
    """What earlier rounds found about the locals of one specialisation of a function."""

    definition: ast.FunctionDef | None = None
    """The function, after locals that are reused at another type have been renamed."""
    types: dict[str, Type] = field(default_factory=dict[str, Type])
    """The locals whose first value does not determine their type."""
    unbound: set[str] = field(default_factory=set[str])
    """The locals that may be read before they are assigned.  `None` stands for unbound."""
    has_new_form: bool = False
    """Whether `definition` has had a rewrite that earlier releases lack."""


@dataclass
class Inference:
    """The facts found so far; they only grow."""

    exception_parts: set[str] = field(default_factory=set[str])
    """The attributes that handlers read, with `__str__` for the text."""
    pool: tuple[str, ...] = ()
    """The strings that a `str` can hold."""
    pool_reader: Span | None = None
    """An operation whose table has an entry for each string of the pool."""
    written_strings: tuple[str, ...] | None = None
    """The first pool, which has no string that is built from an arbitrary `str`."""
    growing_fields: set[str] = field(default_factory=set[str])
    """The `str` fields that are concatenated, and so are stored as lists of characters."""
    record_fields: dict[tuple[type, str], Type] = field(
        default_factory=dict[tuple[type, str], Type]
    )
    """The join of the values passed for each field of a `collections.namedtuple`."""
    attribute_options: dict[tuple[type, str], Type] = field(
        default_factory=dict[tuple[type, str], Type]
    )
    """The annotated types of attributes, with the container options of their values."""
    classes: dict[str, type] = field(default_factory=dict[str, type])
    """The classes of earlier rounds, which the inferred types may name."""
    fields: dict[str, Type] = field(default_factory=dict[str, Type])
    """The types of the fields whose annotations are open or missing."""
    functions: dict[object, LocalFacts] = field(default_factory=dict[object, LocalFacts])
    folded: dict[str, Span] = field(default_factory=dict[str, Span])
    """The constants whose values were used at compile time, each with such a place."""
    constructed: list[type] = field(default_factory=list[type])
    """The record classes that have instances."""
    divergence: Diagnostic | None = None
    """Set once a type is seen to grow without bound, which ends the attempt."""
    is_outdated: bool = False
    """Whether the inferred types rest on a wrong guess about `constructed`."""
    shapes: DictShapes = field(default_factory=DictShapes)
    has_undeclared_components: bool = False
    """Whether a component without an annotation has been compiled."""
    boolean_identity_test: Span | None = None
    """An `is` on Booleans, which is lowered as `==`.  That is wrong with a mistyped constant."""
    has_mistyped_constant: bool = False
    """Whether a constant or default of a record has a look-alike value, such as 1 for a `bool`."""
    is_speculative: bool = False
    """Whether the code presumes something that CPython does not; see `runner.speculation`."""
    unsettled: Diagnostic | None = None
    """Set if this round changed a fact: the error to report if the rounds run out."""
    memo: dict[Hashable, Any] = field(default_factory=dict[Hashable, Any])
    rounds: int = 0
    max_rounds: int = _MAX_ROUNDS
    forwards_slots: bool = False
    """Whether the read of a frame's slot sees what this round has stored (Gauss-Seidel iteration).

    That may reorder the members of a union, so it is off where a few rounds suffice.
    """

    def memoised(self, key: Hashable, compute: Callable[[], _T]) -> _T:
        """Return `compute()`, once for all rounds.  It must not depend on an inferred fact."""
        if key not in self.memo:
            self.memo[key] = compute()
        return self.memo[key]

    @property
    def stores_characters(self) -> bool:
        """Whether an inferred type has a list of characters, which `Fallback.STRINGS` may avoid."""
        types = [*self.fields.values(), *self.record_fields.values()]
        for facts in self.functions.values():
            types += facts.types.values()
        return bool(self.growing_fields) or any(ty.TEXT in nested_types(type_) for type_ in types)

    def renew_round_budget(self) -> None:
        """Allow `max_rounds` more rounds; the inferred types stay."""
        self.rounds = 0

    def observe_constant_field(self, actual: Type, declared: Type) -> None:
        """Record a constant in a field of a record.  Unlike an argument, it is not type-checked."""
        # Each node of a constant tree has the same pair of types, which may be large.
        key = overlapping_operands, actual, declared
        if self.memoised(key, lambda: overlapping_operands(actual, declared)) is not None:
            self.has_mistyped_constant = True

    def finish_round(self) -> bool:
        """Return whether the facts are final.  Raises: `SpecError` if they clash or diverge."""
        if self.divergence is not None:
            raise SpecError(self.divergence)
        if self.boolean_identity_test is not None and self.has_mistyped_constant:
            raise SpecError(IdentityTest(span=self.boolean_identity_test, is_mistake=False))
        unsettled, self.unsettled = self.unsettled, None
        if self.is_outdated:  # at most once for each class
            self.record_fields = {}
            self.fields = {}
            self.functions = {}
            self.attribute_options = {}
            self.is_outdated, self.rounds = False, 0
            return False
        self.rounds += 1
        if unsettled is not None and self.rounds == self.max_rounds:
            raise SpecError(unsettled)
        slots = Counter(name for cls, name in self.record_fields if frame_label(cls.__name__))
        is_long = max(slots.values(), default=0) > _LONG_LIVE_RANGE
        self.forwards_slots = is_long or self.rounds >= _MAX_ROUNDS - 1
        if self.record_fields or self.attribute_options:
            self._refresh_records(unsettled)
        return unsettled is None

    def check_growth(self, name: str, before: Type, after: Type, span: Span) -> None:
        """Check that the type of the variable or field `name` is not exploding.

        A type that contains itself in two places, as a doubly linked list does, at least doubles in
        each round, so the rounds would never run out.  One repetition is no reason to stop: the
        attempt may still settle, find a mistake, or ask for a fallback that compiles.  Nor is size
        alone, which a finite type may have.

        Raises: `SpecError`, as does `finish_round` from then on.
        """
        size = len(nested_types(before))
        if size > _MAX_GROWTH and len(nested_types(after)) > size + _MAX_GROWTH:
            self.divergence = UnboundedType(name, span=span)
            raise SpecError(self.divergence)

    def _refresh_records(self, unsettled: Diagnostic | None) -> None:
        """Update the records inside every inferred type with the latest field types.

        Raises: `SpecError` with `unsettled` if classes contain each other in too many ways.
        """
        cycles = count()
        known = self.attribute_options | self.record_fields
        latest = {(cls.__name__, name): type_ for (cls, name), type_ in known.items()}

        def refresh(type_: Type, enclosing: tuple[str, ...] = ()) -> Type:
            match type_:
                # All tuples of one length share a name, so a nested one is no sign of recursion.
                case ty.RecordType(name, fields) if name not in enclosing or is_tuple(name):
                    inner = (*enclosing, name)
                    parts = ((k, refresh(latest.get((name, k), old), inner)) for k, old in fields)
                    return replace(type_, fields=tuple(parts))
                case ty.RecordType() if unsettled and next(cycles) > _MAX_CYCLES:
                    raise SpecError(unsettled)
                case ty.UnionType(options):
                    members = dict.fromkeys(refresh(option, enclosing) for option in options)
                    return make_union(members)
                case ty.ListType(element) | ty.SetType(element) | ty.BagType(element):
                    return replace(type_, element=refresh(element, enclosing))
                case ty.MapType(key, item):
                    return replace(
                        type_, key=refresh(key, enclosing), value=refresh(item, enclosing)
                    )
                case _:
                    return type_

        for key, type_ in self.record_fields.items():
            self.record_fields[key] = refresh(type_, (key[0].__name__,))
        for types in (self.fields, *(facts.types for facts in self.functions.values())):
            types.update({name: refresh(type_) for name, type_ in types.items()})

    def observe_pool(self, pool: tuple[str, ...]) -> None:
        if self.written_strings is None:
            self.written_strings = pool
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
        if isinstance(declared, ty.MapType):
            return replace(declared, value=self.field_type(field_name, declared.value))
        return ty.TEXT if declared == ty.STR else declared

    def widen_slot(self, frame: type, name: str, span: Span) -> None:
        """Give a local that is only `None` in `frame` its type in another frame of the process."""
        prefix = "".join(frame.__name__.partition("__at__")[:2])
        for (cls, slot), type_ in [*self.record_fields.items()]:
            is_same_local = slot == name and cls.__name__.startswith(prefix)
            if is_same_local and self.record_fields.get((frame, name)) == ty.NONE:
                self.observe_record_field(frame, name, type_, span)

    def observe_options(self, cls: type, name: str, declared: Type, value: Expr) -> bool:
        """Give an attribute the container options of `value`; return whether it needed any."""
        if is_assignable(value.type, declared):
            return False
        types = self.record_fields if (cls, name) in self.record_fields else self.attribute_options
        known = types.get((cls, name), declared)
        if (refined := with_options(known, value.type)) != known:
            types[cls, name] = refined
            self.unsettled = UnsettledField(cls.__name__, span=value.span)
        return refined != known

    def _relatives(self, cls: type, name: str) -> list[type]:
        """Return the classes whose field `name` has the same type, since they share its code."""
        bases = {
            base
            for base in cls.__mro__
            for method in vars(base).values()
            if isinstance(method, FunctionType) and name in method.__code__.co_names
        }
        return [
            other
            for other, field_name in self.record_fields
            if field_name == name
            and not bases.isdisjoint(other.__mro__)
            and "__dataclass_fields__" not in vars(cls).keys() & vars(other)
        ]

    def record_field(self, cls: type, name: str, initial: Type) -> Type:
        """Return the type so far of a record's field, which is inferred from now on."""
        if (cls, name) not in self.record_fields:
            known = (self.record_fields[other, name] for other in self._relatives(cls, name))
            self.record_fields[cls, name] = next(known, initial)
        return self.record_fields[cls, name]

    def observe_record_field(self, cls: type, name: str, type_: Type, span: Span) -> None:
        before = self.record_fields.get((cls, name), ty.NEVER)
        joined = assignable_join(erase_bounds(type_), before)
        if not (is_assignable(type_, joined) and is_assignable(before, joined)):
            joined = with_options(with_options(joined, before), type_)  # a join may drop them
        if isinstance(joined, ty.UnionType) and isinstance(before, ty.UnionType):
            is_reordered = joined != before and {*joined.options} == {*before.options}
            if is_reordered:
                return  # Two stores would swap the members in every round.
        if joined != before:
            self.check_growth(name, before, joined, span)
            self.record_fields[cls, name] = joined
            for relative in self._relatives(cls, name):
                self.record_fields[relative, name] = joined
            self.unsettled = UnsettledField(cls.__name__, span=span)
            if before in {ty.NEVER, ty.NONE} and frame_label(cls.__name__):  # finitely often
                self.max_rounds = max(self.max_rounds, self.rounds + _ROUNDS_AFTER_NEW_SLOT)
