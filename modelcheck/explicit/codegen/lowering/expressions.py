"""Lower expressions to LLVM IR: the dispatch on node type."""

from __future__ import annotations

from dataclasses import replace
from typing import assert_never

from modelcheck.explicit.abi import packing
from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import I1, FunctionEmitter
from modelcheck.explicit.codegen.lowering.arithmetic import arith, negated
from modelcheck.explicit.codegen.lowering.collection_ops import (
    bag_operation,
    emit_remove,
    emit_update,
    merge_maps,
    set_operation,
    slice_of,
)
from modelcheck.explicit.codegen.lowering.comparisons import compare
from modelcheck.explicit.codegen.lowering.comprehensions import (
    build_list,
    build_map,
    build_set,
    concat_lists,
    convert_collection,
    sorted_list,
)
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.lookups import (
    attribute,
    find_key,
    is_instance,
    lookup,
    normalise_index,
)
from modelcheck.explicit.codegen.lowering.loops import each_value, for_each, for_each_literal_item
from modelcheck.explicit.codegen.lowering.nondeterminism import emit_oneof
from modelcheck.explicit.codegen.lowering.reductions import (
    bag_size,
    emit_quantifier,
    is_member,
    list_index,
    min_or_max,
    occurrences,
    size,
    sole_element,
    sum_of,
)
from modelcheck.explicit.codegen.lowering.statements import inline_helper
from modelcheck.explicit.codegen.lowering.type_bounds import (
    known_type,
    storage_type,
    with_default_capacity,
)
from modelcheck.explicit.codegen.values.containers import element_at, item_at
from modelcheck.explicit.codegen.values.conversions import convert
from modelcheck.explicit.codegen.values.encoding import unpack
from modelcheck.explicit.codegen.values.representation import (
    TypedValue,
    alloca_value,
    checked_width,
    load,
    store,
    zero_of,
)
from modelcheck.ir.expr import (
    And,
    Arith,
    Attribute,
    BagBinary,
    Call,
    Compare,
    Concat,
    Conditional,
    Constant,
    Convert,
    CountOf,
    CoverageProbe,
    Domain,
    Expr,
    FieldRead,
    Fold,
    GetOr,
    Happened,
    Index,
    IndexOf,
    IsInstance,
    Items,
    Keys,
    Let,
    ListComprehension,
    ListLiteral,
    Literal,
    Local,
    Lookup,
    MakeRecord,
    MakeTuple,
    MapComprehension,
    MapLiteral,
    MapValues,
    Membership,
    Merge,
    MinMax,
    Narrow,
    Negate,
    Not,
    OneOf,
    Or,
    Possible,
    Quantified,
    Range,
    Removed,
    Reversed,
    SetBinary,
    SetComprehension,
    SetLiteral,
    Size,
    Slice,
    Sorted,
    Store,
    Subsets,
    Sum,
    Total,
    TupleItem,
    UniqueElement,
)
from modelcheck.ir.type_relations.bounds import narrowed
from modelcheck.ir.type_relations.value_types import type_of_value
from modelcheck.ir.types import BOOL, ListType, NeverType


def emit_expr(context: LoweringContext, expr: Expr, scope: Scope) -> TypedValue:
    """Emit an expression and return its value.

    Raises: `Unsupported` if it cannot be compiled.
    """
    result = _dispatch(context, expr, scope)
    if isinstance(result.type, NeverType) and not isinstance(expr.type, NeverType):
        # An element of a statically empty collection: unreachable at run time.
        return zero_of(with_default_capacity(expr.type))
    return result


