"""Decide whose code has called a clock or a source of randomness, and whether that can matter.

`input_guard.py` sees a step call a *source*, which is a C function such as `os.urandom`, and makes
a `Read` of that call.  The user's code is often further up the stack.  For `random.choice(xs)`:

    Link.send                   the *site*: the nearest caller outside the standard library
    Random.choice               the *entry*: the standard function that the site has called
    Random._randbelow           the *reader*, which calls the source `getrandbits`

For `time.time()` in `Link.send`, all three are the same frame.  An error is reported at the site.

Invariant: `is_harmless` lists the reads that are known not to affect the state, and all others are
refused.  A missing case refuses a valid spec; a wrong one can give a false `holds`.

Tests: `tests/verdicts/test_folders.py`.
"""

from __future__ import annotations

import ast
import gc
from traceback import walk_stack
from types import FrameType, ModuleType
from typing import Final

from modelcheck.compiler.python_tier.frame_inspection import (
    SourceIndex,
    resolve,
    variables,
)
from modelcheck.compiler.python_tier.input_sources import (
    DATE_METHODS,
    Source,
)
from modelcheck.compiler.python_tier.logging_flow import TimerTest, is_only_logged
from modelcheck.compiler.python_tier.time_arguments import may_be_none
from modelcheck.lang.order import STANDARD_PACKAGES, is_a, is_standard_namespace
from modelcheck.loader.errors.checks import ExternalInput
from modelcheck.loader.lints.effects import IS_CLOCK
from modelcheck.loader.syntax.traversal import attribute_chain
from modelcheck.source.diagnostic import Diagnostic
from modelcheck.source.span import SourceFile
from modelcheck.tier_runtime.description import OUTPUT_PACKAGES

_EXEMPT_CALLERS: Final = frozenset(
    {*OUTPUT_PACKAGES, "modelcheck", "threading", "queue", "copy", "pickle"}
)
"""They use a source only for their output, for a timeout, or for a seed that they replace."""
_TRANSPARENT: Final = STANDARD_PACKAGES | {"freezegun", "time_machine"}
"""The packages that call a source on behalf of their caller, and so are never the site."""


class Read:
    """A call of `source`, which messages call `name`.  It is valid only while that call runs."""

    def __init__(self, reader: FrameType, name: str, source: Source, index: SourceIndex) -> None:
        entry = site = reader
        while package_of(site) not in _EXEMPT_CALLERS and is_standard_frame(site) and site.f_back:
            entry, site = site, site.f_back
        self._reader, self._entry, self.site = reader, entry, site
        self._name, self._source, self._index = name, source, index

    def is_harmless(self, returned_none: dict[int, bool], accept_timer: TimerTest) -> bool:
        """Return whether the read cannot affect the state.

        `returned_none` says whether each function last returned `None`, by the `id` of its code.
        """
        return (
            package_of(self.site) in _EXEMPT_CALLERS
            or self._is_outside_step()
            or self._is_given_a_time(returned_none)
            or _has_exempt_caller(self.site)
            or self._is_only_logged(accept_timer)
        )

    def _is_outside_step(self) -> bool:
        """Return whether the site is a module being imported, or a garbage collector's callback."""
        code = self.site.f_code
        return code.co_name == "<module>" or any(
            getattr(callback, "__code__", None) is code for callback in gc.callbacks
        )

    def _is_given_a_time(self, returned_none: dict[int, bool]) -> bool:
        """Return whether the call is like `time.gmtime(stamp)`, with a stamp that is not `None`."""
        position = self._source.time_argument
        if position is None:
            return False
        match getattr(self._index.running_call(self._reader), "args", [])[position:]:
            case [] | [ast.Starred(), *_]:
                return False
            case _ if self._name in {"asctime", "strftime"}:  # They raise `TypeError` for `None`.
                return True
            case arguments:
                return not may_be_none(arguments[0], dict(variables(self._reader)), returned_none)

    def _is_only_logged(self, accept_timer: TimerTest) -> bool:
        """Return whether the value reaches only logs and statistics, as in `print(uuid4())`."""
        called = self._entry.f_code.co_name
        # Other packages may do more with the value than return it, as `sched` does.
        only_returns = self.site is self._reader or package_of(self._entry) in {
            "random",
            "uuid",
            "secrets",
        }
        has_effect = self._source.has_effect or called in {"seed", "shuffle", "open"}
        # These return the user's own objects, whose methods may have effects.
        is_object = called in {"choice", "choices", "sample"}
        return (
            only_returns
            and not has_effect
            and is_only_logged(self.site, self._index, accept_timer, is_object=is_object)
        )

    def diagnostic(self, file: SourceFile) -> Diagnostic:
        """Return the error at the site, which is in `file`."""
        if call := self._index.running_call(self.site):
            return call_diagnostic(file, self.site, call.func, self._source)
        hint = self._source.hint or "replace it with `unittest.mock.patch` while this line runs"
        span = file.line_span(self.site.f_lineno)
        return ExternalInput(self._name, self._source.cause, hint, span=span)


