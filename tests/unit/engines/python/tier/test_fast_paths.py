"""The short cuts that make a cache miss cheaper hide no tie, bound or mutation."""

from __future__ import annotations

from typing import Any

import pytest
from support.python_tier import check, declared_program, depths, rejection, spec_with

from modelcheck.engines.options import Options
from modelcheck.engines.python.tier.state import aliasing
from modelcheck.engines.python.tier.system import PythonTierRuntime
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.runner.drivers.python import explore
from modelcheck.source.diagnostic import SpecError

RECORDS = (
    "import enum;;class Kind(enum.StrEnum):;;     A = 'a';;"
    "@dataclass(frozen=True, order=True);;"
    "class R:;;     key: object;;     note: int = field(default=0, compare=False);;"
    "@dataclass(frozen=True);;"
    "class Own:;;     n: int;;     def __lt__(self, other): return False"
)


@pytest.mark.parametrize(
    ("items", "may_tie"),
    [
        ("R(2), R(1)", False),
        ("R((Kind.A, 2)), R((Kind.A, 1))", False),
        ("R(1, 1), R(1, 2)", True),
        ("R(1), R(True)", True),
        ("R('a'), R(Kind.A)", True),
        ("R(frozenset({1})), R(frozenset({2}))", True),
        ("R(float('nan')), R(1)", True),
        ("R(Own(1)), R(Own(2))", True),
    ],
)
def test_sorting_records_breaks_no_tie_if_their_order_is_strict(items: str, may_tie: bool) -> None:
    program = declared_program(spec_with(f"self.x = [{items}]", "sorted(self.x)", top=RECORDS))
    explore(program, Options())
    assert isinstance(program.runtime, PythonTierRuntime)
    assert bool(program.runtime.runner.findings.tie_breakers) is may_tie


@pytest.mark.parametrize(
    ("declaration", "step"),
    [
        ("Counter[Small] = Counter()", "self.f[len(self.f)] += 1"),
        ("Counter[str] = Counter('aa')", "self.f['a'] -= 1"),
        ("deque[Small] = deque()", "self.f.append(len(self.f))"),
        ("frozenset[Small] = frozenset()", "self.f |= {len(self.f)}"),
    ],
)
def test_the_items_of_each_collection_are_bounded(declaration: str, step: str) -> None:
    text = spec_with("pass", step, f"f: {declaration}", "Small = Literal[0, 1]")
    assert [*depths(check(text)).values()] == [3]


@pytest.mark.parametrize("table", ["{}", "defaultdict(int)", "Counter()"])
def test_a_first_entry_in_a_global_mapping_is_rejected(table: str) -> None:
    assert (
        "`T`" in rejection(spec_with("self.x = 0", "T[1] = 0  # here", top=f"T = {table}")).message
    )


SLOTS = "@dataclass(slots=True);;class C:;;     a: int = 0;;     b: int = 0"


@pytest.mark.parametrize(
    ("setup", "step"), [("", "T.a = 1"), ("", "del T.a"), ("del T.a", "T.a = 0")]
)
def test_a_change_to_a_slot_of_a_global_is_rejected(setup: str, step: str) -> None:
    text = spec_with("self.x = 0", step, top=f"{SLOTS};;T = C();;{setup}")
    with pytest.raises(SpecError) as raised:
        check(text)
    assert "`T`" in raised.value.diagnostics[0].message


def test_an_unset_slot_is_part_of_the_state() -> None:
    step = "self.x.a = oneof((0, 1, 2));; if self.x.a == 1: del self.x.a"
    assert check(spec_with("self.x = C()", step, top=SLOTS)).statistics.distinct == 3


def test_an_object_with_slots_can_hold_a_shared_object() -> None:
    top = "@dataclass(slots=True, eq=False);;class Link:;;     target: object"
    start = "self.a = Link(0);; self.b, self.is_linked = Link(self.a), False"
    step = "self.is_linked = self.b.target == self.a"
    result = check(spec_with(start, step, top=top))
    assert (result.statistics.distinct, depths(result)) == (2, {})


def test_overwriting_the_frames_of_a_process_is_an_evaluation_error() -> None:
    worker = "@process(range(2));;def worker(self, i): yield 'wait'"
    text = spec_with("self.n = 0", "setattr(self, 'worker', 0)", worker)
    assert "evaluation" in depths(check(text))


def test_plans_change_no_transition(monkeypatch: pytest.MonkeyPatch) -> None:
    top = "@dataclass(eq=False);;class Link:;;     target: object"
    start = "self.a = Link(0);; self.b = [{2: deque([Link(self.a)]), 1: Link(0)}, self.a]"
    step = "self.b.reverse();; self.b.append(Link(self.a in self.b))"

    def path() -> list[object]:
        system = TransitionSystem(declared_program(spec_with(start, step, top=top)))
        instances: Any = system.instances
        steps: list[Any] = [*system.initial_transitions()]
        for _ in range(3):
            steps += system.successors(steps[-1].target)
        states = [step.target for step in steps]
        assert all(map(instances.pattern_of, states))
        return [(instances.to_values(state), instances.pattern_of(state)) for state in states]

    with_plans = path()
    monkeypatch.setattr(aliasing, "make_plan", lambda *_: None)
    assert path() == with_plans
