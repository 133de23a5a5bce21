"""Speculative compilation: presume what the types do not show, and start again if it is false.

The compiler presumes that an f-string formats only certain integers, and that an optional value is
not `None` where a type excludes it.  Compiled code leaves any other step to CPython, whose result
may then not fit the types; the interpreter gives up at once.  Either way the tables grow, and when
they cannot, the spec runs on the Python tier.

It also presumes that no handler of a process catches an implicit exception, that an object stays
in its place while a frame refers to it, and that no search of a helper's list meets MC409.

If a spec may observe an iteration order, it presumes that none changes a result
(`compiler/order_presumption.py`).  If one does, the next attempt uses the accelerator.

Where another presumption is false, the IR has an evaluation error.  So a proof of `evaluation`
justifies them all (see `EncodingLimits`), and TLC stops there.

A store records the presumptions of its IR.  A later run adopts them, unless it has seen them fail;
then it empties the store.

The Python tier presumes that no shared object is mutated, so that sharing adds no states.  If one
is, and the spec has processes, the next attempt records sharing, as other commands always do.
For `mc check`, it also presumes that `is` meets no tuple or frozen record, and so interns those.
And it presumes that each field is a tree; otherwise the next attempt stores object graphs.

The presumption about `is` is that each right operand is a mutable object or a singleton, such as an
enum member.  `Speculation` says when it is made, and lists those about strings and records.

`mc prove`, `mc export` and `proved` claims first test the presumptions (`check_presumptions`).
`--store`, `--cluster`, `mc mutate` and `mc doc` presume too.
`docs/reference/language/not-compiled.md` says what a user sees of all this.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Generator
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final, TypeVar

from modelcheck.compiler.options import DEFAULT_OPTIONS, CompileOptions
from modelcheck.compiler.tiers import require_compiled
from modelcheck.engines.options import EngineOptions, Options
from modelcheck.ir.claims import ClaimKind
from modelcheck.limits import Deadline, Progress, ProgressObserver
from modelcheck.loader.errors.expressions import caught_in_process
from modelcheck.loader.spec_file import LoadedFile, SpecClass
from modelcheck.manifests.parameters import RawParameters
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner.progress_log import PythonTierStart
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import (
    PreparedSpec,
    Target,
    prepare_spec,
    restarted,
)
from modelcheck.runner.spec_runner import SpecContext
from modelcheck.semantics.interpreter.environment import (
    IS_SPECULATING,
    LIBRARY_RESETS,
    PRESUMES_COPIES,
    PRESUMES_VALUES,
    ComparedValue,
    HeldReference,
    Misspeculation,
    Presumptions,
    StoredPresumptions,
    UntestedOrder,
)
from modelcheck.semantics.interpreter.transition_system import all_hold, reachable_steps
from modelcheck.source.diagnostic import SpecError

_T = TypeVar("_T")

FIRST_INTEGERS: Final = frozenset(range(8))
_FIRST_PRESUMPTIONS: Final = Presumptions(FIRST_INTEGERS)
_MAX_SEARCHED_STATES: Final = 200_000
_MAX_INTERPRETED_STEPS: Final = 50_000
_GROWTH: Final = 3
"""A table gains this many times its size on each side of a number that it lacks."""


class Speculation:
    """What is presumed of one spec.  Repeat `attempt` until a block runs to its end.

    The compiler's presumptions about strings and records are these.  All but the first fail to the
    Python tier.

    - A plain `int` in an f-string, `str`, `%` or `format` is in a table.  That starts with 0 to 7,
      and grows up to 1,024 strings.
    - In `f"{name}/lock"` or `"lock:" + name`, stored or used as a key, `name` is not itself built
      from a plain `str`.
    - An item or key of `min`, `max` or `sorted` is not `None`.
    - In `row[key] = x` on a dict that is a record, the dict has the key.

    Where a field has a bound, a value of another type is an evaluation error instead.

    Unless `keeps_counts` is set, the tier may presume that `is` meets no tuple or frozen record.
    `mc check` may therefore count fewer states and steps than a manifest has, since the gate never
    presumes this.  With `happened`, even their verdicts can differ.  Nor is it presumed if the spec
    has:

    - a temporal claim, a refinement, a timeout, a constraint on steps, a check for stuck instances,
      or `possible`;
    - `cached_property`, `__eq__`, `vars`, `__dict__`, an object's method as a value, a way around
      attribute lookup (`SlowMode.RAW_ACCESS`), a module such as `pickle`, or an `is` in a module
      outside its folder.
    """

    def __init__(
        self,
        presumptions: Presumptions = _FIRST_PRESUMPTIONS,
        *,
        keeps_counts: bool = True,
        presumes_any_order: bool = True,
    ) -> None:
        """Make the first attempt with `presumptions`."""
        options = CompileOptions(presumes_any_order=presumes_any_order)
        self._options = options.presuming(presumptions)
        self._presumes_copies = True
        self._presumes_values = not keeps_counts
        self._has_announced_tier = False

    @contextmanager
    def attempt(self, context: SpecContext) -> Generator[SpecContext]:
        """Yield the context in which to lower and search; a false presumption ends the block.

        The options of `context` are replaced, not extended.
        """
        if self._has_announced_tier and context.on_progress is not None:
            context = replace(context, on_progress=partial(unless_announced, context.on_progress))
        with self._attempt() as options:
            yield replace(context, options=options)

    def run(self, work: Callable[[CompileOptions], _T]) -> _T:
        """Return the result of `work`, which lowers and searches, once no presumption fails."""
        while True:
            with self._attempt() as options:
                return work(options)

    @contextmanager
    def _attempt(self) -> Generator[CompileOptions]:
        options = self._options
        token, copies_token = IS_SPECULATING.set(True), PRESUMES_COPIES.set(self._presumes_copies)
        values_token = PRESUMES_VALUES.set(self._presumes_values)
        resets_token = LIBRARY_RESETS.set([])
        try:
            yield options
        except StoredPresumptions as stored:
            self._options = options.presuming(stored.presumptions)
        except UntestedOrder:
            self._options = replace(options, presumes_any_order=False)
        except ComparedValue:
            self._presumes_values, self._has_announced_tier = False, True
        except HeldReference:
            self._presumes_copies, self._has_announced_tier = False, True
        except Misspeculation as error:
            self._options = options.presuming(_weakened(options.presumptions, error))
        except SpecError as error:
            codes = {found.code for found in error.diagnostics}
            if options.allows_presumptions and "MC409" in codes:
                self._options = replace(options, presumed_integers=frozenset())
            else:
                self._options, self._has_announced_tier = restarted(options, error), True
        finally:
            IS_SPECULATING.reset(token)
            PRESUMES_COPIES.reset(copies_token)
            PRESUMES_VALUES.reset(values_token)
            for reset in reversed(LIBRARY_RESETS.get()):
                reset()
            LIBRARY_RESETS.reset(resets_token)


def _weakened(failed: Presumptions, error: Misspeculation) -> Presumptions:
    """Return the presumptions to try after `error`, which have a higher rank."""
    if failed.presumed_integers is None:  # Only omitted handlers can have failed.
        return Presumptions()
    if error.site and not failed.needs_handlers:
        return failed._replace(needs_handlers=True)
    return failed._replace(presumed_integers=_grown(failed.presumed_integers, error.text))


def with_presumptions(options: CompileOptions, work: Callable[[CompileOptions], _T]) -> _T:
    """Return what `work` makes of the IR with `options`; repeat it whenever a presumption fails.

    Unlike a search, `work` may visit unreachable states.  It must not let `Misspeculation` escape
    from those, so the interpreter raises it only within `refusing_omitted_handlers`.
    """
    integers = FIRST_INTEGERS if options.presumed_integers is None else options.presumed_integers
    options = replace(options, presumes_any_order=True)
    while True:
        try:
            return work(replace(options, omits_handlers=True, presumed_integers=integers))
        except UntestedOrder:
            options = replace(options, presumes_any_order=False)
        except Misspeculation as error:
            if not integers:
                raise
            integers = _grown(integers, error.text)


def with_presumed_copies(search: Callable[[], _T]) -> _T:
    """Run `search` on the Python tier as `Speculation` does: record sharing only if it matters."""
    token = PRESUMES_COPIES.set(True)
    try:
        with suppress(HeldReference):
            return search()
        PRESUMES_COPIES.set(False)
        return search()
    finally:
        PRESUMES_COPIES.reset(token)


def prepare_compiled(
    target: Target,
    overrides: RawParameters,
    file: LoadedFile,
    spec: SpecClass,
    what: str,
    options: CompileOptions = DEFAULT_OPTIONS,
) -> PreparedSpec:
    """Like `prepare_spec`, for the command `what`, which needs an IR and does not search itself."""

    def prepare(presumed: CompileOptions) -> PreparedSpec:
        prepared = prepare_spec(target, overrides, file, spec, presumed)
        require_compiled(prepared.loaded, what)
        check_presumptions(prepared)
        return prepared

    try:
        return with_presumptions(options, prepare)
    except SpecError:
        with suppress(SpecError):  # without presumptions, a `None` in a plain field is an error
            return prepare(replace(options, omits_handlers=True, presumed_integers=None))
        raise


def unless_announced(observer: ProgressObserver, progress: Progress) -> None:
    """Pass on the progress of a later attempt, which need not announce the tier again."""
    if not isinstance(progress, PythonTierStart):
        observer(progress)


@contextmanager
def refusing_omitted_handlers(spec: PreparedSpec) -> Generator[None]:
    """Raise `SpecError` (MC124) if the block, which visits reachable states, needs a handler."""
    token = IS_SPECULATING.set(IS_SPECULATING.get() or spec.loaded.has_presumptions)
    try:
        yield
    except Misspeculation as error:
        if not (error.site and (span := spec.loaded.omitted_handlers.get(error.site))):
            raise
        raise SpecError(caught_in_process(span)) from None
    finally:
        IS_SPECULATING.reset(token)


def check_presumptions(spec: PreparedSpec, timeout_s: float | None = None) -> None:
    """Test the presumptions of the IR by a search of up to 200,000 states.

    Its callers reject a spec that would move to the Python tier, except that an action that leaves
    `None` in a plain field is still exported.  TLC can miss an exception only if its handler is
    omitted, and it arises in an unused value inside a helper or a loop.

    Raises: `SpecError` (MC124) if it reaches a handler that the IR lacks; `Misspeculation`.
    """
    if not spec.loaded.has_presumptions:
        return
    module, deadline = spec.loaded.module, Deadline.after(timeout_s)
    claims = module.claims if spec.loaded.is_speculative or module.has_order_sites else ()
    names = frozenset({ClaimKind.EVALUATION.value, *(x.name for x in claims if x.kind.is_safety)})
    names |= {x.name for x in claims if x.kind is ClaimKind.COVER}
    limits = Limits(states=_MAX_SEARCHED_STATES, seconds=timeout_s)
    options = Options(limits, keep_going=True, properties=names)
    with refusing_omitted_handlers(spec):
        result = search_and_cross_check(spec, options, EngineOptions(cross_check=0))
        if result.stopped is Reason.INTERRUPTED:
            raise KeyboardInterrupt
        # CPython has taken over where a table lacks an entry.  If no state stores the result, only
        # the interpreter tells which entry that is.
        if spec.loaded.is_speculative and not all(x.cause.is_error for x in result.slowdowns):
            for old, step in islice(reachable_steps(module), _MAX_INTERPRETED_STEPS):
                if deadline.has_expired:
                    break
                if step.state is not None and not step.error:
                    all_hold(module, claims, step.state, old)


def _grown(integers: frozenset[int], text: str) -> frozenset[int]:
    """Return `integers` with the surroundings of those in `text`; none if that adds nothing."""
    reach, added = _GROWTH * len(integers), set[int]()
    for number in map(int, re.findall(r"-?[0-9]{1,18}", text)):
        if abs(number) not in integers:  # the sign may be a hyphen
            added.update(range(max(0, abs(number) - reach), abs(number) + reach))
        elif number not in integers:
            added.update(range(number - reach, min(0, number + reach)))
    return integers | added if added else frozenset()
