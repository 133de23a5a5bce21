"""Claims of every form, some of them vacuous: orders are taken, but none is sent."""

from __future__ import annotations

from typing import Annotated

from annotated_types import MaxLen

from modelcheck.lang import Spec, Symmetric, action, final, init, invariant, old, step_invariant


class Order(Symmetric, size=2):
    """A customer's order."""


class Outbox(Spec):
    saved: set[Order]
    paid: set[Order]
    sent: Annotated[list[Order], MaxLen(len(Order))]

    @init
    def start(self) -> None:
        self.saved, self.paid, self.sent = set(), set(), []

    @action
    def save(self, o: Order) -> None:
        self.saved.add(o)

    @action
    def pay(self, o: Order) -> None:
        if o in self.saved:
            self.paid.add(o)

    @final
    def quiet(self) -> bool:
        return len(self.sent) == len(Order)

    @invariant
    def sent_in_the_end(self) -> bool:
        return not self.quiet() or len(self.paid) == 1

    @invariant
    def sent_in_the_end_too(self, o: Order) -> bool:
        if not self.quiet():
            return True
        return o in self.sent

    @invariant
    def not_sent_unpaid(self, o: Order) -> bool:
        return not (o in self.sent and o not in self.paid)

    @invariant
    def sent_were_paid(self) -> bool:
        return all(o in self.paid for o in self.sent) and all(o in self.saved for o in self.paid)

    @invariant
    def paid_were_saved(self) -> bool:
        for o in Order:  # noqa: SIM110  # a loop that returns
            if o in self.paid and o not in self.saved:
                return False
        return True

    @invariant
    def nothing_else_is_sent(self) -> bool:
        for o in Order:  # a loop that returns
            if o in self.sent:
                if o not in self.saved:
                    return False
            elif o in self.paid and o not in self.saved:
                return False
        return True

    @invariant
    def no_order_is_sent_twice(self) -> bool:
        for o in self.sent:
            if self.sent.count(o) == 1:
                continue
            return o not in self.saved
        return True

    @invariant
    def by_case(self, o: Order) -> bool:
        return o in self.saved if o in self.paid else o not in self.sent or o in self.saved

    @invariant
    def nobody_is_sent_what_is_unpaid(self) -> bool:
        return not any(o not in self.paid for o in self.sent if o in self.saved)

    @invariant
    def one_of_three(self, a: Order, b: Order) -> bool:
        return a == b or a not in self.paid or b not in self.paid or len(self.paid) > 1

    @invariant
    def never_later(self, o: Order) -> bool:
        return len(self.sent) < len(Order) or o not in self.paid or o in self.saved

    @step_invariant
    def stays_sent(self, o: Order) -> bool:
        return o not in old(self).sent or o in self.sent

    @step_invariant
    def stays_paid(self, o: Order) -> bool:
        return o not in old(self).paid or o in self.paid
