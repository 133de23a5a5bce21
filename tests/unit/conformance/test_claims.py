"""`--claims` is about all the traces that explain a log, so the order of files does not matter."""

from __future__ import annotations

import json
import random
from functools import cache
from itertools import accumulate, permutations
from pathlib import Path

import pytest
from support.fuzzing import example_count

from modelcheck.commands import conform as command
from modelcheck.conformance.log_loader import LogLoader
from modelcheck.conformance.report import conformance_json, conformance_text
from modelcheck.conformance.request import ConformRequest, LogOptions
from modelcheck.conformance.search import witness
from modelcheck.report.terminal import RenderOptions
from modelcheck.results.verdict import Limits
from tests.support.oracles.brute_force_claims import broken_guarantees, interleavings

PROMISES = (
    *("no_creation", "no_duplication", "fifo_order", "causal_order"),
    *("pairwise_total_order", "total_order", "uniform_total_order"),
)
OBSERVED = f"""
from modelcheck import Spec, Symmetric, action, init, invariant, oneof, require
from modelcheck.guarantees import BroadcastHistory, ConsensusHistory, MulticastHistory

class Process(Symmetric, size=3): ...
class Message(Symmetric, size=2): ...

class Observed(Spec):
    crashed: set[Process]

    @init
    def start(self) -> None:
        self.crashed = set()
        self.history = BroadcastHistory(Process, {PROMISES}, lambda p: p not in self.crashed)

    @action
    def broadcast(self, p: Process, m: Message) -> None:
        self.history.broadcast(p, m)

    @action
    def deliver(self, p: Process, m: Message) -> None:
        self.history.deliver(p, m)

    @action
    def crash(self, p: Process) -> None:
        self.crashed.add(p)
"""
ON_THE_PYTHON_TIER = "        assert getattr(self, str(self)[:0] + 'crashed') is not None\n"
LEVEL = """
from modelcheck import Spec, action, init, invariant, old, step_invariant

class Level(Spec):
    level: int

    @init
    def start(self) -> None:
        self.level = 0

    @action
    def up(self) -> None:
        self.level += 1

    @action
    def down(self) -> None:
        self.level -= 1

    @invariant
    def ceiling(self) -> bool:
        return self.level <= 0

    @invariant
    def floor(self) -> bool:
        return self.level >= 0

    @step_invariant
    def shallow(self) -> bool:
        return not (old(self).level == -1 and self.level == -2)
"""
OVERTAKEN = {"ann": "deliver y, deliver x", "zed": "broadcast x, broadcast y"}


@cache
def load(_text: str, *arguments) -> LogLoader:
    return LogLoader(*arguments)


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(command, "LogLoader", lambda *key: load(Path("spec.py").read_text(), *key))


@pytest.fixture
def _no_search(monkeypatch) -> None:
    monkeypatch.setattr("modelcheck.conformance.claims.decision._PrunedModel", None)


