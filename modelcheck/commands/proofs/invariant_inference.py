"""Infer inductive invariants over integers (z3 Spacer), with a time limit per claim."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.errors import InferenceUnsupported
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.semantics.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError
from modelcheck.symbolic.chc.invariant_inference import (
    InferenceContext,
    Invariant,
    infer_invariant,
    prepare_inference,
)
from modelcheck.symbolic.induction.k_induction import (
    EVALUATION,
    Goal,
    Proof,
    ProofContext,
    Proved,
    find_size_without_init,
    goals,
    lemmas,
    no_error_goal,
    prove,
)
from modelcheck.symbolic.smt.cancellation import CancelledError, translate_z3_errors
from modelcheck.symbolic.smt.solver import Deadline, Unknown
from modelcheck.symbolic.values.algebra import EncodingError

_TIMEOUT_PER_CLAIM_S: Final = 60.0
"""How long each claim is searched for, if nobody says how long all are."""
_NO_INITIAL_STATE: Final = Unknown(Reason.EVALUATION, "")


@dataclass(frozen=True, eq=False)
class InferenceResult:
    """What came of the search for each claim, and the invariants that were found."""

    theory: ProofContext
    proofs: tuple[tuple[Goal, Proof], ...]
    invariants: Mapping[str, Invariant]
    stopped: Reason | None = None
    """Why nothing more was searched for, where the work was ended."""

    @property
    def conjuncts(self) -> tuple[Goal, ...]:
        """What all invariants are made of, each once."""
        found = self.invariants.values()
        every = (goal for each in found for goal in (*each.implied, *each.conjuncts))
        return tuple({each.name: each for each in every}.values())


def infer_invariants(
    spec: PreparedSpec,
    file: LoadedFile,
    for_all: tuple[str, ...],
    names: tuple[str, ...],
    clock: Deadline,
) -> InferenceResult:
    """Search for invariants that imply the claims named, or all without `names`.

    After Ctrl-C, or the end of time, what was found until then is given.
    Raises: `ConfigError` and `CancelledError` as `encode_spec` does; `ConfigError` (MC364) where a
    field is beyond invariants.
    """
    theory = encode_spec(spec, file, for_all, clock, as_counters=True)
    wanted = _selected_goals(theory, names)
    proofs: dict[str, Proof] = {}
    invariants: dict[str, Invariant] = {}
    stopped: Reason | None = None
    try:
        with translate_z3_errors():
            missing = find_size_without_init(theory)
            if missing is not None:
                # Of no state at all, nothing is claimed: what `evaluation` then shows is why.
                nothing = missing if isinstance(missing, Unknown) else _NO_INITIAL_STATE
                proofs = {each.name: nothing for each in wanted}
                proofs[EVALUATION] = prove(theory, no_error_goal(theory.system), 1)
            else:
                begun = prepare_inference(theory)
                for at, goal in enumerate(wanted):
                    mine = _time_slice(clock, len(wanted) - at)
                    proofs[goal.name] = _proof(begun, goal, mine, invariants)
    except EncodingError as error:
        raise ConfigError(InferenceUnsupported(spec.spec, str(error))) from None
    except CancelledError as error:
        stopped = error.reason
    except KeyboardInterrupt:
        stopped = Reason.INTERRUPTED
    untold = Unknown(stopped or Reason.INTERRUPTED, "")
    found = tuple((each, proofs.get(each.name, untold)) for each in wanted)
    return InferenceResult(theory, found, invariants, stopped)


def _selected_goals(theory: ProofContext, names: tuple[str, ...]) -> tuple[Goal, ...]:
    """Give what is to be proved: lemmas only if they are named."""
    system = theory.system
    marked = {each.claim.name for each in system.claims if each.claim.lemma}
    helping = [each for each in lemmas(system) if each.name in marked & {*names}]
    every = (*helping, *goals(system), no_error_goal(system))
    return tuple(each for each in every if not names or each.name in names)


def _time_slice(clock: Deadline, claims: int) -> Deadline:
    """Give the time that one of so many claims has: its part of what is left."""
    seconds = _TIMEOUT_PER_CLAIM_S if clock.deadline is None else clock.seconds / claims
    return Deadline.of(seconds, clock.is_interrupted)


def _proof(
    begun: InferenceContext, goal: Goal, clock: Deadline, invariants: dict[str, Invariant]
) -> Proof:
    """Search for one claim, and note the invariant that is found."""
    found = infer_invariant(begun, goal, clock)
    if not isinstance(found, Invariant):
        return found
    invariants[goal.name] = found
    return Proved(1, tuple(each.name for each in found.implied))
