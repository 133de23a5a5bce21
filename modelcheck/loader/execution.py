"""Execute a spec module with its parameters, and report its exceptions as diagnostics."""

from __future__ import annotations

import ast
import linecache
import os
import sys
import traceback
from collections.abc import Callable, Iterable, Mapping
from contextlib import AbstractContextManager
from dataclasses import field, replace
from enum import Enum
from functools import cached_property, partial
from importlib.machinery import ModuleSpec, SourceFileLoader
from pathlib import Path
from traceback import FrameSummary
from types import CodeType, FrameType, ModuleType
from typing import Final, cast

from modelcheck.host.supervisor import flush_and_exit
from modelcheck.host.watchdog import LimitExceeded
from modelcheck.lang.defaults import is_spec_class
from modelcheck.lang.import_scope import IMPORT_SCOPE
from modelcheck.lang.intrinsics import OutsideRunError
from modelcheck.lang.sorts import SizeError, Sort, size_limit
from modelcheck.lang.values import LengthError
from modelcheck.loader import import_hooks
from modelcheck.loader.errors.loading import (
    EachLengthMismatch,
    FailedExecution,
    FailedImport,
    ImportTimeout,
    InvalidSortSize,
    ReimportFailed,
    ReplacesBuiltin,
)
from modelcheck.loader.module_origin import ModuleOrigin, imports_checker
from modelcheck.loader.parameter_overrides import (
    format_int,
    history_overrides,
    wrong_length_diagnostic,
)
from modelcheck.loader.syntax import language_imports, parameters, parser
from modelcheck.loader.syntax.canonical_iteration import CANONICAL_ITERATION, Instrumentation
from modelcheck.loader.syntax.parsed_module import (
    cached_ast,
    cached_code,
    parse_expanded,
    reads_user_modules,
)
from modelcheck.loader.user_modules import component_path, is_component_module, is_in_folder
from modelcheck.source.diagnostic import ConfigError, Diagnostic, SpecError
from modelcheck.source.exit_codes import ExitCode
from modelcheck.source.frozen import frozen
from modelcheck.source.render import render_diagnostics
from modelcheck.source.span import NO_SPAN, HasLocation, SourceFile, Span, char_column, file_span
from modelcheck.tier_runtime.module_places import Place, find_place

_UNINTERRUPTIBLE_HINT: Final = (
    "it cannot be interrupted, so its process exits here: remove the blocking call"
)
_SLOW_IMPORT_HINT: Final = (
    "import a smaller part of this package, or move its slow module-level code into a function"
)

_MAX_MESSAGE_LENGTH = 200
"""For each value of the parameter, the constant of `HISTORY_MODULE` that it makes true."""


@frozen(eq=False)
class UserModule:
    """An executed user module; `name` is the `__module__` of its classes and functions."""

    name: str
    source: SourceFile
    namespace: Mapping[str, object] = field(repr=False)
    place: Place = Place.BESIDE_SPEC

    @cached_property
    def tree(self) -> ast.Module:
        """The syntax tree of the source, without parameter overrides."""
        return cached_ast(self.source)

    @cached_property
    def api(self) -> language_imports.ApiImports:
        """The module's names for the language."""
        return language_imports.find_api_imports(self.tree)

    @cached_property
    def origin(self) -> ModuleOrigin:
        """Where the module lies, and what it was written for."""
        name, source = self.namespace.get("__name__"), self.source
        classes = [obj for obj in self.namespace.values() if isinstance(obj, type)]
        is_bundled = self.place is Place.CHECKER  # It need not be parsed.
        return ModuleOrigin(
            self.place,
            is_in_package=bool(self.namespace.get("__package__")),
            declares_spec=any(is_spec_class(cls) and cls.__module__ == name for cls in classes),
            holds_sort=any(Sort in cls.__mro__ for cls in classes),
            imports_checker=is_bundled or imports_checker(source),
            imports_language=is_bundled or self.api.is_used,
            has_annotations=is_bundled or _has_annotations(source),
        )

    def span(self, node: HasLocation) -> Span:
        return self.source.span(node)


