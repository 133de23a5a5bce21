"""The arguments that a history takes from its spec, if its constructor is not given them.

`loader/declarations/history_arguments.py` infers them.  The compiler binds them like written ones.
CPython has to run the constructor as it is written, so every engine supplies them after `@init`.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import wraps
from typing import NamedTuple


class HistoryArguments(NamedTuple):
    """What is inferred for the history in the field `name` of a spec."""

    name: str
    is_quiet: str | None
    """The name of the spec's `@final` method."""
    open_group: bool

    def supply(self, spec: object) -> None:
        """Leave the history of a new instance as its constructor would with these arguments."""
        history = getattr(spec, self.name)
        if self.is_quiet is not None:
            history._is_quiet_argument = getattr(spec, self.is_quiet)  # noqa: SLF001
        if self.open_group:
            history.open_group = True
            if history.has_field("submitted"):
                history.submitted = dict[object, object]()


def with_history_arguments(
    init: Callable[..., object], inferred: Sequence[HistoryArguments]
) -> Callable[..., object]:
    """Return a function of the instance that runs `init`, and then supplies the arguments."""

    @wraps(init)
    def initialise(spec: object) -> None:
        init(spec)
        for arguments in inferred:
            arguments.supply(spec)

    return initialise if inferred else init
