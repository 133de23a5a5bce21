"""A parameter's domain contains every value that its guards accept, or there is no domain."""

from __future__ import annotations

import pytest
from support.python_tier import check, depths

from modelcheck.source.diagnostic import SpecError

SPEC = """\
N = 4

def same(x):
    return x

@dataclass
class Clock:
    now: int = 0

    def tick(self):
        self.now += 1
        return self.now

class S(Spec):
    @init
    def start(self):
        self.taken = 0
        self.a, self.b, self.rows = {{0}}, {{1}}, [[3]]
        self.clock, self.votes = Clock(2), defaultdict(int)

    def helper(self, j=0):
        {helper}

    @action
    def step(self, k: int{parameters}):
        require(self.taken == 0)
        {guards}
        self.taken = k

    @invariant
    def never_three(self):
        return self.taken != 3
"""


def depth_of_three(guards: str, helper: str = "pass", parameters: str = "") -> int | None:
    """Return the number of steps until `k` is 3."""
    text = SPEC.format(guards=guards, helper=helper, parameters=parameters)
    return depths(check(text)).get("never_three")


@pytest.mark.parametrize(
    "guards",
    [
        "require(not self.a <= self.b); require(k in self.rows[0])",
        "require(not (k < 3 or k > 3))",
        "require(self.votes[0] == 0); require(k in self.rows[0])",
    ],
)
def test_an_accepted_value_is_enumerated(guards: str) -> None:
    assert depth_of_three(guards) == 1


@pytest.mark.parametrize(
    ("guards", "helper"),
    [
        ("now = self.clock.tick(); require(0 <= k <= self.clock.now)", "pass"),
        ("require(self.votes[3] == 0); require(k in self.votes)", "pass"),
        ("require(self.helper()); require(k in self.a)", "a = self.a; a |= {3}; return True"),
        ("require(self.helper()); require(k in self.a)", "a = same(self.a); a.add(3); return True"),
        ("require(self.helper()); require(k in self.a)", "a = {0}; a = self.a; a.add(3); return 1"),
    ],
)
def test_a_guard_after_a_side_effect_gives_no_domain(guards: str, helper: str) -> None:
    with pytest.raises(SpecError, match="`k`"):
        depth_of_three(guards, helper)


def test_a_parameter_does_not_capture_a_global_of_a_helper() -> None:
    guards = "require(N in range(2)); require(k in range(9)); self.helper(k)"
    assert depth_of_three(guards, "require(0 <= j < N)", ", N: int") == 1
    with pytest.raises(SpecError, match="`k`"):
        depth_of_three("require(N in range(2)); self.helper(k)", "require(0 <= j < N)", ", N: int")
