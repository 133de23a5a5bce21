"""Resolve calls of user functions and monomorphise them for their argument types."""

from __future__ import annotations

import ast
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from inspect import Parameter, getattr_static, isgeneratorfunction
from types import FunctionType
from typing import Any, NamedTuple, Never, NoReturn

from modelcheck.compiler.lowering.calls import functions, recursion
from modelcheck.compiler.lowering.calls.components import lower_defaults, violated_precondition
from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.arguments import check_evaluation_order
from modelcheck.compiler.lowering.core.context import (
    Callback,
    GeneratorCall,
    Instance,
    LoweringContext,
    LoweringError,
    NeedsStatement,
    SpecialisationKey,
)
from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.compiler.lowering.core.method_rewrites import is_load
from modelcheck.compiler.lowering.core.narrowing import non_none_members
from modelcheck.compiler.lowering.core.scope import FunctionKind, Scope, function_locals
from modelcheck.compiler.lowering.core.unions import merge_collections
from modelcheck.compiler.lowering.expressions.member_access import resolve_instance
from modelcheck.compiler.lowering.expressions.tabulation import with_passed_strings
from modelcheck.compiler.lowering.resolution import component_instantiation, component_types
from modelcheck.compiler.lowering.resolution.constants import to_ir_constant
from modelcheck.compiler.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.compiler.lowering.resolution.record_classes import find_member, instances_of
from modelcheck.compiler.lowering.resolution.source_lookup import (
    GENERATED_DEFINITION,
    annotation_spans,
    check_positional_parameters,
    copy_function,
    find_definition,
    qualified_name,
    with_plain_parameters,
)
from modelcheck.compiler.lowering.resolution.type_analysis import analyse_annotation, erased_type
from modelcheck.compiler.lowering.variable_inference import observe_use
from modelcheck.compiler.release_history import Fallback
from modelcheck.ir.expr import Call, Expr, Generator, ListComprehension, ListLiteral, Literal, Local
from modelcheck.ir.stmt import CallStmt, Function, Stmt
from modelcheck.ir.type_relations import (
    erase_bounds,
    is_assignable,
    is_partial_type,
    make_optional,
    try_element_type,
    union_members,
    with_options,
)
from modelcheck.ir.types import NONE, ListType, RecordType, StrType, Type
from modelcheck.lang import Component, Spec
from modelcheck.lang.formulas import Formula
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.loader.declarations.annotations import (
    is_open,
    returns_formula,
    variables_in,
)
from modelcheck.loader.declarations.classes import Method
from modelcheck.loader.declarations.rules import special_parameter_error
from modelcheck.loader.errors.classes import ComponentNotInstantiated, PreconditionAlwaysFails
from modelcheck.loader.errors.expressions import RecursiveHelper, UnsupportedCall, UnsupportedSuper
from modelcheck.loader.errors.temporal import FormulaAsValue
from modelcheck.loader.errors.typing import WrongArguments
from modelcheck.loader.execution import UserModule
from modelcheck.loader.syntax import variadics
from modelcheck.loader.syntax.component_arguments import argument_attributes
from modelcheck.loader.syntax.traversal import located, of_type, returned_values, walk
from modelcheck.passes.expr_properties import may_choose, used_local_names
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span


@frozen
class Helper:
    """A resolved callee: a method of `owner`, or a module-level function.

    `self` is bound to `receiver` for a record's method, and to `instance` otherwise.
    `reads_pre_state` is set for a call through `old(self)`.
    """

    function: Callable[..., object]
    owner: type | None
    instance: Instance
    reads_pre_state: bool = False
    receiver: Expr | None = None
    definition: ast.FunctionDef | None = None
    """A generated body that replaces that of `function`, and has no result annotation."""
    spec_name: str | None = None
    """The name of `instance` in the functions that were substituted for parameters."""


