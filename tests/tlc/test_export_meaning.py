"""`mc export` keeps the meaning of a spec: TLC gives its verdicts, and TLC's traces replay."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.engines import load_program
from support.oracles.tlc import TlcResult, needs_tlc, run_tlc

from modelcheck.cli.main import run
from modelcheck.results.verdict import Holds, Violated
from modelcheck.runner.drivers.python import explore

pytestmark = pytest.mark.thorough

SPECS = Path(__file__).with_name("export_specs")
PORTS = Path(__file__).parents[2] / "benchmarks" / "specs" / "implementations"


def export_and_run_tlc(spec: str, module: str, folder: Path, *flags: str) -> TlcResult:
    assert run(["export", spec, "-o", str(folder), "--symmetry", "off", *flags]) == 0
    return run_tlc(folder, f"{module}.tla", f"{module}.cfg")


@needs_tlc
@pytest.mark.parametrize(
    ("file", "name"),
    [
        ("verdicts", "Blink"),
        ("constructs", "Constructs"),
        ("tuples", "Tuples"),
        ("abd", "Abd"),
        ("laziness", "FairLoop"),
        ("laziness", "ShortCircuits"),
        ("laziness", "LossyInboxes"),
        ("laziness", "EmptyDomain"),
        ("laziness", "FairDisjunction"),
        ("laziness", "PartialDisjunction"),
        ("laziness", "LocalCounts"),
        ("laziness", "FairClocks"),
        ("laziness", "FirstItems"),
        ("node_classes", "Terms"),
        ("node_classes", "Chain"),
        ("node_classes", "Nested"),
        ("scopes", "Proposer"),
        ("infinite_types", "Inboxes"),
        ("infinite_types", "Rounds"),
        ("infinite_types", "WideBallots"),
    ],
)
def test_tlc_finds_the_same_states_and_no_violation(file: str, name: str, tmp_path: Path) -> None:
    path = SPECS / f"{file}.py"
    result = explore(load_program(path, name))
    assert all(isinstance(each.verdict, Holds) for each in result.properties)
    answer = export_and_run_tlc(f"{path}::{name}", name, tmp_path)
    assert answer.verdict is Holds
    assert (answer.distinct, answer.depth) == (result.statistics.distinct, result.statistics.depth)


@needs_tlc
@pytest.mark.parametrize(
    ("file", "name", "module", "message"),
    [
        ("verdicts", "Rides", "Rides", "Temporal properties were violated"),
        ("verdicts", "Counting", "Counting", "Temporal properties were violated"),
        ("verdicts", "Lamp", "Lamp", "of module Lamp is violated"),
        ("infinite_types", "Starved", "Starved", "Temporal properties were violated"),
        ("scopes", "Election", "Election", "Invariant has_majority is violated"),
        ("user_text", "Naturals", "Naturals_2", "Invariant PROPERTY_2 is violated"),
    ],
)
def test_tlc_finds_the_violation_and_its_trace_replays(
    file: str, name: str, module: str, message: str, tmp_path: Path, capsys
) -> None:
    path = SPECS / f"{file}.py"
    result = explore(load_program(path, name))
    assert sum(isinstance(each.verdict, Violated) for each in result.properties) == 1
    assert export_and_run_tlc(f"{path}::{name}", module, tmp_path).verdict is Violated
    output = tmp_path / f"{module}.cfg.out"
    assert message in output.read_text(encoding="utf-8")
    code = run(["replay", f"{path}::{name}", str(output)])
    assert code == 0, capsys.readouterr()


@needs_tlc
@pytest.mark.parametrize("name", ["Edges", "Degrees"])
def test_tlc_updates_a_dict_that_a_refinement_computes(name: str, tmp_path: Path) -> None:
    answer = export_and_run_tlc(f"{SPECS / 'laziness.py'}::{name}", name, tmp_path)
    assert (answer.verdict, answer.distinct) == (Holds, 4)


@needs_tlc
def test_tlc_permutes_a_state_with_forced_lists_and_dicts(tmp_path: Path) -> None:
    assert run(["export", f"{SPECS / 'laziness.py'}::ForcedSequences", "-o", str(tmp_path)]) == 0
    answer = run_tlc(tmp_path, "ForcedSequences.tla", "ForcedSequences.cfg")
    assert (answer.verdict, answer.distinct) == (Holds, 2)  # no node has an entry, or one has


@needs_tlc
def test_tlc_takes_each_choice_of_subsets_once(tmp_path: Path) -> None:
    answer = export_and_run_tlc(f"{SPECS / 'laziness.py'}::LossyInboxes", "LossyInboxes", tmp_path)
    assert answer.generated == 1 + 3**4  # each of four messages is absent, kept or lost


@needs_tlc
def test_tlc_checks_the_bounds_of_a_dict_inside_an_object(tmp_path: Path) -> None:
    spec = f"{SPECS / 'node_classes.py'}::OutOfBounds"
    answer = export_and_run_tlc(spec, "OutOfBounds", tmp_path)
    assert (answer.verdict, answer.depth) == (Violated, 2)


@needs_tlc
def test_an_eager_binding_is_evaluated_only_where_it_is_defined(
    tmp_path: Path, monkeypatch
) -> None:
    monkeypatch.setattr("modelcheck.tla.actions._COSTLY_EVALUATIONS", 0)
    monkeypatch.setattr("modelcheck.tla.actions._MAX_EVALUATIONS", 0)
    path, name = SPECS / "node_classes.py", "PartialBindings"
    result = explore(load_program(path, name))
    answer = export_and_run_tlc(f"{path}::{name}", name, tmp_path)
    assert r"\E share \in {" in (tmp_path / f"{name}.tla").read_text("utf-8")
    assert (answer.verdict, answer.distinct) == (Holds, result.statistics.distinct)


def test_ten_writes_to_attributes_export_as_a_short_chain_of_excepts(capsys) -> None:
    assert run(["export", f"{SPECS / 'node_classes.py'}::Terms"]) == 0
    module = capsys.readouterr().out
    assert module.count("EXCEPT !.") == 10
    assert len(module.splitlines()) < 100


@needs_tlc
@pytest.mark.parametrize(
    ("file", "name", "parameter", "counts"),
    [
        ("bookkeeper_recovery_fencing", "LedgerRecoveryFixed", "ENSEMBLE=('a','b')", (308, 816)),
        ("dask_work_stealing", "WorkStealingFixed", "MAX_STEALS=1", (2044, 5419)),
        ("h2_reset_capacity", "ResetCapacityFixed", "CONNECTION_WINDOW=1", (565, 1258)),
        ("pulsar_deduplication", "PulsarDedupFixed", "MAX_FAULTS=1", (1498, 3991)),
        ("held_out/elasticsearch_pruned_tombstone", "XFixed", "MAX_OPERATIONS=2", (93, 151)),
        ("held_out/hindsight_stale_cache_fill", "XFixed", "REQUESTS=2", (230, 409)),
    ],
)
def test_tlc_finishes_a_ported_implementation_with_the_counts_of_mc_check(
    file: str, name: str, parameter: str, counts: tuple[int, int], tmp_path: Path
) -> None:
    answer = export_and_run_tlc(f"{PORTS / file}.py::{name}", name, tmp_path, "-p", parameter)
    assert (answer.verdict, answer.distinct, answer.generated) == (Holds, *counts)


def test_tuples_are_distinguished_by_length_and_model_values_are_untyped(capsys) -> None:
    assert run(["export", str(SPECS / "tuples.py")]) == 0
    module = capsys.readouterr().out
    assert "Len(m) = 3" in module
    assert "names = {value_a, value_b}" in module


def test_fairness_over_an_infinite_type_is_refused_until_the_help_is_applied(
    tmp_path: Path, capsys
) -> None:
    text = (
        "from typing import Annotated\nfrom annotated_types import Interval\n"
        "from modelcheck.lang import *\nclass S(Spec):\n    todo: set[int] = {1, 2}\n"
        "    @action(fair='weak')\n    def finish(self, k: int):\n"
        "        require(k in self.todo)\n        self.todo = {k + 1}\n"
    )
    path = tmp_path / "spec.py"
    path.write_text(text, encoding="utf-8")
    assert run(["export", str(path)]) == 150
    assert "spec.py:7:" in capsys.readouterr().err
    bounded = text.replace("k: int", "k: Annotated[int, Interval(ge=0, le=3)]")
    path.write_text(bounded, encoding="utf-8")
    assert run(["export", str(path)]) == 0


@pytest.mark.parametrize(
    ("name", "note"),
    [
        ("WidePending", "fairness of `vote` for each value of `ballot`"),
        ("NumberOrTable", "cannot evaluate TypeOK for `entry`"),
    ],
)
def test_a_note_names_a_set_that_tlc_cannot_enumerate(name: str, note: str, capsys) -> None:
    assert run(["export", f"{SPECS / 'infinite_types.py'}::{name}"]) == 0
    printed = capsys.readouterr()
    assert f"MODULE {name}" in printed.out
    assert f"note: {name}: " in printed.err
    assert note in printed.err


@pytest.mark.parametrize("name", ["Inboxes", "WideBallots"])
def test_an_export_with_a_finite_form_has_no_note(name: str, capsys) -> None:
    assert run(["export", f"{SPECS / 'infinite_types.py'}::{name}"]) == 0
    assert not capsys.readouterr().err


def test_a_constant_of_a_class_that_the_spec_never_uses_is_left_out(capsys) -> None:
    assert run(["export", f"{SPECS / 'infinite_types.py'}::Starved"]) == 0
    assert "BALLOTS" not in capsys.readouterr().out
