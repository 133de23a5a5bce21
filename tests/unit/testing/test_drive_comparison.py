"""What an implementation may return for a value of the spec (see `Drives`)."""

from __future__ import annotations

from collections import Counter, OrderedDict, deque
from enum import Enum
from typing import NamedTuple

import pytest
from unit.testing.specs.driven import Job, Kind, Worker

from modelcheck.engines.python.value_conversion import StoredText, to_value
from modelcheck.testing.driving.binding import Comparison

ONE, TWO = Worker
JOB = Job(ONE, Kind.READ)


class Mode(Enum):
    READ = 7


class Reply(NamedTuple):
    worker: Worker
    kind: Kind


CASES = [  # the spec's value, what stands for it, and what does not
    (1, [1, True], [2, "1", None]),
    (None, [None], [0, "None", []]),
    (StoredText("ab"), ["ab"], ["a", ["a", "b"]]),
    (ONE, [ONE, "Worker1"], [TWO, "Worker2", 0, 1]),
    (Kind.READ, [Kind.READ, Mode.READ, "READ", "r"], [Kind.WRITE, "WRITE", "w", 0]),
    ({ONE, TWO}, [["Worker2", ONE], {ONE: 0, TWO: 0}.keys()], [[ONE, ONE], [ONE, TWO, TWO], [ONE]]),
    (set(), [[], set()], ["", None, {ONE}]),
    ([1, 2], [(1, 2), deque([1, 2])], [[2, 1], {1, 2}, [1], [1, 2, 3], {1: 0, 2: 0}]),
    ([(1, 2), (0, 3)], [OrderedDict({1: 2, 0: 3})], [{0: 3, 1: 2}]),
    ((1, ONE), [[1, "Worker1"]], [(ONE, 1), (1,)]),
    (
        JOB,
        [JOB, ("Worker1", "r"), {"kind": "READ", "worker": ONE}],
        [Reply(*JOB), Job(TWO, Kind.READ), {"worker": ONE}, {**JOB._asdict(), "more": 1}],
    ),
    (
        {ONE: 1, TWO: 0},
        [{"Worker2": 0, "Worker1": 1}, Counter([ONE])],
        [{ONE: 1}, {ONE: 0, TWO: 1}, Counter([ONE, TWO]), Counter(), [ONE, TWO]],
    ),
    (Counter([ONE, ONE]), [[ONE, "Worker1"], {ONE: 2, TWO: 0}], [[ONE], {ONE: 1}, [ONE, TWO]]),
]


@pytest.mark.parametrize(("value", "equal", "different"), CASES)
def test_a_value_matches_its_representations_and_nothing_else(value, equal, different):
    comparison = Comparison({"Kind": Kind, "Worker": Worker, "Job": Job})
    matching = [each for each in (*equal, *different) if comparison.matches(to_value(value), each)]
    assert matching == equal
