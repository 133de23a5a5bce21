"""Re-prove the claims that a manifest lists under `proved`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from modelcheck.commands.common.iteration_limits import limited_loops
from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.cross_check import walk_encodings
from modelcheck.commands.proofs.errors import ContradictedProofError
from modelcheck.commands.proofs.induction import InductionProver
from modelcheck.commands.proofs.parameterized_proofs import ParameterizedProver
from modelcheck.frontend.parametric.unbounded_sorts import sorts_among
from modelcheck.report.cross_check import cross_check_note
from modelcheck.symbolic.induction.k_induction import EVALUATION, Proved
from modelcheck.symbolic.smt.cancellation import CancelledError, translate_z3_errors
from modelcheck.symbolic.smt.solver import Deadline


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
    prove = partial(_prove_claims, spec, timeout_s, for_all, cross_check)
    if not limited_loops(spec.loaded.module):
        return prove(names)
    proved = prove([*dict.fromkeys((*names, EVALUATION))])
    return proved & {*names} if EVALUATION in proved else frozenset()


def _prove_claims(
    spec: PreparedSpec,
    timeout_s: float,
    for_all: tuple[str, ...],
    cross_check: int | None,
    names: Sequence[str],
) -> frozenset[str]:
    file, deadline = spec.loaded.file, Deadline.after(timeout_s)
    try:
        with translate_z3_errors():
            if sorts_among(spec.loaded.module, for_all):
                prover = ParameterizedProver(spec, file, for_all, deadline, for_certificate=False)
                proved, formulas = prover.proved_names() & {*names}, prover.conditions
            else:
                lemmas = [each.name for each in spec.loaded.module.claims if each.lemma]
                induction = InductionProver(spec, file, deadline, for_all)
                proofs = induction.prove_claims(names, lemmas, None, None)
                proved = frozenset(goal.name for goal, each in proofs if isinstance(each, Proved))
                formulas = induction.context.system
    except CancelledError:
        return frozenset()
    if proved and cross_check != 0:
        check = walk_encodings(spec, [formulas], proved, proved, cross_check).summary
        if note := cross_check_note(check):
            raise ContradictedProofError(note)
    return proved
