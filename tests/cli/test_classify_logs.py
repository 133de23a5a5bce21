"""`mc classify LOG`: verdicts, witnesses, options and reports.  Expectations are found by hand."""

from __future__ import annotations

import json
import shlex
from pathlib import Path
from typing import Any

import pytest
from support.documents.json_schema import schema_errors

from modelcheck import CheckError, classify
from modelcheck.cli.main import run
from modelcheck.conformance.classify.broadcast import judge_broadcast
from modelcheck.conformance.classify.run import Event, Run
from modelcheck.formats import LOG_CLASSIFICATION

Capture = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("logs").mkdir()


def write_events(path: str, *events: object) -> None:
    Path(path).write_text("".join(f"{json.dumps(event)}\n" for event in events))


def write_run(**processes: str) -> None:
    """Write a file for each process: `!x` broadcasts x, `!x:ab` to a and b, and `x` delivers it."""
    for process, words in processes.items():
        events = []
        for word in words.split():
            message, _, to = word.lstrip("!").partition(":")
            event = {"event": "broadcast" if word[0] == "!" else "deliver", "message": message}
            events.append(event | ({"to": list(to)} if to else {}))
        write_events(f"logs/{process}.jsonl", *events)


def report(capsys: Capture, arguments: str = "logs") -> dict[str, Any]:
    code = run(["classify", *shlex.split(arguments), "--json"])
    result = json.loads(capsys.readouterr().out)
    assert result["exit_code"] == code
    return result


def guarantees(capsys: Capture, arguments: str = "logs") -> dict[str, Any]:
    return report(capsys, arguments)["histories"][0]["guarantees"]


def having(verdict: str, found: dict[str, Any]) -> set[str]:
    return {name for name, guarantee in found.items() if guarantee["verdict"] == verdict}


def places(guarantee: dict[str, Any]) -> str:
    lines = guarantee["witnesses"][0]["lines"]
    return " ".join(f"{Path(line['path']).stem}{line['line']}" for line in lines)


def error(capsys: Capture, arguments: str) -> str:
    assert run(["classify", *shlex.split(arguments)]) == 2
    return " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize(
    ("processes", "name", "lines"),
    [
        ({"a": "y x", "z": "!x !y"}, "fifo_order", "z1 z2 a1 a2"),
        ({"a": "y", "z": "!x !y"}, "fifo_order", "z1 z2 a1"),
        ({"a": "!x x x"}, "no_duplication", "a2 a3"),
        ({"a": "x !x"}, "no_creation", "a1 a2"),
        ({"a": "x !y", "b": "y !x"}, "no_creation", "a1 a2 b1 b2"),
        ({"a": "!x:a x", "b": "x"}, "no_creation", "a1 b1"),
        ({"a": "!x:c !y:b", "b": "y !z:c", "c": "z x"}, "causal_order", "a1 a2 b1 b2 c1 c2"),
        ({"a": "x y", "b": "y x"}, "pairwise_total_order", "a1 a2 b1 b2"),
        ({"a": "x y", "b": "y"}, "total_order", "a1 b1"),
        ({"a": "x y", "b": "y z", "c": "z x"}, "global_order", "a1 a2 b1 b2 c1 c2"),
    ],
)
def test_a_violation_in_an_incomplete_run_is_shown_by_its_lines(
    processes: dict[str, str], name: str, lines: str, capsys: Capture
) -> None:
    write_run(**processes)
    result = report(capsys, f"logs --promises {name}")
    assert result["exit_code"] == 12
    assert places(result["histories"][0]["guarantees"][name]) == lines


def test_a_cycle_of_three_multicasts_violates_only_global_order(capsys: Capture) -> None:
    write_run(a="!x:ac x y", b="!y:ab y z", c="!z:bc z x")
    assert having("violated", guarantees(capsys, "logs --complete")) == {"global_order"}


def test_a_missing_message_is_a_violation_only_in_a_complete_run(capsys: Capture) -> None:
    write_run(a="!x x", b="")
    missing = {"validity", "agreement", "uniform_agreement"}
    assert having("outstanding", guarantees(capsys)) == missing
    assert report(capsys, "logs --promises agreement")["exit_code"] == 0
    assert report(capsys, "logs --promises agreement --complete")["exit_code"] == 12
    assert report(capsys, "logs --complete")["exit_code"] == 0
    for option, violated in {
        "": missing,
        "--crashed a": {"uniform_agreement"},
        "--crashed b": set(),
        "--senders b": set(),
        "--senders a": missing,
    }.items():
        assert having("violated", guarantees(capsys, f"logs --complete {option}")) == violated


def test_a_crash_excuses_only_the_orders_that_are_not_uniform(capsys: Capture) -> None:
    write_run(a="!x !y x y", b="y x")
    found = guarantees(capsys, "logs --crashed b")
    assert having("violated", found) == {"causal_order", "uniform_total_order"}


