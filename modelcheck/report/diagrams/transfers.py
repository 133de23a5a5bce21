"""Follow each element of a collection from the step that adds it to the step that takes it.

This says nothing yet about nodes: a transfer may be a message, or stay within one node.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from dataclasses import dataclass, replace
from enum import IntEnum
from functools import cache, partial
from itertools import islice
from typing import TYPE_CHECKING, Final

from modelcheck.ir.expr import ListLiteral, SetLiteral
from modelcheck.ir.stmt import Assign, FieldPlace, For, KeyPlace
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.values import Record, Value, is_tuple
from modelcheck.report.diagrams.changes import presence_test
from modelcheck.report.diagrams.envelopes import (
    is_identifier,
    message_fields,
    named_recipient,
    named_sender,
)

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

    from modelcheck.ir.module import Module
    from modelcheck.report.diagrams.changes import Changes, Element
    from modelcheck.report.diagrams.step_facts import StepFacts
    from modelcheck.semantics.trace import Step, Trace

_WORD: Final = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
_RECEIVES: Final = re.compile(
    r"(receive|recv|rcv|deliver|consume|handle|dispatch|poll|serve|collect|arrive)s?|on"
)
_DROPS: Final = re.compile(r"(drop|lose|discard|omit)s?|dropped|loss(es)?|lost")
_CRASHES: Final = re.compile(r"(crash|restart|reboot|recover|kill)(e?s)?")
_INTERRUPTS: Final = re.compile(
    r"(crash|restart|reboot|kill|fail|disconnect|reconnect|partition|reset|close|break|cut|expire"
    r"|purge|timeout|duplicate|dup|resend|retransmit|retry|delay|reorder)(e?s)?"
)
"""A step with such a name does something to a message other than receive it."""


def _is_named(action: str | None, pattern: re.Pattern[str]) -> bool:
    words = _WORD.findall((action or "").rpartition(".")[2])
    return any(pattern.fullmatch(word.lower()) for word in words)


def is_named_receipt(action: str | None) -> bool:
    """Return whether an action's name says that it receives a message."""
    return _is_named(action, _RECEIVES)


def is_named_drop(action: str | None) -> bool:
    """Return whether an action's name says that it drops a message."""
    return _is_named(action, _DROPS) and not is_named_receipt(action)


def is_named_crash(action: str | None) -> bool:
    """Return whether an action's name says that a node crashes or restarts."""
    return _is_named(action, _CRASHES)


@dataclass(slots=True)
class Transfer:
    """An element that step `sent` added; 0 for the initial state.

    Step `ended` takes it, or loses it if `is_lost`.  If that is `None`, it is there at the end and
    was never taken.  An element that stays in its collection has a transfer for each step that
    takes it.  One that is removed in any other way, as by a filter for dead messages, has none.
    """

    element: Element
    sent: int
    ended: int | None = None
    is_lost: bool = False
    stays: bool = False

    @property
    def is_taken(self) -> bool:
        """Whether a step has received the element."""
        return self.ended is not None and not self.is_lost


class _Evidence(IntEnum):
    """Why a removed element may be what its step receives, the strongest reason first."""

    ARGUMENT = 0
    HEAD_OR_PARTS_ARE_ARGUMENTS = 1
    OTHER = 2


def trace_transfers(
    module: Module, trace: Trace, changes: Sequence[Changes], facts: Sequence[StepFacts]
) -> list[Transfer]:
    """Return the transfers of a trace, given the `changes` and `facts` of each step."""
    tracker = _Tracker(module, trace, changes, facts)
    for number in range(1, len(trace.steps)):
        tracker.follow(number)
    is_left = presence_test(module, trace.states[-1] if trace.states else ())
    read = {(x.element, x.sent) for x in tracker.ended if x.stays}
    remaining = [
        Transfer(element, sent)
        for element, senders in tracker.pending.items()
        for sent in senders
        # It may have gone with its container, as when a connection is replaced.
        if (element, sent) not in read and is_left(element)
    ]
    return [*tracker.ended, *remaining]


class _Removed:
    """The elements that a step removes, indexed to find the one of which another is a copy."""

    def __init__(self, elements: Sequence[Element]) -> None:
        self.counts = Counter(elements)
        """The copies of each element that are not yet accounted for."""
        self._positions = {element: index for index, element in enumerate(self.counts)}
        self._by_key: defaultdict[Hashable, list[Element]] = defaultdict(list)
        for element in reversed(self.counts):
            for key in _copy_keys(element, is_copy=False):
                self._by_key[key].append(element)

    def original_of(self, copy: Element) -> Element | None:
        """Return the first remaining element that is the same message as `copy`."""
        originals: list[Element] = []
        for key in _copy_keys(copy, is_copy=True):
            stack = self._by_key[key]
            while stack and not self.counts[stack[-1]]:
                stack.pop()
            matches = (old for old in reversed(stack) if _is_same_message(old, copy))
            originals += islice(filter(self.counts.get, matches), 1)
        return min(originals, key=self._positions.__getitem__, default=None)


