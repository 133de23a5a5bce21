"""`docs/reference/manifests.md` is current, and has every key; the guide's manifests pass."""

from __future__ import annotations

import inspect
import shutil
from pathlib import Path
from typing import is_typeddict

import pytest
from support.documents.doc_examples import DOCS, ROOT, code_blocks
from support.documents.docstrings import assert_current, members
from support.documents.manifests_page import SECTIONS, render_manifests_page

from modelcheck.cli.main import run
from modelcheck.manifests import schema


def test_the_page_on_manifests_is_current(pytestconfig: pytest.Config) -> None:
    assert_current(DOCS / "reference" / "manifests.md", render_manifests_page(), pytestconfig)


def test_the_page_on_manifests_describes_every_key() -> None:
    groups = [group for _, group in inspect.getmembers(schema, is_typeddict)]
    assert groups
    for group in groups:
        assert group in SECTIONS.values()
        assert tuple(name for name, _ in members(group)) == schema.keys_of(group)


@pytest.mark.thorough
def test_the_manifests_of_the_guide_to_ci_pass_the_gate(tmp_path: Path) -> None:
    written, short, large, _mutation = code_blocks(DOCS / "how-to" / "ci.md", "toml")
    spec = Path(shutil.copy(ROOT / "specs" / "two_phase_commit.py", tmp_path))
    manifest, gate = spec.with_suffix(".toml"), ["gate", str(spec), "--workers", "1"]
    assert run([*gate, "--write", "--yes"]) == 0
    full = manifest.read_text(encoding="utf-8")
    assert full.startswith(written)
    for text in (short, full + large):
        manifest.write_text(text, encoding="utf-8")
        assert run([*gate, "--all"]) == 0
