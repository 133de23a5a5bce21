"""Explanations have the user's conditions, labels, choices and values."""

from __future__ import annotations

import ast
import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
from support.fixtures import Mc

from modelcheck.explorer.page_view import PageRenderer
from modelcheck.explorer.stepper import load_stepper
from modelcheck.ir.processes import frame_name, label_identifier
from modelcheck.ir.values import frame_label
from modelcheck.report.html.trace_view import plain_trace_view

pytestmark = pytest.mark.thorough

Command = Callable[[str], str]

BOTH_TIERS = pytest.mark.parametrize("field", ["", "    ratio: float = 0.5\n"], ids=["ir", "tier"])


@pytest.fixture
def output_of(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc) -> Command:
    """Run a command in a copy of `specs/`, and return its output with single spaces."""
    monkeypatch.chdir(shutil.copytree(Path(__file__).with_name("specs"), tmp_path / "specs"))

    def output(command: str) -> str:
        words = command.split()
        engine = ["--engine=python", "--cross-check=off"] if words[0] == "check" else []
        return mc(*words, *engine).flat

    return output


def edit(name: str, old: str, new: str) -> None:
    text = Path(name).read_text()
    assert old in text
    Path(name).write_text(text.replace(old, new))


def add_field(name: str, field: str) -> None:
    edit(name, "(Spec):\n", f"(Spec):\n{field}")


@BOTH_TIERS
@pytest.mark.parametrize(
    ("statement", "expected"),
    [
        ("assert reply == key * 100", "reply == key * 100 700 == 800"),
        ("assert reply == self.lookup(key), 'stale'", "reply == self.lookup(key) 700 == 800"),
        ("assert key and reply < key", "key and reply < key reply < key 700 < 8"),
        ("assert not self.pending", "not self.pending self.pending is true [8]"),
        ("n = oneof([1, 2, 3]); assert n != 2", "n != 2 2 != 2"),
        ("self.pending.append(9); assert self.pending.pop() == 0", "self.pending.pop() == 0"),
    ],
)
def test_a_failed_assert_has_its_condition_and_only_the_values_that_it_saw(
    output_of: Command, field: str, statement: str, expected: str
) -> None:
    add_field("assert_values.py", field)
    edit("assert_values.py", "import Spec", "import oneof, Spec")
    edit("assert_values.py", "assert reply == key * 100", statement)
    assert f") {expected} model" in (text := output_of("check assert_values.py"))
    assert ("float" in text) == bool(field)


@BOTH_TIERS
def test_why_and_the_explorer_explain_a_failed_assert(output_of: Command, field: str) -> None:
    add_field("assert_values.py", field)
    assert "700 == 800" in output_of("why assert_values.py")
    stepper = load_stepper("assert_values.py")
    position = stepper.follow(["init", "client_send()", "client_read()"]).position
    assert "700 == 800" in "".join(PageRenderer(stepper).render(position).values())


@BOTH_TIERS
@pytest.mark.usefixtures("output_of")
def test_the_diagram_labels_the_writes_on_which_processes_race(field: str) -> None:
    add_field("diagram_omits_the_race.py", field)
    stepper = load_stepper("diagram_omits_the_race.py")
    keys = ["inspect(1)", "inspect(2)", "unlink(1)", "create(1)", "unlink(2)", "create(2)"]
    trace = stepper.follow(["init", *(f"run_{key}" for key in keys)]).position.trace
    view = plain_trace_view(stepper.module, stepper.spec.loaded.sources, trace)
    changes = [[x.text for x in step.row.changes if x.place == "lock"] for step in view.steps[3:]]
    assert changes == [["0 → None"], ["None → 1"], ["1 → None"], ["None → 2"]]


def test_a_trace_has_no_loop_slot_or_hidden_local(output_of: Command) -> None:
    text = output_of("check trace_shows_bookkeeping.py")
    assert 'at cache_get(key="k")' in text
    assert "pick(" not in text


def test_a_local_is_shown_when_it_changes(output_of: Command) -> None:
    assert "at db_read 4" in output_of("check trace_shows_bookkeeping.py")
    edit("trace_shows_bookkeeping.py", 'yield "db_read"', 'key = "j"; yield "db_read"')
    assert 'at db_read(key="j")' in output_of("check trace_shows_bookkeeping.py")


@pytest.mark.parametrize("check", ["require", "assert"])
def test_a_condition_that_yields_shows_no_temporary(output_of: Command, check: str) -> None:
    statement = f"{check}(self.last is not None or (yield from self.get(key)) > 1)"
    edit("trace_shows_bookkeeping.py", "import Spec", "import require, Spec")
    edit("trace_shows_bookkeeping.py", "self.last = (key, value)", statement)
    assert "violated" in (text := output_of("check trace_shows_bookkeeping.py"))
    assert "_temp" not in text


def test_an_error_in_inlined_code_names_the_file_of_its_line(output_of: Command) -> None:
    edit("gates.py", "require(self", "assert (self")
    assert "evaluation odd_labels.py:" in output_of("check odd_labels.py")


def test_a_logged_fault_beyond_its_budget_shows_no_generated_guard(output_of: Command) -> None:
    Path("log.jsonl").write_text('{"event": "call_cancel", "c": 1}\n' * 2)
    assert "budget for this fault" in output_of("conform interrupted.py log.jsonl")


def test_a_choice_in_a_helper_has_the_written_name(output_of: Command) -> None:
    edit("trace_shows_bookkeeping.py", 'yield "db_read"', 'key = oneof(["k"]); yield "db_read"')
    assert "key_" not in output_of("check trace_shows_bookkeeping.py")


