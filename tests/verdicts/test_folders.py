"""A pure-Python module gets the same verdict beside the spec, in `src/` and installed."""

from __future__ import annotations

import ast
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final, TypeAlias
from unittest.mock import Mock

import pytest
from support.python_tier import depths

from modelcheck.cli import main
from modelcheck.compiler.python_tier.input_sources import may_reach_source
from modelcheck.compiler.tiers import select_tier
from modelcheck.engines.options import Options
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.loader.syntax.parameters import find_parameters
from modelcheck.loader.syntax.parsed_module import reads_user_modules
from modelcheck.loader.syntax.parser import parse, read_source
from modelcheck.results.verdict import Limits
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

LIBRARY: Final = """\
{top}
class Link:
    def __init__(self):
        self.received = 0.0
        {init}
    def send(self{parameter}):
        self.received += 1
        {send}
"""
SPEC: Final = """\
from modelcheck import Spec, action, invariant, oneof
import link
{imports}
class Transfer(Spec):
    wire: link.Link = link.Link()
    sent: int = 0
    @action
    def send(self):
        if self.sent < 2:
            self.sent += 1
            {step}
    @invariant
    def nothing_lost(self):
        return {claim}
"""
DEFAULTS: Final = dict.fromkeys(("init", "parameter", "imports"), "") | {
    "step": "self.wire.send()",
    "claim": "self.sent == self.wire.received",
}
LOGGER: Final = "import logging, time, uuid\nlog = logging.getLogger('link')\n"
STAMPED: Final = """\
import dataclasses, functools, time
@dataclasses.dataclass
class Stamped:
    at: float = dataclasses.field(default_factory=functools.partial(time.time))
"""
RELAY: Final = """\
import time
class Relay:
    def __init__(self, sink): self.sink = sink
    def say(self, x): self.sink(x)
    def forward(self, x):
        self = LOUD
        self.sink(x)
def fail(x): assert x != -1
def shadow(x):
    print = fail
    print(x)
    return lambda: print
QUIET, LOUD = Relay(print), Relay(fail)
"""
SHARING: Final = """\
from modelcheck import Spec, action, invariant
import pairs
class S(Spec):
    a: tuple = ()
    b: tuple = ()
    @action
    def share(self): self.a = self.b = pairs.pair(1)
    @action
    def apart(self): self.a, self.b = pairs.pair(1), pairs.pair(1)
    @invariant
    def same(self): return self.a == self.b
"""
RELEASED_MANIFEST: Final = """\
claims = "408918cd"

[models.default]
time = "fast"
result = "success"
distinctStates = {states}
totalStates = 7
stateDepth = 1
holds = ["same"]
untested = []
"""
"""As 0.4.0 writes it, with 3 states: it tells a shared tuple from two equal ones."""

Load: TypeAlias = Callable[..., Program]


@pytest.fixture(params=["specs", "src", "site-packages"])
def load(
    request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Load]:
    for folder in {"specs", request.param}:
        (tmp_path / folder).mkdir()
    if request.param != "specs":
        monkeypatch.syspath_prepend(tmp_path / request.param)

    def run(top: str, send: str = "", **parts: str) -> Program:
        parts = {**DEFAULTS, **parts, "top": top, "send": send.replace("\n", "\n        ")}
        (tmp_path / request.param / "link.py").write_text(LIBRARY.format_map(parts), "utf-8")
        (path := tmp_path / "specs" / "spec.py").write_text(SPEC.format_map(parts), "utf-8")
        return build_program(select_tier(load_spec_file(path, {}), "Transfer"))

    yield run
    sys.modules.pop("link", None)


def violations(program: Program) -> dict[str, int]:
    result = explore(program, Options(Limits(states=100)))
    assert result.complete or depths(result)
    return depths(result)


