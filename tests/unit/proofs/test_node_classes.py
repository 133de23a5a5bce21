"""`--for-all` takes node classes as textbooks write them, and proves nothing false of them."""

from __future__ import annotations

import re
from types import SimpleNamespace
from typing import Final

import pytest
from support.sorted_specs import proved_for_all, write_spec

from modelcheck.cli.main import run
from modelcheck.limits import Deadline
from modelcheck.proofs.every_size.solving.certificate_obligations import proof_outline
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.parameterized_encoding import EncodingChoices
from modelcheck.proofs.prove.stored.certificates import serialize_certificate
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.proofs.prove.stored.recheck import (
    build_parameterized_certificate,
    recheck_certificate,
)
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ConfigError, InternalError

NODE: Final = """\
from dataclasses import dataclass, field
{top}
@dataclass
class Node{bases}:
    {fields}
    votes: set[P] = field(default_factory=set)
    accepted: bool = False
    def on_vote(self, voter: P) -> None:
        self.votes.add(voter)
        if len(self.votes) > N:
            self.accepted = True
Nodes = dict[P, Node]
"""
BOUNDED: Final = "Annotated[int, Interval(ge=0, le=N // 100 + 1)]"
"""A bound that is 1 at every size with which the lowering is compared."""


def proved_of_nodes(folder, true, false, body, **node):
    """Return what is proved for every `P` and `N`, of the claims `claim` and `wrong`."""
    parts = {
        "top": NODE.format_map({"top": "", "bases": "", "fields": ""} | node),
        "members": "nodes: Nodes = {p: Node() for p in P}\n"
        f"@invariant\ndef wrong(self, p: P) -> bool: return {false}",
        "parameters": ", q: P",
        "body": body,
        "variables": ", p: P",
        "claim": true,
    }
    return proved_for_all(write_spec(folder, parts), ("P", "N"))


@pytest.mark.thorough
def test_a_method_of_a_node_reads_a_symbolic_constant(tmp_path):
    claim = "not self.nodes[p].accepted or len(self.nodes[p].votes) > "
    proved = proved_of_nodes(tmp_path, f"{claim}N", f"{claim}3", "self.nodes[p].on_vote(q)")
    assert proved == {"claim", "evaluation"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "node",
    [
        {"top": f"Count = {BOUNDED}", "fields": "count: Count = 0"},
        {"top": f"@dataclass\nclass Base:\n    count: {BOUNDED} = 0", "bases": "(Base)"},
    ],
    ids=["alias", "base"],
)
def test_a_bound_in_a_node_does_not_keep_its_declared_value(tmp_path, node):
    count = "self.nodes[p].count"
    body = f"require({count} <= N // 100); {count} += 1"
    proved = proved_of_nodes(tmp_path, f"{count} >= 0", f"{count} <= 2", body, **node)
    assert proved == {"claim", "evaluation"}


@pytest.mark.parametrize(
    ("top", "annotation"),
    [
        ("Count = Literal[0, N // 100 + 1]", "Count"),
        ("Later = Literal[0, N // 100 + 1]\nCount = Later | None", "Count"),
        ("Count = 'Literal[0, N // 100 + 1]'", "Count"),
        ("Count = 'Literal[0, ' + 'N // 100 + 1]'", "Count"),
        ("import typing\nC = Literal[0, N // 100 + 1]\nCount = typing.ForwardRef('C')", "Count"),
        ("class Types:\n    Count = Literal[0, N // 100 + 1]", "Types.Count"),
        (
            "class Upto:\n    def __class_getitem__(cls, n): return Literal[0, N // 100 + n]",
            "'Upto[1]'",
        ),
        (f"TYPES = ['{BOUNDED}']\nCount = 'TYPES[0]'", "Count"),
        (f"import typing\nTYPES = ['{BOUNDED}']\nCount = typing.Union[TYPES[0], P]", "Count"),
        (f"def bounded(): return {BOUNDED}\nCount = 'bounded()'", "Count"),
        ("HEAD, TAIL = 'Literal[0, ', 'N // 100 + 1]'", "HEAD + TAIL"),
        (f"Count = ' {BOUNDED}'", "Count"),
        (f"class Types:\n    def count(): return {BOUNDED}\nCount = 'Types.count()'", "Count"),
        ("Bit = Literal[0, 1]\nCount = 'int if N < 100 else Bit'", "Count"),
    ],
    ids=[
        *("alias", "alias_of_alias", "quoted", "joined", "forward_ref", "attribute", "subscript"),
        *("quoted_twice", "beside_a_sort", "quoted_call", "joined_in_place", "indented"),
        *("quoted_method", "quoted_choice"),
    ],
)
def test_a_bound_in_a_node_that_cannot_be_dropped_is_refused(tmp_path, top, annotation):
    with pytest.raises(ConfigError, match="depends on `N`"):
        proved_of_nodes(tmp_path, "True", "False", "", top=top, fields=f"count: {annotation} = 0")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("method", "test"),
    [
        ("def __str__(self): return 'few' if N < 100 else 'many'", "f'{Kind.A}' == 'many'"),
        ("@classmethod\n def _missing_(cls, _): return cls(N // 100)", "Kind(7) == Kind.B"),
        ("@property\n def size(self): return N // 100", "'{0.size}'.format(Kind.A) == '1'"),
    ],
    ids=["str", "missing", "property"],
)
def test_a_method_that_the_compiler_runs_reads_no_symbolic_constant(tmp_path, method, test):
    top = f"import enum\nclass Kind(enum.Enum):\n A = 0\n B = 1\n {method}"
    with pytest.raises(ConfigError, match="compile time depends on `N`"):
        proved_of_nodes(tmp_path, "True", "not self.seen", f"require({test})", top=top)


