"""Decide the guarantees of consensus on each process's proposals and decisions.

`history.py` and `claims/histories.py` call `judge_consensus`.  A run may have many instances of
consensus, such as the slots of a replicated log, and a guarantee must hold in each:

    validity            A decided value was proposed, and not only as a result of that decision.
    integrity           No process decides twice.
    agreement           No two correct processes decide differently.
    uniform_agreement   No two processes decide differently, even if they crash.
    termination         Every correct process decides, once any process has an event.

A process is *correct* unless it crashed, or is one of `Run.senders` and never decides.

Suppose that `a` proposes 1, decides 1 and crashes, `b` proposes 2 and decides 2, and `c` logs
nothing.  Then `uniform_agreement` is violated; `agreement` holds, but trivially, as only one
correct process decides; and `termination` is outstanding for `c`, or violated if the run is
complete.

No verdict may depend on an order between the events of different processes, which a log does not
have.  `judge.py` explains the form `violation(...) or self.holds(...)`.

Tests: `tests/differential/conformance/test_log_guarantees.py`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator
from itertools import islice

from modelcheck.conformance.classify.judge import Judge, Wording, violation
from modelcheck.conformance.classify.run import (
    Event,
    Judgement,
    Process,
    Run,
    Witness,
    all_events,
)


def judge_consensus(run: Run) -> dict[str, Judgement]:
    """Return the verdict on each guarantee, which must hold in every instance.

    Every run must give all the names, even an empty one, from which `promises.check_known`
    learns the valid `--promises`.  `claims/histories.py` looks up verdicts by the names of the
    claims in `modelcheck/guarantees/consensus.py`, so the two must agree.
    """
    return _Consensus(run).judge()


class _Consensus(Judge):
    def __init__(self, run: Run) -> None:
        wording = Wording(run, input_verb="proposed", output_verb="decided", output_noun="decision")
        super().__init__(run, wording)
        self.decisions: defaultdict[Hashable, list[Event]] = defaultdict(list)
        """The decisions of each instance that has any."""
        self.starts: dict[Hashable, Event] = {}
        """For each instance, an event that shows that it began: a decision, or else a proposal."""
        for event in all_events(run.sequences):
            if event.is_output:
                self.decisions[event.instance].append(event)
            else:
                self.starts.setdefault(event.instance, event)
        self.starts |= {instance: events[0] for instance, events in self.decisions.items()}

    def judge(self) -> dict[str, Judgement]:
        # Any decision tests validity and integrity, so they are never trivial and need no reason.
        unbroken = self.holds(self.decisions.values(), reason="")
        return {
            "validity": self.validity() or unbroken,
            "integrity": violation(self.second_decisions()) or unbroken,
            "agreement": self.agreement(),
            "uniform_agreement": self.uniform_agreement(),
            "termination": self.termination(),
        }

    def agreement(self) -> Judgement:
        comparisons = (len(deciders - self.crashed) > 1 for deciders in self.deciders())
        reason = "no two correct processes decide"
        return violation(self.conflicts(self.correct)) or self.holds(comparisons, reason)

    def uniform_agreement(self) -> Judgement:
        comparisons = (deciders & self.crashed for deciders in self.deciders() if len(deciders) > 1)
        reason = self.if_crashed("no crashed process decides beside another")
        return violation(self.conflicts(self.run.sequences)) or self.holds(comparisons, reason)

    def second_decisions(self) -> Iterator[Witness]:
        for first, second in self.repeated(lambda event: event.instance, self.outputs):
            yield Witness(
                f"{self.wording.did(first)}, and then {self.wording.value(second)}", (first, second)
            )

    def validity(self) -> Judgement | None:
        """Judge the decisions that no proposal justifies; return `None` if there are none."""
        unjustified = self.unjustified_outputs()
        if (cycle := unjustified.cycle) is not None:
            # Every logged proposal of the value depends on a decision in the cycle.  But unlike a
            # message, a value may have several proposers, and another may not be logged yet.
            return Judgement("violated" if self.run.is_complete else "outstanding", (cycle,))
        return self.judge_missing(
            unjustified.orphans,
            lambda event: f"{self.wording.did(event)}, but no proposal of it is logged",
        )

    def conflicts(self, processes: Collection[Process]) -> Iterator[Witness]:
        """Yield different decisions of two of the `processes`: at least one pair, if any exists.

        Comparing all pairs would be quadratic.  If any two decisions conflict, then some decision
        conflicts with the first, or with the first of another value.  The first alone is not
        enough, since a process may decide twice: in a:1, a:2, b:1, only a:2 and b:1 conflict.
        """
        for decisions in self.decisions.values():
            events = [event for event in decisions if event.process in processes]
            differing = (event for event in events if event.value != events[0].value)
            for one in (*events[:1], *islice(differing, 1)):
                for other in events:
                    if one.process != other.process and one.value != other.value:
                        yield Witness(self.wording.contrast(one, other), (one, other))

    def deciders(self) -> Iterator[set[Process]]:
        """Yield the processes that decide, for each instance that has a decision."""
        return ({event.process for event in events} for events in self.decisions.values())

    def termination(self) -> Judgement:
        """Judge whether every correct process decides in each instance that has begun."""

        def undecided(start: Event) -> Iterator[Process]:
            deciders = {event.process for event in self.decisions.get(start.instance, ())}
            return (process for process in self.correct if process not in deciders)

        def explain(start: Event) -> str:
            return self.wording.unanswered(start, undecided(start), "decided")

        # A process may be named 0, so test for an item and not for its truth.
        unfinished = [
            start for start in self.starts.values() if any(True for _ in undecided(start))
        ]
        return self.judge_missing(unfinished, explain) or self.holds(
            [self.correct], "no process is correct"
        )