def test_a_log_of_deliveries_shows_total_order_but_not_fifo_order(capsys: Capture) -> None:
    write_run(a="x y", b="x y")
    found = guarantees(capsys)
    assert having("outstanding", found) == {"no_creation"}
    assert having("vacuous", found) == {"validity", "fifo_with_gaps", "fifo_order", "causal_order"}
    assert report(capsys, "logs --promises total_order")["exit_code"] == 0
    assert report(capsys, "logs --promises fifo_order")["exit_code"] == 14


def test_a_guarantee_that_the_run_does_not_test_is_trivial_and_not_named(capsys: Capture) -> None:
    write_run(a="!x !y x y", b="x y")
    (history,) = report(capsys)["histories"]
    trivial = {name for name, it in history["guarantees"].items() if it["trivial"]}
    assert trivial == {"uniform_agreement", "causal_order", "uniform_total_order"}
    assert history["name"] == "reliable, FIFO, totally ordered"


@pytest.mark.parametrize(
    ("first", "second", "is_same"),
    [
        (1, 1.0, True),
        (1, True, False),
        (1, "1", False),
        ([1], [True], False),
        ({"a": 1, "b": [2.0]}, {"b": [2], "a": 1}, True),
        (2**53, 2**53 + 1, False),
    ],
)
def test_messages_are_compared_as_json_values(
    first: object, second: object, is_same: bool, capsys: Capture
) -> None:
    write_events("logs/a.jsonl", *({"event": "deliver", "message": it} for it in (first, second)))
    assert (guarantees(capsys)["no_duplication"]["verdict"] == "violated") == is_same


def test_csv_and_json_name_a_message_alike(capsys: Capture) -> None:
    Path("logs/a.csv").write_text('event,message,to\nbroadcast,7,"a,b"\ndeliver,7,\n')
    write_events("logs/b.jsonl", {"event": "deliver", "message": 7})
    assert len(having("holds", guarantees(capsys, "logs --complete"))) == 12


def test_consensus_is_judged_in_each_instance(capsys: Capture) -> None:
    for process, values in {"a": (1, 2), "b": (1, 3)}.items():
        events = [
            {"event": event, "value": value, "instance": instance}
            for instance, value in enumerate(values)
            for event in ("propose", "decide")
        ]
        write_events(f"logs/{process}.jsonl", *events)
    found = guarantees(capsys, "logs --complete --crashed b")
    assert having("violated", found) == {"uniform_agreement"}
    assert places(found["uniform_agreement"]) == "a4 b4"


def test_the_parts_of_a_split_log_have_no_common_order(capsys: Capture) -> None:
    events = [{"event": "deliver", "message": name, "topic": name} for name in "xy"]
    write_events("logs/a.jsonl", *events)
    write_events("logs/b.jsonl", *events[::-1], events[1])
    assert "total_order" in having("violated", guarantees(capsys))
    found = guarantees(capsys, "logs --split topic")
    assert having("violated", found) == {"no_duplication"}
    assert found["no_duplication"]["witnesses"][0]["explanation"].startswith('with topic "y"')


def test_file_names_do_not_matter_if_the_lines_name_their_processes(capsys: Capture) -> None:
    explanations = []
    for paths in (("1.log", "2.log"), ("2.log", "1.log")):
        for path, process, order in zip(paths, "ab", ("xy", "yx"), strict=True):
            write_events(
                path, *({"event": "deliver", "process": process, "message": m} for m in order)
            )
        found = guarantees(capsys, "1.log 2.log").values()
        explanations.append([each["explanation"] for it in found for each in it["witnesses"]])
    assert explanations[0] == explanations[1]


def test_a_mapping_may_parse_lines_but_not_leave_a_choice(capsys: Capture) -> None:
    Path("a.txt").write_text("got x\ngot x\n")
    head = (
        "from modelcheck.logs import *\nlog = Log()\n"
        "log.parser(lambda line: dict(zip(('event', 'id'), line.split())))\n"
        "@log.event\ndef got(id):\n    return "
    )
    Path("good.py").write_text(head + "step('deliver', message=id)\n")
    assert having("violated", guarantees(capsys, "a.txt --map good.py")) == {"no_duplication"}
    Path("bad.py").write_text(head + "step('deliver', ANY)\n")
    assert "MC824" in error(capsys, "a.txt --map bad.py")


