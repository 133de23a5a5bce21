"""Elaborate and type-check component instantiations: arguments, callbacks and type arguments.

    self.links = PerfectLinks(Process, deliver=self.delivered)

This is static: an indication is bound to the method that it names, in every state.

Components are flattened.  Their fields, actions and claims become those of the spec, under dotted
names such as `links.receive`.  Their methods are lowered like helpers, and a callback becomes a
direct call.  Afterwards only the Python engine knows about components
(`engines/python/state_proxies.py`).  So a layered spec has exactly the states, steps and orbits of
the flat one.  Type checkers see a missing or mistyped handler, and a variant can override a handler
or substitute a component.

Each argument is a callback, the elements of a sort, a constant or the class of a part, and cannot
change at run time.  A type variable cannot carry a bound such as a queue's length, so a subclass
redeclares the field to set one.

Rejected:

- Mixins allow one instance of each component, and their names collide.
- Handlers that are found by name are invisible to type checkers.
- An abstract method of the component cannot see the spec's state.
- A protocol that the spec implements fails when two links carry different message types.
- Components as IR values would make every later stage handle stateful objects.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Callable, Iterable, Iterator, Mapping
from copy import copy, deepcopy
from functools import lru_cache, partial
from itertools import chain, repeat
from types import FunctionType
from typing import Any, Final, NamedTuple, TypeGuard, cast, get_args, get_origin

from modelcheck.compiler.lowering.core.context import (
    Callback,
    Instance,
    LoweringContext,
    LoweringError,
)
from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.compiler.lowering.core.enumerable import enumerable_hull
from modelcheck.compiler.lowering.core.method_rewrites import attribute_names
from modelcheck.compiler.lowering.core.scope import FunctionKind, Scope, function_locals
from modelcheck.compiler.lowering.core.type_errors import format_type
from modelcheck.compiler.lowering.resolution import component_types, name_resolution
from modelcheck.compiler.lowering.resolution.constants import to_ir_constant
from modelcheck.compiler.lowering.resolution.source_lookup import (
    GENERATED_DEFINITION,
    check_positional_parameters,
    find_definition,
    make_definition,
)
from modelcheck.compiler.lowering.resolution.type_analysis import (
    analyse_annotation,
    analyse_record_class,
    erased_type,
    is_record_class,
)
from modelcheck.compiler.release_history import Imitation
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.type_relations import (
    erase_bounds,
    is_partial_type,
    try_element_type,
)
from modelcheck.ir.types import NONE, EnumType, SortType, Type
from modelcheck.lang import Component, Elements
from modelcheck.lang.components import Handler, Wiring
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.lang.marks import Mark, Role
from modelcheck.loader.declarations import annotations as type_annotations
from modelcheck.loader.declarations.classes import find_class_body, mark_of, reassigned_attributes
from modelcheck.loader.declarations.component_defaults import SELF, default_stores
from modelcheck.loader.declarations.history_arguments import infer_history_arguments
from modelcheck.loader.errors.classes import (
    ComponentNotInstantiated,
    InvalidComponentArgument,
    UnsupportedComponent,
)
from modelcheck.loader.errors.expressions import NestedDefinition, UnsupportedCall
from modelcheck.loader.errors.typing import WrongArguments
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax import component_arguments
from modelcheck.loader.syntax.canonical_iteration import canonicalise_iteration
from modelcheck.loader.syntax.leading_guards import names_in
from modelcheck.loader.syntax.traversal import (
    CACHED_MODULES,
    keyword_values,
    of_type,
    walk,
)
from modelcheck.loader.user_modules import is_component_module
from modelcheck.source.span import Span

CONSTRUCTOR: Final = "__init__"
_INIT_MARK: Final = Mark(Role.INIT)
_IGNORING_ORDER: Final = (len, range, set, frozenset, partial)


def annotated_component_class(annotation: object) -> type[Component] | None:
    """Return the component class that a field's annotation names, or `None`."""
    cls = get_origin(annotation) or annotation
    return cls if isinstance(cls, type) and issubclass(cls, Component) else None


