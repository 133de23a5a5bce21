"""Load a spec file: parse it, apply parameter overrides, execute it, collect its specs."""

from __future__ import annotations

import ast
import hashlib
import sys
from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import field, replace
from enum import Enum
from functools import cache, cached_property
from pathlib import Path
from typing import Final, NamedTuple

from modelcheck.lang import Spec
from modelcheck.lang.marks import ALIASES, MARK, VARIANT, Mark, Role, VariantMark
from modelcheck.lang.sorts import SortMeta
from modelcheck.loader.definition_graph import DefinitionGraph
from modelcheck.loader.errors.classes import InstalledBase, InstalledMixin
from modelcheck.loader.errors.loading import ComputedConstant, NoSpec, SeveralSpecs, UnknownClass
from modelcheck.loader.execution import ExecutedModule, ModuleRunner, UserModule
from modelcheck.loader.import_hooks import ParameterOverrides
from modelcheck.loader.parameter_overrides import evaluate_overrides, split_history_settings
from modelcheck.loader.redefinitions import (
    check_assumed_exceptions,
    check_empty_sorts,
    check_replaced_helpers,
    check_unreachable_definitions,
)
from modelcheck.loader.syntax.parameters import (
    Declarations,
    EnumLiteral,
    LiteralValue,
    ParameterDeclaration,
    ParameterValue,
    RecordLiteral,
    find_parameters,
)
from modelcheck.loader.syntax.parsed_module import declaration_errors, parse_module
from modelcheck.loader.syntax.parser import read_source
from modelcheck.loader.syntax.traversal import module_classes
from modelcheck.loader.user_modules import is_component_module
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.frozen import Memoisable, frozen
from modelcheck.source.quoting import did_you_mean, quote_names
from modelcheck.source.span import SourceFile, Span, file_span

IMPORT_LIMIT_S: Final = 5.0
"""The time limit for executing a spec's module; a typical one takes milliseconds."""


class SpecClass(NamedTuple):
    """A `Spec` subclass in a file; `variant` is its own `@variant`, never an inherited one."""

    name: str
    cls: type[Spec]
    variant: VariantMark | None
    node: ast.ClassDef
    span: Span

    @property
    def breaks(self) -> tuple[str, ...]:
        """The claims that this variant is declared to violate."""
        return () if self.variant is None else self.variant.breaks

    @property
    def aliases(self) -> tuple[tuple[str, str], ...]:
        """The arguments of `@aliases`, inherited ones included."""
        return tuple(getattr(self.cls, ALIASES, {}).items())

    def is_auxiliary(self, specs: Collection[SpecClass]) -> bool:
        """Return whether it only adapts an imported spec for another of `specs`.

        That is a chain of subclasses of an imported spec that add only actions, the last of which
        another spec refines.
        """
        return any(
            mark.abstract is target.cls and self in target.adapter_chain(specs)
            for spec in specs
            for mark in spec.own_marks()
            for target in specs
        )

    def adapter_chain(self, specs: Collection[SpecClass]) -> list[SpecClass]:
        """Return this class and its bases in `specs`, if they only add actions to an import."""
        chain = [spec for spec in specs if spec.cls in self.cls.__mro__]
        parents = {spec.cls.__mro__[1] for spec in chain} - {spec.cls for spec in chain}
        extends_import = all(
            parent is not Spec and parent.__module__ != self.cls.__module__ for parent in parents
        )
        roles = {mark.role for spec in chain for mark in spec.own_marks()}
        return chain if extends_import and roles <= {Role.ACTION} else []

    def own_marks(self) -> list[Mark]:
        """Return the marks of the decorated methods that the class itself defines."""
        marks = (getattr(member, MARK, None) for member in vars(self.cls).values())
        return [mark for mark in marks if isinstance(mark, Mark)]


