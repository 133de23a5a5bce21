"""Dropping dead messages never makes a claim hold that the full search finds violated."""

from textwrap import dedent, indent

import pytest

from modelcheck.commands.check import dead_message_watch
from modelcheck.runner.dead_messages import search, tables

pytestmark = pytest.mark.thorough_except("test_a_late_vote_is_dropped")

SPEC = """\
from modelcheck import *

class Poll(Spec):
    net: set[int] = set()
    other: set[int] = set()
    sent: int = 0
    votes: int = 0

    @action
    def vote(self) -> None:
        require(self.sent < 3)
        self.net.add(self.sent)
        self.sent += 1

    @action
    def count(self, m: int) -> None:
        require(m in self.net)
        self.net.remove(m)
        if self.votes < 1:
            self.votes += 1
{extra}
    @final
    def done(self) -> bool:
        return {final}
"""


@pytest.fixture
def check(mc, write):
    """Return a function that checks the poll with further members, and with the option."""

    def run(members="", *, extra="", final="True", flags="--drop-dead-messages"):
        text = SPEC.format(extra=indent(extra, " " * 8), final=final)
        spec = write("poll.py", f"{text}\n{indent(dedent(members), '    ')}")
        done = mc(f"check --json {flags}", spec)
        if done.code in {11, 12, 75}:
            assert mc("replay", spec, write("trace.json", done.out)).code == 0
        return done

    return run


def invariant(body):
    return f"@invariant\ndef claim(self) -> bool:\n{indent(dedent(body), '    ')}\n"


def action(body):
    return f"@action\ndef extra(self) -> None:\n{indent(dedent(body), '    ')}\n"


def actions_of(done):
    return [step["action"] for step in done.json["properties"][-1]["trace"][1:]]


def test_a_late_vote_is_dropped(check):
    done = check(invariant("return self.votes <= 1"))
    # Four states before the first count, and then one for each number of votes sent.
    assert (done.code, done.json["distinct"]) == (0, 7)
    assert done.json["cross_check"]["dropped"] > 0


def test_a_trace_has_only_the_deliveries_that_it_needs(check):
    done = check(invariant("return self.sent < 3 or not self.votes"))
    assert sorted(actions_of(done)) == ["count", "vote", "vote", "vote"]


def test_the_trace_to_a_deadlock_delivers_the_dead_messages(check):
    done = check(final="False")
    assert (done.code, sorted(actions_of(done))) == (11, ["count"] * 3 + ["vote"] * 3)


def test_a_message_that_counts_after_a_restart_is_kept(check):
    restart = action("require(self.sent == 3 and self.votes == 1)\nself.sent, self.votes = 4, 0")
    done = check(restart + invariant("return self.sent < 4 or not self.votes"))
    assert (done.code, done.json["dead_messages"]["rounds"]) == (12, 2)


@pytest.mark.parametrize(
    "body",
    [
        "return len(self.net) > 0 or {}",
        "return not (not self.net and not ({}))",
        "return self.net != set() or {}",
        "return any(m >= 0 for m in self.net) or {}",
        "is_quiet = len(self.net) == 0 and self.sent > 0\nreturn not is_quiet or {}",
        "if self.net:\n    return True\nreturn {}",
        "if len(self.net) == 0:\n    return {}\nreturn True",
        "for m in range(3):\n    if m in self.net:\n        return True\nreturn {}",
    ],
)
def test_a_claim_about_an_empty_network_is_decided(body, check):
    assert check(invariant(body.format("(self.votes == 1 or self.sent == 0)"))).code == 0
    assert check(invariant(body.format("self.sent < 3"))).code == 12


@pytest.mark.parametrize(
    "members",
    [
        invariant("return not self.votes or not self.net"),
        invariant("return not self.votes or len(self.net) < 2"),
        invariant("return not self.votes or len(self.net) != 1"),
        invariant("return not self.votes or all(m < 2 for m in self.net)"),
        invariant("return not self.votes or 2 not in self.net"),
        invariant("return (len(self.net) > 0 and 1 // (1 - self.votes) > 0) or True"),
        invariant("return any(1 // (1 - self.votes) > 0 for _ in self.net) or True"),
        invariant("if self.net:\n    return not self.votes\nreturn True"),
        invariant("ok = True\nif self.votes:\n    ok = not self.net\nreturn ok"),
        invariant("return not self.votes or not possible(self.count)"),
        (
            "@step_invariant\ndef claim(self):\n"
            "    return not old(self).votes or self.sent != old(self).sent"
        ),
        "@temporal\ndef claim(self):\n    return always(lambda: not (self.votes and self.net))",
    ],
)
def test_a_claim_that_could_see_a_dropped_message_is_inconclusive(members, check):
    assert check(members, flags="").code in {12, 13, 75}
    done = check(members)
    assert (done.code, done.json["properties"][0]["reason"]) == (20, "dropped-messages")


