"""Derive the overall verdict and the exit code from a result."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from modelcheck.results.outcome import ExpectedViolations, OverallVerdict
from modelcheck.results.verdict import Inconclusive, Method, Reason, Result
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.exit_codes import ExitCode


class InconclusiveError(ConfigError):
    """There is no result, because time ran out or the process died: exit code 20."""

    def __init__(self, diagnostic: Diagnostic, limit: Reason | None = None) -> None:
        super().__init__(diagnostic)
        self.limit = limit


class BaselineError(ConfigError):
    """The unmutated spec fails its check; carries the exit code of that check."""

    def __init__(self, diagnostic: Diagnostic, exit_code: ExitCode) -> None:
        super().__init__(diagnostic)
        self.exit_code = exit_code

    def __reduce__(self) -> tuple[type[BaselineError], tuple[Diagnostic, ExitCode]]:
        return type(self), (self.diagnostics[0], self.exit_code)


def exit_code_for_error(error: SpecError | ConfigError) -> ExitCode:
    """Return the exit code for a spec that could not be checked."""
    match error:
        case SpecError():
            return ExitCode.REJECTED
        case InconclusiveError():
            return ExitCode.INCONCLUSIVE
        case BaselineError():
            return error.exit_code
        case _:
            return ExitCode.USAGE


def worst_exit_code(codes: Iterable[int]) -> ExitCode:
    """Return the most severe of `codes`, or success if there are none."""
    present = set(codes)
    return next((code for code in ExitCode if code in present), ExitCode.HOLDS)


class ExitStatus(NamedTuple):
    """A verdict, the reason for any qualification or failure, and the exit code."""

    verdict: OverallVerdict
    reason: str | None
    exit_code: ExitCode


def spec_status(result: Result) -> ExitStatus:
    """Derive a spec's status from its claims, then its covers and abstract actions."""
    codes = [
        # Any lasso is a liveness violation, whatever the kind of its claim.
        ExitCode.LIVENESS if verdict.loop is not None else claim.kind.exit or ExitCode.SAFETY
        for claim, verdict in result.violations
    ]
    if codes:
        return ExitStatus(OverallVerdict.VIOLATED, None, worst_exit_code(codes))
    reason = _inconclusive_reason(result)
    if reason is not None:
        code = ExitCode.ASSUMPTION if reason is Reason.ASSUMPTION else ExitCode.INCONCLUSIVE
        return ExitStatus(OverallVerdict.INCONCLUSIVE, reason.value, code)
    unreached = _describe_unreached(result)
    code = ExitCode.HOLDS if unreached is None else ExitCode.UNREACHED
    verdict = OverallVerdict.WITHIN if result.within else OverallVerdict.HOLDS
    return ExitStatus(verdict, unreached, code)


def variant_status(result: Result, declared: ExpectedViolations) -> ExitStatus:
    """Derive the status of a variant, which must violate exactly the claims it declares.

    The verdict is the one the variant would get as a spec. Its covers count only if it declares no
    violation.
    """
    verdict, reason, _ = spec_status(result)
    is_complete = result.is_exhaustive_within_constraints and result.cutoff is None
    # A hunt looks only for the declared violations, and a search by paths excludes no others.
    if result.method is Method.HUNT or result.stopped is Reason.MERGED:
        is_complete = bool(declared.breaks) and not declared.missing
    # An undeclared violation is certain at once; a missing one only after a complete search.
    if not set(declared.found) <= set(declared.breaks):
        missing = declared.missing if is_complete else ()
        problem = _describe_breaks_mismatch(declared.undeclared, missing)
    elif not is_complete:
        return ExitStatus(verdict, reason, ExitCode.INCONCLUSIVE)
    elif not declared.as_declared:
        problem = _describe_breaks_mismatch((), declared.missing)
    else:
        problem = None if declared.breaks else _describe_unreached(result)
    return ExitStatus(verdict, problem, ExitCode.HOLDS if problem is None else ExitCode.UNREACHED)


def compare_violations(
    breaks: tuple[str, ...], result: Result, exempt: frozenset[str] = frozenset()
) -> ExpectedViolations:
    """Pair a variant's declared violations with its actual ones.

    The `exempt` claims count only if they are declared.
    """
    return ExpectedViolations(breaks, required_breaks(result.violated, breaks, exempt))


def required_breaks(
    violated: Iterable[str], breaks: tuple[str, ...], exempt: frozenset[str]
) -> tuple[str, ...]:
    """Return the `violated` claims, without the `exempt` ones that `breaks` omits."""
    return tuple(name for name in violated if name in breaks or name not in exempt)


def _describe_unreached(result: Result) -> str | None:
    """Describe the unreached covers or else the abstract actions never taken, if any."""
    missed = result.unreached_covers
    if missed:
        return f"unreached cover: {', '.join(missed)}"
    matched = [mapping for mapping in result.refinement_coverage if mapping.missed]
    unmatched = "; in ".join(f"{gap.abstract}: {', '.join(gap.missed)}" for gap in matched)
    return f"never taken in {unmatched}" if matched else None


def _inconclusive_reason(result: Result) -> Reason | None:
    if result.cutoff is not None:
        return result.cutoff
    verdicts = (claim.verdict for claim in result.properties)
    return next((verdict.reason for verdict in verdicts if isinstance(verdict, Inconclusive)), None)


def _describe_breaks_mismatch(undeclared: tuple[str, ...], missing: tuple[str, ...]) -> str:
    """Describe how a variant's violations differ from its `breaks`."""
    extra = [f"breaks {', '.join(undeclared)}, undeclared"] if undeclared else []
    absent = [f"does not break {', '.join(missing)}"] if missing else []
    return "; ".join([*extra, *absent])