def _has_annotations(source: SourceFile) -> bool:
    has_results = any(function.returns for function in source.find(ast.FunctionDef))
    return has_results or any(node.annotation for node in source.find(ast.AnnAssign, ast.arg))


@frozen(eq=False)
class ExecutedModule:
    """The globals of an executed file, and the user modules that it imported.

    `imported` has the modules in its folder and the bundled components, which are lowered like the
    file itself.  From the `external` ones, only constants and types are used.
    """

    namespace: Mapping[str, object] = field(repr=False)
    imported: Mapping[str, UserModule]
    external: Mapping[str, Mapping[str, object]] = field(repr=False)
    run_instrumented: Callable[[Instrumentation], ExecutedModule] = field(repr=False)
    """Executes the file again, with the same parameters."""
    compile_instrumented: Callable[[Instrumentation], dict[str, CodeType]] = field(repr=False)
    """Returns the code that would run, by module name, beginning with the file's own."""
    earlier_packages: frozenset[str] = field(repr=False)
    """The top-level modules that the process had imported before it executed the file."""

    @property
    def import_scope(self) -> AbstractContextManager[None]:
        """The context in which imports give the modules of this execution."""
        return cast("AbstractContextManager[None]", self.namespace[IMPORT_SCOPE])

    def find_user_module(self, name: str) -> UserModule | None:
        """Return an imported user module, or `None` for a component or an unreadable one."""
        if name in self.imported and not is_component_module(name):
            return self.imported[name]
        file = self.external.get(name, {}).get("__file__")
        if not isinstance(file, str):
            return None
        try:
            source = parser.read_source(Path(file), os.path.relpath(file))
            return UserModule(name, source, self.external[name], Place.ELSEWHERE)
        except (ConfigError, SpecError):
            return None


