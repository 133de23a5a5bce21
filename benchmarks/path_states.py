"""Measure the search of specs whose states are paths, such as those over asyncio code.

Times are processor times of the last attempt, without loading or the replay in a new interpreter.
"""

from __future__ import annotations

import argparse
import time
from pathlib import Path
from statistics import median
from typing import Final

from modelcheck.engines.options import EngineOptions, Options
from modelcheck.host.resources import tune_runtime
from modelcheck.runner import spec_loading
from modelcheck.runner.engine_selection import search_and_cross_check
from modelcheck.semantics.results.verdict import Limits, Result

EXAMPLE: Final = Path(__file__).parent.parent / "examples/rwlock/specs/users.py"


def measure(target: str, max_states: int, turns: int) -> tuple[Result, float]:
    """Return the result of the search, and its median time in seconds."""
    options, engine = Options(Limits(max_states)), EngineOptions(cross_check=0)

    def search(spec: spec_loading.PreparedSpec) -> Result:
        return search_and_cross_check(spec, options, engine)

    spec, result = spec_loading.with_restarts(spec_loading.prepare_single_spec(target, ()), search)
    times: list[float] = []
    for _ in range(turns):
        start = time.process_time()
        search(spec)
        times.append(time.process_time() - start)
    return result, median(times)


def main() -> None:
    """Print a row for each spec."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("specs", nargs="*", metavar="FILE[::CLASS]", default=[str(EXAMPLE)])
    parser.add_argument("--states", type=int, default=5000, help="the limit of each search")
    parser.add_argument("--turns", type=int, default=3, help="take the median of this many runs")
    arguments = parser.parse_args()
    tune_runtime()
    print("| spec | states | depth | CPU s | states/s |\n|---|--:|--:|--:|--:|")
    for target in arguments.specs:
        result, seconds = measure(target, arguments.states, arguments.turns)
        states, depth = result.statistics.distinct, result.statistics.depth
        cells = f"{states:,}", str(depth), f"{seconds:.2f}", f"{states / seconds:,.0f}"
        print(f"| `{Path(target).name}` | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
