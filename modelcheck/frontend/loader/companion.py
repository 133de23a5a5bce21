"""Execute a file that imports a loaded spec, such as the mapping of a log."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from types import ModuleType
from typing import TYPE_CHECKING

from modelcheck import logs
from modelcheck.frontend.errors.growth import MappingFileFailed
from modelcheck.frontend.loader.import_hooks import run_with_modules
from modelcheck.frontend.loader.loader import IMPORT_LIMIT_S
from modelcheck.frontend.loader.tracebacks import diagnose_exception
from modelcheck.frontend.syntax.parser import compile_tree, parse, read_source
from modelcheck.host.watchdog import LimitExceeded
from modelcheck.source.diagnostic import ConfigError, Diagnostic, ModelcheckError, SpecError

if TYPE_CHECKING:
    from modelcheck.frontend.loader.loader import LoadedFile


def execute_companion(path: Path, file: LoadedFile) -> Mapping[str, object]:
    """Return the globals of the file at `path`, whose imports of the spec's modules give `file`.

    The file is not rewritten.  Its own folder and the spec's are on the import path.
    Raises: `ConfigError` if it cannot be read (MC101) or executed (MC880); the `ModelcheckError`
    that it raises.
    """
    real = path.resolve()
    try:
        source = read_source(path, str(path))
        code = compile_tree(parse(source), str(real), source)
    except SpecError as error:
        raise ConfigError(*map(_in_mapping, error.diagnostics)) from None
    namespaces = {
        **file.executed.external,
        **{each.name: each.namespace for each in file.local_modules()},
    }
    name = real.stem if real.stem not in {"__main__", *namespaces} else f"{real.stem}_mapping"
    module = ModuleType(name)
    module.__file__, module.__package__ = str(real), ""
    loaded = {name: _as_module(name, each) for name, each in namespaces.items()}
    folders = real.parent, Path(str(file.namespace["__file__"])).parent
    try:
        run_with_modules(code, module, folders, loaded, IMPORT_LIMIT_S)
    except (KeyboardInterrupt, LimitExceeded, MemoryError, ModelcheckError):
        raise
    except BaseException as error:  # noqa: BLE001  # User code can raise anything.
        diagnostics = diagnose_exception(error, {str(real): source}.get, IMPORT_LIMIT_S)
        if isinstance(error, NameError) and (home := _home_of(error.name, file)):
            hint = f"import it: `from {home} import {error.name}`"
            raise ConfigError(
                MappingFileFailed(str(error), hint, span=diagnostics[0].span)
            ) from None
        raise ConfigError(*map(_in_mapping, diagnostics)) from None
    return vars(module)


def _home_of(name: str | None, file: LoadedFile) -> str | None:
    """Return the module from which a mapping would import `name`, if it is known."""
    if name in logs.__all__:
        return logs.__name__
    is_defined = getattr(file.namespace.get(name or ""), "__module__", None) == file.name
    return file.name if is_defined else None


def _as_module(name: str, namespace: Mapping[str, object]) -> ModuleType:
    module = ModuleType(name)
    vars(module).update(namespace)
    return module


def _in_mapping(diagnostic: Diagnostic) -> Diagnostic:
    """Return the diagnostic of a spec file as one of a mapping, which is a usage error."""
    problem = diagnostic.message.replace("importing this file", "it")
    return MappingFileFailed(problem, diagnostic.help, span=diagnostic.span)