@frozen(eq=False)
class LoadedFile(Memoisable):
    """A spec file, executed with its parameters.

    `tree` is the source as written; `namespace` reflects the overrides.  No module stays in
    `sys.modules`, so `typing.get_type_hints` needs, for each class of the MRO, the `namespace` of
    `local_module(cls.__module__)` as its `globalns`.
    """

    path: str
    source: SourceFile
    tree: ast.Module = field(repr=False)
    name: str
    namespace: Mapping[str, object] = field(repr=False)
    specs: tuple[SpecClass, ...]
    parameters: tuple[ParameterValue, ...]
    imported: Mapping[str, UserModule]
    """The imported modules from the spec's folder, and bundled components, by name."""
    hash: str
    executed: ExecutedModule = field(repr=False)
    class_parameters: tuple[ParameterValue, ...] = ()
    """The constants of spec classes that are overridden."""
    refined_modules: tuple[str, ...] = ()
    """The modules that take their parameter values from this file."""
    resolved_names: Mapping[str, str] = field(default_factory=dict[str, str])
    """For each overridden name, the parameter that it resolves to."""
    history_settings: Mapping[str, str] = field(default_factory=dict[str, str])
    """The values of the built-in parameters, such as `History.promises`, that are given."""
    overrides: Mapping[str, str] = field(default_factory=dict[str, str])
    """The `parameters` of `load_spec_file`, with which it can be loaded again."""

    @property
    def has_bundled_source(self) -> bool:
        """Whether `hash` covers bundled components, and so may differ between releases."""
        return any(map(is_component_module, self.imported))

    def main_specs(self) -> tuple[SpecClass, ...]:
        """Return the specs that are not variants and do not merely serve another, in source order.

        Raises: `SpecError` (MC105) if there is none.
        """
        specs = [spec for spec in self.specs if spec.variant is None]
        if not specs:
            hint = f"name one, as in `{self.path}::{self.specs[0].name}`"
            raise SpecError(NoSpec(self.path, "has only variants", hint, span=file_span(self.path)))
        return tuple(
            x for x in specs if not (x.is_auxiliary(specs) or x.cls in self.incomplete_bases)
        )

    @cached_property
    def declarations(self) -> Declarations:
        """The file's own parameters and constants, with their values as written."""
        return find_parameters(self.tree, self.source)

    @cached_property
    def incomplete_bases(self) -> Mapping[type, tuple[str, ...]]:
        """The bases that are skipped, each with the stubs, if any, that it leaves to a subclass."""
        specs = [spec for spec in self.specs if spec.variant is None]
        if len(specs) <= 1:
            return {}
        from modelcheck.loader.incomplete_bases import find_incomplete_bases  # seldom needed

        nodes: dict[type, ast.ClassDef] = {
            spec.cls: spec.node for spec in specs if not spec.is_auxiliary(specs)
        }
        return find_incomplete_bases(nodes, self.user_module)

    def check_installed_bases(self, name: str) -> list[InstalledMixin]:
        """Return a warning for each installed mixin of the spec `name` with actions or claims.

        Neither engine reads the source of an installed package.
        Raises: `SpecError` (MC173) if a base that is itself a spec comes from one.
        """
        spec, warnings = self.get_spec(name), list[InstalledMixin]()
        known = {self.name, Spec.__module__, "__main__", *self.imported, *self.executed.external}
        for base in spec.cls.__mro__:
            if (module := base.__module__) in known:
                continue
            # A class from `exec` or `types.new_class` names a module that does not have it.
            if issubclass(base, Spec) and hasattr(sys.modules.get(module), base.__name__):
                raise SpecError(
                    InstalledBase(base.__name__, module, span=spec.span, is_mistake=True)
                )
            if any(hasattr(member, MARK) for member in vars(base).values()):
                warnings.append(InstalledMixin(base.__name__, module, span=spec.span))
        return warnings

    def main_spec(self) -> SpecClass:
        """Return the only one of `main_specs`.

        Raises: `SpecError` if there is none (MC105) or more than one (MC106).
        """
        specs = self.main_specs()
        if len(specs) > 1:
            names = ", ".join(f"`{spec.name}`" for spec in specs)
            hint = f"this needs one spec: name it, as in `{self.path}::{specs[0].name}`"
            raise SpecError(SeveralSpecs(self.path, names, hint, span=specs[1].span))
        return specs[0]  # pyright: ignore[reportGeneralTypeIssues]

    def get_spec(self, name: str) -> SpecClass:
        """Return the spec or variant `name`.

        Raises: `ConfigError` (MC103) if there is none.
        """
        by_name = {spec.name: spec for spec in self.specs}
        if name not in by_name:
            present = quote_names(by_name)
            hint = did_you_mean(name, list(by_name)) or "name one of these"
            raise ConfigError(UnknownClass(self.path, name, present, hint))
        return by_name[name]

    def local_module(self, module: str) -> UserModule | None:
        """Return the spec's own module, one from its folder or a component, by name."""
        if module == self.name:
            return self._own_module
        return self.imported.get(module)

    def external_namespace(self, module: str) -> dict[str, object]:
        """Return the globals of a module outside the spec's folder."""
        namespace = self.executed.external.get(module)
        return dict(vars(sys.modules[module]) if namespace is None else namespace)

    def user_module(self, module: str) -> UserModule | None:
        """Return a user module from any folder; components do not count."""
        return self._own_module if module == self.name else self.executed.find_user_module(module)

    def library_sources(self) -> list[SourceFile]:
        """Return the sources of the imported modules whose `Counter`s keep their zero counts."""
        return [file.source for file in self.imported.values() if file.origin.keeps_zero_counts]

    def local_modules(self) -> tuple[UserModule, ...]:
        """Return the spec's own module, followed by those in `imported`."""
        return self._own_module, *self.imported.values()

    def all_modules(self) -> tuple[UserModule, ...]:
        """Return `local_modules`, followed by the user's other modules, which it reads again."""
        return *self.local_modules(), *filter(None, map(self.user_module, self.executed.external))

    def sources_by_path(self) -> dict[str, SourceFile]:
        """Return the source of each of `local_modules`."""
        return {module.source.path: module.source for module in self.local_modules()}

    @cached_property
    def _own_module(self) -> UserModule:
        return _module_with_tree(self.name, self.source, self.namespace, self.tree)


