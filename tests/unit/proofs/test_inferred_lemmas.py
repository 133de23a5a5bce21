"""Inferred lemmas as source text: their trials, the final proof, its report and certificate."""

from __future__ import annotations

import json
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from textwrap import indent
from typing import Any, Final

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.prove import all_sizes, command
from modelcheck.limits import CancelledError, Progress, StageProgress
from modelcheck.proofs.every_size.solving.induction import InductionProver
from modelcheck.proofs.find.lemma_trials import LemmaTrials, Trial
from modelcheck.proofs.prove.explicit.counterexamples import instantiate_spec
from modelcheck.proofs.prove.preparation.added_lemmas import (
    InvalidLemmaError,
    add_lemmas,
    required_imports,
)
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.proofs.prove.stored.certificates import read_certificate, serialize_certificate
from modelcheck.proofs.prove.stored.recheck import recheck_certificate
from modelcheck.results.outcome import Outcome
from modelcheck.results.proof import Certificate, InferredLemma
from modelcheck.results.verdict import Holds, Reason
from modelcheck.runner.spec_loading import PreparedSpec, prepare_single_spec
from modelcheck.source.diagnostic import ConfigError

ROOM: Final = """\
from modelcheck.lang import Spec, Symmetric, action, init, invariant, require

class Node(Symmetric, size=2): ...

class Room(Spec):
    holders: set[Node]
    inside: set[Node]

    @init
    def start(self) -> None:
        self.holders = set()
        self.inside = set()

    @action
    def lock(self, p: Node) -> None:
        require(not self.holders)
        self.holders.add(p)

    @action
    def enter(self, p: Node) -> None:
        require(p in self.holders)
        self.inside.add(p)

    @invariant
    def alone(self, p: Node, q: Node) -> bool:
        return p == q or p not in self.inside or q not in self.inside
"""

GATHERING: Final = (
    ROOM[: ROOM.index("    @invariant")].replace("not self.holders", "p not in self.holders")
    + """\
    @invariant
    def few(self) -> bool:
        return len(self.inside) <= 4
"""
)
"""Its claim holds at sizes 1 to 4, and fails from 5."""

CAUSAL: Final = """\
from modelcheck.guarantees import BroadcastHistory
from modelcheck.lang import Spec, Symmetric, action, init, require

class Proc(Symmetric, size=2): ...
class Msg(Symmetric, size=2): ...

class Causal(Spec):
    past: dict[Msg, frozenset[Msg]] = {}
    mine: dict[Proc, set[Msg]] = {p: set() for p in Proc}
    got: dict[Proc, set[Msg]] = {p: set() for p in Proc}
    h: BroadcastHistory[Proc, Msg]

    @init
    def start(self) -> None:
        self.h = BroadcastHistory(Proc, promises=("no_duplication", "causal_order"))

    @action
    def send(self, p: Proc, m: Msg) -> None:
        require(m not in self.past)
        self.past[m] = frozenset(self.mine[p] | self.got[p])
        self.mine[p].add(m)
        self.h.broadcast(p, m)

    @action
    def take(self, p: Proc, m: Msg) -> None:
        require(m in self.past and m not in self.got[p] and self.past[m] <= self.got[p])
        self.got[p].add(m)
        self.h.deliver(p, m)
"""


def method(condition: str, name: str = "helper", parameters: str = ", p: Node, q: Node") -> str:
    return f"@invariant(lemma=True)\ndef {name}(self{parameters}) -> bool:\n    return {condition}"


def lemma(name: str, condition: str) -> InferredLemma:
    return InferredLemma(name, method(condition, name), condition, "alone", None)


HOLDS: Final = lemma("holds_lock", "p not in self.inside or p in self.holders")
UNIQUE: Final = lemma("unique", "p == q or p not in self.holders or q not in self.holders")
IDLE: Final = lemma("idle", "p == q or p != q")
FALSE: Final = lemma("nobody", "p not in self.inside")
RAISES: Final = lemma("raises", "min(1 for r in self.inside) == 1")
REFUSED: Final = lemma("refused", "self.outside")


def write_spec(folder: Path, text: str = ROOM) -> str:
    (folder / "spec.py").write_text(text, encoding="utf-8")
    return str(folder / "spec.py")


def offer(monkeypatch: pytest.MonkeyPatch, *lemmas: InferredLemma) -> list[Trial]:
    """Replace the search by one trial of `lemmas`, which the returned list receives."""
    tried: list[Trial] = []
    monkeypatch.setattr(all_sizes, "search_lemmas", lambda x, _: tried.append(x.try_lemmas(lemmas)))
    return tried


