"""A short name or an alias selects a claim everywhere, and the text report folds lemmas."""

from __future__ import annotations

import io
import json
import pickle
from collections.abc import Callable
from pathlib import Path
from typing import TypeAlias

import pytest
from support.fixtures import Mc, Write
from support.sample_specs import replace_once

import modelcheck
from modelcheck.cli.app import mc_group
from modelcheck.cli.shell_completion import completion_candidates
from modelcheck.explorer.goals import find_path
from modelcheck.gate.claim_digest import claim_digest
from modelcheck.ir.claims import ClaimNames
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.semantics.trace import Trace
from modelcheck.source.exit_codes import ExitCode

Command: TypeAlias = Callable[..., tuple[int, str]]

ALIASES = '@aliases(once="history.no_duplication", integrity="no_duplication")'
RELAY = f"""\
from modelcheck.guarantees import BroadcastHistory
from modelcheck.lang import Ordered, Spec, action, aliases, final, invariant, require, variant

class Node(Ordered, size=2): ...

{ALIASES}
class Relay(Spec):
    is_sent: bool = False
    got: set[Node] = set()
    history: BroadcastHistory[Node, bool] = BroadcastHistory(
        Node, promises=("no_creation", "no_duplication")
    )

    @action
    def send(self, node: Node) -> None:
        require(not self.is_sent)
        self.is_sent = True
        self.history.broadcast(node, True)

    @action
    def receive(self, node: Node) -> None:
        require(self.is_sent and node not in self.got)
        self.got.add(node)
        self.history.deliver(node, True)

    @final
    def done(self) -> bool:
        return all(node in self.got for node in Node)

    @invariant(lemma=True)
    def recorded(self, node: Node) -> bool:
        return self.history.has_delivered(node, True) == (node in self.got)

    @invariant(lemma=True)
    def sent(self) -> bool:
        return self.history.was_broadcast(True) == self.is_sent

@variant(breaks="no_creation")
class Early(Relay):
    @action
    def receive(self, node: Node) -> None:
        require(node not in self.got)
        self.got.add(node)
        self.history.deliver(node, True)

@variant(breaks=("once", "no_duplication"))
class Twice(Relay):
    @action
    def receive(self, node: Node) -> None:
        require(self.is_sent)
        self.got.add(node)
        self.history.deliver(node, True)
"""
TWO_HISTORIES = replace_once(
    RELAY.partition("@variant")[0],
    "    got:",
    '    other: BroadcastHistory[Node, bool] = BroadcastHistory(Node, promises=("no_creation",))\n'
    "    got:",
)
AMBIGUOUS = "`no_creation` is ambiguous: write one of `other.no_creation`, `history.no_creation`"
PYTHON = "--engine python"


