"""Specs whose verdict a careless translation to TLA+ would reverse."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import (
    Formula,
    Ordered,
    Spec,
    action,
    all_of,
    always,
    any_of,
    eventually,
    fair,
    final,
    happened,
    implies,
    init,
    leads_to,
    old,
    require,
    step_invariant,
    temporal,
)


class Lift(Ordered, size=2): ...


class Rides(Spec):
    """The rider stays on floors 1 and 2, which are not the lifts 1 and 2."""

    place: Lift | Annotated[int, Interval(ge=1, le=2)]

    @init
    def start(self) -> None:
        self.place = 1

    @action(fair="weak")
    def walk(self) -> None:
        self.place = 2 if self.place == 1 else 1

    @temporal
    def rides(self, e: Lift) -> Formula:
        return eventually(lambda: self.place == e)


class Counting(Spec):
    """Fairness does not force a step that no action takes. `counter` starts with `count`."""

    counter: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.counter = 0

    @action
    def count(self) -> None:
        require(self.counter < 2)
        self.counter += 1

    @fair("weak")
    def rises(self) -> bool:
        return self.counter == old(self).counter + 1

    @final
    def over(self) -> bool:
        return self.counter >= 2

    @temporal
    def full(self) -> Formula:
        return eventually(lambda: self.counter == 3)


class Lamp(Spec):
    """Only a step that changes nothing violates the step invariant."""

    on: bool

    @init
    def start(self) -> None:
        self.on = False

    @action
    def switch_on(self) -> None:
        self.on = True

    @step_invariant
    def changes(self) -> bool:
        return self.on != old(self).on


class Blink(Spec):
    """A lamp blinks until it breaks, if it ever does. All claims hold."""

    on: bool
    broken: bool

    @init
    def start(self) -> None:
        self.on = False
        self.broken = False

    @action(fair="weak")
    def flip(self) -> None:
        require(not self.broken)
        self.on = not self.on

    @action
    def crack(self) -> None:
        require(not self.broken)
        self.broken = True

    @final
    def is_broken(self) -> bool:
        return self.broken

    @step_invariant
    def flips(self) -> bool:
        return self.broken or self.on != old(self).on

    @temporal
    def often(self) -> Formula:
        return any_of(always(eventually(lambda: happened(self.flip))), eventually(self.is_broken))

    @temporal
    def only(self) -> Formula:
        return eventually(always(lambda: not happened() or happened(self.flip)))

    @temporal
    def nothing_happens_after_the_end(self) -> Formula:
        return all_of(
            implies(eventually(self.is_broken), self.rests()),
            implies(self.rests(), eventually(self.is_broken)),
        )

    @temporal
    def only_an_endless_behaviour_keeps_flipping(self) -> Formula:
        return implies(
            eventually(always(lambda: happened(self.flip))), always(lambda: not self.broken)
        )

    @temporal
    def cracking_keeps_the_light(self, on: bool) -> Formula:
        return always(lambda: not (happened(self.crack) and self.on == on) or old(self).on == on)

    @temporal
    def a_false_premise_with_an_implication(self) -> Formula:
        return leads_to(
            implies(eventually(lambda: not self.broken or self.is_broken()), self.never()),
            lambda: self.on,
        )

    def never(self) -> Formula:
        return always(lambda: self.is_broken() and not self.broken)

    def rests(self) -> Formula:
        return always(eventually(lambda: not happened(self.flip)))
