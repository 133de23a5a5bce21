"""The built-in lemma that a partial dict retains its initial keys, such as some of the strings.

It is established like totality, without a solver: a greatest fixed point over the keys that `@init`
and every action leave present if they all were before.

The keys of a `dict[int, ...]` cannot be listed, so only small numerals are candidates there.  A
lemma about all of `range(N)` would need a quantifier over integers, which changes how each query is
solved, and makes a counterexample for a large `N` too large to find.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from typing import Final, NamedTuple

from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.types import IntType, MapType, Type
from modelcheck.proofs.every_size.encoding import values as fo
from modelcheck.proofs.every_size.encoding.signature import Signature, forall
from modelcheck.proofs.every_size.encoding.transition_system import FirstOrderSystem
from modelcheck.proofs.smt.terms import Formula, Term, as_term, conj, conj_all, disj, z3
from modelcheck.results.proof import TOTALITY_LEMMA_PREFIX

_NAME: Final = f"{TOTALITY_LEMMA_PREFIX}the initial state"
_INTEGER_KEYS: Final = range(17)


class _Key(NamedTuple):
    """That a constant key `is_present` in the dicts at the outer keys `bound` that have `guard`."""

    bound: tuple[Term, ...]
    guard: Formula
    is_present: Formula


def retained_keys(system: FirstOrderSystem) -> Mapping[str, Formula]:
    """Return the lemmas about the pre-state by name.  A certificate relies on the text of each."""
    return {**_retained_constant_keys(system), **dict(_retained_integer_keys(system))}


def _retained_integer_keys(system: FirstOrderSystem) -> Iterator[tuple[str, Formula]]:
    """Yield a lemma for each field that is a dict over all integers, and keeps some small keys."""

    def has_key(fields: Mapping[str, fo.Value], name: str, key: int) -> Term:
        value = fields.get(name)
        is_present = isinstance(value, fo.MapFunction) and value.has_key(fo.SymbolicInt(key))
        return z3.simplify(as_term(is_present))

    def is_retained(name: str, key: int) -> bool:
        """Return whether `@init` has the key, and each step keeps it, by simplification alone."""
        is_initial = z3.is_true(has_key(system.init_transition.after.fields, name, key))
        hypothesis = has_key(system.fields, name, key), as_term(True)
        later = (has_key(step.after.fields, name, key) for step in system.transitions)
        return is_initial and all(
            z3.is_true(z3.simplify(z3.substitute(is_present, hypothesis))) for is_present in later
        )

    for field in system.normal.module.fields:
        name, type_ = field.name, field.type
        if (
            isinstance(type_, MapType)
            and isinstance(type_.key, IntType)
            and not is_bounded(type_.key)
        ):
            keys = filter(partial(is_retained, name), _INTEGER_KEYS)
            lemma = conj_all(map(partial(has_key, system.fields, name), keys))
            if lemma is not True:
                yield f"{TOTALITY_LEMMA_PREFIX}the initial `{name}`", lemma


def _retained_constant_keys(system: FirstOrderSystem) -> Mapping[str, Formula]:
    signature = system.signature
    candidates: list[tuple[_Key, list[Term]]] = []
    for field in system.normal.module.fields:
        before = system.fields[field.name]
        steps = (system.init_transition, *system.transitions)
        changed = (x for step in steps if (x := step.after.fields[field.name]) is not before)
        columns = (_constant_keys(field.type, value, signature) for value in (before, *changed))
        for key, *after in zip(*columns, strict=True):
            if _is_candidate(key.is_present):
                candidates.append((key, [as_term(later.is_present) for later in after]))
    while candidates:
        assumed = _assuming(as_term(key.is_present) for key, _ in candidates)
        kept = [
            (key, after)
            for key, after in candidates
            if all(z3.is_true(z3.simplify(z3.substitute_funs(x, *assumed))) for x in after)
        ]
        if len(kept) == len(candidates):
            return {_NAME: conj_all(forall(*key) for key, _ in kept)}
        candidates = kept
    return {}


def _is_candidate(is_present: Formula) -> bool:
    """Return whether this applies a predicate to nothing but numerals and variables of sorts."""
    return z3.is_app_of(is_present, z3.Z3_OP_UNINTERPRETED) and all(
        z3.is_int_value(x) or not z3.is_int(x) for x in as_term(is_present).children()
    )


def _assuming(atoms: Iterable[Term]) -> list[tuple[Term, Term]]:
    """Return the substitution of predicates that makes `atoms` true for all elements of sorts.

    Integer keys share a predicate, which stays unknown at the other integers.  It is arbitrary
    where an outer key is absent, so it may be true there as well.
    """
    bodies: dict[Term, Formula] = {}
    for atom in atoms:
        predicate, arguments = atom.decl(), atom.children()
        formals = [z3.Var(index, argument.sort()) for index, argument in enumerate(arguments)]
        pairs = zip(formals, arguments, strict=True)
        is_match = conj_all(formal == argument for formal, argument in pairs if z3.is_int(argument))
        bodies[predicate] = disj(is_match, bodies.get(predicate, predicate(*formals)))
    return [(predicate, as_term(body)) for predicate, body in bodies.items()]


def _constant_keys(type_: Type, value: fo.Value, signature: Signature) -> Iterator[_Key]:
    """Yield the keys without variables at each level of dicts; their order depends on the type."""
    if not isinstance(type_, MapType):
        return
    for key in signature.all_values(type_.key):
        has_key, inner = value is fo.UNDEFINED, value
        if isinstance(value, fo.MapFunction):
            has_key, inner = value.has_key(key.value), value.value_at(key.value)
        if not key.bound:
            yield _Key((), True, has_key)
        for bound, guard, is_present in _constant_keys(type_.value, inner, signature):
            yield _Key((*key.bound, *bound), conj(key.guard, has_key, guard), is_present)
