"""Logs that Python's `logging` and `csv` write are read as meant, or refused with the cause."""

from __future__ import annotations

import csv
import json
import logging
from contextlib import closing
from pathlib import Path

import pytest
from support.documents.json_schema import schema_errors

from modelcheck.conformance.reading import files
from modelcheck.limits import TimeLimitExceeded

FIFO = "classify logs --senders shop --promises fifo_order"
SPEC = """
from modelcheck.lang import Spec, Symmetric, action, init, require

class Worker(Symmetric, size=2): ...

class Jobs(Spec):
    busy: set[Worker]

    @init
    def start(self) -> None:
        self.busy = set()

    @action(by="w")
    def take(self, w: Worker, urgent: bool) -> None:
        require(w not in self.busy and not urgent)
        self.busy.add(w)

    @action
    def evict(self, w: Worker) -> None:
        self.busy.discard(w)
"""


@pytest.fixture(autouse=True)
def output_of(tmp_path, monkeypatch, mc, write):
    monkeypatch.chdir(tmp_path)
    Path("logs").mkdir()
    write("jobs.py", SPEC)

    def command(arguments: str, code: int) -> str:
        done = mc(*arguments.split())
        assert done.code == code, done.text
        return done.text

    return command


def log(name: str, *messages: object, layout: str = logging.BASIC_FORMAT) -> str:
    path = Path("logs", f"{name}.log")
    path.parent.mkdir(exist_ok=True)
    with closing(logging.FileHandler(path, "w", "utf-8")) as handler:
        handler.setFormatter(logging.Formatter(layout))
        for message in messages:
            handler.handle(logging.LogRecord("app.db", logging.INFO, "a.py", 7, message, (), None))
    return str(path)


def table(name: str, *rows: tuple[str, str]) -> None:
    with Path("logs", f"{name}.csv").open("w", newline="") as file:
        csv.writer(file).writerows(rows)


def events(name: str, messages: str) -> list[str]:
    return [f"event={name} message={message}" for message in messages]


@pytest.mark.parametrize(
    "layout",
    [
        logging.BASIC_FORMAT,
        "%(message)s",
        "%(asctime)s:%(levelname)s:%(message)s",
        "%(asctime)s - %(name)s - %(levelname)s - %(message)s",
        "%(asctime)s-%(levelname)s-%(name)s-%(message)s",
        "%(asctime)s|%(levelname)-8s|%(message)s",
        "%(asctime)s,%(levelname)s,%(message)s",
        "[%(asctime)s][pid=%(process)d]%(message)s",
        "%(asctime)s process=mail %(levelname)s %(name)s: %(message)s",
        "time=%(asctime)s level=%(levelname)s %(message)s",
    ],
)
def test_the_layout_of_a_logger_changes_no_event(layout):
    for line in (
        "event=deliver message=%s",
        "message=%s event=deliver",
        "event=   deliver  message=%s",
        "event=deliver, message=%s, n=1",
        "event=deliver | message=%s",
        '{"event": " deliver ", "message": "%s"}',
    ):
        values = ["a", "set x  1", "b'c d'", "('e', 1)", "it's so", "{'f': 1}", "my value"]
        path = log("mail", "starting up", *(line % it for it in values), layout=layout)
        (file,) = files.read_logs([path])
        found = [(it.process, it.name, it.fields["message"]) for it in file.entries]
        assert found == [("mail", "deliver", value) for value in values], line


def test_values_that_differ_after_a_space_differ(output_of):
    for node in "12":
        log(node, f"event=propose value=set x {node}", f"event=decide value=set x {node}")
    assert "unquoted `value`" in output_of("classify logs --promises agreement", 12)


def test_words_that_may_be_a_remark_are_refused(output_of):
    log("shop", *events("broadcast", "a"))
    for line in ("event=deliver message=a again", "event=deliver failed message=a"):
        log("mail", *events("deliver", "a"), line)
        assert "mail.log:2" in output_of(FIFO, 2)
    log("mail", "process=m got event=deliver message=a", "process=m saw event=deliver message=a")
    assert "quote" in output_of(FIFO, 2)


@pytest.mark.parametrize("value", ["a", "order 1"])
@pytest.mark.parametrize(
    "suffix", [" (app.py:1%d)", " app:%d", " [w%d]", " - f%d", " 2024-05-01 12:00:0%d", "; try %d"]
)
def test_a_suffix_hides_no_duplicate(output_of, value, suffix):
    log("mail", *(f"event=deliver message={value}{suffix % it}" for it in (1, 2)))
    assert f"could be `{value}` or" in output_of("classify logs --promises no_duplication", 2)


@pytest.mark.parametrize(
    ("line", "code", "cause"),
    [
        ("deliver message=%s", 2, "event=deliver"),
        ("Deliver: n=1 message=%s", 2, "event=deliver"),
        ('deliver {"message": "%s"}', 2, "event=deliver"),
        ("message=%s event=deliver (app.py:12)", 2, "could be `deliver`"),
        ("event=deliver ok message=%s", 2, "could be `deliver`"),
        ('{"event": "deliver", "message": "%s"}', 12, "not FIFO"),
        ('{"event": "deliver", "message": "%s"} (app.py:12)', 12, "not FIFO"),
        ("cannot deliver message=%s", 0, "mail"),
    ],
)
def test_no_consumer_is_lost_to_its_format(output_of, line, code, cause):
    log("shop", *events("broadcast", "ab"))
    log("billing", *events("deliver", "ab"), "deliver message=b")
    log("mail", line % "b", line % "a")
    assert cause in output_of(FIFO, code)


