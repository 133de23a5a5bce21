"""Every command works on a spec outside the compiled subset, or names the line that stops it."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from support.fixtures import Mc

import modelcheck

pytestmark = pytest.mark.usefixtures("capfd")  # `mc` then returns what child processes print too

SPEC = '''\
"""Nodes ask a server for a loan."""

from dataclasses import dataclass

from modelcheck.lang import *

LIMIT: int = 1


class Node(Symmetric, size=2):
    """Clients."""


@dataclass(frozen=True)
class Ask:
    sender: Node


class Bank(Spec):
    """A server that lends to everyone who asks."""

    network: set[Ask]
    loans: dict[Node, float]

    @init
    def start(self) -> None:
        self.network = set()
        self.loans = {n: 0.0 for n in Node}

    @action
    def ask(self, n: Node) -> None:
        """Send a request."""
        require(self.loans[n] == 0 and Ask(n) not in self.network)
        self.network.add(Ask(n))

    @action(by="the server", fair="weak")
    def grant(self, m: Ask) -> None:
        require(m in self.network)
        self.network.remove(m)
        self.loans[m.sender] += oneof([0.25, 0.5])

    @final
    def done(self) -> bool:
        return all(self.loans.values())

    @invariant
    def within_limit(self) -> bool:
        """The loans never exceed the limit."""
        total = sum(self.loans.values())
        return total <= LIMIT

    @cover
    def lent(self, n: Node) -> bool:
        return self.loans[n] > 0

    @temporal
    def answered(self, n: Node) -> Formula:
        return leads_to(lambda: Ask(n) in self.network, lambda: self.loans[n] > 0)


@variant(breaks="within_limit")
class Generous(Bank):
    @action(by="the server", fair="weak")
    def grant(self, m: Ask) -> None:
        require(m in self.network)
        self.network.remove(m)
        self.loans[m.sender] += oneof([0.25, 0.75])


@variant(breaks="answered")
class Lazy(Bank):
    @action(by="the server")
    def grant(self, m: Ask) -> None:
        super().grant(m)
'''
PLACE = "bank.py:23"
"""The field of floats."""


@pytest.fixture(autouse=True)
def _in_folder_with_spec(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "200")
    Path("bank.py").write_text(SPEC, encoding="utf-8")


@pytest.mark.thorough
def test_a_spec_and_its_variants_get_one_note(mc: Mc) -> None:
    done = mc("check bank.py --variant all")
    assert (
        done.code,
        done.err.count(PLACE),
        done.out.count(PLACE),
        done.out.count("  as declared"),
    ) == (0, 1, 0, 3)
    assert "16 distinct" in done.out  # Each of two nodes is idle, asking, or has one of two loans.
    assert "without symmetry reduction" in done.err
    assert "unreached clauses, unused parameters, vacuous liveness" in done.out


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command", ["check", "check --json", "simulate --runs 1", "sweep -p Node=1..2"]
)
def test_the_note_precedes_the_first_step(command: str, mc: Mc) -> None:
    loud = SPEC.replace('"""Send a request."""', 'print("a step", file=__import__("sys").stderr)')
    Path("bank.py").write_text(loud, encoding="utf-8")
    err = mc(f"{command} bank.py").err
    assert err.count(PLACE) == 1
    # Each cell of a sweep runs in a child, whose first steps may overtake the note.
    assert err.index(PLACE) < (err.rindex if "sweep" in command else err.index)("a step")


@pytest.mark.thorough
def test_a_report_file_has_the_note(mc: Mc) -> None:
    mc("check bank.py --report text -o report.txt")
    assert PLACE in Path("report.txt").read_text(encoding="utf-8")


BLOCKED = """\
from modelcheck import Spec, action, invariant

class Commit(Spec):
    writes: dict[str, int] = {"a": 0, "b": 1}
    n: int = 0

    @action
    def halve(self):
        self.n = int(self.n > 3 / (self.n + 2))

    @action
    def commit(self):
        '''The compiler has a last_key here.'''
        for key in self.writes:
            if self.writes[key] > 1:
                break
        else:
            for key in self.writes:
                self.writes[key] = 1

    @invariant
    def few(self):
        return len({v: k for k, v in self.writes.items()}) < 3
"""


@pytest.mark.thorough
def test_the_note_lists_the_blockers_of_every_action_and_claim_in_the_users_terms(mc: Mc) -> None:
    Path("commit.py").write_text(BLOCKED, encoding="utf-8")
    done = mc("check commit.py")
    found = re.findall(r"commit.py:(\d+): .*?\[(MC\d+)\]", done.err, re.DOTALL)
    assert (done.code, found) == (0, [("9", "MC136"), ("16", "MC189"), ("23", "MC190")])
    assert "last_key" not in done.err


@pytest.mark.usefixtures("without_order_presumption")
def test_a_local_that_the_compiler_renames_is_not_named(mc: Mc) -> None:
    loop = "x = 1; x = [x]\n        for v in self.writes.values(): x = [v, len(x)]"
    Path("commit.py").write_text(
        BLOCKED.replace("self.n = int(self.n > 3 / (self.n + 2))", loop), "utf-8"
    )
    err = mc("bmc commit.py").err
    assert "error[MC188]: `x` is read here" in err


@pytest.mark.parametrize("use", ['y = f"{[x]}"', "y = x > 2 / self.n", 'y = f"{[self.reset()]}"'])
def test_no_message_or_help_names_a_temporary(use: str, mc: Mc) -> None:
    body = (
        f"x = [1]; x = self.n; self.reset(); {use}\n    def reset(self): self.n = 0; return self.n"
    )
    Path("commit.py").write_text(
        BLOCKED.replace("self.n = int(self.n > 3 / (self.n + 2))", body), "utf-8"
    )
    err = mc("check commit.py --engine native").err
    assert "commit.py:9" in err
    assert not re.search(r"x_\d|`value", err)


@pytest.mark.thorough
def test_a_helper_that_is_inlined_twice_gives_one_reason(mc: Mc) -> None:
    spec = """\
