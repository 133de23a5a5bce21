"""The immutable states and the steps of a model from `load()`."""

from __future__ import annotations

import os
from collections.abc import Generator, Iterable, Sequence
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from random import Random
from textwrap import fill
from typing import Any, Final, NoReturn

from modelcheck.api import result_conversion as convert
from modelcheck.api.errors import has_type, validate_argument, validate_count
from modelcheck.api.result import ClaimMap, Run, Value, notebook_frame
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.explorer.position import INIT_KEY, Position
from modelcheck.explorer.stepper import why_impossible
from modelcheck.explorer.trace_files import save_trace
from modelcheck.ir.values import Atom, format_value
from modelcheck.ir.values import Value as IRValue
from modelcheck.lang import Map
from modelcheck.report.explanations.disabled_actions import disabled_action_lines, reasons
from modelcheck.report.traces.record_display import record_display
from modelcheck.results import state_analysis
from modelcheck.results.state_analysis import TraceStatus
from modelcheck.runner.exit_status import exit_code_for_error
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.quoting import did_you_mean

_WIDTH: Final = 80

_MAX_LISTED: Final = 8


class StepError(ValueError):
    """A step is unknown, ambiguous or disabled, or it raises or leaves a bound.

    `state` is the state before the step, or `None` before the initial state. Here the correct spec
    replays `run`, the counterexample of a variant:

    ```pycon
    >>> from modelcheck import StepError
    >>> state = load("specs/outbox.py").replay(run)
    >>> state.charged["Order1"], state.violated_claims
    (1, ())
    >>> try:
    ...     state.take("forward", "Order2")
    ... except StepError as error:
    ...     print(error)
    disabled: forward(Order2)  specs/outbox.py:64
      require(o in self.outbox)
      o in self.outbox is false: Order2 in {}
    ```
    """

    def __init__(self, message: str, state: State | None = None) -> None:
        """Store the last state that was reached."""
        super().__init__(message)
        self.state = state


@dataclass(frozen=True)
class EnabledStep:
    """A step that a state can take, with `action`, `arguments` and `choices` as in a `Step`."""

    action: str
    arguments: Map[str, Value]
    choices: tuple[Value, ...]
    process: str | None
    """The process that takes it, if that is known."""
    is_fault: bool
    """Whether its action has `fault=True`."""
    error: str | None
    """The error, if the step raises or leaves a bound."""
    _key: str

    def __str__(self) -> str:
        """Return the call, and then the choices in brackets: `send(Node1)[YES]`."""
        return self._key

    def __repr__(self) -> str:
        """Show the call."""
        return f"<{self._key}>"


@dataclass(frozen=True)
class DisabledAction:
    """An `action` that a `process` cannot take, with the `path` and `line` of its false guard."""

    action: str
    process: str | None
    path: str | None
    line: int | None
    reasons: tuple[str, ...]
    """The guard and its values, for the arguments that pass the most guards, of at most 512."""
    _text: str = field(compare=False)

    def __repr__(self) -> str:
        """Show the call, the guard and its values."""
        return self._text


