"""Check after each run of spec code that it has changed nothing outside the state.

A *run* is one execution of an action or a claim.  `GlobalsSnapshot` has copied the objects that
outlive it into *groups*, each of which can name a change and undo it.  There are three kinds:

- `snapshot.strict` has what the spec's own modules hold.  It must never change.
- A value in one of the spec's `functools` caches must not change either.  There may be thousands,
  so each has its own group, which is checked only after the runs that have obtained that value.
- `snapshot.library` has what libraries hold.  A change there may only fill a cache, so it is
  *absorbed*: it is reported once, and later runs are compared with the new contents.

Call `end_run` after every run, and pass any name that it returns to `CacheAudit.examine_change`.
For example, after `LIMITS.append(2)` in the spec, both `end_run` and a later `changed` return
`LIMITS`, and the spec is rejected.  After `MEMO[1] = 2` in a library, only `end_run` names `MEMO`.

The hooks that `attributes.py` puts on classes would count as changes, so they must be gone before
any method here is called.

The tests are in `tests/verdicts/test_python_tier.py` and `tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

from typing import NamedTuple, NoReturn

from modelcheck.engines.python.tier.state.errors import CopiedMembers, GlobalMutation, Unfreezable
from modelcheck.engines.python.tier.watching.globals_snapshot import GlobalsSnapshot
from modelcheck.engines.python.tier.watching.shallow_copies import ShallowCopies
from modelcheck.lang.order import class_of
from modelcheck.semantics.interpreter.environment import (
    LIBRARY_RESETS,
    PRESUMES_VALUES,
    ComparedValue,
)
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.caches import CacheEntry
from modelcheck.tier_runtime.description import SpecDescription
from modelcheck.tier_runtime.structure import (
    PyObject,
    is_immutable,
    leaf_key,
    survives_interning,
)


class _WatchedResult(NamedTuple):
    """A value in a cache."""

    copies: ShallowCopies
    has_identity: bool
    """Whether the spec could tell the value from one that is computed again."""


class _IdentityGuard:
    """Checks the presumption that the spec never applies `is` to equal immutable values.

    Such values are interned as one object.  `control.presumes_values` says that the spec was set up
    that way, and `PRESUMES_VALUES` that `runner/speculation.py` can still start again without it.
    """

    def __init__(self) -> None:
        self.has_raised = False
        """Whether it has raised.  The spec may catch that, so `end_run` raises again."""

    def check_operand(self, obj: PyObject) -> PyObject:
        """Return an operand of `is`.  Raises: `ComparedValue` if interning could affect it."""
        if not survives_interning(obj) and PRESUMES_VALUES.get():
            self.has_raised = True
            raise ComparedValue
        return obj


class GlobalsMonitor:
    """Compares the objects of a snapshot, and the spec's cached values, with their copies.

    After each run, call `absorb_library_changes` if needed, and then `end_run`.  Only these two use
    `_is_library_checked` and `_library_change`.  `changed` and `restore` do not end a run.
    """

    def __init__(self, description: SpecDescription, snapshot: GlobalsSnapshot) -> None:
        self._description, self._snapshot, self._library = description, snapshot, snapshot.library
        self._results: dict[CacheEntry, _WatchedResult] = {}
        self._active = {snapshot.strict: None}
        """The groups that the current run may reach but must not change, as an ordered set."""
        self._is_library_checked = False
        """Whether `absorb_library_changes` has been called for the current run."""
        self._library_change: str | None = None
        """The name of what it has found, until `end_run` reports that."""
        self._identity_guard = _IdentityGuard()
        self.rejection: SpecError | None = None
        """An error that was raised within spec code, which may have caught it."""
        self._subscribe(description)
        if (sharing := description.member_sharing) and sharing.copied_fields:
            warning = CopiedMembers(min(sharing.copied_fields), span=description.init.span)
            description.warnings[warning.code] = warning

    def _subscribe(self, description: SpecDescription) -> None:
        """Register the callbacks.  They are independent of each other, and are never removed."""
        # Libraries stay imported, so `runner/speculation.py` resets them after an attempt at a
        # spec.  Outside such an attempt, the callback is discarded.
        LIBRARY_RESETS.get([]).append(self._library.undo_accepted_changes)
        # The spec's caches learn which objects are constant, and report each value they hand out.
        description.caches.subscribe(self._watch_result, self._snapshot.constants)
        if description.control.presumes_values:
            description.control.identity_operand = self._identity_guard.check_operand

    def absorb_library_changes(self) -> None:
        """Do the part of `end_run` that concerns libraries, which `end_run` then skips.

        New values become constants, so a state that is frozen afterwards does not copy them.
        """
        self._is_library_checked = True
        self._library_change = self._snapshot.update_libraries() or self._library_change

    def end_run(self) -> str | None:
        """Return the name of something that the run has changed, if it has."""
        if self._identity_guard.has_raised:  # A bare `except` has caught it.
            raise ComparedValue
        if self.rejection is not None:
            raise self.rejection
        self.check_members()
        name = self._changed_constant()
        # After a change, the groups stay active, so that `changed` and `restore` still cover them.
        if name is None and len(self._active) > 1:  # Stop watching the cached values.
            self._active = {self._snapshot.strict: None}
        if not self._snapshot.may_have_libraries:
            return name
        if not self._is_library_checked:
            self.absorb_library_changes()
        name = name or self._library_change
        self._is_library_checked, self._library_change = False, None
        if name is None:
            self._library.rewind_if_audited()  # All runs of an audit start from the same contents.
        return name

    def check_members(self) -> None:
        """Raise the `SpecError` that starts again with copies, if a shared member has changed."""
        members = self._snapshot.members
        if fields := [name for name in members if members[name].have_changed()]:
            self.restore()
            for name in fields:
                members[name].restore()
            what, span = f"a member of the default of `{min(fields)}`", self._description.init.span
            spec = self._description.root.cls.__name__
            raise SpecError(GlobalMutation(spec, what, frozenset(fields), span=span))

    def changed(self) -> str | None:
        """Return the name of a change that has not been absorbed, if there is one."""
        return self._changed_constant() or self._library.changed()

    def has_absorbed_all(self) -> bool:
        """Return whether every change so far is a library's, and can be undone."""
        return self.changed() is None

    def _changed_constant(self) -> str | None:
        for copies in self._active:
            if name := copies.changed():
                return name
        return None

    def restore(self) -> bool:
        """Undo the changes as far as possible; return whether the code can now run again.

        It cannot if a run has left a watched lock held, on which another run would block.
        """
        self._library.undo_accepted_changes()  # first, since other groups may refer to its objects
        can_run = [copies.restore() for copies in (*self._active, self._library)]
        return all(can_run)

    # Cached values

    def _watch_result(self, entry: CacheEntry) -> None:
        """Watch a cached value until the run ends.  Raises: `Unfreezable` if it may be stale.

        The spec's caches (`tier_runtime/caches.py`) call this whenever they hand out a value.
        """
        if entry.is_ambiguous:
            _refuse(f"the cached `{entry.name}` has different results for equal arguments")
        if entry not in self._results:
            for argument in entry.arguments:
                if not is_immutable(argument, self._snapshot.constants):
                    kind = class_of(argument).__name__
                    _refuse(f"`{entry.name}` is cached, but its `{kind}` argument is mutable")
            self._results[entry] = self._copies_of(entry)
        watched = self._results[entry]
        if watched.has_identity and entry.may_be_evicted:
            _refuse(f"the cache of `{entry.name}` may drop an object whose identity matters")
        self._active[watched.copies] = None

    def _copies_of(self, entry: CacheEntry) -> _WatchedResult:
        """Watch the parts of a cached value that the snapshot of the globals does not have."""
        copies = ShallowCopies()
        parts = self._snapshot.watch_cached_value(entry.result, f"{entry.name}(...)", copies)
        uses_is = self._description.observations.compares_identities
        has_identity = any(
            class_of(part).__eq__ is object.__eq__ or (uses_is and not is_immutable(part))
            for part in parts
            if leaf_key(part) is None
        )
        return _WatchedResult(copies, has_identity)


def _refuse(problem: str) -> NoReturn:
    raise Unfreezable(problem, "remove the decorator that caches it")
