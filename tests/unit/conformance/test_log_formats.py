"""Other loggers' formats give the entries of JSON lines, and what is inferred is reported."""

from __future__ import annotations

import gzip
import json
from pathlib import Path

import pytest

from modelcheck.conformance.reading.files import find_logs, read_logs
from modelcheck.conformance.reading.times import find_unit, to_nanoseconds
from modelcheck.conformance.request import LogKeys
from modelcheck.logs.entries import CallStatus, LogFile, Skip
from modelcheck.source.diagnostic import ConfigError

TIME = "2024-05-01T12:00:00Z"
TIME_S = 1_714_564_800
RUN = [("take", "a"), ("give", "b")]


def docker(text: str) -> str:
    return json.dumps({"log": text, "stream": "stdout", "time": TIME})


LOGURU = (
    '{"text": "x", "record": {"extra": {"n": "NODE"}, "message": "EVENT", "process": {"id": 7},'
    ' "time": {"repr": "2024-05-01 12:00:00+00:00", "timestamp": 1714564800.0}}}'
)
FORMATS = {
    "structlog": '{"n": "NODE", "event": "EVENT", "timestamp": "TIME"}',
    "structlog key-value": "n='NODE' event='EVENT' timestamp='TIME'",
    "structlog console": "\x1b[2mTIME\x1b[0m [info     ] EVENT          [app.db] n=NODE",
    "zap": '{"level":"info","ts":1714564800.0,"msg":"EVENT","n":"NODE"}',
    "zap console": 'TIME\tINFO\tapp/main.go:12\tEVENT\t{"n": "NODE"}',
    "zap in compose": 'app-1  | {"ts":1714564800,"msg":"EVENT","n":"NODE"}',
    "loguru": LOGURU,
    "logfmt": 'time="TIME" level=info msg=EVENT n=NODE note="a \\"b\\" n=c"',
    "logfmt after a prefix": "TIME [info] event=EVENT n=NODE",
    "docker": docker('{"event": "EVENT", "n": "NODE"}\n'),
    "docker with logfmt": docker("event=EVENT n=NODE\n"),
    "docker with a split line": docker('{"event": "EVENT",') + "\n" + docker('"n": "NODE"}\n'),
    "containerd": 'TIME stdout F {"event": "EVENT", "n": "NODE"}',
}
TABLES = {
    "comma": ("event,n,time\n", "EVENT,NODE,TIME"),
    "semicolon": ("event;n;time;note\n", "EVENT;NODE;TIME;1,5"),
    "tab": ("n\tevent\ttime\n", "NODE\tEVENT\tTIME"),
    "padded pipe": ("event | n | time\n", "EVENT | NODE | TIME"),
    "declared separator": ("sep=^\nevent^n^time\n", "EVENT^NODE^TIME"),
    "title": ("Run 7, event, log;;\n\nEvent;N;Timestamp\n", "EVENT;NODE;TIME"),
    "quoted": ('"event","n","time","note"\n', '"EVENT","NODE","TIME","a ""b""\nevent,c"'),
    "empty rows and columns": ("event,n,time,,\n", "EVENT,NODE,TIME,,\n,,,,\n \t"),
    "typed by hand": ("note,event,n,time\n", '"a\nb", EVENT, NODE, TIME'),
}
SAVED = {
    "unix": str.encode,
    "no last ending": lambda text: text.rstrip("\n").encode(),
    "notepad": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "powershell": lambda text: text.replace("\n", "\r\n").encode("utf-16"),
    "macintosh": lambda text: text.replace("\n", "\r").encode(),
}


@pytest.fixture(autouse=True)
def in_scratch_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def render(line: str, header: str = "") -> str:
    lines = (line.replace("EVENT", event).replace("NODE", node) for event, node in RUN)
    return (header + "".join(f"{each}\n" for each in lines)).replace("TIME", TIME)


def read(content: str | bytes, parser=None, **keys: str) -> LogFile:
    Path("x.log").write_bytes(content.encode() if isinstance(content, str) else content)
    return read_logs(["x.log"], parser, LogKeys(**keys))[0]


def read_folder(files: dict[str, str]) -> list[LogFile]:
    for name, text in files.items():
        Path(name).write_bytes(gzip.compress(text.encode()) if ".gz" in name else text.encode())
    return read_logs(find_logs(["."])[0])


