"""An open claim names its cause: a bound to assume, or the step for which a lemma is missing."""

from pathlib import Path
from textwrap import indent

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.prove import all_sizes, inference
from modelcheck.limits import CancelledError
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.solving import induction
from modelcheck.proofs.find import all_sizes_search
from modelcheck.proofs.find.clause_search import clause_lemmas
from modelcheck.proofs.find.clause_search.obstacles import UnsuitedSpecError
from modelcheck.proofs.find.ic3.uniform_search import UniformSearch
from modelcheck.proofs.prove import reachable_set
from modelcheck.proofs.prove.attempt import Attempt
from modelcheck.proofs.prove.explanation.query_traces import QueryTracer
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.results.verdict import Reason

HEADER = """\
from modelcheck import *
class Node(Symmetric, size=2): ...
F = 1
K = 1
class S(Spec):
"""
CRASHES = """
down: set[Node] = set()
is_lost: bool = False
@action
def crash(self, p: Node): require(len(self.down) < F); self.down.add(p)
@action
def lose(self): require(len(self.down) > F); self.is_lost = True
@invariant
def claim(self): return not self.is_lost
"""
FEW = "@invariant(lemma=True)\ndef few(self): return len(self.down) <= F\n"
NATURAL = "@assume\ndef natural(self): return F >= 0\n"
VOTES = """
votes: set[Node] = set()
is_done: bool = False
@action
def vote(self, p: Node): self.votes.add(p)
@action
def finish(self): require(len(self.votes) >= K); self.is_done = True
@invariant
def claim(self): return not self.is_done or len(self.votes) > 0
"""
START = """
down: set[Node] = set()
count: dict[Node, int] = {{}}
@init
def choose(self):
    self.down = set(oneof(subsets(Node)))
    require({guard})
@action
def touch(self, p: Node): self.count[p] = 0
"""
NEEDS_LEMMA = """
@action
def read(self, p: Node):
    require(self.is_counted and len(Node) == 1)
    self.count[p] = self.count[p]
@action
def finish(self): require(all(p in self.count for p in Node)); self.is_counted = True
is_counted: bool = False
"""
LIVE = "@temporal\ndef live(self): return eventually(lambda: not self.is_lost)\n"
OUT_OF_TIME = "the search for lemmas ran out of time; allow more with `--time`"
ASSUME_F = "@assume def f_is_not_negative(self) -> bool: return F >= 0"
ASSUME_K = "@assume def k_is_positive(self) -> bool: return K >= 1"


