"""Every consumer of every lazy iterator agrees with CPython, if a later item raises or is disabled.

The stages of the action fuzzer make the comparison.  They accept an extra error only where
`prefetched_generators` declares one, so these cases also show that it misses none.
"""

from __future__ import annotations

from dataclasses import replace

import pytest
from fuzz.batch.batches import generate_batch
from fuzz.batch.campaign import check_batch
from fuzz.batch.grammars import GRAMMARS
from fuzz.batch.stage import Agreement, Disagreement
from support.oracles.tlc import needs_tlc

pytestmark = pytest.mark.thorough_except("test_next_skips_a_later_choice_without_options")

GENERATORS = {
    "raises": "(self.xs[n] for n in range(3))",
    "filter raises": "filter(lambda n: self.xs[n] < 2, range(3))",
    "no options": "(oneof(range(len(self.xs) - n)) for n in range(3))",
}
ITERATORS = (
    "{0}",
    "chain([1], {0})",
    "chain({0}, [1])",
    "chain.from_iterable([x] for x in {0})",
    "chain.from_iterable([{0}])",
    "chain.from_iterable({0} for _ in range(2))",
    "({0} if self.xs else (y for y in range(2)))",
    "self.CASE_each({0})",
    "[*{0}]",
    "(y for _, y in enumerate({0}))",
    "(y for _, y in zip([1], {0}))",
    "(y for y, _ in zip({0}, [1]))",
    "(y for _, y in zip(range(3), {0}, strict=True))",
    "map(max, [1], {0})",
    "islice({0}, 1)",
    "takewhile(lambda y: y < 1, {0})",
    "dropwhile(lambda y: y < 1, {0})",
    "accumulate({0})",
    "(y for y, _ in pairwise({0}))",
    "(y for y, _ in combinations({0}, 2))",
)
CONSUMERS = (
    "self.out = sum({0})",
    "self.out = len([x for x in {0}])",
    "self.out = max({0}, default=0)",
    "self.out = int(any(x >= 0 for x in {0}))",
    "self.out = int(1 in {0})",
    "self.out = int(self.CASE_has({0}))",
    "self.out = int({{0, 1}}.isdisjoint({0}))",
    "self.out = int({{2}}.issuperset({0}))",
    "self.out = int({{0}}.issubset({0}))",
    "self.out = len({{0}}.intersection({0}))",
    "self.out = len({{0}}.union({0}))",
    "self.out = next((x for x in {0}), 5)",
    "self.out = sum(2 // (x - 1) for x in {0})",
    "self.out = sum(oneof(range(x)) for x in {0})",
    "for x in {0}:\n        self.out = x",
    "for x in {0}:\n        self.out = x\n        break",
    "for x in {0}:\n        self.out = x\n        if x:\n            return",
    "for x in {0}:\n        require(x == 0)",
    "for x in {0}:\n        self.out = 2 // (x - 1)",
    "kept = [0]\n    kept.extend({0})\n    self.out = len(kept)",
)
HELPERS = {
    "CASE_has": "def CASE_has(self, items: Iterable[int]):\n    return any(x < 2 for x in items)",
    "CASE_each": "def CASE_each(self, items: Iterable[int]):\n    for x in items:\n        yield x",
}
LISTS = ("[]", "[0]", "[1]", "[0, 1]", "[2, 0]", "[0, 1, 2]", "[1, 1, 0, 2]")


def agreements(bodies, stages) -> int:
    """Assert that no stage disagrees on the actions with these bodies, and count the others."""
    cases = {}
    for number, body in enumerate(bodies):
        helpers = [text for name, text in HELPERS.items() if name in body]
        text = "\n".join([f"@action\ndef CASE(self) -> None:\n    {body}", *helpers])
        cases[f"case{number}"] = text.replace("CASE", f"case{number}")
    grammar = GRAMMARS["operations"]
    header = f"from collections.abc import Iterable\n{grammar.header}"
    batch = generate_batch(replace(grammar, header=header), "", 0)
    states = tuple({**batch.states[0], "xs": items} for items in LISTS)
    results = [*check_batch(replace(batch, cases=cases, states=states), stages)]
    wrong = [
        f"{stage}: {result.kind}\n{cases[name]}\n{result.details}"
        for stage, name, result in results
        if isinstance(result, Disagreement)
    ]
    assert not wrong, "\n\n".join(wrong)
    return sum(stage in stages and isinstance(result, Agreement) for stage, _, result in results)


def test_next_skips_a_later_choice_without_options():
    body = f"self.out = next({GENERATORS['no options']})"
    assert agreements([body], ["normal", "native"]) == 2


@pytest.mark.parametrize("generator", GENERATORS)
@pytest.mark.parametrize("iterator", ITERATORS)
def test_each_consumer_agrees_with_cpython(iterator, generator):
    items = iterator.format(GENERATORS[generator])
    bodies = [consumer.format(items) for consumer in CONSUMERS]
    compared = agreements(bodies, ["normal", "native", "one-size"])
    if generator == "no options":
        # The formulas of a split loop have these steps, but its replay makes all choices at once.
        bodies = [body for body in bodies if not body.endswith(("break", "return"))]
    compared += agreements(bodies, ["every-size"])
    # Of the functions, only `chain` compiles with a choice.
    assert compared or (generator == "no options" and "chain(" not in iterator)


@needs_tlc
def test_the_export_takes_a_negative_length_for_zero():
    """TLC fails on a function with the domain `1..-2` if it has not evaluated that yet."""
    lists = (
        "[1] * (len(self.xs) - 4)",
        "[n + 1 for n in range(len(self.xs) - 4)]",
        "[n + 1 for n in range(3, len(self.xs))]",
        "list(range(0, len(self.xs) - 9, 2))",
        "list(range(-9, -len(self.xs), -2))",
        "[x for x, _ in pairwise(self.xs)]",
    )
    bodies = [f"self.out = len([*zip([1, 1], {items} + self.xs)])" for items in lists]
    assert agreements(bodies, ["export"]) == len(bodies)