@pytest.mark.parametrize(
    "top",
    [
        f"Other = Count = '{BOUNDED}'",
        f"if True:\n    Other, Count = 0, '{BOUNDED}'",
        "Upto = Annotated[int, Interval(ge=0, le=len(P) // 100 + 1)]\nCount = 'Upto'",
    ],
    ids=["chained", "nested", "size"],
)
def test_a_quoted_bound_is_refused_however_it_is_assigned(tmp_path, top):
    with pytest.raises(ConfigError, match="`Count` depends on"):
        proved_of_nodes(tmp_path, "True", "False", "", top=top, fields="count: Count = 0")


@pytest.mark.parametrize(
    ("top", "annotation"),
    [
        (f"Types = ('{BOUNDED}',)", "Types[0]"),
        (f"def count_type(): return '{BOUNDED}'", "count_type()"),
        (f"import typing\nTypes = ['{BOUNDED}']\nCount = typing.Optional[Types[0]]", "Count"),
    ],
    ids=["item", "call", "argument"],
)
def test_a_quoted_bound_is_refused_wherever_it_comes_from(tmp_path, top, annotation):
    with pytest.raises(ConfigError, match="depends on `N`"):
        proved_of_nodes(tmp_path, "True", "False", "", top=top, fields=f"count: {annotation} = 0")


@pytest.mark.thorough
def test_a_string_may_spell_the_name_of_an_alias_without_bounds(tmp_path):
    top = "Vote = tuple[P, int]\nVOTE = 'Vote'"
    assert proved_of_nodes(tmp_path, "True", "False", "", top=top) == {"claim", "evaluation"}


@pytest.mark.thorough
@pytest.mark.parametrize("quoted", ["set[P]", "set[tuple[P | None, int]]"])
def test_a_quoted_container_of_a_sort_is_proved_as_in_release_0_4(tmp_path, quoted):
    node = {"top": f"Group = '{quoted}'", "fields": "group: Group = field(default_factory=set)"}
    assert proved_of_nodes(tmp_path, "True", "False", "", **node) == {"claim", "evaluation"}


@pytest.mark.parametrize(
    "top",
    [
        f"Item = {BOUNDED}",
        f"Item = '{BOUNDED}'",
        f"Item = NamedTuple('Item', [('count', '{BOUNDED}')])",
        "Item = bool if N < 100 else int",
    ],
)
def test_a_quoted_container_hides_no_bound_of_its_items(tmp_path, top):
    fields = "group: Group = field(default_factory=set)"
    top += "\nGroup = 'set[tuple[P, Item]]'"
    with pytest.raises(ConfigError, match="depends on `N`"):
        proved_of_nodes(tmp_path, "True", "False", "", top=top, fields=fields)


