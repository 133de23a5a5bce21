"""Measure `mc conform` on logs of `examples/isis`: processor time and peak memory, end to end."""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).parent.parent
EXAMPLE: Final = ROOT / "examples" / "isis"
BUGS: Final = ("stale-counter", "no-tie-break", "single-delivery")
VERDICTS: Final = {0: "conforms", 12: "differs"}


def measure(members: int, events: int, bug: str | None = None) -> None:
    """Run the example until it has logged about `events` events, and print a row for its logs."""
    messages = -(-events // (members * (1 + 3 * members)))
    with tempfile.TemporaryDirectory() as logs:
        options = [
            f"--members={members}",
            f"--messages={messages}",
            *([f"--bug={bug}"] if bug else []),
        ]
        subprocess.run([sys.executable, EXAMPLE / "group.py", logs, *options], check=True)  # noqa: S603  # the example
        lines = sum(each.read_bytes().count(b"\n") for each in Path(logs).iterdir())
        conform = ["conform", ROOT / "specs" / "isis.py", logs, "--map", EXAMPLE / "isis_log.py"]
        with subprocess.Popen(  # noqa: S603  # our own command
            [sys.executable, "-m", "modelcheck", *conform], stdout=subprocess.DEVNULL
        ) as process:
            _, status, usage = os.wait4(process.pid, 0)
    seconds, peak_mb = usage.ru_utime + usage.ru_stime, usage.ru_maxrss // 1024
    code = os.waitstatus_to_exitcode(status)
    if code not in VERDICTS or (code and not bug):  # A bug need not show in every run.
        sys.exit(f"{bug or 'no bug'}, {events} events: unexpected exit code {code}")
    verdict = VERDICTS[code]
    print(f"| {bug or 'none'} | {members} | {lines:,} | {verdict} | {seconds:.2f} | {peak_mb:,} |")


def main() -> None:
    """Print a table for correct logs of growing length, and for each bug."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("events", nargs="*", type=int, default=[10_000, 100_000, 1_000_000])
    lengths = parser.parse_args().events
    print("| bug | processes | events | verdict | CPU s | MiB |\n|---|---|---|---|---|---|")
    for events in lengths:
        measure(3, events)
    for bug in BUGS:
        measure(5, 1600, bug)


if __name__ == "__main__":
    main()
