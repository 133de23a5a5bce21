"""Decode, parse and compile Python source, reporting failures as diagnostics."""

from __future__ import annotations

import ast
import io
import tokenize
import warnings
from collections.abc import Generator
from contextlib import contextmanager, suppress
from functools import lru_cache
from pathlib import Path
from types import CodeType

from modelcheck.loader.errors.loading import InvalidSyntax, UnreadableFile
from modelcheck.loader.syntax.exception_handlers import protect_guards
from modelcheck.loader.syntax.inner_imports import scope_inner_imports
from modelcheck.loader.syntax.traversal import CACHED_MODULES
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.quoting import did_you_mean, shell_quote
from modelcheck.source.span import SourceFile, Span, char_column, file_span, is_generated

_TOO_DEEP = "it is nested too deeply"
_NESTING_HINT = "write it in several statements, or replace a long `elif` chain with a dict lookup"


def read_source(path: Path, display_path: str) -> SourceFile:
    """Read a Python file as UTF-8, or in the encoding that it declares (PEP 263).

    Raises: `ConfigError` (MC101) if it cannot be read, `SpecError` (MC104) if it cannot be decoded.
    """
    data = _read_bytes(path, display_path)
    try:
        lines = io.BytesIO(data.replace(b"\0", b" "))  # `parse` reports null characters
        encoding, _ = tokenize.detect_encoding(lines.readline)
        return _shared_source(display_path, data.decode(encoding), str(path.absolute()))
    except (SyntaxError, LookupError, UnicodeError) as error:
        reason, span = _describe_decode_error(error, data), file_span(display_path)
        raise SpecError(InvalidSyntax(reason, "save the file as UTF-8 text", span=span)) from None


@lru_cache(maxsize=3 * CACHED_MODULES)
def _shared_source(path: str, text: str, location: str) -> SourceFile:
    """Return one object for each content of a file, so that its `nodes` are parsed only once."""
    return SourceFile(path, text, location)


def parse(source: SourceFile) -> ast.Module:
    """Parse `source`.

    Raises: `SpecError` (MC104) on a syntax error.
    """
    before, null, _ = source.text.partition("\0")
    if null:
        line, column = before.count("\n") + 1, len(before) - before.rfind("\n")
        span = Span(source.path, line, column, line, column + 1)
        raise SpecError(InvalidSyntax("it has a null character", span=span))
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", SyntaxWarning)
            warnings.simplefilter("ignore", DeprecationWarning)
            return ast.parse(source.text)
    except SyntaxError as error:
        raise SpecError(syntax_diagnostic(error, source)) from None
    except (RecursionError, MemoryError):
        raise SpecError(_nesting_diagnostic(source)) from None


def as_written(tree: ast.Module, source: SourceFile) -> ast.Module:
    """Return `tree` without the expansion of its processes, which inlines or drops calls."""
    return parse(source) if any(map(is_generated, tree.body)) else tree


def compile_tree(tree: ast.Module, filename: str, source: SourceFile) -> CodeType:
    """Compile `tree`, which was parsed from `source` and is modified; debuggers show `filename`.

    Raises: `SpecError` (MC104) for errors that only the compiler detects, such as `return` in a
    class body.
    """
    try:
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", SyntaxWarning)
            code = compile(
                scope_inner_imports(protect_guards(tree)),
                filename,
                "exec",
                dont_inherit=True,
                optimize=0,
            )
    except SyntaxError as error:
        raise SpecError(syntax_diagnostic(error, source, in_bytes=True)) from None
    except (RecursionError, MemoryError):
        raise SpecError(_nesting_diagnostic(source)) from None
    if not any(map(is_generated, tree.body)):
        return code
    renamed = (vars(node) for node in ast.walk(tree) if hasattr(node, "written_name"))
    names = {(node["name"], node["lineno"]): node["written_name"] for node in renamed}
    return _with_written_names(code, names) if names else code


def _with_written_names(code: CodeType, names: dict[tuple[str, int], str]) -> CodeType:
    """Undo the renaming of a process's nested functions, since a `TypeError` quotes their names."""
    constants = tuple(
        _with_written_names(constant, names) if isinstance(constant, CodeType) else constant
        for constant in code.co_consts
    )
    name = names.get((code.co_name, code.co_firstlineno), code.co_qualname)
    return code.replace(co_consts=constants, co_qualname=name)


