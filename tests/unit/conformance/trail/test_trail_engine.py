"""The in-place search agrees with hand-made cases, and with the general search without pruning."""

from __future__ import annotations

import random
from collections import Counter
from copy import deepcopy
from dataclasses import replace
from functools import cache
from operator import attrgetter
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from support.engines import load_program
from support.fuzzing import example_count
from support.spec_library import SPECS, main_spec_name

from modelcheck.conformance.dispatch import decide
from modelcheck.conformance.search.depth_first import NO_RULES
from modelcheck.conformance.search.general import search
from modelcheck.conformance.search.matching import ObservationError
from modelcheck.conformance.search.problem import Problem, SearchResult, SearchStatus
from modelcheck.conformance.search.witness import replay_witness
from modelcheck.conformance.trail.engine import search_in_place
from modelcheck.engines.model import StepError
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.logs.events import ANY, LogEvent, Observation, Origin, StepPattern
from modelcheck.results.verdict import Limits

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.engines.model import Model, ModelState, Transition
    from modelcheck.engines.python.loaded_spec import Program


@cache
def workshop() -> Program:
    return load_program(Path(__file__).with_name("workshop.py"), "Workshop")


def action_index(name: str) -> int:
    return [each.name for each in workshop().module.actions].index(name)


def worker(index: int) -> object:
    workers: Any = workshop().classes["Worker"]
    return list(workers)[index]


def note(to: int, digit: object) -> object:
    return workshop().classes["Note"](worker(to), digit)


def does(name: str | None, *arguments: object, **fields: object) -> StepPattern:
    observations = tuple(Observation(attrgetter(key), value) for key, value in fields.items())
    return StepPattern(None if name is None else action_index(name), arguments, None, observations)


def log(*chains: Sequence[StepPattern], hidden: Sequence[str] = ()) -> Problem:
    """Return a problem whose greedy run prefers earlier chains."""
    events = (
        tuple(LogEvent(Origin(str(c), n), "event", (each,)) for n, each in enumerate(chain, 1))
        for c, chain in enumerate(chains)
    )
    return Problem(tuple(events), tuple(map(action_index, hidden)))


def order(result: SearchResult) -> str:
    return "".join("-" if e.event is None else e.event.origin.path for e in result.moves[1:])


def test_two_writes_are_reordered_for_a_later_read() -> None:
    problem = log([does("push", 1)], [does("push", 2)], [does(None, queue=[2, 1])])
    result = search_in_place(workshop(), problem)
    assert (result.status, order(result)) == (SearchStatus.FOUND, "102")


def test_a_blocked_event_is_moved_before_the_write_that_disabled_it() -> None:
    problem = log([does("lock", worker(0), 1)], [does("rest", worker(0))])
    result = search_in_place(workshop(), problem)
    assert (result.status, order(result)) == (SearchStatus.FOUND, "10")


def test_a_write_is_moved_before_an_earlier_read() -> None:
    marks = {worker(0): {2}}
    problem = log([does("mark", worker(0))], [does("write", 2), does(None, marks=marks)])
    result = search_in_place(workshop(), problem)
    assert (result.status, order(result)) == (SearchStatus.FOUND, "101")


def test_a_guard_with_two_reasons_to_hold_waits_for_either() -> None:
    problem = log(
        [does("lock", worker(0), 2), does(None, register=2), does("push", 0)],
        [does("audit", 2), does(None, owner={}), does("write", 2)],
        [does("produce", 2)],
    )
    result = search_in_place(workshop(), problem)
    assert result.status is SearchStatus.FOUND
    assert order(result).startswith("211")


def test_a_write_is_not_necessary_if_only_a_racing_write_makes_it_so() -> None:
    problem = log(
        [does(None, register=1), does("write", 0)],
        [does("push", 1), does("lock", worker(0), 1)],
        [does("audit", 1), does("push", 2, queue=[2])],
    )
    assert search_in_place(workshop(), problem).status is SearchStatus.FOUND


def test_a_new_member_races_with_an_earlier_search_for_an_argument() -> None:
    to = worker(0)
    problem = log(
        [does("send", to, 0), does("receive", note(0, ANY), notes={note(0, 0)})],
        [does("send", to, 1)],
    )
    late = Observation(lambda state: state.desks[to].seen, {1})
    blind = log(
        [does("send", to, 0), does("receive", note(0, ANY)), StepPattern(None, (), None, (late,))],
        [does("send", to, 1)],
    )
    for each in problem, blind:
        assert search_in_place(workshop(), each).moves[3].arguments == (note(0, 1),)


