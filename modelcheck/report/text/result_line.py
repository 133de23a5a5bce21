"""The last line of a text report of `mc check` or `mc prove`: the overall verdict.

`cli/result_printer.py` calls `overall_result` once all specs are reported. For one spec the line
says what was shown, and for several it counts their verdicts:

    result     holds: 1 of 6 claims in 218 states
    result     failed: 1 violated, 2 hold, 3 as declared

Many users read only this line, so it must not claim more than the report does. The exit code
selects the verdict, so the two cannot disagree. A line that is too long loses its end, so whatever
restricts the verdict, such as "within constraints", comes before any list of names.

The line is cut to 80 columns. `--quiet` omits it, and so does a command that ends with an error or
Ctrl-C before any spec has a report. `docs/reference/verdicts.md` lists the forms that exit with 0
after a partial check. The other forms for one spec are:

    proved: 2 claims for all allowed N, F              0, for all that satisfy the assumptions
    rechecked: the certificate's claims at this size   0, the certificate is valid
    violated: exclusion                                11 to 13, or 75
    possibly vacuous: unreached cover: busy            14, also for an unreached abstract action
    inconclusive: time limit reached                   10 or 20

Tests: `tests/cli/reports/test_result_line.py`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Final, NamedTuple

from modelcheck.ir.claims import IMPLICIT_CLAIMS
from modelcheck.report.phrases import (
    count_text,
    inconclusive_reason_text,
    states_text,
    violation_title,
)
from modelcheck.report.terminal import RenderOptions, Style, display_width
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Reason, RecheckResult
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.quoting import escape_controls

_LABEL: Final = "result     "
"""Padded to the usual width of the labels in `LabeledRows`."""
_MAX_WIDTH: Final = 80
_UNDECIDED: Final = (ExitCode.INCONCLUSIVE, ExitCode.ASSUMPTION)


class ResultLine(NamedTuple):
    """A verdict, and what it applies to or why it was reached."""

    verdict: str
    """It is never shortened.  `overall_result` groups the specs by this text."""
    detail: str
    style: Style

    def render(self, options: RenderOptions) -> str:
        """Return the line, shortened to the terminal's width and to 80 columns."""
        room = min(options.width, _MAX_WIDTH) - len(f"{_LABEL}{self.verdict}: ")
        detail = escape_controls(self.detail)
        words = detail.split()
        while words and display_width(detail) > room:
            last = words.pop()
            # Whole words are dropped, except that the first is shortened letter by letter.
            if not words and len(last) > 1:
                words = [last[:-1]]
            detail = " ".join([*words, "..."])
        return f"{_LABEL}{options.paint(self.verdict, self.style)}: {detail}"


def overall_result(
    outcomes: Sequence[Outcome], exit_code: int, rejected: int, *, is_interrupted: bool
) -> ResultLine:
    """Return the verdict of a single spec, or else count the verdicts, the worst first.

    `exit_code` is that of the whole command. `rejected` counts the specs that have an error in
    place of an outcome.
    """
    if len(outcomes) == 1 and not rejected and not is_interrupted:
        return _spec_result(outcomes[0])
    # `ExitCode` lists the worst code first, and a `Counter` keeps the order of insertion.
    ranked = (outcome for code in ExitCode for outcome in outcomes if outcome.exit_code == code)
    counts = Counter(["not checked"] * rejected)
    counts.update(_spec_result(outcome).verdict for outcome in ranked)
    detail = ", ".join(
        f"{count} {verdict.replace('holds', 'hold') if count > 1 else verdict}"
        for verdict, count in counts.items()
    )
    if is_interrupted or any(outcome.result.cutoff is Reason.INTERRUPTED for outcome in outcomes):
        detail = f"interrupted; {detail}"
    if exit_code in _UNDECIDED:
        return ResultLine("inconclusive", detail, Style.OPEN)
    if exit_code == ExitCode.HOLDS:
        return ResultLine("passed", detail, Style.GOOD)
    return ResultLine("failed", detail, Style.BAD)


