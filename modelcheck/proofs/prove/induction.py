"""Prove claims by one-step induction from the spec's own lemmas.

This is the final proof of `--find` at one size, and the gate's proof unless sorts are symbolic.
Houdini runs once, on the built-in lemmas, the spec's lemmas and the invariants together, and what
survives is proved.  Every other goal gets one induction step from the survivors, which proves a
step invariant or `evaluation`, and yields a counterexample to induction for the rest.  Unlike
`fixed_size`, it tries no larger k and records no outline for a certificate.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property

from modelcheck.limits import Deadline, stop_reason
from modelcheck.proofs.one_size.encoding.encoder import NarrowedModule
from modelcheck.proofs.one_size.induction import k_induction
from modelcheck.proofs.one_size.induction.k_induction import Goal, ProofResult, prove_by_induction
from modelcheck.proofs.prove.preparation.smt_encoding import encode_spec
from modelcheck.proofs.smt.cancellation import (
    CANCELLATIONS,
    translate_z3_errors,
)
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class FixedSizeProver:
    """Proves claims by 1-induction, in a spec that already contains the lemmas."""

    spec: PreparedSpec
    deadline: Deadline
    for_all: tuple[str, ...] = ()

    @cached_property
    def context(self) -> k_induction.ProofContext:
        """The encoded spec.  Raises: as `encode_spec` does."""
        return encode_spec(self.spec, self.for_all, self.deadline)

    def prove_claims(
        self,
        names: Sequence[str],
        open_goal: str | None = None,
        stopped: Reason | None = None,
    ) -> k_induction.Proofs:
        """Prove the claims `names` with the help of the spec's lemmas.

        `open_goal` is a claim or lemma that is known not to be inductive.

        Raises: one of `CANCELLATIONS`, but only until Houdini has proved something.
        """
        context, system = self.context, self.context.system
        is_narrowed = isinstance(system.normal, NarrowedModule)
        if is_narrowed and k_induction.EVALUATION not in names:
            names = [*names, k_induction.EVALUATION]  # only a proof in these bounds justifies them
        goals_by_name = {goal.name: goal for goal in k_induction.proof_goals(system)}
        if why := k_induction.result_without_init(context):
            return tuple((goals_by_name[name], why) for name in names)
        declared = {claim.name: claim.lemma for claim in self.spec.loaded.module.claims}
        lemma_names = [name for name, is_lemma in declared.items() if is_lemma]
        built_in = [x.name for x in k_induction.candidate_lemmas(system) if x.name not in declared]
        # The claims join the lemmas as candidates, since each may need the others.  Step claims and
        # `evaluation` are never hypotheses: they are proved below, from the survivors.
        candidates = [
            goals_by_name[name]
            for name in dict.fromkeys((*built_in, *lemma_names, *names))
            if name != k_induction.EVALUATION and not goals_by_name[name].over_steps
        ]
        inductive, unknown = k_induction.houdini(context, candidates)
        context = replace(context, invariants=inductive).with_shared_solvers()
        proved = context.known_names
        results: list[tuple[Goal, ProofResult]] = []
        obstacle: ProofResult | None = unknown if stopped is None else Unknown(stopped, "")
        for goal in map(goals_by_name.__getitem__, names):
            if goal.name in proved:
                results.append((goal, k_induction.Proved(1, tuple(sorted(proved - {goal.name})))))
                continue
            try:
                with translate_z3_errors(self.deadline.is_out_of_memory):
                    proof = prove_by_induction(context, goal, 1)
                    if not k_induction.is_decided(proof) and obstacle is not None:
                        proof = obstacle
                    elif isinstance(proof, k_induction.InductionFailure) and open_goal is not None:
                        culprit = goals_by_name[open_goal]
                        proof = _find_induction_failure(context, culprit, candidates, goal) or proof
                        # One counterexample to induction explains all the claims that remain.
                        obstacle = Unknown(Reason.INDUCTION, "")
            except CANCELLATIONS as error:
                proof = Unknown(stop_reason(error), "")
            results.append((goal, proof))
        return tuple(results)


def _find_induction_failure(
    context: k_induction.ProofContext, open_goal: Goal, candidates: Sequence[Goal], goal: Goal
) -> k_induction.InductionFailure | None:
    """Find a counterexample to the induction of `open_goal`, assuming all candidates."""
    if open_goal.over_steps or open_goal.name == k_induction.EVALUATION:
        return None
    failure = k_induction.retry_induction(context, open_goal, 1, candidates)
    if not isinstance(failure, k_induction.InductionFailure):
        return None
    lemma = None if open_goal.name == goal.name else open_goal.name
    return replace(failure, violated_lemma=lemma)
