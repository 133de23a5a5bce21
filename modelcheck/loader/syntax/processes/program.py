"""Static name resolution across the files of a spec, and the import of code from one to another.

Nothing has run when processes are expanded, so `resolve` finds classes and functions by following
assignments and imports in the source. It answers only if all bindings of a name agree. For a name
that is bound in a way that it cannot follow, such as by a `for` or through `global`, or whose
definition is cyclic, it returns `None` or the expression at which it had to stop.

`expansion` makes one `Program` for the *current module*, the one that is being expanded. A helper
may be inlined from another module, its *home*, where its globals mean something else. `adopt`
copies such code, and qualifies each global by a new import of the home:

    # retry.py                              import retry as _retry
    LIMIT = 3                               ...
    def wait(spec):                  ->     spec.count = _retry.LIMIT
        yield "wait"
        spec.count = LIMIT

Parameters and locals, such as `spec`, are left for `inlining` to rename.

`class_of` gives each class its method resolution order. It creates an empty class with the same
bases, so that CPython computes the order.

Nothing here is about processes: for those, see `context.Flattener` and `members`.
"""

from __future__ import annotations

import ast
import builtins
import os
import sys
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from functools import cached_property, lru_cache
from pathlib import Path
from types import new_class
from typing import NamedTuple, TypeAlias, TypeVar

from modelcheck import lang
from modelcheck.host.installation import PACKAGE_FOLDER
from modelcheck.loader.syntax import base_classes
from modelcheck.loader.syntax.base_classes import Binding, ImportRef, ModuleLocation, OpaqueModule
from modelcheck.loader.syntax.parser import parse, read_source
from modelcheck.loader.syntax.processes.generators import CAPTURES, Class, free_names
from modelcheck.loader.syntax.processes.templates import SourceModule, clone
from modelcheck.loader.syntax.traversal import (
    CACHED_MODULES,
    all_names,
    bound_names,
    child_nodes,
    module_classes,
    of_type,
    substitute,
    walk,
    without_subscript,
)
from modelcheck.loader.user_modules import (
    component_path,
    is_component_file,
    is_component_module,
    is_user_module,
)
from modelcheck.source.diagnostic import ModelcheckError
from modelcheck.source.span import SourceFile

_N = TypeVar("_N", bound=ast.AST)


class Definition(NamedTuple):
    """The `class`, `def` or expression that gives a global its value."""

    module: SourceModule
    node: ast.expr | ast.stmt


Meaning: TypeAlias = Definition | ModuleLocation | str | None
"""A string is the dotted name of a part of the language or of the standard library."""


