"""Collect the fields, components and decorated methods of a spec class from its source."""

from __future__ import annotations

import ast
import inspect
from collections import Counter
from collections.abc import Collection, Hashable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from types import FunctionType
from typing import ClassVar, Final, cast, get_args, get_origin

from modelcheck.frontend.errors.classes import (
    SourceNotFound,
    UndecoratedOverride,
    UnknownDecorator,
    WrongSignature,
)
from modelcheck.frontend.errors.components import ComponentNotInstantiated, UnsupportedComponent
from modelcheck.frontend.loader.execution import UserModule
from modelcheck.frontend.loader.loader import LoadedFile
from modelcheck.frontend.lowering.resolution.annotation_evaluation import (
    evaluate_annotation,
    raw_annotations,
)
from modelcheck.frontend.lowering.resolution.self_attributes import changed_attributes
from modelcheck.frontend.lowering.resolution.type_analysis import is_ghost
from modelcheck.frontend.python_tier.constructor_calls import (
    constant_arguments,
    constructed_by_argument,
    element_arguments,
    element_hints,
)
from modelcheck.frontend.python_tier.type_hints import HintAnalyser, Variables
from modelcheck.frontend.syntax.component_arguments import (
    CLAIM_ROLES,
    MAX_NESTING,
    Factory,
    as_factory,
    class_constants,
    is_selected,
    selects_claims,
)
from modelcheck.frontend.syntax.generic_bases import inherited_variables
from modelcheck.frontend.syntax.guards.leading_guards import MethodSite
from modelcheck.frontend.syntax.language_imports import find_api_imports
from modelcheck.ir.module import Field
from modelcheck.ir.opaque import OPAQUE
from modelcheck.lang import Component, Spec
from modelcheck.lang.marks import MARK, Mark, Role
from modelcheck.lang.order import class_of, is_a
from modelcheck.lang.sorts import Sort
from modelcheck.runtime.description import ObjectDescription, TypeHint
from modelcheck.runtime.structure import PyObject, attributes_of
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span

_ROLE_NAMES: Final = frozenset(each.value for each in Role)


@dataclass(frozen=True)
class Method:
    """A decorated method of the spec or of the component at `path`."""

    path: str
    name: str
    function: PyObject
    mark: Mark
    definition: ast.FunctionDef
    module: UserModule
    site: MethodSite
    variables: Variables

    @property
    def qualified_name(self) -> str:
        return _join(self.path, self.name)

    @property
    def span(self) -> Span:
        return self.module.source.name_span(self.definition)


@dataclass(frozen=True)
class _Class:
    """A class in the MRO whose source is known."""

    cls: type[PyObject]
    module: UserModule
    node: ast.ClassDef


