"""Compare with TLC on `specs/` or on random graphs: `compare_with_tlc.py`.

Each spec and variant is exported to TLA+, and TLC must report the same states and verdicts. The
output has a row for each. An argument such as `raft` or `raft::Raft` compares only those.

With `--seed K`, small graphs, fairness constraints and LTL formulas are generated instead,
identically on every machine, and both engines must agree with TLC.

Each disagreement is printed, followed by a tally. The exit code is 1 if there was one.

Not generated: propositions about steps, constraints, symmetry, and graphs of more than six states.
The TLA+ of a random graph is written directly, so only the library tests `mc export` here. That
omits `tendermint`, whose rounds are unbounded.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from tempfile import TemporaryDirectory

from fuzz.ltl_graphs import LtlProblem, random_problem
from fuzz.source.draw import RandomSource, seeded_randint
from support.engines import explore_native, load_program
from support.graph_specs import render_graph_spec
from support.graph_tla import CONFIG, render_graph_module, with_state_propositions
from support.oracles.tlc import run_tlc
from support.oracles.tlc_comparison import SAFETY_ONLY, ComparisonRow, compare_spec_with_tlc
from support.spec_library import EXPORTABLE_SPECS, spec_names
from tabulate import tabulate

from modelcheck.engines.options import Options, OptLevel
from modelcheck.runner.drivers.python import explore


def compare_graph(problem: LtlProblem, folder: Path) -> str:
    """Assert that both engines and TLC agree, and return the name of the verdict."""
    (folder / "graph.py").write_text(render_graph_spec(problem), encoding="utf-8")
    (folder / "Graph.tla").write_text(render_graph_module(problem), encoding="utf-8")
    (folder / "Graph.cfg").write_text(CONFIG, encoding="utf-8")
    program = load_program(folder / "graph.py", "Graph")
    options = Options(properties=frozenset({"claimed"}))
    theirs = run_tlc(folder, "Graph.tla", "Graph.cfg").verdict
    for result in (
        explore(program, options),
        explore_native(program, options, 1, (OptLevel.NONE,)),
    ):
        (claim,) = result.properties
        assert type(claim.verdict) is theirs, (
            f"{claim}\n\nTLC: {theirs}\n\n{render_graph_module(problem)}"
        )
    return theirs.__name__


def compare_random_graphs(seed: int, cases: int) -> int:
    """Compare generated graphs, print a tally, and return the exit code."""
    tally: Counter[str] = Counter()
    for number in range(cases):
        with TemporaryDirectory() as folder:
            try:
                problem = with_state_propositions(
                    random_problem(RandomSource(seeded_randint(seed, number)))
                )
                tally[compare_graph(problem, Path(folder))] += 1
            except AssertionError as error:
                tally["different"] += 1
                sys.stdout.write(f"seed {seed}, case {number}: {error}\n\n")
    _write_tally(f"seed {seed}", tally)
    return 1 if tally["different"] else 0


def compare_library_specs(names: list[str], workers: int) -> int:
    """Compare the named specs (default: all), print a tally, and return the exit code."""
    files = {name.partition("::")[0] for name in names}
    chosen = [
        (path, name)
        for path in EXPORTABLE_SPECS
        if not names or path.stem in files
        for name in spec_names(path)
        if not names or {path.stem, _qualified_name(path, name)} & set(names)
    ]
    rows: list[ComparisonRow] = []
    tally = Counter(different=0)
    output = sys.stdout  # a worker redirects `sys.stdout` while it runs a spec
    with ThreadPoolExecutor(workers) as pool:
        futures = {
            pool.submit(_compare_in_temp_folder, *each): _qualified_name(*each) for each in chosen
        }
        for done in as_completed(futures):
            try:
                row = done.result()
            except Exception as error:  # noqa: BLE001  # report it and continue with the others
                output.write(f"{futures[done]}: {type(error).__name__}: {error}\n")
                tally["different"] += 1
                continue
            counts = {"states": row.distinct, "claims": row.claims, "violated": len(row.violated)}
            sys.stderr.write(f"{row.spec}\n")
            rows.append(row)
            tally.update(counts, specs=1, different=int(bool(row.differences)))
            for each in row.differences:
                output.write(f"{row.spec}: {each}\n")
            output.flush()
    _write_table(rows)
    sys.stdout.write(f"{summarise(tally)}\n")
    return 1 if tally["different"] else 0


def summarise(tally: Counter[str]) -> str:
    return (
        f"TLC differs on {tally['different'] or 'none'} of {tally['specs']} specs and variants,"
        f" which have {tally['states']:,} states and {tally['claims']:,} claims,"
        f" {tally['violated']:,} of them violated."
    )


def _write_table(rows: list[ComparisonRow]) -> None:
    header = "spec", "parameters", "states", "depth", "claims", "violated", "temporal"
    cells = sorted(
        (
            *(f"`{row.spec}`", row.parameters, row.distinct, row.depth, row.claims),
            *(len(row.violated), "skipped" if row.spec in SAFETY_ONLY else ""),
        )
        for row in rows
    )
    sys.stdout.write(f"{tabulate(cells, header, 'github', intfmt=',')}\n\n")
    if skipped := sum(row.spec in SAFETY_ONLY for row in rows):
        sys.stdout.write(
            f"Temporal claims are skipped for {skipped} of them,"
            " which the column `temporal` marks.\n\n"
        )


def _write_tally(title: str, tally: Counter[str]) -> None:
    summary = ", ".join(f"{count} {what}" for what, count in sorted(tally.items()))
    sys.stdout.write(f"{title}: {summary}\n")


def _qualified_name(path: Path, name: str) -> str:
    return f"{path.stem}::{name}"


def _compare_in_temp_folder(path: Path, name: str) -> ComparisonRow:
    with TemporaryDirectory() as folder:
        return compare_spec_with_tlc(path, name, Path(folder))


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Compare with TLC.")
    parser.add_argument("names", nargs="*", help="specs, as `raft` or `raft::Raft`; default: all")
    parser.add_argument("--workers", type=int, default=2, help="how many at a time (default: 2)")
    parser.add_argument("--seed", type=int, help="compare random graphs from this seed instead")
    parser.add_argument("--cases", type=int, default=100, help="how many graphs (default: 100)")
    options = parser.parse_args(arguments)
    if options.seed is not None:
        return compare_random_graphs(options.seed, options.cases)
    return compare_library_specs(options.names, options.workers)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
