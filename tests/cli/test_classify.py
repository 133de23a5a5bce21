"""`mc classify`: verdicts, exit codes and reports.  Expected lengths are counted by hand."""

from __future__ import annotations

import json
import shlex
from pathlib import Path

import pytest
from support.documents.json_schema import schema_errors

from modelcheck.cli.main import run
from modelcheck.commands.classify import command as classify
from modelcheck.runner.drivers import python

POST = '''
from typing import Final

from modelcheck import Spec, action, assume, constraint, init, invariant, require, variant
from modelcheck.guarantees import BroadcastHistory

N: Final = 2
MESSAGES: Final = 2
PROCESSES = range(N)


class Post(Spec):
    """Process 0 broadcasts numbered messages, which arrive in any order."""

    sent: int
    network: set[tuple[int, int]]
    history: BroadcastHistory[int, int]

    @assume
    def two_processes(self) -> bool:
        return N >= 2

    @init
    def start(self) -> None:
        self.sent = 0
        self.network = set()
        self.history = BroadcastHistory(PROCESSES, promises=("no_creation",))

    @action
    def broadcast(self) -> None:
        require(self.sent < MESSAGES)
        self.history.broadcast(0, self.sent)
        self.network |= {(p, self.sent) for p in PROCESSES}
        self.sent += 1

    @action(fair="weak")
    def receive(self, packet: tuple[int, int]) -> None:
        require(packet in self.network)
        self.network.remove(packet)
        self.arrive(packet[0], packet[1])

    def arrive(self, p: int, m: int) -> None:
        self.history.deliver(p, m)

    @invariant
    def false_and_undefined(self) -> bool:
        return 1 // (self.sent - 1) > 5


@variant(breaks="false_and_undefined", parameters={"MESSAGES": 1})
class Unfair(Post):
    @action
    def receive(self, packet: tuple[int, int]) -> None:
        super().receive(packet)


@variant(breaks="false_and_undefined")
class Silent(Post):
    def arrive(self, p: int, m: int) -> None:
        pass


@variant(breaks="false_and_undefined")
class Raising(Post):
    def arrive(self, p: int, m: int) -> None:
        assert p == 0
        self.history.deliver(p, m)


@variant(breaks="false_and_undefined")
class Bounded(Post):
    @constraint
    def few(self) -> bool:
        return self.sent < 2
'''

NESTED = """
from modelcheck import Component, Spec, action, init, require
from modelcheck.guarantees import BroadcastHistory, ConsensusHistory


class Vote(Component):
    history: ConsensusHistory[int, int]

    def __init__(self) -> None:
        self.history = ConsensusHistory(range(2))

    def hold(self) -> None:
        self.history.propose(0, 7)
        self.history.decide(0, 7)
        self.history.decide(1, 8)


class Plain(Spec):
    n: int = 0

    @action
    def stay(self) -> None:
        pass


class Nested(Spec):
    is_done: bool
    vote: Vote
    history: BroadcastHistory[int, str]

    @init
    def start(self) -> None:
        self.is_done = False
        self.vote = Vote()
        self.history = BroadcastHistory(range(1))

    @action(fair="weak")
    def go(self) -> None:
        require(not self.is_done)
        self.is_done = True
        self.vote.hold()
        self.history.broadcast(0, "<b>")
        self.history.deliver(0, "<b>")
        self.history.deliver(0, "<b>")
"""

UNCOMPILED = """\
        try:
            self.is_done = True
        finally:
            pass
"""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("post.py").write_text(POST, encoding="utf-8")
    Path("nested.py").write_text(NESTED, encoding="utf-8")


@pytest.fixture
def classified(capsys: pytest.CaptureFixture[str]):
    """Return a function from a command line to its JSON report, which must fit the schema."""

    def report(words: str) -> dict:
        code = run(["classify", *words.split(), "--engine", "python", "--json"])
        result = json.loads(capsys.readouterr().out)
        assert schema_errors(result) == []
        assert result["exit_code"] == code
        return result

    return report


