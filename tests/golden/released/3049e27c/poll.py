"""Counters and strings, for every N."""

from typing import Annotated, Final, Literal

from annotated_types import Interval

from modelcheck import Spec, action, assume, final, invariant, require

N: Final[int] = 3
QUORUM: Final[int] = N // 2 + 1


class Poll(Spec):
    yes: Annotated[int, Interval(ge=0, le=N)] = 0
    no: Annotated[int, Interval(ge=0, le=N)] = 0
    phase: Literal["voting", "counted"] = "voting"
    sign: str = "VOTING"

    @assume
    def positive(self) -> bool:
        return N >= 1

    @action
    def vote(self, agrees: bool) -> None:
        require(self.yes + self.no < N)
        if agrees:
            self.yes += 1
        else:
            self.no += 1

    @action
    def count(self) -> None:
        require(self.yes >= QUORUM or self.no >= QUORUM)
        self.phase = "counted"
        self.sign = self.phase.upper()

    @invariant(lemma=True)
    def one_vote_each(self) -> bool:
        return self.yes + self.no <= N

    @invariant
    def one_winner(self) -> bool:
        return self.yes < QUORUM or self.no < QUORUM

    @final
    def over(self) -> bool:
        return True