class _InstantiationSite(NamedTuple):
    """A statement that instantiates a component, with its enclosing body."""

    scope: Scope
    definition: ast.FunctionDef
    statement: ast.Assign | ast.AnnAssign
    call: ast.Call


def instantiate_component(
    name: str, annotation: object, owner: Instance, context: LoweringContext, span: Span
) -> Instance:
    """Create the instance for the field `name` of `owner`, without collecting its members.

    `span` locates the field's declaration, and `annotation` is `None` if it has no type.
    Raises: `LoweringError` if no statement instantiates it or an argument is invalid.
    """
    declared = annotated_component_class(annotation) or Component
    site = _find_instantiation_site(name, owner, context, span)
    factory = _constructor_of(site)
    if factory is None or not issubclass(factory.cls, declared):
        problem = f"`{ast.unparse(site.call.func)}` is not a `{declared.__name__}`"
        hint = f"write `self.{name} = {declared.__name__}(...)`"
        raise LoweringError(
            ComponentNotInstantiated(name, problem, hint, span=site.scope.span(site.call))
        )
    cls = factory.cls
    wiring = Wiring(owner.qualified_name(name), cls)
    instance = Instance(cls, wiring, assignment=site.statement, declaring_class=site.scope.owner)
    instance.site = site.scope.span(site.call.func)
    if annotation is None and isinstance(site.call.func, ast.Subscript):
        annotation = type_annotations.evaluate_annotation(
            ast.unparse(site.call.func), site.scope.unit.namespace
        )
    component_types.bind_type_arguments(instance, annotation, owner, context, span)
    inferred = _inferred_arguments(name, owner, context) if owner.wiring is None else {}
    _bind_arguments(instance, site, {**factory.keywords, **inferred}, context)
    component_types.check_type_arguments(instance, context, span)
    selecting = (base for base in cls.__mro__ if vars(base).keys() & {"has_claim", "has_field"})
    if not all(base is Component or is_component_module(base.__module__) for base in selecting):
        _record_folding(site.call, site.scope)  # a selector may read any argument or global
    return instance


def _inferred_arguments(name: str, spec: Instance, context: LoweringContext) -> dict[str, object]:
    """Return the arguments that the history in the field `name` takes from the spec, if any."""
    if Imitation.UNINFERRED_ARGUMENTS in context.options.imitations:
        return {}
    opens_groups = context.options.opens_groups
    infer = partial(infer_history_arguments, spec.cls, context.loaded, opens_groups=opens_groups)
    inferred = context.inference.memoised((infer_history_arguments, spec.cls), infer)
    arguments: dict[str, object] = {}
    for history in (history for history in inferred.histories if history.name == name):
        if (final := history.is_quiet) is not None:
            arguments["is_quiet"] = Callback(spec, final, getattr(spec.cls, final))
        if history.open_group:
            arguments["open_group"] = True
    return arguments


def constructed_class(
    name: str, owner: Instance, context: LoweringContext, span: Span
) -> type[Component] | None:
    """Return the class of the component that the initialiser assigns to `name`, if it does."""
    try:
        factory = _constructor_of(_find_instantiation_site(name, owner, context, span))
    except LoweringError:
        return None
    return None if factory is None else factory.cls


def callback_owners(name: str, owner: Instance, context: LoweringContext, span: Span) -> list[str]:
    """Return each `x` for which the component `name` is given an argument `self.x.method`."""
    try:
        site = _find_instantiation_site(name, owner, context, span)
    except LoweringError:
        return []
    arguments = (*site.call.args, *keyword_values(site.call))
    owners = (argument.value for argument in arguments if isinstance(argument, ast.Attribute))
    return [
        node.attr
        for node in owners
        if isinstance(node, ast.Attribute) and site.scope.is_self(node.value)
    ]