def results(spec: str, files: dict[str, str], *names: str, hidden=(), **request):
    """Check a file of `ACTION MESSAGE [PROCESS]` steps for each process, in every order."""
    Path("spec.py").write_text(spec)
    for name, text in files.items():
        steps = (step.split() for step in text.split(",") if step)
        lines = (dict(zip(("event", "m", "process"), step, strict=False)) for step in steps)
        Path(f"{name}.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    request |= {"checks_claims": True, "properties": names, "options": LogOptions(hidden=hidden)}
    if "Message" in spec:  # The spec is loaded again for each other size.
        request.setdefault("parameters", (("Process", "3"), ("Message", "2")))
    for order in permutations(f"{name}.jsonl" for name in files):
        yield from command.conform(ConformRequest("spec.py", order, **request))


def outcome(*arguments, **options) -> tuple[str, ...]:
    """Return the verdict and its claims, which every order of the files must agree on."""
    (only,) = {
        (result.verdict.value, *(n.removeprefix("history.") for n in result.claims.violated_names))
        for result in results(*arguments, **options)
    }
    return only


@pytest.mark.thorough
@pytest.mark.usefixtures("_no_search")
def test_a_delivery_may_be_logged_in_an_earlier_file_than_its_broadcast():
    files = {"ann": "deliver x", "bob": "broadcast x, deliver x"}
    assert outcome(OBSERVED, files) == ("conforms",)


@pytest.mark.thorough
@pytest.mark.parametrize(
    "files",
    [
        {"ann": "deliver x", "bob": "broadcast y"},
        {"ann": "deliver x, broadcast y", "bob": "deliver y, broadcast x"},
        {"all": "deliver x ann, broadcast x bob"},
    ],
    ids=["never sent", "cycle", "one file"],
)
@pytest.mark.usefixtures("_no_search")
def test_a_delivery_that_cannot_follow_a_broadcast_is_a_creation(files):
    assert outcome(OBSERVED, files, "history.no_creation") == ("violated", "no_creation")


@pytest.mark.usefixtures("_no_search")
def test_an_overtaken_message_violates_fifo_order_in_every_interleaving():
    for result in results(OBSERVED, OVERTAKEN, "history.fifo_order"):
        (claim,) = result.broken_claims
        assert (result.exit_code, claim.path, claim.line) == (12, "ann.jsonl", 2)
        assert claim.message.endswith("but ann delivered y before x")


@pytest.mark.thorough
def test_the_python_tier_never_passes_an_overtaken_message():
    spec = OBSERVED + ON_THE_PYTHON_TIER
    assert outcome(spec, OVERTAKEN, "history.fifo_order") == ("inconclusive",)
    one_file = {"all": "deliver y ann, deliver x ann, broadcast x zed, broadcast y zed"}
    assert outcome(spec, one_file, "history.fifo_order") == ("violated", "fifo_order")


@pytest.mark.thorough
@pytest.mark.usefixtures("_no_search")
def test_the_guarantees_of_a_long_log_need_no_evaluation_of_their_methods(monkeypatch):
    monkeypatch.setattr(witness, "MAX_EVALUATIONS", 0)
    deliveries = ",".join(f"deliver m{number}" for number in range(12))
    files = {"ann": deliveries, "bob": deliveries.replace("deliver", "broadcast")}
    assert outcome(OBSERVED, files, parameters=()) == ("conforms",)


@pytest.mark.usefixtures("_no_search")
def test_a_logged_crash_of_another_process_excuses_nothing():
    files = OVERTAKEN | {"zed": "broadcast x, broadcast y, crash"}
    assert outcome(OBSERVED, files, "history.fifo_order") == ("violated", "fifo_order")


CROSSED = {"ann": "deliver x, deliver y", "bob": "deliver y, deliver x"}
DELIVER = "        self.history.deliver(p, m)"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("delivery", "files", "hidden"),
    [
        (DELIVER, CROSSED, ("crash",)),
        (DELIVER, {"ann": "deliver x, deliver y", "bob": "deliver y, deliver"}, ("deliver",)),
        (DELIVER, {"a": "deliver x p, deliver y p, deliver y q", "b": "deliver x q"}, ()),
        (DELIVER.replace("m)", "oneof(Message))"), CROSSED, ()),
        (f"        if not self.crashed:\n    {DELIVER}", CROSSED | {"cy": "crash"}, ()),
        (f"        if self.crashed:\n            return\n{DELIVER}", CROSSED | {"cy": "crash"}, ()),
    ],
    ids=["hidden crash", "hidden event", "two chains", "choice", "condition", "return"],
)
def test_events_that_the_log_does_not_fix_are_searched_for(delivery, files, hidden):
    spec = OBSERVED.replace(DELIVER, delivery)
    assert outcome(spec, files, "history.total_order", hidden=hidden) == ("conforms",)


@pytest.mark.thorough
def test_a_message_that_no_line_names_may_keep_the_claims():
    files, claim = {"all": "deliver x ann, deliver"}, "history.no_duplication"
    alone = (("Process", "1"),)
    assert outcome(OBSERVED, files, claim, parameters=alone) == ("conforms",)
    one_message = OBSERVED.replace("size=2", "size=1")
    (result,) = results(one_message, files, claim, parameters=alone)
    assert (result.exit_code, result.reason_code, result.broken_claims) == (20, "sizes", ())
    twice = {"all": "deliver x ann, deliver x ann"}
    assert outcome(OBSERVED, twice, claim, parameters=alone) == ("violated", "no_duplication")


@pytest.mark.thorough
def test_the_log_fixes_the_events_of_a_loop_over_its_arguments():
    spec = OBSERVED.replace(DELIVER, f"        for _ in (p, p):\n    {DELIVER}")
    assert outcome(spec, OVERTAKEN, "history.fifo_order") == ("violated", "fifo_order")
    spec = spec.replace("(p, p):", "(p, p):\n            if self.crashed:\n                break")
    assert outcome(spec, CROSSED | {"cy": "crash"}, "history.total_order") == ("conforms",)


@pytest.mark.thorough
def test_an_unlogged_message_is_chosen_to_keep_the_claims():
    files = {"ann": "deliver x, deliver", "bob": "deliver x, deliver y"}
    assert outcome(OBSERVED, files, "history.total_order") == ("conforms",)


@pytest.mark.thorough
def test_a_subclass_keeps_its_own_events_and_claims():
    subclass = """
class Once(BroadcastHistory[Process, Message]):
    def deliver(self, process: Process, message: Message) -> None:
        if message not in self.delivered[process]:
            super().deliver(process, message)

    @invariant
    def few(self, process: Process) -> bool:
        return len(self.delivered[process]) < 2

class Observed("""
    spec = OBSERVED.replace("= BroadcastHistory", "= Once").replace("class Observed(", subclass)
    files = {"ann": "deliver x, deliver x", "bob": "broadcast x, broadcast y"}
    assert outcome(spec, files) == ("conforms",)
    assert outcome(spec, files | {"ann": "deliver x, deliver y"}) == ("violated", "few")