def summary(row: dict) -> dict[str, object]:
    """Return the length of each counterexample, and the other verdicts except `holds`."""
    return {
        name: each["counterexample"]["length"] if each["counterexample"] else each["verdict"]
        for name, each in row["guarantees"].items()
        if each["verdict"] != "holds"
    }


@pytest.mark.thorough
def test_unpromised_guarantees_are_checked_and_the_specs_own_claims_are_not(classified, capsys):
    result = classified("post.py")
    (row,) = result["histories"]
    assert result["exit_code"] == 0
    assert row["name"] == "reliable; not FIFO, not totally ordered"
    assert summary(row) == {
        "fifo_order": 3,
        "fifo_with_gaps": 4,
        "causal_order": 3,
        "pairwise_total_order": 6,
        "total_order": 4,
        "uniform_total_order": 6,
    }
    found = row["guarantees"]["fifo_order"]["counterexample"]
    assert found["shortest"]
    assert "delivered message 1 (step 3) before message 0" in found["explanation"]
    words = shlex.split(found["command"])[1:]
    assert run([*words, "--engine", "python", "--report", "json", "-o", "run.json"]) == 12
    capsys.readouterr()
    run(["replay", "post.py", "run.json"])
    assert capsys.readouterr().out.startswith("allowed    3 steps")


@pytest.mark.thorough
def test_a_violation_for_lack_of_fairness_says_so_and_an_untested_order_is_trivial(classified):
    base, row = classified("post.py --variant Unfair -p MESSAGES=0..0")["histories"]
    assert (base["at"], row["at"]) == ({"MESSAGES": 0}, {})
    found = row["guarantees"]["validity"]["counterexample"]
    assert (found["length"], found["loop"], found["shortest"]) == (1, 1, True)
    assert found["missing_fairness"] == {"receive": "weak"}
    assert row["guarantees"]["causal_order"]["reason"] == "no process delivers two messages"
    assert row["name"] == "not best-effort (violates validity)"


@pytest.mark.thorough
def test_fifo_order_from_a_single_sender_is_called_neither_causal_nor_total(classified):
    ordered = "require(packet in self.network and (packet[0], packet[1] - 1) not in self.network)"
    Path("post.py").write_text(POST.replace("require(packet in self.network)", ordered), "utf-8")
    (row,) = classified("post.py")["histories"]
    assert row["name"] == "reliable, FIFO"
    assert "follows from FIFO order" in row["guarantees"]["total_order"]["reason"]
    assert row["guarantees"]["causal_order"]["trivial"]


@pytest.mark.thorough
@pytest.mark.parametrize("is_correct", ["p > 5", "self.sent > 0"])
def test_no_guarantee_is_named_if_no_process_is_correct_at_the_start(classified, is_correct: str):
    text = POST.replace('promises=("no_creation",)', f"is_correct=lambda p: {is_correct}")
    Path("post.py").write_text(text, encoding="utf-8")
    (row,) = classified("post.py -p MESSAGES=1")["histories"]
    assert row["name"] == "unclassified: no guarantee is tested"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "code", "verdict"),
    [
        ("post.py::Silent -p MESSAGES=1", 14, "vacuous"),
        ("post.py::Raising -p MESSAGES=1", 75, "inconclusive"),
        ("post.py::Bounded", 20, "inconclusive"),
        ("post.py --max-depth 3", 20, "inconclusive"),
        ("post.py::Bounded --within few", 0, "holds within"),
    ],
)
def test_nothing_holds_without_a_complete_search_that_records_events(
    classified, words: str, code: int, verdict: str
):
    result = classified(words)
    (row,) = result["histories"]
    assert result["exit_code"] == code
    assert {each["verdict"] for each in row["guarantees"].values()} - {"violated"} == {verdict}
    if code == 14:
        assert row["guarantees"]["validity"]["counterexample"]["missing_fairness"] == {}
    if code == 75:
        assert summary(row)["validity"] == "inconclusive"
        assert row["error"]["length"] == 2
        assert run([*shlex.split(row["error"]["command"])[1:], "--engine", "python"]) == 75


