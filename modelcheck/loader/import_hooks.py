"""Import hooks that apply parameter overrides and AST rewrites to user modules.

One spec is often loaded several times under different parameters, so each load imports the user's
modules afresh, and keeps them in a `ModuleTable`.  This is not a sandbox: specs are kept apart by
`host/supervisor.py`.

Modules in the spec's folder are executed for each load, and installed packages once. Other modules
are executed once too, but every spec sees the state that they had just after that import. A module
that cannot be executed twice (MC285) keeps the state that it had then, as does everything imported
before it.

An import within a function, `importlib.import_module` and `pickle` find the same modules as the top
of the file. The exception is a spec that is named after another module, as `queue.py` is: within a
function, that name means the other module. A module that only functions import is looked for in the
spec's folder last.
"""

from __future__ import annotations

import ast
import builtins
import importlib
import marshal
import os
import signal
import sys
import threading
import time
from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import (
    AbstractContextManager,
    ExitStack,
    contextmanager,
    redirect_stderr,
    redirect_stdout,
    suppress,
)
from contextvars import ContextVar
from importlib.abc import Loader, MetaPathFinder
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import decode_source
from pathlib import Path
from traceback import walk_stack
from types import CodeType, ModuleType
from typing import Final, TypeAlias, cast

from modelcheck.host.build_id import build_id, store_for_build
from modelcheck.host.cache import cache_key, default_cache
from modelcheck.host.installation import PACKAGE_FOLDER
from modelcheck.host.overrun import enforced, uncounted
from modelcheck.host.watchdog import GiveUpCallback, run_with_watchdog
from modelcheck.lang.import_scope import IMPORT_SCOPE
from modelcheck.loader import user_modules
from modelcheck.loader.module_origin import imports_checker
from modelcheck.loader.module_table import Modules, ModuleTable, bind_component_packages
from modelcheck.loader.syntax import canonical_iteration
from modelcheck.loader.syntax.exception_handlers import protect_guards
from modelcheck.loader.syntax.inner_imports import has_inner_import, scope_inner_imports
from modelcheck.loader.syntax.parameters import LiteralValue, substitute_matching
from modelcheck.loader.syntax.parsed_module import (
    cached_by_source,
    is_plain_python,
    with_processes_expanded,
)
from modelcheck.source.span import SourceFile

ParameterOverrides: TypeAlias = Mapping[str, Mapping[str, LiteralValue]]
"""Parameter values, by module name and parameter name."""

_Rewrite: TypeAlias = Callable[[ast.Module], ast.Module]

_FIRST_IMPORTS: Final[dict[str, tuple[ParameterOverrides, Modules, Modules]]] = {}
"""The overrides, imports and later imports of each spec file's first load, in this process."""
_FIRST_LATE_IMPORTS: Final[dict[tuple[str, bytes, str], ModuleType]] = {}
"""The first copy of each module that only functions import, by file, source and overrides."""

_IMPORT_OBSERVER: Final = ContextVar[Callable[[Path], None] | None]("observer", default=None)

_BLOCKED_FACTOR: Final = 6
"""A module that blocks, and so uses no processor time, ends after this many times its limit."""
_MAX_TICK_S: Final = 1.0
"""A longer time between two polls means that the process was suspended."""
_MIN_STORED_LENGTH: Final = 2_000
"""A shorter source is compiled in a few milliseconds, so its code is not cached on disk."""


@contextmanager
def observe_imports(observer: Callable[[Path], None]) -> Generator[None]:
    """Pass `observer` each user file that a spec is about to import, even a missing one."""
    token = _IMPORT_OBSERVER.set(observer)
    try:
        yield
    finally:
        _IMPORT_OBSERVER.reset(token)


class ModuleTimeout(BaseException):
    """A module ran for too long; its own `except Exception` does not catch this."""


class ReimportError(BaseException):
    """A module raised `error` when it was executed a second time."""

    def __init__(self, module: str, error: Exception) -> None:
        super().__init__(module, error)
        self.module = module
        self.error = error


class ReplacedBuiltin(Exception):
    """A module replaced the builtin whose name is the argument."""


