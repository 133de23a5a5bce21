"""The sparse edges of a log generate exactly the order that the pairwise definitions give."""

from __future__ import annotations

import math
from itertools import pairwise, product
from random import Random

import pytest
from support.fuzzing import example_count

from modelcheck.conformance.reading.assembly import assemble_entries
from modelcheck.conformance.reading.ordering import Order, order_events
from modelcheck.conformance.reading.times import to_nanoseconds
from modelcheck.logs.entries import Entry, LogFile
from modelcheck.logs.events import StepPattern
from modelcheck.source.diagnostic import ConfigError

SEEDS = range(example_count(100, 5000))
STEP = (StepPattern(0),)


def assemble(**files: list[dict]) -> list[Entry]:
    entries = []
    for path, objects in files.items():
        file = LogFile(path)
        assemble_entries(enumerate(objects, 1), file, path)
        entries += file.entries
    return entries


def order(entries: list[Entry], **options) -> Order:
    return order_events([(each, [STEP]) for each in entries], **options)


def closure(pairs: set, items: list) -> set:
    before = {each: {a for a, b in pairs if b == each} for each in items}
    for middle, item in product(items, items):
        if middle in before[item]:
            before[item] |= before[middle]
    return {(a, b) for b in items for a in before[b]}


def assert_generates(entries: list[Entry], precedes, random: Random, **options) -> None:
    """Compare the orders on some of the entries, of which some have two steps."""
    kept = [each for each in entries if random.random() < 0.8]
    is_open = {each: bool(each.call and not each.call.returned) for each in kept}
    mapped = [(each, [STEP] * (1 if is_open[each] else random.choice([1, 1, 2]))) for each in kept]
    chains = order_events(mapped, **options).chains
    events = [event for chain in chains for event in chain]
    assert len(events) == sum(len(steps) for _, steps in mapped)
    edges = {pair for chain in chains for pair in pairwise(chain)}
    edges |= {(chains[chain][count - 1], each) for each in events for chain, count in each.after}
    assert all(a.rank < b.rank and not a.is_optional for a, b in edges)
    entry_at = {each.origin: each for each in kept}
    assert all(each.is_optional == is_open[entry_at[each.origin]] for each in events)
    expected = closure({(a, b) for a, b in product(kept, kept) if precedes(a, b)}, kept)
    assert {(a, b) for a, b in closure(edges, events) if a.origin != b.origin} == {
        (a, b)
        for a, b in product(events, events)
        if (entry_at[a.origin], entry_at[b.origin]) in expected
    }


def is_earlier_line(a: Entry, b: Entry) -> bool:
    return a.path == b.path and a.line < b.line


def test_without_clocks_the_lines_of_each_file_are_the_order():
    def events(*times):
        return [{"event": "e", "process": time % 2, "time": time} for time in times]

    entries = assemble(a=events(1, 4, 3), b=events(2, 5))
    assert_generates(entries, is_earlier_line, Random(0))  # noqa: S311  # test data
    assert [[each.rank for each in chain] for chain in order(entries).chains] == [[0, 2, 3], [1, 4]]


def test_vector_clocks_give_the_product_order_whatever_the_order_of_lines():
    def precedes(a, b):
        first, second = ([each.fields["clock"].get(p, 0) for p in "pqr"] for each in (a, b))
        if first == second:
            return a.process == b.process and a.line < b.line
        return all(x <= y for x, y in zip(first, second, strict=True))

    for random in map(Random, SEEDS):
        clocks = {p: {p: 1} for p in "pqr"}
        objects = []
        for _ in range(12):
            process = random.choice("pqr")
            clock = clocks[process]
            if objects and random.random() < 0.5:
                for name, count in random.choice(objects)["clock"].items():
                    clock[name] = max(clock.get(name, 0), count)
                clock[process] += 1
            else:
                clock[process] += random.choice([0, 1, 1, 3])
            objects.append({"event": "e", "process": process, "clock": dict(clock)})
        random.shuffle(objects)
        assert_generates(assemble(log=objects), precedes, random)


def test_a_clock_may_be_a_list():
    entries = assemble(**{str(p): [{"event": "e", "clock": [1 - p, 1]}] for p in (0, 1)})
    assert [chain[0].after for chain in order(entries).chains] == [((1, 1),), ()]


@pytest.mark.parametrize(
    ("clocks", "reason"),
    [
        ({"p": [{"p": 1}, None]}, "it has none"),
        ({"p": [{"p": "1"}]}, "not an object or a list of counters"),
        ({"p": [{"node-p": 1}]}, "no counter for its own process"),
        ({"p": [{"p": 1, "q": 2}, {"p": 4, "q": 1}]}, "it follows p:1"),
        ({"p": [{"p": 1, "q": 2}], "q": [{"q": 1, "p": 2}]}, "counters is lower"),
    ],
)
def test_unusable_clocks_are_an_error(clocks, reason):
    files = {p: [{"event": "e", "clock": each} for each in own] for p, own in clocks.items()}
    with pytest.raises(ConfigError, match=reason):
        order(assemble(**files))


