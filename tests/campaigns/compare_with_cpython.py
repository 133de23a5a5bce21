"""Look for false alarms of the cross-check, on generated specs or on the library.

    compare_with_cpython.py --seed K --specs N
    compare_with_cpython.py --library 5000

Each finding is printed with its spec, followed by a tally.  The exit code is 1 if there was one.

Not generated: components, histories, `@refines`, `@recoverable`, specs in several files, and
processes with exceptions, `with` or fault budgets.
"""

from __future__ import annotations

import argparse
import sys
import traceback
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from support.oracles.live_comparison import cross_check_completely, cross_check_generated

from modelcheck.gate.job import Job
from modelcheck.gate.job_collection import collect_jobs

Check = tuple[str, Callable[[], Counter[str]]]


def library_checks(max_transitions: int) -> Iterator[Check]:
    for job in collect_jobs(Path(__file__).parents[2] / "specs", slow=True).steps:
        assert isinstance(job, Job), job
        if job.expected.generated is not None and job.expected.generated <= max_transitions:
            yield job.command, partial(cross_check_completely, job)


def generated_checks(seed: int, count: int) -> Iterator[Check]:
    with TemporaryDirectory() as folder:
        for number in range(count):
            check = partial(cross_check_generated, seed, number, Path(folder))
            yield f"seed {seed}, spec {number}", check


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Cross-check specs against CPython.")
    source = parser.add_mutually_exclusive_group(required=True)
    source.add_argument("--seed", type=int, help="seed of the spec generators")
    source.add_argument(
        "--library",
        type=int,
        metavar="TRANSITIONS",
        help="run `--cross-check all` on the models of the library that have at most so many",
    )
    parser.add_argument("--specs", type=int, default=2000, help="number of specs (default: 2000)")
    options = parser.parse_args(arguments)
    if options.library is None:
        title, checks = f"seed {options.seed}", generated_checks(options.seed, options.specs)
    else:
        title, checks = "library", library_checks(options.library)
    tally = Counter[str]()
    for name, check in checks:
        try:
            tally += check()
        except Exception:  # noqa: BLE001  # any exception is a failure to report
            tally["different"] += 1
            sys.stdout.write(f"{traceback.format_exc()}{name}\n\n")
    summary = ", ".join(f"{count} {what}" for what, count in sorted(tally.items()))
    sys.stdout.write(f"{title}: {summary}\n")
    return 1 if tally["different"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
