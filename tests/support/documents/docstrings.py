"""Render signatures and docstrings as Markdown, for the generated pages of the manual.

Docstrings are written in Markdown. They are read from the source, so that an attribute can have
one, and a signature appears as it was written.
"""

from __future__ import annotations

import ast
import inspect
import re
import sys
import textwrap
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path

import pytest


def assert_current(page: Path, text: str, config: pytest.Config) -> None:
    """Check that `page` holds `text`, after writing it if `--update-golden` is given."""
    if config.getoption("--update-golden"):
        page.write_text(text, encoding="utf-8")
    assert page.read_text(encoding="utf-8") == text, "run with --update-golden, and read the diff"


def module_docstring(path: Path) -> str:
    return ast.get_docstring(ast.parse(path.read_text(encoding="utf-8"))) or ""


def definition(subject) -> ast.ClassDef | ast.FunctionDef:
    """Return the syntax of a class or function; of an overloaded one, its implementation."""
    subject = inspect.unwrap(subject)
    node = ast.parse(inspect.getsource(sys.modules[subject.__module__]))
    for name in subject.__qualname__.split("."):
        node = [child for child in node.body if getattr(child, "name", None) == name][-1]
    return node


def signature(function: ast.FunctionDef) -> str:
    """Return a function's name and parameters with their defaults, without `self` or types."""
    parameters = ast.parse(f"def _({ast.unparse(function.args)}): ...").body[0].args
    for node in ast.walk(parameters):
        if isinstance(node, ast.arg):
            node.annotation = None
    text = ast.unparse(parameters).removeprefix("self").removeprefix("cls").removeprefix(", ")
    is_property = any("property" in ast.unparse(each) for each in function.decorator_list)
    return function.name if is_property else f"{function.name}({text})"


def members(cls: type) -> Iterator[tuple[str, str]]:
    """Yield the signature and docstring of each public attribute and method that has one."""
    for node, following in pairwise([*definition(cls).body, None]):
        match node, following:
            case ast.FunctionDef(), _:
                name, text = signature(node), ast.get_docstring(node)
            case (
                ast.AnnAssign(target=target) | ast.Assign(targets=[target]),
                ast.Expr(value=ast.Constant(value=str(text))),
            ):
                name, text = ast.unparse(target), inspect.cleandoc(text)
            case _:
                continue
        if text and not name.startswith("_"):
            yield name, text


def _separate_raises(text: str) -> str:
    """Return a docstring with its "Raises:" as a paragraph of its own."""
    return re.sub(r"\s+Raises:", "\n\n**Raises**", text)


def _format_signature(text: str) -> str:
    """Return a signature as inline code, or as a wrapped block if it is long."""
    lines = textwrap.wrap(text, 88, subsequent_indent="    ")
    return f"`{text}`" if len(lines) == 1 else "\n".join(["```text", *lines, "```"])


def bullet(name: str, text: str) -> str:
    """Return a list item, with later paragraphs indented so that they stay inside it."""
    text = _separate_raises(text)
    # Without a blank line, MkDocs takes the next item for a part of an indented paragraph.
    end = "\n\n" if "\n\n" in text else "\n"
    return f"- `{name}`: " + text.replace("\n", "\n    ").replace("\n    \n", "\n\n") + end


def section(subject, level: int = 2) -> str:
    """Return a heading and the docstring, with a function's signature or a class's members."""
    node = definition(subject)
    parts = [f"{'#' * level} `{node.name}`\n"]
    if isinstance(node, ast.FunctionDef):
        parts.append(f"{_format_signature(signature(node))}\n")
    parts.append(f"{_separate_raises(ast.get_docstring(node) or '')}\n")
    if isinstance(node, ast.ClassDef):
        parts.append("".join(bullet(*member) for member in members(subject)).rstrip() + "\n")
    return "\n".join(part for part in parts if part.strip())
