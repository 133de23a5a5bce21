"""Resolve a file's imports of the language, report unknown names and add missing imports."""

from __future__ import annotations

import ast
import re
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Final, NamedTuple

from modelcheck import API_MODULES, lang
from modelcheck.loader.errors.loading import UnknownApiName
from modelcheck.loader.syntax.traversal import (
    attribute_chain,
    bound_names,
    of_type,
    scope_statements,
    walk,
)
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.quoting import did_you_mean
from modelcheck.source.span import SourceFile, Span, char_column

REPLACEMENTS: Final = {
    "until": (
        "write a `@step_invariant`: if P was true and Q false before a step, P or Q is true "
        "after it"
    ),
}
"""Hints for operators that other checkers have and this language lacks."""

_HOME_MODULES: Final = {
    **dict.fromkeys(("Ge", "Gt", "Interval", "Le", "Lt", "MaxLen"), "annotated_types"),
    **dict.fromkeys(("MinLen", "MultipleOf"), "annotated_types"),
    **dict.fromkeys(("Annotated", "Final", "NamedTuple", "TypeAlias"), "typing"),
    **dict.fromkeys(("ClassVar", "Generic", "Literal", "Optional", "TypeVar", "Union"), "typing"),
    **dict.fromkeys(("Any", "Self", "TypedDict"), "typing"),
    **dict.fromkeys(("Callable", "Iterable", "Iterator", "Mapping", "Sequence"), "collections.abc"),
    **dict.fromkeys(("Counter", "OrderedDict", "defaultdict", "deque"), "collections"),
    **dict.fromkeys(("heapify", "heappop", "heappush"), "heapq"),
    "deepcopy": "copy",
    "namedtuple": "collections",
    **dict.fromkeys(("Enum", "Flag", "IntEnum", "StrEnum", "auto"), "enum"),
    **dict.fromkeys(("dataclass", "field", "replace"), "dataclasses"),
    **dict.fromkeys(("chain", "combinations", "pairwise", "permutations", "product"), "itertools"),
}
"""The home modules of names that specs commonly import along with the language API."""

_COMMON_MODULES: Final = frozenset(
    {*_HOME_MODULES.values(), "bisect", "functools", "math", "random", "time", "uuid"}
)
_PACKAGES: Final = ("modelcheck", "modelcheck.lang")

_CODE: Final = re.compile(r"`([^`]+)`")
_STRING: Final = re.compile(r"""(['"]).*?\1""")
_GLOBAL: Final = re.compile(
    r"(?<![\w.])(?<!def )(\w+(?=\()|(?:deque|defaultdict)(?=\[)|(?<=@)\w+|[A-Z]\w+)"
)
"""A name that is called, a generic class, a decorator or capitalised, and is not an attribute.

Any other subscripted name, as in `old["key"]` or `chain[0]`, is a variable.
"""


class ApiImports(NamedTuple):
    """A file's local names for the language API (`names`) and for its package (`modules`)."""

    names: Mapping[str, str]
    modules: frozenset[str]
    shadowed: frozenset[tuple[int, int]] = frozenset()
    """The line and column of each use of one of `names` that means the file's own binding."""
    rebound: frozenset[str] = frozenset()
    """Those of `names` that the module may bind again, as in an `if` or by another `import *`."""

    @property
    def is_used(self) -> bool:
        """Whether the file imports any of the language."""
        return bool(self.names or self.modules)

    def resolve(self, expression: ast.expr) -> str | None:
        """Return the API name that `expression` refers to, if any."""
        match expression:
            case ast.Name(id=name):
                is_shadowed = self.shadowed and _position(expression) in self.shadowed
                return None if is_shadowed else self.names.get(name)
            case ast.Attribute(value=value, attr=attribute) if _dotted_name(value) in self.modules:
                return attribute
            case _:
                return None

    def decorators(self, statement: ast.AST) -> list[str]:
        """Return the API names among the decorators of a class or function, outermost first."""
        callees = map(decorator_callee, getattr(statement, "decorator_list", ()))
        return [*filter(None, map(self.resolve, callees))]


