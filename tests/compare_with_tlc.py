"""Compare with TLC: every spec and twin, `python tests/compare_with_tlc.py`, or made-up graphs.

Each class of `specs` is exported as a TLA+ module, and TLC must find the same states and judge
every claim alike; `reports/tlc.md` has a row for each.  `raft` or `raft::Raft` compares these only,
and renews their rows.

With `--seed K`, small graphs with fair sets are made up, and formulas about their runs, the same
for a seed on every machine; both engines must agree with TLC.

Each difference is printed.  The exit code is 1 if there was one.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from fuzz.ltl_graphs import Question, question
from fuzz.source.draw import Pen, roll_of
from support.engines import natively, program_of
from support.graph_specs import spec_of
from support.graph_tla import CONFIG, about_states, module_of
from support.oracles.tlc import ask_tlc
from support.oracles.tlc_comparison import Row, compare
from support.spec_library import SPECS
from support.spec_library import names as library_names
from support.tlc_report import line_of, lines_in, page, spec_in

from modelcheck.explicit.engines.reference import explore
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.explicit.options import Options

PAGE: Final = Path(__file__).parents[1] / "reports" / "tlc.md"


def compare_graph(asked: Question, folder: Path) -> str:
    """Give the verdict on which all agree.  Raises: `AssertionError` if they do not."""
    (folder / "graph.py").write_text(spec_of(asked), encoding="utf-8")
    (folder / "Graph.tla").write_text(module_of(asked), encoding="utf-8")
    (folder / "Graph.cfg").write_text(CONFIG, encoding="utf-8")
    program = program_of(folder / "graph.py", "Graph")
    options = Options(properties=frozenset({"claimed"}))
    theirs = ask_tlc(folder, "Graph.tla", "Graph.cfg").verdict
    for found in (explore(program, options), natively(program, options, 1, (OptLevel.QUICK,))):
        (claim,) = found.properties
        assert type(claim.verdict) is theirs, f"{claim}\n\nTLC: {theirs}\n\n{module_of(asked)}"
    return theirs.__name__


def graphs(seed: int, cases: int) -> int:
    """Compare made-up graphs, and say what was compared; give the exit code."""
    tally: Counter[str] = Counter()
    for number in range(cases):
        with TemporaryDirectory() as folder:
            try:
                asked = about_states(question(Pen(roll_of(seed, number))))
                tally[compare_graph(asked, Path(folder))] += 1
            except AssertionError as error:
                tally["different"] += 1
                sys.stdout.write(f"seed {seed}, case {number}: {error}\n\n")
    told = ", ".join(f"{many} {what}" for what, many in sorted(tally.items()))
    sys.stdout.write(f"seed {seed}: {told}\n")
    return 1 if tally["different"] else 0


def library(names: list[str], workers: int) -> int:
    """Compare the specs and twins of these names, or all; write the page, give the exit code."""
    files = {name.partition("::")[0] for name in names}
    paths = [each for each in SPECS if each.parent.name == "specs"]
    chosen = [
        (path, name)
        for path in paths
        if not names or path.stem in files
        for name in library_names(path)
        if not names or {path.stem, _title(path, name)} & set(names)
    ]
    found: list[Row] = []
    before = lines_in(PAGE.read_text(encoding="utf-8")) if names and PAGE.exists() else []
    failed = False
    with ThreadPoolExecutor(workers) as pool:
        asked = {pool.submit(_compared, *each): _title(*each) for each in chosen}
        for done in as_completed(asked):
            try:
                row = done.result()
            except Exception as error:  # noqa: BLE001  # whatever it is, the others go on
                sys.stdout.write(f"{asked[done]}: {type(error).__name__}: {error}\n")
                failed = True
                continue
            found.append(row)
            sys.stdout.write(f"{line_of(row)}\n")
            for each in row.differences:
                sys.stdout.write(f"  different: {each}\n")
            sys.stdout.flush()
            _write(found, before)
    return 1 if failed or any(each.differences for each in found) else 0


def _write(found: list[Row], before: list[str]) -> None:
    """Write the page: what agrees now, and the rows `before` of what was not asked for."""
    renewed = {each.spec for each in found}
    kept = [each for each in before if spec_in(each) not in renewed]
    equal = [line_of(each) for each in found if not each.differences]
    PAGE.write_text(page([*kept, *equal]), encoding="utf-8")


def _title(path: Path, name: str) -> str:
    return f"{path.stem}::{name}"


def _compared(path: Path, name: str) -> Row:
    with TemporaryDirectory() as folder:
        return compare(path, name, Path(folder))


def main(arguments: list[str]) -> int:
    """Compare what is asked for; give the exit code."""
    parser = argparse.ArgumentParser(description="Compare with TLC.")
    parser.add_argument("names", nargs="*", help="specs, as `raft` or `raft::Raft`; default: all")
    parser.add_argument("--workers", type=int, default=2, help="how many at a time (default: 2)")
    parser.add_argument("--seed", type=int, help="make graphs up instead: which ones")
    parser.add_argument("--cases", type=int, default=100, help="how many graphs (default: 100)")
    given = parser.parse_args(arguments)
    if given.seed is not None:
        return graphs(given.seed, given.cases)
    return library(given.names, given.workers)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
