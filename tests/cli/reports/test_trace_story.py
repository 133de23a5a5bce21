"""A report alone shows the cause: what blocks, what is raised, who acts, what fairness lacks."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from pathlib import Path

import pytest
from support.fixtures import Mc, Write

from modelcheck.cli.main import run

HEAD = """\
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from modelcheck.components import Condition, Event, Lock, Queue, Semaphore
from modelcheck.lang import *
from modelcheck.lang import Cancelled, Steps, process


class Node(Symmetric, size=1): ...


class Conflict(Exception): ...


@dataclass
class Gate:
    owner: int = 0

    def enter(self, me: int) -> Steps:
        yield "enter"
        require(self.owner == 0)
        self.owner = me


@contextmanager
def ignoring():
    try:
        yield
    except Conflict:  # ignored
        pass


t = 3


class Story(Spec):
"""
TIER = "    ratio: float = 0.5\n"
TIERS = pytest.mark.parametrize(
    "tier", ["", pytest.param(TIER, marks=pytest.mark.thorough)], ids=["ir", "tier"]
)
GENERATED = re.compile(r"\b[a-z]\w*_\d+\b|\b_[a-zA-Z]|\w__\w|\btaken=|\bmain_[a-z]")

Command = Callable[..., str]


@pytest.fixture
def output_of(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc, write: Write) -> Command:
    """Run a command on the spec with this body, and return its output with single spaces."""
    monkeypatch.chdir(tmp_path)

    def output(body: str, *options: str, command: str = "check", classes: str = "") -> str:
        write("s.py", HEAD.replace("class Story", f"{classes}class Story") + body)
        engine = ["--engine=python", "--cross-check=off"] if command == "check" else []
        return mc(command, "s.py", *options, *engine).flat_out

    return output


def line(text: str) -> int:
    source = Path("s.py").read_text()
    return source[: source.index(text)].count("\n") + 1


LOCKS = """
    registry: Lock = Lock()
    files: dict[str, Lock] = {"index": Lock()}

    @process
    def writer(self) -> Steps:
        for name in ("index",):
            with (yield from self.files[name].acquire()):
                with (yield from self.registry.acquire()):
                    pass

    @process
    def closer(self) -> Steps:
        with (yield from self.registry.acquire()):
            with (yield from self.files["index"].acquire()):
                pass
"""


@pytest.mark.thorough
@TIERS
def test_a_deadlock_names_each_lock_and_its_holder(output_of: Command, tier: str) -> None:
    text = output_of(tier + LOCKS)
    assert re.search(r"writer at acquire .{,40} waits for registry, held by closer since", text)
    assert re.search(r'closer at acquire \S+ waits for files\["index"\], held by writer', text)
    assert "acquire(" not in text
    assert "self.is_held" not in text


@pytest.mark.thorough
@TIERS
@pytest.mark.parametrize(
    ("calls", "expected"),
    [
        (["jobs.put(1)", "results.get()"], "results, which is empty"),
        (["jobs.put(1)", "jobs.put(2)"], "jobs, which is full"),
        (["ready.wait()"], "ready, which is not set"),
        (["changed.acquire()", "changed.wait(1)"], "changed, which has not notified it"),
        (["slots.acquire()"] * 3, "slots, held by itself since step 2 model"),
        (["locks[1].acquire()"] * 2, "locks[1], held by itself since step 2"),
        (["gate.enter(1)", "gate.enter(2)"], "gate, last changed by main in step 2 require("),
    ],
)
def test_a_blocked_process_names_what_it_waits_for(
    output_of: Command, tier: str, calls: list[str], expected: str
) -> None:
    body = """
    jobs = Queue[int](1)
    results = Queue[int](1)
    ready: Event = Event()
    changed = Condition[int]()
    slots: Semaphore = Semaphore(2)
    locks: list[Lock] = [Lock(), Lock()]
    gate: Gate = Gate()

    @process
    def main(self) -> Steps:
"""
    body += "".join(f"        yield from self.{call}\n" for call in calls)
    assert f"waits for {expected}" in output_of(tier + body)


@pytest.mark.thorough
def test_the_holder_is_the_last_to_acquire_even_if_it_has_ended(output_of: Command) -> None:
    body = """
    lock: Lock = Lock()
    turn: int = 0

    @process
    def first(self) -> Steps:
        with (yield from self.lock.acquire()):
            self.turn = 1
        yield "again"
        require(self.turn == 2)
        yield from self.lock.acquire()

    @process
    def second(self) -> Steps:
        yield "begin"
        require(self.turn == 1)
        yield from self.lock.acquire()
        self.turn = 2
"""
    assert "waits for lock, held by second since step 4 (it has ended)" in output_of(body)


RAISING = """
    table: dict[int, int] = {{0: 1}}
    lock: Lock = Lock()
    is_over: bool = False

    def verify(self) -> None:
        if not self.is_over:
            raise Conflict  # helper

    @invariant
    def runs(self) -> bool:
        return not self.is_over

    {head}
        {statement}
        self.is_over = True
        self.verify()
"""
PROCESS = '@process\n    def main(self) -> Steps:\n        yield "go"'
ACTION = "@action\n    def main(self) -> None:"
CATCH = (
    "try:\n    {}\nexcept ValueError:\n    pass\nexcept (Conflict, KeyError):  # catch\n    pass"
)


def raising(head: str, statement: str) -> str:
    return RAISING.format(head=head, statement=statement.replace("\n", "\n        "))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("tier", "head"),
    [
        pytest.param("", PROCESS, id="process"),
        pytest.param(TIER, PROCESS, id="tier", marks=pytest.mark.thorough),
        pytest.param("", ACTION, id="action", marks=pytest.mark.thorough),
    ],
)
@pytest.mark.parametrize(
    ("statement", "exception", "place", "handler"),
    [
        (CATCH.format("raise Conflict  # here"), "Conflict", "# here", "# catch"),
        (CATCH.format("self.verify()"), "Conflict", "# helper", "# catch"),
        (CATCH.format("del self.table[5]"), "KeyError(5)", "table[5]", "# catch"),
        ("with suppress(KeyError):\n    del self.table[5]", "KeyError(5)", "table[5]", "with sup"),
        ("with ignoring():\n    self.verify()", "Conflict", "# helper", "# ignored"),
    ],
    ids=["raise", "helper", "implicit", "suppress", "manager"],
)
def test_a_step_shows_an_exception_once_with_its_handler(
    output_of: Command,
    tier: str,
    head: str,
    statement: str,
    exception: str,
    place: str,
    handler: str,
) -> None:
    text = output_of(tier + raising(head, statement))
    assert f"raises {exception} at line {line(place)}, caught at line {line(handler)}" in text
    assert text.count("raises") == 1


@pytest.mark.thorough
def test_an_exception_passes_a_lock_on_the_way_to_its_handler(output_of: Command) -> None:
    held = "with (yield from self.lock.acquire()):\n        self.verify()"
    text = output_of(raising(PROCESS, CATCH.format(held)))
    assert f"raises Conflict at line {line('# helper')}, caught at line {line('# catch')}" in text


@pytest.mark.thorough
def test_a_step_that_raises_nothing_shows_no_exception(output_of: Command) -> None:
    text = output_of(raising(PROCESS, CATCH.format("del self.table[0]")))
    assert "violated runs" in text
    assert "raises" not in text


@pytest.mark.thorough
@TIERS
def test_a_cancellation_shows_its_victim_and_its_handler(output_of: Command, tier: str) -> None:
    head = "@process(Node, cancels=1)\n    def main(self, n: Node) -> Steps:"
    statement = 'try:\n    yield "nap"\n    return\nexcept Cancelled:\n    pass'
    text = output_of(tier + raising(head, statement))
    place, handler = line('yield "nap"'), line("except Cancelled")
    assert f"throws Cancelled into main[Node1] at line {place}, caught at line {handler}" in text


@pytest.mark.thorough
@pytest.mark.parametrize("report", ["markdown", "html"])
def test_other_formats_tell_the_same_story(output_of: Command, report: str) -> None:
    assert "waits for registry, held by closer" in output_of(LOCKS, "--report", report)
    text = output_of(raising(PROCESS, CATCH.format("self.verify()")), "--report", report)
    assert f"raises Conflict at line {line('# helper')}" in text
    assert "to=Node1" in output_of(FORGERY.format("", "forge", "to"), "--report", report)
    assert "`@process` of `main`" in output_of(UNFAIR.format("@process"), "--report", report)


@pytest.mark.thorough
def test_json_has_the_holders_and_the_exceptions(output_of: Command) -> None:
    def violated(body: str) -> dict:
        return next(x for x in json.loads(output_of(body, "--json"))["properties"] if x["trace"])

    deadlock = violated(LOCKS)
    writer = deadlock["blocked"][0]
    assert writer["waits_for"] == "registry"
    assert deadlock["trace"][writer["held_by"][0]["step"]]["action"] == "closer_acquire"
    last = violated(raising(PROCESS, CATCH.format("self.verify()")))["trace"][-1]
    place, handler = f"s.py:{line('# helper')}", f"s.py:{line('# catch')}"
    assert last["raised"] == [{"exception": "Conflict", "place": place, "caught": handler}]


FORGERY = """
    fooled: bool = False

    @action{0}
    def {1}(self, {2}: Node) -> None:
        self.fooled = True

    @invariant
    def honest(self) -> bool:
        return not self.fooled
