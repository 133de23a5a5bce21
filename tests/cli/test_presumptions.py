"""Proofs and exports share the presumptions of `mc check`, and never rest on a false one."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

import pytest
from support.first_search import prover_alone  # noqa: F401  # an autouse fixture
from support.fixtures import Mc, Write
from support.oracles.tlc import NoVerdictError, needs_tlc, run_tlc

from modelcheck.results.verdict import Holds

pytestmark = pytest.mark.thorough

TEMPLATE: Final = """\
from typing import Annotated, NamedTuple, TypedDict
from annotated_types import MaxLen
from modelcheck import *

N = 3

class Message(NamedTuple):
    number: int | None

class Row(TypedDict):
    a: int
    b: int

class System(Spec):
    count: int = 0
    name: str = ""
    spare: int | None = None
    last: int = 0
    is_bad: bool = False

    @action
    def step(self):
        require(0 <= self.count < N)
        {}
        self.count += 1

    @invariant
    def good(self):
        return not self.is_bad
"""

STORED: Final = TEMPLATE.format('self.name = f"v{self.count}"; self.is_bad = self.count == 11')
COMPARED: Final = TEMPLATE.format('self.is_bad = f"v{self.count}" == "v11"')
OPTIONAL: Final = TEMPLATE.format(
    "self.is_bad = self.count == 11; self.spare = None if self.is_bad else 1\n"
    "        self.last = self.spare"
)
NEVER_NONE: Final = TEMPLATE.format(
    "self.spare = None if self.count == 91 else 1; self.last = self.spare; self.count += 1"
).replace("N = 3", "N = 100")
"""The count stays even, which induction does not find."""
IN_CLAIM: Final = TEMPLATE.format("").replace("not self.is_bad", 'f"v{self.count}" != "v12"')
HANDLER: Final = (
    TEMPLATE.format("")
    + """
    @process
    def work(self):
        try:
            yield "divide"
            unused = 1 // (11 - self.count)
        except ZeroDivisionError:
            self.is_bad = True
"""
)
KEY: Final = TEMPLATE.format(
    'self.name = "c" if self.count == 11 else "a"; row: Row = {"a": 0, "b": 0}\n'
    '        row[self.name] = 1; self.is_bad = row["a"] == row["b"]'
)
BAD_FROM_TWELVE: Final = {
    "stored": STORED,
    "compared": COMPARED,
    "optional": OPTIONAL,
    "claim": IN_CLAIM,
}
FAIR: Final = (
    TEMPLATE.format("self.sent.add(Message(self.count or None))")
    + """
    sent: set[Message] = set()

    @action(fair="weak")
    def receive(self, m: Message):
        require(m in self.sent)
        self.sent.remove(m)

    @temporal
    def drains(self):
        return always(eventually(lambda: not self.sent))
"""
)


@pytest.fixture
def run_on_spec(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc, write: Write):
    monkeypatch.chdir(tmp_path)

    def command(line: str, text: str) -> tuple[int, str]:
        write("spec.py", text)
        done = mc(*line.split(), "spec.py")
        return done.code, done.text

    return command


@pytest.mark.parametrize("name", BAD_FROM_TWELVE)
def test_a_proof_beyond_the_first_table_is_rechecked(run_on_spec, name: str) -> None:
    for line in ("prove -p N=10 --certificate proof.json", "prove --recheck proof.json"):
        code, text = run_on_spec(line, BAD_FROM_TWELVE[name])
        assert code == 0, text


@pytest.mark.parametrize("name", BAD_FROM_TWELVE)
@pytest.mark.parametrize("options", ["-p N=12", "--for-all N", "--for-all N --property good"])
def test_a_false_presumption_gives_no_proof_and_no_error(
    run_on_spec, name: str, options: str
) -> None:
    code, text = run_on_spec(f"prove {options}", BAD_FROM_TWELVE[name])
    assert re.search(r"(?m)^(violated|inconclusive) +good|MC299", text), text
    assert not re.search(r"(?m)^(proved +good|violated +evaluation)", text), text
    assert code != 0


@pytest.mark.parametrize(
    "statement", ['self.name = f"v{self.count + N}"', "self.last = self.spare if N > 8 else 0"]
)
def test_a_presumption_that_the_solver_refutes_is_no_violation(run_on_spec, statement: str) -> None:
    _, text = run_on_spec("prove --for-all N", TEMPLATE.format(statement))
    assert re.search(r"(?m)^inconclusive +good|MC299|MC34", text), text
    assert not re.search(r"(?m)^(proved|violated)", text), text


def test_a_search_shows_that_a_stored_value_is_never_none(run_on_spec) -> None:
    code, text = run_on_spec("prove --property good", NEVER_NONE)
    assert code == 0, text


def test_no_search_within_a_constraint_shows_that_a_value_is_never_none(run_on_spec) -> None:
    spec = OPTIONAL + "    @constraint\n    def few(self): return self.count < 3\n"
    _, text = run_on_spec("prove -p N=12 --property good", spec)
    assert not re.search(r"(?m)^proved", text), text


@pytest.mark.parametrize("spec", [NEVER_NONE, OPTIONAL], ids=["true", "false"])
def test_a_certificate_that_took_a_stored_none_for_an_error_must_be_right(
    run_on_spec, spec: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with monkeypatch.context() as earlier_release:
        earlier_release.setattr(
            "modelcheck.commands.prove.command.with_presumptions",
            lambda options, work: work(options),
        )
        assert run_on_spec("prove -p N=100 --property good --certificate proof.json", spec)[0] == 0
    code, text = run_on_spec("prove --recheck proof.json", spec)
    assert (code == 0) == ("MC361" not in text) == (spec == NEVER_NONE), text


def test_a_spec_that_stores_none_in_a_plain_field_is_exported(run_on_spec) -> None:
    code, text = run_on_spec("export -p N=12 -o .", OPTIONAL)
    assert code == 0, text


def test_the_states_beyond_a_constraint_do_not_grow_the_tables(run_on_spec) -> None:
    spec = STORED.replace("0 <= self.count < N", "True").replace("self.count == 11", "False")
    _, text = run_on_spec(
        "prove", spec + "    @constraint\n    def few(self): return self.count < N\n"
    )
    assert re.search(r"(?m)^inconclusive +good", text), text


def test_a_list_beyond_its_bound_is_still_an_error(run_on_spec) -> None:
    spec = TEMPLATE.format('self.log.append(f"v{self.count}")')
    _, text = run_on_spec("prove", spec + "    log: Annotated[list[str], MaxLen(2)] = []\n")
    assert re.search(r"(?m)^violated +evaluation", text), text


@needs_tlc
@pytest.mark.parametrize(
    ("spec", "states"),
    [(COMPARED, 4), (OPTIONAL, 4), (KEY, 4), (HANDLER, 4 * 3), (FAIR, 1 + 2 + 4 + 8)],
    ids=["table", "optional", "key", "handler", "fairness"],
)
def test_tlc_agrees_or_stops_with_an_error(
    run_on_spec, spec: str, states: int, tmp_path: Path
) -> None:
    code, text = run_on_spec("export -o .", spec)
    assert code == 0, text
    result = run_tlc(tmp_path, "System.tla", "System.cfg")
    assert (result.verdict, result.distinct) == (Holds, states)
    config = tmp_path / "System.cfg"
    larger = config.read_text(encoding="utf-8").replace("N = 3", "N = 12")
    config.write_text(larger, encoding="utf-8")
    with pytest.raises(NoVerdictError, match=r"not in the domain|\\div is 0|Fairness omits"):
        run_tlc(tmp_path, "System.tla", "System.cfg")
