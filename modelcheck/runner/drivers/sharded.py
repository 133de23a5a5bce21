"""Run the safety search of the native engine on shards, in a store or on a cluster.

The verdicts and the lengths of the shortest counterexamples are those of the search in memory,
however the work is divided or interrupted. So are the distinct states, generated states and depth
of a complete search. `docs/how-to/scale.md` has the limits on liveness and hidden deadlocks. These
differences remain:

- A counterexample may be another shortest one.
- `--max-states` ends the search after the level that exceeds it.
- Traces, also those of covers, are rebuilt after the search. A violation gets `OVERTIME_S` past a
  limit for that. Otherwise a limit in this phase makes the result inconclusive, and the next run
  goes on with the traces. The claims still hold if the search was exhaustive, met no constraint and
  found no violation.
- A cover that raises in one state, and is first reached in another of the same level, always gives
  an evaluation error. In memory, that depends on which state is found first.
- The rate in a progress report is the average of this run.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import cache, partial
from itertools import accumulate
from math import inf

from modelcheck.engines.native.abi.kernel_structs import DEADLOCK, RAISED
from modelcheck.engines.native.abi.monitor import BACK_EDGE, MISSED, Fact, fact, monitored_claims
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.search.branches import BranchTracer
from modelcheck.engines.native.search.interface import NONDETERMINISTIC_STOPS
from modelcheck.engines.native.search.state_store import evenly_spaced
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.engines.python.choice_enumeration import use_context
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.settlement import Settlement
from modelcheck.engines.sharded.cluster import Cluster, LocalCluster, NodeLost
from modelcheck.engines.sharded.coordinator import Coordinator, ShardedSearch
from modelcheck.engines.sharded.messages import STUCK
from modelcheck.engines.sharded.node import Node
from modelcheck.engines.sharded.record import FINAL_ERROR, STEP_ERROR, SearchRecord, sum_slowdowns
from modelcheck.engines.sharded.spec_code import SpecCode
from modelcheck.engines.sharded.store.checkpoint import store_identity
from modelcheck.engines.sharded.store.folder import StoreFolder
from modelcheck.engines.sharded.stored_levels import summarise
from modelcheck.engines.symmetry_group import SymmetryGroup
from modelcheck.host.interrupts import current_latch
from modelcheck.ir.bit_width import set_bits
from modelcheck.ir.claims import IMPLICIT_CLAIMS
from modelcheck.ir.module import Module, Typed
from modelcheck.limits import OVERTIME_S, CancelledError, Deadline, Progress
from modelcheck.liveness.acyclic.verdicts import confirm_stuck_states, decide
from modelcheck.liveness.checker import inconclusive_liveness
from modelcheck.liveness.result import LivenessResult, merge_results
from modelcheck.liveness.safety_vacuity import SAMPLE_SIZE, packed_wasteful_ghosts
from modelcheck.passes.effects import unused_ghosts
from modelcheck.passes.liveness_to_safety import obligations
from modelcheck.passes.shift_normalisation import normalise_shifts
from modelcheck.results.slowdown import Effect, Slowdown, merge_slowdowns
from modelcheck.results.verdict import (
    Completeness,
    Inconclusive,
    PropertyResult,
    Reason,
    Result,
    Sharding,
    Symmetry,
)
from modelcheck.runner.drivers.native_counterexamples import ResultBuilder
from modelcheck.runner.drivers.python import empty_result
from modelcheck.runner.drivers.searched import (
    NativeSample,
    Remains,
    Searched,
    SearchTree,
    StoredSearch,
    Visited,
)
from modelcheck.semantics.interpreter.environment import Presumptions


def check_sharded(
    program: Program,
    group: SymmetryGroup,
    options: Options,
    native: EngineOptions,
    deadline: Deadline,
    capacities: Capacities,
) -> tuple[Result, bool]:
    """Return the result, and whether one of the claims that share a bit is violated.

    A claim that needs the state graph is inconclusive, unless the liveness monitor decides it.
    Raises: `Unsupported`; `ConfigError` for a store or a cluster that cannot be used.
    """
    module, names = program.module, options.properties
    system = deadline.run_with_limits(lambda: TransitionSystem(program))
    monitored = monitored_claims(module, group, names)
    unchecked = inconclusive_liveness(module, names, Reason.NOT_SHARDED)
    with ExitStack() as resources, use_context(system.context):
        folder = None
        if native.store is not None:
            identity = store_identity(module, names, is_symmetric=native.uses_symmetry)
            forms = partial(_searched_forms, program)
            identity = replace(
                identity,
                presumptions=program.presumptions,
                stored_forms=forms,
                is_speculative=program.is_speculative,
                syntax=cache(program.syntax),
            )
            folder = resources.enter_context(StoreFolder.open(native.store, identity))
            if folder.why_emptied is not None:
                again = f"searching again: {folder.why_emptied}"
                deadline.report(lambda at: Progress(0, 0, 0, 0, at, again, Sharding()))
        if unmonitored := [claim.name for claim in unchecked if claim.name not in monitored]:
            note = (
                f"{', '.join(unmonitored)} will be inconclusive:"
                f" this kind of liveness is checked only {_with_state_graph(native)}"
            )
            deadline.report(lambda seconds: Progress(0, 0, 0, 0, seconds, note, Sharding()))
        with current_latch().shield(is_on=False):
            cluster = _enter_cluster(native, resources)
        search = ShardedSearch(
            system,
            group,
            options,
            native,
            deadline,
            cluster,
            folder,
            monitored,
            partial(_is_settled, module, monitored, names),
        )
        coordinator = Coordinator(search, capacities)
        stopped = coordinator.run(SAMPLE_SIZE if unused_ghosts(module) else 0)
        result, is_shared_bit_set = _build_result(search, coordinator, stopped)
        liveness, why = _check_liveness(search, coordinator, result.stopped, unchecked)
        if options.on_stored is not None:
            options.on_stored(StoredSearch([0, *accumulate(coordinator.level_sizes)]))
        if options.on_searched is not None and (code := coordinator.code) is not None:
            states = coordinator.deep_sample
            sample = NativeSample(
                code.compiled.kernel,
                code.fallback,
                coordinator.group,
                code.initial_states,
                lambda size: [states[index] for index in evenly_spaced(len(states), size)],
            )
            searched = Searched(system, None, sample)
            # The search for claims that share a bit needs the cluster for itself.
            if result.is_search_finished and not is_shared_bit_set:
                visited = Visited(result.statistics.distinct, partial(_find_missing, cluster))
                if options.remains is not None and coordinator.record.lost_symmetry is None:
                    visited = visited._replace(tree=_witness_tree(options.remains, code))
                searched = Searched(system, visited, sample, resources.pop_all().close)
            options.on_searched(searched)
    result = replace(
        result,
        sharding=coordinator.sharding,
        slowdowns=_slowdowns(coordinator),
        note=_stop_note(coordinator, stopped, native) or why,
    )
    return merge_results(result, liveness), is_shared_bit_set


def _with_state_graph(native: EngineOptions) -> str:
    return "with more memory" if native.is_compressed else "without `--store` and `--cluster`"


def _witness_tree(remains: Remains, code: SpecCode) -> SearchTree:
    """Return a tree whose ids are the witnesses of an earlier search, in the layout of `code`."""
    paths, tracer = remains.paths, BranchTracer(code.compiled.kernel)
    convert = cache(partial(code.reencode, old=remains.layout))

    def path_to(end: int) -> list[int]:
        return [convert(state) for state in paths[end]]

    branches = {end: tracer.branches(convert(path[-1]), end) for end, path in enumerate(paths)}
    levels = max(map(len, paths), default=1)
    starts = [bisect_right(paths, depth, key=len) for depth in range(levels + 1)]
    return SearchTree(starts, path_to, branches.copy, tracer.runs)


def _searched_forms(
    program: Program, recorded: Presumptions | None
) -> Iterator[tuple[Typed, Presumptions | None]]:
    for whole, presumptions in program.stored_forms(recorded):
        yield Typed(_as_searched(whole, program)), presumptions


def _as_searched(whole: Module, program: Program) -> Module:
    """Return the module that an earlier run searched in place of the program's."""
    module = program.module
    kept = module.claim_kinds()
    outdated = replace(
        whole,
        claims=tuple(claim for claim in whole.claims if claim.name in kept),
        temporal=tuple(claim for claim in whole.temporal if claim.name in kept),
        refinements=tuple(mapping for mapping in whole.refinements if mapping.name in kept),
        fair=whole.fair if module.fair else (),
    )
    return normalise_shifts(Typed(outdated)) if module.normalised else outdated


