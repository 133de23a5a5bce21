"""Generate LLVM IR for `@init`, for each action and for the successor function `expand`."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, ExitStack, nullcontext
from dataclasses import field, replace
from functools import cached_property, partial
from typing import Final, cast

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi import kernel_structs
from modelcheck.engines.native.codegen import binding_loops, state_access
from modelcheck.engines.native.codegen.branch_probes import BranchReporter, store_hits
from modelcheck.engines.native.codegen.compilation_unit import CompilationUnit
from modelcheck.engines.native.codegen.every_order import emit_comparing_action
from modelcheck.engines.native.codegen.lowering.choice_pruning import ChoicePruner
from modelcheck.engines.native.codegen.lowering.context import (
    EmitScope,
    LoweringContext,
)
from modelcheck.engines.native.codegen.lowering.statements import allocate_locals, emit_body
from modelcheck.engines.native.codegen.state_access import StateFields
from modelcheck.engines.native.codegen.step_labels import emit_label
from modelcheck.engines.native.llvm.emitter import I64, FunctionEmitter, LLVMObject, Value
from modelcheck.ir.any_order import order_sites
from modelcheck.ir.module import Action
from modelcheck.ir.stmt import Function
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.writes import written_fields
from modelcheck.passes.expr_properties import may_choose
from modelcheck.passes.field_promotion import promote_fields
from modelcheck.passes.guard_hoisting import (
    binding_invariant_guards,
    drop_domain_guards,
    hoist_guards,
    is_closed_guard,
)
from modelcheck.passes.order_pruning import prune_orders
from modelcheck.source.frozen import frozen

_I16: Final = llvm.integer(kernel_structs.ACTION_ID_BITS)
TAKEN, _DISABLED, BAILED_OUT = range(3)
"""Status codes of an action's function. `BAILED_OUT` hands the state to the Python engine."""

STEP_CONSTRAINT_FUNCTION: Final = "cuts"
"""The function that returns the mask of step constraints that exclude a step."""

_INLINE_THRESHOLD: Final = 260
"""Actions with fewer instructions are inlined into `expand`, their only caller, so that work common
to all successors is done once. Longer ones gain little and take longer to optimise.
"""
_INSTRUCTIONS_PER_PROBE: Final = 2
"""These do not count towards that threshold."""


@frozen(eq=False)
class _ActionFunction:
    """`i32 @action(state, out, choices, argument..., [frame], [hits])`.

    It uses the boxed `decoded_fields`, and stores `hit_words` words of its probes in `hits`.
    """

    function: LLVMObject
    decoded_fields: list[str]
    hit_words: int


