"""What the compiler does only so that the files and programs of earlier releases keep working.

Stores and certificates identify a spec by the digest of its IR, manifests record its counts, and a
spec that passed must still pass.  A *new form* is a construct that an earlier release left to the
Python tier.  Each item below is followed by what needs it, and by a test under `tests/`.

`Fallback`
    Stores and certificates of 0.3.0 and later, whose IR has the first of two lowerings.
    `test_a_construct_with_two_lowerings_has_its_released_digest`
`NewFormTaint`, `ReleaseHistory.with_released_severity`
    Specs with a likely mistake behind a new form, which an earlier release ran without seeing it.
    `test_a_mistake_that_a_new_form_reveals_is_a_note`
`ReleaseHistory.is_newly_compiled`
    Manifests that were written on the Python tier, which `gate/tier_manifests.py` excuses.
    `test_a_short_manifest_passes_with_a_note_if_its_spec_is_newly_compiled`
`CompileOptions.presumes_any_order`, which the gate turns off in some searches
    Manifests and summary pages up to 0.6.0 of specs that now have order sites.
    `golden/test_released_orders.py`
`Imitation`
    Files that depend on how an earlier release compiled or analysed a spec.
    Each member names its test.
`_with_cancellation_from_comments`
    Stores and certificates up to 0.4.0 of specs in which only a comment mentions cancellation.
    `test_a_released_digest_that_a_comment_changed_is_still_recognised`

Outside the compiler, `loader/syntax/syntax_key.py` has the keys that 0.5.0 gave to source code, and
`runner/open_groups.py` keeps the IR of a spec whose `submit` never runs.

When you make a construct compile, call `context.releases.note_newly_compiled` where it is lowered.

When you change the IR of a spec that compiles already, add a member to `Imitation`, keep the old
lowering under `if Imitation.X in context.options.imitations`, and add each combination that a
release has had to `_STORED_IMITATIONS`.  The specs that a spec refines get its imitations too, so
one must change only the code that the release lowered differently.

If the old IR has the same states, add the member to `EQUIVALENT_IMITATIONS` too, so that its stores
resume.  Test it with a store or certificate that the release has written, as
`tests/golden/test_released_guards.py` does.
"""

from __future__ import annotations

import re
from collections.abc import Generator, Hashable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from enum import Flag, IntEnum, auto
from itertools import product
from pathlib import Path
from typing import Final

from modelcheck.loader.errors.expressions import OldOutsideStep, UnknownName
from modelcheck.loader.errors.loading import CompilerFailure
from modelcheck.loader.errors.typing import InvalidBounds, TooManyBindings
from modelcheck.loader.parameter_overrides import HISTORY_MODULE
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.source.diagnostic import Diagnostic, NotCompilable, SpecError
from modelcheck.source.span import Span

# --- Imitations, with which stored files are recognised.


class Imitation(Flag):
    """A behaviour of an earlier release, with which to recognise the files that it has written.

    Most are unsound, so a spec that is compiled with one must never decide a verdict.  Each
    member says which files need it, and names its test.
    """

    NONE = 0
    UNCHECKED_BOUNDS = auto()
    """Lower only the bounds that types express.

    For stores and certificates of specs with a bound such as `MultipleOf`, which went unchecked.
    Test: `test_an_earlier_certificate_stands_if_the_bounds_hold`.
    """
    DROPPED_GUARD_MEMBERS = auto()
    """Leave out the members of a guard's collection that do not have the parameter's type.

    For stores and certificates of specs that take an argument from a guard's collection.
    Test: `tests/golden/test_released_guards.py`.
    """
    DECLARED_SIZES = auto()
    """Keep some declared sizes in a proof for every size.

    For certificates of 0.3.0 for every size.
    Test: `tests/golden/test_released_sizes.py`.
    """
    REFINED_ORDERS = auto()
    """Give a dict with fixed keys its order in any spec that iterates over a choice.

    For stores and certificates of 0.5.0 of specs whose helper chooses for each fixed key of a dict.
    Test: `tests/golden/test_released_tiers.py`.
    """
    UNREAD_PACKAGES = auto()
    """On the Python tier, assume the worst of installed packages instead of reading them.

    For manifests up to 0.4.0 of specs on the Python tier that import an installed package.
    Test: `test_the_gate_accepts_counts_from_before_installed_packages_were_analysed`.
    """
    UNREAD_LATE_IMPORTS = auto()
    """On the Python tier, overlook the modules that only functions import.

    For manifests up to 0.5.0 of specs on the Python tier that import a module inside a function.
    Test: `test_the_gate_accepts_counts_from_before_late_modules_were_analysed`.
    """
    OLD_NORMAL_FORM = auto()
    """Normalise with reused names and folded selects: see `passes/normalisation/outdated_form`.

    For certificates up to 0.6.0 of specs that bind a name twice, or that choose under a condition.
    Test: `tests/golden/test_released_normal_forms.py`.
    """
    UNINFERRED_ARGUMENTS = auto()
    """Give a history only the arguments that are written.

    For stores up to 0.6.1 of searches that did not run the code that needs `is_quiet` or
    `open_group`.
    Test: `tests/golden/test_released_histories.py`.
    """


