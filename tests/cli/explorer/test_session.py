"""What the explorer's calls answer, without a server or a worker process."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from support.documents.json_schema import schema_errors

from modelcheck.cli.main import run
from modelcheck.explorer.server.protocol import (
    CALLS,
    BadRequest,
    ExploreRequest,
    TraceFile,
    parse_call,
)
from modelcheck.explorer.server.session import Session, serve_calls
from modelcheck.source.diagnostic import ConfigError

SPEC = """\
from modelcheck.lang import Spec, action, cover, init, invariant, oneof, require

TOP = 3


class Stairs(Spec):
    n: int
    is_slipping: bool

    @init
    def start(self) -> None:
        self.n = 0
        self.is_slipping = False

    @action
    def up(self) -> None:
        require(0 <= self.n < TOP and not self.is_slipping)
        self.n += 1

    @action
    def rest(self) -> None:
        require(self.n == TOP)

    @action
    def slip(self) -> None:
        require(self.n == 1 and not self.is_slipping)
        self.is_slipping = True

    @action
    def fall(self) -> None:
        require(self.is_slipping)
        self.n = -1

    @invariant
    def above_ground(self) -> bool:
        return self.n >= 0

    @cover
    def at_top(self) -> bool:
        return self.n == TOP
"""
UP = ["init", "up()"]
FALL = [*UP, "slip()", "fall()"]


def ask(session: Session, name: str, /, **body: object) -> Any:
    return json.loads(json.dumps(session.answer(parse_call(CALLS[name], body))))


@pytest.fixture(scope="module")
def path(tmp_path_factory) -> Path:
    path = tmp_path_factory.mktemp("stairs") / "stairs.py"
    path.write_text(SPEC)
    return path


@pytest.fixture(scope="module")
def session(path: Path) -> Session:
    return Session(ExploreRequest(str(path)))


@pytest.mark.parametrize(
    ("name", "body", "message"),
    [
        ("view", {"trace": "init"}, "`trace` must be of type list[str]"),
        ("view", {"trace": [["init"]]}, "`trace` must be of type list[str]"),
        ("view", {"at": True}, "`at` must be of type int | None"),
        ("view", {"page": 1.0}, "`page` must be of type int"),
        ("search", {"target": None}, "`target` must be of type str"),
        ("load", {"path": "run.json"}, "the request has the unknown key 'path'"),
        ("random", {"count": 1001}, "`count` must be between 0 and 1000"),
    ],
)
def test_a_malformed_call_is_rejected(name: str, body: dict[str, object], message: str) -> None:
    with pytest.raises(BadRequest) as raised:
        parse_call(CALLS[name], body)
    assert str(raised.value) == message


@pytest.mark.thorough
def test_a_view_keeps_the_possible_prefix_and_says_why(session: Session) -> None:
    view = ask(session, "view", trace=[*UP, "fall()", "up()"])
    assert view["trace"] == UP
    assert "require(self.is_slipping)" in view["dropped"]
    for trace in ([], ["init[7]", "up()"]):
        assert ask(session, "view", trace=trace)["trace"] == ["init"]


@pytest.mark.parametrize("number", [-(10**30), -1, 10**30])
def test_a_step_or_page_number_out_of_range_is_clamped(session: Session, number: int) -> None:
    assert "up" in ask(session, "view", trace=UP, at=number, page=number)["fragments"]["steps"]
    assert len(ask(session, "marks", trace=UP, at=number)["trace"]) == 2


def test_text_in_a_call_is_not_evaluated(session: Session, tmp_path: Path) -> None:
    code = f"open({str(tmp_path / 'made')!r}, 'w')"
    view = ask(session, "view", trace=["init", f"up({code})"], query=code)
    assert view["trace"] == ["init"]
    assert ask(session, "marks", steps=[code])["steps"] == {}
    with pytest.raises(ConfigError):
        ask(session, "search", target=code)
    assert not [*tmp_path.iterdir()]


@pytest.mark.parametrize("name", ["random", "search", "marks", "save"])
def test_other_calls_refuse_an_impossible_trace(session: Session, name: str) -> None:
    with pytest.raises(BadRequest, match=r"not possible: fall\(\) is disabled"):
        ask(session, name, trace=["init", "fall()"])


def test_the_seed_determines_the_random_steps(session: Session) -> None:
    walks = [ask(session, "random", count=2, seed=seed)["trace"] for seed in [*range(8)] * 2]
    assert walks[:8] == walks[8:]
    assert {tuple(each) for each in walks} == {(*UP, "up()"), (*UP, "slip()")}


def test_a_search_extends_the_trace_or_says_why_not(session: Session) -> None:
    assert ask(session, "search", trace=UP)["trace"] == FALL
    assert ask(session, "search", target="at_top")["trace"] == [*UP, "up()", "up()"]
    answer = ask(session, "search", trace=[*UP, "up()"])
    assert "trace" not in answer
    assert answer["message"].startswith("No safety violation")


def test_marks_cover_the_whole_trace_and_the_steps_from_the_selected_state(session) -> None:
    marks = ask(session, "marks", trace=FALL, at=1, steps=["up()", "slip()"])
    outlooks = {key: mark["outlook"] for key, mark in marks["steps"].items()}
    assert outlooks == {"up()": "avoidable", "slip()": "unavoidable"}
    expected = ["avoidable", "avoidable", "unavoidable", "violated"]
    assert [each["outlook"] for each in marks["trace"]] == expected


def test_each_trace_of_a_report_is_loaded(session: Session) -> None:
    top = [*UP, "up()", "up()"]
    fall, climb = (json.loads(ask(session, "save", trace=each)["text"]) for each in (FALL, top))
    assert ask(session, "load", text=json.dumps(fall | {"covers": climb["covers"]}))["traces"] == [
        {"name": "above_ground", "trace": FALL, "dropped": ""},
        {"name": "at_top", "trace": top, "dropped": ""},
    ]


def test_only_a_trace_on_the_command_line_sets_the_parameters(session, path: Path) -> None:
    trace = [*UP, "rest()"]
    text = ask(Session(ExploreRequest(str(path), (("TOP", "1"),))), "save", trace=trace)["text"]
    (uploaded,) = ask(session, "load", text=text)["traces"]
    assert uploaded["trace"] == UP
    assert "TOP=1" in uploaded["dropped"]
    started = Session(ExploreRequest(str(path), trace=TraceFile(Path("gone.json"), text)))
    assert ask(started, "start")["trace"] == trace
    assert ask(session, "start")["trace"] == []


def test_nothing_is_saved_before_an_initial_state_is_chosen(tmp_path: Path) -> None:
    path = tmp_path / "choice.py"
    path.write_text(SPEC.replace("self.n = 0", "self.n = oneof([0, 1])"))
    session = Session(ExploreRequest(str(path)))
    assert ask(session, "view")["trace"] == []
    assert ask(session, "search")["trace"] == ["init[1]", "slip()", "fall()"]
    with pytest.raises(BadRequest, match="choose an initial state"):
        ask(session, "save")


def test_a_random_walk_ends_at_a_violation_and_where_nothing_changes(session: Session) -> None:
    walks = {tuple(ask(session, "random", count=10, seed=seed)["trace"]) for seed in range(8)}
    assert walks == {tuple(FALL), (*UP, "up()", "up()")}
    assert ask(session, "random", trace=FALL, count=10)["trace"] == [*FALL, "fall()"]


@pytest.mark.parametrize(
    ("trace", "verdict", "exit_code"),
    [(UP, "inconclusive", 20), ([*UP, "up()", "up()"], "inconclusive", 20), (FALL, "violated", 12)],
)
def test_a_saved_trace_is_a_valid_report(session: Session, trace, verdict, exit_code) -> None:
    pytest.importorskip("jsonschema")
    report = json.loads(ask(session, "save", trace=trace)["text"])
    assert schema_errors(report) == []
    assert (report["verdict"], report["exit_code"]) == (verdict, exit_code)


def test_why_explains_a_violation_before_the_end_or_says_there_is_none(tmp_path, capsys) -> None:
    path, saved = tmp_path / "middle.py", tmp_path / "saved.json"
    path.write_text(SPEC.replace("return self.n >= 0", "return self.n != 2"))
    session = Session(ExploreRequest(str(path)))
    saved.write_text(ask(session, "save", trace=[*UP, "up()", "up()"])["text"])
    assert run(["why", str(saved)]) == 0
    assert capsys.readouterr().out.startswith("violated   above_ground")
    saved.write_text(ask(session, "save", trace=UP)["text"])
    assert run(["why", str(saved)]) == 2
    assert "saved without a violation or a cover" in capsys.readouterr().err


DOOR = """\
from modelcheck.lang import Formula, Spec, action, eventually, init, require, temporal


