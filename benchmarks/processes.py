"""Measure the speed of a process against the same algorithm with a hand-written program counter.

The two specs of each file in `specs/processes` have isomorphic state graphs.  Their searches
alternate, and the least processor time of each counts, because other load can only add time.  A
search has one thread, and neither symmetry reduction nor a cross-check.  The exit code is 1 if the
counts differ.
"""

from __future__ import annotations

import argparse
import sys
import time
from pathlib import Path
from typing import Final

from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.host.resources import tune_runtime
from modelcheck.runner.engine_selection import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec
from modelcheck.semantics.results.verdict import Statistics

SPECS: Final = Path(__file__).parent / "specs" / "processes"
CLASSES: Final = ("Generated", "HandWritten")
MODELS: Final = (
    ("cas_counter", Engine.NATIVE, {"Thread": "5", "ROUNDS": "3"}),
    ("ticket_lock", Engine.NATIVE, {"Thread": "8"}),
    ("filter_lock", Engine.NATIVE, {"Thread": "6"}),
    ("cas_counter", Engine.PYTHON, {"Thread": "3", "ROUNDS": "3"}),
    ("ticket_lock", Engine.PYTHON, {"Thread": "5"}),
    ("filter_lock", Engine.PYTHON, {"Thread": "4"}),
)


def measure(spec: PreparedSpec, engine: Engine) -> tuple[float, Statistics]:
    """Return the processor seconds and the counts of one exhaustive search."""
    options = EngineOptions(engine, uses_symmetry=False, workers=1, cross_check=0)
    start = time.process_time()
    result = search_and_cross_check(spec, Options(), options)
    seconds = time.process_time() - start
    if not result.complete or result.engine != engine.value:
        sys.exit(f"the {engine.value} engine did not finish the search")
    return seconds, result.statistics


def main() -> None:
    """Print a Markdown table, with the speed of each process as a share of the hand-written one."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--turns", type=int, default=3, help="the repetitions of each search")
    parser.add_argument("--engine", choices=("native", "python"), help="measure only this engine")
    parser.add_argument("--only", default="", help="measure only the algorithms that contain this")
    arguments = parser.parse_args()
    tune_runtime()
    print("| algorithm | engine | states | process | hand-written | speed |")
    print("|---|---|---|---|---|---|")
    for name, engine, parameters in MODELS:
        if arguments.engine not in {None, engine.value} or arguments.only not in name:
            continue
        specs = [
            prepare_single_spec(f"{SPECS / name}.py::{cls}", tuple(parameters.items()))
            for cls in CLASSES
        ]
        turns = [[measure(spec, engine) for spec in specs] for _ in range(arguments.turns)]
        counts = {statistics for turn in turns for _, statistics in turn}
        if len(counts) > 1:
            sys.exit(f"{name}: the counts differ: {counts}")
        process_s, hand_s = (
            min(seconds for seconds, _ in runs) for runs in zip(*turns, strict=True)
        )
        print(
            f"| `{name}` | {engine.value} | {counts.pop().distinct:,} "
            f"| {process_s:.2f} s | {hand_s:.2f} s | {hand_s / process_s:.0%} |",
            flush=True,
        )


if __name__ == "__main__":
    main()
