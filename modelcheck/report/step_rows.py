"""Describe each step of a sequence diagram in words: its messages, and every change that it makes.

The changes are those of the text trace.  A change to a network is replaced only by words that say
all of it, so a missing arrow loses no information:

    receives PREPARE, Block1 from Validator2
    phase: PREPARED → COMMITTED                  `cores[Validator4].phase`, in Validator4's lane
    sends COMMIT, Block1 to Validator3, Validator5
    discards 4 messages
"""

from __future__ import annotations

import re
from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.ir.values import Value, format_value
from modelcheck.report.diagrams.lanes import NO_SORT
from modelcheck.report.step_table import arrival_text
from modelcheck.report.traces.events import visible_changes
from modelcheck.report.traces.state_diff import StateChange, merge_alike
from modelcheck.semantics.threads import Thread
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.report.diagrams.attribution import Attribution
    from modelcheck.report.diagrams.changes import Element
    from modelcheck.report.diagrams.interaction import Interaction
    from modelcheck.report.diagrams.messages import Message

MAX_CHANGES: Final = 8
"""After this many changes, a row says how many more there are."""

_STRING: Final = r'"(?:[^"\\]|\\.)*"'
_STRING_OR_ARROW: Final = re.compile(rf"({_STRING})| -> ")
_ATTRIBUTE: Final = re.compile(rf"{_STRING}|\.(\w+)")


@frozen(slots=True)
class Change:
    """What happens at a `place`, or a remark without one.

    The place is in the spec's `field`, and its path selects these `attributes` of records.
    """

    place: str
    text: str
    field: str = ""
    attributes: tuple[str, ...] = ()

    def __str__(self) -> str:
        return f"{self.place}: {self.text}" if self.place else self.text


@frozen(slots=True)
class StepRow:
    """The messages that a step has `received`, its `changes`, and what it has `sent` or dropped."""

    received: tuple[str, ...] = ()
    changes: tuple[Change, ...] = ()
    sent: tuple[str, ...] = ()


def step_rows(attribution: Attribution, interaction: Interaction) -> list[StepRow]:
    """Return a row for each step of a trace; that of the initial state is empty."""
    numbers = range(1, len(attribution.trace.steps))
    rows = [_row(attribution, interaction, number) for number in numbers]
    # Without its field, `nodes[1].term` must not look like `term`, nor like `clients[1].term`.
    heads = {(x.field, name) for row in rows for x in row.changes for name in x.attributes[:1]}
    uses = Counter([*attribution.module.field_names(), *(name for _, name in heads)])
    # Nor must `edges[A]: - B` look like `edges: - B`, if the dict itself gains or loses keys.
    places = {x.place for row in rows for x in row.changes}
    shortened = [StepRow()]
    for number, row in zip(numbers, rows, strict=True):
        own_paths = _own_paths(attribution, number)
        changes = (_shorten(x, own_paths.get(x.field), uses, places) for x in row.changes)
        shortened.append(replace(row, changes=tuple(changes)))
    return shortened


def _row(attribution: Attribution, interaction: Interaction, number: int) -> StepRow:
    module = attribution.module
    before, step = attribution.trace.steps[number - 1 : number + 1]
    resumed = module.acting_instance(step.action, step.arguments)
    plain: list[StateChange] = []
    mail: set[Value] = set()
    for change in visible_changes(module, before, step):
        if messages := interaction.mail_at(number, change.place):
            mail |= messages
        elif resumed is None or change.place != resumed.name:
            plain.append(change)
    changes = [_change(module.field_names(), change) for change in merge_alike(plain)]
    if arrival := arrival_text(module, step, before):  # in place of the change to its own frame
        changes.append(Change("", arrival))
    # What a plain change shows is not said again, since the words might say only a part of it.
    removed = {element.value for element in attribution.changes[number].removed} - mail
    ending = [message for message in interaction.ending[number] if message.value not in removed]
    sending = [message for message in interaction.sending[number] if message.value in mail]
    sending = _without_later_copies(sending, attribution.changes[number].added)
    return StepRow(
        tuple(_receipt_lines(interaction, number, ending)),
        tuple(changes),
        (*_sending_lines(interaction, number, sending), *_discard_lines(interaction, ending)),
    )