def load_spec_file(
    path: Path,
    parameters: Mapping[str, str],
    *,
    shown: str | None = None,
    text: str | None = None,
    limit_s: float = IMPORT_LIMIT_S,
    checks_definitions: bool = True,
    requires_spec: bool = True,
) -> LoadedFile:
    """Parse and execute the file at `path`, with `parameters` overriding its defaults.

    Every call executes the file again.  Diagnostics call the file `shown`, by default `path`.
    `text` replaces the file's content.  Without `checks_definitions`, definitions that Python
    would ignore are accepted; without `requires_spec`, so is a file without a spec.
    Raises: `ConfigError` for an unreadable file (MC101) or bad parameters (MC111 to MC118);
    `SpecError` for source that is not a spec (MC104 to MC110, MC113, MC114, MC119, MC281, MC282).
    """
    name = str(path) if shown is None else shown
    source = read_source(path, name) if text is None else SourceFile(name, text, str(path))
    parsed = parse_module(source)
    tree, declarations, refined = parsed.tree, parsed.declarations, parsed.refined
    parameters, settings = split_history_settings(parameters)
    runner = ModuleRunner(
        path.resolve(), source, tree, declarations, bool(parameters), history_settings=settings
    )
    configuration, executed = _configure_and_run(runner, refined, parameters, limit_s)
    namespace, imported = executed.namespace, executed.imported
    own = _module_with_tree(runner.name, source, namespace, tree)
    _check_modules(own, imported.values(), checks_definitions=checks_definitions)
    effective = configuration.effective_parameters(declarations, executed)
    specs = find_spec_classes(tree, source, namespace, runner.name)
    _check_spec_classes(specs, executed)
    if requires_spec and not specs:
        problem = "has no class that derives from `Spec`"
        raise SpecError(NoSpec(source.path, problem, span=file_span(source.path)))
    return LoadedFile(
        path=source.path,
        source=source,
        tree=tree,
        name=runner.name,
        namespace=namespace,
        specs=specs,
        parameters=configuration.evaluate(effective, namespace),
        class_parameters=configuration.evaluate(configuration.class_constants, namespace),
        imported=imported,
        hash=_hash_sources(source, imported),
        executed=executed,
        refined_modules=refined,
        resolved_names=configuration.resolved_names,
        history_settings=settings,
        overrides={**parameters, **settings},
    )


