"""Desugar mutating calls, `del` and slice updates to assignments.

For example, `xs.append(x)` becomes `xs = xs + [x]`, marked as `in_place`.
"""

from __future__ import annotations

import ast
from typing import Final, TypeGuard

from modelcheck.compiler.lowering.calls import method_calls
from modelcheck.compiler.lowering.calls.library import lower_popped_item
from modelcheck.compiler.lowering.core import arguments, dispatch
from modelcheck.compiler.lowering.core.access_paths import read_place, selected_field
from modelcheck.compiler.lowering.core.builders import arith, default_value, integer, size
from modelcheck.compiler.lowering.core.context import LoweringError, NeedsStatement
from modelcheck.compiler.lowering.core.effects import is_mutable_inside
from modelcheck.compiler.lowering.core.inference import updated_entries
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.core.unions import narrow_operand
from modelcheck.compiler.lowering.expressions import lvalues
from modelcheck.compiler.lowering.primitives.dicts import lower_popped_pair
from modelcheck.compiler.lowering.primitives.lists import lower_elements, lower_pop_index
from modelcheck.compiler.lowering.primitives.sets import arbitrary_member
from modelcheck.ir import expr as ex
from modelcheck.ir.collection_methods import HEAP_POPS, MUTATING_METHODS
from modelcheck.ir.expr import Expr
from modelcheck.ir.stmt import Assign, KeyPlace, Place, Stmt
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations import assignable_join, dict_shapes
from modelcheck.ir.types import INT, BagType, ListKind, ListType, MapType, SetType
from modelcheck.loader.errors.expressions import InvalidAssignmentTarget
from modelcheck.loader.errors.typing import NotNarrowed
from modelcheck.loader.syntax.traversal import located
from modelcheck.passes.expr_properties import may_choose
from modelcheck.source.span import Span

_METHODS_USING_KEY_TWICE: Final = ("pop", "setdefault", "insert")


def lower_mutation(node: ast.Call, function: ast.Attribute, scope: Scope) -> tuple[Stmt, ...]:
    """Lower the statement `place.method(...)`.

    Raises: `LoweringError` if the place is immutable or has no such method.
    """
    if function.attr == "subtract":
        return _lower_subtract(function.value, node, scope)
    if function.attr == "pop" and len(node.args) > 1:
        return _lower_discarded_pop(node, function, scope)
    prelude, place, current, node = _lower_receiver(node, function, scope)
    updated = method_calls.lower_mutating_method(function, current, node, scope)
    if isinstance(place, KeyPlace) and current not in walk(updated):
        # `clear` must still read the place, because its key may be missing.
        name = lvalues.fresh_local_name("cleared", scope)
        updated = ex.Let(name, current, updated, updated.type, span=updated.span)
    return (*prelude, Assign(place, updated, in_place=True, span=scope.span(node)))


def _lower_discarded_pop(node: ast.Call, function: ast.Attribute, scope: Scope) -> tuple[Stmt, ...]:
    """Lower `d.pop(key, default)` as a statement; the default is still evaluated."""
    prelude, popped, removed = lower_pop(node, function, scope)
    if isinstance(popped, ex.GetOr) and isinstance(
        popped.default, ex.Literal | ex.Constant | ex.Local | ex.FieldRead
    ):
        return (*prelude, removed)
    return (*prelude, lvalues.store_temporary("popped", popped, scope)[0], removed)


def _lower_receiver(
    node: ast.Call, function: ast.Attribute, scope: Scope
) -> tuple[list[Stmt], Place, Expr, ast.Call]:
    """Return preliminary statements, the receiver's place and value, and the remaining call.

    A choice in a key or index argument moves into a temporary.  The lowered method uses the key
    twice, but the choice must be made once, after the place is read.
    """
    prelude, place = lvalues.hoist_choices(
        lvalues.lower_place(function.value, scope, "changed in place"), scope
    )
    current = dispatch.apply_narrowing(read_place(place), scope)
    if function.attr in _METHODS_USING_KEY_TWICE and node.args:
        key_type = current.type.key if isinstance(current.type, MapType) else INT
        key = dispatch.lower_expr(node.args[0], scope, key_type)
        if may_choose(key):
            if isinstance(place, KeyPlace):
                prelude.append(lvalues.store_temporary("held", current, scope)[0])
            store, saved = lvalues.store_temporary("chosen", key, scope)
            prelude.append(store)
            chosen = ast.copy_location(ast.Name(saved.name, ast.Load()), node.args[0])
            node = ast.copy_location(
                ast.Call(function, [chosen, *node.args[1:]], node.keywords), node
            )
    return prelude, place, current, node