def _constructor_of(site: _InstantiationSite) -> component_arguments.Factory | None:
    callee = site.call.func
    callee = callee.value if isinstance(callee, ast.Subscript) else callee
    return component_arguments.as_factory(name_resolution.lookup_qualified(callee, site.scope))


def _find_instantiation_site(
    name: str, owner: Instance, context: LoweringContext, span: Span
) -> _InstantiationSite:
    if (store := default_stores(owner.cls, context.loaded).get(name)) and store.call:
        scope = Scope(context, owner, store.body.module, FunctionKind.INIT, store.body.cls, SELF)
        return _InstantiationSite(scope, store.method, cast("Any", store.statement), store.call)
    for scope, definition in _initialisers(owner, context, span):
        for statement in definition.body:
            match statement:
                case ast.Assign([ast.Attribute(value, attr)], ast.Call() as call) | ast.AnnAssign(
                    ast.Attribute(value, attr), _, ast.Call() as call
                ) if attr == name and scope.is_self(value):
                    return _InstantiationSite(scope, definition, statement, call)
                case _:
                    pass
    initialiser = "@init" if owner.wiring is None else f"`{CONSTRUCTOR}`"
    problem = f"{initialiser} has no statement for it"
    hint = f"write `self.{name} = ...(...)` there, outside any `if` or loop"
    if owner.wiring is None and not any(_initialisers(owner, context, span)):
        problem = "it has no default"
        hint = "add `= ...(...)` here; if an argument needs `self`, assign the field in an `@init`"
    raise LoweringError(ComponentNotInstantiated(name, problem, hint, span=span))


def _initialisers(
    owner: Instance, context: LoweringContext, span: Span
) -> Iterator[tuple[Scope, ast.FunctionDef]]:
    """Yield the `@init` or `__init__` methods that may instantiate components, in MRO order."""
    for cls in owner.cls.__mro__:
        for name, function in list(vars(cls).items()):
            is_init = mark_of(function) == _INIT_MARK
            is_init = is_init or (name == CONSTRUCTOR and is_implicit_init(function, owner.cls))
            if not (is_init if owner.wiring is None else name == CONSTRUCTOR and cls is not object):
                continue
            unit, node = find_definition(function, context, span, name)
            self_name = node.args.args[0].arg if node.args.args else None
            scope = Scope(context, owner, unit, FunctionKind.INIT, cls, self_name)
            scope.init_arguments = owner.init_arguments
            yield scope, node


def is_implicit_init(constructor: object, spec: type) -> TypeGuard[FunctionType]:
    """Return whether an `__init__` stands in for the `@init` that the spec does not have."""
    members = (member for cls in spec.__mro__ for member in vars(cls).values())
    is_plain = isinstance(constructor, FunctionType) and not hasattr(constructor, "__wrapped__")
    return is_plain and not any(mark_of(member) == _INIT_MARK for member in members)


def find_constructor(
    instance: Instance, context: LoweringContext, span: Span
) -> tuple[type, UserModule, ast.FunctionDef]:
    """Return the defining class, source unit and definition of a component's `__init__`.

    Raises: `LoweringError` if it has none.
    """
    for cls in instance.cls.__mro__:
        if cls is not object and CONSTRUCTOR in vars(cls):
            return cls, *find_definition(vars(cls)[CONSTRUCTOR], context, span, CONSTRUCTOR)
    problem = f"the component `{instance.cls.__name__}` has no `{CONSTRUCTOR}`"
    hint = f"write `def {CONSTRUCTOR}(self, ...) -> None:`, which sets its fields"
    raise LoweringError(UnsupportedComponent(problem, hint, span=span))


