"""Verify what the front end predicted about a component's constructor arguments.

The arguments decide which claims are checked, and over which elements, before `@init` runs.
"""

from __future__ import annotations

from collections.abc import Collection

from modelcheck.explicit.python_tier.unfreezable import Unfreezable
from modelcheck.runtime.description import ObjectDescription
from modelcheck.runtime.structure import PyObject


def check_arguments(description: ObjectDescription, component: PyObject) -> None:
    """Check a component against the predictions in its description.

    Raises: `Unfreezable` if they differ.
    """
    path = description.path
    hint = f"construct `{path}` once, with literals or module-level constants as its arguments"
    for (selector, name), predicted in description.selections.items():
        if bool(getattr(component, selector)(name)) is not predicted:
            change = "off" if predicted else "on"
            problem = f"`{path}.{name}` is switched {change} while the spec runs"
            raise Unfreezable(problem, hint)
    for name, elements in description.elements.items():
        actual: Collection[object] = getattr(component, name, elements)
        if len(actual) != len(elements) or any(each not in actual for each in elements):
            problem = f"`{path}.{name}` gets other elements while the spec runs"
            raise Unfreezable(problem, hint)
