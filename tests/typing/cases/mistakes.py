"""Typical mistakes. Both type checkers reject exactly the lines with an `error` comment."""

from __future__ import annotations

from enum import Enum
from typing import Annotated, NamedTuple

from annotated_types import Interval, MaxLen

from modelcheck.components import PerfectLinks
from modelcheck.guarantees import BroadcastHistory, CallHistory, ConsensusHistory
from modelcheck.lang import (
    Formula,
    Map,
    Ordered,
    Spec,
    Symmetric,
    action,
    all_of,
    always,
    eventually,
    fair,
    happened,
    implies,
    init,
    invariant,
    leads_to,
    oneof,
    possible,
    refines,
    require,
    subsets,
    temporal,
    variant,
)


class Process(Symmetric, size=2):
    """A process."""


class Message(Symmetric, size=2):
    """A message."""


class Rank(Ordered, size=2):
    """An ordered sort."""


class Mode(Enum):
    """What a process does."""

    IDLE = 0
    BUSY = 1


class Copy(NamedTuple):
    """A message in transit."""

    message: Message
    target: Process


class Mistaken(Spec):
    """A spec with many type errors."""

    sent: set[Message]
    crashed: set[Process]
    network: set[Copy]
    mode: dict[Process, Mode]
    count: dict[Message, Annotated[int, Interval(ge=0, le=2)]]
    log: dict[Process, Annotated[list[Message], MaxLen(2)]]
    leader: Process | None
    view: frozenset[Process]
    table: Map[Process, bool]

    @init
    def a_field_gets_a_value_of_another_type(self) -> None:
        self.sent = {1, 2}  # error: mypy arg-type, pyright reportAttributeAccessIssue
        self.mode = {m: Mode.IDLE for m in Message}  # error: mypy misc, pyright reportAttributeAccessIssue
        self.leader = Mode.IDLE  # error: mypy assignment, pyright reportAttributeAccessIssue
        self.log = {p: 0 for p in Process}  # error: mypy misc, pyright reportAttributeAccessIssue

    @action
    def a_message_is_used_as_a_process(self, m: Message, p: Process) -> None:
        self.crashed.add(m)  # error: mypy arg-type, pyright reportArgumentType
        self.network.add(Copy(p, m))  # error: mypy arg-type, pyright reportArgumentType
        self.log[p].append(p)  # error: mypy arg-type, pyright reportArgumentType
        require(m in self.crashed)  # error: mypy comparison-overlap, pyright reportUnnecessaryContains
        require(m != p)  # error: mypy comparison-overlap, pyright reportUnnecessaryComparison
        self.leader = oneof(Message)  # error: mypy assignment, pyright reportAttributeAccessIssue

    @action
    def a_dict_is_indexed_by_the_wrong_sort(self, m: Message, p: Process) -> None:
        self.mode[m] = Mode.BUSY  # error: mypy index, pyright reportArgumentType
        self.count[p] += 1  # error: mypy index, pyright reportArgumentType
        del self.log[m]  # error: mypy arg-type, pyright reportArgumentType

    # mypy treats a `require` with an ill-typed argument as never returning and skips the code after
    # it, so such lines come last.
    @action
    def interchangeable_elements_are_compared(self, p: Process, q: Process) -> None:
        self.leader = min(Process)  # error: mypy type-var, pyright reportArgumentType
        self.leader = sorted(self.crashed)[0]  # error: mypy type-var, pyright reportArgumentType
        require(p < q)  # error: mypy operator, pyright reportOperatorIssue

    @action
    def elements_of_two_sorts_are_compared(self, p: Process, r: Rank) -> None:
        self.crashed.add(p)
        require(r <= p)  # error: mypy operator, pyright reportOperatorIssue

    @action
    def a_name_is_misspelt(self, p: Process) -> None:
        self.crashd.add(p)  # error: mypy attr-defined, pyright reportAttributeAccessIssue
        self.mode[p] = Mode.BUZY  # error: mypy attr-defined, pyright reportAttributeAccessIssue
        require(any(copy.sender == p for copy in self.network))  # error: mypy attr-defined, pyright reportAttributeAccessIssue

    @action
    def a_helper_gets_other_arguments(self, m: Message, p: Process) -> None:
        self.send(p, m)  # error: mypy arg-type, pyright reportArgumentType
        self.send(m)  # error: mypy call-arg, pyright reportCallIssue
        self.network.add(Copy(m))  # error: mypy call-arg, pyright reportCallIssue

    @action
    def a_guard_is_not_a_bool(self, m: Message) -> None:
        require(self.sent)  # error: mypy call-overload, pyright reportArgumentType
        require(self.count[m])  # error: mypy call-overload, pyright reportArgumentType

    @action
    def an_optional_is_not_narrowed(self) -> None:
        self.crashed.add(self.leader)  # error: mypy arg-type, pyright reportArgumentType

    @action
    def a_frozen_value_is_mutated(self, p: Process) -> None:
        self.view.add(p)  # error: mypy attr-defined, pyright reportAttributeAccessIssue
        self.table[p] = True  # error: mypy index, pyright reportIndexIssue

    @action
    def a_subset_is_taken_for_an_element(self) -> None:
        self.crashed.add(oneof(subsets(self.crashed)))  # error: mypy arg-type, pyright reportArgumentType

    @action
    def a_case_is_forgotten(self, p: Process) -> None:
        match self.mode[p]:  # error: mypy exhaustive-match, pyright reportMatchNotExhaustive
            case Mode.IDLE:
                self.crashed.add(p)

    @action(fair="week")  # error: mypy call-overload, pyright reportArgumentType
    def fairness_is_misspelt(self) -> None:
        self.sent = set()

    @action  # error: mypy type-var, pyright reportArgumentType
    def an_action_returns_a_value(self) -> bool:
        return True

    @invariant  # error: mypy type-var, pyright reportArgumentType
    def a_claim_is_not_a_bool(self) -> int:
        return len(self.sent)

    @invariant
    def a_claim_returns_a_set(self) -> bool:
        return self.sent  # error: mypy return-value, pyright reportReturnType

    def send(self, m: Message, p: Process) -> None:
        self.network.add(Copy(m, p))


