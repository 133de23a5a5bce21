"""Give each message of a log one ID, which its broadcast and all its deliveries share.

The judges match a delivery with a broadcast by a single value.  Many programs log no such value, so
`form_identifiers` forms it in three steps.  Each writes its result into the *entry*, the parsed
line, under `request.message_field`:

    step                  option                     logged               ID
    `_join_keys`          --message-key topic,seq    topic=a seq=1        a:1
    `_qualify_messages`   --sender-key from          from=2 message=1     proc02:1
    `_number_copies`      --allow equal-messages     message=7, again     7 #2

A step must treat both ends alike, or a delivered message would seem lost.  It must also keep
distinct messages apart, or the delivery of one would hide the loss of the other: see
`test_the_parts_of_an_id_stay_apart_and_are_single_words`.

The `Extractor` says which entries are events: `messages` yields each with the text of its current
ID.  Its `authors` are the processes that log anything, and its `mapped` entries already have their
events, from a function of `--map`, so that editing them has no effect.

`add_own_broadcasts` runs earlier.  It supplies the broadcasts of a *transcript*: a log like that of
a chat, in which a process's own messages look like those that it receives.

The key of `--sender-key` has a process's name, or the last number in that name.  `{sender}` in a
pattern implies the option if two processes broadcast the same ID in one part.  Otherwise the sender
may be a relay, and one that did not broadcast the message gives a warning.

Unlike `--split`, an ID of several keys keeps the causal order between channels.  Both ends log each
key.  Only `sender` in a broadcast and, without groups, `to` in a delivery default to the process
that logs the line.

In a transcript, every sender needs a log.  A message that is missing from its sender's own
transcript counts as never broadcast.

Tests: `tests/cli/test_classify_identifiers.py`, and beside it `test_classify_forms.py` for senders
and `test_classify_whole_lines.py` for copies.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace
from functools import cache, partial
from typing import NamedTuple

from modelcheck.conformance.classify import extraction
from modelcheck.conformance.classify.errors import unknown_name
from modelcheck.conformance.classify.extraction import Extractor, field_value, value_text
from modelcheck.conformance.classify.run import (
    EQUAL_MESSAGES,
    SENDER_ORDERS,
)
from modelcheck.conformance.reading.keys import find_key
from modelcheck.logs import errors
from modelcheck.logs.entries import Assumption, Entry, LogFile
from modelcheck.source.diagnostic import ConfigError


class _SentMessage(NamedTuple):
    sender: str
    logged_id: str


def form_identifiers(
    files: Sequence[LogFile], extractor: Extractor, *, counts_copies: bool = False
) -> None:
    """Rewrite the IDs in files that `Extractor.prepare` has seen.  Raises: `ConfigError`.

    `counts_copies` says that equal IDs are distinct messages, rather than duplicates.
    """
    if len(extractor.id_keys) > 1:
        _join_keys(files, extractor)
    extractor.find_destination_keys(files)  # Joining may have resolved the names in `to`.
    if extractor.sender_field and not extractor.mapped:
        _qualify_messages(files, extractor, extractor.sender_field)
    elif extractor.request.sender_key:  # Unlike the option, a pattern's `{sender}` is no error.
        problem = "`--sender-key` does not apply to the events of a mapping"
        raise ConfigError(errors.UnknownKey(problem, "return the sender as part of the ID"))
    if counts_copies:  # This is last, since two messages are equal only if their whole IDs are.
        _number_copies(files, extractor)


def _join_keys(files: Sequence[LogFile], extractor: Extractor) -> None:
    """Store the ID of `--message-key a,b` under the key `a,b`, unless the log has that key."""
    request, joined = extractor.request, ",".join(extractor.id_keys)
    resolve = cache(partial(_find_process, processes=extractor.authors))
    # A process need not log its own name: these keys default to it.
    own_keys = {"broadcast": "sender", "multicast": "sender"}
    if not request.has_groups:  # The members of a group must agree on a message's ID.
        own_keys["deliver"] = "to"
    # A process that a pattern captures may be a bare number, where the other end has its full name.
    patterns = "".join((*request.broadcast, *request.deliver))
    captured_processes = {key for key in ("sender", "to") if "{" + key + "}" in patterns}

    def settle_part(file: LogFile, entry: Entry, event: str, key: str) -> str:
        """Return one part of the ID.  A defaulted or resolved process is also put in `entry`."""
        if key == own_keys.get(event):
            entry.fields.setdefault(key, entry.process)
        value = field_value(entry, key, error_help="log each key of `--message-key` at both ends")
        text = str(value) if isinstance(value, str | int) else extraction.canonical_json(value)
        # `file.unquoted` has the unquoted values of several words, whose end is only a guess.
        if value is None or text in file.unquoted.get(key, ()):
            raise extraction.wrong_value(entry, key, errors.excerpt(text), "a word or quoted text")
        if key in captured_processes:
            text = entry.fields[key] = resolve(text)
        return _quoted_part(text)

    for file in files:
        for entry in file.entries:
            event = extractor.event_of(entry.name)
            if event and entry not in extractor.mapped and not find_key(entry.fields, joined):
                components = [settle_part(file, entry, event, key) for key in extractor.id_keys]
                entry.fields[joined] = ":".join(components)


def _quoted_part(text: str) -> str:
    """Quote a part of an ID if necessary, to keep ("a:b", "c") apart from ("a", "b:c")."""
    return repr(text) if re.search("[:'\"]", text) else text


def _number_copies(files: Sequence[LogFile], extractor: Extractor) -> None:
    """Make equal values distinct: a process's nth delivery of one is of its nth broadcast.

    That pairing is a guess, so the guarantees that depend on it are marked as undecidable.

    If a value repeats, FIFO and causal order are not decided, nor is loss with `--crashed`.  The
    copies of a value must have the same destinations and topic.  Numbering does not combine with
    `--group`, `--split` or `--map`.  The lines of replicated logs are numbered without
    `--allow equal-messages`, unless `no_duplication` is promised.

    Raises: `ConfigError` unless every receiver of a value is owed all its copies.
    """
    request = extractor.request
    if request.has_groups or request.mapping or extractor.split:
        problem = "equal messages cannot be counted with --group, --split or --map"
        raise ConfigError(errors.UnknownKey(problem, "log a unique ID"))
    files = _editable(files)
    numbers: dict[Entry, int] = {}

    sent = Counter[str]()
    routes: dict[str, list[object]] = {}
    route_keys = (*extractor.destination_keys, request.topic_field)
    for text, entry in extractor.messages(files, "broadcast", "multicast"):
        route = [field_value(entry, key) for key in route_keys]
        if routes.setdefault(text, route) != route:
            problem = f"the copies of {value_text(text)} differ in their destinations or topic"
            raise ConfigError(errors.UnknownKey(problem, "log a unique ID"))
        sent[text] += 1
        numbers[entry] = sent[text]

    delivered = Counter[tuple[str, str]]()
    for text, entry in extractor.messages(files, "deliver"):
        delivered[entry.process, text] += 1
        numbers[entry] = delivered[entry.process, text]
        if sent:  # A surplus delivery repeats the last number, so that it shows as a duplicate.
            numbers[entry] = min(numbers[entry], sent.get(text, 1))

    if max(numbers.values(), default=1) == 1:
        return
    key = request.message_field
    # Once any value repeats, every ID gets a number, even `#1`.  So a logged `7 #2` stays distinct
    # from the second copy of `7`.
    for entry, number in numbers.items():
        logged_id = field_value(entry, key, error_help="give --message-key")
        entry.fields[key] = f"{logged_id} #{number}"
    if not sent:  # Nothing says how many copies there should be.
        undecidable = ["no_duplication"]
    elif request.crashed:  # A missing copy may or may not be that of a crashed sender.
        undecidable = [*SENDER_ORDERS, "validity", "at_least_once"]
    else:
        undecidable = [*SENDER_ORDERS]
    extractor.undecidable |= dict.fromkeys(undecidable, EQUAL_MESSAGES)


def _qualify_messages(files: Sequence[LogFile], extractor: Extractor, key: str) -> None:
    """Add the sender, which deliveries log under `key`, to each ID, as in `proc02:1`.

    `--sender-key` demands this.  A `{sender}` in a pattern may as well be a relay, so it counts
    only if two processes broadcast the same ID in one part of the log.
    """
    files, request = _editable(files), extractor.request
    sent = {
        entry: _SentMessage(entry.process, text)
        for text, entry in extractor.messages(files, "broadcast", "multicast")
    }
    delivered = _delivered_messages(files, extractor, key)
    if request.sender_key is not None or _senders_share_an_id(sent, extractor):
        _prepend_senders(sent | delivered, request.message_field)
        return
    names_other_sender = not set(sent.values()).issuperset(delivered.values())
    if names_other_sender and key not in (*request.ignored_keys, *extractor.id_keys):
        fix = f"if it is, give --sender-key {key}; if not, --ignore-key {key}"
        # Any file will do, since the report merges the assumptions of all.
        files[0].assume(Assumption(f"`{key}` is not part of the ID", fix, is_warning=True))


def _delivered_messages(
    files: Sequence[LogFile], extractor: Extractor, key: str
) -> dict[Entry, _SentMessage]:
    """Return the message of each delivery, whose sender is under `key`.

    A missing sender is an error under `--sender-key`.  Otherwise it is the text `None`, so that the
    delivery is credited to no real sender.
    """
    is_required = extractor.request.sender_key is not None
    error_help = "log it in every delivery, or correct `--sender-key`" if is_required else None
    resolve = cache(partial(_find_process, processes=extractor.authors))
    delivered: dict[Entry, _SentMessage] = {}
    for text, entry in extractor.messages(files, "deliver"):
        logged_sender = str(field_value(entry, key, error_help))
        delivered[entry] = _SentMessage(resolve(logged_sender), text)
    return delivered


def _senders_share_an_id(sent: dict[Entry, _SentMessage], extractor: Extractor) -> bool:
    """Return whether two processes broadcast one ID with the same value of `--split`."""
    with_sender = {
        (extractor.label(entry, extractor.split), message) for entry, message in sent.items()
    }
    without_sender = {(part, message.logged_id) for part, message in with_sender}
    return len(without_sender) < len(with_sender)


def _prepend_senders(messages: dict[Entry, _SentMessage], message_key: str) -> None:
    for entry, message in messages.items():
        if field_value(entry, message_key) is not None:  # Extraction rejects the others.
            entry.fields[message_key] = f"{_quoted_part(message.sender)}:{message.logged_id}"


def _editable(files: Sequence[LogFile]) -> list[LogFile]:
    """Unpack the files, so that edits of their entries last, and return those that have any.

    A packed file stores columns, and `Extractor.messages` yields only copies of its entries.  Code
    that reads `file.entries` does not need this, since that property unpacks the file.  See
    `test_packed_files_have_the_same_entries_and_verdicts`.
    """
    return [file for file in files if file.unpack()]


def add_own_broadcasts(files: Sequence[LogFile]) -> None:
    """Put a broadcast before each delivery whose `sender` is the process that logs it."""
    known = sorted(extraction.logged_processes(files))
    for file in files:
        file.infer("a process's own line is both its broadcast and its delivery")
        entries: list[Entry] = []
        for entry in file.entries:
            if entry.name == "deliver":
                sender = _find_process(str(entry.fields.get("sender")), known)
                if sender not in known:  # Nobody would owe its messages.
                    raise unknown_name(option="{sender}", name=sender, what="process", known=known)
                if sender == entry.process:
                    entries.append(replace(entry, name="broadcast", fields={**entry.fields}))
            entries.append(entry)
        file.entries[:] = entries


def _find_process(name: str, processes: Collection[str]) -> str:
    """Return the only process whose last number is `name`, as `proc01` for 1, or else `name`."""
    pattern = re.compile(rf"(?<!\d)0*{re.escape(name)}\D*$")
    candidates = [*filter(pattern.search, processes)] if name.isdecimal() else []
    return candidates[0] if len(candidates) == 1 else name
