"""Fuzz native liveness on large SCCs: `compare_cyclic.py --first K --specs N`.

Specs are generated from their numbers, identically on every machine; the Python engine is the
oracle. Each disagreement is printed with its spec, followed by a tally. The exit code is 1 if there
was a disagreement.

The engines share part of the liveness checker. To test a change to that part, first run with
`--record --folder F` and an earlier checkout in `PYTHONPATH`, and then with `--folder F`.

Not generated: constraints, faults, components, histories, `Monotonic` sorts, `@refines`,
`@recoverable`, and more than three threads. Every spec is a lock beside a clock.
"""

from __future__ import annotations

import argparse
import gc
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from support.oracles.cyclic_comparison import compare_generated, expectation, generated_source

GC_INTERVAL: Final = 10
"""Collect garbage once per this many specs, which is cheaper than automatic collection."""


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Compare native liveness with the Python engine.")
    parser.add_argument("--first", type=int, default=0, help="number of the first spec")
    parser.add_argument("--specs", type=int, default=2000, help="number of specs (default: 2000)")
    parser.add_argument("--folder", type=Path, help="keep and reuse the Python engine's verdicts")
    parser.add_argument("--record", action="store_true", help="run only the Python engine")
    options = parser.parse_args(arguments)
    tally: Counter[str] = Counter()
    gc.disable()
    with TemporaryDirectory() as temporary:
        folder = options.folder or Path(temporary)
        folder.mkdir(parents=True, exist_ok=True)
        for seed in range(options.first, options.first + options.specs):
            try:
                if options.record:
                    expectation(seed, folder)
                    tally["specs recorded"] += 1
                else:
                    tally += compare_generated(seed, folder)
            except Exception as error:  # noqa: BLE001  # any exception is a failure to report
                tally["different"] += 1
                sys.stdout.write(f"spec {seed}: {error!r}\n{generated_source(seed)}\n")
                sys.stdout.flush()
            if seed % GC_INTERVAL == 0:
                gc.collect()
    sys.stdout.writelines(f"{count:7,} {what}\n" for what, count in sorted(tally.items()))
    return 1 if tally["different"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
