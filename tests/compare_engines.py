"""Compare the engines on made-up specs: `python tests/compare_engines.py --seed K --specs N`.

With `--runs`, the specs claim something of whole runs too, and more of their states are visited.
With `--proofs`, the explorer is compared with `mc bmc` and `mc prove` instead, on the small ones.
The same seed gives the same specs on every machine.  Of each difference the spec is printed, and
what is said of it; in the end, how much was compared.  The exit code is 1 if there was one.
"""

from __future__ import annotations

import argparse
import gc
import sys
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, TypeAlias

from fuzz.source.draw import Pen, roll_of
from fuzz.source.specs import MadeUp, written
from support.oracles import engine_comparison as both_engines
from support.oracles import method_comparison as methods

LONG: Final = 16
"""One in so many specs is long."""
COLLECTED: Final = 100
"""After so many specs garbage is looked for: doing so all the time takes a seventh of it."""


def made_up(seed: int, number: int, *, of_runs: bool = False) -> MadeUp:
    """Give a made-up spec of a seed, which claims something `of_runs` too."""
    return written(Pen(roll_of(seed, number), is_brief=number % LONG != 0), of_runs=of_runs)


Compare: TypeAlias = Callable[[MadeUp, Path, int], Counter[str]]
"""Compares what is said of a spec, and counts the answers; the number tells specs apart."""


def compare_all(
    seed: int, specs: int, compare: Compare = both_engines.compare, *, of_runs: bool = False
) -> Counter[str]:
    """Compare so many specs, and count what was compared."""
    tally: Counter[str] = Counter()
    gc.disable()
    with TemporaryDirectory() as folder:
        for number in range(specs):
            made = made_up(seed, number, of_runs=of_runs)
            try:
                tally += compare(made, Path(folder), number)
            except Exception as error:  # noqa: BLE001  # whatever it is, it is to be looked at
                tally["different"] += 1
                said = str(error).removeprefix(made.text).strip()
                sys.stdout.write(f"{made.text}\nseed {seed}, spec {number}: {said}\n\n")
            if number % COLLECTED == COLLECTED - 1:
                gc.collect()
    gc.enable()
    return tally


def main(arguments: list[str]) -> int:
    """Compare, and say what was compared; give the exit code."""
    parser = argparse.ArgumentParser(description="Compare the engines on made-up specs.")
    parser.add_argument("--seed", type=int, required=True, help="which specs to make up")
    parser.add_argument("--specs", type=int, default=1000, help="how many (default: 1000)")
    parser.add_argument("--runs", action="store_true", help="with claims about whole runs")
    parser.add_argument("--proofs", action="store_true", help="compare with z3, not compiled code")
    given = parser.parse_args(arguments)
    if given.proofs:
        with methods.limited_z3():
            compare = methods.compare_made_up
            tally = compare_all(given.seed, given.specs, compare, of_runs=given.runs)
    else:
        compare = both_engines.compare_runs if given.runs else both_engines.compare
        tally = compare_all(given.seed, given.specs, compare, of_runs=given.runs)
    told = ", ".join(f"{many} {what}" for what, many in sorted(tally.items()))
    sys.stdout.write(f"seed {given.seed}: {told}\n")
    return 1 if tally["different"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
