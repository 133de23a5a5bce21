"""Generate LLVM IR that evaluates claims on a state or step and returns a bit mask."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import field, replace
from functools import cached_property, partial

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.claim_bits import SHARED_BIT, CheckedItem, abstract_actions
from modelcheck.engines.native.abi.kernel_structs import RAISED, UNMATCHED
from modelcheck.engines.native.codegen import binding_loops
from modelcheck.engines.native.codegen import refinement as refinements
from modelcheck.engines.native.codegen.actions import ActionEmitter, is_taken
from modelcheck.engines.native.codegen.coverage_probes import flush_probes
from modelcheck.engines.native.codegen.every_order import emit_in_every_order
from modelcheck.engines.native.codegen.lowering.context import EmitScope, LoweringContext
from modelcheck.engines.native.codegen.lowering.memoisation import Memoiser
from modelcheck.engines.native.codegen.lowering.statements import allocate_locals, emit_body
from modelcheck.engines.native.codegen.state_access import StateFields, is_excluded, states_equal
from modelcheck.engines.native.codegen.values.array_runtime import with_temporary_arrays
from modelcheck.engines.native.codegen.values.conversions import try_convert
from modelcheck.engines.native.codegen.values.ssa_values import TypedValue, alloca_value
from modelcheck.engines.native.llvm.emitter import I64, FunctionEmitter, LLVMObject, Value
from modelcheck.ir.any_order import order_sites
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Happened, Possible
from modelcheck.ir.module import Claim, Refinement
from modelcheck.ir.stmt import Function
from modelcheck.passes.coverage_instrumentation import InstrumentedClaims, instrument_claims
from modelcheck.passes.order_pruning import prune_orders
from modelcheck.passes.temporal_analysis import SEPARATOR
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class ClaimEmitter:
    """Emits the functions that evaluate claims on states and steps."""

    actions: ActionEmitter
    _abstract: dict[str, _AbstractPredicates] = field(
        default_factory=dict[str, "_AbstractPredicates"]
    )

    @cached_property
    def instrumented(self) -> InstrumentedClaims:
        return instrument_claims(self.actions.unit.spec)

    def _begin_evaluator(
        self, name: str, *, over_steps: bool, has_table: bool = False
    ) -> tuple[LoweringContext, EmitScope, Value]:
        """Begin a function of one or two states; return its context, scope and result variable."""
        unit = self.actions.unit
        tables, state_count = (1 if has_table else 0), (2 if over_steps else 1)
        types = [llvm.WORDS] * (tables + state_count)
        context = unit.begin_function(name, I64, types, bailout_status=-1 << RAISED)
        emitter, states = context.emitter, context.emitter.arguments[tables:]
        mask = emitter.variable(0)
        fields = [StateFields(emitter, unit.layout, state) for state in states]
        context = replace(
            context,
            emit_action_predicate=partial(self._emit_predicate, states),
            memoiser=Memoiser(emitter, fields),
        )
        return context, EmitScope(fields[-1], fields[0] if over_steps else None), mask

    def emit_claim_checker(
        self,
        name: str,
        claims: Sequence[CheckedItem],
        overflow: Sequence[CheckedItem] = (),
        *,
        over_steps: bool,
        first: int = 0,
        skipped: Value | None = None,
    ) -> None:
        """Emit the function `name`, which returns one bit per claim, starting at bit `first`.

        The claims in `overflow` all share `SHARED_BIT`.  `skipped` is an array of one word, with
        the bits of the claims that are not evaluated.
        """
        context, scope, mask = self._begin_evaluator(name, over_steps=over_steps)
        unit, emitter = self.actions.unit, context.emitter
        builder, states = emitter.builder, emitter.arguments
        shared = ((SHARED_BIT, claim) for claim in overflow)
        for bit_index, claim in (*enumerate(claims, first), *shared):
            if isinstance(claim, Refinement):
                self._emit_refinement_check(emitter, claim, bit_index, mask, states)
                continue
            if claim.over_steps and not over_steps:
                # A step constraint: `expand` has left its verdict in the target state.
                excluded = is_excluded(emitter, unit.layout, states[0])
                bit = builder.shl(builder.zext(excluded, I64), emitter.constant(bit_index))
                builder.store(builder.or_(builder.load(mask), bit), mask)
                continue
            has_probes = claim.kind.is_safety and self.instrumented.clause_indexes(claim.name)
            instrumented = self.instrumented.instrumented_claim(claim) if has_probes else claim
            with _unless_skipped(emitter, skipped, bit_index):
                _emit_claim_bit(context, instrumented, bit_index, mask, scope)
                flush_probes(emitter, unit.module)
        builder.ret(builder.load(mask))
        emitter.finalise()

    def _emit_predicate(
        self,
        states: list[Value],
        context: LoweringContext,
        predicate: Happened | Possible,
        scope: EmitScope,
    ) -> Value:
        """Emit `happened` or `possible`, of this spec or of one that it refines."""
        mapping, _, name = (predicate.action or "").rpartition(SEPARATOR)
        if not mapping:
            return _emit_action_predicate(self.actions, states, context, predicate, scope)
        if mapping not in self._abstract:
            unit = self.actions.unit
            mapped = refinements.emit_mapped_spec(unit, unit.spec.refinement(mapping))
            self._abstract[mapping] = _AbstractPredicates(mapped)
        return self._abstract[mapping].emit(states, context, replace(predicate, action=name), scope)

    def _emit_refinement_check(
        self,
        emitter: FunctionEmitter,
        refinement: Refinement,
        index: int,
        mask: Value,
        step: list[Value],
    ) -> None:
        """Emit code that sets the refinement's bit in `mask` if the step violates it."""
        unit, builder = self.actions.unit, emitter.builder
        abstract = enumerate(abstract_actions(unit.spec), len(self.instrumented.clauses))
        probes = {action: probe for probe, (name, action) in abstract if name == refinement.name}

        def record_outcome(outcome: int) -> None:
            bits = 1 << index if outcome == refinements.NO else 1 << RAISED | 1 << UNMATCHED
            builder.store(builder.or_(builder.load(mask), emitter.constant(bits)), mask)

        refinements.emit_refinement(unit, refinement, probes).emit_step_check(
            emitter, step, record_outcome
        )

    def emit_table_evaluator(
        self,
        name: str,
        claims: Sequence[Claim],
        table: binding_loops.TableLocation,
        *,
        over_steps: bool,
    ) -> None:
        """Emit the function `name`, which returns one bit per entry of a run-time claim table.

        Its parameters are the context struct that holds the table, and one or two states.
        """
        context, scope, mask = self._begin_evaluator(name, over_steps=over_steps, has_table=True)
        emitter = context.emitter
        builder, struct = emitter.builder, emitter.arguments[0]

        def load_word(address: Value, index: int | Value) -> Value:
            return builder.load(emitter.element(address, index))

        entries = builder.inttoptr(load_word(struct, table.address_field), llvm.WORDS)
        with emitter.for_range(load_word(struct, table.count_field)) as entry_index:
            offset = builder.mul(entry_index, emitter.constant(table.entry_words))
            claim_index = load_word(entries, offset)
            for index, claim in enumerate(claims):
                with emitter.if_then(emitter.equals(claim_index, index)):
                    offsets = map(emitter.constant, range(1, table.entry_words))
                    words = (load_word(entries, builder.add(offset, word)) for word in offsets)
                    arguments = [
                        binding_loops.emit_decode_argument(emitter, words, parameter.type)
                        for parameter in claim.function.parameters
                    ]
                    holds = _emit_claim(context, claim, arguments, scope)
                    with emitter.if_then(holds):
                        bit = builder.shl(emitter.constant(1), entry_index)
                        builder.store(builder.or_(builder.load(mask), bit), mask)
        builder.ret(builder.load(mask))
        emitter.finalise()