class State:
    """An immutable state, with the trace that led to it.

    `take` returns a new state, so you can branch from any of them. States with equal fields are
    equal and have the same hash, whatever their traces. A notebook displays a state as the diagram
    of its trace.

    Read a field as `state.orders`, or one of a component as `state.links.sent`. Values are
    converted as in a `Step`. `state["links.sent"]` also works, even for a field that is named like
    a member.

    Whatever runs the spec raises `CheckError` if the spec turns out to be invalid, as for
    nondeterminism outside `oneof`.
    """

    __slots__ = ("_position",)
    _position: Position

    def __init__(self, position: Position) -> None:
        """Wrap a position that has a valid state; `load` is the public way to get one."""
        object.__setattr__(self, "_position", position)

    # Fields

    def __getitem__(self, name: str) -> Any:  # noqa: ANN401  # the spec declares the type
        """Return the value of a field."""
        return convert.to_public_value(self._fields()[name])

    def __getattr__(self, name: str) -> Any:  # noqa: ANN401  # as above
        """Return the value of a field, or the fields of a component."""
        if name == "_position":
            raise AttributeError(name)
        return _read_attribute(self._fields(), "", name)

    def __setattr__(self, name: str, _value: object) -> NoReturn:
        """Refuse, since a state is immutable."""
        message = f"cannot set `{name}`: a state is immutable, and `take` returns a new one"
        raise AttributeError(message)

    def __dir__(self) -> Iterable[str]:
        """Include the fields, for completion."""
        return [*super().__dir__(), *{name.partition(".")[0] for name in self._fields()}]

    def to_dict(self) -> dict[str, Value]:
        """Return all fields by name."""
        return dict(convert.to_public_binding(tuple(self._fields().items())))

    def _fields(self) -> dict[str, IRValue]:
        names = self._position.shared.module.field_names()
        return dict(zip(names, self._position.state or (), strict=True))

    def __eq__(self, other: object) -> bool:
        """Compare the fields, not the traces."""
        return self._fields() == other._fields() if isinstance(other, State) else NotImplemented

    def __hash__(self) -> int:
        """Hash the fields."""
        return hash(frozenset(self._fields().items()))

    def __copy__(self) -> State:
        """Return this state, since it is immutable."""
        return self

    def __deepcopy__(self, _memo: object) -> State:
        """Return this state, since it is immutable."""
        return self

    def __reduce__(self) -> NoReturn:
        """Refuse, since a state refers to its loaded spec."""
        message = "a state cannot be pickled: use `to_run()` or `save_trace()`"
        raise TypeError(message)

    # Steps

    @property
    def enabled_steps(self) -> tuple[EnabledStep, ...]:
        """The steps that can be taken, ordered by action, arguments and choices."""
        with public_errors():
            return tuple(map(_public_step, self._position.steps))

    @property
    def disabled_actions(self) -> tuple[DisabledAction, ...]:
        """Each action of which some process has no step, with the guard that is false."""
        with public_errors():
            return tuple(map(_public_disabled, self._position.disabled))

    def take(
        self, step: EnabledStep | str, *arguments: object, choices: Sequence[object] | None = None
    ) -> State:
        """Return the state after a step.

        `step` is one of `enabled_steps`, its text, such as `"save(Order1)"`, or an action's name. A
        name is followed by as many leading arguments and `choices` as identify one step. Each is a
        converted value, its text, or an object of the spec.

        Raises: `StepError` unless exactly one step matches, and completes.
        """
        __tracebackhide__ = True  # pytest and notebooks show only the message.
        is_valid = has_type(step, EnabledStep, str)
        validate_argument("step", step, is_valid, "an enabled step or the name of an action")
        is_valid = choices is None or has_type(choices, list, tuple)
        validate_argument("choices", choices, is_valid, "a list with a value for each `oneof`")
        position, text = self._position, str(step)
        with public_errors():
            if "(" not in text:
                return take_step(position, select_step(position, text, arguments, choices))
            is_alone = not arguments and choices is None
            validate_argument("step", step, is_alone, "a name, if arguments or choices follow")
            return take_step(position, position.find(text) or why_impossible(position, text))

    def take_random(self, count: int = 1, *, seed: int | None = None) -> State:
        """Return the state after `count` random steps; the same seed gives the same steps.

        The walk ends early where no step is enabled, and after a step that violates a claim.
        Raises: `StepError` if a step fails.
        """
        __tracebackhide__ = True
        validate_count("count", count, 0)
        state, rng = self, Random(seed)  # noqa: S311  # not for cryptography
        with public_errors():
            for _ in range(count):
                if (step := state._position.random_step(rng)) is None:
                    break
                state = take_step(state._position, step)
                if state.violated_claims:
                    break
        return state

    def undo(self, count: int = 1) -> State:
        """Return the state `count` steps earlier.  Raises: `ValueError` if there are fewer."""
        path = self._position.path
        is_valid = has_type(count, int) and 0 <= count < len(path)
        validate_argument("count", count, is_valid, f"from 0 to {len(path) - 1}, the steps taken")
        return State(path[-1 - count])

    # Claims

    @property
    def claim_values(self) -> Map[str, bool | None]:
        """The value of each safety claim, cover and constraint, here or on the last step.

        It is `None` if the claim raises, or is about steps and none has been taken.
        """
        values = ((claim.name, claim.value) for claim in self._claims())
        return ClaimMap(values, self._position.shared.module.claim_names())

    @property
    def claim_errors(self) -> Map[str, str]:
        """The exception of each claim that raises here."""
        errors = ((claim.name, claim.error) for claim in self._claims() if claim.error is not None)
        return ClaimMap(errors, self._position.shared.module.claim_names())

    @property
    def violated_claims(self) -> tuple[str, ...]:
        """The names of the safety claims that are false here, or on the last step."""
        return tuple(claim.name for claim in self._claims() if claim.is_violated)

    @property
    def reached_covers(self) -> tuple[str, ...]:
        """The names of the covers that are true here, or on the last step."""
        return tuple(claim.name for claim in self._claims() if claim.is_reached)

    def _claims(self) -> tuple[state_analysis.ClaimValue, ...]:
        with public_errors():
            return self._position.claims

    @property
    def is_final(self) -> bool:
        """Whether no step is enabled, and a `@final` method allows that."""
        with public_errors():
            return self._position.status is TraceStatus.FINAL

    @property
    def is_deadlock(self) -> bool:
        """Whether no step is enabled, and no `@final` method allows that."""
        with public_errors():
            return self._position.status in {TraceStatus.DEADLOCK, TraceStatus.ERROR}

    # The trace

    def to_run(self) -> Run:
        """Return the trace that led here as a `Run`, without the loop of a replayed lasso."""
        with public_errors():
            return convert.to_run(self._position.trace_with_events, [*self._fields()])

    def save_trace(self, path: str | os.PathLike[str]) -> None:
        """Write the trace that led here, for `mc replay`, `mc explore` and `Model.replay`."""
        with public_errors():
            Path(path).write_text(save_trace(self._position), encoding="utf-8")

    def __repr__(self) -> str:
        """Show the last step, the violated claims and one field a line."""
        lines = [f"<{self._heading()}"]
        for name, value in self._fields().items():
            text = f"  {name} = {format_value(value)}"
            lines.append(fill(text, _WIDTH, subsequent_indent=" " * 6, break_long_words=False))
        return "\n".join(lines) + ">"

    def _heading(self) -> str:
        position = self._position
        where = f"step {position.depth}, {position.keys[-1]}" if position.depth else "initial state"
        violated = ""
        with suppress(SpecError):  # The attributes that run the claims report it.
            violated = ", ".join(claim.name for claim in position.claims if claim.is_violated)
        return f"{position.shared.module.name}: {where}{violated and f', violates {violated}'}"

    def _repr_html_(self) -> str:
        """Return the diagram of the trace in an iframe, for notebooks."""
        from modelcheck.explorer.render import trace_document  # slow to load

        with public_errors():
            heading = self._heading()
            document = trace_document(self._position, heading)
        return notebook_frame(document, heading, self._position.depth)


