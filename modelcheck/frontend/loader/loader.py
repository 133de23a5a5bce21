"""Load a spec file: parse it, apply parameter overrides, execute it, collect its specs."""

from __future__ import annotations

import ast
import hashlib
import sys
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from functools import cache, cached_property
from pathlib import Path
from typing import Final

from modelcheck.frontend.errors.loading import NoSpec, SeveralSpecs, UnknownClass
from modelcheck.frontend.loader.execution import ExecutedModule, ModuleRunner, UserModule
from modelcheck.frontend.loader.import_hooks import ParameterOverrides
from modelcheck.frontend.loader.imported_parameters import (
    group_by_module,
    resolve_parameter,
    with_imported_parameters,
)
from modelcheck.frontend.loader.parameter_overrides import evaluate_overrides
from modelcheck.frontend.loader.unreachable_definitions import check_unreachable_definitions
from modelcheck.frontend.syntax.parameters import (
    Declarations,
    EnumLiteral,
    LiteralValue,
    ParameterValue,
    RecordLiteral,
)
from modelcheck.frontend.syntax.parsed_module import declaration_errors, parse_module
from modelcheck.frontend.syntax.parser import read_source
from modelcheck.frontend.syntax.traversal import module_classes
from modelcheck.lang import Spec
from modelcheck.lang.marks import VARIANT, VariantMark
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.span import SourceFile, Span
from modelcheck.source.spelling import did_you_mean

IMPORT_LIMIT_S: Final = 5.0
"""How long the execution of a spec's module may take: ours take milliseconds."""


@dataclass(frozen=True)
class SpecClass:
    """A subclass of `Spec` that a file defines; `variant` is the mark on this very class."""

    name: str
    cls: type[Spec]
    variant: VariantMark | None
    node: ast.ClassDef
    span: Span

    @property
    def breaks(self) -> tuple[str, ...]:
        """The claims that it declares to break."""
        return () if self.variant is None else self.variant.breaks


@dataclass(frozen=True, eq=False)
class LoadedFile:
    """A spec's file, executed under its parameters.

    `tree` is that of the text as written; `namespace` has the values under the parameters.
    None of the modules stays in `sys.modules`, so `typing.get_type_hints` needs the `namespace`
    of `source_of(cls.__module__)` as its `globalns`, for each class of the MRO.
    """

    path: str
    source: SourceFile
    tree: ast.Module = field(repr=False)
    name: str
    namespace: Mapping[str, object] = field(repr=False)
    specs: tuple[SpecClass, ...]
    parameters: tuple[ParameterValue, ...]
    imported: Mapping[str, UserModule]
    """The modules in the spec's folder that were imported, by name."""
    hash: str
    executed: ExecutedModule = field(repr=False)
    shared: tuple[str, ...] = ()
    """The modules that have their parameters from this file."""
    given: Mapping[str, str] = field(default_factory=dict[str, str])
    """By the names that the call has for parameters, those that are meant."""

    def main(self) -> SpecClass:
        """Give the one spec that is not a variant.

        Raises: `SpecError` when there is none (MC105), or several (MC106).
        """
        specs = [each for each in self.specs if each.variant is None]
        if not specs:
            advice = f"name one, as in `{self.path}::{self.specs[0].name}`"
            raise SpecError(NoSpec(self.path, "has only variants", advice, span=_file(self.path)))
        if len(specs) > 1:
            names = ", ".join(f"`{each.name}`" for each in specs)
            advice = f"name one, as in `{self.path}::{specs[0].name}`"
            raise SpecError(SeveralSpecs(self.path, names, advice, span=specs[1].span))
        return specs[0]

    def named(self, name: str) -> SpecClass:
        """Give the spec or variant `name`.

        Raises: `ConfigError` (MC103) when there is none.
        """
        by_name = {each.name: each for each in self.specs}
        if name not in by_name:
            present = ", ".join(f"`{each}`" for each in by_name)
            advice = did_you_mean(name, list(by_name)) or "name one of these"
            raise ConfigError(UnknownClass(self.path, name, present, advice))
        return by_name[name]

    def source_of(self, module: str) -> UserModule | None:
        """Give the author's module of that name, as in a class's `__module__`, if it is one."""
        if module == self.name:
            return self._own
        return self.imported.get(module)

    def outside(self, module: str) -> dict[str, object]:
        """Give the namespace of a module that is not in the spec's folder."""
        found = self.executed.outside.get(module)
        return dict(vars(sys.modules[module]) if found is None else found)

    def authored(self, module: str) -> UserModule | None:
        """Give a module of the author's, in the spec's folder or elsewhere; no component."""
        return self._own if module == self.name else self.executed.user_modules(module)

    def modules(self) -> tuple[UserModule, ...]:
        """Give the module of the file itself, and the author's modules that it imports."""
        return self._own, *self.imported.values()

    @cached_property
    def _own(self) -> UserModule:
        return _parsed(self.name, self.source, self.namespace, self.tree)


