"""Infer lemmas that make claims inductive, from reachable states and z3 counterexamples.

The inferred lemmas are not trusted: they are added to the spec as methods, and the claims are then
proved by plain induction.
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
from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.module import Claim, Typed
from modelcheck.limits import CancelledError, Deadline
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.packed_states import PackedStates
from modelcheck.semantics.results.proof import InferredLemma
from modelcheck.semantics.results.verdict import Limits, Reason
from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.induction.k_induction import (
    Goal,
    ProofContext,
    ProofResult,
    Proved,
    candidate_lemmas,
    houdini,
)
from modelcheck.symbolic.smt.solver import Unknown
from modelcheck.symbolic.strengthening.atoms import AtomTable, instantiate_templates
from modelcheck.symbolic.strengthening.bit_slicing import make_evaluator
from modelcheck.symbolic.strengthening.ic3_search import strengthen
from modelcheck.symbolic.strengthening.lemma_dependencies import build_proof_graph
from modelcheck.symbolic.strengthening.lemma_printer import print_lemmas
from modelcheck.symbolic.strengthening.predicate_templates import (
    mine_templates,
    templates_as_claims,
)

_TIMEOUT_PER_CLAIM_S: Final = 60.0
"""The time limit per claim when there is no overall limit."""
_MAX_SAMPLE_STATES: Final = 1_000_000
"""The number of reachable states on which candidate lemmas are tested."""
_SEARCH_TIME_FRACTION: Final = 0.7
"""The share of the time for inference; the rest is for the final proof."""
_SAMPLING_TIME_FRACTION: Final = 0.3
"""The share of the inference time for collecting reachable states."""
_EXISTING_LEMMAS_TIME_FRACTION: Final = 0.2
"""The share of the time for first trying the spec's own lemmas."""


@dataclass(frozen=True, eq=False)
class InferredLemmas:
    """The proof result of each claim, and the inferred lemmas."""

    proofs: tuple[tuple[Goal, ProofResult], ...]
    lemmas: tuple[InferredLemma, ...]
    lemmas_by_claim: Mapping[str, tuple[InferredLemma, ...]]
    """The inferred lemmas that each claim depends on."""
    stopped: Reason | None
    """Why the work was cut short, if it was."""
    system: TransitionSystem | None = None
    """The formulas of the proofs, if there are any."""


def prove_with_inferred_lemmas(
    spec: PreparedSpec, file: LoadedFile, names: Sequence[str], limits: Limits, deadline: Deadline
) -> InferredLemmas:
    """Prove the named claims with inferred lemmas, and the spec's own where they help.

    Requires: the claims have no short counterexample.
    Raises: as `encode_spec` does, if that happens before any lemma is found.
    """
    if deadline.expires_at is None:
        deadline = replace(deadline, expires_at=deadline.now() + _TIMEOUT_PER_CLAIM_S * len(names))
    proved = _prove_with_existing_lemmas(spec, file, names, deadline)
    if proved:
        return proved
    if not all(is_bounded(each.type) for each in spec.loaded.module.fields):
        # Candidate lemmas are evaluated on bit-packed states.
        declared = [each.name for each in spec.loaded.module.claims if each.lemma]
        prover = InductionProver(spec, file, deadline)
        proofs = prover.prove_claims(names, declared, None, None)
        return InferredLemmas(proofs, (), {}, None, prover.context.system)
    search_deadline = replace(
        deadline, expires_at=deadline.now() + _SEARCH_TIME_FRACTION * deadline.remaining_s
    )
    sampling_s = _SAMPLING_TIME_FRACTION * search_deadline.remaining_s
    limits = replace(limits, states=_MAX_SAMPLE_STATES, seconds=sampling_s)
    context, table, hints = _prepare_strengthening(
        spec, file, collect_reachable_states(spec, limits), search_deadline
    )
    wanted = [each for each in proof_goals(context.system) if each.name in names]
    hints = [each for each in hints if each.name not in names]
    result = strengthen(context, table, wanted, hints)
    context = replace(context, deadline=deadline)
    stopped = None if result.why is None else result.why.reason
    if stopped in {Reason.INTERRUPTED, Reason.MEMORY}:
        sources = print_lemmas(result.lemmas, table.templates, spec.loaded.module)
        unfinished = Unknown(stopped, "")
        return InferredLemmas(
            tuple((each, unfinished) for each in wanted),
            tuple(each.lemma for each in sources),
            {},
            stopped,
        )
    graph = build_proof_graph(context, wanted, result.lemmas)
    sources = print_lemmas(graph.needed, table.templates, spec.loaded.module)
    method_names = {
        each.goal.name: source.lemma.name
        for each, source in zip((x for x in graph.needed if x.clause), sources, strict=True)
    }
    by_name = {each.lemma.name: each.lemma for each in sources}
    lemmas_by_claim = {
        goal.name: tuple(
            by_name[method_names[each.goal.name]]
            for each in graph.transitive_dependencies(goal.name)
            if each.clause
        )
        for goal in wanted
    }
    lemma_names = [method_names.get(each.goal.name, each.goal.name) for each in graph.needed]
    open_goal = (
        None
        if result.open_goal is None
        else method_names.get(result.open_goal.name, result.open_goal.name)
    )
    prover = InductionProver(_with_claims(spec, [each.claim for each in sources]), file, deadline)
    proofs: tuple[tuple[Goal, ProofResult], ...]
    system = None
    try:
        proofs = prover.prove_claims(
            [each.name for each in wanted], lemma_names, open_goal, stopped
        )
        system = prover.context.system
    except CancelledError as error:
        stopped = error.reason
        proofs = tuple((each, Unknown(error.reason, "")) for each in wanted)
    return InferredLemmas(proofs, tuple(by_name.values()), lemmas_by_claim, stopped, system)


