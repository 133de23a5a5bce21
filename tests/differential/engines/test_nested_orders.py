"""Orders inside objects, and lists that pass through helpers, agree with the Python tier."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.compiler.accelerator import compile_accelerator
from modelcheck.compiler.options import CompileOptions
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.ir.digest import module_digest
from modelcheck.loader.errors.checks import OrderDependentList
from modelcheck.results.verdict import Limits
from modelcheck.runner.hunt.driver import run_hunt
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, Target, load_target, prepare_spec
from modelcheck.runner.speculation import FIRST_INTEGERS
from modelcheck.source.diagnostic import SpecError

_TEMPLATE = """\
from collections import Counter, OrderedDict, defaultdict
from dataclasses import dataclass, field
from itertools import combinations
from modelcheck import *
TABLE = {{2: 0, 0: 1}}
class Peer(Symmetric, size=2): ...
@dataclass
class Box:
    d: {kind}[int, int] = field(default_factory={factory})
def peers() -> list[Peer]:
    out = [p for p in Peer]
    return out
def twice(items: list[Peer]) -> list[Peer]:
    out = items + peers()
    return out
class S(Spec):
    box: Box = Box()
    x: int = 0
    {members}
    @action
    def fill(self, n: int):
        require(n in range(3))
        self.box.d[n] = n % 2
    @action
    def use(self):
        {use}
"""
_POOL = """\
class Pool(Component):
    used: bool
    def __init__(self, size: int):
        self.size = size
        self.used = False
@dataclass(frozen=True)
class Pick:
    @property
    def first(self):
        for key in {2: 0, 1: 0}:
            return key
