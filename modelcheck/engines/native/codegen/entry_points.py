"""Compile a spec to LLVM modules: successor function, claims, `@init`, LTL atoms.

Actions and claims are separate modules, because variants and mutants mostly share their claims.

    i64 @expand(i64* state, i64* out, i16* actions, i64 capacity)
    i64 @expand_labelled(i64* state, i64* out, i16* actions, i64 capacity, i64 labels)
    i64 @judge(i64* state)
    i64 @judge_step(i64* before, i64* after)

`expand` writes the packed successors of a state and their action ids, and returns their count:
-1 if `capacity` is too small, -2 if the Python engine must expand the state.  `judge` returns one
bit per claim (see `ClaimEmitter`); bit 63 hands the state to the Python engine.

Only a hunt's code has `expand_labelled`.  It also writes each successor's label (see `step_labels`)
to the array at the address `labels`, unless that is 0.

With `sites`, a module is instrumented to record where it bails out; see `jit.bailout_diagnosis`.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi import claim_bits
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.kernel_structs import MAX_ACTIONS
from modelcheck.engines.native.abi.state_layout import state_layout
from modelcheck.engines.native.codegen import actions, compilation_unit, coverage_probes
from modelcheck.engines.native.codegen.binding_loops import TableLocation
from modelcheck.engines.native.codegen.claims import ClaimEmitter
from modelcheck.engines.native.llvm.emitter import I64, LLVMObject
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Module
from modelcheck.results.slowdown import Cause
from modelcheck.source.frozen import frozen

_MAX_STATE_BITS: Final = 8 << 20
"""With 1 MiB per state, a few thousand states exhaust memory."""


def compile_actions(
    spec: Module,
    *,
    is_thorough: bool = False,
    has_labels: bool = False,
    sites: list[Cause] | None = None,
) -> LLVMObject:
    """Return a module with `expand` and its table of branches (`abi.branches`).

    See `LoweringContext` for `is_thorough`.
    Raises: `Unsupported` if an action cannot be compiled.
    """
    unit = _new_action_emitter(spec, sites, is_thorough=is_thorough).unit
    action_emitter = actions.ActionEmitter(replace(unit, probes_branches=True))
    if unit.layout.has_excluded_bit:
        step_constraints = [
            claim for claim in spec.claims_of_kind(ClaimKind.CONSTRAINT) if claim.over_steps
        ]
        ClaimEmitter(action_emitter).emit_claim_checker(
            actions.STEP_CONSTRAINT_FUNCTION, step_constraints, over_steps=True
        )
    action_emitter.emit_successor_function(has_labels=has_labels)
    return action_emitter.unit.module


def compile_claims(
    spec: Module, *, is_thorough: bool = False, sites: list[Cause] | None = None
) -> LLVMObject:
    """Return a module with `judge`, and with `judge_step` if any claim is about steps."""
    bits = claim_bits.assign_claim_bits(spec)
    claims = ClaimEmitter(_new_action_emitter(spec, sites, is_thorough=is_thorough))
    module, first = claims.actions.unit.module, len(claims.instrumented.clauses)
    coverage_probes.declare_coverage_bitmap(module, first + len(claim_bits.abstract_actions(spec)))
    skipped = module.add_global_array(claim_bits.SKIPPED_CLAIMS_SYMBOL, llvm.array(I64, 1), [0])
    claims.emit_claim_checker(
        "judge", bits.states, bits.overflow_states, over_steps=False, skipped=skipped
    )
    if bits.steps:
        claims.emit_claim_checker("judge_step", bits.steps, bits.overflow_steps, over_steps=True)
    return module


def compile_init(spec: Module, sites: list[Cause] | None = None) -> LLVMObject:
    """Return a module with `i64 @begin(i64* choices, i64* out, i64 capacity, i64 tries)`.

    `begin` enumerates the initial states and can be resumed: `choices`, initially zero, records its
    progress and the choices of the last run of `@init` (see `engines.native.abi.kernel_structs`).
    It writes at most `capacity` packed states and returns their count, after at most `tries` runs.
    It returns -2 if the last run must be repeated by the Python engine, and must not be called
    again then.

    Raises: `Unsupported` if `@init` cannot be compiled.
    """
    unit = _new_action_emitter(spec, sites).unit
    actions.emit_init_enumerator(unit)
    return unit.module


@frozen
class LivenessPredicates:
    """The fairness predicates and LTL atoms to compile; see `compile_liveness_predicates`."""

    enabled: tuple[Claim, ...]
    steps: tuple[Claim, ...]
    """The fair steps: those of `enabled`, of the `@fair` methods, and of any other actions."""
    step_table: TableLocation
    stutter_atoms: tuple[Claim, ...]
    step_atoms: tuple[Claim, ...]
    atom_table: TableLocation


def compile_liveness_predicates(
    spec: Module,
    predicates: LivenessPredicates,
    sites: list[Cause] | None = None,
    *,
    is_thorough: bool = False,
) -> LLVMObject:
    """Return a module that evaluates fairness predicates and LTL atoms, one bit each.

        i64 @fair_actions_enabled(i64* state)  which fairness constraints are enabled
        i64 @fair_methods_taken(i64* before, i64* after)
                                               which `@fair` methods are taken, with any arguments
        i64 @taken(i64* ctx, i64* before, i64* after)
                                               which entries of the step table are taken
        i64 @still(i64* ctx, i64* state)       the atoms at an initial or stuttering position
        i64 @moved(i64* ctx, i64* before, i64* after)
                                               the atoms after a step

    Raises: `Unsupported` if a predicate cannot be compiled.
    """
    action_emitter = _new_action_emitter(spec, sites, is_thorough=is_thorough)
    claims, first = ClaimEmitter(action_emitter), len(predicates.enabled)
    methods = predicates.steps[first : first + len(spec.fair)]
    claims.emit_claim_checker("fair_actions_enabled", predicates.enabled, over_steps=False)
    claims.emit_claim_checker("fair_methods_taken", methods, over_steps=True, first=first)
    claims.emit_table_evaluator("taken", predicates.steps, predicates.step_table, over_steps=True)
    claims.emit_table_evaluator(
        "still", predicates.stutter_atoms, predicates.atom_table, over_steps=False
    )
    claims.emit_table_evaluator(
        "moved", predicates.step_atoms, predicates.atom_table, over_steps=True
    )
    return action_emitter.unit.module


def compile_recovery_conditions(
    spec: Module, conditions: tuple[Claim, ...], table: TableLocation, *, is_thorough: bool
) -> LLVMObject:
    """Return a module with `i64 @recovered(i64* ctx, i64* state)`: the true entries of `table`.

    Raises: `Unsupported` if a condition cannot be compiled.
    """
    action_emitter = _new_action_emitter(spec, None, is_thorough=is_thorough)
    claims = ClaimEmitter(action_emitter)
    claims.emit_table_evaluator("recovered", conditions, table, over_steps=False)
    return action_emitter.unit.module


def _new_action_emitter(
    spec: Module, sites: list[Cause] | None, *, is_thorough: bool = False
) -> actions.ActionEmitter:
    """Return an emitter with an empty module, after checking the limits on claims and actions."""
    layout, bits = state_layout(spec), claim_bits.assign_claim_bits(spec)
    if layout.used_bits > _MAX_STATE_BITS:
        largest = max(layout.slots, key=lambda slot: slot.width)
        message = "a state takes more than 1 MiB, with room for the largest value at every position"
        hint = f"use smaller parameters, or flatten `{largest.field.name}` if it nests collections"
        raise Unsupported(message, hint, largest.field.span)
    for items, limit, description in (
        (bits.states, claim_bits.MAX_CLAIM_BITS, "covers, finals and constraints"),
        (bits.steps, claim_bits.MAX_CLAIM_BITS, "covers and constraints about steps"),
        (spec.actions, MAX_ACTIONS, "actions"),
    ):
        if len(items) > limit:
            message = f"it has {len(items):,} {description}, and the limit is {limit:,}"
            hint = "check a few at a time with `--property`"
            raise Unsupported(message, hint, items[limit].function.span)
    module = llvm.Module("spec")
    unit = compilation_unit.CompilationUnit(spec, layout, module, is_thorough, sites=sites)
    return actions.ActionEmitter(unit)
