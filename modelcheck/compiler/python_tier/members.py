"""Describe the fields and components of a spec by `TypeHint`s, without the compiler's limits."""

from __future__ import annotations

import ast
import inspect
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from functools import cached_property
from typing import Any, ClassVar, Final, NamedTuple, TypeVar, cast, get_args, get_origin

from modelcheck.compiler.python_tier.type_hints import HintAnalyser, Variables
from modelcheck.ir.module import OPAQUE, Field
from modelcheck.lang import Component, Elements, Spec
from modelcheck.lang.history_arguments import HistoryArguments
from modelcheck.lang.lazy_annotations import raw_annotations, signature_of
from modelcheck.lang.sorts import Sort
from modelcheck.loader.declarations import classes
from modelcheck.loader.declarations.annotations import (
    annotation_scope,
    evaluate_annotation,
    evaluated_annotations,
    inherited_variables,
    is_ghost,
    type_variables,
)
from modelcheck.loader.declarations.component_defaults import default_errors, default_stores
from modelcheck.loader.declarations.history_arguments import infer_history_arguments
from modelcheck.loader.declarations.rules import check_role
from modelcheck.loader.errors.classes import SourceNotFound
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.component_arguments import (
    NOT_CONSTANT,
    Factory,
    argument_attributes,
    as_elements,
    as_factory,
    check_factory,
    check_options,
    class_constants,
    elements_error,
    evaluate_argument,
    selects_claims,
)
from modelcheck.loader.syntax.leading_guards import MethodSite
from modelcheck.loader.syntax.traversal import has_starred, of_type, walk
from modelcheck.loader.user_modules import is_component_module
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import Span
from modelcheck.tier_runtime.description import ObjectDescription, TypeHint
from modelcheck.tier_runtime.structure import PyObject, attributes_of


class _Attribute(NamedTuple):
    owner: classes.ClassBody
    annotation: object
    span: Span


