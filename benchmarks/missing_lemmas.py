"""Time `mc prove` on library specs without each of their lemmas, against the whole proof.

Times are processor seconds of whole commands.  The exit code is 1 if a target is missed.

It proves the safety claims of ISIS, FIFO broadcast and the sequencer for every size, with an empty
cache and the cross-check.  Then it removes each lemma that those proofs cite, one at a time.  A
removal is *in time* if it gives a counterexample to induction no later than the whole proof ends.
A lemma is *not needed*, and not counted, if the claims are proved without it.  A run is killed
after three times the wall time of the whole proof.  Nine removals in ten must be in time.

`--against` times only the successful proofs, here and in another checkout.  No ratio may exceed
1.1.
"""

from __future__ import annotations

import argparse
import compileall
import json
import re
import shutil
import sys
from collections.abc import Iterator
from enum import Enum
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from comparison.jobs import find_mc
from comparison.machine import describe_machine
from comparison.measure import Command, OutOfTimeError, measure
from lemmas import cut_lemmas

ROOT: Final = Path(__file__).resolve().parents[1]
TIME_LIMIT_S: Final = 900
PATIENCE: Final = 3
"""A run without a lemma is killed at this multiple of the whole proof's wall time."""
MIN_SHARE_IN_TIME: Final = 0.9
MAX_SLOWDOWN: Final = 1.1
LEMMA: Final = re.compile(r"    @invariant\(lemma=True\)\n    def (\w+)")


class Proof(NamedTuple):
    """A library spec, its sorts, and the safety claims that it proves for every size."""

    name: str
    for_all: str
    claims: tuple[str, ...]

    @property
    def source(self) -> str:
        """The text of the spec."""
        return (ROOT / "specs" / f"{self.name}.py").read_text(encoding="utf-8")


_RELIABLE: Final = ("no_creation", "no_duplication", "validity_when_quiet")
_TOTAL: Final = (*_RELIABLE, "pairwise_total_order", "total_order")
PROOFS: Final = (
    Proof("fifo_broadcast", "Process", (*_RELIABLE, "fifo_order")),
    Proof("sequencer_total_order", "Process", _TOTAL),
    Proof("isis", "Receiver,Message", _TOTAL),
)


class Run(NamedTuple):
    """What one command cost, and what it reported."""

    cpu_s: float
    wall_s: float
    is_proved: bool
    has_counterexample: bool
    cited: frozenset[str]


class Outcome(Enum):
    """What came of removing a lemma."""

    IN_TIME = "in time"
    LATE = "late"
    NO_COUNTEREXAMPLE = "no counterexample"
    KILLED = "killed"
    NOT_NEEDED = "not needed"


def run_prove(proof: Proof, source: str, checkout: Path, limit_s: float) -> Run:
    """Measure `mc prove` on `source` with the package of `checkout`.  Raises: `OutOfTimeError`."""
    claims = (f"--property={claim}" for claim in proof.claims)
    with TemporaryDirectory(prefix="missing-lemmas-") as folder:
        shutil.copy(ROOT / "specs" / "orders.py", folder)  # FIFO broadcast imports it
        path = Path(folder, f"{proof.name}.py")
        path.write_text(source, encoding="utf-8")
        command = Command(
            (find_mc(), "prove", str(path), "--for-all", proof.for_all, *claims, "--json"),
            (("PYTHONPATH", str(checkout)), ("MODELCHECK_CACHE", str(Path(folder, "cache")))),
            exit_code=None,
        )
        measurement = measure((command,), Path(folder), limit_s)
    # The output also has the notes of standard error.
    line = re.search(r"^\{.*", measurement.output, re.MULTILINE)
    report = json.loads(line[0]) if line else {}
    if "properties" not in report:
        sys.exit(f"no verdict from {checkout}: {measurement.output[-300:]}")
    inductions = [claim["proof"] for claim in report["properties"] if claim.get("proof")]
    return Run(
        measurement.cpu_s,
        measurement.wall_s,
        report["verdict"] == "holds",
        any(induction.get("counterexample_to_induction") for induction in inductions),
        frozenset(lemma for induction in inductions for lemma in induction["lemmas"]),
    )