def prove(path: str, **options: Any) -> Outcome:
    options = {"for_all": ("Node",), "find": True, "cross_check": 0, **options}
    (outcome,) = command.prove_all(ProveRequest(path, **options))
    assert isinstance(outcome, Outcome), outcome
    return outcome


@pytest.fixture(scope="module")
def room(tmp_path_factory: pytest.TempPathFactory) -> PreparedSpec:
    return prepare_single_spec(write_spec(tmp_path_factory.mktemp("room")), ())


@pytest.fixture(scope="module")
def certificate(room: PreparedSpec) -> Certificate:
    with pytest.MonkeyPatch.context() as monkeypatch:
        offer(monkeypatch, HOLDS, UNIQUE)
        written = prove(room.spec, wants_certificate=True).result.certificate
    assert written is not None
    return replace(written, spec=room.spec)


def save(folder: Path, certificate: Certificate) -> Path:
    (folder / "proof.json").write_text(serialize_certificate(certificate), encoding="utf-8")
    return folder / "proof.json"


def test_an_added_lemma_is_a_method_at_every_size(room: PreparedSpec) -> None:
    larger = instantiate_spec(add_lemmas(room, [HOLDS.method]), {"Node": 5})
    assert [x.name for x in larger.loaded.module.claims if x.lemma] == ["holds_lock"]
    assert hasattr(larger.loaded.spec_class, "holds_lock")
    assert Path(room.loaded.file.path).read_text(encoding="utf-8") == ROOM


@pytest.mark.parametrize("body", [" ...", "\n\tpass", '\n  """Nothing\n  more."""  # at all'])
def test_a_subclass_gets_the_lemmas_and_their_imports(tmp_path: Path, body: str) -> None:
    (tmp_path / "room.py").write_text(ROOM, encoding="utf-8")
    spec = prepare_single_spec(
        write_spec(tmp_path, f"import room\nclass Own(room.Room):{body}"), ()
    )
    imports = ("from modelcheck import invariant", "from room import Node")
    assert required_imports(spec, [HOLDS.method]) == imports
    assert add_lemmas(spec, [HOLDS.method]).loaded.module.claims[-1].name == "holds_lock"


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (method("print('called')"), "may not use `print"),
        (method("require(p in self.inside)"), "may not use `require"),
        (method("self.lock(p)"), "may not use `self.lock"),
        (method("self.inside.add(p)"), "may not use `self.inside.add"),
        (method("self.__class__"), "may not use `self.__class__"),
        (method("max([1], key=len)"), "may not use `key=len"),
        (method("(lambda: True)()"), "may not use"),
        (method("(x := True)"), "may not use"),
        (method("all(len(p) for len in [Node])"), "may not use `len"),
        (method("all(True for self.inside in [p])"), "may not use `self.inside"),
        (method("all(True for Spec in [p]) and Spec"), "may not use `Spec"),
        *((method("True", name), "is taken") for name in ("alone", "lock", "inside", "Node")),
        *((method("True", name), "is taken") for name in ("invariant", "evaluation", "__init__")),
        (method("True").replace("invariant(lemma=True)", "assume"), "is not a `@invariant"),
        (method("True").replace("invariant(lemma=True)", "action"), "is not a `@invariant"),
        ("@print\n" + method("True"), "is not a `@invariant"),
        (method("True", parameters=", p: Node = print()"), "is not a `@invariant"),
        (method("True", parameters=", p: print()"), "is not a `@invariant"),
        (method("True").replace("return", "print()\n    return"), "is not a `@invariant"),
        (method("True") + "\nprint()", "one method"),
        (method("True").replace("\ndef", "\n\fdef"), "one method"),
        (method("0x" + "f" * 5000 + " > 0"), "one method"),
        (method("not " * 2000 + "True"), "one method|too deeply"),
    ],
    ids=lambda text: text[-40:],
)
def test_only_a_plain_lemma_is_added(room: PreparedSpec, text: str, reason: str) -> None:
    with pytest.raises(InvalidLemmaError, match=reason):
        add_lemmas(room, [text])


def implication(premise: str, conclusion: str, rest: str = "return True") -> str:
    body = f"if {premise}:\n        return {conclusion}\n    {rest}"
    return method("True").replace("return True", body)


