"""Measure the Python tier in processor time: alone, against a checkout, or against a plain BFS.

Each spec gains an assumption that cannot be compiled, which also denies it an accelerator.

`--against` times the whole `mc check` of both checkouts, on the ports as written.  Counts, depth
and verdicts must agree.  A spec that is refused or reaches `--timeout` is left out of the median.

`--bfs` times this search and that of `plain_bfs.py`, without loading or the cross-check, on ports
that are scaled up and have no temporal claims.  The violated invariants must agree.  The speed-up
is the ratio of states a second, so a search that timed out still counts.  At a limit the steps may
differ, because the searches take an action's arguments in different orders.
"""

from __future__ import annotations

import argparse
import json
import re
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from statistics import median
from typing import Any, Final

import plain_bfs

from modelcheck.engines.options import Options
from modelcheck.host.resources import tune_runtime
from modelcheck.ir.claims import ClaimKind
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.semantics.interpreter.environment import PRESUMES_VALUES, ComparedValue

SPECS: Final = Path(__file__).parent.parent / "tests" / "catalogue" / "specs" / "first_try"
CORPUS: Final = Path(__file__).parent / "specs" / "implementations"

SCALED: Final[dict[str, dict[str, str]]] = {
    "alternating_bit": {'"abc"': '"abcdefghijklmnopqrstuvwxyz" * 8', "WINDOW = 2": "WINDOW = 10"},
    "bracha": {"size=3": "size=4"},
    "causal_broadcast": {"MAX_MESSAGES = 3": "MAX_MESSAGES = 5"},
    "fifo_broadcast": {"N = 2": "N = 3"},
    "lease_fencing": {
        "size=2": "size=4",
        "HORIZON: Final = 5": "HORIZON: Final = 14",
        "MAX_TOKEN: Final = 3": "MAX_TOKEN: Final = 7",
    },
    "or_set": {"MAX_OPS = 3": "MAX_OPS = 6"},
    "quorum_register": {
        '"r3")': '"r3", "r4", "r5")',
        "REPLICAS, 2": "REPLICAS, 3",
        "MAX_READS = 3": "MAX_READS = 5",
    },
    "sequencer": {'"c")': '"c", "d", "e")', "size=2": "size=3"},
    "readme_only/distance_vector": {
        '("b", "d")]': '("b", "d"), *zip("adecfgh", "eefgghd")]',
        "LIMIT = 5": "LIMIT = 8",
    },
    "rough/jobs": {"size=2": "size=3", "range(2)": "range(3)"},
    "rough/ricart": {"size=3": "size=4"},
    "rough/swim": {"size=3": "size=4"},
    "rough/three_pc": {"size=2": "size=7"},
}
"""The replacements that scale each spec up."""