class _Configuration(NamedTuple):
    """The parameter values with which a file is executed."""

    declarations: Declarations
    """The file's parameters, and those of its imports if an override may refer to them."""
    resolved_names: Mapping[str, str]
    """For each overridden name, the parameter that it resolves to."""
    class_constants: Mapping[str, ParameterDeclaration]
    """The constants of spec classes that are overridden."""
    own_values: Mapping[str, LiteralValue]
    """The values of the file's own parameters, and of `class_constants`."""
    imported_values: ParameterOverrides

    def is_overridden(self, name: str) -> bool:
        return name in self.resolved_names.values()

    def effective_parameters(
        self, own: Declarations, executed: ExecutedModule
    ) -> dict[str, ParameterDeclaration]:
        """Return the `own` parameters that the file has not assigned again.

        Raises: `ConfigError` if such an assignment has undone an override.
        """
        values = {"": self.own_values, **self.imported_values}
        reassigned = _reassigned_parameters(self.declarations, values, executed)
        why, hint = "assigned again later", "remove the other assignment or import of this name"
        errors = [
            ComputedConstant(declared.name, why, hint, span=declared.span)
            for name, declared in reassigned.items()
            if self.is_overridden(name)
        ]
        if errors:
            raise ConfigError(*errors)
        return {
            name: declared for name, declared in own.parameters.items() if name not in reassigned
        }

    def evaluate(
        self, parameters: Mapping[str, ParameterDeclaration], namespace: Mapping[str, object]
    ) -> tuple[ParameterValue, ...]:
        """Return the values and defaults of `parameters`, as objects of the executed file."""
        return tuple(
            ParameterValue(
                name,
                _evaluate_literal(self.own_values[name], namespace),
                _evaluate_literal(declared.default, namespace),
                declared.kind,
                declared.span,
            )
            for name, declared in parameters.items()
            if not declared.is_implicit or self.is_overridden(name)
        )


def _configure_and_run(
    runner: ModuleRunner, refined: Collection[str], overrides: Mapping[str, str], limit_s: float
) -> tuple[_Configuration, ExecutedModule]:
    """Resolve and evaluate the overrides, and execute the file with them.

    Only an execution shows which modules the file imports.  So an override of an imported
    parameter needs a first one, which is repeated unless it has used the right values already.
    """
    declarations, names = runner.declarations, {name: name for name in overrides}
    first: _InitialImport | None = None
    if _may_be_imported_parameter(declarations, overrides):
        first = _run_initial_import(runner, refined, overrides, limit_s)
        declarations, names = _resolve_override_names(runner, first.executed, overrides)
    # If two names mean one parameter, the later wins, as `-p` does over a manifest.
    texts = {names[name]: text for name, text in overrides.items()}
    settable = declarations.with_class_constants()
    evaluated = evaluate_overrides(settable, texts)
    of_modules = {name: evaluated.pop(name) for name in declarations.parameters}
    # Without an override, each class keeps its own value.
    class_constants = {name: settable.parameters[name] for name in evaluated if name in texts}
    by_module = _group_by_module(of_modules, texts)
    values = by_module.pop("")
    module_overrides = _propagated_overrides(refined, values, by_module)
    values |= {name: evaluated[name] for name in class_constants}
    configuration = _Configuration(declarations, names, class_constants, values, by_module)
    if first is not None and (first.values, first.module_overrides) == (values, module_overrides):
        return configuration, first.executed
    runner = replace(runner, module_overrides=module_overrides)
    return configuration, runner.run(values if overrides else None, limit_s)


def _check_modules(
    own: UserModule, imported: Iterable[UserModule], *, checks_definitions: bool
) -> None:
    """Raise `SpecError` with the errors of the first check that the user's modules fail."""
    others = [module for module in imported if not is_component_module(module.name)]
    _reject_if_any(error for module in others for error in declaration_errors(module.source))
    modules = (own, *others)
    if checks_definitions:
        _reject_if_any(
            error for module in modules for error in check_unreachable_definitions(module)
        )
    _reject_if_any(check_empty_sorts(modules))


def _check_spec_classes(specs: Iterable[SpecClass], executed: ExecutedModule) -> None:
    """Raise `SpecError` with the errors of all classes."""
    imported = (module.namespace for module in executed.imported.values())
    namespaces = [executed.namespace, *imported, *executed.external.values()]
    errors: list[Diagnostic] = []
    for spec in specs:
        errors += check_replaced_helpers(spec.cls, namespaces, spec.span)
        errors += check_assumed_exceptions(spec.cls, namespaces, spec.span)
    _reject_if_any(errors)


def _reject_if_any(errors: Iterable[Diagnostic]) -> None:
    if diagnostics := tuple(errors):
        raise SpecError(*diagnostics)


