"""The Redis example and the commands of "Check delivery in logs" do what their pages say."""

from __future__ import annotations

import json
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from modelcheck.cli.main import run

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "examples" / "queue"
COMMAND = (
    "classify logs --senders shop --group 'worker-*' --crashed worker-1 "
    "--complete --strict --promises"
)


@pytest.mark.thorough
@pytest.mark.needs("redis-server")
@pytest.mark.parametrize(
    ("options", "orders", "kept"),
    [
        ([], {"worker-1": [1, 2, 3], "worker-2": [3, 4, 5]}, "at_least_once"),
        (["--ack-first"], {"worker-1": [1, 2], "worker-2": [4, 5]}, "at_most_once"),
    ],
)
def test_a_killed_consumer_breaks_exactly_once_and_keeps_one_half_of_it(
    options: list[str],
    orders: dict[str, list[int]],
    kept: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    monkeypatch.chdir(tmp_path)
    printed = subprocess.check_output(
        [sys.executable, EXAMPLE / "orders.py", "logs", *options], text=True
    )
    assert printed == "worker-1 exited with -9\nworker-2 exited with 0\n"
    for worker, numbers in orders.items():
        lines = Path("logs", f"{worker}.jsonl").read_text(encoding="utf-8").splitlines()
        assert [json.loads(line)["message"] for line in lines] == [f"order-{n}" for n in numbers]
    assert f"mc {COMMAND}" in (EXAMPLE / "README.md").read_text(encoding="utf-8")
    for promise in ("at_least_once", "at_most_once", "exactly_once"):
        assert run([*shlex.split(COMMAND), promise]) == (0 if promise == kept else 12), promise
        assert '"order-3"' in capsys.readouterr().out


@pytest.mark.parametrize(
    ("delivered", "broken"),
    [
        ([1, 2, 3], []),
        ([1, 3], ["at least once", "exactly once"]),
        ([1, 2, 1, 3], ["at most once", "exactly once"]),
        ([2, 1, 3], ["ordered", "publisher's order", "order of publication"]),
    ],
)
def test_the_options_of_each_system_reject_exactly_what_its_promise_excludes(
    delivered: list[int], broken: list[str], tmp_path: Path
) -> None:
    keys = dict.fromkeys(["partition", "queue", "topic", "message_group"], "a")
    for process, event, messages in (
        ("shop", "broadcast", [1, 2, 3]),
        ("w1", "deliver", delivered),
        ("w2", "deliver", []),
    ):
        known = keys if event == "deliver" else {}  # as the page allows
        lines = (json.dumps({"event": event, "message": m} | known) + "\n" for m in messages)
        (tmp_path / f"{process}.jsonl").write_text("".join(lines), encoding="utf-8")
    page = (ROOT / "docs/how-to/classify-logs.md").read_text(encoding="utf-8")
    rows = re.findall(r"\| ([^|]+) \| [^|]+ \| `(--promises .+)` \|", page)
    assert rows
    for promise, options in rows:
        code = run(["classify", str(tmp_path), "--senders=shop", "--group=w*", *options.split()])
        assert code == (12 if any(words in promise for words in broken) else 0), options