def test_times_order_events_that_are_more_than_the_skew_apart():
    for random in map(Random, SEEDS):
        skew = random.randrange(4)
        files = {p: [] for p in "pqr"}
        for now in range(12):
            time = now // 2 + random.randint(0, skew)
            files[random.choice("pqr")].append({"event": "e", "time": time})

        def precedes(a, b, skew=skew):
            return is_earlier_line(a, b) or a.fields["time"] + skew < b.fields["time"]

        assert_generates(assemble(**files), precedes, random, skew_s=skew)


@pytest.mark.parametrize(
    ("times", "reason"),
    [([1, None], "no `time`"), ([1, "noon"], "is not a time"), ([5, 3], "2 s before")],
)
def test_unusable_times_are_an_error_only_if_they_are_binding(times, reason):
    entries = assemble(p=[{"event": "e", "time": each} for each in times], q=[{"event": "e"}])
    assert order(entries).basis == "lines"
    with pytest.raises(ConfigError, match=reason):
        order(entries[:2], skew_s=1)


def test_all_spellings_of_a_time_agree():
    seconds = 1_714_564_800  # `date -ud 2024-05-01T12:00:00 +%s`
    spellings = [
        "2024-05-01T12:00:00.25Z",
        "2024-05-01 14:00:00,250+02:00",
        "2024-05-01 12:00:00.250",
        f"{seconds}.25",
        seconds + 0.25,
        *(seconds * 10**digits + 25 * 10 ** (digits - 2) for digits in (3, 6, 9)),
    ]
    assert set(to_nanoseconds(spellings)) == {seconds * 10**9 + 250_000_000}
    assert to_nanoseconds(["1970-01-01T00:00:00.00000012Z"]) == [120]
    assert to_nanoseconds([math.nan, True, [], "12:00"]) == [None] * 4


def test_a_counter_that_only_passes_through_unix_times_keeps_one_unit():
    assert to_nanoseconds([10**12 - 1, 10**12]) == [(10**12 - 1) * 10**9, 10**21]


def random_calls(random: Random) -> list[dict]:
    """Return calls and returns with distinct times; some calls are abandoned."""
    objects, busy = [], set()
    for time in range(20):
        process = random.choice("pqrs")
        key = "return" if process in busy and random.random() < 0.8 else "call"
        busy = busy - {process} if key == "return" else busy | {process}
        objects.append({key: "f", "process": process, "time": time})
    return objects


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("layout", ["one file", "files", "concatenated", "intervals", "skew"])
def test_a_call_precedes_the_calls_after_its_return(layout):
    skew = 2 if layout == "skew" else None

    def precedes(a, b):
        margin = skew if skew and a.process != b.process else 0
        return a.call.returned and a.call.return_time + margin < b.fields["time"]

    for random in map(Random, SEEDS):
        objects = random_calls(random)
        files = {p: [each for each in objects if each["process"] == p] for p in "pqrs"}
        if layout == "one file":
            files = {"log": objects}
        elif layout == "concatenated":
            files = {"log": [each for own in files.values() for each in own]}
        elif layout == "intervals":
            intervals = [
                e.fields | {"event": "f", "call": e.fields["time"], "return": e.call.return_time}
                for e in assemble(log=objects)
            ]
            files = {"log": random.sample(intervals, len(intervals))}
        assert_generates(assemble(**files), precedes, random, skew_s=skew)


def test_calls_that_touch_are_concurrent_unless_one_client_made_them():
    calls = [{"event": "f", "call": 1, "return": 2}, {"event": "f", "call": 2, "return": 3}]
    assert [[each.after for each in own] for own in order(assemble(log=calls)).chains] == [[()]] * 2
    assert len(order(assemble(log=[each | {"process": 1} for each in calls])).chains) == 1


def test_calls_in_several_files_need_times():
    with pytest.raises(ConfigError, match="no `time`"):
        order(assemble(p=[{"call": "f"}], q=[{"call": "f"}]))


def test_a_return_before_its_call_is_an_error():
    with pytest.raises(ConfigError, match="returns before"):
        order(assemble(p=[{"event": "f", "call": 2, "return": 1}]))


def test_a_sequential_log_of_many_processes_has_one_edge_per_event():
    entries = assemble(log=[{"event": "e", "process": t % 50, "time": t} for t in range(500)])
    assert sum(len(e.after) for chain in order(entries, skew_s=0).chains for e in chain) == 499


def test_truncation_matters_only_if_another_file_may_depend_on_what_was_lost():
    entries = assemble(p=[{"event": "e"}], q=[{"event": "e"}])
    assert order(entries, truncated=["q"]).truncated == {1}
    assert order(entries[:1], truncated=["p"]).truncated == set()
    without_events = order(entries[:1], truncated=["q"])
    assert (without_events.chains[1], without_events.truncated) == ((), {1})
