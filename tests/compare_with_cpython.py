"""Cross-check generated specs: `python tests/compare_with_cpython.py --seed K --specs N`.

Each finding is printed with its spec, followed by a tally.  The exit code is 1 if there was one.
"""

from __future__ import annotations

import argparse
import sys
import traceback
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory

from support.oracles.live_comparison import cross_check_generated


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Cross-check generated specs against CPython.")
    parser.add_argument("--seed", type=int, required=True, help="seed of the spec generators")
    parser.add_argument("--specs", type=int, default=2000, help="number of specs (default: 2000)")
    options = parser.parse_args(arguments)
    tally = Counter[str]()
    with TemporaryDirectory() as folder:
        for number in range(options.specs):
            try:
                tally += cross_check_generated(options.seed, number, Path(folder))
            except Exception:  # noqa: BLE001  # any exception is a failure to report
                tally["different"] += 1
                sys.stdout.write(f"{traceback.format_exc()}seed {options.seed}, spec {number}\n\n")
    summary = ", ".join(f"{count} {what}" for what, count in sorted(tally.items()))
    sys.stdout.write(f"seed {options.seed}: {summary}\n")
    return 1 if tally["different"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
