"""Flag hidden-deadlock candidates: states with only self-loops or always-enabled actions.

A clock that ticks whatever happens leaves no state without a step, and so hides deadlocks.  The
few states that offer nothing else are noted during the search, and looked at after it.
"""

from __future__ import annotations

from modelcheck.explicit.abi.search_context import (
    ACTION,
    MAX_TRACKED_ACTIONS,
    RAISED,
    SearchField,
    WorkerField,
)
from modelcheck.explicit.codegen.llvm.dsl import U64, Array, FunctionBuilder
from modelcheck.explicit.kernel.state_vector import states_differ


def flag_deadlock_candidate(
    code: FunctionBuilder,
    words: int,
    places: Array,
    desk: Array,
    here: Array,
    state: U64,
    start: U64,
    stop: U64,
) -> None:
    """Note a state whose steps, those on the desk from `start` up to `stop`, are all at rest.

    `here` are its words.  What was always possible is corrected before.
    """
    actions = desk.array(WorkerField.ACTIONS, ACTION)
    always = places[SearchField.ALWAYS]
    with code.when(always.differs(0)):
        _update_always_enabled(code, places, actions, here, start, stop)
    has_finals = places[SearchField.FINAL_MASK].differs(0)
    now, out = places[SearchField.ALWAYS], desk.array(WorkerField.OUT)
    at = code.variable(start)
    with code.loop() as loop:
        position = at.get()
        with code.when(position >= stop):
            places.array(SearchField.RESTING, 8)[state] = 1
        loop.leave_if(position >= stop)
        is_always = (now & _bit(code, actions[position])).differs(0)
        is_back = (
            states_differ(code, words, out.from_(position * words), here).equals(0) & has_finals
        )
        loop.leave_if((is_always | is_back).number().equals(0))
        at.set(position + 1)


def _update_always_enabled(
    code: FunctionBuilder, places: Array, actions: Array, here: Array, start: U64, stop: U64
) -> None:
    """Let only those actions be always possible that are so here, unless the state is final."""
    possible = code.variable(0)
    with code.span(start, stop) as position:
        possible.set(possible.get() | _bit(code, actions[position]))
    with code.when((places[SearchField.ALWAYS] & possible.get().inverted()).differs(0)):
        said = code.call("judge", here)
        is_final = (said & places[SearchField.FINAL_MASK]).differs(0)
        is_clear = (said & 1 << RAISED).equals(0)
        with code.when((is_final & is_clear).number().equals(0)):
            places.keep(SearchField.ALWAYS, possible.get())


def _bit(code: FunctionBuilder, action: U64) -> U64:
    return code.either(
        action < MAX_TRACKED_ACTIONS, code.number(1) << (action & MAX_TRACKED_ACTIONS - 1), 0
    )