def test_why_names_the_choices_of_its_advice_and_of_its_steps(output_of: Command) -> None:
    assert 'safe after holder work, if it chooses "crash"' in output_of("why why_omits_choices.py")
    assert 'key="k"' in output_of("why trace_shows_bookkeeping.py")


@pytest.mark.parametrize(
    ("condition", "values"),
    [
        ("DATA.startswith(self.got)", '"ab".startswith("b")'),
        ("DATA.endswith(self.got)", '"ab".endswith("a")'),
        ("DATA[: len(self.got)] == self.got", '"a" == "b"'),
        ('self.got + "x" != "bx"', '"bx" != "bx"'),
    ],
)
def test_a_computed_string_is_shown_as_a_string(
    output_of: Command, condition: str, values: str
) -> None:
    edit("startswith_in_report.py", "DATA.startswith(self.got)", condition)
    assert f"{condition} {values}" in output_of("check startswith_in_report.py")


def test_a_recoverable_claim_quotes_its_test_of_a_label(output_of: Command) -> None:
    assert 'on, this is false: self.worker[0].at("idle") wait' in output_of(
        "check recoverable_at.py"
    )


@pytest.mark.parametrize(
    "label", ["read", "read row", "", " ", "a  2", "0", "X20X _", "é", "µs", "a·b", '"<\n|{x}\\']
)
def test_any_label_gives_identifiers_from_which_it_is_recovered(label: str) -> None:
    name = frame_name("p", label)
    assert frame_label(name) == frame_label(f"{name}__2") == label
    for identifier in (name, f"p_{label_identifier(label)}"):
        assert ast.unparse(ast.parse(identifier)) == identifier


def test_a_trace_has_the_labels_as_written(output_of: Command) -> None:
    text = output_of("check label_with_a_space.py")
    assert "violated no_lost_update" in text
    assert "4 steps" in text
    assert "at write row(seen=0)" in text


@BOTH_TIERS
def test_code_from_another_file_has_its_own_lines_and_names(output_of: Command, field: str) -> None:
    add_field("odd_labels.py", field)
    assert (
        "at enter gate gates.py:15 waits for gate, last changed by guest[1] in step 5 "
        "require(self.inside + size <= LIMIT) gates.py:17 "
        "self.inside + size <= LIMIT is false: 2 <= 1"
    ) in output_of("check odd_labels.py")


def test_doc_omits_the_type_of_an_unassigned_local(output_of: Command) -> None:
    assert "## Processes" in (text := output_of("doc interrupted.py"))
    assert "_Unassigned" not in text


def test_the_help_for_a_stored_exception_is_about_exceptions(output_of: Command) -> None:
    add_field("interrupted.py", "    error: TimeoutError | None = None\n")
    assert "raise and catch an exception" in output_of("check interrupted.py")


def test_a_growing_temporary_is_not_taken_for_a_local(output_of: Command) -> None:
    loop = "while True: value += yield from self.get(key)"
    edit("trace_shows_bookkeeping.py", "self.last = (key, value)", loop)
    assert "operand" in output_of("check trace_shows_bookkeeping.py --max-states 300")


def test_a_label_stays_text(output_of: Command) -> None:
    assert r'<i>"a"|{b}\né *) `c`' in output_of("check odd_labels.py")
    assert "#60;i#62;#34;a#34;#124;" in output_of("check odd_labels.py --report mermaid")
    assert '<i>"a' not in (page := output_of("check odd_labels.py --report html -o -"))
    assert "&lt;i&gt;" in page


def test_a_deadlock_on_a_lock_has_its_name_and_the_users_line(output_of: Command) -> None:
    text = output_of("check two_locks.py")
    assert "transfer[0] at acquire two_locks.py:14 waits for locks[1], held by transfer[1]" in text
    assert "transfer_" not in text


def test_a_repeated_label_has_the_line_at_which_the_instance_waited(output_of: Command) -> None:
    edit("two_locks.py", 'yield "credit"', "assert source > 1")
    text = output_of("check two_locks.py")
    assert "evaluation two_locks.py:14" in text
    assert "acquire two_locks.py:12" in text
    assert "acquire two_locks.py:14" in text


@BOTH_TIERS
def test_faults_are_in_the_lane_of_their_victim(output_of: Command, field: str) -> None:
    add_field("interrupted.py", field)
    assert "wait -> add 3 call[1] cancel at stopped" in output_of("check interrupted.py")
    diagram = output_of("check interrupted.py --report mermaid")
    diagram = re.sub("<br/>.*?(?= Note over)", "", diagram)  # the changes
    assert (
        "over p1: 2. time_out(1) "
        "Note over p1: throws TimeoutError into call#91;1#93; at line {}, caught at line {} "
        "Note over p1: 3. call#91;1#93; cancel"
    ).format(*((14, 16) if field else (13, 15))) in diagram


def test_inferred_lemmas_have_the_labels_as_written(output_of: Command) -> None:
    text = output_of("prove label_lemmas.py --find --cross-check off")
    assert r'.at("say \"é|<\"\n*) \\")' in text
    assert '.at("clean {up}")' in text
    assert "`worker at take lock` could break" in text
    assert "proved exclusion" in text


def test_mutation_skips_a_quantifier_that_is_inlined_from_another_file(output_of: Command) -> None:
    edit("gates.py", "self.inside + size <= LIMIT", "all(self.inside >= -n for n in range(2))")
    edit("odd_labels.py", 'yield "done"', "self.gate.inside = 0")
    edit("gates.py", "LIMIT = 1", "\n" * 20)
    assert "of mutants killed" in output_of("mutate odd_labels.py --workers 1")