def load_spec_file(
    path: Path,
    parameters: Mapping[str, str],
    *,
    shown: str | None = None,
    text: str | None = None,
    limit_s: float = IMPORT_LIMIT_S,
) -> LoadedFile:
    """Read and execute the file at `path` with `parameters`, texts by name, in place.

    Every call executes the file anew, apart from the rest of the process.  Findings name the
    file as `shown`, by default as `path` reads.  A `text` stands for what is in the file.
    Raises: `ConfigError` for a file that cannot be read (MC101) and for parameters (MC111 to
    MC118); `SpecError` for text that is not a spec (MC104 to MC110, MC113, MC114, MC119,
    MC281, MC282).
    """
    name = str(path) if shown is None else shown
    source = read_source(path, name) if text is None else SourceFile(name, text)
    written = parse_module(source)
    tree, declarations, refined = written.tree, written.declarations, written.refined
    execution = ModuleRunner(path.resolve(), source, declarations, given=bool(parameters))
    known, names = declarations, {each: each for each in parameters}
    first: _InitialImport | None = None
    if _may_be_imported_parameter(declarations, parameters):
        first = _initial_import(execution, refined, parameters, limit_s)
        known, names = _all_parameters(execution, first.executed, parameters)
    # Of two names for one parameter the later counts, as the call's does over a manifest's.
    texts = {names[name]: text for name, text in parameters.items()}
    given = group_by_module(evaluate_overrides(known, texts), texts)
    values = given.pop("")
    shared = _propagated_overrides(refined, values, given)
    if first is not None and (first.values, first.shared) == (values, shared):
        executed = first.executed
    else:
        executed = replace(execution, shared=shared).run(values if parameters else None, limit_s)
    namespace, imported = executed.namespace, executed.imported
    if findings := [each for one in imported.values() for each in declaration_errors(one.source)]:
        raise SpecError(*findings)
    own = _parsed(execution.name, source, namespace, tree)
    if findings := [
        each for one in (own, *imported.values()) for each in check_unreachable_definitions(one)
    ]:
        raise SpecError(*findings)
    specs = spec_classes(tree, source, namespace, execution.name)
    if not specs:
        raise SpecError(
            NoSpec(source.path, "has no class that derives from `Spec`", span=_file(source.path))
        )
    return LoadedFile(
        path=source.path,
        source=source,
        tree=tree,
        name=execution.name,
        namespace=namespace,
        specs=specs,
        parameters=_parameters(declarations, values, namespace),
        imported=imported,
        hash=_hash(source, imported),
        executed=executed,
        shared=refined,
        given=names,
    )


def _parsed(
    name: str, source: SourceFile, namespace: Mapping[str, object], tree: ast.Module
) -> UserModule:
    """Give a module of which the text need not be parsed again."""
    module = UserModule(name, source, namespace)
    vars(module)["tree"] = tree  # the cached property
    return module


def _may_be_imported_parameter(own: Declarations, given: Mapping[str, str]) -> bool:
    """Tell whether a parameter may be that of an imported module, or follow one."""
    elsewhere = own.imported.keys() | given.keys() if "*" in own.imported else own.imported.keys()
    return any(
        (name not in own.parameters and ("." in name or name in elsewhere)) or "." in text
        for name, text in given.items()
    )


@dataclass(frozen=True)
class _InitialImport:
    """An execution of the file from which its modules are known, and under which parameters."""

    executed: ExecutedModule
    values: Mapping[str, LiteralValue]
    shared: ParameterOverrides


