"""Notes on trivial guarantees and on recovery.  The expected ones follow from the definitions."""

from __future__ import annotations

import json
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.documents.json_schema import schema_errors

from modelcheck.api.result_conversion import to_check_result
from modelcheck.cli.main import run
from modelcheck.commands.check import history_notes
from modelcheck.commands.check.command import check
from modelcheck.compiler.lowering.declarations import spec_class
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.results.outcome import Outcome
from modelcheck.runner.request import CheckRequest

# One log for all.  Message i is from SENDERS[i]; process 1 may crash, and restart if RESTARTS.
SPEC = """
from modelcheck import Spec, action, constraint, final, init, require
from modelcheck.guarantees import {kind}
from modelcheck.guarantees.history import never_fails

SENDERS = {senders}
ORDER = {order}
CRASHES = {crashes}
RESTARTS = {restarts}


class Log(Spec):
    sent: int = 0
    at: list[int] = [0, 0, 0]
    crashes: int = 0
    is_down: bool = False
    history: {kind}[int, int]

    @init
    def start(self) -> None:
        self.history = {kind}(
            range(3), promises={promises}, is_correct={function}{is_correct}{options}
        )

    @action(fair="weak")
    def send(self) -> None:
        require(self.sent < len(SENDERS))
        self.history.{send}(SENDERS[self.sent], self.sent)
        self.sent += 1

    @action(fair="weak")
    def take(self, p: int) -> None:
        require(p in range(3) and self.at[p] < len(ORDER) and self.sent == len(SENDERS))
        m = ORDER[self.at[p]]
        self.history.{deliver}
        self.at[p] += 1

    @action(fault=True)
    def crash(self) -> None:
        require(self.crashes < CRASHES)
        self.crashes += 1
        self.is_down = True

    @action
    def restart(self) -> None:
        require(RESTARTS and self.is_down)
        self.is_down = False

    @final
    def done(self) -> bool:
        return True
{members}"""

DEFAULTS = {
    "kind": "BroadcastHistory",
    "senders": (0,),
    "order": (0,),
    "crashes": 0,
    "restarts": False,
    "promises": ("validity",),
    "is_correct": "p != 1 or not self.is_down",
    "function": "lambda p: ",
    "options": "",
    "send": "broadcast",
    "deliver": "deliver(p, m)",
    "members": "",
}
TRAITOR = {"is_correct": "p != 0"}
RECOVERY = {"crashes": 1, "restarts": True}
ONE_SENDER = {"senders": (0, 0), "order": (0, 1), "promises": ("total_order",)}
MULTICAST = {"kind": "MulticastHistory", "promises": ("global_order",)}
CONSENSUS = {"kind": "ConsensusHistory", "send": "propose", "deliver": "decide(p, m)"}
AGREEMENT = {**CONSENSUS, "promises": ("agreement",)}
BYZANTINE = {
    "kind": "ByzantineBroadcastHistory",
    "deliver": "deliver(p, m, SENDERS[m])",
    "promises": ("validity", "integrity", "consistency", "totality"),
}
TWO_SENDERS = {**ONE_SENDER, "senders": (0, 2)}
UNIFORM_ORDER = {**TWO_SENDERS, "promises": ("uniform_total_order",)}

NO_SENDER = "no correct process broadcasts"
FROM_FIFO = "it follows from FIFO order, since only one process broadcasts"
NO_FAILURE = "no process fails"


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write_spec(changes: dict) -> None:
    Path("log.py").write_text(SPEC.format_map(DEFAULTS | changes), encoding="utf-8")


def checked(changes: dict, **request) -> Outcome:
    write_spec(changes)
    engine = EngineOptions(Engine.PYTHON, cross_check=0)
    (outcome,) = check(CheckRequest("log.py", engine_options=engine, **request))
    assert isinstance(outcome, Outcome), outcome
    return outcome


def reasons(outcome: Outcome) -> dict[str, str]:
    """Return why each guarantee is trivial, or `recovery`."""
    return {
        name.removeprefix("history."): note.text.partition(" (")[2][:-1] or note.kind
        for note in outcome.history_notes
        for name in note.guarantees
    }


