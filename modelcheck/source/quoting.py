"""Quote shell arguments and escape control characters for display."""

from __future__ import annotations

import re
from collections.abc import Collection
from shlex import quote
from string import Formatter
from typing import Final


def shell_quote(word: str) -> str:
    """Give a word as a shell takes it: in quotes, where it has blanks or signs of the shell."""
    return quote(word)


def format_template(template: str, words: dict[str, object]) -> str:
    """Fill in a template as `str.format` does; `{name!t}` stands for a word as it is typed."""
    if "!t}" not in template:
        return template.format(**words)

    class Typing(Formatter):
        """Knows the conversion `!t`."""

        def convert_field(self, value: object, conversion: str | None) -> object:
            if conversion == "t":
                return shell_quote(str(value))
            return super().convert_field(value, conversion)

    return Typing().format(template, **words)


_BIDI_CONTROLS: Final = "\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069"
"""Marks that change the direction of a text, and so the order in which one reads it."""
_UNPRINTABLE: Final = re.compile(
    f"[\0-\x1f\x7f-\x9f\u2028\u2029{_BIDI_CONTROLS}\ud800-\udfff\ufffe\uffff]"
)
"""Controls, ends of lines, halves of pairs, and other non-characters: XML has none of the last."""
_UNPRINTABLE_MULTILINE: Final = re.compile(f"\x1b\\[[\\d;]*m|(?![\t\n]){_UNPRINTABLE.pattern}")
"""The same for a text of several lines; a change of a terminal's colour is one piece."""


def escape_controls(text: str) -> str:
    r"""Give `text` with what cannot be seen as Python writes it: `\n` for an end of line.

    So a name stays on its line, and moves no cursor.  The result is text in every encoding of
    Unicode, and in XML.
    """
    return _UNPRINTABLE.sub(_escape, text)


def escape_controls_multiline(text: str, colours: Collection[str] = ()) -> str:
    """Give a text as `visible` does, but for its lines, its tabs, and these changes of colour."""
    return _UNPRINTABLE_MULTILINE.sub(
        lambda found: found[0] if found[0] in colours else _escape(found), text
    )


def _escape(found: re.Match[str]) -> str:
    return found[0].encode("unicode_escape").decode("ascii")
