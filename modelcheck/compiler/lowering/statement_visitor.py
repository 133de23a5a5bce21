"""Type-check and lower statements, with error recovery after each one."""

from __future__ import annotations

import ast
from collections.abc import Generator
from contextlib import contextmanager, suppress
from typing import Final

from modelcheck.compiler.lowering.calls.call_expressions import lower_call_allowing_effects
from modelcheck.compiler.lowering.calls.closures import define_closure
from modelcheck.compiler.lowering.calls.process_checks import lower_expect_method
from modelcheck.compiler.lowering.calls.recursion import guess_result
from modelcheck.compiler.lowering.calls.sequential import desugar_outcome_loop
from modelcheck.compiler.lowering.core import dispatch
from modelcheck.compiler.lowering.core.arguments import match_arguments
from modelcheck.compiler.lowering.core.builders import none
from modelcheck.compiler.lowering.core.context import (
    Block,
    GeneratorCall,
    LoweringError,
    NeedsStatement,
)
from modelcheck.compiler.lowering.core.effects import caught_raises, has_effect
from modelcheck.compiler.lowering.core.narrowing import narrowing_maps
from modelcheck.compiler.lowering.core.scope import FunctionKind, Scope, assigned_names
from modelcheck.compiler.lowering.core.type_errors import type_mismatch_error
from modelcheck.compiler.lowering.core.unions import merge_types
from modelcheck.compiler.lowering.expressions import lvalues
from modelcheck.compiler.lowering.expressions.operators import operator_assignment
from modelcheck.compiler.lowering.resolution.name_resolution import lookup_qualified
from modelcheck.compiler.lowering.statements import assignments, control_flow, messages
from modelcheck.compiler.lowering.statements.computed_stores import lower_computed_store
from modelcheck.compiler.lowering.statements.mutating_calls import (
    desugar_record_update,
    is_mutating_call,
    lower_delete,
    lower_mutation,
    lower_slice_update,
)
from modelcheck.compiler.lowering.statements.side_effect_hoisting import assignment, hoist
from modelcheck.compiler.lowering.statements.try_statements import (
    lower_try,
    skip_omitted_handler,
    with_joined_handlers,
)
from modelcheck.compiler.lowering.variable_inference import observe_skipped_blocks, observe_stores
from modelcheck.ir.expr import Call, Expr, Literal
from modelcheck.ir.stmt import Break, CallStmt, Continue, If, Require, Return, Stmt
from modelcheck.ir.types import BOOL, NEVER, IterableType
from modelcheck.lang import fail, require
from modelcheck.lang.processes import expect_method
from modelcheck.loader.errors import expressions
from modelcheck.loader.errors.typing import TypeMismatch, VoidResultUsed
from modelcheck.loader.syntax.traversal import is_none, located, walk
from modelcheck.passes.effects import may_recurse
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import is_generated, is_in_source_order

_UNSUPPORTED_STATEMENTS: Final[dict[type[ast.stmt], type[Diagnostic]]] = {
    ast.TryStar: expressions.TryStatement,
    ast.With: expressions.WithStatement,
    ast.Import: expressions.ImportInBody,
    ast.ImportFrom: expressions.ImportInBody,
}


def lower_block(nodes: list[ast.stmt], scope: Scope) -> Block:
    """Return the lowered statements and whether control can fall through the last.

    A statement with an error is dropped and the names it assigns are poisoned, so that their uses
    are not reported again.
    """
    statements: list[Stmt] = []
    is_reachable = True
    exits_iteration = False
    nodes = with_joined_handlers(nodes, scope)
    for index, node in enumerate(nodes):
        if not is_reachable:
            if isinstance(node, ast.Raise | ast.Assert) and isinstance(nodes[index - 1], ast.Match):
                break  # a defence against a case that the types exclude
            construct = "the iteration" if exits_iteration else "the body"
            message = f"the previous statement exits {construct}"
            if is_in_source_order(nodes):  # a step has its end even after `assert False`
                scope.report(expressions.UnreachableStatement(message, span=scope.span(node)))
            break
        exits_iteration = isinstance(node, ast.Break | ast.Continue)
        try:
            with _tracking_new_forms(node, scope):
                lowered, falls_through = lower_statement(node, scope)
        except LoweringError as error:
            from modelcheck.compiler.lowering.statements.devirtualisation import lower_dispatch

            with suppress(LoweringError):
                lowered, falls_through = lower_dispatch(node, nodes[index + 1 :], scope)
                return (*statements, *lowered), falls_through
            visit_failed = scope.context.visitors.recover or observe_skipped_blocks
            with _tracking_new_forms(node, scope):
                scope.context.report_error(error)
                visit_failed(node, scope)
            for name in assigned_names(node):
                if name not in scope.locals:
                    scope.poisoned.add(name)
                scope.assigned.add(name)
            if isinstance(node, ast.Return):
                is_reachable = False
            continue
        statements += lowered
        is_reachable = falls_through
        if not is_reachable and _may_have_lost_exit(node, scope):
            if not scope.context.visitors.recover:
                break  # An error in the rest must not reject a spec that earlier releases accepted.
            is_reachable = True
        if (
            not is_reachable
            and scope.context.omitted_handlers
            and not is_in_source_order(scope.statements)
        ):
            break  # an omitted handler may reach the rest
        is_final_if = not is_reachable and isinstance(node, ast.If)
        if is_final_if and control_flow.fold_condition(node.test, scope) is not node.test:  # pyright: ignore[reportAttributeAccessIssue]
            break  # with other constructor arguments, the rest is reachable
    return tuple(statements), is_reachable


