"""Run `mc gate --all --fresh` on a library spec, taking from checked certificates what they prove.

    python certified_gate.py certified.json specs/isis.py

The gate proves every other claim itself, and so it does wherever its workers are not forked. It
leaves the mutation scores to `tests/release`. As the gate over the whole folder would, it fails if
the spec's part of the summary page is out of date.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from modelcheck.cli.main import run
from modelcheck.gate import runner
from modelcheck.gate.job import Job
from modelcheck.gate.summary_pages import _is_current, render_summary_pages
from modelcheck.manifests.discovery import discover
from modelcheck.proofs.prove.stored import manifest_proofs
from modelcheck.results.gate import GateRow
from modelcheck.runner.spec_loading import PreparedSpec

_ROOT: Final = Path(__file__).parents[2]


class Certified(NamedTuple):
    """The claims of a certificate that has passed a recheck, for a class without overrides."""

    spec_hash: str
    class_name: str
    for_all: Sequence[str]
    claims: Sequence[str]
    unchecked_axioms: Sequence[str]

    def covers(self, spec: PreparedSpec, names: Sequence[str], for_all: Sequence[str]) -> bool:
        """Return whether it proves these claims of this very source text and model."""
        return (
            (self.spec_hash, self.class_name) == (spec.loaded.hash, spec.loaded.module.name)
            and not spec.parameters
            and {*self.for_all} == {*for_all}
            and {*names} <= {*self.claims}
        )


def run_certified_gate(
    spec: Path, certified: Iterable[Certified], folder: Path
) -> subprocess.CompletedProcess[str]:
    """Run the gate in a new process, whose workers fork cheaply."""
    listed = folder / "certified.json"
    listed.write_text(json.dumps([*certified]), encoding="utf-8")
    command = [sys.executable, "-P", __file__, str(listed), str(spec.relative_to(_ROOT))]
    environment = os.environ | {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}  # z3 gains a tenth
    return subprocess.run(
        command, cwd=_ROOT, env=environment, capture_output=True, encoding="utf-8", check=False
    )


def _check_summary_page(runs: Iterable[tuple[Job, GateRow]]) -> None:
    (manifest,) = discover(Path("specs")).declared
    ((page, text),) = render_summary_pages(manifest, runs)
    _, *sections = text.split("\n## ")
    committed = {section.strip() for section in page.read_text(encoding="utf-8").split("\n## ")}
    # A run of one spec omits the counts that only the page shows. The gate of the folder has them.
    is_current = (any(_is_current(old, new.strip()) for old in committed) for new in sections)
    if not (sections and all(is_current)):
        sys.exit(f"{page} is out of date: run `mc gate specs --write`")


def _main(listed: str, spec: str) -> None:
    certified = [Certified(*row) for row in json.loads(Path(listed).read_text(encoding="utf-8"))]
    reprove, run_jobs = manifest_proofs.reprove, runner.run_jobs
    runs: list[tuple[Job, GateRow]] = []

    def reprove_unless_certified(
        spec: PreparedSpec,
        names: Sequence[str],
        timeout_s: float | None,
        for_all: tuple[str, ...],
        *options,
    ) -> manifest_proofs.Reproof:
        for proof in certified:
            if proof.covers(spec, names, for_all):
                return manifest_proofs.Reproof(frozenset(names), {}, (*proof.unchecked_axioms,))
        return reprove(spec, names, timeout_s, for_all, *options)

    def record_runs(jobs: list[Job], *options) -> Sequence[GateRow]:
        rows = run_jobs(jobs, *options)
        runs.extend(zip(jobs, rows, strict=True))
        return rows

    manifest_proofs.reprove = reprove_unless_certified
    runner.run_jobs = record_runs
    runner._manifests_with_min_score = lambda _specs: []  # noqa: SLF001
    if code := run(["gate", spec, "--all", "--fresh"]):
        sys.exit(code)
    _check_summary_page(runs)


if __name__ == "__main__":
    _main(*sys.argv[1:])