def resolve_helper(node: ast.Call, scope: Scope) -> Helper | None:
    """Resolve the callee to a user function, or return `None` if it is not one.

    Raises: `LoweringError` if `super()` is used other than to call an inherited method.
    """
    match node.func:
        case ast.Attribute(value=value, attr=name) if resolved := resolve_instance(value, scope):
            return _resolve_method(name, node, *resolved, scope)
        case ast.Attribute(value=value, attr=name) if function := _static_method(
            value, name, scope
        ):
            return Helper(function, None, scope.instance)
        case ast.Attribute(value=ast.Call(func=ast.Name(id="super"), args=super_args), attr=name):
            if not super_args and (helper := _resolve_record_super(name, node, scope)):
                return helper
            mro = scope.instance.cls.__mro__
            bases = mro[mro.index(scope.owner) + 1 :] if scope.owner in mro else ()
            owner = _defining_class(name, bases)
            if super_args or owner is None or not issubclass(owner, Spec | Component):
                raise _super_error(node.func, scope.span(node), scope)
            return _member_helper(name, owner, node, scope.instance, scope.reads_pre_state, scope)
        case ast.Name(id="super") if lookup_qualified(node.func, scope) is super:
            problem = "cannot compile `super()` except to call a method"
            hint = "call the method that this one overrides, as `super().name(...)`"
            raise LoweringError(UnsupportedSuper(problem, hint, span=scope.span(node)))
        case _:
            function = _user_function(lookup_qualified(node.func, scope), scope)
            return Helper(function, None, scope.instance) if function else None


def _user_function(callee: object, scope: Scope) -> FunctionType | None:
    is_function = isinstance(callee, FunctionType)
    return callee if is_function and scope.context.loaded.local_module(callee.__module__) else None


def _resolve_method(
    name: str, node: ast.Call, instance: Instance, old: bool, scope: Scope
) -> Helper | None:
    """Look up a method of an instance; a callback resolves to the method that was passed."""
    argument = instance.arguments.get(name)
    if isinstance(argument, FunctionType):
        # A cover must stay one of steps, or `old` has no state.  Step claims keep their digest.
        is_old = old and scope.function_kind is FunctionKind.CLAIM
        return Helper(argument, None, scope.instance, reads_pre_state=is_old)
    if isinstance(argument, Callback):
        instance, name = argument.instance, argument.name
        if GENERATED_DEFINITION in vars(argument.function):
            return Helper(argument.function, instance.cls, instance, reads_pre_state=old)
    if name in instance.constants and isinstance(getattr(instance.cls, name), type):
        return None
    owner = _defining_class(name, instance.cls.__mro__)
    return owner and _member_helper(name, owner, node, instance, old, scope)


def _member_helper(
    name: str, owner: type, node: ast.Call, instance: Instance, old: bool, scope: Scope
) -> Helper:
    """Return the method, static method or property getter that `owner` defines."""
    member = vars(owner)[name]
    if isinstance(member, staticmethod):
        return Helper(getattr(owner, name), None, instance)
    if isinstance(member, property) and member.fget is not None:
        if scope.span(node) != scope.span(node.func):  # not the call that stands for a read
            raise LoweringError(UnsupportedCall(ast.unparse(node.func), span=scope.span(node)))
        member = member.fget
    return Helper(member, owner, instance, reads_pre_state=old)  # pyright: ignore[reportArgumentType]


def _static_method(node: ast.expr, name: str, scope: Scope) -> FunctionType | None:
    """Return the function that `Class.name` is, if it is a static method of the user's."""
    cls = lookup_qualified(node, scope) if isinstance(node, ast.Name) else None
    if not isinstance(cls, type) or not isinstance(getattr_static(cls, name, None), staticmethod):
        return None
    return _user_function(getattr(cls, name), scope)


def _super_error(method: ast.Attribute, span: Span, scope: Scope) -> LoweringError:
    owner = scope.owner or scope.instance.cls
    problem = f"no parent spec of `{owner.__name__}` has a method `{method.attr}`"
    hint = "remove the call, or call another method of this class, as `self.name(...)`"
    if ast.unparse(method.value) != "super()":
        problem, hint = "`super` takes no arguments here", f"write `super().{method.attr}(...)`"
    return LoweringError(UnsupportedSuper(problem, hint, span=span))