@dataclass
class MemberCollector:
    """Collects members in the order of the compiled front end: base classes first, components last.

    A field is an annotated attribute, or one that a method may change through `self`.
    """

    loaded: LoadedFile
    hints: HintAnalyser
    opens_groups: bool | None = None
    fields: list[Field] = field(default_factory=list[Field])
    methods: list[classes.Method] = field(default_factory=list[classes.Method])
    diagnostics: list[Diagnostic] = field(default_factory=list[Diagnostic])
    declarations: dict[str, Span] = field(default_factory=dict[str, Span])
    """Where each component is declared, by its path."""
    variables: dict[str, dict[type, Variables]] = field(default_factory=dict)
    """The type variables of each component, by its path and the class that uses them."""
    field_hints: dict[str, TypeHint] = field(default_factory=dict[str, TypeHint])
    history_arguments: tuple[HistoryArguments, ...] = ()
    _parameter_hints: list[TypeHint] = field(default_factory=list[TypeHint])

    def parameter_hint(self, method: classes.Method, argument: ast.arg) -> TypeHint:
        scope = annotation_scope(method.owner, method.name, method.module.namespace)
        span = method.module.source.span(argument)
        hint = self.hints.analyse(
            method.annotation(argument), scope, self.variables[method.path][method.owner], span
        )
        self._parameter_hints.append(hint)
        return hint

    def warnings(self) -> tuple[Diagnostic, ...]:
        """Return the warnings about the fields and the parameters so far, in source order."""
        root = TypeHint(options=(*self.field_hints.values(), *self._parameter_hints))
        found = {warning for hint in root.walk() for warning in hint.warnings}
        return tuple(sorted(found, key=lambda warning: (warning.span, warning.message)))

    def collect(self, cls: type[PyObject], span: Span) -> ObjectDescription:
        """Describe the spec `cls`, which is defined at `span`."""
        inferred = infer_history_arguments(cls, self.loaded, opens_groups=self.opens_groups)
        self.history_arguments = inferred.histories
        return self._describe(
            classes.Declaration(self.loaded, cls, span, self.diagnostics.append), None, {}
        )

    def _describe(
        self, declaration: classes.Declaration, annotation: object, given: Variables
    ) -> ObjectDescription:
        """Describe an object whose owner annotates it, with the type variables `given`."""
        cls, path, bodies = declaration.cls, declaration.path, declaration.bodies
        constants = declaration.arguments
        self.declarations[path] = declaration.span
        variables = self.variables[path] = self._type_variables(declaration, annotation, given)
        invalid = default_errors(cls, self.loaded)
        self.diagnostics += invalid.values()
        attributes = _annotated_attributes(declaration)
        for name, attribute in _changing_class_attributes(cls, bodies):
            attributes.setdefault(name, attribute)
        stores = [
            store
            for body in bodies
            for method in body.statements
            if isinstance(method, ast.FunctionDef)
            for store in body.stores(method)
        ]
        stores += default_stores(cls, self.loaded).values()
        constructed: dict[str, Factory] = {}
        for store in stores:
            name, (callee, declared) = store.name, _callee_and_annotation(store)
            if not hasattr(inspect.getattr_static(cls, name, None), "__set__"):
                attribute = _Attribute(store.body, declared, store.span)
                if attributes.setdefault(name, attribute).annotation is None and store.annotation:
                    attributes[name] = attribute
            if factory := _constructed_by_argument(name, stores, constants) or as_factory(callee):
                constructed[name] = factory
        hidden = _hidden_attributes(declaration, stores, attributes)
        fields: dict[str, TypeHint] = {}
        nested: dict[str, tuple[Factory, object, Span]] = {}
        for name, (owner, declared, span) in attributes.items():
            if name in hidden or name in invalid:
                continue
            if factory := constructed.get(name) or as_factory(get_origin(declared) or declared):
                nested[name] = factory, declared, span
            elif declaration.has_field(name):
                scope = annotation_scope(owner.cls, name, owner.module.namespace)
                hint = self.hints.with_records(
                    self.hints.analyse(declared or Any, scope, variables[owner.cls], span)
                )
                fields[name] = self.field_hints[classes.qualify(path, name)] = hint
                self.fields.append(
                    Field(classes.qualify(path, name), OPAQUE, is_ghost(declared), span=span)
                )
        self.methods += filter(declaration.has_method, _decorated_methods(declaration))
        unchanged = (n for body in bodies for n in vars(body.cls) if n not in attributes)
        own = class_constants(
            cls, (n for n in unchanged if not hasattr(inspect.getattr_static(cls, n), "__get__"))
        )
        components: dict[str, ObjectDescription] = {}
        open_groups = {history.name for history in self.history_arguments if history.open_group}
        for name, (factory, declared, span) in nested.items():
            known = _constant_arguments(factory, name, stores, constants, own, declaration.report)
            if classes.qualify(path, name) in open_groups:
                known["open_group"] = True
            if inner := declaration.component(name, factory.cls, span, known):
                components[name] = self._describe(
                    inner, declared, variables[attributes[name].owner.cls]
                )
        selections, elements = declaration.selections, _element_arguments(cls, constants)
        return ObjectDescription(path, cls, fields, tuple(hidden), components, selections, elements)

    def _type_variables(
        self, declaration: classes.Declaration, annotation: object, given: Variables
    ) -> dict[type, Variables]:
        """Bind the type variables of each class in the MRO, since classes may share a `TypeVar`."""
        cls, bodies = declaration.cls, declaration.bodies
        namespace = bodies[-1].module.namespace if bodies else dict[str, object]()

        def bind(alias: object, scope: Variables) -> dict[object, TypeHint]:
            pairs = zip(type_variables(get_origin(alias)), get_args(alias), strict=False)
            return {
                variable: self.hints.analyse(argument, namespace, scope)
                for variable, argument in pairs
                if not isinstance(argument, TypeVar) or argument in scope
            }

        declared = bind(annotation, given)
        inherited = inherited_variables(cls, get_origin(annotation)).items()
        declared |= {own: declared[name] for own, name in inherited if name in declared}
        bound = defaultdict[object, dict[object, TypeHint]](dict, {cls: declared})
        for ancestor in cls.__mro__:
            for base in vars(ancestor).get("__orig_bases__", ()):
                origin: object = get_origin(base)
                bound[origin] |= bind(base, declared | bound[ancestor])
        # `Elements[T]` narrows `T` wherever it means what it does in the constructor.
        elements = _element_hints(cls, declaration.arguments)
        constructor = next(base for base in cls.__mro__ if "__init__" in vars(base))
        fallback = {name: hint for own in bound.values() for name, hint in own.items()}
        for variable in elements:
            is_own = variable in type_variables(constructor)
            wide = (bound[constructor] if is_own else fallback).get(variable)
            for own in bound.values():
                if own.get(variable) is wide:
                    own[variable] = elements[variable]
        return {base: fallback | elements | bound[base] for base in cls.__mro__}


