"""Collect the fields and methods of a spec or component along its MRO."""

from __future__ import annotations

import ast
from collections import deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, is_dataclass, replace
from types import FunctionType
from typing import Any, ClassVar, Final, Generic, cast, get_origin

from modelcheck.frontend.errors.classes import (
    ClassAttribute,
    DuplicateName,
    NonSpecBase,
    ReservedMethod,
    SourceNotFound,
    UndecoratedOverride,
    UnknownDecorator,
    WrongSignature,
)
from modelcheck.frontend.errors.components import UnsupportedComponent
from modelcheck.frontend.errors.statements import AsynchronousCode
from modelcheck.frontend.loader.user_modules import is_component_module
from modelcheck.frontend.lowering.core.component_instances import Instance
from modelcheck.frontend.lowering.core.context import LoweringContext, LoweringError, SourceUnit
from modelcheck.frontend.lowering.core.types.type_error_messages import missing_annotation_error
from modelcheck.frontend.lowering.resolution.annotation_evaluation import (
    evaluate_annotation,
    evaluated_annotations,
    raw_annotations,
)
from modelcheck.frontend.lowering.resolution.component_instantiation import (
    CONSTRUCTOR,
    annotated_component_class,
    callback_owners,
    constructed_class,
    instantiate_component,
    is_implicit_init,
)
from modelcheck.frontend.lowering.resolution.container_options import with_container_options
from modelcheck.frontend.lowering.resolution.open_annotations import (
    UNKNOWN,
    fill_open_parts,
    is_open,
)
from modelcheck.frontend.lowering.resolution.plain_classes import is_plain_class
from modelcheck.frontend.lowering.resolution.record_classes import is_frozen
from modelcheck.frontend.lowering.resolution.self_attributes import (
    changed_attributes,
    initialised_attributes,
)
from modelcheck.frontend.lowering.resolution.source_lookup import find_source_unit
from modelcheck.frontend.lowering.resolution.type_analysis import analyse_annotation, is_ghost
from modelcheck.frontend.syntax.component_arguments import CLAIM_ROLES, MAX_NESTING, is_selected
from modelcheck.frontend.syntax.language_imports import find_api_imports
from modelcheck.frontend.syntax.traversal import module_classes
from modelcheck.ir.module import Field
from modelcheck.ir.type_relations.accessors import is_partial_type
from modelcheck.ir.types import NEVER, show_type
from modelcheck.lang import Component, Spec
from modelcheck.lang.marks import MARK, Mark, Role
from modelcheck.source.span import Span

_DECORATOR_HINTS: Final = {
    "classmethod": "write a module-level function, or a method with `self`",
    "cache": "remove the decorator",
    "lru_cache": "remove the decorator",
}
_COMPONENT_ROLES: Final = (Role.ACTION, Role.FAIR, *CLAIM_ROLES)
_COMPONENT_ROLE_HINTS: Final = {Role.INIT: "set its fields in `__init__`"}
_ROLE_DESCRIPTIONS: Final = {Role.ACTION: "the action", Role.INIT: "the @init"}


@dataclass(frozen=True)
class Method:
    """A method of a spec or component, with its defining class and its decorator's mark."""

    instance: Instance
    name: str
    owner: type
    function: Callable[..., object]
    mark: Mark | None
    unit: SourceUnit
    definition: ast.FunctionDef

    @property
    def span(self) -> Span:
        """The span of the method's name."""
        return self.unit.source.name_span(self.definition)

    @property
    def qualified_name(self) -> str:
        """The dotted name relative to the spec, such as `links.receive`."""
        return self.instance.qualified_name(self.name)


@dataclass(frozen=True)
class Members:
    """The fields and methods of a spec.

    Base classes come first, an override keeps the position of the original, and components come
    last.
    """

    fields: tuple[Field, ...]
    methods: tuple[Method, ...]

    def with_role(self, role: Role) -> list[tuple[Method, Mark]]:
        """Return the methods decorated with `role`, with their marks."""
        marks = [(each, each.mark) for each in self.methods]
        return [(each, mark) for each, mark in marks if mark is not None and mark.role is role]


def collect_members(context: LoweringContext) -> Members:
    """Collect the members of the context's spec class, reporting diagnostics to the context."""
    span = next(each.span for each in context.loaded.specs if each.cls is context.spec_class)
    return _MemberCollector(context, context.root, span).collect(())


@dataclass(frozen=True)
class _FirstDeclaration:
    """The kind and location of a name's first declaration."""

    kind: str
    owner: type
    line: int