def _prove_with_existing_lemmas(
    spec: PreparedSpec, file: LoadedFile, names: Sequence[str], deadline: Deadline
) -> InferredLemmas | None:
    """Prove the claims from the spec's own lemmas; return `None` unless all are proved."""
    declared = [each.name for each in spec.loaded.module.claims if each.lemma]
    if not declared:
        return None
    short_deadline = replace(
        deadline, expires_at=deadline.now() + _EXISTING_LEMMAS_TIME_FRACTION * deadline.remaining_s
    )
    prover = InductionProver(spec, file, short_deadline)
    try:
        proofs = prover.prove_claims(names, declared, None, None)
    except CancelledError as error:
        if error.reason is not Reason.TIME:
            raise
        return None
    is_proved = proofs and all(isinstance(proof, Proved) for _, proof in proofs)
    return InferredLemmas(proofs, (), {}, None, prover.context.system) if is_proved else None


def _with_claims(spec: PreparedSpec, claims: Sequence[Claim]) -> PreparedSpec:
    """Return the spec with `claims` added to its IR; the Python class is unchanged."""
    module = spec.loaded.module
    extended = Typed(replace(module, claims=(*module.claims, *claims)))
    return replace(spec, loaded=replace(spec.loaded, module=extended))


def _prepare_strengthening(
    spec: PreparedSpec, file: LoadedFile, states: PackedStates, deadline: Deadline
) -> tuple[ProofContext, AtomTable, list[Goal]]:
    """Return the proof context, the atom table, and the spec's lemmas that hold in `states`."""
    module = spec.loaded.module
    templates = mine_templates(normalise(module))
    context = encode_spec(
        _with_claims(spec, templates_as_claims(templates, module)), file, (), deadline
    )
    count = len(module.claims)
    terms = context.system.claims[count:]
    # Templates are not claims: they may raise, and most are false.
    system = replace(context.system, claims=context.system.claims[:count])
    context = replace(context, system=system, shared_unrolling=None)
    context = replace(context, shared_unrolling=context.unrolling)
    evaluator = make_evaluator(system.current, states)
    totality = {name for name, _ in system.totality_invariants}
    plausible = [
        each for each in candidate_lemmas(system) if evaluator.holds_everywhere(each.formula)
    ]
    proved, _ = houdini(context, [each for each in plausible if each.name in totality])
    hints = [each for each in plausible if each.name not in totality]
    return (
        replace(context, invariants=proved),
        instantiate_templates(templates, terms, evaluator),
        hints,
    )
