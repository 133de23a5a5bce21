"""Lower plain, annotated, augmented and unpacking assignments."""

from __future__ import annotations

import ast
from collections.abc import Sequence

from modelcheck.frontend.errors.calls import StarredArgument
from modelcheck.frontend.errors.statements import (
    ChainedAssignment,
    InvalidAssignmentTarget,
    UnpackMismatch,
)
from modelcheck.frontend.errors.typing import Mismatch
from modelcheck.frontend.lowering.calls import helper_calls
from modelcheck.frontend.lowering.calls.call_expressions import check_result, lower_call_or_helper
from modelcheck.frontend.lowering.calls.method_calls import mutation_in_expression_error
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.context import LoweringError
from modelcheck.frontend.lowering.core.effects import has_effect
from modelcheck.frontend.lowering.core.messages import (
    format_type,
    needs_annotation,
    redefinition_error,
)
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.core.tuple_constants import reject_tuple_constant
from modelcheck.frontend.lowering.expressions.lvalues import (
    abstract_field_place,
    fresh,
    hoist_choices,
    invalidate_mutated,
    local_name_for,
    local_target,
    lower_place,
    read_of,
    record_assignment,
)
from modelcheck.frontend.lowering.expressions.operators import binary, strip_narrowing
from modelcheck.frontend.lowering.resolution.annotation_evaluation import evaluate_annotation
from modelcheck.frontend.lowering.resolution.type_analysis import analyse_annotation
from modelcheck.frontend.lowering.statements.mutating_calls import is_mutating_call, lower_pop
from modelcheck.ir.expr import (
    Attribute,
    Call,
    Conditional,
    Expr,
    ListComprehension,
    Local,
    Reversed,
)
from modelcheck.ir.stmt import Assign, CallStmt, LocalPlace, Place, Stmt
from modelcheck.ir.type_relations.accessors import is_partial_type, item_types, try_element_type
from modelcheck.ir.type_relations.bounds import erase_bounds
from modelcheck.ir.type_relations.compatibility import is_assignable
from modelcheck.ir.types import (
    NEVER,
    IterableType,
    ListType,
    RecordType,
    Type,
    is_mutable,
    tuple_type,
)


def lower_assignment(node: ast.Assign, scope: Scope) -> list[Stmt]:
    """Give `target = value`.

    Raises: `LoweringError` when there are several targets, or the value does not fit.
    """
    if len(node.targets) > 1:
        raise LoweringError(ChainedAssignment(span=scope.span(node)))
    target = node.targets[0]
    if isinstance(target, ast.Tuple | ast.List):
        return _unpacked(target, node.value, scope, node)
    return _assigned(target, node.value, scope, node)


def _assigned(target: ast.expr, value: ast.expr, scope: Scope, node: ast.stmt) -> list[Stmt]:
    span = scope.span(node)
    if (made := helper_calls.lower_instantiation(target, node, scope)) is not None:
        return made
    expected = _target_type(target, scope)
    if isinstance(value, ast.Call):
        if is_mutating_call(value, scope):
            return _popped(target, value, scope, node)
        called = lower_call_or_helper(value, scope, expected)
        if isinstance(called, Call):
            check_result(called, value, scope)
        if isinstance(called, Call) and has_effect(called.function):
            place = _place(target, called, scope)
            scope.forget_fields()
            record_assignment(place, called, scope)
            return [CallStmt(called, place, span=span)]
    lowered = dispatch.lower_expr(value, scope, expected)
    place = _place(target, lowered, scope)
    record_assignment(place, lowered, scope)
    return [Assign(place, lowered, span=span)]


def _target_type(target: ast.expr, scope: Scope) -> Type | None:
    """Give the type that is known of a target, for empty displays on the right."""
    if (mapped := abstract_field_place(target, scope)) is not None:
        return mapped.type
    match target:
        case ast.Name(id=name):
            return scope.locals.get(name)
        case ast.Attribute(value=value, attr=name) if scope.is_self(value):
            if name in scope.part.broken:
                raise LoweringError(None)
            return scope.part.fields.get(name)
        case ast.Subscript():
            return lower_place(target, scope).type
        case _:
            return None