@frozen
class ModuleRunner:
    """Executes a spec file; `path` is the real path, for debuggers and tracebacks.

    With `has_overrides`, an invalid size or length is a usage error, not an error in the spec.
    `module_overrides` has parameter values for the modules that the file imports.
    """

    path: Path
    source: SourceFile
    tree: ast.Module
    declarations: parameters.Declarations
    has_overrides: bool
    module_overrides: import_hooks.ParameterOverrides = field(
        default_factory=dict[str, Mapping[str, parameters.LiteralValue]]
    )
    instrumentation: Instrumentation = CANONICAL_ITERATION
    history_settings: Mapping[str, str] = field(default_factory=dict[str, str])

    @property
    def name(self) -> str:
        """The module name, as an import would choose it, but never `__main__`."""
        # Otherwise the file's `if __name__ == "__main__":` would run.
        return self.path.stem if self.path.stem != "__main__" else "spec"

    def run(
        self, values: Mapping[str, parameters.LiteralValue] | None, limit_s: float
    ) -> ExecutedModule:
        """Execute the file with `values` for its parameters, or with the defaults.

        Raises: `SpecError` if that fails or takes longer than `limit_s` seconds.
        """
        with parser.reporting_deep_nesting(self.source):
            code = self._compile(values, self.instrumentation)
        module = empty_module(self.name, self.path)
        vars(module).update(self.instrumentation.globals)
        linecache.checkcache(str(self.path))
        earlier_packages = frozenset(name.partition(".")[0] for name in [*sys.modules])
        try:
            modules = import_hooks.run_module(
                code,
                module,
                self.path.parent,
                {**self.module_overrides, **history_overrides(self.history_settings)},
                limit_s,
                lambda frame: self._report_stuck_import_and_exit(frame, limit_s),
                self.instrumentation,
            )
        except (KeyboardInterrupt, LimitExceeded):
            raise
        except BaseException as error:  # noqa: BLE001  # User code can raise anything.
            raise self._to_load_error(error, limit_s) from None
        imported = {
            name: UserModule(
                name, local, vars(found), find_place(str(found.__file__), name, self.path.parent)
            )
            for name, found in sorted(modules.items())
            if (local := self._read_local_source(vars(found).get("__file__"))) is not None
        }
        external = {name: vars(found) for name, found in modules.items() if name not in imported}
        namespaces = {
            name: found.namespace
            for name, found in imported.items()
            if not is_component_module(name)
        }
        _qualify_colliding_names(vars(module), namespaces)
        return ExecutedModule(
            vars(module),
            imported,
            external,
            lambda other: replace(self, instrumentation=other).run(values, limit_s),
            partial(self._compile_all, values, modules),
            earlier_packages,
        )

    def _compile_all(
        self,
        values: Mapping[str, parameters.LiteralValue] | None,
        modules: Mapping[str, ModuleType],
        instrumentation: Instrumentation,
    ) -> dict[str, CodeType]:
        overrides = {**self.module_overrides, **history_overrides(self.history_settings)}
        codes = import_hooks.compile_modules(modules, self.path.parent, overrides, instrumentation)
        return {self.name: self._compile(values, instrumentation), **codes}

    def _compile(
        self, values: Mapping[str, parameters.LiteralValue] | None, instrumentation: Instrumentation
    ) -> CodeType:
        rewrite, expands = instrumentation.rewrite, instrumentation.expands
        if values is None and not reads_user_modules(self.source):
            return cached_code(self.source, str(self.path), rewrite, expands=expands)
        tree = parse_expanded(self.source, self.tree) if expands else parser.parse(self.source)
        if values is not None:
            tree = parameters.substitute_parameters(tree, self.source, values)
        return parser.compile_tree(rewrite(tree), str(self.path), self.source)

    def _to_load_error(self, error: BaseException, limit_s: float) -> SpecError | ConfigError:
        diagnostics = self._diagnose_declarations(error) or diagnose_exception(
            error, self._read_local_source, limit_s
        )
        if self.has_overrides and all(
            isinstance(diagnostic, InvalidSortSize | EachLengthMismatch)
            for diagnostic in diagnostics
        ):
            return ConfigError(*diagnostics)
        return SpecError(*diagnostics)

    def _diagnose_declarations(self, error: BaseException) -> list[Diagnostic]:
        """Diagnose a bad size, bad length or replaced builtin at its place in this file."""
        frames = traceback.extract_tb(error.__traceback__)
        line = next((x.lineno for x in reversed(frames) if x.filename == str(self.path)), None)
        sizes: dict[str, parameters.ComputedDeclaration | parameters.ParameterDeclaration] = {
            **self.declarations.computed,
            **self.declarations.parameters,
        }
        match error:
            case SizeError(args=(str() as name, int() as size)) if name in sizes:
                return [
                    InvalidSortSize(name, format_int(size), size_limit.get(), span=sizes[name].span)
                ]
            case import_hooks.ReplacedBuiltin(args=(str() as name,)):
                return [ReplacesBuiltin(name, span=self._attribute_span(name))]
            case LengthError(args=(_, int() as size, int() as count)):
                return [
                    wrong_length_diagnostic(declared, count, size)
                    for declared in self.declarations.parameters.values()
                    if declared.kind == "each" and declared.line == line
                ]
            case _:
                return []

    def _attribute_span(self, name: str) -> Span:
        """Return the span of the first attribute called `name`, or else of the file."""
        for node in ast.walk(parser.parse(self.source)):
            if isinstance(node, ast.Attribute) and node.attr == name:
                return self.source.span(node)
        return file_span(self.source.path)

    def _report_stuck_import_and_exit(self, frame: FrameType | None, limit_s: float) -> None:
        """Report an import that cannot be interrupted, and exit the process."""
        _, span = _top_level_statement(traceback.extract_stack(frame), self._read_local_source)
        diagnostic = ImportTimeout(f"{limit_s:g}", _UNINTERRUPTIBLE_HINT, span=span)
        print(render_diagnostics((diagnostic,), {self.source.path: self.source}), file=sys.stderr)  # noqa: T201
        flush_and_exit(ExitCode.REJECTED)

    def _read_local_source(self, filename: object) -> SourceFile | None:
        """Return the source of a component or a file in the spec's folder, else `None`."""
        if filename == str(self.path):
            return self.source
        if not isinstance(filename, str) or not filename.endswith(".py"):
            return None
        if (shown := component_path(Path(filename))) is not None:
            return parser.read_source(Path(filename), shown.as_posix())
        if not is_in_folder(self.path.parent, filename):
            return None
        shown_path = Path(self.source.path).parent / Path(filename).relative_to(self.path.parent)
        try:
            return parser.read_source(Path(filename), str(shown_path))
        except (ConfigError, SpecError):
            return None


