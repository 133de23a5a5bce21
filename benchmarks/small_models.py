"""Time `mc import` and `mc check` against TLC on small hand-written TLA+ models.

The table and ROOT are those of `imported.py`.  Every model that passes with at most `--states`
states is tried.  It is timed if both tools report the published count within `--time`.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import statistics
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from comparison.jobs import WORKERS
from comparison.markdown import format_table
from comparison.measure import Command, CommandFailedError, OutOfTimeError, measure
from comparison.outputs import UnreadableOutputError, parse_tlc_output
from comparison.peers import TLC, TLC_FLAGS, TLC_OPTIONS, find_tools
from comparison.report import ratio_column
from imported import judge, mc, read_models


class NotTimedError(Exception):
    """A tool did not give the published result; the message says which, and how."""


class Timing(NamedTuple):
    """The wall times of the three commands on a model."""

    name: str
    states: int
    import_s: float
    check_s: float
    tlc_s: float

    @property
    def ours_s(self) -> float:
        """The time from the TLA+ source to our verdict."""
        return self.import_s + self.check_s

    @property
    def ratio(self) -> float:
        """TLC's time divided by ours."""
        return self.tlc_s / self.ours_s


class Untimed(NamedTuple):
    """A model that has no timing, and why."""

    name: str
    states: int
    reason: str


def time_tlc(row: dict[str, str], root: Path, folder: Path, limit_s: float) -> float:
    """Return TLC's time on a copy of the model in `folder`.  Raises: `NotTimedError`."""
    tools, module = find_tools(None), root / row["module"]
    for path in module.parent.glob("*.tla"):  # a module may extend another
        shutil.copy(path, folder)
    # The pinned TLC predates this keyword, and its options turn that check off anyway.
    config = re.sub(r"CHECK_DEADLOCK\s+\w+", "", (root / row["config"]).read_text("utf-8"))
    (folder / f"{module.stem}.cfg").write_text(config, "utf-8")
    tlc = (str(tools.java), *TLC_FLAGS, "-cp", str(tools.jar), "tlc2.TLC")
    reason = "this version of TLC fails or has another count"
    try:
        run = measure((Command((*tlc, *TLC_OPTIONS, module.name)),), folder, limit_s)
        distinct = parse_tlc_output(run.output).distinct
    except OutOfTimeError:
        reason = "TLC is out of time"
        raise NotTimedError(reason) from None
    except (CommandFailedError, UnreadableOutputError):
        if "Cannot find source file" in (folder / "printed.txt").read_text("utf-8", "replace"):
            reason = "TLC's jar lacks a module that the model extends"
        raise NotTimedError(reason) from None
    if distinct != int(row["distinct"]):
        raise NotTimedError(reason)
    return run.wall_s


def time_ours(row: dict[str, str], root: Path, folder: Path, limit_s: float) -> tuple[float, float]:
    """Return the times of `mc import` and `mc check`.  Raises: `NotTimedError`."""
    spec = folder / "model.py"
    files = (root / row["module"], "--config", root / row["config"], "-o", spec)
    os.environ["MODELCHECK_CACHE"] = str(folder / "cache")
    try:
        start = time.perf_counter()
        if mc("import", *files, timeout_s=limit_s).returncode:
            reason = "`mc import` refuses the model"
            raise NotTimedError(reason)
        import_s = time.perf_counter() - start
        checked = mc("check", spec, "--json", f"--workers={WORKERS}", timeout_s=limit_s - import_s)
        check_s = time.perf_counter() - start - import_s
    except subprocess.TimeoutExpired:
        reason = "**TLC finishes, and we are out of time**"
        raise NotTimedError(reason) from None
    status, _ = judge(row, checked)
    if status != "agrees":
        reason = "**`mc check` does not give the published result**"
        raise NotTimedError(reason)
    return import_s, check_s


def format_timings(timings: Sequence[Timing], untimed: Sequence[Untimed]) -> str:
    """Return the models with the lowest, the median and the highest ratio, and then all.

    The last table becomes the report's CSV file, and alone names the models that are not timed.
    """
    ranked = sorted(timings, key=lambda timing: timing.ratio)
    picks = {"worst": ranked[0], "median": ranked[(len(ranked) - 1) // 2], "best": ranked[-1]}
    summary = format_table(
        ("model", "states", "ours, s", "TLC, s", ratio_column(TLC)),
        (
            (f"small TLA+, {rank}", *_cells(pick.states, pick.ours_s, pick.tlc_s, pick.ratio))
            for rank, pick in picks.items()
        ),
    )
    alone = [timing.tlc_s / timing.check_s for timing in timings]
    faster = sum(timing.ratio > 1 for timing in timings)
    totals = (
        f"We are faster than TLC on {faster} of these {len(timings)} models. Without the import,"
        f" the ratio is {min(alone):.2f} to {max(alone):.2f},"
        f" with a median of {statistics.median_low(alone):.2f}."
    )
    rows = [
        (each.name, *_cells(each.states, each.import_s, each.check_s, each.tlc_s, each.ratio), "-")
        for each in ranked
    ]
    rows += [(each.name, f"{each.states:,}", "-", "-", "-", "-", each.reason) for each in untimed]
    details = format_table(
        ("model", "states", "import, s", "check, s", "TLC, s", ratio_column(TLC), "not timed"), rows
    )
    return f"{summary}\n\n{totals}\n\n{details}"


def _cells(states: int, *figures: float) -> list[str]:
    return [f"{states:,}", *(f"{figure:.2f}" for figure in figures)]


def main() -> int:
    """Print the timings and the models that have none.  Return 1 if no model is timed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("table", type=Path, metavar="MODELS.tsv")
    parser.add_argument("root", type=Path, metavar="ROOT")
    parser.add_argument("--states", type=int, default=10_000, metavar="N", help="the largest model")
    parser.add_argument("--time", type=float, default=30, metavar="S", help="limit for each tool")
    options = parser.parse_args()
    timings, untimed = list[Timing](), list[Untimed]()
    for row in read_models(options.table):
        states = int(row["distinct"] or 0)
        if row["result"] != "success" or not 0 < states <= options.states:
            continue
        config = Path(row["config"])
        name = f"`{config.parent.name}/{config.stem}`"
        print(name, file=sys.stderr)
        with TemporaryDirectory() as folder:
            arguments = (row, options.root, Path(folder), options.time)
            try:
                tlc_s = time_tlc(*arguments)
                timings.append(Timing(name, states, *time_ours(*arguments), tlc_s))
            except NotTimedError as error:
                untimed.append(Untimed(name, states, str(error)))
    if timings:
        print(format_timings(timings, untimed))
    for reason, count in Counter(each.reason for each in untimed).items():
        print(f"\nNot timed ({count}), because {reason}.")
    return int(not timings)


if __name__ == "__main__":
    sys.exit(main())
