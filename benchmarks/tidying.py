"""Measure the processor time that simplifying a counterexample adds to `mc check`.

    python benchmarks/tidying.py benchmarks/specs/implementations/*.py

An argument is `path.py::Class`, or a file, which stands for its first spec.  Each is checked with
one worker, in a process of its own.  The target is two seconds or a third of the run, whichever is
more; the exit code is 1 if a spec misses it.  The digest shows whether a change alters the traces.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import sys
import time
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from contextlib import redirect_stderr, redirect_stdout
from io import StringIO
from pathlib import Path
from typing import Final, NamedTuple
from unittest.mock import patch

from modelcheck.cli.main import run
from modelcheck.host.resources import tune_runtime
from modelcheck.limits import Deadline
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Advice

_TARGET_S: Final = 2.0
_TARGET_SHARE: Final = 1 / 3


class Measurement(NamedTuple):
    """The processor time of one check, and what became of its traces."""

    spec: str
    total_s: float
    tidying_s: float
    is_cut_short: bool
    digest: str

    @property
    def meets_target(self) -> bool:
        """Whether tidying has taken no more than it may."""
        return self.tidying_s <= max(_TARGET_S, _TARGET_SHARE * self.total_s)


def measure(spec: str) -> Measurement:
    """Check `spec` in this process."""
    tune_runtime()
    if "::" not in spec:
        spec += f"::{load_spec_file(Path(spec), {}).specs[0].name}"
    advise, times_s = Deadline.advise, list[float]()

    def timed(
        deadline: Deadline, advice: Advice, work: Callable[[], object], **flags: bool
    ) -> object:
        start_s = time.process_time()
        result = advise(deadline, advice, work, **flags)
        if advice is Advice.TRACES:
            times_s.append(time.process_time() - start_s)
        return result

    with (
        patch.object(Deadline, "advise", timed),
        redirect_stdout(StringIO()) as output,
        redirect_stderr(StringIO()),
    ):
        run(["check", spec, "--workers", "1", "--json"])
    report = json.loads(output.getvalue())
    traces = json.dumps([claim.get("trace") for claim in report["properties"]])
    is_cut_short = any(
        entry["advice"] == Advice.TRACES.value for entry in report.get("cut_short", [])
    )
    digest = hashlib.sha256(traces.encode()).hexdigest()[:8]
    return Measurement(Path(spec).name, time.process_time(), sum(times_s), is_cut_short, digest)


def main() -> int:
    """Print a row for each spec, and return the exit code."""
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("specs", nargs="+")
    specs = parser.parse_args().specs
    print(
        "| spec | run (s) | tidying (s) | target | finished | traces |\n|---|--:|--:|---|---|---|"
    )
    is_met = True
    with ProcessPoolExecutor(1, max_tasks_per_child=1) as pool:
        for row in pool.map(measure, specs):
            is_met &= row.meets_target
            print(
                f"| {row.spec} | {row.total_s:.1f} | {row.tidying_s:.2f} |"
                f" {'met' if row.meets_target else 'missed'} |"
                f" {'no' if row.is_cut_short else 'yes'} | {row.digest} |",
                flush=True,
            )
    return 0 if is_met else 1


if __name__ == "__main__":
    sys.exit(main())
