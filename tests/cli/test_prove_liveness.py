"""The rule for liveness at every size: what it proves, its safeguards, reports and certificates."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import pytest
from support.oracles.cvc5_solver import solve_with_cvc5

from modelcheck.cli.main import run
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.encoding.verification_conditions import DERIVATION
from modelcheck.proofs.every_size.liveness.ranking_search import RankingSearch
from modelcheck.proofs.every_size.solving.induction import InductionProver
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.stored.certificates import read_certificate, serialize_certificate
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.proof import LivenessHints
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import PreparedSpec, Target, load_target, prepare_spec
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.exit_codes import ExitCode

BASE = """
from typing import Annotated, NamedTuple

from annotated_types import Interval, MultipleOf
from modelcheck import (
    Formula, Spec, Steps, Symmetric, action, always, assume, eventually, fair, happened, leads_to,
    invariant, oneof, process, require, temporal,
)


class Node(Symmetric, size=2): ...


class Bid(NamedTuple):
    node: Node
    amount: Annotated[int, Interval(ge=0, le=len(Node))]


class Base(Spec):
    done: set[Node] = set()

    @action
    def finish(self, p: Node) -> None:
        self.done.add(p)

    @temporal
    def live(self, p: Node) -> Formula:
        return eventually(lambda: p in self.done)


