"""Validate a counterexample by independent replay before it is reported."""

from __future__ import annotations

from dataclasses import replace

from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.execution import use_context
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.hits import Hit
from modelcheck.explicit.traces.replay import InvalidChoice, Refused, replay
from modelcheck.ir.claims import ClaimKind
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError


def validate_trace(program: Program, trace: Trace, hit: Hit) -> tuple[Trace, Hit]:
    """Replay `trace` on a machine of its own, and ask again what was asked at its end.

    Gives both as they came out, their messages included.
    Raises: `InternalError` if the class does not take these steps, or the answer differs.
    """
    machine = TransitionSystem(program)
    replayed = replay(program, trace, machine)
    if isinstance(replayed, Refused):
        message = f"step {replayed.step} of a run for {hit.name}: {replayed.why.message}"
        raise InternalError(message)
    again = replayed.trace
    # What other claims say of the state that a cover asks for is not shown.
    names = frozenset((hit.name,)) if hit.kind is ClaimKind.COVER and hit.raiser is None else None
    said = final_hits(program, again, names, machine)
    hits = [each for each in said if _without_message(each) == _without_message(hit)]
    if not hits or _steps(again) != _steps(trace):
        message = f"a run for {hit.name} does not show it when it is replayed"
        raise InternalError(message)
    return again, hits[0]


def complete_by_replay(program: Program, trace: Trace, hit: Hit) -> tuple[Trace, Hit]:
    """Give a run with all that the class adds to it, and what it shows at its end.

    The run may lack choices and messages, and what it shows be so for another binding.
    Raises: `InternalError` if the class does not take these steps, or nothing like `hit` is shown.
    """
    replayed = replay(program, trace)
    if isinstance(replayed, Refused) and isinstance(replayed.why, InvalidChoice):
        replayed = replay(program, Trace(tuple(replace(each, choices=()) for each in trace.steps)))
    if isinstance(replayed, Refused):
        message = f"step {replayed.step} of a run for {hit.name}: {replayed.why.message}"
        raise InternalError(message)
    wanted = hit.name, hit.kind, hit.raiser
    for each in final_hits(program, replayed.trace):
        if (each.name, each.kind, each.raiser) == wanted:
            return replayed.trace, each
    message = f"a run for {hit.name} does not show it when it is replayed"
    raise InternalError(message)


def _without_message(hit: Hit) -> Hit:
    """Give the hit without its message, which the engine that found it may not know."""
    return replace(hit, message=None)


def _steps(trace: Trace) -> Trace:
    return Trace(tuple(replace(each, error=None) for each in trace.steps))


def final_hits(
    program: Program,
    trace: Trace,
    names: frozenset[str] | None = None,
    machine: TransitionSystem | None = None,
) -> list[Hit]:
    """Give what is to be said of the last step of a run and the state that it leads to.

    `names` are the claims and covers that are asked, `deadlock` among them; `None` asks all.
    Requires: the class takes these steps.
    """
    last = trace.steps[-1]
    if last.state is None or last.error is not None:
        return [Hit("evaluation", ClaimKind.EVALUATION, (), last.error)]
    machine = machine or TransitionSystem(program)
    judge = ClaimEvaluator(machine, names)
    with use_context(machine.run):
        packed = machine.instances.packed(last.state)
        hits = judge.of_state(packed) + judge.outside(packed)[1]
        if len(trace.steps) > 1:
            before = machine.instances.packed(trace.steps[-2].state or ())
            hits += judge.of_step(before, packed)
        else:
            hits += judge.of_start(packed)
        asks_for_steps = names is None or "deadlock" in names
        if asks_for_steps and not any(True for _ in machine.steps(packed)):
            hits += judge.of_stuck(packed)
    return hits