QUICK = {
    "traitor": (TRAITOR, {"validity": NO_SENDER}),
    "recovery": (RECOVERY, {"validity": "recovery"}),
}
THOROUGH = {
    "one sender": (ONE_SENDER, {"total_order": FROM_FIFO}),
    "crash": ({"crashes": 1}, {}),
    "nobody": (
        {"is_correct": "p > 5"},
        {"validity": "`is_correct` is false for every process at the start"},
    ),
    "two senders": (TWO_SENDERS, {}),
    "one sender, reordered": ({**ONE_SENDER, "order": (1, 0)}, {}),
    "one message": (
        {"promises": ("fifo_order",)},
        {"fifo_order": "no process delivers two messages"},
    ),
    "declared recovery": (
        {**RECOVERY, "options": ", recovers=True", "promises": ("agreement",)},
        {},
    ),
    "gaps": ({"senders": (0, 0, 0), "order": (0, 2), "promises": ("fifo_with_gaps",)}, {}),
    "gaps, one message of each sender": (
        {"senders": (0, 0, 2), "order": (1, 2), "promises": ("fifo_with_gaps",)},
        {"fifo_with_gaps": "no correct process delivers two messages of one sender"},
    ),
    "one value": (AGREEMENT, {"agreement": "only one value is proposed"}),
    "two values": ({**AGREEMENT, "senders": (0, 2)}, {}),
    "proposals not recorded": ({**AGREEMENT, "order": (7,)}, {}),
    "one decider": (
        {**AGREEMENT, "senders": (0, 2), "deliver": "decide(0, m)"},
        {"agreement": "no two processes decide"},
    ),
    "one correct decider": (
        {**AGREEMENT, "senders": (0, 2), "is_correct": "p == 0"},
        {"agreement": "no two correct processes decide"},
    ),
    "all start down": (
        {"is_correct": "self.sent > 0", "promises": ("agreement",), "options": ", recovers=True"},
        {},
    ),
    "uniform order": (UNIFORM_ORDER, {"uniform_total_order": NO_FAILURE}),
    "uniform order, crash": ({**UNIFORM_ORDER, "crashes": 1}, {}),
    "multicast": ({**ONE_SENDER, **MULTICAST}, {"global_order": FROM_FIFO}),
    "multicast, two senders": ({**TWO_SENDERS, **MULTICAST}, {}),
    "consensus": (
        {**CONSENSUS, "promises": ("validity", "integrity", "uniform_agreement")},
        {"uniform_agreement": NO_FAILURE},
    ),
    "consensus, recovery": ({**CONSENSUS, **RECOVERY}, {"validity": "recovery"}),
    "loyal": (
        {**BYZANTINE, "function": "", "is_correct": "never_fails"},
        {"consistency": NO_FAILURE, "totality": NO_FAILURE},
    ),
    "byzantine": ({**BYZANTINE, **TRAITOR}, {"validity": NO_SENDER, "integrity": NO_SENDER}),
    "byzantine receiver": ({**BYZANTINE, "is_correct": "p != 1"}, {}),
}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("changes", "expected"),
    [pytest.param(*case, id=name) for name, case in QUICK.items()]
    + [pytest.param(*case, id=name, marks=pytest.mark.thorough) for name, case in THOROUGH.items()],
)
def test_check_and_classify_have_the_same_notes(capfd, changes: dict, expected: dict[str, str]):
    outcome = checked(changes)
    assert (outcome.exit_code, reasons(outcome)) == (0, expected)
    assert run(["classify", "log.py", "--engine=python", "--cross-check=off", "--json"]) == 0
    (row,) = json.loads(capfd.readouterr().out)["histories"]
    has_recovery = "recovery" in expected.values()
    assert ("recovers=True" in str(row["notes"])) == has_recovery
    assert row["name"].startswith("unclassified: a process recovers") == has_recovery
    for name in () if has_recovery else (DEFAULTS | changes)["promises"]:
        assert row["guarantees"][name]["reason"] == expected.get(name)


