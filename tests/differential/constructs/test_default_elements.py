"""A record's default may be a named element of a symmetric sort, which symmetry then fixes."""

import pytest
from support.engines import load_program

import modelcheck
from modelcheck.tla.module import export_module

pytestmark = pytest.mark.thorough_except("a name")

SPEC = """
from dataclasses import dataclass, field
from modelcheck import Spec, Symmetric, action, invariant, one

class Server(Symmetric, size=3): ...

{before}

@dataclass
class Raft:
    voted_for: Server = {default}

{after}

class Cluster(Spec):
    servers: dict[Server, Raft] = {{s: Raft() for s in Server}}

    @action
    def stand(self, s: Server) -> None:
        self.servers[s].voted_for = s

    @invariant
    def votes(self, s: Server) -> bool:
        return {claim}
"""
LEADER = "LEADER = one(Server)"
FOLLOWS = "self.servers[s].voted_for in (s, LEADER)"
IS_DEFAULT = "self.servers[s].voted_for in (s, Raft().voted_for)"
CASES = {
    "a name": (LEADER, "LEADER", "", FOLLOWS, "holds", 3),
    "`field`": (LEADER, "field(default=LEADER)", "", FOLLOWS, "holds", 3),
    "a name that no method reads": (LEADER, "LEADER", "", IS_DEFAULT, "holds", 3),
    "a second element": (f"{LEADER}; _, B, _ = Server", "B", "", IS_DEFAULT, "holds", 3),
    "not the leader": (f"{LEADER}; _, B, _ = Server", "B", "", FOLLOWS, "violated", None),
    "a rebound name": (LEADER, "LEADER", "OLD, LEADER, _ = Server", FOLLOWS, "violated", None),
}


@pytest.mark.parametrize("case", CASES)
def test_a_named_default_compiles_and_agrees_with_the_python_engine(write, case):
    before, default, after, claim, verdict, orbits = CASES[case]
    path = write("spec.py", SPEC.format(before=before, default=default, after=after, claim=claim))
    python = modelcheck.check(path, engine="python")
    unreduced = modelcheck.check(path, engine="native", symmetry=False)
    reduced = modelcheck.check(path, engine="native")
    assert {each.claims["votes"].verdict for each in (python, unreduced, reduced)} == {verdict}
    assert unreduced.figures.distinct == python.figures.distinct
    assert unreduced.figures.generated == python.figures.generated
    assert orbits in {None, reduced.figures.distinct}


def test_a_default_whose_name_is_rebound_does_not_take_the_new_value(write):
    rebind = "LEADER = list(Server)[1]"
    text = SPEC.format(before=LEADER, default="LEADER", after=rebind, claim=FOLLOWS)
    result = modelcheck.check(write("spec.py", text))
    assert result.claims["votes"].verdict == "violated"
    assert [reason.code for reason in result.not_compiled] == ["MC185"]


@pytest.mark.parametrize(
    ("claim", "name"), [(IS_DEFAULT, "Server1"), (FOLLOWS, "LEADER")], ids=["unread", "read"]
)
def test_the_symmetry_of_an_export_fixes_a_default(write, claim, name):
    text = SPEC.format(before=LEADER, default="LEADER", after="", claim=claim)
    module = export_module(load_program(write("spec.py", text), "Cluster").module)
    assert rf"Symmetry == {{p \in Permutations(Server) : p[{name}] = {name}}}" in module.text
