"""Validate a counterexample by independent replay before it is reported."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.explicit.claim_hits import Hit
from modelcheck.explicit.model import StepError
from modelcheck.explicit.traces.replay import InvalidChoice, RejectedStep, replay_transitions
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from modelcheck.explicit.model import Model, Transition


def validate_trace(model: Model, trace: Trace, hit: Hit) -> tuple[Trace, Hit]:
    """Replay `trace` on a fresh copy of `model`, and check that it ends in `hit`.

    Returns the replayed trace and hit, which include the error messages.
    Raises: `InternalError` if the model rejects a step or the hit does not recur.
    """
    model = model.fresh_copy()
    path = _require_accepted(replay_transitions(model, trace), hit.name)
    replayed = Trace(tuple(map(model.to_step, path)))
    # Other claims are irrelevant to a cover's witness.
    names = frozenset((hit.name,)) if hit.kind is ClaimKind.COVER and hit.raiser is None else None
    if _without_errors(replayed) == _without_errors(trace):
        for candidate in _hits_at_end(model, path, names):
            # The engine that found the hit may not know its message.
            if replace(candidate, message=None) == replace(hit, message=None):
                return replayed, candidate
    raise _not_reproduced(hit)


def complete_by_replay(model: Model, trace: Trace, hit: Hit) -> tuple[Trace, Hit]:
    """Replay a trace that may lack choices and messages; return it completed, with its hit.

    The returned hit may have a different binding than `hit`.
    Raises: `InternalError` if the model rejects a step or no such hit occurs.
    """
    model = model.fresh_copy()
    outcome = replay_transitions(model, trace)
    if isinstance(outcome, RejectedStep) and isinstance(outcome.reason, InvalidChoice):
        without_choices = Trace(tuple(replace(step, choices=()) for step in trace.steps))
        outcome = replay_transitions(model, without_choices)
    path = _require_accepted(outcome, hit.name)
    for candidate in _hits_at_end(model, path, None):
        if (candidate.name, candidate.kind, candidate.raiser) == (hit.name, hit.kind, hit.raiser):
            return Trace(tuple(map(model.to_step, path))), candidate
    raise _not_reproduced(hit)


def final_hits(model: Model, trace: Trace) -> list[Hit]:
    """Return the hits of all claims and covers at the last step and state of a trace.

    Raises: `InternalError` if the model rejects a step.
    """
    last = trace.steps[-1]
    if last.state is None or last.error is not None:
        return [Hit("evaluation", ClaimKind.EVALUATION, (), last.error)]
    return _hits_at_end(model, _require_accepted(replay_transitions(model, trace), "a claim"), None)


def _hits_at_end(
    model: Model, path: tuple[Transition, ...], names: frozenset[str] | None
) -> list[Hit]:
    last = path[-1][3]
    if isinstance(last, StepError):
        return [Hit("evaluation", ClaimKind.EVALUATION, (), last.message)]
    claims = model.claims(names)
    with model.activate():
        hits = claims.check_state(last) + claims.check_state_constraints(last)[1]
        hits += (
            claims.check_step(path[-2][3], last)
            if len(path) > 1
            else claims.check_initial_state(last)
        )
        checks_deadlock = names is None or "deadlock" in names
        if checks_deadlock and not any(True for _ in model.successors(last)):
            hits += claims.check_deadlock(last)
    return hits


def _require_accepted(
    outcome: tuple[Transition, ...] | RejectedStep, claim: str
) -> tuple[Transition, ...]:
    if isinstance(outcome, RejectedStep):
        message = f"step {outcome.step} of the trace for {claim}: {outcome.reason.message}"
        raise InternalError(message)
    return outcome


def _not_reproduced(hit: Hit) -> InternalError:
    return InternalError(f"replaying the trace for {hit.name} does not reproduce the result")


def _without_errors(trace: Trace) -> Trace:
    return Trace(tuple(replace(step, error=None) for step in trace.steps))
