"""Claims that are declared to be proved, proved again."""

from __future__ import annotations

from collections.abc import Sequence

from modelcheck.commands.opening import Ready
from modelcheck.commands.proofs.cross_check import NO_MODELS, search_counter_models
from modelcheck.commands.proofs.every_size import EverySize
from modelcheck.commands.proofs.proving import Proving
from modelcheck.commands.proofs.theories import theory_of
from modelcheck.frontend.open_sorts import sorts_among
from modelcheck.symbolic.induction import Proved
from modelcheck.symbolic.pace import StoppedError, at_work
from modelcheck.symbolic.solving import Clock


def proved(
    spec: Ready, names: Sequence[str], seconds: float, for_all: tuple[str, ...] = ()
) -> frozenset[str]:
    """Give those of the claims named that are inductive with the lemmas of the spec.

    With `for_all`, for every value of these constants, and every size of these sorts, that the
    assumptions allow.
    Raises: `ConfigError` and `SpecError` as making formulas of it does; `InternalError` if a claim
    that is proved for every size is violated at a small one.
    """
    file, clock = spec.loaded.file, Clock.of(seconds)
    try:
        with at_work():
            if sorts_among(spec.loaded.module, for_all):
                return EverySize(spec, file, for_all, clock).proved() & {*names}
            models = NO_MODELS
            if for_all:
                models = search_counter_models(spec, theory_of(spec, file, for_all, clock))
            marked = [each.name for each in spec.loaded.module.claims if each.lemma]
            proofs = Proving(spec, file, clock, for_all).proofs(names, marked, None, None)
    except StoppedError:
        return frozenset()
    found = frozenset(goal.name for goal, proof in proofs if isinstance(proof, Proved))
    models.confirm(found)
    return found
