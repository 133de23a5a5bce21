"""Generate LLVM IR that enumerates the initial states by running `@init`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from modelcheck.explicit.abi.choice_vector import (
    CHOICE_COUNT,
    EXHAUSTED,
    PREFIX_LENGTH,
    PROGRESS_OFFSET,
)
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.actions import SLOW, ActionEmitter, is_taken
from modelcheck.explicit.codegen.compilation_unit import finalise_function
from modelcheck.explicit.codegen.enumeration import advance_choices, alloca_words
from modelcheck.explicit.codegen.llvm.emitter import I64, FunctionEmitter, Value
from modelcheck.ir.module import Action

if TYPE_CHECKING:
    from modelcheck.explicit.codegen.compilation_unit import CompilationUnit

_WORDS: Final = I64.as_pointer()


def emit_init_enumerator(unit: CompilationUnit) -> None:
    """Write the function `begin`: see `steps.compile_starts`."""
    init = ActionEmitter(unit).function(Action(unit.spec.init, None, None))
    signature = llvm.FunctionType(I64, (_WORDS, _WORDS, I64, I64))
    function = llvm.Function(unit.module, signature, "begin", apart=True)
    choices, out, room, tries = function.arguments
    writer, start = unit.begin(function, SLOW, SLOW)
    emitter = writer.emitter
    builder, words = emitter.builder, unit.layout.words
    before = _dummy_state(emitter, words)
    count, tried = emitter.variable(I64), emitter.variable(I64)
    for variable in (count, tried):
        builder.store(emitter.number(0), variable)

    def at(place: int) -> Value:
        return builder.gep(choices, [emitter.number(place)])

    names = ("again", "first", "following", "run", "over", "done")
    again, first, following, run, over, done = map(emitter.block, names)
    emitter.go_on_in(again)
    is_first = builder.icmp_unsigned("==", builder.load(at(PROGRESS_OFFSET)), emitter.number(0))
    builder.cbranch(is_first, first, following)
    builder.go_to(first)
    builder.store(emitter.number(0), at(PREFIX_LENGTH))
    builder.store(emitter.number(1), at(PROGRESS_OFFSET))
    builder.branch(run)
    builder.go_to(following)
    advance_choices(emitter, choices, run, over)
    builder.go_to(over)
    builder.store(emitter.number(EXHAUSTED), at(PROGRESS_OFFSET))
    builder.branch(done)
    builder.go_to(run)
    builder.store(emitter.number(0), at(CHOICE_COUNT))
    found = builder.load(count)
    target = builder.gep(out, [builder.mul(found, emitter.number(words))])
    taken = is_taken(emitter, init, [before, target, choices])
    builder.store(builder.add(found, builder.zext(taken, I64)), count)
    builder.store(builder.add(builder.load(tried), emitter.number(1)), tried)
    has_room = builder.icmp_unsigned("<", builder.load(count), room)
    has_time = builder.icmp_unsigned("<", builder.load(tried), tries)
    builder.cbranch(builder.and_(has_room, has_time), again, done)
    builder.go_to(done)
    builder.ret(builder.load(count))
    finalise_function(emitter, start)


def _dummy_state(emitter: FunctionEmitter, words: int) -> Value:
    """Give the address of a state that nobody looks at: `@init` sets each field before."""
    state = alloca_words(emitter, words)
    builder = emitter.builder
    emitter.count_up(
        emitter.number(words),
        lambda at: builder.store(emitter.number(0), builder.gep(state, [at])),
    )
    return state
