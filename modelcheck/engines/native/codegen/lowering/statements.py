"""Lower statements to LLVM IR, inlining helper calls.

A branch that a constant condition rules out gets no code.  Constants and bounds follow arguments
into a helper, so this also cuts off an unrolled recursion:

    def total(items):
        return 0 if len(items) == 0 else items[0] + total(items[1:])

For a list of at most two items, `len(items)` is at most 2, 1 and 0 in the successive copies.  The
third is `return 0`, and the deeper levels of the IR are never emitted.

Algorithm: dead branch elimination while helpers are inlined.
"""

from __future__ import annotations

from collections import ChainMap
from collections.abc import Mapping
from dataclasses import replace
from functools import partial
from types import MappingProxyType
from typing import Final, assert_never, cast

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.bailouts import Bailout, Unsupported
from modelcheck.engines.native.codegen.lowering.collection_ops import emit_set_item
from modelcheck.engines.native.codegen.lowering.context import (
    EmitScope,
    LoweringContext,
)
from modelcheck.engines.native.codegen.lowering.destinations import destination_types, emit_for
from modelcheck.engines.native.codegen.lowering.loops import destructure, loop_without_early_exit
from modelcheck.engines.native.codegen.lowering.scalar_ops import emit_map_lookup, normalise_index
from modelcheck.engines.native.codegen.values import ssa_values
from modelcheck.engines.native.codegen.values.containers import element_at
from modelcheck.engines.native.codegen.values.conversions import assign, convert
from modelcheck.engines.native.codegen.values.ssa_values import TypedValue, zeroed_variable
from modelcheck.engines.native.llvm.emitter import FunctionEmitter, Value
from modelcheck.ir import stmt as st
from modelcheck.ir.any_order import chooser
from modelcheck.ir.expr import Call, FieldRead
from modelcheck.ir.iteration_order import has_defined_order
from modelcheck.ir.stmt import Stmt
from modelcheck.ir.traversal import free_names, walk, walk_with_callees
from modelcheck.ir.types import NEVER, IntType, ListType, MapType, NeverType, Type
from modelcheck.ir.writes import written_fields, written_locals
from modelcheck.passes.expr_properties import is_generator_expression
from modelcheck.passes.fallible_searches import fallible_loops
from modelcheck.passes.guard_hoisting import is_closed_guard
from modelcheck.passes.range_analysis import infer_local_bounds, infer_result_bounds
from modelcheck.passes.single_assignments import single_assignments, slice_for_bounds

_NO_TYPES: Final = MappingProxyType[str, Type]({})


def emit_body(context: LoweringContext, statements: tuple[Stmt, ...], scope: EmitScope) -> bool:
    """Emit the statements that can be reached; return whether control may reach their end."""
    for statement, target in zip(statements, destination_types(statements, scope), strict=True):
        outer = context.emitter.locate(statement.span)
        try:
            falls_through = _emit_statement(context, statement, scope, target)
        except Unsupported as unsupported:
            unsupported.set_span(statement.span)
            raise
        context.emitter.span = outer
        if not falls_through:
            return False
    return True


def _emit_statement(
    context: LoweringContext, statement: Stmt, scope: EmitScope, target: Type | None
) -> bool:
    """Emit a statement; return whether control may reach the next one."""
    emitter = context.emitter
    match statement:
        case st.Assign(place=place, value=value):
            _emit_assignment(context, place, emit_for(context, value, scope, target), scope)
        case st.Require(test=test) if context.pruner is not None and is_closed_guard(statement):
            with context.pruner.closed_guard():
                emitter.disable_unless(context.emit_guard(test, scope))
        case st.Require(test=test):
            emitter.disable_unless(context.emit_guard(test, scope))
        case st.Fail(is_recursion=True):
            emitter.jump(emitter.bailout_block(Bailout.RECURSION))
        case st.Fail(is_limit=is_limit):
            emitter.jump(emitter.bailout_block(Bailout.ITERATIONS if is_limit else Bailout.ERROR))
        case st.If(test=test, then=then, otherwise=otherwise):
            condition = context.emit_test(test, scope)
            if isinstance(condition, llvm.Constant):
                return emit_body(context, then if condition.constant else otherwise, scope)
            emitter.has_branched = True
            emitter.if_else(
                condition,
                lambda: emit_body(context, then, scope),
                lambda: emit_body(context, otherwise, scope),
            )
        case st.For():
            emitter.has_branched = True
            _emit_for_loop(context, statement, scope)
            if _has_return(statement):
                emitter.probe_branch()
        case st.Break() | st.Continue():
            if scope.loop is None:
                raise Unsupported(statement)
            emitter.jump(scope.loop[isinstance(statement, st.Break)])
        case st.Return(value=value):
            if value is not None:
                # A value of type `Never` is not stored, but its error must be raised.
                evaluated = context.emit_value(value, scope)
                if scope.returned is not None:
                    assign(emitter, scope.returned, evaluated)
            emitter.jump(scope.return_block)
        case st.CallStmt(call=call, result=result):
            evaluated = inline_helper(context, call, scope)
            if result is not None:
                _emit_assignment(context, result, evaluated, scope)
        case _:
            assert_never(statement)
    return not isinstance(statement, st.Fail | st.Break | st.Continue | st.Return)


