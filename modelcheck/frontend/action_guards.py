"""Find the source of an action, on either tier, and compile its leading guards."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.frontend.histories import classes_by_path
from modelcheck.frontend.syntax.guards.argument_sources import compile_guards
from modelcheck.frontend.syntax.guards.leading_guards import MethodSite
from modelcheck.runtime.action_guards import ActionGuards

if TYPE_CHECKING:
    from modelcheck.frontend.pipeline import LoadedSpec


def action_guards(spec: LoadedSpec, action: str) -> ActionGuards:
    """Return the guards of the action with this qualified name; none if it has a wrapper."""
    path, _, name = action.rpartition(".")
    cls = classes_by_path(spec)[path]
    owner = next(each for each in cls.__mro__ if name in vars(each))
    module = spec.file.local_module(owner.__module__)
    if module is None:
        return ActionGuards()
    site = MethodSite(cls, owner, module.tree, module.namespace)
    found = site.definition_of(vars(owner)[name])
    return ActionGuards() if found is None else compile_guards(*found, path)
