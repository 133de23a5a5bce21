"""The page on the store format is current, and names every key of a store's index."""

from __future__ import annotations

import json
import re
from pathlib import Path

import pytest
from support.documents.doc_examples import DOCS, ROOT
from support.documents.docstrings import assert_current
from support.documents.store_format_page import render_store_format_page

from modelcheck.cli.main import run


def test_the_page_is_up_to_date(pytestconfig: pytest.Config) -> None:
    assert_current(DOCS / "reference/store-format.md", render_store_format_page(), pytestconfig)


@pytest.mark.thorough
def test_the_page_names_the_keys_that_a_search_writes(tmp_path: Path) -> None:
    assert run(["check", str(ROOT / "specs/two_phase_commit.py"), "--store", str(tmp_path)]) == 0
    index = json.loads((tmp_path / "store.json").read_bytes())["content"]
    identity, saved = index["identity"], index["checkpoint"]
    search, layout = saved["search"], saved["layout"]
    objects = [
        *(index, identity, identity["presumptions"], index["numbering"]),
        *(saved, saved["extents"], saved["shards"][0], layout, layout["fields"][0]),
        *(search, search["total"], search["level"]),
    ]
    documented = set(re.findall(r"`(\w+)`", render_store_format_page()))
    assert {key for keys in objects for key in keys} - documented == set()
