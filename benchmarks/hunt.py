"""Measure `mc check --hunt`: the time to find deep bugs, its speed, and the length of its traces.

No code is cached.  `bugs` and `peers` time whole commands with one worker, in processor seconds.

The specs of `peers`, in `specs/deep`, had no part in the choice of the strategies.  TLC simulates
their export.  `lengths` divides the length of a hunt's shortened trace by that of the shortest, for
each variant of the library that breaks an invariant.
"""

from __future__ import annotations

import argparse
import os
import resource
import shlex
import statistics
import subprocess
import tempfile
import time
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final
from unittest.mock import patch

from comparison.jobs import find_mc
from comparison.peers import TLC_FLAGS, find_tools

from modelcheck.engines.hunt.jobs import Strategy
from modelcheck.engines.options import EngineOptions, Options, OptLevel
from modelcheck.engines.random_walk import SimulationOptions, _RandomWalker
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner import spec_loading
from modelcheck.runner.engine_selection import run_simulation
from modelcheck.runner.hunt.driver import Hunt, run_hunt
from modelcheck.runner.search import search_and_cross_check

ROOT: Final = Path(__file__).parents[1]
BUGS: Final = (
    ("raft_messages.py::VolatileLog", "leader_completeness", "Server=3 IN_FLIGHT=3 ENTRIES=2"),
    ("raft_messages.py::TruncatesOnHeartbeat", "state_machine_safety", "Server=5 ENTRIES=2"),
    ("multi_paxos.py::RecoveryStopsAtGap", "agreement", "Acceptor=5 BALLOTS=3 SLOTS=3"),
    ("isis.py::WithoutTieBreak", "history.total_order", "Receiver=4 Message=4"),
    ("tendermint.py::StalePolka", "agreement", "N=7 F=2"),
    ("raft.py::RemovalWhenApplied", "election_safety", "Server=7"),
    ("raft.py::CountingOldEntries", "state_machine_safety", "Server=7"),
)
SAFETY_EXIT_CODE: Final = 12
"""That of TLC too."""
FOREVER: Final = "1000000000"


def seconds_to_violation(command: Sequence[str], limit_s: int, folder: str = ".") -> float | None:
    """Return the processor time in which a command reports a violation, if within the limit."""
    before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    process = subprocess.run(  # noqa: S603  # trusted programs and arguments
        command,
        cwd=folder,
        capture_output=True,
        check=False,
        preexec_fn=partial(resource.setrlimit, resource.RLIMIT_CPU, (limit_s, limit_s)),
    )
    seconds = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before
    return seconds if process.returncode == SAFETY_EXIT_CODE and seconds <= limit_s else None


def spec_files(folder: str, part: str) -> list[Path]:
    """Return the specs of a folder whose names contain `part`."""
    return sorted(path for path in (ROOT / folder).glob("*.py") if part in path.stem)


def cell(seconds: float | None) -> str:
    """Format a time to a violation."""
    return "no" if seconds is None else f"{seconds:.0f} s"


def hunt_command(*arguments: str) -> list[str]:
    """Return a hunt that only its processor time limits."""
    return [find_mc(), "check", *arguments, "--hunt", "--workers", "1", "--time", "1h"]


def print_bugs(arguments: argparse.Namespace) -> None:
    """Print the time to each deep bug of the library, for each seed."""
    seeds = range(arguments.seeds)
    print("| variant | parameters |", *(f"seed {seed} |" for seed in seeds))
    print("|---|---|" + "---|" * len(seeds))
    for spec, claim, parameters in (bug for bug in BUGS if arguments.only in bug[0]):
        flags = [word for pair in parameters.split() for word in ("-p", pair)]
        command = hunt_command(f"{ROOT}/specs/{spec}", "--property", claim, *flags)
        times = (seconds_to_violation([*command, "--seed", str(n)], 30) for n in seeds)
        name = spec.partition("::")[2]
        print(f"| `{name}` | {parameters} |", *(f"{cell(s)} |" for s in times), flush=True)


def tlc_simulation_s(path: Path, limit_s: int) -> str:
    """Return the cell for `TLC -simulate` on the exported spec, with only its invariants."""
    tools = find_tools(None)
    with tempfile.TemporaryDirectory() as folder:
        export = [find_mc(), "export", str(path), "-o", folder]
        exported = subprocess.run(export, capture_output=True, check=False)  # noqa: S603  # trusted
        if tools.java is None or exported.returncode:
            return "not exported"
        (config,) = Path(folder).glob("*.cfg")
        claims = spec_loading.prepare_single_spec(str(path), ()).loaded.module.invariants()
        names = " ".join(claim.name for claim in claims)
        model = config.read_text(encoding="utf-8").partition("INVARIANT")[0]
        config.write_text(f"{model}INVARIANTS {names}\n", encoding="utf-8")
        tlc = [tools.java, *TLC_FLAGS, "-cp", str(tools.jar), "tlc2.TLC"]
        flags = shlex.split(f"-simulate -deadlock -seed 0 -workers 1 {config.stem}")
        return cell(seconds_to_violation([*tlc, *flags], limit_s, folder))


