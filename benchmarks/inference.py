"""Benchmark `mc prove --for-all --find`, and print a table row by row.

Each protocol is written in two styles: inference is tuned on A, and B is held out.  The exit code
is 1 if a spec is refuted or refused, a certificate fails its recheck or a broken variant is proved.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import resource
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, NamedTuple

from modelcheck.runner.spec_loading import Target, load_target, prepare_spec

ROOT: Final = Path(__file__).resolve().parents[1]
INCONCLUSIVE: Final = 20
GRACE_S: Final = 300
"""How long a command may outlast `--time`, which does not limit loading or the cross-check."""
HEADER: Final = (
    "| protocol | style | lemmas given | lemmas inferred "
    "| CPU s | verdict | recheck | variant not proved |\n"
    "|---|---|---|---|---|---|---|---|"
)


@dataclass(frozen=True)
class Benchmark:
    """A spec, and what to prove for every size."""

    protocol: str
    style: str
    file: str
    class_name: str
    for_all: str
    claims: tuple[str, ...] = ()
    """The claims to prove, if not all."""


def _both_styles(
    protocol: str, class_name: str, *files_and_sorts: tuple[str, str]
) -> list[Benchmark]:
    folder = "benchmarks/specs/inference"
    return [
        Benchmark(protocol, style, f"{folder}/{stem}.py", class_name, for_all)
        for style, (stem, for_all) in zip("AB", files_and_sorts, strict=True)
    ]


_BROADCASTS: Final = (
    ("relational_broadcasts", "Process,Message"),
    ("held_out_broadcasts", "Process,Message"),
)
_LOCKS: Final = (("relational", "Node"), ("held_out_locks", "Client"))
# fmt: off
BENCHMARKS: Final = (
    Benchmark("ISIS", "A", "specs/all_n/isis_priorities.py", "IsisPriorities", "Node,Msg",
              ("history.total_order", "history.no_duplication")),
    Benchmark("ISIS", "B", "benchmarks/specs/inference/held_out_isis.py", "Isis",
              "Process,Message"),
    Benchmark("Byzantine echo", "A", "specs/all_n/echo_broadcast.py", "EchoBroadcast",
              "Node,Value,F", ("history.consistency",)),
    Benchmark("Byzantine echo", "B", "benchmarks/specs/inference/held_out_echo.py", "EchoBroadcast",
              "Process,Value,F"),
    *_both_styles("FIFO broadcast", "FifoBroadcast", *_BROADCASTS),
    *_both_styles("vector-clock causal broadcast", "CausalBroadcast", *_BROADCASTS),
    *_both_styles("sequencer broadcast", "SequencerBroadcast", *_BROADCASTS),
    *_both_styles("lock server", "LockServer", *_LOCKS),
    *_both_styles("sharded key-value store", "ShardedStore",
                  ("relational", "Node,Key,Value"), ("held_out_services", "Node,Key,Value")),
    *_both_styles("client-server", "ClientServer",
                  ("relational", "Node,Request,Response"), ("held_out_services", "Node,Key,Value")),
    *_both_styles("two-phase commit", "TwoPhaseCommit",
                  ("relational", "Node"), ("held_out_agreement", "Node")),
    *_both_styles("learning switch", "LearningSwitch",
                  ("relational", "Node"), ("held_out_services", "Switch")),
    *_both_styles("decentralised lock", "DecentralisedLock", *_LOCKS),
    *_both_styles("toy consensus", "ToyConsensus",
                  ("relational", "Node,Value"), ("held_out_agreement", "Node,Value")),
    *_both_styles("ticket lock", "TicketLock", *_LOCKS),
    *_both_styles("ring election", "RingElection",
                  ("relational", "Station,Identity"), ("held_out_agreement", "Station")),
)
# fmt: on


class Contents(NamedTuple):
    """The number of a spec's own lemmas, its first broken variant, and the claims that breaks."""

    lemma_count: int
    variant: str
    breaks: tuple[str, ...]


def read_contents(benchmark: Benchmark) -> Contents:
    """Load and compile the benchmark's spec, and return what the table needs of it."""
    target = Target(ROOT / benchmark.file, benchmark.class_name)
    file, (spec,) = load_target(target, ())
    claims = prepare_spec(target, (), file, spec).loaded.module.claims
    variant, breaks = next(
        (other.name, other.variant.breaks)
        for other in file.specs
        if other.variant is not None
        and other.variant.breaks
        and issubclass(file.namespace[other.name], file.namespace[spec.name])
    )
    return Contents(sum(claim.lemma for claim in claims), variant, breaks)