def _resolve_record_super(name: str, node: ast.Call, scope: Scope) -> Helper | None:
    """Resolve `super().name` in a method of a record; return `None` anywhere else."""
    receiver = scope.receiver
    if receiver is None or not isinstance(receiver.type, RecordType) or scope.owner is None:
        return None
    mro = scope.context.classes[receiver.type.name].__mro__
    owner, function = find_member(name, mro[mro.index(scope.owner) + 1 :]) or (None, None)
    if not isinstance(function, FunctionType):
        return None
    receiver = replace(receiver, span=scope.span(node))
    return Helper(function, owner, scope.instance, receiver=receiver)


def _defining_class(name: str, mro: tuple[type, ...]) -> type | None:
    members = ((cls, vars(cls).get(name)) for cls in mro)
    return next(
        (cls for cls, member in members if callable(member) or type(member) is property), None
    )


class CallFrame(NamedTuple):
    """A call of a helper: its definition, its bound arguments and the scope of its body."""

    definition: ast.FunctionDef
    parameters: tuple[tuple[str, Type], ...]
    arguments: tuple[Expr, ...]
    scope: Scope
    type_arguments: dict[object, Type]
    return_annotation: object


def lower_generator_call(helper: Helper, node: ast.Call, scope: Scope) -> Expr | None:
    """Inline a call of a helper that is one generator expression; return `None` for others."""
    name = ast.unparse(node.func)
    _, definition = find_definition(helper.function, scope.context, scope.span(node), name)
    generator = _generator_of(with_plain_parameters(definition), scope.context)
    if generator is None or helper.receiver is not None:
        return None
    try:
        frame = bind_call(helper, node, scope)
        # That of a variadic helper has other names.
        generator = _generator_of(frame.definition, scope.context)
        return None if generator is None else _inline_generator(generator, frame)
    except LoweringError as error:
        is_recursive = isinstance(error.diagnostic, RecursiveHelper)
        may_be_consumed = isgeneratorfunction(helper.function) and not is_recursive
        if may_be_consumed and scope.context.releases.uses(Fallback.OBJECTS):
            return None  # it may have effects, or a consumer
        raise


def lower_helper_call(helper: Helper, node: ast.Call, scope: Scope) -> Call:
    """Lower a call, specialising the helper for the argument types.

    Raises: `LoweringError` if the arguments do not match or recursion cannot be unrolled.
    """
    span = scope.span(node)
    try:
        frame = bind_call(helper, node, scope, may_recurse=True)
    except LoweringError as error:
        if type(error) is NeedsStatement or not (found := _pass_functions(helper, node, scope)):
            raise
        helper, call = found
        frame = bind_call(helper, call, scope)
    _check_is_consumed(helper, frame.definition, node, scope)
    if returns_formula(helper.function, scope.context.loaded):
        raise LoweringError(FormulaAsValue(ast.unparse(node), span=span))
    function = _specialise_helper(helper, frame, span)
    functions.check_result_is_known(function)
    if helper.instance not in {scope.instance, scope.context.root}:
        reason = violated_precondition(function, frame.arguments)
        if reason is not None:
            text, component = ast.unparse(node), helper.instance.cls.__name__
            raise LoweringError(PreconditionAlwaysFails(text, component, reason, span=span))
    receiver = () if helper.receiver is None else (helper.receiver,)
    arguments = (*receiver, *frame.arguments)
    return Call(function, arguments, helper.reads_pre_state, function.result or NONE, span=span)


