"""Generate LLVM IR that evaluates claims on a state or step and returns a bit mask."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from modelcheck.explicit.abi.claim_bits import SHARED_BIT, CheckedItem
from modelcheck.explicit.abi.coverage_bitmap import abstract_actions
from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.abi.search_context import RAISED, UNMATCHED
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.actions import ActionEmitter, for_each_action_instance, is_taken
from modelcheck.explicit.codegen.claim_table import TableLocation, emit_decode_argument
from modelcheck.explicit.codegen.compilation_unit import finalise_function
from modelcheck.explicit.codegen.coverage import flush_probes
from modelcheck.explicit.codegen.enumeration import (
    alloca_choice_vector,
    alloca_words,
    for_each_binding,
)
from modelcheck.explicit.codegen.llvm.emitter import I1, I64, FunctionEmitter, Value
from modelcheck.explicit.codegen.lowering.context import LoweringContext, Scope
from modelcheck.explicit.codegen.lowering.statements import allocate_locals, emit_body
from modelcheck.explicit.codegen.refinement import NO, emit_refinement
from modelcheck.explicit.codegen.state_access import is_excluded, load_state, states_equal
from modelcheck.explicit.codegen.values.conversions import try_convert
from modelcheck.explicit.codegen.values.encoding import rank, unrank
from modelcheck.explicit.codegen.values.representation import TypedValue, alloca_value, load
from modelcheck.ir.expr import Happened, Possible
from modelcheck.ir.module import Claim, Refinement
from modelcheck.passes.coverage_instrumentation import InstrumentedClaims

BAILOUT_BIT: Final = 63
"""The bit that leaves a state to the reference engine."""

_WORDS: Final = I64.as_pointer()


@dataclass(frozen=True, eq=False)
class ClaimEmitter:
    """Writes functions that judge states and steps, with the actions that claims ask about."""

    actions: ActionEmitter
    marks: InstrumentedClaims

    def write_judge(
        self,
        name: str,
        claims: Sequence[CheckedItem],
        more: Sequence[CheckedItem] = (),
        *,
        over_steps: bool,
        first: int = 0,
    ) -> None:
        """Write the function `name`, which gives a bit for each claim, from the `first` on.

        Those that are `more` share one.
        """
        unit = self.actions.unit
        signature = llvm.FunctionType(I64, (_WORDS, _WORDS) if over_steps else (_WORDS,))
        function = llvm.Function(unit.module, signature, name)
        writer, start = unit.begin(function, -1 << BAILOUT_BIT, -1 << BAILOUT_BIT)
        emitter = writer.emitter
        builder = emitter.builder
        mask = emitter.variable(I64)
        builder.store(emitter.number(0), mask)
        states = function.arguments
        before = load_state(emitter, unit.layout, states[0]) if over_steps else None
        frame = Scope(load_state(emitter, unit.layout, states[-1]), before)
        writer = replace(writer, ask=partial(_emit_action_predicate, self.actions, states))
        for number, claim in (*enumerate(claims, first), *((SHARED_BIT, each) for each in more)):
            if isinstance(claim, Refinement):
                self._write_mapped(emitter, claim, number, mask, states)
                continue
            if claim.over_steps and not over_steps:
                left_out = is_excluded(emitter, unit.layout, states[0])
                bit = builder.shl(builder.zext(left_out, I64), emitter.number(number))
                builder.store(builder.or_(builder.load(mask), bit), mask)
                continue
            has_marks = bool(self.marks.of(claim.name))
            written = self.marks.claim(claim) if has_marks else claim
            _write_bit(writer, written, number, mask, frame)
            flush_probes(emitter, unit.module)
        builder.ret(builder.load(mask))
        finalise_function(emitter, start)

    def _write_mapped(
        self,
        emitter: FunctionEmitter,
        refinement: Refinement,
        number: int,
        mask: Value,
        step: list[Value],
    ) -> None:
        """Write what sets the bit of a refinement in the mask, where a step breaks it."""
        unit, builder = self.actions.unit, emitter.builder
        marks = {
            action: number
            for number, (name, action) in enumerate(
                abstract_actions(unit.spec), len(self.marks.clauses)
            )
            if name == refinement.name
        }

        def note(answer: int) -> None:
            bits = 1 << number if answer == NO else 1 << RAISED | 1 << UNMATCHED
            builder.store(builder.or_(builder.load(mask), emitter.number(bits)), mask)

        emit_refinement(unit, refinement, marks).write(emitter, step, note)

    def write_listed(
        self, name: str, claims: Sequence[Claim], listed: TableLocation, *, over_steps: bool
    ) -> None:
        """Write the function `name`, which gives a bit for each claim of a list that it is given.

        Its parameters are the numbers that have the list, and one or two states.
        """
        unit = self.actions.unit
        signature = llvm.FunctionType(I64, (_WORDS,) * (3 if over_steps else 2))
        function = llvm.Function(unit.module, signature, name)
        writer, start = unit.begin(function, -1 << BAILOUT_BIT, -1 << BAILOUT_BIT)
        emitter, (numbers, *states) = writer.emitter, function.arguments
        builder, mask = emitter.builder, emitter.variable(I64)
        builder.store(emitter.number(0), mask)
        fields = [load_state(emitter, unit.layout, each) for each in states]
        frame = Scope(fields[-1], fields[0] if over_steps else None)
        writer = replace(writer, ask=partial(_emit_action_predicate, self.actions, states))

        def at(address: Value, place: Value) -> Value:
            return builder.load(builder.gep(address, [place]))

        entries = builder.inttoptr(at(numbers, emitter.number(listed.place)), _WORDS)

        def look(number: Value) -> None:
            begin = builder.mul(number, emitter.number(listed.size))
            kind = at(entries, begin)
            for place, claim in enumerate(claims):
                with emitter.where(builder.icmp_unsigned("==", kind, emitter.number(place))):
                    words = map(emitter.number, range(1, listed.size))
                    given = (at(entries, builder.add(begin, each)) for each in words)
                    types = (each.type for each in claim.function.parameters)
                    arguments = [emit_decode_argument(emitter, given, each) for each in types]
                    held = _emit_claim(writer, claim, arguments, frame)
                    with emitter.where(held):
                        bit = builder.shl(emitter.number(1), number)
                        builder.store(builder.or_(builder.load(mask), bit), mask)

        emitter.count_up(at(numbers, emitter.number(listed.count)), look)
        builder.ret(builder.load(mask))
        finalise_function(emitter, start)


def _write_bit(
    writer: LoweringContext, claim: Claim, number: int, mask: Value, frame: Scope
) -> None:
    """Write what sets the bit of a claim in the mask, for whichever binding that is so."""
    emitter = writer.emitter
    builder = emitter.builder
    done = emitter.block("judged")

    def look(given: list[Value]) -> None:
        pairs = zip(given, claim.function.parameters, strict=True)
        arguments = [unrank(emitter, number, each.type) for number, each in pairs]
        held = _emit_claim(writer, claim, arguments, frame)
        speaks = held if claim.kind.is_reachability_goal else builder.not_(held)
        with emitter.where(speaks):
            bit = emitter.number(1 << number)
            builder.store(builder.or_(builder.load(mask), bit), mask)
            if not writer.is_thorough:
                emitter.leave(done)

    for_each_binding(writer, frame, claim.function.parameters, look)
    emitter.go_on_in(done)


def _emit_claim(
    writer: LoweringContext, claim: Claim, given: list[TypedValue], frame: Scope
) -> Value:
    """Write a claim for these arguments, and give whether it is true."""
    emitter, function = writer.emitter, claim.function
    names = (each.name for each in function.parameters)
    arguments = dict(zip(names, given, strict=True))
    done = emitter.block("claimed")
    returned = alloca_value(emitter, function.result) if function.result is not None else None
    inner = Scope(
        frame.fields,
        frame.before,
        locals=allocate_locals(emitter, function, arguments),
        returned=returned,
        leave=done,
    )
    emit_body(writer, function.body, inner)
    emitter.go_on_in(done)
    if returned is None:
        raise Unsupported(claim)
    return load(emitter, returned).only


def _emit_action_predicate(
    actions: ActionEmitter,
    states: list[Value],
    writer: LoweringContext,
    asked: Happened | Possible,
    frame: Scope,
) -> Value:
    """Write whether an action leads from the state before to this one, or from here on.

    `states` are the addresses of these; a claim that is not about steps has one.
    """
    emitter, unit = writer.emitter, actions.unit
    builder = emitter.builder
    if asked.action is None:
        return emitter.true()
    action = unit.spec.action(asked.action)
    goes_on = isinstance(asked, Possible)
    # A helper that is called on `old(self)` asks what is possible before the step.
    here = states[0] if frame.fields is frame.before else states[-1]
    begin, end = (here, here) if goes_on else (states[0], states[-1])
    fields = frame.fields if goes_on else frame.before
    if fields is None:
        raise Unsupported(asked)
    function = actions.function(action)
    out = alloca_words(emitter, unit.layout.words)
    choices = alloca_choice_vector(emitter)
    found, done = emitter.variable(I1), emitter.block("asked")
    builder.store(emitter.false(), found)

    def take(arguments: list[Value]) -> None:
        with emitter.where(is_taken(emitter, function, [begin, out, choices, *arguments])):
            same = states_equal(emitter, unit.layout, out, end)
            with emitter.where(builder.not_(same) if goes_on else same):
                builder.store(emitter.true(), found)
                if not unit.is_thorough:
                    emitter.leave(done)

    def bind(inner: Scope, numbers: tuple[Value, ...]) -> None:
        """Write what is done for the values that are given, and all others of the rest."""
        at = len(numbers)
        if at == len(asked.arguments):
            for_each_action_instance(writer, inner, action, choices, take, numbers)
            return
        parameter, given = action.function.parameters[at], writer.value(asked.arguments[at], frame)
        fits, value = try_convert(emitter, given, parameter.type)
        with emitter.where(fits):
            named = inner.binding({parameter.name: value})
            bind(named, (*numbers, rank(emitter, value)))

    bind(Scope(fields), ())
    emitter.go_on_in(done)
    return builder.load(found)
