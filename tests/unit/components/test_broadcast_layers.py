"""The broadcast components in users' specs: types, stacking, fault assumptions and misuse."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.engines import explore_native
from support.python_tier import violations

from modelcheck.compiler.pipeline import lower
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Options, OptLevel
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.loader.spec_file import LoadedFile, load_spec_file
from modelcheck.results.verdict import Result
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import SpecError

SPEC: Final = """\
from dataclasses import dataclass
from functools import partial
from modelcheck import Ordered, Spec, Symmetric, action, final, init, one, require
from modelcheck.components.broadcast import *
from modelcheck.guarantees import BroadcastHistory
class Peer(Symmetric, size=2): ...
class Rank(Ordered, size=2): ...
@dataclass(frozen=True)
class Post:
    number: int
    text: str
FIRST = {first}
LAST = max(Rank)
class S(Spec):
    count: int
    layer: Broadcast[{process}, {message}]
    faults: CrashStopFaults[{process}]
    history: BroadcastHistory[{process}, {message}]
    @init
    def start(self) -> None:
        self.count = 0
        self.layer = {layer}({processes}, self.delivered{arguments})
        self.faults = CrashStopFaults({processes}, {crashes}, stop=self.layer.crash)
        self.history = BroadcastHistory({processes}, {promises}, self.faults.is_up)
    @action
    def start_thread(self) -> None:
        require(self.count == 0)
        self.post(FIRST)
    def post(self, p: {process}) -> None:
        self.count += 1
        self.layer.broadcast(p, {value})
        self.history.broadcast(p, {value})
    def delivered(self, p: {process}, sender: {process}, m: {message}) -> None:
        self.history.deliver(p, m)
        if self.count < {messages} and p != sender:
            self.post(p)
    @final
    def quiet(self) -> bool:
        return self.layer.is_quiet()
