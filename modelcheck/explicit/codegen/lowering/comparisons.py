"""Lower structural equality, set inclusion and lexicographic ordering."""

from __future__ import annotations

from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import I1, FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.lookups import find_key
from modelcheck.explicit.codegen.values.array_runtime import EQUAL
from modelcheck.explicit.codegen.values.canonical_order import compare_entries
from modelcheck.explicit.codegen.values.containers import element_at
from modelcheck.explicit.codegen.values.conversions import convert
from modelcheck.explicit.codegen.values.encoding import pack
from modelcheck.explicit.codegen.values.entries import entry_count, for_each_entry
from modelcheck.explicit.codegen.values.ssa_values import TypedValue
from modelcheck.ir.expr import Relation
from modelcheck.ir.sparse import is_boxed
from modelcheck.ir.type_relations.joins import interval_join
from modelcheck.ir.types import (
    BoolType,
    EnumType,
    IntType,
    ListType,
    NeverType,
    NoneType,
    RecordType,
    SetType,
    SortType,
    StrType,
    UnionType,
)


def emit_comparison(
    emitter: FunctionEmitter, relation: Relation, left: TypedValue, right: TypedValue
) -> Value:
    match relation:
        case Relation.EQ:
            return emit_equal(emitter, left, right)
        case Relation.NE:
            return emitter.builder.not_(emit_equal(emitter, left, right))
        case _ if isinstance(left.type, SetType):
            return _emit_set_inclusion(emitter, relation, left, right)
        case Relation.GT | Relation.GE:
            mirrored = Relation.LT if relation is Relation.GT else Relation.LE
            return emit_comparison(emitter, mirrored, right, left)
        case _:
            less, same = _less_and_equal(emitter, left, right)
            if relation is Relation.LT:
                return less
            return emitter.builder.or_(less, same)


def emit_equal(emitter: FunctionEmitter, left: TypedValue, right: TypedValue) -> Value:
    """Emit structural equality of two values, whose types may have different bounds."""
    builder = emitter.builder
    match left.type, right.type:
        case (EnumType(name=one), EnumType(name=other)) | (
            SortType(name=one),
            SortType(name=other),
        ) if one != other:
            return emitter.false()
        case StrType(), StrType():
            return _less_and_equal(emitter, left, right)[1]
        case (IntType(), IntType()) | (EnumType(), EnumType()) | (SortType(), SortType()):
            return builder.icmp_unsigned("==", left.only, right.only)
        case BoolType(), BoolType():
            return builder.icmp_unsigned("==", left.only, right.only)
        case NoneType(), NoneType():
            return emitter.true()
        case RecordType(), RecordType():
            if left.type.name != right.type.name:
                return emitter.false()
            same = emitter.true()
            for a, b in zip(left.parts, right.parts, strict=True):
                same = builder.and_(same, emit_equal(emitter, a, b))
            return same
        case UnionType(), _:
            return _equal_union(emitter, left, right)
        case _, UnionType():
            return _equal_union(emitter, right, left)
        case _ if type(left.type) is type(right.type):
            joined = interval_join(left.type, right.type)
            a, b = convert(emitter, left, joined), convert(emitter, right, joined)
            if is_boxed(joined):
                return _equal_arrays(emitter, a, b)
            return builder.icmp_unsigned("==", pack(emitter, a), pack(emitter, b))
        case _:
            return emitter.false()


def _equal_arrays(emitter: FunctionEmitter, left: TypedValue, right: TypedValue) -> Value:
    builder = emitter.builder
    same_length = builder.icmp_unsigned("==", left.parts[0], right.parts[0])
    length = builder.select(same_length, left.parts[0], emitter.constant(0))
    order = compare_entries(emitter, left, right, length)
    return builder.and_(same_length, builder.icmp_unsigned("==", order, emitter.constant(EQUAL)))


