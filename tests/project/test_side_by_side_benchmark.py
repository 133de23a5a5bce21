"""The arithmetic of `benchmarks/side_by_side.py`."""

from __future__ import annotations

from side_by_side import Comparison, Run, format_group


def test_the_speed_up_is_in_wall_time_and_the_work_in_processor_time():
    run = Run(wall_s=8.0, cpu_s=8.0, results=[])
    rows = [Comparison("same", run, run), Comparison("fast", run, Run(2.0, 18.0, []))]
    assert "2.00 times as fast, in 1.50 times the processor time" in format_group("ports", rows)


def test_other_results_are_a_difference():
    run = Run(wall_s=1.0, cpu_s=1.0, results=[("holds", 10)])
    assert not Comparison("etcd", run, run._replace(wall_s=2.0)).differences()
    assert Comparison("etcd", run, run._replace(results=[("holds", 9)])).differences() == [
        "etcd: [('holds', 9)], but [('holds', 10)] in the baseline"
    ]
