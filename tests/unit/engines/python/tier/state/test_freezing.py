"""Freezing on the Python tier is exact, and dict order is state only where it can be observed."""

from __future__ import annotations

import pytest
from support.initial_states import initial_states
from support.python_tier import check, declared_program, depths, spec_with, violations

from modelcheck.ir.values import format_value

CLASSES = (
    "Pair = namedtuple('Pair', 'a b');;"
    "class Slots:;;     __slots__ = ('a', 'b');;     def __init__(self, a): self.a = a;;"
    "class Plain:;;     def __init__(self, a): self.a = a;;"
    "class Stack(list): pass;;"
    "class Id(int): pass;;"
    "def adder(n): return lambda x: x + n"
)
VALUES = [
    *("True", "1", "1.0", "Id(1)", "0.0", "-0.0", "float('nan')", "'1'", "b'1'", "None", "1j"),
    *("(1, 2)", "(True, 2)", "[1, 2]", "Pair(1, 2)", "Stack([1, 2])", "deque([1, 2])", "range(2)"),
    *("deque([1, 2], 2)", "deque([1, 2], 3)", "{1, 2}", "frozenset({1, 2})", "{1.0, 2}"),
    *("{1: 2}", "{True: 2}", "Map({1: 2})", "Counter({1: 2})", "OrderedDict({1: 2})"),
    *("defaultdict(int, {1: 2})", "defaultdict(list, {1: 2})", "bytearray(b'1')", "([1], 2)"),
    *("OrderedDict(a=1, b=2)", "OrderedDict(b=2, a=1)", "types.SimpleNamespace(a=1)"),
    *("Slots(1)", "Slots(2)", "Plain(1)", "Plain([1])", "{Plain(1), Plain(1)}", "{Plain(1)}"),
    *("KeyError(1)", "functools.partial(max, 1)", "len", "Plain"),
]


def test_distinguishable_values_are_distinct_states_and_survive_a_step() -> None:
    options = f"[{', '.join(VALUES)}]"
    result = check(
        spec_with(
            f"self.x = oneof({options});; self.seen = describe(self.x)",
            "assert describe(self.x) == self.seen",
            top=f"{CLASSES};;def describe(x):;;"
            "     text = repr(x) if ' at 0x' not in repr(x) else repr(getattr(x, 'a', None));;"
            "     return type(x).__name__ + text",
        )
    )
    assert (result.statistics.distinct, depths(result)) == (len(VALUES), {})
    only_x = check(spec_with(f"self.x = oneof({options})", "pass", top=CLASSES))
    assert only_x.statistics.distinct == len(VALUES)


@pytest.mark.parametrize(
    ("value", "text"),
    [
        ("[0.5, b'a', 'a']", """[0.5, b'a', "a"]"""),
        ("{2.0, -1.0, 10.0}", "{-1.0, 2.0, 10.0}"),
        ("Plain(deque([1]))", "Plain([1])"),
        ("OrderedDict(b=1, a=2)", '[("b", 1), ("a", 2)]'),
        ("defaultdict(list, {1: [2]})", "{1: [2]}"),
        ("Counter({1: 2, 3: 0})", "{1 x2}"),
    ],
)
def test_a_trace_shows_any_object(value: str, text: str) -> None:
    (step,) = initial_states(declared_program(spec_with(f"self.x = {value}", "pass", top=CLASSES)))
    assert [*map(format_value, step.state or ())] == [text]


