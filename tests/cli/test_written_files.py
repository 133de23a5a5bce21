"""Files that `run_mc` writes: what a rewritten file keeps, and which files are never replaced."""

from __future__ import annotations

import codecs
import errno
import os
import stat
import subprocess
import sys
from pathlib import Path

import pytest
from support.sample_specs import MANIFEST, SPEC, replace_once, write_room_spec

from modelcheck.cli.main import run
from modelcheck.host.atomic_write import write_atomically

posix_only = pytest.mark.skipif(os.name != "posix", reason="needs file modes and symbolic links")

STALE = replace_once(MANIFEST, "stateDepth = 1", "stateDepth = 7")
WRITE = "gate . --workers 1 --write --yes"
OUTPUTS = [
    ("check room.py --report html -o run.html", "run.html"),
    ("doc room.py -o room.md", "room.md"),
    ("export room.py -o .", "Room.tla"),
]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    write_room_spec(tmp_path)
    return tmp_path


def run_mc(call: str) -> int:
    return run(call.split())


def tla_files(folder: str) -> list[str]:
    return sorted(each.relative_to(folder).as_posix() for each in Path(folder).rglob("*.tla"))


@pytest.mark.thorough
@posix_only
@pytest.mark.parametrize(("call", "name"), OUTPUTS)
def test_a_rewritten_file_keeps_its_mode_its_line_endings_and_links_to_it(call, name) -> None:
    assert run_mc(call) == 0
    target = Path(name).rename("target")
    Path(name).symlink_to(target)
    target.write_bytes(target.read_bytes().replace(b"\n", b"\r\n") + b"stale\r\n")
    target.chmod(0o640)
    assert run_mc(call) == 0
    data = target.read_bytes()
    assert b"stale\r\n" not in data
    assert data.count(b"\r\n") == data.count(b"\n") == data.count(b"\r") > 0
    assert stat.S_IMODE(target.stat().st_mode) == 0o640
    assert Path(name).is_symlink()


@pytest.mark.thorough
@posix_only
def test_a_new_file_has_the_default_mode() -> None:
    assert run_mc("doc room.py -o room.md") == 0
    assert Path("room.md").stat().st_mode == Path("room.py").stat().st_mode


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("bom", "encoding", "newline"),
    [
        (b"", "utf-8", "\r\n"),
        (b"", "utf-8", "\r"),
        (codecs.BOM_UTF8, "utf-8", "\n"),
        (codecs.BOM_UTF16_LE, "utf-16-le", "\r\n"),
        (codecs.BOM_UTF16_BE, "utf-16-be", "\n"),
    ],
)
def test_a_manifest_keeps_its_encoding_and_its_line_endings(bom, encoding, newline) -> None:
    def saved(text: str) -> bytes:
        return bom + f"# Räume\n{text}".replace("\n", newline).encode(encoding)

    Path("room.toml").write_bytes(saved(STALE))
    Path("modelcheck.toml").write_bytes(saved("[folder]\nleastRuns = 1\n"))
    assert run_mc(WRITE) == 0
    assert Path("room.toml").read_bytes() == saved(MANIFEST)
    assert Path("modelcheck.toml").read_bytes() == saved("[folder]\nleastRuns = 2\n")


@pytest.mark.thorough
def test_a_report_is_utf_8_whatever_it_replaces() -> None:
    Path("run.json").write_text("saved by PowerShell", encoding="utf-16")
    assert run_mc("check room.py --report json -o run.json") == 0
    assert Path("run.json").read_bytes().startswith(b"{")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", ["README.md", "README.html"])
def test_pages_do_not_replace_a_handwritten_file(name, capsys) -> None:
    Path("room.toml").write_text(STALE, encoding="utf-8")
    Path("modelcheck.toml").write_text('[folder]\npages = "README"\n', encoding="utf-8")
    Path(name).write_text("# What holds\n\nWritten by hand.\n", encoding="utf-8")
    before = {each: each.read_bytes() for each in Path().glob("*.*")}
    assert run_mc(WRITE) == 2
    stderr = capsys.readouterr().err
    assert f"error[MC373]: the output would replace `{name}`, which `mc` has not written" in stderr
    assert "set `pages` to another name" in stderr
    assert {each: each.read_bytes() for each in Path().glob("*.*")} == before


