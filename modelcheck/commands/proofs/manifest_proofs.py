"""Re-prove the claims that a manifest lists under `proved`."""

from __future__ import annotations

from collections.abc import Sequence

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.cross_check import NO_MODELS, search_small_counter_systems
from modelcheck.commands.proofs.encoding_limits import EncodingLimits
from modelcheck.commands.proofs.induction import InductionProver
from modelcheck.commands.proofs.parameterized_proofs import ParameterizedProver
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.frontend.parametric.unbounded_sorts import sorts_among
from modelcheck.symbolic.induction.k_induction import EVALUATION, Proved
from modelcheck.symbolic.smt.cancellation import CancelledError, translate_z3_errors
from modelcheck.symbolic.smt.solver import Deadline


def reprove_claims(
    spec: PreparedSpec, names: Sequence[str], timeout_s: float, for_all: tuple[str, ...] = ()
) -> frozenset[str]:
    """Return those of the named claims that are inductive with the spec's lemmas.

    The constants and sorts in `for_all` take every value that the assumptions allow.

    Raises: `ConfigError` and `SpecError` as encoding does; `InternalError` if a claim that is
    proved for every size is violated at a small one.
    """
    if not EncodingLimits(spec, for_all, Deadline.after(timeout_s)).may_be_reached:
        return _prove_claims(spec, names, timeout_s, for_all)
    proved = _prove_claims(spec, [*dict.fromkeys((*names, EVALUATION))], timeout_s, for_all)
    return proved & {*names} if EVALUATION in proved else frozenset()


def _prove_claims(
    spec: PreparedSpec, names: Sequence[str], timeout_s: float, for_all: tuple[str, ...]
) -> frozenset[str]:
    file, deadline = spec.loaded.file, Deadline.after(timeout_s)
    try:
        with translate_z3_errors():
            if sorts_among(spec.loaded.module, for_all):
                prover = ParameterizedProver(spec, file, for_all, deadline, for_certificate=False)
                return prover.proved_names() & {*names}
            models = NO_MODELS
            if for_all:
                models = search_small_counter_systems(
                    spec, encode_spec(spec, file, for_all, deadline)
                )
            declared_lemmas = [each.name for each in spec.loaded.module.claims if each.lemma]
            proofs = InductionProver(spec, file, deadline, for_all).prove_claims(
                names, declared_lemmas, None, None
            )
    except CancelledError:
        return frozenset()
    proved = frozenset(goal.name for goal, proof in proofs if isinstance(proof, Proved))
    models.check_not_violated(proved)
    return proved
