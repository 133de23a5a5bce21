"""A trace of asyncio code names its tasks, and no trace shows a change that did not happen."""

import re
from textwrap import dedent, indent

import pytest
from support.documents.json_schema import schema_errors
from support.fixtures import ABANDONS_TASKS

from modelcheck.runner import spec_loading
from modelcheck.runner.drivers import paths

pytestmark = [
    pytest.mark.thorough_except("test_a_step_names_its_task_and_the_lines_that_it_runs"),
    *ABANDONS_TASKS,
]

DRIVER = """
class S(Spec):
    loop: EventLoop
    app: App

    @init
    def start(self):
        self.loop, self.app = EventLoop(), App()
        self.loop.start(self.app.main())

    @action
    def run(self):
        require(self.loop.ready)
        self.loop.step()

    @action
    def tick(self):
        require(not self.loop.ready)
        self.loop.advance()
"""
HEAD = """\
import asyncio, contextlib
from modelcheck import *
from modelcheck.components import EventLoop
"""
POOL = f"""{HEAD}\
class App:
    def __init__(self):
        self.free, self.lock, self.log = 1, asyncio.Lock(), []
    @contextlib.asynccontextmanager
    async def connection(self):
        self.free -= 1
        await asyncio.sleep(10)  # line 10
        yield
    def note(self, _):
        self.log = [*self.log, "done"]
    async def get(self, key):
        async with asyncio.timeout(5):
            async with self.connection():  # line 16
                pass
    async def hold(self):
        await self.lock.acquire()  # line 19
    async def main(self):
        await asyncio.create_task(self.hold())  # line 21
        asyncio.create_task(self.hold())
        task = asyncio.create_task(self.get("a"), name="getter")
        task.add_done_callback(self.note)
        with contextlib.suppress(TimeoutError):
            await task  # line 26
{DRIVER}"""


@pytest.fixture(autouse=True)
def _replay_in_process(monkeypatch):
    def replay(spec, path, hit):
        return paths._replay(spec_loading.path_model(spec), path, hit)  # noqa: SLF001

    monkeypatch.setattr(paths, "_replay_in_new_interpreter", replay)
    monkeypatch.setenv("COLUMNS", "80")


def rows(report):
    """Return each row of the first table on one line, without its number."""
    table = report.partition("what changes\n")[2].partition("\n\n")[0]
    return [" ".join(row.split()) for row in re.split(r"(?m)^ {0,3}\d+  ", table)[1:]]


def test_a_step_names_its_task_and_the_lines_that_it_runs(mc, write):
    done = mc("check", write("s.py", POOL))
    assert rows(done.out) == [
        "start starts main#1: App.main()",
        "main#1 run runs from its start to s.py:21, waits on hold#1 starts hold#1: App.hold()",
        "hold#1 run runs from its start and returns wakes main#1 app.lock._locked: False -> True",
        (
            "main#1 run runs from s.py:21 to s.py:26, waits on getter"
            ' starts hold#2: App.hold() starts getter: App.get(key="a")'
        ),
        "hold#2 run runs from its start to s.py:19, waits in Lock.acquire",
        "getter run runs from its start to s.py:16 > s.py:10, waits in sleep app.free: 1 -> 0",
        "tick loop.now: 0.0 -> 5.0",
        "timer run fires for asyncio.timeout cancels getter",
        (
            "getter run runs from s.py:16 > s.py:10 (with CancelledError) and raises TimeoutError"
            " in App.get (s.py:15)"
            " wakes main#1"
        ),
        'App.note run runs as a callback app.log: + "done"',
        "main#1 run runs from s.py:26 (with TimeoutError) and returns",
    ]
    assert "\ntasks      hold#2 waits at s.py:19 in Lock.acquire\n" in done.out


def test_the_bookkeeping_is_shown_on_request(mc, write):
    shown = rows(mc("check --show loop,app.lock", write("s.py", POOL)).out)
    assert all(text in shown[4] for text in ("hold#2 run", "loop.ready: -", "app.lock._waiters"))


def test_every_format_and_a_replay_have_the_tasks(mc, write):
    spec = write("s.py", POOL)
    for form in ("html", "markdown"):
        report = mc(f"check --report {form}", spec).out
        assert "fires for asyncio.timeout" in report
        assert "hold#2 waits at s.py:19 in Lock.acquire" in report
    done = mc("check --json", spec)
    assert schema_errors(done.json) == []
    *_, timer, getter, _, last = done.json["properties"][0]["trace"]
    assert timer["turns"][0]["effects"] == [{"verb": "cancels", "task": "getter", "call": None}]
    (turn,) = getter["turns"]
    assert [place.rpartition(":")[2] for place in turn["from"]["places"]] == ["16", "10"]
    assert (turn["name"], turn["outcome"], turn["to"]) == ("getter", "raised", None)
    assert last["tasks"]["hold#2"]["within"] == "Lock.acquire"
    replayed = mc("replay", spec, write("trace.json", done.out))
    assert rows(replayed.out) == rows(mc("check", spec).out)


