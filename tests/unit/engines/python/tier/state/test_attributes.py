"""Memoising by attribute saves runs, and changes no transition and no result of a claim."""

from __future__ import annotations

import sys
from contextlib import suppress
from random import Random

import pytest
from fuzz.object_specs import random_object_spec
from support.fuzzing import fuzz_spec_count
from support.oracles.view_comparison import compare_views
from support.python_tier import check, declared_program, depths, rejection, spec_with

from modelcheck.engines.model import target_states
from modelcheck.engines.python.tier import claims
from modelcheck.engines.python.tier.memo.bindings import Callee, ReadCache
from modelcheck.engines.python.tier.state.attributes import AttributeRecorder
from modelcheck.engines.python.tier.steps import StepRunner
from modelcheck.engines.python.tier.system import PythonTierRuntime
from modelcheck.lang.intrinsics import current_run
from modelcheck.source.diagnostic import SpecError
from modelcheck.tier_runtime.structure import PyObject

BOX = "@dataclass;;class Box:;;     a: int = 0;;     b: int = 0"
BOXES = "self.f, self.out, self.unread = Box(oneof([0, 1]), oneof(range(20))), None, 0"


class NoQueries:
    """The context of a claim about one state."""

    queries = 0


def compare_generated(seed: int) -> None:
    """Compare the cached steps and claims of a generated spec with plain runs."""
    text = random_object_spec(Random(seed))  # noqa: S311  # a fixed seed
    print(text)  # noqa: T201  # shown if the test fails
    program = declared_program(text)
    runtime: PyObject = program.runtime
    compare_views(program, 50)
    starts = [*target_states(runtime.steps.transitions(None))]
    states = [
        after for state in starts for after in target_states(runtime.steps.transitions(state))
    ]
    context: PyObject = NoQueries()
    token = current_run.set(context)
    try:
        for claim in map(runtime.bound_claim, program.module.claims):
            for state in (*starts, *states):
                view = runtime.runner.instances.instance_over(state)
                cached = claim.find_bindings(view, truth=False)
                assert cached == claim._evaluate(view, truth=False)  # noqa: SLF001  # the oracle
    finally:
        current_run.reset(token)


