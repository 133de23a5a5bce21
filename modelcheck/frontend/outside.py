"""The author's modules outside of a spec's folder: executed once, and for each spec as they were.

    spec one:  import shop.metrics, shop.settings      executes both
    spec two:  import shop.metrics, shop.orders        has the first as it was, executes the other

The same imports in the same order give the same modules.  So a spec has those of the specs before
it, as long as it imports the same; from there on, modules are executed anew.  One that can be
executed only once, as it registers something in a library, is there with all that the spec before
had imported up to it: see `Once`.
"""

from __future__ import annotations

import builtins
import os
import sys
from collections.abc import Callable, Container, Generator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, TypeAlias

from modelcheck.frontend.holding import Holding, is_submodule
from modelcheck.frontend.loader.user_modules import module_path, user_modules

_Key: TypeAlias = tuple[object, ...]


class Again(BaseException):
    """The spec is to be executed again, with other modules; no `except Exception` catches this."""


class Once(Again):
    """Modules raise where they are executed a second time; `error` is what the last one raises."""

    def __init__(self, modules: tuple[ModuleType, ...], error: Exception) -> None:
        """Tell which modules raise what."""
        super().__init__(modules, error)
        self.modules = modules
        self.error = error


@dataclass(eq=False)
class Step:
    """An import by a spec: the modules that it has executed, and what all modules held then.

    `next` has the imports that came after it, in whatever spec.
    """

    modules: Mapping[str, ModuleType]
    then: Holding = field(default_factory=lambda: Holding(()))
    files: tuple[_Key, ...] = ()
    is_changed: bool = False
    """Whether the modules are no longer, or never were, as any spec would find them."""
    next: dict[_Key, Step] = field(default_factory=dict[_Key, "Step"])


class Known:
    """What the specs of a process have imported from outside of their folders."""

    def __init__(self) -> None:
        """Begin with nothing."""
        self.start = Step({})
        self.paths: dict[_Key, tuple[Step, ...]] = {}
        """By the file of a module, the steps up to the one that has first executed it."""


