"""Export to TLA+ preserves Python's semantics where the two languages differ."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from support.spec_library import SPECS, lower_cached_spec

from modelcheck.cli.main import run
from modelcheck.compiler.pipeline import lower
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.source.diagnostic import SpecError
from modelcheck.tla.module import TlaModule, export_module, variant_module
from modelcheck.tla.prelude import (
    BOUND_NAMES,
    DEFINITIONS,
    RESERVED,
    required_modules,
    with_dependencies,
)

HEAD = """
from __future__ import annotations

from collections import Counter
from enum import Enum
from typing import Annotated, Final, NamedTuple

from annotated_types import Interval, MaxLen
from modelcheck.lang import (
    Formula, Ordered, Spec, Symmetric, action, always, eventually, fail, fair, final, happened,
    implies, init, invariant, leads_to, old, oneof, possible, require, step_invariant, subsets,
    temporal, the,
)


class P(Symmetric, size=2):
    pass


class Rank(Ordered, size=3):
    pass


class Signal(Enum):
    STOP = 1


class Note(NamedTuple):
    number: Annotated[int, Interval(ge=0, le=3)]
    by: Rank


class Bill(NamedTuple):
    by: Rank


class Things(Spec):
    n: Annotated[int, Interval(ge=-3, le=3)]
    log: Annotated[list[Rank], MaxLen(3)]
    seen: set[P]
    whole: dict[P, Annotated[int, Interval(ge=0, le=3)]]
    partly: dict[P, Annotated[int, Interval(ge=0, le=3)]]
    post: set[Note | Bill]
    mixed: Note | Signal | None
    bag: Counter[P]

    @init
    def start(self) -> None:
        self.n = 0
        self.log = []
        self.seen = set()
        self.whole = {p: 0 for p in P}
        self.partly = {}
        self.post = set()
        self.mixed = None
        self.bag = Counter()

    @action
    def go(self, p: P) -> None:
        self.seen.add(p)

