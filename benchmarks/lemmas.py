"""Lemmas that are found for the specs of the project, which are looked at without their own.

python benchmarks/lemmas.py [--time SECONDS] [SPEC ...]      prints a table in Markdown

Seconds are of the processor, and of the whole call: reading the spec, exploring it, the search, the
proof of what it finds.
"""

from __future__ import annotations

import argparse
import sys
import time
from dataclasses import replace
from pathlib import Path
from typing import Final

from modelcheck.commands.common.loader import Target, load_target, prepare_spec
from modelcheck.commands.proofs.lemma_inference import prove_with_inferred_lemmas
from modelcheck.ir.module import Typed
from modelcheck.manifests.discovery import find_specs
from modelcheck.semantics.results.verdict import NO_LIMITS
from modelcheck.symbolic.induction.k_induction import EVALUATION, Proved
from modelcheck.symbolic.smt.cancellation import CancelledError
from modelcheck.symbolic.smt.solver import Deadline

SPECS: Final = Path(__file__).parents[1] / "specs"


def row(path: Path, seconds: float) -> str:
    """Give what is found for a spec: the claims that are proved, and from how many lemmas."""
    start = time.process_time()
    target = Target(path, None)
    file, (found,) = load_target(target, ())
    spec = prepare_spec(target, (), file, found)
    claims = tuple(each for each in spec.loaded.module.claims if not each.lemma)
    module = Typed(replace(spec.loaded.module, claims=claims))
    names = [each.name for each in claims if each.kind.has_counterexamples]
    bare = replace(spec, loaded=replace(spec.loaded, module=module))
    proved, count = 0, "-"
    try:
        result = prove_with_inferred_lemmas(
            bare, file, [*names, EVALUATION], NO_LIMITS, Deadline.of(seconds)
        )
        proved = sum(isinstance(proof, Proved) for _, proof in result.proofs)
        count = str(len(result.found))
    except CancelledError:
        pass
    spent = time.process_time() - start
    return f"| {path.stem} | {proved} of {len(names) + 1} | {count} | {spent:.1f} |"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "specs", nargs="*", type=Path, help="those of the project, if none is named"
    )
    parser.add_argument("--time", type=float, default=60.0, help="the seconds for each spec")
    given = parser.parse_args()
    sys.stdout.write("| spec | proved | lemmas | seconds |\n|---|---|---|---|\n")
    for path in given.specs or [each for each in find_specs(SPECS) if each.parent == SPECS]:
        sys.stdout.write(f"{row(path, given.time)}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
