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


def emit_expr(writer: LoweringContext, expr: Expr, frame: Scope) -> TypedValue:
    """Give the value of an expression.

    Raises: `Unsupported` when no bits stand for it.
    """
    found = _dispatch(writer, expr, frame)
    if isinstance(found.type, NeverType) and not isinstance(expr.type, NeverType):
        # Of a collection that is known to be empty: the step was left before this is run.
        return zero_of(with_default_capacity(expr.type))
    return found


def _dispatch(writer: LoweringContext, expr: Expr, frame: Scope) -> TypedValue:  # noqa: PLR0915  # a case per node
    emitter = writer.emitter
    match expr:
        case Literal() | Constant():
            return _constant(emitter, expr)
        case FieldRead(name, old):
            fields = frame.before if old else frame.fields
            if fields is None:
                raise Unsupported(expr)
            return load(emitter, fields[name])
        case Local(name):
            bound = frame.bound.get(name)
            return bound if bound is not None else load(emitter, frame.locals[name])
        case Let(name, held, body):
            return writer.value(body, frame.binding({name: writer.value(held, frame)}))
        case Call():
            return inline_helper(writer, expr, frame)
        case OneOf(options):
            return emit_oneof(writer, options, frame)
        # Conditions
        case Not(operand):
            return TypedValue(BOOL, (emitter.builder.not_(writer.truth(operand, frame)),))
        case And(operands):
            return _short_circuit(writer, operands, frame, stop=False)
        case Or(operands):
            return _short_circuit(writer, operands, frame, stop=True)
        case Conditional():
            return _conditional(writer, expr, frame)
        case Compare(op, left, right):
            first, second = writer.value(left, frame), writer.value(right, frame)
            return TypedValue(BOOL, (compare(emitter, op, first, second),))
        case Membership(element, container):
            return TypedValue(BOOL, (is_member(writer, element, container, frame),))
        case IsInstance(operand, options):
            return TypedValue(BOOL, (is_instance(emitter, writer.value(operand, frame), options),))
        case Quantified():
            return emit_quantifier(writer, expr, frame)
        case CoverageProbe(operand, number):
            emitter.mark(number)
            return writer.value(operand, frame)
        # Numbers
        case Arith(op, left, right):
            first, second = writer.value(left, frame), writer.value(right, frame)
            return TypedValue(known_type(expr, frame), (arith(emitter, op, first, second),))
        case Negate(operand):
            number = negated(emitter, writer.value(operand, frame).only)
            return TypedValue(known_type(expr, frame), (number,))
        case Size(operand):
            return size(writer, operand, frame)
        case Sum():
            return sum_of(writer, expr, frame)
        case Total(operand):
            return bag_size(emitter, writer.value(operand, frame))
        case CountOf(operand, element):
            held = writer.value(operand, frame)
            return occurrences(emitter, held, writer.value(element, frame))
        case IndexOf(operand, element):
            held = writer.value(operand, frame)
            return list_index(emitter, held, writer.value(element, frame))
        # Parts
        case MakeRecord():
            return _record(writer, expr, frame)
        case Attribute(operand, name):
            return attribute(emitter, writer.value(operand, frame), name)
        case Narrow(operand, type_):
            held = writer.value(operand, frame)
            return convert(emitter, held, narrowed(held.type, type_))
        case Lookup(operand, key):
            held = writer.value(operand, frame)
            return lookup(emitter, held, writer.value(key, frame))
        case GetOr():
            return _get_or(writer, expr, frame)
        case Index(operand, index):
            held = writer.value(operand, frame)
            place = normalise_index(emitter, held, writer.value(index, frame).only)
            return element_at(emitter, held, place)
        case MinMax():
            return min_or_max(writer, expr, frame)
        case UniqueElement():
            return sole_element(writer, expr, frame)
        # Collections
        case SetLiteral(items):
            return build_set(
                writer, expr, frame, lambda add: for_each_literal_item(writer, items, frame, add)
            )
        case ListLiteral(items):
            return build_list(
                writer, expr, frame, lambda add: for_each_literal_item(writer, items, frame, add)
            )
        case SetComprehension(element, generators):
            return build_set(
                writer, expr, frame, lambda add: each_value(writer, generators, element, frame, add)
            )
        case ListComprehension(element, generators, ListType()):
            return build_list(
                writer, expr, frame, lambda add: each_value(writer, generators, element, frame, add)
            )
        case MapLiteral() | MapComprehension():
            return build_map(writer, expr, frame)
        case Subsets():
            return build_list(writer, expr, frame, lambda add: for_each(writer, expr, frame, add))
        case Convert():
            return convert_collection(writer, expr, frame)
        case Sorted():
            return sorted_list(writer, expr, frame)
        case Concat():
            return concat_lists(writer, expr, frame)
        case SetBinary():
            return set_operation(writer, expr, frame)
        case BagBinary():
            return bag_operation(writer, expr, frame)
        case Merge(left, right):
            first, second = writer.value(left, frame), writer.value(right, frame)
            return merge_maps(emitter, first, second, storage_type(expr, frame))
        case Slice():
            return slice_of(writer, expr, frame)
        case Store():
            return emit_update(writer, expr, frame)
        case Removed(operand, key):
            held = writer.value(operand, frame)
            return emit_remove(emitter, held, writer.value(key, frame))
        case Domain() | Keys() | MapValues() | Items() | Range() | Reversed() | ListComprehension():
            raise Unsupported(expr)  # no value, but what `rounds.each_of` goes through
        case MakeTuple(items):  # a round takes it apart
            return TypedValue(expr.type, tuple(writer.value(each, frame) for each in items))
        case Fold() | TupleItem():
            raise Unsupported(expr)  # made by passes that are not for this engine
        case Happened() | Possible():
            if writer.ask is None:
                raise Unsupported(expr)
            return TypedValue(BOOL, (writer.ask(writer, expr, frame),))
        case _:
            assert_never(expr)


