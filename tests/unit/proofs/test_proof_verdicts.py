"""`mc prove` reports a proof only where it has one."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Any, Final

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.prove import fixed_size
from modelcheck.commands.prove.command import prove_all
from modelcheck.limits import CancelledError
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.encoding.transition_system import FirstOrderSystem, Transition
from modelcheck.proofs.every_size.solving.model_finding import ModelFinder
from modelcheck.proofs.one_size.induction.k_induction import Refuted
from modelcheck.proofs.prove.preparation import smt_encoding
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.smt import solver
from modelcheck.proofs.smt.context import import_term
from modelcheck.proofs.smt.solver import Unknown
from modelcheck.proofs.smt.terms import conj, z3
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Holds, Inconclusive, Reason, Violated
from modelcheck.source.diagnostic import InternalError
from modelcheck.source.exit_codes import ExitCode

HEAD: Final = """
from enum import Enum
from typing import Annotated, Final

from annotated_types import Interval

from modelcheck.lang import (
    Spec, Symmetric, action, assume, init, invariant, old, oneof, require, step_invariant, subsets
)

class Process(Symmetric, size=2): ...
"""


def write_spec(folder: Path, text: str) -> str:
    path = folder / "spec.py"
    path.write_text(HEAD + text, encoding="utf-8")
    return str(path)


def prove(folder: Path, text: str, *for_all: str, only: tuple[str, ...] = ()) -> Outcome:
    (outcome,) = prove_all(ProveRequest(write_spec(folder, text), properties=only, for_all=for_all))
    assert isinstance(outcome, Outcome), outcome
    return outcome


VOTES: Final = """
class Topic(Enum):
    T0 = 0
    T1 = 1
    T2 = 2
    T3 = 3
    T4 = 4
    T5 = 5
    T6 = 6
    T7 = 7

class Votes(Spec):
    yes: dict[Topic, set[Process]]
    no: dict[Topic, set[Process]]
    closed: bool

    @init
    def start(self) -> None:
        self.yes = {t: set() for t in Topic}
        self.no = {t: set() for t in Topic}
        self.closed = True

    @action
    def reopen(self) -> None:
        self.closed = False

    @action
    def vote(self, p: Process, t: Topic) -> None:
        require(p not in self.no[t])
        self.yes[t].add(p)

    @invariant(lemma=True)
    def once(self, t: Topic, p: Process) -> bool:
        return not (p in self.yes[t] and p in self.no[t])

    @step_invariant
    def stays(self) -> bool:
        return (self.closed or not old(self).closed) and all(
            2 * len(self.yes[t]) <= len(Process) or 2 * len(self.no[t]) <= len(Process)
            for t in Topic
        )
"""


@pytest.mark.thorough
def test_a_later_action_does_not_erase_the_failure_of_an_earlier_one(tmp_path: Path) -> None:
    """The query for `vote` is hard enough to be split into cases, all of which are proved."""
    (stays,) = prove(tmp_path, VOTES, "Process", only=("stays",)).result.properties
    assert isinstance(stays.verdict, Violated)
    assert [step.action for step in stays.verdict.trace.steps] == [None, "reopen"]


SETS: Final = """
class Sets(Spec):
    a: set[Process]
    b: set[Process]
    c: set[Process]

    @init
    def start(self) -> None:
        self.a = set(oneof(subsets(Process)))
        self.b = set(oneof(subsets(Process)))
        self.c = set(oneof(subsets(self.a | self.b)))

    @action
    def leave(self, p: Process) -> None:
        self.c.discard(p)

    @invariant
    def few_in_both(self) -> bool:
        return len(self.a) + len(self.b) - len(self.a | self.b) < 5
"""


@pytest.fixture
def _explorer_finds_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    """Skip the search of a model that is too large to explore."""
    monkeypatch.setattr(budgets, "REFUTATION_S", 0.0)


@pytest.mark.thorough
@pytest.mark.usefixtures("_explorer_finds_nothing")
def test_a_claim_that_z3_refutes_at_a_size_is_violated_there(tmp_path: Path) -> None:
    result = prove(tmp_path, SETS, "Process", only=("few_in_both",)).result
    ((claim,), (proof,)) = result.properties, result.proofs
    assert isinstance(claim.verdict, Violated)
    assert claim.verdict.trace.depth == 0
    assert dict(proof.values)["Process"] not in range(5)


SEEN: Final = """
class Seen(Spec):
    seen: set[Process]

    @init
    def start(self) -> None:
        self.seen = set()

    @action
    def see(self, p: Process) -> None:
        self.seen.add(p)

    @assume
    def enough(self) -> bool:
        return len(Process) >= {least}

    @invariant
    def bounded(self) -> bool:
        return {claim}
