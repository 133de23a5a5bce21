"""Specs for the safety checks that decide liveness on an acyclic graph."""

from modelcheck.lang import (
    Formula,
    Monotonic,
    Spec,
    Symmetric,
    action,
    all_of,
    always,
    constraint,
    eventually,
    fair,
    final,
    happened,
    implies,
    init,
    leads_to,
    old,
    one,
    oneof,
    possible,
    require,
    temporal,
)


class Node(Symmetric, size=3): ...


class Round(Monotonic): ...


FIRST = one(Node)


class Finishing(Spec):
    """Every node starts and finishes, so every step leads one level deeper."""

    started: set[Node]
    done: set[Node]

    @init
    def begin(self) -> None:
        self.started = set()
        self.done = set()

    @action
    def start(self, p: Node) -> None:
        self.started.add(p)

    @action(fair="weak")
    def finish(self, p: Node) -> None:
        require(p in self.started)
        self.done.add(p)

    def ends(self, p: Node) -> Formula:
        return leads_to(lambda: p in self.started, lambda: p in self.done)

    @temporal
    def claim(self, p: Node) -> Formula:
        return self.ends(p)


class Compound(Finishing):
    def ends_unless(self, p: Node, q: Node) -> Formula:
        return implies(lambda: p != q, self.ends(p))

    def others_end(self, q: Node) -> Formula:
        return all_of(*(self.ends_unless(p, q) for p in Node))

    @temporal
    def claim(self, q: Node) -> Formula:
        return all_of(
            self.others_end(q),
            eventually(always(lambda: self.started == self.done)),
            always(eventually(lambda: self.started == self.done)),
            leads_to(lambda: q in self.started, always(lambda: q in self.done)),
        )


class Shortcut(Finishing):
    """Acyclic, but a step may stay within its level."""

    @action
    def rush(self, p: Node) -> None:
        self.started.add(p)
        self.done.add(p)


class Restarts(Finishing):
    """The only cycles go back to the initial state, which is packed as zero."""

    @action(fair="weak")
    def reset(self) -> None:
        require(len(self.done) == 3)
        self.started = set()
        self.done = set()

    @action(fair="weak")
    def start(self, p: Node) -> None:
        self.started.add(p)

    @temporal
    def claim(self) -> Formula:
        return eventually(always(lambda: len(self.done) == 3))


class Escapes(Finishing):
    """No terminal state is pending, since the antecedent does not last."""

    @temporal
    def claim(self, p: Node) -> Formula:
        return leads_to(lambda: p in self.started - self.done, lambda: len(self.done) == 3)


class Stuck(Finishing):
    @temporal
    def claim(self, p: Node) -> Formula:
        return leads_to(lambda: bool(self.done), lambda: p in self.done)


class NamesANode(Finishing):
    """The claim is less symmetric than the actions."""

    @temporal
    def claim(self) -> Formula:
        return leads_to(lambda: bool(self.done), lambda: FIRST in self.done)


class LosesTheChance(Finishing):
    """The antecedent of an escaping step is about the steps from its source."""

    @temporal
    def claim(self, p: Node) -> Formula:
        return leads_to(lambda: possible(self.finish, p), lambda: len(self.done) == 3)


