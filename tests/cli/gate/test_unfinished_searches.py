"""The gate on searches that do not finish: infinite failing classes, limits and Ctrl-C."""

from __future__ import annotations

import os
import signal
import sys
import time
import tomllib
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest
from support.sample_specs import FULL_MANIFEST, MANIFEST, SPEC, replace_once, write_room_spec

from modelcheck.cli.main import run
from modelcheck.gate import budgeted_search, runner
from modelcheck.results.verdict import Advice, Reason, Result, withdraw

BILLING = """
from modelcheck import Spec, action, invariant, variant

class Billing(Spec):
    charges: int = 0

    @action
    def retry(self):
        self.charges += 1

    @invariant
    def once(self):
        return self.charges <= 1

    @invariant
    def few(self):
        return self.charges < 30
"""
FIXED = replace_once(BILLING, "+= 1", "= 1")
VARIANT = """
@variant(breaks=("once", "few"))
class Twice(Billing):
    @action
    def retry(self):
        self.charges += 1
"""
PARTIAL = '[models.default]\ntime = "fast"\nviolated = { once = 2, few = 30 }\n'
forks = pytest.mark.skipif(sys.platform != "linux", reason="children must inherit the patches")


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def gate(*words: str, spec: str | None = None) -> int:
    if spec is not None:
        Path("room.py").write_text(spec, encoding="utf-8")
    return run(["gate", str(Path("room.py").absolute()), "--workers", "1", *words])


def written(spec: str) -> dict[str, Any]:
    assert gate("--write", "--yes", spec=spec) == 0
    assert gate() == 0
    return tomllib.loads(Path("room.toml").read_text(encoding="utf-8"))["models"]["default"]


@pytest.mark.thorough
def test_an_infinite_failing_spec_is_recorded_by_its_violations(capsys) -> None:
    partial = {"time": "fast", "violated": {"once": 2, "few": 30}}
    assert written(BILLING) == partial
    assert gate(spec=replace_once(BILLING, "+= 1", "+= 2")) == 14
    assert "`violated.few`: expected 30 steps, found 15 steps" in capsys.readouterr().err
    assert gate(spec=FIXED) == 14
    assert written(FIXED).items() >= {"distinctStates": 2, "untested": []}.items()
    assert gate(spec=BILLING) == 14
    assert "`once` is listed in `holds`, but it is violated after 2" in capsys.readouterr().err
    assert written(BILLING) == partial


@pytest.mark.thorough
def test_a_violation_that_is_gone_from_an_infinite_class_fails_the_gate(capsys) -> None:
    Path("room.toml").write_text(PARTIAL, encoding="utf-8")
    weakened = BILLING.replace("<= 1", ">= 0").replace("< 30", ">= 0")
    assert gate("--max-states", "2000", spec=weakened) == 14
    out, err = capsys.readouterr()
    assert "the first 1,000 states do not violate it" in err
    assert "success" not in out


@pytest.mark.thorough
def test_writing_names_the_claims_that_are_no_longer_shown_to_hold(capsys) -> None:
    written(FIXED)
    written(replace_once(BILLING, "< 30", ">= 0"))
    assert "the gate no longer shows `once`, `few` to hold" in capsys.readouterr().err


@pytest.mark.thorough
@pytest.mark.parametrize("header", ["", "[models.default]\n"])
def test_a_short_manifest_lists_a_variant_only_while_it_is_infinite(header, capsys) -> None:
    manifest, short = Path("room.toml"), f'{header}holds = ["once", "few"]\n'
    manifest.write_text(short, encoding="utf-8")
    finite = replace_once(VARIANT, "+= 1", "= 30")
    spec = FIXED + replace_once(finite, "Twice", "Jump")
    assert gate("--write", "--yes", "--max-states", "2000", spec=spec + VARIANT) == 0
    text = manifest.read_text(encoding="utf-8")
    assert text.endswith("twins.Twice]\nviolated = { once = 2, few = 30 }\n")
    assert "Jump" not in text
    assert gate() == 0
    assert "3 runs of 1 spec" in capsys.readouterr().out
    assert gate("--write", "--yes", spec=spec + finite) == 0
    assert manifest.read_text(encoding="utf-8").strip() == short.strip()