def _pass_functions(helper: Helper, node: ast.Call, scope: Scope) -> tuple[Helper, ast.Call] | None:
    """Specialise a helper and its call for the arguments that are functions, if there are any."""
    from modelcheck.compiler.lowering.calls.function_arguments import specialise  # start-up time

    original, context = helper.function, scope.context
    is_recursive = any(call.endswith(f".{original.__qualname__}") for call in scope.call_stack)
    is_other_state = (
        helper.instance is not scope.instance or helper.reads_pre_state or scope.reads_pre_state
    )
    if (
        is_recursive
        or is_other_state
        or helper.definition
        or not isinstance(original, FunctionType)
    ):
        return None
    unit, definition = find_definition(original, context, scope.span(node), ast.unparse(node.func))
    is_method, parameters = helper.owner is not None, with_plain_parameters(definition).args.args
    own = parameters[0].arg if parameters and is_method and helper.receiver is None else None
    is_same_module = unit.tree is scope.unit.tree
    result = specialise(
        definition, node, scope, own, is_method=is_method, is_same_module=is_same_module
    )
    if result is None:
        return None
    context.releases.note_new_form()
    function = copy_function(original, result.definition, result.outdated_annotations, context)
    # The facts about a function's locals are kept under its name, which must tell copies apart.
    text = ast.dump(result.definition, include_attributes=True)
    function.__qualname__ = f"{text}.{original.__qualname__}"
    function = context.specialised_methods.setdefault((original, text), function)
    context.higher_order_helpers.add(original)
    return replace(helper, function=function, spec_name=result.spec_name), result.call


def _check_is_consumed(
    helper: Helper, definition: ast.FunctionDef, node: ast.Call, scope: Scope
) -> None:
    """Raise `GeneratorCall` for a generator that has no consumer yet."""
    nodes = walk(definition) if isgeneratorfunction(helper.function) else []
    yields = {
        child for child in nodes if isinstance(child, ast.Yield | ast.YieldFrom) and child.value
    }
    if not yields:
        return
    scope.context.releases.note_new_form()
    name, span = ast.unparse(node.func), scope.span(node)
    plain = {child.value for child in nodes if isinstance(child, ast.Expr)}
    # The handlers around a `yield` must not see the exceptions of the consumer.
    protected = (part for x in nodes if isinstance(x, ast.Try | ast.With) for part in walk(x))
    if faults := [*yields - plain.difference(protected), *returned_values(definition)]:
        unit, _ = find_definition(helper.function, scope.context, span, name)
        hint = "it yields in a `try` or an expression, or has a result: make it return a list"
        raise LoweringError(UnsupportedCall(name, hint, span=min(map(unit.span, faults))))
    hint = f"if this generator may run to its end first, write `list({ast.unparse(node)})`"
    raise GeneratorCall(UnsupportedCall(name, hint, span=span), node)


def bind_call(
    helper: Helper, node: ast.Call, scope: Scope, *, may_recurse: bool = False
) -> CallFrame:
    """Bind the arguments of a call and create the callee's scope, without declaring them in it.

    Raises: `LoweringError` if the arguments do not match, or for recursion without `may_recurse`.
    """
    span = scope.span(node)
    unit, definition = find_definition(helper.function, scope.context, span, ast.unparse(node.func))
    definition, node = variadics.specialise(
        definition,
        node,
        is_method=helper.owner is not None,
        on_splice=scope.context.releases.note_new_form,
    )
    _check_parameter_kinds(definition.args, node, scope, is_method=helper.owner is not None)
    definition = helper.definition or with_plain_parameters(definition)
    names = _parameter_names(definition, unit, is_method=helper.owner is not None)
    calls = (*scope.call_stack, helper.instance.qualified_name(qualified_name(helper.function)))
    if calls[-1] in scope.call_stack and not may_recurse:
        path = " -> ".join(call.rpartition(".")[2] for call in calls)
        raise LoweringError(RecursiveHelper(definition.name, path, span=span))
    hints = _annotations(helper.function, names, definition, unit, scope.context)
    if definition.name == "__exit__":  # its usual annotations have no IR type
        hints |= dict.fromkeys(names, Any)
    if helper.definition is not None:
        hints["return"] = Any
    type_arguments = dict(helper.instance.type_arguments)
    spans = annotation_spans(definition, unit)
    arguments, types = _lower_arguments(helper, node, scope, names, hints, type_arguments, spans)
    types = [
        with_passed_strings(name, type_, argument, definition, scope)
        for name, type_, argument in zip(names, types, arguments, strict=True)
    ]
    parameters = tuple(zip(names, types, strict=True))
    callee_scope = scope.callee_scope(
        helper.instance, unit, definition, helper.owner, old=helper.reads_pre_state, call=calls[-1]
    )
    written = dict(zip(names, node.args, strict=False)) | {x.arg: x.value for x in node.keywords}
    for name, type_ in parameters:
        if name in written and is_open(hints[name]) and try_element_type(type_):
            callee_scope.origins[name] = written[name], scope
    return CallFrame(
        definition, parameters, tuple(arguments), callee_scope, type_arguments, hints["return"]
    )


