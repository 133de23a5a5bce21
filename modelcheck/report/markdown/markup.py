"""Escaping for GitHub Flavored Markdown, so that user text renders as it was written.

Backticks in user text still mark code.  See https://github.github.com/gfm/.
"""

from __future__ import annotations

import re
from textwrap import dedent
from typing import TYPE_CHECKING, Final

from tabulate import tabulate

from modelcheck.source.quoting import escape_controls, escape_controls_multiline

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

COMMENT_LIMIT: Final = 60_000
"""The maximum length of a report in characters; GitHub's limit for a comment is 65,536."""

_INLINE: Final = re.compile(
    r"""
      (?P<code> (?<!`) (?P<ticks>`+) (?!`) .+? (?<!`) (?P=ticks) (?!`) )
    | (?P<url> \b https?:// [^\s<>`]* [^\s<>`.,;:!?)\]'"] )
    | (?P<inert> (?<=[^\W_]) _+ (?=[^\W_]) | (?<=[ ]) \* (?=[ ]) )  # never emphasis
    | [\\`*_~$<] | \](?=[(:]) | &(?=\#?\w+;) | (?<![^\s]) \# (?=\#*(?:\s|$))
    """,
    re.VERBOSE | re.DOTALL,
)
_BLOCK_START: Final = re.compile(r"^(\d+(?=[.)](?:\s|$))|\|?\s*(?=[-:])|(?=[+=>[]))", re.MULTILINE)
"""Where a backslash keeps a line from starting a list, quote, rule, table or link."""
_LIST_ITEM: Final = re.compile(r"\n(?=(?:\\[-+*]|\d+\\[.)]) )")
_BLOCK: Final = re.compile(
    r"""
      ^(?P<fence>`{3,}) (?P<language>\w*) \n (?P<code>.*?) \n (?P=fence) $
    | ^[^\n]*\S[^\n]* (?: \n (?!```) [^\n]*\S[^\n]* )*
    """,
    re.VERBOSE | re.DOTALL | re.MULTILINE,
)


def escape(text: str) -> str:
    """Return one line of Markdown that renders as `text`, with its `code` as code."""
    return _escape_lines(escape_controls(text))


def escaped_paragraphs(text: str) -> Iterator[str]:
    """Yield the paragraphs of a docstring, escaped; indented and fenced ones as code blocks."""
    for block in _BLOCK.finditer(escape_controls_multiline(text)):
        lines = block[0].split("\n")
        if block["fence"]:
            yield code_block(block["code"], block["language"] or "text")
        elif all(each.startswith(("    ", "\t")) for each in lines):
            yield code_block(dedent(block[0]))
        else:
            escaped = _escape_lines("\n".join(map(str.strip, lines)))
            yield _LIST_ITEM.sub("\\\\\n", escaped)  # A hard break keeps each item on its line.


def truncate(text: str, limit: int) -> str:
    """Return `text` cut to `limit` characters and an ellipsis; call it before escaping."""
    return text if len(text) <= limit else f"{text[:limit]} ..."


def fitting_prefix(blocks: Iterable[str], limit: int) -> list[str]:
    """Return the first blocks that fit into `limit` characters, with a blank line after each."""
    kept: list[str] = []
    for block in blocks:
        limit -= len(block) + 2
        if limit < 0:
            break
        kept.append(block)
    return kept


def _escape_lines(text: str) -> str:
    return _BLOCK_START.sub(r"\1\\", _INLINE.sub(_escape_token, text))


def _escape_token(token: re.Match[str]) -> str:
    text = token[0]
    if token["code"] or token["inert"]:
        return text.replace("\n", " ")
    if token["url"]:  # GitHub would make a backslash part of a bare link.
        return f"<{text}>" if re.search(r"[\\*_~$&\]]", text) else text
    return {"<": "&lt;", "&": "&amp;"}.get(text, f"\\{text}")


def code_span(text: str) -> str:
    """Return an inline code span that renders as `text`."""
    fence = "`" * (_longest_backtick_run(text) + 1)
    is_padded = "`" in text or (text.startswith(" ") and text.endswith(" ") and text.strip())
    gap = " " if is_padded else ""
    return f"{fence}{gap}{escape_controls(text)}{gap}{fence}"


def code_block(text: str, language: str = "text") -> str:
    """Return a fenced code block that no line of `text` can close."""
    fence = "`" * max(3, _longest_backtick_run(text) + 1)
    return f"{fence}{language}\n{text}\n{fence}"


def _longest_backtick_run(text: str) -> int:
    return max(map(len, re.findall("`+", text)), default=0)


def markdown_table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    """Return a table with aligned columns; each cell is one line of Markdown."""
    cells = [[_escape_pipes(each) for each in row] for row in rows]
    return tabulate([header, *cells], headers="firstrow", tablefmt="github", disable_numparse=True)


def table_row(cells: Iterable[str]) -> str:
    """Return one row of a table, without padding."""
    return f"| {' | '.join(map(_escape_pipes, cells))} |"


def _escape_pipes(cell: str) -> str:
    return cell.replace("|", "\\|")
