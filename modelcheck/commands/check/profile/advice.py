"""Suggest how to shrink a state space, from patterns in a sample of its states.

`sampling.py` calls `suggest_cuts`, and the report prints the results under "to cut". Four
independent heuristics each look for one common waste of states: messages that are only thrown away,
lists whose order varies, a global counter that is copied into objects, and stale attributes of
records. They read the distinct values of each `Part` of the state, which are the keys of its
`depths` (see `parts.py`). A *bag* is a `Counter`, and a *kind* is the class or tag of a message.

For example, a list `seen` takes all 6 orders of the same three items. Without the order that is 1
value, so `_list_orders` suggests keeping the list sorted.

A sample proves nothing, and a cut changes the spec. Each suggestion must therefore state the
condition under which it is safe. No verdict depends on this module, so its thresholds only trade
noise against missed advice. To add a heuristic, write a generator of sentences and call it from
`suggest_cuts`.

Tests: `tests/cli/reports/test_profile.py`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import islice
from typing import Final, NamedTuple, TypeAlias

from modelcheck.commands.check.profile.parts import OrderedDictPart, Part, largest_first, members
from modelcheck.ir.values import BagValue, Record, Value
from modelcheck.semantics.trace import State

Steps: TypeAlias = Mapping[str, list[tuple[State, State]]]
"""For each action, the states before and after each of its sampled steps."""

_MIN_VALUES: Final = 6
"""A part with fewer values is not worth a cut."""
_MIN_ORDER_FACTOR: Final = 1.3
"""The order of a list is reported if it multiplies the number of values by at least this."""
_MIN_STEPS: Final = 3
"""Fewer steps that only remove a message may be a coincidence."""
_MAX_STALE_RECORDS: Final = 2
"""Almost any nested record qualifies for this advice, so only the largest get it."""
_MAX_NAMED_ATTRIBUTES: Final = 3


class _Removal(NamedTuple):
    """A step whose only effect is that the set or bag `field` loses `message`."""

    field: Part
    message: Value


def suggest_cuts(fields: Sequence[Part], steps: Steps) -> Iterator[str]:
    """Yield advice, the most specific first, since the short profile shows only the first few.

    Requires: `fields` has one part for each value of a state, in the same order.
    """
    parts = [part for field in fields for part in field.walk() if part.count >= _MIN_VALUES]
    parts.sort(key=largest_first)
    yield from _discarded_messages(fields, steps)
    yield from _list_orders(parts)
    yield from _global_counters(parts)
    # The advice to clear attributes is meant for local data, so leave out likely messages.
    messages = {inner for part in parts if _may_be_network(part) for inner in part.walk()}
    local_data = [part for part in parts if part not in messages]
    yield from islice(_stale_data(local_data), _MAX_STALE_RECORDS)


def _may_be_network(part: Part) -> bool:
    """Return whether a part is a set, a bag, or a list of several kinds of record."""
    is_unordered = any(isinstance(value, (frozenset, BagValue)) for value in part.depths)
    return is_unordered or bool(part.kinds)


def _discarded_messages(fields: Sequence[Part], steps: Steps) -> Iterator[str]:
    """Find the actions that drop a message: always (a loss), or sometimes (it is ignored)."""
    for action, pairs in steps.items():
        removals = [removal for pair in pairs if (removal := _only_removal(fields, *pair))]
        if len(removals) < _MIN_STEPS:
            continue
        field = removals[0].field
        messages = [message for source, message in removals if source is field]
        if len(messages) == len(pairs):
            yield (
                f"`{action}` only removes from `{field.path}`: if a message may simply never "
                "arrive and the network is never full, safety claims do not need this action"
            )
        else:
            kinds = sorted({field.kinds[message] for message in field.kinds.keys() & messages})
            yield (
                f"`{action}` removes some {', '.join(kinds) or 'members'} from `{field.path}` with "
                "no other effect: try `--drop-dead-messages`, or discard a message once its "
                'receiver will always ignore it (see "Dropping dead messages" in '
                "docs/how-to/large-models.md)"
            )


def _only_removal(fields: Sequence[Part], before: State, after: State) -> _Removal | None:
    """Return the set or bag that loses a record in a step, and that record, if that is all."""
    changes = [
        (part, old, new) for part, old, new in zip(fields, before, after, strict=True) if old != new
    ]
    if len(changes) != 1:
        return None
    field, old, new = changes[0]
    lost, gained = _bag(old) - _bag(new), _bag(new) - _bag(old)
    # A tuple is the value of a list, such as a queue. Removing its head lets the next message
    # through, so that step does more than discard one.
    if gained or len(lost) != 1 or isinstance(old, tuple):
        return None
    (member,) = lost
    return _Removal(field, member) if isinstance(member, Record) else None


def _bag(value: Value) -> Counter[Value]:
    """Return the members of a set, list or bag, each with its multiplicity."""
    return Counter(dict(value.counts) if isinstance(value, BagValue) else members(value))


def _list_orders(parts: Sequence[Part]) -> Iterator[str]:
    """Find the lists that hold the same members in several orders.

    The positions of a list with a fixed length have a meaning, as in a vector clock, so it is left
    out. It may also be empty, as the default in a message is.
    """
    for part in parts:
        # The user cannot change the type of a selection such as `network[Vote]`.
        if part.is_kind or not part.has_only(tuple):
            continue
        unordered = len({frozenset(_bag(value).items()) for value in part.depths})
        if part.count >= _MIN_ORDER_FACTOR * unordered:
            fix = "keep it sorted, or use a set"
            if isinstance(part, OrderedDictPart):
                fix = "use a plain dict, and iterate over its sorted keys"
            elif len({*map(len, map(members, part.depths))} - {0}) == 1:
                continue
            yield (
                f"`{part.path}` has {part.count:,} values, but {unordered:,} without its "
                f"order: if that does not matter, {fix}"
            )


def _global_counters(parts: Sequence[Part]) -> Iterator[str]:
    """Find an integer such as `clock` whose values recur in a collection, as `rows[*].version`."""
    counters: list[Part] = []
    copies: list[Part] = []
    for part in parts:
        if not part.has_only(int):
            continue
        if part.is_indexed:
            copies.append(part)
        else:
            counters.append(part)
    for counter in counters:
        for copy in copies:
            # The counter's initial value may never be copied.
            if len(counter.depths.keys() ^ copy.depths.keys()) <= 1:
                yield (
                    f"`{copy.path}` takes the values of `{counter.path}`: if that counts for "
                    "all objects, give each object its own version"
                )
                break


def _stale_data(parts: Sequence[Part]) -> Iterator[str]:
    """Name the largest attributes of each record that holds more than scalars."""
    for part in parts:
        is_nested = any(child.children for child in part.children)
        if is_nested and part.has_only(Record):
            # `Part` sorts its children by their number of values, the largest first.
            largest = part.children[:_MAX_NAMED_ATTRIBUTES]
            names = (child.path.removeprefix(part.path) for child in largest)
            yield (
                f"`{part.path}` varies most in `{'`, `'.join(names)}`: clear what is not read "
                "again, such as the data of a finished round"
            )