class _AbstractPredicates:
    """Emits `happened` and `possible` on mapped states; see `passes.temporal_analysis`."""

    def __init__(self, mapped: refinements.MappedSpec) -> None:
        self._mapped, self._actions, self._unit = mapped, mapped.actions, mapped.actions.unit
        self._methods = {
            method.name: self._emit_fair_method(method.function) for method in self._unit.spec.fair
        }

    def emit(
        self,
        states: list[Value],
        context: LoweringContext,
        predicate: Happened | Possible,
        scope: EmitScope,
    ) -> Value:
        """Emit a predicate about an abstract action or `@fair` method, with all its arguments."""
        emitter, layout = context.emitter, self._unit.layout
        builder, is_step = emitter.builder, isinstance(predicate, Happened)
        images = [
            self._mapped.emit_image(emitter, state) for state in states[0 if is_step else -1 :]
        ]
        method = self._methods.get(predicate.action or "")
        result, done = emitter.variable(emitter.false()), emitter.new_block("abstract")
        if is_step:
            with emitter.if_then(states_equal(emitter, layout, *images)):
                emitter.jump(done)

        def record(holds: Value) -> None:
            with emitter.if_then(holds):
                builder.store(emitter.true(), result)
                emitter.jump(done)

        if method is None:
            fields = [StateFields(emitter, layout, image) for image in images]
            inner = replace(scope, fields=fields[-1], before=fields[0] if is_step else None)
            record(_emit_action_predicate(self._actions, images, context, predicate, inner))
        else:
            values = [context.emit_value(argument, scope) for argument in predicate.arguments]
            words = [binding_loops.to_argument(emitter, value) for value in values]

            def visit(after: Value) -> None:
                status = builder.call(method, [images[0], after, *words])
                emitter.bail_out_unless(builder.icmp_signed(">=", status, emitter.constant(0)))
                record(emitter.differs(status, 0))

            if is_step:
                visit(images[1])
            else:
                actions = self._unit.spec.actions
                self._actions.for_each_proper_successor(context, actions, images[0], visit)
        emitter.continue_in(done)
        return builder.load(result)

    def _emit_fair_method(self, method: Function) -> LLVMObject:
        """Emit `i64 @fair.NAME(before, after, argument...)`: 1 or 0, or -1 to bail out."""
        unit, parameters = self._unit, method.parameters
        name, types = f"{unit.prefix}fair.{method.name}", [llvm.WORDS] * 2 + [I64] * len(parameters)
        context = unit.begin_function(name, I64, types, -1, is_internal=True)
        emitter, (before, after, *words) = context.emitter, context.emitter.arguments
        emit_predicate = partial(_emit_action_predicate, self._actions, [before, after])
        context = replace(context, emit_action_predicate=emit_predicate)
        scope = EmitScope(
            StateFields(emitter, unit.layout, after), StateFields(emitter, unit.layout, before)
        )
        arguments = _from_arguments(emitter, words, method)
        claim = Claim(ClaimKind.STEP_INVARIANT, method, over_steps=True)
        holds = _emit_claim(context, claim, arguments, scope)
        emitter.builder.ret(emitter.builder.zext(holds, I64))
        return emitter.finalise()


