"""Infer inductive invariants over integers (z3 Spacer), with a time limit per claim."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.errors import InferenceUnsupported
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.limits import CancelledError, Deadline
from modelcheck.semantics.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError
from modelcheck.symbolic.chc.invariant_inference import (
    InferenceContext,
    InferredInvariant,
    infer_invariant,
    prepare_inference,
)
from modelcheck.symbolic.induction.k_induction import (
    EVALUATION,
    Goal,
    ProofContext,
    ProofResult,
    Proved,
    candidate_lemmas,
    claim_goals,
    find_size_without_init,
    no_error_goal,
    prove_by_induction,
)
from modelcheck.symbolic.smt.cancellation import translate_z3_errors
from modelcheck.symbolic.smt.solver import Unknown
from modelcheck.symbolic.values.algebra import EncodingError

_TIMEOUT_PER_CLAIM_S: Final = 60.0
"""Applies when there is no overall time limit."""
_NO_INITIAL_STATE: Final = Unknown(Reason.EVALUATION, "")


@dataclass(frozen=True, eq=False)
class InferenceResult:
    """The proof result of each claim, and the invariants that were inferred."""

    context: ProofContext
    proofs: tuple[tuple[Goal, ProofResult], ...]
    invariants: Mapping[str, InferredInvariant]
    stopped: Reason | None = None
    """Why the search was cut short, if it was."""

    @property
    def conjuncts(self) -> tuple[Goal, ...]:
        """The distinct conjuncts of all inferred invariants."""
        inferred = self.invariants.values()
        all_goals = (goal for each in inferred for goal in (*each.implied, *each.conjuncts))
        return tuple({each.name: each for each in all_goals}.values())


def infer_invariants(
    spec: PreparedSpec,
    file: LoadedFile,
    for_all: tuple[str, ...],
    names: tuple[str, ...],
    deadline: Deadline,
) -> InferenceResult:
    """Infer invariants that imply the claims `names`, or all claims if it is empty.

    On Ctrl-C or a timeout, return the results so far.

    Raises: `ConfigError` and `CancelledError` as `encode_spec` does; `ConfigError` (MC364) for an
    unsupported field type.
    """
    context = encode_spec(spec, file, for_all, deadline, as_counters=True)
    wanted = _selected_goals(context, names)
    proofs: dict[str, ProofResult] = {}
    invariants: dict[str, InferredInvariant] = {}
    stopped: Reason | None = None
    try:
        with translate_z3_errors():
            missing = find_size_without_init(context)
            if missing is not None:
                # Every claim would be vacuous; the proof of `evaluation` reports why.
                vacuous = missing if isinstance(missing, Unknown) else _NO_INITIAL_STATE
                proofs = {each.name: vacuous for each in wanted}
                proofs[EVALUATION] = prove_by_induction(context, no_error_goal(context.system), 1)
            else:
                inference = prepare_inference(context)
                for index, goal in enumerate(wanted):
                    time_slice = _time_slice(deadline, len(wanted) - index)
                    proofs[goal.name] = _prove_with_inferred_invariant(
                        inference, goal, time_slice, invariants
                    )
    except EncodingError as error:
        raise ConfigError(InferenceUnsupported(spec.spec, str(error))) from None
    except CancelledError as error:
        stopped = error.reason
    except KeyboardInterrupt:
        stopped = Reason.INTERRUPTED
    unfinished = Unknown(stopped or Reason.INTERRUPTED, "")
    results = tuple((each, proofs.get(each.name, unfinished)) for each in wanted)
    return InferenceResult(context, results, invariants, stopped)


def _selected_goals(context: ProofContext, names: tuple[str, ...]) -> tuple[Goal, ...]:
    """Return the goals to prove; lemmas are included only if named."""
    system = context.system
    declared = {each.claim.name for each in system.claims if each.claim.lemma}
    named_lemmas = [each for each in candidate_lemmas(system) if each.name in declared & {*names}]
    candidates = (*named_lemmas, *claim_goals(system), no_error_goal(system))
    return tuple(each for each in candidates if not names or each.name in names)


def _time_slice(deadline: Deadline, claims: int) -> Deadline:
    """Return an equal share of the remaining time for one of `claims` claims."""
    seconds = _TIMEOUT_PER_CLAIM_S if deadline.expires_at is None else deadline.remaining_s / claims
    return Deadline.after(seconds, deadline.is_interrupted)


def _prove_with_inferred_invariant(
    inference: InferenceContext,
    goal: Goal,
    deadline: Deadline,
    invariants: dict[str, InferredInvariant],
) -> ProofResult:
    """Infer an invariant for `goal` and record it in `invariants`."""
    result = infer_invariant(inference, goal, deadline)
    if not isinstance(result, InferredInvariant):
        return result
    invariants[goal.name] = result
    return Proved(1, tuple(each.name for each in result.implied))
