"""A library's late import, stored order or timestamp is refused only if it can matter.

Each test runs `mc check` on a spec whose field `gate` is a library's `Gate`.
"""

from __future__ import annotations

import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from textwrap import indent

import pytest

pytestmark = pytest.mark.thorough

GATE = """\
{top}
class Gate:
    def __init__(self):
        self.level, self.seen, self.listed = 0, 0, []
        self.names = {{"north", "south", "west"}}
{init}
    def toggle(self):
{toggle}
        self.level = 1 - self.level
    def peek(self):
{peek}
"""
SPEC = """\
{header}
import gates
from modelcheck import *
class Door(Spec):
    gate: gates.Gate = gates.Gate()
    @action
    def toggle(self):
{step}
    @action
    def peek(self):
        self.gate.peek()
    @invariant
    def claim(self):
        return {claim}
{members}
"""
PLUGINS = {
    "flip": "from gates import CODECS\nCODECS['flip'] = lambda level: 1 - level",
    "same": "from gates import CODECS\nCODECS['same'] = lambda level: level",
    "both": "from . import flip, same",
    "hook": "import gates\nassert not gates.HOOKS\ngates.HOOKS.append(abs)",
    "kind": "import gates\nclass Kind(gates.Base): pass",
    "tally": "n = 0\ndef tally():\n global n; n += 1; return n",
    "state": "SEEN = set()\ndef size(): return len(SEEN)",
}


@pytest.fixture(params=["src", "site-packages"])
def project(request, write, tmp_path: Path, monkeypatch) -> Iterator[Callable[..., Path]]:
    """Write the library and the spec from their parts, and return the spec's path."""

    def forget() -> None:
        for name in [name for name in sys.modules if name.partition(".")[0] == "gates"]:
            del sys.modules[name]

    def write_project(*, top="", header="", claim="self.gate.level < 2", members="", **parts):
        forget()
        parts = {"init": "", "toggle": "", "peek": "pass", "step": "self.gate.toggle()"} | parts
        parts = {name: indent(text, " " * 8) for name, text in parts.items()}
        write(f"{request.param}/gates/__init__.py", GATE.format(top=top, **parts))
        for name, text in PLUGINS.items():
            write(f"{request.param}/gates/{name}.py", text)
        monkeypatch.syspath_prepend(tmp_path / request.param)
        monkeypatch.setenv("PYTHONPATH", str(tmp_path / request.param))
        text = SPEC.format(header=header, claim=claim, members=indent(members, " " * 4), **parts)
        return write("specs/door.py", text)

    yield write_project
    forget()


def assert_refused(done, code: str) -> None:
    assert done.code == 150, done.text
    assert f"error[{code}]" in done.text


def assert_exits(done, code: int) -> None:
    assert done.code == code, done.text


# Timestamps


@pytest.mark.parametrize("project", ["site-packages"], indirect=True)
@pytest.mark.parametrize(
    ("supply", "argument"),
    [
        ("[None, {}]", "stamps.pop()"),
        ("[{}, None]", "stamps.pop(0)"),
        ("[None, {}]", "stamps.pop(len(stamps) - 1)"),
        ("deque([{}, None])", "stamps.popleft()"),
        ("dict(a=None, b={})", "stamps.pop('b', None)"),
        ("dict(a=None, b={})", "stamps.popitem()[1]"),
        ("dict()", "stamps.pop('b', {})"),
        ("iter([{}, None])", "next(stamps)"),
        ("dict(a={})", "next(iter(stamps.values()))"),
        ("[(1, {}), (2, None)]", "heapq.heappop(stamps)[1]"),
        ("[Event(at={})]", "stamps.pop().at"),
        ("[{}]", "stamps.pop() if stamps else 0"),
    ],
)
@pytest.mark.parametrize("stamp", ["0", "None if self.level else 0"])
def test_a_timestamp_that_is_taken_from_a_collection_is_judged_by_its_value(
    mc, project, supply: str, argument: str, stamp: str
) -> None:
    top = "import heapq, time\nfrom collections import deque\n"
    top += "from types import SimpleNamespace as Event"
    toggle = f"stamps = {supply}\nself.seen = time.gmtime({argument}).tm_year".replace("{}", stamp)
    done = mc("check --cross-check off", project(top=top, toggle=toggle))
    assert_exits(done, 0) if stamp == "0" else assert_refused(done, "MC297")


