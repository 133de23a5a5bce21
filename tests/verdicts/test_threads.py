"""Code for threads gets a warning, and a step that needs a second thread is refused."""

import json
import sys
from textwrap import indent
from types import SimpleNamespace

import pytest
from support.fixtures import ABANDONS_TASKS

from modelcheck import check
from modelcheck.compiler.python_tier import thread_guard
from modelcheck.compiler.python_tier.frame_inspection import SourceIndex

pytestmark = [
    pytest.mark.thorough_except("test_a_lock_is_reported_with_its_line"),
    *ABANDONS_TASKS,
]

LIBRARY = """\
import asyncio, contextlib, logging, queue, threading, time
from concurrent.futures import Future, ThreadPoolExecutor
{top}
class Shop:
    def __init__(self):
        self.sold, self.it = 0, {held}
    {keyword} sell(self):
{body}
        self.sold = 1
"""
SPEC = """\
from shops import Shop
from modelcheck import *
class Sale(Spec):
    shop: Shop
    @init
    def start(self):
        self.shop = Shop()
    @action
    def sell(self):
        self.shop.sell()
    @invariant
    def few(self):
        return self.shop.sold < 2
"""
SPEC_WITH_LOOP = """\
from shops import Shop
from modelcheck import *
from modelcheck.components import EventLoop
class Sale(Spec):
    loop: EventLoop
    shop: Shop
    @init
    def start(self):
        self.loop, self.shop = EventLoop(), Shop()
        self.loop.start(self.shop.sell())
    @action
    def run(self):
        require(self.loop.ready)
        self.loop.step()
    @final
    def idle(self):
        return not self.loop.tasks
"""
CLEAN = {False: 0, True: 20}
"""The exit code without a violation, by whether the search is by paths."""
both_searches = pytest.mark.parametrize("by_paths", [False, True], ids=["tier", "paths"])
WARNING = "untested real threads: each call ran atomically"


@pytest.fixture
def shop(write, tmp_path, monkeypatch):
    """Write a library whose `sell` runs `body`, and return the path of its spec."""

    def write_shop(body="pass", held="None", top="", *, by_paths=False, folder="src"):
        keyword = "async def" if by_paths else "def"
        parts = {"top": top, "held": held, "keyword": keyword, "body": indent(body, " " * 8)}
        write(f"{folder}/shops.py", LIBRARY.format(**parts))
        monkeypatch.syspath_prepend(tmp_path / folder)
        monkeypatch.setenv("PYTHONPATH", str(tmp_path / folder))
        return write("specs/sale.py", SPEC_WITH_LOOP if by_paths else SPEC)

    yield write_shop
    sys.modules.pop("shops", None)


def words(done) -> str:
    return " ".join(done.text.split())


# The warning


def test_a_lock_is_reported_with_its_line(mc, shop):
    done = mc(
        "check --report json --cross-check off", shop("with self.it: pass", "threading.Lock()")
    )
    report = json.loads(done.out)
    [entry] = report["untested"]
    assert (done.code, entry["name"]) == (0, "real threads")
    assert entry["place"].endswith("shops.py:6")
    assert "`@process`" in entry["says"]


@both_searches
@pytest.mark.parametrize(
    ("folder", "parts"),
    [
        ("src", {"top": "LOCK = threading.RLock()", "body": "with LOCK: pass"}),
        ("src", {"top": "from threading import Lock as L\nLOCK = L()", "body": "with LOCK: pass"}),
        ("src", {"body": "with threading.Semaphore(): pass"}),
        ("site-packages", {"held": "queue.Queue()"}),
        ("site-packages", {"body": "self.it = [threading.Condition()]"}),
    ],
)
def test_code_with_a_lock_keeps_its_verdict_and_gets_a_warning(mc, shop, by_paths, folder, parts):
    done = mc("check", shop(**parts, folder=folder, by_paths=by_paths))
    assert done.code == CLEAN[by_paths], done.text
    assert WARNING in words(done)


@both_searches
@pytest.mark.parametrize("held", ["logging.getLogger('shop')", "asyncio.Lock()"])
def test_code_without_a_lock_of_its_own_gets_no_warning(mc, shop, by_paths, held):
    top = "LOG = logging.getLogger('shop')\nHANDLER = logging.StreamHandler()"
    done = mc("check", shop("LOG.debug('sold')", held, top, by_paths=by_paths))
    assert done.code == CLEAN[by_paths], done.text
    assert "real threads" not in done.text


def test_the_gate_ignores_the_warning(mc, shop):
    spec = shop(held="threading.Lock()")
    assert mc("gate --write --yes", spec).code == 0
    assert "real threads" not in spec.with_suffix(".toml").read_text()
    assert "untested = []" in spec.with_suffix(".toml").read_text()
    assert mc("gate", spec).code == 0


def test_the_api_lists_the_warning_apart(shop):
    result = check(shop(held="threading.Lock()"))
    assert result
    assert len(result.untested) == 1
    assert result.atomic_calls == result.untested


# Waits


