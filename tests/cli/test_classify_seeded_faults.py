"""`mc classify --strict` passes a correct run in every layout, and none with a seeded fault."""

import json
import re
import shlex
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import pytest
from hypothesis import Phase, given, settings
from hypothesis import strategies as st

from modelcheck.cli.main import run
from modelcheck.conformance.classify import consumers, diagnosis, extraction
from modelcheck.conformance.reading import match_checks, prefixes

WORD_LISTS = {
    match_checks: "_NEGATION _FAILURE _REPETITION _DISMISSAL",
    diagnosis: "_PER_ATTEMPT _PER_TRANSMISSION _PER_REQUEST _CONTEXT _REMARK",
    extraction: "_LIBRARY_LOGGER",
    consumers: "CRASH",
    prefixes: "CRASH",
}
KEYS = ["status", "value", "to", "instance", "topic", "attempt", "node", "offset"]
OUTCOMES = [("yes", "nein"), ("200", "500"), ("1.0", "0.0"), ("00000000", "c0000005")]
LAST_WORDS = [["starting"], ["panic: no"], ["starting", "Traceback (most recent call last):"]]
PATTERNS = "--broadcast 'sent {message}' --deliver 'got {message}'"
PAIRS = "event=$event $key=$field message=$id"
OBJECT = '{"event": "$event", "level": "$level", "message": $id, "$key": "$field"}'
TEXT = "$level [$tag] $verb $id $word $key=$field"


class Layout(NamedTuple):
    line: str
    """If it names the process, all lines are in one file."""
    options: str = ""
    other: str = "$text"
    header: str = ""


LAYOUTS = {
    "json": Layout(OBJECT),
    "json after a prefix": Layout('$time $level [$tag] {"event": "$event", "message": $id}'),
    "json with patterns": Layout('{"event": "$tag", "msg": "$verb $id $key $field"}', PATTERNS),
    "loguru": Layout(
        '{"text": "", "record": {"extra": {"$key": "$field"}, "level": {"name": "$level"}, '
        '"message": "$verb $id", "time": {"repr": "$time"}}}',
        PATTERNS,
    ),
    "zap": Layout('$time\t$level\t$event\t{"message": $id, "$key": "$field"}'),
    "logfmt": Layout(f"level=$level {PAIRS}"),
    "csv": Layout("$event,$id,$level,$field", header="event,message,level,$key"),
    "text": Layout(f"$time {TEXT}", PATTERNS),
    "prefixes": Layout(
        "$time $level [$process] $verb $id $word $key=$field",
        f"{PATTERNS} --process-key prefix",
        "[$process] $text",
    ),
    "compose": Layout(f"$process  | $time {TEXT}", PATTERNS, "$process  | $text"),
    "compose with json": Layout(f"$process  | {OBJECT}", "", "$process  | $text"),
    "journal": Layout(
        f"$time box $process[7]: {TEXT}",
        f"{PATTERNS} --process-key prefix",
        "$time box $process[7]: $text",
    ),
    "journal in json": Layout(
        '{"UNIT": "$process", "PRIORITY": "$level", "MESSAGE": "$verb $id $word $key=$field"}',
        f"{PATTERNS} --event-key MESSAGE --process-key UNIT",
        '{"UNIT": "$process", "MESSAGE": "$text"}',
    ),
    "opentelemetry": Layout(
        '{"name": "$verb", "resource": {"service.name": "$process"}, '
        '"attributes": {"message.id": $id, "app.$key": "$field"}}',
        "--event-key name --broadcast sent --deliver got --process-key resource.service.name "
        "--message-key attributes.message.id",
        '{"name": "$text", "resource": {"service.name": "$process"}}',
    ),
    "sender and number": Layout(
        "$numbered $word", "--broadcast 'b {message}' --deliver 'd {sender} {message}'"
    ),
    "rest of the line": Layout("$level $verb set x $id $word", PATTERNS.replace("}", "...}")),
    "groups and splits": Layout(
        f"time=$time process=$process.$member part=$sender {PAIRS}",
        "--split part --group 'a=node-a*' --group 'b=node-b*'",
        "process=$process.0 part=1 event=start",
    ),
}


class Line(NamedTuple):
    process: str
    sender: int
    number: int
    disguise: str = ""
    """The only part of the line that shows that the delivery failed."""


def broken_promises(sent, taken):
    """The oracle.  Equal broadcasts are distinct messages that share an ID."""
    broken, owed = set(), [line[1:3] for line in sent]
    for receiver in ("node-a", "node-b"):
        got = [line[1:3] for line in taken if line.process == receiver and not line.disguise]
        if any(got.count(message) < owed.count(message) for message in owed):
            broken.add("at_least_once")
        if any(got.count(message) > owed.count(message) for message in owed):
            broken.add("at_most_once")
        if sorted(dict.fromkeys(got), key=lambda message: message[0]) != sorted({*got}):
            broken.add("fifo")
    return broken


