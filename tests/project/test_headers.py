"""A module's header is short enough to read on one screen."""

from __future__ import annotations

import tokenize
from pathlib import Path
from typing import Final

import modelcheck

SOURCE: Final = Path(modelcheck.__file__).parent
MAX_LINES: Final = 40


def header_lines(path: Path) -> int:
    """Count the lines of a module's docstring, with its quotes.  Parsing every file is too slow."""
    with tokenize.open(path) as file:
        tokens = tokenize.generate_tokens(file.readline)
        first = next(token for token in tokens if token.type not in {tokenize.COMMENT, tokenize.NL})
    return first.string.count("\n") + 1 if first.type == tokenize.STRING else 0


def test_no_header_has_more_than_40_lines() -> None:
    lengths = {
        path.relative_to(SOURCE).as_posix(): header_lines(path) for path in SOURCE.rglob("*.py")
    }
    assert any(lengths.values())
    too_long = {path: lines for path, lines in lengths.items() if lines > MAX_LINES}
    assert not too_long, "move details to their functions, and a user's limits to the manual"
