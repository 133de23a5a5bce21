"""Versions of what libraries hold outside the state: accept a change, and undo or redo it later.

A *run*, one execution of an action or a claim, may fill a library's cache or count its calls.  The
*audit* (`cache_audit.py`) tests that this does not affect the spec, by repeating runs with other
contents of the library's containers.  This module keeps those contents, which it calls *versions*.

A *statistic* is a counter or a log that changes in every run, and so must not make versions.
`library_statistics.py` recognises and resets those.  The audit *masks* them with a `WriteOnly`.

For example, a library runs `calls += 1; memo[1] = 2`.  Container 0 is its module's namespace, of
which only `calls` is shown, and container 1 is `memo`:

    event                                   calls   memo     version()
    the snapshot is taken                   0       {}       {}
    a run, then `accept_changes`            1       {1: 2}   {0: {calls: 1}, 1: {1: 2}}
    the same again, then `add_statistics`   2       {1: 2}   {0: {calls: 2}, 1: {1: 2}}
    any further run and `accept_changes`    2       {1: 2}   the same, called `v` below
    `install` of `v`, masked                mask    {1: 2}   {0: {calls: mask}, 1: {1: 2}}
    `install(ORIGINAL)`                     0       {}       {0: {calls: 0}, 1: {}}

The invariant is that `_originals` has every container that any version has, and never loses or
replaces an entry.  A version that lacks a container stands for its original.  So any version can be
installed at any later time.

The tests are in `tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

import gc
import sys
from collections import deque
from collections.abc import Callable, Generator
from contextlib import contextmanager
from dataclasses import is_dataclass
from operator import methodcaller
from typing import Final, NamedTuple, TypeAlias

from modelcheck.engines.python.tier.watching.eager_statistics import EagerStatistics
from modelcheck.engines.python.tier.watching.late_imports import RegisteringModules
from modelcheck.engines.python.tier.watching.library_statistics import Holders, WriteOnly
from modelcheck.engines.python.tier.watching.shallow_copies import Mark, ShallowCopies, are_equal
from modelcheck.ir.graph_search import depth_first
from modelcheck.lang.order import is_a
from modelcheck.tier_runtime.structure import PyObject

Version: TypeAlias = dict[int, PyObject]
"""A copy of each container that has been changed, by its index.  It is never mutated."""
ORIGINAL: Final[Version] = {}
"""The version in which nothing has been changed."""

_MAX_VERSIONS: Final = 16
"""How many of the first versions, and of the latest, are kept for the audit."""


class Change(NamedTuple):
    """What a run has changed in libraries."""

    name: str
    new_items: list[tuple[PyObject, str]]
    """The objects that the containers have gained, with their names.  Nothing watches them yet."""


class VersionedCopies(ShallowCopies):
    """The group for libraries, whose changes can be accepted, and undone again later.

    The base class has three lists with an entry for each container: `live` has the container,
    `copies` its contents in the current version, and `sources` its owner and its name.  A *probe*
    is a function that watches what `==` would miss, such as the order of a dict.

    Each run is followed by `accept_changes`, and by `rewind_if_audited` if that reports nothing.
    An audit is a `preserving_version` block, with a `start_runs_from` for each version to try.
    """

    def __init__(self, holders: Holders, imports: RegisteringModules) -> None:
        super().__init__()
        self.imports = imports
        self.watch(imports.loaded, "sys.modules", imports.loaded)
        self.is_empty = True  # No library is watched yet.
        self.repeats_imports = False
        """Whether `install` also decides which of `imports` Python takes to be imported."""
        self._originals: Version = {}
        """The first copy of each container that differs between versions, or holds a statistic."""
        self.statistics = EagerStatistics(self, holders, self._originals)
        self._reported_statistics = 0
        """How many eager statistics `accept_changes` has seen."""
        self._audited_version: Version | None = None
        """The version that is restored after each run, during an audit."""
        self._queues_versions = True
        self.first_versions: list[Version] = []
        """The first distinct versions."""
        self.import_versions: dict[frozenset[str], Version] = {}
        """The first version for each set of `imports` that runs have loaded together."""
        self._searched: deque[Version] = deque(maxlen=_MAX_VERSIONS)
        """The latest versions that the search itself has made."""
        self._untested: deque[Version] = deque(maxlen=_MAX_VERSIONS)
        """The latest versions, until `take_new_versions` hands them out."""
        self._has_imported = False
        """Whether the run that has just ended has made an import."""
        self._before_imports: Mark | None = None
        """The size of the group before the current run's first import, if it has made one."""

    def accept_changes(self) -> Change | None:
        """Make a version of what a run has changed, and return the change if it must be examined.

        A change that cannot be undone is returned but not accepted, so `changed` still names it.
        That is how the audit tells the two apart.
        """
        self._has_imported, self._before_imports = self._before_imports is not None, None
        if name := self.statistics.end_run(is_masked=self._is_masked):
            return Change(name, new_items=[])
        self.statistics.reset()
        # A new eager statistic has been reset already, but must start the audit like any change.
        unreported = self.statistics.names[self._reported_statistics :]
        self._reported_statistics += len(unreported)
        name = unreported[0] if unreported else self.changed()
        if not name:
            return None
        new_items = self._commit()
        if self._queues_versions:
            self._queue_version()
        is_irreversible = new_items is None
        if is_irreversible:
            return Change(name, new_items=[])
        # Within an audit, `rewind_if_audited` is about to undo the change.
        return None if self.is_audited else Change(name, new_items)

    def _commit(self) -> list[tuple[PyObject, str]] | None:
        """Accept the changes as a new version, and return the new items with their names.

        Return `None`, and accept nothing, if `install` could not undo some change.
        """
        changed = self.changed_indexes()
        if changed is None:
            return None
        added: list[tuple[PyObject, str]] = []
        for index in sorted(changed):
            self._originals.setdefault(index, self.copies[index])
            old, new_items = self.copies[index], self.copy_again(index)
            if self.has_eager_masks:
                self.statistics.check_change(index, old, [item for item, _ in new_items])
            added += new_items
        self._refresh_probes()
        return added

    @contextmanager
    def initialising(
        self, module: str, on_new_item: Callable[[PyObject, str], None]
    ) -> Generator[None]:
        """Wrap an import, whose changes to modules that this run has imported count as original.

        In `import a.b`, the package `a` is copied before `b` registers itself there.  That is no
        change, unless an earlier run has seen `a`, or this run has already changed it.  The two
        tests are `test_the_imports_of_one_run_may_initialise_each_other` and
        `test_a_change_by_the_run_that_first_imports_a_library_is_seen`.

        If the import changes a library that an earlier run has seen, it is added to `imports`.
        """
        if self._before_imports is None:  # The lists only grow, so all that follows is this run's.
            self._before_imports = self.mark()
        mark = self._before_imports
        was_unchanged = self.is_unchanged_after(mark)
        older, newer = self.live[: mark.containers], self.live[mark.containers :]
        before, modules = [*map(methodcaller("copy"), older), *newer], {*sys.modules}
        yield
        if change := self._changed_container(before):
            self.changed()  # It accepts the module's name in its package, which all versions keep.
            self.imports.add(module, modules, change)
        if was_unchanged:
            self._refresh_probes(mark.probes)
            for index in range(mark.containers, len(self.live)):
                for item, name in self.copy_again(index):
                    on_new_item(item, name)

    def rebase(self) -> None:
        """Take the present contents for the current version, since no run has made the changes.

        `runs.py` calls this before it computes initial states, because the spec's file may have
        been executed again since the copies were taken.  Other versions stay as they are.
        """
        self.copies = [live.copy() for live in self.live]
        self._refresh_probes()

    def add_statistics(self, before: Version) -> bool:
        """Record the changes since a version as statistics; return `False` if one is not such.

        The changes must have been committed.  After `False`, some may stay recorded, and the spec
        must be rejected.
        """
        for index, now in self.version().items():
            old = before.get(index, self._originals[index])
            if not are_equal(old, now) and self.statistics.add(index, old, now) is None:
                return False
        return True

    def with_statistics_masked(self, version: Version) -> Version:
        """Return a version with a mask in the place of every counter and log."""
        version = self._originals | version
        for variable in self.statistics.variables:
            index, key = variable
            # Masking changes the variable's dict, so `install` must restore that too.
            original = self._originals.setdefault(index, self.copies[index])
            version[index] = {**version.get(index, original), key: self.statistics.masks[variable]}
        return version

    def holds_mask(self, value: PyObject) -> bool:
        """Return whether a value is a mask, or has one in containers that are not watched."""

        def parts(obj: PyObject) -> list[PyObject]:
            is_container = is_a(obj, (tuple, list, dict)) or is_dataclass(type(obj))
            is_new = is_container and all(obj is not source.owner for source in self.sources)
            return gc.get_referents(obj) if is_new else []

        return any(type(obj) is WriteOnly for obj in depth_first([value], parts, id))

    def version(self) -> Version:
        """Return the version that was last committed or installed."""
        return {index: self.copies[index] for index in self._originals}

    def _queue_version(self) -> None:
        """Queue the current version for the audit, unless it is a known one."""
        version = self.version()
        if not self.is_audited:
            self._searched.append(version)
        if self.imports.loaded and (self.repeats_imports or not self.is_audited):
            first = self.import_versions.setdefault(frozenset(self.imports.loaded), version)
            if first is not version and self.is_audited and self._has_imported:
                return  # Each repeated import makes new objects, and so would make a new version.
        if any(_is_same_version(version, known) for known in self.first_versions):
            return
        # The runs of an audit make versions too, which other orders of steps would reach.  Those
        # are queued only while `first_versions` has room, so an audit cannot feed itself forever.
        if len(self.first_versions) < _MAX_VERSIONS:
            self.first_versions.append(version)
        elif self.is_audited:
            return
        self._untested.append(version)

    def install(self, version: Version) -> None:
        """Give the containers the contents that they have in a version."""
        for index, original in self._originals.items():
            self.copies[index] = version.get(index, original)
        self._write_back(self._originals)
        if self.repeats_imports:
            self.imports.install()
            self.rebase()  # A package has lost or gained the name of its module.

    def undo_accepted_changes(self) -> None:
        """Give the containers that have versions their original contents."""
        self.repeats_imports = False  # `rebase` would hide the changes that are not accepted.
        self.install(ORIGINAL)
        self.imports.install()

    def restore(self) -> bool:
        """Return to the original, also from changes that have not been accepted."""
        self.undo_accepted_changes()
        can_run = super().restore()
        self.imports.install()
        self.rebase()
        return can_run

    # The audit

    @contextmanager
    def preserving_version(self) -> Generator[Version]:
        """Yield the current version, and return to it afterwards.  Audits must not nest."""
        current = self.version()
        try:
            yield current
        finally:
            self._audited_version, self._queues_versions = None, True
            self.install(current)

    def start_runs_from(self, version: Version, *, is_realistic: bool = True) -> None:
        """Have each run start from a version, until the enclosing `preserving_version` ends.

        `is_realistic` says that a program could make such runs, so that their versions are queued.
        """
        self.install(version)
        self._audited_version, self._queues_versions = version, is_realistic

    def start_repeating_imports(self) -> bool:
        """Undo imports along with their changes from now on; return whether that is any different.

        The runs of the audit so far have made versions that no real run could, so forget them.
        """
        if self.repeats_imports or not self.imports.last_module:
            return False
        self.repeats_imports, self.first_versions = True, [*self._searched]
        self._untested = self._searched.copy()
        return True

    @property
    def is_audited(self) -> bool:
        """Whether `start_runs_from` is in force."""
        return self._audited_version is not None

    @property
    def _is_masked(self) -> bool:
        """Whether runs start from a masked version, as in an audit all but `ORIGINAL` are."""
        return bool(self._audited_version)

    @property
    def has_masks(self) -> bool:
        """Whether runs start from a version in which any statistic is masked."""
        return self._is_masked and bool(self.statistics.variables)

    @property
    def has_eager_masks(self) -> bool:
        """Whether runs start from a version in which an eager statistic is masked."""
        return self._is_masked and bool(self.statistics.names)

    def rewind_if_audited(self) -> None:
        """Undo the accepted changes of a run, if it is one of an audit."""
        if self._audited_version is not None:
            self.install(self._audited_version)

    def take_new_versions(self) -> list[Version]:
        """Return the versions that have been queued since the last call."""
        versions = [*self._untested]
        self._untested.clear()
        return versions


def _is_same_version(first: Version, second: Version) -> bool:
    """Return whether the containers are equal, and also have their items in the same order."""
    return are_equal(first, second) and are_equal(
        [*map(list, first.values())], [*map(list, second.values())]
    )