@pytest.mark.parametrize("project", ["site-packages"], indirect=True)
@pytest.mark.parametrize(
    "toggle",
    [
        "for stamps in [0], Empty():\n self.seen = time.gmtime(stamps.pop()).tm_year",
        "for stamps in [0], {None}:\n self.seen = time.localtime(stamps.pop()).tm_year",
        "stamps, at = [None, 0], [0]\nself.seen = time.ctime(stamps.pop(at.pop()))[-4:]",
        "stamps = (stamp for stamp in [None, 0])\nself.seen = time.gmtime(next(stamps)).tm_year",
        "stamps = [0]\nself.seen = time.gmtime([None][stamps.pop()]).tm_year",
    ],
)
def test_a_preview_does_not_vouch_for_another_value(mc, project, toggle: str) -> None:
    top = "import time\nclass Empty:\n def pop(self): return None"
    assert_refused(mc("check --cross-check off", project(top=top, toggle=toggle)), "MC297")


@pytest.mark.parametrize("project", ["site-packages"], indirect=True)
@pytest.mark.parametrize(
    "toggle",
    [
        "event = Event(); events = [event]; at = events.pop().lazy; time.gmtime(at)",
        "event = Event(); events = [event] * 3; time.gmtime(heapq.heappop(events).at)",
    ],
)
def test_a_preview_has_no_effect(mc, project, toggle: str) -> None:
    top = "import heapq, time\nclass Event:\n at = calls = 0\n"
    top += " def __lt__(self, _=None): self.calls += 1; return 0\n lazy = property(__lt__)"
    spec = project(top=top, toggle=f"{toggle}\nassert event.calls == 1")
    assert_exits(mc("check --cross-check off", spec), 0)


# Late imports

REGISTRY = """\
import importlib
CODECS, HOOKS, KINDS, is_loaded = {}, [], {}, False
class Base:
    def __init_subclass__(cls): KINDS[cls.__name__] = cls
def load():
    global is_loaded
    if not is_loaded:
        is_loaded = True
        import gates.flip
"""
FLIP = "self.seen = CODECS['flip'](self.level)"
USES_FLIP = f"import gates.flip\n{FLIP}"


@pytest.mark.parametrize(
    ("toggle", "peek"),
    [
        (USES_FLIP, "pass"),
        (f"from . import flip\n{FLIP}", USES_FLIP),
        (f"importlib.import_module('gates.flip')\n{FLIP}", "pass"),
        (f"if 'flip' not in CODECS: import gates.flip\n{FLIP}", "pass"),
        (f"load()\n{FLIP}", f"load()\n{FLIP}"),
        (f"import gates.both\n{FLIP}", "pass"),
        (USES_FLIP, "import gates.same\nself.seen = CODECS['same'](self.level)"),
        ("import gates.hook\nself.seen = HOOKS[0](-1)", "pass"),
        ("import gates.kind\nself.seen = len(KINDS)", "pass"),
        ("import gates.kind\nself.listed = [gates.kind.Kind()]", "pass"),
    ],
)
@pytest.mark.parametrize("options", ["", "--cross-check off"])
def test_a_step_may_import_a_plugin(mc, project, toggle: str, peek: str, options: str) -> None:
    done = mc(f"check {options}", project(top=REGISTRY, toggle=toggle, peek=peek))
    assert_exits(done, 0)


@pytest.mark.parametrize("init", ["", "self.cycle = []; self.cycle.append(self.cycle)"])
@pytest.mark.parametrize(("claim", "code"), [("self.gate.seen == 0", 12), ("True", 0)])
def test_a_plugin_survives_a_restart_and_a_replay(
    mc, project, init: str, claim: str, code: int
) -> None:
    spec = project(top=REGISTRY, toggle=f"{USES_FLIP}\n{init}", claim=claim)
    assert_exits(mc("check", spec), code)


