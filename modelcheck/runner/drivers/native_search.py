"""Compile a spec and run the native BFS, widening the layout whenever a value does not fit.

A small search starts again in the wider layout.  A large one keeps its states (see `resumption`).
Both the overflow and that choice depend only on the order of discovery, not on the workers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final

from modelcheck.engines.native.abi.monitor import monitored_claims
from modelcheck.engines.native.abi.packing import unpack_state
from modelcheck.engines.native.abi.state_layout import Layout, state_layout
from modelcheck.engines.native.capacities.widening import (
    Capacities,
    IntermediateValues,
    LayoutOverflow,
)
from modelcheck.engines.native.jit.bailout_diagnosis import BailoutDiagnosis
from modelcheck.engines.native.jit.compiler import Kernel
from modelcheck.engines.native.jit.tiered_compilation import (
    CompiledSpec,
    SharedCode,
    compile_spec,
    first_optimised_level,
)
from modelcheck.engines.native.search import interface
from modelcheck.engines.native.search.bfs import parallel_bfs
from modelcheck.engines.native.search.initial_states import (
    InitialRefinementCheck,
    InitialStates,
    enumerate_initial_states,
)
from modelcheck.engines.native.search.memory import max_budget_bytes
from modelcheck.engines.native.search.monitor import Monitor
from modelcheck.engines.native.search.python_fallback import WideningFallback
from modelcheck.engines.native.search.resumption import Resumption
from modelcheck.engines.options import EngineOptions, Options, OptLevel
from modelcheck.engines.python.hidden_deadlock import masking_actions
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.symmetry_group import SymmetryGroup
from modelcheck.ir.module import Typed
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, Prefix, Progress, stop_reason
from modelcheck.liveness.acyclic.verdicts import confirm_stuck_states
from modelcheck.liveness.early_detection import EarlyCheck
from modelcheck.liveness.native.compilation import LivenessCode
from modelcheck.liveness.result import LivenessResult
from modelcheck.results.verdict import Reason
from modelcheck.semantics.trace import State
from modelcheck.source.frozen import frozen

RESTART_LIMIT: Final = 100_000
"""Generating this many states again takes as long as compiling the code that converts them."""

LEVEL_COST: Final = 100
"""The overhead of a level, in generated states."""

_SAMPLE_SIZE: Final = 24
"""The stored states from which a widening looks ahead."""


@frozen
class SafetySearch:
    """A finished BFS, with what the later phases need of it."""

    result: interface.SearchResult
    code: CompiledSpec
    liveness_code: LivenessCode | None
    fallback: WideningFallback
    initial_states: InitialStates
    initial_batches: list[bytes]
    initial_refinement: InitialRefinementCheck | None
    monitor: Monitor | None


@frozen
class NativeSearch:
    """The BFS that checks safety claims, covers and deadlock.

    With `liveness`, it also monitors or compiles the temporal claims, and checks them early.
    """

    system: TransitionSystem
    group: SymmetryGroup
    options: Options
    native: EngineOptions
    deadline: Deadline
    liveness: EarlyCheck[SafetySearch] | None = None
    on_violation: Callable[[SafetySearch], None] | None = None

    def run(self, capacities: Capacities) -> SafetySearch:
        """Search until the end or a limit.

        Requires: the system's context is active.
        Raises: `Unsupported` if no layout can be compiled; `SymmetryUnsound`; one of
        `STOP_EXCEPTIONS` if the first search does not start.
        """
        furthest = search = self._attempt(capacities.module, None)
        while (overflow := search.result.overflow) is not None:
            try:
                self._widen(capacities, overflow, furthest)
                search = self._attempt(capacities.module, furthest)
            except STOP_EXCEPTIONS as error:
                if furthest.result.store.distinct_count < furthest.result.distinct:
                    raise  # its states have moved
                return _stopped_by(furthest, stop_reason(error))
            # A restart that a limit cuts short must not replace a search that got further.
            if search.result.distinct >= furthest.result.distinct:
                furthest = search
            elif search.result.stopped in interface.NONDETERMINISTIC_STOPS:
                return _stopped_by(furthest, search.result.stopped)
        return search

    def _widen(self, capacities: Capacities, overflow: LayoutOverflow, last: SafetySearch) -> None:
        self.deadline.run_with_limits(
            lambda: capacities.widen(overflow, _sample_states(last.result, last.code.layout))
        )

    def _attempt(self, module: Typed, previous: SafetySearch | None) -> SafetySearch:
        """Search in the layout of `module`, from the states of `previous` if there are many."""
        names, deadline = self.options.properties, self.deadline
        resumption = None if previous is None else self.resumption_from(previous, module)
        is_hot = (
            previous is not None
            and resumption is not None
            and resumption.checkpoint.cpu_seconds > previous.code.tier_up_after_s
        )
        opt_level = first_optimised_level(state_layout(module)) if is_hot else None
        monitor = (
            self._new_monitor() if previous is None or resumption is None else previous.monitor
        )
        code, liveness_code = self._compile(module, opt_level, monitor)
        code, is_symmetric = self.with_reduction(code), self.group.order > 1
        fallback = deadline.run_with_limits(
            lambda: self.new_fallback(
                code,
                is_symmetric=is_symmetric,
                canonical=code.canonicalise,
                compiled=module,
                diagnosis=BailoutDiagnosis(module, self.native.cache, is_thorough=is_symmetric),
            )
        )
        fallback.sample_with(lambda: IntermediateValues(skips_states=True))
        if previous is not None and resumption is not None:
            fallback.take_over(previous.fallback)
        refinement = InitialRefinementCheck(fallback, code) if fallback.claims.refinements else None
        initial = deadline.run_with_limits(lambda: self.initial_states(code, fallback))
        batches: list[bytes] = []
        masking = sum(1 << action for action in masking_actions(self.system.program.module))

        def with_context(result: interface.SearchResult) -> SafetySearch:
            return SafetySearch(
                result, code, liveness_code, fallback, initial, batches, refinement, monitor
            )

        observer: interface.SearchObserver | None = None
        report = self.on_violation
        if (early := self.liveness) is not None and liveness_code is not None:
            observer = EarlyCheck[interface.SearchResult](
                early.detection, lambda result: early.prefix_check(with_context(result))
            )
            if monitor is not None:
                observer = _StuckStateCheck(observer, monitor, with_context)
        config = interface.search_config(module, self.options, self.native, code, masking)
        if (share := self.options.on_compiled) is not None:
            declared, monitored = self.system.program.module, monitor.claims if monitor else ()

            def on_kernel(kernel: Kernel) -> None:
                share(SharedCode(declared, module, code._replace(kernel=kernel), monitored))

            config = replace(config, on_kernel=on_kernel)
        is_cross_checked = self.options.on_searched is not None
        result = parallel_bfs(
            code.kernel,
            code.bits.masks(names),
            _record_initial_states(initial, code.layout, refinement, batches),
            fallback,
            self.configured(
                replace(config, monitor=monitor, records_witnesses=is_cross_checked), code
            ),
            deadline=deadline,
            optimised_kernel=code.compile_optimised,
            has_initial_violation=lambda: refinement is not None and refinement.has_violation,
            resumption=resumption,
            observer=observer,
            on_violation=None if report is None else lambda result: report(with_context(result)),
        )
        return with_context(result)

    # A search that stores other states than the spec's overrides the next four methods.

    def with_reduction(self, code: CompiledSpec) -> CompiledSpec:
        return code

    def new_fallback(self, code: CompiledSpec, **options: Any) -> WideningFallback:  # noqa: ANN401  # those of the class
        names = self.options.properties
        return WideningFallback(self.system, code.layout, code.bits, names, **options)

    def initial_states(self, code: CompiledSpec, fallback: WideningFallback) -> InitialStates:
        return enumerate_initial_states(fallback, self.native.cache)

    def configured(
        self, config: interface.SearchConfig, code: CompiledSpec
    ) -> interface.SearchConfig:
        return config

    def _new_monitor(self) -> Monitor | None:
        module, options = self.system.program.module, self.options
        if self.liveness is None or not options.reduces_liveness:
            return None
        claims = monitored_claims(module, self.group, options.properties)
        return Monitor(module, claims) if claims else None

    def resumption_from(self, previous: SafetySearch, module: Typed) -> Resumption | None:
        search, declared = previous.result, self.system.program.module
        if (
            search.checkpoint is None
            or search.generated + search.depth * LEVEL_COST < RESTART_LIMIT
        ):
            return None
        layout = previous.code.layout
        return Resumption(search, search.checkpoint, layout, declared, module, self.native.cache)

    def _compile(
        self, module: Typed, opt_level: OptLevel | None, monitor: Monitor | None
    ) -> tuple[CompiledSpec, LivenessCode | None]:
        """Compile the spec; in the background, also the liveness code that is surely needed."""
        cache, opt_level = self.native.cache, self.native.opt_level or opt_level
        max_bytes = max_budget_bytes(self.options.limits.memory_bytes)
        liveness_code, monitored = None, () if monitor is None else monitor.claims
        if self.liveness is not None and module.has_temporal_claims(self.options.properties):
            liveness_code = LivenessCode(module, self.options, cache)
        interleaved = () if liveness_code is None or monitored else (liveness_code.generate,)
        code = self.deadline.run_with_limits(
            lambda: compile_spec(
                module, self.group, cache, max_bytes, opt_level, *interleaved, monitored=monitored
            )
        )
        if liveness_code is not None:
            liveness_code.start_compiling()
        return code, liveness_code


@dataclass
class _StuckStateCheck:
    """A `SearchObserver` that adds to the early checks one of each new stuck state."""

    early: EarlyCheck[interface.SearchResult]
    monitor: Monitor
    with_context: Callable[[interface.SearchResult], SafetySearch]
    _checked: int = 0

    @property
    def is_active(self) -> bool:
        return self.early.is_active

    @property
    def next_event_steps(self) -> float:
        return self.early.next_event_steps

    def record_counts(self, search: Prefix, /) -> bool:
        is_due = self.early.record_counts(search)
        return is_due or (self.early.detection.is_long and self.monitor.stuck != self._checked)

    def inspect(
        self, search: interface.SearchResult, progress: Callable[[float], Progress], /
    ) -> bool:
        if self.early.inspect(search, progress):
            return True
        is_new, self._checked = self.monitor.stuck != self._checked, self.monitor.stuck
        check = partial(_check_stuck_states, self.with_context(search), self.monitor)
        return is_new and self.early.detection.check_now(check, search.counts, progress)


def _check_stuck_states(
    search: SafetySearch, monitor: Monitor, _: Prefix, options: Options, deadline: Deadline
) -> LivenessResult:
    paths = ((name, search.result.path(state_id)) for name, state_id in monitor.stuck_states())
    return confirm_stuck_states(paths, search.fallback, search.code.canonicalise, options, deadline)


def _stopped_by(search: SafetySearch, reason: Reason | None) -> SafetySearch:
    return replace(search, result=replace(search.result, stopped=reason, overflow=None))


def _sample_states(search: interface.SearchResult, layout: Layout) -> list[State]:
    """Return the state that overflowed and evenly spaced ones after it, which are the deepest."""
    first, count = search.expanded, search.store.stored_count
    ids = range(first, count, (count - first) // _SAMPLE_SIZE + 1)
    return [unpack_state(search.state(id_), layout) for id_ in ids]


def _record_initial_states(
    initial: InitialStates,
    layout: Layout,
    refinement: InitialRefinementCheck | None,
    batches: list[bytes],
) -> Iterator[bytes]:
    """Yield the batches of initial states, checking refinement and appending them to `batches`."""
    index, size = 0, layout.words * 8
    for batch in initial.batches():
        if refinement is not None:
            for offset in range(0, len(batch), size):
                refinement.check_state(index, batch[offset : offset + size])
                index += 1
        if batch:
            batches.append(batch)
        yield batch