def _may_have_lost_exit(node: ast.stmt, scope: Scope) -> bool:
    """Return whether `node` is a `while` whose test may have been dropped, after an error in it."""
    has_test = isinstance(node, ast.While) and not isinstance(node.test, ast.Constant)
    return has_test and bool(scope.context.diagnostics)


@contextmanager
def _tracking_new_forms(node: ast.stmt, scope: Scope) -> Generator[None]:
    """Keep a statement's taint to itself, unless it may give a type to a local or the result."""
    taint = scope.context.releases.taint
    with taint.within(node):
        yield
    if node in taint.parts:
        returns = ast.Return in map(type, walk(node))
        if returns or assigned_names(node) or scope.facts.types:
            taint.mark()


def lower_statement(node: ast.stmt, scope: Scope) -> Block:
    """Lower one Python statement to zero or more IR statements.

    Raises: `LoweringError` if it is unsupported.
    """
    narrowed, assigned = scope.narrowed, set(scope.assigned)
    try:
        return _lower_without_hoisting(node, scope)
    except NeedsStatement as request:
        if isinstance(request, GeneratorCall) and isinstance(request.node, ast.Call):
            from modelcheck.compiler.lowering.statements.generator_loops import consume  # start-up

            statements = consume(node, request.node, scope)
        else:
            statements = hoist(node, request.node, scope)
        if statements is None:
            raise
    except LoweringError as error:
        match node, error.diagnostic:
            case ast.Return(ast.Call() as call), VoidResultUsed(span=span, is_mistake=False) if (
                span == scope.span(call) and scope.function_kind is FunctionKind.HELPER
            ):
                scope.context.releases.note_new_form()
                parts: list[ast.stmt] = [ast.Expr(call), ast.Return(ast.Constant(None))]
                statements = [located(part, node) for part in parts]
            case _:
                raise
    # Undo the flow facts of the abandoned attempt.
    scope.narrowed, scope.assigned = narrowed, assigned
    return lower_block(statements, scope)


def _lower_without_hoisting(node: ast.stmt, scope: Scope) -> Block:
    span = scope.span(node)
    if define_closure(node, scope):
        return (), True
    if (bound := messages.lower_exception_binding(node, scope)) is not None:
        return bound, True
    if (cases := lower_computed_store(node, scope)) is not None:
        return cases
    observe_stores(node, scope)
    match node:
        case ast.Assign():
            control_flow.split_conditional_alias(node, scope)
            return tuple(assignments.lower_assignment(node, scope)), True
        case ast.AnnAssign():
            return tuple(assignments.lower_annotated_assignment(node, scope)), True
        case ast.AugAssign() if plain := operator_assignment(node, scope):
            return lower_statement(plain, scope)
        case ast.AugAssign():
            return tuple(assignments.lower_augmented_assignment(node, scope)), True
        case ast.Expr(ast.Call() as call) if stores := desugar_record_update(call, scope):
            return lower_block(stores, scope)
        case ast.Expr(value=value):
            return _lower_expression_statement(value, scope)
        case ast.If() if skip_omitted_handler(node, scope):
            return lower_block(node.orelse, scope)
        case ast.If():
            test = control_flow.fold_condition(node.test, scope)
            if isinstance(test, bool):
                return lower_block(node.body if test else node.orelse, scope)
            return control_flow.lower_if(node, test, scope)
        case ast.For(iter=ast.Tuple([])):  # an empty `*args`, whose items have no type
            return lower_block(node.orelse, scope)
        case ast.For():
            if desugared := desugar_outcome_loop(node, scope):
                return lower_block(desugared, scope)
            return control_flow.lower_for_statement(node, scope)
        case ast.While():
            from modelcheck.compiler.lowering.statements.while_loops import lower_while  # start-up

            return lower_while(node, scope)
        case ast.Match():
            from modelcheck.compiler.lowering.statements.pattern_matching import lower_match

            return lower_match(node, scope)
        case ast.Try():
            return lower_try(node, scope)
        case ast.With([ast.withitem(ast.Call(callee, [_, *_] as classes, []), None)], body) if (
            lookup_qualified(callee, scope) is suppress and not is_generated(node)
        ):
            scope.context.releases.note_new_form()
            handler = ast.ExceptHandler(ast.Tuple(classes, ast.Load()), None, [ast.Pass()])
            return lower_try(located(ast.Try(body, [handler], [], []), node), scope)
        case ast.Assert():
            return _lower_assert(node, scope)
        case ast.Raise():
            return messages.lower_raise(node, scope), False
        case ast.Return(ast.Call() as call) if messages.is_fail_call(call, scope):
            return _lower_expression_statement(call, scope)
        case ast.Return(value=value):
            return _lower_return(node, value, scope), False
        case ast.Delete(targets=targets):
            removed: list[Stmt] = []
            for target in targets:
                if isinstance(target, ast.Subscript) and isinstance(target.slice, ast.Slice):
                    removed += lower_slice_update(target.value, target.slice, None, node, scope)
                else:
                    removed += lower_delete(target, node, scope)
            lvalues.invalidate_mutated(removed, scope)
            return tuple(removed), True
        case ast.Pass():
            return (), True
        case ast.Break():
            scope.breaks.append(set(scope.assigned))
            return (Break(span=span),), False
        case ast.Continue():
            return (Continue(span=span),), False
        case _:
            raise LoweringError(_unsupported_statement_error(node, scope))