def _constant(emitter: FunctionEmitter, expr: Literal | Constant) -> TypedValue:
    narrow = type_of_value(expr.value, expr.type)
    bits = emitter.number(packing.pack(expr.value, narrow), max(1, checked_width(narrow)))
    return unpack(emitter, bits, narrow)


def _record(writer: LoweringContext, expr: MakeRecord, frame: Scope) -> TypedValue:
    parts = tuple(writer.value(each, frame) for each in expr.values)
    named = zip(expr.type.fields, parts, strict=True)
    concrete = tuple((name, part.type) for (name, _), part in named)
    return TypedValue(replace(expr.type, fields=concrete), parts)


def _short_circuit(
    writer: LoweringContext, operands: tuple[Expr, ...], frame: Scope, *, stop: bool
) -> TypedValue:
    emitter = writer.emitter
    builder = emitter.builder
    result = emitter.variable(I1)
    done = emitter.block("decided")
    for operand in operands:
        held = writer.truth(operand, frame)
        builder.store(held, result)
        go_on = emitter.block("next")
        yes, no = (done, go_on) if stop else (go_on, done)
        builder.cbranch(held, yes, no)
        builder.go_to(go_on)
    emitter.go_on_in(done)
    return TypedValue(BOOL, (builder.load(result),))


def _conditional(writer: LoweringContext, expr: Conditional, frame: Scope) -> TypedValue:
    emitter = writer.emitter
    type_ = storage_type(expr, frame)
    result = alloca_value(emitter, type_)

    def branch(part: Expr) -> None:
        store(emitter, convert(emitter, writer.value(part, frame), type_), result)

    emitter.branches(
        writer.truth(expr.test, frame), lambda: branch(expr.then), lambda: branch(expr.otherwise)
    )
    return load(emitter, result)


def _get_or(writer: LoweringContext, expr: GetOr, frame: Scope) -> TypedValue:
    emitter = writer.emitter
    table, key = writer.value(expr.operand, frame), writer.value(expr.key, frame)
    type_ = storage_type(expr, frame)
    default = convert(emitter, writer.value(expr.default, frame), type_)
    result = alloca_value(emitter, type_)
    there, number = find_key(emitter, table, key)
    emitter.branches(
        there,
        lambda: store(emitter, convert(emitter, item_at(emitter, table, number), type_), result),
        lambda: store(emitter, default, result),
    )
    return load(emitter, result)
