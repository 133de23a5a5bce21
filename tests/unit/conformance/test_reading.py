"""Logs are read as systems write them, and no event is lost without a trace."""

from __future__ import annotations

import codecs
import gzip
import json
from pathlib import Path

import pytest

from modelcheck.conformance.reading.files import find_logs, read_logs
from modelcheck.conformance.reading.scanner import decode_edn
from modelcheck.logs.entries import NO_RESULT, CallStatus, LogFile, Skip
from modelcheck.source.diagnostic import ConfigError

EVENTS = [{"event": "send", "id": "é\u2028{"}, {"event": "learn", "ids": [{"n": 1}], "n": None}]
FIRST, SECOND = (json.dumps(each, ensure_ascii=False) for each in EVENTS)
PLAIN = f"{FIRST}\n{SECOND}\n"

HISTORY = [
    (0, "invoke", "write", "1", ""),
    (1, "invoke", "cas", "[1 2]", ""),
    (":nemesis", "info", "start", "nil", ""),
    (0, "ok", "write", "1", ""),
    (1, "fail", "cas", "[1 2]", ""),
    (0, "invoke", "read", "nil", ""),
    (0, "fail", "read", ":timed-out", ""),
    (0, "invoke", "cas", "[3 4]", ""),
    (0, "fail", "cas", "[3 4]", ":connection-refused"),
    (1, "invoke", "write", "5", ""),
    (1, "info", "write", ":timed-out", ""),
    (0, "invoke", "read", "nil", ""),
    (0, "ok", "read", "5", ""),
    (0, "invoke", "write", "6", ""),
]
TEXT_LINES = [
    f"{p}\t:{kind}\t:{f}\t{value}\t{error}".strip() for p, kind, f, value, error in HISTORY
]
EDN_LINES = [
    f"{{:process {p}, :type :{kind}, :f :{f}, :value {value}{error and ', :error '}{error}}}"
    for p, kind, f, value, error in HISTORY
]


@pytest.fixture(autouse=True)
def in_scratch_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def read(content: str | bytes, parser=None) -> LogFile:
    Path("a.jsonl").write_bytes(content.encode() if isinstance(content, str) else content)
    return read_logs(["a.jsonl"], parser)[0]


def rejection(content: str | bytes, parser=None) -> tuple[str, int]:
    with pytest.raises(ConfigError) as caught:
        read(content, parser)
    (diagnostic,) = caught.value.diagnostics
    assert diagnostic.message.isprintable()
    assert diagnostic.help
    return diagnostic.code, diagnostic.span.line


@pytest.mark.parametrize(
    "content",
    [
        PLAIN,
        PLAIN.rstrip("\n"),
        PLAIN.replace("\n", "\r\n"),
        PLAIN.replace("\n", "\r\r\n"),
        PLAIN.replace("\n", "\r"),
        codecs.BOM_UTF8 + PLAIN.encode(),
        f"\ufeff{FIRST}\n\ufeff{SECOND}\n",
        PLAIN.encode("utf-16"),
        gzip.compress(PLAIN.encode(), mtime=0),
        b"".join(gzip.compress(f"{each}\n".encode(), mtime=0) for each in (FIRST, SECOND)),
        f"  {FIRST} \n\t{SECOND}\n",
        f"[{FIRST},\n {SECOND}]\n",
        f"12:00 INFO {FIRST}\n12:01 INFO {SECOND}\n",
    ],
    ids=range(13),
)
def test_encodings_and_layouts_give_the_same_entries(content):
    file = read(content)
    assert [(each.line, each.process, each.fields) for each in file.entries] == [
        (1, "a", EVENTS[0]),
        (2, "a", EVENTS[1]),
    ]
    assert not file.skipped


@pytest.mark.parametrize(
    "content",
    [
        FIRST + SECOND,
        json.dumps(EVENTS),
        json.dumps(EVENTS, indent=2),
        "\n".join(json.dumps(each, indent=1) for each in EVENTS),
    ],
    ids=range(4),
)
def test_events_may_share_a_line_or_span_several(content):
    assert [each.fields for each in read(content).entries] == EVENTS


def test_skipped_lines_are_counted_by_reason():
    other = ["starting", "{'port': 1}", 'config: {"port": 1}', "42", '  File "x.py", line 1']
    file = read("\n".join(["", *other, FIRST, '{"level": "info"}', "  ", SECOND, ""]))
    assert [each.line for each in file.entries] == [7, 10]
    assert file.skipped == {Skip.BLANK: 2, Skip.OTHER_OUTPUT: 5, Skip.NO_EVENT: 1}
    first = {kind: origin.line for kind, origin in file.first_skipped.items()}
    assert first == {Skip.BLANK: 1, Skip.OTHER_OUTPUT: 2, Skip.NO_EVENT: 8}


