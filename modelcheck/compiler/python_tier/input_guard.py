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
from types import FrameType
from typing import Final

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
    mentions_seed,
    sets_seed,
    source_behind,
    source_of,
)
from modelcheck.loader.execution import UserModule
from modelcheck.runtime.structure import PyObject
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import SourceFile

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

    One guard serves all steps and claims of the spec.  Its calls must not nest or overlap, since
    `_refusal` and `_is_seeded` describe a single call.
    """

    def __init__(
        self,
        spec: type,
        modules: Sequence[UserModule],
        deferred: Mapping[tuple[str, int], Diagnostic],
    ) -> None:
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
        self._is_seeded_on_import = False
        """Whether the import has so far left the shared generator with a fixed seed."""
        self._may_seed = any(map(mentions_seed, modules))
        # The profile function runs at every call and return, so use the cheaper one if it suffices.
        self._profile = self._on_any_event if deferred or self._indirect else self._on_event

    def call(self, function: Callable[..., PyObject], /, *arguments: PyObject) -> PyObject:
        """Return the result of spec code.  Raises: what it raises; `SpecError`."""
        previous = sys.getprofile()
        sys.setprofile(self._profile)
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
        self._is_seeded_on_import = any(map(sets_seed, libraries))
        if self._may_seed:  # Profiling slows the import down.
            sys.setprofile(self._on_import_event)
        try:
            yield
        finally:
            self._finish(previous)

    def _on_import_event(self, frame: FrameType, event: str, callee: PyObject) -> None:
        if event == "c_call" and callee == _SEED_IN_C:
            self._is_seeded_on_import = frame.f_locals.get("a") is not None  # `Random.seed(a)`

    @contextmanager
    def watch_default(self, owners: list[str]) -> Generator[None]:
        """Watch an assignment that may make a default of one of the classes named in `owners`.

        Defaults are computed on import, outside any `call`.  So `instrumentation.py` puts this
        around each class-level assignment, and around that of each global which one mentions.
        """
        previous = sys.getprofile()
        self._is_seeded = self._is_seeded_on_import
        sys.setprofile(None if self._classes.isdisjoint(owners) else self._profile)
        try:
            yield
        finally:
            self._finish(previous)

    def _finish(self, previous: PyObject) -> None:
        """Restore the `previous` profiler, reset the state of the call, and raise its refusal."""
        if hasattr(previous, "enable"):  # `cProfile`, whose object is not a profile function
            previous.enable()
        else:
            sys.setprofile(previous)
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
        is_in_function = use.lineno in map(itemgetter(2), frame.f_code.co_lines())
        if is_in_function and (source := source_behind(value_of(use, variables(frame)))):
            self._refuse(call_diagnostic(self._file_of(frame), frame, use, source))

    def _check_read(self, frame: FrameType, name: str, source: Source) -> None:
        """Refuse the use of a source, unless it cannot matter.  A message may show `name`."""
        read = Read(frame, name, source, self._index)
        if not read.is_harmless(self._returned_none):
            self._refuse(read.diagnostic(self._file_of(read.site)))

    def _file_of(self, frame: FrameType) -> SourceFile:
        path = frame.f_code.co_filename
        return self._files.get(path) or SourceFile(path, "".join(linecache.getlines(path)), path)