def run_whole(proof: Proof, checkout: Path) -> Run:
    """Measure the proof with all lemmas, and exit unless it succeeds."""
    run = run_prove(proof, proof.source, checkout, TIME_LIMIT_S)
    if not run.is_proved:
        sys.exit(f"{checkout} does not prove {proof.name}")
    return run


def classify(run: Run, whole: Run) -> Outcome:
    """Return the outcome of a run without a lemma."""
    if run.is_proved:
        return Outcome.NOT_NEEDED
    if not run.has_counterexample:
        return Outcome.NO_COUNTEREXAMPLE
    return Outcome.IN_TIME if run.cpu_s <= whole.cpu_s else Outcome.LATE


def selected_lemmas(proof: Proof, pattern: str) -> list[str]:
    """Return the lemmas for which `spec/lemma` matches the pattern."""
    names = LEMMA.findall(proof.source)
    return [name for name in names if re.search(pattern, f"{proof.name}/{name}")]


def remove_each(proof: Proof, lemmas: list[str]) -> Iterator[Outcome]:
    """Print a row and yield the outcome for each of the lemmas that the whole proof cites."""
    whole = run_whole(proof, ROOT)
    for lemma in filter(whole.cited.__contains__, lemmas):
        (source,) = cut_lemmas([proof.source], only=lemma)
        try:
            run = run_prove(proof, source, ROOT, PATIENCE * whole.wall_s)
            outcome, cost = classify(run, whole), f"{run.cpu_s:.1f}"
        except OutOfTimeError:
            outcome, cost = Outcome.KILLED, "-"
        print(
            f"| {proof.name}/{lemma} | {cost} | {whole.cpu_s:.1f} | {outcome.value} |", flush=True
        )
        yield outcome


def report_removals(proofs: list[Proof], pattern: str) -> bool:
    """Print the table of removals, and return whether enough are in time."""
    print("| without | CPU s | whole proof | outcome |\n|---|---|---|---|")
    outcomes: list[Outcome] = []
    for proof in proofs:
        outcomes += remove_each(proof, selected_lemmas(proof, pattern))
    in_time = outcomes.count(Outcome.IN_TIME)
    needed = len(outcomes) - outcomes.count(Outcome.NOT_NEEDED)
    print(f"\nIn time: {in_time} of {needed} needed lemmas.")
    return in_time >= MIN_SHARE_IN_TIME * needed


def report_slowdown(proofs: list[Proof], other: Path) -> bool:
    """Print the table of successful proofs, and return whether all are fast enough."""
    print("| spec | other CPU s | CPU s | ratio |\n|---|---|---|---|")
    ratios: list[float] = []
    for proof in proofs:
        other_s, own_s = run_whole(proof, other).cpu_s, run_whole(proof, ROOT).cpu_s
        ratios.append(own_s / other_s)
        print(f"| {proof.name} | {other_s:.1f} | {own_s:.1f} | {ratios[-1]:.2f} |", flush=True)
    return max(ratios) <= MAX_SLOWDOWN


def main() -> None:
    """Print one of the two tables."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", help="a regular expression for `spec/lemma`")
    parser.add_argument("--against", type=Path, help="a checkout to compare successful proofs with")
    arguments = parser.parse_args()
    proofs = [proof for proof in PROOFS if selected_lemmas(proof, arguments.only)]
    if not proofs:
        parser.error("--only matches no `spec/lemma`")
    for checkout in filter(None, (ROOT, arguments.against)):
        if not (checkout / "modelcheck").is_dir():
            parser.error(f"{checkout} has no folder `modelcheck`")
        compileall.compile_dir(checkout / "modelcheck", quiet=1)
    print(f"{describe_machine()}\n")
    if arguments.against:
        is_met = report_slowdown(proofs, arguments.against.resolve())
    else:
        is_met = report_removals(proofs, arguments.only)
    sys.exit(0 if is_met else 1)


if __name__ == "__main__":
    main()