def _bind_arguments(
    instance: Instance,
    site: _InstantiationSite,
    preset: Mapping[str, object],
    context: LoweringContext,
) -> None:
    """Resolve the constructor arguments, and those of a `partial`, and store them in `instance`."""
    scope, call = site.scope, site.call
    owner, unit, definition = find_constructor(instance, context, scope.span(call.func))
    parameters = check_positional_parameters(definition, unit, is_method=True).args[1:]
    names = [parameter.arg for parameter in parameters]
    declared = signature_of(vars(owner)[CONSTRUCTOR]).parameters
    defaults = {
        n: formal.default for n, formal in declared.items() if formal.default is not formal.empty
    }
    for name in preset:
        if name not in names[len(call.args) :]:
            problem = f"`{instance.cls.__name__}` cannot be given `{name}` by `partial`"
            raise LoweringError(WrongArguments(problem, ", ".join(names), span=scope.span(call)))
    defaults.update(preset)
    argument_nodes = _match_constructor_arguments(call, names, defaults, scope)
    hints = type_annotations.evaluated_annotations(vars(owner)[CONSTRUCTOR], context.loaded)
    stored = dict(_stored_parameters(definition))
    bodies = (find_class_body(base, context.loaded) for base in instance.cls.__mro__)
    fields = reassigned_attributes(filter(None, bodies))
    read = set[str]().union(*map(names_in, definition.body))
    handlers: dict[str, Handler] = {}
    constants: dict[str, object] = {}
    for name, parameter in zip(names, parameters, strict=True):
        is_wiring = get_origin(hints.get(name)) in {Callable, Elements, type}
        if name not in stored and (is_wiring or name not in read):
            problem = f"`{CONSTRUCTOR}` does not store `{name}`"
            hint = f"write `self.{name} = {name}`"
            raise LoweringError(UnsupportedComponent(problem, hint, span=unit.span(parameter)))
        node = argument_nodes.get(name)
        if isinstance(node, ast.Lambda) and get_origin(hints.get(name)) is Callable:
            value, source_name = _lambda_callback(node, name, hints[name], instance, site), ""
        elif node is None:
            value = defaults[name]
            source_name = value.name if isinstance(value, Callback) else ""
        else:
            value, source_name = _resolve_argument(node, site)
        if get_origin(hints.get(name)) is Elements:
            value = component_arguments.as_sort(value)
        if node or not isinstance(value, Callback):  # An inferred `@final` may have any result.
            _check_constructor_argument(name, hints.get(name), value, instance, node or call, scope)
        instance.constant_names[name] = scope.instance.constant_names.get(source_name, source_name)
        instance.constant_files[name] = scope.instance.constant_files.get(
            source_name, scope.span(call.func).path
        )
        # An argument that is not kept, or is kept where a method assigns, only starts fields.
        is_wiring = is_wiring or isinstance(value, Callback) or callable(value)
        if name not in stored or (stored[name] in fields and not is_wiring):
            _check_initial_value(name, value, context, unit.span(parameter))
            instance.initial_values[name] = value
            continue
        instance.arguments[stored[name]] = value
        if isinstance(value, Callback):
            handlers[stored[name]] = source_name or value.function
        else:
            constants[stored[name]] = value
    path = instance.wiring.path if instance.wiring else ""
    instance.wiring = Wiring(path, instance.cls, handlers, constants)


def _lambda_callback(
    node: ast.Lambda, name: str, annotation: object, instance: Instance, site: _InstantiationSite
) -> Callback:
    """Turn a lambda into a method of the owner, named like `history_is_correct`."""
    result = get_args(annotation)[-1]
    lifted = "_".join(instance.qualified_name(name).split(".")[-2:])
    has_result = result not in {None, type(None)}
    function = _lift_lambda(node, lifted, site.definition, site.scope, has_result=has_result)
    return Callback(site.scope.instance, lifted, function)


def _stored_parameters(definition: ast.FunctionDef) -> Iterator[tuple[str, str]]:
    """Yield the parameter and the attribute of each statement like `self.name = name`."""
    for statement in definition.body:
        match statement:
            case ast.Assign([ast.Attribute(ast.Name(id=target), attribute)], ast.Name(id=name)) if (
                target == definition.args.args[0].arg
                and attribute in component_arguments.argument_attributes(name)
            ):
                yield name, attribute
            case _:
                pass


