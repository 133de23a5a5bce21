"""Run the native search in rounds until no dropped message revives, and state what it has shown.

To the rest of the engine, dropping looks like symmetry reduction: `Kernel.canonical` maps a state
to the one that is stored.  But a trace needs the deliveries that lie between the two.
"""

from __future__ import annotations

import ctypes
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Any, Final, cast

from modelcheck.engines.claim_hits import Hit, LocatedHit, is_selected
from modelcheck.engines.model import Transition
from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.claim_bits import SHARED_BIT, assign_claim_bits, with_claims
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec
from modelcheck.engines.native.search.initial_states import InitialStates
from modelcheck.engines.native.search.interface import SearchConfig, Successors
from modelcheck.engines.native.search.python_fallback import WideningFallback
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.python.choice_enumeration import InternedState, use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.replay import complete_by_replay, replay_transitions
from modelcheck.engines.settlement import Settlement, conclude
from modelcheck.engines.shrinking import Shrinker, Transitions
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP, symmetry_group
from modelcheck.ir.claims import STUCK, ClaimKind
from modelcheck.ir.module import Module, Typed
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, ProgressObserver, stop_reason
from modelcheck.results import verdict as verdicts
from modelcheck.results.slowdown import Cause
from modelcheck.results.vacuity import VacuousPass
from modelcheck.results.verdict import Advice, Inconclusive, Reason, Result
from modelcheck.runner.dead_messages.monotonicity import Readers
from modelcheck.runner.dead_messages.networks import Unfit, is_decided
from modelcheck.runner.dead_messages.sampling import Networks, choose_networks, count_members
from modelcheck.runner.dead_messages.tables import Tables, TooManyMessages
from modelcheck.runner.drivers.native import (
    check_initial_orders,
    hand_to_cross_check,
    stored_search,
)
from modelcheck.runner.drivers.native_counterexamples import HitLocation, ResultBuilder
from modelcheck.runner.drivers.native_search import NativeSearch, SafetySearch
from modelcheck.semantics.trace import Trace
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

_MAX_ROUNDS: Final = 30
_FACT_WORDS: Final = (4, 16, 64)
"""The lengths of the bitsets of messages that are tried in turn."""


def search_without_dead_messages(
    program: Program, options: Options, engine: EngineOptions, observer: ProgressObserver | None
) -> Result:
    """Return the result of the reduced search.

    Raises: `Unfit` if the usual search must be used instead; what `native.explore` raises.
    """
    deadline, declared = Deadline.start(options.limits, observer), program.module
    networks = deadline.run_with_limits(partial(choose_networks, program))
    program = replace(program, module=_with_state_claims(declared, options.properties))
    check_initial_orders(program.module, deadline)
    capacities = deadline.run_with_limits(partial(Capacities, program, options.limits.depth))
    for fact_words in _FACT_WORDS:
        rounds = _Rounds(program, networks, options, engine, deadline, fact_words)
        try:
            safety, result = rounds.run(capacities)
        except TooManyMessages:
            continue
        except Unsupported as unsupported:
            raise Unfit(unsupported.message) from None
        has_lost_symmetry = engine.uses_symmetry and symmetry_group(declared).order > 1
        summary = verdicts.DeadMessages(networks.fields, rounds.count, has_lost_symmetry)
        result = _with_undecided(result, declared, networks, options.properties)
        if safety.result.always_enabled:
            result = result.without_advice(Advice.HIDDEN_DEADLOCK, Reason.DROPPED)
        if options.properties is None and options.checks_stuck(declared):
            result = result.without_advice(Advice.STUCK, Reason.DROPPED)
        hand_to_cross_check(safety.fallback.system, safety, result, TRIVIAL_GROUP, options)
        if options.on_stored is not None:
            options.on_stored(stored_search(program.module, safety)._replace(remains=None))
        return conclude(replace(result, dead_messages=summary, safe_depth=None), deadline)
    reason = f"it has more than {64 * _FACT_WORDS[-1]:,} different messages"
    raise Unfit(reason)


def _with_state_claims(module: Module, names: frozenset[str] | None) -> Typed:
    """Return the spec with only those of the selected claims that are about single states."""
    kept = frozenset(
        claim.name
        for claim in module.claims
        if is_selected(claim.name, names) and not (claim.over_steps or claim.kind.spans_states)
    )
    bare = with_claims(Typed(replace(module, temporal=(), fair=(), refinements=())), kept)
    if assign_claim_bits(bare).overflow_states:
        reason = f"it has more than {SHARED_BIT} claims; select fewer with `--property`"
        raise Unfit(reason)
    return bare


