"""Choose between the annotated quotient and the full graph.

The native driver calls `check_if_cheaper` after a safety search that a large group has reduced.
The full graph is searched by compiled code, but has every state.  The quotient has far fewer nodes,
but CPython may have to build them, at `_NODE_COST` times the price.

So we estimate the number of states from the orbits of a sample, and use the quotient if an average
orbit has at least `_MIN_ORBIT_SIZE` states.  With 1,000 orbits of about 10,000 states each, the
quotient is chosen, with a budget of 10,000,000 / 500 = 20,000 nodes.  If it needs more, or meets
anything that it cannot decide, the result is `None` and the caller builds the full graph after all.
"""

from __future__ import annotations

import sys
from contextlib import suppress
from typing import Final

from modelcheck.engines.native.abi.bailouts import NeedsPythonEngine, Unsupported
from modelcheck.engines.native.search.interface import SearchResult
from modelcheck.engines.native.search.python_fallback import PythonFallback
from modelcheck.engines.options import Options
from modelcheck.engines.symmetry_group import SymmetryGroup
from modelcheck.host.cache import Cache
from modelcheck.ir.module import Module
from modelcheck.limits import STOP_EXCEPTIONS, Deadline, stop_reason
from modelcheck.liveness.checker import unchecked_liveness_result
from modelcheck.liveness.quotient.finder import check_on_quotient
from modelcheck.liveness.quotient.graph import Labelling, NeedsFullGraph, Quotient
from modelcheck.liveness.quotient.native import NativeQuotient
from modelcheck.liveness.quotient.order_check import order_check
from modelcheck.liveness.result import LivenessResult
from modelcheck.results.verdict import Reason

_NODE_COST: Final = 500
"""In CPython, a node of the quotient takes as long as this many states of the full graph."""

_MIN_ORBIT_SIZE: Final = 4 * _NODE_COST
"""Fixing a claim's argument splits an orbit into several nodes."""

_MIN_NATIVE_ORBITS: Final = 200
"""CPython checks fewer in the time that it takes to compile."""

_MAX_NATIVE_ELEMENTS: Final = 256
"""The kernel stores an element in one byte."""

_SAMPLE_SIZE: Final = 64


def check_if_cheaper(
    search: SearchResult,
    packer: PythonFallback,
    group: SymmetryGroup,
    options: Options,
    stopped: Reason | None,
    deadline: Deadline,
    cache: Cache,
) -> LivenessResult | None:
    """Return the liveness verdicts from the quotient, or `None` if the full graph should be used.

    `search` is the safety search, reduced by `group`. The quotient is abandoned once it has cost
    as much as the full graph would.

    From 200 orbits on, compiled code decides whether a lasso exists, and CPython builds it.
    CPython also takes over if:

    - the symmetric sorts have more than 256 elements;
    - a conjunct or fairness set has more than 4 elements, or 512 placements of them;
    - more than 2,048 fairness sets are needed;
    - a constant that only temporal claims and `@fair` methods read breaks the symmetry.

    The full graph is used after an error in any iteration order, for fair refinements, for
    arguments with a `Monotonic` value, during the search, and after a limit other than depth.

    Requires: the system's context is active.
    """
    system, names = packer.system, options.properties
    module = system.program.module
    # The quotient is built again from the initial states, and must cover the same states as the
    # search.  It can repeat a cut by a constraint or by depth, but not one by time or memory.
    is_level_complete = stopped in {None, Reason.CONSTRAINT, Reason.DEPTH}
    if not is_level_complete or stopped is not search.stopped or not is_supported(module, names):
        return None
    try:
        quotient = deadline.run_with_limits(
            lambda: _cheaper_quotient(search, packer, group, options)
        )
        if quotient is None:
            return None
        claims = packer.compiled.liveness_claims(names)
        check = deadline.run_with_limits(lambda: order_check(packer, claims, cache))
        native = None
        # The kernel reuses the stored orbits, so the claims must have the symmetry of the search.
        is_compilable = (
            group == quotient.liveness_group
            and len(quotient.encoder.identity) <= _MAX_NATIVE_ELEMENTS
        )
        if is_compilable and search.distinct >= _MIN_NATIVE_ORBITS:
            with suppress(NeedsPythonEngine, Unsupported):
                native = deadline.run_with_limits(
                    lambda: NativeQuotient(quotient, search, packer, options, cache)
                )
        return check_on_quotient(quotient, options, stopped, deadline, check, native)
    except (NeedsFullGraph, Unsupported):
        return None
    except STOP_EXCEPTIONS as end:
        return unchecked_liveness_result(module, names, stop_reason(end))


def is_supported(module: Module, names: frozenset[str] | None) -> bool:
    """Return whether the quotient can decide all of the selected liveness claims."""
    # A constraint that expires counts as taken on steps from states that do not enable it.
    has_expiry = any(action.expiry is not None for action in module.actions)
    return bool(module.fields) and not has_expiry and not module.fair_refinements(names)


def _cheaper_quotient(
    search: SearchResult, packer: PythonFallback, group: SymmetryGroup, options: Options
) -> Quotient | None:
    """Return the quotient if the full graph, estimated from evenly spaced orbits, costs more."""
    probe = Quotient(packer.system, group, ())
    labelling = Labelling(probe.encoder, probe.encoder.classes)
    ids = range(0, search.store.stored_count, search.store.stored_count // _SAMPLE_SIZE + 1)
    sample = (
        packer.to_interned(search.state(state_id))
        for state_id in ids
        if not search.store.is_excluded(state_id)
    )
    states = ids.step * sum(labelling.min_orbit_size(probe.structure(state)) for state in sample)
    if not states or states < _MIN_ORBIT_SIZE * search.distinct:
        return None
    starts = [packer.to_interned(search.state(state_id)) for state_id in search.store.initial_ids()]
    depth = options.limits.depth if search.stopped is Reason.DEPTH else None
    max_nodes = min(states // _NODE_COST, options.limits.states or sys.maxsize)
    return Quotient(packer.system, group, starts, depth, max_nodes)