def test_a_log_without_such_events_is_not_a_success(capsys: Capture) -> None:
    write_events("logs/a.jsonl", {"event": "sent", "message": "x"})
    result = report(capsys, "logs --promises total_order")
    assert (result["exit_code"], result["histories"], result["ignored"]) == (14, [], {"sent": 1})


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("logs --promises termination", "not a guarantee of this log"),
        ("logs --promises ''", "a name is empty"),
        ("logs --crashed an", "did you mean `ann`?"),
        ("logs --message-key id", "has no key `id`"),
        ("logs -p N=3", "-p applies only to specs"),
        ("logs spec.py", "`spec.py` is a spec, but `logs` is a log"),
        ("spec.py --complete", "--complete applies only to logs"),
        ("spec.py --report junit", "--report junit applies only to logs"),
        ("missing.jsonl", "MC801"),
        ("logs -o logs/ann.jsonl", "MC373"),
    ],
)
def test_a_mistake_in_the_command_is_named(arguments: str, message: str, capsys: Capture) -> None:
    write_run(ann="!x x")
    assert message in error(capsys, arguments)


@pytest.mark.thorough
def test_a_folder_with_a_spec_stands_for_its_logs_only_with_an_option_for_logs(
    capsys: Capture,
) -> None:
    write_run(ann="!x x")
    Path("logs/mapping.py").write_text("import re\n")
    assert "files" in report(capsys)
    Path("logs/spec.py").write_text("from modelcheck import Spec\nclass Empty(Spec): ...\n")
    assert "unclassified" in report(capsys, "logs -o logs/report.json")
    Path("logs/report.json").unlink()
    assert "files" in report(capsys, "logs --complete")


@pytest.mark.parametrize("form", LOG_CLASSIFICATION.choices)
def test_every_format_reports_a_broken_promise(form: str, capsys: Capture) -> None:
    write_run(ann="!<b> <b> <b>")
    assert run(["classify", "logs", "--promises", "no_duplication", "--report", form]) == 12
    printed = capsys.readouterr().out
    assert "no_duplication" in printed
    assert "twice" in printed
    if form == "json":
        assert schema_errors(json.loads(printed)) == []
    if form in {"html", "junit"}:
        assert "<b>" not in printed


@pytest.mark.thorough
def test_a_long_causal_chain_needs_no_recursion() -> None:
    sequences = {
        process: [
            Event(process, True, process - 1),
            Event(process, False, process, to=frozenset({process + 1})),
        ]
        for process in range(1, 1100)
    }
    sequences[0] = [
        Event(0, False, "first", to=frozenset({1099})),
        Event(0, False, 0, to=frozenset({1})),
    ]
    (witness,) = judge_broadcast(Run(sequences))["causal_order"].witnesses
    assert witness.explanation.endswith("1099 delivered 1098 without 'first'")


@pytest.mark.thorough
def test_the_python_function_gives_the_verdicts_or_raises() -> None:
    write_run(a="y x", z="!x !y")
    result = classify(Path("logs"), promises=["fifo_order"])
    assert not result
    assert result.histories[0].verdicts["fifo_order"] == "violated"
    assert [line for _, line in result.histories[0].lines["fifo_order"]] == [1, 2, 1, 2]
    with pytest.raises(AssertionError, match="not FIFO"):
        result.must_hold()
    with pytest.raises(CheckError, match="MC832"):
        classify("logs", crashed=["nobody"])


def test_a_log_of_one_process_suggests_the_key_of_the_process(capsys: Capture) -> None:
    write_events("a.jsonl", *({"event": "deliver", "node": node, "message": "x"} for node in "ab"))
    assert "--process-key" in report(capsys, "a.jsonl")["histories"][0]["notes"][0]
    assert not having("violated", guarantees(capsys, "a.jsonl --process-key node"))


def test_the_keys_of_the_message_and_the_split_may_be_nested(capsys: Capture) -> None:
    write_events("a.jsonl", *({"event": "deliver", "body": {"id": 1, "topic": it}} for it in "st"))
    options = "a.jsonl --message-key body.id --promises no_duplication"
    assert report(capsys, options)["exit_code"] == 12
    assert report(capsys, f"{options} --split body.topic")["exit_code"] == 0


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ('{"event": "decide", "message": "leader a has decided"}', "has no key `value`"),
        ('{"event": "deliver", "message": null}', "identifies the message"),
        ('event=broadcast message=x to="[a b]"', "array of processes"),
        ("event=broadcast message=x to=\"['a', 'b']\"", "array of processes"),
    ],
)
def test_an_unclear_event_is_refused(line: str, message: str, capsys: Capture) -> None:
    Path("a.log").write_text(f"{line}\n")
    assert message in error(capsys, "a.log")


def test_null_destinations_in_logfmt_are_the_whole_group(capsys: Capture) -> None:
    Path("a.log").write_text("event=broadcast message=x to=null\nevent=deliver message=x\n")
    assert not having("violated", guarantees(capsys, "a.log --complete"))


def test_an_undecided_proposal_does_not_fail_a_promise_of_broadcast(capsys: Capture) -> None:
    write_events("a.jsonl", {"event": "deliver", "message": "x"}, {"event": "propose", "value": 1})
    assert report(capsys, "a.jsonl --promises no_duplication")["exit_code"] == 0
    assert report(capsys, "a.jsonl --promises integrity")["exit_code"] == 14