def lose(value: str) -> str:
    """Return a statement that uses `value`, with the same result in every run."""
    return f"self.received -= {value} == -1"


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("top", "send", "parts", "fix"),
    [
        ("import random", lose("random.random()"), {}, 'patch("random.random"'),
        ("import random", "random.shuffle([1, 2])", {}, 'patch("random.shuffle"'),
        ("import random", lose("random.Random().random()"), {}, "seed"),
        ("from time import time", lose("time()"), {}, 'patch("link.time"'),
        ("from datetime import datetime", lose("datetime.now()"), {}, 'patch("link.datetime"'),
        ("import random\nR = random.SystemRandom()", lose("R.random()"), {}, "link.R.random"),
        (STAMPED, lose("Stamped().at"), {}, "default"),
        ("import uuid", lose("uuid.uuid4()"), {}, 'patch("uuid.uuid4"'),
        ("import os", lose("os.urandom(1)"), {}, 'patch("os.urandom"'),
        ("import secrets", lose("secrets.randbits(1)"), {}, 'patch("secrets.randbits"'),
        ("import time", lose("now()"), {"parameter": ", now=time.time"}, "`now`"),
        ("import time", lose("self.timer()"), {"init": "self.timer = time.monotonic"}, '"timer"'),
        ("import time", "", {"init": lose("time.time()")}, 'patch("time.time"'),
        ("import time\ndef up(): return time.time() > 0", "", {"claim": "link.up()"}, "time.time"),
        ("import time", f"try: {lose('time.time()')}\nexcept: pass", {}, "time.time"),
        (
            "import functools, time\nnow = functools.partial(time.time)",
            lose("now()"),
            {},
            "link.now",
        ),
        (LOGGER, f"start = time.time()\nlog.debug(start)\n{lose('start')}", {}, "time.time"),
        (LOGGER + "class Log:\n def info(x): assert x", "Log.info(time.time())", {}, "time.time"),
    ],
)
def test_a_clock_or_random_that_runs_is_refused(
    load: Load, top: str, send: str, parts: dict[str, str], fix: str
) -> None:
    with pytest.raises(SpecError) as caught:
        violations(load(top, send, **parts))
    (error,) = caught.value.diagnostics
    assert (error.code, Path(error.span.path).name) == ("MC297", "link.py")
    assert fix in error.help


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
@pytest.mark.parametrize(
    "send",
    [
        "random.choice([self.box]).append(1)",
        "box = random.choice([self.box])\nbox += [1]",
        "random.choice([self.box.clear])()",
        "random.choice(['a']).split()",
        "mix = random.shuffle\nmix(self.box)",
        "max(self.box, []).count(time.time())",
        "for sink in (print, self.box.count): sink(time.time())",
        "now, sink = 0, print\nnow = time.time()\nsink = self.box.count\nsink(now)",
        lose("eval('time.time()')"),
        lose("next(iter(time.time, None))"),
        "sched.scheduler().enter(0, 0, print)",
        "file = pathlib.Path(__file__ + '.term')\nfile.write_text('1')\nfile.read_text()",
    ],
)
def test_an_effect_is_not_taken_for_logging(load: Load, send: str) -> None:
    with pytest.raises(SpecError) as caught:
        violations(load("import pathlib, random, sched, time", send, init="self.box = [0, 0]"))
    assert caught.value.diagnostics[0].code == "MC297"


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
@pytest.mark.parametrize(
    "send",
    [
        "now = 0\nfor sink in (print, fail):\n sink(now)\n if sink is print: now = time.time()",
        "for sink in (print, fail):\n if sink is print: now = time.time()\n sink(now)",
        "sink = print\nnow = time.time(); sink = fail; sink(now)",
        "sink = print\nnow = time.time()\ndef sink(x): fail(x)\nsink(now)",
        "relay = Relay(print)\nnow = time.time()\nrelay.sink = fail\nrelay.sink(now)",
        "now = time.time()\nQUIET.say(now)\nLOUD.say(now)",
        "QUIET.forward(time.time())",
        "shadow(time.time())",
        "max([time.time()], key=fail)",
        "if time.time() > 0: min([0], **{'key': fail})",
        "now = time.time()\nfail(vars()['now'])",
    ],
)
def test_a_clock_that_reaches_another_callee_is_refused(load: Load, send: str) -> None:
    with pytest.raises(SpecError) as caught:
        violations(load(RELAY, send))
    assert caught.value.diagnostics[0].code == "MC297"


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
def test_each_iteration_may_log_its_time_to_its_own_logger(load: Load) -> None:
    send = "for relay in (QUIET, Relay(print)):\n now = time.time()\n relay.say(max(now, 0))"
    assert violations(load(RELAY, send)) == {}


@pytest.mark.mostly_thorough
def test_a_count_is_refused_only_if_it_is_read(load: Load) -> None:
    top = "import itertools\nids = itertools.count()"
    assert violations(load(top, "next(ids)")) == {}
    sys.modules.pop("link", None)
    with pytest.raises(SpecError) as caught:
        violations(load(top, lose("next(ids)")))
    assert caught.value.diagnostics[0].code == "MC402"


