"""The search decides the linearizability of call histories against a plain class."""

from __future__ import annotations

import random
from collections.abc import Iterable, Sequence
from itertools import combinations, permutations
from typing import NamedTuple

import pytest
from support.fuzzing import example_count

from modelcheck.conformance.search.depth_first import ALL_RULES, NO_RULES, Rule
from modelcheck.conformance.search.general import search, search_all
from modelcheck.conformance.search.problem import Problem, SearchResult, SearchStatus
from modelcheck.conformance.search.sequential_model import SequentialModel
from modelcheck.lang import require
from modelcheck.logs.events import ANY, LogEvent, Origin, StepPattern
from modelcheck.results.verdict import Limits


class Cell:
    def __init__(self) -> None:
        self.text = ""

    def append(self, suffix: str) -> None:
        self.text += suffix

    def cas(self, old: str, new: str) -> bool:
        if self.text != old:
            return False
        self.text = new
        return True

    def first(self) -> str:
        return self.text[0]

    def read(self) -> str:
        return self.text

    def take(self) -> None:
        require(self.text != "")
        self.text = ""

    def write(self, text: str) -> None:
        self.text = text


METHODS = ("append", "cas", "first", "read", "take", "write")


class Call(NamedTuple):
    """A call between two lines of a history; `end` is `None` if it never returns."""

    start: int
    end: int | None
    method: str
    arguments: tuple[object, ...] = ()
    result: object = None


def history(calls: Sequence[Call]) -> Problem:
    """Return the problem with a chain for each call, and every edge of the real-time order."""

    def event(call: Call) -> LogEvent:
        choices = None if call.end is None else (call.result,)
        return LogEvent(
            Origin("history", call.start),
            call.method,
            (StepPattern(METHODS.index(call.method), call.arguments, choices),),
            tuple((i, 1) for i, each in enumerate(calls) if each.end and each.end < call.start),
            rank=call.start,
            is_optional=call.end is None,
            returned=None if call.end is None else Origin("history", call.end),
        )

    return Problem(tuple((event(each),) for each in calls))


def check(*calls: Call, rules: Rule = ALL_RULES) -> SearchResult:
    return search(SequentialModel(Cell), history(calls), Limits(states=10_000), rules=rules)


def concurrent_appends(count: int) -> list[Call]:
    return [Call(2 + i, 3 + count + i, "append", (f"<{i}>",)) for i in range(count)]


def test_a_read_may_precede_a_write_that_was_called_first() -> None:
    result = check(Call(1, 3, "write", ("a",)), Call(2, 4, "read", (), ""))
    assert result.status is SearchStatus.FOUND
    assert [(each.action, each.choices) for each in result.moves] == [
        (-1, ()),
        (METHODS.index("read"), ("",)),
        (METHODS.index("write"), (None,)),
    ]


def test_a_write_that_happens_to_change_nothing_is_not_taken_for_a_read() -> None:
    # `write("")` changes nothing at first, but has to follow the append.
    calls = Call(1, 4, "write", ("",)), Call(2, 3, "append", ("a",)), Call(5, 6, "read", (), "")
    assert check(*calls).status is SearchStatus.FOUND


def test_a_call_without_a_return_happens_later_or_never_and_at_most_once() -> None:
    lost = Call(1, None, "append", ("a",))
    assert check(lost, Call(2, 3, "read", (), "")).status is SearchStatus.FOUND
    late = Call(2, 3, "read", (), ""), Call(4, 5, "read", (), "a")
    assert check(lost, *late).status is SearchStatus.FOUND
    assert check(lost, Call(2, 3, "read", (), "aa")).status is SearchStatus.EXHAUSTED


def test_the_earliest_return_that_no_trace_passes_is_blamed() -> None:
    # The longest trace has the three late reads and is stuck at line 8, which another one passes.
    result = check(
        *(Call(line, 20 + line, "cas", ("a", "a"), True) for line in (1, 2, 3)),
        Call(4, 30, "cas", ("", "a"), True),
        Call(5, 31, "cas", ("", "b"), True),
        Call(7, 8, "read", (), "b"),
        Call(9, 10, "read", (), "c"),
    )
    assert (result.status, result.blocked[0].returned) == (SearchStatus.EXHAUSTED, ("history", 10))


def test_concurrent_reads_are_not_permuted() -> None:
    calls = [*(Call(i, 20 + i, "read", (), "") for i in range(1, 9)), Call(30, 31, "read", (), "a")]
    assert check(*calls).visited == 1 + 8
    assert check(*calls, rules=~Rule.EAGER_READS).visited == 2**8


def test_equal_calls_without_a_return_are_used_in_order() -> None:
    calls = [*(Call(i, None, "append", ("a",)) for i in range(1, 9)), Call(10, 11, "read", (), "b")]
    assert check(*calls).visited == 1 + 8
    assert check(*calls, rules=~Rule.DOMINANCE).visited == 2**8