@pytest.mark.thorough
def test_pages_named_after_their_folder_are_found_from_inside_it(monkeypatch) -> None:
    Path("house").mkdir()
    write_room_spec(Path("house"))
    Path("house/modelcheck.toml").write_text('[folder]\npages = "."\n', encoding="utf-8")
    assert run_mc("gate house --workers 1 --write --yes") == 0
    monkeypatch.chdir("house")
    assert run_mc("gate . --workers 1") == 0


RELEASED_ABOUT = "Each claim was looked at in every reachable state of each model, or in all runs"
RELEASED_PAGES = {
    "out/all.md": f"# What holds\n\n{RELEASED_ABOUT} of it.\n\n`mc gate` makes this page, and\n",
    "out/all.html": f"<!doctype html>\n<body>\n<h1>What holds</h1>\n<p>{RELEASED_ABOUT} of it.\n",
}


@pytest.mark.thorough
def test_pages_of_a_released_version_are_replaced(capsys) -> None:
    Path("modelcheck.toml").write_text('[folder]\npages = "out/all"\n', encoding="utf-8")
    assert run_mc(WRITE) == 0  # creates the folder
    assert capsys.readouterr().out.endswith("\n2 pages written\n")
    write_room_spec(Path(), replace_once(SPEC, "At most one lamp burns.", "There is little light."))
    assert run_mc(WRITE) == 0
    for name, text in RELEASED_PAGES.items():
        Path(name).write_text(text, encoding="utf-8", newline="\r\n")
    assert run_mc(WRITE) == 0
    assert run_mc("gate . --workers 1") == 0


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("call", "name", "released", "handwritten"),
    [
        (
            "doc . -o .",
            "room.md",
            "# Room\n\nThe spec is `room.py`, from which this page is made by `mc doc`.\n",
            "# Room\n\nThe other pages are made by `mc doc`.\n",
        ),
        (
            "doc . -o .",
            "room.md",
            "# Room\n\nThis page is generated by `mc doc` from `room.py`.\n",
            "# Room\n\nThe other pages are generated by `mc doc`.\n",
        ),
        (
            "export room.py -o .",
            "Room.cfg",
            "SPECIFICATION Spec\n\n\\* Written by `mc export`, which replaces this file.\n",
            "SPECIFICATION Spec\n",
        ),
    ],
)
def test_a_derived_path_is_replaced_only_if_mc_generated_it(
    call, name, released, handwritten
) -> None:
    Path(name).write_text(handwritten, encoding="utf-8")
    assert run_mc(call) == 2
    assert Path(name).read_text(encoding="utf-8") == handwritten
    assert tla_files(".") == []
    Path(name).write_text(released, encoding="utf-8")
    assert run_mc(call) == 0
    assert "one_lamp" in Path(name).read_text(encoding="utf-8")


@pytest.mark.thorough
@pytest.mark.parametrize("variant", ["Bright", "BRIGHT"])
def test_classes_of_one_name_are_exported_to_different_files(variant, capsys) -> None:
    other = SPEC.replace("Room", "Yard").replace("Bright", variant).replace("self.on", "self.lit")
    Path("yard.py").write_text(replace_once(other, "    on: ", "    lit: "), encoding="utf-8")
    for _ in range(2):
        assert run_mc("export . -o tla --variant all") == 0
        assert tla_files("tla") == ["Bright.tla", "Room.tla", "Yard.tla", f"yard/{variant}.tla"]
    assert f"module in {Path('tla', 'yard', variant)}.tla" in capsys.readouterr().out
    assert "lit'" not in Path("tla/Bright.tla").read_text(encoding="utf-8")
    assert "lit'" in Path(f"tla/yard/{variant}.tla").read_text(encoding="utf-8")