"""
TRUE: Final = SEEN.format(least=1, claim="all(p in Process for p in self.seen)")
FALSE_FROM_3: Final = SEEN.format(least=1, claim="len(self.seen) < 3")


@pytest.mark.thorough
@pytest.mark.usefixtures("_explorer_finds_nothing")
@pytest.mark.parametrize(
    "solver_call", ["k_induction.find_size_without_init", "prove_by_induction"]
)
def test_a_timeout_at_one_size_is_not_a_proof_at_that_size(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, solver_call: str
) -> None:
    timeout = Unknown(Reason.TIME, "")
    monkeypatch.setattr(f"modelcheck.proofs.prove.induction.{solver_call}", lambda *_: timeout)
    # Only a failure of initiation is tried again at one size.
    result = prove(tmp_path, SETS, "Process", only=("few_in_both",)).result
    assert [each.verdict for each in result.properties] == [Inconclusive(Reason.INDUCTION)]


def break_steps(monkeypatch: pytest.MonkeyPatch, **changes: Any) -> None:
    """Replace parts of the first-order encoding of every action."""
    encode = FirstOrderSystem.transitions.func

    def steps(spec: FirstOrderSystem) -> tuple[Transition, ...]:
        own = {key: import_term(new) if z3.is_expr(new) else new for key, new in changes.items()}
        return tuple(replace(each, **own) for each in encode(spec))

    monkeypatch.setattr(FirstOrderSystem, "transitions", property(steps))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("least", "claim", "size"),
    [
        (1, "len(self.seen) < len(Process) or len(Process) > 1", 1),
        (1, "len(self.seen) < 3", 13),
        (6, "len(self.seen) < 2", 6),
    ],
)
def test_a_proof_that_an_allowed_model_refutes_is_a_violation(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, least: int, claim: str, size: int
) -> None:
    break_steps(monkeypatch, enabled=False)
    outcome = prove(tmp_path, SEEN.format(least=least, claim=claim), "Process")
    assert outcome.exit_code == ExitCode.SAFETY
    assert outcome.result.proofs[0].values == (("Process", size),)


COUNTER: Final = """
N: Final[int] = 1

class Counter(Spec):
    count: Annotated[int, Interval(ge=0, le=N)]

    @init
    def start(self) -> None:
        self.count = 0
        require({starts})

    @action
    def step(self) -> None:
        if self.count < N:
            self.count += 1

    @assume
    def enough(self) -> bool:
        return N >= {least}

    @invariant(lemma=True)
    def natural(self) -> bool:
        return self.count >= 0

    @invariant
    def bounded(self) -> bool:
        return self.count <= {bound}
