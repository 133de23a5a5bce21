"""Extract deduplicated source snippets of functions, without docstrings."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.ir.opaque import NO_BODY
from modelcheck.report.explanations.method_source import body_line_numbers
from modelcheck.report.html.view_model import Snippet

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.ir.stmt import Function
    from modelcheck.source.span import SourceFile


class SnippetTable:
    """Interns the source snippets of functions."""

    def __init__(self, sources: Mapping[str, SourceFile]) -> None:
        self._sources = sources
        self._indexes: dict[tuple[str, int], int] = {}
        self._snippets: list[Snippet] = []

    @property
    def snippets(self) -> tuple[Snippet, ...]:
        """The snippets so far, by index."""
        return tuple(self._snippets)

    def intern(self, function: Function) -> int:
        """Return the index of the function's snippet, adding it if necessary.

        Requires: the function's file is in `sources`.
        """
        key = function.span.path, function.span.line
        if key not in self._indexes:
            self._indexes[key] = len(self._snippets)
            self._snippets.append(_extract_snippet(function, self._sources[function.span.path]))
        return self._indexes[key]


def _extract_snippet(function: Function, source: SourceFile) -> Snippet:
    """Return the function's signature and statements, dedented and without the docstring."""
    start = function.span.line
    if function.body is NO_BODY:
        body = body_line_numbers(function, {function.span.path: source})
        first, last = min(body, default=start), max(body, default=start)
    else:
        first = min((each.span.line for each in function.body if each.span.line), default=start)
        last = max((each.span.end_line for each in function.body), default=start)
    head = next((n for n in range(start, first) if source.line(n).endswith(":")), start)
    numbers = [*range(start, head + 1), *range(max(first, head + 1), last + 1)]
    lines = tuple((number, source.line(number)) for number in numbers)
    margin = min((len(text) - len(text.lstrip()) for _, text in lines if text.strip()), default=0)
    return Snippet(f"{source.path}:{start}", tuple((n, text[margin:]) for n, text in lines))