@pytest.mark.thorough
def test_a_default_factory_reads_a_clamped_constant(tmp_path):
    node = {
        "top": "PREPARE = 'P'\nEND, RULE = chr(0), '-' * 8000 + 'x'\n"
        "QUORUM = min(max(N // 100, 1), 5) + 1",
        "fields": "quorum: int = field(default_factory=lambda: QUORUM)",
    }
    quorum = "self.nodes[p].quorum"
    proved = proved_of_nodes(tmp_path, f"2 <= {quorum} <= 6", f"{quorum} < 6", "", **node)
    assert proved == {"claim", "evaluation"}


def test_a_function_named_max_is_not_taken_for_the_builtin(tmp_path):
    with pytest.raises(ConfigError, match="`MOST` depends on `N`"):
        proved_of_nodes(tmp_path, "True", "False", "", top="max = min\nMOST = max(N, 3)")


@pytest.mark.thorough
@pytest.mark.parametrize(
    "dispatch",
    [
        "if isinstance(m, Hello): self.greet(m.who)\n    else: self.vote(m.who)",
        "match m:\n      case Hello(who): self.greet(who)\n      case Pair(_, who): self.vote(who)",
    ],
    ids=["isinstance", "match"],
)
def test_a_handler_dispatches_a_message_of_a_known_class(tmp_path, dispatch):
    members = f"""\
votes: set[P] = set()
greeted: set[P] = set()
def greet(self, p: P) -> None:
    if p not in self.greeted:
        self.greeted.add(p)
        self.votes.add(p)
def vote(self, p: P) -> None:
    count = len(self.votes)
    self.votes.add(p)
    if count + 1 > 2 and p not in self.greeted:
        self.greeted.add(p)
        self.seen.add(p)
def handle(self, m: Hello | Pair) -> None:
    {dispatch}
@action
def hello(self, p: P) -> None: self.handle(Hello(p))
@invariant
def wrong(self) -> bool: return self.votes <= self.greeted
"""
    parts = {
        "top": "class Hello(NamedTuple):\n    who: P",
        "members": members,
        "body": "self.handle(Pair(True, p))",
        "claim": "self.greeted <= self.votes",
    }
    assert proved_for_all(write_spec(tmp_path, parts)) == {"claim", "evaluation"}


FLOOD: Final = {
    "top": "class V(Symmetric, size=2): ...\n"
    "class Flood(NamedTuple):\n    to: P\n    values: frozenset[V]",
    "members": """\
        proposed: set[V] = set()
        known: dict[P, set[V]] = {p: set() for p in P}
        wire: set[Flood] = set()
        @action
        def receive(self, m: Flood) -> None:
            require(m in self.wire)
            self.wire.remove(m)
            self.known[m.to] |= m.values
        @invariant
        def sent_were_proposed(self) -> bool:
            return all(m.values <= self.proposed for m in self.wire)
        @invariant
        def wrong_size(self) -> bool: return all(len(m.values) < 2 for m in self.wire)
        @invariant
        def wrong_identity(self) -> bool:
            return all(a == b for a in self.wire for b in self.wire if a.to == b.to)
        @invariant
        def wrong_receipt(self, p: P) -> bool: return not self.known[p]
    """,
    "parameters": ", v: V",
    "body": "self.proposed.add(v); self.wire.add(Flood(p, frozenset(self.proposed)))",
    "claim": "all(self.known[p] <= self.proposed for p in P)",
}


@pytest.mark.thorough
def test_a_message_holds_a_set_of_a_small_fixed_sort(tmp_path):
    proved = proved_for_all(write_spec(tmp_path, FLOOD))
    assert proved == {"claim", "sent_were_proposed", "evaluation"}


@pytest.mark.thorough
def test_a_message_holds_a_set_of_a_sort_of_every_size(tmp_path):
    proved = proved_for_all(write_spec(tmp_path, FLOOD), ("P", "V"))
    assert proved == {"claim", "sent_were_proposed", "evaluation"}


@pytest.mark.thorough
def test_a_handler_counts_a_value_among_the_votes(tmp_path):
    claim = "self.yes == sum(1 for q in self.votes if self.votes[q])"
    parts = {
        "members": "votes: dict[P, bool] = {}\nyes: int = 0\n"
        "@invariant\ndef wrong(self) -> bool: return self.yes < 2",
        "parameters": ", vote: bool",
        "body": "self.votes[p] = vote; self.yes = list(self.votes.values()).count(True)",
        "claim": claim,
    }
    assert proved_for_all(write_spec(tmp_path, parts)) == {"claim", "evaluation"}


