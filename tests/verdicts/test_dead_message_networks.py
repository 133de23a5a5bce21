"""Specs that are aimed at the static tests of `--drop-dead-messages`, and their harmless twins."""

from pathlib import Path
from textwrap import dedent, indent

import pytest

pytestmark = pytest.mark.thorough_except("test_a_comprehension_may_not_rebind_a_key_of_its_target")

# Only the first vote counts, and each later one is dead as soon as it is sent.
SPEC = """\
from modelcheck import *

class Poll(Spec):
    net: dict[int, dict[int, set[int]]] = {0: {0: set()}, 1: {0: set()}}
    routes: dict[int, int] = {0: 0}
    sent: int = 0
    votes: int = 0

    @action
    def vote(self) -> None:
        require(self.sent == 0 or (self.votes == 1 and self.sent < 3))
        self.net[0][0].add(self.sent)
        self.sent += 1

    @action
    def count(self, m: int) -> None:
        require(m in self.net[0][0])
        self.net[0][0].remove(m)
        self.votes = 1

    @final
    def done(self) -> bool:
        return True

"""
DROP = "--drop-dead-messages"


@pytest.fixture
def check(mc, write):
    """Return a function that checks the poll with further members, as usual and reduced."""

    def run(members, flags="--cross-check off"):
        spec = write("poll.py", SPEC + indent(dedent(members), "    "))
        return mc(f"check --json {flags}", spec), mc(f"check --json {flags} {DROP}", spec)

    return run


@pytest.mark.parametrize(("target", "code"), [("p", 12), ("other", 0)])
def test_a_comprehension_may_not_rebind_a_key_of_its_target(target, code, check):
    usual, reduced = check(f"""
        @action
        def forward(self, p: int) -> None:
            require(p in {{1}} and self.sent == 3)
            self.net[p] = {{q: set(self.net[p][q]) for {target}, q in self.routes.items()}}

        @action
        def receive(self, m: int) -> None:
            require(m in self.net[1][0])
            self.votes = 2

        @invariant
        def claim(self) -> bool:
            return self.votes < 2
    """)
    assert (usual.code, reduced.code) == (code, code)
    assert ("dead_messages" in reduced.json) is (code == 0)


@pytest.mark.parametrize("flags", ["", "--keep-going"])
@pytest.mark.parametrize(("bound", "code"), [(3, 0), (2, 12)])
def test_no_message_is_delivered_beyond_a_constraint(bound, code, flags, check):
    members = f"""
        @constraint(within=True)
        def few(self) -> bool:
            return self.sent < 3

        @invariant
        def claim(self) -> bool:
            return len(self.net[0][0]) > 0 or self.sent < {bound}
    """
    usual, reduced = check(members, flags)
    assert (usual.code, reduced.code) == (code, code)


def test_a_cover_that_needs_dropped_messages_is_reached_beside_a_violation(check):
    members = """
        @invariant
        def claim(self) -> bool:
            return self.sent < 2

        @cover
        def crowded(self) -> bool:
            return len(self.net[0][0]) == 2
    """
    usual, reduced = check(members, "--keep-going --cross-check off")
    assert reduced.json["covers"] == usual.json["covers"]


@pytest.mark.parametrize(
    ("element", "test", "claim", "codes"),
    [
        ("p", "self.net[p][0]", "not self.busy() <= {1} or self.sent < 4", (0, 0)),
        ("p", "self.net[p][0]", "not self.busy() <= {1} or self.sent < 3", (12, 12)),
        ("p", "self.net[p][0]", "len(self.busy()) > 0 or self.sent < 4", (0, 0)),
        ("p", "self.net[p][0]", "0 in self.busy() or self.sent < 4", (0, 0)),
        ("p", "self.net[p][0]", "self.busy() <= {1} or not self.votes", (12, 20)),
        ("p", "self.net[p][0]", "self.busy() != {0} or not self.votes", (12, 20)),
        ("p", "not self.net[p][0]", "0 in self.busy() or not self.votes", (12, 20)),
        ("1 // (1 - self.votes)", "self.net[p][0]", "len(self.busy()) >= 0", (75, 20)),
        ("p", "self.net[p][0] if 1 // (1 - self.votes)", "len(self.busy()) >= 0", (75, 20)),
    ],
)
def test_a_claim_about_the_busy_nodes_is_decided_if_it_is_monotone(
    element, test, claim, codes, check
):
    usual, reduced = check(f"""
        def busy(self) -> set[int]:
            return {{{element} for p in range(2) if {test}}}

        @invariant
        def claim(self) -> bool:
            return {claim}
    """)
    assert (usual.code, reduced.code) == codes


@pytest.mark.parametrize(
    ("name", "claim"),
    [
        ("eager_reliable_broadcast", "history.validity_when_quiet"),
        ("flooding_multicast", "validity_when_quiet"),
    ],
)
def test_a_claim_about_quiet_perfect_links_is_decided(name, claim, mc):
    spec = Path(__file__).parents[2] / "specs" / f"{name}.py"
    done = mc(f"check --json {DROP} --property {claim}", spec)
    assert (done.code, done.json["dead_messages"]["networks"]) == (0, ["links.net"])
