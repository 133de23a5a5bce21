"""Prove claims by one-step induction from the spec's own lemmas."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from modelcheck.commands.common.loader import PreparedSpec
from modelcheck.commands.proofs.smt_encoding import encode_spec
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.semantics.results.verdict import Reason
from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.induction.k_induction import (
    EVALUATION,
    Goal,
    InductionFailure,
    Proof,
    ProofContext,
    Proved,
    find_size_without_init,
    goals,
    houdini,
    lemmas,
    no_error_goal,
    prove,
)
from modelcheck.symbolic.induction.k_induction import find_cti as in_the_way
from modelcheck.symbolic.smt.solver import Deadline, Unknown


def proof_goals(system: TransitionSystem) -> tuple[Goal, ...]:
    """Give all that can be proved of a spec."""
    return (*lemmas(system), *goals(system), no_error_goal(system))


@dataclass(frozen=True, eq=False)
class InductionProver:
    """Proofs by plain induction over one step, of a spec that has the lemmas."""

    spec: PreparedSpec
    file: LoadedFile
    clock: Deadline
    for_all: tuple[str, ...] = ()

    def proofs(
        self,
        names: Sequence[str],
        helping: Sequence[str],
        open_: str | None,
        stopped: Reason | None,
    ) -> tuple[tuple[Goal, Proof], ...]:
        """Prove the claims named; what is `open_`, a claim or lemma, some step breaks.

        Raises: `StoppedError`.
        """
        theory = encode_spec(self.spec, self.file, self.for_all, self.clock)
        system = theory.system
        every = {each.name: each for each in proof_goals(system)}
        missing = find_size_without_init(theory)
        if missing is not None:  # of no state at all, everything is true
            why = missing if isinstance(missing, Unknown) else Unknown(Reason.EVALUATION, "")
            return tuple((every[name], why) for name in names)
        marked = {each.name for each in self.spec.loaded.module.claims}
        implied = [each.name for each in lemmas(system) if each.name not in marked]
        together = [
            every[name]
            for name in dict.fromkeys((*implied, *helping, *names))
            if name != EVALUATION and not every[name].over_steps
        ]
        kept, unknown = houdini(theory, together)
        theory = replace(theory, known=kept)
        known = {each.name for each in kept}
        found: list[tuple[Goal, Proof]] = []
        obstacle: Proof | None = unknown if stopped is None else Unknown(stopped, "")
        for goal in map(every.__getitem__, names):
            proof: Proof
            if goal.name in known:
                proof = Proved(1, tuple(sorted(known - {goal.name})))
            else:
                proof = prove(theory, goal, 1)
                if not isinstance(proof, Proved) and obstacle is not None:
                    proof = obstacle
                elif isinstance(proof, InductionFailure) and open_ is not None:
                    proof = self._stuck(theory, every[open_], together, goal) or proof
                    obstacle = Unknown(Reason.INDUCTION, "")
            found.append((goal, proof))
        return tuple(found)

    def _stuck(
        self, theory: ProofContext, open_: Goal, together: Sequence[Goal], goal: Goal
    ) -> InductionFailure | None:
        """Give the step that breaks what is open though all that was found holds before it."""
        if open_.over_steps or open_.name == EVALUATION:
            return None
        found = in_the_way(theory, open_, together)
        return found and replace(found, breaks=None if open_.name == goal.name else open_.name)