@pytest.mark.parametrize(
    ("peek", "claim"),
    [
        ("self.seen = len(CODECS)", "True"),
        (FLIP, "True"),
        (f"import gates.same\n{FLIP}", "True"),
        ("known = len(CODECS)\nimport gates.flip\nself.seen = known", "True"),
        # The search has long made the import when it first runs the last line.
        ("self.listed = [0, *self.listed][:4]\nif self.listed[3:]: CODECS['flip']", "True"),
        ("pass", "not gates.CODECS"),
    ],
)
def test_a_result_that_depends_on_whether_an_import_has_happened_is_refused(
    mc, project, peek: str, claim: str
) -> None:
    spec = project(top=REGISTRY, toggle=USES_FLIP, peek=peek, claim=claim)
    done = mc("check --cross-check off", spec)
    assert_refused(done, "MC402")
    assert "at the top of the spec" in done.text


@pytest.mark.parametrize("project", ["site-packages"], indirect=True)
@pytest.mark.parametrize(
    ("toggle", "test", "extra"),
    [
        ("if self.n == 150: import gates.flip; self.n = 0; CODECS['flip']", "CODECS", ""),
        (
            "import gates.flip; CODECS['flip']",
            "len(CODECS) == 1",
            "if self.n == 9: import gates.same",
        ),
    ],
)
def test_a_registry_that_is_read_in_one_deep_state_is_refused(
    mc, project, toggle: str, test: str, extra: str
) -> None:
    peek = f"self.n = min(self.n + 1, 150)\nif self.n == 140 and {test}: self.seen = 1\n"
    peek += extra
    spec = project(top=REGISTRY, init="self.n = 0", toggle=toggle, peek=peek)
    assert_refused(mc("check --cross-check off", spec), "MC402")


def test_the_suggested_import_is_accepted(mc, project) -> None:
    parts = {"top": REGISTRY, "toggle": USES_FLIP, "peek": "self.seen = len(CODECS)"}
    [header] = re.findall(r"add `(.*?)` at the top", mc("check", project(**parts)).text)
    assert_exits(mc("check", project(header=header, **parts)), 0)


@pytest.mark.parametrize(
    "peek",
    [
        "import gates.flip\nCODECS['flip'] = abs",
        "CODECS.pop('flip', None)",
        "CODECS[len(CODECS)] = abs",
    ],
)
def test_a_registry_that_steps_change_is_refused(mc, project, peek: str) -> None:
    spec = project(top=REGISTRY, toggle=USES_FLIP, peek=peek)
    assert_refused(mc("check --cross-check off", spec), "MC402")


# Stored orders

STORE = "self.listed = list(self.names)"


@pytest.mark.parametrize(
    ("toggle", "peek"),
    [
        (STORE, "pass"),
        ("self.listed = [name.upper() for name in self.names]", "self.listed = []"),
        ("self.listed.clear()\nself.listed.extend(self.names)", "pass"),
        ("self.listed = {'peers': [*self.names]}", "pass"),
        (STORE, "self.seen = len(self.listed) + ('west' in self.listed)"),
        (STORE, "self.seen = self.listed; self.listed = []"),
        (STORE, "self.names.discard('west')"),
        (STORE, "assert isinstance(self.listed, list) and self.listed.count('west') < 2"),
        (STORE, "if len(self.listed) == 3: self.listed += ['east']; self.listed.append('up')"),
        (STORE, "if len(self.listed) == 3: self.listed.extend(self.names)"),
    ],
)
@pytest.mark.parametrize("options", ["", "--cross-check off"])
def test_an_order_may_be_stored(mc, project, toggle: str, peek: str, options: str) -> None:
    assert_exits(mc(f"check {options}", project(toggle=toggle, peek=peek)), 0)


def test_a_counterexample_shows_a_stored_order_as_any(mc, project) -> None:
    done = mc("check", project(toggle=STORE, claim="self.gate.level == 0"))
    assert_exits(done, 12)
    assert "in any order" in done.text


def test_a_stored_order_may_have_a_declared_type(mc, project) -> None:
    top = "from typing import Annotated\nfrom annotated_types import MaxLen"
    init = "self.peers: Annotated[list[str], MaxLen(3)] = []"
    spec = project(top=top, init=init, toggle="self.peers = list(self.names)")
    assert_exits(mc("check", spec), 0)


