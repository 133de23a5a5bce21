"""`holds within`: constraints declared as the scope of a check by the spec, manifest or call."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from support.sample_specs import replace_once

from modelcheck.cli.main import run

SPEC = '''"""A counter that is looked at up to three."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, constraint, init, invariant


class Counter(Spec):
    n: Annotated[int, Interval(ge=0, le=4)]

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def up(self) -> None:
        self.n += 1

    @invariant
    def not_negative(self) -> bool:
        return self.n >= 0

    @constraint
    def small(self) -> bool:
        return self.n <= 3
'''

MANIFEST = """[models.default]
time = "fast"
result = "success"
distinctStates = 4
totalStates = 5
stateDepth = 3
holds = ["not_negative"]
within = ["small"]
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("spec", "manifest", "code", "sentence"),
    [
        (("", ""), ("", ""), 0, "only the states within `small` were explored"),
        (("", ""), ('within = ["small"]\n', ""), 20, 'add `within = ["small"]`'),
        (("", ""), ('"small"', '"smal"'), 20, "did you mean `small`?"),
        (("self.n <= 3", "self.n <= 2"), ("", ""), 14, "`distinctStates`: expected 4"),
        (("self.n <= 3", "self.n <= 4"), ("", ""), 14, "the claim `evaluation` is violated"),
        (("self.n += 1", "self.n = 1"), ("", ""), 14, "it excludes no state"),
        (("self.n >= 0", "self.n != 2"), ("", ""), 14, "it is violated after 2 steps"),
    ],
)
def test_the_gate_checks_the_within_key_of_the_manifest(
    spec: tuple[str, str],
    manifest: tuple[str, str],
    code: int,
    sentence: str,
    tmp_path: Path,
    capsys: pytest.CaptureFixture[str],
) -> None:
    (tmp_path / "counter.py").write_text(replace_once(SPEC, *spec), encoding="utf-8")
    (tmp_path / "counter.toml").write_text(replace_once(MANIFEST, *manifest), encoding="utf-8")
    result = run(["gate", str(tmp_path / "counter.py"), "--workers", "1"])
    captured = capsys.readouterr()
    text = captured.err + captured.out
    assert sentence in text, text
    assert result == code


def json_report(path: Path, *words: str) -> dict[str, object]:
    """Return the JSON report of `mc check` on a file."""
    out = path.with_suffix(".json")
    run(["check", str(path), *words, "--json", "-o", str(out)])
    result: dict[str, object] = json.loads(out.read_text(encoding="utf-8"))
    return result


WITHIN_CONSTRAINT = "@constraint(within=True)\n    def small"
SECOND_CONSTRAINT = """
    @constraint
    def even_smaller(self) -> bool:
        return self.n <= 2
"""


@pytest.mark.thorough
@pytest.mark.parametrize("engine", ["native", "python"])
@pytest.mark.parametrize(
    ("spec", "words", "verdict", "within", "code"),
    [
        (SPEC, (), "inconclusive", None, 20),
        (SPEC, ("--within", "small"), "holds within", ["small"], 0),
        (
            replace_once(SPEC, "@constraint\n    def small", WITHIN_CONSTRAINT),
            (),
            "holds within",
            ["small"],
            0,
        ),
        (replace_once(SPEC, "n <= 3", "n <= 4"), ("--within", "small"), "violated", None, 75),
        (replace_once(SPEC, "n >= 0", "n < 3"), ("--within", "small"), "violated", None, 12),
        (SPEC + SECOND_CONSTRAINT, ("--within", "small"), "inconclusive", None, 20),
        (SPEC, ("--within", "small", "--max-depth", "2"), "inconclusive", None, 20),
    ],
)
def test_holds_within_succeeds_only_if_the_constraint_is_declared(
    spec: str,
    words: tuple[str, ...],
    verdict: str,
    within: list[str] | None,
    code: int,
    engine: str,
    tmp_path: Path,
) -> None:
    path = tmp_path / "counter.py"
    path.write_text(spec, encoding="utf-8")
    result = json_report(path, *words, "--engine", engine)
    assert (result["verdict"], result.get("within"), result["exit_code"]) == (verdict, within, code)
    if within:
        assert result["outside"] == 1


@pytest.mark.thorough
def test_the_text_report_never_shortens_holds_within_to_holds(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "counter.py"
    path.write_text(SPEC, encoding="utf-8")
    for command in ("check", "bmc"):
        assert run([command, str(path), "--within", "small"]) == 0
        shown = capsys.readouterr().out
        assert "holds within  not_negative" in shown
        assert "within small" in shown


def test_a_quiet_verdict_names_the_constraint_only_after_holds_within(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "counter.py"
    for bound, verdict in (("n >= 0", "holds within small"), ("n != 2", "violated (not_negative)")):
        path.write_text(replace_once(SPEC, "n >= 0", bound), encoding="utf-8")
        run(["check", str(path), "--within", "small", "--keep-going", "--quiet"])
        assert capsys.readouterr().out.endswith(f": {verdict}\n")


@pytest.mark.thorough
def test_the_gate_passes_if_the_spec_declares_within(tmp_path: Path) -> None:
    marked = replace_once(SPEC, "@constraint\n    def small", WITHIN_CONSTRAINT)
    (tmp_path / "counter.py").write_text(marked, encoding="utf-8")
    manifest = replace_once(MANIFEST, 'within = ["small"]\n', "")
    (tmp_path / "counter.toml").write_text(manifest, encoding="utf-8")
    assert run(["gate", str(tmp_path)]) == 0


@pytest.mark.thorough
def test_a_claim_violated_outside_a_constraint_is_not_proved(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "counter.py"
    spec = replace_once(replace_once(SPEC, "le=4", "le=9"), "n >= 0", "n <= 5")
    spec = replace_once(
        replace_once(spec, "self.n += 1", "self.n = min(9, self.n + 1)"), "n <= 3", "n <= 2"
    )
    path.write_text(
        replace_once(spec, "@constraint\n    def small", WITHIN_CONSTRAINT), encoding="utf-8"
    )
    assert run(["check", str(path)]) == 0
    assert "holds within" in capsys.readouterr().out
    assert run(["prove", str(path), "--k", "12", "--property", "not_negative"]) == 20
    assert "violated only on traces outside the constraints or bounds" in " ".join(
        capsys.readouterr().out.split()
    )
