"""The view model of the HTML report: lanes, messages, executed lines and claim timelines."""

from __future__ import annotations

from pathlib import Path
from threading import Event

import pytest

from modelcheck.commands.check.command import check
from modelcheck.report.diagrams.lanes import Lane
from modelcheck.report.diagrams.messages import Message
from modelcheck.report.html.sequence_diagram import drop_idle_lanes
from modelcheck.report.html.spec_view import build_spec_view
from modelcheck.report.html.view_model import (
    ClaimTimeline,
    SpecView,
    StepView,
    TraceResultView,
    TraceView,
)
from modelcheck.report.step_rows import StepRow
from modelcheck.results.outcome import Outcome
from modelcheck.runner.request import CheckRequest, Presentation

HEAD = '''"""A spec for the page."""

from __future__ import annotations

from enum import Enum
from typing import Final, NamedTuple

from modelcheck.components import CrashFaults, PerfectLinks
from modelcheck.lang import *


class Node(Symmetric, size=3):
    """Who takes part."""


FIRST: Final = one(Node)


class Word(Enum):
    """What is said."""

    NEWS = "news"

'''

CRASH = '''
class Told(Spec):
    """One node tells the others, and may stop while it does."""

    heard: dict[Node, bool]
    links: PerfectLinks[Node, Word]
    faults: CrashFaults[Node]

    @init
    def start(self) -> None:
        self.heard = {n: False for n in Node}
        self.links = PerfectLinks(Node, self.hear)
        self.faults = CrashFaults(1, self.links.lose_some)

    @action
    def tell(self) -> None:
        """The first node tells everybody."""
        require(not any(self.heard[n] for n in Node))
        self.links.send_to_all(FIRST, Word.NEWS)

    def hear(self, node: Node, source: Node, word: Word) -> None:
        if self.faults.is_up(node):
            self.heard[node] = True

    @invariant
    def nobody_is_left_out(self, a: Node, b: Node) -> bool:
        """In the end, of two nodes that are up both have heard it, or neither."""
        down = self.faults.crashed
        is_over = self.links.pending() <= down
        return not is_over or a in down or b in down or self.heard[a] == self.heard[b]
'''

BOARD = '''
class Note(NamedTuple):
    """A note on the board, where it stays."""

    writer: Node


class Board(Spec):
    """Who reads a note has seen it."""

    board: set[Note]
    seen: set[Node]

    @init
    def start(self) -> None:
        self.board = set()
        self.seen = set()

    @action
    def write(self, writer: Node) -> None:
        require(len(self.board) == 0)
        self.board.add(Note(writer))

    @action
    def read(self, reader: Node, writer: Node) -> None:
        require(reader != writer and Note(writer) in self.board)
        self.seen.add(reader)

    @invariant
    def unread(self) -> bool:
        return len(self.seen) == 0

    @cover
    def written(self) -> bool:
        """Somebody writes."""
        return len(self.board) > 0
'''

SHELF = '''
class Shelf(Spec):
    """Who reads takes note of the notes of all others."""

    notes: dict[Node, bool]
    seen: set[Node]

    @init
    def start(self) -> None:
        self.notes = {}
        self.seen = set()

    @action
    def write(self, writer: Node) -> None:
        require(writer not in self.notes)
        self.notes[writer] = True

    @action
    def read(self, reader: Node) -> None:
        require(len(self.notes) == 2 and reader not in self.notes)
        for writer in Node:
            if self.notes.get(writer) == True:
                self.seen.add(writer)

    @invariant
    def unread(self) -> bool:
        return len(self.seen) == 0
'''

POST = '''
class Letter(NamedTuple):
    """A letter, from one to another."""

    source: Node
    target: Node


class Post(Spec):
    """Letters get lost."""

    post: set[Letter]
    lost: bool

    @init
    def start(self) -> None:
        self.post = set()
        self.lost = False

    @action
    def write(self, writer: Node, reader: Node) -> None:
        require(writer != reader and len(self.post) == 0)
        self.post.add(Letter(writer, reader))

    @action(fault=True, by="the postman")
    def lose(self, letter: Letter) -> None:
        require(letter in self.post)
        self.post.remove(letter)
        self.lost = True

    @invariant
    def none_lost(self) -> bool:
        return not self.lost
'''

