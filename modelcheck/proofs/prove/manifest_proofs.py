"""Re-prove the claims that a manifest lists under `proved`."""

from __future__ import annotations

from collections.abc import Sequence

from modelcheck.limits import CancelledError, Deadline
from modelcheck.proofs.induction.k_induction import EVALUATION, Proved
from modelcheck.proofs.parametric.symbolic_parameters import sorts_among
from modelcheck.proofs.prove.cross_check import Formulas, walk_encodings
from modelcheck.proofs.prove.encoding_limits import EncodingLimits
from modelcheck.proofs.prove.errors import ContradictedProofError
from modelcheck.proofs.prove.induction import InductionProver
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.relational_form import form_for_proof
from modelcheck.proofs.smt.cancellation import translate_z3_errors
from modelcheck.report.notes import cross_check_note
from modelcheck.runner.spec_loading import PreparedSpec


def reprove_claims(
    spec: PreparedSpec,
    names: Sequence[str],
    timeout_s: float,
    for_all: tuple[str, ...] = (),
    cross_check: int | None = None,
) -> frozenset[str]:
    """Return those of the named claims that are inductive with the spec's lemmas.

    The constants and sorts in `for_all` take every value that the assumptions allow.

    Raises: `ConfigError` and `SpecError` as encoding does; `ContradictedProofError`.
    """
    spec = form_for_proof(spec, for_all)

    def limits() -> EncodingLimits:
        return EncodingLimits(spec, for_all, Deadline.after(timeout_s))

    dependent = limits().needing_evaluation(names)
    goals = [*names, EVALUATION] if dependent and EVALUATION not in names else names
    try:
        with translate_z3_errors():
            proved, formulas = _prove_claims(spec, goals, Deadline.after(timeout_s), for_all)
            if EVALUATION in proved and limits().hidden_error is not None:
                proved -= {EVALUATION}
            if EVALUATION not in proved:
                proved -= dependent
            if proved and cross_check != 0:
                check = walk_encodings(spec, [formulas], proved, proved, cross_check).summary
                if note := cross_check_note(check):
                    raise ContradictedProofError(note)
    except CancelledError:
        return frozenset()
    return proved & {*names}


def _prove_claims(
    spec: PreparedSpec, names: Sequence[str], deadline: Deadline, for_all: tuple[str, ...]
) -> tuple[frozenset[str], Formulas]:
    file = spec.loaded.file
    if sorts_among(spec.loaded.module, for_all):
        prover = ParameterizedProver(spec, file, for_all, deadline, for_certificate=False)
        return prover.proved_names() & {*names}, prover.conditions
    induction = InductionProver(spec, file, deadline, for_all)
    proofs = induction.prove_claims(names)
    proved = frozenset(goal.name for goal, proof in proofs if isinstance(proof, Proved))
    return proved, induction.context.system
