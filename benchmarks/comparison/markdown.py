"""Write and read Markdown tables."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence


def format_table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table, without a final line break."""
    lines = [f"| {' | '.join(row)} |" for row in (header, *rows)]
    return "\n".join([lines[0], "|---" * len(header) + "|", *lines[1:]])


def parse_first_table(text: str) -> list[dict[str, str]]:
    """Return the rows of the first table in `text`, by column name; none if there is no table."""
    table = re.search(r"(^\|.*\n?)+", text, re.MULTILINE)
    lines = table[0].splitlines() if table else []
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in lines]
    return [dict(zip(rows[0], row, strict=True)) for row in rows[2:]]
