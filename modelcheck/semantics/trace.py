"""States, steps and traces, including steps projected from another spec for replay."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import field
from typing import Final, TypeAlias

from modelcheck.ir.values import Atom, Value, format_value
from modelcheck.semantics.loop_activity import LoopActivity
from modelcheck.source.frozen import frozen

State: TypeAlias = tuple["Value", ...]
"""One value per field, in the module's field order."""

Binding: TypeAlias = tuple[tuple[str, "Value"], ...]
"""A name and value per parameter, in parameter order."""


@frozen(slots=True)
class Step:
    """A step and its post-state.  The first step of a trace is the initial state.

    `action` is `None` for an initial state.  If the step did not complete, `state` is `None` and
    `error` says why.  An out-of-bounds state is kept along with its `error`.  `events` has the
    calls on the spec's histories, or `None` if they were not recorded.  `raised` has the
    exceptions other than `error`, if they were recorded.  `shown` has the text and the value in
    `state` of each expression of `--show`.  `stack` has the calls that have led to `error`.
    """

    action: str | None
    arguments: Binding
    choices: tuple[Value, ...]
    state: State | None
    error: str | None = None
    events: tuple[Event, ...] | None = field(default=None, compare=False, repr=False)
    raised: tuple[Raised, ...] = field(default=(), compare=False, repr=False)
    shown: Binding = field(default=(), compare=False, repr=False)
    stack: CallStack = field(default=(), compare=False, repr=False)
    activity: LoopActivity | None = field(default=None, compare=False, repr=False)
    """What the event loop does, if there is one."""
    tracked: TrackedStates | None = field(default=None, compare=False, repr=False)
    """The states around the step with the identities of their objects, if those were recorded."""


@frozen(slots=True)
class TrackedStates:
    """The states before and after a step, in which each mutable object is `Tracked`.

    `own` lacks the bookkeeping of asyncio, which `whole` has.  The state after a step that raises
    is the one at the exception.  A state lacks the fields that `@init` has not set.
    """

    whole: tuple[State, State]
    own: tuple[State, State]


@frozen(slots=True)
class StackFrame:
    """A line of a running function.  `file` is relative to the folder from which it is imported."""

    function: str
    file: str
    line: int

    def __str__(self) -> str:
        return f"{self.function} ({self.file}:{self.line})"


CallStack: TypeAlias = tuple[StackFrame, ...]
"""The calls in the user's code, outermost first; empty if the spec's method itself has raised."""


@frozen(slots=True)
class Raised:
    """An exception, with the path and line that raise it and those of its `handler`, if any.

    If it is thrown into the instance `victim`, `place` is where that waits.
    """

    exception: str
    place: tuple[str, int]
    handler: tuple[str, int] | None
    victim: str | None = None


NO_INITIAL_STATE: Final = Step(None, (), (), None, "@init gives no initial state")
"""The outcome of an `@init` whose guards are false for every choice.

It violates `evaluation`, and leaves every claim inconclusive and every cover unreached, even with
`--keep-going`. "Every claim holds in 0 states" is true and useless, and is what a typo in a guard
produces.  A variant that is meant not to start must declare `breaks="evaluation"`.

Rejected: `holds` with a note exits with 0, and nobody reads notes in CI.  `inconclusive` alone
suggests searching further.  The front end cannot know which guards are false.  A deadlock needs a
state.
"""


@frozen(slots=True)
class Trace:
    """An initial state and the steps that follow it."""

    steps: tuple[Step, ...]

    @property
    def depth(self) -> int:
        """The number of steps after the initial state."""
        return len(self.steps) - 1

    @property
    def states(self) -> list[State]:
        """The state after each step, except a last one that did not complete."""
        return [step.state for step in self.steps if step.state is not None]

    @property
    def exceeds_bound(self) -> bool:
        """Whether the last step completes, but leaves a field outside its declared type."""
        last = self.steps[-1]
        return last.error is not None and last.state is not None


def binding_values(binding: Iterable[tuple[str, Value]]) -> tuple[Value, ...]:
    """Return the values of a binding, without their names."""
    return tuple(value for _, value in binding)


def format_binding(binding: Iterable[tuple[str, Value]]) -> str:
    """Format a binding as `a = Receiver1, b = Receiver2`."""
    return ", ".join(f"{name} = {format_value(value)}" for name, value in binding)


def state_diff(
    names: Iterable[str], left: State, right: State
) -> tuple[tuple[str, Value, Value], ...]:
    """Return `(name, left value, right value)` for each field in which two states differ.

    Requires: both states have a value for each of `names`.
    """
    rows = zip(names, left, right, strict=True)
    return tuple(row for row in rows if row[1] != row[2])


@frozen(slots=True)
class ProjectedStep:
    """A step of another spec class, to be replayed in this one.

    `fields` is the post-state restricted to the fields that both classes have.  `is_error` means
    that the other class raised.  The first step of a trace is an initial state.
    """

    action: str | None
    arguments: Binding
    choices: tuple[Value, ...]
    fields: Binding
    is_error: bool = False


# --- The interface events that a history records, and the explanation of a violation by them.


@frozen(slots=True)
class Event:
    """A call of the method `name` on the history at the path `history`.

    It is event number `index`, from 0, of step number `step`.  `arguments` follow the process;
    those of a `call` start with the operation's name.  For each guarantee that a response is the
    first to violate, `allowed` has the results that would have kept it, if they can be shown.
    """

    step: int
    index: int
    history: str
    name: str
    process: Value
    arguments: tuple[Value, ...]
    allowed: tuple[tuple[str, tuple[Value, ...]], ...] = ()


@frozen(slots=True)
class GuaranteeViolation:
    """A sentence without a final period, and the events that it mentions."""

    text: str
    events: tuple[Event, ...]


def process_name(process: Value) -> str:
    """Return `Process1` for an element of a sort, and `process 0` for any other value."""
    if process is None:  # the sender of a Byzantine broadcast, outside the group
        return "the sender"
    return process.name if isinstance(process, Atom) else f"process {format_value(process)}"


def instance_text(instance: Value) -> str:
    """Return ` in instance 1` for a Byzantine broadcast, and nothing for the default instance."""
    return "" if instance == 0 else f" in instance {format_value(instance)}"


def format_operation(call: Event) -> str:
    """Return `write(1)` for a `call` event."""
    operation, *arguments = call.arguments
    return f"{operation}({', '.join(map(format_value, arguments))})"


def step_reference(*events: Event) -> str:
    """Return `(step 2)` or `(steps 2 and 3)` for one or two events."""
    first, *others = dict.fromkeys(event.step for event in events)
    return f"(steps {first} and {others[0]})" if others else f"(step {first})"