LOCK = '''
class Lock(Spec):
    """A lock that is given to whoever asks."""

    waiting: set[Node]
    holder: Node | None

    @init
    def start(self) -> None:
        self.waiting = set()
        self.holder = None

    @action(fair="weak")
    def ask(self, n: Node) -> None:
        require(n not in self.waiting and self.holder != n)
        self.waiting.add(n)

    @action(fair="weak")
    def take(self, n: Node) -> None:
        require(self.holder is None and n in self.waiting)
        self.waiting.remove(n)
        self.holder = n

    @action(fair="weak")
    def release(self, n: Node) -> None:
        require(self.holder == n)
        self.holder = None

    @temporal
    def served(self, n: Node) -> Formula:
        """Whoever waits gets the lock in the end."""
        return leads_to(lambda: n in self.waiting, lambda: self.holder == n)
'''


VOTE = '''
class Vote(Spec):
    """Who has counted two votes for something decides for it."""

    votes: dict[Node, bool]
    notes: set[Node]
    decided: set[Node]

    @init
    def start(self) -> None:
        self.votes = {}
        self.notes = set()
        self.decided = set()

    @action
    def vote(self, n: Node, yes: bool) -> None:
        require(n not in self.votes and len(self.decided) == 0)
        self.votes[n] = yes

    @action
    def decide(self, n: Node) -> None:
        require(n not in self.votes and len(self.votes) == 2)
        require(self.in_favour() == 1)
        self.decided.add(n)

    def in_favour(self) -> int:
        return sum(1 for p in Node if self.votes.get(p) == True)

    @invariant
    def undecided(self) -> bool:
        return len(self.decided) == 0

    @invariant
    def open_to_all(self, n: Node) -> bool:
        return n not in self.decided
'''


COMMIT = '''
class Ready(NamedTuple):
    """Somebody is ready."""

    who: Node


class Commit(Spec):
    """A coordinator that has no name learns who is ready."""

    is_ready: dict[Node, bool]
    network: set[Ready]
    known: set[Node]

    @init
    def start(self) -> None:
        self.is_ready = {n: False for n in Node}
        self.network = set()
        self.known = set()

    @action
    def prepare(self, n: Node) -> None:
        require(not self.is_ready[n])
        self.is_ready[n] = True
        self.network.add(Ready(n))

    @action
    def learn(self, n: Node) -> None:
        require(Ready(n) in self.network)
        self.known.add(n)

    @invariant
    def unknown(self) -> bool:
        return len(self.known) == 0
'''


