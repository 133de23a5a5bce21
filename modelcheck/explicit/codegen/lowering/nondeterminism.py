"""Lower nondeterministic choice (`oneof`) to reads of the choice vector."""

from __future__ import annotations

from typing import Final

from modelcheck.explicit.abi.bailouts import Bailout
from modelcheck.explicit.abi.choice_vector import (
    CHOICE_COUNT,
    MAX_CHOICES,
    OPTION_COUNTS_OFFSET,
    PREFIX_LENGTH,
    SELECTED_OFFSET,
)
from modelcheck.explicit.abi.fallback_exceptions import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.comprehensions import collect
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.loops import build_subset_unranker, for_each
from modelcheck.explicit.codegen.lowering.temporary_widths import inferred_type
from modelcheck.explicit.codegen.values.cells import load_entry
from modelcheck.explicit.codegen.values.containers import for_each_set_bit
from modelcheck.explicit.codegen.values.encoding import unrank
from modelcheck.explicit.codegen.values.entries import entry_count
from modelcheck.explicit.codegen.values.ssa_values import (
    TypedValue,
)
from modelcheck.ir.expr import Constant, Expr, ListLiteral, Literal, SetLiteral, Subsets
from modelcheck.ir.sparse import is_boxed
from modelcheck.ir.type_relations.accessors import element_type
from modelcheck.ir.types import IntType, SetType

_MAX_TABLE_SPAN: Final = (1 << 32) - 1
"""The largest difference between constants that a lookup table can hold."""


def emit_oneof(context: LoweringContext, options: Expr, scope: Scope) -> TypedValue:
    """Emit the option that the choice vector selects. Options are distinct, in canonical order."""
    emitter = context.emitter
    if isinstance(options, Subsets):
        return _choose_subset(context, options, scope)
    numbers = _integer_literals(options)
    if numbers and numbers[-1] - numbers[0] <= _MAX_TABLE_SPAN:
        return _choose_constant(context, numbers)
    if isinstance(options.type, SetType):
        distinct = context.emit_value(options, scope)
    else:
        element = element_type(inferred_type(options, scope))
        distinct = collect(
            emitter, SetType(element), lambda add: for_each(context, options, scope, add)
        )
    chosen = _emit_next_choice(context, entry_count(emitter, distinct))
    if is_boxed(distinct.type):
        return load_entry(emitter, distinct, chosen)
    position = _select_set_bit(emitter, distinct.only, chosen)
    return unrank(emitter, position, element_type(distinct.type))


def _integer_literals(options: Expr) -> tuple[int, ...]:
    """Return the sorted distinct options if all are integer literals, else `()`."""
    if not isinstance(options, SetLiteral | ListLiteral):
        return ()
    values = [each.value for each in options.elements if isinstance(each, Literal | Constant)]
    numbers = {each for each in values if type(each) is int}
    are_all = len(values) == len(options.elements) and all(type(each) is int for each in values)
    return tuple(sorted(numbers)) if are_all else ()


def _choose_constant(context: LoweringContext, constants: tuple[int, ...]) -> TypedValue:
    """Choose among integer constants, which may be far apart, with a lookup table."""
    emitter, minimum = context.emitter, constants[0]
    chosen = _emit_next_choice(context, emitter.constant(len(constants)))
    name = f"one of {', '.join(map(str, constants))}"
    offset = emitter.table_lookup(name, [each - minimum for each in constants], chosen)
    return unrank(emitter, offset, IntType(minimum, constants[-1]))


def _choose_subset(context: LoweringContext, expr: Subsets, scope: Scope) -> TypedValue:
    subsets = build_subset_unranker(context, expr, scope, is_canonical=True)
    return subsets.subset_at(_emit_next_choice(context, subsets.subset_count()))


def _select_set_bit(emitter: FunctionEmitter, mask: Value, position: Value) -> Value:
    """Return the index of the set bit that has `position` set bits below it."""
    builder = emitter.builder
    result, remaining = emitter.alloca(I64), emitter.alloca(I64)
    builder.store(emitter.constant(0), result)
    builder.store(position, remaining)
    done = emitter.new_block("found")

    def visit_bit(bit: Value) -> None:
        current = builder.load(remaining)
        with emitter.if_then(builder.icmp_unsigned("==", current, emitter.constant(0))):
            builder.store(bit, result)
            emitter.jump(done)
        builder.store(builder.sub(current, emitter.constant(1)), remaining)

    for_each_set_bit(emitter, mask, visit_bit)
    emitter.continue_in(done)
    return builder.load(result)


def _emit_next_choice(context: LoweringContext, count: Value) -> Value:
    """Emit the next choice among `count` options, and return the selected index.

    See `abi.choice_vector` for the layout.
    """
    emitter = context.emitter
    builder = emitter.builder
    if context.choices is None:
        raise Unsupported(count)
    has_options = builder.icmp_unsigned(">", count, emitter.constant(0))
    emitter.disable_unless(has_options)
    depth_address = _choice_slot_address(context, emitter.constant(CHOICE_COUNT))
    depth = builder.load(depth_address)
    has_capacity = builder.icmp_unsigned("<", depth, emitter.constant(MAX_CHOICES))
    emitter.bail_out_unless(has_capacity, Bailout.CHOICES)
    is_in_prefix = builder.icmp_unsigned(
        "<", depth, builder.load(_choice_slot_address(context, emitter.constant(PREFIX_LENGTH)))
    )
    slot = _choice_slot_address(context, builder.add(depth, emitter.constant(SELECTED_OFFSET)))
    selected = builder.select(is_in_prefix, builder.load(slot), emitter.constant(0))
    builder.store(selected, slot)
    builder.store(
        count,
        _choice_slot_address(context, builder.add(depth, emitter.constant(OPTION_COUNTS_OFFSET))),
    )
    builder.store(builder.add(depth, emitter.constant(1)), depth_address)
    return selected


def _choice_slot_address(context: LoweringContext, offset: Value) -> Value:
    return context.emitter.builder.gep(context.choices, [offset])