def test_line_numbers_stay_right_in_a_long_file():
    lines = [json.dumps({"event": "tick", "line": number}) for number in range(1, 2000)]
    lines[700] = "other output"
    lines[1023:1025] = ["{", ' "event": "tick", "line": 1024}']
    entries = read("\n".join(lines)).entries
    assert len(entries) == 1997
    assert all(each.line == each.fields["line"] for each in entries)


@pytest.mark.parametrize("prefix", ["", "INFO "])
def test_a_file_cut_at_any_byte_is_truncated(prefix):
    last = (prefix + SECOND).encode()
    for length in range(1, len(last)):
        file = read(f"{prefix}{FIRST}\n".encode() + last[:length])
        assert (len(file.entries), file.skipped) == (1, {Skip.TRUNCATED: 1}), last[:length]
        assert file.is_truncated


def test_a_compressed_file_without_its_end_is_truncated():
    file = read(gzip.compress(PLAIN.encode())[:-8])
    assert (len(file.entries), file.is_truncated) == (2, True)


def test_a_file_that_a_crash_padded_with_zeros_is_truncated():
    file = read(PLAIN + "\0" * 100)
    assert (len(file.entries), file.is_truncated) == (2, True)


@pytest.mark.parametrize(
    ("line", "shortest"),
    [
        (SECOND, 1),
        (f"INFO {SECOND}", 7),
        (EDN_LINES[1], 2),
        (f"INFO  jepsen.util - {TEXT_LINES[1]}", 23),
    ],
)
def test_an_event_cut_in_the_middle_of_a_file_is_an_error(line, shortest):
    for length in range(shortest, len(line)):
        assert rejection(f"{line}\n{line[:length]}\n{line}\n") == ("MC802", 2), line[:length]


@pytest.mark.parametrize(
    "line",
    [
        *(SECOND[start:] for start in (1, 5, 20)),
        SECOND[:9] + FIRST,
        FIRST + SECOND[:12],
        f"DEBUG sending {FIRST}",
        '{"event": "send", "id": \x1b[0m}',
        '{"event": "send", "id": ' + "[" * 5000,
        "{'event': 'send'}",
        "{",
        "\0" * 80,
        "\0" * 80 + FIRST,
    ],
    ids=range(12),
)
def test_a_line_with_part_of_an_event_is_an_error(line):
    assert rejection(f"{FIRST}\n{line}\n{SECOND}\n") == ("MC802", 2)


@pytest.mark.parametrize(
    "line",
    [
        '{"event": 5}',
        '{"event": null}',
        '{"event": "a", "process": true}',
        '{"call": 1}',
        '{"call": 1, "return": 2}',
        '{"type": "done", "f": "read"}',
    ],
)
def test_a_reserved_key_of_the_wrong_type_is_an_error(line):
    assert rejection(f"{FIRST}\n{line}\n") == ("MC803", 2)


@pytest.mark.parametrize(
    "content", [PLAIN.encode("utf-16-le"), b"\x1f\x8bnot gzip at all"], ids=["utf-16", "gzip"]
)
def test_a_file_that_is_not_text_is_an_error(content):
    assert rejection(content) == ("MC801", 0)


def test_bytes_of_another_encoding_stay_distinct():
    file = read(b'{"event": "a", "id": "\xe9"}\n{"event": "a", "id": "\xe8"}\n')
    assert len({each.fields["id"] for each in file.entries}) == 2


def test_returns_are_paired_by_process_and_call_id():
    lines = [
        {"call": "get", "process": 1},
        {"call": "get", "process": 2, "call_id": 1},
        {"call": "get", "process": 2, "call_id": 2},
        {"return": "get", "process": 2, "call_id": 1, "result": None},
        {"call": "put", "process": 1},
        {"return": "put", "process": 1},
    ]
    calls = [each.call for each in read("\n".join(map(json.dumps, lines))).entries]
    assert [(each.outcome, each.result, each.returned) for each in calls] == [
        (CallStatus.OPEN, NO_RESULT, None),
        (CallStatus.RETURNED, None, ("a.jsonl", 4)),
        (CallStatus.OPEN, NO_RESULT, None),
        (CallStatus.RETURNED, NO_RESULT, ("a.jsonl", 6)),
    ]


@pytest.mark.parametrize(
    "content",
    [
        '{"event": "a"}\n{"return": "get"}\n',
        '{"call": "put"}\n{"return": "get"}\n',
        "0 :invoke :read nil\n0 :invoke :read nil\n",
    ],
)
def test_calls_and_returns_that_do_not_alternate_are_an_error(content):
    assert rejection(content) == ("MC804", 2)


