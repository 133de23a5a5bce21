"""Encode set cardinalities, and lazily instantiate the axioms, such as quorum overlap.

A set of records is counted by a field of a sort, as proposals are by their proposer.  That count is
exact only in states where the field is unique, so a proof needs a lemma that implies it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import combinations, islice, permutations
from typing import Final, cast

from modelcheck.ir.expr import Domain, Expr, Literal, Relation, Size
from modelcheck.ir.types import RecordType, SortType
from modelcheck.proofs.every_size.encoding.environment import CardinalityDefinition, FirstOrderEnv
from modelcheck.proofs.every_size.encoding.refusals import Unsupported
from modelcheck.proofs.every_size.encoding.signature import (
    CARDINALITY_PREFIX,
    Signature,
    apply_uninterpreted,
    exists,
    forall,
    occurs,
    sort_size_constant,
)
from modelcheck.proofs.every_size.encoding.type_predicates import has_rival_members
from modelcheck.proofs.every_size.encoding.values import (
    QuantifiedElement,
    SetPredicate,
    SortElement,
    Stream,
    SymbolicInt,
    SymbolicList,
    Value,
)
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.terms import Formula, Term, fresh_constant, z3
from modelcheck.results.proof import CardinalityAxiom
from modelcheck.source.frozen import frozen


def cardinality(members: SetPredicate | Stream, env: FirstOrderEnv) -> int | Term:
    """Encode the number of elements of a set or stream."""
    signature = env.signature
    if isinstance(members, SymbolicList):
        return members.length
    if isinstance(members, Stream):
        if members.may_repeat:
            raise Unsupported.COUNT.error()
        return sum(_count_family(element, env) for element in members.elements)
    elements = list(signature.all_values(members.element_type))
    if not any(element.bound for element in elements):
        # The members of a union may overlap.
        distinct = {str([*signature.shapes(element.value)]): element for element in elements}
        memberships = [smt.conj(x.guard, members.contains(x.value)) for x in distinct.values()]
        indicators = [
            z3.If(membership, 1, 0)
            for membership in memberships
            if not isinstance(membership, bool)
        ]
        return sum(indicators, sum(membership is True for membership in memberships))
    if not isinstance(members.element_type, SortType):
        if env.may_abstract:
            return env.fresh_term(z3.IntSort())
        if has_rival_members(members.element_type):
            raise Unsupported.COUNT.error()
        return sum(_count_family(family, env) for family in _families(members, signature))
    if members.contains(elements[0].value) is True:
        return sort_size_constant(members.element_type.name)
    return _cardinality_term(members, env)


def _count_family(family: QuantifiedElement, env: FirstOrderEnv) -> int | Term:
    """Encode the number of iterations that `family` stands for, whatever their values."""
    guard = family.guard
    if not family.bound:
        return int(guard) if isinstance(guard, bool) else z3.If(guard, 1, 0)
    if (iterations := _iteration_set(family, env.signature)) is not None:
        return cardinality(iterations, env)
    if env.may_abstract:
        return env.fresh_term(z3.IntSort())
    if not (
        keys := [term for term in family.bound if str(term.sort()) in env.signature.open_sorts]
    ):
        raise Unsupported.COUNT.error()
    count = env.fresh_term(z3.IntSort())
    facts = [count >= 0]
    for key in keys:
        projection, is_unique = _project(family, key, env.signature)
        size = cardinality(projection, env)
        facts += count >= size, smt.implies(is_unique, count == size)
    env.add_definition(smt.conj_all(facts))
    return count


def _families(members: SetPredicate, signature: Signature) -> Iterator[QuantifiedElement]:
    """Yield the members of a set, by shape."""
    for element in signature.all_values(members.element_type):
        if (guard := smt.conj(element.guard, members.contains(element.value))) is not False:
            yield QuantifiedElement(element.bound, guard, element.value)


def _project(
    family: QuantifiedElement, key: Term, signature: Signature
) -> tuple[SetPredicate, Formula]:
    """Return the values of the bound variable `key`, and whether each has only one iteration.

    Records are counted by such a field: if it is unique, there are as many as it has values.
    Nothing assumes that it is, so a proof that needs the count needs a lemma that shows it.
    """
    others = tuple(term for term in family.bound if not term.eq(key))
    projection = QuantifiedElement((key,), exists(others, family.guard), family.value)
    copies = tuple(signature.fresh_constant(term.sort(), "other") for term in others)
    renamed = smt.Substitution(tuple(zip(others, copies, strict=True)))(family.guard)
    are_equal = smt.conj_all(term == copy for term, copy in zip(others, copies, strict=True))
    is_unique = forall((*family.bound, *copies), smt.conj(family.guard, renamed), are_equal)
    return cast("SetPredicate", _iteration_set(projection, signature)), is_unique


def _iteration_set(family: QuantifiedElement, signature: Signature) -> SetPredicate | None:
    """Return the elements that `family` iterates over, if it ranges over a single sort."""
    sort = signature.open_sorts.get(str(family.bound[0].sort())) if family.bound else None
    if sort is None or len(family.bound) > 1:
        return None

    def contains(element: Value) -> Formula:
        term = cast("SortElement", element).term  # the set is only counted
        return smt.Substitution([(family.bound[0], term)]).folded(family.guard)

    return SetPredicate(sort, contains)


def family_sum(family: QuantifiedElement, env: FirstOrderEnv) -> int | Term:
    """Encode the sum of a single integer, or of any number of choices between constants."""
    match family.value:
        case SymbolicInt(number) if isinstance(number, int) or z3.is_int_value(number):
            factor = number if isinstance(number, int) else number.as_long()
            return factor and factor * _count_family(family, env)
        case SymbolicInt(number) if not family.bound:
            return z3.If(family.guard, number, 0)
        case SymbolicInt(number) if z3.is_app_of(number, z3.Z3_OP_ITE):
            test, *branches = cast("Term", number).children()
            guards = smt.conj(family.guard, test), smt.conj(family.guard, smt.neg(test))
            return sum(
                family_sum(QuantifiedElement(family.bound, guard, SymbolicInt(branch)), env)
                for guard, branch in zip(guards, branches, strict=True)
            )
        case _ if env.abstracts_arithmetic:
            return env.fresh_term(z3.IntSort())
        case _:
            raise Unsupported.SUM.error()


def compare_cardinality(
    op: Relation, operand: Callable[[], SetPredicate | Stream], other: Expr, env: FirstOrderEnv
) -> Formula | None:
    """Encode `len(operand) op other` with quantifiers alone, or return `None` if impossible."""
    signature = env.signature
    match other:
        case Literal(value=bool()):
            return None
        case Literal(value=int(bound)):
            pass
        case Size(Domain(SortType(name))) if name in signature.open_sorts:
            return _compare_with_universe(op, operand(), name, env)
        case _:
            return None
    encode = _SMALL_CARDINALITY_ENCODINGS.get((op, bound))
    if encode is None:
        return None
    members = operand()
    if isinstance(members, Stream) and len(members.elements) == 1:
        members = _iteration_set(members.elements[0], signature)
    return encode(members, signature) if isinstance(members, SetPredicate) else None


def _is_empty(members: SetPredicate, signature: Signature) -> Formula:
    return signature.forall_values((members.element_type,), lambda x: smt.neg(members.contains(x)))


def _is_nonempty(members: SetPredicate, signature: Signature) -> Formula:
    return smt.neg(_is_empty(members, signature))


def _has_at_most_one(members: SetPredicate, signature: Signature) -> Formula:
    def for_members(test: Callable[[Value], Formula]) -> Formula:
        types = (members.element_type,)
        return signature.forall_values(types, lambda x: smt.implies(members.contains(x), test(x)))

    return for_members(lambda one: for_members(lambda other: signature.equal(one, other)))


def _has_at_least_two(members: SetPredicate, signature: Signature) -> Formula:
    return smt.neg(_has_at_most_one(members, signature))


_SMALL_CARDINALITY_ENCODINGS: Final[
    dict[tuple[Relation, int], Callable[[SetPredicate, Signature], Formula]]
] = {
    (Relation.EQ, 0): _is_empty,
    (Relation.LE, 0): _is_empty,
    (Relation.LT, 1): _is_empty,
    (Relation.NE, 0): _is_nonempty,
    (Relation.GT, 0): _is_nonempty,
    (Relation.GE, 1): _is_nonempty,
    (Relation.LE, 1): _has_at_most_one,
    (Relation.LT, 2): _has_at_most_one,
    (Relation.GT, 1): _has_at_least_two,
    (Relation.GE, 2): _has_at_least_two,
}
"""Quantified encodings of `len(s) op n`, by `(op, n)`."""


def _compare_with_universe(
    op: Relation, members: SetPredicate | Stream, name: str, env: FirstOrderEnv
) -> Formula | None:
    """Encode the comparison of a set's cardinality with that of its whole sort."""
    signature = env.signature
    if not isinstance(members, SetPredicate):
        return None
    if isinstance(members.element_type, RecordType) and not env.may_abstract:
        return _compare_records_with_universe(op, members, name, env)
    if not (isinstance(members.element_type, SortType) and members.element_type.name == name):
        return None
    is_full = signature.forall_values((members.element_type,), members.contains)
    match op:
        case Relation.EQ | Relation.GE:
            return is_full
        case Relation.NE | Relation.LT:
            return smt.neg(is_full)
        case Relation.LE:
            return True
        case Relation.GT:
            return False


