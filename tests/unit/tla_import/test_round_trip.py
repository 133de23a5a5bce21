"""The whole command on real files: exported library specs, and modules as editors save them."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path

import pytest

from modelcheck import check
from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough

SPECS = Path(__file__).parents[3] / "specs"
MODULE = r"""Notes before the module.
---- MODULE Desk ----
EXTENDS Naturals
CONSTANTS Clerk, Nil
VARIABLES open, served, clerk, lost
Ticket == [number : 1..2, urgent : {FALSE}]
Init == open = Ticket /\ served = [c \in Clerk |-> 0] /\ clerk = Nil /\ lost = {}
Arrive == clerk = Nil /\ clerk' \in Clerk /\ UNCHANGED <<open, served, lost>>
Current == IF open = {} THEN Nil ELSE clerk
\* Café
Serve(t) == /\ t \in open \cup lost
            /\ IF clerk = Nil THEN FALSE ELSE TRUE
            /\ open' = (open \cup lost) \ {t}
            /\ served' = [served EXCEPT ![Current] = @ + 1]
            /\ UNCHANGED <<clerk, lost>>
Next == Arrive \/ \E t \in Ticket : Serve(t)
Spec == /\ Init /\ [][Next]_<<open, served, clerk, lost>> /\ WF_clerk(Arrive)
        /\ \A n \in {1, 2} : \A t \in {u \in Ticket : u.number = n} : WF_open(Serve(t))
Served == \A t \in Ticket : <>(t \notin open)
====
Notes after it."""
CONFIG = "SPECIFICATION Spec\nCONSTANTS Clerk = {a, b} Nil = Nil\nPROPERTY Served\n"


def imported(module, *flags):
    config, spec = module.with_suffix(".cfg"), module.with_name("imported.py")
    config.write_bytes(config.read_bytes() + b"\nCHECK_DEADLOCK FALSE\n")
    assert run(["import", str(module), "-o", str(spec), *flags]) == 0
    lint = sys.executable, "-m", "ruff", "check", "--isolated", "--no-cache", spec
    subprocess.run(lint, check=True)
    return spec


@pytest.mark.parametrize("name", ["two_phase_commit", "peterson", "leases", "g_counter"])
def test_an_exported_spec_comes_back_with_the_same_states(name, tmp_path):
    original = SPECS / f"{name}.py"
    assert run(["export", str(original), "-o", str(tmp_path), "--symmetry=off"]) == 0
    (config,) = tmp_path.glob("*.cfg")
    spec = imported(config.with_suffix(".tla"), "--choose=least")
    before, after = (check(path, symmetry=False) for path in (original, spec))
    assert after.verdict == "holds"
    assert after.figures.distinct == before.figures.distinct
    assert after.figures.depth == before.figures.depth


@pytest.mark.parametrize("is_windows", [False, True])
def test_claims_over_records_and_dependent_sets_are_compiled(is_windows, tmp_path):
    text = MODULE.replace(r"\in ", "∈ ").replace("/\\", "∧") if is_windows else MODULE
    options = {"encoding": "utf-8-sig", "newline": "\r\n"} if is_windows else {"encoding": "utf-8"}
    (tmp_path / "Desk.tla").write_text(text, **options)
    (tmp_path / "Desk.cfg").write_text(CONFIG, **options)
    result = check(imported(tmp_path / "Desk.tla"), engine="native")
    assert (result.verdict, result.figures.distinct) == ("holds", 1 + 2 * 4)


def test_a_choice_between_two_sets_is_not_rewritten_as_their_minimum(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "Smaller.tla").write_text(r"""---- MODULE Smaller ----
VARIABLES a, b, kept
Init == a = {1} /\ b = {2} /\ kept = {}
Next == kept' = (IF a \subseteq b THEN a ELSE b) /\ UNCHANGED <<a, b>>
NeverB == kept # b
====""")
    (tmp_path / "Smaller.cfg").write_text("INIT Init NEXT Next INVARIANT NeverB")
    (tmp_path / "ruff.toml").write_text('fix = true\nlint.extend-select = ["FURB136"]')
    assert check(imported(tmp_path / "Smaller.tla"), engine="native").verdict == "violated"


@pytest.mark.parametrize(
    "audit",
    [
        r'\E p \in Shop : Assert(level[p] >= 0, "negative")',
        r'\A p \in Shop : TRUE \/ Assert(level[p] >= 0, "negative")',
    ],
)
def test_compiled_code_evaluates_an_assertion_in_every_branch(audit, tmp_path):
    (tmp_path / "Stock.tla").write_text(rf"""---- MODULE Stock ----
EXTENDS Integers, TLC
Shop == 1..2
VARIABLES level, pc
Init == level = [p \in Shop |-> 1] /\ pc = "Sell"
Sell(p) == pc = "Sell" /\ level' = [level EXCEPT ![p] = -1] /\ pc' = "Audit"
Audit == pc = "Audit" /\ ({audit}) /\ pc' = "Done" /\ level' = level
Next == Sell(2) \/ Audit
====""")
    (tmp_path / "Stock.cfg").write_text("INIT Init NEXT Next")
    result = check(imported(tmp_path / "Stock.tla"), engine="native", cross_check="off")
    assert result.verdict == "violated"
    assert "negative" in result.report()
