"""Nothing in a proof for every size keeps the value that it has at the declared size."""

from __future__ import annotations

from textwrap import indent

import pytest

from modelcheck.commands.prove.command import prove_all
from modelcheck.proofs.every_size.parameters import dependency_analysis, symbolic_parameters
from modelcheck.proofs.prove.errors import ContradictedProofError
from modelcheck.proofs.prove.preparation import uniformity
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.results.verdict import Holds, Violated
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ConfigError

SPEC = """\
from collections import deque
from dataclasses import dataclass, field
from typing import *
from annotated_types import *
from modelcheck import *
N = 16
class P(Symmetric, size={size}): ...
Count = Annotated[int, Interval(ge=0, le=N)]
{top}
class S(Spec):
    x: int = 0
{members}
    @action
    def go(self{parameters}):
        {body}
    @assume
    def allowed(self):
        return {allowed}
    @invariant
    def claim(self{variables}):
        return {claim}
"""
BOTH, ONLY_CLAIM = {"claim", "evaluation"}, {"claim"}


@pytest.fixture
def write_spec(write):
    def fill_in(members="", **parts):
        defaults = {"top": "", "parameters": "", "variables": "", "body": "pass", "claim": "True"}
        parts = defaults | {"size": 3, "allowed": "N >= 12"} | parts
        return str(write("sized.py", SPEC.format(members=indent(members, "    "), **parts)))

    return fill_in


def outcome(path: str, name: str = "N") -> set[str]:
    """Return the claims that are proved without any search, or the codes of the refusal."""
    try:
        return {*reprove(prepare_single_spec(path, ()), sorted(BOTH), None, (name,), 0).proved}
    except ConfigError as error:
        return {diagnostic.code for diagnostic in error.diagnostics}


@pytest.fixture
def static(monkeypatch):
    """Like `outcome`, but no other size is loaded."""
    monkeypatch.setattr(uniformity, "_neighbours", lambda *_: ())
    return outcome


BOX = "@dataclass\nclass Box:\n    n: Count\n"
FROZEN = BOX.replace("dataclass", "dataclass(frozen=True)")
KEYED = "class Box(TypedDict):\n    n: Count\n"
INIT = "def __init__(self):\n    "
SUBCLASS = "@dataclass(frozen=True)\nclass Base: ...\n" + FROZEN.replace("Box", "Box(Base)")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("top", "members", "place"),
    [
        ("", f"{INIT}self.n: Count = 0", "n"),
        ("", f"{INIT}self.reset()\ndef reset(self):\n    self.n: 'Count' = 0", "n"),
        (f"{BOX}@dataclass\nclass Sub(Box): ...", "r: Sub = Sub(0)", "r.n"),
        (f"{KEYED}class Sub(Box): ...", "r: Sub = {'n': 0}", "r['n']"),
        (BOX, f"{INIT}self.r = Box(0)", "r.n"),
        (BOX, f"{INIT}self.r = {{b: Box(0) for b in (False, True)}}", "r[True].n"),
        (f"class Box:\n    {INIT}    self.n: Count = 0", "r: Box = Box()", "r.n"),
    ],
)
def test_a_bound_is_symbolic_wherever_it_is_declared(write_spec, monkeypatch, top, members, place):
    assert outcome(write_spec(members, top=top, body=f"self.{place} = N")) == BOTH
    monkeypatch.setattr(uniformity, "_neighbours", lambda *_: ())
    assert outcome(write_spec(members, top=top, body=f"self.{place} = 16")) == ONLY_CLAIM


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("top", "members"),
    [
        ("", f"{INIT}self.q: Annotated[list[bool], MaxLen(N)] = []"),
        ("", f"{INIT}self.n: Count | None = None"),
        ("", f"{INIT}self.n: Annotated[int, MultipleOf(N)] = 0"),
        (FROZEN, f"{INIT}self.r = {{Box(0)}}"),
        (FROZEN, f"{INIT}self.r = {{Box(0): True}}"),
        (KEYED, f"{INIT}self.r = Box(n=0)"),
        ("", f"n = 0\n{INIT}self.n: Annotated[int, MultipleOf(N)] = 0"),
        (
            (
                "@dataclass\nclass A:\n    n: int\n"
                "@dataclass\nclass B(A):\n    n: Annotated[int, MultipleOf(N)]\n"
                "@dataclass\nclass C(B): ..."
            ),
            "r: C = C(0)",
        ),
        (SUBCLASS, "r: Base = Box(0)"),
        ("def le(n): return Le(min(n, 99))", "n: Annotated[int, le(N)] = 0"),
        (
            "K = TypeVar('K'); V = TypeVar('V'); Table = dict[K, Annotated[V, Le(N)]]",
            "t: Table[bool, int] = {}",
        ),
    ],
)
def test_a_bound_that_cannot_be_symbolic_is_refused(write_spec, static, top, members):
    assert static(write_spec(members, top=top)) == {"MC344"}


def test_a_parameter_cannot_take_a_bound_from_a_subclass(write_spec, static):
    assert static(write_spec(top=SUBCLASS, parameters=", r: Base")) == {"MC345"}


def test_unknown_metadata_is_not_dropped(write_spec, static):
    members = "up: Annotated[set[P], str(len(P))] = set()"
    assert static(write_spec(members), "P") == {"MC347"}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("bound", ["N", "min(N, 16)", "max(N, 16)"])
