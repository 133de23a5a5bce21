"""`drive` passes correct implementations, and explains what is wrong with the others."""

from __future__ import annotations

import asyncio
import random
import sys
import traceback

import pytest
from unit.testing.specs.driven import (
    Coin,
    Constrained,
    Endless,
    Faulty,
    Job,
    Kind,
    Office,
    Pool,
    Tally,
    Worker,
)
from unit.testing.specs.uncompiled import Account, Bank, Owner

from modelcheck.testing import (
    DriveFailure,
    DriverError,
    Drives,
    UnreachedWarning,
    drive,
    hypothesis,
    refuses,
    transitions,
)


class Counting:
    def start(self):
        self.count = 0

    def add(self):
        self.count += 1

    def reset(self):
        self.count = 0

    def state(self):
        return {"count": self.count}


class TallyDriver(Counting, Drives[Tally]):
    pass


class PoolDriver(Drives[Pool]):
    def start(self):
        self.busy = []

    def pick(self, free):
        return free[0]

    def acquire(self):
        self.busy.append(self.pick([w for w in self.elements(Worker) if w not in self.busy]))

    def release(self, w):
        self.busy.remove(w)

    def state(self):
        return {"busy": self.busy}


class CoinDriver(Drives[Coin]):
    def start(self):
        self.side, self.shown = 2, 0

    def show(self):
        self.shown = self.side

    def claim(self):
        assert self.side == 1

    def state(self):
        return {"shown": self.shown}


def failure_of(driver, **options):
    with pytest.raises(DriveFailure) as caught:
        drive(driver, **options)()
    return caught.value


def error_of(driver, **options):
    with pytest.raises(DriverError) as caught:
        drive(driver, **options)()
    return " ".join(str(caught.value).split())


def test_every_transition_is_taken_and_ghosts_do_not_enlarge_the_graph(capsys):
    drive(TallyDriver, parameters={"LIMIT": 5})()
    assert "covered       11 of 11 transitions\n" in capsys.readouterr().out


def test_a_failure_shows_the_steps_the_field_and_both_values():
    class Wraps(TallyDriver):
        def add(self):
            self.count = (self.count + 1) % 2

    assert str(failure_of(Wraps)) == (
        "Wraps differs from Tally\n"
        "after 2 steps (every shorter sequence passed):\n\n"
        "   0  start()\n   1  add()\n   2  add()\n\n"
        "field           count\nspec            2\nimplementation  0"
    )


class Sticks(TallyDriver):
    """Has state that the spec lacks: the second reset of a non-zero count is lost."""

    resets = 0

    def reset(self):
        self.resets += self.count > 0
        if self.resets < 2:
            self.count = 0


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("runs", [transitions(), hypothesis(steps=10, examples=20, seed=1)])
def test_a_failure_that_depends_on_the_path_is_shrunk_to_the_shortest(runs):
    assert failure_of(Sticks, runs=runs).steps == ("add()", "reset()", "add()", "reset()")


def test_a_failure_is_not_called_shortest_when_shrinking_was_cut_short():
    assert "(the shortest found)" in str(failure_of(Sticks, shrink_runs=0))


def test_an_exception_is_a_failure_with_its_cause_and_every_run_is_stopped():
    live = []

    class Raises(TallyDriver):
        def start(self):
            super().start()
            live.append(self)

        def reset(self):
            raise OSError(self.count * "\x1b[2J") if self.count else StopIteration

        def stop(self):
            live.remove(self)

    failure = failure_of(Raises)
    assert (failure.steps, type(failure.__cause__), live) == (("reset()",), StopIteration, [])
    assert "reset() raised  StopIteration" in str(failure)


def test_an_exception_in_stop_is_a_failure_and_its_text_is_escaped():
    class Leaks(TallyDriver):
        def stop(self):
            raise OSError(chr(27))

    assert r"stop() raised   OSError: \x1b" in str(failure_of(Leaks))


def test_an_outcome_of_pytest_passes_through_with_the_steps():
    class Fails(TallyDriver):
        def reset(self):
            pytest.fail("no")

    with pytest.raises(pytest.fail.Exception) as caught:
        drive(Fails)()
    assert caught.value.__notes__[0].endswith("reset()")


@pytest.mark.thorough
def test_state_that_survives_a_restart_is_pointed_out():
    jobs = []

    class Shares(Drives[Constrained]):
        def start(self):
            pass

        def add(self):
            jobs.append(None)

        def state(self):
            return {"count": len(jobs)}

    failure = failure_of(Shares, runs=hypothesis(steps=3, examples=5, seed=1))
    assert "an earlier start succeeded" in str(failure)


def test_an_async_driver_has_one_loop_for_each_run_and_its_tasks_are_cancelled():
    tasks = []

    class Queued(Drives[Tally]):
        def start(self):
            self.count, self.queue = 0, asyncio.Queue()
            tasks.append(asyncio.create_task(self.serve()))

        async def serve(self):
            while True:
                self.count = (await self.queue.get())(self.count)
                self.queue.task_done()

        async def add(self):
            await self.queue.put(lambda count: count + 1)

        def reset(self):
            return self.queue.put(lambda _: 0)

        async def state(self):
            await self.queue.join()
            return {"count": self.count}

    drive(Queued)()
    assert [each.cancelled() for each in tasks] == [True]


