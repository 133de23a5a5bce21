"""Steps are memoised by the entries that they read, and by nothing less.

Each spec starts in several states that a careless cache would confuse.
"""

from __future__ import annotations

import pytest
from support.oracles.view_comparison import compare_views
from support.python_tier import check, declared_program, depths, rejection, spec_with

from modelcheck.engines.python.tier.memo import bindings, views
from modelcheck.engines.python.tier.memo.bindings import Callee
from modelcheck.engines.python.tier.state.entries import Operation
from modelcheck.engines.python.tier.system import PythonTierRuntime
from modelcheck.source.diagnostic import SpecError

NEAR = (
    "@dataclass(frozen=True);;class Near:;;     n: int;;     def __hash__(self): return 1"
    ";;     def __eq__(self, other):"
    ";;         return abs(self.n - (other if type(other) is int else other.n)) < 2"
)
"""Its equality is not transitive."""


def compare(text: str) -> int:
    """Compare the transitions of a spec, which must use the cache; return the number of states."""
    program = declared_program(text)
    assert isinstance(program.runtime, PythonTierRuntime)
    instances = program.runtime.runner.instances
    assert instances.tracks_reads((0,) * instances.size)
    return compare_views(program, 24)


def assert_exact(starts: str, step: str, extra: str = "", top: str = "") -> None:
    """Check a step that may use `self.out`, from each of the values `starts` of `self.f`."""
    init = f"self.f, self.out = oneof([{starts}]), None"
    assert compare(spec_with(init, step, extra, top)) > 1


@pytest.fixture
def misses(monkeypatch: pytest.MonkeyPatch) -> list[bool]:
    """For each miss of the cache, whether the step then runs with views."""
    found: list[bool] = []
    count_miss = Callee.count_miss

    def count(callee: Callee) -> None:
        count_miss(callee)
        found.append(callee.uses_views)

    monkeypatch.setattr(Callee, "count_miss", count)
    return found


@pytest.mark.parametrize(
    ("start", "step", "expected"),
    [
        ("{0: 0, 1: n}", "self.f[0] = 1 - self.f[0]", 2),
        ("{0: 0, 1: n}", "self.f[2] = self.f.pop(0, 5) + self.f.get(3, 0)", 2),
        ("{0: [], 1: n}", "require(not self.f[0]);; self.f[0].append(1)", 2),
        ("{n}", "self.f.add(-1);; self.f.discard(-2)", 1),
        ("{n}", "self.f.update(-k for k in (1, 2))", 1),
        ("{n}", "for k in {-1, -2}: self.f.add(k)", 1),
        ("{0: n}", "for k in {-1, -2}: self.f[k] = 0", 1),
        ("{n, -1}", "require(-1 in self.f);; self.f.remove(-1)", 2),
        ("[0, n]", "require(len(self.f) < 3);; self.f[0] = 1;; self.f.append(2)", 2),
    ],
)
def test_a_step_runs_once_for_each_value_of_the_entries_that_it_reads(
    start: str, step: str, expected: int, misses: list[bool]
) -> None:
    result = check(spec_with(f"n = oneof(range(20));; self.f = {start}", step))
    assert result.statistics.distinct >= 40
    assert len(misses) == expected


def test_the_entries_of_a_component_have_views(misses: list[bool]) -> None:
    box = "class Box(Component):;;     def __init__(self, n): self.items = {0: 0, 1: n}"
    step = "self.box.items[0] = 1 - self.box.items[0]"
    text = spec_with("self.box = Box(0);; self.box.items[1] = oneof(range(9))", step, top=box)
    assert (check(text).statistics.distinct, len(misses)) == (18, 2)


@pytest.mark.parametrize(
    "use",
    [
        "sum(self.f.values())",
        "(table := self.f)[1]",
        "self.f.setdefault(1, 5)",
        "0 in self.f != {0: 2, 1: 0}",
        "self.f.get(*[1])",
        "self.f[len([*self.f.values()]) - 1]",
        "(lambda len: len(self.f))(lambda table: table[1])",
    ],
)
def test_any_other_use_reads_the_whole_field_with_the_earlier_edits(use: str) -> None:
    assert_exact("{0: 0, 1: 0}, {0: 0, 1: 1}", f"self.f[0] = 2;; self.out = ({use}, self.f[0])")


