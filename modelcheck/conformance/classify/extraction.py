"""Turn the entries of a log into each process's sequence of broadcast or consensus events.

A message may be any JSON value.  `1` and `1.0` are the same message, but `true` and `"1"` are
others.  In a log with CSV or logfmt, or with numbers in plain text, messages with the same text are
the same.

`to` and `destinations` are read as destinations only if one of their values names a process or a
consumer group, or differs from such a name only in a number.  Otherwise they are payload, like the
recipient of a mail, and the report says so.
"""

from __future__ import annotations

import json
import re
import sys
from collections import Counter
from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from functools import cache
from itertools import compress
from pathlib import Path
from typing import Any, Final, NamedTuple, TypeAlias, cast

from modelcheck.conformance.classify import partitions
from modelcheck.conformance.classify.errors import ScatteredProcess, unknown_name
from modelcheck.conformance.classify.run import Event, Sequences
from modelcheck.conformance.reading.ignore_options import matches_any
from modelcheck.conformance.reading.keys import find_key
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.logs import errors
from modelcheck.logs.entries import (
    ABSENT,
    TEXT_CONSTANTS,
    CallStatus,
    Entry,
    LogFile,
    PackedEntries,
    Skip,
    Text,
    all_entries,
    all_keys,
    match_event,
    nonempty_files,
)
from modelcheck.logs.events import ANY, Origin
from modelcheck.logs.mapping import Log
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import quote_names

_LIBRARY_LOGGER: Final = re.compile(
    r"(aio_pika|aiokafka|aiormq|amqp|boto3|botocore|kafka|kombu|nats|paho|pika|redis|urllib3)"
    r"(\.[a-z_]+)+"
)
"""The modules of known clients.  Any other dotted name may be a service or a host."""
_EVENTS: Final = {
    "broadcast": ("broadcast", False),
    "multicast": ("broadcast", False),
    "deliver": ("broadcast", True),
    "propose": ("consensus", False),
    "decide": ("consensus", True),
}
"""The abstraction of each event, and whether the event is its output."""
PROCESS_KEYS: Final = ("node", "replica", "server", "consumer", "worker", "host")
_DESTINATION_KEYS: Final = ("to", "destinations")
_SCALARS: Final = (str, int)
_NAME: Final = re.compile(r"""[^\s,'"\[\](){}]+""")
"""A name in a list of any syntax."""

_Step: TypeAlias = tuple[str, object, object]
"""The name of an event, its message or value, and its destinations or instance."""
_Column: TypeAlias = Sequence[object]
_Rule: TypeAlias = Callable[[Entry], Iterable[_Step]]


class _Json(NamedTuple):
    """A value other than a string, in canonical JSON: 1 is 1.0, but neither `true` nor "1"."""

    text: str


class Payload(NamedTuple):
    """A key such as `to` that is not read as destinations, at the first broadcast that has it."""

    origin: Origin
    only_value: str | None
    """Its value, if it is always the same and no object: it may name processes without a log."""


def value_text(value: object) -> str:
    """Format a message, a value or an instance of an `Event`."""
    return errors.excerpt(value.text) if isinstance(value, _Json) else errors.value_excerpt(value)


def plain_text(value: object) -> str:
    """Return the whole text of such a value, without the quotes of a string."""
    return value.text if isinstance(value, _Json) else str(value)


def has_own_topic(event: Event) -> bool:
    """Return whether it has a topic other than its part, the default of `Extractor._topic`."""
    return event.topic not in {None, value_text(event.part).strip('"')}


def process_patterns(request: ClassifyRequest) -> list[str]:
    """Return the names and globs by which the options refer to processes."""
    subscribers = (pattern for pattern, _ in request.subscriptions)
    return [*request.senders, *request.crashed, *request.members, *subscribers]


def canonical_json(value: object) -> str:
    def number(text: str) -> float:
        return int(parsed) if (parsed := float(text)).is_integer() else parsed

    plain = json.loads(json.dumps(value, default=repr), parse_float=number)
    return json.dumps(plain, sort_keys=True, ensure_ascii=False)


def comparison_key(value: object) -> str:
    """Return a text that equal values share, even maps whose keys are in different orders."""
    try:
        return repr(value) if isinstance(value, _SCALARS) else canonical_json(value)
    except (TypeError, ValueError, RecursionError):  # Extraction reports it, with its line.
        return repr(value)


