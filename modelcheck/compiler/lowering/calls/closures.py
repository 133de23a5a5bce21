"""Lambda lifting of nested functions, and specialisation of helpers for function arguments.

The variables that a nested function captures are passed at each call, which is Python's late
binding.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from copy import copy, deepcopy
from dataclasses import replace
from types import BuiltinFunctionType, FunctionType
from typing import Final, cast

from modelcheck.compiler.lowering.calls import functions, recursion
from modelcheck.compiler.lowering.calls.helper_calls import Helper
from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core import scope as scopes
from modelcheck.compiler.lowering.core.arguments import match_arguments, signature_error
from modelcheck.compiler.lowering.core.context import LoweringError, SpecialisationKey
from modelcheck.compiler.lowering.core.effects import has_effect, is_mutable_inside, may_mutate
from modelcheck.compiler.lowering.core.method_rewrites import local_bindings
from modelcheck.compiler.lowering.primitives.higher_order import inline_function
from modelcheck.compiler.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.compiler.lowering.resolution.source_lookup import (
    find_definition,
    named_lambda,
    with_plain_parameters,
)
from modelcheck.ir.expr import Call, Expr
from modelcheck.ir.stmt import CallStmt, LocalPlace
from modelcheck.ir.traversal import rewrite_with_types
from modelcheck.ir.types import NONE
from modelcheck.loader.errors.checks import FOLDED_ITEMS
from modelcheck.loader.errors.expressions import NestedDefinition
from modelcheck.loader.syntax import variadics
from modelcheck.loader.syntax.leading_guards import names_in
from modelcheck.loader.syntax.traversal import (
    all_names,
    bound_names,
    defaults,
    located,
    of_type,
    substitute_names,
    walk,
)
from modelcheck.source.span import is_generated

_REDUCE: Final = """\
def reduce(ITEMS):
    TOTAL = ITEMS[0]
    for ITEM in ITEMS[1:]:
        TOTAL = STEP
    return TOTAL
"""
_REDUCE_WITH_START: Final = """\
def reduce(ITEMS, START):
    TOTAL = START
    for ITEM in ITEMS:
        TOTAL = STEP
    return TOTAL
