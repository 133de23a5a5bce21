"""Fuzz liveness by safety checks: `compare_acyclic.py --first K --specs N`.

Specs are generated from their numbers, identically on every machine; the full liveness search is
the oracle. Each disagreement is printed with its spec, followed by a tally. The exit code is 1 if
there was a disagreement.

Not generated: processes, messages, components, histories, `@refines`, `@recoverable`, and symmetric
or ordered sorts of more than three elements. All specs have the same five fields.
"""

from __future__ import annotations

import argparse
import gc
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from support.oracles.acyclic_comparison import compare_generated, generated_source

GC_INTERVAL: Final = 50
"""Collect garbage once per this many specs, which is cheaper than automatic collection."""
END_TO_END_INTERVAL: Final = 20
"""One spec in this many is also checked without patching the engine, and with a store."""


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Compare the acyclic rules with the full search.")
    parser.add_argument("--first", type=int, default=0, help="number of the first spec")
    parser.add_argument("--specs", type=int, default=1000, help="number of specs (default: 1000)")
    options = parser.parse_args(arguments)
    tally: Counter[str] = Counter()
    gc.disable()
    for seed in range(options.first, options.first + options.specs):
        try:
            with TemporaryDirectory() as folder:
                is_end_to_end = seed % END_TO_END_INTERVAL == 0
                tally += compare_generated(seed, Path(folder), is_end_to_end=is_end_to_end)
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