class Extractor:
    """Collects the events of one log, as a request says.  Its methods raise `ConfigError`."""

    def __init__(self, request: ClassifyRequest) -> None:
        """Execute the mapping file, if there is one."""
        self.log, self._functions = _load_mapping(request.mapping)
        self.split = request.split or self.log.split
        is_captured = any("{sender}" in pattern for pattern in request.deliver)
        self.sender_field = request.sender_key or ("sender" if is_captured else None)
        """The key of a delivery's sender: that of `--sender-key`, or a pattern's `{sender}`."""
        self.id_keys = request.message_key.split(",") if request.message_key else []
        self.sequences: dict[str, Sequences] = {}
        """The events by abstraction."""
        self.parts: dict[str, dict[Hashable, Sequences]] = {}
        """The events by abstraction, then by the value of `--split`."""
        self.spread: set[Hashable] = set()
        """The messages whose broadcast names no part, and that occur in several."""
        self.payload_keys: dict[str, Payload] = {}
        """The keys for destinations that do not fit the log."""
        self.processes: set[str] = set()
        self.authors: set[str] = set()
        """The processes that have a line or a file, unlike a mere destination."""
        self.homes: dict[str, str] = {}
        """The file of each process that has events."""
        self.consumers: set[str] = set()
        """The processes that deliver or decide."""
        self.groups: dict[str, set[str]] = {}
        """The values of `--group-key` in each process's lines."""
        self.near_misses: dict[tuple[str, str], Origin] = {}
        """The first line of each process and unread event that is named much like an output."""
        self.process_key: str | None = None
        """A key that seems to tell processes apart, in a file that names none."""
        self.undecidable: dict[str, str] = {}
        """The guarantees that this log cannot decide, each with the reason."""
        self.discarded: dict[Origin, Mapping[str, str]] = {}
        """The text of each event that may be a part of its ID, but is not read as one."""
        self.ignored: Counter[str] = Counter()
        self._patterns = (*self.log.ignore, *request.ignored)
        self.request = request
        self._rule = cache(self._find_rule)
        self._shared: dict[Hashable, Any] = {}
        """Each distinct value and set of destinations, so that its events share one object."""
        self._is_untyped = False
        self.destination_keys: Sequence[str] = _DESTINATION_KEYS
        self.mapped: dict[Entry, Sequence[_Step]] = {}

    def prepare(self, files: Sequence[LogFile]) -> None:
        """Find the processes, and apply the mapping functions.

        Call it before any method that takes the files.  A function may have state, so it sees each
        entry once, in order.
        """
        self.authors = logged_processes(files)
        functions = {*self._functions.values()}
        for entry in all_entries(files) if functions else ():
            if (rule := self._rule(entry.name)) and rule in functions:
                self.mapped[entry] = [*rule(entry)]
        # A call that timed out took effect only if an output shows it.
        shown = {
            comparison_key(it[1]) for own in self.mapped.values() for it in own if _EVENTS[it[0]][1]
        }
        for entry, steps in self.mapped.items():
            if entry.is_jepsen and entry.outcome is CallStatus.OPEN:
                self.mapped[entry] = [step for step in steps if comparison_key(step[1]) in shown]

    def find_destination_keys(self, files: Sequence[LogFile]) -> None:
        for key in _DESTINATION_KEYS:
            if self.request.is_recorded or key not in all_keys(files):
                continue
            if found := self._as_payload(files, key):
                self.payload_keys[key] = found
        self.destination_keys = [it for it in _DESTINATION_KEYS if it not in self.payload_keys]

    def _as_payload(self, files: Sequence[LogFile], key: str) -> Payload | None:
        """Take `key` for payload if there are deliveries, but it names no process or group."""
        sent = (entry for _, entry in self.messages(files, "broadcast", "multicast"))
        sent = [it for it in sent if it.fields.get(key) is not None and it not in self.mapped]
        texts = {str(entry.fields[key]) for entry in sent}
        texts = {text for text in texts if text.lower() not in TEXT_CONSTANTS}
        names = {name for text in texts for name in _NAME.findall(text)}
        if not names or not any(self.find_messages(files, "deliver")):
            return None
        request = self.request
        known = {*self.authors, *request.crashed, *(group for group, _ in request.groups)}
        if group_key := request.group_key:
            known |= {str(field_value(it, group_key, None)) for it in all_entries(files)}
        # Beside `worker-1`, `worker-2` is a process even if it logs nothing.
        if not {*map(_family, known)}.isdisjoint(map(_family, names)):
            return None
        # A name with a space or a bracket is not a single `_NAME`.
        unusual = (name for name in known if not _NAME.fullmatch(name))
        if any(name in text for name in unusual for text in texts):
            return None
        is_constant = len(texts) == 1 and not min(texts).startswith("{")
        return Payload(sent[0].origin, min(texts) if is_constant else None)

    def extract(self, files: Sequence[LogFile]) -> None:
        """Add the events of the files, whose entries are freed on the way."""
        self._is_untyped = any(Text in map(type, file.values()) for file in files)
        for file in files:
            process_key, consumers = self._guess_process_key(file), len(self.consumers)
            if file.packed:
                self._extract_packed(file.packed)
                file.packed = None
            file.entries.reverse()
            while file.entries:
                self._extract_entry(file.entries.pop(), file.path)
            if len(self.consumers) > consumers:
                self.process_key = self.process_key or process_key
        self._shared.clear()
        if self.split is not None and (sequences := self.sequences.get("broadcast")):
            placed, self.spread = partitions.place_broadcasts(sequences, plain_text)
            self.sequences["broadcast"] = placed
        for kind, sequences in self.sequences.items():
            is_whole = self.split is None
            self.parts[kind] = (
                {None: {**sequences}} if is_whole else partitions.split_sequences(sequences)
            )
        self.authors.update(self.homes)
        for name in self._library_loggers():
            self.authors.remove(name)
            files[0].sources[name] = ""
            files[0].infer(f"`{name}` is taken for a library's logger, not for a process")
        self.processes |= self.authors
        if (key := self.request.group_key) and self.consumers and not self.groups:
            keys = sorted(logged_keys(files) - {key})
            raise unknown_name(option="--group-key", name=key, what="delivery key", known=keys)

    def free_events(self) -> None:
        """Drop the events now.  The extractor is in a cycle, so the collector would scan them."""
        self.sequences.clear()
        self.parts.clear()

    def _library_loggers(self) -> list[str]:
        """Return the prefixes without events that name a library, if no process has a dotted name.

        `[pika.adapters]` beside `[worker-1]` would otherwise be a receiver that lost everything.
        """
        request = self.request
        if request.keys.process_key != "prefix" or any("." in name for name in self.homes):
            return []
        patterns = process_patterns(request)
        loggers = filter(_LIBRARY_LOGGER.fullmatch, self.authors - self.processes)
        return sorted(name for name in loggers if not matches_any(name, patterns))

    def _extract_entry(self, entry: Entry, path: str) -> Event | None:
        """Add the events of an entry of the file `path`, and return the last one."""
        rule = self._rule(entry.name)
        steps = self.mapped.pop(entry, None) if self.mapped else None
        if steps is None:
            steps = rule(entry) if rule else ()
        if not steps:
            self.ignored[entry.name] += 1
            self._join_group(entry)
            is_near = entry.name.strip().lower().startswith(("deliver", "deci"))
            if is_near and not rule and not self.skips(entry.name):
                self.near_misses.setdefault((entry.process, entry.name), entry.origin)
            return None
        # Only in a history are the calls of a process certain not to overlap.
        if entry.call and not (entry.is_jepsen and rule in self._functions.values()):
            problem = "it is a call, which may take effect at any time before it returns"
            advice = 'log it as one event, as in {"event": "deliver", "message": "x"}'
            span = errors.entry_span(entry)
            raise ConfigError(errors.UncheckedValue(entry.name, problem, advice, span=span))
        if (home := self.homes.setdefault(entry.process, path)) != path:
            raise ConfigError(ScatteredProcess(entry.process, home, span=errors.entry_span(entry)))
        event = None
        for step in steps:
            event = self._add(entry, step)
        return event

    def _extract_packed(self, packed: PackedEntries) -> None:
        """Add the events of a packed file, by memoising `_extract_entry`.

        Lines with one of `_contexts` have the same effect on the extractor, and their events differ
        only in the value, the instance and the line.  So a worker's first `deliver` on a topic is
        extracted and validated in full, and its later ones copy that event, unless their value
        could be invalid.  No mapping function applies: `prepare` would have unpacked the file.
        """
        key_of = self.request.value_field
        columns: dict[str, tuple[_Column, _Column | None]] = {
            "broadcast": (packed.column(key_of("broadcast")), None),
            "consensus": (packed.column(key_of("consensus")), packed.column("instance")),
        }
        models: dict[Hashable, tuple[Event, list[Event], _Column, _Column | None]] = {}
        identity, path, lines = self._identity, packed.path, packed.lines
        for index, context in enumerate(self._contexts(packed)):
            if known := models.get(context):
                model, sequence, values, instances = known
                value = values[index]
                instance = ABSENT if instances is None else instances[index]
                if isinstance(value, _SCALARS) and (
                    instance is ABSENT or isinstance(instance, _SCALARS)
                ):
                    instance = None if instance is ABSENT else identity(instance)
                    sequence.append(
                        Event(
                            model.process,
                            model.is_output,
                            identity(value),
                            path,
                            model.to,
                            instance,
                            model.topic,
                            model.group,
                            model.part,
                            lines[index],
                        )
                    )
                    continue
            if event := self._extract_entry(packed.entry(index), path):
                kind, _ = _EVENTS[packed.names[index].lower()]
                models[context] = event, self.sequences[kind][event.process], *columns[kind]

    def _contexts(self, packed: PackedEntries) -> Iterator[Hashable]:
        """Yield all that `_extract_entry` reads of each line, except its value and instance."""
        request = self.request
        keys = (*self.destination_keys, self.split, request.group_key, request.topic_key, "topic")
        # A dotted key may lead into an object, of which the whole value then counts.
        read = "".join(f".{key}." for key in keys if key)
        columns = [column for key, column in packed.columns.items() if f".{key}." in read]
        # `repr` makes lists hashable and tells 1 from `true`; `type` tells `Text` from `str`.
        labels = (map(describe, column) for column in columns for describe in (repr, type))
        return zip(packed.names, packed.processes, *labels, strict=True)

    def used_keys(self, event: str = "") -> Iterator[str | None]:
        """Yield the keys on whose values a verdict may depend, in `event` or else in any."""
        request = self.request
        yield from (self.split, request.group_key, self.sender_field)
        if request.subscriptions or event not in {"", "propose", "decide"}:
            yield request.topic_field
        for name in [event] if event else [*_EVENTS, *self.log.events]:
            if function := (self.log.calls | self.log.events).get(name):
                yield from signature_of(function).parameters
            elif _EVENTS[name][0] == "consensus":
                yield from (request.value_field("consensus"), "instance", *self.id_keys)
            else:
                yield from (request.message_field, *self.id_keys)
                yield from () if name == "deliver" else self.destination_keys

    def event_of(self, name: str) -> str:
        """Return the event or mapping function that reads a logged name, or nothing."""
        functions = (key for key, rule in self._functions.items() if rule is self._rule(name))
        return next(functions, name.strip().lower()) if self._rule(name) else ""

    def messages(
        self, files: Sequence[LogFile], *events: str, among: Container[str] | None = None
    ) -> Iterator[tuple[str, Entry]]:
        """Yield the entries that are read as one of `events`, each after its value as text."""
        for text, source, index in self.find_messages(files, *events):
            if among is None or text in among:
                yield text, source if isinstance(source, Entry) else source.entry(index)

    def find_messages(
        self, files: Sequence[LogFile], *events: str
    ) -> Iterator[tuple[str, LogFile | Entry, int]]:
        """Like `messages`, but yield the file and index of an entry that may be packed."""
        key = self.request.value_field(_EVENTS[events[0]][0])
        for file in files:
            names = file.names()
            wanted = {
                name
                for name in set(names)
                if name.strip().lower() in events
                and self._rule(name) not in {None, *self._functions.values()}
            }
            values = enumerate(file.column(key) if wanted else ())
            for index, value in compress(values, map(wanted.__contains__, names)):
                found = field_value(file.entry(index), key, None) if value is ABSENT else value
                yield str(found), file, index
        for entry, steps in self.mapped.items():
            yield from ((str(value), entry, 0) for name, value, _ in steps if name in events)

    def is_plain(self, entry: Entry) -> bool:
        """Return whether an entry is not mapped to a batch of events, or to destinations."""
        steps = self.mapped.get(entry, ())
        return len(steps) <= 1 and all(extra is None for _, _, extra in steps)

    def scope(self, key: Hashable) -> str:
        """Return the start of a sentence about one part of a split log."""
        if self.split is None or key is partitions.UNKNOWN:
            return ""
        return f"with {self.split} {value_text(key)}, "

    def _guess_process_key(self, file: LogFile) -> str | None:
        for key in sorted(file.keys - {self.split}):
            if key.lower().removesuffix("id").rstrip("_") in PROCESS_KEYS or key == "pid":
                lines = zip(file.column(key), file.column("process"), strict=True)
                values = (value for value, process in lines if process is ABSENT)
                if len({str(value) for value in values if value is not ABSENT}) > 1:
                    return key
        return "prefix" if file.labels else None

    def _join_group(self, entry: Entry) -> str | None:
        if group := self.label(entry, self.request.group_key):
            self.groups.setdefault(entry.process, set()).add(group)
        return group or None

    def label(self, entry: Entry, key: str | None, advice: str | None = None) -> str | None:
        value = None if key is None else field_value(entry, key, advice)
        return None if value is None else sys.intern(str(value))

    def _topic(self, entry: Entry, *, is_output: bool) -> str | None:
        key = self.request.topic_key or ("topic" if "topic" in entry.fields else self.split)
        if is_output or not self.request.subscriptions:
            return key and self.label(entry, key)
        topic = self.label(entry, key or "topic", "name the key of the topic with `--topic-key`")
        if topic is None:
            raise wrong_value(entry, key or "topic", "null", "the name of a topic")
        return topic

    def unknown_events(self) -> list[str]:
        """Return the logged names that `extract` has passed over without being told to."""
        return [name for name in self.ignored if not (self.event_of(name) or self.skips(name))]

    def idle_processes(self) -> set[str]:
        """Return the processes that have a line or a file, but no extracted event."""
        return self.authors - self.homes.keys()

    def skips(self, name: str) -> bool:
        return matches_any(name, self._patterns) or matches_any(name.strip(), self._patterns)

    def _find_rule(self, name: str) -> _Rule | None:
        event = name.strip().lower()
        if name in self._functions and name not in self._patterns:
            return self._functions[name]
        if self.skips(name):
            return None
        function = self._functions.get(match_event(name.strip(), self._functions))
        if function or event not in _EVENTS:
            return function
        is_broadcast = _EVENTS[event][0] == "broadcast"
        usual = "message" if is_broadcast else "value"
        key = self.request.message_key or usual
        advice = f"name the key of the {usual} with `--message-key`, or `--ignore` the event"
        if is_broadcast and self.sender_field:
            advice += "; messages without an ID can only be counted, so a duplicate may hide a loss"
            advice += ": for each channel, with `--message-key sender,to --allow equal-messages`"

        def steps(entry: Entry) -> tuple[_Step]:
            extras = self.destination_keys if is_broadcast else ("instance",)
            extra = next((entry.fields[it] for it in extras if it in entry.fields), None)
            return ((event, field_value(entry, key, advice), extra),)

        return steps

    def _add(self, entry: Entry, step: _Step) -> Event:
        name, value, extra = step
        kind, is_output = _EVENTS[name]
        if value is None and kind == "broadcast":
            raise wrong_value(entry, "message", "null", "a value that identifies the message")
        key = to = instance = None
        if self.split is not None:
            if kind == "broadcast" and not is_output and not find_key(entry.fields, self.split):
                key = partitions.UNKNOWN
            else:
                advice = "log it in every event other than a broadcast, or do not split"
                key = self._identify(entry, field_value(entry, self.split, advice))
        if extra is not None and kind == "consensus":
            instance = self._identify(entry, extra)
        elif extra is not None and not is_output and (to := _destinations(entry, extra)):
            to = self._shared.setdefault(to, to)
            self.processes.update(to)
        if is_output:
            self.consumers.add(entry.process)
        topic = self._topic(entry, is_output=is_output) if kind == "broadcast" else None
        group = self._join_group(entry) if is_output and self.request.group_key else None
        value = self._identify(entry, value)
        event = Event(
            entry.process, is_output, value, entry.path, to, instance, topic, group, key, entry.line
        )
        self.sequences.setdefault(kind, {}).setdefault(entry.process, []).append(event)
        return event

    def _identify(self, entry: Entry, value: object) -> Hashable:
        try:
            return self._identity(value)
        except (TypeError, ValueError, RecursionError):
            raise wrong_value(entry, "message", type(value).__name__, "a JSON value") from None

    def _identity(self, value: object) -> Hashable:
        """Return the one object for all values equal to this.  A `str` or an `int` never fails."""
        if type(value) is str:
            return self._shared.setdefault(value, value)
        text = str(value) if isinstance(value, str) or type(value) is int else canonical_json(value)
        # The 7 of a CSV file may be the number or the string, so there only the text counts.
        identity = text if self._is_untyped or isinstance(value, str) else _Json(text)
        return self._shared.setdefault(identity, identity)