@pytest.fixture
def views(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ViewBuilder:
    monkeypatch.chdir(tmp_path)
    return ViewBuilder()


class ViewBuilder:
    """Checks a spec and returns parts of its view model."""

    def spec_view(self, spec: str, *properties: str) -> SpecView:
        Path("spec.py").write_text(HEAD + spec, encoding="utf-8")
        (outcome,) = check(CheckRequest("spec.py", properties=properties))
        assert isinstance(outcome, Outcome)
        return build_spec_view(outcome, "the text")

    def finding(self, spec: str, *properties: str) -> TraceResultView:
        (finding,) = self.spec_view(spec, *properties).findings
        return finding

    def run(self, spec: str, *properties: str) -> TraceView:
        view = self.finding(spec, *properties).trace
        assert view is not None
        return view


def executed_lines(run: TraceView, step: int) -> list[str]:
    """Return the source lines that were executed in a step."""
    extracts = ((run.snippets[number], lines) for number, lines in run.steps[step].executed)
    return [dict(extract.lines)[line].strip() for extract, lines in extracts for line in lines]


@pytest.mark.thorough
def test_a_message_on_a_link_is_delivered_lost_or_pending(views: ViewBuilder) -> None:
    finding = views.finding(CRASH)
    assert finding.sentence.startswith("In the end, of two nodes")
    run = finding.trace
    assert run is not None
    assert [(each.lane, each.action) for each in run.steps] == [
        (None, "start"),
        (0, "tell"),
        (1, "links.receive"),
        (0, "faults.crash"),
    ]
    assert run.messages == (
        Message("NEWS", source=0, target=1, sent=1, taken=2),
        Message("NEWS", source=0, target=2, sent=1, taken=3, is_lost=True),
        Message("NEWS", source=0, target=0, sent=1, taken=None),
    )
    assert run.steps[2].arguments == "source=Node1, NEWS"


@pytest.mark.thorough
def test_the_changes_that_the_claim_reads_are_marked(
    views: ViewBuilder,
) -> None:
    finding = views.finding(CRASH)
    assert "True in `heard`" in finding.headline or "False in `heard`" in finding.headline
    run = finding.trace
    assert run is not None
    assert [[*map(str, each.key_changes)] for each in run.steps] == [
        [],
        [],
        ["heard: False → True"],
        ["faults.crashed: + Node1"],
    ]


@pytest.mark.thorough
def test_a_lane_shows_its_crash_and_its_name_in_the_claim(views: ViewBuilder) -> None:
    run = views.run(CRASH)
    assert [each.name for each in run.lanes] == ["Node1", "Node2", "Node3"]
    assert [each.marks for each in run.lanes if each.marks] == [(("crashed", 3),)]
    assert [each.down for each in run.lanes] == [(3,), (), ()]
    assert sorted(each.alias for each in run.lanes if each.alias) == ["a", "b"]


@pytest.mark.thorough
def test_reading_a_persistent_value_is_a_message_to_the_reader(views: ViewBuilder) -> None:
    run = views.run(BOARD, "unread")
    writer, reader = run.steps[1].lane, run.steps[2].lane
    assert run.messages == (Message(f"Note(Node{writer + 1})", writer, reader, 1, 2),)


@pytest.mark.thorough
def test_each_value_read_in_a_loop_is_a_message(views: ViewBuilder) -> None:
    run = views.run(SHELF, "unread")
    first, second, reader = (each.lane or 0 for each in run.steps[1:])
    assert run.messages == (
        Message("notes: True", first, reader, 1, 3),
        Message("notes: True", second, reader, 2, 3),
    )


@pytest.mark.thorough
def test_a_message_removed_by_a_fault_is_lost(views: ViewBuilder) -> None:
    run = views.run(POST, "none_lost")
    writer = run.steps[1].lane
    assert writer is not None
    (message,) = run.messages
    assert (message.source, message.taken, message.is_lost) == (writer, 2, True)
    assert run.lanes[run.steps[2].lane or 0].name == "the postman"
    assert [each.is_fault for each in run.steps] == [False, False, True]


@pytest.mark.thorough
def test_only_the_counted_values_are_messages(views: ViewBuilder) -> None:
    run = views.run(VOTE, "undecided")
    votes = {each.arguments: (number, each.lane) for number, each in enumerate(run.steps[:3])}
    step, voter = votes["True"]
    assert voter is not None
    assert run.messages == (Message("votes: True", voter, run.steps[3].lane or 0, step, 3),)


@pytest.mark.thorough
def test_a_trace_that_violates_several_claims_is_shown_once(views: ViewBuilder) -> None:
    first, second = views.spec_view(VOTE).findings
    assert (first.name, second.name) == ("undecided", "open_to_all")
    assert first.trace is not None
    assert second.trace is None


@pytest.mark.thorough
def test_the_messages_on_links_are_listed_in_one_cell(views: ViewBuilder) -> None:
    run = views.run(CRASH)
    (net,) = [number for number, each in enumerate(run.places) if each.field == "links.net"]
    assert run.steps[2].cells[net] == ("Node1 to Node1: NEWS", "Node1 to Node3: NEWS")


@pytest.mark.thorough
def test_an_unnamed_receiver_gets_its_own_lane(views: ViewBuilder) -> None:
    run = views.run(COMMIT)
    assert [each.name for each in run.lanes] == ["Node1", "Node2", "Node3", "others"]
    sender = run.steps[1].lane
    assert sender is not None
    assert run.steps[2].arguments == f"Node{sender + 1}"
    assert run.messages == (Message(f"Ready(Node{sender + 1})", sender, 3, 1, 2),)


@pytest.mark.thorough
def test_the_executed_lines_of_a_step_include_its_helpers(views: ViewBuilder) -> None:
    run = views.run(CRASH)
    assert executed_lines(run, 1)[:2] == [
        "require(not any(self.heard[n] for n in Node))",
        "self.links.send_to_all(FIRST, Word.NEWS)",
    ]
    assert "self.heard[node] = True" in executed_lines(run, 2)
    assert "self.stop(process)" in executed_lines(run, 3)
    assert "self.heard[node] = True" not in executed_lines(run, 3)


ASSEMBLY = """
from collections import defaultdict

class Assembly(Spec):
    parts: defaultdict[bool, list[int]] = defaultdict(list)

    @action
    def receive(self, is_late: bool) -> None:
        parts = self.parts[is_late]
        if len(parts) < 2:
            parts.append(1)

    @invariant
    def is_empty(self) -> bool:
        return not any(self.parts.values())
"""


@pytest.mark.thorough
def test_the_lines_after_a_read_of_a_defaultdict_are_shown_as_executed(views: ViewBuilder) -> None:
    assert executed_lines(views.run(ASSEMBLY), 1) == [
        "parts = self.parts[is_late]",
        "if len(parts) < 2:",
        "parts.append(1)",
    ]


INLINED = """
from dataclasses import dataclass, field

@dataclass
class Replica:
    log: list[int] = field(default_factory=list)

    def store(self, entry: int) -> bool:
        if len(self.log) > 1:
            return False
        self.log.append(entry)
        return True

class Replicas(Spec):
    replicas: list[Replica] = [Replica(), Replica()]
    stored: bool = False

    @action
    def write(self, is_first: bool) -> None:
        replica = self.replicas[0]
        if is_first:
            self.stored = False
        else:
            self.forward(replica)

    def forward(self, replica: Replica) -> None:
        self.stored = replica.store(1)

    @invariant
    def is_empty(self) -> bool:
        return not self.stored
"""


@pytest.mark.thorough
def test_the_executed_lines_include_inlined_helpers_and_their_calls(views: ViewBuilder) -> None:
    assert sorted(executed_lines(views.run(INLINED), 1)) == [
        "if is_first:",
        "if len(self.log) > 1:",
        "replica = self.replicas[0]",
        "return True",
        "self.forward(replica)",
        "self.log.append(entry)",
        "self.stored = replica.store(1)",
    ]


@pytest.mark.thorough
def test_a_claim_is_true_until_the_step_that_violates_it(views: ViewBuilder) -> None:
    run = views.run(CRASH)
    assert run.timelines == (ClaimTimeline("nobody_is_left_out", (True, True, True, False)),)
    assert run.violating_steps == (3,)


@pytest.mark.thorough
def test_the_state_has_a_cell_for_each_process(views: ViewBuilder) -> None:
    run = views.run(CRASH)
    entries = [
        (place.column, cell)
        for place, cell in zip(run.places, run.steps[-1].cells, strict=True)
        if place.row == "heard"
    ]
    names = [each.name for each in run.lanes]
    assert [name for name, _ in entries] == names
    assert sorted(cell for _, cell in entries) == ["False", "False", "True"]


@pytest.mark.thorough
def test_a_lasso_has_predicate_timelines_and_fairness_notes(views: ViewBuilder) -> None:
    finding = views.finding(LOCK)
    run = finding.trace
    assert run is not None
    assert run.loop is not None
    assert run.violating_steps == tuple(range(run.loop + 1, len(run.steps)))
    waits, holds = run.timelines
    assert (waits.name, holds.name) == ("n in self.waiting", "self.holder == n")
    assert all(waits.held[run.loop :])
    assert not any(holds.held[run.loop :])
    assert any("disabled in the state after step" in each for each in finding.notes)


@pytest.mark.thorough
def test_a_finished_trace_shows_the_guard_that_a_process_waits_on() -> None:
    spec = Path(__file__).parents[2] / "catalogue/specs/handwritten/bracha_broadcast.py"
    claim = "totality_when_quiet"
    request = CheckRequest(str(spec), (("N", "3"),), properties=(claim,), regardless=True)
    (outcome,) = check(request)
    assert isinstance(outcome, Outcome)
    (finding,) = build_spec_view(outcome, "the text").findings
    lead, clause = finding.blocked
    assert "cannot take deliver(" in lead.text
    assert clause.values == "2 >= 3"
    # The traitor is not in the state, but its messages still need a source lane.
    assert finding.trace is not None
    lanes = [each.name for each in finding.trace.lanes]
    assert lanes == ["Process1", "Process2", "the sender", "a traitor"]
    entries = [each for each in finding.trace.messages if each.source == 3]
    assert [(each.what, each.sent, each.taken) for each in entries] == [
        ("ONE", step, step) for step in (3, 4, 5)
    ]


@pytest.mark.thorough
def test_the_point_of_no_return_is_marked() -> None:
    spec = Path(__file__).parents[3] / "specs" / "isis.py"
    for has_pictures, lost in ((True, 6), (False, None)):
        (outcome,) = check(
            CheckRequest(
                f"{spec}::WithoutTieBreak", presentation=Presentation(has_diagrams=has_pictures)
            )
        )
        assert isinstance(outcome, Outcome)
        (finding,) = build_spec_view(outcome, "the text").findings
        assert finding.trace is not None
        assert finding.trace.lost == lost


@pytest.mark.thorough
def test_a_limit_drops_the_point_of_no_return_but_not_the_violation(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def endless(*_: object) -> None:
        monkeypatch.setattr("modelcheck.limits.is_memory_low", lambda: True)
        Event().wait(60)
        pytest.fail("the analysis was not stopped")

    monkeypatch.setattr("modelcheck.traces.why.explainer.first_doomed_step", endless)
    spec = Path(__file__).parents[3] / "specs" / "isis.py"
    (outcome,) = check(
        CheckRequest(f"{spec}::WithoutTieBreak", presentation=Presentation(has_diagrams=True))
    )
    assert isinstance(outcome, Outcome)
    (finding,) = build_spec_view(outcome, "the text").findings
    assert finding.trace is not None
    assert finding.trace.lost is None


@pytest.mark.thorough
def test_cover_witnesses_are_shown_if_nothing_is_violated(views: ViewBuilder) -> None:
    view = views.spec_view(BOARD, "written")
    assert view.verdict == "holds"
    assert [(each.verdict, each.name, each.detail) for each in view.verdicts] == [
        ("reached", "written", "after 1 step")
    ]
    (finding,) = view.findings
    assert (finding.is_violation, finding.sentence) == (False, "Somebody writes.")


def test_with_many_processes_only_the_active_ones_have_a_lane() -> None:
    lanes = tuple(Lane(f"Node{number}", "Node", "", ()) for number in range(12))
    moments = tuple(StepView(lane, "act", "", "", StepRow(), (), ()) for lane in (None, 3, 9))
    message = Message("NEWS", source=3, target=9, sent=1, taken=2)
    view = drop_idle_lanes(TraceView(lanes, moments, (message,), (), (), (), ()))
    assert [each.name for each in view.lanes] == ["Node3", "Node9"]
    assert len(view.idle) == 10
    assert [each.lane for each in view.steps] == [None, 0, 1]
    assert [(each.source, each.target) for each in view.messages] == [(0, 1)]


LIVELOCK = '''
class Retry(Spec):
    """A node retries until no other objects."""

    leader: Node | None = None
    objecting: set[Node] = set()
    done: bool = False

    @action(fair="weak")
    def attempt(self, n: Node) -> None:
        require(self.leader is None)
        self.leader = n

    @action(fault=True, by="n")
    def mishear(self, n: Node, other: Node) -> None:
        require(self.leader == n and other != n and not self.objecting)
        self.objecting.add(other)

    @action(fair="weak", by="time")
    def give_up(self) -> None:
        require(len(self.objecting) > 0)
        self.leader = None
        self.objecting = set()

    @action(fair="weak")
    def commit(self, n: Node) -> None:
        require(self.leader == n and not self.objecting)
        self.done = True

    @action(fair="weak")
    def announce(self) -> None:
        require(self.done)

    @temporal
    def finishes(self) -> Formula:
        return eventually(lambda: self.done)
'''


@pytest.mark.thorough
def test_a_livelock_shows_what_changes_and_what_stays_disabled(views: ViewBuilder) -> None:
    finding = views.finding(LIVELOCK)
    assert finding.headline == (
        "The loop never enables `announce`, and repeats the fault `mishear` (step 2)."
    )
    assert finding.trace is not None
    assert [[*map(str, each.row.changes)] for each in finding.trace.steps[1:]] == [
        ["leader: None → Node1"],
        ["objecting: + Node2"],
        ["leader: Node1 → None", "objecting: - Node2"],
    ]
    assert finding.trace.messages == ()
