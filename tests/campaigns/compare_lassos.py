"""Fuzz the lasso search against brute force: `compare_lassos.py --seed K`.

Formulas, fairness constraints and small graphs are generated from the seed, identically on every
machine; `brute_force_lassos.py` is the oracle. Each disagreement is printed, followed by a tally.
The exit code is 1 if there was a disagreement.

Not generated: specs, and so symmetry and compiled code. The general graphs have at most six states
and three fairness constraints, and formulas at most three propositions and four nested operators.
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from typing import Final

from fuzz.ltl_graphs import random_problem, random_single_behaviour_problem
from fuzz.source.draw import RandomSource, seeded_randint
from support.oracles.brute_force_lassos import compare_single_behaviour, compare_with_brute_force
from support.oracles.partial_graphs import compare_partial_graph

SINGLE_BEHAVIOUR_CASES: Final = 10
"""Graphs with a single fair behaviour per general graph; they are cheap to check."""


def compare_random_case(rng: RandomSource) -> Counter[str]:
    """Generate and compare one case, and return its tally."""
    problem = random_problem(rng)
    tally = compare_with_brute_force(problem)
    for _ in range(SINGLE_BEHAVIOUR_CASES):
        tally += compare_single_behaviour(*random_single_behaviour_problem(rng))
    return tally + compare_partial_graph(problem, rng.number(1, 3))


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Compare the lasso search with brute force.")
    parser.add_argument("--seed", type=int, required=True, help="seed of the case generator")
    parser.add_argument("--cases", type=int, default=1000, help="number of cases (default: 1000)")
    options = parser.parse_args(arguments)
    tally: Counter[str] = Counter()
    for number in range(options.cases):
        try:
            tally += compare_random_case(RandomSource(seeded_randint(options.seed, number)))
        except Exception as error:  # noqa: BLE001  # any exception is a failure to report
            tally["different"] += 1
            sys.stdout.write(f"seed {options.seed}, case {number}: {error}\n\n")
    summary = ", ".join(f"{count} {what}" for what, count in sorted(tally.items()))
    sys.stdout.write(f"seed {options.seed}: {summary}\n")
    return 1 if tally["different"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