class Door(Spec):
    is_open: bool
    has_left: bool

    @init
    def start(self) -> None:
        self.is_open = False
        self.has_left = False

    @action(fair="weak")
    def swing(self) -> None:
        self.is_open = not self.is_open

    @action(fair="weak")
    def leave(self) -> None:
        require(self.is_open)
        self.has_left = True

    @temporal
    def leaves(self, wants: bool) -> Formula:
        return eventually(lambda: self.has_left or not wants)
"""
SWINGS = ["init", "swing()", "swing()"]
LASSO = '["leaves",{"wants":true},0]'


@pytest.fixture(scope="module")
def door(path: Path) -> Session:
    path.with_name("door.py").write_text(DOOR)
    return Session(ExploreRequest(str(path.with_name("door.py"))))


def test_a_lasso_is_found_drawn_saved_and_loaded_with_its_loop(door, tmp_path, capsys) -> None:
    found = ask(door, "search", target="leaves")
    assert (found["trace"], found["violation"]) == (SWINGS, LASSO)
    view = ask(door, "view", trace=SWINGS, violation=LASSO)
    assert "steps 1 to 2 repeat forever" in view["fragments"]["trace"]
    text = ask(door, "save", trace=SWINGS, violation=LASSO)["text"]
    assert ask(door, "load", text=text)["traces"][0]["violation"] == LASSO
    (tmp_path / "lasso.json").write_text(text)
    assert run(["why", str(tmp_path / "lasso.json")]) == 0
    assert "leaves" in capsys.readouterr().out


@pytest.mark.parametrize(
    "violation",
    [
        '["leaves",{"wants":false},0]',  # The claim is true.
        '["leaves",{"wants":true},1]',  # The loop does not close.
        '["leaves",{"wants":true},2]',  # Stuttering is unfair to `swing`.
        '["leaves",{"wants":true},null]',
        '["leaves",{"wants":true},3]',
        '["leaves",{"wants":"x"},0]',
        '["leaves",{},0]',
        '["gone",{},0]',
        "[",
    ],
)
def test_a_violation_that_the_trace_does_not_show_is_dropped(door: Session, violation: str) -> None:
    view = ask(door, "view", trace=SWINGS, violation=violation)
    assert "violation" not in view
    assert "Violated" not in view["fragments"]["status"]


@pytest.mark.thorough
def test_an_endless_action_of_the_python_tier_can_be_skipped(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("modelcheck.explorer.server.session.tune_runtime", lambda: None)
    path = tmp_path / "endless.py"
    endless = SPEC.replace("self.n = -1", "while self.n * 0.5 > 0: pass")
    path.write_text(endless)
    slipped = FALL[:-1]
    calls = [CALLS["view"](slipped), *(CALLS["view"](e, skip=["fall"]) for e in (slipped, UP))]
    _, stopped, stuck, earlier = serve_calls(ExploreRequest(str(path)), calls)
    assert (stopped["error"][:12], stopped["actions"]) == ("error[MC406]", ["fall"])
    assert "Deadlock" not in stuck["fragments"]["status"]
    assert "<b>fall</b>" not in stuck["fragments"]["steps"]
    assert "2 enabled steps" in earlier["fragments"]["steps"]


@pytest.mark.thorough
def test_the_diagram_shows_the_whole_of_a_deeply_nested_action_name() -> None:
    layers = Session(ExploreRequest(str(Path(__file__).parents[3] / "specs/broadcast_layers.py")))
    position = layers.stepper.start
    for ending in ("broadcast", "requests.receive", "links.receive"):
        position = position.take(next(e for e in position.steps if e.step.action.endswith(ending)))
    diagram = ask(layers, "view", trace=[*position.keys])["fragments"]["trace"]
    assert f"<b>{position.trace.steps[-1].action}</b>" in diagram.replace("<wbr>", "")


@pytest.mark.thorough
def test_a_worker_answers_whatever_is_raised(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("modelcheck.explorer.server.session.tune_runtime", lambda: None)
    path = tmp_path / "raises.py"
    raising = SPEC.replace("self.n = -1", "raise KeyboardInterrupt")
    path.write_text(raising.replace("self.n == TOP)", "1 // (self.n - 2) == 9)"))
    calls = [CALLS["view"](FALL), CALLS["load"]("{"), CALLS["view"]([*UP, "up()", "rest()"])]
    _, interrupted, upload, failing = serve_calls(ExploreRequest(str(path)), calls)
    assert (interrupted["kind"], upload["kind"]) == ("step", "request")
    assert "raises.py:32:9" in interrupted["error"]
    assert upload["error"].startswith("error[MC330]")
    assert "ZeroDivisionError" in failing["fragments"]["status"]
