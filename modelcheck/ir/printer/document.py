"""Wadler's pretty-printing combinators and layout algorithm.

See Wadler, "A prettier printer" (2003): a group is laid out flat if it fits, and otherwise all its
direct line breaks are taken.

Source: Wadler, 2003.
"""

from __future__ import annotations

from typing import TypeAlias

from modelcheck.source.frozen import frozen


@frozen(slots=True)
class Line:
    """An optional line break, rendered as `flat` if it is not taken."""

    flat: str = " "


@frozen(slots=True)
class Nest:
    """Indents the line breaks in `inner` by `by` more columns."""

    by: int
    inner: Doc


@frozen(slots=True)
class Group:
    """Laid out flat if it fits, else with all its direct line breaks taken."""

    inner: Doc


Doc: TypeAlias = str | Line | Nest | Group | tuple["Doc", ...]

LINE = Line()
SOFTLINE = Line("")


def join(parts: list[Doc], separator: Doc) -> Doc:
    """Return `parts` interleaved with `separator`."""
    docs: list[Doc] = []
    for index, part in enumerate(parts):
        docs += [separator, part] if index else [part]
    return tuple(docs)


def comma_separated(parts: list[Doc]) -> Doc:
    return join(parts, (",", LINE))


def bracket(left: str, inner: Doc, right: str) -> Doc:
    """Return `inner` in brackets, indented on its own lines if it does not fit."""
    return Group((left, Nest(4, (SOFTLINE, inner)), SOFTLINE, right))


def render(doc: Doc, width: int, column: int = 0) -> list[str]:
    """Lay out `doc` as lines of at most `width` columns, where possible.

    The first line starts at `column`; the others are indented relative to it.
    """
    lines = [""]
    used = column
    pending: list[tuple[int, bool, Doc]] = [(0, True, doc)]
    while pending:
        indent, broken, current = pending.pop()
        match current:
            case str():
                lines[-1] += current
                used += len(current)
            case Line(flat):
                if broken:
                    lines.append(" " * indent)
                    used = column + indent
                else:
                    lines[-1] += flat
                    used += len(flat)
            case Nest(by, inner):
                pending.append((indent + by, broken, inner))
            case Group(inner):
                # What follows up to the next break, such as closing brackets, must fit as well.
                fits = (
                    not broken or used + len(render_flat(inner)) + _trailing_width(pending) <= width
                )
                pending.append((indent, not fits, inner))
            case tuple():
                pending.extend((indent, broken, part) for part in reversed(current))
    return [line.rstrip() for line in lines]


def render_flat(doc: Doc) -> str:
    """Render `doc` on one line."""
    match doc:
        case str():
            return doc
        case Line(flat):
            return flat
        case Nest(_, inner) | Group(inner):
            return render_flat(inner)
        case tuple():
            return "".join(map(render_flat, doc))


def _trailing_width(pending: list[tuple[int, bool, Doc]]) -> int:
    width = 0
    for _, broken, doc in reversed(pending):
        part, ended = _width_until_break(doc, broken=broken)
        width += part
        if ended:
            break
    return width


def _width_until_break(doc: Doc, *, broken: bool) -> tuple[int, bool]:
    match doc:
        case str():
            return len(doc), False
        case Line(flat):
            return (0, True) if broken else (len(flat), False)
        case Nest(_, inner):
            return _width_until_break(inner, broken=broken)
        case Group(inner):
            return _width_until_break(inner, broken=True)
        case tuple():
            width = 0
            for part in doc:
                more, ended = _width_until_break(part, broken=broken)
                width += more
                if ended:
                    return width, True
            return width, False