@pytest.mark.parametrize(
    "top",
    [
        f"Box = NamedTuple('Box', [('count', '{BOUNDED}')])",
        f"@dataclass(frozen=True)\nclass Box:\n    TYPES = ('{BOUNDED}',)\n    count: TYPES[0]",
    ],
    ids=["made_by_a_call", "constant_of_the_class"],
)
def test_a_quoted_bound_that_no_global_name_leads_to_is_refused(tmp_path, top):
    with pytest.raises(ConfigError, match="depends on `N`"):
        proved_of_nodes(tmp_path, "True", "False", "", top=top, fields="box: Box = Box(0)")


@pytest.mark.thorough
def test_an_optional_flag_is_tested_with_is(tmp_path):
    parts = {
        "members": "vote: bool | None = None\n"
        "@invariant\ndef wrong(self) -> bool: return self.vote is not False",
        "parameters": ", vote: bool",
        "body": "self.vote = vote",
        "claim": "(self.vote is True or False is self.vote) == bool(self.seen)",
    }
    assert proved_for_all(write_spec(tmp_path, parts)) == {"claim", "evaluation"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    "value", ["1", "self.flag and 1", "+True", "ONE", "Vote(1).yes", "Vote().yes", "VOTE.yes"]
)
def test_is_true_is_not_compiled_if_the_flag_may_be_1(tmp_path, value):
    parts = {
        "top": "ONE: bool = 1\nclass Vote(NamedTuple):\n    yes: bool = 1\nVOTE = Vote(1)",
        "members": "flag: bool = True",
        "body": f"vote: bool = {value}; self.flag = vote is True",
    }
    assert prepare_single_spec(str(write_spec(tmp_path, parts)), ()).loaded.reasons


def proved_by_command(capsys, path, *options):
    """Return what `mc prove` reports as proved for every `P`, after all its side conditions."""
    run(["prove", str(path), "--for-all", "P", *options])
    return {*re.findall(r"^proved +(\w+)", capsys.readouterr().out, re.MULTILINE)}


LEAST: Final = {
    "members": """\
        pending: set[Pair] = set()
        first: P | None = None
        @invariant
        def wrong(self) -> bool:
            return self.first is None or all(q <= self.first for q in self.seen)
        @invariant(lemma=True)
        def are_seen(self) -> bool:
            return self.pending == {Pair(True, q) for q in self.seen}
    """,
    "body": "self.pending.add(Pair(True, p))\n"
    "self.first = min(self.pending, key=lambda pair: pair.who).who",
    "claim": "self.first is None or all(q >= self.first for q in self.seen)",
}


@pytest.mark.thorough
def test_min_by_a_key_is_proved_and_rechecked_if_a_lemma_excludes_ties(tmp_path, capsys):
    path, certificate = write_spec(tmp_path, LEAST), tmp_path / "proof.json"
    proved = proved_by_command(capsys, path, "--certificate", str(certificate))
    assert proved == {"claim", "evaluation"}
    assert {*recheck_certificate(certificate, str(path), None).claims} == {*proved, "are_seen"}


TIED: Final = {
    "members": "has_tied: bool = False",
    "body": "if len(P) >= 9 and len(self.seen) > 1:\n"
    "    require(max(self.seen, key=lambda q: 0) == p); self.has_tied = True",
    "claim": "not self.has_tied",
}


@pytest.mark.thorough
@pytest.mark.parametrize(("parts", "proved"), [(LEAST, {"claim"}), (TIED, set())])
def test_the_gate_proves_min_by_a_key_unless_keys_tie(tmp_path, parts, proved):
    spec = prepare_single_spec(str(write_spec(tmp_path, parts)), ())
    assert reprove(spec, ["claim"], None, ("P",), cross_check=0).proved == proved


@pytest.mark.thorough
def test_a_counterexample_that_breaks_a_tie_is_not_called_a_bug_in_the_checker(tmp_path, capsys):
    assert run(["prove", str(write_spec(tmp_path, TIED)), "--for-all", "P"]) != 0
    assert "bug in modelcheck" not in "".join(capsys.readouterr())


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("parts", "message"),
    [(TIED, "error[MC186]"), (TIED | {"body": "self.has_tied = True"}, "bug in modelcheck")],
)
def test_a_failed_replay_is_a_bug_unless_keys_may_tie(mc, tmp_path, monkeypatch, parts, message):
    def fail_replay(_task):  # A real replay fails only for some orders of the set.
        reason = "step 3 of the trace is disabled here"
        raise InternalError(reason)

    monkeypatch.setattr("modelcheck.commands.prove.command.prove_for_all_sizes", fail_replay)
    assert message in mc("prove --for-all P", write_spec(tmp_path, parts)).flat


