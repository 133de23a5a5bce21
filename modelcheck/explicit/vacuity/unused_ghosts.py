"""Report ghost variables that enlarge the state space although no claim reads them."""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Final

from modelcheck.passes.unused_ghosts import unused_ghosts

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from modelcheck.ir.module import Module

_SAMPLE_SIZE: Final = 10_000
"""Among so many states two are looked for that differ in a ghost alone."""


def wasteful_ghosts(
    module: Module, states: Callable[[], Iterable[Sequence[int]]]
) -> tuple[str, ...]:
    """Name the ghosts that nothing reads and in which states differ that are alike otherwise.

    Of each of the `states` it looks at a number per field, equal where the values are.
    """
    unread = frozenset(unused_ghosts(module))
    if not unread:
        return ()
    names = [each.name for each in module.fields]
    places = [at for at, name in enumerate(names) if name in unread]
    kept = [at for at, name in enumerate(names) if name not in unread]
    known: dict[tuple[int, ...], Sequence[int]] = {}
    found = set[int]()
    for state in islice(states(), _SAMPLE_SIZE):
        other = known.setdefault(tuple(state[at] for at in kept), state)
        found.update(at for at in places if state[at] != other[at])
        if len(found) == len(places):
            break
    return tuple(names[at] for at in places if at in found)
