"""Lower nondeterministic choice (`oneof`) to reads of the choice vector."""

from __future__ import annotations

from typing import Final

from modelcheck.explicit.abi.choice_vector import (
    CHOICE_COUNT,
    COUNTS,
    MAX_CHOICES,
    PREFIX_LENGTH,
    SELECTED_OFFSET,
)
from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.loops import for_each, subsets_of
from modelcheck.explicit.codegen.lowering.type_bounds import known_type
from modelcheck.explicit.codegen.values.bit_fields import popcount
from modelcheck.explicit.codegen.values.containers import for_each_set_bit, set_insert
from modelcheck.explicit.codegen.values.conversions import convert
from modelcheck.explicit.codegen.values.encoding import rank, unrank
from modelcheck.explicit.codegen.values.representation import (
    MAX_COLLECTION_BITS,
    TypedValue,
    load,
    store,
    zeroed_variable,
)
from modelcheck.explicit.codegen.values.sorted_array import SortedArray
from modelcheck.ir.bit_width import cardinality
from modelcheck.ir.expr import Constant, Expr, ListLiteral, Literal, SetLiteral, Subsets
from modelcheck.ir.type_relations.accessors import element_type as elements
from modelcheck.ir.types import IntType, SetType, Type

_MAX_TABLE_SPAN: Final = (1 << 32) - 1
"""How far two constants may lie apart that are written down in a table."""


_MAX_OPTIONS: Final = 1 << 10
"""Among how many values one is chosen where no set holds all of their type: more are left to the
class."""


def emit_oneof(writer: LoweringContext, options: Expr, frame: Scope) -> TypedValue:
    """Give the option that this run takes, of all that differ; in their canonical order."""
    emitter = writer.emitter
    if isinstance(options, Subsets):
        return _one_subset(writer, options, frame)
    numbers = _numbers(options)
    if numbers and numbers[-1] - numbers[0] <= _MAX_TABLE_SPAN:
        return _choose_constant(writer, numbers)
    element = elements(known_type(options, frame))
    if cardinality(element) > MAX_COLLECTION_BITS:
        return _choose_from_sorted_array(writer, options, element, frame)
    type_ = SetType(element, frozen=True)
    distinct = zeroed_variable(emitter, type_)

    def add(item: TypedValue) -> None:
        member = convert(emitter, item, element)
        store(emitter, set_insert(emitter, load(emitter, distinct), member), distinct)

    for_each(writer, options, frame, add)
    mask = load(emitter, distinct).only
    chosen = _choose(writer, popcount(emitter, mask))
    return unrank(emitter, _select_set_bit(emitter, mask, chosen), element)


def _choose_from_sorted_array(
    writer: LoweringContext, options: Expr, element: Type, frame: Scope
) -> TypedValue:
    """Choose one of some values, of however many there could be."""
    emitter, few = writer.emitter, SortedArray(writer.emitter, _MAX_OPTIONS)
    for_each(
        writer,
        options,
        frame,
        lambda item: few.add(rank(emitter, convert(emitter, item, element))),
    )
    return unrank(emitter, few.at(_choose(writer, few.count())), element)


def _numbers(options: Expr) -> tuple[int, ...]:
    """Give the numbers that are written out, each once, in their order; none if others may be."""
    if not isinstance(options, SetLiteral | ListLiteral):
        return ()
    values = [each.value for each in options.elements if isinstance(each, Literal | Constant)]
    numbers = {each for each in values if type(each) is int}
    are_all = len(values) == len(options.elements) and all(type(each) is int for each in values)
    return tuple(sorted(numbers)) if are_all else ()


def _choose_constant(writer: LoweringContext, numbers: tuple[int, ...]) -> TypedValue:
    """Choose one of some constants, which may lie far apart."""
    emitter, least = writer.emitter, numbers[0]
    chosen = _choose(writer, emitter.number(len(numbers)))
    name = f"one of {', '.join(map(str, numbers))}"
    above = emitter.looked_up(name, [each - least for each in numbers], chosen)
    return unrank(emitter, above, IntType(least, numbers[-1]))


def _one_subset(writer: LoweringContext, expr: Subsets, frame: Scope) -> TypedValue:
    """Choose a subset."""
    subsets = subsets_of(writer, expr, frame, is_canonical=True)
    return subsets.at(_choose(writer, subsets.total()))


def _select_set_bit(emitter: FunctionEmitter, mask: Value, place: Value) -> Value:
    """Give the number of the bit that has `place` bits set below it."""
    builder = emitter.builder
    found, left = emitter.variable(I64), emitter.variable(I64)
    builder.store(emitter.number(0), found)
    builder.store(place, left)
    done = emitter.block("found")

    def look(number: Value) -> None:
        now = builder.load(left)
        with emitter.where(builder.icmp_unsigned("==", now, emitter.number(0))):
            builder.store(number, found)
            emitter.leave(done)
        builder.store(builder.sub(now, emitter.number(1)), left)

    for_each_set_bit(emitter, mask, look)
    emitter.go_on_in(done)
    return builder.load(found)


def _choose(writer: LoweringContext, count: Value) -> Value:
    """Give the number of the option that this run takes, of `count` options.

    `choices.py` says where the run's choices stand.
    """
    emitter = writer.emitter
    builder = emitter.builder
    if writer.choices is None:
        raise Unsupported(count)
    some = builder.icmp_unsigned(">", count, emitter.number(0))
    emitter.disable_unless(some)
    made_at = _choice(writer, emitter.number(CHOICE_COUNT))
    made = builder.load(made_at)
    room = builder.icmp_unsigned("<", made, emitter.number(MAX_CHOICES))
    emitter.slow_unless(room)
    given = builder.icmp_unsigned(
        "<", made, builder.load(_choice(writer, emitter.number(PREFIX_LENGTH)))
    )
    slot = _choice(writer, builder.add(made, emitter.number(SELECTED_OFFSET)))
    number = builder.select(given, builder.load(slot), emitter.number(0))
    builder.store(number, slot)
    builder.store(count, _choice(writer, builder.add(made, emitter.number(COUNTS))))
    builder.store(builder.add(made, emitter.number(1)), made_at)
    return number


def _choice(writer: LoweringContext, at: Value) -> Value:
    return writer.emitter.builder.gep(writer.choices, [at])
