"""Specs in a test suite: the pytest plugin, and `drive`, with which a spec tests code.

Every pytest run imports this package, so the public names are imported on first access.
"""

from __future__ import annotations

from importlib import import_module
from typing import TYPE_CHECKING

_MODULES = {
    "DriveFailure": "errors",
    "DriverError": "errors",
    "Drives": "driver",
    "UnreachedWarning": "errors",
    "drive": "entry_point",
    "hypothesis": "driver",
    "refuses": "driver",
    "transitions": "driver",
}

if TYPE_CHECKING:
    from modelcheck.testing.driving.driver import Drives as Drives
    from modelcheck.testing.driving.driver import hypothesis as hypothesis
    from modelcheck.testing.driving.driver import refuses as refuses
    from modelcheck.testing.driving.driver import transitions as transitions
    from modelcheck.testing.driving.entry_point import drive as drive
    from modelcheck.testing.driving.errors import DriveFailure as DriveFailure
    from modelcheck.testing.driving.errors import DriverError as DriverError
    from modelcheck.testing.driving.errors import UnreachedWarning as UnreachedWarning
else:
    __all__ = [
        "DriveFailure",
        "DriverError",
        "Drives",
        "UnreachedWarning",
        "drive",
        "hypothesis",
        "refuses",
        "transitions",
    ]

    def __getattr__(name: str) -> object:
        """Import a public name on first access."""
        if name not in _MODULES:
            message = f"module {__name__!r} has no attribute {name!r}"
            raise AttributeError(message)
        return getattr(import_module(f"{__name__}.driving.{_MODULES[name]}"), name)
