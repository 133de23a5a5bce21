"""Generate LLVM IR for refinement mappings and the step-simulation check.

    i32 @"NAME/image"(i64* state, i64* out)     writes the abstract state that a state maps to
    i32 @"NAME/matches"(i64* from, i64* to)     whether an abstract action takes this step

Both may bail out to the Python engine.  Coverage probes record which abstract actions are matched
(see `coverage_probes`).

By induction over steps, every trace maps to an abstract trace up to stuttering.  Compiled code maps
both states of a step, and tries every abstract action, binding and choice.  The Python engine
checks one initial state for each image.

The mapping is equivariant like a claim, and the group also fixes the abstract spec's constants.  So
a step has an abstract counterpart exactly if its permutations do.  If the mapping could raise in
some order, the search restarts without symmetry reduction.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import replace

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.state_layout import Layout, layout_fields
from modelcheck.engines.native.codegen.actions import BAILED_OUT, TAKEN, ActionEmitter
from modelcheck.engines.native.codegen.binding_loops import alloca_choice_vector
from modelcheck.engines.native.codegen.compilation_unit import CompilationUnit
from modelcheck.engines.native.codegen.coverage_probes import any_uncovered, record_probe
from modelcheck.engines.native.codegen.lowering.context import EmitScope
from modelcheck.engines.native.codegen.lowering.statements import allocate_locals, emit_body
from modelcheck.engines.native.codegen.state_access import StateFields, states_equal, store_state
from modelcheck.engines.native.llvm.emitter import FunctionEmitter, LLVMObject, Value
from modelcheck.ir.module import Action, Refinement
from modelcheck.ir.sparse import value_type
from modelcheck.source.frozen import frozen

NO, YES, UNKNOWN = range(3)
"""The results of both functions. `UNKNOWN` leaves the decision to the Python engine."""


def mapping_symbol(name: str) -> str:
    """Return the symbol of the mapping function of the refinement `name`."""
    return f"{name}/image"


@frozen(eq=False)
class RefinementEmitter:
    """Emits the check that a concrete step maps to an abstract step."""

    layout: Layout
    image: LLVMObject
    matches: LLVMObject
    source_image: LLVMObject
    """Maps the source of a step.  It differs from `image` only modulo shifts."""
    concrete_layout: Layout

    def emit_step_check(
        self, emitter: FunctionEmitter, step: list[Value], on_failure: Callable[[int], None]
    ) -> None:
        """Emit the check of one step; `on_failure` emits the handling of `NO` and `UNKNOWN`.

        A step that stutters in the abstract spec passes. The code bails out if a state cannot be
        mapped.
        """
        builder = emitter.builder
        images = [emitter.alloca_array(self.layout.words) for _ in range(2)]
        for mapping, state, image in zip(
            (self.source_image, self.image), step, images, strict=True
        ):
            status = builder.call(mapping, [state, image])
            emitter.bail_out_unless(emitter.equals(status, YES))
        stutters = states_equal(emitter, self.layout, *images)
        if self.source_image is not self.image:
            stutters = builder.or_(stutters, states_equal(emitter, self.concrete_layout, *step))
        with emitter.if_then(builder.not_(stutters)):
            status = builder.call(self.matches, images)
            for outcome in (NO, UNKNOWN):
                with emitter.if_then(emitter.equals(status, outcome)):
                    on_failure(outcome)


def emit_refinement(
    unit: CompilationUnit, refinement: Refinement, probes: Mapping[str, int]
) -> RefinementEmitter:
    """Emit the mapping and matching functions of a refinement.

    `probes` has the coverage probe of each abstract action, by name.

    Raises: `Unsupported` if they cannot be compiled.
    """
    abstract_unit = _abstract_unit(unit, refinement)
    target = replace(refinement, function=refinement.restoring or refinement.function)
    image = source_image = _emit_mapping_function(unit, abstract_unit, target)
    if refinement.restoring is not None:
        name = f"{refinement.name}/source"
        source = replace(refinement, function=replace(refinement.function, name=name))
        source_image = _emit_mapping_function(unit, abstract_unit, source, is_internal=True)
    matches = _emit_matching_function(abstract_unit, probes)
    return RefinementEmitter(abstract_unit.layout, image, matches, source_image, unit.layout)


def _abstract_unit(unit: CompilationUnit, refinement: Refinement) -> CompilationUnit:
    abstract, prefix = refinement.abstract, f"{refinement.name}/"
    layout = layout_fields(abstract.fields)
    return CompilationUnit(abstract, layout, unit.module, False, prefix, unit.sites)


@frozen(eq=False)
class MappedSpec:
    """The actions of an abstract spec, and the function that maps a state to one of its states."""

    actions: ActionEmitter
    image: LLVMObject

    def emit_image(self, emitter: FunctionEmitter, state: Value) -> Value:
        """Emit the mapping of a state and return the image's address; bail out if it fails."""
        builder, image = emitter.builder, emitter.alloca_array(self.actions.unit.layout.words)
        status = builder.call(self.image, [state, image])
        emitter.bail_out_unless(emitter.equals(status, YES))
        return image