def _check_unique_name(
    statement: ast.stmt, cls: type, unit: SourceUnit, declarations: dict[str, _FirstDeclaration]
) -> None:
    """Check that a member's name is unique; overriding an inherited member is allowed.

    Raises: `LoweringError` for a duplicate (MC178) or a name that Python mangles (MC165).
    """
    match statement:
        case ast.AnnAssign(target=ast.Name(id=name) as target):
            kind, span = "a field", unit.span(target)
        case ast.FunctionDef(name=name):
            kind, span = "a method", unit.source.name_span(statement)
        case _:
            return
    if name.startswith("__") and not name.endswith("__"):
        problem = f"mangled to `_{cls.__name__.lstrip('_')}{name}`"
        hint = f"write `_{name.lstrip('_')}`, with one underscore"
        raise LoweringError(ReservedMethod(name, problem, hint, span=span, keeps_meaning=True))
    current = _FirstDeclaration(kind, cls, span.line)
    previous = declarations.setdefault(name, current)
    if previous is current or (previous.owner is not cls and previous.kind == kind):
        return
    description = f"{previous.kind} of `{previous.owner.__name__}`"
    raise LoweringError(
        DuplicateName(name, description, previous.line, "rename one of them", span=span)
    )


def _defined_names(statement: ast.stmt) -> set[str]:
    match statement:
        case ast.FunctionDef(name=name) | ast.AsyncFunctionDef(name=name) | ast.ClassDef(name=name):
            return {name}
        case ast.AnnAssign(target=ast.Name(id=name)):
            return {name}
        case ast.Assign(targets=targets):
            return {each.id for each in targets if isinstance(each, ast.Name)}
        case _:
            return set()


def is_constant_annotation(annotation: object) -> bool:
    """Return whether an annotation is `Final` or `ClassVar`."""
    return any(each is (get_origin(annotation) or annotation) for each in (Final, ClassVar))


def _is_plain_descriptor(node: ast.FunctionDef, cls: type) -> bool:
    """Return whether a method is a read-only property or a static method, and nothing else."""
    member = vars(cls).get(node.name)
    is_getter = type(member) is property and member.fset is None and member.fdel is None
    return len(node.decorator_list) == 1 and (is_getter or type(member) is staticmethod)


def _find_class_definition(
    cls: type, context: LoweringContext, span: Span
) -> tuple[SourceUnit, ast.ClassDef]:
    unit = find_source_unit(cls.__module__, context, cls.__name__, span)
    nodes = [each for each in module_classes(unit.tree) if each.name == cls.__name__]
    if not nodes:
        raise LoweringError(SourceNotFound(cls.__name__, span=span))
    return unit, nodes[-1]


def _replaced_method_error(node: ast.FunctionDef, unit: SourceUnit) -> LoweringError:
    """Build the error for a method that was replaced or deleted after class creation."""
    problem = f"`{node.name}` is replaced or deleted after its class was created"
    hint = "define the method in the class body, and do not modify the class afterwards"
    return LoweringError(WrongSignature(problem, hint, span=unit.source.name_span(node)))


def _unknown_decorator_error(node: ast.FunctionDef, unit: SourceUnit) -> LoweringError:
    """Build the error for a method with an unknown decorator, or with several."""
    api = find_api_imports(unit.tree)
    others = [each for each in node.decorator_list if api.resolve(_decorator_callee(each)) is None]
    if not node.decorator_list:
        return LoweringError(UnknownDecorator(node.name, span=unit.source.name_span(node)))
    if not others and len(node.decorator_list) == 1:
        return _replaced_method_error(node, unit)
    if not others:
        problem = f"`{node.name}` has {len(node.decorator_list)} decorators"
        hint = "write one method for each decorator"
        return LoweringError(WrongSignature(problem, hint, span=unit.span(node.decorator_list[1])))
    name = ast.unparse(_decorator_callee(others[0]))
    diagnostic = UnknownDecorator(name, span=unit.span(others[0]))
    suggested = _DECORATOR_HINTS.get(name.rpartition(".")[2], diagnostic.instead)
    return LoweringError(
        replace(diagnostic, instead=suggested, keeps_meaning=name == "classmethod")
    )


def _decorator_callee(decorator: ast.expr) -> ast.expr:
    return decorator.func if isinstance(decorator, ast.Call) else decorator