class _Tracker:
    """`pending` has the steps that added the copies of each element, the oldest first."""

    def __init__(
        self, module: Module, trace: Trace, changes: Sequence[Changes], facts: Sequence[StepFacts]
    ) -> None:
        self._module, self._steps = module, trace.steps
        self._changes, self._facts = changes, facts
        self.pending: defaultdict[Element, list[int]] = defaultdict(list)
        self._by_value: defaultdict[Value, list[Element]] = defaultdict(list)
        self.ended: list[Transfer] = []
        self._cleared = cache(partial(_cleared_fields, module))
        pairs = [*zip(trace.steps, changes, strict=True)]
        self._taken_by_argument = {
            element.place.collection
            for step, change in pairs
            for element in change.removed
            if _is_argument(element.value, step)
        }
        self._removals = Counter(
            (step.action, name)
            for step, change in pairs
            for name in {element.place.collection for element in change.removed}
        )
        self._effective = {step.action for step, change in pairs if _has_effect(change)}

    def follow(self, number: int) -> None:
        step, changes = self._steps[number], self._changes[number]
        added, removed = changes.added, _Removed(changes.removed)
        was_present = presence_test(self._module, self._steps[number - 1].state or ())
        may_copy = changes.incremented.issuperset(changes.written)
        origins = [number] * len(added)
        for index, element in enumerate(added):
            if self.pending.get(element) and not was_present(element):
                self.pending[element].clear()  # It was overwritten in its slot.
            source = self._source_of_copy(element, removed, step) if may_copy else None
            if source is not None:
                origins[index] = self._remove(source, removed) if removed.counts[source] else 0
        is_interruption = self._is_interruption(step, changes)
        rest = [*removed.counts.elements()]
        taken = set(() if is_interruption else self._taken(number, rest))
        for element in rest:
            sent = self._remove(element, removed)
            if element in taken or is_interruption:
                taken.discard(element)
                self.ended.append(Transfer(element, sent, number, is_lost=is_interruption))
        if not is_interruption and not any(_is_argument(x.value, step) for x in changes.removed):
            self._take_persistent(number)
        for element, origin in zip(added, origins, strict=True):
            if element not in self.pending:
                self._by_value[element.value].append(element)
            copies = self.pending[element]
            copies.append(origin or next(iter(copies), 0))

    def _remove(self, element: Element, removed: _Removed) -> int:
        """Take an element out of `removed` and `pending`; return the step that added it."""
        removed.counts[element] -= 1
        copies = self.pending.get(element)
        return copies.pop(0) if copies else 0

    def _is_interruption(self, step: Step, changes: Changes) -> bool:
        """Return whether the messages that a step removes are lost."""
        is_named = _is_named(step.action, _DROPS) or _is_named(step.action, _INTERRUPTS)
        return (
            (step.action is not None and self._module.action(step.action).fault)
            or (is_named and not is_named_receipt(step.action))
            or any(is_named_drop(counter.field) for counter in changes.incremented)
        )

    def _source_of_copy(self, element: Element, removed: _Removed, step: Step) -> Element | None:
        """Return the message of which the network makes `element`, by moving, ageing or copying."""
        if self.pending.get(element) and _is_argument(element.value, step):
            return element
        return removed.original_of(element)

    def _taken(self, number: int, removed: Sequence[Element]) -> list[Element]:
        """Return the removed elements that a step evidently receives."""
        step, changes = self._steps[number], self._changes[number]
        is_receipt = step.action in self._effective or is_named_receipt(step.action)
        if not (removed and (is_receipt or self._facts[number].writes_several_fields)):
            return []  # An action that only ever removes may be dropping.
        if not _has_effect(changes) and any(map(_may_choose_loss, _inputs(step))):
            return []
        ranks: dict[Element, tuple[_Evidence, int]] = {}
        for element in removed:
            name, reason = element.place.collection, _evidence(element, step, changes)
            # If other steps name the message that they take, this one must at least test for it.
            is_discarded = (
                reason is not _Evidence.ARGUMENT
                and name in self._taken_by_argument
                and not self._tests(number, element)
            )
            if not is_discarded and not _is_data(element, reason, step, changes):
                # An action takes from its inbox every time, but seldom from a log.
                ranks[element] = reason, -self._removals[step.action, name]
        best = min(ranks.values(), default=(_Evidence.OTHER, 0))
        candidates = [element for element, rank in ranks.items() if rank == best]
        if best[0] is _Evidence.ARGUMENT:
            return candidates
        if len({named_recipient(message_fields(x.value)) for x in candidates} - {None}) > 1:
            return []  # A round of all nodes has no one receiver.
        counts = Counter(element.place.collection for element in candidates)
        return [x for x in candidates if self._is_read(number, x, counts[x.place.collection])]

    def _is_read(self, number: int, element: Element, count: int) -> bool:
        """Return whether a step looks at an element, one of `count` that it takes from a field."""
        action, place = self._steps[number].action or "", element.place
        if _is_named(action, _INTERRUPTS):  # `on_crash` is no receipt, but `on_reset` may be.
            return False
        if not self._module.has_bodies:
            return count == 1
        if place.field in self._cleared(action):  # unless this step takes the head instead
            head = replace(place, path=(*place.path, 0))
            return count == 1 and head in self._facts[number].execution.reads
        if count > 1:
            return self._tests(number, element)
        read = (location.collection for location in self._facts[number].execution.reads)
        return any(f"{place.collection}.".startswith(f"{name}.") for name in read)

    def _tests(self, number: int, element: Element) -> bool:
        """Return whether a step is known to depend on the element itself."""
        read, name = self._facts[number].read_set, element.place.collection
        return any(item.field == name and item.value == element.value for item in read)

    def _take_persistent(self, number: int) -> None:
        """Record that a step takes its argument from a collection in which it stays."""
        step = self._steps[number]
        arguments = _inputs(step)
        added = {element.value for element in self._changes[number].added}
        for value in (*(value for _, value in step.arguments), *step.choices):
            places = self._by_value.get(value, ()) if isinstance(value, Record) else ()
            present = (x for x in places if self.pending[x] and {*x.place.keys} <= arguments)
            element = next(present, None)  # Later ones are copies that receivers keep.
            if element is None:
                continue
            is_resent = value in added and element.place.keys == (
                named_sender(message_fields(value)),
            )
            if not is_resent:
                self.ended.append(Transfer(element, self.pending[element][0], number, stays=True))


