"""Measure the sharded search: on disk, with checkpoints and on Ray."""

from __future__ import annotations

import argparse
import re
import sys
import tempfile
from collections.abc import Sequence
from pathlib import Path

from comparison.measure import CommandFailedError, OutOfTimeError
from sharding.plan import FULL, SMALL
from sharding.report import format_report
from sharding.runner import Record, run_once


def main(arguments: Sequence[str]) -> int:
    """Measure the selected runs; return 1 if one of them failed."""
    parser = argparse.ArgumentParser(description=__doc__)
    names = ", ".join(each.name for each in FULL)
    parser.add_argument("--only", default=".*", help=f"a regular expression that matches: {names}")
    parser.add_argument("--small", action="store_true", help="small models, to test the set-up")
    parser.add_argument("--folder", type=Path, help="where the temporary stores go: a real disk")
    options = parser.parse_args(arguments)
    runs = [r for r in (SMALL if options.small else FULL) if re.fullmatch(options.only, r.name)]
    if not runs:
        parser.error(f"--only matches none of {names}")
    records: dict[str, Record] = {}
    for run in runs:
        print(f"{run.name}: {run.case.title}", file=sys.stderr, flush=True)
        try:
            with tempfile.TemporaryDirectory(dir=options.folder) as folder:
                records[run.name] = run_once(run, records, Path(folder).resolve())
        except (CommandFailedError, OutOfTimeError) as error:
            print(f"{run.name} failed: {error}", file=sys.stderr)
    print(format_report(records))
    return int(len(records) < len(runs))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
