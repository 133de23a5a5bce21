"""Repeat the compiler's passes until the types are inferred, in a representation that compiles.

A *round* runs the passes once (`pipeline.py`), and adds the types that it infers to an `Inference`.
An *attempt* repeats rounds with one `Inference`, until a round infers nothing new.  Only the result
or the error of its last round counts.  Most specs need one attempt.  Further ones differ in:

- The *dict shapes*: which dicts with string keys are records.  There are up to three choices: the
  `TypedDict`s, all candidates, and the candidates that do not look like tables.
- The *fallback*: which constructs get their second, more general lowering.  Its levels are `NONE`,
  `CONVERSIONS`, `OBJECTS` and `STRINGS`.  Each includes those before it.
- Two switches in `_Settings`, each of which changes at most once.

Take a spec with `self.inbox = []` and `self.inbox.append({"kind": "ack", "term": 1})`, which later
reads `m["term"] + 1`.  The first attempt takes the message for a dict, and fails.  The second takes
it for a record.  Its early rounds infer the types of that record and of `inbox`, and its last round
lowers every method with them.

Stores and certificates identify a spec by the digest of its IR, which comes from the first attempt
that succeeds.  So a new kind of attempt goes last, where it changes no spec that compiles already.

Tests: `tests/unit/compiler/test_attempts.py`, where
`test_a_construct_with_two_lowerings_has_its_released_digest` checks the choice of fallback.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Final, NamedTuple

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.lowering.core.inference import (
    Fallback,
    Inference,
    find_dict_shapes,
)
from modelcheck.loader.errors.expressions import OldOutsideStep, UnknownName
from modelcheck.loader.errors.loading import CompilerFailure
from modelcheck.loader.errors.typing import (
    InvalidBounds,
    TooManyBindings,
)
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.source.diagnostic import Diagnostic, NotCompilable, SpecError
from modelcheck.source.span import Span

_TOLERATED_BY_CPYTHON: Final = (InvalidBounds, OldOutsideStep, TooManyBindings, UnknownName)
"""Errors without a form as a note, which a run on CPython may never meet."""


class Failure(NamedTuple):
    """An attempt that has failed, with what it has inferred."""

    error: SpecError
    inference: Inference


def run_attempts(
    run_round: Callable[[Inference], LoadedSpec], loaded: LoadedFile, name: str
) -> LoadedSpec | list[Failure]:
    """Return the first result, or else the failures with the last fallback, in their order.

    `run_round` lowers the spec `name` of `loaded` once, or raises `SpecError`.

    The loop ends, since each pass flips a switch for good, takes the next of at most three dict
    shapes, or raises the fallback.  The list is never empty: an attempt that restarts requests a
    fallback, so the last one has failed.
    """
    schedule = _Schedule(loaded)
    while True:
        inference = schedule.start_attempt()
        try:
            if spec := _run_to_fixpoint(run_round, inference):
                return spec
            # A construct requires the fallback `implied`, but code was already lowered without it.
            schedule.request(inference.implied)
        except RecursionError:
            if inference.groups_chains:
                raise
            schedule.group_chains()
            continue
        except SpecError as error:
            if rejects_spec(error) and inference.has_undeclared_components:
                schedule.skip_undeclared_components()
                continue
            error.diagnostics = tuple(
                _as_note_if_uncertain(diagnostic, inference, name)
                for diagnostic in error.diagnostics
            )
            schedule.add_failure(Failure(error, inference))
        if not schedule.advance(inference):
            return schedule.failures


def rejects_spec(error: SpecError) -> bool:
    """Return whether the spec is invalid, as opposed to valid but not compilable."""
    return any(diagnostic.rejects for diagnostic in error.diagnostics)


class _Settings(NamedTuple):
    """The choices that no later attempt undoes, which is why the attempts end."""

    fallback: Fallback
    groups_chains: bool = False
    compiles_undeclared_components: bool = True


class _Schedule:
    """The order of attempts: each choice of dict shapes, then all again with a higher fallback."""

    def __init__(self, loaded: LoadedFile) -> None:
        self._loaded = loaded
        # A *retry* is a later compilation by `tiers.py`, which may ignore some annotations.  No
        # release has stored its IR, so it needs only the most general lowerings.
        is_retry = loaded.ignored_annotations is not None
        self._settings = _Settings(max(Fallback) if is_retry else Fallback.NONE)
        self._shapes = find_dict_shapes(loaded)
        self.failures: list[Failure] = []
        """The failed attempts with the current fallback."""
        self._wanted: set[Fallback] = set()
        """The higher fallbacks that the attempts with the current one could have used."""
        self._resumed: dict[Hashable, Inference] = {}
        """Inferred types to start from, by the choice of dict shapes."""
        self._certain: dict[tuple[str, Span], bool] = {}
        """The storage of `Inference.is_certain`, which all attempts share."""

    def start_attempt(self) -> Inference:
        """Return the `Inference` for an attempt with the current choices."""
        settings = self._settings
        return self._resumed.pop(self._shapes.choice, None) or Inference(
            shapes=self._shapes,
            certain=self._certain,
            requested=settings.fallback,
            groups_chains=settings.groups_chains,
            compiles_undeclared_components=settings.compiles_undeclared_components,
            differs_in_retry=not settings.compiles_undeclared_components,
        )

    def group_chains(self) -> None:
        """Regroup long `elif` chains from now on.  That needs less stack, but changes the IR."""
        self._settings = self._settings._replace(groups_chains=True)

    def skip_undeclared_components(self) -> None:
        """Leave components without an annotation to CPython, where fewer rules apply to them."""
        self._settings = self._settings._replace(compiles_undeclared_components=False)

    def request(self, fallback: Fallback) -> None:
        self._wanted.add(fallback)

    def add_failure(self, failure: Failure) -> None:
        self.failures.append(failure)
        # `declined` has the higher fallbacks that some construct has asked for and done without.
        self._wanted |= failure.inference.declined

    def advance(self, last: Inference) -> bool:
        """Move on to the choices after those of the attempt `last`; return whether any are left."""
        if other_shapes := last.shapes.next_attempt(last.record_fields):
            self._shapes = other_shapes
            return True
        if not self._wanted:
            return False
        self._raise_fallback()
        return True

    def _raise_fallback(self) -> None:
        """Start again from the first dict shapes, with the lowest fallback that was wanted."""
        self._settings = self._settings._replace(fallback=min(self._wanted))
        self._shapes = find_dict_shapes(self._loaded)
        # Only this fallback may keep the inferred types, since no stored digest depends on it.
        if self._wanted == {Fallback.STRINGS}:
            self._resumed = _resumed_with_strings(self.failures)
        self.failures.clear()
        self._wanted.clear()


def _resumed_with_strings(failures: list[Failure]) -> dict[Hashable, Inference]:
    """Return the failures' inferred types as starts for `Fallback.STRINGS`, to save rounds."""
    resumed: dict[Hashable, Inference] = {}
    for failure in failures:
        inference = failure.inference
        # The fallback is there to avoid typing a string as a list of characters.
        if not inference.stores_characters:
            resumed[inference.shapes.choice] = inference.with_presumed_strings()
    return resumed


