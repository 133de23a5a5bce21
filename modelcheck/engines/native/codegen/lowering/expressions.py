"""Lower expressions to LLVM IR: the dispatch on node type."""

from __future__ import annotations

from typing import Final, assert_never

from modelcheck.engines.native.abi.bailouts import Bailout, Unsupported
from modelcheck.engines.native.codegen.lowering import (
    collection_ops,
    comprehensions,
    destinations,
    reductions,
    scalar_ops,
)
from modelcheck.engines.native.codegen.lowering.context import EmitScope, LoweringContext
from modelcheck.engines.native.codegen.lowering.loops import (
    for_each,
    for_each_generated_value,
    for_each_literal_item,
)
from modelcheck.engines.native.codegen.lowering.statements import inline_helper
from modelcheck.engines.native.codegen.values.constants import emit_constant
from modelcheck.engines.native.codegen.values.containers import element_at
from modelcheck.engines.native.codegen.values.conversions import assign, convert
from modelcheck.engines.native.codegen.values.entries import item_at
from modelcheck.engines.native.codegen.values.ssa_values import TypedValue, alloca_value, zero_value
from modelcheck.engines.native.llvm import Constant
from modelcheck.engines.native.llvm.emitter import I1
from modelcheck.ir import expr as ex
from modelcheck.ir.expr import Expr
from modelcheck.ir.traversal import free_variables
from modelcheck.ir.type_relations import narrow_union, type_of_value
from modelcheck.ir.types import BOOL, ListType, NeverType

_LOOPS: Final = (
    ex.SetComprehension,
    ex.ListComprehension,
    ex.MapComprehension,
    ex.Convert,
    ex.Sorted,
    ex.Quantified,
    ex.Sum,
    ex.MinMax,
    ex.UniqueElement,
)
"""The expressions that are worth memoising if they have a generator."""


def emit_expr(context: LoweringContext, expr: Expr, scope: EmitScope) -> TypedValue:
    """Emit an expression and return its value.

    Raises: `Unsupported` if it cannot be compiled.
    """
    if context.memoiser is not None and isinstance(expr, _LOOPS):
        names = sorted({local.name for local in free_variables(expr)})
        result = context.memoiser.emit(
            expr,
            (scope.fields, scope.before),
            {name: scope.read(context.emitter, name) for name in names},
            lambda: _emit_by_node_type(context, expr, scope),
        )
    else:
        result = _emit_by_node_type(context, expr, scope)
    if isinstance(result.type, NeverType) and not isinstance(expr.type, NeverType):
        # An element of a statically empty collection: unreachable at run time.
        return zero_value(expr.type)
    return result


