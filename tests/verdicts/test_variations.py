"""Variations of the cases on the counts of a `Counter`, histories, stored values and `Map`s."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.proofs.prove.preparation import relational_form
from modelcheck.proofs.prove.side_conditions.field_bounds import FieldBounds
from modelcheck.proofs.prove.stored.manifest_proofs import reprove
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ConfigError

CASES = Path(__file__).parent / "cases"
IMPORTS = """\
from collections import Counter, OrderedDict
from typing import Annotated
from annotated_types import Interval
from modelcheck.guarantees.history import ORDER_IS_RELATION
"""
FOR_ALL = ("--for-all", "Node")
UNCHECKED = ("--cross-check", "off")


@pytest.fixture
def edit(tmp_path):
    """Write a copy of a case in which some texts are replaced."""

    def write(name, changes):
        text = (CASES / f"{name}.py").read_text("utf-8").partition('\n"""\n')[2]
        for before, after in changes.items():
            assert before in text
            text = text.replace(before, after)
        (path := tmp_path / "spec.py").write_text(IMPORTS + text, "utf-8")
        return str(path)

    return write


# The range of a `Counter`

COUNTER = "counter_bound_assumed"
DECLARED = {"Counter[bool]": "Annotated[Counter[bool], Interval(le=9)]"}
DECLARED_255 = {"Counter[bool]": "Annotated[Counter[bool], Interval(le=255)]"}
BESIDE_255 = {
    "    tally:": "    other: Annotated[Counter[bool], Interval(le=255)] = Counter()\n    tally:"
}
NEGATIVE = {"+= 1": "-= 3", "<= 300": ">= -5"}
LARGE = {"+= 1": "+= 200"}


@pytest.mark.thorough_except("changes14-options14-False")
@pytest.mark.parametrize(
    ("changes", "options", "is_proved"),
    [
        (NEGATIVE, FOR_ALL, False),
        (NEGATIVE | DECLARED, FOR_ALL, False),
        (NEGATIVE, (), False),
        (LARGE, (), False),
        (LARGE, ("--find",), False),
        ({}, (), True),  # an exhaustive search proves the range
        ({"<= 300": ">= 0"}, FOR_ALL, True),  # it needs no upper bound
        ({"+= 1": "= 1"}, FOR_ALL, True),
        (DECLARED, FOR_ALL, False),
        (DECLARED_255, FOR_ALL, False),
        (NEGATIVE | DECLARED_255, FOR_ALL, False),
        (BESIDE_255, FOR_ALL, False),
        (LARGE | DECLARED_255, (), False),
        (LARGE | BESIDE_255, (), False),
        (NEGATIVE | DECLARED_255, (), False),
    ],
)
@pytest.mark.usefixtures("without_inference")
def test_a_proof_uses_only_proved_bounds_of_counts(changes, options, is_proved, edit, mc):
    report = mc(
        "prove --json", edit(COUNTER, changes), "--property", "few_votes", *options, *UNCHECKED
    )
    assert (report.verdicts["few_votes"] == "holds", report.code == 0) == (is_proved, is_proved)


@pytest.mark.thorough
@pytest.mark.parametrize(("changes", "for_all"), [({}, ("Node",)), (LARGE, ())])
def test_the_gate_does_not_assume_the_default_bound(changes, for_all, edit):
    spec = prepare_single_spec(edit(COUNTER, changes), ())
    assert not reprove(spec, ["few_votes"], 600, for_all, 0).proved