SCALED_CORPUS: Final[dict[str, dict[str, str]]] = {
    "aiohttp": {
        '("cdn"),': '("cdn"), **dict.fromkeys(("css", "js", "font"), ConnectionKey("www"))'
    },
    "airflow": {"DAG = {": 'DAG = {"a": DeferrableSensor(), "b": DeferrableSensor(),'},
    "bookkeeper": {"ENTRIES = 1": "ENTRIES = 2"},
    "celo": {"N = 5": "N = 9"},
    "dask": {"STEALS = 2": "STEALS = 3", "RELEASES = 1": "RELEASES = 2"},
    "elasticsearch": {"OPERATIONS = 4": "OPERATIONS = 5"},
    "etcd": {"(1, 2, 3)": "(1, 2, 3, 4)", "3: Raft(3)": "3: Raft(3), 4: Raft(4)"},
    "h2": {"{1: 3, 3: 2}": "{1: 3, 3: 3, 5: 2}"},
    "hashicorp": {"MAX_TERM = 2": "MAX_TERM = 3", '"s4":': '"s4": Suffrage.VOTER, "s5":'},
    "kazoo": {
        '"web", "executor")': '"web", "executor", "a", "b", "c")',
        '"web":': '**{name: ReadLock(name, **options) for name in "abc"}, "web":',
    },
    "kubernetes": {"REPLICAS = 2": "REPLICAS = 3", "INCARNATIONS = 2": "INCARNATIONS = 4"},
    "lettuce": {'"http-2": 1': '"http-2": 3', "WRITES = 2": "WRITES = 3"},
    "memberlist": {"failed_probes < 1": "failed_probes < 2"},
    "paho": {'"close"]': '"close", *"abcd"]', "_ID = 2": "_ID = 4", "CONNECTS = 2": "CONNECTS = 4"},
    "patroni": {'"pg-2")': '"pg-2", "pg-3")', "CYCLES = 1": "CYCLES = 2"},
    "pulsar": {'2, "audit": 1': '3, "audit": 2'},
    "pysyncobj": {'1: "b"}': '1: "b", 2: "c", 3: "a", 4: "b"}'},
    "rabbitmq": {"MESSAGES = 4": "MESSAGES = 8", "PREFETCH = 2": "PREFETCH = 4"},
    "riak": {"UPDATES = 3": "UPDATES = 5", "FLIGHT = 1": "FLIGHT = 2"},
    "rq": {'"archive"]': '"archive", "index", "mail"]'},
    "scylla": {"]\nKEYS": "] * 2\nKEYS", "FLIGHT = 2": "FLIGHT = 3"},
    "temporal": {'"trip-2")': '"trip-2", "trip-3")', "TIMEOUTS = 2": "TIMEOUTS = 3"},
    "valkey": {"PINGS = 2": "PINGS = 4"},
    "zookeeper": {"EPOCH = 3": "EPOCH = 6", "WRITES = 1": "WRITES = 3"},
}
"""The replacements that give each ported implementation over 30,000 states."""

_UNCOMPILED: Final = """
    @assume
    def is_uncompiled(self) -> bool:
        with memoryview(b""):
            return True
"""


def write_spec(name: str, folder: Path, *, is_for_bfs: bool) -> str:
    """Write a spec that stays on the tier to `folder`, and return it as `path.py::Class`.

    `name` is a key of one of the tables, or a path.  Requires: the file ends with the class.
    """
    replacements: Mapping[str, str] = {}
    if name in SCALED:
        source, replacements = SPECS / f"{name}.py", SCALED[name]
    elif name in SCALED_CORPUS:
        (source,) = CORPUS.glob(f"{name}_*.py")
        if is_for_bfs:
            replacements = SCALED_CORPUS[name]
    else:
        source = Path(name)
        for sibling in source.parent.glob("*.py"):  # It may import them.
            shutil.copyfile(sibling, folder / sibling.name)
    text = source.read_text(encoding="utf-8")
    for old, new in replacements.items():
        if text.count(old) != 1:
            sys.exit(f"{name} does not have `{old}` once")
        text = text.replace(old, new)
    if replacements:
        # After a limit, the liveness search has a time budget, so its work would vary.
        text = re.sub(r"    @temporal\n.*\n.*\n", "", text)
    text = text.replace("from modelcheck", "from modelcheck import assume\nfrom modelcheck", 1)
    (folder / source.name).write_text(text + _UNCOMPILED, encoding="utf-8")
    classes = re.findall(r"^class (\w+)", text, re.MULTILINE)
    return f"{folder / source.name}::{classes[-1]}"


def _targets(arguments: argparse.Namespace) -> Iterator[tuple[str, str]]:
    """Yield the label and the temporary `path.py::Class` of each selected spec."""
    for selected in arguments.specs:
        for name in SCALED_CORPUS if selected == "corpus" else [selected]:
            with tempfile.TemporaryDirectory() as folder:
                target = write_spec(name, Path(folder), is_for_bfs=arguments.bfs)
                yield f"`{Path(name).stem}`", target


def _print_row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |", flush=True)