def _equal_union(emitter: FunctionEmitter, union: TypedValue, other: TypedValue) -> Value:
    builder = emitter.builder
    tag, *members = union.parts
    result = emitter.alloca(I1)
    builder.store(emitter.false(), result)
    for index, member in enumerate(members):
        is_active = builder.icmp_unsigned("==", tag, emitter.constant(index))
        with emitter.if_then(is_active):
            builder.store(emit_equal(emitter, member, other), result)
    return builder.load(result)


def _emit_set_inclusion(
    emitter: FunctionEmitter, relation: Relation, left: TypedValue, right: TypedValue
) -> Value:
    builder = emitter.builder
    joined = interval_join(left.type, right.type)
    if relation in {Relation.GT, Relation.GE}:
        left, right = right, left
    if is_boxed(joined):
        sizes = entry_count(emitter, left), entry_count(emitter, right)
        result = emitter.alloca(I1)
        by_size = "<=" if relation in {Relation.LE, Relation.GE} else "<"
        builder.store(builder.icmp_unsigned(by_size, *sizes), result)

        def visit(member: TypedValue) -> None:
            is_present, _ = find_key(emitter, right, member)
            builder.store(builder.and_(builder.load(result), is_present), result)

        for_each_entry(emitter, left, visit)
        return builder.load(result)
    a, b = convert(emitter, left, joined).only, convert(emitter, right, joined).only
    inside = builder.icmp_unsigned("==", builder.and_(a, b), a)
    if relation in {Relation.LE, Relation.GE}:
        return inside
    return builder.and_(inside, builder.icmp_unsigned("!=", a, b))


def _less_and_equal(
    emitter: FunctionEmitter, left: TypedValue, right: TypedValue
) -> tuple[Value, Value]:
    """Emit the pair `left < right`, `left == right`."""
    builder = emitter.builder
    match left.type, right.type:
        case BoolType(), BoolType():
            less = builder.icmp_unsigned("<", left.only, right.only)
            return less, builder.icmp_unsigned("==", left.only, right.only)
        case StrType(), StrType() if left.type != right.type:
            joined = interval_join(left.type, right.type)
            a, b = convert(emitter, left, joined), convert(emitter, right, joined)
            return _less_and_equal(emitter, a, b)
        case (IntType(), IntType()) | (SortType(), SortType()) | (EnumType(), EnumType()):
            less = builder.icmp_signed("<", left.only, right.only)
            return less, builder.icmp_signed("==", left.only, right.only)
        case RecordType(), RecordType():
            less, same = emitter.false(), emitter.true()
            for a, b in zip(left.parts, right.parts, strict=True):
                less_here, same_here = _less_and_equal(emitter, a, b)
                less = builder.or_(less, builder.and_(same, less_here))
                same = builder.and_(same, same_here)
            return less, same
        case ListType(), ListType():
            return _compare_lexicographic(emitter, left, right)
        case (NeverType(), _) | (_, NeverType()):
            return emitter.false(), emitter.true()  # elements of an empty list: unreachable
        case _:
            raise Unsupported((left.type, right.type))


def _compare_lexicographic(
    emitter: FunctionEmitter, left: TypedValue, right: TypedValue
) -> tuple[Value, Value]:
    builder = emitter.builder
    less, decided = emitter.alloca(I1), emitter.alloca(I1)
    builder.store(emitter.false(), decided)
    shorter = builder.icmp_unsigned("<", left.parts[0], right.parts[0])
    builder.store(shorter, less)
    common = builder.select(shorter, left.parts[0], right.parts[0])

    end = emitter.new_block("decided")

    def compare_at(index: Value) -> None:
        less_here, same_here = _less_and_equal(
            emitter, element_at(emitter, left, index), element_at(emitter, right, index)
        )
        with emitter.if_then(builder.not_(same_here)):
            builder.store(less_here, less)
            builder.store(emitter.true(), decided)
            emitter.jump(end)

    emitter.for_range(common, compare_at)
    emitter.continue_in(end)
    same_length = builder.icmp_unsigned("==", left.parts[0], right.parts[0])
    undecided = builder.not_(builder.load(decided))
    return builder.load(less), builder.and_(undecided, same_length)
