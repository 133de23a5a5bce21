"""Re-prove the claims that a manifest lists under `proved`."""

from __future__ import annotations

from collections.abc import Sequence

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.cross_check import NO_MODELS, search_counter_models
from modelcheck.commands.proofs.induction import InductionProver
from modelcheck.commands.proofs.parameterized_proofs import ParameterizedProver
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.frontend.parametric.unbounded_sorts import sorts_among
from modelcheck.symbolic.induction.k_induction import Proved
from modelcheck.symbolic.smt.cancellation import CancelledError, translate_z3_errors
from modelcheck.symbolic.smt.solver import Deadline


def reprove_claims(
    spec: PreparedSpec, names: Sequence[str], seconds: float, for_all: tuple[str, ...] = ()
) -> frozenset[str]:
    """Give those of the claims named that are inductive with the lemmas of the spec.

    With `for_all`, for every value of these constants, and every size of these sorts, that the
    assumptions allow.
    Raises: `ConfigError` and `SpecError` as making formulas of it does; `InternalError` if a claim
    that is proved for every size is violated at a small one.
    """
    file, clock = spec.loaded.file, Deadline.of(seconds)
    try:
        with translate_z3_errors():
            if sorts_among(spec.loaded.module, for_all):
                return ParameterizedProver(spec, file, for_all, clock).proved() & {*names}
            models = NO_MODELS
            if for_all:
                models = search_counter_models(spec, encode_spec(spec, file, for_all, clock))
            marked = [each.name for each in spec.loaded.module.claims if each.lemma]
            proofs = InductionProver(spec, file, clock, for_all).proofs(names, marked, None, None)
    except CancelledError:
        return frozenset()
    found = frozenset(goal.name for goal, proof in proofs if isinstance(proof, Proved))
    models.confirm(found)
    return found