def _print_header(*titles: str) -> None:
    _print_row("spec", *titles)
    print("|---" + "|--:" * len(titles) + "|", flush=True)


def _print_summary(speedups: list[float]) -> None:
    if speedups:
        wins = sum(speedup > 1 for speedup in speedups)
        print(
            f"\nFaster on {wins} of {len(speedups)}. "
            f"Speed-up: median {median(speedups):.2f}, least {min(speedups):.2f}."
        )


# --- Whole commands


@dataclass(frozen=True)
class Check:
    """The processor time and the report of one `mc check`, or why it has none to compare."""

    seconds: float
    report: dict[str, Any]
    failure: str = ""

    @property
    def results(self) -> dict[str, object]:
        """What two checkouts must agree on."""
        keys = ("distinct", "generated", "depth", "verdict", "reason")
        claims = {claim["name"]: claim["verdict"] for claim in self.report["properties"]}
        return {key: self.report[key] for key in keys} | {"claims": claims}


def run_check(python: str, target: str, states: int, timeout_s: float) -> Check:
    """Run `mc check` with the interpreter `python`."""
    # Without `-P`, every interpreter would import the checkout in the working directory.
    command = [python, "-P", "-m", "modelcheck", "check", target]
    command += ["--keep-going", "--json", "--max-states", str(states)]
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    try:
        process = subprocess.run(  # noqa: S603  # our own command
            command, capture_output=True, text=True, check=False, timeout=timeout_s
        )
    except subprocess.TimeoutExpired:
        return Check(0, {}, "timed out")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if not process.stdout:
        sys.exit(process.stderr)
    report, failure = json.loads(process.stdout), ""
    if report["verdict"] is None:
        codes = sorted({finding["code"] for finding in report["findings"]})
        failure = f"refused ({', '.join(codes)})"
    elif report["reason"] in {"time", "memory", "cross-check"}:
        failure = f"failed ({report['reason']})"
    elif report["engine"] != "python" or not report.get("not_compiled"):
        failure = "not on the tier"
    seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return Check(seconds, report, failure)


def _fastest_checks(pythons: list[str], target: str, arguments: argparse.Namespace) -> list[Check]:
    """Run the interpreters alternately, and return the fastest check of each."""
    turns = [
        [run_check(python, target, arguments.states, arguments.timeout) for python in pythons]
        for _ in range(arguments.turns)
    ]
    return [min(checks, key=lambda check: check.seconds) for checks in zip(*turns, strict=True)]


def time_commands(arguments: argparse.Namespace) -> bool:
    """Print a table of whole commands.  Return whether all of ours ended, and none disagreed."""
    pythons, titles = [sys.executable], ["states", "steps", "CPU s", "steps/s"]
    if arguments.against:
        pythons.append(arguments.against)
        titles += ["other CPU s", "speed-up"]
    _print_header(*titles)
    speedups: list[float] = []
    is_success = True
    for label, target in _targets(arguments):
        ours, *others = _fastest_checks(pythons, target, arguments)
        if ours.failure:
            _print_row(label, ours.failure)
            is_success = False
            continue
        states, steps = ours.report["distinct"], ours.report["generated"]
        cells = [f"{states:,}", f"{steps:,}", f"{ours.seconds:.1f}", f"{steps / ours.seconds:,.0f}"]
        for other in others:
            if other.failure:
                cells += [other.failure, ""]
            elif other.results != ours.results:
                theirs = {key: x for key, x in other.results.items() if x != ours.results[key]}
                cells += [f"{other.seconds:.1f}", f"the other DIFFERS: {theirs}"]
                is_success = False
            else:
                speedups.append(other.seconds / ours.seconds)
                cells += [f"{other.seconds:.1f}", f"{speedups[-1]:.2f}"]
        _print_row(label, *cells)
    _print_summary(speedups)
    return is_success


# --- Searches


