"""Orders of records, set parameters, defaults, counts and string keys, for sorts of any size."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.oracles.first_order_comparison import load_finite_instance
from support.sorted_specs import proved_for_all, write_spec

from modelcheck.cli.main import run
from modelcheck.source.diagnostic import ConfigError

_TWO_UPDATES: Final = {
    "members": "others: set[P] = set()\nmarked: set[P] = set()",
    "body": (
        "for q in P:\n    if q in self.seen:\n        if q != p:\n            self.others.add(q)\n"
        "        self.marked.add(q)"
    ),
}
TRUE_CLAIMS: Final = {
    "loop_with_two_updates": {**_TWO_UPDATES, "claim": "self.others <= self.marked <= self.seen"},
    "order_of_records": {
        "members": "best: Pair | None = None",
        "parameters": ", flag: bool",
        "body": "x = Pair(flag, p)\nself.best = x if self.best is None else max(self.best, x)",
        "claim": "all(self.best is not None and Pair(False, p) <= self.best for p in self.seen)",
    },
    "extremes_of_a_set_of_records": {
        "members": "pairs: set[Pair] = set()\nleast: Pair | None = None",
        "parameters": ", flag: bool",
        "body": "self.pairs.add(Pair(flag, p))\nself.least = min(self.pairs)",
        "claim": "all(self.least is not None and x >= self.least for x in self.pairs)",
    },
    "greatest_tuple": {
        "members": "top: P | None = None",
        "body": "self.top = max((int(q in self.seen), q) for q in P)[1]",
        "claim": "self.top is None or self.top in self.seen or self.top == max(P)",
    },
    "quorum_of_an_action": {
        "members": "chosen: frozenset[P] = frozenset()",
        "parameters": ", quorum: frozenset[P]",
        "body": "if 2 * len(quorum) > len(P) and quorum <= self.seen:\n    self.chosen = quorum",
        "claim": "not self.chosen or 2 * len(self.seen) > len(P) and self.chosen <= self.seen",
    },
    "quorum_among_subsets": {
        "members": "chosen: frozenset[P] = frozenset()",
        "parameters": ", quorum: frozenset[P]",
        "body": "require(quorum in subsets(self.seen | {p}, min=1, max=2))\nself.chosen = quorum",
        "claim": "self.chosen <= self.seen and len(self.chosen) <= 2",
    },
    "optional_quorum": {
        "members": "chosen: frozenset[P] = frozenset()",
        "parameters": ", quorum: frozenset[P] | None",
        "body": "if quorum is not None and quorum <= self.seen:\n    self.chosen = quorum",
        "claim": "len(self.chosen) <= len(self.seen)",
    },
    "quorum_of_an_invariant": {
        "members": "is_done: bool = False",
        "body": "self.is_done = 2 * len(self.seen) > len(P)",
        "variables": ", quorum: frozenset[P]",
        "claim": "not self.is_done or 2 * len(quorum) <= len(P) or bool(quorum & self.seen)",
    },
    "defaults": {
        "top": "FIRST: Final = one(P)\nALL: Final = len(P)",
        "members": "left: int = ALL\nholder = FIRST",
        "body": "require(p not in self.seen)\nself.left -= 1\nself.holder = p",
        "claim": "self.left + len(self.seen) == len(P) and self.holder in self.seen | {FIRST}",
    },
    "length_of_a_comprehension": {
        "claim": "len([0 for p in P if p in self.seen]) == len(self.seen)"
    },
    "sum_of_conditions": {"claim": "sum(2 if p in self.seen else 1 for p in P) >= len(P)"},
    "count_of_values": {
        "members": "on: dict[P, bool] = {p: False for p in P}",
        "body": "self.on = {q: q == p for q in P}",
        "claim": "len([v for v in self.on.values() if v]) <= 1 and sum(self.on.values()) <= len(P)",
    },
    "integer_keys": {
        "top": "Slot = Annotated[int, Interval(ge=0, le=2)]",
        "members": "on: dict[P, dict[Slot, bool]] = {p: {0: True, 2: False} for p in P}",
        "body": "self.on[p][1] = self.on[p][0] and self.on[p][2]",
    },
    "string_keys": {
        "members": "tag: dict[P, dict[str, str]] = {p: {'a': 'x', 'b': 'y'} for p in P}",
        "body": "self.tag[p]['a'] = self.tag[p]['b']",
    },
}

FALSE_FROM_FIVE: Final = {
    "loop_with_two_updates": {**_TWO_UPDATES, "claim": "len(self.others | self.marked) < 5"},
    "order_of_records": {
        "claim": "all(len({q for q in P if Pair(True, q) < Pair(True, p)}) < 4 for p in self.seen)"
    },
    "quorum_of_an_action": {
        "members": "most: int = 0",
        "parameters": ", quorum: frozenset[P]",
        "body": "self.most = len(quorum)",
        "claim": "self.most < 5",
    },
    "quorum_of_an_invariant": {
        "variables": ", quorum: frozenset[P]",
        "claim": "not quorum <= self.seen or len(quorum) < 5",
    },
    "default": {"top": "M: Final = len(P) // 5", "members": "x: int = M", "claim": "self.x == 0"},
    "length_of_a_comprehension": {"claim": "len([0 for p in P if p in self.seen]) < 5"},
    "sum_of_conditions": {"claim": "sum(2 if p in self.seen else 1 for p in P) < 10"},
    "string_keys": {
        "members": "tag: dict[str, str] = {'a': 'x', 'b': 'y'}",
        "body": "if len(self.seen) >= 4 and p not in self.seen:\n    self.tag.pop('a', None)",
        "claim": "'a' in self.tag",
    },
}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", ["order_of_records", "quorum_among_subsets", "string_keys"])
def test_a_true_claim_is_proved(name: str, tmp_path: Path) -> None:
    assert proved_for_all(write_spec(tmp_path, TRUE_CLAIMS[name])) == {"claim", "evaluation"}


@pytest.mark.thorough
@pytest.mark.parametrize("name", TRUE_CLAIMS)
def test_a_proof_passes_the_cross_check_and_the_recheck(name: str, tmp_path: Path) -> None:
    spec, proof = str(write_spec(tmp_path, TRUE_CLAIMS[name])), str(tmp_path / "proof.json")
    assert run(["prove", spec, "--for-all", "P", "--certificate", proof]) == 0
    assert run(["prove", spec, "--recheck", proof]) == 0


@pytest.mark.thorough
@pytest.mark.parametrize("name", TRUE_CLAIMS)
def test_the_transition_relation_matches_the_python_engine(name: str, tmp_path: Path) -> None:
    path = write_spec(tmp_path, TRUE_CLAIMS[name])
    assert load_finite_instance(path, None, {"P": 3}).compare_states(4) > 0


@pytest.mark.thorough
@pytest.mark.parametrize("name", FALSE_FROM_FIVE)
def test_a_claim_that_fails_only_from_size_five_is_not_proved(name: str, tmp_path: Path) -> None:
    path = write_spec(tmp_path, FALSE_FROM_FIVE[name])
    codes = [run(["check", str(path), "--engine", "python", "-p", f"P={n}"]) for n in range(1, 6)]
    assert [code == 0 for code in codes] == [True, True, True, True, False]
    assert "claim" not in proved_for_all(path)


def test_integers_with_gaps_are_counted_once(tmp_path: Path) -> None:
    parts = {"members": "odd: set[Literal[1, 3]] = {1, 3}", "claim": "len(self.odd) in (0, 4)"}
    assert "claim" not in proved_for_all(write_spec(tmp_path, parts))


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("table", "step", "is_present", "is_proved"),
    [
        ("bool] = {0: True}", "self.d[1] = self.d[0]", "0 in self.d", True),
        ("bool] = {0: True}", "if 1 not in self.d: self.d.pop(0, None)", "0 in self.d", False),
        (
            "dict[str, bool]] = {0: {'a': True}, 1: {'b': True}}",
            "self.d[0] = dict(self.d[1])",
            "'a' in self.d[0]",
            False,
        ),
    ],
)
def test_a_retained_integer_key_says_nothing_about_the_others(
    table: str, step: str, is_present: str, is_proved: bool, tmp_path: Path
) -> None:
    members = f"d: dict[Annotated[int, Interval(ge=0, le=1)], {table}\nwas_present: bool = True"
    body = f"self.was_present = {is_present}\n{step}"
    path = write_spec(tmp_path, {"members": members, "body": body, "claim": "self.was_present"})
    assert ("claim" in proved_for_all(path)) is is_proved


@pytest.mark.thorough
def test_a_default_may_read_a_symbolic_constant(tmp_path: Path) -> None:
    parts = {"members": "x: int = N // 10\ny = N // 10\nz: P | None = None", "body": "self.y += 0"}
    for claim, is_true in (("self.x == self.y == N // 10", True), ("self.x * 1 == 0", False)):
        proved = proved_for_all(write_spec(tmp_path, parts | {"claim": claim}), ("P", "N"))
        assert ("claim" in proved) is is_true


@pytest.mark.parametrize(
    "members", ["gate: Gate = Gate(N // 10)", "gate: Gate = Gate(1)\nlevel = N"]
)
def test_a_value_in_a_class_that_is_not_a_field_stays_refused(members: str, tmp_path: Path) -> None:
    top = "class Gate(Component):\n    level: int = 0\n    def __init__(self, n: int): self.n = n"
    with pytest.raises(ConfigError) as raised:
        proved_for_all(write_spec(tmp_path, {"top": top, "members": members}), ("P", "N"))
    assert [each.code for each in raised.value.diagnostics] == ["MC343"]


@pytest.mark.thorough
@pytest.mark.parametrize(("removal", "is_proved"), [("pass", True), ("del self.tag['b']", False)])
def test_at_a_fixed_size_a_dict_retains_its_string_keys_unless_one_is_removed(
    removal: str, is_proved: bool, tmp_path: Path
) -> None:
    body = f"self.tag['a'] = self.tag['b']\n{removal}"
    parts = {"members": "tag: dict[str, str] = {'a': 'x', 'b': 'y'}", "body": body}
    assert (run(["prove", str(write_spec(tmp_path, parts))]) == 0) is is_proved
