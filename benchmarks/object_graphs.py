"""Compare the search over object graphs with a plain BFS that uses `deepcopy`; measure its memory.

Both searches go on after violations, and must find as many states and the same violated
invariants.  Times are processor times, without loading or the cross-check.

The baseline makes a `deepcopy` for each run of an action, before its guards.  It ignores the order
of dicts, and does not copy closures.  Equal counts say nothing in a row marked *limit*.

The second table has the peak of `tracemalloc` at a quarter, half and all of the states.  Memory is
linear in the states if the two figures in its last column are about equal.  Put the libraries of
the specs that you name on `PYTHONPATH`.
"""

from __future__ import annotations

import argparse
import copyreg
import sys
import threading
import time
import tracemalloc
from collections.abc import Callable, Hashable, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import redirect_stdout
from copy import deepcopy
from enum import Enum
from itertools import pairwise
from pathlib import Path
from statistics import median
from types import BuiltinFunctionType, FunctionType, NoneType
from typing import Final, TypeVar
from unittest.mock import patch

import plain_bfs
from plain_bfs import Outcome

from modelcheck.compiler.options import CompileOptions
from modelcheck.engines.options import Options
from modelcheck.host.resources import tune_runtime
from modelcheck.ir.claims import ClaimKind
from modelcheck.lang.sorts import Sort
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import Target, prepare_spec
from modelcheck.runner.speculation import Speculation
from modelcheck.tier_runtime.structure import PyObject

_T = TypeVar("_T")

ROOT: Final = Path(__file__).parent.parent
SPECS: Final = (
    *sorted((ROOT / "benchmarks/specs/object_graphs").glob("*.py")),
    ROOT / "examples/breaker/specs/workers.py",
)
_ATOMS: Final = (
    NoneType,
    int,
    float,
    str,
    bytes,
    type,
    Enum,
    Sort,
    FunctionType,
    BuiltinFunctionType,
)
_LOCK_REDUCERS: Final = {
    type(threading.Lock()): lambda _: (threading.Lock, ()),
    type(threading.RLock()): lambda _: (threading.RLock, ()),
}
"""Locks are free between steps, so the copy of one is a new lock."""


def graph_key(obj: PyObject, seen: dict[int, tuple[int, object]]) -> Hashable:
    """Return nested tuples for `obj` by the copy protocol, without the order of dicts.

    `seen` numbers the objects visited so far, and keeps them alive so that no `id` is reused.
    """
    if isinstance(obj, _ATOMS):
        return obj
    if isinstance(obj, tuple):
        return type(obj), *[graph_key(item, seen) for item in obj]
    if id(obj) in seen:
        return "reference", seen[id(obj)][0]
    seen[id(obj)] = len(seen), obj
    return type(obj), *[graph_key(part, seen) for part in _parts(obj)]


def _parts(obj: PyObject) -> Sequence[object]:
    cls = type(obj)
    if cls is list:
        return obj
    if cls in {set, frozenset}:
        return sorted(obj, key=repr)
    if cls is dict:
        return [part for key in sorted(obj, key=repr) for part in (key, obj[key])]
    reducer = copyreg.dispatch_table.get(cls)
    reduced = reducer(obj) if reducer else obj.__reduce_ex__(4)
    # The constructor's arguments and the attributes; then iterators over items and entries.
    return [*reduced[1:3], *(tuple(items or ()) for items in reduced[3:5])]


def _load(target: str) -> tuple[LoadedFile, str]:
    path, _, name = target.partition("::")
    file = load_spec_file(Path(path), {})
    return file, f"{path}::{name or file.main_spec().name}"


def deepcopy_search(target: str, max_states: int) -> Outcome:
    """Search with a `deepcopy` of the state for each run of an action."""
    storage = plain_bfs.Storage(
        lambda state: state, deepcopy, lambda state: graph_key(vars(state), {})
    )
    with patch.dict(copyreg.dispatch_table, _LOCK_REDUCERS), redirect_stdout(None):
        return plain_bfs.search(_load(target)[1], max_states, storage=storage)