@dataclass
class MemberCollector:
    """Collects members in the order of the compiled front end: base classes first, components last.

    A field is an annotated attribute, or one that a method may change through `self`.
    """

    loaded: LoadedFile
    hints: HintAnalyser
    fields: list[Field] = field(default_factory=list[Field])
    methods: list[Method] = field(default_factory=list[Method])
    diagnostics: list[Diagnostic] = field(default_factory=list[Diagnostic])
    declarations: dict[str, Span] = field(default_factory=dict[str, Span])
    """Where each component is declared, by its path."""

    def collect(
        self,
        cls: type[PyObject],
        path: str,
        annotation: object,
        given: Variables,
        span: Span,
        constants: Mapping[str, object],
        enclosing: tuple[type, ...] = (),
    ) -> ObjectDescription:
        """Describe an instance of `cls`, declared at `span`, whose owner binds `given`.

        `constants` are the arguments of its constructor that are known before `@init` runs.
        """
        self.declarations[path] = span
        classes = [*self._classes_with_source(cls, span)]
        variables = self._type_variables(cls, annotation, given, classes)
        variables = {**variables, **element_hints(cls, constants)}
        attributes = _annotated_attributes(classes)
        for name, where in _changing_class_attributes(cls, classes):
            attributes.setdefault(name, where)
        constructed: dict[str, Factory] = {}
        sites = [(each.node, each.module) for each in classes]
        for name, where, value in _assigned_attributes(classes):
            if not hasattr(inspect.getattr_static(cls, name, None), "__set__"):
                attributes.setdefault(name, where)
            if factory := constructed_by_argument(name, sites, constants) or as_factory(value):
                constructed[name] = factory
        hidden = _hidden_attributes(cls, path, classes, attributes)
        fields: dict[str, TypeHint] = {}
        selections: dict[tuple[str, str], bool] = {}

        def ask_component(selector: str, name: str) -> bool:
            if not path or getattr(cls, selector) is getattr(Component, selector):
                return True
            answer = is_selected(cls, constants, selector, name, span, fields)
            if not isinstance(answer, bool):
                self._report(answer)
            selections[selector, name] = answer is True
            return answer is True

        nested: dict[str, tuple[Factory, object, Span]] = {}
        for name, (owner, declared, where) in attributes.items():
            component = constructed.get(name) or as_factory(get_origin(declared) or declared)
            if name in hidden:
                continue
            if component is not None:
                nested[name] = component, declared, where
                continue
            if not ask_component("has_field", name):
                continue
            hint = self.hints.analyse(declared, owner.module.namespace, variables)
            fields[name] = TypeHint() if declared is None else hint
            self.fields.append(Field(_join(path, name), OPAQUE, is_ghost(declared), span=where))
        methods = self._collect_methods(cls, path, classes, variables)
        self.methods += (
            each
            for each in methods
            if each.mark.role not in CLAIM_ROLES or ask_component("has_claim", each.name)
        )
        unchanged = (n for each in classes for n in vars(each.cls) if n not in attributes)
        own = class_constants(
            cls, (n for n in unchanged if not hasattr(inspect.getattr_static(cls, n), "__get__"))
        )
        components: dict[str, ObjectDescription] = {}
        for name, (component, declared, where) in nested.items():
            if enclosing.count(component.cls) == MAX_NESTING:
                problem = f"the component `{component.cls.__name__}` contains itself"
                hint = "remove the field"
                self._report(UnsupportedComponent(problem, hint, span=where))
            else:
                inner = _join(path, name)
                known = constant_arguments(component, name, sites, constants, own, self._report)
                components[name] = self.collect(
                    component.cls,
                    inner,
                    declared,
                    variables,
                    where,
                    known,
                    (*enclosing, component.cls),
                )
        return ObjectDescription(
            path,
            cls,
            fields,
            tuple(hidden),
            components,
            selections,
            element_arguments(cls, constants),
        )

    def _report(self, diagnostic: Diagnostic) -> None:
        self.diagnostics.append(diagnostic)

    def _classes_with_source(self, cls: type[PyObject], span: Span) -> Iterator[_Class]:
        for base in reversed(cls.__mro__):
            module = self.loaded.local_module(base.__module__) or self.loaded.user_module(
                base.__module__
            )
            nodes = [
                each
                for each in (ast.walk(module.tree) if module else ())
                if isinstance(each, ast.ClassDef) and each.name == base.__name__
            ]
            if module and nodes:
                self._check_class_attributes(base, module, nodes[-1])
                yield _Class(base, module, nodes[-1])
            elif issubclass(base, Spec | Component) and base not in {Spec, Component}:
                self._report(SourceNotFound(base.__name__, span=span))

    def _check_class_attributes(self, cls: type, module: UserModule, node: ast.ClassDef) -> None:
        """Report a history that the class body constructs, whose claims would be ignored."""
        for each in node.body:
            match each:
                case (
                    ast.Assign(targets=[ast.Name(id=name)])
                    | ast.AnnAssign(target=ast.Name(id=name))
                ) if selects_claims(class_of(vars(cls).get(name))):
                    problem = "a class attribute is not part of the state"
                    hint = f"move it to `@init` or `__init__`, as `self.{name} = ...`"
                    span = module.source.span(each)
                    self._report(ComponentNotInstantiated(name, problem, hint, span=span))
                case _:
                    pass

    def _type_variables(
        self, cls: type[PyObject], annotation: object, given: Variables, classes: list[_Class]
    ) -> Variables:
        """Bind the type variables of a generic component and of its bases."""
        variables: dict[object, TypeHint] = {}
        bases = (base for each in cls.__mro__ for base in vars(each).get("__orig_bases__", ()))
        namespace = classes[-1].module.namespace if classes else dict[str, object]()
        for alias, scope in ((annotation, given), *((base, variables) for base in bases)):
            parameters = getattr(get_origin(alias), "__parameters__", ())
            hints = [self.hints.analyse(each, namespace, scope) for each in get_args(alias)]
            variables |= zip(parameters, hints, strict=False)
            if alias is annotation:
                inherited = inherited_variables(cls, get_origin(alias)).items()
                variables |= {own: variables[name] for own, name in inherited if name in variables}
        return variables

    def _collect_methods(
        self, cls: type[PyObject], path: str, classes: list[_Class], variables: Variables
    ) -> list[Method]:
        methods: dict[str, Method | None] = {}
        for each in classes:
            definitions = {
                node.name: node
                for node in each.node.body
                if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
            }
            for name, function in vars(each.cls).items():
                mark, overridden = getattr(function, MARK, None), methods.get(name)
                node = definitions.get(name) or _definition_of(function, each.module)
                if node is None and not isinstance(mark, Mark) and overridden is None:
                    continue
                methods[name] = None
                span = each.module.source.name_span(each.node)
                if not isinstance(node, ast.FunctionDef):
                    if mark or overridden:
                        self._report(SourceNotFound(name, span=span))
                elif self._is_marked(node, mark, overridden, each.module) and isinstance(
                    mark, Mark
                ):
                    site = MethodSite(cls, each.cls, each.module.tree, each.module.namespace)
                    methods[name] = Method(
                        path, name, function, mark, node, each.module, site, variables
                    )
        return [*filter(None, methods.values())]

    def _is_marked(
        self, node: ast.FunctionDef, mark: object, overridden: Method | None, module: UserModule
    ) -> bool:
        """Return whether a method has a role; report one whose role would be lost silently."""
        api, span = find_api_imports(module.tree), module.source.name_span(node)
        callees = [
            each.func if isinstance(each, ast.Call) else each for each in node.decorator_list
        ]
        roles = [each for each in callees if api.resolve(each) in _ROLE_NAMES]
        if len(roles) > 1:
            problem = f"`{node.name}` has {len(roles)} roles"
            self._report(WrongSignature(problem, "write one method for each", span=span))
        elif roles and mark is None:
            hint = f"put `@{ast.unparse(roles[0])}` above the other decorators"
            self._report(UnknownDecorator(ast.unparse(callees[0]), hint, span=span))
        elif mark is None and overridden is not None:
            role, base = overridden.mark.role.value, overridden.site.owner.__name__
            self._report(UndecoratedOverride(node.name, f"the @{role}", base, role, span=span))
        return mark is not None