def _check_parameter_kinds(
    parameters: ast.arguments, node: ast.Call, scope: Scope, *, is_method: bool
) -> None:
    """Check that a call respects the `/` and `*` markers of its callee."""
    by_name = {keyword.arg for keyword in node.keywords}
    count = len(parameters.posonlyargs) + len(parameters.args) - is_method
    misused = [f"`{arg.arg}` by position" for arg in parameters.posonlyargs if arg.arg in by_name]
    if len(node.args) > count and parameters.vararg is None:
        misused += (f"`{arg.arg}` by name" for arg in parameters.kwonlyargs)
    if misused and parameters.kwarg is None:
        problem = f"`{ast.unparse(node.func)}` takes {misused[0]}"
        raise LoweringError(WrongArguments(problem, ast.unparse(parameters), span=scope.span(node)))


def _return_type(
    annotation: object, variables: dict[object, Type], definition: ast.FunctionDef, scope: Scope
) -> Type | None:
    if annotation in {None, type(None), Never, NoReturn}:
        return None
    if is_open(annotation):
        return functions.unannotated_result(definition)
    span = annotation_spans(definition, scope.unit)["return"]
    return erased_type(annotation, scope.context, span, variables)


def _signature_type(declared: Type) -> Type:
    """Return a parameter's type without bounds, except for a `Literal` of strings."""
    return declared if isinstance(declared, StrType) else erase_bounds(declared)


def _parameter_names(
    definition: ast.FunctionDef, unit: UserModule, *, is_method: bool
) -> list[str]:
    parameters = check_positional_parameters(definition, unit, is_method=is_method)
    names = [arg.arg for arg in parameters.args]
    return names[1:] if is_method else names


def _annotations(
    function: Callable[..., object],
    names: list[str],
    definition: ast.FunctionDef,
    unit: UserModule,
    context: LoweringContext,
) -> dict[str, object]:
    """Return the annotations of the parameters and the result, with `Any` for missing ones."""
    written = {**context.annotations_of(function)}
    if ignored := context.options.ignored_annotations:
        spans = annotation_spans(definition, unit)
        written = {name: hint for name, hint in written.items() if spans.get(name) not in ignored}
    return dict.fromkeys((*names, "return"), Any) | written