def _from_arguments(
    emitter: FunctionEmitter, words: list[Value], function: Function
) -> list[TypedValue]:
    pairs = zip(words, function.parameters, strict=True)
    return [binding_loops.from_argument(emitter, word, parameter.type) for word, parameter in pairs]


def _unless_skipped(
    emitter: FunctionEmitter, skipped: Value | None, bit: int
) -> AbstractContextManager[object]:
    if skipped is None:
        return nullcontext()
    builder, zero = emitter.builder, emitter.constant(0)
    flag = builder.and_(
        builder.load(builder.gep(skipped, [zero, zero])), emitter.constant(1 << bit)
    )
    return emitter.if_then(builder.icmp_unsigned("==", flag, zero))


def _emit_claim_bit(
    context: LoweringContext, claim: Claim, index: int, mask: Value, scope: EmitScope
) -> None:
    """Emit code that sets the claim's bit if some binding violates it, or reaches a goal."""
    emitter = context.emitter
    builder = emitter.builder
    done = emitter.new_block("judged")

    def check_binding(words: list[Value]) -> None:
        arguments = _from_arguments(emitter, words, claim.function)
        holds = with_temporary_arrays(
            emitter, lambda: _emit_claim(context, claim, arguments, scope)
        )
        sets_bit = holds if claim.kind.is_reachability_goal else builder.not_(holds)
        with emitter.if_then(sets_bit):
            bit = emitter.constant(1 << min(index, RAISED))  # a claim without a bit bails out
            builder.store(builder.or_(builder.load(mask), bit), mask)
            if not context.is_thorough:
                emitter.jump(done)

    binding_loops.for_each_binding(context, scope, claim.function.parameters, check_binding)
    emitter.continue_in(done)


