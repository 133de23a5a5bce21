"""`mc init`: the generated spec checks as it is, and nothing is overwritten."""

from __future__ import annotations

import os
import shlex

import pytest

from modelcheck.cli.main import run


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "class_name"),
    [
        ("lease", "Lease"),
        ("specs/two_phase.py", "TwoPhase"),
        ("client", "ClientProtocol"),
        ("symmetric", "SymmetricProtocol"),
        ("spec", "SpecProtocol"),
        ("none", "NoneProtocol"),
        ("_1", "Protocol1"),
        ("\N{FULLWIDTH LATIN SMALL LETTER C}lient", "ClientProtocol"),
        ("räume", "Räume"),
        ("queue", "Queue"),
    ],
)
def test_a_new_spec_matches_its_manifest(name, class_name, folder, capsys) -> None:
    assert run(["init", name]) == 0
    path = folder / f"{name.removesuffix('.py')}.py"
    assert f"class {class_name}(Spec)" in path.read_text(encoding="utf-8")
    assert (
        f"mc check {shlex.quote(name.removesuffix('.py') + '.py')} --variant all"
        in capsys.readouterr().out
    )
    assert run(["gate", str(path), "--workers", "1"]) == 0
    assert run(["check", str(path), "--variant", "all"]) == 0


def test_an_existing_file_is_not_overwritten(folder, capsys) -> None:
    (folder / "lease.toml").write_text("mine", encoding="utf-8")
    assert run(["init", "lease"]) == 2
    assert "`lease.toml` already exists" in capsys.readouterr().err
    assert [each.name for each in folder.iterdir()] == ["lease.toml"]


@pytest.mark.parametrize(
    ("name", "better"),
    [
        ("two-phase", "two_phase"),
        ("2pc", "my_2pc"),
        ("specs/class", "specs/my_class"),
        ("typing", "my_typing"),
        ("annotated-types", "my_annotated_types"),
        ("Modelcheck", "my_Modelcheck"),
        ("x\N{VULGAR FRACTION ONE HALF}", "x1_2"),
        ("specs/", "specs/protocol"),
        ("", "protocol"),
    ],
)
def test_a_name_that_cannot_be_imported_is_rejected_with_a_valid_suggestion(
    name, better, capsys
) -> None:
    assert run(["init", name]) == 2
    assert f"write `{better}`" in capsys.readouterr().err
    assert run(["init", better]) == 0


@pytest.mark.parametrize("name", ["count.py/lease", "a::b/lease", "x" * 252, f"{'x' * 300}/lease"])
def test_an_unusable_folder_or_file_name_is_rejected(name, folder, capsys) -> None:
    (folder / "count.py").touch()
    assert run(["init", name]) == 2
    output = capsys.readouterr()
    assert (output.out, "error" in output.err.lower()) == ("", True)
    assert [each.name for each in folder.iterdir()] == ["count.py"]


@pytest.mark.skipif(os.name != "posix", reason="needs symbolic links")
def test_nothing_is_written_through_a_broken_link(folder) -> None:
    (folder / "lease.py").symlink_to("elsewhere.py")
    assert run(["init", "lease"]) == 2
    assert not (folder / "elsewhere.py").exists()
    (folder / "loop").symlink_to("loop")
    assert run(["init", "loop/lease"]) == 2


@pytest.mark.thorough
def test_the_suggested_command_works_for_a_folder_that_looks_like_an_option(capsys) -> None:
    assert run(["init", "./-specs/lease"]) == 0
    assert run(shlex.split(capsys.readouterr().out.partition("now: mc ")[2])) == 0


@pytest.mark.thorough
def test_a_name_that_shadows_a_module_of_the_checker_is_rejected_or_works(folder) -> None:
    if run(["init", "warnings"]) == 0:
        assert run(["check", "warnings.py"]) == 0
    else:
        assert list(folder.iterdir()) == []
