"""Refuse a clock or a source of randomness when spec code really calls it (MC297).

A search assumes that a step depends only on its state, arguments and choices.  A step that reads
`time.time()` has successors that the search never sees, so `holds` would mean nothing.  The same is
true of a step that keeps state in a file.  On the Python tier a spec can run any library, so
`declare.py` has its code run through `InputGuard.call`.

A *source* is a C function in which such input starts; `input_sources.py` has the table of them.  A
profile function (`sys.setprofile`) sees their calls, whatever name, default argument or attribute
holds them.  One that `mock.patch` has replaced is never called.

For `self.id = uuid.uuid4()` the guard sees `os.urandom`.  `input_reads.py` finds that the result is
stored and not just logged, so the guard raises an error at that line.  It raises again when the
step ends, in case the spec's code has caught the first one.

Tests: `tests/verdicts/test_folders.py`, `tests/unit/compiler/test_tiers.py`.
"""

from __future__ import annotations

import ast
import io
import linecache
import random
import sys
from collections import defaultdict
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import contextmanager
from operator import itemgetter
from types import FrameType, FunctionType
from typing import Final

from modelcheck.compiler.python_tier.effects import last_name
from modelcheck.compiler.python_tier.frame_inspection import (
    SourceIndex,
    value_of,
    variables,
)
from modelcheck.compiler.python_tier.input_reads import (
    Read,
    call_diagnostic,
    is_standard_frame,
    package_of,
)
from modelcheck.compiler.python_tier.input_sources import (
    DRAW,
    FILE,
    SEED,
    SHARED_GENERATOR,
    SOURCES,
    Source,
    indirect_uses,
    mentions,
    source_behind,
    source_of,
)
from modelcheck.compiler.python_tier.time_arguments import CONVERTERS, TAKERS, may_be_none, preview
from modelcheck.lang.order import is_a
from modelcheck.loader.execution import UserModule
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import SourceFile
from modelcheck.tier_runtime.control import StepControl
from modelcheck.tier_runtime.profilers import add_profiler, restore_profiler
from modelcheck.tier_runtime.structure import PyObject

_FILE_METHODS: Final = {"read", "readline", "readlines", "write", "writelines", "close", "__exit__"}
_FILES: Final = (
    io.TextIOWrapper,
    io.BufferedReader,
    io.BufferedWriter,
    io.BufferedRandom,
    io.FileIO,
)
_GENERATOR_IN_C: Final[PyObject] = super(random.Random, SHARED_GENERATOR)
_SEED_IN_C: Final[object] = _GENERATOR_IN_C.seed
"""The method that `random.seed` calls."""
_MODE_TO_ACCESS: Final = str.maketrans({"a": "w", "x": "w", "+": "rw"})
"""Reduces the mode of a file to `r` for reading and `w` for writing."""


