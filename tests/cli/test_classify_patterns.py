"""`mc classify --broadcast --deliver` on a program's own logs.  Expectations are found by hand."""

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

TIME = "2026-03-01 12:00:00"
STANDARD = f"{TIME},123 INFO app: %s"
LAYOUTS = [
    "%s",
    "INFO:root:%s",
    STANDARD,
    f"{TIME},123 - app - INFO - %s",
    f"{TIME},123 INFO app %s",
    f"{TIME}.123 | INFO     | __main__:run:13 - %s",
    f"[{TIME},123: INFO/MainProcess] %s",
    f"\x1b[2m{TIME}\x1b[0m [info     ] \x1b[1m%s\x1b[0m",
    "Mar  1 12:00:00 host app[41]: %s",
    '{"level": "INFO", "message": "%s"}',
    '{"level": "info", "event": "%s"}',
    '{"message": "%s", "event": {"kind": "event"}}',
    '{"text": "", "record": {"extra": {}, "message": "%s", "time": {"repr": "2026-03-01"}}}',
    'level=info msg="%s"',
]
SENT = "sent order 1;sent order 2"
ORDERS = "--broadcast 'sent order {message}' --deliver 'processed order {message}'"
QUEUE = "--senders shop --promises exactly-once,fifo --complete"
TRACEBACK = """Traceback (most recent call last):
  File "app.py", line 3, in run
    log.info(f"processed order {order}")
ValueError: no order"""


@pytest.fixture
def mc_classify(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, mc: Mc, write: Write) -> Classify:
    monkeypatch.chdir(tmp_path)

    def call(options: str, layout: str = STANDARD, **logs: str) -> tuple[int, str]:
        for name, messages in logs.items():
            lines = (layout % message + "\n" for message in messages.split(";"))
            write(f"{name}.log", "".join(lines))
        done = mc(f"classify . {options}")
        return done.code, done.flat

    return call


@pytest.mark.parametrize("layout", LAYOUTS)
def test_templates_and_names_are_found_in_each_layout(mc_classify: Classify, layout: str) -> None:
    taken = "started;processed order 1 in 3ms;not processed order 2;processed order 2 in 4ms"
    assert mc_classify(f"{ORDERS} {QUEUE}", layout, shop=SENT, worker=taken)[0] == 0
    assert (
        mc_classify(f"{ORDERS} {QUEUE}", layout, worker=f"{taken};processed order 2 in 1ms")[0]
        == 12
    )
    names = f"--broadcast put --deliver 'job done' --message-key id {QUEUE}"
    taken = "job done id=1 ms=3;job done badly id=2"
    assert mc_classify(names, layout, shop="put id=1;put id=2", worker=taken)[0] == 12
    assert mc_classify(names, layout, worker=f"{taken};job done (id=2, ms=4)")[0] == 0


@pytest.mark.parametrize(
    ("line", "options", "code", "text"),
    [
        ("processed order 2 failed", "", 2, "matches both"),
        ("processed order 2 failed", "--ignore '*failed'", 12, "has not"),
        ("again processed order 2", "", 2, "matches both"),
        ("failed: processed order 2", "", 2, "matches both"),
        ("again processed order 2", "--deliver 'again processed order {message}'", 0, "kept"),
        ("unprocessed order 2", "", 12, "unprocessed order * (1)"),
        ("Processed order 2.", "", 0, "kept"),
        ("processed order '2'", "", 0, "kept"),
        (f"crashed\n{TRACEBACK}", "", 12, "has not"),
        ("order 2 was half done", "--deliver 'order {message} done'", 2, "for the ID"),
        ("processed order 2", "--deliver handled", 2, "matches no line"),
        ("processed order 2", "--deliver '{message}'", 2, "has no word"),
    ],
)
def test_a_doubtful_match_is_never_silent(
    mc_classify: Classify, line: str, options: str, code: int, text: str
) -> None:
    found, output = mc_classify(
        f"{ORDERS} {QUEUE} {options}", shop=SENT, a=f"processed order 1;{line}"
    )
    assert (found, text in output) == (code, True), output


def test_a_name_in_an_argument_is_not_taken_for_the_event(mc_classify: Classify) -> None:
    log = "event=put message=1;event=put message=2;event=failed action=deliver message=1"
    options = "--broadcast put --promises validity --complete"
    assert mc_classify(options, "%s", a=f"{log};event=deliver message=2")[0] == 12
    code, output = mc_classify(f"{options} --deliver deliver")
    assert (code, "matches both the key" in output) == (2, True)