"""


def define_closure(statement: ast.stmt, scope: scopes.Scope) -> bool:
    """Record a nested `def` or a named lambda; return whether the statement is a supported one.

    It must be at the top level of the function, and the only binding of its name.
    """
    definition = statement if isinstance(statement, ast.FunctionDef) else named_lambda(statement)
    if definition is None or definition.decorator_list:
        return False
    # A default is evaluated at each call.  Those that the loader generates are constant.
    values = () if is_generated(definition) else defaults(definition.args)
    has_computed_default = any(type(value) is not ast.Constant for _, value in values)
    bindings = [name for top in scope.statements for name in scopes.assigned_names(top)]
    bindings += (node.arg for node in of_type(scope.nodes(), ast.arg))
    is_unique = [*bindings, *scope.parameters].count(definition.name) == 1
    if has_computed_default or not is_unique or statement not in scope.statements:
        return False
    scope.closures[definition.name] = definition
    scope.local_names |= {definition.name}
    return True


def lower_closure_call(definition: ast.FunctionDef, node: ast.Call, scope: scopes.Scope) -> Call:
    """Lower a call of a nested function, specialised for its arguments.

    Raises: `LoweringError` if the arguments do not match, or it has effects and mutable inputs.
    """
    span = scope.span(node)
    unsupported = LoweringError(NestedDefinition(definition.name, span=span))
    call = f"{scope.call_stack[0]}.<locals>.{definition.name}"
    if scope.context.higher_order_helpers:  # each copy of a helper has its own nested functions
        call = f"{ast.dump(definition)}.{call}"
    definition, node = variadics.specialise(definition, node, is_method=False)
    values = _in_parameter_order(node, definition.args)
    definition = with_plain_parameters(definition)
    names = [arg.arg for arg in definition.args.args]
    free = _free_names(definition, scope.closures, set())
    captured = sorted(free & {*scope.locals, *scope.local_names} - scope.closures.keys())
    hidden = {*names, *scopes.function_locals(definition), *_shadowed_at(node, scope)}
    if values is None or not hidden.isdisjoint(free):
        raise unsupported
    reads = [ast.copy_location(ast.Name(name, ast.Load()), node.func) for name in captured]
    arguments = tuple(dispatch.lower_expr(argument, scope) for argument in (*values, *reads))
    types = map(functions.parameter_type, arguments)
    lifted = copy(definition)
    lifted.args = copy(definition.args)
    lifted.args.args = [*definition.args.args]
    lifted.args.args += [ast.copy_location(ast.arg(name), definition) for name in captured]
    callee_scope = scopes.Scope(
        scope.context,
        scope.instance,
        scope.unit,
        scopes.FunctionKind.HELPER,
        scope.owner,
        None if scope.self_name in hidden else scope.self_name,
        reads_pre_state=scope.reads_pre_state,
        allows_old=scope.allows_old,
        call_stack=(*scope.call_stack, call),
        closures={name: closure for name, closure in scope.closures.items() if name in free},
    )
    parameters = tuple(zip((*names, *captured), types, strict=True))
    result = functions.unannotated_result(definition)
    # A generated definition is a new object at each call, so its text identifies it.
    code = (scope.span(definition), *map(ast.dump, (definition, *callee_scope.closures.values())))
    key = SpecialisationKey(
        code, scope.instance, parameters, scope.reads_pre_state, scope.allows_old
    )
    callee = recursion.Callee(key, lifted, result, callee_scope, span)
    function = recursion.specialise(callee, is_cached=False)
    shares_objects = any(is_mutable_inside(argument.type) for argument in arguments)
    mutates = shares_objects and may_mutate(function)
    mutates = mutates and may_mutate(rewrite_with_types(function, _without_store))
    if mutates or scope.init_arguments:
        raise unsupported
    functions.check_result_is_known(function)
    return Call(function, arguments, scope.reads_pre_state, function.result or NONE, span=span)


def _without_store(node: object) -> object:
    """Drop the store of a call's result, which alone does not keep a closure from compiling."""
    if isinstance(node, CallStmt) and not isinstance(node.result, LocalPlace):
        return replace(node, result=None)
    return node


def _in_parameter_order(call: ast.Call, signature: ast.arguments) -> list[ast.expr] | None:
    """Return the argument or default of each parameter, if Python evaluates them in that order."""
    positional = [*signature.posonlyargs, *signature.args]
    if signature.vararg or signature.kwarg or len(call.args) > len(positional):
        return None
    values, keywords, fallbacks = [*call.args], [*call.keywords], dict(defaults(signature))
    for parameter in (*positional[len(values) :], *signature.kwonlyargs):
        if keywords and keywords[0].arg == parameter.arg and parameter not in signature.posonlyargs:
            values.append(keywords.pop(0).value)
        elif parameter in fallbacks:
            values.append(fallbacks[parameter])
        else:
            return None
    return None if keywords else values


def _free_names(
    definition: ast.FunctionDef, closures: Mapping[str, ast.FunctionDef], seen: set[str]
) -> set[str]:
    """Return the outer names that a nested function reads, also through the others it calls."""
    seen.add(definition.name)
    free = set[str]().union(*map(names_in, definition.body))
    free -= {*scopes.function_locals(definition), *(arg.arg for arg in definition.args.args)}
    for name in sorted(free & closures.keys()):
        if name not in seen:
            free |= _free_names(closures[name], closures, seen)
    return free


def _shadowed_at(call: ast.Call, scope: scopes.Scope) -> Iterator[str]:
    """Yield the variables of the comprehensions and lambdas around a call."""
    for node in of_type(scope.nodes(), ast.expr):
        if node not in {call, call.func} and call.func in walk(node):
            for loop in getattr(node, "generators", ()):
                yield from names_in(loop.target)
            if isinstance(node, ast.Lambda):
                yield from (child.arg for child in of_type(walk(node.args), ast.arg))