def _place(target: ast.expr, value: Expr, scope: Scope) -> Place:
    """Give the place of a target, a local being declared by its first value."""
    if isinstance(target, ast.Starred | ast.Constant):
        raise LoweringError(InvalidAssignmentTarget("assigned to", span=scope.span(target)))
    if (mapped := abstract_field_place(target, scope)) is not None:
        dispatch.check_type(value, mapped.type)
        scope.declare(mapped.name, mapped.type)
        return mapped
    if not isinstance(target, ast.Name):
        place = lower_place(target, scope)
        dispatch.check_type(value, place.type)
        return place
    local_target(target.id, scope, target)
    name = local_name_for(target.id, value.type, scope)
    _check_not_iterator(reject_tuple_constant(value))
    span = scope.span(target)
    known = scope.locals.get(name)
    if known is None:
        if is_partial_type(value.type):
            raise LoweringError(needs_annotation(value.type, name, value.span))
        known = erase_bounds(value.type)
        scope.wider[name] = strip_narrowing(value).type
    elif not is_assignable(value.type, known):
        raise LoweringError(redefinition_error(name, known, value.type, value.span))
    scope.declare(name, known)
    return LocalPlace(name, known, span=span)


def _check_not_iterator(value: Expr) -> None:
    """Check that a local keeps nothing that gives its elements only once.

    Raises: `LoweringError` for a generator and for `reversed(...)`, which a later reader finds
    empty.
    """
    match value:
        case Conditional(then=then, otherwise=otherwise):
            _check_not_iterator(then)
            _check_not_iterator(otherwise)
        case ListComprehension() | Reversed() if isinstance(value.type, IterableType):
            element = try_element_type(value.type) or NEVER
            instead = "make a list of it: `[... for ...]`, or `list(...)`"
            found = "what gives its elements only once"
            raise LoweringError(
                Mismatch(format_type(ListType(element)), found, instead, span=value.span)
            )
        case _:
            pass


def _popped(target: ast.expr, value: ast.Call, scope: Scope, node: ast.stmt) -> list[Stmt]:
    function = value.func
    if not (isinstance(function, ast.Attribute) and function.attr == "pop"):
        raise mutation_in_expression_error(value, scope)
    before, found, removal = lower_pop(value, function, scope)
    place = _place(target, found, scope)
    invalidate_mutated([removal], scope)
    if isinstance(place, LocalPlace):
        record_assignment(place, found, scope)
        return [*before, Assign(place, found, span=scope.span(node)), removal]
    name = fresh("popped", scope)
    type_ = erase_bounds(found.type)
    scope.declare(name, type_)
    kept = LocalPlace(name, type_, span=found.span)
    taken = Local(name, type_, span=found.span)
    return [
        *before,
        Assign(kept, found, span=found.span),
        removal,
        Assign(place, taken, span=scope.span(node)),
    ]


def _unpacked(
    target: ast.Tuple | ast.List, value: ast.expr, scope: Scope, node: ast.stmt
) -> list[Stmt]:
    targets = target.elts
    _check_plain(targets, scope)
    if isinstance(value, ast.Tuple | ast.List):
        if len(value.elts) != len(targets):
            what = f"{len(value.elts)} values"
            raise LoweringError(UnpackMismatch(str(len(targets)), what, span=scope.span(target)))
        return _parallel_assignment(targets, value.elts, scope, node)
    parts = tuple_type((NEVER,) * len(targets)) if isinstance(value, ast.Name) else None
    return _destructure(target, dispatch.lower_expr(value, scope, parts), scope, node)


def _destructure(
    target: ast.Tuple | ast.List, whole: Expr, scope: Scope, node: ast.stmt
) -> list[Stmt]:
    targets = target.elts
    _check_plain(targets, scope)
    if not isinstance(whole.type, RecordType) or len(item_types(whole.type) or ()) != len(targets):
        what = f"a value of type {format_type(whole.type)}"
        raise LoweringError(UnpackMismatch(str(len(targets)), what, span=scope.span(target)))
    name = fresh("taken", scope)
    scope.declare(name, whole.type)
    kept = LocalPlace(name, whole.type, span=whole.span)
    result: list[Stmt] = [Assign(kept, whole, span=whole.span)]
    for each, (attribute, type_) in zip(targets, whole.type.fields, strict=True):
        part = Attribute(
            Local(name, whole.type, span=whole.span), attribute, type_, span=whole.span
        )
        result += _assign_item(each, part, scope, node)
    return result


def _check_plain(targets: Sequence[ast.expr], scope: Scope) -> None:
    for each in targets:
        if isinstance(each, ast.Starred):
            raise LoweringError(StarredArgument(span=scope.span(each)))


