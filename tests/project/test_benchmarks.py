from __future__ import annotations

import json
import re
import sys
from pathlib import Path

import pytest
from comparison.jobs import (
    OURS,
    OURS_CACHED,
    OURS_NO_CROSS_CHECK,
    OURS_NO_LEMMAS,
    OURS_ONE_WORKER,
    OURS_SAFETY_ONLY,
    Job,
    case_arguments,
    our_jobs,
)
from comparison.markdown import TABLE, parse_first_table
from comparison.measure import Command, CommandFailedError, Measurement, OutOfTimeError, measure
from comparison.models import (
    SYSTEMS,
    TWO_PHASE,
    Case,
    Counts,
    System,
    grid,
    lock,
    plain_two_phase_commit,
    substitute_sizes,
    two_phase_commit,
    two_phase_commit_liveness,
)
from comparison.outcomes import (
    Outcome,
    Spread,
    compute_spread,
    format_faults,
    run_job,
)
from comparison.outputs import (
    SearchStatistics,
    UnreadableOutputError,
    parse_c_baseline_output,
    parse_modelcheck_output,
    parse_rumur_output,
    parse_spin_output,
    parse_tlc_output,
)
from comparison.peers import (
    C_BASELINE,
    SPIN,
    TLC,
    Tools,
    describe_missing_tools,
    find_tools,
    peer_jobs,
    restrict_config,
)
from comparison.plan import FULL, LARGE, LIVENESS, PORTS, QUICK, schedule_jobs
from comparison.report import format_report

NO_TOOLS = Tools(java=None, jar=None, spin=None, rumur=None, cc=None)

TLC_OUTPUT = """\
Model checking completed. No error has been found.
  Estimates of the probability that TLC did not check all reachable states
  calculated (optimistic):  val = 5.7E-13
8258 states generated, 1568 distinct states found, 0 states left on queue.
The depth of the complete state graph search is 14.
"""

SPIN_OUTPUT = """\
State-vector 20 byte, depth reached 13, errors: 0
     1568 states, stored
\t    1568 nominal states (stored-atomic)
     6690 states, matched
     8258 transitions (= stored+matched)
        0 atomic steps
"""

SPIN_ERROR_OUTPUT = """\
pan:1: assertion violated (x<3) (at depth 2)
Warning: Search not completed
State-vector 12 byte, depth reached 2, errors: 1
        3 states, stored
        3 transitions (= stored+matched)
"""

RUMUR_OUTPUT = """\
Status:

\tNo error found.

State Space Explored:

\t1568 states, 8257 rules fired in 0s.
"""


def our_report(**changes: object) -> str:
    report = {
        "verdict": "holds",
        "complete": True,
        "engine": "native",
        "distinct": 1568,
        "generated": 8258,
        "seconds": {"compile": 0.1, "explore": 0.02, "total": 0.12},
    }
    return json.dumps(report | changes)


def timed_outcome(row: str, checker: str, wall_s: float, peak_mib: int = 100) -> Outcome:
    measurement = Measurement(wall_s, wall_s, peak_mib << 20, "")
    explore_s = wall_s - 1 if checker.startswith(OURS) else None
    return Outcome(row, checker, measurement, SearchStatistics(1, 1, explore_s=explore_s))


def detail_rows(page: str) -> list[dict[str, str]]:
    return parse_first_table(TABLE.findall(page)[-1])


def test_each_checkers_output_parses_to_the_counts_of_two_phase_commit() -> None:
    expected = two_phase_commit(4).counts
    assert parse_tlc_output(TLC_OUTPUT).agrees_with(expected)
    assert parse_spin_output(SPIN_OUTPUT).agrees_with(expected)
    assert parse_rumur_output(RUMUR_OUTPUT).agrees_with(expected)
    assert parse_c_baseline_output("1568 distinct, 8258 generated\n").agrees_with(expected)
    assert parse_modelcheck_output(our_report()).agrees_with(expected)


def test_the_notes_around_our_report_are_ignored() -> None:
    text = f"note: not run: vacuity\n{our_report()}\nnote: another\n"
    assert parse_modelcheck_output(text).agrees_with(two_phase_commit(4).counts)