def _unsupported_statement_error(node: ast.stmt, scope: Scope) -> Diagnostic:
    span = scope.span(node)
    match node:
        case ast.FunctionDef() | ast.ClassDef():
            return expressions.NestedDefinition(node.name, span=scope.unit.source.name_span(node))
        case ast.Global() | ast.Nonlocal():
            keyword = "global" if isinstance(node, ast.Global) else "nonlocal"
            return expressions.GlobalStatement(keyword, span=span)
        case ast.AsyncFor() | ast.AsyncWith() | ast.AsyncFunctionDef():
            return expressions.AsynchronousCode("async", span=span)
        case _ if type(node) in _UNSUPPORTED_STATEMENTS:
            return _UNSUPPORTED_STATEMENTS[type(node)](span=span)
        case _:
            return expressions.ExpressionWithoutEffect("remove it", span=span)


def _unused_value_error(value: ast.expr, scope: Scope) -> LoweringError:
    hint = "assign it, pass it to `require(...)`, or remove it"
    if scope.return_type is not None:
        hint = f"write `return {ast.unparse(value)}`, assign it to a local, or remove it"
    return LoweringError(expressions.ExpressionWithoutEffect(hint, span=scope.span(value)))


def _lower_expression_statement(value: ast.expr, scope: Scope) -> Block:
    span = scope.span(value)
    if isinstance(value, ast.Constant) and isinstance(value.value, str | type(...) | None):
        return (), True
    if isinstance(value, ast.NamedExpr):
        return lower_statement(assignment(value.target.id, value.value), scope)
    if _ends_in_failure(value, scope):
        test = dispatch.lower_condition(value, scope)
        return (lvalues.store_temporary("tested", test, scope)[0],), True
    if not isinstance(value, ast.Call):
        dispatch.lower_expr(value, scope)
        raise _unused_value_error(value, scope)
    callee = lookup_qualified(value.func, scope)
    if callee is require:
        (condition,), _ = match_arguments(value, scope, "require(condition)", min_args=1)
        test = dispatch.lower_condition(condition, scope)
        scope.narrow(narrowing_maps(test)[0])
        if scope.vacuous_result is not None:
            skip = Return(Literal(scope.vacuous_result, BOOL, span=span), span=span)
            return (If(test, (), (skip,), span=span),), True
        is_always_disabled = isinstance(condition, ast.Constant) and condition.value is False
        return (Require(test, span=span),), not is_always_disabled
    if callee is expect_method:
        return lower_expect_method(value, scope), True
    if callee is fail:
        if len(value.args) != 1 or value.keywords:
            raise LoweringError(expressions.FailWithoutMessage(span=span))
        return messages.lower_failure(value.args[0], value, scope), False
    if callee is print and (printed := messages.lower_print(value, scope)) is not None:
        return printed, True
    if (logged := messages.lower_logging(value, scope)) is not None:
        return logged, True
    if isinstance(value.func, ast.Attribute) and is_mutating_call(value, scope):
        mutations = lower_mutation(value, value.func, scope)
        lvalues.invalidate_mutated(mutations, scope)
        return mutations, True
    call = _lower_discarded_call(value, scope)
    if not isinstance(call, Call):
        raise _unused_value_error(value, scope)
    if has_effect(call.function):
        scope.invalidate_field_narrowing()
    elif may_recurse(call.function) or caught_raises(scope.context, call):
        pass  # its effect may lie beyond the depth limit, or be an exception
    elif call.function.result is not None and not is_generated(value):  # as for `__enter__`
        raise _unused_value_error(value, scope)
    return (CallStmt(call, None, span=span),), True