def lower_reduce(node: ast.Call, scope: scopes.Scope) -> Expr:
    """Lower `reduce(f, xs)` to a generated nested function with a loop.

    Raises: `LoweringError` if `f` has a side effect.
    """
    usage = "reduce(lambda total, x: ..., xs, start)"
    (function, source, *start), _ = match_arguments(node, scope, usage, min_args=2, max_args=3)
    (total, item), step = inline_function(function, 2, node, scope)
    template = ast.parse(_REDUCE_WITH_START if start else _REDUCE).body[0]
    names = {"ITEMS": FOLDED_ITEMS, "START": "the start", "TOTAL": total, "ITEM": item}
    for child in ast.walk(template):
        ast.copy_location(child, node)
        if isinstance(child, ast.Name):
            child.id = names.get(child.id, child.id)
        elif isinstance(child, ast.arg):
            child.arg = names[child.arg]
    definition = cast("ast.FunctionDef", _with_values(template, {"STEP": step}))
    items = ast.List([ast.Starred(source, ast.Load())], ast.Load())
    call = located(ast.Call(node.func, [items, *start], []), node)
    result = lower_closure_call(definition, call, scope)
    if has_effect(result.function):
        raise signature_error(node, scope, usage)
    return result


def lower_specialised_call(helper: Helper, node: ast.Call, scope: scopes.Scope) -> Expr | None:
    """Lower a call of a module-level function that is given global functions; else `None`."""
    passed = {n: arg for n, arg in enumerate(node.args) if _is_global_function(arg, scope)}
    if not passed or helper.owner is not None or node.keywords:
        return None
    unit, original = find_definition(helper.function, scope.context, scope.span(node), "")
    signature = original.args
    others = signature.posonlyargs, signature.kwonlyargs, signature.vararg, signature.kwarg
    if unit.tree is not scope.unit.tree or any(others) or len(signature.args) != len(node.args):
        return None
    functions = {signature.args[n].arg: function for n, function in passed.items()}
    bound = local_bindings(walk(*original.body))
    local = bound | {arg.arg for arg in signature.args}
    free = set(all_names(*original.body)) - local
    # The copy is lowered as a nested function of the caller, so neither may hide the other's names.
    callers = {*scope.locals, *scope.local_names, *scope.parameters, scope.self_name}
    is_hidden = any(names_in(function) & local for function in passed.values())
    if is_hidden or bound & functions.keys() or free & callers:
        return None
    definition = deepcopy(original)
    definition.name = "_".join([original.name, *map(ast.unparse, passed.values())])
    definition.name = definition.name.replace(".", "_")
    definition.args.args = [arg for arg in definition.args.args if arg.arg not in functions]
    definition.args.defaults = []
    definition.body = [_with_values(statement, functions) for statement in definition.body]
    arguments = [arg for n, arg in enumerate(node.args) if n not in passed]
    return lower_closure_call(definition, located(ast.Call(node.func, arguments, []), node), scope)


def inline_predicate(
    statement: ast.stmt, rest: list[ast.stmt], outer: ast.FunctionDef, scope: scopes.Scope
) -> list[ast.stmt] | None:
    """Return `rest` with a lambda for the name that `def name(): return ...` binds; else `None`."""
    match named_lambda(statement) or statement:
        case ast.FunctionDef(name, signature, [ast.Return(ast.expr() as value)], []):
            bindings = [*bound_names(walk(outer)[1:])]
            later = bound_names(walk(*rest))
            if (
                ast.unparse(signature)
                or bindings.count(name) > 1
                or names_in(value) & {name, *later}
            ):
                return None
            scope.context.releases.note_new_form()
            function = located(ast.Lambda(signature, value), value)
            return [_with_values(deepcopy(following), {name: function}) for following in rest]
        case _:
            return None


def _is_global_function(node: ast.expr, scope: scopes.Scope) -> bool:
    root = node.value if isinstance(node, ast.Attribute) else node
    is_global = isinstance(root, ast.Name) and root.id not in {*scope.local_names, scope.self_name}
    kinds = FunctionType, BuiltinFunctionType
    return is_global and isinstance(lookup_qualified(node, scope), kinds)


def _with_values(statement: ast.stmt, values: dict[str, ast.expr]) -> ast.stmt:
    return substitute_names(statement, lambda name: deepcopy(values.get(name.id, name)))