@pytest.mark.thorough
def test_a_note_is_in_every_report_and_is_not_listed_as_untested(capsys):
    text = f"history.validity: trivial ({NO_SENDER})"
    result = to_check_result(checked(TRAITOR))
    assert (result.note, result.untested, result.vacuous) == (text, (), ())
    outputs = {}
    for kind in ("text", "json", "html", "markdown"):
        assert run(["check", "log.py", "--engine=python", f"--report={kind}", "-o", "out"]) == 0
        outputs[kind] = Path("out").read_text(encoding="utf-8")
        assert text in outputs[kind]
    assert schema_errors(json.loads(outputs["json"])) == []
    capsys.readouterr()
    run(["check", "log.py", "--engine=python", "--quiet"])
    assert f"note: Log: {text}" in capsys.readouterr().err


@pytest.mark.thorough
def test_a_large_model_gets_a_note_on_recovery_but_none_on_triviality(monkeypatch):
    monkeypatch.setattr(history_notes, "_TINY_STATES", 0)
    monkeypatch.setattr(history_notes, "_MAX_PYTHON_STATES", 3)
    outcome = checked({**RECOVERY, "is_correct": "p == 2 or (p == 1 and not self.is_down)"})
    assert [note.kind for note in outcome.history_notes] == ["recovery"]


@pytest.mark.thorough
def test_a_second_search_that_reaches_its_limit_shows_nothing(monkeypatch):
    # The orders of delivery are not stored in the first search, so it is the smaller one.
    changes = {**TRAITOR, "members": FORGETFUL, "senders": (0, 0), "order": (0, 1)}
    outcome = checked(changes)
    assert reasons(outcome) == {"validity": NO_SENDER}
    monkeypatch.setattr(history_notes, "_MAX_PYTHON_STATES", outcome.result.statistics.distinct)
    assert checked(changes).history_notes == ()


FORGETFUL = """
    @action
    def repeat(self) -> None:
        require(self.at[1] > 0)
        self.history.deliver(1, 0)
"""


@pytest.mark.thorough
def test_a_note_names_the_constraints_within_which_it_is_true():
    members = "\n    @constraint\n    def calm(self) -> bool:\n        return self.sent < 1\n"
    changes = {**ONE_SENDER, "members": members}
    assert checked(changes).history_notes == ()
    (note,) = checked(changes, within=("calm",)).history_notes
    assert "trivial within calm (" in note.text


@pytest.mark.parametrize("promises", [(), ("validity",)])
def test_there_is_no_second_search_unless_a_guarantee_is_checked(monkeypatch, promises):
    monkeypatch.delattr(history_notes, "_with_optional_covers")
    outcome = checked({**TRAITOR, "promises": promises}, properties=("deadlock",))
    assert (outcome.exit_code, outcome.history_notes) == (0, ())


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("changes", "lowerings", "expected"),
    [
        (TWO_SENDERS, 1, {}),
        ({**TWO_SENDERS, "send": "submit", "options": ", open_group=True"}, 1, {}),
        (ONE_SENDER, 2, {"total_order": FROM_FIFO}),
    ],
)
def test_claims_are_lowered_again_only_if_walks_leave_a_cover(
    monkeypatch, changes: dict, lowerings: int, expected: dict
):
    monkeypatch.setattr(spec_class, "lower_claims", spy := Mock(wraps=spec_class.lower_claims))
    outcome = checked({**changes, "function": "", "is_correct": "never_fails"})
    assert (spy.call_count, reasons(outcome)) == (lowerings, expected)


EXITS = """
    def is_up(self) -> bool:
        if self.is_down:
            raise SystemExit(0)
        return True
"""


@pytest.mark.thorough
def test_an_exit_in_code_that_only_the_covers_call_does_not_end_the_check():
    changes = {**RECOVERY, "promises": ("no_duplication",), "is_correct": "self.is_up()"}
    outcome = checked({**changes, "members": EXITS})
    assert (outcome.exit_code, outcome.history_notes) == (0, ())


