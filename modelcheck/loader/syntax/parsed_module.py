"""Validate a module before it is executed, and cache its AST, parameters and compiled code."""

from __future__ import annotations

import ast
import linecache
import re
import warnings
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from functools import lru_cache, wraps
from types import CodeType
from typing import Concatenate, Final, NamedTuple, ParamSpec, TypeVar

from modelcheck.ir.claims import ROLES
from modelcheck.loader.errors.loading import InvalidDecoratorArguments, NoSpec, SortWithoutSize
from modelcheck.loader.syntax import language_imports
from modelcheck.loader.syntax.base_classes import imported_names
from modelcheck.loader.syntax.parameters import Declarations, find_parameters, may_be_user_module
from modelcheck.loader.syntax.parser import compile_tree, parse, reporting_deep_nesting
from modelcheck.loader.syntax.traversal import (
    CACHED_MODULES,
    all_names,
    module_classes,
    of_type,
    scope_statements,
    walk,
)
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import SourceFile, file_span

_P = ParamSpec("_P")
_R = TypeVar("_R")

# These patterns only spare a file from being parsed again: its syntax must confirm a match.
_DEFINES_PROCESS: Final = re.compile(r"""@[\w.]*process\b|->[ "'\w.]*Steps\b""")
_IMPORTS: Final = re.compile(r"(?m)(?:^|[;:])\s*(?:from\s+([\w.]+)\s+import|import\s+([\w., ]+))")

_HANDLE_METHODS: Final = frozenset({"at", "local", "restart", "stop", "throw"})

_SORTS: Final = ("Symmetric", "Ordered")
_ALLOWED_KEYWORDS: Final[Mapping[str, tuple[str, ...]]] = {
    "action": ("fair", "by", "fault", "hears", "timeout"),
    "invariant": ("lemma",),
    "constraint": ("within",),
    "variant": ("breaks", "parameters", "of"),
}
_LITERAL_KEYWORDS: Final = {
    ("invariant", "lemma"): bool,
    ("action", "fault"): bool,
    ("action", "hears"): str,
    ("action", "timeout"): bool,
    ("constraint", "within"): bool,
}
"""The keyword arguments that must be literals, with their types."""
_MISSING_ARGUMENTS: Final = {
    "aliases": "names no claim",
    "refines": "does not say which spec is refined",
    "fair": "is missing the kind of fairness",
    "variant": "is missing `breaks`",
}
_EXAMPLES: Final[Mapping[str, str]] = {
    "action": (
        'write `@action`, `@action(fair="weak")`, `@action(by="p")`, `@action(fault=True)` '
        'or `@action(hears="a traitor")`'
    ),
    "aliases": 'write `@aliases(agreement="history.consistency")`',
    "invariant": "write `@invariant`, or `@invariant(lemma=True)` for a lemma of proofs",
    "constraint": "write `@constraint`, or `@constraint(within=True)` to accept it as a bound",
    "fair": 'write `@fair("weak")` or `@fair("strong")`',
    "refines": "write `@refines(Counters)`, with the name of a spec that this one refines",
    "variant": (
        'write `@variant(breaks="claim")` for a bug, naming the claim that it violates, '
        "or `@variant(breaks=())` for a fix"
    ),
}


class ParsedModule(NamedTuple):
    """A parsed spec file. `refined` lists the modules of the specs that it refines."""

    tree: ast.Module
    declarations: Declarations
    refined: tuple[str, ...]


def cached_by_source(
    function: Callable[Concatenate[SourceFile, _P], _R],
) -> Callable[Concatenate[SourceFile, _P], _R]:
    """Cache a function of a file, unless its expansion reads other files, which may be edited."""
    cached: Callable[..., _R] = lru_cache(maxsize=3 * CACHED_MODULES)(function)  # three rewrites

    @wraps(function)
    def call(source: SourceFile, /, *arguments: _P.args, **keywords: _P.kwargs) -> _R:
        chosen = function if _depends_on_other_files(source) else cached
        return chosen(source, *arguments, **keywords)

    return call


@cached_by_source
def parse_module(source: SourceFile) -> ParsedModule:
    """Parse and validate a spec file.

    Raises: `SpecError` if it is invalid (MC104, MC105, MC108, MC281, MC282).
    """
    tree = cached_ast(source)
    if not tree.body:
        span = file_span(source.path)
        raise SpecError(NoSpec(source.path, "is empty", span=span))
    with reporting_deep_nesting(source):
        if diagnostics := language_imports.check_api_names(tree, source) + _check_declarations(
            tree, source
        ):
            raise SpecError(*diagnostics)
        declarations = find_parameters(tree, source)
    refined = dict.fromkeys(_abstract_spec_modules(tree, declarations))
    return ParsedModule(tree, declarations, tuple(refined))


