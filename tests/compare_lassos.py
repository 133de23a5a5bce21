"""Compare the search for runs with the definition: `python tests/compare_lassos.py --seed K`.

Formulas, fair sets and small graphs are made up, the same for a seed on every machine; see
`brute_force_lassos.py` for how the answer is known.  Each difference is printed; in the end, how
much was compared.  The exit code is 1 if there was one.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from typing import Final

from fuzz.ltl_graphs import only_run, question
from fuzz.source.draw import Pen, roll_of
from support.oracles.brute_force_lassos import compare, compare_only_run

ONLY_RUNS: Final = 10
"""How many graphs with a single fair run are made up for each other one: they are quick."""


def compared(pen: Pen) -> Counter[str]:
    """Make a case up, and count what is compared in it."""
    tally = compare(question(pen))
    for _ in range(ONLY_RUNS):
        tally += compare_only_run(*only_run(pen))
    return tally


def main(arguments: list[str]) -> int:
    """Compare, and say what was compared; give the exit code."""
    parser = argparse.ArgumentParser(description="Compare the search for runs with the definition.")
    parser.add_argument("--seed", type=int, required=True, help="which cases to make up")
    parser.add_argument("--cases", type=int, default=1000, help="how many (default: 1000)")
    given = parser.parse_args(arguments)
    tally: Counter[str] = Counter()
    for number in range(given.cases):
        try:
            tally += compared(Pen(roll_of(given.seed, number)))
        except Exception as error:  # noqa: BLE001  # whatever it is, it is to be looked at
            tally["different"] += 1
            sys.stdout.write(f"seed {given.seed}, case {number}: {error}\n\n")
    told = ", ".join(f"{many} {what}" for what, many in sorted(tally.items()))
    sys.stdout.write(f"seed {given.seed}: {told}\n")
    return 1 if tally["different"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