def _inputs(step: Step) -> set[Value]:
    """Return the arguments and choices of a step, and the parts of those that are tuples."""
    values = {*(value for _, value in step.arguments), *step.choices}
    tuples = (x for x in values if isinstance(x, Record) and is_tuple(x.type_name))
    return values.union(*(each.values for each in tuples))


def _is_argument(value: Value, step: Step) -> bool:
    """Return whether a step names a message: whole, or a tuple by its parts."""
    if not isinstance(value, Record):
        return False
    inputs = _inputs(step)
    return value in inputs or (is_tuple(value.type_name) and {*value.values} <= inputs)


def _evidence(element: Element, step: Step, changes: Changes) -> _Evidence:
    fields = message_fields(element.value)
    if _is_argument(element.value, step):
        return _Evidence.ARGUMENT
    is_named = {*(fields.values() or [element.value])} <= _inputs(step)
    if is_named or element in changes.heads:
        return _Evidence.HEAD_OR_PARTS_ARE_ARGUMENTS
    return _Evidence.OTHER


def _is_data(element: Element, reason: _Evidence, step: Step, changes: Changes) -> bool:
    """Return whether an element is a lease in a slot, say, or a voter in a set."""
    place, fields = element.place, message_fields(element.value)
    if place in changes.slots:
        return named_recipient(fields) is None and not is_named_receipt(step.action)
    if fields or element in changes.heads:
        return False
    is_on_link = len(place.keys) > 1
    return (reason is _Evidence.OTHER and not is_on_link) or place.collection != place.field


def _may_choose_loss(value: Value) -> bool:
    """Return whether an argument or a choice may be the one in `deliver(m, lost)`."""
    return isinstance(value, bool) or is_named_drop(str(value) if is_identifier(value) else None)


def _cleared_fields(module: Module, action: str) -> set[str]:
    """Return the fields in which an action may empty a list or a set without reading it."""
    fields: set[str] = set()
    for node in walk_with_callees(*module.action(action).function.body):
        match node:
            case Assign(
                FieldPlace(name) | KeyPlace(FieldPlace(name)), ListLiteral(()) | SetLiteral(())
            ):
                fields.add(name)
            case For():  # It may handle each message first.
                return set()
            case _:
                pass
    return fields


def _has_effect(changes: Changes) -> bool:
    """Return whether a step does more than remove elements from one place."""
    return bool(changes.added or changes.written) or len({x.place for x in changes.removed}) > 1


def _copy_keys(element: Element, *, is_copy: bool) -> list[Hashable]:
    """Return keys of which an original and a copy share one if they are the same message."""
    fields = message_fields(element.value)
    route = element.place, named_sender(fields), named_recipient(fields)
    # The sum less one term identifies all the other fields, in constant time.
    total = sum(map(hash, fields.items()))
    changeable = (item for item in fields.items() if not is_copy or type(item[1]) is int)
    keys: list[Hashable] = [(route, item[0], total - hash(item)) for item in changeable]
    fillable = (item for item in fields.items() if is_copy or item[1] is None)
    return [
        element.value,
        *keys,
        *((route, item[0], total - hash(item), None) for item in fillable),
    ]


def _is_same_message(old: Element, new: Element) -> bool:
    """Return whether a message has only moved on its way, or one of its numbers has changed.

    A record in which a `None` is filled in, such as a row that gets locked, is the same too.
    """
    before, after = message_fields(old.value), message_fields(new.value)
    if old.value == new.value:
        return named_recipient(after) is not None
    differing = [name for name in after if before.get(name) != after[name]]
    return (
        old.place == new.place
        and before.keys() == after.keys()
        and [type(after[name]) is int or before[name] is None for name in differing] == [True]
        and all(end(before) == end(after) for end in (named_sender, named_recipient))
    )