def test_a_cover_that_needs_a_dropped_message_gets_the_usual_search(check):
    done = check("@cover\ndef late(self):\n    return self.votes == 1 and len(self.net) == 2")
    assert (done.code, "may need a dropped message" in done.text) == (0, True)


@pytest.mark.parametrize(
    ("members", "extra", "reason"),
    [
        ("", "self.net.discard(m + 1)", "removes others"),
        ("", "self.net = set()", "removes others"),
        ("", "self.net = {x for x in self.net if x > m}", "removes others"),
        ("", "m = m + 1\nself.net.discard(m)", "removes others"),
        ("", "require(len(self.net) < 2)", "another guard"),
        ("", "require(2 in self.net)", "exactly one message"),
        ("", "self.sent = max(self.sent, len(self.net))", "as a whole"),
        (action("self.other |= self.net"), "", "as a whole"),
        (action("require(len(self.net) > 1)"), "", "depends on other messages"),
        (
            action("require(self.sent == 1 and not self.votes)\nself.net.remove(0)"),
            "",
            "one message at a time",
        ),
        (
            action("self.net = {x for x in self.net if 9 // (x + 1) > 0}"),
            "",
            "one message at a time",
        ),
        (action("self.net = {min(x + 1, 2) for x in self.net}"), "", "one message at a time"),
        ("@constraint\ndef few(self):\n    return len(self.net) < 3", "", "constraint `few`"),
        ("@action(timeout=True)\ndef late(self):\n    pass", "", "`timeout` action"),
        ("", "self.votes = min(self.votes + 1, 9)", "no message was ignored"),
    ],
)
def test_a_spec_that_does_not_qualify_is_searched_as_usual(members, extra, reason, check):
    done, usual = check(members, extra=extra), check(members, extra=extra, flags="")
    assert (done.code, done.json["distinct"]) == (usual.code, usual.json["distinct"])
    assert reason in done.flat


@pytest.mark.parametrize(
    "members",
    [
        action("self.net = {x for x in self.net if x > 0}"),
        action("self.net.clear()"),
        action("require(len(self.net) < 1 and self.sent == 3)\nself.net.add(1)"),
    ],
)
def test_a_step_that_takes_no_message_may_lose_or_await_any(members, check):
    assert check(members).json["dead_messages"]["networks"] == ["net"]


def test_a_state_that_the_python_engine_expands_is_reduced_too(check):
    failing = action("require(self.sent == 2)\nassert not self.votes")
    done = check(failing, flags="--drop-dead-messages --keep-going")
    assert (done.code, done.json["dead_messages"]["rounds"] > 0) == (75, True)


def test_longer_bitsets_follow_when_there_are_more_messages(check, monkeypatch):
    flood = action(
        "require(self.sent == 3 and self.votes == 1)\nself.sent = 4\nself.net |= set(range(70))"
    )
    monkeypatch.setattr(search, "_FACT_WORDS", (1, 2))
    assert check(flood).json["distinct"] == 8


def test_the_cross_check_sees_a_revival_that_the_search_has_missed(check, monkeypatch):
    monkeypatch.setattr(tables.Tables, "find_revivals", lambda _: False)
    restart = action("require(self.sent == 3 and self.votes == 1)\nself.sent, self.votes = 4, 0")
    assert check(restart).json["reason"] == "cross-check"


def test_a_long_search_names_the_option_only_if_it_would_gain(mc, write, monkeypatch):
    monkeypatch.setattr(dead_message_watch, "LONG_STATES", 0)
    for extra, is_advised in (("", True), ("        self.votes += 1", False)):
        spec = write("poll.py", SPEC.format(extra=extra, final="True"))
        assert ("--drop-dead-messages" in mc("check", spec).text) is is_advised


def test_a_variant_whose_claim_is_undecided_is_not_said_to_differ(mc, write):
    claims = indent(invariant("return not self.votes or not self.net"), "    ")
    claims += "    @invariant\n    def early(self):\n        return self.sent < 3\n"
    variant = '\n@variant(breaks=["claim", "early"])\nclass Broken(Poll):\n    pass\n'
    spec = write("poll.py", SPEC.format(extra="", final="True") + claims + variant)
    done = mc("check --drop-dead-messages --variant all", spec)
    assert "inconclusive: dropped-messages" in done.flat
    assert not any(text in done.flat for text in ("not as declared", "not violated", "None"))
