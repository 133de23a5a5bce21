"""Rank what keeps specs in the style of an implementation from compiling.

Each spec is lowered as `mc check` first lowers it.  A file counts as its slowest class.

Nothing is searched, so this misses a spec that leaves machine code when a presumption fails.
One with order sites is listed as `presumed`, since it moves to its accelerator if an order matters.
"""

from __future__ import annotations

import argparse
from collections import defaultdict
from dataclasses import dataclass
from enum import IntEnum
from pathlib import Path
from typing import Final

from modelcheck.compiler.accelerator import compile_accelerator
from modelcheck.compiler.options import CompileOptions
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.spec_loading import Target, prepare_spec
from modelcheck.runner.speculation import FIRST_INTEGERS
from modelcheck.source.diagnostic import Diagnostic, SpecError

CORPUS: Final = Path(__file__).parent / "specs" / "implementations"


class Tier(IntEnum):
    """How a spec is searched, best first.  The first three run as machine code."""

    COMPILED = 0
    PRESUMED = 1
    """Compiled on the presumption that no iteration order matters."""
    ACCELERATED = 2
    PYTHON = 3
    REJECTED = 4


@dataclass(frozen=True)
class Lowered:
    """The tier of a spec, and why it has no better one."""

    tier: Tier
    obstacles: tuple[Diagnostic, ...]


def lower_file(path: Path) -> Lowered:
    """Lower the specs of a file, without a search."""
    try:
        file = load_spec_file(path, {})
        options = CompileOptions(presumed_integers=FIRST_INTEGERS, presumes_any_order=True)
        specs = [
            prepare_spec(Target(path, None), (), file, x, options).loaded for x in file.main_specs()
        ]
    except SpecError as error:
        return Lowered(Tier.REJECTED, error.diagnostics)
    uncompiled = [spec for spec in specs if spec.reasons]
    if not uncompiled:
        has_sites = any(spec.module.has_order_sites for spec in specs)
        return Lowered(Tier.PRESUMED if has_sites else Tier.COMPILED, ())
    tier, reasons = Tier.ACCELERATED, [x for spec in uncompiled for x in spec.reasons]
    try:
        for spec in uncompiled:
            compile_accelerator(spec)
    except SpecError as error:
        tier, reasons = Tier.PYTHON, [*error.diagnostics] or reasons
    return Lowered(tier, tuple(dict.fromkeys(reasons)))


def main() -> None:
    """Print the tier of each file, and the obstacles by the number of files that they block."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, default=sorted(CORPUS.glob("*.py")))
    parser.add_argument("--notes", action="store_true", help="also list each obstacle in full")
    arguments = parser.parse_args()
    results = {path: lower_file(path) for path in arguments.files}

    blocked: defaultdict[str, dict[Path, Diagnostic]] = defaultdict(dict)
    print("| spec | tier | obstacles |\n|---|---|---|")
    for path, result in results.items():
        by_code = {obstacle.code: obstacle for obstacle in result.obstacles}
        print(f"| `{path.stem}` | {result.tier.name.lower()} | {', '.join(sorted(by_code))} |")
        if result.tier >= Tier.PYTHON:
            for code, obstacle in by_code.items():
                blocked[code][path] = obstacle

    print("\n| obstacle | specs blocked | example |\n|---|--:|---|")
    for code, files in sorted(blocked.items(), key=lambda item: (-len(item[1]), item[0])):
        example = next(iter(files.values())).message.replace("|", "\\|")
        print(f"| {code} | {len(files)} | {example} |")

    if arguments.notes:
        print()
        for note in (note for result in results.values() for note in result.obstacles):
            print(f"- {Path(note.span.path).name}:{note.span.line} [{note.code}] {note.message}")


if __name__ == "__main__":
    main()