class _ComponentFields:
    """The fields of a state whose names start with `prefix`."""

    __slots__ = ("_fields", "_prefix")

    def __init__(self, fields: dict[str, IRValue], prefix: str) -> None:
        self._fields, self._prefix = fields, prefix

    def __getattr__(self, name: str) -> Any:  # noqa: ANN401  # the spec declares the type
        if name in self.__slots__:
            raise AttributeError(name)
        return _read_attribute(self._fields, self._prefix, name)

    def __dir__(self) -> Iterable[str]:
        return {name.partition(".")[0] for name in self._fields}

    def __repr__(self) -> str:
        fields = (f"{name}={format_value(value)}" for name, value in self._fields.items())
        return f"<{self._prefix.removesuffix('.')}: {', '.join(fields)}>"


def _read_attribute(fields: dict[str, IRValue], prefix: str, name: str) -> object:
    if name in fields:
        return convert.to_public_value(fields[name])
    start = f"{name}."
    if inner := {key.removeprefix(start): v for key, v in fields.items() if key.startswith(start)}:
        return _ComponentFields(inner, prefix + start)
    message = f"the state has no field `{prefix}{name}`; it has {', '.join(fields)}"
    raise AttributeError(message)


@contextmanager
def public_errors() -> Generator[None]:
    """Raise the diagnostics of the enclosed code as a `CheckError`."""
    __tracebackhide__ = True
    try:
        yield
    except (SpecError, ConfigError) as error:
        raise convert.to_check_error(error.diagnostics, exit_code_for_error(error)) from None