def call_diagnostic(
    file: SourceFile, frame: FrameType, callee: ast.expr, source: Source
) -> Diagnostic:
    """Return the error for the expression `callee`, through which `frame` calls a source."""
    hint = source.hint or _patch_hint(callee, frame, source.cause)
    if source.time_argument is not None:
        hint = f"pass a time in a variable that is not `None`, or {hint}"
    return ExternalInput(ast.unparse(callee), source.cause, hint, span=file.span(callee))


def package_of(frame: FrameType) -> str:
    """Return the top-level package of running code; "" for a user's `queue.py` or the like."""
    name = str(frame.f_globals.get("__name__")).partition(".")[0]
    is_namesake = name in STANDARD_PACKAGES and not is_standard_namespace(frame.f_globals)
    return "" if is_namesake else name


def is_standard_frame(frame: FrameType) -> bool:
    """Return whether code is of the standard library or a fake clock, or is generated."""
    return package_of(frame) in _TRANSPARENT or frame.f_code.co_filename.startswith("<")


def _has_exempt_caller(site: FrameType) -> bool:
    """Return whether code runs for `logging`, as a formatter does, or parses a frozen date."""
    callers = [package_of(frame) for frame, _ in walk_stack(site)]
    nearest_packages = [*dict.fromkeys(callers)][:2]
    return "logging" in callers or nearest_packages == ["dateutil", "freezegun"]


def _patch_hint(callee: ast.expr, frame: FrameType, cause: str) -> str:
    """Say how to replace the name through which `frame` calls a source."""
    value = "self.now" if cause == IS_CLOCK else "oneof(options)"
    fake = f"lambda *_: {value}"
    *_, owner, function = None, *resolve(callee, variables(frame))  # A plain name has no owner.
    chain = attribute_chain(callee) or (ast.unparse(callee),)
    name = chain[-1]
    module = frame.f_globals.get("__name__")
    if is_a(function, type):  # a dataclass whose `default_factory` is the source
        return f"pass `{value}` for the argument whose default {cause}"
    if is_a(owner, ModuleType):
        patch = f'patch("{vars(owner)["__name__"]}.{name}", {fake})'
    elif is_a(owner, type) and name in DATE_METHODS:  # The class itself is immutable.
        target = ".".join((str(module), *chain[:-1]))
        return (
            f'run the call under `with unittest.mock.patch("{target}", Fake):`,'
            f" where `Fake` is a subclass whose `{name}` returns a time from the state"
        )
    elif chain[0] in frame.f_globals.keys() - frame.f_locals.keys():
        patch = f'patch("{module}.{".".join(chain)}", {fake})'
    elif len(chain) > 1:
        patch = f'patch.object(obj, "{name}", {fake})'
    else:
        return f"pass `{fake}` for `{name}`: patching a module does not change a saved function"
    return f"run the call under `with unittest.mock.{patch}:`"