def _check_initial_value(name: str, value: object, context: LoweringContext, span: Span) -> None:
    """Raise `LoweringError` unless `value` is immutable: the field would be an alias of it."""
    constant = to_ir_constant(value, context, span)
    if constant is None or is_mutable_inside(constant[1]):
        problem = f"a field starts from `{name}`, which is not an immutable constant"
        hint = f"pass a tuple or a frozenset, and copy it, as in `list({name})`"
        raise LoweringError(UnsupportedComponent(problem, hint, span=span, is_mistake=False))


def _match_constructor_arguments(
    call: ast.Call, names: list[str], defaults: Mapping[str, object], scope: Scope
) -> Mapping[str, ast.expr]:
    text = ast.unparse(call.func)
    usage = ", ".join(names)
    arguments: dict[str, ast.expr] = dict(zip(names, call.args, strict=False))
    if len(call.args) > len(names):
        problem = f"`{text}` takes {len(names)} arguments, but is given {len(call.args)}"
        raise LoweringError(WrongArguments(problem, usage, span=scope.span(call)))
    for keyword in call.keywords:
        if keyword.arg is None or keyword.arg not in names or keyword.arg in arguments:
            problem = f"`{text}` cannot be given `{ast.unparse(keyword)}`"
            raise LoweringError(WrongArguments(problem, usage, span=scope.span(keyword)))
        arguments[keyword.arg] = keyword.value
    for name in names:
        if name not in arguments and name not in defaults:
            problem = f"`{text}` is missing the argument `{name}`"
            raise LoweringError(WrongArguments(problem, usage, span=scope.span(call)))
    return arguments


def _resolve_argument(node: ast.expr, site: _InstantiationSite) -> tuple[object, str]:
    """Return an argument's value and its name in the owner, which is empty for a literal.

    A method of another component is named like `links.send`.
    """
    scope = site.scope
    owner = scope.instance
    match node:
        case ast.Name(id=name):
            is_evaluated = name in component_arguments.assigned_locals(site.definition)
            if any(getattr(statement, "name", None) == name for statement in site.definition.body):
                raise LoweringError(NestedDefinition(name, span=scope.span(node)))
        case ast.Attribute(value=receiver, attr=name):
            is_evaluated = scope.is_self(receiver) and name in {*owner.constants, *owner.fields}
        case _:
            is_evaluated = True
    if is_evaluated:
        return _evaluate(node, site), ""
    value = name_resolution.lookup_qualified(node, scope)
    if not isinstance(node, ast.Attribute):
        return value, ast.unparse(node)
    is_of_class = ast.unparse(node.value) in {cls.__name__ for cls in owner.cls.__mro__}
    if value is name_resolution.MISSING and is_of_class and node.attr in owner.constants:
        return _evaluate(node, site), ""  # `Class.LIMIT`, or `LIMIT` in the default of a field
    if isinstance(value, Callback):
        return value, node.attr
    instance = site.scope.resolve_instance(node.value)
    method: Any = instance and getattr(instance.cls, node.attr, None)
    if instance is None or not callable(method):
        return value, node.attr
    if instance is site.scope.instance:
        return Callback(instance, node.attr, method), node.attr
    if not _is_instantiated_before(instance, site):
        return name_resolution.MISSING, node.attr
    return Callback(instance, node.attr, method), ast.unparse(node).partition(".")[2]