def is_mutating_call(node: ast.Call, scope: Scope) -> bool:
    """Return whether `node` calls a mutating method on an assignable place."""
    if not isinstance(node.func, ast.Attribute):
        return False
    try:
        place = lvalues.lower_place(node.func.value, scope)
    except LoweringError as error:
        if isinstance(error, NeedsStatement) and (
            isinstance(error.diagnostic, NotNarrowed)
            or (isinstance(error.node, ast.Attribute) and node.func.attr in MUTATING_METHODS)
        ):
            raise
        return False
    receiver = dispatch.apply_narrowing(read_place(place), scope)
    checked = narrow_operand(receiver, node.func.value, scope)
    is_mutating = node.func.attr in method_calls.mutating_method_names(checked.type)
    if is_mutating and checked is not receiver:  # a temporary checks for `None`
        error = method_calls.unknown_method_error(receiver.type, node.func, scope)
        raise NeedsStatement(error.diagnostic, node.func.value)
    return is_mutating


def lower_pop(
    node: ast.Call, function: ast.Attribute, scope: Scope
) -> tuple[list[Stmt], Expr, Assign]:
    """Lower `place.pop(...)` to preliminary statements, the popped value and the removal.

    Raises: `LoweringError` if the place has no `pop`.
    """
    prelude, place, current, node = _lower_receiver(node, function, scope)
    span = scope.span(node)
    popped: Expr
    match current.type:
        case MapType() if function.attr == "popitem":
            popped = lower_popped_pair(current, current.type, node, scope)
        case MapType(key=key_type, value=value):
            usage = "d.pop(key, default)"
            operands, _ = arguments.match_arguments(node, scope, usage, min_args=1, max_args=2)
            lower_key = dispatch.lower_sought if len(operands) == 1 else dispatch.lower_as
            key = lower_key(operands[0], scope, key_type)
            if len(operands) > 1:
                default = dispatch.lower_expr(operands[1], scope, value)
                type_ = assignable_join(value, default.type)
                popped = ex.GetOr(current, key, default, type_, span=span)
            elif (factory := current.type.default) is not None:
                # A subscript would insert a missing key, for which the removal must raise.
                default = default_value(factory, value, span)
                popped = ex.GetOr(current, key, default, value, span=span)
            else:
                popped = ex.Lookup(current, key, value, span=span)
        case ListType() if function.attr in HEAP_POPS:
            popped = lower_popped_item(function.attr, current, current.type, node, scope)
        case ListType(element=element):
            operands, _ = arguments.match_arguments(
                node, scope, "items.pop(index)", min_args=0, max_args=1
            )
            popped = ex.Index(current, lower_pop_index(node, scope), element, span=span)
        case SetType():
            popped = arbitrary_member(current)
        case _:
            raise method_calls.unknown_method_error(current.type, function, scope)
    updated = method_calls.lower_mutating_method(function, current, node, scope)
    return prelude, popped, Assign(place, updated, in_place=True, span=span)


def lower_delete(target: ast.expr, node: ast.stmt, scope: Scope) -> tuple[Stmt, ...]:
    """Lower `del base[key]`.

    Raises: `LoweringError` if the place is not an item of a dict, list or Counter.
    """
    prelude, place = lvalues.hoist_choices(lvalues.lower_place(target, scope, "deleted"), scope)
    if not isinstance(place, KeyPlace) or selected_field(place) is not None:
        hint = "only the items of a dict, list or Counter can be deleted"
        raise LoweringError(InvalidAssignmentTarget("deleted", hint, span=place.span))
    base, key, span = place.base, place.key, scope.span(node)
    current = dispatch.apply_narrowing(read_place(base), scope)
    updated: Expr
    match current.type:
        case BagType():
            updated = ex.Store(current, key, integer(0, span), current.type, span=span)
        case MapType() | ListType():
            updated = ex.Removed(current, key, current.type, span=span)
        case _:
            raise LoweringError(InvalidAssignmentTarget("deleted", span=place.span))
    return (*prelude, Assign(base, updated, in_place=True, span=span))