class Steps:
    """The imports of one execution of a spec in `folder`.

    `known` has those of all specs before.  The modules that are `replaced` are others now.  `again`
    is why the spec is executed again, if it is: all modules are new then, but for one that raised
    `Once`, which is there from the beginning, with all that was imported up to it.
    """

    def __init__(
        self, known: Known, folder: Path, replaced: Container[str], again: Again | None
    ) -> None:
        """Begin before the first import."""
        self._known = known
        self._folder = folder
        self._replaced = replaced
        self._again = again
        self._path = [known.start]
        self._once = again.modules if isinstance(again, Once) else ()
        for module in self._once:
            steps = known.paths[_file(module)]
            self._path += (each for each in steps if each not in self._path)
        self._is_found = False
        """Whether there are modules that another spec has executed."""
        self._asks = False
        """Whether some code asks a class for its subclasses, which those of other specs are too."""
        self._is_known = len(self._once) <= 1
        """Whether all modules are as they were after the last step of the path."""
        self._is_within = False
        """Whether a module is being executed: what it imports is part of its step."""
        self._is_shared = True
        """Whether no module has imported one that is another for each spec."""

    def begin(self) -> None:
        """Have the modules there that are from the beginning.

        Raises: `Once` again where they are not as they were, or not to be.
        """
        there = {name for step in self._path for name in step.modules}
        if any(each.__name__ not in there for each in self._once):
            raise self._again or Again
        for step in self._path:
            self._take(step)
            is_other = self._replaces(step) or any(
                sys.modules[name] is not each for name, each in step.modules.items()
            )
            if self._again is not None and (is_other or not step.then.put_back()):
                raise self._again

    def end(self) -> None:
        """Note whether the spec has changed what the modules hold: then it keeps them."""
        if self._path[-1].then.is_changed():
            for step in self._path[1:]:
                step.is_changed = True

    def leave(self) -> None:
        """Note that a module is imported that is another one for each spec."""
        if self._is_within:
            self._is_shared = self._is_known = False

    def read(self, code: CodeType) -> None:
        """Look at code that is about to be executed.

        Raises: `Again` where it would see what is left of other specs.
        """
        self._asks = self._asks or _asks(code)
        if self._asks and self._again is None and self._is_found:
            raise Again

    def find(self, spec: ModuleSpec) -> ModuleType | None:
        """Give a module as it was after the same import by another spec, if there was one.

        Raises: `Again` where it cannot be as it was.
        """
        if self._is_within or not self._is_known:
            return None
        here = self._path[-1]
        step = here.next.get(self._key(spec))
        if step is None or not self._is_usable(step):
            self._is_known = not here.then.is_changed()
            return None
        if not step.then.put_back(here.then):
            raise self._again or Again
        self._path.append(step)
        self._is_found = True
        self._take(step)
        return step.modules[spec.name]

    def execute(self, module: ModuleType, execute: Callable[[ModuleType], None]) -> None:
        """Execute a module, and note what that gives; do nothing for one that was found."""
        if self._path[-1].modules.get(module.__name__) is module:
            return
        if self._is_within:
            self.attempt(module, execute)
            return
        key, before = self._key(module.__spec__), user_modules().keys() - {module.__name__}
        self._is_within = True
        try:
            with _watching(self._look):
                self.attempt(module, execute)
        finally:
            self._is_within = False
        if not self._is_shared:
            return
        after = user_modules()
        modules = {name: after[name] for name in sorted(after.keys() - before)}
        earlier = (each for step in self._path for each in step.modules.values())
        held = (*(earlier if self._is_known else ()), *modules.values())
        files = (*map(_file, modules.values()),)
        step = Step(modules, Holding(held), files, is_changed=self._asks)
        if self._is_known:
            self._path[-1].next[key] = step
        self._path.append(step)
        for each in files:
            self._known.paths[each] = self._known.paths.get(each) or (*self._path[1:],)

    def attempt(self, module: ModuleType, execute: Callable[[ModuleType], None]) -> None:
        """Execute a module.

        Raises: `Once` if it raises now, and did not before; otherwise what it raises.
        """
        try:
            execute(module)
        except Exception as error:
            if _file(module) in self._known.paths:
                raise Once((*self._once, module), error) from error
            raise
        self._known.paths.setdefault(_file(module), ())

    def _look(self, name: str) -> None:
        """Look at an import by a module: what is in the spec's folder is another one for each."""
        place = module_path(sys.modules.get(name.partition(".")[0]))
        if isinstance(place, str) and Path(place).is_relative_to(self._folder):
            self.leave()

    def _is_usable(self, step: Step) -> bool:
        if self._replaces(step) or step.files != (*map(_file, step.modules.values()),):
            return False
        is_as_any_finds_it = not (self._asks or step.is_changed or step.then.is_hidden)
        return bool(self._once) or (self._again is None and is_as_any_finds_it)

    def _replaces(self, step: Step) -> bool:
        """Tell whether this execution has other modules in the place of some of a step."""
        first = {name.partition(".")[0] for name in step.modules}
        beside = (PathFinder.find_spec(name, [str(self._folder)]) for name in first)
        return any(name in self._replaced for name in step.modules) or any(
            each is not None and each.origin is not None for each in beside
        )

    def _take(self, step: Step) -> None:
        """Have the modules of a step there, each in its package, and no other ones."""
        sys.modules.update(step.modules)
        for name, module in step.modules.items():
            for each, thing in [*vars(module).items()]:
                if is_submodule(thing, each, name) and sys.modules.get(thing.__name__) is not thing:
                    delattr(module, each)
            package, _, last = name.rpartition(".")
            if package not in step.modules and package in sys.modules:
                setattr(sys.modules[package], last, module)

    def _key(self, spec: ModuleSpec | None) -> _Key:
        """Give all that decides what an import gives, but for the imports before it."""
        path = tuple(each for each in sys.path if each != str(self._folder))
        named = () if spec is None else (spec.name, spec.origin)
        return *named, path, Path.cwd(), frozenset(os.environ.items())


def _asks(code: CodeType) -> bool:
    inner = (each for each in code.co_consts if isinstance(each, CodeType))
    return "__subclasses__" in code.co_names or any(map(_asks, inner))


def _file(module: ModuleType) -> _Key:
    """Give what tells the file of a module from others, and from itself once it has changed."""
    place = module_path(module)
    if not isinstance(place, str) or not os.path.exists(place):  # noqa: PTH110  # hundreds of them
        return (place,)
    found = os.stat(place)  # noqa: PTH116
    return place, found.st_size, found.st_mtime_ns


@contextmanager
def _watching(look: Callable[[str], None]) -> Generator[None]:
    """Have a look at the name of each module that is imported."""
    before = builtins.__import__

    def instead(
        name: str,
        globals: Any = None,  # noqa: A002, ANN401  # as the function that it stands for
        locals: Any = None,  # noqa: A002, ANN401
        fromlist: Any = (),  # noqa: ANN401
        level: int = 0,
    ) -> ModuleType:
        if level == 0:
            look(name)
        return before(name, globals, locals, fromlist, level)

    builtins.__import__ = instead
    try:
        yield
    finally:
        builtins.__import__ = before