def logged_keys(files: Sequence[LogFile]) -> set[str]:
    """Return the keys that an option could name, without the reader's own, such as `PREFIX`."""
    return {key for key in all_keys(files) if key.isprintable()}


def logged_processes(files: Sequence[LogFile]) -> set[str]:
    """Return every process that logs anything, since it may have lost all messages."""
    groups: list[set[str]] = []
    for file in files:
        lines = zip(file.processes(), file.column("process"), strict=True)
        named = {process for process, logged in lines if logged is not ABSENT}
        groups.append(named or {*file.processes()})
    # Beside a file of several processes, other output with another suffix is no process.
    is_separate = all(len(group) <= 1 for group in groups)
    suffixes = {Path(file.path).suffix for file in nonempty_files(files)}
    return {
        file.process
        for file in files
        if not file.has_entries
        and (is_separate or Path(file.path).suffix in suffixes or {*file.skipped} <= {Skip.BLANK})
    }.union(*groups)


def _family(name: str) -> str:
    """Return a name with its numbers masked, unless it has no letter, as a PID has none."""
    return re.sub(r"\d+", "0", name) if any(map(str.isalpha, name)) else name


def field_value(entry: Entry, key: str, error_help: str | None = None) -> object:
    """Return the value of a key, whose dots may lead into objects.

    A missing key gives `None`, or with `error_help` a `ConfigError`.
    """
    if found := find_key(entry.fields, key):
        owner, name = found
        return owner[name]
    if error_help is None:
        return None
    present, span = quote_names(entry.fields) or "none", errors.entry_span(entry)
    raise ConfigError(errors.MissingKey(entry.name, key, present, error_help, span=span))