# --- Convert an import-time exception to a diagnostic at the user's source line.


SourceLookup = Callable[[str], SourceFile | None]
"""Returns the user's source for a real path, or `None` for other files."""


def diagnose_exception(
    error: BaseException, find_source: SourceLookup, limit_s: float
) -> list[Diagnostic]:
    """Return the diagnostics for an exception raised by executing a module.

    They point at the innermost frame in user source.  A timeout points at the top-level statement
    instead, which does not depend on timing.
    """
    frames = traceback.extract_tb(error.__traceback__)
    source, span = _innermost_user_location(frames, find_source)
    match error:
        case SpecError():  # from the expansion of an imported module, which has its real path
            return [
                replace(x, span=replace(x.span, path=shown.path))
                if (shown := find_source(x.span.path))
                else x
                for x in error.diagnostics
            ]
        case import_hooks.ModuleTimeout():
            statement, span = _top_level_statement(frames, find_source)
            if isinstance(statement, ast.Import | ast.ImportFrom):
                return [ImportTimeout(f"{limit_s:g}", _SLOW_IMPORT_HINT, span=span)]
            return [ImportTimeout(f"{limit_s:g}", span=span)]
        case import_hooks.ReimportError():
            return [ReimportFailed(error.module, _describe_exception(error.error), span=span)]
        case SizeError(args=(str() as name, size)):
            shown = _truncate_to_line(str(size))
            return [InvalidSortSize(name, shown, size_limit.get(), span=span)]
        case SyntaxError(filename=str() as filename) if (
            invalid_source := find_source(filename)
        ) is not None:
            return _syntax_diagnostic(error, invalid_source)
        case ImportError():
            unknown_names = _unknown_api_names(source) if source is not None else []
            reason = _truncate_to_line(_safe_str(error))
            return unknown_names or [FailedImport(reason, _import_error_hint(error), span=span)]
        case NameError(name="self"):
            hint = "only a method has `self`: assign the field in `@init`, as `self.name = ...`"
            return [FailedExecution(f"raises {_describe_exception(error)}", hint, span=span)]
        case NameError(name=str(name)):
            hint = (
                language_imports.import_hint(name) or f"define or import `{name}` above this line"
            )
            return [FailedExecution(f"raises {_describe_exception(error)}", hint, span=span)]
        case OutsideRunError():
            hint = "choose in a method: assign the field in `@init`, as `self.name = ...`"
            return [FailedExecution(f"raises {_describe_exception(error)}", hint, span=span)]
        case SystemExit():
            return [FailedExecution("exits the interpreter", span=span)]
        case _:
            return [FailedExecution(f"raises {_describe_exception(error)}", span=span)]


def _top_level_statement(
    frames: Iterable[FrameSummary], find_source: SourceLookup
) -> tuple[ast.stmt | None, Span]:
    """Return the top-level statement that `frames` are executing, and its span."""
    for frame in frames:
        source = find_source(frame.filename)
        if source is None or frame.lineno is None:
            continue
        for statement in parser.parse(source).body:
            if frame.lineno <= (statement.end_lineno or statement.lineno):
                return statement, source.span(statement)
    return None, NO_SPAN


