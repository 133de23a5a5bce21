"""The files of specs that 0.6.0 accelerated, and that now have order sites, remain usable.

`released/cff38eb48-orders/write` has the commands. Never regenerate the files or edit their specs.
"""

from __future__ import annotations

import io
import shutil
from pathlib import Path

import pytest
from support.sample_specs import replace_once

from modelcheck.cli.main import run

FOLDER = Path(__file__).parent / "released" / "cff38eb48-orders"

pytestmark = pytest.mark.thorough


@pytest.fixture(autouse=True)
def _in_a_copy(tmp_path, monkeypatch):
    monkeypatch.chdir(shutil.copytree(FOLDER, tmp_path / FOLDER.name))


def gate(*arguments: str) -> int:
    return run(["gate", *arguments, "--workers", "1"])


def edit(name: str, old: str, new: str) -> None:
    Path(name).write_text(replace_once(Path(name).read_text(), old, new))


@pytest.mark.parametrize(
    ("spec", "note"),
    [
        ("ballot", "`ballot.py::Ballot` now needs only 16 states instead of 25"),
        ("relay", "`relay.py::Relay` now needs only 27 states instead of 79"),
        ("tickets", "`tickets.py::Tickets` now needs only 8 states instead of 16"),
        ("brief", "nothing exercises `is_even_if_large`"),
        ("growing", "all as declared"),
    ],
)
def test_a_manifest_passes_the_gate(capsys, spec, note):
    assert gate(f"{spec}.py", "--fresh") == 0, capsys.readouterr()
    assert note in " ".join("".join(capsys.readouterr()).split())


def test_the_folder_passes_with_its_page_before_and_after_it_is_written_again(capsys):
    partial = Path("growing.toml").read_text()
    for _ in range(2):  # The second run has cached rows.
        assert gate(".") == 0, capsys.readouterr()
        assert "summary page" in capsys.readouterr().err
    assert gate(".", "--write", "--yes") == 0
    # One empty dict, 3 votes for each of 2 senders, and 3 * 3 for both.
    assert Path("ballot.toml").read_text().count("distinctStates = 16\n") == 2
    assert (
        "distinctStates = 25\n" in Path("ballot.toml").read_text()
    )  # An order matters in `First`.
    assert "orbits = 10\n" in Path("relay.toml").read_text()  # multisets of three out of three
    assert Path("growing.toml").read_text() == partial
    capsys.readouterr()
    assert gate(".", "--fresh") == 0, capsys.readouterr()
    assert "--write" not in capsys.readouterr().err


def test_a_page_with_other_counts_than_the_tier_is_stale(capsys):
    for name in ("growing", "relay", "tickets"):
        Path(f"{name}.py").unlink()
        Path(f"{name}.toml").unlink()
    assert gate(".", "--write", "--yes") == 0
    Path("verified.md").write_text(Path("verified.md").read_text().replace(" 16 ", " 24 "))
    assert gate(".") == 14
    assert "MC387" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("spec", "old", "new", "code"),
    [
        ("ballot", "term in range(3)", "term in range(2)", "MC322"),
        ("relay", "range(1, 3)", "range(0, 3)", "MC322"),
        ("tickets", "self.notes[client] = True", "self.notes = {client: True}", "MC322"),
        ("growing", "each])]", "each])] - 1", "MC322"),
    ],
)
def test_the_counts_of_the_tier_do_not_excuse_an_edited_action(capsys, spec, old, new, code):
    edit(f"{spec}.py", old, new)
    assert gate(f"{spec}.py", "--fresh") == 14
    assert code in capsys.readouterr().err


def test_a_brief_manifest_fails_once_an_order_breaks_a_claim(capsys):
    edit("ballot.py", "Vote(term, term + 1)", "Vote(term, sender)")
    assert gate("brief.py", "--fresh") == 14
    assert "is_newest" in capsys.readouterr().err


def test_a_certificate_that_presumes_no_ties_rechecks(capsys):
    assert run(["prove", "--recheck", "tickets.json"]) == 0, capsys.readouterr()


@pytest.mark.parametrize("spec", ["ballot.py::Oldest", "ballot.py::First", "relay.py::Relay"])
def test_a_saved_counterexample_is_replayed_explained_and_debugged(capsys, monkeypatch, spec):
    trace = f"traces/{spec.partition('::')[2]}.json"
    monkeypatch.setattr("sys.stdin", io.StringIO("c\n"))
    for command in (["replay", spec, trace], ["why", trace], ["debug", spec, "--trace", trace]):
        assert run(command) == 0, capsys.readouterr()