@pytest.mark.parametrize(
    ("init", "step", "states"),
    [
        ("self.x = Counter()", "self.x[1] += 1;; self.x[1] -= 1", 1),
        ("self.x = deque(maxlen=2)", "self.x.append(oneof(bool))", 7),
        ("self.x = defaultdict(lambda: [0])", "self.x[oneof((1, 2))][0] = 1", 4),
        ("self.x = adder(0)", "self.x = adder(self.x(1) % 3)", 3),
        ("self.x = [Plain(0), Plain(0)]", "oneof(self.x).a = 1", 4),
        ("self.x = []", "require(len(self.x) < 2);; heapq.heappush(self.x, oneof((2, 1)))", 6),
        ("self.x = []", "require(len(self.x) < 2);; bisect.insort(self.x, oneof((.5, 1)))", 6),
        ("self.x = [[0]]", "self.x = copy.deepcopy(self).x;; self.x[0][0] = 1", 2),
        ("self.x = 0", "try: self.x = 1 // self.x;;except ZeroDivisionError: self.x = 2", 2),
        ("self.x = Plain(self)", "assert self.x.a is self", 1),
    ],
)
def test_ordinary_python_runs(init: str, step: str, states: int) -> None:
    result = check(spec_with(init, step, top=CLASSES))
    assert result.statistics.distinct == states
    assert "evaluation" not in violations(result)


def dict_spec(use: str) -> str:
    """Return a spec that fills a dict in any order: 8 sets of keys, or 16 sequences."""
    return spec_with(
        "self.d = {}",
        "self.d[oneof((1, 2, 3))] = 0",
        f"@invariant;;def reads(self):;;     {use};;     return True",
        top="def size(d): return len(d);;def first(d): return next(iter(d), 0)",
    )


@pytest.mark.parametrize(
    "use",
    [
        "pass",
        "x = size(self.d) + sum(self.d.values()) + max(self.d, default=0)",
        "x = all(k > v for k, v in self.d.items()), sorted(self.d), {k for k in self.d}",
        "x = {k: v + 1 for k, v in self.d.items()} == self.d | {4: 0}",
        "for k, v in self.d.items():;;         if k < v: return False",
        "x = sorted(itertools.chain.from_iterable(range(k) for k in itertools.chain(self.d)))",
        "keys = itertools.chain(self.d, (v for v in self.d.values()));;     x = sum(keys)",
    ],
)
def test_dicts_that_differ_in_an_unobserved_order_are_one_state(use: str) -> None:
    assert check(dict_spec(use)).statistics.distinct == 8


@pytest.mark.parametrize(
    "use",
    [
        "x = list(self.d)",
        "x = first(self.d)",
        "x = [k for k in self.d]",
        "x = [*self.d.keys()]",
        "x = f'{self.d}'",
        "x = max(self.d, key=self.d.get, default=0)",
        "x = {v: k for k, v in self.d.items()}",
        "x = self.d.copy();;     x and x.popitem()",
        "x = [{k: v for k, v in self.d.items()}];;     first(x[0])",
        "x = str(vars(self))",
        "for k in self.d:;;         if k: return k > 0",
        "x = [];;     any(x.append(k) for k in self.d)",
        "x = sum(([k] for k in self.d), start=[])",
        "x = sorted({k} for k in self.d)",
        "x = sorted(itertools.chain([{0}], ({k} for k in self.d)))",
        "x = sorted(itertools.chain([tuple(self.d)]))",
        "keys = itertools.chain(self.d);;     x = sum(keys) if next(keys, 0) else 0",
        "def f(d=self.d): return first(d)",
        "x = y = {};;     y |= self.d;;     first(x)",
    ],
)
def test_an_observed_insertion_order_is_part_of_the_state(use: str) -> None:
    assert check(dict_spec(use)).statistics.distinct == 16


def test_dict_order_decides_a_tie_between_values_that_compare_equal() -> None:
    top = "@dataclass(order=True);;class Job:;;     name: int = field(compare=False)"
    claim = "@invariant;;def c(self): return len(self.d) < 2 or min(self.d.values()).name == 1"
    text = spec_with("self.d = {}", "k = oneof((1, 2));; self.d[k] = Job(k)", claim, top)
    assert depths(check(text)) == {"c": 2}


