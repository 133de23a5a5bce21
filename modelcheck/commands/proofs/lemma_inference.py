"""Infer lemmas that make claims inductive, from reachable states and z3 counterexamples.

The explorer says what is true in every state of a run, z3 which steps break a claim.  What the two
find is a suggestion: it is written as methods, and the claims are proved by plain induction from
the spec that has these methods.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.induction import InductionProver, proof_goals
from modelcheck.commands.proofs.reachable_states import collect_reachable_states
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.ir.module import Claim, Typed
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.packed_states import PackedStates
from modelcheck.semantics.results.proof import InferredLemma
from modelcheck.semantics.results.verdict import Limits, Reason
from modelcheck.symbolic.induction.k_induction import (
    Goal,
    Proof,
    ProofContext,
    Proved,
    houdini,
    lemmas,
)
from modelcheck.symbolic.smt.cancellation import CancelledError
from modelcheck.symbolic.smt.solver import Deadline, Unknown
from modelcheck.symbolic.strengthening.atoms import AtomTable, instantiate_templates
from modelcheck.symbolic.strengthening.bit_slicing import make_evaluator
from modelcheck.symbolic.strengthening.lemma_dependencies import build_proof_graph
from modelcheck.symbolic.strengthening.lemma_printer import print_lemmas
from modelcheck.symbolic.strengthening.predicate_templates import as_claims, mine_templates
from modelcheck.symbolic.strengthening.search import strengthen

_SECONDS_EACH: Final = 60.0
"""How long is searched for each claim, if nobody says how long for all."""
_MAX_SAMPLE_STATES: Final = 1_000_000
"""So many states say what is true of all."""
_SEARCH_TIME_FRACTION: Final = 0.7
"""The part of the time that is left for it; the rest is for the proof of what it finds."""
_SAMPLING_TIME_FRACTION: Final = 0.3
"""The part of that in which the explorer looks at states."""
_EXISTING_LEMMAS_TIME_FRACTION: Final = 0.2
"""The part of the time in which a proof from the lemmas of the spec is to be done."""


@dataclass(frozen=True, eq=False)
class InferredLemmas:
    """The proofs of claims, and the lemmas that were found for them."""

    proofs: tuple[tuple[Goal, Proof], ...]
    found: tuple[InferredLemma, ...]
    under: Mapping[str, tuple[InferredLemma, ...]]
    """For each claim the lemmas that it rests on."""
    stopped: Reason | None
    """Why the work was ended, if it was."""


def prove_with_inferred_lemmas(
    spec: PreparedSpec, file: LoadedFile, names: Sequence[str], limits: Limits, clock: Deadline
) -> InferredLemmas:
    """Prove the claims named with lemmas that are found, and those of the spec where they help.

    Requires: no short run breaks these claims.
    Raises: as `encode_spec` does, where that is before anything is found.
    """
    if clock.deadline is None:
        clock = replace(clock, deadline=clock.now() + _SECONDS_EACH * len(names))
    proved = _without_search(spec, file, names, clock)
    if proved:
        return InferredLemmas(proved, (), {}, None)
    searching = replace(clock, deadline=clock.now() + _SEARCH_TIME_FRACTION * clock.seconds)
    exploring = _SAMPLING_TIME_FRACTION * searching.seconds
    limits = replace(limits, states=_MAX_SAMPLE_STATES, seconds=exploring)
    theory, words, hints = _theory(spec, file, collect_reachable_states(spec, limits), searching)
    wanted = [each for each in proof_goals(theory.system) if each.name in names]
    hints = [each for each in hints if each.name not in names]
    found = strengthen(theory, words, wanted, hints)
    theory = replace(theory, clock=clock)
    stopped = None if found.why is None else found.why.reason
    if stopped in {Reason.INTERRUPTED, Reason.MEMORY}:
        said = print_lemmas(found.lemmas, words.phrases, spec.loaded.module)
        nothing = Unknown(stopped, "")
        return InferredLemmas(
            tuple((each, nothing) for each in wanted),
            tuple(each.found for each in said),
            {},
            stopped,
        )
    rests = build_proof_graph(theory, wanted, found.lemmas)
    said = print_lemmas(rests.needed, words.phrases, spec.loaded.module)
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
    proving = InductionProver(_with_claims(spec, [each.claim for each in said]), file, clock)
    proofs: tuple[tuple[Goal, Proof], ...]
    try:
        proofs = proving.proofs([each.name for each in wanted], helping, open_, stopped)
    except CancelledError as error:
        stopped = error.reason
        proofs = tuple((each, Unknown(error.reason, "")) for each in wanted)
    return InferredLemmas(proofs, tuple(by_name.values()), under, stopped)


def _without_search(
    spec: PreparedSpec, file: LoadedFile, names: Sequence[str], clock: Deadline
) -> tuple[tuple[Goal, Proof], ...]:
    """Prove the claims named from the lemmas of the spec; give nothing where one stays open."""
    marked = [each.name for each in spec.loaded.module.claims if each.lemma]
    if not marked:
        return ()
    soon = replace(clock, deadline=clock.now() + _EXISTING_LEMMAS_TIME_FRACTION * clock.seconds)
    try:
        proofs = InductionProver(spec, file, soon).proofs(names, marked, None, None)
    except CancelledError as error:
        if error.reason is not Reason.TIME:
            raise
        return ()
    return proofs if all(isinstance(proof, Proved) for _, proof in proofs) else ()


def _with_claims(spec: PreparedSpec, claims: Sequence[Claim]) -> PreparedSpec:
    """Give the spec as formulas are made of it, with more claims."""
    module = spec.loaded.module
    more = Typed(replace(module, claims=(*module.claims, *claims)))
    return replace(spec, loaded=replace(spec.loaded, module=more))


def _theory(
    spec: PreparedSpec, file: LoadedFile, states: PackedStates, clock: Deadline
) -> tuple[ProofContext, AtomTable, list[Goal]]:
    """Give a spec as formulas, what can be said of its states, and its lemmas that may be true."""
    module = spec.loaded.module
    said = mine_templates(normalise(module))
    theory = encode_spec(_with_claims(spec, as_claims(said, module)), file, (), clock)
    count = len(module.claims)
    terms = theory.system.claims[count:]
    # What is said of states is not a claim: it may well raise, and is mostly false.
    system = replace(theory.system, claims=theory.system.claims[:count])
    theory = replace(theory, system=system, unrolled=None)
    theory = replace(theory, unrolled=theory.unrolling)
    columns = make_evaluator(system.now, states)
    whole = {name for name, _ in system.whole}
    true = [each for each in lemmas(system) if columns.holds_everywhere(each.formula)]
    known, _ = houdini(theory, [each for each in true if each.name in whole])
    hints = [each for each in true if each.name not in whole]
    return replace(theory, known=known), instantiate_templates(said, terms, columns), hints