@pytest.mark.thorough
def test_an_exported_variant_stays_beside_the_module_that_it_extends() -> None:
    head = SPEC[: SPEC.index("@variant(")].replace("Room", "Yard")
    variant = '@variant(breaks="one_lamp", parameters={"Lamp": 3})\nclass Bright(Yard):\n    pass\n'
    Path("yard.py").write_text(head + variant, encoding="utf-8")
    assert run_mc("export . -o tla --variant all") == 0
    assert "EXTENDS Yard" in Path("tla/yard/Bright.tla").read_text(encoding="utf-8")
    assert Path("tla/yard/Yard.tla").read_bytes() == Path("tla/Yard.tla").read_bytes()


REFINING = """
from room import Lamp, Room
from modelcheck.lang import refines


class ROOM(Room):
    @refines(Room)
    def same(self, abstract: Room) -> None:
        abstract.on = set(self.on)
"""


@pytest.mark.thorough
def test_a_spec_named_like_its_abstract_spec_is_not_exported_over_it(capsys) -> None:
    Path("inner.py").write_text(REFINING, encoding="utf-8")
    assert run_mc("export inner.py -o tla") == 2
    assert "rename one of the two classes" in capsys.readouterr().err
    assert tla_files("tla") == []


@pytest.mark.parametrize("can_rename", [True, False])
def test_a_failed_write_leaves_the_old_content(can_rename, monkeypatch) -> None:
    write_bytes = Path.write_bytes

    def fill_the_disk(path: Path, data: bytes) -> None:
        write_bytes(path, data[:3] if data == b"new content" else data)
        if data == b"new content":
            raise OSError(errno.ENOSPC, "No space left on device")

    def deny(*_, **__) -> None:
        raise PermissionError

    old = Path("room.toml").read_bytes()
    monkeypatch.setattr(Path, "write_bytes", fill_the_disk)
    if not can_rename:
        monkeypatch.setattr(Path, "touch", deny)
    with pytest.raises(OSError, match="No space"):
        write_atomically(Path("room.toml"), b"new content")
    assert Path("room.toml").read_bytes() == old
    assert sorted(each.name for each in Path().iterdir()) == ["room.py", "room.toml"]


@pytest.mark.thorough
def test_checking_a_spec_does_not_import_tomlkit() -> None:
    call = [sys.executable, "-X", "importtime", "-m", "modelcheck", "check", "room.py"]
    imports = subprocess.run(call, capture_output=True, text=True, check=True).stderr
    assert "modelcheck.cli.output" in imports
    assert "tomlkit" not in imports


@pytest.mark.thorough
def test_specs_whose_pages_would_have_one_name_get_a_page_each() -> None:
    Path("attic").mkdir()
    write_room_spec(Path("attic"))
    Path("Attic.room.py").write_text(SPEC, encoding="utf-8")
    Path("pages").mkdir()
    assert run_mc("doc . -o pages") == 0
    assert len({each.name.casefold() for each in Path("pages").iterdir()}) == 3


@pytest.mark.parametrize(
    "call", ["prove . --certificate out.json", "prove room.py --certificate out.json -o out.json"]
)
def test_a_certificate_cannot_share_its_file_with_another_output(call) -> None:
    assert run_mc(call) == 2
    assert not Path("out.json").exists()


TOO_LONG = "a" * 300


@posix_only
@pytest.mark.parametrize("command", ["check", "bmc", "prove", "simulate", "doc", "export", "gate"])
def test_a_spec_name_that_is_too_long_is_a_usage_error(command, capsys) -> None:
    assert run_mc(f"{command} {TOO_LONG}.py") == 2
    assert os.strerror(errno.ENAMETOOLONG) in capsys.readouterr().err


@posix_only
def test_a_spec_name_that_is_too_long_leaves_no_stale_report() -> None:
    Path("run.json").write_text("stale", encoding="utf-8")
    assert run_mc(f"check {TOO_LONG}.py --report json -o run.json") == 2
    assert "stale" not in Path("run.json").read_text(encoding="utf-8")


@posix_only
@pytest.mark.parametrize("name", [TOO_LONG, "loop"], ids=["too long", "link to itself"])
@pytest.mark.parametrize("command", ["check", "doc"])
def test_an_unusable_output_name_is_reported(command, name, capsys) -> None:
    Path("loop").symlink_to("loop")
    assert run_mc(f"{command} room.py -o {name}") == 2
    assert f"error[MC306]: the output cannot be written to `{name}`" in capsys.readouterr().err