def test_a_rounded_transition_count_agrees_to_its_printed_precision() -> None:
    text = SPIN_OUTPUT.replace("8258 trans", "1.235584e+08 trans").replace("1568 st", "10340352 st")
    statistics = parse_spin_output(text)
    assert statistics == SearchStatistics(10_340_352, 123_558_400, rounding=100)
    assert statistics.agrees_with(two_phase_commit(9).counts)
    assert not statistics.agrees_with(Counts(10_340_352, 123_558_501))
    assert not statistics.agrees_with(Counts(10_340_351, 123_558_400))


def test_the_output_of_a_failed_or_truncated_search_is_rejected() -> None:
    with pytest.raises(UnreadableOutputError):
        parse_spin_output(SPIN_ERROR_OUTPUT)
    with pytest.raises(UnreadableOutputError):
        parse_spin_output("error: max search depth too small\n" + SPIN_OUTPUT)
    with pytest.raises(UnreadableOutputError):
        parse_tlc_output(TLC_OUTPUT.replace("0 states left", "7 states left"))
    with pytest.raises(UnreadableOutputError):
        parse_tlc_output(TLC_OUTPUT.replace("No error has", "Some error has"))
    with pytest.raises(UnreadableOutputError):
        parse_rumur_output(RUMUR_OUTPUT.replace("No error found", "1 error(s) found"))
    with pytest.raises(UnreadableOutputError):
        parse_modelcheck_output(our_report(verdict="violated"))
    with pytest.raises(UnreadableOutputError):
        parse_modelcheck_output(our_report(complete=False))
    with pytest.raises(UnreadableOutputError):
        parse_modelcheck_output("Killed")


def test_a_result_of_the_python_engine_is_rejected() -> None:
    with pytest.raises(UnreadableOutputError, match="python engine"):
        parse_modelcheck_output(our_report(engine="python"))


def test_the_counts_are_the_known_ones() -> None:
    assert grid(7, 7).counts == Counts(2_097_152, 12_845_057)
    assert two_phase_commit(3).counts == Counts(288, 1_146)
    assert two_phase_commit(5).counts == Counts(8_832, 58_146)
    assert two_phase_commit(6).counts == Counts(50_816, 402_306)
    assert two_phase_commit(8).counts == Counts(1_745_408, 18_507_778)
    assert two_phase_commit(9).counts.distinct == 10_340_352
    assert two_phase_commit_liveness(8).counts == two_phase_commit(8).counts
    assert lock(3).counts == Counts(20, 49)
    assert lock(8).counts == Counts(1_280, 6_657)


def test_spread_is_median_minimum_and_maximum() -> None:
    assert compute_spread([3.0, 1.0, 2.0, 10.0]) == Spread(2.5, 1.0, 10.0, 4)
    assert compute_spread([]) is None


def test_the_report_shows_what_was_measured_and_what_was_not() -> None:
    outcomes = (
        *(timed_outcome("grid-7x7", OURS, wall_s) for wall_s in (9.0, 2.0, 1.0)),
        timed_outcome("grid-7x7", TLC, 16.0, peak_mib=200),
        timed_outcome("other", TLC, 99.0),
        Outcome("grid-7x7", SPIN, fault="pan ended with exit code 1"),
    )
    page = format_report(FULL, outcomes)
    assert page.startswith("modelcheck is 8.0 times as fast as TLC.\n")
    assert "| grid-7x7 | 2,097,152 | 2.00 | 16.0 | 8.0 |  |  |" in page
    assert [" ".join([*row.values()][:13]) for row in detail_rows(page)] == [
        "grid-7x7 ours 3 2.00 1.00 9.00 1.0 2.00 1.00 - 1,048,576 100 50",
        "grid-7x7 TLC 1 16.00 16.00 16.00 8.0 16.00 - - 131,072 200 100",
    ]
    assert "- SPIN, grid-7x7: pan ended with exit code 1\n" in page
    assert "isis" not in page


def test_the_report_compares_one_worker_with_the_c_baseline_and_with_two() -> None:
    outcomes = (
        timed_outcome("2pc-9", OURS_CACHED, 2.0, peak_mib=300),
        timed_outcome("2pc-9", OURS_ONE_WORKER, 3.0),
        timed_outcome("2pc-9", C_BASELINE, 1.2),
    )
    page = format_report(FULL, outcomes)
    assert "takes 2.50 times the CPU time of the C baseline" in page
    assert "| 2pc-9 | speed-up, 2 workers |" in page
    assert "| the search | 2.00 |\n| the whole process | 1.50 |" in page