def _evaluate(node: ast.expr, site: _InstantiationSite) -> object:
    """Return the value of a constant argument, or `MISSING`.

    Raises: `LoweringError` if only the Python tier, which watches it, can treat it as constant.
    """
    scope, owner = site.scope, site.scope.instance
    known = {**scope.init_arguments}
    known[scope.self_name or ""] = component_arguments.class_constants(owner.cls, owner.constants)
    evaluate = partial(
        component_arguments.evaluate_argument, node, site.definition, scope.unit.namespace, known
    )
    for source in component_arguments.argument_sources(node, site.definition):
        _record_folding(source, scope)
        if _may_observe_order(source, scope) and scope.context.is_for_accelerator():
            hint = "the compiler cannot tell whether an iteration order decides this argument"
            raise LoweringError(UnsupportedCall(ast.unparse(source), hint, span=scope.span(node)))
    if (value := evaluate()) is not component_arguments.NOT_CONSTANT:
        return value
    if evaluate(is_prediction=True) is not component_arguments.NOT_CONSTANT:
        hint = (
            f"pass a tuple or a module-level constant for `{ast.unparse(node)}`, which may change"
        )
        raise LoweringError(
            UnsupportedCall(ast.unparse(site.call.func), hint, span=scope.span(node))
        )
    return name_resolution.MISSING


@lru_cache(maxsize=CACHED_MODULES)
def _definitions(tree: ast.Module) -> list[ast.FunctionDef]:
    return of_type(walk(tree), ast.FunctionDef)


def _may_observe_order(argument: ast.expr, scope: Scope) -> bool:
    """Return whether an argument may iterate, which the compiler does in an order of its own."""
    names = {**vars(builtins), **scope.unit.namespace}
    modules = scope.context.loaded.local_modules()
    attributes = attribute_names(argument)
    if not isinstance(argument, ast.Name | ast.Constant | ast.Attribute) and any(
        node.name in attributes or (node.name.endswith("__") and "init__" not in node.name)
        for module in modules
        if not is_component_module(module.name)
        for node in _definitions(module.tree)
    ):
        return True  # It may call that property or special method.
    for node in ast.walk(argument):
        match node:
            case ast.Call(ast.Name(name)) if any(names.get(name) is f for f in _IGNORING_ORDER):
                pass
            case ast.Call() | ast.Starred() | ast.comprehension():
                return True
            case _:
                pass
    return False


def _is_instantiated_before(instance: Instance, site: _InstantiationSite) -> bool:
    """Return whether a component is instantiated before `site`, or by an earlier `super()` call."""
    body = site.definition.body
    earlier = body[: body.index(site.statement)]
    if instance.declaring_class is site.scope.owner:
        return instance.assignment in earlier
    return any(
        isinstance(statement, ast.Expr) and "super" in names_in(statement) for statement in earlier
    )


# --- Lambda lifting for callbacks: `is_correct=lambda p: p in self.up` becomes a method.


def _lift_lambda(
    node: ast.Lambda, name: str, enclosing: ast.FunctionDef, scope: Scope, *, has_result: bool
) -> FunctionType:
    """Return a function of `self` and the lambda's parameters, for CPython and for lowering.

    Raises: `LoweringError` if the lambda captures anything but `self`, or has special parameters.
    """
    own = node.args
    self_parameter, *others = enclosing.args.args
    free = names_in(node.body) - {arg.arg for arg in own.args}
    captured = free & {*function_locals(enclosing), *(other.arg for other in others), "super"}
    special = (own.vararg, own.kwarg, *own.kwonlyargs, *own.posonlyargs, *own.defaults)
    if captured or any(special) or any(arg.arg == self_parameter.arg for arg in own.args):
        raise LoweringError(NestedDefinition("lambda", span=scope.span(node)))
    parameters = copy(own)
    parameters.args = [ast.copy_location(ast.arg(self_parameter.arg), node), *own.args]
    statement = ast.Return(node.body) if has_result else ast.Expr(node.body)
    body = [ast.copy_location(statement, node.body)]
    definition = make_definition(name, parameters, body, node)
    tree = ast.fix_missing_locations(canonicalise_iteration(ast.Module([deepcopy(definition)], [])))
    namespace, defined = dict(scope.unit.namespace), dict[str, FunctionType]()
    code = compile(tree, str(namespace.get("__file__")), "exec")
    exec(code, namespace, defined)  # noqa: S102  # the user's own expression
    setattr(defined[name], GENERATED_DEFINITION, definition)
    return defined[name]


