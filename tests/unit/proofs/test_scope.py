"""Every report of a proof says which models it covers."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from modelcheck.commands.prove.command import prove_all
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.scope import declared_scope
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.report.ci.markdown import markdown_section
from modelcheck.report.json_report import report_object
from modelcheck.report.phrases import for_all_argument, model_text, scope_text
from modelcheck.report.terminal import RenderOptions
from modelcheck.report.text.prove import proof_report, recheck_report
from modelcheck.results.outcome import Outcome
from modelcheck.runner.spec_loading import prepare_single_spec

WIDE: Final = RenderOptions(200)
SPEC: Final = """\
from typing import Final
from modelcheck import *

N: Final[int] = 3
F: Final[int] = 1
class Node(Symmetric, size=3): ...
class Value(Symmetric, size=2): ...
{top}
class Lamp(Spec):
    on: bool = False
    {members}
    @action
    def toggle(self) -> None:
        self.on = not self.on
    @invariant
    def claim(self) -> bool:
        return self.on or not self.on
"""
ASSUME: Final = """@assume
    def allowed(self) -> bool:
        return {}"""
START: Final = """chosen: frozenset[Node]
    @init
    def start(self) -> None:
        self.chosen = oneof(subsets(Node, {}))
        {}"""


@pytest.fixture
def write_spec(write):
    def fill_in(members: str, top: str = "") -> str:
        return str(write("lamp.py", SPEC.format(members=members, top=top)))

    return fill_in


def prove(path: str, row: str, *for_all: str) -> Outcome:
    """Prove `claim`, and check that the proof and its recheck have this `model` row."""
    request = ProveRequest(path, for_all=for_all, properties=("claim",), wants_certificate=True)
    (outcome,) = prove_all(request)
    assert outcome.exit_code == 0
    saved = Path(path).with_suffix(".json")
    saved.write_text(serialize_certificate(outcome.result.certificate), encoding="utf-8")
    rechecked = recheck_certificate(saved, path, None)
    assert rechecked.abstractions == outcome.result.abstractions
    for report in (proof_report(outcome, WIDE), recheck_report(rechecked, WIDE)):
        assert f"model      {row}\n" in report
    return outcome


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("condition", "limit"),
    [
        ("N == 2 * F + 1", "; so only N=3"),
        ("F < N < 5", "; so only 2 <= N <= 4"),
        ("N <= 3 * F", "; so only N <= 3"),
        ("N > 2 * F", ""),
    ],
)
def test_the_row_says_if_the_assumptions_limit_a_constant(
    condition: str, limit: str, write_spec
) -> None:
    path = write_spec(ASSUME.format(condition))
    outcome = prove(path, f"every N; fixed F=1; assuming {condition}{limit}", "N")
    assert ("The assumptions limit" in markdown_section(outcome, WIDE)) == bool(limit)


@pytest.mark.thorough
def test_every_format_lists_what_stays_fixed(write_spec) -> None:
    path = write_spec("choice: dict[Node, Value] = {}\n    " + ASSUME.format("N == F + 2"))
    row = "every N; every size of Node; fixed F=1  Value=2; assuming N == F + 2; so only N=3"
    outcome = prove(path, row, "Node", "N")
    assert "Value=2" in markdown_section(outcome, WIDE)
    assert report_object(outcome)["scope"] == {
        "for_all": ["N", "Node"],
        "fixed": {"F": 1, "Value": 2},
        "assumptions": ["N == F + 2"],
        "ranges": [{"name": "N", "min": 3, "max": 3}],
        "initial_states_proved": True,
    }


@pytest.mark.thorough
def test_a_proof_at_one_size_has_the_row_of_a_check(write_spec) -> None:
    row = "N=3  F=1; assumption allowed holds"
    assert model_text(prove(write_spec(ASSUME.format("N > F")), row)) == row


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("size", "guard", "always_starts"),
    [
        ("max=1", "", True),
        ("max=4", "require(len(Node) - len(self.chosen) <= 1)", False),
    ],
)
def test_the_scope_says_if_a_size_may_have_no_initial_state(
    size: str, guard: str, always_starts: bool, write_spec
) -> None:
    path = write_spec(START.format(size, guard))
    report = proof_report(prove(path, "every size of Node; no assumptions", "Node"), WIDE)
    assert ("An initial state is not proved for every size" in report) != always_starts


def test_what_varies_with_a_sort_is_not_listed_as_fixed(write_spec) -> None:
    top = "M = 2\nclass P(Ordered, size=M): ...\nK: Final = each(P, (1, 0))\nQ = M + F"
    path = write_spec("left: dict[P, int] = {p: K[p] + Q for p in P}", top)
    scope = declared_scope(prepare_single_spec(path, ()), ("P", "M"))
    assert scope_text(scope) == "every M; every size of P; fixed F=1; no assumptions"


def test_advice_names_every_sort_that_can_be_symbolic(tmp_path: Path, write_spec) -> None:
    keys = "from modelcheck import Symmetric\nclass Key(Symmetric, size=2): ...\n"
    (tmp_path / "keys.py").write_text(keys, encoding="utf-8")
    top = "from keys import Key\nclass Process(Ordered, size=N): ..."
    path = write_spec("seen: set[tuple[Process, Value, Key]] = set()", top)
    assert for_all_argument(prepare_single_spec(path, ()).loaded.module) == "Process,Value"