def _module_with_tree(
    name: str, source: SourceFile, namespace: Mapping[str, object], tree: ast.Module
) -> UserModule:
    # Nodes are compared by identity, and `cached_ast` may have dropped this tree by then.
    module = UserModule(name, source, namespace)
    vars(module)["tree"] = tree  # Prime the cached property.
    return module


def _may_be_imported_parameter(own: Declarations, overrides: Mapping[str, str]) -> bool:
    """Return whether an override may name, or refer to, a parameter of an imported module."""
    imported_names = (
        own.imported.keys() | overrides.keys() if "*" in own.imported else own.imported.keys()
    )
    known = own.parameters.keys() | {name for name in own.class_constants if "." in name}
    return any(
        (name not in known and ("." in name or name in imported_names)) or "." in text
        for name, text in overrides.items()
    )


class _InitialImport(NamedTuple):
    """A first execution, which discovers the imported modules, and the values that it used."""

    executed: ExecutedModule
    values: Mapping[str, LiteralValue]
    module_overrides: ParameterOverrides


def _run_initial_import(
    runner: ModuleRunner, refined: Iterable[str], overrides: Mapping[str, str], limit_s: float
) -> _InitialImport:
    """Execute the file with its defaults, except for integer overrides such as `module.N=3`.

    That is usually the final configuration, and some modules can be executed only once.
    """
    values = evaluate_overrides(runner.declarations, {})
    numbers: dict[str, dict[str, LiteralValue]] = {}
    for name, text in overrides.items():
        module, _, last = name.rpartition(".")
        if module and text.isdecimal():
            numbers.setdefault(module, {})[last] = int(text)

    def run(overrides: ParameterOverrides) -> _InitialImport:
        shared = _propagated_overrides(refined, values, overrides)
        configured = replace(runner, has_overrides=False, module_overrides=shared)
        return _InitialImport(configured.run(None, limit_s), values, shared)

    try:
        return run(numbers)
    except SpecError:
        return run({})  # Blame a bad number later, on the override.


def _propagated_overrides(
    refined: Iterable[str], values: Mapping[str, LiteralValue], overrides: ParameterOverrides
) -> dict[str, Mapping[str, LiteralValue]]:
    """Return `overrides`, plus the file's own `values` for each module in `refined`."""
    return {**overrides, **{name: {**values, **overrides.get(name, {})} for name in refined}}


def _resolve_override_names(
    runner: ModuleRunner, executed: ExecutedModule, names: Iterable[str]
) -> tuple[Declarations, dict[str, str]]:
    """Return the declarations including imported ones, and what each of `names` resolves to."""
    own, source = runner.declarations, runner.source
    own_module = UserModule(runner.name, source, executed.namespace)

    @cache
    def find_module(name: str) -> UserModule | None:
        return own_module if name == own_module.name else executed.find_user_module(name)

    modules = map(find_module, sorted({*executed.imported, *executed.external}))
    declarations = _with_imported_parameters(own, filter(None, modules))
    return declarations, {
        name: _resolve_parameter(name, declarations, own_module.name, find_module) for name in names
    }


def find_spec_classes(
    tree: ast.Module, source: SourceFile, namespace: Mapping[str, object], module: str
) -> tuple[SpecClass, ...]:
    """Return the `Spec` subclasses that a module defines, in source order."""
    nodes = {node.name: node for node in module_classes(tree)}
    specs: list[SpecClass] = []
    for name, node in nodes.items():
        cls = namespace.get(name)
        if isinstance(cls, type) and issubclass(cls, Spec) and cls.__module__ == module:
            mark = vars(cls).get(VARIANT)
            variant = mark if isinstance(mark, VariantMark) else None
            specs.append(SpecClass(name, cls, variant, node, source.name_span(node)))
    return tuple(specs)


def _reassigned_parameters(
    declarations: Declarations, values: ParameterOverrides, executed: ExecutedModule
) -> dict[str, ParameterDeclaration]:
    """Return the parameters that no longer have their `values`, which are grouped by module."""
    namespaces = {name: module.namespace for name, module in executed.imported.items()}
    namespaces |= {**executed.external, "": executed.namespace}
    reassigned: dict[str, ParameterDeclaration] = {}
    for qualified, declared in declarations.parameters.items():
        module, _, name = qualified.rpartition(".")
        value, namespace = values.get(module, {}).get(name), namespaces.get(module, {})
        if value is None or name not in namespace or declared.kind == "each" or _has_record(value):
            continue  # A record may be compared by identity.
        live, wanted = namespace[name], _evaluate_literal(value, namespace)
        if isinstance(live, SortMeta):
            live = len(live)
        elif isinstance(wanted, tuple) and isinstance(live, (list, set, frozenset)):
            wanted = [*wanted] if isinstance(live, list) else {*wanted}  # it was only converted
        if live != wanted:
            reassigned[qualified] = declared
    return reassigned