"""


def export_with_methods(tmp_path: Path, *methods: str) -> TlaModule:
    """Export the sample spec with these methods added."""
    body = "\n\n".join(methods)
    path = tmp_path / "things.py"
    path.write_text(HEAD + "".join(f"    {line}\n" for line in body.splitlines()), "utf-8")
    return export_module(lower(load_spec_file(path, {}), "Things").module)


def invariant_tla(tmp_path: Path, condition: str) -> str:
    """Return the TLA+ text of an invariant that returns `condition`."""
    text = export_with_methods(
        tmp_path, f"@invariant\ndef claim(self) -> bool:\n    return {condition}"
    )
    return " ".join(text.definitions["claim"].removeprefix("claim ==").split())


def action_tla(tmp_path: Path, *lines: str, parameters: str = "") -> str:
    """Return the TLA+ text of an action, without its UNCHANGED clause."""
    body = "".join(f"\n    {line}" for line in lines)
    module = export_with_methods(tmp_path, f"@action\ndef act(self{parameters}) -> None:{body}")
    text = " ".join(module.definitions["act"].partition("==")[2].split())
    return text.partition(r" /\ UNCHANGED")[0].removeprefix("/\\ ")


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("python", "tla"),
    [
        ("self.n // 2 == 1", r"n \div 2 = 1"),
        ("self.n % 2 + 1 == 1", r"(n % 2) + 1 = 1"),
        ("(self.n + 1) % 2 == 1", r"(n + 1) % 2 = 1"),
        ("self.n // -2 == 1", "Quotient(n, -2) = 1"),
        ("self.n % -2 == 1", "Remainder(n, -2) = 1"),
        ("self.log[0] == max(Rank)", "Head(log) = Max(Rank)"),
        ("self.log[-1] == max(Rank)", "log[Len(log)] = Max(Rank)"),
        ("self.log[:2] == []", "First(log, 2) = <<>>"),
        ("self.log[: self.n] == []", "Until(log, n) = <<>>"),
        ("self.log[1:] == []", "SubSeq(log, 2, Len(log)) = <<>>"),
        ("len(self.log) > 0", "log # <<>>"),
        ("len(self.partly) == 0", "DOMAIN partly = {}"),
        ("self.n != 1 or self.n == 2", "n = 1 => n = 2"),
        ("sum(self.partly.values()) == 2", "Sum(partly) = 2"),
        ("sum(1 for p in P if p in self.seen) == 1", r"Cardinality({p \in P : p \in seen}) = 1"),
        ("min(Rank) < max(Rank)", "Min(Rank) < Max(Rank)"),
        ("Bill(min(Rank)) in self.post", r'[type |-> "Bill", by |-> Min(Rank)] \in post'),
        ("all(isinstance(m, Bill) for m in self.post)", r'\A m \in post : m.type = "Bill"'),
        ("isinstance(self.mixed, Note)", r"mixed \notin Signal /\ mixed # None"),
        ("self.mixed == Signal.STOP", "mixed = STOP"),
        ("the(p for p in P if self.n == 1) in self.seen", r"The({p \in P : n = 1}) \in seen"),
        ("len({p in self.seen for p in P}) == 2", r"Cardinality({(p \in seen) : p \in P}) = 2"),
        ("any(r in self.log for r in Rank)", r"\E r \in Rank : r \in Range(log)"),
    ],
)
def test_a_condition_is_translated_to_idiomatic_tla(tmp_path: Path, python: str, tla: str) -> None:
    assert invariant_tla(tmp_path, python) == tla


@pytest.mark.parametrize(
    ("lines", "tla"),
    [
        (["self.whole[p] += 1"], "whole' = [whole EXCEPT ![p] = @ + 1]"),
        (["self.partly = {p: 1, the(self.seen): 2}"], "partly' = The(seen) :> 2 @@ p :> 1"),
        (["self.partly[p] = 1"], "partly' = (p :> 1) @@ partly"),
        (["require(p in self.seen)", "self.seen.remove(p)"], r"p \in seen /\ seen' = seen \ {p}"),
        (["self.seen.remove(p)"], r"seen' = seen \ {Present(p, seen)}"),
        (["self.bag[p] += 1"], "bag' = WithCount(bag, p, CopiesIn(p, bag) + 1)"),
        (["self.n = oneof([1, 2])"], r"n' \in {1, 2}"),
        (["self.seen = set(oneof(subsets(P)))"], r"seen' \in SUBSET P"),
        (["self.n = 1", "self.whole[p] = self.n"], "n' = 1 /\\ whole' = [whole EXCEPT ![p] = 1]"),
    ],
)
def test_an_action_is_translated_to_idiomatic_tla(
    tmp_path: Path, lines: list[str], tla: str
) -> None:
    assert action_tla(tmp_path, *lines, parameters=", p: P") == tla


def test_fail_becomes_an_assert(tmp_path: Path) -> None:
    text = action_tla(tmp_path, "if self.n > 1:", "    fail('too many')", "self.n += 1")
    assert text == r"""Assert(n <= 1, "too many") /\ n' = n + 1"""


def test_a_step_invariant_uses_primed_variables(tmp_path: Path) -> None:
    module = export_with_methods(
        tmp_path,
        "@step_invariant\ndef grows(self) -> bool:\n    return old(self).n <= self.n",
        "@step_invariant\ndef told(self) -> bool:\n    return not happened(self.go) or self.n == 0",
    )
    assert module.definitions["grows"] == "grows == [][n <= n']_vars"
    assert module.definitions["told_step"] == r"told_step == (\E p \in P : go(p)) => n' = 0"
    assert module.definitions["told"].splitlines()[-2:] == [
        r"    /\ [][told_step]_vars",
        r"    /\ [](~ENABLED (Next /\ vars' = vars /\ ~told_step))",
    ]


def test_reserved_names_are_renamed_and_listed(tmp_path: Path) -> None:
    module = export_with_methods(
        tmp_path, "@invariant\ndef Len(self) -> bool:\n    return self.n == 0"
    )
    assert "Len_2 == n = 0" in module.text
    assert "Len is Len_2" in module.about


def test_an_inexpressible_construct_is_rejected_with_its_location(tmp_path: Path) -> None:
    with pytest.raises(SpecError) as raised:
        export_with_methods(
            tmp_path,
            "@temporal\ndef rings(self) -> Formula:\n    return eventually(lambda: happened())",
        )
    (diagnostic,) = raised.value.diagnostics
    assert diagnostic.code == "MC610"
    assert diagnostic.span.line > 0


@pytest.mark.thorough
def test_a_variant_module_lists_the_definitions_that_differ() -> None:
    path = next(each for each in SPECS if each.stem == "isis")
    base, variant = (
        export_module(lower_cached_spec(path, name).module)
        for name in ("Isis", "WithoutHoldingBack")
    )
    assert "It differs from Isis in learn." in variant_module(variant, base).about
    assert variant_module(base, base).body == "EXTENDS Isis\n"