def _compare_records_with_universe(
    op: Relation, members: SetPredicate, name: str, env: FirstOrderEnv
) -> Formula | None:
    """Compare by the one field of that sort; where it is not unique, the result is arbitrary."""
    families = [*_families(members, env.signature)]
    keys = [term for family in families for term in family.bound if str(term.sort()) == name]
    if len(families) != 1 or len(keys) != 1:
        return None
    projection, is_unique = _project(families[0], keys[0], env.signature)
    exact = cast("Formula", _compare_with_universe(op, projection, name, env))
    result = env.fresh_term(z3.BoolSort())
    env.add_definition(smt.implies(is_unique, smt.iff(result, exact)))
    return result


def _cardinality_term(members: SetPredicate, env: FirstOrderEnv) -> Term:
    """Return an uninterpreted size term, shared by sets with the same defining formula."""
    signature = env.signature
    (element,) = signature.canonical_values(members.element_type)
    membership = members.contains(element.value)
    arguments = [term for term in (*env.free, *env.bound) if occurs(term, membership)]
    formals = tuple(
        z3.Const(f"place {index}", argument.sort()) for index, argument in enumerate(arguments)
    )
    to_formals = smt.Substitution(tuple(zip(arguments, formals, strict=True)))
    general = to_formals(membership)
    sorts = tuple(str(term.sort()) for term in (element.bound[0], *formals))
    name = signature.interned_name(CARDINALITY_PREFIX, sorts, general)
    env.side_conditions.cardinalities[name] = CardinalityDefinition(
        name, formals, element.bound[0], general
    )
    return apply_uninterpreted(name, tuple(arguments), z3.IntSort())