def _emit_assignment(
    context: LoweringContext, place: st.Place, value: TypedValue, scope: EmitScope
) -> None:
    emitter = context.emitter
    match place:
        case st.FieldPlace(name=name):
            variable = scope.fields[name]
            # The field may now refer to arrays in the arena; see `with_temporary_arrays`.
            emitter.field_stores += 1
            assign(emitter, variable, value)
        case st.LocalPlace(name=name) if scope.is_single_assignment(name):
            if isinstance(value.type, IntType):  # Range analysis may know tighter bounds.
                value = convert(emitter, value, scope.locals[name].type)
            scope.locals[name] = ssa_values.ReadOnlyVariable(
                value.type, value.parts, value.encoding
            )
        case st.LocalPlace(name=name):
            assign(emitter, scope.locals[name], value)
        case st.KeyPlace(base=base, key=key):
            container = _load_lvalue(context, base, scope)
            # The key is evaluated after the value and after the base, as in CPython.
            key_value = context.emit_value(key, scope)
            updated = emit_set_item(emitter, container, key_value, value, container.type)
            _emit_assignment(context, base, updated, scope)


def _load_lvalue(context: LoweringContext, place: st.Place, scope: EmitScope) -> TypedValue:
    emitter = context.emitter
    match place:
        case st.FieldPlace(name=name):
            return scope.fields[name].load(emitter)
        case st.LocalPlace(name=name):
            return scope.locals[name].load(emitter)
        case st.KeyPlace(base=base, key=key):
            container = _load_lvalue(context, base, scope)
            key_value = context.emit_value(key, scope)
            match container.type:
                case MapType():
                    return emit_map_lookup(emitter, container, key_value)
                case ListType():
                    return element_at(
                        emitter, container, normalise_index(emitter, container, key_value.only)
                    )
                case _:
                    raise Unsupported(container.type)


def _emit_for_loop(context: LoweringContext, loop: st.For, scope: EmitScope) -> None:
    if (context.is_thorough and not has_defined_order(loop.iterable)) or fallible_loops(loop):
        _loop_without_early_exit(context, loop, scope)
    else:
        _emit_iterations(context, loop, scope)


def _loop_without_early_exit(context: LoweringContext, loop: st.For, scope: EmitScope) -> None:
    """Emit a loop that runs all its iterations, even after one of them has returned."""
    emitter = context.emitter
    if not _has_return(*loop.body):
        _emit_iterations(context, loop, scope)
        return
    has_returned = emitter.variable(emitter.false())
    _emit_iterations(context, loop, scope, has_returned)
    must_return = emitter.builder.load(has_returned)
    with emitter.if_then(must_return):
        emitter.jump(scope.return_block)


def _emit_iterations(
    context: LoweringContext, loop: st.For, scope: EmitScope, has_returned: Value = None
) -> None:
    """Emit the loop. With `has_returned`, a `return` sets that flag and continues."""
    emitter = context.emitter
    done = emitter.new_block("done")

    def iteration(element: TypedValue) -> None:
        emitter.probe_branch()
        next_iteration = emitter.new_block("continue")
        names = destructure(loop.targets, element, unpack=loop.unpack)
        for name, part in names.items():
            assign(emitter, scope.locals[name], part)
        inner = replace(scope, loop=(next_iteration, done))
        if has_returned is not None:
            inner = replace(inner, return_block=emitter.new_block("returns"))
            returns = llvm.IRBuilder(inner.return_block, emitter.builder.block)
            returns.store(emitter.true(), has_returned)
            returns.branch(next_iteration)
        emit_body(context, loop.body, inner)
        emitter.continue_in(next_iteration)

    is_fallible = bool(fallible_loops(loop))
    before = _scope_before(context, loop, scope)
    loop_without_early_exit(context, loop.iterable, before, iteration, is_fallible=is_fallible)
    emitter.continue_in(done)