def _decorated_methods(declaration: classes.Declaration) -> list[classes.Method]:
    methods: dict[str, classes.Method] = {}
    for body in declaration.bodies:
        for name, method in declaration.methods(body, methods).items():
            if method is None:
                declaration.report(SourceNotFound(name, span=body.span))
                methods.pop(name, None)
                continue
            for diagnostic in check_role(method):
                declaration.report(diagnostic)
            methods[name] = method
    return [method for method in methods.values() if method.mark]


def _callee_and_annotation(store: classes.Store) -> tuple[object, object]:
    """Return what a store calls, and its annotation, for which `Links[Node](...)` also serves."""
    callee, annotation, module = store.call and store.call.func, store.annotation, store.body.module
    if isinstance(callee, ast.Subscript):
        callee, annotation = callee.value, store.body.evaluate(callee)
    site = MethodSite(store.body.cls, store.body.cls, module.tree, module.namespace)
    return callee and site.resolve(callee), annotation


def _hidden_attributes(
    declaration: classes.Declaration,
    stores: list[classes.Store],
    attributes: Mapping[str, _Attribute],
) -> list[str]:
    """Return the attributes that are state but not fields, such as a component's arguments."""
    cls, path = declaration.cls, declaration.path

    def stored_arguments(owner: type[PyObject]) -> set[str]:
        candidates = map(argument_attributes, signature_of(owner.__init__).parameters)
        return {private if private in attributes else plain for plain, private in candidates}

    arguments = stored_arguments(cls) if path else set[str]()
    # The options of a history are not fields, even if a subclass does not take them.
    for base in cls.__mro__:
        if is_component_module(base.__module__) and hasattr(base, "has_option"):
            for name in sorted(stored_arguments(base)):
                if name in attributes and attributes[name].annotation is None:
                    arguments.add(name)
                    declaration.has_claim(name)  # The prediction is checked after `@init`.
    counts = Counter(store.name for store in stores)
    constructors = sum("__init__" in vars(body.cls) for body in declaration.bodies)
    # A constructor's argument that is assigned again is an ordinary field.
    arguments -= {store.name for store in stores if store.method.name != "__init__"}
    hidden = [name for name in attributes if name in arguments and counts[name] <= constructors]
    hidden += [n for n in dir(cls) if isinstance(getattr(cls, n, None), cached_property)]
    # A new component gets its own copy of each data attribute of its class.
    if path:
        hidden += [n for n in attributes_of(Component.__new__(cls)) if n not in attributes]
    return hidden


def _annotated_attributes(declaration: classes.Declaration) -> dict[str, _Attribute]:
    attributes: dict[str, _Attribute] = {}
    for body in declaration.bodies:
        spans = body.annotation_spans
        for name, annotation in evaluated_annotations(body.cls, declaration.loaded).items():
            if name in body.replaced:
                continue
            qualifier = get_origin(annotation) or annotation
            if qualifier is not ClassVar and not (qualifier is Final and name in vars(body.cls)):
                attributes[name] = _Attribute(body, annotation, spans.get(name) or body.span)
    return attributes


def _changing_class_attributes(
    cls: type[PyObject], bodies: list[classes.ClassBody]
) -> Iterator[tuple[str, _Attribute]]:
    """Yield the unannotated class attributes that a step may change.

    A change through an alias is not visible in the syntax, so a spec's mutable attribute counts
    unless it is named like a constant.
    """
    changed = {*classes.changed_attributes(bodies)}
    for body in bodies:
        statements = (node for node in body.node.body if isinstance(node, ast.Assign))
        targets = (target for statement in statements for target in statement.targets)
        for node in of_type(walk(*targets), ast.Name):
            if node.id.endswith("__"):
                continue
            name = body.mangled(node.id)
            value = inspect.getattr_static(cls, name, None)
            if callable(value) or hasattr(value, "__get__") or name not in vars(body.cls):
                continue
            is_suspect = issubclass(cls, Spec) and not name.isupper() and _is_mutable(value, body)
            if node.id in changed or is_suspect:
                yield name, _Attribute(body, None, body.module.span(node))


