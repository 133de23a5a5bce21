"""Restate the compiler's diagnostics in terms of the source that the user wrote.

A *limit* is a `NotCompilable` diagnostic: it says why a spec is outside the compiled subset. The
compiler finds many limits after it has renamed, inlined and desugared the code, so their fields may
name things that the user has never seen. `compiler/tiers.py` passes them through this module before
they are shown:

    x_2          ->  x                        a renamed local
    reset1.x     ->  x                        a local of a method that a constructor calls
    list[?]      ->  list                     the type of an empty collection
    a temporary  ->  "an intermediate value"  by listing it in `generated_names`

A name counts as generated if none of the user's files contains it. So a variable that the user has
really called `x_2` is left alone. Only the wording is at stake here: the spec has already failed to
compile. Fields are recognised by their names, so a diagnostic with a new field for code or for a
type needs an entry in `_CODE_FIELDS` or `_TYPE_FIELDS`.

Tests: `tests/errors/test_notes.py`, `tests/errors/test_helps.py`, and `tests/golden/errors/`.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from keyword import kwlist
from typing import Any, Final

from modelcheck.ir.processes import BUNDLED_COMPONENTS
from modelcheck.loader.errors import checks, expressions, typing
from modelcheck.source.diagnostic import Diagnostic, NotCompilable
from modelcheck.source.span import SourceFile, Span, text_at

_CODE_FIELDS: Final = ("name", "other", "changed", "sort", "what", "operation")
"""The fields of diagnostics that hold code, or a phrase that may end with quoted code."""
_TYPE_FIELDS: Final = ("type", "expected", "found", "left", "right", "before", "after")
"""The fields of diagnostics that hold the text of a type."""
_UNKNOWN_ITEMS: Final = re.compile(r"\[(?:\?|nothing)(?:, (?:\?|nothing|\.\.\.))?\]")
"""The type arguments of an empty collection, such as `[?]` or `[nothing, ...]`."""
_F_STRING_TEXT: Final = re.compile(r"\bf(?=')|(?<=\})\w+")
"""What only looks like a variable in an f-string: the `f` and the `th` in `f'{n}th'`."""
_VARIABLE: Final = re.compile(r"""(?<![\w.'"])(?!\d)\w+""")
"""An identifier that is neither an attribute nor the start of a string."""
_RENAMED: Final = re.compile(r"\b(?:[^\W\d]\w*\d\.(?P<inlined>\w+)|(?P<split>\w+?)(?:_\d+)+)\b")
"""Matches `reset1.x` with `x` as the group `inlined`, and `x_2` with `x` as the group `split`."""


def as_written(limit: Diagnostic, sources: Mapping[str, SourceFile]) -> Diagnostic:
    """Return a limit of the compiler in the terms of `sources`, which are keyed by path.

    A limit shows its help only if it is a certain mistake, or if it has no `generated_names` and
    `keeps_meaning`. Set that flag only where following the help cannot change a verdict.
    """
    if not isinstance(limit, NotCompilable):
        return limit
    if isinstance(limit, typing.UnknownAttribute) and limit.type == typing.UNKNOWN_TYPE:
        # The empty string is the `suggestion` of a similar field, which needs a known type.
        return typing.UntypedOwner(limit.type, limit.name, "", span=limit.span, keeps_meaning=True)
    if source := sources.get(limit.span.path):
        limit = _for_construct(limit, source)
    written = set(kwlist).union(*map(_identifiers, sources.values()))
    texts: dict[str, Any] = {
        key: _undo_renaming(text, written) for key, text in vars(limit).items() if type(text) is str
    }
    for key in texts.keys() & _TYPE_FIELDS:
        texts[key] = _UNKNOWN_ITEMS.sub("", texts[key]).replace(typing.UNKNOWN_TYPE, "unknown")
    if isinstance(limit, checks.UnorderedLoop):
        texts |= _written_loop(limit, sources)
    quoted = _quoted_code(limit.message_template, texts)
    generated = tuple(code for code in quoted if not _variables(code) <= written)
    return replace(limit, **texts, generated_names=generated)


def _undo_renaming(text: str, written: set[str]) -> str:
    """Return `text` with the original of each renamed local; `written` has the user's names."""

    def original(match: re.Match[str]) -> str:
        name = match["inlined"] or match["split"]
        is_generated = match[0].partition(".")[0] not in written
        return name if is_generated and name in written else match[0]

    return _RENAMED.sub(original, text)


def _quoted_code(template: str, texts: Mapping[str, str]) -> Iterator[str]:
    """Yield the code that a message with the fields `texts` shows in backticks."""
    for key in _CODE_FIELDS:
        text = texts.get(key, "")
        if f"`{{{key}}}`" in template:
            yield text
        else:  # The field is a phrase, which may end with code.
            yield from re.findall("`([^`]+)`$", text)


def _variables(code: str) -> set[str]:
    return set(_VARIABLE.findall(_F_STRING_TEXT.sub("", code)))


def without_unwritten_none(
    limits: Sequence[Diagnostic], sources: Mapping[str, SourceFile]
) -> Sequence[Diagnostic]:
    """Drop the mismatches with an inferred `None` if another statement has failed to compile.

    A variable or result keeps the type `None` if the statement that gives it a value is skipped.
    Lowering skips a statement that fails, so such a mismatch is likely to be a mere consequence.
    One at a literal `None` is kept, since the user wrote that.
    """

    def is_unwritten_none(limit: Diagnostic) -> bool:
        if not isinstance(limit, typing.TypeMismatch) or limit.found != "None":
            return False
        source = sources.get(limit.span.path)
        return source is None or limit.span not in map(source.span, source.find(ast.Constant))

    causes = [limit for limit in limits if not is_unwritten_none(limit)]
    # The static checks run after lowering, and skip no statement.
    has_failed_statement = any(type(cause).__module__ != checks.__name__ for cause in causes)
    return causes if has_failed_statement else limits


def _written_loop(limit: checks.UnorderedLoop, sources: Mapping[str, SourceFile]) -> dict[str, str]:
    """Return the fields that describe the `for` statement behind a limit, if there is one.

    `sort` is the iterable as written. `where` locates the loop if the limit lies outside it.
    """
    for source in sources.values():
        for loop in source.find(ast.For):
            span, iterable = source.span(loop), source.span(loop.iter)
            # `collection.span` may lie in a helper that the loop calls, so the start of the loop
            # identifies it too.
            if iterable != limit.collection.span and _start(span) != _start(limit.collection.loop):
                continue
            fields = {"sort": " ".join(text_at(source, iterable).split())}
            if span.path != limit.span.path:
                fields["where"] = f" ({span.path}:{span.line})"
            elif not span.line <= limit.span.line <= span.end_line:
                fields["where"] = f" (line {span.line})"
            return fields
    return {}


def _start(span: Span) -> tuple[str, int, int]:
    return span.path, span.line, span.column


def _for_construct(limit: NotCompilable, source: SourceFile) -> NotCompilable:
    """Return a more specific limit if the source shows a construct that the IR does not."""
    # The loop was generated for a call such as `reduce(function, items)`.
    if isinstance(limit, checks.SymmetricLoopRead) and limit.sort == checks.FOLDED_ITEMS:
        for call in source.find(ast.Call):
            if source.span(call) == limit.collection.span and len(call.args) > 1:
                fold = checks.UnorderedFold(**vars(limit))
                return replace(fold, name=ast.unparse(call.func), sort=ast.unparse(call.args[1]))
    # The file uses dicts as records, for which the help differs.
    if isinstance(limit, typing.NeedsAnnotation) and any(map(_is_record, source.find(ast.Dict))):
        return typing.NeedsRecordAnnotation(**vars(limit))
    # The other cases depend on the syntax at the limit's own span.
    nodes = source.find(ast.Call, ast.Subscript, ast.With)
    match limit, next((node for node in nodes if source.span(node) == limit.span), None):
        case typing.NotNarrowed(is_mixed=True), ast.Subscript(slice=ast.Constant(str())):
            # As in `message["term"]`, where the dict's values have several types.
            return typing.MixedDictValue(**vars(limit))
        case expressions.ExpressionWithoutEffect(), ast.Call() | ast.Subscript():
            return expressions.DiscardedResult(span=limit.span, keeps_meaning=True)
        case expressions.TryStatement() as statement, ast.With(items):
            # The `try` was generated for a `with`.
            managers = ", ".join(map(ast.unparse, items))
            return replace(statement, what=f"`with {managers}` around this code")
        case _:
            return limit


def _is_record(literal: ast.Dict) -> bool:
    """Return whether a dict literal has a string key, like `{"term": 1}`."""
    return any(isinstance(key, ast.Constant) and isinstance(key.value, str) for key in literal.keys)


@lru_cache(maxsize=256)  # Each limit asks for every file.
def _identifiers(source: SourceFile) -> set[str]:
    """Return the names in a file; none for a bundled component, which the user did not write."""
    if source.path.startswith(BUNDLED_COMPONENTS):
        return set()
    nodes = (node for node in source.nodes if not isinstance(node, ast.Constant))
    return {part for node in nodes for _, part in ast.iter_fields(node) if isinstance(part, str)}