def print_peers(arguments: argparse.Namespace) -> None:
    """Print the time to each bug of `specs/deep`, beside that of the search and of simulations."""
    limit_s, mc = arguments.limit, find_mc()
    print(
        "| spec | `--hunt` | `--no-hunt` | `mc simulate` | `TLC -simulate` |\n|---|---|---|---|---|"
    )
    for path in spec_files("benchmarks/specs/deep", arguments.only):
        commands = (
            hunt_command(str(path)),
            [mc, "check", str(path), "--no-hunt", "--workers", "1"],
            [mc, "simulate", str(path), "--runs", FOREVER],
        )
        cells = [cell(seconds_to_violation(command, limit_s)) for command in commands]
        cells.append(tlc_simulation_s(path, limit_s))
        print(f"| `{path.stem}` |", *(f"{text} |" for text in cells), flush=True)


def uniform_rate(spec: spec_loading.PreparedSpec, names: frozenset[str]) -> float:
    """Return the steps a second of the hunt's uniform walks, in optimised code."""
    hunt = Hunt(spec, names, EngineOptions(workers=1, opt_level=OptLevel.FULL))
    hunt.goals.clear()  # The claim is evaluated, but a violation does not end the hunt.
    hunt.schedule = replace(
        hunt.schedule,
        strategies=[Strategy.UNIFORM],
        first_budget=1 << 16,
        max_budget=1 << 16,
        max_depth=100,
    )
    start = time.perf_counter()
    hunt.advance(32, lambda: None)
    return hunt.total.steps / (time.perf_counter() - start)


def simulation_rate(spec: spec_loading.PreparedSpec, names: frozenset[str]) -> float:
    """Return the steps a second of `mc simulate`, timed from its first walk to its last."""
    take_walks, seconds = _RandomWalker.run, 0.0

    def timed_walks(walker: _RandomWalker) -> Reason:
        nonlocal seconds
        start = time.perf_counter()
        reason = take_walks(walker)
        seconds = time.perf_counter() - start
        return reason

    with patch.object(_RandomWalker, "run", timed_walks):
        result = run_simulation(spec, SimulationOptions(1000, 100, 0, properties=names))
    return result.statistics.generated / seconds


def print_rates(arguments: argparse.Namespace) -> None:
    """Print the steps a second of uniform walks, in `mc simulate` and in the hunt."""
    print("| variant | `mc simulate` | hunt | ratio |\n|---|---|---|---|")
    ratios = []
    for name, claim, parameters in (bug for bug in BUGS if arguments.only in bug[0]):
        values = tuple(tuple(pair.split("=")) for pair in parameters.split())
        spec = spec_loading.prepare_single_spec(f"{ROOT}/specs/{name}", values)
        names = frozenset({claim, "evaluation"})
        simulated, hunted = simulation_rate(spec, names), uniform_rate(spec, names)
        ratios.append(hunted / simulated)
        figures = f"{simulated:,.0f} | {hunted:,.0f} | {ratios[-1]:.1f}"
        print(f"| `{name.partition('::')[2]}` | {figures} |", flush=True)
    print(f"| median | | | {statistics.median(ratios):.1f} |")


def print_lengths(arguments: argparse.Namespace) -> None:
    """Print the lengths of the hunt's traces, as multiples of the shortest."""
    ratios, missed, engine = [], 0, EngineOptions(workers=1, cross_check=0)
    for path in spec_files("specs", arguments.only):
        if not path.with_suffix(".toml").exists():  # a module that specs import
            continue
        file, (main,) = spec_loading.load_target(spec_loading.Target(path, None), ())
        for variant in spec_loading.find_variants(file, main):
            spec = spec_loading.prepare_single_spec(f"{path}::{variant.name}", ())
            module = spec.loaded.module
            breaks = module.claim_names().resolve_all(variant.breaks)
            safety = [claim.name for claim in module.invariants() if claim.name in breaks]
            if not safety:
                continue
            options = Options(Limits(seconds=30), frozenset(safety[:1]), picks_best_traces=False)
            shortest = search_and_cross_check(spec, options, engine).violated.get(safety[0])
            hunted = run_hunt(spec, options, engine, 0).violated.get(safety[0])
            if shortest is not None and hunted is not None:
                ratios.append(max(1, hunted.trace.depth) / max(1, shortest.trace.depth))
            missed += hunted is None
    print("| variants | not found | shortest | median | longest |\n|---|---|---|---|---|")
    figures = f"{ratios.count(1)} | {statistics.median(ratios):.2f} | {max(ratios):.2f}"
    print(f"| {len(ratios) + missed} | {missed} | {figures} |")


def main() -> None:
    """Print one Markdown table."""
    tables = {
        "bugs": print_bugs,
        "peers": print_peers,
        "rates": print_rates,
        "lengths": print_lengths,
    }
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("table", choices=tables)
    parser.add_argument("--only", default="", help="measure only the specs that contain this")
    parser.add_argument("--seeds", type=int, default=5, help="the number of seeds for `bugs`")
    parser.add_argument("--limit", type=int, default=60, help="the processor seconds for `peers`")
    arguments = parser.parse_args()
    os.environ["MODELCHECK_CACHE"] = "off"
    tables[arguments.table](arguments)


if __name__ == "__main__":
    main()
