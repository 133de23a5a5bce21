"""Import TLA+ models, check them, and compare the results with TLC's.

The table has the tab-separated columns `module`, `config`, `result` and `distinct`, as in the
manifests of tlaplus/Examples.  Its paths are relative to ROOT.  Exits 1 if a result differs.
"""

from __future__ import annotations

import argparse
import csv
import json
import re
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from comparison.markdown import format_table

COLUMNS = ("module", "config", "result", "distinct")
RESULTS = {
    0: "success",
    10: "assumption failure",
    11: "deadlock failure",
    12: "safety failure",
    13: "liveness failure",
}
STATUSES = ("agrees", "refused", "error", "timeout", "DIFFERENT")
GRACE_S = 30


class Outcome(NamedTuple):
    """One of `STATUSES`, its reason, and `compiled` or `python` if the spec loads."""

    status: str
    detail: str = ""
    tier: str = "-"


def read_models(table: Path) -> list[dict[str, str]]:
    """Return the rows of a table, by the names in `COLUMNS`."""
    text = table.read_text("utf-8").removeprefix("\t".join(COLUMNS))  # an optional header
    return list(csv.DictReader(text.splitlines(), COLUMNS, delimiter="\t", restval=""))


def mc(*arguments: object, timeout_s: float) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-m", "modelcheck", *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, timeout=timeout_s, check=False)  # noqa: S603  # our own command


def first_diagnostic(stderr: str) -> str:
    """Return the first diagnostic with its place and help, or the exception of a traceback."""
    if found := re.search(r"^error\[.*", stderr, re.MULTILINE):
        place = re.search(r"--> (.*)", stderr)
        return found[0] + (f" at {Path(place[1]).name}" if place else "")
    return stderr.partition("This is a bug")[0].strip().rpartition("\n")[2]


def judge(row: dict[str, str], checked: subprocess.CompletedProcess[str]) -> tuple[str, str]:
    """Return the status and its reason, given the run of `mc check --json`."""
    report = json.loads(checked.stdout or "{}")
    reason, distinct = report.get("reason"), report.get("distinct")
    result = RESULTS.get(checked.returncode)
    if report.get("verdict") == "inconclusive" and reason in {"time", "memory"}:
        return "timeout", f"{distinct} states"
    if report.get("verdict") == "inconclusive" and reason == "constraint":
        result = "success"  # Neither tool counts the states outside a constraint.
    if result is None:
        messages = (claim.get("message") for claim in report.get("properties", ()))
        message = next(filter(None, messages), None) or first_diagnostic(checked.stderr)
        return "error", message or f"exit code {checked.returncode}: {reason}"
    found = f"{result}, {distinct} states"
    if result == row["result"] and (result != "success" or row["distinct"] in {"", str(distinct)}):
        return "agrees", found
    return "DIFFERENT", f"{found}; TLC: {row['result']} {row['distinct']}"


def run_model(row: dict[str, str], root: Path, spec: Path, limit_s: float) -> Outcome:
    """Import a model to `spec` and check it."""
    tier, timeout_s = "-", limit_s + GRACE_S
    files = (root / row["module"], "--config", root / row["config"], "-o", spec)
    options = ("--json", "--workers=1", "--cross-check=off", f"--time={limit_s}")
    try:
        imported = mc("import", *files, "--force", timeout_s=timeout_s)
        if imported.returncode:
            status = "refused" if "error[MC65" in imported.stderr else "error"
            return Outcome(status, first_diagnostic(imported.stderr))
        tier = "compiled" if "It compiles." in imported.stdout else "python"
        status, detail = judge(row, mc("check", spec, *options, timeout_s=timeout_s))
    except subprocess.TimeoutExpired:
        return Outcome("timeout", "", tier)
    blocker = re.search(r"\.py:(\d+: .*?\[MC\d+\])", " ".join(imported.stdout.split()))
    return Outcome(status, detail + (f"; line {blocker[1]}" if blocker else ""), tier)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("table", type=Path, metavar="MODELS.tsv")
    parser.add_argument("root", type=Path, metavar="ROOT")
    parser.add_argument("--only", default="", metavar="REGEX", help="select models by their paths")
    parser.add_argument("--first", type=int, metavar="N", help="only so many models")
    parser.add_argument("--jobs", type=int, default=1, metavar="N")
    parser.add_argument("--time", type=float, default=60, metavar="S", help="limit for each check")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="write the specs to this folder")
    args = parser.parse_args()
    table = read_models(args.table)
    rows = [row for row in table if re.search(args.only, f"{row['module']} {row['config']}")]
    rows = rows[: args.first]
    for row in rows:
        if not (args.root / row["module"]).is_file():
            parser.error(f"{args.root} has no {row['module']}")

    def measure(row: dict[str, str]) -> Outcome:
        config, start = Path(row["config"]), time.monotonic()
        name = re.sub(r"\W", "_", f"{config.parent.name}_{config.stem}")
        outcome = run_model(row, args.root, Path(args.keep or folder, f"{name}.py"), args.time)
        seconds, detail = time.monotonic() - start, " ".join(outcome.detail.split())
        print(
            f"{outcome.status:9} {outcome.tier:8} {seconds:5.1f} s  {name}: {detail}",
            file=sys.stderr,
        )
        return outcome

    with TemporaryDirectory() as folder, ThreadPoolExecutor(args.jobs) as pool:
        outcomes = list(pool.map(measure, rows))
    counts = Counter(outcome.status for outcome in outcomes)
    compiled = sum((status, tier) == ("agrees", "compiled") for status, _, tier in outcomes)
    totals = ", ".join(f"{status} {counts[status]}" for status in STATUSES)
    print(f"**{len(rows)} models: {totals}; {compiled} agree and compile.**")
    others = [
        (Path(row["config"]).stem, status, " ".join(detail.replace("|", r"\|").split()))
        for row, (status, detail, _) in zip(rows, outcomes, strict=True)
        if status != "agrees"
    ]
    if others:
        print(f"\n{format_table(('model', 'result', 'detail'), others)}")
    return int(counts["DIFFERENT"] > 0)


if __name__ == "__main__":
    sys.exit(main())
