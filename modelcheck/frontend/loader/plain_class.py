"""Find the plain class of a file, which serves as a sequential specification."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.frontend.errors.loading import NoSpec, UnknownClass
from modelcheck.frontend.syntax.traversal import module_classes
from modelcheck.lang import Component, Spec
from modelcheck.lang.sequential import public_methods
from modelcheck.source.diagnostic import ConfigError, SpecError
from modelcheck.source.span import Span
from modelcheck.source.spelling import did_you_mean

if TYPE_CHECKING:
    from modelcheck.frontend.loader.loader import LoadedFile


def find_plain_class(file: LoadedFile, name: str | None) -> type | None:
    """Return the plain class `name`, or the only one of a file without specs; `None` means a spec.

    Raises: `ConfigError` (MC103) if `name` is neither; `SpecError` (MC105) if no name is given and
    there is no single candidate.
    """
    specs = [each.name for each in file.specs]
    if name in specs or (name is None and specs):
        return None
    defined = {node.name: file.namespace.get(node.name) for node in module_classes(file.tree)}
    plain = {
        each: cls for each, cls in defined.items() if isinstance(cls, type) and _has_operations(cls)
    }
    if name in plain:
        return plain[name]
    present = ", ".join(f"`{each}`" for each in (*specs, *plain))
    if name is not None and present:
        hint = did_you_mean(name, [*specs, *plain]) or "name one of these"
        raise ConfigError(UnknownClass(file.path, name, present, hint))
    if len(plain) == 1:
        return next(iter(plain.values()))
    problem = "has neither a spec nor a plain class with methods"
    hint = "write `class Name(Spec):`, or a class with a method for each operation"
    if plain:
        problem = f"has no spec, and several plain classes: {present}"
        hint = f"name one, as in `{file.path}::{next(iter(plain))}`"
    raise SpecError(NoSpec(file.path, problem, hint, span=Span(file.path, 0, 0, 0, 0)))


def _has_operations(cls: type) -> bool:
    is_plain = cls.__new__ is object.__new__ and not issubclass(cls, Spec | Component)
    return is_plain and bool(public_methods(cls))
