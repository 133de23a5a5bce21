"""A check of asyncio code fails on what asyncio would log, and on nothing that cannot happen."""

import json
import sys
from textwrap import dedent

import pytest
from support.fixtures import ABANDONS_TASKS

from modelcheck.runner import spec_loading
from modelcheck.runner.drivers import paths

pytestmark = [
    pytest.mark.thorough_except("test_a_caller_that_hangs_beside_a_periodic_timer_is_a_deadlock"),
    *ABANDONS_TASKS,
]

SPEC = """\
import asyncio
from modelcheck import *
from modelcheck.components import EventLoop
from shop import Shop

class Customers(Spec):
    loop: EventLoop
    shop: Shop
    callers: list[asyncio.Task] = []

    @init
    def start(self) -> None:
        self.loop = EventLoop({options})
        with self.loop:
            self.shop = Shop()

    @action
    def call(self) -> None:
        require(len(self.callers) < {calls})
        self.callers.append(self.loop.start(self.shop.serve()))

    @action
    def run(self) -> None:
        self.loop.step()

    @final
    def served(self) -> bool:
        return all(caller.done() for caller in self.callers)

    @invariant
    def correct(self) -> bool:
        return not getattr(self.shop, "is_broken", False)
"""
TICK = "@action\ndef tick(self) -> None:\n    self.loop.advance()\n"
PRELUDE = """\
import asyncio

async def crash():
    raise KeyError(7)

async def wait_on(future):
    await future
"""


def indented(text):
    return "".join(f"    {line}\n" for line in dedent(text).splitlines())


@pytest.fixture
def check(mc, write, monkeypatch):
    """Return a function that checks the body of a class `Shop`, outside the spec's folder."""

    def replay(spec, path, hit):  # It saves the start of an interpreter.
        return paths._replay(spec_loading.path_model(spec), path, hit)  # noqa: SLF001

    monkeypatch.setattr(paths, "_replay_in_new_interpreter", replay)

    def run(shop, *, options="", members=TICK, calls=1, flags=""):
        source = write("src/shop.py", f"{PRELUDE}\nclass Shop:\n{indented(shop)}")
        monkeypatch.syspath_prepend(source.parent)
        text = SPEC.format(options=options, calls=calls) + indented(members)
        spec = write("specs/customers.py", text)
        done = mc(f"check --json --max-states 5000 {flags}", spec)
        if violated(done):
            assert mc("replay", spec, write("trace.json", done.out)).code == 0
        return done

    yield run
    sys.modules.pop("shop", None)


def violated(done):
    return [claim["name"] for claim in done.json["properties"] if claim["verdict"] == "violated"]


def serving(body):
    return f"async def serve(self):\n{indented(body)}"


SHARED = "future = asyncio.get_running_loop().create_future()\n"
STRAY = f"{SHARED}task = asyncio.create_task(wait_on(future))\nfuture.cancel()\n"
HANDLER = "asyncio.get_running_loop().set_exception_handler(lambda loop, context: {})\n"
FAILURES = {
    "dropped task": ("asyncio.create_task(crash())", "KeyError"),
    "stored task": ("self.task = asyncio.create_task(crash())", "KeyError"),
    "cycle": ("task = asyncio.create_task(crash())\ntask.cycle = task", "KeyError"),
    "plain task": ("asyncio.Task(crash())", "KeyError"),
    "future": (f"{SHARED}future.set_exception(KeyError(7))", "KeyError"),
    "wait": ("await asyncio.wait([asyncio.create_task(crash())])", "KeyError"),
    "handler that logs": (
        HANDLER.format("loop.default_exception_handler(context)") + "asyncio.create_task(crash())",
        "KeyError",
    ),
    "refusal past a handler": (
        HANDLER.format("None") + "loop = asyncio.get_running_loop()\nloop.call_soon(loop.stop)",
        "would end the loop",
    ),
    "dict that changes in a loop": (
        "self.all = {0: 0}\nfor key in self.all:\n    self.all[1] = 1\n    await asyncio.sleep(0)",
        "changed size during iteration",
    ),
    "stray caller": (f"{SHARED}future.cancel()\nawait future", "nobody has cancelled it"),
    "stray task": (STRAY, "`wait_on` ends with CancelledError"),
    "stray stored task": (f"{STRAY}self.task = task", "`wait_on` ends with CancelledError"),
    "stray task in a set": (
        f"{STRAY}self.all = {{task}}\ntask.add_done_callback(self.all.discard)",
        "`wait_on` ends with CancelledError",
    ),
}
LATER = "await asyncio.sleep(1)\n"
HARMLESS = {
    "handled later": f"task = asyncio.create_task(crash())\n{LATER}"
    "try:\n    await task\nexcept KeyError:\n    pass",
    "callback": "asyncio.create_task(crash()).add_done_callback(lambda task: task.exception())",
    "gathered": "await asyncio.gather(crash(), return_exceptions=True)",
    "handler": HANDLER.format("None") + "self.task = asyncio.create_task(crash())",
    "cancelled task": "asyncio.create_task(asyncio.sleep(1)).cancel()",
    "cancelled as by anyio": "self.why = f'Cancelled via cancel scope {id(self):x}'\n"
    "asyncio.create_task(asyncio.sleep(1)).cancel(self.why)",
    "cancelled caller": f"asyncio.current_task().cancel()\n{LATER}",
    "stray, awaited later": f"{STRAY}{LATER}"
    "try:\n    await task\nexcept asyncio.CancelledError:\n    pass",
    "stray, gathered later": f"{STRAY}{LATER}await asyncio.gather(task, return_exceptions=True)",
    "stray, waited for": f"{STRAY}await asyncio.wait([task])",
    "debug mode": f"asyncio.get_running_loop().set_debug(True)\n{LATER}",
}


