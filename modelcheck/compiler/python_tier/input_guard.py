"""Refuse a clock or a source of randomness when spec code really calls it (MC297).

A search assumes that a step depends only on its state, arguments and choices.  A step that reads
`time.time()` has successors that the search never sees, so `holds` would mean nothing.  The same is
true of a step that keeps state in a file.  On the Python tier a spec can run any library, so
`declare.py` has its code run through `InputGuard.call`.

Every *source* of such input ends in one of a few functions written in C.  A profile function
(`sys.setprofile`) sees their calls, whatever the caller's folder, and whatever name, default
argument or attribute holds them.  One that `mock.patch` has replaced is never called.

For `self.id = uuid.uuid4()` it sees `os.urandom`, and walks up the stack to the *site*: the nearest
caller outside the standard library.  `logging_flow.py` finds that the result is stored there, not
just logged, so the guard raises an error at that line.  It raises again when the step ends, in case
the spec's code has caught the first one.

Profiling slows a step down, so only a spec whose modules may reach a source is watched.  Invariant:
`may_reach_source` is true of any spec that the guard would refuse.  To add a source, list its name
in `_SOURCE_NAMES`, recognise it in `_cause`, and see that `may_reach_source` covers it.

Tests: `tests/verdicts/test_folders.py`, `tests/unit/compiler/test_tiers.py`.
"""

from __future__ import annotations

import ast
import gc
import io
import itertools
import linecache
import os
import random
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from datetime import date
from functools import partial
from operator import itemgetter
from traceback import walk_stack
from types import BuiltinFunctionType, FrameType, ModuleType
from typing import Final

from modelcheck.compiler.python_tier.effects import last_name
from modelcheck.compiler.python_tier.installed_sources import imported_packages
from modelcheck.compiler.python_tier.logging_flow import (
    SourceIndex,
    is_only_logged,
    resolve,
    value_of,
    variables,
)
from modelcheck.compiler.python_tier.observations import PLAIN_MODULES, unknown_imports
from modelcheck.compiler.python_tier.time_arguments import may_be_none
from modelcheck.lang.order import is_a
from modelcheck.loader.errors.checks import ExternalInput
from modelcheck.loader.execution import UserModule
from modelcheck.loader.lints.effects import CLOCK_FUNCTIONS, IS_CLOCK, IS_RANDOM
from modelcheck.loader.syntax.traversal import attribute_chain, of_type, walk
from modelcheck.loader.user_modules import STDLIB
from modelcheck.runtime.description import OUTPUT_PACKAGES
from modelcheck.runtime.structure import PyObject
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import SourceFile

_TIME_ARGUMENT: Final = {"gmtime": 0, "localtime": 0, "ctime": 0, "asctime": 0, "strftime": 1}
"""The functions of `time` that read the clock unless they get the argument with this index."""
_CLOCKS: Final = {name + unit for name in CLOCK_FUNCTIONS for unit in ("", "_ns")}
_DATE_METHODS: Final = {"now", "utcnow", "today"}
_SYSTEM_SOURCES: Final = {"urandom", "getrandom", "times", "generate_time_safe", "UuidCreate"}
"""The sources in `os` and `_uuid`."""
_TICK: Final = "original_time_ns"
"""The real clock, as `time_machine` reads it unless it has `tick=False`."""
_FILE_METHODS: Final = {"read", "readline", "readlines", "write", "writelines", "close", "__exit__"}
_FILES: Final = (
    io.TextIOWrapper,
    io.BufferedReader,
    io.BufferedWriter,
    io.BufferedRandom,
    io.FileIO,
)
_DRAWS: Final = {"random", "getrandbits", "seed"}
"""The methods of `random.Random` in C, on which its other methods are built."""
_MODE_TO_ACCESS: Final = str.maketrans({"a": "w", "x": "w", "+": "rw"})
"""Reduces the mode of a file to `r` for reading and `w` for writing."""
_USES_FILE: Final = "keeps state in a file"
_SOURCE_NAMES: Final = frozenset(
    {*_TIME_ARGUMENT, *_CLOCKS, *_DATE_METHODS, *_SYSTEM_SOURCES, *_DRAWS, _TICK}
)
"""A quick filter for the profile function.  `_cause` then checks whose function it is."""
_QUIET_MODULES: Final = {*PLAIN_MODULES} - {"time", "datetime", "random", "secrets", "uuid"}
"""These reach a source only through one of `_SUSPECT_NAMES`, or `os.times`."""
_SUSPECT_NAMES: Final = frozenset(
    {"urandom", "getrandom", "CookieJar", "NormalDist", "kde_random", "__import__", "eval", "exec"}
    | {"open", "write_text", "write_bytes"}
)
_EXEMPT_CALLERS: Final = frozenset(
    {*OUTPUT_PACKAGES, "modelcheck", "threading", "queue", "copy", "pickle"}
)
"""They use a source only for their output, for a timeout, or for a seed that they replace."""
_TRANSPARENT: Final = sys.stdlib_module_names | {"freezegun", "time_machine"}
"""The packages that call a source on behalf of their caller, and so are never the site."""
_HINTS: Final = {
    "seed": "give it a seed, or replace it by an object whose methods use `oneof`",
    "open": "use `unittest.mock.patch` to keep the file's contents in a field",
    _TICK: "pass `tick=False` to `time_machine.travel`",
}
"""The help for the sources for which `_patch_hint` does not fit."""
_SHARED_GENERATOR: Final = vars(random)["_inst"]
"""The generator behind `random.random()`.  Any other is refused only if it has no seed."""


