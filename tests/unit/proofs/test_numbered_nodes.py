"""A proof for every number of rounds accepts lists, dicts and quorums of numbered nodes."""

from operator import eq, ge, gt, le, lt, ne

import pytest
from support.sorted_specs import proved_for_all, write_spec

from modelcheck.cli.main import run
from modelcheck.commands.prove import all_sizes
from modelcheck.limits import Deadline
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.smt.terms import z3
from modelcheck.results.proof import InferredLemma
from modelcheck.runner.spec_loading import prepare_single_spec

pytestmark = pytest.mark.thorough

ROUNDS = """
from modelcheck import *
LIMIT = 2
N = 3
class Rounds(Spec):
    promised: dict[int, int] = {n: 0 for n in range(N)}
    @action
    def prepare(self, node: int) -> None:
        require(node in range(N) and self.promised[node] < LIMIT)
        self.promised[node] += 1
    @invariant
    def never_negative(self) -> bool:
        return all(r >= 0 for r in self.promised.values())
"""
QUORUM = """
from typing import Final
from modelcheck import *
N: Final = 3
NODES = range(3)
QUORUM = 2
MAX_ROUND = 2
class Quorum(Spec):
    promised: list[int] = [0 for _ in NODES]
    answers: set[int] = set()
    decided: bool = False
    @action
    def answer(self, node: int) -> None:
        require(node in NODES)
        self.promised[node] = MAX_ROUND
        self.answers.add(node)
        self.decided = len(self.answers) >= 2
    @invariant
    def decided_by_quorum(self) -> bool:
        return not self.decided or len(self.answers) >= 2
"""


@pytest.fixture
def prove(write, capsys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)

    def exit_code_and_report(text, for_all, *options):
        code = run(["prove", str(write("spec.py", text)), "--for-all", for_all, *options])
        captured = capsys.readouterr()
        return code, " ".join((captured.out + captured.err).split())

    return exit_code_and_report


def edited(text, old, new):
    assert old in text
    return text.replace(old, new)


def test_a_dict_that_loses_no_key_keeps_its_initial_keys(prove):
    assert prove(ROUNDS, "LIMIT", "--certificate", "proof.json")[0] == 0
    assert run(["prove", "--recheck", "proof.json"]) == 0


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("+= 1", "+= 1\n        if self.promised[node] > 40: del self.promised[node]"),
        ("+= 1", "+= 1\n        if self.promised[node] > 40: self.promised = {node: 0}"),
        ("for n in range(N)}", "for n in range(N) if n > 0 or LIMIT < 40}"),
        ("for n in range(N)}", "for n in range(N if LIMIT < 40 else N - 1)}"),
    ],
)
def test_a_key_that_is_missing_only_in_a_larger_model_is_not_assumed(prove, old, new):
    code, report = prove(edited(ROUNDS, old, new), "LIMIT")
    assert code != 0
    assert "proved evaluation" not in report


def test_initial_keys_that_are_chosen_are_not_all_assumed(prove):
    start = """    @init
    def start(self) -> None:
        count = oneof([N, N if LIMIT < 40 else 0])
        self.promised = {n: 0 for n in range(count)}
    @action"""
    code, report = prove(edited(ROUNDS, "    @action", start), "LIMIT")
    assert code != 0
    assert "proved evaluation" not in report


@pytest.mark.parametrize("options", [(), ("--find",)])
def test_help_advises_find_only_if_it_was_not_given(prove, monkeypatch, options):
    monkeypatch.setattr(all_sizes, "search_lemmas", lambda *_: None)
    code, report = prove(edited(ROUNDS, "r >= 0", "r != -2"), "LIMIT", *options)
    assert (code, "exclude each unreachable state" in report) == (20, True)
    assert ("`--find`" in report) == (not options)


FAULTS = """
from modelcheck import *
class Node(Symmetric, size=2): ...
F = 1
class Faults(Spec):
    faulty: set[Node] = set()
    count: int = 0
    @action
    def fail(self, node: Node) -> None:
        require(node not in self.faulty and len(self.faulty) < F)
        self.faulty.add(node)
        self.count += 1
    @invariant
    def is_counted(self) -> bool:
        return self.count != -2
"""


@pytest.mark.parametrize(
    "condition", ["len(self.faulty) <= F", "self.count == 0", "{0: True}[self.count]"]
)
@pytest.mark.parametrize("has_true_lemma", [False, True])
def test_a_failed_candidate_is_not_reported_as_violated(
    prove, monkeypatch, condition, has_true_lemma
):
    """The candidates fail if `F` is negative, at the declared size, and by an exception."""

    def lemma(name, text):
        method = f"@invariant(lemma=True)\ndef {name}(self) -> bool:\n    return {text}"
        return InferredLemma(name, method, text, "is_counted", "fail")

    lemmas = [lemma("wrong_guess", condition)]
    if has_true_lemma:
        lemmas.append(lemma("is_natural", "self.count >= 0"))
    monkeypatch.setattr(all_sizes, "search_lemmas", lambda trials, _: trials.try_lemmas(lemmas))
    code, report = prove(FAULTS, "Node,F", "--find")
    assert code == (0 if has_true_lemma else 20)
    assert "violated" not in report
    assert "wrong_guess" not in report


