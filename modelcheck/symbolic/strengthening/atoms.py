"""Instantiate predicate templates to ground atoms, evaluated on reachable states."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from modelcheck.ir.expr import Membership
from modelcheck.ir.values import Value
from modelcheck.semantics.packed_states import BitSlice
from modelcheck.symbolic.encoding.transition_system import ClaimTerms
from modelcheck.symbolic.smt.terms import Formula, conj, neg
from modelcheck.symbolic.strengthening.bit_slicing import BitSlicedEvaluator
from modelcheck.symbolic.strengthening.predicate_templates import Template, add_definedness_guards
from modelcheck.symbolic.values.algebra import EncodingError


@dataclass(frozen=True, slots=True, eq=False)
class GroundPredicate:
    """A phrase for these values, as a formula over a state, and in which states it is true.

    Where the phrase would raise, it is false.
    """

    phrase: int
    values: tuple[Value, ...]
    formula: Formula
    column: BitSlice


@dataclass(frozen=True, eq=False)
class AtomTable:
    """All phrases, by their numbers, with all their facts."""

    phrases: Sequence[Template]
    full: BitSlice
    """The column of what is true in every state."""
    said: Mapping[tuple[int, tuple[Value, ...]], GroundPredicate]
    telling: tuple[GroundPredicate, ...]
    """Those that are true in some states, whether reachable or not, each once."""
    always: frozenset[tuple[int, bool]]
    """The phrases that are true, or false, of all values in all reachable states."""


def instantiate_templates(
    phrases: Sequence[Template], terms: Sequence[ClaimTerms], columns: BitSlicedEvaluator
) -> AtomTable:
    """Give the vocabulary of phrases, of which `terms` are the formulas."""
    said: dict[tuple[int, tuple[Value, ...]], GroundPredicate] = {}
    telling: dict[int, GroundPredicate] = {}
    raising: set[int] = set()
    for number, of in enumerate(terms):
        try:
            facts = _facts(number, of, columns)
            if any(columns.evaluate(each.raises) for each in of.instances):
                raising.add(number)
        except EncodingError:  # of arithmetic there are other ways to speak
            continue
        said |= {(number, each.values): each for each in facts}
    always = _constant_templates(said.values(), columns.all_ones)
    conditions = [phrases[number].condition for number, is_so in always if is_so]
    whole = {each.container for each in conditions if isinstance(each, Membership)}
    spoken = [*phrases]
    for number in raising:
        careful = add_definedness_guards(phrases[number], whole)
        if careful is None:
            said = {key: each for key, each in said.items() if key[0] != number}
        else:
            spoken[number] = careful
    for each in said.values():
        if not isinstance(each.formula, bool):
            telling.setdefault(each.formula.get_id(), each)
    return AtomTable(spoken, columns.all_ones, said, tuple(telling.values()), always)


def _constant_templates(
    facts: Iterable[GroundPredicate], full: BitSlice
) -> frozenset[tuple[int, bool]]:
    """Give the phrases of which all facts are true, or false, in every state."""
    found: dict[int, set[BitSlice]] = {}
    for each in facts:
        found.setdefault(each.phrase, set()).add(each.column)
    kinds = ((True, {full}), (False, {0}))
    return frozenset(
        (phrase, is_so) for phrase, of in found.items() for is_so, kind in kinds if of == kind
    )


def _facts(number: int, of: ClaimTerms, columns: BitSlicedEvaluator) -> list[GroundPredicate]:
    found: list[GroundPredicate] = []
    for each in of.instances:
        formula = conj(each.holds, neg(each.raises))
        values = tuple(value for _, value in each.binding)
        found.append(GroundPredicate(number, values, formula, columns.evaluate(formula)))
    return found