def may_reach_source(modules: Sequence[UserModule]) -> bool:
    """Return whether `modules`, or code that they import, may call a clock or randomness."""
    nodes = walk(*(module.tree for module in modules))
    names = {getattr(node, "name", last_name(node)) for node in nodes}
    # A function may import a part of its own package that is not among `modules` yet.
    in_functions = walk(*of_type(nodes, ast.FunctionDef, ast.AsyncFunctionDef))
    has_relative_import = any(getattr(node, "level", 0) for node in in_functions)
    return bool(
        has_relative_import
        or unknown_imports(in_functions, (), _QUIET_MODULES)
        or unknown_imports(nodes, modules, _QUIET_MODULES)
        or names & _SUSPECT_NAMES
        or {"os", "times"} <= names.union(imported_packages(nodes).values())
    )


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
        self._sources = {module.namespace.get("__file__"): module.source for module in modules}
        self._deferred = deferred
        self._index = SourceIndex()
        self._file_modes: defaultdict[object, set[str]] = defaultdict(set)
        """How each file has been accessed in all steps so far, by its name."""
        self._indirect = _indirect_names(modules)
        self._refusal: SpecError | None = None
        """The error of the current call, which `_finish` raises."""
        self._is_seeded = False
        """Whether the current call has seeded the shared generator, which makes it repeatable."""
        self._returned_none: dict[int, bool] = {}
        """Whether each function last returned `None` in this call, by the `id` of its code."""
        self._is_seeded_on_import = any(map(_sets_seed, modules))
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
        elif name not in _SOURCE_NAMES:
            return
        elif name == "seed" and _package(frame) == "random":
            if frame.f_locals.get("a") is None:  # `Random.seed(a=None)` asks the system for one.
                self._check_read(frame, name, IS_RANDOM)
            self._is_seeded |= callee.__self__ is _SHARED_GENERATOR
        elif (cause := _cause(callee)) and not (self._is_seeded and name in _DRAWS):
            self._check_read(frame, name, cause)

    def _check_file(self, frame: FrameType, file: PyObject) -> None:
        """Refuse a file that holds state.  One that is only read is data; only written, a log."""
        if type(file) in _FILES:
            modes = self._file_modes[getattr(file, "name", None)]
            modes.update(getattr(file, "mode", "").translate(_MODE_TO_ACCESS))
            if modes >= {"r", "w"}:
                self._check_read(frame, "open", _USES_FILE)

    def _on_any_event(self, frame: FrameType, event: str, callee: PyObject) -> None:
        """Like `_on_event`, but also look for deferred errors and for calls from C to C."""
        self._on_event(frame, event, callee)
        # For a call of Python code, `frame` is the callee's.  For a call of C, it is the caller's.
        caller = frame.f_back if event == "call" and frame.f_back else frame
        if error := self._deferred.get((caller.f_code.co_filename, caller.f_lineno)):
            self._refuse(error)
        if event == "call" and frame.f_code.co_name == "__init__" and _is_standard(frame):
            for cause in filter(None, map(_cause, _used_factories(frame))):
                self._check_read(frame, "default_factory", cause)
        if event in {"call", "return"}:  # A local has its value only at the end.
            code = frame.f_code
            for use in self._indirect.get(code.co_filename, ()):
                if use.lineno not in map(itemgetter(2), code.co_lines()):
                    continue  # It is in another function.
                if cause := _cause(_wrapped(value_of(use, variables(frame)))):
                    self._refuse(self._diagnostic(frame, use, cause))

    def _check_read(self, reader: FrameType, name: str, cause: str) -> None:
        """Refuse the call of the C function `name` by `reader`, unless it cannot matter.

        `name` is "open" for any use of a file, and "default_factory" for a dataclass's factory.
        `cause` is the phrase for the message, such as "is random".
        """
        entry = site = reader  # `entry` becomes the standard function that the site has called.
        while _package(site) not in _EXEMPT_CALLERS and _is_standard(site) and site.f_back:
            entry, site = site, site.f_back
        # The top level of a module runs only once, when a step first imports it.
        if _package(site) in _EXEMPT_CALLERS or site.f_code.co_name == "<module>":
            return
        if any(getattr(callback, "__code__", None) is site.f_code for callback in gc.callbacks):
            return  # A callback of the garbage collector is no part of the step.
        if name in _TIME_ARGUMENT and self._has_argument(reader, name):
            return
        # The library may do more with the value than return it, as `shuffle` and `sched` do.
        only_returns = site is reader or _package(entry) in {"random", "uuid", "secrets"}
        is_pure = {name, entry.f_code.co_name}.isdisjoint({"seed", "shuffle", "open"})
        # These return the user's own objects, whose methods may have effects.
        is_object = entry.f_code.co_name in {"choice", "choices", "sample"}
        is_logged = (
            only_returns and is_pure and is_only_logged(site, self._index, is_object=is_object)
        )
        if not (is_logged or _has_exempt_caller(site)):
            callee = getattr(self._index.running_call(site), "func", None)
            self._refuse(self._diagnostic(site, callee, cause, name))

    def _has_argument(self, frame: FrameType, name: str) -> bool:
        """Return whether the running call of `time.<name>` is known to have been given a time."""
        index = _TIME_ARGUMENT[name]
        match getattr(self._index.running_call(frame), "args", [])[index:]:
            case [] | [ast.Starred(), *_]:
                return False
            case _ if name in {"asctime", "strftime"}:  # They raise `TypeError` for `None`.
                return True
            case arguments:
                return not may_be_none(arguments[0], dict(variables(frame)), self._returned_none)

    def _diagnostic(
        self, frame: FrameType, callee: ast.expr | None, cause: str, name: str = ""
    ) -> Diagnostic:
        """Return MC297 at `callee`, or at the current line of `frame` if the call is not known."""
        path = frame.f_code.co_filename
        source = self._sources.get(path) or SourceFile(
            path, "".join(linecache.getlines(path)), path
        )
        if callee is None:
            hint = _HINTS.get(name, "replace it with `unittest.mock.patch` while this line runs")
            return ExternalInput(name, cause, hint, span=source.line_span(frame.f_lineno))
        hint = _HINTS.get(name, _patch_hint(callee, frame, cause))
        if name in _TIME_ARGUMENT:
            hint = f"pass a time in a variable that is not `None`, or {hint}"
        return ExternalInput(ast.unparse(callee), cause, hint, span=source.span(callee))


