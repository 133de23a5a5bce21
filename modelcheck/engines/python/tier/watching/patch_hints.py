"""Say how a spec can keep a library from changing a global, without an edit of the library.

The snapshot knows the changed object, but `unittest.mock.patch.object` needs a *variable*: an owner
that the spec can name, and an attribute of it.  So one breadth-first search lists the variables of
the libraries' modules, classes and functions, and a second finds the nearest that holds the object.
For the set inside `Job.instances = WeakSet()`, that is the attribute `instances` of `jobs.Job`.

Both searches read the live objects, and run only for a rejection.  The tests, which paste each hint
into a spec, are in `tests/verdicts/test_library_uses.py`.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Callable, Iterable, Mapping, Sized
from contextlib import suppress
from copy import copy, deepcopy
from dataclasses import replace
from itertools import repeat
from types import CellType, FrameType, FunctionType, ModuleType
from typing import Final, NamedTuple

from modelcheck.engines.python.tier.state.errors import GlobalMutation
from modelcheck.engines.python.tier.watching.object_watcher import variables
from modelcheck.engines.python.tier.watching.shallow_copies import Site
from modelcheck.tier_runtime.structure import PyObject

_CELL: Final = "cell_contents"
_SLOTS: Final[dict[type, tuple[str, ...]]] = {
    FunctionType: ("__defaults__", "__kwdefaults__"),
    staticmethod: ("__func__",),
    classmethod: ("__func__",),
    property: ("fget", "fset"),
}
"""The attributes that an owner of each class has outside its `__dict__`."""
_OWNERS: Final = (type, *_SLOTS)
REPLACE_FUNCTION: Final = (
    "replace the function that changes it, with `unittest.mock.patch.object` around the call,"
    " by one that keeps the value in a field"
)
"""The help for a library's object that no variable holds, or that nothing can stand in for."""


class _Variable(NamedTuple):
    module: str
    owner: PyObject
    path: str
    """The expression for the owner."""
    attribute: str
    value: PyObject

    @property
    def name(self) -> str:
        """The expression for the value."""
        if _has_type(self.value, (staticmethod, classmethod)):  # A dot would give what they wrap.
            return f'vars({self.path})["{self.attribute}"]'
        return f"{self.path}.{self.attribute}"

    def patch(self, replacement: str) -> str:
        return f'patch.object({self.path}, "{self.attribute}", {replacement})'


def with_patch_hint(
    error: GlobalMutation, site: Site, modules: Iterable[str], undo: Callable[[], object]
) -> GlobalMutation:
    """Add the module and the remedy to the error for a change, if `modules` hold its site.

    The remedy will run before the change, so it is tried on what `undo` leaves.
    """
    namespaces = {module: (_module_path(module), vars(sys.modules[module])) for module in modules}
    found = _variables_to_patch(site, _list_variables(namespaces))
    if not found:
        return error
    variable, *aliases = found
    what = f"{error.what} in the module `{variable.module}`"
    error = replace(error, what=what, is_library_global=True)
    undo()  # It may also remove modules from `sys.modules`.
    originals = {(id(old.owner), old.attribute): old.value for old in _list_variables(namespaces)}
    key = id(variable.owner), variable.attribute
    is_shallow = variable.value is site.owner
    template = _stand_in(originals[key], is_shallow=is_shallow) if key in originals else None
    if template is None:
        return replace(error, instead=REPLACE_FUNCTION)
    name, imported = variable.name, {variable.module}
    if _has_type(variable.owner, CellType):  # `patch.object` fails when it restores a cell.
        name, fresh = f"cell.{_CELL}", template.format("saved")
        remedy = (
            f"run `cell = {variable.path}; saved = {name}; {name} = {fresh}` before the call,"
            f" and `{name} = saved` in a `finally` after it"
        )
    else:
        patches = variable.patch(template.format(name))
        for alias in aliases:
            patches += f", {alias.patch(name)}"
            imported.add(alias.module)
        remedy = f"run the call under `with {patches}:`"
    return replace(
        error,
        instead=f"{remedy}, which forgets the change; if a later step needs it, take the new value"
        f" from a field, and assign `{name}` to that field right after the call",
        imports=(f"import copy, {', '.join(sorted(imported))}", "from unittest.mock import patch"),
    )


def _list_variables(modules: Mapping[str, tuple[str, Mapping[str, object]]]) -> list[_Variable]:
    """Return the variables of modules, and of the classes and functions that those hold.

    `modules` has the expression for each module, and its namespace.
    """
    found, seen = list[_Variable](), set[int]()

    def add(module: str, owner: PyObject, path: str, values: Mapping[str, object]) -> None:
        for value, attribute in variables(values, ""):
            found.append(_Variable(module, owner, path, attribute, value))

    for module, (path, namespace) in modules.items():
        add(module, namespace, path, namespace)
    for variable in found:  # grows during iteration
        module, owner = variable.module, variable.value
        if id(owner) in seen or not _has_type(owner, _OWNERS):
            continue
        seen.add(id(owner))
        path = variable.name
        add(module, owner, path, getattr(owner, "__dict__", {}))
        for slot in _SLOTS.get(type(owner), ()):
            found.append(_Variable(module, owner, path, slot, getattr(owner, slot)))
        if type(owner) is FunctionType:
            for index, cell in enumerate(owner.__closure__ or ()):
                value = next(iter(gc.get_referents(cell)), None)  # It may be empty.
                found.append(_Variable(module, cell, f"{path}.__closure__[{index}]", _CELL, value))
    return found


def _variables_to_patch(site: Site, known: list[_Variable]) -> list[_Variable]:
    """Return the variable at `site`; or else the nearest to its owner, and then its aliases."""
    pending, seen = list[tuple[PyObject, _Variable]](), set[int]()
    for variable in known:
        if variable.owner is site.owner and variable.attribute in {site.attribute, _CELL}:
            return [variable]
        pending.append((variable.value, variable))
    for obj, variable in pending:  # grows during iteration
        if id(obj) in seen or _has_type(obj, (*_OWNERS, ModuleType, FrameType)):
            continue
        if obj is site.owner:
            # After `from .state import SEEN`, each module with that name must get the same copy.
            # The search has met the variables in order, so `variable` is the first of them.
            return [alias for alias in known if alias.value is variable.value]
        seen.add(id(obj))
        pending += zip(gc.get_referents(obj), repeat(variable))
    return []


def _module_path(module: str) -> str:
    """Return an expression for a module.  `from .cache import cache` hides it in its package."""
    package, _, name = module.rpartition(".")
    if not package:
        return module
    if getattr(sys.modules.get(package), "__dict__", {}).get(name) is sys.modules[module]:
        return f"{_module_path(package)}.{name}"
    return f'__import__("sys").modules["{module}"]'


def _stand_in(value: PyObject, *, is_shallow: bool) -> str | None:
    """Return an expression in `{}` that can replace a value during one call, if one works.

    `is_shallow` says that the value itself has changed, and not an object within it.
    """
    with suppress(Exception):  # It has a lock, say.
        return "{}.__wrapped__" if hasattr(deepcopy(value), "cache_info") else "copy.deepcopy({})"
    with suppress(Exception):
        if is_shallow and copy(value) is not value:
            return "copy.copy({})"
    with suppress(Exception):
        # A new instance has lost any entries, and its constructor may need arguments.
        if not (_has_type(value, Sized) and len(value)):
            type(value)()
            return "type({})()"
    return None


def _has_type(obj: object, classes: type | tuple[type, ...]) -> bool:
    """Like `isinstance`, but without asking the object, which may be a proxy that raises."""
    return issubclass(type(obj), classes)
