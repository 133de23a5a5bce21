"""The first-order signature, and quantifier constructors with the one-point rule."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import IntEnum
from functools import partial
from itertools import compress, count, product
from typing import Final, NamedTuple, TypeAlias

from modelcheck.ir import types as ty
from modelcheck.ir.type_relations import find_types, nested_types
from modelcheck.ir.types import Type
from modelcheck.ir.values import Atom, BagValue, MapValue, Record, sorted_canonically
from modelcheck.ir.values import Value as ConcreteValue
from modelcheck.proofs.every_size.encoding import values as fo
from modelcheck.proofs.every_size.encoding.refusals import (
    NestedCollectionError,
    Unsupported,
    attribute_name,
)
from modelcheck.proofs.every_size.encoding.type_predicates import (
    BoxType,
    box_sort_name,
    box_type,
    has_type,
    in_bounds,
    widen_bounds,
)
from modelcheck.proofs.every_size.encoding.values import Value
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula, Term, z3
from modelcheck.results.proof import EncodingExtension
from modelcheck.semantics.interpreter.domains import enumerate_type, is_instance

_MAX_ENUMERATED_RANGE: Final = 16
"""Integer ranges up to this size are enumerated instead of quantified."""

_MAX_CASES: Final = 8

_MAX_LISTED_MEMBERS: Final = 3
"""Each further member doubles the relations for the messages that hold a set of them."""

_AUXILIARY_MARKER: Final = "!"
"""Occurs in the name of every symbol that is not part of the state."""

CARDINALITY_PREFIX: Final = "how many"
"""The name prefix of cardinality functions."""

BOX_MEMBER_PREFIX: Final = "member of "
"""Precedes the name of a sort of boxes in the names of the symbols for their contents."""

_BOXABLE_TYPES: Final = frozenset(
    {ty.BoolType, ty.NoneType, ty.EnumType, ty.SortType, ty.NeverType}
    | {ty.RecordType, ty.UnionType, ty.SetType, ty.MapType}
)

LENGTH_SUFFIX: Final = ".len()"
TOTAL_SUFFIX: Final = ".total()"

ValuePredicate: TypeAlias = Callable[[Value], Formula]


class BoxDefinition(NamedTuple):
    """The `axiom` that says that `box` stands for the set or dict `contents`."""

    box: Term
    contents: Value
    axiom: Formula


class SetEncoding(IntEnum):
    """How a set inside a key or a member of a set is encoded, from the cheapest way up."""

    NONE = 0
    ENUMERATED = 1
    """As an enum of the subsets of `Signature.listed_members`."""
    BOXED = 2
    """As a term, which serves for a dict too: see `boxes.py`."""


@dataclass(eq=False)
class Signature:
    """The uninterpreted sorts and the symbols declared over them.

    `named_elements` are the sort elements that the spec mentions.  Every dict in the state is
    total, except those in `partial_maps`.
    """

    open_sorts: Mapping[str, ty.SortType]
    partial_maps: frozenset[str] = frozenset()
    splits_guards: bool = False
    """Whether quantifiers use `one_point_cases`.  Released certificates have no such formulas."""
    sets: SetEncoding = SetEncoding.NONE
    expands_fixed_sizes: bool = False
    """Whether `fixed_sizes` applies.

    Only if the steps need it: a stored certificate depends on which claims have an encoding.
    """
    box_sorts: dict[str, BoxType] = field(default_factory=dict[str, BoxType])
    """The type of the sets or dicts of each sort of boxes, by its name."""
    box_definitions: list[BoxDefinition] = field(default_factory=list[BoxDefinition])
    """A record of the boxes that steps and claims have built.  Only searches for lemmas read it."""
    extensions: frozenset[EncodingExtension] = frozenset(EncodingExtension)
    """Those that the encoding may use."""
    used_extensions: set[EncodingExtension] = field(default_factory=set[EncodingExtension])
    """Those that it has used, which a certificate records."""
    named_elements: dict[str, dict[int, Term]] = field(default_factory=dict[str, dict[int, Term]])
    has_lists: bool = False
    """Whether an uninterpreted list has been declared."""
    facts: list[Formula] = field(default_factory=list)
    """What the declarations say about sizes and constants; it is true in every model that loads."""
    _name_counter: Iterator[int] = field(default_factory=count)
    _canonical_values: dict[Type, tuple[fo.QuantifiedElement, ...]] = field(default_factory=dict)
    _interned_names: dict[object, tuple[Formula, str]] = field(default_factory=dict)
    """Function names by defining formula.  The formula is pinned because z3 reuses ids."""

    @property
    def boxes_sets(self) -> bool:
        """Whether a key or member may hold a set or dict as a box."""
        return self.sets is SetEncoding.BOXED

    def admit(self, extension: EncodingExtension) -> bool:
        """Return whether `extension` may be used, and if so record that it is."""
        self.used_extensions |= self.extensions & {extension}
        return extension in self.extensions

    def order_relation(self, name: str) -> Term:
        """Return the strict total order on an ordered sort."""
        sort = z3.DeclareSort(name)
        return z3.Function(f"the order of {name}", sort, sort, z3.BoolSort())

    def fresh_name(self, name_hint: str) -> str:
        """Return a name for a symbol of the encoding.  Certificates have these names.

        A solver's own symbols come from `smt.fresh_constant`, whose names cannot be among them.
        """
        return f"{name_hint}{_AUXILIARY_MARKER}{next(self._name_counter)}"

    def fresh_constant(self, sort: Term, name_hint: str) -> Term:
        """Declare a fresh constant."""
        return z3.Const(self.fresh_name(name_hint), sort)

    def canonical_values(self, type_: Type) -> tuple[fo.QuantifiedElement, ...]:
        """Like `all_values`, but cached, so that the bound constants are always the same."""
        if type_ not in self._canonical_values:
            self._canonical_values[type_] = tuple(self.all_values(type_))
        return self._canonical_values[type_]

    def interned_name(self, prefix: str, sorts: tuple[str, ...], formula: Formula) -> str:
        """Return the name of a set's cardinality or box function, interned by defining formula.

        `sorts` are those of the elements or the box, and of the set's parameters.
        """
        key = prefix, sorts, smt.as_term(formula).get_id()
        if key not in self._interned_names:
            self._interned_names[key] = formula, self.fresh_name(prefix)
        return self._interned_names[key][1]

    def encode_atom(self, atom: Atom | str) -> Value:
        """Encode an enum member, string or sort element that the spec names."""
        if isinstance(atom, str):
            return fo.EnumMember(ty.STR.name, atom, 0)
        if atom.type_name not in self.open_sorts:
            return fo.EnumMember(atom.type_name, atom.name, atom.index)
        named_terms = self.named_elements.setdefault(atom.type_name, {})
        if atom.index not in named_terms:
            named_terms[atom.index] = z3.Const(
                f"the element {atom.name}", z3.DeclareSort(atom.type_name)
            )
        return fo.SortElement(named_terms[atom.index])

    def lift(
        self,
        value: ConcreteValue,
        type_: Type,
        as_key: Callable[[Value, Type], Value] = lambda key, _: key,
    ) -> Value:
        """Convert a concrete value of type `type_` to a symbolic one.

        `as_key` is applied to each member of a set and key of a dict or bag, with its type.
        """
        lift = partial(self.lift, as_key=as_key)

        def lift_key(key: ConcreteValue, of: Type) -> Value:
            return as_key(lift(key, of), of)

        match value, type_:
            case _, ty.UnionType(kinds):
                return lift(value, next(kind for kind in kinds if is_instance(value, kind)))
            case bool(), _:
                return fo.SymbolicBool(value)
            case int(), _:
                return fo.SymbolicInt(value)
            case None, _:
                return fo.NONE_VALUE
            case Atom() | str(), _:
                return self.encode_atom(value)
            case Record(name, names, values), ty.RecordType(fields=fields):
                types = (field_type for _, field_type in fields)
                return fo.Struct(name, names, tuple(map(lift, values, types)))
            case frozenset(), ty.SetType(element):
                return self.make_set(
                    [lift_key(item, element) for item in sorted_canonically(value)], element
                )
            case MapValue(items), ty.MapType(key, value_part):
                listed = [(lift_key(at, key), lift(item, value_part)) for at, item in items]
                return self.make_map(listed, key)
            case tuple(), ty.ListType(element):
                return fo.make_list([lift(item, element) for item in value])
            case BagValue(counts), ty.BagType(element):
                return self.count_items([(lift_key(x, element), n) for x, n in counts], element)
            case _:
                raise Unsupported.MIXED_UNION.error()

    def count_items(self, counts: Sequence[tuple[Value, fo.Number]], of: Type) -> fo.SymbolicBag:
        """Return the bag with the sum of these counts."""
        of = widen_bounds(of, [item for item, _ in counts])
        # In dead code or after an error, an item may be undefined or of another type.  A total that
        # counted it would contradict the axioms about totals.
        valid = [
            (item, fo.ite_number(smt.conj(self.equal(item, item), has_type(item, of)), n, 0))
            for item, n in counts
        ]
        return fo.make_bag(
            of,
            lambda x: sum(fo.ite_number(self.equal(x, item), n, 0) for item, n in valid),
            sum(n for _, n in valid),
        )

    def make_set(self, elements: Sequence[Value], element_type: Type) -> fo.SetPredicate:
        """Return the set of these elements, which may exceed the bounds of their type."""
        return fo.SetPredicate(
            widen_bounds(element_type, elements),
            lambda wanted: smt.disj_all(self.equal(wanted, x) for x in elements),
        )

    def make_map(self, items: Sequence[tuple[Value, Value]], key: Type) -> fo.MapFunction:
        """Return the dict with these items; the last of equal keys wins."""

        def at(wanted: Value) -> Value:
            branches: list[tuple[Formula, Value]] = []
            later: Formula = False
            for item_key, value_part in reversed(items):
                is_selected = self.equal(wanted, item_key)
                branches.append((smt.conj(is_selected, smt.neg(later)), value_part))
                later = smt.disj(later, is_selected)
            return fo.merge_cases(branches)

        keys = self.make_set([item_key for item_key, _ in items], key)
        return fo.MapFunction(keys.element_type, keys.contains, at)

    def pick_element(
        self, elements: Sequence[fo.QuantifiedElement], name: str, arguments: tuple[Term, ...]
    ) -> tuple[Value, Formula]:
        """Return an arbitrary element for each tuple `arguments`, and whether it is present.

        The element is built from Skolem terms for the bound constants, not from its declared type,
        so the condition is satisfiable whenever there is any element.
        """
        branches: list[tuple[Formula, Value]] = []
        present: list[Formula] = []
        for is_selected, element in zip(
            _selectors(name, arguments, len(elements)), elements, strict=True
        ):
            sorts = [term.sort() for term in element.bound]
            witnesses = [
                apply_uninterpreted(f"{name}.{s}{at}", arguments, s) for at, s in enumerate(sorts)
            ]
            substitution = smt.Substitution(tuple(zip(element.bound, witnesses, strict=True)))
            branches.append((is_selected, fo.substitute(element.value, substitution)))
            present.append(smt.conj(is_selected, substitution.folded(element.guard)))
        return fo.merge_cases(branches), smt.disj_all(present)

    def sort_axioms(self) -> Iterator[Formula]:
        """Yield the sort axioms: `facts`, minimum sizes, distinct elements and total orders."""
        yield from self.facts
        for name, type_ in self.open_sorts.items():
            named_terms = list(self.named_elements.get(name, {}).values())
            yield sort_size_constant(name) >= max(1, len(named_terms))
            if len(named_terms) > 1:
                yield z3.Distinct(*named_terms)
            if not type_.symmetric:
                x, y, z = (z3.Const(f"{letter}!order", z3.DeclareSort(name)) for letter in "xyz")
                less = self.order_relation(name)
                yield z3.ForAll([x], z3.Not(less(x, x)))
                yield z3.ForAll([x, y], z3.Or(less(x, y), less(y, x), x == y))
                yield z3.ForAll([x, y, z], z3.Implies(z3.And(less(x, y), less(y, z)), less(x, z)))

    # All values of a type

    def all_values(self, type_: Type, holder: str = "") -> Iterator[fo.QuantifiedElement]:
        """Yield quantified elements that together cover every value of `type_`.

        Raises: `EncodingError` for collections that would need higher-order quantifiers.  It names
        `holder`, the attribute that has this type.
        """
        match type_:
            case ty.BoolType():
                yield from _ground(map(fo.SymbolicBool, (False, True)))
            case ty.NoneType():
                yield from _ground([fo.NONE_VALUE])
            case ty.SortType(name) if name in self.open_sorts:
                term = self.fresh_constant(z3.DeclareSort(name), name.lower())
                yield fo.QuantifiedElement((term,), True, fo.SortElement(term))
            case ty.EnumType() | ty.SortType():
                yield from _ground(self._members(type_))
            case ty.IntType(int(low), int(high)) if high - low < _MAX_ENUMERATED_RANGE:
                yield from _ground(map(fo.SymbolicInt, range(low, high + 1)))
            case ty.IntType():
                term = self.fresh_constant(z3.IntSort(), "number")
                yield fo.QuantifiedElement((term,), in_bounds(type_, term), fo.SymbolicInt(term))
            case ty.RecordType(name, fields):
                names = tuple(key for key, _ in fields)
                for parts in product(
                    *(
                        list(self.all_values(field_type, attribute_name(name, key, holder)))
                        for key, field_type in fields
                    )
                ):
                    yield fo.QuantifiedElement(
                        tuple(term for part in parts for term in part.bound),
                        smt.conj_all(part.guard for part in parts),
                        fo.Struct(name, names, tuple(part.value for part in parts)),
                    )
            case ty.UnionType(kinds):
                for kind in kinds:
                    yield from self.all_values(kind, holder)
            case ty.NeverType():
                return
            case ty.SetType(element) if (members := self.listed_members(element)) is not None:
                for is_member in product((False, True), repeat=len(members)):
                    yield from _ground([self.make_set([*compress(members, is_member)], element)])
            case ty.SetType() | ty.MapType() if self.can_box(type_):
                term = self.fresh_constant(self.box_sort(type_), "set")
                yield fo.QuantifiedElement((term,), True, self.unbox(term))
            case _:
                raise NestedCollectionError(holder)

    def listed_members(self, type_: Type) -> list[Value] | None:
        """Return the values of `type_`, if a set of them counts as an enum of all the subsets.

        Then `set[Flood]` is one relation for each value of `Flood.values`, as if that were an enum.
        Integers and strings do not qualify, since a step may exceed the bounds of their type.
        """
        is_finite = type(type_) in {ty.BoolType, ty.EnumType, ty.SortType, ty.NeverType}
        if not (self.sets is SetEncoding.ENUMERATED and is_finite):
            return None
        members = [*self.all_values(type_)]
        if len(members) > _MAX_LISTED_MEMBERS or any(member.bound for member in members):
            return None
        return [member.value for member in members]

    def shapes(self, value: Value) -> Iterator[tuple[Formula, str, tuple[Term, ...]]]:
        """Split `value` into shapes, with the sets that this signature enumerates."""
        return fo.split_into_shapes(value, self.listed_members)

    def _members(self, type_: ty.EnumType | ty.SortType) -> list[Value]:
        return [self.encode_atom(x) for x in enumerate_type(type_) if isinstance(x, Atom | str)]

    # Boxes: see `boxes.py`

    def can_box(self, type_: BoxType) -> bool:
        """Return whether a type of sets or dicts has a sort of boxes.

        Strings and bounded integers do not qualify, since a step may exceed the bounds of their
        type, and then no box would stand for its set.  Nor do collections in the values of a dict.
        """
        if not self.boxes_sets:
            return False
        parts = nested_types(type_)
        has_boxable_parts = all(type(part) in _BOXABLE_TYPES or part == ty.INT for part in parts)
        has_collection_as_value = any(
            isinstance(inner, BoxType)
            for dict_type in find_types(ty.MapType, type_)
            for inner in nested_types(dict_type.value)
        )
        return has_boxable_parts and not has_collection_as_value

    def box_sort(self, type_: BoxType) -> Term:
        """Return the sort of boxes for a type that `can_box`.

        The first call adds the axiom of extensionality to `facts`.
        """
        name = box_sort_name(type_)
        sort = z3.DeclareSort(name)
        if name not in self.box_sorts:
            self.box_sorts[name] = box_type(type_)
            boxes = [self.fresh_constant(sort, "set") for _ in range(2)]
            contents = (replace(self.unbox(box), box=None) for box in boxes)
            is_extensional = smt.implies(self.equal(*contents), boxes[0] == boxes[1])
            self.facts.append(z3.ForAll(boxes, is_extensional))
        if self.box_sorts[name] != box_type(type_):  # two classes with one name
            raise NestedCollectionError(holder="")
        return sort

    def unbox(self, box: Term) -> fo.SetPredicate | fo.MapFunction:
        """Return the set or dict that a box stands for."""
        sort = str(box.sort())
        type_, name = self.box_sorts[sort], f"{BOX_MEMBER_PREFIX}{sort}"
        if isinstance(type_, ty.SetType):
            return replace(self.declare_set(type_.element, name, (box,)), box=box)
        return fo.MapFunction(
            type_.key,
            self.declare_set(type_.key, f"{name}?", (box,)).contains,  # It may lack any key.
            partial(self._declare_map_value, type_.value, name, (box,)),
            box=box,
        )

    # Uninterpreted values

    def declare_argument(self, type_: Type, name: str) -> Value:
        """Declare the argument of an action.  The sets in a message are boxes, if there are any."""
        return self.declare_value(type_, name, is_key=not isinstance(type_, BoxType))

    def declare_value(
        self, type_: Type, name: str, arguments: tuple[Term, ...] = (), *, is_key: bool = False
    ) -> Value:
        """Declare an uninterpreted value of `type_` as a function of `arguments`.

        Integer bounds are not enforced.  If it `is_key`, its sets are boxes where they can be.
        """
        match type_:
            case ty.BoolType():
                return fo.SymbolicBool(apply_uninterpreted(name, arguments, z3.BoolSort()))
            case ty.NoneType():
                return fo.NONE_VALUE
            case ty.SortType(sort) if sort in self.open_sorts:
                return fo.SortElement(apply_uninterpreted(name, arguments, z3.DeclareSort(sort)))
            case ty.EnumType() | ty.SortType():
                return _select_one(name, arguments, self._members(type_))
            case ty.IntType():
                return fo.SymbolicInt(apply_uninterpreted(name, arguments, z3.IntSort()))
            case ty.RecordType(record, fields):
                parts = tuple(
                    self.declare_value(part, f"{name}.{key}", arguments, is_key=is_key)
                    for key, part in fields
                )
                return fo.Struct(record, tuple(key for key, _ in fields), parts)
            case ty.UnionType(kinds):
                if sum(isinstance(kind, ty.ListType) for kind in kinds) > 1:
                    raise Unsupported.SEQUENCE_UNION.error()
                parts = [
                    self.declare_value(kind, f"{name}:{at}", arguments, is_key=is_key)
                    for at, kind in enumerate(kinds)
                ]
                return _select_one(name, arguments, parts)
            case ty.SetType() | ty.MapType() if is_key and self.can_box(type_):
                return self.unbox(apply_uninterpreted(name, arguments, self.box_sort(type_)))
            case ty.SetType(element):
                return self.declare_set(element, name, arguments)
            case ty.MapType(key, value_part):
                return fo.MapFunction(
                    key,
                    lambda k: (
                        has_type(k, key)
                        if self._has_every_key(name)
                        else _apply_membership_predicate(f"{name}?", arguments, key, k, self)
                    ),
                    lambda k: self._declare_map_value(value_part, name, arguments, k),
                )
            case ty.ListType(element):
                return self._declare_list(element, name, arguments)
            case ty.BagType(element):

                def count(x: Value) -> fo.Number:
                    stored = self._declare_map_value(ty.INT, name, arguments, x)
                    return fo.ite_number(has_type(x, element), fo.as_number(stored), 0)

                total = apply_uninterpreted(f"{name}{TOTAL_SUFFIX}", arguments, z3.IntSort())
                return fo.make_bag(element, count, total)
            case _:
                raise Unsupported.MIXED_UNION.error()

    def _declare_list(self, of: Type, name: str, arguments: tuple[Term, ...]) -> fo.SymbolicList:
        def item_at(index: fo.Number) -> Value:
            return self._declare_map_value(of, name, arguments, fo.SymbolicInt(index))

        self.has_lists = True
        length = apply_uninterpreted(f"{name}{LENGTH_SUFFIX}", arguments, z3.IntSort())
        at = self.fresh_constant(z3.IntSort(), "index")
        items = fo.QuantifiedElement((at,), smt.conj(at >= 0, at < length), item_at(at))
        return fo.SymbolicList((items,), (at,), length, item_at)

    def declare_set(self, element: Type, name: str, arguments: tuple[Term, ...]) -> fo.SetPredicate:
        """Declare an uninterpreted subset of the type `element` as a function of `arguments`."""
        return fo.SetPredicate(
            element, lambda x: _apply_membership_predicate(name, arguments, element, x, self)
        )

    def _has_every_key(self, name: str) -> bool:
        return _AUXILIARY_MARKER not in name and name not in self.partial_maps

    def _declare_map_value(
        self, type_: Type, name: str, arguments: tuple[Term, ...], key: Value
    ) -> Value:
        return fo.merge_cases(
            (guard, self.declare_value(type_, f"{name}[{kind}]", (*arguments, *terms)))
            for guard, kind, terms in self.shapes(key)
        )

    # Relations

    def equal(self, left: Value, right: Value) -> Formula:
        """Encode `left == right`, extensionally for sets and dicts."""
        box, other_box = fo.find_box(left), fo.find_box(right)
        if box is not None and other_box is not None and box.sort() == other_box.sort():
            return box.eq(other_box) or box == other_box
        match left, right:
            case (fo.GuardedUnion(), _) | (_, fo.GuardedUnion()):
                return _compare_alternatives(self.equal, left, right)
            case fo.Struct(mine, parts=lhs), fo.Struct(theirs, parts=rhs):
                if mine != theirs or len(lhs) != len(rhs):
                    return False
                return smt.conj_all(self.equal(*pair) for pair in zip(lhs, rhs, strict=True))
            case fo.SetPredicate(mine, has), fo.SetPredicate(theirs, holds):
                return self.forall_values((mine, theirs), lambda x: smt.iff(has(x), holds(x)))
            case fo.SymbolicList() as one, fo.SymbolicList() as other:
                length = other.length if isinstance(other.length, int) else one.length
                has_same_items = self.forall_indexes(
                    length, lambda at: self.equal(one.item_at(at), other.item_at(at))
                )
                return smt.conj(one.length == other.length, has_same_items)
            case fo.SymbolicBag() as bag, fo.SymbolicBag() as other_bag:
                types = (bag.key_type, other_bag.key_type)
                return smt.conj(
                    self.forall_values(types, lambda x: bag.count(x) == other_bag.count(x)),
                    bag.total is None or other_bag.total is None or bag.total == other_bag.total,
                )
            case fo.MapFunction(mine, has, at), fo.MapFunction(theirs, there, value_part):
                return self.forall_values(
                    (mine, theirs),
                    lambda k: smt.conj(
                        smt.iff(has(k), there(k)),
                        smt.implies(has(k), self.equal(at(k), value_part(k))),
                    ),
                )
            case _:
                return fo.scalars_equal(left, right)

    def forall_values(self, types: Sequence[Type], test: ValuePredicate) -> Formula:
        """Encode that `test` holds for every value of these types."""
        return smt.conj_all(
            forall(value.bound, value.guard, test(value.value))
            for type_ in dict.fromkeys(types)
            for value in self.all_values(type_)
        )

    def forall_indexes(self, length: fo.Number, test: Callable[[fo.Number], Formula]) -> Formula:
        """Encode that `test` holds for every integer in `range(length)`."""
        if isinstance(length, int):
            return smt.conj_all(map(test, range(length)))
        at = self.fresh_constant(z3.IntSort(), "index")
        return forall((at,), smt.conj(at >= 0, at < length), test(at))

    def less(self, left: Value, right: Value) -> Formula:
        """Encode `left < right` for totally ordered values; records compare lexicographically."""
        match left, right:
            case (fo.GuardedUnion(), _) | (_, fo.GuardedUnion()):
                return _compare_alternatives(self.less, left, right)
            case (fo.NoneValue(), _) | (_, fo.NoneValue()):
                return False  # unreachable: the type checker rejects ordering `None`
            case fo.SymbolicInt(mine), fo.SymbolicInt(theirs):
                return mine < theirs
            case fo.SortElement(mine), fo.SortElement(theirs):
                if mine.eq(theirs):
                    return False
                return self.order_relation(str(mine.sort()))(mine, theirs)
            case fo.EnumMember(), fo.EnumMember():
                return (left.index, left.name) < (right.index, right.name)
            case fo.SymbolicBool(mine), fo.SymbolicBool(theirs):
                return smt.conj(smt.neg(mine), theirs)
            case (fo.SymbolicBool(), _) | (_, fo.SymbolicBool()):
                raise Unsupported.BOOLEAN_AS_NUMBER.error()
            case fo.Struct(mine, parts=lhs), fo.Struct(theirs, parts=rhs) if mine == theirs:
                is_less: Formula = False
                for pair in reversed([*zip(lhs, rhs, strict=True)]):
                    is_less = smt.disj(self.less(*pair), smt.conj(self.equal(*pair), is_less))
                return is_less
            case _:
                raise Unsupported.PARTIAL_ORDER.error()


def _ground(values: Iterable[Value]) -> Iterator[fo.QuantifiedElement]:
    return (fo.QuantifiedElement((), True, value) for value in values)


def _compare_alternatives(
    relation: Callable[[Value, Value], Formula], left: Value, right: Value
) -> Formula:
    return smt.disj_all(
        smt.conj(mine, theirs, relation(lhs, rhs))
        for mine, lhs in fo.guarded_alternatives(left)
        for theirs, rhs in fo.guarded_alternatives(right)
    )


def sort_size_constant(name: str) -> Term:
    """Return the integer constant for the size of a sort."""
    return z3.Int(f"the size of {name}")


def apply_uninterpreted(name: str, arguments: tuple[Term, ...], sort: Term) -> Term:
    """Apply the uninterpreted function `name`; with no arguments it is a constant."""
    if not arguments:
        return z3.Const(name, sort)
    return z3.Function(name, *(argument.sort() for argument in arguments), sort)(*arguments)


def match_pattern(
    pattern: Value, bound: Sequence[Term], target: Value
) -> Iterator[tuple[Formula, tuple[tuple[Term, Term], ...]]]:
    """Match `pattern` against `target`; yield each condition and the bindings of `bound`.

    Raises: `EncodingError` if the match does not determine every bound variable.
    """
    target_cases = list(fo.split_into_shapes(target))
    for pattern_guard, name, terms in fo.split_into_shapes(pattern):
        for guard, kind, others in target_cases:
            if kind != name:
                continue
            bindings: dict[int, tuple[Term, Term]] = {}
            tests = [guard, pattern_guard]
            for pattern_term, target_term in zip(terms, others, strict=True):
                if pattern_term.sort() != target_term.sort():  # boxes of two sorts
                    raise NestedCollectionError(holder="")
                if pattern_term.get_id() not in bindings and any(
                    pattern_term.eq(term) for term in bound
                ):
                    bindings[pattern_term.get_id()] = (pattern_term, target_term)
                else:
                    tests.append(pattern_term == target_term)
            if len(bindings) < len(bound):
                raise Unsupported.COMPUTED_KEYS.error()
            pairs = tuple(bindings.values())
            yield smt.conj_all(map(smt.Substitution(pairs).folded, tests)), pairs


def _apply_membership_predicate(
    name: str, arguments: tuple[Term, ...], type_: Type, value: Value, signature: Signature
) -> Formula:
    """Encode that `value` has type `type_` and satisfies the uninterpreted predicate `name`."""
    fitting = [
        (smt.conj(case_guard, has_type(option, type_)), option)
        for case_guard, option in fo.guarded_alternatives(value)
    ]
    return smt.disj_all(
        smt.conj(
            case_guard,
            guard,
            apply_uninterpreted(f"{name}[{kind}]", (*arguments, *terms), z3.BoolSort()),
        )
        for case_guard, option in fitting
        if case_guard is not False
        for guard, kind, terms in signature.shapes(option)
    )


def _select_one(name: str, arguments: tuple[Term, ...], candidates: Sequence[Value]) -> Value:
    """Return an arbitrary one of `candidates`, selected by uninterpreted predicates."""
    return fo.merge_cases(
        zip(_selectors(name, arguments, len(candidates)), candidates, strict=True)
    )


def _selectors(name: str, arguments: tuple[Term, ...], total: int) -> Iterator[Formula]:
    """Yield `total` formulas over fresh predicates, exactly one of which is true."""
    rest: Formula = True
    for index in range(total):
        is_selected = (
            True
            if index == total - 1
            else apply_uninterpreted(f"{name}={index}", arguments, z3.BoolSort())
        )
        yield smt.conj(rest, is_selected)
        rest = smt.conj(rest, smt.neg(is_selected))


# Quantifiers


def exists(bound: Sequence[Term], *formulas: Formula) -> Formula:
    """Build `exists bound. and(formulas)`, applying the one-point rule."""
    left, parts = _one_point_rule(bound, formulas)
    body = smt.conj_all(parts)
    if isinstance(body, bool) or not left:
        return body
    # Canonical binder names make alpha-equivalent formulas the same term.
    named = [z3.Const(f"some {term.sort()} {at}", term.sort()) for at, term in enumerate(left)]
    return z3.Exists(named, smt.Substitution(tuple(zip(left, named, strict=True)))(body))


def forall(bound: Sequence[Term], premise: Formula, formula: Formula) -> Formula:
    """Build `forall bound. premise => formula`."""
    return smt.neg(exists(bound, premise, smt.neg(formula)))


def one_point_cases(bound: Sequence[Term], guard: Formula) -> list[Formula]:
    """Split a guard at the disjunctions that keep the one-point rule from removing a variable.

    For `x in A | {a}`, the cases are `x in A` and `x == a`.  A solver that instantiates
    quantifiers by matching has no term with which to find the second.
    """
    cases: list[Formula] = [True]
    for part in _conjuncts([guard]):
        options = part.children() if z3.is_or(part) else [part]
        equations = (equation for option in options for equation in _conjuncts([option]))
        defines = any(_defining_term(x, y) is not None for y in equations for x in bound)
        if not defines or len(cases) * len(options) > _MAX_CASES:
            options = [part]
        cases = [smt.conj(case, option) for case in cases for option in options]
    return cases


def _one_point_rule(
    bound: Sequence[Term], formulas: Sequence[Formula]
) -> tuple[list[Term], list[Formula]]:
    """Eliminate bound variables that are equated to a term, or do not occur."""
    parts = list(_conjuncts(formulas))
    left: list[Term] = [*bound]
    for variable in bound:
        for at, part in enumerate(parts):
            instead = _defining_term(variable, part)
            if instead is not None:
                substitution = smt.Substitution([(variable, instead)])
                others = parts[:at] + parts[at + 1 :]
                parts = [*_conjuncts([*map(substitution.folded, others)])]
                left = [other for other in left if not other.eq(variable)]
                break
    return [term for term in left if any(occurs(term, part) for part in parts)], parts


def _conjuncts(formulas: Sequence[Formula]) -> Iterator[Formula]:
    for formula in formulas:
        if isinstance(formula, bool):
            if not formula:
                yield formula
        elif z3.is_and(formula):
            yield from _conjuncts(formula.children())
        elif z3.is_not(formula) and z3.is_or(formula.arg(0)):
            yield from _conjuncts([smt.neg(child) for child in formula.arg(0).children()])
        else:
            yield formula


def _defining_term(constant: Term, formula: Formula) -> Term | None:
    """Return `t` if `formula` is `constant == t` and `constant` does not occur in `t`."""
    if isinstance(formula, bool) or not z3.is_eq(formula):
        return None
    for one, other in (formula.children(), reversed(formula.children())):
        if one.eq(constant) and not occurs(constant, other):
            return other
    return None


def occurs(constant: Term, formula: Formula) -> bool:
    """Return whether `constant` occurs in `formula`."""
    if isinstance(formula, bool):
        return False
    other = z3.Const("another constant", constant.sort())
    return not smt.Substitution([(constant, other)])(formula).eq(formula)
