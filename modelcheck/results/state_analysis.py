"""What is known about one state: its steps, its claims' values, and why a step is impossible."""

from __future__ import annotations

from dataclasses import field
from enum import Enum
from typing import TYPE_CHECKING

from modelcheck.ir.claims import ClaimKind
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.ir.processes import Instance
    from modelcheck.semantics.trace import Binding, Step


@frozen(slots=True)
class Clause:
    """A subexpression that makes a guard false, with the values of its operands.

    `limits` has the global names on the side of a comparison that is too small.
    """

    text: str
    is_true: bool
    values: str
    limits: tuple[str, ...] = ()
    is_witness: bool = field(default=False, compare=False)
    """Whether it is a quantifier or a loop, and `values` names the element that decides it."""


@frozen(slots=True)
class FalseGuard:
    """The call of `require`, or of `oneof` without options, that disables a step."""

    path: str
    line: int
    text: str
    clauses: tuple[Clause, ...]
    is_bundled: bool = False
    """Whether it is inlined from a bundled component, so that `line` does not have its text."""


@frozen(slots=True)
class Holder:
    """An instance, or the call of an action, that took a lock or a permit in `step`."""

    name: str
    step: int
    has_ended: bool = False


@frozen(slots=True)
class Awaited:
    """The object that blocks a process, such as `files["index"]`, with its holders or a remark."""

    name: str
    remark: str = ""
    holders: tuple[Holder, ...] = ()


@frozen(slots=True)
class DisabledAction:
    """An action of which a process has no step, with the arguments that pass the most guards.

    `arguments` has names and formatted values; a parameter with no value to try shows its name.
    `note` says what the guard does not, and is never empty without a guard.  If the action is
    the step of a `@process`, `instance` is the one that cannot take it, at its current place.
    If the guard is in a generator of another object, such as a lock, that is `awaited`.
    """

    action: str
    process: str | None
    arguments: tuple[tuple[str, str], ...]
    guard: FalseGuard | None
    note: str = ""
    instance: Instance | None = None
    awaited: Awaited | None = None

    @property
    def call(self) -> str:
        """The action with its arguments, such as `send(Node1, 2)`, or `handler at poll`."""
        if self.instance is not None:
            return str(self.instance)
        return f"{self.action}({', '.join(text for _, text in self.arguments)})"


@frozen(slots=True)
class EnabledStep:
    """A step that can be taken, with its outcome.

    `key` identifies it among the steps of its state, also after the spec is edited: `send(Node1)`,
    with choices `send(Node1)[YES]`, and `init` or `init[2]` for an initial state.
    """

    key: str
    step: Step
    process: str | None
    is_fault: bool = False
    is_stuttering: bool = False


@frozen(slots=True)
class ClaimValue:
    """The value of a claim, cover or constraint in a state, or on the step into it.

    `value` is `None` if it raises `error`, or is over steps and the state is initial.  `binding`
    is the first for which a claim is false, a cover is true, or either raises.
    """

    name: str
    kind: ClaimKind
    value: bool | None
    binding: Binding = ()
    error: str | None = None

    @property
    def is_violated(self) -> bool:
        """Whether it is a claim, and false."""
        return self.value is False and self.kind.has_counterexamples

    @property
    def is_reached(self) -> bool:
        """Whether it is a cover, and true."""
        return self.value is True and self.kind is ClaimKind.COVER


class TraceStatus(Enum):
    """Whether a trace can go on, and if not, why."""

    START = "start"
    """No initial state has been chosen."""
    RUNNING = "running"
    FINAL = "final"
    """No step is enabled, and a `@final` predicate is true."""
    DEADLOCK = "deadlock"
    ERROR = "error"
    """The last step raised or left a bound, or no step is enabled and a `@final` method raises."""


class Cause(Enum):
    """Why an event is blocked, from the strongest evidence of a fault to the weakest."""

    VALUE = "value"
    """The step is enabled, but a logged value or result differs."""
    ERROR = "error"
    """The step raises an exception."""
    BOUND = "bound"
    """The step leaves a bound of the spec."""
    GUARD = "guard"
    """The step is disabled."""
    UNREACHED = "unreached"
    """The step is possible here, but the search did not get past it."""