@pytest.mark.parametrize(
    ("formula", "tla"),
    [
        ("eventually(lambda: self.n == 1)", "<>(n = 1)"),
        ("always(eventually(lambda: self.n == 1))", "[]<>(n = 1)"),
        ("leads_to(lambda: self.n == 1, lambda: self.n == 2)", "n = 1 ~> n = 2"),
        (
            "eventually(leads_to(lambda: self.n == 1, lambda: self.n == 2))",
            "<>(n = 1 ~> n = 2)",
        ),
        ("implies(lambda: self.n == 1, always(lambda: self.n == 1))", "n = 1 => [](n = 1)"),
        ("eventually(lambda: len(P) == 2)", r"<>(Cardinality(P) = 2 /\ vars = vars)"),
        (
            (
                "leads_to(implies(eventually(lambda: self.n == 1), lambda: self.n > 1), "
                "lambda: self.n < 0)"
            ),
            r"[](n # 1) \/ n > 1 ~> n < 0",
        ),
        ("always(eventually(lambda: happened(self.go)))", r"[]<><<\E p \in P : go(p)>>_vars"),
        (
            "eventually(always(lambda: not happened() or happened(self.go)))",
            r"<>[][\E p \in P : go(p)]_vars",
        ),
        (
            "always(lambda: old(self).n < self.n)",
            r"n < n /\ ([]<><<TRUE>>_vars \/ <>[](n < n)) /\ [][n < n']_vars",
        ),
    ],
)
def test_a_temporal_property_is_translated_to_idiomatic_tla(
    tmp_path: Path, formula: str, tla: str
) -> None:
    module = export_with_methods(
        tmp_path, f"@temporal\ndef told(self) -> Formula:\n    return {formula}"
    )
    assert " ".join(module.definitions["told"].split()) == f"told == {tla}"


@pytest.mark.thorough
def test_the_command_writes_modules_and_replaces_only_its_own(tmp_path: Path) -> None:
    path = next(each for each in SPECS if each.stem == "two_phase_commit")
    call = ["export", str(path), "-o", str(tmp_path / "tla"), "--variant", "all"]
    assert run(call) == 0
    names = {each.name for each in (tmp_path / "tla").iterdir()}
    assert {"TwoPhaseCommit.tla", "TwoPhaseCommit.cfg", "EarlyCommit.tla"} <= names
    assert run(call) == 0
    (tmp_path / "tla" / "EarlyCommit.tla").write_text("---- MODULE EarlyCommit ----", "utf-8")
    assert run(call) == 2


def test_a_helper_is_inlined_instead_of_primed_if_its_argument_is_already_primed(
    tmp_path: Path,
) -> None:
    helper = "def few(self, p: P) -> bool:\n    return self.whole[p] < 2"
    claim = """@step_invariant
def claim(self) -> bool:
    one = the(p for p in P if self.whole[p] == 3)
    return self.n == old(self).n or self.few(one)"""
    text = export_with_methods(tmp_path, helper, claim).text
    assert "few(" not in text.partition("claim ==")[2]
    assert "whole'[" in text.partition("claim ==")[2]


@pytest.mark.parametrize(
    ("condition", "tla"),
    [
        ("happened(self.go) and self.n == 1", r"(\E p \in P : go(p)) /\ n' = 1"),
        ("happened(self.go) or self.n == 1", r"Next /\ ((\E p \in P : go(p)) \/ n' = 1)"),
        ("self.gone()", r"Next /\ gone'"),
        ("happened(self.go, the(self.seen))", r"Next /\ go(The(seen'))"),
    ],
)
def test_a_fairness_constraint_covers_only_steps_of_next(
    tmp_path: Path, condition: str, tla: str
) -> None:
    module = export_with_methods(
        tmp_path,
        "def gone(self) -> bool:\n    return len(self.seen) == 2",
        "@invariant\ndef claim(self) -> bool:\n    return not self.gone()",
        f"@fair('weak')\ndef steps(self) -> bool:\n    return {condition}",
    )
    assert module.definitions["Fairness"].split() == f"Fairness == WF_vars({tla})".split()