from modelcheck import Spec, action
class Cell:
    def __init__(self): self.n = 0
class Handle:
    def __init__(self, cell): self.cell = cell
    def flip(self): self.cell.n = 1 - self.cell.n
class Cells(Spec):
    cell: Cell = Cell()
    @action
    def step(self):
        Handle(self.cell).flip()
        Handle(self.cell).flip(); Handle(self.cell).flip()
"""
    Path("cells.py").write_text(spec, encoding="utf-8")
    reasons = mc("check cells.py --json").json["not_compiled"]
    assert {reasons.count(reason) for reason in reasons} == {1}


@pytest.mark.thorough
def test_a_violation_quotes_the_claim_and_its_fields(mc: Mc) -> None:
    done = mc("check bank.py::Generous")
    assert done.code == 12
    assert "return total <= LIMIT" in done.out
    assert "self.loans    {Node1: 0.75, Node2: 0.75}" in done.out


@pytest.mark.thorough
@pytest.mark.parametrize("form", ["html", "junit", "sarif"])
def test_a_report_has_the_note(form: str, mc: Mc) -> None:
    done = mc(f"check bank.py::Lazy --report {form}")
    assert done.code == 13
    assert "not compiled, so its check is slower" in done.out


@pytest.mark.thorough
@pytest.mark.parametrize("variant", ["Generous", "Lazy"])
def test_a_saved_trace_is_replayed_and_explained(variant: str, mc: Mc) -> None:
    mc(f"check bank.py::{variant} --report json -o run.json")
    report = json.loads(Path("run.json").read_text(encoding="utf-8"))
    assert [(each["code"], each["line"]) for each in report["not_compiled"]] == [("MC203", 23)]
    assert ("vacuous_liveness" in report["skipped_checks"]) == (variant == "Lazy")
    assert mc(f"replay bank.py::{variant} run.json").out.startswith("allowed")
    assert "this is false:" in mc("why run.json").out


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command", ["simulate bank.py::Generous", "sweep bank.py::Generous -p Node=1..2"]
)
def test_other_searches_find_the_violation(command: str, mc: Mc) -> None:
    done = mc(command)
    assert (done.code, (done.out + done.err).count(PLACE)) == (12, 1)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "command", ["check --engine native", "prove", "bmc", "export", "dump", "mutate", "doc"]
)
def test_a_command_that_needs_the_ir_names_the_line(command: str, mc: Mc) -> None:
    done = mc(f"{command} bank.py")
    assert done.code == 150
    assert "error[MC299]" in done.err
    assert f"--> {PLACE}:" in done.err


@pytest.mark.thorough
def test_the_gate_writes_a_manifest_and_passes(mc: Mc) -> None:
    assert mc("gate . --write --yes").code == 0
    assert "distinctStates = 16" in Path("bank.toml").read_text(encoding="utf-8")
    done = mc("gate .")
    assert (done.code, done.err.count(PLACE)) == (0, 1)


@pytest.mark.thorough
def test_the_api_returns_the_verdict_and_the_note() -> None:
    result = modelcheck.check("bank.py::Generous")
    assert result.claims["within_limit"].verdict == "violated"
    assert [(each.code, each.line) for each in result.not_compiled] == [("MC203", 23)]
    assert PLACE in str(result.note)


@pytest.mark.thorough
def test_the_note_on_a_slow_mode_is_wrapped(monkeypatch: pytest.MonkeyPatch, mc: Mc) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setattr("modelcheck.engines.python.tier.system._MIN_SLOW_STATES", 1)
    Path("bank.py").write_text(SPEC.replace('"""Send a request."""', "vars(self)"), "utf-8")
    err = mc("check bank.py::Bank").err
    (line,) = (line for line in err.splitlines() if "is slowed" in line)
    assert len(line) <= 80


@pytest.mark.thorough
def test_a_slow_mode_is_noted_once_and_before_the_search_ends(
    monkeypatch: pytest.MonkeyPatch, mc: Mc
) -> None:
    monkeypatch.setattr("modelcheck.engines.python.tier.system._MIN_SLOW_STATES", 1)
    monkeypatch.setattr("modelcheck.limits._PROGRESS_INTERVAL_S", 0)
    Path("bank.py").write_text(SPEC.replace('"""Send a request."""', "vars(self)"), "utf-8")
    assert mc("check bank.py::Bank").err.count("Bank: the search is slowed") == 1
    monkeypatch.setattr("modelcheck.cli.result_printer.result_notes", lambda _outcome: [])
    assert "Bank: the search is slowed" in mc("check bank.py::Bank").err


@pytest.mark.thorough
@pytest.mark.parametrize(("flags", "notes"), [("--workers 8", 1), ("--workers 1", 0), ("", 0)])
def test_a_note_says_that_the_python_engine_ignores_workers(flags: str, notes: int, mc: Mc) -> None:
    errors = mc(f"check bank.py::Bank {flags}").err
    assert errors.count("workers, because a search that is not compiled") == notes
