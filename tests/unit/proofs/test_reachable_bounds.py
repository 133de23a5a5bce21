"""Proofs within the bounds of the reachable states, which only `evaluation` justifies."""

import pytest
from support.oracles.smt_comparison import SmtComparison, first_states_with_steps

from modelcheck.cli.main import run
from modelcheck.commands.check.command import check
from modelcheck.commands.prove.command import prove_all
from modelcheck.limits import Deadline
from modelcheck.proofs.one_size.encoding import finite_fields
from modelcheck.proofs.prove.errors import ObligationMismatch
from modelcheck.proofs.prove.explicit import state_enumeration
from modelcheck.proofs.prove.preparation import smt_encoding
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.side_conditions.encoding_limits import EncodingLimits
from modelcheck.results.verdict import Holds, Limits
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import Target, load_target, prepare_spec

pytestmark = pytest.mark.thorough

HEAD = """
from collections import Counter
from itertools import chain
from typing import Annotated, NamedTuple
from annotated_types import Interval
from modelcheck import Spec, Steps, action, final, invariant, oneof, process, require
"""

JOBS = """
class Jobs(Spec):
    ready: list[str] = ["a", "b"]
    done: list[str] = []

    @action
    def finish(self):
        require(self.ready)
        self.done.append(self.ready.pop())

    @action
    def retry(self):
        require(self.done)
        self.ready.append(self.done.pop())

    @invariant
    def none_lost(self):
        return sorted(chain(self.ready, self.done)) == ["a", "b"]
"""

JOURNAL = """
class Journal(Spec):
    written: int = 0
    entries: list[str] = []

    @action
    def append(self):
        require(self.written < 7)
        self.written += 1
        self.entries.append(oneof(["put", "get", "delete"]))

    @invariant
    def counted(self):
        return len(self.entries) == self.written

    @final
    def done(self):
        return True
"""

SWEEP = """
Key = Annotated[int, Interval(ge=0, le=3)]


class Sweep(Spec):
    keys: set[Key] = set()

    @action
    def add(self, key: Key) -> None:
        self.keys.add(key)

    @process(range(2))
    def sweeper(self, i: int) -> Steps:
        while True:
            yield "list"
            key: Key
            for key in sorted(self.keys):
                yield "delete"
                self.keys.discard(key)

    @invariant
    def small(self) -> bool:
        return len(self.keys) <= 4
"""

REQUESTS = """
class Requests(Spec):
    count: int = 0
    sent: set[tuple[int, int]] = set()

    @action
    def send(self):
        require(self.count < 2)
        self.sent.add((8000 + 80 * self.count, 200 + 300 * self.count))
        self.count += 1

    @invariant
    def counted(self):
        return len(self.sent) == self.count

    @final
    def done(self):
        return True
"""

NETWORK = """
class Message(NamedTuple):
    port: int
    size: int

class Network(Spec):
    count: int = 0
    total: int = 0
    wire: {type} = {empty}

    @action
    def send(self):
        require(self.count < 2)
        m = Message(8000 + 80 * self.count, 200 + 300 * self.count)
        {send}
        self.count += 1

    @action
    def receive(self, m: Message):
        require(m in self.wire)
        {receive}
        self.total += m.size

    @invariant
    def small(self):
        return self.total <= 700
"""
WIRES = {
    "set": ("set[Message]", "set()", "self.wire.add(m)", "self.wire.remove(m)"),
    "bag": ("Counter[Message]", "Counter()", "self.wire[m] += 1", "self.wire -= Counter([m])"),
    "dict": ("dict[Message, int]", "{}", "self.wire[m] = 1", "del self.wire[m]"),
    "list": ("list[Message]", "[]", "self.wire.append(m)", "self.wire.remove(m)"),
}

ALIASES = """
class Aliases(Spec):
    a: int = 0
    b: int = 0
    c: {type} = {empty}
    seen: list[int] = []

    @action
    def choose(self):
        require(not self.seen)
        self.a = oneof([0, 100])
        self.b = oneof([0, 100])

    @action
    def update(self):
        require(not self.seen)
        x, y, z = (self.a, self.b), (self.b, self.a), (0, 100)
        {body}
"""


@pytest.fixture
def write_spec(tmp_path, monkeypatch, write):
    monkeypatch.chdir(tmp_path)

    def fill_in(text):
        return write("spec.py", HEAD + text)

    return fill_in


