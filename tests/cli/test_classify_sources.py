"""No source of lines vanishes from `mc classify`, and no option is silently without effect."""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from support.fixtures import Mc, Write

from modelcheck import classify

if TYPE_CHECKING:
    from collections.abc import Callable

    Classify = Callable[..., tuple[int, str]]

PROMISE = "--promises exactly_once --complete"
PATTERNS = "--broadcast 'sent {message}' --deliver 'got {message}'"
QUEUE = f"{PATTERNS} {PROMISE} --senders 'shop*'"
PREFIXED = f"{QUEUE} --process-key prefix"
STRICT = "--strict --allow skipped-lines"
TRACEBACK = "Traceback (most recent call last):"
TIMES = ["Mar  1 12:00:00", "Mar 01 12:00:00.123456", "2026-03-01T12:00:00+0100"]


@pytest.fixture
def mc_classify(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc, write: Write) -> Classify:
    monkeypatch.chdir(tmp_path)

    def call(options: str, files: dict[str, list[str]] | None = None) -> tuple[int, str]:
        for name, lines in (files or {}).items():
            write(name, "".join(f"{line}\n" for line in lines))
        done = mc(f"classify . {options}")
        return done.code, done.flat

    return call


def exclusions(output: str) -> str:
    return " ".join(re.findall(r"--exclude (?:'[^']+'|[^\s;]+)", output))


def journal(*lines: str, time: str = TIMES[0]) -> dict[str, list[str]]:
    return {"all.log": ["-- Boot 4e2f --", *(f"{time} {line}" for line in lines)]}


@pytest.mark.parametrize("message", ["2026-03-01 12:00:01 INFO %s", '{"msg": "%s"}', 'msg="%s"'])
@pytest.mark.parametrize(
    ("prefix", "options"),
    [("%s-1  | ", QUEUE), ("[pod/%s/app] ", QUEUE), ("[%s] ", PREFIXED)],
    ids=["compose", "kubectl", "prefix"],
)
@pytest.mark.parametrize(("line", "code"), [("ready", 0), (TRACEBACK, 12), ("panic: no", 12)])
def test_a_source_without_events_is_named_and_is_a_process_if_it_crashed(
    mc_classify: Classify, message: str, prefix: str, options: str, line: str, code: int
) -> None:
    lines = [prefix % "shop" + message % "sent 7", prefix % "bill" + message % "got 7"]
    found, output = mc_classify(options, {"all.log": [*lines, prefix % "db" + line]})
    assert (found, "--exclude db" in output) == (code, True), output
    assert mc_classify(f"{options} {STRICT}")[0] == (code or 14)
    assert mc_classify(f"{options} --strict {exclusions(output)}")[0] == 0
    assert mc_classify(f"{options} {STRICT} --crashed 'db*'")[0] == 0
    assert mc_classify(f"{options} --group 'db*'")[0] == 12


@pytest.mark.parametrize(
    ("name", "lines", "code"),
    [
        ("mail.log", [], 12),
        ("mail.log", ["ready"], 12),
        ("mail.err", [TRACEBACK], 12),
        ("bill.err", [TRACEBACK], 0),
        ("my notes, old.md", ["got 7"], 0),
    ],
)
def test_a_file_without_events_is_named(
    mc_classify: Classify, name: str, lines: list[str], code: int
) -> None:
    found, output = mc_classify(QUEUE, {"shop.log": ["sent 7"], "bill.log": ["got 7"], name: lines})
    assert (found, mc_classify(f"{QUEUE} {STRICT}")[0]) == (code, code or 14)
    assert mc_classify(f"{QUEUE} --strict {exclusions(output)}")[0] == 0


@pytest.mark.thorough
def test_a_process_whose_objects_have_no_event_is_named(mc_classify: Classify) -> None:
    events = [{"process": "a", "event": it, "message": 7} for it in ("broadcast", "deliver")]
    lines = [*map(json.dumps, events), '{"process": "b", "state": "up"}']
    assert mc_classify(f"{PROMISE} {STRICT}", {"all.log": lines})[0] == 14
    assert mc_classify(f"{PROMISE} --strict --exclude b")[0] == 0
    Path("c.log").touch()
    assert classify(Path.cwd(), promises=["validity"], complete=True, exclude=["c"]).exit_code == 0


