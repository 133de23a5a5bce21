"""SARIF as GitHub's code scanning reads it: required fields, escapes and limits."""

from __future__ import annotations

import gzip
import hashlib
import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from modelcheck.cli.main import run
from modelcheck.report.ci import sarif as sarif_module
from modelcheck.report.ci.problems import FlowStep, Problem
from modelcheck.report.ci.sarif import sarif_fragment, sarif_log
from modelcheck.source.span import NO_SPAN, Span

SPEC = '''
from modelcheck.lang import Spec, action, init, invariant

class Flag(Spec):
    seen: set[bool]

    @init
    def start(self) -> None:
        self.seen = set()

    @action
    def fill(self) -> None:
        self.seen = {False, True}

    @invariant
    def small(self) -> bool:
        """Its size stays in {0, 1}, as queue[i](j) and queue[i] do."""
        return len(self.seen) <= 1
'''
SPAN = Span("flag.py", 3, 1, 3, 5)
ERROR = Problem("flag.py::Flag", "invariant", "small", "violated", SPAN)


@pytest.fixture(autouse=True)
def _repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".git").mkdir()
    (tmp_path / "specs").mkdir()
    monkeypatch.chdir(tmp_path / "specs")
    Path("flag.py").write_text(SPEC, encoding="utf-8")


def log_of(*problems: Problem) -> dict[str, Any]:
    return json.loads(sarif_log([sarif_fragment(problems)]))["runs"][0]


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["check", "gate"])
@pytest.mark.parametrize("is_absolute", [False, True])
def test_a_log_has_the_fields_that_github_requires(
    command: str, is_absolute: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    Path("flag.py").write_text(SPEC.replace("<= 1", "<= 2"), encoding="utf-8")
    assert run(["gate", ".", "--write", "--yes"]) == 0
    Path("flag.py").write_text(SPEC, encoding="utf-8")
    capsys.readouterr()
    run([command, str(Path.cwd()) if is_absolute else ".", "--report", "sarif"])
    (log,) = json.loads(capsys.readouterr().out)["runs"]
    rules = {each["id"]: each for each in log["tool"]["driver"]["rules"]}
    assert log["results"]
    for result in log["results"]:
        rule = rules[result["ruleId"]]
        for key in ("shortDescription", "fullDescription", "help"):
            assert 0 < len(rule[key]["text"]) <= 1024
        assert result["partialFingerprints"]["primaryLocationLineHash"]
        place = result["locations"][0]["physicalLocation"]
        assert place["artifactLocation"]["uri"] in {"specs/flag.py", "specs/flag.toml"}
        assert [*place["region"]] == ["startLine", "startColumn", "endLine", "endColumn"]
        assert min(place["region"].values()) >= 1


def test_braces_and_links_in_messages_are_escaped(capsys: pytest.CaptureFixture[str]) -> None:
    run(["check", "flag.py", "--report", "sarif"])
    (result,) = json.loads(capsys.readouterr().out)["runs"][0]["results"]
    assert result["message"]["text"].endswith(r"in {{0, 1}}, as queue\[i\](j) and queue[i] do.")
    text = sarif_log([sarif_fragment([replace(ERROR, flow=(FlowStep(SPAN, "x: {0}"),))], "no {1}")])
    assert '"x: {{0}}"' in text
    assert '"no {{1}}"' in text


def test_a_result_without_a_line_has_a_region() -> None:
    (result,) = log_of(replace(ERROR, span=NO_SPAN))["results"]
    assert set(result["locations"][0]["physicalLocation"]["region"].values()) == {1}


@pytest.mark.thorough
def test_a_long_trace_keeps_both_ends() -> None:
    steps = tuple(FlowStep(SPAN, str(each)) for each in range(10_001))
    (result,) = log_of(replace(ERROR, flow=steps))["results"]
    locations = result["codeFlows"][0]["threadFlows"][0]["locations"]
    texts = [each["location"]["message"]["text"] for each in locations]
    assert len(texts) <= 10_000
    assert (texts[0], texts[4999], texts[-1]) == ("0", "3 steps are left out", "10000")


@pytest.mark.thorough
def test_warnings_are_dropped_before_errors_at_the_result_limit() -> None:
    warning = sarif_fragment([replace(ERROR, is_viable=True)])
    (log,) = json.loads(sarif_log([*[warning] * 25_000, sarif_fragment([ERROR])]))["runs"]
    assert len(log["results"]) == 25_000
    assert log["results"][0]["level"] == "error"
    (note,) = log["invocations"][0]["toolExecutionNotifications"]
    assert note["message"]["text"].startswith("1 results")


def test_traces_are_dropped_before_results_at_the_size_limit(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(sarif_module, "_MAX_GZIP_BYTES", 5_000)
    steps = [FlowStep(SPAN, hashlib.sha256(bytes([each])).hexdigest()) for each in range(250)]
    text = sarif_log([sarif_fragment([replace(ERROR, flow=tuple(steps[n::5])) for n in range(5)])])
    assert len(gzip.compress(text.encode())) < 5_000
    results = json.loads(text)["runs"][0]["results"]
    assert len(results) == 5
    assert ("codeFlows" in results[0], "codeFlows" in results[-1]) == (True, False)
