"""Format TLA+ definitions and comments, and sort definitions by dependency."""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from modelcheck.export.tla.syntax.identifiers import comment_text
from modelcheck.export.tla.syntax.pretty_printer import filled, group, render_lines, symbols_in
from modelcheck.export.tla.syntax.terms import Term, applied
from modelcheck.source.span import NO_SPAN, Span

if TYPE_CHECKING:
    from modelcheck.export.tla.scope import Scope
    from modelcheck.ir.module import NormalModule, Typed
    from modelcheck.ir.stmt import Function, Parameter

COLUMNS: Final = 79


@dataclass(frozen=True, slots=True)
class Definition:
    """A named part of a module."""

    name: str
    text: str
    symbols: frozenset[str] = frozenset()
    """What it refers to."""
    span: Span = NO_SPAN
    """Where the source has it: the order of definitions, as far as they need no others."""


@dataclass(frozen=True, slots=True)
class ExportContext:
    """What a module is made from."""

    module: Typed
    normal: NormalModule
    scope: Scope
    """The place of a definition without parameters."""
    helpers: Callable[[], Iterable[tuple[str, Function]]]
    texts: Mapping[str, str] = field(default_factory=dict[str, str])
    """What the source says of constants and fields, by their names."""
    false: frozenset[str] = frozenset()
    """The assumptions that are false under these parameters, and not made."""

    def name(self, of: str) -> str:
        """Give what a name of the spec is in TLA+."""
        return self.scope.world.names[of]

    def within(self, parameters: Iterable[Parameter]) -> Scope:
        """Give the place of a definition with these parameters."""
        return self.scope.with_parameters(parameters)

    def arguments(self, parameters: Sequence[Parameter]) -> list[Term]:
        """Return the names that `within` gives to these parameters."""
        return [self.within(parameters).names[each.name] for each in parameters]


def define(
    name: str, body: Term, doc: str = "", span: Span = NO_SPAN, parameters: Sequence[Term] = ()
) -> Definition:
    """Return the definition of an operator, below its documentation."""
    head = applied(name, *parameters).shown
    lines = render_lines(group(f"{head} ==", body.text, by=4), COLUMNS)
    return Definition(name, "\n".join([*comment(doc), *lines]), symbols_in(body.text), span)


def comment(doc: str) -> list[str]:
    r"""Give the lines of a docstring as `\*` comments."""
    return [f"\\* {line}".rstrip() for line in _wrapped(doc, COLUMNS - 3)]


def boxed_comment(text: str) -> list[str]:
    """Give a comment in a box, as modules of TLA+ begin."""
    border = f"({'*' * (COLUMNS - 2)})"
    lines = _wrapped(text, COLUMNS - 6)
    return [border, *(f"(* {line:<{COLUMNS - 6}} *)" for line in lines), border]


def _wrapped(text: str, width: int) -> list[str]:
    """Give the lines of a text within a width; lines that are further in stay lines."""
    found: list[str] = []
    paragraph: list[str] = []
    for line in [*textwrap.dedent(comment_text(text)).strip().splitlines(), ""]:
        if line and not line.startswith((" ", "-", "*")):
            paragraph.append(line)
            continue
        found += textwrap.wrap(" ".join(paragraph), width)
        paragraph = []
        found.append(line)
    return found[:-1]


def declaration_lines(word: str, rows: Sequence[tuple[str, str]]) -> list[str]:
    """Give a declaration of names, each with what is said of it."""
    if not rows:
        return []
    if not any(doc for _, doc in rows):
        names = [*(f"{name}," for name, _ in rows[:-1]), rows[-1][0]]
        return [
            f"{word} {line}" if not n else f"{' ' * len(word)} {line}"
            for n, line in enumerate(render_lines(filled(names), COLUMNS - len(word) - 1))
        ]
    wide = max(len(name) for name, _ in rows) + 1
    lines = [word]
    for number, (name, doc) in enumerate(rows):
        text = f"    {name + (',' if number + 1 < len(rows) else ''):<{wide}}"
        first = comment_text(doc).strip().splitlines()[:1]
        said = textwrap.wrap(first[0], COLUMNS - len(text) - 5) if first else []
        lines.append(f"{text}  \\* {said[0]}" if said else text.rstrip())
        lines += [f"{' ' * len(text)}  \\* {each}" for each in said[1:]]
    return lines


def sort_by_dependency(definitions: Iterable[Definition], path: str) -> list[Definition]:
    """Give definitions in the order of the source, each after those that it needs.

    Those of the file `path` come first.
    """
    by_name = {each.name: each for each in definitions}
    done: dict[str, Definition] = {}

    def put(each: Definition) -> None:
        if each.name in done:
            return
        for other in sorted(each.symbols & by_name.keys() - {each.name}):
            put(by_name[other])
        done[each.name] = each

    for each in sorted(by_name.values(), key=lambda one: (one.span.path != path, one.span.line)):
        put(each)
    return list(done.values())


def dependency_closure(names: Iterable[str], definitions: Iterable[Definition]) -> set[str]:
    """Give those of the definitions that these names need, themselves included."""
    by_name = {each.name: each.symbols for each in definitions}
    pending, found = set(names) & by_name.keys(), set[str]()
    while pending:
        name = pending.pop()
        found.add(name)
        pending |= (by_name[name] & by_name.keys()) - found
    return found
