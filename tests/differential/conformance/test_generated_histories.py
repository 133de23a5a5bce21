"""The verdicts on histories of calls are those of `CallHistory`, from the lines of a file on."""

from __future__ import annotations

import inspect
import json
from contextlib import suppress
from random import Random

import pytest
from support.fuzzing import example_count
from support.oracles.brute_force_histories import Event, Invocation, Response

from modelcheck.commands.conform import conform
from modelcheck.conformance.blame.investigation import Investigation
from modelcheck.conformance.reading.assembly import assemble_entries
from modelcheck.conformance.reading.ordering import order_events
from modelcheck.conformance.reading.scanner import scan_json
from modelcheck.conformance.request import ConformRequest, LogOptions
from modelcheck.conformance.search.depth_first import ALL_RULES, NO_RULES, Rule
from modelcheck.conformance.search.general import search
from modelcheck.conformance.search.problem import Problem, SearchStatus
from modelcheck.conformance.search.sequential_model import SequentialModel
from modelcheck.conformance.search.witness import replay_calls
from modelcheck.guarantees import CallHistory
from modelcheck.lang import Disabled, require
from modelcheck.lang.sequential import make_result, public_methods
from modelcheck.logs.entries import CallStatus, LogFile
from modelcheck.logs.events import StepPattern
from modelcheck.results.state_analysis import Cause

pytestmark = pytest.mark.thorough_except(
    "test_a_split_history_conforms_if_each_key_is_linearizable"
)


class Register:
    def __init__(self) -> None:
        self.value = 0

    def read(self) -> int:
        return self.value

    def write(self, value: int) -> None:
        self.value = value

    def reset(self) -> None:
        self.value = 0

    def cas(self, old: int, new: int) -> bool:
        if self.value != old:
            return False
        self.value = new
        return True


class Text:
    def __init__(self) -> None:
        self.text = ""

    def get(self) -> str:
        return self.text

    def put(self, word: str) -> None:
        self.text = word

    def append(self, word: str) -> None:
        self.text += word


class Queue:
    def __init__(self) -> None:
        self.items: list[int] = []

    def push(self, value: int) -> None:
        self.items.append(value)

    def pop(self) -> int:
        require(len(self.items) > 0)
        return self.items.pop(0)

    def drop(self) -> None:
        self.items = self.items[1:]

    def size(self) -> int:
        return len(self.items)


def random_invocation(cls: type, process: int, now: int, random: Random) -> Invocation:
    name, method = random.choice(list(public_methods(cls).items()))
    values = [f"w{now} ", f"w{now} ", "w "] if cls is Text else range(3)
    count = method.__code__.co_argcount - 1
    return Invocation(process, name, tuple(random.choices(values, k=count)))


def random_history(cls: type, random: Random) -> list[Event]:
    """Run clients, some of which crash, on one object; then perhaps change a result."""
    instance, events = cls(), []
    clients = list(range(random.randint(2, 4)))
    pending: dict[int, Invocation] = {}
    results: dict[int, object] = {}
    for now in range(random.randint(12, 36)):
        slot = random.randrange(len(clients))
        client = clients[slot]
        if client not in pending:
            pending[client] = random_invocation(cls, client, now, random)
            events.append(pending[client])
        elif client not in results:
            with suppress(Disabled):
                results[client] = getattr(instance, pending[client].method)(*pending[client][2])
        elif random.random() < 0.2 and max(clients) < 5:
            clients[slot] = max(clients) + 1
        else:
            del pending[client]
            events.append(Response(client, results.pop(client)))
    answers = [i for i, e in enumerate(events) if isinstance(e, Response) and e.result is not None]
    if answers and random.random() < 0.8:
        index = random.choice(answers)
        events[index] = events[index]._replace(result=wrong_result(events[index].result, random))
    return events


def wrong_result(result: object, random: Random) -> object:
    if isinstance(result, str):
        words = [f"{each} " for each in result.split()]
        return "".join(random.sample(words, max(len(words) - random.randrange(2), 0)))
    return not result if isinstance(result, bool) else (result + random.randint(1, 2)) % 3