def run_module(
    code: CodeType,
    module: ModuleType,
    folder: Path,
    overrides: ParameterOverrides,
    limit_s: float,
    give_up: GiveUpCallback | None = None,
    instrumentation: canonical_iteration.Instrumentation = canonical_iteration.CANONICAL_ITERATION,
) -> Modules:
    """Run `code` as `module` with `folder` on the path, and return the user modules it imports.

    User modules and bundled components are executed afresh, and none stays in `sys.modules`: they
    return there within the `ModuleTable` that each has as a global.  If one cannot be executed
    twice (it registers a metric, say), the modules of the first load are reused, provided that they
    had the same `overrides`.  Printed text goes to standard error.
    Raises: what the module raises; `ReimportError`; `ReplacedBuiltin`; `ModuleTimeout` after
    `limit_s` seconds of processor time.  If the module cannot be interrupted, `give_up` is called.
    """
    table: ModuleTable = ModuleTable(
        module, folder, lambda name, path: _LateLoader(name, path, table, overrides)
    )
    vars(module)[IMPORT_SCOPE] = table
    initial_globals = dict(vars(module))
    first_overrides, first_imports, first_late = _FIRST_IMPORTS.get(
        code.co_filename, (overrides, {}, {})
    )
    finder = _UserModuleFinder(folder, overrides, first_imports, instrumentation, table)

    def run(preloaded: Modules, late: Modules) -> Modules:
        check_deadline = _deadline_check(limit_s)
        with _import_scope(module, folder, finder) as imported, _preserve_io(), _bounded(limit_s):
            sys.modules.update(preloaded)
            run_with_watchdog(
                lambda: _execute_and_check_builtins(code, module), check_deadline, give_up
            )
            _import_deferred_histories(module, folder, instrumentation)
            path = sys.path or []  # The spec may have added a folder, or assigned anything.
        table.fill(imported, late, path)
        return imported

    late: Modules = {}
    try:
        imported = run({}, late)
    except ReimportError:
        if overrides != first_overrides:
            raise
        vars(module).clear()
        vars(module).update(initial_globals)
        # Executions that share their modules must also share those that functions import.
        return run(first_imports, first_late)
    _FIRST_IMPORTS.setdefault(code.co_filename, (overrides, imported, late))
    return imported


def run_with_modules(
    code: CodeType, module: ModuleType, folders: tuple[Path, Path], loaded: Modules, limit_s: float
) -> None:
    """Run `code` as `module` with `folders` on the path, and the `loaded` modules importable.

    Their files give the same modules under any other name.
    Raises: what the module raises; `ModuleTimeout` after `limit_s` seconds of processor time.
    """

    def execute() -> None:
        exec(code, vars(module))  # noqa: S102  # It is a program that its user runs.

    with (
        _import_scope(module, folders[0], _LoadedFileFinder(loaded)),
        _preserve_io(),
        _bounded(limit_s),
    ):
        sys.path.insert(1, str(folders[1]))
        hidden = {name: sys.modules[name] for name in loaded if name in sys.modules}
        sys.modules.update(loaded)
        try:
            run_with_watchdog(execute, _deadline_check(limit_s), None)
        finally:
            for name in loaded:
                sys.modules.pop(name, None)
            sys.modules.update(hidden)


def _import_deferred_histories(
    module: ModuleType, folder: Path, instrumentation: canonical_iteration.Instrumentation
) -> None:
    """Import the histories and components that the spec has not named, if they may matter."""
    for name in user_modules.COMPONENT_PACKAGES:
        if (package := sys.modules.get(f"modelcheck.{name}")) is None:
            continue
        modules = (module, *user_modules.reimported_modules(folder).values())
        # An annotation `guarantees.CallHistory` is evaluated when the hooks are gone.
        is_held = any(value is package for holder in modules for value in vars(holder).values())
        # The Python tier identifies attributes by name, so every history affects its state counts.
        if is_held or (name == "guarantees" and instrumentation.external is not None):
            vars(package).update({x: getattr(package, x) for x in package.PUBLIC_NAMES})


def _bounded(limit_s: float) -> AbstractContextManager[None]:
    """Leave an import that holds the GIL to the supervisor, after the watchdog has had its turn."""
    return enforced(limit_s * (_BLOCKED_FACTOR + 1))


