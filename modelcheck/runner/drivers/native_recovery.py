"""Check `@recoverable` claims and `stuck` natively, with as much symmetry as arguments allow.

A condition with arguments is invariant only under the permutations that fix them.  It is checked
on the quotient by that stabiliser subgroup, for one binding of each orbit of bindings.
"""

from __future__ import annotations

from dataclasses import replace
from functools import cache
from itertools import groupby
from typing import TYPE_CHECKING, TypeVar

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.search.python_fallback import SymmetryUnsound
from modelcheck.engines.python.parameter_domains import claim_bindings
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.engines.symmetry_group import (
    SortPartition,
    SymmetryGroup,
    is_orbit_minimum,
    sorts_in,
)
from modelcheck.ir.types import SortType
from modelcheck.ir.values import Atom, Value
from modelcheck.limits import Prefix
from modelcheck.liveness import stuck_instances as stuck
from modelcheck.liveness.native.recovery import NativeRecoveryGraph
from modelcheck.liveness.recovery import check_recovery
from modelcheck.results.verdict import Advice, Reason, Result

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence
    from collections.abc import Set as AbstractSet

    from modelcheck.engines.native.capacities.widening import Capacities
    from modelcheck.engines.python.parameter_domains import Arguments
    from modelcheck.ir.module import Claim
    from modelcheck.limits import Deadline
    from modelcheck.liveness.result import LivenessResult
    from modelcheck.runner.drivers.native_search import NativeSearch, SafetySearch

_T = TypeVar("_T")


def check_recovery_natively(
    search: NativeSearch, capacities: Capacities, safety: SafetySearch, stopped: Reason | None
) -> LivenessResult:
    """Return the verdicts on the selected `@recoverable` claims, after `search` gave `safety`.

    Requires: the system's context is active.
    Raises: `Unsupported` if a condition cannot be compiled; `SymmetryUnsound`.
    """
    program, names = search.system.program, search.options.properties

    @cache
    def quotient(group: SymmetryGroup, size: int | None, deadline: Deadline) -> NativeRecoveryGraph:
        searched, result = safety, safety.result
        if group != search.group:
            searched = _search_again(search, capacities, group, size, deadline)
            result = searched.result
        elif size is not None:
            size = min(size, result.expanded)
            result = result.truncated(Prefix(size, size, size, result.generated))
        claims = searched.fallback.compiled.recoverable_claims(names)
        return NativeRecoveryGraph(
            result, searched.code, searched.fallback, claims, search.native.cache
        )

    def graph_for(
        claim: Claim, size: int | None, deadline: Deadline
    ) -> tuple[NativeRecoveryGraph, Sequence[Arguments]]:
        every = ((x, tuple(map(to_value, x))) for x in claim_bindings(claim.function, program))
        bindings, fixed = _representative_bindings(claim, every, search.group)
        return quotient(stabiliser(search.group, fixed), size, deadline), bindings

    failures = (Unsupported, SymmetryUnsound)
    return check_recovery(
        search.system, search.options, graph_for, stopped, search.deadline, failures
    )


def check_stuck_natively(
    search: NativeSearch, capacities: Capacities, safety: SafetySearch, result: Result
) -> Result:
    """Return `result` with the outcome of the check `stuck`.

    Raises: as `check_recovery_natively`, but only if the check is selected.
    """
    is_selected = search.options.properties is not None

    def graphs(
        conditions: Sequence[stuck.ProgressCondition], deadline: Deadline
    ) -> Iterator[tuple[NativeRecoveryGraph, stuck.ProgressCondition]]:
        by_group: dict[SymmetryGroup, list[stuck.ProgressCondition]] = {}
        for process, own in groupby(conditions, lambda condition: condition.process):
            claim = stuck.progress_claim(safety.fallback.compiled, process)
            bindings = ((condition, condition.values) for condition in own)
            chosen, fixed = _representative_bindings(claim, bindings, search.group)
            by_group.setdefault(stabiliser(search.group, fixed), []).extend(chosen)
        for group, chosen in by_group.items():
            searched = safety
            if group != search.group:
                # An orbit splits into at most as many as the index of the subgroup.
                index = search.group.order // group.order
                deadline.advice.count_states(safety.result.distinct * index)
                searched = _search_again(search, capacities, group, None, deadline)
            processes = dict.fromkeys(condition.process for condition in chosen)
            claims = tuple(stuck.progress_claim(searched.fallback.compiled, x) for x in processes)
            graph = NativeRecoveryGraph(
                searched.result, searched.code, searched.fallback, claims, search.native.cache
            )
            yield from ((graph, condition) for condition in chosen)

    try:
        return stuck.check_stuck(result, search.system, search.options, graphs, search.deadline)
    except (Unsupported, SymmetryUnsound):
        if is_selected:
            raise
        return result.without_advice(Advice.STUCK, Reason.NOT_ENCODABLE)


def _search_again(
    search: NativeSearch,
    capacities: Capacities,
    group: SymmetryGroup,
    size: int | None,
    deadline: Deadline,
) -> SafetySearch:
    """Return up to `size` orbits of a subgroup, without checking any claim."""
    limits = search.options.limits
    limits = replace(limits, states=min(filter(None, (size, limits.states)), default=None))
    options = replace(search.options, limits=limits, keep_going=True, properties=frozenset[str]())
    second = replace(
        search, group=group, options=options, deadline=deadline, liveness=None, on_violation=None
    )
    return second.run(capacities)


def _representative_bindings(
    claim: Claim, bindings: Iterable[tuple[_T, tuple[Value, ...]]], group: SymmetryGroup
) -> tuple[list[_T], set[tuple[str, int]]]:
    """Return a binding from each orbit, and the (sort, index) of each element that must stay put.

    Each binding comes with its values.  A sort inside a compound parameter is not permuted at all.
    """
    compound = (p.type for p in claim.function.parameters if not isinstance(p.type, SortType))
    fixed = {(s.name, n) for type_ in compound for s in sorts_in(type_) for n in range(s.size)}
    group = stabiliser(group, fixed)
    chosen = [pair for pair in bindings if is_orbit_minimum(pair[1], group)]
    values = (value for _, own in chosen for value in own)
    return [binding for binding, _ in chosen], fixed | {
        (atom.type_name, atom.index) for atom in values if isinstance(atom, Atom)
    }


def stabiliser(group: SymmetryGroup, fixed: AbstractSet[tuple[str, int]]) -> SymmetryGroup:
    """Return the subgroup that fixes each of these elements."""
    partitions: list[SortPartition] = []
    for sort in group.sorts:
        own = {index for name, index in fixed if name == sort.sort.name}
        rest = (tuple(n for n in members if n not in own) for members in sort.classes)
        classes = sorted([*filter(None, rest), *((index,) for index in own)])
        if len(classes) < sort.sort.size:
            partitions.append(SortPartition(sort.sort, tuple(classes)))
    return SymmetryGroup(tuple(partitions))
