"""Classify modules by how much of what they hold is watched, and whether it may change.

    kind of module                          what is watched          a change to it
    the user's, and declares a spec         all its globals          rejects the spec
    the user's, a single file               all its globals          must be a cache
    the user's, within a package            what code may name       must be a cache
    installed, and not trusted              what code may name       must be a cache
    Python's own, or in `INERT_PACKAGES`    nothing                  is assumed not to matter

The first row that fits applies.  The three in the middle are the *libraries*, whose changes
`cache_audit.py` examines.  The modules of the last row are *trusted*.  Nothing checks that trust,
so a wrong entry in `INERT_PACKAGES` can give a false `holds`.  `__main__` is not watched either,
unless it is one of the user's modules.

A module is identified by its name.  The name has the type `object`, because it comes from a
`__name__` or a `__module__`, to which code can assign anything.
"""

from __future__ import annotations

import sys
from typing import Final

from modelcheck.lang.order import STANDARD_PACKAGES, is_standard_namespace
from modelcheck.tier_runtime.description import OUTPUT_PACKAGES, SpecDescription

INERT_PACKAGES: Final = frozenset(
    {"modelcheck", "typing", "typing_extensions", "__future__", "_abc", "dataclasses", "ipaddress"}
    | {"_json", "freezegun", *OUTPUT_PACKAGES}
)
"""Their objects are declarations or values, or only receive output."""


class ModuleKinds:
    """The user's modules, as three nested collections that never change."""

    def __init__(self, description: SpecDescription) -> None:
        self.user = {namespace.get("__name__") for namespace in description.namespaces}
        """The modules that are not installed.  They include `watched_whole`."""
        self._with_specs = description.strict_modules
        """The modules that declare a spec.  All are among `watched_whole`."""
        self.watched_whole = {
            namespace.get("__name__"): namespace
            for namespace in description.namespaces
            if namespace.get("__name__") in self._with_specs or not namespace.get("__package__")
        }
        """The namespace of each module whose globals are watched even if no code names them."""

    def is_watched(self, module: object) -> bool:
        """Return whether a module, given by its name, is the user's or a library's."""
        is_main = str(module).partition(".")[0] == "__main__"
        is_library = not (is_trusted(module) or is_main) and str(module) in sys.modules
        return is_library or module in self.user

    def is_strict(self, module: object) -> bool:
        """Return whether a module may not even fill a cache: it is a spec's or the checker's."""
        return module in self._with_specs or str(module).startswith("modelcheck.")


def is_trusted(module: object) -> bool:
    """Return whether a module's name is that of Python's own or of an inert package."""
    package = str(module).partition(".")[0]
    if package not in STANDARD_PACKAGES:
        return package in INERT_PACKAGES
    # A step may have imported the user's own `sched.py`.
    namespace = getattr(sys.modules.get(package), "__dict__", {"__name__": package})
    return is_standard_namespace(namespace)