def _assign_item(target: ast.expr, part: Expr, scope: Scope, node: ast.stmt) -> list[Stmt]:
    """Give what assigns a part of a value, which may be taken apart in turn."""
    if isinstance(target, ast.Tuple | ast.List):
        return _destructure(target, part, scope, node)
    place = _place(target, part, scope)
    record_assignment(place, part, scope)
    return [Assign(place, part, span=scope.span(node))]


def _parallel_assignment(
    targets: list[ast.expr], values: list[ast.expr], scope: Scope, node: ast.stmt
) -> list[Stmt]:
    """Give `a, b = x, y`: all values are evaluated before any is assigned."""
    if _independent(targets, values):
        result: list[Stmt] = []
        for each, value in zip(targets, values, strict=True):
            result += _assigned(each, value, scope, node)
        return result
    before: list[Stmt] = []
    after: list[Stmt] = []
    lowered: list[tuple[ast.expr, Expr]] = []
    for each, value in zip(targets, values, strict=True):
        found = dispatch.lower_expr(value, scope, _target_type(each, scope))
        _check_not_iterator(reject_tuple_constant(found))
        name = fresh("taken", scope)
        type_ = erase_bounds(found.type)
        if is_mutable(type_) and is_partial_type(type_):
            name = each.id if isinstance(each, ast.Name) else "name"
            raise LoweringError(needs_annotation(type_, name, found.span))
        scope.declare(name, type_)
        before.append(Assign(LocalPlace(name, type_, span=found.span), found, span=found.span))
        lowered.append((each, Local(name, type_, span=found.span)))
    for each, taken in lowered:
        after += _assign_item(each, taken, scope, node)
    return [*before, *after]


def _independent(targets: Sequence[ast.expr], values: Sequence[ast.expr]) -> bool:
    """Tell whether the values may be assigned one after the other: no target is read by them."""
    names = [each.id for each in targets if isinstance(each, ast.Name)]
    read = {each.id for value in values for each in ast.walk(value) if isinstance(each, ast.Name)}
    return len(names) == len(targets) and not read & set(names)


def lower_annotated(node: ast.AnnAssign, scope: Scope) -> list[Stmt]:
    """Give `name: Type = value`.

    Raises: `LoweringError` when the target is not a local name, or the type is outside of the
    language.
    """
    if not isinstance(node.target, ast.Name):
        instead = "declare fields in the class, as `name: Type`; here only locals have types"
        raise LoweringError(
            InvalidAssignmentTarget("declared here", instead, span=scope.span(node.target))
        )
    name = node.target.id
    local_target(name, scope, node.target)
    span = scope.span(node.annotation)
    type_ = erase_bounds(
        analyse_annotation(_evaluated(node.annotation, scope), scope.context, span, bounded=False)
    )
    if node.value is None:
        scope.locals[name] = type_
        scope.assigned.discard(name)
        return []
    known = scope.locals.get(name, type_)
    if known != type_:
        raise LoweringError(redefinition_error(name, known, type_, scope.span(node.target)))
    scope.locals = {**scope.locals, name: type_}
    value = dispatch.lower_as(node.value, scope, type_)
    scope.declare(name, type_)
    place = LocalPlace(name, type_, span=scope.span(node.target))
    record_assignment(place, value, scope)
    return [Assign(place, value, span=scope.span(node))]


def _evaluated(annotation: ast.expr, scope: Scope) -> object:
    return evaluate_annotation(ast.unparse(annotation), scope.unit.namespace)


def lower_augmented(node: ast.AugAssign, scope: Scope) -> list[Stmt]:
    """Give `place op= value`.

    Raises: `LoweringError` when the place does not have the operator.
    """
    if isinstance(node.target, ast.Name):
        local_target(node.target.id, scope, node.target)
        if node.target.id not in scope.locals:
            dispatch.lower_expr(ast.copy_location(ast.Name(node.target.id), node.target), scope)
    before, place = hoist_choices(lower_place(node.target, scope), scope)
    now = dispatch.apply_narrowing(read_of(place), scope)
    value = dispatch.lower_expr(node.value, scope, now.type)
    result = dispatch.check_type(binary(now, node.op, value, node, scope), place.type)
    record_assignment(place, result, scope)
    in_place = is_mutable(now.type)
    return [*before, Assign(place, result, in_place=in_place, span=scope.span(node))]