@pytest.mark.parametrize("time", TIMES)
def test_each_program_of_a_journal_is_a_process(mc_classify: Classify, time: str) -> None:
    log = journal("box mail[9]: waiting", "box shop[8]: sent 7", "box bill[7]: got 7", time=time)
    code, output = mc_classify(PREFIXED, log)
    assert (code, "but mail has not" in output) == (12, True)
    assert mc_classify(f"{PREFIXED} --exclude mail {STRICT}")[0] == 0
    code, output = mc_classify(f"{PATTERNS} {PROMISE} --exclude mail {STRICT}")
    assert (code, "--process-key prefix" in output) == (14, True)
    assert "--process-key prefix" in mc_classify(QUEUE)[1]


def test_successive_pids_are_a_restart_unless_an_option_says_otherwise(
    mc_classify: Classify,
) -> None:
    start = ("box shop[8]: sent 7", "box bill[7]: got 7")
    assert mc_classify(PREFIXED, journal(*start, "box bill[9]: got 7"))[0] == 12
    assert mc_classify(f"{QUEUE} --process-key _PID {STRICT}")[0] == 0
    assert mc_classify(f"{PREFIXED} {STRICT}", journal(*start, "box bill[9]: up"))[0] == 14
    assert mc_classify(f"{QUEUE} --process-key SYSLOG_IDENTIFIER {STRICT}")[0] == 0
    assert mc_classify(PREFIXED, journal("box bill[9]: up", *start, "box bill[9]: got 7"))[0] == 0
    assert mc_classify(PREFIXED, journal(*start, "other bill[7]: up"))[0] == 12


def test_an_option_may_spell_the_whole_prefix_of_a_journal(mc_classify: Classify) -> None:
    log = journal("box app[8]: INFO sent 7", "box app[9]: INFO got 7")
    assert (
        mc_classify(f"{PATTERNS} {PROMISE} --process-key prefix --senders 'box app 8'", log)[0] == 0
    )


@pytest.mark.parametrize("keys", ["", "--time-key __REALTIME_TIMESTAMP"])
@pytest.mark.parametrize(("last", "code"), [("up", 0), ("got 7", 12), ([*b"got 7\x1b[0m"], 12)])
def test_each_unit_of_a_journal_in_json_is_a_process(
    mc_classify: Classify, keys: str, last: object, code: int
) -> None:
    time = {"__REALTIME_TIMESTAMP": "1772366400000000"}
    lines = [
        json.dumps({**time, "_SYSTEMD_UNIT": f"{unit}.service", "_PID": str(pid), "MESSAGE": text})
        for pid, (unit, text) in enumerate([("shop", "sent 7"), ("bill", "got 7"), ("bill", last)])
    ]
    options = f"{QUEUE} {keys} --event-key MESSAGE --process-key _SYSTEMD_UNIT"
    assert mc_classify(options, {"all.json": lines})[0] == code


def test_a_folder_of_logs_may_have_any_suffix(mc_classify: Classify) -> None:
    assert "--deliver" in mc_classify("", {"1.output": ["sent 7"], "2.output": ["got 7"]})[1]
    for sender in ("1", "1.output"):
        assert mc_classify(f"{PATTERNS} {PROMISE} {STRICT} --senders {sender}")[0] == 0
    assert mc_classify(f"{PATTERNS} {PROMISE} --senders 1", {"hosts.txt": ["1 localhost"]})[0] == 0
    assert "but 3 has not" in mc_classify(f"{PATTERNS} {PROMISE} --senders 1", {"3.output": []})[1]


@pytest.mark.parametrize(
    "option", ["--process-key prefix", "--message-key id", "--topic-key subjcet", "--exclude a"]
)
def test_an_option_that_cannot_act_is_an_error(mc_classify: Classify, option: str) -> None:
    topics = ["x", "y"] if "topic" in option else ["x"]
    log = [*(f"sent 7 topic={topic} id=1" for topic in topics), "got 7 id=2"]
    code, output = mc_classify(f"{PATTERNS} {option}", {"a.log": log})
    assert (code, option.split(maxsplit=1)[0] in output) == (2, True)


@pytest.mark.parametrize("option", ["--group a", "--subscribe a=x"])
def test_an_option_for_queues_is_a_warning_for_consensus(
    mc_classify: Classify, option: str
) -> None:
    code, output = mc_classify(option, {"a.log": ["event=propose value=1", "event=decide value=1"]})
    assert (code, "do not apply to consensus" in output) == (0, True)


def test_a_subscription_to_an_absent_topic_stops_a_strict_run(mc_classify: Classify) -> None:
    logs = {"shop.log": ["sent 7 topic=orders"], "bill.log": ["got 7"], "mail.log": []}
    assert mc_classify(f"{QUEUE} --subscribe mail=sales", logs)[0] == 0
    assert mc_classify(f"{QUEUE} --subscribe mail=sales --strict")[0] == 14
    assert mc_classify(f"{QUEUE} --subscribe mail=sales --strict --allow untested")[0] == 0