@pytest.fixture
def without_samples(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(StepRunner, "_is_sampled", lambda *_: False)


def calls(monkeypatch: pytest.MonkeyPatch, cls: type, name: str) -> list[object]:
    """Return a list that gains an item with each call of a method."""
    found: list[object] = []
    method = getattr(cls, name)
    monkeypatch.setattr(cls, name, lambda *args: found.append(args) or method(*args))
    return found


@pytest.mark.mostly_thorough
@pytest.mark.usefixtures("without_samples")
@pytest.mark.parametrize("seed", range(fuzz_spec_count(12)))
def test_generated_moves_of_objects_have_the_same_results_without_the_cache(seed: int) -> None:
    compare_generated(seed)


@pytest.mark.usefixtures("without_samples")
@pytest.mark.parametrize("kind", ["whole", "outline"])
def test_the_generated_specs_reveal_a_dropped_read(
    kind: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    ask = AttributeRecorder._ask  # noqa: SLF001  # where the fault is seeded

    def forget(recorder: PyObject, place: PyObject, probe: PyObject) -> int:
        answer = ask(recorder, place, probe)
        if probe is getattr(place, kind) and answer > 0:
            recorder._reads.pop()  # noqa: SLF001
        return answer

    monkeypatch.setattr(AttributeRecorder, "_ask", forget)
    with pytest.raises(AssertionError):
        [*map(compare_generated, range(12))]


def test_steps_and_claims_run_once_for_each_value_of_the_attributes_they_read(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    steps = calls(monkeypatch, Callee, "count_miss")
    evaluations = calls(monkeypatch, claims.ClaimGuard, "run_and_store")
    claim = "@invariant;;def low(self): return self.f.a < 2"
    assert not depths(check(spec_with(BOXES, "self.f.a = 1 - self.f.a", claim, BOX)))
    assert len(steps) == len(evaluations) == 2


def test_a_claim_that_seldom_hits_stops_using_lazy_objects(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(claims, "_TRIAL_MISSES", 10)
    opened = calls(monkeypatch, AttributeRecorder, "open")
    claim = "@invariant;;def low(self): return self.f.a + self.f.b < 21"
    assert not depths(check(spec_with(BOXES, "self.out = 1", claim, BOX)))
    assert len(opened) == 9


@pytest.mark.parametrize(
    ("step", "more"),
    [
        ("self.out = vars(self.f)['b']", ""),
        ("self.out = self.f()", ";;     def __call__(self): return vars(self)['b']"),
        ("self.out = '{0.__dict__}'.format(self.f)", ""),
        ("self.out = copy.copy(self.f)", ""),
        ("self.out = copy.deepcopy(self.f)", ""),
        ("self.out = self.f.__reduce_ex__(4)[2]['b']", ""),
        ("self.out = object.__reduce_ex__(self.f, 4)[2]['b']", ""),
        ("self.out = object.__getstate__(self.f)['b']", ""),
        ("self.out = object.__getattribute__(self.f, 'b')", ""),
        ("self.out = inspect.getattr_static(self.f, 'b')", ";;import inspect"),
        ("self.out = operator.attrgetter('b')(self.f)", ";;import operator"),
        ("self.out = dataclasses.astuple(self.f)", ";;import dataclasses"),
        ("self.out = self.f.c", ";;     def __getattr__(self, name): return self.b"),
        (
            "self.out = self.f.c",
            ";;     @functools.cached_property;;     def c(self): return self.b",
        ),
        ("self.out = self.f.b", ";;Box = dataclass(slots=True)(Box)"),
        ("self.out = type(self.f) is Box, Box.b, self.f.missing", ""),
        ("self.f.__class__ = Other;; self.out = self.f.b", ";;class Other: ..."),
        ("match self.f:;;     case Box(_, b): self.out = b", ""),
        ("box, self.f = self.f, Box();; self.out = lambda: box", ""),
        ("raise ValueError(self.f)", ""),
        ("self.out = eval('object.__getattribute__(self.f, name)', locals(), {'name': 'b'})", ""),
        ("ref = weakref.ref(self.f);; self.f = Box();; self.out = not ref()", ";;import weakref"),
    ],
)
def test_no_way_to_an_attribute_goes_unrecorded(step: str, more: str) -> None:
    assert compare_views(declared_program(spec_with(BOXES, step, top=BOX + more)), 6) == 6


def test_a_class_is_unchanged_after_a_run_that_raises() -> None:
    program = declared_program(spec_with(BOXES, "self.out = 1 // self.f.a", top=BOX))
    assert isinstance(program.runtime, PythonTierRuntime)
    steps = program.runtime.steps
    state, *_ = target_states(steps.transitions(None))
    cls = type(steps.runner.instances.instance_over(state).f)
    before = dict(vars(cls))
    steps.transitions(state)
    assert vars(cls) == before


def test_a_claim_that_assigns_an_attribute_its_first_value_is_rejected_later() -> None:
    claim = "@invariant;;def resets(self):;;     self.f.a = 0  # here;;     return True"
    rejection(spec_with("self.f, self.unread = Box(), 0", "self.f.a = 1", claim, BOX))


def test_an_object_that_escapes_to_a_global_is_rejected() -> None:
    rejection(spec_with(BOXES, "SEEN[0] = self.f  # here", top=BOX + ";;SEEN = [Box()]"))


def test_a_claim_keeps_its_objects_while_it_asks_what_is_possible() -> None:
    claim = "@invariant;;def low(self):;;     box = self.f"
    claim += ";;     return possible(self.step) and box.b < 20"
    assert not depths(check(spec_with(BOXES, "self.f.a = 1 - self.f.a", claim, BOX)))


def test_a_bound_on_an_attribute_is_checked() -> None:
    top = BOX.replace("a: int", "a: Annotated[int, Interval(ge=0, le=2)]")
    result = check(spec_with(BOXES, "self.f.a += 1", "f: Box", top))
    assert [*depths(result).values()] == [2]


def test_a_protocol_sees_that_an_attribute_is_none() -> None:
    top = f"{BOX};;import typing;;@typing.runtime_checkable;;class HasC(typing.Protocol):"
    top += ";;     def c(self): ..."
    text = spec_with(f"{BOXES};; self.f.c = None", "self.out = isinstance(self.f, HasC)", top=top)
    assert compare_views(declared_program(text), 2) == 2


@pytest.mark.usefixtures("without_samples")
@pytest.mark.parametrize("first", ["pass", "self.f.b = 1"])
@pytest.mark.parametrize("reference", ["self.part", "oneof([Box(), self.part])"])
def test_a_reference_to_a_replaced_component_keeps_the_old_one(first: str, reference: str) -> None:
    top = f"{BOX};;class Part(Component):;;     def __init__(self, a): self.a = a"
    start = f"self.part, self.unread = Part(0), oneof([0, 1]);; self.f = Box({reference})"
    claim = "@invariant;;def is_old(self): return self.f.a.a == 0"
    text = spec_with(start, f"{first};; self.part = Part(1)", claim, top)
    assert not depths(check(text))
    compare_views(declared_program(text), 10)


@pytest.mark.parametrize(
    "claim",
    [
        "@invariant;;def low(self): return self.f.b < 20",
        "@temporal;;def low(self): return always(lambda: self.f.b < 20)",
    ],
)
def test_the_sample_of_hits_reveals_a_dropped_read_of_a_claim(
    claim: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    put = ReadCache[object].put
    monkeypatch.setattr(
        "modelcheck.engines.python.tier.claims._ClaimCache.put",
        lambda cache, state, _, result: put(cache, state, [], result),
    )
    with pytest.raises(SpecError, match="`low` gives different results"):
        check(spec_with("self.f = Box()", "self.f.b = (self.f.b + 1) % 99", claim, BOX))


@pytest.mark.parametrize("method", ["_thaw", "stop"])
def test_a_class_is_restored_after_an_interrupt_at_any_line_of_the_recorder(method: str) -> None:
    text = spec_with("self.f, self.unread = Box(oneof(range(40))), 0", "self.f.a += 1", top=BOX)
    runtime: PyObject = declared_program(text).runtime
    steps, code = runtime.steps, getattr(AttributeRecorder, method).__code__
    states = [*target_states(steps.transitions(None))]

    def interrupt(frame: PyObject, *_: object) -> PyObject:
        nonlocal remaining
        if frame.f_code is not code:
            return None
        remaining -= 1
        if remaining == 0:
            raise KeyboardInterrupt
        return interrupt

    for count in range(1, 30):
        remaining, tracer = count, sys.gettrace()
        sys.settrace(interrupt)
        try:
            with suppress(KeyboardInterrupt):
                steps.transitions(states[count])
        finally:
            sys.settrace(tracer)
        assert [*target_states(steps.transitions(states[0], is_replay=True))] == [states[1]]
        box = steps.runner.instances.instance_over(states[0]).f
        assert "__getattribute__" not in vars(type(box))


PART = "class Part(Component):;;     def __init__(self, a): self.a, self.items = a, [a]"


@pytest.mark.usefixtures("without_samples")
@pytest.mark.parametrize("kept", ["self.part", "copy.copy(self.part)"])
@pytest.mark.parametrize("read", ["a", "items[0]"])
def test_a_replaced_component_is_stored_as_its_attributes_alone(kept: str, read: str) -> None:
    start = "self.part, self.old, self.unread = Part(oneof(range(3))), None, 0"
    claim = f"@invariant;;def low(self): return not self.old or self.old.{read} < 2"
    result = check(spec_with(start, f"self.old = {kept};; self.part = Part(0)", claim, PART))
    assert (result.statistics.distinct, depths(result)) == (6, {"low": 1})


def test_an_instance_that_a_step_creates_can_be_given_a_component_and_copied() -> None:
    step = "other = type(self)();; other.part = Part(1);; self.n = copy.copy(other).part.a"
    result = check(spec_with("self.part, self.n = Part(0), 0", step, top=PART))
    assert (result.statistics.distinct, depths(result)) == (2, {})


def test_a_replaced_component_equals_its_equal_successor():
    top = "@dataclass;;class Part(Component):;;     a: int"
    claim = "@invariant;;def equal(self): return self.old in (None, self.part)"
    step = "self.old = self.part;; self.part = Part(0)"
    assert depths(check(spec_with("self.part, self.old = Part(0), None", step, claim, top))) == {}


def test_a_stored_component_can_be_put_back():
    step = "self.part, self.old = (self.old, None) if self.old else (Part(0), self.part)"
    top = "class Part(Component):;;     def __init__(self, n): self.n = n; self.items = [n]"
    result = check(spec_with("self.part = Part(1);; self.old = None", step, top=top))
    assert (result.statistics.distinct, depths(result)) == (2, {})