def _innermost_user_location(
    frames: traceback.StackSummary, find_source: SourceLookup
) -> tuple[SourceFile | None, Span]:
    for frame in reversed(frames):
        source = find_source(frame.filename)
        if source is not None and frame.lineno is not None:
            return source, _frame_span(frame, frame.lineno, source)
    return None, NO_SPAN


def _frame_span(frame: FrameSummary, line_number: int, source: SourceFile) -> Span:
    line = source.line(line_number)
    if frame.colno is None or frame.end_colno is None:
        indent = len(line) - len(line.lstrip())
        return Span(source.path, line_number, indent + 1, line_number, len(line) + 1)
    end_line = frame.end_lineno or line_number
    end_column = char_column(source.line(end_line), frame.end_colno)
    return Span(source.path, line_number, char_column(line, frame.colno), end_line, end_column)


def _syntax_diagnostic(error: SyntaxError, source: SourceFile) -> list[Diagnostic]:
    """Parse again; if the parser accepts the source, the error came from the compiler."""
    try:
        parser.parse(source)
    except SpecError as parse_error:
        return list(parse_error.diagnostics)
    return [parser.syntax_diagnostic(error, source, in_bytes=True)]


def _import_error_hint(error: ImportError) -> str:
    if isinstance(error, ModuleNotFoundError):
        return "install the package where `mc` runs, or put the module into the spec's own folder"
    if "relative import" in error.msg:
        return "use an absolute import; the spec's folder is on the module search path"
    return "check that the module defines this name"


def _unknown_api_names(source: SourceFile) -> list[Diagnostic]:
    """Diagnose unknown API names in a local module, which explain its `ImportError`."""
    try:
        return language_imports.check_api_names(parser.parse(source), source)
    except SpecError:
        return []


def _describe_exception(error: BaseException) -> str:
    text = _safe_str(error)
    return f"{type(error).__name__}: {_truncate_to_line(text)}" if text else type(error).__name__


def _safe_str(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:  # noqa: BLE001  # A user's `__str__` can raise.
        return ""


def _truncate_to_line(text: str) -> str:
    first = text.strip().partition("\n")[0]
    return first if len(first) <= _MAX_MESSAGE_LENGTH else f"{first[:_MAX_MESSAGE_LENGTH]}..."


# --- Qualify imported class names that collide across modules, as in `door.State`.
#
# The IR identifies a type by its class name.  If both `door.py` and the spec that imports it define
# a `State`, they become `door.State` and `State`.


def _qualify_colliding_names(
    own: Mapping[str, object], imported: Mapping[str, Mapping[str, object]]
) -> None:
    """Rename the value classes of imported modules so that all names are unique.

    Classes of the spec's own file, `own`, keep their names.
    """
    by_name: dict[str, dict[type, None]] = {}
    for namespace in (own, *imported.values()):
        for value in namespace.values():
            if isinstance(value, type) and _is_value_class(value):
                by_name.setdefault(value.__qualname__, {})[value] = None
    for name, classes in by_name.items():
        for cls in classes:
            if cls.__module__ in imported:
                cls.__name__ = name if len(classes) == 1 else f"{cls.__module__}.{name}"


def _is_value_class(cls: type[object]) -> bool:
    return issubclass(cls, (Enum, Sort, tuple)) or "__dataclass_fields__" in vars(cls)


def empty_module(name: str, path: Path) -> ModuleType:
    """Return a top-level module in which to run the file at `path`."""
    module = ModuleType(name)
    module.__file__, module.__package__ = str(path), ""
    # Python 3.15 warns when it formats a traceback through a module without a loader.
    module.__spec__ = ModuleSpec(name, SourceFileLoader(name, str(path)))
    return module