def test_bytes_a_state_are_omitted_below_a_million_states() -> None:
    outcomes = [timed_outcome(name, OURS, 2.0) for name in ("paxos", "isis symmetry")]
    rows = detail_rows(format_report(FULL, outcomes))
    sizes = {row["distinct"]: row["bytes/state"] for row in rows}
    assert sizes == {"1,137,497": "92", "623,527": "-"}


def test_a_search_that_outlasts_another_whole_run_gives_no_negative_time(tmp_path: Path) -> None:
    times_s = {OURS: 5.0, OURS_CACHED: 1.5, OURS_NO_CROSS_CHECK: 3.0}
    outcomes = [timed_outcome("grid-7x7", *item) for item in times_s.items()]
    page = format_report(FULL, outcomes)
    assert not re.search(r" -\d", page)
    assert [row["ns/generated"] for row in detail_rows(page)] == ["-", "-", "156"]
    for job in our_jobs(grid(7, 7), tmp_path / "cache"):
        line = " ".join(job.commands(tmp_path)[0].arguments)
        assert ("--cross-check off" in line) == (job.checker == OURS_NO_CROSS_CHECK)


def test_the_report_compares_liveness_with_safety_alone() -> None:
    outcomes = (
        timed_outcome("isis symmetry", OURS, 12.0, peak_mib=300),
        timed_outcome("isis symmetry", OURS_NO_LEMMAS, 6.0, peak_mib=250),
        timed_outcome("isis symmetry", OURS_SAFETY_ONLY, 3.0, peak_mib=200),
    )
    page = format_report(LIVENESS, outcomes)
    assert "| isis symmetry | ours | 4.00 | 1.50 |" in page
    assert "| isis symmetry | ours, no lemmas | 2.00 | 1.25 |" in page


def test_a_repeated_failure_is_reported_once() -> None:
    failed = Outcome("grid", TLC, fault="no memory")
    assert format_faults([failed, failed]) == ("TLC, grid: no memory",)


def python_job(code: str, counts: Counts) -> Job:
    command = Command((sys.executable, "-c", code))
    return Job("row", TLC, lambda _: (command,), parse_tlc_output, counts)


def test_a_job_with_the_expected_counts_is_measured() -> None:
    outcome = run_job(python_job(f"print({TLC_OUTPUT!r})", Counts(1568, 8258)), limit_s=60)
    assert outcome.statistics == SearchStatistics(1568, 8258)
    assert outcome.measurement is not None
    assert outcome.measurement.peak_bytes > 1 << 20


def test_a_job_with_wrong_counts_is_a_fault_without_a_measurement() -> None:
    outcome = run_job(python_job(f"print({TLC_OUTPUT!r})", Counts(1568, 8259)), limit_s=60)
    assert outcome.measurement is None
    assert outcome.fault is not None
    assert "not 1,568 and 8,259" in outcome.fault


def test_a_command_is_stopped_at_its_time_limit(tmp_path: Path) -> None:
    sleep = Command((sys.executable, "-c", "import time; time.sleep(600)"))
    with pytest.raises(OutOfTimeError, match="stopped after"):
        measure((sleep,), tmp_path, limit_s=0.5)


def test_a_job_that_times_out_is_a_fault() -> None:
    outcome = run_job(python_job("import time; time.sleep(600)", Counts(1, 1)), limit_s=0.5)
    assert "stopped after" in str(outcome.fault)
    assert outcome.measurement is None


def test_a_command_that_fails_ends_the_row(tmp_path: Path) -> None:
    fails = Command((sys.executable, "-c", "print('no such model'); raise SystemExit(3)"))
    writes = Command((sys.executable, "-c", "open('later', 'w')"))
    with pytest.raises(CommandFailedError, match="exit code 3: no such model"):
        measure((fails, writes), tmp_path, limit_s=60)
    assert not (tmp_path / "later").exists()


