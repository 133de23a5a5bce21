"""Emit loops over parameter bindings and, like an odometer, over choice vectors."""

from __future__ import annotations

from collections.abc import Callable

from modelcheck.explicit.abi.choice_vector import (
    CHOICE_COUNT,
    COUNTS,
    LENGTH,
    PREFIX_LENGTH,
    SELECTED_OFFSET,
)
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.llvm.emitter import I64, Block, FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.loops import each_element, for_each
from modelcheck.explicit.codegen.lowering.type_bounds import has_large_domain, known_type
from modelcheck.explicit.codegen.values.conversions import convert, try_convert
from modelcheck.explicit.codegen.values.encoding import rank, unrank
from modelcheck.explicit.codegen.values.representation import TypedValue, checked_cardinality
from modelcheck.explicit.codegen.values.sorted_array import SortedArray
from modelcheck.ir.expr import Call, Convert, Expr, OneOf
from modelcheck.ir.stmt import Parameter, Stmt
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations.accessors import element_type as elements
from modelcheck.ir.types import IterableType, ListType, SetType


def for_each_binding(
    writer: LoweringContext,
    frame: Scope,
    parameters: tuple[Parameter, ...],
    body: Callable[[list[Value]], None],
    given: tuple[Value, ...] = (),
) -> None:
    """Write the loops over the values of parameters, `body` given their numbers."""
    if not parameters:
        body(list(given))
        return
    emitter = writer.emitter
    first, *rest = parameters

    def bind(value: TypedValue, number: Value) -> None:
        inner = frame.binding({first.name: value})
        for_each_binding(writer, inner, tuple(rest), body, (*given, number))

    if first.domain is None:
        size = emitter.number(checked_cardinality(first.type))
        emitter.count_up(size, lambda n: bind(unrank(emitter, n, first.type), n))
        return

    def member(value: TypedValue) -> None:
        fits, converted = try_convert(emitter, value, first.type)
        with emitter.where(fits):
            bind(converted, rank(emitter, converted))

    match first.domain.type:
        case ListType(element, int(most)) if has_large_domain(element):
            _each_of_few(writer, first.domain, most, frame, member)
        case _:
            each_element(emitter, writer.value(_as_set(first.domain), frame), member)


def _each_of_few(
    writer: LoweringContext,
    domain: Expr,
    most: int,
    frame: Scope,
    member: Callable[[TypedValue], None],
) -> None:
    """Write a loop over the different elements of a list, in canonical order."""
    emitter = writer.emitter
    element = elements(known_type(domain, frame))
    few = SortedArray(emitter, most)
    for_each(
        writer,
        domain,
        frame,
        lambda item: few.add(rank(emitter, convert(emitter, item, element))),
    )
    few.each(lambda number: member(unrank(emitter, number, element)))


def alloca_choice_vector(emitter: FunctionEmitter) -> Value:
    """Give the address of a new place for the choices of a step."""
    return alloca_words(emitter, LENGTH)


def alloca_words(emitter: FunctionEmitter, words: int) -> Value:
    """Give the address of the first of some new words."""
    zero = llvm.Constant(llvm.integer(32), 0)
    return emitter.builder.gep(emitter.variable(llvm.array(I64, words)), [zero, zero])


def may_choose(body: tuple[Stmt, ...]) -> bool:
    """Tell whether running a body may make a choice."""
    for statement in body:
        for node in walk(statement):
            if isinstance(node, OneOf):
                return True
            if isinstance(node, Call) and may_choose(node.function.body):
                return True
    return False


def for_each_choice_vector(
    emitter: FunctionEmitter, choices: Value, run: Callable[[], None]
) -> None:
    """Write a loop over the choices of a step: like a counter with a digit per choice."""
    builder = emitter.builder
    builder.store(emitter.number(0), _at(emitter, choices, PREFIX_LENGTH))
    again, after = emitter.block("again"), emitter.block("chosen")
    emitter.go_on_in(again)
    builder.store(emitter.number(0), _at(emitter, choices, CHOICE_COUNT))
    run()
    advance_choices(emitter, choices, again, after)
    builder.go_to(after)


def advance_choices(emitter: FunctionEmitter, choices: Value, again: Block, after: Block) -> None:
    """Force the choices that follow those of the last run; go to `after` where there are none."""
    builder = emitter.builder
    one, length = emitter.number(1), _at(emitter, choices, PREFIX_LENGTH)
    builder.store(builder.load(_at(emitter, choices, CHOICE_COUNT)), length)
    head, last = emitter.block("digit"), emitter.block("last")
    emitter.go_on_in(head)
    digits = builder.load(length)
    some = builder.icmp_unsigned(">", digits, emitter.number(0))
    builder.cbranch(some, last, after)
    builder.go_to(last)
    slot = builder.gep(choices, [builder.add(digits, emitter.number(SELECTED_OFFSET - 1))])
    number = builder.add(builder.load(slot), one)
    builder.store(number, slot)
    of = builder.load(builder.gep(choices, [builder.add(digits, emitter.number(COUNTS - 1))]))
    carry = emitter.block("carry")
    builder.cbranch(builder.icmp_unsigned("<", number, of), again, carry)
    builder.go_to(carry)
    builder.store(builder.sub(digits, one), length)
    builder.branch(head)


def _at(emitter: FunctionEmitter, choices: Value, place: int) -> Value:
    return emitter.builder.gep(choices, [emitter.number(place)])


def _as_set(domain: Expr) -> Expr:
    """Give the members of a parameter's container once each, also where that is a list."""
    match domain.type:
        case ListType(element=element) | IterableType(element=element):
            return Convert(domain, SetType(element, frozen=True), span=domain.span)
        case _:
            return domain