_STORED_IMITATIONS: Final = (
    Imitation.UNCHECKED_BOUNDS,
    Imitation.UNCHECKED_BOUNDS | Imitation.DROPPED_GUARD_MEMBERS,
    Imitation.REFINED_ORDERS,
)
"""The ways in which releases have lowered what they stored.  Each may cost a compilation."""
EQUIVALENT_IMITATIONS: Final = (Imitation.NONE, Imitation.REFINED_ORDERS)
"""These give the same states as today's lowering, so a store with their IR can be resumed."""


def outdated_lowerings(file: LoadedFile) -> Iterator[tuple[LoadedFile, Imitation]]:
    """Yield what to compile to get each IR that an earlier release may have stored for `file`."""
    cancellable = _with_cancellation_from_comments(file)
    yield from product(cancellable, [Imitation.NONE])
    yield from product([file, *cancellable], _STORED_IMITATIONS)
    if HISTORY_MODULE in file.imported:
        earlier = (Imitation.NONE, *_STORED_IMITATIONS)
        uninferred = [imitation | Imitation.UNINFERRED_ARGUMENTS for imitation in earlier]
        yield from product([file, *cancellable], uninferred)


def _with_cancellation_from_comments(file: LoadedFile) -> list[LoadedFile]:
    """Return the file with code that mentions cancellation, if any text does; otherwise nothing."""
    if any(re.search("Cancelled|cancels", module.source.text) for module in file.local_modules()):
        path, text = Path(file.source.location), f'{file.source.text}\nassert "cancels"\n'
        with suppress(SpecError):
            return [load_spec_file(path, file.overrides, shown=file.path, text=text)]
    return []


def tier_imitations(*, is_after_0_4: bool) -> Imitation:
    """Return the imitations with which the Python tier has the counts of an earlier manifest."""
    if is_after_0_4:
        return Imitation.UNREAD_LATE_IMPORTS
    return Imitation.UNREAD_LATE_IMPORTS | Imitation.UNREAD_PACKAGES


# --- Fallbacks and new forms, which keep the digest and the validity of a spec.

_TOLERATED_BY_CPYTHON: Final = (InvalidBounds, OldOutsideStep, TooManyBindings, UnknownName)
"""Errors without a form as a note, which a run on CPython may never meet."""


class Fallback(IntEnum):
    """The second lowering of the few constructs that have two.  Each implies those before it.

    The first lowering is simpler or presumes less, and stores and certificates identify its IR.
    A spec gets the second if it fails without it, or if it has a form that was released with it.
    Add no member, and no call of `ReleaseHistory.uses`: a new form has one lowering.
    """

    NONE = 0
    CONVERSIONS = 1
    """Convert dict items and tuples, and leave out the branches that the types exclude."""
    OBJECTS = 2
    """Follow objects through fields and lists, widen inferred types, and omit no handler."""
    STRINGS = 3
    """Presume the operands of a built string, instead of storing its characters."""


class NewFormTaint:
    """Taint tracking: which parts of a spec rest on a new form.

    A *part* is a statement (its AST node), a function (its span), a record class or a field (its
    name).  Suppose that the class of the field `node` is a new form.  Its analysis runs
    `within(cls)` and calls `mark`.  The field's declaration calls `depend_on(cls)`, and a statement
    that reads `self.node` calls `depend_on("node")`, so both are tainted too.  A mistake in that
    statement is only a note, but one in a claim that reads only other fields rejects the spec.

    Invariant: code that takes a type from another part calls `depend_on`.  Too little taint rejects
    a spec that used to pass; too much turns an error into a note.
    """

    def __init__(self) -> None:
        self.parts: set[Hashable] = set()
        """The tainted parts.  The set only grows."""
        self._stack: list[Hashable] = []
        """The parts that are being lowered, innermost last."""

    @contextmanager
    def within(self, part: Hashable) -> Generator[None]:
        """Attribute the new forms of the block to `part`."""
        self._stack.append(part)
        try:
            yield
        finally:
            self._stack.pop()

    def mark(self) -> None:
        """Taint the innermost part that is being lowered, if any, but not those around it.

        `statement_visitor._tracking_new_forms` passes a statement's taint outwards if the statement
        may give a type to a local or to the function's result.
        """
        if self._stack:
            self.parts.add(self._stack[-1])

    def depend_on(self, part: Hashable) -> None:
        """Taint the current part, which takes a type from `part`, if `part` is tainted by now.

        No dependency is stored, so call this after `part` has been analysed, with the key that
        `within` was given.
        """
        if part in self.parts:
            self.mark()

    @property
    def is_in_clean_part(self) -> bool:
        """Whether a part is being lowered, and neither it nor a caller is tainted so far."""
        return bool(self._stack) and self.parts.isdisjoint(self._stack)