def _cause(function: PyObject) -> str | None:
    """Return what makes `function` unrepeatable, if it is one of the sources written in C."""
    if not is_a(function, BuiltinFunctionType):
        return None
    name, owner = function.__name__, function.__self__
    if owner is _SHARED_GENERATOR or (name in _SYSTEM_SOURCES and isinstance(owner, ModuleType)):
        return IS_CLOCK if function is os.times else IS_RANDOM
    is_date = name in _DATE_METHODS and isinstance(owner, type) and issubclass(owner, date)
    if not (is_date or name == _TICK or (owner is time and name in _SOURCE_NAMES)):
        return None
    # `time_machine` replaces the wall clock inside these functions.
    hatch = getattr(sys.modules.get("time_machine"), "escape_hatch", None)
    is_wall_clock = is_date or name in {"time", "time_ns", *_TIME_ARGUMENT}
    return None if is_wall_clock and hatch and hatch.is_travelling() else IS_CLOCK


def _sets_seed(module: UserModule) -> bool:
    """Return whether the top level of a module has `random.seed(1)` or `random.seed(SEED)`."""
    for statement in module.tree.body:
        match statement:
            case ast.Expr(ast.Call(function, [ast.Constant() | ast.Name() as seed])) if (
                value_of(function, module.namespace) is random.seed
            ):
                return not may_be_none(seed, dict(module.namespace), {})
            case _:
                pass
    return False


