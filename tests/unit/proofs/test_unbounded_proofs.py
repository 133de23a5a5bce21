"""`mc prove` and `mc bmc` on fields without declared bounds."""

import pytest

from modelcheck.commands.check.command import check
from modelcheck.commands.prove.command import prove_all
from modelcheck.engines.options import SearchFlags
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.verdict import Holds, Inconclusive, Limits, Violated
from modelcheck.runner.request import CheckRequest

HEAD = """
from typing import Annotated, NamedTuple
from annotated_types import Interval
from modelcheck.lang import Spec, action, eventually, init, invariant, possible, require, temporal
"""

COUNTERS = """
class Counters(Spec):
    up: int
    down: int

    @init
    def start(self) -> None:
        self.up = 0
        self.down = 0

    @action
    def step(self) -> None:
        self.up += 1000
        self.down -= 1000

    @invariant
    def opposite(self) -> bool:
        return self.up + self.down == 0

    @invariant
    def small(self) -> bool:
        return self.down > -5000
"""

ONCE = """
class Once(Spec):
    log: list[bool] = []

    @action
    def add(self) -> None:
        require(True not in self.log)
        self.log.append(True)

    @invariant
    def short(self) -> bool:
        return len(self.log) <= 1
"""

QUEUE = """
class Packet(NamedTuple):
    number: int

class Queue(Spec):
    network: set[Packet]
    log: list[int]

    @init
    def start(self) -> None:
        self.network = set()
        self.log = []

    @action
    def send(self) -> None:
        self.network |= {{Packet(-1), Packet(2)}}

    @action
    def receive(self, packet: Packet) -> None:
        require(packet in self.network and {guard})
        self.network.remove(packet)
        self.log.append(packet.number)

    @invariant
    def fits(self) -> bool:
        return len(self.log) <= 3

    @invariant
    def short(self) -> bool:
        return len(self.log) <= 2
"""


@pytest.fixture
def write_spec(write):
    def fill_in(text):
        return str(write("spec.py", HEAD + text))

    return fill_in


def verdicts(outcomes):
    (outcome,) = outcomes
    return {each.name: each.verdict for each in outcome.result.properties}


def bmc(path, depth):
    return verdicts(
        check(
            CheckRequest(
                path,
                is_bounded=True,
                limits=Limits(depth=depth),
                flags=SearchFlags(keep_going=True),
            )
        )
    )


@pytest.mark.thorough
def test_a_proof_covers_all_integers(write_spec):
    found = verdicts(prove_all(ProveRequest(write_spec(COUNTERS))))
    assert isinstance(found["opposite"], Holds)
    assert found["small"].trace.depth == 5


@pytest.mark.thorough
def test_bmc_raises_integer_bounds_as_far_as_a_trace_needs(write_spec):
    found = bmc(write_spec(COUNTERS), 6)
    assert found.keys() == {"opposite", "small"}
    assert isinstance(found["opposite"], Inconclusive)
    assert found["small"].trace.depth == 5


@pytest.mark.thorough
def test_a_guard_gives_a_list_an_inductive_bound(write_spec):
    found = verdicts(prove_all(ProveRequest(write_spec(QUEUE.format(guard="len(self.log) < 3")))))
    assert isinstance(found["fits"], Holds)
    assert isinstance(found["short"], Violated)


@pytest.mark.thorough
def test_a_list_without_an_inductive_bound_gets_that_of_the_reachable_states(write_spec):
    found = verdicts(prove_all(ProveRequest(write_spec(ONCE))))
    assert isinstance(found["short"], Holds)


@pytest.mark.thorough
def test_a_growing_list_is_refused_at_its_field(write_spec):
    (outcome,) = prove_all(ProveRequest(write_spec(QUEUE.format(guard="len(self.log) != -1"))))
    (error,) = outcome.error.diagnostics
    assert (error.code, error.span.line) == ("MC356", 11)
    assert "`log`" in error.message
    assert "import Interval, MaxLen" in error.help


@pytest.mark.thorough
def test_bmc_finds_the_shortest_traces_of_a_growing_list(write_spec):
    found = bmc(write_spec(QUEUE.format(guard="len(self.log) != -1")), 6)
    assert {name: each.trace.depth for name, each in found.items()} == {"short": 5, "fits": 6}


@pytest.mark.thorough
def test_a_negative_upper_bound_does_not_exclude_absent_values(write_spec):
    text = """
class Debts(Spec):
    debt: Annotated[int, Interval(le=-1)] | None

    @init
    def start(self) -> None:
        self.debt = None

    @action
    def borrow(self) -> None:
        require(self.debt is None)
        self.debt = -1

    @invariant
    def no_debt(self) -> bool:
        return self.debt is None
"""
    assert isinstance(verdicts(prove_all(ProveRequest(write_spec(text))))["no_debt"], Violated)


def test_a_counter_that_is_stored_in_a_set_gets_bounds_too(write_spec):
    text = """
class Tickets(Spec):
    issued: int = 0
    seen: set[int] = set()

    @action
    def issue(self) -> None:
        require(self.issued < 3)
        self.seen.add(self.issued)
        self.issued += 1

    @invariant
    def fresh(self) -> bool:
        return all(each < self.issued for each in self.seen)
"""
    assert isinstance(verdicts(prove_all(ProveRequest(write_spec(text))))["fresh"], Holds)


CLOCK = """
class Clock(Spec):
    now: int = 0

    @action(fair="weak")
    def tick(self) -> None:
        self.now += 1
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("decorator", "claim", "verdict"),
    [
        ("invariant", "possible(self.tick)", Inconclusive),
        ("invariant", "self.now < 3 or not possible(self.tick)", Violated),
        ("temporal", "eventually(lambda: self.now == 5)", Inconclusive),
    ],
)
def test_an_inferred_bound_does_not_disable_an_action(write_spec, decorator, claim, verdict):
    text = f"{CLOCK}    @{decorator}\n    def claim(self):\n        return {claim}\n"
    assert isinstance(bmc(write_spec(text), 3)["claim"], verdict)