def test_other_sizes_expose_a_bound_that_the_analysis_has_missed(write_spec, monkeypatch, bound):
    bounds = symbolic_parameters.field_bounds
    monkeypatch.setattr(
        symbolic_parameters,
        "field_bounds",
        lambda spec, _field, _node, found: bounds(spec, spec.module.fields[0], None, found),
    )
    assert outcome(write_spec(f"n: Annotated[int, Le({bound})] = 0")) == {"MC343"}


LOAD = "load: dict[int, int] = {s: 0 for s in range(17)}"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("annotation", "guard", "expected"),
    [
        ("Count", "self.load[s] < 2 and s in self.load", ONLY_CLAIM),
        ("Count", "s in self.load and self.load[s] < 2", BOTH),
        ("int", "self.load[s] < 2 and s in self.load", BOTH),
    ],
)
def test_a_dropped_bound_hides_no_error_before_a_guard(
    write_spec, static, annotation, guard, expected
):
    parts = {"parameters": f", s: {annotation}", "body": f"require({guard})"}
    assert static(write_spec(LOAD, variables=", k: Count", **parts)) == expected


def test_a_large_declared_size_hides_no_error_before_a_guard(write_spec, static):
    body = "require({True: True}[len(s) > 0] and s == frozenset(P))"
    assert static(write_spec(size=13, parameters=", s: frozenset[P]", body=body), "P") == ONLY_CLAIM


PARTS = """\
def size(): return len(P)
class Budget(Component):
    def __init__(self, most: int): self.most = most
class Rollout(Component):
    up: set[P] = set()
    budget: Budget
    def __init__(self, given: {}):
        self.given = given
        self.budget = Budget({} // 20)
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("default", "number", "expected"),
    [
        ("Elements[P] = P", "len(given)", {"MC343"}),
        ("Elements[P] = P", "len(self.given)", {"MC343"}),
        ("Callable[[], int] = size", "given()", {"MC343"}),
        ("int = 3", "given", BOTH),
    ],
)
def test_no_argument_is_computed_from_a_size_in_a_default(
    write_spec, static, default, number, expected
):
    top, claim = PARTS.format(default, number), "self.part.budget.most == 0"
    assert static(write_spec("part: Rollout = Rollout()", top=top, claim=claim), "P") == expected


@pytest.mark.parametrize(
    "top",
    [
        "X = {False: 'few', True: 'many'}[N >= 99]",
        "X = ('a', 'b', 'c')[:N]",
        "NAMES = ('a', 'b') * 99; X = NAMES[N]",
        "X = (int, bool)[N >= 99]",
        "X: TypeAlias = int if N < 99 else bool",
        "X = list[int if N < 99 else bool]",
    ],
)
def test_a_size_cannot_select_a_constant_or_a_type(write_spec, static, top):
    assert static(write_spec(top=top)) == {"MC343"}


# --- Searches at other sizes

ONCE = "require(self.x == 0); self.x = 1"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("allowed", "size"), [("N >= 12", 15), ("N >= 12", 17), ("N % 3 == 1", 19), ("N >= 12", 55)]
)
def test_an_error_at_another_size_is_reported_though_not_selected(write_spec, allowed, size):
    path = write_spec(allowed=allowed, body=f"{ONCE}; assert N != {size}")
    (report,) = prove_all(ProveRequest(path, for_all=("N",), properties=("claim",)))
    verdicts = {claim.name: type(claim.verdict) for claim in report.result.properties}
    assert verdicts == {"claim": Holds, "evaluation": Violated}
    assert report.result.proofs[-1].values == (("N", size),)
    reproof = reprove(prepare_single_spec(path, ()), ["claim"], None, ("N",))
    assert reproof.proved == ONLY_CLAIM
    assert f"N = {size}" in reproof.error_note


@pytest.mark.thorough
def test_a_failed_induction_is_searched_at_its_own_values(write_spec):
    body = "self.n = 0 if self.n >= 16 else self.n + 1"
    path = write_spec(f"{INIT}self.n: Count = 0", body=body)
    (report,) = prove_all(ProveRequest(path, for_all=("N",), properties=("evaluation",)))
    assert [*report.result.violated] == ["evaluation"]


@pytest.mark.thorough
def test_a_size_that_the_assumptions_exclude_is_not_searched(write_spec):
    path = write_spec(allowed="N % 2 == 0", body=f"{ONCE}; assert N != 17")
    assert reprove(prepare_single_spec(path, ()), sorted(BOTH), None, ("N",)).proved == BOTH


@pytest.mark.thorough
def test_a_violation_at_a_neighbouring_size_withdraws_a_false_proof(write_spec, monkeypatch):
    monkeypatch.setattr(uniformity, "_neighbours", lambda *_: ())
    monkeypatch.setattr(dependency_analysis._DependencyVisitor, "_is_type", lambda *_: True)  # noqa: SLF001  # the seam for a fault
    path = write_spec(top="K = (0, 1)[N == 17]", body="self.x = K", claim="self.x == 0")
    (report,) = prove_all(ProveRequest(path, for_all=("N",), wants_certificate=True))
    assert [*report.result.violated] == ["claim"]
    assert report.result.certificate is None
    with pytest.raises(ContradictedProofError):
        reprove(prepare_single_spec(path, ()), ["claim"], None, ("N",))