def decorator_callee(decorator: ast.expr) -> ast.expr:
    """Return a decorator without its arguments."""
    return decorator.func if isinstance(decorator, ast.Call) else decorator


def find_api_imports(tree: ast.Module) -> ApiImports:
    """Collect the names that the imports in `tree` bind to the language API."""
    names: dict[str, str] = {}
    modules: set[str] = set()
    for node in _walk_statements(tree):
        match node:
            case ast.Import(names=aliases):
                for alias in aliases:
                    if alias.name in _PACKAGES:
                        modules |= {alias.asname} if alias.asname else {alias.name, "modelcheck"}
            case ast.ImportFrom(module=module, names=aliases, level=0) if module in _PACKAGES:
                for alias in aliases:
                    if alias.name == "*":
                        names |= {api_name: api_name for api_name in lang.__all__}
                    elif alias.name == "lang":
                        modules.add(alias.asname or alias.name)
                    else:
                        names[alias.asname or alias.name] = alias.name
            case _:
                pass
    api, own, bodies = ApiImports(names, frozenset(modules)), set[str](), list[ast.AST]()
    shadowed = {*_shadowed_uses(tree.body, api, own, bodies), *_uses(bodies, own)}
    rebound: set[str] = set()
    for statement in scope_statements(tree.body):
        _record_bindings(statement, api, rebound, star=names)
    return api._replace(shadowed=frozenset(shadowed), rebound=frozenset(rebound))


def _shadowed_uses(
    block: list[ast.stmt], api: ApiImports, own: set[str], bodies: list[ast.AST]
) -> Iterator[tuple[int, int]]:
    """Yield where a module or class body reads an API name that it has bound again, in `own`.

    The bodies of functions, which see the module's last bindings, are added to `bodies`.
    """
    for statement in block:
        if isinstance(statement, ast.ClassDef):
            yield from _uses((*statement.decorator_list, *statement.bases), own)
            yield from _shadowed_uses(statement.body, api, {*own}, bodies)
        elif isinstance(statement, ast.FunctionDef):
            yield from _uses(statement.decorator_list, own)
            bodies += statement.body
        else:
            yield from _uses([statement], own)
        _record_bindings(statement, api, own)


def _record_bindings(
    statement: ast.stmt, api: ApiImports, own: set[str], star: Iterable[str] = ()
) -> None:
    """Update the API names that are the file's `own`; another module's `import *` binds `star`."""
    match statement:
        case ast.FunctionDef(name=name):  # the commonest statement; the last case is much slower
            bound = {name}
        case ast.ImportFrom(module, aliases, level):
            bound = {*bound_names(aliases)}
            if not level and (module or "").partition(".")[0] == "modelcheck":
                own -= {*lang.__all__} if "*" in bound and module in _PACKAGES else bound
                return
            bound = {*star} if "*" in bound else bound
        case ast.Assign([ast.Name(name)], ast.Attribute() as value) if api.resolve(value) == name:
            own.discard(name)
            return
        case ast.Assign(targets):
            bound = {*bound_names(walk(*targets))}
        case ast.AnnAssign(ast.Name(name), value=ast.expr()):
            bound = {name}
        case _:
            bound = {
                *bound_names(statement.names if type(statement) is ast.Import else [statement])
            }
    own |= bound & api.names.keys()


def _uses(roots: Iterable[ast.AST], names: set[str]) -> Iterator[tuple[int, int]]:
    nodes = walk(*roots) if names else ()
    return (_position(node) for node in of_type(nodes, ast.Name) if node.id in names)


def _position(node: ast.expr) -> tuple[int, int]:
    return node.lineno, node.col_offset


def _walk_statements(tree: ast.Module) -> Iterator[ast.AST]:
    """Yield all statements breadth-first, skipping the far more numerous expressions."""
    level: list[ast.AST] = [tree]
    while level:
        yield from level
        level = [
            inner
            for node in level
            for part in ("body", "orelse", "finalbody", "handlers", "cases")
            for inner in getattr(node, part, ())
        ]