def _ends_in_failure(value: ast.AST, scope: Scope) -> bool:
    """Return whether `value` has a branch that calls `fail`, as in `is_valid or fail(...)`."""
    parts = ast.iter_child_nodes(value) if isinstance(value, ast.BoolOp | ast.IfExp) else ()
    return any(messages.is_fail_call(x, scope) or _ends_in_failure(x, scope) for x in parts)


def _lower_discarded_call(value: ast.Call, scope: Scope) -> Expr:
    try:
        return lower_call_allowing_effects(value, scope, None)
    except LoweringError as error:
        callee = value.func
        if isinstance(error, NeedsStatement) and error.node is not value:
            raise
        if not isinstance(error.diagnostic, expressions.MutationInExpression) or not (
            isinstance(callee, ast.Attribute)
            and error.diagnostic.span == scope.attribute_span(callee)
        ):
            raise
        verb = "changed in place"
        if (violation := lvalues.encapsulation_error(callee.value, scope, verb)) is not None:
            raise LoweringError(violation) from None
        hint = f"keep `{ast.unparse(callee.value)}` in a field or a local, and mutate that"
        diagnostic = expressions.InvalidAssignmentTarget(verb, hint, span=scope.span(callee.value))
        raise LoweringError(diagnostic) from None


def _lower_assert(node: ast.Assert, scope: Scope) -> Block:
    """Lower `assert` to a conditional failure, and narrow by its condition."""
    span = scope.span(node)
    message = node.msg or ast.Constant(f"`{ast.unparse(node.test)}` is false")
    if isinstance(node.test, ast.Constant) and node.test.value is False:
        return messages.lower_failure(message, node, scope, asserted=True), False
    test = dispatch.lower_condition(node.test, scope)
    when_true, when_false = narrowing_maps(test)
    statements: tuple[Stmt, ...] = ()
    if NEVER not in when_false.values():  # otherwise the assertion only serves type checkers
        failure = messages.lower_failure(message, node, scope, asserted=True)
        statements = (If(test, (), failure, span=span),)
    scope.narrow(when_true)
    return statements, True


def _lower_return(node: ast.Return, value: ast.expr | None, scope: Scope) -> tuple[Stmt, ...]:
    span = scope.span(node)
    if scope.return_type is None:
        if value is None or is_none(value):
            return (Return(None, span=span),)
        if not isinstance(value, ast.Call):
            dispatch.lower_expr(value, scope)
        hint = "end with a bare `return`: the value is ignored, and does not disable the step"
        if scope.function_kind is FunctionKind.HELPER:
            hint = "add a return annotation"
        kind = scope.function_kind.value
        raise LoweringError(expressions.UnexpectedReturnValue(kind, hint, span=scope.span(value)))
    if scope.infers_result:
        return (Return(_lower_inferred_result(value or node, scope), span=span),)
    if value is None:
        name = scope.call_stack[-1].rpartition(".")[2]
        raise LoweringError(expressions.MissingReturn(name, span=span))
    if scope.facts.definition is not None and scope.facts.definition.returns is None:
        return (Return(dispatch.lower_condition(value, scope), span=span),)  # a claim
    return (Return(dispatch.lower_as(value, scope, scope.return_type), span=span),)


def _lower_inferred_result(node: ast.expr | ast.Return, scope: Scope) -> Expr:
    """Lower a returned value, and extend the function's result type by it."""
    known, span = scope.return_type or NEVER, scope.span(node)
    if isinstance(node, ast.Return):
        value: Expr = none(span)
    else:
        try:
            value = dispatch.lower_expr(node, scope, None if known == NEVER else known)
        except LoweringError as error:
            if scope.context.calls.is_in_cycle and not isinstance(error, NeedsStatement):
                scope.return_type = merge_types(known, guess_result(node, scope)) or known
            raise
    if isinstance(value.type, IterableType):
        hint = "if it is read once, before its inputs change, return `list(...)` of it"
        raise LoweringError(
            TypeMismatch("a collection", "an iterator", hint, span=span, keeps_meaning=True)
        )
    merged = merge_types(known, value.type)
    if merged is None:
        raise LoweringError(type_mismatch_error(known, value.type, span))
    scope.return_type = merged
    return value