def _destinations(entry: Entry, logged: object) -> frozenset[str] | None:
    """Read an array of processes, or their names with commas; `None` is the whole group."""
    names: Any = logged.decoded() if isinstance(logged, Text) else logged
    if names is None:
        return None
    if isinstance(names, str | int) and str(logged)[:1] not in "[({":
        return frozenset(name.strip() for name in str(logged).split(","))
    if type(names) in {list, tuple, set, frozenset} and {str, int, Text} >= {*map(type, names)}:  # pyright: ignore[reportArgumentType]
        return frozenset(map(str, names))  # pyright: ignore[reportArgumentType]
    raise wrong_value(entry, "to", errors.value_excerpt(logged), "a JSON array of processes")


def wrong_value(entry: Entry, key: str, found: str, expected: str) -> ConfigError:
    advice, span = "log such a value, or convert it with `--map`", errors.entry_span(entry)
    return ConfigError(errors.WrongValue(entry.name, key, found, expected, advice, span=span))


def _load_mapping(path: str | None) -> tuple[Log[Any], dict[str, _Rule]]:
    """Execute a mapping file as `mc conform` does, with `vocabulary.py` in place of the spec."""
    if path is None:
        return Log(), {}
    from modelcheck.conformance import growth  # slow to load
    from modelcheck.conformance.mapping import by_function, conversion, interface, mapper

    subject = f"{Path(__file__).with_name('vocabulary.py')}::Events"
    source = cast("growth.SequentialClass", growth.load_subject(subject, ()))
    events = interface.sequential_interface(source.cls, source.file)
    mapping = mapper.find_mapping(growth.execute_companion(Path(path), source.file), path, spec="")
    hints = interface.Hints(source.file, mapping.namespace)
    patterns = by_function.PatternBuilder(events)
    converters = conversion.Converters(lambda _: str)

    def rule(function: Callable[..., object]) -> _Rule:
        apply = by_function.RuleByFunction(
            function, mapping.span_of(function), hints, converters, patterns
        )

        def steps(entry: Entry) -> Iterator[_Step]:
            for (action, arguments, _, observations), *others in apply.events(entry):
                if action is None or others or observations or any(it is ANY for it in arguments):
                    place = f"{path}:{mapping.span_of(function).line}"
                    problem = "returns a choice, an observation or `ANY`, which needs a spec"
                    advice = 'return definite events, as in `step("deliver", id)`'
                    span = errors.entry_span(entry)
                    raise ConfigError(
                        errors.InvalidStep(function.__name__, place, problem, advice, span=span)
                    )
                value, extra, *_ = *arguments, None
                yield events.operations[action].name, value, extra

        return lambda entry: [*steps(entry)]

    functions = mapping.log.calls | mapping.log.events
    return mapping.log, {name: rule(function) for name, function in functions.items()}
