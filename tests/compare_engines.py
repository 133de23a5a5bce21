"""Fuzz the engines against each other: `python tests/compare_engines.py --seed K --specs N`.

With `--runs`, the specs also have temporal claims and a higher state limit. With `--proofs`,
explicit search is compared with `mc bmc` and `mc prove` instead, on the small specs. A seed gives
the same specs on every machine. Each disagreement is printed with its spec, followed by a tally.
The exit code is 1 if there was a disagreement.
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
"""One spec in this many is long."""
COLLECTED: Final = 100
"""Collect garbage once per this many specs; automatic collection takes a seventh of the time."""


def made_up(seed: int, number: int, *, of_runs: bool = False) -> MadeUp:
    """Generate the `number`th spec of a seed, optionally with temporal claims."""
    return written(Pen(roll_of(seed, number), is_brief=number % LONG != 0), of_runs=of_runs)


Compare: TypeAlias = Callable[[MadeUp, Path, int], Counter[str]]
"""Compares results on (spec, folder, spec index), and returns a tally."""


def compare_all(
    seed: int, specs: int, compare: Compare = both_engines.compare, *, of_runs: bool = False
) -> Counter[str]:
    """Compare `specs` generated specs, and return the total tally."""
    tally: Counter[str] = Counter()
    gc.disable()
    with TemporaryDirectory() as folder:
        for number in range(specs):
            spec = made_up(seed, number, of_runs=of_runs)
            try:
                tally += compare(spec, Path(folder), number)
            except Exception as error:  # noqa: BLE001  # any exception is a failure to report
                tally["different"] += 1
                message = str(error).removeprefix(spec.text).strip()
                sys.stdout.write(f"{spec.text}\nseed {seed}, spec {number}: {message}\n\n")
            if number % COLLECTED == COLLECTED - 1:
                gc.collect()
    gc.enable()
    return tally


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Compare the engines on generated specs.")
    parser.add_argument("--seed", type=int, required=True, help="seed of the spec generator")
    parser.add_argument("--specs", type=int, default=1000, help="number of specs (default: 1000)")
    parser.add_argument("--runs", action="store_true", help="add temporal claims")
    parser.add_argument("--proofs", action="store_true", help="compare with BMC and induction")
    options = parser.parse_args(arguments)
    if options.proofs:
        with methods.limited_z3():
            compare = methods.compare_made_up
            tally = compare_all(options.seed, options.specs, compare, of_runs=options.runs)
    else:
        compare = both_engines.compare_runs if options.runs else both_engines.compare
        tally = compare_all(options.seed, options.specs, compare, of_runs=options.runs)
    summary = ", ".join(f"{count} {what}" for what, count in sorted(tally.items()))
    sys.stdout.write(f"seed {options.seed}: {summary}\n")
    return 1 if tally["different"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
