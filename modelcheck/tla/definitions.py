"""Format TLA+ definitions and comments, and sort definitions by dependency."""

from __future__ import annotations

import textwrap
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import field
from typing import TYPE_CHECKING, Final

from modelcheck.ir.graph_search import depth_first
from modelcheck.source.frozen import frozen
from modelcheck.source.span import NO_SPAN, Span
from modelcheck.tla import syntax

if TYPE_CHECKING:
    from modelcheck.ir.module import NormalModule, Typed
    from modelcheck.ir.stmt import Function, Parameter
    from modelcheck.tla.scope import TlaScope

COLUMNS: Final = 79


@frozen(slots=True)
class Definition:
    """A top-level definition of a module, as formatted text."""

    name: str
    text: str
    symbols: frozenset[str] = frozenset()
    """The symbols that it refers to."""
    span: Span = NO_SPAN
    """Its source location, which orders independent definitions."""


@frozen(slots=True)
class ExportContext:
    """The inputs shared by all generators of one module."""

    module: Typed
    normal: NormalModule
    scope: TlaScope
    """The top-level scope."""
    helpers: Callable[[], Iterable[tuple[str, Function]]]
    docs: Mapping[str, str] = field(default_factory=dict[str, str])
    """The docstrings of constants and fields, by name."""
    false_assumptions: frozenset[str] = frozenset()
    """Assumptions that are false under these parameters, and so get no `ASSUME`."""
    fair_ranges: Mapping[tuple[str, str], syntax.Term] = field(default_factory=dict)
    """By action and parameter, the set over which `Fairness` ranges in place of the type."""

    def name(self, spec_name: str) -> str:
        """Return the TLA+ identifier for a name of the spec."""
        return self.scope.values.names[spec_name]

    def scope_with(self, parameters: Iterable[Parameter]) -> TlaScope:
        """Return the scope of a definition with these parameters."""
        return self.scope.with_parameters(parameters)

    def parameter_terms(self, parameters: Sequence[Parameter]) -> list[syntax.Term]:
        """Return the TLA+ names that `scope_with` binds these parameters to."""
        return [self.scope_with(parameters).names[parameter.name] for parameter in parameters]


def define_operator(
    name: str,
    body: syntax.Term,
    doc: str = "",
    span: Span = NO_SPAN,
    parameters: Sequence[syntax.Term] = (),
) -> Definition:
    """Return the definition of an operator, below its documentation."""
    head = syntax.apply_operator(name, *parameters).flat_text
    lines = syntax.render_lines(syntax.group(f"{head} ==", body.text, indent=4), COLUMNS)
    return Definition(
        name, "\n".join([*comment_lines(doc), *lines]), syntax.symbols_in(body.text), span
    )


def comment_lines(doc: str) -> list[str]:
    r"""Format a docstring as `\*` comment lines."""
    return [f"\\* {line}".rstrip() for line in _wrap_paragraphs(doc, COLUMNS - 3)]


def boxed_comment(text: str) -> list[str]:
    """Format text as the boxed comment that conventionally heads a TLA+ module."""
    border = f"({'*' * (COLUMNS - 2)})"
    lines = _wrap_paragraphs(text, COLUMNS - 6)
    return [border, *(f"(* {line:<{COLUMNS - 6}} *)" for line in lines), border]


def _wrap_paragraphs(text: str, width: int) -> list[str]:
    """Wrap paragraphs to `width`, leaving indented and bulleted lines as they are."""
    lines: list[str] = []
    paragraph: list[str] = []
    for line in [*textwrap.dedent(syntax.escape_comment(text)).strip().splitlines(), ""]:
        if line and not line.startswith((" ", "-", "*")):
            paragraph.append(line)
            continue
        lines += textwrap.wrap(" ".join(paragraph), width)
        paragraph = []
        lines.append(line)
    return lines[:-1]


def declaration_lines(keyword: str, entries: Sequence[tuple[str, str]]) -> list[str]:
    """Format a `CONSTANTS` or `VARIABLES` declaration from (name, comment) pairs."""
    if not entries:
        return []
    if not any(doc for _, doc in entries):
        names = syntax.fill_names([name for name, _ in entries])
        first, *others = syntax.render_lines(names, COLUMNS - len(keyword) - 1)
        return [f"{keyword} {first}", *(f"{' ' * len(keyword)} {line}" for line in others)]
    name_width = max(len(name) for name, _ in entries) + 1
    lines = [keyword]
    for index, (name, doc) in enumerate(entries):
        text = f"    {name + (',' if index + 1 < len(entries) else ''):<{name_width}}"
        first = syntax.escape_comment(doc).strip().splitlines()[:1]
        wrapped = textwrap.wrap(first[0], COLUMNS - len(text) - 5) if first else []
        lines.append(f"{text}  \\* {wrapped[0]}" if wrapped else text.rstrip())
        lines += [f"{' ' * len(text)}  \\* {line}" for line in wrapped[1:]]
    return lines


def sort_by_dependency(definitions: Iterable[Definition], path: str) -> list[Definition]:
    """Sort definitions topologically, and otherwise in source order with the file `path` first."""
    by_name = {definition.name: definition for definition in definitions}
    done: dict[str, Definition] = {}

    def visit(definition: Definition) -> None:
        if definition.name in done:
            return
        for other in sorted(definition.symbols & by_name.keys() - {definition.name}):
            visit(by_name[other])
        done[definition.name] = definition

    for root in sorted(by_name.values(), key=lambda one: (one.span.path != path, one.span.line)):
        visit(root)
    return list(done.values())


def dependency_closure(names: Iterable[str], definitions: Iterable[Definition]) -> set[str]:
    """Return the names of the definitions reachable from `names`, inclusive."""
    symbols = {definition.name: definition.symbols for definition in definitions}
    return set(depth_first(names, lambda name: symbols.get(name, ()))) & symbols.keys()