def first_violation(cls: type, events: list[Event]) -> int | None:
    """Return the line of the first return that `CallHistory` cannot linearize."""
    history = CallHistory(range(6), cls, promises=("linearizable",))
    for line, event in enumerate(events, 1):
        if isinstance(event, Invocation):
            history.call(event.process, getattr(cls, event.method), *event.arguments)
        else:
            history.respond(event.process, event.result)
        if not history.configurations:
            return line
    return None


def read_history(cls: type, events: list[Event]) -> Problem:
    lines, called = [], {}
    for event in events:
        if isinstance(event, Invocation):
            called[event.process] = event.method
        key = "call" if isinstance(event, Invocation) else "return"
        lines.append(json.dumps({key: called[event.process], **event._asdict()}))
    file = LogFile("history")
    assemble_entries(scan_json(lines, file), file, "history")
    names = list(public_methods(cls))
    mapped = []
    for entry in file.entries:
        choices = (
            None if entry.call.outcome is CallStatus.OPEN else (make_result(entry.call.result),)
        )
        pattern = StepPattern(names.index(entry.name), tuple(entry.fields["arguments"]), choices)
        mapped.append((entry, [(pattern,)]))
    return Problem(order_events(mapped).chains)


@pytest.mark.parametrize("cls", [Register, Text, Queue])
def test_the_verdict_and_the_blamed_return_are_those_of_call_history(cls):
    model = SequentialModel(cls)
    rule_sets = (NO_RULES, *Rule)
    rejected = 0
    count = example_count(40, 1000)
    for seed in range(count):
        events = random_history(cls, Random(seed))  # noqa: S311  # test data
        line, problem = first_violation(cls, events), read_history(cls, events)
        rejected += line is not None
        for rules in (ALL_RULES, rule_sets[seed % len(rule_sets)]):
            result = search(model, problem, rules=rules)
            assert result.status is (SearchStatus.EXHAUSTED if line else SearchStatus.FOUND), (
                seed,
                rules,
            )
            if line:
                blamed = Investigation(model, problem, result, {}).blame.blamed
                assert blamed.event.returned.line == line, (seed, rules)
                assert blamed.cause is not Cause.UNREACHED, (seed, rules)
            else:
                assert replay_calls(cls, problem, result.moves).failure is None
    assert count / 5 < rejected < count * 4 / 5


def jepsen_lines(key: int, events: list[Event]) -> list[str]:
    """Format a register's history as one of Jepsen's independent keys."""
    lines, calls = [], {}
    for event in events:
        if isinstance(event, Invocation):
            calls[event.process] = event
        _, method, arguments = calls[event.process]
        kind, value = "invoke", [*arguments, "nil"][0] if len(arguments) < 2 else list(arguments)
        if isinstance(event, Response):
            kind = "fail" if event.result is False else "ok"
            value = event.result if method == "read" else value
        process = 10 * key + event.process
        lines.append(f"{{:type :{kind}, :f :{method}, :process {process}, :value [{key} {value}]}}")
    return lines


def test_a_split_history_conforms_if_each_key_is_linearizable(tmp_path):
    spec = tmp_path / "register.py"
    spec.write_text(inspect.getsource(Register), encoding="utf-8")
    expected = {}
    for seed in range(example_count(10, 200)):
        random = Random(seed)  # noqa: S311  # test data
        keys = [random_history(Register, random) for _ in range(2)]
        queues = [jepsen_lines(key, events) for key, events in enumerate(keys)]
        turns = [each for each in queues for _ in each]
        random.shuffle(turns)
        path = tmp_path / f"{seed}.edn"
        path.write_text("".join(f"{each.pop(0)}\n" for each in turns), encoding="utf-8")
        differs = any(first_violation(Register, each) for each in keys)
        expected[str(path)] = "differs" if differs else "conforms"
    request = ConformRequest(
        str(spec), tuple(expected), options=LogOptions(split="key", strict_fail=True)
    )
    assert {each.log: each.verdict.value for each in conform(request)} == expected
    assert set(expected.values()) == {"conforms", "differs"}