@both_searches
@pytest.mark.parametrize(
    ("held", "body", "call"),
    [
        ("threading.Condition()", "with self.it: self.it.wait()", "Condition.wait"),
        ("threading.Event()", "while not self.it.wait(0.05): pass", "Event.wait"),
        ("queue.Queue()", "with contextlib.suppress(BaseException): self.it.get()", "Queue.get"),
        ("queue.SimpleQueue()", "self.it.get()", "SimpleQueue.get"),
        ("threading.Semaphore(0)", "with self.it: pass", "Semaphore.acquire"),
        ("Future()", "self.it.result()", "Future.result"),
        ("[threading.Lock()]", "self.it[0].acquire(); self.it[0].acquire()", "Lock.acquire"),
        ("threading.Lock()", "with self.it, self.it: pass", "Lock.acquire"),
    ],
)
def test_a_wait_for_another_thread_is_refused(mc, shop, monkeypatch, by_paths, held, body, call):
    monkeypatch.setattr(thread_guard, "MAX_WAIT_S", 0.2)
    done = mc("check", shop(body, held, by_paths=by_paths))
    assert done.code == 150, done.text
    assert "error[MC414]" in done.text
    assert f"waits in `{call}`" in done.text
    assert "shops.py:8" in done.text


@both_searches
@pytest.mark.parametrize(
    "body",
    [
        "event = threading.Event(); event.set(); event.wait()",
        "threading.Event().wait(0.15)",
        "lock = threading.Lock(); lock.acquire(); lock.acquire(blocking=False)",
        "with contextlib.suppress(queue.Empty): queue.Queue().get_nowait()",
    ],
)
def test_a_wait_that_ends_is_accepted(mc, shop, by_paths, body):
    done = mc("check --cross-check off", shop(body, by_paths=by_paths))
    assert done.code == CLEAN[by_paths], done.text


@pytest.mark.parametrize("body", ["time.sleep(0.3)", "with threading.Lock(): sum(range(10**7))"])
def test_a_slow_step_is_not_taken_for_a_wait(mc, shop, monkeypatch, body):
    monkeypatch.setattr(thread_guard, "MAX_WAIT_S", 0.0)
    done = mc("check --cross-check off", shop(f"if not self.sold:\n {body}"))
    assert done.code == 0, done.text


# Threads that a step starts


@both_searches
@pytest.mark.parametrize(
    ("top", "body"),
    [
        ("", "threading.Thread(target=int).start()"),
        ("", "with contextlib.suppress(Exception): threading.Timer(0.1, int).start()"),
        ("", "t = threading.Timer(2, int); t.start(); t.join(0)"),
        ("", "ThreadPoolExecutor().submit(int)"),
    ],
)
def test_a_step_that_leaves_a_thread_at_work_is_refused(mc, shop, by_paths, top, body):
    done = mc("check", shop(body, top=top, by_paths=by_paths))
    assert done.code == 150, done.text
    assert "ends without waiting for it" in done.text
    assert "shops.py:8" in done.text


@pytest.mark.parametrize("folder", ["src", "site-packages"])
@pytest.mark.parametrize("warming", ["", "POOL.submit(int).result()"])
def test_a_task_that_awaits_a_pool_is_not_a_deadlock(mc, shop, folder, warming):
    top = f"POOL = ThreadPoolExecutor(1); {warming}"
    body = "await asyncio.wrap_future(POOL.submit(time.sleep, 0.05))"
    done = mc("check", shop(body, top=top, by_paths=True, folder=folder))
    assert done.code == 150, done.text
    assert "hands work to a thread pool" in done.text


@both_searches
@pytest.mark.parametrize(
    "body",
    [
        "t = threading.Thread(target=time.sleep, args=[0.01]); t.start(); t.join()",
        "e = threading.Event(); threading.Thread(target=e.set).start(); e.wait()",
        "t = threading.Timer(60, int); t.start(); t.cancel()",
        "with ThreadPoolExecutor() as pool: pool.submit(int)",
        "assert [*ThreadPoolExecutor().map(abs, [-1, -2])] == [1, 2]",
    ],
)
def test_a_step_may_wait_for_its_own_thread(mc, shop, by_paths, body):
    done = mc("check --cross-check off", shop(body, by_paths=by_paths))
    assert done.code == CLEAN[by_paths], done.text
    assert WARNING in words(done)


@both_searches
def test_an_import_may_start_a_thread(mc, shop, write, by_paths):
    start = "import threading, time\nthreading.Thread(target=time.sleep, args=[3]).start()"
    write("site-packages/ticker.py", start)
    done = mc("check", shop("import ticker", top=start, by_paths=by_paths, folder="site-packages"))
    sys.modules.pop("ticker", None)
    assert done.code == CLEAN[by_paths], done.text


def test_a_poll_at_the_first_instruction_of_a_function_finds_no_wait():
    frame = SimpleNamespace(
        f_code=(lambda: None).__code__, f_lasti=0, f_lineno=1, f_back=None, f_globals={}
    )
    assert thread_guard._blocked_call(frame, SourceIndex()) is None  # noqa: SLF001