# NOTE(syntax-offsets): CPython's parser counts the columns of a `SyntaxError` in characters,
# its compiler in UTF-8 bytes; both from 1.  After a continued line (a backslash, a long string)
# the parser counts in the wrong line: it takes as many characters of `error.text`, which then
# has both lines, as there are bytes.  The end may be missing, 0, -1 or before the start.
def syntax_diagnostic(
    error: SyntaxError, source: SourceFile, *, in_bytes: bool = False
) -> InvalidSyntax:
    """Convert a `SyntaxError` to a diagnostic. Set `in_bytes` if the compiler raised it."""
    if error.lineno is None:
        return InvalidSyntax(error.msg, span=file_span(source.path))
    line = source.line(error.lineno)
    indent = len(line) - len(line.lstrip()) + 1
    start, end = error.offset or 0, error.end_offset or 0
    text = error.text or ""
    if in_bytes or "\n" in text.rstrip("\n"):
        start, end = (
            _offset_to_column(line, offset, "" if in_bytes else text) for offset in (start, end)
        )
    if start < 1 or isinstance(error, IndentationError):
        start, end = indent, 0
    if error.end_lineno != error.lineno or end <= start:
        end = start + 1
    span = Span(source.path, error.lineno, start, error.lineno, end)
    if error.msg.startswith("name capture"):
        hint = "name the value with its class, as `Phase.IDLE`: a bare name takes every value"
        return InvalidSyntax(error.msg, hint, span=span)
    return InvalidSyntax(error.msg, span=span)


def _offset_to_column(line: str, offset: int, text: str) -> int:
    """Convert a byte offset in `line` to a column; see NOTE(syntax-offsets) for `text`."""
    if offset < 1:
        return 0
    return char_column(line, len(text[: offset - 1].encode()) if text else offset - 1)


def _read_bytes(path: Path, display_path: str) -> bytes:
    try:
        if path.is_dir():
            next(path.iterdir(), None)  # raises if the folder is unreadable
            problem, hint = "is a folder", "name one of its files, `path.py`"
        elif path.suffix == ".tla" and path.exists():
            problem = "is not a Python file"
            hint = f"translate it to a spec with `mc import {shell_quote(display_path)}`"
        elif path.suffix != ".py" and path.exists():
            problem, hint = "is not a Python file", "name a file that ends in `.py`"
        elif path.exists() and not path.is_file():  # reading a pipe could block
            problem, hint = "is not a regular file", "pass a regular text file"
        else:
            return path.read_bytes()
    except FileNotFoundError:
        if path.is_symlink():
            problem = f"is a link to `{path.readlink()}`, which does not exist"
            hint = "fix the link, or delete it"
        else:
            problem, hint = "does not exist", _suggest_path(path)
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) and error.strerror else str(error)
        problem, hint = f"cannot be read: {reason.lower()}", "pass a readable file"
    raise ConfigError(UnreadableFile(display_path, problem, hint))


def _suggest_path(path: Path) -> str:
    try:
        names = sorted(file.name for file in path.parent.iterdir() if file.suffix == ".py")
    except OSError:
        return _suggest_copy(path) or f"there is no folder `{path.parent}` either"
    return (
        did_you_mean(path.name, names)
        or _suggest_copy(path)
        or "check the path; it is relative to the working directory"
    )


def _suggest_copy(path: Path) -> str | None:
    """Return a hint to create `path` if a protocol of the library has its file name."""
    from modelcheck.starter.library import library_protocols

    for name, spec in library_protocols().items():
        if spec.name == path.name:
            command = f"mc init {shell_quote(str(path.with_suffix('')))} --from {name}"
            return f"check the path, or copy the library's protocol with `{command}`"
    return None


def _describe_decode_error(error: Exception, data: bytes) -> str:
    match error:
        case UnicodeDecodeError(start=start, encoding=encoding):
            line = data.count(b"\n", 0, start) + 1
            return f"line {line} is not {encoding} text"
        case SyntaxError(msg=message):
            return message
        case _:
            return str(error)


@contextmanager
def reporting_deep_nesting(source: SourceFile) -> Generator[None]:
    """Raise `SpecError` (MC104) if a pass over `source` runs out of stack."""
    try:
        yield
    except RecursionError:
        raise SpecError(_nesting_diagnostic(source)) from None


def _nesting_diagnostic(source: SourceFile) -> InvalidSyntax:
    """Return MC104 at the most deeply nested line, if the parser can find it."""
    span = file_span(source.path)
    with suppress(SyntaxError, RecursionError, MemoryError), warnings.catch_warnings():
        warnings.simplefilter("ignore")
        for node in ast.walk(ast.parse(source.text)):  # breadth first
            if isinstance(node, ast.stmt | ast.expr):
                column = char_column(source.line(node.lineno), node.col_offset)
                span = Span(source.path, node.lineno, column, node.lineno, column + 1)
    return InvalidSyntax(_TOO_DEEP, _NESTING_HINT, span=span)
