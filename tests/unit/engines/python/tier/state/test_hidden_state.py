"""What a copy of a state could lose gives CPython's verdict on the Python tier, or a rejection."""

from __future__ import annotations

import pytest
from support.python_tier import check, depths, rejection, spec_with, violations

from modelcheck.results.verdict import Reason

BOX = "@dataclass(frozen=True);;class Box:;;     n: int"


@pytest.mark.parametrize(
    "write",
    [
        "object.__setattr__(self.x, 'n', 1)",
        "self.x.__dict__['n'] = 1",
        "vars(self.x).update(n=1)",
        "self.x.__init__(1)",
    ],
)
def test_writing_to_a_stored_frozen_dataclass_changes_the_state(write: str) -> None:
    claim = "@invariant;;def c(self): return self.x.n == 0"
    assert depths(check(spec_with("self.x = Box(0)", write, claim, BOX))) == {"c": 1}


def test_writing_to_a_frozen_constant_is_rejected() -> None:
    step = "object.__setattr__(ZERO, 'n', 1)  # here"
    assert rejection(spec_with("self.x = 0", step, top=f"{BOX};;ZERO = Box(0)")).code == "MC402"


@pytest.mark.parametrize("owner", ["self", "self.x"])
def test_the_order_of_attributes_is_state_if_the_spec_reads_it(owner: str) -> None:
    init = (
        f"self.x = Bag();; if oneof(bool): {owner}.a = {owner}.b = 0;;"
        f" else: {owner}.b = {owner}.a = 0"
    )
    claim = f"@invariant;;def c(self): return list(vars({owner}))[-1] == 'b'"
    result = check(spec_with(init, "pass", claim, "class Bag: pass"))
    assert (result.statistics.distinct, depths(result)) == (2, {"c": 0})


def test_a_special_method_that_reads_its_attributes_adds_no_states() -> None:
    top = "class Bag:;;     def __eq__(self, other): return vars(self) == vars(other)"
    text = spec_with("self.x = Bag()", "self.n = 0", "n: int = 0", top)
    assert check(text).statistics.distinct == 1


FILL = "self.d, self.x = {k: 0 for k in {'a', 'b'}}, 0"
REBUILD = "self.x = min(self.x + 1, 2);; self.d = {k: self.x for k in self.d}"


@pytest.mark.parametrize(
    "method",
    [
        "@action;;def c(self):  # here;;     require(self.x == 2 and [*self.d][0] == 'b')",
        "@invariant;;def c(self):  # here;;     return self.x < 2 or [*self.d][0] == 'a'",
        "@step_invariant;;def c(self):  # here;;     return [*old(self).d][0] == 'a'",
        "@temporal;;def c(self):  # here;;     return always(lambda: [*self.d][0] == 'a')",
    ],
)
def test_set_order_that_a_dict_carries_into_a_result_is_rejected(method: str) -> None:
    assert rejection(spec_with(FILL, REBUILD, method)).code == "MC405"


def test_set_order_that_a_dict_carries_into_no_result_adds_no_states() -> None:
    claim = "@invariant;;def c(self): return len([*self.d]) == 2 and self.x < 2"
    result = check(spec_with(FILL, REBUILD, claim))
    assert (result.statistics.distinct, depths(result)) == (3, {"c": 2})


def test_an_abstract_spec_may_fill_a_dict_from_a_set() -> None:
    text = spec_with(FILL, "self.x = len([*self.d])").replace("class S(", "class A(")
    mapping = "@refines(A);;def c(self, a): a.d, a.x = self.d, self.x"
    assert depths(check(text + spec_with(FILL, "self.x = len([*self.d])", mapping))) == {}


