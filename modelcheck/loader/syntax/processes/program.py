"""Static name resolution across the files of a spec, and the import of code from one to another.

Nothing has run when processes are expanded, so classes and functions are found by following
assignments and imports in the source. The module that is being expanded is the *host*.
"""

from __future__ import annotations

import ast
import builtins
import os
import sys
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from types import new_class
from typing import NamedTuple, TypeAlias, TypeVar

from modelcheck import lang
from modelcheck.host.installation import PACKAGE_FOLDER
from modelcheck.loader.syntax import base_classes
from modelcheck.loader.syntax.base_classes import Binding, ImportRef, ModuleLocation, OpaqueModule
from modelcheck.loader.syntax.parser import parse, read_source
from modelcheck.loader.syntax.processes.generators import CAPTURES, Class, free_names
from modelcheck.loader.syntax.processes.templates import ModuleEditor, clone, substitute
from modelcheck.loader.syntax.traversal import all_names, bound_names, child_nodes, walk
from modelcheck.loader.user_modules import (
    component_path,
    is_component_file,
    is_component_module,
    is_user_module,
)
from modelcheck.source.diagnostic import ModelcheckError

_N = TypeVar("_N", bound=ast.AST)


class Definition(NamedTuple):
    """The `class`, `def` or expression that gives a global its value."""

    editor: ModuleEditor
    node: ast.expr | ast.stmt


Meaning: TypeAlias = Definition | ModuleLocation | str | None
"""A string is the dotted name of a part of the language or of the standard library."""