# --- Lazily instantiate the cardinality axioms, such as quorum overlap, that a model breaks.
#
# To z3, cardinalities are uninterpreted integers.  It may return a model in which 3 of 5 processes
# are in A, 3 in B, and none in both.  We then assert the violated instance (A and B intersect) and
# solve again.  The schemas are:
#
#     |A| > |B|                 A - B is nonempty, and has two members if |A| > |B| + 1
#     |A| = |B|, |B - A| > 0    A - B is nonempty
#     |A| + |B| > all           A and B intersect; outside C if the sum exceeds all + |C|
#     |A| + |B| < all           there is an element outside of both
#     |A| > |B| + |C|           A has a member outside of both


@frozen(slots=True, eq=False)
class CountedSet:
    """A set of sort elements, with the term for its cardinality."""

    size: Term
    sort: Term
    name: str
    arguments: tuple[Term, ...]
    definition: Formula
    """The axiom that defines the membership predicate."""

    def contains(self, element: Term) -> Term:
        """Encode that `element` is a member."""
        return apply_uninterpreted(f"in {self.name}", (*self.arguments, element), z3.BoolSort())


@frozen(slots=True, eq=False)
class AxiomInstance:
    """A ground axiom instance, and the general axioms that imply it."""

    formula: Formula
    axioms: tuple[CardinalityAxiom, ...]


def is_cardinality(term: Term) -> bool:
    """Return whether `term` is the size term of a set."""
    return (
        bool(z3.is_int(term))
        and z3.is_app(term)
        and term.decl().name().startswith(CARDINALITY_PREFIX)
    )


def encode_membership(
    definition: CardinalityDefinition, arguments: Sequence[Term], element: Term
) -> Term:
    """Encode that `element` is in the set that `definition` counts at these arguments."""
    pairs = (*zip(definition.formals, arguments, strict=True), (definition.element, element))
    return smt.Substitution(pairs)(smt.as_term(definition.membership))


def set_of_cardinality(definitions: Mapping[str, CardinalityDefinition], term: Term) -> CountedSet:
    """Return the set whose cardinality is `term`."""
    definition, terms = definitions[term.decl().name()], tuple(term.children())
    pairs = tuple(zip(definition.formals, terms, strict=True))
    has = apply_uninterpreted(f"in {definition.name}", (*terms, definition.element), z3.BoolSort())
    membership = smt.Substitution(pairs)(definition.membership)
    axiom = forall((definition.element,), True, has == membership)
    return CountedSet(term, definition.element.sort(), definition.name, terms, axiom)