@pytest.mark.parametrize(
    ("peek", "claim"),
    [
        ("if self.listed: self.seen = self.listed[0]", "True"),
        ("for name in self.listed: self.seen = name", "True"),
        ("self.seen = ''.join(self.listed)", "True"),
        ("self.seen = f'{self.listed}'", "True"),
        ("self.seen = ([] + self.listed)[:1]", "True"),
        ("try: self.seen = self.listed[1] == 'west'\nexcept: self.seen = False", "True"),
        ("match self.listed:\n case [_, 'west', _]: self.seen = 1", "True"),
        ("pass", "self.gate.listed[:1] != ['south']"),
        ("pass", "['north', 'west', 'south'] != self.gate.listed"),
    ],
)
def test_a_stored_order_that_is_read_is_refused(mc, project, peek: str, claim: str) -> None:
    spec = project(toggle=STORE, peek=peek, claim=claim)
    assert_refused(mc("check --cross-check off", spec), "MC405")


@pytest.mark.parametrize(
    ("names", "toggle"),
    [
        ("nsw", f"{STORE}; self.seen = self.listed[1]"),
        ("nsw", "names = self.listed = list(self.names); self.seen = names[1] == 'w'"),
        ("nsewu", f"{STORE}; self.seen = self.listed[2]"),
    ],
)
def test_a_step_may_not_read_the_middle_of_the_order_that_it_stores(mc, project, names, toggle):
    spec = project(init=f"self.names = set({names!r})", toggle=toggle)
    assert_refused(mc("check --cross-check off", spec), "MC405")


@pytest.mark.parametrize("project", ["site-packages"], indirect=True)
@pytest.mark.parametrize(
    "read",
    [
        "type(x) is list and x[0]",
        "heapq.heappop(x)",
        "heapq.heapify(x)",
        "list.pop(x)",
        "[].__add__(x)",
        "['north', 'west', 'south'].__eq__(x) is True",
        "json.dumps(x)",
        "json.dumps(x, indent=1)",
        "marshal.dumps(x)",
        "pickle.dumps(x)",
        "copy.copy(x)",
        "copy.deepcopy(x)",
        "[*x]",
        "tuple(x)",
        "max(*x, key=len)",
        "'%s' % x",
        "bisect.bisect(x, 'p')",
        "x.__reduce_ex__(2)[1:]",
    ],
)
def test_a_stored_order_is_hidden_from_code_in_c(mc, project, read: str) -> None:
    top = "import bisect, copy, heapq, json, marshal, pickle"
    peek = f"if x := self.listed:\n try: self.seen = {read}\n except Exception: pass"
    spec = project(top=top, toggle=STORE, peek=peek)
    assert_refused(mc("check --cross-check off", spec), "MC405")


@pytest.mark.parametrize(
    "members",
    [
        "@action(timeout=True)\ndef expire(self): pass",
        "@step_invariant\ndef kept(self): return old(self).gate.listed in ([], self.gate.listed)",
    ],
)
def test_a_stored_order_is_refused_if_a_change_could_be_noticed(mc, project, members: str) -> None:
    spec = project(toggle=STORE, members=members)
    assert_refused(mc("check --cross-check off", spec), "MC405")


@pytest.mark.parametrize("seed", ["1", "2", "3"])
def test_the_count_of_stored_orders_does_not_depend_on_the_hash_seed(
    project, monkeypatch, seed: str
) -> None:
    spec = project(init="self.listed = ['north', 'south', 'west']", toggle=STORE)
    monkeypatch.setenv("PYTHONHASHSEED", seed)
    command = [sys.executable, "-m", "modelcheck", "check", spec]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert "holds: 1 claim in 3 states" in done.stdout, done.stdout + done.stderr


# The help for a library's global