def event(name: str, **fields: object) -> str:
    return json.dumps({"event": name, **fields}) + "\n"


@pytest.mark.parametrize("name", [*FORMATS, *TABLES])
def test_each_format_gives_the_same_events_however_it_is_saved(name):
    header, line = TABLES.get(name) or ("", FORMATS[name])
    for how, save in SAVED.items():
        file = read(save(render(line, header)))
        assert [(each.name, each.fields["n"]) for each in file.entries] == RUN, how
        times = to_nanoseconds([each.time for each in file.entries])
        assert (times, file.is_truncated) == ([TIME_S * 10**9] * 2, False), how


def test_a_row_is_at_its_first_line():
    header, line = TABLES["quoted"]
    assert [each.line for each in read(render(line, header)).entries] == [2, 4]


@pytest.mark.parametrize(
    ("content", "line"),
    [
        ("event,n\ntake,a,b\n", 2),
        ("event,n,m\ntake,a,1\ntake,a", 3),
        ('event,n\ntake,"a\ngive,b\n', 2),
        ("event,n,n\ntake,a,b\n", 1),
        ('event=take n="a\nevent=give\n', 1),
        ("event=take n=a event=give n=b\n", 1),
        ("event=take\nwaiting for event=give\n", 2),
        ('{"msg": "take"}\n{"msg": "gi\n{"msg": "take"}\n', 2),
        (f"{docker('event=take')}\n{docker('event=give')[:-5]}\n\n", 2),
    ],
    ids=range(9),
)
def test_a_damaged_event_is_an_error_in_any_format(content, line):
    with pytest.raises(ConfigError) as caught:
        read(content)
    assert [(it.code, it.span.line) for it in caught.value.diagnostics] == [("MC802", line)]


def test_usual_keys_stay_arguments_beside_an_event():
    fields = {"event": "deliver", "message": "x", "msg": "y", "node": "n", "ts": 3}
    file = read(json.dumps(fields))
    assert (file.entries[0].fields, file.entries[0].process, file.inferred) == (fields, "x", {})


def test_a_message_is_an_argument_beside_the_text_of_the_logger():
    loguru = LOGURU.replace('"n": "NODE"', '"message": "x"').replace("EVENT", "deliver")
    for line in ('{"msg": "deliver", "message": "x"}', loguru):
        (entry,) = read(line).entries
        assert (entry.name, entry.fields["message"]) == ("deliver", "x")


def test_inferred_keys_are_reported():
    assert [*read(render(FORMATS["zap"])).inferred] == ["the event is `msg`", "the time is `ts`"]


def test_a_choice_between_two_keys_is_left_to_the_user():
    line = '{"action": "send", "msg": "m1"}\n'
    with pytest.raises(ConfigError, match="could be `msg` or `action`"):
        read(line)
    assert read(line, event_key="action").entries[0].fields == {"event": "send", "msg": "m1"}


def test_named_keys_may_be_nested():
    file = read(render(LOGURU), process_key="record.extra.n", time_key="record.time.timestamp")
    assert [(each.process, each.time) for each in file.entries] == [
        ("a", TIME_S),
        ("b", TIME_S),
    ]
    line = '{"fields": {"name": "take", "n": 1}, "host": {"k8s.pod": "p"}}'
    (entry,) = read(line, event_key="fields.name", process_key="host.k8s.pod").entries
    assert (entry.name, entry.process, entry.fields["n"]) == ("take", "p", 1)


def test_a_named_key_that_no_line_has_is_an_error():
    with pytest.raises(ConfigError, match="no line has the key `nod`"):
        read(event("take", node="a"), process_key="nod")


@pytest.mark.parametrize(
    "prefix",
    [
        "NODE  | ",
        "NODE  | TIME INFO ",
        "\x1b[36mNODE  |\x1b[0m ",
        "[pod/NODE/app] ",
        "[pod/NODE/app] TIME ",
        "12:00:00 NODE | ",
    ],
)
@pytest.mark.parametrize("line", ['{"event": "EVENT"}', "event=EVENT"])
def test_a_container_or_pod_before_an_event_is_its_process(prefix, line):
    file = read(render(prefix + line))
    assert [(each.name, each.process) for each in file.entries] == RUN
    assert any("the process is the name before" in phrase for phrase in file.inferred)