def emit_mapped_spec(unit: CompilationUnit, refinement: Refinement) -> MappedSpec:
    """Emit a private copy of the mapping function.  Raises: `Unsupported`."""
    abstract = _abstract_unit(unit, refinement)
    image = _emit_mapping_function(unit, abstract, refinement, is_internal=True)
    return MappedSpec(ActionEmitter(abstract), image)


def _emit_mapping_function(
    unit: CompilationUnit,
    abstract: CompilationUnit,
    refinement: Refinement,
    *,
    is_internal: bool = False,
) -> LLVMObject:
    name, types = mapping_symbol(refinement.name), (llvm.WORDS, llvm.WORDS)
    context = unit.begin_function(
        name, llvm.I32, types, UNKNOWN, is_internal=is_internal, noalias=True
    )
    state, out = context.emitter.arguments
    emitter, body = context.emitter, refinement.function
    done = emitter.new_block("mapped")
    names = {field.name: f"{refinement.mapped}.{field.name}" for field in abstract.spec.fields}
    local_types = {names[field.name]: value_type(field.type) for field in abstract.spec.fields}
    concrete_fields = StateFields(emitter, unit.layout, state)
    locals_ = allocate_locals(emitter, body, {}, local_types)
    emit_body(context, body.body, EmitScope(concrete_fields, locals=locals_, return_block=done))
    emitter.continue_in(done)
    fields = {name: locals_[local] for name, local in names.items()}
    store_state(emitter, abstract.layout, fields, out)
    emitter.builder.ret(llvm.Constant(llvm.I32, YES))
    return emitter.finalise()


def _emit_matching_function(abstract: CompilationUnit, probes: Mapping[str, int]) -> LLVMObject:
    actions, module = ActionEmitter(abstract), abstract.module
    name = f"{abstract.prefix}matches"
    context = abstract.begin_function(
        name, llvm.I32, (llvm.WORDS, llvm.WORDS), UNKNOWN, noalias=True
    )
    emitter, (before, after) = context.emitter, context.emitter.arguments
    builder = emitter.builder
    out, choices = emitter.alloca_array(abstract.layout.words), alloca_choice_vector(emitter)
    result = emitter.variable(llvm.Constant(llvm.I32, NO))
    fields = StateFields(emitter, abstract.layout, before)
    for action in abstract.spec.actions:
        tried, probe = emitter.new_block("tried"), probes[action.name]

        def try_step(
            arguments: list[Value],
            action: Action = action,
            probe: int = probe,
            tried: Value = tried,
        ) -> None:
            status = actions.emit_call(emitter, action, fields, [out, choices, *arguments])
            bailed_out = emitter.equals(status, BAILED_OUT)
            is_no = emitter.equals(builder.load(result), NO)
            with emitter.if_then(builder.and_(bailed_out, is_no)):
                builder.store(llvm.Constant(llvm.I32, UNKNOWN), result)
            is_taken = emitter.equals(status, TAKEN)
            same = states_equal(emitter, abstract.layout, out, after)
            with emitter.if_then(builder.and_(is_taken, same)):
                builder.store(llvm.Constant(llvm.I32, YES), result)
                record_probe(emitter, module, probe)
                emitter.jump(tried)

        is_matched = emitter.equals(builder.load(result), YES)
        # After a match, an action is still tried while its probe has not been hit.
        must_try = builder.or_(builder.not_(is_matched), any_uncovered(emitter, module, [probe]))
        with emitter.if_then(must_try):
            actions.for_each_instance(context, EmitScope(fields), action, choices, try_step)
        emitter.continue_in(tried)
    builder.ret(builder.load(result))
    return emitter.finalise()