"""


@pytest.mark.parametrize(
    ("options", "action", "parameter", "row"),
    [
        ("", "forge", "to", "1 forge(to=Node1) fooled"),
        ("", "forge", "target_node", "1 forge(target_node=Node1) fooled"),
        ("", "forge", "token", "1 Node1 forge fooled"),
        ("", "receive", "target", "1 Node1 receive fooled"),
        ("", "drop_delivery", "to", "1 drop_delivery(to=Node1) fooled"),
        ('(by="to")', "forge", "to", "1 Node1 forge fooled"),
    ],
)
def test_a_recipient_is_the_actor_only_if_it_receives_or_is_declared(
    output_of: Command, options: str, action: str, parameter: str, row: str
) -> None:
    assert row in output_of(FORGERY.format(options, action, parameter))


UNFAIR = """
    written: bool = False

    {}
    def main(self) -> Steps:
        yield "write"
        self.written = True

    @process
    def stalled(self) -> Steps:
        yield "never"
        require(False)

    @temporal
    def finishes(self) -> Formula:
        return eventually(lambda: self.written)
"""
TICKER = """
    tick: bool = False

    @action(fair="weak")
    def toggle(self) -> None:
        self.tick = not self.tick
"""


@pytest.mark.thorough
@TIERS
@pytest.mark.parametrize("other", ["", TICKER], ids=["stutter", "cycle"])
def test_the_advice_for_an_unfair_process_makes_the_claim_hold(
    output_of: Command, tier: str, other: str
) -> None:
    options = ("--property", "finishes")
    text = output_of(tier + UNFAIR.format("@process") + other, *options)
    assert f'add `fair="weak"` to `@process` of `main` (s.py:{line("def main")})' in text
    assert "`stalled`" not in text
    assert "holds finishes" in output_of(
        tier + UNFAIR.format('@process(fair="weak")') + other, *options
    )


@pytest.mark.parametrize(
    ("listed", "joined"),
    [
        ("all([self.n >= 0, self.small()])", "self.n >= 0 and self.small()"),
        ("all((self.n >= 0, self.small()))", "self.n >= 0 and self.small()"),
        ("any([self.n == 7, self.small()])", "self.n == 7 or self.small()"),
    ],
)
def test_all_and_any_of_a_display_are_explained_as_connectives(
    output_of: Command, listed: str, joined: str
) -> None:
    body = """
    n: int = 4

    @action
    def keep(self) -> None: ...

    def small(self) -> bool:
        return self.n < 3

    @invariant
    def ok(self) -> bool:
        return {}
"""
    text, expected = (output_of(body.format(x)).partition(" time ")[0] for x in (listed, joined))
    assert text == expected
    assert "4 < 3" in text


# Each of `t`, `x` and `k` is renamed when the helpers are inlined.
NESTED = """
    n: int = 0
    table: dict[int, int] = {{0: 0}}

    def other(self, x: int) -> Steps[int]:
        yield "other"
        k = t
        return x + k - t

    def helper(self, x: int) -> Steps[int]:
        k = oneof([0, 1])
        yield "inner"
        {}
        return x

    @process(Node)
    def main(self, t: Node) -> Steps:
        x = 1
        k = yield from self.other(x)
        for x in range(1, 3):
            self.n += (yield from self.helper(x + k)) + (yield from self.other(k))
