"""Instantiate predicate templates to ground atoms, evaluated on reachable states."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from modelcheck.ir.expr import Membership
from modelcheck.ir.values import Value
from modelcheck.semantics.packed_states import BitSlice
from modelcheck.symbolic.encoding.transition_system import EncodedClaim
from modelcheck.symbolic.smt.terms import Formula, conj, neg
from modelcheck.symbolic.strengthening.bit_slicing import BitSlicedEvaluator
from modelcheck.symbolic.strengthening.predicate_templates import Template, add_definedness_guards
from modelcheck.symbolic.values.algebra import EncodingError


@dataclass(frozen=True, slots=True, eq=False)
class GroundPredicate:
    """A template applied to values: its formula, and its truth in each reachable state.

    It is false where the template would raise.
    """

    template: int
    values: tuple[Value, ...]
    formula: Formula
    bit_slice: BitSlice


@dataclass(frozen=True, eq=False)
class AtomTable:
    """The templates and all their ground instances."""

    templates: Sequence[Template]
    all_ones: BitSlice
    """The bit slice that is true in every state."""
    by_key: Mapping[tuple[int, tuple[Value, ...]], GroundPredicate]
    nontrivial: tuple[GroundPredicate, ...]
    """The atoms whose formula is not a constant, without duplicates."""
    constant_templates: frozenset[tuple[int, bool]]
    """The templates, with their truth value, that are constant over all reachable states."""


def instantiate_templates(
    templates: Sequence[Template], terms: Sequence[EncodedClaim], evaluator: BitSlicedEvaluator
) -> AtomTable:
    """Build the atom table from `templates` and their encodings, `terms`."""
    by_key: dict[tuple[int, tuple[Value, ...]], GroundPredicate] = {}
    nontrivial: dict[int, GroundPredicate] = {}
    raising: set[int] = set()
    for number, encoded in enumerate(terms):
        try:
            atoms = _ground_template(number, encoded, evaluator)
            if any(evaluator.evaluate(each.raises) for each in encoded.instances):
                raising.add(number)
        except EncodingError:  # skip arithmetic that cannot be bit-sliced
            continue
        by_key |= {(number, each.values): each for each in atoms}
    constant = _constant_templates(by_key.values(), evaluator.all_ones)
    conditions = [templates[number].condition for number, polarity in constant if polarity]
    total_maps = {each.container for each in conditions if isinstance(each, Membership)}
    guarded_templates = [*templates]
    for number in raising:
        guarded = add_definedness_guards(templates[number], total_maps)
        if guarded is None:
            by_key = {key: each for key, each in by_key.items() if key[0] != number}
        else:
            guarded_templates[number] = guarded
    for each in by_key.values():
        if not isinstance(each.formula, bool):
            nontrivial.setdefault(each.formula.get_id(), each)
    return AtomTable(
        guarded_templates, evaluator.all_ones, by_key, tuple(nontrivial.values()), constant
    )


def _constant_templates(
    atoms: Iterable[GroundPredicate], all_ones: BitSlice
) -> frozenset[tuple[int, bool]]:
    """Return the templates whose atoms are all true, or all false, in every state."""
    slices: dict[int, set[BitSlice]] = {}
    for each in atoms:
        slices.setdefault(each.template, set()).add(each.bit_slice)
    kinds = ((True, {all_ones}), (False, {0}))
    return frozenset(
        (template, polarity)
        for template, distinct_slices in slices.items()
        for polarity, kind in kinds
        if distinct_slices == kind
    )


def _ground_template(
    number: int, encoded: EncodedClaim, evaluator: BitSlicedEvaluator
) -> list[GroundPredicate]:
    atoms: list[GroundPredicate] = []
    for each in encoded.instances:
        formula = conj(each.holds, neg(each.raises))
        values = tuple(value for _, value in each.binding)
        atoms.append(GroundPredicate(number, values, formula, evaluator.evaluate(formula)))
    return atoms
