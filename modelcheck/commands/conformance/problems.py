"""Build the search problems of a log: map its entries, split them by key, and order them."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from modelcheck.explicit.conformance.problem import Problem
from modelcheck.frontend.log_mapping.omissions import omitted_hints
from modelcheck.logs.ordering.chains import order_events

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from modelcheck.frontend.log_mapping.actors import InferredActor
    from modelcheck.frontend.log_mapping.identifiers import Identifiers
    from modelcheck.frontend.log_mapping.mapper import Mapper
    from modelcheck.logs.entries import LogFile


@dataclass(frozen=True)
class MappedLog:
    """A log in terms of one load of a spec."""

    problems: tuple[tuple[str | None, Problem], ...]
    """The problem of each key, which is `None` unless the log is split.  Empty without events."""
    names: Mapping[object, str]
    """The log's name of each element that it names."""
    events: int
    order: str
    """What orders the events."""
    ignored: Mapping[str, int]
    """The entries that became no step, by their event."""
    hidden: tuple[str, ...]
    unseen: tuple[str, ...]
    """The actions that are neither hidden nor named by an event."""
    split: str | None
    unused_keys: Mapping[str, int]
    """The keys of events that are mapped by name, and that name no parameter or field."""
    partly_named: tuple[str, ...]
    """The sorts of the values that some event omits, unless the mapping lists their elements."""
    hidden_sorts: tuple[str, ...]
    """Likewise, the sorts of the arguments of hidden actions."""
    listed_sorts: frozenset[str]
    doubtful_actors: tuple[InferredActor, ...]
    """The omitted arguments for which the process was taken, perhaps wrongly."""


def build_problems(
    mapper: Mapper,
    files: Sequence[LogFile],
    identifiers: Identifiers,
    *,
    skew_s: float | None = None,
) -> MappedLog:
    """Map the files of one log, whose `identifiers` fit the sorts of the mapper's spec.

    Raises: `ConfigError` for an entry that cannot be mapped or ordered.
    """
    translation = mapper.translate(files, identifiers)
    truncated = {each.path for each in files if each.is_truncated}
    orders = {
        key: order_events(entries, skew_s=skew_s, truncated=truncated)
        for key, entries in translation.entries.items()
    }
    chains = [chain for order in orders.values() for chain in order.chains]
    patterns = [each for chain in chains for event in chain for each in event.patterns]
    seen = {*mapper.hidden, *(each.action for each in patterns)}
    operations = mapper.interface.operations
    return MappedLog(
        problems=tuple(
            (key, Problem(order.chains, mapper.hidden, order.truncated))
            for key, order in orders.items()
        ),
        names=translation.names,
        events=sum(map(len, chains)),
        order=next((order.basis for order in orders.values()), "lines"),
        ignored=dict(translation.ignored),
        hidden=tuple(operations[index].name for index in mapper.hidden),
        unseen=tuple(each.name for each in operations if each.index not in seen),
        split=mapper.split,
        unused_keys=dict(translation.unused_keys),
        partly_named=mapper.unlisted_sorts(omitted_hints(operations, patterns)),
        hidden_sorts=mapper.unlisted_sorts(
            it.hint for each in mapper.hidden for it in operations[each].parameters
        ),
        listed_sorts=mapper.listed_sorts,
        doubtful_actors=tuple(identifiers.doubtful_actors),
    )
