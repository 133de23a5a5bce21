"""A saved run, taken by another class of its protocol: a mended twin, say."""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import TYPE_CHECKING

from modelcheck.explicit.reference.attempting import Attempted, attempt
from modelcheck.explicit.reference.breaking import Breaking
from modelcheck.explicit.reference.repeating import Repeating
from modelcheck.explicit.reference.replay import Disallowed, Refused
from modelcheck.explicit.reference.running import running
from modelcheck.explicit.reference.steps import Machine
from modelcheck.frontend.assignments import parameter_text
from modelcheck.ir.claims import IMPLIED, ClaimKind
from modelcheck.ir.module import Refinement
from modelcheck.report.attempted_text import Tried
from modelcheck.report.attempts import attempts_of, is_related
from modelcheck.report.errors import OtherSpec
from modelcheck.report.guards import guard_lines
from modelcheck.report.saved import SavedRun, shown_by
from modelcheck.report.steps import step_words
from modelcheck.semantics.trace import Step
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Iterator

    from modelcheck.commands.opening import Ready
    from modelcheck.frontend.parameters import ParameterValue
    from modelcheck.semantics.attempt import Attempt


class Standing(Enum):
    """What a class says of the claim that a run of another one was saved for."""

    BROKEN = "is still broken by it"
    HOLDS = "is not broken by it"
    REACHED = "is reached by it as well"
    MISSED = "is not reached by it"
    UNKNOWN = "is not asked"


@dataclass(frozen=True)
class Elsewhere:
    """A run of the class `of`, and what another one makes of it.

    `standing` is that of the claim `name`; there is none where a step is refused.
    """

    ready: Ready
    of: str
    name: str
    attempts: tuple[Attempt, ...]
    attempted: Attempted
    standing: Standing | None
    notes: tuple[str, ...]


def taken_by(made: Ready, saved: SavedRun, parameters: tuple[ParameterValue, ...]) -> Elsewhere:
    """Take the run of another class; `parameters` are those of the file of this one.

    Raises: `ConfigError` for a run of another protocol (MC333), or whose values do not fit (MC334).
    """
    module = made.loaded.module
    if not is_related(saved, module):
        raise ConfigError(OtherSpec(saved.path, saved.spec, module.name))
    attempts = attempts_of(saved, module)
    attempted = attempt(made.program, attempts)
    standing = None if attempted.refused else _standing(made, saved, attempted)
    notes = tuple(_notes(parameters))
    return Elsewhere(made, saved.spec, saved.name, attempts, attempted, standing, notes)


def _notes(parameters: tuple[ParameterValue, ...]) -> Iterator[str]:
    """Say under which parameters the run is taken, where these are not the spec's own."""
    others = [each for each in parameters if each.value != each.default]
    if others:
        now = " ".join(f"{each.name}={parameter_text(each.value)}" for each in others)
        own = " ".join(f"{each.name}={parameter_text(each.default)}" for each in others)
        yield f"the run is taken under {now}; the spec itself has {own}"


def _standing(made: Ready, saved: SavedRun, attempted: Attempted) -> Standing:
    """Ask the claim of the run, wherever that leads in this class."""
    module = made.loaded.module
    if saved.name not in module.judged() and saved.name not in IMPLIED:
        return Standing.UNKNOWN
    machine = Machine(made.program)
    with running(machine.run):
        of_runs = (*module.temporal, *(() if saved.loop is None else module.refinements))
        claim = next((each for each in of_runs if each.name == saved.name), None)
        if claim is None:
            is_cover = any(each.name == saved.name for each in module.of_kind(ClaimKind.COVER))
            found = Breaking(machine, saved.name).along(attempted.trace) is not None
            if is_cover:
                return Standing.REACHED if found else Standing.MISSED
            return Standing.BROKEN if found else Standing.HOLDS
        steps = attempted.trace.steps
        if steps[-1].error is not None:
            return Standing.HOLDS
        states = [machine.instances.packed(each.state or ()) for each in steps]
        loop, binding = saved.loop, shown_by(saved, module).binding
        fits = isinstance(claim, Refinement) or len(binding) == len(claim.parameters)
        if loop is None and fits:
            is_broken = Repeating(machine, claim, binding).bad_prefix_length(states) is not None
            return Standing.BROKEN if is_broken else Standing.HOLDS
        if loop is None or states[-1] != states[loop] or not fits:
            return Standing.HOLDS
        run = states if loop == len(states) - 1 else states[:-1]
        is_broken = Repeating(machine, claim, binding).broken(run, loop) is not None
        return Standing.BROKEN if is_broken else Standing.HOLDS


def told(found: Elsewhere, width: int) -> Tried:
    """Give in words what a class made of the run, with lines of about this width."""
    attempted, module = found.attempted, found.ready.loaded.module
    trace, apart, refused = attempted.trace, attempted.apart, attempted.refused
    return Tried(
        of=found.of,
        taken=trace,
        refused=None if refused is None else _refused(found, refused, width),
        apart=None if apart is None else (apart.step, apart.fields),
        standing=_standing_text(found, module.name),
    )


def _refused(found: Elsewhere, refused: Refused, width: int) -> tuple[str, list[str]]:
    """Give a step that is not allowed, and why."""
    loaded, tried = found.ready.loaded, found.attempts[refused.step]
    step = Step(tried.action, tried.arguments, tried.choices, None)
    said = step_words(loaded.module, step)
    if isinstance(refused.why, Disallowed) and tried.action is not None:
        state = found.attempted.trace.steps[-1].state
        lines = guard_lines(loaded.module, loaded.sources, step, state or (), width)
        return said, lines or [refused.why.message]
    return said, [refused.why.message]


def _standing_text(found: Elsewhere, spec: str) -> str | None:
    match found.standing:
        case None:
            return None
        case Standing.UNKNOWN:
            return f"{spec} does not claim {found.name}"
        case _:
            return f"{found.name} {found.standing.value}"
