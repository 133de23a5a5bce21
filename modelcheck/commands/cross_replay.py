"""Replay a trace saved from one spec class against another, such as a fixed variant."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.liveness.lasso_evaluation import LassoEvaluator
from modelcheck.explicit.traces.cross_replay import CrossReplayResult
from modelcheck.explicit.traces.cross_replay import cross_replay as attempt
from modelcheck.explicit.traces.monitor import SafetyMonitor
from modelcheck.explicit.traces.replay import ActionDisabled, Refused
from modelcheck.frontend.loader.parameter_overrides import format_override
from modelcheck.ir.claims import IMPLICIT_CLAIMS, ClaimKind
from modelcheck.ir.module import Refinement
from modelcheck.report.explanations.guards import explain_false_guard
from modelcheck.report.saved_traces.adapter import adapt_steps, is_compatible
from modelcheck.report.saved_traces.errors import ReportSpecMismatch
from modelcheck.report.saved_traces.reader import SavedTrace, trace_subject
from modelcheck.report.text.cross_replay import CrossReplaySummary
from modelcheck.report.traces.step_table import format_step
from modelcheck.semantics.trace import Step
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.commands.common.loader import PreparedSpec
    from modelcheck.frontend.syntax.parameters import ParameterValue
    from modelcheck.semantics.trace import ProjectedStep


class ClaimStatus(Enum):
    """What a class says of the claim that a run of another one was saved for."""

    BROKEN = "is still broken by it"
    HOLDS = "is not broken by it"
    REACHED = "is reached by it as well"
    MISSED = "is not reached by it"
    UNKNOWN = "is not asked"


@dataclass(frozen=True)
class CrossReplay:
    """A run of the class `of`, and what another one makes of it.

    `standing` is that of the claim `name`; there is none where a step is refused.
    """

    ready: PreparedSpec
    of: str
    name: str
    attempts: tuple[ProjectedStep, ...]
    attempted: CrossReplayResult
    standing: ClaimStatus | None
    notes: tuple[str, ...]


def cross_replay(
    made: PreparedSpec, saved: SavedTrace, parameters: tuple[ParameterValue, ...]
) -> CrossReplay:
    """Take the run of another class; `parameters` are those of the file of this one.

    Raises: `ConfigError` for a run of another protocol (MC333), or whose values do not fit (MC334).
    """
    module = made.loaded.module
    if not is_compatible(saved, module):
        raise ConfigError(ReportSpecMismatch(saved.path, saved.spec, module.name))
    attempts = adapt_steps(saved, module)
    attempted = attempt(made.program, attempts)
    standing = None if attempted.refused else _claim_status(made, saved, attempted)
    notes = tuple(_notes(parameters))
    return CrossReplay(made, saved.spec, saved.name, attempts, attempted, standing, notes)


def _notes(parameters: tuple[ParameterValue, ...]) -> Iterator[str]:
    """Say under which parameters the run is taken, where these are not the spec's own."""
    others = [each for each in parameters if each.value != each.default]
    if others:
        now = " ".join(f"{each.name}={format_override(each.value)}" for each in others)
        own = " ".join(f"{each.name}={format_override(each.default)}" for each in others)
        yield f"the run is taken under {now}; the spec itself has {own}"


def _claim_status(
    made: PreparedSpec, saved: SavedTrace, attempted: CrossReplayResult
) -> ClaimStatus:
    """Ask the claim of the run, wherever that leads in this class."""
    module = made.loaded.module
    if saved.name not in module.evaluated_claims() and saved.name not in IMPLICIT_CLAIMS:
        return ClaimStatus.UNKNOWN
    machine = TransitionSystem(made.program)
    with use_context(machine.run):
        of_runs = (*module.temporal, *(() if saved.loop is None else module.refinements))
        claim = next((each for each in of_runs if each.name == saved.name), None)
        if claim is None:
            is_cover = any(each.name == saved.name for each in module.of_kind(ClaimKind.COVER))
            found = SafetyMonitor(machine, saved.name).along(attempted.trace) is not None
            if is_cover:
                return ClaimStatus.REACHED if found else ClaimStatus.MISSED
            return ClaimStatus.BROKEN if found else ClaimStatus.HOLDS
        steps = attempted.trace.steps
        if steps[-1].error is not None:
            return ClaimStatus.HOLDS
        states = [machine.instances.packed(each.state or ()) for each in steps]
        loop, binding = saved.loop, trace_subject(saved, module).binding
        fits = isinstance(claim, Refinement) or len(binding) == len(claim.parameters)
        if loop is None and fits:
            is_broken = (
                LassoEvaluator(machine, claim, binding).bad_prefix_length(states) is not None
            )
            return ClaimStatus.BROKEN if is_broken else ClaimStatus.HOLDS
        if loop is None or states[-1] != states[loop] or not fits:
            return ClaimStatus.HOLDS
        run = states if loop == len(states) - 1 else states[:-1]
        is_broken = LassoEvaluator(machine, claim, binding).broken(run, loop) is not None
        return ClaimStatus.BROKEN if is_broken else ClaimStatus.HOLDS


def summarize_cross_replay(found: CrossReplay, width: int) -> CrossReplaySummary:
    """Give in words what a class made of the run, with lines of about this width."""
    attempted, module = found.attempted, found.ready.loaded.module
    trace, apart, refused = attempted.trace, attempted.apart, attempted.refused
    return CrossReplaySummary(
        of=found.of,
        taken=trace,
        refused=None if refused is None else _refused(found, refused, width),
        apart=None if apart is None else (apart.step, apart.fields),
        standing=_claim_status_text(found, module.name),
    )


def _refused(found: CrossReplay, refused: Refused, width: int) -> tuple[str, list[str]]:
    """Give a step that is not allowed, and why."""
    loaded, tried = found.ready.loaded, found.attempts[refused.step]
    step = Step(tried.action, tried.arguments, tried.choices, None)
    said = format_step(loaded.module, step)
    if isinstance(refused.why, ActionDisabled) and tried.action is not None:
        state = found.attempted.trace.steps[-1].state
        lines = explain_false_guard(loaded.module, loaded.sources, step, state or (), width)
        return said, lines or [refused.why.message]
    return said, [refused.why.message]


def _claim_status_text(found: CrossReplay, spec: str) -> str | None:
    match found.standing:
        case None:
            return None
        case ClaimStatus.UNKNOWN:
            return f"{spec} does not claim {found.name}"
        case _:
            return f"{found.name} {found.standing.value}"
