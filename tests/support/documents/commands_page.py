"""Generate `docs/reference/commands.md` from the click commands of `mc`."""

from __future__ import annotations

import inspect
import re
import textwrap
from collections import Counter
from collections.abc import Iterator
from typing import Final

import click

from modelcheck.cli.app import mc_group

_HEAD: Final = """# Commands

<!-- `pytest tests/docs/test_commands.py --update-golden`
generates this page from the commands' help. -->

This page has the same text as `mc COMMAND --help`.
See also the [exit codes](verdicts.md#exit-codes).
"""


_SHARED_HEAD: Final = """## Shared options

These options mean the same in every command that lists them as shared.
"""

_OptionRow = tuple[str, str]
"""An option's flags and its meaning."""


def render_commands_page() -> str:
    """Render an index of the commands, the options that they share, and a section for each."""
    root = click.Context(mc_group, info_name="mc")
    names = mc_group.list_commands(root)
    contexts = [
        click.Context(mc_group.get_command(root, name), parent=root, info_name=name)
        for name in names
    ]
    rows = [
        (f"[`mc {name}`](#mc-{name})", context.command.get_short_help_str(limit=200))
        for name, context in zip(names, contexts, strict=True)
    ]
    shared = _shared_options(contexts)
    blocks = [_HEAD, _table(("command", "purpose"), rows), _SHARED_HEAD, _option_table(shared)]
    for context in contexts:
        blocks += _section(context, shared)
    return "\n".join(blocks)


def _options(context: click.Context) -> list[_OptionRow]:
    options = [param for param in context.command.params if isinstance(param, click.Option)]
    return list(filter(None, (option.get_help_record(context) for option in options)))


def _option_name(row: _OptionRow) -> str:
    flags, _meaning = row
    return flags.split()[0]


def _shared_options(contexts: list[click.Context]) -> list[_OptionRow]:
    """Return the rows that several commands have, in alphabetical order.

    A command refers to them by name, so only the commonest row of each name is shared.
    """
    counts = Counter(row for context in contexts for row in _options(context))
    by_name: dict[str, _OptionRow] = {}
    for row, count in counts.most_common():
        if count > 1:
            by_name.setdefault(_option_name(row), row)
    return sorted(by_name.values())


def _option_table(rows: list[_OptionRow]) -> str:
    cells = [(f"`{flags}`", _escape(meaning)) for flags, meaning in rows]
    return _table(("option", "meaning"), cells)


def _section(context: click.Context, shared: list[_OptionRow]) -> Iterator[str]:
    command = context.command
    yield f"## `{context.command_path}`\n"
    usage = " ".join([context.command_path, *command.collect_usage_pieces(context)])
    yield f"```text\n{usage}\n```\n"
    yield from _paragraphs(command.help or "")
    options = _options(context)
    if own := [row for row in options if row not in shared]:
        yield _option_table(own)
    if names := [f"`{_option_name(row)}`" for row in options if row in shared]:
        yield f"[Shared options](#shared-options): {', '.join(names)}.\n"
    yield from _paragraphs(command.epilog or "")


def _paragraphs(text: str) -> Iterator[str]:
    """Yield the paragraphs of a help text; those that click does not rewrap are code blocks."""
    for paragraph in filter(None, inspect.cleandoc(text).split("\n\n")):
        if paragraph.startswith("\b\n"):
            title, _, lines = paragraph.removeprefix("\b\n").partition("\n")
            yield f"{title}\n\n```text\n{textwrap.dedent(lines)}\n```\n"
        else:
            yield f"{_escape(paragraph)}\n"


def _escape(text: str) -> str:
    """Put into backticks what Markdown would take for a mention, or hide."""
    return re.sub(r"(`[^`]*`)|(@\w+|\[[^\]]*\])", lambda m: m[1] or f"`{m[2]}`", text)


def _table(header: tuple[str, str], rows: list[tuple[str, str]]) -> str:
    lines = [" | ".join(" ".join(cell.split()).replace("|", r"\|") for cell in row) for row in rows]
    return "".join(f"| {line} |\n" for line in [" | ".join(header), "--- | ---", *lines])