@pytest.mark.parametrize(
    "step",
    [
        "for a, b in self.edges:  # here;;     self.x = a",
        "self.x = [a for a, b in self.edges]  # here",
        "self.x = all(a < b for a, b in self.edges)  # here",
        "for n, (a, *_) in enumerate(self.edges):  # here;;     self.x = a",
        "*_, (self.x, b) = self.edges  # here",
        "edge = self.x, b = self.edges[0]  # here",
    ],
)
def test_unpacking_a_set_depends_on_its_order(step: str) -> None:
    assert rejection(spec_with("self.edges, self.x = [{1, 2}], 0", step)).code == "MC405"


@pytest.mark.parametrize(
    "method",
    [
        "@action;;def c(self):;;     require(1 / [*self.s][0])  # here",
        "@invariant;;def c(self):;;     return 1 / [*self.s][0]  # here",
        "@temporal;;def c(self):;;     return always(lambda: 1 / [*self.s][0])  # here",
    ],
)
def test_an_error_in_reverse_set_order_is_rejected(method: str) -> None:
    assert rejection(spec_with("self.s = {-1, 0}", "pass", method)).code == "MC405"


def prices(
    body: str,
) -> str:
    """Return a spec in which CPython looks up the missing key 2 first."""
    claim = f"@invariant;;def c(self):;;     {body}"
    return spec_with("self.d, self.price = {2: 0, 1: 0}, {1: 1}", "pass", claim)


@pytest.mark.parametrize(
    "body",
    [
        "return any(self.price[k] for k in self.d)  # here",
        "return not all(self.price[k] < v for k, v in self.d.items())  # here",
        "for k in self.d:;;         if self.price[k]: return True  # here",
    ],
)
def test_an_error_that_the_order_of_a_dict_may_hide_is_rejected(body: str) -> None:
    assert rejection(prices(body)).code == "MC409"


def test_a_search_of_a_list_of_keys_raises_as_in_cpython() -> None:
    text = prices("return any(self.price[k] for k in list(self.d))")
    assert depths(check(text)) == {"evaluation": 0}


def test_a_search_of_a_list_stops_at_its_result() -> None:
    body = "return any(any(k == n for k in self.d) and self.price[n] for n in self.keys)"
    text = prices(body).replace("self.d, self.price =", "self.keys = [1, 2]; self.d, self.price =")
    assert depths(check(text)) == {}


def test_a_search_adds_the_keys_to_a_defaultdict_that_cpython_adds() -> None:
    init = "self.d, self.seen = {2: 0, 1: 0}, defaultdict(int)"
    step = "any(self.seen[k] == 0 for k in self.d);; assert set(self.seen) == {2}"
    assert depths(check(spec_with(init, step))) == {}


def test_a_named_tuple_parameter_takes_the_equal_plain_tuples() -> None:
    extra = (
        "@action;;def take(self, m: Message):;;     require(m in self.net);;     self.x = m.n;;"
        "@invariant;;def c(self): return self.x == 0"
    )
    top = "class Message(NamedTuple):;;     kind: Literal['a'];;     n: int"
    result = check(
        spec_with("self.net, self.x = {('a', 1), ('b', 2), (3,)}, 0", "pass", extra, top)
    )
    assert (result.statistics.distinct, depths(result)) == (2, {"c": 1})


HALT = "class Halt(BaseException): pass;;def halt(): raise Halt('now')"


@pytest.mark.parametrize(
    "method",
    [
        "@action;;def c(self): halt()",
        "@action;;def c(self, n: int): require(n in halt())",
        "@invariant;;def c(self): return halt()",
        "@temporal;;def c(self): return always(lambda: halt())",
    ],
)
def test_any_base_exception_is_an_evaluation_error(method: str) -> None:
    result = check(spec_with("self.x = 0", "pass", method, HALT))
    assert "Halt: now (line 9)" in (violations(result)["evaluation"].message or "")


def test_a_keyboard_interrupt_in_a_step_stops_the_search() -> None:
    assert check(spec_with("self.x = 0", "raise KeyboardInterrupt")).stopped is Reason.INTERRUPTED