@pytest.mark.thorough
@pytest.mark.parametrize("is_compiled", [True, False])
def test_each_history_of_a_file_has_a_row_on_both_tiers(classified, is_compiled: bool):
    if not is_compiled:
        text = NESTED.replace("        self.is_done = True\n", UNCOMPILED)
        Path("nested.py").write_text(text, encoding="utf-8")
    result = classified("nested.py")
    assert (result["exit_code"], result["unclassified"]) == (0, [])
    assert {row["history"]: summary(row) for row in result["histories"]} == {
        "vote.history": {"validity": 1, "agreement": 1, "uniform_agreement": 1},
        "history": {"no_duplication": 1},
    }
    assert ("not compiled" in str(result["histories"][0]["notes"])) != is_compiled


@pytest.mark.thorough
def test_the_blockers_of_a_spec_are_announced_once(capfd):
    Path("nested.py").write_text(
        NESTED.replace("        self.is_done = True\n", UNCOMPILED), "utf-8"
    )
    run(["classify", "nested.py::Nested", "--json"])
    assert capfd.readouterr().err.count("is not compiled") == 1


@pytest.mark.thorough
def test_a_range_has_a_row_per_value_even_outside_the_assumptions(capsys):
    words = "post.py nested.py::Plain -p N=1..2 --engine python --report markdown"
    assert run(["classify", *words.split()]) == 2
    lines = [" ".join(line.split()) for line in capsys.readouterr().out.splitlines()]
    assert [line.replace(" | ", " ") for line in lines[2:4]] == [
        "| `Post N=1 *` yes yes yes yes (yes) 3 4 3 (yes) (yes) (yes) reliable; not FIFO |",
        "| `Post N=2` yes yes yes yes (yes) 3 4 3 6 4 6 reliable; not FIFO, not totally ordered |",
    ]
    assert lines[-1].startswith("- nested.py::Plain N=2 is not classified")


@pytest.mark.thorough
def test_a_page_has_a_table_per_kind_of_history_and_escapes_messages():
    assert run(["classify", "nested.py", "--engine=python", "--report=html", "-o", "m.html"]) == 0
    page = Path("m.html").read_text(encoding="utf-8")
    assert page.count('<div class="map guarantees">') == 2
    assert "&lt;b&gt;" in page
    assert "<b>" not in page


@pytest.mark.thorough
def test_an_interrupt_keeps_the_finished_rows(classified, monkeypatch: pytest.MonkeyPatch):
    explore = python.explore

    def interrupt_second(program, *arguments):
        if ("N", 2) in program.module.parameters:
            raise KeyboardInterrupt
        return explore(program, *arguments)

    monkeypatch.setattr(python, "explore", interrupt_second)
    result = classified("post.py -p N=1..3 -p MESSAGES=1")
    assert [row["name"] for row in result["histories"]] == ["reliable", "inconclusive"]
    assert (result["interrupted"], result["exit_code"]) == (True, 20)


@pytest.mark.thorough
def test_a_range_may_be_over_a_bool(classified):
    Path("switch.py").write_text(f"{POST}\nFIXED = False\n", encoding="utf-8")
    rows = classified("switch.py -p FIXED=false..true -p N=1 -p MESSAGES=1")["histories"]
    assert json.dumps([row["at"] for row in rows]) == '[{"FIXED": false}, {"FIXED": true}]'


def test_bad_input_is_a_usage_error(classified, capsys):
    assert classified("post.py -p N=3..1")["findings"][0]["code"] == "MC327"
    assert run(["classify", "nested.py", "post.py", "-o", "post.py"]) == 2
    assert "MC373" in capsys.readouterr().err
    assert run(["check", "post.py", "-p", "History.promises=fifo_order"]) == 2
    assert "expected `all` or `finite` or `extended`" in capsys.readouterr().err