class Case(Base):
"""


def fair(*body: str, parameters: str = "", options: str = "") -> str:
    """Return a fair action `work` with these lines."""
    header = f'\n    @action(fair="weak"{options})\n    def work(self, p: Node{parameters}):\n'
    return header + "".join(f"        {line}\n" for line in body)


def method(decorator: str, name: str, *body: str) -> str:
    header = f"\n    @{decorator}\n    def {name}(self, p: Node):\n"
    return header + "".join(f"        {line}\n" for line in body)


def claim(formula: str) -> str:
    return method("temporal", "live", f"return {formula}")


WAIT, DONE = "require(p not in self.done)", "self.done.add(p)"
LEVEL = "    level: Annotated[int, Interval(ge=0, le=2)] = 2\n"
FLAG = "    flag: bool = True\n"
DRAIN = "while self.level > 0: self.level -= 1"
UP_TO_SIZE = "Annotated[int, Interval(ge=0, le=len(Node))]"
TOGGLE = method("action", "toggle", "self.flag = not self.flag")

FALSE = {
    "no_fairness": "    pass",
    "stutter": fair(f"if p in self.done: {DONE}"),
    "timeout": fair(WAIT, DONE, options=", timeout=True"),
    "no_option": "    peer: Node | None = None\n"
    + fair(WAIT, "self.peer = oneof(self.done)", DONE),
    "no_nested_option": "    peers: set[Node] = set()\n"
    + fair(WAIT, "self.peers = {oneof(self.done) for _ in Node}", DONE),
    "dropped_bound": fair(
        WAIT, "require(n == len(Node) + 1)", DONE, parameters=f", n: {UP_TO_SIZE}"
    ),
    "dropped_bound_with_domain": fair(
        "require(m in {(p, len(Node) + 1)})",
        WAIT,
        DONE,
        parameters=f", m: tuple[Node, {UP_TO_SIZE}]",
    ),
    "dropped_multiple": fair(
        "require(n in {1})", DONE, parameters=", n: Annotated[int, MultipleOf(len(Node))]"
    ),
    "dropped_bound_of_class": fair(
        "require(m in {Bid(p, len(Node) + 1)})", DONE, parameters=", m: Bid"
    ),
    "guard_after_loop": LEVEL + fair(WAIT, DONE, DRAIN, "require(self.level > 0)"),
    "choice_after_loop": LEVEL + fair(WAIT, DONE, DRAIN, "self.done.add(oneof({p} - self.done))"),
    "withdrawn": FLAG
    + fair("self.flag = False")
    + claim("leads_to(lambda: self.flag, lambda: p in self.done)"),
    "goal_inside_step": LEVEL
    + fair("require(self.level == 2)", "self.level = 1", DRAIN)
    + claim("leads_to(lambda: self.level == 2, lambda: self.level == 1)"),
    **{
        f"counter_{name}": "    n: int = 0\n"
        + method("action", "outbid", f"self.n {sign}= 1")
        + fair(WAIT, "require(odd == (self.n % 2 == 1))", DONE, parameters=", odd: bool")
        for name, sign in (("rises", "+"), ("falls", "-"))
    },
    "set_grows": "    seen: set[int] = {0}\n"
    + method("action", "outbid", "self.seen.add(max(self.seen, default=0) + 1)")
    + fair(WAIT, DONE),
    "unfair_cycle": FLAG + TOGGLE + fair("require(up == self.flag)", DONE, parameters=", up: bool"),
    "step_raises": "    tickets: set[Node] = set()\n" + fair("self.tickets.remove(p)", DONE),
    "claim_raises": "    at: dict[Node, bool] = {}\n"
    + fair("self.at[p] = True")
    + claim("eventually(lambda: self.at[p])"),
    "endless_loop": LEVEL + fair(WAIT, DONE, "while self.level > 0: self.level = self.level"),
    "empty_loop": fair(WAIT, DONE, "while True: pass"),
    "endless_outer_loop": LEVEL + fair(WAIT, DONE, "while p in self.done:", f"    {DRAIN}"),
    "guarded_claim": method(
        "temporal", "live", "require(len(Node) > 2)", "return eventually(lambda: False)"
    ),
    "spin": '    @process(Node, fair="weak")\n    def node(self, p: Node) -> Steps:\n'
    '        while oneof([True, False]): yield "ready"\n'
    + claim('eventually(lambda: not self.node[p].at("ready"))'),
    "false_lemma": FLAG
    + fair("require(not self.flag)", DONE)
    + method("invariant(lemma=True)", "off", "return not self.flag"),
}
"""Specs that violate `live`, raise, or never come to rest."""

TRUE = {
    "may_stutter": fair(DONE),
    "choice": fair("self.done.add(oneof(Node))"),
    "loop": LEVEL + fair(WAIT, DONE, DRAIN),
    "counter": "    n: int = 0\n" + fair("if self.n < len(Node): self.n += 1", f"else: {DONE}"),
    "constant_bound": fair(DONE, parameters=", n: Annotated[int, Interval(ge=0, le=1)]"),
    "stored_argument": "    bids: set[Bid] = {Bid(p, 0) for p in Node}\n"
    + fair("require(m in self.bids)", "self.done.add(m.node)", parameters=", m: Bid")
    + claim("leads_to(lambda: Bid(p, 0) in self.bids, lambda: p in self.done)"),
    "list_and_optional": "    queue: list[int] = [1, 2]\n"
    "    seen: dict[Node, set[Node] | None] = {p: None for p in Node}\n"
    + fair(
        "if self.queue: self.queue.pop(0)",
        "elif self.seen[p] is None: self.seen[p] = {p}",
        f"else: {DONE}",
    ),
    "guarded_claim": fair("require(len(Node) > 2)", DONE)
    + method(
        "temporal", "live", "require(len(Node) > 2)", "return eventually(lambda: p in self.done)"
    ),
    "stable_goal": fair(DONE) + claim("eventually(always(lambda: p in self.done))"),
    "process": '    @process(Node, fair="weak")\n    def node(self, p: Node) -> Steps:\n'
    '        yield "ready"\n'
    + claim('leads_to(lambda: self.node[p].at("ready"), lambda: not self.node[p].at("ready"))'),
}


@pytest.fixture(autouse=True)
def in_a_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "200")


def load(members: str, prelude: str = "") -> PreparedSpec:
    Path("spec.py").write_text(prelude + BASE + members)
    target = Target(Path("spec.py"), "Case")
    file, (spec_class,) = load_target(target, ())
    return prepare_spec(target, (), file, spec_class)


def is_proved(members: str, hints: LivenessHints | None = None) -> bool:
    """Ask the rule alone, without the searches that would refute the claim first."""
    prover = ParameterizedProver(
        load(members),
        ("Node",),
        Deadline(None),
        is_trial=True,
        selected=("live",),
        liveness=hints,
        choices=EncodingChoices(exemptions=()),
    )
    assert "live" in prover.conditions.queries
    return "live" in prover.proved_names()


def prove(capsys: pytest.CaptureFixture[str], members: str, *words: str) -> tuple[int, str]:
    Path("spec.py").write_text(BASE + members)
    code = run(["prove", "spec.py::Case", "--for-all", "Node", "--cross-check", "off", *words])
    shown = capsys.readouterr()
    return code, " ".join((shown.out + shown.err).split())


@pytest.mark.thorough
@pytest.mark.parametrize("name", FALSE)
def test_a_trap_is_not_proved(name: str) -> None:
    assert not is_proved(FALSE[name])


@pytest.mark.thorough
@pytest.mark.parametrize("name", TRUE)
def test_a_true_claim_of_a_terminating_protocol_is_proved(name: str) -> None:
    assert is_proved(TRUE[name])


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("name", "ranking", "never_stutter"),
    [
        ("stutter", ("`done` gains Node",), ("work",)),
        ("unfair_cycle", ("`done` gains Node", "`flag` becomes true"), ()),
        ("unfair_cycle", ("toggle", "no such measure", "`done` gains Node"), ()),
    ],
)
def test_wrong_hints_prove_nothing(
    name: str, ranking: tuple[str, ...], never_stutter: tuple[str, ...]
) -> None:
    assert not is_proved(FALSE[name], LivenessHints(("live",), ranking, never_stutter))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("members", "message"),
    [
        (
            TRUE["process"].replace('"weak"', '"weak" if N < 30 else None'),
            "fairness depends on `N`",
        ),
        (claim("eventually(lambda: other_n() == N)"), "another constant"),
        (claim("eventually(lambda: len(str(len(Node))) < 3)"), "`live` depends on the size"),
    ],
    ids=["fairness", "name_collision", "table"],
)
def test_a_dependency_that_concerns_only_liveness_refuses_only_that(
    members: str, message: str
) -> None:
    constant = "from typing import Final\nN: Final[int] = 2\n"
    Path("other.py").write_text(f"{constant}def other_n() -> int: return N\n")
    spec = load(members, f"from other import other_n\n{constant}")
    with pytest.raises(ConfigError, match=message):
        reprove(spec, ["live"], None, ("Node", "N"), cross_check=0)
    assert reprove(spec, ["evaluation"], None, ("Node", "N"), cross_check=0).proved


@pytest.mark.thorough
@pytest.mark.parametrize(
    "members",
    [
        claim("eventually(lambda: ORDER_IS_RELATION)"),
        fair(DONE).replace('"weak"', '"weak" if ORDER_IS_RELATION else None'),
    ],
    ids=["claim", "fairness"],
)
def test_liveness_that_depends_on_the_form_of_a_history_is_refused(members: str) -> None:
    prelude = """