def test_a_history_without_promises_gets_a_note():
    outcome = checked({"promises": ()})
    (note,) = outcome.history_notes
    assert (outcome.exit_code, note.guarantees) == (0, ())
    assert note.text.startswith("`history` promises nothing")


def classified(capfd, *arguments: str) -> dict:
    assert run(["classify", *arguments, "--engine=python", "--cross-check=off", "--json"]) == 0
    (row,) = json.loads(capfd.readouterr().out)["histories"]
    return row


@pytest.mark.thorough
def test_a_note_says_that_validity_excuses_a_sender_after_its_recovery(capfd):
    outcome = checked({**RECOVERY, "senders": (1,), "options": ", recovers=True"})
    (note,) = outcome.history_notes
    assert (outcome.exit_code, note.guarantees) == (0, ("history.validity",))
    assert "after a recovery" in note.text
    assert note.text in classified(capfd, "log.py")["notes"]


@pytest.mark.thorough
@pytest.mark.parametrize("kind", [{}, MULTICAST])
def test_validity_is_trivial_if_fairness_makes_every_sender_fail(capfd, kind: dict):
    write_spec({**kind, "is_correct": "p != 0 or self.at[0] == 0"})
    validity = classified(capfd, "log.py")["guarantees"]["validity"]
    assert validity["reason"] == "no fair behaviour tests it"


@pytest.mark.thorough
def test_causal_order_is_trivial_if_its_fifo_part_is(capfd):
    write_spec(TWO_SENDERS)
    path = Path("log.py")  # A delivery may now precede the second broadcast.
    path.write_text(path.read_text().replace("self.sent == len(SENDERS)", "self.at[p] < self.sent"))
    row = classified(capfd, "log.py")
    assert row["name"] == "reliable, totally ordered"
    assert row["guarantees"]["causal_order"]["reason"].startswith("its FIFO part is not tested")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("condition", "advice"),
    [
        ("happened(self.take, 0)", {}),
        ("self.at[0] > old(self).at[0]", {}),
        ("happened(self.send)", {"take": "weak"}),
    ],
)
def test_no_advice_overrides_a_fairness_condition(capfd, condition: str, advice: dict):
    write_spec({"members": f'    @fair("weak")\n    def own(self) -> bool: return {condition}\n'})
    path = Path("log.py")
    text = path.read_text().replace('(fair="weak")\n    def take', "\n    def take")
    path.write_text(f"from modelcheck import fair, happened, old{text}")
    validity = classified(capfd, "log.py")["guarantees"]["validity"]
    assert validity["counterexample"]["missing_fairness"] == advice


@pytest.mark.thorough
def test_promising_everything_adds_no_cover_of_a_recovery():
    covers = checked({}, parameters=(("History.promises", "all"),)).result.covers
    assert "history.some_recovery" not in {cover.name for cover in covers}


@pytest.mark.thorough
def test_a_name_says_that_validity_is_not_tested(capfd):
    write_spec(TRAITOR)
    assert run(["classify", "log.py", "--quiet"]) == 0
    assert capfd.readouterr().out == "Log: uniform reliable; validity not tested\n"


@pytest.mark.thorough
@pytest.mark.parametrize("kind", [{}, MULTICAST, BYZANTINE])
def test_the_native_engine_finds_the_same_notes(monkeypatch, kind: dict):
    changes = {**kind, **RECOVERY, "is_correct": "p == 2 or (p == 1 and not self.is_down)"}
    expected = checked(changes).history_notes
    monkeypatch.setattr(history_notes, "_TINY_STATES", 0)
    monkeypatch.setattr(history_notes, "_WALK_STEPS", 0)
    (outcome,) = check(CheckRequest("log.py", engine_options=EngineOptions(Engine.NATIVE)))
    assert outcome.history_notes == expected
    assert [note.kind for note in expected] == ["recovery", "trivial"]