@frozen(eq=False)
class ActionEmitter:
    """Emits the function of each action on first use."""

    unit: CompilationUnit
    _functions: dict[str, _ActionFunction] = field(default_factory=dict[str, _ActionFunction])

    def emit_successor_function(self, *, has_labels: bool = False) -> None:
        """Emit `expand`, and with `has_labels` also `expand_labelled`; see `entry_points`.

        Requires: `STEP_CONSTRAINT_FUNCTION` has been emitted if the layout has an excluded bit.
        """
        unit = self.unit
        types = (llvm.WORDS, llvm.WORDS, _I16.as_pointer(), I64)
        name, extra = ("expand_labelled", (I64,)) if has_labels else ("expand", ())
        context = unit.begin_function(
            name, I64, types + extra, kernel_structs.BAILED_OUT, noalias=True
        )
        emitter = context.emitter
        state, out, action_ids, capacity = emitter.arguments[:4]
        builder = emitter.builder
        count, choices = emitter.variable(0), binding_loops.alloca_choice_vector(emitter)
        full = emitter.new_block("full")
        fields = StateFields(emitter, unit.layout, state)
        scope, branches = EmitScope(fields), BranchReporter(emitter)
        for action_id, action in enumerate(unit.spec.actions):

            def emit_step(arguments: list[Value], action_id: int = action_id) -> None:
                index = builder.load(count)
                has_capacity = emitter.new_block("room")
                builder.cbranch(builder.icmp_signed("<", index, capacity), has_capacity, full)
                builder.position_at_end(has_capacity)
                target = builder.gep(out, [builder.mul(index, emitter.constant(unit.layout.words))])
                action, operands = unit.spec.actions[action_id], [target, choices, *arguments]
                status, hits = self._emit_probed_call(
                    emitter, action, fields, operands, is_enumerated=True
                )
                taken = is_taken(emitter, status)
                branches.add_step(hits, taken, index)
                if unit.layout.has_excluded_bit:
                    with emitter.if_then(taken):
                        _emit_step_constraint_check(emitter, unit, state, target)
                if has_labels:
                    labels = emitter.arguments[4]
                    with emitter.if_then(builder.and_(taken, emitter.differs(labels, 0))):
                        label = emit_label(emitter, action.function.parameters, arguments)
                        array = builder.inttoptr(labels, llvm.WORDS)
                        builder.store(label, builder.gep(array, [index]))
                # Without a branch: the next successor overwrites the slot of a disabled step.
                builder.store(llvm.Constant(_I16, action_id), builder.gep(action_ids, [index]))
                builder.store(builder.add(index, builder.zext(taken, I64)), count)

            emitter.has_guard = False
            with ExitStack() as guards:
                for test in binding_invariant_guards(action.function):
                    guards.enter_context(emitter.if_then(context.emit_guard(test, scope)))
                first = builder.load(count)
                self.for_each_instance(context, scope, action, choices, emit_step)
                # An action without conditions needs a witness too.
                emitter.probe_failure(builder.icmp_unsigned("==", builder.load(count), first))
        branches.finish(state)
        builder.ret(builder.load(count))
        builder.position_at_end(full)
        builder.ret(emitter.constant(kernel_structs.BUFFER_FULL))
        emitter.finalise()
        if has_labels:
            plain = unit.begin_function("expand", I64, types, kernel_structs.BAILED_OUT).emitter
            operands = [*plain.arguments, plain.constant(0)]
            plain.builder.ret(plain.builder.call(unit.module.functions[name], operands))
            plain.finalise()

    def emit_call(
        self,
        emitter: FunctionEmitter,
        action: Action,
        source: StateFields,
        operands: list[Value],
        *,
        is_enumerated: bool = False,
    ) -> Value:
        """Emit a call of an action's function on the state `source`, and return its status.

        `operands` are the addresses of the successor and of the choice vector, then the arguments.
        `is_enumerated` promises that `for_each_instance` has chosen every argument, in `source`.
        """
        call = self._emit_probed_call
        return call(emitter, action, source, operands, is_enumerated=is_enumerated)[0]

    def _emit_probed_call(
        self,
        emitter: FunctionEmitter,
        action: Action,
        source: StateFields,
        operands: list[Value],
        *,
        is_enumerated: bool,
    ) -> tuple[Value, list[Value]]:
        """Like `emit_call`, but also return the words of the step's probes."""
        body = drop_domain_guards(action.function) if is_enumerated else action.function
        kind = "action" if body is action.function else "enumerated"
        name = f"{self.unit.prefix}{kind}.{action.name}"
        if name not in self._functions:
            self._functions[name] = _emit_action_function(self.unit, name, body)
        callee = self._functions[name]
        source.fill_frame(callee.decoded_fields)
        frame = [] if source.frame is None else [source.frame]
        hits = [emitter.alloca_array(callee.hit_words)] if self.unit.probes_branches else []
        status = emitter.builder.call(callee.function, [source.state, *operands, *frame, *hits])
        words = [emitter.element(hits[0], word) for word in range(callee.hit_words)]
        return status, [*map(emitter.builder.load, words)]

    def for_each_instance(
        self,
        context: LoweringContext,
        scope: EmitScope,
        action: Action,
        choices: Value,
        emit_step: Callable[[list[Value]], None],
        leading_arguments: tuple[Value, ...] = (),
    ) -> None:
        """Emit loops over an action's arguments and choices, after those in `leading_arguments`.

        A disabled timeout has no instances. Requires: `scope.fields` is a `StateFields`.
        """
        emitter = context.emitter

        def for_all_choices(arguments: list[Value]) -> None:
            binding_loops.for_each_choice_vector(emitter, choices, lambda: emit_step(arguments))

        body = for_all_choices if may_choose(*action.function.body) else emit_step
        parameters = action.function.parameters[len(leading_arguments) :]
        guard: AbstractContextManager[object] = nullcontext()
        if action.timeout:
            state = cast("StateFields", scope.fields).state
            status = emitter.builder.call(self._ordinary_step_function, [state])
            guard = emitter.if_then(emitter.builder.not_(is_taken(emitter, status)))
        with guard:
            binding_loops.for_each_binding(context, scope, parameters, body, leading_arguments)

    def for_each_proper_successor(
        self,
        context: LoweringContext,
        actions: Iterable[Action],
        state: Value,
        emit_visit: Callable[[Value], None],
    ) -> None:
        """Emit loops over the successors other than `state`; `emit_visit` gets their address."""
        emitter, layout = context.emitter, self.unit.layout
        out = emitter.alloca_array(layout.words)
        choices = binding_loops.alloca_choice_vector(emitter)
        fields = StateFields(emitter, layout, state)
        for action in actions:

            def try_step(arguments: list[Value], action: Action = action) -> None:
                operands = [out, choices, *arguments]
                status = self.emit_call(emitter, action, fields, operands, is_enumerated=True)
                with emitter.if_then(is_taken(emitter, status)):
                    is_same = state_access.states_equal(emitter, layout, out, state)
                    with emitter.if_then(emitter.builder.not_(is_same)):
                        emit_visit(out)

            self.for_each_instance(context, EmitScope(fields), action, choices, try_step)

    @cached_property
    def _ordinary_step_function(self) -> LLVMObject:
        """`i32 @timeout.guard(state)`, which is `TAKEN` if an ordinary action changes the state."""
        unit = self.unit
        name = f"{unit.prefix}timeout.guard"
        context = unit.begin_function(
            name, llvm.I32, [llvm.WORDS], BAILED_OUT, _DISABLED, is_internal=True
        )
        emitter = context.emitter
        found = emitter.new_block("found")
        ordinary = (action for action in unit.spec.actions if action.is_ordinary)
        self.for_each_proper_successor(
            context, ordinary, emitter.arguments[0], lambda _: emitter.jump(found)
        )
        emitter.builder.ret(llvm.Constant(llvm.I32, _DISABLED))
        emitter.builder.position_at_end(found)
        emitter.builder.ret(llvm.Constant(llvm.I32, TAKEN))
        return emitter.finalise()