@pytest.mark.parametrize(
    ("value", "is_noted"),
    [("set x=", True), ("put k=x v=", True), ("'set' x=", False), ("set time=", False)],
)
def test_pairs_that_may_be_part_of_a_value_are_reported(output_of, value, is_noted):
    for node in "12":
        log(node, *(f"event={name} value={value}{node}" for name in ("propose", "decide")))
    for report in ("", "--report github -o -"):
        output = output_of(f"classify logs --promises agreement {report}", 14 if is_noted else 0)
        assert ("quote the value" in " ".join(output.split())) == is_noted


@pytest.mark.thorough
@pytest.mark.parametrize("text", ["[]", "INFO-", " ", '\\"'])
def test_a_long_line_is_read(text):
    text *= 100_000
    (file,) = files.read_logs([log("a", f"{text}=", f"event=take note=x{text}y n=1")])
    assert len(file.entries) == 1


def test_a_remark_after_every_delivery_is_refused(output_of):
    log("mail", *events("deliver ok", "aa"))
    assert "could be `deliver`" in output_of("classify logs", 2)


def test_a_word_that_names_a_parameter_is_a_flag(output_of):
    log("a", "event=take w=a note=x", "event=take w=b note=x y")
    output_of("conform jobs.py logs", 0)
    log("a", "event=take w=a urgent")
    output_of("conform jobs.py logs", 12)


def test_a_logged_dict_is_refused_with_the_fix(output_of):
    log("shop", *events("broadcast", "ab"))
    log("mail", {"message": "b", "event": "deliver"})
    assert "json.dumps" in output_of(FIFO, 2)


def test_a_function_maps_its_event_in_any_case(output_of):
    Path("rules.py").write_text(
        "from jobs import *\nfrom modelcheck.logs import Log, step\nlog = Log(Jobs)\n"
        "@log.event\ndef take(who: Worker): return step(Jobs.take, who, True)\n"
    )
    log("a", "event=TAKE")
    output_of("conform jobs.py logs --map rules.py", 12)


@pytest.mark.thorough
def test_a_cell_may_be_long_and_a_name_padded(output_of):
    limit = csv.field_size_limit()
    table("shop", ("event", "message"), ("broadcast", "a"), ("broadcast", "b" * 2 * limit))
    table("mail", ("event", "message"), ("Deliver ", "b" * 2 * limit), ("DELIVER\t", "a"))
    output_of(FIFO, 12)
    assert csv.field_size_limit() == limit


@pytest.mark.parametrize("key", ["event", "kind"])
def test_an_empty_table_is_a_process(output_of, key):
    table("shop", (key, "message"), ("broadcast", "a"))
    table("billing", (key, "message"), ("deliver", "a"))
    table("mail")
    output_of(f"classify logs --senders shop --complete --promises validity --event-key {key}", 12)


def test_each_process_may_have_a_folder(output_of):
    log("shop/app", *events("broadcast", "ab"))
    log("mail/app", *events("deliver", "ba"))
    assert "not FIFO" in output_of("classify logs", 0)
    for report in ("app.log", "report.json"):
        output_of(f"{FIFO} --report json -o logs/mail/{report}", 2)
    Path("logs/notes.txt").write_text("second run\n")
    output_of(FIFO, 12)
    log("mail/other")
    Path("logs/notes.txt").unlink()
    assert "logs/*/app.log" in output_of(FIFO, 2)


def test_folders_of_earlier_runs_are_listed_and_not_read(output_of):
    for name in ("a", "old/a", "older/a"):
        log(name, "event=take w=a")
    assert "subfolders: 2" in output_of("conform jobs.py logs", 0)


@pytest.mark.parametrize("text", ["\u2028".encode(), "\x85".encode(), b"\xe9", rb"\u000b"])
def test_log_text_stays_within_its_annotation(output_of, monkeypatch, text):
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "summary.md")
    line = b'{"event": "%s", "process": "TEXT", "message": "TEXT"}\n'
    line = line.replace(b"TEXT", text + b"::notice::x")
    Path("logs/a.log").write_bytes(line % b"broadcast" + line % b"deliver" * 2)
    Path("b.log").write_bytes(line % b"take" * 2)
    for command in ("classify logs --promises no_duplication", "conform jobs.py b.log"):
        (annotation,) = output_of(f"{command} --report github -o -", 12).splitlines()
        assert annotation.isascii()


@pytest.mark.parametrize("command", ["conform jobs.py", "classify"])
@pytest.mark.parametrize(("error", "why"), [(MemoryError, "memory"), (TimeLimitExceeded, "time")])
def test_a_limit_while_reading_is_inconclusive(output_of, monkeypatch, command, error, why):
    def reach_limit(_path):
        raise error

    monkeypatch.setattr(files, "_read_lines", reach_limit)
    report = json.loads(output_of(f"{command} {log('a')} --json", 20).splitlines()[0])
    assert report["reason"] == why
    assert not schema_errors(report)


def test_the_process_of_an_event_is_its_declared_actor(output_of):
    log("a", "event=take process=a w=a", "event=take process=host w=b", "event=evict process=a w=b")
    output_of("conform jobs.py logs", 0)
    log("a", "event=take process=a w=a", "event=take process=a w=b")
    assert "a.log:2" in output_of("conform jobs.py logs", 2)
    output_of("conform jobs.py logs --process-key w", 0)


@pytest.mark.thorough
def test_a_step_belongs_to_its_own_process(output_of):
    body = "\n    @process\n    def {}(self):\n        yield '{}'\n        self.busy = set()\n"
    spec = SPEC.replace("init, ", "init, process, ")
    Path("jobs.py").write_text(spec + body.format("writer", "put") + body.format("reader", "get"))
    log("a", "event=put process=writer", "event=get process=main")
    output_of("conform jobs.py logs", 0)
    log("a", "event=put process=reader")
    assert "`writer`" in output_of("conform jobs.py logs", 2)