def _deadline_check(limit_s: float) -> Callable[[], type[ModuleTimeout] | None]:
    """Return a check of the processor time used, so that a busy machine rejects no spec.

    An interval that ends while a module is being compiled does not count.  For a library beside the
    spec, our rewrites take ten times as long as its own code.
    """
    importer = threading.get_ident()
    start, processor_start = time.monotonic(), time.process_time()
    polled_at, processor_at, waited_s = start, processor_start, 0.0

    def check() -> type[ModuleTimeout] | None:
        nonlocal start, processor_start, polled_at, processor_at, waited_s
        now, processor_now = time.monotonic(), time.process_time()
        if _is_compiling(importer):
            start += now - polled_at
            processor_start += processor_now - processor_at
        else:
            waited_s += min(now - polled_at, _MAX_TICK_S)
        polled_at, processor_at = now, processor_now
        # A library's threads can use more processor time than has elapsed.
        used_s = min(now - start, processor_now - processor_start)
        return ModuleTimeout if max(used_s, waited_s / _BLOCKED_FACTOR) >= limit_s else None

    return check


def _is_compiling(thread: int) -> bool:
    """Return whether a thread is getting the code of a module, and so runs none of the user's."""
    loaders = (SourceFileLoader, _UserModuleLoader, _RewritingLoader)
    getters = {loader.get_code.__code__ for loader in loaders}
    frames = walk_stack(sys._current_frames()[thread])  # noqa: SLF001  # no public API
    return any(frame.f_code in getters for frame, _ in frames)


def _execute_and_check_builtins(code: CodeType, module: ModuleType) -> None:
    """Execute a module, and reject it if it replaces a builtin, which compiled code would miss."""
    pid, live, original = os.getpid(), vars(builtins), dict(vars(builtins))
    try:
        with canonical_iteration.ImportSemantics():
            exec(code, vars(module))  # noqa: S102  # A spec is a program that its user runs.
    finally:
        if os.getpid() != pid:  # The module forked; only the original process reports.
            os._exit(0)
        modified = live.copy()
        live.update(original)  # pyright: ignore[reportAttributeAccessIssue]
    for name, value in original.items():
        if modified.get(name) is not value and callable(value):
            raise ReplacedBuiltin(name)


@contextmanager
def _preserve_io() -> Generator[None]:
    """Keep what the report depends on: the streams, the working directory and Ctrl-C."""
    with redirect_stdout(sys.stderr), redirect_stderr(sys.stderr), ExitStack() as stack:
        with suppress(OSError):  # The directory may be gone.
            stack.callback(os.chdir, Path.cwd())
        for number in (signal.SIGINT, signal.SIGTERM):
            stack.callback(_restore_handler, number, signal.getsignal(number))
        yield


def _restore_handler(number: int, handler: Callable[..., object] | int | None) -> None:
    if handler is not None and signal.getsignal(number) is not handler:
        signal.signal(number, handler)


@contextmanager
def _import_scope(module: ModuleType, folder: Path, finder: MetaPathFinder) -> Generator[Modules]:
    """Install the hooks; on exit, move the imported user modules to the yielded dict."""
    imported: Modules = {}
    saved = sys.path, sys.meta_path, sys.dont_write_bytecode
    hidden = user_modules.reimported_modules(folder)
    if module.__name__ in sys.modules:
        hidden[module.__name__] = sys.modules[module.__name__]
    try:
        for name in hidden:
            del sys.modules[name]
        sys.modules[module.__name__] = module
        sys.path, sys.meta_path = [str(folder), *sys.path], [finder, *sys.meta_path]
        sys.dont_write_bytecode = True
        importlib.invalidate_caches()
        yield imported
    finally:
        try:
            sys.path, sys.meta_path, sys.dont_write_bytecode = saved
            sys.modules.pop(module.__name__, None)
            imported |= user_modules.reimported_modules(folder)
            for name in imported:
                del sys.modules[name]
        finally:  # Ctrl-C during the scan must not lose the caller's modules.
            sys.modules.update(hidden)
            bind_component_packages(hidden)


class _LoadedFileFinder(MetaPathFinder, Loader):
    """Gives `import specs.isis` the definitions of the module that was loaded as `isis`."""

    def __init__(self, loaded: Modules) -> None:
        self._by_file = {getattr(module, "__file__", None): module for module in loaded.values()}

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return the module's spec if its file is loaded."""
        spec = PathFinder.find_spec(fullname, path, target)
        if spec is None or spec.origin is None:
            return None
        spec.loader, spec.loader_state = self, self._by_file.get(os.path.realpath(spec.origin))
        return spec if spec.loader_state is not None else None

    def exec_module(self, module: ModuleType) -> None:
        """Copy the definitions."""
        loaded = vars(module)["__spec__"].loader_state
        vars(module).update({**vars(loaded), **vars(module)})


