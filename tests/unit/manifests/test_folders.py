"""Spec discovery in a folder, and the notes on skipped files."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from modelcheck.manifests.discovery import DiscoveryResult, discover
from modelcheck.source.diagnostic import ConfigError

SPEC = "from modelcheck.lang import Spec\nclass S(Spec): ...\n"


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def spec_paths(folder: DiscoveryResult) -> list[str]:
    return [each.as_posix() for each in folder.specs]


def test_links_are_followed_and_each_folder_is_searched_once(write) -> None:
    write("specs/a.py", SPEC)
    write("shared/b.py", SPEC)
    write("shared/deep/c.py", SPEC)
    Path("specs/0").symlink_to("../shared", target_is_directory=True)
    Path("specs/again").symlink_to("../shared", target_is_directory=True)
    Path("shared/deep/back").symlink_to("../..", target_is_directory=True)
    Path("specs/d.py").symlink_to("../shared/b.py")
    result = discover(Path("specs"))
    assert spec_paths(result) == ["specs/0/b.py", "specs/0/deep/c.py", "specs/a.py", "specs/d.py"]
    assert result.notes == ()


def test_a_link_that_git_wrote_as_text_is_followed(write) -> None:
    write("specs/a.py", SPEC)
    write("shared/b.py", SPEC)
    write("specs/shared", "../shared")
    write("specs/LICENSE", "Apache/MIT")
    write("specs/README", "../shared\n")
    assert spec_paths(discover(Path("specs"))) == ["specs/../shared/b.py", "specs/a.py"]


def test_unreadable_entries_are_listed_so_that_checking_them_reports_the_error(
    write,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    write("specs/a.py", SPEC)
    write("specs/locked/b.py", SPEC)
    write("specs/notes.txt", "")
    Path("specs/gone").symlink_to("../nowhere")
    Path("specs/lost.py").symlink_to("lost_too.py")
    Path("specs/data.csv").symlink_to("nowhere.csv")
    Path("specs/.#a.py").symlink_to("somebody@host")
    Path("specs/wide.py").write_text(SPEC, encoding="utf-16")
    real_iterdir = Path.iterdir

    def refuse(path: Path) -> Iterator[Path]:
        if path.name == "locked":
            raise PermissionError
        return real_iterdir(path)

    monkeypatch.setattr(Path, "iterdir", refuse)
    result = discover(Path("specs"))
    wrong = ["specs/gone", "specs/locked", "specs/lost.py", "specs/wide.py"]
    assert spec_paths(result) == ["specs/a.py", *wrong]


def test_skipped_files_are_noted_once_per_reason(write) -> None:
    write("specs/a.py", SPEC)
    write("specs/old.py", "print 'old'")
    write("specs/.b.py", SPEC)
    for name in (".git", "node_modules", "env"):
        write(f"specs/{name}/x.py", SPEC)
    write("specs/env/pyvenv.cfg", "")
    write("specs/__pycache__/a.pyc", "")
    write("specs/.cache/x", "")
    frame = "import pandas_of_tomorrow as p\nclass F(p.Frame): ...\n"
    for name in "fghij":
        write(f"specs/{name}.py", frame)
    result = discover(Path("specs"))
    assert spec_paths(result) == ["specs/a.py"]
    why = "a base class comes from `pandas_of_tomorrow`, which is not found"
    assert result.notes == (
        "skipped `specs/.b.py`, `specs/.git`, `specs/env` and 1 more: hidden or tool-generated",
        f"skipped `specs/f.py`, `specs/g.py`, `specs/h.py` and 2 more: {why}",
        "skipped `specs/old.py`: not valid Python, and `modelcheck` is not imported",
    )


def test_a_folder_manifest_excludes_the_paths_it_lists(write) -> None:
    for name in ("a.py", "test_a.py", "drafts/b.py", "in/test_c.py"):
        write(f"specs/{name}", SPEC)
    write("specs/modelcheck.toml", '[folder]\nleaveOut = ["test_*.py", "drafts", "scratch"]')
    result = discover(Path())
    assert spec_paths(result) == ["specs/a.py", "specs/in/test_c.py"]
    note = "skipped `specs/drafts`, `specs/test_a.py`: excluded by specs/modelcheck.toml"
    assert result.notes == (note,)
    assert spec_paths(discover(Path("specs/drafts"))) == ["specs/drafts/b.py"]


@pytest.mark.parametrize(
    ("text", "code", "place", "sentence"),
    [
        ("", "MC317", 0, "the manifest has no `folder`"),
        ("[models]", "MC315", 1, "`models` is not a key of the manifest"),
        ("[folder]\nspecs = 1", "MC315", 2, "`specs` is not a key of [folder]"),
        ("[folder]\nleastSpecs = -1", "MC316", 2, "`leastSpecs` is -1"),
        ("[folder]\nleastRuns = 0", "MC316", 2, "`leastRuns` is 0"),
        ("[folder]\nleastRuns = true", "MC316", 2, "`leastRuns` is true"),
        ("[folder]\nleaveOut = 'a'", "MC316", 2, '`leaveOut` is "a", but must be a list of names'),
        ("[folder]\nleaveOut = ['../a']", "MC316", 2, "a relative path within the folder"),
        ("[folder]\nleaveOut = ['/a']", "MC316", 2, "a relative path within the folder"),
        ("[folder", "MC314", 1, "is not TOML"),
    ],
)
def test_an_invalid_folder_manifest_is_rejected(
    write, text: str, code: str, place: int, sentence: str
) -> None:
    write("specs/a.py", SPEC)
    write("specs/modelcheck.toml", text)
    with pytest.raises(ConfigError) as caught:
        discover(Path("specs"))
    (diagnostic,) = [each for each in caught.value.diagnostics if each.code == code]
    assert sentence in diagnostic.message
    assert (diagnostic.span.path, diagnostic.span.line) == ("specs/modelcheck.toml", place)