def test_a_step_that_settles_and_raises_lists_each_callback_and_its_changes(mc, write):
    source = POOL.replace("loop.step()", "loop.settle()").replace("(TimeoutError)", "()")
    assert rows(mc("check", write("s.py", source)).out)[-1].startswith(
        "run timer fires for asyncio.timeout timer cancels getter"
        " getter runs from s.py:16 > s.py:10 (with CancelledError) and raises TimeoutError"
        " in App.get (s.py:15)"
        " getter wakes main#1 App.note runs as a callback"
        " main#1 runs from s.py:26 (with TimeoutError) and raises TimeoutError"
        " in App.get (s.py:15)"
        ' app.log: + "done" error: TimeoutError'
    )


def test_a_declared_actor_stays_and_a_timer_that_calls_a_task_is_not_that_task(mc, write):
    source = f"""{HEAD}
class App:
    async def main(self):
        asyncio.get_running_loop().call_later(1, asyncio.current_task().cancel)
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.Event().wait()
{DRIVER.replace("@action", '@action(by="host")')}"""
    timer = rows(mc("check", write("s.py", source)).out)[3]
    assert re.fullmatch(r"host run timer fires for \w*Task.cancel timer cancels main#1", timer)


JOB = """
class Job:
    def __init__(self, number):
        self.number, self.stage = number, "queued"
"""
CHANGES = {
    "a set of lookalikes": (
        "self.jobs = {Job(0) for _ in range(4)}; next(iter(self.jobs)).stage = 'active'",
        "min(self.jobs, key=lambda job: job.stage).stage = 'sent'",
        'app.jobs{Job(stage="sent", ...)}.stage: "active" -> "sent"',
    ),
    "a dict with objects as keys": (
        "self.tries = {Job(1): 0, Job(2): 0}",
        "job = [*self.tries][1]; job.stage = 'sent'; self.tries[job] += 1",
        (
            'app.tries{Job(number=2, ...)}.stage: "queued" -> "sent"'
            " app.tries[Job(number=2, ...)]: 0 -> 1"
        ),
    ),
    "a list that shifts": (
        "self.jobs = [Job(1), Job(2)]; self.last = {'jobs': [self.jobs[1]]}",
        "del self.jobs[0]; self.jobs[0].stage = 'sent'",
        (
            'app.jobs: - Job(number=1, stage="queued") from the front'
            ' app.jobs[0].stage: "queued" -> "sent"'
        ),
    ),
    "a dict at the address of another": (
        "self.mail = [{'id': 1}]",
        "self.mail.pop(); self.mail.append({'id': 2})",
        'app.mail: - {"id": 1} from the front + {"id": 2}',
    ),
    "a list whose first holder drops it": (
        "self.first = self.second = [1]",
        "self.first = None",
        "app.first: [1] -> None",
    ),
}
GRAPH = """
class S(Spec):
    app: App
    is_done: bool = False

    @init
    def start(self):
        self.app = App()
        self.app.itself = self.app

    @action
    def run(self):
        require(not self.is_done)
        self.app.change()
        self.is_done = True
"""


def app(setup, change):
    methods = f"""
        def __init__(self): {setup}
        def change(self): {change}
        async def main(self): self.change()
    """
    return f"{HEAD}{JOB}class App:{indent(dedent(methods), '    ')}"


@pytest.mark.parametrize("driver", [DRIVER, GRAPH], ids=["paths", "graph"])
@pytest.mark.parametrize("case", CHANGES)
def test_an_object_is_followed_wherever_it_moves(mc, write, case, driver):
    setup, change, expected = CHANGES[case]
    spec = write("s.py", app(setup, change) + driver)
    for flags in ("", "--show app"):
        row = rows(mc(f"check {flags}", spec).out)[1].replace(", +", " +")
        assert row[row.index("app.") :].removesuffix(" is_done: False -> True") == expected


def test_a_stored_set_of_lookalikes_loses_one_member_and_gains_one(mc, write):
    setup, change, _ = CHANGES["a set of lookalikes"]
    source = app(setup, change) + GRAPH.replace("self.app.itself = self.app", "")
    row = rows(mc("check", write("s.py", source)).out)[1]
    assert re.findall(r'([-+]) Job\(number=0, stage="(\w+)"', row) == [
        ("-", "active"),
        ("+", "sent"),
    ]


def test_recording_does_not_delay_the_end_of_an_object(mc, write):
    setup = "import weakref; self.jobs = [Job(1)]; self.weak = weakref.ref(self.jobs[0])"
    done = mc("check", write("s.py", app(setup, "self.jobs = []; assert self.weak()") + DRIVER))
    assert (done.code, "AssertionError" in done.out) == (75, True)
    assert 'app.jobs: - Job(number=1, stage="queued")' in rows(done.out)[1]