def test_a_copy_of_a_component_has_its_earlier_edits_and_keeps_its_own() -> None:
    box = "class Box(Component):;;     def __init__(self): self.items = {0: 0}"
    step = (
        "self.box.items[0] = 1;; other = copy.deepcopy(self.box)"
        ";; self.out = Box.swap(other), self.box.items[0]"
    )
    box += ";;     def swap(self): self.items[0] += self.items[1]; return self.items[0]"
    init = "self.box = Box();; self.out = None;; self.box.items[1] = oneof([1, 2])"
    assert compare(spec_with(init, step, top=box)) == 4


@pytest.mark.parametrize(
    ("starts", "step"),
    [
        ("{1}, {1.0}, {True}, {2}, {3}", "self.out = 1 in self.f"),
        ("{2}, {1}, {1.0}, {True}", "self.f.add(1.0)"),
        ("{2}, {1}, {2.0}, {0: 0}", "self.f.update([True, 1.0, 2])"),
        ("{2}, {1}, {1.0}, {(1.0, 2)}", "self.f.discard(True);; self.f.discard((1, 2))"),
        ("{2: 0}, {1: 0}, {1.0: 0}, {True: 3}", "self.out = self.f.get(1);; self.f[True] = 5"),
        ("{2: 0}, {1: 0}, {1.0: 0}", "self.f.pop(1, None);; self.f[True] = 5"),
        ("{0: 1}, {0: 1.0}, {0: True}", "self.out = self.f[0]"),
    ],
)
def test_equal_keys_of_different_classes_are_one_key(starts: str, step: str) -> None:
    assert_exact(starts, step)


@pytest.mark.parametrize(
    ("starts", "step"),
    [
        ("{Near(0)}, {Near(1)}", "self.out = Near(2) in self.f"),
        ("{(Near(0),)}, {(Near(1),)}", "self.f.add((Near(2),))"),
        ("{0}, {2}, {Near(0)}, {Near(3)}", "self.out = 1 in self.f"),
    ],
)
def test_a_key_with_its_own_equality_reads_the_whole_field(starts: str, step: str) -> None:
    assert_exact(starts, step, top=NEAR)


@pytest.mark.parametrize(
    "step",
    [
        "self.f[0] = 5;; self.out = self.f[-1]",
        "self.f[-1] = 5;; self.out = self.f[0]",
        "self.out = self.f[1:]",
        "self.f[True] = 5",
        "require(self.out is None);; self.f.append(7);; self.out = self.f[1]",
        "require(self.out is None);; self.f.append(7);; self.f[2] = 8;; self.out = 0",
    ],
)
def test_two_indexes_may_name_one_item(step: str) -> None:
    guarded = f"try:;;     {step.replace(';; ', ';;     ')};; except IndexError: self.out = -1"
    assert_exact("[], [0], [0, 1], [0, 2], [0, 1, 2]", guarded.replace(";;    ", ";;     "))


@pytest.mark.parametrize(
    "step",
    ["self.out = self.f[self.reset()]", "self.f[self.reset()] = 7", "self.f.pop(self.reset())"],
)
def test_a_view_stays_with_its_container_when_an_operand_assigns_the_field(step: str) -> None:
    reset = "def reset(self):;;     self.f = {0: 9};;     return 0"
    assert_exact("{0: 0}, {0: 0, 1: 1}, {0: 1}", step, reset)


def test_an_item_of_a_list_may_be_changed_in_place() -> None:
    assert_exact("[[], 0], [[], 1]", "require(not self.f[0]);; self.f[0].append(1)")


def test_a_search_of_a_list_reads_all_of_it() -> None:
    assert_exact("[0], [1]", "self.out = 0 in self.f")


def test_replacing_a_component_discards_the_edits_of_the_old_one() -> None:
    box = "class Box(Component):;;     def __init__(self): self.items = {0: 0}"
    init = "self.box = Box();; self.box.items[1] = oneof([1, 2])"
    text = spec_with(init, "self.box.items[0] = 1;; self.box = Box()", top=box)
    assert compare(text) == 3


def test_the_heap_learns_of_tied_values_that_an_edit_brings_together() -> None:
    runtime = declared_program(spec_with("self.f = 0", "pass")).runtime
    assert isinstance(runtime, PythonTierRuntime)
    heap, entries = runtime.runner.instances.heap, runtime.runner.instances.entries
    store = Operation.STORE, heap.freeze(2, 0), heap.freeze(1.0, 0)
    before = heap.freeze({0: 1, 1: 5}, 0)
    assert not heap.has_tied_values
    entries.edited(dict, (store,), 0, before)
    assert heap.has_tied_values