def test_the_help_for_a_log_without_events_names_its_messages(mc_classify: Classify) -> None:
    code, output = mc_classify(QUEUE, shop=SENT, worker="processed order 1")
    assert (code, ORDERS in output) == (14, True)


def test_a_prefix_is_suggested_and_shows_a_process_that_delivers_nothing(
    mc_classify: Classify,
) -> None:
    log = "[b] Starting: now;[shop] sent order 1;[a] processed order 1"
    code, output = mc_classify(f"{ORDERS} {QUEUE}", f"{TIME} INFO %s", all=log)
    assert (code, "give --process-key prefix" in output) == (2, True)
    code, output = mc_classify(f"{ORDERS} {QUEUE} --process-key prefix")
    assert (code, "but b has not" in output) == (12, True)


def test_a_duplicate_of_merged_processes_is_no_violation(mc_classify: Classify) -> None:
    log = "event=deliver message=x node=a;event=deliver message=x node=b"
    assert mc_classify("--promises at_most_once", "%s", all=log)[0] == 14
    assert mc_classify("--promises at_most_once --process-key node")[0] == 0
    assert mc_classify("--promises at_most_once --process-by-file")[0] == 12


@pytest.mark.thorough
def test_the_api_takes_patterns_and_the_nested_keys_of_loguru(tmp_path: Path) -> None:
    record = {"extra": {"seq": 1}, "message": "got", "time": {"repr": TIME}}
    (tmp_path / "a.log").write_text(f"{json.dumps({'text': '', 'record': record})}\n" * 2)
    options = {"message_key": "record.extra.seq", "deliver": "got"}
    assert classify(tmp_path, promises=["at_most_once"], **options).exit_code == 12


@pytest.mark.parametrize(
    ("pattern", "log", "code", "text"),
    [
        ("got {message}", "got 1 failed;got 2 failed", 2, "reports a failure"),
        ("got {message}", "got 1 status=ok;got 2 status=failed", 2, "reports a failure"),
        ("got {message} *", "got 1 in 3ms;got 2 failed", 2, "reports a failure"),
        ("got {message} in {ms}", "got 1 in 3ms;got 1 (redelivered)", 2, "repeated delivery"),
        ("processed {message}", "processed 1;reprocessed 1", 2, "repeated delivery"),
        ("got {message} in {ms}", "got 1 in 3;got 2 in 3;got 2 again, skipped", 0, "resembles"),
        ("got {message} *", "got 1 in 3ms;got 2, at last;got 2", 12, 'delivered "2" twice'),
        ("got {message}*", "got 11 x;got 12 y", 12, 'delivered "11"'),
        ("got {message}", "got eu 1;got eu 2", 2, "for the ID"),
        ("got {message}", "got (7, 1);got (7, 1)", 12, '"(7, 1)" twice'),
        ("got {message}", "got 1,ms=3;got 2,ms=4", 0, "kept"),
        ("got {message}", "got 1\x1b[K;got 2", 0, "kept"),
        ("{message} done", "a:1 done;a:1 done", 12, '"a:1" twice'),
        ("got {message}", "Job('a') got 1;Job('b') got 2", 0, "kept"),
        ("got {message} as {message}", "got 1 as 2;got 2 as 1", 2, "twice"),
        ("got {message} a * b * c * d", "got 1 a x b x c x d;" + "got a b c " * 80, 12, "has not"),
    ],
    ids=lambda value: str(value)[:30],
)
def test_a_pattern_takes_whole_ids_and_hides_no_failure_or_repetition(
    mc_classify: Classify, pattern: str, log: str, code: int, text: str
) -> None:
    options = f"--broadcast 'sent order {{message}}' --deliver '{pattern}' {QUEUE}"
    found, output = mc_classify(options, shop=SENT, worker=log)
    assert (found, text in output) == (code, True), output


@pytest.mark.parametrize("layout", LAYOUTS)
def test_an_id_may_start_the_message(mc_classify: Classify, layout: str) -> None:
    options = f"--broadcast 'sent order {{message}}' --deliver '{{message}} done' {QUEUE}"
    assert mc_classify(options, layout, shop=SENT, worker="1 done;2 done")[0] == 0