class Run(NamedTuple):
    """A finished command.  The exit code is `None` if it had to be stopped."""

    exit_code: int | None
    output: str
    cpu_s: float

    @property
    def report(self) -> dict[str, Any]:
        """The JSON report, or an empty one if the command printed none."""
        return json.loads(self.output or "{}")

    @property
    def failure(self) -> str:
        """The verdict, or why there is none."""
        codes = sorted({finding["code"] for finding in self.report.get("findings", ())})
        verdict = self.report.get("verdict") or self.report.get("reason") or "no report"
        return " ".join((verdict, *codes))


def run_prove(arguments: list[str], limit_s: float) -> Run:
    """Run `mc prove` without a cache, and measure the CPU time of all its processes."""
    command = [sys.executable, "-m", "modelcheck", "prove", *arguments]
    environment = {**os.environ, "MODELCHECK_CACHE": "off"}
    before_s = _children_cpu_s()
    with subprocess.Popen(  # noqa: S603  # our own program and arguments
        command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, encoding="utf-8"
    ) as process:
        try:
            output, _ = process.communicate(timeout=limit_s + GRACE_S)
            exit_code = process.returncode
        except subprocess.TimeoutExpired:
            process.terminate()
            output, exit_code = "", None
    return Run(exit_code, output, _children_cpu_s() - before_s)


def _children_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _find_proof(
    benchmark: Benchmark, class_name: str, claims: tuple[str, ...], limit_s: float, *options: str
) -> Run:
    arguments = [f"{benchmark.file}::{class_name}", "--for-all", benchmark.for_all, "--find"]
    arguments += [f"--property={claim}" for claim in claims]
    return run_prove([*arguments, "--json", f"--time={limit_s}", *options], limit_s)


def judge_variant(run: Run, breaks: tuple[str, ...]) -> tuple[str, bool]:
    """Return the table's cell for a broken variant, and whether no false claim was proved."""
    properties = run.report.get("properties", ())
    if any(claim["name"] in breaks and claim["verdict"] == "holds" for claim in properties):
        return "**no: proved**", False
    return f"{'yes' if properties else 'not tried'}: {run.failure}", True


def measure_row(benchmark: Benchmark, limit_s: float, *, with_variant: bool) -> tuple[str, bool]:
    """Return the benchmark's row, and whether its proof, certificate and variant behaved."""
    contents = read_contents(benchmark)
    inferred, recheck, is_sound = "-", "-", True
    with tempfile.TemporaryDirectory() as folder:
        certificate = str(Path(folder, "proof.json"))
        proof = _find_proof(
            benchmark, benchmark.class_name, benchmark.claims, limit_s, "--certificate", certificate
        )
        if proof.exit_code == 0:
            inferred = str(len(proof.report.get("found_lemmas", ())))
            is_sound = run_prove(["--recheck", certificate], limit_s).exit_code == 0
            recheck = "passes" if is_sound else "**fails**"
            outcome = "proved"
        else:
            outcome = f"**{proof.failure}**"
            is_sound = proof.exit_code in {None, INCONCLUSIVE}
    variant = "-"
    if with_variant:
        broken = _find_proof(benchmark, contents.variant, contents.breaks, limit_s)
        variant, is_rejected = judge_variant(broken, contents.breaks)
        is_sound = is_sound and is_rejected
    cells = (
        *(benchmark.protocol, benchmark.style, str(contents.lemma_count), inferred),
        *(f"{proof.cpu_s:.1f}", outcome, recheck, variant),
    )
    return f"| {' | '.join(cells)} |", is_sound


def main() -> int:
    """Print the table, and return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", default="", metavar="REGEX", help="protocols that contain this")
    parser.add_argument("--style", choices=("A", "B"), help="only this style")
    parser.add_argument("--no-variants", action="store_true", help="skip the broken variants")
    parser.add_argument(
        "--time", type=float, default=300.0, metavar="SECONDS", help="wall time for each proof"
    )
    args = parser.parse_args()
    selected = [
        benchmark
        for benchmark in BENCHMARKS
        if re.search(args.only, benchmark.protocol, re.IGNORECASE)
        and args.style in {None, benchmark.style}
    ]
    if not selected:
        parser.error(f"no protocol matches {args.only!r}")
    print(HEADER, flush=True)
    exit_code = 0
    for benchmark in selected:
        row, is_sound = measure_row(benchmark, args.time, with_variant=not args.no_variants)
        print(row, flush=True)
        if not is_sound:
            exit_code = 1
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