@pytest.mark.thorough
@pytest.mark.usefixtures("without_inference")
def test_a_certificate_that_assumes_the_default_bound_is_rejected(edit, mc, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    arguments = (*FOR_ALL, "--property", "few_votes", "--certificate", "proof.json", *UNCHECKED)
    with monkeypatch.context() as patch:
        patch.setattr(FieldBounds, "void_claims", lambda *_: set())
        assert mc("prove --json", edit(COUNTER, {}), *arguments).code == 0
    assert run(["prove", "--recheck", "proof.json"]) != 0


# The two forms of a history

HISTORY = "false_proof_overridden_history"
OVERRIDE = """\
def is_common_message(self, process: Node, other: Node, message: int) -> bool:
        return message != 2"""
HAS_FIELD = "def has_field(self, name: str) -> bool: return {} super().has_field(name)"
DELIVER = """\
def deliver(self, process: Node, message: int) -> None:
        if {}:
            if message == 2:
                return
        super().deliver(process, message)"""


@pytest.mark.thorough_except(
    "member0-the override `Tagged.is_common_message`",
    "member3-the field `delivery_pairs` exists",
    "member5-as a list or as a relation",
)
@pytest.mark.parametrize(
    ("member", "why"),
    [
        (OVERRIDE, "the override `Tagged.is_common_message`"),
        ("def _keeps_order(self, p: Node, q: Node) -> bool: return True", "`Tagged._keeps_order`"),
        (HAS_FIELD.format("name == 'log' or"), "the override `Tagged.has_field`"),
        (DELIVER.format("self.has_field('delivery_pairs')"), "the field `delivery_pairs` exists"),
        (DELIVER.format("self.may_use_relation()"), "as a list or as a relation"),
        (DELIVER.format("ORDER_IS_RELATION"), "as a list or as a relation"),
    ],
)
def test_a_subclass_that_distinguishes_the_forms_keeps_the_list(member, why, edit):
    spec = prepare_single_spec(path := edit(HISTORY, {OVERRIDE: member}), ())
    assert relational_form.form_for_proof(spec, ()) is spec
    with pytest.raises(ConfigError) as error:
        relational_form.form_for_proof(spec, ("Node",))
    (diagnostic,) = error.value.diagnostics
    assert why in diagnostic.message
    assert diagnostic.span.path == path


@pytest.mark.thorough
@pytest.mark.parametrize("member", [DELIVER.format("True"), HAS_FIELD.format("name != 'own' and")])
def test_a_subclass_with_a_harmless_override_has_a_relational_form(member, edit):
    spec = prepare_single_spec(edit(HISTORY, {OVERRIDE: member}), ())
    assert relational_form.form_for_proof(spec, ("Node",)) is not spec


@pytest.mark.thorough
@pytest.mark.parametrize("member", [OVERRIDE, DELIVER.format("ORDER_IS_RELATION")])
def test_the_cross_check_notices_a_difference_between_the_forms(member, edit, mc, monkeypatch):
    monkeypatch.setattr(relational_form, "_overrides", lambda *_: ())
    monkeypatch.setattr(relational_form, "_user_code", lambda *_: set[object]())
    lemma = {"m in (1, 2)": "m == 1"} if member != OVERRIDE else {}
    arguments = "prove --json", edit(HISTORY, {OVERRIDE: member, **lemma}), *FOR_ALL
    assert mc(*arguments, *UNCHECKED).code == 0
    report = mc(*arguments)
    assert report.code != 0
    assert report.verdicts["history.total_order"] != "holds"
    assert report.json["cross_check"].get("refuted") or report.json["cross_check"].get(
        "disagreement"
    )


# Values of another type in a field

STRING = {"int | None = None": "int | str = 'x'"}


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("changes", "code"),
    [
        (STRING, 0),
        (STRING | {"last: int = 0": "last: str = 'y'"}, 0),
        ({"last: int = 0": "last: set[int] = set()", " = self.leader": ".add(self.leader)"}, 0),
        ({"last: int": "last: Annotated[int, Interval(ge=0, le=2)]"}, 75),
    ],
)
def test_a_stored_value_of_another_type_is_an_error_only_under_a_bound(changes, code, edit, mc):
    assert mc("check --json", edit("stored_none_is_an_error", changes), *UNCHECKED).code == code


# A `Map` as an argument

COPY = 'self.table = dict(Map({**self.table, "cd": 1}))'


@pytest.mark.thorough
@pytest.mark.parametrize(
    "statement",
    [
        "self.table = dict(OrderedDict(items))",
        "self.table = dict(Counter(items))",
        "self.table.update(items)",
        "counts = Counter(); counts.update(items); self.table = dict(counts)",
        "self.table = dict(zip(items, (0, 7)))",
    ],
)
def test_a_function_that_takes_a_mapping_gets_the_values_of_a_map(statement, edit, mc):
    body = f'items = Map({{"ab": 0, "cd": 7}}); {statement}; assert self.table["cd"] == 7'
    path = edit("dict_of_map", {COPY: body})
    assert mc("check --json", path, *UNCHECKED).code == 0
