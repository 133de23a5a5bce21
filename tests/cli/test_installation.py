"""The wheel works wherever it is installed, and its installations share a cache."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest
from support.sample_specs import write_room_spec

pytestmark = [
    pytest.mark.thorough,
    pytest.mark.skipif(sys.platform == "win32", reason="needs symbolic links"),
]

ROOT = Path(__file__).parents[2]

GUARDED = """
from modelcheck import Spec, Steps, invariant, process
from modelcheck.components import Lock


class Guarded(Spec):
    lock: Lock = Lock()

    @process(range(2))
    def worker(self, w: int) -> Steps:
        with (yield from self.lock.acquire()):
            yield "inside"

    @invariant
    def exclusive(self) -> bool:
        return not (self.worker[0].at("inside") and self.worker[1].at("inside"))
"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Install the wheel behind a symbolic link, in a folder with a space."""
    folder = tmp_path_factory.mktemp("wheel")
    wheels = pytest.importorskip("hatchling.builders.wheel")
    (wheel,) = wheels.WheelBuilder(str(ROOT)).build(directory=str(folder), versions=["standard"])
    with zipfile.ZipFile(wheel) as archive:
        archive.extractall(folder / "my environment" / "site-packages")
    (folder / "a link").symlink_to("my environment")
    return folder / "a link" / "site-packages"


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    # Later runs, and copies of the installation, reuse its bytecode.
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    monkeypatch.delenv("PYTHONPYCACHEPREFIX", raising=False)


def python(site: Path, *words: str) -> str:
    environment = os.environ | {"PYTHONPATH": str(site)}
    done = subprocess.run(
        [sys.executable, *words], env=environment, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def test_the_wheel_contains_the_library_and_finds_it(site: Path) -> None:
    specs, packaged = ROOT / "specs", site / "modelcheck" / "specs"
    for source in (*specs.rglob("*.py"), *specs.rglob("*.toml")):
        assert (packaged / source.relative_to(specs)).read_bytes() == source.read_bytes()
    code = "from modelcheck.starter.library import *; print(library_protocols()['isis'])"
    assert Path(python(site, "-c", code).strip()).samefile(packaged / "isis.py")


@pytest.mark.parametrize("links", ["folder", "files"])
def test_a_bundled_generator_is_found_behind_a_link(site: Path, links: str) -> None:
    if links == "files":  # as Nix, Bazel and `uv --link-mode symlink` install
        farm = Path("site-packages").absolute()
        site = shutil.copytree(site, farm, copy_function=os.symlink)
    Path("guarded.py").write_text(GUARDED, encoding="utf-8")
    printed = python(site, "-m", "modelcheck", "check", "guarded.py", "--quiet")
    assert printed == "guarded.py::Guarded: holds\n"


def test_another_installation_and_checkout_reuse_verdicts_and_code(
    site: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    cache = tmp_path / "cache"
    monkeypatch.setenv("MODELCHECK_CACHE", str(cache))

    def hits(installation: Path, checkout: str, *words: str) -> list[bool]:
        (specs := tmp_path / checkout / "specs").mkdir(parents=True)
        write_room_spec(specs)
        monkeypatch.chdir(specs.parent)
        gate = ("-m", "modelcheck", "gate", "specs", "--workers", "1", "--json", *words)
        return [run["known"] for run in json.loads(python(installation, *gate))["runs"]]

    def object_files() -> set[Path]:
        # A digest takes 32 or 64 bytes, after a checksum of 32.
        return {entry for entry in cache.iterdir() if entry.stat().st_size > 96}

    assert hits(site, "first") == [False, False]
    other, compiled = shutil.copytree(site, tmp_path / "site-packages"), object_files()
    assert hits(other, "second") == [True, True]
    assert hits(other, "third", "--fresh") == [False, False]
    assert object_files() == compiled