COLLECT = "def collect(seen): seen.add(len(seen))\n"
LOCKED = (
    "import threading\nclass Table:\n def __init__(self, lock): self.lock, self.ids = lock, set()"
)
GLOBALS = {
    "variable": ("n = 0", "global n; n += 1; self.seen = n"),
    "container": ("SEEN = {'ids': set()}", "collect(SEEN['ids'])"),
    "imported": ("from .state import SEEN, size", "collect(SEEN); assert size() == 1"),
    "class attribute": ("class Job: n = 0", "Job.n += 1; self.seen = Job.n"),
    "weak set": (
        "import weakref\nclass Job: instances = weakref.WeakSet()",
        "self.listed = [Job()]; Job.instances.add(self.listed[0])",
    ),
    "instance": ("class Ids: n = 0\nIDS = Ids()", "IDS.n += 1; self.seen = IDS.n"),
    "iterator": ("import itertools\nIDS = itertools.count()", "self.seen = next(IDS)"),
    "event": ("import threading\nON = threading.Event()", "self.seen = ON.is_set(); ON.set()"),
    "beside a lock": (
        "import threading\nSEEN = {'lock': threading.Lock()}",
        "with SEEN['lock']: SEEN[len(SEEN)] = 1",
    ),
    "gains a lock": (
        "import threading\nHELD = []",
        "self.seen = len(HELD); HELD.append(threading.Lock())",
    ),
    "loses a lock": (
        "import threading\nFREE = [threading.Lock(), threading.Lock()]",
        "self.seen = len(FREE); del FREE[:1]",
    ),
    "constructor with arguments": (
        f"{LOCKED}\nIDS = Table(threading.Lock()); IDS.n = 0",
        "IDS.n += 1; self.seen = IDS.n",
    ),
    "default": ("def add(seen=set()): collect(seen)", "add()"),
    "keyword default": ("def add(*, seen=set()): collect(seen)", "add()"),
    "static": ("class Job:\n @staticmethod\n def add(seen=set()): collect(seen)", "Job.add()"),
    "function attribute": ("def add(): collect(add.seen)\nadd.seen = set()", "add()"),
    "closure": ("def make(seen): return lambda: collect(seen)\nadd = make(set())", "add()"),
    "nonlocal": (
        "def make(n):\n def add():\n  nonlocal n; n += 1; return n\n return add\nadd = make(0)",
        "self.seen = add()",
    ),
}


def assert_help_works(
    mc, project, top: str, toggle: str, header: str = "", module: str = "gates"
) -> None:
    parts = {"top": COLLECT + top, "toggle": toggle}
    done = mc("check", project(header=header, **parts))
    assert_refused(done, "MC402")
    assert f"in the module `{module}`" in done.text
    *code, _, imports, patch = re.findall("`(.*?)`", re.findall("= help:.*", done.text)[0])
    step = f"{code[0]}\n self.gate.toggle()"
    if len(code) > 1:  # a closure
        step = f"{code[0]}\ntry: self.gate.toggle()\nfinally: {code[1]}"
    header = f"{header}\n{imports}\n{patch}"
    assert_exits(mc("check", project(step=step, header=header, **parts)), 0)


@pytest.mark.parametrize("kind", GLOBALS)
def test_the_help_for_the_global_of_a_library_works(mc, project, kind: str) -> None:
    assert_help_works(mc, project, *GLOBALS[kind])


def test_the_help_works_for_a_module_that_its_package_hides(mc, project) -> None:
    top = "from .tally import tally"
    assert_help_works(mc, project, top, "self.seen = tally()", module="gates.tally")


@pytest.mark.parametrize(
    ("top", "toggle"),
    [
        (f"{LOCKED}\nTABLE = Table(threading.Lock())", "collect(TABLE.ids)"),
        (f"{LOCKED}\nALL = [Table(threading.Lock())]", "collect(ALL[0].ids)"),
        ("class Job: pass", "self.seen = Job.n = getattr(Job, 'n', 0) + 1"),
    ],
)
def test_no_patch_is_suggested_that_would_raise(mc, project, top: str, toggle: str) -> None:
    done = mc("check", project(top=COLLECT + top, toggle=toggle))
    assert_refused(done, "MC402")
    assert "help: replace the function that changes it" in done.text


def test_the_help_works_for_a_global_that_the_spec_imports(mc, project) -> None:
    assert_help_works(mc, project, *GLOBALS["container"], "from gates import SEEN")


@pytest.mark.parametrize("project", ["site-packages"], indirect=True)
def test_the_help_works_for_a_cached_value(mc, project) -> None:
    top = "import functools\n@functools.cache\ndef get(): return set()"
    assert_help_works(mc, project, top, "collect(get())")