def _find_missing(cluster: Cluster, states: Sequence[int]) -> set[int]:
    try:
        return {*states}.difference(*cluster.call(Node.find_stored, states))
    except NodeLost:
        raise CancelledError(Reason.NODE_LOST) from None


def _is_settled(
    module: Module, monitored: tuple[str, ...], names: frozenset[str] | None, facts: int
) -> bool:
    """Return whether only temporal claims are selected, and each has a counterexample."""
    violated = fact(facts, Fact.STUCK) & ~fact(facts, Fact.ESCAPED)
    if not violated or facts & MISSED:
        return False
    parts = obligations(module, monitored)
    return names == {parts[bit].claim.name for bit in set_bits(violated)}  # pyright: ignore[reportUnnecessaryComparison]


def _check_liveness(
    search: ShardedSearch,
    coordinator: Coordinator,
    stopped: Reason | None,
    unchecked: tuple[PropertyResult, ...],
) -> tuple[LivenessResult, str | None]:
    """Replace `unchecked` verdicts by those of the monitor; also return why some are left."""
    code, record, monitored = coordinator.code, coordinator.record, search.monitored
    if code is None or not monitored:
        return LivenessResult(unchecked), None
    program, facts = search.system.program, record.facts
    liveness = LivenessResult(())
    if facts & MISSED:
        why = "compiled code cannot evaluate a condition"
    elif STEP_ERROR in record.state_hits:  # the monitor may not have seen its source
        why = "a step raises an exception"
    elif facts & BACK_EDGE:
        why = "some step does not lead one level deeper, so the states may have a cycle"
    elif search.options.needs_fairness or not record.total.distinct:
        why = "this check needs the state graph"
    else:
        liveness = decide(program, monitored, facts, stopped)
        why = "safety checks do not decide it"
    summary = summarise(record, code, stopped, ())
    paths = (
        (part.claim.name, summary.path(summary.first_states[key]))
        for key, part in enumerate(obligations(program.module, monitored), STUCK)
        if key in summary.first_states
    )
    deadline = search.deadline
    if any(key >= STUCK for key in summary.first_states):
        deadline = deadline.after_limit(OVERTIME_S, inf)
    violations = confirm_stuck_states(
        paths, code.fallback, code.compiled.canonicalise, search.options, deadline
    )
    verdicts = {claim.name: claim for claim in (*liveness.properties, *violations.properties)}
    left = [name for name in monitored if name not in verdicts]
    note = None
    if stopped not in {None, Reason.CONSTRAINT}:  # a longer search may decide them
        unfinished = inconclusive_liveness(program.module, frozenset(left), stopped)  # pyright: ignore[reportArgumentType]
        verdicts |= {claim.name: claim for claim in unfinished}
    elif left:
        note = f"check {', '.join(left)} {_with_state_graph(search.native)}: {why}"
    properties = tuple(verdicts.get(claim.name, claim) for claim in unchecked)
    return replace(liveness, properties=properties), note


