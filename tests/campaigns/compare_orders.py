"""Fuzz iteration orders against CPython in all orders: `compare_orders.py --seed K --specs N`.

A seed gives the same specs on every machine. Each disagreement is printed with its spec, followed
by a tally of how the specs depend on an order, and how they were checked. The exit code is 1 if
there was a disagreement. `--reduce NUMBER` minimises a spec that fails.

Not generated: temporal claims, `happened`, `possible`, processes, records, components, claims that
raise or have parameters, and choices inside a loop.
"""

from __future__ import annotations

import argparse
import gc
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from fuzz.order_sites import generate
from fuzz.reduction import reduce_source
from support.oracles.order_comparison import compare_orders

GC_THRESHOLD: Final = 100_000
EARLY_STOP_INTERVAL: Final = 4
"""One spec in so many is checked only up to its first violation."""


def compare(text: str, number: int, baseline: Path | None) -> Counter[str]:
    with TemporaryDirectory() as folder:
        keep_going = number % EARLY_STOP_INTERVAL != 0
        return compare_orders(text, Path(folder), keep_going=keep_going, baseline=baseline)


def reduce_failure(text: str, number: int, baseline: Path | None) -> str:
    """Return a smaller spec whose failure has the same words before its details."""

    def kind(candidate: str) -> list[str]:
        try:
            compare(candidate, number, baseline)
        except Exception as error:  # noqa: BLE001  # any exception is a failure
            return repr(error).split()[:3]
        return []

    expected = kind(text)
    return reduce_source(text, lambda new: kind(new) == expected) if expected else text


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Compare checks with CPython in all orders.")
    parser.add_argument("--seed", type=int, required=True, help="seed of the spec generator")
    parser.add_argument("--specs", type=int, default=1000, help="number of specs (default: 1000)")
    parser.add_argument("--reduce", type=int, metavar="NUMBER", help="minimise this spec")
    parser.add_argument(
        "--baseline",
        type=Path,
        metavar="MC",
        help="an earlier `mc`, whose rejections are accepted (default: the Python engine's)",
    )
    options = parser.parse_args(arguments)
    gc.set_threshold(GC_THRESHOLD)
    if options.reduce is not None:
        text = generate(options.seed, options.reduce)
        sys.stdout.write(reduce_failure(text, options.reduce, options.baseline))
        return 1
    tally: Counter[str] = Counter()
    for number in range(options.specs):
        text = generate(options.seed, number)
        try:
            tally += compare(text, number, options.baseline)
        except Exception as error:  # noqa: BLE001  # any exception is a failure to report
            tally["different"] += 1
            sys.stdout.write(f"{text}seed {options.seed}, spec {number}: {error!r}\n\n")
            sys.stdout.flush()
    sys.stdout.writelines(f"{count:7,} {what}\n" for what, count in sorted(tally.items()))
    return 1 if tally["different"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