def test_assigning_a_field_its_present_value_is_a_write() -> None:
    assert_exact("{0: 0}, {0: 0, 1: 1}", "self.out = self.f[0];; self.f = {0: 0}")


@pytest.mark.parametrize("step", ["self.out = self.f[0]", "self.f[0] = 3", "self.f.append(1)"])
def test_a_field_may_change_its_class(step: str) -> None:
    plain = "[], [1], {}, {0: 1}, {0}, None, (1,), deque([1], 1)"
    others = "defaultdict(int), Counter(), OrderedDict({0: 1}), Doubling({0: 1})"
    doubling = "class Doubling(dict):;;     def __getitem__(self, key): return 2"
    assert_exact(f"{plain}, {others}", step, top=doubling)


@pytest.mark.parametrize(
    ("start", "step"),
    [
        ("{0}", "self.f.add(1);; require(False)"),
        ("{0}", "self.f.update([])"),
        ("[]", "self.f.append(1);; self.f = 0"),
        ("{}", "self.f[0] = 1;; require(False)"),
    ],
)
def test_an_edit_without_an_effect_still_fails_on_another_class(start: str, step: str) -> None:
    assert_exact(start, step, "@action;; def clear(self): self.f = None")


@pytest.mark.parametrize(
    ("start", "step", "code"),
    [
        ("{1, 2}", "self.f.add(next(iter({1, 2})))", "MC405"),
        ("{1: 0, 2: 0}", "for k in {1, 2}: self.f[k] = 0", "MC405"),
        ("{1}", "self.f.add(min(self.tied.values()))", "MC410"),
    ],
)
def test_an_order_that_matters_only_once_the_entries_are_gone_is_noticed(
    start: str, step: str, code: str
) -> None:
    # The entries go after the first states, which are all sampled.
    extra = (
        "@action;; def tick(self):;;     require(self.n < 20);;     self.n += 1"
        ";;     if self.n == 20: self.f = type(self.f)()"
    )
    if "for k" in step:
        extra += ";; @invariant;; def first(self): return [*self.f][:1] != [2]"
    init = f"self.f, self.tied, self.n = {start}, {{0: 1, 1: {'1.0' if 'min' in step else 2}}}, 0"
    with pytest.raises(SpecError) as raised:
        check(spec_with(init, step, extra))
    assert raised.value.diagnostics[0].code == code


@pytest.mark.parametrize(
    "step",
    [
        "self.f['b'] = 0;; self.f['a'] = 0",
        "self.f['a'] = self.f.pop('a', 0)",
        "self.f['b'] = 1;; del self.f['b'];; self.f['a'] = 1;; self.f['b'] = 2",
    ],
)
@pytest.mark.parametrize("extra", ["", "@invariant;; def seen(self): return [*self.f] != [0]"])
def test_edits_keep_the_insertion_order_if_it_is_observed(step: str, extra: str) -> None:
    assert_exact("{}, {'c': 0}, {'a': 0, 'c': 0}, {'a': 0, 'b': 0}, {'b': 0}", step, extra)


def test_an_entry_that_is_stored_in_two_places_is_known_to_be_shared() -> None:
    init = "self.f = {0: [], 1: None, 2: oneof(range(40))}"
    step = "if self.f[1] is None:;;     self.f[1] = self.f[0];; elif self.f[2] == 37:"
    mutation = ";;     self.f[0].append(1)  # here"
    assert rejection(spec_with(init, step + mutation)).code == "MC401"


@pytest.mark.parametrize(
    ("starts", "step"),
    [
        ("{0: 0}, {1: 0}, {0: 0, 1: 0, 2: 0}, {2: 0, 3: 0, 4: 0, 5: 0}", "del self.f[0]"),
        ("{0}, {1}, {0, 1}, {1, 2, 3}", "self.f.remove(0)"),
        ("[0], [0, 0], [0, 0, 0]", "self.f[1] = 1;; self.f = [0]"),
        ("[], [0, 0], [1, 0]", "self.f[0] = 0"),
        ("{0}, {1}", "self.f.add(0);; self.out = len(self.f)"),
    ],
)
def test_an_outcome_may_depend_on_an_entry_that_is_only_written(starts: str, step: str) -> None:
    assert_exact(starts, step)