def test_a_stalled_search_does_not_try_every_subset_of_the_calls_without_a_return() -> None:
    # Each read is explained by a lost write, or else by the order of two writes that is tried last.
    calls = [Call(900, 901, "read", (), "wrong")]
    for line in range(10, 90, 10):
        calls += [
            Call(line, None, "cas", (f"b{line}", "a")),
            Call(line + 1, line + 3, "write", ("a",)),
            Call(line + 2, line + 4, "write", (f"b{line}",)),
            Call(line + 5, line + 6, "read", (), "a"),
            Call(line + 7, line + 8, "write", (f"b{line}",)),
        ]
    result = check(*calls)
    assert result.status is SearchStatus.EXHAUSTED
    assert result.visited < 2 * 2**8


def test_a_result_reveals_the_order_of_concurrent_appends() -> None:
    order = random.Random(1).sample(range(12), 12)  # noqa: S311  # seeded
    read = Call(30, 31, "read", (), "".join(f"<{each}>" for each in order))
    result = check(*concurrent_appends(12), read)
    assert (result.status, result.visited) == (SearchStatus.FOUND, 1 + 13)


def test_appends_that_no_result_has_are_placed_before_a_write() -> None:
    calls = Call(1, 22, "write", ("new",)), Call(50, 51, "read", (), "new")
    result = check(*concurrent_appends(20), *calls)
    assert (result.status, result.visited) == (SearchStatus.FOUND, 1 + 22)


def test_a_hard_key_does_not_hide_an_easy_failure() -> None:
    hard = history([*concurrent_appends(15), Call(40, 41, "read", (), "x")])
    easy = history([Call(1, 2, "read", (), "x")])
    results = search_all(SequentialModel(Cell), [history([]), hard, easy])
    assert [each.status for each in results] == [
        SearchStatus.FOUND,
        SearchStatus.LIMIT,
        SearchStatus.EXHAUSTED,
    ]


def test_a_limit_gives_the_farthest_trace_and_no_verdict() -> None:
    hard = history([*concurrent_appends(15), Call(40, 41, "read", (), "x")])
    result = search(SequentialModel(Cell), hard, Limits(states=100))
    assert (result.status, result.detail, len(result.moves)) == (
        SearchStatus.LIMIT,
        "max-states",
        16,
    )
    assert [each.origin.line for each in result.blocked] == [40]
    assert search(SequentialModel(Cell), hard, Limits(seconds=0)).detail == "time"


def test_a_blocked_method_is_a_rejection_and_an_exception_is_not() -> None:
    assert check(Call(1, 2, "take")).status is SearchStatus.EXHAUSTED
    result = check(Call(1, 2, "first", (), "a"))
    assert result.status is SearchStatus.BOUND
    assert "IndexError" in str(result.detail)
    assert (
        check(Call(1, 4, "first", (), "a"), Call(2, 5, "write", ("a",))).status
        is SearchStatus.FOUND
    )


def test_an_argument_of_a_plain_method_cannot_be_searched_for() -> None:
    result = check(Call(1, 2, "write", (ANY,)))
    assert result.status is SearchStatus.BOUND
    assert "`write` is not logged" in str(result.detail)


def test_a_transition_of_a_plain_class_converts_to_a_step() -> None:
    model = SequentialModel(Cell)
    ((*_, state),) = model.initial_transitions()
    step = model.to_step(next(model.matching_successors(1, ("", "a"), state)))
    assert model.signature.fields == ("text",)
    assert (step.action, step.arguments, step.state) == ("cas", (("old", ""), ("new", "a")), ("a",))


def is_legal(order: Sequence[Call]) -> bool:
    if any(b.end is not None and b.end < a.start for a, b in combinations(order, 2)):
        return False
    cell = Cell()
    results = [getattr(cell, each.method)(*each.arguments) for each in order]
    return all(c.end is None or c.result == r for c, r in zip(order, results, strict=True))


def is_linearizable(calls: Sequence[Call]) -> bool:
    returned = {each for each in calls if each.end is not None}
    orders = (each for n in range(len(returned), len(calls) + 1) for each in permutations(calls, n))
    return any(returned <= {*each} and is_legal(each) for each in orders)


def random_calls(rng: random.Random) -> Iterable[Call]:
    lines = rng.sample(range(1, 11), 10)
    for first, second in zip(lines[::2], lines[1::2], strict=True):
        a, b = rng.choices(["", "a", "b"], k=2)
        start, end = min(first, second), max(first, second) if rng.random() < 0.75 else None
        yield rng.choice(
            [
                Call(start, end, "append", (a,)),
                Call(start, end, "write", (a,)),
                Call(start, end, "cas", (a, b), rng.random() < 0.5),
                Call(start, end, "read", (), rng.choice([a, a + b])),
            ]
        )


@pytest.mark.thorough
@pytest.mark.parametrize("rules", [ALL_RULES, NO_RULES, Rule.EAGER_READS, Rule.DOMINANCE])
def test_the_verdict_is_that_of_trying_every_permutation(rules: Rule) -> None:
    rng = random.Random(rules.value)  # noqa: S311  # seeded
    for _ in range(example_count(100, 5000)):
        calls = list(random_calls(rng))
        expected = SearchStatus.FOUND if is_linearizable(calls) else SearchStatus.EXHAUSTED
        assert check(*calls, rules=rules).status is expected, calls