def test_an_awaitable_that_a_plain_method_returns_is_awaited():
    class Delegates(TallyDriver):
        def add(self):
            async def add():
                self.count += 1

            return add()

    drive(Delegates)()


def test_a_guard_that_the_code_does_not_enforce_is_found_only_with_refuses():
    class Accepts(TallyDriver):
        @refuses(OverflowError)
        def add(self):
            self.count += 1

    text = str(failure_of(Accepts))
    assert "   4  add()  (disabled in the spec)\n" in text
    assert text.endswith("refuses the call: OverflowError\nimplementation  accepts it")


def test_a_refused_call_must_leave_the_state_unchanged():
    class RaisesLate(TallyDriver):
        @refuses(OverflowError)
        def add(self):
            self.count += 1
            if self.count > 3:
                raise OverflowError

    assert str(failure_of(RaisesLate)).endswith("spec            3\nimplementation  4")


def test_a_refusal_of_an_enabled_step_is_a_failure():
    class RaisesEarly(TallyDriver):
        @refuses(OverflowError)
        def add(self):
            raise OverflowError

    assert failure_of(RaisesEarly).steps == ("add()",)


@pytest.mark.parametrize("runs", [transitions(), hypothesis(steps=20, examples=10, seed=1)])
def test_refuses_without_an_exception_means_that_the_call_is_ignored(runs):
    class Saturates(TallyDriver):
        @refuses()
        def add(self):
            self.count = min(self.count + 1, self.parameters["LIMIT"])

    drive(Saturates, runs=runs, parameters={"LIMIT": 1})()


def test_refuses_on_an_action_that_is_never_disabled_gives_a_warning():
    class Idle(TallyDriver):
        @refuses(ValueError)
        def reset(self):
            self.count = 0

    with pytest.warns(UnreachedWarning, match="never called while disabled: reset"):
        drive(Idle)()


def test_the_outcomes_that_an_implementation_never_chooses_are_reported(capsys):
    with pytest.warns(UnreachedWarning) as caught:
        drive(PoolDriver)()
    assert [str(each.message) for each in caught] == [
        (
            "PoolDriver: 1 transition never reached, starting with:\n"
            "  - acquire() giving busy = {Worker2}"
        )
    ]
    assert "7 of 8 transitions" in capsys.readouterr().out


def test_a_random_implementation_is_led_through_every_transition_of_a_larger_model(capsys):
    class Random(PoolDriver):
        pick = random.Random(1).choice  # noqa: S311  # not a secret

    drive(Random, parameters={"Worker": 3})()
    assert "24 of 24 transitions" in capsys.readouterr().out  # the edges of a cube, both ways


def test_a_tour_ends_although_an_outcome_never_recurs():
    picks = iter([-1])

    class Once(PoolDriver):
        def pick(self, free):
            return free[next(picks, 0)]

    with pytest.warns(UnreachedWarning):
        drive(Once, exclude=["release"], parameters={"Worker": 3})()


def test_an_outcome_that_the_spec_does_not_allow_is_a_failure():
    class Repeats(PoolDriver):
        def pick(self, free):
            return min(Worker, key=str)

    failure = failure_of(Repeats)
    assert failure.steps == ("acquire()", "acquire()")
    assert "implementation  [Worker1, Worker1]" in str(failure)


def test_a_step_is_taken_only_if_it_is_enabled_in_every_state_that_agrees():
    with pytest.warns(UnreachedWarning) as caught:
        drive(CoinDriver)()
    assert "actions never taken: claim" in str(caught[0].message)


def test_a_choice_that_is_hidden_at_first_must_stay_the_same():
    class Flips(CoinDriver):
        def show(self):
            self.shown = self.side = 3 - self.side

        def claim(self):
            pass

    assert failure_of(Flips).steps == ("show()", "show()")


def test_a_method_that_takes_choices_is_told_each_outcome(capsys):
    class Told(CoinDriver):
        def start(self, *, choices):
            (self.side,), self.shown = choices, 0

    drive(Told)()
    out = capsys.readouterr().out
    assert "6 of 6 transitions\nnot compared  side" in out


def test_a_refusing_method_that_takes_choices_gets_none_where_it_is_disabled():
    class Told(PoolDriver):
        @refuses(IndexError)
        def acquire(self, *, choices):
            self.busy.append(choices[0])

    drive(Told)()


def test_arguments_have_the_imported_classes_and_names_are_adapted():
    class OfficeDriver(Drives[Office]):
        def start(self):
            self.jobs = set()

        def do_start(self, w, kind):
            assert any(w is each for each in Worker)
            self.jobs.add(Job(w, Kind(kind)))

        @refuses(KeyError)
        def inbox_take(self, job):
            assert type(job) is Job
            self.jobs.remove(job)

        def state(self):
            return {"inbox.jobs": ((str(w), kind.value) for w, kind in self.jobs)}

    drive(OfficeDriver)()


