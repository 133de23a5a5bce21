"""What a result means for whoever asked: the verdict of the whole run, and the exit code."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from modelcheck.report.outcome import Declared, RunVerdict
from modelcheck.semantics.verdict import Inconclusive, Reason, Violated
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.exits import Exit

if TYPE_CHECKING:
    from collections.abc import Iterable

    from modelcheck.semantics.verdict import PropertyResult, Result


class OverrunError(ConfigError):
    """The time was over before there was anything to look at: exit code 20."""


class BaselineError(ConfigError):
    """A spec that must pass before it is mutated does not: the exit code is that of its check."""

    def __init__(self, diagnostic: Diagnostic, exit_code: Exit) -> None:
        """Keep the exit code of the failed check."""
        super().__init__(diagnostic)
        self.exit_code = exit_code


def exit_of(error: SpecError | ConfigError) -> Exit:
    """Give the exit code of a spec that cannot be run."""
    match error:
        case SpecError():
            return Exit.REJECTED
        case OverrunError():
            return Exit.INCONCLUSIVE
        case BaselineError():
            return error.exit_code
        case _:
            return Exit.USAGE


def worst(codes: Iterable[int]) -> Exit:
    """Give the exit code that wins among `codes`; of none, the one for success."""
    found = set(codes)
    return next((code for code in Exit if code in found), Exit.HOLDS)


class Judgement(NamedTuple):
    """The verdict of a run, why it is not simply that all is well, and the exit code."""

    verdict: RunVerdict
    reason: str | None
    exit_code: Exit


def judge(result: Result) -> Judgement:
    """Judge a spec as it stands: by its claims first, then by its covers, and what it refines."""
    broken = [each for each in result.properties if isinstance(each.verdict, Violated)]
    if broken:
        codes = [_exit_of_broken(each) for each in broken]
        return Judgement(RunVerdict.VIOLATED, None, worst(codes))
    reason = _open_reason(result)
    if reason is not None:
        code = Exit.ASSUMPTION if reason is Reason.ASSUMPTION else Exit.INCONCLUSIVE
        return Judgement(RunVerdict.INCONCLUSIVE, reason.value, code)
    unreached = _unreached(result)
    code = Exit.HOLDS if unreached is None else Exit.UNREACHED
    verdict = RunVerdict.WITHIN if result.within else RunVerdict.HOLDS
    return Judgement(verdict, unreached, code)


def _exit_of_broken(found: PropertyResult) -> int:
    """Give the exit code of a claim that is broken: a refinement may be so by a whole run."""
    is_endless = isinstance(found.verdict, Violated) and found.verdict.loop is not None
    return Exit.LIVENESS if is_endless else found.kind.exit or Exit.SAFETY


def judge_twin(result: Result, declared: Declared) -> Judgement:
    """Judge a broken twin, which must break what it declares and nothing else.

    The verdict and reason are those of the twin as it stands; its covers do not count, unless it
    is to break nothing: it is then held to them as a spec is.
    """
    verdict, reason, _ = judge(result)
    is_complete = result.is_answered and result.cutoff is None
    if not declared.found and not is_complete:
        return Judgement(verdict, reason, Exit.INCONCLUSIVE)
    if not set(declared.found) <= set(declared.breaks):
        why = _difference(declared.undeclared, declared.missing if is_complete else ())
        return Judgement(verdict, why, Exit.UNREACHED)
    if not is_complete:
        return Judgement(verdict, reason, Exit.INCONCLUSIVE)
    if not declared.as_declared:
        return Judgement(verdict, _difference((), declared.missing), Exit.UNREACHED)
    unreached = None if declared.breaks else _unreached(result)
    return Judgement(verdict, unreached, Exit.HOLDS if unreached is None else Exit.UNREACHED)


def declared_and_found(
    breaks: tuple[str, ...], result: Result, excused: frozenset[str] = frozenset()
) -> Declared:
    """Give what a twin declares beside what it was found to break.

    Of the `excused`, which a twin may break, only those count that it names.
    """
    broken = [each.name for each in result.properties if isinstance(each.verdict, Violated)]
    return Declared(breaks, to_declare(broken, breaks, excused))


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