def _lower_arguments(
    helper: Helper,
    node: ast.Call,
    scope: Scope,
    names: list[str],
    hints: dict[str, object],
    type_arguments: dict[object, Type],
    spans: dict[str, Span],
) -> tuple[list[Expr], list[Type]]:
    usage = ", ".join(names)
    name = ast.unparse(node.func)
    span = scope.span(node)
    if len(node.args) > len(names):
        problem = f"`{name}` takes {len(names)} arguments, but is given {len(node.args)}"
        raise LoweringError(WrongArguments(problem, usage, span=span))
    argument_nodes = dict(zip(names, node.args, strict=False))
    for keyword in node.keywords:
        if keyword.arg not in names or keyword.arg in argument_nodes:
            problem = f"`{name}` has no parameter `{keyword.arg}`"
            if keyword.arg in names:
                problem = f"`{name}` is given `{keyword.arg}` twice"
            raise LoweringError(WrongArguments(problem, usage, span=scope.span(keyword)))
        argument_nodes[keyword.arg] = keyword.value
    arguments: list[Expr] = []
    types: list[Type] = []
    for parameter in names:
        if parameter in argument_nodes:
            argument = dispatch.lower_expr(argument_nodes[parameter], scope)
        else:
            argument = _lower_default(helper, parameter, node, scope)
        annotation = hints[parameter]
        component_types.observe_argument(
            helper.instance, annotation, argument.type, scope.context, span
        )
        component_types.unify(
            annotation, _matched_type(annotation, argument, scope), type_arguments
        )
        for variable, type_ in type_arguments.items():
            type_arguments[variable] = merge_collections(type_, scope)
        type_arguments |= helper.instance.type_arguments
        if is_open(annotation) or instances_of(annotation, argument.type, scope.context) == [
            *union_members(argument.type)
        ]:
            types.append(functions.parameter_type(argument))
        elif not component_types.is_abstract_collection(annotation):
            declared = analyse_annotation(
                annotation, scope.context, spans[parameter], variables=type_arguments
            )
            # Lower it again, now that an empty literal can take its type from the parameter.
            if parameter in argument_nodes and not getattr(annotation, "__parameters__", ()):
                argument = dispatch.lower_expr(argument_nodes[parameter], scope, declared)
                observe_use(argument_nodes[parameter], declared, scope)
            if not is_assignable(argument.type, declared):
                declared = with_options(declared, argument.type)
            if dispatch.may_be_none(argument, declared, scope):  # nothing checks an annotation
                declared = make_optional(declared)
            types.append(_signature_type(declared))
            dispatch.check_type(argument, declared)
        else:
            types.append(argument.type)
        arguments.append(argument)
    check_evaluation_order(node, scope, argument_nodes, dict(zip(names, arguments, strict=True)))
    return arguments, types


def _matched_type(annotation: object, argument: Expr, scope: Scope) -> Type:
    """Return the type that binds an annotation's variables: `set[T]` also takes an optional set."""
    members = non_none_members(argument.type)
    is_optional = len(members) == 1 and members[0] != argument.type
    is_generic = bool(getattr(annotation, "__parameters__", ()))
    if is_optional and is_generic:
        scope.context.releases.note_conversion()
        return members[0]
    return argument.type


def _lower_default(helper: Helper, parameter: str, node: ast.Call, scope: Scope) -> Expr:
    span = scope.span(node)
    declared = signature_of(helper.function).parameters
    default_value: object = declared[parameter].default
    if default_value is Parameter.empty:
        problem = f"`{ast.unparse(node.func)}` is missing the argument `{parameter}`"
        usage = ", ".join(name for name in declared if helper.owner is None or name != "self")
        raise LoweringError(WrongArguments(problem, usage, span=span))
    default = to_ir_constant(default_value, scope.context, span)
    if default is None or is_mutable_inside(default[1]):  # all calls share a mutable default
        instead = f"pass `{parameter}`, whose default is not an immutable constant"
        raise LoweringError(UnsupportedCall(ast.unparse(node.func), instead, span=span))
    return Literal(*default, span=span)


def _specialise_helper(helper: Helper, frame: CallFrame, span: Span) -> Function:
    definition, parameters, scope = frame.definition, frame.parameters, frame.scope
    result = _return_type(frame.return_annotation, frame.type_arguments, definition, scope)
    if helper.receiver is not None:  # the `self` of a record is an ordinary parameter
        name, type_ = definition.args.args[0].arg, helper.receiver.type
        parameters = ((name, type_), *parameters)
        scope.self_name = None
        if name not in function_locals(definition):
            scope.receiver = Local(name, type_)
    scope.self_name = helper.spec_name or scope.self_name
    key = SpecialisationKey(
        helper.function, helper.instance, parameters, helper.reads_pre_state, scope.allows_old
    )
    # Each caller that passes an empty collection learns its type from the body.
    is_cached = not any(name in scope.origins and is_partial_type(x) for name, x in parameters)
    callee = recursion.Callee(key, definition, result, scope, span)
    return recursion.specialise(callee, is_cached=is_cached)