@cached_by_source
def cached_ast(source: SourceFile) -> ast.Module:
    """Return the shared tree of `source` with its processes expanded, which must not be modified.

    Raises: as `parse` and `expand_processes` do.
    """
    return with_processes_expanded(parse(source), source)


def parse_expanded(source: SourceFile, shared: ast.Module | None = None) -> ast.Module:
    """Return a tree like `cached_ast` that may be modified; `shared` is its result, if known."""
    if not _may_define_process(source):
        return with_processes_expanded(parse(source), source)
    from modelcheck.loader.syntax.processes.templates import clone

    return clone(shared or cached_ast(source))  # much quicker than a second expansion


def running_tree(path: str) -> ast.Module:
    """Return the expanded tree of the file of running code; it is empty if that is unreadable."""
    return _tree_or_empty(SourceFile(path, "".join(linecache.getlines(path)), path))


@lru_cache(maxsize=CACHED_MODULES)
def _tree_or_empty(source: SourceFile) -> ast.Module:
    with suppress(SpecError), warnings.catch_warnings(action="ignore"):
        return with_processes_expanded(parse(source), source)
    return ast.Module([], [])


def with_processes_expanded(tree: ast.Module, source: SourceFile) -> ast.Module:
    """Expand the processes of `tree` in place; the pass is imported only if it may find any."""
    if not (_may_define_process(source) or _depends_on_other_files(source)):
        return tree
    from modelcheck.loader.syntax.processes.expansion import expand_processes

    with reporting_deep_nesting(source):
        return expand_processes(tree, source)


def _depends_on_other_files(source: SourceFile) -> bool:
    return reads_user_modules(source) and not is_plain_python(source)


def is_plain_python(source: SourceFile) -> bool:
    """Return whether a module, like a library's, names no part of the checker and has no process.

    Expanding it then changes nothing.  The result is not cached, since a base class in another file
    may gain a process.
    """
    if source.mentions("modelcheck") or _may_define_process(source):
        return False
    if not reads_user_modules(source):
        return True
    from modelcheck.loader.syntax.processes.program import has_processes

    with reporting_deep_nesting(source):
        return not has_processes(source)


@lru_cache(maxsize=3 * CACHED_MODULES)
def _may_define_process(source: SourceFile) -> bool:
    """Return whether a module has something like `@process` or `-> Steps`."""
    if not _DEFINES_PROCESS.search(source.text):
        return False
    for node in source.nodes:
        header = [f"@{ast.unparse(call)}" for call in getattr(node, "decorator_list", ())]
        if returns := getattr(node, "returns", None):
            header.append(f"-> {ast.unparse(returns)}")
        if any(map(_DEFINES_PROCESS.match, header)):
            return True
    return False


@lru_cache(maxsize=3 * CACHED_MODULES)
def reads_user_modules(source: SourceFile) -> bool:
    """Return whether a module may inline imported code into a process, or inherit one."""
    modules = (
        x for match in _IMPORTS.finditer(source.text) for x in str(match[1] or match[2]).split(",")
    )
    if not any(may_be_user_module(name.strip().partition(" ")[0], source) for name in modules):
        return False  # without parsing
    with warnings.catch_warnings(action="ignore"):
        tree = parse(source)
    nodes = walk(tree)
    if not any(may_be_user_module(ref.label, source) for _, ref in imported_names(nodes)):
        return False
    methods = (getattr(node.func, "attr", None) for node in of_type(nodes, ast.Call))
    if _may_define_process(source) or not _HANDLE_METHODS.isdisjoint(methods):
        return True
    imports = imported_names(scope_statements(tree.body))
    known = {name for name, ref in imports if not may_be_user_module(ref.label, source)}
    known.update(cls.name for cls in module_classes(tree))
    bases = (getattr(x, "value", x) for cls in module_classes(tree) for x in cls.bases)
    return not known.issuperset(all_names(*bases))


@lru_cache(maxsize=CACHED_MODULES)
def declaration_errors(source: SourceFile) -> tuple[Diagnostic, ...]:
    """Return the cached result of `_check_declarations` for a module that a spec imports."""
    return tuple(_check_declarations(cached_ast(source), source))