from modelcheck import init
from modelcheck.guarantees import BroadcastHistory
from modelcheck.guarantees.history import ORDER_IS_RELATION
"""
    history = """
    history: BroadcastHistory[Node, bool]

    @init
    def start(self) -> None:
        self.history = BroadcastHistory(Node, promises=("total_order",))
"""
    spec = load(history + members, prelude)
    with pytest.raises(ConfigError, match="as a list or as a relation"):
        reprove(spec, ["live"], None, ("Node",))
    assert reprove(spec, ["evaluation"], None, ("Node",), cross_check=0).proved


@pytest.mark.thorough
def test_a_budget_of_faults_is_not_assumed_to_keep_its_declared_value() -> None:
    members = TRUE["process"].replace('"weak"', '"weak", crashes=N // 30')
    members += method("invariant", "few", "return self.node_crashes <= 1")  # false from 60 on
    spec = load(members, "from typing import Final\nN: Final[int] = 2\n")
    assert not reprove(spec, ["few", "live"], None, ("Node", "N"), cross_check=0).proved


def test_a_claim_whose_compiled_form_depends_on_the_size_is_refused() -> None:
    members = """
    @temporal
    def live(self, n: int) -> Formula:
        require(n in range(len(Node)))
        return eventually(lambda: n < 2)
