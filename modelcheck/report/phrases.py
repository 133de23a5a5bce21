"""One-line text fragments shared by reports: model, location, trace length, commands."""

from __future__ import annotations

from typing import TYPE_CHECKING, assert_never

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.types import SortType
from modelcheck.ir.values import MapValue, Record, format_value
from modelcheck.semantics.results.verdict import Method, Reason, Violated
from modelcheck.source.quoting import escape_controls, shell_quote

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.ir.values import Value
    from modelcheck.report.results.outcome import Outcome
    from modelcheck.semantics.results.verdict import PropertyResult
    from modelcheck.semantics.trace import Trace


def violation_title(found: PropertyResult) -> str:
    """Give the claim that a finding is about."""
    raiser = found.verdict.raiser if isinstance(found.verdict, Violated) else None
    return found.name if raiser is None else f"{found.name} of {raiser}"


def claim_location(outcome: Outcome, found: PropertyResult) -> str:
    """Give the line of the claim, or of the action that failed."""
    places = {name: each.span for name, each in outcome.module.evaluated_claims().items()}
    name = found.name
    if isinstance(found.verdict, Violated) and found.kind is ClaimKind.EVALUATION:
        last = found.verdict.trace.steps[-1].action
        body = outcome.module.init if last is None else outcome.module.action(last).function
        places["evaluation"] = body.span
        name = found.verdict.raiser or name
    span = places.get(name)
    return f"{escape_controls(span.path)}:{span.line}" if span is not None and span.line else ""


def model_text(outcome: Outcome) -> str:
    """Give the sizes and constants that the states depend on, and what is assumed of them."""
    module = outcome.module
    shown = [(name, value) for name, value in module.parameters if name not in module.idle]
    parameters = "  ".join(f"{name}={_typed(value)}" for name, value in (*shown, *module.fixed))
    assumed = ", ".join(
        f"{each.name} {'holds' if each.holds else 'is false'}"
        for each in outcome.result.assumptions
    )
    rest = f"assumption {assumed}" if assumed else "no assumptions"
    return f"{parameters or 'no parameters'}; {rest}"


def _typed(value: Value) -> str:
    """Give a parameter as it is typed after `-p NAME=`."""
    match value:
        case tuple():
            return ",".join(map(_typed, value)) + ("," if len(value) == 1 else "")
        case MapValue(items):
            return ",".join(_typed(each) for _, each in items)
        case Record(values=parts):
            return f"({','.join(map(_typed, parts))})"
        case _:
            return format_value(value)


def length_text(outcome: Outcome, trace: Trace) -> str:
    """Say how long a run is, and how it was chosen."""
    if not trace.depth:
        return "an initial state"
    steps = steps_text(trace.depth)
    random = outcome.result.method is Method.SIMULATION
    return f"{steps} (random trace)" if random else f"{steps} (shortest trace)"


def inconclusive_reason_text(reason: Reason) -> str:
    """Say why nothing is known."""
    match reason:
        case Reason.TIME:
            return "time limit reached"
        case Reason.STATES:
            return "state limit reached"
        case Reason.DEPTH:
            return "depth limit reached"
        case Reason.MEMORY:
            return "memory limit reached"
        case Reason.INTERRUPTED:
            return "interrupted"
        case Reason.CONSTRAINT:
            return "states outside the constraint were not explored"
        case Reason.SIMULATION:
            return "simulation is not exhaustive"
        case Reason.ASSUMPTION:
            return "an assumption is false"
        case Reason.STOPPED:
            return "stopped at the first violation"
        case Reason.EVALUATION:
            return "raises an exception in some state (see `evaluation`)"
        case Reason.UNKNOWN:
            return "z3 returned unknown"
        case Reason.INDUCTION:
            return "not inductive"
        case Reason.BEYOND:
            return "cannot be encoded in SMT"
        case _:
            assert_never(reason)


def steps_text(number: int) -> str:
    """Give a number of steps in words."""
    return "1 step" if number == 1 else f"{number} steps"


def debug_command_lines(outcome: Outcome, name: str, step: int) -> list[str]:
    """Give the call that opens this very run, as a shell takes it, and what comes before it."""
    place = f"--property {name} --step {step}"
    if not _is_reproducible(outcome):
        saved = "save the trace with `--report json -o run.json`, then run:"
        return [saved, f"mc debug {shell_quote(outcome.spec)} --trace run.json {place}"]
    return [f"mc debug {_call(outcome)} {place}"]


def cover_command_lines(outcome: Outcome, names: Sequence[str]) -> list[str]:
    """Say how to see the runs to the covers `names`, of which there is one at least."""
    first, *others = names
    if not _is_reproducible(outcome):
        return [f"add `--property {first}` to see that cover's trace"]
    call = f"mc check {_call(outcome)} --property {first}"
    return [call, "(pass another cover's name to see its trace)"] if others else [call]


def _is_reproducible(outcome: Outcome) -> bool:
    """Whether a search of every state finds the same run."""
    return outcome.result.method not in {Method.SIMULATION, Method.BOUNDED}


def _call(outcome: Outcome) -> str:
    """Give the spec with the options under which it was searched, as a shell takes them."""
    options = "".join(f" -p {shell_quote(f'{key}={value}')}" for key, value in outcome.given)
    sorts = (each.type for each in outcome.module.named)
    # A search of every state may find another run, as short.
    if outcome.result.symmetry.group_order == 1 and any(
        isinstance(each, SortType) and each.symmetric for each in sorts
    ):
        options += " --symmetry off"
    return f"{shell_quote(outcome.spec)}{options}"