def recheck_result(result: RecheckResult) -> ResultLine:
    """Return the verdict on a certificate."""
    if (undecided := result.undecided) is not None:
        return ResultLine("inconclusive", inconclusive_reason_text(undecided.reason), Style.OPEN)
    certificate, reachable = result.certificate, result.certificate.reachable_set
    verdict = "rechecked within constraints" if reachable and reachable.within else "rechecked"
    scope = _proof_scope(certificate.unknowns)
    return ResultLine(verdict, f"the certificate's claims {scope}", Style.GOOD)


def _spec_result(outcome: Outcome) -> ResultLine:
    """Return the verdict of one spec.

    A variant is a deliberately broken spec, and `outcome.declared` compares its violations with
    those that it declares. If they agree, the exit code is `HOLDS` in spite of them.
    """
    result = outcome.result
    violated = ", ".join(violation_title(claim) for claim, _ in result.violations)
    if outcome.exit_code in _UNDECIDED:
        # With these exit codes, `outcome.reason` must be the value of a `Reason`. A variant with a
        # violation has none, so the limit that cut its search short is given instead.
        why = inconclusive_reason_text(Reason(outcome.reason or result.cutoff or Reason.UNKNOWN))
        if outcome.reason == Reason.MERGED.value:
            why = f"no violation found in {count_text(result.statistics.distinct, 'state')}"
            why += "".join(f", but {gap}" for gap in result.path_gaps[:1])
        unconfirmed = "a violation was not replayed; " if result.unconfirmed else ""
        return ResultLine("inconclusive", unconfirmed + why, Style.OPEN)
    if outcome.exit_code == ExitCode.UNREACHED:
        verdict = "possibly vacuous" if outcome.declared is None else "not as declared"
        return ResultLine(verdict, outcome.reason or "", Style.BAD)
    if outcome.exit_code != ExitCode.HOLDS:
        return ResultLine("violated", violated, Style.BAD)
    if outcome.declared is not None:
        return ResultLine("as declared", f"breaks {violated or 'nothing'}", Style.GOOD)
    return _success_result(outcome)


def _success_result(outcome: Outcome) -> ResultLine:
    """Say how many of the spec's claims were established, and for which states or sizes."""
    result, module = outcome.result, outcome.module
    held = result.held
    lemmas = set(module.lemma_names())
    declared = {name for name, kind in module.claim_kinds().items() if kind.has_counterexamples}
    # Lemmas are counted apart, and the built-in checks (`IMPLICIT_CLAIMS`) not at all. The run has
    # succeeded, so a claim that does not hold was not selected, or not attempted.
    omitted = declared - lemmas - held
    claims = _claim_count(len(held - lemmas - IMPLICIT_CLAIMS.keys()), len(omitted))
    # An untested claim holds, but only vacuously.
    if untested := {vacuous.name for vacuous in result.untested} & (held - lemmas):
        claims += f" ({len(untested)} untested)"
    if held & lemmas:
        claims += f" and {count_text(len(held & lemmas), 'lemma')}"
    if result.method.is_proof:
        verdict, scope = "partly proved" if omitted else "proved", _proof_scope(result.unknowns)
    else:
        verdict, scope = "holds", f"in {states_text(result)}"
    # If none of the user's own claims was established, "holds" or "proved" would say too much.
    if held <= IMPLICIT_CLAIMS.keys():
        if omitted:  # "passed: 0 of 1 claim" would read as if that claim had failed.
            claims = f"{count_text(len(omitted), 'claim')} not checked"
        verdict, claims = "passed", f"{claims}; no errors"
    # A proof from the set of reachable states is limited by the constraints of that search.
    reachable_sets = filter(None, (proof.reachable_set for proof in result.proofs))
    if result.within or any(reachable.within for reachable in reachable_sets):
        verdict += " within constraints"
    return ResultLine(verdict, f"{claims} {scope}", Style.GOOD)


def _claim_count(held: int, omitted: int) -> str:
    total = count_text(held + omitted, "claim")
    return f"{held} of {total}" if omitted else total


def _proof_scope(unknowns: Sequence[str]) -> str:
    """Say which models a proof covers.  `unknowns` are the names given to `--for-all`."""
    return f"for all allowed {', '.join(unknowns)}" if unknowns else "at this size"
