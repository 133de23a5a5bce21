"""The interface events that a history records, and the explanation of a violation by them."""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.ir.values import Atom, Value, format_value


@dataclass(frozen=True, slots=True)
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


@dataclass(frozen=True, slots=True)
class GuaranteeViolation:
    """A sentence without a final period, and the events that it mentions."""

    text: str
    events: tuple[Event, ...]


def process_name(process: Value) -> str:
    """Return `Process1` for an element of a sort, and `process 0` for any other value."""
    return process.name if isinstance(process, Atom) else f"process {format_value(process)}"


def format_operation(call: Event) -> str:
    """Return `write(1)` for a `call` event."""
    operation, *arguments = call.arguments
    return f"{operation}({', '.join(map(format_value, arguments))})"


def step_reference(*events: Event) -> str:
    """Return `(step 2)` or `(steps 2 and 3)` for one or two events."""
    first, *others = dict.fromkeys(each.step for each in events)
    return f"(steps {first} and {others[0]})" if others else f"(step {first})"