def test_a_generator_that_is_made_on_import_is_refused(load: Load) -> None:
    with pytest.raises(SpecError):
        violations(load("import random\nR = random.Random()", lose("R.random()")))


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("top", "send"),
    [
        ("import random", "if self.received > 9: self.received = random.random()"),
        ("SEEN = []", "if self.received > 9:\n SEEN.append(unicode(open('file')))"),
        ("import random", lose("random.Random(1).random()")),
        ("import time", lose("time.gmtime(0)")),
        (STAMPED, lose("Stamped(0).at")),
        ("def twice(): return -1\ndef twice(): return 0", lose("twice()")),
        (LOGGER, "logging.getLogger().debug(uuid.uuid4().bytes.hex())"),
        (LOGGER, "log.warning('%s', uuid.uuid4().hex)"),
        (LOGGER, "start = time.time()\nif time.time() - start > 1: log.debug(f'{round(start)}')"),
        (LOGGER + "def now(): return time.time()\ndef say(x): print(x)", "say(now())"),
        (
            "import ctypes\nclass Address(ctypes.Structure): _fields_ = [('port', ctypes.c_short)]",
            "if self.received > 9: Address()",
        ),
    ],
)
def test_code_that_cannot_affect_the_state_is_accepted(load: Load, top: str, send: str) -> None:
    assert violations(load(top, send)) == {}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("top", "value", "patch"),
    [
        ("import random", "random.random()", "patch('random.random'"),
        ("import random", "random.random()", "patch.object(random, 'random'"),
        ("from time import time", "time()", "patch('link.time'"),
        ("from time import time", "self.timer()", "patch.object(self.wire, 'timer'"),
    ],
)
def test_a_patched_source_is_a_choice(load: Load, top: str, value: str, patch: str) -> None:
    step = f"with mock.{patch}, lambda: oneof([0, -1])): self.wire.send()"
    init = "self.timer = time" if "timer" in value else ""
    program = load(
        top, lose(value), init=init, step=step, imports="import random\nfrom unittest import mock"
    )
    assert violations(program) == {"nothing_lost": 1}


def test_mistakes_in_a_branch_of_a_function_that_never_runs_are_accepted(load: Load) -> None:
    top = "N = 0\ndef up(x: int) -> bool:\n global N\n if x > 9: N = unicode(x)\n return True"
    assert violations(load(top, imports="from link import up", claim="up(self.sent)")) == {}


@pytest.mark.thorough
@pytest.mark.parametrize(("states", "passes"), [(3, True), (4, False)])
def test_the_gate_accepts_counts_from_before_packages_were_analysed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, states: int, *, passes: bool
) -> None:
    (installed := tmp_path / "site-packages").mkdir()
    (installed / "pairs.py").write_text("def pair(n): return (n, 0.5)", "utf-8")
    monkeypatch.syspath_prepend(installed)
    (spec := tmp_path / "s.py").write_text(SHARING, "utf-8")
    spec.with_suffix(".toml").write_text(RELEASED_MANIFEST.format(states=states), "utf-8")
    exit_code = main.run(["gate", str(spec)])
    sys.modules.pop("pairs", None)
    assert (exit_code == 0) == passes


def test_a_plain_module_causes_no_slow_mode(load: Load) -> None:
    record = "import dataclasses, http\n@dataclasses.dataclass(frozen=True)\nclass Bucket:\n"
    record += " def copy(self): return dataclasses.replace(self)"
    program = load("import http", "self.sent = self.heard = (1, self.received)", imports=record)
    assert violations(program) == {}
    assert program.runtime.slowdowns(states=10_000) == ()


STAMPS: Final = "import time\nAT = {'set': 5, 'unset': None}\ndef at(key): return AT[key]"


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
@pytest.mark.parametrize(
    "argument",
    [
        "AT.get(key)",
        "AT[key]",
        "at(key)",
        "0 or at(key)",
        "at(key) if AT else 0",
        "5 if key == 'set' else None",
        "(stamp := AT[key])",
        "max([AT[key]])",
    ],
)
@pytest.mark.parametrize("key", ["set", "unset"])
def test_a_computed_timestamp_is_a_clock_if_it_is_none(load: Load, argument: str, key: str) -> None:
    send = f"key = {key!r}\n" + lose(f"time.gmtime({argument})")
    if key == "set":
        assert violations(load(STAMPS, send)) == {}
    else:
        with pytest.raises(SpecError) as caught:
            violations(load(STAMPS, send))
        assert caught.value.diagnostics[0].code == "MC297"


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
def test_a_timestamp_is_formatted_without_repeating_its_effects(load: Load) -> None:
    calls = [
        "time.ctime(stamps.pop() / 1000)",
        "time.ctime(max(stamps.pop(), 0))",
        "time.strftime('%H', time.gmtime(float(stamps.pop())))",
    ]
    send = "\n".join(["stamps = [1, 2, 3, 4]", *map(lose, calls), "assert stamps == [1]"])
    assert violations(load(STAMPS, send)) == {}


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
def test_a_timestamp_that_cannot_be_seen_is_refused(load: Load) -> None:
    with pytest.raises(SpecError, match="gmtime"):
        violations(load(STAMPS, "stamps = [1, None]\n" + lose("time.gmtime(stamps.pop())")))