def test_json_may_have_colours_but_no_events_in_plain_text(mc_classify: Classify) -> None:
    log = r"processed order \u001b[1m1\u001b[0m;processed order 2"
    assert mc_classify(f"{ORDERS} {QUEUE}", '{"message": "%s"}', shop=SENT, worker=log)[0] == 0
    with Path("worker.log").open("a", encoding="utf-8") as file:
        file.write("INFO app: processed order 2\n")
    code, output = mc_classify(f"{ORDERS} {QUEUE}")
    assert (code, "plain text among" in output) == (2, True)
    assert mc_classify(f"{ORDERS} {QUEUE} --ignore 'INFO app:*'")[0] == 0


def test_a_delivery_whose_status_is_a_failure_is_not_counted_silently(
    mc_classify: Classify,
) -> None:
    log = "event=put message=1;event=done status=failed message=1;event=put message=2"
    options = "--broadcast put --deliver done --promises validity --complete"
    code, output = mc_classify(options, "%s", a=f"{log};event=done status=ok message=2")
    assert (code, "--ignore status=failed" in output) == (2, True)
    assert mc_classify(f"{options} --ignore status=failed")[0] == 12


@pytest.mark.parametrize(("taken", "code"), [("12", 0), ("122", 12)])
def test_options_that_name_files_override_a_pid_that_the_files_share(
    mc_classify: Classify, taken: str, code: int
) -> None:
    layout = '{"levelname": "INFO", "process": 8269, "message": "%s"}'
    worker = ";".join(f"processed order {number}" for number in taken)
    status, output = mc_classify(f"{ORDERS} {QUEUE}", layout, shop=SENT, worker=worker)
    assert (status, "each file's name is its process" in output) == (code, True)
    assert "is a process of its own" not in output
    assert mc_classify(f"{ORDERS} {QUEUE} --process-key process")[0] == 2


@pytest.mark.parametrize(
    ("worker", "idle", "code"),
    [
        ("w1", "pika.adapters.connection", 0),
        ("w1", "w2", 12),
        ("app.mail", "app.audit", 12),
        ("mailer", "audit.service", 12),
        ("mailer", "audit.example.com", 12),
        ("kafka.mail", "kafka.audit", 12),
    ],
)
def test_a_library_logger_in_the_prefix_is_not_a_silent_receiver(
    mc_classify: Classify, worker: str, idle: str, code: int
) -> None:
    lines = f"[shop] sent order 1;[{idle}] connection lost;[{worker}] processed order 1"
    status, output = mc_classify(
        f"{ORDERS} {QUEUE} --process-key prefix", f"{TIME} INFO %s", app=lines
    )
    assert (status, "is taken for a library's logger" in output) == (code, code == 0)


@pytest.mark.parametrize("option", ["--group 'kafka.*'", "--subscribe kafka.audit=x"])
def test_a_prefix_that_an_option_names_is_not_a_library_logger(
    mc_classify: Classify, option: str
) -> None:
    lines = "[shop] event=broadcast message=1 topic=x;[kafka.audit] event=start"
    lines += ";[w1] event=deliver message=1"
    assert (
        mc_classify(f"{QUEUE} --process-key prefix {option}", f"{TIME} INFO %s", app=lines)[0] == 12
    )


def suggested(output: str, option: str) -> str:
    """Return every use of `option` that the output suggests, as a user would paste them."""
    found = re.findall(rf"{option} (?:(?:'[^']*'|\"'\")+|[^\s;`]*[^\s;,`])", output)
    assert found, output
    return " ".join(found)


@pytest.mark.parametrize(
    "line",
    [
        "%s processed order %d",
        "%s:root:processed order %d",
        f"{TIME} [%s ] processed order %d",
        'level=%s msg="processed order %d"',
        '{"level": "%s", "msg": "processed order %d"}',
    ],
)
def test_the_matches_of_a_pattern_have_one_level(mc_classify: Classify, line: str) -> None:
    worker = ";".join(line % it for it in [("INFO", 1), ("ERROR", 2)])
    code, output = mc_classify(f"{ORDERS} {QUEUE}", "%s", shop=SENT, worker=worker)
    assert (code, "`INFO`" in output, "`ERROR`" in output) == (2, True, True), output
    assert "--ignore level=ERROR" in output
    assert mc_classify(f"{ORDERS} {QUEUE} --ignore level=ERROR")[0] == 12
    assert mc_classify(f"{ORDERS} {QUEUE} --strict {suggested(output, '--ignore-key')}")[0] == 0


