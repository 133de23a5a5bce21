"""The logs of the group conform to the spec, and each bug is traced to its line."""

import json
import subprocess
import sys
from pathlib import Path

import pytest
from group import BUGS, HoldBackQueue

from modelcheck import conform

EXAMPLE = Path(__file__).parents[1]
SPEC = EXAMPLE.parents[1] / "specs" / "isis.py"
MAPPING = EXAMPLE / "isis_log.py"


def run_group(logs: Path, *options: str) -> None:
    command = [sys.executable, EXAMPLE / "group.py", logs, *options]
    subprocess.run(command, check=True, timeout=120)  # noqa: S603  # our own program


def read_events(path: Path) -> list[dict]:
    return [json.loads(line) for line in path.read_text(encoding="utf-8").splitlines()]


def first_faulty_line(path: Path) -> int | None:
    """Feed a member's inputs to a correct queue, and return where their outputs first differ."""
    queue = HoldBackQueue(path.stem)
    for line, each in enumerate(read_events(path), start=1):
        if each["event"] == "propose" and queue.propose(each["id"]) != each["seq"]:
            return line
        if each["event"] == "learn":
            priority = (each["seq"], each["proposer"])
            if queue.learn(each["id"], priority) != each["delivered"]:
                return line
    return None


def run_until_faulty(logs: Path, bug: str) -> dict[str, int | None]:
    """Return the first faulty line of each file, in a run that triggers the bug."""
    for _ in range(20):
        run_group(logs, "--bug", bug)
        lines = {path.name: first_faulty_line(path) for path in logs.iterdir()}
        if any(lines.values()):
            return lines
    pytest.fail(f"no run triggered {bug}")


def test_the_logs_of_the_correct_group_conform(tmp_path: Path) -> None:
    run_group(tmp_path)
    conform(SPEC, tmp_path, mapping=MAPPING).must_conform()


@pytest.mark.parametrize("bug", BUGS)
def test_the_faulty_line_of_a_bug_is_named(tmp_path: Path, bug: str) -> None:
    faulty_lines = run_until_faulty(tmp_path, bug)
    (result,) = conform(SPEC, tmp_path, mapping=MAPPING).logs
    assert result.verdict == "differs"
    assert result.line == faulty_lines[Path(result.path).name]


def test_comparing_delivery_orders_misses_a_bug(tmp_path: Path) -> None:
    run_until_faulty(tmp_path, "single-delivery")
    orders = [
        [message for each in read_events(path) for message in each.get("delivered", [])]
        for path in tmp_path.iterdir()
    ]
    longest = max(orders, key=len)
    assert all(order == longest[: len(order)] for order in orders)