def _run_to_fixpoint(
    run_round: Callable[[Inference], LoadedSpec], inference: Inference
) -> LoadedSpec | None:
    """Repeat the passes, failed or not, while they infer something; `None` asks for a restart.

    `finish_round` returns whether the types are final, and raises `SpecError` if they diverge.
    """
    while not inference.needs_restart:
        try:
            result = run_round(inference)
        except SpecError:
            if inference.finish_round():
                raise
        else:
            if inference.finish_round():
                return result
    return None


def _as_note_if_uncertain(diagnostic: Diagnostic, inference: Inference, name: str) -> Diagnostic:
    """Turn a likely mistake into a note if an earlier release may have run the spec on CPython.

    For example, `self.size == "one"` is an error.  But inside a construct at which that release
    stopped compiling, it went unseen and the spec ran, so it must still run.  A diagnostic is
    *certain* if some attempt has found it without a fallback or a newly compiled construct.

    Tests: `test_a_mistake_that_a_new_form_reveals_is_a_note` and
    `test_a_mistake_that_needs_no_new_form_rejects_the_spec`.
    """
    inference.observe_diagnostic(diagnostic)  # This attempt may be the one that makes it certain.
    is_certain = inference.is_certain(diagnostic)
    if isinstance(diagnostic, NotCompilable):
        # What is a mistake for a record may be valid for the dict that it stands for.
        has_dict_records = bool(inference.shapes.classes)
        if has_dict_records or not is_certain:
            return diagnostic.as_note()
        inference.remember_severity(diagnostic)
    elif isinstance(diagnostic, _TOLERATED_BY_CPYTHON) and not is_certain:
        return CompilerFailure(name, diagnostic.message, diagnostic.help, span=diagnostic.span)
    return diagnostic