@pytest.mark.parametrize(
    ("one", "other"),
    [
        (["INFO got 7", "INFO got 8"], ["DEBUG got 7", "DEBUG got 8"]),
        (["INFO got 7", "INFO got 8"], ['level=30 msg="got 7"', 'level=30 msg="got 8"']),
        (['severity=low msg="got 7"', 'severity=high msg="got 8"'], ["got 7", "got 8"]),
    ],
)
def test_the_levels_of_other_files_and_of_payloads_stop_only_a_strict_run(
    mc_classify: Classify, one: list[str], other: list[str]
) -> None:
    code, output = mc_classify(
        QUEUE, {"shop.log": ["sent 7", "sent 8"], "a.log": one, "b.log": other}
    )
    assert (code, "--ignore-key level" in output) == (0, True)
    assert mc_classify(f"{QUEUE} --strict")[0] == 14


@pytest.mark.parametrize("option", ["--message-key id", "--topic-key subject", "--ignore '*x=*'"])
def test_an_option_that_cannot_change_the_verdict_is_accepted(
    mc_classify: Classify, option: str
) -> None:
    taken = '{"msg": "got 7", "id": 7, "x": 1}'
    assert (
        mc_classify(f"{QUEUE} {option}", {"shop.log": ["sent 7 topic=a"], "a.log": [taken]})[0] == 0
    )


def test_a_redelivery_may_differ_in_its_duration(mc_classify: Classify) -> None:
    log = [f"{verb} 7 in {time}ms" for verb in ("sent", "got") for time in (3, 4)]
    assert mc_classify(f"{PATTERNS} --promises fifo", {"a.log": log})[0] == 0


@pytest.mark.parametrize("other", ["w[3]: INFO [a]", "w[2]: INFO [b]"])
def test_the_workers_of_a_journal_are_not_merged(mc_classify: Classify, other: str) -> None:
    log = journal("box shop[1]: INFO [a] sent 7", "box w[2]: INFO [a] got 7", f"box {other} got 7")
    assert mc_classify(f"{PATTERNS} {PROMISE} --process-key prefix --senders '*shop*'", log)[0] == 0


def test_a_source_that_logs_on_after_a_traceback_has_not_crashed(mc_classify: Classify) -> None:
    lines = ['shop-1 | {"msg": "sent 7"}', 'a-1 | {"msg": "got 7"}', f"db-1 | {TRACEBACK}"]
    assert mc_classify(QUEUE, {"all.log": [*lines, "db-1 | 12:00:01 ready"]})[0] == 0


@pytest.mark.parametrize(("source", "code"), [("db-1 | ", 0), ("a-1 | ", 14), ("", 14)])
def test_only_the_lines_of_an_excluded_source_need_no_allowance(
    mc_classify: Classify, source: str, code: int
) -> None:
    lines = ['shop-1 | {"msg": "sent 7"}', 'a-1 | {"msg": "got 7"}', "db-1 | up", f"{source}ready"]
    assert (
        mc_classify(f"{QUEUE} --strict --exclude '*'", {"all.log": lines, "mq.log": ["up"]})[0]
        == code
    )


def test_a_quiet_pass_states_each_assumption_once(mc_classify: Classify) -> None:
    logs = {"shop.log": ["sent 7"], "a.log": ["got 7"], "notes.md": ["x"]}
    assert mc_classify(f"{QUEUE} --quiet", logs)[1].count("sources without events") == 1


@pytest.mark.thorough
def test_specs_in_a_subfolder_are_found_beside_other_files(mc_classify: Classify) -> None:
    Path("specs").mkdir()
    spec = ["from modelcheck import Spec", "class Empty(Spec): pass"]
    assert (
        "Empty" in mc_classify("", {"README.md": [], "mkdocs.yml": [], "specs/empty.py": spec})[1]
    )


def test_a_journal_may_have_colours(mc_classify: Classify) -> None:
    log = journal("box shop[8]: sent 7", "box bill[7]: got 7", time=f"\x1b[2m{TIMES[0]}\x1b[0m")
    assert mc_classify(PREFIXED, log)[0] == 0


def test_a_code_location_does_not_make_another_source(mc_classify: Classify) -> None:
    lines = ["12:00:01 INFO [shop] [app.py:3] sent 7", "12:00:02 INFO [bill] [app.py:9] got 7"]
    crash = f"ERROR [bill] [app.py:12] {TRACEBACK}"
    assert mc_classify(PREFIXED, {"all.log": [*lines, crash]})[0] == 0
