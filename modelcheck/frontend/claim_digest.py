"""Hash the normalised AST of a spec's claims and their transitive dependencies.

    return len(self.holders) <= 1      4f1d09c2
    return len(self.holders) <= 5      a07b33e8

The digest is of all marked methods but steps, of the fields, and of whatever these name: helpers,
constants, types, from which module they come, the abstract spec with its steps.  What the spec's
own steps do is seen in what a run finds.  Comments, docstrings, the order of definitions and
their layout make no difference.
"""

from __future__ import annotations

import ast
import hashlib
from collections.abc import Iterator, Mapping
from typing import Final, TypeAlias, cast

from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.loader.user_modules import is_library
from modelcheck.frontend.syntax.api_names import ApiImports, find_api_imports
from modelcheck.frontend.syntax.traversal import scope_statements
from modelcheck.lang import Spec

_LENGTH: Final = 8

_STEPS: Final = frozenset({"action", "init"})

_Text: TypeAlias = tuple[str, ...]
"""A tree as text: each name in it is a part of its own."""

_Named: TypeAlias = dict[str, list[_Text]]
"""By name, what defines it."""


def claim_digest(file: LoadedFile, spec: type) -> str:
    """Give the digest for a spec class of an executed file.

    It depends on the author's text alone, and neither on parameters nor on versions.
    """
    lineage = {(each.__module__, each.__name__) for each in spec.__mro__}
    asked: list[_Text] = []
    named: _Named = {}
    modules = user_modules(file)
    for module in modules.values():
        words = find_api_imports(module.tree)
        _name_conditions(module.tree, words, named)
        for each in scope_statements(module.tree.body):
            if isinstance(each, ast.Import | ast.ImportFrom):
                _name_imports(each, modules, named)
            elif not isinstance(each, ast.ClassDef) or (module.name, each.name) not in lineage:
                _name(each, words, named, with_steps=_is_spec(each, module))
            else:
                _collect_class(each, words, asked, named)
    found = {"\0".join(each) for each in _dependency_closure(asked, named)}
    return hashlib.sha256("\n".join(sorted(found)).encode()).hexdigest()[:_LENGTH]


def user_modules(file: LoadedFile) -> dict[str, UserModule]:
    """Give the modules that a file is made of, by name: its folder's, and those from elsewhere."""
    names = [file.name, *file.imported, *file.executed.outside]
    found = {name: file.authored(name) for name in names if not is_library(name)}
    return {name: each for name, each in found.items() if each is not None}


def _is_spec(statement: ast.stmt, module: UserModule) -> bool:
    """Tell whether this defines a spec: of one that is refined, the steps are what is asked."""
    value = module.namespace.get(statement.name) if isinstance(statement, ast.ClassDef) else None
    return isinstance(value, type) and issubclass(value, Spec)


def _collect_class(
    node: ast.ClassDef, words: ApiImports, asked: list[_Text], named: _Named
) -> None:
    """Take what a class of the spec asks; its helpers count where something names them."""
    for member in scope_statements(node.body):
        if _is_ignored(member) or _is_step(member, words):
            continue
        if isinstance(member, ast.AnnAssign) or _marks(member, words):
            asked.append(tuple(_tokens(member, words)))
        else:
            _name(member, words, named)


def _dependency_closure(asked: list[_Text], named: _Named) -> Iterator[_Text]:
    waiting, seen = [*asked], set[str]()
    while waiting:
        parts = waiting.pop()
        yield parts
        for name in {*parts} & named.keys() - seen:
            seen.add(name)
            waiting += named[name]


def _name(
    statement: ast.stmt, words: ApiImports, named: _Named, *, with_steps: bool = False
) -> None:
    """Keep what a statement defines or changes under its name.

    A broken twin is asked nothing of its own.
    """
    if "variant" in _marks(statement, words):
        return
    for name in _defined(statement):
        named.setdefault(name, []).append(tuple(_tokens(statement, words, with_steps=with_steps)))


def _name_imports(
    statement: ast.Import | ast.ImportFrom, modules: Mapping[str, UserModule], named: _Named
) -> None:
    """Keep from which of the author's modules a name comes; where the line stands is all one."""
    origin, level = "", 0
    if isinstance(statement, ast.ImportFrom):
        origin, level = statement.module or "", statement.level
    for alias in statement.names:
        if level or (origin or alias.name) in modules:
            text = ("import", "." * level + origin, alias.name)
            named.setdefault(alias.asname or alias.name, []).append(text)


def _name_conditions(tree: ast.Module, words: ApiImports, named: _Named) -> None:
    """Keep under each name the conditions on which it is defined so and not otherwise."""
    for each in scope_statements(tree.body):
        if isinstance(each, ast.If):
            condition = tuple(_tokens(each.test, words))
            for branch, body in (("if", each.body), ("else", each.orelse)):
                for inner in scope_statements(body):
                    for name in _defined(inner):
                        text = (branch, *condition, *_tokens(inner, words))
                        named.setdefault(name, []).append(text)


def _defined(statement: ast.stmt) -> set[str]:
    """Give the names that a simple statement, a function or a class defines or changes."""
    match statement:
        case ast.ClassDef(name=name) | ast.FunctionDef(name=name):
            return {name}
        case ast.Assign(targets=targets):
            changed: list[ast.expr] = targets
        case ast.AnnAssign(target=target) | ast.AugAssign(target=target):
            changed = [target]
        case ast.Expr(value=ast.Call(func=ast.Attribute(value=value))):  # as in `LIMITS.append(3)`
            changed = [value]
        case _:
            # `type Number = int`, which the `ast` of Python 3.11 does not have.
            alias: object = getattr(statement, "name", None)
            return {alias.id} if isinstance(alias, ast.Name) else set()
    nodes = [node for each in changed for node in ast.walk(each)]
    return {node.id for node in nodes if isinstance(node, ast.Name)}


def _tokens(node: ast.AST, words: ApiImports, *, with_steps: bool = False) -> Iterator[str]:
    """Yield the tree as text, each name a part of its own."""
    yield f"{type(node).__name__}("
    for field, value in ast.iter_fields(node):
        # What `ast` gives for a field has no type.
        items = cast("list[object]", value if isinstance(value, list) else [value])
        kept = [
            each
            for each in items
            if not (each is None or _is_ignored(each) or (_is_step(each, words) and not with_steps))
        ]
        if kept:
            yield f"{field}="
        for each in kept:
            if isinstance(each, ast.AST):
                yield from _tokens(each, words)
            else:
                yield from (type(each).__name__, str(each))
    yield ")"


def _is_ignored(item: object) -> bool:
    """Tell whether this is a docstring, or stands where something has to."""
    match item:
        case ast.Pass() | ast.Expr(value=ast.Constant()):
            return True
        case _:
            return False


def _is_step(item: object, words: ApiImports) -> bool:
    return isinstance(item, ast.FunctionDef) and not _STEPS.isdisjoint(_marks(item, words))


def _marks(statement: ast.stmt, words: ApiImports) -> set[str]:
    """Give the words of the language that decorate a class or method."""
    marks = (
        statement.decorator_list if isinstance(statement, ast.ClassDef | ast.FunctionDef) else []
    )
    called = [each.func if isinstance(each, ast.Call) else each for each in marks]
    return {word for each in called if (word := words.resolve(each)) is not None}
