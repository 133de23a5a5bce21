"""What a test made by `drive` raises or warns of."""

from __future__ import annotations

from textwrap import fill
from typing import Final

_PUBLIC_MODULE: Final = "modelcheck.testing"
"""Reports show the module of an exception's class."""


class DriveFailure(AssertionError):
    """An `AssertionError`: the implementation differs from its spec.

    `steps` has the calls after `start()`.
    """

    __module__ = _PUBLIC_MODULE

    def __init__(self, report: str, steps: tuple[str, ...] = ()) -> None:
        super().__init__(report)
        self.steps = steps


class DriverError(Exception):
    """The test has no result: the driver, the spec or an argument of `drive` is at fault.

    The causes are a missing method, an unknown field, an invalid spec, too many transitions, or no
    step at all.
    """

    __module__ = _PUBLIC_MODULE


class UnreachedWarning(UserWarning):
    """A test passed, but left something untested, such as a transition or an action."""

    __module__ = _PUBLIC_MODULE


def driver_error(cause: str, fix: str) -> DriverError:
    return DriverError(f"{cause}\n{wrap('  = help: ', fix)}")


def wrap(label: str, text: str) -> str:
    """Return `text` after `label`, with a hanging indent; pytest adds a margin of its own."""
    indent = " " * len(label)
    return fill(text, 76, initial_indent=label, subsequent_indent=indent, break_on_hyphens=False)