class Program:
    """The current module and those that it imports. Each is parsed once, when first needed."""

    def __init__(self, current: SourceModule) -> None:
        self.current = current
        """The module that is being expanded."""
        self._parsed: dict[Path, SourceModule | None] = {current.path: current}
        self.classes: dict[ast.ClassDef, Class] = {}
        self._stand_ins: dict[Class, type] = {}
        self._resolving: set[tuple[SourceModule, str]] = set()
        self._rebound: dict[SourceModule, dict[str, int]] = {}
        self.aliases: dict[str, tuple[str, Meaning]] = {}
        """The name and the meaning of each module that generated code imports, by its alias."""

    def _parse(self, path: Path | None) -> SourceModule | None:
        """Return the parsed file at `path`, or `None` if it cannot be read or parsed."""
        if path is not None and path not in self._parsed:
            if (bundled := component_path(path)) is not None:
                shown = bundled.as_posix()
            else:
                relative = os.path.relpath(path, self.current.path.parent)
                shown = str(Path(self.current.source.path).parent / relative)
            self._parsed[path] = None
            with suppress(ModelcheckError):  # executing the file reports it
                self._parsed[path] = self._load(read_source(path, shown))
        return None if path is None else self._parsed[path]

    def _load(self, source: SourceFile) -> SourceModule:
        return SourceModule(parse(source), source)

    @cached_property
    def modules(self) -> list[SourceModule]:
        """The current module, the user's modules that it imports, and the components it names."""
        modules = [self.current]
        for module in modules:  # grows during iteration
            for ref in _imports(module):
                package = self._module(ref, module)
                is_bundled = is_component_module(ref.label)
                if not is_bundled and not _is_visible(getattr(package, "file", None)):
                    continue
                member = self._binding(ref, module)
                # Of the bundled components, only those that are imported count.
                is_one_component = is_bundled and ref.member != "*"
                for meaning in [member] if is_one_component else [member, package]:
                    if isinstance(meaning, Definition):
                        file = meaning.module.path
                    else:
                        file = getattr(meaning, "file", None)
                    if _is_visible(file) and (found := self._parse(file)) and found not in modules:
                        modules.append(found)
        return modules

    # --- Names.

    def resolve(self, node: ast.AST, module: SourceModule) -> Meaning:
        """Return what a global or a dotted name means, if it can have only one meaning."""
        match node:
            case ast.Name(name) if module is self.current and name in self.aliases:
                return self.aliases[name][1]
            case ast.Name(name):
                meaning = module.generated_import(name) or self._global(name, module)
                is_bound = name in module.symbols.names or name in self.rebound(module)
                is_builtin = not is_bound and hasattr(builtins, name)
                return meaning or (f"builtins.{name}" if is_builtin else None)
            case ast.Attribute(value, name):
                return self._member(self.resolve(value, module), name)
            case _:
                return None

    def rebound(self, module: SourceModule) -> dict[str, int]:
        """Return the globals whose values the source does not show, each with its last line."""
        if module not in self._rebound:
            self._rebound[module] = dict(sorted(_opaque_bindings(module.tree)))
        return self._rebound[module]

    def _global(self, name: str, module: SourceModule) -> Meaning:
        """Return the one meaning of a global; `import *` counts only if nothing else binds it."""
        if (module, name) in self._resolving or name in self.rebound(module):
            return None
        self._resolving.add((module, name))
        meanings = {self._binding(x, module) for x in module.symbols.names.get(name, ())}
        for ref in module.symbols.starred if not meanings else ():
            imported = self._module(ref, module)
            if not isinstance(imported, str) or name in module.api.names:
                meanings |= {self._member(imported, name)} - {None}
        self._resolving.remove((module, name))
        return meanings.pop() if len(meanings) == 1 else None

    def _binding(self, binding: Binding, module: SourceModule) -> Meaning:
        if isinstance(binding, ImportRef):
            imported = self._module(binding, module)
            return self._member(imported, binding.member) if binding.member else imported
        return self.resolve(binding, module) or Definition(module, binding)

    def _module(self, ref: ImportRef, module: SourceModule) -> Meaning:
        location = ref.locate(module.path.parent)
        if isinstance(location, ModuleLocation):
            return location
        meaning: Meaning = None if location is OpaqueModule.NOT_FOUND else ref.module.split(".")[0]
        for part in ref.module.split(".")[1:]:
            meaning = self._member(meaning, part)
        return meaning

    def _member(self, owner: Meaning, name: str) -> Meaning:
        """Return the meaning of `owner.name`, if `owner` is a module or a dotted name."""
        match owner:
            case str() if is_component_module(f"{owner}.{name}"):
                return self._member(ModuleLocation(None, (PACKAGE_FOLDER,)), name)
            case "modelcheck" if name in lang.PUBLIC_NAMES:
                return f"modelcheck.lang.{name}"
            case str():
                return f"{owner}.{name}"
            case ModuleLocation(file):
                inner = base_classes.find_submodule(owner, name)
                meaning = (module := self._parse(file)) and self._global(name, module)
                return meaning or (inner if isinstance(inner, ModuleLocation) else None)
            case _:
                return None

    # --- The class hierarchy.

    def find_class(self, node: ast.AST, module: SourceModule) -> Class | None:
        """Return the class that `node` names, with or without type arguments."""
        name = without_subscript(node)
        match self.resolve(name, module):
            case Definition(home, ast.ClassDef() as definition):
                return self.class_of(definition, home)
            case Definition(home, ast.Subscript(value)) if value is not name:
                return self.find_class(value, home)
            case _:
                return None

    def _base(self, node: ast.expr, module: SourceModule) -> Class | None:
        """Return a base class. Unlike `resolve`, this guesses: of alternatives, it takes the first.

        After execution, `loader/redefinitions.py` rejects a class that has inherited a process
        which the expansion did not see.
        """
        options: list[Binding] = [node]
        for option in options:  # grows during iteration
            match self._binding(option, module):
                case Definition(home, ast.ClassDef() as definition):
                    return self.class_of(definition, home)
                case Definition(home, ast.IfExp(_, value) | ast.Subscript(value)):
                    # `A if c else B` and `A[T]` give `A`. The test ends the cycle of `A = A[T]`.
                    return self._base(value, home) if value is not node else None
                case Definition(_, ast.Name(name)):
                    # The name has no single meaning, so try each of its bindings in `module`.
                    options += (x for x in module.symbols.names.get(name, ()) if x not in options)
                case _:
                    pass
        return None

    def class_of(self, node: ast.ClassDef, module: SourceModule) -> Class:
        """Return the one `Class` of a class statement, with its method resolution order."""
        if node in self.classes:
            return self.classes[node]
        members = {name: x for x in node.body for name in base_classes.statement_names(x)}
        cls = self.classes[node] = Class(node, module, members, [])
        bases = [self._base(base, module) for base in node.bases]
        try:  # CPython linearises stand-ins for the classes
            known = (self._stand_ins[base] for base in bases if base in self._stand_ins)
            stand_in = new_class(node.name, tuple(known))
        except TypeError:  # executing the file reports it
            stand_in = new_class(node.name)
        self._stand_ins[cls] = stand_in
        by_type = {stand_in: owner for owner, stand_in in self._stand_ins.items()}
        cls.mro.extend(by_type[base] for base in stand_in.__mro__[:-1])
        return cls

    # --- Code of other modules.

    def module_name(self, module: SourceModule) -> str:
        """Return the name by which the current module imports another one."""
        path = module.path.parent if module.path.stem == "__init__" else module.path.with_suffix("")
        if (bundled := component_path(path)) is not None:
            return ".".join(bundled.parts)
        # Under a second name the module would run twice, so a name that is in use comes first.
        used = {
            label
            for importer in self.modules
            for ref in _imports(importer)
            for label in (ref.label, ref.qualified_name)
        }
        suffixes = [".".join(path.parts[-length:]) for length in range(1, len(path.parts))]
        for name in sorted(suffixes, key=lambda suffix: suffix not in used):
            root = path.parents[name.count(".")]
            found = base_classes.find_module(name, self.current.path.parent)
            is_complete = name in used or not (root / "__init__.py").exists()
            if is_complete and getattr(found, "file", None) == module.path:
                return name
        return path.name

    def reference(self, name: str, home: SourceModule | str) -> str:
        """Return the template with which the current module reads a global of `home`."""
        if home is self.current:
            return name
        meaning = f"{home}.{name}" if isinstance(home, str) else self.resolve(ast.Name(name), home)
        owner, _, last = meaning.rpartition(".") if isinstance(meaning, str) else ("", "", "")
        if owner == "builtins" or (owner.startswith("modelcheck") and last in lang.PUBLIC_NAMES):
            return f"${last}"
        target = home if isinstance(home, str) else ModuleLocation(home.path, ())
        alias = next((known for known, (_, meant) in self.aliases.items() if meant == target), None)
        if alias is None:
            dotted = home if isinstance(home, str) else self.module_name(home)
            alias = self.current.fresh(f"_{dotted.rpartition('.')[2].lstrip('_')}")
            self.aliases[alias] = dotted, target
        return f"{alias}.{name}"

    def imports(self, line: int, code: Iterable[ast.stmt]) -> list[ast.stmt]:
        """Return the imports of the modules to which `code` has a `reference`."""
        text = "\n".join(map(ast.unparse, code)) if self.aliases else ""  # annotations are quoted
        used = (f"import {name} as {x}" for x, (name, _) in self.aliases.items() if f"{x}." in text)
        return self.current.statements(line, "\n".join(used))

    def adopt(self, node: _N, home: SourceModule, line: int, bound: Collection[str] = ()) -> _N:
        """Return a copy of code that means in the current module what it means in `home`.

        Code of another file moves to `line`. If that file is a bundled component, or is below the
        current module's folder, each node keeps its old span as its `origin`, which reports then
        show (`source.span.origin_of`). `bound` has the code's locals, which are not qualified.
        """
        current, copy = self.current, clone(node)
        if home is current:
            return copy
        root = ast.Module([copy], [])  # pyright: ignore[reportArgumentType]  # pyrefly: ignore[bad-argument-type]  # only a parent
        nodes = walk(root)
        current.names.update(bound_names(nodes))
        if is_component_file(home.path) or home.path.is_relative_to(current.path.parent):
            for child in nodes:
                if isinstance(child, ast.expr | ast.stmt | ast.pattern):
                    vars(child)["origin"] = home.source.span(child)
        current.place(root, line)
        references: dict[ast.AST, ast.expr] = {}
        for name in (use for use in free_names(root) if use.id not in bound):
            references[name] = current.expression(line, self.reference(name.id, home))
            vars(references[name])["origin"] = vars(name).get("origin")
        substitute(root, references)
        return root.body[0]  # pyright: ignore[reportReturnType]  # pyrefly: ignore[bad-return]  # a name may have become an attribute