def _initial_import(
    execution: ModuleRunner, refined: Iterable[str], given: Mapping[str, str], limit_s: float
) -> _InitialImport:
    """Execute the file as it stands, but for numbers that are given by the name of a module.

    Mostly that is what is asked for, and some modules can be executed only once.
    """
    values = evaluate_overrides(execution.declarations, {})
    numbers: dict[str, dict[str, LiteralValue]] = {}
    for name, text in given.items():
        module, _, last = name.rpartition(".")
        if module and text.isdecimal():
            numbers.setdefault(module, {})[last] = int(text)

    def run(given: ParameterOverrides) -> _InitialImport:
        shared = _propagated_overrides(refined, values, given)
        now = replace(execution, given=False, shared=shared)
        return _InitialImport(now.run(None, limit_s), values, shared)

    try:
        return run(numbers)
    except SpecError:
        return run({})  # what is wrong with a number is said of it, not of the file


def _propagated_overrides(
    refined: Iterable[str], values: Mapping[str, LiteralValue], given: ParameterOverrides
) -> dict[str, Mapping[str, LiteralValue]]:
    """Give the values for other modules: what is `given`, and those of the file for `refined`."""
    return {**given, **{name: {**values, **given.get(name, {})} for name in refined}}


def _all_parameters(
    execution: ModuleRunner, executed: ExecutedModule, given: Iterable[str]
) -> tuple[Declarations, dict[str, str]]:
    """Give the parameters of the file and of what it imports, and which are meant by `given`."""
    own, source = execution.declarations, execution.source
    itself = UserModule(execution.name, source, executed.namespace)

    @cache
    def authored(name: str) -> UserModule | None:
        return itself if name == itself.name else executed.user_modules(name)

    modules = map(authored, sorted({*executed.imported, *executed.outside}))
    known = with_imported_parameters(own, [each for each in modules if each is not None])
    return known, {each: resolve_parameter(each, known, itself.name, authored) for each in given}


def spec_classes(
    tree: ast.Module, source: SourceFile, namespace: Mapping[str, object], module: str
) -> tuple[SpecClass, ...]:
    """Give the subclasses of `Spec` that the module defines, in the order of the source."""
    nodes = {node.name: node for node in module_classes(tree)}
    found: list[SpecClass] = []
    for name, node in nodes.items():
        cls = namespace.get(name)
        if isinstance(cls, type) and issubclass(cls, Spec) and cls.__module__ == module:
            mark = vars(cls).get(VARIANT)
            variant = mark if isinstance(mark, VariantMark) else None
            found.append(SpecClass(name, cls, variant, node, source.name_span(node)))
    return tuple(found)


def _parameters(
    declarations: Declarations,
    values: Mapping[str, LiteralValue],
    namespace: Mapping[str, object],
) -> tuple[ParameterValue, ...]:
    return tuple(
        ParameterValue(
            name,
            _evaluated(values[name], namespace),
            _evaluated(declared.default, namespace),
            declared.of,
            declared.span,
        )
        for name, declared in declarations.parameters.items()
    )


def _evaluated(value: LiteralValue, namespace: Mapping[str, object]) -> object:
    match value:
        case EnumLiteral(enum, name):
            member = getattr(namespace[enum], name)
            return member if isinstance(member, Enum) else int(member)
        case RecordLiteral(name, parts):
            record = namespace[name]
            made = tuple(_evaluated(each, namespace) for each in parts)
            return record(*made) if callable(record) else made
        case tuple():
            return tuple(_evaluated(each, namespace) for each in value)
        case _:
            return value


def _hash(source: SourceFile, imported: Mapping[str, UserModule]) -> str:
    """Hash the texts, with the line ends of all systems alike."""
    digest = hashlib.sha256("\n".join(source.lines).encode())
    for name, module in sorted(imported.items()):
        text = "\n".join(module.source.lines)
        digest.update(f"\0{name}\0{len(text)}\0{text}".encode())
    return f"sha256:{digest.hexdigest()}"


def _file(path: str) -> Span:
    return Span(path, 0, 0, 0, 0)