def test_a_look_at_a_whole_set_races_with_an_earlier_removal() -> None:
    problem = log(
        [does("send", worker(0), 0), does("receive", note(0, 0))], [does(None, notes={note(0, 0)})]
    )
    result = search_in_place(workshop(), problem)
    assert (result.status, order(result)) == (SearchStatus.FOUND, "010")


def test_a_choice_is_revised_for_a_later_event() -> None:
    problem = log([does("write", 0), does("shuffle"), does("swap", 2, 0)])
    assert search_in_place(workshop(), problem).moves[2].choices == (2,)


def test_conflicting_events_that_no_order_explains_are_rejected() -> None:
    problem = log([does("lock", worker(0), 1)], [does("lock", worker(1), 1)])
    result = search_in_place(workshop(), problem)
    assert (result.status, len(result.moves), len(result.blocked)) == (SearchStatus.EXHAUSTED, 2, 1)


@pytest.mark.parametrize("digit", [1, ANY])
def test_passing_messages_is_no_race_so_rejection_takes_linear_work(digit: object) -> None:
    rounds = 20
    chains = [
        [does("send", worker(0), 1), does("receive", note(1, digit))] * rounds,
        [does("receive", note(0, digit)), does("send", worker(1), 1)] * rounds,
        [does("send", worker(2), 1), does("receive", note(2, digit))] * rounds,
    ]
    chains[0].append(does("pull"))
    result = search_in_place(workshop(), log(*chains))
    assert result.status is SearchStatus.EXHAUSTED
    assert [each.origin for each in result.blocked] == [("0", 2 * rounds + 1)]
    assert result.visited < 2 * 4 * 6 * rounds  # four attempts an event, for each initial state


def test_a_blocked_first_event_is_reported_after_the_initial_state() -> None:
    result = search_in_place(workshop(), log([does("pull")]))
    assert (result.status, len(result.moves), len(result.blocked)) == (SearchStatus.EXHAUSTED, 1, 1)