@pytest.mark.parametrize(("body", "text"), FAILURES.values(), ids=FAILURES)
def test_an_exception_that_nobody_handles_is_an_error(body, text, check):
    done = check(serving(body))
    assert (violated(done), text in done.out) == (["evaluation"], True)
    assert "crash()" not in body or '"function": "crash"' in json.dumps(done.json)


@pytest.mark.parametrize("body", HARMLESS.values(), ids=HARMLESS)
def test_an_exception_that_is_handled_is_harmless(body, check):
    assert check(serving(body), calls=2).json["no_violation_found"]


WAITER = """
def __init__(self):
    self.answer = asyncio.get_running_loop().create_future()

async def serve(self):
    await self.answer
"""


@pytest.mark.parametrize(
    ("victim", "expected"), [("self.shop.answer", []), ("self.callers[0]", ["evaluation"])]
)
def test_an_action_may_cancel_a_future_but_one_caller_must_not_cancel_another(
    victim, expected, check
):
    cancel = f"@action\ndef cancel(self):\n    require(self.callers and {victim}.cancel())"
    cancel += "\n@final\ndef anywhere(self):\n    return True"
    assert violated(check(WAITER, members=cancel, calls=2)) == expected


def test_a_spec_may_keep_its_own_task_to_look_at_its_exception(check):
    members = """
    own: object = None

    @action
    def spawn(self):
        import shop
        require(self.own is None)
        self.own = self.loop.create_task(shop.crash())
    """
    assert check(serving("pass"), members=members).json["no_violation_found"]


BEATING = """
def __init__(self):
    self.heart, self.is_open = asyncio.create_task(self.beat()), False

async def beat(self):
    while True:
        await asyncio.sleep(10)

async def serve(self):
    {}
"""


def test_a_caller_that_hangs_beside_a_periodic_timer_is_a_deadlock(check):
    shop = BEATING.format("await asyncio.Event().wait()")
    assert violated(check(shop, options="patience=30")) == ["deadlock"]


def test_without_patience_the_report_says_that_the_clock_grows(check):
    done = check(BEATING.format("await asyncio.Event().wait()"), flags="--max-depth 40")
    assert "`EventLoop(patience=...)`" in done.text


def test_patience_starts_again_with_each_action_that_does_not_run_the_loop(check):
    shop = BEATING.format("while not self.is_open and self.heart:\n        await asyncio.sleep(10)")
    members = f"{TICK}\n@action\ndef open(self):\n    require(not self.shop.is_open)\n"
    members += "    self.shop.is_open = True"
    assert check(shop, options="patience=20", members=members).json["no_violation_found"]


EXPIRING = serving("self.is_broken = asyncio.get_running_loop().time() >= 1060")


def test_time_can_pass_without_a_timer(check):
    wait = "@action\ndef wait(self):\n    require(self.loop.now < 1060)\n    self.loop.advance(60)"
    assert violated(check(EXPIRING, options="now=1000", members=wait)) == ["correct"]


@pytest.mark.parametrize(
    ("shop", "members", "warning"),
    [
        (EXPIRING, TICK, "no path takes `tick`"),
        (serving("asyncio.get_running_loop().call_later(1, print)"), "", "no timer ever fires"),
        (serving("pass"), "@action\ndef idle(self): pass", "some action is always enabled"),
    ],
    ids=["action", "timer", "end"],
)
def test_a_warning_says_what_the_search_has_not_exercised(shop, members, warning, check):
    done = check(shop, members=members)
    assert (done.json["no_violation_found"], warning in done.text) == (True, True)


