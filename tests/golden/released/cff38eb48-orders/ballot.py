"""No sort is symmetric, and votes that tie have the same value."""

from typing import NamedTuple

from modelcheck import Spec, action, invariant, require, variant


class Vote(NamedTuple):
    term: int
    value: int


class Ballot(Spec):
    votes: dict[int, Vote] = {}
    chosen: int = 0

    def choose(self) -> int:
        return max(self.votes.values(), key=lambda vote: vote.term).value

    @action
    def receive(self, sender: int, term: int) -> None:
        require(sender in range(2) and term in range(3))
        self.votes[sender] = Vote(term, term + 1)
        self.chosen = self.choose()

    @invariant
    def is_newest(self) -> bool:
        return all(vote.value <= self.chosen for vote in self.votes.values())

    @invariant
    def is_even_if_large(self) -> bool:
        return self.chosen < 5 or self.chosen % 2 == 0


@variant(breaks="is_newest")
class Oldest(Ballot):
    """No order matters here either."""

    def choose(self) -> int:
        return min(self.votes.values(), key=lambda vote: vote.term).value


@variant(breaks="is_newest")
class First(Ballot):
    """The order of the votes matters."""

    def choose(self) -> int:
        return next(iter(self.votes.values())).value