def test_a_list_with_an_item_for_each_fixed_node_is_accepted(prove):
    assert prove(QUORUM, "MAX_ROUND", "--find", "--certificate", "proof.json")[0] == 0
    assert run(["prove", "--recheck", "proof.json"]) == 0


def test_a_list_that_is_too_short_in_a_later_round_is_not_proved_safe(prove):
    text = edited(QUORUM, "promised[node] =", "promised[node + (1 if MAX_ROUND > 40 else 0)] =")
    code, report = prove(text, "MAX_ROUND")
    assert code != 0
    assert "proved evaluation" not in report


@pytest.mark.parametrize("size", ["N", "N - 1 + 1"])
def test_a_list_of_symbolic_length_is_not_expanded(prove, size):
    code, report = prove(edited(QUORUM, "for _ in NODES", f"for _ in range({size})"), "N")
    assert code == 2
    assert "MC356" in report


@pytest.mark.parametrize(("least", "is_true"), [("2", True), ("QUORUM + 1", False)])
def test_a_set_of_numbers_is_compared_with_a_fixed_quorum(prove, least, is_true):
    text = edited(QUORUM, "= len(self.answers) >= 2", "= len(self.answers) >= QUORUM")
    text = edited(text, "or len(self.answers) >= 2", f"or len(self.answers) >= {least}")
    text = edited(text, "self.answers.add(node)", "if MAX_ROUND > 40: self.answers.add(node)")
    report = prove(text, "MAX_ROUND", "--property", "decided_by_quorum")[1]
    assert ("proved decided_by_quorum" in report) == is_true


def test_a_symbolic_quorum_of_numbers_is_refused(prove):
    text = edited(QUORUM, "= len(self.answers) >= 2", "= len(self.answers) >= QUORUM")
    code, report = prove(text, "QUORUM")
    assert code == 2
    assert "MC356" in report


COMPARISONS = """
from modelcheck import *
MAX_ROUND = 2
class Comparisons(Spec):
    answers: set[int] = set()
    agrees: bool = False
    @init
    def start(self) -> None:
        self.answers = {{MAX_ROUND, MAX_ROUND + 7}}
        evens = [2 * n for n in range(1, 4)]
        self.agrees = evens[0] == 2 and evens[-1] == 6 and len(evens) == 3 and {tests}
    @action
    def clear(self) -> None:
        self.answers = set()
    @invariant
    def agrees_with_python(self) -> bool:
        return self.agrees
"""


@pytest.mark.parametrize(
    ("symbol", "compare"), [("<", lt), ("<=", le), ("==", eq), ("!=", ne), (">=", ge), (">", gt)]
)
def test_counts_and_items_are_those_of_python(write, symbol, compare):
    tests = " and ".join(
        f"(len(self.answers) {symbol} {bound}) == {compare(2, bound)} "
        f"and ({bound} {symbol} len(self.answers)) == {compare(bound, 2)}"
        for bound in range(-1, 4)
    )
    spec = prepare_single_spec(str(write("spec.py", COMPARISONS.format(tests=tests))), ())
    start = ParameterizedProver(
        spec, ("MAX_ROUND",), Deadline(None)
    ).conditions.spec.init_transition
    solver = z3.Solver()  # The model finder would not try `MAX_ROUND + 7` as a member.
    solver.add(z3.Not(start.after.fields["agrees"].formula))
    assert solver.check() == z3.unsat


@pytest.mark.parametrize(
    ("comparison", "raises"),
    [
        ("self.quorum[p] <= len({oneof(self.nobody)})", True),
        ("{0: 3}[len(self.seen) + 1] <= len({oneof(self.answers)})", True),
        ("len({oneof(self.nobody)}) >= self.quorum[p]", False),
    ],
)
def test_a_choice_without_options_hides_only_a_later_error(tmp_path, comparison, raises):
    parts = {
        "members": "answers: set[int] = set()\nnobody: set[P] = set()\nquorum: dict[P, int] = {}",
        "body": f"require(len(self.answers) < 3)\nrequire({comparison})",
        "claim": "not self.nobody and not self.answers",
    }
    assert ("evaluation" in proved_for_all(write_spec(tmp_path, parts))) == (not raises)