@variant(breaks=3)  # error: mypy arg-type, pyright reportArgumentType
class BadVariant(Mistaken):
    """A variant whose `breaks` is not a claim name."""


class OtherParameters(Mistaken):
    """An action is overridden with other parameters."""

    @action
    def a_guard_is_not_a_bool(self, m: Process) -> None:  # error: mypy override, pyright reportIncompatibleMethodOverride
        self.crashed.add(m)


class Lit(Spec):
    """A spec that others refine."""

    lamp: bool


class Refining(Spec):
    """Mappings with typical mistakes."""

    lamps: set[Mode]

    @refines(Lit)
    def to_nothing(self, abstract: Lit) -> None:
        abstract.lamps = True  # error: mypy attr-defined, pyright reportAttributeAccessIssue
        abstract.lamp = self.lamps  # error: mypy assignment, pyright reportAttributeAccessIssue

    @refines(Lit)  # error: mypy arg-type, pyright reportArgumentType
    def of_another(self, abstract: Mistaken) -> None:
        abstract.sent = set()

    @refines(Mode)  # error: mypy type-var, pyright reportArgumentType
    def of_no_spec(self, abstract: Mode) -> None:
        """An enum is not a spec."""


class BadHistories(Spec):
    """Histories with a misspelt promise, or an event of the wrong type."""

    sent: BroadcastHistory[Process, Message]
    decided: ConsensusHistory[Process, int]

    @init
    def start(self) -> None:
        self.sent = BroadcastHistory(Process, promises=("agreement", "causal"))  # error: mypy arg-type, pyright reportArgumentType
        self.decided = ConsensusHistory(Process, promises=["fifo_order"])  # error: mypy list-item, pyright reportArgumentType
        self.inferred = BroadcastHistory[int, str](range(3), {"validity"}, lambda p: p > 0)
        self.single = ConsensusHistory[int, int](range(3), promises=("validity",))

    @action
    def receive(self, p: Process, m: Message) -> None:
        self.sent.deliver(p, m)
        self.decided.decide(p, m)  # error: mypy arg-type, pyright reportArgumentType


class Cell:
    """A sequential class."""

    value: int = 0

    def write(self, value: int) -> None:
        self.value = value


class BadCalls(Spec):
    """A history with a misspelt promise, or a call that does not fit its class."""

    history: CallHistory[Process, Cell]

    @init
    def start(self) -> None:
        self.history = CallHistory(Process, Cell, promises=("linearisable",))  # error: mypy arg-type, pyright reportArgumentType

    @action
    def write(self, p: Process) -> None:
        self.history.call(p, Cell.write, 1)
        self.history.call(p, Cell.write, value=1)
        self.history.call(p, Cell.write, "one")  # error: mypy arg-type, pyright reportArgumentType
        self.history.call(p, Cell.write)  # error: mypy call-arg, pyright reportCallIssue
        self.history.call(p, BadCalls.start)  # error: mypy arg-type, pyright reportArgumentType
        self.history.respond(p)