def _join(path: str, name: str) -> str:
    return f"{path}.{name}" if path else name


def _hidden_attributes(
    cls: type[PyObject], path: str, classes: list[_Class], attributes: Collection[str]
) -> list[str]:
    """Return the attributes that are state but not fields, such as a component's arguments."""
    arguments = inspect.signature(cls.__init__).parameters if path else ()
    stores = Counter(name for name, _, _ in _assigned_attributes(classes))
    # A constructor's argument that is assigned again is an ordinary field.
    hidden = [
        name
        for name in attributes
        if name in arguments
        and stores[name] <= sum("__init__" in vars(each.cls) for each in classes)
    ]
    hidden += [n for n in dir(cls) if isinstance(getattr(cls, n, None), cached_property)]
    # A new component gets its own copy of each data attribute of its class.
    hidden += (
        [n for n in attributes_of(Component.__new__(cls)) if n not in attributes] if path else ()
    )
    return hidden


def _definition_of(function: object, module: UserModule) -> ast.FunctionDef | None:
    """Return the `def` of a function that a class takes from elsewhere in its module."""
    site = MethodSite(object, object, module.tree, module.namespace)
    found = site.definition_of(function) if isinstance(function, FunctionType) else None
    return found and found[0]


def _annotated_attributes(classes: list[_Class]) -> dict[str, tuple[_Class, object, Span]]:
    attributes: dict[str, tuple[_Class, object, Span]] = {}
    for each in classes:
        spans = {
            _mangled(node.target.id, each): each.module.source.span(node.target)
            for node in each.node.body
            if isinstance(node, ast.AnnAssign) and isinstance(node.target, ast.Name)
        }
        parameters = {p.__name__: p for p in getattr(each.cls, "__type_params__", ())}
        for name, raw in raw_annotations(each.cls).items():
            annotation = evaluate_annotation(raw, {**each.module.namespace, **parameters})
            qualifier = get_origin(annotation) or annotation
            if qualifier is not ClassVar and not (qualifier is Final and name in vars(each.cls)):
                span = spans.get(name) or each.module.source.name_span(each.node)
                attributes[name] = each, annotation, span
    return attributes


