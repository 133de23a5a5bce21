"""Choose between the two forms of a loop in a proof for every size, by trying them.

A loop without a direct encoding is either *eliminated*, so that its action stays one step, or
*split* into a step for each iteration.  Both forms are sound, so a wrong choice only costs a proof.
Neither is always easier.  Elimination knows what a local list holds.  Splitting is an induction
over the iterations: that each one keeps `len(taken) <= len(offered)` is easy, and that four in a
row do can defeat the solver.

Each form has a prover, which has a run for safety and a full run that adds the temporal claims.  A
prover keeps its runs, so the caller does not pay for them again.  A claim is *open* in a run if it
is wanted, but neither proved nor known to be false.  The first row that applies decides:

    after the run          if                                               the form is
    split, safety          the time is up, or the user has interrupted      split
    split, full (*)        no claim is open, or a limit has stopped it      split
    eliminated, safety     a claim is open that was not in the first run    split
                           the first run left safety open, and a search
                           for lemmas follows                               eliminated
    eliminated, full       no claim is open                                 eliminated
    split, full            it proves no claim that elimination left open    eliminated
                           otherwise                                        split

(*) This run is made here only if the first has settled safety.  A tie goes to elimination, whose
failures a lemma can repair.

Tests: tests/unit/proofs/test_handler_results.py.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress

from modelcheck.proofs.proof_form.loop_elimination import has_eliminable_loops
from modelcheck.proofs.prove.parameterized_proofs import InductionRun, ParameterizedProver
from modelcheck.semantics.results.verdict import Reason
from modelcheck.source.diagnostic import ConfigError


def choose_loop_form(
    prover: ParameterizedProver,
    record: Callable[[InductionRun], None] = lambda _: None,
    *,
    seeks_lemmas: bool = False,
) -> ParameterizedProver:
    """Return `prover`, which eliminates loops if it can, or a copy that splits them.

    `record` receives each run before the next can be cancelled.  `seeks_lemmas` says that a search
    for lemmas follows.
    """
    if not has_eliminable_loops(prover.encoding.source.normal):
        return prover
    split = prover.with_split_loops()
    with suppress(ConfigError):  # The split form may have no encoding.
        return _better_form(prover, split, record, seeks_lemmas=seeks_lemmas)
    return prover


def _better_form(
    eliminated: ParameterizedProver,
    split: ParameterizedProver,
    record: Callable[[InductionRun], None],
    *,
    seeks_lemmas: bool,
) -> ParameterizedProver:
    """Follow the module's table.  Both provers have the same claims and the same deadline."""
    run = split.prove_safety()
    record(run)
    if run.stopped is Reason.INTERRUPTED or split.deadline.has_expired:
        return split  # The command ends here, and this has what is proved so far.
    open_in_split = _open_claims(split, run)
    is_safety_open = bool(open_in_split.difference(split.temporal_names))

    if not is_safety_open:
        run = split.prove()
        record(run)
        if not _open_claims(split, run) or run.stopped is not None:
            return split

    # Elimination gets only a share of the time, so that some is left if it turns out worse.
    run = eliminated.prove_safety_in_share()
    record(run)
    if not _open_claims(eliminated, run) <= open_in_split:
        return split
    if is_safety_open and seeks_lemmas:
        return eliminated  # The lemmas for safety come before any temporal claim.

    run = eliminated.prove()
    record(run)
    still_open = _open_claims(eliminated, run)
    if not still_open:
        return eliminated
    return eliminated if still_open <= _open_claims(split, split.prove()) else split


def _open_claims(prover: ParameterizedProver, run: InductionRun) -> set[str]:
    wanted = {*(prover.selected or run.results), *prover.temporal_names}
    return wanted.difference(run.proved, prover.refuted)