def faulty_runs(layout, sent, taken, index):
    victim, before, after = taken[index], taken[:index], taken[index + 1 :]
    yield "loss", sent, before + after
    yield "duplicate", sent, [*taken, victim]
    other = victim._replace(number=victim.number - 1 or 2)
    yield "swap", sent, [{victim: other, other: victim}.get(line, line) for line in taken]
    yield "dead", sent, [line for line in taken if line.process != victim.process]
    yield "reused ID", [*sent, victim._replace(process=f"shop-{victim.sender}")], taken
    for part in re.findall(r"\$(field|level|word|tag)", layout.line):
        yield part, sent, [*before, victim._replace(disguise=part), *after]


def render(layout, lines, key, outcomes, last_words):
    files = {}

    def add(template, **values):
        name = "all" if "$process" in layout.line else values["process"]
        text = re.sub(r"\$([a-z]+)", lambda match: str(values[match[1]]), template)
        header = [layout.header.replace("$key", key)] if "id" in values and layout.header else []
        files.setdefault(f"{name}.log", header).append(text)

    for second, (process, sender, number, disguise) in enumerate(lines):
        is_sent = process.startswith("shop")
        values = {"field": outcomes[0], "level": "INFO", "word": "fine", "tag": "ok"}
        if disguise:
            values[disguise] = {"field": outcomes[1], "level": "ERROR"}.get(disguise, "nack")
        add(
            layout.line,
            process=process,
            member=0 if is_sent else number % 2,
            time=f"2026-03-01T12:00:{second:02}Z",
            event="broadcast" if is_sent else "deliver",
            verb="sent" if is_sent else "got",
            numbered=f"b {number}" if is_sent else f"d {sender} {number}",
            id=100 * sender + number,
            sender=sender,
            key="note" if is_sent and key == "to" else key,
            **values | ({"field": ""} if is_sent and layout.header else {}),
        )
    for process in {"node-a", "node-b"} - {line.process for line in lines}:
        for text in last_words:
            add(layout.other, process=process, text=text, time="2026-03-01T12:01:00Z")
    return files


def exit_code(files, options, *, has_words=True):
    with TemporaryDirectory() as folder, chdir(folder), pytest.MonkeyPatch.context() as patch:
        for module, names in () if has_words else WORD_LISTS.items():
            for name in names.split():
                patch.setattr(module, name, re.compile(r"(?!)"))
        for name, lines in files.items():
            Path(name).write_text("".join(f"{line}\n" for line in lines), encoding="utf-8")
        return run(["classify", ".", "--strict", "--complete", "--quiet", *shlex.split(options)])


@pytest.mark.thorough
@pytest.mark.parametrize("has_words", [True, False])
@pytest.mark.parametrize("name", LAYOUTS)
@settings(max_examples=6, phases=[Phase.generate])  # A seed does not shrink.
@given(random=st.randoms(use_true_random=True))
def test_strict_passes_a_run_only_if_it_keeps_its_promises(name, has_words, random):
    layout, senders = LAYOUTS[name], [1, 2] * random.randint(3, 6)

    def interleaving():
        order = random.sample(senders, len(senders))
        return [(sender, order[: at + 1].count(sender)) for at, sender in enumerate(order)]

    sent = [Line(f"shop-{sender}", sender, number) for sender, number in interleaving()]
    taken = [Line(node, *message) for node in ("node-a", "node-b") for message in interleaving()]
    style = [*map(random.choice, (KEYS, OUTCOMES, LAST_WORDS))]

    def check(lines, promises):
        options = f"{layout.options} --senders 'shop*' --allow skipped-lines --promises {promises}"
        return exit_code(render(layout, lines, *style), options, has_words=has_words)

    assert not broken_promises(sent, taken)
    assert check(sent + taken, "exactly_once,fifo") == 0
    for fault, inputs, outputs in faulty_runs(layout, sent, taken, random.randrange(len(taken))):
        (promise,) = broken_promises(inputs, outputs)
        expected = {12} if fault in {"loss", "duplicate", "swap"} else {2, 12, 14}
        assert check(inputs + outputs, promise) in expected, (fault, style)


@settings(max_examples=12)
@given(clients=st.integers(2, 4), messages=st.integers(1, 5), data=st.data())
def test_strict_passes_a_history_only_if_each_node_ends_with_each_message(clients, messages, data):
    victim, whole = data.draw(st.integers(0, clients - 1)), [*range(messages)]
    rest = data.draw(st.permutations(whole))[1:]
    for reads in ([whole], [rest, whole], [rest], [whole, rest], [[*whole, 0]], [rest, None]):
        calls = [(message % clients, "broadcast", message) for message in whole]
        calls += [(victim, "read", result) for result in reads]
        calls += [(client, "read", whole) for client in range(clients) if client != victim]
        lines = []
        for client, call, value in calls:
            lines.append(f"{client} :invoke :{call} {'nil' if call == 'read' else value}")
            end = f":info :{call} nil" if value is None else f":ok :{call} {json.dumps(value)}"
            lines.append(f"{client} {end}")
        code = exit_code({"history.txt": lines}, "--promises exactly_once")
        assert code in ({0} if reads[-1] == whole else {12, 14}), lines