@pytest.mark.thorough
def test_a_tie_may_also_fail_the_replay_on_the_spec_as_written(mc, tmp_path, monkeypatch):
    def fail_replay(_spec, _result):
        reason = "step 3 of the counterexample is disabled here"
        raise InternalError(reason)

    command = "modelcheck.commands.prove.command"
    monkeypatch.setattr(f"{command}._prove_spec", lambda *_: SimpleNamespace(stopped=None))
    monkeypatch.setattr(f"{command}.confirm_on_ordinary_form", fail_replay)
    assert "error[MC186]" in mc("prove --for-all P", write_spec(tmp_path, TIED)).flat


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("least_size", [2, 5])
def test_nothing_is_proved_if_keys_tie_at_some_size(tmp_path, capsys, least_size):
    parts = {
        "members": "has_tied: bool = False\n@invariant\ndef trivial(self) -> bool: return True",
        "body": f"if len(P) >= {least_size} and self.seen:\n"
        "    self.has_tied = max(self.seen, key=lambda q: 0) != max(self.seen)",
        "claim": "not self.has_tied",
    }
    assert not proved_by_command(capsys, write_spec(tmp_path, parts))


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("test", "true_at"),
    [("== 0", {0}), ("== 1", {1}), ("<= 1", {0, 1}), (">= 2", {2, 3}), ("!= 1", {0, 2, 3})],
)
def test_a_claim_compares_the_count_of_an_item_with_0_or_1(tmp_path, test, true_at):
    claims = (
        f"@invariant\ndef at_{count}(self, p: P, q: P) -> bool:\n"
        f"    return p == q or [{'p, q, ' * count}q].count(p) {test}\n"
        for count in range(4)
    )
    proved = proved_for_all(write_spec(tmp_path, {"members": "".join(claims)}))
    assert proved - {"claim", "evaluation"} == {f"at_{count}" for count in true_at}


@pytest.mark.thorough
def test_a_claim_visits_a_dict_in_the_order_of_its_keys(tmp_path):
    parts = {
        "members": """\
            up: dict[P, bool] = {p: False for p in P}
            @invariant
            def wrong(self) -> bool: return any(not self.up[p] for p in sorted(self.up.keys()))
            @invariant
            def wrong_order(self) -> bool: return sorted(self.up.keys())[0] == max(P)
        """,
        "body": "self.up[p] = True",
        "claim": "all(self.up[p] == (p in self.seen) for p in sorted(self.up.keys()))",
    }
    assert proved_for_all(write_spec(tmp_path, parts)) == {"claim"}


LOGS: Final = {
    "top": "from dataclasses import dataclass\n"
    "@dataclass\nclass Node:\n    once: list[P]\n    every: list[P]",
    "members": """\
        node: Node = Node([], [])
        @invariant
        def no_repeat(self, p: P) -> bool: return self.node.once.count(p) <= 1
        @invariant
        def wrong(self, p: P) -> bool: return self.node.every.count(p) <= 1
        @invariant
        def wrong_from_three(self, p: P) -> bool: return self.node.every.count(p) <= 2
    """,
    "body": "self.node.every.append(p)\nif p not in self.node.once: self.node.once.append(p)",
    "claim": "len(self.seen) + 1 > 0",
}


@pytest.mark.parametrize(("is_new", "proved"), [(True, {"claim", "no_repeat"}), (False, {"claim"})])
def test_a_certificate_says_whether_it_counts_in_the_list_of_a_node(tmp_path, is_new, proved):
    spec, path = str(write_spec(tmp_path, LOGS)), tmp_path / "proof.json"
    prover = ParameterizedProver(
        prepare_single_spec(spec, ()),
        ("P",),
        Deadline(None),
        choices=EncodingChoices() if is_new else EncodingChoices(extensions=frozenset()),
    )
    outline = proof_outline(prover.conditions, prover.prove().results)
    text = serialize_certificate(build_parameterized_certificate(prover, outline))
    path.write_text(text, "utf-8")
    assert ('"extends_claims"' in text) == is_new
    assert {*recheck_certificate(path, spec, None).claims} == proved