@pytest.fixture
def prove(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def report(body: str, options: str = "--for-all Node,F") -> str:
        Path("s.py").write_text(HEADER + indent(body, "    "), "utf-8")
        run(["prove", "s.py", *options.split(), "--cross-check", "off"])
        out, err = capsys.readouterr()
        return " ".join((out + err).split())

    return report


@pytest.fixture
def no_search(monkeypatch):
    monkeypatch.setattr(all_sizes, "_search_for_lemmas", lambda *_: pytest.fail("it has searched"))


def test_a_lemma_that_needs_a_natural_constant_names_the_assumption_once(prove):
    text = prove(CRASHES + FEW)
    assert "help claim, few: not proved for `F < 0`" in text
    assert text.count(ASSUME_F) == 1


def test_the_suggested_assumption_completes_the_proof(prove):
    assert "result proved" in prove(CRASHES + FEW + NATURAL)


def test_a_claim_that_needs_a_positive_constant_names_only_that_assumption(prove):
    text = prove(VOTES + CRASHES.replace("claim", "other") + FEW + NATURAL, "--for-all Node,F,K")
    assert "help claim: not proved for `K < 1`" in text
    assert (ASSUME_K in text, text.count("@assume")) == (True, 1)


def test_a_claim_that_lacks_a_lemma_names_the_step_and_no_assumption(prove):
    text = prove(CRASHES + NATURAL)
    assert "inconclusive claim: not inductive (a lemma is missing for the step `lose`" in text
    assert "@assume" not in text
    assert "--time" not in text


@pytest.mark.usefixtures("no_search")
@pytest.mark.parametrize(
    ("body", "names", "assumption"),
    [
        (CRASHES, "Node,F", ASSUME_F),
        (VOTES, "Node,K", ASSUME_K),
        (START.format(guard="len(self.down) <= F") + NEEDS_LEMMA, "Node,F", ASSUME_F),
    ],
    ids=["negative", "zero", "no initial state"],
)
def test_no_lemma_is_sought_for_a_claim_that_is_false_for_a_low_constant(
    prove, body, names, assumption
):
    text = prove(body, f"--for-all {names} --find")
    assert assumption in text
    assert "result violated" in text


@pytest.mark.usefixtures("no_search")
@pytest.mark.parametrize("more", ["", NEEDS_LEMMA], ids=["alone", "with a step that needs one"])
def test_no_lemma_is_sought_for_a_claim_that_fails_at_the_start(prove, more):
    text = prove(START.format(guard="len(self.down) == 1") + more, "--for-all Node --find")
    assert "evaluation fails at the start, where no lemma helps" in text


def test_more_time_is_not_advised_for_a_second_try_whose_effort_is_fixed(prove, monkeypatch):
    retry, unknown = induction.InductionProver.retry, induction._OUT_OF_EFFORT  # noqa: SLF001

    def retry_in_vain(self, name, excluded):
        self.reopened.clear()
        with monkeypatch.context() as patch:
            patch.setattr(type(self), "_prove_claim", lambda *_: unknown)
            return retry(self, name, excluded)

    monkeypatch.setattr(induction.InductionProver, "retry", retry_in_vain)
    # Without a small model, the report can only say that the solver has given up.
    monkeypatch.setattr(QueryTracer, "find_model", lambda *_: None)
    odd = "is_odd: bool = False\n@action\ndef flood(self, p: Node): require(self.is_odd); "
    odd += "self.down.add(p)\n"
    text = prove(FEW + CRASHES + NATURAL + odd, "--for-all Node,F --time 600")
    assert "the solver could not decide whether `lose` preserves it" in text
    assert "--time" not in text


@pytest.mark.parametrize("reason", [Reason.TIME, Reason.UNKNOWN])
def test_more_time_is_advised_at_one_size_only_if_it_ran_out(prove, monkeypatch, reason):
    def give_up(task, _):
        return Attempt(proofs=[(goal, Unknown(reason, "")) for goal in task.placeholder_goals])

    monkeypatch.setattr(inference, "_prove_readably", give_up)
    monkeypatch.setattr(reachable_set, "enumerate_states", lambda *_: None)
    text = prove(CRASHES, "--find")
    assert "no proof from the reachable set" in text
    assert ("--time" in text) == (reason is Reason.TIME)


@pytest.fixture
def unsuited(monkeypatch):
    """Let the search for clauses refuse the spec, and return its note."""

    def refuse(*_, **__):
        raise UnsuitedSpecError(note)

    note = "the search for lemmas cannot handle `down`"
    monkeypatch.setattr(clause_lemmas, "_open_search", refuse)
    return note


def test_more_time_is_advised_if_the_search_for_clauses_is_cut_short(prove, monkeypatch):
    monkeypatch.setattr(all_sizes_search, "_CLAUSES_TIME_FRACTION", 0)
    monkeypatch.setattr(budgets, "LAST_RESORT_S", 0)
    assert OUT_OF_TIME in prove(CRASHES + NATURAL, "--for-all Node,F --find")


@pytest.mark.parametrize("option", ["", "--liveness"])
def test_more_time_is_not_advised_if_only_the_last_resort_is_cut_short(
    prove, monkeypatch, unsuited, option
):
    monkeypatch.setattr(budgets, "LAST_RESORT_S", 0)
    monkeypatch.setattr(all_sizes_search, "_search_temporal", lambda *_, **__: None)
    text = prove(CRASHES + NATURAL + LIVE, f"--for-all Node,F --find {option}")
    assert "inconclusive claim" in text
    assert unsuited in text
    assert "--time" not in text


@pytest.mark.usefixtures("unsuited")
def test_a_long_time_limit_extends_the_last_resort(prove, monkeypatch):
    monkeypatch.setattr(budgets, "LAST_RESORT_S", 0)
    assert "result proved" in prove(CRASHES + NATURAL, "--for-all Node,F --find --time 600")


def test_the_obstacle_of_the_search_for_clauses_is_reported_after_ic3(prove, monkeypatch, unsuited):
    monkeypatch.setattr(UniformSearch, "print_lemmas", lambda _: ())
    text = prove(CRASHES + NATURAL, "--for-all Node,F --find")
    assert unsuited in text
    assert "--time" not in text


@pytest.mark.parametrize("safety", [NATURAL, NATURAL + FEW], ids=["open", "proved"])
def test_more_time_is_advised_if_the_search_for_liveness_is_cut_short(prove, monkeypatch, safety):
    def run_out(*_, **__):
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr(all_sizes_search, "_search_temporal", run_out)
    never = "@temporal\ndef live(self): return eventually(lambda: len(self.down) < 99)\n"
    restless = "flag: bool = False\n@action\ndef toggle(self): self.flag = not self.flag\n"
    text = prove(CRASHES + safety + never + restless, "--for-all Node,F --find --liveness")
    assert OUT_OF_TIME in text