def _emit_step_constraint_check(
    emitter: FunctionEmitter, unit: CompilationUnit, state: Value, after: Value
) -> None:
    """Set the successor's excluded bit if a step constraint rejects a non-stuttering step."""
    builder = emitter.builder
    mask = builder.call(unit.module.functions[STEP_CONSTRAINT_FUNCTION], [state, after])
    emitter.bail_out_unless(builder.icmp_signed(">=", mask, emitter.constant(0)))
    is_rejected = emitter.differs(mask, 0)
    changes_state = builder.not_(state_access.states_equal(emitter, unit.layout, state, after))
    state_access.set_excluded_if(
        emitter, unit.layout, builder.and_(is_rejected, changes_state), after
    )


def is_taken(emitter: FunctionEmitter, status: Value) -> Value:
    """Emit whether an action produced a successor; bail out if the action did."""
    builder = emitter.builder
    bailed_out = emitter.equals(status, BAILED_OUT)
    emitter.bail_out_unless(builder.not_(bailed_out))
    return emitter.equals(status, TAKEN)


def _emit_action_function(unit: CompilationUnit, name: str, body: Function) -> _ActionFunction:
    has_sites = unit.spec.has_order_sites and bool(order_sites(body))
    if has_sites:
        body = prune_orders(body)
    elif may_choose(*body.body) and not unit.is_thorough:  # which evaluates everything anyway
        body = hoist_guards(body)
    body = promote_fields(body)
    parameters = body.parameters
    names = [f"number.{parameter.name}" for parameter in parameters]
    if unit.layout.has_boxed_slots:
        names.append("frame")
    types = [llvm.WORDS, llvm.WORDS, llvm.WORDS, *(I64 for _ in names)]
    if unit.probes_branches:
        names.append("hits")
        types.append(llvm.WORDS)
    extra = ["orders"] if has_sites else []
    context = unit.begin_function(
        ".".join((name, *extra)),
        llvm.I32,
        types + [llvm.WORDS] * len(extra),
        BAILED_OUT,
        _DISABLED,
        names=("state", "out", "choices", *names, *extra),
        is_internal=True,
        noalias=True,
    )
    emitter, (state, out, choices, *words) = context.emitter, context.emitter.arguments
    orders = words.pop() if has_sites else None
    hits = words.pop() if unit.probes_branches else None
    frame = words[len(parameters) :]
    fields = StateFields(emitter, unit.layout, state, *frame, assigned=written_fields(body.body))
    arguments = {
        parameter.name: binding_loops.from_argument(emitter, word, parameter.type)
        for parameter, word in zip(parameters, words, strict=False)
    }
    done = emitter.new_block("done")
    emitter.disabled = emitter.new_block("abandoned")
    if hits is not None:
        emitter.branch_count = 0
    pruner = None
    if not has_sites and any(map(is_closed_guard, walk_with_callees(*body.body))):
        pruner = ChoicePruner(emitter, choices)
    scope = EmitScope(fields, locals=allocate_locals(emitter, body, arguments), return_block=done)
    emit_body(replace(context, choices=choices, pruner=pruner, orders=orders), body.body, scope)
    emitter.continue_in(done)
    fields.store_successor(out)
    size = emitter.builder.function.size - _INSTRUCTIONS_PER_PROBE * (emitter.branch_count or 0)
    store_hits(emitter, hits)
    emitter.builder.ret(llvm.Constant(llvm.I32, TAKEN))
    emitter.builder.position_at_end(emitter.disabled)
    if pruner is not None:
        pruner.emit_backjump()
    store_hits(emitter, hits)
    emitter.builder.ret(llvm.Constant(llvm.I32, _DISABLED))
    function = emitter.finalise()
    if size < _INLINE_THRESHOLD and emitter.arena is None:
        function.attributes.append("alwaysinline")
    if has_sites:
        has_choices = may_choose(*body.body)
        function = emit_comparing_action(
            unit, name, function, types, has_choices=has_choices, taken=TAKEN, bailed_out=BAILED_OUT
        )
    return _ActionFunction(function, fields.decoded, len(emitter.probe_hits))