# --- Type-check the arguments of a component's constructor against its signature.


def _check_constructor_argument(
    name: str, annotation: object, value: object, instance: Instance, node: ast.expr, scope: Scope
) -> None:
    """Check a constructor argument against its annotation.

    Raises: `LoweringError` (MC291) on a mismatch.
    """
    span, component = scope.span(node), instance.cls.__name__
    origin = get_origin(annotation)
    if component_arguments.factory_product(annotation) is not None:
        if error := component_arguments.check_factory(instance.cls, name, annotation, value, span):
            raise LoweringError(error)
    elif origin is type:
        if not isinstance(value, type):
            hint = "pass the name of a class, without calling it"
            problem = f"is given `{ast.unparse(node)}`, which is not a class"
            raise LoweringError(InvalidComponentArgument(name, component, problem, hint, span=span))
        component_types.fix_type_variable(
            instance, get_args(annotation)[0], _exact_type(value, scope.context, span)
        )
    elif origin is Callable:
        if not isinstance(value, FunctionType):
            _check_callback_signature(name, get_args(annotation), value, instance, node, scope)
    elif origin is Elements and (elements := component_arguments.as_elements(value)) is not None:
        _narrow_to_elements(get_args(annotation)[0], elements, instance, node, scope)
    elif origin is Elements:
        (argument,) = get_args(annotation)
        is_domain = name_resolution.is_sort_or_enum(value)
        actual = analyse_annotation(value, scope.context, span, bounded=True) if is_domain else None
        if actual is not None and argument in instance.inferred_variables:
            component_types.fix_type_variable(instance, argument, actual)
        expected = instance.type_arguments.get(argument)
        if actual is None or (expected is not None and actual != expected):
            if not isinstance(expected, SortType | EnumType):
                raise LoweringError(
                    component_arguments.elements_error(instance.cls, name, node, span)
                )
            expected_text = format_type(expected)
            problem = f"is given `{ast.unparse(node)}`, but takes the elements of {expected_text}"
            hint = "pass the sort that the field's type names"
            raise LoweringError(InvalidComponentArgument(name, component, problem, hint, span=span))
    elif value is not name_resolution.MISSING and (
        error := component_arguments.check_options(
            instance.cls, name, annotation, value, node, scope.unit.source
        )
    ):
        raise LoweringError(error)
    elif to_ir_constant(value, scope.context, span) is None:
        hint = "pass a method as `self.method`, a sort, or a module-level constant"
        problem = f"is given `{ast.unparse(node)}`, which is not a constant"
        raise LoweringError(InvalidComponentArgument(name, component, problem, hint, span=span))


def _exact_type(cls: type, context: LoweringContext, span: Span) -> Type:
    """Return the type of the instances of a class, without those of its subclasses."""
    type_ = analyse_annotation(cls, context, span)
    return analyse_record_class(cls, context, span) if is_record_class(cls) else type_


def _narrow_to_elements(
    variable: object, values: tuple[object, ...], instance: Instance, node: ast.expr, scope: Scope
) -> None:
    """Bind a type variable to exactly `values`, so that parameters of that type range over them.

    Raises: `LoweringError` if no type has exactly these values.
    """
    declared = instance.type_arguments.get(variable)
    if variable in instance.inferred_variables:
        constant = to_ir_constant([*values], scope.context, scope.span(node))
        declared = constant and try_element_type(constant[1])
    narrowed = enumerable_hull(values, erase_bounds(declared)) if declared and values else None
    if narrowed is None or cardinality(narrowed) != len({*values}):
        hint = "give it the elements of a sort, consecutive integers, or strings"
        raise LoweringError(UnsupportedCall(instance.cls.__name__, hint, span=scope.span(node)))
    _record_folding(node, scope)
    component_types.fix_type_variable(instance, variable, narrowed)