def prepare(path):
    target = Target(path, None)
    file, (spec_class,) = load_target(target, ())
    return prepare_spec(target, (), file, spec_class)


def verdicts(outcomes):
    (outcome,) = outcomes
    return {each.name: each.verdict for each in outcome.result.properties}


def proved(path, **options):
    found = verdicts(prove_all(ProveRequest(str(path), **options)))
    return {name for name, verdict in found.items() if isinstance(verdict, Holds)}


def network(kind):
    return NETWORK.format(
        **dict(zip(("type", "empty", "send", "receive"), WIRES[kind], strict=True))
    )


@pytest.mark.parametrize(
    ("text", "claim"),
    [(JOBS, "none_lost"), (JOURNAL, "counted"), (SWEEP, "small"), (REQUESTS, "counted")],
    ids=["growing bounds", "no inductive bound", "snapshot", "wide records"],
)
def test_a_finite_model_without_inductive_bounds_is_proved(write_spec, text, claim):
    assert proved(write_spec(text), k=3) == {claim, "evaluation"}


def test_narrowed_bounds_select_evaluation_too(write_spec):
    assert proved(write_spec(REQUESTS), properties=("counted",)) == {"counted", "evaluation"}


def test_a_proof_over_wide_records_is_found_and_rechecked(write_spec, tmp_path):
    certificate = str(tmp_path / "proof.json")
    assert run(["prove", str(write_spec(REQUESTS)), "--find", "--certificate", certificate]) == 0
    assert run(["prove", "--recheck", certificate]) == 0


def test_a_certificate_with_a_large_inductive_bound_is_rechecked(write_spec, monkeypatch):
    text = JOURNAL.replace("< 7", "< 2 and len(self.entries) // 5 < 5")
    assert run(["prove", str(write_spec(text)), "--certificate", "proof.json"]) == 0
    monkeypatch.setattr(finite_fields, "_is_unguarded", lambda *_: True)
    assert run(["prove", "--recheck", "proof.json"]) == 0


def lose_the_last_state(monkeypatch):
    search = state_enumeration.reachable_states
    monkeypatch.setattr(smt_encoding, "reachable_states", lambda *args: search(*args)[:-1])


LATE = REQUESTS.replace("count < 2", "count < 9").replace(
    "len(self.sent) == self.count", "self.count < 9"
)


@pytest.mark.parametrize("properties", [(), ("counted",)])
def test_a_bound_that_cuts_off_a_violation_proves_nothing(write_spec, monkeypatch, properties):
    lose_the_last_state(monkeypatch)
    assert not proved(write_spec(LATE), properties=properties, cross_check=0)


def test_a_certificate_without_evaluation_is_rejected(write_spec, monkeypatch, tmp_path, capsys):
    lose_the_last_state(monkeypatch)
    certificate = tmp_path / "proof.json"
    with monkeypatch.context() as patch:
        patch.setattr(EncodingLimits, "_is_narrowed", False)
        options = [
            "--property",
            "counted",
            "--cross-check",
            "off",
            "--certificate",
            str(certificate),
        ]
        assert run(["prove", str(write_spec(LATE)), *options]) == 0
    assert run(["prove", "--recheck", str(certificate)]) == 2
    assert ObligationMismatch.code in capsys.readouterr().err


def test_both_engines_find_the_same_states_up_to_the_same_limit(write_spec, monkeypatch):
    def search(limit):
        return state_enumeration.reachable_states(
            prepare(write_spec(JOURNAL)), Deadline(None), limit
        )

    count = sum(3**n for n in range(8))
    native = search(count)
    assert (len(native), search(count - 1)) == (count, None)
    monkeypatch.setattr(state_enumeration, "native_unavailable_reason", lambda: "no LLVM")
    assert (set(search(count)), search(count - 1)) == (set(native), None)


@pytest.mark.parametrize("kind", WIRES)
def test_bmc_finds_the_deadlock_after_wide_messages(write_spec, kind):
    request = CheckRequest(str(write_spec(network(kind))), is_bounded=True, limits=Limits(depth=5))
    assert verdicts(check(request))["deadlock"].trace.depth == 4


def test_bmc_adds_the_keys_of_an_infinite_model_as_it_needs_them(write_spec):
    path = write_spec(LATE.replace("require(self.count < 9)", "").replace("< 9", "< 4"))
    assert verdicts(check(CheckRequest(str(path), is_bounded=True)))["counted"].trace.depth == 4


