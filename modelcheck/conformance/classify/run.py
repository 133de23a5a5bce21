"""The input and the output of the judges: a `Run`, and a `Judgement` on each of its guarantees.

`history.py` builds runs from logs for `mc classify`, and `claims/histories.py` builds them for
`mc conform`.  `broadcast.py` and `consensus.py` judge them.  Both abstractions have *inputs*
(broadcasts, proposals) and *outputs* (deliveries, decisions), so one `Event` class serves both.

A run has one sequence of events per process, and no order between processes, because the clocks
of real machines cannot be trusted to give one.  In this run, `a` broadcasts 1 and delivers it:

    Run({"a": [Event("a", False, 1), Event("a", True, 1)], "b": []})

Its `validity` is `outstanding`, since `b` may yet deliver 1.  With `is_complete` it is `violated`,
and with `crashed=["b"]` it `holds`.  Whoever builds a run must therefore list every process, even
one without events: if `b` were left out, its loss would go unnoticed.

Tests: `tests/differential/conformance/test_log_guarantees.py`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import chain
from typing import Any, Final, Literal, NamedTuple, TypeAlias

from modelcheck.logs.events import Origin
from modelcheck.source.frozen import frozen

SENDER_ORDERS: Final = ("fifo_with_gaps", "fifo_order", "causal_order")
"""The guarantees that compare the order of deliveries with the order of sending."""
TOTAL_ORDERS: Final = ("pairwise_total_order", "total_order", "uniform_total_order", "global_order")
"""The guarantees that compare the orders of several receivers."""
ORDERS: Final = (*SENDER_ORDERS, *TOTAL_ORDERS)
EQUAL_MESSAGES: Final = "equal messages cannot be told apart"
"""The `Judgement.reason` of a guarantee that `identifiers._number_copies` leaves undecided.

`promises._has_output` compares reasons with it, to tell such a log from one without deliveries.
"""

Process: TypeAlias = Hashable
Sequences: TypeAlias = dict[Process, list["Event"]]
Parts: TypeAlias = Mapping[Hashable, Sequences]
"""The events for each value of `--split`.  A log that is not split has the one part `None`."""
Verdict: TypeAlias = Literal["holds", "violated", "outstanding", "vacuous"]
"""See `Judgement`."""
Destinations: TypeAlias = frozenset[Process] | None
"""The processes that must deliver a message; `None` is the whole group."""


@dataclass(slots=True, unsafe_hash=True)
class Event:
    """A broadcast or a proposal; with `is_output`, a delivery or a decision.

    It never changes, but a frozen class would take several times as long to construct.
    `extraction.py` passes the fields by position, so add new ones at the end.
    """

    process: Process
    is_output: bool
    value: Hashable
    """The ID of the message, or the value that is proposed or decided."""
    source: Any = None
    """The path of its file if it has a `line`; for `mc conform`, the index of its step."""
    to: frozenset[Process] | None = None
    """The destinations of a multicast; `None` is the whole group."""
    instance: Hashable = None
    """The instance of consensus."""
    topic: str | None = None
    """The logged topic, for `Run.route`.  Without one, extraction uses the text of `part`."""
    group: str | None = None
    """The consumer group that a delivery names under `--group-key`."""
    part: Hashable = None
    """The value of the key of `--split`.  Each part is judged as a run of its own."""
    line: int | None = None

    @property
    def origin(self) -> Any:  # noqa: ANN401  # the type of `source`
        """Where it is logged.  An `Origin` is built only for the few events that are shown."""
        return self.source if self.line is None else Origin(self.source, self.line)


def inputs_of(events: Iterable[Event]) -> list[Event]:
    return [event for event in events if not event.is_output]


def outputs_of(events: Iterable[Event]) -> list[Event]:
    return [event for event in events if event.is_output]


def values_of(events: Iterable[Event]) -> list[Hashable]:
    return [event.value for event in events]


def all_events(sequences: Mapping[Process, Sequence[Event]]) -> Iterator[Event]:
    """Yield the events of one process after the other."""
    return chain.from_iterable(sequences.values())


class Group(NamedTuple):
    """A consumer group: its members are one receiver for loss and duplication."""

    name: str


@frozen
class Run:
    """The events of each process in its own order.  A process without events still counts.

    The order of the processes selects among witnesses, and never changes a verdict.
    """

    sequences: Mapping[Process, Sequence[Event]]
    """Each event must be in the sequence of its own `Event.process`."""
    crashed: Collection[Process] = ()
    """The processes that fail at some point.  They owe no outputs, but their events still count."""
    senders: Collection[Process] = ()
    """The processes outside the group, which need not deliver or decide unless they ever do."""
    is_complete: bool = False
    """Whether the run has ended, so that a missing event is a violation."""
    process_text: Callable[[Any], str] = str
    value_text: Callable[[Any], str] = repr
    """With `process_text`, it formats the sentences of witnesses."""
    groups: Mapping[Process, Group] = field(default_factory=dict[Process, Group])
    """The consumer group of each process that has one."""
    route: Callable[[Destinations, str | None], Destinations] = lambda to, _: to
    """Gives the processes that must deliver a message, from its `Event.to` and `Event.topic`.

    `consumers.with_consumers` supplies one that expands groups and applies `--subscribe`.
    """
    accepted: Collection[Hashable] | None = None
    """The messages that are owed even if their sender crashed.

    `at_least_once` is judged only if this is not `None`.  See `partitions.accepted_messages`.
    """
    skips_sender: bool = False
    """Whether a process that delivers none of its own messages is not their destination."""


class Witness(NamedTuple):
    """A sentence that says what is wrong or missing, and the few events that show it."""

    explanation: str
    events: tuple[Event, ...]


class Judgement(NamedTuple):
    """The verdict on one guarantee.

    - `holds`: the run kept it.  With a `reason`, it holds *trivially*: nothing could break it.
    - `violated`: the run broke it, as the `witnesses` show.
    - `outstanding`: only further events could satisfy it, and the run is not complete.
    - `vacuous`: the log cannot decide it, for the given `reason`.

    A judgement is always true as a Boolean.  The judges rely on that in `violation or otherwise`.
    """

    verdict: Verdict
    witnesses: tuple[Witness, ...] = ()
    missing: int = 0
    """How many messages or decisions lack an event.  Only the first few have `witnesses`."""
    reason: str | None = None
    excused: int = 0
    """How many undelivered messages `at_least_once` excuses because their sender crashed."""
