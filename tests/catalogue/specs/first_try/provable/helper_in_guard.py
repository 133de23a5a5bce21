"""A helper with a comprehension gives the domain of a second parameter."""

from modelcheck import Spec, action, final, invariant, require

SEATS = ["1A", "1B"]
USERS = ["ann", "bob"]


class Seats(Spec):
    seat: dict[str, str] = {}

    def free_seats(self) -> set[str]:
        return set(SEATS) - {s for s in self.seat.values()}

    @action
    def hold(self, user: str, seat: str):
        require(user in USERS and user not in self.seat)
        require(seat in self.free_seats())
        self.seat[user] = seat

    @invariant
    def one_owner(self):
        return len(set(self.seat.values())) == len(self.seat)

    @final
    def full(self):
        return len(self.seat) == 2
