"""The new interpreter: import a spec as Python does, and follow each path in a fork.

Each module is executed once and stays in `sys.modules`.  It needs neither the loader nor an engine:
the files that have parameters or follow the language's rules arrive as compiled code.
"""

from __future__ import annotations

import io
import marshal
import pickle
import sys
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import chdir, contextmanager
from dataclasses import dataclass, replace
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import LazyLoader, find_spec, module_from_spec, spec_from_file_location
from pathlib import Path
from random import Random
from types import CodeType, ModuleType, new_class
from typing import Final, cast

from modelcheck.crosscheck import paths
from modelcheck.crosscheck.instance import LiveModule, SpecFile, Undecidable
from modelcheck.crosscheck.rules import Namespace
from modelcheck.crosscheck.values import PyObject
from modelcheck.host.overrun import enforced
from modelcheck.host.supervisor import Child, ProgressCallback, can_fork, single_call
from modelcheck.lang.import_scope import is_name_taken, with_folder_last
from modelcheck.runner.cross_check.new_interpreter.first_instance import FirstInstance

_IMPORT_LIMIT_S, _PATH_LIMIT_S = 15.0, 60.0
"""Either may block, as on a lock that the search's process holds."""
_PADDING_OBJECTS: Final = 2000


class ReplayError(Exception):
    """Nothing could be compared, as when a library refuses to load while another process has it."""


@dataclass(frozen=True)
class Program:
    """A spec, and what is needed to import it.

    `modules` names the spec's module, and then the user's others.  `codes` has the marshalled code
    that replaces some of their files.  `class_names` has, by module and variable, the names that
    the loader has qualified.  The modules `preloaded` are in `sys.modules` before the spec.
    """

    spec: SpecFile
    modules: Sequence[str]
    codes: Mapping[str, bytes]
    class_names: Mapping[tuple[str, str], str]
    preloaded: Sequence[str] = ()

    def serialise(self) -> bytes:
        """Pickle it.  The classes of frames become empty ones, since only their names matter."""
        frames = {location.frame for layout in self.spec.layouts for location in layout.locations}

        class Pickler(pickle.Pickler):
            def reducer_override(self, obj: PyObject, /) -> PyObject:
                is_frame = isinstance(obj, type) and obj in frames
                return (new_class, (obj.__name__,)) if is_frame else NotImplemented

        stream = io.BytesIO()
        Pickler(stream).dump(replace(self, spec=replace(self.spec, execute=_already_executed)))
        return stream.getvalue()


def _already_executed(*_: object) -> Sequence[Namespace]:
    """Refuse to execute the file again, as a second instance with an uncopyable default would."""
    raise Undecidable


def follow_paths(
    serialised: bytes, wanted: Sequence[paths.Path], seed: int, _: ProgressCallback
) -> Iterator[paths.Outcome]:
    """Yield the outcome of each path, or only of the first if this process cannot fork.

    The last path needs no fork, which a library may notice by its process id.
    Requires: no code of the user's has run in this process.
    Raises: `ReplayError`; `ChildCrash`.
    """
    # Like the hash seed, this varies the order of a set: that of objects that hash by address.
    padding = [*map(bytes, Random(seed).choices(range(200), k=_PADDING_OBJECTS))]  # pyright: ignore[reportUnusedVariable]  # noqa: F841, S311
    program: Program = pickle.loads(serialised)  # noqa: S301  # from our parent
    with _guarded("the import", _IMPORT_LIMIT_S):
        _import_lazily(program.preloaded)
        module = LiveModule(replace(program.spec, execute=_Importer(program).execute))
        module.spec = program.spec
        live = FirstInstance(module)

    def follow(path: paths.Path) -> paths.Outcome:
        with _guarded("the comparison", _PATH_LIMIT_S):
            return paths.follow(live, path)

    for path in wanted:
        if path is wanted[-1] or not can_fork():
            yield follow(path)
            return
        with Child(single_call(follow, path), is_interruptible=False) as fork:
            yield next(fork.results())


def _import_lazily(names: Sequence[str]) -> None:
    """Put top-level modules in `sys.modules`.  One of Python code runs only when it is used."""
    for name in names:
        if name not in sys.modules and (spec := find_spec(name)) and spec.loader:
            spec.loader = LazyLoader(spec.loader)
            sys.modules[name] = module_from_spec(spec)
            spec.loader.exec_module(sys.modules[name])


@contextmanager
def _guarded(subject: str, limit_s: float) -> Generator[None]:
    """Bound the time of a block, and keep the user's exception classes out of the parent."""
    try:
        with enforced(limit_s):
            yield
    except (Exception, Undecidable) as error:  # noqa: BLE001  # user code may raise anything
        message = f"{subject} raises {type(error).__name__} there"
        raise ReplayError(message) from None


class _Importer:
    """A finder for the modules whose code is given."""

    def __init__(self, program: Program) -> None:
        self._program = program
        self._hooks: Namespace = {}

    def execute(self, _rewrite: Callable[..., object], hooks: Namespace) -> list[Namespace]:
        """Import the spec's file with these extra globals; see `rules.Executor`."""
        name, self._hooks = self._program.modules[0], hooks
        spec = self._module_spec(name)
        main, namesake = module_from_spec(spec), sys.modules.get(name)
        folder = Path(str(spec.origin)).parent
        sys.path.insert(0, str(folder))
        sys.meta_path.insert(0, self)
        sys.dont_write_bytecode = True
        sys.modules[name] = main
        with chdir("."):  # As in the search, the import cannot change the working directory.
            cast("_CodeLoader", spec.loader).exec_module(main)
        sys.path = with_folder_last(sys.path, folder)
        others = filter(None, map(sys.modules.get, self._program.modules[1:]))
        for (module, variable), qualified in self._program.class_names.items():
            getattr(sys.modules[module], variable).__name__ = qualified
        namespaces: list[Namespace] = [vars(main), *map(vars, others)]
        if namesake is not None:  # A spec may be called `queue.py`.
            sys.modules[name] = namesake
        elif is_name_taken(name, str(spec.origin)):
            del sys.modules[name]
        return namespaces

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        is_given = name in self._program.codes and name != self._program.modules[0]
        return self._module_spec(name) if is_given else None

    def _module_spec(self, name: str) -> ModuleSpec:
        code: CodeType = marshal.loads(self._program.codes[name])  # noqa: S302  # from our parent
        loader = _CodeLoader(name, code, self._hooks)
        return cast("ModuleSpec", spec_from_file_location(name, code.co_filename, loader=loader))


class _CodeLoader(SourceFileLoader):
    def __init__(self, name: str, code: CodeType, hooks: Namespace) -> None:
        super().__init__(name, code.co_filename)
        self._code, self._hooks = code, hooks

    def exec_module(self, module: ModuleType) -> None:
        vars(module).update(self._hooks)
        exec(self._code, vars(module))  # noqa: S102  # A spec is a program that its user runs.
