"""A pipeline that builds the products of the next bindings and claims on other threads.

`checker.py` checks each binding of a temporal claim on its own *product* of the state graph with a
Büchi automaton.  A product and its SCCs do not depend on fairness, so they can be built ahead.  The
search for a fair lasso stays in order, as each binding starts from the constraints of the last.

For example, with three workers the checker asks for `product(graph, a, [b, c], plan)`.  Jobs start
for `b` and `c`, and the calling thread builds `a`.  The next call, for `b` with `[c, d]` upcoming,
starts `d` and waits for `b`.  A call for `e` with `[f]` upcoming would cancel both jobs instead.

The invariant is that no result or error depends on the number of workers.  So a job writes only to
its own *fork* of the graph, a shallow copy that shares the edges.  It starts only if the worst case
of all jobs fits in memory.  If it fails, the caller repeats the work in its turn, and meets the
error where a single worker would.

So little memory means fewer threads, and under `ulimit -v` there is one.  A single claim with a
single binding gains nothing, and symmetric bindings count as one.  Building the edges, applying
fairness, fair refinements and the check on a symmetry quotient use one thread.  So does a check
during the search that shares processor time with other claims.

Only one thread may use a `Pipeline`.  The tests are in
`tests/differential/temporal/test_parallel_liveness.py`.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from copy import copy
from math import inf
from typing import Final, TypeVar

from modelcheck.engines.native.abi.bailouts import NeedsPythonEngine, Unsupported
from modelcheck.engines.native.jit.compiler import Future
from modelcheck.engines.native.search.memory import MemoryBudget
from modelcheck.host.resources import address_space_bytes
from modelcheck.host.watchdog import POLL_INTERVAL_S
from modelcheck.limits import Deadline
from modelcheck.liveness.native.emptiness import CsrStateGraph, NativeProduct, ProductPlan
from modelcheck.source.diagnostic import SpecError

_T = TypeVar("_T")

_MIN_STATES: Final = 1 << 14
"""The product of a smaller graph is not worth a thread."""

_RESERVED_BYTES: Final = 32 << 20
"""The memory that is left for CPython, which validates and explains lassos."""


class _Job:
    """Builds a product and its SCCs on a fork of the graph; the result is `None` if that fails."""

    def __init__(self, graph: CsrStateGraph, plan: ProductPlan) -> None:
        fork = copy(graph)
        self.halt = fork.detach()
        """Asks the job's native code to stop, without waiting for it."""
        self.max_bytes = graph.max_product_bytes(plan)

        def build() -> NativeProduct | None:
            # A halted job also ends with `NeedsPythonEngine`.
            with suppress(NeedsPythonEngine, MemoryError):
                product = NativeProduct(fork, plan)
                product.decompose()
                return product
            return None

        self.future = Future(build)  # This starts the thread.


class Pipeline:
    """Runs jobs ahead of their use, as far as the workers and the memory allow.

    A pipeline serves one graph, which has `states` states: jobs are found by their keys alone. Its
    creator must call `close`, even after an exception, or the threads run on.
    """

    def __init__(self, workers: int, states: int, deadline: Deadline) -> None:
        # Under `ulimit -v`, the store may have reserved most of the address space, and even a
        # cancelled job does not return that of its thread's stack and `malloc` arena.
        can_map_freely = address_space_bytes() == sys.maxsize
        # A processor budget counts every thread, so unused products could cost a verdict.
        has_budget = deadline.budget_ends_at < inf
        self.workers = workers if states >= _MIN_STATES and can_map_freely and not has_budget else 1
        """The number of threads, with the caller's.  Each other one can take an upcoming key."""
        self._deadline = deadline
        self._jobs: dict[object, _Job] = {}
        """The running and finished jobs whose products have not been taken, by key."""

    def product(
        self,
        graph: CsrStateGraph,
        key: _T,
        upcoming: Sequence[_T],
        plan: Callable[[_T], ProductPlan],
    ) -> NativeProduct:
        """Return the product for `key`, and start on the `upcoming` keys, which are likely next.

        A key is any hashable value that identifies a product, and `plan` says how to build it.
        `plan` runs only on the calling thread, perhaps several times for a key.

        The graph has room for one product, so this call invalidates the previous one.  A product
        that no job has built has no SCCs yet, and finds them when it first needs them.
        """
        # A call without upcoming keys may be an extra query between two scheduled ones, so it
        # leaves their jobs running.
        if upcoming:
            wanted = (key, *upcoming)
            self._cancel([other for other in self._jobs if other not in wanted])
        # If the calling thread's own product might not fit beside the jobs, cancel them all.
        own_plan, own_bytes = None, graph.max_cache_bytes
        if key not in self._jobs:
            own_plan = plan(key)
            own_bytes += graph.max_product_bytes(own_plan)
            if self._jobs and not self._has_room(own_bytes):
                self._cancel([*self._jobs])
        self._start_jobs(graph, upcoming, plan, own_bytes)
        if (product := self._take(key)) is None:
            return NativeProduct(graph, own_plan or plan(key))
        product.move_to(graph)
        return product

    def _start_jobs(
        self,
        graph: CsrStateGraph,
        keys: Sequence[_T],
        plan: Callable[[_T], ProductPlan],
        own_bytes: int,
    ) -> None:
        """Start the missing jobs in order, as long as `own_bytes` remain for the calling thread."""
        # If `plan` fails for a key, it is called again in that key's turn, and may raise then.
        with suppress(SpecError, Unsupported, MemoryError):
            for key in keys:
                if key in self._jobs:
                    continue
                job_plan = plan(key)
                if not self._has_room(own_bytes + graph.max_product_bytes(job_plan)):
                    break
                self._jobs[key] = _Job(graph, job_plan)

    def close(self) -> None:
        """Halt the jobs and wait briefly; one that still runs keeps its memory alive."""
        for job in self._jobs.values():
            job.halt()
        for job in self._jobs.values():
            if not job.future.wait(POLL_INTERVAL_S):
                break
        self._jobs.clear()

    def _has_room(self, size_bytes: int) -> bool:
        """Return whether this much memory remains even if every job takes its maximum."""
        promised = _RESERVED_BYTES + sum(job.max_bytes for job in self._jobs.values())
        return promised + size_bytes <= MemoryBudget.available(self._deadline.max_bytes).bytes

    def _take(self, key: object) -> NativeProduct | None:
        """Wait for a job and return its product; `None` if there is no such job, or it failed."""
        if key not in self._jobs:
            return None
        result = self._jobs[key].future.result()
        del self._jobs[key]  # only now, so that `close` halts it after an interrupt
        return result

    def _cancel(self, keys: Sequence[object]) -> None:
        """Halt these jobs and wait for them, so that their memory can be used again."""
        for key in keys:
            job = self._jobs.pop(key)  # first, so that a halted job is never used
            job.halt()
            job.future.result()