def _scope_before(context: LoweringContext, loop: st.For, scope: EmitScope) -> EmitScope:
    """Return a scope for the iterable, in which the variables keep the values that they have now.

    The code of a generator is interleaved with the body, but the IR evaluates it at once.
    """
    if not is_generator_expression(loop.iterable):
        return scope

    def snapshot(variables: Mapping[str, TypedValue], names: set[str]) -> dict[str, TypedValue]:
        values = {name: variables[name].load(context.emitter) for name in sorted(names)}
        return {
            name: ssa_values.ReadOnlyVariable(value.type, value.parts, value.encoding)
            for name, value in values.items()
        }

    read = {node.name for node in walk_with_callees(loop.iterable) if isinstance(node, FieldRead)}
    fields = snapshot(scope.fields, read & written_fields([loop]))
    locals_ = snapshot(scope.locals, free_names(loop.iterable) & {*written_locals([loop])})
    if fields:  # The memoiser of claims knows a state by the identity of its mapping.
        scope = replace(scope, fields=ChainMap(fields, cast("dict[str, TypedValue]", scope.fields)))
    return replace(scope, locals=scope.locals | locals_)


def inline_helper(context: LoweringContext, call: Call, scope: EmitScope) -> TypedValue:
    """Inline a helper's body and return its result."""
    function = call.function
    pairs = zip(function.parameters, call.arguments, strict=True)
    arguments = {
        parameter.name: context.emit_value(argument, scope) for parameter, argument in pairs
    }
    fields = scope.before if call.old else scope.fields
    if fields is None:
        raise Unsupported(call)
    if function.permutes:  # Without `orders`, the choice is `Unsupported`.
        function, context = chooser(function), replace(context, choices=context.orders, orders=None)
    inline = partial(
        _emit_helper_body, context, function, arguments, EmitScope(fields, scope.before)
    )
    if context.memoiser is None:
        return inline()
    return context.memoiser.emit(function, (fields, scope.before), arguments, inline)


def _emit_helper_body(
    context: LoweringContext,
    function: st.Function,
    arguments: Mapping[str, TypedValue],
    scope: EmitScope,
) -> TypedValue:
    emitter = context.emitter
    types = {name: value.type for name, value in arguments.items()}
    type_ = infer_result_bounds(function, types)
    scope = replace(scope, locals=allocate_locals(emitter, function, arguments))
    match function.body:
        case (*before, st.Return(value=result)) if result is not None and not _has_return(*before):
            # The result needs no variable, in which its constants and bounds would be lost.
            if not emit_body(context, tuple(before), scope):
                return ssa_values.zero_value(type_)
            return convert(emitter, context.emit_value(result, scope), type_)
        case _:
            done = emitter.new_block("returned")
            returned = None if isinstance(type_, NeverType) else zeroed_variable(emitter, type_)
            emit_body(context, function.body, replace(scope, returned=returned, return_block=done))
            emitter.continue_in(done)
            return TypedValue(type_, ()) if returned is None else returned.load(emitter)


def _has_return(*statements: Stmt) -> bool:
    return any(isinstance(node, st.Return) for node in walk(*statements))


def allocate_locals(
    emitter: FunctionEmitter,
    function: st.Function,
    arguments: Mapping[str, TypedValue],
    types: Mapping[str, Type] = _NO_TYPES,
) -> dict[str, TypedValue]:
    """Allocate a variable for each local of a function, and store the arguments.

    `types` overrides the inferred type of some locals; storing a value that does not fit bails out.
    """
    bound_later = single_assignments(function) - types.keys()
    parameters = {name: value.type for name, value in arguments.items()}
    bounds = infer_local_bounds(slice_for_bounds(function, bound_later), parameters)
    unbound: TypedValue = ssa_values.ReadOnlyVariable(NEVER, ())
    variables: dict[str, TypedValue] = dict.fromkeys(sorted(bound_later), unbound)
    read_only = arguments.keys() - written_locals(function.body)
    for name, bound in bounds.items():
        type_ = types.get(name, bound)
        if name in read_only:
            value = convert(emitter, arguments[name], type_)
            variables[name] = ssa_values.ReadOnlyVariable(value.type, value.parts, value.encoding)
            continue
        if name in bound_later:
            variables[name] = ssa_values.ReadOnlyVariable(type_, ())
            continue
        variable = zeroed_variable(emitter, type_, name)
        if name in arguments:
            assign(emitter, variable, arguments[name])
        variables[name] = variable
    return variables
