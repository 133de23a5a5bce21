"""Fuzz the engines against each other: `compare_engines.py --seed K --specs N`.

With `--runs`, the specs also have temporal claims and a higher state limit. With `--proofs`,
explicit search is compared with `mc bmc` and `mc prove` instead, on the small specs. With
`--plain`, the specs are plain Python without bounds. A seed gives the same specs on every machine.
Each disagreement is printed with its spec, followed by a tally. The exit code is 1 if there was a
disagreement.

Not generated: processes, components, histories, `Monotonic` sorts, `@refines`, `@recoverable`,
mutual recursion, and specs that compile only on a presumption. Dataclasses, `TypedDict`s,
recursion, `least`, quotients and `fail` as an operand occur only with `--plain`, so never with
temporal claims or `--proofs`.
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

from fuzz.source.draw import RandomSource, seeded_randint
from fuzz.source.plain.specs import random_plain_spec
from fuzz.source.specs import GeneratedSpec, random_spec
from support.oracles import engine_comparison, method_comparison

LONG_SPEC_INTERVAL: Final = 16
"""One spec in this many is long."""
GC_INTERVAL: Final = 100
"""Collect garbage once per this many specs; automatic collection takes a seventh of the time."""
OUTCOMES: Final = ("equal", "different", "rejected", "unsupported", "without an initial state")
"""What becomes of a spec.  These come first in the tally, before what the comparisons covered."""


def generate_seeded_spec(seed: int, number: int, *, with_temporal: bool = False) -> GeneratedSpec:
    """Generate the `number`th spec of a seed, optionally with temporal claims."""
    return random_spec(
        RandomSource(seeded_randint(seed, number), is_brief=number % LONG_SPEC_INTERVAL != 0),
        with_temporal=with_temporal,
    )


Compare: TypeAlias = Callable[[GeneratedSpec, Path, int], Counter[str]]
"""Compares results on (spec, folder, spec index), and returns a tally."""


def compare_all(
    seed: int,
    specs: int,
    compare: Compare = engine_comparison.compare_engines,
    *,
    with_temporal: bool = False,
    is_plain: bool = False,
) -> Counter[str]:
    """Compare `specs` generated specs, and return the total tally."""
    tally: Counter[str] = Counter()
    gc.disable()
    with TemporaryDirectory() as folder:
        for number in range(specs):
            if is_plain:
                rng = RandomSource(seeded_randint(seed, number))
                spec = random_plain_spec(rng, with_extras=True)
            else:
                spec = generate_seeded_spec(seed, number, with_temporal=with_temporal)
            try:
                tally += compare(spec, Path(folder), number)
            except Exception as error:  # noqa: BLE001  # any exception is a failure to report
                tally["different"] += 1
                message = str(error).removeprefix(spec.text).strip()
                sys.stdout.write(f"{spec.text}\nseed {seed}, spec {number}: {message}\n\n")
            if number % GC_INTERVAL == GC_INTERVAL - 1:
                gc.collect()
    gc.enable()
    return tally


def main(arguments: list[str]) -> int:
    parser = argparse.ArgumentParser(description="Compare the engines on generated specs.")
    parser.add_argument("--seed", type=int, required=True, help="seed of the spec generator")
    parser.add_argument("--specs", type=int, default=1000, help="number of specs (default: 1000)")
    parser.add_argument("--runs", action="store_true", help="add temporal claims")
    parser.add_argument("--proofs", action="store_true", help="compare with BMC and induction")
    parser.add_argument("--plain", action="store_true", help="plain Python without bounds")
    options = parser.parse_args(arguments)
    if options.plain:
        if options.runs or options.proofs:
            parser.error("--plain cannot be combined with --runs or --proofs")
        tally = compare_all(options.seed, options.specs, is_plain=True)
    elif options.proofs:
        with method_comparison.limited_z3():
            compare = method_comparison.compare_methods_on_generated
            tally = compare_all(options.seed, options.specs, compare, with_temporal=options.runs)
    else:
        compare = (
            engine_comparison.compare_engines_temporal
            if options.runs
            else engine_comparison.compare_engines
        )
        tally = compare_all(options.seed, options.specs, compare, with_temporal=options.runs)
    order = [*OUTCOMES, *sorted(tally)]
    summary = ", ".join(f"{tally[what]} {what}" for what in sorted(tally, key=order.index))
    different = tally["different"] or "none"
    sys.stdout.write(f"The results differ for {different} of {options.specs} specs.\n\n")
    sys.stdout.write(f"seed {options.seed}: {summary}\n")
    return 1 if tally["different"] else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
