"""`mc conform` does not guess sizes or meanings, and its searches end."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.commands import conform as command
from modelcheck.limits import TimeLimitExceeded

CLUB = """
from modelcheck import Spec, Symmetric, action, assume, init, invariant, require


class Node(Symmetric, size=3): ...


class Club(Spec):
    view: dict[Node, dict[Node, dict[Node, bool]]]
    ticks: int
    clock: int

    @init
    def start(self) -> None:
        self.view = {}
        self.ticks = 0
        self.clock = 0

    @action
    def join(self, n: Node) -> None:
        require(n not in self.view)
        self.view[n] = {}

    @action
    def idle(self, n: Node) -> None:
        pass

    @action
    def tick(self) -> None:
        self.ticks += 2

    @invariant
    def is_even(self) -> bool:
        return self.ticks % 2 == 0

    @invariant(lemma=True)
    def is_stopped(self) -> bool:
        return self.ticks == 0


class Quorum(Club):
    @assume
    def has_three(self) -> bool:
        return len(Node) >= 3
"""
JOIN, JOIN_A = {"event": "join"}, {"event": "join", "n": "a"}


@pytest.fixture
def conform(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("club.py").write_text(CLUB)

    def call(entries: list[dict], *options: str, spec: str = "Club") -> dict:
        Path("a.jsonl").write_text("".join(f"{json.dumps(each)}\n" for each in entries))
        run(["conform", f"club.py::{spec}", "a.jsonl", "--json", *options])
        return json.loads(capsys.readouterr().out)

    return call


@pytest.mark.thorough
def test_a_log_that_needs_unnamed_elements_conforms_at_the_size_of_the_spec(conform) -> None:
    report = conform([JOIN_A, JOIN])
    assert (report["verdict"], report["sizes"]) == ("conforms", {"Node": 3})
    assert conform([JOIN_A, JOIN], "-p", "Node=1")["verdict"] == "differs"


def test_a_log_that_needs_more_elements_than_the_spec_has_is_inconclusive(conform) -> None:
    report = conform([JOIN] * 4)
    assert (report["exit_code"], report["reason"]) == (20, "sizes")


def test_a_log_differs_if_further_elements_do_not_help(conform) -> None:
    report = conform([JOIN_A, JOIN_A, JOIN])
    assert (report["verdict"], report["spec_sizes"]) == ("differs", {"Node": 3})


def test_a_log_does_not_differ_at_sizes_that_the_spec_excludes(conform) -> None:
    assert conform([JOIN_A, JOIN_A], spec="Quorum")["reason"] == "sizes"


@pytest.mark.thorough
def test_infinitely_many_hidden_steps_end_with_the_suspect_line(conform, monkeypatch) -> None:
    monkeypatch.setattr(command, "PATIENCE_S", 0.0)
    entries = [JOIN_A | {"ticks": 4}, {"event": "idle", "n": "a", "ticks": 7}]
    report = conform(entries, "--hidden", "tick")
    assert (report["exit_code"], report["reason"]) == (20, "stalled")
    assert report["divergence"]["blamed"]["line"] == 2


@pytest.mark.parametrize(
    ("explained", "stopped_at"),
    [
        (lambda _: 0, 11),
        (lambda second: min(second, 100), 211),
        (lambda second: 10_000 if second == 1 else second, 63),
        (lambda second: second, None),
    ],
)
def test_a_search_is_stopped_only_once_it_gets_no_farther(explained, stopped_at) -> None:
    now = [0]
    _, observe = command.stall_deadline(lambda: now[0])
    try:
        for now[0] in range(1, 1000):
            observe(explained(now[0]))
    except TimeLimitExceeded:
        assert now[0] == stopped_at
    else:
        assert stopped_at is None


def test_an_empty_object_is_the_entry_of_the_actor_or_else_the_whole_dict(conform) -> None:
    entries = [{"event": name, "n": n, "view": {}} for name, n in (("idle", "a"), ("join", "a"))]
    report = conform([*entries, {"event": "idle", "n": "b", "view": {}}])
    assert (report["verdict"], report["divergence"]["blamed"]["line"]) == ("differs", 3)


def test_a_value_that_fits_a_dict_and_its_entry_is_an_error(conform) -> None:
    (finding,) = conform([JOIN_A | {"view": {"a": {}}}])["findings"]
    assert (finding["code"], finding["line"]) == ("MC827", 1)


def test_lemmas_are_checked_only_by_name_and_then_at_any_cost(conform, monkeypatch) -> None:
    claims = conform([{"event": "tick"}], "--claims")["claims"]
    assert (claims["holding"], claims["unselected"]) == (["is_even"], ["is_stopped"])
    monkeypatch.setattr("modelcheck.conformance.search.witness.MAX_EVALUATIONS", 0)
    assert conform([{"event": "tick"}], "--property", "is_stopped")["verdict"] == "violated"
    assert conform([{"event": "tick"}], "--property", "is_odd")["exit_code"] == 2


def test_a_key_of_the_format_that_looks_like_a_checked_value_is_reported(conform) -> None:
    report = conform([JOIN_A | {"clock": 7, "time": 1, "result": "ok"}])
    assert report["unchecked"] == {"clock": 1, "result": 1}