class Program:
    """The host and the modules that it imports. Each is parsed once, when it is first needed."""

    def __init__(self, host: ModuleEditor) -> None:
        self.host = host
        self.editors: dict[Path, ModuleEditor | None] = {host.path: host}
        self.classes: dict[ast.ClassDef, Class] = {}
        self._stand_ins: dict[Class, type] = {}
        self._resolving: set[tuple[ModuleEditor, str]] = set()
        self._rebound: dict[ModuleEditor, dict[str, int]] = {}
        self.aliases: dict[str, tuple[str, Meaning]] = {}
        """The name and the meaning of each module that generated code imports, by its alias."""

    def _editor(self, path: Path | None) -> ModuleEditor | None:
        if path is not None and path not in self.editors:
            if (bundled := component_path(path)) is not None:
                shown = bundled.as_posix()
            else:
                relative = os.path.relpath(path, self.host.path.parent)
                shown = str(Path(self.host.source.path).parent / relative)
            self.editors[path] = None
            with suppress(ModelcheckError):  # executing the file reports it
                source = read_source(path, shown)
                self.editors[path] = ModuleEditor(parse(source), source)
        return None if path is None else self.editors[path]

    @cached_property
    def modules(self) -> list[ModuleEditor]:
        """The host, the user's modules that it imports, and those of the components it names."""
        modules = [self.host]
        for editor in modules:  # grows during iteration
            for ref in _imports(editor):
                package = self._module(ref, editor)
                is_bundled = is_component_module(ref.label)
                if not is_bundled and not _is_visible(getattr(package, "file", None)):
                    continue
                member = self._binding(ref, editor)
                for it in (member, *([] if is_bundled and ref.member != "*" else [package])):
                    file = (
                        it.editor.path if isinstance(it, Definition) else getattr(it, "file", None)
                    )
                    if _is_visible(file) and (found := self._editor(file)) and found not in modules:
                        modules.append(found)
        return modules

    # --- Names.

    def resolve(self, node: ast.AST, editor: ModuleEditor) -> Meaning:
        """Return what a global or a dotted name means, if it can have only one meaning."""
        match node:
            case ast.Name(name) if editor is self.host and name in self.aliases:
                return self.aliases[name][1]
            case ast.Name(name):
                meaning = editor.generated_import(name) or self._global(name, editor)
                is_bound = name in editor.symbols.names or name in self.rebound(editor)
                is_builtin = not is_bound and hasattr(builtins, name)
                return meaning or (f"builtins.{name}" if is_builtin else None)
            case ast.Attribute(value, name):
                return self._member(self.resolve(value, editor), name)
            case _:
                return None

    def rebound(self, editor: ModuleEditor) -> dict[str, int]:
        """Return the globals whose values the source does not show, each with its last line."""
        if editor not in self._rebound:
            self._rebound[editor] = dict(sorted(_opaque_bindings(editor.tree)))
        return self._rebound[editor]

    def _global(self, name: str, editor: ModuleEditor) -> Meaning:
        if (editor, name) in self._resolving or name in self.rebound(editor):
            return None
        self._resolving.add((editor, name))
        meanings = {self._binding(x, editor) for x in editor.symbols.names.get(name, ())}
        for ref in editor.symbols.starred if not meanings else ():
            module = self._module(ref, editor)
            if not isinstance(module, str) or name in editor.api.names:
                meanings |= {self._member(module, name)} - {None}
        self._resolving.remove((editor, name))
        return meanings.pop() if len(meanings) == 1 else None

    def _binding(self, binding: Binding, editor: ModuleEditor) -> Meaning:
        if isinstance(binding, ImportRef):
            module = self._module(binding, editor)
            return self._member(module, binding.member) if binding.member else module
        return self.resolve(binding, editor) or Definition(editor, binding)

    def _module(self, ref: ImportRef, editor: ModuleEditor) -> Meaning:
        location = ref.locate(editor.path.parent)
        if isinstance(location, ModuleLocation):
            return location
        meaning: Meaning = None if location is OpaqueModule.NOT_FOUND else ref.module.split(".")[0]
        for part in ref.module.split(".")[1:]:
            meaning = self._member(meaning, part)
        return meaning

    def _member(self, owner: Meaning, name: str) -> Meaning:
        match owner:
            case str() if is_component_module(f"{owner}.{name}"):
                return self._member(ModuleLocation(None, (PACKAGE_FOLDER,)), name)
            case "modelcheck" if name in lang.PUBLIC_NAMES:
                return f"modelcheck.lang.{name}"
            case str():
                return f"{owner}.{name}"
            case ModuleLocation(file):
                inner = base_classes.find_submodule(owner, name)
                meaning = (editor := self._editor(file)) and self._global(name, editor)
                return meaning or (inner if isinstance(inner, ModuleLocation) else None)
            case _:
                return None

    # --- The class hierarchy.

    def find_class(self, node: ast.AST, editor: ModuleEditor) -> Class | None:
        """Return the class that `node` names, with or without type arguments."""
        name = node.value if isinstance(node, ast.Subscript) else node
        match self.resolve(name, editor):
            case Definition(home, ast.ClassDef() as definition):
                return self.class_of(definition, home)
            case Definition(home, ast.Subscript(value)) if value is not name:
                return self.find_class(value, home)
            case _:
                return None

    def _base(self, node: ast.expr, editor: ModuleEditor) -> Class | None:
        """Return a base class; of alternatives the first, which is checked after execution."""
        options: list[Binding] = [node]
        for option in options:  # grows during iteration
            match self._binding(option, editor):
                case Definition(home, ast.ClassDef() as definition):
                    return self.class_of(definition, home)
                case Definition(home, ast.IfExp(_, value) | ast.Subscript(value)):
                    return self._base(value, home) if value is not node else None
                case Definition(_, ast.Name(name)):
                    options += (x for x in editor.symbols.names.get(name, ()) if x not in options)
                case _:
                    pass
        return None

    def class_of(self, node: ast.ClassDef, editor: ModuleEditor) -> Class:
        if node in self.classes:
            return self.classes[node]
        members = {name: x for x in node.body for name in base_classes.statement_names(x)}
        cls = self.classes[node] = Class(node, editor, members, [])
        bases = [self._base(base, editor) for base in node.bases]
        try:  # CPython linearises stand-ins for the classes
            known = (self._stand_ins[x] for x in bases if x in self._stand_ins)
            stand_in = new_class(node.name, tuple(known))
        except TypeError:  # executing the file reports it
            stand_in = new_class(node.name)
        self._stand_ins[cls] = stand_in
        by_type = {stand_in: owner for owner, stand_in in self._stand_ins.items()}
        cls.mro.extend(by_type[base] for base in stand_in.__mro__[:-1])
        return cls

    # --- Code of other modules.

    def module_name(self, editor: ModuleEditor) -> str:
        """Return the name by which the host imports a module."""
        path = editor.path.parent if editor.path.stem == "__init__" else editor.path.with_suffix("")
        if (bundled := component_path(path)) is not None:
            return ".".join(bundled.parts)
        # Under a second name the module would run twice, so a name that is in use comes first.
        used = {
            x
            for it in self.modules
            for ref in _imports(it)
            for x in (ref.label, ref.qualified_name)
        }
        suffixes = [".".join(path.parts[-n:]) for n in range(1, len(path.parts))]
        for name in sorted(suffixes, key=lambda x: x not in used):
            root = path.parents[name.count(".")]
            found = base_classes.find_module(name, self.host.path.parent)
            is_complete = name in used or not (root / "__init__.py").exists()
            if is_complete and getattr(found, "file", None) == editor.path:
                return name
        return path.name

    def reference(self, name: str, home: ModuleEditor | str) -> str:
        """Return the template with which the host reads a global of the module `home`."""
        if home is self.host:
            return name
        meaning = f"{home}.{name}" if isinstance(home, str) else self.resolve(ast.Name(name), home)
        owner, _, last = meaning.rpartition(".") if isinstance(meaning, str) else ("", "", "")
        if owner == "builtins" or (owner.startswith("modelcheck") and last in lang.PUBLIC_NAMES):
            return f"${last}"
        target = home if isinstance(home, str) else ModuleLocation(home.path, ())
        alias = next((x for x, (_, it) in self.aliases.items() if it == target), None)
        if alias is None:
            module = home if isinstance(home, str) else self.module_name(home)
            alias = self.host.fresh(f"_{module.rpartition('.')[2].lstrip('_')}")
            self.aliases[alias] = module, target
        return f"{alias}.{name}"

    def imports(self, line: int, code: Iterable[ast.stmt]) -> list[ast.stmt]:
        """Return the imports of the modules to which `code` has a `reference`."""
        text = "\n".join(map(ast.unparse, code)) if self.aliases else ""  # annotations are quoted
        used = (f"import {name} as {x}" for x, (name, _) in self.aliases.items() if f"{x}." in text)
        return self.host.statements(line, "\n".join(used))

    def adopt(self, node: _N, home: ModuleEditor, line: int, bound: Collection[str] = ()) -> _N:
        """Return a copy of code that means in the host what it means in `home`.

        Code of another file moves to `line`, and keeps its `origin`. `bound` has its locals.
        """
        host, copy = self.host, clone(node)
        if home is host:
            return copy
        root = ast.Module([copy], [])  # pyrefly: ignore[bad-argument-type]  # only a parent
        nodes = walk(root)
        host.names.update(bound_names(nodes))
        if is_component_file(home.path) or home.path.is_relative_to(host.path.parent):
            for child in nodes:
                if isinstance(child, ast.expr | ast.stmt | ast.pattern):
                    vars(child)["origin"] = home.source.span(child)
        host.place(root, line)
        references: dict[ast.AST, ast.expr] = {}
        for name in (x for x in free_names(root) if x.id not in bound):
            references[name] = host.expression(line, self.reference(name.id, home))
            vars(references[name])["origin"] = vars(name).get("origin")
        substitute(root, references)
        return root.body[0]  # pyrefly: ignore[bad-return]  # a name may have become an attribute