def _public_step(enabled: state_analysis.EnabledStep) -> EnabledStep:
    step = enabled.step
    return EnabledStep(
        step.action or INIT_KEY,
        convert.to_public_binding(step.arguments),
        tuple(map(convert.to_public_value, step.choices)),
        enabled.process,
        enabled.is_fault,
        step.error,
        enabled.key,
    )


def _public_disabled(disabled: state_analysis.DisabledAction) -> DisabledAction:
    guard, text = disabled.guard, "\n".join(disabled_action_lines([disabled], _WIDTH))
    path, line = (None, None) if guard is None else (guard.path, guard.line)
    return DisabledAction(
        disabled.action, disabled.process, path, line, (*reasons(disabled),), text
    )


def take_step(position: Position, step: state_analysis.EnabledStep | str) -> State:
    """Return the state after a step.  Raises: `StepError` if it fails, or is a message."""
    __tracebackhide__ = True
    if not isinstance(step, str) and step.step.error is None:
        return State(position.take(step))
    message = step if isinstance(step, str) else f"{step.key} fails: {step.step.error}"
    raise StepError(message, None if position.parent is None else State(position))


def select_step(
    position: Position,
    action: str | None,
    arguments: Sequence[object],
    choices: Sequence[object] | None,
) -> state_analysis.EnabledStep | str:
    """Return the one step whose arguments and choices start with these, or why there is none."""
    names = [*position.shared.action_indexes]
    if action is not None and action not in names:
        hint = did_you_mean(action, names) or f"there are {', '.join(names)}"
        return f"there is no action `{action}`; {hint}"
    steps = position.steps_of(action)
    display = record_display(position.shared.module, (enabled.step for enabled in steps))
    # A text may be copied from a report, also of a release that showed every nested record.
    verbose = replace(display, omits_record_defaults=False)
    for spelling in (display.applied(), verbose.applied(), nullcontext()):
        with spelling:
            called = [s for s in steps if _start_with([v for _, v in s.step.arguments], arguments)]
            chosen = [step for step in called if _start_with(step.step.choices, choices or ())]
        if chosen:
            break
    if len(chosen) == 1:
        return chosen[0]
    call = INIT_KEY if action is None else f"{action}({', '.join(map(str, arguments))})"
    if chosen:
        return f"{len(chosen):,} steps match {call}; add arguments or `choices`:{_listed(chosen)}"
    if called:
        return (
            f"{call} does not offer the choices {[*(choices or ())]}; there are:{_listed(called)}"
        )
    disabled = position.why_disabled(action or "", lambda values: _start_with(values, arguments))
    if disabled is not None:
        return "disabled: " + "\n".join(disabled_action_lines([disabled], _WIDTH))
    if steps:
        return f"{call} is not enabled; there are:{_listed(steps)}"
    blocked = (entry for entry in position.disabled if entry.action == action)
    return "\n".join(
        [f"no step of `{action}` is enabled:", *disabled_action_lines(blocked, _WIDTH)]
    )


def _start_with(values: Sequence[IRValue], given: Sequence[object]) -> bool:
    return len(given) <= len(values) and all(map(_denotes, given, values))


def _denotes(given: object, value: IRValue) -> bool:
    """Return whether `given` is the value's public form, its text, or an object of the spec."""
    public = convert.to_public_value(value)
    # As Python values, `True` and `1` are equal, but they must select different steps.
    if isinstance(given, bool) != isinstance(public, bool) and isinstance(given, int):
        return False
    if given == public or (isinstance(given, str) and given == format_value(value)):
        return True
    try:
        return convert.to_public_value(to_value(given)) == public
    except TypeError:  # A trace has a value such as a float by its text.
        return isinstance(value, Atom) and repr(given) == value.name


def _listed(steps: Sequence[state_analysis.EnabledStep]) -> str:
    more = [f"and {len(steps) - _MAX_LISTED:,} more"] if len(steps) > _MAX_LISTED else []
    return "".join(f"\n  {line}" for line in (*(step.key for step in steps[:_MAX_LISTED]), *more))
