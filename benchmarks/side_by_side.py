"""Time `mc check` on files with a bug and its fix: whole commands, with an empty cache.

The baseline is another checkout, or else this one with `--workers 1`, which also gives a search one
thread.  Both run alternately, on this checkout's specs and in this Python environment.  Times are
wall seconds, so the machine must be idle.  The exit code is 1 if a command fails, or if their
verdicts or counts differ.

The files are every other one of the ports in `edit_loop.py`.  The group `single` checks only their
fixes, which no second core can help, and `variants` checks specs of the library with all variants.
"""

from __future__ import annotations

import argparse
import compileall
import json
import re
import sys
from collections.abc import Sequence
from pathlib import Path
from statistics import geometric_mean
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from comparison.jobs import find_mc
from comparison.machine import describe_machine
from comparison.markdown import format_table
from comparison.measure import Command, CommandFailedError, OutOfTimeError, measure
from edit_loop import NATIVE_PORTS, PORTS, ROOT, TIME_LIMIT_S

_NAMES: Final = [*NATIVE_PORTS][::2]
GROUPS: Final = {
    "ports": [(f"{PORTS}/{name}.py",) for name in _NAMES],
    "single": [(f"{PORTS}/{name}.py::{NATIVE_PORTS[name]}Fixed",) for name in _NAMES[:3]],
    "variants": [(f"specs/{name}.py", "--variant", "all") for name in ("isis", "two_phase_commit")],
}
"""The arguments of each command."""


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


def run_check(arguments: Sequence[str], checkout: Path) -> Run:
    """Measure `mc check` with the package of `checkout`.

    Raises: `CommandFailedError` unless each class has a verdict, `OutOfTimeError`.
    """
    with TemporaryDirectory(prefix="side-by-side-") as folder:
        command = Command(
            (find_mc(), "check", str(ROOT / arguments[0]), *arguments[1:], "--json"),
            (("PYTHONPATH", str(checkout)), ("MODELCHECK_CACHE", str(Path(folder, "cache")))),
            exit_code=None,
        )
        measurement = measure((command,), Path(folder), TIME_LIMIT_S)
    # The output also has the notes of standard error.
    reports = [*map(json.loads, re.findall(r"^\{.*", measurement.output, re.MULTILINE))]
    if not reports or any(report["verdict"] is None for report in reports):
        message = f"no verdict from {checkout}: {measurement.output[-300:]}"
        raise CommandFailedError(message)
    keys = ("spec", "verdict", "exit_code", "distinct", "generated", "depth")
    results = [tuple(report[key] for key in keys) for report in reports]
    return Run(measurement.wall_s, measurement.cpu_s, results)


def compare(arguments: Sequence[str], other: Path | None, turns: int) -> Comparison:
    """Run a command and its baseline alternately, so that a drift in speed affects both."""
    plain = arguments if other else (*arguments, "--workers", "1")
    pairs = [(run_check(plain, other or ROOT), run_check(arguments, ROOT)) for _ in range(turns)]
    baseline, ours = (min(runs, key=lambda run: run.wall_s) for runs in zip(*pairs, strict=True))
    name = Path(arguments[0]).name
    print(f"{name}: {baseline.wall_s:.2f} s -> {ours.wall_s:.2f} s", file=sys.stderr)
    return Comparison(name, baseline, ours)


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


def main(arguments: Sequence[str]) -> int:
    """Print a table for each selected group, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--against", type=Path, metavar="CHECKOUT", help="the other checkout")
    parser.add_argument("--groups", nargs="+", choices=GROUPS, default=[*GROUPS])
    parser.add_argument("--only", default="", metavar="REGEX", help="files such as 'etcd|isis'")
    parser.add_argument("--turns", type=int, default=1, metavar="N", help="the fastest of N runs")
    options = parser.parse_args(arguments)
    other = options.against and options.against.resolve()
    if other and not (other / "modelcheck" / "__init__.py").is_file():
        parser.error(f"--against needs a checkout, but {other} has no package `modelcheck`")
    selected = {
        group: [words for words in GROUPS[group] if re.search(options.only, words[0])]
        for group in options.groups
    }
    if not any(selected.values()):
        parser.error("--only matches no file of these groups")
    for checkout in {other or ROOT, ROOT}:  # An installed package has bytecode.
        compileall.compile_dir(checkout / "modelcheck", quiet=1)
    print(f"Machine: {describe_machine()}\n")
    faults: list[str] = []
    for group, commands in selected.items():
        rows: list[Comparison] = []
        for words in commands:
            try:
                rows.append(compare(words, other, options.turns))
            except (CommandFailedError, OutOfTimeError) as error:
                faults.append(f"{words[0]}: {error}")
        faults += [
            f"{name}: {ours.results}, but {baseline.results} in the baseline"
            for name, baseline, ours in rows
            if ours.results != baseline.results
        ]
        if rows:
            print(format_group(group, rows), flush=True)
    for fault in faults:
        print(f"- **FAILED**: {fault}")
    return int(bool(faults))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