def check_api_names(tree: ast.Module, source: SourceFile) -> list[Diagnostic]:
    """Report the names that `tree` takes from the language API but that do not exist (MC108)."""
    return [
        UnknownApiName(api_name, _unknown_name_hint(api_name), span=span)
        for api_name, span in _api_references(tree, source, find_api_imports(tree))
        if api_name not in lang.PUBLIC_NAMES and api_name not in API_MODULES
    ]


def _api_references(
    tree: ast.Module, source: SourceFile, api: ApiImports
) -> Iterator[tuple[str, Span]]:
    for node in walk(tree):
        match node:
            case ast.ImportFrom(module=module, names=aliases, level=0) if module in _PACKAGES:
                for alias in aliases:
                    if alias.name not in ("*", "lang"):
                        yield alias.name, source.span(alias)
            case ast.Attribute(value=value, attr=name) if _dotted_name(value) in api.modules:
                if name != "lang" and not name.startswith("__"):
                    yield name, source.span(node)
            case _:
                pass


def _home_module(name: str) -> str | None:
    """Return the module to import `name` from, if it is in the API or commonly used with it."""
    return "modelcheck" if name in lang.PUBLIC_NAMES else _HOME_MODULES.get(name)


def import_statement(name: str) -> str | None:
    """Return the import of `name`, if it is a part of the API or commonly used with it."""
    module = _home_module(name)
    if module is None:
        return f"import {name}" if name in _COMMON_MODULES else None
    return f"from {module} import {name}"


def import_hint(name: str) -> str | None:
    """Return a hint to add the `import_statement` of `name`, if there is one."""
    statement = import_statement(name)
    return statement and f"import it: `{statement}`"


def _unknown_name_hint(api_name: str) -> str:
    if api_name in _HOME_MODULES:
        return f"write `from {_HOME_MODULES[api_name]} import {api_name}`"
    return (
        REPLACEMENTS.get(api_name)
        or did_you_mean(api_name, list(lang.PUBLIC_NAMES))
        or f"the available names are {', '.join(lang.PUBLIC_NAMES)}"
    )


def _dotted_name(expression: ast.expr) -> str:
    return ".".join(attribute_chain(expression))


# --- Add missing imports: to a help, for the code that it suggests, and to a file's text.


def with_missing_imports(diagnostic: Diagnostic, defined: Container[str]) -> Diagnostic:
    """Add an import for each well-known name in the help's code that is not `defined`."""
    text, missing = diagnostic.help, dict[str, list[str]]()
    names = (
        name for code in _CODE.findall(text) for name in _GLOBAL.findall(_STRING.sub("", code))
    )
    for name in dict.fromkeys(names):
        module = _home_module(name)
        if module is not None and name not in defined and f"import {name}" not in text:
            missing.setdefault(module, []).append(name)
    imports = tuple(f"from {module} import {', '.join(sorted(x))}" for module, x in missing.items())
    return replace(diagnostic, imports=imports) if imports else diagnostic


def text_with_imports(source: SourceFile, tree: ast.Module, names: Iterable[str]) -> str | None:
    """Return the text with imports of the well-known `names`, or `None` if none can be added.

    They join the line of the first import, so that all later code keeps its position.
    """
    statements = [*filter(None, map(import_statement, dict.fromkeys(names)))]
    imports = of_type(tree.body, ast.Import, ast.ImportFrom)
    if not statements or not imports:
        return None
    # Nothing may precede an import from `__future__`.
    futures = [node for node in imports if getattr(node, "module", None) == "__future__"]
    anchor = futures[-1] if futures else imports[0]
    number, lines = anchor.end_lineno or anchor.lineno, [*source.lines]
    line = lines[number - 1]
    end = char_column(line, anchor.end_col_offset or 0) - 1
    lines[number - 1] = "; ".join([line[:end], *statements]) + line[end:]
    return "\n".join(lines)
