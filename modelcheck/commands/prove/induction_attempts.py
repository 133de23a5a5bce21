"""Copy the outcome of an induction for all sizes, an `InductionRun`, into an `Attempt`.

An `Attempt` is an immutable record of findings, which `verdicts` turns into a result.  If it has
proofs, it must carry the formulas of the very run that made them, since the cross-check with
CPython examines those.  So `with_proofs` replaces both together.

For example, a run proves `exclusive` and fails on `fifo`.  `record_proofs` keeps the one proof, so
`exclusive` still holds if the time ends while the failure of `fifo` is being explained.

Tests: `tests/unit/proofs/test_settled_verdicts.py`.
"""

from __future__ import annotations

from dataclasses import replace

from modelcheck.proofs.every_size.liveness.diagnosis import describe_argument
from modelcheck.proofs.every_size.solving.induction import ProvedForAllSizes
from modelcheck.proofs.one_size.induction.k_induction import Proved
from modelcheck.proofs.prove.assumptions.assumption_analysis import assumption_source
from modelcheck.proofs.prove.attempt import Attempt, ProofTask
from modelcheck.proofs.prove.parameterized_proofs import InductionRun
from modelcheck.results.proof import AssumptionNecessity


def with_evidence(run: InductionRun, attempt: Attempt) -> Attempt:
    """Add what the proofs of `run` rest on, for the cross-check and the report."""
    return replace(
        attempt,
        stopped=run.stopped,
        formulas=[run.induction.conditions],
        unchecked_axioms=run.unchecked_axioms,
        abstractions=run.encoding.abstractions,
        liveness=describe_argument(run.extended),
    )


def record_proofs(task: ProofTask, run: InductionRun, attempt: Attempt) -> None:
    """Record what an induction has decided, before anything is explained."""
    task.record(with_proofs(task, run, attempt))


def with_proofs(task: ProofTask, run: InductionRun, attempt: Attempt) -> Attempt:
    """Replace the proofs by those of `run`.  Which assumptions each one needs is left open."""
    decided = {**run.encoding.unprovable} | {
        name: Proved(k=1, lemmas=tuple(sorted(result.lemmas)))
        for name, result in run.results.items()
        if isinstance(result, ProvedForAllSizes)
    }
    proofs = task.with_goals(decided)
    unknown = tuple(
        AssumptionNecessity(name, assumption_source(task.spec, name), is_needed=None)
        for name in run.induction.conditions.assumptions
    )
    needs = dict.fromkeys(decided, unknown)
    return replace(with_evidence(run, attempt), proofs=proofs, needs=needs)