def test_many_processes_are_woken_by_the_writes_that_they_wait_for() -> None:
    count = 5
    chains = [
        [
            does("receive", note(n % 3, n // 3 % 3)),
            does("send", worker((n + 1) % 3), (n + 1) // 3 % 3),
        ]
        for n in reversed(range(8))
    ]
    chains += [[does("pull")] for _ in range(count)]
    chains.append(
        [does("send", worker(0), 0), does("receive", note(2, 2)), *[does("push", 0)] * count]
    )
    problem = log(*chains)
    result = search_in_place(workshop(), problem)
    assert result.status is SearchStatus.FOUND
    assert replay_witness(workshop(), problem, result.moves).failure is None


def test_a_step_that_leaves_a_bound_is_not_a_rejection() -> None:
    result = search_in_place(workshop(), log([does("push", 0)] * 4))
    assert result.status is SearchStatus.BOUND
    assert "push" in str(result.detail)


def test_a_list_may_exceed_its_bound_during_a_step() -> None:
    problem = log([*[does("push", 0)] * 3, does("rotate", 1, queue=[0, ANY, 1])])
    assert search_in_place(workshop(), problem).status is SearchStatus.FOUND


def test_only_the_hidden_steps_that_an_event_needs_are_taken() -> None:
    problem = log([does(None, queue=[2, 1]), does("consume", 2)], hidden=["produce", "push"])
    result = search_in_place(workshop(), problem)
    assert (result.status, order(result)) == (SearchStatus.FOUND, "--0-0")


def test_a_log_with_hidden_steps_or_a_truncated_file_is_left_to_the_general_search() -> None:
    with_hidden = log([does("pull")], hidden=["write"])
    truncated = replace(log([does("sweep")], []), truncated=frozenset({1}))
    for problem, status in (with_hidden, SearchStatus.EXHAUSTED), (truncated, SearchStatus.FOUND):
        result = search_in_place(workshop(), problem)
        assert (result.status, result.detail) == (SearchStatus.LIMIT, None)
        assert decide(workshop(), [problem])[0].status is status


@pytest.mark.thorough
def test_too_many_races_are_left_to_the_general_search() -> None:
    problem = log([does("write", 0)] * 12, [*[does("write", 1)] * 12, does("pull")])
    assert search_in_place(workshop(), problem).status is SearchStatus.LIMIT
    assert decide(workshop(), [problem])[0].status is SearchStatus.EXHAUSTED


def test_a_limit_stops_both_engines_and_keeps_the_explained_prefix() -> None:
    (result,) = decide(workshop(), [log([does("write", 0)] * 50)], Limits(states=10))
    assert (result.status, result.detail) == (SearchStatus.LIMIT, "max-states")
    assert result.blocked[0].origin.line == len(result.moves) == 10


def test_a_rejected_key_stops_the_later_ones() -> None:
    good, bad = log([does("write", 0)]), log([does("pull")])
    statuses = [each.status for each in decide(workshop(), [good, bad, good])]
    assert statuses == [SearchStatus.FOUND, SearchStatus.EXHAUSTED, SearchStatus.LIMIT]


def test_a_location_that_raises_is_an_error_of_the_mapping() -> None:
    with pytest.raises(ObservationError):
        search_in_place(workshop(), log([does("write", 0, no_such_field=1)]))


def random_walk(
    model: Model, rng: random.Random, length: int, actions: Sequence[int]
) -> list[tuple[ModelState, Transition]]:
    state = rng.choice(list(model.initial_transitions()))[3]
    walk: list[tuple[ModelState, Transition]] = []
    for _ in range(length):
        for action in rng.sample(actions, len(actions)):
            steps = model.action_successors(action, state)
            if enabled := [each for each in steps if not isinstance(each[3], StepError)]:
                walk.append((state, rng.choice(enabled)))
                state = walk[-1][1].target
                break
    return walk


def random_log(model: Model, rng: random.Random) -> Problem:
    """Deal a walk to three chains, with values left out; most are shuffled and lose an event."""
    actions = rng.sample(range(len(model.signature.actions)), rng.randint(3, 7))
    walk = random_walk(model, rng, rng.randint(3, 8), actions)
    if walk and rng.random() < 0.7:
        rng.shuffle(walk)
        del walk[rng.randrange(len(walk))]
    chains: list[list[LogEvent]] = [[], [], []]
    for line, (before, (action, arguments, _, after)) in enumerate(walk):
        field = attrgetter(rng.choice(model.signature.fields))
        old, new = model.view(before), model.view(after)
        observations = [Observation(field, field(new))] * (rng.random() < 0.4)
        if rng.random() < 0.15:
            queue = attrgetter("queue")
            observations.append(Observation(queue, queue(new)[len(queue(old)) :], is_suffix=True))
        logged = tuple(ANY if rng.random() < 0.15 else each for each in arguments)
        patterns = [StepPattern(action, logged, None, tuple(observations))]
        patterns += [does(None, register=rng.randrange(3))] * (rng.random() < 0.1)
        other = rng.randrange(3)
        edges = ((other, len(chains[other])),) * (rng.random() < 0.2)
        event = LogEvent(Origin("log", line), "event", tuple(patterns), edges, rng.random())
        rng.choice(chains).append(event)
    return Problem(tuple(map(tuple, chains)))


@pytest.mark.thorough
def test_random_logs_with_conflicts_get_the_verdict_of_an_unpruned_search() -> None:
    model, statuses = spec_model(workshop()), Counter[SearchStatus]()
    for seed in range(example_count(150, 2000)):
        with model.activate():
            problem = random_log(model, random.Random(seed))  # noqa: S311  # seeded
        result = search_in_place(workshop(), problem)
        statuses[result.status] += 1
        if result.status is not SearchStatus.LIMIT:
            assert result.status is search(model, problem, rules=NO_RULES).status, seed
    assert (
        min(statuses[SearchStatus.FOUND], statuses[SearchStatus.EXHAUSTED])
        > 5 * statuses[SearchStatus.LIMIT]
    )
    assert statuses[SearchStatus.EXHAUSTED] > statuses.total() // 10


@pytest.mark.thorough
@pytest.mark.parametrize("path", SPECS, ids=lambda path: path.stem)
def test_a_walk_of_a_library_spec_passes_through_the_states_of_the_python_engine(
    path: Path,
) -> None:
    program = load_program(path, main_spec_name(path))
    model, fields = spec_model(program), attrgetter(*(e.name for e in program.module.fields))
    actions = [index for index, each in enumerate(program.module.actions) if not each.timeout]
    with model.activate():
        walk = random_walk(model, random.Random(0), 40, actions)  # noqa: S311  # seeded
    events = (
        LogEvent(
            Origin("log", line),
            "event",
            (
                StepPattern(
                    *step[:3], (Observation(fields, deepcopy(fields(model.view(step.target)))),)
                ),
            ),
        )
        for line, (_, step) in enumerate(walk)
    )
    result = search_in_place(program, Problem((tuple(events),)))
    assert result.status is (
        SearchStatus.LIMIT if program.module.normalised else SearchStatus.FOUND
    )