"""
"""One process broadcasts, and the other replies from its `deliver` handler."""

KINDS: Final = {
    "sort": ("Peer", "Peer", "one(Peer)", "int", "self.count"),
    "ordered": ("Rank", "Rank", "one(Rank)", "tuple[int, Rank]", "(self.count, p)"),
    "int": ("int", "range(2)", "0", "Post", "Post(self.count, 'hi')"),
    "str": ("str", "['ann', 'bob']", "'ann'", "str", "'ping' if self.count == 1 else 'pong'"),
}
OPTIONS: Final = Options(keep_going=True, picks_best_traces=False)
RELIABLE: Final = ("no_creation", "no_duplication", "validity", "agreement")
LAYERS: Final = {
    "BestEffortBroadcast": RELIABLE,
    "EagerReliableBroadcast": RELIABLE,
    "LazyReliableBroadcast": RELIABLE,
    "UniformReliableBroadcast": RELIABLE,
    "FifoBroadcast": (*RELIABLE, "fifo_order"),
    "CausalBroadcast": (*RELIABLE, "causal_order"),
    "SequencerBroadcast": (*RELIABLE, "total_order"),
    "IsisBroadcast": (*RELIABLE, "total_order"),
}
"""The guarantees of each layer if no process crashes."""


def load(layer: str, kind: str = "sort", **changes: object) -> LoadedFile:
    settings = {
        **dict(
            zip(("process", "processes", "first", "message", "value"), KINDS[kind], strict=True)
        ),
        "layer": layer,
        "arguments": ", sequencer=FIRST" if layer == "SequencerBroadcast" else "",
        "promises": LAYERS[layer],
        "crashes": 0,
        "messages": 2,
    }
    return load_spec_file(Path("spec.py"), {}, text=SPEC.format_map(settings | changes))


def compiled(file: LoadedFile) -> Program:
    return build_program(lower(file, "S"))


def check(program: Program) -> Result:
    result = explore(program, OPTIONS)
    assert result.complete
    return result


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("layer", "kind"),
    [
        (layer, kind)
        for layer in LAYERS
        for kind in KINDS
        if (layer, kind) != ("IsisBroadcast", "sort")
    ],
)
def test_a_layer_keeps_its_guarantees_on_every_engine(layer: str, kind: str) -> None:
    file = load(layer, kind)
    program = compiled(file)
    results = [check(program), check(build_program(declare(file, "S")))]
    results.append(explore_native(program, OPTIONS, 1, [OptLevel.NONE]))
    assert [violations(each) for each in results] == [{}] * len(results)
    assert all(cover.witness for each in results for cover in each.covers)
    assert len({each.statistics.distinct for each in results}) == 1


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("layer", "over", "violated"),
    [
        ("FifoBroadcast", "LazyReliableBroadcast", {"history.causal_order"}),
        ("FifoBroadcast", "partial(CausalBroadcast, over=BestEffortBroadcast)", set[str]()),
    ],
)
def test_a_stack_has_the_guarantees_of_its_lower_layer(
    layer: str, over: str, violated: set[str]
) -> None:
    file = load(layer, arguments=f", over={over}", promises=("fifo_order", "causal_order"))
    assert violations(check(compiled(file))).keys() == violated


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("layer", "violated"),
    [
        ("LazyReliableBroadcast", set[str]()),
        ("UniformReliableBroadcast", {"history.validity"}),
        ("IsisBroadcast", {"history.validity"}),
    ],
)
def test_the_crash_of_half_of_the_processes_stops_uniform_broadcast_and_isis(
    layer: str, violated: set[str]
) -> None:
    file = load(layer, "ordered", crashes=1, messages=1)
    assert violations(check(compiled(file))).keys() == violated


@pytest.mark.thorough
def test_the_crash_of_the_sequencer_stops_deliveries() -> None:
    file = load("SequencerBroadcast", "ordered", crashes=1, messages=1, arguments=", LAST")
    assert violations(check(compiled(file))).keys() == {"history.validity"}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("layer", ["EagerReliableBroadcast", "SequencerBroadcast"])
def test_broadcasting_a_message_twice_is_an_evaluation_error(layer: str) -> None:
    text = load(layer).source.text.replace("self.history.broadcast(", "self.layer.broadcast(")
    result = check(compiled(load_spec_file(Path("spec.py"), {}, text=text)))
    assert "broadcasts the same message twice" in repr(violations(result)["evaluation"])


CUSTOM_LAYER: Final = """\
from collections.abc import Callable
from typing import TypeVar
from modelcheck import Elements
Q, V = TypeVar("Q"), TypeVar("V")
class Forgetful(Layer[Q, V]):
    lower: Broadcast[Q, V]
    deaf: set[Q]
    def __init__(self, processes: Elements[Q], deliver: Callable[[Q, Q, V], None]) -> None:
        self.processes = processes
        self.deliver = deliver
        self.deaf = set()
        self.lower = BestEffortBroadcast(processes, self.receive)
    def broadcast(self, sender: Q, message: V) -> None:
        self.lower.broadcast(sender, message)
    def receive(self, process: Q, sender: Q, message: V) -> None:
        if process not in self.deaf:
            self.deliver(process, sender, message)
    @action
    def stop_listening(self, process: Q) -> None:
        self.deaf.add(process)
"""


@pytest.mark.thorough
def test_a_custom_layer_replaces_the_one_below_on_both_tiers() -> None:
    text = load("CausalBroadcast", "int", arguments=", Forgetful", messages=1).source.text
    text = text.replace("class S(", f"{CUSTOM_LAYER}class S(")
    file = load_spec_file(Path("spec.py"), {}, text=text)
    for program in (compiled(file), build_program(declare(file, "S"))):
        assert violations(check(program)).keys() == {"history.validity", "history.agreement"}


@pytest.mark.thorough
@pytest.mark.parametrize("layer", ["FifoBroadcast", "CausalBroadcast"])
def test_a_message_may_be_broadcast_while_the_layer_below_delivers_at_once(layer: str) -> None:
    request = "self.lower.broadcast(sender, message)"
    immediate = CUSTOM_LAYER.partition("    @action")[0].replace("Forgetful", "Immediate")
    immediate = immediate.replace(request, f"{request}; self.deliver(sender, sender, message)")
    immediate = immediate.replace("process not in self.deaf", "process != sender")
    text = load(layer, arguments=", Immediate").source.text
    text = text.replace("class S(", f"{immediate}class S(").replace("p != sender", "p == sender")
    first, second = "self.layer.broadcast(p, self.count)", "self.history.broadcast(p, self.count)"
    text = text.replace(f"{first}\n        {second}", f"{second}\n        {first}")
    program = build_program(declare(load_spec_file(Path("spec.py"), {}, text=text), "S"))
    assert violations(check(program)) == {}


@pytest.mark.thorough
def test_isis_rejects_symmetric_processes() -> None:
    with pytest.raises(SpecError, match="Peer"):
        compiled(load("IsisBroadcast"))
