"""An internal error that a proof survives is in its report, and fails in strict mode."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from modelcheck.compiler import tiers
from modelcheck.limits import Deadline
from modelcheck.proofs.find import all_sizes_search
from modelcheck.proofs.prove.cross_check import comparison as cross_check
from modelcheck.proofs.smt import solver
from modelcheck.proofs.smt.terms import Z3Error, z3
from modelcheck.results.verdict import Reason
from modelcheck.source.explanation_faults import STRICT_ENV

pytestmark = pytest.mark.thorough_except(
    "test_a_solver_error_is_an_unknown_answer", "test_a_limit_of_the_solver_is_no_internal_error"
)

LOCK = """
from modelcheck import *

class Node(Symmetric, size=2): ...

class Lock(Spec):
    holders: set[Node] = set()
    is_free: bool = True

    @action
    def acquire(self, p: Node) -> None:
        require(self.is_free)
        self.is_free = False
        self.holders.add(p)

    @action
    def release(self, p: Node) -> None:
        require(p in self.holders)
        self.holders.remove(p)
        self.is_free = True

    @invariant
    def exclusive(self, p: Node, q: Node) -> bool:
        return p == q or p not in self.holders or q not in self.holders
"""
PAIR = """
from modelcheck import *

N = 3

class Pair(Spec):
    x: int = 0
    y: int = 0

    @assume
    def positive(self) -> bool:
        return N > 0

    @action
    def step(self) -> None:
        require(self.x < N)
        self.x += 1
        self.y += oneof((1, 3))

    @final
    def is_done(self) -> bool:
        return True

    @invariant
    def bounded(self) -> bool:
        return self.y <= 3 * N
"""
FIND = "prove --find --for-all Node"


def failing(message: str = "invalid argument"):
    def fail(*_: object, **__: object) -> None:
        raise Z3Error(message)

    return fail


def check_report(mc, monkeypatch, command: str, path: object, code: int) -> None:
    """Check that the error ends a strict run, and that other reports name it once."""
    strict = mc(command, path)
    assert (strict.code, "invalid argument" in strict.err) == (255, True)
    monkeypatch.delenv(STRICT_ENV)
    text, data = mc(command, path), mc(f"{command} --json", path)
    assert (text.code, data.code) == (code, code)
    [error] = data.json["internal_errors"]
    assert "invalid argument" in error
    assert error in text.flat_out


def test_a_crashed_search_is_reported(mc, write, monkeypatch) -> None:
    monkeypatch.setattr(all_sizes_search, "try_clause_lemmas", failing())
    check_report(mc, monkeypatch, FIND, write("lock.py", LOCK), 0)


def test_a_crash_on_constructed_states_is_reported(mc, write, monkeypatch) -> None:
    monkeypatch.setattr(cross_check, "_probe_branches", failing())
    check_report(mc, monkeypatch, FIND, write("lock.py", LOCK), 0)


def test_a_crash_in_a_thread_of_spacer_is_reported(mc, write, monkeypatch) -> None:
    monkeypatch.setattr(z3.Fixedpoint, "query", failing())
    check_report(mc, monkeypatch, "prove --find --for-all N", write("pair.py", PAIR), 20)


@pytest.mark.parametrize("command", ["prove --for-all N", "bmc --max-depth 2"])
def test_an_error_in_a_query_is_reported(mc, write, monkeypatch, command: str) -> None:
    monkeypatch.setattr(solver, "interruptible_check", failing())
    check_report(mc, monkeypatch, command, write("pair.py", PAIR), 20)


def test_a_crash_of_the_compiler_on_a_found_lemma_is_reported(mc, write, monkeypatch) -> None:
    try_lower = tiers.try_lower

    def lower(file, *arguments, **keywords):
        if "lemma=True" in file.source.text:
            failing()()
        return try_lower(file, *arguments, **keywords)

    monkeypatch.setattr(tiers, "try_lower", lower)
    check_report(mc, monkeypatch, FIND, write("lock.py", LOCK), 20)


def test_a_proof_without_errors_reports_none(mc, write) -> None:
    done = mc(f"{FIND} --json", write("lock.py", LOCK))
    assert (done.code, "internal_errors" in done.json) == (0, False)


@pytest.mark.parametrize(("strict", "code"), [({}, 255), ({STRICT_ENV: ""}, 0)])
def test_a_child_process_of_the_tests_is_strict(write, strict: dict[str, str], code: int) -> None:
    """`--time` moves the proof to a further process."""
    crash = "from modelcheck.proofs.find import all_sizes_search\n"
    crash += "all_sizes_search.try_clause_lemmas = None\n"
    hooks = write("hooks/sitecustomize.py", crash).parent
    command = [sys.executable, "-m", "modelcheck", *FIND.split(), "--time", "600", "--json"]
    path = os.pathsep.join(filter(None, [str(hooks), os.environ.get("PYTHONPATH")]))
    done = subprocess.run(
        [*command, write("lock.py", LOCK)],
        env={**os.environ, **strict, "PYTHONPATH": path},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (done.returncode, "internal_errors" in done.stdout) == (code, code == 0)


def test_a_solver_error_is_an_unknown_answer(monkeypatch, capsys) -> None:
    monkeypatch.setattr(solver, "interruptible_check", failing())
    monkeypatch.delenv(STRICT_ENV)
    assert solver.Solver(Deadline(None), finite=False).check().reason is Reason.UNKNOWN
    assert "internal error (Z3Exception: invalid argument)" in capsys.readouterr().err


@pytest.mark.parametrize(
    "message", ["canceled", "max. resource limit exceeded", "out of memory", "timeout"]
)
def test_a_limit_of_the_solver_is_no_internal_error(monkeypatch, message: str) -> None:
    monkeypatch.setattr(solver, "interruptible_check", failing(message))
    assert isinstance(solver.Solver(Deadline(None), finite=False).check(), solver.Unknown)