def test_a_relative_import_in_a_coroutine_may_reach_a_clock() -> None:
    module = Mock(tree=ast.parse("async def now():\n from . import clock"), namespace={})
    module.name = "link"
    assert may_reach_source([module])


@pytest.mark.parametrize("load", ["specs", "site-packages"], indirect=True)
@pytest.mark.parametrize(
    "patch",
    [
        "patch.dict('link.LOST', count=1)",
        "patch.dict(in_dict='link:LOST', count=1)",
        "patch.dict(link.LOST, count=1)",
        "patch.multiple('link', OTHER=1, LOST={'count': 1})",
        "patch.multiple(link, LOST={'count': 1})",
    ],
)
def test_every_form_of_patch_finds_the_module(load: Load, patch: str) -> None:
    program = load(
        "LOST = {'count': 0}\nOTHER = 0",
        "self.received -= LOST['count']",
        step=f"with mock.{patch}: self.wire.send()",
        imports="from unittest import mock",
    )
    assert violations(program) == {"nothing_lost": 1}


SENTINEL: Final = """\
from modelcheck import Spec, action, invariant
class Marker: pass
EMPTY = Marker()
class Table(Spec):
    bad: bool = False
    slots: list = [EMPTY, Marker()]
    @action
    def go(self): self.bad = self.slots[0] is EMPTY
    @invariant
    def safe(self): return not self.bad
"""


@pytest.mark.parametrize("name", ["sched", "queue"])  # Python's own `queue` is loaded too.
def test_a_spec_named_like_a_standard_module_keeps_its_sentinels(tmp_path: Path, name: str) -> None:
    (path := tmp_path / f"{name}.py").write_text(SENTINEL, "utf-8")
    program = build_program(select_tier(load_spec_file(path, {}), "Table"))
    assert violations(program) == {"safe": 1}


def test_a_base_from_a_module_with_a_standard_name_may_be_a_spec(tmp_path: Path) -> None:
    (tmp_path / "sched.py").write_text(SENTINEL, "utf-8")
    (path := tmp_path / "s.py").write_text("import sched\nclass S(sched.Table): N = 1", "utf-8")
    source = read_source(path, str(path))
    assert "N" in find_parameters(parse(source), source).class_constants
    assert reads_user_modules(source)


@pytest.mark.parametrize("load", ["specs"], indirect=True)
@pytest.mark.parametrize(
    "seeding",
    [
        "random.Random(0).seed(1)",
        "SEED = None; random.seed(SEED)",
        "seed = lambda n: random.seed(); seed(1)",
        "random.seed(1); random.seed()",
    ],
)
def test_a_random_default_needs_a_seed_of_the_shared_generator(load: Load, seeding: str) -> None:
    with pytest.raises(SpecError, match="is random"):
        load(f"import random; {seeding}", init=lose("random.random()"))


@pytest.mark.parametrize("load", ["specs", "site-packages"], indirect=True)
@pytest.mark.parametrize(
    "seeding", ["SEED = 0; random.seed(SEED)", "def seed(n): random.seed(n)\nseed(1)"]
)
def test_a_random_default_with_a_seed_is_accepted(load: Load, seeding: str) -> None:
    assert violations(load(f"import random\n{seeding}", init=lose("random.random()"))) == {}


@pytest.mark.parametrize("load", ["src"], indirect=True)
def test_a_spec_may_seed_its_defaults_through_any_function(load: Load) -> None:
    top = "import random\ndef set_up(n=1): random.seed(n + 1)"
    assert violations(load(top, init=lose("random.random()"), imports="link.set_up()")) == {}


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
def test_a_package_that_seeds_another_generator_does_not_seed_a_default(load: Load) -> None:
    top = "import random\nOWN = random.Random(0)\nOWN.seed(1)"
    with pytest.raises(SpecError, match="is random"):
        load(top, init=lose("random.random()"))


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
def test_a_log_file_may_be_named_after_the_time(load: Load) -> None:
    top = "import logging, time\nlog = logging.Logger('link')"
    init = "log.addHandler(logging.FileHandler(f'{time.time()}.log', delay=True))"
    assert violations(load(top, init=init)) == {}


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
def test_a_clock_that_configures_a_logger_is_refused(load: Load) -> None:
    with pytest.raises(SpecError, match="real time"):
        violations(load(LOGGER, "log.setLevel(int(time.time() < 0))\n" + lose("log.level")))


@pytest.mark.parametrize("load", ["site-packages"], indirect=True)
def test_a_timestamp_from_a_function_that_replaces_itself_is_refused(load: Load) -> None:
    send = "def stamp():\n nonlocal stamp\n stamp = lambda: 1\n" + lose("time.gmtime(stamp())")
    with pytest.raises(SpecError, match="gmtime"):
        violations(load(STAMPS, send))