def lower_slice_update(
    owner: ast.expr, bounds: ast.Slice, value: ast.expr | None, node: ast.stmt, scope: Scope
) -> list[Stmt]:
    """Lower `owner[start:stop] = value`, or `del owner[start:stop]` if there is no value.

    Raises: `LoweringError` (MC148) unless `owner` is a list, and there is no step and no choice.
    """
    span, place = scope.span(node), lvalues.lower_place(owner, scope, "changed in place")
    items = dispatch.apply_narrowing(read_place(place), scope)
    start, stop = (
        dispatch.lower_int(limit, scope) if limit else None
        for limit in (bounds.lower, bounds.upper)
    )
    type_ = items.type
    is_fixed = not any(may_choose(operand) for operand in (items, start, stop) if operand)
    if bounds.step or not (
        isinstance(type_, ListType) and type_.kind is ListKind.LIST and is_fixed
    ):
        hint = "only a slice of a list, without a step or a choice, can be changed"
        raise LoweringError(InvalidAssignmentTarget("changed by this slice", hint, span=span))
    is_whole = start is None and stop is None
    if is_whole and _is_filter_of(value, owner) and is_mutable_inside(type_.element):
        # Without empty slices around it, the alias analysis sees that no element is duplicated.
        kept = dispatch.lower_as(value, scope, type_)
        return _assign_in_place(place, kept, span, scope)
    head: Expr = ex.Slice(items, None, start or integer(0, span), type_, span=span)
    # Not `stop` itself, which may be negative or lie before `start`.
    end = arith(size(head), "+", size(ex.Slice(items, start, stop, type_, span=span)))
    if value is not None:
        head = ex.Concat(head, lower_elements(value, type_, scope), type_, span=span)
    updated = ex.Concat(head, ex.Slice(items, end, None, type_, span=span), type_, span=span)
    return _assign_in_place(place, updated, span, scope)


def _is_filter_of(value: ast.expr | None, owner: ast.expr) -> TypeGuard[ast.ListComp]:
    is_list = isinstance(value, ast.ListComp)
    return is_list and ast.unparse(value.generators[0].iter) == ast.unparse(owner)


def _assign_in_place(place: Place, value: Expr, span: Span, scope: Scope) -> list[Stmt]:
    result: list[Stmt] = [Assign(place, value, in_place=True, span=span)]
    lvalues.invalidate_mutated(result, scope)
    return result


def desugar_record_update(node: ast.Call, scope: Scope) -> list[ast.stmt] | None:
    """Rewrite `d.update(a=x, b=y)` on a record to `d["a"], d["b"] = x, y`; else return `None`."""
    entries = updated_entries(node)
    if not (entries and scope.context.inference.shapes.classes):
        return None
    if not isinstance(node.func, ast.Attribute) or scope.resolve_instance(node.func.value):
        return None
    owner, prelude = node.func.value, list[ast.stmt]()
    if not dict_shapes(dispatch.lower_expr(owner, scope).type):
        return None
    if not isinstance(owner, ast.Name):  # the first store may change what it refers to
        name = lvalues.fresh_local_name("updated", scope)
        prelude.append(located(ast.Assign([ast.Name(name, ast.Store())], owner), node))
        owner = ast.Name(name, ast.Load())
    targets: list[ast.expr] = [ast.Subscript(owner, ast.Constant(k), ast.Store()) for k in entries]
    values = ast.Tuple([*entries.values()], ast.Load())
    return [*prelude, located(ast.Assign([ast.Tuple(targets, ast.Store())], values), node)]


def _lower_subtract(bag: ast.expr, node: ast.Call, scope: Scope) -> tuple[Stmt, ...]:
    """Lower `bag.subtract(xs)` to `for x in xs: bag[x] -= 1`, and likewise for another bag."""
    usage = "bag.subtract(xs), with a Counter or an iterable of elements"
    (source,), _ = arguments.match_arguments(node, scope, usage, min_args=1)
    arguments.require_deterministic(dispatch.lower_expr(bag, scope), node, scope)
    type_ = arguments.require_deterministic(dispatch.lower_expr(source, scope), node, scope).type
    if isinstance(type_, MapType):
        raise arguments.signature_error(node, scope, usage)
    name = lvalues.fresh_local_name("subtracted", scope)
    element = ast.Name(name, ast.Load())
    amount = (
        ast.Subscript(source, element, ast.Load())
        if isinstance(type_, BagType)
        else ast.Constant(1)
    )
    update = ast.AugAssign(ast.Subscript(bag, element, ast.Store()), ast.Sub(), amount)
    loop = ast.For(ast.Name(name, ast.Store()), source, [update], [])
    return dispatch.lower_block([located(loop, node)], scope)[0]
