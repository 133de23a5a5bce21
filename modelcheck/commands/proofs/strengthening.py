"""Lemmas that are found where claims are not inductive, by the explorer and z3 together.

The explorer says what is true in every state of a run, z3 which steps break a claim.  What the two
find is a suggestion: it is written as methods, and the claims are proved by plain induction from
the spec that has these methods.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from modelcheck.commands.opening import Ready
from modelcheck.commands.proofs.proving import Proving, goals_of
from modelcheck.commands.proofs.reached import reached
from modelcheck.commands.proofs.theories import theory_of
from modelcheck.frontend.loading import LoadedFile
from modelcheck.ir.module import Claim, Typed
from modelcheck.passes.normalise import normalise
from modelcheck.semantics.population import Population
from modelcheck.semantics.proof import FoundLemma
from modelcheck.semantics.verdict import Limits, Reason
from modelcheck.symbolic.induction import (
    Goal,
    Proof,
    Proved,
    Theory,
    inductive_lemmas,
    lemmas,
)
from modelcheck.symbolic.pace import StoppedError
from modelcheck.symbolic.solving import Clock, Unknown
from modelcheck.symbolic.strengthening.columns import columns_of
from modelcheck.symbolic.strengthening.phrases import claimed, phrases
from modelcheck.symbolic.strengthening.search import strengthen
from modelcheck.symbolic.strengthening.support import support
from modelcheck.symbolic.strengthening.vocabulary import Vocabulary, vocabulary
from modelcheck.symbolic.strengthening.written import written

_SECONDS_EACH: Final = 60.0
"""How long is searched for each claim, if nobody says how long for all."""
_MOST_STATES: Final = 1_000_000
"""So many states say what is true of all."""
_FOR_THE_SEARCH: Final = 0.7
"""The part of the time that is left for it; the rest is for the proof of what it finds."""
_FOR_THE_STATES: Final = 0.3
"""The part of that in which the explorer looks at states."""
_FOR_THOSE_THERE: Final = 0.2
"""The part of the time in which a proof from the lemmas of the spec is to be done."""


@dataclass(frozen=True, eq=False)
class Lemmas:
    """The proofs of claims, and the lemmas that were found for them."""

    proofs: tuple[tuple[Goal, Proof], ...]
    found: tuple[FoundLemma, ...]
    under: Mapping[str, tuple[FoundLemma, ...]]
    """For each claim the lemmas that it rests on."""
    stopped: Reason | None
    """Why the work was ended, if it was."""


def strengthened(
    spec: Ready, file: LoadedFile, names: Sequence[str], limits: Limits, clock: Clock
) -> Lemmas:
    """Prove the claims named with lemmas that are found, and those of the spec where they help.

    Requires: no short run breaks these claims.
    Raises: as `theory_of` does, where that is before anything is found.
    """
    if clock.deadline is None:
        clock = replace(clock, deadline=clock.now() + _SECONDS_EACH * len(names))
    proved = _without_search(spec, file, names, clock)
    if proved:
        return Lemmas(proved, (), {}, None)
    searching = replace(clock, deadline=clock.now() + _FOR_THE_SEARCH * clock.seconds)
    exploring = _FOR_THE_STATES * searching.seconds
    limits = replace(limits, states=_MOST_STATES, seconds=exploring)
    theory, words, hints = _theory(spec, file, reached(spec, limits), searching)
    wanted = [each for each in goals_of(theory.system) if each.name in names]
    hints = [each for each in hints if each.name not in names]
    found = strengthen(theory, words, wanted, hints)
    theory = replace(theory, clock=clock)
    stopped = None if found.why is None else found.why.reason
    if stopped in {Reason.INTERRUPTED, Reason.MEMORY}:
        said = written(found.lemmas, words.phrases, spec.loaded.module)
        nothing = Unknown(stopped, "")
        return Lemmas(
            tuple((each, nothing) for each in wanted),
            tuple(each.found for each in said),
            {},
            stopped,
        )
    rests = support(theory, wanted, found.lemmas)
    said = written(rests.needed, words.phrases, spec.loaded.module)
    names_of = {
        each.goal.name: one.found.name
        for each, one in zip((x for x in rests.needed if x.clause), said, strict=True)
    }
    by_name = {each.found.name: each.found for each in said}
    under = {
        goal.name: tuple(
            by_name[names_of[each.goal.name]] for each in rests.under(goal.name) if each.clause
        )
        for goal in wanted
    }
    helping = [names_of.get(each.goal.name, each.goal.name) for each in rests.needed]
    open_ = None if found.open is None else names_of.get(found.open.name, found.open.name)
    proving = Proving(_with_claims(spec, [each.claim for each in said]), file, clock)
    proofs: tuple[tuple[Goal, Proof], ...]
    try:
        proofs = proving.proofs([each.name for each in wanted], helping, open_, stopped)
    except StoppedError as error:
        stopped = error.reason
        proofs = tuple((each, Unknown(error.reason, "")) for each in wanted)
    return Lemmas(proofs, tuple(by_name.values()), under, stopped)


def _without_search(
    spec: Ready, file: LoadedFile, names: Sequence[str], clock: Clock
) -> tuple[tuple[Goal, Proof], ...]:
    """Prove the claims named from the lemmas of the spec; give nothing where one stays open."""
    marked = [each.name for each in spec.loaded.module.claims if each.lemma]
    if not marked:
        return ()
    soon = replace(clock, deadline=clock.now() + _FOR_THOSE_THERE * clock.seconds)
    try:
        proofs = Proving(spec, file, soon).proofs(names, marked, None, None)
    except StoppedError as error:
        if error.reason is not Reason.TIME:
            raise
        return ()
    return proofs if all(isinstance(proof, Proved) for _, proof in proofs) else ()


def _with_claims(spec: Ready, claims: Sequence[Claim]) -> Ready:
    """Give the spec as formulas are made of it, with more claims."""
    module = spec.loaded.module
    more = Typed(replace(module, claims=(*module.claims, *claims)))
    return replace(spec, loaded=replace(spec.loaded, module=more))


def _theory(
    spec: Ready, file: LoadedFile, states: Population, clock: Clock
) -> tuple[Theory, Vocabulary, list[Goal]]:
    """Give a spec as formulas, what can be said of its states, and its lemmas that may be true."""
    module = spec.loaded.module
    said = phrases(normalise(module))
    theory = theory_of(_with_claims(spec, claimed(said, module)), file, (), clock)
    count = len(module.claims)
    terms = theory.system.claims[count:]
    # What is said of states is not a claim: it may well raise, and is mostly false.
    system = replace(theory.system, claims=theory.system.claims[:count])
    theory = replace(theory, system=system, unrolled=None)
    theory = replace(theory, unrolled=theory.unrolling)
    columns = columns_of(system.now, states)
    whole = {name for name, _ in system.whole}
    true = [each for each in lemmas(system) if columns.is_always(each.formula)]
    known, _ = inductive_lemmas(theory, [each for each in true if each.name in whole])
    hints = [each for each in true if each.name not in whole]
    return replace(theory, known=known), vocabulary(said, terms, columns), hints