def test_a_search_that_has_exercised_everything_has_no_warning(check):
    assert not check(serving(LATER)).json.get("note")


SWITCH = """
is_switching = False

async def serve(self):
    loop = asyncio.get_running_loop()
    loop.call_soon(setattr, self, "is_switching", True)
    loop.{}setattr, self, "is_switching", False)
"""
RECEIVE = "@action\ndef receive(self):\n    require(self.shop.is_switching)\n"


@pytest.mark.parametrize("effect", ["self.shop.is_broken = True", "raise KeyError"])
@pytest.mark.parametrize(
    ("options", "second", "is_found"),
    [
        ("", "call_soon(", True),
        ("defers_input=True", "call_soon(", False),
        ("defers_input=True", "call_later(0, ", True),
    ],
)
def test_deferred_input_arrives_only_between_the_ready_callbacks_and_the_timers(
    options, second, is_found, effect, check
):
    done = check(SWITCH.format(second), options=options, members=f"{RECEIVE}    {effect}")
    assert bool(violated(done)) is is_found


def test_no_two_tasks_of_a_path_have_one_name(check):
    shop = "def __init__(self):\n    self.names = []\n" + serving(
        "name = asyncio.current_task().get_name()\n"
        "self.is_broken = name in self.names\nself.names.append(name)"
    )
    assert check(shop, calls=3).json["no_violation_found"]


def test_names_do_not_keep_a_search_from_ending(check):
    again = "@action\ndef again(self):\n    require(not self.loop.tasks)\n    self.callers.clear()"
    assert check(serving("pass"), members=again).json["no_violation_found"]


MEMBERS = """
class Member:
    pass

KNOWN = {{Member(): 1}}

async def serve(self):
    assert all(key in self.KNOWN for key in self.KNOWN)
    delays = {{{}: delay for delay in range(4)}}
    self.members = set(delays)
    for member in self.members:
        await asyncio.sleep(delays[member])
"""


@pytest.mark.parametrize("member", ["self.Member()", "asyncio.Queue()", "__import__('late').New()"])
def test_a_set_of_plain_objects_has_one_order_in_every_run(member, check, write):
    write("src/late.py", "class New:\n    pass\n")
    try:
        assert check(MEMBERS.format(member), calls=2).json["no_violation_found"]
    finally:
        sys.modules.pop("late", None)
    assert sys.modules["asyncio"].Queue.__hash__ is object.__hash__


def test_a_set_whose_order_cannot_be_repeated_is_named(mc, write, monkeypatch):
    shop = indented(MEMBERS.format("(lambda: 0)"))
    monkeypatch.syspath_prepend(write("src/shop.py", f"{PRELUDE}\nclass Shop:\n{shop}").parent)
    done = mc("check", write("specs/s.py", SPEC.format(options="", calls=3) + indented(TICK)))
    sys.modules.pop("shop", None)
    assert "a set of `function` objects has another order" in done.flat


def test_each_run_has_its_own_copy_of_a_default_loop(mc, write):
    text = SPEC.replace(
        "from shop import Shop", f"{PRELUDE}\nclass Shop:\n{indented(serving('pass'))}"
    )
    text = text.replace("loop: EventLoop", "loop: EventLoop = EventLoop()")
    text = text.replace("self.loop = EventLoop({options})", "assert not self.loop.tasks")
    assert mc("check --json", write("s.py", text.format(calls=2))).json["no_violation_found"]


SESSIONS = """
is_open = True

async def serve(self):
    self.Session(self)

class Session:
    def __init__(self, shop):
        self.shop, self.me, self.task = shop, self, asyncio.create_task(self.close())

    async def close(self):
        if self.shop.is_open:
            await asyncio.sleep(0)
            was_open, self.shop.is_open = self.shop.is_open, False
            if not was_open:
                {}
"""


@pytest.mark.parametrize(
    "failure",
    [
        "raise KeyError",
        "self.f = self.task.get_loop().create_future(); self.f.set_exception(OSError)",
    ],
    ids=["task", "future"],
)
def test_an_exception_in_a_cycle_of_garbage_tells_its_state_from_a_clean_one(failure, check):
    members = """
    visits: int = 0

    @action
    def visit(self):
        require(self.visits < 2)
        self.visits += 1
        self.loop.start(self.shop.serve())
    """
    assert violated(check(SESSIONS.format(failure), calls=0, members=members)) == ["evaluation"]