@frozen(slots=True, eq=False)
class _SetInModel:
    """A set's size and named members in a candidate model."""

    set: CountedSet
    size: int
    members: frozenset[str]


def violated_axioms(
    sets: Sequence[CountedSet],
    elements: Mapping[str, Sequence[Term]],
    model: Term,
    first_schema: int,
) -> list[AxiomInstance]:
    """Return some axiom instances over `sets` that `model` violates.

    `first_schema` selects the schema that is tried first, which diversifies restarts.
    """
    violated: list[AxiomInstance] = []
    for name in elements:
        element_terms: dict[str, Term] = {}
        for term in elements.get(name, ()):
            element_terms.setdefault(str(model.eval(term, model_completion=True)), term)
        model_sets: dict[tuple[int, frozenset[str]], _SetInModel] = {}
        for set_ in sets:
            if str(set_.sort) == name:
                members = frozenset(
                    at
                    for at, term in element_terms.items()
                    if smt.is_true_in(model, set_.contains(term))
                )
                size = smt.int_value_in(model, set_.size)
                model_sets.setdefault((size, members), _SetInModel(set_, size, members))
        size = sort_size_constant(name)
        universe_size = smt.int_value_in(model, size)
        sort_model = _SortModel(list(model_sets.values()), element_terms, size, universe_size)
        violated += _distinct_element_axioms(sort_model, elements[name])
        first = first_schema % len(_SCHEMAS)
        schemas = (*_SCHEMAS[first:], *_SCHEMAS[:first], _all_but_one_axioms)
        # One at a time: adding it may also repair the others.
        instances = (instance for schema in schemas for instance in schema(sort_model))
        violated = violated or [*islice(instances, 1)]
    return violated


def _distinct_element_axioms(
    sort_model: _SortModel, terms: Sequence[Term]
) -> Iterator[AxiomInstance]:
    """Yield violated instances of: a set is at least as large as its distinct named members."""

    def axioms(inside: tuple[str, ...], outside: tuple[str, ...]) -> tuple[CardinalityAxiom, ...]:
        sort, counts = str(terms[0].sort()), range(len(terms) + 1)
        return tuple(CardinalityAxiom("distinct", sort, inside, outside, n) for n in counts)

    size, named = sort_model.size, len(sort_model.element_terms)
    if named > sort_model.universe_size:
        yield AxiomInstance(size >= _count_distinct(terms, [True] * len(terms)), axioms((), ()))
    for set_ in sort_model.sets:
        inside = len(set_.members)
        if set_.size < inside or sort_model.universe_size - set_.size < named - inside:
            members = [set_.set.contains(term) for term in terms]
            others, name = [smt.neg(has) for has in members], (set_.set.name,)
            yield AxiomInstance(set_.set.size >= _count_distinct(terms, members), axioms(name, ()))
            yield AxiomInstance(
                size - set_.set.size >= _count_distinct(terms, others), axioms((), name)
            )


def _count_distinct(terms: Sequence[Term], tests: Sequence[Formula]) -> Term:
    """Encode the number of distinct values among the `terms` whose test is true."""
    ones = (
        smt.conj(test, *(term != right for right in terms[:at]))
        for at, (term, test) in enumerate(zip(terms, tests, strict=True))
    )
    return z3.Sum([z3.If(smt.as_term(one), 1, 0) for one in ones])


def _all_distinct(terms: Sequence[Term]) -> Formula:
    return z3.Distinct(*terms) if len(terms) > 1 else True


@frozen(slots=True, eq=False)
class _SortModel:
    """A candidate model restricted to one sort: its sets and a term for each element."""

    sets: Sequence[_SetInModel]
    element_terms: Mapping[str, Term]
    size: Term
    universe_size: int

    def terms_for(self, members: frozenset[str]) -> list[Term]:
        return [self.element_terms[at] for at in sorted(members)]


def _witness_axioms(sort_model: _SortModel) -> Iterator[AxiomInstance]:
    """Yield witness axioms for nonempty sets, or complements, with no named element."""
    for set_ in sort_model.sets:
        if set_.size > 0 and not set_.members:
            yield _make_axiom_instance(set_.set.size > 0, [], [set_.set], [])
        has_all_named = set_.members == frozenset(sort_model.element_terms)
        if set_.size < sort_model.universe_size and has_all_named:
            yield _make_axiom_instance(set_.set.size < sort_model.size, [], [], [set_.set])