class InputGuard:
    """Watches the code of `modules`, and what it calls, for the spec class `spec`.

    `deferred` has the I/O that the lint `library_inputs` finds in the user's libraries, by
    `__file__` and line.  Each is an error only if its line runs.

    One guard serves the whole spec, and is used in this order:

    1. `declare.py` imports the spec again inside `watch_import`, which only looks for a seed.
    2. During that import, each default of a field is computed inside `watch_default`.
    3. Afterwards, steps and claims run through `call`.

    Uses of `call` must not nest or overlap, since `_refusal`, `_is_seeded` and `_returned_none`
    describe a single one.  All three methods end with `_finish`, which resets those attributes.
    """

    def __init__(
        self,
        spec: type,
        modules: Sequence[UserModule],
        deferred: Mapping[tuple[str, int], Diagnostic],
        control: StepControl,
    ) -> None:
        self._control = control
        self._classes = {cls.__name__ for cls in spec.__mro__}
        self._files = {module.namespace.get("__file__"): module.source for module in modules}
        self._deferred = deferred
        self._index = SourceIndex()
        self._file_modes: defaultdict[object, set[str]] = defaultdict(set)
        """How each file has been accessed in all steps so far, by its name."""
        self._indirect = indirect_uses(modules)
        """The expressions, by file, through which C code may call a source."""
        self._refusal: SpecError | None = None
        """The error of the current call, which `_finish` raises."""
        self._is_seeded = False
        """Whether the current call has seeded the shared generator, which makes it repeatable."""
        self._returned_none: dict[int, bool] = {}
        """Whether each function last returned `None` in this call, by the `id` of its code.

        `time.gmtime(self.stamp())` reads the clock only if `stamp` has returned `None`, and a
        profile function does not get the arguments of a C function.
        """
        self._import_seed = _ImportSeed(modules)
        # The profile function runs at every call and return, so use the cheaper one if it suffices.
        self._profile = self._on_any_event if deferred or self._indirect else self._on_event

    def call(self, function: Callable[..., PyObject], /, *arguments: PyObject) -> PyObject:
        """Return the result of spec code.  Raises: what it raises; `SpecError`."""
        previous = add_profiler(self._profile)
        try:
            return function(*arguments)
        finally:
            sys.setprofile(None)
            self._finish(previous)

    @contextmanager
    def watch_import(self, libraries: Sequence[UserModule]) -> Generator[None]:
        """Watch the import of the spec for a seed, after which a default may draw random numbers.

        The `libraries` are imported already, so only their source can show a seed.
        """
        previous = sys.getprofile()
        self._import_seed.scan_libraries(libraries)
        if self._import_seed.is_mentioned:  # Profiling slows the import down.
            sys.setprofile(self._import_seed.on_event)
        try:
            yield
        finally:
            self._finish(previous)

    @contextmanager
    def watch_default(self, owners: list[str]) -> Generator[None]:
        """Watch an assignment that may make a default of one of the classes named in `owners`.

        Defaults are computed on import, outside any `call`.  So `instrumentation.py` puts this
        around each class-level assignment, and around that of each global which one mentions.
        """
        previous = sys.getprofile()
        self._is_seeded = self._import_seed.is_fixed
        sys.setprofile(None if self._classes.isdisjoint(owners) else self._profile)
        try:
            yield
        finally:
            self._finish(previous)

    def _finish(self, previous: PyObject) -> None:
        """Restore the `previous` profiler, reset the state of the call, and raise its refusal."""
        restore_profiler(previous)
        refusal = self._refusal
        self._refusal = None
        self._is_seeded = False
        self._returned_none.clear()
        if refusal is not None:  # even if the code has caught it
            raise refusal from None

    def _refuse(self, error: Diagnostic) -> None:
        self._refusal = SpecError(error)
        raise self._refusal

    def _on_event(self, frame: FrameType, event: str, callee: PyObject) -> None:
        """Check a call of the C function `callee` by `frame`.  This is the profile function."""
        if event == "return":  # `callee` is the result.
            self._returned_none[id(frame.f_code)] = callee is None
        if event != "c_call":
            return
        name = callee.__name__
        if name in _FILE_METHODS:
            self._check_file(frame, callee.__self__)
        elif name in SOURCES:
            self._check_call(frame, callee)
        elif name in TAKERS and not CONVERTERS.isdisjoint(frame.f_code.co_names):
            self._returned_none |= preview(frame, callee, self._index)

    def _check_call(self, frame: FrameType, callee: PyObject) -> None:
        """Check the call of a C function that has the name of a source."""
        name = callee.__name__
        if name == "seed" and package_of(frame) == "random":  # for any generator
            if frame.f_locals.get("a") is None:  # `Random.seed(a=None)` asks the system for one.
                self._check_read(frame, name, SEED)
            self._is_seeded |= callee.__self__ is SHARED_GENERATOR
        elif (source := source_of(callee)) and not (self._is_seeded and source is DRAW):
            self._check_read(frame, name, source)

    def _check_file(self, frame: FrameType, file: PyObject) -> None:
        """Refuse a file that holds state.  One that is only read is data; only written, a log."""
        if type(file) in _FILES:
            modes = self._file_modes[getattr(file, "name", None)]
            modes.update(getattr(file, "mode", "").translate(_MODE_TO_ACCESS))
            if modes >= {"r", "w"}:
                self._check_read(frame, "open", FILE)

    def _on_any_event(self, frame: FrameType, event: str, callee: PyObject) -> None:
        """Like `_on_event`, but also look for deferred errors and for calls from C to C."""
        self._on_event(frame, event, callee)
        # For a call of Python code, `frame` is the callee's.  For a call of C, it is the caller's.
        caller = frame.f_back if event == "call" and frame.f_back else frame
        if error := self._deferred.get((caller.f_code.co_filename, caller.f_lineno)):
            self._refuse(error)
        if event == "call" and frame.f_code.co_name == "__init__" and is_standard_frame(frame):
            self._check_factories(frame)
        if event in {"call", "return"}:  # A local has its value only at the end.
            for use in self._indirect.get(frame.f_code.co_filename, ()):
                self._check_indirect_use(frame, use)

    def _check_factories(self, frame: FrameType) -> None:
        """Check what the `__init__` of a dataclass will call for the arguments that it lacks.

        With `field(default_factory=partial(time.time))`, that call causes no event.
        """
        arguments = frame.f_locals
        for name, field in getattr(type(arguments.get("self")), "__dataclass_fields__", {}).items():
            # The placeholder for a missing argument is an object of `dataclasses`.
            is_missing = name not in arguments or type(arguments[name]).__module__ == "dataclasses"
            if is_missing and (source := source_behind(field.default_factory)):
                self._check_read(frame, "default_factory", Source(source.cause))

    def _check_indirect_use(self, frame: FrameType, use: ast.expr) -> None:
        """Refuse a running function that mentions `now`, after `now = partial(time.time)`."""
        line_numbers = map(itemgetter(2), frame.f_code.co_lines())
        is_in_function = use.lineno in line_numbers
        if is_in_function and (source := source_behind(value_of(use, variables(frame)))):
            self._refuse(call_diagnostic(self._file_of(frame), frame, use, source))

    def _check_read(self, frame: FrameType, name: str, source: Source) -> None:
        """Refuse the use of a source, unless it cannot matter.  A message may show `name`."""
        read = Read(frame, name, source, self._index)
        if not read.is_harmless(self._returned_none, self._control.accept_timer):
            self._refuse(read.diagnostic(self._file_of(read.site)))

    def _file_of(self, frame: FrameType) -> SourceFile:
        path = frame.f_code.co_filename
        return self._files.get(path) or SourceFile(path, "".join(linecache.getlines(path)), path)


