"""Time `mc check` on files with a bug and its fix: whole commands, with an empty cache.

The baseline is another checkout, or else this one with `--workers 1`, which also gives a search one
thread.  Both run alternately, on this checkout's specs and in this Python environment.  Times are
wall seconds, so the machine must be idle.  The exit code is 1 if a command fails, or if their
verdicts or counts differ.

The files are every other one of the ports in `edit_loop.py`.  The group `single` checks only their
fixes, which no second core can help, and `variants` checks specs of the library with all variants.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from pathlib import Path
from statistics import geometric_mean
from typing import Final, NamedTuple

from comparison.checkouts import ROOT, Model, fastest_runs, measure_check, run_groups
from comparison.markdown import format_table
from edit_loop import NATIVE_PORTS, PORTS

_NAMES: Final = [*NATIVE_PORTS][::2]
GROUPS: Final = {
    "ports": [Model(name, f"{PORTS}/{name}.py") for name in _NAMES],
    "single": [Model(name, f"{PORTS}/{name}.py::{NATIVE_PORTS[name]}Fixed") for name in _NAMES[:3]],
    "variants": [
        Model(name, f"specs/{name}.py", ("--variant", "all"))
        for name in ("isis", "two_phase_commit")
    ],
}


class Run(NamedTuple):
    """What one command cost, and the verdict and counts of each class, in order."""

    wall_s: float
    cpu_s: float
    results: list[tuple[object, ...]]


class Comparison(NamedTuple):
    """The fastest run of a command in the baseline, and in this checkout."""

    name: str
    baseline: Run
    ours: Run

    @property
    def speed_up(self) -> float:
        """How many times as fast this checkout is."""
        return self.baseline.wall_s / self.ours.wall_s

    @property
    def work(self) -> float:
        """How many times the processor time this checkout takes."""
        return self.ours.cpu_s / self.baseline.cpu_s

    def differences(self) -> list[str]:
        """Describe the verdicts and counts, if they differ."""
        if self.ours.results == self.baseline.results:
            return []
        return [f"{self.name}: {self.ours.results}, but {self.baseline.results} in the baseline"]


def run_check(model: Model, checkout: Path) -> Run:
    """Measure `mc check` with the package of `checkout`.  Raises: as `measure_check`."""
    measurement, reports = measure_check(model, checkout)
    keys = ("spec", "verdict", "exit_code", "distinct", "generated", "depth")
    results = [tuple(report[key] for key in keys) for report in reports]
    return Run(measurement.wall_s, measurement.cpu_s, results)


def compare(model: Model, other: Path, turns: int) -> Comparison:
    """Run a command and its baseline."""
    plain = model._replace(options=(*model.options, "--workers", "1")) if other == ROOT else model
    baseline, ours = fastest_runs(
        lambda: (run_check(plain, other), run_check(model, ROOT)), turns, lambda run: run.wall_s
    )
    print(f"{model.name}: {baseline.wall_s:.2f} s -> {ours.wall_s:.2f} s", file=sys.stderr)
    return Comparison(model.name, baseline, ours)


def format_group(group: str, rows: Sequence[Comparison]) -> str:
    """Return the table of a group and its geometric means.  Requires: there is a row."""
    header = [group, "baseline, s", "ours, s", "speed-up", "x processor time"]
    speed_up = geometric_mean(row.speed_up for row in rows)
    work = geometric_mean(row.work for row in rows)
    return (
        f"{format_table(header, map(_format_row, rows))}\n\n"
        f"Geometric means: {speed_up:.2f} times as fast, in {work:.2f} times the processor time.\n"
    )


def _format_row(row: Comparison) -> list[str]:
    figures = (row.baseline.wall_s, row.ours.wall_s, row.speed_up, row.work)
    return [f"`{row.name}`", *(f"{figure:.2f}" for figure in figures)]


if __name__ == "__main__":
    sys.exit(run_groups(__doc__, GROUPS, compare, format_group, needs_other=False))