@pytest.mark.usefixtures("_no_search")
@pytest.mark.thorough
def test_a_multicast_binds_only_its_destinations():
    spec = OBSERVED.replace("= BroadcastHistory", "= MulticastHistory")
    spec += "\n    @action\n    def note(self, p: Process, m: Message) -> None:\n"
    spec += "        self.history.multicast(p, m, {p})\n"
    assert outcome(spec, {"ann": "deliver y", "zed": "note x, broadcast y"}) == ("conforms",)
    assert outcome(spec, {"ann": "deliver x", "zed": "note x"}) == ("violated", "no_creation")
    assert outcome(spec, OVERTAKEN, "history.fifo_order") == ("violated", "fifo_order")


@pytest.mark.usefixtures("_no_search")
@pytest.mark.thorough
def test_the_messages_of_a_client_are_ordered_by_its_file():
    spec = OBSERVED.replace("history.broadcast", "history.submit")
    spec = spec.replace("in self.crashed)", "in self.crashed, open_group=True)")
    assert outcome(spec, OVERTAKEN, "history.fifo_order") == ("violated", "fifo_order")


@pytest.mark.thorough
@pytest.mark.usefixtures("_no_search")
def test_a_decision_needs_one_of_the_proposals_of_its_value():
    spec = OBSERVED.replace(f"BroadcastHistory(Process, {PROMISES}", "ConsensusHistory(Process, P")
    spec = spec.replace(", P,", ', ("validity", "agreement"),')
    spec = spec.replace("broadcast", "propose").replace("deliver", "decide")
    files = {"ann": "decide x, propose x", "bob": "propose y, propose x"}
    assert outcome(spec, files) == ("conforms",)
    assert outcome(spec, files | {"bob": "propose y"}) == ("violated", "validity")
    assert outcome(spec, files | {"bob": "propose x, propose y, decide y"})[1:] == ("agreement",)


def test_claims_that_fail_only_together_are_reported_together():
    for result in results(LEVEL, {"a": "up", "b": "down"}):
        text = " ".join(conformance_text(result, RenderOptions()).split())
        assert "every trace that does violates one of ceiling, floor" in text
        assert json.loads(conformance_json(result))["claims"]["jointly"] == ["ceiling", "floor"]


def test_a_search_that_reaches_a_limit_leaves_the_claim_unsettled():
    files = {"a": "up," * 9, "b": "down," * 8}
    for result in results(LEVEL, files, "ceiling", limits=Limits(states=30)):
        assert (result.exit_code, result.reason_code) == (20, "claims")
        assert (result.claims.unsettled, result.claims.violated) == (("ceiling",), ())


@pytest.mark.thorough
def test_an_endless_search_for_the_claims_stops_by_default(monkeypatch):
    monkeypatch.setattr(command, "PATIENCE_S", 0.2)
    spec = LEVEL + "\n    @action\n    def reset(self) -> None:\n        self.level = 1\n"
    (result,) = results(spec, {"a": "reset"}, "ceiling", hidden=("down",))
    assert result.reason.endswith("keeps ceiling: the search stopped making progress")


def assert_agrees(actual: tuple[str, ...], broken: list[set[str]]) -> None:
    """Compare an outcome with the claims that each interleaving breaks."""
    verdict, *names = actual
    assert verdict == ("violated" if all(broken) else "conforms")
    if always := set.intersection(*broken):
        assert set(names) == always
    elif names:
        assert all(each.intersection(names) for each in broken)
        assert not any(all(each & ({*names} - {name}) for each in broken) for name in names)


COUNTS = [4, pytest.param(example_count(40, 100), marks=pytest.mark.thorough)]


@pytest.mark.thorough
@pytest.mark.parametrize("count", COUNTS)
def test_guarantees_agree_with_all_interleavings(count):
    for seed in range(count):
        rng = random.Random(seed)  # noqa: S311
        files = {process: [] for process in "abc"}
        actions = [("broadcast", m) for m in "xy"] + [("deliver", m) for m in "xyxy"]
        for action, message in rng.sample([*actions, ("crash", "x")], 6):
            process = rng.choice("aabbc")
            files[process].append((action, process, message))
        names = set(rng.sample(PROMISES, rng.choice((1, 2, 7))))
        texts = {
            p: ",".join(f"{a} {m} {p}" for a, _, m in steps) for p, steps in files.items() if steps
        }
        assert_agrees(
            outcome(OBSERVED, texts, *(f"history.{name}" for name in names)),
            [broken_guarantees(trace) & names for trace in interleavings([*files.values()])],
        )


@pytest.mark.thorough
@pytest.mark.parametrize("count", COUNTS)
def test_invariants_agree_with_all_interleavings(count):
    bad_levels = {"ceiling": 1, "floor": -1, "shallow": -2}
    for seed in range(count):
        rng = random.Random(seed)  # noqa: S311
        files = {name: rng.choices(("up", "down"), k=rng.randint(1, 2)) for name in "abc"}
        names = rng.sample(sorted(bad_levels), rng.randint(1, 3))
        traces = interleavings([[1 if s == "up" else -1 for s in file] for file in files.values()])
        assert_agrees(
            outcome(LEVEL, {name: ",".join(steps) for name, steps in files.items()}, *names),
            [{n for n in names if bad_levels[n] in accumulate(trace)} for trace in traces],
        )
