"""Derive the overall verdict and the exit code from a result."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from modelcheck.report.results.outcome import ExpectedViolations, OverallVerdict
from modelcheck.semantics.results.verdict import Inconclusive, Reason, Violated
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.exit_codes import ExitCode

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.semantics.results.verdict import PropertyResult, Result


class InconclusiveError(ConfigError):
    """There is no result, because time ran out or the process died: exit code 20."""


class BaselineError(ConfigError):
    """A spec that must pass before it is mutated does not: the exit code is that of its check."""

    def __init__(self, diagnostic: Diagnostic, exit_code: ExitCode) -> None:
        """Keep the exit code of the failed check."""
        super().__init__(diagnostic)
        self.exit_code = exit_code

    def __reduce__(self) -> tuple[type[BaselineError], tuple[Diagnostic, ExitCode]]:
        """Pickle both arguments."""
        return type(self), (self.diagnostics[0], self.exit_code)


def exit_of(error: SpecError | ConfigError) -> ExitCode:
    """Give the exit code of a spec that cannot be run."""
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
    """Give the exit code that wins among `codes`; of none, the one for success."""
    found = set(codes)
    return next((code for code in ExitCode if code in found), ExitCode.HOLDS)


class Status(NamedTuple):
    """The verdict of a run, why it is not simply that all is well, and the exit code."""

    verdict: OverallVerdict
    reason: str | None
    exit_code: ExitCode


def spec_status(result: Result) -> Status:
    """Judge a spec as it stands: by its claims first, then by its covers, and what it refines."""
    broken = [each for each in result.properties if isinstance(each.verdict, Violated)]
    if broken:
        codes = [_exit_of_broken(each) for each in broken]
        return Status(OverallVerdict.VIOLATED, None, worst_exit_code(codes))
    reason = _open_reason(result)
    if reason is not None:
        code = ExitCode.ASSUMPTION if reason is Reason.ASSUMPTION else ExitCode.INCONCLUSIVE
        return Status(OverallVerdict.INCONCLUSIVE, reason.value, code)
    unreached = _unreached(result)
    code = ExitCode.HOLDS if unreached is None else ExitCode.UNREACHED
    verdict = OverallVerdict.WITHIN if result.within else OverallVerdict.HOLDS
    return Status(verdict, unreached, code)


def _exit_of_broken(found: PropertyResult) -> int:
    """Give the exit code of a claim that is broken: a refinement may be so by a whole run."""
    is_endless = isinstance(found.verdict, Violated) and found.verdict.loop is not None
    return ExitCode.LIVENESS if is_endless else found.kind.exit or ExitCode.SAFETY


def variant_status(result: Result, declared: ExpectedViolations) -> Status:
    """Judge a broken twin, which must break what it declares and nothing else.

    The verdict and reason are those of the twin as it stands; its covers do not count, unless it
    is to break nothing: it is then held to them as a spec is.
    """
    verdict, reason, _ = spec_status(result)
    is_complete = result.is_answered and result.cutoff is None
    if not declared.found and not is_complete:
        return Status(verdict, reason, ExitCode.INCONCLUSIVE)
    if not set(declared.found) <= set(declared.breaks):
        why = _difference(declared.undeclared, declared.missing if is_complete else ())
        return Status(verdict, why, ExitCode.UNREACHED)
    if not is_complete:
        return Status(verdict, reason, ExitCode.INCONCLUSIVE)
    if not declared.as_declared:
        return Status(verdict, _difference((), declared.missing), ExitCode.UNREACHED)
    unreached = None if declared.breaks else _unreached(result)
    return Status(verdict, unreached, ExitCode.HOLDS if unreached is None else ExitCode.UNREACHED)


def compare_violations(
    breaks: tuple[str, ...], result: Result, excused: frozenset[str] = frozenset()
) -> ExpectedViolations:
    """Give what a twin declares beside what it was found to break.

    Of the `excused`, which a twin may break, only those count that it names.
    """
    broken = [each.name for each in result.properties if isinstance(each.verdict, Violated)]
    return ExpectedViolations(breaks, to_declare(broken, breaks, excused))


def to_declare(
    broken: Iterable[str], breaks: tuple[str, ...], excused: frozenset[str]
) -> tuple[str, ...]:
    """Name what of the `broken` claims the `breaks` of a twin must name: the `excused` only may."""
    return tuple(each for each in broken if each in breaks or each not in excused)


def _unreached(result: Result) -> str | None:
    """Say which covers are not reached, or which actions of a refined spec no step is."""
    missed = [each.name for each in result.covers if each.witness is None]
    if missed:
        return f"unreached cover: {', '.join(missed)}"
    matched = [each for each in result.matched if each.missed]
    unmatched = "; in ".join(f"{each.abstract}: {', '.join(each.missed)}" for each in matched)
    return f"never taken in {unmatched}" if matched else None


def _open_reason(result: Result) -> Reason | None:
    if result.cutoff is not None:
        return result.cutoff
    reasons = (
        each.verdict.reason for each in result.properties if isinstance(each.verdict, Inconclusive)
    )
    return next(reasons, None)


def _difference(undeclared: tuple[str, ...], missing: tuple[str, ...]) -> str:
    """Say how a twin is not as declared."""
    besides = [f"breaks {', '.join(undeclared)}, undeclared"] if undeclared else []
    not_broken = [f"does not break {', '.join(missing)}"] if missing else []
    return "; ".join([*besides, *not_broken])