def check_body(helper: Helper, node: ast.Call, caller: Scope) -> None:
    """Report the errors in a helper whose call failed.  Unknown arguments are poisoned."""
    context, span = caller.context, caller.span(node)
    unit, definition = find_definition(helper.function, context, span, "")
    definition, name = with_plain_parameters(definition), qualified_name(helper.function)
    names = _parameter_names(definition, unit, is_method=helper.owner is not None)
    hints, types = (
        _annotations(helper.function, names, definition, unit, context),
        dict[str, Type](),
    )
    for parameter, argument in zip(names, node.args, strict=False):
        with suppress(LoweringError):
            types[parameter] = functions.parameter_type(dispatch.lower_expr(argument, caller))
    for parameter in names:
        with suppress(LoweringError):
            types[parameter] = erased_type(hints[parameter], context, span, None)
    scope = caller.callee_scope(
        helper.instance, unit, definition, helper.owner, old=False, call=name
    )
    scope.poisoned.update(names)
    _specialise_helper(helper, CallFrame(definition, (*types.items(),), (), scope, {}, Any), span)


def lower_instantiation(target: ast.expr, node: ast.stmt, scope: Scope) -> list[Stmt] | None:
    """Lower a statement that instantiates a component or stores a constructor argument.

    Return `None` for any other statement.
    """
    if not isinstance(target, ast.Attribute) or not scope.is_self(target.value):
        return None
    if (
        scope.init_arguments
        and isinstance(node, ast.Assign)
        and target.attr in scope.instance.arguments
    ):
        return [] if target.attr in argument_attributes(ast.unparse(node.value)) else None
    instance = scope.instance.components.get(target.attr)
    if instance is None:
        return None
    span = scope.span(node)
    if instance.assignment is not node:
        problem = "another statement constructs it"
        hint = _duplicate_instantiation_hint(instance, scope)
        raise LoweringError(ComponentNotInstantiated(target.attr, problem, hint, span=span))
    owner, unit, definition = component_instantiation.find_constructor(
        instance, scope.context, span
    )
    call = instance.qualified_name(qualified_name(vars(owner)[component_instantiation.CONSTRUCTOR]))
    callee_scope = scope.callee_scope(instance, unit, definition, owner, old=False, call=call)
    callee_scope.init_arguments = instance.init_arguments
    defaults = lower_defaults(instance, scope.context)
    initialiser = functions.lower_function(definition, (), None, callee_scope)
    initialiser = replace(initialiser, body=(*defaults, *initialiser.body))
    return [CallStmt(Call(initialiser, (), False, NONE, span=span), None, span=span)]


def _duplicate_instantiation_hint(instance: Instance, scope: Scope) -> str:
    if instance.declaring_class is None or instance.declaring_class is scope.owner:
        return "remove this: a component is constructed once, and only its own methods change it"
    return (
        f"`{instance.declaring_class.__name__}` constructs another one: remove the `super()` "
        "call, and set the other fields in a shared helper"
    )