def _check_callback_signature(
    name: str,
    declared: tuple[object, ...],
    callback: object,
    instance: Instance,
    node: ast.expr,
    scope: Scope,
) -> None:
    context, span, component = scope.context, scope.span(node), instance.cls.__name__
    listed, result = declared  # `listed` is `...` for a callback with any parameters
    annotations = cast("list[object]", listed) if isinstance(listed, list) else []
    expected_types = [
        erased_type(annotation, context, span, instance.type_arguments)
        for annotation in annotations
    ]
    expected_result = _return_type(result, instance, context, span)
    expected_text = ", ".join(map(format_type, expected_types))
    hint = f"pass a method of this class that takes ({expected_text})"
    if not isinstance(callback, Callback):
        problem = f"is given `{ast.unparse(node)}`, which is not a method of this class"
        if isinstance(node, ast.Attribute) and isinstance(node.value, ast.Attribute):
            problem += ", or of a component constructed earlier"
        raise LoweringError(InvalidComponentArgument(name, component, problem, hint, span=span))
    unit, definition = find_definition(callback.function, context, span, callback.name)
    hints = type_annotations.evaluated_annotations(callback.function, context.loaded)
    parameters = check_positional_parameters(definition, unit, is_method=True).args[1:]
    variables = callback.instance.type_arguments
    # A parameter without an annotation takes whatever it is given.
    actual_types = [
        expected
        if type_annotations.is_open(hints.get(parameter.arg, Any))
        else erased_type(hints[parameter.arg], context, span, variables)
        for parameter, expected in zip(
            parameters, chain(expected_types, repeat(NONE)), strict=False
        )
    ]
    for annotation, type_ in zip(annotations, actual_types, strict=False):
        component_types.observe_argument(instance, annotation, type_, context, span)
    if any(map(is_partial_type, expected_types)):
        return  # the next round knows the types
    actual_result = expected_result
    if "return" in hints:
        actual_result = _return_type(hints["return"], callback.instance, context, span)
    if len(parameters) != len(expected_types) and not hints:
        problem = f"is given `{ast.unparse(node)}`, which takes {len(parameters)} arguments"
        raise LoweringError(InvalidComponentArgument(name, component, problem, hint, span=span))
    if actual_types != expected_types or actual_result != expected_result:
        actual_text = ", ".join(map(format_type, actual_types))
        problem = f"is given `{callback.name}`, which takes ({actual_text})"
        if actual_types == expected_types:
            problem = f"is given `{callback.name}`, which has another return type"
            wanted = format_type(expected_result) if expected_result else "nothing: `-> None`"
            hint = f"make it return {wanted}"
        raise LoweringError(InvalidComponentArgument(name, component, problem, hint, span=span))


def _return_type(
    annotation: object, instance: Instance, context: LoweringContext, span: Span
) -> Type | None:
    if annotation is None or annotation is type(None):
        return None
    return erased_type(annotation, context, span, instance.type_arguments)


def _record_folding(node: ast.expr, scope: Scope) -> None:
    """Note that the constants in `node` are used at compile time, so they cannot be symbolic."""
    instance, names = scope.instance, names_in(node)
    sources = {instance.constant_names.get(name, name) for name in names}
    # A default, a `partial` or a class constant has no name in the source.  A proof watches how
    # plain data is computed at import, but any other object may lead to a size only now.
    attributes = attribute_names(node)
    values = [value for name, value in instance.init_arguments.items() if name in names]
    values += (getattr(instance.cls, name) for name in attributes & instance.constants)
    for value in values:
        if name_resolution.is_sort_or_enum(value):
            sources.add(value.__name__)
        elif not _is_plain_data(value):
            sources.add(getattr(value, "__name__", ""))
            sources.update(cls.__name__ for cls in instance.cls.__mro__)
    for name in sources:
        scope.context.inference.folded.setdefault(name, scope.span(node))


def _is_plain_data(value: object) -> bool:
    if type(value) in {tuple, frozenset}:
        return all(map(_is_plain_data, cast("Iterable[object]", value)))
    return value is None or type(value) in {bool, int, float, str, range}