"""


@pytest.mark.thorough
@TIERS
@pytest.mark.parametrize(
    "statement",
    [
        "require(any(j + x < k for j in self.table))",
        "require((yield from self.other(k)) > x + 5)",
        "assert (yield from self.other(k)) > x + 5",
        "self.n = self.table[x + k]",
        "k, x = oneof([(1, 2)]); assert x < k",
        "x = yield from self.other(oneof([3, 4])); assert x < k",
    ],
)
def test_no_generated_name_reaches_a_report(output_of: Command, tier: str, statement: str) -> None:
    text = output_of(tier + NESTED.format(statement))
    assert "violated" in text
    assert not GENERATED.findall(text), text


@pytest.mark.thorough
@TIERS
def test_no_generated_name_reaches_a_rejected_replay(output_of: Command, tier: str) -> None:
    Path("saved.json").write_text(output_of(tier + NESTED.format("assert x < k"), "--json"))
    text = output_of(tier + NESTED.format("require(x < k)"), "saved.json", command="replay")
    assert "not allowed step 3" in text
    assert not GENERATED.findall(text), text


def exception_rows(output_of: Command, body: str) -> list[tuple[str, str, str | None]]:
    """Return each exception of the trace, with the comments on its line and on its handler's."""
    claims = json.loads(output_of(body, "--json"))["properties"]
    trace = next(claim["trace"] for claim in claims if claim["trace"])

    def comment(place: str) -> str:
        path, number = place.split(":")
        return Path(path).read_text().splitlines()[int(number) - 1].partition("# ")[2]

    return [
        (
            raised["exception"],
            comment(raised["place"]),
            raised["caught"] and comment(raised["caught"]),
        )
        for step in trace
        for raised in step.get("raised", ())
    ]


UNWINDING = {
    "finally raises": (
        (
            "try:\n try:\n  raise Conflict # a\n finally:\n  raise KeyError # b\n"
            "except Conflict: # c\n pass\nexcept KeyError: # d\n pass"
        ),
        [("Conflict", "a", None), ("KeyError", "b", "d")],
    ),
    "finally never ends": (
        (
            "try:\n try:\n  raise Conflict # a\n finally:\n  self.is_over = True\n  yield 'stuck'\n"
            "  require(False)\nexcept Conflict: # b\n pass"
        ),
        [("Conflict", "a", None)],
    ),
    "finally catches another": (
        (
            "try:\n try:\n  raise Conflict # a\n finally:\n  with suppress(KeyError): # b\n"
            "   del self.table[5] # c\nexcept Conflict: # d\n pass"
        ),
        [("Conflict", "a", "d"), ("KeyError(5)", "c", "b")],
    ),
    "raised again after another": (
        (
            "try:\n try:\n  raise Conflict # a\n except Conflict: # b\n"
            "  try:\n   raise KeyError # c\n"
            "  except KeyError: # d\n   pass\n  raise # e\nexcept Conflict: # f\n pass"
        ),
        [("Conflict", "a", "b"), ("KeyError", "c", "d"), ("Conflict", "e", "f")],
    ),
    "computed classes": (
        (
            "first, second = KeyError, Conflict\ntry:\n yield 'x'\n raise Conflict # a\n"
            "except first: # b\n pass\nexcept second: # c\n pass"
        ),
        [("Conflict", "a", "c")],
    ),
    "computed classes that do not match": (
        (
            "first = KeyError\ntry:\n try:\n  yield 'x'\n  raise Conflict # a\n"
            " except first: # b\n  pass\nexcept Exception: # c\n pass"
        ),
        [("Conflict", "a", "c")],
    ),
}


@pytest.mark.thorough
@pytest.mark.parametrize("name", UNWINDING)
def test_only_a_handler_that_runs_is_shown(output_of: Command, name: str) -> None:
    statement, expected = UNWINDING[name]
    assert exception_rows(output_of, raising(PROCESS, statement)) == expected