def standalone_signature(
    method: Method, context: LoweringContext
) -> tuple[tuple[tuple[str, Type], ...], Type | None, Scope] | None:
    """Return the parameters, return type and a fresh scope of an uncalled helper.

    Return `None` for a helper that is only lowered at a call site, such as a generic one.
    """
    definition, unit = method.definition, method.module
    if special_parameter_error(definition, unit) or _generator_of(definition, context):
        return None
    names = _parameter_names(definition, unit, is_method=True)
    instance = context.instance_of(method)
    hints, variables = (
        _annotations(method.function, names, definition, unit, context),
        instance.type_arguments,
    )
    if any(
        component_types.is_abstract_collection(hint)
        or not variables.keys() >= variables_in(hint)
        or (
            is_open(hint) and (name != "return" or returns_formula(method.function, context.loaded))
        )
        for name, hint in hints.items()
    ):
        return None
    spans = annotation_spans(definition, unit)
    types = (
        analyse_annotation(hints[name], context, spans[name], variables=variables) for name in names
    )
    parameters = tuple(zip(names, map(_signature_type, types), strict=True))
    # Some caller may be a step claim, so `old` is no error here.
    outer = Scope(context, instance, unit, FunctionKind.HELPER, method.owner, None, allows_old=True)
    annotation = None if hints["return"] is Formula else hints["return"]
    result = _return_type(annotation, variables, definition, outer)
    call = instance.qualified_name(qualified_name(method.function))
    scope = outer.callee_scope(instance, unit, definition, method.owner, old=False, call=call)
    return parameters, result, scope


# --- Inline a helper that returns a generator expression, or yields from nested loops.
#
#     def others(self, i):                    self.others(n)
#         for j in range(N):           ->     (j for i in [n] for j in range(N) if j != i)
#             if j != i:
#                 yield j
#
# The result is a generator expression of the caller, so the usual checks of laziness apply.


def _generator_of(definition: ast.FunctionDef, context: LoweringContext) -> ast.GeneratorExp | None:
    """Return the generator expression that a call of the function amounts to, if there is one."""
    match definition.body[1:] if ast.get_docstring(definition) else definition.body:
        case [ast.Return(ast.GeneratorExp() as generator)]:
            return generator
        case [ast.Return(ast.Call(ast.Name("reversed")) as items)] if context.is_retry():
            clause = ast.comprehension(ast.Name("the item", ast.Store()), items, [], 0)
            return located(ast.GeneratorExp(ast.Name("the item", ast.Load()), [clause]), items)
        case [ast.For() as loop]:
            generator = _from_loops(loop, [])
            # In a function, unlike a comprehension, a loop variable may be the parameter itself.
            stored = {node.id for node in of_type(walk(loop), ast.Name) if not is_load(node)}
            is_rebound = any(arg.arg in stored for arg in definition.args.args)
            return None if is_rebound else generator and ast.copy_location(generator, loop)
        case _:
            return None


def _from_loops(statement: ast.stmt, loops: list[ast.comprehension]) -> ast.GeneratorExp | None:
    match statement:
        case ast.For(target, iterable, [only], []):
            return _from_loops(only, [*loops, ast.comprehension(target, iterable, [], 0)])
        case ast.If(test, [only], []):
            loops[-1].ifs.append(test)
            return _from_loops(only, loops)
        case ast.Expr(ast.Yield(ast.expr() as element)):
            return ast.GeneratorExp(element, loops)
        case _:
            return None


def _inline_generator(generator: ast.GeneratorExp, frame: CallFrame) -> Expr | None:
    """Lower `generator` after a clause for each argument; `None` if a clause would capture one."""
    clauses: list[Generator] = []
    for (name, type_), argument in zip(frame.parameters, frame.arguments, strict=True):
        frame.scope.declare(name, type_)
        read = set(used_local_names(argument))
        if may_choose(argument) or any(clause.targets[0] in read for clause in clauses):
            return None
        if argument != Local(name, type_):
            single = ListLiteral((argument,), ListType(type_), span=argument.span)
            clauses.append(Generator((name,), False, single, (), span=argument.span))
    frame.scope.parameters = frozenset(name for name, _ in frame.parameters)
    frame.scope.statements = [ast.copy_location(ast.Expr(generator), generator)]
    lowered = dispatch.lower_expr(generator, frame.scope)
    if not isinstance(lowered, ListComprehension):
        return None
    return replace(lowered, generators=(*clauses, *lowered.generators))