DETOUR = '''
from modelcheck import Spec, action, init, require
from modelcheck.guarantees import ConsensusHistory

CYCLE = 0


class Detour(Spec):
    """Process 0 is left undecided after 5 steps, and process 1 after 4, unless there is a cycle."""

    at: int

    @init
    def start(self) -> None:
        self.at = 0
        self.history = ConsensusHistory[int, int](range(2))
        self.history.propose(0, 7)

    @action(fair="weak")
    def decide(self, p: int) -> None:
        require(p in range(2) and self.at == 0)
        self.history.decide(p, 7)
        self.at = 4 - p

    @action(fair="weak")
    def advance(self) -> None:
        require(1 <= self.at < 7)
        self.at += 1

    @action(fair="weak")
    def retreat(self) -> None:
        require(CYCLE > 0 and self.at == CYCLE)
        self.at -= 1
'''


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["python", "native"])
def test_a_lasso_is_the_shortest_of_all_processes(capsys, engine: str):
    Path("detour.py").write_text(DETOUR, encoding="utf-8")
    assert run(["classify", "detour.py", "--engine", engine, "--json"]) == 0
    (row,) = json.loads(capsys.readouterr().out)["histories"]
    found = row["guarantees"]["termination"]["counterexample"]
    assert (found["length"], found["shortest"]) == (4, True)
    assert found["explanation"].startswith("process 1, which is correct, never decides")


@pytest.mark.thorough
def test_a_lasso_is_not_called_shortest_if_a_counterexample_has_a_cycle(classified):
    Path("detour.py").write_text(DETOUR, encoding="utf-8")
    (row,) = classified("detour.py -p CYCLE=4")["histories"]
    found = row["guarantees"]["termination"]["counterexample"]
    assert (found["length"], found["loop"], found["shortest"]) == (3, 1, False)


REGISTER = '''
from dataclasses import dataclass
from typing import Final

from modelcheck import Spec, action, init, require
from modelcheck.guarantees import CallHistory

DEFECT: Final = 0


@dataclass
class Register:
    value: int = 0

    def write(self, value: int) -> None:
        self.value = value

    def read(self) -> int:
        return self.value


class Cached(Spec):
    """Process 0 writes 1 and process 1 reads, forever.  Defect 1 reads 0, and defect 2 reads 2."""

    value: int
    reads: int
    history: CallHistory[int, Register]

    @init
    def start(self) -> None:
        self.value = self.reads = 0
        self.history = CallHistory(range(2), Register)

    @action
    def write(self) -> None:
        require(DEFECT != 1 or self.value == 0)
        self.history.call(0, Register.write, 1)
        self.value = 1
        self.history.respond(0)

    @action
    def read(self) -> None:
        require(DEFECT != 1 or self.reads == 0)
        self.reads = 1
        self.history.call(1, Register.read)
        self.history.respond(1, (self.value, 0, 2)[DEFECT])
'''


@pytest.mark.thorough
def test_calls_that_never_end_are_classified_in_a_finite_search(classified):
    Path("register.py").write_text(REGISTER, encoding="utf-8")
    result = classified("register.py -p DEFECT=0..2 --max-states 100")
    assert [(row["name"], summary(row)) for row in result["histories"]] == [
        ("linearizable", {}),
        ("sequentially consistent; not linearizable", {"linearizable": 2}),
        ("not sequentially consistent", {"linearizable": 1, "sequentially_consistent": 1}),
    ]
    assert result["exit_code"] == 0
    found = result["histories"][2]["guarantees"]["linearizable"]["counterexample"]
    assert "-p History.promises=all" in found["command"]


@pytest.mark.thorough
def test_an_infinite_search_for_sequential_consistency_ends_by_default(classified, monkeypatch):
    monkeypatch.setattr(classify, "MIN_SEQUENTIAL_S", 0)
    monkeypatch.setattr(classify, "_SEQUENTIAL_SLOWDOWN", 0)
    endless = REGISTER.replace("require(DEFECT != 1 or self.reads == 0)", "pass")
    Path("register.py").write_text(endless, encoding="utf-8")
    result = classified("register.py -p DEFECT=1")
    (row,) = result["histories"]
    assert summary(row) == {"linearizable": 2, "sequentially_consistent": "inconclusive"}
    assert "bound the number of calls" in row["notes"][-1]
    assert result["exit_code"] == 20


@pytest.mark.thorough
def test_the_suggested_history_is_over_the_sort_that_receives(capsys):
    isis = Path(__file__).parents[1] / "catalogue" / "specs" / "isis_by_state.py"
    assert run(["classify", str(isis)]) != 0
    assert "BroadcastHistory(Receiver)" in capsys.readouterr().err