@pytest.mark.parametrize(
    "content",
    [
        "\n".join(TEXT_LINES),
        "".join(f"INFO  jepsen.util - {each}\n" for each in TEXT_LINES),
        "\n".join(EDN_LINES),
        "[" + "\n ".join(EDN_LINES) + "]\n",
        "(" + " ".join(EDN_LINES) + ")",
        "\n".join(f"#jepsen.history.Op{each}" for each in EDN_LINES),
        "[" + "\n ".join(each.replace(", ", ",\n  ") for each in EDN_LINES) + "]\n",
        "\n".join(json.dumps(decode_edn(each)[0]) for each in EDN_LINES),
    ],
    ids=range(8),
)
def test_all_formats_of_jepsen_give_the_same_calls(content):
    file = read(content)
    assert file.is_history
    assert file.skipped == {Skip.NEMESIS: 1, Skip.ABORTED: 2}
    assert [(e.name, e.fields["value"], e.call.outcome, e.call.result) for e in file.entries] == [
        ("write", 1, CallStatus.RETURNED, 1),
        ("cas", [1, 2], CallStatus.FAILED, NO_RESULT),
        ("write", 5, CallStatus.OPEN, NO_RESULT),
        ("read", None, CallStatus.RETURNED, 5),
        ("write", 6, CallStatus.OPEN, NO_RESULT),
    ]


@pytest.mark.parametrize("last", ["0 :ok :read 1", "0 :ok :read ni", "0 :fail :read nil"])
def test_an_unterminated_operation_that_may_have_lost_its_end_is_an_error(last):
    assert rejection(f"0 :invoke :read nil\n{last}") == ("MC802", 2)


def test_independent_keys_are_split_from_their_values():
    file = read("0 :invoke :cas [7 [1 2]]\n1 :invoke :read [8 nil]\n1 :ok :read [8 3]\n")
    assert [(each.fields, each.call.result) for each in file.entries] == [
        ({"key": 7, "value": [1, 2]}, NO_RESULT),
        ({"key": 8, "value": None}, 3),
    ]


@pytest.mark.parametrize("value", ["[1 2]", "[1 nil]"])
def test_the_pair_of_a_compare_and_set_is_not_a_key(value):
    assert "key" not in read(f"0 :invoke :cas {value}\n").entries[0].fields


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("[nil true -1 2N 1.5 1e3 :a/b sym]", [None, True, -1, 2, 1.5, 1000.0, "a/b", "sym"]),
        (r'("a\"\n\u00e9" "; }" \c)', ['a"\né', "; }", "c"]),
        (
            '{1 #{2}, :at #inst "2020" #_ :gone ; comment\n "k" {}}',
            {"1": [2], "at": "2020", "k": {}},
        ),
        ('{:a nil, :b "x, :c 1", :d -3 :e :f}', {"a": None, "b": "x, :c 1", "d": -3, "e": "f"}),
    ],
)
def test_edn_becomes_the_nearest_json(text, value):
    assert decode_edn(text) == (value, len(text))


@pytest.mark.parametrize("text", ["", "[1", "[1}", "{:a}", "{:a1}", '"a', "]", "[#tag]"])
def test_malformed_edn_is_rejected(text):
    with pytest.raises(ValueError, match=r"."):
        decode_edn(text)


def parse_words(line):
    if line.startswith("#"):
        return None
    process, event = line.split()
    return {"event": event, "process": process}


def test_a_parser_translates_lines():
    file = read("# title\np send\n\nq learn\nq", parse_words)
    assert [(each.line, each.process, each.name) for each in file.entries] == [
        (2, "p", "send"),
        (4, "q", "learn"),
    ]
    assert file.skipped == {Skip.OTHER_OUTPUT: 1, Skip.BLANK: 1, Skip.TRUNCATED: 1}


def test_a_failure_of_the_parser_names_the_line():
    assert rejection("p send\nq\np send\n", parse_words) == ("MC805", 2)
    assert rejection("p send\n", str.split) == ("MC805", 1)


def test_a_folder_stands_for_its_logs_and_each_is_read_once():
    Path("logs").mkdir()
    for name in ["a.jsonl", "b.log.1.gz", "README.md", ".hidden.log"]:
        Path("logs", name).touch()
    assert find_logs(["logs", "./logs/a.jsonl"]) == (
        [str(Path("logs/a.jsonl")), str(Path("logs/b.log.1.gz"))],
        [str(Path("logs/README.md"))],
    )


def test_a_missing_file_and_an_empty_folder_are_errors():
    with pytest.raises(ConfigError, match="no log files"):
        find_logs(["."])
    with pytest.raises(ConfigError, match="cannot read the log `missing`"):
        read_logs(["missing"])


@pytest.mark.parametrize(
    ("paths", "processes"),
    [
        (["10.0.0.1.jsonl.gz", "10.0.0.2"], ["10.0.0.1", "10.0.0.2"]),
        (["a/events.log", "b/events.log"], ["a", "b"]),
    ],
)
def test_a_process_is_named_after_its_file(paths, processes):
    for path in map(Path, paths):
        path.parent.mkdir(exist_ok=True)
        path.write_text(FIRST, encoding="utf-8")
    assert [each.entries[0].process for each in read_logs(paths)] == processes


def test_an_argument_named_call_does_not_make_an_event_optional():
    assert read('{"event": "dial", "call": 3}').entries[0].call is None