@pytest.mark.thorough
@forks
def test_a_search_passes_the_bound_until_its_class_fails(monkeypatch) -> None:
    monkeypatch.setattr(budgeted_search, "_FIRST_BUDGET", 1)
    monkeypatch.setattr(budgeted_search, "_COMPILED_STATES", 1)
    model = written(FIXED + VARIANT)
    assert model["holds"] == ["once", "few"]
    assert model["twins"] == {"Twice": {"violated": {"once": 2, "few": 30}}}


@pytest.mark.thorough
def test_a_short_manifest_keeps_its_meaning() -> None:
    Path("room.toml").write_text('holds = ["once", "few"]\n', encoding="utf-8")
    assert gate("--max-states", "2000", spec=FIXED + VARIANT) == 20
    assert gate("--write", "--yes", spec=BILLING) == 14
    assert Path("room.toml").read_text(encoding="utf-8") == 'holds = ["once", "few"]\n'


def test_a_limit_of_the_user_is_never_recorded() -> None:
    assert gate("--write", "--yes", "--max-states", "10", spec=BILLING) == 20
    assert not Path("room.toml").exists()


def end_second_search(monkeypatch: pytest.MonkeyPatch, end: Callable[[Result], Result]) -> None:
    search = runner.search_and_cross_check

    def patched(spec, options, engine, log) -> Result:
        result = search(spec, options, engine, log)
        return end(result) if engine.uses_symmetry and not spec.is_variant else result

    monkeypatch.setattr(runner, "search_and_cross_check", patched)


def out_of_time(result: Result) -> Result:
    return withdraw(result, Reason.TIME)


def press_ctrl_c(result: Result) -> Result:
    os.kill(os.getppid(), signal.SIGINT)
    time.sleep(120)
    return result


@pytest.mark.thorough
@forks
@pytest.mark.parametrize(
    ("end", "workers"), [(out_of_time, 1), (press_ctrl_c, 1), (press_ctrl_c, 2)]
)
def test_a_mismatch_survives_the_end_of_a_later_search(end, workers, monkeypatch, capsys) -> None:
    end_second_search(monkeypatch, end)
    write_room_spec(Path(), manifest=replace_once(MANIFEST, "totalStates = 9", "totalStates = 8"))
    assert gate("--workers", str(workers)) == 14
    assert "expected 8, found 9" in capsys.readouterr().err


@pytest.mark.thorough
@forks
def test_a_counterexample_survives_ctrl_c_in_a_later_search(monkeypatch, capsys) -> None:
    end_second_search(monkeypatch, press_ctrl_c)
    write_room_spec(Path(), replace_once(SPEC, "require(len(self.on) == 0)", "pass"))
    assert gate() == 14
    assert "2 steps (shortest trace)" in capsys.readouterr().err


@pytest.mark.thorough
@forks
@pytest.mark.parametrize(
    ("stage", "code", "text"),
    [
        ("violated", 14, "2 steps (shortest trace)"),
        ("unconfirmed", 20, "a violation of `once` was found, but not replayed"),
    ],
)
def test_ctrl_c_keeps_the_violation_of_a_running_worker(stage, code, text, monkeypatch, capsys):
    search = runner.search_and_cross_check

    def patched(spec, options, engine, log) -> Result:
        def on_violation(result: Result) -> None:
            if options.on_violation is not None:
                options.on_violation(result)
            if getattr(result, stage) and not spec.is_variant:
                press_ctrl_c(result)

        return search(spec, replace(options, on_violation=on_violation), engine, log)

    monkeypatch.setattr(runner, "search_and_cross_check", patched)
    Path("room.toml").write_text('holds = ["once", "few"]\n', encoding="utf-8")
    assert gate("--workers", "2", "--max-states", "2000", spec=BILLING + VARIANT) == code
    assert text in "".join(capsys.readouterr())


@pytest.mark.thorough
@forks
def test_vacuity_that_was_cut_short_is_not_written_compared_or_cached(monkeypatch, capsys) -> None:
    end_second_search(
        monkeypatch, lambda result: result.without_advice(Advice.VACUITY, Reason.TIME)
    )
    assert gate("--write", "--yes", spec=SPEC) == 20
    assert not Path("room.toml").exists()
    write_room_spec(Path(), manifest=FULL_MANIFEST)
    assert gate() == 20
    assert "reason time, in the vacuity checks" in capsys.readouterr().err
    write_room_spec(Path())
    assert (gate(), gate()) == (0, 0)
    assert "2 results cached" not in capsys.readouterr().out