def _all_but_one_axioms(sort_model: _SortModel) -> Iterator[AxiomInstance]:
    """Yield that a set with fewer than n - 1 members lacks a second element.

    This gives the size of `{q for q in Process if q != p}`.
    """
    for set_ in sort_model.sets:
        outside = frozenset(sort_model.element_terms) - set_.members
        if len(outside) == 1 and set_.size + 1 < sort_model.universe_size:
            premise = set_.set.size + 1 < sort_model.size
            yield _make_axiom_instance(premise, sort_model.terms_for(outside), [], [set_.set])


def _pigeonhole_axioms(sort_model: _SortModel) -> Iterator[AxiomInstance]:
    """Yield axioms for two sets that must overlap, or must leave an element uncovered."""
    size = sort_model.size
    for left, right in combinations(sort_model.sets, 2):
        a, b = left.set, right.set
        both = left.members & right.members
        neither = frozenset(sort_model.element_terms) - left.members - right.members
        if left.size + right.size > sort_model.universe_size + len(both):
            premise = a.size + b.size > size + len(both)
            yield _make_axiom_instance(premise, sort_model.terms_for(both), [a, b], [])
        if left.size + right.size + len(neither) < sort_model.universe_size:
            premise = a.size + b.size + len(neither) < size
            yield _make_axiom_instance(premise, sort_model.terms_for(neither), [], [a, b])


def _difference_axioms(sort_model: _SortModel) -> Iterator[AxiomInstance]:
    """Yield axioms for two sets of which one is at least as large as the other."""
    for left, right in permutations(sort_model.sets, 2):
        a, b = left.set, right.set
        only, others = left.members - right.members, right.members - left.members
        if left.size > right.size + len(only):
            yield _make_axiom_instance(
                a.size > b.size + len(only), sort_model.terms_for(only), [a], [b]
            )
        elif left.size >= right.size and len(others) > len(only):
            # If |A| >= |B|, then |A - B| >= |B - A|.
            more = sort_model.terms_for(others)
            premise = smt.conj(
                _all_distinct(more),
                smt.conj_all(smt.conj(b.contains(x), smt.neg(a.contains(x))) for x in more),
            )
            premise = smt.conj(a.size >= b.size, premise)
            yield _make_axiom_instance(premise, sort_model.terms_for(only), [a], [b], "exchange")


def _three_set_axioms(sort_model: _SortModel) -> Iterator[AxiomInstance]:
    """Yield the axioms that relate three sets."""
    for left, right, third in permutations(sort_model.sets, 3):
        a, b, c = left.set, right.set, third.set
        both, only = left.members & right.members, left.members - right.members - third.members
        if left.size + right.size > sort_model.universe_size + third.size and both <= third.members:
            premise = a.size + b.size > sort_model.size + c.size
            yield _make_axiom_instance(premise, [], [a, b], [c])
        if left.size > right.size + third.size and not only:
            yield _make_axiom_instance(a.size > b.size + c.size, [], [a], [b, c])


_SCHEMAS: Final = (_pigeonhole_axioms, _difference_axioms, _three_set_axioms, _witness_axioms)


def bonferroni_axiom(in_: Sequence[CountedSet], out: Sequence[CountedSet]) -> AxiomInstance:
    """Return that some element is in all of `in_` and none of `out`, if their sizes force that."""
    return _make_axiom_instance(bonferroni_premise(in_, out), [], in_, out)


def bonferroni_premise(in_: Sequence[CountedSet], out: Sequence[CountedSet]) -> Term:
    """Encode that the sizes force an element to be in all of `in_` and none of `out`."""
    size = sort_size_constant(str((*in_, *out)[0].sort))
    return size > sum(size - set_.size for set_ in in_) + sum(set_.size for set_ in out)


def _make_axiom_instance(
    premise: Formula,
    besides: Sequence[Term],
    in_: Sequence[CountedSet],
    out: Sequence[CountedSet],
    schema: str = "bonferroni",
) -> AxiomInstance:
    """Return the axiom instance that `premise` implies `_exists_other_element`."""
    inside, outside = (tuple(set_.name for set_ in sets) for sets in (in_, out))
    axiom = CardinalityAxiom(schema, str((*in_, *out)[0].sort), inside, outside, len(besides) + 1)
    return AxiomInstance(smt.implies(premise, _exists_other_element(besides, in_, out)), (axiom,))


def _exists_other_element(
    besides: Sequence[Term], in_: Sequence[CountedSet], out: Sequence[CountedSet]
) -> Formula:
    """Encode that an element other than `besides` is in all of `in_` and none of `out`."""
    sort = (*in_, *out)[0].sort
    witness = fresh_constant(sort, "witness")
    return exists(
        (witness,),
        *(set_.contains(witness) for set_ in in_),
        *(smt.neg(set_.contains(witness)) for set_ in out),
        *(witness != term for term in besides),
    )
