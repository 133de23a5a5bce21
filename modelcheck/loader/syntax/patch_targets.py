"""An AST rewrite that lets `unittest.mock.patch("link.time")` find a user module.

`patch` imports its target by name, but user modules leave `sys.modules` after a *load*, the
execution of a spec's file with its imports. It would fail, or patch a new copy of the module, which
the spec does not use. So `parser.with_patch_targets` rewrites each file that mentions `mock`:

    patch("link.time", clock)   ->   bind("__patched_modules__", patch)("link.time", clock)

It also appends `__patched_modules__ = {}` to the file, and `loader/import_hooks.py` fills that dict
with the modules of the load. When the patch is entered, `link` is taken from there. Any other
package is imported as usual.

The rewrite goes by name, so it also meets unrelated functions called `patch`. Those must behave as
before, so `bind` checks the callee at run time. `unittest.mock` itself is never modified.

`patch.dict` and `patch.multiple` are treated likewise. `patch.object` imports nothing.

Tests: `tests/verdicts/test_folders.py`.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Callable, Mapping
from functools import partial, reduce
from types import ModuleType
from typing import Any

from modelcheck.loader.syntax.traversal import of_type, unqualified_name, walk


def bind_patch_targets(tree: ast.Module, variable: str) -> None:
    """Route calls of `patch` through `bind`, with the modules in the new global `variable`."""
    nodes = walk(tree)
    aliases = {alias.asname for alias in of_type(nodes, ast.alias) if alias.name == "patch"}
    names = {"patch", *aliases}  # A plain import adds `None`, which equals no node's name.
    for call in of_type(nodes, ast.Call):
        # Search the whole callee: an earlier rewrite may have made it `hook(patch.dict)`.
        if not names.isdisjoint(map(unqualified_name, ast.walk(call.func))):
            # `__import__` reaches `bind` without adding a name to the user's module.
            hook = ast.parse(f"__import__({__name__!r}, fromlist=['bind']).bind", mode="eval").body
            bound = ast.Call(hook, [ast.Constant(variable)], [])
            for part in walk(bound):
                ast.copy_location(part, call.func)
            bound.args.append(call.func)  # Only now, so that its nodes keep their positions.
            call.func = bound
    tree.body += ast.parse(f"{variable} = {{}}").body


def bind(variable: str, function: Any) -> Callable[..., object]:  # noqa: ANN401  # any callee
    """Return `function`; for a form of `mock.patch`, one that knows the caller's modules.

    Requires: the rewritten code calls this directly, since `variable` is read from its frame.
    """
    mock = sys.modules.get("unittest.mock")
    if mock is None:
        return function
    namespace = sys._getframe(1).f_globals  # noqa: SLF001

    def find(path: str, fallback: Callable[[], object]) -> object:
        # This must be looked up late: a decorator creates its patcher during the load.
        # The dict is filled when the load ends, and until then the usual import works.
        modules: Mapping[str, ModuleType] = namespace.get(variable, {})
        package, *attributes = path.replace(":", ".").split(".")
        if package in modules:
            return reduce(getattr, attributes, modules[package])
        return fallback()

    def patch(target: str, *arguments: object, **keywords: object) -> object:
        patcher = function(target, *arguments, **keywords)
        # On entry, a patcher calls its undocumented `getter` for the object whose attribute it
        # replaces: `link` for "link.time".
        patcher.getter = partial(find, target.rpartition(".")[0], patcher.getter)
        return patcher

    def patch_multiple(target: object, *arguments: object, **keywords: object) -> object:
        first = function(target, *arguments, **keywords)
        if isinstance(target, str):
            for patcher in (first, *first.additional_patchers):  # one for each attribute
                patcher.getter = partial(find, target, patcher.getter)
        return first

    def patch_dict(in_dict: object, *arguments: object, **keywords: object) -> object:
        patcher = function(in_dict, *arguments, **keywords)
        if isinstance(in_dict, str):
            # It has no `getter`: on entry, `_patch_dict` imports `in_dict` if that is a string.
            apply = patcher._patch_dict  # noqa: SLF001

            def find_and_apply() -> None:
                patcher.in_dict = find(in_dict, lambda: in_dict)
                apply()

            patcher._patch_dict = find_and_apply  # noqa: SLF001
        return patcher

    real = vars(mock)["patch"]
    # By `id`, since an unrelated callee may be unhashable.
    forms = {id(real): patch, id(real.multiple): patch_multiple, id(real.dict): patch_dict}
    return forms.get(id(function), function)
