"""Each guarantee agrees with a naive transcription of its definition, on generated executions."""

from __future__ import annotations

from collections import Counter
from inspect import signature
from itertools import product
from random import Random
from typing import Any, get_args

import pytest
from support.fuzzing import example_count
from support.oracles.naive_guarantees import Event, broadcast_guarantees, consensus_guarantees

from modelcheck.guarantees import (
    BroadcastGuarantee,
    BroadcastHistory,
    ConsensusGuarantee,
    ConsensusHistory,
)
from modelcheck.lang import Formula

PROCESSES = range(3)


def broadcast_events(random: Random) -> list[Event]:
    """Return an execution in which most deliveries are legal, so that both verdicts are common."""
    events: list[Event] = []
    unsent, sent, sloppiness = [*range(4)], [], random.choice((0, 0.1, 0.4))
    for _ in range(random.randint(1, 14)):
        p, dice = random.choice(PROCESSES), random.random()
        new = [m for m in sent if Event("deliver", p, m) not in events]
        if dice < 0.07:
            events.append(Event("crash", p))
        elif dice < 0.3 and unsent:
            sent.append(unsent.pop(random.randrange(len(unsent))))
            events.append(Event("broadcast", p, sent[-1]))
        elif random.random() < sloppiness:
            events.append(Event("deliver", p, random.randrange(4)))
        elif new:
            events.append(Event("deliver", p, random.choice((new[0], *new))))
    return events


def consensus_events(random: Random) -> list[Event]:
    kinds = random.choices(("propose", "decide", "crash"), (3, 4, 1), k=random.randint(1, 8))
    return [Event(kind, random.choice(PROCESSES), random.randrange(2)) for kind in kinds]


def sample(claim: Any) -> Any:
    """Evaluate the conditions of a formula in the current state."""
    return (claim.word, [*map(sample, claim.claims)]) if isinstance(claim, Formula) else claim()


def truths(samples: list[Any]) -> list[bool]:
    """Return the truth of a formula at each position of a trace that ends in stuttering."""
    if isinstance(samples[0], bool):
        return samples
    word, operands = samples[0]
    parts = [truths([each[1][n] for each in samples]) for n in range(len(operands))]
    if word == "implies":
        return [not a or b for a, b in zip(*parts, strict=True)]
    return [{"always": all, "eventually": any}[word](parts[0][n:]) for n in range(len(samples))]


@pytest.mark.parametrize(
    ("cls", "names", "generate", "naive"),
    [
        (BroadcastHistory, get_args(BroadcastGuarantee), broadcast_events, broadcast_guarantees),
        (ConsensusHistory, get_args(ConsensusGuarantee), consensus_events, consensus_guarantees),
    ],
    ids=["broadcast", "consensus"],
)
def test_each_guarantee_agrees_with_its_definition(
    cls: Any, names: tuple[str, ...], generate: Any, naive: Any
) -> None:
    random, seen = Random(30), Counter[tuple[str, bool]]()  # noqa: S311  # test data
    for _ in range(example_count(400, 20_000)):
        events, crashed = generate(random), set[int]()
        promises = random.sample(names, random.choice((1, 2, len(names))))
        history = cls(PROCESSES, promises, lambda p, crashed=crashed: p not in crashed)
        traces: dict[tuple[str, tuple[int, ...]], list[Any]] = {
            (name, arguments): []
            for name in promises
            for arguments in product(
                PROCESSES, repeat=len(signature(getattr(history, name)).parameters)
            )
        }
        for end, event in enumerate(events, start=1):
            if event.kind == "crash":
                crashed.add(event.process)
            else:
                getattr(history, event.kind)(event.process, event.value)
            if end < len(events) and random.random() < 0.6:
                continue  # the step has more events
            claimed = dict.fromkeys(promises, True)
            for (name, arguments), trace in traces.items():
                result = getattr(history, name)(*arguments)
                if isinstance(result, Formula):
                    trace.append(sample(result))
                    result = truths(trace)[0]
                claimed[name] &= result
            expected = naive(events[:end], PROCESSES)
            assert claimed == {name: expected[name] for name in promises}, events[:end]
            seen.update(claimed.items())
    assert min(seen[each] for each in product(names, (False, True))) >= 5
