"""Escaping of user text for TLA+: identifiers, module names, strings and comments."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Final

from modelcheck.export.tla.syntax.prelude import KEYWORDS

if TYPE_CHECKING:
    from collections.abc import Container

_STANDARD_MODULES: Final = frozenset(
    {"Naturals", "Integers", "Reals", "Sequences", "FiniteSets", "Bags", "RealTime"}
    | {"TLC", "TLCExt", "Toolbox", "Randomization", "Json"}
)
# TLC's lexer mistakes a backquote in a string for the start of a character literal.
_STRING_ESCAPES: Final = {"`": "'", "\\": "\\\\", '"': '\\"', "\n": "\\n", "\t": "\\t", "\r": "\\r"}


def to_identifier(name: str) -> str:
    """Return `name` in the ASCII syntax of TLA+ identifiers. The result may be a keyword."""
    plain = re.sub(r"\W", "_", escape_non_ascii(name)).lstrip("_")
    # The lexer reads `WF_x` as the operator `WF_` applied to `x`.
    is_valid = plain[:1].isalpha() and not plain.startswith(("WF_", "SF_"))
    return plain if is_valid else f"x{plain}"


def unique_name(name: str, *taken: Container[str]) -> str:
    """Return `name`, or the first of `name_2`, `name_3`, ... that none of `taken` contains."""
    candidate, number = name, 1
    while any(candidate in each for each in taken):
        number += 1
        candidate = to_identifier(f"{name}_{number}")
    return candidate


def module_name(class_name: str) -> str:
    """Return the name of the module for a class, which does not shadow a standard module."""
    name = to_identifier(class_name)
    # TLC finds modules by file name, and file systems may ignore case.
    is_standard = name.lower() in {each.lower() for each in _STANDARD_MODULES}
    return f"{name}_2" if is_standard else unique_name(name, KEYWORDS)


def string_literal(text: str) -> str:
    """Return a TLA+ string literal for `text`."""
    escaped = (_STRING_ESCAPES.get(each, each if each.isprintable() else " ") for each in text)
    return f'"{escape_non_ascii("".join(escaped))}"'


def is_verbatim_string(text: str) -> bool:
    """Check whether `text` stands for itself in a string literal, in TLC's input and output."""
    return text.isascii() and text.isprintable() and not _STRING_ESCAPES.keys() & set(text)


def escape_comment(text: str) -> str:
    """Return `text` with a space inside each comment delimiter, since comments nest in TLA+."""
    return re.sub(r"(?<=\()(?=\*)|(?<=\*)(?=\))", " ", text)


def escape_non_ascii(text: str) -> str:
    """Return `text` with other characters as code points: `u00E4` for `ä`."""
    return "".join(each if each.isascii() else f"u{ord(each):04X}" for each in text)
