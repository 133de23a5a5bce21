"""Turn the result of a search into a row of verdicts for each history of the spec.

A guarantee holds trivially if the model never tests it.  `runner/history_covers.py` has the reasons
that covers show.  There are two more.  An "eventually" guarantee may hold only because fairness
forces a fault.  And in a compiled spec, `validity` or `agreement` of a broadcast or multicast may
hold because whoever broadcasts or delivers fails in every fair behaviour.

Without fairness, every "eventually" guarantee is violated.  If more fairness would make one hold, a
note names the actions that need it, other than faults and those that a `@fair` method may cover.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Typed
from modelcheck.loader.parameter_overrides import PROMISES_PARAMETER
from modelcheck.report.notes import cross_check_notes, python_tier_note, slowdown_notes
from modelcheck.report.phrases import check_command, inconclusive_reason_text, model_text
from modelcheck.report.text.check import unused_parameters_text
from modelcheck.results import verdict as verdicts
from modelcheck.results.classification import (
    Counterexample,
    GuaranteeResult,
    GuaranteeVerdict,
    Row,
)
from modelcheck.results.vacuity import ForcedFault
from modelcheck.runner.exit_status import worst_exit_code
from modelcheck.runner.history_covers import (
    RECOVERY,
    HistoryField,
    recovery_text,
    restart_notes,
    with_promises,
)
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.results.outcome import Outcome
    from modelcheck.results.sweep import Point


_EXIT_CODES: Final = {
    GuaranteeVerdict.VACUOUS: ExitCode.UNREACHED,
    GuaranteeVerdict.INCONCLUSIVE: ExitCode.INCONCLUSIVE,
}


def history_row(
    outcome: Outcome, history: HistoryField, point: Point, limits: verdicts.Limits
) -> Row:
    """Return the verdicts on `history`.

    Requires: the search selected its guarantees and covers, and continued after violations.
    """
    result = outcome.result
    claims = {claim.name: claim for claim in result.properties}
    error = next((claim for claim in result.properties if claim.kind is ClaimKind.EVALUATION), None)
    reached = history.reached(result.cover_depths)
    has_recovery = RECOVERY in reached
    judge = _Judge(outcome, history, limits, has_error=error is not None, reached=reached)
    guarantees = tuple(
        judge.guarantee(name, claims.get(history.qualified(name))) for name in history.guarantees
    )
    codes = [_EXIT_CODES.get(guarantee.verdict, ExitCode.HOLDS) for guarantee in guarantees]
    if error is not None:
        codes.append(ExitCode.EVALUATION)
    if result.is_exhaustive_within_constraints and judge.missing_events:
        codes.append(ExitCode.UNREACHED)
    notes = [recovery_text(history)] if has_recovery else []
    notes += restart_notes(history, [each.name for each in guarantees if each.holds], reached)
    return Row(
        outcome.spec,
        point,
        history.path,
        history.kind,
        guarantees,
        worst_exit_code(codes),
        _model_text(outcome),
        result.statistics,
        outside=tuple(assumption.name for assumption in result.assumptions if not assumption.holds),
        within=result.within,
        error=None if error is None else judge.counterexample(error),
        notes=(*notes, *_notes(outcome)),
        has_recovery=has_recovery,
    )


def _model_text(outcome: Outcome) -> str:
    own = tuple(pair for pair in outcome.module.parameters if pair[0] != PROMISES_PARAMETER)
    return model_text(replace(outcome, module=Typed(replace(outcome.module, parameters=own))))


def _notes(outcome: Outcome) -> Iterator[str]:
    result = outcome.result
    if (unused := unused_parameters_text(outcome)) is not None:
        yield unused
    if result.growth is not None:
        yield result.growth.summary
    if result.cutoff is verdicts.Reason.CONSTRAINT:
        constraints = outcome.module.claims_of_kind(ClaimKind.CONSTRAINT)
        options = " ".join(f"--within {constraint.name}" for constraint in constraints)
        yield f"to accept the constraints as bounds, add `{options}`"
    if (note := python_tier_note(outcome)) is not None:
        yield ": ".join([note.summary, *note.blockers[:1]])
    yield from slowdown_notes(outcome)
    yield from cross_check_notes(result)


@frozen
class _Judge:
    outcome: Outcome
    history: HistoryField
    limits: verdicts.Limits
    has_error: bool
    reached: set[str]

    @property
    def missing_events(self) -> list[str]:
        """The unreached covers without which every guarantee is vacuous."""
        return self.history.missing_events(self.reached)

    def guarantee(self, name: str, claim: verdicts.PropertyResult | None) -> GuaranteeResult:
        """Return the verdict; a search that ended before it began may have no `claim`."""
        if claim is None:
            reason = inconclusive_reason_text(self.outcome.result.cutoff or verdicts.Reason.STOPPED)
            return GuaranteeResult(name, GuaranteeVerdict.INCONCLUSIVE, reason=reason)
        verdict = claim.verdict
        # A step that raises has no successor, so it can hide a violation or a way out of a loop.
        if isinstance(verdict, verdicts.Violated) and not (
            self.has_error and verdict.loop is not None
        ):
            return GuaranteeResult(name, GuaranteeVerdict.VIOLATED, self.counterexample(claim))
        if self.has_error:
            return GuaranteeResult(name, GuaranteeVerdict.INCONCLUSIVE, reason="evaluation error")
        if isinstance(verdict, verdicts.Inconclusive):
            reason = inconclusive_reason_text(verdict.reason)
            return GuaranteeResult(name, GuaranteeVerdict.INCONCLUSIVE, reason=reason)
        if self.missing_events:
            covers = " or ".join(map(self.history.qualified, self.missing_events))
            reason = f"the spec never records an event: no trace reaches {covers}"
            return GuaranteeResult(name, GuaranteeVerdict.VACUOUS, reason=reason)
        holds = GuaranteeVerdict.WITHIN if self.outcome.result.within else GuaranteeVerdict.HOLDS
        return GuaranteeResult(name, holds, reason=next(self._trivial_reasons(name), None))

    def _trivial_reasons(self, name: str) -> Iterator[str]:
        yield from self.history.trivial_reasons(name, self.reached)
        for vacuous_pass in self.outcome.result.untested:
            is_about_claim = vacuous_pass.name == self.history.qualified(name)
            if is_about_claim and vacuous_pass.is_vacuous_liveness:
                is_forced = isinstance(vacuous_pass.cause, ForcedFault)
                yield "fairness forces a fault" if is_forced else "no fair behaviour tests it"

    def counterexample(self, claim: verdicts.PropertyResult) -> Counterexample | None:
        verdict = claim.verdict
        if not isinstance(verdict, verdicts.Violated):
            return None
        loop, explanation = verdict.loop, verdict.explanation
        return Counterexample(
            verdict.trace.depth,
            self._command(claim, is_lasso=loop is not None),
            None if loop is None else loop.start,
            verdict.message if explanation is None else explanation.text,
            () if loop is None or loop.is_missing_vacuous else loop.missing,
            is_shortest=loop is None or loop.is_shortest,
        )

    def _command(self, claim: verdicts.PropertyResult, *, is_lasso: bool) -> str:
        """Return the `mc check` command that finds the counterexample to `claim` again."""
        outcome = self.outcome
        needs_whole_search = is_lasso or (self.has_error and claim.kind is not ClaimKind.EVALUATION)
        if claim.name.endswith(".fifo_with_gaps"):
            outcome = replace(outcome, parameters=with_promises(outcome.parameters, "classify"))
        elif claim.name.endswith(".uniform_total_order"):
            outcome = replace(outcome, parameters=with_promises(outcome.parameters, "extended"))
        elif not needs_whole_search:  # it ends at the violation, even if the model is infinite
            outcome = replace(outcome, parameters=with_promises(outcome.parameters, "all"))
        words = [check_command(outcome, claim.name)]
        if needs_whole_search:
            limits = {"--max-depth": self.limits.depth, "--max-states": self.limits.states}
            words += [f"{option} {limit}" for option, limit in limits.items() if limit is not None]
            words += ["--keep-going"] if self.has_error else []
        return " ".join(words)