def test_a_prefix_replaces_neither_a_key_nor_the_name_of_a_process_file():
    keyed = read(render('app-1 | {"event": "EVENT", "process": "NODE"}'))
    assert [(each.name, each.process) for each in keyed.entries] == RUN
    files = read_folder(dict.fromkeys(["x.log", "y.log"], render('NODE | {"event": "EVENT"}')))
    assert [each.process for file in files for each in file.entries] == ["x", "x", "y", "y"]


def test_any_other_prefix_that_varies_is_reported_and_can_be_named():
    text = render('TIME INFO [NODE] {"event": "EVENT"}')
    assert any("`a` or `b`, is ignored" in phrase for phrase in read(text).inferred)
    assert [(each.name, each.process) for each in read(text, process_key="prefix").entries] == RUN
    assert not read(f"INFO | {event('take')}DEBUG | {event('give')}").inferred


@pytest.mark.parametrize(
    "names",
    [
        "app.log.2.gz app.log.1 app.log",
        "app.log.1 app.log.0 app.log",
        "app.log.3.gz app.log.2",
        " ".join(f"app.log.{number}" for number in range(11, 0, -1)) + " app.log",
        "app.log-20240430.gz app.log-20240501 app.log",
        "app.log.2024-04-30 app.log.2024-05-01_09-30 app.log",
        "app-2024-05-01T09-00-00.000.log.gz app-2024-05-01T12-00-00.000.log app.log",
        "app-2024-04-30.log app-2024-05-01.log",
        "app.2024-05-01.9.log app.2024-05-01.10.log app.log",
        "app.2.log app.1.log app.log",
    ],
    ids=range(10),
)
def test_the_parts_of_a_rotated_log_are_joined_oldest_first(names):
    (file,) = read_folder({name: event(name) for name in names.split()})
    assert [(each.name, each.path, each.line, each.process) for each in file.entries] == [
        (name, name, 1, "app") for name in names.split()
    ]
    assert [*file.inferred] == [f"one rotated log, oldest first: {', '.join(names.split())}"]


def test_a_call_may_return_in_the_next_part():
    (file,) = read_folder({"a.log.1": '{"call": "get"}\n', "a.log": '{"return": "get"}\n'})
    assert file.entries[0].call.returned == ("a.log", 1)


@pytest.mark.parametrize(
    ("names", "is_reported"),
    [("node.1.log node.2.log", False), ("n-1.log n.log", False), ("n.log.1 n.log.2", True)],
)
def test_numbers_without_a_current_file_tell_processes_apart(names, is_reported):
    files = read_folder(dict.fromkeys(names.split(), event("take")))
    assert [bool(file.inferred) for file in files] == [is_reported] * 2


def test_each_history_of_jepsen_stays_a_log_of_its_own():
    assert len(read_folder(dict.fromkeys(["h.txt", "h.txt.1"], "0 :invoke :read nil\n"))) == 2


@pytest.mark.parametrize(
    ("older", "cause"),
    [
        ({"a.log.2": ""}, "number 1, is missing"),
        ({"a.log.1": "", "a.log.1.gz": ""}, "place relative to"),
        ({"a.log.1": "", "a.log-20240501": ""}, "place relative to"),
        ({"a.log.1": '{"event": "ta'}, "middle of a line"),
        ({"a.log.1": event("take", time=TIME_S + 1)}, "starts later"),
    ],
)
def test_parts_that_do_not_fit_together_are_an_error(older, cause):
    with pytest.raises(ConfigError, match=cause):
        read_folder(older | {"a.log": event("give", time=TIME)})


def test_a_table_without_events_is_not_one_of_the_logs_in_a_folder():
    files = read_folder({"a.log": event("take"), "b.csv": "event,n\n", "load.csv": "cpu,n\n1,2\n"})
    assert [file.path for file in files] == ["a.log", "b.csv"]


@pytest.mark.parametrize("prefix", ["", "INFO ", "app-1  | "])
@pytest.mark.parametrize("last", ["shutting down", "{done}", "state {'a': 1}"])
def test_other_output_without_a_line_ending_is_not_a_truncated_event(prefix, last):
    assert read(prefix + event("take") + prefix + last).skipped == {Skip.OTHER_OUTPUT: 1}


def test_a_last_line_that_cannot_show_whether_it_is_cut_is_reported():
    for file in (read("event=take n=1"), read("event,n\ntake,1"), read("a\nb", lambda _: None)):
        assert not file.is_truncated
        assert any("has no line ending" in phrase for phrase in file.inferred)