"""
    with pytest.raises(ConfigError, match="depend"):
        reprove(load(members), ["live"], None, ("Node",))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("members", "code", "text"),
    [
        (
            fair(DONE),
            0,
            "ranking `done` gains Node, which ends finish, work assumes weak fairness of work",
        ),
        (FALSE["stutter"], 13, "violated live"),
        (fair("require(len(Node) < 3)", DONE), 13, "model Node = 3"),
        (FLAG + TOGGLE + fair(DONE), 20, "live: `toggle` may cycle"),
        (FLAG + fair("require(self.flag)", DONE), 20, "from done = {} flag = False"),
        (FLAG + fair("assert self.flag", DONE), 20, "it waits for `evaluation`"),
        (
            FLAG
            + LEVEL
            + fair("require(self.flag)", DONE)
            + method("action", "drop", "require(self.level == 0)", "self.flag = False")
            + method("invariant(lemma=True)", "on", "return self.flag"),
            20,
            "live: waits for `on`",
        ),
        (
            method('fair("weak")', "goes", "return happened(self.finish, p)"),
            20,
            "ignores the fairness of goes: it is a `@fair` method",
        ),
        (claim("always(lambda: len(self.done) >= 0)"), 20, "a formula other than `leads_to`"),
        (
            FLAG + fair(DONE) + claim("leads_to(lambda: not self.flag, lambda: p in self.done)"),
            0,
            "untested live",
        ),
    ],
    ids=["proved", "lasso", "larger", "cycle", "rest", "error", "lemma", "fair", "form", "vacuous"],
)
def test_the_report_explains_the_verdict(
    capsys: pytest.CaptureFixture[str], members: str, code: int, text: str
) -> None:
    actual, report = prove(capsys, members, "--liveness")
    assert text in report, report
    assert actual == code


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("members", "is_reachable"),
    [
        (method('fair("weak")', "goes", "return happened(self.finish, p)"), True),
        (FLAG + TOGGLE + fair(DONE), True),
        (FLAG + fair("require(self.flag)", DONE), False),
    ],
    ids=["initial", "cycle", "unreachable"],
)
def test_no_lemma_is_requested_against_a_reachable_state(capsys, members, is_reachable) -> None:
    _, report = prove(capsys, members, "--liveness")
    assert ("is reachable, so no lemma excludes it" in report) is is_reachable
    assert ("lemma=True" in report) is not is_reachable


@pytest.mark.thorough
def test_an_undecided_query_about_resting_states_is_named(capsys, monkeypatch) -> None:
    solve = InductionProver._solve  # noqa: SLF001

    def give_up(self, query, *rest):
        return (
            Unknown(Reason.UNKNOWN, "") if query.name == DERIVATION else solve(self, query, *rest)
        )

    monkeypatch.setattr(InductionProver, "_solve", give_up)
    monkeypatch.setattr(InductionProver, "_quick_core", lambda *_: None)
    _, report = prove(capsys, fair(DONE), "--liveness")
    assert "live: the solver could not decide whether the lemmas imply the goal" in report
    assert "least element" not in report  # `Node` has no order


@pytest.mark.thorough
def test_liveness_is_tried_only_on_request(capsys: pytest.CaptureFixture[str]) -> None:
    code, report = prove(capsys, FALSE["stutter"])
    assert code == ExitCode.HOLDS
    assert "unproved live: not selected; add `--liveness`" in report
    code, _ = prove(capsys, FALSE["stutter"], "--property", "evaluation", "--liveness")
    assert code == ExitCode.LIVENESS


@pytest.mark.thorough
def test_json_and_html_have_the_argument(capsys: pytest.CaptureFixture[str]) -> None:
    _, report = prove(capsys, fair(DONE), "--property", "live", "--json")
    (live,) = json.loads(report)["properties"]
    ranking = ["`done` gains Node, which ends finish, work"]
    assert live["proof"]["liveness"] == {
        "ranking": ranking,
        "fair": ["work"],
        "ignored_fairness": {},
    }
    prove(capsys, fair(DONE), "--liveness", "--report", "html", "-o", "out.html")
    assert "with weak fairness of work, by termination" in Path("out.html").read_text()


@pytest.mark.thorough
def test_a_manifest_can_require_the_proof() -> None:
    assert reprove(load(fair(DONE)), ["live"], None, ("Node",)).proved == {"live"}
    assert not reprove(load(FALSE["stutter"]), ["live"], None, ("Node",)).proved
    assert not reprove(load(fair(DONE)), ["live"], None).proved


@pytest.mark.thorough
def test_a_certificate_is_rechecked_without_a_search_and_by_cvc5(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    assert prove(capsys, TRUE["loop"], "--liveness", "--certificate", "p.json")[0] == ExitCode.HOLDS
    monkeypatch.delattr(RankingSearch, "run")
    assert run(["prove", "--recheck", "p.json"]) == ExitCode.HOLDS
    assert "by termination" in capsys.readouterr().out
    certificate = read_certificate(Path("p.json"))
    (live,) = (each for each in certificate.inductions if each.claims == ("live",))
    assert {solve_with_cvc5(each.smtlib).strip() for each in live.obligations} == {"unsat"}
    for hints in (None, LivenessHints(("live",)), LivenessHints(("other",))):
        Path("p.json").write_text(serialize_certificate(replace(certificate, liveness=hints)))
        assert run(["prove", "--recheck", "p.json"]) != ExitCode.HOLDS
        assert "MC361" in capsys.readouterr().err