def test_a_dict_keeps_its_insertion_order_between_steps() -> None:
    claim = "@invariant;;def ascending(self): return [*self.d] == sorted(self.d)"
    result = check(spec_with("self.d = {}", "self.d[oneof((1, 2))] = 0", claim))
    assert depths(result) == {"ascending": 2}


@pytest.mark.parametrize(
    ("name", "empty", "first"),
    [
        ("__d", "{}", "[*self.__d][0]"),
        ("d", "UserDict()", "[*self.d][0]"),
        ("d", "{}", "min(max(self.d.values()))"),
    ],
)
def test_an_indirectly_observed_order_is_part_of_the_state(
    name: str, empty: str, first: str
) -> None:
    claim = f"@invariant;;def c(self): return len(self.{name}) < 2 or {first} == 1"
    step = f"k = oneof((1, 2));; self.{name}[k] = {{k}}"
    text = spec_with(f"self.{name} = {empty}", step, claim, "from collections import UserDict")
    assert depths(check(text)) == {"c": 2}


@pytest.mark.parametrize("message", ["Ping(0)", "tuple([0])"])
def test_equal_immutable_objects_keep_their_identities_if_the_spec_compares_them(
    message: str,
) -> None:
    text = spec_with(
        f"self.net = [{message}, {message}]",
        "got = oneof(self.net);; self.net = [m for m in self.net if m is not got]",
        "@invariant;;def even(self): return len(self.net) != 1",
        "@dataclass(frozen=True);;class Ping:;;     n: int",
    )
    assert depths(check(text)) == {"even": 1, "deadlock": 2}


@pytest.mark.parametrize(
    ("declaration", "step", "message"),
    [
        ("Annotated[int, Interval(ge=0, le=1)] = 0", "self.x += 1", "x is 2, outside 0..1"),
        ("dict[Literal[0], Literal[1]] = {0: 1}", "self.x[1] = 1", "a key of x is 1, not one"),
        ("dict[Literal[0], Literal[1]] = {0: 1}", "self.x[0] = 0", "x[0] is 0, not one"),
        ("list[set[Literal[0]]] = [{0}]", "self.x[0].add(1)", "a member of x[0] is 1, not one"),
        ("Annotated[list[int], MaxLen(0)] = []", "self.x.append(1)", "x has 1 elements, more"),
        ("dict[int, Literal['a']] = {}", "self.x[1] = 'b'", 'x[1] is "b", not one of "a"'),
        ("Counter[int] = Counter()", "self.x[1] -= 1", "x[1] is -1, outside 0.."),
        ("Job | None = None", "self.x = Job(0.5)", "x.load is 0.5, outside ..0.25"),
    ],
)
def test_declared_bounds_remain_claims(declaration: str, step: str, message: str) -> None:
    job = "@dataclass;;class Job:;;     load: Annotated[float, Interval(le=0.25)]"
    result = check(spec_with("pass", step, f"x: {declaration}", top=job))
    assert (violations(result)["evaluation"].message or "").startswith(message)


@pytest.mark.parametrize(
    "condition", ["self.y[0] < 2", "old(self).x[0] < 1", "not (self.x[0] and happened(self.up))"]
)
def test_a_memoised_condition_sees_all_that_it_depends_on(condition: str) -> None:
    extra = (
        "@action;;def up(self): self.y = [min(self.y[0] + 1, 2)];;@temporal;;def c(self):;;"
        f"     return always(all_of(lambda: self.x and self.y, lambda: {condition}))"
    )
    assert "c" in depths(check(spec_with("self.x, self.y = [0], [0]", "self.x = [1]", extra)))


def test_a_declared_bound_is_checked_beside_values_that_are_known_to_be_valid() -> None:
    step = "self.x['a'].append('ab'[len(self.x['a']) // 2])"
    text = spec_with("self.x = {'a': []}", step, "x: dict[str, list[Literal['a']]]")
    assert depths(check(text)) == {"evaluation": 3}