class _UserModuleFinder(MetaPathFinder):
    """Finds what Python would find, and swaps in our loaders for user modules and components."""

    def __init__(
        self,
        folder: Path,
        overrides: ParameterOverrides,
        earlier: Modules,
        instrumentation: canonical_iteration.Instrumentation,
        table: ModuleTable,
    ) -> None:
        self._instrumentation = instrumentation
        self._table = table
        self._folder = folder
        self._overrides = overrides
        self._earlier = earlier

    def find_spec(
        self, fullname: str, path: Sequence[str] | None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """Return the module's spec, or `None` to leave it to the other finders."""
        spec = PathFinder.find_spec(fullname, path, target) or self._find_installed(fullname, path)
        _notify_observer(fullname, path, spec)
        if spec is None or not isinstance(spec.loader, SourceFileLoader):
            return None
        spec.loader = self.loader_for(fullname, spec.loader.path)
        return None if spec.loader is None else spec

    def loader_for(self, name: str, file: str) -> SourceFileLoader | None:
        """Return our loader for a source file, or `None` if it is not the user's."""
        values, earlier, table = self._overrides.get(name), self._earlier.get(name), self._table
        is_checker = name.startswith("modelcheck.")  # It may be under the spec's folder.
        if (
            user_modules.is_component_module(name)
            or values is not None
            or (user_modules.is_in_folder(self._folder, file) and not is_checker)
        ):
            return _RewritingLoader(name, file, table, earlier, values or {}, self._instrumentation)
        if not user_modules.is_user_module(name, file):
            return None
        if (external := self._instrumentation.external) is not None:
            return _RewritingLoader(name, file, table, earlier, {}, external)
        return _UserModuleLoader(name, file, table, earlier)

    def _find_installed(self, fullname: str, path: Sequence[str] | None) -> ModuleSpec | None:
        """Try the other finders, such as that of an editable install."""
        others = (finder for finder in sys.meta_path if finder not in (self, PathFinder))
        specs = (other.find_spec(fullname, path) for other in others if hasattr(other, "find_spec"))
        return next((spec for spec in specs if spec is not None), None)


def _notify_observer(name: str, path: Sequence[str] | None, spec: ModuleSpec | None) -> None:
    if (observer := _IMPORT_OBSERVER.get()) is None:
        return
    if spec is None:
        for file in user_modules.module_files(name.rpartition(".")[2], path or sys.path):
            observer(file)
    elif spec.has_location and spec.origin and user_modules.is_user_module(name, spec.origin):
        observer(Path(spec.origin).absolute())


class _UserModuleLoader(SourceFileLoader):
    """Loads a module into `table`; `earlier` is that module in the spec's first load, if any."""

    def __init__(
        self, fullname: str, path: str, table: ModuleTable, earlier: ModuleType | None
    ) -> None:
        super().__init__(fullname, path)
        self.table, self._earlier = table, earlier

    def get_code(self, fullname: str) -> CodeType | None:
        """Return the code, which is unchanged unless a function has an `import`."""
        code = super().get_code(fullname)
        if code is None or not has_inner_import(code):
            return code
        tree = scope_inner_imports(ast.parse(self.get_data(self.path), self.path))
        return compile(tree, self.path, "exec", dont_inherit=True)

    def exec_module(self, module: ModuleType) -> None:
        """Execute the module.  Raises: `ReimportError` if the same source succeeded earlier."""
        self._source = self.get_data(self.path)
        vars(module)[IMPORT_SCOPE] = self.table
        try:
            super().exec_module(module)
        except Exception as error:
            earlier = getattr(self._earlier, "__loader__", None)
            if isinstance(earlier, _UserModuleLoader) and earlier._source == self._source:  # noqa: SLF001
                raise ReimportError(module.__name__, error) from error
            raise


class _LateLoader(_UserModuleLoader):
    """Loads a module that is first imported after the load, by a function."""

    def __init__(
        self, fullname: str, path: str, table: ModuleTable, overrides: ParameterOverrides
    ) -> None:
        super().__init__(fullname, path, table, None)
        self._overrides = overrides

    def get_code(self, fullname: str) -> CodeType | None:
        """Return the code.  If it may call `require`, its handlers do not catch a failed one."""
        code = super().get_code(fullname)  # It raises the usual `SyntaxError`.
        source = SourceFile(self.path, decode_source(self.get_data(self.path)))
        if not imports_checker(source):
            return code
        return _compile_with_overrides(source, {}, lambda tree: tree, expands=False)

    def exec_module(self, module: ModuleType) -> None:
        """Execute the module; if it cannot be executed twice, put the first copy in its place."""
        key = self.path, self.get_data(self.path), repr(self._overrides)
        try:
            super().exec_module(module)
        except Exception as error:
            first = _FIRST_LATE_IMPORTS.get(key) or self.table.hidden.get(self.name)
            if isinstance(error, ImportError) or getattr(first, "__file__", None) != self.path:
                raise
            sys.modules[self.name] = cast("ModuleType", first)
        else:
            _FIRST_LATE_IMPORTS.setdefault(key, module)


class _RewritingLoader(_UserModuleLoader):
    """Loads a module with its parameters substituted and its iteration order made canonical."""

    def __init__(
        self,
        fullname: str,
        path: str,
        table: ModuleTable,
        earlier: ModuleType | None,
        values: Mapping[str, LiteralValue],
        instrumentation: canonical_iteration.Instrumentation,
    ) -> None:
        super().__init__(fullname, path, table, earlier)
        self._instrumentation = instrumentation
        self._values = values

    def get_code(self, fullname: str) -> CodeType:
        """Compile the source, ignoring any cached bytecode."""
        filename = self.get_filename(fullname)
        source = SourceFile(filename, decode_source(self.get_data(filename)))
        rewrite, expands = self._instrumentation.rewrite, self._instrumentation.expands
        with uncounted():
            if self._values:
                return _compile_with_overrides(source, self._values, rewrite, expands=expands)
            return _compile_with_defaults(source, rewrite, expands=expands)

    def exec_module(self, module: ModuleType) -> None:
        """Execute the module with the globals that the rewritten code needs."""
        vars(module).update(self._instrumentation.globals)
        with canonical_iteration.ImportSemantics():
            super().exec_module(module)


def compile_modules(
    modules: Mapping[str, ModuleType],
    folder: Path,
    overrides: ParameterOverrides,
    instrumentation: canonical_iteration.Instrumentation,
) -> dict[str, CodeType]:
    """Return the code with which `run_module` would replace that of `modules`, by name."""
    codes: dict[str, CodeType] = {}
    for name, module in modules.items():
        if isinstance(used := getattr(module, "__loader__", None), _UserModuleLoader):
            finder = _UserModuleFinder(folder, overrides, {}, instrumentation, used.table)
            if isinstance(loader := finder.loader_for(name, used.path), _RewritingLoader):
                codes[name] = loader.get_code(name)
    return codes


def precompile_components(rewrite: _Rewrite) -> None:
    """Compile the bundled modules for the cross-check once, so that forked children need not."""
    for package in user_modules.COMPONENT_PACKAGES:
        for file in (PACKAGE_FOLDER / package).rglob("*.py"):
            source = SourceFile(str(file), decode_source(file.read_bytes()))
            _compile_with_defaults(source, rewrite, expands=False)


@cached_by_source
def _compile_with_defaults(source: SourceFile, rewrite: _Rewrite, *, expands: bool) -> CodeType:
    """Compile a module without overrides; cache the code of a component or a library on disk."""
    name = f"{rewrite.__module__}.{getattr(rewrite, '__qualname__', '<object>')}"
    # The build and a name identify one of our top-level functions, but not a closure.
    is_identified = name.startswith("modelcheck.") and "<" not in name
    is_stored = user_modules.is_component_file(Path(source.path)) or (
        len(source.text) >= _MIN_STORED_LENGTH and is_plain_python(source)
    )
    if not (is_identified and is_stored):
        return _compile_with_overrides(source, {}, rewrite, expands=expands)
    cache, key = (
        default_cache(),
        cache_key((build_id(), name, repr((source.path, source.text, expands)))),
    )
    if (entry := cache.load(key)) is not None:
        return marshal.loads(entry)  # noqa: S302  # The cache checks the owner and a checksum.
    code = _compile_with_overrides(source, {}, rewrite, expands=expands)
    store_for_build(cache, key, marshal.dumps(code))
    return code


def _compile_with_overrides(
    source: SourceFile,
    values: Mapping[str, LiteralValue],
    rewrite: _Rewrite,
    *,
    expands: bool,
) -> CodeType:
    tree = ast.parse(source.text, source.path)
    if expands:
        tree = with_processes_expanded(tree, source)
    if values:
        tree = substitute_matching(tree, source, values)
    return compile(
        scope_inner_imports(protect_guards(rewrite(tree))),
        source.path,
        "exec",
        dont_inherit=True,
        optimize=0,
    )