def _emit_claim(
    context: LoweringContext, claim: Claim, argument_values: list[TypedValue], scope: EmitScope
) -> Value:
    """Emit the claim's body for these arguments, and return its truth value."""
    emitter, function = context.emitter, prune_orders(claim.function)
    if not order_sites(claim.function):
        return _emit_claim_body(context, function, argument_values, scope)

    def run(orders: Value, _is_first: Value) -> Value:
        inner = replace(context, orders=orders, memoiser=None)  # A table would hold one order.
        emit = partial(_emit_claim_body, inner, function, argument_values, scope)
        return emitter.builder.zext(with_temporary_arrays(emitter, emit), I64)

    return emitter.differs(emit_in_every_order(emitter, run), 0)


def _emit_claim_body(
    context: LoweringContext,
    function: Function,
    argument_values: list[TypedValue],
    scope: EmitScope,
) -> Value:
    emitter = context.emitter
    names = (parameter.name for parameter in function.parameters)
    arguments = dict(zip(names, argument_values, strict=True))
    done = emitter.new_block("claimed")
    returned = alloca_value(emitter, function.result) if function.result is not None else None
    inner = EmitScope(
        scope.fields,
        scope.before,
        locals=allocate_locals(emitter, function, arguments),
        returned=returned,
        return_block=done,
    )
    emit_body(context, function.body, inner)
    emitter.continue_in(done)
    if returned is None:
        raise Unsupported(function)
    return returned.load(emitter).only


def _emit_action_predicate(
    actions: ActionEmitter,
    states: list[Value],
    context: LoweringContext,
    predicate: Happened | Possible,
    scope: EmitScope,
) -> Value:
    """Emit `happened(action)` or `possible(action)`, and return its truth value.

    `states` holds the addresses of the pre- and post-state, or of one state for a state claim.
    """
    emitter, unit = context.emitter, actions.unit
    builder = emitter.builder
    if predicate.action is None:
        return emitter.true()
    action = unit.spec.action(predicate.action)
    tests_enabled = isinstance(predicate, Possible)
    # In a helper called on `old(self)`, enabledness refers to the pre-state.
    current = states[0] if scope.fields is scope.before else states[-1]
    target = current if tests_enabled else states[-1]
    or_spins = isinstance(predicate, Happened) and predicate.or_spins
    fields = scope.fields if tests_enabled or (or_spins and len(states) == 1) else scope.before
    if not isinstance(fields, StateFields):
        raise Unsupported(predicate)
    out = emitter.alloca_array(unit.layout.words)
    choices = binding_loops.alloca_choice_vector(emitter)
    result, done = emitter.variable(emitter.false()), emitter.new_block("asked")

    def try_step(arguments: list[Value]) -> None:
        status = actions.emit_call(emitter, action, fields, [out, choices, *arguments])
        with emitter.if_then(is_taken(emitter, status)):
            same = states_equal(emitter, unit.layout, out, target)
            if or_spins:
                same = builder.or_(same, states_equal(emitter, unit.layout, out, states[0]))
            with emitter.if_then(builder.not_(same) if tests_enabled else same):
                builder.store(emitter.true(), result)
                if not unit.is_thorough:
                    emitter.jump(done)

    def bind(inner: EmitScope, words: tuple[Value, ...]) -> None:
        """Bind the explicit arguments, then loop over the remaining parameters."""
        position = len(words)
        if position == len(predicate.arguments):
            actions.for_each_instance(context, inner, action, choices, try_step, words)
            return
        parameter = action.function.parameters[position]
        argument = context.emit_value(predicate.arguments[position], scope)
        fits, value = try_convert(emitter, argument, parameter.type)
        with emitter.if_then(fits):
            named = inner.with_bindings({parameter.name: value})
            bind(named, (*words, binding_loops.to_argument(emitter, value)))

    bind(EmitScope(fields), ())
    emitter.continue_in(done)
    return builder.load(result)