def emit_init_enumerator(unit: CompilationUnit) -> None:
    """Emit the function `begin`; see `entry_points.compile_init` for its contract."""
    init = Action(unit.spec.init, None, None)
    types = (llvm.WORDS, llvm.WORDS, I64, I64)
    context = unit.begin_function("begin", I64, types, kernel_structs.BAILED_OUT, noalias=True)
    emitter, (choices, out, capacity, tries) = context.emitter, context.emitter.arguments
    builder, words = emitter.builder, unit.layout.words
    before = StateFields(emitter, unit.layout, _dummy_state(emitter, words))
    count, tried = emitter.variable(0), emitter.variable(0)
    field_address = partial(emitter.element, choices)

    names = ("again", "first", "following", "run", "over", "done")
    again, first, advance, run, exhausted, done = map(emitter.new_block, names)
    emitter.continue_in(again)
    is_first = emitter.equals(builder.load(field_address(kernel_structs.PROGRESS_OFFSET)), 0)
    builder.cbranch(is_first, first, advance)
    builder.position_at_end(first)
    builder.store(emitter.constant(0), field_address(kernel_structs.PREFIX_LENGTH))
    builder.store(emitter.constant(1), field_address(kernel_structs.PROGRESS_OFFSET))
    builder.branch(run)
    builder.position_at_end(advance)
    binding_loops.advance_choices(emitter, choices, run, exhausted)
    builder.position_at_end(exhausted)
    builder.store(
        emitter.constant(kernel_structs.EXHAUSTED), field_address(kernel_structs.PROGRESS_OFFSET)
    )
    builder.branch(done)
    builder.position_at_end(run)
    builder.store(emitter.constant(0), field_address(kernel_structs.CHOICE_COUNT))
    index = builder.load(count)
    target = builder.gep(out, [builder.mul(index, emitter.constant(words))])
    taken = is_taken(
        emitter, ActionEmitter(unit).emit_call(emitter, init, before, [target, choices])
    )
    builder.store(builder.add(index, builder.zext(taken, I64)), count)
    builder.store(builder.add(builder.load(tried), emitter.constant(1)), tried)
    has_capacity = builder.icmp_unsigned("<", builder.load(count), capacity)
    has_tries = builder.icmp_unsigned("<", builder.load(tried), tries)
    builder.cbranch(builder.and_(has_capacity, has_tries), again, done)
    builder.position_at_end(done)
    builder.ret(builder.load(count))
    emitter.finalise()


def _dummy_state(emitter: FunctionEmitter, words: int) -> Value:
    """Return the address of a zeroed pre-state. `@init` assigns each field before reading it."""
    state = emitter.alloca_array(words)
    builder = emitter.builder
    with emitter.for_range(words) as index:
        builder.store(emitter.constant(0), builder.gep(state, [index]))
    return state