def tier_search(target: str, max_states: int, timeout_s: float) -> plain_bfs.Outcome:
    """Like `plain_bfs.search`, but on the tier, with its sampled reruns and deadlock checks."""
    PRESUMES_VALUES.set(True)  # as `mc check` does
    with suppress(ComparedValue):
        return _search_once(target, max_states, timeout_s)
    PRESUMES_VALUES.set(False)
    return _search_once(target, max_states, timeout_s)


def _search_once(target: str, max_states: int, timeout_s: float) -> plain_bfs.Outcome:
    program = prepare_single_spec(target, ()).program
    options = Options(Limits(max_states, seconds=timeout_s), keep_going=True, limits_advice=True)
    start = time.process_time()
    result = explore(program, options)
    seconds, counts = time.process_time() - start, result.statistics
    invariants = (claim for claim in result.properties if claim.kind is ClaimKind.INVARIANT)
    violated = {claim.name for claim in invariants if claim.has_violation}
    return plain_bfs.Outcome(counts.distinct, counts.generated, violated, seconds)


def _fastest_searches(target: str, arguments: argparse.Namespace) -> list[plain_bfs.Outcome]:
    """Run our search and the plain BFS alternately, and return the fastest run of each."""
    runs: dict[Any, list[plain_bfs.Outcome]] = {tier_search: [], plain_bfs.search: []}
    # Each run has a new process, with the garbage collector's settings of `mc`.
    with ProcessPoolExecutor(1, initializer=tune_runtime, max_tasks_per_child=1) as pool:
        for search in [*runs] * arguments.turns:
            future = pool.submit(search, target, arguments.states, arguments.timeout)
            runs[search].append(future.result())
    return [max(outcomes, key=_rate) for outcomes in runs.values()]


def _rate(outcome: plain_bfs.Outcome) -> float:
    return outcome.distinct / outcome.seconds


def time_searches(arguments: argparse.Namespace) -> bool:
    """Print a table of our search and the plain BFS.  Return whether their verdicts agree."""
    _print_header("states", "steps", "CPU s", "BFS states", "BFS steps", "BFS CPU s", "speed-up")
    speedups: list[float] = []
    is_success = True
    for label, target in _targets(arguments):
        ours, plain = _fastest_searches(target, arguments)
        cells: list[str] = []
        for outcome in (ours, plain):
            cells += [f"{outcome.distinct:,}", f"{outcome.generated:,}", f"{outcome.seconds:.1f}"]
        speedups.append(_rate(ours) / _rate(plain))
        remark = ""
        if ours.violated != plain.violated:
            remark, is_success = f" (DIFFERS on {sorted(ours.violated ^ plain.violated)})", False
        elif min(ours.distinct, plain.distinct) < arguments.states:
            remark = " (below the limit)"
        _print_row(label, *cells, f"{speedups[-1]:.2f}{remark}")
    _print_summary(speedups)
    return is_success


def main() -> None:
    """Print a table; exit with 1 if a check fails or results differ."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "specs",
        nargs="*",
        default=[*SCALED],
        help="names, `corpus`, or files that end with a spec (default: the protocols of the tests)",
    )
    parser.add_argument("--states", type=int, default=100_000, help="the limit of each search")
    parser.add_argument("--timeout", type=float, default=600, help="wall seconds for each run")
    parser.add_argument("--turns", type=int, default=1, help="take the fastest of this many runs")
    baseline = parser.add_mutually_exclusive_group()
    baseline.add_argument("--against", metavar="PYTHON", help="another checkout's interpreter")
    baseline.add_argument("--bfs", action="store_true", help="time the search against a plain BFS")
    arguments = parser.parse_args()
    names = [*SCALED, "corpus", *SCALED_CORPUS]
    for name in arguments.specs:
        if name not in names and not Path(name).is_file():
            parser.error(f"`{name}` is neither a file nor one of: {', '.join(names)}")
    is_success = time_searches(arguments) if arguments.bfs else time_commands(arguments)
    sys.exit(0 if is_success else 1)


if __name__ == "__main__":
    main()