@pytest.mark.parametrize(
    ("wrapped", "field", "step"),
    [("[x]", "x", "self.n = len(self.f)"), ("(x,)", "{x}", "self.n = int(0 not in self.f)")],
)
def test_a_deeply_nested_value_is_within_the_recursion_limit(
    wrapped: str, field: str, step: str
) -> None:
    init = f"x = 0;; for _ in range(380): x = {wrapped};; self.f, self.n = {field}, 0"
    assert check(spec_with(init, step)).statistics.distinct == 2


def test_an_edit_that_leaves_a_bound_is_an_evaluation_error() -> None:
    field = "f: Annotated[list[int], MaxLen(40)]"
    assert depths(check(spec_with("self.f = []", "self.f.append(0)", field))) == {"evaluation": 41}


def test_a_parameter_from_a_set_takes_the_members_that_its_annotation_admits_or_converts() -> None:
    action = "@action;; def take(self, n: int):;;     require(n in self.f);;     self.out = n"
    assert_exact("{3, 'a', 1}, {2.0, 1, 3}, {0.5}, [2, 1, 1], {2: 0}", "pass", action)


def test_views_are_switched_off_for_an_action_that_keeps_missing(
    misses: list[bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(bindings, "_TRIAL_MISSES", 10)
    result = check(spec_with("self.f = [0]", "self.f[0] = (self.f[0] + 1) % 30"))
    assert result.statistics.distinct == 30
    assert misses == [True] * 9 + [False] * 21


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("unread", "use", "keeps_views"),
    [
        (2, "[self.f[0] for _ in range(30)]", False),
        (20, "[self.f[0] for _ in range(30)]", True),
        (2, "oneof(range(30))", True),
    ],
)
def test_the_more_views_a_run_takes_the_more_hits_they_need(
    unread: int, use: str, keeps_views: bool, misses: list[bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(bindings, "_TRIAL_ACCESSES", 300)
    init, step = f"self.f = [0, oneof(range({unread}))]", "self.f[0] = (self.f[0] + 1) % 30"
    assert check(spec_with(init, f"{use};; {step}")).statistics.distinct == 30 * unread
    assert misses[-1] is keeps_views


def test_set_order_is_still_checked_after_views_are_switched_off(
    misses: list[bool], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(bindings, "_TRIAL_MISSES", 10)
    step = "first = [*{1, 2}][0]  # here;; self.f[0] += first if self.f[0] == 40 else 1"
    assert rejection(spec_with("self.f = [0]", step)).code == "MC405"
    assert not misses[-1]


@pytest.fixture
def careless_cache(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(views._View, "_probe", lambda *_: None)  # noqa: SLF001  # a seeded fault


@pytest.mark.usefixtures("careless_cache")
@pytest.mark.parametrize(
    ("states", "invariant"), [(200, "True"), (25, "self.f[0] != 24 or self.g")]
)
def test_the_sample_and_the_replay_notice_a_missed_read(states: int, invariant: str) -> None:
    init = f"self.f, self.g = [oneof(range({states}))], 1"
    claim = f"@invariant;; def holds(self): return {invariant}"
    with pytest.raises(SpecError, match="gives different results"):
        check(spec_with(init, "self.g = int(self.f[0] > 20)", claim))


def test_the_views_of_a_disabled_run_do_not_reach_a_run_without_views() -> None:
    clear = "@action;; def clear(self): self.f = {}"
    program = declared_program(
        spec_with("self.f = oneof([{0: 0}, {0: 0, 1: 1}])", "require(self.f.get(0))", clear)
    )
    assert isinstance(program.runtime, PythonTierRuntime)
    program.runtime.runner.actions[1].uses_views = False  # as after many misses
    assert compare_views(program, 9) == 3


@pytest.mark.parametrize("read", ["self.f[0]", "sum(self.f)"])
def test_a_field_that_only_a_later_run_reads_still_tells_states_apart(read: str) -> None:
    init = "self.f, self.unread, self.n, self.out = oneof([[1], [2]]), oneof([0, 1]), 0, 0"
    step = f"require(self.n < 3);; self.n += 1;; self.out = {read} if self.n == 2 else 0"
    assert compare(spec_with(init, step)) == 16