def _emit_by_node_type(context: LoweringContext, expr: Expr, scope: EmitScope) -> TypedValue:  # noqa: PLR0915  # one case per node
    emitter = context.emitter
    match expr:
        case ex.Literal() | ex.Constant():
            return emit_constant(emitter, expr.value, type_of_value(expr.value, expr.type))
        case ex.FieldRead(name, old):
            fields = scope.before if old else scope.fields
            if fields is None:
                raise Unsupported(expr)
            return fields[name].load(emitter)
        case ex.Local(name):
            return scope.read(emitter, name)
        case ex.Let(name, value, body):
            return context.emit_value(
                body, scope.with_bindings({name: context.emit_value(value, scope)})
            )
        case ex.Call():
            return inline_helper(context, expr, scope)
        case ex.OneOf(options):
            return comprehensions.emit_oneof(context, options, scope)
        # Conditions
        case ex.Not(operand):
            return TypedValue(BOOL, (emitter.builder.not_(context.emit_condition(operand, scope)),))
        case ex.And(operands):
            return _emit_short_circuit(context, operands, scope, stop=False)
        case ex.Or(operands):
            return _emit_short_circuit(context, operands, scope, stop=True)
        case ex.Conditional():
            return destinations.emit_conditional(context, expr, scope, scope.storage_type(expr))
        case ex.Compare(op, left, right):
            first, second = context.emit_value(left, scope), context.emit_value(right, scope)
            return TypedValue(BOOL, (scalar_ops.emit_comparison(emitter, op, first, second),))
        case ex.Membership(element, container):
            return TypedValue(
                BOOL, (reductions.emit_membership(context, element, container, scope),)
            )
        case ex.IsInstance(operand, options):
            value = context.emit_value(operand, scope)
            return TypedValue(BOOL, (scalar_ops.emit_isinstance(emitter, value, options),))
        case ex.Quantified():
            return reductions.emit_quantifier(context, expr, scope)
        case ex.CoverageProbe(operand, number):
            emitter.hit_probe(number)
            return context.emit_value(operand, scope)
        # Integers
        case ex.Arith(op, left, right):
            first, second = context.emit_value(left, scope), context.emit_value(right, scope)
            type_ = scope.inferred_type(expr)
            return TypedValue(type_, (scalar_ops.emit_arithmetic(emitter, op, first, second),))
        case ex.Negate(operand):
            number = scalar_ops.emit_negation(emitter, context.emit_value(operand, scope).only)
            return TypedValue(scope.inferred_type(expr), (number,))
        case ex.Size(operand):
            return reductions.emit_len(context, operand, scope)
        case ex.Sum():
            return reductions.emit_sum(context, expr, scope)
        case ex.Total(operand):
            return reductions.bag_size(emitter, context.emit_value(operand, scope))
        case ex.CountOf(operand, element):
            value = context.emit_value(operand, scope)
            return reductions.count_occurrences(emitter, value, context.emit_value(element, scope))
        case ex.IndexOf(operand, element):
            return reductions.list_index(context, operand, element, scope)
        # Records and element access
        case ex.MakeRecord():
            return destinations.emit_record(context, expr, scope)
        case ex.Attribute(operand, name):
            return scalar_ops.emit_attribute(emitter, context.emit_value(operand, scope), name)
        case ex.Narrow(operand, type_):
            value = context.emit_value(operand, scope)
            return convert(emitter, value, narrow_union(value.type, type_))
        case ex.Lookup(operand, key):
            value = context.emit_value(operand, scope)
            miss = Bailout.TABLE if expr.is_limit else Bailout.KEY
            return scalar_ops.emit_map_lookup(emitter, value, context.emit_value(key, scope), miss)
        case ex.GetOr():
            return _emit_get_or_default(context, expr, scope)
        case ex.Index(operand, index):
            value = context.emit_value(operand, scope)
            position = scalar_ops.normalise_index(
                emitter, value, context.emit_value(index, scope).only
            )
            return element_at(emitter, value, position)
        case ex.MinMax():
            return reductions.emit_min_or_max(context, expr, scope)
        case ex.UniqueElement():
            return reductions.emit_unique_element(context, expr, scope)
        # Collections
        case ex.SetLiteral(items) | ex.ListLiteral(items):
            return comprehensions.build_collection(
                context, expr, scope, lambda add: for_each_literal_item(context, items, scope, add)
            )
        case ex.SetComprehension(element, generators) | ex.ListComprehension(
            element, generators, ListType()
        ):
            return comprehensions.build_collection(
                context,
                expr,
                scope,
                lambda add: for_each_generated_value(context, generators, element, scope, add),
            )
        case ex.MapLiteral() | ex.MapComprehension():
            return comprehensions.build_map(context, expr, scope)
        case ex.Subsets() | ex.Range() | ex.Domain():
            return comprehensions.build_collection(
                context, expr, scope, lambda add: for_each(context, expr, scope, add)
            )
        case ex.Convert():
            return comprehensions.convert_collection(context, expr, scope)
        case ex.Sorted():
            return comprehensions.emit_sorted(context, expr, scope)
        case ex.Concat():
            return comprehensions.concat_lists(context, expr, scope)
        case ex.SetBinary():
            return collection_ops.emit_set_operation(context, expr, scope)
        case ex.BagBinary():
            return collection_ops.emit_bag_operation(context, expr, scope)
        case ex.Merge(left, right):
            first, second = context.emit_value(left, scope), context.emit_value(right, scope)
            return collection_ops.merge_maps(emitter, first, second, scope.storage_type(expr))
        case ex.Slice():
            return collection_ops.emit_slice(context, expr, scope)
        case ex.Store():
            return collection_ops.emit_update(context, expr, scope)
        case ex.Removed(operand, key):
            value = context.emit_value(operand, scope)
            return collection_ops.emit_remove(emitter, value, context.emit_value(key, scope))
        case ex.Keys() | ex.MapValues() | ex.Items() | ex.Reversed() | ex.ListComprehension():
            # Not a value: only `loops.for_each` iterates over it.
            reason = "compiled code cannot store or pass on a dict view or an iterator"
            raise Unsupported(reason, "wrap it in `list(...)`")
        case ex.MakeTuple(items):  # destructured by the enclosing loop
            return TypedValue(expr.type, tuple(context.emit_value(item, scope) for item in items))
        case ex.Fold() | ex.TupleItem():
            raise Unsupported(expr)  # created only by passes for other engines
        case ex.Happened() | ex.Possible():
            if context.emit_action_predicate is None:
                raise Unsupported(expr)
            return TypedValue(BOOL, (context.emit_action_predicate(context, expr, scope),))
        case _:
            assert_never(expr)


def _emit_short_circuit(
    context: LoweringContext, operands: tuple[Expr, ...], scope: EmitScope, *, stop: bool
) -> TypedValue:
    emitter = context.emitter
    builder = emitter.builder
    result = emitter.alloca(I1)
    done = emitter.new_block("decided")
    is_constant, outcome = True, not stop
    for operand in operands:
        value = context.emit_test(operand, scope)
        builder.store(value, result)
        if isinstance(value, Constant):
            outcome = bool(value.constant)
            if outcome == stop:
                break
            continue
        is_constant = False
        next_block = emitter.new_block("next")
        yes, no = (done, next_block) if stop else (next_block, done)
        builder.cbranch(value, yes, no)
        builder.position_at_end(next_block)
    emitter.continue_in(done)
    return TypedValue(BOOL, (Constant(I1, outcome) if is_constant else builder.load(result),))


def _emit_get_or_default(context: LoweringContext, expr: ex.GetOr, scope: EmitScope) -> TypedValue:
    emitter = context.emitter
    table, key = context.emit_value(expr.operand, scope), context.emit_value(expr.key, scope)
    type_ = scope.storage_type(expr)
    default = convert(emitter, context.emit_value(expr.default, scope), type_)
    result = alloca_value(emitter, type_)
    is_present, position = scalar_ops.find_key(emitter, table, key)
    emitter.probe_outcome(is_present)
    emitter.if_else(
        is_present,
        lambda: assign(emitter, result, item_at(emitter, table, position)),
        lambda: result.store(emitter, default),
    )
    return result.load(emitter)
