"""What an action's leading guards say about its arguments, as functions of an instance."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple

from modelcheck.runtime.structure import PyObject


class ArgumentSource(NamedTuple):
    """A guard that is true only if the parameter at `position` equals one of `values(...)`.

    `values` takes the instance and all arguments, reads only those at `inputs`, and may raise.
    With `is_domain`, it is the parameter's first guard of the form `x in ...`.
    """

    position: int
    inputs: frozenset[int]
    values: Callable[..., Iterable[PyObject]]
    is_domain: bool = False


class ActionGuards(NamedTuple):
    """The sources of an action's arguments, most selective first, and tests that they must pass.

    A test takes the instance and all arguments, changes nothing, and may raise.
    """

    sources: tuple[ArgumentSource, ...] = ()
    tests: tuple[Callable[..., object], ...] = ()
