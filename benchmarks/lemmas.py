"""Benchmark lemma inference on the project's specs, with their own lemmas removed.

python benchmarks/lemmas.py [--time SECONDS] [SPEC ...]      prints a Markdown table

Times are CPU seconds for loading the spec, exploring it, inferring lemmas and proving the claims.
"""

from __future__ import annotations

import argparse
import sys
import time
from dataclasses import replace
from pathlib import Path
from typing import Final

from modelcheck.ir.module import Typed
from modelcheck.limits import CancelledError, Deadline
from modelcheck.manifests.discovery import discover
from modelcheck.proofs.induction.k_induction import EVALUATION, Proved
from modelcheck.proofs.prove.inference import prove_with_inferred_lemmas
from modelcheck.runner.spec_loading import Target, load_target, prepare_spec
from modelcheck.semantics.results.verdict import NO_LIMITS

SPECS: Final = Path(__file__).parents[1] / "specs"


def benchmark_inference(path: Path, seconds: float) -> str:
    """Infer lemmas for one spec and return its table row: claims proved, lemmas and CPU time."""
    start = time.process_time()
    target = Target(path, None)
    file, (spec_class,) = load_target(target, ())
    spec = prepare_spec(target, (), file, spec_class)
    claims = tuple(each for each in spec.loaded.module.claims if not each.lemma)
    module = Typed(replace(spec.loaded.module, claims=claims))
    names = [each.name for each in claims if each.kind.has_counterexamples]
    without_lemmas = replace(spec, loaded=replace(spec.loaded, module=module))
    proved, lemma_count = 0, "-"
    try:
        result = prove_with_inferred_lemmas(
            without_lemmas, [*names, EVALUATION], NO_LIMITS, Deadline.after(seconds)
        )
        proved = sum(isinstance(proof, Proved) for _, proof in result.proofs)
        lemma_count = str(len(result.lemmas))
    except CancelledError:
        pass
    elapsed_s = time.process_time() - start
    return f"| {path.stem} | {proved} of {len(names) + 1} | {lemma_count} | {elapsed_s:.1f} |"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("specs", nargs="*", type=Path, help="default: the project's specs")
    parser.add_argument("--time", type=float, default=60.0, help="time limit per spec")
    args = parser.parse_args()
    sys.stdout.write(f"Each spec has {args.time:.0f} s of wall time.\n\n")
    sys.stdout.write("| spec | proved | lemmas | CPU s |\n|---|---|---|---|\n")
    for path in args.specs or [each for each in discover(SPECS).specs if each.parent == SPECS]:
        sys.stdout.write(f"{benchmark_inference(path, args.time)}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
