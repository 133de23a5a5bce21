"""Differential tests that a library's changed globals are only caches.

A step that changes a global is rejected, since the state would not determine its successors.  But
libraries fill caches and count calls, and rejecting those would rule out most real code.  So
a change in a library is tolerated, as long as it passes the tests here.

A *version* is the contents of the libraries' globals at some time; the *original* is that of the
snapshot.  The search lets the changes accumulate, as CPython does.  They count as a cache if:

1. a run that has changed the version changes only *statistics*, which are numbers and lists, when
   it is repeated (`CacheAudit.examine_change`).  No sample of values could find a threshold, so
   the tests below replace statistics by a `WriteOnly`, which must never be read;
2. each *observation*, the successors of a state or the value of a claim, is the same with the
   original restored before every run;
3. earlier observations are the same in the new version too.  This finds a step that only sets a
   flag: it leads to no new state, so the search would never run the flag's readers again.

The third test is a sample: it keeps the first observations of each kind, and has a budget.  But
for a new eager statistic (`eager_statistics.py`) it repeats every observation.

A cache must not have read a statistic when it was filled.  So observations are also made in the
original with masks, where a dict is filled again.  A `functools` cache cannot be emptied, so its
function is called again for each value.  No program makes these runs, so only their reads count.

For example, `_MEMO[n] = n * n` gives the same successors with the memo empty or full, and passes.
If a step sets `_CLOSED = True`, an earlier state's steps that read the flag differ in the new
version, and the third test rejects the spec.

A plugin that a step imports, and that registers itself, is such a cache if its import is undone
along with its registration (`watching/late_imports.py`).  That is slow, so it is done only once a
test has failed without it.  From then on, no observation is left to the sample.

In `tests/verdicts/test_library_state.py`, `test_a_global_that_is_no_cache_is_rejected` guards
against accepting too much, and `test_a_cache_is_accepted` against accepting too little.

A global can pass for a cache wrongly, since only the first 256 states, and as many runs of each
claim, are tried again after a change, on a budget.  A counter can pass for a statistic if it is
read only after a test of its identity, after a test of its exact type that does not mention it
(`mask_tracer.py`), or from a copy that is made late in the search.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, suppress
from dataclasses import replace
from functools import partial
from typing import Final, TypeAlias

from modelcheck.engines.python.tier import choices
from modelcheck.engines.python.tier.instances import PythonTierInstances
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.watching.library_versions import ORIGINAL, Version
from modelcheck.engines.python.tier.watching.patch_hints import REPLACE_FUNCTION, with_patch_hint
from modelcheck.engines.python.tier.watching.shallow_copies import Site, StatisticRead
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import Span
from modelcheck.tier_runtime.control import MAX_ITERATIONS

_Observer: TypeAlias = Callable[[], object]
"""Makes one observation in the installed version.  It may be called again at any later time."""

SUCCESSORS: Final = "successors"
"""The kind of the observers that return the successors of a state."""

_SAMPLED_OBSERVERS: Final = 256
"""How many observers of each kind the third test tries in each new version."""
_MAX_OBSERVERS: Final = 4096
"""How many of each kind are kept.  Beyond that, a new eager statistic or plugin is rejected."""
_MAX_IMPORT_VERSIONS: Final = 32
"""How many sets of plugins are tried.  Five that are imported independently give 31."""
_INITIAL_BUDGET: Final = 2000
"""The observations that the third test may make before `check` has added to the budget."""
_RESERVED_BUDGET: Final = _INITIAL_BUDGET // 2
"""The part of the budget that is kept for new versions."""


class CacheAudit:
    """Compares observations across the versions of the libraries' globals."""

    def __init__(
        self,
        instances: PythonTierInstances,
        locator: choices.Locator,
        output: choices.OutputLimiter,
        import_scope: AbstractContextManager[None],
    ) -> None:
        self._locator, self._output, self._import_scope = locator, output, import_scope
        self._instances, self._library = instances, instances.globals.library
        self.suspect: errors.GlobalMutation | None = None
        """The rejection for the latest change, should it be no cache; `None` before any change."""
        self._culprit = ""
        """The name of that change."""
        self._observers: defaultdict[object, list[_Observer]] = defaultdict(list)
        """The first observers of each kind."""
        self._expected: dict[_Observer, object] = {}
        """The observations in the original, for one round of tests.  Each may repeat an import."""
        self._tested_statistics = 0
        """How many eager statistics all observers have been tried with."""
        self._masked_variables = 0
        """How many variables may have a statistic before all caches are filled again."""
        self._tested_misses: dict[object, int] = {}
        """Which values of `functools` caches have been computed with all those masks."""
        self._tested_imports = 0
        """How many of `import_versions` all observers have been tried with."""
        self._budget = _INITIAL_BUDGET
        """How many more observations the sample may make.  Each `check` adds one."""

    def examine_change(
        self, changed_global: str, step: str, default: Span, run: Callable[[], object]
    ) -> None:
        """Reject the spec because `run` has changed a global, unless it may be a cache.

        Call it whenever `GlobalsMonitor.end_run` returns a name.  It calls `run` again, which must
        not start a recording (`attributes.py`), since nothing here would stop it.

        `step` describes the call, and `default` is its location if no line can be blamed.
        """
        monitor, library = self._instances.monitor, self._library
        # If a cache has changed too, blame what cannot be one.
        culprit = library.irreversible_change() or changed_global
        if monitor.has_absorbed_all():  # Only libraries have changed, so make the first test.
            before, new_counters = library.version(), library.statistics.new_counters
            changed_again = self._repeat_silently(run)
            culprit = changed_again or culprit
            if (
                monitor.has_absorbed_all()
                and library.add_statistics(before)
                and self._advances_again(new_counters, run)
            ):
                self.suspect = errors.GlobalMutation(step, f"`{culprit}`", span=default)
                self._culprit = culprit
                return
        error = self._with_remedy(errors.GlobalMutation(step, f"`{culprit}`"), culprit)
        raise SpecError(replace(error, span=self._line_of_change(run) or default))

    def _with_remedy(self, error: errors.GlobalMutation, culprit: str) -> errors.GlobalMutation:
        """Adapt the error for a change that is not yet undone, if it is in a library."""
        snapshot = self._instances.globals
        # The strict group has a library's object if the spec has imported it by name.
        site = (snapshot.strict.sites | self._library.sites).get(culprit, Site(object()))
        if culprit in self._library.sites:
            error = replace(error, instead=REPLACE_FUNCTION, is_library_global=True)
        imports = self._library.imports
        if site.owner is imports.loaded:
            return replace(
                error,
                what=f"`{imports.last_change}` by importing `{imports.last_module}`",
                instead=f"if it is to be loaded from the start, add `import {imports.last_module}`"
                " at the top of the spec",
            )
        with self._import_scope:
            undo = self._instances.monitor.restore
            return with_patch_hint(error, site, snapshot.library_modules(), undo)

    def _advances_again(self, counters: set[int], run: Callable[[], object]) -> bool:
        """Return whether each counter has changed in the last run, or does from the original.

        If not, code that runs only once, such as an import, may have read it without a mask.
        """
        library = self._library
        remaining = counters - library.statistics.advanced_counters
        if not remaining:
            return True
        with library.preserving_version():
            library.start_runs_from(ORIGINAL)
            is_reversible = self._repeat_silently(run) is None
            return is_reversible and remaining <= library.statistics.advanced_counters

    def _repeat_silently(self, run: Callable[[], object]) -> str | None:
        """Repeat a run, and return the name of a global that it changes, if any."""
        was_muted = self._output.is_muted
        self._output.is_muted = True
        try:
            result_or_error(run)
        finally:
            self._output.is_muted = was_muted
        return self._instances.monitor.end_run()

    def _line_of_change(self, run: Callable[[], object]) -> Span | None:
        """Repeat a run from the original globals, and return the first line that changes one."""
        monitor = self._instances.monitor
        attempt = choices.Attempt(run, monitor.changed)
        span = self._locator.bisect_line(lambda: attempt if monitor.restore() else None)
        monitor.restore()  # The repetition has made the change again.
        return span

    def check(self, kind: object, observe: _Observer) -> None:
        """Check a new observation, and the earlier ones in new versions.

        `expansion.py` calls this after expanding a state, and `claims.py` after evaluating a claim.
        They must do so even before there is a `suspect`, as the third test needs earlier observers.
        The last run must have been ended by `GlobalsMonitor.end_run`.

        `kind` is the method of a claim, or `SUCCESSORS`.
        Raises: `SpecError`.
        """
        library, instances = self._library, self._instances
        # Audits do not nest.  A claim that is being observed gets here if it asks for successors.
        if library.is_audited:
            return
        if len(self._observers[kind]) < _MAX_OBSERVERS:
            self._observers[kind].append(observe)
        if self.suspect is None:
            return
        # The caller may be about to cache a run under `reads`, and to go on using the instance
        # `root`.  The audit's own runs change both.
        reads, root = [*instances.reads], instances.heap.root
        self._budget += 1
        try:
            with self._import_scope, library.preserving_version() as current:
                is_consistent = self._is_consistent(observe, current)
                if not is_consistent and library.start_repeating_imports():
                    # Whatever has failed must be tried again, as it may have another cause.
                    self._budget, self._tested_statistics = _INITIAL_BUDGET, 0
                    is_consistent = self._is_consistent(observe, current)
        finally:
            instances.reads[:], instances.heap.root = reads, root
        if not is_consistent:
            error = self._with_remedy(self.suspect, self._culprit)
            library.undo_accepted_changes()  # Libraries stay imported for the next spec.
            raise SpecError(error)

    def _is_consistent(self, observe: _Observer, current: Version) -> bool:
        """Make the second test, which has no budget, and then both halves of the third."""
        self._expected.clear()
        # An eager statistic may be read only while a cache is filled.
        versions = [current, ORIGINAL] if self._library.statistics.names else [current]
        return (
            self._agrees(observe, versions)
            and self._earlier_observations_agree()
            and self._agrees_in_first_versions(observe)
            and self._new_statistics_are_unread(current)
            and self._caches_read_no_statistic(observe, current)
            and (
                not self._library.repeats_imports or self._agrees_for_all_imports(observe, current)
            )
        )

    def _caches_read_no_statistic(self, observe: _Observer, current: Version) -> bool:
        """Fill the caches again with masks: for a new observer, and for all after a new mask."""
        library = self._library
        count, observers = len(library.statistics.variables), [observe]
        if count == 0:
            return True
        if count > self._masked_variables:
            # A `Counter` may gain a variable in every state, so the rounds thin out after 64.
            self._masked_variables = count + count // 64
            self._tested_misses.clear()
            observers += self._sampled_observers()
        misses = self._instances.globals.new_cache_misses(self._tested_misses)
        calls = [partial(self._compute_again, miss) for miss in misses]
        empty, full = map(library.with_statistics_masked, (ORIGINAL, current))
        for version, runs in (empty, observers + calls), (full, calls):
            for run in runs:
                library.start_runs_from(version, is_realistic=False)
                with suppress(SpecError, StatisticRead):
                    run()
        return library.statistics.mask_usage.reads == 0

    def _compute_again(self, miss: Callable[[], object]) -> None:
        def run() -> None:
            # A cache that keeps a copy of a statistic hands it out later, without a mask.
            if self._library.holds_mask(self._instances.globals.guarded(miss)):
                self._library.statistics.mask_usage.reads += 1

        self._instances.heap.control.fuel = MAX_ITERATIONS
        with self._output:
            self._repeat_silently(run)

    def _new_statistics_are_unread(self, current: Version) -> bool:
        """Repeat all observations, if they were made without the mask of an eager statistic."""
        names = self._library.statistics.names
        while self._tested_statistics < len(names):  # The observers may find more.
            self._tested_statistics = len(names)
            for observers in self._observers.values():
                if len(observers) == _MAX_OBSERVERS or not all(
                    self._agrees(earlier, [current, ORIGINAL]) for earlier in observers
                ):
                    return False
        return True

    def _agrees_for_all_imports(self, observe: _Observer, current: Version) -> bool:
        """Make every observation, with no budget, for each set of plugins that can be loaded."""
        versions = self._library.import_versions
        self._library.install(current)
        loaded = self._library.imports.loaded.keys()
        others = [version for names, version in versions.items() if names != loaded]
        if others and not self._agrees(observe, others):
            return False
        while untested := [*versions.values()][self._tested_imports :]:  # Observers may add more.
            if len(versions) > _MAX_IMPORT_VERSIONS:
                return False
            for observers in self._observers.values():
                if len(observers) == _MAX_OBSERVERS or not all(
                    self._agrees(earlier, untested) for earlier in observers
                ):
                    return False
            self._tested_imports += len(untested)
        return True

    def _sampled_observers(self) -> list[_Observer]:
        return [
            observer for kept in self._observers.values() for observer in kept[:_SAMPLED_OBSERVERS]
        ]

    def _earlier_observations_agree(self) -> bool:
        """Try the kept observers in each new version, including those that they make themselves."""
        observers = self._sampled_observers()
        while self._budget > 0 and (versions := self._library.take_new_versions()):
            self._budget -= len(observers) * len(versions)
            if not all(self._agrees(earlier, versions) for earlier in observers):
                return False
        return True

    def _agrees_in_first_versions(self, observe: _Observer) -> bool:
        """Try a new observer in old versions, if there is budget to spare."""
        if self._budget <= _RESERVED_BUDGET:
            return True
        self._budget -= len(self._library.first_versions)
        return self._agrees(observe, [*self._library.first_versions])

    def _agrees(self, observe: _Observer, versions: Iterable[Version]) -> bool:
        """Return whether an observation is in each version what it is in the original."""
        statistics = self._library.statistics
        try:
            if observe not in self._expected:
                self._expected[observe] = self._observe_in(ORIGINAL, observe)
            expected = self._expected[observe]
            for version in versions:
                masked = self._library.with_statistics_masked(version)
                # `reads` reveals a read of a statistic even if the code caught `StatisticRead`.
                if self._observe_in(masked, observe) != expected or statistics.mask_usage.reads:
                    return False
        except (SpecError, StatisticRead):  # The real run passed, so the version is the cause.
            return False
        may_miss_reads = statistics.has_bypassed_mask or self._instances.globals.may_hide_reads
        return not (statistics.names and may_miss_reads)

    def _observe_in(self, version: Version, observe: _Observer) -> object:
        """Make an observation in which every run starts from a version."""
        self._library.start_runs_from(version)
        return observe()


def result_or_error(run: Callable[[], object]) -> object:
    """Return the result of spec code, or the class of the exception that ends it."""
    try:
        return run()
    except choices.STOPPING_EXCEPTIONS:
        raise
    except BaseException as error:  # noqa: BLE001  # user code may raise anything
        return type(error)
