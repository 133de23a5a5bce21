"""The page of common mistakes links to variants and covers that exist."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest

PAGE = Path(__file__).parents[2] / "docs" / "explanation" / "common-mistakes.md"
ROWS = re.findall(r"(?m)^\| (?!mistake \|).*", PAGE.read_text(encoding="utf-8"))

_LINK = re.compile(r"\[`(\w+)`\]\((\S+\.py)\)")


def variants_and_covers(spec: Path) -> set[str]:
    return {
        node.name
        for node in ast.walk(ast.parse(spec.read_bytes()))
        if isinstance(node, ast.ClassDef | ast.FunctionDef)
        and any(re.match(r"(variant|cover)\b", ast.unparse(each)) for each in node.decorator_list)
    }


def test_every_mistake_has_a_link() -> None:
    assert ROWS
    assert [row for row in ROWS if not _LINK.search(row)] == []


@pytest.mark.parametrize(("name", "spec"), _LINK.findall("\n".join(ROWS)))
def test_a_link_names_a_variant_or_cover_of_its_spec(name: str, spec: str) -> None:
    assert name in variants_and_covers(PAGE.parent / spec)
