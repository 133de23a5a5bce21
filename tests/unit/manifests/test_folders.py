"""What a folder holds, and what is said of what is passed over."""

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


def write(**texts: str) -> None:
    for name, text in texts.items():
        path = Path(name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text, encoding="utf-8")


def specs(folder: DiscoveryResult) -> list[str]:
    return [each.as_posix() for each in folder.specs]


def test_links_are_followed_and_each_folder_is_searched_once() -> None:
    write(**{"specs/a.py": SPEC, "shared/b.py": SPEC, "shared/deep/c.py": SPEC})
    Path("specs/0").symlink_to("../shared", target_is_directory=True)
    Path("specs/again").symlink_to("../shared", target_is_directory=True)
    Path("shared/deep/back").symlink_to("../..", target_is_directory=True)
    Path("specs/d.py").symlink_to("../shared/b.py")
    found = discover(Path("specs"))
    assert specs(found) == ["specs/0/b.py", "specs/0/deep/c.py", "specs/a.py", "specs/d.py"]
    assert found.notes == ()


def test_a_link_that_git_wrote_as_text_is_followed() -> None:
    write(**{"specs/a.py": SPEC, "shared/b.py": SPEC, "specs/shared": "../shared"})
    write(**{"specs/LICENSE": "Apache/MIT", "specs/README": "../shared\n"})
    assert specs(discover(Path("specs"))) == ["specs/../shared/b.py", "specs/a.py"]


def test_what_cannot_be_read_is_found_so_that_its_check_says_so(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    write(**{"specs/a.py": SPEC, "specs/locked/b.py": SPEC, "specs/notes.txt": ""})
    Path("specs/gone").symlink_to("../nowhere")
    Path("specs/lost.py").symlink_to("lost_too.py")
    Path("specs/data.csv").symlink_to("nowhere.csv")
    Path("specs/.#a.py").symlink_to("somebody@host")
    Path("specs/wide.py").write_text(SPEC, encoding="utf-16")
    listed = Path.iterdir

    def refuse(path: Path) -> Iterator[Path]:
        if path.name == "locked":
            raise PermissionError
        return listed(path)

    monkeypatch.setattr(Path, "iterdir", refuse)
    found = discover(Path("specs"))
    wrong = ["specs/gone", "specs/locked", "specs/lost.py", "specs/wide.py"]
    assert specs(found) == ["specs/a.py", *wrong]


def test_what_is_passed_over_is_named_once_for_each_reason() -> None:
    write(**{"specs/a.py": SPEC, "specs/old.py": "print 'old'", "specs/.b.py": SPEC})
    write(**{f"specs/{name}/x.py": SPEC for name in (".git", "node_modules", "env")})
    write(**{"specs/env/pyvenv.cfg": "", "specs/__pycache__/a.pyc": "", "specs/.cache/x": ""})
    frame = "import pandas_of_tomorrow as p\nclass F(p.Frame): ...\n"
    write(**{f"specs/{name}.py": frame for name in "fghij"})
    found = discover(Path("specs"))
    assert specs(found) == ["specs/a.py"]
    why = "a class derives from something of `pandas_of_tomorrow`, which is not found"
    assert found.notes == (
        "skipped `specs/.b.py`, `specs/.git`, `specs/env` and 1 more: hidden or tool-generated",
        f"skipped `specs/f.py`, `specs/g.py`, `specs/h.py` and 2 more: {why}",
        "skipped `specs/old.py`: no Python, and `modelcheck` is not imported",
    )


def test_the_manifest_of_a_folder_leaves_out_what_it_names() -> None:
    write(
        **{f"specs/{name}": SPEC for name in ("a.py", "test_a.py", "drafts/b.py", "in/test_c.py")}
    )
    write(**{"specs/modelcheck.toml": '[folder]\nleaveOut = ["test_*.py", "drafts", "scratch"]'})
    found = discover(Path())
    assert specs(found) == ["specs/a.py", "specs/in/test_c.py"]
    note = "skipped `specs/drafts`, `specs/test_a.py`: excluded by specs/modelcheck.toml"
    assert found.notes == (note,)
    assert specs(discover(Path("specs/drafts"))) == ["specs/drafts/b.py"]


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
def test_a_wrong_manifest_of_a_folder_is_refused(
    text: str, code: str, place: int, sentence: str
) -> None:
    write(**{"specs/a.py": SPEC, "specs/modelcheck.toml": text})
    with pytest.raises(ConfigError) as caught:
        discover(Path("specs"))
    (finding,) = [each for each in caught.value.diagnostics if each.code == code]
    assert sentence in finding.message
    assert (finding.span.path, finding.span.line) == ("specs/modelcheck.toml", place)
