"""Say what a search without a verdict has shown, and what to try next on this spec."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from modelcheck.report import phrases
from modelcheck.report.notes import STORE_CAVEAT, option_advice
from modelcheck.report.terminal import LabeledRows
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Inconclusive, Method, Reason

_LIMITS: Final = frozenset(
    {Reason.TIME, Reason.MEMORY, Reason.INTERRUPTED, Reason.STATES, Reason.DEPTH}
)


def add_next_steps(rows: LabeledRows, outcome: Outcome) -> None:
    """Add the rows that follow a simulation without a violation, or a search that a limit ended."""
    result = outcome.result
    if result.violations or (result.has_path_states and not result.unconfirmed):
        return
    if result.unconfirmed:
        rows.add_wrapped("next", "to see the counterexample, allow the check more time")
        return
    if result.method is Method.SIMULATION:
        hunt = phrases.with_regardless("mc check --hunt", result)
        rows.add_wrapped("next", f"to look for rare schedules and deep bugs, use `{hunt}`")
    if result.method is not Method.EXHAUSTIVE or result.stopped not in _LIMITS:
        return
    if result.lacks_only_cross_check:
        rows.add_wrapped("next", "only the cross-check is unfinished: allow it more time")
        return
    has_safety_claims = any(
        claim.kind.is_safety and isinstance(claim.verdict, Inconclusive)
        for claim in result.properties
    )
    if result.safe_depth is not None and has_safety_claims:
        within = ", within the constraints" if result.excluded_states else ""
        steps = phrases.steps_text(result.safe_depth)
        rows.add_wrapped("so far", f"the safety claims hold in all traces of up to {steps}{within}")
    advice = [
        f"to look for deeper bugs, {option_advice('--hunt', result)}",
        *_larger_model_advice(outcome),
    ]
    if result.profile is not None and not result.profile.is_full:
        advice.append("to see the states by depth, field and action, add `--profile`")
    rows.add_paragraphs("next", advice)


def _larger_model_advice(outcome: Outcome) -> Iterator[str]:
    result, module = outcome.result, outcome.module
    if result.engine != "native" or not module.has_bodies:  # Each of these needs a compiled spec.
        return
    is_finite = result.growth is None
    # After the memory limit, the rows about stores give this advice.
    if (
        is_finite
        and result.sharding is None
        and result.stopped in {Reason.TIME, Reason.INTERRUPTED}
    ):
        store = option_advice("--store FOLDER", result)
        yield f"to search in several sittings, or on disk, {store}{STORE_CAVEAT}"
    sorts = phrases.for_all_argument(module)
    if sorts and module.invariants():
        command = f"mc prove --for-all {sorts} --find"
        yield f"to prove the invariants for every size, try `{command}`, which may refuse the spec"
