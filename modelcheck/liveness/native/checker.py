"""Check liveness natively, searching again without symmetry reduction if it was used.

The stored quotient graph is unsound for liveness: fairness is per element, and a path through
orbits may permute the elements. Where orbits are large, `liveness.quotient` is used instead.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from copy import copy
from dataclasses import replace
from functools import cache, lru_cache, partial
from itertools import compress
from typing import TYPE_CHECKING, Final, TypeAlias

from modelcheck.engines.native.abi.bailouts import NeedsPythonEngine, Unsupported
from modelcheck.engines.native.abi.claim_bits import select_by_mask
from modelcheck.engines.native.jit.bailout_diagnosis import UNKNOWN_CAUSE, SiteRecorder
from modelcheck.engines.native.jit.tiered_compilation import CompiledSpec, compile_spec
from modelcheck.engines.native.search.bfs import parallel_bfs
from modelcheck.engines.native.search.interface import SearchResult, search_config
from modelcheck.engines.native.search.memory import max_budget_bytes
from modelcheck.engines.native.search.python_fallback import PythonFallback, WideningFallback
from modelcheck.engines.native.search.thread_pool import thread_pool
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.fairness import FairnessConstraint, FairnessEvaluator
from modelcheck.engines.python.parameter_domains import Arguments, claim_bindings
from modelcheck.engines.python.temporal_claims import TemporalInstance, ground_or_reject
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP, is_orbit_minimum, symmetry_group
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module, Typed
from modelcheck.ir.temporal import FairKind
from modelcheck.ir.values import Value
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, Prefix, stop_reason
from modelcheck.liveness import checker
from modelcheck.liveness.automata.buchi import BuchiAutomaton, negate
from modelcheck.liveness.automata.conjuncts import conjuncts
from modelcheck.liveness.automata.graph import FairnessMasks, StateLasso, fairness_masks
from modelcheck.liveness.automata.lasso import StemDag
from modelcheck.liveness.early_detection import EarlyCheck, EarlyDetection, PrefixCheck
from modelcheck.liveness.lasso_finder import LassoResult, PythonStateGraph
from modelcheck.liveness.native import emptiness
from modelcheck.liveness.native.compilation import LivenessCode
from modelcheck.liveness.native.kernel_struct import (
    LETTER_BITS,
    BuchiTables,
    LivenessField,
    tabulate_automaton,
)
from modelcheck.liveness.native.pipeline import Pipeline
from modelcheck.liveness.result import LivenessResult
from modelcheck.passes.temporal_analysis import ANY_BEHAVIOUR, witness_claim
from modelcheck.results.slowdown import Cause, Effect, Slowdown
from modelcheck.results.verdict import Advice, PropertyResult, Reason
from modelcheck.semantics.ltl import Formula, GroundAtom, GroundFormula
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from modelcheck.liveness.native.entry_points import CompiledPredicates


_NATIVE_THRESHOLD: Final = 1000
"""Below this many states, CPython finds lassos as fast as native code, so no note is given."""

_RECOMPILE_THRESHOLD: Final = 1 << 17
"""Evaluating the claims on this many steps takes as long as recompiling without them."""

_MAX_FAIRNESS_SETS: Final = 62
"""The most active fairness constraints: each needs a bit of one word."""

_MAX_PROPOSITIONS_AHEAD: Final = 6
"""A Büchi table is exponential in these. No claim waits for a larger one of a later claim."""

_Key: TypeAlias = tuple[str, int | None, tuple[Value, ...], GroundFormula | None]
"""The name, premise, arguments and conjunct of a claim instance."""


@frozen
class CompleteSearch:
    """A search without symmetry reduction, and the decoder of its states."""

    result: SearchResult
    fallback: PythonFallback


@frozen
class ReducedSearch:
    """The code of a symmetry-reduced search, and an upper bound on the unreduced steps."""

    module: Typed
    """The form of the spec that was compiled."""
    code: CompiledSpec
    steps: int


def check_liveness_natively(
    system: TransitionSystem,
    options: Options,
    native: EngineOptions,
    deadline: Deadline,
    stopped: Reason | None,
    initial: Sequence[bytes],
    searched: CompleteSearch | ReducedSearch,
    code: LivenessCode,
    detection: EarlyDetection | None = None,
) -> LivenessResult:
    """Return the liveness verdicts after the safety search `searched`.

    `stopped` is why that search was cut short, if it was. `initial` has the packed initial states.
    With `detection`, a second search looks for lassos as it goes.

    Requires: the system's context is active.
    """
    module, names = system.program.module, options.properties
    if stopped is not None and stopped not in checker.PARTIAL_GRAPH_REASONS:
        return checker.unchecked_liveness_result(module, names, stopped)

    def search_all(reduced: ReducedSearch) -> CompleteSearch:
        return _search_all_states(
            system, options, native, deadline, initial, reduced, code, detection
        )

    try:
        complete = searched if isinstance(searched, CompleteSearch) else search_all(searched)
    except STOP_EXCEPTIONS as end:
        return checker.unchecked_liveness_result(module, names, stop_reason(end))
    liveness = _check_stored_graph(system, options, deadline, complete, code, native.threads)
    if searched is complete:
        return liveness
    if detection is not None:
        check = _prefix_check(system, complete, code)
        liveness = detection.finish(
            liveness, complete.result.stopped, complete.result.counts, check
        )
    return replace(liveness, states=complete.result.distinct)


def _prefix_check(
    system: TransitionSystem, searched: CompleteSearch, code: LivenessCode
) -> PrefixCheck:
    def check(prefix: Prefix, options: Options, deadline: Deadline) -> LivenessResult:
        result = deadline.run_with_limits(lambda: searched.result.truncated(prefix))
        truncated = replace(searched, result=result)
        # Diagnosing a bailout replaces the predicates, which later checks still need.
        return _check_stored_graph(system, options, deadline, truncated, copy(code))

    return check


def _check_stored_graph(
    system: TransitionSystem,
    options: Options,
    deadline: Deadline,
    searched: CompleteSearch,
    code: LivenessCode,
    workers: int = 1,
) -> LivenessResult:
    """Check liveness natively, falling back to CPython where that is not possible."""
    module, names, result = system.program.module, options.properties, searched.result
    if result.stopped is not None and result.stopped not in checker.PARTIAL_GRAPH_REASONS:
        return checker.unchecked_liveness_result(module, names, result.stopped)
    graph = _StoredGraph(searched, system)
    cut_starts = cache(graph.cut_starts)
    settled: dict[str, PropertyResult] = {}
    with thread_pool(1) as pool:

        def halt() -> None:
            result.arrays.set_halt(is_halted=True)

        def call(function: Callable[[], int]) -> int:
            result.arrays.set_halt(is_halted=False)
            return pool.run_all(halt, function)[0]

        def check_with(finder: NativeLassoFinder | None) -> LivenessResult:
            return checker.check_liveness(
                system, graph, cut_starts, options, result.stopped, deadline, finder, settled
            )

        def check_natively(kernel: emptiness.LivenessKernel, workers: int) -> LivenessResult:
            with closing(Pipeline(workers, len(graph), deadline)) as pipeline:
                arguments = module, code.predicates, kernel, result, graph.starts, call, pipeline
                finder = deadline.run_with_limits(partial(NativeLassoFinder, *arguments))
                if pipeline.workers > 1:
                    deadline.run_with_limits(partial(finder.schedule, system, names))
                return check_with(finder)

        def diagnose_bailout() -> Cause:
            """Repeat the native check with instrumented predicates."""
            sites: list[Cause] = []
            code.generate_predicates(options, sites)
            functions = code.load_kernel(result)
            recorder = SiteRecorder(functions.engine, sites)
            with suppress(NeedsPythonEngine):
                check_natively(functions, 1)
            return recorder.take_cause() or searched.fallback.log.expansion_cause or UNKNOWN_CAUSE

        try:
            kernel = deadline.run_with_limits(partial(code.load_kernel, result))
            return check_natively(kernel, workers)
        except (Unsupported, NeedsPythonEngine) as error:
            if system.program.is_interpreted:  # The interpreter may miss what caused a bailout.
                raise
            liveness = check_with(None)
            if len(graph) < _NATIVE_THRESHOLD:
                return liveness
            cause = error.cause if isinstance(error, Unsupported) else UNKNOWN_CAUSE
            if isinstance(error, NeedsPythonEngine):
                cause = deadline.advise(Advice.SPEED, diagnose_bailout) or cause
            return replace(liveness, slowdowns=(Slowdown(cause, (Effect.LIVENESS,)),))
        except STOP_EXCEPTIONS as end:
            return checker.unchecked_liveness_result(module, names, stop_reason(end))


def _search_all_states(
    system: TransitionSystem,
    options: Options,
    native: EngineOptions,
    deadline: Deadline,
    initial: Sequence[bytes],
    reduced: ReducedSearch,
    liveness_code: LivenessCode,
    detection: EarlyDetection | None,
) -> CompleteSearch:
    """Explore every state, ignoring violations.

    For a large model, the spec is recompiled without its claims.
    """
    module, code = reduced.module, reduced.code
    if reduced.steps > _RECOMPILE_THRESHOLD:
        constraints = module.claims_of_kind(ClaimKind.CONSTRAINT)
        module = Typed(replace(module, claims=constraints, temporal=(), fair=(), refinements=()))
        max_bytes = max_budget_bytes(options.limits.memory_bytes)
        code = deadline.run_with_limits(
            partial(compile_spec, module, TRIVIAL_GROUP, native.cache, max_bytes, native.opt_level)
        )
    no_claims = frozenset[str]()
    # Only a limit on states leads beyond the orbits that fit; an overflow is then that limit.
    fallback = deadline.run_with_limits(
        partial(WideningFallback, system, code.layout, code.bits, no_claims, compiled=module)
    )
    exhaustive = replace(options, keep_going=True, properties=no_claims)
    config = replace(search_config(module, exhaustive, native, code, 0), ignores_symmetry=True)
    masks = code.bits.masks(no_claims)
    early = None
    if detection is not None:
        detection.begin_second_search()
        early = EarlyCheck[SearchResult](
            detection,
            lambda result: _prefix_check(system, CompleteSearch(result, fallback), liveness_code),
        )
    kernel, optimise = code.kernel, code.compile_optimised
    result = parallel_bfs(
        kernel,
        masks,
        initial,
        fallback,
        config,
        deadline=deadline,
        optimised_kernel=optimise,
        observer=early,
    )
    return CompleteSearch(result, fallback)


class _StoredGraph:
    """The `StateGraph` of a native state store."""

    def __init__(self, searched: CompleteSearch, system: TransitionSystem) -> None:
        self._result, self._fallback, self._system = searched.result, searched.fallback, system
        initial = self._result.store.included_initial_ids()
        self.starts = [state_id for state_id in initial if state_id < self._result.expanded]
        self._decoded: dict[int, InternedState] = {}
        self._explored: PythonStateGraph | None = None

    def __len__(self) -> int:
        return self._result.store.stored_count

    def state(self, state_id: int, /) -> InternedState:
        state = self._decoded.get(state_id)
        if state is None:
            state = self._fallback.to_interned(self._result.state(state_id))
            self._decoded[state_id] = state
        return state

    def cut_starts(self) -> list[InternedState]:
        """Return the initial states that were not expanded."""
        expanded, initial = set(self.starts), self._result.store.initial_ids()
        return [self.state(state_id) for state_id in initial if state_id not in expanded]

    def path(self, state_id: int, /) -> list[int]:
        return self._result.store.path_to(state_id)

    def successors(self, state_id: int, /) -> tuple[int, ...]:
        """Compute successors in CPython, which first decodes every state."""
        if self._explored is None:
            store = self._result.store
            states = [self.state(id_) for id_ in range(self._result.expanded)]
            ids = {state: id_ for id_, state in enumerate(states) if not store.is_excluded(id_)}
            predicates, cuts = self._system.predicates, self._fallback.claims.excludes_step
            self._explored = PythonStateGraph(states, ids, self.starts, self.path, predicates, cuts)
        return self._explored.successors(state_id)


def _key(instance: TemporalInstance) -> _Key:
    arguments = tuple(map(to_value, instance.arguments))
    return instance.name, instance.premise, arguments, instance.conjunct


def _tabulate_negation(formula: Formula, proposition_count: int) -> BuchiTables:
    return tabulate_automaton(BuchiAutomaton(negate(formula)), proposition_count)


class NativeLassoFinder:
    """Finds lassos with the native kernel, in a store without symmetry reduction."""

    def __init__(
        self,
        module: Module,
        predicates: CompiledPredicates,
        kernel: emptiness.LivenessKernel,
        result: SearchResult,
        starts: Sequence[int],
        call: emptiness.InterruptibleCall,
        pipeline: Pipeline,
    ) -> None:
        """Build the edges of the state graph.

        Raises: `NeedsPythonEngine` if compiled code bails out, as does every other method.
        """
        self._module, self._predicates, self._starts = module, predicates, starts
        self._group = symmetry_group(module, for_liveness=True)
        is_fault = [action.fault for action in module.actions]
        self._graph = emptiness.CsrStateGraph(result, kernel, call, is_fault)
        self._graph.build_edges()
        self._latest: tuple[object, emptiness.NativeProduct] | None = None
        """The key of a claim instance, and its product.  There is one, as all share the labels."""
        self._pipeline = pipeline
        self._schedule: list[_Key] = []
        self._tabulate = lru_cache(pipeline.workers)(_tabulate_negation)
        """The bindings of a claim usually share their formula."""
        self._has_tables = cache(self._try_tabulating)

    def schedule(self, system: TransitionSystem, names: frozenset[str] | None) -> None:
        """List the bindings of these claims in the order of their checks, to work ahead on them."""
        for claim in self._module.liveness_claims(names):
            bindings = claim_bindings(claim.head, system.program)
            for arguments in filter(self.is_representative_binding, bindings):
                self._schedule.append((claim.name, None, tuple(map(to_value, arguments)), None))

    def split(self, instance: TemporalInstance) -> list[TemporalInstance]:
        """Return the conjuncts of an instance if its automaton is too large, and else itself."""
        ground = self._ground(_key(instance))
        if self._has_tables(ground.formula, len(ground.conditions)):
            return [instance]
        # A violation of one conjunct must not hide that a proposition of a later one raises.
        self._scan_propositions(ground.conditions)
        return [*map(instance.with_conjunct, conjuncts(ground))]

    def _try_tabulating(self, formula: Formula, proposition_count: int) -> bool:
        with suppress(Unsupported):
            self._tabulate(formula, proposition_count)
            return True
        return False

    def find(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        *,
        needs_cycle: bool = False,
    ) -> LassoResult:
        product = self._product_for(instance)
        find = product.find_fair_cycle if needs_cycle else product.find_fair_lasso
        lasso = find(self._activate_fairness(constraints, fairness))
        self._graph.raise_if_bailed_out()
        if lasso is not None or needs_cycle:
            return LassoResult(lasso, frozenset())
        blocking = self._graph.context[LivenessField.BLOCKING]
        named = select_by_mask(self._predicates.names, blocking)
        actions = compress(self._module.actions, self._graph.blocking_actions())
        named += (action.name for action in actions)
        return LassoResult(None, frozenset(named))

    def fair_states(
        self,
        instance: TemporalInstance,
        constraints: Sequence[FairnessConstraint],
        fairness: FairnessEvaluator,
        size: int,
    ) -> list[int] | None:
        product = self._product_for(instance)
        states = product.fair_states(self._activate_fairness(constraints, fairness), size)
        self._graph.raise_if_bailed_out()
        return states

    def _activate_fairness(
        self, constraints: Sequence[FairnessConstraint], fairness: FairnessEvaluator
    ) -> FairnessMasks:
        on_edges = fairness.kinds.keys() & self._predicates.edge_names
        with_bits = fairness.kinds.keys() - on_edges
        names = sum(1 << self._predicates.names.index(name) for name in with_bits)
        self._graph.set_fairness(
            self._table_entries(constraints),
            self._candidates(constraints),
            names,
            excludes_faults=fairness.excludes_faults,
        )
        if self._predicates.edge_names:
            self._graph.set_fair_actions([x.name in on_edges for x in self._module.actions])
        methods = {method.name for method in self._module.fair}
        self._graph.context[LivenessField.ACTION_MASK] = sum(
            1 << bit for bit, constraint in enumerate(constraints) if constraint.name not in methods
        )
        kinds: tuple[FairKind, ...] = tuple(constraint.kind for constraint in constraints)
        return fairness_masks(kinds, self._graph)

    def bad_prefix(self, instance: TemporalInstance) -> list[int] | None:
        return self._product_for(instance).bad_prefix(self._starts)

    def stem_dag(self, lasso: StateLasso) -> StemDag:
        if self._latest is None:
            message = "stems were requested before any lasso search"
            raise InternalError(message)
        return self._latest[1].stem_dag(lasso)

    def satisfiable_propositions(self, instance: TemporalInstance, _: GroundFormula) -> int:
        if self._latest is None or self._latest[0] != _key(instance):
            return self._scan_propositions(self._ground(_key(instance)).conditions)
        return self._graph.satisfiable_propositions()

    def _scan_propositions(self, atoms: Sequence[GroundAtom]) -> int:
        """Evaluate any number of atoms at all positions; return the mask of those that hold."""
        self._latest, satisfiable = None, 0
        for begin in range(0, len(atoms), LETTER_BITS):
            self._graph.label_positions(*self._labelling(atoms[begin : begin + LETTER_BITS]))
            satisfiable |= self._graph.satisfiable_propositions() << begin
        return satisfiable

    def _labelling(self, atoms: Sequence[GroundAtom]) -> tuple[list[list[int]], bool]:
        """Return the table entries of the atoms, and whether any of them reads the step."""
        entries = [*map(self._predicates.proposition_entry, atoms)]
        return entries, any(map(self._predicates.is_step_dependent, atoms))

    def nonempty_constraints(
        self, constraints: Sequence[FairnessConstraint]
    ) -> list[FairnessConstraint]:
        nonempty: list[FairnessConstraint] = []
        for begin in range(0, len(constraints), _MAX_FAIRNESS_SETS):
            batch = constraints[begin : begin + _MAX_FAIRNESS_SETS]
            self._graph.set_fairness(self._table_entries(batch), self._candidates(batch), 0)
            taken = self._graph.nonempty_constraints(len(batch))
            self._graph.raise_if_bailed_out()
            nonempty += select_by_mask(batch, taken)
        return nonempty

    def is_representative_binding(self, arguments: Arguments) -> bool:
        """Return whether the binding is the least of its orbit; the others are symmetric."""
        return is_orbit_minimum(tuple(map(to_value, arguments)), self._group)

    def _candidates(self, constraints: Sequence[FairnessConstraint]) -> list[int]:
        """Return, for each action, the mask of the constraints that its steps may take."""
        actions = self._module.actions
        # Any step may take the constraint of a method, or one that spins or expires.
        own = {
            action.name: 0 for action in actions if not action.may_spin and action.expiry is None
        }
        shared = 0
        for bit, constraint in enumerate(constraints):
            if constraint.name in own:
                own[constraint.name] |= 1 << bit
            else:
                shared |= 1 << bit
        return [own.get(action.name, 0) | shared for action in actions]

    def _table_entries(self, constraints: Sequence[FairnessConstraint]) -> list[list[int]]:
        if len(constraints) > _MAX_FAIRNESS_SETS:
            message = f"{len(constraints)} fairness constraints are active at once"
            raise Unsupported(message)
        return [self._predicates.fairness_entry(constraint) for constraint in constraints]

    def _product_for(self, instance: TemporalInstance) -> emptiness.NativeProduct:
        key = _key(instance)
        if self._latest is None or self._latest[0] != key:
            self._latest = None  # frees the old product first
            upcoming: Sequence[_Key] = ()
            if key in self._schedule:
                index = self._schedule.index(key)
                upcoming = self._schedule[index + 1 : index + self._pipeline.workers]
            plan = partial(self._plan_product, instance.name)
            self._latest = key, self._pipeline.product(self._graph, key, upcoming, plan)
        return self._latest[1]

    def _ground(self, key: _Key) -> GroundFormula:
        name, premise, arguments, conjunct = key
        claims = {**self._predicates.claims, ANY_BEHAVIOUR.name: ANY_BEHAVIOUR}
        claim = witness_claim(claims[name], premise)
        names = (parameter.name for parameter in claim.parameters)
        binding = tuple(zip(names, arguments, strict=True))
        return conjunct or ground_or_reject(claim, binding)

    def _plan_product(self, current_claim: str, key: _Key) -> emptiness.ProductPlan:
        name, ground = key[0], self._ground(key)
        if name != current_claim and len(ground.conditions) > _MAX_PROPOSITIONS_AHEAD:
            message = "the automaton is too large to build ahead"
            raise Unsupported(message)
        return emptiness.ProductPlan(
            self._tabulate(ground.formula, len(ground.conditions)),
            *self._labelling(ground.conditions),
            self._starts,
        )