def _opaque_bindings(tree: ast.Module) -> Iterator[tuple[str, int]]:
    """Yield the name and line of each binding but `name = value`, definitions and imports."""
    pending: list[ast.AST] = [*tree.body]
    for node in pending:  # grows during iteration
        match node:
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                for inner in walk(node):
                    if isinstance(inner, ast.Global):  # the function may run at any time
                        yield from ((name, sys.maxsize) for name in inner.names)
            case ast.Import() | ast.ImportFrom():
                pass
            case ast.AnnAssign(ast.Name(), _, value):
                pending += filter(None, [value])
            case ast.Assign(targets, value):
                # The symbol table gives the whole value to each name in `a, b = ` and `a[b] = `.
                compound = (target for target in targets if not isinstance(target, ast.Name))
                yield from ((name, node.lineno) for name in all_names(*compound))
                pending.append(value)
            case ast.expr():
                stores = (name for name in free_names(node) if not isinstance(name.ctx, ast.Load))
                yield from ((name.id, name.lineno) for name in stores)
            case _:
                if isinstance(node, CAPTURES):
                    yield from ((name, node.lineno) for name in bound_names([node]))
                pending += child_nodes(node)


def _imports(editor: ModuleEditor) -> list[ImportRef]:
    """Return the imports of a module, with `import a.b` as the module `a.b`."""
    nodes = [x for x in walk(editor.tree) if isinstance(x, ast.Import | ast.ImportFrom)]
    refs = [ref for _, ref in base_classes.imported_names(nodes)]
    refs += (ImportRef(x.qualified_name) for x in refs[:] if x.label == "modelcheck")
    return refs + [ImportRef(x.name) for it in nodes if type(it) is ast.Import for x in it.names]


def _is_visible(file: Path | None) -> bool:
    """Return whether a file is the user's or a component; a namespace package has none."""
    return file is None or is_component_file(file) or is_user_module("", str(file))