def _has_record(value: LiteralValue) -> bool:
    return (
        any(map(_has_record, value))
        if isinstance(value, tuple)
        else isinstance(value, RecordLiteral)
    )


def _evaluate_literal(value: LiteralValue, namespace: Mapping[str, object]) -> object:
    match value:
        case EnumLiteral(enum, name):
            member = getattr(namespace[enum], name)
            return member if isinstance(member, Enum) else int(member)
        case RecordLiteral(name, parts):
            record = namespace[name]
            fields = tuple(_evaluate_literal(part, namespace) for part in parts)
            return record(*fields) if callable(record) else fields
        case tuple():
            return tuple(_evaluate_literal(item, namespace) for item in value)
        case _:
            return value


def _hash_sources(source: SourceFile, imported: Mapping[str, UserModule]) -> str:
    """Hash the sources, ignoring the style of line endings."""
    digest = hashlib.sha256("\n".join(source.lines).encode())
    for name, module in sorted(imported.items()):
        text = "\n".join(module.source.lines)
        digest.update(f"\0{name}\0{len(text)}\0{text}".encode())
    return f"sha256:{digest.hexdigest()}"


# --- Resolve qualified parameter names, such as `switches.N`, in imported modules.
#
# An imported name resolves to its definition, and a sort declared with `size=N` to the parameter
# `N`.


def _with_imported_parameters(own: Declarations, modules: Iterable[UserModule]) -> Declarations:
    """Return `own` extended by the declarations of `modules`, under qualified names."""
    parameters, computed, enums = dict(own.parameters), dict(own.computed), dict(own.enums)
    for module in modules:
        declarations, prefix = find_parameters(module.tree, module.source), f"{module.name}."
        for name, declared in declarations.parameters.items():
            default = declared.default
            if isinstance(default, EnumLiteral):
                default = EnumLiteral(prefix + default.enum, default.name)
            sort = None if declared.sort is None else prefix + declared.sort
            parameters[prefix + name] = replace(
                declared, name=prefix + name, default=default, sort=sort
            )
        for name, constant in declarations.computed.items():
            computed[prefix + name] = replace(constant, name=prefix + name)
        enums |= {prefix + name: members for name, members in declarations.enums.items()}
    return replace(own, parameters=parameters, computed=computed, enums=enums)


def _resolve_parameter(
    name: str,
    declarations: Declarations,
    spec_module: str,
    modules: Callable[[str], UserModule | None],
) -> str:
    """Return the parameter that `name` refers to, or `name` itself if there is none."""
    graph, seen, current = DefinitionGraph(modules), set[str](), name
    while current not in declarations.parameters and current not in seen:
        seen.add(current)
        qualifier, _, last = current.rpartition(".")
        module, defined_name = graph.find_definition((qualifier or spec_module, last))
        current = defined_name if module == spec_module else f"{module}.{defined_name}"
        constant = declarations.computed.get(current)
        if "." in current and constant is not None and isinstance(constant.expression, ast.Name):
            current = f"{current.rpartition('.')[0]}.{constant.expression.id}".removeprefix(".")
    return current if current in declarations.parameters else name


def _group_by_module(
    values: Mapping[str, LiteralValue], overrides: Mapping[str, str]
) -> dict[str, dict[str, LiteralValue]]:
    """Group values by module, under their unqualified names.

    The spec's own module, `""`, gets all of its values; other modules get only their `overrides`.
    """
    groups: dict[str, dict[str, LiteralValue]] = {"": {}}
    for name, value in values.items():
        module, _, last = name.rpartition(".")
        if module and name not in overrides:
            continue
        if isinstance(value, EnumLiteral):
            value = EnumLiteral(value.enum.rpartition(".")[2], value.name)  # noqa: PLW2901
        groups.setdefault(module, {})[last] = value
    return groups
