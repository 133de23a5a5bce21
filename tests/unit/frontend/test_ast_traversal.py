"""The nodes of a syntax tree."""

from __future__ import annotations

import ast
from pathlib import Path

from modelcheck.frontend.syntax.traversal import walk

SPECS = Path(__file__).parents[3] / "specs"


def test_nodes_come_in_the_order_of_the_standard_library_but_for_contexts() -> None:
    for path in sorted(SPECS.glob("*.py")):
        tree = ast.parse(path.read_text(encoding="utf-8"))
        wanted = [each for each in ast.walk(tree) if not isinstance(each, ast.expr_context)]
        assert walk(tree) == wanted
