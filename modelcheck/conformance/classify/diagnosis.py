"""Heuristics that recognise a misread log, or a missing option.  They never make a promise pass.

If a log seems misread, even in one process or one part of a split, a promise that is not violated
exits with 14.  The evidence is:

- A message, an instance or a key of `--split` has two spellings, such as `7` and `"7"`.
- The log has broadcasts, but no delivery of some consumer matches one.
- No broadcast of some sender is delivered, but unknown messages are.
- A consumer logs `delivered` or the like, and never `deliver`.
- A subscribed topic never occurs, while a similar one does, or one is delivered without a
  subscription, or the pattern has a wildcard `+`, `#` or `>`.
- Unquoted values differ only after a `=` (`find_cut_value`), or have the same first word
  (`find_remark`).
- A third of the deliveries are not at a destination, or one is of a message whose destinations all
  log nothing.
- `to` is taken for payload, and it is always the same, or `no_creation` is promised.
- Agreement or a total order is promised, and there is one process.
- The only process delivers a message twice, and its lines differ in a prefix or in a key such as
  `node`.  Duplicates and reordering are then `vacuous`.
- A process delivers an ID again with other text around it (`_cut_identifiers`).  No order then
  passes, unless `--ignore-key` names that text.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence
from itertools import chain, pairwise, product
from typing import Final, NamedTuple

from modelcheck.conformance.classify import partitions
from modelcheck.conformance.classify.consumers import matching, unmatched
from modelcheck.conformance.classify.extraction import (
    PROCESS_KEYS,
    Extractor,
    plain_text,
    value_text,
)
from modelcheck.conformance.classify.run import (
    ORDERS,
    TOTAL_ORDERS,
    Event,
    Parts,
    Run,
    Sequences,
    all_events,
    inputs_of,
    outputs_of,
    values_of,
)
from modelcheck.conformance.reading.ignore_options import ignore_keys_option
from modelcheck.conformance.reading.keys import leaves
from modelcheck.conformance.reading.shapes import TIMING
from modelcheck.conformance.reading.text_formats import trailing_pairs
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import (
    Entry,
    LogFile,
    all_entries,
)
from modelcheck.logs.errors import excerpt
from modelcheck.logs.events import Origin

_BROKEN_BY_MERGING: Final = ("no_duplication", "integrity", *ORDERS)
"""The guarantees that a correct run can violate if its processes are read as one."""
_VERBS: Final = {"broadcast": ("broadcast", "delivered"), "consensus": ("proposed", "decided")}
_SYNONYMS: Final = {"broadcast": "deliver(ed|s|y|ing)", "consensus": "decid(ed|es|ing)|decision"}
_DECORATION: Final = re.compile(r"""^b(?=['"])|['"\s]|\.0$""")
_NEED_RECEIVERS: Final = ("validity", "at_least_once", "fifo_order", "causal_order")
_NEED_INPUTS: Final = ("no_creation", "fifo_with_gaps", *_NEED_RECEIVERS)
_NEED_DESTINATIONS: Final = ("agreement", "uniform_agreement", "total_order", *_NEED_RECEIVERS)
_PER_ATTEMPT: Final = re.compile(
    r"(?i)attempt|retr[yi]|time|level|(\b|_)(try|tries|count|ts?|at|created|to|destinations)$"
)
"""Keys that may differ between retries."""
_PER_TRANSMISSION: Final = re.compile(
    r"(?i:offset|partition|delivery_?(tag|count)|redeliver|span|trace|timestamp|stream_?(id|seq)"
    r"|(\b|_)(ts|at|date|sent|[mun]s|pid|thread|dup|duplicate|resend)$)|[a-z]At$"
)
"""Keys that a broker, a tracer or a logger changes each time that a message is sent."""
_PER_REQUEST: Final = re.compile(r"(?i)(req(uest)?|correlation|packet|entry)_?id$")
"""Keys that identify either a message or one attempt to send it."""
_CONTEXT: Final = re.compile(
    rf"(?i)({'|'.join(PROCESS_KEYS)}|proc|peer|sender|from|thread|logger|module|func|caller|source"
    r"|file|line|service|round|ballot|term|view|epoch|elapsed|duration|latency|took|pid|attempt"
    r"|retry|retries|vote|quorum|span|trace|clock|lamport|vc|vclock)(_?(id|name|no|[mun]?s))?"
)
"""Keys that describe the process or the moment, and so are not part of a value."""
_REMARK: Final = re.compile(r"(?i)\b(again|attempt|dup(licate)?|re(tr[yi]|deliver|sen[dt])\w*)\b")
_BROKER_WILDCARD: Final = re.compile(r"(^|[./])[+#>]([./]|$)")
"""A level of a topic filter in MQTT, AMQP or NATS."""
_CONVERT: Final = "log them alike, or convert them with --map"


class Misreading(NamedTuple):
    """Evidence that the log was not read as meant, with the option that fixes it."""

    explanation: str
    origin: Origin
    guarantees: Collection[str] = ()
    """The guarantees that it leaves untested, if not all."""
    false_violations: Collection[str] = ()
    """The guarantees that the misreading itself can violate."""
    voids_all_verdicts: bool = False
    """Whether distinct messages were merged, after which no verdict can be trusted."""

    def without_advice(self) -> Misreading:
        """Drop the last clause of the explanation, which has the form "problem; advice"."""
        return self._replace(explanation=self.explanation.rsplit("; ", 1)[0])

    def affects(self, guarantee: str) -> bool:
        return not self.guarantees or guarantee in self.guarantees


def find_false_retry(
    files: Sequence[LogFile], extractor: Extractor, request: ClassifyRequest
) -> Misreading | None:
    """Return evidence that a key logged at both ends distinguishes broadcasts of one message."""
    # Naming the default key asserts that it is right.
    if request.message_key == "message" or "retries" in request.allow:
        return None
    counts = Counter(text for text, _, _ in extractor.find_messages(files, "broadcast"))
    if not (repeated := {message for message, count in counts.items() if count > 1}):
        return None
    taken = (entry for _, entry in extractor.messages(files, "deliver", among=repeated))
    # One end may nest the payload, so only the last name of a key counts.
    delivered = {(key.split(".")[-1], value) for it in taken for key, value in leaves(it.fields)}
    firsts: dict[Hashable, dict[str, str]] = {}
    suspects: dict[str, Origin] = {}
    for message, entry in extractor.messages(files, "broadcast", among=repeated):
        if not extractor.is_plain(entry):
            continue
        fields = dict(leaves(entry.fields))
        part = fields.get(extractor.split or "")
        first = firsts.setdefault((entry.process, message, part), fields)
        for key, value in fields.items():
            name, earlier = key.split(".")[-1], first.get(key, value)
            if earlier != value and delivered & {(name, value), (name, earlier)}:
                suspects.setdefault(key, entry.origin)
    keys = (key for key in suspects if not _may_differ_in_retry(key, extractor, request))
    for key in sorted(keys, key=lambda it: not it.lower().endswith("id")):
        sent = extractor.messages(files, "broadcast")
        # A counter starts again for each message, so it has few values.
        values = (dict(leaves(entry.fields)).get(key) for _, entry in sent)
        if key.lower().endswith("id") or len({*values}) > len(counts):
            fix = "make it part of the message" if request.mapping else f"--message-key {key}"
            advice = f"if they are retries, give --attempt-key {key}; if not, {fix}"
            explanation = f"repeated broadcasts differ in `{key}`; {advice}"
            return Misreading(explanation, suspects[key], voids_all_verdicts=True)
    return None


def _may_differ_in_retry(key: str, extractor: Extractor, request: ClassifyRequest) -> bool:
    if key in request.attempt_keys or matching(request.ignored_keys, [key]):
        return True
    # Until the user says what identifies a message, an offset may be all that distinguishes two.
    if (request.message_key or request.mapping) and _PER_TRANSMISSION.search(key):
        return True
    if request.message_field.lower().endswith("id") and _PER_REQUEST.search(key):
        return True
    return key not in extractor.payload_keys and bool(_PER_ATTEMPT.search(key))


def find_cut_value(
    files: Sequence[LogFile], extractor: Extractor, request: ClassifyRequest, kind: str
) -> Misreading | None:
    """Return evidence that an unquoted value goes on after a `=`, as in `value=set x=1`.

    A pair after the value may belong to it, unless its key is known to be context, or only one end
    logs it.  That matters if two outputs differ only in such pairs, or an output and its inputs.
    """
    is_broadcast = kind == "broadcast"
    key = request.value_field(kind)
    used = {*extractor.used_keys(), *request.attempt_keys}
    if not (pairs := dict(trailing_pairs(files, key, used))):
        return None
    events = ("broadcast", "deliver") if is_broadcast else ("propose", "decide")
    inputs, outputs = (
        [
            _UnquotedValue(value, entry, pairs[entry])
            for value, entry in extractor.messages(files, event)
            if entry in pairs
        ]
        for event in events
    )
    for _, entry, keys in outputs:  # For `_cut_identifiers`, which runs when the entries are gone.
        tail = {name: str(entry.fields[name]) for name in keys}
        extractor.discarded.setdefault(entry.origin, tail)
    names = _keys_at_both_ends(inputs, outputs)
    if not request.strict:
        names = {name for name in names if not _is_named_like_context(name, is_broadcast)}
    names -= _context_keys(files, key, names) | matching(request.ignored_keys, names)
    for output, other in _confused_values(inputs, outputs, names, extractor.split):
        texts = f"`{excerpt(other)}` and `{excerpt(output.whole(names))}`"
        problem = f"{texts} are both read as `{excerpt(output.value)}`"
        fix = f"quote the value of `{key}`, or give {ignore_keys_option(sorted(names))}"
        return Misreading(f"{problem}; {fix}", output.entry.origin)
    return None


class _UnquotedValue(NamedTuple):
    """A value as it was read, and the unused keys that directly follow it in its line."""

    value: str
    entry: Entry
    keys: list[str]

    def whole(self, names: Collection[str]) -> str:
        """Return what the value is if the pairs with these `names` belong to it."""
        pairs = (f"{key}={self.entry.fields[key]}" for key in self.keys if key in names)
        return " ".join([self.value, *pairs])


def _keys_at_both_ends(inputs: list[_UnquotedValue], outputs: list[_UnquotedValue]) -> set[str]:
    """Return the keys after the outputs that also follow their inputs, if those are logged."""
    names = {name for output in outputs for name in output.keys}
    values = {output.value for output in outputs}
    if sources := [source for source in inputs if source.value in values]:
        names &= {name for source in sources for name in source.keys}
    return names


def _is_named_like_context(key: str, is_broadcast: bool) -> bool:
    is_of_transport = is_broadcast and (_PER_TRANSMISSION.search(key) or _PER_REQUEST.search(key))
    return bool(is_of_transport or _CONTEXT.fullmatch(key))


def _confused_values(
    inputs: list[_UnquotedValue], outputs: list[_UnquotedValue], names: set[str], split: str | None
) -> Iterator[tuple[_UnquotedValue, str]]:
    """Yield each output with the whole text of a different value that is read as the same."""
    offered = {source.whole(names) for source in inputs}
    examples = {source.value: source.whole(names) for source in inputs}
    firsts: dict[Hashable, str] = {}
    for output in outputs:
        text, fields = output.whole(names), output.entry.fields
        scope = str(fields.get("instance")), str(fields.get(split or ""))
        other = firsts.setdefault((output.value, scope), text)
        if text not in offered:
            other = examples.get(output.value, other)
        if other != text:
            yield output, other


def _context_keys(files: Sequence[LogFile], key: str, names: Collection[str]) -> set[str]:
    """Return those of `names` that evidently are not part of the value of `key`."""
    entries = list(all_entries(files))
    others = [entry for entry in entries if key not in entry.fields]

    def is_context(name: str) -> bool:
        is_in_every_line = bool(others) and all(name in entry.fields for entry in others)
        owners = (entry for entry in entries if name in entry.fields)
        is_process = all(
            it.fields[name] == it.process and not it.process.isdigit() for it in owners
        )
        return is_in_every_line or is_process

    return {*filter(is_context, names)}


def find_remark(
    files: Sequence[LogFile], extractor: Extractor, request: ClassifyRequest
) -> Misreading | None:
    """Return evidence that the words after an unquoted message are a remark, as in `a again`.

    Messages with the same first word are distinct if a number follows it, or if the sender logs
    the same words and they do not speak of a repetition.
    """
    key = request.message_field
    if not (unquoted := {text for file in files for text in file.unquoted.get(key, ())}):
        return None
    sent = {message for message, _ in extractor.messages(files, "broadcast", "multicast")}
    taken = [*extractor.messages(files, "deliver")]
    by_word: defaultdict[str, set[str]] = defaultdict(set)
    for message in sent.union(message for message, _ in taken):
        by_word[message.partition(" ")[0]].add(message)
    for message, entry in taken:
        if message not in unquoted:
            continue
        word, _, remark = message.partition(" ")
        is_numbered = word.isalpha() and remark.isdigit()
        is_distinct = is_numbered or (message in sent and not _REMARK.search(remark))
        if len(by_word[word]) > 1 and not is_distinct:
            other = min(by_word[word] - {message})
            problem = f"`{excerpt(other)}` and `{excerpt(message)}` may both be `{excerpt(word)}`"
            advice = "give the other words a key, or quote the value if they are part of it"
            return Misreading(f"{problem}; {advice}", entry.origin)
    return None


def find_misreadings(
    kind: str,
    parts: Parts,
    events: Sequence[Event],
    run: Run,
    extractor: Extractor,
    request: ClassifyRequest,
    *,
    is_matched: bool,
) -> Iterator[Misreading]:
    """Yield the evidence in the `events` of one abstraction, the most specific first.

    `is_matched` says that every output is known to have an input in its part.
    """
    splits = {key: next(iter(part.values()))[0] for key, part in parts.items()}
    instances = {event.instance: event for event in events if event.instance is not None}
    for name, keys in ((extractor.split, splits), ("instance", instances)):
        seen: dict[str, Hashable] = {}
        for key, event in keys.items():
            if (other := seen.setdefault(_spelling(key), key)) != key:
                text = f"`{name}` is both {value_text(other)} and {value_text(key)}; {_CONVERT}"
                yield Misreading(text, event.origin)
    has_inputs = not all(event.is_output for event in events)
    for key, part in () if is_matched else parts.items():
        for found in _unmatched_values(kind, part, has_inputs=has_inputs):
            yield found._replace(explanation=extractor.scope(key) + found.explanation)
    # A misspelt message is in another part than its broadcast.
    if partitions.UNKNOWN in parts and not is_matched:
        yield from _unmatched_values(kind, extractor.sequences[kind], has_inputs=has_inputs)
    if kind == "broadcast" and not request.is_recorded:
        yield from _wrong_destinations(events, run, extractor)
    for (process, name), origin in extractor.near_misses.items():
        is_synonym = re.fullmatch(_SYNONYMS[kind], name.strip().lower())
        if is_synonym and process not in extractor.consumers and process not in run.senders:
            text = f"the events `{name}` of {process} are not read; give --map or --ignore"
            yield Misreading(text, origin)
    yield from _wrong_subscriptions(events, run, request)
    is_named = request.keys.process_key or request.keys.process_by_file
    # Another PID may be a restart, after which a duplicate is a real one.
    may_be_merged = len(run.sequences) == 1 and extractor.process_key not in {None, "pid"}
    if may_be_merged and not is_named and _repeats_an_output(kind, events):
        fix = f"give --process-key {extractor.process_key}, or --process-by-file if there is one"
        text = f"there is only one process to compare, but the lines seem to name several; {fix}"
        yield Misreading(text, events[0].origin, (), _BROKEN_BY_MERGING)
    if len(run.sequences) == 1 or (len(extractor.consumers) == 1 and extractor.process_key):
        option = f"--process-key {extractor.process_key or 'KEY'}"
        text = f"there is only one process to compare; give {option}, or a file for each process"
        yield Misreading(text, events[0].origin, ("agreement", "uniform_agreement", *TOTAL_ORDERS))
    if kind == "broadcast" and extractor.discarded:
        yield from _cut_identifiers(events, extractor, request)


def _cut_identifiers(
    events: Sequence[Event], extractor: Extractor, request: ClassifyRequest
) -> Iterator[Misreading]:
    """Yield an ID that a process delivers again with other text, which the orders would not see.

    It is a real duplicate if the ID is broadcast, unless the broadcasts differ in that text too.
    """
    declared = [*filter(None, extractor.used_keys()), *request.ignored_keys, *request.attempt_keys]
    copies: defaultdict[tuple[Hashable, ...], list[Event]] = defaultdict(list)
    for event in events:
        copies[event.part, event.value, event.process if event.is_output else None].append(event)

    def differences(same: list[Event]) -> set[tuple[str, str]]:
        texts = [{*extractor.discarded.get(it.origin, {}).items()} for it in same]
        pairs = {it for text in texts for it in text ^ texts[0] if not matching(declared, it[:1])}
        return {(key, text) for key, text in pairs if request.strict or not TIMING.fullmatch(text)}

    for (part, value, process), taken in copies.items():
        if process is None or len(taken) == 1 or not (found := differences(taken)):
            continue
        sent = copies.get((part, value, None), [])
        shared = product(differences(sent), found)
        if not sent or any(one[1] and "=".join(one) in "=".join(other) for one, other in shared):
            option = ignore_keys_option(sorted({key for key, _ in found}))
            problem = f"{process} delivers {value_text(value)} again with other text"
            fix = "if that is part of the ID, quote it or capture it with `{message...}`"
            text = f"{problem}; {fix}; if not, give {option}"
            yield Misreading(text, taken[1].origin, ORDERS)


def _repeats_an_output(kind: str, events: Sequence[Event]) -> bool:
    outputs = [
        (event.part, event.value if kind == "broadcast" else event.instance)
        for event in outputs_of(events)
    ]
    return len(set(outputs)) < len(outputs)


def _wrong_destinations(
    events: Sequence[Event], run: Run, extractor: Extractor
) -> Iterator[Misreading]:
    """Yield evidence that the destinations are payload, or that the payload has destinations."""
    for key, (origin, only_value) in extractor.payload_keys.items():
        if only_value is not None:
            problem = f"`{key}` is always `{excerpt(only_value)}`, which logs nothing"
            advice = "if it is a process, give it an empty file; if not, leave it out with --map"
            yield Misreading(f"{problem}; {advice}", origin, _NEED_DESTINATIONS)
        text = f"`{key}` names no process; rename it with --map, or log the processes' names in it"
        yield Misreading(text, origin, ("no_creation",))
    addressed: defaultdict[Hashable, set[Hashable]] = defaultdict(set)
    for event in events:
        if event.to is not None:
            addressed[event.part, event.value].update(run.route(event.to, event.topic) or ())
    if not addressed:
        return
    taken = [it for it in outputs_of(events) if (it.part, it.value) in addressed]
    strays = [it for it in taken if it.process not in addressed[it.part, it.value]]
    # A few strays are a defect.  If `to` is payload, at least half are, unless some are lost.
    # It may also be payload if a stray was meant only for names that log nothing.
    authors = extractor.authors.union(run.groups)
    targets = (addressed[it.part, it.value] for it in strays)
    has_unknown_target = any(names and authors.isdisjoint(names) for names in targets)
    if strays and (has_unknown_target or 3 * len(strays) >= len(taken)):
        problem = f"{len(strays):,} of {len(taken):,} deliveries are not at a destination"
        text = f"{problem}; if `to` is part of the payload, leave it out with --map"
        yield Misreading(text, strays[0].origin, _NEED_DESTINATIONS)


def _wrong_subscriptions(
    events: Sequence[Event], run: Run, request: ClassifyRequest
) -> Iterator[Misreading]:
    """Yield the patterns that match no topic, and were evidently meant to."""
    if not (unused := unused_topics(events, request)):
        return
    topics = {it.value: it.topic for it in inputs_of(events)}
    taken = {(it.process, it.topic or topics.get(it.value)) for it in outputs_of(events)}
    unsubscribed = {topic for who, topic in taken if who not in (run.route(None, topic) or ())}
    for topic, event in {it.topic: it for it in events if it.topic}.items():
        is_named = any(matching(patterns, [topic]) for _, patterns in request.subscriptions)
        for pattern in unused:
            is_alike = pattern.lower() in topic.lower() or topic.lower() in pattern.lower()
            text = f"the log has the topic `{topic}`, but not `{pattern}`; correct --subscribe"
            if _BROKER_WILDCARD.search(pattern):
                yield Misreading(f"{text}, whose wildcard is `*`", event.origin)
            elif topic in unsubscribed or (is_alike and not is_named):
                yield Misreading(f"{text} or --topic-key", event.origin)


def _spelling(value: Hashable) -> str:
    """Return what `7`, `"7"` and `"b'7'"` have in common."""
    return _DECORATION.sub("", plain_text(value))


def _unmatched_values(kind: str, part: Sequences, *, has_inputs: bool) -> Iterator[Misreading]:
    """Yield a value with two spellings, or a process whose values match none of the other side."""

    def did(event: Event) -> str:
        return f"{event.process} {_VERBS[kind][event.is_output]} {value_text(event.value)}"

    events = [*chain.from_iterable(part.values())]
    inputs = {event.value: event for event in inputs_of(reversed(events))}
    outputs = {event.value: event for event in outputs_of(events)}
    if not (orphans := [event for value, event in outputs.items() if value not in inputs]):
        return
    spellings = {_spelling(value): event for value, event in inputs.items()}
    for event in orphans:
        other = spellings.setdefault(_spelling(event.value), event)
        if other.process != event.process or not other.is_output:
            yield Misreading(f"{did(other)}, but {did(event)}; {_CONVERT}", event.origin)
    # Decisions are compared with each other, even if the winning proposal is not logged.
    affected = ("validity",) if kind == "consensus" else ()
    advice = "give every sender's log, and a common identifier with --message-key or --map"
    for sequence in part.values() if has_inputs else ():
        sent = inputs_of(sequence)
        taken = outputs_of(sequence)
        if taken and inputs.keys().isdisjoint(values_of(taken)):
            event, example = taken[0], next(reversed(inputs.values()), None)
        elif sent and kind == "broadcast" and outputs.keys().isdisjoint(values_of(sent)):
            event, example = sent[0], orphans[0]
        else:
            continue
        verb, opposite = _VERBS[kind][event.is_output], _VERBS[kind][not event.is_output]
        examples = ", but ".join(did(it) for it in (event, example) if it)
        text = f"nothing that {event.process} {verb} was {opposite} ({examples}); {advice}"
        yield Misreading(text, event.origin, affected if event.is_output else _NEED_INPUTS)


def unique_keys(part: Sequences, request: ClassifyRequest) -> str:
    """Return the `--message-key` that tells apart the broadcasts with one ID."""
    sent = inputs_of(all_events(part))
    keys, count = [request.message_field], len(set(values_of(sent)))
    keys_of = {"process": "sender", "topic": request.topic_field, "to": "to"}
    for field, key in keys_of.items():
        if len({(event.value, getattr(event, field)) for event in sent}) > count:
            keys.append(key)
    return ",".join(keys)


def unused_topics(events: Sequence[Event], request: ClassifyRequest) -> list[str]:
    """Return the patterns of `--subscribe` that match no topic."""
    patterns = (pattern for _, patterns in request.subscriptions for pattern in patterns)
    return unmatched(patterns, _topics(events))


def _topics(events: Sequence[Event]) -> set[str]:
    return {event.topic for event in events if event.topic is not None}


def suggest_options(events: Sequence[Event], run: Run) -> Iterator[str]:
    """Yield the options that could explain why messages are missing."""
    topics = {event.value: event.topic for event in inputs_of(events)}
    offered = _topics(events)
    taken: defaultdict[Hashable, set[tuple[str | None, Hashable]]] = defaultdict(set)
    for event in outputs_of(events):
        if event.value in topics and event.process not in run.crashed:
            taken[event.process].add((event.topic or topics[event.value], event.value))
    for process, messages in taken.items():
        own = {topic for topic, _ in messages if topic is not None}
        owed = (run.route(None, topic) for topic in offered - own)
        if own and process not in run.groups and any(to is None or process in to for to in owed):
            option = f"--subscribe {process}={','.join(sorted(own))}"
            yield f"{process} delivers only some topics; if it owes no others, give {option}"
            break
    routes = {run.route(None, topic) for topic in {*topics.values()}}
    for one, other in pairwise(process for process in taken if process not in run.groups):
        differ = 2 * len(taken[one] & taken[other]) < min(len(taken[one]), len(taken[other]))
        if differ and any(to is None or {one, other} <= to for to in routes):
            yield f"{one} and {other} get different messages; if they share a queue, give --group"
            yield "if a message is sent to one process, name that with `{to}` or the key `to`"
            break
