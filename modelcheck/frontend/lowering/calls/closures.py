"""Lambda lifting: a nested function becomes a helper that also takes the locals that it reads.

They are passed at each call, which is Python's late binding.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator, Mapping
from copy import copy

from modelcheck.frontend.errors.calls import RecursiveHelper
from modelcheck.frontend.errors.statements import NestedDefinition
from modelcheck.frontend.lowering.calls import functions
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.assigned_names import assigned_names, function_locals
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import is_mutable_inside, may_mutate
from modelcheck.frontend.lowering.core.scope import FunctionKind, Scope
from modelcheck.frontend.lowering.resolution.source_lookup import named_lambda
from modelcheck.frontend.syntax.guards.leading_guards import names_in
from modelcheck.frontend.syntax.traversal import walk
from modelcheck.ir.expr import Call
from modelcheck.ir.types import NONE


def define_closure(statement: ast.stmt, scope: Scope) -> bool:
    """Record a nested `def` or a named lambda; return whether the statement is a supported one.

    It must be at the top level of the function, and the only binding of its name.
    """
    definition = statement if isinstance(statement, ast.FunctionDef) else named_lambda(statement)
    if definition is None or definition.decorator_list:
        return False
    arguments = definition.args
    special = (arguments.vararg, arguments.kwarg, *arguments.kwonlyargs, *arguments.posonlyargs)
    nodes = [each for top in scope.statements for each in walk(top)]
    bindings = [name for top in scope.statements for name in assigned_names(top)]
    bindings += (each.arg for each in nodes if isinstance(each, ast.arg))
    is_unique = [*bindings, *scope.parameters].count(definition.name) == 1
    if any(special) or arguments.defaults or not is_unique or statement not in scope.statements:
        return False
    scope.closures[definition.name] = definition
    scope.local_names |= {definition.name}
    return True


def lower_closure_call(definition: ast.FunctionDef, node: ast.Call, scope: Scope) -> Call:
    """Lower a call of a nested function, specialised for its arguments.

    Raises: `LoweringError` for keyword arguments, or if it has both effects and mutable inputs.
    """
    span = scope.span(node)
    unsupported = LoweringError(NestedDefinition(definition.name, span=span))
    call = f"{scope.call_stack[0]}.<locals>.{definition.name}"
    if call in scope.call_stack:
        path = " -> ".join(each.rpartition(".")[2] for each in (*scope.call_stack, call))
        raise LoweringError(RecursiveHelper(definition.name, path, span=span))
    names = [each.arg for each in definition.args.args]
    free = _free_names(definition, scope.closures, set())
    captured = sorted(free & {*scope.locals, *scope.local_names} - scope.closures.keys())
    hidden = {*names, *function_locals(definition), *_shadowed_at(node, scope)}
    if node.keywords or len(node.args) != len(names) or not hidden.isdisjoint(free):
        raise unsupported
    reads = [ast.copy_location(ast.Name(each, ast.Load()), node.func) for each in captured]
    arguments = tuple(dispatch.lower_expr(each, scope) for each in (*node.args, *reads))
    types = map(functions.parameter_type, arguments)
    lifted = copy(definition)
    lifted.args = copy(definition.args)
    lifted.args.args = [*definition.args.args]
    lifted.args.args += [ast.copy_location(ast.arg(each), definition) for each in captured]
    callee_scope = Scope(
        scope.context,
        scope.instance,
        scope.unit,
        FunctionKind.HELPER,
        scope.owner,
        None if scope.self_name in hidden else scope.self_name,
        reads_pre_state=scope.reads_pre_state,
        allows_old=scope.allows_old,
        call_stack=(*scope.call_stack, call),
        closures={name: each for name, each in scope.closures.items() if name in free},
    )
    parameters = tuple(zip((*names, *captured), types, strict=True))
    result = functions.unannotated_result(definition)
    function = functions.lower_function(lifted, parameters, result, callee_scope)
    shares_objects = any(is_mutable_inside(each.type) for each in arguments)
    if (may_mutate(function) and shares_objects) or scope.init_arguments:
        raise unsupported
    functions.check_result_is_known(function)
    return Call(function, arguments, scope.reads_pre_state, function.result or NONE, span=span)


def _free_names(
    definition: ast.FunctionDef, closures: Mapping[str, ast.FunctionDef], seen: set[str]
) -> set[str]:
    """Return the outer names that a nested function reads, also through the others it calls."""
    seen.add(definition.name)
    free = set[str]().union(*map(names_in, definition.body))
    free -= {*function_locals(definition), *(each.arg for each in definition.args.args)}
    for name in sorted(free & closures.keys()):
        if name not in seen:
            free |= _free_names(closures[name], closures, seen)
    return free


def _shadowed_at(call: ast.Call, scope: Scope) -> Iterator[str]:
    """Yield the variables of the comprehensions and lambdas around a call."""
    for node in (each for statement in scope.statements for each in walk(statement)):
        if isinstance(node, ast.expr) and node is not call and call.func in walk(node):
            for loop in getattr(node, "generators", ()):
                yield from names_in(loop.target)
            if isinstance(node, ast.Lambda):
                yield from (each.arg for each in walk(node.args) if isinstance(each, ast.arg))