class _MemberCollector:
    """Collects the members of one instance: the spec, or a component declared at `span`."""

    def __init__(self, context: LoweringContext, instance: Instance, span: Span) -> None:
        self.context = context
        self.instance = instance
        self.span = span
        self.base_class: type[Spec | Component] = Spec if instance.wiring is None else Component
        self.fields: dict[str, Field] = {}
        self.methods: dict[str, Method] = {}
        self.components: dict[str, tuple[object, Span]] = {}
        self.declarations: dict[str, _FirstDeclaration] = {}
        self.definitions: dict[ast.FunctionDef, tuple[type, SourceUnit]] = {}
        self.attributes: dict[str, tuple[ast.Name, ast.expr, type, SourceUnit]] = {}
        """The class attributes without an annotation, which are fields if they are changed."""

    def collect(self, enclosing: tuple[type, ...]) -> Members:
        """Collect the instance's members; `enclosing` lists the components that contain it."""
        for cls in reversed(self.instance.cls.__mro__):
            if issubclass(cls, self.base_class) and cls is not self.base_class:
                try:
                    unit, node = _find_class_definition(cls, self.context, self.span)
                except LoweringError as error:
                    self.context.report_error(error)
                    continue
                self._check_bases(cls, unit, node)
                self._collect_class(cls, unit, node)
        self._collect_undeclared_fields()
        collected: dict[str, Members] = {}
        pending = dict(self.components)

        def collect_after_owners(name: str) -> None:
            if name in pending:
                _, span = pending.pop(name)
                for each in callback_owners(name, self.instance, self.context, span):
                    collect_after_owners(each)
                collected[name] = self._collect_component(name, enclosing)

        for name in self.components:
            collect_after_owners(name)
        nested = [collected[name] for name in self.components]
        methods = filter(self._is_selected, self.methods.values())
        return Members(
            (*self.fields.values(), *(each for component in nested for each in component.fields)),
            (*methods, *(each for component in nested for each in component.methods)),
        )

    def _is_selected(self, method: Method) -> bool:
        """Return whether a method is anything but a claim that its component switches off."""
        is_claim = method.mark is not None and method.mark.role in CLAIM_ROLES
        return not is_claim or self._ask_component("has_claim", method.name)

    def _ask_component(self, selector: str, name: str) -> bool:
        wiring = self.instance.wiring
        if wiring is None:
            return True
        answer = is_selected(wiring.cls, wiring.things, selector, name, self.span, self.fields)
        if not isinstance(answer, bool):
            self.context.report(answer)
        return answer is True

    def _check_bases(self, cls: type, unit: SourceUnit, node: ast.ClassDef) -> None:
        """Report bases that are not specs, whose actions and claims would be ignored."""
        for base, base_node in zip(cls.__bases__, node.bases, strict=False):
            if not issubclass(base, self.base_class) and base is not Generic:
                for each in base.__mro__:
                    names = {*vars(each), *raw_annotations(each)}
                    self.instance.poisoned |= {name for name in names if not name.startswith("__")}
                span = unit.span(base_node)
                self.context.report(NonSpecBase(base.__name__, cls.__name__, span=span))

    def _collect_class(self, cls: type, unit: SourceUnit, node: ast.ClassDef) -> None:
        annotations = evaluated_annotations(cls, self.context)
        last = {each.name: each for each in node.body if isinstance(each, ast.FunctionDef)}
        self.definitions |= dict.fromkeys(last.values(), (cls, unit))
        for statement in node.body:
            try:
                _check_unique_name(statement, cls, unit, self.declarations)
                if not isinstance(statement, ast.FunctionDef) or last[statement.name] is statement:
                    self._collect_statement(statement, cls, unit, annotations)
            except LoweringError as error:
                self.instance.poisoned |= _defined_names(statement)
                self.context.report_error(error)

    def _collect_statement(
        self, statement: ast.stmt, cls: type, unit: SourceUnit, annotations: dict[str, object]
    ) -> None:
        match statement:
            case ast.Expr(value=ast.Constant()) | ast.Pass():
                return
            case ast.AnnAssign(target=ast.Name(id=name), value=ast.expr()) if (
                is_constant_annotation(annotations.get(name)) and name not in self.fields
            ):
                self.instance.constants.add(name)
            case ast.AnnAssign(ast.Name(id=name) as target, annotation, value):
                if value is not None:
                    self._set_default(target, value, cls, unit)
                if annotated_component_class(annotations.get(name)) is not None:
                    self.components[name] = annotations[name], unit.span(annotation)
                elif name not in self.instance.arguments and not self._is_redeclared(name, cls):
                    spans = unit.span(target), unit.span(annotation)
                    self._collect_field(name, cls, annotations.get(name), *spans)
            case ast.Assign(targets=[ast.Name(id=name) as target], value=value):
                self._set_default(target, value, cls, unit)
                self.attributes[name] = target, value, cls, unit
            case ast.Assign([_, _, *_] as targets, ast.Constant() as value):
                for each in targets:
                    single = ast.copy_location(ast.Assign([each], value), statement)
                    self._collect_statement(single, cls, unit, annotations)
            case ast.FunctionDef(name=name) if _is_plain_descriptor(statement, cls):
                if name in self.methods and self.methods.pop(name).mark is not None:
                    raise _unknown_decorator_error(statement, unit)
            case ast.FunctionDef(name=name) if name == CONSTRUCTOR and self.base_class is Component:
                return
            case ast.FunctionDef(name=name):
                self.methods[name] = self._build_method(statement, cls, unit)
            case ast.AsyncFunctionDef():
                raise LoweringError(AsynchronousCode("async", span=unit.span(statement)))
            case ast.AnnAssign(target=target) | ast.Assign(targets=[target, *_]):
                raise LoweringError(ClassAttribute(ast.unparse(target), span=unit.span(target)))
            case _:
                text = ast.unparse(statement).split("\n")[0]
                raise LoweringError(ClassAttribute(text, span=unit.span(statement)))

    def _set_default(self, target: ast.Name, value: ast.expr, cls: type, unit: SourceUnit) -> None:
        name = target.id
        is_code = callable(vars(cls).get(name)) or hasattr(vars(cls).get(name), "__get__")
        is_taken = name in self.methods or name in self.instance.arguments
        if (
            is_code
            or is_taken
            or name.startswith("__")
            or isinstance(getattr(cls, name), Component)
        ):
            raise LoweringError(ClassAttribute(name, span=unit.span(target)))
        self.instance.defaults[name] = cls, value

    def _collect_undeclared_fields(self) -> None:
        """Add the fields that only a default or the initialiser introduces."""
        instance = self.instance
        undeclared: dict[str, tuple[type, object, Span]] = {}
        if self.attributes:
            changed = {name for each in self.definitions for name in changed_attributes(each)}
            for name, (target, _, cls, unit) in self.attributes.items():
                if name in changed or self._holds_mutable_objects(name):
                    undeclared[name] = cls, Any, unit.span(target)
                elif name not in self.fields:
                    instance.constants.add(name)
                    del instance.defaults[name]
        by_name: dict[str, list[ast.FunctionDef]] = {}
        for each in self.definitions:
            by_name.setdefault(each.name, []).append(each)
        initialisers = [e.definition for e in self.methods.values() if e.mark == Mark(Role.INIT)]
        for initialiser in initialisers or by_name.get(CONSTRUCTOR, [])[-1:]:
            for definition, node, text in initialised_attributes(initialiser, by_name):
                cls, unit = self.definitions[definition]
                annotation = text and evaluate_annotation(ast.unparse(text), unit.namespace)
                if not hasattr(instance.cls, node.attr):
                    undeclared.setdefault(node.attr, (cls, annotation or Any, unit.span(node)))
        declared = {*self.fields, *self.components, *instance.arguments, *instance.poisoned}
        for name, (cls, annotation, span) in undeclared.items():
            if name in declared:
                continue
            if self._is_undeclared_component(name, span):
                is_typed = annotated_component_class(annotation) and get_origin(annotation)
                self.components[name] = annotation if is_typed else None, span
            else:
                try:
                    self._collect_field(name, cls, annotation, span, span)
                except LoweringError as error:
                    self.context.report_error(error)
        instance.defaults = {n: each for n, each in instance.defaults.items() if n in self.fields}

    def _is_undeclared_component(self, name: str, span: Span) -> bool:
        cls = constructed_class(name, self.instance, self.context, span)
        inference = self.context.inference
        if cls is None or cls.has_claim is not Component.has_claim:
            return cls is not None
        inference.has_undeclared_components = True
        return inference.compiles_undeclared_components

    def _holds_mutable_objects(self, name: str) -> bool:
        """Return whether a spec's attribute, not named like a constant, holds a mutable record.

        Such a record usually changes through its methods or an alias, which the syntax hides.
        """

        def is_or_holds(value: object) -> bool:
            if isinstance(value, dict):
                return any(map(is_or_holds, cast("dict[object, object]", value).values()))
            if isinstance(value, (list, tuple, deque)):
                return any(map(is_or_holds, cast("Iterable[object]", value)))
            cls = type(value)
            return is_plain_class(cls, self.context) or (is_dataclass(cls) and not is_frozen(cls))

        is_candidate = self.base_class is Spec and not name.isupper()
        return is_candidate and is_or_holds(getattr(self.instance.cls, name, None))

    def _is_redeclared(self, name: str, cls: type) -> bool:
        """Return whether a subclass of the component `cls` redeclares the field with bounds."""
        mro = self.instance.cls.__mro__ if self.base_class is Component else ()
        derived = mro[: mro.index(cls)] if cls in mro else ()
        return any(name in raw_annotations(each) for each in derived)

    def _collect_field(
        self, name: str, cls: type, annotation: object, name_span: Span, annotation_span: Span
    ) -> None:
        if not self._ask_component("has_field", name):
            self.instance.omitted_fields.add(name)
            return
        type_arguments = {**self.instance.type_arguments, UNKNOWN: NEVER}
        # A library component's type can only be wrong through the user's declaration.
        is_user_class = not is_component_module(cls.__module__)
        span = annotation_span if is_user_class else self.span
        self.instance.poisoned.add(name)
        type_ = analyse_annotation(
            fill_open_parts(annotation), self.context, span, bounded=True, variables=type_arguments
        )
        if is_open(annotation):
            self.instance.inferred_fields.add(name)
            type_ = self.context.inference.fields.get(self.instance.qualified_name(name), type_)
            if is_partial_type(type_):
                self.context.report(missing_annotation_error(type_, name, span))
        self.instance.poisoned.discard(name)
        unit = find_source_unit(cls.__module__, self.context, cls.__name__, span)
        type_ = with_container_options(type_, name, cls, unit, self.context)
        type_ = self.context.field_types.get(self.instance.qualified_name(name), type_)
        type_ = self.context.inference.field_type(self.instance.qualified_name(name), type_)
        previous = self.fields.get(name)
        if previous is not None and previous.type != type_:
            hint = "keep its type, or use another name"
            description = f"a field of type {show_type(previous.type)}"
            raise LoweringError(
                DuplicateName(name, description, previous.span.line, hint, span=name_span)
            )
        self.fields[name] = Field(
            self.instance.qualified_name(name), type_, is_ghost(annotation), span=name_span
        )
        self.instance.fields[name] = type_

    def _collect_component(self, name: str, enclosing: tuple[type, ...]) -> Members:
        """Instantiate the component in the field `name` and collect its members."""
        annotation, span = self.components[name]
        try:
            instance = instantiate_component(name, annotation, self.instance, self.context, span)
        except LoweringError as error:
            self.instance.poisoned.add(name)
            self.context.report_error(error)
            return Members((), ())
        if enclosing.count(instance.cls) == MAX_NESTING:
            self.instance.poisoned.add(name)
            problem = f"the component `{instance.cls.__name__}` contains itself"
            hint = "remove the field, or use another component type"
            self.context.report(UnsupportedComponent(problem, hint, span=span))
            return Members((), ())
        self.instance.components[name] = instance
        return _MemberCollector(self.context, instance, span).collect((*enclosing, instance.cls))

    def _build_method(self, node: ast.FunctionDef, cls: type, unit: SourceUnit) -> Method:
        function = vars(cls).get(node.name)
        previous = self.methods.get(node.name)
        span = unit.source.name_span(node)
        if node.name == CONSTRUCTOR and is_implicit_init(function, self.instance.cls):
            return Method(self.instance, node.name, cls, function, Mark(Role.INIT), unit, node)
        if node.name.startswith("__") and node.name.endswith("__"):
            raise LoweringError(ReservedMethod(node.name, span=span))
        mark = getattr(function, MARK, None)
        decorators = len(node.decorator_list)
        if not isinstance(function, FunctionType) or decorators != (1 if mark is not None else 0):
            raise _unknown_decorator_error(node, unit)
        if function.__qualname__ != f"{cls.__qualname__}.{node.name}":
            raise _replaced_method_error(node, unit)
        if mark is None and previous is not None and previous.mark is not None:
            role = previous.mark.role
            description = _ROLE_DESCRIPTIONS.get(role, f"the @{role.value}")
            base = previous.owner.__name__
            raise LoweringError(
                UndecoratedOverride(node.name, description, base, role.value, span=span)
            )
        valid_mark = mark if isinstance(mark, Mark) else None
        if (
            self.base_class is Component
            and valid_mark is not None
            and valid_mark.role not in _COMPONENT_ROLES
        ):
            problem = f"a component cannot have a `@{valid_mark.role.value}` method"
            hint = _COMPONENT_ROLE_HINTS.get(
                valid_mark.role, "move it to the spec, where it can read the component's fields"
            )
            raise LoweringError(UnsupportedComponent(problem, hint, span=span))
        return Method(self.instance, node.name, cls, function, valid_mark, unit, node)
