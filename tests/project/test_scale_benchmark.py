"""The commands and the arithmetic of `benchmarks/scale.py`."""

from __future__ import annotations

from dataclasses import replace

from sharding import plan
from sharding.report import format_cost_model, format_report
from sharding.runner import Record, build_command

TITLE = "two-phase commit, N=11"
ON_DISK = Record(TITLE, "", 2, 10**8, 10**9, 30, 100.0, 2**30, 10**8, 2 * 10**8, 2, 4.0)


def test_exactly_the_runs_that_start_ray_get_a_network_namespace() -> None:
    for run in (*plan.FULL, *plan.SMALL):
        is_isolated = build_command(run, ()).arguments[:2] == ("unshare", "--net")
        assert is_isolated == (run.name == plan.RAY) == (run.nodes is not None)


def test_the_report_compares_only_runs_of_the_same_model() -> None:
    baseline = replace(ON_DISK, search_s=60.0)
    report = format_report({plan.IN_MEMORY: baseline, plan.ON_DISK: ON_DISK})
    assert "| 100.0 | 1,000,000 | 60% | 1.0 GiB |" in report
    assert "| 2, in 4.0% of the time |" in report
    report = format_report({plan.IN_MEMORY: baseline, plan.ON_DISK: replace(ON_DISK, title="N=8")})
    assert "60%" not in report


def test_the_prediction_scales_the_measured_costs() -> None:
    # 2 µs * 1e11 / (256 cores * 0.5) = 1562.5 s; 2e11 bytes, read 15 times.
    ray = replace(ON_DISK, search_s=200.0)
    text = format_cost_model({plan.ON_DISK: ON_DISK, plan.RAY: ray})
    assert f"| {TITLE} | 26 min | 186 GiB | 1.8 GiB/s |" in text
