"""Measure the start-up time of short commands, as a multiple of `python -c pass`.

    python benchmarks/startup.py [--turns N]

Each command alternates with `python -c pass`, and the minimum over all repetitions is reported,
because other load can only add time.  CPU time includes threads and child processes.  Wall time is
meaningless on a busy machine.
"""

from __future__ import annotations

import argparse
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final, NamedTuple

ROOT: Final = Path(__file__).parents[1]
MC: Final = (sys.executable, "-m", "modelcheck")
ISIS: Final = (*MC, "check", "specs/isis.py")
TWO_PHASE: Final = (*MC, "check", "specs/two_phase_commit.py")
BASELINE: Final = (sys.executable, "-c", "pass")
NO_CACHE: Final = {"MODELCHECK_CACHE": ""}


class Benchmark(NamedTuple):
    """A command to measure; the folder `cleared_cache` is deleted before each repetition."""

    name: str
    command: Sequence[str]
    environment: Mapping[str, str]
    cleared_cache: Path | None = None

    def run(self) -> Timing:
        """Run the command once."""
        if self.cleared_cache is not None:
            shutil.rmtree(self.cleared_cache, ignore_errors=True)
        return time_command(self.command, self.environment)


class Timing(NamedTuple):
    """The time that a process took, in seconds."""

    wall_s: float
    cpu_s: float


def main(arguments: Sequence[str]) -> int:
    """Measure each command and print a table."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0] if __doc__ else None)
    parser.add_argument("--turns", type=int, default=9, help="repetitions of each command")
    turns = parser.parse_args(arguments).turns
    with tempfile.TemporaryDirectory() as cache:
        cached = {"MODELCHECK_CACHE": cache}
        cold_cache = Path(cache) / "first"
        rows = (
            Benchmark("`mc check specs/two_phase_commit.py`, warm code cache", TWO_PHASE, cached),
            Benchmark("`mc check specs/isis.py`, warm code cache", ISIS, cached),
            Benchmark(
                "the same, cold code cache", ISIS, {"MODELCHECK_CACHE": str(cold_cache)}, cold_cache
            ),
            Benchmark("the same, cache disabled", ISIS, NO_CACHE),
            Benchmark("the same, warm, no cross-check", (*ISIS, "--cross-check", "off"), cached),
            Benchmark("`mc check --help`", (*ISIS[:-1], "--help"), NO_CACHE),
            Benchmark("`mc --help`", (*MC, "--help"), NO_CACHE),
            Benchmark("`mc --version`", (*MC, "--version"), NO_CACHE),
            Benchmark("completing a command", MC, {"_MC_COMPLETE": "mc ch"}),
            Benchmark("completing a class", MC, {"_MC_COMPLETE": "mc check specs/isis.py::"}),
            Benchmark("completing a parameter", MC, {"_MC_COMPLETE": "mc check specs/isis.py -p "}),
        )
        for row in rows:  # warm the bytecode and compiled-code caches
            row.run()
            row.run()
        print("| | CPU time | of `python -c pass` | wall time | of `python -c pass` |")
        print("|---|---|---|---|---|")
        for row in rows:
            pairs = [(time_command(BASELINE, {}), row.run()) for _ in range(turns)]
            (baseline, measured) = (
                Timing(*map(min, zip(*each, strict=True))) for each in zip(*pairs, strict=True)
            )
            print(
                f"| {row.name} | {measured.cpu_s:.2f} s"
                f" | {measured.cpu_s / baseline.cpu_s:.1f} times"
                f" | {measured.wall_s:.2f} s | {measured.wall_s / baseline.wall_s:.1f} times |"
            )
    return 0


def time_command(command: Sequence[str], environment: Mapping[str, str]) -> Timing:
    """Run a command in a subprocess and time it.  Raises: `CalledProcessError` if it fails."""
    before, start = resource.getrusage(resource.RUSAGE_CHILDREN), time.perf_counter()
    inherited = {
        name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"
    }
    subprocess.run(  # noqa: S603  # trusted commands
        command, cwd=ROOT, env={**inherited, **environment}, stdout=subprocess.DEVNULL, check=True
    )
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    cpu_s = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return Timing(time.perf_counter() - start, cpu_s)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