@pytest.fixture
def run_on_relay(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc, write: Write) -> Command:
    """Return a function that runs a command beside `relay.py`, whose text it may replace."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    write("relay.py", RELAY)

    def command(line: str, source: str = RELAY) -> tuple[int, str]:
        write("relay.py", source)
        done = mc(*line.split())
        return done.code, done.text

    return command


def verdicts(report: str) -> list[str]:
    return [" ".join(line.split()[:3]) for line in report.splitlines() if line.startswith("holds")]


@pytest.mark.parametrize(
    ("name", "full"),
    [
        ("h.order", "h.order"),
        ("order", "h.order"),
        ("own", "own"),
        ("deadlock", "deadlock"),
        ("old", "h.order"),
        ("valid", "h.valid"),
        ("inner.both", "h.inner.both"),
        ("both", "both"),
        ("der", "der"),
    ],
)
def test_an_exact_name_wins_then_a_unique_suffix_then_an_alias(name: str, full: str) -> None:
    declared = ("own", "h.own", "h.deadlock", "h.order", "h.valid", "h.both", "h.inner.both")
    aliases = (("own", "h.order"), ("old", "order"), ("valid", "h.order"))
    assert ClaimNames(declared, aliases).resolve(name) == full


@pytest.mark.parametrize("command", [f"check {PYTHON}", "bmc", "simulate", "prove"])
@pytest.mark.thorough
def test_a_command_finds_the_violation_of_a_claim_that_an_alias_selects(
    run_on_relay: Command, command: str
) -> None:
    code, report = run_on_relay(
        f"{command} relay.py::Twice --property once --property integrity --json"
    )
    listed = [(claim["name"], claim["verdict"]) for claim in json.loads(report)["properties"]]
    assert (code, listed) == (ExitCode.SAFETY, [("history.no_duplication", "violated")])


@pytest.mark.thorough
def test_an_alias_works_on_the_python_tier(run_on_relay: Command) -> None:
    source = RELAY.replace("self.is_sent = True", 'self.is_sent = bool(repr([*zip("a")]).title())')
    code, report = run_on_relay("check relay.py::Twice --property once", source)
    assert code == ExitCode.SAFETY
    assert "not compiled" in report
    assert "violated   history.no_duplication" in report


@pytest.mark.thorough
def test_a_short_name_shows_the_trace_to_a_cover(run_on_relay: Command) -> None:
    _, report = run_on_relay(f"check relay.py --property some_delivery {PYTHON}")
    assert report.startswith("reached    history.some_delivery")
    assert "delivers True" in report


@pytest.mark.thorough
def test_variants_declare_short_names_and_are_reported_with_full_ones(
    run_on_relay: Command,
) -> None:
    code, report = run_on_relay(f"check relay.py --variant all --quiet {PYTHON}")
    assert code == ExitCode.HOLDS
    assert "relay.py::Twice: as declared (history.no_duplication)" in report
    assert "Violates `history.no_duplication`." in run_on_relay("doc relay.py")[1]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("arguments", "source"),
    [
        ("--property no_creation", TWO_HISTORIES),
        ("--variant V", f'{TWO_HISTORIES}@variant(breaks="no_creation")\nclass V(Relay): ...\n'),
        ("", TWO_HISTORIES.replace(ALIASES, '@aliases(old="no_creation")')),
    ],
    ids=["property", "breaks", "alias"],
)
def test_an_ambiguous_name_is_an_error_that_lists_the_candidates(
    run_on_relay: Command, arguments: str, source: str
) -> None:
    code, report = run_on_relay(f"check relay.py {arguments} {PYTHON}", source)
    assert code != ExitCode.HOLDS
    assert AMBIGUOUS in " ".join(report.split())


@pytest.mark.parametrize(
    ("decorator", "message"),
    [
        ('@aliases(once="history.no_duplicates")', "did you mean `history.no_duplication`?"),
        ('@aliases(once="receive")', "name a claim or a cover, or remove `once`"),
        ('@aliases(a="sent", b="a")', "`a` is not a claim of `Relay`"),
        ("@aliases(once=1)", "`@aliases` takes only keywords with string literals"),
        ("@aliases", "`@aliases` names no claim"),
    ],
)
def test_an_invalid_alias_is_rejected(run_on_relay: Command, decorator: str, message: str) -> None:
    _, report = run_on_relay("check relay.py", RELAY.replace(ALIASES, decorator))
    assert message in report
    assert "relay.py:6:" in report


@pytest.mark.thorough
def test_a_subclass_may_drop_the_claim_of_an_inherited_alias(run_on_relay: Command) -> None:
    field = 'history: BroadcastHistory[Node, bool] = BroadcastHistory(Node, ("agreement",))'
    source = f"{RELAY}\nclass Weak(Relay):\n    {field}\n"
    assert (
        run_on_relay(f"check relay.py::Weak --property sent {PYTHON}", source)[0] == ExitCode.HOLDS
    )
    assert "MC301" in run_on_relay(f"check relay.py::Weak --property once {PYTHON}", source)[1]


@pytest.mark.parametrize("saved_as", ["history.no_duplication", "no_duplication", "once"])
@pytest.mark.thorough
def test_a_saved_trace_is_found_under_any_name_of_its_claim(
    run_on_relay: Command, saved_as: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    _, report = run_on_relay(f"check relay.py::Twice --json {PYTHON}")
    Path("run.json").write_text(report.replace("history.no_duplication", saved_as), "utf-8")
    for option in ("", "--property integrity", "--property history.no_duplication"):
        assert run_on_relay(f"why run.json {option}")[1].startswith(
            "violated   history.no_duplication"
        )
    assert (
        "delivered True twice" in run_on_relay("replay relay.py::Twice run.json --property once")[1]
    )
    assert "MC336" in run_on_relay("why run.json --property no_creation")[1]
    monkeypatch.setattr("sys.stdin", io.StringIO("continue\n"))
    assert (
        run_on_relay("debug relay.py::Twice --trace run.json --property once")[0] == ExitCode.HOLDS
    )
    state = modelcheck.load("relay.py::Twice").replay("run.json", name="integrity")
    assert state.claim_values["once"] is False


@pytest.mark.thorough
def test_an_old_lasso_whose_claim_had_other_parameters_is_undecided(run_on_relay: Command) -> None:
    source = RELAY.replace('"no_creation", ', '"no_creation", "agreement", ')
    _, report = run_on_relay(f"check relay.py --property agreement --json {PYTHON}", source)
    old = report.replace("history.agreement", "agreement").replace('"other":', '"q":')
    Path("run.json").write_text(old, encoding="utf-8")
    assert "`history.agreement` had other parameters" in run_on_relay("why run.json", source)[1]
    assert (
        "history.agreement is undecided"
        in run_on_relay("replay relay.py::Twice run.json", source)[1]
    )
    assert run_on_relay("replay relay.py run.json", source)[0] == ExitCode.HOLDS


@pytest.mark.thorough
def test_why_finds_the_variant_whose_trace_an_alias_selects(run_on_relay: Command) -> None:
    Path("run.json").write_text(
        run_on_relay(f"check relay.py --variant all --json {PYTHON}")[1], "utf-8"
    )
    for source in ("run.json", "relay.py::Twice"):
        assert run_on_relay(f"why {source} --property once")[1].startswith(
            "violated   history.no_dup"
        )


@pytest.mark.thorough
def test_conform_checks_the_claim_that_an_alias_selects(run_on_relay: Command) -> None:
    events = [{"event": name, "node": "Node1"} for name in ("send", "receive", "receive")]
    Path("log.jsonl").write_text("\n".join(map(json.dumps, events)), "utf-8")
    code, report = run_on_relay("conform relay.py::Twice log.jsonl --property once")
    assert code == ExitCode.SAFETY
    assert "history.no_duplication" in report


@pytest.mark.usefixtures("run_on_relay")
@pytest.mark.thorough
def test_the_api_selects_and_looks_up_claims_by_any_name() -> None:
    result = modelcheck.check("relay.py::Twice", claims=["once", "no_creation"], engine="python")
    result = pickle.loads(pickle.dumps(result))  # noqa: S301
    assert [*result.claims] == ["history.no_creation", "history.no_duplication"]
    assert result.claims["integrity"].verdict == "violated"
    assert "no_duplication" in result.claims
    assert result.claims.get("sent") is None
    assert "no_creation" not in result.report(only={"once"})
    assert "history.no_duplication" in result.report(only={"once"})


@pytest.mark.thorough
@pytest.mark.usefixtures("run_on_relay")
def test_an_ambiguous_lookup_lists_the_candidates() -> None:
    Path("relay.py").write_text(TWO_HISTORIES, encoding="utf-8")
    with pytest.raises(KeyError, match=AMBIGUOUS):
        modelcheck.load("relay.py").initial_state.claim_values["no_creation"]


@pytest.mark.thorough
@pytest.mark.usefixtures("run_on_relay")
def test_the_explorer_finds_a_path_to_an_alias() -> None:
    found = find_path(prepare_single_spec("relay.py::Twice", ()), Trace(()), "once")
    assert found.message == "history.no_duplication is violated after 3 steps."


@pytest.mark.usefixtures("run_on_relay")
def test_promises_and_aliases_are_completed() -> None:
    line = "mc check relay.py --property"
    assert completion_candidates(mc_group, f"{line} no_d") == ["no_duplication "]
    assert completion_candidates(mc_group, f"{line} on") == ["once "]


MANIFEST = """\
holds = ["recorded", "sent", "no_creation", "once", "integrity"]
covers = { some_delivery = 2 }
proved = ["once"]
"""


@pytest.mark.thorough
def test_a_manifest_may_use_short_names_and_aliases(run_on_relay: Command) -> None:
    manifest = Path("relay.toml")
    manifest.write_text(MANIFEST, encoding="utf-8")
    assert run_on_relay("gate relay.py")[0] == ExitCode.HOLDS
    manifest.unlink()
    assert run_on_relay("gate relay.py --write --yes")[0] == ExitCode.HOLDS
    written = manifest.read_text(encoding="utf-8")
    entry = 'violated = { "history.no_duplication" = 3 }'
    for entries, problem in [
        ("integrity = 3", "all as declared"),
        ("integrity = 4, once = 3", "violated.history.no_duplication"),
        ("no_creation = 3", "`history.no_duplication`"),
    ]:
        manifest.write_text(replace_once(written, entry, f"violated = {{ {entries} }}"), "utf-8")
        code, report = run_on_relay("gate relay.py")
        assert problem in report
        assert (code == ExitCode.HOLDS) == (problem == "all as declared")


@pytest.mark.usefixtures("run_on_relay")
def test_an_alias_that_selects_another_claim_changes_the_digest() -> None:
    digests = set()
    for target in ("no_creation", "no_duplication"):
        Path("relay.py").write_text(RELAY.replace(ALIASES, f'@aliases(once="{target}")'), "utf-8")
        file = load_spec_file(Path("relay.py"), {})
        digests.add(claim_digest(file, file.main_spec().cls))
    assert len(digests) == 2


@pytest.mark.thorough
def test_the_summary_shows_a_proof_that_the_manifest_names_by_an_alias(
    run_on_relay: Command,
) -> None:
    Path("relay.toml").write_text(MANIFEST, encoding="utf-8")
    Path("modelcheck.toml").write_text('[folder]\npages = "summary"', encoding="utf-8")
    assert run_on_relay("gate . --write --yes")[0] == ExitCode.HOLDS
    lines = Path("summary.md").read_text(encoding="utf-8").splitlines()
    assert any("no_duplication" in line and "by induction" in line for line in lines)


@pytest.mark.thorough
def test_lemmas_that_hold_share_a_line_after_the_guarantees(run_on_relay: Command) -> None:
    assert verdicts(run_on_relay(f"check relay.py {PYTHON}")[1]) == [
        "holds history.no_creation relay.py:11",
        "holds history.no_duplication relay.py:11",
        "holds 2 lemmas",
    ]


@pytest.mark.thorough
def test_a_selected_lemma_has_its_own_line(run_on_relay: Command) -> None:
    report = modelcheck.check("relay.py", claims=["sent"], engine="python").report()
    assert verdicts(report) == ["holds sent relay.py:35"]
    every = "".join(f" --property {name}" for name in ("recorded", "sent", "once", "no_creation"))
    assert "holds sent relay.py:35" in verdicts(run_on_relay(f"check relay.py {PYTHON}{every}")[1])


@pytest.mark.thorough
def test_a_violated_or_inconclusive_lemma_is_never_folded(run_on_relay: Command) -> None:
    source = RELAY.replace("== self.is_sent", "!= self.is_sent")
    _, report = run_on_relay(f"check relay.py --keep-going {PYTHON}", source)
    assert report.startswith("violated   sent")
    assert verdicts(report)[-1] == "holds 1 lemma"
    _, report = run_on_relay(f"check relay.py --max-depth 1 {PYTHON}")
    assert "inconclusive  recorded, sent, history.no_creation" in report


@pytest.mark.thorough
@pytest.mark.parametrize("name", ["fifo_order", "history.fifo_order"])
def test_a_guarantee_that_is_not_promised_gets_the_promise_as_its_fix(
    run_on_relay: Command, name: str
):
    code, shown = run_on_relay(f"check relay.py --property {name}")
    assert code == ExitCode.USAGE
    assert 'add `"fifo_order"` to the `promises` of `history`' in shown
    promised = replace_once(RELAY, "promises=(", 'promises=("fifo_order", ')
    assert (
        run_on_relay(f"check relay.py::Relay --property {name} {PYTHON}", promised)[0]
        == ExitCode.HOLDS
    )