@pytest.mark.parametrize(
    "worker",
    [
        'processed order 1;processed order 2 err="no route"',
        'msg="processed order 1";msg="processed order 2" err=refused',
        '{"msg": "processed order 1"};{"msg": "processed order 2", "ctx": {"err": 5}}',
    ],
)
def test_a_difference_in_keys_alone_is_a_warning(mc_classify: Classify, worker: str) -> None:
    code, output = mc_classify(f"{ORDERS} {QUEUE}", "%s", shop=SENT, worker=worker)
    assert (code, "warning" in output, "err`" in output) == (0, True, True), output
    strict = f"{ORDERS} {QUEUE} --strict"
    assert mc_classify(strict)[0] == 14
    assert mc_classify(f"{strict} {suggested(output, '--ignore')}")[0] == 12
    assert mc_classify(f"{strict} {suggested(output, '--ignore-key')}")[0] == 0


@pytest.mark.parametrize(
    ("pattern", "good", "bad"),
    [
        ("got {message}", "got %d status 200", "got %d status 500"),
        ("got {message}", "got %d 'ack'", "got %d 'nack'"),
        ("got {message}", "200 got %d", "500 got %d"),
        ("got {message} *", "got %d", "got %d but lost it"),
        ("got {message} *", "got %d ok=true", "got %d ok=false"),
        ("got {message} status *", "got %d status 200", "got %d status 500"),
        ("* got {message}", "really got %d", "almost got %d"),
    ],
)
def test_a_strict_pass_discards_no_text_with_few_values(
    mc_classify: Classify, pattern: str, good: str, bad: str
) -> None:
    options = f"--broadcast 'sent order {{message}}' --deliver '{pattern}' {QUEUE}"
    assert mc_classify(f"{options} --strict", shop=SENT, worker=f"{good % 1};{good % 2}")[0] == 0
    assert mc_classify(options, worker=f"{good % 1};{bad % 2}")[0] == 0
    code, output = mc_classify(f"{options} --strict")
    assert code == 14
    assert mc_classify(f"{options} --strict {suggested(output, '--ignore')}")[0] == 12
    assert mc_classify(f"{options} --strict {suggested(output, '--ignore-key')}")[0] == 0


@pytest.mark.parametrize("layout", [STANDARD, '{"message": "%s"}'])
@pytest.mark.parametrize(
    "line",
    [
        "already got 2 in 3",
        "got 2 again, skipped;got 2 [twice] n=1",
        "got 2",
        "not sent order 3",
    ],
)
def test_a_strict_pass_skips_only_near_misses_that_the_user_dismissed(
    mc_classify: Classify, layout: str, line: str
) -> None:
    options = f"--broadcast 'sent order {{message}}' --deliver 'got {{message}} in *' {QUEUE}"
    assert mc_classify(options, layout, shop=SENT, worker=f"got 1 in 3;got 2 in 3;{line}")[0] == 0
    code, output = mc_classify(f"{options} --strict")
    assert code == 14
    assert mc_classify(f"{options} --strict {suggested(output, '--ignore')}")[0] == 0


@pytest.mark.parametrize("layout", LAYOUTS)
def test_a_message_may_be_the_rest_of_the_line(mc_classify: Classify, layout: str) -> None:
    one, other = "STATE x:1;STATE x:1 y:5 or not", "STATE x:1;STATE x:1 z:2 or not"
    rest = "--deliver 'STATE {message...}'"
    code, output = mc_classify(
        "--deliver 'STATE {message}' --promises total", layout, a=one, b=other
    )
    assert (code, rest in output) == (2, True), output
    code, output = mc_classify("--deliver 'STATE {message} *' --promises total")
    assert (code, "{message...}" in output) == (14, True), output
    assert mc_classify(f"{rest} --promises total")[0] == 12
    assert mc_classify(f"{rest} --promises total --strict", layout, b=one)[0] == 0


def test_nothing_follows_the_rest_of_the_line(mc_classify: Classify) -> None:
    code, output = mc_classify("--deliver '{message...} done'", a="a b done")
    assert (code, "the rest of the line" in output) == (2, True)


@pytest.mark.parametrize(
    ("layout", "options"),
    [
        ("got set x %s", "--deliver 'got {message}'"),
        ("got 7 term=%s", "--deliver 'got {message}'"),
        ("event=deliver message=set term=%s", ""),
    ],
)
def test_no_order_passes_on_ids_that_repeat_because_they_are_cut(
    mc_classify: Classify, layout: str, options: str
) -> None:
    code, output = mc_classify(f"{options} --promises total", layout, a="1;2", b="2;1")
    assert code == 14
    assert mc_classify(f"{options} --promises total {suggested(output, '--ignore-key')}")[0] == 0