@pytest.mark.thorough
@pytest.mark.parametrize("error", ["SystemExit", "GeneratorExit"])
def test_a_step_that_raises_a_base_exception_is_still_reported(
    output_of: Command, error: str
) -> None:
    assert "violated" in output_of(raising(ACTION, f"raise {error}"))


TAKEN_OVER = """
    locks: list[Lock] = [Lock(), Lock()]
    slots: Semaphore = Semaphore(2)
    turn: int = 0

    @process
    def first(self) -> Steps:
        yield from self.{0}.acquire()
        self.turn = 1

    @process
    def second(self) -> Steps:
        yield "meddle"
        require(self.turn == 1)
        {1}
        self.turn = 2

    @process
    def third(self) -> Steps:
        yield "begin"
        require(self.turn == 2)
        yield from self.{2}.acquire()
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("first", "second", "third", "expected"),
    [
        ("locks[1]", "self.locks.reverse()", "locks[0]", "locks[0], held by first"),
        ("locks[0]", "self.locks[0].acquire_nowait()", "locks[0]", "locks[0], held by first"),
        (
            "locks[0]",
            "self.locks[0].release(); self.locks[0].acquire_nowait()",
            "locks[0]",
            "locks[0], held by second",
        ),
        (
            "locks[0]",
            "self.locks[0] = Lock(); self.locks[0].acquire_nowait()",
            "locks[0]",
            "locks[0], held by second",
        ),
        (
            "slots",
            (
                "yield from self.slots.acquire(); yield 'x'; self.slots.release(2); yield 'y'; "
                "self.slots.free = 0"
            ),
            "slots",
            "slots, which is not free",
        ),
    ],
    ids=["moved", "refused", "stolen", "replaced", "signalled"],
)
def test_the_holder_is_found_by_the_object_and_not_by_its_place(
    output_of: Command, first: str, second: str, third: str, expected: str
) -> None:
    assert f"waits for {expected}" in output_of(TAKEN_OVER.format(first, second, third))


@pytest.mark.thorough
def test_a_guard_that_a_subclass_adds_is_not_taken_for_the_bundled_one(output_of: Command) -> None:
    classes = """
@dataclass
class Paused(Lock):
    def acquire(self) -> Steps:
        yield "acquire"
        require(self.is_held)
"""
    body = """
    lock: Paused = Paused()

    @process
    def main(self) -> Steps:
        yield from self.lock.acquire()
"""
    assert "waits for lock require(self.is_held)" in output_of(body, classes=classes)


@pytest.mark.thorough
def test_a_change_is_seen_in_a_large_object(output_of: Command) -> None:
    classes = """
@dataclass
class Table:
    cells: tuple[int, ...] = (0,) * 9

    def wait(self) -> Steps:
        yield "wait"
        require(self.cells[4] > 0)
"""
    body = """
    table: Table = Table()

    @process
    def main(self) -> Steps:
        yield "last"
        self.table.cells = (0,) * 8 + (1,)
        yield "first"
        self.table.cells = (1, *self.table.cells[1:])
        yield from self.table.wait()
"""
    assert "last changed by main in step 2" in output_of(body, classes=classes)


@pytest.mark.thorough
def test_advice_agrees_with_the_fairness_that_is_found_missing(output_of: Command) -> None:
    body = UNFAIR.format("@process") + TICKER.replace('(fair="weak")', "")
    text = output_of(body, "--property", "finishes", "--needs-fairness")
    assert "`@process` of `main`" in text
    assert "`@action` of `toggle`" not in text


@pytest.mark.thorough
def test_why_has_the_holder_under_the_number_of_the_original_step(
    output_of: Command, capsys: pytest.CaptureFixture[str]
) -> None:
    body = """
    lock: Lock = Lock()

    @action
    def noise(self) -> None:
        require(self.main.at("begin"))

    @process
    def main(self) -> Steps:
        yield "begin"
        yield from self.lock.acquire()
        yield from self.lock.acquire()
"""
    report = json.loads(output_of(body, "--json"))
    trace = next(claim["trace"] for claim in report["properties"] if claim["trace"])
    trace.insert(1, {**trace[0], "action": "noise"})
    for number, step in enumerate(trace):
        step["step"] = number
    Path("saved.json").write_text(json.dumps(report))
    run(["why", "saved.json"])
    assert "held by itself since step 3" in capsys.readouterr().out