def _enter_cluster(native: EngineOptions, resources: ExitStack) -> Cluster:
    if native.cluster is None:
        return resources.enter_context(LocalCluster())
    from modelcheck.engines.sharded.ray.ray_cluster import open_cluster  # seldom needed

    return resources.enter_context(open_cluster(native.cluster, native.workers))


def _build_result(
    search: ShardedSearch, coordinator: Coordinator, stopped: Reason | None
) -> tuple[Result, bool]:
    program, names = search.system.program, search.options.properties
    record, code, group = coordinator.record, coordinator.code, coordinator.group
    if code is None:
        empty = empty_result(program, search.options, stopped or Reason.INTERRUPTED)
        symmetry = Symmetry(group.names, group.order)
        empty = replace(empty, statistics=record.statistics, engine="native", symmetry=symmetry)
        return empty, False
    summary, fallback = summarise(record, code, stopped, coordinator.sample), code.fallback
    fallback.raisers |= record.raisers
    builder = ResultBuilder(
        program,
        group,
        code.compiled,
        fallback,
        code.initial_states,
        summary,
        code.initial_refinement,
        names,
        Settlement(search.deadline, search.options.on_violation),
    )
    result = builder.with_vacuity(builder.build_result())
    if stopped in NONDETERMINISTIC_STOPS:
        result = _with_untraced_violations(result, record, code, stopped)
    if result.stopped in {Reason.TIME, Reason.INTERRUPTED} and _do_all_claims_hold(coordinator):
        holds = Completeness(result.method, None).verdict()  # only traces of covers are missing
        properties = tuple(replace(claim, verdict=holds) for claim in result.properties)
        result = replace(result, properties=properties)
    ghosts = packed_wasteful_ghosts(program.module, summary.states, code.layout)
    return replace(result, unused_ghosts=ghosts), summary.sets_shared_bit(code.compiled.bits)