def _with_undecided(
    result: Result, module: Module, networks: Networks, names: frozenset[str] | None
) -> Result:
    """Withdraw or add the claims that could see a dropped message.  Raises: `Unfit` for a cover."""
    claims = {claim.name: claim for claim in result.properties}
    reached = result.cover_depths
    kinds = module.claim_kinds() | ({STUCK: ClaimKind.STUCK} if STUCK in (names or ()) else {})
    for name, kind in kinds.items():
        if not (kind.has_counterexamples or kind is ClaimKind.COVER) or not is_selected(
            name, names
        ):
            continue
        claim = module.find_claim(name)
        is_searched = claim is not None and not (claim.over_steps or kind.spans_states)
        if claim is not None and is_searched and is_decided(claim, networks.fields):
            continue
        if kind is ClaimKind.COVER:
            if name not in reached and result.is_search_finished:
                reason = (
                    f"the cover `{name}` may need a dropped message"  # It has no third verdict.
                )
                raise Unfit(reason)
        elif not (is_searched and claims[name].has_violation):
            claims[name] = verdicts.PropertyResult(name, kind, Inconclusive(Reason.DROPPED))
    # A clause that reads a network may be exercised only beside dead messages.
    readers, functions = Readers(frozenset(networks.fields)), module.evaluated_claims()
    seeing = {name for name, function in functions.items() if readers.reads(*function.body)}
    untested = tuple(entry for entry in result.untested if entry.name not in seeing)
    return replace(result, properties=tuple(claims.values()), untested=untested)


@dataclass
class _Rounds:
    """The searches that share their tables, unless a wider layout makes new ones."""

    program: Program
    networks: Networks
    options: Options
    engine: EngineOptions
    deadline: Deadline
    fact_words: int
    count: int = 0
    _tables: Tables | None = None

    def tables_for(self, code: CompiledSpec) -> Tables:
        """Return the tables of a search with this code."""
        if self._tables is None or self._tables.layout != code.layout:
            actions, cache = len(self.program.module.actions), self.engine.cache
            self._tables = Tables(code.layout, self.networks, actions, self.fact_words, cache)
        self._tables.use_kernel(code.kernel)
        return self._tables

    def run(self, capacities: Capacities) -> tuple[SafetySearch, Result]:
        """Search until a round is the last.  Raises: `TooManyMessages`; `Unfit`; `Unsupported`."""
        deadline, options = self.deadline, self.options
        system = deadline.run_with_limits(lambda: TransitionSystem(self.program))
        builder_for = partial(self._builder, Settlement(deadline, options.on_violation))
        search = _Search(
            system,
            TRIVIAL_GROUP,
            replace(options, on_compiled=None),
            replace(self.engine, workers=1),
            deadline,
            rounds=self,
        )
        if options.on_violation is not None:
            search = replace(search, on_violation=lambda at: builder_for(at).confirm_violations())
        with use_context(system.context):
            while (safety := self._last_round(search, capacities)) is None:
                if self.count == _MAX_ROUNDS:
                    reason = f"ignored messages still revive after {_MAX_ROUNDS} searches"
                    raise Unfit(reason)
            counts, builder = safety.result, builder_for(safety)
            deadline.advice.open(
                counts.expanded, counts.generated, is_limited=options.limits_advice
            )
            result = builder.with_vacuity(builder.build_result())
        tables = self.tables_for(safety.code)
        actions = (
            replace(action, taken=action.taken or int(tables.has_removed(index)))
            for index, action in enumerate(result.actions)
        )
        slowdowns = safety.fallback.log.slowdowns
        return safety, replace(result, actions=tuple(actions), slowdowns=slowdowns)

    def _last_round(self, search: _Search, capacities: Capacities) -> SafetySearch | None:
        """Search once; return `None` if a message has revived."""
        safety = search.run(capacities)
        self.count += 1
        if self._tables is None or safety.result.stopped not in {None, Reason.CONSTRAINT}:
            return safety
        try:
            self.deadline.begin_phase("following the dropped messages")
            return None if self.deadline.run_with_limits(self._tables.find_revivals) else safety
        except STOP_EXCEPTIONS as error:
            return replace(safety, result=replace(safety.result, stopped=stop_reason(error)))

    def _builder(self, settlement: Settlement, safety: SafetySearch) -> ResultBuilder:
        # An excluded state has no steps, so what is dropped from it is never delivered.
        readers, search = Readers(frozenset(self.networks.fields)), safety.result
        for bit, claim in enumerate(safety.code.bits.states):
            state = search.first_states.get(bit) if claim.kind.is_selectable else None
            is_excluded = state is not None and search.store.is_excluded(state)
            if is_excluded and readers.reads(*claim.function.body):
                reason = f"`{claim.name}` reads a network in a state that a constraint excludes"
                raise Unfit(reason)
        parts = safety.code, safety.fallback, safety.initial_states, safety.result
        return _Builder(
            self.program, TRIVIAL_GROUP, *parts, None, self.options.properties, settlement
        )