def test_a_repeated_id_is_cut_only_if_its_broadcasts_differ_likewise(mc_classify: Classify) -> None:
    options = f"{ORDERS} --senders shop --promises fifo"
    worker = "processed order 1 part 4;processed order 1 part 3"
    assert mc_classify(options, shop="sent order 1 try 1;sent order 1 try 2", worker=worker)[0] == 0
    assert mc_classify(options, shop="sent order 1 part 3;sent order 1 part 4")[0] == 14


def test_a_key_named_level_may_be_part_of_a_value(mc_classify: Classify) -> None:
    layout = "event=decide value=set level=%s"
    assert mc_classify("--promises agreement", layout, a="1", b="2")[0] == 14
    assert mc_classify("--promises agreement", layout, a="info", b="debug")[0] == 0


@pytest.mark.parametrize(
    "layout",
    [
        '{"name": "%s", "id": 7}',
        '{"msg": "span", "span": {"name": "%s"}, "id": 7}',
        'id=7 name="%s"',
    ],
)
def test_the_help_names_the_key_that_a_pattern_matches(mc_classify: Classify, layout: str) -> None:
    options = f"--broadcast put --deliver took --message-key id {QUEUE}"
    code, output = mc_classify(options, layout, shop="put", worker="took")
    assert (code, "matches no line" in output) == (2, False)
    assert mc_classify(f"{options} {suggested(output, '--event-key')}")[0] == 0


@pytest.mark.parametrize(
    ("line", "options", "reason"),
    [
        ("got 1", "--deliver got", "whole message"),
        ("not got 1", "--deliver 'got {message}'", "negation"),
        ("got 1", "--deliver 'got {message}' --ignore 'got*'", "--ignore"),
        ("got 1", "--deliver 'got {message}' --broadcast 'got {message}'", "another pattern"),
        ("got: 1", "--deliver 'got {message}'", "app: got: 1`"),
        ("print('got 1')", "--deliver 'got {message}'", "source code"),
    ],
)
def test_a_pattern_without_events_is_told_where_its_text_is(
    mc_classify: Classify, line: str, options: str, reason: str
) -> None:
    code, output = mc_classify(options, a=f"started;{line}")
    assert (code, "a.log:2" in output, reason in output) == (2, True, True), output
    assert "matches no line" not in output


@pytest.mark.parametrize("pattern", ["* processed {message}", "order *processed {message}"])
def test_a_wildcard_does_not_swallow_a_negation(mc_classify: Classify, pattern: str) -> None:
    options = f"--broadcast 'sent order {{message}}' --deliver '{pattern}' {QUEUE}"
    taken = "order was processed 1;order was not processed 2"
    assert mc_classify(options, shop=SENT, worker=taken)[0] == 12
    assert mc_classify(options, worker=f"{taken};order was processed 2")[0] == 0


def test_a_key_that_contains_the_verb_does_not_hide_a_negation(mc_classify: Classify) -> None:
    patterns = "--broadcast 'sent order {message}' --deliver '{process} * process {message}'"
    taken = "worker did process 1;worker did not process 2"
    assert mc_classify(f"{patterns} {QUEUE}", shop=SENT, worker=taken)[0] == 12


@pytest.mark.parametrize(
    ("lead", "text"),
    [
        ("retry=*", "retry=never"),
        ("*", "queue retry-never"),
        ("[*]", "[never]"),
        ("cached: *,", "cached: not yet,"),
        ("* seen,", "already seen,"),
    ],
)
def test_a_negation_of_something_else_leaves_the_event(
    mc_classify: Classify, lead: str, text: str
) -> None:
    options = f"--broadcast 'sent order {{message}}' --deliver '{lead} processed {{message}}'"
    taken = f"{text} processed 1;{text} processed 2"
    assert mc_classify(f"{options} {QUEUE}", shop=SENT, worker=taken)[0] == 0
    assert mc_classify(f"{options} {QUEUE}", worker=f"{taken};{text} processed 2")[0] == 12


def test_a_leading_capture_with_a_dotted_key_takes_one_word(mc_classify: Classify) -> None:
    patterns = "--broadcast 'sent order {a.b}' --deliver '{a.b...} done' --message-key a.b"
    options = f"{patterns} {QUEUE} --strict"
    assert mc_classify(options, shop=SENT, worker="1 done;2 done")[0] == 0
    assert mc_classify(options, worker="x1 1 done;x2 2 done")[0] == 14
