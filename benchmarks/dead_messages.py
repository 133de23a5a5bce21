"""Measure `mc check --drop-dead-messages` against the same command without the option.

`time` runs both commands in turn on the specs of `specs/quorum`, each with an empty cache of
compiled code. It reports the median wall time of the whole command. In `all_to_all_sum.py` no
message is dead, so that row shows what the option costs.

`survey` checks every spec of the library and the benchmarks under a limit on states, and lists
those that qualify. `>` marks a search that ended early, at a limit or a violation.
"""

from __future__ import annotations

import argparse
import json
import re
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple, TypeAlias

from comparison.jobs import find_mc
from comparison.markdown import format_table
from comparison.measure import Command, OutOfTimeError, measure

ROOT: Final = Path(__file__).resolve().parents[1]
OPTION: Final = "--drop-dead-messages"
LIMIT_S: Final = 900

Report: TypeAlias = dict[str, Any]


class Run(NamedTuple):
    """One command: a JSON report for each spec that it searched, its notes, and its time."""

    reports: list[Report]
    notes: list[str]
    wall_s: float


def run_check(spec: str, *flags: str) -> Run:
    """Run `mc check` with an empty cache.  Raises: `OutOfTimeError`."""
    with TemporaryDirectory() as folder:
        environment = (("MODELCHECK_CACHE", folder), ("PYTHONDONTWRITEBYTECODE", ""))
        arguments = (find_mc(), "check", spec, "--report", "json", "-o", "run.json", *flags)
        run = measure((Command(arguments, environment, exit_code=None),), Path(folder), LIMIT_S)
        saved = Path(folder, "run.json")
        lines = saved.read_text(encoding="utf-8").splitlines() if saved.exists() else []
    reports = [report for report in map(json.loads, lines) if report.get("distinct")]
    notes = re.findall(r"^note: (.*(?:\n +.*)*)", run.output, re.MULTILINE)
    return Run(reports, [" ".join(note.split()) for note in notes], run.wall_s)


def states_cell(report: Report) -> str:
    """Return the number of states, marked if the search ended early."""
    is_finished = report["complete"] or "within" in report
    return f"{'' if is_finished else '>'}{report['distinct']:,}"


def verdict_cell(plain: Report, reduced: Report) -> str:
    """Return the verdict, or both if they differ."""
    verdicts = (
        f"{report['verdict']} ({report['reason']})" if report["reason"] else report["verdict"]
        for report in (plain, reduced)
    )
    return " -> ".join(dict.fromkeys(verdicts))


def comparison_cells(plain: Report, reduced: Report) -> tuple[str, ...]:
    """Return the verdict, both counts and their ratio."""
    ratio = f"{plain['distinct'] / reduced['distinct']:.1f}"
    return verdict_cell(plain, reduced), states_cell(plain), states_cell(reduced), ratio


def timed_row(path: Path, turns: int, flags: Sequence[str]) -> tuple[str, ...]:
    """Return the states and times of a file with one spec."""
    pairs = [
        (run_check(str(path), *flags), run_check(str(path), OPTION, *flags)) for _ in range(turns)
    ]
    plain_s, reduced_s = (median(run.wall_s for run in runs) for runs in zip(*pairs, strict=True))
    (plain,), (reduced,) = (run.reports for run in pairs[-1])
    times = f"{plain_s:.1f}", f"{reduced_s:.1f}", f"{plain_s / reduced_s:.2f}"
    return path.stem, *comparison_cells(plain, reduced), *times


def survey_rows(path: Path, flags: Sequence[str]) -> Iterator[tuple[str, ...]]:
    """Yield a row for each spec of a file.  One that does not qualify is searched only once."""
    name = path.relative_to(ROOT).as_posix()
    try:
        run = run_check(str(path), OPTION, *flags)
        for reduced in run.reports:
            title = f"{path.stem}::{reduced['spec'].rpartition('::')[2]}"
            if "dead_messages" in reduced:
                (plain,) = run_check(reduced["spec"], *flags).reports
                networks = ", ".join(reduced["dead_messages"]["networks"])
                yield title, "yes", *comparison_cells(plain, reduced), networks
            else:
                why = "; ".join(dict.fromkeys(note for note in run.notes if "dead" in note))
                yield title, "no", verdict_cell(reduced, reduced), states_cell(reduced), "", "", why
    except OutOfTimeError as error:
        yield name, "unknown", "", "", "", "", str(error)


def selected_files(folders: Sequence[str], pattern: str) -> Iterator[Path]:
    """Yield the Python files below `folders` whose paths match, and name each on standard error."""
    for path in (path for folder in folders for path in sorted((ROOT / folder).rglob("*.py"))):
        if re.search(pattern, name := path.relative_to(ROOT).as_posix()):
            print(name, file=sys.stderr)
            yield path


def main() -> None:
    """Print a Markdown table."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("mode", choices=("time", "survey"))
    parser.add_argument("--only", default="", metavar="REGEX", help="select files by their paths")
    parser.add_argument("--turns", type=int, default=1, help="runs of each timed command")
    parser.add_argument("--max-states", help="default: none for `time`, 1000000 for `survey`")
    parser.add_argument("--time", default="30", help="for `survey`, the limit on each search")
    parser.add_argument("--all", action="store_true", help="list why the others do not qualify")
    options = parser.parse_args()
    counts = ("verdict", "states", "with the option", "times fewer")
    if options.mode == "time":
        flags = ("--max-states", options.max_states) if options.max_states else ()
        paths = selected_files(["benchmarks/specs/quorum"], options.only)
        rows = [timed_row(path, options.turns, flags) for path in paths]
        print(format_table(("spec", *counts, "s", "s with the option", "times as fast"), rows))
        return
    flags = ("--max-states", options.max_states or "1000000", "--time", options.time)
    paths = selected_files(["specs", "benchmarks/specs"], options.only)
    rows = [row for path in paths for row in survey_rows(path, flags)]
    shown = [row for row in rows if options.all or row[1] == "yes"]
    print(format_table(("spec", "qualifies", *counts, "networks, or why not"), shown))
    print(f"\nOf {len(rows)} specs, {sum(row[1] == 'yes' for row in rows)} qualify.")


if __name__ == "__main__":
    main()
