"""Compile a spec to LLVM modules: successor function, claims, `@init`, LTL atoms.

These are two modules: a twin, or a spec whose actions were changed, mostly has the same claims.

    i64 @expand(i64* state, i64* out, i16* actions, i64 room)
    i64 @judge(i64* state)
    i64 @judge_step(i64* before, i64* after)

`expand` writes the successors of a state, a layout's words each, and the numbers of their
actions, and gives their count; -1 where `room` is too small, -2 where the state must be left
to the reference engine.  `judge` gives a bit per claim, as `ClaimEmitter` says; bit 63 leaves the
state to the reference engine.
"""

from __future__ import annotations

from dataclasses import dataclass

from modelcheck.explicit.abi.claim_bits import MAX_CLAIM_BITS, ClaimBits, assign_claim_bits
from modelcheck.explicit.abi.coverage_bitmap import abstract_actions
from modelcheck.explicit.abi.errors import Unsupported
from modelcheck.explicit.abi.layout import layout_of
from modelcheck.explicit.abi.search_context import MOST_ACTIONS
from modelcheck.explicit.codegen import llvm
from modelcheck.explicit.codegen.actions import STEP_CONSTRAINT_FUNCTION, ActionEmitter
from modelcheck.explicit.codegen.claim_table import TableLocation
from modelcheck.explicit.codegen.claims import ClaimEmitter
from modelcheck.explicit.codegen.compilation_unit import CompilationUnit
from modelcheck.explicit.codegen.coverage import declare_coverage_bitmap
from modelcheck.explicit.codegen.initial_states import emit_init_enumerator
from modelcheck.explicit.codegen.llvm.emitter import LLVMObject
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Module
from modelcheck.passes.coverage_instrumentation import instrument_claims


def compile_actions(spec: Module, *, is_thorough: bool = False) -> LLVMObject:
    """Give `expand`; `is_thorough` as in `writer.Writer`.

    Raises: `Unsupported` when something of it has no bits.
    """
    actions = _new_action_emitter(spec, assign_claim_bits(spec), is_thorough=is_thorough)
    if actions.unit.layout.is_marked:
        bounds = [each for each in spec.of_kind(ClaimKind.CONSTRAINT) if each.over_steps]
        ClaimEmitter(actions, instrument_claims(spec)).write_judge(
            STEP_CONSTRAINT_FUNCTION, bounds, over_steps=True
        )
    actions.write_expand()
    return actions.unit.module


def compile_claims(spec: Module, *, is_thorough: bool = False) -> LLVMObject:
    """Give `judge`, and `judge_step` if steps are asked something, as `compile_actions` does."""
    bits = assign_claim_bits(spec)
    claims = ClaimEmitter(
        _new_action_emitter(spec, bits, is_thorough=is_thorough), instrument_claims(spec)
    )
    module, first = claims.actions.unit.module, len(claims.marks.clauses)
    declare_coverage_bitmap(module, first + len(abstract_actions(spec)))
    claims.write_judge("judge", bits.states, bits.more_states, over_steps=False)
    if bits.steps:
        claims.write_judge("judge_step", bits.steps, bits.more_steps, over_steps=True)
    return module


def compile_init(spec: Module) -> LLVMObject:
    """Give a function that makes the initial states, one after the other.

        i64 @begin(i64* choices, i64* out, i64 room, i64 tries)

    `choices`, which begin with zeros, say how far it has come, and which options the last run of
    `@init` took: see `choices`.  It writes no more than `room` states, a layout's words each, and
    gives their count; after so many `tries` it comes back with those that it has, after -2 it is
    not to be called again: the last run is left to the reference engine.
    Raises: `Unsupported` when something of `@init` has no bits.
    """
    unit = _new_action_emitter(spec, assign_claim_bits(spec)).unit
    emit_init_enumerator(unit)
    return unit.module


@dataclass(frozen=True)
class LivenessPredicates:
    """What is asked of the moments of runs: see `compile_liveness_predicates`."""

    rousing: tuple[Claim, ...]
    steps: tuple[Claim, ...]
    """The first are about what the claims of `rousing` are about."""
    steps_listed: TableLocation
    still: tuple[Claim, ...]
    moved: tuple[Claim, ...]
    conditions_listed: TableLocation


def compile_liveness_predicates(spec: Module, asked: LivenessPredicates) -> LLVMObject:
    """Give functions that judge moments, and tell what runs are fair to.

        i64 @rouses(i64* state)                a bit for each claim of `rousing`
        i64 @stirred(i64* before, i64* after)  the same of the other `steps`, for any parameters
        i64 @taken(i64* web, i64* before, i64* after)
                                               a bit for each of `steps` that the web lists
        i64 @still(i64* web, i64* state)       the same of conditions where no step led there
        i64 @moved(i64* web, i64* before, i64* after)
                                               and after a step

    Raises: `Unsupported` when something of them has no bits.
    """
    actions = _new_action_emitter(spec, assign_claim_bits(spec))
    claims, first = ClaimEmitter(actions, instrument_claims(spec)), len(asked.rousing)
    claims.write_judge("rouses", asked.rousing, over_steps=False)
    claims.write_judge("stirred", asked.steps[first:], over_steps=True, first=first)
    claims.write_listed("taken", asked.steps, asked.steps_listed, over_steps=True)
    claims.write_listed("still", asked.still, asked.conditions_listed, over_steps=False)
    claims.write_listed("moved", asked.moved, asked.conditions_listed, over_steps=True)
    return actions.unit.module


def _new_action_emitter(
    spec: Module, bits: ClaimBits, *, is_thorough: bool = False
) -> ActionEmitter:
    """Give what writes the actions of a spec, and nothing written yet."""
    layout = layout_of(spec)
    for things, most, what in (
        (bits.states, MAX_CLAIM_BITS, "covers, finals and constraints"),
        (bits.steps, MAX_CLAIM_BITS, "covers and constraints about steps"),
        (spec.actions, MOST_ACTIONS, "actions"),
    ):
        if len(things) > most:
            message = f"it has {len(things):,} {what}, and {most:,} are the most"
            unsupported = Unsupported(message, "ask for some of them at a time, by `--property`")
            unsupported.at(things[most].function.span)
            raise unsupported
    return ActionEmitter(CompilationUnit(spec, layout, llvm.Module("spec"), is_thorough))