PICK = Pick()
"""
_NEWEST = "for k in self.box.d:;;    self.x = k"
_BUG = "@invariant;;def claim(self):;;    return self.x != 1 or len(self.box.d) < 3"


def _spec(use: str, members: str = "", kind: str = "dict") -> str:
    factory = "lambda: defaultdict(int)" if kind == "defaultdict" else kind
    use, members = use.replace(";;", "\n        "), members.replace(";;", "\n    ")
    return _TEMPLATE.format(use=use, members=members, kind=kind, factory=factory)


def _prepare(text: str) -> PreparedSpec:
    target = Target(Path("spec.py"), "S", text=text)
    file, (spec,) = load_target(target, ())
    return prepare_spec(target, (), file, spec)


_CASES = {
    "a dict that is compared, and copied to where no order is kept": (
        _spec(
            f"require(self.box != Box({{1: 1, 0: 0}}));;{_NEWEST};;self.e = dict(self.box.d)",
            "e: dict[int, int] = {}",
        ),
        "native",
    ),
    "a dict in a message": (
        _spec(
            "require(not self.net);;self.net.append(Box(dict(self.box.d)))",
            "net: list[Box] = [];;@action;;def take(self):;;    require(self.box in self.net);;"
            f"    m = self.net.pop();;    self.x = next(iter(m.d), 0);;{_BUG}",
        ),
        "native",
    ),
    "a constant and a dict in a frame": (
        _spec(
            "pass",
            "@process(range(1));;def run(self, me: int):;;    seen = self.box.d | TABLE;;"
            "    yield;;    for k in seen:;;        self.x = k;;        yield",
        ),
        "native",
    ),
    "an object that a special method exposes": (
        _spec("self.x = int(1 in self.box)").replace(
            "def peers",
            "    def __contains__(self, k: int):\n"
            "        return list(self.d)[:1] == list([k])\ndef peers",
        ),
        "native",
    ),
    "a view that is passed to a helper": (
        _spec(
            "self.x = self.top(self.box.d.keys())",
            "def top(self, keys):;;    return max(keys, key=lambda k: k % 2, default=0)",
        ),
        "native",
    ),
    "a defaultdict": (_spec(f"self.box.d[self.x] *= 1;;{_NEWEST}", kind="defaultdict"), "native"),
    "an object that is sought before its defaultdict is read": (
        _spec(
            "self.x = int(self.box in self.old and self.box.d[4] == 0)",
            "old: list[Box] = [Box()]",
            kind="defaultdict",
        ),
        "python",
    ),
    "a property that takes an order in a component's argument": (
        _spec(
            f"{_NEWEST};;require(self.x < self.pool.size)", "pool: Pool = Pool(PICK.first + 0)"
        ).replace("def peers", f"{_POOL}def peers"),
        "python",
    ),
    "an OrderedDict": (
        _spec(
            "require(1 in self.box.d);;self.box.d.move_to_end(1);;"
            "self.x, _ = self.box.d.popitem(last=False)",
            kind="OrderedDict",
        ),
        "compiled",
    ),
    "a loop that changes a later value": (
        _spec(
            "require(2 in self.box.d);;for v in self.box.d.values():;;"
            "    self.x = v;;    self.box.d[2] = 2"
        ),
        "python",
    ),
    "a list that ends in a set": (
        _spec("out = twice(peers());;self.s.update(out)", "s: set[Peer] = set()"),
        "compiled",
    ),
}


@pytest.mark.thorough_except("a view that is passed to a helper")
@pytest.mark.parametrize(("text", "expected"), _CASES.values(), ids=_CASES)
def test_a_spec_has_the_states_and_verdicts_of_the_tier(text: str, expected: str) -> None:
    spec, options = _prepare(text), Options(keep_going=True)
    engine = EngineOptions(workers=1, cross_check=0)
    actual = search_and_cross_check(spec, options, engine)
    assert (actual.engine if spec.loaded.reasons else "compiled") == expected
    file, _ = load_target(Target(Path("spec.py"), "S", text=text), ())
    reason = OrderDependentList("a dict", span=spec.loaded.module.span)
    on_tier = replace(spec, loaded=declare(file, "S", (reason,)))
    oracle = search_and_cross_check(on_tier, options, replace(engine, engine=Engine.PYTHON))
    assert actual.statistics.distinct == oracle.statistics.distinct
    assert actual.violated.keys() == oracle.violated.keys()


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    "use",
    [
        "self.log = twice([])",
        "self.log = self.sent()",
        "self.keep(peers())",
        "self.log = [twice(self.log)[0]]",
        "self.x = int(twice([]) == self.log)",
        "for p in self.sent():;;    self.log.append(p)",
        "for a, b in combinations(self.box.d, 2):;;    a = 0;;    require(a != b)",
        "n = 0;;for a, b in combinations(Peer, 2):;;    n += 1;;self.x = n",
        "n = 0;;for a, b in combinations(Peer, 2):;;    m = n;;    n = m + 1;;self.x = n",
    ],
)
def test_a_list_whose_order_or_length_would_change_is_not_compiled(use: str) -> None:
    members = "log: list[Peer] = []"
    if "sent" in use:
        members += ";;def sent(self) -> list[Peer]:;;    self.x = 1;;    return peers()"
    if "keep" in use:
        members += ";;def keep(self, items: list[Peer]) -> None:;;    self.log += items"
    assert _prepare(_spec(use, members)).loaded.order_limits is not None


def test_a_spec_that_compiles_without_following_lists_keeps_its_released_digest() -> None:
    path = Path(__file__).parents[2] / "catalogue/specs/first_try/readme_only/bank_locks.py"
    target = Target(path, None)
    file, (spec,) = load_target(target, ())
    module = prepare_spec(target, (), file, spec).loaded.module
    assert module_digest(module).startswith("34656b16c71cd079")


@pytest.mark.thorough
def test_a_search_of_a_helpers_list_may_stop_before_an_error(tmp_path: Path) -> None:
    text = _spec(
        "require(0 in self.box.d);;self.x = int(any(2 // (2 - k) for k in self.keys()))",
        "def keys(self) -> list[int]:;;    return [k for k in self.box.d]",
    )
    path = tmp_path / "spec.py"
    path.write_text(text.replace("range(3))", "range(3) and n <= len(self.box.d))"))
    assert run(["check", str(path)]) == 0


def test_the_rewrite_for_an_identity_beside_tuples_is_accelerated() -> None:
    text = _spec(
        f"{_NEWEST};;a = self.boxes[0];;b = self.boxes[self.x % 2];;require(a is b)",
        "boxes: list[Box] = [Box(), Box()];;pair: tuple[int, int] = (0, 0)",
    ).replace("in self.box.d:", "in list(self.box.d)[:1]:")
    spec = _prepare(text).loaded
    with pytest.raises(SpecError):
        compile_accelerator(spec, keeps_counts=True)
    assert compile_accelerator(
        _prepare(text.replace("a is b", "self.x % 2 == 0")).loaded, keeps_counts=True
    )


@pytest.mark.thorough
def test_a_held_object_is_named_if_it_prevents_the_acceleration() -> None:
    process = (
        "@process(range(1));;def run(self, me: int):;;    box = self.boxes[self.x % 2];;"
        "    yield;;    box.d[0] = 1"
    )
    text = _spec(_NEWEST, f"boxes: list[Box] = [Box(), Box()];;{process}")
    target = Target(Path("spec.py"), "S", text=text)
    file, (spec,) = load_target(target, ())
    options = CompileOptions(presumed_integers=FIRST_INTEGERS)
    reasons = prepare_spec(target, (), file, spec, options).loaded.reasons
    assert any("holding `box`" in reason.message for reason in reasons)


def test_the_rewrite_for_the_order_of_a_counter_compiles() -> None:
    use = "votes = Counter(self.box.d.values());;self.x = [*list(votes), 0][0]"
    old, new = "list(votes)", "sorted(votes)"
    assert any(new in reason.help for reason in _prepare(_spec(use)).loaded.reasons)
    assert not _prepare(_spec(use.replace(old, new))).loaded.reasons


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("text", "engine", "claim"),
    [
        (_spec(_NEWEST, _BUG), "native", "claim"),
        (_spec(f"{_NEWEST};;assert self.x < 2"), "python", "evaluation"),
    ],
    ids=["violation", "error"],
)
def test_a_hunt_is_accelerated_until_it_needs_the_tier(text: str, engine: str, claim: str) -> None:
    options = Options(limits=Limits(seconds=600))
    result = run_hunt(_prepare(text), options, EngineOptions(workers=1), seed=0)
    assert (result.engine, [*result.violated]) == (engine, [claim])
