"""Load a spec for stepping, and follow a trace in it for as long as its steps are possible."""

from __future__ import annotations

import linecache
from collections.abc import Sequence
from dataclasses import replace
from functools import cached_property
from pathlib import Path

from modelcheck.engines.replay import RejectedStep, replay_trace
from modelcheck.explorer.position import Position, SteppedModel, format_call, step_key
from modelcheck.manifests.parameters import RawParameters
from modelcheck.results.state_analysis import EnabledStep
from modelcheck.runner import spec_loading
from modelcheck.semantics.trace import Step, Trace
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import escape_controls


@frozen(slots=True)
class Followed:
    """The end of the longest possible prefix of a trace, and why the other steps were dropped."""

    position: Position
    dropped: int = 0
    reason: str | None = None


def load_stepper(spec: str, parameters: RawParameters = (), model: str | None = None) -> Stepper:
    """Load `path.py` or `path.py::Class`; `parameters` override those of the manifest's `model`.

    Raises: `SpecError` and `ConfigError`.
    """
    prepared, _ = spec_loading.prepare_with_model(spec, parameters, model)
    # A restart with copies would rename the arguments of the steps that have been taken.
    return make_stepper(spec_loading.with_copied_members(prepared))


def make_stepper(spec: spec_loading.PreparedSpec, claim: str | None = None) -> Stepper:
    """Return a stepper with the lemmas that `mc check` checks, and `claim` if that is one."""
    lemmas = spec_loading.relevant_lemmas(spec.loaded.file.get_spec(spec.loaded.module.name))
    return Stepper(spec if lemmas is None else spec.with_lemmas({*lemmas, claim or ""}))


class Stepper(SteppedModel):
    """The positions of a model.  Not thread-safe."""

    def __init__(
        self, spec: spec_loading.PreparedSpec, skipped: frozenset[str] = frozenset()
    ) -> None:
        """Prepare the spec without running it."""
        super().__init__(spec, skipped)
        self.root = Position(self)
        self._last_path: tuple[Position, ...] = ()
        # Guards are explained from `linecache`, which must have the text that was loaded.
        linecache.checkcache()
        for source in spec.loaded.sources:
            linecache.getlines(str(Path(source).resolve()))

    @cached_property
    def start(self) -> Position:
        """The initial state if there is only one, and otherwise the root."""
        steps = self.root.steps
        return self.root.take(steps[0]) if len(steps) == 1 else self.root

    @cached_property
    def false_assumptions(self) -> tuple[str, ...]:
        """The names of the `@assume` methods that the parameters make false."""
        return tuple(
            assumption.name for assumption in self.model.check_assumptions() if not assumption.holds
        )

    def follow(self, keys: Sequence[str]) -> Followed:
        """Take the steps with these keys from the root, until one is impossible.

        Cost: one action is run for each step after the prefix shared with the previous call.
        """
        position, known, reason = self.root, self._last_path, None
        for number, key in enumerate(keys):
            cached = known[number] if number < len(known) else None
            if cached and cached.parent is position and cached.last and cached.last.key == key:
                position = cached
            elif (step := position.find(key)) is not None:
                position = position.take(step)
            else:
                reason = why_impossible(position, key)
                break
        if position not in known:  # After an undo, keep the steps that may be redone.
            self._last_path = position.path
        return Followed(position, len(keys) - position.depth - 1, reason)

    def follow_trace(self, trace: Trace) -> Followed:
        """Take the steps of a trace from the root, until one is impossible.

        A step may lack its state and its choices.  If the spec has changed so that the recorded
        states do not recur, the same actions are still taken.
        """
        try:
            replayed = replay_trace(self.model, trace)
        except SpecError as error:
            self.switch_to_graphs(error)
            replayed = replay_trace(self.model, trace)
        if isinstance(replayed, RejectedStep):
            prefix = replay_trace(self.model, Trace(trace.steps[: replayed.step]))
            known = () if isinstance(prefix, RejectedStep) else prefix.trace.steps
        else:
            known = replayed.trace.steps
        position, reason = self.root, None
        for step in (*known, *trace.steps[len(known) :]):
            if (enabled := _closest_step(position, step)) is None:
                reason = why_impossible(position, step_key(step))
                break
            position = position.take(enabled)
        self._last_path = position.path
        return Followed(position, len(trace.steps) - position.depth - 1, reason)


def _closest_step(position: Position, wanted: Step) -> EnabledStep | None:
    """Return a step with the same arguments and choices, preferably to the same state."""
    candidates = [
        step
        for step in position.steps_of(wanted.action)
        if step.step.arguments == wanted.arguments
        and (not wanted.choices or step.step.choices == wanted.choices)
    ]
    return max(candidates, key=lambda enabled: enabled.step.state == wanted.state, default=None)


def why_impossible(position: Position, key: str) -> str:
    """Return why `position` has no step with this key."""
    shown, action = escape_controls(key), key.partition("(")[0]
    if position.last is None:
        return f"{shown} is not an initial state"
    if position.last.step.error is not None:
        return f"the step before {shown} fails: {position.last.step.error}"
    if action not in position.shared.action_indexes:
        return f"there is no action {escape_controls(action)}"
    if any(key.startswith(_call(step)) for step in position.steps_of(action)):
        return f"{shown} does not match the choices that the action offers"
    disabled = position.why_disabled(
        action, lambda values: key.startswith(format_call(action, values))
    )
    if disabled is None:
        return f"{shown} is not enabled"
    guard = disabled.guard
    why = disabled.note if guard is None else f"{guard.text} at line {guard.line}"
    return f"{shown} is disabled: {why}"


def _call(enabled: EnabledStep) -> str:
    return step_key(replace(enabled.step, choices=()))