def test_a_record_field_does_not_depend_on_a_definition_of_the_same_name(tmp_path: Path) -> None:
    module = export_with_methods(
        tmp_path,
        "def by(self) -> bool:\n    return self.billed()",
        "def billed(self) -> bool:\n    return any(m.by == min(Rank) for m in self.post)",
        "@invariant\ndef claim(self) -> bool:\n    return self.by()",
    )
    assert list(module.definitions)[-4:-1] == ["billed", "by", "claim"]


def test_arguments_of_a_formula_helper_do_not_capture_each_other(tmp_path: Path) -> None:
    module = export_with_methods(
        tmp_path,
        "def before(self, p: P, q: P) -> Formula:\n"
        "    return leads_to(lambda: p in self.seen, lambda: q in self.seen)",
        "@temporal\ndef told(self, p: P, q: P) -> Formula:\n    return self.before(q, p)",
    )
    assert module.definitions["told"] == r"told == \A p, q \in P : q \in seen ~> p \in seen"


@pytest.mark.parametrize("name", DEFINITIONS)
def test_a_library_definition_declares_what_it_uses(name: str) -> None:
    code = re.sub(r'\\\*.*|"[^"]*"', "", DEFINITIONS[name])
    tokens = set(re.findall(r"\\\w+|[A-Za-z]\w*|:>", code))
    declared = with_dependencies([name])
    assert tokens & DEFINITIONS.keys() <= declared
    assert set(required_modules(tokens)) <= set(required_modules(declared))
    assert {each for each in tokens if each.isalpha()} <= RESERVED | BOUND_NAMES


def test_a_union_of_a_list_and_a_dict_is_rejected(tmp_path: Path) -> None:
    path = tmp_path / "things.py"
    either = "Annotated[list[Rank], MaxLen(1)] | dict[Rank, Rank] | None"
    path.write_text(HEAD.replace("Note | Signal | None", either), "utf-8")
    with pytest.raises(SpecError, match="the difference between"):
        export_module(lower(load_spec_file(path, {}), "Things").module)


def test_an_optional_dict_may_lack_keys(tmp_path: Path) -> None:
    path = tmp_path / "things.py"
    action = "    @action\n    def put(self, p: P) -> None:\n        if self.mixed is not None:\n"
    action += "            self.n = 1 if self.mixed.get(p, False) else len(self.mixed)\n"
    path.write_text(HEAD.replace("Note | Signal | None", "dict[P, bool] | None") + action, "utf-8")
    module = export_module(lower(load_spec_file(path, {}), "Things").module)
    assert "Given(mixed, p, FALSE)" in module.definitions["put"]
    assert "Cardinality(DOMAIN mixed)" in module.definitions["put"]


@pytest.mark.parametrize(("value", "read"), [("self.n", "votes[p]"), ("self.last", "Given(")])
def test_a_key_is_known_only_if_its_entry_equals_what_cannot_be_none(tmp_path, value, read) -> None:
    path = tmp_path / "things.py"
    members = f"""
    votes: dict[P, Annotated[int, Interval(ge=0, le=1)]] = {{}}
    last: Annotated[int, Interval(ge=0, le=1)] | None = None
    @action
    def put(self, p: P) -> None:
        require(self.votes.get(p) == {value})
        self.n = self.votes.get(p, 0)
"""
    path.write_text(HEAD + members, "utf-8")
    module = export_module(lower(load_spec_file(path, {}), "Things").module)
    assert f"n' = {read}" in module.definitions["put"]


@pytest.mark.parametrize(
    ("definition", "body", "read"),
    [
        ("score", "self.n = self.score(self.votes, p) + self.score(self.every, p)", "Given("),
        ("put", "votes = {q: 0 for q in P}; self.n = self.votes.get(p, votes[p])", "Given(votes,"),
        ("put", "self.n = self.every.get(p, 0)", "n' = every[p]"),
    ],
)
def test_a_field_and_a_local_of_one_name_may_have_other_keys(tmp_path, definition, body, read):
    path = tmp_path / "things.py"
    members = f"""
    votes: dict[P, Annotated[int, Interval(ge=0, le=1)]] = {{}}
    every: dict[P, Annotated[int, Interval(ge=0, le=1)]] = {{p: 0 for p in P}}
    def score(self, every: dict[P, int], p: P) -> int:
        return every.get(p, 0)
    @action
    def put(self, p: P) -> None:
        {body}
"""
    path.write_text(HEAD + members, "utf-8")
    module = export_module(lower(load_spec_file(path, {}), "Things").module)
    assert read in module.definitions[definition]