class BadCallbacks(Spec):
    """Components with a missing or ill-typed callback."""

    first: PerfectLinks[Process, Message]
    second: PerfectLinks[Process, Message]
    third: PerfectLinks[Process, Message]

    @init
    def start(self) -> None:
        self.first = PerfectLinks(Process)  # error: mypy call-arg, pyright reportCallIssue
        self.second = PerfectLinks(Process, deliver=self.got_other)  # error: mypy arg-type, pyright reportArgumentType
        self.third = PerfectLinks(Process, deliver=self.gott)  # error: mypy attr-defined, pyright reportAttributeAccessIssue

    def got(self, p: Process, q: Process, m: Message) -> None:
        self.first.send(p, q, m)

    def got_other(self, p: Process, m: Message) -> None:
        self.first.send(p, m, m)  # error: mypy arg-type, pyright reportArgumentType
        self.first.post(p, p, m)  # error: mypy attr-defined, pyright reportAttributeAccessIssue


class BadTemporal(Spec):
    """Temporal properties with typical mistakes."""

    sent: set[Message]
    waiting: set[Process]

    @action
    def send(self, m: Message, p: Process) -> None:
        self.sent.add(m)
        self.waiting.add(p)

    @action
    def rest(self) -> None:
        self.waiting = set()

    def is_quiet(self) -> bool:
        return len(self.waiting) == 0

    def waits(self, p: Process) -> bool:
        return p in self.waiting

    @temporal
    def an_action_gets_wrong_arguments(self, m: Message, p: Process) -> Formula:
        return all_of(
            eventually(lambda: happened(self.send, m, p) or possible(self.send, m)),
            eventually(lambda: happened(self.send, p)),  # error: mypy arg-type, pyright reportArgumentType
            eventually(lambda: happened(self.send, m, m)),  # error: mypy arg-type, pyright reportArgumentType
            eventually(lambda: happened(self.rest, p)),  # error: mypy arg-type, pyright reportArgumentType
            eventually(lambda: possible(self.send, p)),  # error: mypy arg-type, pyright reportArgumentType
            eventually(lambda: possible()),  # error: mypy call-overload, pyright reportCallIssue
            eventually(lambda: happened(self.rest())),  # error: mypy call-overload, pyright reportArgumentType
            eventually(lambda: happened(self.is_quiet)),  # error: mypy arg-type, pyright reportArgumentType
        )

    @temporal
    def a_predicate_is_called(self) -> Formula:
        return always(self.is_quiet())  # error: mypy arg-type, pyright reportArgumentType

    @temporal
    def a_predicate_has_a_parameter(self) -> Formula:
        return always(self.waits)  # error: mypy arg-type, pyright reportArgumentType

    @temporal
    def an_action_is_used_as_a_predicate(self) -> Formula:
        return always(self.rest)  # error: mypy arg-type, pyright reportArgumentType

    @temporal
    def a_predicate_is_not_a_bool(self) -> Formula:
        return always(lambda: self.waiting)  # error: mypy arg-type, pyright reportArgumentType

    @temporal
    def a_predicate_is_returned_as_a_formula(self) -> Formula:
        return self.is_quiet  # error: mypy return-value, pyright reportReturnType

    @temporal
    def a_bool_is_returned_as_a_formula(self) -> Formula:
        return self.is_quiet()  # error: mypy return-value, pyright reportReturnType

    @temporal
    def an_operand_is_missing(self) -> Formula:
        return implies(self.is_quiet)  # error: mypy call-arg, pyright reportCallIssue

    @temporal
    def a_formula_is_negated_with_not(self) -> Formula:
        return leads_to(self.is_quiet, not always(self.is_quiet))  # error: mypy arg-type, pyright reportArgumentType

    @temporal
    def a_generator_is_not_unpacked(self, p: Process) -> Formula:
        return all_of(self.frees(q) for q in Process)  # error: mypy arg-type, pyright reportArgumentType

    @temporal  # error: mypy type-var, pyright reportArgumentType
    def a_temporal_property_returns_a_bool(self) -> bool:
        return self.is_quiet()

    @invariant  # error: mypy type-var, pyright reportArgumentType
    def an_invariant_returns_a_formula(self) -> Formula:
        return always(self.is_quiet)

    @fair("week")  # error: mypy arg-type, pyright reportArgumentType
    def fairness_is_misspelt(self) -> bool:
        return happened(self.rest)

    @fair("weak")  # error: mypy type-var, pyright reportArgumentType
    def a_fairness_constraint_returns_a_formula(self) -> Formula:
        return always(self.is_quiet)

    @refines(Lit, fair="weak")  # error: mypy arg-type, pyright reportArgumentType
    def a_fair_flag_is_not_a_bool(self, abstract: Lit) -> None:
        abstract.lamp = self.is_quiet()

    def frees(self, p: Process) -> Formula:
        return eventually(lambda: p not in self.waiting)
