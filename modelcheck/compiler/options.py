"""The options of the compiler: all that decides a spec's IR or description, apart from its file.

Lowering reads them as `context.options`, and reloads keep them.  An abstract spec from another file
gets an option only if `for_abstract_spec` passes it on.  For a new retry, set its field in the last
step of `retries.next_options`, and reset it in `for_first_attempt`.

Tests: `tests/unit/compiler/test_attempts.py`.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field, replace
from typing import Final, NamedTuple

from modelcheck.compiler.release_history import Fallback, Imitation
from modelcheck.ir.types import Type
from modelcheck.semantics.interpreter.environment import Presumptions
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.frozen import frozen
from modelcheck.source.span import Span


class DictRecords(NamedTuple):
    """Which dicts with string keys are records, besides the `TypedDict`s."""

    is_inferred: bool = False
    """Whether a dict is a record if one of its keys is looked up as a literal."""
    excluded: frozenset[tuple[str, ...]] = frozenset()
    """The sorted keys of the dicts that are not records even so."""


@frozen(kw_only=True)
class CompileOptions:
    """How to compile the specs of a `LoadedFile`.  A `LoadedSpec` keeps those that gave it."""

    # --- Presumptions: see `runner/speculation.py`.
    presumed_integers: frozenset[int] | None = None
    """What an f-string is presumed to format; `None` for a command that does not speculate.

    Without any, the compiler presumes nothing.
    """
    omits_handlers: bool = False
    """Whether to presume that no implicit exception is caught, even without speculation."""
    needs_handlers: bool = False
    """Whether a search has reached an omitted handler, so that as few as possible are omitted."""
    presumes_any_order: bool = False
    """Whether to presume that no iteration order matters: see `order_presumption.py`."""

    # --- The Python tier: see `runner.spec_loading.restarted`.
    graph_cause: Diagnostic | None = None
    """The rejection because of which the Python tier stores states as object graphs."""
    path_cause: Diagnostic | None = None
    """The rejection because of which states are paths, and are not stored at all."""
    copied_fields: frozenset[str] | None = frozenset()
    """The fields for which the Python tier copies the members of a default such as `list(NODES)`.

    `None` is all of them, for commands that cannot start again when a step changes a member.
    """

    # --- Histories: see `runner/open_groups.py`.
    opens_groups: bool | None = None
    """Whether a call of `submit` implies `open_group=True`.  `None` is undecided, and true."""

    # --- Logs.
    is_grown: bool = False
    """Whether the sizes come from a log, so that parameters may have too many values to list."""
    has_logged_arguments: bool = False
    """Whether a log supplies the arguments of actions, so that their parameters need no domain."""

    # --- Proofs.
    unproved_bounds: frozenset[str] = frozenset()
    """The bounds that a proof has the compiler ignore, as `ir.named_bounds` names them."""
    has_dropped_bounds: bool = False
    """Whether a proof for every size has removed bounds, so that parameters may be unbounded."""
    symbolic_dividends: frozenset[str] = frozenset()
    """The constants and sorts that a proof varies, so that `N / 2` must not be folded."""
    presumes_no_ties: bool = False
    """Whether to lower `min(a_set, key=...)` with a test for a tie, which a proof must rule out."""
    field_types: Mapping[str, Type] = field(default_factory=dict[str, Type], hash=False)
    """Types that replace the annotations of these fields, by qualified name."""

    # --- Stored files.
    imitations: Imitation = Imitation.NONE

    # --- Set by the compiler itself.
    is_refined: bool = False
    """Whether this is another spec's abstract spec, whose own refinements are skipped."""
    defers_order_checks: bool = False
    """Whether to lower any dependence on an iteration order, for an accelerator."""

    # --- Changed from one attempt to the next: see `retries.py`.
    ignored_annotations: frozenset[Span | str] | None = None
    """The annotations of helpers and locals to infer instead; `None` until that is first tried.

    Each is given by its span, and in a process also by its text.
    """
    fallback: Fallback = Fallback.NONE
    dict_records: DictRecords = field(default_factory=DictRecords)
    groups_chains: bool = False
    """Whether long `elif` chains are regrouped.  That needs less stack, but changes the IR."""
    skips_undeclared_components: bool = False
    """Whether components without an annotation are left to CPython, unless they select claims."""
    repeats_attempt: bool = False
    """Whether the options above have compiled a similar file, and so are tried first.

    That may give another IR with the same meaning, which must not identify a stored file.
    """

    @property
    def allows_presumptions(self) -> bool:
        """Whether the compiler may make guesses that the compiled code tests at run time."""
        return bool(self.presumed_integers)  # This one option governs presumptions of every kind.

    @property
    def may_omit_handlers(self) -> bool:
        """Whether the compiler may presume that no implicit exception is caught."""
        return self.allows_presumptions or self.omits_handlers

    @property
    def has_misspeculated(self) -> bool:
        """Whether the spec is compiled again without guesses, because a search has refuted one."""
        return self.presumed_integers == frozenset()

    @property
    def presumptions(self) -> Presumptions:
        """The options that a store records."""
        return Presumptions(self.presumed_integers, self.needs_handlers, self.omits_handlers)

    def presuming(self, presumptions: Presumptions) -> CompileOptions:
        """Return these options with other presumptions."""
        return replace(self, **presumptions._asdict())

    def for_first_attempt(self) -> CompileOptions:
        """Return the options with which a series of attempts starts."""
        # No release has stored an IR that ignores annotations, so it needs only the last fallback.
        return replace(
            self,
            fallback=Fallback.NONE if self.ignored_annotations is None else max(Fallback),
            dict_records=DictRecords(),
            groups_chains=False,
            skips_undeclared_components=False,
        )

    def for_reload(self) -> CompileOptions:
        """Return the options for the file with other parameters or another text."""
        options = replace(self, is_refined=False, defers_order_checks=False, field_types={})
        return replace(options, ignored_annotations=None).for_first_attempt()

    def for_abstract_spec(self, *, is_in_same_file: bool) -> CompileOptions:
        """Return the options for a spec that this one refines.  No log has its arguments.

        One in another file gets no presumptions, and few other options.  Passing on more could
        change its IR, and with it the digest of this spec.
        """
        if is_in_same_file:
            options = replace(self, opens_groups=None)
            return replace(options, is_refined=True, has_logged_arguments=False, field_types={})
        return CompileOptions(
            is_refined=True,
            is_grown=self.is_grown,
            has_dropped_bounds=self.has_dropped_bounds,
            imitations=self.imitations & ~Imitation.DECLARED_SIZES,
            ignored_annotations=self.ignored_annotations,
        )


DEFAULT_OPTIONS: Final = CompileOptions()