@dataclass
class ReleaseHistory:
    """The fallbacks and new forms that one attempt at lowering has met, in all its rounds."""

    requested: Fallback = Fallback.NONE
    """The fallback with which the attempt has started."""
    certain: dict[tuple[str, Span], bool] = field(default_factory=dict[tuple[str, Span], bool])
    """By code and place: whether a diagnostic may reject the spec.  Later attempts share it."""
    implied: Fallback = Fallback.NONE
    """The fallback that goes with the forms lowered so far."""
    declined: set[Fallback] = field(default_factory=set[Fallback])
    """The fallbacks that some construct has done without."""
    is_newly_compiled: bool = False
    """Set by the lowering of a form that release 0.3.0 leaves to the Python tier."""
    differs_in_retry: bool = False
    """Whether a retry could have another result without ignoring any annotation."""
    taint: NewFormTaint = field(default_factory=NewFormTaint)

    @property
    def fallback(self) -> Fallback:
        return max(self.requested, self.implied)

    def uses(self, fallback: Fallback) -> bool:
        """Return whether a construct gets its second lowering; if not, record that it has one."""
        if self.fallback < fallback:
            self.declined.add(fallback)
            return False
        self.taint.mark()
        return True

    def note_newly_compiled(self) -> None:
        """Record a new form."""
        self.is_newly_compiled = True
        self.taint.mark()

    def note_conversion(self) -> None:
        """Record a form whose stored IR goes with `Fallback.CONVERSIONS`."""
        self.implied = max(self.implied, Fallback.CONVERSIONS)
        self.taint.mark()

    def note_new_form(self) -> None:
        """Record a new form whose stored IR goes with `Fallback.OBJECTS`."""
        self.note_newly_compiled()
        self.implied = max(self.implied, Fallback.OBJECTS)

    def needs_restart(self, *, has_other_shapes: bool) -> bool:
        """Return whether a form has turned on a fallback too late.

        That is so if a construct did without it, or if other dict shapes may do without it.
        """
        if self.implied <= self.requested:
            return False
        return has_other_shapes or any(x <= self.implied for x in self.declined)

    def with_presumed_strings(self) -> ReleaseHistory:
        """Return the history of an attempt that goes on from this one with `Fallback.STRINGS`."""
        return replace(self, requested=Fallback.STRINGS, declined=set())

    def observe_diagnostic(self, diagnostic: Diagnostic) -> None:
        """Record the diagnostic as `certain`, unless a new form may have revealed it."""
        is_independent = isinstance(diagnostic, NotCompilable) and self.taint.is_in_clean_part
        may_see_more = self.is_newly_compiled or self.fallback > Fallback.NONE
        if is_independent or not may_see_more:
            self.certain.setdefault((diagnostic.code, diagnostic.span), True)

    def with_released_severity(
        self, diagnostic: Diagnostic, spec_name: str, *, has_dict_records: bool
    ) -> Diagnostic:
        """Turn a likely mistake into a note if an earlier release may have run the spec on CPython.

        For example, `self.size == "one"` is an error, because a misspelt claim may hold vacuously.
        But inside a new form it went unseen and the spec ran, so it must still run.  A diagnostic
        is *certain* if some attempt has found it without the help of a fallback or a new form.
        """
        self.observe_diagnostic(diagnostic)  # This attempt may be the one that makes it certain.
        key = diagnostic.code, diagnostic.span
        is_certain = self.certain.get(key, False)
        if isinstance(diagnostic, NotCompilable):
            # What is a mistake for a record may be valid for the dict that it stands for.
            if has_dict_records or not is_certain:
                return diagnostic.as_note()
            self.certain[key] = diagnostic.rejects  # No later attempt makes a note an error.
        elif isinstance(diagnostic, _TOLERATED_BY_CPYTHON) and not is_certain:
            message, hint = diagnostic.message, diagnostic.help
            return CompilerFailure(spec_name, message, hint, span=diagnostic.span)
        return diagnostic