def _is_mutable(value: object, owner: classes.ClassBody) -> bool:
    """Return whether a value is or holds a collection or a user's object that can change."""
    if isinstance(value, tuple):
        return any(_is_mutable(item, owner) for item in cast("tuple[object, ...]", value))
    is_own = type(value).__module__ == owner.cls.__module__
    is_identity_hashed = type(value).__hash__ is object.__hash__ and not isinstance(value, Sort)
    return not isinstance(value, Hashable) or (is_own and is_identity_hashed)


# --- Find the constant arguments of a component's constructor in the source of its owner.


def _constructed_by_argument(
    field: str, stores: Sequence[classes.Store], known: Mapping[str, object]
) -> Factory | None:
    """Return the constant argument that `__init__` calls to construct `self.field`, if any."""
    match _last_constructor_calls(field, stores):
        case [(ast.Call(func=ast.Name(id=name)), store)] if store.method.name == "__init__":
            return as_factory(known.get(name))
        case _:
            return None


def _constant_arguments(
    factory: Factory,
    field: str,
    stores: Sequence[classes.Store],
    known: Mapping[str, object],
    attributes: object,
    report: Callable[[Diagnostic], None],
) -> dict[str, object]:
    """Return the constant arguments with which `self.field` is constructed, and the defaults.

    `stores` are those of `self`, bases first, `known` its own constant arguments, and
    `attributes` has its class constants.  This is a prediction, which the engine verifies.  The
    result is empty unless the last class that constructs the field does so in one statement.
    """
    component, calls = factory.cls, _last_constructor_calls(field, stores)
    if len(calls) != 1:
        return {}
    ((call, store),) = calls
    method, module = store.method, store.body.module
    keywords = {keyword.arg or "**": keyword.value for keyword in call.keywords}
    if "**" in keywords or has_starred(call.args):
        return {}
    signature = signature_of(component.__init__)
    try:
        nodes = signature.bind(
            None, *call.args, **dict.fromkeys(factory.keywords) | keywords
        ).arguments
    except TypeError:  # running `@init` reports it
        return {}
    values = {n: p.default for n, p in signature.parameters.items() if p.default is not p.empty}
    values.update(factory.keywords)
    known = {**(known if method.name == "__init__" else {}), method.args.args[0].arg: attributes}
    for name, node in nodes.items():
        if isinstance(node, ast.expr):
            value = values[name] = evaluate_argument(
                node, method, module.namespace, known, is_prediction=True
            )
            annotation, span = _annotation(component, name), module.source.span(node)
            if error := check_factory(component, name, annotation, value, span):
                report(error)
            is_listed = isinstance(value, type) or as_elements(value) is not None
            if get_origin(annotation) is Elements and not is_listed and selects_claims(component):
                report(elements_error(component, name, node, span))
            if value is NOT_CONSTANT:
                del values[name]
            elif error := check_options(component, name, annotation, value, node, module.source):
                report(error)
    return values


def _element_hints(
    component: type[PyObject], constants: Mapping[str, object]
) -> dict[object, TypeHint]:
    """Bind the `T` of each `Elements[T]` argument that is a constant to exactly its members."""
    hints: dict[object, TypeHint] = {}
    for name, value in constants.items():
        annotation = _annotation(component, name)
        if get_origin(annotation) is not Elements:
            continue
        if (elements := as_elements(value)) is not None:
            hints[get_args(annotation)[0]] = TypeHint(literals=elements)
        elif isinstance(value, type) and issubclass(value, Sort | Enum):
            hints[get_args(annotation)[0]] = TypeHint(value)
    return hints


def _element_arguments(
    component: type[PyObject], constants: Mapping[str, object]
) -> dict[str, tuple[object, ...]]:
    """Return the members of each `Elements` argument that is a constant collection."""
    return {
        name: elements
        for name, value in constants.items()
        if get_origin(_annotation(component, name)) is Elements
        and (elements := as_elements(value)) is not None
    }


def _annotation(component: type[PyObject], parameter: str) -> object:
    constructor = inspect.unwrap(component.__init__)
    declared = raw_annotations(constructor).get(parameter)
    return evaluate_annotation(declared, getattr(constructor, "__globals__", {}))


def _last_constructor_calls(
    field: str, stores: Sequence[classes.Store]
) -> list[tuple[ast.Call, classes.Store]]:
    """Return the calls that are assigned to `self.field` in the last class that has any."""
    calls = [(store.call, store) for store in stores if store.call and store.name == field]
    return [(call, store) for call, store in calls if store.body is calls[-1][1].body]