class StepRaises(Finishing):
    @action
    def divide(self) -> None:
        require(3 // len(self.done) == 0)


class ReadsTheStep(Finishing):
    @temporal
    def claim(self, p: Node) -> Formula:
        return leads_to(lambda: happened(self.finish, p), lambda: len(self.done) == 3)


class Raises(Finishing):
    """The goal raises only where the antecedent is false."""

    @temporal
    def claim(self) -> Formula:
        return leads_to(lambda: bool(self.done), lambda: 3 // len(self.done) > 0)


class RaisesLate(Finishing):
    """The goal raises once all have started, which a limit may leave unexpanded."""

    @temporal
    def claim(self) -> Formula:
        return leads_to(lambda: True, lambda: len(self.done) // (3 - len(self.started)) >= 0)


class RaisesOutside(RaisesLate):
    """It raises only in an excluded state, which precedes the last levels."""

    @constraint(within=True)
    def few(self) -> bool:
        return len(self.started) < 3

    @action
    def start(self, p: Node) -> None:
        require(not self.done)
        self.started.add(p)


class NeverTriggered(Finishing):
    @fair("weak")
    def undoing(self) -> bool:
        return len(self.done) < len(old(self).done)

    @temporal
    def claim(self, p: Node) -> Formula:
        return leads_to(lambda: p in self.done - self.started, lambda: not self.done)


class FairSet(Finishing):
    @action
    def finish(self, p: Node) -> None:
        require(p in self.started)
        self.done.add(p)

    @fair("weak")
    def finishing(self, p: Node) -> bool:
        return happened(self.finish, p)


class NarrowFairSet(FairSet):
    """The action of the set stays enabled, but its later steps are not in the set."""

    @fair("weak")
    def finishing(self, p: Node) -> bool:
        return happened(self.finish, p) and len(self.done) == 1


class FairToOthers(FairSet):
    """The fairness is less symmetric than the actions."""

    @fair("weak")
    def finishing(self, p: Node) -> bool:
        return happened(self.finish, p) and (p != FIRST or len(self.started) == 3)


class ForcedFault(FairSet):
    @action(fault=True)
    def finish(self, p: Node) -> None:
        require(p in self.started)
        self.done.add(p)


class Bounded(Finishing):
    """The only fair step of some states leaves the constraint."""

    @constraint(within=True)
    def few(self) -> bool:
        return len(self.done) < 2


class NoFairEnd(Finishing):
    @constraint(within=True)
    def none(self) -> bool:
        return not self.done


class Token(Spec):
    """Passing the token changes the state, but not its orbit."""

    holder: Node
    is_used: bool

    @init
    def begin(self) -> None:
        self.holder = oneof(Node)
        self.is_used = False

    @action
    def hand(self, p: Node) -> None:
        require(not self.is_used)
        self.holder = p

    @action(fair="weak")
    def use(self, p: Node) -> None:
        require(p == self.holder)
        self.is_used = True

    @temporal
    def claim(self) -> Formula:
        return eventually(lambda: self.is_used)


class Rises(Spec):
    """A step returns to the same state, shifted."""

    round: Round
    is_over: bool

    @init
    def begin(self) -> None:
        self.round = Round(0)
        self.is_over = False

    @action(fair="weak")
    def advance(self) -> None:
        require(not self.is_over)
        self.round += 1

    @temporal
    def claim(self) -> Formula:
        return eventually(lambda: self.is_over)


class Passes(Rises):
    """Terminates, but the claim is about every round."""

    @action(fair="weak")
    def advance(self) -> None:
        require(not self.is_over)
        self.round += 1
        self.is_over = True

    @temporal
    def claim(self, r: Round) -> Formula:
        return leads_to(lambda: self.round == r, lambda: self.is_over)


class Grows(Spec):
    """Outgrows its first layout."""

    n: int = 0
    is_jammed: bool = False

    @action(fair="weak")
    def step(self) -> None:
        require(self.n < 1500 and not self.is_jammed)
        self.n += 1

    @final
    def anywhere(self) -> bool:
        return True

    @temporal
    def claim(self) -> Formula:
        return eventually(lambda: self.n == 1500)


class JamsEarly(Grows):
    @action
    def jam(self) -> None:
        require(self.n == 3)
        self.is_jammed = True


class Crashes(Finishing):
    """A node that crashes does not finish, and the claim excuses it."""

    down: set[Node] = set()
    crashed: set[Node] = set()

    @action(fault=True)
    def crash(self, p: Node) -> None:
        require(p not in self.crashed)
        self.down.add(p)
        self.crashed.add(p)

    @action(fair="weak")
    def finish(self, p: Node) -> None:
        require(p in self.started and p not in self.down)
        self.done.add(p)

    def catches_up(self, p: Node) -> Formula:
        return always(eventually(lambda: p not in self.started or p in self.done))

    @temporal
    def claim(self, p: Node) -> Formula:
        return implies(always(lambda: p not in self.down), self.catches_up(p))


class Recovers(Crashes):
    @action
    def recover(self, p: Node) -> None:
        self.down.discard(p)

    @temporal
    def claim(self, p: Node) -> Formula:
        return implies(eventually(always(lambda: p not in self.down)), self.catches_up(p))


class ForgetsAndCounts(Recovers):
    """A node that has recovered never finishes, although the claim expects it to."""

    @action(fair="weak")
    def finish(self, p: Node) -> None:
        require(p in self.started and p not in self.crashed)
        self.done.add(p)


class ForgetsWhileDown(ForgetsAndCounts):
    """The premise is true in a pending terminal state, but not on any path to it."""

    @temporal
    def claim(self, p: Node) -> Formula:
        return implies(always(lambda: p not in self.down), self.catches_up(p))


class AllCrash(Crashes):
    """The premise is true at first, but on no fair behaviour."""

    @action(fair="weak")
    def crash(self, p: Node) -> None:
        require(p not in self.crashed)
        self.down.add(p)
        self.crashed.add(p)


class AllCrashAndRecover(AllCrash):
    """The premise is also true at the end."""

    @action(fair="weak")
    def recover(self, p: Node) -> None:
        self.down.discard(p)


class PremiseIsLost(Finishing):
    """A node is busy at some time, but in no terminal state."""

    @temporal
    def claim(self, p: Node) -> Formula:
        return implies(
            eventually(lambda: p in self.started and p not in self.done),
            always(eventually(lambda: len(self.done) > 1)),
        )