SET = ("set[tuple[int, int]]", "{(0, 0)}")
BAG = ("Counter[tuple[int, int]]", "Counter([(0, 0)])")
DICT = ("dict[tuple[int, int], int]", "{(0, 0): 5}")


@pytest.mark.parametrize(
    ("kind", "update", "observed"),
    [
        (SET, "self.c |= {x, y, z}", "len(self.c), sum(p for p, _ in self.c)"),
        (SET, "self.c.add(x); self.c ^= {y, z}", "len(self.c & {x}), int(z in self.c)"),
        (SET, "self.c.add(x); self.c.discard(y)", "int({x} == {y}), int({x} < {y, z})"),
        (SET, "self.c.add(x); self.c.add(x); self.c.remove(y)", "len(self.c - {x})"),
        (BAG, "self.c[x] += 1; self.c[y] += 2; self.c[z] += 4", "self.c[x], self.c.total()"),
        (BAG, "self.c.update([x, y, z]); self.c -= Counter([y])", "self.c[z], self.c.total()"),
        (BAG, "self.c |= Counter([x, y])", "int(Counter([x]) == Counter([y]))"),
        (DICT, "self.c[x] = 1; self.c[y] = 2; self.c[z] = 3", "self.c[x], sum(self.c.values())"),
        (DICT, "self.c |= {x: 1}; del self.c[y]", "self.c.get(z, 7), int({x: 1} == {y: 1})"),
    ],
)
def test_symbolic_keys_that_may_be_equal_agree_with_the_interpreter(
    write_spec, kind, update, observed
):
    body = f"{update}; self.seen = [{observed}]"
    spec = prepare(write_spec(ALIASES.format(type=kind[0], empty=kind[1], body=body)))
    states = state_enumeration.reachable_states(spec, Deadline(None), 100)
    system = smt_encoding.encode_within(spec, states, Deadline(None)).system
    SmtComparison(system).compare_states(first_states_with_steps(spec.loaded.module, 100))


@pytest.mark.parametrize("kind", WIRES)
def test_a_parameter_takes_every_member_of_its_domain(write_spec, kind):
    spec = prepare(write_spec(network(kind)))
    states = state_enumeration.reachable_states(spec, Deadline(None), 100)
    system = smt_encoding.encode_within(spec, states, Deadline(None)).system
    SmtComparison(system).compare_states(first_states_with_steps(spec.loaded.module, 100))


def test_a_withheld_proof_is_not_blamed_on_the_solver(write_spec, monkeypatch, capsys):
    lose_the_last_state(monkeypatch)
    run(["prove", str(write_spec(LATE.replace("return self.count < 9", "return self.count < 10")))])
    output = " ".join(capsys.readouterr().out.split())
    assert "counted: no proof or counterexample found (`evaluation` is not proved" in output


OVERDRAFT = """
class Overdraft(Spec):
    is_allowed: bool = False
    entries: list[bool] = []

    @action
    def append(self):
        require(not self.entries or (self.is_allowed and {guard}))
        self.entries.append(True)

    @invariant
    def all_true(self):
        return all(self.entries)
"""


@pytest.mark.parametrize("guard", ["len(self.entries) // 5 < 5", "len(self.entries) // 8 != 4"])
def test_a_list_with_a_computed_limit_gets_its_inductive_bound(write_spec, guard):
    assert proved(write_spec(OVERDRAFT.format(guard=guard)), k=1) == {"all_true", "evaluation"}


WIDE = """
Wide = Annotated[int, Interval(ge=0, le=99)]

class Pair(Spec):
    x: Wide = 0

    @action
    def assign(self, a: Wide, b: Wide):
        require({guard})
        require(a != b)
        self.x = a

    @invariant
    def small(self):
        return self.x < 50
"""


@pytest.mark.parametrize(("guard", "status"), [("a < 50", 20), ("a in {self.x, 70}", 12)])
def test_bmc_does_not_enumerate_states_in_vain(write_spec, monkeypatch, guard, status):
    monkeypatch.delattr(smt_encoding, "reachable_states")
    path = write_spec(WIDE.format(guard=guard))
    assert run(["bmc", str(path), "--max-depth", "1", "--cross-check", "off"]) == status
