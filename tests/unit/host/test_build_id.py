"""A package's digest depends on its content alone, and is never stale."""

from __future__ import annotations

import os
import shutil
import sys
from pathlib import Path
from unittest.mock import patch

import pytest

from modelcheck.host import build_id
from modelcheck.host.cache import CACHE_DIR_ENV, Cache


@pytest.fixture
def package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return a package whose files count as old enough for their digest to be remembered."""
    monkeypatch.setenv(CACHE_DIR_ENV, str(tmp_path / "cache"))
    monkeypatch.setattr(build_id, "_CLOCK_TICK_NS", -3600 * 10**9)
    monkeypatch.setattr(build_id, "_first_stamps", build_id._stamps)  # noqa: SLF001
    (tmp_path / "package" / "inner").mkdir(parents=True)
    (tmp_path / "package" / "inner" / "a.py").write_text("A = 1")
    return tmp_path / "package"


def digest(folder: Path) -> str:
    """Return the digest as a new process would."""
    return build_id.package_digest.__wrapped__(folder)


def test_a_copy_has_the_same_digest_with_or_without_the_library(package: Path) -> None:
    copy = shutil.copytree(package, package.with_name("copy"))
    shutil.copytree(package, copy / "specs")
    assert digest(copy) == digest(package)


def test_an_edit_or_a_renaming_changes_the_digest(package: Path) -> None:
    file, first = package / "inner" / "a.py", digest(package)
    before = file.stat()
    while file.stat().st_ctime_ns == before.st_ctime_ns:  # only the ctime shows this edit
        file.write_text("A = 2")
        os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))
    second = digest(package)
    file.rename(package / "a.py")
    assert len({first, second, digest(package)}) == 3


def test_unchanged_files_are_read_once(package: Path) -> None:
    first = digest(package)
    with patch.object(Path, "read_bytes", side_effect=AssertionError):
        assert digest(package) == first


def test_the_digest_of_files_that_have_just_changed_is_not_remembered(package: Path) -> None:
    with patch.object(build_id, "_CLOCK_TICK_NS", 3600 * 10**9):
        digest(package)
    assert not package.with_name("cache").exists()


def test_a_package_that_changes_under_a_process_passes_for_no_build(
    package: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    first, cache = build_id._stamps(package), Cache(package.with_name("code"))  # noqa: SLF001
    monkeypatch.setattr(build_id, "PACKAGE_FOLDER", package)
    with patch.object(build_id, "_first_stamps", lambda _: first):
        build_id.store_for_build(cache, "before", b"code")
        (package / "inner" / "a.py").write_text("A = 22")
        monkeypatch.setitem(sys.modules, "modelcheck.inner.a", build_id)  # as its import would
        build_id.store_for_build(cache, "after", b"code")
        mixed = digest(package)
    assert (cache.load("before"), cache.load("after")) == (b"code", None)
    assert mixed != digest(package)
