"""Pin both counts where the virtual synchrony spec differs from an independent encoding."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from modelcheck.cli.main import run

pytestmark = pytest.mark.thorough

SPEC = Path(__file__).parents[2] / "specs" / "virtual_synchrony.py"


def check_counts(
    capsys: pytest.CaptureFixture[str], *arguments: str
) -> tuple[int, dict[str, int | None]]:
    """Run `mc check`; return the state count and each claim's counterexample length."""
    run(["check", *arguments, "--json"])
    report = json.loads(capsys.readouterr().out)
    return report["distinct"], {each["name"]: each["depth"] for each in report["properties"]}


def remove_between(text: str, start: str, end: str) -> str:
    """Remove the text from `start` up to, but not including, `end`."""
    before, _, rest = text.partition(start)
    _, found, after = rest.partition(end)
    assert found
    return before + end + after


def test_naming_the_leader_costs_the_symmetry_between_senders(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    text = SPEC.read_text(encoding="utf-8")
    text = remove_between(text, "    @cover\n    def leader_crashed", "\n@variant")
    text = remove_between(text, "LEADER: Final", "class Mode")
    text = text.replace("    one,\n", "").replace("LEADER if LEADER in missing else ", "")
    unnamed = tmp_path / "unnamed.py"
    unnamed.write_text(text, encoding="utf-8")
    counts = [check_counts(capsys, str(path), "-p", "SENDS=1,1,0") for path in (SPEC, unnamed)]
    assert [distinct for distinct, _ in counts] == [6570, 3316]


# That encoding treats a state in which only a skip is enabled as quiescent.
def test_a_member_that_is_about_to_skip_has_not_installed_yet(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    text = SPEC.read_text(encoding="utf-8")
    hasty = tmp_path / "hasty.py"
    hasty.write_text(text[: text.rindex("    @final")], encoding="utf-8")
    claim = "survivors_install_when_quiet"
    _, steps = check_counts(capsys, f"{hasty}::SkipCrashed", "--property", claim)
    assert steps[claim] == 7