def _dispatch(context: LoweringContext, expr: Expr, scope: Scope) -> TypedValue:  # noqa: PLR0915  # one case per node
    emitter = context.emitter
    match expr:
        case Literal() | Constant():
            return _constant(emitter, expr)
        case FieldRead(name, old):
            fields = scope.before if old else scope.fields
            if fields is None:
                raise Unsupported(expr)
            return load(emitter, fields[name])
        case Local(name):
            bound = scope.bound.get(name)
            return bound if bound is not None else load(emitter, scope.locals[name])
        case Let(name, value, body):
            return context.value(body, scope.binding({name: context.value(value, scope)}))
        case Call():
            return inline_helper(context, expr, scope)
        case OneOf(options):
            return emit_oneof(context, options, scope)
        # Conditions
        case Not(operand):
            return TypedValue(BOOL, (emitter.builder.not_(context.truth(operand, scope)),))
        case And(operands):
            return _short_circuit(context, operands, scope, stop=False)
        case Or(operands):
            return _short_circuit(context, operands, scope, stop=True)
        case Conditional():
            return _conditional(context, expr, scope)
        case Compare(op, left, right):
            first, second = context.value(left, scope), context.value(right, scope)
            return TypedValue(BOOL, (compare(emitter, op, first, second),))
        case Membership(element, container):
            return TypedValue(BOOL, (is_member(context, element, container, scope),))
        case IsInstance(operand, options):
            return TypedValue(BOOL, (is_instance(emitter, context.value(operand, scope), options),))
        case Quantified():
            return emit_quantifier(context, expr, scope)
        case CoverageProbe(operand, number):
            emitter.mark(number)
            return context.value(operand, scope)
        # Integers
        case Arith(op, left, right):
            first, second = context.value(left, scope), context.value(right, scope)
            return TypedValue(known_type(expr, scope), (arith(emitter, op, first, second),))
        case Negate(operand):
            number = negated(emitter, context.value(operand, scope).only)
            return TypedValue(known_type(expr, scope), (number,))
        case Size(operand):
            return size(context, operand, scope)
        case Sum():
            return sum_of(context, expr, scope)
        case Total(operand):
            return bag_size(emitter, context.value(operand, scope))
        case CountOf(operand, element):
            value = context.value(operand, scope)
            return occurrences(emitter, value, context.value(element, scope))
        case IndexOf(operand, element):
            value = context.value(operand, scope)
            return list_index(emitter, value, context.value(element, scope))
        # Records and element access
        case MakeRecord():
            return _record(context, expr, scope)
        case Attribute(operand, name):
            return attribute(emitter, context.value(operand, scope), name)
        case Narrow(operand, type_):
            value = context.value(operand, scope)
            return convert(emitter, value, narrowed(value.type, type_))
        case Lookup(operand, key):
            value = context.value(operand, scope)
            return lookup(emitter, value, context.value(key, scope))
        case GetOr():
            return _get_or(context, expr, scope)
        case Index(operand, index):
            value = context.value(operand, scope)
            position = normalise_index(emitter, value, context.value(index, scope).only)
            return element_at(emitter, value, position)
        case MinMax():
            return min_or_max(context, expr, scope)
        case UniqueElement():
            return sole_element(context, expr, scope)
        # Collections
        case SetLiteral(items):
            return build_set(
                context, expr, scope, lambda add: for_each_literal_item(context, items, scope, add)
            )
        case ListLiteral(items):
            return build_list(
                context, expr, scope, lambda add: for_each_literal_item(context, items, scope, add)
            )
        case SetComprehension(element, generators):
            return build_set(
                context,
                expr,
                scope,
                lambda add: each_value(context, generators, element, scope, add),
            )
        case ListComprehension(element, generators, ListType()):
            return build_list(
                context,
                expr,
                scope,
                lambda add: each_value(context, generators, element, scope, add),
            )
        case MapLiteral() | MapComprehension():
            return build_map(context, expr, scope)
        case Subsets():
            return build_list(context, expr, scope, lambda add: for_each(context, expr, scope, add))
        case Convert():
            return convert_collection(context, expr, scope)
        case Sorted():
            return sorted_list(context, expr, scope)
        case Concat():
            return concat_lists(context, expr, scope)
        case SetBinary():
            return set_operation(context, expr, scope)
        case BagBinary():
            return bag_operation(context, expr, scope)
        case Merge(left, right):
            first, second = context.value(left, scope), context.value(right, scope)
            return merge_maps(emitter, first, second, storage_type(expr, scope))
        case Slice():
            return slice_of(context, expr, scope)
        case Store():
            return emit_update(context, expr, scope)
        case Removed(operand, key):
            value = context.value(operand, scope)
            return emit_remove(emitter, value, context.value(key, scope))
        case Domain() | Keys() | MapValues() | Items() | Range() | Reversed() | ListComprehension():
            raise Unsupported(expr)  # not a value: only `loops.for_each` iterates over it
        case MakeTuple(items):  # destructured by the enclosing loop
            return TypedValue(expr.type, tuple(context.value(each, scope) for each in items))
        case Fold() | TupleItem():
            raise Unsupported(expr)  # created only by passes for other engines
        case Happened() | Possible():
            if context.ask is None:
                raise Unsupported(expr)
            return TypedValue(BOOL, (context.ask(context, expr, scope),))
        case _:
            assert_never(expr)


def _constant(emitter: FunctionEmitter, expr: Literal | Constant) -> TypedValue:
    narrow = type_of_value(expr.value, expr.type)
    bits = emitter.number(packing.pack(expr.value, narrow), max(1, checked_width(narrow)))
    return unpack(emitter, bits, narrow)


def _record(context: LoweringContext, expr: MakeRecord, scope: Scope) -> TypedValue:
    parts = tuple(context.value(each, scope) for each in expr.values)
    named = zip(expr.type.fields, parts, strict=True)
    concrete = tuple((name, part.type) for (name, _), part in named)
    return TypedValue(replace(expr.type, fields=concrete), parts)


def _short_circuit(
    context: LoweringContext, operands: tuple[Expr, ...], scope: Scope, *, stop: bool
) -> TypedValue:
    emitter = context.emitter
    builder = emitter.builder
    result = emitter.variable(I1)
    done = emitter.block("decided")
    for operand in operands:
        value = context.truth(operand, scope)
        builder.store(value, result)
        next_block = emitter.block("next")
        yes, no = (done, next_block) if stop else (next_block, done)
        builder.cbranch(value, yes, no)
        builder.go_to(next_block)
    emitter.go_on_in(done)
    return TypedValue(BOOL, (builder.load(result),))


def _conditional(context: LoweringContext, expr: Conditional, scope: Scope) -> TypedValue:
    emitter = context.emitter
    type_ = storage_type(expr, scope)
    result = alloca_value(emitter, type_)

    def branch(part: Expr) -> None:
        store(emitter, convert(emitter, context.value(part, scope), type_), result)

    emitter.branches(
        context.truth(expr.test, scope), lambda: branch(expr.then), lambda: branch(expr.otherwise)
    )
    return load(emitter, result)


def _get_or(context: LoweringContext, expr: GetOr, scope: Scope) -> TypedValue:
    emitter = context.emitter
    table, key = context.value(expr.operand, scope), context.value(expr.key, scope)
    type_ = storage_type(expr, scope)
    default = convert(emitter, context.value(expr.default, scope), type_)
    result = alloca_value(emitter, type_)
    is_present, key_rank = find_key(emitter, table, key)
    emitter.branches(
        is_present,
        lambda: store(emitter, convert(emitter, item_at(emitter, table, key_rank), type_), result),
        lambda: store(emitter, default, result),
    )
    return load(emitter, result)