"""


MANIFEST: Final = """
[models.default]
time = "fast"
result = "success"
{figures}
proved = ["bounded"]
forAll = ["{parameter}"]
"""
FIGURES: Final = {
    "Process": 'distinctStates=4\ntotalStates=9\nstateDepth=2\norbits=3\nholds=["bounded"]',
    "N": 'distinctStates=2\ntotalStates=3\nstateDepth=1\nholds=["natural", "bounded"]',
}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("command", "parameter"),
    [("prove", "Process"), ("gate", "Process"), ("prove", "N"), ("find", "N"), ("gate", "N")],
)
def test_no_command_prints_a_proof_that_another_model_refutes(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    command: str,
    parameter: str,
) -> None:
    """Both specs hold with their declared parameters, and the broken encodings drop each step."""
    if parameter == "Process":
        spec = write_spec(tmp_path, FALSE_FROM_3)
        break_steps(monkeypatch, enabled=False)
    else:
        text = COUNTER.format(starts=True, least=0, bound=1)
        spec = write_spec(tmp_path, text)
        encode = smt_encoding.encode_system

        def system_of(*arguments: Any, **options: Any) -> Any:
            system = encode(*arguments, **options)
            disabled = tuple(replace(each, enabled=False) for each in system.transitions)
            return replace(system, transitions=disabled)

        monkeypatch.setattr(smt_encoding, "encode_system", system_of)
    manifest = MANIFEST.format(parameter=parameter, figures=FIGURES[parameter])
    Path(spec).with_suffix(".toml").write_text(manifest, encoding="utf-8")
    proving = ["prove", spec, "--for-all", parameter]
    calls = {
        "prove": proving,
        "find": [*proving, "--find"],
        "gate": ["gate", spec, "--fresh", "--workers", "1"],
    }
    assert run(calls[command]) == (ExitCode.UNREACHED if command == "gate" else ExitCode.SAFETY)
    output = capsys.readouterr()
    assert "plain CPython violates `bounded`" in " ".join((output.out + output.err).split())
    assert not any(line.startswith("proved") for line in output.out.splitlines())


@pytest.mark.thorough
def test_contradictory_side_axioms_of_a_step_are_an_internal_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """No small model refutes this claim, so only the consistency check can object."""
    chosen = z3.Int("chosen")
    contradiction = conj(chosen > 0, chosen < 0)
    break_steps(monkeypatch, enabled=contradiction, axioms=contradiction)
    with pytest.raises(InternalError, match=r"side axioms .* `see` are contradictory"):
        prove(tmp_path, SEEN.format(least=1, claim="len(self.seen) < 9"), "Process")


def test_contradictory_side_axioms_of_a_claim_are_an_internal_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    encode = FirstOrderSystem.encode_claim
    monkeypatch.setattr(
        FirstOrderSystem,
        "encode_claim",
        lambda *a, **k: replace(encode(*a, **k), side_axioms=False),
    )
    with pytest.raises(InternalError, match="side axioms"):
        prove(tmp_path, TRUE, "Process")


@pytest.mark.thorough
def test_an_action_that_is_never_enabled_is_no_contradiction(tmp_path: Path) -> None:
    text = TRUE.replace("self.seen.add", "require(p in self.seen and not self.seen); self.seen.add")
    assert prove(tmp_path, text, "Process").exit_code == ExitCode.HOLDS


@pytest.mark.thorough
def test_undecided_side_axioms_do_not_block_a_proof(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("modelcheck.proofs.every_size.solving.induction._CONSISTENCY_ITERATIONS", 0)
    assert prove(tmp_path, TRUE, "Process").exit_code == ExitCode.HOLDS


@pytest.mark.thorough
def test_undecided_assumptions_are_neither_contradictory_nor_a_basis_for_proofs(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    unknown = Unknown(Reason.UNKNOWN, "")
    monkeypatch.setattr(ModelFinder, "solve", lambda *_: unknown)
    sorts = prove(tmp_path, TRUE.replace(">= 1", ">= 5"), "Process")
    answers = iter([unknown])
    ask = solver.check_with_deadline
    monkeypatch.setattr(
        solver, "check_with_deadline", lambda *each: next(answers, None) or ask(*each)
    )
    integers = prove(tmp_path, COUNTER.format(starts=True, least="N + 1", bound=1), "N")
    for outcome in (sorts, integers):
        assert {each.verdict for each in outcome.result.properties} == {
            Inconclusive(unknown.reason)
        }


@pytest.mark.thorough
def test_no_lemma_is_proved_where_a_size_has_no_initial_state(tmp_path: Path) -> None:
    text = COUNTER.format(starts="N != 7", least=0, bound="N")
    outcome = prove(tmp_path, text, "N", only=("natural",))
    assert not any(isinstance(each.verdict, Holds) for each in outcome.result.properties)
    assert outcome.exit_code == ExitCode.EVALUATION


@pytest.mark.thorough
def test_a_later_timeout_does_not_erase_a_counterexample(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    refuted: set[str] = set()
    solve = fixed_size.prove_by_induction

    def time_out_on_retry(theory: Any, goal: Any, most_k: int) -> Any:
        if goal.name in refuted:
            return Unknown(Reason.TIME, "")
        proof = solve(theory, goal, most_k)
        if isinstance(proof, Refuted):
            refuted.add(goal.name)
        return proof

    monkeypatch.setattr(fixed_size, "prove_by_induction", time_out_on_retry)
    text = COUNTER.format(starts=True, least=0, bound=1)
    assert prove(tmp_path, text, "N").exit_code == ExitCode.SAFETY


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("stop", "exit_code"),
    [(CancelledError(Reason.TIME), ExitCode.HOLDS), (KeyboardInterrupt(), ExitCode.INCONCLUSIVE)],
    ids=["time", "interrupt"],
)
def test_assumptions_that_a_limit_left_unexamined_are_reported_as_unknown(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, stop: BaseException, exit_code: ExitCode
) -> None:
    def stopped(*_: object) -> None:
        raise stop

    monkeypatch.setattr("modelcheck.proofs.prove.verdicts.required_assumptions", stopped)
    outcome = prove(tmp_path, COUNTER.format(starts=True, least=0, bound="N"), "N")
    (needs,) = (
        each.assumption_necessity for each in outcome.result.proofs if each.name == "bounded"
    )
    assert [(each.assumption, each.is_needed) for each in needs] == [("enough", None)]
    assert outcome.exit_code == exit_code