@cached_by_source
def cached_code(
    source: SourceFile, filename: str, rewrite: Callable[[ast.Module], ast.Module], *, expands: bool
) -> CodeType:
    """Compile `source` after a rewrite, and perhaps an expansion; debuggers will show `filename`.

    Raises: as `compile_tree` does.
    """
    tree = parse_expanded(source) if expands else parse(source)
    return compile_tree(rewrite(tree), filename, source)


def _abstract_spec_modules(tree: ast.Module, declarations: Declarations) -> Iterator[str]:
    """Yield the modules from which `tree` imports the targets of `@refines`."""
    api = language_imports.find_api_imports(tree)
    methods = (x for cls in module_classes(tree) for x in of_type(cls.body, ast.FunctionDef))
    for decorator in (decorator for method in methods for decorator in method.decorator_list):
        match decorator:
            case ast.Call(function, [ast.Name(name)]) if name in declarations.imported:
                if api.resolve(function) == "refines":
                    yield declarations.imported[name]
            case _:
                pass


def _check_declarations(tree: ast.Module, source: SourceFile) -> list[Diagnostic]:
    """Report sorts without a size (MC281) and invalid decorator arguments (MC282).

    This runs before the file is executed, which would raise or create an empty sort.
    """
    api = language_imports.find_api_imports(tree)
    diagnostics: list[Diagnostic] = []
    for node in walk(tree):
        if isinstance(node, ast.ClassDef):
            diagnostics += _check_sort_size(node, api, source)
            callees = map(language_imports.decorator_callee, node.decorator_list)
            for extra in [callee for callee in callees if api.resolve(callee) == "variant"][1:]:
                problem, hint = "`@variant` is repeated", "write one class for each variant"
                diagnostics.append(
                    InvalidDecoratorArguments(problem, hint, span=source.span(extra))
                )
        if isinstance(node, ast.ClassDef | ast.FunctionDef):
            for decorator in node.decorator_list:
                name = api.resolve(language_imports.decorator_callee(decorator))
                if name is not None and (problem := _argument_problem(decorator, name)):
                    problem, hint = f"`@{name}` {problem}", _EXAMPLES.get(name, f"write `@{name}`")
                    span = source.span(decorator)
                    diagnostics.append(InvalidDecoratorArguments(problem, hint, span=span))
    return diagnostics


def _check_sort_size(
    node: ast.ClassDef, api: language_imports.ApiImports, source: SourceFile
) -> Iterator[Diagnostic]:
    kinds = [api_name for base in node.bases if (api_name := api.resolve(base)) in _SORTS]
    if kinds and not any(keyword.arg in {None, "size"} for keyword in node.keywords):
        yield SortWithoutSize(node.name, str(kinds[0]), span=source.name_span(node))


def _argument_problem(decorator: ast.expr, name: str) -> str | None:
    """Return what is wrong with the arguments of the language's decorator `name`, if anything."""
    if not isinstance(decorator, ast.Call):
        return _MISSING_ARGUMENTS.get(name)
    args, keywords = decorator.args, decorator.keywords
    if name == "refines":
        match args, keywords:
            case [ast.Name()], [] | [ast.keyword("fair", ast.Constant(bool()))]:
                return None
            case _:
                return "takes the name of one spec"
    if name == "fair":
        if keywords or len(args) > 1:
            return "takes only the kind of fairness"
        return None if args else _MISSING_ARGUMENTS[name]
    if name == "aliases":
        are_names = all(x.arg and isinstance(getattr(x.value, "value", 0), str) for x in keywords)
        return None if are_names and not args else "takes only keywords with string literals"
    if name not in _ALLOWED_KEYWORDS:
        return "takes no arguments" if name in ROLES else None
    if invalid := [*args, *(x for x in keywords if not _accepts_keyword(x, name))]:
        return f"does not take `{ast.unparse(invalid[0])}`"
    has_breaks = any(keyword.arg in {None, "breaks"} for keyword in keywords)
    return None if has_breaks else _MISSING_ARGUMENTS.get(name)


def _accepts_keyword(keyword: ast.keyword, api_name: str) -> bool:
    """Return whether the decorator accepts `keyword`, as a literal where that is required."""
    literal_type = _LITERAL_KEYWORDS.get((api_name, keyword.arg or ""))
    if literal_type is not None:
        value = keyword.value.value if isinstance(keyword.value, ast.Constant) else None
        return type(value) is literal_type and value != ""
    return keyword.arg in {None, *_ALLOWED_KEYWORDS[api_name]}