@pytest.mark.parametrize(
    ("keys", "outcome"),
    [
        *(({"error": "timeout", "result": zero}, CallStatus.OPEN) for zero in (0, "", False, [])),
        ({"err": {"code": 4}, "result": {"value": 0}}, CallStatus.OPEN),
        ({"exception": "TimeoutError"}, CallStatus.OPEN),
        ({"error": "mismatch", "result": 5}, CallStatus.RETURNED),
        *(
            ({"err": none, "result": 0}, CallStatus.RETURNED)
            for none in (None, "", "<nil>", 0, "OK")
        ),
    ],
)
def test_a_return_with_an_error_and_a_zero_result_is_no_return(keys, outcome):
    file = read('{"call": "get"}\n' + json.dumps({"return": "get"} | keys))
    assert file.entries[0].call.outcome is outcome


def test_numbers_have_several_units_only_if_that_brings_them_together():
    assert to_nanoseconds([TIME_S + 1, TIME_S * 1000]) == [(TIME_S + 1) * 10**9, TIME_S * 10**9]
    counters = [3 * 10**9, 12 * 10**11]
    assert to_nanoseconds(counters) == [each * 10**9 for each in counters]
    assert find_unit(counters).is_doubtful


@pytest.mark.parametrize("indent", [None, 2, "\t"])
def test_a_parser_may_return_many_events_for_a_document(indent):
    text = json.dumps({"spans": [{"name": "take"}, {"name": "give"}]}, indent=indent) + "\n"
    file = read(text * 2, lambda it: ({"event": span["name"]} for span in json.loads(it)["spans"]))
    second = text.count("\n") + 1
    assert [(each.name, each.line) for each in file.entries] == [
        (name, line) for line in (1, second) for name in ("take", "give")
    ]


def test_a_parser_that_declines_a_document_gets_its_lines():
    def parse(line):
        return {"event": "take"} if line.startswith(' "n"') else None

    assert [each.line for each in read('{\n "n": 1\n}\n', parse).entries] == [2]


def test_a_key_within_a_quoted_value_does_not_hide_the_events():
    file = read('msg=take\nmsg=give note="after event=take"\n')
    assert [each.name for each in file.entries] == ["take", "give"]


@pytest.mark.parametrize("other", [f"{TIME} [info] started", '{"msg": "started"}'])
def test_other_output_does_not_outvote_the_events_of_logfmt(other):
    file = read(f"{other}\n{other}\nevent=take\n")
    assert [each.name for each in file.entries] == ["take"]


def test_a_line_of_text_is_not_the_header_of_a_table():
    assert not read("12:00:01 | INFO | call | started\n12:00:02 | INFO | done\n").entries


def test_a_file_in_another_format_than_json_is_named_beside_one_in_json():
    files = read_folder({"a.log": event("take"), "b.out": "waiting for event=take\n"})
    assert [[*file.inferred] for file in files] == [[], ["b.out is read as logfmt"]]


def test_a_table_of_measurements_by_operation_is_not_one_of_the_logs_in_a_folder():
    files = read_folder({"a.log": event("take"), "latency.csv": "operation,ms\ntake,3\n"})
    assert [file.path for file in files] == ["a.log"]


@pytest.mark.parametrize("names", ["n.log n.8001.log n.8002.log", "n.log n.log.1714564800"])
def test_a_port_or_a_unix_time_in_a_name_is_reported_and_is_no_part_number(names):
    files = read_folder(dict.fromkeys(names.split(), event("take")))
    assert [bool(file.inferred) for file in files] == [True] * len(names.split())


def test_a_document_that_gives_one_event_is_reported_since_the_parser_may_expect_lines():
    assert any("whole" in it for it in read('{\n "n": 1\n}\n', lambda _: {"event": "a"}).inferred)


def test_ports_in_a_prefix_are_not_times_of_day():
    assert read(f"10.0.0.11:80 {event('take')}10.0.0.12:80 {event('give')}").inferred


def test_a_time_from_elsewhere_is_not_the_argument_time():
    (prefixed,) = read(f"{TIME} {event('tick')}").entries
    (named,) = read(event("tick", time=1, at=TIME), time_key="at").entries
    assert [(it.time, it.fields.get("time")) for it in (prefixed, named)] == [
        (TIME, None),
        (TIME, 1),
    ]