def our_search(
    target: str, max_states: int, on_loaded: Callable[[], None] = lambda: None
) -> Outcome:
    """Search as `mc check` does.  The time includes the attempts that end in a restart."""
    file, target = _load(target)
    path, _, name = target.partition("::")
    options = Options(Limits(max_states), keep_going=True, limits_advice=True)
    outcome = Outcome()

    def attempt(presumed: CompileOptions) -> None:
        program = prepare_spec(
            Target(Path(path), name), (), file, file.get_spec(name), presumed
        ).program
        on_loaded()
        start = time.process_time()
        try:
            result = explore(program, options)
        finally:
            outcome.seconds += time.process_time() - start
        invariants = (claim for claim in result.properties if claim.kind is ClaimKind.INVARIANT)
        outcome.violated = {claim.name for claim in invariants if claim.has_violation}
        outcome.distinct = result.statistics.distinct
        outcome.generated = result.statistics.generated

    Speculation(keeps_counts=False).run(attempt)
    return outcome


def peak_bytes(target: str, max_states: int) -> int:
    """Return the most memory that the last attempt of our search has allocated at one time."""

    def restart_tracing() -> None:
        tracemalloc.stop()
        tracemalloc.start()

    our_search(target, max_states, restart_tracing)
    return tracemalloc.get_traced_memory()[1]


def _in_new_process(measure: Callable[[str, int], _T], target: str, max_states: int) -> _T:
    """Run `measure` with fresh libraries, and the garbage collector's settings of `mc`."""
    with ProcessPoolExecutor(1, initializer=tune_runtime, max_tasks_per_child=1) as pool:
        return pool.submit(measure, target, max_states).result()


def _print_row(target: str, *cells: str) -> None:
    print(f"| `{Path(target).name}` | {' | '.join(cells)} |", flush=True)


def compare_times(targets: Sequence[str], max_states: int, turns: int) -> dict[str, int]:
    """Print the times and their ratios.  Return the state counts on which both searches agree."""
    print("| spec | states | CPU s | BFS CPU s | ratio |\n|---|--:|--:|--:|--:|")
    counts: dict[str, int] = {}
    ratios: list[float] = []
    for target in targets:
        try:
            searches = [our_search, deepcopy_search] * turns
            runs = [_in_new_process(search, target, max_states) for search in searches]
        except Exception as error:  # noqa: BLE001  # A library may raise anything.
            _print_row(target, f"FAILED: {error!r:.200}")
            continue
        ours, plain = runs[:2]
        if (ours.distinct, ours.violated) != (plain.distinct, plain.violated):
            _print_row(target, f"DIFFERS: {ours}, but the BFS has {plain}")
            continue
        ours_s = median(run.seconds for run in runs[::2])
        plain_s = median(run.seconds for run in runs[1::2])
        counts[target] = ours.distinct
        ratios.append(ours_s / plain_s)
        states = f"{ours.distinct:,}{' (limit)' if ours.distinct == max_states else ''}"
        _print_row(target, states, f"{ours_s:.2f}", f"{plain_s:.2f}", f"{ratios[-1]:.2f}")
    if ratios:
        print(f"\nOf {len(ratios)} ratios: median {median(ratios):.2f}, most {max(ratios):.2f}.")
    return counts


def measure_memory(counts: dict[str, int]) -> None:
    """Print the memory at a quarter, half and all of the states, and what each further one adds."""
    print("\n| spec | states | peak MB | bytes for each further state |\n|---|--:|--:|--:|")
    for target, count in counts.items():
        sizes = sorted({count // 4, count // 2, count} - {0})
        peaks = {size: _in_new_process(peak_bytes, target, size) for size in sizes}
        slopes = [
            (peaks[large] - peaks[small]) / (large - small) for small, large in pairwise(sizes)
        ]
        _print_row(
            target,
            " / ".join(f"{size:,}" for size in sizes),
            " / ".join(f"{peak / 1e6:.1f}" for peak in peaks.values()),
            " / ".join(f"{slope:,.0f}" for slope in slopes),
        )


def main() -> None:
    """Print the tables; exit with 1 if a search fails or the two differ."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("specs", nargs="*", metavar="FILE[::CLASS]", help="further specs")
    parser.add_argument("--only", action="store_true", help="leave out the bundled specs")
    parser.add_argument("--states", type=int, default=5000, help="the limit of each search")
    parser.add_argument("--turns", type=int, default=1, help="take the median of this many runs")
    parser.add_argument("--no-memory", action="store_true", help="skip the slower second table")
    arguments = parser.parse_args()
    targets = arguments.specs if arguments.only else [*map(str, SPECS), *arguments.specs]
    counts = compare_times(targets, arguments.states, arguments.turns)
    if not arguments.no_memory:
        measure_memory(counts)
    sys.exit(0 if counts.keys() == {*targets} else 1)


if __name__ == "__main__":
    main()