def has_processes(source: SourceFile) -> bool:
    """Return whether a class of a module defines or inherits a process.  Raises: as `parse`."""
    module = _shared_module(source.location or source.path, source.text)
    program = _ReadOnlyProgram(module)
    return any(program.class_of(node, module).processes for node in module_classes(module.tree))


class _ReadOnlyProgram(Program):
    """It generates no code, so it can share its modules with other such programs.

    Otherwise each module of a library would parse most of the others again.
    """

    def _load(self, source: SourceFile) -> SourceModule:
        return _shared_module(source.location, source.text)

    def rebound(self, module: SourceModule) -> dict[str, int]:
        return _shared_bindings(module)


@lru_cache(maxsize=3 * CACHED_MODULES)
def _shared_module(path: str, text: str) -> SourceModule:
    source = SourceFile(path, text)
    return SourceModule(parse(source), source)


@lru_cache(maxsize=3 * CACHED_MODULES)
def _shared_bindings(module: SourceModule) -> dict[str, int]:
    return dict(sorted(_opaque_bindings(module.tree)))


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
                # For `a, b = v` and `a[b] = v`, `module_symbols` records `v` as the value of both
                # `a` and `b`. That is wrong, so these names count as opaque.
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


def _imports(module: SourceModule) -> list[ImportRef]:
    """Return the imports of a module, with `import a.b` as the module `a.b`."""
    nodes = of_type(walk(module.tree), ast.Import, ast.ImportFrom)
    refs = [ref for _, ref in base_classes.imported_names(nodes)]
    # `from modelcheck import name` may name a module of bundled components.
    refs += (ImportRef(ref.qualified_name) for ref in refs[:] if ref.label == "modelcheck")
    plain = (node for node in nodes if type(node) is ast.Import)
    return refs + [ImportRef(alias.name) for node in plain for alias in node.names]


def _is_visible(file: Path | None) -> bool:
    """Return whether a file is the user's or a component; a namespace package has none."""
    return file is None or is_component_file(file) or is_user_module("", str(file))
