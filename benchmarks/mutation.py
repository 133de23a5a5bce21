"""Time `mc mutate` beside another checkout: whole commands, with one worker and an empty cache.

Both checkouts run alternately, on this checkout's specs and in this Python environment.  Times are
processor seconds.  The exit code is 1 if a command fails, or if they report any mutant differently.
"""

from __future__ import annotations

import argparse
import compileall
import json
import re
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import geometric_mean
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from comparison.jobs import find_mc
from comparison.machine import describe_machine
from comparison.markdown import format_table
from comparison.measure import Command, CommandFailedError, OutOfTimeError, measure
from edit_loop import NATIVE_PORTS, PORTS, ROOT

TIME_LIMIT_S: Final = 1200

SMALL_PORTS: Final = (
    "celo_ibft_quorum",
    "patroni_leader_race",
    "lettuce_cache_invalidation",
    "bookkeeper_recovery_fencing",
    "zookeeper_newleader_epoch",
)
"""The compiled ports with the fewest mutants, apart from those that are held out."""

_COMPARED_KEYS: Final = ("line", "after", "fate", "by", "lacks", "trace")


class Run(NamedTuple):
    """What one command cost, and what it reported of each mutant."""

    cpu_s: float
    mutants: list[Mapping[str, object]]


def run_mutate(port: str, checkout: Path) -> Run:
    """Measure `mc mutate` on the fixed class of a port, with the package of `checkout`.

    Raises: `CommandFailedError` unless it gives a score, `OutOfTimeError`.
    """
    spec = f"{ROOT / PORTS / port}.py::{NATIVE_PORTS[port]}Fixed"
    with TemporaryDirectory(prefix="mutation-") as folder:
        command = Command(
            (find_mc(), "mutate", spec, "--workers", "1", "--json"),
            (("PYTHONPATH", str(checkout)), ("MODELCHECK_CACHE", str(Path(folder, "cache")))),
            exit_code=None,
        )
        measurement = measure((command,), Path(folder), TIME_LIMIT_S)
    # The output also has the notes of standard error.
    line = re.search(r"^\{.*", measurement.output, re.MULTILINE)
    report = json.loads(line[0]) if line else {}
    if "score" not in report:
        message = f"no score from {checkout}: {measurement.output[-300:]}"
        raise CommandFailedError(message)
    return Run(measurement.cpu_s, report["mutants"])


def differences(port: str, other: Run, ours: Run) -> list[str]:
    """Describe what differs between two reports.  Requires: they have the same mutations."""
    return [
        f"{port}:{our['line']}: {key} is {our[key]}, but {their[key]} in the other checkout"
        for their, our in zip(other.mutants, ours.mutants, strict=True)
        for key in _COMPARED_KEYS
        if our[key] != their[key]
    ]


def compare(ports: Sequence[str], other: Path, turns: int) -> list[str]:
    """Print the table, and return the differences."""
    rows, speed_ups, found = list[list[str]](), list[float](), list[str]()
    for port in ports:
        pairs = [(run_mutate(port, other), run_mutate(port, ROOT)) for _ in range(turns)]
        theirs, ours = (min(runs, key=lambda run: run.cpu_s) for runs in zip(*pairs, strict=True))
        print(f"{port}: {theirs.cpu_s:.1f} s -> {ours.cpu_s:.1f} s", file=sys.stderr)
        found += differences(port, theirs, ours)
        speed_ups.append(theirs.cpu_s / ours.cpu_s)
        killed = sum(mutant["fate"] == "noticed" for mutant in ours.mutants)
        times = (f"{theirs.cpu_s:.1f}", f"{ours.cpu_s:.1f}", f"{speed_ups[-1]:.2f}")
        rows.append([f"`{port}`", str(len(ours.mutants)), str(killed), *times])
    print(format_table(["port", "mutants", "killed", "other, s", "ours, s", "speed-up"], rows))
    print(f"\nGeometric mean: {geometric_mean(speed_ups):.2f} times as fast.")
    return found


def main(arguments: Sequence[str]) -> int:
    """Compare the selected ports, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--against", type=Path, required=True, metavar="CHECKOUT", help="the other checkout"
    )
    parser.add_argument("--ports", nargs="+", choices=NATIVE_PORTS, default=SMALL_PORTS)
    parser.add_argument("--turns", type=int, default=1, metavar="N", help="the fastest of N runs")
    options = parser.parse_args(arguments)
    other = options.against.resolve()
    if not (other / "modelcheck" / "__init__.py").is_file():
        parser.error(f"--against needs a checkout, but {other} has no package `modelcheck`")
    for checkout in (other, ROOT):  # Otherwise the first run of each would compile the bytecode.
        compileall.compile_dir(checkout / "modelcheck", quiet=1)
    print(f"Machine: {describe_machine()}\n")
    try:
        problems = compare(options.ports, other, options.turns)
    except (CommandFailedError, OutOfTimeError) as error:
        problems = [str(error)]
    for problem in problems:
        print(problem, file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
