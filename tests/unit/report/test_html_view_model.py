"""What the page of a run says, before it is HTML: lanes, messages, lines, truths."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.commands.check import check
from modelcheck.commands.common.request import CheckRequest
from modelcheck.report.html.diagram_footer import footer_rows
from modelcheck.report.html.lane_filter import drop_idle_lanes
from modelcheck.report.html.sequence_diagram import layout_diagram, step_y
from modelcheck.report.html.spec_view import build_spec_view
from modelcheck.report.html.truncation import truncate_label
from modelcheck.report.html.view_model import ClaimTimeline, Finding, Run, SpecView, StepView
from modelcheck.report.processes.lanes import Lane
from modelcheck.report.processes.messages import Message
from modelcheck.report.results.outcome import Outcome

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
def told(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Told:
    monkeypatch.chdir(tmp_path)
    return Told()


class Told:
    """Checks a spec, and gives what the page says of it."""

    def chapter(self, spec: str, *properties: str) -> SpecView:
        Path("spec.py").write_text(HEAD + spec, encoding="utf-8")
        (outcome,) = check(CheckRequest("spec.py", properties=properties))
        assert isinstance(outcome, Outcome)
        return build_spec_view(outcome, "the text")

    def finding(self, spec: str, *properties: str) -> Finding:
        (finding,) = self.chapter(spec, *properties).findings
        return finding

    def run(self, spec: str, *properties: str) -> Run:
        found = self.finding(spec, *properties).trace
        assert found is not None
        return found


def ran(run: Run, step: int) -> list[str]:
    """Give the lines that ran in a step."""
    extracts = ((run.snippets[number], lines) for number, lines in run.steps[step].executed)
    return [dict(extract.lines)[line].strip() for extract, lines in extracts for line in lines]


def test_a_message_goes_from_who_sends_it_over_links_to_who_gets_it_or_is_lost(told: Told) -> None:
    finding = told.finding(CRASH)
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
    assert run.steps[2].arguments == "Node1, NEWS"


def test_the_steps_that_the_run_is_about_have_marks_and_the_messages_to_them_matter(
    told: Told,
) -> None:
    finding = told.finding(CRASH)
    assert "True in `heard`" in finding.headline or "False in `heard`" in finding.headline
    run = finding.trace
    assert run is not None
    assert [each.key_changes for each in run.steps] == [(), (), ("heard = True",), ()]
    arrows = layout_diagram(run).arrows
    assert {step: each.text for step, each in layout_diagram(run).step_labels.items()} == {
        2: "heard = True"
    }
    assert [each.is_relevant for each in arrows] == [True, False, False]


def test_who_crashes_is_marked_and_who_the_claim_is_about_has_its_name(told: Told) -> None:
    run = told.run(CRASH)
    assert [each.name for each in run.lanes] == ["Node1", "Node2", "Node3"]
    assert [each.marks for each in run.lanes if each.marks] == [(("crashed", 3),)]
    assert sorted(each.alias for each in run.lanes if each.alias) == ["a", "b"]


def test_what_stays_is_a_message_to_who_asks_for_it(told: Told) -> None:
    run = told.run(BOARD, "unread")
    writer, reader = run.steps[1].lane, run.steps[2].lane
    assert run.messages == (Message(f"Note(Node{writer + 1})", writer, reader, 1, 2),)


def test_the_body_of_a_loop_goes_by_what_it_asks_for(told: Told) -> None:
    run = told.run(SHELF, "unread")
    first, second, reader = (each.lane or 0 for each in run.steps[1:])
    assert run.messages == (
        Message("notes: True", first, reader, 1, 3),
        Message("notes: True", second, reader, 2, 3),
    )


def test_what_a_fault_takes_away_is_lost(told: Told) -> None:
    run = told.run(POST, "none_lost")
    writer = run.steps[1].lane
    assert writer is not None
    (message,) = run.messages
    assert (message.source, message.taken, message.is_lost) == (writer, 2, True)
    assert run.lanes[run.steps[2].lane or 0].name == "the postman"
    assert [each.is_fault for each in run.steps] == [False, False, True]


def test_what_is_counted_is_heard_of_and_nothing_else(told: Told) -> None:
    run = told.run(VOTE, "undecided")
    votes = {each.arguments: (number, each.lane) for number, each in enumerate(run.steps[:3])}
    step, voter = votes["True"]
    assert voter is not None
    assert run.messages == (Message("votes: True", voter, run.steps[3].lane or 0, step, 3),)


def test_claims_that_one_run_breaks_show_it_once(told: Told) -> None:
    first, second = told.chapter(VOTE).findings
    assert (first.name, second.name) == ("undecided", "open_to_all")
    assert first.trace is not None
    assert second.trace is None


def test_what_is_on_links_is_listed_in_one_place(told: Told) -> None:
    run = told.run(CRASH)
    (net,) = [number for number, each in enumerate(run.places) if each.field == "links.net"]
    assert run.steps[2].cells[net] == ("Node1 to Node1: NEWS", "Node1 to Node3: NEWS")


def test_who_learns_of_a_process_and_has_no_name_has_a_lane(told: Told) -> None:
    run = told.run(COMMIT)
    assert [each.name for each in run.lanes] == ["Node1", "Node2", "Node3", "others"]
    sender = run.steps[1].lane
    assert sender is not None
    assert run.steps[2].arguments == f"Node{sender + 1}"
    assert run.messages == (Message(f"Ready(Node{sender + 1})", sender, 3, 1, 2),)


def test_the_lines_of_a_step_are_those_that_ran_in_helpers_too(told: Told) -> None:
    run = told.run(CRASH)
    assert ran(run, 1)[:2] == [
        "require(not any(self.heard[n] for n in Node))",
        "self.links.send_to_all(FIRST, Word.NEWS)",
    ]
    assert "self.heard[node] = True" in ran(run, 2)
    assert "self.stop(process)" in ran(run, 3)
    assert "self.heard[node] = True" not in ran(run, 3)


def test_a_claim_is_true_until_the_step_that_breaks_it(told: Told) -> None:
    run = told.run(CRASH)
    assert run.timelines == (ClaimTimeline("nobody_is_left_out", (True, True, True, False)),)
    assert run.violating_steps == (3,)


def test_the_state_has_a_cell_for_each_process(told: Told) -> None:
    run = told.run(CRASH)
    heard = [
        (place.column, cell)
        for place, cell in zip(run.places, run.steps[-1].cells, strict=True)
        if place.row == "heard"
    ]
    names = [each.name for each in run.lanes]
    assert [name for name, _ in heard] == names
    assert sorted(cell for _, cell in heard) == ["False", "False", "True"]
    (foot,) = [each for each in footer_rows(run) if each.name == "heard"]
    assert foot.values == tuple(cell for _, cell in heard)
    assert foot.differs


def test_a_loop_has_its_conditions_along_the_run_and_what_fairness_says(told: Told) -> None:
    finding = told.finding(LOCK)
    run = finding.trace
    assert run is not None
    assert run.loop is not None
    assert run.violating_steps == tuple(range(run.loop + 1, len(run.steps)))
    waits, holds = run.timelines
    assert (waits.name, holds.name) == ("n in self.waiting", "self.holder == n")
    assert all(waits.held[run.loop :])
    assert not any(holds.held[run.loop :])
    assert any("disabled after step" in each for each in finding.notes)


def test_where_a_run_is_over_it_is_said_what_a_process_waits_for() -> None:
    spec = Path(__file__).parents[3] / "specs" / "bracha_broadcast.py"
    claim = "totality_when_quiet"
    asked = CheckRequest(str(spec), (("N", "3"),), properties=(claim,), regardless=True)
    (outcome,) = check(asked)
    assert isinstance(outcome, Outcome)
    (finding,) = build_spec_view(outcome, "the text").findings
    lead, clause = finding.blocked
    assert "cannot take deliver(" in lead.text
    assert clause.values == "2 >= 3"
    # The traitor is nowhere in the state, and what it says comes from somewhere all the same.
    assert finding.trace is not None
    assert [each.name for each in finding.trace.lanes] == ["Process1", "Process2", "a traitor"]
    heard = [each for each in finding.trace.messages if each.source == 2]
    assert [(each.what, each.sent, each.taken) for each in heard] == [
        ("ONE", step, step) for step in (3, 4, 5)
    ]


def test_the_step_after_which_there_is_no_way_back_is_told() -> None:
    spec = Path(__file__).parents[3] / "specs" / "isis.py"
    for has_pictures, lost in ((True, 6), (False, None)):
        (outcome,) = check(CheckRequest(f"{spec}::WithoutTieBreak", has_pictures=has_pictures))
        assert isinstance(outcome, Outcome)
        (finding,) = build_spec_view(outcome, "the text").findings
        assert finding.trace is not None
        assert finding.trace.lost == lost


def test_where_nothing_is_broken_the_runs_to_covers_are_shown(told: Told) -> None:
    found = told.chapter(BOARD, "written")
    assert found.verdict == "holds"
    assert [(each.verdict, each.name, each.detail) for each in found.verdicts] == [
        ("reached", "written", "after 1 step")
    ]
    (finding,) = found.findings
    assert (finding.is_violation, finding.sentence) == (False, "Somebody writes.")


def test_of_many_processes_those_that_take_part_have_a_lane() -> None:
    lanes = tuple(Lane(f"Node{number}", "Node", "", ()) for number in range(12))
    moments = tuple(StepView(lane, "act", "", "", (), (), (), ()) for lane in (None, 3, 9))
    message = Message("NEWS", source=3, target=9, sent=1, taken=2)
    found = drop_idle_lanes(Run(lanes, moments, (message,), (), (), (), ()))
    assert [each.name for each in found.lanes] == ["Node3", "Node9"]
    assert len(found.idle) == 10
    assert [each.lane for each in found.steps] == [None, 0, 1]
    assert [(each.source, each.target) for each in found.messages] == [(0, 1)]


def test_of_a_long_text_the_part_stays_that_tells_it_from_others() -> None:
    one, two = (f"Proposal(Message1, Priority({n}, Receiver{n}))" for n in (1, 2))
    assert truncate_label(one, [one, two], 28) == "…Priority(1, Receiver1))"
    assert truncate_label(one, [one, two], 8) == "…1, Rec…"
    assert truncate_label(one, [one], 28) == "Proposal(Message1, Priority…"
    assert truncate_label(one, [one, two], 42) == one


def test_a_box_stands_where_it_hides_no_message() -> None:
    lanes = tuple(Lane(name, "Node", "", ()) for name in ("Node1", "Node2"))
    marks: tuple[tuple[str, ...], ...] = ((), ("heard = NEWS",), ())
    moments = tuple(
        StepView(lane, "act", "", "", each, (), (), ())
        for lane, each in zip((None, 0, 1), marks, strict=True)
    )
    message = Message("NEWS", source=0, target=1, sent=1, taken=2)
    below, above = (
        layout_diagram(Run(lanes, moments, sent, (), (), (), ())).step_labels[1]
        for sent in ((), (message,))
    )
    assert below.y > 0 > above.y + 17


def test_a_message_runs_through_no_step_of_another() -> None:
    lanes = tuple(Lane(name, "Node", "", ()) for name in ("Node1", "Node2", "Node3"))
    moments = tuple(StepView(lane, "act", "", "", (), (), (), ()) for lane in (None, 0, 1, 2))
    message = Message("NEWS", source=0, target=2, sent=1, taken=3)
    (arrow,) = layout_diagram(Run(lanes, moments, (message,), (), (), (), ())).arrows
    first, aside, last = arrow.points
    assert (first[1], last[1]) == (step_y(1), step_y(3))
    assert aside[0] == 50
    assert abs(aside[1] - step_y(2)) > 10