def _with_untraced_violations(
    result: Result, record: SearchRecord, code: SpecCode, stopped: Reason
) -> Result:
    """Add, as unconfirmed, the violations whose paths were not found in time."""
    bits, masks, record = code.compiled.bits, code.program.masks, record.with_level_closed()
    names = {bit: claim.name for bit, claim in enumerate(bits.states)}
    names |= dict.fromkeys((RAISED, STEP_ERROR, FINAL_ERROR), "evaluation")
    if masks.violations >> DEADLOCK & 1:
        names[DEADLOCK] = "deadlock"
    found = [
        (names[bit], hit.depth + 1 if bit == STEP_ERROR else hit.depth)
        for bit, hit in record.state_hits.items()
        if bit in names
    ]
    names = {bit: claim.name for bit, claim in enumerate(bits.steps)} | {RAISED: "evaluation"}
    steps = record.step_hits.items()
    found += [(names[bit], source.depth + 1) for bit, (source, _) in steps if bit in names]
    claims = {claim.name: claim for claim in result.properties}
    kinds = {claim.name: claim.kind for claim in result.properties} | IMPLICIT_CLAIMS
    for name, depth in found:
        if name in kinds and name not in result.violated:
            verdict = Inconclusive(stopped, unconfirmed_depth=depth)
            claims[name] = PropertyResult(name, kinds[name], verdict)
            result = replace(result, properties=tuple(claims.values()), safe_depth=None)
    return result


def _do_all_claims_hold(coordinator: Coordinator) -> bool:
    """Return whether the search was exhaustive, and found no violation and no error."""
    record = coordinator.record
    is_exhaustive = coordinator.has_ended and not record.frontier and not record.total.excluded
    return is_exhaustive and not coordinator.has_violation and not record.raisers


def _stop_note(
    coordinator: Coordinator, stopped: Reason | None, native: EngineOptions
) -> str | None:
    if stopped is Reason.NODE_LOST:
        return coordinator.last_loss
    if coordinator.is_repartitioning and stopped is Reason.TIME:
        return (
            "the states were being converted to a wider layout, which must fit into one run;"
            " allow more time"
        )
    if not coordinator.has_ended or stopped not in NONDETERMINISTIC_STOPS:
        return None
    fix = "allow more time" if native.store is None else "run the same command again to finish"
    return f"the search had ended, and its traces were being rebuilt; {fix}"


def _slowdowns(coordinator: Coordinator) -> tuple[Slowdown, ...]:
    record, code = coordinator.record, coordinator.code
    slowdowns: list[Slowdown] = []
    if record.lost_symmetry is not None:
        slowdowns.append(Slowdown(record.lost_symmetry, (Effect.NO_SYMMETRY,)))
    if code is not None and (cause := code.initial_states.fallback_reason) is not None:
        slowdowns.append(Slowdown(cause, (Effect.INITIAL_STATES,)))
    steps = record.statistics.generated
    for slowdown in sum_slowdowns((*record.slowdowns, *record.level.slowdowns)):
        # A step may count twice: for its expansion, and for the claims on its target.
        slowdowns.append(replace(slowdown, steps=min(slowdown.steps, steps)))
        steps -= slowdowns[-1].steps
    return merge_slowdowns(slowdowns)
