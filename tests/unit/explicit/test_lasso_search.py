"""The search for runs, by hand: a graph is a text such as "0-1: p, 1-0".

Each step has the conditions `p` and `q` that are true when it has been taken, and the fair sets `S`
and `T` that it is in.  "0-0: p" says what is true in state 0 where no step led there, and "0: S"
that a step of S begins in it that is not among these.  Runs begin in state 0.
"""

from __future__ import annotations

from dataclasses import dataclass

import pytest

from modelcheck.explicit.liveness.automata.emptiness import EmptinessCheck, find_lasso
from modelcheck.explicit.liveness.automata.fairness import fairness_masks
from modelcheck.explicit.liveness.automata.graph import StateLasso, positions_of
from modelcheck.semantics.ltl.formula import (
    Always,
    Conjunction,
    Disjunction,
    Eventually,
    Implies,
    Proposition,
)
from modelcheck.semantics.ltl.lasso import Lasso, Position

p, q = Proposition(0), Proposition(1)
FALSE = Disjunction(())


@dataclass(frozen=True)
class Written:
    """A graph as it is written."""

    said: dict[str, str]
    starts = (0,)

    def ways(self, state: int) -> list[int]:
        steps = [tuple(map(int, each.split("-"))) for each in self.said if "-" in each]
        return [after for before, after in steps if before == state != after]

    def truths(self, before: int, after: int) -> int:
        return bits(self.said.get(f"{before}-{after}", ""), "pq")

    def taken(self, before: int, after: int) -> int:
        return bits(self.said[f"{before}-{after}"], "ST")

    def possible(self, state: int) -> int:
        begin = [text for name, text in self.said.items() if name.split("-")[0] == str(state)]
        return bits("".join(begin), "ST")


def bits(text: str, names: str) -> int:
    return sum(1 << number for number, name in enumerate(names) if name in text)


def graph(text: str) -> Written:
    parts = [each.partition(":") for each in text.split(", ")]
    return Written({name: said for name, _, said in parts})


def test_a_run_without_fairness_may_end_at_once() -> None:
    assert find_lasso(Eventually(p), (), graph("0-1: p")) == StateLasso((0,), 0)


def test_a_run_ends_where_fairness_lets_it() -> None:
    steps = graph("0-1: S, 1-2: S, 2-0: q")
    assert find_lasso(Eventually(p), ("weak",), steps) == StateLasso((0, 1, 2), 2)


def test_a_run_does_not_end_where_a_fair_step_leads_out_of_the_graph() -> None:
    assert find_lasso(Eventually(p), ("weak",), graph("0-1: S, 1: S")) is None


def test_a_run_that_ends_repeats_the_moment_without_a_step() -> None:
    steps = graph("0-1: pS")
    assert positions_of(StateLasso((0, 1), 1), steps) == Lasso(
        (Position(0, 0, 1), Position(1, 1, 0), Position(0)), 2
    )
    assert find_lasso(Eventually(Always(p)), ("weak",), steps) == StateLasso((0, 1), 1)
    assert find_lasso(Eventually(p), ("weak",), steps) is None


def test_the_step_that_first_leads_to_a_loop_is_not_in_it() -> None:
    steps = graph("0-1: p, 1-2, 2-1")
    run = StateLasso((0, 1, 2), 1)
    assert positions_of(run, steps) == Lasso(
        (Position(0), Position(1), Position(0), Position(0)), 2
    )


def test_strong_fairness_asks_for_more_than_weak() -> None:
    """In state 0 one can go round by S, or leave by T, which is impossible in state 1."""
    leaves = Eventually(p)
    steps = graph("0-1: S, 1-0: S, 0-2: pT")
    assert find_lasso(leaves, ("weak", "weak"), steps) == StateLasso((0, 1), 0)
    assert find_lasso(leaves, ("weak", "strong"), steps) is None


def test_a_loop_may_avoid_the_states_where_a_strong_set_is_possible() -> None:
    steps = graph("0-1: S, 1-0: S, 1-2: S, 2-1: S, 0: T")
    assert find_lasso(Eventually(p), ("weak", "strong"), steps) == StateLasso((0, 1, 2), 1)


def test_a_loop_that_is_left_when_strong_sets_are_avoided_must_break_the_formula_too() -> None:
    """Only in state 2 `p` is false, and there T is possible and never taken."""
    steps = graph("0-0: p, 0-1: pS, 1-0: pS, 1-2: S, 2-1: pS, 2: T")
    assert find_lasso(Eventually(Always(p)), ("weak", "weak"), steps) == StateLasso((0, 1, 2), 1)
    assert find_lasso(Eventually(Always(p)), ("weak", "strong"), steps) is None


def test_a_loop_has_all_that_fairness_and_the_formula_ask_for() -> None:
    """A fair run that is in 1 and in 2 again and again goes through 0 in between."""
    steps = graph("0-1: pS, 1-0: S, 0-2: qS, 2-0: S, 0-3: T, 3-0")
    often = Conjunction((Always(Eventually(p)), Always(Eventually(q))))
    run = find_lasso(Implies(often, FALSE), ("weak", "strong"), steps)
    assert run is not None
    assert run.loop == 0
    assert sorted(run.states) == [0, 0, 0, 1, 2, 3]


def test_the_way_to_the_loop_is_short() -> None:
    steps = graph("0-1: S, 1-2: S, 2-3: S, 3-2: S, 0-4: S, 4-5: S, 5-4: S")
    assert find_lasso(Eventually(p), ("weak",), steps) == StateLasso((0, 4, 5), 1)


@dataclass(frozen=True)
class Ring:
    """A ring of states, in whose last `p` is true; all steps are in one fair set."""

    many: int
    starts = (0,)

    def ways(self, state: int) -> tuple[int]:
        return ((state + 1) % self.many,)

    def truths(self, before: int, after: int) -> int:
        return int(before != after == self.many - 1)

    def taken(self, before: int, after: int) -> int:
        return 1

    def possible(self, state: int) -> int:
        return 1


def test_a_long_loop_takes_no_recursion() -> None:
    run = find_lasso(Eventually(Always(p)), ("strong",), Ring(20_000))
    assert run == StateLasso(tuple(range(20_000)), 0)


class Failing(Written):
    """A graph that fails when it is first asked what is true where a run has ended in state 1."""

    def truths(self, before: int, after: int) -> int:
        if before == after == 1 and "failed" not in self.said:
            self.said["failed"] = ""
            raise TimeoutError
        return super().truths(before, after)


def test_a_search_that_was_cut_short_misses_nothing_when_it_is_asked_again() -> None:
    steps = Failing(graph("0-1: S").said)
    search, fair = EmptinessCheck(Eventually(p), steps), fairness_masks(("weak",), steps)
    with pytest.raises(TimeoutError):
        search.fair_run(fair)
    assert search.fair_run(fair) == StateLasso((0, 1), 1)


def test_a_search_is_asked_about_more_and_more_fair_sets() -> None:
    steps = graph("0-1: S, 1-0: T, 1-2: pS")
    search, fair = EmptinessCheck(Eventually(p), steps), fairness_masks(("weak", "strong"), steps)
    assert search.fair_run(fair.only(0)) == StateLasso((0,), 0)
    assert search.fair_run(fair.only(1)) == StateLasso((0, 1), 0)
    assert search.fair_run(fair) == StateLasso((0, 1), 0)