@pytest.mark.parametrize("system", SYSTEMS, ids=lambda system: system.spec.stem)
def test_every_peer_model_declares_the_expected_constants(system: System) -> None:
    case = Case("", "", system, system.default_sizes, Counts(1, 1))
    config = system.tla.with_suffix(".cfg").read_text(encoding="utf-8")
    modules = "".join(each.read_text(encoding="utf-8") for each in system.tla.parent.glob("*.tla"))
    assert substitute_sizes(config, case, " = ") == config
    for name, size in zip(system.constants, system.default_sizes, strict=True):
        assert re.search(rf"^CONSTANTS? .*\b{name}\b", modules, re.MULTILINE)
        if system.promela is not None:
            promela = system.promela.read_text(encoding="utf-8")
            assert re.findall(rf"^#define {name} (\d+)$", promela, re.MULTILINE) == [str(size)]
    if system.murphi is not None:
        murphi = system.murphi.read_text(encoding="utf-8")
        assert substitute_sizes(murphi, case, ": ") == murphi


def test_the_sizes_of_our_grid_are_those_of_the_peers() -> None:
    system = grid(7, 7).system
    text = system.spec.read_text(encoding="utf-8")
    assert "TOP: Final[int] = 7" in text
    assert "class Counter(Ordered, size=7)" in text


def test_the_promela_model_has_an_option_for_every_resource_manager_of_every_case() -> None:
    text = TWO_PHASE.promela.read_text(encoding="utf-8")
    options = re.findall(r"^ *:: ([A-Z_]+)\((\d+)\)$", text, re.MULTILINE)
    names = sorted({name for name, _ in options})
    managers = 10
    assert all(case.sizes[0] <= managers for case in FULL if case.system == TWO_PHASE)
    assert len(names) == 5
    assert sorted(options) == sorted((name, str(r)) for name in names for r in range(managers))


def test_sizes_replace_the_constants_of_a_model() -> None:
    assert (
        substitute_sizes("CONSTANT\n  N = 8\n", two_phase_commit(4), " = ") == "CONSTANT\n  N = 4\n"
    )
    with pytest.raises(ValueError, match="N is declared 0 times"):
        substitute_sizes("COUNTERS = 7", two_phase_commit(4), " = ")


def test_our_spec_gets_its_sizes_and_no_symmetry() -> None:
    arguments = case_arguments(grid(3, 2))
    assert arguments[1:] == ("--symmetry", "off", "-p", "Counter=3", "-p", "TOP=2")


def test_our_first_job_starts_with_an_empty_cache(tmp_path: Path) -> None:
    cache = tmp_path / "cache"
    cache.mkdir()
    (cache / "code").write_bytes(b"old")
    first, second, _ = our_jobs(grid(3, 2), cache)
    (command,) = second.commands(tmp_path)
    assert (cache / "code").exists()
    assert first.commands(tmp_path) == (command,)
    assert not cache.exists()
    assert ("MODELCHECK_CACHE", str(cache)) in command.environment


def test_the_safety_only_job_omits_the_liveness_claim(tmp_path: Path) -> None:
    *_, job = our_jobs(two_phase_commit_liveness(3), tmp_path / "cache")
    (command,) = job.commands(tmp_path)
    assert job.checker == OURS_SAFETY_ONLY
    assert command.arguments[-5:] == (
        "--property",
        "tc_consistent",
        "--property",
        "deadlock",
        "--json",
    )


def test_a_plain_command_runs_beside_its_claims_without_lemmas(tmp_path: Path) -> None:
    def selections(case: Case) -> dict[str, list[str]]:
        jobs = our_jobs(case, tmp_path / "cache")
        lines = {job.checker: " ".join(job.commands(tmp_path)[0].arguments) for job in jobs}
        return {checker: re.findall(r"--property (\w+)", line) for checker, line in lines.items()}

    invariants = ["agreement", "totality_when_quiet", "validity_when_quiet", "integrity"]
    assert selections(next(case for case in LIVENESS if "bracha" in case.name)) == {
        OURS: [],
        OURS_CACHED: [],
        OURS_NO_CROSS_CHECK: [],
        OURS_NO_LEMMAS: [*invariants, "totality", "validity"],
        OURS_SAFETY_ONLY: invariants,
    }
    assert selections(plain_two_phase_commit(8)) == {
        OURS: [],
        OURS_CACHED: [],
        OURS_NO_CROSS_CHECK: [],
    }