class BankDriver(Drives[Bank]):
    def start(self):
        self.accounts = []

    def open(self, owner):
        assert owner in list(Owner)
        self.accounts.append(Account(owner, 1.0))

    def halve(self, account):
        self.accounts[self.accounts.index(account)].balance /= 2
        account.balance = -1.0  # a copy

    def state(self):
        return {"accounts": self.accounts}


@pytest.mark.thorough
def test_a_spec_on_the_python_tier_drives_an_implementation(capsys):
    class Floors(BankDriver):
        def halve(self, account):
            self.accounts[0].balance = account.balance // 2

    drive(BankDriver)()
    assert "6 of 6 transitions" in capsys.readouterr().out
    assert failure_of(Floors).steps == ("open(Owner1)", "halve(Account(Owner1, 1.0))")


def test_an_infinite_graph_needs_a_depth_a_constraint_or_hypothesis(capsys):
    class EndlessDriver(Counting, Drives[Endless]):
        pass

    class ConstrainedDriver(Counting, Drives[Constrained]):
        @refuses(ValueError)
        def add(self):
            self.count += 1

    assert "more than 50 transitions" in error_of(EndlessDriver, runs=transitions(limit=50))
    drive(EndlessDriver, runs=transitions(depth=7, limit=7))()
    assert "7 of 7 transitions within 7 steps" in capsys.readouterr().out
    drive(EndlessDriver, runs=hypothesis(steps=5, examples=3, seed=1))()
    with pytest.warns(UnreachedWarning, match="never called while disabled"):
        drive(ConstrainedDriver)()
    assert "4 of 4 transitions" in capsys.readouterr().out


class WithFixture(TallyDriver):
    def __init__(self, tmp_path):
        assert tmp_path.is_dir()


test_the_parameters_of_a_driver_are_fixtures = drive(WithFixture)


def variation(base=TallyDriver, **members):
    return type("Changed", (base,), members)


class FaultyDriver(Counting, Drives[Faulty]):
    pass


class Bare(Drives[Pool]):
    pass


@pytest.mark.parametrize(
    ("driver", "options", "expected"),
    [
        (variation(Drives), {}, "`Changed` names no spec"),
        (Bare, {}, "`Bare` has no method `start`, `acquire`, `release`, `state`"),
        (variation(PoolDriver, release=None), {}, "add `def release(self, w)`, or pass `exclude="),
        (variation(add=lambda _, n: n), {}, "`Changed.add` has the wrong parameters"),
        (variation(state=lambda _: {"cuont": 0}), {}, "did you mean `count`?"),
        (variation(state=lambda _: {"resets": 0}), {}, "the ghost field `resets`"),
        (variation(state=lambda _: {}), {}, "returned {}, so nothing is compared"),
        (variation(state=lambda _: None), {}, "returned None, so nothing is compared"),
        (TallyDriver, {"exclude": ["ad"]}, "did you mean `add`?"),
        (TallyDriver, {"exclude": ["add", "reset"]}, "no step was taken"),
        (TallyDriver, {"parameters": {"LIMT": 1}}, "error[MC111]"),
        (FaultyDriver, {}, "0 start() 1 add() 2 add() = help: correct the spec"),
    ],
)
def test_a_mistake_in_the_test_is_an_error_and_not_a_failure(driver, options, expected):
    assert expected in error_of(driver, **options)


def test_swapped_parameters_are_an_error_with_the_line_of_the_method():
    class Swapped(Drives[Office]):
        start = state = TallyDriver.start

        def do_start(self, kind, w):
            pass

    line = Swapped.do_start.__code__.co_firstlineno
    text = error_of(Swapped, exclude="inbox.take")
    assert f"test_drive.py:{line}: `Swapped.do_start` has the wrong parameters" in text


def test_a_variadic_parameter_may_have_the_name_of_a_parameter_of_the_action():
    with pytest.warns(UnreachedWarning):
        drive(variation(PoolDriver, release=lambda self, *w: self.busy.remove(*w)))()


def test_an_error_in_elements_keeps_the_frame_of_the_driver():
    class Misusing(TallyDriver):
        def start(self):
            self.elements(3)

    with pytest.raises(DriveFailure) as caught:
        drive(Misusing)()
    assert traceback.extract_tb(caught.value.__cause__.__traceback__)[0].name == "start"


def test_without_hypothesis_the_error_says_how_to_install_it(monkeypatch):
    monkeypatch.setitem(sys.modules, "hypothesis", None)
    assert "pip install hypothesis" in error_of(TallyDriver, runs=hypothesis())


@pytest.mark.parametrize(
    "call",
    [
        lambda: drive(Tally),
        lambda: drive(TallyDriver, runs=hypothesis),
        lambda: drive(TallyDriver, exclude=[Tally.add]),
        lambda: drive(TallyDriver, parameters=["LIMIT=2"]),
        lambda: drive(TallyDriver, shrink_runs=-1),
        lambda: transitions(depth=0),
        lambda: hypothesis(steps=5000),
        lambda: refuses(TallyDriver.add),
    ],
)
def test_an_invalid_argument_is_rejected_at_once(call):
    with pytest.raises((TypeError, ValueError), match=r"must be|takes exception classes"):
        call()