@frozen
class _Search(NativeSearch):
    """The native search, with each new state passed through the tables of the `rounds`."""

    rounds: _Rounds = field(kw_only=True)

    def resumption_from(self, previous: SafetySearch, module: Typed) -> None:
        """Start again after a widening, since the tables are for one layout."""

    def with_reduction(self, code: CompiledSpec) -> CompiledSpec:
        drop = self.rounds.tables_for(code).drop
        return code._replace(kernel=replace(code.kernel, canonical=drop))

    def new_fallback(self, code: CompiledSpec, **options: Any) -> WideningFallback:  # noqa: ANN401  # those of the class
        fallback = _Fallback(
            self.system, code.layout, code.bits, self.options.properties, **options
        )
        fallback.tables = self.rounds.tables_for(code)
        return fallback

    def initial_states(self, code: CompiledSpec, fallback: WideningFallback) -> InitialStates:
        return _InitialStates(super().initial_states(code, fallback), self.rounds.tables_for(code))

    def configured(self, config: SearchConfig, code: CompiledSpec) -> SearchConfig:
        tables = self.rounds.tables_for(code)
        return replace(config, successor_hook=tables.hook, on_kernel=tables.use_kernel)


class _Fallback(WideningFallback):
    tables: Tables

    def expand(self, state: int) -> Successors:
        self.tables.raise_if_failed()  # That too makes the kernel bail out.
        steps, error_position = super().expand(state)
        reduced = [(action, self.tables.successor(state, target)) for action, target in steps]
        return Successors(reduced, error_position)


@frozen
class _InitialStates:
    """The `InitialStates` without their dead messages."""

    whole: InitialStates
    tables: Tables

    @property
    def fallback_reason(self) -> Cause | None:
        return self.whole.fallback_reason

    def batches(self) -> Iterator[bytes]:
        for batch in self.whole.batches():
            buffer = ctypes.create_string_buffer(batch, len(batch))
            for offset in range(0, len(batch), self.tables.layout.words * 8):
                self.tables.drop(ctypes.addressof(buffer) + offset)
            yield buffer.raw

    def transitions_at(self, indexes: Iterable[int]) -> Iterator[Transition]:
        return self.whole.transitions_at(indexes)


class _Builder(ResultBuilder):
    """Puts every dropped delivery into a trace, and then removes the needless steps."""

    def concretise_path(self, path: tuple[int, ...]) -> tuple[list[Transition], InternedState]:
        transitions: list[Transition] = []
        last: InternedState | None = None
        for stored in path:
            transition, state = self._concretise_step(last, stored)
            transitions.append(transition)
            while self._fallback.to_packed(state) != stored:
                transition, state = self._delivery(state, stored)
                transitions.append(transition)
            last = state
        return transitions, last or ()

    def _delivery(self, state: InternedState, stored: int) -> tuple[Transition, InternedState]:
        """Return a step that removes one of the messages that `state` has and `stored` lacks."""
        size = self._message_count(state)
        for step in self._system.successors(state):
            if self._leads_to(state, step, stored) and self._message_count(step.target) < size:
                return step, step.target
        message = "CPython does not deliver a message that the search has dropped"
        raise InternalError(message)

    def _message_count(self, state: InternedState) -> int:
        """Count the members of all sets.  Those outside the networks are in every state alike."""
        values = map(self._system.instances.field_value, range(len(state)), state)
        return sum(map(count_members, values))

    def _replay_hit(self, located: LocatedHit[HitLocation]) -> tuple[Trace, Hit]:
        trace, hit = super()._replay_hit(located)
        model = self._model
        with model.activate():
            path = Shrinker(model).shrink(
                cast("Transitions", replay_transitions(model, trace)), hit
            )
        return complete_by_replay(model, Trace(tuple(map(model.to_step, path))), hit)

    def find_hidden_deadlock(self) -> tuple[VacuousPass, ...]:
        return ()  # It would look up successors that still have dead messages.