def _wrapped(holder: PyObject) -> PyObject:
    """Return the function that a `partial` or a `defaultdict` calls; any other object as it is."""
    if is_a(holder, partial):
        return holder.func
    return holder.default_factory if is_a(holder, defaultdict) else holder


def _used_factories(frame: FrameType) -> Iterator[PyObject]:
    """Yield what the `__init__` of a dataclass will call for the arguments that it lacks."""
    arguments = frame.f_locals
    for name, field in getattr(type(arguments.get("self")), "__dataclass_fields__", {}).items():
        # The placeholder for a missing argument is an object of `dataclasses`.
        if name not in arguments or type(arguments[name]).__module__ == "dataclasses":
            yield _wrapped(field.default_factory)


def _indirect_names(modules: Iterable[UserModule]) -> dict[str, list[ast.expr]]:
    """Return, by file, the expressions through which C code may call a source.

    No profile function sees such a call, as of `now = partial(time.time)`.  So a function counts as
    making it if it builds such an object, or names a variable that holds one.
    """
    files = {str(module.namespace.get("__file__")): walk(module.tree) for module in modules}
    wrapped: set[ast.AST] = set()  # `time.time` in the example
    holders: set[str] = set()  # `now`
    for node in itertools.chain.from_iterable(map(reversed, files.values())):  # children first
        match node:
            case ast.Call(args=[first, *_]) if last_name(first) in _SOURCE_NAMES - {
                *_TIME_ARGUMENT
            }:
                if last_name(node) in {"partial", "defaultdict", "map", "starmap", "iter"}:
                    wrapped.add(first)
            case ast.Assign([target]) | ast.AnnAssign(target) if wrapped:
                if not wrapped.isdisjoint(walk(node)):
                    holders.add(last_name(target))
            case _:
                pass
    uses: dict[str, list[ast.expr]] = {}
    for path, nodes in files.items():
        for node in nodes:
            is_reference = isinstance(node, ast.Name | ast.Attribute)
            if is_reference and (node in wrapped or last_name(node) in holders):
                uses.setdefault(path, []).append(node)
    return uses


def _package(frame: FrameType) -> str:
    """Return the top-level package of running code; "" for a user's `queue.py` or the like."""
    name = str(frame.f_globals.get("__name__")).partition(".")[0]
    is_namesake = name in sys.stdlib_module_names and not frame.f_code.co_filename.startswith(
        (STDLIB, "<")
    )
    return "" if is_namesake else name


def _is_standard(frame: FrameType) -> bool:
    """Return whether code is of the standard library or a fake clock, or is generated."""
    return _package(frame) in _TRANSPARENT or frame.f_code.co_filename.startswith("<")


def _has_exempt_caller(site: FrameType) -> bool:
    """Return whether code runs for `logging`, as a formatter does, or parses a frozen date."""
    callers = [_package(frame) for frame, _ in walk_stack(site)]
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
    elif is_a(owner, type) and name in _DATE_METHODS:  # The class itself is immutable.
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