def test_a_retrieved_exception_tells_its_state_from_one_that_still_keeps_it(check):
    shop = "def __init__(self):\n    self.lost = asyncio.Future()\n" + serving("pass")
    members = """
    @action
    def fail(self):
        require(not self.shop.lost.done())
        self.shop.lost.set_exception(KeyError())
        if oneof([True, False]):
            self.shop.lost.exception()
    """
    assert violated(check(shop, members=members)) == ["evaluation"]


def test_a_task_that_the_program_starts_outside_the_loop_is_not_the_specs_own(check):
    shop = "task = None\ndef receive(self, loop):\n    self.task = loop.create_task(crash())\n"
    members = "@action\ndef receive(self):\n    require(self.shop.task is None)\n"
    members += "    self.shop.receive(self.loop)"
    assert violated(check(shop + serving("pass"), members=members)) == ["evaluation"]


@pytest.mark.parametrize("place", ["other", "other.loop", "other[0]"])
def test_the_loop_may_be_in_any_field_or_within_an_object(place, check, monkeypatch):
    text = SPEC.replace("loop: EventLoop", "other: object").replace("self.loop", f"self.{place}")
    holder = "{{}}" if "[" in place else "Shop()"
    start = "def start(self) -> None:\n"
    text = text.replace(start, f"{start}        self.other = {holder}\n")
    monkeypatch.setitem(globals(), "SPEC", text)
    done = check(serving("self.task = asyncio.create_task(crash())"), members="")
    assert violated(done) == ["evaluation"]


def test_start_calls_the_create_task_of_a_subclass(check, monkeypatch):
    subclass = """
    class Naming(EventLoop):
        def create_task(self, coro, **options):
            return super().create_task(coro, name="mine")

    class Customers"""
    text = SPEC.replace("class Customers", dedent(subclass)).replace("EventLoop({", "Naming({")
    monkeypatch.setitem(globals(), "SPEC", text)
    shop = serving("self.is_broken = asyncio.current_task().get_name() != 'mine'")
    assert check(shop).json["no_violation_found"]


def test_an_action_may_cancel_a_future_that_the_loop_has_not_created(check):
    shop = WAITER.replace("get_running_loop().create_future()", "Future()")
    cancel = "@action\ndef cancel(self):\n    require(self.loop.tasks and not self.loop.ready)\n"
    assert check(shop, members=f"{cancel}    self.shop.answer.cancel()").json["no_violation_found"]


def test_a_plain_mixin_does_not_make_a_dict_hashable(check):
    shop = "class Mixin: pass\nclass Options(Mixin, dict): pass\n" + serving(
        "from collections.abc import Hashable\n"
        "self.is_broken = isinstance(self.Options(), Hashable)"
    )
    assert check(shop).json["no_violation_found"]


def test_a_second_spec_adds_no_audit_hook(check, monkeypatch):
    check(serving("pass"))
    hooks = []
    monkeypatch.setattr(sys, "addaudithook", hooks.append)
    check(serving(LATER))
    assert not hooks


SETTLING = """\
from modelcheck import *
from modelcheck.components import EventLoop
from shop import Shop

class Customers(Spec):
    loop: EventLoop
    shop: Shop

    @init
    def start(self) -> None:
        self.loop, self.shop = EventLoop(), Shop()

    @action
    def call(self) -> None:
        self.loop.start(self.shop.serve())
        self.loop.settle()

    @invariant
    def correct(self) -> bool:
        return True
"""


def test_a_spec_whose_steps_leave_the_loop_empty_holds(check, monkeypatch):
    monkeypatch.setitem(globals(), "SPEC", SETTLING)
    shop = serving("await asyncio.gather(crash(), return_exceptions=True)")
    assert check(shop, members="", flags="--max-depth 5").code == 0


def test_it_does_not_hold_if_a_task_fails_in_a_cycle_of_garbage(check, monkeypatch):
    monkeypatch.setitem(globals(), "SPEC", SETTLING)
    shop = serving("task = asyncio.create_task(crash())\ntask.cycle = task")
    done = check(shop, members="", flags="--max-depth 5")
    assert (done.json["verdict"], done.json.get("no_violation_found", False)) == (
        "inconclusive",
        False,
    )


def test_a_copied_loop_has_the_attributes_that_saved_traces_have(check, monkeypatch):
    monkeypatch.setitem(globals(), "SPEC", SETTLING.replace("return True", "return False"))
    (claim, *_) = check(serving("pass"), members="").json["properties"]
    shown = {*claim["trace"][0]["state"]["loop"]} - {"is"}
    assert shown == {"_left_in_iteration", "_outer", "now", "ready", "tasks", "timers"}
