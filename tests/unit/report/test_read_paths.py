"""For a claim that has no IR, `where:` has the paths that it reads."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough

LIBRARY = """
class Worker:
    def __init__(self):
        self.options = {f"option_{n}": n for n in range(40)}
        self.__failures, self.name, self.peer = 0, "worker", None

    def fail(self):
        self.__failures += 1

    @property
    def failures(self):
        return self.__failures

    def is_healthy(self):
        return not self.failures
"""
SPEC = """
from worker_library import Worker
from modelcheck import *

class Pool(Spec):
    ratio: float = 0.5
    workers: list[Worker]

    @init
    def start(self):
        self.workers = [Worker(), Worker()]
        {setup}

    @action
    def fail(self):
        require(self.workers[1].is_healthy())
        self.workers[1].fail()

    @{kind}
    def claim(self{parameters}):
        return {claim}
"""
FIRST, SECOND = "self.workers[0]._Worker__failures 0", "self.workers[1]._Worker__failures 1"


@pytest.fixture(autouse=True)
def library(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("worker_library.py").write_text(LIBRARY, encoding="utf-8")


def report(
    claim: str, kind: str = "invariant", parameters: str = "", setup: str = "", form: str = "text"
) -> str:
    source = SPEC.format(claim=claim, kind=kind, parameters=parameters, setup=setup)
    Path("spec.py").write_text(source, encoding="utf-8")
    run(["check", "spec.py", "--workers", "1", "--report", form, "-o", "out"])
    return " ".join(Path("out").read_text(encoding="utf-8").split())


@pytest.mark.parametrize(
    ("claim", "expected"),
    [
        ("self.workers[1].failures == 0", SECOND),
        ("self.workers[1].is_healthy()", SECOND),
        ("all(worker.is_healthy() for worker in self.workers)", f"{FIRST} {SECOND}"),
        ("self.workers[-1].is_healthy()", f"{FIRST} {SECOND}"),
        ("1 // (1 - self.workers[1].failures)", SECOND),
    ],
)
def test_only_the_attributes_that_a_claim_reads_are_shown(claim: str, expected: str) -> None:
    assert f"where: {expected} model" in report(claim)


def test_a_parameter_selects_its_entry() -> None:
    text = report("self.workers[int(last)].is_healthy()", parameters=", last: bool")
    assert f"where: {FIRST} {SECOND} model" in text
    setup = "self.workers = dict(zip((False, True), self.workers))"
    text = report("self.workers[last].is_healthy()", parameters=", last: bool", setup=setup)
    assert "where: self.workers[True]._Worker__failures 1 model" in text


@pytest.mark.parametrize("read", ["getattr(w, 'NAME'.lower())", "[*vars(w).values()]"])
def test_an_object_that_is_read_by_computed_names_is_shown_whole(read: str) -> None:
    assert '"worker"' in report(f"all({read} and w.is_healthy() for w in self.workers)")


def test_a_step_invariant_shows_both_states() -> None:
    text = report("old(self).workers[1].failures == self.workers[1].failures", "step_invariant")
    assert f"where: old(self).workers[1]._Worker__failures 0 {SECOND} model" in text


def test_a_deadlock_shows_what_the_final_method_reads() -> None:
    assert f"where: {SECOND} state" in report("self.workers[1].is_healthy()", "final")


def test_a_reference_leads_to_the_attributes_of_its_object() -> None:
    setup = "self.workers[0].peer, self.workers[1].peer = reversed(self.workers)"
    text = report("self.workers[0].peer.is_healthy()", setup=setup)
    assert "self.workers[0].peer <self.workers[1]>" in text
    assert SECOND in text
    assert "option_" not in text


def test_an_object_of_which_nothing_is_read_is_cut_short() -> None:
    text = report("len(self.workers) < 2")
    assert "self.workers[1] Worker(" in text
    assert "option_39" not in text


def test_the_html_report_has_the_same_paths() -> None:
    page = report("self.workers[1].is_healthy()", form="html")
    assert ">self.workers[1]._Worker__failures<" in page