@pytest.mark.parametrize("docstring", ["", '"""Why."""\n    '])
def test_a_lemma_may_be_an_implication(room: PreparedSpec, docstring: str) -> None:
    text = implication("p in self.inside", "p in self.holders").replace("if", f"{docstring}if")
    assert add_lemmas(room, [text]).loaded.module.claims[-1].name == "helper"


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        (implication("self.inside.pop()", "True"), "may not use `self.inside.pop"),
        (implication("True", "self.inside.pop()"), "may not use `self.inside.pop"),
        (implication("True", "True", "return self.inside.pop()"), "is not a `@invariant"),
        (implication("True", "True", "print()\n    return True"), "is not a `@invariant"),
        (implication("True", "True", "return True\n    print()"), "is not a `@invariant"),
        (implication("True", "True", "    print()\n    return True"), "is not a `@invariant"),
        (implication("True", "True", "else: print()\n    return True"), "is not a `@invariant"),
        (implication("True", "True").replace("if", "while"), "is not a `@invariant"),
        (method("True").replace("return True", '"""Only this."""'), "is not a `@invariant"),
    ],
    ids=lambda text: text[-40:],
)
def test_no_part_of_an_implication_escapes_the_check(
    room: PreparedSpec, text: str, reason: str
) -> None:
    with pytest.raises(InvalidLemmaError, match=reason):
        required_imports(room, [text])


STORE: Final = """\
from typing import NamedTuple
from modelcheck import Spec, Symmetric, action

class Node(Symmetric, size=2): ...

class Put(NamedTuple):
    key: Node

class Store(Spec):
    sent: set[Put] = set()

    @action
    def put(self, p: Node) -> None:
        self.sent.add(Put(p))
"""


def test_a_lemma_may_build_a_record_with_a_field_named_key(tmp_path: Path) -> None:
    spec = prepare_single_spec(write_spec(tmp_path, STORE), ())
    extended = add_lemmas(spec, [method("Put(key=p) in self.sent")])
    assert extended.loaded.module.claims[-1].name == "helper"


@pytest.mark.parametrize(
    ("condition", "refused"),
    [
        ("sorted(self.sent, key=Put)", "key=Put"),
        ("sorted(key=Put)", "key=Put"),
        ("Put(key=self.sent.pop())", "self.sent.pop"),
        ("Put(**{'key': p})", r"\*\*"),
        ("Put(other=p)", "other=p"),
        ("all(Put(key=p) for Put in [max])", "Put"),
    ],
)
def test_key_is_only_the_name_of_a_field(tmp_path: Path, condition: str, refused: str) -> None:
    spec = prepare_single_spec(write_spec(tmp_path, STORE), ())
    with pytest.raises(InvalidLemmaError, match=f"may not use `{refused}"):
        required_imports(spec, [method(condition)])


@pytest.mark.parametrize("gap", ["\n", "\n\n"])
def test_a_spec_with_a_while_gets_lemmas_that_need_an_import(tmp_path: Path, gap: str) -> None:
    source = (
        f"from modelcheck import Spec, action{gap}"
        "class Drain(Spec):\n"
        "    n: int = 2\n"
        "    @action\n"
        "    def drain(self) -> None:\n"
        "        while self.n > 0:\n"
        "            self.n -= 1\n"
    )
    spec = prepare_single_spec(write_spec(tmp_path, source), ())
    extended = add_lemmas(spec, [method("self.n >= 0", parameters="")])
    assert [claim.name for claim in extended.loaded.module.claims] == ["helper"]
    if gap == "\n\n":  # Reports name the line of a loop.
        assert extended.loaded.file.source.lines[6] == source.splitlines()[6]


def test_a_lemma_is_not_added_twice(room: PreparedSpec) -> None:
    with pytest.raises(InvalidLemmaError):
        add_lemmas(room, [HOLDS.method, method("True", HOLDS.name)])


@pytest.mark.thorough
def test_the_final_proof_keeps_only_the_lemmas_that_it_needs(
    room: PreparedSpec, monkeypatch: pytest.MonkeyPatch
) -> None:
    tried = offer(monkeypatch, IDLE, HOLDS, FALSE, RAISES, UNIQUE, REFUSED)
    outcome = prove(room.spec)
    assert tried[0].inductive == (IDLE, HOLDS, UNIQUE)
    assert tried[0].counterexample_sizes[FALSE.name]["Node"] >= 1
    assert (outcome.exit_code, outcome.result.lemmas) == (0, (HOLDS, UNIQUE))
    assert [claim.name for claim in outcome.result.properties] == ["alone", "evaluation"]