# --- Seeds of the shared generator.


class _ImportSeed:
    """Tracks whether importing the spec gives the generator of `random` a fixed seed.

    After `random.seed(1)`, a default such as `token = random.random()` is the same in every run, so
    the guard accepts it.  That seed does not help a step, whose draw would depend on how many other
    steps the search has run before it.

    Test: `test_a_random_default_needs_a_seed_of_the_shared_generator`.
    """

    def __init__(self, modules: Sequence[UserModule]) -> None:
        self.is_mentioned = any(mentions(module, "seed") for module in modules)
        """Whether a module has the name `seed`.  If none has, the import is not profiled."""
        self.is_fixed = False
        """Whether the generator has a fixed seed at this point of the import."""

    def scan_libraries(self, libraries: Sequence[UserModule]) -> None:
        """Set the starting value of `is_fixed`, from the modules that will not run again."""
        self.is_fixed = any(map(_sets_seed, libraries))

    def on_event(self, frame: FrameType, event: str, callee: PyObject) -> None:
        """Record each call of `random.seed`.  This is the profile function during the import."""
        if event == "c_call" and callee == _SEED_IN_C:
            self.is_fixed = frame.f_locals.get("a") is not None  # `Random.seed(a)`


def _sets_seed(module: UserModule) -> bool:
    """Return whether the top level of a module has `random.seed(SEED)`, or a wrapper's `seed(1)`.

    This is for a library whose import the guard cannot watch.  It assumes, and does not check, that
    a function called `seed` is such a wrapper, unless it is a generator's method or written in C.
    """
    for statement in reversed(module.tree.body):  # The last seed counts.
        match statement:
            case ast.Expr(ast.Call(function, [seed])) if _is_seeder(function, module):
                return not may_be_none(seed, dict(module.namespace), {})
            case _:
                pass
    return False


def _is_seeder(function: ast.expr, module: UserModule) -> bool:
    callee = value_of(function, module.namespace)
    unbound = getattr(callee, "__func__", callee)
    if unbound is random.Random.seed:
        return callee == random.seed
    return last_name(function) == "seed" and is_a(unbound, FunctionType)
