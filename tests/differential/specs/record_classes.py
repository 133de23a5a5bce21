"""Dataclass messages with equal fields, which only their classes distinguish."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Annotated, NamedTuple

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, Symmetric, action, cover, init, invariant, require


class Node(Symmetric, size=2):
    """A node that asks and answers."""


class Rank(Ordered, size=2):
    """The rank of a bid."""


@dataclass(frozen=True)
class Question:
    """A node asks another."""

    source: Node
    target: Node


@dataclass(frozen=True)
class Answer:
    """A node answers another."""

    source: Node
    target: Node
    at: Annotated[int, Interval(ge=0, le=1)] = 0


@dataclass(frozen=True, order=True)
class Bid:
    """An ordered record."""

    rank: Rank
    more: Annotated[int, Interval(ge=0, le=1)] = 0


class Note(NamedTuple):
    """A record with a nested record."""

    of: Question | Answer
    bid: Bid


class Talk(Spec):
    """Questions and answers between the same two nodes share one set."""

    network: set[Question | Answer]
    best: Bid | None
    notes: set[Note]

    @init
    def start(self) -> None:
        self.network = set()
        self.best = None
        self.notes = set()

    @action
    def ask(self, a: Node, b: Node) -> None:
        self.network.add(Question(a, b))

    @action
    def answer(self, question: Question) -> None:
        require(question in self.network)
        require(len(self.network) < 3)
        self.network.add(Answer(question.source, question.target))

    @action
    def repeat(self, answer: Answer) -> None:
        require(answer in self.network)
        self.network.discard(answer)
        self.network.add(replace(answer, at=1))

    @action
    def bid(self, r: Rank) -> None:
        bid = max(Bid(r), Bid(r, more=1 if len(self.network) > 1 else 0))
        require(self.best is None or bid > self.best)
        self.best = bid

    @action
    def note(self) -> None:
        require(len(self.notes) == 0 and self.best is not None)
        for each in self.network:
            match each:
                case Question(source, _):
                    self.notes.add(Note(Question(source, source), self.best))
                case Answer():
                    self.notes.add(Note(each, self.best))

    @invariant
    def no_answer_is_a_question(self) -> bool:
        return not any(each in self.asked() for each in self.network if isinstance(each, Answer))

    def asked(self) -> frozenset[Question | Answer]:
        return frozenset(Question(each.source, each.target) for each in self.network)

    @invariant
    def answers_come_late(self) -> bool:
        """Violated."""
        best = max((each.bid for each in self.notes), default=Bid(min(Rank)))
        return all(Answer(n, n, at=best.more) not in self.network for n in Node)

    @cover
    def both(self) -> bool:
        return any(
            Answer(each.source, each.target) in self.network
            for each in self.network
            if isinstance(each, Question)
        )
