"""Measure the speed of the Python tier on protocols of the tests.

Each spec is scaled up, and gains an assumption that cannot be compiled.  The time is the processor
time of the whole command.
"""

from __future__ import annotations

import argparse
import json
import re
import resource
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any, Final

SPECS: Final = Path(__file__).parent.parent / "tests" / "catalogue" / "specs" / "first_try"

SCALED: Final[dict[str, dict[str, str]]] = {
    "alternating_bit": {'"abc"': '"abcdefghijklmnopqrstuvwxyz" * 8', "WINDOW = 2": "WINDOW = 10"},
    "bracha": {"size=3": "size=4"},
    "causal_broadcast": {"MAX_MESSAGES = 3": "MAX_MESSAGES = 5"},
    "fifo_broadcast": {"N = 2": "N = 3"},
    "lease_fencing": {
        "size=2": "size=4",
        "HORIZON: Final = 5": "HORIZON: Final = 14",
        "MAX_TOKEN: Final = 3": "MAX_TOKEN: Final = 7",
    },
    "or_set": {"MAX_OPS = 3": "MAX_OPS = 6"},
    "quorum_register": {
        '"r3")': '"r3", "r4", "r5")',
        "REPLICAS, 2": "REPLICAS, 3",
        "MAX_READS = 3": "MAX_READS = 5",
    },
    "sequencer": {'"c")': '"c", "d", "e")', "size=2": "size=3"},
    "readme_only/distance_vector": {
        '("b", "d")]': '("b", "d"), *zip("adecfgh", "eefgghd")]',
        "LIMIT = 5": "LIMIT = 8",
    },
    "rough/jobs": {"size=2": "size=3", "range(2)": "range(3)"},
    "rough/ricart": {"size=3": "size=4"},
    "rough/swim": {"size=3": "size=4"},
    "rough/three_pc": {"size=2": "size=7"},
}
"""The replacements that scale each spec up."""

_UNCOMPILED: Final = """
    @assume
    def is_uncompiled(self) -> bool:
        with memoryview(b""):
            return True
"""


def scaled_text(name: str) -> str:
    """Return the source of a spec, whose last statement is its class."""
    text = (SPECS / f"{name}.py").read_text(encoding="utf-8")
    for old, new in SCALED[name].items():
        if text.count(old) != 1:
            sys.exit(f"{name} does not have `{old}` once")
        text = text.replace(old, new)
    # After a limit, the liveness search has a time budget, so its work would vary.
    text = re.sub(r"    @temporal\n.*\n.*\n", "", text)
    text = text.replace("from modelcheck", "from modelcheck import assume\nfrom modelcheck", 1)
    return text + _UNCOMPILED


def measure(spec: Path, states: int) -> tuple[float, dict[str, Any]]:
    """Return the processor seconds of one check, and its report."""
    command = [sys.executable, "-m", "modelcheck", "check", str(spec)]
    command += ["--keep-going", "--json", "--max-states", str(states)]
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    process = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603  # our own command
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if "is not compiled" not in process.stderr:
        sys.exit(f"{spec.name} was not checked on the Python tier:\n{process.stderr}")
    report = json.loads(process.stdout)
    if report["reason"] in {"time", "memory", "cross-check"} or report["verdict"] is None:
        sys.exit(f"the check of {spec.name} failed: {report['reason']}")
    seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return seconds, report


def main() -> None:
    """Print a table of the times and rates."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("specs", nargs="*", default=[*SCALED], help="the specs to run, by name")
    parser.add_argument("--states", type=int, default=100_000, help="the limit of each search")
    arguments = parser.parse_args()
    print("| spec | states | steps | CPU s | steps/s |\n|---" + "|--:" * 4 + "|")
    with tempfile.TemporaryDirectory() as folder:
        for name in arguments.specs:
            spec = Path(folder, f"{Path(name).name}.py")
            spec.write_text(scaled_text(name), encoding="utf-8")
            seconds, report = measure(spec, arguments.states)
            print(
                f"| `{spec.stem}` | {report['distinct']:,} | {report['generated']:,} "
                f"| {seconds:.1f} | {report['generated'] / seconds:,.0f} |",
                flush=True,
            )


if __name__ == "__main__":
    main()
