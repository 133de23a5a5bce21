"""A lost update, with labels that are not identifiers."""

from modelcheck import Spec, Steps, invariant, process


class Likes(Spec):
    likes: int = 0
    finished: int = 0

    @process(["ann", "bob"])
    def like(self, user: str) -> Steps:
        yield "read row"
        seen = self.likes
        yield "write row"
        self.likes = seen + 1
        self.finished += 1

    @invariant
    def no_lost_update(self) -> bool:
        return self.likes == self.finished
