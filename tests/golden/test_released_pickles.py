"""The results that 0.6.0 or 0.6.1 pickled open whole.

`released/cff38eb48-pickles/write` has the commands. Never run them or edit their spec.
"""

from __future__ import annotations

import json
import pickle
import subprocess
import sys
from copy import copy
from pathlib import Path
from typing import get_args

import pytest

from modelcheck import Map
from modelcheck.api.result import CheckResult, Form, Record

FOLDER = Path(__file__).parent / "released" / "cff38eb48-pickles"


def load(release: str) -> dict[str, CheckResult]:
    results = pickle.loads((FOLDER / f"{release}.pickle").read_bytes())  # noqa: S301  # our own
    return results | {"Losing": results["Post"].twins[0]}


@pytest.fixture(params=["0.6.0", "0.6.1"])
def results(request: pytest.FixtureRequest) -> dict[str, CheckResult]:
    return load(request.param)


def test_the_results_print_as_they_did(results):
    assert [*map(repr, results.values())] == [
        "<post.py::Unread: violated (is_unread)>",
        "<post.py::Blinker: violated (reaches_two)>",
        "<post.py::Halves: violated (is_large)>",
        "<post.py::Post: holds, and 1 variant>",
        "<post.py::Losing: as declared (sees_only_sent)>",
    ]
    assert results["Blinker"].claims["reaches_two"].run.loop == 0
    assert results["Halves"].not_compiled


def test_later_attributes_have_true_values(results):
    assert [name for name, result in results.items() if result.no_violation_found] == ["Post"]
    assert results["Post"].dead_messages is None
    assert results["Unread"].claims["is_unread"].stack == ()


def test_a_set_of_records_is_equal_whichever_process_has_hashed_it():
    results = load("0.6.0")
    assert results == load("0.6.1")
    state = results["Unread"].claims["is_unread"].run.steps[-1].state
    assert state["seen"] == {Record("Letter", Map({"to": "Node1"}))}


@pytest.mark.parametrize("form", get_args(Form))
def test_every_report_can_be_rendered(results, form):
    for result in results.values():
        assert "internal error" not in result.report(form)


def test_a_report_has_the_verdict_and_the_counts(results):
    for result in results.values():
        report = json.loads(result.report("json"))
        assert (report["verdict"], report["distinct"]) == (result.verdict, result.figures.distinct)


@pytest.mark.parametrize(
    ("name", "text"),
    [("conform", "the spec has {Letter(Node1)}"), ("classify", 'a delivered "1" twice')],
)
def test_the_result_of_a_log_opens_in_a_new_process(name, text):
    script = "import pickle, sys; print(pickle.load(sys.stdin.buffer).report())"
    pickled = (FOLDER / f"{name}.pickle").read_bytes()
    assert text in subprocess.check_output([sys.executable, "-c", script], input=pickled).decode()


def test_a_subclass_of_map_may_choose_its_own_state():
    class Plain(Map):
        def __getstate__(self):
            return {"_items": dict(self), "_hash": None}

    assert copy(Plain({1: 2})) == Map({1: 2})