def _without_later_copies(sending: Iterable[Message], added: Iterable[Element]) -> list[Message]:
    """Drop the copies that the network makes later, whose arrows start at this step too."""
    available, used = Counter(element.value for element in added), Counter[tuple[Value, int]]()
    kept: list[Message] = []
    for message in sending:
        used[message.value, message.target] += 1
        if used[message.value, message.target] <= max(1, available[message.value]):
            kept.append(message)
    return kept


def _change(fields: Iterable[str], change: StateChange) -> Change:
    path = f"{change.place}."
    owners = (name for name in fields if path.startswith((f"{name}.", f"{name}[")))
    field = max(owners, key=len, default="")
    attributes = filter(None, _ATTRIBUTE.findall(change.place.removeprefix(field)))
    return Change(change.place, ", ".join(map(_edit_text, change.edits)), field, tuple(attributes))


def _edit_text(edit: str) -> str:
    """Return `old → new` for a new value, and `+ key: value` for a new entry."""
    separator = ": " if edit.startswith("+ ") else " → "
    return _STRING_OR_ARROW.sub(lambda match: match[1] or separator, edit)


def _own_paths(attribution: Attribution, number: int) -> dict[str, str]:
    """Return the part of each field that belongs to the node in whose lane a step is."""
    actor, threads = attribution.actors[number], attribution.threads
    if actor is None:
        return {}
    node = attribution.inference.ends[number].actor if actor.type_name == NO_SORT else actor
    paths: dict[str, str] = {}
    for field in attribution.module.field_names():
        kind = threads.indexing_kind(field)
        owner = attribution.names.columns.get(field, {}).get(node)
        if node == actor or actor.name == (owner or (kind and threads.format(Thread(kind, node)))):
            paths[field] = f"{field}[{format_value(node)}]"
        elif actor.name == attribution.inference.aliases.get(field, field):
            paths[field] = field
    return paths


def _shorten(change: Change, own_path: str | None, uses: Counter[str], places: set[str]) -> Change:
    """Leave out of a change's place what its lane says."""
    if own_path is None or not f"{change.place}.".startswith(f"{own_path}."):
        return change
    rest = change.place.removeprefix(own_path)
    if not rest and change.field in places:
        return change
    is_unique = rest and uses["".join(change.attributes[:1])] == 1
    return replace(change, place=rest[1:] if is_unique else change.field + rest)


def _receipt_lines(
    interaction: Interaction, number: int, ending: Iterable[Message]
) -> Iterator[str]:
    """Yield the messages that a step takes from the state, unless they are its arguments."""
    arguments = interaction.argument_texts(number)
    sources: dict[tuple[str, int], list[str]] = {}
    for message in ending:
        if not message.is_lost and message.sent != number and message.what not in arguments:
            name = interaction.lane_name(message.source)
            sources.setdefault((message.what, message.target), []).append(name)
    for (what, target), names in sources.items():
        is_own = target == interaction.lane(number)
        recipient = "" if is_own else f" for {interaction.lane_name(target)}"
        yield f"receives {what} from {', '.join(names)}{recipient}"


def _sending_lines(
    interaction: Interaction, number: int, sending: Iterable[Message]
) -> Iterator[str]:
    targets: dict[tuple[str, int], list[str]] = {}
    for message in sorted(sending, key=lambda message: message.target):
        name = interaction.lane_name(message.target)
        targets.setdefault((message.what, message.source), []).append(name)
    for (what, source), names in targets.items():
        is_own = source == interaction.lane(number)
        origin = "" if is_own else f" from {interaction.lane_name(source)}"
        yield f"sends {what}{origin} to {', '.join(names)}"


def _discard_lines(interaction: Interaction, ending: Iterable[Message]) -> Iterator[str]:
    lost = [message for message in ending if message.is_lost]
    if len(lost) > 1:
        yield f"discards {len(lost)} messages"
    elif lost:
        source, target = map(interaction.lane_name, (lost[0].source, lost[0].target))
        yield f"discards {lost[0].what} from {source} to {target}"