def _changing_class_attributes(
    cls: type[PyObject], classes: list[_Class]
) -> Iterator[tuple[str, tuple[_Class, object, Span]]]:
    """Yield the unannotated class attributes that a step may change.

    A change through an alias is not visible in the syntax, so a spec's mutable attribute counts
    unless it is named like a constant.
    """
    changed = {name for each in classes for name in changed_attributes(each.node)}
    for each in classes:
        statements = (node for node in each.node.body if isinstance(node, ast.Assign))
        for node in (
            node for it in statements for target in it.targets for node in ast.walk(target)
        ):
            if not isinstance(node, ast.Name) or node.id.endswith("__"):
                continue
            name = _mangled(node.id, each)
            value = inspect.getattr_static(cls, name, None)
            if callable(value) or hasattr(value, "__get__") or name not in vars(each.cls):
                continue
            is_suspect = issubclass(cls, Spec) and not name.isupper() and _is_mutable(value, each)
            if node.id in changed or is_suspect:
                yield name, (each, None, each.module.source.span(node))


def _is_mutable(value: object, owner: _Class) -> bool:
    """Return whether a value is or holds a collection or a user's object that can change."""
    if isinstance(value, tuple):
        return any(_is_mutable(each, owner) for each in cast("tuple[object, ...]", value))
    is_own = type(value).__module__ == owner.cls.__module__
    is_identity_hashed = type(value).__hash__ is object.__hash__ and not isinstance(value, Sort)
    return not isinstance(value, Hashable) or (is_own and is_identity_hashed)


def _assigned_attributes(
    classes: list[_Class],
) -> Iterator[tuple[str, tuple[_Class, object, Span], object]]:
    """Yield each `self.name = callee(...)`, as its name, declaration and callee if there is one."""
    for each in classes:
        site = MethodSite(each.cls, each.cls, each.module.tree, each.module.namespace)
        for method in each.node.body:
            if not isinstance(method, ast.FunctionDef) or not method.args.args:
                continue
            if is_a(vars(each.cls).get(method.name), (staticmethod, classmethod)):
                continue
            nodes = [*ast.walk(method)]
            statements = {
                node.targets[0] if isinstance(node, ast.Assign) else node.target: node
                for node in nodes
                if isinstance(node, ast.Assign | ast.AnnAssign)
            }
            targets = [
                node
                for node in nodes
                if isinstance(node, ast.Attribute)
                and isinstance(node.ctx, ast.Store)
                and getattr(node.value, "id", None) == method.args.args[0].arg
            ]
            for target in sorted(targets, key=lambda node: (node.lineno, node.col_offset)):
                statement = statements.get(target)
                annotation = None
                if isinstance(statement, ast.AnnAssign):
                    text = ast.unparse(statement.annotation)
                    annotation = evaluate_annotation(text, each.module.namespace)
                callee = getattr(statement and statement.value, "func", None)
                if isinstance(callee, ast.Subscript):
                    annotation = evaluate_annotation(ast.unparse(callee), each.module.namespace)
                    callee = callee.value
                declaration = each, annotation, each.module.source.span(target)
                yield _mangled(target.attr, each), declaration, callee and site.resolve(callee)


def _mangled(name: str, owner: _Class) -> str:
    is_private = name.startswith("__") and not name.endswith("__")
    return f"_{owner.cls.__name__.lstrip('_')}{name}" if is_private else name
