"""Decide whether a log's processes are elements of the sort that mapping by name takes them for.

The actor of an action is by default its first parameter of a sort, which may be a message.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping


class InferredActor(NamedTuple):
    """A parameter that an event omits, and that is the process only by default."""

    action: str
    parameter: str
    sort: str


def doubtful_actors(
    inferred: Mapping[InferredActor, Collection[str]],
    logged: Mapping[str, Collection[str]],
    processes: set[str],
    actor_sorts: set[str],
) -> Iterator[InferredActor]:
    """Yield the actors that need not be the processes that were taken for them.

    `logged` has the identifiers that the log states, by sort.  The sort of an actor is certain if
    the processes can be of no other, or if the log gives it to a process and to no rival sort.
    """
    stated = {sort: processes.intersection(names) for sort, names in logged.items()}
    candidates = {each for each in actor_sorts if not logged.get(each) or stated[each]}
    # Equal numbers may be a coincidence.
    candidates |= {sort for sort, names in stated.items() if not all(map(str.isdecimal, names))}
    for actor, names in inferred.items():
        rivals, own = candidates - {actor.sort}, stated.get(actor.sort, set[str]())
        taken = {name for sort in rivals for name in stated.get(sort, ())}
        taken.update(name for each in inferred if each.sort in rivals for name in inferred[each])
        is_confirmed = bool(own) and taken.isdisjoint(own.union(names))
        if actor.sort not in candidates or (rivals and not is_confirmed):
            yield actor