def test_tlc_is_the_only_peer_that_checks_liveness(tmp_path: Path) -> None:
    everything = Tools("java", tmp_path / "tla2tools.jar", "spin", "rumur", "cc")
    (job,) = peer_jobs(two_phase_commit_liveness(3), everything)
    (command,) = job.commands(tmp_path)
    assert job.checker == TLC
    assert command.arguments[-1] == "Decided.tla"
    assert "N = 3\n" in (tmp_path / "Decided.cfg").read_text(encoding="utf-8")
    assert (tmp_path / "TwoPhaseCommit.tla").is_file()


def test_missing_peers_are_reported_and_not_run(tmp_path: Path) -> None:
    assert len(describe_missing_tools(NO_TOOLS)) == 5
    assert peer_jobs(grid(7, 7), NO_TOOLS) == ()
    assert find_tools(tmp_path / "no.jar").jar is None
    everything = Tools("java", tmp_path / "tla2tools.jar", "spin", "rumur", "cc")
    assert describe_missing_tools(everything) == ()
    assert len(peer_jobs(grid(7, 7), everything)) == 3


def test_the_hash_tables_of_the_peers_are_presized(tmp_path: Path) -> None:
    everything = Tools("java", tmp_path / "tla2tools.jar", "spin", "rumur", "cc")
    *_, spin, rumur = peer_jobs(two_phase_commit(9), everything)
    (table,) = (word for word in spin.commands(tmp_path)[-1].arguments if word.startswith("-w"))
    assert 1 << int(table[2:]) > 10_340_352
    words = rumur.commands(tmp_path)[0].arguments
    capacity = int(words[words.index("--set-capacity") + 1])
    assert capacity > 10_340_352 * 8 / 0.75
    assert capacity & (capacity - 1) == 0
    assert "N: 9;" in (tmp_path / "model.m").read_text(encoding="utf-8")


def test_every_checker_runs_once_before_the_fast_ones_are_repeated(tmp_path: Path) -> None:
    tools = Tools("java", tmp_path / "tla2tools.jar", None, None, "cc")
    jobs = schedule_jobs((two_phase_commit(9), grid(7, 7)), tools, tmp_path, repetitions=2)
    runs = [(job.row, job.checker) for job in jobs if not job.checker.startswith(OURS_CACHED)]
    assert runs == [
        *(("2pc-9", checker) for checker in (OURS, C_BASELINE, TLC)),
        *(("grid-7x7", checker) for checker in (OURS, TLC)),
        *(("2pc-9", checker) for checker in (OURS, C_BASELINE)),
        ("grid-7x7", OURS),
    ]


@pytest.mark.parametrize("suite", [FULL, QUICK, LIVENESS, LARGE, PORTS])
def test_the_cases_of_a_suite_have_distinct_names(suite: tuple[Case, ...]) -> None:
    names = [case.name for case in suite]
    assert len(set(names)) == len(names)


def test_tlc_checks_only_the_invariants_of_an_exported_model_that_we_check() -> None:
    model = "SPECIFICATION Spec\nCONSTANTS SLOTS = 2\n"
    exported = f"{model}INVARIANTS\n  TypeOK\n  NoDeadlock\n  agreement\nPROPERTIES other\n"
    cases = {case.name: case for case in FULL}
    expected = f"{model}INVARIANTS agreement proposals_keep_chosen_values\n"
    assert restrict_config(exported, cases["paxos"]) == expected
    assert restrict_config(exported, cases["paxos symmetry"]) == f"{expected}SYMMETRY Symmetry\n"


def test_tlc_gets_the_exported_names_and_its_own_counts(tmp_path: Path) -> None:
    (case,) = (case for case in PORTS if case.name == "hotstuff symmetry")
    assert "history_agreement" in restrict_config("INVARIANTS\n", case).split()
    (tlc,) = peer_jobs(case, Tools("java", tmp_path / "tla2tools.jar", None, None, None))
    assert tlc.counts.distinct == case.counts.distinct
    assert tlc.counts.generated < case.counts.generated


@pytest.mark.needs("cc")
def test_the_c_baseline_has_the_closed_form_counts() -> None:
    job, *_ = peer_jobs(two_phase_commit(5), find_tools(None))
    outcome = run_job(job, limit_s=60)
    assert (outcome.checker, outcome.statistics) == (C_BASELINE, SearchStatistics(8_832, 58_146))