@pytest.mark.thorough
def test_a_lemma_that_is_true_only_at_small_sizes_proves_nothing(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    offer(monkeypatch, HOLDS, lemma("few_holders", "len(self.holders) <= 4"))
    result = prove(write_spec(tmp_path, GATHERING), wants_certificate=True).result
    assert not isinstance(result.properties[0].verdict, Holds)
    assert result.certificate is not None
    assert result.certificate.not_proved == ("few",)


@pytest.mark.thorough
@pytest.mark.full_cross_check
def test_the_cross_check_refutes_a_lemma_that_the_solver_wrongly_proved(
    room: PreparedSpec, monkeypatch: pytest.MonkeyPatch
) -> None:
    solve = InductionProver._solve_claim  # noqa: SLF001  # the seam for a fault

    def accept(prover: InductionProver, query: Any) -> Any:
        is_false = query in prover.conditions.queries.get(FALSE.name, ())
        return solve(prover, replace(query, failure=False) if is_false else query)

    monkeypatch.setattr(InductionProver, "_solve_claim", accept)
    offer(monkeypatch, FALSE)
    result = prove(room.spec, cross_check=None, wants_certificate=True).result
    assert result.cross_check is not None
    assert (result.stopped, result.cross_check.refuted) == (Reason.CROSS_CHECK, FALSE.name)
    assert (result.certificate, result.lemmas) == (None, ())
    assert [claim.name for claim in result.properties] == ["alone", "evaluation"]


@pytest.mark.thorough
def test_a_search_that_runs_out_of_time_reports_its_progress_and_lemmas(
    room: PreparedSpec, monkeypatch: pytest.MonkeyPatch
) -> None:
    def search(trials: LemmaTrials, _refuted: object) -> None:
        trials.try_lemmas([HOLDS, FALSE])
        trials.deadline.expires_at = 0.0
        raise CancelledError(Reason.TIME)

    monkeypatch.setattr(all_sizes, "search_lemmas", search)
    reports: list[Progress] = []
    request = ProveRequest(room.spec, for_all=("Node",), find=True, cross_check=0)
    (outcome,) = command.prove_all(request, reports.append)
    assert isinstance(outcome, Outcome)
    assert (outcome.exit_code, outcome.result.lemmas) == (20, (HOLDS,))
    assert "--time" in (outcome.result.note or "")
    stages = [report.stage for report in reports if isinstance(report, StageProgress)]
    assert "trying 2 lemmas for every size" in stages


@pytest.mark.thorough
def test_an_assumption_that_only_a_lemma_needs_is_reported(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text = ROOM.replace("action,", "action, assume,")
    text = text.replace("not self.holders", "not self.holders or len(Node) > 9")
    text += "\n    @assume\n    def small(self) -> bool:\n        return len(Node) <= 9\n"
    offer(monkeypatch, HOLDS, UNIQUE)
    monkeypatch.setattr("modelcheck.proofs.prove.assumptions.assumption_witnesses.SMALL_SIZE", 0)
    proof = prove(write_spec(tmp_path, text)).result.proof("alone")
    assert proof is not None
    assert [(x.assumption, x.is_needed) for x in proof.assumption_necessity] == [("small", True)]


@pytest.mark.thorough
def test_a_certificate_with_lemmas_rechecks_against_the_unchanged_spec(
    tmp_path: Path, certificate: Certificate, capsys: pytest.CaptureFixture[str]
) -> None:
    path = save(tmp_path, certificate)
    content = json.loads(path.read_text(encoding="utf-8"))
    assert content["schema"] == "modelcheck/certificate/4"
    assert content["lemmas"] == {HOLDS.name: HOLDS.method, UNIQUE.name: UNIQUE.method}
    assert run(["prove", "--recheck", str(path)]) == 0
    lines = capsys.readouterr().out.splitlines()
    assert [x.split()[1] for x in lines if x.startswith("rechecked")] == ["alone", "evaluation"]


@pytest.mark.thorough
@pytest.mark.parametrize("kind", ["json", "html"])
def test_a_report_names_the_imports_that_the_lemmas_need(tmp_path: Path, kind: str) -> None:
    (tmp_path / "room.py").write_text(ROOM, encoding="utf-8")
    path, report = (
        write_spec(tmp_path, "import room\nclass Own(room.Room): ..."),
        tmp_path / f"r.{kind}",
    )
    assert run(["prove", path, "--find", "--report", kind, "-o", str(report)]) == 0
    assert "from room import Node" in report.read_text(encoding="utf-8")


def test_a_proof_that_infers_nothing_keeps_its_version(tmp_path: Path) -> None:
    path = write_spec(tmp_path, ROOM.replace("p == q or p not", "p in self.inside or p not"))
    written = prove(path, wants_certificate=True).result.certificate
    assert written is not None
    assert (written.version, written.lemmas) == (3, ())


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("lemmas", "code"),
    [
        ({"unique": method("False", "unique")}, "MC361"),
        ({"unique": method("print('called')", "unique")}, "MC357"),
        ({"unique": method("len(Node) * len(Node) > 0", "unique")}, "MC357"),
        ({"alone": method("True", "alone")}, "MC357"),
        ({"other": method("False", "nothing")}, "MC361"),
    ],
)
def test_a_certificate_with_altered_lemmas_is_refused(
    tmp_path: Path, certificate: Certificate, lemmas: dict[str, str], code: str
) -> None:
    altered = replace(certificate, lemmas=tuple((dict(certificate.lemmas) | lemmas).items()))
    with pytest.raises(ConfigError) as error:
        recheck_certificate(save(tmp_path, altered), None, None)
    assert error.value.diagnostics[0].code == code


@pytest.mark.thorough
def test_a_certificate_cannot_choose_the_relational_form_of_a_spec_that_has_none(
    tmp_path: Path, certificate: Certificate
) -> None:
    altered = replace(certificate, parameters=(("History.order", "relation"),))
    with pytest.raises(ConfigError, match="the list of parameters"):
        recheck_certificate(save(tmp_path, altered), None, None)


@pytest.mark.thorough
def test_a_lemma_that_is_not_unicode_is_refused(tmp_path: Path, certificate: Certificate) -> None:
    path = save(tmp_path, certificate)
    path.write_bytes(path.read_bytes().replace(b"def unique", rb"def \ud800"))
    with pytest.raises(ConfigError, match="is not a certificate"):
        recheck_certificate(path, None, None)


@pytest.mark.thorough
def test_a_lemma_without_its_obligations_is_not_assumed(
    tmp_path: Path, certificate: Certificate
) -> None:
    first, *others = certificate.inductions
    own = tuple(x for x in first.obligations if x.name.startswith("alone:"))
    inductions = (replace(first, claims=("alone",), obligations=own), *others)
    with pytest.raises(ConfigError, match="the induction of alone"):
        recheck_certificate(save(tmp_path, replace(certificate, inductions=inductions)), None, None)


@pytest.mark.thorough
def test_lemmas_that_are_inferred_at_a_fixed_size_are_certified(tmp_path: Path) -> None:
    path = tmp_path / "proof.json"
    assert run(["prove", write_spec(tmp_path), "--find", "--certificate", str(path)]) == 0
    assert read_certificate(path).lemmas
    assert {"alone", "evaluation"} <= {
        *recheck_certificate(path, str(tmp_path / "spec.py"), None).claims
    }


@pytest.mark.thorough
def test_printed_lemmas_can_be_pasted_and_type_check(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path, for_all = write_spec(tmp_path, CAUSAL), ("--for-all", "Proc,Msg")
    assert run(["prove", path, *for_all, "--find"]) == 0
    output, statement = capsys.readouterr().out, "from modelcheck import invariant"
    assert f"  imports  {statement}" in output
    assert "self.h.has_delivered(" in output
    printed = output[output.index("    @invariant") : output.index("\nproved")]
    assert max(map(len, printed.splitlines())) <= 88
    assert not any(f"h.{field}" in printed for field in ("delivered", "sent", "causes"))
    write_spec(tmp_path, f"{statement}\n{CAUSAL}\n{printed}")
    assert run(["prove", path, *for_all]) == 0
    mypy = [sys.executable, "-m", "mypy", "--strict", "--follow-imports=silent", path]
    checked = subprocess.run(mypy, capture_output=True, text=True, check=False)
    assert checked.returncode == 0, checked.stdout


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("condition", "violated"),
    [
        ("not self.inside", True),
        ("not self.inside or len(Node) < 5", True),
        ("len(self.inside) <= len(self.holders)", False),
    ],
)
def test_a_false_or_unproved_lemma_of_the_spec_is_reported_although_no_claim_needs_it(
    tmp_path: Path, condition: str, *, violated: bool
) -> None:
    text = GATHERING.replace("<= 4", ">= 0")
    own = method(condition, "own", "")
    result = prove(write_spec(tmp_path, f"{text}\n{indent(own, '    ')}\n")).result
    assert [*result.violated] == (["own"] if violated else [])
    assert ("`own`" in (result.note or "")) is not violated
